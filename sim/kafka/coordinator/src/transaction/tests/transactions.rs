//! Tests for the normal transaction flow in transaction versions 1 and 2.

use super::{Harness, NEW};

const A0_A1: &[(&str, &[i32])] = &[("a", &[0, 1])];
const B0: &[(&str, &[i32])] = &[("b", &[0])];

#[test]
fn v1_transaction_keeps_the_epoch() {
    let mut harness = Harness::new(1);
    assert_eq!(harness.init(4, NEW), ["append t Empty 1000/0"]);
    assert_eq!(harness.commit(), ["init ok 1000/0"]);
    let producer = (1000, 0);

    assert_eq!(harness.add(3, producer, A0_A1), ["append t Ongoing 1000/0 a-0 a-1"]);
    assert_eq!(harness.commit(), ["add ok"]);
    assert_eq!(harness.add(3, producer, A0_A1), ["add ok"], "they have joined already");
    assert_eq!(harness.add(3, producer, B0), ["append t Ongoing 1000/0 a-0 a-1 b-0"]);
    assert_eq!(harness.commit(), ["add ok"]);
    assert_eq!(
        harness.add_offsets(3, producer),
        ["append t Ongoing 1000/0 __consumer_offsets-0 a-0 a-1 b-0"]
    );
    assert_eq!(harness.commit(), ["offsets ok"]);

    assert_eq!(
        harness.end(4, producer, true),
        ["append t PrepareCommit 1000/0 __consumer_offsets-0 a-0 a-1 b-0"]
    );
    // Markers wait for the record to commit. The response does not wait for the markers.
    assert_eq!(
        harness.commit(),
        [
            "end ok",
            "send 1: commit v0 1000/0 by 7 a-0 b-0",
            "send 2: commit v0 1000/0 by 7 a-1",
            "send 3: commit v0 1000/0 by 7 __consumer_offsets-0",
        ]
    );
    assert_eq!(harness.end(4, producer, true), ["end ConcurrentTransactions"]);
    assert_eq!(harness.add(3, producer, B0), ["add ConcurrentTransactions"]);
    assert_eq!(harness.init(4, NEW), ["init ConcurrentTransactions"]);
    assert_eq!(harness.acknowledge(0), [""; 0]);
    assert_eq!(harness.acknowledge(0), [""; 0]);
    assert_eq!(harness.acknowledge(0), ["append t CompleteCommit 1000/0"]);
    assert_eq!(harness.add(3, producer, B0), ["add ConcurrentTransactions"]);
    assert_eq!(harness.commit(), [""; 0]);

    assert_eq!(harness.end(4, producer, true), ["end ok"], "the answer was lost");
    assert_eq!(harness.end(4, producer, false), ["end InvalidTxnState"]);
    assert_eq!(harness.add(3, producer, B0), ["append t Ongoing 1000/0 b-0"]);
    assert_eq!(harness.commit(), ["add ok"]);
    assert_eq!(harness.end(4, producer, false), ["append t PrepareAbort 1000/0 b-0"]);
    assert_eq!(harness.commit(), ["end ok", "send 1: abort v0 1000/0 by 7 b-0"]);
    assert_eq!(harness.acknowledge(0), ["append t CompleteAbort 1000/0"]);
}

#[test]
fn v2_transaction_bumps_the_epoch() {
    let mut harness = Harness::new(2);
    let old = harness.open(5, A0_A1);
    assert_eq!(harness.end(5, old, true), ["append t PrepareCommit 1000/1 a-0 a-1"]);
    assert_eq!(
        harness.commit(),
        ["end ok 1000/1", "send 1: commit v2 1000/1 by 7 a-0", "send 2: commit v2 1000/1 by 7 a-1",]
    );
    let new = (1000, 1);
    assert_eq!(harness.end(5, old, true), ["end ConcurrentTransactions"]);
    assert_eq!(harness.add(5, new, B0), ["add ConcurrentTransactions"]);
    assert_eq!(harness.settle(), ["append t CompleteCommit 1000/1"]);

    // A retry carries the previous epoch.
    assert_eq!(harness.end(5, old, true), ["end ok 1000/1"]);
    assert_eq!(harness.end(5, old, false), ["end InvalidTxnState"]);
    assert_eq!(harness.end(5, new, true), ["end InvalidTxnState"], "there is nothing to commit");
    assert_eq!(harness.end(5, (1000, 2), true), ["end ProducerFenced"]);
    assert_eq!(harness.end(5, (999, 1), true), ["end InvalidProducerIdMapping"]);
    assert_eq!(harness.add(5, old, B0), ["add ProducerFenced"]);

    assert_eq!(harness.add(5, new, B0), ["append t Ongoing 1000/1 b-0"]);
    assert_eq!(harness.settle(), ["add ok"]);
    assert_eq!(harness.end(5, old, true), ["end ProducerFenced"], "no retry is this late");
    assert_eq!(harness.end(5, new, false), ["append t PrepareAbort 1000/2 b-0"]);
    assert_eq!(
        harness.settle(),
        ["end ok 1000/2", "send 1: abort v2 1000/2 by 7 b-0", "append t CompleteAbort 1000/2"]
    );
    assert_eq!(harness.end(5, new, false), ["end ok 1000/2"]);
    assert_eq!(harness.end(5, new, true), ["end InvalidTxnState"]);
}

#[test]
fn aborting_an_empty_transaction_bumps_the_epoch() {
    let mut harness = Harness::new(2);
    harness.init(5, NEW);
    assert_eq!(harness.settle(), ["init ok 1000/0"]);
    assert_eq!(harness.end(5, (1000, 0), true), ["end InvalidTxnState"]);
    assert_eq!(harness.end(5, (1000, 0), false), ["append t PrepareAbort 1000/1"]);
    assert_eq!(harness.settle(), ["end ok 1000/1", "append t CompleteAbort 1000/1"]);
    assert_eq!(harness.end(5, (1000, 0), false), ["end ok 1000/1"]);
    assert_eq!(harness.end(5, (1000, 1), false), ["append t PrepareAbort 1000/2"]);
    assert_eq!(harness.settle(), ["end ok 1000/2", "append t CompleteAbort 1000/2"]);
}

#[test]
fn epoch_exhaustion_rotates_the_producer_id() {
    let mut harness = Harness::new(2);
    harness.open(5, B0);
    harness.set_epoch(32_766);
    let old = (1000, 32_766);
    assert_eq!(harness.end(5, old, true), ["append t PrepareCommit 1000/32767 b-0"]);
    assert_eq!(harness.commit(), ["end ok 1001/0", "send 1: commit v2 1000/32767 by 7 b-0"]);
    let new = (1001, 0);
    // The producer is ahead of the coordinator.
    assert_eq!(harness.add(5, new, B0), ["add ConcurrentTransactions"]);
    assert_eq!(harness.end(5, new, false), ["end ConcurrentTransactions"]);
    assert_eq!(harness.settle(), ["append t CompleteCommit 1001/0"]);
    assert_eq!(harness.end(5, old, true), ["end ok 1001/0"], "a retry");
    // A producer that missed the response can also recover with InitProducerId.
    assert_eq!(harness.init(5, old), ["append t Empty 1001/0"]);
    assert_eq!(harness.settle(), ["init ok 1001/0"]);
    assert_eq!(harness.add(5, new, B0), ["append t Ongoing 1001/0 b-0"]);
}

#[test]
fn v2_client_uses_v1_on_a_v1_cluster() {
    let mut harness = Harness::new(1);
    let producer = harness.open(5, B0);
    assert_eq!(harness.end(5, producer, true), ["append t PrepareCommit 1000/0 b-0"]);
    assert_eq!(
        harness.settle(),
        ["end ok 1000/0", "send 1: commit v0 1000/0 by 7 b-0", "append t CompleteCommit 1000/0"]
    );
}

#[test]
fn partitions_are_added_atomically() {
    let mut harness = Harness::new(1);
    harness.init(4, NEW);
    harness.settle();
    assert_eq!(
        harness.add(3, (1000, 0), &[("a", &[0, 2]), ("c", &[0])]),
        ["add a-0:OperationNotAttempted a-2:UnknownTopicOrPartition c-0:UnknownTopicOrPartition"]
    );
}

#[test]
fn verification_reports_added_partitions() {
    let mut harness = Harness::new(1);
    assert_eq!(harness.verify((1000, 0), B0), ["add InvalidProducerIdMapping"]);
    let producer = harness.open(3, B0);
    assert_eq!(harness.verify(producer, B0), ["add ok"]);
    assert_eq!(
        harness.verify(producer, &[("b", &[0]), ("a", &[0])]),
        ["add b-0:ok a-0:TransactionAbortable"]
    );
    assert_eq!(harness.verify((1000, 1), B0), ["add ProducerFenced"]);
    // Verification ignores uncommitted partitions, which could still be lost.
    assert_eq!(harness.add(3, producer, A0_A1), ["append t Ongoing 1000/0 a-0 a-1 b-0"]);
    let mut asked = harness.clone();
    asked.uncommitted.clear();
    assert_eq!(asked.verify(producer, A0_A1), ["add TransactionAbortable"]);
    assert_eq!(asked.verify(producer, B0), ["add ok"]);
    assert_eq!(harness.settle(), ["add ok"]);
    assert_eq!(harness.verify(producer, A0_A1), ["add ok"]);
    harness.end(4, producer, true);
    harness.commit();
    assert_eq!(harness.verify(producer, B0), ["add ConcurrentTransactions"]);
}
