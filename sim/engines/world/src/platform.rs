//! The primitives that an engine provides for host control and fault injection, and the world's version of
//! them.

use trial_faults::{AddressFault, Hosts, Links};
use trial_node::{CloseReason, Node, OpenError, Signal, Span, Time};

use crate::host::HostCore;
use crate::machine::{Busy, Pending};
use crate::observer::{Observer, StepInput};
use crate::queue::Event;
use crate::trace::{HashedKind, TraceHash};
use crate::world::{HostId, HostState, World};

/// The engine-specific steps behind [`HostControl`](crate::HostControl) and [`Engine::apply`](crate::Engine::apply).
pub trait Platform<N: Node> {
    /// The current time of the run.
    fn now(&self) -> Time;

    /// The shared state of a host.
    fn core(&mut self, host: HostId) -> &mut HostCore;

    /// The config with which a host's node opens the next time, unless the host has no node.
    fn node_config(&mut self, host: HostId) -> Option<&mut N::Config>;

    /// The trace hash, if the engine keeps one.
    fn trace(&mut self) -> Option<&mut TraceHash>;

    /// Brings up the network stack after power has returned.
    fn boot(&mut self, _host: HostId) {}

    /// Opens the node with [`HostCore::open`] and carries out its first effects.
    ///
    /// # Errors
    /// The node's [`OpenError`].
    fn launch(&mut self, host: HostId, observer: &mut dyn Observer<N>) -> Result<(), OpenError>;

    /// Drops the node and its pending inputs.
    fn discard_process(&mut self, host: HostId);

    /// Ends the host's connections after its process has gone.
    fn disconnect(&mut self, host: HostId, exit: Exit);

    /// Appends a signal to the node's pending inputs.
    fn queue_signal(&mut self, host: HostId, signal: Signal);

    /// Lets the node continue if it can. Engines that poll every node need not implement this.
    fn proceed(&mut self, _host: HostId, _observer: &mut dyn Observer<N>) {}

    /// Completes a stalled fsync, on engines that model disk time.
    fn end_stall(&mut self, _host: HostId) {}

    /// Adds a fault to one direction of a link, or removes it.
    fn set_link_fault(&mut self, from: HostId, to: HostId, fault: LinkFault, active: bool);

    /// Adds a limit that all traffic on the `links` between regions shares, or removes it.
    fn set_shared_limit(&mut self, _links: &Links<Hosts>, _limit: u64, _active: bool) {}

    /// Injects or heals a fault of an address. An engine without this refuses such faults.
    fn set_address_fault(&mut self, _fault: &AddressFault<Hosts>, _active: bool) {}
}

/// The way a process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// The node stopped by itself; its connections close in order.
    Halted,
    /// The process was killed; its connections are reset.
    Killed,
    /// The machine lost power; its connections go silent.
    PowerLoss,
}

/// A fault on one direction of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkFault {
    /// Nothing gets through.
    Cut,
    /// A fixed delay, and the maximum jitter on top of it.
    Delay(Span, Span),
    /// A limit in bytes per second.
    Bandwidth(u64),
}

impl<N: Node> Platform<N> for World<N> {
    fn now(&self) -> Time {
        self.sim.now
    }

    fn core(&mut self, host: HostId) -> &mut HostCore {
        &mut self.sim.machines[host.0 as usize].core
    }

    fn node_config(&mut self, host: HostId) -> Option<&mut N::Config> {
        self.configs[host.0 as usize].as_mut()
    }

    fn trace(&mut self) -> Option<&mut TraceHash> {
        Some(&mut self.sim.trace)
    }

    fn launch(&mut self, host: HostId, observer: &mut dyn Observer<N>) -> Result<(), OpenError> {
        let h = host.0 as usize;
        let core = &mut self.sim.machines[h].core;
        let Some(config) = &self.configs[h] else {
            // The host of outside clients has no node.
            core.state = HostState::Running;
            return Ok(());
        };
        core.disk.take_usage();
        self.sim.trace.event(self.sim.now, host.0, HashedKind::Open, 0, 0);
        self.nodes[h] = Some(core.open(config.clone(), &mut self.effects, self.sim.now)?);
        self.settle(host.0, StepInput::Open, Span::ZERO, observer);
        Ok(())
    }

    fn discard_process(&mut self, host: HostId) {
        let h = host.0 as usize;
        self.nodes[h] = None;
        if self.sim.machines[h].outside {
            self.end_outside(host.0);
        }
        self.sim.empty_inbox(host.0);
        self.sim.machines[h].forget_process();
    }

    fn disconnect(&mut self, host: HostId, exit: Exit) {
        let h = host.0 as usize;
        match exit {
            Exit::Halted => {
                for pipe in self.sim.machines[h].conns.drain() {
                    self.sim.close_end(pipe, CloseReason::PeerClosed);
                }
                if self.core(host).restarts {
                    self.sim.queue.schedule(self.sim.now, Event::Start { host: host.0 });
                }
            }
            Exit::Killed => {
                for pipe in self.sim.machines[h].conns.drain() {
                    self.sim.kill_end(pipe);
                }
            }
            Exit::PowerLoss => self.sim.switch_off(host.0),
        }
    }

    fn queue_signal(&mut self, host: HostId, signal: Signal) {
        self.sim.machines[host.0 as usize].inbox.push_back(Pending::Signal(signal));
    }

    fn proceed(&mut self, host: HostId, observer: &mut dyn Observer<N>) {
        let machine = &self.sim.machines[host.0 as usize];
        if machine.core.state == HostState::Running && machine.busy == Busy::Paid {
            self.carry_out_paid(host.0, observer);
        }
        self.wake(host.0, observer);
    }

    fn end_stall(&mut self, host: HostId) {
        let machine = &mut self.sim.machines[host.0 as usize];
        if let Busy::Stalled(cost) = machine.busy {
            machine.busy = Busy::Paying;
            let step_done = Event::StepDone { host: host.0, epoch: machine.step_epoch };
            self.sim.queue.schedule(self.sim.now + cost, step_done);
        }
    }

    fn set_link_fault(&mut self, from: HostId, to: HostId, fault: LinkFault, active: bool) {
        let link = self.sim.net.links.get_mut(from.0, to.0);
        match (fault, active) {
            (LinkFault::Cut, true) => link.cuts += 1,
            (LinkFault::Cut, false) => link.cuts = link.cuts.saturating_sub(1),
            (LinkFault::Delay(add, jitter), true) => link.add_delay(add, jitter),
            (LinkFault::Delay(add, jitter), false) => link.remove_delay(add, jitter),
            (LinkFault::Bandwidth(limit), true) => link.add_limit(limit),
            (LinkFault::Bandwidth(limit), false) => link.remove_limit(limit),
        }
    }

    fn set_shared_limit(&mut self, links: &Links<Hosts>, limit: u64, active: bool) {
        self.sim.regions.set_limit(links, limit, active);
    }

    fn set_address_fault(&mut self, fault: &AddressFault<Hosts>, active: bool) {
        self.sim.set_address_fault(fault, active);
    }
}
