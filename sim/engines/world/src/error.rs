//! Fatal errors that end a run.

use trial_node::Time;
use trial_wire::ApiKey;
use trial_wire::http::HttpError;
use trial_wire::message::MessageError;

/// A bug in a node or engine that ends the run. No peer, disk or user can cause one.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WorldError {
    /// A node sent a message that cannot be encoded in its version or, in bytes mode, decoded again.
    #[error("{at} {host}: sent an invalid {api:?} version {version} message: {what}")]
    BadMessage {
        /// Time of the error.
        at: Time,
        /// The sending host.
        host: String,
        /// The API.
        api: ApiKey,
        /// The version.
        version: i16,
        /// The codec error.
        what: String,
    },
    /// A node sent an HTTP message that cannot be encoded or, in bytes mode, decoded again.
    #[error("{at} {host}: {error}")]
    BadHttp {
        /// Time of the error.
        at: Time,
        /// The sending host.
        host: String,
        /// The codec error.
        error: HttpError,
    },
    /// A node sent a request on a connection that it accepted, or a response on one that it opened.
    #[error("{at} {host}: sent a {what} on the wrong end of connection {conn}")]
    WrongEnd {
        /// Time of the error.
        at: Time,
        /// The sending host.
        host: String,
        /// The node's connection id.
        conn: u64,
        /// "request" or "response".
        what: &'static str,
    },
    /// A socket error that no injected fault explains.
    #[error("{at} {host}: {what}")]
    Sockets {
        /// Time of the error.
        at: Time,
        /// The affected host.
        host: String,
        /// The error message.
        what: String,
    },
    /// Nodes kept taking steps without time advancing.
    #[error("{at} {host}: {steps} steps without time passing")]
    Livelock {
        /// The time at which the run got stuck.
        at: Time,
        /// The host that took the last step.
        host: String,
        /// Number of steps at that instant.
        steps: u64,
    },
}

/// A node's message has no encoding.
#[derive(Debug, thiserror::Error)]
pub enum Unsendable {
    /// In Kafka's protocol.
    #[error(transparent)]
    Kafka(#[from] MessageError),
    /// In HTTP.
    #[error(transparent)]
    Http(#[from] HttpError),
}

impl Unsendable {
    /// Blames the node that sent the message.
    #[cold]
    pub fn sent_by(self, at: Time, host: &str) -> WorldError {
        let host = host.to_owned();
        match self {
            Unsendable::Kafka(MessageError { api, version, what }) => {
                WorldError::BadMessage { at, host, api, version, what }
            }
            Unsendable::Http(error) => WorldError::BadHttp { at, host, error },
        }
    }
}
