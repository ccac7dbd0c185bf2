//! Describes, lists and deletes groups (KIP-229, KIP-518, KIP-1043, KIP-1099).

use bytes::Bytes;
use trial_coordinator::group::inspect::{
    ClassicFacts, ClassicPhase as Phase, ConsumerFacts, GroupFacts, Progress,
};
use trial_sorted::SortedSet;
use trial_wire::ErrorCode::*;
use trial_wire::StrBytes;
use trial_wire::messages::{
    ConsumerGroupDescribeRequest, DeleteGroupsRequest, DescribeGroupsRequest, ListGroupsRequest,
};

use super::assignment::assignor;
use super::classic::metadata_of;
use super::embedded::CONSUMER;
use super::offsets::is_empty;
use super::{Caller, Model, Then, require};
use crate::groups::answer::{Item, Partitions, Subject, Value};

impl Model<'_> {
    pub(super) fn describe(&mut self, caller: &Caller, body: &DescribeGroupsRequest) {
        let mut items = Vec::new();
        for id in body.groups.iter().filter(|id| self.owns(id)) {
            let subject = Subject::Group(id.0.clone());
            match self.facts.groups.get(&id.0) {
                Some(GroupFacts::Classic(group)) => items.extend(classic_description(id, group)),
                _ if caller.version >= 6 => items.push(subject.result(Some(GroupIdNotFound))),
                _ => items.push(subject.ok().word("state", "Dead").word("type", "").word("protocol", "")),
            }
        }
        self.read(caller, items);
    }

    pub(super) fn describe_consumers(&mut self, caller: &Caller, body: &ConsumerGroupDescribeRequest) {
        let mut items = Vec::new();
        for id in body.group_ids.iter().filter(|id| self.owns(id)) {
            let error = if id.is_empty() { InvalidGroupId } else { GroupIdNotFound };
            match self.facts.groups.get(&id.0) {
                Some(GroupFacts::Consumer(group)) => items.extend(self.consumer_description(id, group)),
                _ => items.push(Subject::Group(id.0.clone()).result(Some(error))),
            }
        }
        self.read(caller, items);
    }

    fn consumer_description(&self, id: &StrBytes, group: &ConsumerFacts) -> Vec<Item> {
        let existing = |partitions: Option<&Partitions>| {
            let all = partitions.into_iter().flatten().copied();
            Value::Partitions(Some(
                all.filter(|it| self.around.metadata.topic_name(it.topic_id).is_some()).collect(),
            ))
        };
        let members = group.members.iter().map(|(member_id, member)| {
            Subject::member(id, member_id)
                .ok()
                .text("instance", &member.instance_id)
                .text("rack", &member.rack_id)
                .text("client", &member.client_id)
                .number("epoch", member.standing.epoch)
                .with("topics", Value::Names(member.topics.iter().map(|name| name.0.clone()).collect()))
                .text("regex", &member.regex)
                .with("assignment", existing(Some(&member.standing.assigned)))
                .with("target", existing(group.targets.get(member_id)))
                .number("type", member.classic.is_none())
        });

        let assignor = assignor(group, &self.around.config.group_consumer_assignors).to_owned().into();
        let head =
            Subject::Group(id.clone()).ok().word("state", consumer_state(group)).number("epoch", group.epoch);
        members
            .chain([head.number("target epoch", group.target_epoch).with("assignor", Value::Text(assignor))])
            .collect()
    }

    pub(super) fn list(&mut self, caller: &Caller, body: &ListGroupsRequest) {
        let admits = |filter: &[StrBytes], name: &str| {
            filter.is_empty() || filter.iter().any(|it| it.trim().to_lowercase() == name.to_lowercase())
        };

        let mut items = Vec::new();
        for (id, group) in &self.facts.groups {
            let (kind, state, protocol_type) = match group {
                GroupFacts::Classic(it) => ("classic", classic_state(it), it.protocol_type.clone()),
                GroupFacts::Consumer(it) => {
                    (CONSUMER, consumer_state(it), Some(StrBytes::from_static_str(CONSUMER)))
                }
            };
            if admits(&body.states_filter, state) && admits(&body.types_filter, kind) {
                let item = Subject::Group(id.clone()).ok().word("state", state).word("kind", kind);
                items.push(item.text("type", &protocol_type));
            }
        }
        self.read(caller, items);
    }

    pub(super) fn delete_groups(&mut self, caller: &Caller, body: &DeleteGroupsRequest) {
        let mut items = Vec::new();
        let mut doomed = Vec::new();
        for id in SortedSet::from_iter(body.groups_names.iter().filter(|id| self.owns(id))) {
            let group = self.facts.groups.get(&id.0).ok_or(GroupIdNotFound);
            let result = group.and_then(|group| require(is_empty(group), NonEmptyGroup));
            items.push(Subject::Group(id.0.clone()).result(result.err()));
            doomed.extend(result.is_ok().then_some(&id.0));
        }

        if doomed.is_empty() {
            self.read(caller, items);
        } else if self.remove_offsets(|key| doomed.contains(&&key.group), Then::Answer(caller.call, items)) {
            doomed.iter().for_each(|id| self.remove_group(id));
        }
    }
}

/// Only a stable group shows its assignor and the metadata for it.
fn classic_description(id: &StrBytes, group: &ClassicFacts) -> Vec<Item> {
    let is_stable = group.phase == Phase::Stable;
    let members = group.members.iter().map(|(member_id, member)| {
        let metadata = if is_stable { metadata_of(group, member) } else { Bytes::new() };
        let item = Subject::member(id, member_id).ok().text("instance", &member.instance_id);
        item.text("client", &member.client_id)
            .bytes("metadata", &metadata)
            .bytes("assignment", &member.assignment)
    });

    let head = Subject::Group(id.clone())
        .ok()
        .word("state", classic_state(group))
        .text("type", &group.protocol_type);
    members.chain([head.text("protocol", group.protocol.as_ref().filter(|_| is_stable))]).collect()
}

fn classic_state(group: &ClassicFacts) -> &'static str {
    match group.phase {
        Phase::Empty => "Empty",
        Phase::Preparing(_) => "PreparingRebalance",
        Phase::Completing => "CompletingRebalance",
        Phase::Stable => "Stable",
    }
}

fn consumer_state(group: &ConsumerFacts) -> &'static str {
    let mut standings = group.members.values().map(|member| &member.standing);
    if group.members.is_empty() {
        "Empty"
    } else if group.target_epoch < group.epoch {
        "Assigning"
    } else if standings.all(|it| (it.progress, it.epoch) == (Progress::Stable, group.target_epoch)) {
        "Stable"
    } else {
        "Reconciling"
    }
}
