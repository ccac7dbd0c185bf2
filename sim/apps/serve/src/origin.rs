//! Keeps other web sites away from all HTTP ports.

use std::net::IpAddr;

use hyper::header::{HOST, ORIGIN, USER_AGENT};
use hyper::http::uri::Authority;
use hyper::{HeaderMap, Uri};

/// Returns the reason to refuse a request, if there is one.
///
/// Browsers send `Origin` with every order. A site can also point its own name at 127.0.0.1 to become the same
/// origin, which `Host` gives away. Scripts and Prometheus may use any name.
pub(crate) fn refusal(uri: &Uri, headers: &HeaderMap) -> Option<&'static str> {
    let text = |name| headers.get(name).map(|value| value.to_str().unwrap_or_default());
    let host = text(HOST).unwrap_or_default();
    let origin = text(ORIGIN);
    if origin.is_some_and(|origin| origin.strip_prefix("http://") != Some(host)) {
        return Some("requests from other web pages are not allowed; remove the Origin header");
    }

    // An image or a link has no `Origin`. A link may lead to a port's front page, which changes nothing.
    let is_foreign =
        headers.get("sec-fetch-site").is_some_and(|site| site != "none" && site != "same-origin");
    let opens_front_page =
        uri.path() == "/" && headers.get("sec-fetch-dest").is_some_and(|it| it == "document");
    if is_foreign && !opens_front_page {
        return Some("requests from other web pages are not allowed; type the address yourself");
    }

    let is_browser = origin.is_some() || text(USER_AGENT).is_some_and(|agent| agent.starts_with("Mozilla/"));
    (is_browser && !is_loopback(host))
        .then_some("a browser must use a local name; open the page as 127.0.0.1 or localhost")
}

fn is_loopback(host: &str) -> bool {
    let Ok(authority) = host.parse::<Authority>() else { return false };
    let name = authority.host().trim_matches(['[', ']']);
    name.eq_ignore_ascii_case("localhost") || name.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_scripts_and_the_page_itself_get_in() {
        for (host, origin, agent, is_allowed) in [
            ("my-laptop:8088", None, "curl/8", true),
            ("127.0.0.1:8088", None, "Mozilla/5.0", true),
            ("localhost:9000", Some("http://localhost:9000"), "Mozilla/5.0", true),
            ("[::1]:8088", Some("http://[::1]:8088"), "Mozilla/5.0", true),
            ("127.0.0.1:8088", Some("http://127.0.0.1:3000"), "Mozilla/5.0", false),
            ("127.0.0.1:8088", Some("null"), "Mozilla/5.0", false),
            ("other.example:8088", Some("http://other.example:8088"), "curl/8", false),
            ("localhost.example:8088", None, "Mozilla/5.0", false),
        ] {
            let given = [(HOST, Some(host)), (ORIGIN, origin), (USER_AGENT, Some(agent))];
            let headers = given.into_iter().filter_map(|(name, value)| Some((name, value?.parse().unwrap())));
            assert_eq!(
                refusal(&Uri::default(), &headers.collect()).is_none(),
                is_allowed,
                "{host} {origin:?} {agent}"
            );
        }
    }
}
