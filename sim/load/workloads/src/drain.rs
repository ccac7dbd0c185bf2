//! The benchmark consumer: drains a topic and reports a measurement for each batch.

use trial_client::timeout;
use trial_node::{ConnId, Input, Io, Now, OpenError, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::{StrBytes, TopicName};

use super::app::App;
use super::config::{ClientConfig, HostedClients, Share, WorkloadConfig};
use super::consume::{ConsumeWorkload, Reader};
use super::source::PollLoop;
use super::view::ClientView;

/// Reads a topic like [`ConsumeWorkload`], with or without a group. Meant for benchmarks rather than
/// checkers, so it reports batches ([`trial_node::Measure::Read`]) instead of records.
#[derive(Clone, Debug)]
pub struct DrainWorkload {
    /// The topic to read. It may be created later.
    pub topic: TopicName,
    /// The consumers that this process hosts.
    pub share: Share,
    /// The `group.id` to subscribe with. Without it, partitions are assigned manually.
    pub group: Option<StrBytes>,
    /// The time at which the consumers start.
    pub start_at: Time,
    /// The time at which they stop, if earlier than the process.
    pub stop_at: Option<Time>,
    /// Decompress and decode records, as an application would. Otherwise only batch headers are read.
    pub decode: bool,
    /// The time spent on each record. A batch counts as read once its last record is processed.
    pub processing_time: Span,
    /// Kafka consumer configs; see [`ConsumeWorkload::config`]. `auto.offset.reset` selects existing records
    /// (`earliest`, the default) or only new ones (`latest`).
    pub config: SortedMap<String, String>,
}

impl WorkloadConfig for DrainWorkload {
    fn check(&self) -> Result<(), OpenError> {
        self.consume().consumer_config(0).map(drop)
    }

    fn clients(&self) -> HostedClients {
        HostedClients::consumers(self.share)
    }

    fn open(
        &self,
        process: &ClientConfig,
        client: (u32, u32),
        _from: Time,
        _io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        Ok(Box::new(Drain::new(process, self, client)?))
    }
}

impl DrainWorkload {
    /// Returns the equivalent consume workload.
    pub(super) fn consume(&self) -> ConsumeWorkload {
        ConsumeWorkload {
            schemas: None,
            poll_loop: PollLoop { processing_time: self.processing_time.into(), ..PollLoop::default() },
            topic: self.topic.clone(),
            more_topics: Vec::new(),
            share: self.share,
            group: self.group.clone(),
            config: self.config.clone(),
        }
    }
}

#[derive(Clone)]
pub(super) struct Drain {
    reader: Reader,
    start_at: Time,
    started: bool,
    stop_at: Option<Time>,
    stopped: bool,
}

impl Drain {
    pub fn new(process: &ClientConfig, plan: &DrainWorkload, client: (u32, u32)) -> Result<Drain, OpenError> {
        let mut reader = Reader::new(process, &plan.consume(), client)?;
        reader.measure(plan.decode);
        let start_at = plan.start_at;
        let stop_at = plan.stop_at;
        Ok(Drain { reader, start_at, started: false, stop_at, stopped: false })
    }
}

impl App for Drain {
    fn owns(&self, conn: ConnId) -> bool {
        self.reader.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        if !self.started {
            return Some(self.start_at);
        }
        let stop = self.stop_at.filter(|_| !self.stopped);
        timeout::first([self.reader.poll_timeout().filter(|_| !self.is_stopped()), stop])
    }

    fn show(&self, view: &mut ClientView) {
        self.reader.show(view);
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        true
    }

    fn is_stopped(&self) -> bool {
        !self.started || (self.stopped && self.reader.is_stopped())
    }

    fn stop(&mut self, now: Now) {
        self.stopped = true;
        self.reader.stop(now);
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        self.started |= self.start_at <= now.mono && !self.stopped;
        if !self.started {
            return;
        }
        if !self.stopped && self.stop_at.is_some_and(|stop_at| stop_at <= now.mono) {
            self.stop(now);
        }
        self.reader.step(now, input, io);
    }
}
