//! Cross-checks the broker's wall clock, which Kafka trusts blindly.
//!
//! There are two witnesses: the broker's own clock at startup, and the controller's when the broker caught up.
//! The monotonic clock carries both forward. A broker that starts with a wrong clock and is the controller
//! itself has no way to tell. Nor can any broker tell which of two clocks is the wrong one.

use trial_log::TimestampType;
use trial_node::{KafkaFault, Now, Offset, Time};

use super::partition::Partition;
use super::{PendingWork, ReplicaManager};

/// Clocks that differ by no more than this agree.
const TOLERANCE_MS: i64 = 1_000;

/// The wall-clock time of the broker's start according to each witness, in ms since the Unix epoch.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClockWitnesses {
    started: Time,
    own: i64,
    controller: i64,
}

impl ClockWitnesses {
    pub fn new(now: Now) -> ClockWitnesses {
        ClockWitnesses { started: now.mono, own: now.wall_ms, controller: now.wall_ms }
    }

    /// The wall-clock time by which a replica's records expire. `start_at` returns the start that retention
    /// would give the log at a time.
    pub fn expiry_time(
        &self,
        now: Now,
        partition: &Partition,
        after: &mut PendingWork,
        start_at: impl Fn(i64) -> Option<Offset>,
    ) -> i64 {
        let ahead_ms = self.ahead_ms(now);
        let earliest = now.wall_ms.saturating_sub(ahead_ms);
        let log = &partition.log;
        if ahead_ms == 0 || start_at(earliest) == start_at(now.wall_ms) {
            return now.wall_ms;
        }
        if !log.config().behavior.has(KafkaFault::ClockAhead) {
            return earliest;
        }
        after.met(KafkaFault::ClockAhead, partition, || {
            format!(
                "records expired on a broker whose clock is {} s ahead of an earlier reading of its own or \
                 the controller's",
                ahead_ms / 1_000
            )
        });
        now.wall_ms
    }

    /// The wall-clock time for appending a client's batch whose newest record has `timestamp`.
    #[inline]
    pub fn append_time(
        &self,
        now: Now,
        partition: &Partition,
        after: &mut PendingWork,
        timestamp: i64,
    ) -> i64 {
        let config = partition.log.config();
        let required = timestamp.saturating_sub(config.message_timestamp_after_max_ms);
        if required <= now.wall_ms || config.message_timestamp_type != TimestampType::CreateTime {
            return now.wall_ms;
        }

        let latest = self.own.max(self.controller).saturating_add(self.uptime_ms(now.mono));
        let behind_ms = latest.saturating_sub(now.wall_ms);
        if behind_ms <= TOLERANCE_MS || latest < required || !partition.is_leader() {
            return now.wall_ms;
        }

        if !config.behavior.has(KafkaFault::ClockBehind) {
            return latest;
        }

        after.met(KafkaFault::ClockBehind, partition, || {
            format!(
                "leader {} rejects records as too new; its clock is {} s behind an earlier reading of its own \
                 or the controller's",
                partition.leader,
                behind_ms / 1_000
            )
        });
        now.wall_ms
    }

    fn ahead_ms(&self, now: Now) -> i64 {
        let earliest = self.own.min(self.controller).saturating_add(self.uptime_ms(now.mono));
        let ahead_ms = now.wall_ms.saturating_sub(earliest);
        if ahead_ms > TOLERANCE_MS { ahead_ms } else { 0 }
    }

    fn uptime_ms(&self, now: Time) -> i64 {
        i64::try_from(now.since(self.started).as_millis()).unwrap_or(i64::MAX)
    }
}

impl ReplicaManager {
    /// How far the wall clock is ahead of the earlier witness, or 0 if it is not.
    pub fn clock_ahead_ms(&self, now: Now) -> i64 {
        self.clock.ahead_ms(now)
    }

    /// Takes note of a reading of the controller's wall clock from some time between the broker's start and `now`.
    pub fn compare_clock(&mut self, now: Time, timestamp: i64) {
        let clock = &mut self.clock;
        clock.controller = clock.own.clamp(timestamp.saturating_sub(clock.uptime_ms(now)), timestamp);
    }
}
