//! Holds every answer and timer of a broker against Kafka's rules.
//!
//! The checkers look for harm, and clients recover from most mistakes: they retry a request that was wrongly refused, and
//! never learn that a limit was ignored. A contract knows what was due, so it sees the mistake itself. It states each
//! rule anew and calls none of the code that it judges. Where it cannot know, it says nothing.
//!
//! Contracts cost too much for every run, so they run only in a scenario with a `probe` workload.
//!
//! A contract compares whole outcomes, so it also notices some mistakes that these checkers find. The checkers stay,
//! because they see what no contract does:
//!
//! | checker | it alone sees |
//! |---|---|
//! | `lagging-follower`, `timely-cleanup`, `quorum-pre-vote`, `quorum-resignation` | runs without a probe |
//! | `offset-lookup` | tiered logs, and the high watermarks of earlier leaders |
//! | `safe-compaction` | what the cluster has committed, and logs whose start was deleted |
//! | `stale-epoch` | requests that wait behind another, and commits by topic id |
//! | `log-files` | tiered logs, and disks with a fault |
//!
//! The *probe* is a client that also sends wrong requests, and a *walk* is its choice of them in one area. It
//! never runs on a real cluster. A change to a broker's behavior needs the same change in its contract.

mod controller;
mod groups;
mod log;
mod partitions;
mod tally;
mod transactions;

use trial_broker::Broker;
use trial_disk::SimDisk;
use trial_node::{Effect, Input, NodeId, Property, Time};
use trial_observer::{Contracts, Moment};
use trial_world::{StepFacts, StepInput};

/// The outcome of one input to a broker, or of its start.
pub struct Step<'a> {
    /// The true time.
    pub at: Time,
    /// The circumstances of the input, or `None` if the broker has just started.
    pub moment: Option<Moment>,
    /// The input.
    pub input: StepInput,
    /// Its effects.
    pub effects: &'a [Effect],
    /// The broker afterwards.
    pub broker: &'a Broker,
    /// The broker's disk. Only read it.
    pub disk: &'a mut SimDisk,
}

/// Sentences that each say what was asked, what happened and what was due.
type Breaches = Vec<String>;

/// The rules of one area, for all nodes of a cluster.
trait Contract: Send {
    /// Sees an input just before the broker does. [`Contract::after`] follows for the same broker.
    fn before(&mut self, moment: Moment, broker: &Broker, input: &Input);

    /// Sees the outcome.
    fn after(&mut self, step: &mut Step<'_>, out: &mut Breaches);

    /// Learns that a broker has stopped.
    fn down(&mut self, node: NodeId, lost_power: bool);
}

/// The contracts of one cluster.
struct Areas {
    areas: Vec<(Property, Box<dyn Contract>)>,
    /// That of the input which is being handled.
    moment: Option<Moment>,
    tally: tally::Tally,
}

/// Enables the contracts among these properties. `probe` is the probe's `client.id`.
pub fn enable(properties: &[Property], probe: &str) -> Box<dyn Contracts> {
    let mut areas: Vec<(Property, Box<dyn Contract>)> = vec![
        (Property::ControllerRules, Box::<controller::ControllerRules>::default()),
        (Property::GroupRules, Box::<groups::GroupRules>::default()),
        (Property::LogRules, Box::<log::LogRules>::default()),
        (Property::PartitionRules, Box::<partitions::PartitionRules>::default()),
        (Property::TransactionRules, Box::<transactions::TransactionRules>::default()),
    ];
    areas.retain(|(property, _)| properties.contains(property));
    Box::new(Areas { areas, moment: None, tally: tally::Tally::new(probe) })
}

impl Contracts for Areas {
    fn before(&mut self, moment: Moment, broker: &Broker, input: &Input) {
        self.moment = Some(moment);
        if let Input::Request { request, .. } = input {
            self.tally.count(&request.client_id, &request.body);
        }
        for (_, contract) in &mut self.areas {
            contract.before(moment, broker, input);
        }
    }

    fn after(
        &mut self,
        facts: &StepFacts<'_>,
        broker: &Broker,
        disk: &mut SimDisk,
    ) -> Vec<(Property, String)> {
        let StepFacts { at, input, effects, .. } = *facts;
        let moment = self.moment.take().filter(|_| input != StepInput::Open);
        let mut step = Step { at, moment, input, effects, broker, disk };

        let mut broken = Vec::new();
        for (property, contract) in &mut self.areas {
            let mut breaches = Breaches::new();
            contract.after(&mut step, &mut breaches);
            broken.extend(breaches.into_iter().map(|breach| (*property, breach)));
        }
        broken
    }

    fn seen_in_words(&self) -> Option<String> {
        self.tally.in_words(self.areas.iter().map(|(property, _)| *property))
    }

    fn down(&mut self, node: NodeId, lost_power: bool) {
        for (_, contract) in &mut self.areas {
            contract.down(node, lost_power);
        }
    }
}
