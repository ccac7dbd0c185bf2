//! `cluster.kafka`, and the parts of a scenario that an older version of Kafka cannot follow.

use serde::de::Error;
use serde::{Deserialize, Deserializer};
use trial_node::KafkaVersion;

use crate::{ProtocolChoice, Scenario};

/// Reads a version, which TOML takes for a number if it has no quotes.
pub(super) fn kafka<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<KafkaVersion>, D::Error> {
    let text = match toml::Value::deserialize(deserializer)? {
        toml::Value::String(text) => text,
        other => other.to_string(),
    };
    text.parse().map(Some).map_err(D::Error::custom)
}

impl Scenario {
    /// Tells the user how to get at least this version. Against a flag, an edit of the file would not help.
    pub(crate) fn version_fix(&self, since: KafkaVersion) -> String {
        match self.has_kafka_from_flag {
            true => format!("give {since} or later on the command line"),
            false => format!("set kafka = \"{since}\" or later under [cluster]"),
        }
    }

    /// Returns true for a version without the new group protocol and without levels of `transaction.version`.
    pub(crate) fn predates_variants(&self) -> bool {
        self.behavior().kafka() < KafkaVersion::V4_0
    }

    /// Takes out the variants that the version of Kafka lacks.
    pub(crate) fn fit_variants(&mut self) {
        if !self.predates_variants() {
            return;
        }

        let kafka = self.behavior().kafka();
        let protocols = &mut self.variants.group_protocol;
        if protocols.first().is_some_and(|default| *default != ProtocolChoice::Classic) {
            let note =
                format!("Kafka {kafka} has only the classic group protocol, so the consumers use that");
            self.cluster.notes.push(note);
        }
        protocols.truncate(1);
        protocols.fill(ProtocolChoice::Classic);
        self.variants.transaction_version.clear();
    }

    /// Returns a note if consumers ask for a group protocol that the version of Kafka lacks.
    pub(crate) fn protocol_note(&self) -> Option<String> {
        let consumers = self.workloads.iter().filter_map(|workload| workload.get_ref().consumer());
        let mut protocols = consumers.filter_map(|consumer| consumer.config.get("group.protocol"));
        let asks = self.predates_variants() && protocols.any(|it| it.text().eq_ignore_ascii_case("consumer"));
        asks.then(|| {
            format!(
                "Kafka {} refuses consumers with group.protocol=consumer; remove that, or use --kafka 4.0",
                self.behavior().kafka()
            )
        })
    }
}
