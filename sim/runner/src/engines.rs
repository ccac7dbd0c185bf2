//! Runs a scenario on an engine that is chosen at run time.
//!
//! The entry point is not generic, so the engines are compiled in this crate. The `release` profile optimizes
//! the calling crate for size.

use trial_net::engine::{Driver, Tcp, Turmoil};
use trial_node::Time;
use trial_scenarios::Scenario;
use trial_world::Engine;

use crate::{Finished, Member, Run, RunError, RunOptions};

/// The engines that can run a whole scenario.
pub enum EngineChoice {
    /// The simulated world.
    World,
    /// Turmoil's simulated sockets.
    Turmoil,
    /// Real sockets on the loopback interface.
    Tcp(Box<Tcp>),
}

/// Runs a scenario to its end. `progress` receives the current time and the planned end.
///
/// # Errors
/// [`RunError`].
pub fn run_scenario(
    engine: EngineChoice,
    scenario: Scenario,
    options: RunOptions,
    progress: &mut dyn FnMut(Time, Time),
) -> Result<Finished, RunError> {
    match engine {
        EngineChoice::World => finish(Run::new(scenario, options)?, progress),
        EngineChoice::Turmoil => finish(
            Run::on(scenario, options, |config| Driver::new(&config, Turmoil::new(&config)))?,
            progress,
        ),
        EngineChoice::Tcp(sockets) => {
            finish(Run::on(scenario, options, |config| Driver::new(&config, *sockets))?, progress)
        }
    }
}

fn finish(run: Run<impl Engine<Member>>, progress: &mut dyn FnMut(Time, Time)) -> Result<Finished, RunError> {
    let planned = run.planned();
    run.run_to_end(&mut |now| progress(now, planned))
}
