//! Tests which segments retention and DeleteRecords delete, and when.

use super::*;

/// Returns the base offsets of the log's segments.
fn bases(f: &Fixture) -> Vec<i64> {
    f.log.segments.iter().map(|segment| segment.base_offset().0).collect()
}

/// Runs the broker's periodic retention check. Returns true if the log start offset moved.
fn retain(f: &mut Fixture, now_ms: i64) -> bool {
    let moved = f.log.enforce_retention(&mut f.disk, now_ms).unwrap();
    f.log.delete_old_segments(&mut f.disk, now_ms).unwrap();
    moved
}

#[test]
fn size_retention_keeps_at_least_retention_bytes() {
    let config = LogConfig { retention_bytes: 2000, retention_ms: -1, ..config() };
    let mut f = Fixture::new(config);
    f.fill(60, 0);
    let all = bases(&f);
    assert!(!retain(&mut f, NOW), "nothing is committed");
    let second = all[2];
    f.log.update_high_watermark(Offset(second + 1));
    assert!(retain(&mut f, NOW));
    assert_eq!(bases(&f)[..], all[2..], "what ends below the high watermark");
    f.log.update_high_watermark(f.log.log_end_offset());
    assert!(retain(&mut f, NOW));
    assert!(f.log.size() >= 2000 && f.log.size() - u64::from(f.log.segments[0].size()) < 2000);
    assert_eq!(f.log.log_start_offset().0, bases(&f)[0]);
    assert!(!retain(&mut f, NOW));
    assert_eq!(f.batches(0)[0].base_offset.0, bases(&f)[0]);
}

#[test]
fn retention_by_time_counts_from_each_segments_newest_record() {
    let mut f = Fixture::new(LogConfig { retention_ms: 500, ..config() });
    f.fill(20, 0);
    f.log.update_high_watermark(f.log.log_end_offset());
    let all = bases(&f);
    // Timestamps are ten times the offsets.
    let newest_of_first = f.log.segments[0].max_timestamp().unwrap().0;
    assert!(!retain(&mut f, newest_of_first + 500));
    assert!(retain(&mut f, newest_of_first + 501));
    assert_eq!(bases(&f)[..], all[1..]);
    // Everything has expired, including the active segment. The log continues from its old end offset.
    let end = f.log.log_end_offset();
    f.append(&from_producer(1, 0, 0, 1), 0).unwrap();
    f.log.update_high_watermark(f.log.log_end_offset());
    assert!(retain(&mut f, NOW + 10_000));
    assert_eq!((f.log.log_start_offset(), f.log.log_end_offset()), (end + 1, end + 1));
    assert_eq!((bases(&f), f.log.size()), (vec![end.0 + 1], 0));
    let info = f.append(&from_producer(1, 0, 0, 1), 0).unwrap();
    assert!(info.duplicate, "the producer is remembered all the same");
    f.close();
    assert_eq!(f.reopen(None), []);
    assert_eq!((f.log.log_start_offset(), f.log.log_end_offset()), (end + 1, end + 1));
}

#[test]
fn the_files_of_deleted_segments_stay_for_a_while() {
    let mut f = Fixture::new(LogConfig { retention_bytes: 0, file_delete_delay_ms: 100, ..config() });
    f.fill(20, 0);
    f.log.update_high_watermark(f.log.log_end_offset());
    let segments = f.log.segment_count();
    let deleted = |f: &mut Fixture| {
        let names = f.disk.list("t-0").unwrap();
        names.iter().filter(|name| name.ends_with(".log.deleted")).count()
    };
    assert!(retain(&mut f, NOW));
    assert_eq!((deleted(&mut f), f.log.segment_count()), (segments, 1));
    assert!(!retain(&mut f, NOW + 99));
    assert_eq!(deleted(&mut f), segments);
    assert!(!retain(&mut f, NOW + 100));
    assert_eq!(deleted(&mut f), 0);
    // A restart removes the files immediately.
    f.fill(20, 0);
    f.log.update_high_watermark(f.log.log_end_offset());
    assert!(retain(&mut f, NOW));
    assert!(deleted(&mut f) > 0);
    f.close();
    assert_eq!(f.reopen(None), []);
    let names = f.disk.list("t-0").unwrap();
    assert!(!names.iter().any(|name| name.ends_with(".deleted")), "{names:?}");
}

#[test]
fn reusing_a_deleted_segments_base_offset_keeps_no_stale_state() {
    let mut f = Fixture::new(LogConfig { retention_bytes: 0, file_delete_delay_ms: 100, ..config() });
    f.fill(2, 0);
    f.log.update_high_watermark(f.log.log_end_offset());
    assert!(retain(&mut f, NOW));
    f.log.set_cleaned_to(f.log.log_end_offset());
    assert_eq!(f.log.cleaned_to(), Offset(6));
    // An uncleanly elected leader's log ends below this replica's log start offset.
    assert!(f.log.truncate_to(&mut f.disk, Offset(0)).unwrap());
    assert_eq!(f.log.cleaned_to(), Offset(0));
    f.fill(2, 0);
    f.log.update_high_watermark(f.log.log_end_offset());
    assert!(retain(&mut f, NOW + 50));
    // Both segments started at offset 0, so the same file is queued for removal twice.
    f.log.delete_old_segments(&mut f.disk, NOW + 200).unwrap();
    assert!(f.disk.list("t-0").unwrap().iter().all(|name| !name.ends_with(".deleted")));
}

#[test]
fn a_compact_only_log_deletes_segments_only_on_request() {
    let mut f = Fixture::new(LogConfig { retention_bytes: 0, retention_ms: 0, delete: false, ..config() });
    f.fill(20, 0);
    f.log.update_high_watermark(f.log.log_end_offset());
    assert!(!retain(&mut f, NOW));
    let (second, third) = (bases(&f)[1], bases(&f)[2]);
    f.log.advance_log_start_offset(&mut f.disk, Offset(third - 1)).unwrap();
    assert!(f.log.starts_within_a_segment());
    assert!(!retain(&mut f, NOW));
    assert_eq!((bases(&f)[0], f.log.log_start_offset().0), (second, third - 1));
    assert!(f.log.starts_within_a_segment());
}

#[test]
fn jitter_lets_a_segment_end_earlier_but_never_later() {
    let spans = |jitter: i64| -> Vec<i64> {
        let config = LogConfig { segment_ms: 1000, segment_jitter_ms: jitter, ..config() };
        (0..100).map(|base| config.max_segment_ms(Offset(base))).collect()
    };
    assert_eq!(spans(0), [1000; 100]);
    assert!(spans(300).iter().all(|span| (701..=1000).contains(span)));
    assert!(spans(300).iter().any(|span| *span < 800) && spans(300).iter().any(|span| *span > 900));
    assert!(spans(i64::MAX).iter().all(|span| (1..=1000).contains(span)));
    let compacted = LogConfig { compact: true, max_compaction_lag_ms: 70, ..config() };
    assert_eq!(compacted.max_segment_ms(Offset(0)), 70);
}
