//! Typed constructors for the tables of several clusters, and of the services between and beside them.

use toml::Table;
use trial_node::Span;
use trial_sorted::SortedSet;

use super::DraftSection;
use super::entry::{Entry, Item};
use crate::server_properties::Configs;

/// A table of a simulated database.
#[derive(Clone, Debug)]
pub struct TableSpec {
    /// Its name.
    pub name: String,
    /// The columns of its key, between commas.
    pub key: String,
    /// The database that has it.
    pub database: String,
    /// The column with the time of a row's last change, unless it has the default name.
    pub timestamp: Option<String>,
    /// More columns, which hold numbers.
    pub columns: SortedSet<String>,
    /// True if a source reads it. It then gets rows and a modest load.
    pub is_read: bool,
}

impl DraftSection {
    /// Makes `[cluster]` one of several. It lies in a region of the same name.
    #[must_use]
    pub fn named(mut self, name: &str) -> DraftSection {
        self.entries.insert(0, Entry::text("name", name));
        DraftSection { repeats: true, ..self }
    }

    /// Gives an entry to one of several clusters.
    #[must_use]
    pub fn in_cluster(mut self, name: &str) -> DraftSection {
        self.entries.insert(0, Entry::text("cluster", name));
        self
    }

    /// A `[[link]]` between two regions.
    pub fn link(between: [&str; 2], latency: Span) -> DraftSection {
        let between = Entry::new("between", Item::List(between.map(str::to_owned).into()));
        DraftSection::item("link", vec![between, Entry::span("latency", latency)])
    }

    /// A `[[mirror]]` for one way.
    pub fn mirror(from: &str, to: &str, workers: u32, config: &Configs) -> DraftSection {
        let entries =
            vec![Entry::text("from", from), Entry::text("to", to), Entry::value("workers", workers)];
        DraftSection::item("mirror", entries).with_config(config)
    }

    /// A `[[failover]]` of all clients.
    pub fn failover(at: Span, from: &str, to: &str, notice: Span) -> DraftSection {
        let entries = vec![
            Entry::span("at", at),
            Entry::text("from", from),
            Entry::text("to", to),
            Entry::span("notice", notice),
        ];
        DraftSection::item("failover", entries)
    }

    /// `[connect]`.
    pub fn connect(workers: u32, config: &Configs) -> DraftSection {
        let table = DraftSection::item("connect", vec![Entry::value("workers", workers)]);
        DraftSection { repeats: false, ..table }.with_config(config)
    }

    /// A `[[connector]]`.
    pub fn connector(name: &str, auto_restart: Option<Span>, config: &Configs) -> DraftSection {
        let mut entries = vec![Entry::text("name", name)];
        entries.extend(auto_restart.map(|delay| Entry::span("auto_restart", delay)));
        DraftSection::item("connector", entries).with_config(config)
    }

    /// A `[[table]]`.
    pub fn table(table: &TableSpec) -> DraftSection {
        let texts = [("name", &table.name), ("key", &table.key), ("database", &table.database)];
        let mut entries = Vec::from(texts.map(|(key, text)| Entry::text(key, text)));
        entries.extend(table.timestamp.iter().map(|column| Entry::text("timestamp", column)));

        if !table.columns.is_empty() {
            let columns = table.columns.iter().map(|column| (column.clone(), "long".into()));
            entries.push(Entry::value("columns", Table::from_iter(columns)));
        }
        if table.is_read {
            entries.extend([
                Entry::value("rows", 100),
                Entry::text("inserts", "10/s"),
                Entry::text("updates", "5/s"),
            ]);
        }
        DraftSection::item("table", entries)
    }

    /// `[registry]`, with its defaults.
    pub fn registry() -> DraftSection {
        DraftSection { repeats: false, ..DraftSection::item("registry", Vec::new()) }
    }

    fn with_config(mut self, config: &Configs) -> DraftSection {
        self.entries
            .extend((!config.is_empty()).then(|| Entry::new("config", Item::ConfigLines(config.clone()))));
        self
    }
}
