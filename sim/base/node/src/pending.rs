//! The things that have not recovered after the last fault.
//!
//! To add a way of not recovering, add a `Symptom` here, and its label in `sim/runner/campaign/src/failure/label.rs`.
//! Campaigns store those labels.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::TopicPartition;

/// Something that has not recovered yet. It displays as one line: `summary: reason; remark`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pending {
    /// Its kind.
    pub symptom: Symptom,
    /// The partition, if only its own leader and replicas are concerned. The checkers seek a cause there.
    #[serde(skip)]
    pub partition: Option<TopicPartition>,
    /// A clause that can stand alone, such as `broker 2 is not running`.
    pub summary: String,
    /// The error or the figures behind it.
    pub reason: Option<String>,
    /// The end of the line, with its own leading punctuation.
    pub remark: String,
    /// Kafka's name of the error that the reason or the remark tells of.
    #[serde(default)]
    pub error: Option<String>,
}

impl Pending {
    /// Describes a symptom in one clause.
    pub fn new(symptom: Symptom, summary: impl Into<String>) -> Pending {
        Pending {
            symptom,
            partition: None,
            summary: summary.into(),
            reason: None,
            remark: String::new(),
            error: None,
        }
    }

    /// Adds the reason.
    #[must_use]
    pub fn because(self, reason: impl fmt::Display) -> Pending {
        Pending { reason: Some(reason.to_string()), ..self }
    }

    /// Names the error that the reason or the remark tells of, if there is one.
    #[must_use]
    pub fn with_error(self, error: Option<&str>) -> Pending {
        Pending { error: error.map(str::to_owned), ..self }
    }

    /// Adds the remark.
    #[must_use]
    pub fn remarking(self, remark: impl fmt::Display) -> Pending {
        Pending { remark: remark.to_string(), ..self }
    }
}

impl fmt::Display for Pending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary)?;
        if let Some(reason) = &self.reason {
            write!(f, ": {reason}")?;
        }
        f.write_str(&self.remark)
    }
}

/// A way of not recovering. A campaign has one group of failures for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Symptom {
    /// A broker or controller should be running but is not.
    BrokerDown,
    /// A client's process should be running but is not.
    ClientDown,
    /// The metadata quorum has no leader.
    NoQuorumLeader,
    /// A broker or controller is not in the leader's quorum epoch.
    OldQuorumEpoch,
    /// A broker or controller lacks metadata that was committed a while ago.
    MetadataBehind,
    /// A partition's replicas are not those of its reassignment.
    WrongReplicas,
    /// A broker keeps a replica that is not assigned to it.
    StrayReplica,
    /// A partition has no leader.
    NoLeader,
    /// A replica is out of sync.
    UnderReplicated,
    /// A replica is out of sync, and its broker has an offline log directory.
    LogDirOffline,
    /// A partition's elected leader does not lead it.
    LeaderUnaware,
    /// A replica has an open transaction.
    TransactionOpenInLog,
    /// A coordinator has an unfinished transaction.
    TransactionOpenAtCoordinator,
    /// A producer has an open transaction.
    TransactionOpenAtProducer,
    /// The leader of an internal partition has not loaded its coordinator.
    CoordinatorNotLoaded,
    /// A group is rebalancing.
    GroupRebalancing,
    /// Some records of the run are neither acknowledged nor failed.
    RecordsOutstanding,
    /// One producer has unacknowledged records.
    ProducerWaiting,
    /// A consumer has not read a partition to its end.
    ConsumerBehind,
    /// A consumer is not a member of its group.
    ConsumerOutsideGroup,
    /// A consumer is rejoining its group.
    ConsumerRejoining,
    /// A consumer is giving up partitions.
    ConsumerRevoking,
    /// A consumer has uncommitted offsets.
    OffsetsUncommitted,
    /// A share group has not finished all records of a partition.
    ShareGroupBehind,
    /// The final audit's client is not running.
    AuditDown,
    /// The final audit found no partitions for a topic.
    AuditWithoutPartitions,
    /// The final audit cannot read a partition to its end.
    AuditBehind,
    /// A service gave up because of the error in [`Pending::reason`].
    ServiceFailed,
    /// A service has not finished starting.
    ServiceStarting,
    /// A service is moving or restoring its work.
    ServiceRebalancing,
    /// A service has uncommitted work.
    ServiceUncommitted,
    /// A service has not read its input to the end.
    ServiceBehind,
    /// A part of a service's input is read by none of its instances.
    ServiceUnassigned,
    /// Anything else, such as on a real cluster, whose runs no campaign groups.
    Other,
    /// An application is still at work on the records of a poll, or in its rebalance listener.
    ConsumerBusy,
}
