//! One group's progress through one partition (`SharePartition` in Kafka).
//!
//! Records below the start offset are finished, and those beyond the end offset have never been delivered. Each
//! record between them has a state. After every call, the owner executes [`SharePartition::outputs`].

mod acknowledge;
mod acquire;
mod in_flight;
#[cfg(test)]
mod tests;

use trial_node::trace::ShareChange;
use trial_node::{Behavior, KafkaFault, KnownBug, Offset, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::ErrorCode;

pub(super) use acknowledge::{AcknowledgeError, Acknowledgement, DeadLetters, RENEW, StateWrite};
pub(super) use acquire::{Demand, LogBatch};
use in_flight::InFlightBatch;
pub(super) use in_flight::{RecordState, StateRange};

/// No log gets this far, so sums and differences of lower offsets cannot overflow.
const OFFSET_MAX: i64 = i64::MAX / 4;

/// The settings of a group that its share partitions follow.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rules {
    pub behavior: Behavior,
    pub lock_duration: Span,
    pub delivery_limit: i16,
    /// The most records between the start offset and the end offset.
    pub locks_max: i64,
    pub may_renew: bool,
    pub has_dead_letters: bool,
}

/// An action for the owner of a share partition.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Output {
    /// Send a write to the share coordinator, and pass its outcome to [`SharePartition::written`].
    Write(StateWrite),
    /// Write dead letters, and call [`SharePartition::dead_letters_done`] whatever the outcome.
    DeadLetters(DeadLetters),
    /// Retry the waiting fetches.
    Wake,
    Trace(ShareChange),
    /// Report that aborted records have used up the limit on locks.
    Stalled,
}

/// The stretch of the loaded state that has holes: records that were acquired under an earlier leader, and never
/// stored. They are delivered as if they were new.
#[derive(Clone, Copy, Debug)]
struct GapWindow {
    /// No hole remains below this offset.
    first: i64,
    /// The end offset at the load. The window closes when the end offset moves.
    end_offset: i64,
}

#[derive(Clone, Debug)]
pub(super) struct SharePartition {
    pub rules: Rules,
    pub outputs: Vec<Output>,
    start_offset: i64,
    /// The last offset in flight, or the start offset if there is none.
    end_offset: i64,
    /// By first offset.
    batches: SortedMap<i64, InFlightBatch>,
    gap_window: Option<GapWindow>,
    /// True if records in flight may be available.
    may_redeliver: bool,
    /// No lock expires before this time.
    next_expiry: Time,
    last_transition: u64,
}

impl SharePartition {
    /// Restores a share partition from its stored state.
    ///
    /// # Errors
    /// UNKNOWN_SERVER_ERROR if the ranges are out of order, or the offsets are not those of a log.
    pub fn load(rules: Rules, start_offset: i64, stored: &[StateRange]) -> Result<SharePartition, ErrorCode> {
        if !(0..OFFSET_MAX).contains(&start_offset) {
            return Err(ErrorCode::UnknownServerError);
        }
        let mut partition = SharePartition {
            rules,
            outputs: Vec::new(),
            start_offset,
            end_offset: start_offset,
            batches: SortedMap::new(),
            gap_window: None,
            may_redeliver: !stored.is_empty(),
            next_expiry: Time::MAX,
            last_transition: 0,
        };

        let mut next = start_offset;
        let mut first_gap = None;
        for range in stored {
            if range.first < next || !(range.first..OFFSET_MAX).contains(&range.last) {
                return Err(ErrorCode::UnknownServerError);
            }
            first_gap = first_gap.or((range.first > next).then_some(next));
            next = range.last + 1;

            partition.end_offset = range.last;
            partition.batches.insert(range.first, InFlightBatch::new(*range, None));
            if range.state == RecordState::Archiving {
                // The cause is not stored, so Kafka guesses it.
                let letters = DeadLetters::of(*range, range.delivery_count < rules.delivery_limit);
                partition.outputs.push(Output::DeadLetters(letters));
            }
        }

        if !rules.behavior.has_bug(KnownBug::UnstoredRecordsSkipped) {
            partition.gap_window = first_gap.map(|first| GapWindow { first, end_offset: next - 1 });
        }
        partition.advance();
        Ok(partition)
    }

    /// Has the start offset stored, although no record has changed.
    pub fn store_start_offset(&mut self) {
        self.outputs.push(Output::Write(StateWrite::of(Vec::new())));
    }

    pub fn start_offset(&self) -> i64 {
        self.start_offset
    }

    /// The time to call [`SharePartition::expire_locks`], or [`Time::MAX`].
    pub fn next_expiry(&self) -> Time {
        self.next_expiry
    }

    /// The number of records that count against the limit on locks, finished ones included.
    pub fn in_flight_records(&self) -> i64 {
        if self.batches.is_empty() { 0 } else { self.end_offset - self.start_offset + 1 }
    }

    pub fn in_flight_batches(&self) -> usize {
        self.batches.len()
    }

    pub fn locked_records(&self) -> i64 {
        self.count(|state| state == RecordState::Acquired)
    }

    /// The number of finished records above the start offset, which lag leaves out (KIP-1226).
    pub fn delivery_complete_count(&self) -> i64 {
        self.count(RecordState::is_terminal)
    }

    fn count(&self, is_counted: impl Fn(RecordState) -> bool) -> i64 {
        let runs = self.batches.values().flat_map(|batch| &batch.runs).filter(|run| is_counted(run.state));
        runs.map(|run| (run.last + 1 - run.first.max(self.start_offset)).max(0)).sum()
    }

    /// Returns the offset to read from, or `None` if the limit on locks allows no more records.
    pub fn fetch_offset(&mut self) -> Option<i64> {
        if !self.rules.behavior.has(KafkaFault::FilledHoleStall) {
            self.close_full_window();
        }
        (!self.is_full()).then(|| self.next_fetch_offset())
    }

    /// Returns true if the locks are used up only because the window of the loaded state is still open.
    pub fn is_stalled_by_window(&mut self) -> bool {
        self.first_gap().is_some() && self.is_full() && {
            let mut closed = self.clone();
            closed.close_full_window();
            !closed.is_full()
        }
    }

    /// Kafka keeps the window open after its last hole is filled. The finished records in it then hold back the start
    /// offset, and if they use up the locks, nothing is ever delivered again.
    fn close_full_window(&mut self) {
        if self.first_gap().is_some() && self.is_full() {
            self.gap_window = None;
            self.advance();
        }
    }

    fn is_full(&mut self) -> bool {
        self.next_fetch_offset() == self.end_offset + 1 && self.in_flight_records() >= self.rules.locks_max
    }

    /// The last offset that a fetch for `max_records` from `fetch_offset` needs to read.
    pub fn last_needed(&self, fetch_offset: i64, max_records: i64) -> i64 {
        self.end_offset.max(fetch_offset - 1) + max_records
    }

    fn next_fetch_offset(&mut self) -> i64 {
        if self.batches.last_key_value().is_none_or(|(_, batch)| batch.last < self.start_offset) {
            self.may_redeliver = false;
            return self.end_offset;
        }
        if !self.may_redeliver {
            return self.end_offset + 1;
        }

        let mut gap = self.first_gap();
        for batch in self.batches.values() {
            if let Some(first) = &mut gap {
                if *first < batch.first {
                    return *first;
                }
                *first = (*first).max(batch.last + 1);
            }
            if let Some(run) = batch.runs.iter().find(|run| run.is_acquirable()) {
                return run.first;
            }
        }
        self.may_redeliver = false;
        self.end_offset + 1
    }

    /// The offset below which the loaded state has no holes left, if it may have any.
    fn first_gap(&self) -> Option<i64> {
        self.gap_window.filter(|window| window.end_offset == self.end_offset).map(|window| window.first)
    }

    /// The last batch that begins at or before `offset`. It may end before it too.
    fn floor(&self, offset: i64) -> Option<&InFlightBatch> {
        self.batches.range(..=offset).next_back().map(|(_, batch)| batch)
    }

    /// The batches that may have a record in `first..=last`.
    fn around(&mut self, first: i64, last: i64) -> impl Iterator<Item = &mut InFlightBatch> {
        let from = self.floor(first).map_or(first, |batch| batch.first);
        self.batches.range_mut(from..).map(|(_, batch)| batch).take_while(move |batch| batch.first <= last)
    }

    /// Archives the records of `first..=last` that are in `state`. Returns true if there were any.
    fn archive(&mut self, first: i64, last: i64, state: RecordState) -> bool {
        let mut has_archived = false;
        for batch in self.around(first, last) {
            has_archived |= batch.archive(first, last, state);
        }
        has_archived
    }

    /// Follows the start of the log. Acquired records stay with their members until they are acknowledged or expire.
    pub fn log_start_moved(&mut self, log_start_offset: i64) {
        if log_start_offset <= self.start_offset {
            return;
        }
        let (first, last) = (self.start_offset, log_start_offset - 1);
        self.outputs.push(Output::Trace(ShareChange::Skipped { first: Offset(first), last: Offset(last) }));

        self.may_redeliver |= self.archive(first, last, RecordState::Available);
        self.start_offset = log_start_offset;
        self.end_offset = self.end_offset.max(log_start_offset);
    }

    /// Moves the start offset past the finished records at the front. Returns true if there were any.
    fn advance(&mut self) -> bool {
        let Some(last_finished) = self.last_finished() else { return false };
        let next_batch = self.batches.range(last_finished + 1..).next().map(|(first, _)| *first);
        let ends_batch = self.floor(last_finished).is_some_and(|batch| batch.last == last_finished);

        match (ends_batch, next_batch) {
            (true, None) => {
                self.start_offset = last_finished + 1;
                self.end_offset = last_finished + 1;
            }
            (true, Some(next_batch)) => {
                self.start_offset =
                    self.start_offset.max(next_batch).min(self.first_gap().unwrap_or(i64::MAX));
            }
            (false, _) => self.start_offset = self.start_offset.max(last_finished + 1),
        }
        while let Some(batch) = self.batches.first_entry().filter(|batch| batch.get().last <= last_finished) {
            batch.remove();
        }
        true
    }

    /// The last offset up to which all records are finished, if that includes the record at the start offset.
    fn last_finished(&self) -> Option<i64> {
        let front = self.floor(self.start_offset)?;
        let at_start = front.runs.iter().rfind(|run| run.first <= self.start_offset)?;
        if !at_start.is_finished() {
            return None;
        }

        let gap = self.first_gap().unwrap_or(i64::MAX);
        let runs = self.batches.values().take_while(|batch| batch.last < gap).flat_map(|batch| &batch.runs);
        runs.take_while(|run| run.is_finished()).last().map(|run| run.last)
    }
}
