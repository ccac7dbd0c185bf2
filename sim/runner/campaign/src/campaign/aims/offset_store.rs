//! Aims at librdkafka's automatic offset store, which lets a timer commit a record that is still in work.
//!
//! A reader that is mostly idle is rarely at work when its timer fires. So its records take longer for a while,
//! as behind a slow database, and it is killed after the commit.

use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use trial_faults::{Fault, Point};
use trial_node::{Span, Time};
use trial_reports::promise::HarmKind;
use trial_scenarios::write::tables_mut;
use trial_service_api::{Actor, ScenarioView};
use trial_text::quantity::format_span;
use trial_wire::ApiKey;
use trial_workloads::Workload;

use super::clients::{Clients, WAIT_MAX};
use super::lifetimes::struck_from;
use super::load::Inflow;
use super::{Aim, AimedAt, RESTART};

/// The times per record of a reader that is slow for a while.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Slowdown {
    /// The number of the workload.
    workload: usize,
    /// All its `processing_time_changes`, each as a time and a time per record.
    changes: Vec<(Span, Span)>,
}

impl Slowdown {
    fn new(number: usize, reader: &Workload, from: Span, to: Span, each: Span) -> Slowdown {
        let own = reader.processing_time();
        let written = || own.changes.iter().map(|it| (it.at, it.processing_time));

        let mut changes = Vec::from_iter(written().filter(|(at, _)| *at < from));
        changes.extend([(from, each), (to, own.at(Time::ZERO + to))]);
        changes.extend(written().filter(|(at, _)| *at > to));
        Slowdown { workload: number, changes }
    }

    pub fn apply(&self, file: &mut Table) {
        let Some(reader) = tables_mut(file, "workload").nth(self.workload - 1) else { return };
        let changes = self.changes.iter().map(|(at, each)| {
            let fields = [("at", at), ("processing_time", each)];
            Value::Table(
                fields.into_iter().map(|(key, it)| (key.to_owned(), format_span(*it).into())).collect(),
            )
        });
        reader.insert("processing_time_changes".to_owned(), Value::Array(changes.collect()));
    }
}

/// Returns true for a consumer whose timer can commit a record before it is processed.
pub(super) fn stores_early(workload: &Workload) -> bool {
    let Workload::Consume(entry) = workload else { return false };
    let is = |name: &str, value: &str| entry.config.get(name).is_some_and(|it| it.text() == value);
    entry.group.is_some()
        && is("enable.auto.offset.store", "true")
        && !is("enable.auto.commit", "false")
        && workload.processing_time().longest() > Span::ZERO
}

/// Returns `None` unless such a consumer must lose nothing.
pub(super) fn aim(clients: &Clients<'_>) -> Option<Aim> {
    let scenario = clients.scenario;
    let (mut kills, mut slowdowns, mut longest_wait) = (Vec::new(), Vec::new(), Span::ZERO);
    for cluster in scenario.each_cluster() {
        for (index, (reader, hosts)) in cluster.hosted_workloads().into_iter().enumerate() {
            let is_own = |actor: &Actor| actor.hosts == hosts;
            let Some(actor) = clients.actors.iter().find(|it| is_own(it)) else { continue };
            let is_bound = actor.promise.or(scenario.promise).is_some_and(|it| it.forbid(HarmKind::Lost));
            if !is_bound || !stores_early(reader) || reader.lifetime().stop.is_some() {
                continue;
            }

            // A member is at work at every commit if records come faster than it takes them, or if one outlasts the timer.
            let inflow = Inflow::of(scenario, &reader.topics());
            let records = 2 * u64::from(reader.clients());
            let arrival = inflow.time_for_records(records).unwrap_or(RESTART);
            let each = arrival.min(actor.commit_interval + RESTART).max(reader.processing_time().longest());

            // One poll may return all these records, and no offset is stored until the next.
            let from = struck_from(scenario, reader);
            let armed = from + arrival.min(WAIT_MAX);
            let wait = (each.times(records) + actor.commit_interval + RESTART).min(WAIT_MAX);
            let commit = Some((Point::After, ApiKey::OffsetCommit));
            kills.extend(clients.starting_at(armed).strike(
                &is_own,
                usize::MAX,
                commit,
                &Fault::Kill,
                Some(RESTART),
            ));
            slowdowns.push(Slowdown::new(cluster.workload_number(index)?, reader, from, armed + wait, each));
            longest_wait = longest_wait.max(wait);
        }
    }

    let name = "a kill after OffsetCommit, during a slow record".to_owned();
    Some(Aim { slowdowns, ..Aim::new(name, AimedAt::Processes, kills, longest_wait)? })
}
