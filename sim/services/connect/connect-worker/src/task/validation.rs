//! Checks the whole config of a connector, and a worker's settings for its tasks.

use trial_connect_api::{ConnectError, ConnectorType, Environment, Plugin, Properties, Settings, Validation};
use trial_service_api::{ClientKind, SettingTable};

use super::TaskSettings;
use super::clients::{self, ClientProperties};
use super::config::{
    BOUNDARY, Boundary, CommonSettings, OverridePolicy, SinkSettings, SourceSettings, TaskDefaults,
    read_plugin,
};

/// The most tasks of one connector. Each costs a record, a status and a client.
const MAX_TASKS: u32 = 1_000;

/// Checks the settings that all connectors have, and those of the connector's class.
pub fn validate(config: &Properties, task_settings: &TaskSettings) -> Validation {
    let worker = TaskDefaults::read(&mut Settings::new(&task_settings.worker));
    let mut settings = Settings::new(config);

    if config.get("name").is_some_and(|name| name.trim().is_empty()) {
        settings.text("name", "");
        settings.invalid("name", "String may not be empty");
    } else if settings.required("name").contains(char::is_control) {
        settings
            .error("name", "Invalid value for configuration name: String may not contain control characters");
    }
    let plugin = read_plugin(&mut settings, config, &task_settings.plugins);
    settings.number("tasks.max", 1, 1..=MAX_TASKS);
    settings.flag("tasks.max.enforce", true);

    let common = CommonSettings::read(&mut settings, &worker);
    check_policy(&mut settings, &common.overrides, worker.override_policy);
    check_clients(&mut settings, &worker.clients, &common.overrides, "override.");

    let Some(plugin) = plugin else { return settings.finish() };
    match plugin.connector_type() {
        ConnectorType::Source => check_source(&mut settings, &worker, &*plugin, config),
        ConnectorType::Sink => drop(SinkSettings::read(&mut settings)),
    }

    let mut validation = settings.finish();
    validation.merge(plugin.validate(config));
    validation
}

/// Checks the settings of a worker that its tasks use.
pub fn validate_worker(worker: &Properties) -> Validation {
    Settings::validate(worker, |settings| {
        let worker = TaskDefaults::read(settings);
        check_clients(settings, &ClientProperties::default(), &worker.clients, "");
    })
}

/// Lists the settings of a connector and of its tasks' client. `prefix` starts their keys for `--set`.
pub fn setting_tables(
    owner: &str,
    prefix: &str,
    config: &Properties,
    tasks: &TaskSettings,
) -> [SettingTable; 2] {
    let own = SettingTable::new(owner, prefix, validate(config, tasks).settings(config));
    let base = ClientProperties::read(&mut Settings::new(&tasks.worker), "");
    let overrides = ClientProperties::read(&mut Settings::new(config), "override.");

    let plugin = tasks.plugins.of(config);
    let client = if plugin.is_some_and(|plugin| plugin.connector_type() == ConnectorType::Sink) {
        let given = clients::consumer_properties("", &base.consumer, &overrides.consumer);
        own.client(ClientKind::Consumer, "consumer.override.", &given)
    } else {
        let given = clients::producer_properties(&base.producer, &overrides.producer);
        own.client(ClientKind::Producer, "producer.override.", &given)
    };
    [own, client]
}

fn check_source(
    settings: &mut Settings<'_>,
    worker: &TaskDefaults,
    plugin: &dyn Plugin,
    config: &Properties,
) {
    const SUPPORT: &str = "exactly.once.support";
    let source = SourceSettings::read(settings, worker);

    if source.requires_exactly_once && !worker.is_exactly_once {
        settings.error(SUPPORT, "This worker does not have exactly-once source support enabled.");
    }
    if source.requires_exactly_once && !plugin.supports_exactly_once(config) {
        settings.error(
            SUPPORT,
            "The connector does not support exactly-once semantics with the provided configuration.",
        );
    }
    if source.boundary == Boundary::Connector && !plugin.defines_transactions(config) {
        settings
            .error(BOUNDARY, "The connector does not define transaction boundaries; use poll or interval.");
    }
}

fn check_policy(settings: &mut Settings<'_>, overrides: &ClientProperties, policy: OverridePolicy) {
    const PRINCIPAL: [&str; 3] = ["security.protocol", "sasl.jaas.config", "sasl.mechanism"];
    let clients =
        [("producer", &overrides.producer), ("consumer", &overrides.consumer), ("admin", &overrides.admin)];

    for (client, properties) in clients {
        for name in properties.keys() {
            let is_allowed = policy == OverridePolicy::All
                || (policy == OverridePolicy::Principal && PRINCIPAL.contains(&name.as_str()));
            if !is_allowed {
                let policy = match policy {
                    OverridePolicy::All => "All",
                    OverridePolicy::None => "None",
                    OverridePolicy::Principal => "Principal",
                };
                let message = format!("The '{policy}' policy does not allow '{name}' to be overridden.");
                settings.error(&format!("{client}.override.{name}"), message);
            }
        }
    }
}

/// Reads each client's config with `own` on top of `base`, and blames the setting that a mistake names.
fn check_clients(settings: &mut Settings<'_>, base: &ClientProperties, own: &ClientProperties, infix: &str) {
    let environment = Environment::default();
    let cluster = &environment.cluster;
    let mut blame = |client: &str, own: &Properties, error: Option<ConnectError>| {
        let Some(error) = error else { return };
        if let Some(name) = own.keys().find(|name| error.message.contains(*name)).or(own.keys().next()) {
            settings.error(&format!("{client}.{infix}{name}"), error.message);
        }
    };

    let producer = clients::producer_properties(&base.producer, &own.producer);
    blame("producer", &own.producer, environment.producer_config(cluster, &producer).err());
    let consumer = clients::consumer_properties("", &base.consumer, &own.consumer);
    blame("consumer", &own.consumer, environment.consumer_config(cluster, &consumer).err());
    blame("admin", &own.admin, environment.consumer_config(cluster, &own.admin).err());
}
