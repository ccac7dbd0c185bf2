//! SASL OAUTHBEARER (RFC 7628).

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use trial_sorted::SortedMap;
use trial_wire::messages::SaslAuthenticateResponse;

use super::aws::{self, Iam};
use super::provider::Provider;
use super::renewed::{Lease, Renewed, Schedule};
use super::token::{Token, Unsecured};
use super::{Broker, broker_says, command, redacted, round};
use crate::error::ConnectFailure;

pub(crate) const MECHANISM: &str = "OAUTHBEARER";
/// Trial's own property, which names a command that prints a token.
pub(crate) const COMMAND: &str = "sasl.oauthbearer.token.command";

/// The pause between fetches of a token that does not say when it expires.
const OPAQUE_REFRESH: Duration = Duration::from_secs(60);

/// The origin of tokens.
pub(crate) enum TokenSource {
    Provider(Box<Provider>),
    Command(String),
    File(PathBuf),
    Fixed(String),
    Unsecured(Unsecured),
}

/// The rules for replacing a token.
#[derive(Clone, Copy)]
pub(crate) struct Refresh {
    /// `sasl.login.refresh.window.factor`.
    pub share: f64,
    /// Strimzi's `oauth.max.token.expiry.seconds`.
    pub life_max: Option<Duration>,
}

enum Tokens {
    /// Fetching starts with the first login, so that merely reading a properties file runs and sends nothing.
    Fetched { source: Arc<TokenSource>, refresh: Refresh, latest: OnceLock<Renewed<Token>> },
    /// MSK's tokens are signed anew for each login.
    Signed(Iam),
}

/// An OAUTHBEARER login.
pub(crate) struct Bearer {
    tokens: Tokens,
    extensions: SortedMap<String, String>,
}

impl Bearer {
    pub fn new(source: TokenSource, refresh: Refresh, extensions: SortedMap<String, String>) -> Bearer {
        let tokens = Tokens::Fetched { source: Arc::new(source), refresh, latest: OnceLock::new() };
        Bearer { tokens, extensions }
    }

    /// A login to MSK with IAM.
    pub fn signed(iam: Iam) -> Bearer {
        Bearer { tokens: Tokens::Signed(iam), extensions: SortedMap::new() }
    }

    pub(super) fn principal(&self) -> String {
        let Tokens::Fetched { latest, .. } = &self.tokens else { return aws::PRINCIPAL.to_owned() };
        let claims = latest.get().and_then(Renewed::latest).map(|token| token.claims()).unwrap_or_default();
        match claims.get("sub").and_then(|subject| subject.as_str()) {
            Some(subject) => format!("the token's principal (usually User:{})", redacted(subject, &[])),
            None => "the token's principal".to_owned(),
        }
    }

    pub(super) async fn authenticate(
        &self,
        host: &str,
        broker: &mut impl Broker,
    ) -> Result<SaslAuthenticateResponse, ConnectFailure> {
        let token = self.token(host).await?;
        let extensions: String =
            self.extensions.iter().map(|(name, value)| format!("{name}={value}\x01")).collect();
        let message = format!("n,,\x01auth=Bearer {}\x01{extensions}\x01", token.reveal());

        let why = match round(message.into(), broker).await? {
            Ok(response) if response.auth_bytes.is_empty() => return Ok(response),
            // A challenge is a refusal. The broker fails the login only after the client acknowledges it.
            Ok(challenge) => {
                drop(round(Bytes::from_static(b"\x01"), broker).await);
                String::from_utf8_lossy(&challenge.auth_bytes).into_owned()
            }
            Err(why) => why,
        };

        let said = broker_says(&why, &[token.reveal()]);
        Err(ConnectFailure::Credentials(match &self.tokens {
            Tokens::Fetched { .. } => format!(
                "the broker refused the token{said}; check that it expects the token's issuer, audience and \
                 extensions, and has the provider's keys{}",
                summary(&token)
            ),
            Tokens::Signed(iam) => iam.refusal(host, &why, token.reveal()),
        }))
    }

    async fn token(&self, host: &str) -> Result<Token, ConnectFailure> {
        let unavailable = |why| ConnectFailure::Credentials(format!("cannot get a token: {why}"));
        let (source, refresh, latest) = match &self.tokens {
            Tokens::Fetched { source, refresh, latest } => (source.clone(), *refresh, latest),
            Tokens::Signed(iam) => {
                return Ok(Token::read(&iam.token(host).await?).expect("it is base64").value);
            }
        };

        let schedule = Schedule { share: refresh.share, otherwise: OPAQUE_REFRESH };
        let fetch = async move || Ok(refresh.capped(source.fetch().await?));
        latest.get_or_init(|| Renewed::start(schedule, fetch)).get().await.map_err(unavailable)
    }
}

impl Refresh {
    fn capped(self, lease: Lease<Token>) -> Lease<Token> {
        let cap = self.life_max.map(|life| SystemTime::now() + life);
        Lease { expires: lease.expires.into_iter().chain(cap).min(), ..lease }
    }
}

impl TokenSource {
    async fn fetch(&self) -> Result<Lease<Token>, String> {
        let (origin, text) = match self {
            TokenSource::Provider(provider) => return provider.fetch().await,
            TokenSource::Command(command) => {
                (format!("the output of {COMMAND}"), command::output(COMMAND, command).await?)
            }
            TokenSource::File(path) => (path.display().to_string(), command::file(path)?),
            TokenSource::Fixed(token) => ("oauth.access.token".to_owned(), token.clone()),
            TokenSource::Unsecured(unsecured) => ("the unsecured token".to_owned(), unsecured.issue()),
        };
        Token::read(&text).map_err(|what| format!("{origin} {what}"))
    }
}

/// Lists the claims that a broker checks. They are of no use without the signature.
fn summary(token: &Token) -> String {
    let claims = token.claims();
    if claims.is_empty() {
        return String::new();
    }

    let claim =
        |name| claims.get(name).map_or_else(|| format!("no {name}"), |value| format!("{name} {value}"));
    format!(". The token has {}", redacted(&["iss", "aud", "sub"].map(claim).join(", "), &[]))
}
