//! The properties that a run is judged by, each with its name and the harm that a violation does.
//!
//! The checkers test those of Kafka. A service declares a [`ServiceProperty`] in its own crate and tests it itself.

use std::fmt;

/// A property that a service declares.
#[derive(Debug, PartialEq, Eq)]
pub struct ServiceProperty {
    /// The name used in `expect.checkers` and in violations.
    pub name: &'static str,
    /// The meaning of a violation, as a clause in the past tense.
    pub harm: &'static str,
    /// Its place among the services' properties, with the gravest harm at 0.
    pub rank: u8,
    /// The property of Kafka whose known causes also explain a violation of this one.
    pub caused_like: Property,
}

/// A property with its guarantee, as `trial list --checkers` shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PropertyInfo {
    /// The property.
    pub property: Property,
    /// The guarantee being checked.
    pub about: &'static str,
    /// The KIP, paper or document that defines the guarantee.
    pub source: &'static str,
}

impl PropertyInfo {
    /// The property's name.
    pub fn name(&self) -> &'static str {
        self.property.name()
    }
}

macro_rules! properties {
    ($($group:ident { $($variant:ident = $name:literal, $harm:literal;)* })*) => {
        /// A rule that every run must obey.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Property {
            $($(#[doc = concat!("`", $name, "`: ", $harm, ".")] $variant,)*)*
            /// A property of a service.
            Service(&'static ServiceProperty),
        }

        $(const $group: &[Property] = &[$(Property::$variant,)*];)*

        impl Property {
            /// The name used in `expect.checkers` and in violations.
            pub fn name(self) -> &'static str {
                match self {
                    $($(Property::$variant => $name,)*)*
                    Property::Service(property) => property.name,
                }
            }

            /// The meaning of a violation, as a clause in the past tense.
            pub fn harm(self) -> &'static str {
                match self {
                    $($(Property::$variant => $harm,)*)*
                    Property::Service(property) => property.harm,
                }
            }
        }
    };
}

// The gravest harm comes first. The services' properties rank between the two groups.
properties! {
    FELT_BY_CLIENTS {
        LostWrite = "lost-write", "an acknowledged record was lost";
        TornTransaction = "torn-transaction", "only a part of a transaction became visible";
        Duplicate = "duplicate", "an idempotent producer's record was written twice";
        ExactlyOnce = "exactly-once", "a pipeline's output did not match its input";
        AbortedRead = "aborted-read", "a read_committed consumer read an aborted record";
        ReadBeforeCommit = "read-before-commit", "a read_committed consumer read a record before its commit";
        RefusedRead = "refused-read", "a consumer read a record whose send had failed";
        ConsumerSkip = "consumer-skip", "a consumer skipped records";
        ConsumerBackwards = "consumer-backwards", "a consumer went backwards in a partition";
        ProducerOrder = "producer-order", "an idempotent producer's records were read out of order";
        TwoValuesAtOneOffset = "two-values-at-one-offset", "consumers read two different records at one offset";
        AckedOffset = "acked-offset", "a record was read at another offset than was acknowledged";
        WriteReadCycle = "write-read-cycle", "transactions read each other's writes";
        Conservation = "conservation", "the bank's accounts could not be balanced";
        GroupPosition = "group-position", "a partition's new owner resumed at the wrong offset";
        StaleCommit = "stale-commit", "a member committed an offset for a partition that it no longer owned";
        OneOwner = "one-owner", "two members of a group owned the same partition";
        ShareSkip = "share-skip", "a share group passed over a record that it never delivered";
        ShareOutcome = "share-outcome", "a share group dropped a record that was not accepted, rejected or exhausted";
        ShareDeadLetter = "share-dead-letter", "a rejected or exhausted record did not reach the dead letter queue";
        ShareRedelivery = "share-redelivery", "a share group delivered a record again after confirming its end";
        ShareOneHolder = "share-one-holder", "two members of a share group held the same record";
        AboveHighWatermark = "above-high-watermark", "a consumer read a record above the high watermark";
        ServedChecksum = "served-checksum", "a broker served a corrupt batch";
        OffsetLookup = "offset-lookup", "a broker told a consumer a wrong offset";
        UnwarrantedDeletion = "unwarranted-deletion", "a broker deleted records that it had to keep";
    }
    OF_THE_CLUSTER {
        SafeCompaction = "safe-compaction", "compaction removed something that it had to keep";
        LeaderCompleteness = "leader-completeness", "a new leader lacked committed records";
        CommittedRegression = "committed-regression", "a partition's committed offset moved backwards";
        LogMatching = "log-matching", "replicas disagreed about committed records";
        BatchIdentity = "batch-identity", "replicas had different batches for one offset and leader epoch";
        IsrCompleteness = "isr-completeness", "a leader committed records that an in-sync replica lacked";
        ElrCompleteness = "elr-completeness", "a leader committed records that an eligible leader replica lacked";
        IsrAdmission = "isr-admission", "a replica joined the ISR without all committed records";
        CommittedKept = "committed-kept", "an in-sync replica dropped committed records";
        LaggingFollower = "lagging-follower", "a leader kept a follower in the ISR that did not catch up";
        StaleEpoch = "stale-epoch", "a broker accepted a request from an earlier epoch";
        FencedReplica = "fenced-replica", "a fenced broker was in an ISR";
        OneLeader = "one-leader", "a partition had two leaders in one epoch";
        ProducerSequence = "producer-sequence", "a broker accepted a producer's batch out of sequence";
        LastStableOffset = "last-stable-offset", "a replica's view of its transactions did not match its log";
        TransactionRegistered = "transaction-registered", "a partition took a record for a transaction that its coordinator did not have open";
        TransactionMarker = "transaction-marker", "a transaction's markers did not match its coordinator's decision";
        CoordinatorReplay = "coordinator-replay", "a coordinator's state differed from its log";
        RebuiltState = "rebuilt-state", "a broker would have had another state after a crash";
        LogFiles = "log-files", "a broker kept files that no longer belonged to its log";
        TimelyCleanup = "timely-cleanup", "a broker kept data that retention or compaction had to remove";
        QuorumOneLeader = "quorum-one-leader", "the metadata quorum had two leaders or a double vote in one epoch";
        QuorumCommitted = "quorum-committed", "committed metadata was lost or changed";
        QuorumMonotonic = "quorum-monotonic", "a quorum epoch or high watermark moved backwards";
        QuorumOwnEpoch = "quorum-own-epoch", "a controller committed old metadata without a record of its own epoch";
        QuorumDurable = "quorum-durable", "the metadata quorum relied on a write or a vote that was not on disk";
        QuorumResignation = "quorum-resignation", "a controller that had been replaced went on leading";
        QuorumPreVote = "quorum-pre-vote", "a voter supported an election against a working leader";
        MetadataAgreement = "metadata-agreement", "brokers built different metadata from the same log";
        PartitionRules = "partition-rules", "a broker broke a rule for the requests to a partition";
        TransactionRules = "transaction-rules", "a broker broke a rule for producers or transactions";
        GroupRules = "group-rules", "a coordinator broke a rule for groups or their offsets";
        ControllerRules = "controller-rules", "a node broke a rule of the metadata quorum or the controller";
        LogRules = "log-rules", "a broker broke a rule for a log's files";
        UnseenAfterHeal = "unseen-after-heal", "consumers never read some acknowledged records";
        Liveness = "liveness", "the cluster did not recover";
    }
}

impl Property {
    /// Lists the properties of Kafka, which are all but the services'.
    pub fn of_kafka() -> impl Iterator<Item = Property> {
        FELT_BY_CLIENTS.iter().chain(OF_THE_CLUSTER).copied()
    }

    /// Finds a property of Kafka by its exact name.
    pub fn named(name: &str) -> Option<Property> {
        Property::of_kafka().find(|property| property.name() == name)
    }

    /// Ranks the harm. Lower numbers are felt more by clients. They differ between builds, so do not store them.
    pub fn rank(self) -> usize {
        const SERVICE_RANKS: usize = u8::MAX as usize + 1;
        let place_in = |group: &[Property]| group.iter().take_while(|other| **other != self).count();

        match self {
            Property::Service(property) => FELT_BY_CLIENTS.len() + usize::from(property.rank),
            _ if FELT_BY_CLIENTS.contains(&self) => place_in(FELT_BY_CLIENTS),
            _ => FELT_BY_CLIENTS.len() + SERVICE_RANKS + place_in(OF_THE_CLUSTER),
        }
    }

    /// Returns true if a violation means that something did not recover in time, and not that it went wrong.
    pub fn is_about_recovery(self) -> bool {
        matches!(self, Property::Liveness | Property::UnseenAfterHeal)
    }
}

impl fmt::Display for Property {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CauseKind, KafkaFault};

    const SCHEMA_IDS: Property = Property::Service(&ServiceProperty {
        name: "schema-ids",
        harm: "two schemas got one id",
        rank: u8::MAX,
        caused_like: Property::LostWrite,
    });

    #[test]
    fn a_name_belongs_to_one_property() {
        for property in Property::of_kafka() {
            assert_eq!(Property::named(property.name()), Some(property));
        }
        assert_eq!(Property::named(SCHEMA_IDS.name()), None);
    }

    #[test]
    fn a_service_ranks_between_what_clients_feel_and_the_cluster() {
        let gravest_first =
            [Property::LostWrite, Property::UnwarrantedDeletion, SCHEMA_IDS, Property::SafeCompaction];
        assert!(gravest_first.is_sorted_by(|graver, milder| graver.rank() < milder.rank()));
    }

    #[test]
    fn a_service_borrows_the_causes_of_a_property_of_kafka() {
        assert!(CauseKind::Kafka(KafkaFault::LateDelete).can_break(SCHEMA_IDS));
        assert!(!CauseKind::Kafka(KafkaFault::SixthBatch).can_break(SCHEMA_IDS));
    }
}
