//! Makes a connector's Kafka clients, with the configs that MirrorMaker gives them.

use std::sync::Arc;

use trial_client::admin::Admin;
use trial_client::consumer::Consumer;
use trial_client::producer::Producer;
use trial_connect_api::{Cluster, ConnectError, Context, Environment, Properties, Settings, with_prefix};

use crate::{FlowSettings, Side};

/// The config of a connector or task, with the clusters that it can reach.
pub(super) struct Clients<'a> {
    context: &'a Context,
    config: &'a Properties,
    pub settings: Arc<FlowSettings>,
}

impl<'a> Clients<'a> {
    pub fn new(context: &'a Context, config: &'a Properties) -> Result<Clients<'a>, ConnectError> {
        Ok(Clients { context, config, settings: Arc::new(Settings::parse(config, FlowSettings::read)?) })
    }

    /// Lists the items of a task's config, such as its partitions.
    pub fn list(&self, name: &str) -> Vec<String> {
        Settings::new(self.config).list(name, "")
    }

    pub fn admin(&self, side: Side, role: &str) -> Result<Admin, ConnectError> {
        self.context.environment.admin(
            self.cluster(side)?,
            &self.id(role),
            &client_properties(self.config, side, "admin"),
        )
    }

    pub fn consumer(&self, side: Side, role: &str) -> Result<Consumer, ConnectError> {
        self.context.environment.consumer(
            self.cluster(side)?,
            &self.id(role),
            &consumer_properties(self.config, side),
        )
    }

    pub fn producer(&self, side: Side, role: &str) -> Result<Producer, ConnectError> {
        self.context.environment.producer(
            self.cluster(side)?,
            &self.id(role),
            &client_properties(self.config, side, "producer"),
        )
    }

    fn id(&self, role: &str) -> String {
        format!("{}->{}|{}|{role}", self.settings.source, self.settings.target, self.context.connector)
    }

    fn cluster(&self, side: Side) -> Result<&Cluster, ConnectError> {
        let environment = &self.context.environment;
        let alias = self.settings.alias(side);
        let servers = self.config.get(&format!("{}.cluster.bootstrap.servers", side.name()));

        // Records go to the worker's own cluster, whatever its alias.
        let found = environment.resolve(alias, servers.map_or("", String::as_str));
        found.or((side == Side::Target).then_some(&environment.cluster)).ok_or_else(|| {
            ConnectError::config(format!(
                "there is no cluster {alias}; set source.cluster.alias to a cluster's name"
            ))
        })
    }
}

/// Notes the mistakes in the configs of clients.
pub(super) fn validate(given: &mut Settings<'_>) {
    let environment = Environment::default();
    let cluster = Cluster {
        bootstrap: vec![trial_node::Endpoint::new("broker".to_owned(), 9092)],
        ..Cluster::default()
    };

    for side in ["", "source.", "target."] {
        given.all_within(&format!("{side}cluster."));
        for kind in ["admin", "consumer", "producer"] {
            let prefix = format!("{side}{kind}.");
            let properties = without_identity(given.all_within(&prefix));
            let error = match kind {
                _ if properties.is_empty() => None,
                "producer" => environment.producer(&cluster, "", &properties).err(),
                _ => environment.consumer_config(&cluster, &properties).err(),
            };

            if let Some(error) = error {
                let named = properties.keys().find(|name| error.message.contains(*name));
                given.error(&format!("{prefix}{}", named.map_or("", String::as_str)), error.message);
            }
        }
    }
}

/// Returns true if a connector with this config leaves out the source's aborted records.
pub(crate) fn reads_committed(config: &Properties) -> bool {
    let level = consumer_properties(config, Side::Source).remove("isolation.level");
    level.is_some_and(|level| level.trim().eq_ignore_ascii_case("read_committed"))
}

fn consumer_properties(config: &Properties, side: Side) -> Properties {
    let mut properties = client_properties(config, side, "consumer");
    properties.entry("auto.offset.reset".to_owned()).or_insert_with(|| "earliest".to_owned());
    properties
}

/// Joins the configs of a cluster, of a kind of client, and of that kind on that cluster. The last wins.
pub fn client_properties(config: &Properties, side: Side, kind: &str) -> Properties {
    let side = side.name();

    // MirrorMaker takes only addresses and logins from a cluster's own prefix.
    let mut properties = with_prefix(config, &format!("{side}.cluster."));
    properties
        .retain(|name, _| ["bootstrap.", "sasl.", "security.", "ssl."].iter().any(|it| name.starts_with(it)));

    let prefixes = [format!("{kind}."), format!("{side}.{kind}.")];
    properties.extend(prefixes.iter().flat_map(|prefix| with_prefix(config, prefix)));
    without_identity(properties)
}

/// Drops the configs of groups and transactions, which MirrorMaker's own clients take no part in.
fn without_identity(mut properties: Properties) -> Properties {
    const NAMES: [&str; 7] = [
        "auto.commit.interval.ms",
        "enable.auto.commit",
        "heartbeat.interval.ms",
        "max.poll.interval.ms",
        "partition.assignment.strategy",
        "session.timeout.ms",
        "transactional.id",
    ];
    properties.retain(|name, _| !name.starts_with("group.") && !NAMES.contains(&name.as_str()));
    properties
}
