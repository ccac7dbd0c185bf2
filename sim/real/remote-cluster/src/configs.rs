//! Reads the configs of existing topics on an external cluster.

use trial_sorted::SortedMap;
use trial_wire::StrBytes;
use trial_wire::messages::DescribeConfigsRequest;
use trial_wire::messages::describe_configs_request::DescribeConfigsResource;

use crate::admin::ClusterAdmin;
use crate::connections::{Connections, answer};
use crate::error::ClusterError;

/// The DescribeConfigs resource type for topics.
pub(super) const TOPIC: i8 = 2;

impl ClusterAdmin {
    /// Returns a topic's effective configs, by Kafka name.
    ///
    /// # Errors
    /// [`ClusterError`].
    pub fn topic_configs(&mut self, topic: &str) -> Result<SortedMap<String, String>, ClusterError> {
        self.runtime.block_on(self.connections.topic_configs(topic))
    }
}

impl Connections {
    async fn topic_configs(&mut self, topic: &str) -> Result<SortedMap<String, String>, ClusterError> {
        let what = format!("describe the configs of topic {topic}");
        let resource = DescribeConfigsResource::default()
            .with_resource_type(TOPIC)
            .with_resource_name(StrBytes::from_string(topic.to_owned()))
            .with_configuration_keys(None);
        let request = DescribeConfigsRequest::default().with_resources(vec![resource]);
        let answer = answer!(self.ask(self.controller, &what, &request.into()).await?, DescribeConfigs);
        let result = answer.results.into_iter().next().unwrap_or_default();
        if result.error_code != 0 {
            return Err(self.refused(what, result.error_code, result.error_message.as_deref()));
        }
        let value = |value: Option<StrBytes>| value.map_or(String::new(), |value| value.to_string());
        Ok(result.configs.into_iter().map(|config| (config.name.to_string(), value(config.value))).collect())
    }
}
