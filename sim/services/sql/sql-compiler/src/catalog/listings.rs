//! `SHOW`, `DESCRIBE` and `EXPLAIN`.

use trial_sorted::SortedSet;
use trial_streams_operators::{Codec, RowColumn, Schema, Subject, WindowKind};

use super::Catalog;
use super::subjects::registry_subject;
use crate::error::{Result, bail};
use crate::functions;
use crate::syntax::{Name, ParsedStatement, ShowSubject};
use crate::{Listing, Query, Source, SourceKind, Statement};

impl Catalog {
    pub(super) fn show(&self, subject: ShowSubject) -> Listing {
        let pair = |(name, value): (&String, &String)| [name.clone(), value.clone()];

        match subject {
            ShowSubject::Sources(kind) => {
                let title = if kind == SourceKind::Stream { "Stream Name" } else { "Table Name" };
                let rows = self.sources().filter(|source| source.kind == kind).map(|source| {
                    let [key, value] =
                        [&source.key_codec, &source.value_codec].map(|codec| codec.format().to_string());
                    [
                        source.name.clone(),
                        source.topic.clone(),
                        key,
                        value,
                        source.window.is_some().to_string(),
                    ]
                });
                listing([title, "Kafka Topic", "Key Format", "Value Format", "Windowed"], rows)
            }
            ShowSubject::Topics { all } => {
                let topics = self
                    .topics
                    .iter()
                    .filter(|(name, _)| all || !(name.starts_with("__") || name.starts_with("_confluent")));
                listing(
                    ["Kafka Topic", "Partitions"],
                    topics.map(|(name, count)| [name.clone(), count.to_string()]),
                )
            }
            ShowSubject::Queries => {
                let rows = self.queries().map(|query| {
                    [
                        query.id.clone(),
                        query.sink.name.clone(),
                        query.sink.topic.clone(),
                        one_line(&query.sql),
                    ]
                });
                listing(["Query ID", "Sink Name", "Sink Kafka Topic", "Query String"], rows)
            }
            ShowSubject::Functions => {
                let sorted: SortedSet<_> =
                    functions::all().map(|function| [function.name(), function.category()]).collect();
                listing(["Function Name", "Type"], sorted.into_iter().map(|row| row.map(String::from)))
            }
            ShowSubject::Properties => listing(["Property", "Value"], self.properties.iter().map(pair)),
            ShowSubject::Variables => listing(["Variable Name", "Value"], self.variables.iter().map(pair)),
            ShowSubject::Types => listing(
                ["Type Name", "Schema"],
                self.types.iter().map(|(name, ty)| [name.clone(), ty.to_string()]),
            ),
        }
    }

    pub(super) fn describe(&self, name: &Name, extended: bool) -> Result<Statement> {
        let source = self.find_source(name)?;
        let mut details = vec![("Name", source.name.clone())];
        if extended {
            details.extend([
                ("Type", source.kind.to_string()),
                ("Kafka topic", source.topic.clone()),
                ("Partitions", self.topics.get(&source.topic).unwrap_or(&source.partitions).to_string()),
                ("Key format", source.key_codec.format().to_string()),
                ("Key schema", schema_of(&source.key_codec)),
                ("Value format", source.value_codec.format().to_string()),
                ("Value schema", schema_of(&source.value_codec)),
                ("Timestamp field", source.timestamp_column().unwrap_or("ROWTIME").into()),
                ("Written by", self.query_ids(&|query| query.sink.name == source.name).join(", ")),
                ("Read by", self.query_ids(&|query| query.sources.contains(&source.name)).join(", ")),
                ("Statement", one_line(&source.sql)),
            ]);
        }
        let details = details
            .into_iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(label, text)| (label.into(), text))
            .collect();
        Ok(Statement::Describe { columns: source_columns(source), details })
    }

    pub(super) fn explain(&self, command: ParsedStatement, sql: &str) -> Result<Statement> {
        let (result, plan) = match (Catalog { is_explaining: true, ..self.clone() }).run(command, sql)? {
            Statement::Persistent { query, .. } => return Ok(explain_query(&query)),
            Statement::Push(push) => (push.columns, push.plan),
            Statement::Pull(pull) => {
                (pull.columns, self.find_query(&Name { text: pull.query, at: 0 })?.plan.clone())
            }
            _ => bail!(0, "this statement has no plan; EXPLAIN takes a query, or an id from SHOW QUERIES"),
        };
        let columns = columns(&[], "", &result);
        Ok(Statement::Explain { columns, schema: Schema { key: Vec::new(), value: result }, plan })
    }
}

pub(super) fn explain_query(query: &Query) -> Statement {
    Statement::Explain {
        columns: source_columns(&query.sink),
        schema: query.sink.schema.clone(),
        plan: query.plan.clone(),
    }
}

pub(super) fn describe_function(name: &Name) -> Result<Statement> {
    let name = functions::lookup(&name.text.to_uppercase(), name.at)?.name();
    let forms = functions::all().filter(|form| form.name() == name);
    Ok(Statement::Show(listing(["Usage", "Type"], forms.map(|form| [form.usage(), form.category().into()]))))
}

fn source_columns(source: &Source) -> Listing {
    let key = if source.kind == SourceKind::Stream { "key" } else { "primary key" };
    let note = match source.window {
        None => format!(" ({key})"),
        Some(WindowKind::Session) => format!(" ({key}, session windows)"),
        Some(WindowKind::Time { size_ms }) => format!(" ({key}, windows of {size_ms} ms)"),
    };
    let mut listing = columns(&source.schema.key, &note, &source.schema.value);
    for (row, header) in listing.rows.iter_mut().rev().zip(source.headers.iter().rev()) {
        row[1] += &format!(" ({header})");
    }
    listing
}

fn schema_of(codec: &Codec) -> String {
    match registry_subject(codec) {
        Some(Subject { name, id: Some(id), .. }) => format!("subject {name}, id {id}"),
        Some(Subject { name, .. }) => format!("subject {name}"),
        None => String::new(),
    }
}

fn columns(keys: &[RowColumn], key_note: &str, values: &[RowColumn]) -> Listing {
    let noted = keys.iter().map(|column| (column, key_note)).chain(values.iter().map(|column| (column, "")));
    listing(
        ["Field", "Type"],
        noted.map(|(column, note)| [column.name.clone(), format!("{}{note}", column.ty)]),
    )
}

fn listing<const N: usize>(header: [&str; N], rows: impl Iterator<Item = [String; N]>) -> Listing {
    Listing { header: header.map(String::from).into(), rows: rows.map(Vec::from).collect() }
}

fn one_line(sql: &str) -> String {
    sql.split_whitespace().collect::<Vec<_>>().join(" ")
}
