//! Quorum configuration: voters, timeouts and size limits.

use trial_node::{Behavior, Endpoint, NodeId, OpenError, Span};
use trial_sorted::Sort;
use trial_wire::StrBytes;

/// The configuration of one quorum member. Field docs give the Kafka config names.
#[derive(Clone, Debug)]
pub struct RaftConfig {
    /// `node.id`.
    pub node_id: NodeId,
    /// The cluster id, sent with each request. Requests with a different id are rejected.
    pub cluster_id: StrBytes,
    /// `controller.quorum.voters`: the voters and their endpoints. Any other node is an observer, which
    /// fetches but never votes.
    pub voters: Vec<(NodeId, Endpoint)>,
    /// The folder of the metadata log, where `quorum-state` and the snapshots live too.
    pub folder: String,
    /// `controller.quorum.election.timeout.ms`: how long a member waits for a leader. Each wait is randomized
    /// between one and two times this value.
    pub election_timeout: Span,
    /// `controller.quorum.fetch.timeout.ms`: how long a follower may go without a successful fetch before it
    /// starts an election. A leader resigns if a majority has not fetched within 1.5 times this value.
    pub fetch_timeout: Span,
    /// `controller.quorum.election.backoff.max.ms`: the maximum time a preferred successor waits for those
    /// ranked ahead of it.
    pub election_backoff_max: Span,
    /// `controller.quorum.request.timeout.ms`: after this long a request counts as lost.
    pub request_timeout: Span,
    /// `controller.quorum.retry.backoff.ms`: the delay before contacting a peer again after a failed request.
    pub retry_backoff: Span,
    /// `controller.quorum.append.linger.ms`: how long a leader may wait for more records to write and flush together;
    /// zero writes at once.
    pub append_linger: Span,
    /// The maximum time a leader holds a fetch that has no new data. Fixed at 500 ms in Kafka.
    pub fetch_max_wait: Span,
    /// The maximum bytes of records or snapshot data per fetch (8 MiB in Kafka). A single batch may exceed
    /// it.
    pub fetch_max_bytes: u32,
    /// Selects a bug to put back.
    pub behavior: Behavior,
}

impl RaftConfig {
    /// Kafka's fixed wait for quorum fetches.
    pub const FETCH_MAX_WAIT: Span = Span::from_millis(500);
    /// Kafka's fixed size limit for quorum fetches.
    pub const FETCH_MAX_BYTES: u32 = 8 << 20;

    /// Kafka's defaults for member `node_id` of the cluster `cluster_id`.
    pub fn new(node_id: NodeId, cluster_id: StrBytes, voters: Vec<(NodeId, Endpoint)>) -> RaftConfig {
        RaftConfig {
            node_id,
            cluster_id,
            voters,
            folder: "__cluster_metadata-0".to_owned(),
            election_timeout: Span::from_millis(1_000),
            fetch_timeout: Span::from_millis(2_000),
            election_backoff_max: Span::from_millis(1_000),
            request_timeout: Span::from_millis(2_000),
            retry_backoff: Span::from_millis(20),
            append_linger: Span::from_millis(25),
            fetch_max_wait: RaftConfig::FETCH_MAX_WAIT,
            fetch_max_bytes: RaftConfig::FETCH_MAX_BYTES,
            behavior: Behavior::default(),
        }
    }

    /// Returns true if `node` is a voter.
    pub fn is_voter(&self, node: NodeId) -> bool {
        self.voters.iter().any(|(voter, _)| *voter == node)
    }

    /// The number of votes needed to win.
    pub(crate) fn majority(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    pub(crate) fn check(&self) -> Result<(), OpenError> {
        let wrong =
            |key: &str, what: &str| Err(OpenError::Config { key: key.to_owned(), what: what.to_owned() });
        if self.voters.is_empty() {
            return wrong("controller.quorum.voters", "is empty; name at least one voter");
        }
        let mut ids: Vec<_> = self.voters.iter().map(|(voter, _)| *voter).collect();
        ids.stable_sort();
        ids.dedup();
        if ids.len() != self.voters.len() {
            return wrong("controller.quorum.voters", "names a voter twice; each node.id may vote once");
        }
        for (key, span) in [
            ("controller.quorum.election.timeout.ms", self.election_timeout),
            ("controller.quorum.fetch.timeout.ms", self.fetch_timeout),
            ("controller.quorum.request.timeout.ms", self.request_timeout),
        ] {
            if span == Span::ZERO {
                return wrong(key, "is 0; it must be at least 1");
            }
        }
        Ok(())
    }
}
