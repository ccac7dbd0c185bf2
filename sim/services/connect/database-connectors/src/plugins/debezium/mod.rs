//! Debezium's sources, which follow the database's log: their settings and their offsets.
//!
//! The snapshot modes are `initial`, `initial_only`, `always`, `when_needed` and `no_data`. Debezium has dropped
//! `never` and `schema_only`, which run as `no_data` here.

mod events;
mod task;

use serde_json::json;
use trial_connect_api::{Record, Settings, SourceOffset, SourcePartition, WholePattern, has_placeholder};
use trial_node::Span;
use trial_schema_formats::TimeUnit;

pub(crate) use self::events::CapturedTable;
use self::events::Names;
pub(super) use self::task::LogTask;
use super::link::PAUSE_MIN;
use super::{database_at, is_plain, nothing_to_read, patterns, schema_in};
use crate::protocol::ChangeKind;
use crate::row::TimeForm;
use crate::table::Catalog;

const BINLOG: &str = "binlog.000001";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Engine {
    /// It keeps the position in a replication slot too.
    Postgres,
    MySql,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotMode {
    Initial,
    Always,
    InitialOnly,
    NoData,
    WhenNeeded,
}

#[derive(Clone, Debug)]
pub(crate) struct LogSettings {
    pub database: usize,
    pub tables: Vec<CapturedTable>,
    pub partition: SourcePartition,
    pub snapshot_mode: SnapshotMode,
    pub slot: Option<String>,
    pub drops_slot: bool,
    pub interval: Span,
    /// Zero for no heartbeats.
    pub heartbeat_interval: Span,
    heartbeat_topic: String,
    prefix: String,
    has_schema_changes: bool,
    engine: Engine,
    trusts_slot: bool,
    batch_max: usize,
    /// Negative for no limit.
    pub retries_max: i64,
    /// The time between attempts to connect again.
    pub retry_wait: Span,
}

impl LogSettings {
    pub(super) fn read(settings: &mut Settings<'_>, catalog: &Catalog, engine: Engine) -> LogSettings {
        let prefix = settings.required("topic.prefix");
        let host = settings.required("database.hostname");
        let is_postgres = engine == Engine::Postgres;
        let dbname = if is_postgres { settings.required("database.dbname") } else { "" };
        let database = database_at(settings, "database.hostname", &format!("{host}/{dbname}"), catalog);

        let heartbeat_prefix = settings.text("topic.heartbeat.prefix", "__debezium-heartbeat");
        let heartbeat_topic = settings.optional("topic.heartbeat.name").map(str::to_owned);
        let restart_wait = settings.millis("retriable.restart.connector.wait.ms", 10_000);
        let retry_wait = if is_postgres {
            restart_wait
        } else {
            settings.millis("connect.keep.alive.interval.ms", 60_000)
        };
        let strategies = [
            ("no_validation", false),
            ("trust_offset", false),
            ("trust_slot", true),
            ("trust_greater_lsn", true),
        ];
        let log = LogSettings {
            database: database.unwrap_or_default(),
            tables: capture_tables(settings, catalog, database, Names { engine, prefix, dbname }),
            partition: SourcePartition::new(&json!({ "server": prefix })),
            snapshot_mode: read_snapshot_mode(settings),
            slot: is_postgres.then(|| settings.text("slot.name", "debezium")),
            drops_slot: is_postgres && settings.flag("slot.drop.on.stop", false),
            interval: settings.millis("poll.interval.ms", 500).max(PAUSE_MIN),
            heartbeat_interval: settings.millis("heartbeat.interval.ms", 0),
            heartbeat_topic: heartbeat_topic.unwrap_or_else(|| format!("{heartbeat_prefix}.{prefix}")),
            prefix: prefix.to_owned(),
            has_schema_changes: !is_postgres && settings.flag("include.schema.changes", true),
            engine,
            trusts_slot: is_postgres && settings.choice("offset.mismatch.strategy", &strategies),
            batch_max: settings.number("max.batch.size", 2_048, 1..=i32::MAX as usize),
            retries_max: settings.number("errors.max.retries", -1, -1..=i64::MAX),
            retry_wait: retry_wait.max(PAUSE_MIN),
        };

        log.check(settings);
        let may_expire = log.tables.iter().any(|table| catalog.log_retention(table.index).is_some());
        if is_postgres
            && may_expire
            && settings.optional("publication.autocreate.mode").is_some_and(|it| it != "all_tables")
        {
            settings.caveat(
                "publication.autocreate.mode",
                "is taken as all_tables, so heartbeats follow every table",
            );
        }
        log
    }

    /// Applies the rules of Debezium's `validate` that no type or range expresses.
    fn check(&self, settings: &mut Settings<'_>) {
        let is_slot_name = |name: &String| {
            (1..=63).contains(&name.len()) && name.chars().all(|it| matches!(it, 'a'..='z' | '0'..='9' | '_'))
        };
        let queue_max = settings.number("max.queue.size", 8_192, 1..=i32::MAX as usize);
        let skipped = settings.list("skipped.operations", "t");
        let are_operations =
            skipped.iter().all(|it| ["r", "c", "u", "d", "t", "none"].contains(&it.as_str()));
        let has_pause = settings.millis("poll.interval.ms", 500) > Span::ZERO;

        for (name, is_valid, rule) in [
            ("slot.name", self.slot.iter().all(is_slot_name), "use up to 63 small letters, digits or `_`"),
            ("topic.prefix", is_plain(&self.prefix), "use letters, digits, `.`, `-` or `_`"),
            ("max.queue.size", self.batch_max < queue_max, "it must be above max.batch.size"),
            ("max.batch.size", self.batch_max < queue_max, "it must be below max.queue.size"),
            ("skipped.operations", are_operations, "use c, u, d, t or none"),
            ("poll.interval.ms", has_pause, "it must be positive"),
        ] {
            if !is_valid && settings.optional(name).is_some_and(|value| !has_placeholder(value)) {
                settings.invalid(name, rule);
            }
        }
    }

    /// Returns a sample of the schema changes, if the original writes any.
    pub fn schema_change(&self) -> Option<Record> {
        self.has_schema_changes.then(|| events::schema_change(&self.prefix))
    }

    /// Returns the position in an offset, or `None` if that is from the middle of a snapshot.
    pub fn position_at(&self, offset: &SourceOffset) -> Option<u64> {
        let position = offset.number(if self.engine == Engine::Postgres { "lsn" } else { "pos" });
        let is_in_snapshot = offset.to_value().get("snapshot_completed").is_some_and(|done| done == false);
        position.and_then(|position| position.try_into().ok()).filter(|_| !is_in_snapshot)
    }

    fn offset(&self, position: u64, transaction: usize, at_ms: i64, is_in_snapshot: bool) -> SourceOffset {
        let mut offset = match self.engine {
            Engine::Postgres => {
                json!({ "lsn": position, "lsn_proc": position, "txId": transaction, "ts_usec": at_ms * 1_000 })
            }
            Engine::MySql => json!({ "file": BINLOG, "pos": position, "ts_sec": at_ms / 1_000 }),
        };
        if is_in_snapshot {
            offset["snapshot"] = "INITIAL".into();
            offset["snapshot_completed"] = false.into();
        }
        SourceOffset::new(offset)
    }
}

fn read_snapshot_mode(settings: &mut Settings<'_>) -> SnapshotMode {
    const NAME: &str = "snapshot.mode";
    let modes = [
        ("initial", SnapshotMode::Initial),
        ("always", SnapshotMode::Always),
        ("initial_only", SnapshotMode::InitialOnly),
        ("no_data", SnapshotMode::NoData),
        ("when_needed", SnapshotMode::WhenNeeded),
    ];

    let given = settings.text(NAME, "initial").to_ascii_lowercase();
    if matches!(given.as_str(), "never" | "schema_only") {
        settings
            .caveat(NAME, format!("is {given}, which Debezium refuses since 3.3; it is taken as no_data"));
        return SnapshotMode::NoData;
    }
    settings.choice(NAME, &modes)
}

fn capture_tables(
    settings: &mut Settings<'_>,
    catalog: &Catalog,
    database: Option<usize>,
    names: Names<'_>,
) -> Vec<CapturedTable> {
    let (level, default_schema, unit) = match names.engine {
        Engine::Postgres => ("schema", "public", TimeUnit::Micros),
        Engine::MySql => ("database", "db", TimeUnit::Millis),
    };
    let first_schema =
        settings.list(&format!("{level}.include.list"), "").into_iter().find(|it| is_plain(it));
    let listed_tables = settings.list("table.include.list", "");
    let schemas = Filter::read(settings, level);
    let tables = Filter::read(settings, "table");

    let precision = settings.text("time.precision.mode", "adaptive").to_ascii_lowercase();
    if precision != "connect" && !precision.starts_with("adaptive") {
        settings.caveat("time.precision.mode", "is taken as adaptive");
    }
    let time_form = if precision == "connect" { TimeForm::Timestamp } else { TimeForm::Number(unit) };
    let has_tombstones = settings.flag("tombstones.on.delete", true);
    let skipped = settings.list("skipped.operations", "t");
    let is_skipped =
        |kind: &ChangeKind| skipped.iter().any(|it| it.eq_ignore_ascii_case(events::operation(*kind)));
    let Some(database) = database else { return Vec::new() };

    let mut captured = Vec::new();
    for (index, table) in catalog.tables_of(database).filter(|(_, table)| table.is_source()) {
        let schema = schema_in(table, &listed_tables).or_else(|| first_schema.clone());
        let schema = schema.as_deref().unwrap_or(default_schema);
        if schemas.passes(schema) && tables.passes(&format!("{schema}.{}", table.simple_name())) {
            let mut table = CapturedTable::new((index, table), names, schema, time_form);
            table.has_tombstones = has_tombstones;
            table.skipped = ChangeKind::ALL.into_iter().filter(is_skipped).collect();
            captured.push(table);
        }
    }

    if captured.is_empty() {
        settings.error("table.include.list", nothing_to_read(catalog, database));
    }
    captured
}

/// An `include.list` with its `exclude.list`.
struct Filter {
    included: Vec<WholePattern>,
    excluded: Vec<WholePattern>,
}

impl Filter {
    fn read(settings: &mut Settings<'_>, level: &str) -> Filter {
        let included = patterns(settings, &format!("{level}.include.list"));
        let excluded = patterns(settings, &format!("{level}.exclude.list"));
        if !included.is_empty() && !excluded.is_empty() {
            let name = format!("{level}.exclude.list");
            settings.error(&name, format!("{name} cannot be combined with {level}.include.list"));
        }
        Filter { included, excluded }
    }

    fn passes(&self, name: &str) -> bool {
        let is_in = |list: &[WholePattern]| list.iter().any(|pattern| pattern.matches(name));
        (self.included.is_empty() || is_in(&self.included)) && !is_in(&self.excluded)
    }
}
