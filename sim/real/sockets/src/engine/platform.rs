//! Host control and link faults on sockets.

use trial_node::{Node, OpenError, Signal, Time};
use trial_world::{Exit, HashedKind, HostCore, HostId, LinkFault, Observer, Platform, StepInput, TraceHash};

use super::driver::Driver;
use super::fabric::Fabric;
use super::host::Waiting;
use super::kernel::Call;

impl<N: Node, F: Fabric> Platform<N> for Driver<N, F> {
    fn now(&self) -> Time {
        self.now
    }

    fn core(&mut self, host: HostId) -> &mut HostCore {
        &mut self.hosts[host.0 as usize].core
    }

    fn node_config(&mut self, host: HostId) -> Option<&mut N::Config> {
        Some(&mut self.hosts[host.0 as usize].config)
    }

    fn trace(&mut self) -> Option<&mut TraceHash> {
        F::HASHES.then_some(&mut self.trace)
    }

    fn boot(&mut self, host: HostId) {
        self.hosts[host.0 as usize].kernel = self.fabric.switch_on(host.0, self.to_driver.clone());
        self.isolate(host, false);
    }

    fn launch(&mut self, host: HostId, observer: &mut dyn Observer<N>) -> Result<(), OpenError> {
        self.event(host.0, HashedKind::Open, 0, 0);
        let h = &mut self.hosts[host.0 as usize];
        h.process += 1;
        h.node = Some(h.core.open(h.config.clone(), &mut self.effects, self.now)?);
        for &port in &h.core.ports {
            h.call(Call::Listen { process: h.process, port });
        }
        self.settle(host.0, StepInput::Open, observer);
        Ok(())
    }

    fn discard_process(&mut self, host: HostId) {
        let h = &mut self.hosts[host.0 as usize];
        h.node = None;
        h.waiting.clear();
        h.ends.clear();
    }

    fn disconnect(&mut self, host: HostId, exit: Exit) {
        match exit {
            Exit::Halted => self.hosts[host.0 as usize].call(Call::Exit),
            Exit::Killed => self.hosts[host.0 as usize].call(Call::Kill),
            Exit::PowerLoss => {
                self.fabric.switch_off(host.0);
                self.isolate(host, true);
            }
        }
    }

    fn queue_signal(&mut self, host: HostId, signal: Signal) {
        self.hosts[host.0 as usize].waiting.push_back(Waiting::Signal(signal));
    }

    fn set_link_fault(&mut self, HostId(from): HostId, HostId(to): HostId, fault: LinkFault, active: bool) {
        let (a, b, link) = match fault {
            LinkFault::Cut => self.links.cut(from, to, active),
            // Both directions share one latency, so only one of them sets it.
            LinkFault::Delay(..) if from > to => return,
            LinkFault::Delay(add, jitter) if active => self.links.delay(from, to, add, jitter),
            LinkFault::Delay(add, jitter) => self.links.end_delay(from, to, add, jitter),
            LinkFault::Bandwidth(_) => unreachable!("socket engines refuse bandwidth limits"),
        };
        self.fabric.set_link(a, b, link);
    }
}

impl<N: Node, F: Fabric> Driver<N, F> {
    /// Cuts or restores all links of a host.
    fn isolate(&mut self, host: HostId, cut: bool) {
        for other in (0..self.hosts.len() as u32).map(HostId).filter(|other| *other != host) {
            self.set_link_fault(host, other, LinkFault::Cut, cut);
            self.set_link_fault(other, host, LinkFault::Cut, cut);
        }
    }
}
