//! The share workload: workers that take a topic's records as jobs from a share group (KIP-932).
//!
//! Each worker polls, processes all the records that it got, and acknowledges them with its next poll. The run goes on
//! until every record is finished. Setting the delivery limit or the number of locks for a single group needs Kafka
//! 4.3.
//!
//! These limits hold:
//!
//! - A wait is not listed as an outage if it lasts until the run ends, or if the group waits for a user's own worker
//!   that has gone. `trial why --stall` shows such waits.
//! - `trial inspect` shows a share group's members and coordinator, but no assignments or locks.
//! - Workers do not appear in the client history, or in the report's latency charts.
//! - A simulated worker pauses for `retry.backoff.ms` after a failed fetch, and never repeats a failed acknowledgement.
//!   The Java client fetches again at once, and repeats some acknowledgements.
//! - If the coordinator has lost the whole group, the broker answers `GROUP_ID_NOT_FOUND`. A simulated worker then
//!   joins again, but a real application must handle that error itself.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::Deserialize;
use trial_client::properties::invalid;
use trial_client::share::{
    AcknowledgeType, AcknowledgementMode, AcquireMode, Delivery, ShareConsumer, ShareConsumerConfig,
};
use trial_client::{errors, timeout};
use trial_node::config::Value;
use trial_node::{ConnId, Decision, HaltReason, Input, Io, Measure, Now, OpenError, Rng, Span, Time};
use trial_sorted::SortedMap;
use trial_text::quantity;
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::app::App;
use super::clients::ClientSet;
use super::config::{ClientConfig, HostedClients, Share, WorkloadConfig};
use super::kind::{ClientContext, InvalidField, Kind, WorkerRole, topic_name};
use super::namespace::Namespace;
use super::processing::{ProcessingTime, ProcessingTimeChange};
use super::view::{BusyReader, ClientView, WorkerView};

const MODE: &str = "share.acknowledgement.mode";

/// Workers in a share group, which needs Kafka 4.2 or later. Their hosts are `share-0`, `share-1`, and so on.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ShareEntry {
    /// The topic to read.
    pub topic: String,
    /// The share group. A `[[share_group]]` of this name sets its configs.
    pub group: String,
    /// The clients.
    #[serde(default)]
    #[cfg_attr(feature = "schemars", schemars(flatten))]
    pub clients: ClientSet,
    /// The time spent on each record. A worker acknowledges the records of a poll when it has done them all.
    #[serde(default, with = "quantity::SpanText")]
    pub processing_time: Span,
    /// Later times per record, as in `[{ at = "30s", processing_time = "240ms" }]`.
    #[serde(default)]
    pub processing_time_changes: Vec<ProcessingTimeChange>,
    /// The percentage of attempts that fail by chance.
    #[serde(default)]
    pub fail_percent: u8,
    /// The percentage of records on which every attempt fails.
    #[serde(default)]
    pub poison_percent: u8,
    /// `"release"` has a record delivered again after a failure, and `"reject"` gives it up.
    #[serde(default)]
    pub on_failure: OnFailure,
    /// The interval at which a busy worker acknowledges what it has done, and renews its locks on the rest. By
    /// default it does neither.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub renew_every: Option<Span>,
    /// Kafka share consumer configs.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
}

/// A worker's answer to a record on which it has failed.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema, serde::Serialize))]
#[serde(rename_all = "kebab-case")]
pub enum OnFailure {
    /// The record is delivered again, up to the delivery limit.
    #[default]
    Release,
    /// The record is not delivered again.
    Reject,
}

impl Kind for ShareEntry {
    fn topics(&self) -> Vec<&str> {
        vec![&self.topic]
    }

    fn worker(&self) -> Option<WorkerRole<'_>> {
        Some(WorkerRole { config: &self.config, group: &self.group })
    }

    fn processing_time(&self) -> ProcessingTime {
        ProcessingTime { initial: self.processing_time, changes: self.processing_time_changes.clone() }
    }

    fn check(&self) -> Result<(), InvalidField> {
        for (needle, percent) in
            [("fail_percent", self.fail_percent), ("poison_percent", self.poison_percent)]
        {
            if percent > 100 {
                return Err(InvalidField {
                    needle,
                    what: format!("{needle} = {percent}: must be from 0 to 100"),
                });
            }
        }

        let (needle, what) = if self.renew_every == Some(Span::ZERO) {
            ("renew_every", "renew_every: must be longer than zero")
        } else if self.group.trim().is_empty() {
            ("group", "group: must not be empty")
        } else if self.config.contains_key("group.id") {
            ("group.id", "group.id: differs from the workload's `group`; remove one of them")
        } else {
            return Ok(());
        };
        Err(InvalidField { needle, what: what.to_owned() })
    }

    fn move_to(&mut self, namespace: &Namespace) {
        self.group = namespace.id(&self.group);
        namespace.move_topic(&mut self.topic);
    }

    fn config(&self, context: &ClientContext<'_>) -> Result<Arc<dyn WorkloadConfig>, InvalidField> {
        let processing_time = self.processing_time();
        let ShareEntry { fail_percent, poison_percent, on_failure, renew_every, .. } = *self;
        Ok(Arc::new(ShareWorkload {
            topic: topic_name(&self.topic),
            group: StrBytes::from_string(self.group.clone()),
            share: Share::one(context.first_consumer, context.client, self.clients.count),
            job: Job { processing_time, fail_percent, poison_percent, on_failure, renew_every },
            measures: false,
            config: context.properties(&self.config),
        }))
    }
}

/// Processes a topic's records in a share group.
#[derive(Clone, Debug)]
pub struct ShareWorkload {
    /// The topic to read. It may be created later.
    pub topic: TopicName,
    /// The `group.id`.
    pub group: StrBytes,
    /// The workers that this process hosts. They are numbered among the consumers.
    pub share: Share,
    /// The work on each record.
    pub job: Job,
    /// True to report each run of accepted records as a [`Measure::Read`], whose size is that of keys and values.
    pub measures: bool,
    /// Kafka share consumer configs. Acknowledgement defaults to explicit if the job can fail or renews.
    pub config: SortedMap<String, String>,
}

/// The work on a record. The fields are those of [`ShareEntry`].
#[derive(Clone, Debug, Default)]
pub struct Job {
    /// The time spent on it.
    pub processing_time: ProcessingTime,
    /// The percentage of attempts that fail by chance.
    pub fail_percent: u8,
    /// The percentage of records on which every attempt fails.
    pub poison_percent: u8,
    /// The answer to a failure.
    pub on_failure: OnFailure,
    /// The interval between renewals.
    pub renew_every: Option<Span>,
}

impl Job {
    fn needs_explicit_mode(&self) -> bool {
        self.fail_percent > 0 || self.poison_percent > 0 || self.renew_every.is_some()
    }

    fn outcome(&self, delivery: &Delivery, rng: &mut Rng) -> AcknowledgeType {
        // Every worker must find the same records poisoned. As 37 is coprime to 100, each 100 offsets have their share.
        let place =
            (delivery.offset.0.rem_euclid(100) * 37 + 41 + i64::from(delivery.partition.partition)) % 100;
        let fails = place < i64::from(self.poison_percent)
            || (self.fail_percent > 0 && rng.chance(self.fail_percent.into(), 100));
        match self.on_failure {
            _ if !fails => AcknowledgeType::Accept,
            OnFailure::Release => AcknowledgeType::Release,
            OnFailure::Reject => AcknowledgeType::Reject,
        }
    }
}

impl ShareWorkload {
    fn consumer_config(&self) -> Result<ShareConsumerConfig, OpenError> {
        self.share.check()?;
        let mut properties = self.config.clone();
        properties.insert("group.id".to_owned(), self.group.to_string());
        if self.job.needs_explicit_mode() {
            properties.entry(MODE.to_owned()).or_insert("explicit".to_owned());
        }

        let config = ShareConsumerConfig::from_properties(&properties)?;
        if self.job.needs_explicit_mode() && config.acknowledgement_mode == AcknowledgementMode::Implicit {
            let what =
                "\"implicit\" accepts every record, so no worker could fail or renew; set \"explicit\"";
            return Err(invalid(MODE, what.to_owned()));
        }
        Ok(config)
    }
}

impl WorkloadConfig for ShareWorkload {
    fn check(&self) -> Result<(), OpenError> {
        self.consumer_config().map(drop)
    }

    fn clients(&self) -> HostedClients {
        HostedClients::consumers(self.share)
    }

    fn open(
        &self,
        process: &ClientConfig,
        (_, number): (u32, u32),
        _from: Time,
        io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        let mut config = self.consumer_config()?;
        config.network.behavior = process.behavior;
        let is_explicit = config.acknowledgement_mode == AcknowledgementMode::Explicit;
        let max_poll_records = config.max_poll_records;
        let acquire_mode = config.acquire_mode;
        let client_id = StrBytes::from_string(format!("{}-worker-{number}", process.client_id.as_str()));
        let topics = std::slice::from_ref(&self.topic);

        Ok(Box::new(Worker {
            consumer: ShareConsumer::new(config, client_id, process.bootstrap.clone(), topics, io.rng)?,
            plan: self.clone(),
            number,
            is_explicit,
            max_poll_records,
            acquire_mode,
            tasks: VecDeque::new(),
            polled_at: Time::ZERO,
            renew_at: None,
            is_stopping: false,
        }))
    }
}

/// The usual loop: poll, process every record, and poll again.
#[derive(Clone)]
struct Worker {
    consumer: ShareConsumer,
    plan: ShareWorkload,
    number: u32,
    is_explicit: bool,
    max_poll_records: usize,
    acquire_mode: AcquireMode,
    /// The records of the last poll that are not acknowledged.
    tasks: VecDeque<Task>,
    polled_at: Time,
    renew_at: Option<Time>,
    /// SIGTERM was received.
    is_stopping: bool,
}

#[derive(Clone, Copy, Debug)]
struct Task {
    delivery: Delivery,
    bytes: u32,
    done_at: Time,
}

impl App for Worker {
    fn owns(&self, conn: ConnId) -> bool {
        self.consumer.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        timeout::first([self.consumer.poll_timeout(), self.pause_at()])
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        if let Some(input) = input {
            self.consumer.handle(now, input, io);
        }
        while self.pause_at().is_none_or(|at| at <= now.mono) {
            self.acknowledge_done(now, io);
            if !self.tasks.is_empty() {
                self.renew(now);
            } else if self.is_stopping {
                self.consumer.commit();
                self.consumer.close(now);
                break;
            } else if !self.take(now, io) {
                break;
            }
        }
        self.consumer.poll(now, io);

        // A refused record comes again, so the worker has nothing to do about it.
        self.consumer.commit_results();
        if let Some(error) = self.consumer.failure() {
            io.halt(HaltReason::Fatal(self.explain(error)));
        }
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        true
    }

    fn stop(&mut self, _now: Now) {
        self.is_stopping = true;
    }

    fn is_stopped(&self) -> bool {
        self.consumer.is_closed()
    }

    fn show(&self, view: &mut ClientView) {
        view.busy.extend(self.tasks.back().map(|last| BusyReader {
            number: self.number,
            since: self.polled_at,
            until: last.done_at,
        }));
        view.workers.extend((!self.is_stopping).then(|| WorkerView {
            number: self.number,
            group: self.plan.group.clone(),
            topic: self.plan.topic.clone(),
            is_member: self.consumer.is_member(),
            partitions: self.consumer.assignment().len(),
            held: self.tasks.len(),
            holdup: self.consumer.holdup(),
        }));
    }
}

impl Worker {
    /// Returns when it next looks up from its records.
    fn pause_at(&self) -> Option<Time> {
        let done_at = self.tasks.back()?.done_at;
        Some(self.renew_at.map_or(done_at, |at| at.min(done_at)))
    }

    /// Polls, and returns true if there were records.
    fn take(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        self.polled_at = now.mono;
        let mut done_at = now.mono;
        let taken = self.consumer.take(now, &mut |delivery, record| {
            done_at += self.plan.job.processing_time.at(done_at);
            let bytes = record.key.map_or(0, <[u8]>::len) + record.value.map_or(0, <[u8]>::len);
            self.tasks.push_back(Task { delivery, bytes: bytes as u32, done_at });
        });
        self.renew_at = self.plan.job.renew_every.map(|every| now.mono + every);
        if self.tasks.len() > 1 && done_at.since(now.mono) >= Decision::LONG_WAIT {
            let limit = Decision::allowed("max.poll.records", self.max_poll_records, now.mono);
            io.decided([limit.at_most((self.tasks.len() / 4).max(1))]);
            // After a full poll, more records may wait in the consumer while their locks run.
            if self.acquire_mode == AcquireMode::BatchOptimized && self.tasks.len() >= self.max_poll_records {
                let mode = Decision::allowed("share.acquire.mode", "batch_optimized", now.mono);
                io.decided([mode.instead("record_limit")]);
            }
        }
        taken.expect("every record is acknowledged before the next poll") > 0
    }

    fn acknowledge_done(&mut self, now: Now, io: &mut Io<'_>) {
        let mut run: Option<(Delivery, u32, u32)> = None;
        while let Some(Task { delivery, bytes, .. }) =
            self.tasks.pop_front_if(|task| task.done_at <= now.mono)
        {
            let outcome = self.plan.job.outcome(&delivery, io.rng);
            if self.is_explicit {
                self.consumer.acknowledge(&delivery, outcome);
            }
            if !self.plan.measures || outcome != AcknowledgeType::Accept {
                continue;
            }

            match &mut run {
                Some((first, records, size))
                    if first.partition == delivery.partition
                        && first.offset + i64::from(*records) == delivery.offset =>
                {
                    *records += 1;
                    *size = size.saturating_add(bytes);
                }
                _ => self.measure(run.replace((delivery, 1, bytes)), io),
            }
        }
        self.measure(run, io);
    }

    fn measure(&self, run: Option<(Delivery, u32, u32)>, io: &mut Io<'_>) {
        if let Some((first, records, size)) = run
            && let Some(tp) = self.consumer.name_of(first.partition)
        {
            io.measure(Measure::Read { consumer: self.number, tp, base_offset: first.offset, records, size });
        }
    }

    fn renew(&mut self, now: Now) {
        for task in &self.tasks {
            self.consumer.acknowledge(&task.delivery, AcknowledgeType::Renew);
        }
        self.consumer.commit();
        self.renew_at = self.plan.job.renew_every.map(|every| now.mono + every);
    }

    fn explain(&self, error: ErrorCode) -> String {
        let hint = match error {
            ErrorCode::UnsupportedVersion => {
                "; share groups need Kafka 4.2 or later, and share.version 1 or more"
            }
            ErrorCode::GroupIdNotFound => "; a group of another type has this id",
            ErrorCode::GroupMaxSizeReached => "; raise group.share.max.size or group.share.max.share.groups",
            _ => "",
        };
        format!("share group {}: {}{hint}", self.plan.group.as_str(), errors::name(error))
    }
}
