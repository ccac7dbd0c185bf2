//! The interface to the exporters of a cluster, and to the Prometheus that scrapes them.

use std::any::Any;
use std::error::Error;

use trial_broker::Broker;
use trial_faults::ResolvedFault;
use trial_node::{Input, Time};
use trial_run_record::RunRecord;
use trial_scenarios::Expect;
use trial_world::{ClusterId, Engine, HostState, HostTable, StepFacts};

use crate::Member;

/// Watches one cluster as its operators' monitoring would, and changes nothing.
pub trait Monitor: Any + Send {
    /// Counts an input that `broker` is about to handle, and that has waited since it `arrived`.
    fn input(&mut self, arrived: Time, at: Time, input: &Input, broker: &Broker);

    /// Counts a step of `broker`.
    fn step(&mut self, step: &StepFacts<'_>, broker: &Broker);

    /// Returns the time of the next periodic scrape.
    fn next_scrape(&self) -> Time;

    /// Makes the next periodic scrape.
    fn scrape(&mut self, scene: &Scene<'_>);

    /// Takes over the samples of another cluster's monitor.
    fn absorb(&mut self, other: Box<dyn Monitor>);

    /// Evaluates the alert rules, if there are any, and adds the alerts and their expectations to the record.
    ///
    /// # Errors
    /// If the rules cannot be evaluated.
    fn judge(&self, expect: &Expect, record: &mut RunRecord) -> Result<(), Box<dyn Error + Send + Sync>>;

    /// Returns the results of the periodic scrapes, which only the monitor's own crate can read.
    fn into_samples(self: Box<Self>) -> Box<dyn Any + Send>;
}

/// The parts of a run that a scrape looks at.
pub struct Scene<'a> {
    /// The cluster to scrape.
    pub cluster: ClusterId,
    /// The engine, which has the nodes.
    pub engine: &'a dyn Engine<Member>,
    /// All hosts.
    pub hosts: &'a HostTable,
    /// The state of each host, by its id.
    pub states: Vec<HostState>,
    /// The faults that are not yet healed.
    pub faults: Vec<&'a ResolvedFault>,
}
