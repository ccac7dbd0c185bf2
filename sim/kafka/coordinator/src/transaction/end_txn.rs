//! Handles EndTxn, which commits or aborts a transaction (KIP-98, KIP-890).

use trial_node::view::TransactionState;
use trial_node::{ProducerEpoch, ProducerId};
use trial_wire::messages::EndTxnRequest;
use trial_wire::{ErrorCode, StrBytes};

use super::TransactionCoordinator;
use super::answer::Caller;
use super::coordinator::{Entry, ProducerIdPurpose, transaction_version};
use super::metadata::{LAST_EPOCH, ProducerIdAndEpoch, TransactionMetadata};
use crate::{CoordinatorCallId, CoordinatorContext};

/// The action to take for a valid EndTxn.
enum Decision {
    /// The transaction has already ended, but the response was lost.
    Retry,
    /// End the transaction.
    Take,
}

impl TransactionCoordinator {
    pub(super) fn end_txn(
        &mut self,
        env: &mut CoordinatorContext<'_>,
        call: CoordinatorCallId,
        version: i16,
        body: EndTxnRequest,
    ) {
        let caller = Caller::EndTxn { call, version };
        let id: StrBytes = body.transactional_id.0;
        let commit = body.committed;
        let producer = ProducerIdAndEpoch {
            producer_id: ProducerId(body.producer_id.0),
            producer_epoch: ProducerEpoch(body.producer_epoch),
        };

        // Transaction version 2 applies only if both the client and the cluster support it.
        let client_version = if version >= 5 && transaction_version(env) >= 2 { 2 } else { 0 };

        let entry = self.ids.get(&id);
        let decision = match entry {
            _ if id.is_empty() => Err(ErrorCode::InvalidRequest),
            None => Err(ErrorCode::InvalidProducerIdMapping),
            Some(entry) if client_version >= 2 => decide_v2(entry, producer, commit),
            Some(entry) => decide_v1(entry, producer, commit),
        };
        if client_version >= 2
            && matches!(decision, Ok(Decision::Take))
            && let Err(error) = self.check_epoch_left(&id)
        {
            return self.answer(caller, Err(error));
        }

        let known = self.ids.get(&id).and_then(Entry::committed);
        match (decision, known) {
            (Err(error), _) => {
                self.trace_refusal(&id, producer, error);
                self.answer(caller, Err(error));
            }
            (Ok(Decision::Retry), known) => {
                let known = known.cloned();
                self.answer(caller, Ok(known.as_ref()));
            }
            (Ok(Decision::Take), known) => {
                let known = known.expect("there is a transaction to decide");
                // Each end bumps the epoch (KIP-890). If no epoch is left, the producer needs a new id.
                if client_version >= 2 && known.is_exhausted() {
                    return self.request_producer_id(&id, ProducerIdPurpose::Decide { caller, commit });
                }
                let next = known.decided(commit, client_version, ProducerId::NONE, env.now.wall_ms);
                self.append(env, &id, Some(next), caller);
            }
        }
    }
}

/// Version 1 does not bump the epoch per transaction, so only the state can identify a retry.
fn decide_v1(entry: &Entry, producer: ProducerIdAndEpoch, commit: bool) -> Result<Decision, ErrorCode> {
    let Some(known) = entry.committed() else { return Err(ErrorCode::InvalidProducerIdMapping) };
    if known.log.producer_id != producer.producer_id {
        return Err(ErrorCode::InvalidProducerIdMapping);
    }
    if known.log.producer_epoch != producer.producer_epoch {
        return Err(ErrorCode::ProducerFenced);
    }
    if entry.is_busy() {
        return Err(ErrorCode::ConcurrentTransactions);
    }
    match known.log.state {
        TransactionState::Ongoing => Ok(Decision::Take),
        TransactionState::CompleteCommit if commit => Ok(Decision::Retry),
        TransactionState::CompleteAbort if !commit => Ok(Decision::Retry),
        _ => Err(ErrorCode::InvalidTxnState),
    }
}

/// Version 2 bumps the epoch per transaction, so the previous epoch identifies a retry.
fn decide_v2(entry: &Entry, producer: ProducerIdAndEpoch, commit: bool) -> Result<Decision, ErrorCode> {
    // Check this first: the producer may already be using an id and epoch that only take effect here once the
    // markers are written (KAFKA-18660).
    if entry.is_busy() {
        return Err(ErrorCode::ConcurrentTransactions);
    }
    let Some(known) = entry.committed() else { return Err(ErrorCode::InvalidProducerIdMapping) };
    let is_complete =
        matches!(known.log.state, TransactionState::CompleteCommit | TransactionState::CompleteAbort);
    let is_retry = is_complete && known.bumps_epoch() && has_previous_epoch(known, producer);
    if !is_retry && known.log.producer_id != producer.producer_id {
        return Err(ErrorCode::InvalidProducerIdMapping);
    }
    if !is_retry && known.log.producer_epoch != producer.producer_epoch {
        return Err(ErrorCode::ProducerFenced);
    }
    match known.log.state {
        TransactionState::CompleteCommit if is_retry && commit => Ok(Decision::Retry),
        TransactionState::CompleteAbort if is_retry && !commit => Ok(Decision::Retry),
        _ if is_retry => Err(ErrorCode::InvalidTxnState),
        TransactionState::Ongoing => Ok(Decision::Take),
        // The producer cannot know whether its requests started a transaction. Abort anyway, so that a
        // delayed request cannot start one in this epoch.
        _ if !commit => Ok(Decision::Take),
        _ => Err(ErrorCode::InvalidTxnState),
    }
}

/// Returns true if the producer has the id and epoch from before the last transaction ended.
fn has_previous_epoch(known: &TransactionMetadata, producer: ProducerIdAndEpoch) -> bool {
    let is_same = producer.producer_id == known.log.producer_id
        && i32::from(producer.producer_epoch.0) + 1 == i32::from(known.log.producer_epoch.0);
    let is_previous = producer.producer_id == known.log.previous_producer_id
        && producer.producer_epoch == LAST_EPOCH
        && known.log.producer_epoch == ProducerEpoch(0);
    is_same || is_previous
}
