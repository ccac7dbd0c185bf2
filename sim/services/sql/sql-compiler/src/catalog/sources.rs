//! Creates, changes and drops streams and tables.

use trial_streams_operators::{Codec, Format, Schema};

use super::Catalog;
use super::properties::{COMMON, OF_WINDOWS, With};
use super::schemas::{Part, record_name};
use crate::bind::system_slot;
use crate::error::{Mistake, Result, bail, ensure};
use crate::planner::{COLUMNS_MAX, check_key_type};
use crate::syntax::{ColumnDefinition, Create, Name, WithProperty};
use crate::{HeaderColumn, Source, SourceKind, Statement, StatementTopic};

const PARTITIONS_MAX: i64 = 10_000;

impl Catalog {
    pub(super) fn create_source(
        &mut self,
        create: &Create,
        columns: Vec<ColumnDefinition>,
        sql: &str,
    ) -> Result<Statement> {
        let at = create.name.at;
        let with = With::new(&create.properties, &[COMMON, OF_WINDOWS].concat(), self, at)?;
        let Some(topic) = with.get("KAFKA_TOPIC") else {
            bail!(at, "the topic is missing; add WITH (KAFKA_TOPIC='...', VALUE_FORMAT='JSON')")
        };

        let key = Part { with: &with, is_key: true, source: &create.name.text, topic: &topic.text };
        let value = Part { is_key: false, ..key };
        let (header_columns, columns): (Vec<_>, _) = columns.into_iter().partition(|it| it.header.is_some());
        let mut schema = extend(Schema::default(), columns)?;
        let key_codec = declare(key, &mut schema)?;
        let value_codec = declare(value, &mut schema)?;

        let headers = header_contents(&header_columns)?;
        let schema = extend(schema, header_columns)?;
        ensure!(
            schema.columns().next().is_some(),
            at,
            "the columns are missing; list them after the name, as in (id INT, name STRING)"
        );

        let window = with.window()?;
        if schema.key.is_empty() {
            ensure!(
                create.kind == SourceKind::Stream,
                at,
                "a table needs a key; write PRIMARY KEY after the type of the column in the record's key"
            );
            ensure!(
                window.is_none(),
                at,
                "a windowed stream needs a key; write KEY after the type of the column in the record's key"
            );
        }

        let mut source = Source {
            name: create.name.text.clone(),
            kind: create.kind,
            topic: topic.text.clone(),
            timestamp: with.timestamp(&schema)?,
            partitions: self.choose_partitions(&topic.text, &with, self.default_partitions)?,
            schema,
            headers,
            key_codec,
            value_codec,
            window,
            sql: sql.into(),
            read_only: create.read_only,
            has_key_schema_id: key.has_id(),
            has_value_schema_id: value.has_id(),
        };

        self.check_name(create, &source)?;
        self.check_no_creator(&create.name)?;
        let create_topic = self.new_topic(&source, &with, None)?;
        self.register_source(&mut source, at)?;
        self.register(&source);
        Ok(Statement::CreateSource { source, create_topic })
    }

    pub(super) fn choose_partitions(&self, topic: &str, with: &With, default: Option<u32>) -> Result<u32> {
        let at = with.place_of("KAFKA_TOPIC");
        ensure!(
            is_legal_name(topic, 249),
            at,
            "`{topic}` is not a valid topic name; use 1 to 249 letters, digits, `.`, `_` and `-`"
        );
        let wanted = with.number("PARTITIONS", 1..=PARTITIONS_MAX)?.map(|count| count as u32);
        match (self.partitions(topic, at, "add PARTITIONS=1 to WITH (...) to create it"), wanted) {
            (Ok(count), Some(wanted)) if count != wanted => bail!(
                with.place_of("PARTITIONS"),
                "the topic `{topic}` already exists with a partition count of {count}; remove PARTITIONS"
            ),
            (existing, _) => existing.or_else(|missing| wanted.or(default).ok_or(missing)),
        }
    }

    /// Describes a source's topic, unless it exists.
    pub(super) fn new_topic(
        &self,
        source: &Source,
        with: &With,
        retention_ms: Option<i64>,
    ) -> Result<Option<StatementTopic>> {
        let policy = with.get("CLEANUP_POLICY").map_or(
            match (source.kind, source.window) {
                (SourceKind::Stream, _) => "delete",
                (SourceKind::Table, None) => "compact",
                (SourceKind::Table, Some(_)) => "compact,delete",
            },
            |policy| &policy.text,
        );
        let mut configs = vec![("cleanup.policy".to_owned(), policy.to_lowercase())];
        configs.extend(
            with.number("RETENTION_MS", -1..=i64::MAX)?
                .or(retention_ms)
                .map(|ms| ("retention.ms".into(), ms.to_string())),
        );
        let replicas = with.number("REPLICAS", 1..=i16::MAX.into())?.map(|count| count as u16);
        Ok((!self.topics.contains_key(&source.topic)).then(|| StatementTopic {
            name: source.topic.clone(),
            partitions: source.partitions,
            replicas,
            configs,
        }))
    }

    /// Checks that the name is free, or that the new source can replace the one that has it.
    pub(super) fn check_name(&self, create: &Create, new: &Source) -> Result<()> {
        let name = &new.name;
        let at = create.name.at;
        ensure!(
            is_legal_name(name, 128),
            at,
            "`{name}` is not a valid name; use up to 128 letters, digits, `.`, `_` and `-`"
        );

        let old = self.sources.get(name);
        let read_only = new.read_only || old.is_some_and(|old| old.read_only);
        ensure!(
            !(create.or_replace && read_only),
            at,
            "a SOURCE {} cannot be replaced; DROP it and create it again",
            new.kind
        );

        let Some(old) = old else { return Ok(()) };
        ensure!(
            create.or_replace,
            at,
            "the {} `{name}` already exists; DROP it first, or use CREATE OR REPLACE",
            old.kind
        );

        let fixed = |source: &Source| {
            (
                source.kind,
                source.topic.clone(),
                source.key_codec.clone(),
                source.value_codec.format(),
                source.window,
                source.timestamp.clone(),
            )
        };
        let extends = fixed(old) == fixed(new)
            && old.schema.key == new.schema.key
            && new.value_and_header_columns().0.starts_with(old.value_and_header_columns().0)
            && new.value_and_header_columns().1.starts_with(old.value_and_header_columns().1)
            && new.headers.starts_with(&old.headers);
        ensure!(
            extends,
            at,
            "a replacement of `{name}` can only add columns at the end; for other changes, create it under a new name"
        );
        Ok(())
    }

    pub(super) fn register(&mut self, source: &Source) {
        self.topics.insert(source.topic.clone(), source.partitions);
        self.sources.insert(source.name.clone(), source.clone());
    }

    pub(super) fn alter(
        &mut self,
        kind: SourceKind,
        name: &Name,
        columns: Vec<ColumnDefinition>,
    ) -> Result<Statement> {
        let mut source = self.find_of_kind(kind, name)?.clone();
        check_writable(&source, name.at)?;
        self.check_no_creator(name)?;
        ensure!(
            columns.iter().all(|column| !column.is_key && column.header.is_none()),
            name.at,
            "ALTER can only add value columns"
        );
        let wrapped = Codec::new(source.value_codec.format(), source.value_codec.ty().clone());
        ensure!(
            source.value_codec == wrapped,
            name.at,
            "the values of `{}` hold exactly one column",
            name.text
        );
        ensure!(
            !source.has_value_schema_id,
            name.at,
            "VALUE_SCHEMA_ID gives the columns of `{}`; create it again with another id",
            name.text
        );

        // The header columns stay last.
        let first_header = source.value_and_header_columns().0.len();
        source.schema = extend(source.schema, columns)?;
        source.schema.value[first_header..].rotate_left(source.headers.len());

        let text = |text: &str| Name { text: text.into(), at: name.at };
        let full_name = source.value_codec.subject().and_then(record_name);
        let kept = Vec::from_iter(
            full_name.map(|it| WithProperty { name: text("VALUE_SCHEMA_FULL_NAME"), value: text(it) }),
        );
        let with = With::new(&kept, COMMON, self, name.at)?;
        let codec =
            with.value_codec(source.value_and_header_columns().0, Some(source.value_codec.format()))?;
        source.value_codec = Part { with: &with, is_key: false, source: &source.name, topic: &source.topic }
            .with_own_schema(codec)?;
        self.sources.insert(source.name.clone(), source);
        Ok(Statement::Done(format!("Altered {}", name.text)))
    }

    pub(super) fn drop_source(
        &mut self,
        kind: SourceKind,
        name: &Name,
        delete_topic: bool,
    ) -> Result<Statement> {
        let source = self.find_of_kind(kind, name)?;
        let users = self.query_ids(&|query| {
            query.sources.contains(&name.text) || (query.sink.name == name.text && !query.creates_sink)
        });
        ensure!(
            users.is_empty(),
            name.at,
            "`{}` is in use; first TERMINATE {}",
            name.text,
            users.join(" and ")
        );

        let delete_topic = delete_topic.then(|| source.topic.clone());
        if let Some(topic) = &delete_topic {
            check_writable(source, name.at)?;
            if let Some(other) = self.sources().find(|other| other.topic == *topic && other.name != name.text)
            {
                bail!(
                    name.at,
                    "`{}` also uses the topic `{topic}`; DROP it first, or leave out DELETE TOPIC",
                    other.name
                );
            }
            self.delete_subjects(source, name.at)?;
            self.topics.remove(topic);
        }

        self.sources.remove(&name.text);
        let terminate =
            self.queries.extract_if(.., |query| query.sink.name == name.text).map(|query| query.id).collect();
        Ok(Statement::Drop { name: name.text.clone(), delete_topic, terminate })
    }

    fn find_of_kind(&self, kind: SourceKind, name: &Name) -> Result<&Source> {
        let source = self.find_source(name)?;
        ensure!(source.kind == kind, name.at, "`{}` is not a {kind}; write {}", name.text, source.kind);
        Ok(source)
    }

    fn check_no_creator(&self, name: &Name) -> Result<()> {
        ensure!(
            self.creator(&name.text).is_none(),
            name.at,
            "a query defines `{}`; change it with CREATE OR REPLACE ... AS SELECT",
            name.text
        );
        Ok(())
    }
}

pub(super) fn check_writable(source: &Source, at: usize) -> Result<()> {
    ensure!(!source.read_only, at, "`{}` is read-only; create it without SOURCE to change it", source.name);
    Ok(())
}

/// Tells whether a name can be, or be part of, the name of a topic.
pub(super) fn is_legal_name(name: &str, length_max: usize) -> bool {
    (1..=length_max).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

/// Returns the codec of a declared source's keys or values. Columns that the statement leaves to the registry are
/// added to `schema`.
fn declare(part: Part, schema: &mut Schema) -> Result<Codec> {
    let Part { with, is_key, .. } = part;
    let format =
        if is_key { with.format("KEY", None)?.unwrap_or(Format::Kafka) } else { with.value_format(None)? };

    let found = part.instead_of_columns(format, if is_key { &schema.key } else { &schema.value })?;
    if let Some(subject) = &found {
        let definition = |column| ColumnDefinition { column, is_key, header: None, at: with.at };
        let columns = part.columns(format, subject)?.into_iter().map(definition).collect();
        *schema = extend(std::mem::take(schema), columns).map_err(|mistake| {
            Mistake::new(
                mistake.at,
                format!("in the schema of `{}`, {}, or list the columns", subject.name, mistake.message),
            )
        })?;
    }

    let codec =
        if is_key { with.key_codec(&schema.key, None) } else { with.value_codec(&schema.value, None) }?;
    match found {
        Some(subject) => Ok(codec.with_subject(subject)),
        None => part.with_own_schema(codec),
    }
}

fn header_contents(columns: &[ColumnDefinition]) -> Result<Vec<HeaderColumn>> {
    let mut contents = Vec::new();
    for ColumnDefinition { column, header, at, .. } in columns {
        header.iter().try_for_each(|header| header.check(column, &contents, *at))?;
        contents.extend(header.clone());
    }
    Ok(contents)
}

fn extend(mut schema: Schema, columns: Vec<ColumnDefinition>) -> Result<Schema> {
    for ColumnDefinition { column, is_key, at, .. } in columns {
        let name = &column.name;
        ensure!(
            schema.columns().count() < COLUMNS_MAX,
            at,
            "there are more than {COLUMNS_MAX} columns; leave some out"
        );
        ensure!(system_slot(name).is_none(), at, "`{name}` is a system column; remove it or rename it");
        ensure!(
            schema.columns().all(|known| known.name != *name),
            at,
            "there are two columns named `{name}`; rename one"
        );
        if is_key {
            check_key_type(&column.ty, at)?;
        }
        if is_key { &mut schema.key } else { &mut schema.value }.push(column);
    }
    Ok(schema)
}
