//! Tests for the choice of remote segments, with the histories that have misled Kafka.

use trial_disk::SimDisk;
use trial_log::{AppendOrigin, LogConfig, LogOpen, Tiering, UnifiedLog};
use trial_node::LeaderEpoch;
use trial_wire::{BatchBuilder, Compression, TopicName, Uuid};

use super::record::{RemoteSegment, SegmentRecord, SegmentState};
use super::*;

/// The size of each record's batch, and so of each local segment.
const SIZE: u32 = 69;

/// A log with one record of each of `epochs`, of which those from `local` on are still local.
fn log(epochs: &[i32], local: i64, retention_bytes: i64) -> UnifiedLog {
    let tiering = Some(Tiering { uploads: true, local_retention_bytes: 1, local_retention_ms: -1 });
    let config = LogConfig {
        tiering,
        segment_bytes: SIZE,
        retention_bytes,
        retention_ms: 100,
        ..LogConfig::default()
    };
    let mut disk = SimDisk::new();
    let (mut log, _) = UnifiedLog::open(&mut disk, "t-0", LogOpen::new(config), 0).unwrap();
    for epoch in epochs {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.push(0, None, Some(b"x"), &[]);
        log.append_as_leader(&mut disk, &batch.build(), LeaderEpoch(*epoch), AppendOrigin::Client, 0)
            .unwrap();
    }
    log.update_high_watermark(log.log_end_offset());
    log.enforce_local_retention(&mut disk, Offset(local), 0).unwrap();
    log.delete_old_segments(&mut disk, 0).unwrap();
    log
}

fn segment(id: u128, start: i64, end: i64) -> RemoteSegment {
    RemoteSegment {
        id: Uuid::from_u128(id),
        tp: TopicIdPartition::default(),
        topic: TopicName("t".into()),
        start: Offset(start),
        end: Offset(end),
        max_timestamp: end * 10,
        size: (end - start) as u32 * SIZE,
        epochs: vec![(LeaderEpoch(0), Offset(start))],
        state: SegmentState::CopyStarted,
    }
}

/// Finished segments of epoch 0, with the ids 0 and up.
fn uploaded(ranges: &[(i64, i64)]) -> RemoteSegments {
    let mut segments = RemoteSegments::default();
    for (id, (start, end)) in (0..).zip(ranges) {
        segments.add(segment(id, *start, *end));
        segments.update(Uuid::from_u128(id), SegmentState::CopyFinished);
    }
    segments
}

#[test]
fn a_segment_counts_only_once_it_is_finished_and_only_as_far_as_its_epochs_fit() {
    let mut segments = uploaded(&[(0, 2), (2, 5)]);
    segments.add(segment(9, 5, 6));
    assert_eq!(segments.uploaded_to(&log(&[0; 8], 0, -1)), Offset(5));
    assert_eq!(segments.uploaded_to(&log(&[0, 0, 0, 1, 1, 1], 0, -1)), Offset(3));
    assert_eq!(segments.uploaded_to(&log(&[1; 8], 0, -1)), Offset(0));
}

#[test]
fn an_id_that_is_used_again_neither_finishes_nor_replaces_another_segment() {
    let mut segments = uploaded(&[(0, 2)]);
    segments.add(segment(9, 2, 4));
    for id in [0, 9] {
        segments.add(segment(id, 4, 6));
        segments.update(Uuid::from_u128(id), SegmentState::CopyFinished);
    }
    assert_eq!(segments.uploaded_to(&log(&[0; 8], 0, -1)), Offset(2));
}

#[test]
fn retention_by_size_counts_each_byte_once() {
    // Offsets 2 to 5 are both local and remote, two leaders have uploaded 2 and 3, and one upload has failed.
    let mut segments = uploaded(&[(0, 2), (2, 4), (2, 4), (4, 6)]);
    segments.add(segment(9, 4, 6));
    for (records, start) in [(7, None), (6, Some(2)), (5, Some(2)), (4, Some(4)), (2, Some(6))] {
        let log = log(&[0; 8], 2, records * i64::from(SIZE));
        assert_eq!(segments.retention_start(&log, 0), start.map(Offset), "{records}");
    }
}

#[test]
fn retention_by_time_passes_only_segments_that_are_too_old() {
    let segments = uploaded(&[(0, 2), (2, 4)]);
    let starts = [120, 121, 141].map(|now_ms| segments.retention_start(&log(&[0; 8], 4, -1), now_ms));
    assert_eq!(starts, [None, Some(Offset(2)), Some(Offset(4))]);
}

#[test]
fn a_new_leader_does_not_offer_what_the_old_one_has_deleted() {
    let log = log(&[0; 8], 4, -1);
    let mut segments = uploaded(&[(0, 2), (2, 4)]);
    segments.add(segment(9, 0, 2));
    segments.update(Uuid::from_u128(9), SegmentState::DeleteStarted);
    assert_eq!(segments.start_after_deletions(&log), None);

    segments.update(Uuid::from_u128(0), SegmentState::DeleteStarted);
    // A write that was retried arrives late.
    segments.update(Uuid::from_u128(0), SegmentState::CopyFinished);
    assert_eq!(segments.start_after_deletions(&log), Some(Offset(2)));
}

#[test]
fn records_decode_as_they_were_and_damaged_ones_are_skipped() {
    let segment = segment(1, 3, 7);
    let added = segment.record(SegmentState::CopyStarted, NodeId(1), 5);
    assert_eq!(SegmentRecord::decode(&added), Some(SegmentRecord::Added(segment.clone())));
    assert!((0..added.len() - 1).all(|len| SegmentRecord::decode(&added[..len]).is_none()));

    let state = SegmentState::DeleteStarted;
    let updated = SegmentRecord::Updated { tp: segment.tp, id: segment.id, state };
    assert_eq!(SegmentRecord::decode(&segment.record(state, NodeId(1), 5)), Some(updated));
}
