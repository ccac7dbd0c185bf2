//! Tests that justified deletions are excused and all others are reported.

use bytes::Bytes;
use trial_disk::SimDisk;
use trial_log::{AppendOrigin, LogConfig, LogOpen, UnifiedLog};
use trial_node::view::BatchView;
use trial_node::{
    ClientEvent, Content, LeaderEpoch, NodeId, Now, Offset, ProducerId, Property, RecordId, Time,
    TopicIdPartition, TopicPartition,
};
use trial_wire::{BatchBuilder, Compression, Uuid};

use crate::testing::{FakeBroker, FakeReplica, TP, batch, evidence};
use crate::{Checkers, DeclaredLoad};

type Configs = &'static [(&'static str, &'static str)];

fn setup(configs: Configs) -> (Checkers, FakeBroker) {
    let properties = [Property::UnwarrantedDeletion, Property::LostWrite];
    let mut checkers = Checkers::new(&properties);
    checkers.describe(DeclaredLoad { wall_start_ms: 10_000, ..DeclaredLoad::default() });
    let mut broker = FakeBroker::new(1);
    broker.configs = configs.to_vec();
    (checkers, broker)
}

const KEPT: Configs = &[];
const COMPACT: Configs = &[("cleanup.policy", "compact")];

/// Commits and acknowledges three 100-byte records, then deletes the first two.
fn starts_at_two(cleanup: Configs) -> Vec<String> {
    let (mut checkers, mut broker) = setup(cleanup);
    let log = vec![batch(0, 0, 10), batch(1, 0, 11), batch(2, 0, 12)];
    broker.step(&mut checkers, |r| (r.leader, r.batches, r.high_watermark) = (true, log, 3));
    for sequence in 0..3u64 {
        let id = RecordId { producer: 0, sequence };
        let tp = TopicPartition::new("orders", 0);
        let topic = tp.topic.clone();
        let intended = Time(0);
        let content = Content::Plain;
        let invoked =
            ClientEvent::SendInvoked { id, topic, intended, bytes: 10, idempotent: true, acks: -1, content };
        checkers.client_event(Time(0), &invoked);
        let base_offset = Offset(sequence as i64);
        let acked = ClientEvent::SendAcked { producer: 0, sequences: vec![sequence], tp, base_offset };
        checkers.client_event(Time(1), &acked);
    }
    broker.step(&mut checkers, |r| r.log_start_offset = 2);
    checkers.audit(7);
    let tp = TopicPartition::new("orders", 0);
    let id = Some(RecordId { producer: 0, sequence: 2 });
    let records = vec![trial_node::PolledRecord { offset: Offset(2), id }];
    checkers.client_event(Time(2), &ClientEvent::Polled { consumer: 7, tp: tp.clone(), records });
    checkers.audited(tp);
    checkers.finish(Time(3), &[]);
    evidence(&checkers).into_iter().map(str::to_owned).collect()
}

#[test]
fn retention_justifies_deletion() {
    let none: [&str; 0] = [];
    assert_eq!(starts_at_two(&[("retention.bytes", "100")]), none);
    // The records are 9 seconds old.
    assert_eq!(starts_at_two(&[("retention.ms", "9000")]), none);
}

#[test]
fn unjustified_deletion_is_reported_and_counts_as_loss() {
    let found = [
        "broker 1 moved the log start offset of orders-0 from 0 to 2",
        "record 0 of producer 0 was acknowledged at orders-0 offset 0 but is missing from the log",
        "record 1 of producer 0 was acknowledged at orders-0 offset 1 but is missing from the log",
    ];
    for cleanup in [
        KEPT,
        &[("retention.bytes", "101")],
        &[("retention.ms", "9200")],
        &[("cleanup.policy", ""), ("retention.bytes", "0")],
    ] {
        assert_eq!(starts_at_two(cleanup), found, "{cleanup:?}");
    }
}

#[test]
fn age_does_not_justify_deleting_uncommitted_records() {
    let (mut checkers, mut broker) = setup(&[("retention.ms", "10000")]);
    broker.step(&mut checkers, |r| (r.leader, r.log_start_offset, r.high_watermark) = (true, 2, 2));
    assert_eq!(evidence(&checkers), ["broker 1 moved the log start offset of orders-0 from 0 to 2"]);
}

#[test]
fn size_does_not_justify_deleting_uncommitted_records() {
    let (mut checkers, mut broker) = setup(&[("retention.bytes", "100")]);
    let log = vec![batch(0, 0, 10), batch(1, 0, 11), batch(2, 0, 12)];
    broker.step(&mut checkers, |r| (r.leader, r.batches, r.high_watermark) = (true, log, 1));
    broker.step(&mut checkers, |r| r.log_start_offset = 2);
    assert_eq!(checkers.violations()[0].evidence[1], "records are only committed up to 1");
}

#[test]
fn the_last_record_of_a_key_must_stay_on_every_replica() {
    let (mut checkers, mut broker) = setup(COMPACT);
    let log = vec![batch(0, 0, 10), batch(1, 0, 11), batch(2, 0, 12)];
    broker.step(&mut checkers, |r| holds(r, &["a", "b", "a"], log));
    assert_eq!(at_rest(&mut checkers, &["-", "b", "a"]), [""; 0], "the first record was superseded");
    assert_eq!(
        at_rest(&mut checkers, &["a", "-", "a"]),
        ["broker 2's replica of orders-0 is missing offset 1, the last record for key b"]
    );
}

/// Runs the final check on a log with one record per entry of `keys` and returns the violations.
fn at_rest(checkers: &mut Checkers, keys: &[&str]) -> Vec<String> {
    let mut disk = SimDisk::new();
    let mut log = UnifiedLog::open(&mut disk, "orders-0", LogOpen::new(LogConfig::default()), 0).unwrap().0;
    for key in keys {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.push(0, Some(key.as_bytes()), Some(b"v"), &[]);
        let batch = batch.build();
        let origin = AppendOrigin::Coordinator;
        log.append_as_leader(&mut disk, &batch, LeaderEpoch(0), origin, 0).unwrap();
    }
    checkers.at_rest(Now { mono: Time(9), wall_ms: 0 }, NodeId(2), &log, &mut disk);
    evidence(checkers).into_iter().map(str::to_owned).collect()
}

/// Makes the replica the leader of a compacted log with one committed record per entry of `keys`.
fn holds(replica: &mut FakeReplica, keys: &[&'static str], log: Vec<BatchView>) {
    let content = |key: &'static str| (Bytes::from_static(key.as_bytes()), Bytes::from_static(b"v"));
    replica.contents = (0..).zip(keys.iter().map(|key| content(key))).collect();
    (replica.leader, replica.compacted, replica.high_watermark) = (true, true, keys.len() as i64);
    replica.batches = log;
}

#[test]
fn transactional_records_count_once_committed() {
    let of = |producer: i64, offset, control| BatchView {
        producer_id: ProducerId(producer),
        transactional: true,
        control,
        ..batch(offset, 0, 10)
    };

    let judged = |keys: [&str; 6]| {
        let (mut checkers, mut broker) = setup(COMPACT);
        // Producer 1 aborts its write to key a. Producer 2 commits its write to key b, which precedes another
        // write to b.
        let log = vec![
            batch(0, 0, 10),
            of(1, 1, false),
            of(2, 2, false),
            batch(3, 0, 10),
            of(1, 4, true),
            of(2, 5, true),
        ];
        broker.step(&mut checkers, |r| {
            holds(r, &["a", "a", "b", "b", "", ""], log);
            r.commits = vec![5];
        });
        at_rest(&mut checkers, &keys)
    };

    assert_eq!(judged(["a", "-", "-", "b", "-", "-"]), [""; 0]);
    assert_eq!(
        judged(["-", "a", "b", "-", "-", "-"]),
        [
            "broker 2's replica of orders-0 is missing offset 0, the last record for key a",
            "broker 2's replica of orders-0 is missing offset 3, the last record for key b"
        ]
    );
}

#[test]
fn a_recreated_topic_starts_with_fresh_state() {
    let (mut checkers, mut broker) = setup(COMPACT);
    broker.step(&mut checkers, |r| holds(r, &["a", "b"], vec![batch(0, 0, 10), batch(1, 0, 11)]));
    broker.tp = TopicIdPartition { topic_id: Uuid::from_u128(8), ..TP };
    broker.step(&mut checkers, |r| holds(r, &["c"], vec![batch(0, 0, 12)]));
    // A broker that has not seen the deletion may still report the old topic.
    broker.tp = TP;
    broker.step(&mut checkers, |r| {
        holds(r, &["a", "b", "d"], vec![batch(0, 0, 10), batch(1, 0, 11), batch(2, 0, 12)])
    });
    assert_eq!(at_rest(&mut checkers, &["c"]), [""; 0]);
    assert_eq!(
        at_rest(&mut checkers, &["-"]),
        ["broker 2's replica of orders-0 is missing offset 0, the last record for key c"]
    );
}

#[test]
fn delete_records_justifies_only_the_requested_range() {
    let tp = TopicPartition::new("orders", 0);
    let judged = |asked: &[Option<Offset>], altered: bool| {
        let (mut checkers, mut broker) = setup(KEPT);
        let log = vec![batch(0, 0, 10), batch(1, 0, 11), batch(2, 0, 12)];
        broker.step(&mut checkers, |r| (r.leader, r.batches, r.high_watermark) = (true, log, 3));
        asked.iter().for_each(|offset| checkers.deletion_requested(&tp, *offset));
        if altered {
            broker.configs.push(("retention.bytes", "0"));
        }
        broker.step(&mut checkers, |r| r.log_start_offset = 2);
        evidence(&checkers).len()
    };
    assert_eq!(judged(&[Some(Offset(2))], false), 0);
    assert_eq!(judged(&[None], false), 0);
    assert_eq!(judged(&[], true), 0);
    assert_eq!(judged(&[Some(Offset(1))], false), 1);
    assert_eq!(judged(&[Some(Offset(1000))], false), 1, "the leader refuses that");
}

#[test]
fn delete_all_does_not_cover_later_records() {
    let tp = TopicPartition::new("orders", 0);
    let (mut checkers, mut leader) = setup(KEPT);
    let mut follower = FakeBroker::new(2);
    let log = |count: i64| (0..count).map(|offset| batch(offset, 0, 10)).collect::<Vec<_>>();
    for (broker, leads) in [(&mut leader, true), (&mut follower, false)] {
        broker.step(&mut checkers, |r| (r.leader, r.batches, r.high_watermark) = (leads, log(3), 3));
    }
    checkers.deletion_requested(&tp, None);
    leader.step(&mut checkers, |r| r.log_start_offset = 2);
    follower.step(&mut checkers, |r| r.log_start_offset = 2);
    assert_eq!(evidence(&checkers), [""; 0]);
    leader.step(&mut checkers, |r| (r.batches, r.high_watermark) = (log(5), 5));
    leader.step(&mut checkers, |r| r.log_start_offset = 4);
    assert_eq!(evidence(&checkers), ["broker 1 moved the log start offset of orders-0 from 2 to 4"]);
}
