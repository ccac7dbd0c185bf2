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

pub(crate) const RESIGNATION: PropertyInfo = PropertyInfo {
    property: Property::QuorumResignation,
    about: "With a probe, or if named: a quorum leader resigns once no majority has fetched from it for 1.5 times \
            controller.quorum.fetch.timeout.ms.",
    source: "KIP-595; Raft (Ongaro 2014) §6.2",
};

pub(crate) const PRE_VOTE: PropertyInfo = PropertyInfo {
    property: Property::QuorumPreVote,
    about: "With a probe, or if named: a voter that fetches from its leader grants no vote or pre-vote in that epoch, \
            unless the leader has resigned.",
    source: "KIP-996; Raft (Ongaro 2014) §9.6",
};

pub(crate) const LAGGING_FOLLOWER: PropertyInfo = PropertyInfo {
    property: Property::LaggingFollower,
    about: "With a probe, or if named: a leader asks to remove a follower from the ISR once it has lacked a record \
            for 1.5 times replica.lag.time.max.ms.",
    source: "KIP-16; Kafka documentation, Replication",
};

pub(crate) const TIMELY_CLEANUP: PropertyInfo = PropertyInfo {
    property: Property::TimelyCleanup,
    about: "With a probe, or if named: retention and the cleaner run on time and reach every segment that is due. \
            A deleted segment's files go after file.delete.delay.ms.",
    source: "Kafka documentation, Log and Log Compaction",
};

/// Returns the contract that judges a property, unless a checker does. A few rules of contracts have names of their own.
pub fn contract_of(property: Property) -> Option<Property> {
    match property {
        Property::QuorumResignation | Property::QuorumPreVote => Some(Property::ControllerRules),
        Property::LaggingFollower => Some(Property::PartitionRules),
        Property::TimelyCleanup => Some(Property::LogRules),
        _ => needs_probe(property).then_some(property),
    }
}

/// Returns true if only a scenario with a probe has the property checked.
pub fn needs_probe(property: Property) -> bool {
    [PARTITIONS, TRANSACTIONS, GROUPS, CONTROLLER, LOG].iter().any(|info| info.property == property)
}
