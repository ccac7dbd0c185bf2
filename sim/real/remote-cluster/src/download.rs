//! Downloads files over HTTP or HTTPS, directly or through a proxy.

use std::sync::OnceLock;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use hyper::header::{HeaderName, HeaderValue};
use hyper::{Method, Response};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use trial_sockets::engine::outbound::Reactor;
use trial_sockets::stream::Stream;

use crate::connect::{reach, secure};
use crate::error::ConnectFailure;
use crate::login::http::{Http, Patience, Url};
use crate::tls::ClientTls;

const FILE_MAX: usize = 256 << 20;
/// Size limit for a proxy's answer to CONNECT.
const HEAD_MAX: usize = 16 << 10;

/// A user and password for basic authentication. It cannot be printed.
pub struct BasicLogin(String);

impl BasicLogin {
    /// Encodes a login.
    pub fn new(user: &str, password: &str) -> BasicLogin {
        BasicLogin(format!("Basic {}", STANDARD.encode(format!("{user}:{password}"))))
    }
}

/// A header that may hold a token. It cannot be printed.
pub struct HttpHeader {
    name: HeaderName,
    value: HeaderValue,
}

impl HttpHeader {
    /// Returns `None` if HTTP does not allow a character of the name or the value.
    pub fn new(name: &str, value: &str) -> Option<HttpHeader> {
        Some(HttpHeader { name: name.parse().ok()?, value: value.parse().ok()? })
    }
}

/// An HTTP proxy.
pub struct HttpProxy {
    /// Its address.
    pub url: Url,
    /// The login that it requires.
    pub login: Option<BasicLogin>,
}

/// A blocking HTTP client that trusts the system's CAs. Threads can share it.
#[derive(Default)]
pub struct Downloader {
    tls: OnceLock<ClientTls>,
}

impl Downloader {
    /// Sends one GET request. It neither retries nor follows redirects. `own_headers` replace others of their names.
    ///
    /// # Errors
    /// A sentence that says why there was no response. It holds no secret.
    pub fn get(
        &self,
        url: &Url,
        login: Option<&BasicLogin>,
        own_headers: &[HttpHeader],
        proxy: Option<&HttpProxy>,
        time_limit: Duration,
    ) -> Result<Response<Bytes>, String> {
        let system = || ClientTls::trusting(rustls_native_certs::load_native_certs().certs);
        let http = Http {
            url: url.clone(),
            tls: url.is_https().then(|| self.tls.get_or_init(system).clone()),
            trust_hint: "Trial trusts the system's CAs, or those in SSL_CERT_FILE",
            patience: Patience { read: time_limit, ..Patience::default() },
        };

        let mut target = url.target();
        let mut headers = Vec::from_iter(login.map(|BasicLogin(login)| ("authorization", login.as_str())));
        if let Some(proxy) = proxy.filter(|_| !url.is_https()) {
            target = format!("http://{}{target}", url.authority());
            headers
                .extend(proxy.login.iter().map(|BasicLogin(login)| ("proxy-authorization", login.as_str())));
        }
        let mut request = http.request(Method::GET, &target, &headers, Bytes::new())?;
        for header in own_headers {
            request.headers_mut().insert(header.name.clone(), header.value.clone());
        }

        tracing::debug!("{}: downloading {}", url.endpoint(), url.file_name());
        let response = Reactor::new().map_err(|error| error.to_string())?.block_on(async {
            let Some(proxy) = proxy else { return http.attempt(request, FILE_MAX).await };
            let limit = http.patience.connect;
            let stream =
                timeout(limit, proxy.connect(&http)).await.unwrap_or(Err(ConnectFailure::TimedOut(limit)))?;
            http.exchange(stream, request, FILE_MAX).await
        });
        let via =
            proxy.map(|proxy| format!(" through the proxy {}", proxy.url.authority())).unwrap_or_default();
        response.map_err(|cause| match cause {
            ConnectFailure::UnknownHost(_) => format!("{url}{via}: the host name does not resolve"),
            ConnectFailure::Refused => format!("{url}{via}: connection refused"),
            ConnectFailure::TimedOut(waited) => format!("{url}{via}: timed out after {} s", waited.as_secs()),
            ConnectFailure::Io(what) => format!("{url}{via}: {what}"),
            // The usual text recommends Kafka's settings, which do not apply here.
            ConnectFailure::Certificate(_) => {
                format!("{url}{via}: its certificate is invalid or not trusted. {}", http.trust_hint)
            }
            tls => http.explain(tls),
        })
    }
}

impl HttpProxy {
    async fn connect(&self, http: &Http) -> Result<Stream, ConnectFailure> {
        let mut stream = reach(&self.url.endpoint(), http.patience.connect).await?;
        if http.url.is_https() {
            self.tunnel(&mut stream, &http.url)
                .await
                .map_err(|error| ConnectFailure::Io(error.to_string()))?;
        }
        secure(&http.url.endpoint(), stream, http.tls.as_ref()).await
    }

    async fn tunnel(&self, stream: &mut TcpStream, url: &Url) -> std::io::Result<()> {
        let port = format!(":{}", url.endpoint().port);
        let to = format!("{}{port}", url.authority().trim_end_matches(&port));
        let login = self.login.as_ref().map(|BasicLogin(login)| format!("proxy-authorization: {login}\r\n"));
        let request = format!("CONNECT {to} HTTP/1.1\r\nhost: {to}\r\n{}\r\n", login.unwrap_or_default());
        stream.write_all(request.as_bytes()).await?;

        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") && head.len() < HEAD_MAX {
            head.push(stream.read_u8().await?);
        }
        let why = match String::from_utf8_lossy(&head).split_whitespace().nth(1).map(str::parse::<u16>) {
            Some(Ok(200..300)) => return Ok(()),
            Some(Ok(407)) => "the proxy wants a valid login".to_owned(),
            Some(Ok(status)) => format!("the proxy answered with status {status}"),
            _ => "the proxy does not speak HTTP".to_owned(),
        };
        Err(std::io::Error::other(why))
    }
}
