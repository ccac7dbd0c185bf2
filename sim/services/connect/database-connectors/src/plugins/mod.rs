//! The connectors for the simulated database.

pub(crate) mod debezium;
pub(crate) mod link;
mod needs;
pub(crate) mod polling;
pub(crate) mod sink;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use trial_connect_api::{
    ConnectError, Connector, ConnectorType, Context, DEBEZIUM_RELEASE, FixedTasks, Plugin, Plugins,
    Properties, Settings, SinkTask, SourceOffsets, SourceTask, Validation, WholePattern,
};
use trial_service_api::ScenarioView;

use self::debezium::{Engine, LogSettings, LogTask};
pub use self::needs::tables_of;
use self::polling::{PollSettings, PollTask};
use self::sink::{SinkSettings, WriteTask};
use crate::service::catalog_of;
use crate::table::{Catalog, Table};

/// Tells a polling task which of its connector's tables are its own: `1/3` is the second of three shares.
const SHARE: &str = "table.share";

/// A connector class, its task's class and its behavior.
type Class = (&'static str, &'static str, Kind);

const CLASSES: [Class; 8] = [
    (
        "io.confluent.connect.jdbc.JdbcSourceConnector",
        "io.confluent.connect.jdbc.source.JdbcSourceTask",
        Kind::Polling(Vendor::Confluent),
    ),
    (
        "io.aiven.connect.jdbc.JdbcSourceConnector",
        "io.aiven.connect.jdbc.source.JdbcSourceTask",
        Kind::Polling(Vendor::Aiven),
    ),
    (
        "io.confluent.connect.jdbc.JdbcSinkConnector",
        "io.confluent.connect.jdbc.sink.JdbcSinkTask",
        Kind::Sink(Vendor::Confluent),
    ),
    (
        "io.aiven.connect.jdbc.JdbcSinkConnector",
        "io.aiven.connect.jdbc.sink.JdbcSinkTask",
        Kind::Sink(Vendor::Aiven),
    ),
    (
        "io.debezium.connector.jdbc.JdbcSinkConnector",
        "io.debezium.connector.jdbc.JdbcSinkConnectorTask",
        Kind::Sink(Vendor::Debezium),
    ),
    (
        "io.debezium.connector.postgresql.PostgresConnector",
        "io.debezium.connector.postgresql.PostgresConnectorTask",
        Kind::Log(Engine::Postgres),
    ),
    (
        "io.debezium.connector.mysql.MySqlConnector",
        "io.debezium.connector.mysql.MySqlConnectorTask",
        Kind::Log(Engine::MySql),
    ),
    (
        "io.debezium.connector.mariadb.MariaDbConnector",
        "io.debezium.connector.mariadb.MariaDbConnectorTask",
        Kind::Log(Engine::MySql),
    ),
];

#[derive(Clone, Copy, Debug)]
enum Kind {
    Polling(Vendor),
    Log(Engine),
    Sink(Vendor),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Vendor {
    Confluent,
    Aiven,
    Debezium,
}

impl Vendor {
    /// Returns the release that its connectors follow.
    fn release(self) -> &'static str {
        match self {
            Vendor::Confluent => "10.9.7",
            Vendor::Aiven => "6.10.0",
            Vendor::Debezium => DEBEZIUM_RELEASE,
        }
    }
}

/// The config of any of the connectors.
#[derive(Clone, Debug)]
pub(crate) enum Role {
    Polling(PollSettings),
    Log(LogSettings),
    Sink(SinkSettings),
}

/// Lists the connector classes for the tables of a scenario.
pub fn plugins(scenario: &dyn ScenarioView) -> Vec<Arc<dyn Plugin>> {
    of_catalog(&catalog_of(scenario))
}

fn of_catalog(catalog: &Arc<Catalog>) -> Vec<Arc<dyn Plugin>> {
    let plugin = |class| Arc::new(TablePlugin { class, catalog: Arc::clone(catalog) }) as Arc<dyn Plugin>;
    CLASSES.into_iter().map(plugin).collect()
}

impl Role {
    /// Reads a connector's config, unless it is of another class or invalid.
    pub fn of(config: &Properties, catalog: &Arc<Catalog>) -> Option<Role> {
        TablePlugin::named_in(config, catalog)?.role(config).ok()
    }

    /// Returns true if each change has an offset of its own, so that transactions deliver it once.
    pub fn has_exact_offsets(&self) -> bool {
        match self {
            Role::Polling(settings) => settings.mode.has_ids(),
            Role::Log(_) => true,
            Role::Sink(_) => false,
        }
    }
}

#[derive(Debug)]
struct TablePlugin {
    class: Class,
    catalog: Arc<Catalog>,
}

impl TablePlugin {
    fn named_in(config: &Properties, catalog: &Arc<Catalog>) -> Option<TablePlugin> {
        let name = Plugins::from_iter(of_catalog(catalog)).find(config.get("connector.class")?)?.class();
        let class = CLASSES.into_iter().find(|(class, ..)| *class == name)?;
        Some(TablePlugin { class, catalog: Arc::clone(catalog) })
    }

    fn kind(&self) -> Kind {
        let (_, _, kind) = self.class;
        kind
    }

    fn vendor(&self) -> Vendor {
        match self.kind() {
            Kind::Polling(vendor) | Kind::Sink(vendor) => vendor,
            Kind::Log(_) => Vendor::Debezium,
        }
    }

    fn read(&self, settings: &mut Settings<'_>) -> Role {
        let catalog = &self.catalog;
        match self.kind() {
            Kind::Polling(vendor) => Role::Polling(PollSettings::read(settings, catalog, vendor)),
            Kind::Log(engine) => Role::Log(LogSettings::read(settings, catalog, engine)),
            Kind::Sink(vendor) => Role::Sink(SinkSettings::read(settings, catalog, vendor)),
        }
    }

    fn role(&self, config: &Properties) -> Result<Role, ConnectError> {
        Settings::parse(config, |settings| self.read(settings))
    }
}

impl Plugin for TablePlugin {
    fn class(&self) -> &'static str {
        let (class, ..) = self.class;
        class
    }

    fn task_class(&self) -> &'static str {
        let (_, task_class, _) = self.class;
        task_class
    }

    fn version(&self) -> Option<&'static str> {
        Some(self.vendor().release())
    }

    fn connector_type(&self) -> ConnectorType {
        if matches!(self.kind(), Kind::Sink(_)) { ConnectorType::Sink } else { ConnectorType::Source }
    }

    fn validate(&self, config: &Properties) -> Validation {
        Settings::validate(config, |settings| self.read(settings))
    }

    fn supports_exactly_once(&self, config: &Properties) -> bool {
        // Confluent's source does not implement `exactlyOnceSupport`, so Connect takes it as unsupported.
        self.vendor() != Vendor::Confluent && self.read(&mut Settings::new(config)).has_exact_offsets()
    }

    fn connector(&self, _: &Context, config: &Properties) -> Result<Box<dyn Connector>, ConnectError> {
        let most = config.get("tasks.max").and_then(|most| most.trim().parse().ok()).unwrap_or(1);
        let configs = match self.role(config)? {
            Role::Polling(settings) => {
                let count = settings.tables.len().min(most);
                let share = |index| Properties::from([(SHARE.to_owned(), format!("{index}/{count}"))]);
                (0..count).map(share).collect()
            }
            Role::Log(_) => vec![Properties::new()],
            Role::Sink(_) => vec![Properties::new(); most],
        };
        Ok(FixedTasks::boxed(configs))
    }

    fn source_task(
        &self,
        context: &Context,
        config: &Properties,
        offsets: &SourceOffsets,
    ) -> Result<Box<dyn SourceTask>, ConnectError> {
        match self.role(config)? {
            Role::Polling(mut settings) => {
                let share = config.get(SHARE).and_then(|share| share.split_once('/'));
                let share = share.and_then(|(index, count)| index.parse().ok().zip(count.parse().ok()));
                let (index, count): (usize, usize) = share.unwrap_or((0, 1));
                settings.tables = settings.tables.into_iter().skip(index).step_by(count.max(1)).collect();
                Ok(Box::new(PollTask::new(settings, &self.catalog, context, offsets)))
            }
            Role::Log(settings) => Ok(Box::new(LogTask::new(settings, &self.catalog, context, offsets))),
            Role::Sink(_) => Err(ConnectError::fatal(format!("{} is not a source", self.class()))),
        }
    }

    fn sink_task(&self, context: &Context, config: &Properties) -> Result<Box<dyn SinkTask>, ConnectError> {
        match self.role(config)? {
            Role::Sink(settings) => Ok(Box::new(WriteTask::new(settings, &self.catalog, context))),
            _ => Err(ConnectError::fatal(format!("{} is not a sink", self.class()))),
        }
    }
}

/// Finds the database at `address`. An error is noted for the setting `name`.
fn database_at(settings: &mut Settings<'_>, name: &str, address: &str, catalog: &Catalog) -> Option<usize> {
    catalog.resolve(address).map_err(|why| settings.error(name, why)).ok()
}

/// Reads a list of regular expressions, which match in any letter case.
fn patterns(settings: &mut Settings<'_>, name: &str) -> Vec<WholePattern> {
    let texts = settings.list(name, "");
    texts.iter().filter_map(|text| settings.compile(name, &format!("(?i){text}"))).collect()
}

/// Names a table's schema: its own, or the one that an entry of a connector's table list gives it.
fn schema_in(table: &Table, list: &[String]) -> Option<String> {
    let given = list.iter().find_map(|entry| {
        let entry = entry.replace("\\.", ".");
        let (schema, name) = entry.rsplit_once('.')?;
        let is_meant = name.eq_ignore_ascii_case(table.simple_name()) || name == "*";
        let schema = schema.trim_end_matches('.');
        (is_meant && is_plain(schema)).then(|| schema.to_owned())
    });
    table.schema().map(str::to_owned).or(given)
}

/// Returns true for a name that is no regular expression.
fn is_plain(name: &str) -> bool {
    !name.is_empty()
        && name.chars().all(|letter| letter.is_alphanumeric() || matches!(letter, '_' | '-' | '.'))
}

/// Says that a source has no table to read.
fn nothing_to_read(catalog: &Catalog, database: usize) -> String {
    let sources = catalog.tables_of(database).filter(|(_, table)| table.is_source());
    let names = Vec::from_iter(sources.map(|(_, table)| table.name.clone()));
    match names.is_empty() {
        true => "the database has no table to read; add a [[table]] with `rows` or `inserts`".to_owned(),
        false => format!(
            "the connector selects no table that has `rows` or a rate; the database has {}",
            trial_text::format::listed(&names, 5)
        ),
    }
}
