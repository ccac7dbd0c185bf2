//! Shows observers the state behind a broker's answers about its partitions.

use std::collections::VecDeque;

use trial_log::UnifiedLog;
use trial_metadata::MetadataImage;
use trial_metadata::config::TopicConfig;
use trial_node::{ConnId, LeaderEpoch, NodeId, Offset, Time, TopicIdPartition};
use trial_wire::{TopicName, Uuid};

use super::fetch_session::FetchSession;
pub use super::fetcher::inspect::{FetchPhase, FetcherStatus};
use super::isr::Leadership;
use super::partition::{Partition, Role};
use super::{ReplicaManager, RequestPurpose};
use crate::Broker;
use crate::channel::ChannelPurpose;
use crate::shutdown::Phase;

/// Read access to a broker's replica manager.
#[derive(Clone, Copy)]
pub struct Inspector<'a> {
    broker: &'a Broker,
    manager: &'a ReplicaManager,
}

/// Read access to one replica.
#[derive(Clone, Copy)]
pub struct InspectedReplica<'a> {
    partition: &'a Partition,
    manager: &'a ReplicaManager,
}

/// The role and the offsets of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// The partition.
    pub tp: TopicIdPartition,
    /// The place of its directory in `log.dirs`.
    pub directory: usize,
    /// True if this broker leads it.
    pub leads: bool,
    /// The leader, or [`NodeId::NONE`].
    pub leader: NodeId,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch.
    pub partition_epoch: i32,
    /// The log start offset.
    pub start: Offset,
    /// The log end offset.
    pub end: Offset,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The last stable offset.
    pub last_stable_offset: Offset,
    /// The `min.insync.replicas` that it goes by.
    pub min_insync_replicas: usize,
    /// True if the leader has proposed an ISR, and does not know the outcome.
    pub proposes: bool,
    /// True if a proposal awaits the controller's answer. It may be one of an earlier epoch.
    pub is_queued: bool,
}

/// A leader's knowledge of a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerStatus {
    /// The follower.
    pub id: NodeId,
    /// Its log start offset, or −1.
    pub start: Offset,
    /// Its log end offset, or −1.
    pub end: Offset,
    /// The broker epoch of its last fetch.
    pub broker_epoch: Option<i64>,
    /// The time of its last fetch.
    pub last_fetch: Option<Time>,
    /// The leader's log end offset at that time.
    pub leader_end_then: Offset,
    /// The last time at which it had all of the leader's records.
    pub caught_up: Option<Time>,
}

/// A session in the fetch session cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionStatus {
    /// The session id.
    pub id: i32,
    /// The follower that it belongs to, if any.
    pub replica: Option<NodeId>,
    /// The number of its partitions.
    pub size: usize,
    /// The time of its first request.
    pub created: Time,
    /// The time of its last request.
    pub last_used: Time,
}

/// A log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DirectoryStatus {
    /// Its id.
    pub id: Uuid,
    /// False once it has failed.
    pub online: bool,
}

/// A count that the broker keeps, beside what it should equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tally {
    /// The things counted.
    pub what: &'static str,
    /// The number that the broker keeps.
    pub kept: usize,
    /// The number that it needs.
    pub needed: usize,
}

/// A replication throttle: its limit in bytes per second, and the start and the bytes of each sample.
pub type ThrottleStatus<'a> = (u64, &'a VecDeque<(Time, u64)>);

impl Broker {
    /// Gives read access to the replica manager.
    pub fn inspect_replicas(&self) -> Inspector<'_> {
        Inspector { broker: self, manager: &self.replicas }
    }
}

impl<'a> Inspector<'a> {
    /// Returns true from the loading of the replicas until the broker stops.
    pub fn is_running(self) -> bool {
        self.broker.caught_up && !self.manager.stopped && self.broker.phase != Phase::Halted
    }

    /// The epoch of the broker's registration.
    pub fn broker_epoch(self) -> i64 {
        self.manager.broker_epoch
    }

    /// The metadata that the broker has applied.
    pub fn image(self) -> &'a MetadataImage {
        &self.broker.published.image
    }

    /// The offset after the last metadata record that it has applied.
    pub fn metadata_offset(self) -> Offset {
        self.broker.published.next_offset
    }

    /// Resolves a topic's configs from the metadata.
    pub fn topic_config(self, topic: &TopicName) -> TopicConfig {
        TopicConfig::resolve(&self.broker.static_config, self.image(), self.manager.node_id, topic)
    }

    /// Returns true if a request on this connection would be served at once, and without a login or ACLs.
    pub fn serves_at_once(self, conn: ConnId) -> bool {
        let connections = &self.broker.connections;
        connections.port_if_idle(conn) == Some(crate::BROKER_PORT) && connections.session(conn).is_none()
    }

    /// The correlation id of the request that is being served on a connection.
    pub fn serving(self, conn: ConnId) -> Option<i32> {
        self.broker.connections.serving(conn)
    }

    /// The leader to which a fetcher's connection leads, and the id of its oldest unanswered request.
    pub fn fetcher_on(self, conn: ConnId) -> Option<(NodeId, Option<u64>)> {
        let (channel, tag) = self.broker.channels.oldest_on(conn)?;
        (channel.purpose == ChannelPurpose::Fetcher).then_some((channel.node, tag))
    }

    /// The replicas, ordered by partition.
    pub fn replicas(self) -> impl ExactSizeIterator<Item = InspectedReplica<'a>> {
        self.manager
            .partitions
            .values()
            .map(move |partition| InspectedReplica { partition, manager: self.manager })
    }

    /// One replica.
    pub fn replica(self, tp: TopicIdPartition) -> Option<InspectedReplica<'a>> {
        Some(InspectedReplica { partition: self.manager.partitions.get(&tp)?, manager: self.manager })
    }

    /// The directories, in the order of `log.dirs`.
    pub fn directories(self) -> impl Iterator<Item = DirectoryStatus> {
        self.manager.directories.iter().map(|it| DirectoryStatus { id: it.id, online: it.online })
    }

    /// The folders found at the start that no replica has claimed: the directory, the path and the topic id.
    pub fn unclaimed_folders(self) -> impl Iterator<Item = (usize, &'a str, Option<Uuid>)> {
        self.manager.directories.iter().enumerate().flat_map(|(place, directory)| {
            directory.checkpoints.folders.iter().map(move |(path, owner)| (place, path.as_str(), *owner))
        })
    }

    /// Returns true if the broker still means to tell the controller a replica's directory.
    pub fn reports_directory(self, tp: TopicIdPartition) -> bool {
        let queue = &self.manager.assignments;
        [&queue.waiting, &queue.in_flight, &queue.refused].iter().any(|it| it.contains_key(&tp))
    }

    /// The cached fetch sessions, by id.
    pub fn sessions(self) -> impl Iterator<Item = SessionStatus> {
        self.manager.sessions.sessions.values().filter(|it| it.id() != 0).map(|it| SessionStatus {
            id: it.id(),
            replica: it.params.replica,
            size: it.partitions.len(),
            created: it.created,
            last_used: it.last_used,
        })
    }

    /// The fetchers, by leader.
    pub fn fetchers(self) -> impl Iterator<Item = FetcherStatus> {
        self.manager.fetchers.iter().map(|(leader, fetcher)| fetcher.status(*leader))
    }

    /// The partitions of one fetcher.
    pub fn fetched_from(self, leader: NodeId) -> impl Iterator<Item = (TopicIdPartition, FetchPhase)> {
        self.manager.fetchers.get(&leader).into_iter().flat_map(|fetcher| fetcher.phases())
    }

    /// The throttle for what this broker sends to followers.
    pub fn leader_throttle(self) -> ThrottleStatus<'a> {
        (self.manager.leader_throttle.limit, &self.manager.leader_throttle.samples)
    }

    /// The throttle for what this broker fetches.
    pub fn follower_throttle(self) -> ThrottleStatus<'a> {
        (self.manager.follower_throttle.limit, &self.manager.follower_throttle.samples)
    }

    /// Counts the state that requests leave behind.
    pub fn tallies(self) -> [Tally; 8] {
        let manager = self.manager;
        let sessions = || manager.sessions.sessions.values().map(Box::as_ref);
        let watched =
            |it: &FetchSession| it.partitions.iter().filter(|(_, at)| it.partitions[*at].watching).count();
        let sent = |purpose| manager.requests.iter().filter(|(_, it)| *it == purpose).count();
        let proposals = &manager.alter_partition;
        let assignments = &manager.assignments;
        let has_assignments = !assignments.waiting.is_empty() && !assignments.failed;

        let tally = |what, kept, needed| Tally { what, kept, needed };
        [
            tally(
                "fetch sessions",
                sessions().count(),
                sessions().filter(|it| it.id() != 0 || it.waiting.is_some()).count(),
            ),
            tally("taken slots of the session cache", manager.sessions.cached, self.sessions().count()),
            tally(
                "timers of fetches",
                manager.fetch_waits.iter().count(),
                sessions().filter(|it| it.waiting.is_some()).count(),
            ),
            tally(
                "watchers of partitions",
                manager.partitions.values().map(|it| it.watchers.len()).sum(),
                sessions().map(watched).sum(),
            ),
            tally(
                "requests of fetchers",
                manager.requests.iter().filter(|(_, it)| matches!(it, RequestPurpose::Fetcher(_))).count(),
                self.fetchers().filter(|it| it.in_flight.is_some()).count(),
            ),
            tally(
                "AlterPartition requests",
                sent(RequestPurpose::AlterPartition),
                usize::from(!proposals.unanswered.is_empty() && !proposals.backing_off),
            ),
            tally(
                "AssignReplicasToDirs requests",
                sent(RequestPurpose::AssignReplicasToDirs),
                usize::from(has_assignments || !assignments.in_flight.is_empty()),
            ),
            tally("unclaimed folders", self.unclaimed_folders().count(), 0),
        ]
    }
}

impl<'a> InspectedReplica<'a> {
    /// The role and the offsets.
    #[inline]
    pub fn status(self) -> ReplicaStatus {
        let Partition { id, directory, leader, leader_epoch, partition_epoch, log, .. } = self.partition;
        ReplicaStatus {
            tp: *id,
            directory: *directory,
            leads: self.leadership().is_some(),
            leader: *leader,
            leader_epoch: *leader_epoch,
            partition_epoch: *partition_epoch,
            start: log.log_start_offset(),
            end: log.log_end_offset(),
            high_watermark: log.high_watermark(),
            last_stable_offset: log.last_stable_offset(),
            min_insync_replicas: self.partition.min_insync_replicas,
            proposes: self.leadership().is_some_and(|it| it.isr.pending.is_some()),
            is_queued: self.manager.alter_partition.unanswered.contains_key(id),
        }
    }

    /// The log.
    pub fn log(self) -> &'a UnifiedLog {
        &self.partition.log
    }

    /// The ISR that the controller has confirmed; empty on a follower.
    pub fn isr(self) -> &'a [NodeId] {
        self.leadership().map_or(&[], |it| &it.isr.committed)
    }

    /// The members of the proposed ISR; empty if there is none.
    pub fn proposed_isr(self) -> impl Iterator<Item = NodeId> {
        let pending = self.leadership().and_then(|it| it.isr.pending.as_ref());
        pending.into_iter().flat_map(|(proposal, _)| &proposal.isr).map(|(id, _)| *id)
    }

    /// The offset at which the leader's epoch began; −1 on a follower.
    pub fn epoch_start(self) -> Offset {
        self.leadership().map_or(Offset::UNKNOWN, |it| it.epoch_start_offset)
    }

    /// The followers; none on a follower.
    #[inline]
    pub fn followers(self) -> impl Iterator<Item = FollowerStatus> {
        self.leadership().map_or(&[][..], |it| &it.remotes).iter().map(|remote| FollowerStatus {
            id: remote.id,
            start: remote.log_start_offset,
            end: remote.log_end_offset,
            broker_epoch: remote.broker_epoch,
            last_fetch: remote.last_fetch,
            leader_end_then: remote.last_fetch_leader_log_end_offset,
            caught_up: remote.last_caught_up,
        })
    }

    /// Returns whether the replica is throttled as a leader, and as a follower.
    pub fn throttled(self) -> (bool, bool) {
        (self.partition.throttled.leader, self.partition.throttled.follower)
    }

    #[inline]
    fn leadership(self) -> Option<&'a Leadership> {
        match &self.partition.role {
            Role::Leader(leadership) => Some(leadership),
            Role::Follower => None,
        }
    }
}
