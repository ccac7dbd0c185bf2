//! Tests for coordinator failover in every transaction state.

use trial_node::Span;

use super::{Harness, NEW};

const B0: &[(&str, &[i32])] = &[("b", &[0])];

/// Builds a log that covers the lifecycles of two producers.
fn life(transaction_version: i16) -> Harness {
    let mut harness = Harness::new(transaction_version);
    let end = if transaction_version >= 2 { 5 } else { 4 };
    let producer = harness.open(end - 1, B0);
    harness.end(end, producer, true);
    harness.settle();
    harness.init(4, NEW);
    harness.settle();
    let producer = (1000, if transaction_version >= 2 { 2 } else { 1 });
    harness.add(end - 1, producer, &[("a", &[0, 1])]);
    harness.settle();
    harness.init(4, NEW);
    harness.settle();
    harness.init(4, NEW);
    harness.settle();
    harness
}

#[test]
fn loading_the_log_restores_the_state() {
    for transaction_version in 0..3 {
        let lived = life(transaction_version);
        assert_eq!(lived.log.len(), 9);
        let (loaded, lines) = lived.fail_over(9);
        assert_eq!(lines, [""; 0], "nothing is open");
        assert_eq!(loaded.entries(), lived.entries());
    }
}

/// From any log prefix, a new coordinator completes prepared transactions and lets the producer continue.
#[test]
fn failover_recovers_from_every_state() {
    for transaction_version in 0..3 {
        let lived = life(transaction_version);
        for records in 0..=lived.log.len() {
            let (mut harness, lines) = lived.fail_over(records);
            let open = harness.entries().iter().any(|entry| entry.contains("Ongoing"));
            let prepared = harness.entries().iter().any(|entry| entry.contains("Prepare"));
            assert_eq!(!lines.is_empty(), open || prepared, "{records}: {lines:?}");
            harness.settle();
            let entries = harness.entries();
            assert!(!entries.iter().any(|entry| entry.contains("Prepare")), "{records}: {entries:?}");
            if open {
                harness.wait(Span::from_secs(90));
                harness.settle();
                assert!(harness.entries().iter().any(|entry| entry.contains("CompleteAbort")), "{records}");
            }
            harness.init(4, NEW);
            assert!(harness.settle()[0].starts_with("init ok"), "{records}");
        }
    }
}

#[test]
fn new_coordinator_confirms_the_log_before_sending_markers() {
    let mut harness = Harness::new(2);
    let producer = harness.open(5, B0);
    harness.end(5, producer, true);
    // The leader dies before the prepare record commits, but the next leader has it.
    let (mut harness, lines) = harness.fail_over(3);
    assert_eq!(lines, ["append t PrepareCommit 1000/1 b-0"]);
    assert_eq!(harness.end(5, producer, true), ["end CoordinatorLoadInProgress"]);
    assert_eq!(harness.add(5, producer, B0), ["add CoordinatorLoadInProgress"]);
    assert_eq!(harness.verify(producer, B0), ["add CoordinatorLoadInProgress"]);
    assert_eq!(harness.add_offsets(3, producer), ["offsets CoordinatorLoadInProgress"]);
    assert_eq!(harness.init(5, NEW), ["init CoordinatorLoadInProgress"]);
    assert_eq!(harness.time_out(), [""; 0]);
    assert_eq!(harness.wait(Span::from_millis(50)), ["append t PrepareCommit 1000/1 b-0"]);
    assert_eq!(harness.commit(), ["send 1: commit v2 1000/1 by 8 b-0"]);
    assert_eq!(harness.settle(), ["append t CompleteCommit 1000/1"]);
    assert_eq!(harness.end(5, producer, true), ["end ok 1000/1"]);
}

#[test]
fn epoch_exhaustion_survives_failover() {
    let mut harness = Harness::new(2);
    harness.open(5, B0);
    harness.set_epoch(32_766);
    harness.end(5, (1000, 32_766), true);
    let (mut harness, _) = harness.fail_over(3);
    assert_eq!(harness.settle(), ["send 1: commit v2 1000/32767 by 8 b-0", "append t CompleteCommit 1001/0"]);
    let (mut harness, lines) = harness.fail_over(5);
    assert_eq!(lines, [""; 0]);
    assert_eq!(harness.end(5, (1000, 32_766), true), ["end ok 1001/0"]);
}
