//! Samples the tasks of queries, and fills in their part of a run's record.

use trial_node::{Offset, Span, Time, TopicPartition};
use trial_service_api::RunView;
use trial_sorted::SortedMap;
use trial_streams_operators::{NodeDescription, Plan};

use super::QueryWatcher;
use crate::audit::Outcome;
use crate::report::{PullRecord, QueryRecord, RestorationRecord, StoreRecord, TaskRecord, TopologyNode};
use crate::{InstanceView, QueryEntry, TaskId, TaskRole};

const SAMPLE_INTERVAL_MIN: Span = Span::from_millis(250);
/// Samples thin out as a run gets long: each waits for this part of the time so far.
const SAMPLE_FRACTION: u64 = 500;

/// The samples of all tasks.
#[derive(Clone, Default)]
pub(super) struct QueryFigures {
    next_sample: Time,
    /// The high watermarks. That of a partition without a leader stays as it was.
    ends: SortedMap<TopicPartition, Offset>,
    /// By application id.
    tasks: SortedMap<String, SortedMap<TaskId, TaskSamples>>,
}

#[derive(Clone, Default)]
struct TaskSamples {
    /// The furthest that any instance has processed. They outlast it, so lag grows while a task has no instance.
    positions: SortedMap<TopicPartition, Offset>,
    lag: Vec<(u64, u64)>,
    stores: Vec<StoreRecord>,
}

impl QueryWatcher {
    pub(super) fn records(&self, run: &dyn RunView) -> Vec<QueryRecord> {
        let QueryWatcher { queries, options, audit, figures } = self;
        let applications =
            queries.entries().flat_map(|entry| entry.program.applications.iter().map(move |it| (entry, it)));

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
            result: super::rows::result(application, queries, audit, options.all_rows),
            pulls: pull_records(run, entry, &application.id),
        });
        records.collect()
    }
}

fn pull_records(run: &dyn RunView, entry: &QueryEntry, query_id: &str) -> Vec<PullRecord> {
    let own = entry.pull_clients().filter(|(_, pull)| pull.query == query_id);
    let stats = own.filter_map(|(host, _)| super::pull_stats(run, &host));
    stats
        .map(|it| PullRecord { asked: it.asked, answered: it.answered, longest_gap_ns: it.longest_gap.0 })
        .collect()
}

impl QueryFigures {
    pub fn is_due(&self, now: Time) -> bool {
        self.next_sample <= now
    }

    pub fn sample(&mut self, run: &dyn RunView) {
        let now = run.now();
        self.next_sample = now + SAMPLE_INTERVAL_MIN.max(Span(now.0 / SAMPLE_FRACTION));

        self.ends.extend(run.log_ends().into_iter().map(|(tp, ends)| (tp, ends.high_watermark)));
        for instance in run.processes().into_iter().flat_map(super::instances) {
            self.see(instance.view());
        }
        self.note_lag(now);
    }

    fn see(&mut self, instance: InstanceView) {
        let tasks = self.tasks.entry(instance.application).or_default();
        for task in instance.tasks.into_iter().filter(|task| task.role == TaskRole::Active) {
            let samples = tasks.entry(task.id).or_default();
            for (tp, position) in
                task.inputs.into_iter().filter_map(|input| Some((input.tp, input.position?)))
            {
                let furthest = samples.positions.entry(tp).or_insert(position);
                *furthest = position.max(*furthest);
            }
            samples.stores = task.stores;
        }
    }

    fn note_lag(&mut self, now: Time) {
        for task in self.tasks.values_mut().flat_map(SortedMap::values_mut) {
            let behind =
                task.positions.iter().filter_map(|(tp, at)| u64::try_from(self.ends.get(tp)?.0 - at.0).ok());
            let lag: u64 = behind.sum();
            if task.lag.last().map_or(0, |(_, last)| *last) != lag {
                task.lag.push((now.0, lag));
            }
        }
    }

    fn task_records(&self, outcome: &Outcome) -> Vec<TaskRecord> {
        let mut records = SortedMap::<TaskId, TaskRecord>::new();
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
