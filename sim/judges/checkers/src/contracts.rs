//! Describes the properties that `trial-contracts` tests. Scenarios know every property by the list of this crate.

use crate::{Property, PropertyInfo};

pub(crate) const PARTITIONS: PropertyInfo = PropertyInfo {
    property: Property::PartitionRules,
    about: "With a probe: requests to write, read, search and shorten a partition get the answer that is due, in time.",
    source: "Kafka protocol guide; KIP-74, KIP-227, KIP-320",
};

pub(crate) const TRANSACTIONS: PropertyInfo = PropertyInfo {
    property: Property::TransactionRules,
    about: "With a probe: requests of idempotent and transactional producers get the answer that is due, and their timeouts hold.",
    source: "KIP-98, KIP-360, KIP-890",
};

pub(crate) const GROUPS: PropertyInfo = PropertyInfo {
    property: Property::GroupRules,
    about: "With a probe: requests about groups and their offsets get the answer that is due, and members expire on time.",
    source: "KIP-62, KIP-211, KIP-345, KIP-848",
};

pub(crate) const CONTROLLER: PropertyInfo = PropertyInfo {
    property: Property::ControllerRules,
    about: "With a probe: votes, registrations and changes to partitions follow the rules of the quorum and the controller.",
    source: "KIP-595, KIP-631, KIP-966, KIP-996",
};

pub(crate) const LOG: PropertyInfo = PropertyInfo {
    property: Property::LogRules,
    about: "With a probe: a log is flushed, rolled, indexed and recovered as its settings say.",
    source: "Kafka documentation, Log",
};

/// Returns true if only a scenario with a probe has the property checked.
pub fn needs_probe(property: Property) -> bool {
    [PARTITIONS, TRANSACTIONS, GROUPS, CONTROLLER, LOG].iter().any(|info| info.property == property)
}
