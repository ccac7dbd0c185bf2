//! Rejects SaslHandshake and SaslAuthenticate on connections that are already authenticated or do not use
//! SASL. The connection's session handles the real exchange.

use trial_wire::messages::{SaslAuthenticateResponse, SaslHandshakeResponse};
use trial_wire::{ErrorCode, StrBytes};

use super::Call;

pub(super) fn handshake(call: &mut Call<'_, '_>) {
    let response = SaslHandshakeResponse::default().with_error_code(ErrorCode::IllegalSaslState.code());
    call.respond(response.into());
}

pub(super) fn authenticate(call: &mut Call<'_, '_>) {
    let message = "SaslAuthenticate request received after successful authentication";
    let response = SaslAuthenticateResponse::default()
        .with_error_code(ErrorCode::IllegalSaslState.code())
        .with_error_message(Some(StrBytes::from_static_str(message)));
    call.respond(response.into());
}
