//! The producer of jobs on Kafka.
//!
//! A job's key is its number, and jobs go to the partitions in turn, which is the best case for a consumer group. A
//! record without a key is a probe: it takes no work, and shows that a partition's records reach a worker.

use trial_client::network::TopicSlot;
use trial_client::producer::{Producer, ProducerConfig, ProducerRecord, SendError};
use trial_client::{errors, timeout};
use trial_node::{ConnId, HaltReason, Input, Io, Now, OpenError, Span, Time};
use trial_workloads::{App, ClientConfig, ClientView, Timetable, WorkloadConfig, topic_name};

use crate::load::Load;

const PROBE_EVERY: Span = Span::from_secs(1);

/// Sends a probe to each partition, which also opens its connections, and then the jobs.
#[derive(Clone, Debug)]
pub(crate) struct SenderConfig {
    pub load: Load,
    /// The send times of the jobs. Without them, it keeps sending probes.
    pub jobs: Option<Timetable>,
}

impl WorkloadConfig for SenderConfig {
    fn check(&self) -> Result<(), OpenError> {
        ProducerConfig::from_properties(&self.load.producer).map(drop)
    }

    fn open(
        &self,
        process: &ClientConfig,
        _client: (u32, u32),
        from: Time,
        _io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        let mut config = ProducerConfig::from_properties(&self.load.producer)?;
        config.network.behavior = process.behavior;
        let mut producer = Producer::new(config, process.client_id.clone(), process.bootstrap.clone())?;
        let topic = producer.topic(&topic_name(&self.load.topics[0].name));

        Ok(Box::new(Sender { plan: self.clone(), producer, topic, start: from, sent: 0, wake_at: None }))
    }
}

#[derive(Clone, Debug)]
struct Sender {
    plan: SenderConfig,
    producer: Producer,
    topic: TopicSlot,
    start: Time,
    /// The probes and jobs that the producer has taken.
    sent: u64,
    /// The send time of the next record; `None` if that must wait for the producer, or there is none.
    wake_at: Option<Time>,
}

impl App for Sender {
    fn owns(&self, conn: ConnId) -> bool {
        self.producer.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        timeout::first([self.producer.poll_timeout(), self.wake_at])
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        if let Some(input) = input {
            self.producer.handle(now, input, io);
        }
        let refusal = self.send_due(now, io).err();
        self.producer.poll(now, io);

        // A job that never arrives would be blamed on the workers.
        let failure = self.producer.deliveries().find_map(|report| report.outcome.err());
        if let Some(error) = refusal.or(failure.map(|error| error.name())) {
            io.halt(HaltReason::Fatal(format!("cannot send a job: {error}")));
        }
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        true
    }

    fn stop(&mut self, _now: Now) {}

    fn is_stopped(&self) -> bool {
        true
    }

    fn show(&self, _view: &mut ClientView) {}
}

impl Sender {
    /// Hands the producer the records that are due, or returns the name of the error that rules one out.
    fn send_due(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), &'static str> {
        let partitions = u64::from(self.plan.load.topics[0].partitions);
        loop {
            let (due, job) = match (&self.plan.jobs, self.sent.checked_sub(partitions)) {
                (Some(timetable), Some(job)) => (timetable.intended(job), Some(job)),
                _ => (self.start + PROBE_EVERY.times(self.sent / partitions), None),
            };
            self.wake_at = Some(due).filter(|due| now.mono < *due && *due < Time::MAX);
            if due > now.mono {
                return Ok(());
            }

            let key = job.map(u64::to_be_bytes);
            let record = ProducerRecord {
                timestamp: now.wall_ms,
                key: key.as_ref().map(<[u8; 8]>::as_slice),
                value: Some(self.plan.load.values.value(job.unwrap_or(0))),
                partition: Some((self.sent % partitions) as i32),
                headers: &[],
                token: self.sent,
            };
            match self.producer.send(now, io, self.topic, &record) {
                Ok(()) => self.sent += 1,
                Err(SendError::NoMetadata | SendError::BufferFull) => return Ok(()),
                Err(SendError::Failed(error)) => return Err(errors::name(error)),
            }
        }
    }
}
