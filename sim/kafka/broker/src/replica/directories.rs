//! Places replicas in log directories and handles directory failures (JBOD, KIP-112).
//!
//! Any disk error takes the directory offline until the broker restarts, because a failed write leaves files
//! in an unknown state until recovery checks them. Its replicas return KAFKA_STORAGE_ERROR, and the broker
//! reports the directory id to the controller, which elects new leaders (KIP-858).

use trial_log::{LogReadError, UnifiedLog};
use trial_metadata::RESERVED_DIRECTORIES;
use trial_node::path_in;
use trial_node::{Disk, DiskError, NodeId, OpenError, TopicIdPartition, TraceEvent};
use trial_sorted::SortedSet;
use trial_wire::{ErrorCode, Uuid};

use super::checkpoints::Checkpoints;
use super::metadata::PartitionState;
use super::partition::{Partition, Watcher};
use super::{ChangeFlags, PendingWork, ReplicaContext, ReplicaManager, ReplicaOutput};

/// A log directory as found at startup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDirectory {
    /// The path on the node's disk; `""` is the root.
    pub path: String,
    /// The directory's identity, or the error that makes it unusable.
    pub found: Result<FoundDirectory, DiskError>,
}

/// A log directory's identity and shutdown state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundDirectory {
    /// `directory.id` of its `meta.properties` (KIP-858).
    pub id: Uuid,
    /// The previous broker epoch, if the shutdown was clean
    /// ([`trial_log::log_dir::take_clean_shutdown`]).
    pub clean_shutdown: Option<i64>,
}

/// One log directory.
#[derive(Clone, Debug)]
pub(super) struct Directory {
    pub path: String,
    /// Nil if `meta.properties` was unreadable.
    pub id: Uuid,
    pub online: bool,
    pub checkpoints: Checkpoints,
}

impl Directory {
    /// Reads the checkpoints. On failure, returns an offline directory and the error.
    pub fn open(disk: &mut dyn Disk, directory: LogDirectory) -> (Directory, Option<DiskError>) {
        let LogDirectory { path, found } = directory;
        let id = found.as_ref().map_or(Uuid::nil(), |found| found.id);
        let read = found.and_then(|found| {
            Checkpoints::read(disk, &path, found.clean_shutdown.is_some()).map_err(as_disk_error)
        });
        match read {
            Ok(checkpoints) => (Directory { path, id, online: true, checkpoints }, None),
            Err(error) => {
                (Directory { path, id, online: false, checkpoints: Checkpoints::default() }, Some(error))
            }
        }
    }
}

/// Converts an open error to a disk error. Corruption that a crash cannot explain also makes a directory
/// unusable.
pub(crate) fn as_disk_error(error: OpenError) -> DiskError {
    match error {
        OpenError::Disk(error) => error,
        OpenError::Corrupt { path, what } => DiskError::Corrupt { path, what },
        OpenError::Config { key: path, what } | OpenError::UnknownConfig { key: path, what } => {
            DiskError::Failed { path, what }
        }
    }
}

/// A log directory as an operator sees it.
#[derive(Clone, Debug)]
pub struct DirectoryView<'a> {
    /// The path on the node's disk; `""` is the root.
    pub path: &'a str,
    /// False if the directory has failed.
    pub online: bool,
    /// The logs stored in the directory.
    pub logs: Vec<(TopicIdPartition, &'a UnifiedLog)>,
}

/// The error for a partition this broker does not serve. `offline` lists the partitions in offline
/// directories.
pub(super) fn not_hosted(
    offline: &SortedSet<TopicIdPartition>,
    ctx: &ReplicaContext<'_>,
    tp: TopicIdPartition,
) -> ErrorCode {
    match ctx.metadata.partition(tp) {
        Some(_) => not_served(offline, tp),
        None => ErrorCode::UnknownTopicOrPartition,
    }
}

/// Like [`not_hosted`], for a partition known to exist or to have existed.
pub(super) fn not_served(offline: &SortedSet<TopicIdPartition>, tp: TopicIdPartition) -> ErrorCode {
    match offline.contains(&tp) {
        true => ErrorCode::KafkaStorageError,
        false => ErrorCode::NotLeaderOrFollower,
    }
}

impl PendingWork {
    /// Records a disk error. The directory goes offline at the end of the step, before any delayed operation
    /// completes.
    pub(super) fn directory_failed(&mut self, directory: usize, error: DiskError) {
        self.failed.push((directory, error));
    }

    /// Emits the trace event and output for a directory that went offline.
    pub(super) fn directory_is_offline(&mut self, directory: &Directory, error: DiskError) {
        let Directory { path, id, .. } = directory;
        self.trace(TraceEvent::LogDirOffline {
            directory: format!("/{path}"),
            is_full: error.is_full(),
            what: error.to_string(),
        });
        let error = Box::new(error);
        self.outputs.push_back(ReplicaOutput::DirectoryFailed { path: path.clone(), id: *id, error });
    }

    /// Maps a read error to an error code. A disk error also fails the directory.
    pub(super) fn read_failed(&mut self, directory: usize, error: LogReadError) -> ErrorCode {
        match error {
            LogReadError::OffsetOutOfRange { .. } => ErrorCode::OffsetOutOfRange,
            LogReadError::Corrupt(_) => ErrorCode::CorruptMessage,
            LogReadError::Disk(error) => {
                self.directory_failed(directory, error);
                ErrorCode::KafkaStorageError
            }
        }
    }
}

impl ReplicaManager {
    /// The ids of the online directories.
    pub fn online_directories(&self) -> Vec<Uuid> {
        self.directories.iter().filter(|directory| directory.online).map(|directory| directory.id).collect()
    }

    /// The indexes of the online directories.
    pub(super) fn online(&self) -> Vec<usize> {
        (0..self.directories.len()).filter(|index| self.directories[*index].online).collect()
    }

    /// All directories, in the order of `log.dirs`.
    pub fn directories(&self) -> impl Iterator<Item = DirectoryView<'_>> {
        self.directories.iter().enumerate().map(|(index, directory)| DirectoryView {
            path: &directory.path,
            online: directory.online,
            logs: self
                .partitions
                .iter()
                .filter(|(_, partition)| partition.directory == index)
                .map(|(tp, partition)| (*tp, &partition.log))
                .collect(),
        })
    }

    /// The error for a partition that this broker does not serve.
    pub(super) fn not_hosted(&self, ctx: &ReplicaContext<'_>, tp: TopicIdPartition) -> ErrorCode {
        not_hosted(&self.offline, ctx, tp)
    }

    /// Looks up a local replica, or returns the error for operations waiting on it.
    pub(super) fn served(&self, tp: TopicIdPartition) -> Result<&Partition, ErrorCode> {
        self.partitions.get(&tp).map(Box::as_ref).ok_or_else(|| not_served(&self.offline, tp))
    }

    /// Chooses a replica's directory. Returns `None` if the replica may be in an offline directory.
    ///
    /// Prefers a directory that already holds the log, then the one assigned in the metadata. It falls back
    /// to the emptiest directory in two cases:
    /// - All configured directories are online, so the assigned one is certainly gone.
    /// - The replica is unassigned and new. An older one may have been placed just before a crash, without
    ///   the controller knowing.
    pub(super) fn directory_for(
        &self,
        tp: TopicIdPartition,
        topic: &str,
        state: &PartitionState<'_>,
    ) -> Option<usize> {
        let assigned = self.assigned_directory(state);
        let online = |directory: &Directory| directory.online;
        let is_assigned = |directory: &Directory| directory.id == assigned;
        let name = trial_log::log_dir::partition_folder("", topic, tp.partition);
        // Ignore logs of an earlier topic with the same name.
        let has_log = |directory: &Directory| {
            let owner = directory.checkpoints.folders.get(&path_in(&directory.path, &name));
            owner.is_some_and(|owner| owner.is_none_or(|owner| owner == tp.topic_id))
        };
        let find = |wanted: &dyn Fn(&Directory) -> bool| {
            self.directories.iter().position(|directory| online(directory) && wanted(directory))
        };

        find(&|directory| is_assigned(directory) && has_log(directory))
            .or_else(|| find(&has_log))
            .or_else(|| find(&is_assigned))
            .or_else(|| {
                let all_online = self.directories.iter().all(online);
                // If this replica's log mattered, the broker going down would have bumped the partition
                // epoch.
                let is_new = self.loaded || state.partition_epoch == 0;
                (all_online || (is_new && assigned.as_u128() < RESERVED_DIRECTORIES))
                    .then(|| self.emptiest_directory())
                    .flatten()
            })
    }

    /// The directory the metadata assigns to this replica, or nil if unassigned.
    pub(super) fn assigned_directory(&self, state: &PartitionState<'_>) -> Uuid {
        let slot = state.replicas.iter().position(|id| *id == self.node_id);
        slot.and_then(|slot| state.directories.get(slot).copied()).unwrap_or_default()
    }

    /// The online directory with the fewest partitions. Ties go to the first.
    fn emptiest_directory(&self) -> Option<usize> {
        let online = self.directories.iter().enumerate().filter(|(_, directory)| directory.online);
        let count = |index: usize, directory: &Directory| {
            let hosted = self.partitions.values().filter(|partition| partition.directory == index).count();
            hosted + directory.checkpoints.folders.len()
        };
        // Skip the count for a single directory; it would slow down every partition creation.
        match self.directories.len() {
            1 => online.map(|(index, _)| index).next(),
            _ => online.min_by_key(|(index, directory)| count(*index, directory)).map(|(index, _)| index),
        }
    }

    /// Takes every directory with a recorded error offline.
    pub(super) fn take_failed_offline(&mut self, ctx: &mut ReplicaContext<'_>) {
        if self.after.failed.is_empty() {
            return;
        }
        for (index, error) in std::mem::take(&mut self.after.failed) {
            self.take_offline(ctx, index, error);
        }
    }

    /// Takes a directory offline and stops its replicas.
    pub(super) fn take_offline(&mut self, ctx: &mut ReplicaContext<'_>, index: usize, error: DiskError) {
        let directory = &mut self.directories[index];
        if !std::mem::replace(&mut directory.online, false) {
            return;
        }
        directory.checkpoints = Checkpoints::default();
        self.after.directory_is_offline(directory, error);
        let there = self.partitions.iter().filter(|(_, partition)| partition.directory == index);
        let there: Vec<TopicIdPartition> = there.map(|(tp, _)| *tp).collect();
        for tp in there {
            let changed = self.partitions.get(&tp).is_some_and(|it| it.changed_in == self.after.generation);
            if let Some(partition) = self.take_partition(tp) {
                // Keep a changed leader for observers, since its committed records are still in its files.
                // Followers promise nothing.
                match changed && partition.is_leader() {
                    true => self.lost.push(partition),
                    false => partition.log.abandon(ctx.disk),
                }
            }
            self.offline.insert(tp);
        }
    }

    /// Removes a replica from memory but keeps its files. Operations waiting on it fail at the end of the
    /// step.
    pub(super) fn drop_partition(&mut self, ctx: &mut ReplicaContext<'_>, tp: TopicIdPartition) {
        if let Some(partition) = self.take_partition(tp) {
            partition.log.abandon(ctx.disk);
        }
    }

    fn take_partition(&mut self, tp: TopicIdPartition) -> Option<Partition> {
        let mut partition = self.remove_partition(tp)?;
        self.stop_fetching(partition.leader, tp);
        if partition.is_leader() {
            self.leadership_changed(tp, None);
        }
        self.after.note(
            &mut partition,
            &mut self.sessions,
            ChangeFlags { role: true, ..ChangeFlags::default() },
        );
        // Sessions must register again, since the replica may be recreated before their next fetch.
        for Watcher { key, slot, .. } in partition.watchers.drain(..) {
            if let Some(session) = self.sessions.get_mut(key) {
                session.partitions[slot].watching = false;
            }
        }
        Some(*partition)
    }

    /// Returns true if `replicas` includes this broker.
    pub(super) fn is_replica(&self, replicas: &[NodeId]) -> bool {
        replicas.contains(&self.node_id)
    }
}
