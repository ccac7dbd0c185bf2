//! Finds the clusters that `--set` means: the one in `cluster.NAME.KEY`, or else all that have the key.
//!
//! - `--set` with `min.insync.replicas=2`, `cluster.nodes=5` changes every cluster.
//! - `--set` with `cluster.B.min.insync.replicas=2`, `cluster.B.nodes=5` changes cluster B.
//! - `--set` with `cluster.B.workload.produce.clients=3` changes the produce workloads of B.
//! - `--set` with `workload.2.clients=3` changes the second workload of the file.
//! - `--set` with `link.latency=80ms` changes every link.

use toml::Table;
use trial_service_api::ScenarioView;

use super::{ChangeError, Setting};
use crate::Scenario;
use crate::clusters::{entries, own_lists};
use crate::read::spelled;
use crate::tables::region::unknown_place;

/// The fields of `[cluster]`, which `cluster.NAME.FIELD` sets.
const CLUSTER_FIELDS: [&str; 20] = [
    "kafka",
    "regions",
    "nodes",
    "controllers",
    "combined",
    "node_ids",
    "id",
    "trust_services",
    "config",
    "properties",
    "users",
    "racks",
    "controller_racks",
    "features",
    "warm",
    "supervisor",
    "node_config",
    "recovery",
    "fix_bugs",
    "bug",
];

impl Setting {
    pub(super) fn apply_to_clusters(&self, scenario: &Scenario, file: &mut Table) -> Result<(), ChangeError> {
        if let Some((cluster, setting)) =
            self.of_named_cluster(scenario).or_else(|| self.of_entry(scenario, file))
        {
            return cluster.edit_own_part(file, |part| setting.apply(cluster, part));
        }

        if let Some(unknown) = self.unknown_cluster(scenario) {
            return Err(ChangeError::Invalid(unknown));
        }

        let apply = |cluster: &Scenario| cluster.edit_own_part(file, |part| self.apply(cluster, part));
        scenario.each_cluster().map(apply).reduce(Result::or).unwrap_or(Ok(()))
    }

    /// Splits `cluster.NAME.KEY` into the cluster and the setting as it would be in a file with only that one.
    fn of_named_cluster<'a>(&self, scenario: &'a Scenario) -> Option<(&'a Scenario, Setting)> {
        let (name, key) = self.key.strip_prefix("cluster.")?.split_once('.')?;
        let cluster = scenario.each_cluster().find(|it| it.cluster.is_called(name))?;

        let (first, rest) = key.split_at(key.find('.').unwrap_or(key.len()));
        let field = spelled(first, &CLUSTER_FIELDS).filter(|it| rest.is_empty() || *it == first);
        Some((cluster, self.with_key(field.map_or(key.to_owned(), |field| format!("cluster.{field}{rest}")))))
    }

    /// Returns a message if the key has the form `cluster.NAME.KEY`, and no cluster has that name.
    fn unknown_cluster(&self, scenario: &Scenario) -> Option<String> {
        let (name, _) = self.key.strip_prefix("cluster.")?.split_once('.')?;
        let is_name = scenario.has_several_clusters() && spelled(name, &CLUSTER_FIELDS).is_none();
        unknown_place("cluster", name, &ScenarioView::clusters(scenario)).filter(|_| is_name)
    }

    /// Turns `LIST.NUMBER.KEY`, which counts the entries of the whole file, into a setting of that entry's cluster.
    fn of_entry<'a>(&self, scenario: &'a Scenario, file: &Table) -> Option<(&'a Scenario, Setting)> {
        let (list, path) = self.key.split_once('.').filter(|_| scenario.has_several_clusters())?;
        let (number, key) = path.split_once('.')?;
        let list = own_lists(scenario.known_services.manifests()).into_iter().find(|own| *own == list)?;

        let up_to = entries(file, list).get(..number.parse().ok()?)?;
        let cluster = scenario.each_cluster().find(|it| up_to.last().is_some_and(|entry| it.owns(entry)))?;
        let number = up_to.iter().filter(|entry| cluster.owns(entry)).count();
        Some((cluster, self.with_key(format!("{list}.{number}.{key}"))))
    }

    fn with_key(&self, key: String) -> Setting {
        Setting { key, text: self.text.clone() }
    }
}
