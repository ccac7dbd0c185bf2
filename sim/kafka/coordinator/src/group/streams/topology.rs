//! Fits a topology to the cluster's topics: derives the partition counts of its internal topics and the
//! number of its tasks (`InternalTopicManager` in Kafka).

use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::request::{Refusal, UNEXPECTED, unique};
use crate::ClusterMetadata;
use crate::group::record::{InternalTopic, Subtopology, Topology};

/// A condition that a heartbeat response reports. The discriminant is its code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StatusCode {
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,
    MissingClientTags = 6,
}

/// A topology as it fits the topics at one moment.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ConfiguredTopology {
    /// The hash of those topics.
    pub metadata_hash: i64,
    /// The number of tasks of each subtopology; `None` if a source is missing or partition counts conflict.
    pub tasks: Option<SortedMap<StrBytes, i32>>,
    /// The partition count of each internal topic.
    pub internal: SortedMap<TopicName, i32>,
    /// The internal topics to create.
    pub missing: Vec<CreatableTopic>,
    /// The reason why no task can run.
    pub problem: Option<(StatusCode, String)>,
}

impl ConfiguredTopology {
    /// The number of tasks of each subtopology, if they can run.
    pub fn ready(&self) -> Option<&SortedMap<StrBytes, i32>> {
        self.tasks.as_ref().filter(|_| self.problem.is_none())
    }
}

enum Misfit {
    /// Other topics could cure it.
    Topics(StatusCode, String),
    /// The topology itself is wrong.
    Topology(Refusal),
}

impl From<Refusal> for Misfit {
    fn from(refusal: Refusal) -> Misfit {
        Misfit::Topology(refusal)
    }
}

fn invalid<T>(message: impl Into<String>) -> Result<T, Misfit> {
    Err(Refusal { error: ErrorCode::StreamsInvalidTopology, message: Some(message.into()) }.into())
}

fn mispartitioned<T>(message: String) -> Result<T, Misfit> {
    Err(Misfit::Topics(StatusCode::IncorrectlyPartitionedTopics, message))
}

impl Subtopology {
    /// The topics of which each task reads one partition.
    pub(super) fn inputs(&self) -> impl Iterator<Item = &TopicName> {
        self.sources.iter().chain(self.repartition_sources.iter().map(|topic| &topic.name))
    }

    fn internal_topics(&self) -> impl Iterator<Item = &InternalTopic> {
        self.repartition_sources.iter().chain(&self.changelogs)
    }
}

impl Topology {
    /// Returns the id of the subtopology that reads a topic.
    pub(super) fn reader_of(&self, topic: &str) -> Option<&StrBytes> {
        let reads = |part: &Subtopology| part.inputs().any(|name| name.as_str() == topic);
        self.subtopologies.iter().rfind(|(_, part)| reads(part)).map(|(id, _)| id)
    }

    /// The topics that must exist before a task can run.
    pub(super) fn required_topics(&self) -> SortedSet<&TopicName> {
        let parts = self.subtopologies.values();
        parts.flat_map(|part| part.inputs().chain(part.changelogs.iter().map(|topic| &topic.name))).collect()
    }

    /// # Errors
    /// Fails if no topics could ever fit.
    pub(super) fn configure(
        &self,
        metadata: &dyn ClusterMetadata,
        metadata_hash: i64,
    ) -> Result<ConfiguredTopology, Refusal> {
        match (Sizing { topology: self, metadata, decided: SortedMap::new() }).configure() {
            Ok(configured) => Ok(ConfiguredTopology { metadata_hash, ..configured }),
            Err(Misfit::Topics(code, detail)) => {
                Ok(ConfiguredTopology { metadata_hash, problem: Some((code, detail)), ..Default::default() })
            }
            Err(Misfit::Topology(refusal)) => Err(refusal),
        }
    }
}

struct Sizing<'a> {
    topology: &'a Topology,
    metadata: &'a dyn ClusterMetadata,
    /// The partition counts that the internal topics should have.
    decided: SortedMap<TopicName, i32>,
}

impl<'a> Sizing<'a> {
    fn configure(mut self) -> Result<ConfiguredTopology, Misfit> {
        let groups = self.copartition_groups()?;
        let sources = self.parts().flat_map(|part| &part.sources);
        let absent =
            SortedSet::from_iter(sources.filter(|name| self.metadata.partition_count(name).is_none()));
        if !absent.is_empty() {
            let detail = format!("Source topics {} are missing.", summary(absent.into_iter()));
            return Err(Misfit::Topics(StatusCode::MissingSourceTopics, detail));
        }

        self.size_repartition_topics()?;
        for group in &groups {
            self.copartition(group)?;
        }
        let tasks = self.size_tasks_and_changelogs()?;

        let (internal, missing) = self.internal_topics()?;
        let problem = (!missing.is_empty()).then(|| {
            let names = summary(missing.iter().map(|topic| &topic.name));
            (StatusCode::MissingInternalTopics, format!("Internal topics are missing: {names}"))
        });
        Ok(ConfiguredTopology { metadata_hash: 0, tasks: Some(tasks), internal, missing, problem })
    }

    fn parts(&self) -> impl Iterator<Item = &'a Subtopology> + use<'a> {
        self.topology.subtopologies.values()
    }

    fn repartition_topics(&self) -> impl Iterator<Item = &'a InternalTopic> + use<'a> {
        self.parts().flat_map(|part| &part.repartition_sources)
    }

    /// The count that a topic has, or else the one that it will get.
    fn count(&self, topic: &TopicName) -> i32 {
        self.metadata.partition_count(topic).or(self.decided.get(topic).copied()).unwrap_or(0)
    }

    fn copartition_groups(&self) -> Result<Vec<SortedSet<&'a TopicName>>, Refusal> {
        let mut groups = Vec::new();
        for part in self.parts() {
            for group in &part.copartition_groups {
                let sources =
                    group.sources.iter().map(|index| part.sources.get(usize::try_from(*index).ok()?));
                let repartitioned = (group.repartition_sources.iter())
                    .map(|index| Some(&part.repartition_sources.get(usize::try_from(*index).ok()?)?.name));
                groups.push(sources.chain(repartitioned).collect::<Option<_>>().ok_or(UNEXPECTED)?);
            }
        }
        Ok(groups)
    }

    /// Makes each repartition topic as wide as the widest input of its writer, unless the topology fixes it.
    fn size_repartition_topics(&mut self) -> Result<(), Misfit> {
        let fixed = self.repartition_topics().filter(|topic| topic.partitions != 0);
        self.decided.extend(fixed.map(|topic| (topic.name.clone(), topic.partitions)));

        loop {
            let known_before = self.decided.len();
            let mut is_complete = true;
            for part in self.parts() {
                for sink in &part.repartition_sinks {
                    let sources = part.sources.iter().map(|name| self.count(name));
                    let internal =
                        part.repartition_sources.iter().filter_map(|it| self.decided.get(&it.name));
                    match sources.chain(internal.copied()).max() {
                        _ if self.decided.contains_key(sink) => {}
                        Some(count) => {
                            self.decided.insert(sink.clone(), count);
                        }
                        None => is_complete = false,
                    }
                }
            }
            if is_complete {
                break;
            }
            if self.decided.len() == known_before {
                return invalid(
                    "Failed to compute number of partitions for all repartition topics. There may be loops in the \
                     topology that cannot be resolved.",
                );
            }
        }

        if self.repartition_topics().any(|topic| !self.decided.contains_key(&topic.name)) {
            return invalid(
                "Failed to compute number of partitions for all repartition topics, because a repartition source \
                 topic is never used as a sink topic.",
            );
        }
        Ok(())
    }

    /// Gives the repartition topics of a join the count of their partners.
    fn copartition(&mut self, group: &SortedSet<&TopicName>) -> Result<(), Misfit> {
        let fixed = self.repartition_topics().filter(|topic| topic.partitions != 0);
        let fixed = SortedSet::from_iter(fixed.map(|topic| &topic.name));
        let (internal, external): (SortedMap<_, _>, SortedMap<_, _>) = (group.iter())
            .map(|name| (*name, self.count(name)))
            .partition(|(name, _)| self.repartition_topics().any(|topic| topic.name == **name));

        let Some(widest) = internal.values().chain(external.values()).max() else { return Ok(()) };
        let count = if !external.is_empty() {
            common_count(external.values().copied(), &external)?
        } else if !fixed.is_empty() {
            // As in Kafka, these are the fixed topics of the whole topology, not only of this join.
            common_count(fixed.iter().map(|name| self.count(name)), &internal)?
        } else {
            *widest
        };

        for (name, own) in internal {
            if fixed.contains(name) && own != count {
                return mispartitioned(format!(
                    "Number of partitions [{own}] of repartition topic [{}] doesn't match number of partitions \
                     [{count}] of the source topic.",
                    name.as_str()
                ));
            }
            self.decided.insert(name.clone(), count);
        }
        Ok(())
    }

    /// Gives each subtopology one task for each partition of its widest input.
    fn size_tasks_and_changelogs(&mut self) -> Result<SortedMap<StrBytes, i32>, Misfit> {
        let mut tasks = SortedMap::new();
        for (id, part) in &self.topology.subtopologies {
            let Some(count) = part.inputs().map(|name| self.count(name)).max() else {
                return invalid(format!("No source topics found for subtopology {id}"));
            };
            self.decided.extend(part.changelogs.iter().map(|topic| (topic.name.clone(), count)));
            tasks.insert(id.clone(), count);
        }
        Ok(tasks)
    }

    /// Returns the partition counts of all internal topics, and the topics that do not exist.
    fn internal_topics(&self) -> Result<(SortedMap<TopicName, i32>, Vec<CreatableTopic>), Misfit> {
        let topics = self.parts().flat_map(Subtopology::internal_topics);
        let mut counts = SortedMap::new();
        let mut missing = Vec::new();
        for (name, topic) in SortedMap::from_iter(topics.map(|topic| (&topic.name, topic))) {
            let needed = if topic.partitions == 0 { self.decided[name] } else { topic.partitions };
            let configs = unique(topic.configs.iter().cloned())?;
            match self.metadata.partition_count(name) {
                _ if needed < 1 => return Err(UNEXPECTED.into()),
                Some(found) if found != needed => {
                    return mispartitioned(format!(
                        "Existing topic {} has different number of partitions: expected {needed}, found {found}",
                        name.as_str()
                    ));
                }
                Some(_) => {}
                None => missing.push(creatable(topic, needed, configs)),
            }
            counts.insert(name.clone(), needed);
        }
        Ok((counts, missing))
    }
}

/// Returns the one value of `counts`, which must not be empty. Otherwise the status lists `shown`.
fn common_count(
    counts: impl Iterator<Item = i32>,
    shown: &SortedMap<&TopicName, i32>,
) -> Result<i32, Misfit> {
    if let [count] = Vec::from_iter(SortedSet::from_iter(counts))[..] {
        return Ok(count);
    }
    let shown = Vec::from_iter(shown.iter().map(|(name, count)| format!("{}={count}", name.as_str())));
    mispartitioned(format!(
        "Following topics do not have the same number of partitions: [{{{}}}]",
        shown.join(", ")
    ))
}

fn creatable(
    topic: &InternalTopic,
    partitions: i32,
    configs: SortedMap<StrBytes, StrBytes>,
) -> CreatableTopic {
    let configs = (configs.into_iter())
        .map(|(name, value)| CreatableTopicConfig::default().with_name(name).with_value(Some(value)));
    CreatableTopic::default()
        .with_name(topic.name.clone())
        .with_num_partitions(partitions)
        .with_replication_factor(if topic.replication_factor == 0 { -1 } else { topic.replication_factor })
        .with_configs(configs.collect())
}

fn summary<'n>(names: impl ExactSizeIterator<Item = &'n TopicName>) -> String {
    const SHOWN: usize = 3;
    let hidden = names.len().saturating_sub(SHOWN);
    let shown = Vec::from_iter(names.take(SHOWN).map(|name| name.as_str())).join(", ");
    if hidden == 0 { shown } else { format!("{shown} and {hidden} additional topics") }
}
