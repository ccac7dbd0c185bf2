//! Notes what became of each record: who wrote it, which logs hold it, and which groups read it.

use trial_kit::follow::{Follower, Leader, LogEvent};
use trial_node::view::BrokerView;
use trial_node::{
    ClientEvent, Disk, GroupEvent, Offset, RecordId, Time, TopicPartition, TransactionEvent,
    TransactionOutcome,
};
use trial_sorted::SortedMap;

/// The index of a record in [`Ledger::records`].
pub(super) type RecordIndex = u32;
/// The index of a partition in [`Ledger::logs`].
pub(super) type LogIndex = u32;

/// The facts of one run, for all clusters.
#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    /// In the order in which they were sent.
    pub records: Vec<Record>,
    /// By their run-wide numbers.
    pub producers: SortedMap<u32, Producer>,
    pub logs: Vec<Log>,
    /// The groups to follow.
    pub groups: SortedMap<String, GroupHistory>,
    /// The group of each of their consumers.
    members: SortedMap<u32, String>,
    log_indexes: SortedMap<(usize, TopicPartition), LogIndex>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Record {
    pub producer: u32,
    pub intended: Time,
    ack: Option<Ack>,
    /// True while its transaction is not known to be committed.
    pub is_tentative: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Ack {
    pub at: Time,
    pub log: LogIndex,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Producer {
    pub host: String,
    pub topic: String,
    /// True for `acks=all`.
    pub is_durable: bool,
    pub failures: Vec<Failure>,
    by_sequence: Vec<Option<RecordIndex>>,
    /// The records of its open transaction.
    open: Option<Vec<RecordIndex>>,
}

/// Records that a producer gave up on.
#[derive(Clone, Copy, Debug)]
pub(super) struct Failure {
    pub at: Time,
    pub cluster: usize,
    pub log: Option<LogIndex>,
    pub records: u64,
}

/// The committed records of a partition.
#[derive(Clone, Debug)]
pub(super) struct Log {
    pub cluster: usize,
    pub partition: TopicPartition,
    pub entries: Vec<Stored>,
    /// True if a leader has lacked records that were committed.
    pub has_lost_records: bool,
    follower: Follower,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Stored {
    pub offset: Offset,
    /// The time at which it was committed.
    pub at: Time,
    pub record: RecordIndex,
    /// True if its transaction aborted, as that of an exactly-once mirror does in a crash.
    is_aborted: bool,
}

/// Everything that the consumers with one group id did, in order of time.
#[derive(Clone, Debug, Default)]
pub(super) struct GroupHistory {
    pub moves: Vec<Advance>,
    /// The host of each consumer.
    pub hosts: SortedMap<u32, String>,
}

/// A consumer read a record, or its position was set.
#[derive(Clone, Copy, Debug)]
pub(super) struct Advance {
    pub at: Time,
    pub consumer: u32,
    pub log: LogIndex,
    /// The position afterwards.
    pub to: Offset,
    pub record: Option<RecordIndex>,
}

impl Record {
    /// Returns its acknowledgement, unless its transaction did not commit.
    pub fn ack(&self) -> Option<Ack> {
        self.ack.filter(|_| !self.is_tentative)
    }
}

impl Ledger {
    pub fn new(groups: impl Iterator<Item = String>) -> Ledger {
        Ledger { groups: groups.map(|group| (group, GroupHistory::default())).collect(), ..Ledger::default() }
    }

    pub fn log(&self, index: LogIndex) -> &Log {
        &self.logs[index as usize]
    }

    pub fn client_event(&mut self, cluster: usize, at: Time, host: &str, event: &ClientEvent) {
        match event {
            ClientEvent::SendInvoked { id, topic, intended, acks, .. } => {
                let index = self.records.len() as RecordIndex;
                let producer = self.producers.entry(id.producer).or_default();
                if producer.host.is_empty() {
                    (producer.host, producer.topic) = (host.to_owned(), topic.to_string());
                    producer.is_durable = *acks == -1;
                }

                let sequence = id.sequence as usize;
                producer.by_sequence.resize(producer.by_sequence.len().max(sequence + 1), None);
                producer.by_sequence[sequence] = Some(index);
                let is_tentative = producer.open.as_mut().map(|open| open.push(index)).is_some();
                self.records.push(Record {
                    producer: id.producer,
                    intended: *intended,
                    ack: None,
                    is_tentative,
                });
            }
            ClientEvent::SendAcked { producer, sequences, tp, .. } => {
                let log = self.log_index(cluster, tp);
                for &sequence in sequences {
                    if let Some(index) = find(&self.producers, RecordId { producer: *producer, sequence }) {
                        self.records[index as usize].ack = Some(Ack { at, log });
                    }
                }
            }
            ClientEvent::SendFailed { producer, sequences, tp, .. } => {
                let log = tp.as_ref().map(|tp| self.log_index(cluster, tp));
                let failure = Failure { at, cluster, log, records: sequences.len() as u64 };
                self.producers.entry(*producer).or_default().failures.push(failure);
            }
            ClientEvent::Transaction(event) => self.transaction_event(event),

            ClientEvent::Group(GroupEvent::Assigned { consumer, group, .. }) => {
                if let Some(history) = self.groups.get_mut(group.as_str()) {
                    history.hosts.insert(*consumer, host.to_owned());
                    self.members.insert(*consumer, group.to_string());
                }
            }
            ClientEvent::PositionReset { consumer, tp, to, .. } => {
                let log = self.log_index(cluster, tp);
                if let Some(history) = self.members.get(consumer).and_then(|it| self.groups.get_mut(it)) {
                    history.moves.push(Advance { at, consumer: *consumer, log, to: *to, record: None });
                }
            }
            ClientEvent::Polled { consumer, tp, records } => {
                let log = self.log_index(cluster, tp);
                let Some(history) = self.members.get(consumer).and_then(|it| self.groups.get_mut(it)) else {
                    return;
                };
                // The id of a copied record may be hidden from the history.
                let stored = |offset| self.logs[log as usize].record_at(offset);
                history.moves.extend(records.iter().map(|it| {
                    let record = it.id.and_then(|id| find(&self.producers, id)).or_else(|| stored(it.offset));
                    Advance { at, consumer: *consumer, log, to: it.offset + 1, record }
                }));
            }
            ClientEvent::Group(_) | ClientEvent::ClientStarted { .. } => {}
        }
    }

    fn transaction_event(&mut self, event: &TransactionEvent) {
        match event {
            TransactionEvent::Begun { id, .. } => {
                self.producers.entry(id.producer).or_default().open = Some(Vec::new());
            }
            TransactionEvent::Ended { id, outcome: TransactionOutcome::Committed } => {
                let open = self.producers.get_mut(&id.producer).and_then(|it| it.open.take());
                open.into_iter()
                    .flatten()
                    .for_each(|index| self.records[index as usize].is_tentative = false);
            }
            TransactionEvent::Ending { .. } | TransactionEvent::Ended { .. } => {}
        }
    }

    /// Reads what a broker has just committed as a leader, in the topics that `is_followed` accepts.
    pub fn read_logs(
        &mut self,
        (cluster, at): (usize, Time),
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
        is_followed: impl Fn(&str) -> bool,
    ) {
        for &id in broker.changed_replicas() {
            if let Some(leader) = Leader::of(broker, id).filter(|it| is_followed(it.replica.topic.as_str())) {
                let partition =
                    TopicPartition { topic: leader.replica.topic.clone(), partition: id.partition };
                let index = self.log_index(cluster, &partition);
                self.logs[index as usize].read(at, &leader, disk, &self.producers);
            }
        }
    }

    fn log_index(&mut self, cluster: usize, partition: &TopicPartition) -> LogIndex {
        *self.log_indexes.entry((cluster, partition.clone())).or_insert_with(|| {
            self.logs.push(Log {
                cluster,
                partition: partition.clone(),
                entries: Vec::new(),
                has_lost_records: false,
                follower: Follower::default(),
            });
            self.logs.len() as LogIndex - 1
        })
    }
}

impl Log {
    pub fn topic(&self) -> &str {
        self.partition.topic.as_str()
    }

    /// Lists the entries that no transaction has taken back.
    pub fn kept(&self) -> impl Iterator<Item = &Stored> {
        self.entries.iter().filter(|it| !it.is_aborted)
    }

    /// Notes the new records that workloads have sent.
    fn read(
        &mut self,
        at: Time,
        leader: &Leader<'_>,
        disk: &mut dyn Disk,
        producers: &SortedMap<u32, Producer>,
    ) {
        self.follower.read(leader, disk, &mut |event| match event {
            LogEvent::Record(seen) => {
                if let Some(record) = seen.id.and_then(|id| find(producers, id)) {
                    self.entries.push(Stored { offset: seen.offset, at, record, is_aborted: false });
                }
            }
            LogEvent::Decided { offset, is_commit } => {
                if let Ok(place) = self.entries.binary_search_by_key(&offset, |it| it.offset) {
                    self.entries[place].is_aborted = !is_commit;
                }
            }
            LogEvent::Truncated(end) => {
                self.has_lost_records = true;
                self.entries.retain(|it| it.offset < end);
            }
            LogEvent::Recreated => self.has_lost_records |= !std::mem::take(&mut self.entries).is_empty(),
        });
    }

    fn record_at(&self, offset: Offset) -> Option<RecordIndex> {
        let place = self.entries.binary_search_by_key(&offset, |it| it.offset).ok()?;
        Some(self.entries[place].record)
    }
}

fn find(producers: &SortedMap<u32, Producer>, id: RecordId) -> Option<RecordIndex> {
    *producers.get(&id.producer)?.by_sequence.get(usize::try_from(id.sequence).ok()?)?
}
