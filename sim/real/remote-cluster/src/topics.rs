//! Creates and deletes topics on an external cluster.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use trial_wire::message::throttle_time_ms;
use trial_wire::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use trial_wire::messages::delete_topics_request::DeleteTopicState;
use trial_wire::messages::metadata_request::MetadataRequestTopic;
use trial_wire::messages::{CreateTopicsRequest, DeleteTopicsRequest, MetadataRequest};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName};

use crate::admin::TopicSpec;
use crate::connections::{CHANGE_MAX, Connections, POLL_INTERVAL, answer, text};
use crate::error::ClusterError;

/// The longest that one change waits for `controller_mutation_rate`. At one partition a second, that pays
/// for 900 partitions.
const THROTTLED_MAX: Duration = Duration::from_secs(15 * 60);
/// The longest that a deletion still waits after an interrupt.
const INTERRUPTED_DELETION_MAX: Duration = Duration::from_secs(5);

/// A request to the controller about several topics.
#[derive(Clone, Copy)]
pub(super) enum TopicChange<'a> {
    Create(&'a [TopicSpec]),
    /// Asks if the topics could be created.
    Validate(&'a [TopicSpec]),
    Delete(&'a [String]),
}

/// The controller's answer about one topic.
pub(super) struct TopicResult {
    pub topic: String,
    pub error: Option<ErrorCode>,
    pub message: Option<StrBytes>,
}

impl TopicChange<'_> {
    /// Builds the request for the topics that are not `done`.
    fn request(self, done: &[TopicResult]) -> RequestKind {
        let is_open = |name: &str| done.iter().all(|outcome| outcome.topic != name);
        let timeout_ms = CHANGE_MAX.as_millis() as i32;

        match self {
            TopicChange::Create(topics) | TopicChange::Validate(topics) => CreateTopicsRequest::default()
                .with_topics(topics.iter().filter(|topic| is_open(&topic.name)).map(creatable).collect())
                .with_validate_only(matches!(self, TopicChange::Validate(_)))
                .with_timeout_ms(timeout_ms)
                .into(),
            TopicChange::Delete(names) => {
                let names = names.iter().filter(|name| is_open(name));
                let topics = names.map(|name| DeleteTopicState::default().with_name(Some(topic_name(name))));
                DeleteTopicsRequest::default()
                    .with_topics(topics.collect())
                    .with_timeout_ms(timeout_ms)
                    .into()
            }
        }
    }
}

impl Connections {
    pub async fn create_topics(&mut self, topics: &[TopicSpec]) -> Result<(), ClusterError> {
        let outcomes = self.ask_to_create(topics).await?;
        self.finish_creation(&outcomes).await
    }

    /// Asks for the topics, and remembers those that may exist now.
    pub(super) async fn ask_to_create(
        &mut self,
        topics: &[TopicSpec],
    ) -> Result<Vec<TopicResult>, ClusterError> {
        if topics.is_empty() {
            return Ok(Vec::new());
        }

        // The topics may come into being although the answer is lost.
        let earlier = self.created.len();
        self.created.extend(topics.iter().map(|topic| topic.name.clone()));
        let outcomes = self.change(TopicChange::Create(topics)).await?;

        self.created.splice(earlier.., may_exist(&outcomes));
        Ok(outcomes)
    }

    /// Waits for the leaders of new topics. If one topic has failed, deletes the others.
    pub(super) async fn finish_creation(&mut self, outcomes: &[TopicResult]) -> Result<(), ClusterError> {
        let created = may_exist(outcomes);
        let result = match self.first_failure("create", outcomes) {
            Ok(()) => self.await_leaders(&created).await,
            failed => failed,
        };

        if result.is_err() {
            // The first error is the one to report. Whatever stays is still listed in `self.created`.
            self.delete_topics(&created).await.ok();
        }
        result
    }

    pub async fn delete_topics(&mut self, names: &[String]) -> Result<(), ClusterError> {
        let failures = self.ask_to_delete(names).await?;
        self.first_failure("delete", &failures)
    }

    /// Deletes topics, and returns the results of those that stay.
    pub(super) async fn ask_to_delete(&mut self, names: &[String]) -> Result<Vec<TopicResult>, ClusterError> {
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let mut stay = self.change(TopicChange::Delete(names)).await?;
        stay.retain(|outcome| !matches!(outcome.error, None | Some(ErrorCode::UnknownTopicOrPartition)));

        self.created
            .retain(|name| !names.contains(name) || stay.iter().any(|outcome| outcome.topic == *name));
        Ok(stay)
    }

    /// Sends a change until each topic has a final answer. It waits out quotas (KIP-599) and follows the
    /// controller, as Java's admin client does. If it has to give up, the latest answers stand.
    pub(super) async fn change(&mut self, change: TopicChange<'_>) -> Result<Vec<TopicResult>, ClusterError> {
        let (what, mut grace) = match change {
            TopicChange::Delete(_) => ("delete topics", INTERRUPTED_DELETION_MAX),
            _ => ("create topics", Duration::ZERO),
        };
        let began = Instant::now();
        let mut throttled = Duration::ZERO;
        let mut done = Vec::new();
        let mut timed_out: Vec<String> = Vec::new();

        loop {
            let response = self.ask(self.controller, what, &change.request(&done)).await?;
            let throttle = Duration::from_millis(throttle_time_ms(&response).try_into().unwrap_or(0));
            throttled += throttle;

            let mut open = Vec::new();
            for mut outcome in outcomes(response) {
                // A creation that timed out may have gone on.
                if outcome.error == Some(ErrorCode::TopicAlreadyExists) && timed_out.contains(&outcome.topic)
                {
                    outcome.error = None;
                }
                match outcome.error {
                    Some(ErrorCode::RequestTimedOut) => {
                        timed_out.push(outcome.topic.clone());
                        open.push(outcome);
                    }
                    Some(ErrorCode::ThrottlingQuotaExceeded | ErrorCode::NotController) => open.push(outcome),
                    _ => done.push(outcome),
                }
            }
            if open.is_empty() {
                return Ok(done);
            }

            let is_late = throttled > THROTTLED_MAX || began.elapsed() > CHANGE_MAX * 2 + throttled;
            if is_late || !self.wait(throttle.max(POLL_INTERVAL), &mut grace).await {
                // The broker does not read from a throttled connection.
                self.disconnect(self.controller);
                done.append(&mut open);
                return Ok(done);
            }
            self.find_controller(what).await?;
        }
    }

    /// Waits for `length`, and returns true if it did. After an interrupt it only does so if the rest fits into
    /// `grace`, which is then that much shorter.
    async fn wait(&self, length: Duration, grace: &mut Duration) -> bool {
        let mut left = length;
        while !left.is_zero() && !self.interrupt.load(Ordering::Relaxed) {
            let step = left.min(POLL_INTERVAL);
            sleep(step).await;
            left -= step;
        }

        let Some(rest) = grace.checked_sub(left) else { return false };
        *grace = rest;
        sleep(left).await;
        true
    }

    /// Looks the controller up again. Under ZooKeeper, no other broker changes topics.
    async fn find_controller(&mut self, what: &str) -> Result<(), ClusterError> {
        let request = MetadataRequest::default().with_topics(Some(Vec::new())).into();
        self.controller = answer!(self.ask(self.controller, what, &request).await?, Metadata).controller_id.0;
        Ok(())
    }

    pub(super) fn first_failure(&self, verb: &str, outcomes: &[TopicResult]) -> Result<(), ClusterError> {
        let Some((outcome, error)) = outcomes.iter().find_map(|outcome| Some((outcome, outcome.error?)))
        else {
            return Ok(());
        };
        let what = format!("{verb} topic {}", outcome.topic);
        Err(self.refused(what, error.code(), outcome.message.as_deref()))
    }

    async fn await_leaders(&mut self, names: &[String]) -> Result<(), ClusterError> {
        let deadline = Instant::now() + CHANGE_MAX;
        while let Some(waits) = self.without_leader(names).await? {
            if Instant::now() >= deadline {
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
        let request = RequestKind::from(metadata_of(names));
        for broker in self.brokers.keys().copied().collect::<Vec<_>>() {
            let answer = answer!(self.ask(broker, "create topics", &request).await?, Metadata);
            let waits = answer.topics.iter().find(|topic| {
                topic.error_code != 0
                    || topic.partitions.is_empty()
                    || topic.partitions.iter().any(|p| p.leader_id.0 < 0)
            });
            let Some(topic) = waits else { continue };

            // Create does not include Describe, and waiting would not grant it.
            let name = text(topic.name.as_deref());
            if topic.error_code == ErrorCode::TopicAuthorizationFailed.code() {
                return Err(self.refused(format!("describe topic {name}"), topic.error_code, None));
            }
            return Ok(Some(name));
        }
        Ok(None)
    }
}

fn may_exist(outcomes: &[TopicResult]) -> Vec<String> {
    let found =
        outcomes.iter().filter(|outcome| matches!(outcome.error, None | Some(ErrorCode::RequestTimedOut)));
    found.map(|outcome| outcome.topic.clone()).collect()
}

fn creatable(topic: &TopicSpec) -> CreatableTopic {
    let configs = topic.configs.iter().map(|(name, value)| {
        let value = Some(StrBytes::from_string(value.clone()));
        CreatableTopicConfig::default().with_name(StrBytes::from_string(name.clone())).with_value(value)
    });
    CreatableTopic::default()
        .with_name(topic_name(&topic.name))
        .with_num_partitions(topic.partitions)
        .with_replication_factor(topic.replication_factor)
        .with_configs(configs.collect())
}

fn outcomes(response: ResponseKind) -> Vec<TopicResult> {
    let outcome =
        |topic, code, message| TopicResult { topic, error: ErrorCode::try_from_code(code), message };
    match response {
        ResponseKind::CreateTopics(created) => {
            let topics = created.topics.into_iter();
            topics
                .map(|topic| outcome(topic.name.to_string(), topic.error_code, topic.error_message))
                .collect()
        }
        ResponseKind::DeleteTopics(deleted) => {
            let topics = deleted.responses.into_iter();
            topics
                .map(|topic| outcome(text(topic.name.as_deref()), topic.error_code, topic.error_message))
                .collect()
        }
        _ => unreachable!("response type matches the request"),
    }
}

/// Builds a Metadata request that never creates the topics.
pub(super) fn metadata_of(names: &[String]) -> MetadataRequest {
    let topics = names.iter().map(|name| MetadataRequestTopic::default().with_name(Some(topic_name(name))));
    MetadataRequest::default().with_topics(Some(topics.collect())).with_allow_auto_topic_creation(false)
}

pub(super) fn topic_name(name: &str) -> TopicName {
    TopicName(StrBytes::from_string(name.to_owned()))
}
