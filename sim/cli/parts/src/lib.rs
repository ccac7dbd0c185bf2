//! Passes the parts that stand beside the core into it. The whole binary and the web page call [`install`] first,
//! and so does a test that needs such a part.

mod services;
#[cfg(not(target_family = "wasm"))]
mod sockets;

/// Fills the core's slots. Later calls change nothing.
pub fn install() {
    trial_runner::built_in::SERVICES.fill(services::all());
    trial_connect_api::TABLES_OF.fill(trial_database_connectors::tables_of);
    trial_observer::CONTRACTS.fill(trial_contracts::enable);
    trial_runner::monitoring::MONITORING.fill(trial_monitoring::PART);
    trial_serdes::install();

    #[cfg(not(target_family = "wasm"))]
    {
        trial_runner::SOCKET_ENGINES.fill(sockets::run);
        trial_campaign::REAL_JOBS.fill(trial_real_broker_run::worker);
        trial_campaign::SESSION_JOBS.fill(trial_serve::session::replay_job);
    }
}
