//! Tells the judges what surveys, responses and segment files show of real servers.

pub(crate) mod settings;

use trial_checkers::{Retention, StoredReplica};
use trial_node::view::BrokerView;
use trial_node::{
    ConnId, Disk, Effect, Input, NodeId, Offset, Response, Signal, Span, Time, TopicPartition, TraceEvent,
};
use trial_service_api::{OriginalEvent, WatchedStep};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::list_offsets::EARLIEST;
use trial_wire::{RequestKind, ResponseKind, TopicName, Uuid};
use trial_world::servers::{RealServers, ServerError, Sighting, Survey};
use trial_world::{Arrival, HostId, HostRow, HostTable, Lifecycle, Role};

use crate::{ClusterWatch, RunObserver};

/// The knowledge about a cluster of real servers.
#[derive(Clone, Default)]
pub struct RealWatch {
    /// The latest survey.
    pub survey: Survey,
    /// The servers that have a process.
    pub running: SortedSet<NodeId>,
    /// The changes to hosts that the processes have yet to follow.
    pub changes: Vec<(HostId, Lifecycle)>,
    /// The hosts of services on which real programs run.
    pub programs: Vec<HostId>,
    /// Those of them that have a process.
    pub running_programs: SortedSet<HostId>,

    /// The id and the partition count of each topic. A new one may not be in the survey yet.
    topics: SortedMap<TopicName, (Uuid, i32)>,
    /// Every topic id so far.
    names: SortedMap<Uuid, TopicName>,
    retention: SortedMap<TopicName, Retention>,
    /// The clients' open requests for log start offsets, by connection and correlation id.
    start_lookups: SortedSet<(HostId, ConnId, i32)>,
    /// The topics whose records were removed in a way that was taken on trust.
    pub trusted: SortedSet<TopicName>,
    /// True if the checkers see each step, and so need no surveys.
    has_steps: bool,
}

impl ClusterWatch {
    /// Lets surveys take the place of the brokers' views. Servers that take turns show the checkers their steps.
    pub fn watch_real_servers(&mut self, has_steps: bool, programs: Vec<HostId>) {
        if has_steps {
            self.checkers.follow_real_steps();
        }

        let names = self.scenario.topics.iter().map(|topic| &topic.get_ref().name);
        let retention = names
            .map(|name| (trial_scenarios::plan::topic_name(name), settings::retention(&self.scenario, name)));
        self.real = Some(Box::new(RealWatch {
            retention: retention.collect(),
            programs,
            has_steps,
            ..RealWatch::default()
        }));

        let minutes = self
            .scenario
            .cluster
            .config
            .get("offsets.retention.minutes")
            .and_then(|it| it.text().parse().ok());
        self.checkers.expire_offsets_after(minutes.map(|minutes| Span::from_secs(60).times(minutes)));
    }

    pub(crate) fn real_lifecycle(&mut self, row: &HostRow, at: Time, host: HostId, event: &Lifecycle) {
        if let Some(real) = self.real.as_mut().filter(|real| real.programs.contains(&host)) {
            real.changes.push((host, event.clone()));
            let event = match event {
                Lifecycle::Started => OriginalEvent::Started,
                Lifecycle::Paused | Lifecycle::Resumed => OriginalEvent::Paused(*event == Lifecycle::Paused),
                _ => OriginalEvent::Ended,
            };
            match event {
                OriginalEvent::Ended => real.running_programs.remove(&host),
                _ => real.running_programs.insert(host),
            };
            self.original_acted(row, at, event);
        }

        let (Some(real), Some(server)) = (&mut self.real, row.server()) else { return };
        real.changes.push((host, event.clone()));
        match event {
            Lifecycle::Paused | Lifecycle::Resumed => {}
            Lifecycle::Started => {
                real.running.insert(server.node);
                if server.is_broker {
                    self.trace(row, at, host, &TraceEvent::BrokerStarted);
                }
            }
            _ => drop(real.running.remove(&server.node)),
        }
    }

    /// Tells a service's watcher of its real program.
    pub fn original_acted(&mut self, row: &HostRow, at: Time, event: OriginalEvent<'_>) {
        if let Role::Service(index) = row.role {
            self.services[index].original_acted(at, &row.name, event);
        }
    }

    /// Sees an input before a real server gets it.
    pub fn real_input(&mut self, hosts: &HostTable, Arrival { at, host, input }: &Arrival) {
        match input {
            Input::Signal(Signal::Terminate) => {
                self.trace(&hosts[*host], *at, *host, &TraceEvent::ShutdownStarted)
            }
            Input::Request { conn, request } => {
                if let RequestKind::ListOffsets(lookup) = &*request.body
                    && lookup
                        .topics
                        .iter()
                        .flat_map(|topic| &topic.partitions)
                        .all(|it| it.timestamp == EARLIEST)
                {
                    self.of_real().start_lookups.insert((*host, *conn, request.correlation_id));
                }
            }
            _ => {}
        }
    }

    /// A client acts on a response before the next survey, so the checkers must learn of new topics and of deleted
    /// records from the response too.
    pub fn real_response(&mut self, at: Time, (host, conn): (HostId, ConnId), response: &Response) {
        match &*response.body {
            ResponseKind::CreateTopics(created) => {
                for topic in created.topics.iter().filter(|it| it.error_code == 0 && !it.topic_id.is_nil()) {
                    self.of_real().learn_topic(&topic.name, topic.topic_id, topic.num_partitions);
                }
                self.report_topics();
            }
            ResponseKind::ListOffsets(found)
                if self.of_real().start_lookups.remove(&(host, conn, response.correlation_id)) =>
            {
                for topic in &found.topics {
                    for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                        let tp = TopicPartition { topic: topic.name.clone(), partition: it.partition_index };
                        let start = Offset(it.old_style_offsets.first().copied().unwrap_or(it.offset));
                        self.log_spans(at, &tp, start..start);
                    }
                }
            }
            ResponseKind::Fetch(fetched) => {
                for topic in &fetched.responses {
                    let name = self.of_real().names.get(&topic.topic_id).unwrap_or(&topic.topic).clone();
                    for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                        let tp = TopicPartition { topic: name.clone(), partition: it.partition_index };
                        self.log_spans(at, &tp, Offset(it.log_start_offset)..Offset(it.high_watermark));
                    }
                }
            }
            _ => {}
        }
    }

    /// Tells the judges what has changed since the last survey.
    pub fn surveyed(&mut self, hosts: &HostTable, at: Time, survey: Survey) {
        let before = std::mem::take(&mut self.of_real().survey);
        let mut events = events_between(&before, &survey);
        let is_starting =
            |node: &&NodeId| hosts.host_of(self.id, **node).is_some_and(|it| self.starting.contains_key(&it));
        events.extend(
            survey.serving.iter().filter(is_starting).map(|node| (*node, TraceEvent::BrokerUnfenced)),
        );
        for (node, event) in events {
            let Some(host) = hosts.host_of(self.id, node) else { continue };
            self.trace(&hosts[host], at, host, &event);
            self.impact.broker_effect(at, host, &Effect::Trace(event));
        }

        self.impact.note_fenced(at, &|node| !survey.unfenced.contains(&node));
        if before.partitions != survey.partitions {
            self.of_real().follow_topics(&before, &survey);
            self.report_topics();
            let min_isr = |topic: &TopicName| settings::min_isr(&self.scenario, topic);
            self.impact.surveyed(at, &Vec::from_iter(survey.views()), &min_isr, &mut self.timeline);
        }
        for (tp, offsets) in &survey.offsets {
            self.log_spans(at, tp, offsets.log_start_offset..offsets.log_end_offset);
        }
        self.of_real().survey = survey;
    }

    /// Has the checkers compare the committed part of the in-sync replicas.
    pub fn compare_segments(&mut self, at: Time, servers: &mut dyn RealServers) -> Result<(), ServerError> {
        let Some(real) = &self.real else { return Ok(()) };
        for (tp, state) in &real.survey.partitions {
            let committed = match real.survey.offsets.get(tp) {
                Some(offsets) => offsets.log_start_offset..offsets.high_watermark,
                // Internal topics have no offsets in the survey. After a recovery, their ISRs agree even above the high watermark.
                None if self.unrecovered.is_none() => Offset::ZERO..Offset(i64::MAX),
                None => continue,
            };
            let mut replicas = Vec::new();
            for &node in state.isr.iter().filter(|node| real.survey.serving.contains(node)) {
                replicas.push(StoredReplica { node, batches: servers.batches(node, tp)? });
            }
            let may_be_cleaned = committed.end == Offset(i64::MAX)
                || real.retention.get(&tp.topic).is_none_or(|it| it.compacts || it.may_expire(at));
            self.checkers.compare_replicas(at, tp, committed, may_be_cleaned, &replicas);
        }
        Ok(())
    }

    fn log_spans(&mut self, at: Time, tp: &TopicPartition, offsets: std::ops::Range<Offset>) {
        if self.of_real().has_steps {
            return;
        }

        let Some(retention) = self.of_real().retention.get(&tp.topic).copied() else { return };
        if self.checkers.log_spans(at, tp, offsets, retention) {
            self.of_real().trusted.insert(tp.topic.clone());
        }
    }

    fn report_topics(&mut self) {
        if let Some(real) = self.real.as_ref().filter(|it| !it.has_steps) {
            self.checkers.topics_are(&real.topics);
        }
    }

    fn of_real(&mut self) -> &mut RealWatch {
        self.real.get_or_insert_default()
    }
}

impl RunObserver {
    /// Checks a real server between two of its turns.
    pub fn sighted(
        &mut self,
        at: Time,
        host: HostId,
        (server, disk): (&dyn BrokerView, &mut dyn Disk),
        sighting: Sighting<'_>,
    ) -> Result<(), ServerError> {
        let row = &self.hosts[host];
        let own = &mut self.clusters[row.cluster.0 as usize];
        match sighting {
            Sighting::Step => own.checkers.broker_stepped(at, server, disk)?,
            Sighting::Input(input) => own.checkers.real_input(at, server, input),
            Sighting::Effect(effect) => own.checkers.real_effect(at, server, effect),
        }
        own.keep_traces(&self.hosts);
        if !matches!(sighting, Sighting::Step) {
            return Ok(());
        }

        let name = own.scenario.cluster.name.clone().unwrap_or_default();
        for cluster in &mut self.clusters {
            let other_cluster = (cluster.id != row.cluster).then_some(name.as_str());
            let step = WatchedStep { at, host: &row.name, other_cluster, effects: &[] };
            for watcher in
                cluster.services.iter_mut().filter(|it| other_cluster.is_none() || it.follows_all_clusters())
            {
                watcher.broker_stepped(&step, server, disk)?;
            }
        }
        Ok(())
    }
}

impl RealWatch {
    /// An id that is known already does not come back, because the news of it may be old.
    fn learn_topic(&mut self, name: &TopicName, id: Uuid, partitions: i32) {
        if self.names.insert(id, name.clone()).is_none() {
            self.topics.insert(name.clone(), (id, partitions));
        }
    }

    fn follow_topics(&mut self, before: &Survey, now: &Survey) {
        let [before_ids, now_ids] =
            [before, now].map(|it| SortedSet::from_iter(it.views().map(|view| view.id.topic_id)));
        self.topics.retain(|_, (id, _)| now_ids.contains(id) || !before_ids.contains(id));
        for (tp, state) in now.partitions.iter().rev() {
            self.learn_topic(&tp.topic, state.topic_id, tp.partition + 1);
        }
    }
}

/// Returns the events that a simulated cluster would have traced, each with its server.
fn events_between(before: &Survey, now: &Survey) -> Vec<(NodeId, TraceEvent)> {
    let mut events = Vec::new();
    if before.controller != now.controller {
        events.extend(
            before.controller.map(|(node, epoch)| (node, TraceEvent::QuorumLeaderResigned { epoch })),
        );
        events.extend(now.controller.map(|(node, epoch)| (node, TraceEvent::ControllerActivated { epoch })));
    }
    let controller =
        now.controller.or(before.controller).map(|(node, _)| node).or(now.serving.first().copied());
    let controller = controller.unwrap_or(NodeId::NONE);
    for &broker in before.unfenced.iter().filter(|it| !now.unfenced.contains(it)) {
        events.push((controller, TraceEvent::ControllerFencedBroker { broker }));
    }
    for &broker in now.unfenced.iter().filter(|it| !before.unfenced.contains(it)) {
        events.push((controller, TraceEvent::ControllerUnfencedBroker { broker }));
    }

    for (tp, old) in &before.partitions {
        let Some(new) = now.partitions.get(tp).filter(|new| new.topic_id == old.topic_id) else {
            events.extend(
                (tp.partition == 0)
                    .then(|| (controller, TraceEvent::TopicDeleted { topic: tp.topic.clone() })),
            );
            continue;
        };
        if new.leader != old.leader && new.leader != NodeId::NONE {
            // A survey lacks the eligible leader replicas, and so cannot tell an unclean election.
            let event = TraceEvent::LeaderElected {
                tp: tp.clone(),
                leader: new.leader,
                leader_epoch: new.leader_epoch,
                unclean: false,
            };
            events.push((controller, event));
        }
        if old.isr.iter().any(|it| !new.isr.contains(it)) {
            events.push((new.leader, TraceEvent::IsrShrunk { tp: tp.clone(), isr: new.isr.clone() }));
        }
        if new.isr.iter().any(|it| !old.isr.contains(it)) {
            events.push((new.leader, TraceEvent::IsrExpanded { tp: tp.clone(), isr: new.isr.clone() }));
        }
    }
    events
}
