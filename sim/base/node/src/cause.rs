//! The known causes of violations.

use crate::kafka_fault::LOSS;
use crate::{KafkaFault, Property};

/// A known way in which Kafka breaks its guarantees. Later variants are more specific.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CauseKind {
    /// A replica that was out of sync became the leader.
    UncleanElection,
    /// A fault damaged a broker's files, and the broker went on using them.
    DamagedFile,
    /// A known fault of Apache Kafka.
    Kafka(KafkaFault),
    /// A flaw of transaction version 1, which only version 2 fixes (KAFKA-17754).
    LateEndTxn,
    /// A replica lost unflushed records in a power failure and then became the leader.
    PowerLoss,
    /// A fault destroyed the files of every replica that had a committed record, or of the voters that made a
    /// majority for committed metadata.
    DisksDestroyed,
}

impl CauseKind {
    /// The causes that are not in the list of Kafka's faults.
    pub const OTHERS: [CauseKind; 5] = [
        CauseKind::UncleanElection,
        CauseKind::LateEndTxn,
        CauseKind::PowerLoss,
        CauseKind::DisksDestroyed,
        CauseKind::DamagedFile,
    ];

    /// Finds a cause by its exact name.
    pub fn named(name: &str) -> Option<CauseKind> {
        let faults = KafkaFault::ALL.iter().copied().map(CauseKind::Kafka);
        faults.chain(CauseKind::OTHERS).find(|cause| cause.name() == name)
    }

    /// The name used in `expect.allow` and in reports.
    pub fn name(self) -> &'static str {
        match self {
            CauseKind::UncleanElection => "unclean-election",
            CauseKind::Kafka(fault) => fault.name(),
            CauseKind::LateEndTxn => "late-end-txn",
            CauseKind::PowerLoss => "power-loss",
            CauseKind::DisksDestroyed => "disks-destroyed",
            CauseKind::DamagedFile => "damaged-file",
        }
    }

    /// A one-sentence description.
    pub fn title(self) -> &'static str {
        match self {
            CauseKind::UncleanElection => "An unclean leader election lost committed records.",
            CauseKind::Kafka(fault) => fault.title(),
            CauseKind::LateEndTxn => "A delayed EndTxn request ended the next transaction (KAFKA-17754).",
            CauseKind::PowerLoss => "A power failure lost committed records that had not been flushed.",
            CauseKind::DisksDestroyed => "Committed records were destroyed with the files that held them.",
            CauseKind::DamagedFile => "A broker went on using a damaged file, as Kafka does.",
        }
    }

    /// Returns true if it can violate the property.
    pub fn can_break(self, property: Property) -> bool {
        match property {
            Property::Service(property) => self.can_break(property.caused_like),
            // A broker may take any bytes for its records or its state.
            _ if self == CauseKind::DamagedFile => true,
            _ => self.breaks().contains(&property),
        }
    }

    /// Returns true if it does its harm by taking committed records from a partition.
    pub fn loses_records(self) -> bool {
        self.breaks() == LOSS
    }

    /// Returns true if it is no fault of Kafka: settings, such as the number of replicas, decide whether it
    /// loses records.
    pub fn depends_on_settings(self) -> bool {
        !matches!(self, CauseKind::Kafka(_) | CauseKind::LateEndTxn)
    }

    fn breaks(self) -> &'static [Property] {
        match self {
            CauseKind::Kafka(fault) => fault.breaks(),
            CauseKind::LateEndTxn => KafkaFault::LateMarker.breaks(),
            CauseKind::UncleanElection | CauseKind::PowerLoss | CauseKind::DisksDestroyed => LOSS,
            CauseKind::DamagedFile => &[Property::ServedChecksum],
        }
    }
}
