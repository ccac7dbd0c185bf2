//! The effect of each fault and of healing it, for every engine.

use trial_faults::{Fault, Hosts, Leadership, Links, ResolvedFault};
use trial_node::{Node, Signal};

use crate::engine::Engine;
use crate::machine::Busy;
use crate::observer::Observer;
use crate::platform::LinkFault;
use crate::sim::Sim;
use crate::trace::HashedKind;
use crate::world::HostId;

/// A fault could not be injected or healed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FaultError {
    /// No host has this name.
    #[error("there is no host called {0:?}")]
    NoSuchHost(String),
    /// The fault is a request that an admin client must send.
    #[error("{0}: an admin client must ask the cluster for it")]
    NeedsAdminClient(String),
    /// The disk has no matching file.
    #[error("{0}: no such file has reached the device yet")]
    NothingToStrike(String),
    /// The engine does not support the fault.
    #[error("{fault}: {why}")]
    Refused {
        /// The fault, in words.
        fault: String,
        /// The reason.
        why: &'static str,
    },
}

/// The host id in the trace for events that belong to no host.
const NO_HOST: u32 = u32::MAX;

/// Injects `fault` if `active`, and heals it otherwise.
#[inline(never)]
pub(crate) fn set<N: Node>(
    engine: &mut (impl Engine<N> + ?Sized),
    fault: &ResolvedFault,
    active: bool,
    observer: &mut dyn Observer<N>,
) -> Result<(), FaultError> {
    check(engine, fault)?;
    let now = engine.now();
    if let Some(trace) = engine.trace() {
        let kind = if active { HashedKind::Fault } else { HashedKind::Heal };
        trace.text(now, NO_HOST, kind, fault);
        if trace.records() {
            trace.record(now, "", format!("{kind:?}: {fault}"));
        }
    }
    match (fault, active) {
        (Fault::Kill(on), true) => each(engine, on, |engine, host| {
            hold_down(engine, host);
            engine.kill(host, observer);
        }),
        (Fault::Kill(on), false) => each(engine, on, |engine, host| revive(engine, host, observer)),

        (Fault::PowerOff(on), true) => each(engine, on, |engine, host| {
            hold_down(engine, host);
            engine.core(host).holds.off += 1;
            engine.power_off(host, observer);
        }),
        (Fault::PowerOff(on), false) => each(engine, on, |engine, host| {
            if release(&mut engine.core(host).holds.off) {
                engine.power_on(host);
            }
            revive(engine, host, observer);
        }),

        (Fault::Restart(on), true) => each(engine, on, |engine, host| {
            hold_down(engine, host);
            let core = engine.core(host);
            core.terminating = core.has_process();
            engine.signal(host, Signal::Terminate, observer);
        }),
        (Fault::Restart(on), false) => each(engine, on, |engine, host| {
            revive(engine, host, observer);
            // A process that is still shutting down starts again once it has stopped.
            let core = engine.core(host);
            core.restarts = core.terminating && core.holds.down == 0;
        }),

        (Fault::Pause(on), true) => each(engine, on, |engine, host| {
            engine.core(host).holds.paused += 1;
            engine.pause(host, observer);
        }),
        (Fault::Pause(on), false) => each(engine, on, |engine, host| {
            if release(&mut engine.core(host).holds.paused) {
                engine.resume(host, observer);
            }
        }),

        (Fault::Partition(on), _) => set_links(engine, on, LinkFault::Cut, active),
        (Fault::LinkDelay { on, add, jitter }, _) => {
            set_links(engine, on, LinkFault::Delay(*add, *jitter), active)
        }
        (Fault::LinkBandwidth { on, limit }, _) => match on.between_regions() {
            Some(links) => engine.set_shared_limit(&links, *limit, active),
            None => set_links(engine, on, LinkFault::Bandwidth(*limit), active),
        },

        (Fault::Address(fault), _) => engine.set_address_fault(fault, active),

        (Fault::SlowDisk { on, factor }, _) => each(engine, on, |engine, host| {
            let slow = &mut engine.core(host).holds.slow;
            if active {
                slow.push(*factor);
            } else if let Some(index) = slow.iter().position(|other| other == factor) {
                slow.swap_remove(index);
            }
        }),

        (Fault::FsyncStall(on), true) => {
            each(engine, on, |engine, host| engine.core(host).holds.stalled += 1)
        }
        (Fault::FsyncStall(on), false) => each(engine, on, |engine, host| {
            if release(&mut engine.core(host).holds.stalled) {
                engine.end_stall(host);
            }
        }),

        (Fault::ClockSkew { on, offset, ppm }, _) => each(engine, on, |engine, host| {
            let clock = &mut engine.core(host).clock;
            if active { clock.skew(now, *offset, *ppm) } else { clock.unskew(now, *offset, *ppm) }
        }),

        (Fault::Disk { on, part, what }, true) => {
            let mut struck = false;
            each(engine, on, |engine, host| {
                let core = engine.core(host);
                struck |= core.disk.inject(part, what, &mut core.fault_rng);
            });
            if !struck {
                return Err(FaultError::NothingToStrike(fault.to_string()));
            }
        }
        (Fault::Disk { on, part, what }, false) => {
            each(engine, on, |engine, host| engine.core(host).disk.heal(part, what))
        }

        (Fault::TransferLeadership(Leadership::Quorum(on)), true) => each(engine, on, |engine, host| {
            engine.signal(host, Signal::ResignQuorumLeadership, observer);
        }),
        (Fault::TransferLeadership(Leadership::Quorum(_)), false) => {}

        // The tap that fired it has dealt with the message.
        (Fault::Request { .. }, _) => {}

        (Fault::TransferLeadership(Leadership::Partition(_)) | Fault::Exec(_), _) => {
            unreachable!("`check` refuses these")
        }
    }
    Ok(())
}

impl Sim {
    /// Implements [`Engine::exposure`].
    pub(crate) fn exposure(&self, fault: &ResolvedFault) -> Option<u64> {
        let hosts = fault.hosts();
        let machines =
            hosts.names().iter().filter_map(|name| Some(&self.machines[self.find(name)? as usize]));

        match fault {
            Fault::Address(fault) => Some(self.address_hits(fault)),
            Fault::SlowDisk { .. } => Some(machines.map(|machine| machine.slowed).sum()),
            // A stall also prolongs an earlier one.
            Fault::FsyncStall(_) => {
                machines.map(|it| (!matches!(it.busy, Busy::Stalled(_))).then_some(it.stalls)).sum()
            }
            Fault::Partition(on) | Fault::LinkDelay { on, .. } | Fault::LinkBandwidth { on, .. } => {
                let mut uses = 0;
                for (from, to) in on.directed(self.machines.len() as u32, |name| self.find(name)) {
                    // Real clients meet a partition at their socket, before the world hears of them.
                    if matches!(fault, Fault::Partition(_))
                        && (self.machines[from as usize].outside || self.machines[to as usize].outside)
                    {
                        return None;
                    }
                    // A link also carries the acknowledgements for the other direction.
                    uses += self.net.links.get(from, to).uses + self.net.links.get(to, from).uses;
                }
                Some(uses)
            }
            _ => None,
        }
    }
}

fn check<N: Node>(engine: &(impl Engine<N> + ?Sized), fault: &ResolvedFault) -> Result<(), FaultError> {
    if let Fault::TransferLeadership(Leadership::Partition(_)) = fault {
        return Err(FaultError::NeedsAdminClient(fault.to_string()));
    }
    if let Some(why) = engine.refuses(&fault.untargeted()) {
        return Err(FaultError::Refused { fault: fault.to_string(), why });
    }
    match fault.hosts().names().iter().find(|name| engine.find(name).is_none()) {
        Some(name) => Err(FaultError::NoSuchHost(name.clone())),
        None => Ok(()),
    }
}

fn each<N: Node, E: Engine<N> + ?Sized>(engine: &mut E, hosts: &Hosts, mut act: impl FnMut(&mut E, HostId)) {
    for name in hosts.names() {
        let host = engine.find(name).expect("`check` found every host");
        act(engine, host);
    }
}

fn set_links<N: Node>(
    engine: &mut (impl Engine<N> + ?Sized),
    links: &Links<Hosts>,
    fault: LinkFault,
    active: bool,
) {
    for (from, to) in links.directed(engine.host_count() as u32, |name| Some(engine.find(name)?.0)) {
        engine.set_link_fault(HostId(from), HostId(to), fault, active);
    }
}

/// Starts the host unless another fault still keeps it down.
fn revive<N: Node>(engine: &mut (impl Engine<N> + ?Sized), host: HostId, observer: &mut dyn Observer<N>) {
    if release(&mut engine.core(host).holds.down) {
        engine.start(host, observer);
    }
}

/// Keeps a host down until [`revive`], even if an earlier restart is still waiting for it to stop.
fn hold_down<N: Node>(engine: &mut (impl Engine<N> + ?Sized), host: HostId) {
    let core = engine.core(host);
    core.holds.down += 1;
    core.restarts = false;
}

/// Ends one of several overlapping faults. Returns true if it was the last.
fn release(count: &mut u32) -> bool {
    *count = count.saturating_sub(1);
    *count == 0
}
