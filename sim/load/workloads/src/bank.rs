//! The bank workload: transfers money between accounts, one transaction per transfer.

use std::sync::Arc;

use serde::Deserialize;
use trial_client::producer::{ProducerConfig, partition_for_key};
use trial_client::properties::invalid;
use trial_node::config::Value;
use trial_node::{ConnId, Content, Input, Io, Now, OpenError, ProducerEpoch, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::TopicName;

use super::app::App;
use super::clients::ClientSet;
use super::config::{ClientConfig, HostedClients, Rate, Share, WorkloadConfig, check_percent, transactional};
use super::kind::{ClientContext, InvalidField, Kind, ProducerRole, topic_name};
use super::namespace::Namespace;
use super::schedule::{RateChange, Schedule, TransactionSchedule};
use super::transactor::Transactor;
use super::view::ClientView;
use super::writer::{OutputRecord, Writer};

/// The default `transactional.id` prefix.
const TRANSACTIONAL_ID: &str = "bank";

/// Clients that transfer money between accounts, writing two records per transaction. Their hosts are
/// `bank-0`, `bank-1`, and so on.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct BankEntry {
    /// The topic to write to.
    pub topic: String,
    /// The clients.
    #[serde(default)]
    #[cfg_attr(feature = "schemars", schemars(flatten))]
    pub clients: ClientSet,
    /// The number of accounts, at least 2.
    #[serde(default = "ten")]
    pub accounts: u32,
    /// The total transaction rate across all clients, such as `"20/s"`.
    pub rate: String,
    /// Later rates, as in `[{ at = "20s", rate = "50/s" }]`. `"0/s"` is a pause.
    #[serde(default)]
    pub rate_changes: Vec<RateChange>,
    /// The percentage of transactions to abort on purpose.
    #[serde(default)]
    pub abort_percent: u8,
    /// The producer epoch of each client's first transaction, up to 32766. The client uses up the earlier
    /// epochs first, with one InitProducerId each, as if it had been running for a while.
    #[serde(default)]
    pub first_epoch: i16,
    /// Kafka producer configs.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
}

fn ten() -> u32 {
    10
}

impl Kind for BankEntry {
    fn topics(&self) -> Vec<&str> {
        vec![&self.topic]
    }

    fn producer(&self) -> Option<ProducerRole<'_>> {
        Some(ProducerRole { config: &self.config, transactional_id: Some(TRANSACTIONAL_ID) })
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

    fn check(&self) -> Result<(), InvalidField> {
        if !(0..i16::MAX).contains(&self.first_epoch) {
            let what = format!("first_epoch = {}: must be from 0 to 32766", self.first_epoch);
            return Err(InvalidField { needle: "first_epoch", what });
        }
        Ok(())
    }

    fn check_topics(&self, partitions: &dyn Fn(&str) -> Option<u32>) -> Result<(), InvalidField> {
        if partitions(&self.topic).is_some_and(|count| count < 2) {
            let what = format!("{}: the bank workload needs a topic with at least 2 partitions", self.topic);
            return Err(InvalidField { needle: "topic", what });
        }
        Ok(())
    }

    fn move_to(&mut self, namespace: &Namespace) {
        namespace.move_topic(&mut self.topic);
        namespace.move_transactional_id(&mut self.config, TRANSACTIONAL_ID);
    }

    fn config(&self, context: &ClientContext<'_>) -> Result<Arc<dyn WorkloadConfig>, InvalidField> {
        Ok(Arc::new(BankWorkload {
            topic: topic_name(&self.topic),
            share: Share::one(context.first_producer, context.client, self.clients.count),
            accounts: self.accounts,
            rate: self.rate.parse()?,
            rate_changes: self.rate_changes.clone(),
            start_at: context.start_at,
            abort_percent: self.abort_percent,
            first_epoch: ProducerEpoch(self.first_epoch),
            config: context.properties(&self.config),
        }))
    }
}

/// Transfers money between accounts. Each transaction writes +x to one account and −x to an account in
/// another partition, so the topic should have at least two partitions. The key is the account number as 8
/// big-endian bytes.
///
/// Transaction `n` is scheduled for `start_at + n × per ÷ records`, as in [`ProduceWorkload`]. A client runs
/// one transaction at a time, so a slow one delays the next.
#[derive(Clone, Debug)]
pub struct BankWorkload {
    /// The topic.
    pub topic: TopicName,
    /// The producers that this process hosts.
    pub share: Share,
    /// The number of accounts, at least 2.
    pub accounts: u32,
    /// The total transaction rate across all producers.
    pub rate: Rate,
    /// Later rates, in time order.
    pub rate_changes: Vec<RateChange>,
    /// The scheduled time of the first transaction.
    pub start_at: Time,
    /// The percentage of transactions to abort on purpose, 0 to 100.
    pub abort_percent: u8,
    /// The producer epoch to reach before the first transaction.
    pub first_epoch: ProducerEpoch,
    /// Kafka producer configs. Client `i` appends `-<i>` to the `transactional.id`, which defaults to `bank`.
    pub config: SortedMap<String, String>,
}

impl WorkloadConfig for BankWorkload {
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
        Ok(Box::new(Bank::new(process, self, client, from)?))
    }
}

impl BankWorkload {
    pub(super) fn producer_config(&self, index: u32) -> Result<ProducerConfig, OpenError> {
        self.share.check()?;
        self.rate.check()?;
        check_percent(self.abort_percent)?;
        if self.accounts < 2 {
            return Err(invalid("accounts", "must be at least 2".to_owned()));
        }
        transactional(&self.config, TRANSACTIONAL_ID, index)
    }
}

#[derive(Clone)]
pub(super) struct Bank {
    plan: BankWorkload,
    turns: TransactionSchedule,
    transactor: Transactor,
    /// Abort the open transaction once its records are written.
    abort: bool,
    /// The first transaction's epoch, until it is reached. A process that restarts later has none.
    first_epoch: Option<ProducerEpoch>,
}

impl Bank {
    /// Creates client `index` of the workload, with run-wide producer number `number`.
    pub fn new(
        process: &ClientConfig,
        plan: &BankWorkload,
        (index, number): (u32, u32),
        from: Time,
    ) -> Result<Bank, OpenError> {
        let writer = Writer::new(process, plan.producer_config(index)?, number, &plan.topic)?;
        let schedule = Schedule::new(plan.start_at, plan.rate, &plan.rate_changes, (index, plan.share.of));
        Ok(Bank {
            plan: plan.clone(),
            turns: TransactionSchedule::new(schedule, process.stop_at, from),
            transactor: Transactor::new(writer),
            abort: false,
            first_epoch: (from <= plan.start_at).then_some(plan.first_epoch),
        })
    }
}

impl App for Bank {
    fn end_load_by(&mut self, end: Time) {
        self.turns.end_by(end);
    }

    fn postpone(&mut self, by: Span) {
        self.turns.postpone(by);
    }

    fn owns(&self, conn: ConnId) -> bool {
        self.transactor.writer.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        // A busy transactor wakes the client itself, so the next turn needs no timer.
        let turn = if self.transactor.is_ready() { self.turns.next() } else { self.turns.end() };
        self.transactor.poll_timeout().into_iter().chain(turn).min()
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        if let Some(input) = input {
            self.transactor.writer.handle(now, input, io);
        }
        self.advance(now, io);
        self.turns.check_stop(now.mono);
        while self.transactor.is_ready()
            && let Some((number, intended)) = self.turns.take(now.mono)
        {
            self.transfer(now, io, number, intended);
            self.advance(now, io);
        }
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
    }
}

impl Bank {
    fn advance(&mut self, now: Now, io: &mut Io<'_>) {
        self.transactor.poll(now, io);
        if self.first_epoch.is_some() && self.transactor.is_ready() {
            if self.transactor.writer.producer().epoch() < self.first_epoch {
                self.transactor.writer.producer_mut().bump_epoch();
                self.transactor.poll(now, io);
            } else {
                self.first_epoch = None;
            }
        }
        if self.abort && self.transactor.is_active() && self.transactor.writer.outstanding() == 0 {
            self.transactor.end(now, io, false);
            self.transactor.poll(now, io);
        }
    }

    fn transfer(&mut self, now: Now, io: &mut Io<'_>, number: u64, intended: Time) {
        let (from, to) = self.accounts(io);
        let amount = io.rng.between(1, 100) as i64;
        self.abort = io.rng.chance(u64::from(self.plan.abort_percent), 100);
        self.transactor.begin(now, io, number, None);
        for (nth, (account, amount)) in [(from, -amount), (to, amount)].into_iter().enumerate() {
            let output = OutputRecord {
                sequence: number * 2 + nth as u64,
                intended,
                partition: None,
                key: Some(&u64::from(account).to_be_bytes()),
                value: Some(&amount.to_be_bytes()),
            };
            self.transactor.writer.send(now, io, output, Content::Transfer { account, amount });
        }
        // Half of the aborts come after the records are in the log.
        if !self.abort || io.rng.chance(1, 2) {
            self.transactor.end(now, io, !self.abort);
        }
    }

    /// Picks two accounts, in different partitions if possible.
    fn accounts(&self, io: &mut Io<'_>) -> (u32, u32) {
        const TRIES: u32 = 64;
        let partitions = self.transactor.writer.partitions().expect("the producer is ready");
        let partition = |account: u32| partition_for_key(&u64::from(account).to_be_bytes(), partitions);
        let from = io.rng.below(u64::from(self.plan.accounts)) as u32;
        let mut draw = || {
            let other = io.rng.below(u64::from(self.plan.accounts) - 1) as u32;
            if other < from { other } else { other + 1 }
        };
        let mut to = draw();
        for _ in 0..TRIES {
            if partition(to) != partition(from) {
                break;
            }
            to = draw();
        }
        (from, to)
    }
}
