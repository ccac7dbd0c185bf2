//! Ends deliveries: by an acknowledgement, with the member's session, or when the lock expires.
//!
//! The first two are transitions, which hold only once the share coordinator has stored them. Until then nobody can
//! acquire the records, and a failure gives them back to their member. An expiry holds at once.

use trial_node::trace::ShareChange;
use trial_node::{KnownBug, Offset, Time};
use trial_wire::{ErrorCode, StrBytes};

use super::in_flight::{InFlightBatch, RecordState, Run, StateRange, Transition};
use super::{Output, Rules, SharePartition};

/// The acknowledge types. The first is for an offset that has no record.
const GAP: i8 = 0;
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;
pub(in crate::share) const RENEW: i8 = 4;

/// A member's verdict on `first..=last`.
#[derive(Clone, Debug)]
pub(in crate::share) struct Acknowledgement {
    pub first: i64,
    pub last: i64,
    /// One type for all offsets, or one for each.
    pub types: Vec<i8>,
}

impl Acknowledgement {
    /// Returns true if the ranges ascend, and their types fit them and do not exceed `type_max`.
    pub fn are_valid(all: &[Acknowledgement], type_max: i8) -> bool {
        let mut before = -1;
        all.iter().all(|Acknowledgement { first, last, types }| {
            let ascends = (std::mem::replace(&mut before, *last)..=*last).contains(first);
            let fits = types.len() == 1 || last.checked_sub(*first) == Some(types.len() as i64 - 1);
            ascends && fits && types.iter().all(|kind| (GAP..=type_max).contains(kind))
        })
    }

    /// Lists the stretches of one type, each as its first offset, its last offset and the type.
    pub fn stretches(&self) -> impl Iterator<Item = (i64, i64, i8)> {
        let mut next = self.first;
        self.types.chunk_by(i8::eq).map(move |same| {
            let first = next;
            let last = if self.types.len() == 1 { self.last } else { first + (same.len() as i64 - 1) };
            next = last.saturating_add(1);
            (first, last, same[0])
        })
    }
}

/// The reason that acknowledgements did not hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::share) struct AcknowledgeError {
    pub code: ErrorCode,
    pub message: Option<StrBytes>,
}

impl AcknowledgeError {
    pub fn new(code: ErrorCode, message: &'static str) -> AcknowledgeError {
        AcknowledgeError { code, message: Some(StrBytes::from_static_str(message)) }
    }

    pub fn not_in_flight() -> AcknowledgeError {
        AcknowledgeError::state(
            "Batch record not found. The request batch offsets are not found in the cache.",
        )
    }

    fn state(message: &'static str) -> AcknowledgeError {
        AcknowledgeError::new(ErrorCode::InvalidRecordState, message)
    }
}

impl From<ErrorCode> for AcknowledgeError {
    fn from(code: ErrorCode) -> AcknowledgeError {
        AcknowledgeError { code, message: None }
    }
}

/// New states for the share coordinator to store.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::share) struct StateWrite {
    /// The transition that waits for this write. Without one, the states hold whatever the outcome.
    transition: Option<u64>,
    /// In order.
    pub ranges: Vec<StateRange>,
}

impl StateWrite {
    pub(super) fn of(ranges: Vec<StateRange>) -> StateWrite {
        StateWrite { transition: None, ranges }
    }

    pub fn is_transition(&self) -> bool {
        self.transition.is_some()
    }
}

/// Records that are due in the dead letter queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::share) struct DeadLetters {
    pub first: i64,
    pub last: i64,
    pub delivery_count: i16,
    /// True if a member rejected them, and false if they used up their deliveries.
    pub is_rejection: bool,
}

impl DeadLetters {
    pub(super) fn of(range: StateRange, is_rejection: bool) -> DeadLetters {
        DeadLetters {
            first: range.first,
            last: range.last,
            delivery_count: range.delivery_count,
            is_rejection,
        }
    }
}

impl Rules {
    /// The state of records that will not be delivered again, although nobody accepted them.
    fn given_up(&self) -> RecordState {
        if self.has_dead_letters { RecordState::Archiving } else { RecordState::Archived }
    }

    /// The state of records whose delivery has failed.
    fn released(&self, run: &Run, start_offset: i64) -> RecordState {
        match run.delivery_count >= self.delivery_limit {
            _ if run.last < start_offset => RecordState::Archived,
            true => self.given_up(),
            false => RecordState::Available,
        }
    }
}

impl SharePartition {
    /// Applies all of a member's [valid](Acknowledgement::are_valid) acknowledgements, or none apart from renewals.
    /// Returns the write that must succeed for them to hold, if they need one.
    ///
    /// # Errors
    /// INVALID_RECORD_STATE if the member does not hold a record, and INVALID_REQUEST if one is not in flight.
    pub fn acknowledge(
        &mut self,
        now: Time,
        member: &StrBytes,
        acknowledgements: &[Acknowledgement],
    ) -> Result<Option<StateWrite>, AcknowledgeError> {
        let mut write = self.begin_transition();
        for acknowledgement in acknowledgements {
            if let Err(error) = self.apply(now, member, acknowledgement, &mut write) {
                self.roll_back(now, &write);
                return Err(error);
            }
        }
        Ok((!write.ranges.is_empty()).then_some(write))
    }

    fn begin_transition(&mut self) -> StateWrite {
        self.last_transition += 1;
        StateWrite { transition: Some(self.last_transition), ranges: Vec::new() }
    }

    fn apply(
        &mut self,
        now: Time,
        member: &StrBytes,
        acknowledgement: &Acknowledgement,
        write: &mut StateWrite,
    ) -> Result<(), AcknowledgeError> {
        // A retry may name records that the start offset has passed. Kafka answers that all is well.
        if acknowledgement.last < self.start_offset {
            return Ok(());
        }
        self.check_in_flight(acknowledgement)?;

        let SharePartition { rules, start_offset, last_transition: id, .. } = *self;
        let until = now + rules.lock_duration;
        self.next_expiry = self.next_expiry.min(until);
        for (first, last, kind) in acknowledgement.stretches() {
            let first = first.max(start_offset);
            for batch in self.around(first, last) {
                check_holder(batch, (first, last), member)?;
                batch.is_split |= acknowledgement.types.len() > 1 && batch.last >= first;

                for run in batch.carve(first, last) {
                    run.state = match (kind, &mut run.lock) {
                        (RENEW, Some(lock)) if rules.may_renew => {
                            lock.until = until;
                            continue;
                        }
                        (RENEW, _) => {
                            let message = "Renewing acquisition locks is not enabled for the group.";
                            return Err(AcknowledgeError::state(message));
                        }
                        (ACCEPT, _) => RecordState::Acknowledged,
                        (RELEASE, _) => rules.released(run, start_offset),
                        (REJECT, _) => rules.given_up(),
                        _ => RecordState::Archived,
                    };
                    run.transition = Some(Transition { id, is_release: kind == RELEASE });
                    run.range().append_to(&mut write.ranges);
                }
            }
        }
        Ok(())
    }

    fn check_in_flight(
        &self,
        Acknowledgement { first, last, .. }: &Acknowledgement,
    ) -> Result<(), AcknowledgeError> {
        let known = self.floor((*first).max(self.start_offset)).and(self.floor(*last));
        let batch = known.ok_or_else(AcknowledgeError::not_in_flight)?;

        let message = match batch.last {
            end if end < *first => {
                "Batch record not found. The first offset in request is past acquired records."
            }
            end if end < *last => {
                "Batch record not found. The last offset in request is past acquired records."
            }
            _ => return Ok(()),
        };
        Err(AcknowledgeError::new(ErrorCode::InvalidRequest, message))
    }

    /// Releases all records that a member holds.
    pub fn release(&mut self, member: &StrBytes) {
        let mut write = self.begin_transition();
        let transition = Transition { id: self.last_transition, is_release: true };
        let is_its = |run: &Run| run.held().is_some_and(|lock| lock.member == *member);

        for batch in self.batches.values_mut().filter(|batch| batch.runs.iter().any(is_its)) {
            batch.cut_before(self.start_offset);
            for run in batch.runs.iter_mut().filter(|run| is_its(run)) {
                run.state = self.rules.released(run, self.start_offset);
                run.transition = Some(transition);
                run.range().append_to(&mut write.ranges);
            }
        }

        if !write.ranges.is_empty() {
            self.outputs.push(Output::Write(write));
        }
    }

    /// Takes records back from the members whose locks have run out.
    pub fn expire_locks(&mut self, now: Time) {
        let mut ranges = Vec::new();
        let is_due = |run: &Run| run.held().is_some_and(|lock| lock.until <= now);

        for batch in self.batches.values_mut().filter(|batch| batch.runs.iter().any(is_due)) {
            batch.cut_before(self.start_offset);
            for run in batch.runs.iter_mut().filter(|run| is_due(run)) {
                run.state = self.rules.released(run, self.start_offset);
                expire(run, self.start_offset, &mut self.outputs);
                self.may_redeliver |= run.state == RecordState::Available;
                run.range().append_to(&mut ranges);
            }
            batch.join_runs();
        }

        let locks = self.batches.values().flat_map(|batch| &batch.runs).filter_map(Run::held);
        self.next_expiry = locks.map(|lock| lock.until).min().unwrap_or(Time::MAX);
        if !ranges.is_empty() {
            self.outputs.extend([Output::Write(StateWrite::of(ranges)), Output::Wake]);
        }
    }

    /// Takes the outcome of a write.
    pub fn written(&mut self, now: Time, write: &StateWrite, is_stored: bool) {
        match write.transition {
            Some(_) if !is_stored => return self.roll_back(now, write),
            Some(_) => self.commit(write),
            None => {
                let archiving = write.ranges.iter().filter(|range| range.state == RecordState::Archiving);
                self.outputs
                    .extend(archiving.map(|range| Output::DeadLetters(DeadLetters::of(*range, false))));
            }
        }
        // As in Kafka, released records alone wake no fetch.
        if self.advance() {
            self.outputs.push(Output::Wake);
        }
    }

    fn commit(&mut self, write: &StateWrite) {
        let start_offset = self.start_offset;
        let mut outputs = Vec::new();
        self.end_transition(write, |run, transition| {
            if run.lock.take().is_some() && transition.is_release {
                outputs.extend(exhausted(run, start_offset));
            }
            if run.state == RecordState::Archiving {
                outputs.push(Output::DeadLetters(DeadLetters::of(run.range(), !transition.is_release)));
            }
        });
        self.outputs.append(&mut outputs);
    }

    fn roll_back(&mut self, now: Time, write: &StateWrite) {
        let SharePartition { rules, start_offset, mut next_expiry, .. } = *self;
        let mut outputs = Vec::new();
        self.end_transition(write, |run, _| {
            // Records that were archived meanwhile have no lock.
            let Some(lock) = &mut run.lock else { return };
            if lock.until > now {
                run.state = RecordState::Acquired;
                next_expiry = next_expiry.min(lock.until);
            } else if rules.behavior.has_bug(KnownBug::LockOutlivesRollback) {
                run.state = RecordState::Acquired;
                lock.until = Time::MAX;
            } else {
                // Kafka neither stores this, nor thinks of the dead letter queue here.
                let is_exhausted = run.delivery_count >= rules.delivery_limit;
                run.state = if is_exhausted { RecordState::Archived } else { RecordState::Available };
                expire(run, start_offset, &mut outputs);
                if is_exhausted && rules.has_dead_letters {
                    let why =
                        "their last lock expired while a write to the share coordinator failed".to_owned();
                    let (first, last) = (Offset(run.first), Offset(run.last));
                    outputs.push(Output::Trace(ShareChange::DeadLettersLost { first, last, why }));
                }
            }
        });
        self.next_expiry = next_expiry;
        self.outputs.append(&mut outputs);
    }

    /// Ends the transition of `write`, and calls `each` for the runs that were in it.
    fn end_transition(&mut self, write: &StateWrite, mut each: impl FnMut(&mut Run, Transition)) {
        let (Some(first), Some(last)) = (write.ranges.first(), write.ranges.last()) else { return };
        let mut may_redeliver = false;
        for batch in self.around(first.first, last.last) {
            for run in &mut batch.runs {
                if let Some(transition) = run.transition.take_if(|it| Some(it.id) == write.transition) {
                    each(run, transition);
                    may_redeliver |= run.state == RecordState::Available;
                }
            }
            batch.join_runs();
        }
        self.may_redeliver |= may_redeliver;
    }

    /// Archives records once their dead letters have been written, or given up on.
    pub fn dead_letters_done(&mut self, DeadLetters { first, last, delivery_count, .. }: DeadLetters) {
        self.archive(first, last, RecordState::Archiving);
        let ranges = vec![StateRange { first, last, state: RecordState::Archived, delivery_count }];
        self.outputs.push(Output::Write(StateWrite::of(ranges)));
    }
}

/// Checks that `member` holds all of the batch's records in `first..=last`.
fn check_holder(
    batch: &InFlightBatch,
    (first, last): (i64, i64),
    member: &StrBytes,
) -> Result<(), AcknowledgeError> {
    for run in batch.overlapping(first, last) {
        return Err(AcknowledgeError::state(match (run.held(), batch.is_split) {
            (Some(lock), _) if lock.member == *member => continue,
            (Some(_), false) => "Member is not the owner of batch record",
            (Some(_), true) => "Member is not the owner of offset",
            (None, false) => "The batch cannot be acknowledged. The batch is not in the acquired state.",
            (None, true) => "The offset cannot be acknowledged. The offset is not acquired.",
        }));
    }
    Ok(())
}

/// Drops the expired lock of a run that already has its next state.
fn expire(run: &mut Run, start_offset: i64, outputs: &mut Vec<Output>) {
    let Some(lock) = run.lock.take() else { return };
    let (first, last, delivery_count) = (Offset(run.first), Offset(run.last), run.delivery_count);
    outputs.push(Output::Trace(ShareChange::LocksExpired {
        member: lock.member,
        first,
        last,
        delivery_count,
    }));
    outputs.extend(exhausted(run, start_offset));
}

/// Reports released records that will not be delivered again, unless the log has lost them anyway.
fn exhausted(run: &Run, start_offset: i64) -> Option<Output> {
    let (first, last, delivery_count) = (Offset(run.first), Offset(run.last), run.delivery_count);
    let is_exhausted = run.state != RecordState::Available && run.last >= start_offset;
    is_exhausted.then_some(Output::Trace(ShareChange::Exhausted { first, last, delivery_count }))
}
