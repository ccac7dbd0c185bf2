//! The interface to metrics and alerts, and the periodic scrapes of a run that has them.

use std::any::Any;
use std::error::Error;
use std::fmt::Debug;
use std::sync::Arc;

use trial_node::Time;
use trial_observer::{ClusterWatch, Monitor, Scene};
use trial_scenarios::Scenario;
use trial_slot::Slot;
use trial_world::{ClusterId, HostState, HostTable};

use crate::run::AnyRun;
use crate::spec::{AlertSpec, SpecError};

/// Metrics and alerts. A run needs them only if a flag or an `[expect]` key is about them.
pub static MONITORING: Slot<MonitoringPart> = Slot::new("metrics and alerts");

/// The functions that read the inputs for metrics and alerts.
pub struct MonitoringPart {
    /// Reads and checks the rules.
    pub load: LoadSettings,
    /// Reads the value of `--exporter`.
    pub read_exporter: ReadExporter,
}

/// Takes the exporter as in [`Preloaded`](crate::Preloaded), and true to keep every sample for an export. Returns `None`
/// if there are neither rules nor an export.
pub type LoadSettings = fn(
    &AlertSpec,
    &Scenario,
    Option<Arc<dyn LoadedExporter>>,
    bool,
) -> Result<Option<Arc<dyn MonitorSettings>>, SpecError>;

/// Takes a name or a file, with options after commas.
pub type ReadExporter = fn(&str) -> Result<Arc<dyn LoadedExporter>, Box<dyn Error + Send + Sync>>;

/// The settings of the Prometheus that watches a run. Campaigns store a digest of their `Debug` text.
pub trait MonitorSettings: Debug + Send + Sync {
    /// Creates the monitor of one cluster, whose wall clock starts at `wall_start_ms`.
    fn monitor(&self, watch: &ClusterWatch, table: &HostTable, wall_start_ms: i64) -> Box<dyn Monitor>;
}

/// The exporter inside each broker and controller, with its config file read.
pub trait LoadedExporter: Any + Debug + Send + Sync {
    /// Returns the text that names the same exporter from any folder.
    fn argument(&self) -> String;

    /// Returns a note if the real exporter would refuse one of the file's patterns.
    fn note(&self) -> Option<String>;
}

impl AnyRun {
    /// Returns the parts of the run that a scrape of `cluster` looks at. `states` has that of each host.
    pub fn scene(&self, cluster: ClusterId, states: Vec<HostState>) -> Scene<'_> {
        let faults = self.active.iter().map(|active| &active.fault).collect();
        Scene { cluster, engine: &self.world, hosts: &self.watch.hosts, states, faults }
    }

    /// Returns the time of the next periodic scrape, or [`Time::MAX`] if nobody watches.
    pub(crate) fn next_scrape(&self) -> Time {
        self.watch.first().monitor.as_deref().map_or(Time::MAX, Monitor::next_scrape)
    }

    pub(crate) fn scrape_if_due(&mut self) {
        while self.next_scrape() <= self.world.now() {
            for cluster in self.watch.cluster_ids() {
                self.watch.of_mut(cluster).monitor = self.take_and_scrape(cluster);
            }
        }
    }

    /// Takes the monitors out of the run, after one more scrape that shows the current state. The one that it
    /// returns has the samples of all.
    pub(crate) fn last_scrape(&mut self) -> Option<Box<dyn Monitor>> {
        self.watch.cluster_ids().filter_map(|cluster| self.take_and_scrape(cluster)).reduce(
            |mut all, next| {
                all.absorb(next);
                all
            },
        )
    }

    fn take_and_scrape(&mut self, cluster: ClusterId) -> Option<Box<dyn Monitor>> {
        let mut monitor = self.watch.of_mut(cluster).monitor.take()?;
        let states = Vec::from_iter(self.watch.hosts.all().map(|(host, _)| self.world.core(host).state));
        monitor.scrape(&self.scene(cluster, states));
        Some(monitor)
    }
}
