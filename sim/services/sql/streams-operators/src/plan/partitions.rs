//! Derives the partition counts of internal topics from those of the user's topics.

use super::{Plan, TopicId, TopicKind};

/// The size of a plan on a given cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionCounts {
    /// The partitions of each topic, in the order of [`Plan::topics`].
    pub topics: Vec<u32>,
    /// The tasks of each sub-topology.
    pub tasks: Vec<u32>,
}

/// The reason why a plan cannot run on a cluster's topics.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants and their fields")]
pub enum PartitionError {
    #[error("the topic `{topic}` does not exist; create it first")]
    MissingTopic { topic: String },
    #[error(
        "`{topic}` has fewer partitions ({partitions}) than its join partner `{partner}` ({partner_partitions}), so \
         equal keys would not meet; give both the same number, or repartition one side"
    )]
    NotCopartitioned { topic: String, partitions: u32, partner: String, partner_partitions: u32 },
}

impl Plan {
    /// Sizes internal topics and sub-topologies. `existing` gives the partition count of a source or sink.
    pub fn partition_counts(
        &self,
        mut existing: impl FnMut(&str) -> Option<u32>,
    ) -> Result<PartitionCounts, PartitionError> {
        let mut fixed = Vec::new();
        for topic in self.topics() {
            let missing = || PartitionError::MissingTopic { topic: topic.name.clone() };
            fixed.push(match topic.kind {
                TopicKind::External => Some(existing(&topic.name).ok_or_else(missing)?),
                _ => None,
            });
        }
        for group in self.copartition_groups() {
            let count = self.common_count(group, &fixed)?;
            for topic in group {
                fixed[topic.0] = count;
            }
        }
        Ok(self.propagate(&fixed))
    }

    fn common_count(&self, group: &[TopicId], fixed: &[Option<u32>]) -> Result<Option<u32>, PartitionError> {
        let known = group.iter().filter_map(|&topic| Some((fixed[topic.0]?, &self.topic(topic).name)));
        let Some((fewest, most)) = known.clone().min().zip(known.max()) else { return Ok(None) };
        let (partitions, topic) = fewest;
        let (partner_partitions, partner) = most;
        if partitions == partner_partitions {
            return Ok(Some(partitions));
        }
        Err(PartitionError::NotCopartitioned {
            topic: topic.clone(),
            partitions,
            partner: partner.clone(),
            partner_partitions,
        })
    }

    /// Widens the other topics to their writers and partners. This repeats because foreign-key joins form cycles.
    fn propagate(&self, fixed: &[Option<u32>]) -> PartitionCounts {
        let mut topics: Vec<u32> = fixed.iter().map(|count| count.unwrap_or(1)).collect();
        loop {
            let before = topics.clone();
            let widest = |ids: &[TopicId]| ids.iter().map(|id| before[id.0]).max().unwrap_or(1);
            let mut widen =
                |id: TopicId, count: u32| topics[id.0] = fixed[id.0].unwrap_or(topics[id.0].max(count));
            let tasks: Vec<u32> = self.sub_topologies().iter().map(|part| widest(&part.sources)).collect();
            for (part, &count) in self.sub_topologies().iter().zip(&tasks) {
                let changelogs = part.stores.iter().map(|&store| self.store(store).changelog);
                for topic in changelogs.chain(part.sinks.iter().copied()) {
                    widen(topic, count);
                }
            }
            for group in self.copartition_groups() {
                for &topic in group {
                    widen(topic, widest(group));
                }
            }
            if topics == before {
                return PartitionCounts { topics, tasks };
            }
        }
    }
}
