//! Writes the records and offsets of an exactly-once source in transactions (KIP-618).

use trial_client::network::TopicSlot;
use trial_client::producer::{Producer, ProducerRecord, ProducerTransactionState as State, SendError};
use trial_connect_api::{Acknowledged, ConnectError, SourceOffsets, SourceRecord};
use trial_node::{Io, Now, Time};
use trial_wire::{ErrorCode, TopicName};

use crate::task::TaskFigures;
use crate::task::config::{Boundary, Setup, SourceSettings};
use crate::task::failure::kafka_error;
use crate::task::schedule::Schedule;

/// The token of the records that hold offsets. No record of the source has it.
pub(super) const OFFSET_TOKEN: u64 = 1 << 63;

/// The open transaction of a task.
#[derive(Clone, Debug)]
pub(super) struct Transactions {
    pub offsets_topic: TopicName,
    slot: TopicSlot,
    connector: String,
    boundary: Boundary,
    schedule: Schedule,
    offsets: SourceOffsets,
    /// The acknowledgements that the source gets after the commit.
    held: Vec<Acknowledged>,
    commit: Option<Commit>,
}

/// A transaction that takes no more records.
#[derive(Clone, Copy, Debug)]
struct Commit {
    since: Time,
    /// The number of offsets that the producer has taken.
    offsets_sent: usize,
}

impl Transactions {
    pub fn new(setup: &Setup, source: &SourceSettings, producer: &mut Producer, now: Now) -> Transactions {
        let offsets_topic = TopicName(setup.worker.offsets_topic.clone().into());
        Transactions {
            slot: producer.topic(&offsets_topic),
            offsets_topic,
            connector: setup.id.connector.clone(),
            boundary: source.boundary,
            schedule: Schedule::new(source.boundary_interval, now.mono),
            offsets: SourceOffsets::new(),
            held: Vec::new(),
            commit: None,
        }
    }

    pub fn is_committing(&self) -> bool {
        self.commit.is_some()
    }

    /// Returns true if no record waits for a commit.
    pub fn is_empty(&self) -> bool {
        self.offsets.is_empty() && self.held.is_empty()
    }

    pub fn hold(&mut self, acknowledged: Acknowledged) {
        self.held.push(acknowledged);
    }

    /// Notes a record that the producer has taken, or that was dropped.
    pub fn record_done(&mut self, now: Now, record: &SourceRecord, was_sent: bool) {
        if was_sent {
            self.offsets.insert(record.source_partition.clone(), record.source_offset.clone());
        }
        if self.boundary == Boundary::Connector && record.ends_transaction {
            self.end(now);
        }
    }

    /// Notes that no record of the last poll is left.
    pub fn between_batches(&mut self, now: Now) {
        let is_due = self.schedule.advance(now.mono);
        if self.boundary == Boundary::Poll || (self.boundary == Boundary::Interval && is_due) {
            self.end(now);
        }
    }

    /// Commits before a pause or a stop, unless only the connector may.
    pub fn end_early(&mut self, now: Now) {
        if self.boundary != Boundary::Connector {
            self.end(now);
        }
    }

    fn end(&mut self, now: Now) {
        if !self.is_empty() {
            self.commit.get_or_insert(Commit { since: now.mono, offsets_sent: 0 });
        }
    }

    /// Goes on with the commit. Returns the records and offsets of the transaction once it is committed.
    pub fn advance(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        producer: &mut Producer,
        figures: &mut TaskFigures,
    ) -> Result<Option<(Vec<Acknowledged>, SourceOffsets)>, ConnectError> {
        let Some(commit) = self.commit else { return check(producer).map(|()| None) };
        let sent = check(producer).and_then(|()| self.send_offsets(now, io, producer));
        sent.inspect_err(|_| figures.commit_failures += 1)?;

        if producer.transaction_state() != Some(State::Ready) {
            return Ok(None);
        }
        self.commit = None;
        figures.count_commit(now.mono.since(commit.since));
        figures.transactions += u64::from(!self.offsets.is_empty());
        Ok(Some((std::mem::take(&mut self.held), std::mem::take(&mut self.offsets))))
    }

    fn send_offsets(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        producer: &mut Producer,
    ) -> Result<(), ConnectError> {
        let (Some(commit), Some(State::InTransaction)) = (&mut self.commit, producer.transaction_state())
        else {
            return Ok(());
        };

        for (partition, offset) in self.offsets.iter().skip(commit.offsets_sent) {
            let (key, value) = (partition.key(&self.connector), offset.to_string());
            let record = ProducerRecord {
                timestamp: now.wall_ms,
                key: Some(key.as_bytes()),
                value: Some(value.as_bytes()),
                partition: None,
                headers: &[],
                token: OFFSET_TOKEN,
            };
            match producer.send(now, io, self.slot, &record) {
                Ok(()) => commit.offsets_sent += 1,
                Err(SendError::NoMetadata | SendError::BufferFull) => return Ok(()),
                Err(SendError::Failed(error)) => return Err(kafka_error("write the offsets", error)),
            }
        }
        producer.commit_transaction();
        Ok(())
    }

    /// Returns the end of the interval, if a transaction waits for it.
    pub fn next_boundary(&self) -> Option<Time> {
        let waits = self.boundary == Boundary::Interval && !self.is_empty() && !self.is_committing();
        waits.then(|| self.schedule.next())
    }
}

/// Fails if the producer cannot commit any more.
pub(super) fn check(producer: &Producer) -> Result<(), ConnectError> {
    match producer.transaction_state() {
        Some(State::AbortableError(error) | State::FatalError(error)) => Err(transaction_error(error)),
        Some(State::Uninitialized) => Err(transaction_error(ErrorCode::TransactionalIdAuthorizationFailed)),
        _ => Ok(()),
    }
}

fn transaction_error(error: ErrorCode) -> ConnectError {
    let mut described = kafka_error("go on with transactions", error);
    if matches!(error, ErrorCode::InvalidProducerEpoch | ErrorCode::ProducerFenced) {
        described.message +=
            "; a newer task has started, or the transaction took longer than transaction.timeout.ms";
    }
    described
}

/// Aborts the open transaction, as Java's producer does when it is closed. Returns true once none is open.
pub(super) fn abort(producer: &mut Producer) -> bool {
    if matches!(producer.transaction_state(), Some(State::InTransaction | State::AbortableError(_))) {
        producer.abort_transaction();
    }
    !matches!(producer.transaction_state(), Some(State::Committing | State::Aborting))
}
