//! Tests for producer fencing and epoch recovery.

use super::{Harness, NEW};

const B0: &[(&str, &[i32])] = &[("b", &[0])];

#[test]
fn new_producer_fences_the_old_one_in_v1() {
    let mut harness = Harness::new(1);
    let zombie = harness.open(3, B0);
    assert_eq!(harness.init(4, NEW), ["append t PrepareAbort 1000/1 b-0"]);
    assert_eq!(harness.commit(), ["init ConcurrentTransactions", "send 1: abort v0 1000/1 by 7 b-0"]);
    assert_eq!(harness.end(4, zombie, true), ["end ProducerFenced"]);
    assert_eq!(harness.init(4, NEW), ["init ConcurrentTransactions"]);
    assert_eq!(harness.acknowledge(0), ["append t CompleteAbort 1000/1"]);
    assert_eq!(harness.settle(), [""; 0]);
    assert_eq!(harness.init(4, NEW), ["append t Empty 1000/2"]);
    assert_eq!(harness.settle(), ["init ok 1000/2"]);

    assert_eq!(harness.add(3, zombie, B0), ["add ProducerFenced"]);
    assert_eq!(harness.add(1, zombie, B0), ["add InvalidProducerEpoch"]);
    assert_eq!(harness.add_offsets(3, zombie), ["offsets ProducerFenced"]);
    assert_eq!(harness.add_offsets(1, zombie), ["offsets InvalidProducerEpoch"]);
    assert_eq!(harness.end(3, zombie, true), ["end ProducerFenced"]);
    assert_eq!(harness.end(1, zombie, true), ["end InvalidProducerEpoch"]);
    assert_eq!(harness.init(4, zombie), ["init ProducerFenced"]);
    assert_eq!(harness.init(3, zombie), ["init InvalidProducerEpoch"]);
}

#[test]
fn new_producer_fences_the_old_one_in_v2() {
    let mut harness = Harness::new(2);
    let zombie = harness.open(5, B0);
    // The epoch is bumped once, not twice (KAFKA-19367).
    assert_eq!(harness.init(5, NEW), ["append t PrepareAbort 1000/1 b-0"]);
    assert_eq!(
        harness.settle(),
        ["init ConcurrentTransactions", "send 1: abort v2 1000/1 by 7 b-0", "append t CompleteAbort 1000/1"]
    );
    assert_eq!(harness.end(5, zombie, true), ["end InvalidTxnState"]);
    assert_eq!(harness.init(5, NEW), ["append t Empty 1000/2"]);
    assert_eq!(harness.settle(), ["init ok 1000/2"]);
    assert_eq!(harness.end(5, zombie, true), ["end ProducerFenced"]);
    assert_eq!(harness.end(5, (1000, 1), true), ["end ProducerFenced"]);
    assert_eq!(harness.add(5, zombie, B0), ["add ProducerFenced"]);
}

#[test]
fn highest_epoch_is_reserved_for_fencing() {
    let mut harness = Harness::new(1);
    harness.open(3, B0);
    harness.set_epoch(32_766);
    assert_eq!(harness.init(4, NEW), ["append t PrepareAbort 1000/32767 b-0"]);
    harness.settle();
    assert_eq!(harness.init(4, NEW), ["append t Empty 1001/0"]);
    assert_eq!(harness.settle(), ["init ok 1001/0"]);

    let mut harness = Harness::new(2);
    harness.fix(trial_node::KafkaFault::LastEpoch);
    harness.open(5, B0);
    harness.set_epoch(32_766);
    assert_eq!(harness.init(5, NEW), ["append t PrepareAbort 1000/32767 b-0"]);
    assert_eq!(
        harness.settle(),
        [
            "init ConcurrentTransactions",
            "send 1: abort v2 1000/32767 by 7 b-0",
            "append t CompleteAbort 1001/0"
        ]
    );
    assert_eq!(harness.init(5, NEW), ["append t Empty 1001/1"]);
}

#[test]
fn producer_can_reinitialize_unless_it_was_replaced() {
    let mut harness = Harness::new(1);
    harness.init(4, NEW);
    harness.settle();
    assert_eq!(harness.init(4, (1000, 0)), ["append t Empty 1000/1"]);
    assert_eq!(harness.settle(), ["init ok 1000/1"]);
    // Retry after a lost response.
    assert_eq!(harness.init(4, (1000, 0)), ["append t Empty 1000/1"]);
    assert_eq!(harness.settle(), ["init ok 1000/1"]);
    assert_eq!(harness.init(4, NEW), ["append t Empty 1000/2"]);
    harness.settle();
    assert_eq!(harness.init(4, (1000, 1)), ["init ProducerFenced"]);
    assert_eq!(harness.init(4, (999, 2)), ["init ProducerFenced"]);
    assert_eq!(harness.init(4, (1000, -1)), ["init InvalidRequest"]);

    harness.set_epoch(32_766);
    assert_eq!(harness.init(4, (1000, 32_766)), ["append t Empty 1001/0"]);
    assert_eq!(harness.settle(), ["init ok 1001/0"]);
    assert_eq!(harness.init(4, (1000, 32_766)), ["append t Empty 1001/0"], "a retry");
    assert_eq!(harness.settle(), ["init ok 1001/0"]);
    assert_eq!(harness.init(4, (1000, 5)), ["init ProducerFenced"]);
}

#[test]
fn transaction_timeout_is_validated() {
    let mut harness = Harness::new(1);
    assert_eq!(harness.init_with_timeout(4, NEW, 900_001), ["init InvalidTransactionTimeout"]);
    assert_eq!(harness.init_with_timeout(4, NEW, 0), ["init InvalidTransactionTimeout"]);
    assert_eq!(harness.init_with_timeout(4, NEW, 900_000), ["append t Empty 1000/0"]);
}
