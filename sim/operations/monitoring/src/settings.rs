//! Turns the flags and keys about alerts and metrics into the settings of a run.

use std::any::Any;
use std::sync::Arc;

use trial_observer::ClusterWatch;
use trial_runner::monitoring::{LoadedExporter, MonitorSettings, MonitoringPart};
use trial_runner::spec::{AlertSpec, SpecError};
use trial_scenarios::Scenario;
use trial_world::HostTable;

use crate::alerts::{Rules, check_expected};
use crate::prometheus::{Exporter, Monitor, Monitoring, SCRAPE_INTERVAL};

/// The part for the runner's [`MONITORING`](trial_runner::monitoring::MONITORING).
pub const PART: MonitoringPart =
    MonitoringPart { load, read_exporter: |text| Ok(Arc::new(text.parse::<Exporter>()?)) };

/// The most scrapes in a run with alerts. promtool loads at most 10,000 samples per query.
const SCRAPES_MAX: u64 = 9_000;

fn load(
    spec: &AlertSpec,
    scenario: &Scenario,
    exporter: Option<Arc<dyn LoadedExporter>>,
    export: bool,
) -> Result<Option<Arc<dyn MonitorSettings>>, SpecError> {
    let rules = (!spec.rules.is_empty()).then(|| Rules::read(&spec.rules));
    let rules = rules.transpose().map_err(SpecError::of("--alerts"))?;
    check_expected(&scenario.expect, rules.as_ref())
        .map_err(|error| SpecError::ExpectedAlert(error.into()))?;
    let mut monitoring = Monitoring::without_rules(spec, scenario, exporter)?;

    if let Some(rules) = rules {
        let scrapes = scenario.planned_end().0 / spec.scrape_interval.unwrap_or(SCRAPE_INTERVAL).0;
        if scrapes > SCRAPES_MAX {
            return Err(SpecError::TooManyScrapes { scrapes, limit: SCRAPES_MAX });
        }
        if rules.need_kubernetes() {
            monitoring.kubernetes.get_or_insert_default();
        }
        monitoring.rules = Some(Arc::new(rules));
    } else if !export {
        return if *spec == AlertSpec::default() { Ok(None) } else { Err(SpecError::UnusedMetrics) };
    }

    Ok(Some(Arc::new(Monitoring { export, ..monitoring })))
}

impl Monitoring {
    /// Returns the settings of a Prometheus without rules. `exporter` is as in [`Preloaded`](trial_runner::Preloaded).
    ///
    /// # Errors
    /// [`SpecError::Setting`] if an exporter is unusable.
    pub fn without_rules(
        spec: &AlertSpec,
        scenario: &Scenario,
        exporter: Option<Arc<dyn LoadedExporter>>,
    ) -> Result<Monitoring, SpecError> {
        let of_scenario = scenario.expect.exporter.as_deref().map(Exporter::named);
        let of_scenario = of_scenario.transpose().map_err(SpecError::of("[expect] exporter"))?;
        let exporter = match (exporter, &spec.exporter) {
            (Some(loaded), _) => {
                let loaded: Arc<dyn Any + Send + Sync> = loaded;
                Some(loaded.downcast().expect("all exporters come from this crate"))
            }
            (None, Some(named)) => Some(Arc::new(named.parse().map_err(SpecError::of("--exporter"))?)),
            (None, None) => of_scenario.map(Arc::new),
        };

        Ok(Monitoring {
            interval: spec.scrape_interval,
            kubernetes: spec.kubernetes.clone(),
            labels: spec.labels.iter().cloned().collect(),
            exporter,
            ..Monitoring::default()
        })
    }
}

impl MonitorSettings for Monitoring {
    fn monitor(
        &self,
        watch: &ClusterWatch,
        table: &HostTable,
        wall_start_ms: i64,
    ) -> Box<dyn trial_observer::Monitor> {
        let services = watch.scenario.services.iter();
        let exporters = services.filter_map(|service| service.deployment.exporter()).collect();
        let servers = Vec::from_iter(
            table.servers(watch.id).map(|(host, server)| (server.node, table[host].name.as_str())),
        );
        Box::new(Monitor::new(self.clone(), &watch.scenario, &servers, exporters, wall_start_ms))
    }
}

impl LoadedExporter for Exporter {
    fn argument(&self) -> String {
        Exporter::argument(self)
    }

    fn note(&self) -> Option<String> {
        Exporter::note(self)
    }
}
