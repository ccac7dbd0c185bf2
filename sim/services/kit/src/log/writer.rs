//! Writes records to a worker's topics, plainly or in transactions.

use std::collections::VecDeque;

use trial_client::network::{NetworkConfig, TopicSlot};
use trial_client::producer::{Producer, ProducerConfig, ProducerRecord, ProducerTransactionState, SendError};
use trial_node::{ConnId, Input, Io, Now, OpenError, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::Entry;
use crate::WorkerConfig;

/// Names a write of one or more records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct WriteId(pub u64);

pub(crate) type WriteResult = (WriteId, Result<(), ErrorCode>);

/// A producer that takes records at any time, and reports on each write as a whole.
#[derive(Clone, Debug)]
pub(crate) struct Writer {
    producer: Producer,
    unsent: VecDeque<(WriteId, TopicSlot, Entry)>,
    /// The number of unacknowledged records of each write.
    open: SortedMap<WriteId, usize>,
}

impl Writer {
    /// Makes a writer that retries for ever, one request at a time, so that records keep their order.
    pub fn plain(worker: &WorkerConfig) -> Result<Writer, OpenError> {
        let delivery_timeout = Span::from_millis(i32::MAX as u64);
        Writer::new(
            worker,
            ProducerConfig { idempotence: false, delivery_timeout, ..ProducerConfig::default() },
        )
    }

    /// Makes a writer that fences all earlier producers with this id.
    pub fn transactional(worker: &WorkerConfig, id: String) -> Result<Writer, OpenError> {
        let transactional_id = Some(StrBytes::from_string(id));
        let mut writer =
            Writer::new(worker, ProducerConfig { transactional_id, ..ProducerConfig::default() })?;
        writer.producer.init_transactions();
        Ok(writer)
    }

    fn new(worker: &WorkerConfig, config: ProducerConfig) -> Result<Writer, OpenError> {
        let network = NetworkConfig { max_in_flight: 1, ..worker.network()? };
        let config = ProducerConfig { network, linger: Span::ZERO, ..config };
        let bootstrap = worker.tasks.environment.cluster.bootstrap.clone();
        let producer = Producer::new(config, worker.client_id("writer"), bootstrap)?;
        Ok(Writer { producer, unsent: VecDeque::new(), open: SortedMap::new() })
    }

    /// Returns true once a transactional writer has fenced its predecessors, unless it is in a transaction.
    pub fn is_ready(&self) -> bool {
        self.producer.transaction_state() == Some(ProducerTransactionState::Ready)
    }

    /// Returns the error after which a transactional writer has to be replaced.
    pub fn failure(&self) -> Option<ErrorCode> {
        match self.producer.transaction_state()? {
            ProducerTransactionState::Uninitialized => Some(ErrorCode::TransactionalIdAuthorizationFailed),
            ProducerTransactionState::AbortableError(error) | ProducerTransactionState::FatalError(error) => {
                Some(error)
            }
            _ => None,
        }
    }

    pub fn is_idle(&self) -> bool {
        self.open.is_empty()
    }

    pub fn write(&mut self, id: WriteId, topic: &TopicName, entries: Vec<Entry>) {
        let topic = self.producer.topic(topic);
        self.open.insert(id, entries.len());
        self.unsent.extend(entries.into_iter().map(|entry| (id, topic, entry)));
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.producer.owns(conn)
    }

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
            results.extend(self.open.extract_if(.., |_, left| *left == 0).map(|(id, _)| (id, Ok(()))));
        }
    }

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
                partition: None,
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
            for id in report.tokens.iter().map(WriteId) {
                match (report.outcome, self.open.get_mut(&id)) {
                    (Ok(_), Some(left)) => *left -= 1,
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
