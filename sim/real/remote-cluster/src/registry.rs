//! A real schema registry, for nodes and commands.
//!
//! A node sends plain HTTP to [`RemoteRegistry::stand_in`]. A relay adds the path, the login and TLS, and turns a
//! failure into a response in the registry's own form.
//!
//! Architecture invariant: no URL with a login, and no header field of a response, leaves this module.

mod location;
mod server;
#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::BytesMut;
use percent_encoding::percent_decode_str;
use serde_json::{Value as Json, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use trial_node::Endpoint;
use trial_sockets::engine::outbound::Reactor;
use trial_sockets::stream::Stream;
use trial_sorted::SortedSet;
use trial_wire::http::{self, HttpRequest, HttpResponse, Method, StatusCode};

pub use self::location::without_logins;
pub(crate) use self::location::{Credentials, Location, locations};
use self::server::{Failure, Server};
use crate::error::ClusterError;
use crate::login::http::{Http, Patience, encoded};
use crate::security::PropertiesError;
use crate::tls::ClientTls;

const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const TRUST_HINT: &str =
    "For a registry, ssl.* settings need the prefix schema.registry. in --command-config";
/// Size of the pipe between a node and its relay.
const BUFFER: usize = 64 << 10;

/// A real schema registry. Clones share what they have learned of it.
#[derive(Clone)]
pub struct RemoteRegistry {
    /// Not empty.
    servers: Arc<[Server]>,
    learned: Arc<Mutex<Learned>>,
}

#[derive(Default)]
struct Learned {
    /// The server that answered last. It is unknown until one has shown that it is a registry.
    current: Option<usize>,
    /// The subjects that a request may have changed.
    changed: SortedSet<String>,
}

/// A schema registry that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryError {
    /// The flag's value is invalid.
    #[error("--registry: {0}")]
    Url(String),
    /// A property or a store is invalid.
    #[error(transparent)]
    Properties(PropertiesError),
    /// No URL leads to a registry that takes the login. Holds the reason for each.
    #[error("cannot use the schema registry at {0}")]
    Unusable(String),
}

impl fmt::Debug for RemoteRegistry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RemoteRegistry({})", self.servers[0].http.url)
    }
}

impl RemoteRegistry {
    /// A login in a URL takes the place of `credentials`.
    pub(crate) fn new(
        locations: Vec<Location>,
        tls: Option<ClientTls>,
        credentials: Option<Credentials>,
    ) -> Result<RemoteRegistry, String> {
        if credentials.is_some() && locations.iter().any(|location| !location.has_scheme) {
            return Err("with a login, the registry's URL must start with https:// or http://".to_owned());
        }

        let patience = Patience { connect: CONNECT_TIMEOUT, ..Patience::default() };
        let server = |Location { url, credentials: own, .. }| Server {
            credentials: own.or_else(|| credentials.clone()).unwrap_or_default(),
            http: Http { tls: tls.clone().filter(|_| url.is_https()), url, trust_hint: TRUST_HINT, patience },
        };
        Ok(RemoteRegistry { servers: locations.into_iter().map(server).collect(), learned: Arc::default() })
    }

    /// The endpoint at which nodes find the registry. No broker can have its port.
    pub fn stand_in() -> Endpoint {
        Endpoint::new("registry", 0)
    }

    /// Makes sure that a registry answers and takes the login.
    ///
    /// # Errors
    /// [`RegistryError::Unusable`].
    pub fn check(&self) -> Result<(), RegistryError> {
        wait_for(self.find()).map(drop).map_err(RegistryError::Unusable)
    }

    /// Sends a request and waits for its response.
    ///
    /// # Errors
    /// The URLs, and the reason why none of them answered.
    pub fn ask(&self, request: &HttpRequest) -> Result<HttpResponse, String> {
        wait_for(self.send(request))
    }

    /// Sets the level of compatibility of one subject.
    ///
    /// # Errors
    /// [`ClusterError::Refused`].
    pub fn set_compatibility(&self, subject: &str, level: &str) -> Result<(), ClusterError> {
        let body = json!({ "compatibility": level }).to_string();
        let request = HttpRequest::new(Method::PUT, format!("/config/{}", encoded(subject)), body);
        self.order(&request, format!("set the compatibility of {subject}"))
    }

    /// Deletes a subject for good, with its config. It need not exist.
    pub(crate) fn delete_subject(&self, subject: &str) -> Result<(), ClusterError> {
        let name = encoded(subject);
        for target in [format!("/subjects/{name}"), format!("/subjects/{name}?permanent=true")] {
            self.order(&HttpRequest::new(Method::DELETE, target, ""), format!("delete subject {subject}"))?;
        }

        // Some registries have deleted the config with the subject, and others have no such request.
        drop(self.ask(&HttpRequest::new(Method::DELETE, format!("/config/{name}"), "")));
        self.learned().changed.remove(subject);
        Ok(())
    }

    /// Lists the subjects for which a schema or a config was sent, and that were not deleted since.
    pub(crate) fn changed_subjects(&self) -> SortedSet<String> {
        self.learned().changed.clone()
    }

    /// Returns a subject's URL, without the login.
    pub(crate) fn url_of(&self, subject: &str) -> String {
        let url = self.servers[self.learned().current.unwrap_or(0)].http.url.to_string();
        format!("{}/subjects/{}", url.trim_end_matches('/'), encoded(subject))
    }

    /// Returns a connection for a node. A local task serves it until the node closes it.
    pub(crate) fn relay(&self) -> Stream {
        let (near, far) = duplex(BUFFER);
        tokio::task::spawn_local(self.clone().serve(far));
        Stream::Relayed(near)
    }

    async fn serve(self, mut node: DuplexStream) -> Option<()> {
        let mut received = BytesMut::new();
        loop {
            let Some(message) = http::split(&mut received).ok()? else {
                node.read_buf(&mut received).await.ok().filter(|count| *count > 0)?;
                continue;
            };

            // A node tries again after a server error, and gives up after any other.
            let response = self.send(&HttpRequest::decode(&message).ok()?).await.unwrap_or_else(|failure| {
                let status =
                    if failure.may_pass { StatusCode::BAD_GATEWAY } else { StatusCode::FAILED_DEPENDENCY };
                error_response(status, status.as_u16().into(), &failure.what)
            });
            let mut bytes = BytesMut::new();
            response.encode(&mut bytes);
            node.write_all(&bytes).await.ok()?;
        }
    }

    /// Sends a request whose answer only says whether it worked. There may be nothing to delete.
    fn order(&self, request: &HttpRequest, what: String) -> Result<(), ClusterError> {
        let why = match self.ask(request) {
            Ok(response) if response.status.is_success() => return Ok(()),
            Ok(response) if response.status == StatusCode::NOT_FOUND && request.method == Method::DELETE => {
                return Ok(());
            }
            Ok(response) => {
                let json = serde_json::from_slice(&response.body).unwrap_or(Json::Null);
                format!("the schema registry answers {}: {}", response.status, json["message"])
            }
            Err(why) => why,
        };
        Err(ClusterError::Refused { what, code: None, why })
    }

    /// Tries each server once, from the one that answered last.
    async fn send(&self, request: &HttpRequest) -> Result<HttpResponse, Failure> {
        let first = self.find().await?;
        self.learned().changed.extend(subject_changed_by(request));

        let mut failures = Vec::new();
        for index in (first..self.servers.len()).chain(0..first) {
            match self.servers[index].send(request).await {
                Ok(response) => {
                    let next = index + usize::from(response.status.is_server_error());
                    self.learned().current = Some(next % self.servers.len());
                    return Ok(response);
                }
                Err(failure) => failures.push(failure),
            }
        }
        Err(Failure { may_pass: failures.iter().any(|failure| failure.may_pass), what: joined(failures) })
    }

    /// Returns the server to ask first. If none has ever answered, the settings are more likely wrong than all down.
    async fn find(&self) -> Result<usize, Failure> {
        if let Some(current) = self.learned().current {
            return Ok(current);
        }

        let mut failures = Vec::new();
        for (index, server) in self.servers.iter().enumerate() {
            match server.probe().await {
                Ok(()) => return Ok(*self.learned().current.insert(index)),
                Err(failure) => failures.push(failure),
            }
        }
        Err(Failure { what: joined(failures), may_pass: false })
    }

    fn learned(&self) -> MutexGuard<'_, Learned> {
        self.learned.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn wait_for<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, String> {
    let runtime = Reactor::new().map_err(|error| format!("cannot set up sockets: {error}"))?;
    runtime.block_on(work).map_err(|failure| failure.what)
}

fn joined(failures: Vec<Failure>) -> String {
    Vec::from_iter(failures.into_iter().map(|failure| failure.what)).join("\n  ")
}

fn subject_changed_by(request: &HttpRequest) -> Option<String> {
    let path = request.target.split('?').next()?;
    let subject = match request.method {
        Method::POST => path.strip_prefix("/subjects/")?.strip_suffix("/versions")?,
        Method::PUT => path.strip_prefix("/config/")?,
        _ => return None,
    };
    Some(percent_decode_str(subject).decode_utf8_lossy().into_owned())
}

fn error_response(status: StatusCode, code: u64, message: &str) -> HttpResponse {
    HttpResponse::new(status, json!({ "error_code": code, "message": message }).to_string())
}
