use trial_coordinator::transaction::record::{TransactionLogValue, encode};
use trial_node::view::TransactionState::{self, CompleteCommit, Ongoing, PrepareCommit};
use trial_node::{ProducerEpoch, ProducerId};
use trial_wire::ControlType;

use super::*;

const PRODUCER: i64 = 9;

/// The followers fetch the record, but no response tells the high watermark.
fn log_state(stage: &mut Stage, state: TransactionState, followers: &[i32]) {
    let value = TransactionLogValue {
        producer_id: ProducerId(PRODUCER),
        previous_producer_id: ProducerId::NONE,
        next_producer_id: ProducerId::NONE,
        producer_epoch: ProducerEpoch(0),
        timeout_ms: 1,
        state,
        partitions: [TopicPartition::new("orders".to_owned(), 0)].into(),
        last_update_ms: 0,
        start_ms: 0,
        client_transaction_version: 2,
    };
    let record = encode("a", Some(&value), 2);
    let mut builder = BatchBuilder::new(Compression::None);
    builder.base_offset(stage.shadows[&1].replicas[&STATE].log.end().0).leader_epoch(0).push(
        0,
        Some(&record.key),
        record.value.as_deref(),
        &[],
    );

    stage.append(&ALL, STATE, &builder.build());
    followers.iter().for_each(|node| stage.fetch((*node, 1), STATE, 0));
}

fn begin(stage: &mut Stage, followers: &[i32]) {
    log_state(stage, Ongoing, followers);
    stage.append(&ALL, ORDERS, &batch(0, 0, b"a").producer(PRODUCER, 0, 0).transactional().build());
    stage.acknowledge(1, 0);
}

fn append_marker(stage: &mut Stage, marker: ControlType) {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.base_offset(1).leader_epoch(0).producer(PRODUCER, 0, -1).transactional().control().push(
        0,
        Some(&marker.key()),
        None,
        &[],
    );
    stage.append(&ALL, ORDERS, &builder.build());
}

fn commit(stage: &mut Stage, marker: ControlType, error_code: i16) {
    use write_txn_markers_response::*;

    begin(stage, &[2, 3]);
    log_state(stage, PrepareCommit, &[2, 3]);
    append_marker(stage, marker);

    let result = WritableTxnMarkerPartitionResult::default().with_error_code(error_code);
    let topic = WritableTxnMarkerTopicResult::default().with_name(name(ORDERS)).with_partitions(vec![result]);
    let result =
        WritableTxnMarkerResult::default().with_producer_id(PRODUCER.into()).with_topics(vec![topic]);
    stage.call(
        (2, 1),
        1,
        WriteTxnMarkersRequest::default(),
        WriteTxnMarkersResponse::default().with_markers(vec![result]),
    );
    log_state(stage, CompleteCommit, &[2, 3]);
}

#[test]
fn a_write_comes_before_its_registration_is_replicated() {
    fires(Property::TransactionRegistered, |stage, is_wrong| {
        begin(stage, if is_wrong { &[2] } else { &[2, 3] })
    });
}

#[test]
fn a_marker_contradicts_the_decision() {
    fires(Property::TransactionMarker, |stage, is_wrong| {
        commit(stage, if is_wrong { ControlType::Abort } else { ControlType::Commit }, 0)
    });
}

#[test]
fn a_transaction_completes_although_its_marker_timed_out() {
    let timed_out = ErrorCode::RequestTimedOut.code();
    fires(Property::TransactionMarker, |stage, is_wrong| {
        commit(stage, ControlType::Commit, if is_wrong { timed_out } else { 0 })
    });
}

#[test]
fn a_restarted_coordinator_acts_on_its_whole_log_before_it_has_registered() {
    let restart_after = |state| {
        let mut stage = Stage::new();
        begin(&mut stage, &[2, 3]);
        log_state(&mut stage, state, &[]);
        stage.judges.checkers.broker_down(NodeId(1), false);
        stage.shadows.get_mut(&1).unwrap().restart().unwrap();
        stage.fetch((1, 2), METADATA, i64::MAX);

        stage.send(1, Message::Request(request(1, WriteTxnMarkersRequest::default())));
        let view = stage.shadows[&1].coordinator(STATE).map(|it| it.applied);
        assert_eq!(view, Some(Offset(2)));

        // It leads the marker's partition too, so it must register before that is committed.
        stage.send(1, Message::Request(request(1, BrokerHeartbeatRequest::default().with_want_fence(false))));
        append_marker(&mut stage, ControlType::Commit);
        stage.acknowledge(1, 1);
        Vec::from_iter(stage.violations().iter().map(|it| it.property))
    };
    assert_eq!(restart_after(PrepareCommit), []);
    assert_eq!(restart_after(Ongoing), [Property::TransactionMarker]);
}

#[test]
fn a_coordinator_acts_on_what_is_replicated_until_it_has_applied_its_deposition() {
    let mut stage = Stage::new();
    log_state(&mut stage, Ongoing, &[]);
    let change = PartitionChange { id: STATE, leader: Some(NodeId(2)), ..PartitionChange::default() };
    stage.decide(&MetadataRecord::PartitionChange(change));

    let applied = [2, 3].map(|follower| {
        stage.fetch((follower, 1), STATE, 0);
        stage.shadows[&1].coordinator(STATE).map(|it| it.applied.0)
    });
    assert_eq!(applied, [Some(0), Some(1)]);
}

#[test]
fn a_successor_inherits_what_it_still_copies_from_the_old_coordinator() {
    let mut stage = Stage::new();
    let change = PartitionChange { id: STATE, leader: Some(NodeId(2)), ..PartitionChange::default() };
    stage.decide(&MetadataRecord::PartitionChange(change));

    log_state(&mut stage, Ongoing, &[]);
    assert_eq!(stage.shadows[&2].coordinator(STATE).map(|it| it.applied), Some(Offset(1)));
}
