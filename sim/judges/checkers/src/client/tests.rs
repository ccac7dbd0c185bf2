//! Tests that each client property accepts a valid history and rejects a broken one.

use trial_node::{
    ClientEvent, Content, Offset, Pending, PolledRecord, Property, RecordId, Symptom, Time, TopicPartition,
};
use trial_wire::{TopicName, Uuid};

use crate::testing::{evidence, only};
use crate::{Checkers, LostRange, PROPERTIES};

fn id(sequence: u64) -> RecordId {
    RecordId { producer: 0, sequence }
}

fn tp() -> TopicPartition {
    TopicPartition::new("orders", 0)
}

fn invoked(sequence: u64) -> ClientEvent {
    let topic = TopicName("orders".into());
    ClientEvent::SendInvoked {
        id: id(sequence),
        topic,
        intended: Time(0),
        bytes: 10,
        idempotent: true,
        acks: -1,
        content: Content::Plain,
    }
}

fn acked(sequence: u64, offset: i64) -> ClientEvent {
    ClientEvent::SendAcked { producer: 0, sequences: vec![sequence], tp: tp(), base_offset: Offset(offset) }
}

fn failed(sequence: u64, ambiguous: bool) -> ClientEvent {
    ClientEvent::SendFailed {
        producer: 0,
        sequences: vec![sequence],
        tp: None,
        error: "REQUEST_TIMED_OUT",
        ambiguous,
    }
}

fn polled(offset: i64, sequence: u64) -> ClientEvent {
    polled_by(0, offset, sequence)
}

fn record(offset: i64, sequence: u64) -> PolledRecord {
    PolledRecord { offset: Offset(offset), id: Some(id(sequence)) }
}

fn polled_by(consumer: u32, offset: i64, sequence: u64) -> ClientEvent {
    ClientEvent::Polled { consumer, tp: tp(), records: vec![record(offset, sequence)] }
}

fn reset(from: i64, to: i64) -> ClientEvent {
    ClientEvent::PositionReset { consumer: 0, tp: tp(), from: Offset(from), to: Offset(to) }
}

/// Checks a history against one property. Starts with a reset to offset 0 so that the topic has a consumer.
fn check(property: Property, events: &[ClientEvent]) -> Checkers {
    let mut checkers = only(property);
    checkers.client_event(Time(0), &reset(-1, 0));
    for event in events {
        checkers.client_event(Time(1), event);
    }
    checkers.finish(Time(2), &[]);
    checkers
}

fn holds(property: Property, events: &[ClientEvent]) {
    assert_eq!(evidence(&check(property, events)), Vec::<&str>::new());
}

fn fires(property: Property, events: &[ClientEvent], what: &str) {
    assert_eq!(evidence(&check(property, events)), [what]);
}

#[test]
fn detects_a_lost_write() {
    holds(Property::LostWrite, &[invoked(0), acked(0, 0), polled(0, 0)]);
    holds(Property::LostWrite, &[invoked(0), failed(0, true), invoked(1), acked(1, 0), polled(0, 1)]);
    fires(
        Property::LostWrite,
        &[invoked(0), invoked(1), acked(0, 0), acked(1, 0), polled(0, 1)],
        "record 0 of producer 0 was acknowledged at orders-0 offset 0 but is missing from the log",
    );
}

#[test]
fn without_an_audit_a_record_that_consumers_jumped_over_is_not_lost() {
    let sent = [invoked(0), invoked(1), acked(0, 0), acked(1, 1)];
    holds(Property::LostWrite, &[&sent[..], &[reset(-1, 1), polled(1, 1)]].concat());
    fires(
        Property::LostWrite,
        &[&sent[..], &[polled(1, 1), reset(-1, 2)]].concat(),
        "record 0 of producer 0 was acknowledged at orders-0 offset 0 but is missing from the log",
    );
}

#[test]
fn audit_detects_a_record_lost_after_it_was_read() {
    let run = |audited: &[ClientEvent], to_the_end: bool| {
        let mut checkers = only(Property::LostWrite);
        for event in [reset(-1, 0), invoked(0), acked(0, 0), polled(0, 0)] {
            checkers.client_event(Time(0), &event);
        }
        checkers.audit(9);
        audited.iter().for_each(|event| checkers.client_event(Time(1), event));
        if to_the_end {
            checkers.audited(tp());
        }
        checkers.finish(Time(2), &[]);
        checkers
    };
    let by_auditor = polled_by(9, 0, 0);
    assert_eq!(evidence(&run(&[by_auditor], true)), Vec::<&str>::new());
    assert_eq!(
        evidence(&run(&[], false)),
        Vec::<&str>::new(),
        "an unreadable record is not necessarily lost"
    );
    assert_eq!(
        evidence(&run(&[], true)),
        ["record 0 of producer 0 was acknowledged at orders-0 offset 0 but is missing from the log"]
    );
}

#[test]
fn detects_an_unseen_record() {
    holds(Property::UnseenAfterHeal, &[invoked(0), polled(0, 0), acked(0, 0)]);
    fires(
        Property::UnseenAfterHeal,
        &[invoked(0), acked(0, 3)],
        "record 0 of producer 0 was acknowledged at orders-0 offset 3; no consumer got past offset 0",
    );
}

#[test]
fn a_consumer_that_starts_during_the_audit_need_not_catch_up() {
    let mut checkers = only(Property::UnseenAfterHeal);
    for event in [invoked(0), acked(0, 0)] {
        checkers.client_event(Time(0), &event);
    }
    checkers.audit(9);
    checkers.client_event(Time(1), &reset(-1, 0));
    checkers.finish(Time(2), &[]);
    assert_eq!(evidence(&checkers), Vec::<&str>::new());
}

#[test]
fn records_before_a_consumers_start_are_not_awaited() {
    // The consumer starts at the log end, and does so again after a restart.
    let restarted = ClientEvent::ClientStarted { consumers: true, first: 0, count: 1 };
    let events = [invoked(0), acked(0, 0), reset(-1, 1), polled(1, 7), restarted, invoked(1), acked(1, 2)];
    let checkers = check(Property::UnseenAfterHeal, &events);
    assert_eq!(evidence(&checkers).len(), 1, "a consumer without a position may still read it");
    assert!(!checkers.all_acked_are_read());
    let checkers = check(Property::UnseenAfterHeal, &[&events[..], &[reset(-1, 3)]].concat());
    assert_eq!(evidence(&checkers), Vec::<&str>::new());
    assert!(checkers.all_acked_are_read());
    // Another consumer can still read the record.
    let other = ClientEvent::PositionReset { consumer: 1, tp: tp(), from: Offset::UNKNOWN, to: Offset::ZERO };
    let checkers = check(Property::UnseenAfterHeal, &[&events[..], &[reset(-1, 3), other]].concat());
    assert!(!checkers.all_acked_are_read());
}

#[test]
fn detects_a_duplicate() {
    holds(Property::Duplicate, &[invoked(0), polled(0, 0), reset(1, 0), polled(0, 0)]);
    fires(
        Property::Duplicate,
        &[invoked(0), polled(0, 0), polled(1, 0)],
        "record 0 of producer 0 was read at orders-0 offset 0, and again at orders-0 offset 1 by consumer 0",
    );
}

#[test]
fn the_audit_finds_a_duplicate_that_no_consumer_has_read() {
    let mut checkers = only(Property::Duplicate);
    checkers.audit(9);
    checkers.client_event(Time(0), &invoked(0));
    for offset in [0, 1] {
        let polled = polled_by(9, offset, 0);
        checkers.client_event(Time(1), &polled);
    }
    assert_eq!(
        evidence(&checkers),
        [
            "record 0 of producer 0 was read at orders-0 offset 0, and again at orders-0 offset 1 by consumer 9"
        ]
    );
}

#[test]
fn detects_two_values_at_one_offset() {
    holds(Property::TwoValuesAtOneOffset, &[invoked(0), invoked(1), polled(0, 0), polled(1, 1)]);
    fires(
        Property::TwoValuesAtOneOffset,
        &[invoked(0), invoked(1), polled(0, 0), reset(1, 0), polled(0, 1)],
        "orders-0 offset 0 was read as record 0 of producer 0",
    );
}

#[test]
fn detects_reordered_records() {
    holds(
        Property::ProducerOrder,
        &[invoked(0), invoked(1), polled(0, 0), polled(1, 1), reset(2, 0), polled(0, 0)],
    );
    fires(
        Property::ProducerOrder,
        &[invoked(0), invoked(1), polled(0, 1), polled(1, 0)],
        "consumer 0 read record 0 of producer 0 at orders-0 offset 1, after its record 1",
    );
}

#[test]
fn records_in_one_event_are_checked_in_order() {
    let sent = [invoked(0), invoked(1)];
    let acked =
        ClientEvent::SendAcked { producer: 0, sequences: vec![0, 1], tp: tp(), base_offset: Offset(4) };
    let polled = |records: &[(i64, u64)]| {
        let records = records.iter().map(|&(offset, sequence)| record(offset, sequence)).collect();
        ClientEvent::Polled { consumer: 0, tp: tp(), records }
    };
    for info in PROPERTIES {
        holds(info.property, &[&sent[..], &[acked.clone(), polled(&[(4, 0), (5, 1)])]].concat());
    }
    let turned = [&sent[..], &[acked, polled(&[(4, 1), (5, 0)])]].concat();
    fires(
        Property::ProducerOrder,
        &turned,
        "consumer 0 read record 0 of producer 0 at orders-0 offset 5, after its record 1",
    );
    let wrong = |sequence, said, read| {
        format!(
            "record {sequence} of producer 0 was acknowledged at orders-0 offset {said} and read at orders-0 offset {read}"
        )
    };
    assert_eq!(evidence(&check(Property::AckedOffset, &turned)), [wrong(1, 5, 4), wrong(0, 4, 5)]);
    fires(
        Property::ConsumerBackwards,
        &[&sent[..], &[polled(&[(5, 1), (4, 0)])]].concat(),
        "consumer 0 read orders-0 offset 4, but had already read up to 6",
    );
    fires(
        Property::Duplicate,
        &[&sent[..], &[polled(&[(4, 0), (5, 0)])]].concat(),
        "record 0 of producer 0 was read at orders-0 offset 4, and again at orders-0 offset 5 by consumer 0",
    );
}

#[test]
fn detects_a_skip() {
    holds(Property::ConsumerSkip, &[invoked(0), invoked(1), polled(0, 0), polled(3, 1)]);
    fires(
        Property::ConsumerSkip,
        &[
            invoked(0),
            invoked(1),
            invoked(2),
            polled(0, 0),
            polled(2, 2),
            acked(1, 1),
            reset(3, 1),
            polled(1, 1),
        ],
        "consumer 0 skipped from orders-0 offset 1 to 2",
    );
    // The consumer skips the record before the producer gets its ack.
    fires(
        Property::ConsumerSkip,
        &[invoked(0), invoked(1), invoked(2), polled(0, 0), polled(2, 2), acked(1, 1)],
        "consumer 0 skipped from orders-0 offset 1 to 2",
    );
    fires(
        Property::ConsumerSkip,
        &[invoked(0), acked(0, 0), reset(0, 1)],
        "consumer 0 skipped from orders-0 offset 0 to 1",
    );
}

#[test]
fn detects_a_consumer_moving_backwards() {
    holds(Property::ConsumerBackwards, &[invoked(0), polled(0, 0), reset(1, 0), polled(0, 0)]);
    fires(
        Property::ConsumerBackwards,
        &[invoked(0), invoked(1), polled(0, 0), polled(1, 1), polled(0, 0)],
        "consumer 0 read orders-0 offset 0, but had already read up to 2",
    );
}

#[test]
fn detects_a_wrong_acknowledged_offset() {
    holds(Property::AckedOffset, &[invoked(0), acked(0, 4), polled(4, 0)]);
    let what = "record 0 of producer 0 was acknowledged at orders-0 offset 4 and read at orders-0 offset 5";
    fires(Property::AckedOffset, &[invoked(0), acked(0, 4), polled(5, 0)], what);
    fires(Property::AckedOffset, &[invoked(0), polled(5, 0), acked(0, 4)], what);
}

#[test]
fn detects_reads_of_rejected_or_unsent_records() {
    holds(Property::RefusedRead, &[invoked(0), failed(0, true), polled(0, 0)]);
    fires(
        Property::RefusedRead,
        &[invoked(0), failed(0, false), polled(0, 0)],
        "record 0 of producer 0 definitely failed; consumer 0 read it at orders-0 offset 0",
    );
    fires(
        Property::RefusedRead,
        &[invoked(0), polled(0, 0), failed(0, false)],
        "record 0 of producer 0 definitely failed (REQUEST_TIMED_OUT), but had already been read at \
         orders-0 offset 0",
    );
    fires(
        Property::RefusedRead,
        &[polled(0, 0)],
        "record 0 of producer 0 was never sent; consumer 0 read it at orders-0 offset 0",
    );
}

#[test]
fn liveness_reports_what_is_pending() {
    use crate::ClusterState;
    use crate::testing::FakeBroker;
    use trial_node::{LeaderEpoch, NodeId};

    let pending = |state: &ClusterState<'_>| {
        crate::pending(state).into_iter().map(|p| p.pending.to_string()).collect::<Vec<_>>()
    };
    let mut one = FakeBroker::new(1);
    let mut checkers = only(Property::Liveness);
    one.step(&mut checkers, |r| (r.leader, r.isr) = (true, vec![NodeId(1)]));
    let state = |one: &FakeBroker, outstanding| {
        pending(&ClusterState { brokers: vec![one], outstanding, ..ClusterState::default() })
    };
    assert_eq!(state(&one, 0), ["the metadata quorum has no leader"]);
    (one.quorum.is_leader, one.quorum.epoch) = (true, LeaderEpoch(1));
    assert_eq!(
        state(&one, 2),
        ["orders-0 has ISR [1] but replicas [1,2]", "2 records are neither acknowledged nor failed"]
    );
    let mut two = FakeBroker::new(2);
    two.offline_log_dirs = vec!["/d1".to_owned()];
    assert_eq!(
        pending(&ClusterState { brokers: vec![&one, &two], ..ClusterState::default() })[0],
        "orders-0 has ISR [1] but replicas [1,2]; broker 2 took its log directory /d1 offline after an I/O \
         error; restart the broker to bring it back"
    );
    let without_two =
        ClusterState { brokers: vec![&one], struck: vec![NodeId(2)], ..ClusterState::default() };
    assert_eq!(
        pending(&without_two),
        Vec::<String>::new(),
        "nobody waits for a broker that never comes back"
    );
    one.step(&mut checkers, |r| r.isr.push(NodeId(2)));
    assert_eq!(state(&one, 0), Vec::<String>::new());
    let mut two = FakeBroker::new(2);
    two.quorum.epoch = LeaderEpoch(1);
    (one.metadata.offset, two.metadata.offset) = (Offset(30), Offset(27));
    let due = |offset| {
        pending(&ClusterState {
            brokers: vec![&one, &two],
            metadata_due: Offset(offset),
            ..ClusterState::default()
        })
    };
    assert_eq!(due(27), Vec::<String>::new());
    assert_eq!(
        due(28),
        ["broker 2 has metadata up to 27 but should have reached 28, which was committed a while ago"]
    );
    checkers.finish(Time(9), &[Pending::new(Symptom::NoLeader, "orders-0 has no leader").into()]);
    assert_eq!(evidence(&checkers), ["orders-0 has no leader"]);
}

#[test]
fn lost_records_are_listed_regardless_of_acks() {
    let mut checkers = only(Property::LostWrite);
    let invoked = |sequence| match invoked(sequence) {
        ClientEvent::SendInvoked { id, topic, intended, bytes, content, .. } => {
            ClientEvent::SendInvoked { id, topic, intended, bytes, content, idempotent: false, acks: 1 }
        }
        other => other,
    };
    (0..6).for_each(|sequence| checkers.client_event(Time(0), &invoked(sequence)));
    // Record 4 is never acknowledged. Of the rest, only record 2 survives.
    for (sequence, offset) in [(0, 10), (1, 11), (2, 12), (3, 13), (5, 14)] {
        checkers.client_event(Time(0), &acked(sequence, offset));
    }
    checkers.audit(9);
    checkers.client_event(Time(1), &polled_by(9, 12, 2));
    assert_eq!(checkers.lost(), [], "an unreadable record is not necessarily lost");
    checkers.audited(tp());
    let lost =
        |sequence, count, offset| LostRange { first: id(sequence), count, tp: tp(), offset: Offset(offset) };
    assert_eq!(checkers.lost(), [lost(0, 2, 10), lost(3, 1, 13), lost(5, 1, 14)]);
    assert_eq!(checkers.lost_records(), 4);
    checkers.finish(Time(2), &[]);
    assert_eq!(evidence(&checkers), [""; 0], "acks=1 promises nothing");
}

#[test]
fn an_interrupted_run_skips_recovery_checks() {
    for (interrupted, violated) in [(false, 2), (true, 0)] {
        let mut checkers = Checkers::new(&[Property::UnseenAfterHeal, Property::Liveness]);
        for event in [reset(-1, 0), invoked(0), acked(0, 0)] {
            checkers.client_event(Time(0), &event);
        }
        if interrupted {
            checkers.interrupted();
        }
        checkers
            .finish(Time(2), &[Pending::new(Symptom::TransactionOpenInLog, "a transaction is open").into()]);
        assert_eq!(checkers.violations().len(), violated);
    }
}

#[test]
fn identifies_client_side_properties() {
    let judged = |name| crate::is_client_side(name);
    assert!(judged(Property::LostWrite) && judged(Property::ExactlyOnce) && judged(Property::Liveness));
    assert!(!judged(Property::LogMatching) && !judged(Property::AboveHighWatermark));
}

#[test]
fn order_is_checked_within_each_process() {
    let restart = ClientEvent::ClientStarted { consumers: false, first: 0, count: 1 };
    let sent = [invoked(0), invoked(1), restart, invoked(2), invoked(3)];
    let read = |order: [u64; 4]| -> Vec<_> {
        sent.iter().cloned().chain((0..).zip(order).map(|(offset, n)| polled(offset, n))).collect()
    };
    holds(Property::ProducerOrder, &read([0, 2, 1, 3]));
    fires(
        Property::ProducerOrder,
        &read([3, 0, 1, 2]),
        "consumer 0 read record 2 of producer 0 at orders-0 offset 3, after its record 3",
    );
}

#[test]
fn request_to_delete_a_topic_excuses_only_the_topic_that_existed() {
    let mut checkers = Checkers::new(&Vec::from_iter(Property::of_kafka()));
    let with_id = |id| [(tp().topic, (Uuid::from_u128(id), 1))].into();
    checkers.history.learn_topics(&with_id(1));
    for event in [reset(-1, 0), invoked(0), acked(0, 0), polled(0, 0), invoked(1)] {
        checkers.client_event(Time(0), &event);
    }
    checkers.topic_deletion_requested(Some(&tp().topic), Uuid::nil());
    checkers.history.learn_topics(&with_id(2));
    // News of the old topic arrives late. Then offset 0 is used again.
    for event in [acked(1, 1), polled(1, 1), invoked(2), acked(2, 0), reset(2, 0), polled(0, 2)] {
        checkers.client_event(Time(1), &event);
    }
    checkers.history.learn_topics(&[].into());
    checkers.finish(Time(2), &[]);
    assert_eq!(
        evidence(&checkers),
        ["record 2 of producer 0 was acknowledged at orders-0 offset 0 but is missing from the log"]
    );
}
