//! Computes a group's subscribed topics and target assignment, including changes not yet in the log.

use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{StrBytes, TopicName, Uuid};

use super::assignor::{PartitionCounts, Partitions, Subscriber, Subscribers};
use super::member::MemberMetadata;
use super::regex::Regexes;
use super::{ConsumerGroup, TopicMetadata};
use crate::ClusterMetadata;
use crate::group::ServerAssignor;

/// A view of a group's members with pending additions, updates and removals applied.
pub(super) struct Members<'a> {
    group: &'a ConsumerGroup,
    metadata: SortedMap<&'a str, &'a MemberMetadata>,
    /// The new and old ids of a replaced static member.
    successor: Option<(&'a str, &'a str)>,
}

impl<'a> Members<'a> {
    pub(super) fn of(group: &'a ConsumerGroup) -> Members<'a> {
        let metadata = group.members.iter().map(|(id, member)| (id.as_str(), &member.metadata)).collect();
        Members { group, metadata, successor: None }
    }

    pub(super) fn without(mut self, member: &str) -> Members<'a> {
        self.metadata.remove(member);
        self
    }

    pub(super) fn with(mut self, member: &'a str, metadata: &'a MemberMetadata) -> Members<'a> {
        self.metadata.insert(member, metadata);
        self
    }

    /// Gives `new` the target assignment of `old`.
    pub(super) fn succeeding(mut self, old: &'a str, new: &'a str) -> Members<'a> {
        self.successor = Some((new, old));
        self
    }

    pub(super) fn regexes(&self) -> SortedSet<&'a StrBytes> {
        self.metadata.values().filter_map(|member| member.subscribed_topic_regex.as_ref()).collect()
    }

    /// Returns the subscribed topics that exist.
    pub(super) fn topics(
        &self,
        metadata: &dyn ClusterMetadata,
        regexes: &Regexes,
    ) -> SortedMap<TopicName, TopicMetadata> {
        let mut topics = SortedMap::new();
        let named = self.metadata.values().flat_map(|member| &member.subscribed_topic_names);
        let matching = self.regexes().into_iter().filter_map(|regex| regexes.get(regex));
        for name in named.chain(matching.flat_map(|resolved| &resolved.topics)) {
            if topics.contains_key(name) {
                continue;
            }
            if let (Some(id), Some(partitions)) = (metadata.topic_id(name), metadata.partition_count(name)) {
                topics.insert(name.clone(), TopicMetadata { id, partitions });
            }
        }
        topics
    }

    /// Returns the most requested assignor. Ties go to the one configured first.
    pub(super) fn preferred_assignor(&self, configured: &[ServerAssignor]) -> ServerAssignor {
        preferred_assignor(
            self.metadata.values().filter_map(|member| member.server_assignor.as_ref()),
            configured,
        )
    }

    /// Computes each member's target assignment.
    pub(super) fn assign(
        &self,
        assignor: ServerAssignor,
        topics: &SortedMap<TopicName, TopicMetadata>,
        regexes: &Regexes,
    ) -> SortedMap<&'a str, Partitions> {
        static NOTHING: Partitions = Partitions::new();
        let counts: PartitionCounts = topics.values().map(|topic| (topic.id, topic.partitions)).collect();
        let subscribers: Subscribers<'a> = self
            .metadata
            .iter()
            .map(|(&id, member)| {
                let before = self.successor.filter(|(new, _)| *new == id).map_or(id, |(_, old)| old);
                let target = self.group.targets.get(before.as_bytes()).unwrap_or(&NOTHING);
                let instance_id = member.instance_id.as_deref();
                (id, Subscriber { instance_id, topics: subscribed_ids(member, topics, regexes), target })
            })
            .collect();
        assignor.assign(&subscribers, &counts)
    }
}

/// Returns the existing topics that a member subscribes to.
pub(super) fn subscribed_ids(
    member: &MemberMetadata,
    topics: &SortedMap<TopicName, TopicMetadata>,
    regexes: &Regexes,
) -> SortedSet<Uuid> {
    let resolved = member.subscribed_topic_regex.as_ref().and_then(|regex| regexes.get(regex));
    let matching = resolved.into_iter().flat_map(|resolved| &resolved.topics);
    let names = member.subscribed_topic_names.iter().chain(matching);
    names.filter_map(|name| topics.get(name)).map(|topic| topic.id).collect()
}

/// See [`Members::preferred_assignor`].
pub(super) fn preferred_assignor<'a>(
    preferences: impl Iterator<Item = &'a StrBytes>,
    configured: &[ServerAssignor],
) -> ServerAssignor {
    let mut votes = vec![0usize; configured.len()];
    for preference in preferences {
        if let Some(index) = configured.iter().position(|assignor| assignor.name() == preference.as_str()) {
            votes[index] += 1;
        }
    }
    let most = votes.iter().copied().max().unwrap_or(0);
    let first = votes.iter().position(|&count| count == most);
    first.and_then(|index| configured.get(index)).copied().unwrap_or(ServerAssignor::Uniform)
}
