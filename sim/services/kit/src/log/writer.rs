//! Writes records to a service's topics, plainly or in transactions.

use std::collections::VecDeque;

use trial_client::network::{Holdup, TopicSlot};
use trial_client::producer::{Producer, ProducerRecord, ProducerTransactionState, SendError};
use trial_node::{ConnId, Input, Io, Now, Offset, Time};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, TopicName};

use super::Partitions;

/// A record to write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The key, by which the topic is compacted.
    pub key: String,
    /// The value, or `None` for a tombstone.
    pub value: Option<String>,
}

impl Entry {
    /// Makes a record that sets `key`.
    pub fn new(key: String, value: impl ToString) -> Entry {
        Entry { key, value: Some(value.to_string()) }
    }

    /// Makes a record that deletes `key`.
    pub fn tombstone(key: String) -> Entry {
        Entry { key, value: None }
    }
}

/// Names a write of one or more records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WriteId(pub u64);

/// The end of a write, with the offset of the record that was acknowledged last, or [`Offset::UNKNOWN`].
pub type WriteResult = (WriteId, Result<Offset, ErrorCode>);

/// A producer that takes records at any time, and reports on each write as a whole.
#[derive(Clone, Debug)]
pub struct LogWriter {
    producer: Producer,
    partitions: Partitions,
    unsent: VecDeque<(WriteId, TopicSlot, Entry)>,
    open: SortedMap<WriteId, OpenWrite>,
}

#[derive(Clone, Debug)]
struct OpenWrite {
    unacknowledged: usize,
    last_offset: Offset,
}

impl LogWriter {
    /// Makes a writer. A transactional producer first fences all earlier producers with its id.
    pub fn new(mut producer: Producer, partitions: Partitions) -> LogWriter {
        if producer.transaction_state().is_some() {
            producer.init_transactions();
        }
        LogWriter { producer, partitions, unsent: VecDeque::new(), open: SortedMap::new() }
    }

    /// Returns true once a transactional writer has fenced its predecessors, unless it is in a transaction.
    pub fn is_ready(&self) -> bool {
        self.producer.transaction_state() == Some(ProducerTransactionState::Ready)
    }

    /// Returns the error after which a transactional writer has to be replaced.
    pub fn failure(&self) -> Option<ErrorCode> {
        self.producer.transaction_failure()
    }

    pub(super) fn holdup(&self) -> Holdup {
        self.producer.holdup()
    }

    /// Returns true if all writes have ended.
    pub fn is_idle(&self) -> bool {
        self.open.is_empty()
    }

    /// Starts a write. No other open write may have this `id`.
    pub fn write(&mut self, id: WriteId, topic: &TopicName, entries: Vec<Entry>) {
        let topic = self.producer.topic(topic);
        self.open.insert(id, OpenWrite { unacknowledged: entries.len(), last_offset: Offset::UNKNOWN });
        self.unsent.extend(entries.into_iter().map(|entry| (id, topic, entry)));
    }

    /// Ends a write without a result. Records that the producer has taken may still arrive.
    pub(super) fn withdraw(&mut self, id: WriteId) {
        self.unsent.retain(|(other, ..)| *other != id);
        self.open.remove(&id);
    }

    /// Returns true if `conn` belongs to this writer.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.producer.owns(conn)
    }

    /// Takes an input of its own connections.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.producer.handle(now, input, io);
    }

    /// Sends what it can, and adds the writes that have ended to `results`.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>, results: &mut Vec<WriteResult>) {
        if self.is_ready() && !self.unsent.is_empty() {
            self.producer.begin_transaction();
        }
        let state = self.producer.transaction_state();
        if matches!(state, None | Some(ProducerTransactionState::InTransaction)) {
            self.send(now, io, results);
        }
        if self.producer.transaction_state() == Some(ProducerTransactionState::InTransaction)
            && self.unsent.is_empty()
        {
            self.producer.commit_transaction();
        }
        self.producer.poll(now, io);
        self.count_deliveries(results);

        if let Some(error) = self.failure() {
            self.fail_all(error, results);
        } else if state.is_none() || self.is_ready() {
            let done = self.open.extract_if(.., |_, write| write.unacknowledged == 0);
            results.extend(done.map(|(id, write)| (id, Ok(write.last_offset))));
        }
    }

    /// Returns the time at which [`LogWriter::poll`] must next be called.
    pub fn poll_timeout(&self) -> Option<Time> {
        self.producer.poll_timeout()
    }

    /// Closes the connections. Open writes fail, though they may have taken effect.
    pub fn close(mut self, io: &mut Io<'_>, results: &mut Vec<WriteResult>) {
        self.producer.close(ErrorCode::ProducerFenced, io);
        self.fail_all(ErrorCode::ProducerFenced, results);
    }

    fn send(&mut self, now: Now, io: &mut Io<'_>, results: &mut Vec<WriteResult>) {
        while let Some((id, topic, entry)) = self.unsent.front() {
            let record = ProducerRecord {
                timestamp: now.wall_ms,
                key: Some(entry.key.as_bytes()),
                value: entry.value.as_ref().map(String::as_bytes),
                partition: (self.partitions == Partitions::First).then_some(0),
                headers: &[],
                token: id.0,
            };
            match self.producer.send(now, io, *topic, &record) {
                Ok(()) => drop(self.unsent.pop_front()),
                Err(SendError::NoMetadata | SendError::BufferFull) => return,
                Err(SendError::Failed(error)) => {
                    let id = *id;
                    self.unsent.retain(|(other, ..)| *other != id);
                    results.extend(self.open.remove(&id).map(|_| (id, Err(error))));
                }
            }
        }
    }

    fn count_deliveries(&mut self, results: &mut Vec<WriteResult>) {
        for report in self.producer.deliveries() {
            for (place, id) in report.tokens.iter().map(WriteId).enumerate() {
                match (report.outcome, self.open.get_mut(&id)) {
                    (Ok(base), Some(write)) => {
                        write.unacknowledged -= 1;
                        write.last_offset = if base == Offset::UNKNOWN { base } else { base + place as i64 };
                    }
                    (Err(failure), Some(_)) => {
                        self.open.remove(&id);
                        results.push((id, Err(failure.error)));
                    }
                    (_, None) => {}
                }
            }
        }
    }

    fn fail_all(&mut self, error: ErrorCode, results: &mut Vec<WriteResult>) {
        self.unsent.clear();
        results.extend(std::mem::take(&mut self.open).into_keys().map(|id| (id, Err(error))));
    }
}
