//! The records of the metadata log (`metadata/src/main/resources/common/metadata/*.json` in Kafka's source).
//!
//! To add a metadata record, declare it here, and apply it in `MetadataImage::replay`.

mod decode;
mod encode;
mod key;
mod quota;
mod security;
#[cfg(test)]
mod tests;

use std::fmt;

use trial_node::{LeaderEpoch, NodeId, ProducerId, TopicIdPartition};
use trial_security::acl::Acl;
use trial_security::{ScramCredential, ScramMechanism};
use trial_wire::{StrBytes, TopicName, Uuid};

pub use decode::MetadataDecodeError;
pub use quota::{QuotaEntity, QuotaName, QuotaValue};

pub(crate) use encode::{put_partition, put_register_broker};

/// One record of the metadata log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MetadataRecord {
    /// A broker's process registered (api key 0).
    RegisterBroker(BrokerRegistration),
    /// A broker was removed from the cluster (1).
    UnregisterBroker {
        /// The broker.
        broker_id: NodeId,
        /// The epoch of the removed registration.
        broker_epoch: i64,
    },
    /// A topic was created (2). Its partitions follow as separate records.
    Topic {
        /// The topic name.
        name: TopicName,
        /// The topic id.
        topic_id: Uuid,
    },
    /// A partition was created (3).
    Partition {
        /// The partition.
        id: TopicIdPartition,
        /// The partition's state.
        registration: PartitionRegistration,
    },
    /// A config was set or removed (4).
    Config {
        /// The configured resource.
        resource: ConfigResource,
        /// The config's name.
        name: StrBytes,
        /// The new value, or `None` to remove the override.
        value: Option<StrBytes>,
    },
    /// A partition's state changed (5). Each such record bumps the partition epoch.
    PartitionChange(PartitionChange),
    /// A broker was fenced (7; newer controllers write [`MetadataRecord::BrokerRegistrationChange`]).
    FenceBroker {
        /// The broker.
        broker_id: NodeId,
        /// The broker epoch.
        broker_epoch: i64,
    },
    /// A broker was unfenced (8; newer controllers write [`MetadataRecord::BrokerRegistrationChange`]).
    UnfenceBroker {
        /// The broker.
        broker_id: NodeId,
        /// The broker epoch.
        broker_epoch: i64,
    },
    /// A topic was deleted, along with its partitions and configs (9).
    RemoveTopic {
        /// The topic id.
        topic_id: Uuid,
    },
    /// A SCRAM credential was set (11).
    UserScramCredential {
        /// The user's name.
        name: StrBytes,
        /// The SCRAM mechanism.
        mechanism: ScramMechanism,
        /// The salt and keys derived from the password.
        credential: ScramCredential,
    },
    /// A feature is finalized at a level (12).
    FeatureLevel {
        /// The feature's name, for example `metadata.version`.
        name: StrBytes,
        /// The level, or 0 to disable the feature.
        level: i16,
    },
    /// A quota was set or removed (14).
    ClientQuota {
        /// The entity the quota applies to.
        entity: QuotaEntity,
        /// The quota type, such as `producer_byte_rate`.
        key: StrBytes,
        /// The limit, or `None` to remove the quota.
        value: Option<QuotaValue>,
    },
    /// A block of producer ids was given to a broker (15).
    ProducerIds {
        /// The broker.
        broker_id: NodeId,
        /// The broker epoch.
        broker_epoch: i64,
        /// The first id that is still free.
        next_producer_id: ProducerId,
    },
    /// A broker was fenced or unfenced, or began its controlled shutdown (17).
    BrokerRegistrationChange(BrokerRegistrationChange),
    /// An ACL was created (18).
    AccessControlEntry {
        /// The ACL id.
        id: Uuid,
        /// The ACL.
        acl: Acl,
    },
    /// An ACL was deleted (19).
    RemoveAccessControlEntry {
        /// The ACL id.
        id: Uuid,
    },
    /// An empty record that shows the quorum can still commit (20, KIP-835).
    NoOp,
    /// A SCRAM credential was deleted (22).
    RemoveUserScramCredential {
        /// The user's name.
        name: StrBytes,
        /// The SCRAM mechanism.
        mechanism: ScramMechanism,
    },
    /// A topic's eligible leader replicas were cleared because its `min.insync.replicas` may have changed
    /// (28, KIP-966).
    ClearElr {
        /// The topic; `None` for all.
        topic: Option<TopicName>,
    },
}

/// Directory ids below this value are reserved and never identify a real directory (KIP-858).
pub const RESERVED_DIRECTORIES: u128 = 100;
/// Marks a replica that its broker has not yet assigned to one of several directories.
pub const UNASSIGNED_DIRECTORY: Uuid = Uuid::from_u128(1);
/// Marks a replica that is in an unknown offline directory.
pub const LOST_DIRECTORY: Uuid = Uuid::from_u128(2);

/// A broker's registration and fencing state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerRegistration {
    /// The broker.
    pub broker_id: NodeId,
    /// The offset of the registration record, which increases with each registration.
    pub broker_epoch: i64,
    /// A random id generated each time the broker starts.
    pub incarnation_id: Uuid,
    /// The broker's listeners.
    pub end_points: Vec<BrokerEndpoint>,
    /// The supported features.
    pub features: Vec<BrokerFeature>,
    /// The broker's rack.
    pub rack: Option<StrBytes>,
    /// True if the broker is hidden from clients and its replicas do not count as in sync.
    pub fenced: bool,
    /// True if the broker is shutting down. It keeps serving until leadership has moved away.
    pub in_controlled_shutdown: bool,
    /// The sorted ids of the online log directories.
    pub log_dirs: Vec<Uuid>,
}

impl BrokerRegistration {
    /// Returns true if the broker is neither fenced nor shutting down, so it may lead partitions and join
    /// ISRs.
    pub fn is_active(&self) -> bool {
        !self.fenced && !self.in_controlled_shutdown
    }

    /// Returns true if `dir` is one of the broker's online directories. An unassigned directory counts as
    /// online.
    pub fn has_online_dir(&self, dir: Uuid) -> bool {
        let unknown = dir.as_u128() < RESERVED_DIRECTORIES && dir != LOST_DIRECTORY;
        unknown || self.log_dirs.contains(&dir)
    }

    /// The listener called `name`.
    pub fn end_point(&self, name: &str) -> Option<&BrokerEndpoint> {
        self.end_points.iter().find(|end_point| end_point.name.as_str() == name)
    }
}

/// One listener of a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerEndpoint {
    /// The listener's name.
    pub name: StrBytes,
    /// The advertised host.
    pub host: StrBytes,
    /// The advertised port.
    pub port: u16,
    /// The security protocol's id; 0 is PLAINTEXT.
    pub security_protocol: i16,
}

/// The levels of a feature that a broker supports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerFeature {
    /// The feature's name.
    pub name: StrBytes,
    /// The lowest level.
    pub min_supported_version: i16,
    /// The highest level.
    pub max_supported_version: i16,
}

/// A leader's recovery state after an unclean election (KIP-704).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(i8)]
pub enum LeaderRecoveryState {
    /// The leader was elected cleanly or has recovered.
    #[default]
    Recovered = 0,
    /// The leader was elected uncleanly and has not yet recovered.
    Recovering = 1,
}

impl LeaderRecoveryState {
    /// Looks up a state by its wire id.
    pub fn from_id(id: i8) -> Option<LeaderRecoveryState> {
        match id {
            0 => Some(LeaderRecoveryState::Recovered),
            1 => Some(LeaderRecoveryState::Recovering),
            _ => None,
        }
    }
}

/// A partition's state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartitionRegistration {
    /// All replicas, with the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// The log directory of each replica, in the order of `replicas` (KIP-858). Unreported directories are
    /// [`UNASSIGNED_DIRECTORY`], or nil in records that predate directory ids.
    pub directories: Vec<Uuid>,
    /// The in-sync replicas. Empty only if eligible leader replicas are tracked (KIP-966).
    pub isr: Vec<NodeId>,
    /// Replicas being removed by a reassignment.
    pub removing_replicas: Vec<NodeId>,
    /// Replicas being added by a reassignment.
    pub adding_replicas: Vec<NodeId>,
    /// Eligible leader replicas (KIP-966). They are outside the ISR but have all committed records, and may
    /// lead if the ISR is empty.
    pub elr: Vec<NodeId>,
    /// The last leader of a leaderless partition, if ELR is enabled (KIP-966).
    pub last_known_elr: Vec<NodeId>,
    /// The leader, or [`NodeId::NONE`].
    pub leader: NodeId,
    /// The leader's recovery state after an unclean election.
    pub leader_recovery_state: LeaderRecoveryState,
    /// Incremented on every leader change.
    pub leader_epoch: LeaderEpoch,
    /// Incremented on every partition change.
    pub partition_epoch: i32,
}

impl PartitionRegistration {
    /// Returns true if a reassignment is in progress (KIP-455).
    pub fn is_reassigning(&self) -> bool {
        !self.adding_replicas.is_empty() || !self.removing_replicas.is_empty()
    }

    /// The log directory of a replica; the nil id if none is assigned, or there is no such replica.
    pub fn directory(&self, replica: NodeId) -> Uuid {
        let place = self.replicas.iter().position(|id| *id == replica);
        place.and_then(|place| self.directories.get(place).copied()).unwrap_or_default()
    }

    /// The first replica, which is the preferred leader.
    pub fn preferred_replica(&self) -> NodeId {
        self.replicas.first().copied().unwrap_or(NodeId::NONE)
    }
}

/// An update to a partition's state. Fields set to `None` are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartitionChange {
    /// The partition.
    pub id: TopicIdPartition,
    /// The new ISR.
    pub isr: Option<Vec<NodeId>>,
    /// The new leader, or [`NodeId::NONE`]. Any value bumps the leader epoch, even the current leader.
    pub leader: Option<NodeId>,
    /// The new replicas.
    pub replicas: Option<Vec<NodeId>>,
    /// The new list of replicas being removed.
    pub removing_replicas: Option<Vec<NodeId>>,
    /// The new list of replicas being added.
    pub adding_replicas: Option<Vec<NodeId>>,
    /// The new recovery state.
    pub leader_recovery_state: Option<LeaderRecoveryState>,
    /// The new eligible leader replicas.
    pub elr: Option<Vec<NodeId>>,
    /// The new last known leader.
    pub last_known_elr: Option<Vec<NodeId>>,
    /// The new log directories.
    pub directories: Option<Vec<Uuid>>,
}

/// An update to a broker's registration. Fields set to `None` are unchanged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerRegistrationChange {
    /// The broker.
    pub broker_id: NodeId,
    /// The broker epoch.
    pub broker_epoch: i64,
    /// The new fencing state.
    pub fenced: Option<bool>,
    /// True if the broker enters controlled shutdown. Only a new registration clears that state.
    pub in_controlled_shutdown: bool,
    /// The new log directories.
    pub log_dirs: Option<Vec<Uuid>>,
}

/// A resource that can have config overrides.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConfigResource {
    /// One topic.
    Topic(TopicName),
    /// One broker.
    Broker(NodeId),
    /// The cluster-wide default, encoded on the wire as a broker with an empty name.
    BrokerDefault,
    /// One group, whether it exists or not (KIP-848).
    Group(StrBytes),
    /// One client metrics subscription (KIP-714).
    ClientMetrics(StrBytes),
}

impl fmt::Display for ConfigResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConfigResource::Topic(name) => write!(f, "topic {}", name.as_str()),
            ConfigResource::Broker(id) => write!(f, "broker {id}"),
            ConfigResource::BrokerDefault => f.write_str("all brokers"),
            ConfigResource::Group(name) => write!(f, "group {}", name.as_str()),
            ConfigResource::ClientMetrics(name) => write!(f, "client metrics {}", name.as_str()),
        }
    }
}

impl ConfigResource {
    /// `ConfigResource.Type` of a topic on the wire.
    pub const TOPIC: i8 = 2;
    /// `ConfigResource.Type` of a broker on the wire.
    pub const BROKER: i8 = 4;

    /// `ConfigResource.Type` of a group on the wire.
    pub const GROUP: i8 = 32;
    /// `ConfigResource.Type` of a client metrics subscription on the wire.
    pub const CLIENT_METRICS: i8 = 16;

    /// Parses a wire type and name. Returns `None` if the type is unknown or the name is invalid for it.
    pub fn from_wire(resource_type: i8, name: &StrBytes) -> Option<ConfigResource> {
        match resource_type {
            ConfigResource::TOPIC => Some(ConfigResource::Topic(TopicName(name.clone()))),
            ConfigResource::BROKER if name.is_empty() => Some(ConfigResource::BrokerDefault),
            ConfigResource::BROKER => {
                let id: i32 = name.parse().ok()?;
                (id >= 0).then_some(ConfigResource::Broker(NodeId(id)))
            }
            // Groups have no cluster-wide default resource.
            ConfigResource::GROUP if !name.is_empty() => Some(ConfigResource::Group(name.clone())),
            ConfigResource::CLIENT_METRICS if !name.is_empty() => {
                Some(ConfigResource::ClientMetrics(name.clone()))
            }
            _ => None,
        }
    }

    /// The type and the name on the wire.
    pub fn to_wire(&self) -> (i8, StrBytes) {
        match self {
            ConfigResource::Topic(name) => (ConfigResource::TOPIC, name.0.clone()),
            ConfigResource::Broker(id) => (ConfigResource::BROKER, StrBytes::from(id.to_string())),
            ConfigResource::BrokerDefault => (ConfigResource::BROKER, StrBytes::new()),
            ConfigResource::Group(name) => (ConfigResource::GROUP, name.clone()),
            ConfigResource::ClientMetrics(name) => (ConfigResource::CLIENT_METRICS, name.clone()),
        }
    }
}
