//! Works out what clients suffered during a run, and why.
//!
//! While the run lasts, [`Figures`] only takes notes: each partition's leader and ISR, the times when hosts
//! were away, long waits on connections, and each group's progress. At the end, [`Figures::finish`] lays these
//! over each other to find the outages and their reasons. Each reason points to hosts, and so to faults.

mod anomalies;
mod blame;
mod connections;
mod explanation;
mod group;
mod group_outages;
mod groups;
mod outages;
mod partition_outages;
mod partitions;
mod period;
mod queues;
mod quorum;

use std::collections::BTreeMap;

use trial_checkers::Checkers;
use trial_client::errors;
use trial_faults::{FaultPlan, Hosts};
use trial_node::view::BrokerView;
use trial_node::{ClientEvent, Effect, Message, NodeId, RecordId, Time, TraceEvent};
use trial_reports::{BrokerError, Fencing, RunRecord};
use trial_scenarios::Scenario;
use trial_wire::{ErrorCode, RequestKind, ResponseKind};
use trial_world::{HostId, Lifecycle, Step, StepInput};

use crate::member::Member;
use crate::metrics::Metrics;
use crate::timeline::TimelineBuilder;
use blame::Faults;
use connections::{Awaited, Connections};
use groups::Groups;
use outages::Analysis;
use partitions::Partitions;
use period::Periods;

/// The notes on one host.
#[derive(Clone, Debug, Default)]
struct Host {
    name: String,
    /// The periods in which the process was down or paused.
    stopped: Periods,
    /// For a broker: the same, plus the time from each restart until it served again.
    away: Periods,
    /// True from the end of a broker's process until the next one is unfenced.
    restarting: bool,
    connections: Connections,
    transactional_id: Option<String>,
    times_fenced: u64,
}

/// Collects the facts behind a run's outages and record counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct Figures {
    hosts: Vec<Host>,
    /// The members of the metadata quorum.
    voters: Vec<HostId>,
    load_begins: Time,
    partitions: Partitions,
    groups: Groups,
    /// True if two workloads have the same `transactional.id`.
    pub(crate) has_rival_producers: bool,
    /// Failed records, by the producer's error and the broker's.
    broker_errors: BTreeMap<(&'static str, &'static str), u64>,
}

impl Figures {
    /// Prepares to follow `hosts`. Hosts that join later, such as the auditor, are ignored.
    pub(crate) fn new(scenario: &Scenario, hosts: &[String]) -> Figures {
        let hosts = hosts.iter().map(|name| Host { name: name.clone(), ..Host::default() }).collect();
        let voters = scenario.cluster.voters().map(HostId).collect();
        Figures {
            hosts,
            voters,
            load_begins: Time::ZERO + scenario.warmup,
            groups: Groups::new(scenario),
            has_rival_producers: scenario.shared_transactional_id().is_some(),
            ..Figures::default()
        }
    }

    /// Takes notes on a step, and passes on what concerns the metrics and the timeline.
    pub(crate) fn step(
        &mut self,
        step: &Step<'_, Member>,
        metrics: &mut Metrics,
        timeline: &mut TimelineBuilder,
    ) {
        match step.node {
            _ if step.host.0 as usize >= self.hosts.len() => {}
            Member::Broker(broker) => {
                step.effects.iter().for_each(|effect| self.broker_effect(step.at, step.host, effect));
                if self.partitions.advance(broker.metadata()) {
                    self.metadata_changed(step.at, &**broker, timeline);
                }
            }
            Member::Query(_) => {}
            Member::Client(_) => {
                let connections = &mut self.hosts[step.host.0 as usize].connections;
                match step.input {
                    StepInput::Connected(conn) | StepInput::Response(conn, _) => {
                        connections.answered(step.at, conn)
                    }
                    StepInput::Closed(conn, _) => connections.closed(step.at, conn),
                    _ => {}
                }
                step.effects.iter().for_each(|effect| self.client_effect(step, effect, metrics));
            }
        }
    }

    pub(crate) fn lifecycle(&mut self, at: Time, id: HostId, event: &Lifecycle) {
        let Some(host) = self.hosts.get_mut(id.0 as usize) else { return };
        let stopped = !matches!(event, Lifecycle::Started | Lifecycle::Resumed);
        let ended = stopped && *event != Lifecycle::Paused;
        if ended {
            host.restarting = true;
            host.connections.close_all(at);
        }
        host.stopped.set(at, stopped);
        host.away.set(at, stopped || host.restarting);
        if let Some(group) = self.groups.of_host(id).filter(|_| stopped) {
            group.stopped(at, id, ended);
        }
    }

    /// Corrects the line for a JoinGroup that timed out, which has a timeout of its own. The client cannot,
    /// because its wording is part of the trace hash.
    pub(crate) fn corrected(&self, at: Time, host: HostId, event: &TraceEvent) -> Option<TraceEvent> {
        let TraceEvent::RequestTimedOut { client_id, endpoint } = event else { return None };
        let start = format!("{}: {endpoint}: no response", client_id.as_str());
        let wait = self.hosts.get(host.0 as usize)?.connections.waits.last()?;
        (wait.awaited == Awaited::JoinGroup && wait.period.to == at).then(|| {
            let waited = trial_text::format::span(wait.period.length().0);
            let what = format!("{start} to JoinGroup within {waited} (at least max.poll.interval.ms + 5 s)");
            TraceEvent::ClientError { what }
        })
    }

    /// Adds the outages, groups and record counts to a record that has everything else.
    pub(crate) fn finish(
        mut self,
        record: &mut RunRecord,
        injected: &FaultPlan<Hosts>,
        metrics: &Metrics,
        checkers: &Checkers,
    ) {
        let end = Time(record.simulated_ns);
        let lost = checkers.lost();
        self.hosts.iter_mut().for_each(|host| host.connections.close_all(end));
        for group in &mut self.groups.all {
            lost.iter().for_each(|lost| group.lost_from(end, &lost.tp, lost.offset));
        }
        self.groups.finish(end);

        let faults = Faults::new(&record.timeline, injected);
        let analysis = Analysis::new(&self, metrics, faults, &record.timeline, end);
        analysis.add_outages(record);
        analysis.add_anomalies(record, &lost, checkers);
        record.fenced = self.fenced();
        for ((producer_error, broker_error), count) in self.broker_errors {
            let (producer_error, broker_error) = (producer_error.to_owned(), broker_error.to_owned());
            record.broker_errors.push(BrokerError { producer_error, broker_error, count });
        }
        record.groups = self.groups.all.into_iter().map(|group| group.record).collect();
        record.read_again_records = record.groups.iter().map(|group| group.read_again_records).sum();
    }

    fn broker_effect(&mut self, at: Time, host: HostId, effect: &Effect) {
        match effect {
            Effect::Send { message: Message::Response(response), .. } => {
                if let ResponseKind::Produce(produce) = &*response.body {
                    self.partitions.responded(at, produce);
                }
            }
            Effect::Trace(TraceEvent::BrokerUnfenced) => {
                let host = &mut self.hosts[host.0 as usize];
                host.restarting = false;
                host.away.set(at, false);
            }
            Effect::Trace(TraceEvent::PartitionLeader { tp, log_end_offset, .. }) => {
                self.groups.all.iter_mut().for_each(|group| group.new_leader(at, tp, *log_end_offset));
            }
            Effect::Trace(TraceEvent::TopicDeleted { topic }) => {
                self.groups.all.iter_mut().for_each(|group| group.topic_deleted(at, topic));
            }
            _ => {}
        }
    }

    fn metadata_changed(&mut self, at: Time, broker: &dyn BrokerView, timeline: &mut TimelineBuilder) {
        let mut counts: Vec<(u32, u32)> = Vec::new();
        self.partitions.update(at, broker, &mut |view, switched| {
            let leader = host_of(view.leader);
            leader.iter().for_each(|host| grown(&mut counts, host.0 as usize).0 += 1);
            view.isr
                .iter()
                .filter_map(|id| host_of(*id))
                .for_each(|host| grown(&mut counts, host.0 as usize).1 += 1);
            if switched {
                let (kind, has) = leader
                    .map_or(("partition-offline", "no leader"), |_| ("partition-online", "a leader again"));
                timeline.note(
                    at,
                    "",
                    kind,
                    format!("{kind} {}-{} has {has}", view.topic.as_str(), view.id.partition),
                );
            }
        });
        timeline.roles(at, &counts);
    }

    fn client_effect(&mut self, step: &Step<'_, Member>, effect: &Effect, metrics: &mut Metrics) {
        let host = &mut self.hosts[step.host.0 as usize];
        match effect {
            Effect::History(event) => {
                metrics.event(step.at, step.host, event);
                match event {
                    ClientEvent::SendInvoked { .. } => {}
                    ClientEvent::SendFailed { .. } => self.failed(step.node, event, metrics),
                    _ => self.groups.event(step.at, step.host, event, metrics),
                }
            }
            Effect::Connect { conn, to } => host.connections.connecting(step.at, *conn, to.host.clone()),
            Effect::Close { conn } => host.connections.closed(step.at, *conn),
            Effect::Send { conn, message: Message::Request(request) } => {
                host.connections.sent(step.at, *conn, &request.body);
                if let RequestKind::InitProducerId(init) = &*request.body {
                    host.transactional_id = init.transactional_id.as_ref().map(|id| id.as_str().to_owned());
                } else if let Some(group) = self.groups.of_host(step.host) {
                    group.requested(step.at, step.host, &request.body);
                }
            }
            Effect::Trace(TraceEvent::ProducerReplaced { error, .. }) => {
                let fencing = [ErrorCode::ProducerFenced, ErrorCode::InvalidProducerEpoch].map(errors::name);
                host.times_fenced += u64::from(fencing.contains(error));
            }
            _ => {}
        }
    }

    /// Finds the error that the broker last gave while failed records were waiting.
    fn failed(&mut self, node: &Member, event: &ClientEvent, metrics: &Metrics) {
        let (Member::Client(client), ClientEvent::SendFailed { producer, sequences, tp, error, .. }) =
            (node, event)
        else {
            return;
        };
        let last = match tp.as_ref().and_then(|tp| self.partitions.get(tp)) {
            Some(partition) => partition.refusals.last().map(|(run, error)| (*error, run.to)),
            // On a real cluster, or before a partition was chosen, only the producer knows.
            None => client
                .view()
                .producers
                .iter()
                .find(|view| view.number == *producer)
                .and_then(|view| view.holdup.error),
        };
        let sent = sequences
            .first()
            .and_then(|first| metrics.intended(RecordId { producer: *producer, sequence: *first }));
        if let Some((answer, _)) = last.filter(|(answer, at)| answer != error && sent <= Some(*at)) {
            *self.broker_errors.entry((error, answer)).or_default() += sequences.len() as u64;
        }
    }

    fn fenced(&self) -> Vec<Fencing> {
        let mut by_id = BTreeMap::new();
        for host in &self.hosts {
            let Some(id) = &host.transactional_id else { continue };
            let new = || Fencing { transactional_id: id.clone(), hosts: Vec::new(), count: 0 };
            let fencing = by_id.entry(id).or_insert_with(new);
            fencing.hosts.push(host.name.clone());
            fencing.count += host.times_fenced;
        }
        by_id.into_values().filter(|fencing| fencing.count > 0).collect()
    }
}

/// Returns a broker's host, or `None` for [`NodeId::NONE`].
fn host_of(node: NodeId) -> Option<HostId> {
    u32::try_from(node.0).ok()?.checked_sub(1).map(HostId)
}

/// Returns the element at `index`, growing the list if needed.
fn grown<T: Default>(list: &mut Vec<T>, index: usize) -> &mut T {
    if list.len() <= index {
        list.resize_with(index + 1, T::default);
    }
    &mut list[index]
}
