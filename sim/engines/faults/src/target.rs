//! Fault targets, given by host name or by role, and their resolution to hosts.

use std::fmt;

use serde::de::{self, Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::ser::{Serialize, SerializeMap, SerializeSeq, Serializer};
use trial_node::TopicPartition;
use trial_sorted::Sort;
use trial_text::dashed;
use trial_wire::StrBytes;

/// The hosts that a fault hits: a host, a role, or a list of these.
///
/// In TOML this is one of:
/// - a host name, such as `"broker-1"` or `"produce-0"`;
/// - `"controller"`, `"all_controllers"`, `"all_brokers"` or `"all_clients"`;
/// - `"sender"`, in a fault that has a trigger;
/// - a table with one key: `leader_of`, `followers_of`, `broker`, `rack`, `region`, `cluster`,
///   `group_coordinator_of`, `transaction_coordinator_of`, `share_coordinator_of` or `instance_of`;
/// - a list of the above.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "crate::target_form::TargetForm"))]
pub enum Target {
    /// A broker or client, by host name.
    Host(String),
    /// The leader of a partition.
    LeaderOf(TopicPartition),
    /// The followers of a partition.
    FollowersOf(TopicPartition),
    /// The group coordinator for a `group.id`.
    GroupCoordinatorOf(String),
    /// The transaction coordinator for a `transactional.id`.
    TransactionCoordinatorOf(String),
    /// The share coordinator for a share group and a partition, written as `workers:jobs-0`.
    ShareCoordinatorOf(String, TopicPartition),
    /// The hosts on which a service is processing a partition.
    InstanceOf(TopicPartition),
    /// The active controller (the quorum leader).
    Controller,
    /// A broker, by its zero-based index in the cluster.
    Broker(u32),
    /// Every broker.
    AllBrokers,
    /// Every client.
    AllClients,
    /// Every voter of the quorum.
    AllControllers,
    /// The brokers and controllers in a rack or zone.
    Rack(String),
    /// Every server, client and service in a region.
    Region(String),
    /// The brokers and controllers of a cluster.
    Cluster(String),
    /// The client whose request fired the trigger. Faults that name no target have this one.
    #[default]
    Sender,
    /// The union of several targets.
    Many(Vec<Target>),
}

/// Names of the hosts a fault affects: sorted, unique and never empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
#[serde(transparent)]
pub struct Hosts {
    names: Vec<String>,
    /// The region or cluster that they make up, if the plan named one.
    #[serde(skip)]
    place: Option<Box<Target>>,
}

impl Hosts {
    /// Sorts and deduplicates `names`.
    pub fn new(mut names: Vec<String>) -> Hosts {
        names.stable_sort();
        names.dedup();
        Hosts { names, place: None }
    }

    /// The host names, sorted.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// The [`Target::Region`] or [`Target::Cluster`] that was resolved to these hosts.
    pub fn place(&self) -> Option<&Target> {
        self.place.as_deref()
    }
}

impl fmt::Display for Hosts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.names.join(", "))
    }
}

/// Maps roles to the hosts that currently hold them. Implemented by the scenario runner.
pub trait Roles {
    /// Returns true if a host has this name.
    fn is_host(&self, name: &str) -> bool;
    /// All brokers, in index order.
    fn brokers(&self) -> Vec<String>;
    /// The quorum's voters, if they are known.
    fn controllers(&self) -> Vec<String> {
        Vec::new()
    }
    /// The brokers and controllers in a rack, if they are known.
    fn rack(&self, _name: &str) -> Vec<String> {
        Vec::new()
    }
    /// The servers, clients and services in a region.
    fn region(&self, _name: &str) -> Vec<String> {
        Vec::new()
    }
    /// The brokers and controllers of a cluster.
    fn cluster(&self, _name: &str) -> Vec<String> {
        Vec::new()
    }
    /// The hosts on which a service is processing a partition.
    fn instances_of(&self, _tp: &TopicPartition) -> Vec<String> {
        Vec::new()
    }
    /// All clients.
    fn clients(&self) -> Vec<String>;
    /// The quorum leader, if any.
    fn controller(&self) -> Option<String>;
    /// The broker that coordinates a group, by `group.id`.
    fn group_coordinator_of(&self, group: &str) -> Option<String>;
    /// The broker that coordinates a `transactional.id`.
    fn transaction_coordinator_of(&self, transactional_id: &str) -> Option<String>;
    /// The broker that stores a share group's state in a partition. A cluster that cannot tell has none.
    fn share_coordinator_of(&self, _group: &str, _tp: &TopicPartition) -> Option<String> {
        None
    }
    /// A partition's leader, if it exists and has one.
    fn leader_of(&self, tp: &TopicPartition) -> Option<String>;
    /// A partition's followers; empty if the partition does not exist.
    fn followers_of(&self, tp: &TopicPartition) -> Vec<String>;
}

/// A target matches no host.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ResolveError {
    /// The plan names an unknown host.
    #[error("there is no host called {name:?}")]
    NoSuchHost {
        /// The unknown name.
        name: String,
    },
    /// The plan uses a broker index that is out of range.
    #[error("there is no broker {index}: the cluster has {count}, numbered from 0")]
    NoSuchBroker {
        /// The requested index.
        index: u32,
        /// Number of brokers in the cluster.
        count: usize,
    },
    /// No host currently holds the role, so the fault cannot be injected.
    #[error("no host currently matches the target: {role}")]
    Vacant {
        /// The role.
        role: String,
    },
}

impl Target {
    /// Resolves the target to the hosts it currently matches.
    ///
    /// # Errors
    /// [`ResolveError`] if any part of it matches no host.
    pub fn resolve(&self, roles: &impl Roles) -> Result<Hosts, ResolveError> {
        let mut names = Vec::new();
        self.collect(roles, &mut names)?;
        let place = matches!(self, Target::Region(_) | Target::Cluster(_)).then(|| Box::new(self.clone()));
        Ok(Hosts { place, ..Hosts::new(names) })
    }

    fn collect(&self, roles: &impl Roles, names: &mut Vec<String>) -> Result<(), ResolveError> {
        let before = names.len();
        match self {
            Target::Host(name) if roles.is_host(name) => names.push(name.clone()),
            Target::Host(name) => return Err(ResolveError::NoSuchHost { name: name.clone() }),
            Target::LeaderOf(tp) => names.extend(roles.leader_of(tp)),
            Target::FollowersOf(tp) => names.extend(roles.followers_of(tp)),
            Target::GroupCoordinatorOf(group) => names.extend(roles.group_coordinator_of(group)),
            Target::TransactionCoordinatorOf(id) => names.extend(roles.transaction_coordinator_of(id)),
            Target::ShareCoordinatorOf(group, tp) => names.extend(roles.share_coordinator_of(group, tp)),
            Target::InstanceOf(tp) => names.extend(roles.instances_of(tp)),
            Target::Controller => names.extend(roles.controller()),
            Target::Broker(index) => {
                let brokers = roles.brokers();
                let name = brokers
                    .get(*index as usize)
                    .ok_or(ResolveError::NoSuchBroker { index: *index, count: brokers.len() })?;
                names.push(name.clone());
            }
            Target::AllBrokers => names.extend(roles.brokers()),
            Target::AllClients => names.extend(roles.clients()),
            Target::AllControllers => names.extend(roles.controllers()),
            Target::Rack(rack) => names.extend(roles.rack(rack)),
            Target::Region(region) => names.extend(roles.region(region)),
            Target::Cluster(cluster) => names.extend(roles.cluster(cluster)),
            Target::Sender => {}
            Target::Many(targets) => targets.iter().try_for_each(|target| target.collect(roles, names))?,
        }
        if names.len() == before {
            return Err(ResolveError::Vacant { role: self.to_string() });
        }
        Ok(())
    }

    /// Replaces the role of the sender with a host.
    #[must_use]
    pub fn with_sender(&self, host: &str) -> Target {
        match self {
            Target::Sender => Target::Host(host.to_owned()),
            Target::Many(targets) => Target::Many(targets.iter().map(|it| it.with_sender(host)).collect()),
            other => other.clone(),
        }
    }

    /// Calls `each` with the target or, for a list, with every target in it.
    pub fn for_each(&self, each: &mut dyn FnMut(&Target)) {
        match self {
            Target::Many(targets) => {
                for target in targets {
                    target.for_each(each);
                }
            }
            one => each(one),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Host(name) => f.write_str(name),
            Target::LeaderOf(tp) => write!(f, "leader of {tp}"),
            Target::FollowersOf(tp) => write!(f, "followers of {tp}"),
            Target::GroupCoordinatorOf(group) => write!(f, "coordinator of group {group}"),
            Target::TransactionCoordinatorOf(id) => write!(f, "coordinator of transactional id {id}"),
            Target::ShareCoordinatorOf(group, tp) => write!(f, "share coordinator of group {group} in {tp}"),
            Target::InstanceOf(tp) => write!(f, "instance that reads {tp}"),
            Target::Controller => f.write_str("controller"),
            Target::Broker(index) => write!(f, "broker {index}"),
            Target::AllBrokers => f.write_str("all brokers"),
            Target::AllClients => f.write_str("all clients"),
            Target::AllControllers => f.write_str("all controllers"),
            Target::Sender => f.write_str("the sender"),
            Target::Rack(rack) => write!(f, "rack {rack}"),
            Target::Region(region) => write!(f, "region {region}"),
            Target::Cluster(cluster) => write!(f, "cluster {cluster}"),
            Target::Many(targets) => {
                for (i, target) in targets.iter().enumerate() {
                    write!(f, "{}{target}", if i == 0 { "" } else { ", " })?;
                }
                Ok(())
            }
        }
    }
}

const EXPECTED: &str = "a host name, \"controller\", \"all_controllers\", \"all_brokers\", \"all_clients\", a table \
                        with one of leader_of, followers_of, broker, rack, region, cluster, instance_of, \
                        group_coordinator_of, transaction_coordinator_of and share_coordinator_of, or a list of these";
const KEYS: &[&str] = &[
    "leader_of",
    "followers_of",
    "broker",
    "rack",
    "region",
    "cluster",
    "instance_of",
    "group_coordinator_of",
    "transaction_coordinator_of",
    "share_coordinator_of",
];

/// Parses a partition name such as `orders-0`, splitting at the last dash.
///
/// # Errors
/// A message that shows the expected format.
pub fn parse_partition(text: &str) -> Result<TopicPartition, String> {
    text.rsplit_once('-')
        .filter(|(topic, index)| !topic.is_empty() && index.bytes().all(|b| b.is_ascii_digit()))
        .and_then(|(topic, index)| Some((topic, index.parse().ok()?)))
        .map(|(topic, index)| TopicPartition::new(StrBytes::from_string(topic.to_owned()), index))
        .ok_or_else(|| {
            format!("{text:?} is not a partition: write the topic, a dash and the index, as in \"orders-0\"")
        })
}

impl<'de> Deserialize<'de> for Target {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct TargetVisitor;

        impl<'de> Visitor<'de> for TargetVisitor {
            type Value = Target;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(EXPECTED)
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Target, E> {
                Ok(match dashed(text).as_str() {
                    "controller" => Target::Controller,
                    "sender" => Target::Sender,
                    "all-brokers" => Target::AllBrokers,
                    "all-clients" => Target::AllClients,
                    "all-controllers" => Target::AllControllers,
                    "" => return Err(E::invalid_value(de::Unexpected::Str(text), &self)),
                    _ => Target::Host(text.trim().to_ascii_lowercase()),
                })
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Target, A::Error> {
                let mut targets = Vec::new();
                while let Some(target) = seq.next_element()? {
                    targets.push(target);
                }
                if targets.is_empty() {
                    return Err(de::Error::invalid_length(0, &self));
                }
                Ok(Target::Many(targets))
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Target, A::Error> {
                let Some(key) = map.next_key::<String>()? else {
                    return Err(de::Error::invalid_length(0, &self));
                };
                let partition = |text: String| parse_partition(&text).map_err(de::Error::custom);
                let target = match dashed(&key).replace('-', "_").as_str() {
                    "leader_of" => Target::LeaderOf(partition(map.next_value()?)?),
                    "followers_of" => Target::FollowersOf(partition(map.next_value()?)?),
                    "instance_of" => Target::InstanceOf(partition(map.next_value()?)?),
                    "broker" => Target::Broker(map.next_value()?),
                    "rack" | "zone" => Target::Rack(map.next_value()?),
                    "region" => Target::Region(map.next_value()?),
                    "cluster" => Target::Cluster(map.next_value()?),
                    "group_coordinator_of" => Target::GroupCoordinatorOf(map.next_value()?),
                    "transaction_coordinator_of" => Target::TransactionCoordinatorOf(map.next_value()?),
                    "share_coordinator_of" => {
                        let key: String = map.next_value()?;
                        let expected = || {
                            de::Error::custom(format!(
                                "{key:?}: expected a group and a partition, as in \"workers:jobs-0\""
                            ))
                        };
                        let (group, partition) = key.rsplit_once(':').ok_or_else(expected)?;
                        Target::ShareCoordinatorOf(
                            group.to_owned(),
                            parse_partition(partition).map_err(de::Error::custom)?,
                        )
                    }
                    other => return Err(de::Error::unknown_field(other, KEYS)),
                };
                match map.next_key::<String>()? {
                    Some(second) => Err(de::Error::custom(format!(
                        "{key} and {second} in one target: put them in a list"
                    ))),
                    None => Ok(target),
                }
            }
        }

        deserializer.deserialize_any(TargetVisitor)
    }
}

impl Serialize for Target {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let entry = |key: &str, value: &dyn fmt::Display| (key.to_owned(), value.to_string());
        let (key, value) = match self {
            Target::Host(name) => return serializer.serialize_str(name),
            Target::Controller => return serializer.serialize_str("controller"),
            Target::Sender => return serializer.serialize_str("sender"),
            Target::AllBrokers => return serializer.serialize_str("all_brokers"),
            Target::AllClients => return serializer.serialize_str("all_clients"),
            Target::AllControllers => return serializer.serialize_str("all_controllers"),
            Target::Many(targets) => {
                let mut seq = serializer.serialize_seq(Some(targets.len()))?;
                targets.iter().try_for_each(|target| seq.serialize_element(target))?;
                return seq.end();
            }
            Target::Broker(index) => {
                let mut map = serializer.serialize_map(Some(1))?;
                map.serialize_entry("broker", index)?;
                return map.end();
            }
            Target::GroupCoordinatorOf(group) => entry("group_coordinator_of", group),
            Target::TransactionCoordinatorOf(id) => entry("transaction_coordinator_of", id),
            Target::ShareCoordinatorOf(group, tp) => entry("share_coordinator_of", &format!("{group}:{tp}")),
            Target::Rack(rack) => entry("rack", rack),
            Target::Region(region) => entry("region", region),
            Target::Cluster(cluster) => entry("cluster", cluster),
            Target::InstanceOf(tp) => entry("instance_of", tp),
            Target::LeaderOf(tp) => entry("leader_of", tp),
            Target::FollowersOf(tp) => entry("followers_of", tp),
        };
        let mut map = serializer.serialize_map(Some(1))?;
        map.serialize_entry(&key, &value)?;
        map.end()
    }
}
