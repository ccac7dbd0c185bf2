//! The classic protocol in a KIP-848 group. A member's epoch is its generation, and the coordinator is its leader.

use bytes::Bytes;
use trial_coordinator::group::inspect::{
    ConsumerFacts, ConsumerMemberFacts, MemberTimer, Progress, TimerFacts,
};
use trial_wire::ErrorCode::{self, *};
use trial_wire::StrBytes;
use trial_wire::messages::leave_group_request::MemberIdentity;
use trial_wire::messages::{HeartbeatRequest, JoinGroupRequest, SyncGroupRequest};

use super::classic::left;
use super::consumer::{named_member, static_member};
use super::embedded::{self, CONSUMER, Subscription};
use super::join::{protocols_of, rebalance_timeout_ms};
use super::reconcile::{Arrival, Update, is_held};
use super::{Caller, Model, Then, require};
use crate::groups::answer::{Subject, id_required};

impl Model<'_> {
    pub(super) fn join_mixed(
        &mut self,
        caller: &Caller,
        body: &JoinGroupRequest,
        group: &ConsumerFacts,
    ) -> Result<(), ErrorCode> {
        let group_id = &body.group_id.0;
        self.check_room(group, &body.member_id)?;
        let subscription = subscription(group, body).ok_or(InconsistentGroupProtocol)?;
        if body.member_id.is_empty() && body.group_instance_id.is_none() && caller.version >= 4 {
            self.answer(caller.call, id_required(true));
            return Ok(());
        }

        let arrival = identify(group, body, &subscription)?;
        if let Arrival::Successor(old) = &arrival
            && self.downgrades_without(group, std::slice::from_ref(old))
        {
            self.downgrade(
                group_id,
                group.clone(),
                std::slice::from_ref(old),
                Then::Join(caller.clone(), body.clone()),
            );
            return Ok(());
        }

        let id = match body.member_id.is_empty() {
            true => self.drawn_id(group_id, |id| group.members.contains_key(id)),
            false => body.member_id.clone(),
        };
        let owned = embedded::with_ids(&subscription.owned, self.around.metadata);
        let member = reported(arrival.member(group, &id), caller, body, subscription);
        let update = Update { id: &id, arrival, member, owned: Some(&owned), resolves_regexes: false };
        let next = self.advance(group_id, group, update)?;

        let member = &next.members[&id];
        self.cancel_timer(&TimerFacts::Consumer(group_id.clone(), id.clone(), MemberTimer::Join));
        self.await_member(group_id, &id, member, MemberTimer::Sync);
        self.renew_member(group_id, &id, member);

        let head = Subject::Request.ok().text("member", &id).number("generation", member.standing.epoch);
        let head = head.word("type", CONSUMER).text("protocol", &body.protocols[0].name);
        self.store(caller, group_id, next, vec![head.word("leader", "").number("skips assignment", false)]);
        Ok(())
    }

    pub(super) fn sync_mixed(&mut self, caller: &Caller, body: &SyncGroupRequest) -> Result<(), ErrorCode> {
        let (group_id, id) = (&body.group_id.0, &body.member_id);
        let group = self.consumer_group(group_id).ok_or(UnknownMemberId)?;
        let member = classic_member(&group, id, body.group_instance_id.as_ref(), body.generation_id)?;
        let (protocol, subscription) = preferred(member);
        require(
            body.protocol_type.as_deref().is_none_or(|named| named == CONSUMER),
            InconsistentGroupProtocol,
        )?;
        require(
            body.protocol_name.as_ref().is_none_or(|named| *named == protocol),
            InconsistentGroupProtocol,
        )?;

        // A member that must give up partitions has to learn which, before it joins again.
        if self.is_behind(group_id, &group, member) && member.standing.progress != Progress::Revoking {
            return Err(self.await_rejoin(group_id, id, member));
        }
        self.cancel_timer(&TimerFacts::Consumer(group_id.clone(), id.clone(), MemberTimer::Sync));
        self.renew_member(group_id, id, member);

        let assignment = embedded::encoded(&member.standing.assigned, &subscription, self.around.metadata);
        let head =
            Subject::Request.ok().text("type", &body.protocol_type).text("protocol", &body.protocol_name);
        self.read(caller, vec![head.bytes("assignment", &assignment)]);
        Ok(())
    }

    pub(super) fn heartbeat_mixed(&mut self, body: &HeartbeatRequest) -> Result<(), ErrorCode> {
        let (group_id, id) = (&body.group_id.0, &body.member_id);
        let group = self.consumer_group(group_id).ok_or(UnknownMemberId)?;
        let member = classic_member(&group, id, body.group_instance_id.as_ref(), body.generation_id)?;
        self.renew_member(group_id, id, member);

        let mut missing =
            group.targets.get(id).into_iter().flatten().filter(|it| !member.standing.assigned.contains(it));
        let can_advance = match member.standing.progress {
            Progress::Stable => false,
            Progress::Revoking => true,
            Progress::Waiting => missing.all(|partition| !is_held(&group, partition)),
        };
        if can_advance || self.is_behind(group_id, &group, member) {
            return Err(self.await_rejoin(group_id, id, member));
        }
        Ok(())
    }

    /// Removes members of either protocol. An operator names a static member by its instance id alone.
    pub(super) fn leave_mixed(&mut self, caller: &Caller, group_id: &StrBytes, leaving: &[MemberIdentity]) {
        let group = self.consumer_group(group_id).unwrap_or_default();
        let mut gone = Vec::new();
        let mut errors = Vec::new();
        for MemberIdentity { member_id, group_instance_id: instance, .. } in leaving {
            let holder =
                instance.as_ref().filter(|_| member_id.is_empty()).and_then(|it| static_member(&group, it));
            let id = holder.map_or(member_id, |(id, _)| id);
            let result = named_member(&group, id, instance.as_ref())
                .and_then(|_| require(!gone.contains(id), UnknownMemberId));
            gone.extend(result.is_ok().then(|| id.clone()));
            errors.push(result.err());
        }

        let items = left(caller, leaving, &errors);
        if gone.is_empty() {
            self.answer(caller.call, items);
        } else {
            self.remove_members(group_id, group, &gone, Then::Answer(caller.call, items));
        }
    }

    /// From Kafka 4.3 on, a classic member hears of a new group epoch only once it has a target, unless nobody
    /// else can ask for one.
    fn is_behind(&self, id: &StrBytes, group: &ConsumerFacts, member: &ConsumerMemberFacts) -> bool {
        let must_ask = group.members.values().all(|it| it.classic.is_some()) && self.has_waited(id, group);
        let hears_at_once = must_ask || !self.is_from(trial_node::KafkaVersion::V4_3);
        member.standing.epoch < if hears_at_once { group.epoch } else { group.target_epoch }
    }

    /// The time to join again counts from the first time that the member is told.
    fn await_rejoin(&mut self, group: &StrBytes, id: &StrBytes, member: &ConsumerMemberFacts) -> ErrorCode {
        let timer = TimerFacts::Consumer(group.clone(), id.clone(), MemberTimer::Join);
        if self.facts.timers.iter().all(|(_, other)| *other != timer) {
            self.await_member(group, id, member, MemberTimer::Join);
        }
        RebalanceInProgress
    }
}

/// Classic members need an assignor in common, in case the group is downgraded.
fn subscription(group: &ConsumerFacts, body: &JoinGroupRequest) -> Option<Subscription> {
    let classic = || group.members.values().filter_map(|member| member.classic.as_ref());
    let is_common =
        |name: &StrBytes| classic().all(|(_, protocols)| protocols.iter().any(|(it, _)| it == name));
    let fits = body.protocol_type.as_str() == CONSUMER && body.protocols.iter().any(|it| is_common(&it.name));
    fits.then(|| embedded::subscription(&body.protocols[0].metadata))?
}

fn identify(
    group: &ConsumerFacts,
    body: &JoinGroupRequest,
    subscription: &Subscription,
) -> Result<Arrival, ErrorCode> {
    match &body.group_instance_id {
        Some(instance) if body.member_id.is_empty() => {
            Ok(static_member(group, instance)
                .map_or(Arrival::New, |(old, _)| Arrival::Successor(old.clone())))
        }
        // A stranger with partitions was evicted, and must drop them first.
        None if !group.members.contains_key(&body.member_id) => {
            require(subscription.owned.iter().all(|(_, indexes)| indexes.is_empty()), UnknownMemberId)?;
            Ok(Arrival::New)
        }
        instance => named_member(group, &body.member_id, instance.as_ref()).map(|_| Arrival::Known),
    }
}

fn reported(
    before: ConsumerMemberFacts,
    caller: &Caller,
    body: &JoinGroupRequest,
    subscription: Subscription,
) -> ConsumerMemberFacts {
    ConsumerMemberFacts {
        instance_id: body.group_instance_id.clone().or(before.instance_id),
        rack_id: subscription.rack_id.or(before.rack_id),
        client_id: caller.client_id.clone(),
        topics: subscription.topics,
        regex: None,
        rebalance_timeout_ms: rebalance_timeout_ms(body),
        classic: Some((body.session_timeout_ms, protocols_of(body))),
        ..before
    }
}

fn classic_member<'g>(
    group: &'g ConsumerFacts,
    id: &StrBytes,
    instance: Option<&StrBytes>,
    generation: i32,
) -> Result<&'g ConsumerMemberFacts, ErrorCode> {
    let member = named_member(group, id, instance)?;
    require(member.classic.is_some(), UnknownMemberId)?;
    require(member.standing.epoch == generation, IllegalGeneration)?;
    Ok(member)
}

/// Returns a classic member's first assignor, and its subscription for it.
pub(super) fn preferred(member: &ConsumerMemberFacts) -> (StrBytes, Bytes) {
    member.classic.as_ref().and_then(|(_, protocols)| protocols.first().cloned()).unwrap_or_default()
}
