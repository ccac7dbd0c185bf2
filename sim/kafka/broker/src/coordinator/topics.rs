//! Names and settings of the internal topics that store coordinator state.

use trial_coordinator::{CONSUMER_OFFSETS, REMOTE_LOG_METADATA, SHARE_GROUP_STATE, TRANSACTION_STATE};
use trial_metadata::BrokerConfig;
use trial_node::KafkaVersion;
use trial_node::view::CoordinatorKind;
use trial_wire::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use trial_wire::{StrBytes, TopicName};

/// The internal topic for coordinators of `kind`.
pub(crate) fn topic_of(kind: CoordinatorKind) -> TopicName {
    TopicName(StrBytes::from_static_str(match kind {
        CoordinatorKind::Group => CONSUMER_OFFSETS,
        CoordinatorKind::Transaction => TRANSACTION_STATE,
        CoordinatorKind::Share => SHARE_GROUP_STATE,
    }))
}

/// The configured partition count, used until the internal topic exists.
pub(crate) fn configured_partitions(config: &BrokerConfig, kind: CoordinatorKind) -> i32 {
    match kind {
        CoordinatorKind::Group => config.offsets_topic_num_partitions,
        CoordinatorKind::Transaction => config.transaction_state_log_num_partitions,
        CoordinatorKind::Share => config.share_coordinator_state_topic_num_partitions,
    }
}

/// Builds the CreateTopics entry for an auto-created topic (`AutoTopicCreationManager` in Kafka).
pub(crate) fn creatable(config: &BrokerConfig, topic: TopicName) -> CreatableTopic {
    let (partitions, replication_factor, configs) = match topic.as_str() {
        CONSUMER_OFFSETS => (
            config.offsets_topic_num_partitions,
            config.offsets_topic_replication_factor,
            vec![
                ("cleanup.policy", "compact".to_owned()),
                ("compression.type", "producer".to_owned()),
                ("segment.bytes", config.offsets_topic_segment_bytes.to_string()),
            ],
        ),
        TRANSACTION_STATE => (
            config.transaction_state_log_num_partitions,
            config.transaction_state_log_replication_factor,
            vec![
                ("cleanup.policy", "compact".to_owned()),
                ("min.insync.replicas", config.transaction_state_log_min_isr.to_string()),
                ("segment.bytes", config.transaction_state_log_segment_bytes.to_string()),
                ("unclean.leader.election.enable", "false".to_owned()),
            ],
        ),
        SHARE_GROUP_STATE if config.behavior.kafka() >= KafkaVersion::V4_2 => (
            config.share_coordinator_state_topic_num_partitions,
            config.share_coordinator_state_topic_replication_factor,
            vec![
                ("cleanup.policy", "delete".to_owned()),
                ("compression.type", "producer".to_owned()),
                ("min.insync.replicas", config.share_coordinator_state_topic_min_isr.to_string()),
                ("retention.ms", "-1".to_owned()),
                ("segment.bytes", config.share_coordinator_state_topic_segment_bytes.to_string()),
            ],
        ),
        REMOTE_LOG_METADATA if config.remote_storage_system_enable => (
            config.remote_metadata_partitions,
            config.remote_metadata_replication_factor,
            vec![
                ("cleanup.policy", "delete".to_owned()),
                ("remote.storage.enable", "false".to_owned()),
                ("retention.ms", "-1".to_owned()),
            ],
        ),
        _ => (config.num_partitions, config.default_replication_factor, Vec::new()),
    };

    let configs = configs.into_iter().map(|(name, value)| {
        CreatableTopicConfig::default()
            .with_name(StrBytes::from_static_str(name))
            .with_value(Some(StrBytes::from(value)))
    });
    CreatableTopic::default()
        .with_name(topic)
        .with_num_partitions(partitions)
        .with_replication_factor(i16::try_from(replication_factor).expect("validated to fit"))
        .with_configs(configs.collect())
}
