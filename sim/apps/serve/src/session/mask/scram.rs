//! Translates SCRAM exchanges: acts as the server for the client, and as a client with the stand-in for the cluster.
//!
//! Both exchanges share their nonces, salt and iteration count, so only the proof and the signature differ.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use trial_security::scram::{MAX_ITERATIONS, MIN_ITERATIONS, ScramClient, ScramServer};
use trial_security::{SaslMechanism, SaslServerStep, ScramCredential, ScramMechanism};
use trial_sorted::SortedMap;
use trial_wire::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;

use super::{HIDDEN, Password};

/// The credentials that clients have sent with AlterUserScramCredentials, by user. The cluster may have refused or
/// replaced any of them, so each has its own stand-in, and the cluster decides.
#[derive(Debug, Default)]
pub(super) struct Keys(SortedMap<String, Vec<Key>>);

#[derive(Clone, Debug)]
struct Key {
    real: ScramCredential,
    stand_in: String,
}

impl Keys {
    /// Remembers a credential, and replaces it by that of a stand-in.
    pub fn replace(&mut self, upsertion: &mut ScramCredentialUpsertion) {
        let salted = std::mem::replace(&mut upsertion.salted_password, Bytes::from(HIDDEN));
        let salt = &upsertion.salt;
        let iterations = upsertion.iterations;
        let is_acceptable = (MIN_ITERATIONS..=MAX_ITERATIONS).contains(&iterations);
        let Some(mechanism) = ScramMechanism::from_id(upsertion.mechanism).filter(|_| is_acceptable) else {
            return;
        };

        let real = ScramCredential::of_salted(mechanism, &salted, salt.clone(), iterations);
        let keys = self.0.entry(upsertion.name.to_string()).or_default();
        let index = keys.iter().position(|key| key.real == real).unwrap_or(keys.len());
        let stand_in = format!("altered-{index}");
        upsertion.salted_password =
            mechanism.salted_password(stand_in.as_bytes(), salt, iterations.unsigned_abs());
        if index == keys.len() {
            keys.push(Key { real, stand_in });
        }
    }
}

/// One connection's exchange.
#[derive(Debug)]
pub(super) struct Exchange {
    mechanism: ScramMechanism,
    first: Option<ClientFirst>,
    /// The cluster's answer to the first message.
    challenge: Option<Bytes>,
    /// The signature that the client expects, once it has proved its password.
    signature: Option<Bytes>,
}

#[derive(Debug)]
struct ClientFirst {
    message: String,
    user: String,
    nonce: String,
}

impl Exchange {
    pub fn new(mechanism: ScramMechanism) -> Exchange {
        Exchange { mechanism, first: None, challenge: None, signature: None }
    }

    /// Returns the message to send in place of the client's, or `None` if the login is to fail.
    pub fn token(
        &mut self,
        message: &str,
        users: &SortedMap<String, Password>,
        keys: &Keys,
    ) -> Option<Bytes> {
        match self.first.take() {
            None => self.begin(message),
            Some(first) => self.prove(&first, message, users, keys),
        }
    }

    /// Takes note of the cluster's challenge, or replaces its signature.
    pub fn challenge(&mut self, token: &mut Bytes) {
        match self.signature.take() {
            Some(signature) => *token = signature,
            None => self.challenge = Some(token.clone()),
        }
    }

    /// Passes on the first message without its extensions.
    fn begin(&mut self, message: &str) -> Option<Bytes> {
        let ["n" | "y", acting_as, name, nonce, ..] = message.splitn(5, ',').collect::<Vec<_>>()[..] else {
            return None;
        };
        let name = name.strip_prefix("n=")?;
        let nonce = nonce.strip_prefix("r=")?;
        // The cluster refuses any other authorization id.
        let acting_as = if acting_as.strip_prefix("a=") == Some(name) { "" } else { acting_as };

        let user = name.replace("=2C", ",").replace("=3D", "=");
        self.first = Some(ClientFirst { message: message.to_owned(), user, nonce: nonce.to_owned() });
        Some(Bytes::from(format!("n,{acting_as},n={name},r={nonce}")))
    }

    /// Finds the password that the client proves, and returns the proof of its stand-in.
    fn prove(
        &mut self,
        first: &ClientFirst,
        proof: &str,
        users: &SortedMap<String, Password>,
        keys: &Keys,
    ) -> Option<Bytes> {
        let challenge = self.challenge.take()?;
        let [nonce, salt, iterations] = str::from_utf8(&challenge).ok()?.split(',').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let server_nonce = nonce.strip_prefix("r=")?.strip_prefix(&first.nonce)?;
        let salt = Bytes::from(STANDARD.decode(salt.strip_prefix("s=")?).ok()?);
        let iterations = iterations.strip_prefix("i=")?.parse().ok()?;

        let altered = keys.0.get(&first.user).into_iter().flatten().filter(|key| key.real.salt == salt);
        let initial = trial_broker::password_of(users, SaslMechanism::Scram(self.mechanism), &first.user)
            .into_iter()
            .map(|password| Key {
                real: ScramCredential::new(
                    self.mechanism,
                    password.real.as_bytes(),
                    salt.clone(),
                    iterations,
                ),
                stand_in: password.stand_in.clone(),
            });
        let (signature, stand_in) = altered.cloned().chain(initial).find_map(|Key { real, stand_in }| {
            let mut server = ScramServer::new(self.mechanism, server_nonce.to_owned());
            server.step(first.message.as_bytes(), |_| Some(real)).ok()?;
            match server.step(proof.as_bytes(), |_| None).ok()? {
                SaslServerStep::Done { token, .. } => Some((token, stand_in)),
                SaslServerStep::Continue(_) => None,
            }
        })?;

        self.signature = Some(signature);
        ScramClient::new(self.mechanism, &first.user, &stand_in, first.nonce.clone()).step(&challenge).ok()?
    }
}
