//! Lists Kafka's client configs and checks which of them Trial's clients support.

use trial_client::consumer::ConsumerConfig;
use trial_client::producer::ProducerConfig;
use trial_node::OpenError;
use trial_sorted::SortedMap;
use trial_text::nearest;

/// Config values by name.
pub(super) type Configs = SortedMap<String, String>;

/// The client that a config applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Client {
    Producer,
    Consumer,
}

/// Producer-only configs of Kafka 4.1.
const PRODUCER: &str = "acks batch.size buffer.memory compression.gzip.level compression.lz4.level compression.type \
    compression.zstd.level delivery.timeout.ms enable.idempotence key.serializer linger.ms max.block.ms \
    max.in.flight.requests.per.connection max.request.size metadata.max.idle.ms \
    partitioner.adaptive.partitioning.enable partitioner.availability.timeout.ms partitioner.class \
    partitioner.ignore.keys retries transaction.timeout.ms transaction.two.phase.commit.enable transactional.id \
    value.serializer";

/// Consumer-only configs of Kafka 4.1.
const CONSUMER: &str = "allow.auto.create.topics auto.commit.interval.ms auto.offset.reset check.crcs client.rack \
    default.api.timeout.ms enable.auto.commit exclude.internal.topics fetch.max.bytes fetch.max.wait.ms \
    fetch.min.bytes group.id group.instance.id group.protocol group.remote.assignor heartbeat.interval.ms \
    isolation.level key.deserializer max.partition.fetch.bytes max.poll.interval.ms max.poll.records \
    partition.assignment.strategy session.timeout.ms share.acknowledgement.mode value.deserializer";

/// Kafka 4.1 configs common to both clients, except those matched by [`is_connection`]. Also includes Kafka
/// 3's `auto.include.jmx.reporter`.
const BOTH: &str = "auto.include.jmx.reporter bootstrap.servers client.dns.lookup client.id connections.max.idle.ms \
    enable.metrics.push interceptor.classes metadata.max.age.ms metadata.recovery.rebootstrap.trigger.ms \
    metadata.recovery.strategy metric.reporters metrics.num.samples metrics.recording.level \
    metrics.sample.window.ms receive.buffer.bytes reconnect.backoff.max.ms reconnect.backoff.ms request.timeout.ms \
    retry.backoff.max.ms retry.backoff.ms send.buffer.bytes socket.connection.setup.timeout.max.ms \
    socket.connection.setup.timeout.ms";

/// Returns true for TLS, SASL and other security configs.
pub(super) fn is_connection(name: &str) -> bool {
    ["security.", "ssl.", "sasl."].iter().any(|start| name.starts_with(start))
}

impl Client {
    /// Returns true if Kafka's client has the config.
    pub fn has_in_kafka(self, name: &str) -> bool {
        let own = match self {
            Client::Producer => PRODUCER,
            Client::Consumer => CONSUMER,
        };
        [own, BOTH].iter().any(|names| names.split_whitespace().any(|known| known == name))
    }

    /// Returns true if Trial's client supports the config.
    pub fn has_in_trial(self, name: &str) -> bool {
        let checked = self.check(&Configs::from([(name.to_owned(), String::new())]));
        !matches!(checked, Err(OpenError::UnknownConfig { .. }))
    }

    /// Returns true if the config takes effect. A partitioner that Trial lacks is left out, not refused.
    pub fn applies(self, name: &str, value: &str) -> bool {
        let is_valid = || self.check(&Configs::from([(name.to_owned(), value.to_owned())])).is_ok();
        self.has_in_kafka(name) && self.has_in_trial(name) && (name != "partitioner.class" || is_valid())
    }

    /// Validates the configs with the parser of Trial's client.
    pub fn check(self, configs: &Configs) -> Result<(), OpenError> {
        match self {
            Client::Producer => ProducerConfig::from_properties(configs).map(drop),
            Client::Consumer => ConsumerConfig::from_properties(configs).map(drop),
        }
    }
}

/// Suggests a correction for a misspelled config name.
pub(super) fn suggestion(name: &str) -> Option<&'static str> {
    nearest(name, [PRODUCER, CONSUMER, BOTH].into_iter().flat_map(str::split_whitespace))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_supported_configs() {
        for name in ["linger.ms", "compression.type", "transactional.id", "request.timeout.ms"] {
            assert!(Client::Producer.has_in_trial(name), "{name}");
        }
        for name in ["group.instance.id", "enable.auto.commit", "client.rack", "fetch.min.bytes"] {
            assert!(Client::Consumer.has_in_trial(name), "{name}");
        }
        for name in ["send.buffer.bytes", "key.serializer", "metric.reporters"] {
            assert!(!Client::Producer.has_in_trial(name), "{name}");
        }
    }
}
