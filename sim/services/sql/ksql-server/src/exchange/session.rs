//! A request's own copy of the catalog, with its properties and variables.

use std::task::{Poll, ready};

use trial_client::consumer::ResetPolicy;
use trial_node::Time;
use trial_sql_compiler::{
    Catalog, Outline, SchemaAnswer, SchemaRequest, SourceKind, SqlError, Statement, StatementText,
};
use trial_sql_executor::{ExecError, LogEnd, sets_offset_reset};
use trial_streams_runtime::Settings;

use crate::PATIENCE;
use crate::api::{ApiError, Arguments};
use crate::node::Engine;

/// Parts of the names of properties that say who and where the server is. Some have secrets as values, which must not
/// reach the command topic.
const FIXED: [&str; 9] = [
    "sasl.",
    "ssl.",
    "security.protocol",
    "password",
    "secret",
    "basic.auth.",
    "bearer.auth.",
    "bootstrap.servers",
    "ksql.service.id",
];
const ADD_REGISTRY: &str = "start Trial with --registry or --all, or add [registry] to its scenario";

#[derive(Clone, Debug)]
pub(super) struct Session {
    pub catalog: Catalog,
    /// The number of commands that the catalog reflects.
    pub sequence: u64,
    /// The registry's answers since [`Session::prepare`].
    pub schemas: Vec<(SchemaRequest, SchemaAnswer)>,
    /// The open question to the registry, and its deadline.
    asked: Option<(SchemaRequest, Time)>,
}

impl Session {
    pub fn new(engine: &Engine, arguments: &Arguments) -> Result<Session, ApiError> {
        let mut properties = arguments.properties()?;
        let own = Vec::from_iter(properties.keys().map(|name| Settings::standard_name(name)));
        let defaults = engine.defaults.clone().into_iter();
        properties.extend(defaults.filter(|(name, _)| !own.contains(&Settings::standard_name(name))));

        let mut catalog = engine.commands.catalog().clone();
        catalog.set_session(properties, arguments.variables()?).map_err(ApiError::Property)?;
        check_properties(engine, &catalog)?;
        Ok(Session { catalog, sequence: engine.commands.next_sequence(), schemas: Vec::new(), asked: None })
    }

    /// Catches up with the server's definitions, topics and clock, for the next statement.
    pub fn prepare(&mut self, engine: &mut Engine) {
        if self.sequence != engine.commands.next_sequence() {
            self.catalog.redefine(engine.commands.catalog());
            self.sequence = engine.commands.next_sequence();
        }
        self.catalog.set_topics(engine.executor.cluster.partition_counts());
        self.catalog.set_clock(engine.now().wall_ms);
        self.catalog.set_statement_number(engine.next_statement());
        self.schemas.clear();
    }

    pub fn execute(&mut self, engine: &mut Engine, sql: &str) -> Poll<Result<Statement, ApiError>> {
        self.with_registry(engine, |catalog| catalog.execute(&statement(sql)))
    }

    /// Repeats `attempt` until the registry has told it all that it asks for.
    pub fn with_registry<T>(
        &mut self,
        engine: &mut Engine,
        mut attempt: impl FnMut(&mut Catalog) -> Result<T, SqlError>,
    ) -> Poll<Result<T, ApiError>> {
        loop {
            if let Some((request, deadline)) = self.asked.clone() {
                let result = ready!(engine.executor.ask_registry(&request, deadline));
                self.asked = None;

                let action = "ask the schema registry".to_owned();
                let answer = match result.map_err(|why| ExecError::Failed { action, why })? {
                    SchemaAnswer::NoRegistry(_) => SchemaAnswer::NoRegistry(ADD_REGISTRY.to_owned()),
                    other => other,
                };
                self.catalog.answer(request.clone(), answer.clone());
                self.schemas.push((request, answer));
            }

            match attempt(&mut self.catalog) {
                Err(SqlError { request: Some(request), .. }) => {
                    // An answer that is there already was left by a client that has gone, and may be old.
                    engine.executor.registry.take_answer(&request);
                    self.asked = Some((*request, engine.now().mono + PATIENCE));
                }
                result => return Poll::Ready(result.map_err(ApiError::from)),
            }
        }
    }

    /// Says where a new query starts to read a topic. By default, as in ksqlDB, it reads a table from its start and
    /// only the new records of a stream.
    pub fn start_of(&self, settings: &Settings, sources: &[String], topic: &str) -> LogEnd {
        let reads_all = if sets_offset_reset(&self.catalog) {
            settings.consumer.reset_policy != ResetPolicy::Latest
        } else {
            let mut sources = sources.iter().filter_map(|name| self.catalog.source(name));
            sources.any(|source| source.topic == topic && source.kind == SourceKind::Table)
        };
        if reads_all { LogEnd::Earliest } else { LogEnd::Latest }
    }
}

/// Returns the only statement of a text that [`trial_sql_compiler::split`] has cut out.
pub(super) fn statement(sql: &str) -> StatementText<'_> {
    trial_sql_compiler::split(sql).pop().expect("the text is a statement")
}

pub(super) fn outline(catalog: &Catalog, sql: &str) -> Result<Outline, ApiError> {
    let mut words = sql.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty());
    if ["RUN", "SCRIPT"]
        .iter()
        .all(|expected| words.next().is_some_and(|word| word.eq_ignore_ascii_case(expected)))
    {
        return Err(ApiError::RunScript);
    }

    // The parser stops at the first semicolon.
    let statement = statement(sql);
    if trial_sql_compiler::split(&catalog.expand(&statement)).len() > 1 {
        return Err(ApiError::StatementInVariable);
    }
    Ok(catalog.outline(&statement)?)
}

/// Returns the settings that a catalog's properties make, unless one is wrong or is not a request's to set.
pub(super) fn check_properties(engine: &Engine, catalog: &Catalog) -> Result<Settings, ApiError> {
    for (name, value) in catalog.properties() {
        check_not_fixed(name)?;
        if value.split_once("://").is_some_and(|(_, rest)| rest.contains('@')) {
            return Err(ApiError::Property(format!(
                "{name}: remove the login from the URL, or it would be stored"
            )));
        }
    }
    Ok(engine.queries.settings(&engine.executor, catalog.properties())?)
}

pub(crate) fn check_not_fixed(name: &str) -> Result<(), ApiError> {
    let standard = Settings::standard_name(name);
    if FIXED.iter().any(|part| standard.contains(part)) {
        Err(ApiError::FixedProperty(standard))
    } else {
        Ok(())
    }
}

/// Keeps statements from writing to or deleting the topics that the cluster and its services live on.
pub(super) fn check_writable(topic: &str) -> Result<(), ApiError> {
    let is_internal = topic.starts_with("__") || topic.starts_with("_confluent") || topic == "_schemas";
    if is_internal { Err(ApiError::ReadOnlyTopic(topic.to_owned())) } else { Ok(()) }
}
