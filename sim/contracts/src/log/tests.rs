use trial_disk::SimDisk;
use trial_log::{AppendOrigin, LogConfig, LogOpen};
use trial_node::LeaderEpoch;
use trial_wire::{Batch, BatchBuilder, Compression, ControlRecord};

use super::append::{self, Active};
use super::checkpoints::{self, Owed};
use super::cleaner::Round;
use super::stored::Segment;
use super::*;

const NOW_MS: i64 = 1_700_000_000_000;
const CIRCUMSTANCES: Circumstances = Circumstances { deleted_to: 0, now_ms: NOW_MS };

struct Fixture {
    log: UnifiedLog,
    disk: SimDisk,
}

impl Fixture {
    /// Writes five segments of overwritten keys, tombstones, and committed and aborted transactions.
    fn new(config: LogConfig) -> Fixture {
        let config =
            LogConfig { index_interval_bytes: 100, transaction_partition_verification: false, ..config };
        let mut disk = SimDisk::new();
        let (log, _) = UnifiedLog::open(&mut disk, "t-0", LogOpen::new(config), NOW_MS).unwrap();
        let mut fixture = Fixture { log, disk };

        for round in 0..5 {
            let at = NOW_MS - 1_000 + i64::from(round);
            fixture.log.roll(&mut fixture.disk, at).unwrap();
            fixture.append(&plain(at), round, AppendOrigin::Client);

            let mut data = BatchBuilder::new(Compression::None);
            data.producer(7, 0, round).transactional().push(at, Some(b"t"), Some(b"v"), &[]);
            fixture.append(&data.build(), round, AppendOrigin::Client);

            let mut marker = BatchBuilder::new(Compression::None);
            marker.producer(7, 0, -1).transactional().control();
            let outcome = if round % 2 == 0 { ControlRecord::Abort } else { ControlRecord::Commit };
            outcome(Default::default()).push_to(&mut marker, at);
            fixture.append(&marker.build(), round, AppendOrigin::Marker { transaction_version: 0 });
            fixture.append(&plain(at), round, AppendOrigin::Client);
        }
        fixture.log.update_high_watermark(fixture.log.log_end_offset());
        fixture
    }

    fn append(&mut self, batch: &Batch, epoch: i32, origin: AppendOrigin) {
        self.log.append_as_leader(&mut self.disk, batch, LeaderEpoch(epoch), origin, NOW_MS).unwrap();
    }

    fn segments(&mut self) -> Vec<Segment> {
        stored::read(&self.log, &mut self.disk).unwrap()
    }

    fn audit(&mut self) -> Verdict {
        let segments = self.segments();
        audit::check(&self.log, &segments, &mut self.disk, CIRCUMSTANCES)
    }

    fn drill(&mut self, disk: &SimDisk) -> Verdict {
        let segments = self.segments();
        let checkpointed = Checkpointed::default();
        let drill = Drill { log: &self.log, segments: &segments, checkpointed, circumstances: CIRCUMSTANCES };
        (0..1_000).try_for_each(|seed| drill.run(disk.clone(), &mut Rng::named(seed, "test")))
    }
}

fn plain(at: i64) -> Batch {
    let mut batch = BatchBuilder::new(Compression::None);
    batch.push(at, Some(b"a"), Some(b"v"), &[]);
    batch.push(at, Some(b"b"), None, &[]);
    batch.build()
}

fn compacted() -> LogConfig {
    LogConfig { compact: true, delete: false, ..LogConfig::default() }
}

#[track_caller]
fn assert_breach(verdict: Verdict, words: &str) {
    assert!(verdict.as_ref().is_err_and(|what| what.contains(words)), "{verdict:?}");
}

#[test]
fn a_segment_rolls_exactly_at_its_limits() {
    let batch = *plain(NOW_MS).header();
    let mut active = Active::empty(0);
    active.push(&batch, 0);

    let fitting = LogConfig { segment_bytes: 2 * batch.size as u32, segment_ms: 10, ..LogConfig::default() };
    assert_eq!(active.check_roll(&fitting, plain(NOW_MS + 10).header(), false), Ok(()));
    assert_breach(active.check_roll(&fitting, &batch, true), "no limit was reached");
    assert_breach(active.check_roll(&fitting, plain(NOW_MS + 11).header(), false), "segment.ms");

    let small = LogConfig { segment_bytes: fitting.segment_bytes - 1, ..fitting };
    assert_breach(active.check_roll(&small, &batch, false), "segment.bytes");
}

#[test]
fn a_log_is_flushed_exactly_at_flush_messages() {
    let head = |recovery_point, end| Head { recovery_point, end, ..Head::default() };
    assert_eq!(append::check_flush(3, &head(0, 2), &head(3, 3)), Ok(()));
    assert_breach(append::check_flush(3, &head(0, 2), &head(0, 3)), "3 records are not flushed");
    assert_breach(append::check_flush(3, &head(0, 1), &head(2, 2)), "flushed after 2 records");
}

#[test]
fn retention_takes_exactly_the_expired_segments() {
    let mut fixture = Fixture::new(LogConfig { retention_ms: 998, ..LogConfig::default() });
    let (segments, before) = (fixture.segments(), Head::of(&fixture.log));
    let judge = |start| {
        let after = Head { start, first_base: start, ..before };
        retention::check(fixture.log.config(), &segments, (&before, &after), NOW_MS)
    };

    assert_eq!(judge(12), Ok(()));
    assert_breach(judge(6), "12 was due");
    assert_breach(judge(18), "12 was due");
}

#[test]
fn the_cleaner_leaves_exactly_what_is_due() {
    let mut fixture = Fixture::new(compacted());
    let (before, head) = (fixture.segments(), Head::of(&fixture.log));
    fixture.log.clean(&mut fixture.disk, NOW_MS, 100).unwrap();
    let after = fixture.segments();
    let round = Round { config: fixture.log.config(), segments: &before, head: &head, now_ms: NOW_MS };

    assert_eq!(round.check_reach(24, 100), Ok(()));
    assert_breach(round.check_reach(18, 100), "24 was due");
    assert_eq!(round.check_result(&after, 24, &[7].into()), Ok(()));

    let merged = Segment { base: 0, batches: stored::batches(&before[..4]).cloned().collect() };
    assert_breach(round.check_result(&[merged, before[4].clone()], 24, &[7].into()), "records: [0, 1]");
}

#[test]
fn an_audit_misses_no_file() {
    assert_eq!(Fixture::new(LogConfig::default()).audit(), Ok(()));

    for name in ["00000000000000000000.txnindex", "00000000000000000006.index", audit::EPOCH_FILE] {
        let mut fixture = Fixture::new(LogConfig::default());
        fixture.disk.remove(&format!("t-0/{name}")).unwrap();
        assert_breach(fixture.audit(), name);
    }
}

#[test]
fn an_abort_needs_its_index_entry() {
    let mut fixture = Fixture::new(LogConfig::default());
    let mut segments = fixture.segments();
    segments[0].batches.remove(2);
    assert_breach(producers::check(&fixture.log, &segments, CIRCUMSTANCES), "has no abort marker");
}

#[test]
fn a_checkpoint_is_neither_ahead_nor_late() {
    let found = Checkpointed { recovery_point: 5, ..Checkpointed::default() };
    assert_breach(found.check_not_ahead(&Head { recovery_point: 4, ..Head::default() }), "ahead");

    let mut owed = Some(Owed { offset: 6, by: Time(10) });
    assert_eq!(checkpoints::collect(&mut owed, ("recovery point", 5), Time(10)), Ok(()));
    assert_breach(checkpoints::collect(&mut owed, ("recovery point", 5), Time(11)), "6 was due");
}

#[test]
fn a_sound_log_passes_every_drill() {
    for config in [LogConfig::default(), compacted()] {
        let mut fixture = Fixture::new(config);
        if config.compact {
            fixture.log.clean(&mut fixture.disk, NOW_MS, 100).unwrap();
        }
        let disk = fixture.disk.clone();
        assert_eq!(fixture.drill(&disk), Ok(()));
    }
}

#[test]
fn a_drill_finds_a_flush_that_did_not_happen() {
    let mut fixture = Fixture::new(LogConfig::default());
    let unflushed = fixture.disk.clone();
    fixture.log.flush(&mut fixture.disk).unwrap();
    assert!(fixture.drill(&unflushed).is_err());
}
