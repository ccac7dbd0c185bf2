//! The URLs of a schema registry, and the login that goes with each.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use percent_encoding::percent_decode_str;

use crate::login::http::Url;

/// A registry's URL, apart from the login that it may have held.
pub(crate) struct Location {
    pub url: Url,
    /// False if the user gave only a host, so that `http` is a guess.
    pub has_scheme: bool,
    pub credentials: Option<Credentials>,
}

/// The header fields that log in.
#[derive(Clone, Default)]
pub(crate) struct Credentials {
    pub fields: Vec<(&'static str, String)>,
    /// The texts that a peer must not get into a message.
    pub secrets: Vec<String>,
}

impl Credentials {
    pub fn basic(user: &str, password: &str) -> Credentials {
        let encoded = BASE64_STANDARD.encode(format!("{user}:{password}"));
        Credentials {
            fields: vec![("authorization", format!("Basic {encoded}"))],
            secrets: vec![encoded, password.to_owned()],
        }
    }

    pub fn bearer(token: &str, more: impl Iterator<Item = (&'static str, String)>) -> Credentials {
        let fields = more.chain([("authorization", format!("Bearer {token}"))]);
        Credentials { fields: fields.collect(), secrets: vec![token.to_owned()] }
    }
}

/// Parses URLs that commas separate. An error never quotes them, since they may hold a password.
pub(crate) fn locations(list: &str) -> Result<Vec<Location>, String> {
    let locations = split(list).into_iter().map(location).collect::<Result<Vec<_>, _>>()?;
    if locations.is_empty() {
        return Err("there is no URL; write it as http://host:8081".to_owned());
    }
    Ok(locations)
}

/// Hides the users and passwords in URLs that commas separate.
pub fn without_logins(list: &str) -> String {
    let hidden = split(list).into_iter().map(|url| match parts(url) {
        (scheme, Some(_), rest) => format!("{scheme}(hidden)@{rest}"),
        (_, None, _) => url.to_owned(),
    });
    Vec::from_iter(hidden).join(",")
}

/// Splits a list of URLs. A password may hold commas, so in a list with passwords only a scheme starts the next URL.
fn split(list: &str) -> Vec<&str> {
    let starts_url =
        |comma: &usize| !list.contains('@') || !scheme(list[comma + 1..].trim_start()).is_empty();
    let ends = list.match_indices(',').map(|(comma, _)| comma).filter(starts_url).chain([list.len()]);

    let mut urls = Vec::new();
    let mut start = 0;
    for end in ends {
        urls.push(list[start..end].trim().trim_end_matches(','));
        start = end + 1;
    }
    urls.retain(|url| !url.is_empty());
    urls
}

fn scheme(url: &str) -> &str {
    let start = |scheme: &str| url.get(..scheme.len()).filter(|start| start.eq_ignore_ascii_case(scheme));
    start("http://").or_else(|| start("https://")).unwrap_or_default()
}

/// Returns the scheme, the login and the rest. People paste secrets with `/` and `@` without encoding them.
fn parts(url: &str) -> (&str, Option<&str>, &str) {
    let (scheme, rest) = url.split_at(scheme(url).len());
    rest.rsplit_once('@').map_or((scheme, None, rest), |(login, rest)| (scheme, Some(login), rest))
}

fn location(text: &str) -> Result<Location, String> {
    let (scheme, login, rest) = parts(text);
    if rest.contains(['?', '#']) || rest.contains("://") {
        return Err("this is no registry's URL; write it as https://host/path".to_owned());
    }
    if login.is_some() && scheme.is_empty() {
        return Err("a URL with a login must start with https:// or http://".to_owned());
    }

    let has_scheme = !scheme.is_empty();
    let url = Url::parse(&format!("{}{rest}", if has_scheme { scheme } else { "http://" }))?;
    let credentials = login.map(|login| {
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        let [user, password] = [user, password].map(|part| percent_decode_str(part).decode_utf8_lossy());
        Credentials::basic(&user, &password)
    });
    Ok(Location { url, has_scheme, credentials })
}
