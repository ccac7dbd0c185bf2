//! Finds the written faults that were injected, but met nothing to act on.
//!
//! A fault has no effect in these cases:
//!
//! - Any fault: no host has its role, or its request never comes.
//! - `partition`, `link_delay`, `link_bandwidth`: nothing is sent on those links. Only the engine `world` checks this,
//!   and not for a `partition` of your own clients.
//! - `dns_failure`, `new_address`, `wrong_listener`, `idle_timeout`: it hits no connection that anyone opens or uses.
//! - `slow_disk`, `fsync_stall`, `disk_error`, `disk_full`: it delays or fails no operation.
//! - `torn_write`, `lost_fsync`: the host does not lose power meanwhile; for `torn_write`, also if all was synced.
//! - `bit_rot`, `file_lost`, `misdirected_write`: there is no such file, or no segment is written.
//! - `pause`: the host has no process.
//! - `kill`: another fault keeps the host down for all that time.
//! - `clock_skew`: it names the object store, your own clients or your application.
//! - `transfer_leadership`: the preferred replica leads already, or the host does not lead the quorum.

use trial_faults::{AddressFault, DiskFault, Fault, FaultPlan, Hosts, Leadership, ResolvedFault};
use trial_node::Time;
use trial_node::view::BrokerView;
use trial_observer::Member;
use trial_run_record::{Concern, Reservation, ReservationKind};
use trial_sorted::{SortedMap, SortedSet};
use trial_world::{HostId, Role};

use super::AnyRun;

/// One time at which an entry of the plan was due.
#[derive(Clone)]
pub(super) struct Turn {
    /// The index in the plan.
    pub entry: usize,
    /// `None` if nothing was injected, or if the fault is not the scenario's.
    pub injection: Option<Injection>,
}

/// One injection of a fault from the scenario.
#[derive(Clone, Copy)]
pub(super) struct Injection {
    /// The index among the injected faults.
    injected: usize,
    outcome: Outcome,
}

#[derive(Clone, Copy)]
enum Outcome {
    /// Not yet known. It holds the engine's count at the injection.
    Open {
        exposure: Option<u64>,
    },
    Acted,
    NoEffect {
        why: &'static str,
    },
}

impl AnyRun {
    /// Notes the state just before a fault is injected, if the scenario has written that fault.
    pub(super) fn follow_injection(&self, entry: usize, fault: &ResolvedFault) -> Option<Injection> {
        if entry >= self.planned {
            return None;
        }
        let outcome = match self.why_futile(entry, fault) {
            Some(why) => Outcome::NoEffect { why },
            None => Outcome::Open { exposure: self.world.exposure(fault) },
        };
        Some(Injection { injected: self.injected.entries.len(), outcome })
    }

    /// Decides whether the fault of a span has acted. Call it before the fault heals.
    pub(super) fn settle_effect(&mut self, span: usize) {
        let Some(&Turn {
            entry,
            injection: Some(Injection { injected, outcome: Outcome::Open { exposure } }),
        }) = self.turns.get(&span)
        else {
            return;
        };
        let fault = self.injected.entries[injected].fault.clone();

        let is_idle = match &fault {
            _ if self.has_acted_on_real_disk(&fault) => false,
            Fault::Disk { part, what, .. } => {
                self.targets(&fault).into_iter().all(|host| self.world.core(host).disk.is_dormant(part, what))
            }
            _ => exposure.is_some() && self.world.exposure(&fault) == exposure,
        };
        let outcome = if is_idle { Outcome::NoEffect { why: why_idle(&fault) } } else { Outcome::Acted };
        self.turns.insert(span, Turn { entry, injection: Some(Injection { injected, outcome }) });
    }

    /// Marks the timeline at the end of a run. A fault that repeats has acted if any repetition has.
    pub(super) fn mark_faults_without_effect(&mut self) {
        for span in Vec::from_iter(self.turns.keys().copied()) {
            self.settle_effect(span);
        }
        let acted = self
            .turns
            .values()
            .filter(|it| matches!(it.injection, Some(Injection { outcome: Outcome::Acted, .. })));
        let acted = SortedSet::from_iter(acted.map(|it| it.entry));

        for (span, turn) in &self.turns {
            if let Some(Injection { outcome: Outcome::NoEffect { why }, .. }) = turn.injection
                && !acted.contains(&turn.entry)
            {
                let span = &mut self.spans[*span];
                span.had_no_effect = true;
                span.what.push_str(&format!(" (no effect: {why})"));
            }
        }
    }

    /// Lists the faults that somebody asked for and that never struck. A nemesis may miss, and so may some
    /// repetitions of a fault.
    pub(crate) fn missed_faults(&self) -> impl Iterator<Item = Reservation> {
        let mut by_entry = SortedMap::<usize, Vec<usize>>::new();
        let is_asked = |entry| !self.is_drawn(entry) && self.asked_faults.is_none_or(|count| entry < count);
        for (span, turn) in self.turns.iter().filter(|(_, turn)| is_asked(turn.entry)) {
            by_entry.entry(turn.entry).or_default().push(*span);
        }

        let missed = by_entry
            .into_iter()
            .filter(|(_, spans)| spans.iter().all(|span| self.spans[*span].had_no_effect));
        missed.map(|(entry, spans)| {
            let span = spans[0];
            ReservationKind::FaultMissed
                .because(self.spans[span].with_time())
                .about(Concern::Fault { entry, span })
        })
    }

    /// Returns the injected faults that can be blamed for an outage: one for each span that is not marked.
    pub(crate) fn faults_with_effect(&self) -> FaultPlan<Hosts> {
        let idle = self.turns.iter().filter(|(span, _)| self.spans[**span].had_no_effect);
        let idle = SortedSet::from_iter(idle.filter_map(|(_, turn)| Some(turn.injection?.injected)));
        let others = self.injected.entries.iter().enumerate().filter(|(index, _)| !idle.contains(index));
        FaultPlan { entries: self.with_interventions(others.map(|(_, entry)| entry.clone()).collect()) }
    }

    /// Returns the reason if it is clear from the start that a fault changes nothing.
    fn why_futile(&self, entry: usize, fault: &ResolvedFault) -> Option<&'static str> {
        let mut hosts = self.targets(fault).into_iter();
        match fault {
            Fault::Pause(_) => {
                hosts.all(|host| !self.first_cluster().has_process(host)).then_some("no process was running")
            }
            Fault::Kill(_) => {
                let until =
                    self.plan.entries[entry].lasts.map_or(Time::MAX, |lasts| self.world.now() + lasts);
                hosts.all(|host| self.is_held_down(host, until)).then_some("another fault kept it down")
            }
            Fault::ClockSkew { .. } => hosts
                .all(|host| self.ignores_clock(host))
                .then_some("nothing there reads the host's simulated clock"),
            Fault::TransferLeadership(Leadership::Quorum(_)) => {
                let mut servers = hosts.filter_map(|host| self.world.node(host).and_then(Member::broker));
                servers.all(|server| !server.quorum().is_leader).then_some("it did not lead the quorum")
            }
            Fault::TransferLeadership(Leadership::Partition(tp)) => {
                let (leader, replicas) = self.cluster_of(&self.plan.entries[entry]).partition(tp)?;
                (replicas.first() == Some(&leader)).then_some("that replica was the leader already")
            }
            _ => None,
        }
    }

    fn is_held_down(&self, host: HostId, until: Time) -> bool {
        let mut stops =
            self.active.iter().filter(|it| matches!(it.fault, Fault::Kill(_) | Fault::PowerOff(_)));
        stops.any(|it| self.spans[it.span].to_ns >= until.0 && self.targets(&it.fault).contains(&host))
    }

    /// Returns true for the hosts of real clients, and for the object store.
    fn ignores_clock(&self, host: HostId) -> bool {
        let row = &self.watch.hosts[host];
        match row.role {
            Role::Service(index) => {
                self.watch.of(row.cluster).scenario.services[index].inventory.serves_brokers
            }
            Role::Server(_) => false,
            _ => self.world.is_outside(host),
        }
    }

    fn targets(&self, fault: &ResolvedFault) -> Vec<HostId> {
        fault.hosts().names().iter().filter_map(|name| self.world.find(name)).collect()
    }
}

/// Says what a fault has waited for in vain.
fn why_idle(fault: &ResolvedFault) -> &'static str {
    match fault {
        Fault::SlowDisk { .. } => "no disk operation took longer",
        Fault::FsyncStall(_) => "there was no fsync",
        Fault::Disk { what: DiskFault::Full(_), .. } => "no write ran out of space",
        Fault::Disk { what: DiskFault::TornWrite | DiskFault::LostFsync, .. } => {
            "no power loss met unsynced data"
        }
        Fault::Disk { what: DiskFault::MisdirectedWrite, .. } => "no segment was written",
        Fault::Disk { .. } => "there was no such disk operation",
        Fault::Address(AddressFault::DnsFailure(_)) => {
            "nobody looked up those names, since open connections need no lookup"
        }
        Fault::Address(AddressFault::NewAddress(_)) => "nobody used the old address",
        Fault::Address(AddressFault::WrongListener(_)) => "no connection was misled",
        Fault::Address(AddressFault::IdleTimeout(_)) => {
            "no connection was used after it had been idle that long"
        }
        _ => "nothing was sent on those links",
    }
}
