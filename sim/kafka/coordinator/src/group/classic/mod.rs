//! The classic group protocol (KIP-62, KIP-134, KIP-345, KIP-394, KIP-559).
//!
//! A rebalance has two phases. In the [`join`] phase, the coordinator waits until all known members have
//! joined or the timeout expires, then sends their subscriptions to the leader. In the [`sync`] phase, the
//! leader submits an assignment, and each member receives its share once the record is committed.
//!
//! Between the phases, membership exists only in memory. The log holds the last synced generation.

mod group;
pub(super) mod inspect;
mod join;
mod leave;
mod load;
mod member;
mod migrate;
mod rebalance;
mod succession;
mod sync;
mod unowned;

use trial_sorted::SortedMap;
use trial_wire::messages::JoinGroupRequest;
use trial_wire::{ErrorCode, StrBytes, TopicName};

pub(super) use group::{CONSUMER_PROTOCOL, ClassicGroup, Expiry};
pub(super) use join::{MEMBER_ID_REQUIRED, join};
pub(super) use leave::{LeaveResult, heartbeat, leave};
use member::StaticReplacement;
pub(super) use sync::sync;

use super::context::{GroupContext, owned};
use super::coordinator::{Group, Groups};
use crate::CoordinatorCallId;

/// The timers of a classic group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// The join phase timed out.
    Join,
    /// The sync phase timed out.
    Sync,
    /// A member's session expired, or a pending member never joined with its id.
    Heartbeat(StrBytes),
    /// The group was just downgraded from KIP-848 and must rebalance.
    Downgraded,
}

impl Timer {
    /// The smallest value in sort order.
    pub(super) const FIRST: Timer = Timer::Join;
}

/// The action to take when a classic group's append completes.
#[derive(Clone, Debug)]
pub(super) enum AfterAppend {
    /// Resume the JoinGroup that created the group.
    Join(Box<DeferredJoin>),
    /// Send the members their assignments.
    Synced {
        generation: i32,
        /// Each member's assignment.
        assignments: SortedMap<StrBytes, bytes::Bytes>,
    },
    /// Let a replaced static member continue in the current generation under its new id.
    StaticReplacement(Box<StaticReplacement>),
}

/// A JoinGroup waiting for its group to be created.
#[derive(Clone, Debug)]
pub(super) struct DeferredJoin {
    call: CoordinatorCallId,
    version: i16,
    client_id: StrBytes,
    client_host: StrBytes,
    body: JoinGroupRequest,
}

impl DeferredJoin {
    pub(super) fn new(caller: Caller<'_>, body: JoinGroupRequest) -> DeferredJoin {
        let Caller { call, version, client_id, client_host, .. } = caller;
        DeferredJoin { call, version, client_id: owned(client_id), client_host: owned(client_host), body }
    }
}

/// The header fields and origin of a request.
#[derive(Clone, Copy)]
pub(super) struct Caller<'a> {
    pub(super) call: CoordinatorCallId,
    pub(super) version: i16,
    pub(super) client_id: &'a str,
    pub(super) client_host: &'a str,
    /// See [`CoordinatorCall`](crate::CoordinatorCall).
    pub(super) describes: Option<&'a dyn Fn(&TopicName) -> bool>,
}

/// Continues after an append for group `id` has committed or failed with `error`.
pub(super) fn appended(
    groups: &mut Groups,
    ctx: &mut GroupContext<'_, '_>,
    id: &StrBytes,
    then: AfterAppend,
    error: Option<ErrorCode>,
) {
    let then = match then {
        AfterAppend::Join(joining) => return join::group_created(groups, ctx, *joining, error),
        then => then,
    };
    let Some(Group::Classic(group)) = groups.get_mut(id) else { return };
    match then {
        AfterAppend::Join(_) => unreachable!("dealt with above"),
        AfterAppend::Synced { generation, assignments } => group.synced(ctx, generation, assignments, error),
        AfterAppend::StaticReplacement(replaced) => group.static_member_replaced(ctx, *replaced, error),
    }
}

/// Fails the request waiting on an append when the coordinator resigns.
pub(super) fn refuse_waiting(out: &mut super::context::Outbox, then: AfterAppend) {
    match then {
        AfterAppend::Join(joining) => {
            out.respond(joining.call, join::refusal(&joining.body.member_id, ErrorCode::NotCoordinator));
        }
        // `ClassicGroup::resign` fails these requests.
        AfterAppend::Synced { .. } | AfterAppend::StaticReplacement(_) => {}
    }
}
