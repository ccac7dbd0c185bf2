//! Describes a cluster's nodes, partitions and groups for the live page.
//!
//! The page refers to a node by its place among the probes. It sees more than a client does, because it also
//! asks the nodes that are paused or cut off.

use trial_coordinator::is_of_brokers;
use trial_node::view::BrokerView;
use trial_node::{NodeId, Time};
use trial_run_record::live::{LiveGroup, LiveNode, LivePartition, NodeState};
use trial_sorted::SortedMap;
use trial_world::HostState;

use crate::prometheus::{Monitor, Probe, Survey};

/// A cluster at one moment.
pub(super) struct ClusterNow<'a> {
    probes: &'a [Probe<'a>],
    /// `None` while no node exists.
    survey: Option<Survey<'a>>,
}

impl<'a> ClusterNow<'a> {
    /// Asks the nodes of `probes`, which has all servers.
    pub fn new(probes: &'a [Probe<'a>]) -> ClusterNow<'a> {
        ClusterNow { probes, survey: Survey::new(probes.iter().filter_map(|probe| probe.node)) }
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
                high_watermark: survey.leader(topic, index).map(|leader| leader.high_watermark.0 as u64),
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
            let topics =
                group.topics.iter().filter_map(|(topic, offsets)| Some((survey.topic(topic)?, offsets)));
            let offsets =
                topics.flat_map(|(topic, offsets)| offsets.iter().map(move |offset| (topic, *offset)));
            let lags = Vec::from_iter(
                offsets.filter_map(|(topic, offset)| monitor.history().lag(now, survey, topic, offset)),
            );

            groups.push(LiveGroup {
                name,
                coordinator,
                members: group.members,
                rebalancing: group.rebalancing,
                lag_records: lags
                    .iter()
                    .fold(0, |sum, (records, _)| sum.saturating_add((*records).max(0) as u64)),
                lag_ns: lags.iter().map(|(_, age)| age.0).max().unwrap_or(0),
            });
        }
        groups
    }

    fn place(&self, node: NodeId) -> Option<usize> {
        self.probes.iter().position(|probe| probe.server.node == node)
    }
}
