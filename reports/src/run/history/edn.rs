//! Exports the history in the format of Jepsen's Kafka workload (`jepsen.tests.kafka`), for its checker or
//! for Elle.
//!
//! An operation is a pair of maps from one process: `:invoke`, then `:ok`, `:fail` or `:info`. `:f` is
//! `:send`, `:poll`, `:txn` or `:assign`. The value is a vector of `[:send k [offset v]]` and `[:poll {k
//! [[offset v] …]}]`. Each key stands for a partition, listed in comments at the top of the file.
//!
//! Differences from a Jepsen run:
//! - A producer has many records in flight, but a Jepsen process has only one operation. So each
//!   non-transactional send uses any idle process.
//! - A record that was neither acknowledged nor read has no known partition. It cannot be part of an anomaly,
//!   so it is omitted.
//! - Changes to a group member's assignment appear as `:assign`, and so do position jumps. A consumer that
//!   reads inside transactions uses the producer's process; its changes during a transaction appear after
//!   that transaction.
//! - `read_uncommitted` consumers of transactional records are omitted. Jepsen's workload assumes
//!   `isolation.level=read_committed` and would report their reads as anomalies.
//!
//! Each line is a map `{:index, :time, :process, :type, :f, :value}`, with `:time` in simulated ns. Each `v` is unique:
//! producer × 2^40 + sequence. A process is never reused after `:info`. Offset commits are omitted, because Jepsen's
//! workload has none.

use std::fmt::Write as _;

use trial_node::{
    ClientEvent, GroupEvent, Offset, PolledRecord, RecordId, Time, TopicPartition, TransactionEvent,
    TransactionId, TransactionOutcome,
};
use trial_sorted::{SortedMap, SortedSet};

/// Renders the history as EDN, one map per line. `read_uncommitted` lists the consumers with that
/// `isolation.level`.
pub fn history_edn(history: &[(Time, ClientEvent)], read_uncommitted: &SortedSet<u32>) -> String {
    let known = HistoryIndex::of(history, read_uncommitted);
    let mut writer = Writer::new(&known);
    for (at, event) in history {
        writer.event(*at, event);
    }
    let end = history.last().map_or(Time::ZERO, |(at, _)| *at);
    writer.finish(end);
    let mut text = String::new();
    for (tp, key) in &known.keys {
        writeln!(text, "; key {key} is {tp}").expect("writing to a String cannot fail");
    }
    for consumer in &known.left_out {
        writeln!(text, "; consumer {consumer} is omitted: it reads uncommitted records")
            .expect("writing to a String cannot fail");
    }
    for (index, op) in writer.ops.iter().enumerate() {
        op.write(index, &mut text);
    }
    text
}

/// Lookup tables built from the complete history.
struct HistoryIndex {
    keys: SortedMap<TopicPartition, u32>,
    records: SortedMap<RecordId, RecordLocation>,
    /// Maps each consumer that reads inside transactions to the transactions' producer.
    transactors: SortedMap<u32, u32>,
    /// Consumers omitted because they read transactional records with `read_uncommitted`.
    left_out: SortedSet<u32>,
}

/// A record's partition key and offset.
#[derive(Clone, Copy)]
struct RecordLocation {
    key: u32,
    offset: Option<Offset>,
}

impl HistoryIndex {
    fn of(history: &[(Time, ClientEvent)], read_uncommitted: &SortedSet<u32>) -> HistoryIndex {
        let mut partitions = SortedSet::new();
        let mut transactors = SortedMap::new();
        let mut open = SortedSet::new();
        let mut transactional = SortedSet::new();
        for (_, event) in history {
            match event {
                ClientEvent::Transaction(TransactionEvent::Begun { id, consumer }) => {
                    open.insert(id.producer);
                    transactors.extend(consumer.map(|consumer| (consumer, id.producer)));
                }
                ClientEvent::Transaction(TransactionEvent::Ended { id, .. }) => {
                    open.remove(&id.producer);
                }
                ClientEvent::SendInvoked { id, .. } if open.contains(&id.producer) => {
                    transactional.insert(*id);
                }
                ClientEvent::SendAcked { tp, .. }
                | ClientEvent::Polled { tp, .. }
                | ClientEvent::PositionReset { tp, .. } => {
                    partitions.insert(tp);
                }
                ClientEvent::Group(GroupEvent::Assigned { partitions: assigned, .. }) => {
                    partitions.extend(assigned);
                }
                _ => {}
            }
        }

        // A key is a partition's rank among all of them, so records are located in a second pass.
        let keys: SortedMap<TopicPartition, u32> = partitions.into_iter().cloned().zip(0..).collect();
        let mut records = SortedMap::new();
        let mut left_out = SortedSet::new();
        for (_, event) in history {
            match event {
                ClientEvent::SendAcked { producer, sequences, tp, base_offset } => {
                    for (nth, &sequence) in (0..).zip(sequences) {
                        let offset = (*base_offset != Offset::UNKNOWN).then(|| *base_offset + nth);
                        let id = RecordId { producer: *producer, sequence };
                        records.insert(id, RecordLocation { key: keys[tp], offset });
                    }
                }
                ClientEvent::Polled { consumer, tp, records: polled } => {
                    let hidden =
                        |record: &PolledRecord| record.id.is_some_and(|id| transactional.contains(&id));
                    if read_uncommitted.contains(consumer) && polled.iter().any(hidden) {
                        left_out.insert(*consumer);
                    }
                    for record in polled {
                        if let Some(id) = record.id {
                            records.entry(id).or_insert(RecordLocation { key: keys[tp], offset: None });
                        }
                    }
                }
                _ => {}
            }
        }

        HistoryIndex { keys, records, transactors, left_out }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Invoke,
    Ok,
    Fail,
    Info,
}

#[derive(Clone)]
enum MicroOp {
    Send { key: u32, value: u64, offset: Option<Offset> },
    Poll { key: u32, records: Vec<(Offset, u64)> },
}

enum Value {
    MicroOp(Vec<MicroOp>),
    Keys(Vec<u32>),
}

struct Op {
    process: u32,
    kind: Kind,
    f: &'static str,
    at: Time,
    value: Value,
}

impl Op {
    fn write(&self, index: usize, out: &mut String) {
        let kind = match self.kind {
            Kind::Invoke => "invoke",
            Kind::Ok => "ok",
            Kind::Fail => "fail",
            Kind::Info => "info",
        };
        let Op { process, f, .. } = self;
        let at = self.at.0;
        write!(out, "{{:index {index}, :time {at}, :process {process}, :type :{kind}, :f :{f}, :value [")
            .expect("writing to a String cannot fail");
        match &self.value {
            Value::Keys(keys) => {
                let keys: Vec<String> = keys.iter().map(u32::to_string).collect();
                out.push_str(&keys.join(" "));
            }
            Value::MicroOp(micros) => {
                for (nth, micro) in micros.iter().enumerate() {
                    out.push_str(if nth == 0 { "" } else { " " });
                    micro.write(self.kind, out);
                }
            }
        }
        out.push_str("]}\n");
    }
}

impl MicroOp {
    fn write(&self, kind: Kind, out: &mut String) {
        let written = match self {
            MicroOp::Send { key, value, .. } if kind == Kind::Invoke => write!(out, "[:send {key} {value}]"),
            MicroOp::Send { key, value, offset: Some(offset) } => {
                write!(out, "[:send {key} [{offset} {value}]]")
            }
            MicroOp::Send { key, value, offset: None } => write!(out, "[:send {key} [nil {value}]]"),
            MicroOp::Poll { .. } if kind == Kind::Invoke => write!(out, "[:poll]"),
            MicroOp::Poll { key, records } => {
                let records: Vec<String> = records.iter().map(|(o, v)| format!("[{o} {v}]")).collect();
                write!(out, "[:poll {{{key} [{}]}}]", records.join(" "))
            }
        };
        written.expect("writing to a String cannot fail");
    }
}

/// A client that performs one operation at a time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Actor {
    Consumer(u32),
    Producer(u32),
}

/// A transaction in progress.
struct OpenTransaction {
    invoked: usize,
    process: u32,
    consumer: Option<u32>,
    micros: Vec<MicroOp>,
    /// Polls made while the transaction was committing.
    late: Vec<MicroOp>,
    committing: bool,
}

struct Writer<'a> {
    known: &'a HistoryIndex,
    ops: Vec<Op>,
    processes: SortedMap<Actor, u32>,
    /// Idle processes, available for sends.
    free: SortedSet<u32>,
    next_process: u32,
    /// In-flight sends and their processes.
    sends: SortedMap<RecordId, u32>,
    open: SortedMap<u32, (TransactionId, OpenTransaction)>,
    assigned: SortedMap<u32, SortedSet<u32>>,
    /// Consumer assignment changes held back until the transaction ends, by producer.
    deferred: SortedMap<u32, Vec<Vec<u32>>>,
}

/// Packs a record id into a unique value that fits a Clojure long.
fn value(id: RecordId) -> u64 {
    (u64::from(id.producer) << 40) | (id.sequence & ((1 << 40) - 1))
}

impl<'a> Writer<'a> {
    fn new(known: &'a HistoryIndex) -> Writer<'a> {
        Writer {
            known,
            ops: Vec::new(),
            processes: SortedMap::new(),
            free: SortedSet::new(),
            next_process: 0,
            sends: SortedMap::new(),
            open: SortedMap::new(),
            assigned: SortedMap::new(),
            deferred: SortedMap::new(),
        }
    }

    fn event(&mut self, at: Time, event: &ClientEvent) {
        match event {
            ClientEvent::SendInvoked { id, .. } => self.send(at, *id),
            ClientEvent::SendAcked { producer, sequences, .. } => {
                self.sent(at, *producer, sequences, Kind::Ok);
            }
            ClientEvent::SendFailed { producer, sequences, ambiguous, .. } => {
                self.sent(at, *producer, sequences, if *ambiguous { Kind::Info } else { Kind::Fail });
            }
            ClientEvent::Polled { consumer, .. } if self.known.left_out.contains(consumer) => {}
            ClientEvent::Polled { consumer, tp, records } => {
                let values = records.iter().filter_map(|r| r.id.map(|id| (r.offset, value(id))));
                let poll = MicroOp::Poll { key: self.known.keys[tp], records: values.collect() };
                match self.open.values_mut().find(|(_, open)| open.consumer == Some(*consumer)) {
                    Some((_, open)) if !open.committing => open.micros.push(poll),
                    // The process is busy committing.
                    Some((_, open)) => open.late.push(poll),
                    None => self.instant_op(at, self.actor(*consumer), "poll", &|| {
                        Value::MicroOp(vec![poll.clone()])
                    }),
                }
            }
            ClientEvent::PositionReset { consumer, tp, from, .. } => {
                let key = self.known.keys[tp];
                if *from != Offset::UNKNOWN {
                    self.assign(at, *consumer, |keys| keys.remove(&key));
                }
                self.assign(at, *consumer, |keys| keys.insert(key));
            }
            ClientEvent::ClientStarted { consumers, first, count } => {
                for number in *first..*first + *count {
                    if *consumers {
                        self.assign(at, number, |keys| !std::mem::take(keys).is_empty());
                        self.processes.remove(&Actor::Consumer(number));
                    } else {
                        self.restarted(at, number);
                    }
                }
            }
            ClientEvent::Transaction(event) => self.transaction(at, event),
            ClientEvent::Group(event) => {
                let keys = |partitions: &[TopicPartition]| -> Vec<u32> {
                    partitions.iter().filter_map(|tp| self.known.keys.get(tp).copied()).collect()
                };
                match event {
                    GroupEvent::Assigned { consumer, partitions, .. } => {
                        let new = keys(partitions);
                        self.assign(at, *consumer, |keys| {
                            new.iter().fold(false, |any, k| keys.insert(*k) | any)
                        });
                    }
                    GroupEvent::Revoked { consumer, partitions }
                    | GroupEvent::Lost { consumer, partitions } => {
                        let old = keys(partitions);
                        self.assign(at, *consumer, |keys| {
                            old.iter().fold(false, |any, k| keys.remove(k) | any)
                        });
                    }
                    GroupEvent::CommitInvoked { .. }
                    | GroupEvent::CommitAcked { .. }
                    | GroupEvent::CommitFailed { .. } => {}
                }
            }
        }
    }

    fn transaction(&mut self, at: Time, event: &TransactionEvent) {
        match event {
            TransactionEvent::Begun { id, consumer } => {
                let process = self.process(Actor::Producer(id.producer));
                let invoked = self.ops.len();
                self.ops.push(Op {
                    process,
                    kind: Kind::Invoke,
                    f: "txn",
                    at,
                    value: Value::MicroOp(vec![]),
                });

                let open = OpenTransaction {
                    invoked,
                    process,
                    consumer: *consumer,
                    micros: Vec::new(),
                    late: Vec::new(),
                    committing: false,
                };
                self.open.insert(id.producer, (*id, open));
            }
            TransactionEvent::Ending { id, commit } => {
                if let Some((_, open)) = self.open.get_mut(&id.producer) {
                    open.committing = *commit;
                }
            }
            TransactionEvent::Ended { id, outcome } => {
                let kind = match outcome {
                    TransactionOutcome::Committed => Kind::Ok,
                    TransactionOutcome::Aborted => Kind::Fail,
                    TransactionOutcome::Unknown { .. } => Kind::Info,
                };
                self.end(at, id.producer, kind);
            }
        }
    }

    /// Completes a producer's open transaction.
    fn end(&mut self, at: Time, producer: u32, kind: Kind) {
        let Some((_, open)) = self.open.remove(&producer) else { return };
        let polled = |micro: &MicroOp| match micro {
            MicroOp::Poll { key, .. } => Some(*key),
            MicroOp::Send { .. } => None,
        };
        let polled: SortedSet<u32> = open.micros.iter().filter_map(polled).collect();
        self.ops[open.invoked].value = Value::MicroOp(open.micros.clone());
        self.ops.push(Op { process: open.process, kind, f: "txn", at, value: Value::MicroOp(open.micros) });
        if kind == Kind::Info {
            self.processes.remove(&Actor::Producer(producer));
        }
        if let Some(consumer) = open.consumer.filter(|_| kind == Kind::Fail) {
            self.reassign_polled(at, consumer, &polled);
        }
        for keys in self.deferred.remove(&producer).unwrap_or_default() {
            self.instant_op(at, Actor::Producer(producer), "assign", &|| Value::Keys(keys.clone()));
        }
        for poll in open.late {
            self.instant_op(at, Actor::Producer(producer), "poll", &|| Value::MicroOp(vec![poll.clone()]));
        }
    }

    /// Reassigns the partitions polled in a failed transaction. Jepsen expects a consumer to rewind after a
    /// failure, but ours keep their position.
    fn reassign_polled(&mut self, at: Time, consumer: u32, polled: &SortedSet<u32>) {
        self.assign(at, consumer, |keys| {
            let before = keys.len();
            keys.retain(|key| !polled.contains(key));
            keys.len() < before
        });
        self.assign(at, consumer, |keys| {
            keys.extend(polled);
            !polled.is_empty()
        });
    }

    fn send(&mut self, at: Time, id: RecordId) {
        let Some(place) = self.known.records.get(&id) else { return };
        let micro = MicroOp::Send { key: place.key, value: value(id), offset: place.offset };
        if let Some((_, open)) = self.open.get_mut(&id.producer) {
            open.micros.push(micro);
            return;
        }
        let process = self.free.pop_first().unwrap_or_else(|| self.new_process());
        self.ops.push(Op { process, kind: Kind::Invoke, f: "send", at, value: Value::MicroOp(vec![micro]) });
        self.sends.insert(id, process);
    }

    fn sent(&mut self, at: Time, producer: u32, sequences: &[u64], kind: Kind) {
        for &sequence in sequences {
            let id = RecordId { producer, sequence };
            // Transactional sends complete with their transaction.
            let Some(process) = self.sends.remove(&id) else { continue };
            let place = self.known.records[&id];
            let offset = place.offset.filter(|_| kind == Kind::Ok);
            let value = Value::MicroOp(vec![MicroOp::Send { key: place.key, value: value(id), offset }]);
            self.ops.push(Op { process, kind, f: "send", at, value });
            // Jepsen never reuses a process after an indeterminate operation.
            if kind != Kind::Info {
                self.free.insert(process);
            }
        }
    }

    /// Writes an operation that completes instantly.
    fn instant_op(&mut self, at: Time, actor: Actor, f: &'static str, value: &dyn Fn() -> Value) {
        let process = self.process(actor);
        self.ops.push(Op { process, kind: Kind::Invoke, f, at, value: value() });
        self.ops.push(Op { process, kind: Kind::Ok, f, at, value: value() });
    }

    fn assign(&mut self, at: Time, consumer: u32, change: impl FnOnce(&mut SortedSet<u32>) -> bool) {
        if self.known.left_out.contains(&consumer) {
            return;
        }
        let keys = self.assigned.entry(consumer).or_default();
        if !change(keys) {
            return;
        }
        let keys: Vec<u32> = keys.iter().copied().collect();
        match self.actor(consumer) {
            Actor::Producer(producer) if self.open.contains_key(&producer) => {
                self.deferred.entry(producer).or_default().push(keys);
            }
            actor => self.instant_op(at, actor, "assign", &|| Value::Keys(keys.clone())),
        }
    }

    /// Returns the actor for a consumer's operations. Polls and assignments must share a process, or Jepsen
    /// cannot account for offset jumps.
    fn actor(&self, consumer: u32) -> Actor {
        self.known.transactors.get(&consumer).map_or(Actor::Consumer(consumer), |p| Actor::Producer(*p))
    }

    /// Handles a producer restart. In-flight sends and commits become indeterminate; a transaction that was
    /// not yet committing fails.
    fn restarted(&mut self, at: Time, producer: u32) {
        let committing = self.open.get(&producer).is_some_and(|(_, open)| open.committing);
        self.end(at, producer, if committing { Kind::Info } else { Kind::Fail });
        self.processes.remove(&Actor::Producer(producer));
        let first = RecordId { producer, sequence: 0 };
        let last = RecordId { producer, sequence: u64::MAX };
        let lost: Vec<u64> = self.sends.range(first..=last).map(|(id, _)| id.sequence).collect();
        self.sent(at, producer, &lost, Kind::Info);
    }

    fn finish(&mut self, at: Time) {
        let producers: SortedSet<u32> =
            self.open.keys().copied().chain(self.sends.keys().map(|id| id.producer)).collect();
        for producer in producers {
            self.restarted(at, producer);
        }
    }

    fn process(&mut self, actor: Actor) -> u32 {
        if let Some(process) = self.processes.get(&actor) {
            return *process;
        }
        let process = self.new_process();
        self.processes.insert(actor, process);
        process
    }

    fn new_process(&mut self) -> u32 {
        self.next_process += 1;
        self.next_process - 1
    }
}
