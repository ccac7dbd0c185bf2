//! Handles SyncGroup requests.

use bytes::Bytes;
use trial_node::Reason;
use trial_sorted::SortedMap;
use trial_wire::messages::{SyncGroupRequest, SyncGroupResponse};
use trial_wire::{ErrorCode, StrBytes};

use super::group::{ClassicGroup, ClassicGroupState};
use super::{Caller, Timer};
use crate::group::context::{AfterAppend, GroupContext};
use crate::group::coordinator::{Group, Groups};
use crate::group::reasons;
use crate::group::refusal::append_error;

/// First version that requires the protocol type and name (KIP-559).
const PROTOCOL_REQUIRED: i16 = 5;

/// Handles SyncGroup.
pub(in crate::group) fn sync(
    groups: &mut Groups,
    ctx: &mut GroupContext<'_, '_>,
    caller: Caller<'_>,
    body: SyncGroupRequest,
) {
    let result = if body.group_id.is_empty() {
        Err(ErrorCode::InvalidGroupId.into())
    } else if caller.version >= PROTOCOL_REQUIRED
        && (body.protocol_type.is_none() || body.protocol_name.is_none())
    {
        Err(reasons::other_protocol())
    } else {
        match groups.get_mut(&body.group_id.0) {
            Some(Group::Classic(group)) => group.sync(ctx, caller, body),
            Some(Group::Consumer(group)) => group.sync(ctx, caller, body),
            _ => Err(reasons::unknown_member(&body.member_id)),
        }
    };
    if let Err(reason) = result {
        let error = ctx.out.refuse(reason);
        ctx.out.respond(caller.call, refusal(error));
    }
}

/// Builds a SyncGroup error response.
pub(super) fn refusal(error: ErrorCode) -> SyncGroupResponse {
    SyncGroupResponse::default().with_error_code(error.code())
}

impl ClassicGroup {
    fn sync(
        &mut self,
        ctx: &mut GroupContext<'_, '_>,
        caller: Caller<'_>,
        body: SyncGroupRequest,
    ) -> Result<(), Reason> {
        self.successions.heard(ctx, body.group_instance_id.as_ref(), &body.member_id);
        self.validate_member(&body.member_id, body.group_instance_id.as_deref())?;
        self.validate_generation(&body.member_id, body.generation_id)?;

        let differs = |requested: &Option<StrBytes>, ours: &Option<StrBytes>| {
            requested.is_some() && ours.is_some() && requested != ours
        };
        if differs(&body.protocol_type, &self.protocol_type) || differs(&body.protocol_name, &self.protocol) {
            return Err(reasons::other_protocol());
        }

        match self.state {
            ClassicGroupState::Empty => Err(reasons::unknown_member(&body.member_id)),
            ClassicGroupState::PreparingRebalance { .. } => Err(ErrorCode::RebalanceInProgress.into()),
            ClassicGroupState::CompletingRebalance => {
                let member = self.members.get_mut(&body.member_id).expect("member was validated");
                if let Some(before) = member.sync.replace(caller.call) {
                    ctx.out.respond(before, refusal(ErrorCode::RebalanceInProgress));
                }

                self.mark_synced(ctx, &body.member_id);
                if self.is_leader(&body.member_id) {
                    self.log_assignments(ctx, body);
                }
                Ok(())
            }
            ClassicGroupState::Stable => {
                self.mark_synced(ctx, &body.member_id);
                let response = self.synced_response(&body.member_id);
                ctx.out.respond(caller.call, response);
                Ok(())
            }
        }
    }

    fn mark_synced(&mut self, ctx: &mut GroupContext<'_, '_>, member_id: &StrBytes) {
        self.pending_sync.remove(member_id);
        if self.pending_sync.is_empty() {
            ctx.out.timers.cancel(&self.timer(Timer::Sync));
        }
    }

    /// Appends the leader's assignment. Members it omits get an empty assignment.
    fn log_assignments(&mut self, ctx: &mut GroupContext<'_, '_>, body: SyncGroupRequest) {
        let given: SortedMap<_, _> =
            body.assignments.into_iter().map(|given| (given.member_id, given.assignment)).collect();
        let record = self.record(|id, _| given.get(id).cloned().unwrap_or_default());
        let then = super::AfterAppend::Synced { generation: self.generation, assignments: given };
        ctx.out.append(vec![record], AfterAppend::Classic(self.id.clone(), then));
    }

    /// Ends the sync phase once the generation's record has committed or failed.
    pub(super) fn synced(
        &mut self,
        ctx: &mut GroupContext<'_, '_>,
        generation: i32,
        assignments: SortedMap<StrBytes, Bytes>,
        error: Option<ErrorCode>,
    ) {
        // Another rebalance may have started while the append was in flight.
        if self.state != ClassicGroupState::CompletingRebalance || self.generation != generation {
            return;
        }

        if let Some(error) = error {
            let error = append_error(&SyncGroupResponse::default().into(), error);
            self.refuse_assignments(ctx, error);
            if let Some(record) = self.prepare_rebalance(ctx) {
                ctx.out.append(vec![record], AfterAppend::Nothing);
            }
            return;
        }

        for (id, member) in &mut self.members {
            member.assignment = assignments.get(id).cloned().unwrap_or_default();
        }
        self.enter(ctx, ClassicGroupState::Stable);

        let ids: Vec<_> = self.members.keys().cloned().collect();
        for id in ids {
            let waiting = self.members.get_mut(&id).and_then(|member| member.sync.take());
            if let Some(call) = waiting {
                let response = self.synced_response(&id);
                ctx.out.respond(call, response);
                self.reset_session_timer(ctx, &id);
            }
        }
    }

    /// Clears the assignments and fails pending SyncGroup requests with `error`.
    pub(super) fn refuse_assignments(&mut self, ctx: &mut GroupContext<'_, '_>, error: ErrorCode) {
        let mut refused = Vec::new();
        for (id, member) in &mut self.members {
            member.assignment = Bytes::new();
            if let Some(call) = member.sync.take() {
                ctx.out.respond(call, refusal(error));
                refused.push(id.clone());
            }
        }
        for id in refused {
            self.reset_session_timer(ctx, &id);
        }
    }

    fn synced_response(&self, member_id: &StrBytes) -> SyncGroupResponse {
        SyncGroupResponse::default()
            .with_protocol_type(self.protocol_type.clone())
            .with_protocol_name(self.protocol.clone())
            .with_assignment(self.members[member_id].assignment.clone())
    }
}
