//! What a log owes a producer's batches and markers, as functions of plain facts (KIP-98, KIP-360, KIP-890).

use trial_log::{CachedBatch, ProducerView, VerificationGuard, VerificationView, WrittenView};
use trial_node::Offset;
use trial_wire::ErrorCode;

use super::machine::require;

/// The number of batches in which a log recognizes a retry.
const REMEMBERED: usize = 5;

/// A batch of a producer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt {
    pub epoch: i16,
    /// The first and last sequence number, or `None` for an offset commit.
    pub sequences: Option<(i32, i32)>,
    pub is_transactional: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Append,
    /// It is a retry of the batch at this offset.
    Duplicate(Offset),
    Refuse(ErrorCode),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Marker {
    pub epoch: i16,
    pub coordinator_epoch: i32,
}

pub(super) fn is_fenced(known: &ProducerView, epoch: i16) -> bool {
    known.written.as_ref().is_some_and(|written| epoch < written.epoch)
}

pub(super) fn is_open(known: &ProducerView, epoch: i16) -> bool {
    known.written.as_ref().is_some_and(|written| written.epoch == epoch && written.open_since.is_some())
}

/// Returns true if the batch would begin a transaction.
pub(super) fn begins(known: &ProducerView, attempt: Attempt) -> bool {
    attempt.is_transactional && !is_fenced(known, attempt.epoch) && !is_open(known, attempt.epoch)
}

/// Judges a batch. `verifies` is `transaction.partition.verification.enable`.
pub(super) fn judge(known: &ProducerView, attempt: Attempt, verifies: bool) -> Verdict {
    let cached = known.written.iter().filter(|it| it.epoch == attempt.epoch).flat_map(|it| &it.batches);
    match cached.into_iter().find(|batch| Some(batch.sequences) == attempt.sequences) {
        Some(original) => Verdict::Duplicate(original.first_offset),
        None => admit(known, attempt, verifies).map_or_else(Verdict::Refuse, |()| Verdict::Append),
    }
}

fn admit(known: &ProducerView, attempt: Attempt, verifies: bool) -> Result<(), ErrorCode> {
    let is_verified = known.verification.is_some_and(|it| it.verified == Some(attempt.epoch));
    require(!is_fenced(known, attempt.epoch), ErrorCode::InvalidProducerEpoch)?;
    require(is_verified || !verifies || !begins(known, attempt), ErrorCode::InvalidTxnState)?;

    if let Some((first, _)) = attempt.sequences {
        let overtakes = known.verification.is_some_and(|it| first > it.lowest_sequence);
        let is_next = next_sequence(known, attempt.epoch).is_none_or(|next| first == next);
        require(is_next && !overtakes, ErrorCode::OutOfOrderSequenceNumber)?;
    }

    let has_open = known.written.as_ref().is_some_and(|written| written.open_since.is_some());
    require(attempt.is_transactional || !has_open, ErrorCode::InvalidTxnState)
}

/// Returns `None` if any sequence will do, since the producer's records may have been deleted.
fn next_sequence(known: &ProducerView, epoch: i16) -> Option<i32> {
    let Some(written) = &known.written else { return has_own_epoch(known, epoch).then_some(0) };
    let last = written.batches.last().filter(|_| written.epoch == epoch);
    Some(last.and_then(|batch| batch.sequences.1.checked_add(1)).unwrap_or(0))
}

/// Returns true if a transaction of version 2 is about to begin in this epoch.
fn has_own_epoch(known: &ProducerView, epoch: i16) -> bool {
    known.verification.is_some_and(|it| it.bumps_epoch && it.epoch == epoch)
}

/// The state once the coordinator is being asked. `guard` is used if there is no verification yet.
pub(super) fn asking(
    known: &ProducerView,
    attempt: Attempt,
    bumps_epoch: bool,
    guard: VerificationGuard,
) -> ProducerView {
    let Attempt { epoch, .. } = attempt;
    let lowest_sequence = attempt.sequences.map_or(-1, |(first, _)| first);
    let fresh = VerificationView { guard, verified: None, epoch, lowest_sequence, bumps_epoch };
    let verification = match known.verification {
        None => fresh,
        Some(earlier) if earlier.epoch < epoch => VerificationView { guard: earlier.guard, ..fresh },
        Some(earlier) if earlier.epoch > epoch => earlier,
        Some(earlier) => {
            VerificationView { lowest_sequence: earlier.lowest_sequence.min(lowest_sequence), ..earlier }
        }
    };
    ProducerView { verification: Some(verification), ..known.clone() }
}

/// The state once the coordinator has agreed. That counts for nothing if a marker has taken the guard away.
pub(super) fn confirmed(known: &ProducerView, epoch: i16, guard: VerificationGuard) -> ProducerView {
    let mut next = known.clone();
    if let Some(verification) = next.verification.as_mut().filter(|it| it.guard == guard) {
        verification.verified = verification.verified.max(Some(epoch));
    }
    next
}

pub(super) fn appended(known: &ProducerView, attempt: Attempt, first_offset: Offset) -> ProducerView {
    let mut written = in_epoch(known, attempt.epoch);
    written.batches.push(CachedBatch { sequences: attempt.sequences.unwrap_or_default(), first_offset });
    written.batches.drain(..written.batches.len().saturating_sub(REMEMBERED));
    written.open_since = written.open_since.or(attempt.is_transactional.then_some(first_offset));
    ProducerView {
        written: Some(written),
        verification: known.verification.filter(|_| !attempt.is_transactional),
    }
}

/// Returns the state after a marker, or the error that refuses it.
pub(super) fn marked(known: &ProducerView, marker: Marker) -> Result<ProducerView, ErrorCode> {
    let Marker { epoch, coordinator_epoch } = marker;
    let written = in_epoch(known, epoch);
    require(!is_fenced(known, epoch), ErrorCode::InvalidProducerEpoch)?;
    let is_current = known.written.is_none() || coordinator_epoch >= written.coordinator_epoch;
    require(is_current, ErrorCode::TransactionCoordinatorFenced)?;

    // In version 2 a marker has the epoch of the next transaction, whose verification goes on.
    let verification = known.verification.filter(|_| has_own_epoch(known, epoch));
    Ok(ProducerView {
        written: Some(WrittenView { coordinator_epoch, open_since: None, ..written }),
        verification,
    })
}

fn in_epoch(known: &ProducerView, epoch: i16) -> WrittenView {
    match &known.written {
        Some(written) if written.epoch == epoch => written.clone(),
        Some(written) => WrittenView { epoch, batches: Vec::new(), ..*written },
        None => WrittenView { epoch, batches: Vec::new(), coordinator_epoch: -1, open_since: None },
    }
}
