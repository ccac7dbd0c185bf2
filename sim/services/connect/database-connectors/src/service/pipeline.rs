//! The ways that rows take through a scenario's connectors, as their configs describe them.
//!
//! Apart from `route.by.field`, no transform or predicate looks at a row's values to route or drop it. So one sample
//! of each kind of change shows where all of them go, if that field has only one value.

use std::sync::Arc;

use trial_connect_api::{
    ConnectError, Properties, Record, Settings, SourcePartition, Transforms, WholePattern,
};
use trial_connect_worker::task::{dead_letter_topic, sink_group, topics_of};
use trial_connect_worker::{ConnectDeployment, DeclaredConnector, ExactlyOnce, WorkerSettings};
use trial_node::{Offset, Span};
use trial_schema_formats::Datum;
use trial_service_api::{Deployment, ScenarioView};
use trial_sorted::SortedMap;

use crate::plugins::Role;
use crate::plugins::debezium::LogSettings;
use crate::plugins::polling::PollSettings;
use crate::plugins::sink::SinkSettings;
use crate::protocol::{Change, ChangeKind, Origin, Statement};
use crate::row::{Revision, Row};
use crate::table::Catalog;

/// Two timestamps for samples, in 2001 and 2033. They differ in every field of a date and a time.
const SAMPLE_TIMES_MS: [i64; 2] = [1_000_000_000_000, 2_000_000_001_001];
pub(super) const MAX_POLL_RECORDS: &str = "consumer.override.max.poll.records";
const SPREAD: &str = "its transforms spread a table over several topics";
const SPREAD_BY_VALUE: &str =
    "its transforms choose the topic by a column that has more than one entry in `values`, or none";

/// Makes the records of each kind of change to a row.
type Samples<'a> = dyn Fn(Row) -> [Vec<Record>; 3] + 'a;

#[derive(Debug, Default)]
pub(crate) struct Pipeline {
    pub routes: Vec<Route>,
    pub sinks: Vec<Sink>,
    /// The names of all connectors, whatever their class.
    pub names: Vec<String>,
    pub worker_hosts: Vec<String>,
    pub offsets_topic: String,
    pub status_topic: String,
    /// The topic, if any, to which each connector's transforms would send Debezium's schema changes.
    pub schema_topics: SortedMap<String, Result<Option<String>, ConnectError>>,
    flush_interval: Span,
}

/// The way from one table to its topic.
#[derive(Debug)]
pub(crate) struct Route {
    pub connector: String,
    pub database: usize,
    pub table: usize,
    pub reader: Reader,
    pub partition: SourcePartition,
    pub is_exactly_once: bool,
    /// The topic, or the reason why the rows cannot be followed.
    pub topic: Result<String, &'static str>,
    /// The records that reach Kafka, for each kind of change.
    samples: [Vec<Record>; 3],
}

#[derive(Clone, Debug)]
pub(crate) enum Reader {
    Polling(Arc<PollSettings>),
    Log(Arc<LogSettings>),
}

#[derive(Debug)]
pub(crate) struct Sink {
    pub connector: String,
    pub settings: SinkSettings,
    pub group: String,
    pub tasks_max: u32,
    pub max_poll_records: u32,
    pub dead_letter_topic: Option<String>,
    pub is_tolerant: bool,
    pub has_transforms: bool,
    topics: Vec<String>,
    pattern: Option<WholePattern>,
    transforms: Transforms,
}

impl Pipeline {
    pub fn new(scenario: &dyn ScenarioView, catalog: &Arc<Catalog>) -> Pipeline {
        let Some(workers) = ConnectDeployment::of(scenario) else { return Pipeline::default() };
        let (declared, properties) = (workers.connectors().declared(), workers.properties());
        let settings = WorkerSettings::new(properties, scenario);
        let [_, offsets, statuses] = settings.topics;

        let mut pipeline = Pipeline {
            names: declared.iter().map(|connector| connector.name.clone()).collect(),
            worker_hosts: workers.inventory().hosts.into_iter().map(|host| host.name).collect(),
            offsets_topic: offsets.name,
            status_topic: statuses.name,
            flush_interval: Settings::new(properties).millis("offset.flush.interval.ms", 60_000),
            ..Pipeline::default()
        };
        for connector in declared {
            pipeline.add(connector, properties, catalog, settings.exactly_once == ExactlyOnce::Enabled);
        }
        pipeline
    }

    fn add(
        &mut self,
        DeclaredConnector { name, config, .. }: &DeclaredConnector,
        worker: &Properties,
        catalog: &Arc<Catalog>,
        has_transactions: bool,
    ) {
        let Some(role) = Role::of(config, catalog) else { return };
        let transforms = Transforms::read(&mut Settings::new(config));
        let is_exactly_once = has_transactions && role.has_exact_offsets();

        let mut add_route =
            |database, table: usize, reader: &Reader, partition: &SourcePartition, samples: &Samples<'_>| {
                let [early, late] = SAMPLE_TIMES_MS.map(|at_ms| {
                    let row = Row { id: 1, timestamp_ms: at_ms, position: 1 };
                    samples(row).map(|records| transformed(&transforms, records, at_ms))
                });
                let values = &catalog.tables[table].values;
                let routes_by_value =
                    transforms.routing_fields().any(|field| values.get(field).is_none_or(|it| it.len() > 1));
                self.routes.push(Route {
                    connector: name.clone(),
                    database,
                    table,
                    reader: reader.clone(),
                    partition: partition.clone(),
                    is_exactly_once,
                    topic: if routes_by_value { Err(SPREAD_BY_VALUE) } else { topic_of(&early, &late) },
                    samples: early,
                });
            };

        match role {
            Role::Polling(settings) => {
                let reader = Reader::Polling(Arc::new(settings.clone()));
                for table in &settings.tables {
                    let samples = |row| [vec![table.record(row)], vec![table.record(row)], Vec::new()];
                    add_route(settings.database, table.index, &reader, &table.partition, &samples);
                }
            }
            Role::Log(settings) => {
                let reader = Reader::Log(Arc::new(settings.clone()));
                for table in &settings.tables {
                    let change = |kind, row| Change {
                        table: table.index,
                        kind,
                        row,
                        before: None,
                        transaction: 0,
                        commit_ms: 0,
                    };
                    let samples = |row: Row| {
                        ChangeKind::ALL.map(|kind| table.changed(&change(kind, row), row.timestamp_ms))
                    };
                    add_route(settings.database, table.index, &reader, &settings.partition, &samples);
                }
                if let Some(mut record) = settings.schema_change() {
                    record.timestamp = Some(SAMPLE_TIMES_MS[0]);
                    let outcome = transforms.apply(&mut record, None).map_err(|(_, error)| error);
                    let topic = outcome.map(|is_kept| is_kept.then(|| record.topic.as_str().to_owned()));
                    self.schema_topics.insert(name.clone(), topic);
                }
            }
            Role::Sink(settings) => self.sinks.push(Sink::new(name, config, worker, settings, transforms)),
        }
    }

    /// Returns the longest time from the end of the load until a healthy source has stored its last offset.
    pub fn longest_wait(&self, catalog: &Catalog) -> Span {
        let waits = self.routes.iter().map(|route| {
            let polling = match &route.reader {
                Reader::Polling(settings) => settings.interval + settings.delay,
                Reader::Log(settings) => settings.interval + settings.retry_wait,
            };
            catalog.tables[route.table].lateness() + polling + self.flush_interval
        });
        waits.max().unwrap_or_default()
    }
}

/// Returns the records that the transforms let through. One on which they fail is not among them.
fn transformed(transforms: &Transforms, records: Vec<Record>, at_ms: i64) -> Vec<Record> {
    let passed = records.into_iter().filter_map(|mut record| {
        record.timestamp = Some(at_ms);
        matches!(transforms.apply(&mut record, Some(Offset(0))), Ok(true)).then_some(record)
    });
    passed.collect()
}

fn has_revision(record: &Record) -> bool {
    match record.value.datum() {
        Some(Datum::Bytes(bytes)) => Revision::find(bytes).is_some(),
        value => value.is_some_and(|value| Revision::find(value.to_string().as_bytes()).is_some()),
    }
}

fn topic_of(early: &[Vec<Record>; 3], late: &[Vec<Record>; 3]) -> Result<String, &'static str> {
    let inserted = early[ChangeKind::Insert as usize].first();
    let inserted = inserted.ok_or("its transforms or settings let no new row through")?;
    if !has_revision(inserted) {
        return Err("its transforms remove the column revision from the value, and leave no `json` column");
    }
    if early.iter().chain(late).flatten().any(|record| record.topic != inserted.topic) {
        return Err(SPREAD);
    }
    Ok(inserted.topic.as_str().to_owned())
}

impl Route {
    /// Returns true if such a change makes any record.
    pub fn passes(&self, kind: ChangeKind) -> bool {
        !self.samples[kind as usize].is_empty()
    }

    /// Returns true if a record of a deletion has its revision. A tombstone has only the key.
    pub fn marks_deletions(&self) -> bool {
        self.samples[ChangeKind::Delete as usize].iter().any(has_revision)
    }

    pub fn has_keys(&self) -> bool {
        self.samples.iter().flatten().any(|record| !record.key.is_null())
    }
}

impl Sink {
    fn new(
        name: &str,
        config: &Properties,
        worker: &Properties,
        settings: SinkSettings,
        transforms: Transforms,
    ) -> Sink {
        let mut given = Settings::new(config);
        Sink {
            connector: name.to_owned(),
            settings,
            group: sink_group(name, config, worker),
            max_poll_records: Settings::new(config).number(
                MAX_POLL_RECORDS,
                Settings::new(worker).number("consumer.max.poll.records", 500, 1..=u32::MAX),
                1..=u32::MAX,
            ),
            tasks_max: Settings::new(config).number("tasks.max", 1, 1..=u32::MAX),
            dead_letter_topic: dead_letter_topic(config),
            is_tolerant: given.choice("errors.tolerance", &[("none", false), ("all", true)]),
            has_transforms: given.optional("transforms").is_some(),
            topics: topics_of(config),
            pattern: given.pattern("topics.regex"),
            transforms,
        }
    }

    pub fn reads(&self, topic: &str) -> bool {
        let is_matched =
            !topic.starts_with("__") && self.pattern.as_ref().is_some_and(|it| it.matches(topic));
        is_matched || self.topics.iter().any(|own| own == topic)
    }

    /// Lists the statements that it makes of one change on a route.
    pub fn statements(&self, route: &Route, kind: ChangeKind) -> Vec<Statement> {
        let records = transformed(&self.transforms, route.samples[kind as usize].clone(), SAMPLE_TIMES_MS[0]);
        let origin = Origin { topic: String::new(), partition: 0, offset: 0 };
        records.iter().filter_map(|record| self.settings.statement(record, origin.clone()).ok()?).collect()
    }
}
