//! Holds the server to the definitions that it has acknowledged.

use serde::{Deserialize, Serialize};
use trial_node::{Pending, Property, PropertyInfo, ServiceProperty, Symptom, Time, TopicPartition};
use trial_run_record::layout::{Block, Section, Summary};
use trial_run_record::{Presentation, ReservationKind, ServiceRecord, Work};
use trial_service_api::{CauseScope, Findings, RunView, Service, ServiceNode, ServiceViolation, Watcher};
use trial_sql_executor::{COMMAND_TOPIC, Command};
use trial_streams_runtime::InstanceState;
use trial_text::format::counted;

use super::{HOST, Ksql};
use crate::node::{Engine, Event, Server};

const LOST_DEFINITION: Property = Property::Service(&ServiceProperty {
    name: "lost-definition",
    harm: "an acknowledged SQL definition was lost",
    rank: 1,
    caused_like: Property::LostWrite,
});

pub(super) const PROPERTIES: &[PropertyInfo] = &[PropertyInfo {
    property: LOST_DEFINITION,
    about: "Once the server of [ksql] has read its command topic, it has applied every statement that it has \
            acknowledged, in the same order.",
    source: "ksqlDB documentation, Command Topic",
}];

#[derive(Clone, Default)]
pub(super) struct KsqlWatcher {
    /// The acknowledged commands, each with its time.
    promised: Vec<(Time, Command)>,
    record: KsqlRecord,
}

/// The figures of a scenario's ksqlDB port.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct KsqlRecord {
    /// The number of acknowledged statements that change definitions.
    pub definitions: u64,
    /// The number of inserted rows.
    pub rows: u64,
    /// The number of pull and push queries that it began to answer.
    pub queries: u64,
    /// The number of requests that it answered with a server error.
    pub failed: u64,
}

impl Watcher for KsqlWatcher {
    fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        let Some(server) = node.downcast::<Server>() else { return };
        for event in &server.engine.events {
            match event {
                Event::Defined(command) => {
                    self.record.definitions += 1;
                    self.promised.push((at, Command::clone(command)));
                }
                Event::InsertedRow => self.record.rows += 1,
                Event::BeganQuery => self.record.queries += 1,
                Event::Failed => self.record.failed += 1,
            }
        }
    }

    fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        let Some(Engine { executor, commands, .. }) = healthy_server(run) else { return Vec::new() };
        if !commands.is_loaded() {
            let loading =
                Pending::new(Symptom::ServiceStarting, format!("{HOST} is still loading {COMMAND_TOPIC}"));
            return vec![commands.holdup.iter().fold(loading, Pending::because)];
        }

        // A query that has failed is the client's business, and a served cluster's input never ends.
        let starting = commands.catalog().queries().filter(|query| {
            let state = executor.instances.get(&query.id).map(|instance| instance.view().state);
            matches!(state, Some(InstanceState::Starting | InstanceState::Rebalancing))
        });
        let summaries =
            starting.map(|query| format!("query {} is still starting or restoring on {HOST}", query.id));
        summaries.map(|summary| Pending::new(Symptom::ServiceRebalancing, summary)).collect()
    }

    fn violations(&mut self, run: &dyn RunView, _is_drained: bool) -> Vec<ServiceViolation> {
        let Some(Engine { commands, .. }) = healthy_server(run).filter(|it| it.commands.is_loaded()) else {
            return Vec::new();
        };
        let is_lost = |command: &Command| {
            commands
                .history
                .get(command.sequence as usize)
                .is_none_or(|it| it.has_failed || it.command != *command)
        };
        let lost = Vec::from_iter(self.promised.iter().filter(|(_, command)| is_lost(command)));

        let violation = lost.first().map(|(at, command)| ServiceViolation {
            property: LOST_DEFINITION,
            at: *at,
            causes: CauseScope::Partition(TopicPartition::new(COMMAND_TOPIC, 0)),
            evidence: vec![
                format!("at {}, {HOST} acknowledged the command {}", at.in_words(), command.id),
                format!(
                    "it lacks {}, of which this is the first",
                    counted(lost.len() as u64, "acknowledged command")
                ),
            ],
        });
        Vec::from_iter(violation)
    }

    fn findings(&mut self, run: &dyn RunView) -> Findings {
        // Only real clients define queries here, and they may break one on purpose.
        let failed = healthy_server(run).into_iter().flat_map(failures);
        Findings {
            reservations: failed.map(|what| ReservationKind::NotJudged.because(what)).collect(),
            record: Some(ServiceRecord::new(Ksql::MANIFEST.plural, self.record.clone())),
            has_written: true,
            ..Findings::default()
        }
    }
}

/// Returns the server, unless it is down or a fault never lets it go.
fn healthy_server(run: &dyn RunView) -> Option<&Engine> {
    let process = run.processes().into_iter().find(|process| !process.is_struck)?;
    process.node.downcast::<Server>().map(|server| &server.engine)
}

fn failures(engine: &Engine) -> Vec<String> {
    let commands = &engine.commands;
    let of_commands = commands.history.iter().filter(|applied| applied.has_failed);
    let of_commands =
        of_commands.map(|it| format!("{HOST} cannot replay the command {}: {}", it.command.id, it.message));
    let of_queries = commands.catalog().queries().filter_map(|query| {
        Some(format!("query {} has failed on {HOST}: {}", query.id, engine.failure(&query.id)?))
    });
    of_commands.chain(of_queries).collect()
}

impl KsqlRecord {
    fn in_words(&self) -> String {
        let KsqlRecord { definitions, rows, queries, failed } = *self;
        format!(
            "{} acknowledged, {} inserted, {} answered, {} failed",
            counted(definitions, "definition"),
            counted(rows, "row"),
            counted(queries, "SELECT"),
            counted(failed, "request")
        )
    }
}

impl Presentation for KsqlRecord {
    fn work(&self) -> Vec<Work> {
        let counts = [("definitions", self.definitions), ("rows", self.rows), ("queries", self.queries)];
        counts.map(|(part, count)| Work::done(part, count)).into()
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.line("ksql", self.in_words());
    }

    fn sections(&self) -> Vec<Section> {
        vec![Section::new("ksql", "ksqlDB's API", vec![Block::paragraph(format!("{}.", self.in_words()))])]
    }
}
