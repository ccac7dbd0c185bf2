//! The MBean behind each metric of a broker or controller. Every exporter derives its names from these.

use super::connect;
use crate::prometheus::Metric;
use crate::prometheus::quantiles::QUANTILES;

/// The attributes of a meter's moving averages, with their minutes.
const RATES: [(&str, u32); 3] = [("OneMinuteRate", 1), ("FiveMinuteRate", 5), ("FifteenMinuteRate", 15)];

/// The role of an attribute in its MBean.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::prometheus) enum Role {
    Gauge,
    /// The count of a meter.
    Events,
    /// A meter's rate since the start.
    MeanRate,
    /// A meter's moving average, which Trial derives from its count.
    Rate {
        minutes: u32,
    },
    /// The count of a histogram.
    Samples,
    Percentile,
    /// A number of Kafka's own metrics library, which puts many into one MBean without a `name`.
    Number,
    /// A text of that library.
    Text,
}

/// One attribute of one MBean.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::prometheus) struct Attribute {
    pub metric: Metric,
    pub domain: &'static str,
    /// The MBean's property `type`.
    pub kind: &'static str,
    /// The MBean's property `name`. Empty for [`Role::Number`] and [`Role::Text`].
    pub bean: &'static str,
    /// Its other properties, in Kafka's order.
    pub tags: Vec<(&'static str, String)>,
    pub name: String,
    pub role: Role,
    /// The value of a [`Role::Text`], or the quantile of a [`Role::Percentile`].
    pub detail: String,
}

impl Attribute {
    /// Returns the attributes that a series gives. It has none unless it comes from JMX.
    pub fn of(metric: Metric, labels: &[(&'static str, String)]) -> Vec<Attribute> {
        let Some((domain, kind, word, role)) = bean(metric) else {
            return Vec::from_iter(connect::attribute(metric, labels));
        };
        let is_detail = |label: &str| matches!(label, "quantile" | "current_state");
        let detail = labels.iter().find(|(label, _)| is_detail(label)).map_or("", |(_, value)| value);
        let (bean, name) = match role {
            Role::Gauge => (word, "Value".to_owned()),
            Role::Events | Role::Samples => (word, "Count".to_owned()),
            Role::MeanRate | Role::Rate { .. } => (word, "MeanRate".to_owned()),
            Role::Percentile => (word, format!("{}thPercentile", detail.trim_start_matches("0."))),
            Role::Number | Role::Text => ("", word.to_owned()),
        };

        let tags = labels.iter().filter(|(label, _)| !is_detail(label)).cloned().collect();
        let own = Attribute { metric, domain, kind, bean, tags, name, role, detail: detail.to_owned() };
        let rate = |(name, minutes): (&str, u32)| Attribute {
            name: name.to_owned(),
            role: Role::Rate { minutes },
            ..own.clone()
        };
        let rates = RATES.into_iter().filter(|_| role == Role::Events).map(rate);
        std::iter::once(own.clone()).chain(rates).collect()
    }

    /// Returns attributes of every shape that a run can have, to learn names from before it starts.
    pub fn examples() -> impl Iterator<Item = Attribute> {
        let of_metric = |&metric: &Metric| {
            example_labels(metric).into_iter().flat_map(move |labels| {
                let labels: Vec<_> =
                    labels.into_iter().map(|(name, value)| (name, value.to_owned())).collect();
                Attribute::of(metric, &labels)
            })
        };
        Metric::ALL.iter().flat_map(of_metric)
    }

    /// Returns the MBean's properties in order.
    pub fn properties(&self) -> impl Iterator<Item = (&str, &str)> {
        let own =
            [("type", self.kind), ("name", self.bean)].into_iter().filter(|(_, value)| !value.is_empty());
        own.chain(self.tags.iter().map(|(name, value)| (*name, value.as_str())))
    }

    /// Returns the MBean as the JMX exporter's patterns see it, up to the attribute's name.
    pub fn pattern_text(&self) -> String {
        let properties: Vec<_> = self.properties().map(|(name, value)| format!("{name}={value}")).collect();
        format!("{}<{}><>", self.domain, properties.join(", "))
    }
}

/// Returns true if the metric comes from JMX, so that its name depends on the exporter.
pub(in crate::prometheus) fn is_of_jmx(metric: Metric) -> bool {
    use Metric::{HandlersIdleTimeTotal, NetworkIdleAlias, TimedRequestsTotal};
    bean(metric).is_some()
        || connect::is_of_worker(metric)
        || matches!(metric, NetworkIdleAlias | HandlersIdleTimeTotal | TimedRequestsTotal)
}

/// Returns the domain, the type, the name of the MBean or else of the attribute, and the role.
fn bean(metric: Metric) -> Option<(&'static str, &'static str, &'static str, Role)> {
    use Metric as M;
    use Role::{Events, Gauge, MeanRate, Number, Percentile, Samples, Text};

    let server = |kind, name, role| ("kafka.server", kind, name, role);
    let replicas = |name, role| server("ReplicaManager", name, role);
    let topics = |name| server("BrokerTopicMetrics", name, Events);
    let shares = |name| server("ShareGroupMetrics", name, Events);
    let handlers = |role| server("KafkaRequestHandlerPool", "RequestHandlerAvgIdlePercent", role);
    let raft = |name, role| server("raft-metrics", name, role);
    let coordinator = |name| server("group-coordinator-metrics", name, Number);
    let requests = |name, role| ("kafka.network", "RequestMetrics", name, role);
    let groups = |name| ("kafka.coordinator.group", "GroupMetadataManager", name, Gauge);
    let log = |name| ("kafka.log", "Log", name, Gauge);
    let partition = |name| ("kafka.cluster", "Partition", name, Gauge);
    let controller = |name| ("kafka.controller", "KafkaController", name, Gauge);

    Some(match metric {
        M::BrokerState => server("KafkaServer", "BrokerState", Gauge),
        M::Leaders => replicas("LeaderCount", Gauge),
        M::ProducerIds => replicas("ProducerIdCount", Gauge),
        M::Replicas => replicas("PartitionCount", Gauge),
        M::UnderReplicated => replicas("UnderReplicatedPartitions", Gauge),
        M::UnderMinIsr => replicas("UnderMinIsrPartitionCount", Gauge),
        M::AtMinIsr => replicas("AtMinIsrPartitionCount", Gauge),
        M::Reassigning => replicas("ReassigningPartitions", Gauge),
        M::OfflineReplicas => replicas("OfflineReplicaCount", Gauge),
        M::IsrShrinks => replicas("IsrShrinksPerSec", Events),
        M::IsrExpands => replicas("IsrExpandsPerSec", Events),
        M::FollowerLag => server("ReplicaFetcherManager", "MaxLag", Gauge),
        M::Purgatory => server("DelayedOperationPurgatory", "PurgatorySize", Gauge),
        M::OfflineLogDirs => ("kafka.log", "LogManager", "OfflineLogDirectoryCount", Gauge),
        M::Connections => server("socket-server-metrics", "connection-count", Number),
        M::HandlersIdle => handlers(MeanRate),
        M::HandlersIdleTime => handlers(Events),
        M::NetworkIdle => ("kafka.network", "SocketServer", "NetworkProcessorAvgIdlePercent", Gauge),
        M::MessagesIn => topics("MessagesInPerSec"),
        M::BytesIn => topics("BytesInPerSec"),
        M::BytesOut => topics("BytesOutPerSec"),
        M::BytesRejected => topics("BytesRejectedPerSec"),
        M::Produces => topics("TotalProduceRequestsPerSec"),
        M::FailedProduces => topics("FailedProduceRequestsPerSec"),
        M::Fetches => topics("TotalFetchRequestsPerSec"),
        M::FailedFetches => topics("FailedFetchRequestsPerSec"),
        M::RemoteCopyBytes => topics("RemoteCopyBytesPerSec"),
        M::RemoteCopyRequests => topics("RemoteCopyRequestsPerSec"),
        M::RemoteCopyErrors => topics("RemoteCopyErrorsPerSec"),
        M::RemoteFetchBytes => topics("RemoteFetchBytesPerSec"),
        M::RemoteFetchRequests => topics("RemoteFetchRequestsPerSec"),
        M::RemoteFetchErrors => topics("RemoteFetchErrorsPerSec"),
        M::RemoteDeleteRequests => topics("RemoteDeleteRequestsPerSec"),
        M::RemoteDeleteErrors => topics("RemoteDeleteErrorsPerSec"),
        M::BuildRemoteLogAuxStateRequests => topics("BuildRemoteLogAuxStateRequestsPerSec"),
        M::BuildRemoteLogAuxStateErrors => topics("BuildRemoteLogAuxStateErrorsPerSec"),
        M::RemoteCopyLagBytes => server("BrokerTopicMetrics", "RemoteCopyLagBytes", Gauge),
        M::RemoteCopyLagSegments => server("BrokerTopicMetrics", "RemoteCopyLagSegments", Gauge),
        M::RemoteDeleteLagBytes => server("BrokerTopicMetrics", "RemoteDeleteLagBytes", Gauge),
        M::RemoteDeleteLagSegments => server("BrokerTopicMetrics", "RemoteDeleteLagSegments", Gauge),
        M::RemoteLogSizeBytes => server("BrokerTopicMetrics", "RemoteLogSizeBytes", Gauge),
        M::RemoteLogMetadataCount => server("BrokerTopicMetrics", "RemoteLogMetadataCount", Gauge),
        M::RemoteReadQueue => (
            "org.apache.kafka.storage.internals.log",
            "RemoteStorageThreadPool",
            "RemoteLogReaderTaskQueueSize",
            Gauge,
        ),
        M::ShareGroups => coordinator("share-group-count"),
        M::ShareSessions => server("ShareSessionCache", "ShareSessionsCount", Gauge),
        M::ShareSessionPartitions => server("ShareSessionCache", "SharePartitionsCount", Gauge),
        M::ShareSessionEvictions => server("ShareSessionCache", "ShareSessionEvictionsPerSec", Events),
        M::ShareAcknowledgements => shares("RecordAcknowledgementsPerSec"),
        M::ShareInFlightRecords => server("SharePartitionMetrics", "InFlightMessageCount", Gauge),
        M::ShareInFlightBatches => server("SharePartitionMetrics", "InFlightBatchCount", Gauge),
        M::ShareLockTimeouts => server("SharePartitionMetrics", "AcquisitionLockTimeoutPerSec", Events),
        M::ShareDeadLetters => shares("DeadLetterQueueRecordCount"),
        M::ShareDeadLetterProduces => shares("DeadLetterQueueTotalProduceRequestsPerSec"),
        M::ShareDeadLetterFailures => shares("DeadLetterQueueFailedProduceRequestsPerSec"),
        M::ReplicationIn => topics("ReplicationBytesInPerSec"),
        M::ReplicationOut => topics("ReplicationBytesOutPerSec"),
        M::Requests => requests("RequestsPerSec", Events),
        M::Errors => requests("ErrorsPerSec", Events),
        M::TotalTime => requests("TotalTimeMs", Percentile),
        M::QueueTime => requests("RequestQueueTimeMs", Percentile),
        M::LocalTime => requests("LocalTimeMs", Percentile),
        M::RemoteTime => requests("RemoteTimeMs", Percentile),
        M::ThrottleTime => requests("ThrottleTimeMs", Percentile),
        M::TimedRequests => requests("TotalTimeMs", Samples),
        M::Groups => groups("NumGroups"),
        M::GroupsStable => groups("NumGroupsStable"),
        M::GroupsEmpty => groups("NumGroupsEmpty"),
        M::GroupsRebalancing => groups("NumGroupsPreparingRebalance"),
        M::Offsets => groups("NumOffsets"),
        M::ClassicRebalances => coordinator("group-completed-rebalance-count"),
        M::ConsumerRebalances => coordinator("consumer-group-rebalance-count"),
        M::LogSize => log("Size"),
        M::LogStart => log("LogStartOffset"),
        M::LogEnd => log("LogEndOffset"),
        M::LogSegments => log("NumLogSegments"),
        M::ReplicaCount => partition("ReplicasCount"),
        M::ReplicaIsr => partition("InSyncReplicasCount"),
        M::ReplicaUnderReplicated => partition("UnderReplicated"),
        M::ReplicaUnderMinIsr => partition("UnderMinIsr"),
        M::ReplicaAtMinIsr => partition("AtMinIsr"),
        M::StableOffsetLag => partition("LastStableOffsetLag"),
        M::ActiveController => controller("ActiveControllerCount"),
        M::OfflinePartitions => controller("OfflinePartitionsCount"),
        M::Imbalance => controller("PreferredReplicaImbalanceCount"),
        M::ActiveBrokers => controller("ActiveBrokerCount"),
        M::FencedBrokers => controller("FencedBrokerCount"),
        M::GlobalTopics => controller("GlobalTopicCount"),
        M::GlobalPartitions => controller("GlobalPartitionCount"),
        M::UncleanElections => {
            ("kafka.controller", "ControllerStats", "UncleanLeaderElectionsPerSec", Events)
        }
        M::RaftState => raft("current-state", Text),
        M::RaftLeader => raft("current-leader", Number),
        M::RaftVote => raft("current-vote", Number),
        M::RaftEpoch => raft("current-epoch", Number),
        M::RaftHighWatermark => raft("high-watermark", Number),
        M::RaftLogEnd => raft("log-end-offset", Number),
        M::MetadataApplied => server("broker-metadata-metrics", "last-applied-record-offset", Number),
        _ => return None,
    })
}

/// Returns labels for each shape of series that a metric has.
fn example_labels(metric: Metric) -> Vec<Vec<(&'static str, &'static str)>> {
    let topic = ("topic", "orders");
    let request = ("request", "Produce");
    let labels = match (metric, bean(metric)) {
        (Metric::ReplicationIn | Metric::ReplicationOut, _) => Vec::new(),
        (_, Some((_, "BrokerTopicMetrics", ..))) => return vec![Vec::new(), vec![topic]],
        (_, Some((.., Role::Percentile))) => {
            return QUANTILES.iter().map(|(quantile, _)| vec![request, ("quantile", *quantile)]).collect();
        }
        (_, Some((_, "Log" | "Partition", ..))) => vec![topic, ("partition", "0")],
        (Metric::ShareGroups, _) => vec![("state", "Stable")],
        (Metric::ShareAcknowledgements, _) => vec![("ackType", "Accept")],
        (_, Some((_, "ShareGroupMetrics", ..))) => vec![("group", "workers")],
        (_, Some((_, "SharePartitionMetrics", ..))) => vec![("group", "workers"), topic, ("partition", "0")],
        (Metric::FollowerLag, _) => vec![("clientId", "Replica")],
        (Metric::Purgatory, _) => vec![("delayedOperation", "Produce")],
        (Metric::Connections, _) => vec![("listener", "PLAINTEXT"), ("networkProcessor", "0")],
        (Metric::Requests, _) => vec![request, ("version", "12")],
        (Metric::Errors, _) => vec![request, ("error", "NONE")],
        (Metric::TimedRequests, _) => vec![request],
        (Metric::RaftState, _) => vec![("current_state", "leader")],
        _ => connect::example_labels(metric),
    };
    vec![labels]
}
