//! Creates and deletes topics on an external cluster.

use tokio::time::{Instant, sleep};
use trial_wire::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use trial_wire::messages::delete_topics_request::DeleteTopicState;
use trial_wire::messages::metadata_request::MetadataRequestTopic;
use trial_wire::messages::{CreateTopicsRequest, DeleteTopicsRequest, MetadataRequest};
use trial_wire::{ApiKey, ErrorCode, RequestKind, StrBytes, TopicName};

use super::cluster::NewTopic;
use super::connections::{CHANGE_MAX, Connections, POLL_INTERVAL, answer, text};
use super::error::ClusterError;

impl Connections {
    pub async fn create_topics(&mut self, topics: &[NewTopic]) -> Result<(), ClusterError> {
        let what = "create topics";
        let creatable = topics.iter().map(|topic| {
            let configs = topic.configs.iter().map(|(name, value)| {
                let value = Some(StrBytes::from_string(value.clone()));
                CreatableTopicConfig::default()
                    .with_name(StrBytes::from_string(name.clone()))
                    .with_value(value)
            });
            CreatableTopic::default()
                .with_name(topic_name(&topic.name))
                .with_num_partitions(topic.partitions)
                .with_replication_factor(topic.replication_factor)
                .with_configs(configs.collect())
        });
        let request = CreateTopicsRequest::default()
            .with_topics(creatable.collect())
            .with_timeout_ms(CHANGE_MAX.as_millis() as i32);
        let answer = answer!(self.ask(self.controller, what, &request.into()).await?, CreateTopics);
        let (failed, created): (Vec<_>, Vec<_>) =
            answer.topics.iter().partition(|topic| topic.error_code != 0);
        let created: Vec<String> = created.iter().map(|topic| topic.name.0.to_string()).collect();
        if let Some(failed) = failed.first() {
            self.delete_topics(&created).await?;
            let what = format!("create topic {}", failed.name.as_str());
            return Err(self.refused(what, failed.error_code, failed.error_message.as_deref()));
        }
        let deadline = Instant::now() + CHANGE_MAX;
        while let Some(waits) = self.without_leader(&created).await? {
            if Instant::now() >= deadline {
                self.delete_topics(&created).await?;
                let why = format!(
                    "it has partitions without a leader after {} s; check the brokers' logs",
                    CHANGE_MAX.as_secs()
                );
                return Err(ClusterError::Refused { what: format!("create topic {waits}"), code: None, why });
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Returns the first topic that some broker reports as missing or lacking a leader.
    async fn without_leader(&mut self, names: &[String]) -> Result<Option<String>, ClusterError> {
        let topics =
            names.iter().map(|name| MetadataRequestTopic::default().with_name(Some(topic_name(name))));
        let request = MetadataRequest::default()
            .with_topics(Some(topics.collect()))
            .with_allow_auto_topic_creation(false);
        let request = RequestKind::from(request);
        for broker in self.brokers.keys().copied().collect::<Vec<_>>() {
            let answer = answer!(self.ask(broker, "create topics", &request).await?, Metadata);
            let waits = answer.topics.iter().find(|topic| {
                topic.error_code != 0
                    || topic.partitions.is_empty()
                    || topic.partitions.iter().any(|p| p.leader_id.0 < 0)
            });
            if let Some(topic) = waits {
                return Ok(Some(text(topic.name.as_deref())));
            }
        }
        Ok(None)
    }

    pub async fn delete_topics(&mut self, names: &[String]) -> Result<(), ClusterError> {
        if names.is_empty() {
            return Ok(());
        }
        let names = names.iter().map(|name| topic_name(name));
        let request = DeleteTopicsRequest::default().with_timeout_ms(CHANGE_MAX.as_millis() as i32);
        // Version 6 moved the names to a new field that also allows topic ids.
        let request = match self.version(self.controller, ApiKey::DeleteTopics) {
            6.. => request
                .with_topics(names.map(|name| DeleteTopicState::default().with_name(Some(name))).collect()),
            _ => request.with_topic_names(names.collect()),
        };
        let answer =
            answer!(self.ask(self.controller, "delete topics", &request.into()).await?, DeleteTopics);
        let is_gone = |code| code == 0 || code == ErrorCode::UnknownTopicOrPartition.code();
        match answer.responses.iter().find(|topic| !is_gone(topic.error_code)) {
            None => Ok(()),
            Some(topic) => {
                let name = text(topic.name.as_deref());
                Err(self.refused(
                    format!("delete topic {name}"),
                    topic.error_code,
                    topic.error_message.as_deref(),
                ))
            }
        }
    }
}

fn topic_name(name: &str) -> TopicName {
    TopicName(StrBytes::from_string(name.to_owned()))
}
