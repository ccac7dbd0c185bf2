//! Runs a scenario on turmoil's sockets or on the loopback.

use trial_event_loops as _;
use trial_node::Time;
use trial_runner::spec::EngineKind;
use trial_runner::{Finished, PreparedRun, RunError};
use trial_sockets::engine::{Driver, Tcp, Turmoil};

pub(crate) fn run(prepared: PreparedRun, progress: &mut dyn FnMut(Time, Time)) -> Result<Finished, RunError> {
    if prepared.engine == EngineKind::Turmoil {
        return prepared.run_on(|config| Driver::new(&config, Turmoil::new(&config)), progress);
    }

    let sockets = Tcp::new().map_err(|error| RunError::Refused {
        engine: prepared.engine.name(),
        what: format!("cannot set up sockets: {error}"),
    })?;
    prepared.run_on(|config| Driver::new(&config, sockets), progress)
}
