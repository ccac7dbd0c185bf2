//! Validates the requests of the share coordinator, and decides on their records and responses.

use std::cmp::Ordering;

use trial_node::TopicIdPartition;
use trial_wire::message::request_api;
use trial_wire::messages::{
    ReadShareGroupStateResponse, ReadShareGroupStateSummaryResponse,
    initialize_share_group_state_request as initialize, read_share_group_state_response as read,
    read_share_group_state_summary_response as summary, write_share_group_state_request as write,
};
use trial_wire::{ErrorCode, RequestKind, ResponseKind};

use super::{ShareCoordinator, SharePartition};
use crate::share::batches::combine;
use crate::share::record::{ShareRecord, ShareSnapshot, ShareUpdate, UNSET};
use crate::share::{SharePartitionKey, StateBatch, messages};
use crate::{ClusterMetadata, CoordinatorContext};

/// An error, with a sentence if the error's standard one does not apply.
pub(super) struct Refusal {
    pub error: ErrorCode,
    pub message: Option<&'static str>,
}

const NEGATIVE_PARTITION: &str = "The partition id cannot be a negative number.";
const NEGATIVE_LEADER_EPOCH: &str = "The leader epoch cannot be a negative number.";
const NEGATIVE_STATE_EPOCH: &str = "The state epoch cannot be a negative number.";
const WRITE_UNINITIALIZED: &str = "Write operation on uninitialized share partition not allowed.";
const READ_UNINITIALIZED: &str = "Read operation on uninitialized share partition not allowed.";

impl ShareCoordinator {
    /// Returns the record to write, if any, and the response to send once the log is committed.
    pub(super) fn decide(
        &self,
        env: &CoordinatorContext<'_>,
        key: &SharePartitionKey,
        request: RequestKind,
    ) -> Result<(Option<ShareRecord>, ResponseKind), Refusal> {
        not_negative(key.tp.partition, NEGATIVE_PARTITION)?;
        let api = request_api(&request);

        let record = match request {
            RequestKind::ReadShareGroupState(request) => {
                return self.read(env, key, request.topics[0].partitions[0].leader_epoch);
            }
            RequestKind::ReadShareGroupStateSummary(_) => {
                exists(env.metadata, key.tp)?;
                return Ok((None, self.summary(key)));
            }
            RequestKind::InitializeShareGroupState(request) => {
                Some(self.initialize(env, key, &request.topics[0].partitions[0])?)
            }
            RequestKind::WriteShareGroupState(request) => {
                Some(self.write(env, key, &request.topics[0].partitions[0])?)
            }
            RequestKind::DeleteShareGroupState(_) => {
                exists(env.metadata, key.tp)?;
                self.partitions.contains_key(key).then_some(ShareRecord::Tombstone)
            }
            _ => unreachable!("unexpected request for a share coordinator: {api:?}"),
        };
        Ok((record, messages::response(api, key.tp, None, None)))
    }

    /// Starts a share partition, or starts it again at another offset.
    fn initialize(
        &self,
        env: &CoordinatorContext<'_>,
        key: &SharePartitionKey,
        asked: &initialize::PartitionData,
    ) -> Result<ShareRecord, Refusal> {
        not_negative(asked.state_epoch, NEGATIVE_STATE_EPOCH)?;
        let before = self.partitions.get(key).map(|partition| &partition.state);
        require(before.is_none_or(|it| it.state_epoch <= asked.state_epoch), ErrorCode::FencedStateEpoch)?;
        exists(env.metadata, key.tp)?;
        require(i16::try_from(key.group.len()).is_ok(), ErrorCode::UnknownServerError)?;

        let progress = ShareUpdate {
            snapshot_epoch: before.map_or(0, |state| state.progress.snapshot_epoch.wrapping_add(1)),
            leader_epoch: 0,
            start_offset: asked.start_offset,
            delivery_complete_count: if asked.start_offset == i64::from(UNSET) { UNSET } else { 0 },
            batches: Vec::new(),
        };
        Ok(snapshot(env, asked.state_epoch, progress))
    }

    /// Returns the state to a leader. A new leader's epoch is stored first, which fences its predecessors.
    fn read(
        &self,
        env: &CoordinatorContext<'_>,
        key: &SharePartitionKey,
        leader_epoch: i32,
    ) -> Result<(Option<ShareRecord>, ResponseKind), Refusal> {
        not_negative(leader_epoch, NEGATIVE_LEADER_EPOCH)?;
        let partition = self.partitions.get(key).ok_or_else(|| invalid(READ_UNINITIALIZED))?;
        require(partition.leader_epoch_max <= leader_epoch, ErrorCode::FencedLeaderEpoch)?;
        exists(env.metadata, key.tp)?;

        let progress = &partition.state.progress;
        let record = (partition.leader_epoch_max != leader_epoch).then(|| {
            self.change(env, partition, ShareUpdate { leader_epoch, batches: Vec::new(), ..*progress })
        });

        let batches = progress.batches.iter().map(|batch| {
            read::StateBatch::default()
                .with_first_offset(batch.first_offset)
                .with_last_offset(batch.last_offset)
                .with_delivery_state(batch.delivery_state)
                .with_delivery_count(batch.delivery_count)
        });
        let result = read::PartitionResult::default()
            .with_partition(key.tp.partition)
            .with_state_epoch(partition.state.state_epoch)
            .with_start_offset(progress.start_offset)
            .with_state_batches(batches.collect());
        let topic =
            read::ReadStateResult::default().with_topic_id(key.tp.topic_id).with_partitions(vec![result]);
        Ok((record, ReadShareGroupStateResponse::default().with_results(vec![topic]).into()))
    }

    fn write(
        &self,
        env: &CoordinatorContext<'_>,
        key: &SharePartitionKey,
        asked: &write::PartitionData,
    ) -> Result<ShareRecord, Refusal> {
        not_negative(asked.leader_epoch, NEGATIVE_LEADER_EPOCH)?;
        not_negative(asked.state_epoch, NEGATIVE_STATE_EPOCH)?;
        let partition = self.partitions.get(key).ok_or_else(|| invalid(WRITE_UNINITIALIZED))?;
        require(partition.leader_epoch_max <= asked.leader_epoch, ErrorCode::FencedLeaderEpoch)?;
        require(partition.state.state_epoch <= asked.state_epoch, ErrorCode::FencedStateEpoch)?;
        exists(env.metadata, key.tp)?;

        // Writes may arrive out of order, and a count belongs to its start offset.
        let stored = &partition.state.progress;
        let delivery_complete_count = match asked.start_offset.cmp(&stored.start_offset) {
            Ordering::Less => stored.delivery_complete_count,
            Ordering::Equal => stored.delivery_complete_count.max(asked.delivery_complete_count),
            Ordering::Greater => asked.delivery_complete_count,
        };
        let start_offset = stored.start_offset.max(asked.start_offset);

        let batches = asked.state_batches.iter().map(|batch| StateBatch {
            first_offset: batch.first_offset,
            last_offset: batch.last_offset,
            delivery_state: batch.delivery_state,
            delivery_count: batch.delivery_count,
        });
        let batches = combine(batches, start_offset);
        Ok(self.change(
            env,
            partition,
            ShareUpdate { start_offset, delivery_complete_count, batches, ..*stored },
        ))
    }

    fn summary(&self, key: &SharePartitionKey) -> ResponseKind {
        let mut result = summary::PartitionResult::default()
            .with_partition(key.tp.partition)
            .with_start_offset(UNSET.into());
        if let Some(SharePartition { state, .. }) = self.partitions.get(key) {
            result.state_epoch = state.state_epoch;
            result.leader_epoch = state.progress.leader_epoch;
            result.start_offset = state.progress.start_offset;
            result.delivery_complete_count = state.progress.delivery_complete_count;
        }
        let topic = summary::ReadStateSummaryResult::default()
            .with_topic_id(key.tp.topic_id)
            .with_partitions(vec![result]);
        ReadShareGroupStateSummaryResponse::default().with_results(vec![topic]).into()
    }

    /// Returns the record for an update: the update itself, or a snapshot after enough of them.
    fn change(
        &self,
        env: &CoordinatorContext<'_>,
        partition: &SharePartition,
        update: ShareUpdate,
    ) -> ShareRecord {
        if partition.updates < self.config.updates_per_snapshot {
            return ShareRecord::Update(update);
        }
        let stored = &partition.state.progress;
        let batches = combine(stored.batches.iter().chain(&update.batches).copied(), update.start_offset);
        let snapshot_epoch = stored.snapshot_epoch.wrapping_add(1);
        snapshot(env, partition.state.state_epoch, ShareUpdate { snapshot_epoch, batches, ..update })
    }
}

fn snapshot(env: &CoordinatorContext<'_>, state_epoch: i32, progress: ShareUpdate) -> ShareRecord {
    let now_ms = env.now.wall_ms;
    ShareRecord::Snapshot(ShareSnapshot {
        state_epoch,
        create_timestamp_ms: now_ms,
        write_timestamp_ms: now_ms,
        progress,
    })
}

fn exists(metadata: &dyn ClusterMetadata, tp: TopicIdPartition) -> Result<(), Refusal> {
    let count = metadata.topic_name(tp.topic_id).and_then(|name| metadata.partition_count(name));
    require(count.is_some_and(|count| tp.partition < count), ErrorCode::UnknownTopicOrPartition)
}

fn require(holds: bool, error: ErrorCode) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err(Refusal { error, message: None }) }
}

fn not_negative(number: i32, message: &'static str) -> Result<(), Refusal> {
    if number < 0 { Err(invalid(message)) } else { Ok(()) }
}

fn invalid(message: &'static str) -> Refusal {
    Refusal { error: ErrorCode::InvalidRequest, message: Some(message) }
}
