//! Follows one replica's log from step to step, and calls the rules that each change falls under.

use trial_log::{LogConfig, UnifiedLog};
use trial_metadata::BrokerConfig;
use trial_node::{Disk, KafkaFault, Now};
use trial_sorted::SortedSet;
use trial_wire::Batch;

use super::append::{self, Active};
use super::checkpoints::{self, Checkpointed, Owed};
use super::cleaner::Round;
use super::stored::{self, Segment};
use super::{Circumstances, Head, Verdict, audit, retention};

/// The bytes that a key takes in the cleaner's map.
const KEY_BYTES: u64 = 24;

/// A log as it was last seen.
#[derive(Clone)]
pub(super) struct Replica {
    pub folder: String,
    pub head: Head,
    pub segments: Vec<Segment>,
    config: LogConfig,
    active: Active,
    owed_high_watermark: Option<Owed>,
    owed_recovery_point: Option<Owed>,
    /// True once the cleaner has given up on the log.
    pub is_uncleanable: bool,
}

/// The step in which a log is looked at.
pub(super) struct Look<'a> {
    pub now: Now,
    pub broker: &'a BrokerConfig,
    pub circumstances: Circumstances,
    pub tasks: Tasks,
}

/// The periodic tasks that ran in a step.
#[derive(Clone, Copy, Default)]
pub(super) struct Tasks {
    pub cleaner: bool,
    pub retention: bool,
    /// Producers came or went, either before the cleaner ran or after.
    pub producers_changed: bool,
}

/// The way in which a broker last stopped, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stop {
    Shutdown,
    Kill,
    PowerLoss,
}

impl Replica {
    pub fn first_seen(
        log: &UnifiedLog,
        disk: &mut dyn Disk,
        circumstances: Circumstances,
    ) -> Verdict<Replica> {
        let segments = stored::read(log, disk)?;
        if log.log_end_offset().0 > 0 {
            audit::check(log, &segments, disk, circumstances)?;
        }
        Ok(Replica {
            folder: log.folder().to_owned(),
            head: Head::of(log),
            segments,
            config: *log.config(),
            active: active_of(log),
            owed_high_watermark: None,
            owed_recovery_point: None,
            is_uncleanable: false,
        })
    }

    /// Judges a reopened log by what it was before its broker stopped.
    pub fn check_reopened(&self, before: &Replica, stop: Stop) -> Verdict {
        // The replica may have been taken from the broker and given back. And without compaction, recovery takes a
        // gap for damage.
        if self.head.end == 0 || (!self.config.compact && stored::has_gaps(&before.segments)) {
            return Ok(());
        }
        let (was, is) = (before.head, self.head);
        let kept = if stop == Stop::PowerLoss { was.recovery_point } else { was.end };
        require!(is.end >= kept, "it ends at {} after {stop:?}, but had to keep all before {kept}", is.end);
        require!(
            stop != Stop::Shutdown || (is.start >= was.start && is.high_watermark >= was.high_watermark),
            "it was shut down as {was:?}, and reopened as {is:?}"
        );

        let common = was.start.max(is.start)..was.end.min(is.end);
        let is_common = |batch: &&Batch| common.contains(&batch.header().base_offset);
        let [found, due] = [self, before].map(|it| stored::batches(&it.segments).filter(is_common));
        stored::same(found, due).map_err(|what| format!("after {stop:?}, {what}"))
    }

    /// Judges what has happened since the last look. Returns true if the log was truncated.
    pub fn follow(&mut self, log: &UnifiedLog, disk: &mut dyn Disk, look: &Look<'_>) -> Verdict<bool> {
        let (before, after) = (self.head, Head::of(log));
        let is_truncated = after.truncations != before.truncations;
        let is_rewritten = after.cleaned_to != before.cleaned_to || after.first_base != before.first_base;
        let is_reconfigured = self.config != *log.config();
        // A task's outcome is only known if nothing else touched the log in its step.
        let is_quiet =
            !is_reconfigured && (after.end, after.high_watermark) == (before.end, before.high_watermark);
        self.config = *log.config();

        if is_quiet {
            self.check_tasks(&after, disk, look)?;
        }
        if is_truncated || is_rewritten || is_reconfigured {
            let segments = stored::read(log, disk)?;
            if is_quiet && !is_truncated {
                self.check_rewritten(log, &segments, look)?;
            }
            audit::check(log, &segments, disk, look.circumstances)?;
            self.segments = segments;
            self.active = active_of(log);
        } else if after.end != before.end || after.segments != before.segments {
            self.follow_appends(log, disk)?;
            append::check_flush(self.config.flush_messages, &before, &after)?;
        }

        self.head = after;
        self.note_debts(&before, look);
        Ok(is_truncated)
    }

    /// Judges the checkpoints just after the broker has run its timers.
    pub fn check_checkpointed_in_time(&mut self, found: Checkpointed, now: Now) -> Verdict {
        checkpoints::collect(
            &mut self.owed_high_watermark,
            ("high watermark", found.high_watermark),
            now.mono,
        )?;
        checkpoints::collect(
            &mut self.owed_recovery_point,
            ("recovery point", found.recovery_point),
            now.mono,
        )
    }

    fn follow_appends(&mut self, log: &UnifiedLog, disk: &mut dyn Disk) -> Verdict {
        for view in log.segment_views().skip(self.segments.len() - 1) {
            let base = view.base_offset().0;
            let rolled = base != self.active.base;
            let batches = stored::read_from(view, if rolled { 0 } else { self.active.size }, disk)?;
            if rolled {
                let Some(first) = batches.first() else {
                    return Err(format!("it rolled at {base} for no batch"));
                };
                self.active.check_roll(&self.config, first.header(), true)?;
                let snapshot = stored::path(&self.folder, base, "snapshot");
                require!(stored::file(disk, &snapshot).is_some(), "it rolled without writing {snapshot}");
                self.active = Active::empty(base);
                self.segments.push(Segment { base, batches: Vec::new() });
            }

            for header in batches.iter().map(Batch::header) {
                self.active.check_roll(&self.config, header, false)?;
                self.active.push(header, self.config.index_interval_bytes);
            }
            self.segments.last_mut().expect("a log has a segment").batches.extend(batches);
        }

        let found = active_of(log);
        require!(found == self.active, "an append left {found:?}, but {:?} was due", self.active);
        Ok(())
    }

    fn check_tasks(&self, after: &Head, disk: &mut dyn Disk, look: &Look<'_>) -> Verdict {
        let now_ms = look.now.wall_ms;
        if look.tasks.cleaner && !self.is_uncleanable && after.truncations == self.head.truncations {
            let buffer = look.broker.log_cleaner_dedupe_buffer_size.clamp(0, i32::MAX.into()).cast_unsigned();
            let keys_max =
                buffer / KEY_BYTES * u64::from(look.broker.log_cleaner_io_buffer_load_factor.0) / 1_000_000;
            self.round(now_ms).check_reach(after.cleaned_to, keys_max as usize)?;
        }

        // As in Kafka, the cleaner enforces the retention of compacted logs.
        let is_checked = if self.config.compact { look.tasks.cleaner } else { look.tasks.retention };
        if !is_checked {
            return Ok(());
        }
        let trusts_clock = self.config.behavior.has(KafkaFault::ClockAhead);
        if trusts_clock && after.cleaned_to == self.head.cleaned_to {
            retention::check(&self.config, &self.segments, (&self.head, after), now_ms)?;

            let deleted = self.segments.iter().take_while(|segment| segment.base < after.first_base);
            for segment in deleted.filter(|_| self.config.file_delete_delay_ms > 0) {
                let path = stored::path(&self.folder, segment.base, "log.deleted");
                require!(stored::file(disk, &path).is_some(), "{path} is gone without file.delete.delay.ms");
            }
        }
        Ok(())
    }

    fn check_rewritten(&self, log: &UnifiedLog, segments: &[Segment], look: &Look<'_>) -> Verdict {
        let (before, after) = (&self.head, Head::of(log));
        if after.cleaned_to == before.cleaned_to {
            let kept =
                stored::batches(&self.segments).filter(|it| it.header().base_offset >= after.first_base);
            return stored::same(stored::batches(segments), kept);
        }

        require!(after.recovery_point == after.end, "it was compacted by records that are not flushed");
        // The log need not know the fate of deleted records.
        let is_whole =
            after.first_base == before.first_base && look.circumstances.deleted_to <= before.first_base;
        if !is_whole || look.tasks.producers_changed {
            return Ok(());
        }
        let mut producers = SortedSet::new();
        log.producers(&mut |producer| producers.extend([producer.producer_id.0]));
        self.round(look.now.wall_ms).check_result(segments, after.cleaned_to, &producers)
    }

    fn round(&self, now_ms: i64) -> Round<'_> {
        Round { config: &self.config, segments: &self.segments, head: &self.head, now_ms }
    }

    fn note_debts(&mut self, before: &Head, look: &Look<'_>) {
        let head = self.head;
        if head.truncations != before.truncations || head.high_watermark < before.high_watermark {
            (self.owed_high_watermark, self.owed_recovery_point) = (None, None);
            return;
        }

        if head.high_watermark > before.high_watermark {
            let by = look.now.mono + look.broker.replica_high_watermark_checkpoint_interval;
            self.owed_high_watermark.get_or_insert(Owed { offset: head.high_watermark, by });
        }
        // Closed segments are flushed in the background.
        let flushed = head.recovery_point.max(self.active.base);
        if head.end > before.end && flushed > before.recovery_point && head.truncations == 0 {
            let by = look.now.mono + look.broker.log_flush_offset_checkpoint_interval;
            self.owed_recovery_point.get_or_insert(Owed { offset: flushed, by });
        }
    }
}

fn active_of(log: &UnifiedLog) -> Active {
    log.segment_views().next_back().map(Active::of).unwrap_or_default()
}
