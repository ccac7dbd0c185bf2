//! Non-transactional pipelines, for comparison with exactly-once. At-least-once commits offsets after the
//! output is acknowledged; at-most-once commits them before it is sent.

use trial_client::consumer::CommitId;
use trial_node::{ConnId, Content, Input, Io, Now, Offset, OpenError, Promise, Time, TopicPartition};

use trial_wire::RecordRef;

use super::super::app::App;
use super::super::config::ClientConfig;
use super::super::counter::DurableCounter;
use super::super::source::{Signal, Source};
use super::super::view::{ClientView, ProducerView};
use super::super::writer::{OutputRecord, Writer};
use super::{MAX_OUTSTANDING, PipelineWorkload, UncommittedOffsets, copy};

#[derive(Clone)]
pub(super) struct Plain {
    at_most_once: bool,
    plan: PipelineWorkload,
    source: Source,
    writer: Writer,
    records: DurableCounter,
    work: UncommittedOffsets,
    /// At-most-once only: records held back until their offsets are committed.
    held: Vec<HeldRecord>,
    /// The time of the next commit.
    commit_at: Option<Time>,
    stage: CommitProgress,
    /// A revocation is waiting for all consumed offsets to be committed.
    revoking: bool,
    closing: bool,
    stopped: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CommitProgress {
    Reading,
    /// At least once: waits for all output to be acknowledged.
    Flushing,
    Committing(CommitId),
}

/// A record waiting to be written.
#[derive(Clone, Debug)]
struct HeldRecord {
    index: usize,
    source: TopicPartition,
    offset: Offset,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
}

impl HeldRecord {
    fn new(index: usize, source: &TopicPartition, record: &RecordRef<'_>) -> HeldRecord {
        HeldRecord {
            index,
            source: source.clone(),
            offset: Offset(record.offset),
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
        }
    }
}

impl Plain {
    /// Creates client `index` of the workload, with run-wide producer number `number`.
    pub fn new(
        process: &ClientConfig,
        plan: &PipelineWorkload,
        (index, number): (u32, u32),
        io: &mut Io<'_>,
    ) -> Result<Plain, OpenError> {
        Ok(Plain {
            at_most_once: plan.semantics == Promise::AtMostOnce,
            source: plan.source(process, index)?,
            writer: Writer::new(process, plan.producer_config(index)?, number, &plan.to)?,
            plan: plan.clone(),
            records: DurableCounter::open(format!("records-{number}"), io)?,
            work: UncommittedOffsets::default(),
            held: Vec::new(),
            commit_at: None,
            stage: CommitProgress::Reading,
            revoking: false,
            closing: false,
            stopped: false,
        })
    }
}

impl App for Plain {
    fn owns(&self, conn: ConnId) -> bool {
        self.source.owns(conn) || self.writer.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        let commit =
            self.commit_at.filter(|_| self.stage == CommitProgress::Reading && !self.source.is_processing());
        [self.writer.producer().poll_timeout(), self.source.poll_timeout(), commit]
            .into_iter()
            .flatten()
            .min()
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        self.source.step_with(&mut self.writer, now, input, io);
        self.advance(now, io);
        self.read(now, io);
        self.writer.poll(now, io);
        self.advance(now, io);
        self.source.poll(now, io);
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
        self.stopped && self.source.is_closed() && self.is_idle()
    }

    fn show(&self, view: &mut ClientView) {
        view.producers.push(ProducerView {
            number: self.writer.number(),
            outstanding: self.writer.outstanding(),
            stopped: self.stopped,
            holdup: self.writer.holdup(),
            ..ProducerView::default()
        });
        view.busy.extend(self.source.busy());
        view.consumers.push(self.source.view(!self.work.is_empty()));
    }
}

impl Plain {
    /// Returns true if all known input has been read, written and committed.
    fn has_caught_up(&self) -> bool {
        self.is_idle() && self.source.has_caught_up()
    }

    fn is_idle(&self) -> bool {
        self.work.is_empty() && self.stage == CommitProgress::Reading && self.writer.outstanding() == 0
    }

    /// Runs all work that is due, except reading.
    fn advance(&mut self, now: Now, io: &mut Io<'_>) {
        self.listen(now, io);
        if !self.stopped {
            self.source.restart_if_closed(io);
        }
        let due = self.revoking || self.stopped || self.commit_at.is_some_and(|at| at <= now.mono);
        if self.stage == CommitProgress::Reading && due && !self.source.is_processing() {
            self.commit_at = None;
            if !self.work.is_empty() {
                self.stage = CommitProgress::Flushing;
            }
        }
        if self.stage == CommitProgress::Flushing && (self.at_most_once || self.writer.outstanding() == 0) {
            self.commit(now, io);
        }
        if self.stage != CommitProgress::Reading || !self.work.is_empty() {
            return;
        }
        if std::mem::take(&mut self.revoking) {
            self.source.revoked(now, io);
        }
        if self.stopped && !self.closing {
            self.closing = true;
            self.source.close(now);
        }
    }

    fn commit(&mut self, now: Now, io: &mut Io<'_>) {
        if self.writer.take_failed() && !self.at_most_once {
            self.start_over(io);
        } else if self.work.is_empty() {
            self.stage = CommitProgress::Reading;
        } else {
            self.stage = CommitProgress::Committing(self.source.commit(now, &self.work.offsets()));
        }
    }

    /// Rewinds to reread the uncommitted input.
    fn start_over(&mut self, io: &mut Io<'_>) {
        self.held.clear();
        self.work.rewind(&mut self.source, io);
        self.stage = CommitProgress::Reading;
    }

    fn listen(&mut self, now: Now, io: &mut Io<'_>) {
        for signal in self.source.report(now, io) {
            match signal {
                Signal::Revoking => self.revoking = true,
                Signal::Lost(indexes) => {
                    self.work.lose(&indexes);
                    self.held.retain(|held| !indexes.contains(&held.index));
                }
                Signal::Committed(commit, true) if self.stage == CommitProgress::Committing(commit) => {
                    self.stage = CommitProgress::Reading;
                    self.work = UncommittedOffsets::default();
                    self.write_held(now, io);
                }
                Signal::Committed(commit, false) if self.stage == CommitProgress::Committing(commit) => {
                    self.start_over(io);
                }
                Signal::Failed(_) if self.source.awaits_restart() => self.start_over(io),
                Signal::Committed(..) | Signal::Failed(_) => {}
            }
        }
    }

    fn write_held(&mut self, now: Now, io: &mut Io<'_>) {
        for held in std::mem::take(&mut self.held) {
            let output = OutputRecord {
                sequence: self.records.next(io),
                intended: now.mono,
                partition: None,
                key: held.key.as_deref(),
                value: held.value.as_deref(),
            };
            let content = Content::Copy { source: held.source, offset: held.offset };
            self.writer.send(now, io, output, content);
        }
        self.writer.poll(now, io);
    }

    fn read(&mut self, now: Now, io: &mut Io<'_>) {
        while self.stage == CommitProgress::Reading
            && !self.closing
            && !self.revoking
            && (self.source.has_listener() || self.work.is_empty())
            && self.writer.partitions().is_some()
            && self.writer.outstanding() + (self.held.len() as u64) < MAX_OUTSTANDING
        {
            let writer = &mut self.writer;
            let records = &mut self.records;
            let work = &mut self.work;
            let mut held = self.at_most_once.then_some(&mut self.held);
            let polled = self.source.read(now, io, &mut |io, index, tp, record| {
                work.add(index, record.offset);
                match &mut held {
                    Some(held) => held.push(HeldRecord::new(index, tp, record)),
                    None => copy(writer, records, now, io, tp, record),
                }
            });
            if polled > 0 && self.commit_at.is_none() {
                self.commit_at = Some(now.mono + self.plan.commit_interval);
            }
            self.listen(now, io);
            if polled == 0 {
                return;
            }
        }
    }
}
