//! Sends an input to the application by HTTP.

use std::time::Duration;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::IgnoredAny;

use ureq::Agent;
use ureq::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, Uri, header};

use crate::secrets::with_variables;

/// The real time after which a request is given up. The try has long gone on without it.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(600);
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'~');

/// The endpoint of an application on this machine.
#[derive(Clone, Debug)]
pub struct HttpTarget {
    pub(crate) method: Method,
    /// `None` for the port that each instance is given.
    pub(crate) port: Option<u16>,
    /// With the query. `{id}` is replaced.
    pub(crate) path: String,
    pub(crate) headers: HeaderMap,
}

/// The response to a request, or the result of a command.
pub(crate) struct Answer {
    pub is_success: bool,
    /// The status or the exit, in words.
    pub status: String,
    pub body: Vec<u8>,
}

impl HttpTarget {
    /// Reads text such as `/orders` or `PUT http://localhost:8080/orders/{id}`.
    pub(crate) fn parse<'a>(
        text: &str,
        headers: impl IntoIterator<Item = (&'a String, &'a String)>,
    ) -> Result<HttpTarget, String> {
        let form = || {
            "--http takes a path such as /orders, or a URL such as http://localhost:8080/orders; a method may come first".to_owned()
        };
        let (method, url) = text.trim().split_once(char::is_whitespace).unwrap_or(("POST", text));
        let method = method.to_ascii_uppercase().parse().map_err(|_| form())?;

        let (scheme, rest) = url
            .trim()
            .split_once("://")
            .filter(|(scheme, _)| !scheme.contains('/'))
            .unwrap_or(("http", url.trim()));
        let (authority, path) = rest.find('/').map_or((rest, "/"), |at| rest.split_at(at));
        let (host, port) = authority.rsplit_once(':').unwrap_or((authority, ""));
        // Every try sends all inputs, so a slip must not reach a real service.
        if !scheme.eq_ignore_ascii_case("http")
            || !["", "localhost", "127.0.0.1", "0.0.0.0"].contains(&&*host.to_ascii_lowercase())
        {
            return Err(format!(
                "{}. It speaks only plain HTTP with this machine; for anything else, use --send",
                form()
            ));
        }
        let port = match port {
            _ if authority.is_empty() => None,
            "{port}" => None,
            number => Some(number.parse().map_err(|_| format!("the URL needs a port; {}", form()))?),
        };
        path.replace("{id}", "1").parse::<Uri>().map_err(|_| form())?;

        let headers = headers.into_iter().map(header).collect::<Result<_, _>>()?;
        Ok(HttpTarget { method, port, path: path.to_owned(), headers })
    }

    /// Sends one request on a connection of its own, and never repeats it.
    pub(crate) fn send(&self, port: u16, id: &str, body: &[u8]) -> Result<Answer, ureq::Error> {
        let id = utf8_percent_encode(id, RESERVED).to_string();
        let url = format!("http://localhost:{port}{}", self.path.replace("{id}", &id));
        let mut request = Request::builder().method(&self.method).uri(url);
        for (name, value) in &self.headers {
            request = request.header(name, String::from_utf8_lossy(value.as_bytes()).replace("{id}", &id));
        }
        if !self.headers.contains_key(header::CONTENT_TYPE) {
            let is_json = serde_json::from_slice::<IgnoredAny>(body).is_ok();
            request =
                request.header(header::CONTENT_TYPE, if is_json { "application/json" } else { "text/plain" });
        }

        let config = Agent::config_builder().proxy(None).max_redirects(0).http_status_as_error(false);
        let agent = config.timeout_global(Some(ANSWER_TIME_MAX)).build().new_agent();
        let mut response = agent.run(request.body(body)?)?;
        let status = response.status();
        Ok(Answer {
            is_success: status.is_success(),
            status: status.to_string(),
            body: response.body_mut().read_to_vec()?,
        })
    }
}

fn header((name, written): (&String, &String)) -> Result<(HeaderName, HeaderValue), String> {
    let name: HeaderName = name.trim().parse().map_err(|_| "--header needs a name, a colon and a value")?;
    let value = with_variables(written, &format!("--header {name}"))?
        .trim()
        .parse()
        .map_err(|_| format!("--header {name} has a character that HTTP does not allow"))?;
    Ok((name, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_is_read_as_people_write_it_and_stays_on_this_machine() {
        let read =
            |text| HttpTarget::parse(text, []).map(|it| format!("{} {:?} {}", it.method, it.port, it.path));
        for text in ["/a?to=x://y", " post  /a?to=x://y ", "HTTP://localhost:{port}/a?to=x://y"] {
            assert_eq!(read(text).unwrap(), "POST None /a?to=x://y");
        }
        assert_eq!(read("put 127.0.0.1:81/a/{id}").unwrap(), "PUT Some(81) /a/{id}");

        for text in [
            "orders",
            "http://shop.invalid:80/a",
            "https://localhost:1/a",
            "localhost/a",
            "localhost:1@x/a",
            "PUT /a b",
        ] {
            assert!(read(text).is_err(), "{text}");
        }
    }
}
