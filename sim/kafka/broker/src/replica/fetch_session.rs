//! Incremental fetch sessions (KIP-227). A sessionless fetch gets a temporary session.
//!
//! A session stores the partitions its client wants and the offsets last sent for each. A partition is queued
//! whenever it changes, and a fetch reads only the queue. The cost of a fetch therefore depends on the number
//! of changes, not on the size of the session.

use std::collections::VecDeque;
use std::mem;

use trial_node::{NodeId, Offset, Rng, Span, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::fetch_request::FetchPartition;
use trial_wire::messages::{FetchRequest, FetchResponse};
use trial_wire::{ErrorCode, StrBytes, Uuid};

use super::metadata::MetadataCache;
use super::slots::{PartitionSlots, Slot};
use crate::Token;
use crate::security::Access;

/// The epoch that requests a new session.
const INITIAL_EPOCH: i32 = 0;
/// The epoch of a sessionless request.
const FINAL_EPOCH: i32 = -1;
/// The age at which a session may be evicted (Kafka's `min.incremental.fetch.session.eviction.ms`).
const EVICTION_AGE: Span = Span::from_secs(120);

/// Identifies a fetch session. Positive keys are session ids; negative keys are temporary sessions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FetchKey(i64);

impl FetchKey {
    /// Returns true if the session lasts for a single request.
    pub fn is_temporary(self) -> bool {
        self.0 < 0
    }
}

/// One partition of a session.
#[derive(Clone, Debug)]
pub(super) struct FetchedPartition {
    pub tp: TopicIdPartition,
    pub fetch_offset: Offset,
    pub max_bytes: i32,
    pub current_leader_epoch: i32,
    pub last_fetched_epoch: i32,
    /// The follower's log start; −1 from consumers.
    pub log_start_offset: Offset,
    /// The value last sent to the client; [`Offset::UNKNOWN`] initially and after an error.
    pub sent_high_watermark: Offset,
    pub sent_log_start_offset: Offset,
    /// True if the partition is in the session's queue.
    pub queued: bool,
    /// True if the session is registered in the replica's watchers.
    pub watching: bool,
}

/// A fetch waiting for data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DelayedFetch {
    pub token: Token,
    pub version: i16,
    pub deadline: Time,
}

/// The request-level parameters of a fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FetchParams {
    pub replica: Option<NodeId>,
    pub broker_epoch: i64,
    pub read_committed: bool,
    pub leader_only: bool,
    pub by_name: bool,
    pub min_bytes: i64,
    pub max_bytes: usize,
    /// True if the response must include every partition.
    pub full: bool,
}

#[derive(Clone, Debug)]
pub(super) struct FetchSession {
    pub key: FetchKey,
    /// The epoch expected in the next request.
    pub next_epoch: i32,
    pub params: FetchParams,
    pub partitions: PartitionSlots<FetchedPartition>,
    pub queue: VecDeque<Slot>,
    pub waiting: Option<DelayedFetch>,
    /// The consumer's `client.rack` if it can be redirected to another replica (KIP-392), otherwise empty.
    pub rack: StrBytes,
    /// The client's permissions as of its last fetch; `None` means unrestricted.
    pub access: Option<Box<Access>>,
    /// Requested partitions with unknown topic names. Each is reported once.
    pub unknown: Vec<(trial_wire::TopicName, i32)>,
    pub created: Time,
    pub last_used: Time,
}

impl FetchSession {
    /// The session id sent to the client; 0 for a sessionless fetch.
    pub fn id(&self) -> i32 {
        i32::try_from(self.key.0.max(0)).expect("session ids fit in i32")
    }

    /// Updates the client's permissions. If they may have changed, requeues every partition.
    pub fn set_access(&mut self, access: Access) {
        if !self.access.as_deref().is_some_and(|before| before.is_same(&access)) {
            let partitions: Vec<_> = self.partitions.iter().map(|(_, slot)| slot).collect();
            for slot in partitions {
                self.enqueue(slot);
            }
        }
        self.access = Some(Box::new(access));
    }

    /// Queues a partition unless it is already queued.
    pub fn enqueue(&mut self, slot: Slot) {
        if !mem::replace(&mut self.partitions[slot].queued, true) {
            self.queue.push_back(slot);
        }
    }

    /// Marks the partitions of a withheld response as unsent, so a later response includes them.
    pub fn mark_unsent(&mut self, metadata: &dyn MetadataCache, answer: &FetchResponse) {
        for topic in &answer.responses {
            let id = if self.params.by_name { metadata.topic_id(&topic.topic) } else { Some(topic.topic_id) };
            for told in &topic.partitions {
                let tp = id.map(|topic_id| TopicIdPartition { topic_id, partition: told.partition_index });
                match tp {
                    Some(tp) => {
                        if let Some(slot) = self.partitions.find(tp) {
                            let partition = &mut self.partitions[slot];
                            partition.sent_high_watermark = Offset::UNKNOWN;
                            partition.sent_log_start_offset = Offset::UNKNOWN;
                            self.enqueue(slot);
                        }
                    }
                    // The topic was deleted; that error is repeated anyway.
                    None if topic.topic.is_empty() => {}
                    None => self.unknown.push((topic.topic.clone(), told.partition_index)),
                }
            }
        }
    }

    fn update(&mut self, tp: TopicIdPartition, wanted: &FetchPartition) {
        let new = || FetchedPartition {
            tp,
            fetch_offset: Offset::UNKNOWN,
            max_bytes: 0,
            current_leader_epoch: -1,
            last_fetched_epoch: -1,
            log_start_offset: Offset::UNKNOWN,
            sent_high_watermark: Offset::UNKNOWN,
            sent_log_start_offset: Offset::UNKNOWN,
            queued: false,
            watching: false,
        };
        let slot = self.partitions.find(tp).unwrap_or_else(|| self.partitions.insert(tp, new()));
        let partition = &mut self.partitions[slot];
        partition.fetch_offset = Offset(wanted.fetch_offset);
        partition.max_bytes = wanted.partition_max_bytes;
        partition.current_leader_epoch = wanted.current_leader_epoch;
        partition.last_fetched_epoch = wanted.last_fetched_epoch;
        partition.log_start_offset = Offset(wanted.log_start_offset);
        self.enqueue(slot);
    }

    fn update_partitions(&mut self, metadata: &dyn MetadataCache, request: &FetchRequest) {
        for topic in &request.topics {
            let id = if self.params.by_name { metadata.topic_id(&topic.topic) } else { Some(topic.topic_id) };
            for wanted in &topic.partitions {
                match id {
                    Some(topic_id) => {
                        self.update(TopicIdPartition { topic_id, partition: wanted.partition }, wanted);
                    }
                    None => self.unknown.push((topic.topic.clone(), wanted.partition)),
                }
            }
        }
    }
}

/// The result of matching a request to a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SessionUpdate {
    /// The request's session.
    pub key: FetchKey,
    /// Partitions removed from the session.
    pub forgotten: Vec<TopicIdPartition>,
    /// Sessions that were closed or evicted.
    pub ended: Vec<EndedSession>,
}

/// The state to clean up after a session ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct EndedSession {
    pub key: FetchKey,
    pub replica: Option<NodeId>,
    /// The session's delayed fetch, if any.
    pub waiting: Option<DelayedFetch>,
    /// The partitions that it watched.
    pub watched: Vec<TopicIdPartition>,
}

/// The broker's fetch session cache.
#[derive(Clone, Debug)]
pub(super) struct FetchSessions {
    pub sessions: SortedMap<FetchKey, Box<FetchSession>>,
    slots: usize,
    /// The number of sessions, excluding temporary ones.
    pub cached: usize,
    last_temporary: i64,
    /// No cached session was last used before this time.
    least_used: Time,
    /// No cached session of a consumer has fewer partitions.
    least_partitions: usize,
}

impl FetchSessions {
    /// Looks up a session by id. Id 0 never matches.
    pub fn of_id(&mut self, id: i32) -> Option<&mut FetchSession> {
        self.get_mut(FetchKey(i64::from(id)))
    }

    /// Creates a cache for up to `slots` sessions, not counting temporary ones.
    pub fn new(slots: usize) -> FetchSessions {
        FetchSessions {
            sessions: SortedMap::new(),
            slots,
            cached: 0,
            last_temporary: 0,
            least_used: Time::ZERO,
            least_partitions: 0,
        }
    }

    pub fn get_mut(&mut self, key: FetchKey) -> Option<&mut FetchSession> {
        self.sessions.get_mut(&key).map(Box::as_mut)
    }

    /// The instant of a session's last request.
    pub fn last_used(&self, key: FetchKey) -> Option<Time> {
        self.sessions.get(&key).map(|session| session.last_used)
    }

    #[cfg(test)]
    pub fn all(&self) -> impl Iterator<Item = &FetchSession> {
        self.sessions.values().map(Box::as_ref)
    }

    /// Removes a session.
    pub fn end(&mut self, key: FetchKey) -> Option<EndedSession> {
        let session = self.sessions.remove(&key)?;
        self.cached -= usize::from(key.0 > 0);
        Some(EndedSession {
            key,
            replica: session.params.replica,
            waiting: session.waiting,
            watched: session.watched().collect(),
        })
    }

    /// Finds or creates the request's session and applies the request's partition updates.
    ///
    /// # Errors
    /// FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH or FETCH_SESSION_TOPIC_ID_ERROR. No session is
    /// changed.
    pub fn begin(
        &mut self,
        metadata: &dyn MetadataCache,
        rng: &mut Rng,
        now: Time,
        params: FetchParams,
        request: &FetchRequest,
    ) -> Result<SessionUpdate, ErrorCode> {
        match request.session_epoch {
            FINAL_EPOCH | INITIAL_EPOCH => {
                let mut ended = Vec::new();
                if request.session_id > 0 {
                    ended.extend(self.end(FetchKey(i64::from(request.session_id))));
                }

                let mut lasts = request.session_epoch == INITIAL_EPOCH && !request.topics.is_empty();
                if lasts {
                    lasts = self.make_room(params.replica, partition_count(request), now, &mut ended);
                }
                let key = if lasts { self.new_id(rng) } else { self.temporary_key() };
                let mut session = FetchSession {
                    key,
                    next_epoch: 1,
                    params: FetchParams { full: true, ..params },
                    partitions: PartitionSlots::default(),
                    queue: VecDeque::new(),
                    waiting: None,
                    rack: StrBytes::new(),
                    access: None,
                    unknown: Vec::new(),
                    created: now,
                    last_used: now,
                };

                session.update_partitions(metadata, request);
                self.cached += usize::from(lasts);
                if lasts {
                    self.least_partitions = self.least_partitions.min(session.size_as_consumer());
                }
                self.sessions.insert(key, Box::new(session));
                Ok(SessionUpdate { key, forgotten: Vec::new(), ended })
            }
            epoch => {
                let key = FetchKey(i64::from(request.session_id));
                let session = self
                    .sessions
                    .get_mut(&key)
                    .filter(|session| session.key.0 > 0)
                    .ok_or(ErrorCode::FetchSessionIdNotFound)?;
                if session.next_epoch != epoch {
                    return Err(ErrorCode::InvalidFetchSessionEpoch);
                }
                if session.params.by_name != params.by_name {
                    return Err(ErrorCode::FetchSessionTopicIdError);
                }

                session.next_epoch = if epoch == i32::MAX { 1 } else { epoch + 1 };
                session.params = params;
                session.last_used = now;
                session.update_partitions(metadata, request);

                let mut forgotten = Vec::new();
                for topic in &request.forgotten_topics_data {
                    let id =
                        if params.by_name { metadata.topic_id(&topic.topic) } else { Some(topic.topic_id) };
                    let Some(topic_id) = id else { continue };
                    for partition in &topic.partitions {
                        let tp = TopicIdPartition { topic_id, partition: *partition };
                        let Some(slot) = session.partitions.remove(tp) else { continue };
                        let gone = &mut session.partitions[slot];
                        gone.queued = false;
                        if gone.watching {
                            forgotten.push(tp);
                        }
                    }
                }
                if !request.forgotten_topics_data.is_empty() {
                    let partitions = &session.partitions;
                    session.queue.retain(|slot| partitions[*slot].queued);
                }
                self.least_partitions = self.least_partitions.min(session.size_as_consumer());

                Ok(SessionUpdate { key, forgotten, ended: Vec::new() })
            }
        }
    }

    fn temporary_key(&mut self) -> FetchKey {
        self.last_temporary -= 1;
        FetchKey(self.last_temporary)
    }

    fn new_id(&mut self, rng: &mut Rng) -> FetchKey {
        loop {
            // Ids are random so that an id from before a restart does not match a new session.
            let id = FetchKey(i64::try_from(rng.between(1, i32::MAX as u64)).expect("at most i32::MAX"));
            if !self.sessions.contains_key(&id) {
                return id;
            }
        }
    }

    /// Frees a cache slot if needed, and returns whether one is available. Stale sessions are evicted first.
    /// Failing that, a session evicts the smallest one that ranks below it, where followers rank above consumers.
    /// Young sessions are safe, except consumers' from followers.
    fn make_room(
        &mut self,
        replica: Option<NodeId>,
        size: usize,
        now: Time,
        ended: &mut Vec<EndedSession>,
    ) -> bool {
        if replica.is_some() {
            // A follower has one fetcher per leader, so its older sessions are dead and not worth updating.
            let dead: Vec<FetchKey> =
                self.cached().filter(|session| session.params.replica == replica).map(|s| s.key).collect();
            for key in dead {
                ended.extend(self.end(key));
            }
        }

        if self.cached < self.slots {
            return true;
        }

        // Each consumer that finds no room asks again with every fetch, and would search all sessions each time.
        if replica.is_none() && size <= self.least_partitions && now.since(self.least_used) <= EVICTION_AGE {
            return false;
        }
        self.least_used = self.cached().map(|session| session.last_used).min().unwrap_or(now);
        self.least_partitions = self.cached().map(FetchSession::size_as_consumer).min().unwrap_or(usize::MAX);

        let stale = self
            .cached()
            .filter(|session| now.since(session.last_used) > EVICTION_AGE)
            .min_by_key(|session| (session.last_used, session.key));
        let rank = |session: &FetchSession| (session.params.replica.is_some(), session.partitions.len());
        let evictable = |session: &&FetchSession| {
            let of_consumer = session.params.replica.is_none();
            (of_consumer && replica.is_some()) || session.last_used.since(session.created) > EVICTION_AGE
        };
        let victim = stale.or_else(|| {
            self.cached()
                .filter(evictable)
                .min_by_key(|session| (rank(session), session.key))
                .filter(|session| rank(session) < (replica.is_some(), size))
        });

        match victim.map(|session| session.key) {
            Some(key) => {
                ended.extend(self.end(key));
                true
            }
            None => false,
        }
    }

    fn cached(&self) -> impl Iterator<Item = &FetchSession> {
        self.sessions.range(FetchKey(1)..).map(|(_, session)| &**session)
    }
}

impl FetchSession {
    /// The number of partitions that a consumer must exceed to evict this session. It cannot evict a follower's.
    fn size_as_consumer(&self) -> usize {
        if self.params.replica.is_some() { usize::MAX } else { self.partitions.len() }
    }

    /// The partitions this session is registered with as a watcher.
    fn watched(&self) -> impl Iterator<Item = TopicIdPartition> {
        self.partitions.iter().filter(|(_, slot)| self.partitions[*slot].watching).map(|(tp, _)| tp)
    }
}

fn partition_count(request: &FetchRequest) -> usize {
    request.topics.iter().map(|topic| topic.partitions.len()).sum()
}

/// The placeholder topic id in versions that use topic names.
pub(super) const NO_TOPIC_ID: Uuid = Uuid::nil();

#[cfg(test)]
mod tests {
    use trial_node::LeaderEpoch;
    use trial_wire::TopicName;
    use trial_wire::messages::fetch_request::FetchTopic;

    use super::*;
    use crate::replica::metadata::{PartitionState, RegisteredBroker};

    struct Nothing;

    impl MetadataCache for Nothing {
        fn topic_id(&self, _: &TopicName) -> Option<Uuid> {
            None
        }
        fn topic_name(&self, _: Uuid) -> Option<&TopicName> {
            None
        }
        fn partition(&self, _: TopicIdPartition) -> Option<PartitionState<'_>> {
            None
        }
        fn broker(&self, _: NodeId) -> Option<RegisteredBroker<'_>> {
            None
        }
        fn topic_config(&self, _: Uuid) -> trial_metadata::config::TopicConfig {
            Default::default()
        }
    }

    fn params(replica: Option<NodeId>) -> FetchParams {
        FetchParams {
            replica,
            broker_epoch: i64::from(LeaderEpoch::NONE.0),
            read_committed: false,
            leader_only: false,
            by_name: false,
            min_bytes: 1,
            max_bytes: 1,
            full: false,
        }
    }

    /// Requests a session of `size` partitions. Returns whether it was created and how many were evicted.
    fn begin(
        sessions: &mut FetchSessions,
        replica: Option<NodeId>,
        size: i32,
        at: u64,
    ) -> (Option<FetchKey>, Vec<FetchKey>) {
        let partitions = (0..size).map(|index| FetchPartition::default().with_partition(index)).collect();
        let topic = FetchTopic::default().with_partitions(partitions);
        let request = FetchRequest::default().with_session_epoch(0).with_topics(vec![topic]);
        let mut rng = Rng::named(at, "sessions");
        let now = Time::ZERO + Span::from_secs(at);
        let began = sessions.begin(&Nothing, &mut rng, now, params(replica), &request).unwrap();
        let lasts = began.key.0 > 0;
        let ended = began.ended.iter().map(|ended| ended.key).collect();
        if !lasts {
            sessions.end(began.key);
        }
        (lasts.then_some(began.key), ended)
    }

    #[test]
    fn a_full_cache_evicts_stale_and_smaller_consumer_sessions() {
        let mut sessions = FetchSessions::new(2);
        let (small, _) = begin(&mut sessions, None, 2, 1);
        let (large, _) = begin(&mut sessions, None, 5, 2);
        assert_eq!(begin(&mut sessions, None, 9, 3), (None, vec![]), "both are young");
        sessions.get_mut(small.unwrap()).unwrap().last_used = Time::ZERO + Span::from_secs(122);
        assert_eq!(begin(&mut sessions, None, 2, 122), (None, vec![]), "not larger than the smallest");
        let (larger, ended) = begin(&mut sessions, None, 3, 122);
        assert_eq!((larger.is_some(), ended), (true, vec![small.unwrap()]));
        let (follower, ended) = begin(&mut sessions, Some(NodeId(1)), 1, 122);
        assert_eq!((follower.is_some(), ended), (true, vec![larger.unwrap()]));
        let (stale, ended) = begin(&mut sessions, None, 1, 123);
        assert_eq!((stale.is_some(), ended), (true, vec![large.unwrap()]), "unused for over two minutes");
        assert_eq!(sessions.cached, 2);
    }

    #[test]
    fn a_session_that_shrinks_after_a_refusal_can_be_evicted() {
        let mut sessions = FetchSessions::new(1);
        let key = begin(&mut sessions, None, 2, 0).0.unwrap();
        assert_eq!(begin(&mut sessions, None, 2, 100), (None, vec![]));
        let fetch = |sessions: &mut FetchSessions, epoch, forgotten| {
            let topic =
                trial_wire::messages::fetch_request::ForgottenTopic::default().with_partitions(forgotten);
            let request = FetchRequest::default().with_session_id(key.0 as i32).with_session_epoch(epoch);
            let request = request.with_forgotten_topics_data(vec![topic]);
            let now = Time::ZERO + Span::from_secs(121);
            sessions.begin(&Nothing, &mut Rng::named(1, "fetch"), now, params(None), &request).unwrap();
        };

        fetch(&mut sessions, 1, vec![]);
        assert_eq!(begin(&mut sessions, None, 2, 121), (None, vec![]), "not larger");
        fetch(&mut sessions, 2, vec![1]);
        assert_eq!(begin(&mut sessions, None, 2, 121).1, [key]);
    }

    #[test]
    fn a_followers_new_session_ends_its_old_one() {
        let mut sessions = FetchSessions::new(10);
        let (first, _) = begin(&mut sessions, Some(NodeId(1)), 1, 1);
        let (other, _) = begin(&mut sessions, Some(NodeId(2)), 1, 2);
        let (_, ended) = begin(&mut sessions, Some(NodeId(1)), 1, 3);
        assert_eq!(ended, [first.unwrap()]);
        assert!(sessions.get_mut(other.unwrap()).is_some());
    }

    #[test]
    fn the_epoch_wraps_to_one() {
        let mut sessions = FetchSessions::new(10);
        let key = begin(&mut sessions, None, 1, 1).0.unwrap();
        sessions.get_mut(key).unwrap().next_epoch = i32::MAX;
        let id = sessions.get_mut(key).unwrap().id();
        let request = FetchRequest::default().with_session_id(id).with_session_epoch(i32::MAX);
        let mut rng = Rng::named(1, "wrap");
        sessions.begin(&Nothing, &mut rng, Time::ZERO, params(None), &request).unwrap();
        assert_eq!(sessions.get_mut(key).unwrap().next_epoch, 1);
    }
}
