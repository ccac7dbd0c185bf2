//! The interface to the contracts, which hold every answer and timer of a broker against Kafka's rules.

use trial_broker::Broker;
use trial_disk::SimDisk;
use trial_node::{Input, NodeId, Now, Property, Time};
use trial_slot::Slot;
use trial_world::StepFacts;

/// Enables the contracts among these properties. The text is the probe's `client.id`.
pub type NewContracts = fn(&[Property], &str) -> Box<dyn Contracts>;

/// The contracts. Only a scenario with a `probe` workload needs them.
pub static CONTRACTS: Slot<NewContracts> = Slot::new("the checks of a probe");

/// The contracts of one cluster.
pub trait Contracts: Send {
    /// Sees an input just before a broker does.
    fn before(&mut self, moment: Moment, broker: &Broker, input: &Input);

    /// Sees a step of a broker, its start included. Returns the rules that it broke.
    fn after(
        &mut self,
        facts: &StepFacts<'_>,
        broker: &Broker,
        disk: &mut SimDisk,
    ) -> Vec<(Property, String)>;

    /// Says how many of the probe's requests each contract has seen, since one that has seen none is green too.
    fn seen_in_words(&self) -> Option<String>;

    /// Learns that a broker has stopped. If it lost power, what it had not flushed may be gone.
    fn down(&mut self, node: NodeId, lost_power: bool);
}

/// The circumstances of an input.
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    /// The true time.
    pub at: Time,
    /// The broker's own clocks, which its timers go by.
    pub now: Now,
    /// True once a fault has destroyed flushed data anywhere in the cluster.
    pub damaged: bool,
}
