//! Follows a socket's SASL login, and translates the form from before KIP-152.
//!
//! After SaslHandshake v0, both sides send bare tokens. Nodes know only requests, so the cluster and a recording see
//! version 1 of the handshake, and each token in a SaslAuthenticate.

use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};

use bytes::{Bytes, BytesMut};
use trial_node::Request;
use trial_wire::frame::encode_request_frame;
use trial_wire::messages::SaslAuthenticateRequest;
use trial_wire::{ApiKey, StrBytes};

/// The correlation id of a token that came bare, and is answered so. Clients count up from 0.
pub(crate) const BARE_TOKEN: i32 = i32::MIN;

/// Tracks a client's SASL progress. Updates are naturally ordered, because the handshake is read before any
/// response is sent.
#[derive(Debug)]
pub(crate) struct Login {
    /// Authentication steps remaining, or [`Login::UNCHOSEN`].
    steps_left: AtomicU8,
    has_bare_tokens: AtomicBool,
}

impl Login {
    /// No mechanism has been chosen yet.
    const UNCHOSEN: u8 = u8::MAX;

    pub(crate) fn new(has_to: bool) -> Login {
        Login {
            steps_left: AtomicU8::new(if has_to { Login::UNCHOSEN } else { 0 }),
            has_bare_tokens: AtomicBool::new(false),
        }
    }

    /// Returns a client's frame as the cluster is to get it.
    pub(crate) fn translate(&self, frame: Bytes) -> Bytes {
        const HANDSHAKE: u8 = ApiKey::SaslHandshake as u8;
        if self.is_done() {
            return frame;
        }

        if self.has_bare_tokens.load(Ordering::Relaxed) {
            let body = Box::new(SaslAuthenticateRequest::default().with_auth_bytes(frame).into());
            return login_frame(&Request {
                correlation_id: BARE_TOKEN,
                api_version: 0,
                client_id: StrBytes::default(),
                body,
            });
        }

        // Both versions have the same fields.
        let Some(rest) = frame.strip_prefix(&[0, HANDSHAKE, 0, 0]) else { return frame };
        self.has_bare_tokens.store(true, Ordering::Relaxed);
        [&[0, HANDSHAKE, 0, 1], rest].concat().into()
    }

    /// Records the chosen mechanism. Only the first choice counts; the broker rejects a second handshake
    /// during login.
    pub(crate) fn choose(&self, mechanism: &str) {
        // SCRAM only proves the client's identity in its second step.
        let steps = if mechanism.starts_with("SCRAM-") { 2 } else { 1 };
        self.update(|left| (left == Login::UNCHOSEN).then_some(steps));
    }

    /// Records a successful authentication step.
    pub(crate) fn step(&self) {
        self.update(|left| if left == Login::UNCHOSEN { None } else { left.checked_sub(1) });
    }

    fn update(&self, to: impl Fn(u8) -> Option<u8>) {
        // `Err` only means that the value was left unchanged.
        self.steps_left.try_update(Ordering::Relaxed, Ordering::Relaxed, to).ok();
    }

    pub(crate) fn is_done(&self) -> bool {
        self.steps_left.load(Ordering::Relaxed) == 0
    }
}

/// Encodes a step of a login that the server has made or changed, without the frame's length.
pub fn login_frame(request: &Request) -> Bytes {
    let Request { correlation_id, api_version, client_id, body } = request;
    let mut frame = BytesMut::new();
    encode_request_frame(*correlation_id, *api_version, client_id, body, &mut frame)
        .expect("login requests are encodable");
    frame.split_off(4).freeze()
}
