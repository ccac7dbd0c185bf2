//! A worker's MBeans, under Kafka's names.

use trial_connect_api::{Machine, MetricSink};
use trial_node::{Now, Span, Time};
use trial_service_api::{JmxExporter, Reading, ReadingValue, ServiceNode};
use trial_sorted::SortedMap;

use crate::store::{Job, State};
use crate::task::Task;
use crate::{Herder, Worker};

const WORKER: &str = "connect-worker-metrics";

/// The attributes that count a connector's tasks on one worker, with the state that each counts.
const TASK_COUNTS: [(&str, State); 4] = [
    ("connector-running-task-count", State::Running),
    ("connector-paused-task-count", State::Paused),
    ("connector-failed-task-count", State::Failed),
    ("connector-unassigned-task-count", State::Unassigned),
];

/// Describes the exporters of the workers on `hosts`. `component` is `connect` or `mirrormaker2`.
pub fn exporter(component: &'static str, hosts: Vec<String>) -> JmxExporter {
    JmxExporter { component, hosts, read }
}

fn read(node: &ServiceNode, now: Time, out: &mut dyn FnMut(Reading<'_>)) {
    let Some(Worker { herder, .. }) = node.downcast() else { return };
    for (job, state) in herder.jobs() {
        let status = state.unwrap_or(State::Unassigned).name().to_ascii_lowercase();
        let (kind, task) = match job {
            Job::Connector(_) => ("connector-metrics", None),
            Job::Task(id) => ("connector-task-metrics", Some(id.task.to_string())),
        };
        let mut tags = vec![("connector", job.connector())];
        tags.extend(task.as_deref().map(|task| ("task", task)));
        out(Reading { kind, tags: &tags, attribute: "status", value: ReadingValue::Text(&status) });
    }

    let numbers: &mut MetricSink<'_> = &mut |kind, tags, attribute, number| {
        out(Reading { kind, tags, attribute, value: ReadingValue::Number(number) });
    };
    count_jobs(herder, numbers);
    rebalances(herder, now, numbers);
    for task in herder.tasks() {
        of_task(task, now, numbers);
    }
}

fn count_jobs(herder: &Herder, out: &mut MetricSink<'_>) {
    out(
        WORKER,
        &[],
        "connector-count",
        herder.jobs().filter(|(job, _)| matches!(job, Job::Connector(_))).count() as f64,
    );
    out(WORKER, &[], "task-count", herder.tasks().count() as f64);

    let mut states: SortedMap<&str, Vec<State>> = SortedMap::new();
    for (job, state) in herder.jobs().filter(|(job, _)| matches!(job, Job::Task(_))) {
        states.entry(job.connector()).or_default().push(state.unwrap_or(State::Unassigned));
    }
    for (connector, states) in states {
        let tags = [("connector", connector)];
        out(WORKER, &tags, "connector-total-task-count", states.len() as f64);
        for (attribute, counted) in TASK_COUNTS {
            out(WORKER, &tags, attribute, states.iter().filter(|state| **state == counted).count() as f64);
        }
    }
}

fn rebalances(herder: &Herder, now: Time, out: &mut MetricSink<'_>) {
    let figures = herder.rebalances();
    let mut out = |attribute, value| out("connect-worker-rebalance-metrics", &[], attribute, value);
    out("completed-rebalances-total", figures.completed as f64);
    out("epoch", herder.generation().into());
    out("rebalancing", figures.since.is_some().into());
    if let Some(at) = figures.last_completed_at {
        out("time-since-last-rebalance-ms", millis(now.since(at)));
    }
}

fn of_task(task: &Task, now: Time, out: &mut MetricSink<'_>) {
    let figures = task.figures();
    let number = task.id().task.to_string();
    let tags = [("connector", task.id().connector.as_str()), ("task", &number)];
    let mut counts = |kind, counts: &[(&'static str, u64)]| {
        counts.iter().for_each(|(attribute, count)| out(kind, &tags, attribute, *count as f64));
    };

    counts(
        "task-error-metrics",
        &[
            ("total-record-failures", figures.record_failures),
            ("total-record-errors", figures.record_errors),
            ("total-records-skipped", figures.records_skipped),
            ("total-retries", figures.retries),
            ("total-errors-logged", figures.errors_logged),
            ("deadletterqueue-produce-requests", figures.dead_letter_requests),
            ("deadletterqueue-produce-failures", figures.dead_letter_failures),
        ],
    );
    if task.source().is_some() {
        counts(
            "source-task-metrics",
            &[
                ("source-record-poll-total", figures.records_polled),
                ("source-record-write-total", figures.records_written),
                ("source-record-active-count", figures.records_active),
            ],
        );
    }
    if task.sink().is_some() {
        counts(
            "sink-task-metrics",
            &[
                ("sink-record-read-total", figures.records_read),
                ("sink-record-send-total", figures.records_sent),
                ("sink-record-active-count", figures.records_active),
                ("partition-count", figures.partitions),
                ("offset-commit-completion-total", figures.commits),
            ],
        );
    }

    let commits = figures.commits + figures.commit_failures;
    let mut own = |attribute, value| out("connector-task-metrics", &tags, attribute, value);
    own("batch-size-max", figures.batch_size_max as f64);
    own("offset-commit-max-time-ms", millis(figures.commit_time_max));
    own("offset-commit-failure-percentage", figures.commit_failures as f64 / commits.max(1) as f64);
    own("offset-commit-success-percentage", figures.commits as f64 / commits.max(1) as f64);

    // No metric reads the wall clock.
    let machine = task.source().map(|it| it as &dyn Machine).or(task.sink().map(|it| it as &dyn Machine));
    machine.into_iter().for_each(|machine| machine.metrics(Now { mono: now, wall_ms: 0 }, out));
}

fn millis(span: Span) -> f64 {
    span.0 as f64 / 1e6
}
