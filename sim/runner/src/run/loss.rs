//! Finds the clusters and regions that faults have taken away for good. Nobody waits for them to recover.

use trial_faults::{Fault, Links};
use trial_node::Time;
use trial_scenarios::plan::ClientNumbers;
use trial_sorted::SortedSet;
use trial_world::{ClusterId, HostId, LinkFault, Role};

use super::{Active, AnyRun};
use crate::view::ClusterView;

impl AnyRun {
    /// Lists the faults that never heal. A file without regions has none that count: its only cluster must recover.
    fn lasting_faults(&self) -> impl Iterator<Item = &Active> {
        let has_regions = !self.scenario.cluster.regions.is_empty();
        self.active.iter().filter(move |active| has_regions && self.spans[active.span].to_ns == Time::MAX.0)
    }

    /// Returns the time from which those faults keep a host's process down or frozen, if they do.
    fn stopped_at(&self, host: HostId) -> Option<Time> {
        let stops = self.lasting_faults().filter(|active| match &active.fault {
            Fault::Kill(on) | Fault::PowerOff(on) | Fault::Pause(on) => {
                on.names().iter().any(|name| name == self.world.name(host))
            }
            _ => false,
        });
        stops.map(|active| active.moment.at).min()
    }

    /// Tells a cluster's checkers which consumers will never read on.
    pub(super) fn excuse_lost_consumers(&mut self, cluster: ClusterId) {
        let view = self.cluster(cluster);
        let stranded = view.stranded();
        let (numbers, _) = ClientNumbers::of(&view.watch.scenario);

        let mut lost = Vec::new();
        for (index, workload) in view.watch.scenario.workloads.iter().enumerate() {
            let hosts = view.hosts().filter(|(_, row)| row.role == Role::Workload(index));
            for ((host, _), number) in hosts.zip(numbers[index].consumer..) {
                let is_lost = stranded.contains(&host) || self.stopped_at(host).is_some();
                lost.extend((is_lost && workload.get_ref().consumer().is_some()).then_some(number));
            }
        }
        self.watch.of_mut(cluster).checkers.consumers_lost(&lost);
    }

    /// Cuts a host that joins mid-run off from the hosts that its cluster has lost.
    pub(super) fn cut_off_stranded(&mut self, host: HostId, cluster: ClusterId) {
        for stranded in self.cluster(cluster).stranded() {
            self.world.set_link_fault(host, stranded, LinkFault::Cut, true);
        }
    }

    /// Lists the pairs of hosts between which those faults have cut either direction.
    fn lasting_cuts(
        &self,
        counts: impl Fn(&Links<trial_faults::Hosts>) -> bool,
    ) -> SortedSet<(HostId, HostId)> {
        self.cuts(
            &mut self
                .lasting_faults()
                .filter(|it| matches!(&it.fault, Fault::Partition(links) if counts(links))),
        )
    }

    fn cuts(&self, faults: &mut dyn Iterator<Item = &Active>) -> SortedSet<(HostId, HostId)> {
        let mut cuts = SortedSet::new();
        for active in faults {
            if let Fault::Partition(links) = &active.fault {
                let directed =
                    links.directed(self.world.host_count() as u32, |name| Some(self.world.find(name)?.0));
                cuts.extend(
                    directed.into_iter().flat_map(|(a, b)| [(HostId(a), HostId(b)), (HostId(b), HostId(a))]),
                );
            }
        }
        cuts
    }
}

impl ClusterView<'_> {
    /// Returns the time from which all of the cluster's servers are down for good, if they are.
    pub(crate) fn lost_at(&self) -> Option<Time> {
        // A real cluster has no servers here.
        self.servers().next()?;
        self.run.lasting_faults().next()?;
        self.servers().try_fold(Time::ZERO, |latest, (host, _)| Some(latest.max(self.run.stopped_at(host)?)))
    }

    /// Returns true if no server of the cluster can ever talk to one of `other` again.
    pub(crate) fn is_cut_off_from(&self, other: &Self) -> bool {
        let cuts = self.run.lasting_cuts(|_| true);
        let is_cut = |own| other.servers().all(|(theirs, _)| cuts.contains(&(own, theirs)));
        !cuts.is_empty() && self.servers().all(|(own, _)| is_cut(own))
    }

    /// Lists the hosts whose processes cannot work now, because they are paused or cut off from the cluster. Any
    /// lesser fault, such as a slow link, is no excuse.
    pub(crate) fn disabled(&self) -> SortedSet<HostId> {
        let run = self.run;
        let mut disabled = SortedSet::from_iter(self.stranded());
        for active in &run.active {
            if let Fault::Pause(on) = &active.fault {
                disabled.extend(on.names().iter().filter_map(|name| run.world.find(name)));
            }
        }

        let cuts = run.cuts(&mut run.active.iter());
        if cuts.is_empty() {
            return disabled;
        }
        let brokers = || self.servers().filter(|(_, server)| server.is_broker);
        let is_cut_off = |host: &HostId| brokers().all(|(broker, _)| cuts.contains(&(*host, broker)));
        disabled.extend(self.hosts().map(|(host, _)| host).filter(is_cut_off));
        disabled
    }

    /// Lists the hosts that faults on whole regions have cut off for good from most of the cluster's voters, while
    /// those can still form a quorum.
    pub(crate) fn stranded(&self) -> Vec<HostId> {
        if self.run.scenario.cluster.regions.is_empty() {
            return Vec::new();
        }
        let cuts = self.run.lasting_cuts(|links| links.between_regions().is_some());
        if cuts.is_empty() {
            return Vec::new();
        }

        let voters =
            Vec::from_iter(self.servers().filter(|(_, server)| server.is_voter).map(|(host, _)| host));
        let reaches_most = |host: &HostId| {
            voters.iter().filter(|voter| !cuts.contains(&(*host, **voter))).count() > voters.len() / 2
        };
        let has_quorum = voters.iter().any(reaches_most);
        self.hosts().map(|(host, _)| host).filter(|host| has_quorum && !reaches_most(host)).collect()
    }
}
