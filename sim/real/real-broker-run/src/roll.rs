//! Writes the rolling restart of an upgrade.
//!
//! After each clean restart it waits 12 s, and up to 15 s more for the replicas of the scenario's topics to be in sync.
//! It then raises the feature levels, as `kafka-features upgrade` does.

use toml::Spanned;
use trial_faults::{Fault, FaultEntry, Target};
use trial_node::Span;
use trial_scenarios::Scenario;

/// The time under load before the first restart, between two, and after the last. Each restart also waits until all
/// replicas are in sync.
const GAP: Span = Span::from_secs(12);

/// Replaces a scenario's faults with a clean restart of each server, the dedicated controllers first.
pub fn rolling(mut scenario: Scenario) -> Scenario {
    let cluster = &scenario.cluster;
    let order = (cluster.nodes..cluster.servers()).chain(0..cluster.nodes);
    let restarts = order.zip(1..).map(|(server, turn)| {
        let restart = Fault::Restart(Target::Host(cluster.host_name(server)));
        Spanned::new(0..0, FaultEntry::once(scenario.warmup + GAP.times(turn), restart, None))
    });
    scenario.faults = restarts.collect();
    scenario.nemesis = None;
    // The features are raised in the last but one gap, so that the load also meets them.
    scenario.duration = scenario.duration.max(scenario.warmup + GAP.times(u64::from(cluster.servers()) + 2));

    // These are about the faults that have gone.
    crate::verdict::lift_demands(&mut scenario.expect);
    scenario.expect.violations.clear();
    scenario.expect.failed_min.clear();
    scenario.observed.clear();
    scenario.symptoms.clear();
    scenario.about =
        "Each server in turn shuts down cleanly under load, and starts on the next release.".to_owned();
    scenario
}
