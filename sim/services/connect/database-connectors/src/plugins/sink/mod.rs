//! The JDBC sinks: their settings, in both spellings.

mod statement;
mod task;

use trial_connect_api::Settings;
use trial_node::Span;

pub(super) use self::task::WriteTask;
use super::link::{Attempts, PAUSE_MIN};
use super::{Vendor, database_at};
use crate::protocol::Action;
use crate::server::taken;
use crate::table::Catalog;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// Confluent's and Aiven's. They take only flat structs.
    Jdbc,
    /// It also takes change events.
    Debezium,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyMode {
    None,
    Kafka,
    RecordKey,
    RecordValue,
}

#[derive(Clone, Debug)]
pub(crate) struct SinkSettings {
    pub database: usize,
    pub vendor: Vendor,
    pub dialect: Dialect,
    /// Never [`Action::Delete`].
    pub action: Action,
    pub key_mode: KeyMode,
    pub attempts: Attempts,
    table_format: String,
    pub key_fields: Vec<String>,
    /// The fields of the value that it writes. Empty for all.
    fields: Vec<String>,
    pub deletes: bool,
    pub creates_tables: bool,
    pub evolves_tables: bool,
    /// False if a lost connection fails the task at once.
    pub reconnects: bool,
    pub retries_max: u32,
    retry_backoff: Span,
}

impl Dialect {
    pub fn key_mode_name(self) -> &'static str {
        if self == Dialect::Jdbc { "pk.mode" } else { "primary.key.mode" }
    }
}

impl SinkSettings {
    pub(super) fn read(settings: &mut Settings<'_>, catalog: &Catalog, vendor: Vendor) -> SinkSettings {
        let url = settings.required("connection.url");
        let database = database_at(settings, "connection.url", url, catalog);
        let actions = [("insert", Action::Insert), ("upsert", Action::Upsert), ("update", Action::Update)];
        let key_modes = [
            ("none", KeyMode::None),
            ("kafka", KeyMode::Kafka),
            ("record_key", KeyMode::RecordKey),
            ("record_value", KeyMode::RecordValue),
        ];

        let is_jdbc = vendor != Vendor::Debezium;
        let dialect = if is_jdbc { Dialect::Jdbc } else { Dialect::Debezium };
        let [creates_tables, evolves_tables] = match dialect {
            Dialect::Jdbc => ["auto.create", "auto.evolve"].map(|name| settings.flag(name, false)),
            Dialect::Debezium => {
                [settings.choice("schema.evolution", &[("none", false), ("basic", true)]); 2]
            }
        };

        let either = |jdbc, debezium| if is_jdbc { jdbc } else { debezium };
        let table_format = settings.text("table.name.format", "${topic}");
        let sink = SinkSettings {
            database: database.unwrap_or_default(),
            vendor,
            dialect,
            action: settings.choice("insert.mode", &actions),
            key_mode: settings.choice(dialect.key_mode_name(), &key_modes),
            attempts: match vendor {
                Vendor::Confluent => Attempts::read(settings),
                Vendor::Aiven => Attempts::THREE,
                Vendor::Debezium => Attempts::ONE,
            },
            table_format: if is_jdbc {
                table_format
            } else {
                settings.text("collection.name.format", &table_format)
            },
            key_fields: settings.list(either("pk.fields", "primary.key.fields"), ""),
            fields: settings.list(either("fields.whitelist", "field.include.list"), ""),
            deletes: settings.flag("delete.enabled", false),
            creates_tables,
            evolves_tables,
            reconnects: is_jdbc || settings.flag("connection.restart.on.errors", false),
            retries_max: settings.number(
                either("max.retries", "flush.max.retries"),
                if is_jdbc { 10 } else { 5 },
                0..=i32::MAX as u32,
            ),
            retry_backoff: settings
                .millis(
                    either("retry.backoff.ms", "flush.retry.delay.ms"),
                    if is_jdbc { 3_000 } else { 1_000 },
                )
                .max(PAUSE_MIN),
        };

        sink.check_keys(settings);
        if let Some(database) = database {
            sink.check_tables(settings, catalog, database);
        }
        sink
    }

    /// Returns true if it passes over a deletion, where the other dialect would fail.
    pub fn ignores_deletions(&self) -> bool {
        self.dialect == Dialect::Debezium && !self.deletes
    }

    fn check_keys(&self, settings: &mut Settings<'_>) {
        let name = self.dialect.key_mode_name();
        if self.deletes && self.key_mode != KeyMode::RecordKey {
            settings.error(name, format!("delete.enabled needs {name}=record_key"));
        } else if self.action != Action::Insert && self.key_mode == KeyMode::None {
            let why = format!(
                "an upsert or update needs a key to find its row; set {name} to record_key or record_value"
            );
            settings.error(name, why);
        }
    }

    /// Checks the tables that it will write to, unless a transform may send records elsewhere.
    fn check_tables(&self, settings: &mut Settings<'_>, catalog: &Catalog, database: usize) {
        let topics = settings.list("topics", "");
        if self.table_format.contains("${topic}") && settings.optional("transforms").is_some() {
            return;
        }

        for name in topics.iter().map(|topic| self.table_of(topic)) {
            let why = match catalog.find(database, &name) {
                Some((_, table)) if table.is_source() => taken(&table.name),
                None if !self.creates_tables => {
                    let creating = if self.dialect == Dialect::Jdbc {
                        "auto.create=true"
                    } else {
                        "schema.evolution=basic"
                    };
                    format!("the database has no table {name}; add a [[table]] for it, or set {creating}")
                }
                _ => continue,
            };
            settings.error("table.name.format", why);
        }
    }

    pub(super) fn table_of(&self, topic: &str) -> String {
        match self.dialect {
            Dialect::Jdbc => self.table_format.replace("${topic}", topic),
            Dialect::Debezium => self.table_format.replace("${topic}", &topic.replace('.', "_")),
        }
    }
}
