//! Compiles the SQL of a `[[query]]`.
//!
//! Each `[[query]]` has its own streams and tables. Workloads and faults can name the topics that it creates, and the
//! group of each persistent query, such as `_confluent-ksql-query_query_CTAS_VISITS_0`. `INSERT ... VALUES` writes at
//! the start of the run. Random faults spare the producers of structured records, so that the input stays the same.
//!
//! With `[registry]`, a `CREATE` without columns takes them from the first schema of the topic's workload, or from an
//! earlier statement. `KEY_SCHEMA_ID` and `VALUE_SCHEMA_ID` are refused, because no ids exist before the run.

use trial_node::OpenError;
use trial_node::config::{Value, properties};
use trial_service_api::{Problem, ScenarioTopic, ScenarioView, Spanned};
use trial_sorted::SortedMap;
use trial_sql_compiler::{Catalog, Caveat, Statement};
use trial_streams_operators::{COMPILER_SETTINGS, Plan};

use super::subjects::PlannedSubjects;
use super::{Application, QueryEntry};
use crate::Settings;

const NOTHING_TO_RUN: &str =
    "nothing to run; add CREATE STREAM ... AS SELECT or CREATE TABLE ... AS SELECT to `sql`";
const NOT_PERSISTENT: &str =
    "nobody would see this query's rows; put CREATE STREAM name AS or CREATE TABLE name AS before it";
const INTERACTIVE: &str = "this statement only works in `trial sql`; remove it";

/// Fills in the entry's program, and adds the topics that its statements create to `topics`.
pub(super) fn compile(
    entry: &mut Spanned<QueryEntry>,
    scenario: &dyn ScenarioView,
    topics: &mut Vec<ScenarioTopic>,
    subjects: &mut PlannedSubjects,
) -> Result<(), Problem> {
    let compiler = Compiler {
        scenario,
        topics,
        subjects,
        from: entry.span().start,
        entry: entry.get_mut(),
        catalog: Catalog::default(),
        unused_settings: Vec::new(),
    };
    compiler.run()
}

struct Compiler<'a> {
    scenario: &'a dyn ScenarioView,
    topics: &'a mut Vec<ScenarioTopic>,
    subjects: &'a mut PlannedSubjects,
    /// The entry's offset in the file.
    from: usize,
    entry: &'a mut QueryEntry,
    catalog: Catalog,
    /// The names from the `SET` statements since the last query.
    unused_settings: Vec<String>,
}

impl Compiler<'_> {
    fn run(mut self) -> Result<(), Problem> {
        self.catalog.set_service_id(format!("{}_", self.entry.name));
        self.catalog.set_clock(self.scenario.wall_start_ms());
        self.catalog.set_topics(
            self.topics.iter().map(|topic| (topic.name.clone(), topic.partitions)).collect::<Vec<_>>(),
        );
        for (name, value) in properties(&self.entry.config) {
            let fixed = self.catalog.fix_setting(&name, &value);
            fixed.map_err(|why| Problem {
                from: self.from,
                what: format!("config {name}: {why}"),
                key: name,
            })?;
        }

        for text in trial_sql_compiler::split(&self.entry.sql.text.clone()) {
            let statement =
                self.catalog.execute_with(&text, |request| self.subjects.answer(request, self.scenario));
            let statement = statement
                .map_err(|it| self.at_line(it.line, &format!("{}\n{}", it.message, it.excerpt())))?;
            self.add(statement, text.line())?;
        }
        for name in std::mem::take(&mut self.unused_settings) {
            Settings::check_name(&name).map_err(|error| self.setting_error(&error))?;
            self.note(&format!("SET '{name}' has no effect, since no query follows it"));
        }

        self.entry.program.catalog = std::mem::take(&mut self.catalog);
        if self.entry.program.applications.is_empty() { Err(self.at_line(0, NOTHING_TO_RUN)) } else { Ok(()) }
    }

    fn add(&mut self, statement: Statement, line: usize) -> Result<(), Problem> {
        match statement {
            Statement::CreateSource { create_topic, .. } => self.create(create_topic),
            Statement::Persistent { query, create_topic, replaces: None } => {
                self.create(create_topic);
                let settings = self.settings(&query.plan, line)?;
                self.unused_settings.clear();
                // A scenario's load keeps closing the windows of all partitions, unlike a few inserted rows.
                let has_load = self.scenario.has_workloads();
                match &query.caveat {
                    Some(Caveat::OpenWindows { .. }) if has_load => {}
                    Some(caveat) => self.note(&format!("{}: {caveat}", query.sink.name)),
                    None => {}
                }

                let application = Application {
                    adds_up: query.counts_repeats(settings.exactly_once),
                    id: query.id,
                    sql: query.sql,
                    plan: Plan::clone(&query.plan),
                    settings,
                    sink: query.sink,
                };
                self.entry.program.applications.push(application);
            }
            Statement::Pull(pull) => self.entry.program.pulls.push(pull),
            Statement::Insert(insert) => self.entry.program.rows.push(insert),
            Statement::Set { name, value: Some(value) } => self.note_setting(name, &value),
            Statement::Set { name, value: None } => {
                Settings::check_name(&name).map_err(|error| self.setting_error(&error))?
            }
            Statement::Done(_) => {}
            Statement::Push(_) => return Err(self.at_line(line, NOT_PERSISTENT)),
            _ => return Err(self.at_line(line, INTERACTIVE)),
        }
        Ok(())
    }

    fn note_setting(&mut self, name: String, value: &str) {
        let standard = Settings::standard_name(&name);
        match properties(&self.entry.config).get(&standard) {
            Some(given) if given != value => {
                self.note(&format!("SET '{name}' has no effect, since `config` overrides it"))
            }
            _ if COMPILER_SETTINGS.contains(&standard.as_str()) => {}
            _ => self.unused_settings.push(name),
        }
    }

    fn note(&mut self, text: &str) {
        self.entry.program.notes.push(format!("query {}: {text}", self.entry.name));
    }

    fn setting_error(&self, error: &OpenError) -> Problem {
        let key = if let OpenError::Config { key, .. } | OpenError::UnknownConfig { key, .. } = error {
            key.clone()
        } else {
            String::new()
        };
        Problem { from: self.from, key, what: error.to_string() }
    }

    /// The default for new topics: the brokers' if the file sets one, or else the highest among its topics.
    fn replication_factor(&self) -> u32 {
        let given =
            self.scenario.broker_config("default.replication.factor").and_then(|factor| factor.parse().ok());
        given
            .or(self.topics.iter().map(|topic| topic.replication_factor).max())
            .unwrap_or(3)
            .min(self.scenario.broker_count())
            .max(1)
    }

    fn create(&mut self, topic: Option<trial_sql_compiler::StatementTopic>) {
        let Some(trial_sql_compiler::StatementTopic { name, partitions, replicas, configs }) = topic else {
            return;
        };
        let replication_factor = replicas.map_or(self.replication_factor(), u32::from);
        let config = configs.into_iter().map(|(name, value)| (name, Value::Text(value))).collect();
        self.topics.push(ScenarioTopic { name, partitions, replication_factor, config });
    }

    /// Returns the settings for a plan, if it can run on the scenario's topics.
    fn settings(&self, plan: &Plan, line: usize) -> Result<Settings, Problem> {
        let partitions = |name: &str| Some(self.topics.iter().find(|topic| topic.name == name)?.partitions);
        plan.partition_counts(partitions).map_err(|error| self.at_line(line, &error.to_string()))?;
        Settings::from_properties(&self.properties()).map_err(|error| self.setting_error(&error))
    }

    fn properties(&self) -> SortedMap<String, String> {
        let mut all = self.scenario.login(self.entry.user.as_deref());
        let replicas = match self.scenario.has_promise() {
            true => self.scenario.broker_limit("default.replication.factor"),
            false => self.replication_factor().into(),
        };
        all.insert("replication.factor".to_owned(), replicas.to_string());
        let set = self
            .catalog
            .properties()
            .iter()
            .map(|(name, value)| (Settings::standard_name(name), value.clone()));
        all.extend(set);
        all.extend(properties(&self.entry.config));
        all
    }

    /// Places an error on a line of the script, by finding its lines in the file one after the other.
    fn at_line(&self, line: usize, what: &str) -> Problem {
        if let Some(path) = &self.entry.sql.path {
            let line = if line > 0 { format!(":{line}") } else { String::new() };
            return Problem::new(self.from, "sql", format!("{path}{line}: {what}"));
        }

        let mut from = self.from;
        let mut end = self.from;
        for text in self.entry.sql.text.lines().take(line).map(str::trim) {
            if let Some(found) = self.scenario.source().get(end..).and_then(|rest| rest.find(text)) {
                from = end + found;
                end = from + text.len();
            }
        }
        Problem { from, key: String::new(), what: format!("sql: {what}") }
    }
}
