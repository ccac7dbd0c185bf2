//! Samples the tasks of queries, and fills in their part of a run's record.

use std::collections::BTreeMap;

use trial_node::{Offset, Span, Time, TopicPartition};
use trial_query::audit::Outcome;
use trial_query::{Instance, InstanceView, Role, TaskId};
use trial_reports::{QueryRecord, RestorationRecord, StoreRecord, TaskRecord, TopologyNode};
use trial_streams::{NodeDescription, Plan};
use trial_world::Engine;

use crate::member::Member;
use crate::run::Run;

const SAMPLE_INTERVAL_MIN: Span = Span::from_millis(250);
/// Samples thin out as a run gets long: each waits for this part of the time so far.
const SAMPLE_FRACTION: u64 = 500;

/// The samples of all tasks.
#[derive(Default)]
pub(crate) struct QueryFigures {
    /// See [`RunOptions::all_rows`](crate::RunOptions::all_rows).
    pub all_rows: bool,
    next_sample: Time,
    /// The high watermarks. That of a partition without a leader stays as it was.
    ends: BTreeMap<TopicPartition, Offset>,
    /// By application id.
    tasks: BTreeMap<String, BTreeMap<TaskId, TaskSamples>>,
}

#[derive(Default)]
struct TaskSamples {
    /// The furthest that any instance has processed. They outlast it, so lag grows while a task has no instance.
    positions: BTreeMap<TopicPartition, Offset>,
    lag: Vec<(u64, u64)>,
    stores: Vec<StoreRecord>,
}

impl<E: Engine<Member>> Run<E> {
    /// Lists the instances of the scenario's queries whose processes exist.
    pub fn query_instances(&self) -> impl Iterator<Item = &Instance> {
        super::instances(&self.world).map(|(_, instance)| instance)
    }

    /// Samples the tasks, if there are any and a sample is due.
    pub(crate) fn sample_queries(&mut self) {
        let now = self.world.now();
        if self.scenario.queries.is_empty() || now < self.watch.query_figures.next_sample {
            return;
        }
        let (views, ends) = (Vec::from_iter(self.query_instances().map(Instance::view)), self.ends());
        let figures = &mut self.watch.query_figures;
        figures.next_sample = now + SAMPLE_INTERVAL_MIN.max(Span(now.0 / SAMPLE_FRACTION));
        figures.ends.extend(ends.into_iter().map(|(tp, (high_watermark, _))| (tp, high_watermark)));
        views.into_iter().for_each(|view| figures.see(view));
        figures.note_lag(now);
    }

    pub(crate) fn query_records(&mut self) -> Vec<QueryRecord> {
        self.watch.query_figures.next_sample = Time::ZERO;
        self.sample_queries();
        let (Some(audit), figures) = (&self.watch.queries, &self.watch.query_figures) else {
            return Vec::new();
        };
        let applications = self
            .scenario
            .query_entries()
            .flat_map(|entry| entry.program.applications.iter().map(move |it| (entry, it)));
        let records = applications.zip(audit.outcomes()).map(|((entry, application), outcome)| QueryRecord {
            name: entry.name.clone(),
            id: application.id.clone(),
            application_id: outcome.application.clone(),
            sql: application.sql.clone(),
            guarantee: if application.settings.exactly_once { "exactly_once_v2" } else { "at_least_once" }
                .to_owned(),
            processed: outcome.counts.processed,
            processed_again: outcome.processed_again,
            late: outcome.counts.late,
            undecodable: outcome.counts.undecodable,
            outputs: outcome.outputs,
            topology: topology(&application.plan),
            tasks: figures.task_records(outcome),
            result: super::rows::result(application, &self.scenario, audit, figures.all_rows),
        });
        records.collect()
    }
}

impl QueryFigures {
    fn see(&mut self, instance: InstanceView) {
        let tasks = self.tasks.entry(instance.application).or_default();
        for task in instance.tasks.into_iter().filter(|task| task.role == Role::Active) {
            let samples = tasks.entry(task.id).or_default();
            for (tp, position) in
                task.inputs.into_iter().filter_map(|input| Some((input.tp, input.position?)))
            {
                let furthest = samples.positions.entry(tp).or_insert(position);
                *furthest = position.max(*furthest);
            }
            let stores = task.stores.into_iter();
            samples.stores = stores
                .map(|it| StoreRecord { name: it.name, entries: it.entries, bytes: it.bytes })
                .collect();
        }
    }

    fn note_lag(&mut self, now: Time) {
        for task in self.tasks.values_mut().flat_map(BTreeMap::values_mut) {
            let behind =
                task.positions.iter().filter_map(|(tp, at)| u64::try_from(self.ends.get(tp)?.0 - at.0).ok());
            let lag: u64 = behind.sum();
            if task.lag.last().map_or(0, |(_, last)| *last) != lag {
                task.lag.push((now.0, lag));
            }
        }
    }

    fn task_records(&self, outcome: &Outcome) -> Vec<TaskRecord> {
        let mut records = BTreeMap::<TaskId, TaskRecord>::new();
        for start in &outcome.restorations {
            records.entry(start.task).or_default().restorations.push(RestorationRecord {
                instance: start.instance.clone(),
                at_ns: start.at.0,
                took_ns: start.took.0,
                records: start.records,
            });
        }
        let completed = records.into_iter().map(|(id, record)| {
            let counts = outcome.tasks.get(&id).copied().unwrap_or_default();
            let samples = self.tasks.get(&outcome.application).and_then(|tasks| tasks.get(&id));
            let (lag, stores) = samples.map(|it| (it.lag.clone(), it.stores.clone())).unwrap_or_default();
            TaskRecord {
                id: id.to_string(),
                processed: counts.processed,
                late: counts.late,
                lag,
                stores,
                ..record
            }
        });
        completed.collect()
    }
}

fn topology(plan: &Plan) -> Vec<Vec<TopologyNode>> {
    let node = |node: NodeDescription<'_>| TopologyNode {
        name: node.name.to_owned(),
        topic: node.topic.map(str::to_owned),
        store: node.store.map(str::to_owned),
        notes: node.notes.to_vec(),
        children: node.children.into_iter().map(str::to_owned).collect(),
        reads: node.reads.map(str::to_owned),
    };
    plan.sub_topologies().iter().map(|part| plan.nodes_of(part).into_iter().map(node).collect()).collect()
}
