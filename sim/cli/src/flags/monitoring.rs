//! The flags for metrics and alerts, and their output.

use std::fs::File;
use std::io::BufWriter;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use clap::Args;
use trial_node::Span;
use trial_runner::alerts::{Rules, check_expected};
use trial_runner::prometheus::{Exporter, Kubernetes, Monitoring, SCRAPE_INTERVAL, Samples};
use trial_scenarios::Scenario;
use trial_text::format::counted;
use trial_text::quantity::{format_span, parse_span};

/// The most scrapes in a run with alerts. promtool loads at most 10,000 samples per query.
const SCRAPES_MAX: u64 = 9_000;

/// The names and labels of the scraped series.
#[derive(Clone, Debug, Default, Args)]
pub struct LabelArgs {
    /// Give metrics the labels of a Strimzi cluster, and add Kubernetes' series for containers and volumes. Alert
    /// rules that are written for Kubernetes imply it. [default: kafka/my-cluster]
    #[arg(long, value_name = "NAMESPACE/CLUSTER", require_equals = true)]
    pub kubernetes: Option<Option<Kubernetes>>,
    /// Add a label to all metrics, as your Prometheus does. `job` applies to brokers and controllers only. Repeatable.
    #[arg(long, value_name = "NAME=VALUE", value_parser = label)]
    pub metrics_label: Vec<(String, String)>,
    /// Name the brokers' metrics as your exporter does, and leave out those that it lacks: strimzi, kafka-2_0_0,
    /// kafka-kraft-3_0_0, confluent, no-rules, strimzi-reporter, or its config file. Add `,0.20` for a JMX exporter
    /// before 1.0. [default: the names of all of them]
    #[arg(long, value_name = "NAME|FILE", value_parser = |text: &str| text.parse().map(Arc::<Exporter>::new))]
    pub exporter: Option<Arc<Exporter>>,
}

/// The alert rules to evaluate.
#[derive(Clone, Debug, Default, Args)]
pub struct AlertArgs {
    /// Say which of these alerts would have fired. Takes a Prometheus rule file, PrometheusRule resources, or a
    /// folder of them. Needs promtool. Repeatable.
    #[arg(long = "alerts", id = "alerts", value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// The time between scrapes of metrics, and between evaluations of alert rules. [default: 15s]
    #[arg(long, value_name = "TIME", value_parser = interval)]
    pub scrape_interval: Option<Span>,
    #[command(flatten)]
    pub labels: LabelArgs,
}

impl LabelArgs {
    /// Returns the settings for `scenario`. The flag's exporter wins over the scenario's.
    pub fn monitoring(&self, scenario: &Scenario) -> Result<Monitoring> {
        let named = scenario.expect.exporter.as_deref().map(Exporter::named).transpose();
        Ok(Monitoring {
            kubernetes: self.kubernetes(),
            labels: self.metrics_label.iter().cloned().collect(),
            exporter: self.exporter.clone().or(named.context("[expect] exporter")?.map(Arc::new)),
            ..Monitoring::default()
        })
    }

    pub fn is_given(&self) -> bool {
        self.kubernetes.is_some() || !self.metrics_label.is_empty() || self.exporter.is_some()
    }

    fn kubernetes(&self) -> Option<Kubernetes> {
        self.kubernetes.clone().map(Option::unwrap_or_default)
    }
}

impl AlertArgs {
    /// Loads and checks the rules. Returns `None` if there are none and no samples are wanted for `export`.
    pub fn monitoring(&self, scenario: &Scenario, export: bool) -> Result<Option<Monitoring>> {
        let rules =
            (!self.files.is_empty()).then(|| Rules::read(&self.files)).transpose().context("--alerts")?;
        check_expected(&scenario.expect, rules.as_ref())?;
        let of_labels = self.labels.monitoring(scenario)?;
        if rules.is_none() && !export {
            ensure!(
                self.scrape_interval.is_none() && !self.labels.is_given(),
                "--scrape-interval, --exporter, --kubernetes and --metrics-label need --alerts FILE or --metrics FILE"
            );
            return Ok(None);
        }
        let scrapes = scenario.planned_end().0 / self.scrape_interval.unwrap_or(SCRAPE_INTERVAL).0;
        ensure!(
            rules.is_none() || scrapes <= SCRAPES_MAX,
            "--alerts: the run has {scrapes} scrapes, and the limit is {SCRAPES_MAX}; raise --scrape-interval or shorten the scenario"
        );
        let mut monitoring = Monitoring { interval: self.scrape_interval, export, ..of_labels };
        if rules.as_ref().is_some_and(Rules::need_kubernetes) {
            monitoring.kubernetes.get_or_insert_default();
        }
        Ok(Some(Monitoring { rules: rules.map(Arc::new), ..monitoring }))
    }

    /// Returns the arguments that evaluate the same rules again.
    pub fn arguments(&self) -> Vec<String> {
        if self.files.is_empty() {
            return Vec::new();
        }
        let files = self.files.iter().map(|file| {
            ("--alerts", std::path::absolute(file).as_ref().unwrap_or(file).display().to_string())
        });
        let interval = self.scrape_interval.map(|interval| ("--scrape-interval", format_span(interval)));
        let labels = self
            .labels
            .metrics_label
            .iter()
            .map(|(name, value)| ("--metrics-label", format!("{name}={value}")));
        let kubernetes = self.labels.kubernetes().map(|place| format!("--kubernetes={place}"));
        let exporter = self.labels.exporter.as_ref().map(|exporter| ("--exporter", exporter.argument()));
        files
            .chain(exporter)
            .chain(interval)
            .chain(labels)
            .flat_map(|(flag, value)| [flag.to_owned(), value])
            .chain(kubernetes)
            .collect()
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

/// Parses `--metrics-end` into ms since the Unix epoch.
pub fn end(text: &str) -> Result<i64, &'static str> {
    let time = if text.eq_ignore_ascii_case("now") {
        Some(SystemTime::now())
    } else {
        humantime::parse_rfc3339_weak(text).ok()
    };
    let since_epoch = time.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    since_epoch
        .map(|time| time.as_secs() as i64 * 1000)
        .ok_or("expected `now` or a UTC time such as 2026-03-01T12:00:00Z")
}

/// Writes the OpenMetrics file. Returns a description for the summary.
pub fn export(mut samples: Samples, file: &Path, end_ms: Option<i64>, may_thin: bool) -> Result<String> {
    if let Some(end_ms) = end_ms {
        samples.end_at(end_ms);
    }
    let written = File::create(file)
        .and_then(|file| samples.write_open_metrics(&mut BufWriter::with_capacity(1 << 18, file), may_thin));
    let exported = written.with_context(|| format!("--metrics {}: cannot be written", file.display()))?;
    let start = humantime::format_rfc3339_seconds(
        UNIX_EPOCH + std::time::Duration::from_millis(samples.wall_start_ms.max(0) as u64),
    );
    let thinned = exported.partition_interval.map_or(String::new(), |interval| {
        format!("; partitions only every {}, unless you set --scrape-interval", format_span(interval))
    });
    Ok(format!(
        "{}: {} of {} series, from {start}{thinned}",
        file.display(),
        counted(exported.samples, "sample"),
        exported.series
    ))
}
