//! Requests at the limits of what a coordinator accepts, and just beyond.

use trial_node::Rng;
use trial_wire::StrBytes;
use trial_wire::messages::join_group_request::JoinGroupRequestProtocol;
use trial_wire::messages::{ConsumerGroupHeartbeatRequest, JoinGroupRequest};

use super::super::walk::Ask;
use super::scene::{Claim, Scene};
use super::{ask, offsets, text};

/// The longest string in a record.
const STRING_BYTES_MAX: usize = 32_767;
/// A member id is its instance id, a hyphen and a UUID.
const ID_SUFFIX_BYTES: usize = 37;
/// Kafka's defaults for the shortest and the longest session, with their neighbors.
const SESSIONS_MS: [i32; 4] = [5_999, 6_000, 1_800_000, 1_800_001];

/// Most of these are refused even within the limit, for another reason, so that little is written.
pub(super) fn next(rng: &mut Rng, scene: &Scene) -> Ask {
    let group = StrBytes::from(format!("{}-limits", scene.topics[0].0));
    let protocol = JoinGroupRequestProtocol::default().with_name(text("range"));
    let mut join = JoinGroupRequest::default()
        .with_group_id(group.clone().into())
        .with_member_id(text("stranger"))
        .with_session_timeout_ms(6_000)
        .with_protocol_type(text("consumer"))
        .with_protocols(vec![protocol]);
    let mut heartbeat = ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group.clone().into())
        .with_member_id(text("stranger"))
        .with_member_epoch(1);

    let long = long_text(rng, STRING_BYTES_MAX);
    let choice = rng.below(12);
    match choice {
        0..3 => join.session_timeout_ms = *rng.pick(&SESSIONS_MS),
        3 => join.group_id = long.into(),
        4 => join.member_id = long,
        5 => join.protocol_type = long,
        6 => join.protocols[0].name = long,
        7 => join.group_instance_id = Some(long_text(rng, STRING_BYTES_MAX - ID_SUFFIX_BYTES)),
        8 => heartbeat.group_id = long.into(),
        9 => heartbeat.member_id = long,
        10 => heartbeat.subscribed_topic_regex = Some(long),
        _ => {
            // An instance id makes for a new version, and only those can carry such a string.
            let claim =
                Claim { group: long, id: text("stranger"), instance: Some(text("stranger")), epoch: 1 };
            return Ask { version: 9, ..offsets::commit(rng, scene, claim) };
        }
    }

    if choice < 8 {
        ask(&join.group_id.0.clone(), 9, join)
    } else {
        ask(&heartbeat.group_id.0.clone(), 1, heartbeat)
    }
}

/// Returns a string of `limit` bytes, or of one more.
fn long_text(rng: &mut Rng, limit: usize) -> StrBytes {
    "x".repeat(limit + rng.below(2) as usize).into()
}
