//! ConsumerGroupHeartbeat, and the removal of members from a KIP-848 group.

use trial_coordinator::group::inspect::{
    ClassicPhase, ConsumerFacts, ConsumerMemberFacts, GroupFacts, MemberTimer, Progress, Standing, TimerFacts,
};
use trial_node::{KafkaVersion, Span};
use trial_wire::ErrorCode::{self, *};
use trial_wire::StrBytes;
use trial_wire::messages::ConsumerGroupHeartbeatRequest as Heartbeat;

use super::reconcile::{Arrival, Update};
use super::{Caller, Model, STRING_BYTES_MAX, Then, is_at_most, millis, require};
use crate::groups::answer::{Item, Partitions, Subject, Value, each_of};

const JOINS: i32 = 0;
const LEAVES: i32 = -1;
/// A static member leaves for a while, and keeps its partitions.
const STEPS_OUT: i32 = -2;
/// The time after which an eviction is tried again, in case its write has failed.
const EVICTION_RETRY: Span = Span::from_millis(500);

impl Model<'_> {
    pub(super) fn consumer_heartbeat(&mut self, caller: &Caller, body: &Heartbeat) {
        let result = match self.facts.groups.get(&body.group_id.0).cloned() {
            Some(GroupFacts::Classic(group)) if group.phase != ClassicPhase::Empty => {
                self.upgrade(caller, body, &group)
            }
            Some(GroupFacts::Consumer(group)) => {
                self.check_heartbeat(caller, body).and_then(|()| match body.member_epoch {
                    LEAVES | STEPS_OUT => self.leave_by_heartbeat(caller, body, group),
                    _ => self.serve_heartbeat(caller, body, &group),
                })
            }
            _ => self.check_heartbeat(caller, body).and_then(|()| {
                require(body.member_epoch == JOINS, GroupIdNotFound)?;
                let epoch = i32::from(self.is_from(KafkaVersion::V4_3));
                self.serve_heartbeat(
                    caller,
                    body,
                    &ConsumerFacts { epoch, target_epoch: epoch, ..ConsumerFacts::default() },
                )
            }),
        };
        if let Err(error) = result {
            self.refuse(caller.call, error);
        }
    }

    /// Checks the request on its own. From version 1 on, the client chooses its member id (KIP-1082).
    pub(super) fn check_heartbeat(&self, caller: &Caller, body: &Heartbeat) -> Result<(), ErrorCode> {
        let mut names = [&body.instance_id, &body.rack_id].into_iter().flatten().chain([&body.group_id.0]);
        let has_id = !body.member_id.is_empty() || (caller.version, body.member_epoch) == (0, JOINS);
        let is_complete = match body.member_epoch {
            JOINS => body.topic_partitions.as_ref().is_some_and(Vec::is_empty) && is_full(body),
            STEPS_OUT => body.instance_id.is_some(),
            epoch => epoch >= LEAVES,
        };
        let fits = body.group_id.len().max(body.member_id.len()) <= STRING_BYTES_MAX;
        require(names.all(|name| !name.trim().is_empty()) && has_id && is_complete && fits, InvalidRequest)?;

        let regex_bytes = body.subscribed_topic_regex.as_ref().map_or(0, |regex| regex.len());
        require(regex_bytes <= STRING_BYTES_MAX, InvalidRegularExpression)?;

        let offered = &self.around.config.group_consumer_assignors;
        let is_offered = |name: &StrBytes| offered.iter().any(|it| it == name.as_str());
        require(body.server_assignor.as_ref().is_none_or(is_offered), UnsupportedAssignor)
    }

    /// Serves a member that joins or stays. If it writes, `group` replaces whatever has its id.
    pub(super) fn serve_heartbeat(
        &mut self,
        caller: &Caller,
        body: &Heartbeat,
        group: &ConsumerFacts,
    ) -> Result<(), ErrorCode> {
        let group_id = &body.group_id.0;
        self.check_room(group, &body.member_id)?;
        let id = match body.member_id.is_empty() {
            true => self.drawn_id(group_id, |id| group.members.contains_key(id)),
            false => body.member_id.clone(),
        };
        let owned: Option<Partitions> = body.topic_partitions.as_ref().map(|topics| {
            topics.iter().flat_map(|topic| each_of(topic.topic_id, &topic.partitions)).collect()
        });

        let arrival = self.identify(group, &id, body, owned.as_ref())?;
        let mut member = arrival.member(group, &id);
        let before = member.standing.clone();
        report(&mut member, caller, body);
        let update = Update { id: &id, arrival, member, owned: owned.as_ref(), resolves_regexes: true };
        let next = self.advance(group_id, group, update)?;

        let member = &next.members[&id];
        if member.standing.progress == Progress::Revoking && member.standing != before {
            self.await_member(group_id, &id, member, MemberTimer::Revocation);
        }
        self.renew_member(group_id, &id, member);

        let assigned = &member.standing.assigned;
        let assignment = (is_full(body) || *assigned != before.assigned).then(|| assigned.clone());
        let interval = self.around.metadata.group_config(group_id, "consumer.heartbeat.interval.ms");
        let interval = interval.unwrap_or(self.around.config.group_consumer_heartbeat_interval);
        let items = answer(&id, member.standing.epoch, interval, assignment);
        self.store(caller, group_id, next, items);
        Ok(())
    }

    fn identify(
        &self,
        group: &ConsumerFacts,
        id: &StrBytes,
        body: &Heartbeat,
        owned: Option<&Partitions>,
    ) -> Result<Arrival, ErrorCode> {
        let instance = body.instance_id.as_ref();
        if body.member_epoch == JOINS {
            let fences_itself = self.around.config.behavior.has(trial_node::KafkaFault::StaticSelfFence);
            match instance.map(|instance| static_member(group, instance)) {
                // A classic static member restarts without stepping out.
                Some(Some((old, it))) if it.standing.epoch == STEPS_OUT || it.classic.is_some() => {
                    return Ok(Arrival::Successor(old.clone()));
                }
                Some(Some((old, _))) if old != id || fences_itself => return Err(UnreleasedInstanceId),
                _ if !group.members.contains_key(id) => return Ok(Arrival::New),
                Some(_) => return Ok(Arrival::Known),
                None if self.is_from(KafkaVersion::V4_2) => return Ok(Arrival::Known),
                None => {}
            }
        }

        // The answer with the new epoch may have been lost. That is safe if the member reads only what is its own.
        let Standing { epoch, previous_epoch, assigned, .. } = &named_member(group, id, instance)?.standing;
        let is_behind = body.member_epoch < *epoch && body.member_epoch == *previous_epoch;
        let is_harmless = owned.is_some_and(|owned| owned.is_subset(assigned));
        require(body.member_epoch == *epoch || (is_behind && is_harmless), FencedMemberEpoch)?;
        Ok(Arrival::Known)
    }

    fn leave_by_heartbeat(
        &mut self,
        caller: &Caller,
        body: &Heartbeat,
        mut group: ConsumerFacts,
    ) -> Result<(), ErrorCode> {
        let id = &body.member_id;
        named_member(&group, id, body.instance_id.as_ref())?;
        let then = Then::Answer(caller.call, answer(id, body.member_epoch, Span::ZERO, None));

        if body.member_epoch == LEAVES {
            self.remove_members(&body.group_id, group, std::slice::from_ref(id), then);
        } else if let (Some(member), Some(_)) = (group.members.get_mut(id), self.write(then)) {
            member.standing.epoch = STEPS_OUT;
            member.standing.revoking.clear();
            member.standing.since.retain(|partition, _| member.standing.assigned.contains(partition));
            member.standing.since.values_mut().for_each(|epoch| *epoch = JOINS);
            self.facts.groups.insert(body.group_id.0.clone(), GroupFacts::Consumer(group));
        }
        Ok(())
    }

    pub(super) fn time_out_member(&mut self, group_id: &StrBytes, id: &StrBytes, timer: MemberTimer) {
        let Some(group) = self.consumer_group(group_id) else { return };
        let is_late = group.members.get(id).is_some_and(|member| match timer {
            MemberTimer::Session => true,
            MemberTimer::Revocation => {
                member.classic.is_none() && member.standing.progress == Progress::Revoking
            }
            MemberTimer::Join | MemberTimer::Sync => member.classic.is_some(),
        });
        if is_late {
            self.set_timer(TimerFacts::Consumer(group_id.clone(), id.clone(), timer), EVICTION_RETRY);
            self.remove_members(group_id, group, std::slice::from_ref(id), Then::Nothing);
        }
    }

    /// Removes members in one new group epoch. The target follows with the next heartbeat.
    pub(super) fn remove_members(
        &mut self,
        group_id: &StrBytes,
        mut group: ConsumerFacts,
        gone: &[StrBytes],
        then: Then,
    ) {
        if gone.len() < group.members.len() && self.downgrades_without(&group, gone) {
            return self.downgrade(group_id, group, gone, then);
        }

        group.members.retain(|id, _| !gone.contains(id));
        group.targets.retain(|id, _| !gone.contains(id));
        group.epoch += 1;
        if group.members.is_empty() && self.is_from(KafkaVersion::V4_3) {
            (group.target_epoch, group.target_timestamp_ms) = (group.epoch, 0);
        }
        self.refresh_topics(&mut group);
        if self.write(then).is_some() {
            self.facts.groups.insert(group_id.clone(), GroupFacts::Consumer(group));
        }
    }

    /// Writes the group if it has changed, and answers once it is committed.
    pub(super) fn store(&mut self, caller: &Caller, id: &StrBytes, group: ConsumerFacts, items: Vec<Item>) {
        let group = GroupFacts::Consumer(group);
        let before = self.facts.groups.get(id);
        if before == Some(&group) {
            return self.read(caller, items);
        }

        let was_classic = matches!(before, Some(GroupFacts::Classic(_)));
        if self.write(Then::Answer(caller.call, items)).is_some() {
            if was_classic {
                self.remove_group(id);
            }
            self.facts.groups.insert(id.clone(), group);
        }
    }

    pub(super) fn check_room(&self, group: &ConsumerFacts, id: &StrBytes) -> Result<(), ErrorCode> {
        let has_room = is_at_most(group.members.len() + 1, self.around.config.group_consumer_max_size);
        require(has_room || group.members.contains_key(id), GroupMaxSizeReached)
    }

    pub(super) fn renew_member(&mut self, group: &StrBytes, id: &StrBytes, member: &ConsumerMemberFacts) {
        let timeout = match &member.classic {
            Some((session_timeout_ms, _)) => Some(millis(*session_timeout_ms)),
            None => self.around.metadata.group_config(group, "consumer.session.timeout.ms"),
        };
        let timeout = timeout.unwrap_or(self.around.config.group_consumer_session_timeout);
        self.set_timer(TimerFacts::Consumer(group.clone(), id.clone(), MemberTimer::Session), timeout);
    }

    /// Gives a member its rebalance timeout to act.
    pub(super) fn await_member(
        &mut self,
        group: &StrBytes,
        id: &StrBytes,
        member: &ConsumerMemberFacts,
        timer: MemberTimer,
    ) {
        self.set_timer(
            TimerFacts::Consumer(group.clone(), id.clone(), timer),
            millis(member.rebalance_timeout_ms),
        );
    }

    pub(super) fn is_from(&self, kafka: KafkaVersion) -> bool {
        self.around.config.behavior.kafka() >= kafka
    }

    pub(super) fn consumer_group(&self, id: &StrBytes) -> Option<ConsumerFacts> {
        match self.facts.groups.get(id) {
            Some(GroupFacts::Consumer(group)) => Some(group.clone()),
            _ => None,
        }
    }
}

pub(super) fn static_member<'g>(
    group: &'g ConsumerFacts,
    instance: &StrBytes,
) -> Option<(&'g StrBytes, &'g ConsumerMemberFacts)> {
    group.members.iter().find(|(_, member)| member.instance_id.as_ref() == Some(instance))
}

/// Finds the member that a request names. If it gives an instance id, it must be the one that has it.
pub(super) fn named_member<'g>(
    group: &'g ConsumerFacts,
    id: &StrBytes,
    instance: Option<&StrBytes>,
) -> Result<&'g ConsumerMemberFacts, ErrorCode> {
    if let Some(instance) = instance {
        let (holder, _) = static_member(group, instance).ok_or(UnknownMemberId)?;
        require(holder == id, FencedInstanceId)?;
    }
    group.members.get(id).ok_or(UnknownMemberId)
}

/// A member sends all fields when it joins or has lost track, and then gets its assignment again.
fn is_full(body: &Heartbeat) -> bool {
    let subscribes = body.subscribed_topic_names.is_some() || body.subscribed_topic_regex.is_some();
    subscribes && body.rebalance_timeout_ms != -1 && body.topic_partitions.is_some()
}

/// A field that is left out keeps its value.
fn report(member: &mut ConsumerMemberFacts, caller: &Caller, body: &Heartbeat) {
    member.classic = None;
    member.client_id = caller.client_id.clone();
    member.instance_id = body.instance_id.clone().or(member.instance_id.take());
    member.rack_id = body.rack_id.clone().or(member.rack_id.take());
    member.assignor = body.server_assignor.clone().or(member.assignor.take());
    member.regex =
        body.subscribed_topic_regex.clone().or(member.regex.take()).filter(|regex| !regex.is_empty());
    if let Some(names) = &body.subscribed_topic_names {
        member.topics = names.iter().cloned().collect();
    }
    if body.rebalance_timeout_ms != -1 {
        member.rebalance_timeout_ms = body.rebalance_timeout_ms;
    }
}

fn answer(id: &StrBytes, epoch: i32, interval: Span, assignment: Option<Partitions>) -> Vec<Item> {
    let head = Subject::Request.ok().text("member", id).number("epoch", epoch);
    vec![
        head.number("interval", interval.as_millis().cast_signed())
            .with("assignment", Value::Partitions(assignment)),
    ]
}
