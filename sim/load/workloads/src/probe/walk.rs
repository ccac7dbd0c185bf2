//! The interface between a probe's connections and the choice of its requests.

use dyn_clone::DynClone;
use trial_client::network::{CachedTopic, Metadata};
use trial_node::{Endpoint, NodeId, Now, Rng, Span};
use trial_wire::{RequestKind, ResponseKind, StrBytes};

/// Chooses the requests for one area of the protocol.
///
/// A walk has lanes, which are like separate clients: each has its own connections and one request at a time.
pub(super) trait Walk: DynClone + Send + Sync {
    fn lanes(&self) -> usize;

    /// Chooses the next move of an idle lane.
    fn next(&mut self, turn: &mut Turn<'_>) -> Move;

    /// Takes the answer to the lane's request. Without one, the request may or may not have taken effect.
    /// It is not called for a Produce with `acks=0` that was sent.
    fn answered(&mut self, turn: &mut Turn<'_>, answer: Option<&ResponseKind>);
}

dyn_clone::clone_trait_object!(Walk);

/// What a walk knows when it is called.
pub(super) struct Turn<'a> {
    pub lane: usize,
    pub now: Now,
    pub rng: &'a mut Rng,
    /// The walk's topic. Its partitions are known before the first move.
    pub topic: &'a CachedTopic,
    /// The lane's knowledge of the cluster, which may be two seconds old.
    pub metadata: &'a Metadata,
    /// The cluster's `transaction.version`.
    pub transaction_version: i16,
    /// True once the load has ended. The walk should leave nothing open, and be done soon.
    pub ending: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Move {
    Ask(Ask),
    Wait(Span),
    /// The lane has finished for good.
    Done,
}

#[derive(Clone, Debug)]
pub(super) struct Ask {
    pub to: Address,
    /// The API version. The body must have no field that this version lacks, apart from those that
    /// [`trial_wire::older`] translates.
    pub version: i16,
    pub body: Box<RequestKind>,
    /// The time to wait for the answer. Then the connection is closed.
    pub timeout: Span,
}

/// The receiver of a request.
#[derive(Clone, Debug)]
pub(super) enum Address {
    Any,
    Broker(NodeId),
    /// A node's controller listener.
    Controller(NodeId, Endpoint),
    /// The leader of this partition of the walk's topic.
    Leader(i32),
    GroupCoordinator(StrBytes),
    TransactionCoordinator(StrBytes),
}
