//! Pull and push queries.

use std::collections::BTreeMap;

use trial_client::consumer::ResetPolicy;
use trial_query::Instance;
use trial_sql::{PullQuery, PushQuery, Ranking, SourceKind};
use trial_streams::{Codec, Context, RecordError, TopicKind, Value};
use trial_text::format::counted;

use super::Session;
use super::scan::{RecordSink, Scan};
use super::settle::sized;
use crate::Error;
use crate::console::Fetched;
use crate::local_tasks::LocalTasks;
use crate::output::Output;

impl Session {
    /// Reads a table from the stores of its query.
    pub(super) fn pull(&mut self, query: &PullQuery) -> Result<(), Error> {
        self.settle(vec![query.query.clone()])?;
        let (action, asked) = (format!("read {}", query.table), self.link.now());
        let application = self.plans.get(&query.query).map_or("", |plan| plan.application_id());
        let found = self.link.wait(&action, |cluster| {
            Instance::lookup(&cluster.instances(application), &query.store, query.keys.as_deref())
        });
        let records = found.map_err(|error| match error {
            Error::Stuck { action } => {
                Error::Refused { action, why: format!("query {} is not running", query.query) }
            }
            other => other,
        })?;
        if asked < self.link.now() {
            self.output.warn(&format!(
                "waited {} for an instance that holds {}",
                self.link.now().since(asked),
                query.table
            ));
        }

        let context = Context::at(self.link.cluster.now().wall_ms);
        query.caveat(&records, &context).iter().for_each(|caveat| self.output.warn(&caveat.to_string()));
        let rows = query.rows(records, &context);
        if let Some(failure) = context.first_failure() {
            self.output.warn_of_failure("the SELECT", failure);
        }

        self.output.begin(query.columns.clone());
        rows.iter().for_each(|row| self.output.row(row));
        self.output.end();
        Ok(())
    }

    pub(super) fn push(&mut self, query: &PushQuery) -> Result<(), Error> {
        let (plan, settings) = (&query.plan, self.settings()?);
        let counts = plan.partition_counts(|name| {
            self.link.topics.get(name).copied().or((name == PushQuery::TOPIC).then_some(1))
        })?;
        let sources =
            plan.sub_topologies().iter().flat_map(|part| part.sources.iter().chain(&part.global_sources));
        let scan = Scan {
            topics: sized(
                plan,
                &counts,
                sources.filter(|topic| plan.topic(**topic).kind == TopicKind::External),
            ),
            from_start: query.until_end || settings.consumer.reset_policy != ResetPolicy::Latest,
            follows: !query.until_end,
            limit: query.limit,
        };
        let mut results = Results {
            query,
            tasks: LocalTasks::new(plan, counts),
            table: BTreeMap::new(),
            ranking: query.ranking.clone(),
            fails_on_undecodable: settings.fail_on_undecodable,
            skipped: 0,
            has_failed: false,
        };
        query.caveat.iter().for_each(|caveat| self.output.warn(&caveat.to_string()));
        self.output.begin(query.columns.clone());
        self.scan(&scan, &mut results)?;
        results.finish(&mut self.output);
        Ok(())
    }
}

struct Results<'a> {
    query: &'a PushQuery,
    tasks: LocalTasks,
    /// The rows of a table that is printed at the end, by key and encoded window.
    table: BTreeMap<(Value, Vec<u8>), Value>,
    ranking: Ranking,
    fails_on_undecodable: bool,
    skipped: u64,
    /// True once the user knows that a result could not be computed.
    has_failed: bool,
}

impl RecordSink for Results<'_> {
    fn time_of(&self, record: &Fetched) -> i64 {
        self.tasks.event_time(record)
    }

    fn accept(&mut self, record: &Fetched, wall_ms: i64, output: &mut Output) -> Result<(), Error> {
        self.tasks.process(record, wall_ms).or_else(|error| self.skip(&error, output))?;
        if let Some(failure) = self.tasks.first_failure.as_ref().filter(|_| !self.has_failed) {
            output.warn_of_failure("the SELECT", failure);
            self.has_failed = true;
        }

        let PushQuery { kind, until_end, limit, .. } = *self.query;
        for result in self.tasks.results.drain(..) {
            let mut window = result.key.as_deref().unwrap_or_default();
            let key = Value::decode(&mut window).unwrap_or_default();
            match (kind, Codec::INTERNAL.decode(result.value.as_deref()).unwrap_or_default()) {
                (SourceKind::Table, Value::Null) if until_end => _ = self.table.remove(&(key, window.into())),
                (SourceKind::Table, row) if until_end => _ = self.table.insert((key, window.into()), row),
                _ if limit == Some(output.rows) => {}
                (SourceKind::Stream, Value::Null) => {}
                (SourceKind::Table, Value::Null) => output.tombstone(&key_in_words(&key, window)),
                (_, row) if self.ranking.is_sorted() => self.ranking.push(row),
                (_, row) => output.row(row.items()),
            }
        }
        Ok(())
    }
}

/// Names a key, with the start of its window, which ends every encoded window.
fn key_in_words(key: &Value, window: &[u8]) -> String {
    window.last_chunk().map_or(key.to_string(), |start| format!("{key}@{}", i64::from_be_bytes(*start)))
}

impl Results<'_> {
    fn skip(&mut self, error: &RecordError, output: &mut Output) -> Result<(), Error> {
        if self.fails_on_undecodable && matches!(error, RecordError::Undecodable { .. }) {
            return Err(Error::QueryFailed { id: "SELECT".to_owned(), why: error.to_string() });
        }
        if self.skipped == 0 {
            output.warn(&format!("{error}; the query skips such records"));
        }
        self.skipped += 1;
        Ok(())
    }

    fn finish(mut self, output: &mut Output) {
        self.table.into_values().for_each(|row| self.ranking.push(row));
        self.ranking.finish().for_each(|row| output.row(&row));

        let dropped = [(self.skipped, "record", "skipped"), (self.tasks.late(), "late record", "dropped")];
        let remarks = dropped.iter().filter(|(count, ..)| *count > 0);
        output.end_with(&String::from_iter(
            remarks.map(|(count, noun, fate)| format!("; {} {fate}", counted(*count, noun))),
        ));
    }
}
