//! Shows observers a broker's transaction coordinators, and the writes that wait for a verification.

use trial_coordinator::transaction::TransactionCoordinator;
use trial_log::{UnifiedLog, VerificationGuard};
use trial_metadata::MetadataImage;
use trial_node::{ConnId, NodeId, Time, TopicIdPartition};
use trial_wire::StrBytes;
use trial_wire::messages::ProduceRequest;

use super::{PendingVerification, Requester, Timer};
use crate::coordinator::Verification;
use crate::{Broker, Token};

/// A read-only view of the parts of a broker that serve producers.
#[derive(Clone, Copy)]
pub struct TransactionsView<'a>(pub &'a Broker);

/// A request that waits for a transaction's coordinator.
#[derive(Clone, Debug)]
pub struct UnverifiedWrite<'a> {
    /// The request.
    pub token: Token,
    /// The body of a Produce, with the end of its retries. `None` for a TxnOffsetCommit.
    pub produce: Option<(&'a ProduceRequest, Time)>,
    /// The transactional id.
    pub transactional_id: &'a StrBytes,
    /// The producer's id and epoch.
    pub producer: (i64, i16),
    /// The partitions in question.
    pub guards: Vec<(TopicIdPartition, VerificationGuard)>,
}

impl<'a> TransactionsView<'a> {
    /// The broker's metadata.
    pub fn image(self) -> &'a MetadataImage {
        &self.0.published.image
    }

    /// Returns true if the connection needs no login, and its next request would not have to wait.
    pub fn serves_at_once(self, conn: ConnId) -> bool {
        self.0.connections.is_free(conn) && self.0.connections.session(conn).is_none()
    }

    /// Counts the requests that wait for their turn on a connection.
    pub fn held_requests(self) -> usize {
        self.0.connections.held_total()
    }

    /// The logs of all replicas.
    pub fn logs(self) -> impl Iterator<Item = (TopicIdPartition, &'a UnifiedLog)> {
        self.0.replicas.partitions.iter().map(|(tp, partition)| (*tp, &partition.log))
    }

    /// The log of a replica.
    pub fn log(self, tp: TopicIdPartition) -> Option<&'a UnifiedLog> {
        self.0.replicas.partitions.get(&tp).map(|partition| &partition.log)
    }

    /// Returns true if the broker leads the partition with enough in-sync replicas.
    pub fn is_writable(self, tp: TopicIdPartition) -> bool {
        self.0.replicas.partitions.get(&tp).is_some_and(|partition| partition.is_writable())
    }

    /// The time of the next check for idle producers.
    pub fn next_producer_expiry(self) -> Option<Time> {
        self.0.replicas.timers.iter().find(|(_, timer)| *timer == Timer::ExpireProducers).map(|(at, _)| at)
    }

    /// The loaded coordinator of a partition of `__transaction_state`.
    pub fn coordinator(self, tp: TopicIdPartition) -> Option<&'a TransactionCoordinator> {
        self.0.coordinators.transactions.loaded(tp)
    }

    /// Returns true if a coordinator's answer or request has not been sent.
    pub fn has_unsent_output(self) -> bool {
        self.0.coordinators.groups.has_outputs() | self.0.coordinators.transactions.has_outputs()
    }

    /// The writes that the next response on an outbound connection is about.
    pub fn writes_asked_on(self, conn: ConnId) -> Vec<UnverifiedWrite<'a>> {
        let Some(channel) = self.0.channels.channel_of(conn) else { return Vec::new() };
        let asked = self.0.coordinators.verifier.in_flight(channel.node);
        asked.iter().filter_map(|verification| self.write(verification)).collect()
    }

    /// The write of a transactional id about which the broker `to` has yet to be asked.
    pub fn write_queued_for(self, to: NodeId, transactional_id: &str) -> Option<UnverifiedWrite<'a>> {
        self.write(self.0.coordinators.verifier.queued(to, transactional_id)?)
    }

    /// Returns true if the request waits for a verification.
    pub fn is_verifying(self, token: Token) -> bool {
        self.0.replicas.verifications.waiting.values().any(|pending| self.token(pending) == Some(token))
    }

    fn write(self, verification: &'a Verification) -> Option<UnverifiedWrite<'a>> {
        let pending = self.0.replicas.verifications.waiting.get(&verification.verification_id)?;
        let produce = match &pending.requester {
            Requester::Produce(produce) => Some((&produce.request, produce.retry_until)),
            Requester::Own(_) => None,
        };
        Some(UnverifiedWrite {
            token: self.token(pending)?,
            produce,
            transactional_id: &verification.transactional_id,
            producer: (pending.producer_id.0, pending.producer_epoch.0),
            guards: pending.asked.iter().map(|asked| (asked.tp, asked.guard)).collect(),
        })
    }

    fn token(self, pending: &PendingVerification) -> Option<Token> {
        let coordinators = &self.0.coordinators;
        match &pending.requester {
            Requester::Produce(produce) => Some(produce.token),
            Requester::Own(waiter) => {
                Some(coordinators.calls.token(coordinators.unverified.get(waiter)?.call))
            }
        }
    }
}
