//! Reads from `~/.m2/settings.xml` how to reach Maven Central.

use std::io::ErrorKind;
use std::path::PathBuf;

use trial_remote::{BasicLogin, HttpProxy, Url};
use trial_text::wildcard::matches;

use crate::xml::{Element, expand};
use crate::{Environment, JarsError};

const CENTRAL: &str = "https://repo.maven.apache.org/maven2";

pub struct Settings {
    pub local_repository: PathBuf,
    /// Maven Central or its mirror. Ends with a slash.
    pub url: Url,
    /// The id of the `<server>` that holds the login.
    pub server: String,
    pub login: Option<BasicLogin>,
    pub is_offline: bool,
    proxies: Vec<Proxy>,
}

struct Proxy {
    http: HttpProxy,
    protocol: String,
    non_proxy_hosts: String,
}

impl Settings {
    pub fn read(environment: Environment) -> Result<Settings, JarsError> {
        let folder = PathBuf::from(environment("HOME").unwrap_or("/".into())).join(".m2");
        let path = folder.join("settings.xml");
        let root = match std::fs::read(&path) {
            Ok(bytes) if bytes.trim_ascii().is_empty() => Ok(Element::default()),
            Ok(bytes) => Element::parse(&bytes),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Element::default()),
            Err(error) => Err(error.to_string()),
        };
        root.and_then(|root| Reader { environment }.settings(&root, folder))
            .map_err(|why| JarsError::Settings { path, why })
    }

    /// As in Maven, HTTPS falls back to the proxy for HTTP.
    pub fn proxy_for(&self, url: &Url) -> Option<&HttpProxy> {
        let host = url.endpoint().host.to_lowercase();
        let is_bypassed =
            |proxy: &Proxy| proxy.non_proxy_hosts.split(['|', ',']).any(|hosts| matches(hosts.trim(), &host));
        let first =
            |protocol| self.proxies.iter().find(|proxy| proxy.protocol == protocol && !is_bypassed(proxy));
        first("https").filter(|_| url.is_https()).or_else(|| first("http")).map(|proxy| &proxy.http)
    }
}

struct Reader<'a> {
    environment: Environment<'a>,
}

impl Reader<'_> {
    fn settings(&self, root: &Element, folder: PathBuf) -> Result<Settings, String> {
        let none = Element::default();
        let is_offline = self.is_true(root, "offline", "false");
        let local = self.text(root, "localRepository", "")?;
        let local_repository = if local.is_empty() { folder.join("repository") } else { local.into() };
        // Without downloads, a login that Trial cannot use does not matter.
        let root = if is_offline { &none } else { root };

        let mirror = mirror_of_central(root).unwrap_or(&none);
        let server = self.text(mirror, "id", "central")?;
        if self.is_true(mirror, "blocked", "false") {
            return Err(format!(
                "the mirror {server:?} blocks Maven Central; name a Kafka installation with --kafka-home"
            ));
        }
        let url = self.text(mirror, "url", if mirror.get("mirrorOf").is_some() { "" } else { CENTRAL })?;
        let url = Url::parse(&format!("{}/", url.trim_end_matches('/')))
            .map_err(|why| format!("the <url> of the mirror {server:?}: {why}"))?;

        let entry = root
            .all("servers/server")
            .into_iter()
            .find(|entry| self.text(entry, "id", "").as_ref() == Ok(&server));
        let login = self.login(entry.unwrap_or(&none))?;

        let active =
            root.all("proxies/proxy").into_iter().filter(|proxy| self.is_true(proxy, "active", "true"));
        let proxies = active.map(|proxy| self.proxy(proxy)).collect::<Result<_, _>>()?;
        Ok(Settings { local_repository, url, server, login, is_offline, proxies })
    }

    fn proxy(&self, proxy: &Element) -> Result<Proxy, String> {
        let url = format!("http://{}:{}", self.text(proxy, "host", "")?, self.text(proxy, "port", "8080")?);
        let url = Url::parse(&url)
            .map_err(|_| "a <proxy> is invalid; give it a plain name as <host> and a number as <port>")?;
        Ok(Proxy {
            http: HttpProxy { url, login: self.login(proxy)? },
            protocol: self.text(proxy, "protocol", "http")?.to_lowercase(),
            non_proxy_hosts: self.text(proxy, "nonProxyHosts", "")?.to_lowercase(),
        })
    }

    fn login(&self, entry: &Element) -> Result<Option<BasicLogin>, String> {
        let user = self.text(entry, "username", "")?;
        let password = self.text(entry, "password", "")?;
        if is_encrypted(&password) {
            let id = entry.get("id").unwrap_or("default");
            return Err(format!(
                "the password of {id:?} is encrypted, and Trial cannot decrypt it; write it as ${{env.NAME}}, and \
                 set that variable"
            ));
        }
        Ok((!user.is_empty()).then(|| BasicLogin::new(&user, &password)))
    }

    fn is_true(&self, parent: &Element, name: &str, default: &str) -> bool {
        self.text(parent, name, default).is_ok_and(|text| text.eq_ignore_ascii_case("true"))
    }

    fn text(&self, parent: &Element, name: &str, default: &str) -> Result<String, String> {
        let mut unset = None;
        let text = expand(parent.get(name).unwrap_or(default), &mut |property| {
            let variable = if property == "user.home" { "HOME" } else { property.strip_prefix("env.")? };
            let value = (self.environment)(variable);
            if value.is_none() {
                unset = Some(format!(
                    "<{name}> uses the environment variable {variable}, which has no value; set it"
                ));
            }
            Some(value?.to_string_lossy().into_owned())
        });
        unset.map_or(Ok(text), Err)
    }
}

/// A mirror of `central` alone wins over the first one whose list matches.
fn mirror_of_central(root: &Element) -> Option<&Element> {
    let is_listed = |mirror: &&Element| {
        let has =
            |rule| mirror.get("mirrorOf").unwrap_or_default().split(',').any(|listed| listed.trim() == rule);
        !has("!central") && (has("central") || has("*") || has("external:*"))
    };
    let mirrors = root.all("mirrors/mirror").into_iter();
    mirrors.filter(is_listed).min_by_key(|mirror| mirror.get("mirrorOf") != Some("central"))
}

/// Maven writes at least 32 bytes in Base64 between braces, and allows a note around them.
fn is_encrypted(password: &str) -> bool {
    let braced = password.split_once('{').and_then(|(_, rest)| rest.split_once('}'));
    braced.is_some_and(|(inside, _)| inside.len() >= 43)
}
