//! HTTP requests to providers of credentials and to schema registries. HTTPS follows the same rules of trust as a
//! broker's port. Redirects are not followed, since requests carry secrets.

use std::error::Error;
use std::fmt;
use std::iter::successors;
use std::time::{Duration, Instant};

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1;
use hyper::{Method, Request, Response, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use tokio::time::{sleep, timeout};
use trial_node::Endpoint;
use trial_sockets::stream::Stream;

use crate::connect::connect;
use crate::error::{ConnectFailure, classify_tls_error};
use crate::tls::ClientTls;

/// Size limit for a response with credentials.
const BODY_MAX: usize = 1 << 20;
/// All but RFC 3986's unreserved characters.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
/// The header of a request whose body is a [`form`].
pub(super) const FORM: (&str, &str) = ("content-type", "application/x-www-form-urlencoded");

/// An `http` or `https` URL. Displays without its query, which may hold secrets.
#[derive(Clone)]
pub struct Url(Uri);

impl Url {
    /// Parses a URL. The error does not repeat the text, which may hold secrets.
    pub fn parse(text: &str) -> Result<Url, String> {
        let uri = text.parse::<Uri>().ok().filter(|uri| matches!(uri.scheme_str(), Some("http" | "https")));
        let invalid = || "this is no valid URL; write it as https://host/path".to_owned();
        let uri = uri.filter(|uri| uri.host().is_some_and(|host| !host.is_empty())).ok_or_else(invalid)?;

        let authority = uri.authority().map_or("", |authority| authority.as_str());
        if authority.contains('@') {
            return Err("remove the user and password from the URL".to_owned());
        }
        if uri.port().is_none() && uri.host() != Some(authority) {
            return Err(invalid());
        }
        Ok(Url(uri))
    }

    /// Resolves a relative path, or the `Location` of a redirect.
    pub fn join(&self, reference: &str) -> Result<Url, String> {
        let scheme = self.0.scheme_str().unwrap_or_default();
        let folder = self.0.path().rsplit_once('/').map_or("", |(folder, _)| folder);
        Url::parse(&match reference.split_once('/') {
            Some((first, _)) if first.ends_with(':') && !first.contains('?') => reference.to_owned(),
            Some(("", rest)) if rest.starts_with('/') => format!("{scheme}:{reference}"),
            Some(("", _)) => format!("{scheme}://{}{reference}", self.authority()),
            _ => format!("{scheme}://{}{folder}/{reference}", self.authority()),
        })
    }

    /// Returns true if requests use TLS.
    pub fn is_https(&self) -> bool {
        self.0.scheme_str() == Some("https")
    }

    /// Returns the host and port.
    pub fn endpoint(&self) -> Endpoint {
        let host = self.0.host().unwrap_or_default().trim_matches(['[', ']']);
        Endpoint::new(host.to_owned(), self.0.port_u16().unwrap_or(if self.is_https() { 443 } else { 80 }))
    }

    pub(crate) fn file_name(&self) -> &str {
        self.0.path().rsplit('/').next().unwrap_or_default()
    }

    pub(crate) fn authority(&self) -> &str {
        self.0.authority().map_or("", |authority| authority.as_str())
    }

    /// Returns the target of a request for `rest`, which is below this URL's path.
    pub fn target_below(&self, rest: &str) -> String {
        format!("{}{rest}", self.0.path().trim_end_matches('/'))
    }

    pub(crate) fn target(&self) -> String {
        self.0.query().map_or_else(|| self.0.path().to_owned(), |query| format!("{}?{query}", self.0.path()))
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}{}", self.0.scheme_str().unwrap_or_default(), self.authority(), self.0.path())
    }
}

/// Timeouts and retries.
#[derive(Clone, Copy)]
pub(crate) struct Patience {
    pub connect: Duration,
    pub read: Duration,
    /// The first pause before a retry. It doubles each time.
    pub backoff: Duration,
    /// No retry starts later than this.
    pub retry_for: Duration,
}

impl Default for Patience {
    fn default() -> Patience {
        let ten = Duration::from_secs(10);
        Patience { connect: ten, read: ten, backoff: Duration::from_millis(100), retry_for: ten }
    }
}

/// A client for one URL.
#[derive(Clone)]
pub(crate) struct Http {
    pub url: Url,
    /// Set if and only if the URL is `https`.
    pub tls: Option<ClientTls>,
    /// Tells the user where to put the server's CA.
    pub trust_hint: &'static str,
    pub patience: Patience,
}

/// A complete response.
pub(super) struct Reply {
    pub status: StatusCode,
    pub body: String,
}

impl Http {
    /// Sends a request, and again after a failure that may pass.
    pub(super) async fn send(
        &self,
        method: Method,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Result<Reply, String> {
        let request = self.request(method, &self.url.target(), headers, body.to_owned().into())?;

        let began = Instant::now();
        let mut pause = self.patience.backoff.max(Duration::from_millis(1));
        loop {
            let outcome = self.attempt(request.clone(), BODY_MAX).await.map(|response| Reply {
                status: response.status(),
                body: String::from_utf8_lossy(response.body()).into_owned(),
            });
            if !may_pass(&outcome) || began.elapsed() + pause > self.patience.retry_for {
                return outcome.map_err(|cause| self.explain(cause));
            }
            sleep(pause).await;
            pause *= 2;
        }
    }

    /// Builds a request to this URL's host.
    pub fn request(
        &self,
        method: Method,
        target: &str,
        headers: &[(&str, &str)],
        body: Bytes,
    ) -> Result<Request<Full<Bytes>>, String> {
        let mut request = Request::builder().method(method).uri(target);
        let own = [("host", self.url.authority()), ("user-agent", super::aws::USER_AGENT)];
        for (name, value) in own.iter().chain(headers) {
            request = request.header(*name, *value);
        }
        request.body(Full::new(body)).map_err(|_| format!("{}: a header has an invalid character", self.url))
    }

    /// Sends a request once, on a connection of its own.
    pub async fn attempt(
        &self,
        request: Request<Full<Bytes>>,
        body_max: usize,
    ) -> Result<Response<Bytes>, ConnectFailure> {
        let to = self.url.endpoint();
        #[cfg(test)]
        assert_eq!(to.host.as_str(), "127.0.0.1", "a test talks only to its own servers");
        let stream = connect(&to, self.tls.as_ref(), self.patience.connect).await?;
        self.exchange(stream, request, body_max).await
    }

    /// Sends a request on an open connection.
    pub async fn exchange(
        &self,
        stream: Stream,
        request: Request<Full<Bytes>>,
        body_max: usize,
    ) -> Result<Response<Bytes>, ConnectFailure> {
        let method = request.method().clone();
        let exchange = async {
            let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
            // It ends when the sender and the response are dropped.
            tokio::spawn(connection);
            let (head, body) = sender.send_request(request).await?.into_parts();
            let body = Limited::new(body, body_max).collect().await?.to_bytes();
            // Some services have a token in the path.
            tracing::debug!(
                "{}: {method} got {} with {} bytes",
                self.url.endpoint(),
                head.status,
                body.len()
            );
            Ok::<_, Box<dyn Error + Send + Sync>>(Response::from_parts(head, body))
        };
        match timeout(self.patience.read, exchange).await {
            Ok(reply) => reply.map_err(|error| self.broken(&*error)),
            Err(_) => Err(ConnectFailure::TimedOut(self.patience.read)),
        }
    }

    /// In TLS 1.3, a rejected client certificate only shows up on the first read.
    fn broken(&self, error: &(dyn Error + 'static)) -> ConnectFailure {
        let io = successors(Some(error), |error| (*error).source()).find_map(|error| error.downcast_ref());
        match io.zip(self.tls.as_ref()).and_then(|(io, tls)| classify_tls_error(io, tls.has_certificate())) {
            Some(rejected @ ConnectFailure::ClientCertificate(_)) => rejected,
            _ => ConnectFailure::Io(format!("no valid HTTP response: {error}")),
        }
    }

    /// Rewords the failures whose usual text speaks of a broker.
    pub fn explain(&self, cause: ConnectFailure) -> String {
        let Http { url, trust_hint, .. } = self;
        match cause {
            ConnectFailure::Refused => format!("{url}: connection refused; check the URL"),
            ConnectFailure::NoTls => format!("{url}: this port does not use TLS; check the URL"),
            ConnectFailure::Certificate(what) => format!("{url}: its certificate {what}. {trust_hint}"),
            ConnectFailure::ClientCertificate(_) => {
                format!("{url} wants a valid client certificate. {trust_hint}")
            }
            other => format!("{url}: {other}"),
        }
    }
}

fn may_pass(outcome: &Result<Reply, ConnectFailure>) -> bool {
    match outcome {
        Ok(reply) => matches!(reply.status.as_u16(), 408 | 429 | 500 | 502..=504),
        Err(cause) => {
            matches!(cause, ConnectFailure::Refused | ConnectFailure::TimedOut(_) | ConnectFailure::Io(_))
        }
    }
}

/// Percent-encodes a value.
pub(crate) fn encoded(value: &str) -> String {
    utf8_percent_encode(value, RESERVED).to_string()
}

/// Encodes a query or the body of a form.
pub(super) fn form(fields: &[(impl AsRef<str>, impl AsRef<str>)]) -> String {
    let fields = fields.iter().map(|(name, value)| format!("{}={}", name.as_ref(), encoded(value.as_ref())));
    fields.collect::<Vec<_>>().join("&")
}
