//! Tracks the state and outcome of each client transaction.

use std::ops::Range;

use trial_node::{RecordId, Time, TransactionEvent, TransactionId, TransactionOutcome};
use trial_sorted::SortedMap;

/// A transaction's state, as known to its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Open,
    /// The client has requested a commit.
    Committing,
    /// The commit was acknowledged.
    Committed,
    /// The transaction must not take effect: it was aborted, or the client crashed before requesting a
    /// commit.
    Aborted,
    /// The client requested a commit but never learned the outcome.
    Unknown,
}

#[derive(Clone, Debug)]
pub(crate) struct Transaction {
    pub(crate) id: TransactionId,
    /// The consumer whose reads are part of the transaction.
    pub(crate) consumer: Option<u32>,
    pub(crate) state: State,
    /// The time at which its commit was acknowledged, or `Time::MAX`.
    pub(crate) committed_at: Time,
    /// The records sent in the transaction.
    pub(crate) sent: Vec<RecordId>,
}

impl Transaction {
    pub(crate) fn is_committed(&self) -> bool {
        self.state == State::Committed
    }
}

/// All transactions, in the order in which they began.
#[derive(Clone, Debug, Default)]
pub(crate) struct Transactions {
    list: Vec<Transaction>,
    /// The transaction that each producer has open.
    open: SortedMap<u32, u32>,
    /// Each consumer's current transaction.
    reading: SortedMap<u32, u32>,
}

impl Transactions {
    pub(crate) fn get(&self, index: u32) -> &Transaction {
        &self.list[index as usize]
    }

    pub(crate) fn all(&self) -> &[Transaction] {
        &self.list
    }

    /// Returns a time by which a transaction had all its markers: its producer's next commit, or else `Time::MAX`.
    pub(crate) fn marked_by(&self, index: u32) -> Time {
        let producer = self.get(index).id.producer;
        let mut later = self.list[index as usize + 1..].iter().filter(|it| it.id.producer == producer);
        later.find(|it| it.is_committed() && !it.sent.is_empty()).map_or(Time::MAX, |it| it.committed_at)
    }

    /// Returns the consumer's current transaction.
    pub(crate) fn reading(&self, consumer: u32) -> Option<u32> {
        self.reading.get(&consumer).copied()
    }

    /// Adds a record to its producer's open transaction, if any, and returns that transaction's index.
    pub(crate) fn sent(&mut self, id: RecordId) -> Option<u32> {
        let index = *self.open.get(&id.producer)?;
        self.list[index as usize].sent.push(id);
        Some(index)
    }

    pub(crate) fn apply(&mut self, at: Time, event: &TransactionEvent) {
        match event {
            TransactionEvent::Begun { id, consumer } => {
                let index = self.list.len() as u32;
                self.open.insert(id.producer, index);
                if let Some(consumer) = consumer {
                    self.reading.insert(*consumer, index);
                }
                let consumer = *consumer;
                self.list.push(Transaction {
                    id: *id,
                    consumer,
                    state: State::Open,
                    committed_at: Time::MAX,
                    sent: Vec::new(),
                });
            }
            TransactionEvent::Ending { id, commit } => {
                let Some(&index) = self.open.get(&id.producer) else { return };
                let transaction = &mut self.list[index as usize];
                if *commit {
                    transaction.state = State::Committing;
                }
                if let Some(consumer) = transaction.consumer {
                    self.reading.remove(&consumer);
                }
            }
            TransactionEvent::Ended { id, outcome } => {
                let state = match outcome {
                    TransactionOutcome::Committed => State::Committed,
                    TransactionOutcome::Aborted => State::Aborted,
                    TransactionOutcome::Unknown { .. } => State::Unknown,
                };
                if let (State::Committed, Some(index)) = (state, self.open.get(&id.producer)) {
                    self.list[*index as usize].committed_at = at;
                }
                self.end(id.producer, state);
            }
        }
    }

    /// Ends the open transactions of producers whose process restarted.
    pub(crate) fn restarted(&mut self, producers: Range<u32>) {
        for producer in producers {
            let Some(&index) = self.open.get(&producer) else { continue };
            let asked = self.list[index as usize].state == State::Committing;
            self.end(producer, if asked { State::Unknown } else { State::Aborted });
        }
    }

    fn end(&mut self, producer: u32, state: State) {
        let Some(index) = self.open.remove(&producer) else { return };
        let transaction = &mut self.list[index as usize];
        transaction.state = state;
        if let Some(consumer) = transaction.consumer {
            self.reading.remove(&consumer);
        }
    }
}
