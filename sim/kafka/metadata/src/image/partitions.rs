//! Holds the partitions of a topic, and lets the images of many servers share them.

use std::fmt;
use std::ops::Index;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use trial_node::TopicIdPartition;
use trial_sorted::SortedMap;
use trial_wire::Uuid;

use super::digest::{self, Entity};
use crate::record::PartitionRegistration;

/// One state of one partition.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Registered {
    pub registration: PartitionRegistration,
    /// Its part of the image's digest.
    pub digest: u128,
}

/// The state that a record gave a partition in one image. Equal images can [take it over](super::MetadataImage::adopt).
#[derive(Clone, Debug)]
pub struct ReplayedPartition {
    pub(super) id: TopicIdPartition,
    pub(super) state: Arc<Registered>,
}

/// The partitions of a topic, in the order of their numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicPartitions(Vec<(i32, Arc<Registered>)>);

/// The newest state of each partition that any image of a cluster has reached.
///
/// Every server keeps an image of all partitions, and nearly always the same one. An image that arrives at a state in
/// this pool points to it instead of keeping a copy. Only equal states are swapped, so no server can tell.
#[derive(Clone, Default)]
pub struct PartitionPool(Arc<Mutex<SortedMap<Uuid, TopicPartitions>>>);

impl Registered {
    pub(super) fn new(id: TopicIdPartition, registration: &PartitionRegistration) -> Arc<Registered> {
        let digest = digest::of(Entity::Partition(id, registration));
        Arc::new(Registered { registration: registration.clone(), digest })
    }
}

impl TopicPartitions {
    /// The number of partitions.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns true until the topic's first partition has been replayed.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if the topic has this partition.
    pub fn contains_key(&self, partition: &i32) -> bool {
        self.place_of(*partition).is_ok()
    }

    /// A partition by its number.
    #[inline]
    pub fn get(&self, partition: &i32) -> Option<&PartitionRegistration> {
        self.registered(*partition).map(|it| &it.registration)
    }

    /// Lists the partitions with their numbers.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&i32, &PartitionRegistration)> + Clone {
        self.0.iter().map(|(partition, it)| (partition, &it.registration))
    }

    /// Like [`TopicPartitions::iter`], without those whose number is below `first`.
    pub fn iter_from(&self, first: i32) -> impl Iterator<Item = (&i32, &PartitionRegistration)> {
        let (Ok(place) | Err(place)) = self.place_of(first);
        self.0[place..].iter().map(|(partition, it)| (partition, &it.registration))
    }

    /// Lists the numbers.
    pub fn keys(&self) -> impl ExactSizeIterator<Item = &i32> + Clone {
        self.iter().map(|(partition, _)| partition)
    }

    /// Lists the partitions.
    pub fn values(&self) -> impl ExactSizeIterator<Item = &PartitionRegistration> + Clone {
        self.iter().map(|(_, registration)| registration)
    }

    /// Sets a partition's state, and returns the one before.
    pub(super) fn insert(&mut self, partition: i32, state: Arc<Registered>) -> Option<Arc<Registered>> {
        match self.place_of(partition) {
            Ok(place) => Some(std::mem::replace(&mut self.0[place].1, state)),
            Err(place) => {
                self.0.insert(place, (partition, state));
                None
            }
        }
    }

    #[inline]
    pub(super) fn registered(&self, partition: i32) -> Option<&Arc<Registered>> {
        Some(&self.0[self.place_of(partition).ok()?].1)
    }

    /// A controller numbers partitions from 0 without gaps, so the search is only for those that are missing.
    #[inline]
    fn place_of(&self, partition: i32) -> Result<usize, usize> {
        match (self.0.get(partition as usize), self.0.last()) {
            (Some((number, _)), _) if *number == partition => Ok(partition as usize),
            (_, Some((last, _))) if *last < partition => Err(self.0.len()),
            _ => self.0.binary_search_by_key(&partition, |(number, _)| *number),
        }
    }
}

impl Index<&i32> for TopicPartitions {
    type Output = PartitionRegistration;

    fn index(&self, partition: &i32) -> &PartitionRegistration {
        self.get(partition).expect("the topic has the partition")
    }
}

impl PartitionPool {
    /// Returns the pool's state if it equals `registration`, or else a new one.
    pub(super) fn share(
        &self,
        id: TopicIdPartition,
        registration: &PartitionRegistration,
    ) -> Arc<Registered> {
        let mut topics = self.topics();
        let topic = topics.entry(id.topic_id).or_default();
        match topic.registered(id.partition) {
            Some(known) if known.registration == *registration => Arc::clone(known),
            // This image is still catching up.
            Some(known) if known.registration.partition_epoch > registration.partition_epoch => {
                Registered::new(id, registration)
            }
            _ => {
                let state = Registered::new(id, registration);
                topic.insert(id.partition, Arc::clone(&state));
                state
            }
        }
    }

    pub(super) fn forget(&self, topic_id: Uuid) {
        self.topics().remove(&topic_id);
    }

    fn topics(&self) -> MutexGuard<'_, SortedMap<Uuid, TopicPartitions>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for PartitionPool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PartitionPool")
    }
}
