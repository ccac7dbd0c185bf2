//! Feeds each step of a run to the checkers, the metrics and the timeline.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::ControlFlow;

use trial_checkers::{Checkers, Violation};
use trial_node::view::BrokerView;
use trial_node::{
    ClientEvent, DiskError, Effect, KafkaFault, Message, NodeId, Offset, ProducerEpoch, ProducerId, Time,
    TopicPartition, TraceEvent,
};
use trial_wire::{ApiKey, RequestKind, TopicName, Uuid};
use trial_world::{Delivery, HostId, Lifecycle, Observer, Step, StepInput};

use crate::figures::Figures;
use crate::live::Story;
use crate::member::Member;
use crate::metrics::Metrics;
use crate::prometheus::Monitor;
use crate::queries::figures::QueryFigures;
use crate::recorder::Recorder;
use crate::timeline::TimelineBuilder;

/// The number of trace lines kept with each violation.
const TRACE_LINES: usize = 12;

/// Holds a run's checkers, metrics and timeline.
pub struct RunObserver {
    /// The checkers.
    pub checkers: Checkers,
    pub(crate) metrics: Metrics,
    pub(crate) figures: Figures,
    pub(crate) query_figures: QueryFigures,
    /// The timeline.
    pub timeline: TimelineBuilder,
    /// Set if the scenario has queries.
    pub(crate) queries: Option<Box<trial_query::audit::Audit>>,
    /// Set if anybody wants metrics.
    pub(crate) monitor: Option<Box<Monitor>>,
    /// Set if a live page may be watching.
    pub(crate) story: Option<Story>,
    /// The names of all hosts, by host id.
    pub(crate) hosts: Vec<String>,
    pub(crate) brokers: u32,
    /// The trace event kinds seen since the load started.
    pub(crate) reached: BTreeSet<&'static str>,
    pub(crate) load_begins: Time,
    /// The protocol states reached, if requested.
    pub(crate) coverage: Option<Box<crate::coverage::Coverage>>,
    /// The trace lines leading up to each recorded violation.
    pub(crate) traces: Vec<Vec<String>>,
    /// Hosts that halted or failed to start, with the time and reason.
    pub(crate) halted: BTreeMap<HostId, (Time, String)>,
    /// The failures of processes that nobody has been told of, if anybody wants to know.
    pub(crate) untold: Option<Vec<(HostId, String)>>,
    /// Set if the checkers failed to read a log.
    pub(crate) disk_error: Option<DiskError>,
    /// The client history, if requested.
    pub history: Option<Vec<(Time, ClientEvent)>>,
    /// The hosts whose clocks have been set ahead or behind.
    pub(crate) wrong_clocks: BTreeSet<(HostId, KafkaFault)>,
    /// The start times of the brokers that have not been unfenced since.
    pub(crate) starting: BTreeMap<HostId, Time>,
    /// The APIs whose next message stops the run, for the nemesis.
    pub(crate) cues: Vec<ApiKey>,
    /// The host that received that message.
    pub(crate) cued: Option<HostId>,
    /// The recorder, unless the run records nothing.
    pub(crate) recorder: Option<Box<Recorder>>,
    /// Set if the cluster is real.
    pub pushback: Option<trial_net::pushback::Pushback>,
    /// False while somebody else ends the run when memory is spent.
    pub(crate) stops_at_budget: bool,
    recent: VecDeque<(Time, HostId, TraceEvent)>,
}

impl RunObserver {
    /// Creates an observer with nothing optional turned on.
    pub fn new(checkers: Checkers, hosts: Vec<String>, brokers: u32, load_begins: Time) -> RunObserver {
        RunObserver {
            checkers,
            metrics: Metrics::new(),
            figures: Figures::default(),
            query_figures: QueryFigures::default(),
            timeline: TimelineBuilder::new(&hosts, brokers as usize),
            hosts,
            brokers,
            queries: None,
            monitor: None,
            story: None,
            reached: BTreeSet::new(),
            load_begins,
            coverage: None,
            traces: Vec::new(),
            halted: BTreeMap::new(),
            untold: None,
            disk_error: None,
            history: None,
            cues: Vec::new(),
            cued: None,
            starting: BTreeMap::new(),
            wrong_clocks: BTreeSet::new(),
            recorder: None,
            pushback: None,
            stops_at_budget: true,
            recent: VecDeque::with_capacity(TRACE_LINES),
        }
    }

    /// Registers a host that joins mid-run.
    pub fn add_host(&mut self, name: String) {
        if let Some(recorder) = &mut self.recorder {
            recorder.add_host(&name);
        }
        self.hosts.push(name);
    }

    /// The recorder, if it follows every step.
    pub(crate) fn full_recorder(&mut self) -> Option<&mut Recorder> {
        self.recorder.as_deref_mut().filter(|recorder| recorder.is_full())
    }

    /// The last trace lines up to `until`. Some violations are only found long after they happened.
    fn recent(&self, until: Time) -> Vec<String> {
        let line = |(at, host, event): &(Time, HostId, TraceEvent)| {
            format!("{at} {} {event}", self.hosts[host.0 as usize])
        };
        self.recent.iter().filter(|(at, ..)| *at <= until).map(line).collect()
    }

    /// Saves the recent trace lines for each new violation.
    pub fn keep_traces(&mut self) {
        while let Some(violation) = self.checkers.violations().get(self.traces.len()) {
            self.traces.push(self.recent(violation.at));
            if let Some(recorder) = &mut self.recorder {
                recorder.violated(violation);
            }
        }
    }

    /// The violations with their traces.
    pub(crate) fn violations(&self) -> impl Iterator<Item = (&Violation, &Vec<String>)> {
        self.checkers.violations().iter().zip(&self.traces)
    }

    fn trace(&mut self, at: Time, host: HostId, event: &TraceEvent) {
        // A broker only sees that two clocks disagree. The run knows which of them is wrong.
        if let TraceEvent::KafkaFault {
            fault: fault @ (KafkaFault::ClockAhead | KafkaFault::ClockBehind),
            ..
        } = event
            && !self.wrong_clocks.contains(&(host, *fault))
        {
            return;
        }
        // Nor can a broker tell a dead producer's request from that of a live rival.
        if self.figures.has_rival_producers
            && matches!(event, TraceEvent::KafkaFault { fault: KafkaFault::LateInit, .. })
        {
            return;
        }
        self.checkers.traced(at, NodeId(host.0 as i32 + 1), event);
        if let Some(recorder) = &mut self.recorder {
            recorder.trace(at, host, event);
        }
        match event {
            TraceEvent::BrokerStarted => self.starting.insert(host, at),
            TraceEvent::BrokerUnfenced => self.starting.remove(&host),
            _ => None,
        };
        if at >= self.load_begins {
            self.reached.insert(event.kind());
        }
        // Skip internal topics: with fifty partitions each, one crash would log a hundred lines. Coordinators
        // trace their own moves.
        if event.of_partition().is_some_and(|tp| trial_coordinator::is_internal(tp.topic.as_str())) {
            return;
        }
        self.timeline.trace(at, host, &self.hosts[host.0 as usize], event);
        if let Some(story) = self.story.as_mut().filter(|_| at >= self.load_begins) {
            story.trace(at, &self.hosts[host.0 as usize], event);
        }
        if self.recent.len() == TRACE_LINES {
            self.recent.pop_front();
        }
        self.recent.push_back((at, host, event.clone()));
    }
}

impl Observer<Member> for RunObserver {
    fn step(&mut self, mut step: Step<'_, Member>) -> ControlFlow<()> {
        self.figures.step(&step, &mut self.metrics, &mut self.timeline);
        for effect in step.effects {
            match effect {
                Effect::History(event) => {
                    self.checkers.client_event(step.at, event);
                    if let Some(history) = &mut self.history {
                        trial_memory::push(history, (step.at, event.clone()));
                    }
                }
                Effect::Trace(event) => {
                    let corrected = self.figures.corrected(step.at, step.host, event);
                    self.trace(step.at, step.host, corrected.as_ref().unwrap_or(event));
                }
                Effect::Send { message: Message::Response(response), .. } => {
                    let node = NodeId(step.host.0 as i32 + 1);
                    self.checkers.responded(step.at, node, &response.body);
                }
                Effect::Send { message: Message::Request(request), .. } if step.host.0 >= self.brokers => {
                    tell_checkers(&request.body, &mut self.checkers);
                }
                Effect::Send { message: Message::Request(request), .. } => {
                    if let RequestKind::AlterPartition(proposal) = &*request.body {
                        self.checkers.isr_proposed(step.at, proposal);
                    }
                }
                Effect::Connect { .. } | Effect::Close { .. } | Effect::Halt(_) | Effect::Measure(_) => {}
            }
        }
        if let Member::Broker(broker) = step.node {
            if let Some(monitor) = &mut self.monitor {
                monitor.step(&step, broker);
            }
            let broker: &dyn BrokerView = &**broker;
            if let Err(error) = self.checkers.broker_stepped(step.at, broker, step.disk) {
                self.disk_error.get_or_insert(error);
                return ControlFlow::Break(());
            }
        }
        match (&mut self.queries, step.node) {
            (Some(audit), Member::Query(node)) => audit.node_stepped(step.at, node),
            (Some(audit), Member::Broker(broker)) => {
                if let Err(error) = audit.broker_stepped(&**broker, step.disk) {
                    self.disk_error.get_or_insert(error);
                    return ControlFlow::Break(());
                }
            }
            _ => {}
        }
        if let Some(coverage) = &mut self.coverage {
            coverage.step(&step);
        }
        if let Some(Err(error)) = self.full_recorder().map(|recorder| recorder.step(&mut step)) {
            self.disk_error.get_or_insert(error);
            return ControlFlow::Break(());
        }
        if self.traces.len() < self.checkers.violations().len() {
            self.keep_traces();
        }
        if let StepInput::Request(_, api) | StepInput::Response(_, api) = step.input
            && self.cues.contains(&api)
        {
            self.cued = Some(step.host);
            return ControlFlow::Break(());
        }
        if trial_memory::is_spent() && self.stops_at_budget {
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }

    #[inline]
    fn deliver(&mut self, delivery: Delivery<'_, Member>) {
        if let trial_node::Input::Request { conn, request } = delivery.input {
            self.checkers.received(delivery.at, NodeId(delivery.host.0 as i32 + 1), *conn, request);
        }
        if let Some(monitor) = &mut self.monitor {
            monitor.input(&delivery);
        }
        if let Some(pushback) = &mut self.pushback {
            pushback.note(delivery.input);
        }
        if let Some(recorder) = self.full_recorder() {
            recorder.deliver(delivery.at, delivery.host, delivery.input);
        }
    }

    fn lifecycle(&mut self, at: Time, host: HostId, event: &Lifecycle) {
        self.timeline.lifecycle(at, host, event);
        self.figures.lifecycle(at, host, event);
        match event {
            Lifecycle::Killed | Lifecycle::Halted(_) | Lifecycle::PoweredOff => {
                if host.0 < self.brokers {
                    let lost_power = matches!(event, Lifecycle::PoweredOff);
                    self.checkers.broker_down(NodeId(host.0 as i32 + 1), lost_power);
                    self.coverage.iter_mut().for_each(|coverage| coverage.broker_down(at, host));
                }
            }
            Lifecycle::Resumed => self.metrics.resumed(at, host),
            Lifecycle::Started | Lifecycle::OpenFailed(_) | Lifecycle::Paused => {}
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.lifecycle(at, host, event);
        }
        let why = match event {
            Lifecycle::Halted(reason) => reason.to_string(),
            Lifecycle::OpenFailed(error) => format!("cannot start: {error}"),
            Lifecycle::Started => return drop(self.halted.remove(&host)),
            _ => return,
        };
        if !matches!(event, Lifecycle::Halted(trial_node::HaltReason::Shutdown)) {
            self.untold.iter_mut().for_each(|untold| untold.push((host, why.clone())));
        }
        self.halted.insert(host, (at, why));
    }
}

/// Tells the checkers about a client's request whose effect would otherwise look like a violation.
pub(crate) fn tell_checkers(request: &RequestKind, checkers: &mut Checkers) {
    let tp = |topic: &TopicName, partition| TopicPartition { topic: topic.clone(), partition };
    match request {
        RequestKind::WriteTxnMarkers(request) => {
            for marker in &request.markers {
                let producer = (ProducerId(*marker.producer_id), ProducerEpoch(marker.producer_epoch));
                for topic in &marker.topics {
                    for index in &topic.partition_indexes {
                        checkers.marker_requested(
                            producer,
                            marker.transaction_result,
                            tp(&topic.name, *index),
                        );
                    }
                }
            }
        }
        RequestKind::DeleteTopics(request) => {
            for name in &request.topic_names {
                checkers.topic_deletion_requested(Some(name), Uuid::nil());
            }
            for topic in &request.topics {
                checkers.topic_deletion_requested(topic.name.as_ref(), topic.topic_id);
            }
        }
        RequestKind::OffsetCommit(request) if request.member_id.is_empty() => {
            for topic in &request.topics {
                for p in &topic.partitions {
                    let (tp, to) = (tp(&topic.name, p.partition_index), Offset(p.committed_offset));
                    checkers.offset_reset_requested(request.group_id.as_str(), &tp, to);
                }
            }
        }
        RequestKind::DeleteRecords(request) => {
            for topic in &request.topics {
                for p in &topic.partitions {
                    let before = (p.offset >= 0).then_some(Offset(p.offset));
                    checkers.deletion_requested(&tp(&topic.name, p.partition_index), before);
                }
            }
        }
        _ => {}
    }
}
