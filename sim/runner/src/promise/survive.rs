//! Counts the servers that have failed, and keeps random faults within `survive`.
//!
//! A source connector without transactions is spared for its first `offset.flush.interval.ms`, up to 10 minutes. Until
//! it has stored an offset, a restart makes it begin from scratch. Trial extends the load to cover that time. The only
//! fault of a database is one short restart.

use std::convert::Infallible;

use trial_faults::{AddressFault, Fault, FaultAction, FaultEntry, Hosts, Links, ResolvedFault};
use trial_node::{Rng, Span};
use trial_promises::Disturbances;
use trial_run_record::promise::Survive;
use trial_scenarios::Scenario;
use trial_sorted::SortedSet;

use crate::run::AnyRun;
use crate::view::ClusterView;

/// The faults that a nemesis has drawn together.
type Attack = Vec<FaultEntry<Hosts>>;

/// The limits that a promise sets to a nemesis.
pub(crate) struct Limits {
    survive: Survive,
    /// Hosts, each with the time before which it is spared.
    spared: Vec<(String, Span)>,
    rng: Rng,
}

impl Limits {
    pub fn of(scenario: &Scenario, seed: u64) -> Option<Limits> {
        let survive = scenario.must_survive()?;
        let mut spared =
            Vec::from_iter(scenario.external_hosts().into_iter().map(|host| (host, Span(u64::MAX))));
        for actor in scenario.actors() {
            spared.extend(actor.hosts.iter().map(|host| (host.clone(), scenario.ready_at(&actor))));
        }
        Some(Limits { survive, spared, rng: Rng::named(seed, "survive") })
    }
}

impl AnyRun {
    /// Returns the attack, or nothing if it goes beyond the limits. Every other one grows to all that they allow.
    pub(crate) fn within(&self, limits: &mut Limits, attack: Attack) -> Attack {
        let is_unfair = |entry: &FaultEntry<Hosts>| {
            let hosts = entry.fault.hosts();
            // A client with a wrong clock writes wrong data, which is neither a crash nor a pause.
            let skews_client =
                matches!(entry.fault, Fault::ClockSkew { .. }) && !self.hits_servers(&entry.fault);
            skews_client
                || limits.spared.iter().any(|(host, until)| entry.at < *until && hosts.names().contains(host))
        };
        if attack.iter().any(is_unfair) {
            return Vec::new();
        }

        // A roll is the failure of one server after another, and waits for no fault to pass.
        let rolls = |cluster: &ClusterView<'_>| {
            cluster.watch.scenario.admin.iter().any(|step| step.get_ref().roll.is_some())
        };
        if self
            .clusters()
            .filter(rolls)
            .any(|cluster| attack.iter().any(|it| !cluster.victims(&it.fault).is_empty()))
        {
            return Vec::new();
        }

        let fits = |attack: &Attack| self.clusters().all(|cluster| cluster.can_take(attack, limits.survive));
        let widened = self.clusters().find_map(|cluster| cluster.widened(&attack, limits.survive));
        widened.filter(|_| limits.rng.chance(1, 2)).into_iter().chain([attack]).find(fits).unwrap_or_default()
    }

    /// Notes the time if the latest fault is the first to take more servers than must be survived.
    pub(crate) fn note_excess(&mut self) {
        if self.beyond_survive.is_some() {
            return;
        }

        let Some(latest) = self.active.last() else { return };
        let survive = self.scenario.must_survive().unwrap_or(Survive::BROKER);
        let mut hit = self.clusters().filter(|cluster| !cluster.victims(&latest.fault).is_empty());
        let is_beyond = hit.any(|cluster| {
            // A follower that cannot reach its leader has not failed itself.
            let earlier = self.active.iter().rev().skip(1).filter(|it| cuts_off(&it.fault));
            let cut_off = Vec::from_iter(earlier.flat_map(|it| cluster.victims(&it.fault)));
            !cluster.watch.scenario.is_within(&Vec::from_iter(cluster.failed(&cut_off)), survive)
        });
        drop(hit);
        self.beyond_survive = is_beyond.then(|| self.world.now());
    }

    pub(super) fn disturbances(&self) -> Disturbances {
        let mut faults =
            Disturbances { failover_max_ns: Scenario::FAILOVER_MAX.0, ..Disturbances::default() };
        for FaultEntry { at, lasts, fault, .. } in self.faults_with_effect().entries {
            let is_over =
                fault.is_instant() || fault.kind().needs_trigger() || matches!(fault, Fault::Restart(_));
            let end = lasts.map_or(if is_over { at.0 } else { u64::MAX }, |lasts| (at + lasts).0);

            // Kafka replaces a server that is gone, but not one that is slow or half cut off.
            let stops = matches!(
                fault,
                Fault::Kill(_)
                    | Fault::PowerOff(_)
                    | Fault::Restart(_)
                    | Fault::Pause(_)
                    | Fault::Partition(Links::Around(_))
            );
            let is_outage = stops && self.hits_servers(&fault);
            faults.restarts.push((at.0, if is_outage || lasts.is_none() { at.0 } else { end }));
            let covered = self.beyond_survive.map_or(end, |beyond| end.min(beyond.0));
            faults.downtimes.extend(is_outage.then_some((at.0, covered)));
        }
        faults
    }

    pub(super) fn hits_servers(&self, fault: &ResolvedFault) -> bool {
        self.clusters().any(|cluster| !cluster.victims(fault).is_empty())
    }

    pub(super) fn clusters(&self) -> impl Iterator<Item = ClusterView<'_>> {
        self.watch.cluster_ids().map(|id| self.cluster(id))
    }
}

/// Returns true if the fault can keep followers from a leader that goes on running.
fn cuts_off(fault: &ResolvedFault) -> bool {
    matches!(fault, Fault::Partition(Links::Between(_)) | Fault::Address(AddressFault::WrongListener(_)))
}

// Servers go by their indexes in the cluster.
impl ClusterView<'_> {
    fn can_take(&self, attack: &Attack, survive: Survive) -> bool {
        let mut failed = SortedSet::from_iter(attack.iter().flat_map(|entry| self.victims(&entry.fault)));
        if failed.is_empty() {
            return true;
        }

        // The rest of an earlier attack is still to come, and so may a written fault be.
        let ends =
            attack.iter().map(|entry| entry.at + entry.lasts.unwrap_or_default()).max().unwrap_or_default();
        let coming = self.run.moments.iter().filter(|it| {
            it.what == FaultAction::Inject && (self.run.is_drawn(it.entry) || it.at.0 <= ends.0)
        });
        for entry in coming.map(|moment| &self.run.plan.entries[moment.entry]) {
            failed.extend(
                entry.fault.resolve(&self.run.cluster_of(entry)).iter().flat_map(|it| self.victims(it)),
            );
        }

        failed.extend(self.failed(&[]));
        self.watch.scenario.is_within(&Vec::from_iter(failed), survive)
    }

    /// Lists the servers that a fault holds, that are down or starting, or that are not yet back in sync with a
    /// leader other than those that are `cut_off`.
    fn failed(&self, cut_off: &[u32]) -> SortedSet<u32> {
        let unreachable = self.servers().zip(0..).filter(|(_, index)| cut_off.contains(index));
        let unreachable = Vec::from_iter(unreachable.map(|((_, server), _)| server.node));
        let mut behind = SortedSet::new();
        self.partitions(&mut |p| {
            if !unreachable.contains(&p.leader) {
                behind.extend(p.replicas.iter().filter(|it| !p.isr.contains(it)).copied());
            }
        });

        let unfit = self.servers().zip(0..).filter(|((host, server), _)| {
            !self.has_process(*host)
                || self.watch.starting.contains_key(host)
                || behind.contains(&server.node)
        });
        let struck = self.run.active.iter().flat_map(|active| self.victims(&active.fault));
        unfit.map(|(_, index)| index).chain(struck).collect()
    }

    /// Lists the servers that a fault takes. One between servers spares the largest side, and one between a server
    /// and a client is the client's.
    pub(super) fn victims(&self, fault: &ResolvedFault) -> Vec<u32> {
        let among = |hosts: &Hosts| {
            let servers = self
                .servers()
                .zip(0..)
                .filter(|((host, _), _)| hosts.names().contains(&self.run.watch.hosts[*host].name));
            Vec::from_iter(servers.map(|(_, index)| index))
        };

        if let Fault::Partition(on) | Fault::LinkDelay { on, .. } | Fault::LinkBandwidth { on, .. } = fault
            && let Links::Between(sides) = on
        {
            let largest = sides.iter().max_by_key(|side| among(side).len());
            return sides.iter().filter(|side| Some(*side) != largest).flat_map(among).collect();
        }
        match fault {
            Fault::Address(AddressFault::WrongListener(wrong)) => among(&wrong.of),
            _ => among(&fault.hosts()),
        }
    }

    /// Spreads an attack on one of its servers to those that may fail with it.
    fn widened(&self, attack: &Attack, survive: Survive) -> Option<Attack> {
        let scenario = &self.watch.scenario;
        let first = &attack.first()?.fault;
        let [victim] = self.victims(first)[..] else { return None };
        let all = Vec::from_iter(
            scenario.failing_with(victim, survive).into_iter().map(|it| scenario.cluster.host_name(it)),
        );
        if all.len() < 2 || first.hosts().names().len() > 1 || first.is_instant() {
            return None;
        }

        let spread = |entry: &FaultEntry<Hosts>| {
            let Ok(fault) = entry.fault.map(|_| Ok::<_, Infallible>(Hosts::new(all.clone())));
            FaultEntry { fault, ..entry.clone() }
        };
        Some(attack.iter().map(spread).collect())
    }
}
