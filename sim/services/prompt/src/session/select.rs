//! Pull and push queries.

use trial_client::consumer::ResetPolicy;
use trial_client::producer::partition_for_key;
use trial_query::Instance;
use trial_sql::{Caveat, PullQuery, PushQuery};
use trial_streams::{Context, Framing, KnownSchemas, Record, RecordError, Value};
use trial_text::format::counted;

use super::SqlSession;
use super::scan::{RecordSink, Scan};
use crate::console::Fetched;
use crate::output::ResultWriter;
use crate::{PromptError, PushResults, ResultRow};

impl SqlSession {
    /// Reads a table from the stores of its query.
    pub(super) fn pull(&mut self, query: &PullQuery) -> Result<(), PromptError> {
        self.settle(vec![query.query.clone()])?;
        let mut records = self.lookup(&query.table, &query.query, &query.store, query.keys.as_deref())?;

        let context = Context::at(self.link.cluster.now().wall_ms);
        let of_table = self.remove_incomplete(query, &mut records)?;
        for caveat in of_table.into_iter().chain(query.caveat(&records, &context)) {
            self.output.warn(&caveat.to_string());
        }
        let rows = query.rows(records, &context);
        if let Some(failure) = context.first_failure() {
            self.output.warn_of_failure("the SELECT", failure);
        }

        self.output.begin(query.columns.clone());
        for row in &rows {
            self.output.row(row);
        }
        self.output.end();
        Ok(())
    }

    /// Reads some keys, or all, from the store that the query `id` keeps for `table`.
    fn lookup(
        &mut self,
        table: &str,
        id: &str,
        store: &str,
        keys: Option<&[Value]>,
    ) -> Result<Vec<Record>, PromptError> {
        let asked = self.link.now();
        let application = self.plans.get(id).map_or("", |plan| plan.application_id());
        let found = self.link.wait(&format!("read {table}"), |cluster| {
            Instance::lookup(&cluster.instances(application), store, keys)
        });
        let records = found.map_err(|error| match error {
            PromptError::Stuck { action } => {
                PromptError::Refused { action, why: format!("query {id} is not running") }
            }
            other => other,
        })?;

        if asked < self.link.now() {
            let waited = self.link.now().since(asked);
            self.output.warn(&format!("waited {waited} for an instance that holds {table}"));
        }
        Ok(records)
    }

    /// Removes the entries that are known to be incomplete, and returns what the reader must know about the table.
    fn remove_incomplete(
        &mut self,
        query: &PullQuery,
        entries: &mut Vec<Record>,
    ) -> Result<Option<Caveat>, PromptError> {
        let running =
            query.final_results.as_ref().and_then(|it| Some((it, self.plans.get(&it.query)?.clone())));
        let Some((feeder, plan)) = running else {
            // A scenario's own queries get their caveats as notes, if its load leaves a reason for them.
            return Ok(query.table_caveat.clone().filter(|_| self.owns(&query.query)));
        };

        let fed = self.lookup(&feeder.table, &feeder.query, &feeder.store, None)?;
        let store = plan.store(plan.store_id(&feeder.store).expect("the store has just answered"));
        if !store.is_partitioned_by_key() {
            return Ok(query.table_caveat.clone());
        }
        let counts = plan.partition_counts(|name| self.link.topics.get(name).copied())?;
        let tasks = counts.tasks[store.sub_topology] as usize;
        let partition_of =
            |key: &Value| partition_for_key(&store.partition_key(key).unwrap_or_default(), tasks);

        let rows = feeder.remove_incomplete(entries, &fed, partition_of);
        Ok((rows > 0).then(|| Caveat::IncompleteRows { table: feeder.table.clone(), rows }))
    }

    pub(super) fn push(&mut self, query: &PushQuery) -> Result<(), PromptError> {
        let settings = self.settings()?;
        let rows = PushResults::new(query, |name| self.link.topics.get(name).copied())?;
        let scan = Scan {
            topics: rows.inputs(),
            from_start: query.until_end || settings.consumer.reset_policy != ResetPolicy::Latest,
            follows: !query.until_end,
            limit: query.limit,
        };

        let mut results = Results {
            rows,
            fails_on_undecodable: settings.fail_on_undecodable,
            skipped: 0,
            has_failed: false,
        };

        if let Some(caveat) = &query.caveat {
            self.output.warn(&caveat.to_string());
        }
        self.output.begin(query.columns.clone());
        self.scan(&scan, &mut results)?;
        results.finish(&mut self.output);
        Ok(())
    }
}

struct Results {
    rows: PushResults,
    fails_on_undecodable: bool,
    skipped: u64,
    /// True once the user knows that a result could not be computed.
    has_failed: bool,
}

impl RecordSink for Results {
    fn framing(&self, topic: &str) -> Framing {
        self.rows.framing(topic)
    }

    fn set_schemas(&mut self, schemas: &KnownSchemas) {
        self.rows.set_schemas(schemas);
    }

    fn time_of(&self, record: &Fetched) -> i64 {
        self.rows.event_time(record)
    }

    fn accept(
        &mut self,
        record: &Fetched,
        wall_ms: i64,
        output: &mut ResultWriter,
    ) -> Result<(), PromptError> {
        self.rows.process(record, wall_ms).or_else(|error| self.skip(&error, output))?;
        if let Some(failure) = self.rows.tasks.first_failure.as_ref().filter(|_| !self.has_failed) {
            output.warn_of_failure("the SELECT", failure);
            self.has_failed = true;
        }

        self.rows.drain(|row| match row {
            ResultRow::Values(values) => output.row(values),
            ResultRow::Tombstone { key, window } => output.tombstone(&key_in_words(key, window)),
        });
        Ok(())
    }
}

/// Names a key, with the start of its window, which ends every encoded window.
fn key_in_words(key: &Value, window: &[u8]) -> String {
    window.last_chunk().map_or(key.to_string(), |start| format!("{key}@{}", i64::from_be_bytes(*start)))
}

impl Results {
    fn skip(&mut self, error: &RecordError, output: &mut ResultWriter) -> Result<(), PromptError> {
        if self.fails_on_undecodable && matches!(error, RecordError::Undecodable { .. }) {
            return Err(PromptError::QueryFailed { id: "SELECT".to_owned(), why: error.to_string() });
        }
        if self.skipped == 0 {
            output.warn(&format!("{error}; the query skips such records"));
        }
        self.skipped += 1;
        Ok(())
    }

    fn finish(mut self, output: &mut ResultWriter) {
        for row in self.rows.finish() {
            output.row(&row);
        }

        let dropped =
            [(self.skipped, "record", "skipped"), (self.rows.tasks.late(), "late record", "dropped")];
        let remarks = dropped.iter().filter(|(count, ..)| *count > 0);
        output.end_with(&String::from_iter(
            remarks.map(|(count, noun, fate)| format!("; {} {fate}", counted(*count, noun))),
        ));
    }
}
