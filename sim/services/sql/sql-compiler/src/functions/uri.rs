//! Takes a URI apart as `java.net.URI` does, by RFC 2396. Unlike a browser's parser, it normalizes nothing.

use std::net::Ipv6Addr;

/// The characters that each part allows, besides those that all do.
const QUERY: &str = ";/?:@&=+$,[]";
const PATH: &str = ";/:@&=+$,";
const USER: &str = ";:&=+$,";
const REGISTRY: &str = ";:@&=+$,";

/// The parts of a URI, with their escapes.
#[derive(Default)]
pub struct Uri<'a> {
    pub scheme: Option<&'a str>,
    pub host: Option<&'a str>,
    pub port: Option<i32>,
    pub path: Option<&'a str>,
    pub query: Option<&'a str>,
    pub fragment: Option<&'a str>,
}

impl<'a> Uri<'a> {
    pub fn parse(text: &'a str) -> Option<Uri<'a>> {
        let (rest, fragment) = cut(text, '#');
        let (scheme, rest) = match rest.split_once(':') {
            Some((scheme, rest)) if !scheme.contains(['/', '?']) => (Some(scheme), rest),
            _ => (None, rest),
        };
        if !scheme.is_none_or(is_scheme) || !fragment.is_none_or(|it| is_made_of(it, QUERY)) {
            return None;
        }

        // An opaque URI, such as `mailto:ada@example.test`, has no further parts.
        let uri = Uri { scheme, fragment, ..Uri::default() };
        if scheme.is_some() && !rest.starts_with('/') {
            return (!rest.is_empty() && is_made_of(rest, QUERY)).then_some(uri);
        }
        if rest == "//" && fragment.is_none() {
            return None;
        }

        let (rest, query) = cut(rest, '?');
        let (authority, path) = rest
            .strip_prefix("//")
            .map_or(("", rest), |rest| rest.split_at(rest.find('/').unwrap_or(rest.len())));
        // An authority that names no valid server, such as `my_host`, is still allowed. It has no host or port.
        let (host, port) = server(authority).or(is_made_of(authority, REGISTRY).then_some((None, None)))?;
        (is_made_of(path, PATH) && query.is_none_or(|it| is_made_of(it, QUERY))).then_some(Uri {
            host,
            port,
            path: Some(path),
            query,
            ..uri
        })
    }
}

pub fn cut(text: &str, separator: char) -> (&str, Option<&str>) {
    text.split_once(separator).map_or((text, None), |(before, after)| (before, Some(after)))
}

fn is_scheme(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c))
}

fn is_made_of(text: &str, allowed: &str) -> bool {
    text.char_indices().all(|(at, c)| match c {
        '%' => text.get(at + 1..at + 3).is_some_and(|hex| hex.bytes().all(|digit| digit.is_ascii_hexdigit())),
        _ if c.is_ascii() => c.is_ascii_alphanumeric() || "_-!.~'()*".contains(c) || allowed.contains(c),
        _ => !c.is_control() && !c.is_whitespace(),
    })
}

/// Returns the host and the port of `user@host:port`.
fn server(authority: &str) -> Option<(Option<&str>, Option<i32>)> {
    let (user, address) = authority.split_once('@').unwrap_or(("", authority));
    let end = if address.starts_with('[') {
        address.find(']')? + 1
    } else {
        address.find(':').unwrap_or(address.len())
    };
    let (host, port) = address.split_at(end);

    let port = match port {
        "" | ":" => None,
        _ => Some(port.strip_prefix(':').filter(|digits| is_number(digits))?.parse().ok()?),
    };
    (is_made_of(user, USER) && (is_ipv6(host) || is_ipv4(host) || is_host_name(host)))
        .then_some((Some(host), port))
}

fn is_number(text: &str) -> bool {
    text.bytes().all(|digit| digit.is_ascii_digit())
}

fn is_ipv6(host: &str) -> bool {
    let Some(inside) = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) else { return false };
    let (address, scope) = cut(inside, '%');
    let is_scope =
        |it: &str| !it.is_empty() && it.chars().all(|c| c.is_ascii_alphanumeric() || "_.".contains(c));
    address.parse::<Ipv6Addr>().is_ok() && scope.is_none_or(is_scope)
}

fn is_ipv4(host: &str) -> bool {
    host.split('.').count() == 4 && host.split('.').all(|byte| is_number(byte) && byte.parse::<u8>().is_ok())
}

fn is_host_name(host: &str) -> bool {
    let name = host.strip_suffix('.').unwrap_or(host);
    let is_label = |label: &str| {
        !label.is_empty()
            && label.trim_matches('-') == label
            && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    name.split('.').all(is_label)
        && name.rsplit_once('.').is_none_or(|(_, last)| last.starts_with(|c: char| c.is_ascii_alphabetic()))
}
