//! Tests of `trial_kit::wait`. They are here because the rig itself runs on it.

use std::task::{Poll, ready};

use trial_client::admin::{AdminCall, CallError, CallId};
use trial_kit::wait::{Answer, KafkaError, compacted_topic};
use trial_node::{Span, TopicPartition};
use trial_wire::ErrorCode;
use trial_wire::list_offsets::LATEST;

use crate::{BROKER, Rig};

#[test]
fn a_call_is_sent_once_until_the_procedure_pauses() {
    let mut rig = Rig::new();
    let start = rig.now().mono;

    let seen = rig.ask(|ask| -> Answer<_> {
        let before = ready!(ask.topics())?.all.len();
        let created = ready!(ask.create_topics(&[compacted_topic("state", 1)]))?.len();
        let remembered = ready!(ask.topics())?.all.len();
        ready!(ask.pause(Span::from_secs(2)));
        let after = ready!(ask.topics())?.all.len();

        let next_call = ask.kafka.admin.call(ask.now, AdminCall::DescribeCluster);
        Poll::Ready(Ok(([before, created, remembered, after], next_call)))
    });
    assert_eq!(seen, Ok(([0, 1, 0, 1], CallId(4))));
    assert_eq!(rig.now().mono.since(start).as_millis() / 1_000, 2);
}

#[test]
fn a_failure_keeps_its_cause() {
    let mut rig = Rig::new();
    let refused = rig.ask(|ask| ask.ensure_topics(&[compacted_topic("fine", 1), compacted_topic("wide", 3)]));
    let Err(KafkaError::Refused { resource, code, message: Some(_) }) = refused else {
        panic!("{refused:?}")
    };
    assert_eq!((resource.as_str(), code), ("wide", ErrorCode::InvalidReplicationFactor));

    rig.crash(BROKER);
    assert_eq!(rig.ask(|ask| ask.topics().map_ok(drop)), Err(KafkaError::Call(CallError::TimedOut)));
}

#[test]
fn creating_or_deleting_a_topic_twice_is_no_error() {
    let mut rig = Rig::new();
    rig.create_topic("state", 1, &[]);
    assert_eq!(rig.ask(|ask| ask.create_topics(&[compacted_topic("state", 1)])), Ok(Vec::new()));

    for _ in 0..2 {
        assert_eq!(rig.ask(|ask| ask.delete_topics(&[compacted_topic("state", 1).name])), Ok(()));
        assert_eq!(rig.partition_count("state"), 0);
    }
}

#[test]
fn insisting_repeats_a_failed_call_after_each_backoff() {
    let mut rig = Rig::new();
    let end = rig.now().mono + Span::from_millis(2_500);

    let next_call = rig.ask(move |ask| {
        if ask.now.mono < end {
            ready!(ask.insist(Span::from_secs(1), |ask| ask.ensure_topics(&[compacted_topic("wide", 3)])));
        }
        Poll::Ready(ask.kafka.admin.call(ask.now, AdminCall::DescribeCluster))
    });
    assert_eq!(next_call, CallId(4));
}

#[test]
fn offsets_are_found_after_a_restart_of_the_broker() {
    let mut rig = Rig::new();
    rig.create_topic("orders", 2, &[]);
    rig.produce("orders", &["a", "b"]);
    rig.commit("billing", "orders", 1);
    rig.restart(BROKER);

    let ends = rig.ask(|ask| ask.offsets([0, 1].map(|it| (TopicPartition::new("orders", it), LATEST))));
    assert_eq!(Vec::from_iter(ends.unwrap().values().map(|end| end.0)), [2, 0]);
    assert_eq!(["billing", "other"].map(|group| rig.committed(group, "orders")), [Some(1), None]);
    assert_eq!(rig.values("orders"), ["a", "b"]);
}
