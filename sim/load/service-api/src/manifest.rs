//! The facts about a service that hold in every scenario.

use trial_node::{Property, PropertyInfo};
use trial_run_record::{Cost, ServiceRecord};

use crate::ScenarioView;
use crate::secret::{Script, SettingsReader};

/// The fixed facts about a [`Service`](crate::Service). Start from [`Manifest::new`].
#[derive(Clone, Copy, Debug)]
pub struct Manifest {
    /// The name of its table, as in `[[name]]`.
    pub table: &'static str,
    /// The key of its list under `[expect]`, and of its results in `record.json`.
    pub plural: &'static str,
    /// Its relation to the rest of a scenario.
    pub kind: ServiceKind,
    /// Set if real clients may use its [open ports](crate::Deployment::open_ports).
    pub port: Option<HttpPort>,
    /// The properties that its watcher checks.
    pub properties: &'static [PropertyInfo],
    /// The properties of other services that it checks too.
    pub shared_properties: &'static [Property],
    /// Set if its entries have a `config` table of Kafka properties, which `--set` then reaches.
    pub configs: Option<ConfigNames>,
    /// Picks the values in `config` that a saved scenario keeps. By default, it keeps those that a client reads.
    pub reader: Option<SettingsReader>,
    /// Set if its entries hold a script, which may have secrets too.
    pub script: Option<Script>,
    /// True if every cluster of a file gets all of its entries and expectations, and picks its own. Otherwise each
    /// goes to the cluster that its key `cluster` names, which the service never sees, or else to the first.
    pub in_every_cluster: bool,
    /// True if it works between clusters. Its findings then fail a run with several clusters, but none of those.
    pub is_between_clusters: bool,
    /// Lists the figures in its results of which a campaign keeps the worst case.
    pub costs: fn(&ServiceRecord) -> Vec<Cost>,
    /// The end of the message that refuses it under `--bootstrap`, after the table's name.
    pub on_a_real_cluster: &'static str,
}

impl Manifest {
    /// Describes a service without properties, configs or a port.
    pub const fn new(table: &'static str, plural: &'static str) -> Manifest {
        Manifest {
            table,
            plural,
            kind: ServiceKind::Standalone,
            port: None,
            properties: &[],
            shared_properties: &[],
            configs: None,
            reader: None,
            script: None,
            in_every_cluster: false,
            is_between_clusters: false,
            costs: |_| Vec::new(),
            on_a_real_cluster: "only runs beside a simulated cluster; remove it",
        }
    }
}

/// The names in a service's `config` table, which also takes those of producers and consumers.
#[derive(Clone, Copy, Debug)]
pub struct ConfigNames {
    /// Returns true for a config that the service has but clients do not.
    pub is_own: fn(&str) -> bool,
    /// Turns any accepted spelling into the documented one.
    pub standard: fn(&str) -> String,
}

/// The relation of a service to the rest of a scenario.
#[derive(Clone, Copy, Debug)]
pub enum ServiceKind {
    /// It runs if the file has its table.
    Standalone,
    /// Workloads and services get their schemas from its ports, so it is deployed first.
    SchemaRegistry,
    /// Its entries are jobs, each with a [`ConfigFile`](crate::ConfigFile) in `file` or `config`.
    Jobs {
        /// The table of the service that runs them. A cluster with jobs gets an entry of it, unless it has one.
        workers: &'static str,
    },
    /// It also runs without its table.
    Implied {
        /// Returns true if a cluster needs it. All other services are deployed by then.
        is_needed: fn(&dyn ScenarioView) -> bool,
    },
}

/// The way in which real clients reach a service in `trial serve` and `trial test`. Start from [`HttpPort::new`].
#[derive(Clone, Copy, Debug)]
pub struct HttpPort {
    /// The port on which `trial serve` opens the first instance.
    pub usual: u16,
    /// The environment variable in which `trial test` gives an application the URLs.
    pub variable: &'static str,
    /// The key of an entry that counts instances. If set, `trial serve --all` adds an entry in which it is 1.
    pub count_key: Option<&'static str>,
    /// The parameters of a query that the service reads, between spaces. In a recorded session, all others are hidden.
    pub parameters: &'static str,
    /// The same for the fields of a JSON body. A body that is not JSON is hidden as a whole.
    pub fields: &'static str,
}

impl HttpPort {
    /// Describes a port that reads only the method and the path of a request.
    pub const fn new(usual: u16, variable: &'static str) -> HttpPort {
        HttpPort { usual, variable, count_key: None, parameters: "", fields: "" }
    }
}
