//! SASL logins to a real cluster, and their renewal (KIP-368).
//!
//! Trial's clients are state machines without I/O. They log in with a password themselves, but cannot fetch a
//! token, so for OAUTHBEARER and AWS_MSK_IAM a [`relay`] logs in for them. No token ever reaches a node, and
//! so none can reach a trace or a report.
//!
//! Invariant: a type that holds a secret does not derive `Debug`, and text from a peer goes through
//! [`redacted`] before it is shown.

pub(super) mod aws;
pub(super) mod bearer;
mod command;
pub(super) mod environment;
pub(super) mod http;
pub(super) mod provider;
pub(super) mod relay;
mod renewed;
pub(super) mod token;

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use trial_security::{SaslClient, SaslMechanism};
use trial_wire::messages::{SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use self::aws::Iam;
use self::bearer::Bearer;
use crate::connections::answer;
use crate::error::ConnectFailure;

/// A broker rejects a second re-authentication within a second.
const RENEWAL_GAP: Duration = Duration::from_secs(1);
/// Length limit for a peer's text in a message, in characters.
const QUOTE_MAX: usize = 400;

/// A SASL mechanism with its credentials. Clones share their tokens.
#[derive(Clone)]
pub(super) enum Login {
    /// PLAIN or SCRAM.
    Password(Password),
    /// OAUTHBEARER.
    Bearer(Arc<Bearer>),
    /// AWS_MSK_IAM.
    Iam(Arc<Iam>),
}

/// Credentials for PLAIN or SCRAM.
#[derive(Clone)]
pub(super) struct Password {
    pub mechanism: SaslMechanism,
    pub username: String,
    pub password: String,
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Login({})", self.mechanism())
    }
}

impl Login {
    /// The value of `sasl.mechanism`.
    pub fn mechanism(&self) -> &'static str {
        match self {
            Login::Password(login) => login.mechanism.name(),
            Login::Bearer(_) => bearer::MECHANISM,
            Login::Iam(_) => aws::MECHANISM,
        }
    }

    /// Names the user for a message about missing rights.
    pub fn principal(&self) -> String {
        match self {
            Login::Password(login) => format!("User:{}", login.username),
            Login::Bearer(bearer) => bearer.principal(),
            Login::Iam(_) => aws::PRINCIPAL.to_owned(),
        }
    }
}

/// A connection on which a login can run.
pub(super) trait Broker {
    /// Sends a request and waits for its response.
    async fn request(&mut self, body: &RequestKind) -> Result<ResponseKind, ConnectFailure>;
}

/// The login of one connection, which the broker ends after a time.
pub(super) struct SaslSession {
    login: Login,
    host: String,
    began: Instant,
    /// The time from `began` until the renewal is due.
    lasts: Duration,
}

impl SaslSession {
    /// Logs in. Returns a session if the login must be renewed.
    pub async fn begin(
        login: &Login,
        host: &str,
        broker: &mut impl Broker,
    ) -> Result<Option<SaslSession>, ConnectFailure> {
        tracing::debug!("{host}: logging in with {}", login.mechanism());
        handshake(login.mechanism(), broker).await?;
        let accepted = match login {
            Login::Password(password) => password.authenticate(broker).await?,
            Login::Bearer(bearer) => bearer.authenticate(host, broker).await?,
            Login::Iam(iam) => iam.authenticate(host, broker).await?,
        };
        tracing::debug!("{host}: logged in");
        let Ok(lifetime_ms @ 1..) = u64::try_from(accepted.session_lifetime_ms) else { return Ok(None) };

        // As in Java, the jitter spreads connections over 85 to 95% of the lifetime.
        let permille = 850 + (random()? % 101) as u64;
        let lasts = Duration::from_micros(lifetime_ms.saturating_mul(permille));
        Ok(Some(SaslSession { login: login.clone(), host: host.to_owned(), began: Instant::now(), lasts }))
    }

    /// Returns true if the next request must wait for [`SaslSession::renew`]. An idle connection needs no renewal:
    /// a broker accepts one after the session's end too.
    pub fn is_due(&self) -> bool {
        self.began.elapsed() >= self.lasts
    }

    /// Logs in again on the same connection.
    pub async fn renew(&self, broker: &mut impl Broker) -> Result<Option<SaslSession>, ConnectFailure> {
        tokio::time::sleep(RENEWAL_GAP.saturating_sub(self.began.elapsed())).await;
        tracing::debug!("{}: the login is about to expire", self.host);
        SaslSession::begin(&self.login, &self.host, broker).await
    }
}

impl Password {
    async fn authenticate(
        &self,
        broker: &mut impl Broker,
    ) -> Result<SaslAuthenticateResponse, ConnectFailure> {
        let nonce = random()?;
        let client =
            SaslClient::new(self.mechanism, &self.username, &self.password, || format!("{nonce:032x}"));
        let mut client = client.expect("the mechanism was validated");
        let refused = |why: &str| ConnectFailure::Login(self.username.clone(), why.to_owned());

        let mut message = client.first();
        loop {
            let response = round(message, broker).await?.map_err(|why| refused(&why))?;
            match client.step(&response.auth_bytes).map_err(refused)? {
                Some(next) => message = next,
                None => return Ok(response),
            }
        }
    }
}

async fn handshake(mechanism: &'static str, broker: &mut impl Broker) -> Result<(), ConnectFailure> {
    let request = SaslHandshakeRequest::default().with_mechanism(StrBytes::from_static_str(mechanism));
    let response = answer!(broker.request(&request.into()).await?, SaslHandshake);
    match ErrorCode::try_from_code(response.error_code) {
        None => Ok(()),
        Some(ErrorCode::IllegalSaslState) => Err(ConnectFailure::NoSasl),
        Some(_) => {
            let offered = response.mechanisms.iter().map(ToString::to_string).collect();
            Err(ConnectFailure::Mechanism(mechanism.to_owned(), offered))
        }
    }
}

/// Sends one SASL message. The inner error is the broker's reason for a refusal, which may be empty.
async fn round(
    message: Bytes,
    broker: &mut impl Broker,
) -> Result<Result<SaslAuthenticateResponse, String>, ConnectFailure> {
    let request = SaslAuthenticateRequest::default().with_auth_bytes(message);
    let response = match broker.request(&request.into()).await {
        Ok(response) => answer!(response, SaslAuthenticate),
        // A broker may reject a login by closing the connection.
        Err(ConnectFailure::NotKafka(_)) => return Ok(Err(String::new())),
        Err(other) => return Err(other),
    };
    Ok(match response.error_code {
        0 => Ok(response),
        _ => Err(response.error_message.as_deref().unwrap_or_default().to_owned()),
    })
}

fn random() -> Result<u128, ConnectFailure> {
    let mut bytes = [0; 16];
    let filled = trial_sockets::crypto_provider().secure_random.fill(&mut bytes);
    filled.map_err(|_| ConnectFailure::Io("cannot get random bytes from the OS".to_owned()))?;
    Ok(u128::from_be_bytes(bytes))
}

/// Makes one short line of a peer's text, without the secrets that it may echo.
pub(super) fn redacted(text: &str, secrets: &[&str]) -> String {
    let mut text = text.to_owned();
    for secret in secrets.iter().filter(|secret| !secret.is_empty()) {
        text = text.replace(secret, "[hidden]").replace(&http::encoded(secret), "[hidden]");
    }

    let words: Vec<&str> =
        text.split(|c: char| c.is_control() || c == ' ').filter(|w| !w.is_empty()).collect();
    words.join(" ").chars().take(QUOTE_MAX).collect()
}

/// Formats a broker's reason as the end of a message.
fn broker_says(why: &str, secrets: &[&str]) -> String {
    if why.is_empty() { String::new() } else { format!(" (the broker says: {})", redacted(why, secrets)) }
}

#[cfg(test)]
pub(super) mod tests;
