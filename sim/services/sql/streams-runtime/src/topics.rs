//! Finds the partition counts of a plan's topics and creates the internal ones.

use std::task::Poll;

use trial_client::admin::NewTopic;
use trial_client::errors;
use trial_client::network::TopicSlot;
use trial_kit::wait::{Calls, Kafka, KafkaError};
use trial_node::{Now, Span, Time, TopicPartition};
use trial_streams_operators::{PartitionCounts, PartitionError, Plan, PlanTopic, TopicId, TopicKind};
use trial_wire::TopicName;
use trial_workloads::topic_name;

use crate::Settings;

/// The time for which a problem may be due to a broker with old metadata.
const PATIENCE: Span = Span::from_secs(10);

/// Lists the plan's topics. Every client registers them in this order, so a topic's slot equals its id.
pub(crate) fn names(plan: &Plan) -> impl Iterator<Item = TopicName> {
    plan.topics().iter().map(|topic| topic_name(&topic.name))
}

pub(crate) fn partition(plan: &Plan, topic: TopicId, partition: i32) -> TopicPartition {
    TopicPartition { topic: topic_name(&plan.topic(topic).name), partition }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct TopicSetup {
    metadata_version: u64,
    /// The topics that are being created.
    missing: Vec<NewTopic>,
    calls: Calls,
    troubled_since: Option<Time>,
    /// A problem that has lasted, although it may still pass.
    pub problem: Option<String>,
}

impl TopicSetup {
    /// Returns the partition counts once all topics exist, or a problem that will not pass.
    pub fn poll(
        &mut self,
        now: Now,
        kafka: &mut Kafka,
        plan: &Plan,
        settings: &Settings,
    ) -> Result<Option<PartitionCounts>, String> {
        self.create(now, kafka);
        if !self.missing.is_empty() {
            return Ok(None);
        }

        let metadata = kafka.admin.metadata();
        let last_seen = std::mem::replace(&mut self.metadata_version, metadata.version());
        if last_seen == metadata.version() {
            return Ok(None);
        }

        let topics = || (0..plan.topics().len()).map(|slot| metadata.topic(TopicSlot(slot)));
        if let Some(topic) = topics().find(|topic| topic.error.is_some_and(|error| !error.is_retriable())) {
            let name = topic.name.as_str();
            let error = topic.error.map_or("", errors::name);
            return Err(format!("cannot use topic {name}: {error}; check its name and the ACLs"));
        }
        if topics().any(|topic| !topic.known && topic.error.is_none()) {
            return Ok(None);
        }

        let existing = |name: &str| Some(metadata.partition_count(TopicSlot(plan.topic_id(name)?.0))? as u32);
        let counts = match plan.partition_counts(existing) {
            Ok(counts) => counts,
            Err(error @ PartitionError::MissingTopic { .. }) => {
                self.note(now, error.to_string());
                return Ok(None);
            }
            Err(error) => return Err(error.to_string()),
        };

        let missing = missing_topics(plan, &counts, settings, &existing)?;
        // The coordinator of a streams group has them created.
        if missing.is_empty() || settings.streams_group {
            return Ok(Some(counts));
        }
        self.missing = missing;
        self.create(now, kafka);
        Ok(None)
    }

    /// Makes one attempt to create the missing topics. A timeout is no problem to report, since an outage passes.
    fn create(&mut self, now: Now, kafka: &mut Kafka) {
        let Poll::Ready(result) = kafka.ask(now, &mut self.calls).create_topics(&self.missing) else {
            return;
        };
        self.missing.clear();
        self.calls.clear();

        if let Err(error @ KafkaError::Refused { resource, .. }) = &result {
            self.note(now, format!("cannot create internal topic {resource}: {error}"));
        }
    }

    fn note(&mut self, now: Now, problem: String) {
        let since = *self.troubled_since.get_or_insert(now.mono);
        self.problem = (since + PATIENCE <= now.mono).then_some(problem);
    }
}

fn missing_topics(
    plan: &Plan,
    counts: &PartitionCounts,
    settings: &Settings,
    existing: &dyn Fn(&str) -> Option<u32>,
) -> Result<Vec<NewTopic>, String> {
    let mut missing = Vec::new();
    for (topic @ PlanTopic { name, kind, .. }, &needed) in plan.topics().iter().zip(&counts.topics) {
        match existing(name) {
            Some(found) if found != needed && *kind != TopicKind::External => {
                return Err(format!(
                    "internal topic {name} has {found} partitions, but the input now needs {needed}; \
                     delete the internal topics or run the query under a new name"
                ));
            }
            Some(_) => {}
            None => missing.push(internal_topic(topic, needed, settings)),
        }
    }

    Ok(missing)
}

/// Returns the request for a repartition or changelog topic.
pub fn internal_topic(topic: &PlanTopic, partitions: u32, settings: &Settings) -> NewTopic {
    let planned = topic.configs.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
    NewTopic {
        name: topic_name(&topic.name),
        partitions: partitions.cast_signed(),
        replication_factor: settings.replication_factor,
        assignments: Vec::new(),
        configs: planned.chain(settings.topic.clone()).collect(),
    }
}
