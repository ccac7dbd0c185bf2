//! Client-side SASL authentication (KIP-43, KIP-152) and reauthentication (KIP-368).

use bytes::Bytes;
use trial_node::{OpenError, Rng, Span};
use trial_security::{JaasConfig, SaslClient, SaslMechanism};
use trial_wire::messages::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use trial_wire::{ApiKey, RequestKind, StrBytes};

use crate::properties::{Properties, invalid};

/// A client's SASL mechanism and credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaslLogin {
    mechanism: SaslMechanism,
    jaas: JaasConfig,
}

impl SaslLogin {
    /// Reads `security.protocol`, `sasl.mechanism` and `sasl.jaas.config`. Returns `None` if SASL is off.
    ///
    /// # Errors
    /// [`OpenError::Config`] for a missing or invalid setting.
    pub fn read(properties: &mut Properties<'_>) -> Result<Option<SaslLogin>, OpenError> {
        let mut authenticates = false;
        let protocols = [("PLAINTEXT", false), ("SASL_PLAINTEXT", true)];
        properties.choice("security.protocol", &protocols, &mut authenticates)?;
        let mechanism = properties.text("sasl.mechanism");
        let jaas = properties.text("sasl.jaas.config");
        if !authenticates {
            let given = [("sasl.mechanism", mechanism), ("sasl.jaas.config", jaas)];
            return match given.into_iter().find(|(_, given)| given.is_some()) {
                None => Ok(None),
                Some((name, _)) => {
                    Err(invalid(name, "requires security.protocol = SASL_PLAINTEXT".to_owned()))
                }
            };
        }
        let names = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512";
        let named = mechanism.and_then(SaslMechanism::named);
        let Some(mechanism) = named.filter(|mechanism| *mechanism != SaslMechanism::External) else {
            let what = match mechanism {
                Some(given) => format!("{given:?} is not one of {names}"),
                None => format!("missing; expected one of {names}"),
            };
            return Err(invalid("sasl.mechanism", what));
        };
        match JaasConfig::parse(jaas.unwrap_or_default()) {
            Ok(jaas) => Ok(Some(SaslLogin { mechanism, jaas })),
            Err(error) => Err(invalid("sasl.jaas.config", error.to_string())),
        }
    }
}

/// The client side of a SASL exchange on one connection.
#[derive(Clone, Debug)]
pub(super) struct SaslExchange {
    mechanism: SaslMechanism,
    client: SaslClient,
}

/// The next step in a SASL exchange.
#[derive(Debug)]
pub(super) enum SaslStep {
    /// Send this request.
    Send(Box<RequestKind>),
    /// Authentication succeeded. Reauthenticate after the delay, if there is one.
    Done(Option<Span>),
    /// Authentication failed for this reason.
    Failed(String),
}

impl SaslExchange {
    /// Starts an exchange and returns the SaslHandshake request.
    pub fn begin(login: &SaslLogin, rng: &mut Rng) -> (SaslExchange, RequestKind) {
        let SaslLogin { mechanism, jaas } = login;
        let nonce = || {
            let mut bytes = [0; 16];
            rng.fill(&mut bytes);
            format!("{:032x}", u128::from_be_bytes(bytes))
        };
        let client = SaslClient::new(*mechanism, &jaas.username, &jaas.password, nonce);
        let client = client.expect("the mechanism was validated with the config");
        let name = StrBytes::from_static_str(mechanism.name());
        let first = SaslHandshakeRequest::default().with_mechanism(name);
        (SaslExchange { mechanism: *mechanism, client }, first.into())
    }

    /// The API of every request after the first.
    pub const NEXT_API: ApiKey = ApiKey::SaslAuthenticate;

    /// Handles the SaslHandshake response.
    pub fn handle_handshake(&self, response: &SaslHandshakeResponse) -> SaslStep {
        if response.error_code != 0 {
            let offered: Vec<&str> = response.mechanisms.iter().map(|name| name.as_str()).collect();
            let name = self.mechanism.name();
            let offered = offered.join(", ");
            return SaslStep::Failed(format!("no login with {name}; the broker offers {offered}"));
        }
        SaslStep::Send(Box::new(authenticate(self.client.first())))
    }

    /// Handles a SaslAuthenticate response.
    pub fn handle_authenticate(&mut self, response: &SaslAuthenticateResponse, rng: &mut Rng) -> SaslStep {
        if response.error_code != 0 {
            return SaslStep::Failed(
                response.error_message.as_ref().map_or_else(String::new, |m| m.to_string()),
            );
        }
        match self.client.step(&response.auth_bytes) {
            Ok(Some(token)) => SaslStep::Send(Box::new(authenticate(token))),
            Ok(None) => SaslStep::Done(reauthentication(response.session_lifetime_ms, rng)),
            Err(what) => SaslStep::Failed(what.to_owned()),
        }
    }
}

fn authenticate(token: Bytes) -> RequestKind {
    SaslAuthenticateRequest::default().with_auth_bytes(token).into()
}

/// Picks a reauthentication delay of 85 to 95% of the session lifetime. The jitter spreads clients out.
fn reauthentication(session_lifetime_ms: i64, rng: &mut Rng) -> Option<Span> {
    let lifetime = u64::try_from(session_lifetime_ms).ok().filter(|lifetime| *lifetime > 0)?;
    let permille = 850 + rng.below(101);
    Some(Span::from_micros(lifetime.saturating_mul(permille)))
}

#[cfg(test)]
mod tests {

    use trial_sorted::SortedMap;

    use super::*;

    fn read(given: &[(&str, &str)]) -> Result<Option<SaslLogin>, String> {
        let given: SortedMap<_, _> = given.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        SaslLogin::read(&mut Properties::new(&given)).map_err(|error| error.to_string())
    }

    const SASL: (&str, &str) = ("security.protocol", "SASL_PLAINTEXT");
    const PLAIN: (&str, &str) = ("sasl.mechanism", "PLAIN");
    const ALICE: (&str, &str) = ("sasl.jaas.config", "PlainLoginModule required username=alice password=x;");

    #[test]
    fn incomplete_sasl_config_is_rejected() {
        assert_eq!(read(&[]), Ok(None));
        assert!(read(&[SASL, PLAIN, ALICE]).is_ok_and(|login| login.is_some()));
        let error = |given: &[_]| read(given).unwrap_err();
        assert_eq!(error(&[PLAIN]), "config sasl.mechanism: requires security.protocol = SASL_PLAINTEXT");
        assert_eq!(
            error(&[SASL, ALICE]),
            "config sasl.mechanism: missing; expected one of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512"
        );
        assert_eq!(
            error(&[SASL, ("sasl.mechanism", "EXTERNAL"), ALICE]),
            "config sasl.mechanism: \"EXTERNAL\" is not one of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512"
        );
        assert!(error(&[SASL, PLAIN]).starts_with("config sasl.jaas.config: write it as: "));
        assert!(error(&[("security.protocol", "SSL")]).contains("not one of PLAINTEXT, SASL_PLAINTEXT"));
    }

    #[test]
    fn a_client_logs_in_again_shortly_before_its_session_ends() {
        let mut rng = Rng::named(1, "test");
        assert_eq!(reauthentication(0, &mut rng), None);
        for _ in 0..100 {
            let after = reauthentication(60_000, &mut rng).expect("sessions end");
            assert!((Span::from_millis(51_000)..=Span::from_millis(57_000)).contains(&after), "{after:?}");
        }
    }
}
