//! What whoever carries out a scenario needs of the engine that it runs on.

use trial_disk::SimDisk;
use trial_faults::{Commands, Fault, ResolvedFault};
use trial_node::{Node, Now, Time};

use crate::config::{HostSpec, MachineProfile};
use crate::error::WorldError;
use crate::faults::{self, FaultError};
use crate::lifecycle::HostControl;
use crate::machine::Work;
use crate::observer::Observer;
use crate::trace::{Checkpoint, EventRecord};
use crate::world::{Counters, HostId, RunEnd, World};

/// Hosts with nodes and disks, a network between them, time, and faults.
///
/// [`World`] models all of it; other engines put the same nodes on sockets. Whatever the engine, an observer sees the same
/// steps and fates of hosts, and cannot influence them.
pub trait Engine<N: Node>: HostControl<N> {
    /// As the command line and reports name it.
    const NAME: &'static str;
    /// Whether it models what machines and links cost: bandwidth, disks, processors, latencies below a millisecond. If not,
    /// every machine is for nothing, and how long a request takes says nothing.
    const MODELS_COSTS: bool;

    /// Why it cannot carry out a fault, if it cannot; whatever hosts it strikes.
    fn refuses<T>(&self, fault: &Fault<T>) -> Option<&'static str>;

    /// As [`World::add_host`].
    fn add_host(&mut self, spec: HostSpec<N::Config>) -> HostId;

    /// As [`World::run_until`].
    ///
    /// # Errors
    /// [`WorldError`]: the run cannot go on.
    fn run_until(&mut self, until: Time, observer: &mut impl Observer<N>) -> Result<RunEnd, WorldError>;

    /// Injects a fault now. Faults may overlap: a host that two faults keep down starts when both have healed.
    ///
    /// # Errors
    /// [`FaultError`]; the fault then has no effect.
    fn apply(&mut self, fault: &ResolvedFault, observer: &mut impl Observer<N>) -> Result<(), FaultError> {
        faults::set(self, fault, true, observer)
    }

    /// Heals a fault that [`Engine::apply`] injected.
    ///
    /// # Errors
    /// As for [`Engine::apply`].
    fn heal(&mut self, fault: &ResolvedFault, observer: &mut impl Observer<N>) -> Result<(), FaultError> {
        faults::set(self, fault, false, observer)
    }

    /// Both clocks of a host.
    fn clocks(&self, host: HostId) -> Now;

    /// How many hosts there are; their ids are all the numbers below.
    fn host_count(&self) -> usize;

    /// The host of that name.
    fn find(&self, name: &str) -> Option<HostId>;

    /// A host's name.
    fn name(&self, host: HostId) -> &str;

    /// Whether somebody else acts in the place of the host's node.
    fn is_outside(&self, _host: HostId) -> bool {
        false
    }

    /// A host's node, running or paused.
    fn node(&self, host: HostId) -> Option<&N>;

    /// A host's node and disk, to read its log by the views' methods. Costs the node nothing.
    fn node_and_disk(&mut self, host: HostId) -> (Option<&N>, &mut SimDisk);

    /// What a host's machine has done so far, and what it can do; `None` if the engine does not model machines.
    fn work(&self, _host: HostId) -> Option<(Work, MachineProfile)> {
        None
    }

    /// What the run has cost so far.
    fn counters(&self) -> Counters;

    /// The trace hash now.
    fn hash(&self) -> u128;

    /// The checkpoints of the trace hash so far.
    fn checkpoints(&self) -> &[Checkpoint];

    /// As [`World::record_events`].
    fn record_events(&mut self, first: u64, last: u64);

    /// What was recorded.
    fn recorded(&self) -> &[EventRecord];
}

impl<N: Node> Engine<N> for World<N> {
    const NAME: &'static str = "world";
    const MODELS_COSTS: bool = true;

    fn refuses<T>(&self, fault: &Fault<T>) -> Option<&'static str> {
        matches!(fault, Fault::Exec(_)).then_some(Commands::REFUSED)
    }

    fn add_host(&mut self, spec: HostSpec<N::Config>) -> HostId {
        World::add_host(self, spec)
    }

    fn run_until(&mut self, until: Time, observer: &mut impl Observer<N>) -> Result<RunEnd, WorldError> {
        World::run_until(self, until, observer)
    }

    fn clocks(&self, host: HostId) -> Now {
        World::clocks(self, host)
    }

    fn host_count(&self) -> usize {
        World::host_count(self)
    }

    fn find(&self, name: &str) -> Option<HostId> {
        World::find(self, name)
    }

    fn name(&self, host: HostId) -> &str {
        World::name(self, host)
    }

    fn is_outside(&self, host: HostId) -> bool {
        World::is_outside(self, host)
    }

    fn node(&self, host: HostId) -> Option<&N> {
        World::node(self, host)
    }

    fn node_and_disk(&mut self, host: HostId) -> (Option<&N>, &mut SimDisk) {
        World::node_and_disk(self, host)
    }

    fn work(&self, host: HostId) -> Option<(Work, MachineProfile)> {
        Some((World::work(self, host), self.profile(host)))
    }

    fn counters(&self) -> Counters {
        World::counters(self)
    }

    fn hash(&self) -> u128 {
        World::hash(self)
    }

    fn checkpoints(&self) -> &[Checkpoint] {
        World::checkpoints(self)
    }

    fn record_events(&mut self, first: u64, last: u64) {
        World::record_events(self, first, last);
    }

    fn recorded(&self) -> &[EventRecord] {
        World::recorded(self)
    }
}
