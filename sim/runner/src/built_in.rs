//! The list of services, and the reading of scenarios that may use them.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use trial_connect_api::Plugins;
use trial_node::KafkaVersion;
use trial_scenarios::{AppEntry, Purpose, Scenario, ScenarioError, Services, catalog};
use trial_service_api::ScenarioView;

/// Returns the services of the `trial` binary. A new one goes last: the order is that of the hosts, and so it is part
/// of every trace.
pub fn services() -> Services {
    Services::default()
        .with(trial_streams_runtime::Queries::default())
        .with(trial_schema_registry::Registry)
        .with(trial_rest_proxy::RestProxy)
        .with(trial_ksql_server::Ksql)
        .with(trial_connect_worker::ConnectFiles)
        .with(trial_connect_worker::ConnectorEntries)
        .with(trial_connect_worker::Connect::new(plugins))
        .with(trial_database_connectors::Tables)
        .with(trial_mirror_maker::Mirrors)
        .with(trial_failover::Directory)
        .with(trial_failover::Failovers)
        .with(trial_object_store::ObjectStore)
}

/// Returns the connector classes of `[connect]`'s workers.
fn plugins(scenario: &dyn ScenarioView) -> Plugins {
    let plugins =
        trial_mirror_maker::plugins().into_iter().chain(trial_connect_worker::file_plugins(scenario));
    let plugins = plugins.chain(trial_database_connectors::plugins(scenario));
    let generator = trial_connect_worker::Generator::of(scenario);
    plugins
        .collect::<Plugins>()
        .with_stand_ins(trial_connect_worker::stand_ins(&generator))
        .with(Arc::new(generator))
}

/// Reads a [`Scenario`] with the built-in [`services`]. [`Services::read_for`] explains the arguments.
pub trait ReadScenario {
    /// Loads a scenario of the catalog, or returns `None` if the name is unknown.
    fn from_catalog(name: &str) -> Option<Result<Scenario, ScenarioError>> {
        catalog::load(name, &services())
    }

    /// Reads a scenario to run.
    fn from_toml(file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        Self::from_toml_as(None, file, text)
    }

    /// Reads a scenario to run on a version of Kafka.
    fn from_toml_as(kafka: Option<KafkaVersion>, file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        services().read_for(Purpose::Run, kafka, file, text)
    }

    /// Reads a scenario for [`Purpose::Serve`].
    fn to_serve(file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        Self::to_serve_as(None, file, text)
    }

    /// Reads a scenario to serve as a version of Kafka.
    fn to_serve_as(kafka: Option<KafkaVersion>, file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        services().read_for(Purpose::Serve, kafka, file, text)
    }

    /// Reads a scenario for [`Purpose::Test`].
    fn to_test(
        kafka: Option<KafkaVersion>,
        file: &str,
        text: &str,
        amend: &dyn Fn(&mut AppEntry),
    ) -> Result<Scenario, ScenarioError> {
        services().read_for(Purpose::Test(amend), kafka, file, text)
    }

    /// Reads the scenario of a recorded session, which may have [`Scenario::legacy`] behavior.
    fn recorded(file: &str, text: &str, legacy: bool) -> Result<Scenario, ScenarioError> {
        Self::recorded_as(None, file, text, legacy)
    }

    /// Reads the scenario of a recorded session, for a version of Kafka.
    fn recorded_as(
        kafka: Option<KafkaVersion>,
        file: &str,
        text: &str,
        legacy: bool,
    ) -> Result<Scenario, ScenarioError> {
        services().read_for(if legacy { Purpose::LegacyReplay } else { Purpose::Replay }, kafka, file, text)
    }
}

impl ReadScenario for Scenario {}
