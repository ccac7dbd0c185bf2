//! The client side of incremental fetch sessions (KIP-227). The broker remembers the fetched partitions, so
//! each request carries only the changes.

use trial_node::{LeaderEpoch, NodeId, Offset, TopicIdPartition};
use trial_sorted::{Sort, SortedMap};
use trial_wire::TopicName;
use trial_wire::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};

use crate::network::TopicSlot;

/// A request with this epoch opens a new session and closes the one it names.
const INITIAL_EPOCH: i32 = 0;

/// The fetch parameters of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FetchParams {
    pub tp: TopicIdPartition,
    /// Used to look up the topic name for versions without topic ids.
    pub topic: TopicSlot,
    pub fetch_offset: Offset,
    pub leader_epoch: LeaderEpoch,
    pub max_bytes: i32,
}

/// The fetch session with one broker. Partitions are keyed by their index in the consumer.
#[derive(Clone, Debug, Default)]
pub(super) struct FetchSession {
    id: i32,
    epoch: i32,
    partitions: SortedMap<usize, SessionPartition>,
    /// The number of partitions to fetch.
    wanted: usize,
    /// Partitions that may have changed since the last request. May contain duplicates.
    changed: Vec<usize>,
    pub in_flight: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct SessionPartition {
    wanted: Option<FetchParams>,
    /// The parameters last sent to the broker.
    sent: Option<FetchParams>,
}

/// The parts of a Fetch request that depend on the session.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct SessionRequest {
    pub session_id: i32,
    pub session_epoch: i32,
    pub topics: Vec<FetchTopic>,
    pub forgotten: Vec<ForgottenTopic>,
}

/// All fetch sessions, sorted by broker. There are few, and every response scans them all.
#[derive(Clone, Debug, Default)]
pub(super) struct FetchSessions(Vec<(NodeId, FetchSession)>);

impl FetchSessions {
    /// Returns the session with `node`, creating it if needed.
    pub fn with(&mut self, node: NodeId) -> &mut FetchSession {
        let at = self.0.binary_search_by_key(&node, |(id, _)| *id).unwrap_or_else(|at| {
            self.0.insert(at, (node, FetchSession::default()));
            at
        });
        &mut self.0[at].1
    }

    /// Returns the first broker, starting at `from`, with partitions to fetch and no request in flight.
    pub fn next_idle(&self, from: NodeId) -> Option<NodeId> {
        let idle = |session: &FetchSession| !session.in_flight && !session.is_empty();
        self.0.iter().find(|(node, session)| *node >= from && idle(session)).map(|(node, _)| *node)
    }
}

impl FetchSession {
    /// Returns true if there is nothing to fetch from the broker.
    pub fn is_empty(&self) -> bool {
        self.wanted == 0
    }

    /// Returns the parameters in effect for a partition in the last request, whether sent or cached by the
    /// broker.
    pub fn asked(&self, index: usize) -> Option<FetchParams> {
        self.partitions.get(&index)?.sent
    }

    /// Adds or updates a partition, or removes it if `wanted` is `None`.
    pub fn update(&mut self, index: usize, wanted: Option<FetchParams>) {
        self.changed.push(index);
        let part = self.partitions.entry(index).or_default();
        self.wanted += usize::from(wanted.is_some());
        self.wanted -= usize::from(part.wanted.is_some());
        part.wanted = wanted;
    }

    /// Builds the session fields of the next request. Set `topic_ids` for version 13 and later.
    pub fn request(
        &mut self,
        topic_ids: bool,
        name_of: impl Fn(TopicSlot) -> TopicName + Copy,
    ) -> SessionRequest {
        self.in_flight = true;
        // Most requests name at most one topic.
        let mut topics = Vec::with_capacity(self.changed.len().min(1));
        let mut forgotten = Vec::new();

        if self.epoch == INITIAL_EPOCH {
            self.changed.clear();
            self.partitions.retain(|_, part| {
                part.sent = part.wanted;
                part.wanted.inspect(|wanted| name(&mut topics, wanted, topic_ids, name_of)).is_some()
            });
        }

        self.changed.stable_sort();
        for index in self.changed.drain(..) {
            // A duplicate entry may already have removed the partition.
            let Some(part) = self.partitions.get_mut(&index) else { continue };
            let wanted = part.wanted;
            let sent = std::mem::replace(&mut part.sent, wanted);
            if wanted.is_none() {
                self.partitions.remove(&index);
            }
            if sent == wanted {
                continue;
            }

            if let Some(sent) = sent.filter(|sent| wanted.is_none_or(|wanted| wanted.tp != sent.tp)) {
                let topic = ForgottenTopic::default().with_partitions(vec![sent.tp.partition]);
                forgotten.push(if topic_ids {
                    topic.with_topic_id(sent.tp.topic_id)
                } else {
                    topic.with_topic(name_of(sent.topic))
                });
            }
            if let Some(wanted) = wanted {
                name(&mut topics, &wanted, topic_ids, name_of);
            }
        }

        SessionRequest { session_id: self.id, session_epoch: self.epoch, topics, forgotten }
    }

    /// Advances the session after a successful request. A `session_id` of 0 means the broker keeps no
    /// session.
    pub fn succeeded(&mut self, session_id: i32) {
        self.in_flight = false;
        self.id = session_id;
        self.epoch = match (session_id, self.epoch) {
            (0, _) => INITIAL_EPOCH,
            (_, i32::MAX) => 1,
            (_, epoch) => epoch + 1,
        };
    }

    /// Falls back to a full fetch after a failure. That request also closes the old session if the broker
    /// still has it.
    pub fn failed(&mut self, known_to_broker: bool) {
        self.in_flight = false;
        self.epoch = INITIAL_EPOCH;
        if !known_to_broker {
            self.id = 0;
        }
    }
}

/// Appends a partition to a request's topic list.
fn name(
    topics: &mut Vec<FetchTopic>,
    wanted: &FetchParams,
    topic_ids: bool,
    name_of: impl Fn(TopicSlot) -> TopicName,
) {
    let partition = FetchPartition::default()
        .with_partition(wanted.tp.partition)
        .with_current_leader_epoch(wanted.leader_epoch.0)
        .with_fetch_offset(wanted.fetch_offset.0)
        .with_partition_max_bytes(wanted.max_bytes);
    let same = |topic: &&mut FetchTopic| {
        if topic_ids { topic.topic_id == wanted.tp.topic_id } else { topic.topic == name_of(wanted.topic) }
    };
    if let Some(topic) = topics.last_mut().filter(same) {
        topic.partitions.push(partition);
        return;
    }
    let topic = FetchTopic::default().with_partitions(vec![partition]);
    topics.push(if topic_ids {
        topic.with_topic_id(wanted.tp.topic_id)
    } else {
        topic.with_topic(name_of(wanted.topic))
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use trial_wire::{StrBytes, Uuid};

    fn wanted(partition: i32, offset: i64) -> Option<FetchParams> {
        Some(FetchParams {
            tp: TopicIdPartition { topic_id: Uuid::from_u128(7), partition },
            topic: TopicSlot(0),
            fetch_offset: Offset(offset),
            leader_epoch: LeaderEpoch(3),
            max_bytes: 100,
        })
    }

    fn name_of(_: TopicSlot) -> TopicName {
        TopicName(StrBytes::from_static_str("orders"))
    }

    fn named(request: &SessionRequest) -> Vec<(i32, i64)> {
        let partitions = request.topics.iter().flat_map(|topic| &topic.partitions);
        partitions.map(|p| (p.partition, p.fetch_offset)).collect()
    }

    fn forgotten(request: &SessionRequest) -> Vec<i32> {
        request.forgotten.iter().flat_map(|topic| topic.partitions.clone()).collect()
    }

    #[test]
    fn incremental_fetch_sends_only_changes() {
        let mut session = FetchSession::default();
        session.update(0, wanted(0, 10));
        session.update(1, wanted(1, 20));
        let first = session.request(true, name_of);
        assert_eq!((first.session_id, first.session_epoch), (0, 0));
        assert_eq!(named(&first), [(0, 10), (1, 20)]);
        session.succeeded(99);

        let second = session.request(true, name_of);
        assert_eq!((second.session_id, second.session_epoch), (99, 1));
        assert_eq!(named(&second), []);
        session.succeeded(99);

        session.update(1, wanted(1, 25));
        session.update(0, None);
        session.update(2, wanted(2, 0));
        let third = session.request(true, name_of);
        assert_eq!((third.session_id, third.session_epoch), (99, 2));
        assert_eq!(named(&third), [(1, 25), (2, 0)]);
        assert_eq!(forgotten(&third), [0]);
    }

    #[test]
    fn change_undone_between_requests_is_not_sent() {
        let mut session = FetchSession::default();
        session.update(0, wanted(0, 10));
        session.request(true, name_of);
        session.succeeded(5);
        session.update(1, wanted(1, 0));
        session.update(1, None);
        let request = session.request(true, name_of);
        assert_eq!((named(&request), forgotten(&request)), (vec![], vec![]));
        session.succeeded(5);
        session.update(0, None);
        session.update(0, wanted(0, 10));
        assert_eq!(named(&session.request(true, name_of)), []);
        session.succeeded(5);
        session.update(0, wanted(0, 11));
        session.update(0, None);
        let request = session.request(true, name_of);
        assert_eq!((named(&request), forgotten(&request)), (vec![], vec![0]));
    }

    #[test]
    fn failure_falls_back_to_a_full_fetch() {
        let mut session = FetchSession::default();
        session.update(0, wanted(0, 10));
        session.request(true, name_of);
        session.succeeded(5);
        session.request(true, name_of);
        session.failed(true);
        let again = session.request(true, name_of);
        assert_eq!((again.session_id, again.session_epoch), (5, 0));
        assert_eq!(named(&again), [(0, 10)]);
        session.failed(false);
        assert_eq!(session.request(true, name_of).session_id, 0);
    }
}
