//! Checks `[cluster]`.

use trial_metadata::BootstrapFeatures;
use trial_metadata::config::{ConfigError, ConfigScope, StaticConfig};
use trial_node::Behavior;
use trial_node::config::{Value, properties};
use trial_sorted::{SortedMap, SortedSet};

use super::Cluster;
use crate::Scenario;
use crate::check::Basis;
use crate::check::Problems;
use crate::tables::region::wrong_name;

pub(crate) const NODES_MAX: u32 = 99;
/// Leaves room for the servers beyond `node_ids`, and for the ids that clients give their coordinators.
const ID_MAX: i32 = 1_000_000_000;

impl Cluster {
    /// Returns the key that makes the quorum impossible, with an error message.
    pub(crate) fn wrong_quorum(&self) -> Option<(&'static str, String)> {
        let Cluster { nodes, controllers, .. } = *self;
        if controllers > Cluster::CONTROLLERS_MAX {
            let most = Cluster::CONTROLLERS_MAX;
            return Some(("controllers", format!("controllers = {controllers}: must be from 0 to {most}")));
        }
        let least = u32::from(controllers == 0);
        if let Some(combined) = self.combined.filter(|combined| !(least..=nodes).contains(combined)) {
            return Some(("combined", format!("combined = {combined}: must be from {least} to {nodes}")));
        }
        let racks = self.controller_racks.len();
        let what = format!("controller_racks: got {racks} for {controllers} controllers; list one for each");
        (racks != 0 && racks != controllers as usize).then_some(("controller_racks", what))
    }

    fn wrong_ids(&self) -> Option<(&'static str, String)> {
        let is_plain = |c: char| c.is_ascii_graphic() && c != '\\';
        if self.id.as_ref().is_some_and(|id| !(1..=100).contains(&id.len()) || !id.chars().all(is_plain)) {
            return Some((
                "id",
                "id: expected 1 to 100 ASCII characters, without spaces and backslashes".to_owned(),
            ));
        }

        let ids = &self.node_ids;
        let is_wrong =
            ids.iter().any(|id| !(0..=ID_MAX).contains(id)) || SortedSet::from_iter(ids).len() < ids.len();
        is_wrong.then(|| {
            ("node_ids", format!("node_ids: each must be from 0 to {ID_MAX}, and differ from the others"))
        })
    }
}

impl Scenario {
    pub(crate) fn check_cluster(&self, problems: &mut Problems) {
        problems.from = self.place.at;
        self.check_place(problems);

        let nodes = self.cluster.nodes;
        let racks = self.cluster.racks.len();
        if !(1..=NODES_MAX).contains(&nodes) {
            problems.add("nodes", format!("nodes = {nodes}: must be from 1 to {NODES_MAX}"));
        } else if racks != 0 && racks != nodes as usize {
            problems.add_based_on(
                Basis::NodeCount,
                "racks",
                format!("racks: got {racks} for {nodes} nodes; list one per node"),
            );
        }
        problems.extend(self.cluster.wrong_quorum());
        problems.extend(self.cluster.wrong_ids());
        problems.extend(self.cluster.supervisor.and_then(|supervisor| supervisor.wrong_delay()));
        problems.extend(self.cluster.recovery.and_then(|recovery| recovery.wrong_time()));
        if !self.cluster.users.is_empty() && !self.has_sasl() {
            let what = "cluster.users: SASL is off; set the config \"sasl.enabled.mechanisms\", for example to \"PLAIN\"";
            problems.add("users", what.to_owned());
        }
        self.check_broker_configs(problems);
        self.check_features(problems);
        problems.from = 0;
    }

    /// Checks the cluster's name and regions.
    fn check_place(&self, problems: &mut Problems) {
        let Cluster { name, regions, nodes, controllers, .. } = &self.cluster;
        problems.extend_about("cluster: ", name.as_deref().and_then(wrong_name).map(|what| ("name", what)));
        problems.extend_about(
            "region: ",
            regions.iter().find_map(|it| wrong_name(it)).map(|what| ("regions", what)),
        );

        if regions.len() > *nodes.max(controllers).max(&1) as usize {
            let what =
                format!("regions: {} for {nodes} nodes; each needs a broker or a controller", regions.len());
            problems.add_based_on(Basis::NodeCount, "regions", what);
        }
        if !self.apps.is_empty() && self.has_several_clusters() {
            problems.from = self.apps[0].span().start;
            problems.add("", "app: an application runs against one cluster; remove the others".to_owned());
            problems.from = self.place.at;
        }
    }

    /// Checks each config, and then the valid ones together.
    fn check_broker_configs(&self, problems: &mut Problems) {
        let wrong = wrong_configs(self.behavior(), ConfigScope::Broker, &self.cluster.config);
        let mut config = properties(&self.cluster.config);
        config.retain(|name, _| !wrong.contains_key(name));
        problems.extend_about("cluster.config: ", wrong);
        let together = StaticConfig::parse_for(
            self.behavior(),
            config.iter().map(|(key, value)| (key.as_str(), value.as_str())),
        );
        if let Err(error) = together {
            problems.add("[cluster]", format!("cluster.config: {error}"));
        }
    }

    fn check_features(&self, problems: &mut Problems) {
        let features = self.cluster.features.iter().map(|(name, level)| (name.as_str(), *level));
        if let Err(error) = BootstrapFeatures::new_for(self.behavior(), features) {
            problems.add("features", format!("cluster.features: {error}"));
        }
    }
}

/// Returns a message for each invalid config, by name.
pub(crate) fn wrong_configs(
    behavior: Behavior,
    scope: ConfigScope,
    config: &SortedMap<String, Value>,
) -> SortedMap<String, String> {
    config
        .iter()
        .filter_map(|(name, value)| Some((name.clone(), wrong_config(behavior, scope, name, &value.text())?)))
        .collect()
}

/// Returns an error message for an invalid broker or topic config. Kafka configs that Trial does not
/// implement are rejected too, unless they cannot matter.
fn wrong_config(behavior: Behavior, scope: ConfigScope, name: &str, value: &str) -> Option<String> {
    let error = scope.check(name, value, behavior).err()?;
    let ConfigError::Unknown { nearest, .. } = error else { return Some(error.to_string()) };
    if let Some(absence) = scope.absence(name, behavior.kafka()) {
        return Some(absence);
    }
    let near = nearest.map_or(String::new(), |near| format!("; did you mean {near}?"));
    Some(format!("{name} is not a supported config (see `trial list --configs`){near}"))
}
