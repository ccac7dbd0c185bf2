//! Tests for sending and retrying transaction markers.

use bytes::BytesMut;
use trial_node::Span;
use trial_wire::{ApiKey, ErrorCode, RequestKind, message};

use super::{Harness, marker_transaction_version};
use crate::Coordinator;

const A0_A1: &[(&str, &[i32])] = &[("a", &[0, 1])];

fn decided() -> Harness {
    let mut harness = Harness::new(1);
    let producer = harness.open(3, A0_A1);
    harness.end(4, producer, true);
    harness
}

#[test]
fn a_partition_without_a_leader_waits_for_one() {
    let mut harness = decided();
    harness.set_leader("a", 0, None);
    assert_eq!(harness.commit(), ["end ok", "send 2: commit v0 1000/0 by 7 a-1"]);
    assert_eq!(harness.acknowledge(0), [""; 0]);
    assert_eq!(harness.wait(Span::from_millis(50)), [""; 0]);
    assert_eq!(harness.set_leader("a", 0, Some(3)), ["send 3: commit v0 1000/0 by 7 a-0"]);
    assert_eq!(harness.acknowledge(0), ["append t CompleteCommit 1000/0"]);
}

#[test]
fn a_deleted_partition_needs_no_marker() {
    let mut harness = decided();
    harness.set_leader("a", 0, None);
    assert_eq!(harness.commit(), ["end ok", "send 2: commit v0 1000/0 by 7 a-1"]);
    harness.metadata.leaders.remove("a");
    assert_eq!(harness.with(|c, env| c.metadata_changed(env)), [""; 0]);
    assert_eq!(harness.acknowledge(ErrorCode::UnknownTopicOrPartition.code()), [""; 0]);
    assert_eq!(harness.wait(Span::from_millis(50)), ["append t CompleteCommit 1000/0"]);
}

#[test]
fn transient_errors_are_retried_after_backoff() {
    let mut harness = decided();
    let sends = ["send 1: commit v0 1000/0 by 7 a-0", "send 2: commit v0 1000/0 by 7 a-1"];
    assert_eq!(harness.commit()[1..], sends);
    assert_eq!(harness.lose_response(), [""; 0]);
    assert_eq!(harness.acknowledge(ErrorCode::NotLeaderOrFollower.code()), [""; 0]);
    assert_eq!(harness.wait(Span::from_millis(49)), [""; 0]);
    assert_eq!(harness.wait(Span::from_millis(1)), sends);
    assert_eq!(harness.acknowledge(0), [""; 0]);
    assert_eq!(harness.acknowledge(0), ["append t CompleteCommit 1000/0"]);
}

#[test]
fn a_broker_has_one_request_at_a_time() {
    let mut harness = decided();
    harness.set_leader("a", 0, None);
    assert_eq!(harness.commit(), ["end ok", "send 2: commit v0 1000/0 by 7 a-1"]);
    assert_eq!(harness.set_leader("a", 0, Some(2)), [""; 0]);
    assert_eq!(harness.acknowledge(0), ["send 2: commit v0 1000/0 by 7 a-0"]);
    assert_eq!(harness.acknowledge(0), ["append t CompleteCommit 1000/0"]);
}

#[test]
fn a_coordinator_that_was_replaced_sends_nothing_more() {
    let mut harness = decided();
    assert_eq!(harness.commit().len(), 3);
    assert_eq!(harness.lose_response(), [""; 0]);
    assert_eq!(harness.acknowledge(ErrorCode::TransactionCoordinatorFenced.code()), [""; 0]);
    assert_eq!(harness.wait(Span::from_secs(1)), [""; 0]);
    assert_eq!(harness.log.len(), 3, "it is not for this one to write down the end");
}

/// Leaders need the version to tell a late marker from one for a newer transaction (KIP-1228).
#[test]
fn marker_carries_its_transaction_version() {
    let mut harness = Harness::new(2);
    let producer = harness.open(5, A0_A1);
    harness.end(5, producer, true);
    harness.commit();
    let (_, sent) = harness.sent.pop_front().expect("markers were sent");
    let sent = RequestKind::WriteTxnMarkers(sent);
    let mut bytes = BytesMut::new();
    message::encode_request(&sent, 1, &mut bytes).unwrap();
    let received = message::decode_request(ApiKey::WriteTxnMarkers, 1, bytes.freeze()).unwrap();
    assert_eq!(received, sent);
    let RequestKind::WriteTxnMarkers(received) = received else { panic!("{received:?}") };
    assert_eq!(marker_transaction_version(&received.markers[0]), 2);
}
