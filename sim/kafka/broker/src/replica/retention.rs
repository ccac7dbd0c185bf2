//! Runs the periodic log retention and compaction tasks.

use trial_log::{CleanError, LogConfig};
use trial_node::{Decision, DecisionEffect, DiskError, Span, TopicPartition, TraceEvent};
use trial_sorted::SortedSet;

use super::partition::Partition;
use super::timers::Timer;
use super::{ChangeFlags, ReplicaContext, ReplicaManager};

/// Bytes per key in the dedupe buffer: a hash and an offset.
const KEY_SIZE: u64 = 24;

/// The number of keys that fit in the cleaner's offset map, given `log.cleaner.dedupe.buffer.size` in bytes
/// and `log.cleaner.io.buffer.load.factor` in millionths.
fn cleaner_keys_max(buffer_size: i64, load_factor: u32) -> usize {
    // As in Kafka, the buffer is capped at 2 GiB.
    let buffer = u64::try_from(buffer_size).unwrap_or(0).min(i32::MAX as u64);
    usize::try_from(buffer / KEY_SIZE * u64::from(load_factor) / 1_000_000).expect("far below 2^32")
}

fn name(partition: &Partition) -> TopicPartition {
    TopicPartition { topic: partition.topic.clone(), partition: partition.id.partition }
}

impl ReplicaManager {
    /// Compacts the logs that are due for cleaning under their `cleanup.policy`, then enforces retention on
    /// compacted logs.
    pub(super) fn clean_logs(&mut self, ctx: &mut ReplicaContext<'_>) {
        let mut cleaned = SortedSet::new();
        self.update_activity();
        for tp in &self.activity.written {
            let Some(partition) = self.partitions.get_mut(tp) else { continue };
            if !partition.log.is_cleaning_due(ctx.now.wall_ms) {
                continue;
            }

            let keys_max = cleaner_keys_max(
                self.config.log_cleaner_dedupe_buffer_size,
                self.config.log_cleaner_io_buffer_load_factor.0,
            );
            match partition.log.clean(ctx.disk, ctx.now.wall_ms, keys_max) {
                Ok(sizes) => {
                    cleaned.insert(partition.directory);
                    if sizes.after < sizes.before {
                        self.after.note_compaction(partition, ctx.now.mono);
                    }
                    self.after.trace(TraceEvent::LogCompacted {
                        tp: name(partition),
                        before: sizes.before,
                        after: sizes.after,
                    });
                }
                Err(CleanError::Uncleanable { what }) => {
                    self.after.trace(TraceEvent::LogUncleanable { tp: name(partition), what });
                }
                Err(CleanError::Disk(error)) => self.after.directory_failed(partition.directory, error),
            }
        }

        for directory in cleaned {
            let written = self.write_cleaner_offsets(ctx.disk, directory);
            self.fail_on_error(directory, written);
        }

        // A failed cleaning leaves its log unusable.
        self.take_failed_offline(ctx);
        self.enforce_retention(ctx, |config| config.compact);

        // Cleaning takes no time, so a backoff of 0 would stop the clock.
        let backoff = self.config.log_cleaner_backoff.max(Span::from_millis(1));
        self.timers.set(ctx.now.mono + backoff, Timer::CleanLogs);
    }

    /// Enforces retention on the logs that the cleaner does not look after.
    pub(super) fn delete_old_segments(&mut self, ctx: &mut ReplicaContext<'_>) {
        self.enforce_retention(ctx, |config| !config.compact);
        self.timers.set(ctx.now.mono + self.config.log_retention_check_interval, Timer::DeleteOldSegments);
    }

    /// Deletes the `selected` logs' segments that exceed `retention.ms` or `retention.bytes`, or end before the
    /// log start offset. Each replica does this independently.
    fn enforce_retention(&mut self, ctx: &mut ReplicaContext<'_>, selected: fn(&LogConfig) -> bool) {
        for directory in self.online() {
            let deleted = self.delete_old_segments_in(ctx, directory, selected);
            self.fail_on_error(directory, deleted);
        }
    }

    fn delete_old_segments_in(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        directory: usize,
        selected: fn(&LogConfig) -> bool,
    ) -> Result<(), DiskError> {
        self.update_activity();
        let included = |p: &&mut Box<Partition>| p.directory == directory && selected(p.log.config());
        for tp in &self.activity.written {
            let Some(partition) = self.partitions.get_mut(tp).filter(included) else { continue };
            let from = partition.log.earliest_offset();
            if partition.log.has_old_segments() {
                self.directories[directory].checkpoints.hasten_log_starts();
            }
            if partition.log.config().uploads() {
                let from = partition.log.log_start_offset();
                let uploaded_to = self.tier.uploaded_to(partition);
                if partition.log.enforce_local_retention(ctx.disk, uploaded_to, ctx.now.wall_ms)? {
                    self.directories[directory].checkpoints.log_start_moved();
                    if partition.is_leader() {
                        let to = partition.log.log_start_offset();
                        self.after.trace(TraceEvent::LocalStartAdvanced { tp: name(partition), from, to });
                    }
                    self.after.note(partition, &mut self.sessions, ChangeFlags::default());
                }
                continue;
            }

            let start_at = |now_ms| partition.log.retention_start(now_ms);
            let now_ms = self.clock.expiry_time(ctx.now, partition, &mut self.after, start_at);
            if let Some(decision) = partition.log.retention_decision(ctx.now, now_ms) {
                if decision.effect == DecisionEffect::Removed {
                    let interval = self.config.log_retention_check_interval;
                    self.after.decisions.push(Decision::waited(
                        "log.retention.check.interval.ms",
                        interval,
                        ctx.now.mono,
                    ));
                }
                self.after.decided(partition, decision);
            }
            if !partition.log.enforce_retention(ctx.disk, now_ms)? {
                continue;
            }

            self.directories[directory].checkpoints.log_start_moved();
            if partition.is_leader() {
                let tp = name(partition);
                let to = partition.log.log_start_offset();
                self.after.trace(TraceEvent::LogStartAdvanced { tp, from, to });
            }
            let flags = ChangeFlags { high_watermark: true, ..ChangeFlags::default() };
            self.after.note(partition, &mut self.sessions, flags);
        }

        self.checkpoint_log_starts(ctx, directory)?;
        for tp in &self.activity.written {
            let Some(partition) = self.partitions.get_mut(tp).filter(included) else { continue };
            partition.log.delete_old_segments(ctx.disk, ctx.now.wall_ms)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cleaner_key_capacity_matches_kafka() {
        assert_eq!(cleaner_keys_max(128 << 20, 900_000), 5_033_164);
        assert_eq!(cleaner_keys_max((1 << 20) + 1, 500_000), 21_845);
        assert_eq!(cleaner_keys_max(i64::MAX, 1_000_000), 89_478_485);
        assert_eq!(cleaner_keys_max(128 << 20, 0), 0);
    }
}
