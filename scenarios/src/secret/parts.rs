//! Reduces addresses and logins to the parts that Trial reads.

use std::sync::LazyLock;

use regex::{Captures, Regex};
use trial_security::JaasEntry;

use super::find::{compiled, is_placeholder};
use super::{HIDDEN, unescaped};

static SCHEME: LazyLock<Regex> = LazyLock::new(|| {
    compiled(r"^ *(?:(?:[A-Za-z][A-Za-z0-9_+-]*:)+//|jdbc:oracle:[a-z0-9]+:|jdbc:[a-z0-9]+:)")
});

/// Hosts with their ports, and the first word of a path.
static PLACE: LazyLock<Regex> = LazyLock::new(|| {
    let host = r"(?:[A-Za-z0-9_.-]+|\[[0-9a-fA-F:]+\])(?::[0-9]+)?";
    compiled(&format!(r"^(?<hosts>(?://)?{host}(?:, *(?:[A-Za-z_]+://)?{host})*)(?:/[A-Za-z0-9_.-]+)?"))
});

static OPTION: LazyLock<Regex> = LazyLock::new(|| {
    compiled(
        r#"(?s)(?<lead>(?<name>[^ \t\r\n=]+)[ \t\r\n]*=[ \t\r\n]*)(?<value>(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|;*[^ \t\r\n;])+)"#,
    )
});

/// Keeps the scheme, hosts and ports of a URL, and the database in one of JDBC. Any other text stays as it is.
pub(super) fn address(url: &str, is_database: &dyn Fn(&str) -> bool) -> String {
    let Some(scheme) = SCHEME.find(url).map(|found| found.as_str()) else { return url.to_owned() };
    let rest = &url[scheme.len()..];

    // Any word before the query can choose the simulated database.
    let hidden = |part: &str| {
        let place = part.split('?').next().unwrap_or_default();
        let mut words = place.split(|c: char| !c.is_alphanumeric() && !"-_".contains(c));
        words.find(|word| is_database(word)).map_or(HIDDEN.to_owned(), |name| format!("{HIDDEN}+{name}"))
    };
    let (login, rest) = match rest.rsplit_once('@') {
        // Either side of the `@` may be part of a password.
        Some((before, _)) if before.contains(['?', ';', '=']) => return format!("{scheme}{}", hidden(rest)),
        Some(("", after)) => ("@".to_owned(), after),
        Some((before, after)) => (hidden(before.split([':', '/']).next().unwrap_or_default()) + "@", after),
        None => (String::new(), rest),
    };

    let length =
        |place: Captures<'_>| if scheme.contains("jdbc:") { place[0].len() } else { place["hosts"].len() };
    let (place, tail) = rest.split_at(PLACE.captures(rest).map_or(0, length));
    let content = tail.trim_start_matches(['/', '?', ';', ':', ',', '=']);
    let separator = &tail[..tail.len() - content.len()];
    let content = if content.trim().is_empty() { content.to_owned() } else { hidden(tail) };
    [scheme, &login, place, separator, &content].concat()
}

/// Keeps the form of a JAAS entry and the name of a known user. The password is left to a [`super::Mask`].
pub(super) fn login(entry: &str, is_user: &dyn Fn(&str) -> bool) -> String {
    if JaasEntry::parse(entry).is_err() {
        return HIDDEN.to_owned();
    }
    let option = |option: &Captures<'_>| {
        let value = unescaped(option["value"].trim_matches(['"', '\'']));
        let stays = match &option["name"] {
            "password" => true,
            "username" => is_user(&value) || is_placeholder(&value),
            _ => false,
        };
        if stays { option[0].to_owned() } else { format!("{}\"{HIDDEN}\"", &option["lead"]) }
    };
    OPTION.replace_all(entry, option).into_owned()
}
