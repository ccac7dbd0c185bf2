//! The list of services.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use trial_connect_api::Plugins;
use trial_scenarios::Services;
use trial_service_api::ScenarioView;

/// Returns the services of the `trial` binary. A new one goes last: the order is that of the hosts, and so it is part
/// of every trace. It also needs a line in [`trial_runner::built_in::stand_ins`].
pub(crate) fn all() -> Services {
    Services::default()
        .with(trial_streams_runtime::Queries)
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
