//! Verifies a transaction before its first write to a partition (KIP-890).
//!
//! The coordinator confirms that the partition is part of the producer's open transaction. A guard in the log
//! detects whether the transaction ends between that check and the append.

pub(super) mod inspect;

use trial_log::{FirstWrite, VerificationGuard};
use trial_node::{KnownBug, ProducerEpoch, ProducerId, Time, TopicIdPartition, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::ProduceRequest;
use trial_wire::{Batch, ErrorCode, StrBytes};

use super::committed::Waiter;
use super::produce::{Rejection, TOPIC_ID_VERSION};
use super::timers::Timer;
use super::why_unverified;
use super::{ReplicaContext, ReplicaManager, ReplicaOutput};
use crate::Token;

/// Identifies a verification request to a transaction coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VerificationId(pub u64);

/// The transaction features a client supports, inferred from its request version (KIP-890).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionSupport {
    /// Does not support TRANSACTION_ABORTABLE: Produce up to version 10, TxnOffsetCommit up to 3.
    DefaultError,
    /// Supports TRANSACTION_ABORTABLE: Produce 11, TxnOffsetCommit 4.
    GenericError,
    /// Transaction version 2, the broker adds the partition: Produce 12, TxnOffsetCommit 5 and later.
    AddPartition,
}

impl TransactionSupport {
    /// Returns true if the leader may rely on each of the client's transactions having its own epoch.
    fn bumps_epoch(self) -> bool {
        self == TransactionSupport::AddPartition
    }

    fn of_produce(version: i16) -> TransactionSupport {
        match version {
            ..=10 => TransactionSupport::DefaultError,
            11 => TransactionSupport::GenericError,
            12.. => TransactionSupport::AddPartition,
        }
    }

    /// Maps a coordinator error to one the client understands.
    fn error(self, code: ErrorCode) -> ErrorCode {
        match code {
            ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
            ErrorCode::TransactionAbortable if self == TransactionSupport::DefaultError => {
                ErrorCode::InvalidTxnState
            }
            code => code,
        }
    }
}

/// Verifications awaiting a result.
#[derive(Clone, Debug, Default)]
pub(super) struct Verifications {
    waiting: SortedMap<VerificationId, PendingVerification>,
    last_id: u64,
}

#[derive(Clone, Debug)]
struct PendingVerification {
    producer_id: ProducerId,
    producer_epoch: ProducerEpoch,
    support: TransactionSupport,
    asked: Vec<GuardedPartition>,
    requester: Requester,
}

/// A partition whose transaction is being verified.
#[derive(Clone, Copy, Debug)]
struct GuardedPartition {
    tp: TopicIdPartition,
    guard: VerificationGuard,
}

/// The operation to resume after verification.
#[derive(Clone, Debug)]
enum Requester {
    Produce(Box<UnverifiedProduce>),
    Own(Waiter),
}

/// A Produce request whose transaction is being verified.
#[derive(Clone, Debug)]
struct UnverifiedProduce {
    token: Token,
    version: i16,
    request: ProduceRequest,
    /// The deadline for retrying while the producer's previous transaction is still completing.
    retry_until: Time,
}

impl ReplicaManager {
    /// Verifies that a coordinator's partition is part of a producer's open transaction, before
    /// [`ReplicaManager::append_own`] writes to it for TxnOffsetCommit.
    ///
    /// Emits [`ReplicaOutput::Verified`], which stays valid until the producer's next marker. Succeeds immediately
    /// if the transaction is already open in the partition, or if `transaction.partition.verification.enable`
    /// is off and the partition need not be added.
    pub fn verify_own(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        transactional_id: &StrBytes,
        (producer_id, producer_epoch): (ProducerId, ProducerEpoch),
        support: TransactionSupport,
        waiter: Waiter,
    ) {
        if !self.asks_coordinator(support) {
            return self.after.outputs.push_back(ReplicaOutput::Verified { waiter, result: Ok(()) });
        }
        if self.is_fenced(tp, (producer_id, producer_epoch)) {
            let result = Err(ErrorCode::InvalidProducerEpoch);
            return self.after.outputs.push_back(ReplicaOutput::Verified { waiter, result });
        }

        // Offset commits have no sequence numbers.
        let write = FirstWrite { sequence: -1, bumps_epoch: support.bumps_epoch() };
        let Some(partition) = self.partitions.get_mut(&tp).filter(|partition| partition.is_leader()) else {
            let result = Err(ErrorCode::NotCoordinator);
            return self.after.outputs.push_back(ReplicaOutput::Verified { waiter, result });
        };
        let guard = partition.log.begin_verification(producer_id, producer_epoch, write, ctx.now.wall_ms);
        let Some(guard) = guard else {
            return self.after.outputs.push_back(ReplicaOutput::Verified { waiter, result: Ok(()) });
        };

        let asked = vec![GuardedPartition { tp, guard }];
        let verification = PendingVerification {
            producer_id,
            producer_epoch,
            support,
            asked,
            requester: Requester::Own(waiter),
        };
        self.ask(transactional_id.clone(), verification);
    }

    /// Handles the per-partition results of a [`ReplicaOutput::VerifyTransaction`]. Omitted partitions count as
    /// `Ok`.
    ///
    /// Pass NETWORK_EXCEPTION if there was no response, and COORDINATOR_NOT_AVAILABLE if the coordinator is
    /// unknown.
    pub fn handle_verification(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        id: VerificationId,
        results: Vec<(TopicPartition, Result<(), ErrorCode>)>,
    ) {
        let Some(verification) = self.verifications.waiting.get(&id) else { return };
        let busy =
            |(_, result): &(_, Result<(), ErrorCode>)| *result == Err(ErrorCode::ConcurrentTransactions);
        if let Requester::Produce(unverified) = &verification.requester
            && verification.support == TransactionSupport::AddPartition
            && ctx.now.mono < unverified.retry_until
            && results.iter().any(busy)
        {
            let at = ctx.now.mono + self.config.add_partitions_to_txn_retry_backoff;
            return self.timers.set(at, Timer::Verify(id));
        }

        let verification = self.verifications.waiting.remove(&id).expect("the entry was just looked up");
        let mut refused = Vec::new();
        for &GuardedPartition { tp, guard } in &verification.asked {
            let Some(partition) = self.partitions.get_mut(&tp) else { continue };
            let named = |(name, _): &&(TopicPartition, _)| {
                name.partition == tp.partition && name.topic == partition.topic
            };
            match results.iter().find(named) {
                Some((_, Err(code))) => {
                    refused.push((tp, partition.name(), verification.support.error(*code)))
                }
                _ => partition.log.confirm_verification(
                    verification.producer_id,
                    verification.producer_epoch,
                    guard,
                ),
            }
        }

        match verification.requester {
            Requester::Own(waiter) => {
                let result = refused.first().map_or(Ok(()), |(.., code)| Err(own_error(*code)));
                self.after.outputs.push_back(ReplicaOutput::Verified { waiter, result });
            }
            Requester::Produce(unverified) => {
                let UnverifiedProduce { token, version, request, .. } = *unverified;
                let bumps_epoch = verification.support.bumps_epoch();
                let producer = (verification.producer_id, verification.producer_epoch);
                let refused = refused.into_iter().map(|(tp, name, code)| {
                    let rejection = produce_rejection(code, bumps_epoch);
                    (tp, rejection.because(why_unverified(name, producer, code)))
                });
                self.append_produce(ctx, token, version, request, refused.collect());
            }
        }

        self.settle(ctx);
    }

    /// Starts verifying the partitions in which a Produce request opens a transaction. Returns the request if
    /// there are none.
    ///
    /// # Errors
    /// INVALID_PRODUCER_ID_MAPPING, with the request, if it has batches from more than one producer.
    pub(super) fn verify_produce(
        &mut self,
        ctx: &ReplicaContext<'_>,
        token: Token,
        version: i16,
        request: ProduceRequest,
    ) -> Result<Option<ProduceRequest>, (ErrorCode, ProduceRequest)> {
        let wait_max = self.config.add_partitions_to_txn_retry_backoff_max.min(self.config.request_timeout);
        let retry_until = ctx.now.mono + wait_max;
        let unverified = UnverifiedProduce { token, version, request, retry_until };
        self.verify_unverified(ctx, unverified)
    }

    fn verify_unverified(
        &mut self,
        ctx: &ReplicaContext<'_>,
        unverified: UnverifiedProduce,
    ) -> Result<Option<ProduceRequest>, (ErrorCode, ProduceRequest)> {
        let support = TransactionSupport::of_produce(unverified.version);
        let transactional_id = unverified.request.transactional_id.as_ref();
        let wanted = transactional_id.filter(|_| self.asks_coordinator(support));
        let Some(transactional_id) = wanted.map(|id| id.0.clone()) else {
            return Ok(Some(unverified.request));
        };

        let mut producer = None;
        let mut asked = Vec::new();
        for topic in &unverified.request.topic_data {
            let by_id = unverified.version >= TOPIC_ID_VERSION;
            let id = if by_id { Some(topic.topic_id) } else { ctx.metadata.topic_id(&topic.name) };
            let Some(topic_id) = id else { continue };
            for data in &topic.partition_data {
                // Malformed batches are rejected later, by the append.
                let Some(Ok(header)) = data.records.as_ref().map(|records| Batch::peek(records)) else {
                    continue;
                };
                if !header.is_transactional() || header.producer_id < 0 {
                    continue;
                }

                let producer_id = ProducerId(header.producer_id);
                let epoch = ProducerEpoch(header.producer_epoch);
                let own = (producer_id, epoch);
                if *producer.get_or_insert(own) != own {
                    return Err((ErrorCode::InvalidProducerIdMapping, unverified.request));
                }

                let tp = TopicIdPartition { topic_id, partition: data.index };
                // The append rejects a stale epoch.
                if self.is_fenced(tp, own) {
                    continue;
                }

                let write = FirstWrite { sequence: header.base_sequence, bumps_epoch: support.bumps_epoch() };
                let partition = self.partitions.get_mut(&tp).filter(|partition| partition.is_leader());
                let Some(partition) = partition else { continue };
                if let Some(guard) =
                    partition.log.begin_verification(producer_id, epoch, write, ctx.now.wall_ms)
                {
                    asked.push(GuardedPartition { tp, guard });
                }
            }
        }

        let Some((producer_id, producer_epoch)) = producer.filter(|_| !asked.is_empty()) else {
            return Ok(Some(unverified.request));
        };
        let requester = Requester::Produce(Box::new(unverified));
        self.ask(
            transactional_id,
            PendingVerification { producer_id, producer_epoch, support, asked, requester },
        );
        Ok(None)
    }

    /// Returns true if the coordinator must be contacted. Version 2 clients need this even with verification
    /// off, or their partitions would never be added and would get no markers.
    fn asks_coordinator(&self, support: TransactionSupport) -> bool {
        (self.config.transaction_partition_verification_enable
            && !self.config.behavior.has_bug(KnownBug::UnverifiedWrite))
            || support == TransactionSupport::AddPartition
    }

    /// Returns true if the log shows that an epoch is stale, so that the coordinator need not be asked.
    fn is_fenced(&self, tp: TopicIdPartition, (id, epoch): (ProducerId, ProducerEpoch)) -> bool {
        self.partitions.get(&tp).is_some_and(|partition| partition.log.is_fenced(id, epoch))
    }

    fn ask(&mut self, transactional_id: StrBytes, verification: PendingVerification) {
        self.verifications.last_id += 1;
        let id = VerificationId(self.verifications.last_id);
        let partitions = verification.asked.iter().filter_map(|asked| {
            let partition = self.partitions.get(&asked.tp)?;
            Some(TopicPartition { topic: partition.topic.clone(), partition: asked.tp.partition })
        });
        self.after.outputs.push_back(ReplicaOutput::VerifyTransaction {
            id,
            transactional_id,
            producer_id: verification.producer_id,
            producer_epoch: verification.producer_epoch,
            partitions: partitions.collect(),
            add: verification.support == TransactionSupport::AddPartition,
        });
        self.verifications.waiting.insert(id, verification);
    }

    /// Retries a verification after CONCURRENT_TRANSACTIONS.
    pub(super) fn verify_again(&mut self, ctx: &mut ReplicaContext<'_>, id: VerificationId) {
        let Some(PendingVerification { requester: Requester::Produce(unverified), .. }) =
            self.verifications.waiting.remove(&id)
        else {
            return;
        };
        let token = unverified.token;
        let version = unverified.version;
        let verified = self.verify_unverified(ctx, *unverified);
        self.continue_produce(ctx, token, version, verified);
    }
}

/// Maps a verification error for a producer. Transient errors become NOT_ENOUGH_REPLICAS, which every client
/// retries.
fn produce_rejection(code: ErrorCode, bumps_epoch: bool) -> Rejection {
    match code {
        // This is routine in transaction version 2, whose clients retry it (KAFKA-18662).
        ErrorCode::ConcurrentTransactions if bumps_epoch => code.into(),
        ErrorCode::InvalidTxnState => {
            Rejection::new(code, "Partition was not added to the transaction".to_owned())
        }
        ErrorCode::ConcurrentTransactions
        | ErrorCode::NetworkException
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator => {
            let message = format!("the transaction could not be verified: {}", code.name());
            Rejection::new(ErrorCode::NotEnoughReplicas, message)
        }
        code => code.into(),
    }
}

/// Maps a verification error for a client of the group coordinator.
fn own_error(code: ErrorCode) -> ErrorCode {
    match code {
        // NETWORK_EXCEPTION would trigger a needless coordinator lookup.
        ErrorCode::NetworkException => ErrorCode::CoordinatorLoadInProgress,
        ErrorCode::UnknownTopicOrPartition => ErrorCode::CoordinatorNotAvailable,
        code => code,
    }
}
