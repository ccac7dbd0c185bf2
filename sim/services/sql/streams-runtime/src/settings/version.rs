//! The settings that only later versions of Kafka can serve.

use trial_node::KafkaVersion;

use super::Settings;

/// A setting for which a cluster is too old.
#[derive(Clone, Debug)]
pub struct VersionNeed {
    /// The setting's name.
    pub key: &'static str,
    /// The first version that serves it.
    pub since: KafkaVersion,
    /// The mismatch in words, without its fix.
    pub why: String,
}

impl Settings {
    /// Finds a setting under which an instance would wait for ever in this version of Kafka.
    pub fn unmet_in(&self, kafka: KafkaVersion) -> Option<VersionNeed> {
        let is_static = self.consumer.group.as_ref().is_some_and(|group| group.instance_id.is_some());
        let (key, feature, since) = match is_static && kafka >= KafkaVersion::V4_2 {
            true => ("group.instance.id", "static members of streams groups", KafkaVersion::V4_4),
            false => ("group.protocol", "streams groups", KafkaVersion::V4_2),
        };
        (self.streams_group && kafka < since).then(|| VersionNeed {
            key,
            since,
            why: format!("{feature} need Kafka {since} or later, and this cluster has {kafka}"),
        })
    }
}
