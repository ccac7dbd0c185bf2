//! The three layouts that the chart's values have had.

use super::values::{Values, is_known_key};

/// A top-level value of the old layout that stands for a config.
pub(super) struct ChartValue {
    pub key: &'static str,
    pub config: &'static str,
    /// The chart's default, if it differs from Kafka's and matters.
    pub default: Option<&'static str>,
}

const fn setting(key: &'static str, config: &'static str, default: Option<&'static str>) -> ChartValue {
    ChartValue { key, config, default }
}

pub(super) const OLD_SETTINGS: [ChartValue; 21] = [
    setting("autoCreateTopicsEnable", "auto.create.topics.enable", None),
    setting("defaultReplicationFactor", "default.replication.factor", None),
    setting("deleteTopicEnable", "delete.topic.enable", Some("false")),
    setting("logFlushIntervalMessages", "log.flush.interval.messages", Some("10000")),
    setting("logFlushIntervalMs", "log.flush.interval.ms", Some("1000")),
    setting("logRetentionBytes", "log.retention.bytes", Some("1073741824")),
    setting("logRetentionCheckIntervalMs", "log.retention.check.interval.ms", None),
    setting("logRetentionHours", "log.retention.hours", None),
    setting("logSegmentBytes", "log.segment.bytes", None),
    setting("logsDirs", "log.dirs", None),
    setting("maxMessageBytes", "message.max.bytes", Some("1000012")),
    setting("numIoThreads", "num.io.threads", None),
    setting("numNetworkThreads", "num.network.threads", None),
    setting("numPartitions", "num.partitions", None),
    setting("numRecoveryThreadsPerDataDir", "num.recovery.threads.per.data.dir", None),
    setting("offsetsTopicReplicationFactor", "offsets.topic.replication.factor", Some("1")),
    setting("socketReceiveBufferBytes", "socket.receive.buffer.bytes", None),
    setting("socketRequestMaxBytes", "socket.request.max.bytes", None),
    setting("socketSendBufferBytes", "socket.send.buffer.bytes", None),
    setting("transactionStateLogMinIsr", "transaction.state.log.min.isr", Some("1")),
    setting("transactionStateLogReplicationFactor", "transaction.state.log.replication.factor", Some("1")),
];
/// The places of settings from version 24 on: for all nodes, and for each pool.
const SCOPES: [&[&str]; 3] = [&[], &["controller"], &["broker"]];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// Up to version 23: one `replicaCount`, and a value for each common config.
    Flat,
    /// Versions 24 to 31: the pools `controller` and `broker`, and `extraConfig`.
    ExtraConfig,
    /// From version 32: `overrideConfiguration`, and no ZooKeeper.
    Override,
}

impl Layout {
    pub fn of_version(version: u32) -> Layout {
        match version {
            ..24 => Layout::Flat,
            24..32 => Layout::ExtraConfig,
            _ => Layout::Override,
        }
    }

    /// The layout that the keys belong to. Where they disagree, the newer one wins.
    pub fn guess(values: &Values) -> Layout {
        let is_set = |path: &[&str]| values.at(path).is_set();
        let anywhere = |key| SCOPES.iter().any(|scope| is_set(&[scope, &[key][..]].concat()));
        let has_pools = is_set(&["controller"])
            || is_set(&["broker"])
            || is_set(&["sasl"])
            || is_set(&["listeners", "client"]);
        let has_extra = anywhere("extraConfig") || anywhere("extraConfigYaml");
        let is_flat = is_set(&["replicaCount"])
            || is_set(&["auth"])
            || OLD_SETTINGS.iter().any(|setting| is_set(&[setting.key]));
        let image = values.at(&["image", "tag"]).text().and_then(|tag| crate::description::release(&tag));

        match () {
            () if anywhere("overrideConfiguration") => Layout::Override,
            () if is_flat && !has_pools && !has_extra && image.is_none_or(|release| release < (3, 6)) => {
                Layout::Flat
            }
            () if has_extra => Layout::ExtraConfig,
            () if image.is_some_and(|release| release >= (4, 0)) => Layout::Override,
            () if image.is_some()
                || is_set(&["kraft"])
                || is_set(&["zookeeper"])
                || is_set(&["externalZookeeper"]) =>
            {
                Layout::ExtraConfig
            }
            () => Layout::Override,
        }
    }

    pub fn versions(self) -> &'static str {
        match self {
            Layout::Flat => "23 or older",
            Layout::ExtraConfig => "24 to 31",
            Layout::Override => "32",
        }
    }

    /// The newest Kafka that these versions install.
    pub fn release(self) -> (u32, u32) {
        match self {
            Layout::Flat => (3, 5),
            Layout::ExtraConfig => (3, 9),
            Layout::Override => (4, 0),
        }
    }

    /// The keys that these versions do not read, although they seem to say something about the cluster.
    pub fn ignored_keys(self, values: &Values) -> Vec<String> {
        let is_ignored = |key: &str, scope: &[&str]| match key {
            "controller" | "broker" => self == Layout::Flat,
            "extraConfig" | "extraConfigYaml" => self != Layout::ExtraConfig,
            "overrideConfiguration" => self != Layout::Override,
            "kraft" | "zookeeper" | "externalZookeeper" => self == Layout::Override,
            "replicaCount" | "persistence" | "affinity" | "nodeSelector" => {
                scope.is_empty() && self != Layout::Flat
            }
            _ if OLD_SETTINGS.iter().any(|setting| setting.key == key) => {
                self != Layout::Flat || !scope.is_empty()
            }
            _ => !is_known_key(key),
        };

        let mut ignored = Vec::new();
        for scope in SCOPES {
            let keys = values.fields(scope).into_keys().filter(|key| is_ignored(key, scope));
            ignored.extend(keys.map(|key| [scope, &[&key]].concat().join(".")));
        }
        ignored
    }
}
