//! Executes statements.
//!
//! If a single record keeps a statement busy, a script ends 1 s after Ctrl-C (5 s on a real cluster, without cleaning
//! up), and a prompt on a second Ctrl-C. If the registry is down, a statement gives up after 20 s, and a `SELECT` after
//! 60 s.
//!
//! A persistent query has one instance. A pull query sorts a table by key, and a push query shows a deleted row as
//! `<TOMBSTONE of KEY>`. `PRINT` decodes records that name a registered schema. It takes the type of other binary keys
//! and values from a stream or table on the topic, or guesses it. `RUN SCRIPT 'file'`, `HELP` and `EXIT` work as in
//! ksqlDB's CLI.
//!
//! A script that turns to inserting into another topic first waits for the queries. After 5 s, a `SELECT` stops waiting
//! for an open transaction and warns. A `SELECT` has no group, cache or commits, so of the runtime's settings only
//! `auto.offset.reset` and `deserialization.exception.handler` apply to it.

mod directive;
mod persistent;
mod scan;
mod select;
mod served;
mod settings;
mod testing;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use trial_node::{Span, Time};
use trial_sorted::{SortedMap, SortedSet};
use trial_sql_compiler::{Catalog, Insert, SqlError, Statement, StatementText};
use trial_streams_operators::Plan;

use crate::Backend;
use crate::link::Link;
use crate::output::ResultWriter;
use crate::{OutputFormat, PromptError, Terminal};
pub use directive::is_complete;
use directive::{Directive, HELP};
pub use testing::ReadOffsets;

/// The settings of a [`SqlSession`].
pub struct PromptOptions {
    /// The destination of results and warnings.
    pub terminal: Box<dyn Terminal>,
    /// The layout of results.
    pub format: OutputFormat,
    /// Returns the text of a file, or the reason why not.
    pub read_script: fn(&str) -> Result<String, String>,
    /// Ends the running statement when set. The session clears it.
    pub interrupt: Arc<AtomicBool>,
    /// True if somebody is there to interrupt a push query.
    pub is_attended: bool,
    /// Ends a push query or PRINT that has had no input for this long.
    pub idle: Option<Span>,
    /// Ends a push query or PRINT after this long.
    pub duration: Option<Span>,
    /// The seed of a simulation. On a real cluster it must be unique, since it names the session's groups.
    pub seed: u64,
}

/// The caller's next move after a script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterScript {
    /// Go on reading statements.
    Continue,
    /// The script said EXIT.
    Exit,
}

/// A catalog of streams and tables, with the queries that run on them. [`SqlSession::close`] cleans up after it.
pub struct SqlSession {
    link: Link,
    output: ResultWriter,
    catalog: Catalog,
    /// The plans of the persistent queries by id, the scenario's included.
    plans: SortedMap<String, Plan>,
    /// The queries whose skipped records the user has been told about.
    reported: SortedSet<String>,
    /// The same for results that could not be computed.
    reported_failures: SortedSet<String>,
    /// The topic of the previous statement, if that was an INSERT.
    inserting_into: Option<String>,
    read_script: fn(&str) -> Result<String, String>,
    /// The number of script files that are running.
    script_depth: usize,
    /// True once the first statement has looked for a command topic.
    has_begun: bool,
    is_attended: bool,
    idle: Option<Span>,
    duration: Option<Span>,
    /// Set in the session of a test.
    test: Option<testing::TestMode>,
}

impl SqlSession {
    /// Opens a session on a simulated scenario, and runs that up to `at`, by default the end of its load and faults.
    ///
    /// # Errors
    /// If the scenario cannot run.
    pub fn after_scenario(
        cluster: Box<dyn Backend>,
        catalog: Catalog,
        at: Option<Span>,
        options: PromptOptions,
    ) -> Result<SqlSession, PromptError> {
        let mut session = SqlSession::new(cluster, catalog, options);
        match session.run_scenario(at) {
            Err(error) if error.is_out_of_memory() => {
                let reached = session.link.now();
                Err(error.at(format!("the scenario ran until {reached}, so an earlier --at would fit")))
            }
            result => result.map(|()| session),
        }
    }

    fn run_scenario(&mut self, at: Option<Span>) -> Result<(), PromptError> {
        while at.is_none() && !self.link.backend.is_load_over() {
            self.link.step(Time::MAX)?;
        }
        self.link.run_until(Time::ZERO + at.unwrap_or_default())
    }

    /// Opens a session that knows the streams and tables of `catalog`.
    pub fn new(cluster: Box<dyn Backend>, catalog: Catalog, options: PromptOptions) -> SqlSession {
        let PromptOptions { terminal, format, read_script, interrupt, is_attended, idle, duration, .. } =
            options;
        SqlSession {
            link: Link { backend: cluster, interrupt, is_closing: false },
            output: ResultWriter::new(format, terminal),
            plans: catalog.queries().map(|query| (query.id.clone(), Plan::clone(&query.plan))).collect(),
            catalog,
            reported: SortedSet::new(),
            reported_failures: SortedSet::new(),
            inserting_into: None,
            read_script,
            script_depth: 0,
            has_begun: false,
            is_attended,
            idle,
            duration,
            test: None,
        }
    }

    /// Executes statements up to the first that fails. Errors count lines as if `lines_before` preceded `script`.
    ///
    /// # Errors
    /// That statement's failure.
    pub fn run(&mut self, script: &str, lines_before: usize) -> Result<AfterScript, PromptError> {
        for statement in trial_sql_compiler::split(script) {
            let result = self.execute(&statement);
            self.warn_of_skipped_records();
            match result {
                Ok(AfterScript::Continue) => {}
                Ok(AfterScript::Exit) | Err(PromptError::Interrupted) => return result,
                Err(PromptError::Sql(mut error)) => {
                    error.line += lines_before;
                    return Err(error.into());
                }
                Err(error) => return Err(error.at(format!("line {}", lines_before + statement.line()))),
            }
        }
        Ok(AfterScript::Continue)
    }

    /// Returns the virtual time of a simulated cluster.
    pub fn simulated_time(&self) -> Option<Time> {
        self.link.backend.is_simulated().then(|| self.link.now())
    }

    /// Lets the persistent queries run. On a real cluster, call this while waiting for input.
    ///
    /// # Errors
    /// [`PromptError::Interrupted`], or a failure of the engine.
    pub fn wait(&mut self, span: Span) -> Result<(), PromptError> {
        self.link.run_until(self.link.now() + span)
    }

    /// Waits until the session's queries have processed what their topics hold now.
    ///
    /// # Errors
    /// If one of them has failed or is stuck.
    pub fn catch_up(&mut self) -> Result<(), PromptError> {
        let result = self.settle(&self.own_queries());
        self.warn_of_skipped_records();
        result
    }

    /// Stops the session's queries, and deletes their groups and internal topics. Their output stays.
    ///
    /// # Errors
    /// If something is left behind.
    pub fn close(mut self) -> Result<(), PromptError> {
        if self.simulated_time().is_some() {
            return Ok(());
        }

        self.link.is_closing = true;
        let terminated = self.terminate(&self.own_queries());
        self.link.backend.clean_up().and(terminated)
    }

    fn execute(&mut self, text: &StatementText<'_>) -> Result<AfterScript, PromptError> {
        match Directive::parse(text.text())? {
            Some(Directive::Exit) => return Ok(AfterScript::Exit),
            Some(Directive::Help) => self.output.say(HELP),
            Some(Directive::Wait(span)) => self.wait(span)?,
            Some(Directive::RunScript(file)) => return self.run_script(&file),
            None => self.execute_sql(text)?,
        }
        Ok(AfterScript::Continue)
    }

    fn execute_sql(&mut self, text: &StatementText<'_>) -> Result<(), PromptError> {
        let previous = self.inserting_into.take();
        // A run of INSERTs need not ask for all topics each time.
        if previous.is_none() || !text.text().get(..6).is_some_and(|word| word.eq_ignore_ascii_case("INSERT"))
        {
            self.link.list_topics()?;
            if !self.has_begun {
                self.adopt_served_definitions()?;
                self.has_begun = true;
            }
            self.catalog.set_topics(self.link.cluster().partition_counts());
        }
        self.catalog.set_clock(self.link.backend.now().wall_ms);
        self.prepare_test_catalog();

        let before = self.catalog.clone();
        let result = self.compile(text).and_then(|statement| self.apply(statement, previous));
        result.inspect_err(|_| self.roll_back(before))
    }

    /// Executes a statement in the catalog, with the registry's answers to its requests.
    fn compile(&mut self, text: &StatementText<'_>) -> Result<Statement, PromptError> {
        loop {
            match self.catalog.execute(text) {
                Err(SqlError { request: Some(request), .. }) => {
                    let answer = self.link.ask_registry(&request)?;
                    self.catalog.answer(*request, answer);
                }
                result => return Ok(result?),
            }
        }
    }

    /// Restores the catalog after a failed statement, except for the queries that it has already stopped.
    fn roll_back(&mut self, before: Catalog) {
        self.catalog = before;
        self.catalog.retain_queries(|query| self.plans.contains_key(&query.id));
    }

    fn apply(&mut self, statement: Statement, inserted_into: Option<String>) -> Result<(), PromptError> {
        match statement {
            Statement::CreateSource { source, create_topic } => {
                let create_topic = create_topic.map(|topic| self.topic_under_test(topic));
                create_topic.map_or(Ok(()), |topic| self.create_topic(&topic))?;
                self.output
                    .say(&format!("Created {} {} on the topic {}", source.kind, source.name, source.topic));
            }
            Statement::Persistent { query, create_topic, replaces } => {
                self.start(&query, create_topic, replaces)?
            }
            Statement::Push(query) => self.push(&query)?,
            Statement::Pull(query) => self.pull(&query)?,
            Statement::Insert(insert) => self.insert(insert, inserted_into)?,
            Statement::Print(print) => self.print(print)?,
            Statement::Show(listing) => self.output.listing(listing),
            Statement::Describe { columns, details } => {
                for (name, value) in &details {
                    self.output.say(&format!("{name:<20} : {value}"));
                }
                self.output.listing(columns);
            }
            Statement::Explain { columns, plan, .. } => {
                self.output.listing(columns);
                self.output.say(&plan.describe());
            }
            Statement::Set { name, value } => self.set(&name, value)?,
            Statement::Drop { name, delete_topic, terminate } => {
                self.finish(&terminate)?;
                self.link.delete_topics(Vec::from_iter(delete_topic.clone()))?;
                let topic =
                    delete_topic.map_or(String::new(), |topic| format!(" and deleted the topic {topic}"));
                self.output.say(&format!("Dropped {name}{topic}"));
            }
            Statement::Terminate(ids) => self.finish(&ids)?,
            Statement::Done(message) => self.output.say(&message),
        }
        Ok(())
    }

    /// Writes a row. Joins first take in the rows of other topics, so that they do not race.
    fn insert(&mut self, insert: Insert, inserted_into: Option<String>) -> Result<(), PromptError> {
        if inserted_into.as_ref() != Some(&insert.topic) {
            let joins = self.own_queries().into_iter().filter(|id| self.plans[id].input_topics().len() > 1);
            Vec::from_iter(joins).iter().try_for_each(|id| self.settle_unless_failed(id))?;
        }
        self.inserting_into = Some(insert.topic.clone());
        let insert = self.insert_under_test(insert);
        self.link.insert(insert)
    }
}
