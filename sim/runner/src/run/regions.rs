//! Puts hosts into their regions, and counts the traffic between those.
//!
//! All traffic between two regions shares the `limit` of a `link_bandwidth` on them. No supervisor restarts a whole
//! region or cluster.
//!
//! A fault without `for` has these consequences:
//!
//! - If all servers of a cluster are killed, paused or without power, the run neither waits for that cluster to recover
//!   nor reads its topics at the end, and says so. Violations from before the loss still count.
//! - If a cluster keeps any server, the run waits for it to recover, and fails `liveness` if it cannot.
//! - If a stretched cluster has lost a site, or is cut off from it, and keeps a quorum, the run waits for the other
//!   sites and their clients only.

use trial_node::Span;
use trial_run_record::LinkTraffic;
use trial_scenarios::Scenario;
use trial_sorted::SortedMap;
use trial_world::{ClusterId, HostId, Latency, LinkProfile, RegionMap, Role};

use super::AnyRun;

/// Describes the scenario's regions to an engine.
pub(super) fn map(scenario: &Scenario) -> RegionMap {
    let links = scenario.links.iter().map(|link| link.get_ref()).map(|link| {
        let end = |index: usize| scenario.region_index(&link.between[index]).expect("links were validated");
        ([end(0), end(1)], profile(link.latency, link.jitter, link.bandwidth))
    });
    RegionMap { names: scenario.region_names(), links: links.collect() }
}

/// Describes a network as the file gives it.
pub(super) fn profile(latency: Span, jitter: Span, bandwidth: Option<u64>) -> LinkProfile {
    let latency = match jitter {
        Span::ZERO => Latency::Constant(latency),
        _ => Latency::Uniform { low: latency, high: latency + jitter },
    };
    LinkProfile { latency, bytes_per_s: bandwidth.unwrap_or(0) }
}

impl AnyRun {
    /// Places the hosts that the run has so far. Those that the file does not place stand beside the first broker.
    pub(super) fn place_hosts(&mut self) {
        for cluster in self.watch.cluster_ids() {
            let scenario = &self.watch.of(cluster).scenario;
            let Some(first) = scenario.cluster.regions.first() else { continue };
            let regions = scenario.host_regions();
            let places = Vec::from_iter(self.watch.hosts.of(cluster).map(|(host, row)| {
                (host, scenario.region_index(regions.get(&row.name).copied().unwrap_or(first)))
            }));

            for (host, region) in places {
                self.place(host, region);
            }
        }
    }

    /// Places a host that joins mid-run beside a server of its cluster that no fault has taken away.
    pub(super) fn place_beside_cluster(&mut self, host: HostId, cluster: ClusterId) {
        let server =
            self.cluster(cluster).running().find_map(|(server, _)| self.regions.get(&server).copied());
        self.place(host, server);
    }

    fn place(&mut self, host: HostId, region: Option<usize>) {
        if let Some(region) = region {
            self.world.place(host, region);
            self.regions.insert(host, region);
        }
    }

    /// Counts the bytes from each region to each other. The audit is no part of the scenario's traffic, and the
    /// caller asks before it.
    pub(super) fn link_traffic(&self) -> Vec<LinkTraffic> {
        let names = self.scenario.region_names();
        let mut links = SortedMap::new();
        for (host, from) in &self.regions {
            let cluster = &self.watch.of(self.watch.hosts[*host].cluster).scenario;
            for (to, bytes) in (0..names.len()).map(|to| (to, self.world.bytes_to_region(*host, to))) {
                if bytes == 0 {
                    continue;
                }
                let link = links.entry((*from, to)).or_insert_with(|| LinkTraffic {
                    from: names[*from].clone(),
                    to: names[to].clone(),
                    bytes: 0,
                    bytes_by_cluster: SortedMap::new(),
                });
                link.bytes += bytes;
                if let Some(name) = cluster.cluster.name.clone().filter(|_| cluster.has_several_clusters()) {
                    *link.bytes_by_cluster.entry(name).or_default() += bytes;
                }
            }
        }
        links.into_values().collect()
    }

    /// Names the servers, clients and services in a region. The operator and real clients are no part of any.
    pub(crate) fn hosts_in(&self, region: &str) -> Vec<String> {
        let region = self.scenario.region_index(region);
        let rows = self
            .regions
            .iter()
            .filter(|(_, own)| Some(**own) == region)
            .map(|(host, _)| &self.watch.hosts[*host]);
        let rows =
            rows.filter(|row| matches!(row.role, Role::Server(_) | Role::Workload(_) | Role::Service(_)));
        rows.map(|row| row.name.clone()).collect()
    }
}
