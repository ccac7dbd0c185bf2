//! Makes up the tables that connectors read and write, and points the connectors at them.
//!
//! A table that a source names gets the columns that the transforms read, and made-up rates. An outbox has one kind of
//! event, `sample`. Each alternative of a pattern becomes a table, so `.*orders` gives `public.orders`. A sink reads
//! what the imported sources write, and a stand-in with no source and no transforms gets generated records.

use toml::Table;
use trial_connect_api::{NeededTable, Placement, Settings, TABLES_OF, Transforms, WholePattern};
use trial_import_inputs::first_few;
use trial_scenarios::server_properties::Configs;
use trial_scenarios::write::DraftSection;
use trial_sorted::{SortedMap, SortedSet};

use super::Connector;
use crate::sections::TableSpec;
use crate::{examples, sections};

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
        let Some(mut needed) = TABLES_OF.get()(&with_examples(&connector.config)) else { return };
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
        let is_it = |table: &TableSpec| table.database == database && table.name.eq_ignore_ascii_case(&name);
        let transforms = Transforms::read(&mut Settings::new(config));
        let outbox = transforms.outbox().filter(|_| is_read);

        let index = self.tables.iter().position(is_it).unwrap_or(self.tables.len());
        if index == TABLES_MAX {
            return self.surplus.push(name);
        } else if index == self.tables.len() {
            let given = |column: Option<String>| column.filter(|column| !column.trim().is_empty());
            let key = given(key).or_else(|| key_in_transforms(config).filter(|_| is_read));
            self.tables.push(TableSpec {
                name,
                key: key.or(outbox.map(|it| it.id.clone())).unwrap_or_else(|| "id".to_owned()),
                database: database.to_owned(),
                timestamp: given(timestamp)
                    .or(outbox.and_then(|it| it.timestamp.clone()))
                    .filter(|_| is_read),
                columns: SortedMap::new(),
                values: Table::new(),
                is_outbox: false,
                is_read,
            });
        }
        if is_read {
            add_columns(&mut self.tables[index], config, &transforms);
        }
    }

    /// Returns the tables, and says in `notes` what was assumed of them.
    pub fn sections(&self, has_load: bool, notes: &mut Vec<String>) -> Vec<DraftSection> {
        let read = self.tables.iter().filter(|table| table.is_read).map(|table| table.name.clone());
        let read = Vec::from_iter(read);
        if has_load && !read.is_empty() {
            notes.push(format!(
                "assumed the columns and rates of {}, and that every transaction commits at once; to find rows that \
                 polling misses, set `late_by` in [[table]] to your longest transaction",
                first_few(&read)
            ));
        }
        if !self.surplus.is_empty() {
            notes.push(format!("left out (more than {TABLES_MAX} tables): {}", first_few(&self.surplus)));
        }
        self.tables.iter().map(|table| sections::table(table, has_load)).collect()
    }
}

/// Names a table for a source that names none: one whose topic a sink reads, or else one that its lists admit.
fn likely_table(config: &Configs, read_topics: &[String]) -> String {
    let prefix = config.get("topic.prefix");
    // The topics of an outbox are not named after its table.
    let has_outbox = Transforms::read(&mut Settings::new(config)).outbox().is_some();
    let wanted =
        read_topics.iter().find_map(|topic| topic.strip_prefix(prefix?.as_str())).filter(|_| !has_outbox);
    if let Some(name) = wanted.map(|name| name.trim_start_matches('.')).filter(|name| !name.is_empty()) {
        return name.to_owned();
    }

    example_schema(config).map_or("sample".to_owned(), |schema| format!("{schema}.sample"))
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

/// Finds the field that a transform takes from the table's own key.
fn key_in_transforms(config: &Configs) -> Option<String> {
    let aliases = Settings::new(config).list("transforms", "");
    let setting =
        |alias: &str, name: &str| config.get(&format!("transforms.{alias}.{name}")).map(|it| it.trim());
    let changes_key = |class: &str| class.ends_with("Key") || class.ends_with("EventRouter");

    let first = aliases.iter().find(|alias| setting(alias, "type").is_some_and(changes_key))?;
    let is_extraction = setting(first, "type")?.ends_with("ExtractField$Key");
    setting(first, "field").filter(|field| is_extraction && is_plain(field)).map(str::to_owned)
}

/// Gives a table the columns that a source's transforms read.
fn add_columns(table: &mut TableSpec, config: &Configs, transforms: &Transforms) {
    for column in columns_in_transforms(config) {
        table.columns.entry(column).or_insert("long");
    }
    if let Some(outbox) = transforms.outbox() {
        let takes_bytes =
            config.get("value.converter").is_some_and(|it| it.ends_with(".converters.ByteArrayConverter"));
        let texts = outbox.additions.iter().map(|(column, ..)| column).chain([&outbox.key]);
        table.columns.extend(texts.map(|column| (column.clone(), "text")));
        table.columns.extend(outbox.version.iter().map(|column| (column.clone(), "int")));
        table.columns.insert(outbox.payload.clone(), if takes_bytes { "bytes" } else { "json" });
        table.is_outbox = true;

        for (column, ..) in outbox.additions.iter().filter(|(_, place, _)| *place == Placement::Partition) {
            table.columns.insert(column.clone(), "int");
            table.values.insert(column.clone(), vec![0].into());
        }
    }

    // With one value, all rows go to one topic, where they can be judged.
    for column in transforms.routing_fields() {
        table.columns.insert(column.to_owned(), "text");
        table.values.insert(column.to_owned(), vec!["sample"].into());
    }

    let own = [&table.key, table.timestamp.as_deref().unwrap_or("updated_at"), "revision"];
    table.columns.retain(|column, _| !own.iter().any(|it| it.eq_ignore_ascii_case(column)));
    table.values.retain(|column, _| table.columns.contains_key(column));
}

/// Returns the config with names in place of the patterns in its list of tables.
fn with_examples(config: &Configs) -> Configs {
    let mut config = config.clone();
    let schema = example_schema(&config);
    let default = if config.contains_key("database.server.id") { "db" } else { "public" };
    let schemas = patterns_in(config.get("schema.include.list").or(config.get("database.include.list")));
    let Some(list) = config.get_mut("table.include.list") else { return config };

    let names = patterns_in(Some(list)).into_iter().flat_map(|(text, pattern)| {
        if text.replace("\\.", ".").split('.').all(|part| is_plain(&&*part.replace(['-', '"', '`'], ""))) {
            return vec![text];
        }
        examples::of_pattern(&text, &["", ".sample", "sample"], &|name| {
            let name = name.trim_start_matches('.');
            let (schema, table) =
                name.split_once('.').unwrap_or((schema.as_deref().unwrap_or(default), name));
            let is_listed = schemas.is_empty() || schemas.iter().any(|(_, it)| it.matches(schema));
            let is_fit = is_listed && is_plain(&schema) && is_plain(&table) && schema != table;
            Some(format!("{schema}.{table}")).filter(|name| is_fit && pattern.matches(name))
        })
    });
    *list = Vec::from_iter(names).join(",");
    config
}

/// Compiles the patterns in a list, which match in any letter case.
fn patterns_in(list: Option<&String>) -> Vec<(String, WholePattern)> {
    let texts = list.into_iter().flat_map(|list| list.split(',')).map(str::trim).filter(|it| !it.is_empty());
    texts
        .filter_map(|text| Some((text.to_owned(), WholePattern::new(&format!("(?i){text}")).ok()?)))
        .collect()
}

/// Names a schema that a source's list admits.
fn example_schema(config: &Configs) -> Option<String> {
    let schemas = patterns_in(config.get("schema.include.list").or(config.get("database.include.list")));
    schemas.iter().find_map(|(text, pattern)| {
        let fit =
            |name: String| (is_plain(&&*name.replace('-', "")) && pattern.matches(&name)).then_some(name);
        examples::of_pattern(text, &["", "sample"], &fit).into_iter().next()
    })
}
