//! Runs a workload's transactions and records them in the history.
//!
//! Recovers as an application should: aborts after an abortable error, and replaces the producer after a
//! fatal one.

use trial_client::consumer::GroupMetadata;
use trial_client::errors;
use trial_client::producer::ProducerTransactionState;
use trial_node::{
    ClientEvent, Io, Now, Offset, Time, TopicPartition, TraceEvent, TransactionEvent, TransactionId,
    TransactionOutcome,
};
use trial_wire::ErrorCode;

use super::view::{ProducerView, TransactionView};
use super::writer::Writer;

#[derive(Clone, Debug)]
pub(super) struct Transactor {
    pub writer: Writer,
    open: Option<OpenTransaction>,
    /// The time at which to initialize the producer. A replacement backs off first.
    initialize_at: Option<Time>,
    restarted: bool,
}

#[derive(Clone, Copy, Debug)]
struct OpenTransaction {
    id: TransactionId,
    since: Time,
    ending: Option<Ending>,
    /// The error of a commit attempt whose outcome is unknown.
    in_doubt: Option<ErrorCode>,
}

#[derive(Clone, Copy, Debug)]
struct Ending {
    commit: bool,
    /// The `max.block.ms` deadline.
    until: Time,
}

impl Transactor {
    pub fn new(writer: Writer) -> Transactor {
        Transactor { writer, open: None, initialize_at: Some(Time::ZERO), restarted: false }
    }

    pub fn producer_view(&self, stopped: bool) -> ProducerView {
        let transaction = self.open.map(|open| TransactionView {
            id: open.id,
            since: open.since,
            ending: open.ending.map(|ending| ending.commit),
        });
        let number = self.writer.number();
        let outstanding = self.writer.outstanding();
        ProducerView {
            number,
            outstanding,
            stopped,
            transaction,
            holdup: self.writer.holdup(),
            ..ProducerView::default()
        }
    }

    /// Returns the open transaction, if any.
    pub fn open(&self) -> Option<TransactionId> {
        self.open.map(|open| open.id)
    }

    /// Returns true if a failed record rules out a commit.
    pub fn must_abort(&self) -> bool {
        self.writer.has_failed()
    }

    /// Returns true if the producer was replaced since the last call.
    pub fn take_restarted(&mut self) -> bool {
        std::mem::take(&mut self.restarted)
    }

    /// Adds offsets to the open transaction, which must be active.
    pub fn send_offsets(&mut self, offsets: Vec<(TopicPartition, Offset)>, group: GroupMetadata) {
        // Error states are handled in `settle`.
        if self.writer.producer().transaction_state() == Some(ProducerTransactionState::InTransaction) {
            self.writer.producer_mut().send_offsets(offsets, group);
        }
    }

    /// Returns true if no transaction is open and no record is outstanding.
    pub fn is_idle(&self) -> bool {
        self.open.is_none() && self.writer.outstanding() == 0
    }

    /// Returns true if a transaction is open and not yet ending.
    pub fn is_active(&self) -> bool {
        self.open.is_some_and(|open| open.ending.is_none())
    }

    /// Returns true if a transaction can begin.
    pub fn is_ready(&self) -> bool {
        self.open.is_none()
            && self.writer.partitions().is_some()
            && self.writer.producer().transaction_state() == Some(ProducerTransactionState::Ready)
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        let until = self.open.and_then(|open| open.ending).map(|ending| ending.until);
        [self.writer.producer().poll_timeout(), until, self.initialize_at].into_iter().flatten().min()
    }

    /// Begins a transaction. Requires [`Transactor::is_ready`].
    pub fn begin(&mut self, now: Now, io: &mut Io<'_>, number: u64, consumer: Option<u32>) -> TransactionId {
        self.writer.producer_mut().begin_transaction();
        self.writer.take_failed();
        let id = TransactionId { producer: self.writer.number(), number };
        self.open = Some(OpenTransaction { id, since: now.mono, ending: None, in_doubt: None });
        io.history(ClientEvent::Transaction(TransactionEvent::Begun { id, consumer }));
        id
    }

    /// Commits or aborts the open transaction. Always aborts if a record has failed.
    pub fn end(&mut self, now: Now, io: &mut Io<'_>, commit: bool) {
        let until = now.mono + self.writer.producer().config().max_block;
        let commit = commit && !self.writer.take_failed();
        let Some(open) =
            self.open.as_mut().filter(|open| open.ending.is_none_or(|ending| ending.commit && !commit))
        else {
            return;
        };
        open.ending = Some(Ending { commit, until });
        io.history(ClientEvent::Transaction(TransactionEvent::Ending { id: open.id, commit }));
        // Error states are handled in `settle`.
        let producer = self.writer.producer_mut();
        match producer.transaction_state() {
            Some(ProducerTransactionState::InTransaction) if commit => producer.commit_transaction(),
            Some(ProducerTransactionState::InTransaction | ProducerTransactionState::AbortableError(_))
                if !commit =>
            {
                producer.abort_transaction();
            }
            _ => {}
        }
    }

    /// Polls the producer and recovers from errors. Returns the outcome if the open transaction has ended.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) -> Option<TransactionOutcome> {
        self.writer.poll(now, io);
        self.settle(now, io)
    }

    /// Like [`Transactor::poll`], for a producer that has just been polled.
    pub fn settle(&mut self, now: Now, io: &mut Io<'_>) -> Option<TransactionOutcome> {
        let state = self.writer.producer().transaction_state().expect("the producer is transactional");
        match state {
            ProducerTransactionState::Uninitialized => {
                if self.initialize_at.is_none_or(|at| at <= now.mono) {
                    self.initialize_at = None;
                    self.writer.producer_mut().init_transactions();
                    self.writer.poll(now, io);
                }
                None
            }
            ProducerTransactionState::FatalError(error) => self.give_up(now, io, error),
            ProducerTransactionState::AbortableError(error) => {
                if let Some(open) = &mut self.open
                    && self.writer.producer().commit_in_doubt()
                {
                    open.in_doubt = Some(error);
                }
                self.end(now, io, false);
                self.writer.poll(now, io);
                self.settle(now, io)
            }
            ProducerTransactionState::InTransaction
            | ProducerTransactionState::Committing
            | ProducerTransactionState::Aborting => {
                self.open.and_then(|open| open.ending).filter(|ending| ending.until <= now.mono)?;
                self.writer.producer_mut().note_transaction_blocked(now, io);
                self.give_up(now, io, ErrorCode::RequestTimedOut)
            }
            ProducerTransactionState::Ready | ProducerTransactionState::Initializing => {
                let open = self.open.filter(|open| open.ending.is_some())?;
                let committed = open.ending.is_some_and(|ending| ending.commit);
                let outcome = match open.in_doubt {
                    _ if committed => TransactionOutcome::Committed,
                    Some(error) => TransactionOutcome::Unknown { error: errors::name(error) },
                    None => TransactionOutcome::Aborted,
                };
                self.ended(io, open, outcome);
                Some(outcome)
            }
        }
    }

    fn ended(&mut self, io: &mut Io<'_>, open: OpenTransaction, outcome: TransactionOutcome) {
        self.open = None;
        io.history(ClientEvent::Transaction(TransactionEvent::Ended { id: open.id, outcome }));
    }

    /// Replaces the producer. Initializing the new one fences the old one's requests.
    fn give_up(&mut self, now: Now, io: &mut Io<'_>, error: ErrorCode) -> Option<TransactionOutcome> {
        let name = errors::name(error);
        io.trace(TraceEvent::ProducerReplaced { producer: self.writer.number(), error: name });
        let commit_in_doubt = self.writer.restart(error, io);
        self.restarted = true;
        self.initialize_at = Some(now.mono + self.writer.producer().config().network.retry.initial);
        let open = self.open?;
        let outcome = if commit_in_doubt || open.in_doubt.is_some() {
            TransactionOutcome::Unknown { error: name }
        } else {
            TransactionOutcome::Aborted
        };
        self.ended(io, open, outcome);
        Some(outcome)
    }
}
