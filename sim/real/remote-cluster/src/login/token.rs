//! Bearer tokens. A client does not verify them; it reads a JWT's claims only for the expiry and for messages.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Map, Value};

use super::renewed::Lease;

/// The fields in which providers and their tools put a token.
const TOKEN_FIELDS: [&str; 4] = ["access_token", "accessToken", "id_token", "token"];

/// A bearer token, made of printable ASCII.
#[derive(Clone)]
pub(super) struct Token(String);

impl Token {
    /// Reads a bare token, or a JSON object that has one. The error continues "the output ...".
    pub fn read(text: &str) -> Result<Lease<Token>, &'static str> {
        let Ok(Value::Object(fields)) = serde_json::from_str(text) else { return Token::bare(text) };
        let token = TOKEN_FIELDS.iter().find_map(|name| fields.get(*name)?.as_str());
        let lease = Token::bare(token.ok_or("is JSON without an access_token")?)?;
        let now = SystemTime::now();
        let Some(given) = fields.get("expires_in").and_then(seconds).and_then(|life| now.checked_add(life))
        else {
            return Ok(lease);
        };

        // The broker goes by `exp`. If a new token is already past it, our clock is ahead of the provider's.
        let claimed = lease.expires.filter(|claimed| *claimed > now);
        Ok(Lease { expires: Some(claimed.map_or(given, |claimed| claimed.min(given))), ..lease })
    }

    fn bare(text: &str) -> Result<Lease<Token>, &'static str> {
        let text = text.strip_prefix("Bearer ").unwrap_or(text).trim_matches('"');
        if text.is_empty() {
            return Err("is empty");
        }
        if !text.bytes().all(|byte| byte.is_ascii_graphic()) || text.starts_with(['{', '<']) {
            return Err("is neither one token nor JSON with an access_token");
        }

        let token = Token(text.to_owned());
        let expires = token.claims().get("exp").and_then(seconds).and_then(|at| UNIX_EPOCH.checked_add(at));
        Ok(Lease { value: token, expires })
    }

    /// The secret itself.
    pub fn reveal(&self) -> &str {
        &self.0
    }

    /// The claims of a JWT; empty for any other token.
    pub fn claims(&self) -> Map<String, Value> {
        let payload = self.0.split('.').nth(1).map(|payload| payload.trim_end_matches('='));
        let payload = payload.and_then(|payload| URL_SAFE_NO_PAD.decode(payload).ok());
        payload.and_then(|payload| serde_json::from_slice(&payload).ok()).unwrap_or_default()
    }
}

/// Reads a positive number of seconds. Some providers send it as a string.
fn seconds(value: &Value) -> Option<Duration> {
    let seconds = value.as_f64().or_else(|| value.as_str()?.parse().ok())?;
    Duration::try_from_secs_f64(seconds).ok().filter(|seconds| !seconds.is_zero())
}

/// The contents of an unsigned JWT, which a broker without a validator accepts (KIP-255).
pub(crate) struct Unsecured {
    pub claims: Map<String, Value>,
    pub life: Duration,
}

impl Unsecured {
    /// Makes a token that is valid from now.
    pub(super) fn issue(&self) -> String {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let mut claims = self.claims.clone();
        claims.insert("iat".to_owned(), now.as_secs().into());
        claims.insert("exp".to_owned(), (now + self.life).as_secs_f64().into());

        let header = URL_SAFE_NO_PAD.encode(r#"{"alg":"none"}"#);
        format!("{header}.{}.", URL_SAFE_NO_PAD.encode(Value::Object(claims).to_string()))
    }
}
