//! Identifies the sender of a heartbeat, and removes members.

use trial_node::{KafkaFault, KafkaVersion};
use trial_wire::messages::StreamsGroupHeartbeatRequest as Request;
use trial_wire::{ErrorCode, StrBytes};

use super::request::{Refusal, owned_tasks, refused};
use super::{JOIN_EPOCH, LEAVE_STATIC_EPOCH, Member, StreamsGroup};
use crate::CoordinatorRecord;
use crate::group::context::GroupContext;
use crate::group::record::{HeldTasks, StreamsGroupEpoch, StreamsPart, TargetEpoch};

/// The sender of a heartbeat, before the heartbeat changes it.
#[derive(Default)]
pub(super) struct Sender {
    pub member: Member,
    /// The previous id of a static member that is back.
    pub predecessor: Option<StrBytes>,
}

impl StreamsGroup {
    /// Finds or admits the sender. Appends the records by which a static member takes its old place.
    pub(super) fn sender(
        &self,
        ctx: &mut GroupContext<'_, '_>,
        body: &Request,
        records: &mut Vec<CoordinatorRecord>,
    ) -> Result<Sender, Refusal> {
        let id = &body.member_id;
        if body.member_epoch != JOIN_EPOCH {
            let member = self.known_member(body)?;
            validate_epoch(member, body)?;
            return Ok(Sender { member: member.clone(), predecessor: None });
        }

        let Some((instance, (old, member))) =
            body.instance_id.as_ref().and_then(|it| Some((it, self.static_member(it)?)))
        else {
            let most = ctx.config.streams.max_size;
            if self.members.len() >= most && !self.members.contains_key(id) {
                let message =
                    format!("The streams group has reached its maximum capacity of {most} members.");
                return refused(ErrorCode::GroupMaxSizeReached, message);
            }
            return Ok(Sender {
                member: self.members.get(id).cloned().unwrap_or_default(),
                predecessor: None,
            });
        };
        if member.assignment.epoch == LEAVE_STATIC_EPOCH {
            return Ok(self.succeed(old, id, records));
        }

        // The owner of the instance id joins again after a lost response, or after it was fenced.
        if old == id {
            if !ctx.config.behavior.has(KafkaFault::StaticSelfFence) {
                return Ok(Sender { member: member.clone(), predecessor: None });
            }
            let what = format!(
                "{instance} repeated its request to join group {} and got the fatal UNRELEASED_INSTANCE_ID, \
                 although it holds that id itself",
                self.id
            );
            ctx.out.trace(KafkaFault::StaticSelfFence.met(None, what));
        }
        let message = format!(
            "Static member {id} with instance id {instance} cannot join the group because the instance id is \
             owned by {old} member."
        );
        refused(ErrorCode::UnreleasedInstanceId, message)
    }

    /// Hands the tasks of a static member to its new id. Its epoch starts over.
    fn succeed(&self, old: &StrBytes, new: &StrBytes, records: &mut Vec<CoordinatorRecord>) -> Sender {
        let mut member = self.members[old].clone();
        member.assignment.epoch = JOIN_EPOCH;
        member.assignment.previous_epoch = JOIN_EPOCH;

        records.extend(self.member_tombstones(old));
        let parts = [
            StreamsPart::Member(new, Some(member.metadata.clone())),
            StreamsPart::Target(new, Some(self.targets.get(old).cloned().unwrap_or_default())),
            StreamsPart::Assignment(new, Some(member.assignment.clone())),
        ];
        records.extend(parts.map(|part| self.record(part)));
        Sender { member, predecessor: Some(old.clone()) }
    }

    fn static_member(&self, instance_id: &StrBytes) -> Option<(&StrBytes, &Member)> {
        self.members.iter().find(|(_, member)| member.metadata.instance_id.as_ref() == Some(instance_id))
    }

    fn known_member(&self, body: &Request) -> Result<&Member, Refusal> {
        let id = &body.member_id;
        let Some(instance) = &body.instance_id else {
            let unknown = || format!("Member {id} is not a member of group {}.", self.id);
            return self.members.get(id).map_or_else(|| refused(ErrorCode::UnknownMemberId, unknown()), Ok);
        };
        match self.static_member(instance) {
            None => refused(ErrorCode::UnknownMemberId, format!("Instance id {instance} is unknown.")),
            Some((owner, _)) if owner != id => {
                let message =
                    format!("Static member {id} with instance id {instance} was fenced by member {owner}.");
                refused(ErrorCode::FencedInstanceId, message)
            }
            Some((_, member)) => Ok(member),
        }
    }

    /// Returns the records for a member that leaves. A static one may keep its tasks until its session ends.
    pub(super) fn leave(
        &self,
        ctx: &GroupContext<'_, '_>,
        body: &Request,
    ) -> Result<Vec<CoordinatorRecord>, Refusal> {
        let member = self.known_member(body)?;
        if body.member_epoch != LEAVE_STATIC_EPOCH {
            return Ok(self.removal(ctx, &body.member_id));
        }

        let mut assignment = member.assignment.clone();
        assignment.epoch = LEAVE_STATIC_EPOCH;
        assignment.revoking = HeldTasks::default();
        // Its successor counts epochs from the start.
        for since in assignment.assigned.active.values_mut() {
            *since = JOIN_EPOCH;
        }
        Ok(vec![self.record(StreamsPart::Assignment(&body.member_id, Some(assignment)))])
    }

    /// Returns the records that remove a member. The next heartbeat computes the new target.
    pub(super) fn removal(&self, ctx: &GroupContext<'_, '_>, id: &str) -> Vec<CoordinatorRecord> {
        let epoch = self.current.epoch + 1;
        let mut records = Vec::from(self.member_tombstones(id));
        records
            .push(self.record(StreamsPart::Epoch(Some(StreamsGroupEpoch { epoch, ..self.current.clone() }))));
        if self.members.len() == 1 && ctx.config.behavior.kafka() >= KafkaVersion::V4_3 {
            records.push(self.record(StreamsPart::TargetEpoch(Some(TargetEpoch { epoch, timestamp_ms: 0 }))));
        }
        records
    }

    fn member_tombstones(&self, id: &str) -> [CoordinatorRecord; 3] {
        [StreamsPart::Assignment(id, None), StreamsPart::Target(id, None), StreamsPart::Member(id, None)]
            .map(|part| self.record(part))
    }
}

/// Accepts the member's epoch, and the one before if the member runs nothing that it should not.
fn validate_epoch(member: &Member, body: &Request) -> Result<(), Refusal> {
    let known = &member.assignment;
    let sent = body.member_epoch;
    let runs_only_its_own = || {
        let has_no_warmups = body.warmup_tasks.as_ref().is_some_and(Vec::is_empty);
        owned_tasks(body).is_some_and(|owned| {
            owned.active.iter().all(|task| known.assigned.active.contains_key(task))
                && owned.standby.is_subset(&known.assigned.standby)
                && has_no_warmups
        })
    };
    if sent == known.epoch || (sent < known.epoch && sent == known.previous_epoch && runs_only_its_own()) {
        return Ok(());
    }

    let message = format!(
        "The streams group member has a {} member epoch ({sent}) than the one known by the group coordinator ({}). \
         The member must abandon all its partitions and rejoin.",
        if sent > known.epoch { "greater" } else { "smaller" },
        known.epoch
    );
    refused(ErrorCode::FencedMemberEpoch, message)
}
