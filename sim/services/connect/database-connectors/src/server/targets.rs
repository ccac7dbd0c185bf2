//! The tables that sinks write to, and their constraints.

use trial_node::Time;
use trial_sorted::{SortedMap, SortedSet};

use crate::protocol::{Action, Batch, Origin, Refusal, Statement};
use crate::table::{Catalog, simple_name};

#[derive(Clone, Debug)]
pub(crate) struct Targets {
    /// By their names in lower case, without a schema.
    pub tables: SortedMap<String, Target>,
    /// The names that the tables of sources have taken.
    sources: SortedSet<String>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Target {
    /// The columns of its primary key, in lower case. A table that a sink has created may have none.
    key: SortedSet<String>,
    pub rows: SortedMap<String, TargetRow>,
}

#[derive(Clone, Debug)]
pub(crate) struct TargetRow {
    /// The values of its columns, between commas.
    pub values: String,
    pub connector: String,
    pub origin: Origin,
    pub written_at: Time,
}

/// Says why a sink may not write to the table of a source.
pub(crate) fn taken(name: &str) -> String {
    format!(
        "the table {name} has `rows` or a rate, so a sink cannot write to it; give the sink another table, or add a \
         [[table]] whose `database` is the host in the sink's connection.url"
    )
}

impl Targets {
    pub fn new(catalog: &Catalog, database: usize) -> Targets {
        let mut targets = Targets { tables: SortedMap::new(), sources: SortedSet::new() };
        for (_, table) in catalog.tables_of(database) {
            let name = table.simple_name().to_lowercase();
            if table.is_source() {
                targets.sources.insert(name);
            } else {
                let key = table.key_columns().map(str::to_lowercase).collect();
                targets.tables.insert(name, Target { key, rows: SortedMap::new() });
            }
        }
        targets
    }

    /// Finds the first statement that would fail, and with it the whole batch.
    pub fn check(&self, batch: &Batch) -> Result<(), Refusal> {
        let mut created = SortedMap::new();
        let mut exists = SortedMap::new();
        for statement in &batch.statements {
            let name = name_in(statement);
            let target = match self.tables.get(&name) {
                Some(target) => target,
                None if self.sources.contains(&name) => return Err(Refusal::Table(taken(&name))),
                None if batch.creates_tables => {
                    created.entry(name.clone()).or_insert_with(|| Target::of(statement))
                }
                None => {
                    let why = format!("the table {name} is missing, and the connector may not create it");
                    return Err(Refusal::Table(why));
                }
            };

            let Some(key) = target.key_of(&name, statement)? else { continue };
            let is_there =
                exists.entry((name.clone(), key.clone())).or_insert_with(|| target.rows.contains_key(&key));
            match statement.action {
                Action::Insert if *is_there => {
                    return Err(Refusal::Sql(format!(
                        "duplicate key: the table {name} already has the row {key}"
                    )));
                }
                Action::Insert | Action::Upsert => *is_there = true,
                Action::Update => {}
                Action::Delete => *is_there = false,
            }
        }
        Ok(())
    }

    /// Applies a batch that has passed [`Targets::check`].
    pub fn apply(&mut self, connector: &str, at: Time, batch: &Batch) {
        for statement in &batch.statements {
            let target = self.tables.entry(name_in(statement)).or_insert_with(|| Target::of(statement));
            // Nothing leaves a table without a key, so its length numbers the rows.
            let key =
                target.key_of("", statement).ok().flatten().unwrap_or_else(|| target.rows.len().to_string());

            if statement.action == Action::Delete {
                target.rows.remove(&key);
            } else if statement.action != Action::Update || target.rows.contains_key(&key) {
                let values = Vec::from_iter(statement.values.values().map(String::as_str)).join(",");
                let origin = statement.origin.clone();
                target.rows.insert(
                    key,
                    TargetRow { values, connector: connector.to_owned(), origin, written_at: at },
                );
            }
        }
    }
}

fn name_in(statement: &Statement) -> String {
    simple_name(&statement.table).to_lowercase()
}

impl Target {
    fn of(first: &Statement) -> Target {
        Target { key: first.key.iter().cloned().collect(), rows: SortedMap::new() }
    }

    /// Returns the key of the statement's row, or `None` for an insert into a table without a key.
    fn key_of(&self, name: &str, statement: &Statement) -> Result<Option<String>, Refusal> {
        let is_by_key = !self.key.is_empty() && self.key.iter().eq(SortedSet::from_iter(&statement.key));
        if statement.action != Action::Insert && !is_by_key {
            let columns = statement.key.join(", ");
            return Err(Refusal::Sql(format!("({columns}) is not the primary key of the table {name}")));
        }
        if self.key.is_empty() {
            return Ok(None);
        }

        let mut parts = Vec::new();
        for column in &self.key {
            let Some(value) = statement.values.get(column).filter(|value| *value != "null") else {
                return Err(Refusal::Sql(format!(
                    "the key column {column} of the table {name} must not be null"
                )));
            };
            parts.push(format!("{column}={value}"));
        }
        Ok(Some(parts.join(", ")))
    }
}
