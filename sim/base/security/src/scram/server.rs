//! The server side of a SCRAM exchange.

use bytes::Bytes;

use super::message::{ClientFinal, ClientFirst};
use super::{MIN_ITERATIONS, ScramCredential, ScramMechanism, base64, xor};
use crate::{KafkaPrincipal, SaslError, SaslServerStep};

/// The server's state during one SCRAM exchange, in which it answers two client messages.
#[derive(Clone, Debug)]
pub struct ScramServer {
    mechanism: ScramMechanism,
    state: State,
}

#[derive(Clone, Debug)]
enum State {
    /// Waits for the client's first message. Holds the server's part of the nonce.
    First { nonce: String },
    /// Waits for the client's proof.
    Final {
        username: String,
        credential: ScramCredential,
        gs2_header: String,
        nonce: String,
        /// The messages exchanged so far.
        transcript: String,
    },
    /// The exchange has ended.
    Done,
}

impl ScramServer {
    /// Starts an exchange. The server `nonce` must be unique, printable and free of commas.
    pub fn new(mechanism: ScramMechanism, nonce: String) -> ScramServer {
        ScramServer { mechanism, state: State::First { nonce } }
    }

    /// The SCRAM variant in use.
    pub fn mechanism(&self) -> ScramMechanism {
        self.mechanism
    }

    /// Handles the client's next message. `credential_of` looks up a user's credential.
    ///
    /// # Errors
    /// [`SaslError`] if authentication fails, which ends the exchange.
    pub fn step(
        &mut self,
        message: &[u8],
        credential_of: impl FnOnce(&str) -> Option<ScramCredential>,
    ) -> Result<SaslServerStep, SaslError> {
        let text = std::str::from_utf8(message).map_err(|_| SaslError::Credentials)?;
        match std::mem::replace(&mut self.state, State::Done) {
            State::First { nonce } => self.first(text, &nonce, credential_of),
            State::Final { username, credential, gs2_header, nonce, transcript } => {
                self.last(text, &username, &credential, &gs2_header, &nonce, &transcript)
            }
            State::Done => Err(SaslError::Credentials),
        }
    }

    fn first(
        &mut self,
        text: &str,
        nonce: &str,
        credential_of: impl FnOnce(&str) -> Option<ScramCredential>,
    ) -> Result<SaslServerStep, SaslError> {
        let first = ClientFirst::parse(text).ok_or(SaslError::Credentials)?;
        if first.authorization_id.as_ref().is_some_and(|id| *id != first.username) {
            return Err(SaslError::Impersonation);
        }
        let credential = credential_of(&first.username).ok_or(SaslError::Credentials)?;
        if credential.iterations < MIN_ITERATIONS {
            return Err(SaslError::Credentials);
        }
        let nonce = format!("{}{nonce}", first.nonce);
        let answer = format!("r={nonce},s={},i={}", base64(&credential.salt), credential.iterations);
        self.state = State::Final {
            transcript: format!("{},{answer}", first.bare),
            username: first.username,
            credential,
            gs2_header: first.gs2_header.to_owned(),
            nonce,
        };
        Ok(SaslServerStep::Continue(Bytes::from(answer)))
    }

    fn last(
        &self,
        text: &str,
        username: &str,
        credential: &ScramCredential,
        gs2_header: &str,
        nonce: &str,
        transcript: &str,
    ) -> Result<SaslServerStep, SaslError> {
        let last = ClientFinal::parse(text).ok_or(SaslError::Credentials)?;
        let mechanism = self.mechanism;
        let auth_message = format!("{transcript},{}", last.without_proof);
        let signature = mechanism.hmac(&credential.stored_key, auth_message.as_bytes());
        let proves = last.proof.len() == signature.len()
            && mechanism.hash(&xor(&last.proof, &signature)) == credential.stored_key;
        if last.nonce != nonce || last.channel_binding != gs2_header.as_bytes() || !proves {
            return Err(SaslError::Credentials);
        }
        let own = mechanism.hmac(&credential.server_key, auth_message.as_bytes());
        let token = Bytes::from(format!("v={}", base64(&own)));
        Ok(SaslServerStep::Done { token, principal: KafkaPrincipal::user(username) })
    }
}
