//! Stops a copy of a broker's disk, perhaps damages it, and judges the log that recovery makes of it.

mod harm;

use trial_disk::SimDisk;
use trial_log::log_dir;
use trial_log::{LogOpen, RecoveryReport, UnifiedLog};
use trial_node::{Disk, Offset, Rng};
use trial_wire::Batch;

use super::checkpoints::{self, Checkpointed};
use super::replica::Stop;
use super::stored::{self, Segment, failed};
use super::{Circumstances, Head, Verdict, audit, producers};

/// A running broker's log.
pub(super) struct Drill<'a> {
    pub log: &'a UnifiedLog,
    pub segments: &'a [Segment],
    pub checkpointed: Checkpointed,
    pub circumstances: Circumstances,
}

impl Drill<'_> {
    /// Runs one drill, which `rng` picks, on a copy of the log's disk.
    pub fn run(&self, mut disk: SimDisk, rng: &mut Rng) -> Verdict {
        // Without compaction, recovery takes a gap for damage.
        if !self.log.config().compact && stored::has_gaps(self.segments) {
            return Ok(());
        }
        let kind = rng.below(12);
        let stop = match kind {
            0..=2 => Stop::Shutdown,
            3..=5 => Stop::PowerLoss,
            _ => *rng.pick(&[Stop::Shutdown, Stop::Kill]),
        };
        let mut options = self.stop(&mut disk, stop, rng)?;

        let folder = self.log.folder();
        let harm = match kind {
            0 => return self.check_shutdown_marker(&mut disk, rng),
            1..=6 => None,
            // An empty log has nothing to rebuild from, and may leave a damaged file as it is.
            7..=8 if self.log.log_start_offset() == self.log.log_end_offset() => None,
            7..=8 => harm::side_file(&mut disk, folder, rng)?,
            9 => Some(harm::leftovers(&mut disk, folder, self.segments, rng)?),
            _ => {
                (options.clean_shutdown, options.recovery_point) = (false, Offset::ZERO);
                harm::records(&mut disk, self.log, self.segments, rng)?
            }
        };

        let told = harm.as_deref().map_or(String::new(), |harm| format!(" and {harm}"));
        self.check_recovery(&mut disk, options, (stop, harm.is_some()), rng).map_err(|what| {
            format!("after {stop:?}{told}, with the recovery point {}, {what}", options.recovery_point)
        })
    }

    /// Stops the broker, and draws checkpoints that it may have left.
    fn stop(&self, disk: &mut SimDisk, stop: Stop, rng: &mut Rng) -> Verdict<LogOpen> {
        let head = Head::of(self.log);
        if stop == Stop::Shutdown {
            self.log.clone().close(disk).map_err(failed)?;
        }
        match stop {
            Stop::Kill => disk.crash_process(),
            Stop::Shutdown | Stop::PowerLoss => disk.lose_power(rng),
        }

        let is_clean = stop == Stop::Shutdown;
        let mut either =
            |now: i64, saved: i64| Offset(if is_clean || rng.chance(1, 2) { now } else { saved.min(now) });
        Ok(LogOpen {
            config: *self.log.config(),
            clean_shutdown: is_clean,
            recovery_point: either(
                if is_clean { head.end } else { head.recovery_point },
                self.checkpointed.recovery_point,
            ),
            log_start_offset: either(head.start, self.checkpointed.start),
            high_watermark: either(head.high_watermark, self.checkpointed.high_watermark),
        })
    }

    fn check_recovery(
        &self,
        disk: &mut SimDisk,
        options: LogOpen,
        (stop, is_harmed): (Stop, bool),
        rng: &mut Rng,
    ) -> Verdict {
        let (intact, end) = self.intact(disk);
        let head = Head::of(self.log);
        let flushed = if stop == Stop::PowerLoss { head.recovery_point } else { head.end };
        require!(
            is_harmed || end >= flushed,
            "its files end at {end}, but all before {flushed} had to be there"
        );
        let snapshots = self.snapshots(disk);
        let is_pristine = !is_harmed
            && stop != Stop::PowerLoss
            && snapshots.iter().all(|offset| self.has_valid_snapshot(disk, *offset))
            && audit::is_indexed_as_configured(self.log, self.segments);

        let (mut log, report) = self.open(disk, options)?;
        let start = options.log_start_offset.0;
        let segments = self
            .check_holds(&log, disk, if end < start { &[] } else { &intact })
            .map_err(|what| format!("{what}; it repaired {:?}", report.repairs))?;
        let bounds = (log.log_start_offset().0, log.log_end_offset().0);
        let due = (start.max(head.first_base), end.max(start));
        require!(bounds == due, "it spans {bounds:?}, but {due:?} was due");
        require!(!report.lost_epochs, "it is taken to have lost its leader epochs");
        require!(end == head.end || end >= start || log.truncations() > 0, "its loss went unnoticed");

        let names = disk.list(log.folder()).map_err(failed)?;
        require!(!names.iter().any(|name| name.ends_with(".deleted")), "deleted files are left: {names:?}");
        let is_useful = |at: &i64| *at > bounds.0 && (*at == end || segments.iter().any(|it| it.base == *at));
        let kept = stored::offsets_of(&names, "snapshot");
        require!(kept.iter().all(is_useful), "it keeps snapshots that belong to no segment: {kept:?}");

        if is_pristine {
            require!(report.repairs.is_empty(), "intact files were repaired: {:?}", report.repairs);
            require!(log.truncations() == 0, "it reports a loss, although it is whole");
            // Later snapshots may not have been flushed.
            let trusted = segments.iter().map(|it| it.base).rfind(|base| *base <= options.recovery_point.0);
            let is_trusted = |at: &i64| options.clean_shutdown || Some(*at) <= trusted;
            let lost =
                snapshots.into_iter().filter(is_useful).filter(is_trusted).find(|at| !kept.contains(at));
            require!(lost.is_none(), "it dropped the snapshot at {lost:?}, which a truncation would need");
        }
        if rng.chance(1, 2) { self.check_truncation(&mut log, &segments, disk, rng) } else { Ok(()) }
    }

    fn check_truncation(
        &self,
        log: &mut UnifiedLog,
        before: &[Segment],
        disk: &mut SimDisk,
        rng: &mut Rng,
    ) -> Verdict {
        let was = Head::of(log);
        let lowest = *rng.pick(&[was.first_base - 1, was.start, was.end - 8, was.end]);
        let nearby = (lowest.max(0) + rng.below(9).cast_signed()).min(was.end);
        let anywhere = rng.between(was.first_base.cast_unsigned(), was.end.cast_unsigned()).cast_signed();
        let offset = *rng.pick(&[nearby, nearby, anywhere]);
        let told = |what| format!("and a truncation to {offset}, {what}");

        log.truncate_to(disk, Offset(offset)).map_err(failed).map_err(told)?;
        let is = Head::of(log);
        let kept: Vec<&Batch> =
            stored::batches(before).filter(|it| it.header().next_offset() <= offset).collect();
        let holder = before.iter().map(|it| it.base).rfind(|base| *base <= offset).unwrap_or(offset);
        let end = kept.last().map_or(holder, |last| last.header().next_offset().max(holder));
        // Deleted records must not come back, even if the cut batch held the log's start.
        let is_emptied = end < was.start && was.start <= offset;
        let due = if is_emptied { (was.start, was.start) } else { (was.start.min(end), end) };
        require!((is.start, is.end) == due, "{}", told(format!("it is {is:?}, but had to span {due:?}")));

        let has_empty_epoch = log.epoch_for_offset(Offset(is.end + -1)) != log.latest_epoch();
        require!(!has_empty_epoch, "{}", told("an epoch starts at its end".to_owned()));
        self.check_holds(log, disk, if is_emptied { &[] } else { &kept }).map(drop).map_err(told)
    }

    /// Requires that a clean shutdown counts once (KIP-966).
    fn check_shutdown_marker(&self, disk: &mut SimDisk, rng: &mut Rng) -> Verdict {
        const BROKER_EPOCH: i64 = 70;
        let (directory, _) = checkpoints::split(self.log.folder());
        log_dir::write_clean_shutdown(disk, directory, BROKER_EPOCH).map_err(failed)?;
        disk.lose_power(rng);

        for due in [Some(BROKER_EPOCH), None] {
            let found = log_dir::take_clean_shutdown(disk, directory).map_err(failed)?;
            require!(found == due, "after a shutdown, the previous epoch is {found:?}, not {due:?}");
        }
        Ok(())
    }

    fn open(&self, disk: &mut SimDisk, options: LogOpen) -> Verdict<(UnifiedLog, RecoveryReport)> {
        let opened = UnifiedLog::open(disk, self.log.folder(), options, self.circumstances.now_ms);
        opened.map_err(|error| format!("it does not open: {error}"))
    }

    /// Requires exactly these batches, and the state that follows from them.
    fn check_holds(&self, log: &UnifiedLog, disk: &mut SimDisk, due: &[&Batch]) -> Verdict<Vec<Segment>> {
        let segments = stored::read(log, disk)?;
        stored::same(stored::batches(&segments), due.iter().copied())?;
        audit::check(log, &segments, disk, self.circumstances)?;
        producers::check_stable_offset(log, &segments, self.circumstances.deleted_to)?;
        Ok(segments)
    }

    /// Returns the batches before the first byte that the files have lost, changed or gained, and the offset after them.
    fn intact(&self, disk: &mut SimDisk) -> (Vec<&Batch>, i64) {
        let mut intact = Vec::new();
        let mut end = self.segments[0].base;
        for segment in self.segments {
            let content = stored::file(disk, &stored::path(self.log.folder(), segment.base, "log"));
            let mut rest = content.as_deref().unwrap_or_default();
            for batch in &segment.batches {
                let Some(after) = rest.strip_prefix(&batch.bytes()[..]) else { return (intact, end) };
                (rest, end) = (after, batch.header().next_offset());
                intact.push(batch);
            }
            if !rest.is_empty() {
                break;
            }
        }
        (intact, end)
    }

    fn snapshots(&self, disk: &mut SimDisk) -> Vec<i64> {
        stored::offsets_of(&disk.list(self.log.folder()).unwrap_or_default(), "snapshot")
    }

    /// An earlier power loss may have torn a snapshot that nobody has needed since.
    fn has_valid_snapshot(&self, disk: &mut SimDisk, offset: i64) -> bool {
        let content =
            stored::file(disk, &stored::path(self.log.folder(), offset, "snapshot")).unwrap_or_default();
        let Some(([0, 1, crc @ ..], covered)) = content.split_first_chunk::<6>() else { return false };
        u32::from_be_bytes(*crc) == crc32c::crc32c(covered)
    }
}
