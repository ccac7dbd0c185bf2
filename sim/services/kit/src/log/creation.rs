//! Creates a worker's topics, and looks up the cluster's id.

use trial_client::admin::{Admin, AdminCall, CallId, NewTopic};
use trial_client::errors;
use trial_node::{Now, Span, Time};
use trial_wire::{ErrorCode, ResponseKind};
use trial_workloads::topic_name;

use crate::StorageTopic;

const RETRY: Span = Span::from_millis(500);

/// The calls that a worker makes before it reads anything.
#[derive(Clone, Debug)]
pub(super) struct Setup {
    pub cluster_id: Option<String>,
    /// The last reason why a topic was not created.
    pub refusal: Option<String>,
    missing: Vec<NewTopic>,
    call: Option<CallId>,
    retry_at: Time,
}

impl Setup {
    pub fn new(topics: &[StorageTopic]) -> Setup {
        let missing = topics.iter().filter(|topic| !topic.is_declared).map(|topic| NewTopic {
            name: topic_name(&topic.name),
            partitions: topic.partitions,
            replication_factor: topic.replication_factor,
            assignments: Vec::new(),
            configs: topic.configs.clone(),
        });
        Setup {
            cluster_id: None,
            refusal: None,
            missing: missing.collect(),
            call: None,
            retry_at: Time::ZERO,
        }
    }

    pub fn is_done(&self) -> bool {
        self.cluster_id.is_some()
    }

    /// Takes the answer to its call. Returns false if the call is not its own.
    pub fn take_answer(&mut self, now: Now, call: CallId, answer: Option<&ResponseKind>) -> bool {
        if self.call.take_if(|own| *own == call).is_none() {
            return false;
        }

        match answer {
            Some(ResponseKind::DescribeCluster(cluster)) => {
                self.cluster_id = Some(cluster.cluster_id.to_string())
            }
            Some(ResponseKind::CreateTopics(created)) => {
                self.refusal = None;
                for topic in &created.topics {
                    match ErrorCode::try_from_code(topic.error_code) {
                        // A user who may not create the topic may still be allowed to use it.
                        None | Some(ErrorCode::TopicAlreadyExists | ErrorCode::TopicAuthorizationFailed) => {
                            self.missing.retain(|missing| missing.name != topic.name);
                        }
                        Some(error) => {
                            self.refusal = Some(format!(
                                "creating {} failed with {}",
                                topic.name.as_str(),
                                errors::name(error)
                            ));
                            self.retry_at = now.mono + RETRY;
                        }
                    }
                }
            }
            _ => self.retry_at = now.mono + RETRY,
        }
        true
    }

    pub fn poll(&mut self, now: Now, admin: &mut Admin) {
        if self.poll_timeout().is_some_and(|at| at <= now.mono) {
            let is_created = self.missing.is_empty();
            let call = if is_created {
                AdminCall::DescribeCluster
            } else {
                AdminCall::CreateTopics(self.missing.clone())
            };
            self.call = Some(admin.call(now, call));
        }
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        (self.call.is_none() && !self.is_done()).then_some(self.retry_at)
    }
}
