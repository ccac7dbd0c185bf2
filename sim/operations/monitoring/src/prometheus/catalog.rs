//! Every metric that Trial exports, under the name that the usual exporters give it.
//!
//! To add a metric, put its name here, its value in a file beside this one, and its MBean in `naming/beans.rs`.

/// The way a metric's values behave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Gauge,
    /// Grows until the process restarts. The name ends in `_total`.
    Counter,
    /// A counter that OpenMetrics cannot declare as one: its name lacks `_total`, or is taken without it.
    Count,
    /// Seconds since the start of the run, which each output shifts to its own clock.
    Timestamp,
}

macro_rules! metrics {
    ($($variant:ident: $kind:ident $name:literal $help:literal;)*) => {
        /// A metric family.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Metric {
            $(#[doc = $help] $variant,)*
        }

        impl Metric {
            /// Every metric.
            pub const ALL: &[Metric] = &[$(Metric::$variant),*];
        }

        const ENTRIES: &[Entry] = &[$(Entry { kind: Kind::$kind, name: $name, help: $help }),*];
    };
}

struct Entry {
    kind: Kind,
    name: &'static str,
    help: &'static str,
}

impl Metric {
    /// The name in Prometheus.
    pub fn name(self) -> &'static str {
        ENTRIES[self as usize].name
    }

    /// A short description.
    pub fn help(self) -> &'static str {
        ENTRIES[self as usize].help
    }

    pub(crate) fn named(name: &str) -> Option<Metric> {
        Metric::ALL.iter().copied().find(|metric| metric.name() == name)
    }

    pub(super) fn kind(self) -> Kind {
        ENTRIES[self as usize].kind
    }

    /// Returns true if the metric comes from Kubernetes.
    pub(crate) fn needs_kubernetes(self) -> bool {
        self.name().starts_with("container_") || self.name().starts_with("kube")
    }
}

metrics! {
    Up: Gauge "up"
        "1 if the target answered the scrape. Prometheus adds it.";
    BrokerState: Gauge "kafka_server_kafkaserver_brokerstate"
        "1 starting, 2 recovering, 3 running, 6 and 7 shutting down.";
    StartTime: Timestamp "process_start_time_seconds"
        "The time at which the process started.";
    Leaders: Gauge "kafka_server_replicamanager_leadercount"
        "Partitions that the broker leads.";
    Replicas: Gauge "kafka_server_replicamanager_partitioncount"
        "Replicas on the broker.";
    UnderReplicated: Gauge "kafka_server_replicamanager_underreplicatedpartitions"
        "Led partitions with replicas outside the ISR.";
    UnderMinIsr: Gauge "kafka_server_replicamanager_underminisrpartitioncount"
        "Led partitions with an ISR below min.insync.replicas.";
    AtMinIsr: Gauge "kafka_server_replicamanager_atminisrpartitioncount"
        "Led partitions with an ISR of exactly min.insync.replicas.";
    Reassigning: Gauge "kafka_server_replicamanager_reassigningpartitions"
        "Led partitions that are being reassigned.";
    ProducerIds: Gauge "kafka_server_replicamanager_produceridcount"
        "Producer ids that the broker remembers, summed over its replicas.";
    OfflineReplicas: Gauge "kafka_server_replicamanager_offlinereplicacount"
        "Replicas in offline log directories.";
    IsrShrinks: Counter "kafka_server_replicamanager_isrshrinks_total"
        "ISR shrinks that the leader asked for. Fencing a broker is not one.";
    IsrExpands: Counter "kafka_server_replicamanager_isrexpands_total"
        "ISR expansions.";
    FollowerLag: Gauge "kafka_server_replicafetchermanager_maxlag"
        "The most records by which a follower on this broker trailed at its last fetch.";
    Purgatory: Gauge "kafka_server_delayedoperationpurgatory_purgatorysize"
        "Waiting requests, by delayedOperation.";
    OfflineLogDirs: Gauge "kafka_log_logmanager_offlinelogdirectorycount"
        "Offline log directories.";
    Connections: Gauge "kafka_server_socket_server_metrics_connection_count"
        "Open connections, by listener.";
    HandlersIdle: Gauge "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent"
        "Idle share of the request handlers since the start, 0 to 1.";
    HandlersIdleTime: Count "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_count"
        "Idle time of the average request handler, in ns.";
    HandlersIdleTimeTotal: Count "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_count_total"
        "The same, as the JMX exporter names it since 1.0.";
    NetworkIdle: Gauge "kafka_network_socketserver_networkprocessoravgidle_percent"
        "Recent idle share of the network threads, 0 to 1.";
    NetworkIdleAlias: Gauge "kafka_network_socketserver_networkprocessoravgidlepercent"
        "The same, as the JMX exporter's example rules name it.";
    MessagesIn: Counter "kafka_server_brokertopicmetrics_messagesin_total"
        "Records appended for producers, by topic and in total.";
    BytesIn: Counter "kafka_server_brokertopicmetrics_bytesin_total"
        "Bytes appended for producers, by topic and in total.";
    BytesOut: Counter "kafka_server_brokertopicmetrics_bytesout_total"
        "Bytes sent to consumers, by topic and in total.";
    BytesRejected: Counter "kafka_server_brokertopicmetrics_bytesrejected_total"
        "Bytes of batches that were too large, by topic and in total.";
    Produces: Counter "kafka_server_brokertopicmetrics_totalproducerequests_total"
        "Partitions in Produce requests, by topic and in total.";
    FailedProduces: Counter "kafka_server_brokertopicmetrics_failedproducerequests_total"
        "Appends that failed, other than for stale metadata, size or a failed disk.";
    Fetches: Counter "kafka_server_brokertopicmetrics_totalfetchrequests_total"
        "Partitions in Fetch responses, by topic and in total.";
    FailedFetches: Counter "kafka_server_brokertopicmetrics_failedfetchrequests_total"
        "Reads that failed unexpectedly, by topic and in total.";
    RemoteCopyBytes: Counter "kafka_server_brokertopicmetrics_remotecopybytes_total"
        "Bytes of uploaded segments, by tiered topic and in total.";
    RemoteCopyRequests: Counter "kafka_server_brokertopicmetrics_remotecopyrequests_total"
        "Attempts to upload a segment, by tiered topic and in total.";
    RemoteCopyErrors: Counter "kafka_server_brokertopicmetrics_remotecopyerrors_total"
        "Failed uploads, by tiered topic and in total.";
    RemoteFetchBytes: Counter "kafka_server_brokertopicmetrics_remotefetchbytes_total"
        "Bytes read from the object store for consumers, by tiered topic and in total.";
    RemoteFetchRequests: Counter "kafka_server_brokertopicmetrics_remotefetchrequests_total"
        "Remote reads for consumers, by tiered topic and in total.";
    RemoteFetchErrors: Counter "kafka_server_brokertopicmetrics_remotefetcherrors_total"
        "Failed remote reads, by tiered topic and in total.";
    RemoteDeleteRequests: Counter "kafka_server_brokertopicmetrics_remotedeleterequests_total"
        "Attempts to delete a remote segment, by tiered topic and in total.";
    RemoteDeleteErrors: Counter "kafka_server_brokertopicmetrics_remotedeleteerrors_total"
        "Failed deletions of remote segments, by tiered topic and in total.";
    BuildRemoteLogAuxStateRequests: Counter "kafka_server_brokertopicmetrics_buildremotelogauxstaterequests_total"
        "Attempts of followers to start from the object store, by tiered topic and in total.";
    BuildRemoteLogAuxStateErrors: Counter "kafka_server_brokertopicmetrics_buildremotelogauxstateerrors_total"
        "Failed starts from the object store, by tiered topic and in total.";
    RemoteCopyLagBytes: Gauge "kafka_server_brokertopicmetrics_remotecopylagbytes"
        "Bytes in closed segments that are not uploaded, by tiered topic and in total.";
    RemoteCopyLagSegments: Gauge "kafka_server_brokertopicmetrics_remotecopylagsegments"
        "Closed segments that are not uploaded, by tiered topic and in total.";
    RemoteDeleteLagBytes: Gauge "kafka_server_brokertopicmetrics_remotedeletelagbytes"
        "Bytes in remote segments that are due to be deleted, by tiered topic and in total.";
    RemoteDeleteLagSegments: Gauge "kafka_server_brokertopicmetrics_remotedeletelagsegments"
        "Remote segments that are due to be deleted, by tiered topic and in total.";
    RemoteLogSizeBytes: Gauge "kafka_server_brokertopicmetrics_remotelogsizebytes"
        "Bytes in the remote segments of led partitions, by tiered topic and in total.";
    RemoteLogMetadataCount: Gauge "kafka_server_brokertopicmetrics_remotelogmetadatacount"
        "Remote segments of led partitions, by tiered topic and in total.";
    RemoteReadQueue: Gauge "org_apache_kafka_storage_internals_log_remotestoragethreadpool_remotelogreadertaskqueuesize"
        "Remote reads that wait for a thread. Only with tiered storage.";
    ShareGroups: Gauge "kafka_server_group_coordinator_metrics_share_group_count"
        "Share groups that the broker coordinates, by state. From Kafka 4.2 on.";
    ShareSessions: Gauge "kafka_server_sharesessioncache_sharesessionscount"
        "Open share sessions.";
    ShareSessionPartitions: Gauge "kafka_server_sharesessioncache_sharepartitionscount"
        "Partitions in those sessions.";
    ShareSessionEvictions: Counter "kafka_server_sharesessioncache_sharesessionevictions_total"
        "Share sessions that ended with their connections.";
    ShareAcknowledgements: Counter "kafka_server_sharegroupmetrics_recordacknowledgements_total"
        "Records that members of share groups acknowledged, by type.";
    ShareInFlightRecords: Gauge "kafka_server_sharepartitionmetrics_inflightmessagecount"
        "Records from a share partition's start offset to the last one delivered.";
    ShareInFlightBatches: Gauge "kafka_server_sharepartitionmetrics_inflightbatchcount"
        "Batches of those records.";
    ShareLockTimeouts: Counter "kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total"
        "Records whose locks expired, by share partition.";
    ShareDeadLetters: Counter "kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total"
        "Records written to a share group's dead letter queue.";
    ShareDeadLetterProduces: Counter "kafka_server_sharegroupmetrics_deadletterqueuetotalproducerequests_total"
        "Writes to that queue.";
    ShareDeadLetterFailures: Counter "kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total"
        "Writes to that queue that failed.";
    ReplicationIn: Counter "kafka_server_brokertopicmetrics_replicationbytesin_total"
        "Bytes fetched from leaders.";
    ReplicationOut: Counter "kafka_server_brokertopicmetrics_replicationbytesout_total"
        "Bytes sent to followers.";
    Requests: Counter "kafka_network_requestmetrics_requests_total"
        "Completed requests, by request and version.";
    Errors: Counter "kafka_network_requestmetrics_errors_total"
        "Error codes in responses, by request and error.";
    TotalTime: Gauge "kafka_network_requestmetrics_totaltimems"
        "Time from arrival to response, by request and quantile.";
    QueueTime: Gauge "kafka_network_requestmetrics_requestqueuetimems"
        "Time spent waiting for a handler.";
    LocalTime: Gauge "kafka_network_requestmetrics_localtimems"
        "Time spent in the handler.";
    RemoteTime: Gauge "kafka_network_requestmetrics_remotetimems"
        "Time spent waiting for followers, records or group members.";
    ThrottleTime: Gauge "kafka_network_requestmetrics_throttletimems"
        "Time for which the client was throttled.";
    TimedRequests: Count "kafka_network_requestmetrics_totaltimems_count"
        "Completed requests, by request.";
    TimedRequestsTotal: Count "kafka_network_requestmetrics_totaltimems_count_total"
        "The same, as the JMX exporter names it since 1.0.";
    Groups: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroups"
        "Classic groups that the broker coordinates.";
    GroupsStable: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsstable"
        "Classic groups that are stable.";
    GroupsEmpty: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsempty"
        "Classic groups without members.";
    GroupsRebalancing: Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance"
        "Classic groups in either phase of a rebalance.";
    Offsets: Gauge "kafka_coordinator_group_groupmetadatamanager_numoffsets"
        "Committed offsets that the broker holds.";
    ClassicRebalances: Count "kafka_server_group_coordinator_metrics_group_completed_rebalance_count"
        "Rebalances of classic groups.";
    ConsumerRebalances: Count "kafka_server_group_coordinator_metrics_consumer_group_rebalance_count"
        "Rebalances of KIP-848 groups.";
    LogSize: Gauge "kafka_log_log_size"
        "Bytes in a replica's log.";
    LogStart: Gauge "kafka_log_log_logstartoffset"
        "A replica's log start offset.";
    LogEnd: Gauge "kafka_log_log_logendoffset"
        "A replica's log end offset.";
    LogSegments: Gauge "kafka_log_log_numlogsegments"
        "Segments in a replica's log.";
    ReplicaCount: Gauge "kafka_cluster_partition_replicascount"
        "The replication factor on the leader, 0 on followers.";
    ReplicaIsr: Gauge "kafka_cluster_partition_insyncreplicascount"
        "The size of the ISR on the leader, 0 on followers.";
    ReplicaUnderReplicated: Gauge "kafka_cluster_partition_underreplicated"
        "1 on the leader of an under-replicated partition.";
    ReplicaUnderMinIsr: Gauge "kafka_cluster_partition_underminisr"
        "1 on the leader of a partition below min.insync.replicas.";
    ReplicaAtMinIsr: Gauge "kafka_cluster_partition_atminisr"
        "1 on the leader of a partition at min.insync.replicas.";
    StableOffsetLag: Gauge "kafka_cluster_partition_laststableoffsetlag"
        "Records between the last stable offset and the high watermark.";
    ActiveController: Gauge "kafka_controller_kafkacontroller_activecontrollercount"
        "1 on the active controller.";
    OfflinePartitions: Gauge "kafka_controller_kafkacontroller_offlinepartitionscount"
        "Partitions without a leader. Every controller reports it.";
    Imbalance: Gauge "kafka_controller_kafkacontroller_preferredreplicaimbalancecount"
        "Partitions that their preferred leader does not lead.";
    ActiveBrokers: Gauge "kafka_controller_kafkacontroller_activebrokercount"
        "Registered brokers that are not fenced.";
    FencedBrokers: Gauge "kafka_controller_kafkacontroller_fencedbrokercount"
        "Fenced brokers.";
    GlobalTopics: Gauge "kafka_controller_kafkacontroller_globaltopiccount"
        "Topics in the cluster.";
    GlobalPartitions: Gauge "kafka_controller_kafkacontroller_globalpartitioncount"
        "Partitions in the cluster.";
    UncleanElections: Counter "kafka_controller_controllerstats_uncleanleaderelections_total"
        "Unclean leader elections.";
    RaftState: Gauge "kafka_server_raftmetrics_current_state"
        "1, with the node's role in the quorum as current_state.";
    RaftLeader: Gauge "kafka_server_raftmetrics_current_leader"
        "The quorum's leader, or -1.";
    RaftVote: Gauge "kafka_server_raftmetrics_current_vote"
        "The node's vote in this epoch, or -1.";
    RaftEpoch: Gauge "kafka_server_raftmetrics_current_epoch"
        "The quorum's epoch.";
    RaftHighWatermark: Gauge "kafka_server_raftmetrics_high_watermark"
        "The metadata log's high watermark, or -1.";
    RaftLogEnd: Gauge "kafka_server_raftmetrics_log_end_offset"
        "The metadata log's end offset.";
    MetadataApplied: Gauge "kafka_server_brokermetadatametrics_last_applied_record_offset"
        "The last metadata record that the broker applied.";
    Brokers: Gauge "kafka_brokers"
        "Brokers that clients are told about.";
    BrokerInfo: Gauge "kafka_broker_info"
        "1 for each such broker, with its id and address.";
    TopicPartitions: Gauge "kafka_topic_partitions"
        "Partitions of a topic.";
    PartitionReplicas: Gauge "kafka_topic_partition_replicas"
        "Replicas of a partition.";
    PartitionIsr: Gauge "kafka_topic_partition_in_sync_replica"
        "The size of a partition's ISR.";
    PartitionLeader: Gauge "kafka_topic_partition_leader"
        "The id of a partition's leader.";
    PartitionPreferred: Gauge "kafka_topic_partition_leader_is_preferred"
        "1 if the preferred leader leads.";
    PartitionUnderReplicated: Gauge "kafka_topic_partition_under_replicated_partition"
        "1 if a replica is outside the ISR.";
    PartitionEnd: Gauge "kafka_topic_partition_current_offset"
        "The high watermark. Absent while the leader does not answer.";
    PartitionStart: Gauge "kafka_topic_partition_oldest_offset"
        "The leader's log start offset.";
    Members: Gauge "kafka_consumergroup_members"
        "Members of a group.";
    Committed: Gauge "kafka_consumergroup_current_offset"
        "A group's committed offset in a partition.";
    CommittedSum: Gauge "kafka_consumergroup_current_offset_sum"
        "The sum of a group's committed offsets in a topic.";
    Lag: Gauge "kafka_consumergroup_lag"
        "Records between a group's committed offset and the high watermark.";
    LagSum: Gauge "kafka_consumergroup_lag_sum"
        "The sum of a group's lag in a topic.";
    GroupLag: Gauge "kafka_consumergroup_group_lag"
        "Lag in records, as kafka-lag-exporter names it.";
    GroupLagSeconds: Gauge "kafka_consumergroup_group_lag_seconds"
        "Estimated age of the oldest uncommitted record in a partition.";
    GroupLagMax: Gauge "kafka_consumergroup_group_max_lag"
        "A group's highest lag in records.";
    GroupLagSecondsMax: Gauge "kafka_consumergroup_group_max_lag_seconds"
        "A group's highest lag in seconds.";
    ShareLag: Gauge "kafka_sharegroup_lag"
        "Records below the high watermark that a share group has not finished.";
    ShareLagSum: Gauge "kafka_sharegroup_lag_sum"
        "The sum of a share group's lag in a topic.";
    ContainerSeen: Timestamp "container_last_seen"
        "The current time, while the container runs.";
    ContainerCpu: Counter "container_cpu_usage_seconds_total"
        "CPU time, which is zero without machine costs.";
    ContainerRestarts: Counter "kube_pod_container_status_restarts_total"
        "Starts of the process after its first.";
    ContainerRunning: Gauge "kube_pod_container_status_running"
        "1 while the process exists.";
    ContainerReady: Gauge "kube_pod_container_status_ready"
        "1 while the node serves.";
    VolumeCapacity: Gauge "kubelet_volume_stats_capacity_bytes"
        "100 GiB, machine.disk_size, or the capacity that a disk_full fault sets.";
    VolumeUsed: Gauge "kubelet_volume_stats_used_bytes"
        "Bytes in the replicas' logs.";
    VolumeAvailable: Gauge "kubelet_volume_stats_available_bytes"
        "Capacity that is not used.";
    WorkerConnectors: Gauge "kafka_connect_worker_connector_count"
        "Connectors that run on the worker.";
    WorkerTasks: Gauge "kafka_connect_worker_task_count"
        "Tasks that run on the worker.";
    TasksTotal: Gauge "kafka_connect_worker_connector_total_task_count"
        "A connector's tasks on the worker.";
    TasksRunning: Gauge "kafka_connect_worker_connector_running_task_count"
        "A connector's running tasks on the worker.";
    TasksPaused: Gauge "kafka_connect_worker_connector_paused_task_count"
        "A connector's paused tasks on the worker.";
    TasksFailed: Gauge "kafka_connect_worker_connector_failed_task_count"
        "A connector's failed tasks on the worker.";
    TasksUnassigned: Gauge "kafka_connect_worker_connector_unassigned_task_count"
        "A connector's tasks on the worker that start or stop.";
    WorkerRebalances: Counter "kafka_connect_worker_rebalance_completed_rebalances_total"
        "Rebalances that the worker has completed.";
    WorkerEpoch: Gauge "kafka_connect_worker_rebalance_epoch"
        "The generation of the workers' group.";
    WorkerRebalancing: Gauge "kafka_connect_worker_rebalance_rebalancing"
        "1 while the worker rebalances.";
    WorkerSinceRebalance: Gauge "kafka_connect_worker_rebalance_time_since_last_rebalance_ms"
        "The time since the worker's last rebalance.";
    ConnectorStatus: Gauge "kafka_connect_connector_status"
        "1, with a connector's state as status.";
    TaskStatus: Gauge "kafka_connect_connector_task_status"
        "1, with a task's state as status.";
    TaskBatchMax: Gauge "kafka_connect_connector_task_batch_size_max"
        "Records in a task's largest batch since its start.";
    TaskCommitTimeMax: Gauge "kafka_connect_connector_task_offset_commit_max_time_ms"
        "A task's longest offset commit since its start.";
    TaskCommitsFailed: Gauge "kafka_connect_connector_task_offset_commit_failure_percentage"
        "The share of a task's offset commits that failed since its start, 0 to 1.";
    TaskCommitsDone: Gauge "kafka_connect_connector_task_offset_commit_success_percentage"
        "The share of a task's offset commits that succeeded since its start, 0 to 1.";
    SourcePolled: Counter "kafka_connect_source_task_source_record_poll_total"
        "Records that a source task has yielded.";
    SourcePollRate: Gauge "kafka_connect_source_task_source_record_poll_rate"
        "Records that a source task yields per second.";
    SourceWritten: Counter "kafka_connect_source_task_source_record_write_total"
        "Records of a source task that Kafka has acknowledged.";
    SourceWriteRate: Gauge "kafka_connect_source_task_source_record_write_rate"
        "Records of a source task that Kafka acknowledges per second.";
    SourceActive: Gauge "kafka_connect_source_task_source_record_active_count"
        "Records of a source task that are on their way to Kafka.";
    SinkRead: Counter "kafka_connect_sink_task_sink_record_read_total"
        "Records read for a sink task.";
    SinkReadRate: Gauge "kafka_connect_sink_task_sink_record_read_rate"
        "Records read for a sink task per second.";
    SinkSent: Counter "kafka_connect_sink_task_sink_record_send_total"
        "Records given to a sink task, after transforms.";
    SinkSendRate: Gauge "kafka_connect_sink_task_sink_record_send_rate"
        "Records given to a sink task per second.";
    SinkActive: Gauge "kafka_connect_sink_task_sink_record_active_count"
        "Records read for a sink task whose offsets are not committed.";
    SinkPartitions: Gauge "kafka_connect_sink_task_partition_count"
        "Partitions assigned to a sink task.";
    SinkCommits: Counter "kafka_connect_sink_task_offset_commit_completion_total"
        "Offset commits of a sink task that were completed.";
    TaskFailures: Gauge "kafka_connect_task_error_total_record_failures"
        "Failed attempts to convert or transform a record.";
    TaskErrors: Gauge "kafka_connect_task_error_total_record_errors"
        "Records that a task could not process.";
    TaskSkipped: Gauge "kafka_connect_task_error_total_records_skipped"
        "Records skipped under errors.tolerance=all.";
    TaskRetries: Gauge "kafka_connect_task_error_total_retries"
        "Attempts that a task has repeated.";
    TaskLogged: Gauge "kafka_connect_task_error_total_errors_logged"
        "Errors logged under errors.log.enable.";
    DeadLetters: Gauge "kafka_connect_task_error_deadletterqueue_produce_requests"
        "Records sent to the dead letter queue.";
    DeadLettersFailed: Gauge "kafka_connect_task_error_deadletterqueue_produce_failures"
        "Records that the dead letter queue did not take.";
    MirroredRecords: Gauge "kafka_connect_mirror_mirrorsourceconnector_record_count"
        "Records copied to a partition.";
    MirroredRecordRate: Gauge "kafka_connect_mirror_mirrorsourceconnector_record_rate"
        "Records copied to a partition per second.";
    MirroredBytes: Gauge "kafka_connect_mirror_mirrorsourceconnector_byte_count"
        "Bytes copied to a partition.";
    MirroredByteRate: Gauge "kafka_connect_mirror_mirrorsourceconnector_byte_rate"
        "Bytes copied to a partition per second.";
    RecordAge: Gauge "kafka_connect_mirror_mirrorsourceconnector_record_age_ms"
        "The age of a record when the mirror reads it, for the last record.";
    RecordAgeMax: Gauge "kafka_connect_mirror_mirrorsourceconnector_record_age_ms_max"
        "The age of a record when the mirror reads it: the recent maximum.";
    RecordAgeMin: Gauge "kafka_connect_mirror_mirrorsourceconnector_record_age_ms_min"
        "The age of a record when the mirror reads it: the recent minimum.";
    RecordAgeMean: Gauge "kafka_connect_mirror_mirrorsourceconnector_record_age_ms_avg"
        "The age of a record when the mirror reads it: the recent mean.";
    ReplicationLatency: Gauge "kafka_connect_mirror_mirrorsourceconnector_replication_latency_ms"
        "The age of a record when its copy is acknowledged, for the last record.";
    ReplicationLatencyMax: Gauge "kafka_connect_mirror_mirrorsourceconnector_replication_latency_ms_max"
        "The age of a record when its copy is acknowledged: the recent maximum.";
    ReplicationLatencyMin: Gauge "kafka_connect_mirror_mirrorsourceconnector_replication_latency_ms_min"
        "The age of a record when its copy is acknowledged: the recent minimum.";
    ReplicationLatencyMean: Gauge "kafka_connect_mirror_mirrorsourceconnector_replication_latency_ms_avg"
        "The age of a record when its copy is acknowledged: the recent mean.";
    CheckpointLatency: Gauge "kafka_connect_mirror_mirrorcheckpointconnector_checkpoint_latency_ms"
        "The time to write a group's checkpoint, for the last record.";
    CheckpointLatencyMax: Gauge "kafka_connect_mirror_mirrorcheckpointconnector_checkpoint_latency_ms_max"
        "The time to write a group's checkpoint: the recent maximum.";
    CheckpointLatencyMin: Gauge "kafka_connect_mirror_mirrorcheckpointconnector_checkpoint_latency_ms_min"
        "The time to write a group's checkpoint: the recent minimum.";
    CheckpointLatencyMean: Gauge "kafka_connect_mirror_mirrorcheckpointconnector_checkpoint_latency_ms_avg"
        "The time to write a group's checkpoint: the recent mean.";
}
