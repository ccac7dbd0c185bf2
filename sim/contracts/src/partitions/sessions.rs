//! A model of fetch sessions and their cache (KIP-227), kept from the requests.

use trial_broker::replica::inspect::SessionStatus;
use trial_node::{NodeId, Offset, Span, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::TopicName;
use trial_wire::messages::FetchRequest;

use super::scene::Scene;

const EVICTION_AGE: Span = Span::from_secs(120);

/// The partitions that a client wants. A fetch without a session has one for itself.
#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    pub replica: Option<NodeId>,
    pub by_name: bool,
    pub next_epoch: i32,
    pub last_used: Time,
    pub partitions: SortedMap<TopicIdPartition, Wanted>,
    /// True if a response was withheld, so that the broker may repeat what the client knows.
    pub may_repeat: bool,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Wanted {
    pub offset: Offset,
    pub max_bytes: usize,
    pub leader_epoch: i32,
    pub last_fetched_epoch: i32,
    pub log_start: Offset,
    /// The high watermark and the log start offset that the client last got. `None` after an error.
    pub told: Option<(i64, i64)>,
    /// True if the broker must look at the partition anew: it was named, or its last answer had no place for data.
    pub is_fresh: bool,
    /// True if the leader took the offset as the follower's position.
    pub has_counted: bool,
}

impl Session {
    /// Applies a request. Returns the partitions of topics whose name is unknown.
    pub fn update(&mut self, scene: &Scene<'_>, request: &FetchRequest) -> Vec<(TopicName, i32)> {
        let by_name = self.by_name;
        let id = |name, topic_id, partition| match by_name {
            true => scene.named(name, partition),
            false => Some(TopicIdPartition { topic_id, partition }),
        };

        let mut unknown = Vec::new();
        for topic in &request.topics {
            for asked in &topic.partitions {
                let Some(tp) = id(&topic.topic, topic.topic_id, asked.partition) else {
                    unknown.push((topic.topic.clone(), asked.partition));
                    continue;
                };
                let wanted = self.partitions.entry(tp).or_default();
                *wanted = Wanted {
                    offset: Offset(asked.fetch_offset),
                    max_bytes: asked.partition_max_bytes.try_into().unwrap_or(0),
                    leader_epoch: asked.current_leader_epoch,
                    last_fetched_epoch: asked.last_fetched_epoch,
                    log_start: Offset(asked.log_start_offset),
                    told: wanted.told,
                    is_fresh: true,
                    has_counted: false,
                };
            }
        }

        for topic in &request.forgotten_topics_data {
            for tp in topic.partitions.iter().filter_map(|index| id(&topic.topic, topic.topic_id, *index)) {
                self.partitions.remove(&tp);
            }
        }
        self.next_epoch = request.session_epoch.max(0).checked_add(1).unwrap_or(1);
        self.last_used = scene.now.mono;
        unknown
    }
}

/// The cache after a full fetch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CacheDue {
    /// The ids of the earlier sessions that stay.
    pub kept: Vec<i32>,
    /// True if the fetch gets a session.
    pub admits: bool,
}

/// Applies a full fetch to a cache of `slots` sessions.
pub(super) fn cache_due(
    mut cached: Vec<SessionStatus>,
    slots: usize,
    (request, replica): (&FetchRequest, Option<NodeId>),
    now: Time,
) -> CacheDue {
    let wants_one = request.session_epoch == 0 && !request.topics.is_empty();
    // A follower has one session with each leader.
    let is_replaced = |it: &SessionStatus| wants_one && replica.is_some() && it.replica == replica;
    cached.retain(|it| it.id != request.session_id && !is_replaced(it));

    let mut admits = wants_one;
    if wants_one && cached.len() >= slots {
        let size = request.topics.iter().map(|topic| topic.partitions.len()).sum();
        let victim = victim(&cached, (replica.is_some(), size), now);
        cached.retain(|it| Some(it.id) != victim);
        admits = victim.is_some();
    }
    CacheDue { kept: cached.iter().map(|it| it.id).collect(), admits }
}

/// A session gives way if it is unused, if it is a consumer's and a follower asks, or if it is old and smaller.
fn victim(cached: &[SessionStatus], newcomer: (bool, usize), now: Time) -> Option<i32> {
    let rank = |it: &SessionStatus| (it.replica.is_some(), it.size);
    let unused =
        cached.iter().filter(|it| now.since(it.last_used) > EVICTION_AGE).min_by_key(|it| it.last_used);
    let lesser = cached.iter().filter(|it| {
        rank(it) < newcomer && (rank(it).0 != newcomer.0 || it.last_used.since(it.created) > EVICTION_AGE)
    });
    unused.or(lesser.min_by_key(|it| rank(it))).map(|it| it.id)
}
