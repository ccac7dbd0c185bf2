//! The exactly-once pipeline: commits output records and input offsets in one transaction (KIP-98, KIP-447).

use trial_node::{
    ClientEvent, ConnId, GroupEvent, Input, Io, Now, OpenError, Time, TransactionId, TransactionOutcome,
};

use super::super::app::App;
use super::super::config::ClientConfig;
use super::super::counter::DurableCounter;
use super::super::source::{Signal, Source};
use super::super::transactor::Transactor;
use super::super::view::ClientView;
use super::super::writer::Writer;
use super::{MAX_OUTSTANDING, PipelineWorkload, UncommittedOffsets, copy};

/// Reads and writes inside a transaction until the commit interval ends. After an abort, it rereads the
/// input.
///
/// If the producer is fenced or a commit's outcome is unknown, the instance leaves the group, and a new one
/// resumes from the committed offsets.
#[derive(Clone)]
pub(super) struct ExactlyOnce {
    plan: PipelineWorkload,
    source: Source,
    transactor: Transactor,
    records: DurableCounter,
    transactions: DurableCounter,
    work: UncommittedOffsets,
    /// The time at which to commit the open transaction.
    commit_at: Option<Time>,
    /// The transaction with which offsets are being committed.
    committing: Option<TransactionId>,
    /// A revocation is waiting for the open transaction to end.
    revoking: bool,
    /// A commit's outcome is unknown, so this instance cannot tell where to resume.
    in_doubt: bool,
    /// This instance is leaving the group.
    closing: bool,
    /// SIGTERM was received, so no new instance will start.
    stopped: bool,
}

impl ExactlyOnce {
    /// Creates client `index` of the workload, with run-wide producer number `number`.
    pub fn new(
        process: &ClientConfig,
        plan: &PipelineWorkload,
        (index, number): (u32, u32),
        io: &mut Io<'_>,
    ) -> Result<ExactlyOnce, OpenError> {
        let writer = Writer::new(process, plan.producer_config(index)?, number, &plan.to)?;
        Ok(ExactlyOnce {
            source: plan.source(process, index)?,
            transactor: Transactor::new(writer),
            plan: plan.clone(),
            records: DurableCounter::open(format!("records-{number}"), io)?,
            transactions: DurableCounter::open(format!("transactions-{number}"), io)?,
            work: UncommittedOffsets::default(),
            commit_at: None,
            committing: None,
            revoking: false,
            in_doubt: false,
            closing: false,
            stopped: false,
        })
    }
}

impl App for ExactlyOnce {
    fn owns(&self, conn: ConnId) -> bool {
        self.source.owns(conn) || self.transactor.writer.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        // A failed transaction is already ending and needs no timer.
        let commit_at =
            self.commit_at.filter(|_| self.transactor.is_active() && !self.source.is_processing());
        [self.transactor.poll_timeout(), self.source.poll_timeout(), commit_at].into_iter().flatten().min()
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        self.source.step_with(&mut self.transactor.writer, now, input, io);
        self.advance(now, io);
        self.read(now, io);
        self.advance(now, io);
        self.source.poll(now, io);
        // Handle events raised by the poll, such as lost membership.
        self.advance(now, io);
    }

    fn is_done(&self, after_stop: bool) -> bool {
        after_stop && self.has_caught_up()
    }

    fn stop(&mut self, _now: Now) {
        // The next step commits the consumed offsets and leaves the group.
        self.stopped = true;
    }

    fn is_stopped(&self) -> bool {
        self.stopped && self.source.is_closed() && self.transactor.is_idle()
    }

    fn show(&self, view: &mut ClientView) {
        view.producers.push(self.transactor.producer_view(self.stopped));
        view.busy.extend(self.source.busy());
        view.consumers.push(self.source.view(!self.work.is_empty()));
    }
}

impl ExactlyOnce {
    /// Returns true if all known input has been read, written and committed.
    fn has_caught_up(&self) -> bool {
        !self.closing && self.transactor.is_idle() && self.source.has_caught_up()
    }

    /// Runs all work that is due, except reading.
    fn advance(&mut self, now: Now, io: &mut Io<'_>) {
        if let Some(outcome) = self.transactor.poll(now, io) {
            self.ended(io, outcome);
        }
        self.listen(now, io);
        let ends = self.transactor.take_restarted() | std::mem::take(&mut self.in_doubt);
        if ends && !self.closing {
            self.closing = true;
            self.source.close(now);
        }
        let due = self.revoking || self.stopped || self.commit_at.is_some_and(|at| at <= now.mono);
        if due && self.transactor.is_active() && !self.source.is_processing() {
            self.commit(now, io);
        }
        if self.transactor.open().is_some() {
            return;
        }
        if std::mem::take(&mut self.revoking) {
            self.source.revoked(now, io);
        }
        if self.stopped && !self.closing {
            self.closing = true;
            self.source.close(now);
        } else if self.closing && !self.stopped && self.source.restart_if_closed(io) {
            self.closing = false;
            self.work = UncommittedOffsets::default();
        }
    }

    fn listen(&mut self, now: Now, io: &mut Io<'_>) {
        for signal in self.source.report(now, io) {
            match signal {
                Signal::Revoking => self.revoking = true,
                Signal::Lost(indexes) => {
                    self.work.lose(&indexes);
                    if self.transactor.is_active() {
                        self.end(now, io, false);
                    }
                }
                Signal::Committed(..) => {}
                Signal::Failed(_) => {
                    if self.transactor.is_active() {
                        self.end(now, io, false);
                    }
                    self.closing = true;
                    self.source.close(now);
                }
            }
        }
    }

    fn read(&mut self, now: Now, io: &mut Io<'_>) {
        // Stop reading while a transaction is ending or the producer is initializing.
        // Only a listener makes it safe to poll inside a transaction, since a poll may give up partitions.
        let listens = self.source.has_listener();
        let ready = |transactor: &Transactor| transactor.is_ready() || (listens && transactor.is_active());
        while !self.closing
            && !self.revoking
            && ready(&self.transactor)
            && self.transactor.writer.outstanding() < MAX_OUTSTANDING
        {
            let transactor = &mut self.transactor;
            let work = &mut self.work;
            let commit_at = &mut self.commit_at;
            let records = &mut self.records;
            let transactions = &mut self.transactions;
            let consumer = self.source.number();
            let interval = self.plan.commit_interval;
            let polled = self.source.read(now, io, &mut |io, index, tp, record| {
                if !transactor.is_active() {
                    let number = transactions.next(io);
                    transactor.begin(now, io, number, Some(consumer));
                    *commit_at = Some(now.mono + interval);
                }
                work.add(index, record.offset);
                copy(&mut transactor.writer, records, now, io, tp, record);
            });
            self.listen(now, io);
            if polled == 0 {
                return;
            }
        }
    }

    /// Commits the input offsets together with the output.
    fn commit(&mut self, now: Now, io: &mut Io<'_>) {
        let offsets = self.work.offsets();
        let group = self.source.group_metadata().expect("a pipeline has a group");
        if offsets.is_empty() || self.transactor.must_abort() {
            self.end(now, io, false);
            return;
        }
        for (index, _) in &offsets {
            self.source.committing_in_transaction(io, *index);
        }
        let offsets: Vec<_> =
            offsets.into_iter().map(|(index, offset)| (self.source.tp(index), offset)).collect();
        let id = self.transactor.open().expect("a transaction is active");
        io.history(ClientEvent::Group(GroupEvent::CommitInvoked {
            consumer: self.source.number(),
            group: group.group_id.clone(),
            epoch: group.generation,
            commit: id.number,
            transaction: Some(id),
            offsets: offsets.clone(),
        }));
        self.committing = Some(id);
        self.transactor.send_offsets(offsets, group);
        self.end(now, io, true);
    }

    fn end(&mut self, now: Now, io: &mut Io<'_>, commit: bool) {
        self.commit_at = None;
        self.transactor.end(now, io, commit);
        if let Some(outcome) = self.transactor.poll(now, io) {
            self.ended(io, outcome);
        }
    }

    fn ended(&mut self, io: &mut Io<'_>, outcome: TransactionOutcome) {
        self.commit_at = None;
        let consumer = self.source.number();
        if let Some(TransactionId { number: commit, .. }) = self.committing.take() {
            let failed = |error, ambiguous| GroupEvent::CommitFailed { consumer, commit, error, ambiguous };
            io.history(ClientEvent::Group(match outcome {
                TransactionOutcome::Committed => GroupEvent::CommitAcked { consumer, commit },
                TransactionOutcome::Aborted => failed("TRANSACTION_ABORTED", false),
                TransactionOutcome::Unknown { error } => failed(error, true),
            }));
        }
        match outcome {
            TransactionOutcome::Committed => self.work = UncommittedOffsets::default(),
            TransactionOutcome::Aborted => self.work.rewind(&mut self.source, io),
            TransactionOutcome::Unknown { .. } => {
                self.work = UncommittedOffsets::default();
                self.in_doubt = true;
            }
        }
    }
}
