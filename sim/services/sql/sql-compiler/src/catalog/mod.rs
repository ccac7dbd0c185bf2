//! The streams, tables and queries that statements have defined.

mod assertion;
mod caveats;
mod formats;
mod headers;
mod insert;
mod json_rows;
mod listings;
mod outline;
mod properties;
mod queries;
mod schemas;
mod session_settings;
mod shapes;
mod sharing;
mod sources;
mod subjects;

use trial_sorted::SortedMap;
use trial_streams_operators::Type;

use crate::error::{Mistake, Result, bail, ensure, suggestion};
use crate::expr::{Expr, Op};
use crate::functions::AggregateKind;
use crate::syntax::{self, Name, ParsedStatement};
use crate::{Query, SchemaAnswer, SchemaRequest, Source, SqlError, Statement, StatementText, split};
pub use assertion::{Assertion, ExpectedRow};
pub use formats::internal_key_codec;
pub use headers::HeaderColumn;
pub use outline::Outline;
pub use properties::{TimestampColumn, is_with_property};

/// Compiles statements and remembers what they define.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    topics: SortedMap<String, u32>,
    sources: SortedMap<String, Source>,
    queries: Vec<Query>,
    types: SortedMap<String, Type>,
    properties: SortedMap<String, String>,
    /// Settings of the compiler that override `properties`.
    fixed_properties: SortedMap<String, String>,
    variables: SortedMap<String, String>,
    service_id: Option<String>,
    default_partitions: Option<u32>,
    clock_ms: i64,
    queries_created: u64,
    statements_executed: i64,
    /// The registry's answers for the statement that is being executed.
    answers: Vec<(SchemaRequest, SchemaAnswer)>,
    /// True in the copy on which `EXPLAIN` runs a statement, which must register nothing.
    is_explaining: bool,
}

impl Catalog {
    /// Replaces the known topics and their partition counts.
    pub fn set_topics(&mut self, topics: impl IntoIterator<Item = (String, u32)>) {
        self.topics = topics.into_iter().collect();
    }

    /// Sets ksqlDB's `ksql.service.id`, which is part of each application id. The default is `default_`.
    pub fn set_service_id(&mut self, id: impl Into<String>) {
        self.service_id = Some(id.into());
    }

    /// Lets a declaration without `PARTITIONS` create its topic.
    pub fn set_default_partitions(&mut self, count: u32) {
        self.default_partitions = Some(count);
    }

    /// Sets the time that `UNIX_TIMESTAMP()` has in `INSERT ... VALUES`.
    pub fn set_clock(&mut self, epoch_ms: i64) {
        self.clock_ms = epoch_ms;
    }

    /// Compiles a statement and records what it defines, new topics included. An error changes nothing.
    ///
    /// A statement that needs a schema registry first fails with each [`SqlError::request`].
    pub fn execute(&mut self, statement: &StatementText) -> std::result::Result<Statement, SqlError> {
        let sql = statement.expand(&self.variables);
        let result = syntax::parse(&sql, &self.types).and_then(|command| self.run(command, &sql));
        if !result.as_ref().is_err_and(|mistake| mistake.request.is_some()) {
            self.answers.clear();
        }
        result.inspect(|_| self.statements_executed += 1).map_err(|mistake| statement.locate(&sql, mistake))
    }

    /// Executes a statement, and lets `registry` answer its requests.
    pub fn execute_with(
        &mut self,
        statement: &StatementText,
        mut registry: impl FnMut(&SchemaRequest) -> SchemaAnswer,
    ) -> std::result::Result<Statement, SqlError> {
        loop {
            match self.execute(statement) {
                Err(SqlError { request: Some(request), .. }) => {
                    let answer = registry(&request);
                    self.answer(*request, answer);
                }
                result => return result,
            }
        }
    }

    /// Executes each statement of a script, up to the first error.
    pub fn execute_script(&mut self, script: &str) -> std::result::Result<Vec<Statement>, SqlError> {
        split(script).iter().map(|statement| self.execute(statement)).collect()
    }

    /// Adds another catalog's sources, queries and types. Names that are taken keep their meaning.
    /// A query whose id is taken gets a suffix.
    pub fn adopt(&mut self, other: &Catalog) {
        for query in other.queries() {
            if !self.sources.contains_key(&query.sink.name) {
                let is_taken = self.queries().any(|own| own.id == query.id);
                let id = if is_taken { self.next_id(&query.id) } else { query.id.clone() };
                self.queries.push(Query { id, ..query.clone() });
            }
        }
        fill(&mut self.sources, &other.sources);
        fill(&mut self.topics, &other.topics);
        fill(&mut self.types, &other.types);
    }

    /// Finds a stream or table by its exact name.
    pub fn source(&self, name: &str) -> Option<&Source> {
        self.sources.get(name)
    }

    /// Iterates over the streams and tables, by name.
    pub fn sources(&self) -> impl Iterator<Item = &Source> {
        self.sources.values()
    }

    /// Iterates over the persistent queries, the oldest first.
    pub fn queries(&self) -> impl Iterator<Item = &Query> {
        self.queries.iter()
    }

    /// Forgets the queries that have ended without a statement.
    pub fn retain_queries(&mut self, is_running: impl FnMut(&Query) -> bool) {
        self.queries.retain(is_running);
    }

    /// Returns the properties from `SET`.
    pub fn properties(&self) -> &SortedMap<String, String> {
        &self.properties
    }

    fn run(&mut self, command: ParsedStatement, sql: &str) -> Result<Statement> {
        match command {
            ParsedStatement::Create(create, _) | ParsedStatement::CreateAs(create, _)
                if create.if_not_exists && self.sources.contains_key(&create.name.text) =>
            {
                Ok(Statement::Done(format!("{} already exists", create.name.text)))
            }
            ParsedStatement::Create(create, columns) => self.create_source(&create, columns, sql),
            ParsedStatement::CreateAs(create, select) => self.create_as(&create, &select, sql),

            ParsedStatement::InsertSelect { sink, properties, select } => {
                self.insert_select(&sink, &properties, &select, sql)
            }
            ParsedStatement::InsertValues { sink, columns, values } => {
                self.insert_values(&sink, columns, &values)
            }
            ParsedStatement::Select(select) => self.select(&select),

            ParsedStatement::Alter { kind, name, columns } => self.alter(kind, &name, columns),
            ParsedStatement::Drop { name, if_exists: true, .. } if !self.sources.contains_key(&name.text) => {
                Ok(Statement::Done(format!("{} does not exist", name.text)))
            }
            ParsedStatement::Drop { kind, name, delete_topic, .. } => {
                self.drop_source(kind, &name, delete_topic)
            }
            ParsedStatement::Terminate(id) => self.terminate(id.as_ref()),

            ParsedStatement::CreateType { name, ty, if_not_exists } => {
                self.create_type(name, ty, if_not_exists)
            }
            ParsedStatement::DropType { name, if_exists } => match self.types.remove(&name.text) {
                None if !if_exists => Err(Mistake::unknown(name.at, "type", &name.text, &names(&self.types))),
                _ => Ok(Statement::Done(format!("Dropped the type {}", name.text))),
            },
            ParsedStatement::Set(name, value) => self.set(name, value),
            ParsedStatement::Define(name, value) => {
                let message = format!("{} {name}", if value.is_some() { "Defined" } else { "Removed" });
                assign(&mut self.variables, &name.to_uppercase(), value);
                Ok(Statement::Done(message))
            }

            ParsedStatement::Show(subject) => Ok(Statement::Show(self.show(subject))),
            ParsedStatement::Describe { name, extended } => self.describe(&name, extended),
            ParsedStatement::DescribeFunction(name) => listings::describe_function(&name),
            ParsedStatement::Explain(command) => self.explain(*command, sql),
            ParsedStatement::ExplainQuery(id) => self.find_query(&id).map(listings::explain_query),
            ParsedStatement::Print { print, at } => self
                .partitions(&print.topic, at, "SHOW TOPICS lists those that do")
                .map(|_| Statement::Print(print)),
        }
    }

    fn create_type(&mut self, name: Name, ty: Type, if_not_exists: bool) -> Result<Statement> {
        ensure!(
            if_not_exists || !self.types.contains_key(&name.text),
            name.at,
            "the type `{}` already exists; DROP TYPE it first",
            name.text
        );
        let ty = self.types.entry(name.text.clone()).or_insert(ty);
        Ok(Statement::Done(format!("{} is {ty}", name.text)))
    }

    fn find_source(&self, name: &Name) -> Result<&Source> {
        let topic = || self.topics.keys().find(|topic| topic.eq_ignore_ascii_case(&name.text));
        match self.sources.get(&name.text) {
            Some(source) => Ok(source),
            None => match topic().filter(|topic| self.sources().all(|source| source.topic != **topic)) {
                Some(topic) => bail!(
                    name.at,
                    "`{topic}` is a topic, not a stream or table; declare its columns with CREATE STREAM {} (...) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON');",
                    name.text
                ),
                None => Err(Mistake::unknown(name.at, "stream or table", &name.text, &names(&self.sources))),
            },
        }
    }

    /// Returns a source with the partition count that its topic has now.
    pub(crate) fn live_source(&self, name: &Name) -> Result<Source> {
        let source = self.find_source(name)?;
        Ok(Source {
            partitions: self.partitions(&source.topic, name.at, "create it again")?,
            ..source.clone()
        })
    }

    fn partitions(&self, topic: &str, at: usize, fix: &str) -> Result<u32> {
        self.topics.get(topic).copied().ok_or_else(|| {
            let near = suggestion(topic, &names(&self.topics))
                .map(|near| format!("did you mean `{near}`? If not, "));
            Mistake::new(at, format!("the topic `{topic}` does not exist; {}{fix}", near.unwrap_or_default()))
        })
    }

    /// Applies the properties that limit `COLLECT_LIST` and `COLLECT_SET`.
    pub(crate) fn limit_collections(&self, expr: &mut Expr) {
        let Op::Aggregate(aggregate) = &mut expr.op else {
            for arg in &mut expr.args {
                self.limit_collections(arg);
            }
            return;
        };
        let property = match aggregate.kind {
            AggregateKind::CollectList => "ksql.functions.collect.list.limit",
            AggregateKind::CollectSet => "ksql.functions.collect.set.limit",
            _ => return,
        };
        aggregate.limit = self.setting(property).and_then(|limit| limit.parse().ok());
    }
}

fn names<T>(map: &SortedMap<String, T>) -> Vec<&str> {
    map.keys().map(String::as_str).collect()
}

fn fill<T: Clone>(map: &mut SortedMap<String, T>, from: &SortedMap<String, T>) {
    for (name, value) in from {
        map.entry(name.clone()).or_insert_with(|| value.clone());
    }
}

fn assign(map: &mut SortedMap<String, String>, name: &str, value: Option<String>) {
    map.remove(name);
    map.extend(value.map(|value| (name.into(), value)));
}
