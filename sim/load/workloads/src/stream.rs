//! The benchmark producer: sends records at a given pace and reports a measurement for each batch.

use trial_client::errors;
use trial_client::network::TopicSlot;
use trial_client::producer::{
    DeliveryReport, Producer, ProducerConfig, ProducerRecord, ProducerTransactionState, RecordSource,
    SendError, TokenRun, Tokens,
};
use trial_client::properties::invalid;
use trial_client::timeout;
use trial_node::{
    ConnId, Endpoint, Input, Intended, Io, Measure, Now, OpenError, Rng, Span, Time, TopicPartition,
    TraceEvent, TransactionId,
};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::app::App;
use super::config::{ClientConfig, Corpus, HostedClients, Keys, Share, WorkloadConfig, transactional};
use super::pace::{Pace, Timetable};
use super::view::{ClientView, ProducerView, TransactionView};

/// The most records submitted between two polls of the producer.
const AT_ONCE_MAX: u64 = 10_000;
/// The budget for reusable batch templates across a workload's producers, in uncompressed bytes.
const TEMPLATES_MAX: u64 = 64 << 20;
/// The least of that budget with [`Reuse::Most`].
const TEMPLATES_MIN: u64 = 4 << 20;
/// With [`Reuse::Most`], the budget grows by one part in this many of the records sent. Otherwise a run with small batches
/// could send only the first few values of some long templates.
const FRESH_PART: u64 = 64;
/// With this [`Corpus::spread_bytes`], the mean size in the smallest budget has a standard error of 2 %.
const ALIKE_SPREAD_MAX: u64 = TEMPLATES_MIN / 2_500;

/// The extent to which producers send encoded and compressed records again, in new batches. That needs records without keys
/// and headers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reuse {
    /// Each record is encoded, as a benchmark of codecs or of the clients' CPU needs.
    Never,
    /// Batches end where those of Kafka's producer would.
    LikeKafka,
    /// Batches have the mean size of those of Kafka's producer, and as few as possible differ. This takes the least CPU time.
    Most,
}

/// Produces records at a given pace. The load is open-loop: a stalled producer does not shift the schedule.
/// Meant for benchmarks rather than checkers, so it reports batches ([`Measure`]) and adds no id headers.
///
/// Client `n mod of` sends record `n` of the whole workload. A process that starts late or restarts skips the
/// records it missed.
#[derive(Clone, Debug)]
pub struct StreamWorkload {
    /// The topic. It must exist or be created within `max.block.ms`.
    pub topic: TopicName,
    /// The producers that this process hosts.
    pub share: Share,
    /// The total record rate across all producers.
    pub pace: Pace,
    /// The time at which load starts.
    pub start_at: Time,
    /// The time at which producers stop generating records and flush. [`ClientConfig::stop_at`] also applies.
    pub stop_at: Option<Time>,
    /// The number of records after which they do so, across all producers.
    pub records: Option<u64>,
    /// The records' keys.
    pub keys: Keys,
    /// The records' values.
    pub corpus: Corpus,
    /// The names and values of each record's headers.
    pub headers: Vec<(String, String)>,
    /// Kafka producer configs.
    pub config: SortedMap<String, String>,
    /// Enables transactions, each committed this long after it begins. Client `i` appends `-<i>` to the
    /// `transactional.id`, which defaults to `stream`.
    pub transaction: Option<Span>,
    /// The extent to which records are encoded only once.
    pub reuse: Reuse,
}

impl WorkloadConfig for StreamWorkload {
    fn check(&self) -> Result<(), OpenError> {
        self.producer_config(0).map(drop)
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
        Ok(Box::new(Stream::new(process, self, client, from)?))
    }
}

impl StreamWorkload {
    /// Returns true if the records are only values, which the producer takes in bulk.
    fn is_plain(&self) -> bool {
        self.keys == Keys::None && self.headers.is_empty()
    }

    /// Builds the producer config for client `index`.
    pub(super) fn producer_config(&self, index: u32) -> Result<ProducerConfig, OpenError> {
        self.share.check()?;
        self.pace.check()?;
        self.keys.check()?;
        match self.transaction {
            Some(Span::ZERO) => {
                Err(invalid("transaction", "the duration must be greater than zero".to_owned()))
            }
            Some(_) => transactional(&self.config, "stream", index),
            None if self.config.contains_key("transactional.id") => {
                let what = "requires a transaction duration".to_owned();
                Err(invalid("transactional.id", what))
            }
            None => ProducerConfig::from_properties(&self.config),
        }
    }
}

impl Keys {
    pub(super) fn check(self) -> Result<(), OpenError> {
        match self {
            Keys::Uniform(0) | Keys::Digits { keys: 0, .. } | Keys::Skewed { keys: 0, .. } => {
                Err(invalid("keys", "must be at least 1".to_owned()))
            }
            Keys::Skewed { percent, .. } if !(51..=99).contains(&percent) => {
                Err(invalid("keys", format!("{percent} is not a percentage from 51 to 99")))
            }
            _ => Ok(()),
        }
    }

    /// The key of the workload's record `n`.
    pub fn key(self, n: u64, rng: &mut Rng) -> Option<[u8; 8]> {
        let key = match self {
            Keys::None => return None,
            Keys::Unique => n,
            Keys::Uniform(keys) | Keys::Digits { keys, seed: Some(_) } => rng.below(keys),
            Keys::Digits { keys, seed: None } => n % keys,
            Keys::Skewed { keys, percent } => skewed(keys, percent, rng),
        };
        Some(key.to_be_bytes())
    }
}

/// Draws one of `keys` keys. `percent`% of draws fall in the first `100 − percent`% of keys, recursively.
fn skewed(mut keys: u64, percent: u8, rng: &mut Rng) -> u64 {
    while keys > 1 {
        let favoured = (u128::from(keys) * u128::from(100 - percent) / 100).max(1) as u64;
        if !rng.chance(percent.into(), 100) {
            return rng.between(favoured, keys - 1);
        }
        keys = favoured;
    }
    0
}

/// One producer's share of the workload.
#[derive(Clone, Debug)]
struct StreamSchedule {
    workload: StreamWorkload,
    /// `None` for an unlimited pace, in which case a record's token is its intended time instead of its
    /// number.
    timetable: Option<Timetable>,
    /// The producer's index in the workload.
    index: u64,
}

impl StreamSchedule {
    /// Converts this producer's record number to a workload-wide one.
    fn global(&self, n: u64) -> u64 {
        n * u64::from(self.workload.share.of) + self.index
    }

    /// Returns the number of records that this producer sends in all.
    fn limit(&self) -> u64 {
        let own = |all: u64| all.saturating_sub(self.index).div_ceil(self.workload.share.of.into());
        self.workload.records.map_or(u64::MAX, own)
    }

    /// Returns the intended send times for `tokens`.
    fn intended(&self, tokens: &Tokens) -> Vec<Intended> {
        let mut told = Vec::with_capacity(tokens.runs().len());
        for run in tokens.runs() {
            match &self.timetable {
                Some(timetable) => timetable.tell(*run, &mut told),
                None => {
                    let last = run.first + run.step * u64::from(run.count - 1);
                    told.push(Intended { records: run.count, first: Time(run.first), last: Time(last) });
                }
            }
        }
        told
    }
}

/// The series of records currently offered to the producer.
struct RecordSeries<'a> {
    plan: &'a StreamSchedule,
    /// The number of the first record.
    next: u64,
    /// The earliest time the producer could have accepted these records.
    free_since: Time,
    /// The intended time of the records under an unlimited pace.
    now: Time,
}

impl RecordSource for RecordSeries<'_> {
    fn at(&self, n: u64) -> Time {
        match &self.plan.timetable {
            Some(timetable) => timetable.intended(n).max(self.free_since),
            None => self.now,
        }
    }

    fn first_from(&self, at: Time) -> u64 {
        match &self.plan.timetable {
            _ if at <= self.free_since => self.next,
            Some(timetable) => timetable.first_from(at).max(self.next),
            None => u64::MAX,
        }
    }

    fn tokens(&self, first: u64, count: u32) -> TokenRun {
        match self.plan.timetable {
            Some(_) => TokenRun { first, step: 1, count },
            None => TokenRun { first: self.now.0, step: 0, count },
        }
    }

    fn place(&self, n: u64) -> u64 {
        self.plan.global(n) % self.plan.workload.corpus.len() as u64
    }

    fn value(&self, place: u64, after: usize) -> &[u8] {
        self.plan.workload.corpus.value(place + after as u64 * u64::from(self.plan.workload.share.of))
    }

    fn reuse(&self) -> Option<usize> {
        let StreamWorkload { share, reuse, corpus, .. } = &self.plan.workload;
        let bytes = match reuse {
            Reuse::Never => return None,
            Reuse::Most if self.has_alike_values() => {
                let records = (self.plan.global(self.next) / FRESH_PART).max(corpus.len() as u64);
                records.saturating_mul(corpus.mean_bytes()).clamp(TEMPLATES_MIN, TEMPLATES_MAX)
            }
            Reuse::Most | Reuse::LikeKafka => TEMPLATES_MAX,
        };
        Some(bytes as usize / share.of as usize)
    }

    fn has_alike_values(&self) -> bool {
        self.plan.workload.corpus.spread_bytes() <= ALIKE_SPREAD_MAX
    }
}

#[derive(Clone)]
pub(super) struct Stream {
    number: u32,
    plan: StreamSchedule,
    stop_at: Option<Time>,
    config: ProducerConfig,
    client_id: StrBytes,
    bootstrap: Vec<Endpoint>,
    producer: Producer,
    topic: TopicSlot,
    /// Draws the keys, if they have a seed of their own.
    key_rng: Option<Box<Rng>>,
    /// The number of the next record to submit.
    next: u64,
    /// Set if the producer could not accept that record yet. The application waits, as with Kafka's blocking
    /// `send`.
    blocked: Option<Blocked>,
    /// The last time the producer was on schedule; `None` while it is behind.
    caught_up: Option<Time>,
    /// Accepted records that are neither acknowledged nor failed.
    outstanding: u64,
    transaction: Option<Transaction>,
    /// Pauses an unlimited pace after a rejected record, which would otherwise loop forever.
    pause_until: Time,
    stopped: bool,
    /// The time of the last step.
    seen: Time,
    wake_at: Option<Time>,
}

#[derive(Clone, Copy, Debug)]
struct Blocked {
    key: Option<[u8; 8]>,
    since: Time,
}

/// The progress of a stream's transactions.
#[derive(Clone, Copy, Debug, Default)]
struct Transaction {
    /// The number of the open or next transaction.
    number: u64,
    /// The start time of the open transaction.
    since: Option<Time>,
    /// Set while ending: `true` for a commit, plus the `max.block.ms` deadline.
    ending: Option<(bool, Time)>,
    /// The earliest time to initialize the producer. A replacement backs off first.
    initialize_at: Time,
}

impl Stream {
    /// Creates producer `index` of the workload, with run-wide number `number`. Skips records scheduled
    /// before `from`.
    pub fn new(
        process: &ClientConfig,
        workload: &StreamWorkload,
        (index, number): (u32, u32),
        from: Time,
    ) -> Result<Stream, OpenError> {
        let mut config = workload.producer_config(index)?;
        config.network.behavior = process.behavior;
        config.holds_ratio = workload.reuse == Reuse::Most && workload.is_plain();
        let client_id = StrBytes::from_string(format!("{}-producer-{number}", process.client_id.as_str()));
        let bootstrap = process.bootstrap.clone();
        let mut producer = Producer::new(config.clone(), client_id.clone(), bootstrap.clone())?;
        let topic = producer.topic(&workload.topic);

        let timetable = Timetable::new(&workload.pace, workload.start_at, index, workload.share.of);
        let key_seed = if let Keys::Digits { seed, .. } = workload.keys { seed } else { None };
        Ok(Stream {
            number,
            key_rng: key_seed.map(|seed| Box::new(Rng::named(seed, &format!("keys {index}")))),
            next: timetable.as_ref().map_or(0, |timetable| timetable.first_from(from)),
            plan: StreamSchedule { workload: workload.clone(), timetable, index: index.into() },
            stop_at: timeout::first([workload.stop_at, process.stop_at]),
            config,
            client_id,
            bootstrap,
            producer,
            topic,
            blocked: None,
            caught_up: None,
            outstanding: 0,
            transaction: workload.transaction.map(|_| Transaction::default()),
            pause_until: Time::ZERO,
            stopped: false,
            seen: Time::ZERO,
            wake_at: None,
        })
    }
}

impl App for Stream {
    fn owns(&self, conn: ConnId) -> bool {
        self.producer.owns(conn)
    }

    fn is_stopped(&self) -> bool {
        self.stopped && self.outstanding == 0 && self.transaction.is_none_or(|open| open.since.is_none())
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        self.is_stopped()
    }

    fn show(&self, view: &mut ClientView) {
        let late_since = match &self.plan.timetable {
            Some(timetable) => Some(timetable.intended(self.next)).filter(|next| *next <= self.seen),
            None => self.blocked.map(|blocked| blocked.since),
        };
        let late_since = late_since.filter(|_| !self.stopped);
        let intended = match &self.plan.timetable {
            Some(timetable) => timetable.first_from(self.seen + Span(1)),
            None => self.next + 1,
        };
        let open = self.transaction.and_then(|open| {
            let id = TransactionId { producer: self.number, number: open.number };
            Some(TransactionView { id, since: open.since?, ending: open.ending.map(|(commit, _)| commit) })
        });
        view.producers.push(ProducerView {
            holdup: self.producer.holdup(),
            number: self.number,
            outstanding: self.outstanding,
            behind: late_since.map_or(0, |_| intended.saturating_sub(self.next)),
            behind_since: late_since,
            stopped: self.stopped,
            transaction: open,
        });
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.wake_at
    }

    fn stop(&mut self, now: Now) {
        self.stop_at = timeout::first([self.stop_at, Some(now.mono)]);
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        self.seen = now.mono;
        let stops = !self.stopped && self.stop_at.is_some_and(|stop_at| stop_at <= now.mono);
        if self.caught_up.is_some() && self.plan.timetable.is_some() {
            // Catch up first, as if each earlier record had been submitted on time. None of them needed a
            // poll.
            let until = self.stop_at.map_or(now.mono, |stop_at| stop_at.min(now.mono));
            self.make_records(now, until, false, io);
        }
        if let Some(input) = input {
            self.producer.handle(now, input, io);
            self.report(io);
        }
        if stops {
            self.stopped = true;
            self.blocked = None;
            self.producer.flush();
        }
        self.drive_transaction(now, io);
        self.make_records(now, now.mono + Span(1), true, io);
        if self.next >= self.plan.limit() {
            self.stop(now);
        }
        self.producer.poll(now, io);
        let has_memory = self.report(io);
        // The poll may have ended the transaction or revealed an error.
        self.drive_transaction(now, io);
        self.wake_at = self.next_wake(now);
        if has_memory && self.blocked.is_some() {
            self.wake_at = Some(now.mono);
        }
    }
}

impl Stream {
    fn next_wake(&self, now: Now) -> Option<Time> {
        let others = timeout::first([self.producer.poll_timeout(), self.transaction_timeout()]);
        if self.stopped {
            return others;
        }
        let others = timeout::first([others, self.stop_at]);
        let records = match &self.plan.timetable {
            _ if !self.takes_records() => None,
            _ if self.blocked.is_some() => self.blocked.map(|blocked| blocked.since + self.config.max_block),
            None => Some(self.plan.workload.start_at.max(self.pause_until)),
            Some(timetable) => {
                // Records that need no poll are generated in bulk at the next wake-up.
                let end = others.map_or(u64::MAX, |at| timetable.first_from(at));
                let first = if self.makes_one_by_one() {
                    self.next
                } else {
                    let supply = RecordSeries {
                        plan: &self.plan,
                        next: self.next,
                        free_since: now.mono,
                        now: now.mono,
                    };
                    self.producer.first_needing_poll(now, self.topic, &supply, self.next, end)
                };
                Some(timetable.intended(first)).filter(|at| first < end && *at < Time::MAX)
            }
        };
        timeout::first([others, records])
    }

    /// Returns true if each record must be submitted on time, because it has a key or headers, or because it starts a
    /// transaction.
    fn makes_one_by_one(&self) -> bool {
        !self.plan.workload.is_plain() || self.transaction.is_some_and(|open| open.since.is_none())
    }

    /// Returns true if the transaction state allows sending.
    fn takes_records(&self) -> bool {
        match self.transaction {
            None => true,
            Some(_) => matches!(
                self.producer.transaction_state(),
                Some(ProducerTransactionState::Ready | ProducerTransactionState::InTransaction)
            ),
        }
    }

    /// Submits the records scheduled before `until`. With `send`, polls the producer along the way.
    fn make_records(&mut self, now: Now, until: Time, send: bool, io: &mut Io<'_>) {
        if self.stopped {
            return;
        }

        let mut refused: Option<(ErrorCode, Tokens)> = None;
        let free_since = self.caught_up.take().unwrap_or(now.mono);
        while self.takes_records() {
            let workload = &self.plan.workload;
            let end = match &self.plan.timetable {
                Some(timetable) => timetable.first_from(until),
                None if workload.start_at.max(self.pause_until) < until => u64::MAX,
                None => self.next,
            };
            let end = end.min(self.plan.limit());
            if self.next >= end {
                self.caught_up = Some(now.mono);
                break;
            }

            self.begin_transaction(now);
            let (sent, refusal) = self.send(now, free_since, end, io);
            self.next += sent;
            self.outstanding += sent;
            let error = match refusal {
                None => {
                    if send {
                        self.producer.poll(now, io);
                    }
                    continue;
                }
                Some(SendError::Failed(error)) => error,
                Some(SendError::NoMetadata | SendError::BufferFull) => {
                    let blocked = self.blocked.get_or_insert(Blocked { key: None, since: now.mono });
                    if blocked.since + self.config.max_block > now.mono {
                        break;
                    }
                    self.producer.note_send_blocked(now, io, self.topic);
                    ErrorCode::RequestTimedOut
                }
            };

            let since = self.blocked.take().map_or(now.mono, |blocked| blocked.since);
            let token = if self.plan.timetable.is_some() { self.next } else { since.0 };
            self.next += 1;
            self.pause_until = now.mono + self.config.network.retry.max;
            match &mut refused {
                Some((same, tokens)) if *same == error => tokens.push(token),
                _ => {
                    let mut tokens = Tokens::default();
                    tokens.push(token);
                    if let Some((error, tokens)) = refused.replace((error, tokens)) {
                        self.refused(io, error, &tokens);
                    }
                }
            }
        }

        if let Some((error, tokens)) = refused {
            self.refused(io, error, &tokens);
        }
    }

    /// Submits a limited number of records before `end`. Returns the number accepted, and the error if the
    /// next one was rejected.
    fn send(&mut self, now: Now, free_since: Time, end: u64, io: &mut Io<'_>) -> (u64, Option<SendError>) {
        let Stream { plan, next, .. } = self;
        let blocked = self.blocked.take();
        if plan.workload.is_plain() {
            let end = if blocked.is_some() { *next + 1 } else { end.min(*next + AT_ONCE_MAX) };
            let intended = blocked.map_or(now.mono, |blocked| blocked.since);
            let supply = RecordSeries { plan, next: *next, free_since, now: intended };
            let (after, refusal) = self.producer.send_series(now, io, self.topic, &supply, *next, end);
            if after == *next {
                self.blocked = blocked;
            }
            return (after - *next, refusal);
        }

        let global = plan.global(*next);
        let rng = self.key_rng.as_deref_mut().unwrap_or(io.rng);
        let key = blocked.map_or_else(|| plan.workload.keys.key(global, rng), |blocked| blocked.key);
        let has_digits = matches!(plan.workload.keys, Keys::Digits { .. });
        let digits = key.filter(|_| has_digits).map(|key| u64::from_be_bytes(key).to_string());

        let headers = plan.workload.headers.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes()));
        let since = blocked.map_or(now.mono, |blocked| blocked.since);
        let record = ProducerRecord {
            timestamp: now.wall_ms,
            key: digits.as_deref().map(str::as_bytes).or(key.as_ref().map(<[u8; 8]>::as_slice)),
            value: Some(plan.workload.corpus.value(global)),
            partition: None,
            headers: &Vec::from_iter(headers),
            token: if plan.timetable.is_some() { *next } else { since.0 },
        };
        match self.producer.send(now, io, self.topic, &record) {
            Ok(()) => (1, None),
            Err(refusal) => {
                self.blocked = Some(Blocked { key, since });
                (0, Some(refusal))
            }
        }
    }

    /// Reports records that the producer never accepted.
    fn refused(&self, io: &mut Io<'_>, error: ErrorCode, tokens: &Tokens) {
        let producer = self.number;
        let count = tokens.len();
        let topic = &self.plan.workload.topic;
        let error = errors::name(error);
        let what = format!("producer {producer}: {count} records for {}: {error}", topic.as_str());
        io.trace(TraceEvent::ClientError { what });
        io.measure(Measure::Failed { producer, tp: None, intended: self.plan.intended(tokens), error });
    }

    /// Reports completed batches. Returns true if there were any.
    fn report(&mut self, io: &mut Io<'_>) -> bool {
        let producer = self.number;
        let any = self.producer.has_deliveries();
        for DeliveryReport { partition, tokens, payload, sent, size, outcome, .. } in
            self.producer.deliveries()
        {
            self.outstanding -= tokens.len() as u64;
            let tp = TopicPartition { topic: self.plan.workload.topic.clone(), partition };
            let intended = self.plan.intended(&tokens);
            match outcome {
                Ok(base_offset) => {
                    let sent = sent.expect("an acknowledged batch was sent");
                    io.measure(Measure::Acked { producer, tp, base_offset, intended, sent, payload, size });
                }
                Err(error) => {
                    let count = tokens.len();
                    let error = error.name();
                    let what = format!("producer {producer}: {count} records for {tp}: {error}");
                    io.trace(TraceEvent::ClientError { what });
                    io.measure(Measure::Failed { producer, tp: Some(tp), intended, error });
                }
            }
        }
        any
    }

    fn transaction_timeout(&self) -> Option<Time> {
        let open = self.transaction?;
        match (open.since, open.ending) {
            (_, Some((_, until))) => Some(until),
            (Some(since), None) => self.plan.workload.transaction.map(|span| since + span),
            (None, None) => {
                let waits =
                    self.producer.transaction_state() == Some(ProducerTransactionState::Uninitialized);
                waits.then_some(open.initialize_at)
            }
        }
    }

    /// Begins a transaction for the next record, unless one is open.
    fn begin_transaction(&mut self, now: Now) {
        if let Some(transaction) = &mut self.transaction
            && self.producer.transaction_state() == Some(ProducerTransactionState::Ready)
        {
            self.producer.begin_transaction();
            transaction.since = Some(now.mono);
        }
    }

    /// Initializes the producer, ends the transaction when due, and recovers from errors.
    fn drive_transaction(&mut self, now: Now, io: &mut Io<'_>) {
        let Some(mut open) = self.transaction else { return };

        let until = now.mono + self.config.max_block;
        match self.producer.transaction_state().expect("the producer is transactional") {
            ProducerTransactionState::Uninitialized if open.initialize_at <= now.mono => {
                self.producer.init_transactions();
            }
            ProducerTransactionState::Uninitialized | ProducerTransactionState::Initializing => {}
            ProducerTransactionState::Ready => {
                if open.since.take().is_some() {
                    open.ending = None;
                    open.number += 1;
                }
                self.transaction = Some(open);
                return;
            }
            ProducerTransactionState::InTransaction => {
                let length = self.plan.workload.transaction.unwrap_or(Span::ZERO);
                let over = open.since.is_some_and(|since| since + length <= now.mono);
                if !over && !self.stopped {
                    return;
                }
                self.producer.commit_transaction();
                open.ending = Some((true, until));
            }
            ProducerTransactionState::AbortableError(_) => {
                self.producer.abort_transaction();
                open.ending = Some((false, until));
            }
            ProducerTransactionState::Committing | ProducerTransactionState::Aborting => {
                if open.ending.is_none_or(|(_, until)| until > now.mono) {
                    return;
                }
                self.producer.note_transaction_blocked(now, io);
                return self.replace_producer(now, io, ErrorCode::RequestTimedOut);
            }
            ProducerTransactionState::FatalError(error) => return self.replace_producer(now, io, error),
        }

        self.transaction = Some(open);
        self.producer.poll(now, io);
        self.report(io);
    }

    /// Replaces a failed producer with a new one, which fences it.
    fn replace_producer(&mut self, now: Now, io: &mut Io<'_>, error: ErrorCode) {
        io.trace(TraceEvent::ProducerReplaced { producer: self.number, error: errors::name(error) });
        self.producer.close(error, io);
        self.report(io);
        let producer = Producer::new(self.config.clone(), self.client_id.clone(), self.bootstrap.clone());
        self.producer = producer.expect("this config was already accepted");
        self.topic = self.producer.topic(&self.plan.workload.topic);
        let number = self.transaction.map_or(0, |open| open.number + 1);
        let initialize_at = now.mono + self.config.network.retry.initial;
        self.transaction = Some(Transaction { number, initialize_at, ..Transaction::default() });
        self.producer.poll(now, io);
    }
}
