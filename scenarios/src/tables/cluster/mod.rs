//! The `[cluster]` table. Its servers are the brokers, then the dedicated controllers. Server `i` has node
//! id `i + 1`, unless `node_ids` says otherwise.

mod check;
mod node_config;
mod recovery;
mod supervisor;
mod users;
mod version;

use serde::Deserialize;
use trial_metadata::config::{ConfigDef, broker_configs};
use trial_node::config::Value;
use trial_node::{KafkaFault, KafkaVersion, KnownBug, NodeId};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::dashed;

use crate::Scenario;

pub(crate) use check::{NODES_MAX, wrong_configs};
pub use recovery::Recovery;
pub use supervisor::Supervisor;

/// The brokers of a scenario.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// Its name, which each of several clusters needs. In cluster `A`, hosts are named `a-broker-1` and so on.
    pub name: Option<String>,
    /// Its region, or the regions over which it is stretched. Brokers take them in turn, also as their racks. Each
    /// of several clusters has a region of its own name by default.
    #[serde(default)]
    pub regions: Vec<String>,
    /// The version of Kafka that brokers and clients follow, from `"3.9"` to `"4.4"`. Defaults to `"4.1"`.
    #[serde(default, deserialize_with = "version::kafka")]
    #[cfg_attr(feature = "schemars", schemars(with = "Option<String>"))]
    pub kafka: Option<KafkaVersion>,
    /// The number of brokers, 1 to 99. Their hosts are named `broker-1` and up.
    pub nodes: u32,
    /// The number of controllers on machines of their own, up to 9. Their hosts are named `controller-1` and up.
    #[serde(default)]
    pub controllers: u32,
    /// The number of brokers, counted from `broker-1`, that are also controllers. By default all are, or none
    /// if `controllers` is set.
    pub combined: Option<u32>,
    /// The `node.id` of each broker, and then of each of the `controllers`. A broker's host is named after its id, as
    /// in `broker-0`. Servers beyond the list count on from its highest id, or from 1.
    #[serde(default)]
    pub node_ids: Vec<i32>,
    /// The cluster id that clients are told. A cluster's `name` goes in front of the default.
    /// Defaults to `"trial-cluster-000000001"`.
    pub id: Option<String>,
    /// Broker configs, by their Kafka names.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
    /// The configs in which single brokers or controllers differ, by host, as in `{ broker-2 = { "message.max.bytes" = 1000 } }`.
    #[serde(default)]
    pub node_config: SortedMap<String, SortedMap<String, Value>>,
    /// A broker's `server.properties`: its path from the scenario's folder, or its lines. Whatever Trial cannot
    /// use is left out with a note, and `config` overrides the rest.
    pub properties: Option<String>,
    /// Notes on the configs that have no effect.
    #[serde(skip)]
    pub(crate) notes: Vec<String>,
    /// SASL user names and passwords. Each user can use any mechanism in `sasl.enabled.mechanisms`.
    /// An entry such as `"SCRAM-SHA-512:alice"` counts for one mechanism, and only real clients can use it.
    #[serde(default)]
    pub users: SortedMap<String, String>,
    /// True if services, such as the registry and Connect, use the brokers' own listener. They then need no `user`, and
    /// no ACL applies to them.
    #[serde(default)]
    pub trust_services: bool,
    /// Each broker's `broker.rack`, in order. Unset by default.
    #[serde(default)]
    pub racks: Vec<String>,
    /// The rack of each of the `controllers`, in order. By default they take the brokers' racks in turn.
    #[serde(default)]
    pub controller_racks: Vec<String>,
    /// Initial feature levels, by their Kafka names.
    #[serde(default)]
    pub features: SortedMap<String, i16>,
    /// True if the cluster is like one that has had clients: its coordinators' topics exist, and its brokers have producer
    /// ids. By default it is true only under `trial serve`.
    pub warm: Option<bool>,
    /// Starts a broker or controller again that has exited by itself, as in `{ restart_after = "10s" }`. By default
    /// it stays down.
    pub supervisor: Option<Supervisor>,
    /// The time that brokers take to load their logs, as in `{ clean = "10s", unclean = "10m" }`. By default it is none.
    pub recovery: Option<Recovery>,
    /// Known bugs of Apache Kafka to fix in brokers and clients, by name, or `"all"`.
    #[serde(default, deserialize_with = "crate::causes::fault_list")]
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<String>"))]
    pub fix_bugs: Vec<KafkaFault>,
    /// A fixed bug of Apache Kafka to put back. Needs a build with the feature `known-bugs`.
    #[serde(default, deserialize_with = "crate::causes::bug")]
    #[cfg_attr(feature = "schemars", schemars(with = "Option<String>"))]
    pub bug: Option<KnownBug>,
}

impl Cluster {
    /// The most dedicated controllers that a cluster may have.
    pub const CONTROLLERS_MAX: u32 = 9;

    /// The number of brokers and dedicated controllers.
    pub fn servers(&self) -> u32 {
        self.nodes + self.controllers
    }

    /// A server's host name.
    pub fn host_name(&self, server: u32) -> String {
        self.own_name(&match server.checked_sub(self.nodes) {
            None => format!("broker-{}", self.node_id(server)),
            Some(controller) => format!("controller-{}", controller + 1),
        })
    }

    /// A server's `node.id`.
    pub fn node_id(&self, server: u32) -> NodeId {
        match server.checked_sub(self.node_ids.len() as u32) {
            None => NodeId(self.node_ids[server as usize]),
            Some(beyond) => {
                NodeId(self.node_ids.iter().max().unwrap_or(&0).saturating_add(beyond as i32 + 1))
            }
        }
    }

    /// The names of its users.
    pub fn user_names(&self) -> SortedSet<&str> {
        self.users.keys().map(|entry| trial_broker::user_name(entry)).collect()
    }

    /// Makes `name` unique among the clusters of a world.
    pub fn own_name(&self, name: &str) -> String {
        self.name.as_ref().map_or_else(|| name.to_owned(), |cluster| format!("{}-{name}", dashed(cluster)))
    }

    /// Returns true if it has this name, in any letter case.
    pub fn is_called(&self, name: &str) -> bool {
        self.name.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(name))
    }

    /// The servers that vote in the metadata quorum.
    pub fn voters(&self) -> impl Iterator<Item = u32> + use<> {
        let combined = self.combined.unwrap_or(if self.controllers == 0 { self.nodes } else { 0 });
        (0..combined).chain(self.nodes..self.servers())
    }

    /// A server's rack, if it has one.
    pub fn rack(&self, server: u32) -> Option<&String> {
        match server.checked_sub(self.nodes) {
            None => self.racks.get(server as usize),
            Some(controller) if self.controller_racks.is_empty() => {
                let distinct =
                    self.racks.iter().enumerate().filter(|(i, rack)| !self.racks[..*i].contains(rack));
                distinct.map(|(_, rack)| rack).cycle().nth(controller as usize)
            }
            Some(controller) => self.controller_racks.get(controller as usize),
        }
    }

    /// The racks of all servers, with repetitions.
    pub fn all_racks(&self) -> Vec<String> {
        [&self.racks[..], &self.controller_racks].concat()
    }
}

impl Scenario {
    /// The effective value of a numeric broker config.
    pub fn limit(&self, key: &str) -> u64 {
        let default = ConfigDef::find(broker_configs(), key)
            .ok()
            .and_then(|def| def.default_in(self.behavior().kafka()).parse().ok());
        number(&self.cluster.config, key).or(default).expect("the config has a numeric default")
    }
}

/// Reads a numeric config, if it is set.
pub(crate) fn number(config: &SortedMap<String, Value>, key: &str) -> Option<u64> {
    config.get(key)?.text().parse().ok()
}
