//! Starts a simulated cluster for use outside a scenario run, such as in benchmarks.

use trial_node::{Span, Time};
use trial_observer::Member;
use trial_scenarios::{Scenario, plan};
use trial_world::{Engine, HostControl, Ignore, World, WorldConfig, WorldError};

use crate::hosts;
use crate::profiles;

/// Poll interval while waiting for topic creation.
const STEP: Span = Span::from_millis(100);

/// Starts the scenario's brokers on their machines, and any object store, creates its topics and runs until every partition has
/// a leader. Ignores the rest of the scenario. Returns `None` if this takes longer than `settle`, or if
/// the memory budget is spent.
///
/// # Errors
/// [`WorldError`] if a node has a bug.
pub fn formed(scenario: &Scenario, config: WorldConfig) -> Result<Option<World<Member>>, WorldError> {
    let mut world = World::<Member>::new(config);
    let mut idle = scenario.clone();
    idle.workloads.clear();
    idle.services.retain(|service| service.inventory.serves_brokers);
    idle.admin.clear();

    let mut plans = hosts::servers(&idle);
    plans.extend(hosts::of_services(&idle));
    plans.push(hosts::operator(&idle));
    let mut operator = None;
    for (profile, plan) in profiles::of(&idle, &plans).into_iter().zip(plans) {
        let host = world.add_host(plan.on(profile));
        world.start(host, &mut Ignore);
        operator = Some(host);
    }

    while world.now() < Time::ZERO + scenario.settle() && !trial_memory_budget::is_spent() {
        world.run_until(world.now() + STEP, &mut Ignore)?;
        if operator.and_then(|host| world.node(host)?.client()).is_some_and(|operator| operator.is_done()) {
            return Ok(Some(world));
        }
    }
    Ok(None)
}

/// Returns the bootstrap endpoints of the cluster from [`formed`].
pub fn bootstrap(scenario: &Scenario) -> Vec<trial_node::Endpoint> {
    plan::bootstrap(scenario)
}
