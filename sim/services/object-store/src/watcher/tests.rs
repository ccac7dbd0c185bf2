//! Each property fires on a history that breaks it, and stays silent on the one next to it.

use bytes::Bytes;
use trial_node::LeaderEpoch;
use trial_wire::{BatchBuilder, Compression};

use super::*;

const TP: TopicIdPartition = TopicIdPartition { topic_id: Uuid::from_u128(7), partition: 0 };
const NODE: NodeId = NodeId(1);

fn batch(offset: i64, value: &[u8]) -> Bytes {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.base_offset(offset).leader_epoch(0).push(0, None, Some(value), &[]);
    builder.build().bytes().clone()
}

fn key(name: &str) -> String {
    format!("orders/{}-0/{name}.log", TP.topic_id.simple())
}

/// A judge that has seen offsets 0 to 2 committed.
fn judge() -> Judge {
    let mut ledger = Ledger::default();
    for offset in 0..3 {
        let crc = trial_wire::Batch::peek(&batch(offset, b"x")).unwrap().crc;
        ledger.commit(Print { last_offset: Offset(offset), epoch: LeaderEpoch(0), crc });
    }
    Judge { ledgers: SortedMap::from([(TP, (TopicPartition::new("orders", 0), ledger))]), ..Judge::default() }
}

fn put(judge: &mut Judge, name: &str, part: Bytes) {
    judge.store_stepped(&Event::Put { key: key(name), part });
}

fn violated(judge: &Judge) -> Vec<Property> {
    judge.violations.iter().map(|violation| violation.property).collect()
}

#[test]
fn only_uploaded_or_expired_batches_may_leave_a_broker() {
    let mut judge = judge();
    put(&mut judge, "a", batch(1, b"x"));
    judge.starts(NODE, TP, (Offset(1), Offset(2)));
    assert_eq!(violated(&judge), []);

    judge.starts(NODE, TP, (Offset(1), Offset(3)));
    assert_eq!(violated(&judge), [LOCAL_DELETION]);
}

#[test]
fn the_last_copy_stays_until_the_log_start_has_passed_it() {
    for (earliest, due) in [(0, &[REMOTE_DELETION][..]), (1, &[])] {
        let mut judge = judge();
        put(&mut judge, "a", batch(0, b"x"));
        put(&mut judge, "b", batch(0, b"x"));
        judge.starts(NODE, TP, (Offset(earliest), Offset(1)));
        judge.store_stepped(&Event::Deleted { key: key("a") });
        assert_eq!(violated(&judge), []);

        judge.store_stepped(&Event::Deleted { key: key("b") });
        assert_eq!(violated(&judge), due);
    }
}

#[test]
fn an_object_that_a_restart_loses_counts_as_deleted() {
    let mut judge = judge();
    put(&mut judge, "a", batch(0, b"x"));
    judge.starts(NODE, TP, (Offset(0), Offset(1)));
    judge.store_stepped(&Event::Opened(vec![(key("a"), Outline::of(&batch(0, b"x")))]));
    assert_eq!(violated(&judge), []);

    judge.store_stepped(&Event::Opened(Vec::new()));
    assert_eq!(violated(&judge), [REMOTE_DELETION]);
}

#[test]
fn an_upload_must_be_whole_committed_and_unchanged() {
    for part in [batch(0, b"y"), batch(3, b"x"), batch(0, b"x").slice(..65)] {
        let mut judge = judge();
        put(&mut judge, "a", part);
        assert_eq!(violated(&judge), [REMOTE_COPY]);
    }
}

#[test]
fn batches_that_an_earlier_leader_deleted_need_no_copy() {
    let mut judge = judge();
    judge.starts(NodeId(2), TP, (Offset(2), Offset(2)));

    let (_, ledger) = judge.ledgers.get_mut(&TP).unwrap();
    ledger.follow(LeaderEpoch(1), Offset(0));
    (0..3).for_each(|at| ledger.commit(Print { last_offset: Offset(at), epoch: LeaderEpoch(0), crc: 0 }));
    judge.starts(NODE, TP, (Offset(2), Offset(2)));
    assert_eq!(violated(&judge), []);

    judge.starts(NODE, TP, (Offset(2), Offset(3)));
    assert_eq!(violated(&judge), [LOCAL_DELETION]);
}

#[test]
fn offsets_that_an_unclean_leader_uses_again_need_copies() {
    let mut judge = judge();
    judge.starts(NodeId(2), TP, (Offset(3), Offset(3)));

    let (_, ledger) = judge.ledgers.get_mut(&TP).unwrap();
    ledger.rewind(Offset(0), Offset(0));
    ledger.commit(Print { last_offset: Offset(0), epoch: LeaderEpoch(1), crc: 0 });
    judge.starts(NODE, TP, (Offset(0), Offset(1)));
    assert_eq!(violated(&judge), [LOCAL_DELETION]);
}

#[test]
fn a_reopened_object_is_read_in_pieces() {
    let batches = [1, 2, 2, 5, 1].map(|megabytes| batch(megabytes as i64, &vec![7; megabytes << 20]));
    let whole = Bytes::from(batches.concat());

    for (object, count) in [(whole.slice(..whole.len() - 1), 4), (whole, 5)] {
        let outline = Outline::read(object.len() as u64, |position, len| {
            assert!(len <= batches[3].len() as u64);
            Ok(object.slice(position as usize..(position + len) as usize))
        });
        let outline = outline.unwrap();
        assert_eq!((outline.prints.len(), outline.is_damaged), (count, count == 4));
        assert_eq!(outline, Outline::of(&object));
    }
}
