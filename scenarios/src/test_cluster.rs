//! The settings with which a cluster for users' tests keeps nobody waiting.

use trial_node::KafkaVersion;

/// Lists the broker configs that a cluster for tests gets, unless its user sets them.
pub fn quick_configs(brokers: u32, kafka: KafkaVersion) -> Vec<(&'static str, u32)> {
    let mut configs = vec![
        // A test has too few writes to batch.
        ("controller.quorum.append.linger.ms", 0),
        ("group.coordinator.append.linger.ms", 0),
        // Kafka's 50 partitions for each coordinator would take most of the start.
        ("offsets.topic.num.partitions", brokers),
        ("transaction.state.log.num.partitions", brokers),
    ];
    if kafka >= KafkaVersion::V4_2 {
        configs.push(("share.coordinator.state.topic.num.partitions", brokers));
    }
    configs
}
