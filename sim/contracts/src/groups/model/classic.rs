//! The rebalances of a classic group, and its SyncGroup, Heartbeat and LeaveGroup (KIP-62, KIP-134, KIP-345, KIP-559).

use bytes::Bytes;
use trial_coordinator::group::inspect::{
    ClassicFacts, ClassicMemberFacts, ClassicPhase as Phase, ClassicTimer as Timer, GroupFacts, InitialWait,
    TimerFacts,
};
use trial_node::Span;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::ErrorCode::{self, *};
use trial_wire::StrBytes;
use trial_wire::messages::leave_group_request::MemberIdentity;
use trial_wire::messages::{HeartbeatRequest, LeaveGroupRequest, SyncGroupRequest};

use super::embedded::{self, CONSUMER};
use super::{Caller, Model, Then, client_error, millis, require};
use crate::groups::answer::{Item, Subject};

/// A classic group while an event changes it.
pub(super) struct Classic<'m, 'a> {
    pub id: &'m StrBytes,
    pub group: ClassicFacts,
    pub model: &'m mut Model<'a>,
    /// The sequel of the record that says that the group is empty.
    once_empty: Then,
}

impl<'a> Model<'a> {
    /// Runs `change` if a classic group has this id.
    pub(super) fn in_classic<T>(
        &mut self,
        id: &StrBytes,
        change: impl FnOnce(&mut Classic<'_, 'a>) -> T,
    ) -> Option<T> {
        let Some(GroupFacts::Classic(group)) = self.facts.groups.get_mut(id) else { return None };
        let mut classic =
            Classic { id, group: std::mem::take(group), model: self, once_empty: Then::Nothing };
        let result = change(&mut classic);

        let group = classic.group;
        self.facts.groups.insert(id.clone(), GroupFacts::Classic(group));
        Some(result)
    }

    pub(super) fn sync(&mut self, caller: &Caller, body: &SyncGroupRequest) {
        let names_protocol = body.protocol_type.is_some() && body.protocol_name.is_some();
        let result = if body.group_id.is_empty() {
            Err(InvalidGroupId)
        } else if caller.version >= 5 && !names_protocol {
            Err(InconsistentGroupProtocol)
        } else {
            self.in_classic(&body.group_id, |it| it.sync(caller, body))
                .unwrap_or_else(|| self.sync_mixed(caller, body))
        };
        if let Err(error) = result {
            self.refuse(caller.call, error);
        }
    }

    pub(super) fn heartbeat(&mut self, caller: &Caller, body: &HeartbeatRequest) {
        let result = require(!body.group_id.is_empty(), InvalidGroupId).and_then(|()| {
            self.in_classic(&body.group_id, |it| it.heartbeat(body))
                .unwrap_or_else(|| self.heartbeat_mixed(body))
        });
        self.answer(caller.call, vec![Subject::Request.result(result.err())]);
    }

    pub(super) fn leave(&mut self, caller: &Caller, body: &LeaveGroupRequest) {
        if body.group_id.is_empty() {
            return self.refuse(caller.call, InvalidGroupId);
        }
        let single = [MemberIdentity::default().with_member_id(body.member_id.clone())];
        let leaving = if caller.version >= 3 { &body.members[..] } else { &single };
        if self.in_classic(&body.group_id, |it| it.leave(caller, leaving)).is_none() {
            self.leave_mixed(caller, &body.group_id, leaving);
        }
    }
}

impl Classic<'_, '_> {
    fn sync(&mut self, caller: &Caller, body: &SyncGroupRequest) -> Result<(), ErrorCode> {
        let id = &body.member_id;
        check_member(&self.group, id, body.group_instance_id.as_ref())?;
        require(body.generation_id == self.group.generation, IllegalGeneration)?;
        for (named, own) in
            [(&body.protocol_type, &self.group.protocol_type), (&body.protocol_name, &self.group.protocol)]
        {
            require(
                named.as_ref().zip(own.as_ref()).is_none_or(|(named, own)| named == own),
                InconsistentGroupProtocol,
            )?;
        }
        require(!self.is_preparing(), RebalanceInProgress)?;

        self.group.unsynced.remove(id);
        if self.group.unsynced.is_empty() {
            self.cancel(Timer::Sync);
        }
        if self.group.phase == Phase::Stable {
            self.model.answer(caller.call, synced(&self.group, id));
            return Ok(());
        }

        if let Some(earlier) = self.member(id).sync.replace(caller.call) {
            self.model.refuse(earlier, RebalanceInProgress);
        }
        if self.leads(id) {
            let given = body.assignments.iter().map(|it| (it.member_id.clone(), it.assignment.clone()));
            let assignments = SortedMap::from_iter(given);
            self.log(Then::Assign { group: self.id.clone(), generation: self.group.generation, assignments });
        }
        Ok(())
    }

    /// Hands out the leader's assignments once they are committed, unless the generation is over.
    pub fn assigned(
        &mut self,
        generation: i32,
        assignments: SortedMap<StrBytes, Bytes>,
        failure: Option<ErrorCode>,
    ) {
        if (self.group.phase, self.group.generation) != (Phase::Completing, generation) {
            return;
        }
        if let Some(error) = failure {
            self.refuse_syncs(client_error(error));
            return self.start_rebalance();
        }

        self.enter(Phase::Stable);
        for id in self.ids() {
            self.member(&id).assignment = assignments.get(&id).cloned().unwrap_or_default();
            if let Some(call) = self.member(&id).sync.take() {
                self.model.answer(call, synced(&self.group, &id));
                self.renew_session(&id);
            }
        }
    }

    fn heartbeat(&mut self, body: &HeartbeatRequest) -> Result<(), ErrorCode> {
        check_member(&self.group, &body.member_id, body.group_instance_id.as_ref())?;
        require(body.generation_id == self.group.generation, IllegalGeneration)?;
        self.renew_session(&body.member_id);
        require(!self.is_preparing(), RebalanceInProgress)
    }

    fn leave(&mut self, caller: &Caller, leaving: &[MemberIdentity]) {
        let mut errors = Vec::new();
        for MemberIdentity { member_id, group_instance_id: instance, .. } in leaving {
            let id = if member_id.is_empty() {
                instance.as_ref().and_then(|it| holder(&self.group, it)).cloned().ok_or(UnknownMemberId)
            } else if self.group.unused_ids.contains(member_id) {
                Ok(member_id.clone())
            } else {
                check_member(&self.group, member_id, instance.as_ref()).map(|()| member_id.clone())
            };
            errors.push(id.map(|id| self.remove(&id)).err());
        }

        self.once_empty = Then::Answer(caller.call, left(caller, leaving, &errors));
        if errors.contains(&None) && self.group.phase != Phase::Empty {
            self.rebalance();
        }
        if let Then::Answer(call, items) = std::mem::take(&mut self.once_empty) {
            self.model.answer(call, items);
        }
    }

    pub fn time_out(&mut self, timer: Timer) {
        match (timer, self.group.phase) {
            (Timer::Join, Phase::Preparing(Some(wait))) if wait.has_grown && wait.remaining > Span::ZERO => {
                let round = self.model.around.config.group_initial_rebalance_delay.min(wait.remaining);
                let next = InitialWait { round, remaining: wait.remaining - wait.round, has_grown: false };
                self.group.phase = Phase::Preparing(Some(next));
                self.set(Timer::Join, round);
            }
            (Timer::Join, Phase::Preparing(_)) => self.end_join_phase(),
            (Timer::Sync, Phase::Completing | Phase::Stable) if !self.group.unsynced.is_empty() => {
                self.group.unsynced.clone().iter().for_each(|id| self.remove(id));
                self.start_rebalance();
            }
            (Timer::Session(id), _) => self.end_session(&id),
            (Timer::Downgraded, Phase::Stable) if self.group.leader.is_none() => {
                self.ids().iter().for_each(|id| self.renew_session(id));
                self.start_rebalance();
            }
            _ => {}
        }
    }

    /// A member that waits for an answer cannot send heartbeats, so it stays unless it is new.
    fn end_session(&mut self, id: &StrBytes) {
        let is_silent =
            |member: &ClassicMemberFacts| member.is_new || (member.join.is_none() && member.sync.is_none());
        let is_evicted = self.group.members.get(id).is_some_and(is_silent);
        if !is_evicted && !self.group.unused_ids.contains(id) {
            return;
        }

        self.remove(id);
        if self.is_preparing() && self.have_all_joined() {
            self.end_join_phase();
        } else if is_evicted && !self.is_preparing() {
            self.start_rebalance();
        }
    }

    /// Reacts to a change among the members.
    pub fn rebalance(&mut self) {
        match self.group.phase {
            Phase::Preparing(None) if self.have_all_joined() => self.end_join_phase(),
            Phase::Preparing(_) => {}
            _ => self.start_rebalance(),
        }
    }

    pub fn start_rebalance(&mut self) {
        if self.group.phase == Phase::Completing {
            self.refuse_syncs(RebalanceInProgress);
        }
        self.group.unsynced.clear();
        self.cancel(Timer::Sync);

        if self.group.phase == Phase::Empty {
            let round = self.model.around.config.group_initial_rebalance_delay;
            let wait = InitialWait { round, remaining: self.rebalance_timeout() - round, has_grown: false };
            self.enter(Phase::Preparing(Some(wait)));
            self.set(Timer::Join, round);
        } else {
            self.enter(Phase::Preparing(None));
            self.set(Timer::Join, self.rebalance_timeout());
            self.rebalance();
        }
    }

    /// Forms the next generation from those who have joined, and the static members.
    fn end_join_phase(&mut self) {
        self.cancel(Timer::Join);
        for id in self.ids() {
            if matches!(self.member(&id), ClassicMemberFacts { join: None, instance_id: None, .. }) {
                self.remove(&id);
            }
        }

        let has_joined = |id: &&StrBytes| self.group.members.get(*id).is_some_and(|it| it.join.is_some());
        match self.group.leader.iter().chain(self.group.members.keys()).find(has_joined) {
            Some(leader) => self.group.leader = Some(leader.clone()),
            None if self.group.members.is_empty() => {}
            None => return self.set(Timer::Join, self.rebalance_timeout().max(Span::from_millis(1))),
        }

        self.group.generation += 1;
        self.group.protocol = elected_protocol(&self.group);
        self.group.subscribed = subscribed_topics(&self.group);
        self.group.unsynced = self.group.members.keys().cloned().collect();
        if self.group.members.is_empty() {
            self.enter(Phase::Empty);
            let then = std::mem::take(&mut self.once_empty);
            return self.log(then);
        }

        self.enter(Phase::Completing);
        for id in self.ids() {
            self.member(&id).is_new = false;
            if let Some((call, _)) = self.member(&id).join.take() {
                self.model.answer(call, self.joined(&id, false));
            }
            self.renew_session(&id);
        }
        self.set(Timer::Sync, self.rebalance_timeout());
    }

    pub fn remove(&mut self, id: &StrBytes) {
        self.refuse_member(id, UnknownMemberId);
        self.cancel(Timer::Session(id.clone()));
        self.group.unused_ids.remove(id);
        self.group.unsynced.remove(id);
        if self.group.members.remove(id).is_some() && self.leads(id) {
            self.group.leader = self.group.members.keys().next().cloned();
        }
    }

    /// Fails a member's waiting requests, and returns true if it had any.
    pub fn refuse_member(&mut self, id: &StrBytes, error: ErrorCode) -> bool {
        let Some(member) = self.group.members.get_mut(id) else { return false };
        let calls = [member.join.take().map(|(call, _)| call), member.sync.take()];
        calls.iter().flatten().for_each(|call| self.model.refuse(*call, error));
        calls != [None, None]
    }

    pub fn refuse_all(&mut self, error: ErrorCode) {
        for id in self.ids() {
            if self.refuse_member(&id, error) {
                self.renew_session(&id);
            }
        }
    }

    fn refuse_syncs(&mut self, error: ErrorCode) {
        for id in self.ids() {
            self.member(&id).assignment = Bytes::new();
            if let Some(call) = self.member(&id).sync.take() {
                self.model.refuse(call, error);
                self.renew_session(&id);
            }
        }
    }

    /// Writes the group as it is.
    pub fn log(&mut self, then: Then) {
        let mut written = self.group.clone();
        if let Then::Assign { assignments, .. } = &then {
            for (id, member) in &mut written.members {
                member.assignment = assignments.get(id).cloned().unwrap_or_default();
            }
        }
        if self.model.write(then).is_some() {
            self.group.logged = Some((self.group.generation, self.group.members.len()));
            self.model.remember(self.id, written);
        }
    }

    pub fn renew_session(&mut self, id: &StrBytes) {
        if let Some(member) = self.group.members.get(id) {
            self.set(Timer::Session(id.clone()), millis(member.session_timeout_ms));
        }
    }

    pub fn set(&mut self, timer: Timer, after: Span) {
        self.model.set_timer(TimerFacts::Classic(self.id.clone(), timer), after);
    }

    pub fn cancel(&mut self, timer: Timer) {
        self.model.cancel_timer(&TimerFacts::Classic(self.id.clone(), timer));
    }

    pub fn member(&mut self, id: &StrBytes) -> &mut ClassicMemberFacts {
        self.group.members.get_mut(id).expect("the id is a member's")
    }

    pub fn ids(&self) -> Vec<StrBytes> {
        self.group.members.keys().cloned().collect()
    }

    pub fn leads(&self, id: &StrBytes) -> bool {
        self.group.leader.as_ref() == Some(id)
    }

    pub fn is_preparing(&self) -> bool {
        matches!(self.group.phase, Phase::Preparing(_))
    }

    fn enter(&mut self, phase: Phase) {
        self.group.phase = phase;
        self.group.since_ms = Some(self.model.around.now.wall_ms);
    }

    fn have_all_joined(&self) -> bool {
        self.group.unused_ids.is_empty() && self.group.members.values().all(|member| member.join.is_some())
    }

    fn rebalance_timeout(&self) -> Span {
        millis(self.group.members.values().map(|member| member.rebalance_timeout_ms).max().unwrap_or(0))
    }
}

pub(super) fn check_member(
    group: &ClassicFacts,
    id: &StrBytes,
    instance: Option<&StrBytes>,
) -> Result<(), ErrorCode> {
    match instance {
        Some(instance) => require(holder(group, instance).ok_or(UnknownMemberId)? == id, FencedInstanceId),
        None => require(group.members.contains_key(id), UnknownMemberId),
    }
}

/// Returns the id of the member that has an instance id.
pub(super) fn holder<'g>(group: &'g ClassicFacts, instance: &StrBytes) -> Option<&'g StrBytes> {
    group.members.iter().find(|(_, member)| member.instance_id.as_ref() == Some(instance)).map(|(id, _)| id)
}

pub(super) fn has_consumers(group: &ClassicFacts) -> bool {
    group.protocol_type.as_deref() == Some(CONSUMER)
}

pub(super) fn all_support(group: &ClassicFacts, protocol: &StrBytes) -> bool {
    group.members.values().all(|member| member.protocols.iter().any(|(name, _)| name == protocol))
}

/// Each member votes for the first of its assignors that all support. A tie goes to the smaller name.
pub(super) fn elected_protocol(group: &ClassicFacts) -> Option<StrBytes> {
    let vote = |member: &ClassicMemberFacts| {
        member.protocols.iter().map(|(name, _)| name).find(|name| all_support(group, name)).cloned()
    };
    let votes = Vec::from_iter(group.members.values().filter_map(vote));
    let against = |name: &StrBytes| votes.iter().filter(|vote| *vote != name).count();
    votes.iter().min_by_key(|name| (against(name), *name)).cloned()
}

/// Returns a member's metadata for the group's assignor.
pub(super) fn metadata_of(group: &ClassicFacts, member: &ClassicMemberFacts) -> Bytes {
    let own = member.protocols.iter().find(|(name, _)| Some(name) == group.protocol.as_ref());
    own.map(|(_, metadata)| metadata.clone()).unwrap_or_default()
}

pub(super) fn subscribed_topics(group: &ClassicFacts) -> Option<SortedSet<StrBytes>> {
    let mut topics = has_consumers(group).then(SortedSet::new)?;
    for member in group.members.values() {
        topics.extend(embedded::topics(&metadata_of(group, member))?.into_iter().map(|name| name.0));
    }
    Some(topics)
}

fn synced(group: &ClassicFacts, id: &StrBytes) -> Vec<Item> {
    let head = Subject::Request.ok().text("type", &group.protocol_type).text("protocol", &group.protocol);
    vec![head.bytes("assignment", &group.members[id].assignment)]
}

/// Returns the answer to a LeaveGroup. Before version 3 it has room for one error.
pub(super) fn left(caller: &Caller, leaving: &[MemberIdentity], errors: &[Option<ErrorCode>]) -> Vec<Item> {
    if caller.version < 3 {
        return vec![Subject::Request.result(errors[0])];
    }
    let members = leaving.iter().zip(errors).map(|(member, error)| {
        Subject::member(&StrBytes::new(), &member.member_id)
            .result(*error)
            .text("instance", &member.group_instance_id)
    });
    members.chain([Subject::Request.ok()]).collect()
}
