//! `trial import --workload`: writes a list of topics from a running cluster or from Prometheus.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::Args;
use trial_bench::topics::to_csv;
use trial_bench_real::topics::{of_cluster, refit_retention};
use trial_commands::flags::remote::RemoteArgs;
use trial_commands::input;
use trial_commands::out::complain;
use trial_commands::out::status::Status;
use trial_import_metrics::{MetricFilter, MetricSource, Workload, is_export};
use trial_node::Span;
use trial_remote_cluster::{ApiAccess, HttpApi};
use trial_text::format::{bytes, counted};

use super::{ImportArgs, history, print_notes};
use crate::size::sample_logs;

#[derive(Debug, Args)]
#[command(next_help_heading = "Workload")]
pub struct WorkloadArgs {
    /// Write the topics and their rates as CSV, for `trial size` and `trial bench`. An output name that ends in
    /// .csv implies it, as do the flags below.
    #[arg(long)]
    workload: bool,
    /// The time over which to measure the running cluster's rates. [default: 10s]
    #[arg(long, value_name = "TIME", value_parser = time, requires = RemoteArgs::GROUP)]
    sample: Option<Span>,
    /// Read rates, peaks and growth from this Prometheus or saved export. Logs in with PROMETHEUS_USER and
    /// PROMETHEUS_PASSWORD, or with PROMETHEUS_TOKEN; add _FILE to a name to read its value from a file.
    #[arg(long, value_name = "URL|FILE")]
    prometheus: Option<String>,
    /// The length of the history to read. [default: 4w, or all of an export]
    #[arg(long, value_name = "TIME", value_parser = time)]
    since: Option<Span>,
    /// Take only the series with these labels, as in 'cluster="prod"'.
    #[arg(long = "match", value_name = "LABELS")]
    matchers: Vec<String>,
    /// Read a metric under this name, as in records=my_messages_total. The kinds are records, bytes-in, bytes-out,
    /// log-size, replicas, start-offset, end-offset, group-offset, batches, cpu, cores, requests and connections.
    /// Can be repeated.
    #[arg(long, value_name = "KIND=NAME")]
    metric: Vec<String>,
    /// Send this header to Prometheus, as in 'X-Scope-OrgID: shop', or those in @FILE. Can be repeated.
    #[arg(long, value_name = "NAME: VALUE", requires = "prometheus")]
    header: Vec<String>,
    /// Trust the CAs in this PEM file for Prometheus, in place of the system's.
    #[arg(long, alias = "cacert", value_name = "FILE", requires = "prometheus")]
    tls_ca: Option<PathBuf>,
    /// Show Prometheus the client certificate in this PEM file.
    #[arg(long, value_name = "FILE", requires = "prometheus")]
    tls_cert: Option<PathBuf>,
    /// The certificate's private key, if it has a file of its own.
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    tls_key: Option<PathBuf>,
}

/// Returns true if the arguments ask for a workload, and not for a scenario.
pub fn is_wanted(import: &ImportArgs) -> bool {
    let flags = &import.workload;
    let extension = import.output.as_deref().and_then(Path::extension).unwrap_or_default();
    flags.workload
        || flags.sample.or(flags.since).is_some()
        || flags.prometheus.is_some()
        || !flags.matchers.is_empty()
        || !flags.metric.is_empty()
        || extension.eq_ignore_ascii_case("csv")
        || import.files.iter().any(|file| is_export(file))
}

/// Writes the workload, and its notes to standard error.
pub fn import(import: &ImportArgs) -> Result<bool> {
    refuse_scenario_flags(import)?;
    let flags = &import.workload;
    let source = flags.source(&import.files)?;
    let status = Status::new();

    let sample = flags.sample.unwrap_or(Span::from_secs(10));
    let mut live = None;
    let mut survey = None;
    if import.remote.is_given() {
        let mut cluster = crate::remote::connect(&import.remote)?;
        let survey = survey.insert(cluster.admin().survey());
        status.say("measuring the cluster's rate");
        let ([before, after], apart) = sample_logs(cluster.admin(), sample, &|| true)?;
        live = Some(of_cluster(survey, [&before, &after], apart));
    }

    let filter = MetricFilter {
        since: flags.since,
        matchers: flags.matchers.clone(),
        topics: import.topic.clone(),
        names: flags.metric.clone(),
    };
    let Workload { mut topics, brokers, mut notes, files } = match source {
        Some(source) => Workload::of_metrics(&source, &filter, live, &|what| status.say(what))?,
        None => Workload::of_sample(live.unwrap_or_default(), sample, &filter.topics)?,
    };
    status.clear();
    if let Some(survey) = &survey {
        for topic in &mut topics {
            refit_retention(topic, survey);
        }
        notes.extend(survey.unread.iter().map(ToString::to_string));
    }

    let next = history::write_with_list(import, &to_csv(&topics), &brokers, &mut notes)?;
    let traffic: f64 = topics.iter().map(|topic| topic.average * topic.record_bytes as f64).sum();
    let summary =
        format!("{} with {}/s on average", counted(topics.len() as u64, "topic"), bytes(traffic as u64));
    print_notes(&summary, &files, &notes);
    if let Some(next) = next {
        complain!("{next}");
    }
    Ok(true)
}

fn refuse_scenario_flags(import: &ImportArgs) -> Result<()> {
    let flags = [
        ("--fail", import.fail.is_some()),
        ("--from", import.from.is_some()),
        ("--until", import.until.is_some()),
        ("--brokers", import.brokers.is_some()),
        ("--zones", import.zones.is_some()),
        ("--max-partitions", import.max_partitions != trial_import::PARTITIONS_DEFAULT),
        ("--cluster", import.cluster.is_some()),
        ("--profile", !import.profile.is_empty()),
        ("--no-load", import.no_load),
    ];
    for (flag, is_given) in flags {
        ensure!(!is_given, "{flag} applies only to scenarios; select a workload with --topic and --match");
    }
    Ok(())
}

impl WorkloadArgs {
    /// Returns the files that the output must not replace.
    pub fn inputs(&self) -> impl Iterator<Item = &Path> {
        let certificates =
            [&self.tls_ca, &self.tls_cert, &self.tls_key].into_iter().filter_map(|file| file.as_deref());
        let headers = self.header.iter().filter_map(|header| header.strip_prefix('@'));
        certificates.chain(headers.chain(self.prometheus.as_deref()).map(Path::new))
    }

    fn source(&self, files: &[PathBuf]) -> Result<Option<MetricSource>> {
        if let Some(url) =
            self.prometheus.as_ref().filter(|it| it.contains([':', '@']) && !Path::new(it).exists())
        {
            ensure!(files.is_empty(), "give either the URL of Prometheus or saved exports");
            let api = HttpApi::new(url, self.access()?).map_err(|what| anyhow!("--prometheus: {what}"))?;
            return Ok(Some(MetricSource::Server(Box::new(api))));
        }

        ensure!(
            !files.iter().any(|file| file.to_string_lossy().contains("://")),
            "put --prometheus before the URL"
        );
        if let Some(file) = files.iter().find(|file| file.is_dir() || (file.is_file() && !is_export(file))) {
            bail!(
                "{}: found no samples with timestamps; a workload needs --bootstrap or --prometheus",
                file.display()
            );
        }
        let files = Vec::from_iter(self.prometheus.iter().map(PathBuf::from).chain(files.iter().cloned()));
        if files.is_empty() {
            ensure!(
                self.since.is_none() && self.matchers.is_empty() && self.metric.is_empty(),
                "--since, --match and --metric need --prometheus"
            );
            return Ok(None);
        }
        Ok(Some(MetricSource::Files(files)))
    }

    fn access(&self) -> Result<ApiAccess> {
        let mut headers = Vec::new();
        for header in &self.header {
            let lines = match header.strip_prefix('@') {
                Some(file) => {
                    input::files::any_text(Path::new(file)).with_context(|| format!("--header @{file}"))?
                }
                None => header.clone(),
            };
            for line in lines.lines().filter(|line| !line.trim().is_empty()) {
                let (name, value) =
                    line.split_once(':').context("--header needs a name, a colon and a value")?;
                headers.push((name.trim().to_owned(), value.trim().to_owned()));
            }
        }

        let user = variable("PROMETHEUS_USER")?;
        let password = variable("PROMETHEUS_PASSWORD")?;
        ensure!(user.is_some() == password.is_some(), "set both PROMETHEUS_USER and PROMETHEUS_PASSWORD");
        Ok(ApiAccess {
            basic: user.zip(password),
            token: variable("PROMETHEUS_TOKEN")?,
            headers,
            authorities: self.tls_ca.clone(),
            certificate: self.tls_cert.clone(),
            key: self.tls_key.clone(),
            trust_hint: "See --tls-ca, --tls-cert and --tls-key",
        })
    }
}

/// Reads the variable `name`, or the file that `name_FILE` names.
fn variable(name: &str) -> Result<Option<String>> {
    let text = match std::env::var_os(format!("{name}_FILE")).filter(|file| !file.is_empty()) {
        Some(file) => input::files::any_text(Path::new(&file)).with_context(|| format!("{name}_FILE"))?,
        None => std::env::var_os(name).unwrap_or_default().to_string_lossy().into_owned(),
    };
    Ok(Some(text.trim_end_matches('\n').to_owned()).filter(|text| !text.is_empty()))
}

fn time(text: &str) -> Result<Span, &'static str> {
    let span = trial_text::quantity::parse_span(text).ok().filter(|span| *span > Span::ZERO);
    span.ok_or("expected a time above zero with its unit, such as 30s, 12h or 4w")
}
