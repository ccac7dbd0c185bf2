//! Reads from Maven's settings which repositories to ask, and how to reach them.
//!
//! `scripts/real/java/maven` compares the result with Maven's.
//!
//! The files are `~/.m2/settings.xml` and the global settings of the `mvn` in `PATH`, or else of `MAVEN_HOME`. The
//! options are `-s`, `-gs`, `-P`, `-D` and `-o` in `MAVEN_ARGS`, and `-D` in `MAVEN_OPTS`. The repositories are those
//! of active profiles and then Central, with mirrors, proxies, `offline` and `localRepository`. A server's user,
//! password and `httpHeaders` never follow a redirect to another host.
//!
//! A project's `pom.xml` and `.mvn` are not read.

mod files;
mod options;
mod profiles;

use std::path::PathBuf;

use trial_remote_cluster::{BasicLogin, HttpHeader, HttpProxy, Url};
use trial_text::wildcard::matches;

use crate::xml::Element;
use crate::{Environment, JarsError};
use files::{Entry, Files};
use options::Options;

const CENTRAL: &str = "https://repo.maven.apache.org/maven2";
/// The places in a `<server>` that list headers.
const HEADERS: [&str; 3] = [
    "configuration/httpConfiguration/all/headers/property",
    "configuration/httpConfiguration/get/headers/property",
    "configuration/httpHeaders/property",
];

pub struct Settings {
    pub local_repository: PathBuf,
    /// The repositories in the order in which Maven asks them. One that is unusable matters only if no other has a file.
    pub remotes: Vec<Result<Remote, Unusable>>,
    proxies: Vec<Proxy>,
}

/// A repository, or its mirror.
pub struct Remote {
    /// Ends with a slash.
    pub url: Url,
    /// The id of the `<server>` that holds the login.
    pub server: String,
    pub login: Option<BasicLogin>,
    pub headers: Vec<HttpHeader>,
}

/// A part of the settings that Trial cannot follow.
#[derive(Clone, Debug)]
pub struct Unusable {
    path: PathBuf,
    why: String,
}

impl From<Unusable> for JarsError {
    fn from(Unusable { path, why }: Unusable) -> JarsError {
        JarsError::Settings { path, why }
    }
}

struct Proxy {
    http: HttpProxy,
    protocol: String,
    non_proxy_hosts: String,
}

impl Settings {
    /// Reads the settings. They have no remotes if and only if Maven is offline.
    pub fn read(environment: Environment) -> Result<Settings, JarsError> {
        let options = Options::read(environment);
        let files = Files::read(&options)?;

        let mut local = options.property("maven.repo.local").unwrap_or_default();
        for root in files.roots() {
            if local.is_empty() {
                local = root.text("localRepository", "")?;
            }
        }
        let local_repository =
            if local.is_empty() { options.folder().join("repository") } else { local.into() };

        // Without downloads, a login that Trial cannot use does not matter.
        if options.is_offline || files.user().is_true("offline", "false") {
            return Ok(Settings { local_repository, remotes: Vec::new(), proxies: Vec::new() });
        }
        let active =
            files.merged("proxies/proxy").into_iter().filter(|proxy| proxy.is_true("active", "true"));
        let proxies = active.map(proxy).collect::<Result<_, _>>()?;
        Ok(Settings { local_repository, remotes: remotes(&files), proxies })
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

fn remotes(files: &Files<'_>) -> Vec<Result<Remote, Unusable>> {
    let profiles = profiles::active(files);
    let central = format!("<repository><id>central</id><url>{CENTRAL}</url></repository>");
    let central = Element::parse(central.as_bytes()).expect("the XML is valid");

    // A later profile goes first, and replaces a repository of the same id.
    let declared = profiles.iter().rev().flat_map(|profile| profile.all("repositories/repository"));
    let repositories = files::first_of_each_id(declared.chain([files.user().with(&central)]));

    let mirrors = files.merged("mirrors/mirror");
    let url_of =
        |entry: Entry<'_>| entry.expanded(&profiles::with_properties(&profiles, entry, "url"), "url");
    let with_releases = repositories.into_iter().filter(|it| it.is_true("releases/enabled", "true"));
    let asked =
        with_releases.map(|it| mirror_of(&mirrors, &it.id(), &url_of(it).unwrap_or_default()).unwrap_or(it));

    let asked = files::first_of_each_id(asked);
    if asked.is_empty() {
        return vec![Err(files
            .user()
            .unusable("no active repository has releases; enable <releases> for one".into()))];
    }
    asked.into_iter().map(|entry| remote(files, entry, &url_of(entry)?)).collect()
}

/// A mirror of this repository alone wins over the first one whose list matches.
fn mirror_of<'a>(mirrors: &[Entry<'a>], id: &str, url: &str) -> Option<Entry<'a>> {
    let is_local = |url: Url| matches!(url.endpoint().host.as_str(), "localhost" | "127.0.0.1");
    let is_external = !url.starts_with("file:") && !Url::parse(url).is_ok_and(is_local);
    let list = |mirror: &Entry<'_>| mirror.text("mirrorOf", "").unwrap_or_default();

    let is_listed = |mirror: &Entry<'_>| {
        let list = list(mirror);
        let mut rules = list.split(',').map(str::trim);
        match rules.clone().find(|rule| rule.trim_start_matches('!') == id) {
            Some(rule) => rule == id,
            None => rules.any(|rule| match rule {
                "external:*" => is_external,
                "external:http:*" => is_external && url.starts_with("http:"),
                _ => rule == "*",
            }),
        }
    };
    mirrors.iter().copied().filter(is_listed).min_by_key(|mirror| list(mirror) != id)
}

fn remote(files: &Files<'_>, entry: Entry<'_>, url: &str) -> Result<Remote, Unusable> {
    let server = entry.id();
    if entry.is_true("blocked", "false") {
        return Err(entry.unusable(format!(
            "the mirror {server:?} blocks a repository; give that repository a mirror of its own, or name a Kafka \
             installation with --kafka-home"
        )));
    }
    let url = Url::parse(&format!("{}/", url.trim_end_matches('/'))).map_err(|why| {
        entry.unusable(format!("the <url> of the {} {server:?}: {why}", entry.element.name))
    })?;

    match files.merged("servers/server").into_iter().find(|it| it.id() == server) {
        Some(entry) => Ok(Remote { url, server, login: login(entry)?, headers: headers(entry)? }),
        None => Ok(Remote { url, server, login: None, headers: Vec::new() }),
    }
}

fn headers(server: Entry<'_>) -> Result<Vec<HttpHeader>, Unusable> {
    let read = |header: Entry<'_>| {
        HttpHeader::new(&header.text("name", "")?, header.text("value", "")?.trim()).ok_or_else(|| {
            let id = server.id();
            server.unusable(format!(
                "a header of {id:?} is invalid; give it one word as <name> and one line as <value>"
            ))
        })
    };
    HEADERS.iter().flat_map(|path| server.all(path)).map(read).collect()
}

fn proxy(proxy: Entry<'_>) -> Result<Proxy, Unusable> {
    let url = format!("http://{}:{}", proxy.text("host", "")?, proxy.text("port", "8080")?);
    let url = Url::parse(&url).map_err(|_| {
        proxy.unusable("a <proxy> is invalid; give it a plain name as <host> and a number as <port>".into())
    })?;
    Ok(Proxy {
        http: HttpProxy { url, login: login(proxy)? },
        protocol: proxy.text("protocol", "http")?.to_lowercase(),
        non_proxy_hosts: proxy.text("nonProxyHosts", "")?.to_lowercase(),
    })
}

fn login(entry: Entry<'_>) -> Result<Option<BasicLogin>, Unusable> {
    let user = entry.text("username", "")?;
    let password = entry.text("password", "")?;
    if is_encrypted(&password) {
        let id = entry.id();
        return Err(entry.unusable(format!(
            "the password of {id:?} is encrypted, and Trial cannot decrypt it; write it as ${{env.NAME}}, and set \
             that variable"
        )));
    }
    Ok((!user.is_empty()).then(|| BasicLogin::new(&user, &password)))
}

/// Maven writes at least 32 bytes in Base64 between braces, and allows a note around them.
fn is_encrypted(password: &str) -> bool {
    let braced = password.split_once('{').and_then(|(_, rest)| rest.split_once('}'));
    braced.is_some_and(|(inside, _)| inside.len() >= 43)
}
