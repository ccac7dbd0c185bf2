//! Works out what clients suffered during a run, and why.
//!
//! While the run lasts, [`Impact`] only takes notes: each partition's leader and ISR, the times when hosts
//! were away, long waits on connections, and each group's progress. At the end, [`Impact::finish`] lays these
//! over each other to find the outages and their reasons. Each reason points to hosts, and so to faults.
//!
//! Outages of up to 200 ms are ignored, and so are those of the warmup that no fault caused. Each of the others is
//! listed once. Partitions of a topic share an entry if they have the same reasons and faults, and their times differ
//! by at most 2 s. An outage that never ends counts up to the end of the run.
//!
//! To add a reason for an outage, extend `ReasonKind` in `reports/run-record/src/impact.rs`, and detect it here.

mod addresses;
mod analysis;
mod anomalies;
mod blame;
mod buffers;
mod connections;
mod explanation;
mod group;
mod group_outages;
mod groups;
mod noticed;
mod observed;
mod outside_use;
mod partition_outages;
mod partitions;
mod period;
mod queues;
mod quorum;
mod share_outages;
mod symptoms;

use trial_checkers::Checkers;
use trial_client::errors;
use trial_faults::{FaultPlan, Hosts};
use trial_node::trace::ShareChange;
use trial_node::view::{BrokerView, PartitionView};
use trial_node::{ClientEvent, ConnId, Effect, Message, NodeId, RecordId, Time, TraceEvent};
use trial_run_record::{
    BrokerError, ClientPeriod, Fencing, IncidentSymptom, Reproduction, ReservationKind, RunRecord,
};
use trial_scenarios::Scenario;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::counted;
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, TopicName};
use trial_workloads::ClientNode;
use trial_world::{ClusterId, HostId, HostTable, Lifecycle, Role, StepFacts, StepInput};

use crate::load::LoadFigures;
use crate::timeline::TimelineBuilder;
use addresses::Bootstrap;
use analysis::Analysis;
use blame::Faults;
use connections::{Awaited, Connections};
use groups::Groups;
use outside_use::OutsideUse;
use partitions::{NewMetadata, Partitions};
use period::{Period, Periods};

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
    /// For a broker: the times at which it was unfenced.
    unfenced: Vec<Time>,
    /// For a broker: the last of those times after which it got records as a leader.
    loaded_since: Option<Time>,
    /// For a broker: the times from which the metadata had it as fenced (true) or unfenced.
    fencings: Vec<(Time, bool)>,
    is_operator: bool,
    connections: Connections,
    bootstrap: Option<Bootstrap>,
    transactional_id: Option<String>,
    share_group: Option<String>,
    times_fenced: u64,
    /// The times at which its producer found `buffer.memory` used up, at most one a second.
    buffer_refusals: Vec<Time>,
}

/// Collects the facts behind a run's outages and record counts.
#[derive(Clone, Debug, Default)]
pub struct Impact {
    hosts: Vec<Host>,
    /// The members of the metadata quorum.
    voters: Vec<HostId>,
    servers: ServerHosts,
    load_begins: Time,
    partitions: Partitions,
    groups: Groups,
    /// `None` with an application, whose waits `trial test` follows by itself.
    outside_use: Option<OutsideUse>,
    /// The times at which locks of a share group expired in a partition.
    lock_expiries: SortedMap<(trial_wire::StrBytes, trial_node::TopicPartition), Vec<Time>>,
    /// The times at which a leader finished or gave up writing the dead letters of a share group's partition.
    dead_letter_ends: SortedMap<(trial_wire::StrBytes, trial_node::TopicPartition), Vec<Time>>,
    /// The dead letter queue that the scenario gives each share group.
    dead_letter_topics: SortedMap<String, String>,
    /// True if two workloads have the same `transactional.id`.
    pub has_rival_producers: bool,
    /// Failed records, by the producer's error and the broker's.
    broker_errors: SortedMap<(&'static str, &'static str), u64>,
    /// The first time that a client had to start over, in words, and the number of such times. The key is the event's kind.
    fresh_starts: SortedMap<&'static str, (String, u64)>,
    symptoms: Vec<IncidentSymptom>,
    /// The topic, partition and error of failed sends. A send can fail before it has a partition.
    failures: SortedSet<(TopicName, Option<i32>, &'static str)>,
    unclean_elections: SortedSet<trial_node::TopicPartition>,
}

impl Impact {
    /// Prepares to follow a cluster and its clients. Hosts that join later, such as the auditor, are ignored.
    pub fn new(scenario: &Scenario, table: &HostTable, cluster: ClusterId) -> Impact {
        let servers = table.servers(cluster);
        let hosts = table.all().map(|(_, row)| Host {
            name: row.name.clone(),
            share_group: match row.role {
                Role::Workload(index) if row.cluster == cluster => {
                    scenario.workloads[index].get_ref().worker().map(|role| role.group.to_owned())
                }
                _ => None,
            },
            bootstrap: match row.role {
                Role::Workload(index) if row.cluster == cluster => {
                    let brokers = scenario.workloads[index].get_ref().bootstrap();
                    brokers.map(|brokers| Bootstrap { brokers: brokers.to_vec(), waits: Periods::default() })
                }
                _ => None,
            },
            is_operator: matches!(row.role, Role::Operator),
            ..Host::default()
        });
        let dead_letter_topics = scenario.share_group_configs().into_iter().filter_map(|(group, config)| {
            Some((group, config.get("errors.deadletterqueue.topic.name")?.clone()))
        });
        Impact {
            hosts: hosts.collect(),
            dead_letter_topics: dead_letter_topics.collect(),
            voters: servers.clone().filter(|(_, server)| server.is_voter).map(|(host, _)| host).collect(),
            servers: ServerHosts(servers.map(|(host, server)| (server.node, host)).collect()),
            load_begins: Time::ZERO + scenario.warmup,
            groups: Groups::new(scenario),
            outside_use: scenario.app().is_none().then(OutsideUse::default),
            symptoms: scenario.incident_symptoms(),
            has_rival_producers: scenario.shared_transactional_id().is_some(),
            ..Impact::default()
        }
    }

    /// Takes notes on a step of a broker or controller.
    pub fn broker_stepped(
        &mut self,
        step: &StepFacts<'_>,
        broker: &dyn BrokerView,
        timeline: &mut TimelineBuilder,
    ) {
        for effect in step.effects {
            self.broker_effect(step.at, step.host, effect);
        }
        if let StepInput::Request(_, ApiKey::Produce) = step.input {
            let host = &mut self.hosts[step.host.0 as usize];
            let back = host.unfenced.last().copied();
            if host.loaded_since != back && !step.effects.iter().any(turns_producer_away) {
                host.loaded_since = back;
            }
        }
        if let Some(before) = self.partitions.advance(broker.metadata()) {
            let only = broker.partitions_changed_since(before);
            let metadata = NewMetadata {
                partitions: &|each| broker.partitions_among(only, each),
                is_whole: only.is_none(),
                min_isr: &|topic| broker.config(Some(topic), "min.insync.replicas"),
            };
            self.metadata_changed(step.at, &metadata, timeline);
            let fenced = broker.fenced_brokers();
            self.note_fenced(step.at, &|node| fenced.contains(&node));
        }
    }

    /// Takes the new metadata of real brokers.
    pub fn surveyed(
        &mut self,
        at: Time,
        partitions: &[PartitionView<'_>],
        min_isr: &dyn Fn(&TopicName) -> Option<String>,
        timeline: &mut TimelineBuilder,
    ) {
        let metadata = NewMetadata {
            partitions: &|each| partitions.iter().copied().for_each(each),
            is_whole: true,
            min_isr,
        };
        self.metadata_changed(at, &metadata, timeline);
    }

    /// Takes notes on a step of a client, and passes its history on to `load`.
    pub fn client_stepped(&mut self, step: &StepFacts<'_>, client: &ClientNode, load: &mut LoadFigures) {
        let Some(Host { connections, bootstrap, .. }) = self.hosts.get_mut(step.host.0 as usize) else {
            return;
        };
        if let (Some(bootstrap), StepInput::Response(..)) = (bootstrap, step.input) {
            bootstrap.waits.set(step.at, false);
        }
        match step.input {
            StepInput::Connected(conn) | StepInput::Response(conn, _) => connections.answered(step.at, conn),
            StepInput::Closed(conn, _) => connections.closed(step.at, conn),
            _ => {}
        }

        for effect in step.effects {
            self.client_effect(step, client, effect, load);
        }
    }

    /// Notes what an external client needs.
    pub fn outside_requested(&mut self, at: Time, conn: ConnId, request: &RequestKind) {
        if let Some(outside) = &mut self.outside_use {
            outside.requested(at, conn, request, &self.partitions);
        }
    }

    /// Notes the end of an external client's connection.
    pub fn outside_closed(&mut self, at: Time, conn: ConnId) {
        if let Some(outside) = &mut self.outside_use {
            outside.closed(at, conn);
        }
    }

    /// Notes that a process started, stopped or was paused.
    pub fn lifecycle(&mut self, at: Time, id: HostId, event: &Lifecycle) {
        let Some(host) = self.hosts.get_mut(id.0 as usize) else { return };
        let stopped = !matches!(event, Lifecycle::Started | Lifecycle::Resumed);
        let ended = stopped && *event != Lifecycle::Paused;
        if ended {
            host.restarting = true;
            host.connections.close_all(at);
            host.bootstrap.iter_mut().for_each(|bootstrap| bootstrap.waits.set(at, false));
        }
        host.stopped.set(at, stopped);
        host.away.set(at, stopped || host.restarting);
        if let Some(group) = self.groups.of_host(id).filter(|_| stopped) {
            group.stopped(at, id, ended);
        }
    }

    /// Notes that a client or a service had to start over. Fencings are counted on their own.
    pub fn traced(&mut self, at: Time, host: &str, event: &TraceEvent) {
        let (deed, why) = match event {
            TraceEvent::ProducerReplaced { error, .. } if !is_fencing(error) => {
                ("replaced its producer", *error)
            }
            TraceEvent::TasksLost { what } => ("lost its tasks", what.as_str()),
            _ => return,
        };
        let first = || (format!("{host} {deed} at {}: {why}", at.in_words()), 0);
        let (_, times) = self.fresh_starts.entry(event.kind()).or_insert_with(first);
        *times += 1;
    }

    /// Corrects the line for a JoinGroup that timed out, which has a timeout of its own. The client cannot,
    /// because its wording is part of the trace hash.
    pub fn corrected(&self, at: Time, host: HostId, event: &TraceEvent) -> Option<TraceEvent> {
        let TraceEvent::RequestTimedOut { client_id, endpoint } = event else { return None };
        let start = format!("{}: {endpoint}: no response", client_id.as_str());
        let wait = self.hosts.get(host.0 as usize)?.connections.waits.last()?;
        (wait.awaited == Awaited::JoinGroup && wait.period.to == at).then(|| {
            let waited = trial_text::format::span(wait.period.length().0);
            let what = format!("{start} to JoinGroup within {waited} (at least max.poll.interval.ms + 5 s)");
            TraceEvent::ClientError { what }
        })
    }

    /// Returns true if a broker came back from a stop, and was then sent records for a partition that it led.
    pub fn got_records_after_return(&self, broker: HostId, stopped: Time) -> bool {
        self.hosts[broker.0 as usize].loaded_since > Some(stopped)
    }

    /// Adds the outages, groups and record counts to a record that has everything else.
    pub fn finish(
        mut self,
        record: &mut RunRecord,
        injected: &FaultPlan<Hosts>,
        load: &LoadFigures,
        checkers: &Checkers,
    ) {
        let end = Time(record.simulated_ns);
        let lost = checkers.lost();
        for host in &mut self.hosts {
            host.connections.close_all(end);
        }
        for group in &mut self.groups.all {
            for lost in lost.iter() {
                group.lost_from(end, &lost.tp, lost.offset);
            }
        }
        self.groups.finish(end);
        if let Some(outside) = &mut self.outside_use {
            outside.close_all(end);
        }

        let mut faults = Faults::new(&record.timeline, injected);
        faults.address_problems.clone_from(&record.address_problems);
        let analysis = Analysis::new(&self, load, faults, &record.timeline, end);
        analysis.add_outages(record, &checkers.share_stalls());
        analysis.add_anomalies(record, &lost, checkers);
        let compared = self.symptoms.iter().map(|symptom| analysis.compare(symptom, &record.timeline));
        record.reproduction = Reproduction::of(compared.collect());
        let fresh_starts = self.fresh_starts.values().map(|(first, times)| match times - 1 {
            0 => first.clone(),
            more => format!("{first} (and {})", counted(more, "more time")),
        });
        let remarks = addresses::remark(record).into_iter().chain(fresh_starts);
        record.tell(remarks.map(|what| ReservationKind::Observation.because(what)));
        record.fenced = self.fenced();
        record.failed_periods.clone_from(&load.failed_periods);
        record.timeline.partitions =
            self.partitions.spans(end, &|host| self.hosts[host.0 as usize].name.clone());
        for ((producer_error, broker_error), count) in self.broker_errors {
            let producer_error = producer_error.to_owned();
            let broker_error = broker_error.to_owned();
            record.broker_errors.push(BrokerError { producer_error, broker_error, count });
        }

        let of_client = |host: HostId, period: Period| ClientPeriod {
            host: self.hosts[host.0 as usize].name.clone(),
            from_ns: period.from.0,
            to_ns: period.to.min(end).0,
        };
        for (host, periods) in &load.blocked {
            record
                .blocked_sends
                .extend(periods.iter().map(|(from, to)| of_client(*host, Period::new(*from, *to))));
            let full = self.hosts[host.0 as usize].full_buffers(periods);
            record.full_buffers.extend(full.map(|period| of_client(*host, period)));
        }
        for (tp, acks) in load.acks() {
            *record.acked_by_topic.entry(tp.topic.as_str().to_owned()).or_default() += acks.records;
        }
        record
            .failed_by_topic
            .extend(load.failed_by_topic.iter().map(|(topic, count)| (topic.to_string(), *count)));
        for mut group in self.groups.all {
            for (host, member) in &group.members {
                group.record.busy.extend(member.busy().map(|period| of_client(*host, period)));
            }
            record.groups.push(group.record);
        }
        record.read_again_records = record.groups.iter().map(|group| group.read_again_records).sum();
    }

    /// Takes note of one effect of a broker. [`Impact::broker_stepped`] does that for a simulated one.
    #[inline]
    pub fn broker_effect(&mut self, at: Time, host: HostId, effect: &Effect) {
        match effect {
            Effect::Send { message: Message::Response(response), .. } => {
                if let ResponseKind::Produce(produce) = &*response.body {
                    self.partitions.responded(at, produce);
                }
            }
            Effect::Trace(TraceEvent::BrokerUnfenced) => {
                let host = &mut self.hosts[host.0 as usize];
                host.restarting = false;
                host.unfenced.push(at);
                host.away.set(at, false);
            }
            Effect::Trace(TraceEvent::PartitionLeader { tp, log_end_offset, .. }) => {
                for group in &mut self.groups.all {
                    group.new_leader(at, tp, *log_end_offset);
                }
            }
            Effect::Trace(TraceEvent::LeaderElected { tp, leader, unclean: true, .. }) => {
                // Kafka also calls it unclean if the last leader returns from a crash.
                let last = self.partitions.get(tp).and_then(|it| it.last_leader());
                self.unclean_elections.extend((last != self.servers.host(*leader)).then(|| tp.clone()));
            }
            Effect::Trace(TraceEvent::Share(event)) => {
                let times = match event.change {
                    ShareChange::LocksExpired { .. } => &mut self.lock_expiries,
                    ShareChange::DeadLettersWritten { .. } | ShareChange::DeadLettersLost { .. } => {
                        &mut self.dead_letter_ends
                    }
                    _ => return,
                };
                times.entry((event.group.clone(), event.tp.clone())).or_default().push(at);
            }
            Effect::Trace(TraceEvent::TopicDeleted { topic }) => {
                for group in &mut self.groups.all {
                    group.topic_deleted(at, topic);
                }
            }
            _ => {}
        }
    }

    fn metadata_changed(&mut self, at: Time, metadata: &NewMetadata<'_>, timeline: &mut TimelineBuilder) {
        self.partitions.update(at, metadata, &self.servers, &mut |view| {
            let (kind, has) = match self.servers.host(view.leader) {
                None => ("partition-offline", "no leader"),
                Some(_) => ("partition-online", "a leader again"),
            };
            let what = format!("{kind} {}-{} has {has}", view.topic.as_str(), view.id.partition);
            timeline.note(at, "", kind, what);
        });
        timeline.roles(at, self.partitions.counts());
    }

    fn client_effect(
        &mut self,
        step: &StepFacts<'_>,
        client: &ClientNode,
        effect: &Effect,
        load: &mut LoadFigures,
    ) {
        let host = &mut self.hosts[step.host.0 as usize];

        match effect {
            Effect::History(event) => {
                load.event(step.at, step.host, event);
                match event {
                    // A transactional client also holds records back while it ends a transaction.
                    ClientEvent::SendInvoked { .. } if host.transactional_id.is_some() => {}
                    ClientEvent::SendInvoked { id, .. } => load.held_back(step.at, step.host, *id),
                    ClientEvent::SendFailed { .. } => self.failed(client, event, load),
                    ClientEvent::SendAcked { producer, sequences, .. } => {
                        // The metadata cannot tell, because a deposed leader may go on acknowledging.
                        if let StepInput::Response(conn, ApiKey::Produce) = step.input
                            && let Some(broker) = host.connections.broker(conn)
                        {
                            load.acknowledged(*producer, sequences, broker);
                        }
                        self.groups.event(step.at, step.host, event, load);
                    }
                    _ => self.groups.event(step.at, step.host, event, load),
                }
            }
            Effect::Decided(decision) if decision.setting == "buffer.memory" => {
                host.buffer_refusals.push(step.at)
            }
            Effect::Connect { conn, to, is_advertised } => {
                let mut servers = self.servers.0.values().copied();
                let broker = servers.find(|it| self.hosts[it.0 as usize].name == to.host.as_str());
                let host = &mut self.hosts[step.host.0 as usize];
                host.connections.connecting(step.at, *conn, to.host.clone(), broker);
                if let Some(bootstrap) = &mut host.bootstrap
                    && !is_advertised
                    && bootstrap.brokers.iter().any(|it| it == to.host.as_str())
                {
                    bootstrap.waits.set(step.at, true);
                }
            }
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
                host.times_fenced += u64::from(is_fencing(error));
            }
            _ => {}
        }
    }

    /// Finds the error that the broker last gave while failed records were waiting.
    fn failed(&mut self, client: &ClientNode, event: &ClientEvent, load: &LoadFigures) {
        let ClientEvent::SendFailed { producer, sequences, tp, error, .. } = event else { return };
        if let Some(topic) = tp.as_ref().map(|tp| &tp.topic).or(load.topics.get(producer)) {
            self.failures.insert((topic.clone(), tp.as_ref().map(|tp| tp.partition), error));
        }

        let last = match tp.as_ref().and_then(|tp| self.partitions.get(tp)) {
            Some(partition) => partition.refusals.last().map(|(run, error)| (*error, run.to)),
            // On a real cluster, or before a partition was chosen, only the producer knows.
            None => client
                .view()
                .producers
                .iter()
                .find(|view| view.number == *producer)
                .and_then(|view| view.holdup.error)
                // A connection that failed is no answer.
                .filter(|(error, _)| *error != errors::name(ErrorCode::NetworkException)),
        };
        let sent = sequences
            .first()
            .and_then(|first| load.intended(RecordId { producer: *producer, sequence: *first }));
        if let Some((answer, _)) = last.filter(|(answer, at)| answer != error && sent <= Some(*at)) {
            *self.broker_errors.entry((error, answer)).or_default() += sequences.len() as u64;
        }
    }

    fn fenced(&self) -> Vec<Fencing> {
        let mut by_id = SortedMap::new();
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

/// The hosts of one cluster's brokers and controllers.
#[derive(Clone, Debug, Default)]
struct ServerHosts(SortedMap<NodeId, HostId>);

impl ServerHosts {
    /// Returns `None` for [`NodeId::NONE`].
    fn host(&self, node: NodeId) -> Option<HostId> {
        self.0.get(&node).copied()
    }

    fn hosts(&self, nodes: &[NodeId]) -> impl Iterator<Item = HostId> {
        nodes.iter().filter_map(|node| self.host(*node))
    }
}

fn is_fencing(error: &str) -> bool {
    [ErrorCode::ProducerFenced, ErrorCode::InvalidProducerEpoch].map(errors::name).contains(&error)
}

/// Returns true if a broker says that it leads none of the partitions in a Produce request. With `acks=0` it says so by
/// closing the connection.
fn turns_producer_away(effect: &Effect) -> bool {
    let Effect::Send { message: Message::Response(response), .. } = effect else {
        return matches!(effect, Effect::Close { .. });
    };
    let ResponseKind::Produce(produce) = &*response.body else { return false };
    let mut answers = produce.responses.iter().flat_map(|topic| &topic.partition_responses);
    answers.all(|answer| answer.error_code == ErrorCode::NotLeaderOrFollower.code())
}

/// Returns the element at `index`, growing the list if needed.
fn grown<T: Default>(list: &mut Vec<T>, index: usize) -> &mut T {
    if list.len() <= index {
        list.resize_with(index + 1, T::default);
    }
    &mut list[index]
}
