//! The labels by which journals, `--json` and folder names tell symptoms and crashes apart.
//!
//! They are a stored format: changing one splits a group in a campaign that is continued or merged.  That is why
//! some read oddly.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use trial_node::Symptom;

use super::AbortKind;
use crate::migrate;

macro_rules! symptom_labels {
    ($($symptom:ident = $label:literal,)*) => {
        pub(super) fn of_symptom(symptom: Symptom) -> &'static str {
            match symptom { $(Symptom::$symptom => $label,)* }
        }

        fn symptom_with(label: &str) -> Option<Symptom> {
            match label {
                $($label => Some(Symptom::$symptom),)*
                _ => None,
            }
        }
    };
}

symptom_labels! {
    BrokerDown = "broker is not running",
    ClientDown = "client is not running",
    NoQuorumLeader = "the metadata quorum has no leader",
    OldQuorumEpoch = "broker is not in quorum epoch",
    MetadataBehind = "broker has metadata up to but",
    WrongReplicas = "has replicas which does not match",
    StrayReplica = "broker still has a replica of",
    NoLeader = "has no leader",
    UnderReplicated = "has ISR but replicas",
    LogDirOffline = "has ISR but replicas broker took",
    LeaderUnaware = "broker does not lead in epoch",
    TransactionOpenInLog = "broker has a transaction of producer",
    TransactionOpenAtCoordinator = "the transaction of is in state",
    TransactionOpenAtProducer = "transaction of producer has been open",
    CoordinatorNotLoaded = "broker leads and has not loaded",
    GroupRebalancing = "group is rebalancing after epoch",
    RecordsOutstanding = "records are neither acknowledged nor failed",
    ProducerWaiting = "producer has unacknowledged records",
    ConsumerBehind = "consumer is behind in read up",
    ConsumerOutsideGroup = "consumer is not a member of",
    ConsumerRejoining = "consumer is still rejoining its group;",
    ConsumerRevoking = "consumer is still revoking partitions in",
    ConsumerBusy = "a consumer is still at work",
    OffsetsUncommitted = "consumer has uncommitted offsets in group",
    ShareGroupBehind = "a share group is behind",
    AuditDown = "the audit client is not running",
    AuditWithoutPartitions = "the audit found no partitions for",
    AuditBehind = "the audit cannot read to its",
    ServiceFailed = "a service failed",
    ServiceStarting = "a service is still starting",
    ServiceRebalancing = "a service is still rebalancing",
    ServiceUncommitted = "a service has uncommitted work",
    ServiceBehind = "a service is behind",
    ServiceUnassigned = "a service has unassigned input",
    Other = "other",
}

pub(super) fn of_abort(kind: &AbortKind) -> String {
    match kind {
        AbortKind::InvalidMessage { api } => format!("seed sent an invalid {api} version"),
        AbortKind::WrongEnd { sent } => format!("seed sent a {sent} on the"),
        AbortKind::Sockets => "socket error".to_owned(),
        AbortKind::Livelock => "seed steps without time passing".to_owned(),
        AbortKind::UnfitFault => "a fault does not fit the cluster".to_owned(),
        AbortKind::UnreadableLog => "seed reading a log for the".to_owned(),
        AbortKind::UnreadableRecord => "the worker's record is unreadable".to_owned(),
    }
}

/// Leaves the numbers out of the operating system's account of a process's end.
pub(super) fn of_exit_status(status: &str) -> String {
    let words = status.split_whitespace().filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
    words.collect::<Vec<_>>().join(" ")
}

pub(super) fn write_symptom<S: Serializer>(symptom: &Option<Symptom>, to: S) -> Result<S::Ok, S::Error> {
    symptom.map(of_symptom).serialize(to)
}

pub(super) fn read_symptom<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Symptom>, D::Error> {
    let label = Option::<String>::deserialize(from)?;
    Ok(label.map(|label| symptom_with(&label).unwrap_or_else(|| migrate::symptom(&label))))
}

pub(super) fn read_crash<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    let label = String::deserialize(from)?;
    Ok(migrate::abort(&label).map_or(label, |kind| of_abort(&kind)))
}
