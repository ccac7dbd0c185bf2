//! The flags for metrics and alerts.

#![allow(missing_docs, reason = "clap would print the comments of groups and values as help")]

use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use trial_node::Span;
use trial_runner::monitoring::{LoadedExporter, MONITORING};
use trial_runner::spec::{AlertSpec, Kubernetes};
use trial_text::quantity::parse_span;

use crate::out::complain;

/// The names and labels of the scraped series.
#[derive(Clone, Debug, Default, Args)]
pub struct LabelArgs {
    /// Give metrics the labels of a Strimzi cluster, and add Kubernetes' series for containers and volumes. Alert
    /// rules that are written for Kubernetes imply it. [default: kafka/my-cluster]
    #[arg(long, value_name = "NAMESPACE/CLUSTER", require_equals = true)]
    pub kubernetes: Option<Option<Kubernetes>>,
    /// Add a label to all metrics, as your Prometheus does. `job` applies to brokers and controllers only. Can be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = label)]
    pub metrics_label: Vec<(String, String)>,
    /// Name the brokers' metrics as your exporter does, and leave out those that it lacks: strimzi, kafka-2_0_0,
    /// kafka-kraft-3_0_0, confluent, no-rules, strimzi-reporter, or its config file. Add `,0.20` for a JMX exporter
    /// before 1.0. [default: the names of all of them]
    #[arg(long, value_name = "NAME|FILE", value_parser = read_exporter)]
    pub exporter: Option<Arc<dyn LoadedExporter>>,
}

/// The alert rules to evaluate.
#[derive(Clone, Debug, Default, Args)]
pub struct AlertArgs {
    /// Say which of these alerts would have fired. Takes a Prometheus rule file, PrometheusRule resources, or a
    /// folder of them. Needs promtool. Can be repeated.
    #[arg(long = "alerts", id = "alerts", value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// The time between scrapes of metrics, and between evaluations of alert rules. [default: 15s]
    #[arg(long, value_name = "TIME", value_parser = interval)]
    pub scrape_interval: Option<Span>,
    #[command(flatten)]
    pub labels: LabelArgs,
}

impl LabelArgs {
    /// Describes the series, without any rules.
    pub fn spec(&self) -> AlertSpec {
        AlertSpec {
            exporter: self.exporter.as_ref().map(|exporter| exporter.argument()),
            labels: self.metrics_label.clone(),
            kubernetes: self.kubernetes.clone().map(Option::unwrap_or_default),
            ..AlertSpec::default()
        }
    }
}

impl AlertArgs {
    /// Returns true if any of the flags is given.
    pub fn is_given(&self) -> bool {
        self.spec() != AlertSpec::default()
    }

    /// Describes the rules and their series.
    pub fn spec(&self) -> AlertSpec {
        AlertSpec { rules: self.files.clone(), scrape_interval: self.scrape_interval, ..self.labels.spec() }
    }
}

fn label(text: &str) -> Result<(String, String), &'static str> {
    let is_name = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    match text.split_once('=') {
        Some(("instance", _)) => Err("`instance` tells the targets apart, so it cannot be set for all"),
        Some((name, value)) if is_name(name) => Ok((name.to_owned(), value.trim_matches('"').to_owned())),
        _ => Err("expected NAME=VALUE, such as env=prod; a name has letters, digits and underscores"),
    }
}

fn interval(text: &str) -> Result<Span, String> {
    let span = parse_span(text).map_err(|error| error.to_string())?;
    let fits = (1_000..=120_000).contains(&span.as_millis());
    fits.then(|| Span::from_millis(span.as_millis()))
        .ok_or_else(|| "expected a time from 1s to 2m".to_owned())
}

fn read_exporter(text: &str) -> Result<Arc<dyn LoadedExporter>, Box<dyn Error + Send + Sync>> {
    let exporter = (MONITORING.get().read_exporter)(text)?;
    if let Some(note) = exporter.note() {
        complain!("note: {note}");
    }
    Ok(exporter)
}
