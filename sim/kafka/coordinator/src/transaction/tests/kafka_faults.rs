//! Tests for the known faults of Kafka's transaction coordinator.

use super::*;

const B0: &[(&str, &[i32])] = &[("b", &[0])];
const PAST_TIMEOUT: Span = Span::from_secs(70);

#[test]
fn a_timeout_in_the_last_epoch_blocks_the_next_transaction_and_later_timeouts() {
    let mut harness = Harness::new(2);
    harness.open(5, B0);
    harness.set_epoch(32_766);
    harness.wait(PAST_TIMEOUT);
    harness.settle();
    assert_eq!(harness.end(5, (1000, 32_766), false), ["end ok 1000/32767"]);
    harness.add(5, (1000, 32_767), B0);
    harness.settle();
    assert_eq!(harness.end(5, (1000, 32_767), true), ["end UnknownServerError"]);
    assert_eq!(harness.init(5, NEW), ["init UnknownServerError"]);

    harness.id = "u";
    harness.init(5, NEW);
    harness.settle();
    harness.add(5, (1001, 0), B0);
    assert_eq!(harness.settle(), ["add ok"]);
    assert_eq!(harness.wait(PAST_TIMEOUT), [""; 0]);
}

#[test]
fn a_marker_that_is_too_large_is_dropped_unless_fixed() {
    let mut harness = Harness::new(1);
    let producer = harness.open(3, B0);
    harness.end(4, producer, true);
    harness.commit();
    let mut fixed = harness.clone();
    fixed.fix(KafkaFault::MarkerDropped);
    for (mut harness, resent) in [(harness, vec![]), (fixed, vec!["send 1: commit v0 1000/0 by 7 b-0"])] {
        harness.acknowledge(ErrorCode::MessageTooLarge.code());
        assert_eq!(harness.wait(PAST_TIMEOUT), resent);
    }
}

#[test]
fn a_transaction_times_out_only_in_the_partition_that_its_id_maps_to() {
    let mut harness = Harness::new(2);
    harness.open(5, B0);
    harness.coordinator.pin(0, 3);
    assert_eq!(harness.wait(PAST_TIMEOUT), [""; 0]);
    harness.coordinator.pin(0, 1);
    assert_eq!(harness.wait(PAST_TIMEOUT), ["append t PrepareAbort 1000/1 b-0"]);
}
