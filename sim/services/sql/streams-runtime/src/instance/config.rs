//! An instance's configuration, and the clients made from it.

use trial_client::admin::{Admin, AdminConfig};
use trial_client::consumer::Consumer;
use trial_client::producer::Producer;
use trial_kit::wait::Kafka;
use trial_node::{Behavior, Endpoint, OpenError};
use trial_streams_operators::Plan;
use trial_wire::StrBytes;

use crate::{Settings, topics};

/// The configuration of an [`Instance`](super::Instance).
#[derive(Clone, Debug)]
pub struct InstanceConfig {
    /// The plan. Its application id is also the `group.id`.
    pub plan: Plan,
    /// The settings.
    pub settings: Settings,
    /// A name that is unique within the application and survives restarts. Pull queries use it as the host name.
    pub name: String,
    /// `bootstrap.servers`.
    pub bootstrap: Vec<Endpoint>,
    /// The instances of the schema registry, if there is one.
    pub registry: Vec<Endpoint>,
    /// The faults of Kafka that the clients have.
    pub behavior: Behavior,
    /// Keeps the journal that an [`Audit`](crate::audit::Audit) reads from a [`QueryNode`](crate::QueryNode).
    pub audited: bool,
}

/// Returns the `transactional.id` that an instance has under exactly-once.
pub fn transactional_id(plan: &Plan, instance: &str) -> String {
    format!("{}-{instance}", plan.application_id())
}

impl InstanceConfig {
    fn client_id(&self, client: &str) -> StrBytes {
        StrBytes::from_string(format!("{}-{client}", self.name))
    }

    pub(super) fn admin(&self) -> Result<Kafka, OpenError> {
        let given = &self.settings.admin;
        let mut config =
            AdminConfig { network: given.network.clone(), api_timeout: given.default_api_timeout, via: None };
        config.network.behavior = self.behavior;
        let mut admin = Admin::new(config, self.client_id("admin"), self.bootstrap.clone())?;
        for name in topics::names(&self.plan) {
            admin.metadata_mut().add_topic(&name);
        }
        Ok(Kafka::new(admin))
    }

    pub(super) fn producer(&self) -> Result<Producer, OpenError> {
        let mut config = self.settings.producer.clone();
        config.network.behavior = self.behavior;
        config.transactional_id =
            self.settings.exactly_once.then(|| transactional_id(&self.plan, &self.name).into());
        Producer::new(config, self.client_id("producer"), self.bootstrap.clone())
    }

    pub(super) fn main_consumer(&self) -> Result<Consumer, OpenError> {
        let mut config = self.settings.consumer.clone();
        config.network.behavior = self.behavior;
        if let Some(group) = &mut config.group {
            group.group_id = StrBytes::from_string(self.plan.application_id().to_owned());
            group.instance_id = group.instance_id.as_ref().map(|id| self.client_id(id));
        }
        Consumer::new(config, self.client_id("consumer"), self.bootstrap.clone())
    }

    pub(super) fn restore_consumer(&self) -> Result<Consumer, OpenError> {
        let mut config = self.settings.restore_consumer.clone();
        config.network.behavior = self.behavior;
        Consumer::new(config, self.client_id("restore-consumer"), self.bootstrap.clone())
    }
}
