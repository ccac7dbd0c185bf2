pub mod host;

use proptest::prelude::*;
use trial_node::{Behavior, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::{
    InitializeShareGroupStateRequest, ReadShareGroupStateRequest, WriteShareGroupStateRequest,
    initialize_share_group_state_request as initialize, read_share_group_state_request as read,
    write_share_group_state_request as write,
};
use trial_wire::{ErrorCode, ResponseKind};

use self::host::{Host, JOBS};
use super::batches::combine;
use super::messages::first_error;
use super::record::ShareRecord;
use super::*;
use crate::Coordinator;

const AVAILABLE: i8 = 0;
const ACKNOWLEDGED: i8 = 2;

/// First offset, last offset, state and delivery count.
type Range = (i64, i64, i8, i16);

impl Host<ShareCoordinator> {
    fn initialize(&mut self, partition: i32, state_epoch: i32, start_offset: i64) -> Option<ErrorCode> {
        let asked = initialize::PartitionData::default()
            .with_partition(partition)
            .with_state_epoch(state_epoch)
            .with_start_offset(start_offset);
        let topic =
            initialize::InitializeStateData::default().with_topic_id(JOBS).with_partitions(vec![asked]);
        let request = InitializeShareGroupStateRequest::default().with_group_id("g".into());
        first_error(&self.ask(request.with_topics(vec![topic])))
    }

    /// Returns the start offset and the batches of partition 0.
    pub fn read(&mut self, leader_epoch: i32) -> Result<(i64, Vec<Range>), ErrorCode> {
        let asked = read::PartitionData::default().with_leader_epoch(leader_epoch);
        let topic = read::ReadStateData::default().with_topic_id(JOBS).with_partitions(vec![asked]);
        let response = self
            .ask(ReadShareGroupStateRequest::default().with_group_id("g".into()).with_topics(vec![topic]));
        first_error(&response).map_or(Ok(()), Err)?;

        let ResponseKind::ReadShareGroupState(response) = response else { panic!("{response:?}") };
        let state = &response.results[0].partitions[0];
        let ranges = state.state_batches.iter();
        let ranges = ranges.map(|it| (it.first_offset, it.last_offset, it.delivery_state, it.delivery_count));
        Ok((state.start_offset, ranges.collect()))
    }

    /// Writes one batch of partition 0.
    pub fn write(
        &mut self,
        (state_epoch, leader_epoch): (i32, i32),
        start_offset: i64,
        range: Range,
    ) -> Option<ErrorCode> {
        let (first, last, state, count) = range;
        let batch = write::StateBatch::default()
            .with_first_offset(first)
            .with_last_offset(last)
            .with_delivery_state(state)
            .with_delivery_count(count);
        let asked = write::PartitionData::default()
            .with_state_epoch(state_epoch)
            .with_leader_epoch(leader_epoch)
            .with_start_offset(start_offset)
            .with_delivery_complete_count((last - first + 1) as i32)
            .with_state_batches(vec![batch]);
        let topic = write::WriteStateData::default().with_topic_id(JOBS).with_partitions(vec![asked]);
        first_error(
            &self.ask(
                WriteShareGroupStateRequest::default().with_group_id("g".into()).with_topics(vec![topic]),
            ),
        )
    }
}

fn initialized(updates_per_snapshot: u32) -> Host<ShareCoordinator> {
    let mut host =
        Host::new(ShareCoordinatorConfig { updates_per_snapshot, ..ShareCoordinatorConfig::default() });
    assert_eq!(host.initialize(0, 1, 0), None);
    host
}

#[test]
fn a_partition_must_be_initialized_first() {
    let mut host = Host::<ShareCoordinator>::new(ShareCoordinatorConfig::default());
    assert_eq!(host.read(0), Err(ErrorCode::InvalidRequest));
    assert_eq!(host.write((1, 0), 0, (0, 0, ACKNOWLEDGED, 1)), Some(ErrorCode::InvalidRequest));
    assert_eq!(host.initialize(2, 1, 0), Some(ErrorCode::UnknownTopicOrPartition));
    assert_eq!(host.log, []);
}

#[test]
fn a_read_fences_earlier_leaders_and_an_initialization_earlier_states() {
    let mut host = initialized(500);
    assert_eq!(host.read(3), Ok((0, vec![])));
    host.fail_over();
    assert_eq!(host.read(2), Err(ErrorCode::FencedLeaderEpoch));
    assert_eq!(host.write((1, 2), 0, (0, 0, ACKNOWLEDGED, 1)), Some(ErrorCode::FencedLeaderEpoch));
    assert_eq!(host.write((1, 3), 0, (0, 0, ACKNOWLEDGED, 1)), None);

    assert_eq!(host.initialize(0, 2, 40), None);
    assert_eq!(host.initialize(0, 1, 0), Some(ErrorCode::FencedStateEpoch));
    assert_eq!(host.write((1, 3), 0, (1, 1, ACKNOWLEDGED, 1)), Some(ErrorCode::FencedStateEpoch));
    assert_eq!(host.read(3), Ok((40, vec![])));
}

#[test]
fn a_late_write_undoes_nothing() {
    let mut host = initialized(500);
    host.write((1, 0), 5, (5, 9, ACKNOWLEDGED, 2));
    host.write((1, 0), 0, (0, 12, AVAILABLE, 1));
    assert_eq!(host.read(0), Ok((5, vec![(5, 9, ACKNOWLEDGED, 2), (10, 12, AVAILABLE, 1)])));
}

#[test]
fn a_snapshot_follows_enough_updates_and_lets_the_log_be_pruned() {
    let mut host = initialized(2);
    for offset in 0..4 {
        host.write((1, 0), 0, (offset, offset, ACKNOWLEDGED, 1));
    }
    assert_eq!(Vec::from_iter(host.log.iter().map(|record| record.key[1])), [0, 1, 1, 0, 1]);

    host.pass(300);
    assert_eq!(host.log_start, 3);
    host.fail_over();
    assert_eq!(host.read(0), Ok((0, vec![(0, 3, ACKNOWLEDGED, 1)])));
}

#[test]
fn an_idle_partition_does_not_keep_the_log_from_being_pruned() {
    let mut host = initialized(500);
    host.write((1, 0), 0, (0, 0, AVAILABLE, 1));
    host.pass(3_000);
    assert_eq!((host.log_start, host.log.len()), (2, 3));
    host.fail_over();
}

#[test]
fn the_state_of_a_deleted_topic_is_dropped() {
    let mut host = initialized(500);
    host.topic.partitions = None;
    host.run(|coordinator, env| coordinator.metadata_changed(env));
    assert!(host.entries().is_empty());
}

#[test]
fn a_key_is_split_from_the_right() {
    let key =
        SharePartitionKey { group: "a:b".into(), tp: TopicIdPartition { topic_id: JOBS, partition: 3 } };
    assert_eq!(key.coordinator_key(), "a:b:AAAAAAAAAAAAAAAAAAAABw:3");
    assert_eq!(SharePartitionKey::parse(&key.coordinator_key(), Behavior::default()), Some(key));
    for malformed in ["", "g", "g:3", "g:jobs:3", ":AAAAAAAAAAAAAAAAAAAABw:3", "g:AAAAAAAAAAAAAAAAAAAABw:x"] {
        assert_eq!(SharePartitionKey::parse(malformed, Behavior::default()), None, "{malformed}");
    }
}

#[test]
fn a_truncated_record_is_an_error() {
    let mut host = initialized(500);
    host.write((1, 0), 0, (0, 0, AVAILABLE, 1));
    for record in &host.log {
        let value = record.value.as_deref().unwrap();
        let (key, decoded) = ShareRecord::decode(&record.key, Some(value)).unwrap().unwrap();
        assert_eq!(decoded.encode(&key), *record);
        assert!((0..value.len()).all(|end| ShareRecord::decode(&record.key, Some(&value[..end])).is_err()));
    }
}

#[test]
fn batches_may_end_at_the_last_offset_there_is() {
    let all = StateBatch { first_offset: 0, last_offset: i64::MAX, delivery_state: 0, delivery_count: 1 };
    assert_eq!(combine([all, all], i64::MIN), [all]);
}

proptest! {
    #[test]
    fn combining_keeps_the_highest_count_and_state_of_each_offset(
        ranges in prop::collection::vec((0..20i64, 0..6i64, 0..3i8, 0..3i16), 0..12),
        start_offset in -1..12i64,
    ) {
        let batches = ranges.into_iter().map(|(first_offset, more, delivery_state, delivery_count)| {
            StateBatch { first_offset, last_offset: first_offset + more, delivery_state, delivery_count }
        });
        let batches: Vec<StateBatch> = batches.collect();
        let by_offset = |batches: &[StateBatch], from: i64| {
            let mut states = SortedMap::new();
            for batch in batches {
                for offset in batch.first_offset.max(from)..=batch.last_offset {
                    let state = states.entry(offset).or_insert((0, 0));
                    *state = (batch.delivery_count, batch.delivery_state).max(*state);
                }
            }
            states
        };

        let combined = combine(batches.iter().copied(), start_offset);
        prop_assert_eq!(by_offset(&combined, 0), by_offset(&batches, start_offset));
        for pair in combined.windows(2) {
            let is_same = (pair[0].delivery_count, pair[0].delivery_state) == (pair[1].delivery_count, pair[1].delivery_state);
            prop_assert!(pair[0].last_offset + i64::from(is_same) < pair[1].first_offset);
        }
    }
}
