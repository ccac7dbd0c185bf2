//! The interface between a scenario's run and a service that runs beside its cluster.
//!
//! A service is one crate and one line in the list of `trial_scenarios::Services`. It has three stages:
//!
//! 1. [`Service`] names its table in the scenario file, and turns the entries into a [`Deployment`].
//! 2. The [`Deployment`] checks them, declares its hosts and topics, and gives each host a [`Process`].
//! 3. Its [`Watcher`] follows one run. It says what is still pending, and at the end what it found.
//!
//! A service knows neither the runner nor an engine. It sees a scenario through [`ScenarioView`] and a run through
//! [`RunView`]. `docs/dev/services.md` walks through a small one.

mod deployment;
mod exporter;
mod member;
mod process;
mod scenario;
pub mod stream;
mod suspect;
mod watcher;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
pub use toml::Spanned;
use trial_node::{Property, PropertyInfo};
pub use trial_records::{Reservation, ReservationKind};
use trial_records::{ResultSet, ServiceRecord};
pub use trial_workloads::{NamedFile, UserSchema};

pub use deployment::{Deployment, Inventory, PlacedWorkload, ScenarioTopic, ServiceHost};
pub use exporter::{JmxExporter, ReadBeans, Reading, ReadingValue};
pub use member::{GroupMember, MemberConfig, MemberProtocol};
pub use process::{Process, ServiceConfig, ServiceNode};
pub use scenario::{Problem, ScenarioView};
pub use suspect::{Remedy, ServiceSuspect};
pub use watcher::{
    CauseScope, Findings, LogEnds, RunView, RunningProcess, ServiceViolation, WatchOptions, Watcher,
    out_of_service,
};

/// Something that scenarios can run beside their cluster.
pub trait Service: Send + Sync + 'static {
    /// One entry of its table. It is read as leniently as the rest of the file; unknown fields are refused.
    type Entry: DeserializeOwned;
    /// One entry of its list under `[expect]`.
    type Expected: DeserializeOwned;

    /// Its names, and the facts that do not depend on a scenario.
    const MANIFEST: Manifest;

    /// Prepares the entries of one cluster. It is called only if the cluster has any, or expectations about them.
    ///
    /// # Errors
    /// A problem that leaves its hosts or topics unknown, so that the rest of the file cannot be checked. All
    /// others are for [`Deployment::check`].
    fn deploy(
        &self,
        entries: Vec<Spanned<Self::Entry>>,
        expected: Vec<Self::Expected>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem>;
}

/// The fixed facts about a [`Service`]. Start from [`Manifest::new`].
#[derive(Clone, Copy, Debug)]
pub struct Manifest {
    /// The name of its table, as in `[[name]]`.
    pub table: &'static str,
    /// The key of its list under `[expect]`, and of its results in `record.json`.
    pub plural: &'static str,
    /// The properties that its watcher checks.
    pub properties: &'static [PropertyInfo],
    /// The properties of other services that it checks too.
    pub shared_properties: &'static [Property],
    /// Set if its entries have a `config` table of Kafka properties, which `--set` then reaches.
    pub configs: Option<ConfigNames>,
    /// Set if a campaign should report the worst case of some of its figures. Reads them from its record.
    pub costs: Option<fn(&ServiceRecord) -> Vec<Cost>>,
    /// Set if its results should be the same for every seed. Reads them from its record, each with a name, so
    /// that a campaign can compare them.
    pub results: Option<ResultReader>,
    /// True if every cluster of a file gets all of its entries and expectations, and picks its own. Otherwise each
    /// goes to the cluster that its key `cluster` names, which the service never sees, or else to the first.
    pub in_every_cluster: bool,
    /// True if its violations and expectations are about several clusters, so that they fail the run but none of those.
    pub spans_clusters: bool,
    /// The end of the message that refuses it under `--bootstrap`, after the table's name.
    pub on_a_real_cluster: &'static str,
}

/// See [`Manifest::results`].
pub type ResultReader = fn(&ServiceRecord) -> Vec<(String, ResultSet)>;

impl Manifest {
    /// Describes a service without properties, configs or results to compare.
    pub const fn new(table: &'static str, plural: &'static str) -> Manifest {
        Manifest {
            table,
            plural,
            properties: &[],
            shared_properties: &[],
            costs: None,
            configs: None,
            results: None,
            in_every_cluster: false,
            spans_clusters: false,
            on_a_real_cluster: "only runs beside a simulated cluster; remove it",
        }
    }
}

/// A figure of one run, of which less is better.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Cost {
    /// Its name, which is the same in every run.
    pub name: String,
    /// Its size, unless it could not be measured.
    pub size: Option<u64>,
    /// The size with its unit, or the reason why there is none.
    pub found: String,
}

/// The names in a service's `config` table, which also takes those of producers and consumers.
#[derive(Clone, Copy, Debug)]
pub struct ConfigNames {
    /// Returns true for a config that the service has but clients do not.
    pub is_own: fn(&str) -> bool,
    /// Turns any accepted spelling into the documented one.
    pub standard: fn(&str) -> String,
}
