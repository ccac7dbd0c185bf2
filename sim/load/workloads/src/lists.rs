//! The list-append workload: each partition is a list, and each transaction reads all lists and appends to
//! some.

use std::sync::Arc;

use serde::Deserialize;
use trial_client::consumer::ConsumerConfig;
use trial_client::producer::ProducerConfig;
use trial_node::config::Value;
use trial_node::{ConnId, Content, Input, Io, Now, OpenError, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::TopicName;

use super::app::App;
use super::clients::ClientSet;
use super::config::{
    ClientConfig, HostedClients, Rate, Share, WorkloadConfig, check_percent, consumer_config, transactional,
};
use super::kind::{ClientContext, ConsumerRole, InvalidField, Kind, ProducerRole, topic_name};
use super::namespace::Namespace;
use super::schedule::{RateChange, Schedule, TransactionSchedule};
use super::source::{PollLoop, Source};
use super::transactor::Transactor;
use super::view::ClientView;
use super::writer::{OutputRecord, Writer};

/// The default `transactional.id` prefix.
const TRANSACTIONAL_ID: &str = "lists";

/// Clients that read and append to lists in transactions. Their hosts are `lists-0`, `lists-1`, and so on.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ListsEntry {
    /// The topic; each partition is one list.
    pub topic: String,
    /// The clients.
    #[serde(default)]
    #[cfg_attr(feature = "schemars", schemars(flatten))]
    pub clients: ClientSet,
    /// The total transaction rate across all clients, such as `"20/s"`.
    pub rate: String,
    /// Later rates, as in `[{ at = "20s", rate = "50/s" }]`. `"0/s"` is a pause.
    #[serde(default)]
    pub rate_changes: Vec<RateChange>,
    /// The percentage of transactions to abort on purpose.
    #[serde(default)]
    pub abort_percent: u8,
    /// Kafka consumer configs.
    #[serde(default)]
    pub consumer: SortedMap<String, Value>,
    /// Kafka producer configs.
    #[serde(default)]
    pub producer: SortedMap<String, Value>,
}

impl Kind for ListsEntry {
    fn topics(&self) -> Vec<&str> {
        vec![&self.topic]
    }

    fn producer(&self) -> Option<ProducerRole<'_>> {
        Some(ProducerRole { config: &self.producer, transactional_id: Some(TRANSACTIONAL_ID) })
    }

    fn consumer(&self) -> Option<ConsumerRole<'_>> {
        Some(ConsumerRole { config: &self.consumer, group: None, assigns: true, read_committed: true })
    }

    fn rate(&self) -> Option<&str> {
        Some(&self.rate)
    }

    fn rate_changes(&self) -> &[RateChange] {
        &self.rate_changes
    }

    fn transacts(&self) -> bool {
        true
    }

    fn move_to(&mut self, namespace: &Namespace) {
        namespace.begin_at_the_end(&self.topic, &mut self.consumer);
        namespace.move_topic(&mut self.topic);
        namespace.move_transactional_id(&mut self.producer, TRANSACTIONAL_ID);
    }

    fn config(&self, context: &ClientContext<'_>) -> Result<Arc<dyn WorkloadConfig>, InvalidField> {
        Ok(Arc::new(ListsWorkload {
            topic: topic_name(&self.topic),
            share: Share::one(context.first_producer, context.client, self.clients.count),
            first_consumer: context.first_consumer,
            rate: self.rate.parse()?,
            rate_changes: self.rate_changes.clone(),
            start_at: context.start_at,
            abort_percent: self.abort_percent,
            consumer: context.properties(&self.consumer),
            producer: context.properties(&self.producer),
        }))
    }
}

/// Reads and appends to lists in transactions.
///
/// Each transaction polls all partitions and appends 1 to 4 records to random ones. Half of those that commit
/// first wait for their writes and poll again. Each client has a producer and a consumer assigned to all
/// partitions. The consumer keeps reading after the last transaction.
///
/// Transactions are scheduled as in [`super::BankWorkload`].
#[derive(Clone, Debug)]
pub struct ListsWorkload {
    /// The topic; its partitions are the lists.
    pub topic: TopicName,
    /// The clients that this process hosts, numbered as producers.
    pub share: Share,
    /// The run-wide number of client 0's consumer.
    pub first_consumer: u32,
    /// The total transaction rate across all clients.
    pub rate: Rate,
    /// Later rates, in time order.
    pub rate_changes: Vec<RateChange>,
    /// The scheduled time of the first transaction.
    pub start_at: Time,
    /// The percentage of transactions to abort on purpose, 0 to 100.
    pub abort_percent: u8,
    /// Kafka consumer configs. `auto.offset.reset` defaults to `earliest`, and `isolation.level` to
    /// `read_committed`.
    pub consumer: SortedMap<String, String>,
    /// Kafka producer configs. Client `i` appends `-<i>` to the `transactional.id`, which defaults to
    /// `lists`.
    pub producer: SortedMap<String, String>,
}

impl WorkloadConfig for ListsWorkload {
    fn check(&self) -> Result<(), OpenError> {
        self.consumer_config()?;
        self.producer_config(0).map(drop)
    }

    fn clients(&self) -> HostedClients {
        HostedClients { first_consumer: Some(self.first_consumer), ..HostedClients::producers(self.share) }
    }

    fn open(
        &self,
        process: &ClientConfig,
        client: (u32, u32),
        from: Time,
        _io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        Ok(Box::new(Lists::new(process, self, client, from)?))
    }
}

impl ListsWorkload {
    pub(super) fn consumer_config(&self) -> Result<ConsumerConfig, OpenError> {
        self.share.check()?;
        self.rate.check()?;
        check_percent(self.abort_percent)?;
        let mut config = self.consumer.clone();
        config.entry("isolation.level".to_owned()).or_insert("read_committed".to_owned());
        consumer_config(config)
    }

    pub(super) fn producer_config(&self, index: u32) -> Result<ProducerConfig, OpenError> {
        transactional(&self.producer, TRANSACTIONAL_ID, index)
    }
}

/// The most records that a transaction appends.
const MAX_APPENDS: u64 = 4;

#[derive(Clone)]
pub(super) struct Lists {
    plan: ListsWorkload,
    turns: TransactionSchedule,
    source: Source,
    /// The number of partitions discovered so far.
    seen: usize,
    transactor: Transactor,
    /// Set while the open transaction waits for its writes.
    then: Option<AfterWrites>,
}

/// The way a transaction ends once its records are written.
#[derive(Clone, Copy, Debug)]
enum AfterWrites {
    /// Poll again, then commit. The transaction's own writes are in the log by now, but must not be visible.
    ReadAndCommit,
    Abort,
}

impl Lists {
    /// Creates client `index` of the workload, with run-wide producer number `number`.
    pub fn new(
        process: &ClientConfig,
        plan: &ListsWorkload,
        (index, number): (u32, u32),
        from: Time,
    ) -> Result<Lists, OpenError> {
        let writer = Writer::new(process, plan.producer_config(index)?, number, &plan.topic)?;
        let schedule = Schedule::new(plan.start_at, plan.rate, &plan.rate_changes, (index, plan.share.of));
        Ok(Lists {
            plan: plan.clone(),
            turns: TransactionSchedule::new(schedule, process.stop_at, from),
            source: Source::new(
                process,
                plan.consumer_config()?,
                PollLoop::default(),
                plan.first_consumer + index,
                &plan.topic,
            )?,
            seen: 0,
            transactor: Transactor::new(writer),
            then: None,
        })
    }
}

impl App for Lists {
    fn end_load_by(&mut self, end: Time) {
        self.turns.end_by(end);
    }

    fn postpone(&mut self, by: Span) {
        self.turns.postpone(by);
    }

    fn owns(&self, conn: ConnId) -> bool {
        self.source.owns(conn) || self.transactor.writer.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        let turn = if self.transactor.is_ready() { self.turns.next() } else { self.turns.end() };
        [self.transactor.poll_timeout(), self.source.poll_timeout(), turn].into_iter().flatten().min()
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        self.source.step_with(&mut self.transactor.writer, now, input, io);
        self.source.assign(now, |_| true, &mut self.seen);
        self.source.report(now, io);
        self.advance(now, io);
        self.turns.check_stop(now.mono);
        while self.transactor.is_ready()
            && let Some((number, intended)) = self.turns.take(now.mono)
        {
            self.transact(now, io, number, intended);
            self.advance(now, io);
        }
        if self.is_stopped() {
            // Read the final writes outside any transaction. No input follows for records that are already fetched.
            while self.source.read(now, io, &mut |_, _, _, _| {}) > 0 {}
        }
        self.source.poll(now, io);
        self.source.report(now, io);
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        self.is_stopped()
    }

    fn stop(&mut self, _now: Now) {
        // Start no more transactions.
        self.turns.stopped = true;
    }

    fn is_stopped(&self) -> bool {
        self.turns.stopped && self.transactor.is_idle()
    }

    fn show(&self, view: &mut ClientView) {
        view.producers.push(self.transactor.producer_view(self.turns.stopped));
        view.consumers.push(self.source.view(false));
    }
}

impl Lists {
    fn advance(&mut self, now: Now, io: &mut Io<'_>) {
        self.transactor.poll(now, io);
        if self.transactor.is_active()
            && self.transactor.writer.outstanding() == 0
            && let Some(then) = self.then.take()
        {
            if let AfterWrites::ReadAndCommit = then {
                self.source.read(now, io, &mut |_, _, _, _| {});
            }
            self.transactor.end(now, io, matches!(then, AfterWrites::ReadAndCommit));
            self.transactor.poll(now, io);
        }
    }

    fn transact(&mut self, now: Now, io: &mut Io<'_>, number: u64, intended: Time) {
        let abort = io.rng.chance(u64::from(self.plan.abort_percent), 100);
        self.transactor.begin(now, io, number, Some(self.source.number()));
        self.source.read(now, io, &mut |_, _, _, _| {});
        let partitions = self.transactor.writer.partitions().expect("the producer is ready") as u64;
        for nth in 0..io.rng.between(1, MAX_APPENDS) {
            let sequence = number * MAX_APPENDS + nth;
            let partition = io.rng.below(partitions) as i32;
            let value = sequence.to_be_bytes();
            let output = OutputRecord {
                sequence,
                intended,
                partition: Some(partition),
                key: None,
                value: Some(&value),
            };
            self.transactor.writer.send(now, io, output, Content::Append);
        }
        // Half of the transactions end at once, the others when their records are in the log.
        self.then = io.rng.chance(1, 2).then_some(if abort {
            AfterWrites::Abort
        } else {
            AfterWrites::ReadAndCommit
        });
        if self.then.is_none() {
            self.transactor.end(now, io, !abort);
        }
    }
}
