//! The produce workload: sends records at a steady rate and logs each outcome in the history.
//!
//! With `records_per_producer = N`, a client makes a producer, sends N records, closes it, and makes the next. Each one
//! connects, fetches metadata and gets a new producer id. `close` waits for the last answer, so a client that is slower
//! than its share of the `rate` falls behind; add `clients` for an application with several threads.
//!
//! Every replica remembers an id for `producer.id.expiration.ms` after its last record, a day by default. The run
//! reports the brokers' counts as Kafka's `ProducerIdCount` has them, and `expect.producer_ids_max` bounds the highest.
//! Counts of 10,000 and more are reported in any run. Trial does not model the heap that they take.

use std::any::Any;
use std::sync::Arc;

use serde::Deserialize;
use trial_client::errors;
use trial_client::network::TopicSlot;
use trial_client::producer::{Producer, ProducerConfig, ProducerRecord, SendError};
use trial_client::properties::invalid;
use trial_client::timeout;
use trial_node::config::Value;
use trial_node::{ClientEvent, ConnId, Content, Input, Io, Now, OpenError, RecordId, RunMark, Span, Time};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::app::App;
use super::clients::ClientSet;
use super::config::{ClientConfig, Corpus, HostedClients, Keys, Rate, Share, WorkloadConfig};
use super::kind::{ClientContext, InvalidField, Kind, ProducerRole, topic_name};
use super::namespace::Namespace;
use super::records::{RecordGenerator, StructuredRecords};
use super::schedule::{RateChange, Schedule};
use super::schemas::{KeyAndValue, SchemaChange, Serializer, UserSchema, WriterSchemas, past_registry};
use super::skipped::SkippedRecord;
use super::value_size::ValueSize;
use super::view::{ClientView, ProducerView};
use super::writer::log_delivery;

/// Producers that send records at a steady rate. Their hosts are `produce-0`, `produce-1`, and so on.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ProduceEntry {
    /// The topic to write to.
    pub topic: String,
    /// The clients.
    #[serde(default)]
    #[cfg_attr(feature = "schemars", schemars(flatten))]
    pub clients: ClientSet,
    /// The total record rate across all clients, such as `"1000/s"`.
    pub rate: String,
    /// Later rates, as in `[{ at = "20s", rate = "50/s" }]`. `"0/s"` is a pause.
    #[serde(default)]
    pub rate_changes: Vec<RateChange>,
    /// The number of distinct keys. By default, records have no key.
    pub keys: Option<u64>,
    /// Makes some keys hot, from 51 to 99: with 80, 80% of the records have 20% of the keys, and so on within those.
    pub key_skew: Option<u8>,
    /// The size of each value, from 0 to `"256MiB"`, or a range such as `"100B..10kB"`. Defaults to `200`.
    #[serde(default)]
    pub value_bytes: ValueSize,
    /// The percentage of records that have no value, and so delete their key from a compacted topic.
    #[serde(default)]
    pub tombstone_percent: u8,
    /// Keys and values with fields, instead of `keys` and `value_bytes`; see `docs/reference/scenarios.md`.
    pub records: Option<Box<StructuredRecords>>,
    /// The schema of the values: an Avro, Protobuf or JSON Schema file, or its text. Fields that `records` does not
    /// give are random. It needs a `[registry]`; see "Write and read with schemas" in `docs/services/guide.md`.
    pub schema: Option<UserSchema>,
    /// Like `schema`, for the keys.
    pub key_schema: Option<UserSchema>,
    /// Later versions of the values, as in `[{ at = "20s", schema = "order-v2.avsc" }]`. A change can also give new `fields`.
    #[serde(default)]
    pub schema_changes: Vec<SchemaChange>,
    /// Stands before the subjects of references on a shared cluster.
    #[serde(skip)]
    pub subject_prefix: String,
    /// Records to leave out, by the numbers that `trial why --record` takes: `[7]`, or `["2:7"]` with several
    /// clients. The other records keep their numbers, values and times.
    #[serde(default)]
    pub skip_records: Vec<SkippedRecord>,
    /// Closes each client's producer after this many records and makes a new one, as an application does that
    /// has one per request. By default a client keeps its producer.
    pub records_per_producer: Option<u64>,
    /// Kafka producer configs.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
}

impl ProduceEntry {
    /// Returns the distribution of the records' keys.
    pub fn key_distribution(&self) -> Keys {
        match (self.keys, self.key_skew) {
            (None, _) => Keys::None,
            (Some(keys), None) => Keys::Uniform(keys),
            (Some(keys), Some(percent)) => Keys::Skewed { keys, percent },
        }
    }
}

impl Kind for ProduceEntry {
    fn topics(&self) -> Vec<&str> {
        vec![&self.topic]
    }

    fn producer(&self) -> Option<ProducerRole<'_>> {
        Some(ProducerRole { config: &self.config, transactional_id: None })
    }

    fn rate(&self) -> Option<&str> {
        Some(&self.rate)
    }

    fn rate_changes(&self) -> &[RateChange] {
        &self.rate_changes
    }

    fn value_bytes(&self) -> Option<ValueSize> {
        Some(self.value_bytes)
    }

    fn count(&self) -> Option<u64> {
        self.records.as_ref()?.count()
    }

    fn skipped(&self) -> &[SkippedRecord] {
        &self.skip_records
    }

    fn check(&self) -> Result<(), InvalidField> {
        if self.records_per_producer == Some(0) {
            let what =
                "records_per_producer = 0: must be at least 1; omit it to keep one producer".to_owned();
            return Err(InvalidField { needle: "records_per_producer", what });
        }
        if let Some(records) = &self.records {
            if self.keys.is_some() || self.value_bytes != ValueSize::default() {
                let what = "records: decides the keys and values; remove `keys` and `value_bytes`".to_owned();
                return Err(InvalidField { needle: "records", what });
            }
            records.check()?;
        }
        if self.key_skew.is_some_and(|percent| self.keys.is_none() || !(51..=99).contains(&percent)) {
            let what = "key_skew: must be a percentage from 51 to 99, and needs `keys`".to_owned();
            return Err(InvalidField { needle: "key_skew", what });
        }
        if self.tombstone_percent > 100 || self.tombstone_percent > 0 && self.keys.is_none() {
            let what = "tombstone_percent: must be a percentage from 0 to 100, and needs `keys`".to_owned();
            return Err(InvalidField { needle: "tombstone_percent", what });
        }
        if self.keys == Some(0) {
            let what = "keys = 0: must be at least 1; omit `keys` to send records without keys".to_owned();
            return Err(InvalidField { needle: "keys", what });
        }
        self.check_schemas()
    }

    fn move_to(&mut self, namespace: &Namespace) {
        if let Some(records) = &mut self.records {
            records.seed_from(&self.topic);
        }
        self.subject_prefix.clone_from(&namespace.prefix);
        namespace.move_topic(&mut self.topic);
    }

    fn config(&self, context: &ClientContext<'_>) -> Result<Arc<dyn WorkloadConfig>, InvalidField> {
        let number = context.first_producer + context.client;
        let skipped = self.skip_records.iter().filter(|record| record.producer.is_none_or(|it| it == number));
        Ok(Arc::new(ProduceWorkload {
            topic: topic_name(&self.topic),
            share: Share::one(context.first_producer, context.client, self.clients.count),
            rate: self.rate.parse()?,
            rate_changes: self.rate_changes.clone(),
            start_at: context.start_at,
            keys: self.key_distribution(),
            corpus: context.corpus.clone(),
            tombstone_percent: self.tombstone_percent,
            records: self.records.clone().map(|records| RecordGenerator::new(*records, &self.topic)),
            schemas: self.writer_schemas(&context.registry)?,
            skipped: skipped.map(|record| record.number).collect(),
            records_per_producer: self.records_per_producer,
            config: context.properties(&self.config),
        }))
    }
}

/// Produces records at a steady rate. The load is open-loop: a stalled producer does not shift the schedule.
///
/// Record `n` of the whole workload is scheduled for `start_at + n × per ÷ records`. Client `n mod of` sends
/// it, with `n div of` as its [`trial_node::RecordId::sequence`]. A process that starts late or restarts
/// skips the records it missed.
#[derive(Clone, Debug)]
pub struct ProduceWorkload {
    /// The topic. It must exist or be created within `max.block.ms`.
    pub topic: TopicName,
    /// The producers that this process hosts.
    pub share: Share,
    /// The total record rate across all producers.
    pub rate: Rate,
    /// Later rates, in time order.
    pub rate_changes: Vec<RateChange>,
    /// The scheduled time of the first record.
    pub start_at: Time,
    /// The records' keys.
    pub keys: Keys,
    /// The records' values.
    pub corpus: Corpus,
    /// The percentage of records without a value. They are spread evenly.
    pub tombstone_percent: u8,
    /// Structured records, which take the place of `keys` and `corpus`.
    pub records: Option<RecordGenerator>,
    /// The schemas in which the records are encoded, if they have any.
    pub schemas: Option<Arc<dyn WriterSchemas>>,
    /// The numbers of the records that the hosted producers leave out.
    pub skipped: SortedSet<u64>,
    /// The number of records after which a client replaces its producer.
    pub records_per_producer: Option<u64>,
    /// Kafka producer configs.
    pub config: SortedMap<String, String>,
}

impl WorkloadConfig for ProduceWorkload {
    fn check(&self) -> Result<(), OpenError> {
        self.producer_config().map(drop)
    }

    fn clients(&self) -> HostedClients {
        HostedClients::producers(self.share)
    }

    fn open(
        &self,
        process: &ClientConfig,
        client: (u32, u32),
        from: Time,
        _io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        Ok(Box::new(ProduceApp::new(process, self, client, from)?))
    }
}

impl ProduceWorkload {
    /// Returns the key and value of the record generated last, whose workload-wide number is `global`.
    fn contents<'a>(
        &'a self,
        made: &'a GeneratedRecord,
        global: u64,
    ) -> (Option<&'a [u8]>, Option<&'a [u8]>) {
        match &self.records {
            Some(records) => records.record(),
            None => {
                let percent = u64::from(self.tombstone_percent);
                let has_value = percent == 0 || global % 100 * percent % 100 >= percent;
                (
                    made.key.as_ref().map(<[u8; 8]>::as_slice),
                    has_value.then(|| &self.corpus.value(global)[..]),
                )
            }
        }
    }

    pub(super) fn producer_config(&self) -> Result<ProducerConfig, OpenError> {
        self.share.check()?;
        self.rate.check()?;
        self.keys.check()?;
        if self.config.contains_key("transactional.id") {
            let what = "the produce workload is not transactional; use pipeline, bank or lists".to_owned();
            return Err(invalid("transactional.id", what));
        }
        ProducerConfig::from_properties(&self.config)
    }
}

#[derive(Clone)]
pub(super) struct ProduceApp {
    number: u32,
    plan: ProduceWorkload,
    schedule: Schedule,
    stop_at: Option<Time>,
    producer: Producer,
    renewal: Option<Box<Renewal>>,
    serializer: Option<Box<dyn Serializer>>,
    topic: TopicSlot,
    mark: RunMark,
    /// The number of the next record to generate.
    next: u64,
    next_intended: Time,
    /// A record the producer could not accept yet. The application waits, as with Kafka's blocking `send`.
    blocked: Option<Blocked>,
    outstanding: u64,
    stopped: bool,
}

/// Tracks when a client must replace its producer. The application has one thread, so it waits in `close`
/// until the old producer has delivered its records.
#[derive(Clone, Debug)]
struct Renewal {
    /// A producer before its first step.
    fresh: Producer,
    records_per_producer: u64,
    /// The records that the current producer has yet to take. `None` if there is no open producer.
    left: Option<u64>,
    /// True if a record of the current producer has failed, but may still be written.
    has_doubt: bool,
}

#[derive(Clone, Copy, Debug)]
struct Blocked {
    made: GeneratedRecord,
    /// The `max.block.ms` deadline.
    until: Time,
}

#[derive(Clone, Copy, Debug)]
struct GeneratedRecord {
    sequence: u64,
    key: Option<[u8; 8]>,
    timestamp: i64,
}

impl ProduceApp {
    /// Creates producer `index` of the workload, with run-wide number `number`. Skips records scheduled
    /// before `from`.
    pub fn new(
        process: &ClientConfig,
        plan: &ProduceWorkload,
        (index, number): (u32, u32),
        from: Time,
    ) -> Result<ProduceApp, OpenError> {
        let client_id = StrBytes::from_string(format!("{}-producer-{number}", process.client_id.as_str()));
        let mut config = plan.producer_config()?;
        config.network.behavior = process.behavior;
        let mut producer = Producer::new(config, client_id, process.bootstrap.clone())?;
        let topic = producer.topic(&plan.topic);
        let schedule = Schedule::new(plan.start_at, plan.rate, &plan.rate_changes, (index, plan.share.of));
        let next = schedule.first_from(from);
        let renewal = plan.records_per_producer.map(|records_per_producer| {
            Box::new(Renewal { fresh: producer.clone(), records_per_producer, left: None, has_doubt: false })
        });
        Ok(ProduceApp {
            number,
            plan: plan.clone(),
            stop_at: process.stop_at,
            producer,
            renewal,
            serializer: plan.schemas.as_ref().map(|it| it.serializer(&plan.topic, number, from)),
            topic,
            mark: process.mark,
            next,
            next_intended: schedule.intended(next),
            schedule,
            blocked: None,
            outstanding: 0,
            stopped: false,
        })
    }
}

impl App for ProduceApp {
    fn end_load_by(&mut self, end: Time) {
        self.stop_at = self.stop_at.map(|at| at.min(end));
    }

    fn postpone(&mut self, by: Span) {
        self.stop_at = self.stop_at.map(|at| at + by);
    }

    fn owns(&self, conn: ConnId) -> bool {
        self.producer.owns(conn) || self.serializer.as_ref().is_some_and(|it| it.owns(conn))
    }

    fn poll_timeout(&self) -> Option<Time> {
        let serializer = self.serializer.as_deref();
        let is_waiting =
            self.blocked.is_some() || self.is_closing() || serializer.is_some_and(Serializer::is_waiting);
        let next = (!self.stopped && !is_waiting).then_some(self.next_intended);
        let registry = serializer.and_then(|it| it.poll_timeout());
        let stop = self.stop_at.filter(|_| !self.stopped);
        let blocked = self.blocked.map(|blocked| blocked.until);
        timeout::first([
            self.producer.poll_timeout().filter(|_| self.has_producer()),
            next,
            stop,
            blocked,
            registry,
        ])
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        let input = past_registry(self.serializer.as_deref_mut(), now, input, io);
        if let Some(input) = input.filter(|_| self.has_producer()) {
            self.producer.handle(now, input, io);
            self.report(io);
        }
        if !self.stopped && self.stop_at.is_some_and(|stop_at| stop_at <= now.mono) {
            self.finish();
        }
        loop {
            self.make_records(now, io);
            if self.has_producer() {
                self.producer.poll(now, io);
                self.report(io);
            }
            if !self.close_if_spent(io) {
                break;
            }
        }
        if let Some(serializer) = &mut self.serializer {
            serializer.poll(now, io);
        }
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        self.is_stopped()
    }

    fn stop(&mut self, _now: Now) {
        self.finish();
    }

    fn is_stopped(&self) -> bool {
        self.stopped && self.outstanding == 0
    }

    fn show(&self, view: &mut ClientView) {
        view.producers.push(ProducerView {
            number: self.number,
            outstanding: self.outstanding,
            stopped: self.stopped,
            holdup: self.producer.holdup(),
            ..ProducerView::default()
        });
    }

    fn schema_log(&self) -> Option<&dyn Any> {
        self.serializer.as_ref().map(|serializer| serializer.log())
    }
}

impl ProduceApp {
    /// Stops generating records and flushes.
    fn finish(&mut self) {
        self.stopped = true;
        self.producer.flush();
    }

    fn has_producer(&self) -> bool {
        self.renewal.as_ref().is_none_or(|renewal| renewal.left.is_some())
    }

    /// Returns true while a producer that has taken its last record delivers the rest.
    fn is_closing(&self) -> bool {
        self.renewal.as_ref().is_some_and(|renewal| renewal.left == Some(0))
    }

    fn open_if_closed(&mut self) {
        if let Some(renewal) = self.renewal.as_mut().filter(|renewal| renewal.left.is_none()) {
            renewal.left = Some(renewal.records_per_producer);
        }
    }

    /// Counts a record that the producer has accepted or refused.
    fn count_record(&mut self) {
        let Some(left) = self.renewal.as_mut().and_then(|renewal| renewal.left.as_mut()) else { return };
        *left -= 1;
        if *left == 0 {
            self.producer.flush();
        }
    }

    /// Closes a producer that has delivered its last record. Returns true if it did.
    fn close_if_spent(&mut self, io: &mut Io<'_>) -> bool {
        let is_spent = self.is_closing() && self.outstanding == 0;
        let Some(renewal) = self.renewal.as_mut().filter(|_| is_spent) else { return false };
        renewal.left = None;
        if std::mem::take(&mut renewal.has_doubt) {
            // The next producer has another id, so nothing keeps that record ahead of later ones.
            io.history(ClientEvent::ClientStarted { consumers: false, first: self.number, count: 1 });
        }

        // No record is left to fail with this error.
        self.producer.close(ErrorCode::UnknownServerError, io);
        self.producer = renewal.fresh.clone();
        true
    }

    fn make_records(&mut self, now: Now, io: &mut Io<'_>) {
        if let Some(records) = &mut self.plan.records {
            records.set_clock(now);
        }
        loop {
            let (made, until) = match self.blocked.take() {
                Some(blocked) => (blocked.made, blocked.until),
                None if self.stopped || self.next_intended > now.mono || self.is_closing() => return,
                None if self.is_exhausted() => return self.finish(),
                None if self.plan.skipped.contains(&self.next) => {
                    // The record's key is drawn all the same, so that later records keep theirs.
                    self.generate(now, io);
                    continue;
                }
                None => {
                    if !self.prepare_schemas() {
                        return;
                    }
                    let Some(made) = self.make(now, io) else { continue };
                    self.open_if_closed();
                    (made, now.mono + self.producer.config().max_block)
                }
            };
            match self.send(now, io, made) {
                Ok(()) => {}
                Err(SendError::Failed(error)) => self.refused(io, made, errors::name(error)),
                Err(_) if until <= now.mono => {
                    self.producer.note_send_blocked(now, io, self.topic);
                    self.refused(io, made, errors::name(ErrorCode::RequestTimedOut));
                }
                Err(_) => {
                    self.blocked = Some(Blocked { made, until });
                    return;
                }
            }
            self.count_record();
        }
    }

    /// Returns false if the next record has to wait for the id of its schema.
    fn prepare_schemas(&mut self) -> bool {
        let Some(serializer) = &mut self.serializer else { return true };
        let is_ready = serializer.prepare(self.next_intended);
        if let Some((generator, records)) = self.plan.records.as_mut().zip(serializer.records()) {
            generator.follow(records);
        }
        is_ready
    }

    fn is_exhausted(&self) -> bool {
        self.plan.records.as_ref().is_some_and(|records| records.ends_before(self.schedule.global(self.next)))
    }

    fn id(&self, sequence: u64) -> RecordId {
        RecordId { producer: self.number, sequence }
    }

    fn generate(&mut self, now: Now, io: &mut Io<'_>) -> GeneratedRecord {
        let sequence = self.next;
        let intended = self.next_intended;
        self.next += 1;
        self.next_intended = self.schedule.intended(self.next);
        let global = self.schedule.global(sequence);
        let key = self.plan.keys.key(global, io.rng);
        let timestamp = self.plan.records.as_mut().map_or(now.wall_ms, |it| it.generate(global, intended));
        GeneratedRecord { sequence, key, timestamp }
    }

    /// Generates the next record and logs it in the history. Returns `None` if it cannot be serialized, and so has failed.
    fn make(&mut self, now: Now, io: &mut Io<'_>) -> Option<GeneratedRecord> {
        let intended = self.next_intended;
        let made = self.generate(now, io);
        let global = self.schedule.global(made.sequence);
        let (key, value) = self.plan.contents(&made, global);
        let failure =
            self.serializer.as_mut().and_then(|it| it.serialize(global, KeyAndValue { key, value }).err());
        let (key, value) = self.serializer.as_ref().map_or((key, value), |it| it.record());

        self.outstanding += 1;
        io.history(ClientEvent::SendInvoked {
            id: self.id(made.sequence),
            topic: self.plan.topic.clone(),
            intended,
            bytes: (key.map_or(0, <[u8]>::len) + value.map_or(0, <[u8]>::len)) as u32,
            idempotent: self.producer.config().idempotence,
            acks: self.producer.config().acks,
            content: Content::Plain,
        });
        if let Some(error) = failure {
            self.refused(io, made, error.name());
            return None;
        }
        Some(made)
    }

    fn send(&mut self, now: Now, io: &mut Io<'_>, made: GeneratedRecord) -> Result<(), SendError> {
        let id = self.id(made.sequence).to_header(self.mark);
        let (key, value) = match &self.serializer {
            Some(serializer) => serializer.record(),
            None => self.plan.contents(&made, self.schedule.global(made.sequence)),
        };
        let record = ProducerRecord {
            timestamp: made.timestamp,
            key,
            value,
            partition: None,
            headers: &[(RecordId::HEADER.as_bytes(), &id)],
            token: made.sequence,
        };
        self.producer.send(now, io, self.topic, &record)
    }

    /// Reports a record that the producer never accepted.
    fn refused(&mut self, io: &mut Io<'_>, made: GeneratedRecord, error: &'static str) {
        self.outstanding -= 1;
        io.history(ClientEvent::SendFailed {
            producer: self.number,
            sequences: vec![made.sequence],
            tp: None,
            error,
            ambiguous: false,
        });
    }

    /// Logs delivery results in the history.
    fn report(&mut self, io: &mut Io<'_>) {
        if !self.producer.has_deliveries() {
            return;
        }
        for report in self.producer.deliveries() {
            self.outstanding -= report.tokens.len() as u64;
            if let (Err(failure), Some(renewal)) = (report.outcome, &mut self.renewal) {
                renewal.has_doubt |= failure.ambiguous;
            }
            log_delivery(io, self.number, &self.plan.topic, &report);
        }
    }
}
