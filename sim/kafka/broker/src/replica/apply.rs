//! Applies metadata changes to local replicas: creates, deletes and reconfigures them, and makes them leaders
//! or followers.

use std::cell::OnceCell;

use trial_log::{LogConfig, LogOpen, Tiering, TimestampType, UnifiedLog, log_dir};
use trial_metadata::config::{BrokerConfig, TopicConfig};
use trial_node::{
    KafkaFault, KnownBug, LeaderEpoch, NodeId, Offset, OpenError, TopicIdPartition, TopicPartition,
    TraceEvent,
};
use trial_sorted::SortedMap;
use trial_wire::{Compression, TopicName, Uuid};

use super::directories::{Directory, as_disk_error};
use super::metadata::PartitionState;
use super::partition::{Partition, RoleChange, Throttled};
use super::throttle::is_listed;
use super::{ChangeFlags, MetadataChanges, ReplicaContext, ReplicaManager, ReplicaOutput};

impl ReplicaManager {
    /// Applies `changes`; `ctx.metadata` must already include them. At startup, `changes` lists every
    /// partition.
    pub fn apply(&mut self, ctx: &mut ReplicaContext<'_>, changes: &MetadataChanges) {
        if self.stopped {
            return;
        }

        // Deleted topics go first, because a new topic of the same name needs their folders.
        for topic_id in &changes.deleted_topics {
            for tp in self.partitions.keys_of(*topic_id) {
                self.tier.purge(&self.partitions[&tp]);
                self.delete(ctx, tp);
            }
        }

        let outdated = self.raise_min_isr(ctx, changes);
        for of_topic in changes.partitions.chunk_by(|one, next| one.topic_id == next.topic_id) {
            let config = OnceCell::new();
            for tp in of_topic {
                match ctx.metadata.partition(*tp) {
                    Some(state) if self.is_replica(state.replicas) => self.host(ctx, *tp, &state, &config),
                    _ => self.delete(ctx, *tp),
                }
            }
        }

        for (tp, min_isr, high_watermark) in outdated {
            if let Some(partition) = self.partitions.get(&tp)
                && partition.log.high_watermark() > high_watermark
            {
                self.after.met(KafkaFault::MinIsrRaised, partition, || {
                    format!(
                        "leader {} committed records with too few replicas before it applied \
                         min.insync.replicas={min_isr}",
                        partition.leader
                    )
                });
                // Kafka answers the waiting writes at once, so it judges them by the old minimum too.
                self.settle(ctx);
            }
        }

        for topic_id in &changes.configured_topics {
            self.configure(ctx, *topic_id);
        }
        // `__remote_log_metadata` may be new, or have new leaders.
        self.tier.is_woken |= self.config.remote_storage_system_enable;

        self.settle(ctx);
    }

    /// Finds the replicas whose ISR falls below a `min.insync.replicas` that `changes` also raises. Returns those
    /// that keep the old minimum for now, each with the new minimum and its high watermark.
    fn raise_min_isr(
        &mut self,
        ctx: &ReplicaContext<'_>,
        changes: &MetadataChanges,
    ) -> Vec<(TopicIdPartition, usize, Offset)> {
        let mut outdated = Vec::new();
        let configured =
            changes.partitions.iter().filter(|tp| changes.configured_topics.contains(&tp.topic_id));
        for tp in configured.filter(|tp| ctx.metadata.has_eligible_leaders(**tp)) {
            let Some(partition) = self.partitions.get_mut(tp) else { continue };
            let min_isr = ctx.metadata.topic_config(tp.topic_id).min_insync_replicas;
            if min_isr <= partition.min_insync_replicas {
                continue;
            }
            if partition.applies_min_isr_first() {
                partition.min_insync_replicas = min_isr;
            } else {
                outdated.push((*tp, min_isr, partition.log.high_watermark()));
            }
        }
        outdated
    }

    /// Deletes stray replicas: folders of partitions this broker no longer hosts. Call once, after the broker
    /// first catches up with the metadata log.
    pub fn remove_strays(&mut self, ctx: &mut ReplicaContext<'_>) {
        self.loaded = true;
        self.tier.is_woken |= self.config.remote_storage_system_enable;
        for directory in self.online() {
            let folders = std::mem::take(&mut self.directories[directory].checkpoints.folders);
            for folder in folders.into_keys() {
                let deleted = log_dir::delete_partition(ctx.disk, &folder);
                self.fail_on_error(directory, deleted);
            }
        }
        self.settle(ctx);
    }

    /// Drops all pending work after the logs have been closed.
    pub(super) fn stop(&mut self) {
        self.stopped = true;
        self.requests = Vec::new();
        self.fetchers = SortedMap::new();
        self.alter_partition = super::AlterPartitionQueue::default();
        self.lagging = Vec::new();
        self.timers = super::Deadlines::default();
        self.fetch_waits = super::Deadlines::default();
        self.produces = super::Purgatory::new();
        self.commits = super::Purgatory::new();
        self.deletions = super::Purgatory::new();
        self.verifications = super::Verifications::default();
        self.tier = super::Tier::new();
        self.remote_fetches = SortedMap::new();
        self.remote_lookups = SortedMap::new();
    }

    fn host(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        state: &PartitionState<'_>,
        config: &OnceCell<TopicConfig>,
    ) {
        if !self.partitions.contains_key(&tp) {
            if self.offline.contains(&tp) {
                return;
            }
            let Some(topic) = ctx.metadata.topic_name(tp.topic_id) else { return };
            let Some(directory) = self.directory_for(tp, topic.as_str(), state) else {
                self.offline.insert(tp);
                return;
            };
            self.note_directory(tp, state, self.directories[directory].id);
            let config = config.get_or_init(|| ctx.metadata.topic_config(tp.topic_id));
            match self.open_log(ctx, tp, topic.clone(), config, directory) {
                Ok(partition) => self.insert_partition(partition),
                Err(error) => {
                    // Go offline immediately so that no other replica is opened in this directory.
                    self.take_offline(ctx, directory, as_disk_error(error));
                    self.offline.insert(tp);
                    return;
                }
            }
        }
        if state.leader == self.node_id {
            self.lead(ctx, tp, state);
        } else {
            self.follow(ctx, tp, state);
        }
    }

    fn lead(&mut self, ctx: &mut ReplicaContext<'_>, tp: TopicIdPartition, state: &PartitionState<'_>) {
        let partition_ctx = self.partition_context(ctx);
        let Some(partition) = self.partitions.get_mut(&tp) else { return };
        let old_leader = partition.leader;
        let change = match partition.become_leader(ctx.disk, state, partition_ctx) {
            Ok(Some(change)) => change,
            Ok(None) => return,
            Err(error) => return self.after.directory_failed(partition.directory, error),
        };

        partition.report_stall(partition_ctx, &mut self.after);
        let start = partition.log.log_start_offset();
        if let Some(deleted_to) = partition.forgotten_start.take().filter(|to| start < *to) {
            self.after.met(KafkaFault::DeletedRecordsReturn, partition, || {
                format!(
                    "records before offset {deleted_to} were deleted, but after a crash the log starts \
                     at {start}"
                )
            });
        }

        if change.new_epoch {
            self.after.trace(TraceEvent::PartitionLeader {
                tp: TopicPartition { topic: partition.topic.clone(), partition: tp.partition },
                leader_epoch: state.leader_epoch,
                log_end_offset: partition.log.log_end_offset(),
            });
            self.leadership_changed(tp, Some(state.leader_epoch));
        }

        self.role_changed(ctx, tp, change);
        // Recheck pending DeleteRecords requests, which must not wait for a dead follower.
        self.after.acknowledged.push(tp);
        self.stop_fetching(old_leader, tp);
        self.trace_isr(tp, change.isr);
        self.watch_lag(ctx.now.mono, tp);
    }

    fn follow(&mut self, ctx: &mut ReplicaContext<'_>, tp: TopicIdPartition, state: &PartitionState<'_>) {
        let Some(partition) = self.partitions.get_mut(&tp) else { return };
        let old_leader = partition.leader;
        let Some(change) = partition.become_follower(state) else { return };
        if change.new_epoch {
            self.after.trace(TraceEvent::PartitionFollower {
                tp: TopicPartition { topic: partition.topic.clone(), partition: tp.partition },
                leader_epoch: state.leader_epoch,
                leader: state.leader,
            });
        }
        if change.lost_leadership {
            self.leadership_changed(tp, None);
        }
        self.role_changed(ctx, tp, change);
        if change.new_epoch {
            self.stop_fetching(old_leader, tp);
            if state.leader != NodeId::NONE {
                if self.config.behavior.has_bug(KnownBug::TruncateToWatermark)
                    && let Some(partition) = self.partitions.get(&tp)
                {
                    self.truncate(ctx, tp, partition.log.high_watermark());
                }
                self.start_fetching(state.leader, tp);
            }
        }
    }

    pub(super) fn leadership_changed(&mut self, tp: TopicIdPartition, leader_epoch: Option<LeaderEpoch>) {
        self.after.outputs.push_back(ReplicaOutput::Leadership { tp, leader_epoch });
    }

    fn role_changed(&mut self, ctx: &ReplicaContext<'_>, tp: TopicIdPartition, change: RoleChange) {
        let Some(partition) = self.partitions.get_mut(&tp) else { return };
        if change.new_epoch {
            self.tier.watch(partition);
        }
        let flags = ChangeFlags {
            high_watermark: change.high_watermark_moved,
            role: change.new_epoch || change.lost_leadership,
            isr: change.isr.is_some(),
            ..ChangeFlags::default()
        };
        self.after.note(partition, &mut self.sessions, flags);
        if change.high_watermark_moved {
            self.high_watermark_moved(ctx.now.mono);
        }
    }

    /// Opens a replica's log. A folder of the same name that belongs to an older topic of that name is
    /// deleted first.
    fn open_log(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        topic: TopicName,
        topic_config: &TopicConfig,
        directory: usize,
    ) -> Result<Partition, OpenError> {
        let Directory { path, checkpoints, .. } = &mut self.directories[directory];
        let folder = log_dir::partition_folder(path, &topic, tp.partition);
        let key = (topic.as_str().to_owned(), tp.partition);
        let recovery_point = checkpoints.recovery_points.get(&key).copied().unwrap_or(Offset::ZERO);
        let found = match checkpoints.folders.remove(&folder) {
            Some(Some(owner)) if owner != tp.topic_id => {
                log_dir::delete_partition(ctx.disk, &folder)?;
                false
            }
            found => found.is_some(),
        };
        if !found && checkpoints.has(&key) {
            // The checkpoint belongs to an earlier topic with the same name.
            checkpoints.forget(&key);
        }

        let checkpointed = |file: &log_dir::OffsetCheckpoint| file.get(&key).copied().unwrap_or(Offset::ZERO);
        let options = LogOpen {
            config: log_config(&self.config, topic_config),
            clean_shutdown: checkpoints.clean_shutdown
                != self.config.behavior.has_bug(KnownBug::RecoveryReversed),
            recovery_point: checkpointed(&checkpoints.recovery_points),
            log_start_offset: checkpointed(&checkpoints.log_starts),
            high_watermark: checkpointed(&checkpoints.high_watermarks),
        };
        let (mut log, report) = UnifiedLog::open(ctx.disk, &folder, options, ctx.now.wall_ms)?;

        let others =
            ctx.metadata.partition(tp).is_some_and(|state| state.isr.iter().any(|id| *id != self.node_id));
        if report.lost_epochs && others {
            // Another ISR member has the full log. Refetch it all, so this replica never leads with its start
            // missing.
            log.truncate_fully_and_start_at(ctx.disk, Offset::ZERO)?;
        }

        for repair in report.repairs {
            self.after.trace(TraceEvent::Recovered { path: repair.path, what: repair.what });
        }

        checkpoints.recovery_point_moved(recovery_point, log.recovery_point());
        log.set_cleaned_to(checkpointed(&checkpoints.cleaned_to));
        log.share_config(&mut self.recent_log_config);
        log.assign_topic_id(ctx.disk, tp.topic_id)?;

        let mut partition = Partition::new(tp, topic, directory, log, topic_config.min_insync_replicas);
        partition.throttled = throttled(topic_config, tp, self.node_id);
        partition.forgotten_start = report.forgotten_start;
        Ok(partition)
    }

    fn configure(&mut self, ctx: &mut ReplicaContext<'_>, topic_id: Uuid) {
        let topic_config = ctx.metadata.topic_config(topic_id);
        let config = log_config(&self.config, &topic_config);
        let partition_ctx = self.partition_context(ctx);
        let mut moved = false;
        for tp in self.partitions.keys_of(topic_id) {
            let partition = self.partitions.get_mut(&tp).expect("it was just listed");
            if partition.log.config().tiering != config.tiering {
                if config.tiering.is_none() {
                    self.tier.purge(partition);
                    partition.last_tiered = Offset::UNKNOWN;
                    if let Err(error) = partition.log.forget_remote(ctx.disk) {
                        self.after.directory_failed(partition.directory, error);
                    }
                }
                partition.log.set_config(config);
                self.tier.watch(partition);
                let flags = ChangeFlags { high_watermark: true, ..ChangeFlags::default() };
                self.after.note(partition, &mut self.sessions, flags);
            }
            partition.log.set_config(config);
            partition.log.share_config(&mut self.recent_log_config);
            partition.min_insync_replicas = topic_config.min_insync_replicas;
            partition.throttled = throttled(&topic_config, partition.id, partition_ctx.me);
            // Lowering `min.insync.replicas` can let the high watermark advance.
            if partition.maybe_increment_high_watermark(partition_ctx) {
                moved = true;
                let flags = ChangeFlags { high_watermark: true, ..ChangeFlags::default() };
                self.after.note(partition, &mut self.sessions, flags);
            }
        }
        if moved {
            self.high_watermark_moved(ctx.now.mono);
        }
    }

    fn delete(&mut self, ctx: &mut ReplicaContext<'_>, tp: TopicIdPartition) {
        // Files in an offline directory are cleaned up at the next startup.
        self.offline.remove(&tp);
        let Some(partition) = self.partitions.get(&tp) else { return };
        let directory = partition.directory;
        let topic = partition.topic.clone();
        let folder = partition.log.folder().to_owned();
        self.drop_partition(ctx, tp);
        self.directories[directory].checkpoints.partition_deleted(topic.as_str(), tp.partition);
        let deleted = log_dir::delete_partition(ctx.disk, &folder);
        self.fail_on_error(directory, deleted);
    }
}

/// Looks this broker's replica up in the topic's lists of throttled replicas (KIP-73).
fn throttled(topic: &TopicConfig, tp: TopicIdPartition, me: NodeId) -> Throttled {
    Throttled {
        leader: is_listed(&topic.leader_replication_throttled_replicas, tp.partition, me),
        follower: is_listed(&topic.follower_replication_throttled_replicas, tp.partition, me),
    }
}

/// The codec and level that the leader recompresses with; `None` for `compression.type=producer`.
fn compression(topic: &TopicConfig) -> Option<(Compression, i32)> {
    let codec = Compression::from_name(&topic.compression_type)?;
    let level = match codec {
        Compression::None | Compression::Snappy => codec.default_level(),
        Compression::Gzip => topic.compression_gzip_level,
        Compression::Lz4 => topic.compression_lz4_level,
        Compression::Zstd => topic.compression_zstd_level,
    };
    Some((codec, level))
}

fn log_config(broker: &BrokerConfig, topic: &TopicConfig) -> LogConfig {
    let has_policy = |policy| topic.cleanup_policy.iter().any(|item| item == policy);

    let [local_retention_bytes, local_retention_ms] = topic.local_retention();
    let tiering =
        Tiering { uploads: !topic.remote_log_copy_disable, local_retention_bytes, local_retention_ms };
    LogConfig {
        behavior: broker.behavior,
        tiering: topic.remote_storage_enable.then_some(tiering),
        segment_bytes: match topic.internal_segment_bytes {
            0 => topic.segment_bytes,
            internal => internal,
        },
        segment_ms: topic.segment_ms,
        segment_jitter_ms: topic.segment_jitter_ms,
        segment_index_bytes: topic.segment_index_bytes,
        index_interval_bytes: topic.index_interval_bytes,
        max_message_bytes: topic.max_message_bytes,
        flush_messages: topic.flush_messages,
        message_timestamp_before_max_ms: topic.message_timestamp_before_max_ms,
        message_timestamp_after_max_ms: topic.message_timestamp_after_max_ms,
        retention_ms: topic.retention_ms,
        retention_bytes: topic.retention_bytes,
        file_delete_delay_ms: topic.file_delete_delay_ms,
        min_compaction_lag_ms: topic.min_compaction_lag_ms,
        max_compaction_lag_ms: topic.max_compaction_lag_ms,
        delete_retention_ms: topic.delete_retention_ms,
        message_timestamp_type: match topic.message_timestamp_type.as_str() {
            "LogAppendTime" => TimestampType::LogAppendTime,
            _ => TimestampType::CreateTime,
        },
        compression: compression(topic),
        // No check of a tiered topic sees a broker default that would make it compacted.
        compact: has_policy("compact") && !topic.remote_storage_enable,
        delete: has_policy("delete") || topic.remote_storage_enable,
        min_cleanable_dirty_ratio: topic.min_cleanable_dirty_ratio.0,
        transaction_partition_verification: broker.transaction_partition_verification_enable
            && !broker.behavior.has_bug(KnownBug::UnverifiedWrite)
            && !broker.behavior.has_bug(KnownBug::StaleVerification),
        producer_id_expiration_ms: i64::try_from(broker.producer_id_expiration.as_millis())
            .unwrap_or(i64::MAX),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_and_the_config_tables_agree_on_defaults() {
        assert_eq!(log_config(&BrokerConfig::default(), &TopicConfig::default()), LogConfig::default());
    }
}
