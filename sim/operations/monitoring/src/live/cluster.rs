//! Describes a cluster's nodes, partitions and groups for the live page.
//!
//! The page refers to a node by its place among the probes. It sees more than a client does, because it also
//! asks the nodes that are paused or cut off.

use trial_coordinator::is_of_brokers;
use trial_metadata::TopicImage;
use trial_node::view::BrokerView;
use trial_node::{NodeId, Offset, Time, TopicIdPartition};
use trial_observer::ClusterWatch;
use trial_run_record::live::{LiveGroup, LiveLag, LiveNode, LivePartition, NodeState};
use trial_sorted::SortedMap;
use trial_world::HostState;

use crate::prometheus::{Monitor, Probe, Survey};

/// A cluster at one moment.
pub(super) struct ClusterNow<'a> {
    watch: &'a ClusterWatch,
    probes: &'a [Probe<'a>],
    /// `None` while no node exists.
    survey: Option<Survey<'a>>,
}

impl<'a> ClusterNow<'a> {
    /// Asks the nodes of `probes`, which has all servers.
    pub fn new(watch: &'a ClusterWatch, probes: &'a [Probe<'a>]) -> ClusterNow<'a> {
        ClusterNow { watch, probes, survey: Survey::new(probes.iter().filter_map(|probe| probe.node)) }
    }

    /// Describes a server, apart from its host's name, cluster and rack and the reason for which it halted.
    pub fn node(&self, probe: &Probe<'_>) -> LiveNode {
        let id = probe.server.node;
        let running = self.probes.iter().filter(|probe| probe.state == HostState::Running);
        let active = running.filter_map(|probe| probe.node).filter(|node| node.gauges().is_active_controller);
        let controller = active.max_by_key(|node| node.quorum().epoch);
        let registration = self.survey.as_ref().and_then(|survey| survey.image.broker(id));

        LiveNode {
            name: String::new(),
            cluster: None,
            rack: None,
            state: match probe.state {
                HostState::Running if probe.answer().is_err() => NodeState::CutOff,
                HostState::Running => NodeState::Running,
                HostState::Paused => NodeState::Paused,
                HostState::Down => NodeState::Down,
                HostState::Off => NodeState::Off,
            },
            is_broker: probe.server.is_broker,
            is_controller: controller.is_some_and(|controller| controller.node_id() == id),
            is_fenced: registration.is_some_and(|broker| broker.fenced),
            halted: None,
        }
    }

    /// Describes the partitions of all topics but the internal ones.
    pub fn partitions(&self) -> Vec<LivePartition> {
        let Some(survey) = &self.survey else { return Vec::new() };
        let replicas =
            self.probes.iter().filter_map(|probe| probe.node).flat_map(|node| node.replica_gauges());
        let min_isr: SortedMap<_, _> = replicas
            .filter_map(|replica| Some(((replica.id.topic_id, replica.id.partition), replica.isr?.1)))
            .collect();

        let places = |nodes: &[NodeId]| nodes.iter().filter_map(|node| self.place(*node)).collect();
        let topics = survey.image.topic_ids().values().filter_map(|id| survey.image.topic(*id));
        let mut partitions = Vec::new();
        for topic in topics.filter(|topic| !is_of_brokers(topic.name.as_str())) {
            partitions.extend(topic.partitions.iter().map(|(&index, state)| LivePartition {
                name: format!("{}-{index}", topic.name.as_str()),
                leader: self.place(state.leader),
                replicas: places(&state.replicas),
                isr: places(&state.isr),
                min_isr: min_isr.get(&(topic.id, index)).copied().unwrap_or(1),
                records: self.records_from(topic, index, Offset::ZERO).map(|(_, records)| records),
            }));
        }
        partitions
    }

    /// Describes the consumer groups. Their lag in time comes from the offsets that `monitor` has seen.
    pub fn groups(&self, monitor: &Monitor, now: Time) -> Vec<LiveGroup> {
        let Some(survey) = &self.survey else { return Vec::new() };
        let mut groups = Vec::new();
        for (name, group) in survey.groups() {
            let Some(coordinator) = self.place(group.coordinator) else { continue };
            let lag = self.lag(monitor, now, &group.topics);
            groups.push(LiveGroup {
                name,
                coordinator,
                members: group.members,
                rebalancing: group.rebalancing,
                lag,
            });
        }
        groups
    }

    /// Returns true if [`ClusterNow::groups`] may be incomplete.
    pub fn lacks_groups(&self) -> bool {
        self.survey.as_ref().is_some_and(Survey::lacks_coordinator)
    }

    /// Sums a group's lag over all partitions of the topics in which it has `offsets`.
    fn lag(&self, monitor: &Monitor, now: Time, offsets: &SortedMap<String, Vec<(i32, Offset)>>) -> LiveLag {
        let Some(survey) = &self.survey else { return LiveLag::NoOffsets };
        if offsets.is_empty() {
            return LiveLag::NoOffsets;
        }

        let mut records = 0;
        let mut age_ns = 0;

        for (topic, offsets) in
            offsets.iter().filter_map(|(name, offsets)| Some((survey.topic(name)?, offsets)))
        {
            let offsets = SortedMap::from_iter(offsets.iter().copied());
            for &partition in topic.partitions.keys() {
                let committed = offsets.get(&partition).copied().unwrap_or(Offset::ZERO);
                let Some((next, unread)) = self.records_from(topic, partition, committed) else {
                    return LiveLag::Unknown;
                };

                if unread > 0 {
                    let lag = monitor.history().lag(now, survey, topic, (partition, next));
                    age_ns = lag.map_or(age_ns, |(_, age)| age.0.max(age_ns));
                    records += unread;
                }
            }
        }
        LiveLag::Known { age_ns, records }
    }

    /// Returns the first offset from `offset` on that can be read, and the number of committed records from there.
    fn records_from(&self, topic: &TopicImage, partition: i32, offset: Offset) -> Option<(Offset, u64)> {
        let leader = self.survey.as_ref()?.leader(topic, partition)?;
        let from = offset.max(leader.earliest_offset());
        let id = TopicIdPartition { topic_id: topic.id, partition };
        Some((from, self.watch.checkers.records_between(id, from, leader.high_watermark)))
    }

    fn place(&self, node: NodeId) -> Option<usize> {
        self.probes.iter().position(|probe| probe.server.node == node)
    }
}
