//! The Kafka clients of a task: Connect's defaults, then the worker's settings, then the connector's overrides.
//!
//! These are Connect's defaults:
//!
//! - a source's producer: `acks=all`, no idempotence, one request in flight, and no limit on retries or blocking.
//! - an exactly-once source's producer: the same with idempotence, and the transactional id `GROUP-CONNECTOR-TASK`.
//! - a sink's consumer: the group `connect-CONNECTOR`, `auto.offset.reset=earliest`, no automatic commits.
//!
//! Clients authenticate as the `user` of `[connect]`, or with their own `sasl.jaas.config`. On a cluster without SASL,
//! their security settings are ignored.

use trial_client::admin::Admin;
use trial_client::consumer::Consumer;
use trial_client::producer::Producer;
use trial_client::properties::{ClientKind, unobeyed};
use trial_connect_api::{Cluster, ConnectError, Environment, Properties, Settings, TaskId};

use super::config::Setup;

const FOREVER_MS: &str = "2147483647";

/// Returns the `transactional.id` of an exactly-once task in the workers' `group`.
pub fn transactional_id(group: &str, id: &TaskId) -> String {
    format!("{group}-{id}")
}

/// Returns the consumer group of a sink, whose workers have the properties `worker`.
pub fn sink_group(connector: &str, config: &Properties, worker: &Properties) -> String {
    let chosen = Settings::new(config).optional("consumer.override.group.id");
    let chosen = chosen.or_else(|| Settings::new(worker).optional("consumer.group.id"));
    chosen.map_or_else(|| format!("connect-{connector}"), str::to_owned)
}

/// The properties that a worker or a connector sets for each kind of client.
#[derive(Clone, Debug, Default)]
pub(super) struct ClientProperties {
    pub producer: Properties,
    pub consumer: Properties,
    pub admin: Properties,
}

impl ClientProperties {
    /// Reads `producer.`, `consumer.` and `admin.`, each followed by `infix`.
    pub fn read(settings: &mut Settings<'_>, infix: &str) -> ClientProperties {
        let mut of = |client: &str| {
            let own = settings.all_within(&format!("{client}.{infix}"));
            // The rule for interceptors is the same for every kind of client.
            let classes = own.get("interceptor.classes");
            if classes.and_then(|it| unobeyed(ClientKind::Producer, "interceptor.classes", it)).is_some() {
                settings.caveat(
                    &format!("{client}.{infix}interceptor.classes"),
                    "is ignored, but an interceptor can change or drop records",
                );
            }
            own
        };
        ClientProperties { producer: of("producer"), consumer: of("consumer"), admin: of("admin") }
    }
}

pub(super) fn producer_properties(worker: &Properties, overrides: &Properties) -> Properties {
    let defaults = [
        ("acks", "all"),
        ("delivery.timeout.ms", FOREVER_MS),
        ("enable.idempotence", "false"),
        ("max.block.ms", FOREVER_MS),
        ("max.in.flight.requests.per.connection", "1"),
    ];
    let mut properties = layered(&defaults, worker, overrides);
    properties.remove("transactional.id");
    properties
}

pub(super) fn consumer_properties(
    connector: &str,
    worker: &Properties,
    overrides: &Properties,
) -> Properties {
    let group = format!("connect-{connector}");
    let defaults = [("auto.offset.reset", "earliest"), ("enable.auto.commit", "false"), ("group.id", &group)];
    layered(&defaults, worker, overrides)
}

fn layered(defaults: &[(&str, &str)], worker: &Properties, overrides: &Properties) -> Properties {
    let defaults = defaults.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    defaults.chain(worker.clone()).chain(overrides.clone()).collect()
}

/// Returns the cluster that `bootstrap.servers` names, or else the worker's own.
fn cluster_of<'a>(environment: &'a Environment, properties: &Properties) -> &'a Cluster {
    let named = properties.get("bootstrap.servers").and_then(|servers| environment.resolve("", servers));
    named.unwrap_or(&environment.cluster)
}

impl Setup {
    /// Makes a producer whose client id starts with `role`.
    pub fn producer(&self, role: &str, is_transactional: bool) -> Result<Producer, ConnectError> {
        let mut properties =
            producer_properties(&self.worker.clients.producer, &self.common.overrides.producer);
        if is_transactional {
            properties.insert("enable.idempotence".to_owned(), "true".to_owned());
            properties.insert("transactional.id".to_owned(), transactional_id(&self.worker.group, &self.id));
        }

        let environment = &self.context.environment;
        environment.producer(
            cluster_of(environment, &properties),
            &format!("{role}-{}", self.id),
            &properties,
        )
    }

    pub fn consumer_properties(&self) -> Properties {
        consumer_properties(
            &self.id.connector,
            &self.worker.clients.consumer,
            &self.common.overrides.consumer,
        )
    }

    pub fn consumer(&self) -> Result<Consumer, ConnectError> {
        let properties = self.consumer_properties();
        let environment = &self.context.environment;
        let cluster = cluster_of(environment, &properties);
        if environment.consumer_config(cluster, &properties)?.group.is_none() {
            return Err(ConnectError::config("a sink's consumer needs a group.id"));
        }
        environment.consumer(cluster, &format!("connector-consumer-{}", self.id), &properties)
    }

    /// Makes an admin client. Unless it has settings of its own, it uses the cluster and login of `beside`.
    pub fn admin(&self, beside: &Properties) -> Result<Admin, ConnectError> {
        let mut properties = beside.clone();
        properties
            .retain(|name, _| ["bootstrap.", "sasl.", "security."].iter().any(|own| name.starts_with(own)));
        properties.extend(layered(&[], &self.worker.clients.admin, &self.common.overrides.admin));

        let environment = &self.context.environment;
        let client_id = format!("connector-adminclient-{}", self.id);
        environment.admin(cluster_of(environment, &properties), &client_id, &properties)
    }
}
