//! Tests the log against a model. Runs random operations, including compaction, and injects kills and power
//! losses between any two disk operations.

mod cleaning;
mod disks;
mod model;

use bytes::{Bytes, BytesMut};
use proptest::prelude::*;
use trial_node::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};
use trial_sorted::Sort;
use trial_wire::messages::EndTxnMarker;
use trial_wire::{Batch, BatchBuilder, Batches, Compression, ControlRecord};

use super::*;
use trial_disk::{FileDisk, SimDisk};

use cleaning::Cleaning;
pub(super) use disks::StoppingDisk;
use disks::TestDisk;
use model::{LIMIT, Model, Transaction, key, last_of_each, transactions, values, view_of};

const NOW: i64 = 1_700_000_000_000;

/// One step of a test. Numbers wrap around to fit the valid range.
#[derive(Clone, Debug)]
enum Op {
    /// A leader appends one batch, with or without a producer id.
    Lead {
        producer: Option<u8>,
        records: u8,
        large: bool,
    },
    /// A producer resends its last batch to the leader.
    Resend {
        producer: u8,
    },
    /// A follower appends batches. Some have a producer id, and some start or end transactions.
    Follow {
        batches: Vec<(Option<u8>, u8)>,
        end_txn: bool,
    },
    /// A coordinator ends a producer's transaction, and optionally bumps its epoch (KIP-890).
    Mark {
        producer: u8,
        commit: bool,
        bump: bool,
    },
    /// Advances the high watermark.
    HighWatermark {
        to: u16,
    },
    /// Bumps the leader epoch.
    NewEpoch {
        assign: bool,
    },
    Read {
        from: u16,
        max_bytes: u16,
        bound: u16,
    },
    /// Occasionally truncates into the compacted range, as after an unclean election.
    Truncate {
        to: u16,
        where_cleaned: bool,
    },
    Reset {
        ahead: u8,
    },
    /// Moves the log start offset to a batch boundary or, as DeleteRecords can, into a batch.
    AdvanceStart {
        to: u16,
        within: bool,
    },
    /// Deletes old segments while at least `bytes` remain.
    Retain {
        bytes: u16,
    },
    /// Advances the clock and cleans, optionally committing everything and rolling first. `keys` limits the
    /// size of the key map.
    Clean {
        hours: u8,
        keys: Option<u8>,
        commit: bool,
        roll: bool,
    },
    Roll,
    Flush,
    FlushRolled,
    /// The broker writes its checkpoints.
    Checkpoint,
    /// The kernel's flusher runs.
    WriteBack,
    CleanRestart,
}

/// The kind of crash that follows once the disk stops.
#[derive(Clone, Copy, Debug)]
enum Crash {
    Kill,
    PowerLoss(u64),
}

/// An operation with an optional crash. The crash comes before the `n`th disk write, or after the operation
/// if it writes less.
type Step = (Op, Option<(u8, Crash)>);

fn op() -> impl Strategy<Value = Op> {
    let producer = || proptest::option::of(0u8..4);
    prop_oneof![
        8 => (producer(), 1u8..5, proptest::bool::weighted(0.1))
            .prop_map(|(producer, records, large)| Op::Lead { producer, records, large }),
        2 => (0u8..4).prop_map(|producer| Op::Resend { producer }),
        4 => (2u8..4, any::<bool>(), proptest::bool::weighted(0.3))
            .prop_map(|(producer, commit, bump)| Op::Mark { producer, commit, bump }),
        2 => any::<u16>().prop_map(|to| Op::HighWatermark { to }),
        4 => (proptest::collection::vec((producer(), 1u8..4), 1..5), any::<bool>())
            .prop_map(|(batches, end_txn)| Op::Follow { batches, end_txn }),
        2 => any::<bool>().prop_map(|assign| Op::NewEpoch { assign }),
        3 => any::<(u16, u16, u16)>().prop_map(|(from, max_bytes, bound)| Op::Read { from, max_bytes, bound }),
        2 => (any::<u16>(), proptest::bool::weighted(0.1))
            .prop_map(|(to, where_cleaned)| Op::Truncate { to, where_cleaned }),
        1 => any::<u8>().prop_map(|ahead| Op::Reset { ahead }),
        1 => any::<(u16, bool)>().prop_map(|(to, within)| Op::AdvanceStart { to, within }),
        1 => (0u16..9000).prop_map(|bytes| Op::Retain { bytes }),
        3 => (0u8..30, proptest::option::weighted(0.3, 0u8..7), proptest::bool::weighted(0.7), any::<bool>())
            .prop_map(|(hours, keys, commit, roll)| Op::Clean { hours, keys, commit, roll }),
        4 => Just(Op::Roll),
        2 => Just(Op::Flush),
        1 => Just(Op::FlushRolled),
        2 => Just(Op::Checkpoint),
        1 => Just(Op::WriteBack),
        1 => Just(Op::CleanRestart),
    ]
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let crash = prop_oneof![Just(Crash::Kill), any::<u64>().prop_map(Crash::PowerLoss)];
    let after = prop_oneof![3 => 0u8..12, 1 => 12u8..60];
    proptest::collection::vec((op(), proptest::option::weighted(0.2, (after, crash))), 1..60)
}

#[derive(Clone)]
struct Run<D> {
    disk: D,
    log: UnifiedLog,
    model: Model,
    /// The time of the last cleaning, in ms since the Unix epoch.
    now: i64,
    power_was_lost: bool,
}

/// The states the log may be in after a crash during an operation.
struct CrashOutcomes {
    /// The log's content if nothing is lost.
    longest: Model,
    /// A kill loses nothing below this offset.
    at_least: Offset,
    /// The log may instead have been reset to start at this offset.
    reset_at: Option<Offset>,
    /// The log may instead be partly compacted.
    cleaning: Option<Cleaning>,
}

impl CrashOutcomes {
    fn new(longest: &Model, at_least: Offset) -> Box<CrashOutcomes> {
        Box::new(CrashOutcomes { longest: longest.clone(), at_least, reset_at: None, cleaning: None })
    }
}

fn config() -> LogConfig {
    LogConfig {
        segment_bytes: 4000,
        index_interval_bytes: 250,
        flush_messages: 60,
        // The test's timestamps are old, so disable expiry.
        producer_id_expiration_ms: i64::MAX,
        retention_ms: -1,
        compact: true,
        ..LogConfig::default()
    }
}

impl<D: TestDisk> Run<D> {
    fn new(mut disk: D) -> Run<D> {
        let (log, report) = UnifiedLog::open(&mut disk, "t-0", LogOpen::new(config()), NOW).unwrap();
        assert_eq!(report.repairs, []);
        let model = Model::new(Offset(0), LeaderEpoch(0));
        Run { disk, log, model, now: NOW, power_was_lost: false }
    }

    fn step(&mut self, (op, crash): &Step) {
        let result = self.apply(op, crash.map(|(after, _)| after));
        if let Some((_, crash)) = crash {
            let possible = match result {
                // The operation completed.
                Ok(()) => *CrashOutcomes::new(&self.model, self.model.end()),
                Err(possible) => *possible,
            };
            let truncating = matches!(op, Op::Truncate { .. } | Op::Reset { .. });
            self.crash(*crash, possible, truncating);
        } else {
            assert!(result.is_ok(), "the disk works");
        }
        self.check();
    }

    /// Applies the operation to both the log and the model. If the disk stops, returns the possible outcomes.
    fn apply(&mut self, op: &Op, stop_after: Option<u8>) -> Result<(), Box<CrashOutcomes>> {
        let before = self.model.clone();
        let unchanged = || CrashOutcomes::new(&before, before.end());
        let log = &mut self.log;
        let model = &mut self.model;
        let disk = &mut StoppingDisk { inner: &mut self.disk, left: stop_after };
        match op {
            Op::Lead { producer, records, large } => {
                let sender = producer.map(|producer| next_of(&log.producers, producer));
                let batch = model.batch(sender, *records, *large && *records == 1).build();
                if let Some(producer @ 2..) = *producer {
                    let (_, epoch, sequence) = next_of(&log.producers, producer);
                    let id = ProducerId(producer.into());
                    if let Some(guard) =
                        log.begin_verification(id, epoch, crate::FirstWrite::at(sequence), NOW)
                    {
                        log.confirm_verification(id, epoch, guard);
                    }
                }
                let (_, chunks) = batch.assigned(model.end().0, model.epoch.0);
                let written = Batch::parse(Bytes::from(chunks.concat())).unwrap();
                let first_offset = model.end();
                model.push(written);
                match log.append_as_leader(disk, &batch, model.epoch, AppendOrigin::Client, NOW) {
                    Ok(info) => assert_eq!((info.first_offset, info.duplicate), (first_offset, false)),
                    Err(AppendError::Disk(_)) => return Err(CrashOutcomes::new(model, before.end())),
                    Err(error) => panic!("{error}"),
                }
            }
            Op::Resend { producer } => {
                let known = last_of_each(&log.producers);
                let Some((epoch, Some(last), _)) = known.get(&ProducerId((*producer).into())) else {
                    return Ok(());
                };
                let sender = (*producer, *epoch, last.last_sequence - last.offset_delta);
                let batch = model.batch(Some(sender), last.offset_delta as u8 + 1, false);
                let info = log
                    .append_as_leader(disk, &batch.build(), model.epoch, AppendOrigin::Client, NOW)
                    .unwrap();
                assert!(info.duplicate);
                assert_eq!((info.first_offset, info.last_offset), (last.first_offset(), last.last_offset));
            }
            Op::Follow { batches, end_txn } => {
                let mut bytes = BytesMut::new();
                let mut known = log.producers.clone();
                for (producer, records) in batches {
                    let sender = producer.map(|producer| next_of(&known, producer));
                    let mut builder = match producer {
                        // Records written before a topic became compacted may have no key.
                        None if *records == 3 => {
                            let mut builder = BatchBuilder::new(Compression::None);
                            builder.push(1000, None, Some(b"no key"), &[]);
                            builder
                        }
                        _ => model.batch(sender, *records, false),
                    };
                    builder.base_offset(model.end().0).leader_epoch(model.epoch.0);
                    let batch = builder.build();
                    known.update(batch.header(), None);
                    bytes.extend_from_slice(batch.bytes());
                    model.push(batch);
                }
                if let Some((epoch, _, Some(_))) = last_of_each(&known).get(&ProducerId(2))
                    && *end_txn
                {
                    let mut marker = marker(2, *epoch, false);
                    marker.base_offset(model.end().0).leader_epoch(model.epoch.0);
                    bytes.extend_from_slice(marker.build().bytes());
                    model.push(marker.build());
                }
                match log.append_as_follower(disk, bytes.freeze(), NOW) {
                    Ok(info) => assert_eq!(info.unwrap().first_offset, before.end()),
                    Err(AppendError::Disk(_)) => return Err(CrashOutcomes::new(model, before.end())),
                    Err(error) => panic!("{error}"),
                }
            }
            Op::Mark { producer, commit, bump } => {
                let (_, epoch, _) = next_of(&log.producers, *producer);
                let epoch = ProducerEpoch(epoch.0 + i16::from(*bump));
                let mut marker = marker(*producer, epoch, *commit);
                let batch = marker.build();
                marker.base_offset(model.end().0).leader_epoch(model.epoch.0);
                model.push(marker.build());
                let origin = AppendOrigin::Marker { transaction_version: if *bump { 2 } else { 0 } };
                match log.append_as_leader(disk, &batch, model.epoch, origin, NOW) {
                    Ok(info) => assert_eq!(info.first_offset, before.end()),
                    Err(AppendError::Disk(_)) => return Err(CrashOutcomes::new(model, before.end())),
                    Err(error) => panic!("{error}"),
                }
            }
            Op::HighWatermark { to } => {
                let (low, high) = (log.high_watermark(), log.log_end_offset());
                log.update_high_watermark(low + i64::from(*to) % (high - low + 1));
            }
            Op::NewEpoch { assign } => {
                model.epoch = LeaderEpoch(model.epoch.0 + 1);
                if *assign {
                    log.assign_epoch_start(disk, model.epoch).map_err(|_| unchanged())?;
                    assert_eq!(log.latest_epoch(), Some(model.epoch));
                    // Drop the epoch until it has records, so that the model can derive epochs from batches
                    // alone.
                    log.truncate_to(disk, model.end()).map_err(|_| unchanged())?;
                }
            }
            Op::Read { from, max_bytes, bound } => {
                let span = model.end() - model.start + 1;
                let from = model.start + i64::from(*from) % span;
                let bound = model.start + i64::from(*bound) % span;
                let data = log.read(disk, from, usize::from(*max_bytes), bound, true).unwrap();
                let expected = expected_read(model, from, usize::from(*max_bytes), bound);
                let read: Vec<Batch> = Batches::new(data.records).map(|batch| batch.unwrap()).collect();
                // A read stops at the end of a segment, and the next read continues from there.
                assert!(expected.starts_with(&read) && (expected.is_empty() || !read.is_empty()));
                let next = read.last().map_or(from, |batch| Offset(batch.header().next_offset()));
                assert_eq!(data.next_offset, next);
            }
            Op::Truncate { to, where_cleaned } => {
                let lowest = if *where_cleaned { model.start } else { model.start.max(model.cleaned) };
                let to = lowest + i64::from(*to) % (model.end() - lowest + 1);
                model.cut(to);
                // Deleted records stay deleted, even if the truncated batch begins below the log start
                // offset.
                let reset_at = (model.end() < before.start).then_some(before.start);
                if let Some(at) = reset_at {
                    *model = Model::new(at, model.epoch);
                }
                if log.truncate_to(disk, to).is_err() {
                    let possible = CrashOutcomes::new(&before, reset_at.map_or(model.end(), |_| Offset(0)));
                    return Err(Box::new(CrashOutcomes { reset_at, ..*possible }));
                }
            }
            Op::Reset { ahead } => {
                let at = model.end() + i64::from(*ahead);
                *model = Model::new(at, model.epoch);
                if log.truncate_fully_and_start_at(disk, at).is_err() {
                    let possible = CrashOutcomes::new(&before, Offset(0));
                    return Err(Box::new(CrashOutcomes { reset_at: Some(at), ..*possible }));
                }
            }
            Op::AdvanceStart { to, within } => {
                let mut to = model.start + i64::from(*to) % (model.end() - model.start + 1);
                if !within {
                    let ends = model.batches.iter().map(|batch| Offset(batch.header().next_offset()));
                    to = ends.filter(|end| *end <= to).last().unwrap_or(model.start);
                }
                log.update_high_watermark(model.end());
                // Flush first, or a power loss could leave the log ending below its start offset.
                log.flush(disk).map_err(|_| unchanged())?;
                model.flushed = model.end();
                model.start = model.start.max(to);
                let result =
                    log.advance_log_start_offset(disk, to).and_then(|_| log.delete_segments_before(disk, to));
                if result.is_err() {
                    return Err(CrashOutcomes::new(model, model.end()));
                }
            }
            Op::Retain { bytes } => {
                log.set_config(LogConfig { retention_bytes: i64::from(*bytes), ..config() });
                // Segments below the log start offset are deleted regardless of size.
                log.delete_old_segments(disk, NOW).map_err(|_| unchanged())?;
                let size = log.size();
                let result =
                    log.enforce_retention(disk, NOW).and_then(|_| log.delete_old_segments(disk, NOW));
                log.set_config(config());
                // The broker checkpoints the log start offset before deleting anything.
                model.start = log.log_start_offset();
                if result.is_err() {
                    return Err(CrashOutcomes::new(model, model.end()));
                }
                assert!(log.size() >= size.min(u64::from(*bytes)));
            }
            Op::Clean { hours, keys, commit, roll } => {
                if model.before_truncation.take().is_some() {
                    // Make the truncation durable, because the model cannot undo it after a cleaning. This
                    // takes two passes: the flusher only writes data that was dirty at its previous pass.
                    self.disk.write_back();
                    self.disk.write_back();
                }
                let disk = &mut StoppingDisk { inner: &mut self.disk, left: stop_after };
                if *commit {
                    log.update_high_watermark(model.end());
                }
                if *roll {
                    log.roll(disk, NOW).map_err(|_| CrashOutcomes::new(model, model.end()))?;
                }
                self.now += i64::from(*hours) * 3_600_000;
                let cleaning = Cleaning {
                    committed: log.high_watermark(),
                    bound: log.last_stable_offset().min(log.active().base_offset()),
                    done_to: None,
                    now_ms: self.now,
                    all_of_producers: model.start == model.base && !model.cut_where_cleaned,
                };
                match log.clean(disk, self.now, keys.map_or(usize::MAX, usize::from)) {
                    Ok(cleaned) => {
                        assert!(cleaned.after <= cleaned.before + 8 * 4000, "{cleaned:?}");
                        let done_to = Some(log.cleaned_to());
                        self.note_cleaned(Cleaning { done_to, ..cleaning });
                    }
                    Err(CleanError::Disk(_)) => {
                        return Err(Box::new(CrashOutcomes {
                            cleaning: Some(cleaning),
                            ..*CrashOutcomes::new(model, model.end())
                        }));
                    }
                    Err(error) => panic!("{error}"),
                }
            }
            Op::Roll => log.roll(disk, NOW).map_err(|_| unchanged())?,
            Op::Flush => log.flush(disk).map_err(|_| unchanged())?,
            Op::FlushRolled => log.flush_rolled(disk).map(|_| ()).map_err(|_| unchanged())?,
            Op::Checkpoint => {
                model.recovery_checkpoint = log.recovery_point();
                model.cleaner_checkpoint = log.cleaned_to();
            }
            Op::WriteBack => self.disk.write_back(),
            Op::CleanRestart => {
                log.clone().close(disk).map_err(|_| unchanged())?;
                let mut repairs = self.open(true);
                // A damaged snapshot that was never synced may only be noticed now. It is not needed.
                repairs.retain(|repair| !(self.power_was_lost && repair.path.ends_with(".snapshot")));
                assert_eq!(repairs, []);
            }
        }
        self.model.flushed = self.log.recovery_point();
        Ok(())
    }

    fn open(&mut self, clean_shutdown: bool) -> Vec<Repair> {
        let options = LogOpen {
            config: config(),
            clean_shutdown,
            recovery_point: self.model.recovery_checkpoint,
            log_start_offset: self.model.start,
            high_watermark: self.log.high_watermark(),
        };
        let (log, report) = UnifiedLog::open(&mut self.disk, "t-0", options, NOW).unwrap();
        self.log = log;
        self.log.set_cleaned_to(self.model.cleaner_checkpoint);
        report.repairs
    }

    /// Checks that a full or partial cleaning was valid, then copies the log's content into the model.
    fn note_cleaned(&mut self, cleaning: Cleaning) {
        let Run { disk, log, model, .. } = self;
        let visible = model.batches.partition_point(|batch| batch.header().next_offset() <= model.start.0);
        let mut held = Vec::new();
        let mut from = model.start;
        while from < log.log_end_offset() {
            let data = log.read(disk, from, 1 << 20, log.log_end_offset(), true).unwrap();
            held.extend(Batches::new(data.records).map(|batch| batch.unwrap()));
            from = data.next_offset;
        }
        cleaning::check(cleaning, &model.batches[visible..], &held);
        if held != model.batches[visible..] {
            model.cleaned = model.cleaned.max(cleaning.committed);
            model.batches.splice(visible.., held);
        }
    }

    fn crash(&mut self, crash: Crash, possible: CrashOutcomes, truncating: bool) {
        self.disk.crash(crash);
        self.power_was_lost |= matches!(crash, Crash::PowerLoss(_));
        let before_truncation = (possible.longest.batches.clone(), possible.longest.written.clone());
        let flushed = self.model.flushed;
        self.model.start = possible.longest.start;
        self.open(false);
        let end = self.log.log_end_offset();
        // Records below the log start offset may have been deleted without being flushed.
        let lost_before_start =
            matches!(crash, Crash::PowerLoss(_)) && end == possible.longest.start && end > flushed;
        // Or all segments were deleted and their replacement was not created yet.
        let reset = possible.reset_at.is_some_and(|at| end == at || end == possible.longest.start);
        if (reset || lost_before_start) && self.log.size() == 0 {
            let before_truncation = self.model.before_truncation.take();
            self.model = Model { before_truncation, ..Model::new(end, self.model.epoch) };
        } else {
            let mut model = possible.longest;
            let longest = model.end();
            let mut seen = Vec::new();
            self.log.batches(&mut self.disk, Offset(0), &mut |view| seen.push(key(&view))).unwrap();
            let held =
                seen.last().is_none_or(|last| model.batches.iter().any(|batch| view_of(batch) == *last));
            if let Crash::PowerLoss(_) = crash
                && let Some(before_truncation) = model.before_truncation.take()
                && !held
            {
                (model.batches, model.written) = before_truncation;
            }
            model.cut(end);
            assert_eq!(model.end(), end, "the log ends between two batches that it has held");
            match crash {
                Crash::Kill => assert!(end >= possible.at_least, "{end} after a kill at {longest}"),
                Crash::PowerLoss(_) => {
                    let kept = flushed.min(possible.at_least);
                    assert!(end >= kept, "{end} after a power loss, flushed up to {kept}");
                }
            }
            if let Crash::Kill = crash
                && truncating
            {
                model.before_truncation = Some(before_truncation);
            }
            self.model = model;
            if let Some(cleaning) = possible.cleaning {
                self.note_cleaned(cleaning);
            }
        }
        // The broker rewrites the checkpoint when recovery lowers the recovery point.
        self.model.recovery_checkpoint = self.log.recovery_point().min(self.model.recovery_checkpoint);
        self.model.flushed = self.log.recovery_point();
    }

    /// Compares all observable log state with the model.
    fn check(&mut self) {
        let Run { disk, log, model, .. } = self;
        assert_eq!((log.log_start_offset(), log.log_end_offset()), (model.start, model.end()));
        let mut seen = Vec::new();
        log.batches(disk, model.start, &mut |view| seen.push(key(&view))).unwrap();
        let expected: Vec<_> = model
            .batches
            .iter()
            .filter(|batch| batch.header().next_offset() > model.start.0)
            .map(view_of)
            .collect();
        assert_eq!(seen, expected);
        let names = disk.list("t-0").unwrap();
        let left = |name: &&String| name.ends_with(".cleaned") || name.ends_with(".swap");
        assert_eq!(names.iter().find(left), None, "the cleaner left a temporary file");
        // An empty log may or may not remember its last epoch.
        if model.start < model.end() {
            assert_eq!(log.epochs, model.epochs());
        }
        model.check_producers(&log.producers);
        if model.start == model.base && !model.cut_where_cleaned {
            check_transactions(log, &transactions(&model.batches));
        }
        if !model.cut_where_cleaned {
            let stable = log.last_stable_offset();
            let known = |batches| values(batches, model.start, stable);
            assert_eq!(known(&model.batches), known(&model.written));
        }
        for segment in &log.segments {
            let start = segment.base_offset().max(model.start);
            if start < model.end() {
                let data = log.read(disk, start, 1, model.end(), true).unwrap();
                let batch = Batch::parse(data.records).unwrap();
                let ends_later = |batch: &&Batch| batch.header().next_offset() > start.0;
                assert_eq!(Some(&batch), model.batches.iter().find(ends_later));
            }
        }
        for timestamp in [1000, 1500, 1900, 1990] {
            let visible =
                |record: &trial_wire::Record| record.timestamp >= timestamp && record.offset >= model.start.0;
            let expected = model.batches.iter().flat_map(|batch| batch.records(LIMIT).unwrap()).find(visible);
            let found = log.offset_for_timestamp(disk, timestamp).unwrap();
            assert_eq!(found.map(|found| found.offset.0), expected.map(|record| record.offset));
        }
    }
}

/// Checks the aborted transaction index and the last stable offset against the batches.
fn check_transactions(log: &UnifiedLog, all: &[Transaction]) {
    let high_watermark = log.high_watermark();
    let unstable = |(_, _, end): &&Transaction| end.is_none_or(|(marker, _)| marker >= high_watermark.0);
    let first_unstable = all.iter().filter(unstable).map(|txn| Offset(txn.1)).min();
    assert_eq!(log.last_stable_offset(), first_unstable.map_or(high_watermark, |at| at.min(high_watermark)));
    let (start, end) = (log.log_start_offset(), log.log_end_offset());
    let middle = start + (end - start) / 2;
    for (from, to) in [(start, end), (start, middle), (middle, end), (middle, middle + 1)] {
        let mut found = Vec::new();
        log.aborted_transactions(from, to, &mut |txn| {
            found.push((txn.producer_id.0, txn.first_offset.0, txn.last_offset.0));
        });
        let mut expected: Vec<_> = all
            .iter()
            .filter_map(|(producer, first, end)| match end {
                Some((last, false)) if *last >= from.0 && *first < to.0 => Some((*producer, *first, *last)),
                _ => None,
            })
            .collect();
        expected.stable_sort_by_key(|txn| txn.2);
        // An aborted transaction stays in the index until the cleaner rewrites its marker's segment. Some or
        // all of its records may already be gone.
        for (producer, first, last) in &found {
            let other = |txn: &&Transaction| {
                let end = txn.2.map_or(i64::MAX, |(marker, _)| marker);
                txn.0 == *producer && txn.1 < *last && end > *first && txn.2 != Some((*last, false))
            };
            assert_eq!(all.iter().find(other), None, "{found:?}");
        }
        for (producer, first, last) in &expected {
            let covered = found.iter().any(|txn| (txn.0, txn.2) == (*producer, *last) && txn.1 <= *first);
            assert!(covered, "from {from} to {to}: {expected:?}, {found:?}");
        }
    }
}

/// Returns the producer with its epoch and next sequence number according to the log.
fn next_of(known: &ProducerStateManager, producer: u8) -> (u8, ProducerEpoch, i32) {
    match last_of_each(known).get(&ProducerId(producer.into())) {
        None => (producer, ProducerEpoch(0), 0),
        Some((epoch, last, _)) => (producer, *epoch, last.map_or(0, |last| last.last_sequence + 1)),
    }
}

fn marker(producer: u8, epoch: ProducerEpoch, commit: bool) -> BatchBuilder {
    let end = EndTxnMarker::default();
    let end = if commit { ControlRecord::Commit(end) } else { ControlRecord::Abort(end) };
    let mut marker = BatchBuilder::new(Compression::None);
    end.push_to(&mut marker, NOW);
    marker.producer(producer.into(), epoch.0, -1).transactional().control();
    marker
}

fn expected_read(model: &Model, from: Offset, max_bytes: usize, bound: Offset) -> Vec<Batch> {
    let mut len = 0;
    let fits = |batch: &&Batch| {
        len += batch.header().size;
        let first = len == batch.header().size;
        batch.header().next_offset() <= bound.0 && (first || len <= max_bytes)
    };
    if from >= bound {
        return Vec::new();
    }
    model
        .batches
        .iter()
        .filter(|batch| batch.header().next_offset() > from.0)
        .take_while(fits)
        .cloned()
        .collect()
}

/// Runs the same cases every time. To explore further, change the seed and the number of cases.
fn cases(cases: u32) -> ProptestConfig {
    let rng_seed = proptest::test_runner::RngSeed::Fixed(1);
    ProptestConfig { cases, rng_seed, failure_persistence: None, ..ProptestConfig::default() }
}

proptest! {
    // More than 30,000 steps.
    #![proptest_config(cases(1200))]

    #[test]
    fn a_log_on_a_simulated_disk_behaves_as_its_model(steps in steps()) {
        let mut run = Run::new(SimDisk::new());
        for step in &steps {
            run.step(step);
        }
    }
}

proptest! {
    #![proptest_config(cases(24))]

    #[test]
    fn a_log_on_real_files_behaves_as_its_model(steps in steps()) {
        let folder = tempfile::tempdir().unwrap();
        let mut run = Run::new(FileDisk::new(folder.path()).unwrap());
        for step in &steps {
            run.step(step);
        }
    }
}

/// Builds a multi-segment log that exercises the whole cleaner: repeated keys, tombstones, every kind of
/// transaction, and an already compacted range.
fn to_be_cleaned() -> Run<SimDisk> {
    let mut run = Run::new(SimDisk::new());
    for round in 0..6u8 {
        for producer in [None, Some(0), Some(2), Some(3), None, Some(2)] {
            run.step(&(Op::Lead { producer, records: 4, large: false }, None));
        }
        run.step(&(Op::Mark { producer: 2, commit: round % 3 != 1, bump: round == 0 }, None));
        run.step(&(Op::Mark { producer: 3, commit: round % 3 == 1, bump: false }, None));
        run.step(&(Op::Lead { producer: Some(1), records: 4, large: false }, None));
        if round > 3 {
            // Create small segments for the cleaner to merge.
            run.step(&(Op::Roll, None));
        }
        if round < 3 {
            run.step(&(Op::Clean { hours: 1, keys: Some(4), commit: true, roll: false }, None));
        }
    }
    run
}

#[test]
fn a_cleaning_may_be_interrupted_at_any_operation_of_the_disk() {
    let run = to_be_cleaned();
    let (hours, clean) = (30, Op::Clean { hours: 30, keys: None, commit: true, roll: true });
    let (mut disk, mut log) = (run.disk.clone(), run.log.clone());
    let mut counting = StoppingDisk { inner: &mut disk, left: Some(u8::MAX) };
    log.update_high_watermark(log.log_end_offset());
    log.roll(&mut counting, NOW).unwrap();
    let cleaned = log.clean(&mut counting, run.now + hours * 3_600_000, usize::MAX).unwrap();
    let changes = u8::MAX - counting.left.unwrap();
    assert!(cleaned.after < cleaned.before && changes > 60, "{cleaned:?} by {changes} changes of the disk");
    for after in 0..=changes {
        for crash in [Crash::Kill].into_iter().chain((0..6).map(Crash::PowerLoss)) {
            let mut run = run.clone();
            run.step(&(clean.clone(), Some((after, crash))));
            // The next cleaning finishes the interrupted work.
            run.step(&(clean.clone(), None));
            run.step(&(Op::CleanRestart, None));
        }
    }
}
