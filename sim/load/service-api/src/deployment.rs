//! A service as one scenario sets it up.

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use toml::Spanned;
use trial_node::config::Value;
use trial_node::{Endpoint, Property, Span};
use trial_sorted::{SortedMap, SortedSet};
use trial_workloads::{Workload, WorkloadConfig};

use crate::{
    Findings, JmxExporter, Lookup, Problem, Process, Reservation, RunView, ScenarioView, ServiceSuspect,
    SettingTable, WatchOptions, Watcher,
};

/// A scenario's entries of one service. It never changes, and all runs of the scenario share it.
pub trait Deployment: Any + fmt::Debug + Send + Sync {
    /// Declares the hosts, topics and names that it adds to the scenario.
    fn inventory(&self) -> Inventory;

    /// Groups the hosts that can do each other's work. A run that ends with a whole group out of service is no
    /// plain pass.
    fn peers(&self) -> Vec<Vec<String>> {
        vec![self.inventory().hosts.into_iter().map(|host| host.name).collect()]
    }

    /// Returns true if it moves the clients of this topic away from the named cluster, and counts what that loses.
    fn fails_over(&self, _cluster: &str, _topic: &str) -> bool {
        false
    }

    /// Returns all mistakes in the entries and in the expectations about them.
    fn check(&self, _scenario: &dyn ScenarioView) -> Vec<Problem> {
        Vec::new()
    }

    /// Returns the process of each host of the inventory.
    fn processes(&self, scenario: &dyn ScenarioView) -> Vec<Process>;

    /// Returns work for the client that creates the topics, such as writing the first rows.
    fn operator_workload(&self) -> Option<Arc<dyn WorkloadConfig>> {
        None
    }

    /// Returns true if one of its groups has `group.protocol=streams`.
    fn has_streams_group(&self) -> bool {
        false
    }

    /// Returns what applies of it under `--bootstrap`, if it is a schema registry. Other services are refused there.
    fn real_registry(&self) -> Option<RealRegistry> {
        None
    }

    /// Lists the programs that run in place of its nodes beside real brokers. Its other nodes stay simulated.
    ///
    /// # Errors
    /// The reason why it cannot be judged there.
    fn originals(&self, _scenario: &dyn ScenarioView) -> Result<Vec<crate::Original>, String> {
        Err("its checks need to look into a broker".to_owned())
    }

    /// Lists the HTTP ports that `trial serve` and `trial test` open to real clients, as
    /// [`Manifest::port`](crate::Manifest::port) describes.
    fn open_ports(&self) -> Vec<Endpoint> {
        Vec::new()
    }

    /// Returns true if real clients choose the records that it writes, headers included. The checkers then treat
    /// those records like the clients' own.
    fn writes_for_outside_clients(&self) -> bool {
        false
    }

    /// Returns true if it and its watcher can go on from the topics of an earlier session, as `--data-dir` asks.
    fn can_keep_data(&self) -> bool {
        false
    }

    /// Describes the metrics of its processes, for `--alerts` and `--metrics`.
    fn exporter(&self) -> Option<JmxExporter> {
        None
    }

    /// Fits the scenario's `file` to random faults, and names what it took out.
    fn fit_to_random_faults(&self, _file: &mut toml::Table) -> Vec<String> {
        Vec::new()
    }

    /// Returns `Some` if a campaign should keep the scenario's own faults. Each seed then puts off those, and the `at`
    /// of this service's entries, by up to this time.
    fn rehearsal_spread(&self) -> Option<Span> {
        None
    }

    /// Creates the watcher for one run. The default finds nothing.
    fn watcher(self: Arc<Self>, _options: WatchOptions) -> Box<dyn Watcher> {
        Box::new(Unwatched)
    }

    /// Lists every setting that it reads, defaults included. `trial why` tries them if nothing else explains a harm.
    fn settings(&self, _scenario: &dyn ScenarioView) -> Vec<SettingTable> {
        Vec::new()
    }

    /// Lists the settings for which it knows the harm and the remedy. `trial why` tries them first.
    fn suspects(&self) -> Vec<ServiceSuspect> {
        Vec::new()
    }
}

#[derive(Clone)]
struct Unwatched;

impl Watcher for Unwatched {
    fn findings(&mut self, _: &dyn RunView) -> Findings {
        Findings::default()
    }
}

/// Everything of a deployment that the rest of its scenario can refer to or must allow for.
#[derive(Clone, Debug, Default)]
pub struct Inventory {
    /// Its hosts. Faults can name them, and the nemesis attacks them as it does clients.
    pub hosts: Vec<ServiceHost>,
    /// Topics for the operator to create, each with the span of the entry that asks for it.
    pub topics: Vec<Spanned<ScenarioTopic>>,
    /// The topics that it creates itself, with their numbers of partitions.
    pub internal_topics: Vec<(String, u32)>,
    /// Its parts that move records.
    pub actors: Vec<crate::Actor>,
    /// True if its hosts stand for a system beyond Kafka, whose outages `survive` does not cover.
    pub is_external: bool,
    /// Its consumer groups.
    pub groups: Vec<String>,
    /// The members of groups that take time over each record because of it.
    pub processors: Vec<crate::Processors>,
    /// Its transactional ids.
    pub transactional_ids: Vec<String>,
    /// The client configs that its entries set. Their timeouts decide how long a run may take to recover.
    pub client_configs: Vec<SortedMap<String, Value>>,
    /// The time that it may need to recover from a fault, if that is more than its clients' timeouts.
    pub recovery: Span,
    /// Broker configs that it needs. Those of the scenario take precedence.
    pub broker_configs: SortedMap<String, String>,
    /// True if the brokers depend on it. It then runs in benchmarks too, and `--data-dir` keeps its files.
    pub serves_brokers: bool,
    /// The workloads that it steers. They take their places once all services are deployed.
    pub workloads: Vec<PlacedWorkload>,
    /// True if its results are compared between seeds. The nemesis then spares the producers of structured records.
    pub needs_same_input: bool,
    /// True if it writes to topics of its own, so that a run needs no `[[topic]]`.
    pub makes_load: bool,
    /// Its joins of a stream with a table.
    pub lookups: Vec<Lookup>,
    /// The names by which a URL in a setting can point at it. They stay when the rest of that URL is hidden.
    pub names_in_urls: Vec<String>,
    /// The client properties that were accepted but have no effect.
    pub ignored_configs: SortedSet<String>,
    /// The reservations that every run has, such as a setting that cannot be obeyed.
    pub reservations: Vec<Reservation>,
    /// The things to say before a run. Those that are more than a note count as reservations too.
    pub notes: Vec<Reservation>,
}

/// The parts of a schema registry's entry that apply to someone else's registry.
#[derive(Debug)]
pub struct RealRegistry {
    /// The deployment whose watcher judges the workloads. None of its hosts is to be started.
    pub deployment: Arc<dyn Deployment>,
    /// The only property that needs no look at an instance.
    pub property: Property,
    /// The level of compatibility for the run's subjects, as a registry spells it.
    pub level: &'static str,
    /// The settings and expectations that were left out.
    pub skipped: Vec<&'static str>,
}

/// A workload that replaces one of the file, or stands by for it in another cluster.
#[derive(Clone, Debug)]
pub struct PlacedWorkload {
    /// The cluster of the file's workload.
    pub home: String,
    /// The place of that workload in [`ScenarioView::hosted_workloads`].
    pub index: usize,
    /// The cluster in which this one runs.
    pub cluster: String,
    /// The workload, with its steering.
    pub workload: Workload,
}

/// A host of a service.
#[derive(Clone, Debug)]
pub struct ServiceHost {
    /// Its name.
    pub name: String,
    /// True if its process keeps files, so that disk faults can hit it.
    pub has_disk: bool,
}

/// A topic that exists before the load starts.
#[derive(Clone, Debug)]
pub struct ScenarioTopic {
    /// Its name.
    pub name: String,
    /// The number of partitions.
    pub partitions: u32,
    /// Replicas per partition.
    pub replication_factor: u32,
    /// Topic configs, by their Kafka names.
    pub config: SortedMap<String, Value>,
}
