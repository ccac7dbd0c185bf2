//! Translates between the proxy's address and the server's in the heads of HTTP messages.
//!
//! The server gets its own name in `Host`, since it may route by name or port, even on 127.0.0.1. Only a signature of
//! `Host` prevents that. The application gets the proxy's address in a redirect, or its next call would go around the
//! proxy.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, ToSocketAddrs};

use bytes::BytesMut;

use crate::Address;
use crate::head::Head;

const REDIRECTS_MAX: usize = 256;
/// The headers that list what a signature covers, or name a scheme that always covers the host.
const SIGNATURE_HEADERS: [&str; 3] = ["authorization", "signature", "signature-input"];
const HOST_MARKS: [&str; 6] =
    ["host", "@authority", "@target-uri", "oauth_signature", "hawk", "eg1-hmac-sha256"];
/// The parameters of a URL that is signed with its host.
const PRESIGNED_MARKS: [&str; 3] = ["x-amz-signedheaders", "x-goog-signedheaders", "oauth_signature"];
/// The addresses that `localhost` and the machine's own name usually have.
const LOCALHOST: [IpAddr; 3] = [
    IpAddr::V4(Ipv4Addr::LOCALHOST),
    IpAddr::V4(Ipv4Addr::new(127, 0, 1, 1)),
    IpAddr::V6(Ipv6Addr::LOCALHOST),
];

/// The two ends of one connection.
pub(crate) struct Route {
    pub server: Address,
    pub server_ip: IpAddr,
    pub proxy_port: u16,
}

/// The latest redirects that were led back to the proxy, which the application may follow on any connection.
///
/// The server must then get the name that it asked for. Otherwise it would redirect again, or refuse a URL that it
/// has signed itself.
#[derive(Default)]
pub(crate) struct Redirects(VecDeque<Redirect>);

struct Redirect {
    target: String,
    authority: String,
}

impl Route {
    pub fn request(&self, mut request: BytesMut, redirects: &Redirects) -> BytesMut {
        let mut head = Head::take(&mut request);
        let names_proxy = head.values("host").any(|host| host.starts_with("127.0.0.1:"));
        if !names_proxy || signs_host(&head) {
            return head.join(request);
        }

        let authority = match redirects.authority_of(head.target()) {
            Some(authority) => authority.to_owned(),
            None if is_presigned(head.target()) => return head.join(request),
            None => self.server.endpoint(),
        };
        head.edit("host", |_| Some(authority.clone()));
        head.join(request)
    }

    pub fn response(&self, mut response: BytesMut, redirects: &mut Redirects) -> BytesMut {
        let mut head = Head::take(&mut response);
        for name in ["location", "content-location"] {
            head.edit(name, |url| Some(self.led_back(url, redirects).unwrap_or_else(|| url.to_owned())));
        }
        head.join(response)
    }

    /// Returns the URL with the proxy's address, if it has the server's.
    fn led_back(&self, url: &str, redirects: &mut Redirects) -> Option<String> {
        let (scheme, rest) = url.split_once("//")?;
        if !scheme.is_empty() && !scheme.eq_ignore_ascii_case("http:") {
            return None;
        }
        let (origin, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        let (login, authority) = origin.split_at(origin.rfind('@').map_or(0, |at| at + 1));
        if !self.is_server(authority) {
            return None;
        }

        redirects.remember(path, authority);
        Some(format!("{scheme}//{login}127.0.0.1:{}{path}", self.proxy_port))
    }

    fn is_server(&self, authority: &str) -> bool {
        let Ok(other) = format!("http://{authority}").parse::<Address>() else { return false };
        if other.port() != self.server.port() {
            return false;
        }

        let host = other.bare_host().trim_end_matches('.');
        if host.eq_ignore_ascii_case(self.server.bare_host().trim_end_matches('.')) {
            return true;
        }
        if let Ok(ip) = host.parse() {
            return self.is_server_ip(ip);
        }

        // Two names of one remote machine may have different owners, and a client sends its credentials along within
        // one origin.
        let is_named_by_ip = self.server.bare_host().parse::<IpAddr>().is_ok();
        if !is_named_by_ip && !self.server_ip.is_loopback() {
            return false;
        }
        let Ok(mut found) = (host, other.port()).to_socket_addrs() else { return false };
        found.any(|socket| self.is_server_ip(socket.ip()))
    }

    fn is_server_ip(&self, ip: IpAddr) -> bool {
        let are_both_local = LOCALHOST.contains(&ip) && LOCALHOST.contains(&self.server_ip);
        // A server may give the address that it listens on.
        ip == self.server_ip || ip.is_unspecified() || are_both_local
    }
}

impl Redirects {
    fn remember(&mut self, path: &str, authority: &str) {
        let path = path.split_once('#').map_or(path, |(path, _fragment)| path);
        let target = if path.starts_with('/') { path.to_owned() } else { format!("/{path}") };
        self.0.push_front(Redirect { target, authority: authority.to_owned() });
        self.0.truncate(REDIRECTS_MAX);
    }

    fn authority_of(&self, target: &str) -> Option<&str> {
        let redirect = self.0.iter().find(|redirect| redirect.target == target)?;
        Some(&redirect.authority)
    }
}

/// Tells if a header holds a signature that covers the host. A token or a password covers nothing.
fn signs_host(head: &Head) -> bool {
    let values = SIGNATURE_HEADERS.iter().flat_map(|name| head.values(name));
    let mut words = values.flat_map(|value| value.split([' ', ',', ';', '=', '"', '&']));
    // A DPoP proof always holds the URL.
    words.any(|word| is_among(word, &HOST_MARKS)) || head.values("dpop").next().is_some()
}

fn is_presigned(target: &str) -> bool {
    let Some((_, query)) = target.split_once('?') else { return false };
    query.split(['&', '=']).any(|word| is_among(word, &PRESIGNED_MARKS))
}

fn is_among(word: &str, marks: &[&str]) -> bool {
    marks.iter().any(|mark| mark.eq_ignore_ascii_case(word))
}
