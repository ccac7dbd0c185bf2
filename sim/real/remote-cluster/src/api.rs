//! Reads from an HTTP API that the user names, such as that of Prometheus.

use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use hyper::{Method, Response};
use trial_sockets::engine::outbound::Reactor;

use crate::certificates::read;
use crate::error::ConnectFailure;
use crate::login::http::{Http, Patience, encoded};
use crate::registry::{Credentials, locations};
use crate::store;
use crate::tls::{ClientTls, Suites, Versions};
use crate::trust::Verification;

const BODY_MAX: usize = 1 << 30;
/// Longer than the two minutes after which Prometheus gives up a query.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(150);
/// The seconds to wait before each further try at a busy server.
const PAUSES: [u64; 3] = [1, 3, 9];

/// The login and certificates for an [`HttpApi`]. An `Authorization` header goes before a login in the URL, that
/// before `token`, and that before `basic`.
#[derive(Default)]
pub struct ApiAccess {
    /// A user and password.
    pub basic: Option<(String, String)>,
    /// A bearer token.
    pub token: Option<String>,
    /// Further header fields.
    pub headers: Vec<(String, String)>,
    /// The CAs to trust in place of the system's.
    pub authorities: Option<PathBuf>,
    /// A client certificate in PEM form.
    pub certificate: Option<PathBuf>,
    /// Its key, unless that is in the same file.
    pub key: Option<PathBuf>,
    /// Tells the user how to name these files.
    pub trust_hint: &'static str,
}

/// A blocking client for the paths below one URL. It follows no redirect, since requests carry secrets.
pub struct HttpApi {
    http: Http,
    headers: Vec<(String, String)>,
    secrets: Vec<String>,
}

impl HttpApi {
    /// Reads the URL and the certificates. Sends nothing.
    ///
    /// # Errors
    /// A sentence that holds no secret.
    pub fn new(url: &str, access: ApiAccess) -> Result<HttpApi, String> {
        let Ok(Ok([location])) = locations(url).map(<[_; 1]>::try_from) else {
            return Err("write one URL without a query, as in https://host:9090/path".to_owned());
        };
        let tls = location.url.is_https().then(|| access.tls()).transpose()?;
        if tls.is_none() && (access.authorities.is_some() || access.certificate.is_some()) {
            return Err("certificates need a URL that starts with https://".to_owned());
        }

        let token = access.token.map(|token| Credentials::bearer(&token, std::iter::empty()));
        let basic = access.basic.map(|(user, password)| Credentials::basic(&user, &password));
        let Credentials { fields, mut secrets } =
            location.credentials.or(token).or(basic).unwrap_or_default();
        let mut headers = access.headers;
        secrets.extend(headers.iter().flat_map(|(_, value)| value.split(' ')).map(str::to_owned));
        secrets.retain(|secret| !secret.is_empty());
        if !headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("authorization")) {
            headers.extend(fields.into_iter().map(|(name, value)| (name.to_owned(), value)));
        }

        let patience = Patience { read: ANSWER_TIME_MAX, ..Patience::default() };
        let http = Http { url: location.url, tls, trust_hint: access.trust_hint, patience };
        Ok(HttpApi { http, headers, secrets })
    }

    /// Sends a GET request, and again while the server is busy.
    ///
    /// # Errors
    /// A sentence that says why there was no response. It holds no secret.
    pub fn get(&self, path: &str, query: &[(&str, String)]) -> Result<Response<Bytes>, String> {
        let Http { url, trust_hint, .. } = &self.http;
        let query = Vec::from_iter(query.iter().map(|(name, value)| format!("{name}={}", encoded(value))));
        let target = url.target_below(&format!("{path}?{}", query.join("&")));
        let headers =
            Vec::from_iter(self.headers.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        let request = self.http.request(Method::GET, &target, &headers, Bytes::new())?;

        let response = Reactor::new().map_err(|error| error.to_string())?.block_on(async {
            for pause in PAUSES {
                match self.http.attempt(request.clone(), BODY_MAX).await {
                    Ok(busy) if matches!(busy.status().as_u16(), 429 | 502) => {}
                    outcome => return outcome,
                }
                tokio::time::sleep(Duration::from_secs(pause)).await;
            }
            self.http.attempt(request, BODY_MAX).await
        });
        response.map_err(|cause| match cause {
            // The usual texts recommend Kafka's settings, which do not apply here.
            ConnectFailure::UnknownHost(_) => format!("{url}: the host name does not resolve"),
            ConnectFailure::Certificate(what) => {
                format!("{url}: its certificate {}. {trust_hint}", what.split(';').next().unwrap_or_default())
            }
            other => self.http.explain(other),
        })
    }

    /// Makes text from the server fit for a message: one short line without secrets.
    pub fn quote(&self, text: &str) -> String {
        let hidden = self.secrets.iter().fold(text.to_owned(), |text, secret| text.replace(secret, "***"));
        hidden.trim().chars().take_while(|c| !c.is_control()).take(300).collect()
    }
}

impl ApiAccess {
    fn tls(&self) -> Result<ClientTls, String> {
        let lacks = |file: &Path, what| format!("{}: expected {what} in PEM form", file.display());
        let authorities = match &self.authorities {
            Some(file) => store::authorities(&read(file)?, None).map_err(|_| lacks(file, "certificates"))?,
            None => rustls_native_certs::load_native_certs().certs,
        };
        let identity = self.certificate.as_ref().map(|file| {
            store::pem_identity(&read(file)?, &read(self.key.as_ref().unwrap_or(file))?, None)
                .map_err(|_| lacks(file, "a certificate and its unencrypted key"))
        });
        let identity = identity.transpose()?;
        ClientTls::new(authorities, Verification::All, identity, &Versions::default(), &Suites::default())
    }
}
