//! Resets consumer positions with ListOffsets, and checks them for log truncation with OffsetForLeaderEpoch
//! (KIP-320).

use std::collections::VecDeque;

use trial_node::{Io, LeaderEpoch, NodeId, Now, Offset, Reason};
use trial_sorted::{Sort, SortedMap};
use trial_wire::list_offsets::{EARLIEST, LATEST};
use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use trial_wire::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use trial_wire::messages::{
    BrokerId, ListOffsetsRequest, ListOffsetsResponse, OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse,
};
use trial_wire::{ApiKey, ErrorCode, RequestKind, TopicName};

use crate::errors::is_invalid_metadata;
use crate::network::Outgoing;

use super::config::ResetPolicy;
use super::partition::{Assigned, FetchPosition, FetchState};
use super::{Consumer, ConsumerEvent, PendingRequest};

/// A partition in a pending ListOffsets or OffsetForLeaderEpoch request.
#[derive(Clone, Copy, Debug)]
pub(super) struct OffsetLookup {
    index: usize,
    /// The partition's state at send time. The response is ignored if this or the following fields have
    /// changed.
    state: FetchState,
    position: Option<FetchPosition>,
    leader: Option<(NodeId, LeaderEpoch)>,
}

/// The partitions that wait for a lookup, by their leader and by whether they need a validation. Until the connections
/// are ready, each step sorts all of them again, so adding one must not take a search.
#[derive(Default)]
struct ByLeader {
    lists: Vec<((NodeId, bool), Vec<usize>)>,
    /// For each remainder of a node id, the place of the list that was used last.
    hints: Vec<usize>,
}

impl ByLeader {
    const HINTS: usize = 128;

    fn add(&mut self, key: (NodeId, bool), index: usize) {
        self.hints.resize(Self::HINTS, 0);
        let place = &mut self.hints[key.0.0 as usize % Self::HINTS];
        if self.lists.get(*place).is_none_or(|(there, _)| *there != key) {
            *place = self.lists.iter().position(|(there, _)| *there == key).unwrap_or(self.lists.len());
        }
        match self.lists.get_mut(*place) {
            Some((_, indexes)) => indexes.push(index),
            None => self.lists.push((key, vec![index])),
        }
    }
}

impl Consumer {
    /// Sends offset requests for partitions that need a reset or validation.
    pub(super) fn ask_for_offsets(&mut self, now: Now, io: &mut Io<'_>) {
        if self.pending_lookups.is_empty() {
            return;
        }

        let mut by_leader = ByLeader::default();
        let mut leader_unknown = false;
        for index in self.pending_lookups.clone() {
            let assigned = &self.partitions[index];
            if assigned.state == FetchState::AwaitReset(ResetPolicy::None) {
                self.pending_lookups.remove(&index);
                self.reset(index);
                continue;
            }
            if !assigned.needs_lookup() || !assigned.may_try(now.mono) {
                continue;
            }

            let validate = assigned.state == FetchState::AwaitValidation;
            match assigned.leader {
                Some((leader, _)) => by_leader.add((leader, validate), index),
                None => leader_unknown = true,
            }
        }

        if leader_unknown {
            self.network.metadata_mut().request_update();
        }

        by_leader.lists.stable_sort_by_key(|(key, _)| *key);
        for ((leader, validate), indexes) in by_leader.lists {
            let api = if validate { ApiKey::OffsetForLeaderEpoch } else { ApiKey::ListOffsets };
            if !self.network.ready(now, io, leader) {
                continue;
            }
            let Some(api_version) = self.network.version(leader, api) else { continue };

            let asked = Vec::from_iter(indexes.into_iter().map(|index| {
                let Assigned { state, position, leader, .. } = self.partitions[index];
                OffsetLookup { index, state, position, leader }
            }));
            let body = if validate { self.epochs_request(&asked) } else { self.offsets_request(now, &asked) };
            for asked in &asked {
                self.partitions[asked.index].asking = true;
                self.pending_lookups.remove(&asked.index);
            }

            let timeout = self.config.network.request_timeout;
            let body = Box::new(body);
            let request =
                Outgoing { api, api_version, body, context: PendingRequest::Offsets(asked), timeout };
            self.network.send(now, io, leader, request);
        }
    }

    pub(super) fn topic_name(&self, index: usize) -> TopicName {
        self.network.metadata().topic(self.partitions[index].topic).name.clone()
    }

    fn offsets_request(&self, now: Now, asked: &[OffsetLookup]) -> RequestKind {
        let mut topics: SortedMap<TopicName, Vec<ListOffsetsPartition>> = SortedMap::new();
        for asked in asked {
            let assigned = &self.partitions[asked.index];
            let timestamp = match asked.state {
                FetchState::AwaitReset(ResetPolicy::ByDuration(age))
                    if assigned.end_before_reset.is_some() =>
                {
                    now.wall_ms.saturating_sub_unsigned(age.as_millis()).max(0)
                }
                FetchState::AwaitReset(ResetPolicy::Latest | ResetPolicy::ByDuration(_)) => LATEST,
                _ => EARLIEST,
            };

            let epoch = assigned.leader.map_or(LeaderEpoch::NONE, |(_, epoch)| epoch);
            let partition = ListOffsetsPartition::default()
                .with_partition_index(assigned.partition)
                .with_current_leader_epoch(epoch.0)
                .with_timestamp(timestamp);
            topics.entry(self.topic_name(asked.index)).or_default().push(partition);
        }

        let topics = topics.into_iter().map(|(name, partitions)| {
            ListOffsetsTopic::default().with_name(name).with_partitions(partitions)
        });
        RequestKind::ListOffsets(
            ListOffsetsRequest::default()
                .with_replica_id(BrokerId(-1))
                .with_isolation_level(self.config.isolation_level())
                .with_topics(topics.collect())
                .with_timeout_ms(self.config.network.request_timeout.as_millis() as i32),
        )
    }

    fn epochs_request(&self, asked: &[OffsetLookup]) -> RequestKind {
        let mut topics: SortedMap<TopicName, Vec<OffsetForLeaderPartition>> = SortedMap::new();
        for asked in asked {
            let assigned = &self.partitions[asked.index];
            let current = assigned.leader.map_or(LeaderEpoch::NONE, |(_, epoch)| epoch);
            let read = asked.position.map_or(LeaderEpoch::NONE, |position| position.offset_epoch);
            let partition = OffsetForLeaderPartition::default()
                .with_partition(assigned.partition)
                .with_current_leader_epoch(current.0)
                .with_leader_epoch(read.0);
            topics.entry(self.topic_name(asked.index)).or_default().push(partition);
        }
        let topics = topics.into_iter().map(|(name, partitions)| {
            OffsetForLeaderTopic::default().with_topic(name).with_partitions(partitions)
        });
        RequestKind::OffsetForLeaderEpoch(
            OffsetForLeaderEpochRequest::default()
                .with_replica_id(BrokerId(-1))
                .with_topics(topics.collect()),
        )
    }

    /// Removes and returns the pending lookup for a partition in the response.
    fn answered(
        &self,
        asked: &mut VecDeque<OffsetLookup>,
        topic: &TopicName,
        partition: i32,
    ) -> Option<OffsetLookup> {
        let slot = self.network.metadata().slot_by_name(topic)?;
        let index = *self.indexes.get(&(slot, partition))?;
        let at = asked.iter().position(|asked| asked.index == index)?;
        asked.remove(at)
    }

    /// Marks a lookup as finished. Returns true if its result still applies.
    fn still_open(&mut self, asked: OffsetLookup) -> bool {
        let assigned = &mut self.partitions[asked.index];
        assigned.asking = false;
        assigned.state == asked.state
            && assigned.position == asked.position
            && assigned.leader == asked.leader
    }

    pub(super) fn handle_list_offsets(
        &mut self,
        now: Now,
        asked: Vec<OffsetLookup>,
        response: ListOffsetsResponse,
    ) {
        let mut asked = VecDeque::from(asked);
        for topic in response.topics {
            for told in topic.partitions {
                let Some(asked) = self.answered(&mut asked, &topic.name, told.partition_index) else {
                    continue;
                };
                let end = self.partitions[asked.index].end_before_reset;
                let offset = end.filter(|_| told.offset < 0).unwrap_or(Offset(told.offset));
                match ErrorCode::try_from_code(told.error_code) {
                    None if offset < Offset::ZERO => self.retry_lookups(now, vec![asked]),
                    None if self.still_open(asked) => {
                        self.note_reset(now, asked.index);
                        self.listed(asked.index, offset);
                    }
                    None => self.reconsider(asked.index),
                    Some(error) => self.handle_lookup_error(now, asked, error),
                }
            }
        }
        self.retry_lookups(now, asked.into());
    }

    /// Completes a reset, or the first of the two lookups of a reset by duration.
    fn listed(&mut self, index: usize, offset: Offset) {
        let assigned = &mut self.partitions[index];
        let by_duration = matches!(assigned.state, FetchState::AwaitReset(ResetPolicy::ByDuration(_)));
        if assigned.end_before_reset.take().is_none() && by_duration {
            assigned.end_before_reset = Some(offset);
            self.reconsider(index);
        } else {
            self.jump(index, FetchPosition { offset, offset_epoch: LeaderEpoch::NONE });
        }
    }

    pub(super) fn handle_epoch_end_offsets(
        &mut self,
        now: Now,
        asked: Vec<OffsetLookup>,
        response: OffsetForLeaderEpochResponse,
    ) {
        let mut asked = VecDeque::from(asked);
        for topic in response.topics {
            for told in topic.partitions {
                let Some(asked) = self.answered(&mut asked, &topic.topic, told.partition) else { continue };
                match ErrorCode::try_from_code(told.error_code) {
                    None if self.still_open(asked) => {
                        self.validated(asked.index, LeaderEpoch(told.leader_epoch), Offset(told.end_offset));
                    }
                    None => self.reconsider(asked.index),
                    Some(error) => self.handle_lookup_error(now, asked, error),
                }
            }
        }
        self.retry_lookups(now, asked.into());
    }

    /// Checks the position against the leader's end offset for the position's epoch.
    fn validated(&mut self, index: usize, epoch: LeaderEpoch, end_offset: Offset) {
        let position = self.partitions[index].position.expect("validation requires a position");
        if epoch == LeaderEpoch::NONE || end_offset == Offset::UNKNOWN {
            // The leader has no record of an epoch that old.
            self.reset(index);
        } else if end_offset >= position.offset {
            self.partitions[index].state = FetchState::Fetching;
            self.dirty.push(index);
        } else {
            let partition = self.name_of(index);
            self.note_own_error(
                Reason::LogTruncated { partition, position: position.offset, end: end_offset },
                Some(index),
            );
            if self.config.reset_policy == ResetPolicy::None {
                self.reset(index);
            } else {
                self.jump(index, FetchPosition { offset: end_offset, offset_epoch: epoch });
            }
        }
    }

    /// Queues another lookup if the partition still needs one.
    fn reconsider(&mut self, index: usize) {
        if self.partitions[index].needs_lookup() {
            self.pending_lookups.insert(index);
        }
    }

    fn handle_lookup_error(&mut self, now: Now, asked: OffsetLookup, error: ErrorCode) {
        if !error.is_retriable() && error != ErrorCode::UnknownServerError {
            self.events.push(ConsumerEvent::Refused { index: asked.index, error });
        }
        self.partitions[asked.index].awaits_metadata = is_invalid_metadata(error);
        self.retry_lookups(now, vec![asked]);
    }

    /// Retries failed lookups after a backoff, and requests fresh metadata.
    pub(super) fn retry_lookups(&mut self, now: Now, asked: Vec<OffsetLookup>) {
        if asked.is_empty() {
            return;
        }
        for OffsetLookup { index, .. } in asked {
            self.partitions[index].asking = false;
            self.reconsider(index);
            self.back_off(now, index);
        }
        self.network.metadata_mut().request_update();
    }
}
