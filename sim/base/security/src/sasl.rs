//! Client and server state machines for SASL authentication (RFC 4422).

use bytes::Bytes;
use trial_wire::StrBytes;

use crate::scram::{ScramClient, ScramServer};
use crate::{KafkaPrincipal, ScramCredential, ScramMechanism};

/// An authentication mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SaslMechanism {
    /// Sends the password in clear text (RFC 4616).
    Plain,
    /// Proves knowledge of the password without sending it (RFC 5802).
    Scram(ScramMechanism),
    /// Uses the identity in the TLS client certificate (RFC 4422, appendix A). Only available on the listener
    /// behind TLS.
    External,
}

impl SaslMechanism {
    /// Every mechanism, with its name.
    pub const ALL: [(&'static str, SaslMechanism); 4] = [
        ("PLAIN", SaslMechanism::Plain),
        ("SCRAM-SHA-256", SaslMechanism::Scram(ScramMechanism::Sha256)),
        ("SCRAM-SHA-512", SaslMechanism::Scram(ScramMechanism::Sha512)),
        ("EXTERNAL", SaslMechanism::External),
    ];

    /// Looks up a mechanism by name.
    pub fn named(name: &str) -> Option<SaslMechanism> {
        SaslMechanism::ALL.iter().find(|(other, _)| *other == name).map(|(_, mechanism)| *mechanism)
    }

    /// The mechanism's SASL name.
    pub fn name(self) -> &'static str {
        let named = SaslMechanism::ALL.iter().find(|(_, mechanism)| *mechanism == self);
        named.expect("every mechanism has a name").0
    }
}

/// The server's credential store.
pub trait Credentials {
    /// A user's password for PLAIN.
    fn password(&self, user: &str) -> Option<&str>;
    /// A user's stored SCRAM credential.
    fn scram(&self, mechanism: ScramMechanism, user: &str) -> Option<&ScramCredential>;
}

/// An authentication failure. Clients display these messages, which match Kafka's and never reveal whether a
/// user exists.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SaslError {
    /// The credentials are wrong or the message is malformed.
    #[error("invalid credentials")]
    Credentials,
    /// PLAIN: the message has this many parts, counted up to four.
    #[error("Invalid SASL/PLAIN response: expected 3 tokens, got {0}")]
    Tokens(usize),
    /// PLAIN: unknown user or wrong password.
    #[error("Authentication failed: Invalid username or password")]
    Password,
    /// PLAIN: no username.
    #[error("Authentication failed: username not specified")]
    NoUsername,
    /// PLAIN: no password.
    #[error("Authentication failed: password not specified")]
    NoPassword,
    /// The authorization id differs from the username.
    #[error("Authentication failed: Client requested an authorization id that is different from username")]
    Impersonation,
}

/// The server's result for one step of an exchange.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SaslServerStep {
    /// Send this challenge and wait for the client's next token.
    Continue(Bytes),
    /// Authentication succeeded.
    Done {
        /// The final token to send to the client.
        token: Bytes,
        /// The authenticated principal.
        principal: KafkaPrincipal,
    },
}

/// The server side of a SASL exchange.
#[derive(Clone, Debug)]
pub enum SaslServer {
    /// PLAIN.
    Plain,
    /// SCRAM.
    Scram(Box<ScramServer>),
    /// EXTERNAL.
    External,
}

impl SaslServer {
    /// Starts an exchange. Only SCRAM calls `nonce`; see [`ScramServer::new`].
    pub fn new(mechanism: SaslMechanism, nonce: impl FnOnce() -> String) -> SaslServer {
        match mechanism {
            SaslMechanism::Plain => SaslServer::Plain,
            SaslMechanism::Scram(scram) => SaslServer::Scram(Box::new(ScramServer::new(scram, nonce()))),
            SaslMechanism::External => SaslServer::External,
        }
    }

    /// Handles the client's next token.
    ///
    /// # Errors
    /// [`SaslError`] if authentication fails, which ends the exchange.
    pub fn step(&mut self, token: &[u8], credentials: &dyn Credentials) -> Result<SaslServerStep, SaslError> {
        match self {
            SaslServer::Plain => plain(token, credentials),
            SaslServer::Scram(server) => {
                let mechanism = server.mechanism();
                server.step(token, |user| credentials.scram(mechanism, user).cloned())
            }
            SaslServer::External => external(token),
        }
    }
}

/// Verifies a PLAIN token: authorization id, username and password, separated by NUL bytes.
fn plain(token: &[u8], credentials: &dyn Credentials) -> Result<SaslServerStep, SaslError> {
    let text = std::str::from_utf8(token).map_err(|_| SaslError::Credentials)?;
    let parts: Vec<&str> = text.splitn(4, '\0').collect();
    let [authorization_id, username, password] = parts[..] else {
        return Err(SaslError::Tokens(parts.len()));
    };
    if username.is_empty() {
        return Err(SaslError::NoUsername);
    }
    if password.is_empty() {
        return Err(SaslError::NoPassword);
    }
    if credentials.password(username) != Some(password) {
        return Err(SaslError::Password);
    }
    if !authorization_id.is_empty() && authorization_id != username {
        return Err(SaslError::Impersonation);
    }
    Ok(SaslServerStep::Done { token: Bytes::new(), principal: KafkaPrincipal::user(username) })
}

fn external(token: &[u8]) -> Result<SaslServerStep, SaslError> {
    let name = std::str::from_utf8(token).map_err(|_| SaslError::Credentials)?;
    let text = StrBytes::from_string(format!("{}:{name}", KafkaPrincipal::USER));
    let principal = KafkaPrincipal::parse(&text).ok_or(SaslError::Credentials)?;
    Ok(SaslServerStep::Done { token: Bytes::new(), principal })
}

/// The client side of a SASL exchange.
#[derive(Clone, Debug)]
pub enum SaslClient {
    /// PLAIN, with its single token.
    Plain(Bytes),
    /// SCRAM.
    Scram(ScramClient),
}

impl SaslClient {
    /// Starts an exchange, or returns `None` if the client does not support the mechanism. Only SCRAM calls
    /// `nonce`; see [`ScramClient::new`].
    pub fn new(
        mechanism: SaslMechanism,
        username: &str,
        password: &str,
        nonce: impl FnOnce() -> String,
    ) -> Option<SaslClient> {
        match mechanism {
            SaslMechanism::Plain => Some(SaslClient::Plain(Bytes::from(format!("\0{username}\0{password}")))),
            SaslMechanism::Scram(scram) => {
                Some(SaslClient::Scram(ScramClient::new(scram, username, password, nonce())))
            }
            SaslMechanism::External => None,
        }
    }

    /// The first token.
    pub fn first(&self) -> Bytes {
        match self {
            SaslClient::Plain(token) => token.clone(),
            SaslClient::Scram(client) => client.first(),
        }
    }

    /// Handles the server's next token and returns the reply, or `None` once authentication is complete.
    ///
    /// # Errors
    /// Fails if the server's token is invalid.
    pub fn step(&mut self, token: &[u8]) -> Result<Option<Bytes>, &'static str> {
        match self {
            SaslClient::Plain(_) => Ok(None),
            SaslClient::Scram(client) => client.step(token),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Alice;

    impl Credentials for Alice {
        fn password(&self, user: &str) -> Option<&str> {
            (user == "alice").then_some("secret")
        }

        fn scram(&self, _: ScramMechanism, _: &str) -> Option<&ScramCredential> {
            None
        }
    }

    fn plain(token: &str) -> Result<SaslServerStep, SaslError> {
        SaslServer::new(SaslMechanism::Plain, String::new).step(token.as_bytes(), &Alice)
    }

    #[test]
    fn plain_accepts_the_correct_password() {
        let client = SaslClient::new(SaslMechanism::Plain, "alice", "secret", String::new);
        let mut client = client.expect("a supported mechanism");
        let token = String::from_utf8(client.first().to_vec()).expect("valid UTF-8");
        let alice = SaslServerStep::Done { token: Bytes::new(), principal: KafkaPrincipal::user("alice") };
        assert_eq!(plain(&token), Ok(alice.clone()));
        assert_eq!(client.step(b""), Ok(None));
        assert_eq!(plain("alice\0alice\0secret"), Ok(alice));
    }

    #[test]
    fn plain_rejects_invalid_credentials() {
        assert_eq!(plain("\0alice\0Secret"), Err(SaslError::Password));
        assert_eq!(plain("\0bob\0secret"), Err(SaslError::Password));
        assert_eq!(plain("bob\0alice\0secret"), Err(SaslError::Impersonation));
        assert_eq!(plain("\0\0secret"), Err(SaslError::NoUsername));
        assert_eq!(plain("\0alice\0"), Err(SaslError::NoPassword));
        assert_eq!(plain("alice secret"), Err(SaslError::Tokens(1)));
        assert_eq!(plain("\0alice\0secret\0"), Err(SaslError::Tokens(4)));
    }

    #[test]
    fn mechanisms_are_looked_up_by_name() {
        for (name, mechanism) in SaslMechanism::ALL {
            assert_eq!((SaslMechanism::named(name), mechanism.name()), (Some(mechanism), name));
        }
        assert_eq!(SaslMechanism::named("GSSAPI"), None);
    }
}
