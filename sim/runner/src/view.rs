//! Reads the state of one cluster from its running brokers, or from the survey of real ones.

use trial_broker::Broker;
use trial_faults::FaultEntry;
use trial_node::view::{BrokerView, CoordinatorEntry, PartitionView};
use trial_node::{NodeId, Offset, TopicPartition};
use trial_observer::ClusterWatch;
use trial_observer::lag::add_log_ends;
use trial_service_api::LogEnds;
use trial_sorted::SortedMap;
use trial_world::servers::{LogOffsets, Survey};
use trial_world::{ClusterId, HostId, HostRow, ServerRole};

use crate::run::{AnyRun, Run};

/// One cluster of a run, at the current time.
pub(crate) struct ClusterView<'a> {
    pub run: &'a AnyRun,
    pub watch: &'a ClusterWatch,
}

impl AnyRun {
    pub(crate) fn cluster(&self, id: ClusterId) -> ClusterView<'_> {
        ClusterView { run: self, watch: self.watch.of(id) }
    }

    /// Finds a cluster by its name in any letter case.
    pub(crate) fn cluster_called(&self, name: &str) -> Option<ClusterView<'_>> {
        let watch = self.watch.clusters.iter().find(|watch| watch.scenario.cluster.is_called(name))?;
        Some(ClusterView { run: self, watch })
    }

    /// The cluster in which a fault's roles are looked up.
    pub(crate) fn cluster_of(&self, fault: &FaultEntry) -> ClusterView<'_> {
        fault
            .cluster
            .as_ref()
            .and_then(|name| self.cluster_called(name))
            .unwrap_or_else(|| self.first_cluster())
    }

    /// See [`RunObserver::first`](crate::RunObserver::first).
    pub(crate) fn first_cluster(&self) -> ClusterView<'_> {
        self.cluster(ClusterId::FIRST)
    }
}

impl Run {
    /// The ends of every partition with a running leader.
    pub fn log_ends(&self) -> SortedMap<TopicPartition, LogEnds> {
        self.first_cluster().log_ends()
    }

    /// The offsets that groups have committed, according to the running coordinators.
    pub fn committed_offsets(&self) -> SortedMap<(String, TopicPartition), Offset> {
        self.first_cluster().committed_offsets()
    }

    /// The leader of the quorum.
    pub fn active_controller(&self) -> Option<NodeId> {
        self.first_cluster().active_controller()
    }

    /// Visits every partition, the internal ones too.
    pub fn each_partition(&self, each: &mut dyn FnMut(PartitionView<'_>)) {
        self.first_cluster().partitions(each);
    }

    /// Returns true if every partition has a leader, and all its replicas are in sync.
    pub fn is_fully_replicated(&self) -> bool {
        let cluster = self.first_cluster();
        let mut is_whole =
            cluster.has_metadata() && (self.real.is_none() || cluster.watch.starting.is_empty());
        cluster.partitions(&mut |p| is_whole &= p.leader != NodeId::NONE && p.isr.len() == p.replicas.len());
        is_whole
    }
}

impl<'a> ClusterView<'a> {
    /// Lists its hosts, with those of its clients and services.
    pub fn hosts(&self) -> impl Iterator<Item = (HostId, &'a HostRow)> + use<'a> {
        self.run.watch.hosts.of(self.watch.id)
    }

    /// Returns true if external clients use it, and so can change its topics.
    pub fn has_outside_clients(&self) -> bool {
        !self.run.outside.is_empty()
    }

    /// Lists its brokers and controllers, whether they run or not.
    pub fn servers(&self) -> impl Iterator<Item = (HostId, ServerRole)> + use<'a> {
        self.run.watch.hosts.servers(self.watch.id)
    }

    /// Lists the brokers and controllers whose processes exist, but not those that are cut off for good.
    pub fn running(&self) -> impl Iterator<Item = (HostId, &'a Broker)> + use<'a> {
        let world = &self.run.world;
        let stranded = self.stranded();
        self.servers()
            .filter(move |(host, _)| !stranded.contains(host))
            .filter_map(move |(host, _)| Some((host, world.node(host)?.broker()?)))
    }

    /// The one among them with the newest metadata.
    pub fn newest(&self) -> Option<&'a Broker> {
        self.running().map(|(_, broker)| broker).max_by_key(|broker| broker.metadata().offset)
    }

    /// The latest survey, if the servers are real.
    pub fn survey(&self) -> Option<&'a Survey> {
        self.watch.real.as_ref().map(|real| &real.survey)
    }

    /// Returns true if the host has a process. That of an outside client counts as running.
    pub fn has_process(&self, host: HostId) -> bool {
        match (&self.watch.real, self.run.watch.hosts[host].server()) {
            (Some(real), Some(server)) => real.running.contains(&server.node),
            (Some(real), _) if real.programs.contains(&host) => real.running_programs.contains(&host),
            _ => self.run.world.node(host).is_some() || self.run.world.is_outside(host),
        }
    }

    /// Returns true if any server can tell the metadata.
    pub fn has_metadata(&self) -> bool {
        self.survey().map_or_else(|| self.newest().is_some(), |survey| survey.is_current)
    }

    /// Calls `each` for every partition in the newest metadata.
    pub fn partitions(&self, each: &mut dyn FnMut(PartitionView<'_>)) {
        match (self.survey(), self.newest()) {
            (Some(survey), _) => survey.views().for_each(each),
            (None, Some(newest)) => newest.partitions(each),
            (None, None) => {}
        }
    }

    /// Returns true if it has a quorum, and takes writes to every partition, without these hosts.
    pub fn can_spare(&self, hosts: &[String]) -> bool {
        let (gone, left): (Vec<_>, Vec<_>) =
            self.servers().partition(|(host, _)| hosts.contains(&self.run.watch.hosts[*host].name));
        let voters = |servers: &[(HostId, ServerRole)]| servers.iter().filter(|(_, it)| it.is_voter).count();
        let mut can_spare = voters(&left) > voters(&gone);

        let is_left = |node: &&NodeId| left.iter().any(|(_, it)| it.node == **node);
        self.partitions(&mut |it| {
            let min_isr = match self.newest() {
                Some(broker) => broker.config(Some(it.topic), "min.insync.replicas"),
                None => trial_observer::min_isr(&self.watch.scenario, it.topic),
            };
            let needed = min_isr.and_then(|min| min.trim().parse().ok()).unwrap_or(1).min(it.replicas.len());
            can_spare &=
                it.replicas.iter().filter(is_left).count() >= needed && it.isr.iter().any(|it| is_left(&it));
        });
        can_spare
    }

    /// The leader of the quorum, simulated or real.
    pub fn active_controller(&self) -> Option<NodeId> {
        match self.survey() {
            Some(survey) => survey.controller.map(|(node, _)| node),
            None => self.quorum_leader().map(|(_, leader)| leader.node_id()),
        }
    }

    /// The simulated server that leads the quorum in the newest epoch.
    pub fn quorum_leader(&self) -> Option<(HostId, &'a Broker)> {
        let leaders = self.running().filter(|(_, broker)| broker.quorum().is_leader);
        leaders.max_by_key(|(_, broker)| broker.quorum().epoch)
    }

    /// The ends of every partition with a running leader.
    pub fn log_ends(&self) -> SortedMap<TopicPartition, LogEnds> {
        let mut ends = SortedMap::new();
        for (tp, offsets) in self.survey().iter().flat_map(|survey| &survey.offsets) {
            let LogOffsets { last_stable_offset, high_watermark, log_end_offset, log_start_offset } =
                *offsets;
            ends.insert(
                tp.clone(),
                LogEnds { log_start_offset, last_stable_offset, high_watermark, log_end_offset },
            );
        }
        for (_, broker) in self.running() {
            add_log_ends(broker, &mut ends);
        }
        ends
    }

    /// Committed group offsets, according to the running coordinators.
    pub fn committed_offsets(&self) -> SortedMap<(String, TopicPartition), Offset> {
        let mut committed = self.survey().map_or_else(SortedMap::new, |survey| survey.committed.clone());
        for (_, broker) in self.running() {
            broker.led(&|topic| topic.as_str() == trial_coordinator::CONSUMER_OFFSETS, &mut |p, _| {
                broker.coordinator_entries(p.id, &mut |entry| {
                    if let CoordinatorEntry::Offset { group, topic, partition, offset, .. } = entry {
                        let tp = TopicPartition::new(topic.to_owned(), partition);
                        committed.insert((group.to_owned(), tp), offset);
                    }
                });
            });
        }
        committed
    }
}
