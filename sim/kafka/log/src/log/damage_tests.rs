//! Tests what the log serves and recovers after data on disk was corrupted or lost.

use bytes::Bytes;
use trial_node::{LeaderEpoch, Offset, Rng, TopicPartition};
use trial_wire::batch::BatchBuilder;
use trial_wire::{Batches, Compression, StrBytes};

use super::{AppendOrigin, LogOpen, LogReadError, RecoveryReport, UnifiedLog};
use crate::LogConfig;
use trial_disk::SimDisk;
use trial_disk::{DiskFault, DiskPart};

const FOLDER: &str = "orders-0";
const BATCHES: u8 = 60;

fn config() -> LogConfig {
    LogConfig { segment_bytes: 1500, index_interval_bytes: 300, ..LogConfig::default() }
}

fn part() -> DiskPart {
    DiskPart::Partition(TopicPartition::new(StrBytes::from_static_str("orders"), 0))
}

fn open(disk: &mut SimDisk, options: LogOpen) -> (UnifiedLog, RecoveryReport) {
    UnifiedLog::open(&mut disk.for_node(), FOLDER, options, 0).unwrap()
}

/// Creates a fully flushed log with several segments and leader epochs.
fn log() -> (SimDisk, UnifiedLog) {
    log_on(SimDisk::new())
}

fn log_on(mut disk: SimDisk) -> (SimDisk, UnifiedLog) {
    let (mut log, _) = open(&mut disk, LogOpen::new(config()));
    for i in 0..BATCHES {
        let mut batch = BatchBuilder::new(Compression::None);
        for j in 0..=i % 3 {
            batch.push(i64::from(i), Some(&[j]), Some(&[i; 40]), &[]);
        }
        let epoch = LeaderEpoch(i32::from(i) / 17);
        log.append_as_leader(&mut disk, &batch.build(), epoch, AppendOrigin::Client, 0).unwrap();
    }
    log.flush(&mut disk).unwrap();
    log.update_high_watermark(log.log_end_offset());
    assert!(log.segment_count() > 3, "{}", log.segment_count());
    (disk, log)
}

fn read(log: &UnifiedLog, disk: &mut SimDisk, from: i64, max_bytes: usize) -> Result<Bytes, LogReadError> {
    let end = log.log_end_offset();
    log.read(&mut disk.for_node(), Offset(from), max_bytes, end, true).map(|data| data.records)
}

/// Returns true if recovery reported losing flushed data.
fn lost_flushed(report: &RecoveryReport) -> bool {
    report.repairs.iter().any(|repair| repair.what.contains("flushed up to"))
}

/// Counts the records that a reader gets from the start of the log.
fn readable(log: &UnifiedLog, disk: &mut SimDisk) -> i64 {
    let mut records = 0;
    log.batches(disk, Offset::ZERO, &mut |batch| records += batch.last_offset - batch.base_offset + 1)
        .unwrap();
    records
}

#[test]
fn a_damaged_batch_is_served() {
    let (good, log) = log();
    let mut served = 0;
    for seed in 0..100 {
        let mut disk = good.clone();
        let fault = DiskFault::BitRot { file: "log".to_owned(), bits: 1 };
        assert!(disk.inject(&part(), &fault, &mut Rng::named(seed, "rot")));

        let mut is_served = false;
        for from in 0..log.log_end_offset().0 {
            match read(&log, &mut disk, from, 400) {
                Ok(records) => is_served |= Batches::new(records).any(|batch| batch.is_err()),
                Err(error) => assert!(matches!(error, LogReadError::Corrupt(_)), "seed {seed}: {error}"),
            }
        }
        served += u32::from(is_served);
    }
    // The others hit a field that leads to the batch, or that the checksum does not cover.
    assert!(served > 70, "{served}");
}

#[test]
fn a_corrupt_index_hides_no_records() {
    let (mut good, log) = log();
    let end = log.log_end_offset().0;
    let expected: Vec<_> = (0..end).map(|from| read(&log, &mut good, from, 400).unwrap()).collect();
    log.close(&mut good).unwrap();
    let options = LogOpen { recovery_point: Offset(end), ..LogOpen::new(config()) };
    for seed in 0..200 {
        let mut disk = good.clone();
        let fault = DiskFault::BitRot { file: "index".to_owned(), bits: 1 };
        assert!(disk.inject(&part(), &fault, &mut Rng::named(seed, "rot")));
        let (log, report) = open(&mut disk, options);
        assert!(!lost_flushed(&report), "{report:?}");
        for from in 0..end {
            let read = read(&log, &mut disk, from, 400);
            let good = read.as_ref().is_ok_and(|records| *records == expected[from as usize]);
            assert!(
                good || matches!(read, Err(LogReadError::Corrupt(_))),
                "seed {seed}, offset {from}: {read:?}"
            );
        }
    }
}

#[test]
fn recovery_truncates_at_a_wrong_checksum_only_above_the_recovery_point() {
    let (good, log) = log();
    let end = log.log_end_offset();
    let [mut cut_unflushed, mut cut_flushed] = [0; 2];
    for seed in 0..100 {
        for (recovery_point, cut) in [(Offset::ZERO, &mut cut_unflushed), (end, &mut cut_flushed)] {
            let mut disk = good.clone();
            let fault = DiskFault::BitRot { file: "log".to_owned(), bits: 1 };
            disk.inject(&part(), &fault, &mut Rng::named(seed, "rot"));
            disk.crash_process();
            let options = LogOpen { clean_shutdown: false, recovery_point, ..LogOpen::new(config()) };
            let opened = UnifiedLog::open(&mut disk.for_node(), FOLDER, options, 0);
            *cut += u32::from(opened.is_ok_and(|(log, _)| log.log_end_offset() < end));
        }
    }
    assert!(cut_unflushed > 85 && cut_flushed < 30, "{cut_unflushed}, {cut_flushed}");
}

#[test]
fn a_lost_segment_leaves_a_gap() {
    let (good, log) = log();
    let end = log.log_end_offset();
    let middle = log.segment_views().nth(1).unwrap().base_offset();
    for recovery_point in [Offset::ZERO, end] {
        let mut disk = good.clone();
        let fault = DiskFault::FileLost { file: format!("{:020}.log", middle.0) };
        assert!(disk.inject(&part(), &fault, &mut Rng::named(1, "lost")));
        disk.crash_process();

        let options = LogOpen { clean_shutdown: false, recovery_point, ..LogOpen::new(config()) };
        let (log, _) = open(&mut disk, options);
        assert_eq!(log.log_end_offset(), end);
        assert!(readable(&log, &mut disk) < end.0);
        assert!(!read(&log, &mut disk, middle.0, 400).unwrap().is_empty(), "a read passes over the gap");
    }
}

#[test]
fn a_lost_fsync_leaves_empty_segments() {
    let mut disk = SimDisk::new();
    let (mut empty, _) = open(&mut disk, LogOpen::new(config()));
    empty.flush(&mut disk).unwrap();
    empty.close(&mut disk).unwrap();
    disk.inject(&part(), &DiskFault::LostFsync, &mut Rng::named(1, "fsync"));
    let (good, log) = log_on(disk);
    let last_base = log.segment_views().next_back().unwrap().base_offset();

    let mut disk = good.clone();
    disk.lose_power(&mut Rng::named(1, "power"));
    let options = LogOpen { clean_shutdown: false, recovery_point: last_base, ..LogOpen::new(config()) };
    let (log, _) = open(&mut disk, options);
    assert_eq!((log.log_end_offset(), readable(&log, &mut disk)), (last_base, 0));
}

#[test]
fn the_cleaner_and_observers_get_over_a_misdirected_write() {
    let config = LogConfig { compact: true, segment_bytes: 400, ..config() };
    let (mut refusals, mut shortened) = (0, 0);
    for seed in 0..100 {
        let mut disk = SimDisk::new();
        let (mut log, _) = open(&mut disk, LogOpen::new(config));
        for i in 0..20 {
            if i == 15 {
                disk.inject(&part(), &DiskFault::MisdirectedWrite, &mut Rng::named(seed, "misdirected"));
            }
            let mut batch = BatchBuilder::new(Compression::None);
            batch.push(0, Some(&[i]), Some(&[i; 40]), &[]);
            let origin = AppendOrigin::Client;
            log.append_as_leader(&mut disk.for_node(), &batch.build(), LeaderEpoch(0), origin, 0).unwrap();
        }
        log.update_high_watermark(log.log_end_offset());
        // The damage may lie beyond the segments that can be cleaned.
        if let Err(error) = log.clean(&mut disk.for_node(), 1, 100) {
            assert!(matches!(error, crate::CleanError::Uncleanable { .. }), "seed {seed}: {error:?}");
            refusals += 1;
        }

        disk.crash_process();
        let (log, _) = open(&mut disk, LogOpen { clean_shutdown: false, ..LogOpen::new(config) });
        shortened += u32::from(readable(&log, &mut disk) < 20);
    }
    assert!(refusals > 0 && shortened > 0, "{refusals} refusals, {shortened} shortened logs");
}
