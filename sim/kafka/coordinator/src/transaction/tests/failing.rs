//! Tests for appends that fail or time out.

use trial_node::Span;
use trial_wire::ErrorCode;

use super::{Harness, NEW};
use crate::Coordinator;

const B0: &[(&str, &[i32])] = &[("b", &[0])];

#[test]
fn rejected_append_changes_nothing() {
    let mut harness = Harness::new(2);
    harness.refusal = Some(ErrorCode::NotEnoughReplicas);
    assert_eq!(harness.init(5, NEW), ["append t Empty 1000/0", "init CoordinatorNotAvailable"]);
    assert_eq!(harness.add(5, (1000, 0), B0), ["add InvalidProducerIdMapping"]);
    harness.refusal = None;
    harness.next_producer_id = Err(ErrorCode::CoordinatorLoadInProgress);
    assert_eq!(harness.init(5, NEW), ["init CoordinatorLoadInProgress"]);
    assert_eq!(harness.entries(), [""; 0]);

    harness.next_producer_id = Ok(1000);
    let producer = harness.open(5, B0);
    let before = harness.entries();
    harness.refusal = Some(ErrorCode::NotLeaderOrFollower);
    assert_eq!(harness.end(5, producer, true), ["append t PrepareCommit 1000/1 b-0", "end NotCoordinator"]);
    assert_eq!(harness.entries(), before);
    harness.refusal = None;
    assert_eq!(harness.end(5, producer, false), ["append t PrepareAbort 1000/1 b-0"]);
}

#[test]
fn timed_out_append_is_retried_until_committed() {
    let mut harness = Harness::new(2);
    let producer = harness.open(5, B0);
    assert_eq!(harness.end(5, producer, true), ["append t PrepareCommit 1000/1 b-0"]);
    assert_eq!(harness.time_out(), ["end CoordinatorNotAvailable"]);
    // The outcome is unknown, so no new transition starts and no marker is sent.
    assert_eq!(harness.end(5, producer, false), ["end ConcurrentTransactions"]);
    assert_eq!(harness.wait(Span::from_millis(49)), [""; 0]);
    harness.refusal = Some(ErrorCode::NotEnoughReplicas);
    assert_eq!(harness.wait(Span::from_millis(1)), ["append t PrepareCommit 1000/1 b-0"]);
    harness.refusal = None;
    assert_eq!(harness.wait(Span::from_millis(50)), ["append t PrepareCommit 1000/1 b-0"]);
    assert_eq!(harness.wait(Span::from_millis(50)), [""; 0], "it is on its way");
    assert_eq!(harness.commit(), ["send 1: commit v2 1000/1 by 7 b-0"]);
    assert_eq!(harness.settle(), ["append t CompleteCommit 1000/1"]);
    assert_eq!(harness.end(5, producer, true), ["end ok 1000/1"]);
}

#[test]
fn completion_record_is_eventually_written() {
    let mut harness = Harness::new(1);
    let producer = harness.open(3, B0);
    harness.end(4, producer, true);
    harness.commit();
    harness.refusal = Some(ErrorCode::NotEnoughReplicas);
    assert_eq!(harness.acknowledge(0), ["append t CompleteCommit 1000/0"]);
    assert_eq!(harness.add(3, producer, B0), ["add ConcurrentTransactions"]);
    harness.refusal = None;
    assert_eq!(harness.wait(Span::from_millis(50)), ["append t CompleteCommit 1000/0"]);
    assert_eq!(harness.time_out(), [""; 0]);
    assert_eq!(harness.add(3, producer, B0), ["add ConcurrentTransactions"]);
    assert_eq!(harness.wait(Span::from_millis(50)), ["append t CompleteCommit 1000/0"]);
    assert_eq!(harness.settle(), [""; 0]);
    assert_eq!(harness.add(3, producer, B0), ["append t Ongoing 1000/0 b-0"]);
}

#[test]
fn resigning_fails_pending_requests() {
    let mut harness = Harness::new(1);
    let producer = harness.open(3, B0);
    assert_eq!(harness.end(4, producer, true), ["append t PrepareCommit 1000/0 b-0"]);
    assert_eq!(harness.with(|c, _| c.resign()), ["end NotCoordinator"]);

    let mut harness = Harness::new(1);
    let producer = harness.open(3, B0);
    assert_eq!(harness.add(4, producer, &[("a", &[0])]), ["append t Ongoing 1000/0 a-0 b-0"]);
    assert_eq!(harness.with(|c, _| c.resign()), ["add NotCoordinator"]);
}
