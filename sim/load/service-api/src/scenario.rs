//! A scenario as a service sees it.

use std::sync::Arc;

use trial_client::network::NetworkConfig;
use trial_client::properties::Properties;
use trial_node::config::Value;
use trial_node::{Behavior, Endpoint, KafkaVersion, Span};
use trial_sorted::SortedMap;
use trial_workloads::Workload;

use crate::{Deployment, ScenarioTopic, UserSchema};

/// The rest of the scenario in which a service is deployed. Brokers, topics and clients are those of one cluster.
pub trait ScenarioView {
    /// The text of the file, for finding the place of a [`Problem`].
    fn source(&self) -> &str;
    /// The time at which the load starts. The cluster has formed by then, and its topics exist.
    fn warmup(&self) -> Span;
    /// The time at which the load ends.
    fn duration(&self) -> Span;
    /// The wall clock at the start of a run without outside clients, in milliseconds since the epoch.
    fn wall_start_ms(&self) -> i64;
    /// The behavior that Kafka's clients must have.
    fn behavior(&self) -> Behavior;
    /// Returns true if the scenario has a promise. No default may then be kinder than the original's.
    fn has_promise(&self) -> bool;

    /// Tells the user how to get at least this version of Kafka.
    fn version_fix(&self, since: KafkaVersion) -> String;
    /// Returns true if any `[[workload]]` runs.
    fn has_workloads(&self) -> bool;
    /// The workloads that run.
    fn enabled_workloads(&self) -> Vec<&Workload>;
    /// The consumer groups of the workloads and of the services that are deployed so far.
    fn group_ids(&self) -> Vec<String>;
    /// The first schema that a workload will register under a subject, if any does.
    fn first_schema(&self, subject: &str) -> Option<UserSchema>;

    /// The cluster's name as the file spells it, if it has one.
    fn cluster_name(&self) -> Option<&str>;
    /// Makes the name of a host unique among the clusters: `worker-0` becomes `a-worker-0` in cluster `A`.
    fn own_name(&self, name: &str) -> String;
    /// The id that the cluster's brokers report.
    fn cluster_id(&self) -> String;
    /// The names of all clusters that have one, in the order of the file.
    fn clusters(&self) -> Vec<String>;
    /// Another cluster, or this one, by its name in any letter case.
    fn cluster(&self, name: &str) -> Option<&dyn ScenarioView>;
    /// The deployments so far of the service with this table, each with its cluster's name or an empty one.
    /// Services are deployed in the order of their list, each in all clusters before the next.
    fn deployments(&self, table: &str) -> Vec<(String, Arc<dyn Deployment>)>;

    /// The number of brokers.
    fn broker_count(&self) -> u32;
    /// The brokers' endpoints for clients.
    fn bootstrap(&self) -> Vec<Endpoint>;
    /// A broker config, if the file sets it.
    fn broker_config(&self, name: &str) -> Option<String>;
    /// A numeric broker config, or else its default.
    fn broker_limit(&self, name: &str) -> u64;

    /// The instances of the schema registry; none without `[registry]`. It is deployed before all other services.
    fn schema_registry(&self) -> Vec<Endpoint>;

    /// The topics of the file and of the services that are deployed so far.
    fn topics(&self) -> Vec<ScenarioTopic>;
    /// Returns a message for each invalid topic config, by name.
    fn wrong_topic_configs(&self, configs: &SortedMap<String, Value>) -> SortedMap<String, String>;

    /// The client properties with which `user` logs in.
    fn login(&self, user: Option<&str>) -> SortedMap<String, String>;
    /// Returns a field and a message if a client cannot connect as `user`. `logs_in` means that its own
    /// properties have a login.
    fn wrong_login(&self, user: Option<&str>, logs_in: bool) -> Option<(&'static str, String)>;

    /// Returns the settings with which a client connects as `user`.
    ///
    /// # Errors
    /// If it cannot. The problem lies in the entry at the offset `from`.
    fn network(&self, user: Option<&str>, from: usize) -> Result<NetworkConfig, Problem> {
        if let Some((key, what)) = self.wrong_login(user, false) {
            return Err(Problem::new(from, key, what));
        }

        let read = NetworkConfig::read(&mut Properties::new(&self.login(user)));
        let mut network = read.map_err(|error| Problem::new(from, "user", error.to_string()))?;
        network.behavior = self.behavior();
        Ok(network)
    }

    /// All workloads in the order of the file, each with the hosts of its clients.
    fn hosted_workloads(&self) -> Vec<(&trial_workloads::Workload, Vec<String>)>;
    /// The names of all hosts, unless a wrong count leaves them unknown.
    fn host_names(&self) -> Option<Vec<String>>;
}

/// A mistake in a scenario file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The offset from which to look for `key`: the start of the entry's span, or 0.
    pub from: usize,
    /// The key whose line the message names. If empty, it names the line of `from`.
    pub key: String,
    /// The mistake and its fix.
    pub what: String,
}

impl Problem {
    /// Describes a mistake at the first `key` after the offset `from`.
    pub fn new(from: usize, key: impl Into<String>, what: impl Into<String>) -> Problem {
        Problem { from, key: key.into(), what: what.into() }
    }
}
