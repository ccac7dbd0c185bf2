//! The settings of tables and their connectors that `trial why` can try.

use trial_connect_worker::FAILED_TASK;
use trial_node::{Property, Span};
use trial_run_record::SettingEdit;
use trial_service_api::{Processors, Remedy, ServiceSuspect};
use trial_text::quantity::format_span;

use super::TableDeployment;
use super::pipeline::{MAX_POLL_RECORDS, Reader, Route, Sink};
use crate::judge::{MISSED_ROW, WRONG_COPY};
use crate::plugins::Vendor;
use crate::plugins::debezium::LogSettings;
use crate::plugins::link::Attempts;
use crate::plugins::polling::{Mode, PollSettings};
use crate::plugins::sink::KeyMode;
use crate::protocol::Action;
use crate::table::Table;

/// The field of a table that keeps its timestamps from jumping.
pub(crate) const STEADY_CLOCK: &str = "steady_clock";
/// Enough connection attempts for an outage of hours.
const MANY_ATTEMPTS: u32 = 1_000;
const SMALL_BATCH: u32 = 10;
const GAVE_UP: (&str, &str) =
    ("gave up on the database before it was back", "a task looks healthy while its database is away");

/// Describes a setting whose value `now` may have the `effect`, and whose value `better` has the `price`.
fn suspect(
    key: String,
    (now, better): (impl ToString, impl ToString),
    property: Property,
    (effect, price): (&str, &'static str),
) -> ServiceSuspect {
    ServiceSuspect {
        setting: format!("{key}={}", now.to_string()),
        effect: effect.to_owned(),
        properties: vec![property],
        remedies: vec![Remedy { setting: SettingEdit::new(key, better.to_string()), price }],
    }
}

fn config(connector: &str, name: &str) -> String {
    format!("connector.{connector}.config.{name}")
}

fn field(table: &Table, name: &str) -> String {
    format!("table.{}.{name}", table.name)
}

impl TableDeployment {
    pub(crate) fn suspects_of_route(&self, route: &Route) -> Vec<ServiceSuspect> {
        let table = &self.catalog.tables[route.table];
        match &route.reader {
            Reader::Polling(settings) => {
                let mut suspects = of_polling(&route.connector, settings, table);
                suspects.extend(of_attempts(&route.connector, settings.attempts));
                suspects
            }
            Reader::Log(settings) => {
                of_log(&route.connector, settings, table, self.catalog.log_retention(route.table))
            }
        }
    }

    /// Lists a sink's tasks once for each slow table of its database.
    pub(crate) fn processors(&self, sink: &Sink) -> Vec<Processors> {
        let slow = self.catalog.tables_of(sink.settings.database).filter_map(|(_, table)| {
            Some(Processors {
                group: sink.group.clone(),
                place: format!("table {}", table.name),
                time: table.write_time()?,
                time_key: field(table, "row_time"),
                count: sink.tasks_max,
                count_key: config(&sink.connector, "tasks.max"),
            })
        });
        slow.collect()
    }

    pub(crate) fn suspects_of_sink(&self, sink: &Sink) -> Vec<ServiceSuspect> {
        let Sink { connector, settings, .. } = sink;
        let mut suspects = Vec::new();
        if settings.action == Action::Insert && settings.key_mode != KeyMode::None {
            let words = (
                "made the sink fail on a row that it had already written",
                "the table keeps one row per key",
            );
            suspects.push(suspect(
                config(connector, "insert.mode"),
                ("insert", "upsert"),
                FAILED_TASK,
                words,
            ));
        }
        if settings.vendor == Vendor::Confluent {
            suspects.extend(of_attempts(connector, settings.attempts));
        }
        if !settings.reconnects {
            let words = (
                "let a lost connection fail the sink at once",
                "after a failover to a replica that was behind, the sink goes on and leaves a gap",
            );
            suspects.push(suspect(
                config(connector, "connection.restart.on.errors"),
                (false, true),
                FAILED_TASK,
                words,
            ));
        } else if settings.vendor == Vendor::Debezium && settings.retries_max < MANY_ATTEMPTS {
            let retries = (settings.retries_max, MANY_ATTEMPTS);
            suspects.push(suspect(config(connector, "flush.max.retries"), retries, FAILED_TASK, GAVE_UP));
        }
        if sink.max_poll_records > SMALL_BATCH && !self.processors(sink).is_empty() {
            let words = (
                "let one batch keep the task from polling for too long",
                "the database gets more transactions",
            );
            let sizes = (sink.max_poll_records, SMALL_BATCH);
            suspects.push(suspect(config(connector, MAX_POLL_RECORDS), sizes, Property::Liveness, words));
        }
        if sink.is_tolerant && sink.dead_letter_topic.is_none() {
            let key = config(connector, "errors.deadletterqueue.topic.name");
            let words =
                ("let the sink skip records without a trace", "somebody has to read the dead letters");
            suspects.push(suspect(key, ("", format!("{connector}-dead-letters")), WRONG_COPY, words));
        }

        for route in self.pipeline.routes.iter().filter(|route| !route.has_keys()) {
            let Some(topic) = route.topic.as_ref().ok().filter(|topic| sink.reads(topic)) else { continue };
            let Some(partitions) = self.partitions.get(topic).filter(|partitions| **partitions > 1) else {
                continue;
            };
            let words = (
                "spread the versions of a row, which have no key, over several partitions",
                "one sink task does all the work; a key from the transform ValueToKey avoids that",
            );
            suspects.push(suspect(format!("topic.{topic}.partitions"), (partitions, 1), WRONG_COPY, words));
        }
        suspects
    }
}

fn of_attempts(connector: &str, attempts: Attempts) -> Option<ServiceSuspect> {
    let key = config(connector, "connection.attempts");
    (attempts.count < MANY_ATTEMPTS)
        .then(|| suspect(key, (attempts.count, MANY_ATTEMPTS), FAILED_TASK, GAVE_UP))
}

fn of_polling(connector: &str, settings: &PollSettings, table: &Table) -> Vec<ServiceSuspect> {
    let mode = settings.mode;
    let mut suspects = Vec::new();

    let needed = table.lateness() + Span::from_millis(table.resolution_ms() as u64 - 1);
    if mode.has_timestamps() && settings.delay < needed {
        let words = (
            "let a query move past a timestamp before all rows with it were committed",
            "every row arrives that much later, and a longer transaction is still missed",
        );
        let delays = (settings.delay.as_millis(), needed.as_millis().next_multiple_of(1_000) + 1_000);
        suspects.push(suspect(config(connector, "timestamp.delay.interval.ms"), delays, MISSED_ROW, words));
    }
    if mode == Mode::Incrementing && table.lateness() > Span::ZERO {
        let words = (
            "let a row commit after a query had moved past its id",
            "the application must commit in the order of ids; otherwise poll by timestamp with a delay",
        );
        suspects.push(suspect(
            field(table, "late_by"),
            (format_span(table.lateness()), "0s"),
            MISSED_ROW,
            words,
        ));
    }
    if mode == Mode::Timestamp && !settings.holds_offsets_back {
        let words = ("gave several rows one offset", "the table needs an index on both columns");
        suspects.push(suspect(
            config(connector, "mode"),
            ("timestamp", "timestamp+incrementing"),
            MISSED_ROW,
            words,
        ));
    }
    if mode.has_timestamps() && !table.steady_clock {
        let words = ("let timestamps jump with the database's clock", "the host may only slew its clock");
        suspects.push(suspect(field(table, STEADY_CLOCK), (false, true), MISSED_ROW, words));
    }
    suspects
}

fn of_log(
    connector: &str,
    settings: &LogSettings,
    table: &Table,
    retention: Option<Span>,
) -> Vec<ServiceSuspect> {
    let mut suspects = Vec::new();
    if settings.drops_slot {
        let words = (
            "let the database forget the connector's position when its task stopped",
            "the database keeps its log while the connector is away",
        );
        suspects.push(suspect(config(connector, "slot.drop.on.stop"), (true, false), MISSED_ROW, words));
    }
    if retention.is_some() && settings.heartbeat_interval == Span::ZERO {
        let words = (
            "let the offset of a quiet table grow older than the log",
            "the connector writes to one more topic",
        );
        suspects.push(suspect(config(connector, "heartbeat.interval.ms"), (0, 1_000), MISSED_ROW, words));
    }
    if let Some(retention) = retention {
        let words = ("dropped changes that the connector had not read", "the log needs more disk");
        suspects.push(suspect(
            field(table, "log_retention"),
            (format_span(retention), "7d"),
            MISSED_ROW,
            words,
        ));
    }

    // A lost position fails the task, unless it takes a new snapshot.
    for suspect in &mut suspects {
        suspect.properties.push(FAILED_TASK);
    }
    suspects
}
