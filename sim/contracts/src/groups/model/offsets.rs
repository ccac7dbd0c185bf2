//! Commits, reads, deletes and expires offsets (KIP-211, KIP-447, KIP-496, KIP-848).

use trial_coordinator::Marker;
use trial_coordinator::group::inspect::{
    ClassicFacts, ClassicPhase as Phase, ConsumerFacts, GroupFacts, OffsetFacts, OffsetKey,
};
use trial_node::{KafkaFault, KafkaVersion, Offset, ProducerId, TopicIdPartition};
use trial_sorted::SortedSet;
use trial_wire::ErrorCode::{self, *};
use trial_wire::messages::{
    OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, TxnOffsetCommitRequest,
};
use trial_wire::{StrBytes, TopicName};

use super::assignment::subscribes;
use super::classic::{check_member, has_consumers};
use super::{Caller, Model, STRING_BYTES_MAX, Then, is_at_most, require};
use crate::groups::answer::{Item, Subject};

/// The sender of a commit.
struct Committer<'a> {
    id: &'a StrBytes,
    instance: Option<&'a StrBytes>,
    epoch: i32,
    /// The existing partitions that it commits for. `None` before Kafka 4.3, where only the epoch counts.
    partitions: Option<Vec<TopicIdPartition>>,
}

/// The partitions that a request asks for, or `None` for all that have an offset.
type Wanted<'a> = Option<Vec<(&'a TopicName, &'a Vec<i32>)>>;

/// Reads the offsets of either kind of commit.
macro_rules! offsets_of {
    ($body:expr, $producer:expr, $now_ms:expr, $expires_ms:expr) => {
        Vec::from_iter($body.topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|it| {
                let (group, topic) = ($body.group_id.0.clone(), topic.name.0.clone());
                let offset = OffsetFacts {
                    record: Offset::ZERO,
                    offset: it.committed_offset,
                    leader_epoch: it.committed_leader_epoch,
                    metadata: it.committed_metadata.clone().unwrap_or_default(),
                    committed_ms: $now_ms,
                    expires_ms: $expires_ms,
                };
                (OffsetKey { group, topic, partition: it.partition_index, producer: $producer }, offset)
            })
        }))
    };
}

impl Committer<'_> {
    fn is_anonymous(&self) -> bool {
        self.epoch < 0 && self.id.is_empty() && self.instance.is_none()
    }

    fn check_classic(&self, group: &ClassicFacts) -> Result<(), ErrorCode> {
        if self.epoch < 0 && group.phase == Phase::Empty {
            return Ok(());
        }
        check_member(group, self.id, self.instance)?;
        require(self.epoch == group.generation, IllegalGeneration)
    }

    fn check_consumer(&self, group: &ConsumerFacts, knows_epochs: bool) -> Result<(), ErrorCode> {
        if self.epoch < 0 && group.members.is_empty() {
            return Ok(());
        }
        let member = group.members.get(self.id).ok_or(UnknownMemberId)?;
        require(knows_epochs || member.classic.is_some(), UnsupportedVersion)?;

        // KIP-1251: an older epoch will do for partitions that the member has held since.
        let has_held = |it| member.standing.since.get(it).is_some_and(|since| *since <= self.epoch);
        let may_lag = self.partitions.as_ref().is_some_and(|partitions| partitions.iter().all(has_held));
        if may_lag && self.epoch < member.standing.epoch {
            Ok(())
        } else {
            check_epoch(group, self.id, self.epoch)
        }
    }
}

impl Model<'_> {
    pub(super) fn commit(&mut self, caller: &Caller, body: &OffsetCommitRequest) {
        let epoch = body.generation_id_or_member_epoch;
        let now_ms = self.around.now.wall_ms;
        let expires_ms =
            (body.retention_time_ms != -1).then(|| now_ms.saturating_add(body.retention_time_ms));
        let offsets = offsets_of!(body, None, now_ms, expires_ms);

        let partitions = self.committed_partitions(&offsets);
        let from =
            Committer { id: &body.member_id, instance: body.group_instance_id.as_ref(), epoch, partitions };
        let verdict = match self.facts.groups.get(&body.group_id.0) {
            _ if body.group_id.len() > STRING_BYTES_MAX => Err(InvalidGroupId),
            None => require(epoch < 0, if caller.version >= 9 { GroupIdNotFound } else { IllegalGeneration }),
            Some(GroupFacts::Consumer(group)) => from.check_consumer(group, caller.version >= 9),
            Some(GroupFacts::Classic(group)) => {
                from.check_classic(group).and(require(group.phase != Phase::Completing, RebalanceInProgress))
            }
        };
        if verdict.is_ok() {
            self.in_classic(&body.group_id, |it| it.renew_session(&body.member_id));
        }
        self.write_offsets(caller, verdict, offsets);
    }

    /// Before KIP-447 a producer named no member, and that is still allowed.
    pub(super) fn commit_in_transaction(&mut self, caller: &Caller, body: &TxnOffsetCommitRequest) {
        let producer = Some(ProducerId(body.producer_id.0));
        let now_ms = self.around.now.wall_ms;
        let offsets = offsets_of!(body, producer, now_ms, None);

        let from = Committer {
            id: &body.member_id,
            instance: body.group_instance_id.as_ref(),
            epoch: body.generation_id,
            partitions: self.committed_partitions(&offsets),
        };
        let verdict = match self.facts.groups.get(&body.group_id.0) {
            _ if body.group_id.len() > STRING_BYTES_MAX => Err(InvalidGroupId),
            None => require(from.epoch < 0, IllegalGeneration),
            Some(GroupFacts::Classic(_)) if from.is_anonymous() => Ok(()),
            Some(GroupFacts::Classic(group)) => from.check_classic(group),
            Some(GroupFacts::Consumer(_)) if from.is_anonymous() && from.epoch == -1 => Ok(()),
            Some(GroupFacts::Consumer(group)) => from
                .check_consumer(group, true)
                .map_err(|it| if it == StaleMemberEpoch { IllegalGeneration } else { it }),
        };
        self.write_offsets(caller, verdict, offsets);
    }

    fn committed_partitions(&self, offsets: &[(OffsetKey, OffsetFacts)]) -> Option<Vec<TopicIdPartition>> {
        let existing = offsets.iter().filter_map(|(key, _)| {
            self.check_partition(&key.topic, key.partition).ok()?;
            let topic_id = self.around.metadata.topic_id(&TopicName(key.topic.clone()))?;
            Some(TopicIdPartition { topic_id, partition: key.partition })
        });
        self.is_from(KafkaVersion::V4_3).then(|| existing.collect())
    }

    fn write_offsets(
        &mut self,
        caller: &Caller,
        verdict: Result<(), ErrorCode>,
        offsets: Vec<(OffsetKey, OffsetFacts)>,
    ) {
        let mut items = Vec::new();
        let mut accepted = Vec::new();
        for (key, offset) in offsets {
            let bytes = offset.metadata.len();
            let fits =
                bytes <= STRING_BYTES_MAX && is_at_most(bytes, self.around.config.offset_metadata_max_bytes);
            let result = self
                .check_partition(&key.topic, key.partition)
                .and(verdict)
                .and(require(fits, OffsetMetadataTooLarge));
            items.push(Subject::partition(&StrBytes::new(), &key.topic, key.partition).result(result.err()));
            accepted.extend(result.is_ok().then_some((key, offset)));
        }
        if accepted.is_empty() {
            return self.answer(caller.call, items);
        }

        let Some(end) = self.write(Then::Answer(caller.call, items)) else { return };
        for (record, (key, offset)) in (end.0 - accepted.len() as i64..).zip(accepted) {
            self.facts
                .groups
                .entry(key.group.clone())
                .or_insert_with(|| GroupFacts::Classic(ClassicFacts::default()));
            self.facts.open_transactions.extend(key.producer.map(|producer| (key.group.clone(), producer)));
            self.facts.offsets.insert(key, OffsetFacts { record: Offset(record), ..offset });
        }
    }

    /// Of two offsets for a partition, the later record wins, whenever its transaction ends.
    pub(super) fn end_transaction(&mut self, marker: Marker) {
        self.facts.open_transactions.retain(|(_, producer)| *producer != marker.producer_id);
        let pending = self.facts.offsets.extract_if(.., |key, _| key.producer == Some(marker.producer_id));
        for (key, offset) in Vec::from_iter(pending).into_iter().filter(|_| marker.commit) {
            let key = OffsetKey { producer: None, ..key };
            if self.facts.offsets.get(&key).is_none_or(|committed| committed.record < offset.record) {
                self.facts.offsets.insert(key, offset);
            }
        }
    }

    pub(super) fn fetch_offsets(&mut self, caller: &Caller, body: &OffsetFetchRequest) {
        let mut items = Vec::new();
        if caller.version < 8 {
            let wanted = body
                .topics
                .as_ref()
                .map(|it| it.iter().map(|it| (&it.name, &it.partition_indexes)).collect());
            items = self.fetched((&body.group_id, &StrBytes::new()), wanted, body.require_stable);
        }

        for asked in body.groups.iter().filter(|asked| self.owns(&asked.group_id)) {
            let id = &asked.group_id.0;
            let verdict = match (self.facts.groups.get(id), &asked.member_id) {
                (Some(GroupFacts::Consumer(group)), Some(member)) => {
                    check_epoch(group, member, asked.member_epoch)
                }
                (Some(GroupFacts::Consumer(_)), None) => require(asked.member_epoch < 0, UnknownMemberId),
                _ => Ok(()),
            };
            let wanted = asked
                .topics
                .as_ref()
                .map(|it| it.iter().map(|it| (&it.name, &it.partition_indexes)).collect());
            match verdict {
                Ok(()) => items.extend(self.fetched((id, id), wanted, body.require_stable)),
                Err(error) => items.push(Subject::Group(id.clone()).result(Some(error))),
            }
        }
        self.read(caller, items);
    }

    /// `label` is the group's id as the response has it.
    fn fetched(
        &self,
        (group, label): (&StrBytes, &StrBytes),
        wanted: Wanted<'_>,
        is_stable: bool,
    ) -> Vec<Item> {
        let keys: Vec<_> = match wanted {
            Some(topics) => topics
                .iter()
                .flat_map(|(topic, indexes)| indexes.iter().map(|it| key(group, topic, *it)))
                .collect(),
            None => self
                .facts
                .offsets
                .keys()
                .filter(|it| it.group == *group && it.producer.is_none())
                .cloned()
                .collect(),
        };

        let partitions = keys.iter().map(|key| {
            let is_unstable = is_stable && self.is_pending(key);
            let found = self.facts.offsets.get(key).filter(|_| !is_unstable);
            Subject::partition(label, &key.topic, key.partition)
                .result(is_unstable.then_some(UnstableOffsetCommit))
                .number("offset", found.map_or(-1, |it| it.offset))
                .number("leader epoch", found.map_or(-1, |it| it.leader_epoch))
                .text("metadata", found.map(|it| &it.metadata))
        });
        partitions.chain([Subject::Group(label.clone()).ok()]).collect()
    }

    pub(super) fn delete_offsets(&mut self, caller: &Caller, body: &OffsetDeleteRequest) {
        let group = match self.facts.groups.get(&body.group_id.0) {
            _ if body.group_id.is_empty() => return self.refuse(caller.call, InvalidGroupId),
            None => return self.refuse(caller.call, GroupIdNotFound),
            Some(GroupFacts::Classic(group)) if group.phase != Phase::Empty && !has_consumers(group) => {
                return self.refuse(caller.call, NonEmptyGroup);
            }
            Some(group) => group,
        };

        let mut items = vec![Subject::Request.ok()];
        let mut doomed = SortedSet::new();
        for topic in &body.topics {
            for index in topic.partitions.iter().map(|it| it.partition_index) {
                let is_unused = require(!is_subscribed(group, &topic.name), GroupSubscribedToTopic);
                let result = self.check_partition(&topic.name, index).and(is_unused);
                items.push(Subject::partition(&StrBytes::new(), &topic.name, index).result(result.err()));
                doomed.extend(result.is_ok().then(|| key(&body.group_id, &topic.name, index)));
            }
        }

        let is_doomed = |it: &OffsetKey| doomed.contains(&OffsetKey { producer: None, ..it.clone() });
        if self.facts.offsets.keys().any(is_doomed) {
            self.remove_offsets(is_doomed, Then::Answer(caller.call, items));
        } else {
            self.read(caller, items);
        }
    }

    pub(super) fn drop_deleted_topics(&mut self) {
        let deleted = self.around.deleted_topics;
        let is_doomed = |key: &OffsetKey| deleted.iter().any(|topic| topic.0 == key.topic);
        if self.facts.offsets.keys().any(is_doomed) {
            self.remove_offsets(is_doomed, Then::Nothing);
        }
    }

    /// Deletes the offsets that have expired, and then the groups that have nothing left.
    pub(super) fn expire(&mut self) {
        let interval = self.around.config.offsets_retention_check_interval;
        self.set_timer(trial_coordinator::group::inspect::TimerFacts::OffsetExpiry, interval);

        let facts = &*self.facts;
        let expired = facts.offsets.iter().filter(|(key, offset)| self.has_expired(key, offset));
        let expired = SortedSet::from_iter(expired.map(|(key, _)| key.clone()));
        let is_in_use = |id: &StrBytes| {
            facts.open_transactions.iter().any(|(group, _)| group == id)
                || facts.offsets.keys().any(|key| key.group == *id && !expired.contains(key))
        };
        let dead = facts.groups.iter().filter(|(id, group)| is_empty(group) && !is_in_use(id));
        let dead = Vec::from_iter(dead.map(|(id, _)| id.clone()));

        let has_work = !expired.is_empty() || !dead.is_empty();
        if has_work && self.remove_offsets(|key| expired.contains(key), Then::Nothing) {
            dead.iter().for_each(|id| self.remove_group(id));
        }
    }

    /// Retention counts from the commit, or in a classic group with a protocol from the time it became empty.
    fn has_expired(&self, key: &OffsetKey, offset: &OffsetFacts) -> bool {
        let since_ms = match self.facts.groups.get(&key.group) {
            _ if self.is_pending(key) => return false,
            Some(group) if is_subscribed(group, &TopicName(key.topic.clone())) => return false,
            Some(GroupFacts::Classic(group)) if group.protocol_type.is_some() => match group.phase {
                Phase::Empty => group.since_ms.unwrap_or(offset.committed_ms),
                Phase::Stable if has_consumers(group) => offset.committed_ms,
                _ => return false,
            },
            Some(_) => offset.committed_ms,
            None => return false,
        };

        let config = self.around.config;
        let lead_ms =
            if config.behavior.has(KafkaFault::ClockAhead) { 0 } else { self.around.wall_clock_lead_ms };
        let end_ms = offset
            .expires_ms
            .unwrap_or(since_ms.saturating_add(i64::from(config.offsets_retention_minutes) * 60_000));
        self.around.now.wall_ms - lead_ms >= end_ms
    }

    /// Writes tombstones, and returns true if the log took them.
    pub(super) fn remove_offsets(&mut self, is_doomed: impl Fn(&OffsetKey) -> bool, then: Then) -> bool {
        let is_written = self.write(then).is_some();
        self.facts.offsets.retain(|key, _| !(is_written && is_doomed(key)));
        is_written
    }

    /// Returns true if an open transaction has an offset for the same group and partition.
    fn is_pending(&self, key: &OffsetKey) -> bool {
        let with = |producer| OffsetKey { producer: Some(producer), ..key.clone() };
        self.facts
            .open_transactions
            .iter()
            .any(|(_, producer)| self.facts.offsets.contains_key(&with(*producer)))
    }

    fn check_partition(&self, topic: &StrBytes, index: i32) -> Result<(), ErrorCode> {
        let count = self.around.metadata.partition_count(&TopicName(topic.clone())).unwrap_or(0);
        require((0..count).contains(&index), UnknownTopicOrPartition)
    }
}

fn key(group: &StrBytes, topic: &StrBytes, partition: i32) -> OffsetKey {
    OffsetKey { group: group.clone(), topic: topic.clone(), partition, producer: None }
}

fn check_epoch(group: &ConsumerFacts, id: &StrBytes, epoch: i32) -> Result<(), ErrorCode> {
    let member = group.members.get(id).ok_or(UnknownMemberId)?;
    require(
        member.standing.epoch == epoch,
        if member.classic.is_some() { IllegalGeneration } else { StaleMemberEpoch },
    )
}

/// Consumers whose subscriptions are unknown may read any topic.
fn is_subscribed(group: &GroupFacts, topic: &TopicName) -> bool {
    match group {
        GroupFacts::Classic(group) => {
            group.subscribed.as_ref().map_or(has_consumers(group), |it| it.contains(&topic.0))
        }
        GroupFacts::Consumer(group) => group.members.values().any(|member| subscribes(group, member, topic)),
    }
}

pub(super) fn is_empty(group: &GroupFacts) -> bool {
    match group {
        GroupFacts::Classic(group) => group.phase == Phase::Empty,
        GroupFacts::Consumer(group) => group.members.is_empty(),
    }
}
