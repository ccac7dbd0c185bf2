//! The partition leader's part of share groups (KIP-932): it hands out records, and remembers who holds them.
//!
//! - [`requests`] serves ShareFetch and ShareAcknowledge, within the [`sessions`] of members.
//! - [`fetch`] lets a ShareFetch wait, and reads its records.
//! - [`partition`] is the state machine of one group on one partition; [`hosted`] loads and drives these.
//! - [`persister`] talks to share coordinators, and [`dead_letters`] to dead letter queues (KIP-1191).
//!
//! Architecture invariant: locks live only in the leader's memory. An acknowledgement holds once the share
//! coordinator has logged it.
//!
//! 1. A ShareFetch opens or continues the member's session. The first fetch of a partition reads its state
//!    from the share coordinator. If no start offset is stored, `share.auto.offset.reset` chooses one.
//! 2. The fetch waits until a partition has records and room for locks. The high watermark, a moving start
//!    offset and an expired lock wake it.
//! 3. The leader reads from the first available record, acquires what the member asked for, and returns the
//!    batches that hold it. Acquisitions are never stored.
//! 4. An acknowledgement changes the states in memory, and goes to the share coordinator. Until that answers,
//!    nobody can acquire the records. If the write fails, they return to their member, or become available if
//!    the lock has run out. The end of a session releases records in the same way.
//! 5. An expired lock frees its records at once; the write follows.
//! 6. With a dead letter queue, rejected and exhausted records are stored as archiving. The leader produces
//!    their letters, and archives them whether or not that succeeded. A new leader repeats this for records
//!    that are still archiving, so letters can come twice.
//! 7. After a write, the start offset moves past the finished records at the front. The next write stores it.
//!
//! A new leader finds holes in the stored state where its predecessor had handed out locks, and delivers
//! those records as if they were new. Its first read makes the share coordinator refuse the old leader's
//! writes. A share partition is dropped when its broker stops leading, when a write is fenced, or when a
//! connection ends and the group has no session left on the broker.
//!
//! Requests to share coordinators and dead letter queues always cross a connection, even to the same broker.
//! Each gets five attempts within about 30 seconds.
//!
//! Kafka keeps a state and a timer per offset. Trial keeps runs of equal records and one timer per share
//! partition, so its writes have fewer, longer ranges. It also finds the share coordinator without a request,
//! and charges only a response's records to `consumer_byte_rate`.

mod dead_letters;
mod fetch;
mod gauges;
mod hosted;
mod partition;
mod persister;
mod requests;
mod responses;
mod retries;
mod sessions;

use std::collections::VecDeque;

use trial_metadata::MetadataDelta;
use trial_metadata::config::ShareGroupConfig;
use trial_metadata::feature::SHARE_VERSION_FEATURE;
use trial_node::{ConnId, Deadlines, Io, Now, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;

use crate::Broker;
use crate::replica::ShareOutput;
use dead_letters::DeadLetterQueues;
pub use gauges::{DeadLetterCounts, ShareGauges, SharePartitionGauges};
use hosted::{Hosted, HostedId, StateCall};
use partition::Rules;
use persister::Persister;
pub(crate) use persister::StateCaller;
use requests::ShareRequest;
pub(crate) use responses::refusal;
use sessions::Sessions;

/// The level of `share.version` that brings dead letter queues.
const DEAD_LETTER_LEVEL: i16 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    /// The fetch on this connection has waited long enough.
    Fetch(ConnId),
    /// A lock may have expired.
    Locks(HostedId),
    /// A job for a dead letter queue has backed off, or waited long enough for the object store.
    DeadLetters(u64),
}

/// The receiver of records from the object store.
#[derive(Clone, Copy, Debug)]
enum RemoteReader {
    Fetch(ConnId),
    DeadLetters(u64),
}

/// All that a broker keeps for the share groups that read from it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Shares {
    sessions: Sessions,
    /// The requests in progress. A connection has at most one.
    requests: SortedMap<ConnId, ShareRequest>,
    /// The share partitions, including fenced ones that still have work under way.
    hosted: SortedMap<HostedId, Hosted>,
    /// The share partitions that are not fenced, by partition and group.
    current: SortedMap<(TopicIdPartition, StrBytes), HostedId>,
    /// The share partitions whose waiting fetches are to be retried.
    woken: VecDeque<HostedId>,
    /// The start offsets that this broker has chosen and not stored. They serve only to report a fault of Kafka.
    unstored_starts: SortedMap<(TopicIdPartition, StrBytes), i64>,
    state_calls: SortedMap<u64, StateCall>,
    remote_reads: SortedMap<u64, RemoteReader>,
    /// The configs of the groups that have sessions, parsed.
    configs: SortedMap<StrBytes, ShareGroupConfig>,
    /// The level of `share.version` at the last change of the metadata.
    level: i16,
    timers: Deadlines<Timer>,
    persister: Persister,
    dead_letters: DeadLetterQueues,
    evictions: u64,
    acknowledged: [u64; 5],
}

impl Shares {
    /// The next timer deadline, or [`Time::MAX`] if there is none.
    pub fn deadline(&self) -> Time {
        self.timers.next().unwrap_or(Time::MAX).min(self.persister.deadline())
    }

    pub fn has_queued_dead_letters(&self) -> bool {
        self.dead_letters.has_queued()
    }

    /// Returns true if no work is ready. Dead letters may still be queued behind a request in flight.
    pub fn is_idle(&self) -> bool {
        self.woken.is_empty() && self.persister.is_idle() && self.dead_letters.is_idle()
    }

    /// The current share partitions of all groups on `tp`.
    fn on_partition(&self, tp: TopicIdPartition) -> Vec<HostedId> {
        let of_partition =
            self.current.range((tp, StrBytes::new())..).take_while(|((other, _), _)| *other == tp);
        of_partition.map(|(_, id)| *id).collect()
    }
}

impl Broker {
    /// Does the work that earlier calls have queued.
    pub(crate) fn drive_shares(&mut self, now: Now, io: &mut Io<'_>) {
        while let Some(conn) = self.connections.next_ended() {
            self.share_connection_ended(now, io, conn);
        }
        if self.shares.is_idle() && !self.shares.has_queued_dead_letters() {
            return;
        }

        while let Some(id) = self.shares.woken.pop_front() {
            self.retry_share_fetches(now, io, id);
        }
        self.drive_dead_letters(now, io);
        self.drive_persister(now, io);
    }

    pub(crate) fn share_timeout(&mut self, now: Now, io: &mut Io<'_>) {
        self.shares.persister.timeout(now.mono);
        while let Some(timer) = self.shares.timers.pop(now.mono) {
            match timer {
                Timer::Fetch(conn) => self.end_share_fetch(now, io, conn),
                Timer::Locks(id) => self.expire_share_locks(now, io, id),
                Timer::DeadLetters(job) => self.dead_letter_timeout(job),
            }
        }
    }

    /// Handles news from the replica manager.
    pub(crate) fn share_output(&mut self, now: Now, io: &mut Io<'_>, output: ShareOutput) {
        match output {
            ShareOutput::Readable(tp) => self.shares.woken.extend(self.shares.on_partition(tp)),
            ShareOutput::Read { id, result } => match self.shares.remote_reads.remove(&id) {
                Some(RemoteReader::Fetch(conn)) => self.share_fetch_read_remotely(now, io, conn, id, result),
                Some(RemoteReader::DeadLetters(job)) => self.originals_read(job, result.ok()),
                None => {}
            },
        }
    }

    /// Fences the share partitions of a partition that this broker no longer leads.
    pub(crate) fn share_leadership_lost(&mut self, tp: TopicIdPartition) {
        for id in self.shares.on_partition(tp) {
            self.shares.fence(id);
        }
    }

    /// Follows changes of configs and of `share.version`.
    pub(crate) fn share_metadata_changed(&mut self, delta: &MetadataDelta) {
        let level = self.share_version();
        if std::mem::replace(&mut self.shares.level, level) == level && delta.configs.is_empty() {
            return;
        }
        self.shares.configs.clear();
        let is_enabled = level > 0;
        if !is_enabled {
            self.shares.sessions = Sessions::default();
        }

        for id in Vec::from_iter(self.shares.current.values().copied()) {
            let rules = self.share_rules(&self.shares.hosted[&id].group.clone());
            if let Some(partition) = self.shares.active(id) {
                partition.rules = rules;
            }
            if !is_enabled {
                self.shares.fence(id);
            }
        }
    }

    fn share_version(&self) -> i16 {
        self.published.image.features().get(SHARE_VERSION_FEATURE.as_bytes()).copied().unwrap_or(0)
    }

    fn share_config(&mut self, group: &StrBytes) -> &ShareGroupConfig {
        self.shares.configs.entry(group.clone()).or_insert_with(|| self.published.share_config(group))
    }

    fn share_rules(&mut self, group: &StrBytes) -> Rules {
        let behavior = self.config.behavior;
        let supports_dead_letters = self.share_version() >= DEAD_LETTER_LEVEL;
        let config = self.share_config(group);
        Rules {
            behavior,
            lock_duration: config.record_lock_duration,
            delivery_limit: i16::try_from(config.delivery_count_limit).expect("validated to fit"),
            locks_max: config.partition_max_record_locks.into(),
            may_renew: config.renew_acknowledge_enable,
            has_dead_letters: supports_dead_letters && config.dlq_topic.is_some(),
        }
    }
}
