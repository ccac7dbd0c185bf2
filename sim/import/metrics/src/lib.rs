//! Writes a workload from a running cluster, from the history in Prometheus, or from both.
//!
//! ```text
//! cloudwatch: rates as counters -> export
//! export: saved samples -> history: each topic's traffic by day -> estimate: rates, retention, growth
//! server: samples if they are few, or else sums that PromQL makes -> the same history
//! both -> brokers: each broker's CPU use and traffic over time
//! ```
//!
//! Topics that start with `__` are left out. An earlier history is replaced or removed with its list, even if its lines
//! were edited. A file with another first line stays, with a note.

mod brokers;
mod check;
mod cloudwatch;
mod dots;
mod estimate;
mod export;
mod gauges;
mod history;
mod labels;
mod names;
mod offsets;
mod series;
mod server;
mod shape;

use std::path::PathBuf;

use trial_bench::topics::TopicLoad;
use trial_bench_real::history::HistoryRow;
use trial_import_inputs::patterns::{check_patterns, is_selected};
use trial_import_inputs::{FileAccount, ImportError};
use trial_node::Span;
use trial_remote_cluster::HttpApi;

pub use export::is_export;

/// The place that has a cluster's metrics.
pub enum MetricSource {
    /// The query API of Prometheus.
    Server(Box<HttpApi>),
    /// Saved exports. `-` stands for standard input.
    Files(Vec<PathBuf>),
}

/// The part of the metrics to read.
#[derive(Clone, Debug, Default)]
pub struct MetricFilter {
    /// The length of the history. Defaults to four weeks of a server, and all of an export.
    pub since: Option<Span>,
    /// Label matchers, such as `cluster="prod"`.
    pub matchers: Vec<String>,
    /// Patterns for topics, in which `*` stands for any text.
    pub topics: Vec<String>,
    /// The names of metrics, such as `records=my_counter`.
    pub names: Vec<String>,
}

/// An imported list of topics.
#[derive(Clone, Debug)]
pub struct Workload {
    /// At least one topic.
    pub topics: Vec<TopicLoad>,
    /// The history of the brokers, oldest first. It is empty if their number is unknown, or topics were selected.
    pub brokers: Vec<HistoryRow>,
    /// Everything that was estimated or left out, with reasons.
    pub notes: Vec<String>,
    /// The share of each export that was understood.
    pub files: Vec<FileAccount>,
}

impl Workload {
    /// Selects from the `topics` of a cluster that was watched for the time `sample`.
    ///
    /// # Errors
    /// [`ImportError`].
    pub fn of_sample(
        mut topics: Vec<TopicLoad>,
        sample: Span,
        patterns: &[String],
    ) -> Result<Workload, ImportError> {
        select(&mut topics, patterns)?;
        let note = format!(
            "the rates are those of {}; for peaks and growth, add --prometheus URL",
            sample.in_words()
        );
        let notes = vec![note, "consumers without a group are not seen".to_owned()];
        Ok(Workload { topics, brokers: Vec::new(), notes, files: Vec::new() })
    }

    /// Reads rates from metrics. The topics of the running `cluster` supply the settings.
    ///
    /// # Errors
    /// [`ImportError`].
    pub fn of_metrics(
        source: &MetricSource,
        filter: &MetricFilter,
        mut cluster: Option<Vec<TopicLoad>>,
        progress: &dyn Fn(&str),
    ) -> Result<Workload, ImportError> {
        cluster.iter_mut().try_for_each(|topics| select(topics, &filter.topics))?;
        let matchers = labels::matchers(filter)?;
        let since = filter.since.map(|since| (since.0 as f64 / 1e9).min(history::LENGTH_MAX));
        let names = names::MetricNames::parse(&filter.names)?;
        let (mut history, files) = match source {
            MetricSource::Server(api) => (server::read(api, &names, &matchers, since, progress)?, Vec::new()),
            MetricSource::Files(files) => export::read(files, &names, &matchers, since)?,
        };

        dots::restore(&mut history, cluster.as_deref().unwrap_or_default());
        let mut workload = estimate::workload(&history, cluster)?;
        select(&mut workload.topics, &filter.topics)?;
        if workload.brokers.is_empty() {
            let reason = if labels::selects_topics(&matchers) {
                "they also carry the topics that are not selected"
            } else {
                "neither a label such as instance nor kafka_brokers shows their number"
            };
            workload.notes.push(format!(
                "no history of the brokers, since {reason}; sizing assumes the model's own CPU costs"
            ));
        }
        Ok(Workload { files, ..workload })
    }
}

fn select(topics: &mut Vec<TopicLoad>, patterns: &[String]) -> Result<(), ImportError> {
    check_patterns(patterns, &Vec::from_iter(topics.iter().map(|topic| topic.name.as_str())))?;
    topics.retain(|topic| is_selected(patterns, &topic.name));
    if topics.is_empty() {
        return Err(ImportError::new("the cluster", "it shows no topics, apart from internal ones"));
    }
    Ok(())
}

fn unusable(what: impl ToString) -> ImportError {
    ImportError::new("Prometheus", what)
}
