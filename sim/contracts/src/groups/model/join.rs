//! JoinGroup in a classic group (KIP-345, KIP-389, KIP-394, KIP-814).

use bytes::Bytes;
use trial_coordinator::group::inspect::{
    ClassicFacts, ClassicMemberFacts, ClassicPhase as Phase, ClassicTimer as Timer, GroupFacts,
};
use trial_node::{KafkaFault, Span};
use trial_wire::ErrorCode::{self, *};
use trial_wire::messages::JoinGroupRequest;
use trial_wire::{StrBytes, TopicName};

use super::classic::{Classic, all_support, check_member, elected_protocol, holder, metadata_of};
use super::{Caller, Model, STRING_BYTES_MAX, Then, client_error, embedded, is_at_most, millis, require};
use crate::groups::answer::{Item, Partitions, Subject, id_required};

/// The session of a member that waits for its first generation.
const FIRST_SESSION: Span = Span::from_secs(300);
/// A member id is a name, a hyphen and a UUID.
const ID_SUFFIX_BYTES: usize = 37;

/// The replacement of a static member in a stable group, which holds only if its record is committed.
#[derive(Clone)]
pub(super) struct Replacement {
    pub group: StrBytes,
    old_id: StrBytes,
    new_id: StrBytes,
    old: ClassicMemberFacts,
    old_leader: Option<StrBytes>,
}

impl Model<'_> {
    pub(super) fn join(&mut self, caller: &Caller, body: &JoinGroupRequest) {
        let result = self.check_join(caller, body).and_then(|()| {
            self.in_classic(&body.group_id, |it| it.join(caller, body)).unwrap_or_else(|| {
                match self.consumer_group(&body.group_id).filter(|group| !group.members.is_empty()) {
                    Some(group) => self.join_mixed(caller, body, &group),
                    None => self.create_classic(caller, body),
                }
            })
        });
        if let Err(error) = result {
            self.refuse(caller.call, error);
        }
    }

    fn check_join(&self, caller: &Caller, body: &JoinGroupRequest) -> Result<(), ErrorCode> {
        require(!body.group_id.is_empty(), InvalidGroupId)?;

        let names =
            body.group_instance_id.iter().chain([&caller.client_id]).map(|it| it.len() + ID_SUFFIX_BYTES);
        let protocols = body.protocols.iter().map(|protocol| protocol.name.len());
        let others = [body.group_id.len(), body.member_id.len(), body.protocol_type.len()];
        require(names.chain(protocols).chain(others).all(|bytes| bytes <= STRING_BYTES_MAX), InvalidRequest)?;

        let config = self.around.config;
        let allowed = config.group_min_session_timeout..=config.group_max_session_timeout;
        require(allowed.contains(&millis(body.session_timeout_ms)), InvalidSessionTimeout)
    }

    /// Writes an empty group, in place of an empty KIP-848 group if there is one. The join goes on after the commit.
    fn create_classic(&mut self, caller: &Caller, body: &JoinGroupRequest) -> Result<(), ErrorCode> {
        require(body.member_id.is_empty(), UnknownMemberId)?;
        require(!body.protocol_type.is_empty() && !body.protocols.is_empty(), InconsistentGroupProtocol)?;

        if self.write(Then::Join(caller.clone(), body.clone())).is_some() {
            let since_ms = Some(self.around.now.wall_ms);
            let group = ClassicFacts { since_ms, logged: Some((0, 0)), ..ClassicFacts::default() };
            self.remove_group(&body.group_id);
            self.facts.groups.insert(body.group_id.0.clone(), GroupFacts::Classic(group));
        }
        Ok(())
    }
}

impl Classic<'_, '_> {
    fn join(&mut self, caller: &Caller, body: &JoinGroupRequest) -> Result<(), ErrorCode> {
        let id = &body.member_id;
        let instance = body.group_instance_id.as_ref();
        if !self.has_room_for(id) {
            self.remove(id);
            return Err(GroupMaxSizeReached);
        }
        let fits = match self.group.phase {
            Phase::Empty => !body.protocol_type.is_empty(),
            _ => self.group.protocol_type.as_ref() == Some(&body.protocol_type),
        };
        require(
            fits && body.protocols.iter().any(|it| all_support(&self.group, &it.name)),
            InconsistentGroupProtocol,
        )?;

        if id.is_empty() {
            self.join_without_id(caller, body);
        } else if instance.is_none() && self.group.unused_ids.contains(id) {
            self.admit(id.clone(), caller, body);
        } else if let Some(instance) = instance.filter(|it| self.group.offered_ids.get(*it) == Some(id)) {
            self.group.offered_ids.remove(instance);
            self.admit(id.clone(), caller, body);
        } else {
            check_member(&self.group, id, instance)?;
            self.rejoin(caller, body);
        }
        Ok(())
    }

    /// During the join phase, the places go to those who come first.
    fn has_room_for(&self, id: &StrBytes) -> bool {
        let has_place = |member: &ClassicMemberFacts| !self.is_preparing() || member.join.is_some();
        let others = self.group.members.values().filter(|member| has_place(member)).count();
        self.group.members.get(id).is_some_and(has_place)
            || is_at_most(others + 1, self.model.around.config.group_max_size)
    }

    fn join_without_id(&mut self, caller: &Caller, body: &JoinGroupRequest) {
        let ClassicFacts { members, unused_ids, offered_ids, .. } = &self.group;
        let id = self.model.drawn_id(self.id, |id| {
            members.contains_key(id) || unused_ids.contains(id) || offered_ids.values().any(|it| it == id)
        });

        let asks_successors = !self.model.around.config.behavior.has(KafkaFault::LateJoin);
        match &body.group_instance_id {
            Some(instance) if asks_successors && holder(&self.group, instance).is_some() => {
                self.group.offered_ids.entry(instance.clone()).or_insert(id);
            }
            None if caller.version >= 4 => {
                self.set(Timer::Session(id.clone()), millis(body.session_timeout_ms));
                self.group.unused_ids.insert(id);
            }
            _ => return self.admit(id, caller, body),
        }
        self.model.answer(caller.call, id_required(true));
    }

    /// Adds a member, or puts it in the place of the one that has its instance id.
    fn admit(&mut self, id: StrBytes, caller: &Caller, body: &JoinGroupRequest) {
        if let Some(old_id) = body.group_instance_id.as_ref().and_then(|it| holder(&self.group, it)) {
            return self.replace(old_id.clone(), id, caller, body);
        }

        if let Phase::Preparing(Some(wait)) = &mut self.group.phase {
            wait.has_grown = true;
        }
        self.group.protocol_type = Some(body.protocol_type.clone());
        self.group.leader.get_or_insert_with(|| id.clone());
        self.group.unused_ids.remove(&id);

        let member = ClassicMemberFacts {
            instance_id: body.group_instance_id.clone(),
            client_id: caller.client_id.clone(),
            is_new: true,
            ..ClassicMemberFacts::default()
        };
        self.group.members.insert(id.clone(), member);
        self.wait_to_join(&id, caller, body);
        self.set(Timer::Session(id), FIRST_SESSION);
        self.rebalance();
    }

    /// A member with nothing new only gets its answer again. The leader of a stable group always starts a rebalance.
    fn rejoin(&mut self, caller: &Caller, body: &JoinGroupRequest) {
        let id = &body.member_id;
        let is_unchanged = self.member(id).protocols == protocols_of(body);
        let is_retry = match self.group.phase {
            Phase::Completing => is_unchanged,
            Phase::Stable => is_unchanged && !self.leads(id),
            Phase::Empty | Phase::Preparing(_) => false,
        };

        if is_retry {
            self.model.answer(caller.call, self.joined(id, false));
        } else {
            self.wait_to_join(id, caller, body);
            self.rebalance();
        }
    }

    fn wait_to_join(&mut self, id: &StrBytes, caller: &Caller, body: &JoinGroupRequest) {
        let member = self.member(id);
        member.protocols = protocols_of(body);
        member.session_timeout_ms = body.session_timeout_ms;
        member.rebalance_timeout_ms = rebalance_timeout_ms(body);
        if let Some((earlier, _)) = member.join.replace((caller.call, caller.version)) {
            self.model.refuse(earlier, RebalanceInProgress);
        }
    }

    /// A stable group needs no rebalance for this, unless its assignor would change.
    fn replace(&mut self, old_id: StrBytes, new_id: StrBytes, caller: &Caller, body: &JoinGroupRequest) {
        let old = self.member(&old_id).clone();
        let old_leader = self.group.leader.clone();
        self.rename(&old_id, &new_id);
        self.wait_to_join(&new_id, caller, body);
        self.renew_session(&new_id);

        let stays = self.group.phase == Phase::Stable && elected_protocol(&self.group) == self.group.protocol;
        if stays && !self.inherits_rebalance(&new_id, &old) {
            self.log(Then::Replace(Replacement { group: self.id.clone(), old_id, new_id, old, old_leader }));
        } else {
            self.rebalance();
        }
    }

    /// Returns true if the old process owed a rebalance for a partition without an owner. Kafka does not look.
    fn inherits_rebalance(&self, id: &StrBytes, old: &ClassicMemberFacts) -> bool {
        let metadata = self.model.around.metadata;
        let looks = !self.model.around.config.behavior.has(KafkaFault::RestartSkipsRebalance);
        let Some(before) = embedded::subscription(&metadata_of(&self.group, old)).filter(|_| looks) else {
            return false;
        };

        let assignments = self.group.members.values().filter_map(|it| embedded::assignment(&it.assignment));
        let assigned = Partitions::from_iter(assignments.flat_map(|it| embedded::with_ids(&it, metadata)));
        let whole = |name: &StrBytes| {
            let name = TopicName(name.clone());
            let indexes = Vec::from_iter(0..metadata.partition_count(&name).unwrap_or(0));
            (name, indexes)
        };
        let subscribed =
            embedded::with_ids(&self.group.subscribed.iter().flatten().map(whole).collect(), metadata);

        let owned = embedded::with_ids(&before.owned, metadata);
        subscribed.difference(&assigned).any(|orphan| self.leads(id) || owned.contains(orphan))
    }

    pub(super) fn replaced(&mut self, replacement: Replacement, failure: Option<ErrorCode>) {
        let Replacement { old_id, new_id, old, old_leader, .. } = replacement;
        let Some((call, version)) = self.group.members.get_mut(&new_id).and_then(|it| it.join.take()) else {
            return;
        };

        if let Some(error) = failure {
            self.model.refuse(call, client_error(error));
            self.rename(&new_id, &old_id);
            let member = self.member(&old_id);
            member.protocols = old.protocols;
            member.session_timeout_ms = old.session_timeout_ms;
            member.rebalance_timeout_ms = old.rebalance_timeout_ms;
            return self.renew_session(&old_id);
        }

        // A leader must not assign now. One that cannot be told so is made to believe that another leads.
        let answer = match self.leads(&new_id) {
            true if version < 9 => vec![self.head(&new_id, old_leader.as_ref(), false)],
            leads => self.joined(&new_id, leads),
        };
        self.model.answer(call, answer);
        self.renew_session(&new_id);
    }

    fn rename(&mut self, from: &StrBytes, to: &StrBytes) {
        self.refuse_member(from, FencedInstanceId);
        self.cancel(Timer::Session(from.clone()));

        let member = self.group.members.remove(from).unwrap_or_default();
        self.group.members.insert(to.clone(), member);
        if self.group.unsynced.remove(from) {
            self.group.unsynced.insert(to.clone());
        }
        if self.leads(from) {
            self.group.leader = Some(to.clone());
        }
    }

    /// Returns the answer to a successful join. Only the leader learns of the other members.
    pub(super) fn joined(&self, id: &StrBytes, skips_assignment: bool) -> Vec<Item> {
        let members = self.group.members.iter().filter(|_| self.leads(id)).map(|(id, member)| {
            let item = Subject::member(&StrBytes::new(), id).ok().text("instance", &member.instance_id);
            item.bytes("metadata", &metadata_of(&self.group, member))
        });
        members.chain([self.head(id, self.group.leader.as_ref(), skips_assignment)]).collect()
    }

    fn head(&self, id: &StrBytes, leader: Option<&StrBytes>, skips_assignment: bool) -> Item {
        Subject::Request
            .ok()
            .text("member", id)
            .number("generation", self.group.generation)
            .text("type", &self.group.protocol_type)
            .text("protocol", &self.group.protocol)
            .text("leader", leader)
            .number("skips assignment", skips_assignment)
    }
}

pub(super) fn protocols_of(body: &JoinGroupRequest) -> Vec<(StrBytes, Bytes)> {
    body.protocols.iter().map(|it| (it.name.clone(), it.metadata.clone())).collect()
}

/// Version 0 has only the session timeout.
pub(super) fn rebalance_timeout_ms(body: &JoinGroupRequest) -> i32 {
    if body.rebalance_timeout_ms < 0 { body.session_timeout_ms } else { body.rebalance_timeout_ms }
}
