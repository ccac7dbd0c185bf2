//! Finds the topic settings that a managed service accepts.
//!
//! Services refuse in their own words, so nothing here reads a message. It asks the cluster to validate a
//! plainer topic, and then adds the settings back one by one.

use trial_sorted::SortedMap;
use trial_wire::ErrorCode;

use crate::admin::TopicSpec;
use crate::connections::{Connections, answer};
use crate::error::ClusterError;
use crate::topics::{TopicChange, TopicResult, metadata_of};

/// The replication factor that stands for the cluster's default (KIP-464).
const DEFAULT_FACTOR: i16 = -1;
/// The factor that policies usually demand. One may do so although the brokers' default is another.
const USUAL_FACTOR: i16 = 3;

/// A topic as the cluster accepts it.
struct Accepted {
    topic: TopicSpec,
    /// A note on each config that had to go.
    dropped: Vec<String>,
}

fn objects_to_settings(outcome: &TopicResult) -> bool {
    use ErrorCode::{InvalidConfig, InvalidReplicationFactor, InvalidRequest, PolicyViolation};
    matches!(outcome.error, Some(PolicyViolation | InvalidConfig | InvalidReplicationFactor | InvalidRequest))
}

impl Connections {
    pub async fn create_topics_as_allowed(
        &mut self,
        topics: &mut [TopicSpec],
    ) -> Result<Vec<String>, ClusterError> {
        let mut outcomes = self.ask_to_create(topics).await?;

        // A benchmark may have a thousand topics with the same settings; one search serves them all.
        let mut refused: SortedMap<_, Vec<&mut TopicSpec>> = SortedMap::new();
        for topic in topics {
            let is_refused =
                outcomes.iter().any(|outcome| outcome.topic == topic.name && objects_to_settings(outcome));
            // Too few brokers are no policy, and fewer replicas would not be the load that was asked for.
            let fits = usize::try_from(topic.replication_factor).unwrap_or(0) <= self.brokers.len();
            if is_refused && fits {
                refused.entry((topic.replication_factor, topic.configs.clone())).or_default().push(topic);
            }
        }

        let mut changes = Vec::new();
        for mut alike in refused.into_values() {
            let Some(accepted) = self.acceptable(alike[0]).await? else { continue };
            let asked_factor = alike[0].replication_factor;
            for topic in &mut alike {
                topic.replication_factor = accepted.topic.replication_factor;
                topic.configs.clone_from(&accepted.topic.configs);
            }

            let again: Vec<TopicSpec> = alike.iter().map(|topic| (**topic).clone()).collect();
            outcomes.retain(|outcome| again.iter().all(|topic| topic.name != outcome.topic));
            outcomes.extend(self.ask_to_create(&again).await?);
            changes.push((alike, asked_factor, accepted.dropped));
        }
        self.finish_creation(&outcomes).await?;

        let mut notes = Vec::new();
        for (alike, asked_factor, dropped) in changes {
            notes.extend(self.describe_change(alike, asked_factor, dropped).await?);
        }
        Ok(notes)
    }

    /// Fills in the replication factor that the topics got, and says how they differ from what was asked.
    async fn describe_change(
        &mut self,
        mut alike: Vec<&mut TopicSpec>,
        asked_factor: i16,
        mut changes: Vec<String>,
    ) -> Result<Vec<String>, ClusterError> {
        if alike[0].replication_factor != asked_factor {
            let factor = self.replication_factor(&alike[0].name).await?;
            for topic in &mut alike {
                topic.replication_factor = factor;
            }
            changes.insert(
                0,
                format!("the cluster refuses the replication factor {asked_factor}, so it is {factor}"),
            );
        }

        let subject = match alike.len() - 1 {
            0 => format!("topic {}", alike[0].name),
            others => format!("topic {} and {others} more", alike[0].name),
        };
        Ok(changes.into_iter().map(|change| format!("{subject}: {change}")).collect())
    }

    /// Returns the topic with as many of its settings as the cluster accepts, or `None` if it refuses even a
    /// topic without any.
    async fn acceptable(&mut self, topic: &TopicSpec) -> Result<Option<Accepted>, ClusterError> {
        // A policy may demand a config, so first try to keep them all.
        if let Some(topic) = self.with_accepted_factor(topic).await? {
            return Ok(Some(Accepted { topic, dropped: Vec::new() }));
        }
        let plain = TopicSpec { configs: SortedMap::new(), ..topic.clone() };
        let Some(mut accepted) = self.with_accepted_factor(&plain).await? else { return Ok(None) };

        let mut dropped = Vec::new();
        for (name, value) in &topic.configs {
            accepted.configs.insert(name.clone(), value.clone());
            if let Some(why) = self.objection(&accepted).await? {
                accepted.configs.remove(name);
                dropped.push(format!("the cluster refuses {name}={value}, so its default applies ({why})"));
            }
        }
        Ok(Some(Accepted { topic: accepted, dropped }))
    }

    /// Returns the topic with its own replication factor or else another, if the cluster accepts one.
    async fn with_accepted_factor(&mut self, topic: &TopicSpec) -> Result<Option<TopicSpec>, ClusterError> {
        for replication_factor in [topic.replication_factor, DEFAULT_FACTOR, USUAL_FACTOR] {
            let candidate = TopicSpec { replication_factor, ..topic.clone() };
            if self.objection(&candidate).await?.is_none() {
                return Ok(Some(candidate));
            }
        }
        Ok(None)
    }

    /// Returns the cluster's reason against the topic's settings, if it has one.
    async fn objection(&mut self, topic: &TopicSpec) -> Result<Option<String>, ClusterError> {
        let outcomes = self.change(TopicChange::Validate(std::slice::from_ref(topic))).await?;
        match outcomes.iter().find(|outcome| objects_to_settings(outcome)) {
            Some(TopicResult { message: Some(message), .. }) => {
                Ok(Some(message.trim_end_matches('.').to_owned()))
            }
            Some(_) => Ok(Some("it gives no reason".to_owned())),
            None => self.first_failure("create", &outcomes).map(|()| None),
        }
    }

    async fn replication_factor(&mut self, name: &str) -> Result<i16, ClusterError> {
        let request = metadata_of(&[name.to_owned()]).into();
        let answer = answer!(self.ask(self.controller, "describe topics", &request).await?, Metadata);
        let partition = answer.topics.iter().flat_map(|topic| &topic.partitions).next();
        Ok(partition.map_or(1, |partition| partition.replica_nodes.len() as i16))
    }
}
