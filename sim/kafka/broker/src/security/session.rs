//! SASL authentication of a connection (KIP-43, KIP-152), including re-authentication before the session
//! expires (KIP-368).

use std::sync::Arc;

use trial_node::{Span, Time};
use trial_security::{Credentials, KafkaPrincipal, SaslError, SaslMechanism, SaslServer, SaslServerStep};
use trial_wire::api::served;
use trial_wire::messages::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes};

/// The minimum time between re-authentications of a connection.
const REAUTHENTICATION_INTERVAL: Span = Span::from_secs(1);

/// The authentication state of a connection on a client listener.
#[derive(Clone, Debug)]
pub(crate) struct SaslSession {
    state: SaslState,
    /// The listener's mechanisms; empty if authentication is not required.
    mechanisms: Arc<[SaslMechanism]>,
    /// The client's identity, once authenticated.
    known: Option<ClientIdentity>,
    /// True if the client supports session lifetimes.
    knows_lifetime: bool,
}

#[derive(Clone, Debug)]
struct ClientIdentity {
    principal: KafkaPrincipal,
    mechanism: Option<SaslMechanism>,
    /// After this time the client must re-authenticate.
    expires_at: Time,
    /// The start of the last re-authentication.
    reauthenticated_at: Option<Time>,
}

#[derive(Clone, Debug)]
enum SaslState {
    /// Expecting ApiVersions or SaslHandshake.
    Fresh,
    /// Expecting SaslHandshake.
    Versioned,
    /// Expecting SaslAuthenticate.
    Authenticating { mechanism: SaslMechanism, server: SaslServer },
    /// Authentication has failed; any further request is rejected.
    Failed,
    /// Accepting all requests.
    Open,
}

/// Inputs to one authentication step.
pub(crate) struct AuthContext<'a> {
    pub now: Time,
    pub version: i16,
    pub kafka: trial_node::KafkaVersion,
    pub credentials: &'a dyn Credentials,
    /// `connections.max.reauth.ms`; zero means sessions never expire.
    pub session_lifetime: Span,
    /// Makes a nonce.
    pub nonce: &'a mut dyn FnMut() -> String,
}

/// The action to take for a request.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum AuthAction {
    /// Pass the request to its handler.
    Serve,
    /// Send this response.
    Respond(ResponseKind),
    /// Authentication failed. After a delay, send the response, if any, and close the connection.
    Fail(Option<ResponseKind>),
    /// Close the connection.
    Close,
}

impl SaslSession {
    /// Creates a session that requires one of `mechanisms`. If there are none, the client is anonymous.
    pub fn new(mechanisms: Arc<[SaslMechanism]>) -> SaslSession {
        let anonymous = || ClientIdentity {
            principal: KafkaPrincipal::anonymous(),
            mechanism: None,
            expires_at: Time::MAX,
            reauthenticated_at: None,
        };
        let open = mechanisms.is_empty();
        SaslSession {
            state: if open { SaslState::Open } else { SaslState::Fresh },
            mechanisms,
            known: open.then(anonymous),
            knows_lifetime: false,
        }
    }

    /// The client's principal, or `None` before authentication.
    pub fn principal(&self) -> Option<&KafkaPrincipal> {
        self.known.as_ref().map(|known| &known.principal)
    }

    /// Advances the session with the client's next request.
    pub fn take(&mut self, request: &RequestKind, ctx: &mut AuthContext<'_>) -> AuthAction {
        let state = std::mem::replace(&mut self.state, SaslState::Failed);
        match (state, request) {
            (SaslState::Fresh, RequestKind::ApiVersions(_)) => {
                // After an unsupported version, the client retries with an older one (KIP-511).
                let spoken =
                    served(ctx.kafka, ApiKey::ApiVersions).is_some_and(|api| api.supports(ctx.version));
                self.state = if spoken { SaslState::Versioned } else { SaslState::Fresh };
                AuthAction::Serve
            }
            (SaslState::Fresh | SaslState::Versioned, RequestKind::SaslHandshake(request)) => {
                self.handshake(request, ctx)
            }
            (SaslState::Authenticating { mechanism, server }, RequestKind::SaslAuthenticate(request)) => {
                self.authenticate(mechanism, server, request, ctx)
            }
            (SaslState::Open, request) => {
                self.state = SaslState::Open;
                self.take_when_open(request, ctx)
            }
            _ => AuthAction::Fail(None),
        }
    }

    fn take_when_open(&mut self, request: &RequestKind, ctx: &mut AuthContext<'_>) -> AuthAction {
        let known = self.known.as_mut().expect("an open session has a principal");
        if let RequestKind::SaslHandshake(request) = request
            && known.mechanism.is_some()
            && known.reauthenticated_at.is_none_or(|at| at + REAUTHENTICATION_INTERVAL <= ctx.now)
        {
            known.reauthenticated_at = Some(ctx.now);
            self.state = SaslState::Failed;
            return self.handshake(request, ctx);
        }
        if known.expires_at < ctx.now { AuthAction::Close } else { AuthAction::Serve }
    }

    fn handshake(&mut self, request: &SaslHandshakeRequest, ctx: &mut AuthContext<'_>) -> AuthAction {
        let names = self.mechanisms.iter().map(|mechanism| StrBytes::from_static_str(mechanism.name()));
        let response = SaslHandshakeResponse::default().with_mechanisms(names.collect());
        let refuse = |response: SaslHandshakeResponse, error: ErrorCode| {
            AuthAction::Fail(Some(response.with_error_code(error.code()).into()))
        };
        // A version 0 handshake is followed by raw tokens instead of Kafka requests.
        if ctx.version == 0 {
            return refuse(response, ErrorCode::UnsupportedVersion);
        }
        let asked = SaslMechanism::named(&request.mechanism);
        let Some(mechanism) = asked.filter(|mechanism| self.mechanisms.contains(mechanism)) else {
            return refuse(response, ErrorCode::UnsupportedSaslMechanism);
        };
        let before = self.known.as_ref().and_then(|known| known.mechanism);
        // As in Kafka, re-authenticating with a different mechanism fails only on the next request.
        if before.is_none_or(|before| before == mechanism) {
            let server = SaslServer::new(mechanism, &mut *ctx.nonce);
            self.state = SaslState::Authenticating { mechanism, server };
        }
        AuthAction::Respond(response.into())
    }

    fn authenticate(
        &mut self,
        mechanism: SaslMechanism,
        mut server: SaslServer,
        request: &SaslAuthenticateRequest,
        ctx: &mut AuthContext<'_>,
    ) -> AuthAction {
        self.knows_lifetime |= ctx.version > 0;
        let refuse = |message: String| {
            let response = SaslAuthenticateResponse::default()
                .with_error_code(ErrorCode::SaslAuthenticationFailed.code())
                .with_error_message(Some(StrBytes::from_string(message)));
            AuthAction::Fail(Some(response.into()))
        };

        match server.step(&request.auth_bytes, ctx.credentials) {
            Ok(SaslServerStep::Continue(token)) => {
                self.state = SaslState::Authenticating { mechanism, server };
                AuthAction::Respond(SaslAuthenticateResponse::default().with_auth_bytes(token).into())
            }
            Ok(SaslServerStep::Done { token, principal }) => {
                if let Some(before) = self.principal().filter(|before| **before != principal) {
                    let what = "Cannot change principals during re-authentication from";
                    let dotted = |who: &KafkaPrincipal| who.text().replacen(':', ".", 1);
                    return refuse(format!("{what} {}: {}", dotted(before), dotted(&principal)));
                }

                // TLS clients cannot re-authenticate, so only SASL sessions expire, as in Kafka.
                let lifetime = match mechanism {
                    SaslMechanism::External => Span::ZERO,
                    SaslMechanism::Plain | SaslMechanism::Scram(_) => ctx.session_lifetime,
                };
                let expires_at = if lifetime == Span::ZERO { Time::MAX } else { ctx.now + lifetime };
                let reauthenticated_at = self.known.as_ref().and_then(|known| known.reauthenticated_at);
                let mechanism = Some(mechanism);
                self.known = Some(ClientIdentity { principal, mechanism, expires_at, reauthenticated_at });
                self.state = SaslState::Open;

                let lifetime_ms = i64::try_from(lifetime.as_millis()).unwrap_or(i64::MAX);
                let response = SaslAuthenticateResponse::default()
                    .with_auth_bytes(token)
                    .with_session_lifetime_ms(if self.knows_lifetime { lifetime_ms } else { 0 });
                AuthAction::Respond(response.into())
            }
            Err(SaslError::Credentials) => {
                let again = if self.known.is_some() { "re-authentication" } else { "authentication" };
                let name = mechanism.name();
                refuse(format!(
                    "Authentication failed during {again} due to invalid credentials with SASL mechanism {name}"
                ))
            }
            Err(refusal) => refuse(refusal.to_string()),
        }
    }
}

#[cfg(test)]
mod tests;
