//! Prints the results of SELECT and PRINT.

use trial_client::consumer::ResetPolicy;
use trial_client::producer::partition_for_key;
use trial_sql_compiler::{Caveat, Print, PullQuery, PushQuery};
use trial_sql_executor::{LogEnd, Scan, ScanItem};
use trial_streams_operators::{Context, Record, RowColumn, Type, Value};
use trial_streams_runtime::Instance;
use trial_text::format::counted;

use super::SqlSession;
use crate::PromptError;
use crate::link::PATIENCE;

const PRINT_COLUMNS: [(&str, Type); 5] = [
    ("ROWTIME", Type::Timestamp),
    ("PARTITION", Type::Int),
    ("OFFSET", Type::BigInt),
    ("KEY", Type::String),
    ("VALUE", Type::String),
];

impl SqlSession {
    /// Reads a table from the stores of its query.
    pub(super) fn pull(&mut self, query: &PullQuery) -> Result<(), PromptError> {
        self.settle(std::slice::from_ref(&query.query))?;
        let mut records = self.lookup(&query.table, &query.query, &query.store, query.keys.as_deref())?;

        let context = Context::at(self.link.backend.now().wall_ms);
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
        let records = loop {
            let (executor, others) = self.link.backend.executor_and_others();
            let instances = self.plans.get(id).map(|plan| executor.instances_of(plan, &others));
            match instances.and_then(|instances| Instance::lookup(&instances, store, keys)) {
                Some(records) => break records,
                None if self.link.now() < asked + PATIENCE => self.link.step(asked + PATIENCE)?,
                None => {
                    return Err(PromptError::failed(
                        format!("read {table}"),
                        format!("query {id} is not running"),
                    ));
                }
            }
        };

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
        let counts = plan.partition_counts(|name| self.link.cluster().partition_count(name))?;
        let tasks = counts.tasks[store.sub_topology] as usize;
        let partition_of =
            |key: &Value| partition_for_key(&store.partition_key(key).unwrap_or_default(), tasks);

        let rows = feeder.remove_incomplete(entries, &fed, partition_of);
        Ok((rows > 0).then(|| Caveat::IncompleteRows { table: feeder.table.clone(), rows }))
    }

    pub(super) fn push(&mut self, query: &PushQuery) -> Result<(), PromptError> {
        let settings = self.settings()?;
        let start = if settings.consumer.reset_policy == ResetPolicy::Latest {
            LogEnd::Latest
        } else {
            LogEnd::Earliest
        };
        let scan = Scan::select("SELECT".to_owned(), self.link.cluster(), query, &settings, &|_| start)?;

        if let Some(caveat) = &query.caveat {
            self.output.warn(&caveat.to_string());
        }
        self.output.begin(query.columns.clone());
        self.print_rows(scan)
    }

    pub(super) fn print(&mut self, print: Print) -> Result<(), PromptError> {
        let has_schemas = self.link.backend.has_schemas();
        self.output.begin(PRINT_COLUMNS.map(|(name, ty)| RowColumn::new(name, ty)).into());
        self.print_rows(Scan::print(
            "PRINT".to_owned(),
            self.link.cluster(),
            &self.catalog,
            print,
            has_schemas,
        ))
    }

    fn print_rows(&mut self, mut scan: Scan) -> Result<(), PromptError> {
        let mut skipped = 0;
        self.scan(&mut scan, &mut |item, output| {
            match item {
                ScanItem::Row(values) => output.row(values),
                ScanItem::Tombstone { key, window } => output.tombstone(&key_in_words(key, window)),
                ScanItem::Printed { record, key, value } => {
                    let time = Value::Timestamp(record.timestamp);
                    output.row(&[
                        time,
                        record.tp.partition.into(),
                        record.offset.into(),
                        key.into(),
                        value.into(),
                    ]);
                }
                ScanItem::Skipped(error) => {
                    if skipped == 0 {
                        output.warn(&format!("{error}; the query skips such records"));
                    }
                    skipped += 1;
                }
                ScanItem::Uncomputable(failure) => output.warn_of_failure("the SELECT", failure),
                ScanItem::Record(_) => {}
            }
            Ok(())
        })?;
        for row in scan.final_rows() {
            self.output.row(&row);
        }

        let dropped = [(skipped, "record", "skipped"), (scan.late_records(), "late record", "dropped")];
        let remarks = dropped.iter().filter(|(count, ..)| *count > 0);
        self.output.end_with(&String::from_iter(
            remarks.map(|(count, noun, fate)| format!("; {} {fate}", counted(*count, noun))),
        ));
        Ok(())
    }
}

/// Names a key, with the start of its window, which ends every encoded window.
fn key_in_words(key: &Value, window: &[u8]) -> String {
    window.last_chunk().map_or(key.to_string(), |start| format!("{key}@{}", i64::from_be_bytes(*start)))
}
