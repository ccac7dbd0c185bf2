//! Reads OpenMessaging driver files for Kafka.

use std::path::Path;

use trial_metadata::config::{ConfigError, ConfigScope};
use trial_node::OpenError;
use trial_scenarios::secret::{AllowList, Reader};
use trial_text::properties;

use super::OpenmessagingError;
use super::configs::{Client, Configs, is_connection, suggestion};
use super::fields::{Fields, INT_MAX};

/// OpenMessaging's driver class for Kafka.
const KAFKA: &str = "KafkaBenchmarkDriver";
/// The beginnings of the names of driver classes for other systems. The one for JMS has Kafka's fields too.
const OTHERS: [&str; 11] =
    ["artemis", "bookkeeper", "dlog", "jms", "mqtt", "nats", "nsq", "pravega", "pulsar", "rabbit", "rocket"];

/// The fields with client configs, and the clients that they apply to. Kafka on Pulsar has the first.
const CLIENT_FIELDS: [(&str, &[Client]); 4] = [
    ("kafkaConfig", &[Client::Producer, Client::Consumer]),
    ("commonConfig", &[Client::Producer, Client::Consumer]),
    ("producerConfig", &[Client::Producer]),
    ("consumerConfig", &[Client::Consumer]),
];
/// The fields of the driver for Kafka.
const KNOWN: [&str; 8] = [
    "name",
    "driverClass",
    "replicationFactor",
    "topicConfig",
    "commonConfig",
    "producerConfig",
    "consumerConfig",
    "reset",
];
/// The fields of other drivers that Trial follows.
const OF_FORKS: [&str; 4] = ["kafkaConfig", "producerType", "consumerType", "requestsPerTransaction"];

/// A parsed driver file. The fields are documented on [`super::Openmessaging`].
#[derive(Debug)]
pub(super) struct Driver {
    pub name: String,
    pub replication_factor: Option<u16>,
    pub topic_config: Configs,
    pub real_topic_config: Configs,
    pub bootstrap: Vec<String>,
    pub client_id: Option<String>,
    pub connection: Configs,
    pub producer: Configs,
    pub consumer: Configs,
    pub transaction_records: Option<u64>,
    pub ignored: Vec<String>,
}

/// A config and its location in the file.
struct DriverProperty {
    field: &'static str,
    line: usize,
    name: String,
    value: String,
}

impl Default for Driver {
    fn default() -> Driver {
        Driver {
            name: "Kafka".to_owned(),
            replication_factor: None,
            topic_config: Configs::new(),
            real_topic_config: Configs::new(),
            bootstrap: Vec::new(),
            client_id: None,
            connection: Configs::new(),
            producer: Configs::new(),
            consumer: Configs::new(),
            transaction_records: None,
            ignored: Vec::new(),
        }
    }
}

impl Driver {
    /// Returns true for a driver file of any messaging system.
    pub fn is_driver_file(fields: &Fields<'_>) -> bool {
        fields.has("driverClass")
    }

    /// Reads the fields of `file`.
    pub fn read(file: &Path, fields: &Fields<'_>) -> Result<Driver, OpenmessagingError> {
        if !Driver::is_driver_file(fields) && fields.has("topics") {
            let what =
                "expected a driver file, found a workload file; see OpenMessaging's `driver-kafka` folder";
            return Err(OpenmessagingError::new(file, None, what));
        }
        let class = fields.text("driverClass")?.unwrap_or_else(|| KAFKA.to_owned());
        check_class(class.trim(), fields)?;

        let mut driver = Driver::default();
        if class.trim().rsplit('.').next() == Some(KAFKA) {
            fields.only(&KNOWN)?;
        } else {
            // A fork may have any fields of its own.
            let others = fields.others(&[&KNOWN[..], &OF_FORKS].concat())?;
            driver.ignored.extend(others.iter().map(|name| format!("{name}: not supported by Trial")));
        }
        let transaction_records = fields.number("requestsPerTransaction", (0, INT_MAX), Some(0))?;
        driver.transaction_records = (transaction_records > 0).then_some(transaction_records);
        driver.name = fields.text("name")?.unwrap_or(driver.name);
        let brokers_default = fields.text("replicationFactor")?.is_some_and(|factor| factor.trim() == "-1");
        if !brokers_default {
            let factor = fields.number("replicationFactor", (0, i16::MAX as u64), Some(0))? as u16;
            driver.replication_factor = (factor > 0).then_some(factor);
        }
        if fields.flag("reset")? {
            driver.ignored.push("reset: Trial only deletes its own topics".to_owned());
        }
        for setting in driver.settings(file, fields, "topicConfig")? {
            driver.topic(file, setting)?;
        }
        let mut settings_of_clients = Vec::new();
        for (field, clients) in CLIENT_FIELDS {
            for setting in driver.settings(file, fields, field)? {
                driver.client(file, &setting, clients)?;
                settings_of_clients.push(setting);
            }
        }
        driver.check(file, &settings_of_clients)?;
        Ok(driver)
    }

    /// Returns a field's configs, and notes those that a later line replaces.
    fn settings(
        &mut self,
        file: &Path,
        fields: &Fields<'_>,
        field: &'static str,
    ) -> Result<Vec<DriverProperty>, OpenmessagingError> {
        let all = settings(file, fields, field)?;
        for (index, DriverProperty { name, value, .. }) in all.iter().enumerate() {
            if all[index + 1..].iter().any(|later| later.name == *name && later.value != *value) {
                self.ignored.push(format!("{field}: {name} is given twice; the last value counts"));
            }
        }
        Ok(all)
    }

    /// Adds a topic config.
    fn topic(&mut self, file: &Path, setting: DriverProperty) -> Result<(), OpenmessagingError> {
        let DriverProperty { name, value, .. } = &setting;
        match ConfigScope::Topic.check(name, value, trial_node::Behavior::default()) {
            Ok(_) => self.topic_config.insert(setting.name, setting.value),
            Err(ConfigError::Unsupported { .. }) => {
                self.real_topic_config.insert(setting.name, setting.value)
            }
            Err(ConfigError::Unknown { nearest, .. }) => return Err(setting.unknown(file, nearest)),
            Err(error) => return Err(setting.wrong(file, error)),
        };
        Ok(())
    }

    /// Adds a config for one or both clients.
    fn client(
        &mut self,
        file: &Path,
        setting: &DriverProperty,
        clients: &[Client],
    ) -> Result<(), OpenmessagingError> {
        let DriverProperty { name, value, .. } = setting;
        if is_connection(name) {
            let before = self.connection.insert(name.clone(), value.clone());
            if before.is_some_and(|before| before != *value) {
                let what = "has two different values; use the same one for producers and consumers";
                return Err(setting.wrong(file, format!("{name} {what}")));
            }
            return Ok(());
        }

        match name.as_str() {
            "bootstrap.servers" => {
                let servers = value.split(',').map(str::trim).filter(|server| !server.is_empty());
                self.bootstrap = servers.map(str::to_owned).collect();
                return Ok(());
            }
            "client.id" => {
                self.client_id = Some(value.clone());
                return Ok(());
            }
            // OpenMessaging always overrides these.
            "group.id" | "key.serializer" | "value.serializer" | "key.deserializer"
            | "value.deserializer" => {
                return Ok(());
            }
            _ => {}
        }

        if ![Client::Producer, Client::Consumer].iter().any(|client| client.has_in_kafka(name)) {
            return Err(setting.unknown(file, suggestion(name)));
        }

        let mut is_used = false;
        for client in clients.iter().filter(|client| client.applies(name, value)) {
            let configs = match client {
                Client::Producer => &mut self.producer,
                Client::Consumer => &mut self.consumer,
            };
            configs.insert(name.clone(), value.clone());
            is_used = true;
        }
        if !is_used {
            let value = AllowList::default().value(Reader::Client, name, value);
            self.ignored.push(format!("{name}={value}: not supported by Trial's clients"));
        }
        Ok(())
    }

    /// Validates the collected producer and consumer configs.
    fn check(&self, file: &Path, settings: &[DriverProperty]) -> Result<(), OpenmessagingError> {
        let mut consumer = self.consumer.clone();
        consumer.insert("group.id".to_owned(), "a subscription".to_owned());
        for (client, configs) in [(Client::Producer, &self.producer), (Client::Consumer, &consumer)] {
            let Err(error) = client.check(configs) else { continue };
            let (OpenError::Config { key, what } | OpenError::UnknownConfig { key, what }) = &error else {
                return Err(OpenmessagingError::new(file, None, error));
            };
            let what = format!("{key}: {what}");
            return Err(match settings.iter().rfind(|setting| setting.name == *key) {
                Some(setting) => setting.wrong(file, what),
                None => OpenmessagingError::new(file, None, what),
            });
        }
        Ok(())
    }
}

impl DriverProperty {
    fn wrong(&self, file: &Path, what: impl std::fmt::Display) -> OpenmessagingError {
        OpenmessagingError::new(file, self.line, format!("{}: {what}", self.field))
    }

    fn unknown(&self, file: &Path, near: Option<&str>) -> OpenmessagingError {
        if !self.name.contains('.') && self.value.trim_matches('=').is_empty() {
            // The line is not quoted, since it may be part of a key.
            return self
                .wrong(file, "expected name=value; to continue the line above, end it with a backslash");
        }
        let fix = near.map_or("check the name in Kafka's documentation".to_owned(), |near| {
            format!("did you mean `{near}`?")
        });
        self.wrong(file, format!("unknown config `{}`; {fix}", self.name))
    }
}

/// Accepts a driver that uses Kafka's clients, which shows in its name or in its fields.
fn check_class(class: &str, fields: &Fields<'_>) -> Result<(), OpenmessagingError> {
    let name = class.rsplit('.').next().unwrap_or(class).to_lowercase();
    let is_other = OTHERS.iter().any(|other| name.starts_with(other));
    let has_configs = CLIENT_FIELDS.iter().any(|(field, _)| fields.has(field));
    if !(name.contains("kafka") || name.contains("redpanda") || (has_configs && !is_other)) {
        let what = format!("{class} is not a Kafka driver; use a file from `driver-kafka`");
        return Err(fields.wrong("driverClass", what));
    }

    for field in ["producerType", "consumerType"] {
        if let Some(kind) = fields.text(field)?.filter(|kind| !kind.trim().eq_ignore_ascii_case("kafka")) {
            return Err(fields.wrong(field, format!("Trial has no {kind} client; set it to kafka")));
        }
    }
    Ok(())
}

/// Parses a field's text as a list of configs.
fn settings(
    file: &Path,
    fields: &Fields<'_>,
    field: &'static str,
) -> Result<Vec<DriverProperty>, OpenmessagingError> {
    let Some((value, text)) = fields.value(field)? else { return Ok(Vec::new()) };
    let line = |line: usize| value.line + if value.is_literal { line } else { 0 };
    let read = properties::parse(text.as_bytes()).map_err(|error| {
        OpenmessagingError::new(file, line(error.line), format!("{field}: {}", error.what))
    })?;
    let setting = |property: properties::Entry| DriverProperty {
        field,
        line: line(property.line),
        name: property.key,
        value: property.value.trim().to_owned(),
    };
    Ok(read.into_iter().map(setting).collect())
}
