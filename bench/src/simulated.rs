//! Starts a simulated cluster for a benchmark.

use trial_runner::{Member, cluster};
use trial_scenarios::{Scenario, ScenarioError};
use trial_world::{World, WorldConfig, WorldError};

use crate::load::Load;
use crate::machines::MachineKind;
use crate::scenario::{self, Cluster};

/// A cluster that cannot be simulated.
#[derive(Debug, thiserror::Error)]
pub enum SimulatedError {
    /// The cluster description is invalid.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
    /// A node has a bug.
    #[error(transparent)]
    World(#[from] WorldError),
    /// Some partitions never got a leader.
    #[error(
        "the cluster did not form: not every partition has a leader; are there enough brokers for its replicas?"
    )]
    NotFormed,
}

/// Simulated logs live in memory, so enforce retention right away rather than minutes later.
const EAGER_RETENTION: [(&str, &str); 2] =
    [("log.retention.check.interval.ms", "200"), ("log.segment.delete.delay.ms", "0")];

/// A running simulated cluster with the loads' topics.
pub struct Simulated {
    /// The world.
    pub world: World<Member>,
    /// The brokers' addresses.
    pub bootstrap: Vec<trial_node::Endpoint>,
}

/// Starts a cluster on the given machine type and creates the topics of `loads`.
///
/// # Errors
/// [`SimulatedError`].
pub fn form(
    described: &Cluster,
    loads: &[Load],
    machine: &MachineKind,
    seed: u64,
) -> Result<Simulated, SimulatedError> {
    let mut described = described.clone();
    for (name, value) in EAGER_RETENTION {
        described.config.entry(name.to_owned()).or_insert_with(|| value.to_owned());
    }
    let text = scenario::text(&described, loads, &vec![None; loads.len()]);
    let scenario = Scenario::from_toml("the benchmark's cluster", &text)?;
    let configs =
        || loads.iter().flat_map(|load| &load.topics).map(|topic| &topic.config).chain([&described.config]);
    let flushes = configs().any(|config| config.keys().any(|name| name.contains("flush.")));
    let world = cluster::formed(&scenario, machine.profile(flushes), WorldConfig::new(seed))?;
    let world = world.ok_or(SimulatedError::NotFormed)?;
    Ok(Simulated { world, bootstrap: cluster::bootstrap(&scenario) })
}
