//! Tests of the parts that need no broker. `sim/runner/tests/runner/share.rs` has the consumer against brokers.

use trial_wire::Compression;
use trial_wire::batch::BatchBuilder;
use trial_wire::messages::share_fetch_response::AcquiredRecords;

use super::acknowledgements::Acknowledgements;
use super::*;

const PARTITION: TopicIdPartition =
    TopicIdPartition { topic_id: trial_wire::Uuid::from_u128(7), partition: 0 };

/// Builds batches of three records from offsets 0 and 5.
fn batches() -> Vec<u8> {
    let batch = |base| {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.base_offset(base);
        (0..3).for_each(|_| builder.push(0, None, Some(b"job"), &[]));
        builder.build().bytes().to_vec()
    };
    [batch(0), batch(5)].concat()
}

/// Returns the offsets that are handed over, and the acknowledgements of the others.
fn read(records: Vec<u8>, ranges: &[(i64, i64)]) -> (Vec<i64>, Vec<(i64, i64, AcknowledgeType)>) {
    let range =
        |&(first, last): &_| AcquiredRecords::default().with_first_offset(first).with_last_offset(last);
    let mut acquired =
        Acquired::new(NodeId(1), PARTITION, records.into(), ranges.iter().map(range).collect());
    let mut unread = Acknowledgements::default();
    let mut offsets = Vec::new();
    while acquired.take_batch(true, &mut unread, &mut |delivery, _| offsets.push(delivery.offset.0)) {}

    let runs = unread.take().into_iter().flat_map(|commit| commit.runs);
    (offsets, runs.map(|(first, last, kind)| (first.0, last.0, kind)).collect())
}

#[test]
fn only_acquired_records_are_handed_over_and_the_rest_of_a_range_is_gaps() {
    let (offsets, unread) = read(batches(), &[(7, 9), (1, 5)]);
    assert_eq!(offsets, [1, 2, 5, 7]);
    assert_eq!(unread, [(3, 4, AcknowledgeType::Gap), (8, 9, AcknowledgeType::Gap)]);
}

#[test]
fn the_records_from_a_corrupt_batch_on_are_released() {
    let mut records = batches();
    *records.last_mut().unwrap() ^= 1;
    assert_eq!(read(records, &[(2, 7)]), (vec![2], vec![(3, 7, AcknowledgeType::Release)]));
}
