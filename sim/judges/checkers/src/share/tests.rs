//! Plays the brokers' side of share groups to the checkers, through the calls that a run makes.

use trial_node::{ConnId, Effect, Message, NodeId, ProducerId, Request, Response, Span};
use trial_wire::batch::BatchBuilder;
use trial_wire::messages::*;
use trial_wire::{Compression, ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName};

use super::*;
use crate::Occasion;
use crate::testing::{FakeBroker, NoDisk, TP, batch};

const GAP: i8 = 0;
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;
const RENEW: i8 = 4;
const ACKNOWLEDGED: i8 = 2;
const ARCHIVED: i8 = 4;
const LOCK: Span = Span::from_secs(30);
const QUEUE: (&str, &str) = ("errors.deadletterqueue.topic.name", "dlq.orders");

/// A leader with ten records, and a group with a delivery limit of 2. Member `n` uses connection `n`.
struct Stage {
    checkers: Checkers,
    broker: FakeBroker,
    last_correlation_id: i32,
}

fn group() -> StrBytes {
    StrBytes::from_static_str("workers")
}

fn is_judged(property: Property) -> bool {
    is_about_share_groups(property) || matches!(property, Property::AbortedRead | Property::ReadBeforeCommit)
}

fn code(error: Option<ErrorCode>) -> i16 {
    error.map_or(0, |error| error.code())
}

impl Stage {
    fn new(configs: &[(&'static str, &'static str)]) -> Stage {
        let properties =
            Property::of_kafka().filter(|it| is_judged(*it) || *it == Property::TransactionRegistered);
        let mut checkers = Checkers::new(&Vec::from_iter(properties));
        checkers.follow_share_groups(true);
        let mut broker = FakeBroker::new(1);
        broker.configs =
            [configs, &[("share.auto.offset.reset", "earliest"), ("share.delivery.count.limit", "2")]]
                .concat();
        broker.step(&mut checkers, |replica| {
            replica.leader = true;
            replica.epoch = 1;
            replica.batches = (0..10).map(|offset| batch(offset, 1, 0)).collect();
            replica.high_watermark = 10;
        });
        Stage { checkers, broker, last_correlation_id: 0 }
    }

    fn pass(&mut self, span: Span) {
        self.broker.now += span;
    }

    fn elect(&mut self, epoch: i32) {
        self.broker.step(&mut self.checkers, |replica| replica.epoch = epoch);
        self.pass(Span::from_millis(1));
    }

    fn request(&mut self, conn: u64, body: impl Into<RequestKind>) {
        self.pass(Span::from_millis(1));
        self.last_correlation_id += 1;
        let client_id = StrBytes::from_string(format!("client-{conn}"));
        let request = Request {
            correlation_id: self.last_correlation_id,
            api_version: 1,
            client_id,
            body: Box::new(body.into()),
        };
        self.checkers.share_request(self.broker.now, &self.broker, ConnId(conn), &request);
    }

    fn respond(&mut self, conn: u64, body: impl Into<ResponseKind>) {
        let response = Response {
            correlation_id: self.last_correlation_id,
            api_version: 1,
            body: Box::new(body.into()),
        };
        let effects = [Effect::Send { conn: ConnId(conn), message: Message::Response(response) }];
        self.checkers.broker_acted(self.broker.now, (&self.broker, &mut NoDisk), Occasion::Other, &effects);
    }

    /// Appends two transactions: offset 10 is aborted by 11, and offset 12 is committed by 13.
    fn append_transactions(&mut self) {
        self.broker.step(&mut self.checkers, |replica| {
            replica.batches.extend((10..14).map(|offset| trial_node::view::BatchView {
                producer_id: ProducerId(7),
                transactional: true,
                control: offset % 2 == 1,
                ..batch(offset, 1, 0)
            }));
            replica.commits = vec![13];
            replica.high_watermark = 14;
        });
    }

    fn fetch(&mut self, member: u64) {
        self.fetch_in_epoch(member, 1);
    }

    fn fetch_in_epoch(&mut self, member: u64, epoch: i32) {
        let request = ShareFetchRequest::default()
            .with_group_id(Some(GroupId(group())))
            .with_member_id(Some(member.to_string().into()))
            .with_max_wait_ms(500)
            .with_share_session_epoch(epoch);
        self.request(member, request);
    }

    fn lose_fetch(&mut self, member: u64) {
        self.fetch(member);
        self.checkers.connection_closed(self.broker.now, NodeId(1), ConnId(member));
    }

    fn deliver(&mut self, member: u64, offsets: (i64, i64), count: i16) {
        self.fetch(member);
        self.answer_fetch(member, offsets, count);
    }

    fn answer_fetch(&mut self, member: u64, (first, last): (i64, i64), count: i16) {
        use share_fetch_response::*;
        let range = AcquiredRecords::default()
            .with_first_offset(first)
            .with_last_offset(last)
            .with_delivery_count(count);
        let data = PartitionData::default().with_acquired_records(vec![range]);
        let topic =
            ShareFetchableTopicResponse::default().with_topic_id(TP.topic_id).with_partitions(vec![data]);
        let response =
            ShareFetchResponse::default().with_acquisition_lock_timeout_ms(LOCK.as_millis() as i32);
        self.respond(member, response.with_responses(vec![topic]));
    }

    fn acknowledge(
        &mut self,
        member: u64,
        (first, last): (i64, i64),
        kinds: &[i8],
        error: Option<ErrorCode>,
    ) {
        use share_acknowledge_request::*;
        use share_acknowledge_response::*;
        let batch = AcknowledgementBatch::default().with_first_offset(first).with_last_offset(last);
        let partition = AcknowledgePartition::default()
            .with_acknowledgement_batches(vec![batch.with_acknowledge_types(kinds.to_vec())]);
        let request = ShareAcknowledgeRequest::default()
            .with_group_id(Some(GroupId(group())))
            .with_member_id(Some(member.to_string().into()))
            .with_share_session_epoch(1)
            .with_topics(vec![
                AcknowledgeTopic::default().with_topic_id(TP.topic_id).with_partitions(vec![partition]),
            ]);
        self.request(member, request);

        let data = PartitionData::default().with_error_code(code(error));
        let topic =
            ShareAcknowledgeTopicResponse::default().with_topic_id(TP.topic_id).with_partitions(vec![data]);
        let response =
            ShareAcknowledgeResponse::default().with_acquisition_lock_timeout_ms(LOCK.as_millis() as i32);
        self.respond(member, response.with_responses(vec![topic]));
    }

    /// Stores a start offset, and batches of offset, state and delivery count.
    fn store(&mut self, start: i64, batches: &[(i64, i8, i16)]) {
        self.write_state(0, start, batches, None);
    }

    fn write_state(&mut self, leader: u64, start: i64, batches: &[(i64, i8, i16)], error: Option<ErrorCode>) {
        use write_share_group_state_request::*;
        use write_share_group_state_response::*;
        let batches = batches.iter().map(|&(offset, state, count)| {
            StateBatch::default()
                .with_first_offset(offset)
                .with_last_offset(offset)
                .with_delivery_state(state)
                .with_delivery_count(count)
        });
        let data = PartitionData::default().with_start_offset(start).with_state_batches(batches.collect());
        let topic = WriteStateData::default().with_topic_id(TP.topic_id).with_partitions(vec![data]);
        self.request(
            leader,
            WriteShareGroupStateRequest::default().with_group_id(group()).with_topics(vec![topic]),
        );

        let result = WriteStateResult::default()
            .with_topic_id(TP.topic_id)
            .with_partitions(vec![PartitionResult::default().with_error_code(code(error))]);
        self.respond(leader, WriteShareGroupStateResponse::default().with_results(vec![result]));
    }

    /// Asks to move the offsets to 0. Whatever the answer, the brokers then start over.
    fn rewind(&mut self, error: Option<ErrorCode>) {
        self.request(9, AlterShareGroupOffsetsRequest::default().with_group_id(GroupId(group())));
        self.respond(9, AlterShareGroupOffsetsResponse::default().with_error_code(code(error)));
        self.start_over();
    }

    fn start_over(&mut self) {
        use initialize_share_group_state_request::*;
        let topic = InitializeStateData::default()
            .with_topic_id(TP.topic_id)
            .with_partitions(vec![PartitionData::default()]);
        self.request(
            0,
            InitializeShareGroupStateRequest::default().with_group_id(group()).with_topics(vec![topic]),
        );
        self.load(0);
    }

    fn load(&mut self, leader: u64) {
        use read_share_group_state_response::*;
        self.request(leader, ReadShareGroupStateRequest::default().with_group_id(group()));
        let result = ReadStateResult::default()
            .with_topic_id(TP.topic_id)
            .with_partitions(vec![PartitionResult::default()]);
        self.respond(leader, ReadShareGroupStateResponse::default().with_results(vec![result]));
    }

    fn write_letter(&mut self, offset: &str, error: Option<ErrorCode>) {
        use produce_request::*;
        use produce_response::*;
        let headers = [("group", "workers"), ("topic", "orders"), ("partition", "0"), ("offset", offset)];
        let headers = headers.map(|(name, value)| (format!("__dlq.errors.{name}"), value));
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(
            0,
            None,
            None,
            &headers.each_ref().map(|(name, value)| (name.as_bytes(), value.as_bytes())),
        );
        let data = PartitionProduceData::default().with_records(Some(builder.build().bytes().clone()));
        let name = TopicName(QUEUE.1.into());
        let topic = TopicProduceData::default().with_name(name.clone()).with_partition_data(vec![data]);
        self.request(0, ProduceRequest::default().with_topic_data(vec![topic]));

        let result = PartitionProduceResponse::default().with_error_code(code(error));
        let topic = TopicProduceResponse::default().with_name(name).with_partition_responses(vec![result]);
        self.respond(0, ProduceResponse::default().with_responses(vec![topic]));
    }

    fn pending(&self) -> Vec<String> {
        let pending = self.checkers.share_group_pending(self.broker.now, &group(), &self.broker.topic);
        pending.iter().map(ToString::to_string).collect()
    }

    fn counts(&self) -> ShareCounts {
        self.checkers.share_counts(self.broker.now).remove(0)
    }

    /// Ends the run, and lists the violations with their offsets.
    fn finish(mut self) -> Vec<(&'static str, i64)> {
        self.checkers.finish(self.broker.now, &[]);
        let violations = self.checkers.violations().iter().filter(|it| is_judged(it.property));
        violations.map(|it| (it.property.name(), it.offset.unwrap().0)).collect()
    }
}

#[test]
fn a_record_has_one_holder_until_its_lock_ends() {
    let after = |between: &dyn Fn(&mut Stage)| {
        let mut stage = Stage::new(&[]);
        stage.deliver(1, (0, 3), 1);
        between(&mut stage);
        stage.deliver(2, (3, 4), 2);
        stage.finish()
    };
    let held = [("share-one-holder", 3)];

    assert_eq!(after(&|_| {}), held);
    assert_eq!(after(&|stage| stage.pass(LOCK)), []);
    assert_eq!(after(&|stage| stage.acknowledge(1, (3, 3), &[RELEASE], None)), []);
    assert_eq!(after(&|stage| stage.acknowledge(1, (2, 2), &[RELEASE], None)), held);
    assert_eq!(
        after(&|stage| stage.acknowledge(3, (3, 3), &[RELEASE], Some(ErrorCode::InvalidRecordState))),
        held
    );
    assert_eq!(after(&|stage| stage.checkers.connection_closed(stage.broker.now, NodeId(1), ConnId(1))), []);
    assert_eq!(
        after(&|stage| stage.checkers.connection_closed(stage.broker.now, NodeId(1), ConnId(7))),
        held
    );
    assert_eq!(after(&|stage| stage.elect(2)), []);
    assert_eq!(after(&|stage| stage.fetch_in_epoch(1, 0)), held, "a new session keeps the locks");
    let refused = Some(ErrorCode::InvalidRecordState);
    assert_eq!(after(&|stage| stage.acknowledge(1, (0, 4), &[RELEASE], refused)), held);

    let renews = |stage: &mut Stage| {
        stage.pass(Span::from_secs(20));
        stage.acknowledge(1, (0, 3), &[RENEW], None);
        stage.pass(Span::from_secs(20));
    };
    assert_eq!(after(&renews), held);
}

#[test]
fn only_a_replaced_leader_may_deliver_a_confirmed_record_again() {
    let after = |error, epoch| {
        let mut stage = Stage::new(&[]);
        stage.elect(5);
        stage.deliver(1, (0, 1), 1);
        stage.acknowledge(1, (0, 1), &[RELEASE, ACCEPT], error);
        stage.elect(epoch);
        stage.deliver(2, (0, 1), 2);
        (stage.counts().by_deposed_leaders, stage.finish())
    };

    assert_eq!(after(None, 5), (0, vec![("share-redelivery", 1)]));
    assert_eq!(after(None, 6), (0, vec![("share-redelivery", 1)]));
    assert_eq!(after(None, 4), (1, vec![]));
    assert_eq!(after(Some(ErrorCode::CoordinatorNotAvailable), 5), (0, vec![]));
}

#[test]
fn a_refused_acceptance_does_not_finish_a_record() {
    let after = |error| {
        let mut stage = Stage::new(&[]);
        stage.deliver(1, (0, 0), 1);
        stage.acknowledge(1, (0, 0), &[ACCEPT], Some(error));
        assert_eq!(
            stage.pending(),
            ["share group workers is behind in orders-0: offset 0 is unfinished after 1 delivery"]
        );
        stage.store(0, &[(0, ACKNOWLEDGED, 1)]);
        (stage.counts().accepted, stage.finish())
    };

    assert_eq!(after(ErrorCode::InvalidRecordState), (0, vec![("share-outcome", 0)]));
    assert_eq!(after(ErrorCode::RequestTimedOut), (1, vec![]), "the write may have succeeded");
}

#[test]
fn exhaustion_needs_its_deliveries_or_lost_fetches() {
    let after = |between: &dyn Fn(&mut Stage)| {
        let mut stage = Stage::new(&[]);
        stage.deliver(1, (0, 0), 2);
        stage.pass(LOCK);
        between(&mut stage);
        stage.store(0, &[(0, ARCHIVED, 2)]);
        (stage.counts().exhausted, stage.finish())
    };

    assert_eq!(after(&|_| {}), (0, vec![("share-outcome", 0)]), "the broker's count is no evidence");
    assert_eq!(after(&|stage| stage.deliver(2, (0, 0), 2)), (1, vec![]));
    assert_eq!(after(&|stage| stage.lose_fetch(2)), (1, vec![]));

    let loses_fetch_at_follower = |stage: &mut Stage| {
        stage.broker.replicas.entry(TP).and_modify(|replica| replica.leader = false);
        stage.lose_fetch(2);
    };
    assert_eq!(after(&loses_fetch_at_follower), (0, vec![("share-outcome", 0)]));
}

#[test]
fn a_lost_fetch_excuses_no_record_that_was_committed_after_its_wait() {
    let after = |pause| {
        let mut stage = Stage::new(&[]);
        stage.deliver(1, (0, 9), 1);
        stage.acknowledge(1, (0, 9), &[ACCEPT], None);
        stage.lose_fetch(2);
        stage.lose_fetch(3);
        stage.pass(pause);
        stage.append_transactions();
        stage.store(0, &[(12, ARCHIVED, 2)]);
        stage.finish()
    };

    assert_eq!(after(Span::from_millis(100)), []);
    assert_eq!(after(Span::from_secs(1)), [("share-skip", 12)]);
}

#[test]
fn a_fenced_write_ends_only_its_own_brokers_locks_and_no_confirmation() {
    let after = |writer, offset| {
        let mut stage = Stage::new(&[]);
        stage.fetch(1);
        stage.load(7);
        stage.deliver(1, (0, 1), 1);
        stage.acknowledge(1, (1, 1), &[ACCEPT], None);
        stage.write_state(writer, 0, &[], Some(ErrorCode::FencedLeaderEpoch));

        // The fetch that makes a leader load arrives before the load.
        stage.fetch(2);
        let fetch = stage.last_correlation_id;
        stage.load(7);
        stage.last_correlation_id = fetch;
        stage.answer_fetch(2, (offset, offset), 1);
        stage.finish()
    };

    assert_eq!(after(7, 0), []);
    assert_eq!(after(8, 0), [("share-one-holder", 0)]);
    assert_eq!(after(7, 1), [("share-redelivery", 1)]);
    assert_eq!(after(8, 1), [("share-redelivery", 1)]);
}

#[test]
fn a_write_that_was_fenced_long_before_a_brokers_term_ends_none_of_its_locks() {
    let after = |pause| {
        let mut stage = Stage::new(&[]);
        stage.fetch(1);
        stage.load(8);
        stage.write_state(7, 0, &[], Some(ErrorCode::FencedLeaderEpoch));
        stage.pass(pause);
        stage.load(7);
        stage.deliver(1, (0, 0), 1);

        stage.fetch(2);
        let fetch = stage.last_correlation_id;
        stage.load(7);
        stage.last_correlation_id = fetch;
        stage.answer_fetch(2, (0, 0), 1);
        stage.finish()
    };

    assert_eq!(after(Span::from_secs(5)), []);
    assert_eq!(after(Span::from_secs(120)), [("share-one-holder", 0)]);
}

#[test]
fn a_group_that_starts_at_the_earliest_record_has_no_start_to_forget() {
    let mut stage = Stage::new(&[]);
    stage.fetch(1);
    stage.load(7);
    assert!(!stage.checkers.has_share_start(&TopicPartition::new(StrBytes::from_static_str("orders"), 0)));
}

#[test]
fn read_committed_excuses_only_aborted_records() {
    let skipped = |level| {
        let mut stage = Stage::new(&[("share.isolation.level", level)]);
        stage.deliver(1, (1, 9), 1);
        stage.acknowledge(1, (1, 9), &[ACCEPT], None);
        assert_eq!(
            stage.pending(),
            ["share group workers is behind in orders-0: offset 0 was never delivered"]
        );

        stage.append_transactions();
        stage.store(14, &[]);
        stage.finish()
    };

    assert_eq!(skipped("read_committed"), [0, 12].map(|offset| ("share-skip", offset)));
    assert_eq!(skipped("read_uncommitted"), [0, 10, 12].map(|offset| ("share-skip", offset)));
}

#[test]
fn only_an_alteration_that_was_not_refused_lets_a_group_start_over() {
    let after = |error| {
        let mut stage = Stage::new(&[]);
        stage.deliver(1, (0, 0), 1);
        stage.acknowledge(1, (0, 0), &[ACCEPT], None);
        stage.rewind(error);
        stage.deliver(1, (0, 0), 1);
        stage.deliver(2, (0, 0), 1);
        stage.finish()
    };

    assert_eq!(after(Some(ErrorCode::NonEmptyGroup)), [("share-redelivery", 0); 2]);
    assert_eq!(after(None), [("share-one-holder", 0)], "the checks go on");
}

#[test]
fn an_alteration_lets_a_group_start_over_only_once() {
    let mut stage = Stage::new(&[]);
    stage.deliver(1, (0, 0), 1);
    stage.rewind(None);
    stage.deliver(1, (0, 0), 1);
    stage.acknowledge(1, (0, 0), &[ACCEPT], None);
    stage.start_over();
    stage.deliver(1, (0, 0), 1);
    assert_eq!(stage.finish(), [("share-redelivery", 0)]);
}

#[test]
fn a_delivery_holds_only_what_the_group_may_read() {
    let after = |level, offsets| {
        let mut stage = Stage::new(&[("share.isolation.level", level)]);
        stage.append_transactions();
        stage.deliver(1, offsets, 1);
        stage.finish()
    };

    assert_eq!(after("read_committed", (11, 13)), []);
    assert_eq!(after("read_committed", (9, 13)), [("aborted-read", 10)]);
    assert_eq!(after("read_uncommitted", (9, 13)), []);
    assert_eq!(after("read_uncommitted", (9, 14)), [("read-before-commit", 14)]);
}

#[test]
fn a_late_rejection_of_an_accepted_record_needs_no_dead_letter() {
    let mut stage = Stage::new(&[QUEUE]);
    stage.deliver(1, (0, 0), 1);
    stage.pass(LOCK);
    stage.deliver(2, (0, 0), 2);
    stage.acknowledge(2, (0, 0), &[ACCEPT], Some(ErrorCode::RequestTimedOut));
    stage.store(1, &[(0, ACKNOWLEDGED, 2)]);
    stage.acknowledge(1, (0, 0), &[REJECT], None);
    assert_eq!((stage.counts().accepted, stage.finish()), (1, vec![]));
}

#[test]
fn a_gap_finishes_a_marker_but_no_record() {
    let mut stage = Stage::new(&[]);
    stage.append_transactions();
    stage.deliver(1, (10, 11), 1);
    stage.acknowledge(1, (10, 11), &[GAP], None);
    assert_eq!(stage.finish(), [("share-outcome", 10)]);
}

#[test]
fn a_group_that_starts_at_the_end_is_behind_until_its_state_is_loaded() {
    let mut stage = Stage::new(&[("share.auto.offset.reset", "latest")]);
    stage.fetch(1);
    assert_eq!(
        stage.pending(),
        ["share group workers is behind in orders-0: no leader has loaded its state"]
    );
}

#[test]
fn a_rejected_record_needs_an_acknowledged_dead_letter() {
    let after = |offset, error| {
        let mut stage = Stage::new(&[QUEUE]);
        stage.deliver(1, (0, 9), 1);
        stage.acknowledge(1, (0, 8), &[ACCEPT], None);
        stage.acknowledge(1, (9, 9), &[REJECT], None);
        assert_eq!(
            stage.pending(),
            ["share group workers is behind in orders-0: offset 9 is not in the dead letter queue"]
        );
        stage.write_letter(offset, error);
        stage.store(0, &[(9, ARCHIVED, 1)]);
        assert!(stage.pending().is_empty());
        stage.finish()
    };

    assert_eq!(after("9", None), []);
    assert_eq!(after("8", None), [("share-dead-letter", 9)]);
    assert_eq!(after("9", Some(ErrorCode::NotEnoughReplicas)), [("share-dead-letter", 9)]);
}

#[test]
fn a_worker_is_idle_while_it_holds_nothing() {
    let mut stage = Stage::new(&[]);
    stage.fetch(3);
    stage.deliver(1, (0, 4), 1);
    stage.deliver(2, (5, 9), 1);
    stage.pass(Span::from_secs(5));
    stage.acknowledge(1, (0, 4), &[ACCEPT], None);
    stage.pass(Span::from_secs(5));
    stage.acknowledge(2, (5, i64::MAX), &[ACCEPT], None);

    let ShareCounts { workers, busy_hundredths, idle_hundredths, accepted, .. } = stage.counts();
    assert_eq!((workers, accepted), (3, 10));
    assert!(busy_hundredths.abs_diff(150) <= 1 && idle_hundredths.abs_diff(150) <= 1);
}
