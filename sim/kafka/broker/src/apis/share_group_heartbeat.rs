//! ShareGroupHeartbeat (KIP-932): members use it to join a share group, renew their session and leave.

use trial_node::view::CoordinatorKind;
use trial_wire::messages::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use trial_wire::{ErrorCode, StrBytes};

use super::Call;
use super::coordinated::{self, CoordinatorRequest};

/// The length of a UUID with dashes.
const MEMBER_ID_LENGTH_MAX: usize = 36;

pub(super) fn serve(call: &mut Call<'_, '_>, request: ShareGroupHeartbeatRequest) {
    let version = call.token.api_version;
    let refusal = if !call.broker.published.has_share_groups() {
        request.refuse(version, ErrorCode::UnsupportedVersion)
    } else if let Some(what) = mistake(&request) {
        request
            .refuse(version, ErrorCode::InvalidRequest)
            .with_error_message(Some(StrBytes::from_static_str(what)))
    } else {
        return coordinated::serve(call, request);
    };
    call.respond(refusal.into());
}

/// Returns Kafka's sentence for an invalid request.
fn mistake(request: &ShareGroupHeartbeatRequest) -> Option<&'static str> {
    let is_blank = |text: &str| text.trim().is_empty();
    let has_topics = request.subscribed_topic_names.as_ref().is_some_and(|names| !names.is_empty());
    let member_id_length = request.member_id.encode_utf16().count();
    let rules = [
        (!(1..=MEMBER_ID_LENGTH_MAX).contains(&member_id_length), "Invalid member id in the request."),
        (is_blank(&request.member_id), "MemberId can't be empty."),
        (is_blank(&request.group_id), "GroupId can't be empty."),
        (request.rack_id.as_deref().is_some_and(is_blank), "RackId can't be empty."),
        (request.member_epoch == 0 && !has_topics, "SubscribedTopicNames must be set in first request."),
        (request.member_epoch < -1, "MemberEpoch is invalid."),
    ];
    rules.into_iter().find_map(|(is_broken, what)| is_broken.then_some(what))
}

impl CoordinatorRequest for ShareGroupHeartbeatRequest {
    type Response = ShareGroupHeartbeatResponse;
    const KIND: CoordinatorKind = CoordinatorKind::Group;

    fn key(&self) -> &str {
        &self.group_id
    }

    fn refuse(&self, _: i16, error: ErrorCode) -> ShareGroupHeartbeatResponse {
        ShareGroupHeartbeatResponse::default().with_error_code(error.code())
    }
}
