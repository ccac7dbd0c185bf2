//! The states of the records between a share partition's start offset and its end offset.
//!
//! Kafka keeps one state per batch, and one per offset once the batch's records differ. Here a batch keeps one state
//! per run of equal records, so nothing is allocated per record.

use std::ops::Range;

use trial_node::Time;
use trial_wire::StrBytes;

/// The delivery state of a record, with Kafka's number for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::share) enum RecordState {
    Available = 0,
    Acquired = 1,
    Acknowledged = 2,
    /// On its way to the dead letter queue (KIP-1191).
    Archiving = 3,
    Archived = 4,
}

impl RecordState {
    pub fn from_id(id: i8) -> Option<RecordState> {
        use RecordState::*;
        [Available, Acquired, Acknowledged, Archiving, Archived].get(usize::try_from(id).ok()?).copied()
    }

    /// Returns true if the start offset may pass a record in this state.
    pub fn is_terminal(self) -> bool {
        matches!(self, RecordState::Acknowledged | RecordState::Archived)
    }
}

/// Consecutive records in one state, as the share coordinator stores them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::share) struct StateRange {
    pub first: i64,
    pub last: i64,
    pub state: RecordState,
    pub delivery_count: i16,
}

impl StateRange {
    /// Appends this range to `ranges`, as part of the last one if it continues that.
    pub fn append_to(self, ranges: &mut Vec<StateRange>) {
        let is_same = |it: &StateRange| (it.state, it.delivery_count) == (self.state, self.delivery_count);
        match ranges.last_mut() {
            Some(before) if before.last + 1 == self.first && is_same(before) => before.last = self.last,
            _ => ranges.push(self),
        }
    }
}

/// A member's hold on records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Lock {
    pub member: StrBytes,
    pub until: Time,
}

/// A change of state that the share coordinator has not confirmed yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Transition {
    pub id: u64,
    /// True if the records were released, although that may have used up their deliveries.
    pub is_release: bool,
}

/// Consecutive records of one batch that are in the same state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Run {
    pub first: i64,
    pub last: i64,
    pub state: RecordState,
    pub delivery_count: i16,
    /// The lock of acquired records. It outlasts a transition, which may be rolled back.
    pub lock: Option<Lock>,
    pub transition: Option<Transition>,
}

impl Run {
    pub fn len(&self) -> i64 {
        self.last - self.first + 1
    }

    pub fn is_acquirable(&self) -> bool {
        self.state == RecordState::Available && self.transition.is_none()
    }

    /// Returns true if the start offset may pass these records now.
    pub fn is_finished(&self) -> bool {
        self.state.is_terminal() && self.transition.is_none()
    }

    /// The lock, unless its member has acknowledged the records.
    pub fn held(&self) -> Option<&Lock> {
        self.lock.as_ref().filter(|_| self.state == RecordState::Acquired)
    }

    pub fn range(&self) -> StateRange {
        StateRange {
            first: self.first,
            last: self.last,
            state: self.state,
            delivery_count: self.delivery_count,
        }
    }

    pub fn acquire(&mut self, lock: &Lock) {
        self.state = RecordState::Acquired;
        self.delivery_count = self.delivery_count.saturating_add(1);
        self.lock = Some(lock.clone());
    }

    /// Archives the records without telling the share coordinator. Without a lock, no rollback brings them back.
    pub fn archive(&mut self) {
        self.state = RecordState::Archived;
        self.lock = None;
    }
}

/// Records that were first acquired together, or that were stored as one range.
#[derive(Clone, Debug)]
pub(super) struct InFlightBatch {
    pub first: i64,
    pub last: i64,
    /// True once Kafka would keep a state per offset. It words its errors differently then.
    pub is_split: bool,
    /// In order, and without holes.
    pub runs: Vec<Run>,
}

impl InFlightBatch {
    pub fn new(range: StateRange, lock: Option<Lock>) -> InFlightBatch {
        let StateRange { first, last, state, delivery_count } = range;
        let run = Run { first, last, state, delivery_count, lock, transition: None };
        InFlightBatch { first, last, is_split: false, runs: vec![run] }
    }

    pub fn len(&self) -> i64 {
        self.last - self.first + 1
    }

    /// The indexes of the runs that have a record in `first..=last`.
    fn overlap(&self, first: i64, last: i64) -> Range<usize> {
        let from = self.runs.partition_point(|run| run.last < first);
        from..self.runs.partition_point(|run| run.first <= last).max(from)
    }

    /// The runs that have a record in `first..=last`.
    pub fn overlapping(&self, first: i64, last: i64) -> &[Run] {
        if first > last { &[] } else { &self.runs[self.overlap(first, last)] }
    }

    /// Cuts the runs at both ends of `first..=last`, and returns those within.
    pub fn carve(&mut self, first: i64, last: i64) -> &mut [Run] {
        if first > last {
            return &mut [];
        }
        self.cut_before(first);
        self.cut_before(last.saturating_add(1));

        let within = self.overlap(first, last);
        &mut self.runs[within]
    }

    /// Makes a run begin at `offset`, if that is in this batch.
    pub fn cut_before(&mut self, offset: i64) {
        let index = self.runs.partition_point(|run| run.last < offset);
        let Some(run) = self.runs.get_mut(index).filter(|run| run.first < offset) else { return };

        let rest = Run { first: offset, ..run.clone() };
        run.last = offset - 1;
        self.runs.insert(index + 1, rest);
        self.is_split = true;
    }

    /// Joins neighbors that have become equal.
    pub fn join_runs(&mut self) {
        self.runs.dedup_by(|next, run| {
            let is_same = (run.state, run.delivery_count, run.transition, &run.lock)
                == (next.state, next.delivery_count, next.transition, &next.lock);
            if is_same {
                run.last = next.last;
            }
            is_same
        });
    }

    /// Archives the records of `first..=last` that are in `state`. Returns true if there were any.
    pub fn archive(&mut self, first: i64, last: i64, state: RecordState) -> bool {
        if !self.overlapping(first, last).iter().any(|run| run.state == state) {
            return false;
        }
        for run in self.carve(first, last).iter_mut().filter(|run| run.state == state) {
            run.archive();
        }
        self.join_runs();
        true
    }
}
