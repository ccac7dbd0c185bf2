//! Writes the [`Recording`] of a run. Like every observer, it cannot influence the run.

mod clients;
mod cluster;
mod coordinators;
mod decisions;
mod outside;
mod requests;
mod resends;
mod roster;
mod share;

use crate::{Event, Fact, HostIndex, Partition, PartitionIndex, ProcessState, Recording, TextFact};
use trial_checkers::Violation;
use trial_node::view::BrokerView;
use trial_node::{
    Disk, DiskError, Effect, HaltReason, Message, NodeId, Span, Time, TopicPartition, TraceEvent,
};
use trial_sorted::SortedMap;
use trial_world::{HostId, Lifecycle, StepFacts};

/// The shortest step that is recorded as busy.
const BUSY_MIN: Span = Span::from_micros(500);

/// The amount that a run records about itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Detail {
    /// Nothing.
    #[default]
    Off,
    /// The brokers' state at most once a second, for the report's slider. Steps cost nothing extra.
    Samples,
    /// Every request and change of state, from which causes can be read.
    Full,
}

/// Turns what an observer sees into events.
#[derive(Clone, Default)]
pub struct Recorder {
    recording: Recording,
    /// The time of the latest event.
    now: Time,
    nodes: SortedMap<NodeId, HostIndex>,
    /// The partitions, by topic and number.
    partitions: SortedMap<String, SortedMap<i32, PartitionIndex>>,
    cluster: cluster::Known,
    coordinators: coordinators::Known,
    requests: requests::InFlight,
    fetch_offsets: outside::FetchOffsets,
    paces: decisions::Paces,
    /// The scenario's records, by producer and sequence.
    sends: Vec<Vec<clients::SentRecord>>,
    /// The times of the samples.
    samples: Vec<Time>,
}

impl Recorder {
    /// Returns true if it follows every step.
    pub fn is_full(&self) -> bool {
        !self.recording.roster.sampled
    }

    /// Records what a node sent and told.
    pub fn step(&mut self, step: &StepFacts<'_>) {
        let StepFacts { at, host, .. } = *step;
        for effect in step.effects {
            match effect {
                Effect::Connect { conn, to, .. } => self.connect(host, *conn, to),
                Effect::Send { conn, message: Message::Request(request) } => {
                    self.request(at, host, *conn, request)
                }
                Effect::Close { conn } => self.close(at, host, *conn),
                Effect::History(event) => self.client_event(at, HostIndex(host.0), event),
                Effect::Decided(decision) => self.decided(at, HostIndex(host.0), decision),
                Effect::Send { .. }
                | Effect::Trace(_)
                | Effect::Measure(_)
                | Effect::Refused(_)
                | Effect::Halt(_) => {}
            }
        }
    }

    /// Records the changes in a broker's state, after [`Recorder::step`].
    ///
    /// # Errors
    /// If its logs cannot be read.
    pub fn server_stepped(
        &mut self,
        step: &StepFacts<'_>,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        let host = HostIndex(step.host.0);
        let took = step.done.since(step.at);
        if step.done != Time::MAX && took >= BUSY_MIN {
            self.push(step.at, host, Fact::Busy(took));
        }
        self.broker_stepped(step.at, host, broker, disk)
    }

    /// Records a trace event.
    pub fn trace(&mut self, at: Time, host: HostId, event: &TraceEvent) {
        let fact = match event {
            TraceEvent::ControllerFencedBroker { broker } => Fact::Fenced(self.node(*broker)),
            TraceEvent::ControllerUnfencedBroker { broker } => Fact::Unfenced(self.node(*broker)),
            _ if !self.is_full() => return,
            TraceEvent::LeaderElected { tp, leader_epoch, unclean: true, .. } => {
                Fact::UncleanElection(self.partition(tp), *leader_epoch)
            }
            TraceEvent::KafkaFault { fault, tp, what } => {
                Fact::KafkaFault(tp.as_ref().map(|tp| self.partition(tp)), note(fault.name(), what.clone()))
            }
            TraceEvent::ClientThrottled { client_id, .. } => {
                Fact::Throttled(client_id.to_string(), note(event.kind(), event.to_string()))
            }
            TraceEvent::TasksAssigned { what } => {
                Fact::Tasks(Some(what.clone()), note(event.kind(), event.to_string()))
            }
            TraceEvent::TasksLost { .. } => Fact::Tasks(None, note(event.kind(), event.to_string())),
            TraceEvent::LoadingLogs { takes, unclean } => {
                let work = if *unclean { "recover its logs after an unclean stop" } else { "load its logs" };
                Fact::Traced(None, note(event.kind(), format!("needed {} to {work}", takes.in_words())))
            }
            // The views show these.
            TraceEvent::PartitionLeader { .. }
            | TraceEvent::PartitionFollower { .. }
            | TraceEvent::LogTruncated { .. } => return,
            _ => Fact::Traced(
                event.of_partition().map(|tp| self.partition(tp)),
                note(event.kind(), event.to_string()),
            ),
        };
        self.push(at, HostIndex(host.0), fact);

        if let TraceEvent::Share(event) = event {
            self.share_event(at, HostIndex(host.0), event);
        }
    }

    /// Records a change in a host's state.
    pub fn lifecycle(&mut self, at: Time, host: HostId, event: &Lifecycle) {
        let process = match event {
            Lifecycle::Started => ProcessState::Started,
            Lifecycle::Killed => ProcessState::Killed,
            Lifecycle::PoweredOff => ProcessState::PoweredOff,
            Lifecycle::Paused => ProcessState::Paused,
            Lifecycle::Resumed => ProcessState::Resumed,
            Lifecycle::Halted(HaltReason::Shutdown) => ProcessState::ShutDown,
            Lifecycle::Halted(HaltReason::Fatal(why)) => ProcessState::Failed(why.clone()),
            Lifecycle::OpenFailed(_) => ProcessState::Failed(event.to_string()),
        };
        let is_down = process.is_down();
        self.push(at, HostIndex(host.0), Fact::Process(process));
        if is_down {
            self.close_all(at, host);
            self.broker_down(at, HostIndex(host.0));
        }
    }

    /// Records a violation at the time at which it was found.
    pub fn violated(&mut self, violation: &Violation) {
        let partition = violation.partition.as_ref().map(|tp| self.partition(tp));
        let note = note(violation.property.name(), violation.evidence.first().cloned().unwrap_or_default());
        self.push(violation.at, HostIndex::NONE, Fact::Violated(partition, violation.offset, note));
    }

    /// Adds the explanation and the slider's frames to `record`. Returns the recording if it is a full one.
    pub fn finish(mut self, record: &mut trial_run_record::RunRecord) -> Option<Recording> {
        self.recording.roster.end = Time(record.simulated_ns);
        record.why = self.is_full().then(|| crate::explain(&self.recording, record));
        let links = record.why.iter().flat_map(|why| why.chains.first()).flat_map(|chain| &chain.steps);
        self.samples.extend(links.map(|step| Time(step.at_ns)));
        record.frames = crate::frames(&self.recording, self.samples.drain(..));
        self.is_full().then_some(self.recording)
    }

    #[inline]
    fn push(&mut self, at: Time, host: HostIndex, fact: Fact) {
        self.now = self.now.max(at);
        trial_memory_budget::push(&mut self.recording.events, Event { at: self.now, host, fact });
    }

    fn node(&self, node: NodeId) -> HostIndex {
        self.nodes.get(&node).copied().unwrap_or(HostIndex::NONE)
    }

    fn partition(&mut self, tp: &TopicPartition) -> PartitionIndex {
        self.partition_of(&tp.topic, tp.partition)
    }

    fn partition_of(&mut self, topic: &str, index: i32) -> PartitionIndex {
        self.find_partition(topic, index).unwrap_or_else(|| {
            let all = &mut self.recording.roster.partitions;
            let new = PartitionIndex(all.len() as u32);
            all.push(Partition {
                internal: trial_coordinator::is_of_brokers(topic),
                topic: topic.to_owned(),
                index,
            });
            self.partitions.entry(topic.to_owned()).or_default().insert(index, new);
            new
        })
    }

    fn find_partition(&self, topic: &str, index: i32) -> Option<PartitionIndex> {
        self.partitions.get(topic)?.get(&index).copied()
    }
}

fn note(kind: &str, text: String) -> Box<TextFact> {
    Box::new(TextFact { kind: kind.to_owned(), text })
}

/// Returns the item at `index`, growing the list if it is too short.
fn slot<T: Default>(list: &mut Vec<T>, index: usize) -> &mut T {
    if list.len() <= index {
        list.resize_with(index + 1, T::default);
    }
    &mut list[index]
}
