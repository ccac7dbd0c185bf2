//! Notes the settings that decide what a leader accepts.

use trial_coordinator::{SHARE_GROUP_STATE, TRANSACTION_STATE};
use trial_log::{AppendError, RecordFault};
use trial_node::{Decision, DecisionPace, Now, Time, TopicPartition};

use super::partition::{Partition, Role};
use super::{PendingWork, ReplicaManager};

const AFTER_MAX: &str = "message.timestamp.after.max.ms";
/// A timestamp that is further ahead than this is no mere difference between clocks.
const FAR_AHEAD_MS: i64 = 1_000;

/// The paces of a partition's notes that every request could bring.
#[derive(Clone, Debug, Default)]
pub(super) struct Paces {
    min_isr: DecisionPace,
    timestamp: DecisionPace,
    pub throttle: DecisionPace,
}

impl ReplicaManager {
    /// Returns the notes on settings since the last call, if there are any.
    #[inline]
    pub fn take_decisions(&mut self) -> Option<impl Iterator<Item = Decision>> {
        (!self.after.decisions.is_empty()).then(|| self.after.decisions.drain(..))
    }
}

impl PendingWork {
    pub(super) fn decided(&mut self, partition: &Partition, decision: Decision) {
        let tp = TopicPartition { topic: partition.topic.clone(), partition: partition.id.partition };
        self.decisions.push(decision.of(tp));
    }

    /// Notes an ISR that is too small for writes, or that lets the leader acknowledge them alone.
    #[inline]
    pub(super) fn note_min_isr(&mut self, partition: &mut Partition, now: Time) {
        let Role::Leader(leadership) = &partition.role else { return };
        let minimum = partition.min_insync_replicas;
        let in_sync = leadership.isr.committed.len();
        let is_refused = leadership.is_under_min_isr(minimum);
        let is_alone = in_sync == 1 && !leadership.remotes.is_empty();
        if !(is_refused || is_alone) || !partition.paces.min_isr.is_due(now) {
            return;
        }

        let setting = match partition.topic.as_str() {
            TRANSACTION_STATE => "transaction.state.log.min.isr",
            SHARE_GROUP_STATE => "share.coordinator.state.topic.min.isr",
            _ => "min.insync.replicas",
        };
        let decision = match is_refused {
            true => Decision::refused(setting, minimum, now).instead(in_sync),
            false => Decision::allowed(setting, minimum, now).instead(2),
        };
        self.decided(partition, decision);
    }

    /// Notes an accepted timestamp in the future, which holds up retention and moves stream time.
    #[inline]
    pub(super) fn note_timestamp(&mut self, partition: &mut Partition, now: Now, timestamp: i64) {
        let ahead_ms = timestamp.saturating_sub(now.wall_ms);
        if ahead_ms > FAR_AHEAD_MS && partition.paces.timestamp.is_due(now.mono) {
            let limit = partition.log.config().message_timestamp_after_max_ms;
            self.decided(partition, Decision::allowed(AFTER_MAX, limit, now.mono).at_most(ahead_ms / 4));
        }
    }

    /// Notes the setting for which the log refused a batch, if it was one.
    pub(super) fn note_refusal(&mut self, partition: &Partition, now: Now, error: &AppendError) {
        let config = partition.log.config();
        let refused = |setting, limit: i64| Decision::refused(setting, limit, now.mono);
        let decision = match error {
            AppendError::TooLarge { size, .. } => {
                refused("max.message.bytes", config.max_message_bytes.into()).at_least(size * 2)
            }
            AppendError::LargerThanSegment { size, .. } => {
                refused("segment.bytes", config.segment_bytes.into()).at_least(size * 2)
            }
            AppendError::Records { errors } => match errors.first().map(|error| error.fault) {
                Some(RecordFault::NoKey) => {
                    Decision::refused("cleanup.policy", cleanup_policy(partition), now.mono).instead("delete")
                }
                Some(RecordFault::Timestamp { timestamp, latest, .. }) => {
                    let limit = match timestamp > latest {
                        true => refused(AFTER_MAX, config.message_timestamp_after_max_ms),
                        false => {
                            refused("message.timestamp.before.max.ms", config.message_timestamp_before_max_ms)
                        }
                    };
                    limit.at_least(timestamp.abs_diff(now.wall_ms).saturating_mul(2))
                }
                None => return,
            },
            _ => return,
        };
        self.decided(partition, decision);
    }

    /// Notes that the cleaner has removed records.
    pub(super) fn note_compaction(&mut self, partition: &Partition, now: Time) {
        if !trial_coordinator::is_internal(partition.topic.as_str()) {
            self.decided(
                partition,
                Decision::removed("cleanup.policy", cleanup_policy(partition), now).instead("delete"),
            );
        }

        // No tombstone is older than the monotonic clock.
        let retention_ms = partition.log.config().delete_retention_ms;
        if retention_ms.unsigned_abs() <= now.0 / 1_000_000 {
            self.decided(partition, Decision::removed("delete.retention.ms", retention_ms, now));
        }
    }
}

/// Returns the policy of a compacted partition.
fn cleanup_policy(partition: &Partition) -> &'static str {
    if partition.log.config().delete { "compact,delete" } else { "compact" }
}
