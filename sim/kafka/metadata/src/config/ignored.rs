//! Decides which configs a scenario may set: those that Trial implements, and those that cannot matter.

use trial_node::{Behavior, KafkaVersion};
use trial_text::nearest;

use super::{ConfigError, ConfigScope};

/// Parts of the names of configs that cannot change the outcome of a run.
const HARMLESS: &[&str] = &[
    // Threads, queues and buffers, which nodes do not have.
    ".threads",
    "num.replica.fetchers",
    "queued.max.",
    ".purgatory.purge.",
    ".buffer.bytes",
    "socket.listen.backlog.size",
    "log.cleaner.io.",
    "preallocate",
    // The plugins of tiered storage, which are built in, and their retries.
    "remote.",
    // Monitoring.
    "metric",
    "telemetry.",
    "controller.performance.",
    // The tuning of features that cannot be switched on.
    "alter.log.dirs.",
    "delegation.token.",
    "sasl.kerberos.",
    "sasl.login.",
    "sasl.oauthbearer.",
    // TLS ends in front of the broker, and brokers trust each other.
    "ssl.",
    "security.",
    "sasl.mechanism.",
];

/// Parts of the names of configs that matter only from Kafka 4.2, where Trial has share and streams groups.
const OF_NEW_GROUPS: &[&str] = &["share.", "group.streams."];

/// The exceptions to [`HARMLESS`]: they switch a feature on, or decide who a client is.
const SWITCHES: &[&str] = &[
    "group.share.enable",
    "log.remote.copy.lag.bytes",
    "log.remote.copy.lag.ms",
    "remote.copy.lag.bytes",
    "remote.copy.lag.ms",
    "ssl.client.auth",
    "ssl.principal.mapping.rules",
];

/// Topic configs that have an effect without an entry in the table, because not every version has them.
const READ_AS_TEXT: &[&str] = &["errors.deadletterqueue.group.enable"];

impl ConfigScope {
    /// Returns true if the config changes what Trial's brokers do under this version of Kafka.
    pub fn has_effect(self, name: &str, kafka: KafkaVersion) -> bool {
        self.def_in(name, kafka).is_some() || (READ_AS_TEXT.contains(&name) && self.exists_in(name, kafka))
    }

    /// Checks a config from a scenario or a broker's properties, and returns its name. One of Kafka's that
    /// would matter but is not implemented may only have its default.
    ///
    /// # Errors
    /// [`ConfigError`].
    pub fn check(self, name: &str, value: &str, behavior: Behavior) -> Result<&'static str, ConfigError> {
        let kafka = behavior.kafka();
        let keys = self.keys(kafka);
        let def = self.def_in(name, kafka).filter(|_| self.absence(name, kafka).is_none());
        def.map_or(Ok(()), |def| def.validate(value))?;
        let Some(key) = keys.get(name) else {
            let names = self.implemented().iter().map(|def| def.name).filter(|other| *other != name);
            let names = names.chain(keys.keys().copied());
            let unknown = || ConfigError::Unknown { name: name.to_owned(), nearest: nearest(name, names) };
            return def.map(|def| def.name).ok_or_else(unknown);
        };
        // Small segments let a short run reach retention and compaction.
        if !key.is_segment_size() {
            key.check(value).map_err(|why| ConfigError::Refused { name: key.name, why })?;
        }
        let has_any = |parts: &[&str]| parts.iter().any(|part| name.contains(part));
        let is_harmless = || {
            (has_any(HARMLESS) || (kafka < KafkaVersion::V4_2 && has_any(OF_NEW_GROUPS)))
                && !SWITCHES.contains(&name)
        };
        let is_implemented = def.is_some() || READ_AS_TEXT.contains(&name);
        if is_implemented || is_harmless() || key.config_type.normalize(value).as_deref() == key.default {
            Ok(key.name)
        } else {
            Err(ConfigError::Unsupported { name: key.name })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_configs_that_would_matter_are_unsupported() {
        let check = |name, value| ConfigScope::Broker.check(name, value, Behavior::default());
        for (name, value) in [
            ("num.io.threads", "16"),
            ("socket.send.buffer.bytes", "1048576"),
            ("group.share.enable", "FALSE"),
            ("log.segment.bytes", "1000"),
            ("quota.window.num", "1"),
        ] {
            assert_eq!(check(name, value), Ok(name));
        }
        for (name, value) in
            [("log.flush.interval.ms", "1000"), ("ssl.client.auth", "required"), ("node.id", "1")]
        {
            assert_eq!(check(name, value), Err(ConfigError::Unsupported { name }));
        }
        for name in ["num.io.threads", "compression.gzip.level"] {
            assert!(matches!(check(name, "0"), Err(ConfigError::Refused { .. })), "{name}");
        }
    }
}
