//! Builds the tables of the services that an import can find.

use toml::Table;
use trial_node::Span;
use trial_scenarios::server_properties::Configs;
use trial_scenarios::write::{DraftSection, Entry};
use trial_sorted::SortedMap;

/// A table of a simulated database.
#[derive(Clone, Debug)]
pub(crate) struct TableSpec {
    /// Its name.
    pub name: String,
    /// The columns of its key, between commas.
    pub key: String,
    /// The database that has it.
    pub database: String,
    /// The column with the time of a row's last change, unless it has the default name.
    pub timestamp: Option<String>,
    /// More columns, with their types.
    pub columns: SortedMap<String, &'static str>,
    /// The only value of some of those.
    pub values: Table,
    /// True if its rows never change.
    pub is_outbox: bool,
    /// True if a source reads it. In a scenario with a load, it then gets rows and changes.
    pub is_read: bool,
}

/// A `[[mirror]]` for one way.
pub(crate) fn mirror(from: &str, to: &str, workers: u32, config: &Configs) -> DraftSection {
    let entries = vec![Entry::text("from", from), Entry::text("to", to), Entry::value("workers", workers)];
    DraftSection::item("mirror", entries).with_config(config)
}

/// A `[[failover]]` of all clients.
pub(crate) fn failover(at: Span, from: &str, to: &str, notice: Span) -> DraftSection {
    let entries = vec![
        Entry::span("at", at),
        Entry::text("from", from),
        Entry::text("to", to),
        Entry::span("notice", notice),
    ];
    DraftSection::item("failover", entries)
}

/// `[connect]`.
pub(crate) fn connect(workers: u32, config: &Configs) -> DraftSection {
    DraftSection::single("connect", vec![Entry::value("workers", workers)]).with_config(config)
}

/// A `[[connector]]`.
pub(crate) fn connector(name: &str, auto_restart: Option<Span>, config: &Configs) -> DraftSection {
    let mut entries = vec![Entry::text("name", name)];
    entries.extend(auto_restart.map(|delay| Entry::span("auto_restart", delay)));
    DraftSection::item("connector", entries).with_config(config)
}

/// A `[[table]]`.
pub(crate) fn table(table: &TableSpec, has_load: bool) -> DraftSection {
    let texts = [("name", &table.name), ("key", &table.key), ("database", &table.database)];
    let mut entries = Vec::from(texts.map(|(key, text)| Entry::text(key, text)));
    entries.extend(table.timestamp.iter().map(|column| Entry::text("timestamp", column)));

    if !table.columns.is_empty() {
        let columns = table.columns.iter().map(|(column, kind)| (column.clone(), (*kind).into()));
        entries.push(Entry::value("columns", Table::from_iter(columns)));
    }
    entries.extend((!table.values.is_empty()).then(|| Entry::value("values", table.values.clone())));
    if table.is_read && !has_load {
        entries.push(Entry::value("source", true));
    } else if table.is_read {
        entries.extend([Entry::value("rows", 100), Entry::text("inserts", "10/s")]);
        entries.extend((!table.is_outbox).then(|| Entry::text("updates", "5/s")));
    }
    DraftSection::item("table", entries)
}

/// `[registry]`.
pub(crate) fn registry() -> DraftSection {
    DraftSection::single("registry", Vec::new())
}
