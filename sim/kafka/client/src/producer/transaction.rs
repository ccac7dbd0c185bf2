//! The producer's transaction state machine (KIP-98). Decides which calls are allowed and which coordinator
//! request comes next.
//!
//! Under transaction version 1, the producer adds each partition before writing to it (AddPartitionsToTxn,
//! AddOffsetsToTxn), and the epoch changes only after an error (KIP-360). Under version 2 (KIP-890), a write
//! adds its partition implicitly, and every EndTxn bumps the epoch.

use trial_node::{NodeId, Offset, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{ApiKey, ErrorCode, StrBytes};

use crate::consumer::GroupMetadata;

use super::accumulator::Slot;

/// The state of a transactional producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProducerTransactionState {
    /// [`super::Producer::init_transactions`] has not been called, or was not authorized and may be called
    /// again.
    Uninitialized,
    /// Waiting for a producer id, or for a new epoch after an abort.
    Initializing,
    /// Ready for [`super::Producer::begin_transaction`].
    Ready,
    /// The application may send records and offsets, commit or abort.
    InTransaction,
    /// A commit is in progress. The state becomes [`ProducerTransactionState::Ready`] if it succeeds.
    Committing,
    /// An abort is in progress.
    Aborting,
    /// The transaction failed without committing. The application must call
    /// [`super::Producer::abort_transaction`].
    AbortableError(ErrorCode),
    /// The producer is unusable, for example fenced or unauthorized. [`super::Producer::commit_in_doubt`]
    /// says whether its last transaction may have committed.
    FatalError(ErrorCode),
}

/// A request to a coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum TxnRequest {
    FindCoordinator(CoordinatorType),
    InitProducerId,
    AddPartitions(Vec<Slot>),
    AddOffsets,
    CommitOffsets,
    EndTxn { commit: bool },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CoordinatorType {
    Group = 0,
    Transaction = 1,
}

impl TxnRequest {
    /// Returns the coordinator that serves this request, or `None` if any broker can.
    pub fn coordinator(&self) -> Option<CoordinatorType> {
        match self {
            TxnRequest::FindCoordinator(_) => None,
            TxnRequest::CommitOffsets => Some(CoordinatorType::Group),
            TxnRequest::InitProducerId
            | TxnRequest::AddPartitions(_)
            | TxnRequest::AddOffsets
            | TxnRequest::EndTxn { .. } => Some(CoordinatorType::Transaction),
        }
    }
}

/// Offsets to commit with the transaction.
#[derive(Clone, Debug)]
pub(super) struct PendingOffsets {
    pub group: GroupMetadata,
    pub offsets: Vec<(TopicPartition, Offset)>,
    pub metadata: SortedMap<TopicPartition, StrBytes>,
    /// The group's offsets partition is in the transaction, so TxnOffsetCommit may be sent.
    added: bool,
    /// AddOffsetsToTxn was sent, so the partition may have been added.
    asked: bool,
}

/// The action to take after a coordinator error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ErrorAction {
    /// Retry after a backoff.
    Retry,
    /// Look up the coordinator again, then retry.
    Moved,
    /// Abort the transaction.
    Abortable,
    /// Abort the transaction, then bump the epoch (KIP-360).
    AbortableBump,
    /// Let the application initialize the producer again.
    Uninitialize,
    /// Stop the producer.
    Fatal,
}

#[derive(Clone, Debug)]
pub(super) struct Transactions {
    pub id: StrBytes,
    pub state: ProducerTransactionState,
    /// The current transaction uses transaction version 2 or later.
    pub implicit: bool,
    /// The coordinator may know of the transaction, so EndTxn is required.
    started: bool,
    /// The partitions of the transaction.
    partitions: SortedSet<Slot>,
    /// Partitions that still have to be added.
    new: SortedSet<Slot>,
    /// AddPartitionsToTxn was sent for `new`, so those partitions may have been added.
    new_asked: bool,
    pub offsets: Option<PendingOffsets>,
    /// The epoch must be bumped before the next transaction.
    bump: bool,
    /// The coordinator no longer knows the producer id and would reject EndTxn.
    forgotten: bool,
    /// A commit request had an unknown outcome.
    pub commit_in_doubt: bool,
    transaction_coordinator: Option<NodeId>,
    group_coordinator: Option<NodeId>,
    /// A request is in flight; only one is allowed at a time.
    pub in_flight: bool,
    /// The end of the retry backoff.
    pub retry_at: Time,
}

impl Transactions {
    pub fn new(id: StrBytes) -> Transactions {
        Transactions {
            id,
            state: ProducerTransactionState::Uninitialized,
            implicit: false,
            started: false,
            partitions: SortedSet::new(),
            new: SortedSet::new(),
            new_asked: false,
            offsets: None,
            bump: false,
            forgotten: false,
            commit_in_doubt: false,
            transaction_coordinator: None,
            group_coordinator: None,
            in_flight: false,
            retry_at: Time::ZERO,
        }
    }

    pub fn begin(&mut self, implicit: bool) {
        assert_eq!(self.state, ProducerTransactionState::Ready, "begin_transaction requires the Ready state");
        self.state = ProducerTransactionState::InTransaction;
        self.implicit = implicit;
        self.commit_in_doubt = false;
    }

    /// Notes a write to a partition. Returns true if this queues the partition for AddPartitionsToTxn.
    pub fn add(&mut self, slot: Slot) -> bool {
        if self.implicit {
            self.partitions.insert(slot);
            self.started = true;
            false
        } else {
            !self.partitions.contains(&slot) && self.new.insert(slot)
        }
    }

    /// Returns true if the partition is in the transaction, so its records may be sent.
    pub fn has(&self, slot: Slot) -> bool {
        self.partitions.contains(&slot)
    }

    pub fn send_offsets(&mut self, offsets: Vec<(TopicPartition, Offset)>, group: GroupMetadata) {
        assert_eq!(
            self.state,
            ProducerTransactionState::InTransaction,
            "send_offsets requires an open transaction"
        );
        assert!(self.offsets.is_none(), "send_offsets called twice in one transaction");
        // Under version 2 the group coordinator adds its partition itself.
        self.started |= self.implicit;
        self.offsets = Some(PendingOffsets {
            group,
            offsets,
            metadata: SortedMap::new(),
            added: self.implicit,
            asked: false,
        });
    }

    pub fn commit(&mut self) {
        assert_eq!(self.state, ProducerTransactionState::InTransaction, "no open transaction to commit");
        self.state = ProducerTransactionState::Committing;
    }

    pub fn abort(&mut self) {
        let abortable = matches!(
            self.state,
            ProducerTransactionState::InTransaction | ProducerTransactionState::AbortableError(_)
        );
        assert!(abortable, "no open transaction to abort");
        self.state = ProducerTransactionState::Aborting;
        // Drop additions that were never sent. Those already sent must be confirmed, or the transaction could
        // stay open.
        if !self.new_asked {
            self.new.clear();
        }
        self.offsets = self.offsets.take().filter(|offsets| offsets.asked && !offsets.added);
    }

    pub fn is_committing(&self) -> bool {
        self.state == ProducerTransactionState::Committing
    }

    /// Returns true if unsent records must be dropped.
    pub fn drops_unsent(&self) -> bool {
        matches!(self.state, ProducerTransactionState::Aborting | ProducerTransactionState::AbortableError(_))
    }

    /// Returns the next request to send. `idle` means no records are outstanding. A transaction that never
    /// reached a coordinator completes immediately.
    pub fn next(&mut self, idle: bool) -> Option<TxnRequest> {
        if self.in_flight {
            return None;
        }
        let txn_request = match self.state {
            ProducerTransactionState::Initializing => TxnRequest::InitProducerId,
            ProducerTransactionState::InTransaction
            | ProducerTransactionState::Committing
            | ProducerTransactionState::Aborting => self.next_in_transaction(idle)?,
            ProducerTransactionState::Uninitialized
            | ProducerTransactionState::Ready
            | ProducerTransactionState::AbortableError(_)
            | ProducerTransactionState::FatalError(_) => return None,
        };
        match txn_request.coordinator() {
            Some(kind) if self.coordinator(kind).is_none() => Some(TxnRequest::FindCoordinator(kind)),
            _ => Some(txn_request),
        }
    }

    /// Returns the request that keeps the transaction from ending. `idle` means no records are outstanding.
    pub fn awaited(&self, idle: bool) -> Option<ApiKey> {
        match &self.offsets {
            _ if !self.new.is_empty() => Some(ApiKey::AddPartitionsToTxn),
            Some(offsets) if offsets.added => Some(ApiKey::TxnOffsetCommit),
            Some(_) => Some(ApiKey::AddOffsetsToTxn),
            None if idle => self.started.then_some(ApiKey::EndTxn),
            None => Some(ApiKey::Produce),
        }
    }

    fn next_in_transaction(&mut self, idle: bool) -> Option<TxnRequest> {
        if !self.new.is_empty() {
            return Some(TxnRequest::AddPartitions(self.new.iter().copied().collect()));
        }
        if let Some(offsets) = &self.offsets {
            return Some(if offsets.added { TxnRequest::CommitOffsets } else { TxnRequest::AddOffsets });
        }
        let commit = match self.state {
            ProducerTransactionState::Committing => true,
            ProducerTransactionState::Aborting => false,
            _ => return None,
        };
        if !idle {
            return None;
        }
        if self.started && (self.implicit || !self.forgotten) {
            return Some(TxnRequest::EndTxn { commit });
        }
        self.complete();
        (self.state == ProducerTransactionState::Initializing).then_some(TxnRequest::InitProducerId)
    }

    pub fn coordinator(&self, kind: CoordinatorType) -> Option<NodeId> {
        match kind {
            CoordinatorType::Group => self.group_coordinator,
            CoordinatorType::Transaction => self.transaction_coordinator,
        }
    }

    pub fn set_coordinator(&mut self, kind: CoordinatorType, node: Option<NodeId>) {
        match kind {
            CoordinatorType::Group => self.group_coordinator = node,
            CoordinatorType::Transaction => self.transaction_coordinator = node,
        }
    }

    /// Marks a request as in flight.
    pub fn asked(&mut self, txn_request: &TxnRequest) {
        self.in_flight = true;
        match txn_request {
            TxnRequest::AddPartitions(_) => self.new_asked = true,
            TxnRequest::AddOffsets => {
                if let Some(offsets) = &mut self.offsets {
                    offsets.asked = true;
                }
            }
            _ => {}
        }
    }

    /// Schedules a coordinator lookup and a retry after a request got no response.
    pub fn unanswered(&mut self, txn_request: &TxnRequest, retry_at: Time) {
        self.retry_at = retry_at;
        if let Some(kind) = txn_request.coordinator() {
            self.set_coordinator(kind, None);
        }
        self.commit_in_doubt |= *txn_request == TxnRequest::EndTxn { commit: true };
    }

    /// Applies a successful response.
    pub fn done(&mut self, txn_request: &TxnRequest) {
        match txn_request {
            TxnRequest::FindCoordinator(_) => {}
            TxnRequest::InitProducerId => {
                self.state = ProducerTransactionState::Ready;
                self.bump = false;
                self.forgotten = false;
            }
            TxnRequest::AddPartitions(added) => {
                for slot in added {
                    self.new.remove(slot);
                    self.partitions.insert(*slot);
                }
                self.new_asked = false;
                self.started = true;
            }
            TxnRequest::AddOffsets => {
                self.started = true;
                if self.state == ProducerTransactionState::Aborting {
                    self.offsets = None;
                } else if let Some(offsets) = &mut self.offsets {
                    offsets.added = true;
                }
            }
            TxnRequest::CommitOffsets => self.offsets = None,
            TxnRequest::EndTxn { .. } => self.complete(),
        }
    }

    /// Keeps only the offsets in `left`, which have not been committed yet.
    pub fn offsets_left(&mut self, left: &[TopicPartition]) {
        if let Some(offsets) = &mut self.offsets {
            offsets.offsets.retain(|(tp, _)| left.contains(tp));
        }
    }

    fn complete(&mut self) {
        self.state =
            if self.bump { ProducerTransactionState::Initializing } else { ProducerTransactionState::Ready };
        self.started = false;
        self.partitions.clear();
        self.new.clear();
        self.new_asked = false;
        self.offsets = None;
    }

    /// Applies an error response. A retriable request is resent at `retry_at`.
    pub fn refused(&mut self, txn_request: &TxnRequest, error: ErrorCode, retry_at: Time) {
        if *txn_request == (TxnRequest::EndTxn { commit: true }) && !refuses_commit(error) {
            self.commit_in_doubt = true;
        }

        let verdict = verdict(txn_request, error);
        match verdict {
            ErrorAction::Retry | ErrorAction::Moved => self.retry_at = retry_at,
            ErrorAction::Abortable | ErrorAction::AbortableBump => {
                let bump = verdict == ErrorAction::AbortableBump && !self.implicit;
                let cannot_abort = *txn_request == TxnRequest::EndTxn { commit: false };
                self.bump |= bump;
                self.forgotten |= error == ErrorCode::InvalidProducerIdMapping || (bump && cannot_abort);
                self.undone(txn_request);
                if cannot_abort && !bump {
                    self.state = ProducerTransactionState::FatalError(error);
                } else {
                    self.fail(error);
                }
            }
            ErrorAction::Uninitialize => {
                self.state = ProducerTransactionState::Uninitialized;
                self.retry_at = retry_at;
            }
            ErrorAction::Fatal => {
                let fenced = matches!(error, ErrorCode::InvalidProducerEpoch | ErrorCode::ProducerFenced);
                let error = if fenced { ErrorCode::ProducerFenced } else { error };
                self.state = ProducerTransactionState::FatalError(error);
            }
        }

        if verdict == ErrorAction::Moved
            && let Some(kind) = txn_request.coordinator()
        {
            self.set_coordinator(kind, None);
        }
    }

    /// Discards the pending state of a request that definitely failed.
    fn undone(&mut self, txn_request: &TxnRequest) {
        match txn_request {
            TxnRequest::AddPartitions(_) => {
                self.new.clear();
                self.new_asked = false;
            }
            TxnRequest::AddOffsets | TxnRequest::CommitOffsets => self.offsets = None,
            TxnRequest::FindCoordinator(_) | TxnRequest::InitProducerId | TxnRequest::EndTxn { .. } => {}
        }
    }

    /// Handles a failed batch. `numbered` means it had a sequence and may have been sent.
    pub fn batch_failed(&mut self, error: ErrorCode, numbered: bool) {
        match error {
            ErrorCode::ProducerFenced
            | ErrorCode::TransactionalIdAuthorizationFailed
            | ErrorCode::ClusterAuthorizationFailed
            | ErrorCode::InvalidProducerIdMapping
            | ErrorCode::UnsupportedVersion => self.state = ProducerTransactionState::FatalError(error),
            _ => {
                // Only a new epoch can close the sequence gap (KIP-360).
                self.bump |= numbered && !self.implicit;
                self.fail(error);
            }
        }
    }

    /// Moves to an error state that rules out a commit.
    fn fail(&mut self, error: ErrorCode) {
        match self.state {
            ProducerTransactionState::InTransaction | ProducerTransactionState::Committing => {
                self.state = ProducerTransactionState::AbortableError(error);
            }
            // Let an abort continue, and keep the first error.
            ProducerTransactionState::Aborting
            | ProducerTransactionState::AbortableError(_)
            | ProducerTransactionState::FatalError(_) => {}
            ProducerTransactionState::Uninitialized
            | ProducerTransactionState::Initializing
            | ProducerTransactionState::Ready => self.state = ProducerTransactionState::FatalError(error),
        }
    }

    /// Returns true if a transaction's first request is briefly blocked while the previous transaction
    /// completes.
    pub fn awaits_previous_transaction(&self, txn_request: &TxnRequest, error: ErrorCode) -> bool {
        error == ErrorCode::ConcurrentTransactions
            && matches!(txn_request, TxnRequest::AddPartitions(_))
            && self.partitions.is_empty()
    }
}

/// Returns true if `error` is retriable. Kafka's clients also retry CONCURRENT_TRANSACTIONS, although the
/// error table does not mark it so.
pub(super) fn is_retriable(error: ErrorCode) -> bool {
    error.is_retriable() || error == ErrorCode::ConcurrentTransactions
}

/// Returns true if `error` guarantees that EndTxn did not commit.
fn refuses_commit(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::ConcurrentTransactions
            | ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::ProducerFenced
            | ErrorCode::InvalidProducerEpoch
            | ErrorCode::InvalidTxnState
            | ErrorCode::InvalidProducerIdMapping
            | ErrorCode::UnknownProducerId
            | ErrorCode::TransactionAbortable
            | ErrorCode::TransactionalIdAuthorizationFailed
            | ErrorCode::InvalidRequest
            | ErrorCode::UnsupportedVersion
    )
}

fn verdict(txn_request: &TxnRequest, error: ErrorCode) -> ErrorAction {
    match (error, txn_request) {
        (ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable, _) => ErrorAction::Moved,
        (ErrorCode::RequestTimedOut, TxnRequest::CommitOffsets) => ErrorAction::Moved,
        (error, _) if is_retriable(error) => ErrorAction::Retry,
        (ErrorCode::TransactionAbortable, _) => ErrorAction::Abortable,
        // A new producer id would let a fenced producer return (KAFKA-18019).
        (ErrorCode::InvalidProducerIdMapping, _) => ErrorAction::Fatal,
        (
            ErrorCode::TransactionalIdAuthorizationFailed | ErrorCode::ClusterAuthorizationFailed,
            TxnRequest::InitProducerId,
        ) => ErrorAction::Uninitialize,
        (ErrorCode::UnknownProducerId, txn_request) if *txn_request != TxnRequest::InitProducerId => {
            ErrorAction::AbortableBump
        }
        (
            ErrorCode::FencedInstanceId
            | ErrorCode::UnknownMemberId
            | ErrorCode::IllegalGeneration
            | ErrorCode::StaleMemberEpoch
            | ErrorCode::FencedMemberEpoch
            | ErrorCode::GroupAuthorizationFailed,
            TxnRequest::CommitOffsets
            | TxnRequest::AddOffsets
            | TxnRequest::FindCoordinator(CoordinatorType::Group),
        ) => ErrorAction::Abortable,
        // These errors are per partition, but the coordinator adds all partitions or none.
        (
            ErrorCode::TopicAuthorizationFailed
            | ErrorCode::OperationNotAttempted
            | ErrorCode::InvalidTopicException,
            TxnRequest::AddPartitions(_),
        ) => ErrorAction::Abortable,
        _ => ErrorAction::Fatal,
    }
}
