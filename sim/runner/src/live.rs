//! Describes a served run for its live page.

mod seconds;
mod story;

use std::collections::BTreeMap;

use trial_coordinator::is_internal;
use trial_node::view::BrokerView;
use trial_node::{NodeId, Span, Time};
use trial_reports::live::{Live, LiveFault, LiveGroup, LiveNode, LivePartition, NodeState};
use trial_reports::{FaultSpan, RunRecord};
use trial_world::{Engine, HostId, HostState};

pub(crate) use seconds::Seconds;
pub(crate) use story::Story;

use crate::Run;
use crate::prometheus::{Probe, Survey};

impl Run {
    /// Describes the run as it is now, without changing its course. Groups and the story require
    /// [`RunOptions::monitoring`](crate::RunOptions::monitoring).
    pub fn live(&mut self) -> Live {
        let record = self.record_so_far();
        let probes = self.probes(&|host| self.world.state(host));
        // The page sees more than a client: it also asks the nodes that are paused or cut off.
        let survey = Survey::new(probes.iter().filter_map(|probe| probe.node));
        let fault = |active: &crate::run::Active| LiveFault {
            id: active.moment.entry,
            what: active.fault.to_string(),
            hosts: active.fault.hosts().names().to_vec(),
            since_ns: active.moment.at.0,
        };
        let produces = self.scenario.workloads.iter().any(|workload| workload.get_ref().producer().is_some());
        Live {
            nodes: self.live_nodes(&probes, survey.as_ref()),
            partitions: survey.as_ref().map(|survey| partitions(survey, &probes)).unwrap_or_default(),
            groups: survey.as_ref().map(|survey| self.live_groups(survey)).unwrap_or_default(),
            faults: self.active.iter().map(fault).collect(),
            story: self
                .watch
                .story
                .as_ref()
                .map(|story| story.tell(self.now(), &self.spans))
                .unwrap_or_default(),
            violations: self.watch.checkers.counts().keys().map(|property| (*property).to_owned()).collect(),
            load_ends_ns: produces.then_some(self.scenario.duration.0),
            record,
        }
    }

    /// Returns a record with what the charts need.
    fn record_so_far(&mut self) -> RunRecord {
        let now = self.now();
        // The current second stays open, so that the final report does not depend on who watched.
        let mut series = self.watch.metrics.series(Time(now.0 - now.0 % Span::from_secs(1).0));
        self.traffic.seconds.add_to(&mut series);
        let faults = self.spans.iter().map(|span| FaultSpan { to_ns: span.to_ns.min(now.0), ..span.clone() });
        RunRecord {
            scenario: self.scenario.name.clone(),
            about: self.scenario.about.clone(),
            simulated_ns: now.0,
            series,
            timeline: self.watch.timeline.clone().finish(now, faults.collect()),
            ..RunRecord::default()
        }
    }

    fn live_nodes(&self, probes: &[Probe<'_>], survey: Option<&Survey<'_>>) -> Vec<LiveNode> {
        let running =
            probes.iter().filter(|probe| probe.state == HostState::Running).filter_map(|probe| probe.node);
        let controller =
            running.filter(|node| node.gauges().is_active_controller).max_by_key(|node| node.quorum().epoch);
        let node = |(host, probe): (u32, &Probe<'_>)| {
            let id = NodeId(host as i32 + 1);
            LiveNode {
                name: self.world.name(HostId(host)).to_owned(),
                rack: self.scenario.cluster.rack(host).cloned(),
                state: match probe.state {
                    HostState::Running if probe.answer().is_err() => NodeState::CutOff,
                    HostState::Running => NodeState::Running,
                    HostState::Paused => NodeState::Paused,
                    HostState::Down => NodeState::Down,
                    HostState::Off => NodeState::Off,
                },
                is_broker: probe.is_broker,
                is_controller: controller.is_some_and(|controller| controller.node_id() == id),
                is_fenced: survey
                    .and_then(|survey| survey.image.broker(id))
                    .is_some_and(|broker| broker.fenced),
                halted: self.watch.halted.get(&HostId(host)).map(|(_, why)| why.clone()),
            }
        };
        (0..).zip(probes).map(node).collect()
    }

    fn live_groups(&self, survey: &Survey<'_>) -> Vec<LiveGroup> {
        let Some(monitor) = &self.watch.monitor else { return Vec::new() };
        let mut groups = Vec::new();
        for (name, group) in survey.groups() {
            let topics =
                group.topics.iter().filter_map(|(topic, offsets)| Some((survey.topic(topic)?, offsets)));
            let offsets =
                topics.flat_map(|(topic, offsets)| offsets.iter().map(move |offset| (topic, *offset)));
            let lags: Vec<_> = offsets
                .filter_map(|(topic, offset)| {
                    monitor.exporters.history.lag(self.now(), survey, topic, offset)
                })
                .collect();
            groups.push(LiveGroup {
                name,
                coordinator: place(group.coordinator),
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
}

/// Returns a node's index among the hosts.
fn place(node: NodeId) -> usize {
    node.0 as usize - 1
}

fn partitions(survey: &Survey<'_>, probes: &[Probe<'_>]) -> Vec<LivePartition> {
    let replicas = probes.iter().filter_map(|probe| probe.node).flat_map(|node| node.replica_gauges());
    let min_isr: BTreeMap<_, _> = replicas
        .filter_map(|replica| Some(((replica.id.topic_id, replica.id.partition), replica.isr?.1)))
        .collect();
    let topics = survey.image.topic_ids().values().filter_map(|id| survey.image.topic(*id));
    let mut partitions = Vec::new();
    for topic in topics.filter(|topic| !is_internal(topic.name.as_str())) {
        partitions.extend(topic.partitions.iter().map(|(&index, state)| LivePartition {
            name: format!("{}-{index}", topic.name.as_str()),
            leader: (state.leader != NodeId::NONE).then(|| place(state.leader)),
            replicas: state.replicas.iter().copied().map(place).collect(),
            isr: state.isr.iter().copied().map(place).collect(),
            min_isr: min_isr.get(&(topic.id, index)).copied().unwrap_or(1),
            high_watermark: survey.leader(topic, index).map(|leader| leader.high_watermark.0 as u64),
        }));
    }
    partitions
}
