//! Makes up the tables that connectors read and write, and points the connectors at them.

use trial_database::{NeededTable, tables_of};
use trial_scenarios::server_properties::Configs;
use trial_scenarios::write::{DraftSection, TableSpec};
use trial_sorted::SortedSet;

use super::Connector;
use crate::description::first_few;

/// The most tables that get a load.
const TABLES_MAX: usize = 20;

/// The simulated databases. Their names say nothing of the real hosts.
#[derive(Default)]
pub(super) struct Databases {
    /// One entry for each: true if sources read it, and the real host that it stands for.
    known: Vec<(bool, Option<String>)>,
    tables: Vec<TableSpec>,
    surplus: Vec<String>,
}

impl Databases {
    /// Adds the tables of a connector, if it uses a database, and replaces its address. Sinks read `read_topics`.
    pub fn serve(&mut self, connector: &mut Connector, read_topics: &[String]) {
        let Some(mut needed) = tables_of(&connector.config) else { return };
        let is_read = !["topics", "topics.regex"].iter().any(|name| connector.config.contains_key(*name));
        let database = self.name_of(is_read, needed.first().and_then(|table| table.host.clone()));

        // A source that names no table reads all. A sink that creates its tables still needs a database.
        if needed.is_empty() && self.tables.iter().all(|table| table.database != database) {
            let own = |name: &str| connector.config.get(name).cloned();
            let (key, timestamp) = (own("incrementing.column.name"), own("timestamp.column.name"));
            let name = likely_table(&connector.config, read_topics);
            needed.push(NeededTable { name, key, timestamp, is_read, host: None });
        }
        for table in needed {
            self.add(table, &database, &connector.config);
        }

        let url = format!("jdbc:simulated://{database}");
        connector.replace("connection.url", &url);
        connector.replace("database.hostname", &database);
    }

    fn name_of(&mut self, is_read: bool, host: Option<String>) -> String {
        let wanted = (is_read, host);
        if !self.known.contains(&wanted) {
            self.known.push(wanted.clone());
        }

        let stem = if is_read { "database" } else { "target" };
        let mut alike = self.known.iter().filter(|(other_is_read, _)| *other_is_read == is_read);
        match alike.position(|known| *known == wanted).unwrap_or_default() {
            0 => stem.to_owned(),
            index => format!("{stem}-{}", index + 1),
        }
    }

    fn add(&mut self, needed: NeededTable, database: &str, config: &Configs) {
        let NeededTable { name, key, timestamp, is_read, .. } = needed;
        if self
            .tables
            .iter()
            .any(|table| table.database == database && table.name.eq_ignore_ascii_case(&name))
        {
            return;
        } else if self.tables.len() == TABLES_MAX {
            self.surplus.push(name);
            return;
        }

        let given = |column: Option<String>| column.filter(|column| !column.trim().is_empty());
        let key = given(key).unwrap_or_else(|| "id".to_owned());
        let timestamp = given(timestamp).filter(|_| is_read);
        let mut columns = if is_read { columns_in_transforms(config) } else { SortedSet::new() };
        columns.retain(|column| {
            ![&key, timestamp.as_deref().unwrap_or("updated_at"), "revision"].contains(&column.as_str())
        });
        self.tables.push(TableSpec { name, key, database: database.to_owned(), timestamp, columns, is_read });
    }

    /// Returns the tables, and says in `notes` what was assumed of them.
    pub fn sections(&self, notes: &mut Vec<String>) -> Vec<DraftSection> {
        let read = self.tables.iter().filter(|table| table.is_read).map(|table| table.name.clone());
        let read = Vec::from_iter(read);
        if !read.is_empty() {
            notes.push(format!(
                "assumed the columns and rates of {}, and that every transaction commits at once; to find rows that \
                 polling misses, set `late_by` in [[table]] to your longest transaction",
                first_few(&read)
            ));
        }
        if !self.surplus.is_empty() {
            notes.push(format!("left out (more than {TABLES_MAX} tables): {}", first_few(&self.surplus)));
        }
        self.tables.iter().map(DraftSection::table).collect()
    }
}

/// Names a table for a source that names none: one whose topic a sink reads, or else one that its lists admit.
fn likely_table(config: &Configs, read_topics: &[String]) -> String {
    let prefix = config.get("topic.prefix");
    let wanted = read_topics.iter().find_map(|topic| topic.strip_prefix(prefix?.as_str()));
    if let Some(name) = wanted.map(|name| name.trim_start_matches('.')).filter(|name| !name.is_empty()) {
        return name.to_owned();
    }

    let schemas = config.get("schema.include.list").or(config.get("database.include.list"));
    let schema = schemas.and_then(|list| list.split(',').map(str::trim).find(is_plain));
    schema.map_or("sample".to_owned(), |schema| format!("{schema}.sample"))
}

fn is_plain(name: &&str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Lists the fields that transforms name, since a task fails if its table lacks one.
fn columns_in_transforms(config: &Configs) -> SortedSet<String> {
    let names_fields = |name: &str| {
        name.starts_with("transforms.")
            && name.splitn(3, '.').last().is_some_and(|it| it == "fields" || it == "field")
    };

    let lists = config.iter().filter(|(name, _)| names_fields(name));
    lists.flat_map(|(_, list)| list.split(',')).map(str::trim).filter(is_plain).map(str::to_owned).collect()
}
