//! Errors from connecting to or administering an external cluster. Each prints as one line with the cause and
//! a suggested fix.

use std::fmt;
use std::io;
use std::time::Duration;

use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::{self, AlertDescription, CertificateError, InvalidMessage};
use trial_node::Endpoint;
use trial_wire::ErrorCode;

use crate::trust::{CertificateRefusal, date};

/// A failed or lost connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectError {
    /// The broker's bootstrap or advertised address.
    pub to: Endpoint,
    /// The cause.
    pub cause: ConnectFailure,
}

/// The cause of a connection failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConnectFailure {
    /// The host name does not resolve.
    UnknownHost(String),
    /// Nothing is listening on the port.
    Refused,
    /// The connection timed out.
    TimedOut(Duration),
    /// Any other I/O error.
    Io(String),
    /// The port requires TLS, but the client uses plaintext.
    TlsRequired,
    /// The client uses TLS, but the port is plaintext.
    NoTls,
    /// The broker's certificate failed verification.
    Certificate(String),
    /// The client certificate is missing or was rejected.
    ClientCertificate(String),
    /// Any other TLS error.
    Tls(String),
    /// The broker requires SASL. Holds the enabled mechanisms, if known.
    SaslRequired(Vec<String>),
    /// The client uses SASL, but the port does not.
    NoSasl,
    /// The SASL mechanism is disabled. Holds the requested mechanism and the enabled ones.
    Mechanism(String, Vec<String>),
    /// Authentication failed. Holds the user name and the reason.
    Login(String, String),
    /// A token or AWS credentials are unavailable, or the broker refused them.
    Credentials(String),
    /// The peer does not speak the Kafka protocol.
    NotKafka(String),
    /// The broker supports no compatible API version.
    Version(String),
}

/// The cluster is unreachable or rejected an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClusterError {
    /// No bootstrap broker is usable.
    Unreachable(Vec<ConnectError>),
    /// Bootstrapping succeeded, but a broker's advertised address is unreachable.
    Advertised {
        /// The broker id.
        broker: i32,
        /// The connection failure.
        error: ConnectError,
    },
    /// A connection was lost during an operation.
    Lost {
        /// The operation, e.g. `create topic orders`.
        what: String,
        /// The connection failure.
        error: ConnectError,
    },
    /// The cluster returned an error.
    Refused {
        /// The operation, e.g. `create topic orders`.
        what: String,
        /// The Kafka error code, if known.
        code: Option<ErrorCode>,
        /// An explanation, with the broker's message and a suggested fix where available.
        why: String,
    },
    /// The async runtime cannot be created.
    Io(String),
}

impl std::error::Error for ConnectError {}

impl fmt::Display for ConnectError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Endpoint { host, port } = &self.to;
        match host.contains(':') {
            true => write!(f, "[{}]:{port}: {}", host.as_str(), self.cause),
            false => write!(f, "{}:{port}: {}", host.as_str(), self.cause),
        }
    }
}

impl fmt::Display for ConnectFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConnectFailure::UnknownHost(what) => {
                write!(f, "cannot resolve the host name ({what}); check its spelling")
            }
            ConnectFailure::Refused => f.write_str(
                "connection refused: nothing is listening; check the port and that the broker is running",
            ),
            ConnectFailure::TimedOut(waited) => write!(
                f,
                "no answer within {} s; check the address and any firewalls",
                waited.as_secs().max(1)
            ),
            ConnectFailure::Io(what) => f.write_str(what),
            ConnectFailure::TlsRequired => {
                f.write_str("this port requires TLS; set security.protocol to SSL, or to SASL_SSL if you use SASL")
            }
            ConnectFailure::NoTls => f.write_str(
                "this port does not use TLS; set security.protocol to PLAINTEXT, or to SASL_PLAINTEXT if you use SASL",
            ),
            ConnectFailure::Certificate(what) => write!(f, "the broker's certificate {what}"),
            ConnectFailure::ClientCertificate(what) => f.write_str(what),
            ConnectFailure::Tls(what) => write!(f, "the TLS handshake failed: {what}"),
            ConnectFailure::SaslRequired(mechanisms) => {
                f.write_str("the broker requires authentication; set security.protocol to SASL_PLAINTEXT (SASL_SSL with TLS)")?;
                match mechanisms.is_empty() {
                    true => f.write_str(", sasl.mechanism and sasl.jaas.config"),
                    false => write!(f, ", sasl.mechanism to one of {}, and sasl.jaas.config", mechanisms.join(", ")),
                }
            }
            ConnectFailure::NoSasl => f.write_str(
                "this port does not use SASL; set security.protocol to PLAINTEXT (SSL with TLS), or use another port",
            ),
            ConnectFailure::Mechanism(wanted, offered) => write!(
                f,
                "{wanted} is not enabled on this port; set sasl.mechanism to one of {}",
                offered.join(", ")
            ),
            ConnectFailure::Login(user, why) => {
                write!(f, "authentication failed for {user:?}; check the user name, password and mechanism")?;
                if why.is_empty() { Ok(()) } else { write!(f, " (the broker says: {why})") }
            }
            ConnectFailure::Credentials(what) => f.write_str(what),
            ConnectFailure::NotKafka(what) => {
                write!(f, "not a Kafka client port: {what}; check the host and port")
            }
            ConnectFailure::Version(what) => f.write_str(what),
        }
    }
}

impl std::error::Error for ClusterError {}

impl fmt::Display for ClusterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClusterError::Unreachable(errors) => match &errors[..] {
                [one] => one.fmt(f),
                // Report a shared cause only once.
                [first, rest @ ..] if rest.iter().all(|error| error.cause == first.cause) => {
                    let others: Vec<String> = rest.iter().map(|error| error.to.to_string()).collect();
                    write!(f, "{first} (same error for {})", others.join(", "))
                }
                all => {
                    f.write_str("cannot connect to any bootstrap broker")?;
                    all.iter().try_for_each(|error| write!(f, "\n  {error}"))
                }
            },
            ClusterError::Advertised { broker, error } => write!(
                f,
                "cannot reach broker {broker} at its advertised address {error}. Make \
                 that address reachable, or fix the broker's advertised.listeners"
            ),
            ClusterError::Lost { what, error } => write!(f, "cannot {what}: {error}"),
            ClusterError::Refused { what, why, .. } => write!(f, "cannot {what}: {why}"),
            ClusterError::Io(what) => f.write_str(what),
        }
    }
}

/// Classifies a TLS error. Returns `None` if the peer might not be using TLS at all.
pub(super) fn classify_tls_error(error: &io::Error, has_certificate: bool) -> Option<ConnectFailure> {
    let Some(known) = error.get_ref().and_then(|error| error.downcast_ref::<rustls::Error>()) else {
        return match error.kind() {
            io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => None,
            _ => Some(ConnectFailure::Io(error.to_string())),
        };
    };
    Some(match known {
        rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType) => return None,
        rustls::Error::InvalidCertificate(why) => ConnectFailure::Certificate(certificate(why)),
        rustls::Error::AlertReceived(alert) => return Some(alerted(*alert, has_certificate)),
        other => ConnectFailure::Tls(other.to_string()),
    })
}

/// Explains a TLS alert from the broker.
fn alerted(alert: AlertDescription, has_certificate: bool) -> ConnectFailure {
    use AlertDescription as Alert;
    match alert {
        // Java reports a missing certificate as a bad one.
        Alert::CertificateRequired | Alert::BadCertificate if !has_certificate => ConnectFailure::ClientCertificate(
            "the broker requires a client certificate; add ssl.keystore.location and ssl.keystore.password".to_owned(),
        ),
        Alert::CertificateRequired
        | Alert::BadCertificate
        | Alert::CertificateUnknown
        | Alert::UnknownCA
        | Alert::CertificateExpired
        | Alert::CertificateRevoked
        | Alert::UnsupportedCertificate
        | Alert::AccessDenied => ConnectFailure::ClientCertificate(format!(
            "the broker rejected the client certificate ({alert:?}); check ssl.keystore.location, and that the broker trusts \
             the certificate's issuer"
        )),
        Alert::ProtocolVersion => ConnectFailure::Tls(
            "no common TLS version (1.2 or 1.3); check ssl.enabled.protocols".to_owned(),
        ),
        Alert::HandshakeFailure => ConnectFailure::Tls(
            "the broker's key is of an unsupported type (such as ECDSA P-521, Ed448 or DSA), it accepts none of the cipher \
             suites, or it requires a client certificate (ssl.keystore.location)".to_owned(),
        ),
        other => ConnectFailure::Tls(format!("the broker sent the alert {other:?}")),
    }
}

/// Explains why the broker's certificate was rejected, and suggests a fix.
fn certificate(error: &CertificateError) -> String {
    match error {
        CertificateError::ExpiredContext { not_after, .. } => {
            format!("has expired ({}); renew it on the broker", date(*not_after))
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            format!("is not valid before {}; check the broker and client clocks", date(*not_before))
        }
        CertificateError::NotValidForNameContext { expected, presented } => {
            let names = match presented.is_empty() {
                true => "none".to_owned(),
                false => presented.iter().map(|name| plain(name)).collect::<Vec<_>>().join(", "),
            };
            let host = match expected {
                ServerName::IpAddress(_) => "address",
                _ => "host name",
            };
            format!(
                "is for {names}, not this {host}; connect to a name it covers, or set \
                 ssl.endpoint.identification.algorithm to an empty value"
            )
        }
        CertificateError::Other(other) => match other.0.downcast_ref::<CertificateRefusal>() {
            Some(refusal) => refusal.to_string(),
            None => format!("cannot be used: {other}"),
        },
        other => format!("cannot be used: {other}"),
    }
}

/// Extracts the name from rustls's format, e.g. `DnsName("kafka-1")`.
fn plain(name: &str) -> String {
    let inner = name.split_once('(').map_or(name, |(_, rest)| rest.trim_end_matches(')'));
    inner.trim_matches('"').to_owned()
}
