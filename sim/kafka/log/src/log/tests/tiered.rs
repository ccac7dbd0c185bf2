//! Tests for a log whose older segments are in an object store.

use super::*;
use crate::{RemoteIndexes, Tiering};

/// A log that keeps only its active segment locally.
fn tiered() -> Fixture {
    let tiering = Tiering { uploads: true, local_retention_bytes: 1, local_retention_ms: -1 };
    Fixture::new(LogConfig { tiering: Some(tiering), transaction_partition_verification: false, ..config() })
}

impl Fixture {
    fn drop_uploaded(&mut self, uploaded_to: Offset) {
        self.log.update_high_watermark(self.log.log_end_offset());
        self.log.enforce_local_retention(&mut self.disk, uploaded_to, NOW).unwrap();
        self.log.delete_old_segments(&mut self.disk, NOW).unwrap();
    }

    fn first_indexes(&mut self) -> (ClosedSegment, RemoteIndexes) {
        let first = self.log.closed_segments(Offset::ZERO).next().unwrap();
        let object = self.log.encode_indexes(&mut self.disk, first).unwrap();
        (first, RemoteIndexes::decode(first.base_offset, object).unwrap())
    }
}

#[test]
fn only_uploaded_segments_go_and_the_earliest_offset_survives_a_crash() {
    let mut f = tiered();
    f.fill(15, 0);
    f.fill(15, 1);
    let (first, _) = f.first_indexes();
    f.drop_uploaded(first.end_offset + 1);
    f.log.advance_log_start_offset(&mut f.disk, Offset(5)).unwrap();

    for _ in 0..2 {
        assert_eq!((f.log.earliest_offset(), f.log.log_start_offset()), (Offset(5), first.end_offset));
        assert_eq!(f.log.epoch_for_offset(Offset(5)), Some(LeaderEpoch(0)));
        f.reopen(Some(0));
    }
    f.log.forget_remote(&mut f.disk).unwrap();
    assert_eq!(f.log.earliest_offset(), first.end_offset);
}

#[test]
fn a_transaction_that_began_remotely_is_known_after_a_crash_and_to_a_new_follower() {
    let mut f = tiered();
    f.append(&transactional(1, 0, 0), 0).unwrap();
    f.fill(12, 0);
    let end = f.log.closed_segments(Offset::ZERO).next().unwrap().end_offset;
    // A power failure may take a snapshot, which is then rebuilt.
    f.disk.remove(&format!("t-0/{:020}.snapshot", end.0)).unwrap();
    let (first, indexes) = f.first_indexes();
    assert!(
        !indexes.aborted_transactions(Offset::ZERO, end, &mut |_| {}),
        "its marker is in a later segment"
    );

    f.drop_uploaded(end);
    f.reopen(Some(0));
    let mut follower = tiered();
    follower.log.start_after_remote(&mut follower.disk, first.end_offset, &indexes).unwrap();
    follower.reopen(Some(0));

    for log in [&f.log, &follower.log] {
        let mut open = Vec::new();
        log.open_transactions(&mut |txn| open.push(txn.first_offset));
        assert_eq!(
            (open, log.earliest_offset(), log.log_start_offset()),
            (vec![Offset::ZERO], Offset::ZERO, end)
        );
    }
}

#[test]
fn a_range_of_a_remote_segment_has_the_batch_at_its_offset() {
    let mut f = tiered();
    f.fill(12, 0);
    let (first, indexes) = f.first_indexes();
    let whole = f.log.read_part(&mut f.disk, first.base_offset, 0, usize::MAX).unwrap();
    assert_eq!(whole.len(), first.size as usize);

    for offset in 0..first.end_offset.0 {
        let range = indexes.range(Offset(offset), 1, first.size);
        let batches = trial_wire::Batches::new(whole.slice(range.start as usize..range.end as usize));
        let headers = Vec::from_iter(batches.map(|batch| *batch.unwrap().header()));
        assert!(headers.iter().any(|it| (it.base_offset..it.next_offset()).contains(&offset)), "{offset}");
        assert!(range.len() < whole.len(), "{offset}");
    }
}

#[test]
fn an_earliest_offset_within_a_local_segment_survives_a_crash() {
    let mut f = tiered();
    f.fill(5, 0);
    f.log.update_high_watermark(f.log.log_end_offset());
    f.log.advance_log_start_offset(&mut f.disk, Offset(3)).unwrap();
    f.reopen(Some(0));
    assert_eq!(f.log.earliest_offset(), Offset(3));
}

#[test]
fn a_log_that_deleted_its_own_records_has_not_lost_their_epochs() {
    let mut f = tiered();
    f.fill(5, 0);
    let start = f.log.log_end_offset();
    f.fill(1, 0);
    f.log.update_high_watermark(start);
    f.log.advance_log_start_offset(&mut f.disk, start).unwrap();
    f.log.truncate_to(&mut f.disk, start).unwrap();
    assert!(f.log.latest_epoch().is_none() && !f.log.has_lost_its_epochs());

    f.log.truncate_fully_and_start_at(&mut f.disk, start + 10).unwrap();
    assert!(f.log.has_lost_its_epochs());
}
