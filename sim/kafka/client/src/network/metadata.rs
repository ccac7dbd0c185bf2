//! Caches cluster metadata and decides when to refresh it.

use trial_node::{Endpoint, LeaderEpoch, NodeId, Rng, Span, Time};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::MetadataRequest;
use trial_wire::messages::metadata_request::MetadataRequestTopic;
use trial_wire::messages::metadata_response::{MetadataResponse, MetadataResponseTopic};
use trial_wire::{ErrorCode, TopicName, Uuid};

use crate::errors::is_invalid_metadata;

use super::backoff::ExponentialBackoff;
use super::leaders::{CachedPartition, Leaders};

/// A topic's index in the client's metadata cache, in order of first use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicSlot(pub usize);

/// Cached metadata for a topic.
#[derive(Clone, Debug)]
pub struct CachedTopic {
    /// The topic name.
    pub name: TopicName,
    /// The topic id; nil until known.
    pub id: Uuid,
    /// The topic's error in the last response, if any.
    pub error: Option<ErrorCode>,
    /// The partitions, by index; empty until known.
    pub partitions: Leaders,
    /// True if the last response listed the partitions. Otherwise, old entries are kept only for their leader
    /// epochs.
    pub known: bool,
}

/// The current leader, as reported with an error in a Produce or Fetch response (KIP-951).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderHint {
    /// The leader.
    pub leader: NodeId,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The leader's address, if the response includes it.
    pub endpoint: Option<Endpoint>,
}

/// A client's cache of cluster metadata.
///
/// Bootstrap brokers have the ids −2, −3, and so on. The first response replaces them with the real brokers,
/// and [`Metadata::rebootstrap`] restores them (KIP-899).
#[derive(Clone, Debug)]
pub struct Metadata {
    bootstrap: Vec<Endpoint>,
    nodes: SortedMap<NodeId, Endpoint>,
    rack: Option<Box<Rack>>,
    controller: NodeId,
    topics: Vec<CachedTopic>,
    slots_by_name: SortedMap<TopicName, TopicSlot>,
    slots_by_id: SortedMap<Uuid, TopicSlot>,
    lacks_topic_ids: bool,
    version: u64,
    refresh: Refresh,
}

/// The client's rack, and the brokers that the last response listed in it.
#[derive(Clone, Debug)]
struct Rack {
    name: String,
    brokers: SortedSet<NodeId>,
}

/// The metadata refresh schedule.
#[derive(Clone, Debug)]
struct Refresh {
    backoff: ExponentialBackoff,
    max_age: Span,
    /// An update has been requested.
    requested: bool,
    /// Topics were added since the request in flight was made.
    topics_added: bool,
    /// The earliest time for the next attempt.
    allowed_at: Time,
    last_success: Option<Time>,
    /// The time of the first attempt since the last success.
    trying_since: Option<Time>,
    failures: u32,
    /// Consecutive responses that changed nothing.
    equivalent: u32,
}

impl Metadata {
    /// Creates a cache that holds only the bootstrap brokers.
    pub fn new(bootstrap: Vec<Endpoint>, max_age: Span, backoff: ExponentialBackoff) -> Metadata {
        let mut metadata = Metadata {
            bootstrap,
            nodes: SortedMap::new(),
            rack: None,
            controller: NodeId::NONE,
            topics: Vec::new(),
            slots_by_name: SortedMap::new(),
            slots_by_id: SortedMap::new(),
            lacks_topic_ids: false,
            version: 0,
            refresh: Refresh {
                backoff,
                max_age,
                requested: true,
                topics_added: false,
                allowed_at: Time::ZERO,
                last_success: None,
                trying_since: None,
                failures: 0,
                equivalent: 0,
            },
        };
        metadata.rebootstrap();
        metadata
    }

    /// Returns a counter that increases whenever the metadata may have changed.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Returns the known brokers, by id.
    pub fn nodes(&self) -> &SortedMap<NodeId, Endpoint> {
        &self.nodes
    }

    /// Starts tracking which brokers are in the client's rack.
    pub(crate) fn track_rack(&mut self, name: String) {
        self.rack = Some(Box::new(Rack { name, brokers: SortedSet::new() }));
    }

    /// Returns true if the partition has a leader in the tracked rack.
    pub(crate) fn has_leader_in_rack(&self, slot: TopicSlot, partition: i32) -> bool {
        let Some(rack) = &self.rack else { return false };
        self.leader(slot, partition).is_some_and(|(leader, _)| rack.brokers.contains(&leader))
    }

    /// Returns the number of discovered brokers; 0 while bootstrapping.
    pub fn broker_count(&self) -> usize {
        self.nodes.keys().filter(|id| id.0 >= 0).count()
    }

    /// Returns the broker that accepts controller requests; [`NodeId::NONE`] until known.
    pub fn controller(&self) -> NodeId {
        self.controller
    }

    /// Starts tracking a topic and returns its slot.
    pub fn add_topic(&mut self, name: &TopicName) -> TopicSlot {
        if let Some(slot) = self.slot_by_name(name) {
            return slot;
        }
        self.slots_by_name.insert(name.clone(), TopicSlot(self.topics.len()));
        self.topics.push(CachedTopic {
            name: name.clone(),
            id: Uuid::nil(),
            error: None,
            partitions: Leaders::default(),
            known: false,
        });
        self.refresh.topics_added = true;
        self.refresh.requested = true;
        self.refresh.equivalent = 0;
        self.refresh.allowed_at = Time::ZERO;
        TopicSlot(self.topics.len() - 1)
    }

    /// Returns the cached metadata of a tracked topic.
    pub fn topic(&self, slot: TopicSlot) -> &CachedTopic {
        &self.topics[slot.0]
    }

    /// The slot of the topic with this id, if it is known.
    pub fn slot_by_id(&self, id: Uuid) -> Option<TopicSlot> {
        self.slots_by_id.get(&id).copied()
    }

    /// The slot of the topic with this name, if it was added.
    pub fn slot_by_name(&self, name: &TopicName) -> Option<TopicSlot> {
        self.slots_by_name.get(name).copied()
    }

    /// Returns a topic's partition count, if known.
    pub fn partition_count(&self, slot: TopicSlot) -> Option<usize> {
        let topic = self.topic(slot);
        (topic.known && !topic.partitions.is_empty()).then_some(topic.partitions.len())
    }

    /// Returns the latest leader epoch seen for a partition; [`LeaderEpoch::NONE`] until known.
    pub fn leader_epoch(&self, slot: TopicSlot, partition: i32) -> LeaderEpoch {
        self.partition(slot, partition).map_or(LeaderEpoch::NONE, |p| p.leader_epoch)
    }

    /// Returns a partition's leader and leader epoch, or `None` if the leader or its address is unknown.
    pub fn leader(&self, slot: TopicSlot, partition: i32) -> Option<(NodeId, LeaderEpoch)> {
        let topic = self.topic(slot);
        let partition = self.partition(slot, partition)?;
        (topic.known && self.nodes.contains_key(&partition.leader))
            .then_some((partition.leader, partition.leader_epoch))
    }

    fn partition(&self, slot: TopicSlot, partition: i32) -> Option<CachedPartition> {
        self.topic(slot).partitions.get(usize::try_from(partition).ok()?)
    }

    /// Requests a refresh as soon as the backoff allows.
    pub fn request_update(&mut self) {
        self.refresh.requested = true;
    }

    /// Returns true while a requested refresh is outstanding.
    pub fn update_requested(&self) -> bool {
        self.refresh.requested
    }

    /// Returns true if the last response changed anything.
    pub(super) fn brought_news(&self) -> bool {
        self.refresh.equivalent == 0
    }

    /// Returns the time of the next refresh.
    pub fn next_update(&self) -> Time {
        let wanted = match self.refresh.last_success {
            Some(at) if !self.refresh.requested => at + self.refresh.max_age,
            _ => Time::ZERO,
        };
        wanted.max(self.refresh.allowed_at)
    }

    /// Records a refresh attempt. Returns true if attempts have failed for longer than `trigger` (KIP-1102).
    pub fn should_rebootstrap(&mut self, now: Time, trigger: Span) -> bool {
        let since = *self.refresh.trying_since.get_or_insert(now);
        now > since + trigger
    }

    /// Builds a Metadata request for all tracked topics. Auto-creation is off, because workloads create their
    /// topics first.
    pub fn request(&mut self) -> MetadataRequest {
        self.refresh.topics_added = false;
        let topics =
            self.topics.iter().map(|t| MetadataRequestTopic::default().with_name(Some(t.name.clone())));
        MetadataRequest::default().with_topics(Some(topics.collect())).with_allow_auto_topic_creation(false)
    }

    /// Returns true if a broker has listed a topic without an id. Brokers of 3.x do that while their
    /// `inter.broker.protocol.version` is below 2.8, although they offer the versions that need ids.
    pub fn lacks_topic_ids(&self) -> bool {
        self.lacks_topic_ids
    }

    /// Backs off after a failed request or an unusable response.
    pub fn update_failed(&mut self, now: Time, rng: &mut Rng) {
        self.refresh.allowed_at = now + self.refresh.backoff.wait(self.refresh.failures, rng);
        self.refresh.failures += 1;
        self.refresh.equivalent = 0;
    }

    /// Forgets the discovered brokers and returns to the bootstrap list (KIP-899).
    pub fn rebootstrap(&mut self) {
        let endpoints = self.bootstrap.iter().enumerate();
        self.nodes = endpoints.map(|(i, endpoint)| (NodeId(-2 - i as i32), endpoint.clone())).collect();
        self.controller = NodeId::NONE;
        self.refresh.trying_since = None;
        for topic in &mut self.topics {
            topic.known = false;
        }
        self.refresh.requested = true;
        self.version += 1;
    }

    /// Applies a Metadata response, ignoring untracked topics.
    pub fn update(&mut self, now: Time, response: MetadataResponse, rng: &mut Rng) {
        if let Some(rack) = self.rack.as_mut().filter(|_| !response.brokers.is_empty()) {
            let near = response.brokers.iter().filter(|it| it.rack.as_deref() == Some(rack.name.as_str()));
            rack.brokers = near.map(|broker| NodeId(broker.node_id.0)).collect();
        }

        let brokers = response.brokers.into_iter().filter_map(|broker| {
            let port = u16::try_from(broker.port).ok()?;
            Some((NodeId(broker.node_id.0), Endpoint { host: broker.host, port }))
        });
        let nodes: SortedMap<_, _> = brokers.collect();
        if nodes.is_empty() {
            // A broker that is still starting returns an empty list.
            self.update_failed(now, rng);
            return;
        }

        self.version += 1;
        self.refresh.failures = 0;
        self.refresh.requested = self.refresh.topics_added;
        self.refresh.trying_since = None;
        self.refresh.last_success = Some(now);
        self.controller = NodeId(response.controller_id.0);
        self.nodes = nodes;

        let mut progress = false;
        for topic in response.topics {
            progress |= self.update_topic(topic);
        }

        self.refresh.equivalent = if progress { 0 } else { self.refresh.equivalent + 1 };
        let attempts = self.refresh.equivalent.saturating_sub(1);
        self.refresh.allowed_at = if self.refresh.topics_added {
            Time::ZERO
        } else {
            now + self.refresh.backoff.wait(attempts, rng)
        };
    }

    /// Returns true if the topic id or a leader epoch changed.
    fn update_topic(&mut self, response: MetadataResponseTopic) -> bool {
        let slot = response.name.as_ref().and_then(|name| self.slot_by_name(name));
        let Some(slot) = slot else { return false };
        let topic = &mut self.topics[slot.0];
        topic.error = ErrorCode::try_from_code(response.error_code);
        topic.known = topic.error.is_none();
        if let Some(error) = topic.error {
            self.refresh.requested |= is_invalid_metadata(error);
            return false;
        }
        self.lacks_topic_ids |= response.topic_id.is_nil();
        let recreated = !response.topic_id.is_nil() && topic.id != response.topic_id;
        if recreated {
            self.slots_by_id.remove(&topic.id);
            self.slots_by_id.insert(response.topic_id, slot);
            topic.id = response.topic_id;
            topic.partitions = Leaders::default();
        }
        let has_news = topic.partitions.update(&response.partitions);
        self.refresh.requested |= topic.partitions.needs_refresh();
        recreated || has_news
    }

    /// Applies a leader hint (KIP-951). Returns true if it replaced the cached leader.
    pub fn update_leader(&mut self, slot: TopicSlot, partition: i32, hint: LeaderHint) -> bool {
        let known = self.partition(slot, partition).map(|p| p.leader_epoch);
        if known.is_none_or(|known| hint.leader_epoch <= known) || hint.leader.0 < 0 {
            return false;
        }
        if let Some(endpoint) = hint.endpoint {
            self.nodes.insert(hint.leader, endpoint);
        } else if !self.nodes.contains_key(&hint.leader) {
            return false;
        }
        self.topics[slot.0].partitions.set(
            partition as usize,
            CachedPartition { leader: hint.leader, leader_epoch: hint.leader_epoch },
        );
        self.version += 1;
        true
    }
}
