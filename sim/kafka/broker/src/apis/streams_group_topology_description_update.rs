//! StreamsGroupTopologyDescriptionUpdate (KIP-1331): stores a description of an application's processors.
//!
//! Kafka needs a plugin for that and has none by default, so it never asks for one and refuses any that comes.

use trial_wire::messages::StreamsGroupTopologyDescriptionUpdateResponse as Response;
use trial_wire::{ErrorCode, StrBytes};

use super::Call;
use super::streams_group_heartbeat::has_streams_groups;

pub(super) fn serve(call: &mut Call<'_, '_>) {
    let why =
        StrBytes::from_static_str("The broker has no streams group topology description plugin configured.");
    let refusal = refuse(ErrorCode::UnsupportedVersion)
        .with_error_message(has_streams_groups(call.broker).then_some(why));
    call.respond(refusal.into());
}

pub(super) fn refuse(error: ErrorCode) -> Response {
    Response::default().with_error_code(error.code())
}
