//! The arguments of `trial bench`.

#![allow(missing_docs, reason = "clap would print the comments of groups and values as help")]

use std::num::NonZeroU16;
use std::path::PathBuf;

use clap::Args;
use trial_bench::amounts;
use trial_bench::plan::ValueStyle;
use trial_campaign::campaign::Shard;
use trial_node::Span;
use trial_node::config::plain_value;
use trial_reports::{ReservationKind, Tolerance};
use trial_scenarios::corpus::SizeMix;
use trial_workloads::Rate;

use crate::flags::kubernetes::{HEADING, KubernetesArgs};
use crate::flags::remote::RemoteArgs;

/// The default of `--brokers`.
pub const BROKERS: u32 = 3;
const PARTS_MAX: u32 = 1_000;

/// The value of `--parts`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartCount {
    PerCore,
    Exactly(u32),
}

/// `trial bench`.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  trial bench                                          find a simulated cluster's highest sustainable rate
  trial bench --rate 50k/s --size 1KiB --acks all      measure latency at this rate
  trial bench --bootstrap broker:9092 --max --p99 20ms  find a real cluster's highest rate with p99 at most 20 ms
  trial bench --bootstrap broker:9092 --parts auto     use all cores; --on kubernetes --parts 8 uses pods
  trial bench --payload orders.jsonl --codecs          compare all codecs and levels on your own data
  trial bench --rate 20k/s --p99 30ms --sweep linger.ms=0,5,20 --sweep partitions=6,60
                                                       find the cheapest setting that meets a goal
  trial bench kafka-producer-perf-test --topic t --num-records 9000 --record-size 99 --throughput -1
                                                       run a command line of Kafka's own tools
  trial bench --queue --processing-time 50ms           give the same jobs to a share group and a consumer group
  trial bench topics.csv                               run the peaks of a list of topics
  trial bench workload.yaml driver.yaml                run unmodified OpenMessaging Benchmark files
  trial bench merge parts.log                          report on the logs of a Job, or on the folders of shards

Rates: 50000/s, 200k/s, 3000/min. Sizes: 100B, 1KiB, 64kB. Times: 250ms, 30s, 1m30s.
To continue a sweep that was stopped, run the same command again.
Exit codes: 0 pass, 1 records failed or the load was not sustained, 2 inconclusive or bad input.")]
#[command(mut_args = RemoteArgs::adapt(
    |bootstrap| bootstrap
        .help_heading("Target")
        .conflicts_with("machine")
        .help("Measure the Kafka cluster at these addresses instead of a simulated one"),
    |config| config
        .help_heading("Target")
        .conflicts_with("serve")
        .help("A properties file with connection settings (TLS, SASL) and other client configs"),
))]
pub struct Bench {
    /// Take the load from a list of topics (.csv), a scenario file (.toml), or OpenMessaging Benchmark workload
    /// and driver files (.yaml). Or name kafka-producer-perf-test or kafka-consumer-perf-test, and give its flags.
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,

    #[command(flatten)]
    pub remote: RemoteArgs,
    /// Use this existing topic instead of a temporary one. The records written to it are not deleted.
    #[arg(long, value_name = "TOPIC", conflicts_with = "topics", help_heading = "Target")]
    pub topic: Option<String>,
    /// Measure Trial's own brokers over TCP, on this machine.
    #[arg(long, conflicts_with = "bootstrap", help_heading = "Target")]
    pub serve: bool,
    /// Run the same load against RabbitMQ: amqp://user:password@host:5672/vhost. Client options go in the
    /// query: ?prefetch=300 (messages per consumer) and &unconfirmed=1000 (messages in flight per producer).
    /// With --queue, it runs beside Kafka instead of in its place.
    #[arg(long, value_name = "ADDRESS", conflicts_with = "share", help_heading = "Target")]
    pub rabbitmq: Option<String>,
    /// Number of brokers to simulate or serve. A scenario file sets its own.
    #[arg(long, default_value_t = BROKERS, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=99), help_heading = "Target")]
    pub brokers: u32,
    /// The version of Kafka that the simulated or served brokers behave like, from 3.9 to 4.4. The clients keep
    /// their settings, so that results compare.
    #[arg(long, value_name = "VERSION", conflicts_with = "bootstrap", help_heading = "Target")]
    pub kafka: Option<trial_node::KafkaVersion>,
    /// Set a config on the simulated or served brokers. Can be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = setting, help_heading = "Target")]
    pub broker_config: Vec<(String, String)>,

    #[command(flatten)]
    pub hardware: super::machine::MachineFlags,
    /// Spread the simulated brokers and clients over this many zones. [default: 1, or a scenario's racks]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=9), help_heading = "Machines")]
    pub zones: Option<u32>,
    /// Simulate values as sizes only. This is faster and needs less memory, but estimates their compression.
    #[arg(long, help_heading = "Machines")]
    pub miniature: bool,

    /// Total record rate across all producers. If omitted, Trial searches for the highest sustainable rate.
    #[arg(long, value_name = "RATE", value_parser = amounts::pace, help_heading = "Load")]
    pub rate: Option<Rate>,
    /// Change the rate linearly during the measurement: `--ramp 10k/s..100k/s`.
    #[arg(long, value_name = "RATE..RATE", value_parser = ramp, conflicts_with = "rate", help_heading = "Load")]
    pub ramp: Option<(Rate, Rate)>,
    /// With --rate: send at this rate for one second, between two spells of nine seconds at --rate.
    #[arg(long, value_name = "RATE", value_parser = amounts::pace, requires = "rate", help_heading = "Load")]
    pub burst: Option<Rate>,
    /// Size of each record value, a range such as 100B..10kB, or a mix with weights such as 100B:9,1kB..1MB:1.
    /// [default: 1KiB, or the size of each record in --payload]
    #[arg(long, visible_alias = "record-size", value_name = "SIZE", value_parser = amounts::sizes, help_heading = "Load")]
    pub size: Option<SizeMix>,
    /// Use your own data: a text or JSON lines file with one record per line, or a folder with one per file.
    /// Also reads .gz and .zst.
    #[arg(long, visible_alias = "corpus", value_name = "PATH", help_heading = "Load")]
    pub payload: Option<PathBuf>,
    /// Generate records with this percentage of random bytes.
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u8).range(0..=100), conflicts_with = "payload", help_heading = "Load")]
    pub random: Option<u8>,
    /// Number of distinct keys. [default: no keys]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..), help_heading = "Load")]
    pub keys: Option<u64>,
    /// Give each record this header. Can be repeated.
    #[arg(long = "header", value_name = "NAME=VALUE", value_parser = header, conflicts_with_all = ["miniature", "rabbitmq", "queue"], help_heading = "Load")]
    pub headers: Vec<(String, String)>,
    /// Number of topics. [default: 1]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=10_000), help_heading = "Load")]
    pub topics: Option<u32>,
    /// Partitions per topic. [default: 12]
    #[arg(long, visible_alias = "partitions-per-topic", value_name = "N", value_parser = clap::value_parser!(u32).range(1..=10_000), help_heading = "Load")]
    pub partitions: Option<u32>,
    /// Replicas per partition. [default: 3, or the number of brokers if lower]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=99), help_heading = "Load")]
    pub replication_factor: Option<u32>,
    /// Set a topic config. Can be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = setting, help_heading = "Load")]
    pub topic_config: Vec<(String, String)>,
    /// Upload closed segments to an object store (KIP-405). A real cluster must have one.
    #[arg(long, conflicts_with_all = ["topic", "rabbitmq"], help_heading = "Load")]
    pub tiered: bool,
    /// With --tiered: keep uploaded records on the brokers for this long. An older --backlog is read from the store.
    #[arg(long, value_name = "TIME", value_parser = amounts::span, requires = "tiered", help_heading = "Load")]
    pub local_retention: Option<Span>,
    /// Producers per topic. With 0, consumers read --topic from its start and leave it unchanged. [default: 4]
    #[arg(long, visible_alias = "producers-per-topic", value_name = "N", value_parser = clap::value_parser!(u32).range(0..=1_000), help_heading = "Load")]
    pub producers: Option<u32>,
    /// Consumers per group and topic; 0 for none. [default: 4]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(0..=1_000), help_heading = "Load")]
    pub consumers: Option<u32>,
    /// Number of consumer groups, each reading every record. [default: 1]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000), help_heading = "Load")]
    pub groups: Option<u32>,
    /// The producers' `acks`: all, 1 or 0.
    #[arg(long, value_name = "ACKS", allow_negative_numbers = true, help_heading = "Load")]
    pub acks: Option<String>,
    /// Compression codec: none, gzip, snappy, lz4 or zstd, with an optional level such as zstd:6.
    #[arg(long, visible_alias = "compression", value_name = "CODEC[:LEVEL]", help_heading = "Load")]
    pub codec: Option<String>,
    /// Use transactions and commit at this interval.
    #[arg(long, value_name = "TIME", value_parser = amounts::span, help_heading = "Load")]
    pub transactions: Option<Span>,
    /// Set a producer config. Can be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = setting, help_heading = "Load")]
    pub producer_config: Vec<(String, String)>,
    /// Set a consumer config. Can be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = setting, help_heading = "Load")]
    pub consumer_config: Vec<(String, String)>,
    /// Encode and compress every record, like a real application, instead of reusing batches with new
    /// headers. Always on when comparing codecs.
    #[arg(long, help_heading = "Load")]
    pub no_reuse: bool,

    /// Find the highest rate the cluster sustains without a growing backlog. This is the default without
    /// --rate.
    #[arg(long, conflicts_with_all = ["rate", "ramp", "backlog", "records"], help_heading = "Measurement")]
    pub max: bool,
    /// Count a rate as sustained only if 99% of records are acknowledged within this time. In a sweep, this is the
    /// goal that a setting must meet.
    #[arg(long, value_name = "TIME", value_parser = amounts::span, conflicts_with = "backlog", help_heading = "Measurement")]
    pub p99: Option<Span>,
    /// Run each value of a flag (rate, size, partitions, ...) or of a config, and recommend the cheapest. Repeat it for a
    /// grid. Put consumer:, topic:, broker: or machine: before a name that producers know too, or a machine's key.
    #[arg(long, value_name = "NAME=VALUE,VALUE,...", value_parser = sweep, conflicts_with = "backlog", help_heading = "Measurement")]
    pub sweep: Vec<(String, Vec<String>)>,
    /// Run each setting this many times, in alternating order. [default: 1]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100), conflicts_with = "backlog", help_heading = "Measurement")]
    pub repeat: Option<u32>,
    /// Compare all codecs and levels on these records.
    #[arg(long, conflicts_with = "backlog", help_heading = "Measurement")]
    pub codecs: bool,
    /// Build a backlog for this long, then measure how fast consumers catch up and how that affects
    /// producers.
    #[arg(long, value_name = "TIME", value_parser = amounts::span, requires = "rate", help_heading = "Measurement")]
    pub backlog: Option<Span>,
    /// Measurement time per run. [default: 5s simulated, 20s real]
    #[arg(long, value_name = "TIME", value_parser = amounts::span, help_heading = "Measurement")]
    pub duration: Option<Span>,
    /// Send or read this many records without a warm-up, and measure the time. A simulation stops after 10s or --duration.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..), conflicts_with_all = ["ramp", "burst", "backlog"], help_heading = "Measurement")]
    pub records: Option<u64>,
    /// Maximum warm-up time, unless groups are still joining. Measurement starts earlier if the results stabilize.
    /// [default: 60s]
    #[arg(long, value_name = "TIME", value_parser = amounts::span, help_heading = "Measurement")]
    pub warmup: Option<Span>,

    #[command(flatten)]
    pub jobs: super::queue::QueueFlags,

    /// Spread the clients over this many threads, or pods with --on; `auto` is one thread per core. Above 4, it raises
    /// the defaults of --producers, --consumers and --partitions.
    #[arg(long, value_name = "N|auto", value_parser = parts, conflicts_with_all = ["share", "rabbitmq", "queue"], help_heading = HEADING)]
    pub parts: Option<PartCount>,
    #[command(flatten)]
    pub kubernetes: KubernetesArgs,
    /// Run one part of the load while other machines run the rest; `auto` is as for `trial campaign`. Without --leader,
    /// it needs --topic, and `trial bench merge PART...` combines the reports.
    #[arg(long = "shard",  value_name = "K/N", value_parser = share, conflicts_with_all = ["on", "serve"], help_heading = HEADING)]
    pub share: Option<Shard>,
    /// With --shard: the address at which part 1 listens for the others. It then starts them together, makes the
    /// topics and writes the only report.
    #[arg(long, value_name = "HOST:PORT", value_parser = leader, requires = "share", conflicts_with_all = ["parts", "serve", "rabbitmq", "queue"], help_heading = HEADING)]
    pub leader: Option<String>,

    /// Accept this kind of gap in a pass, as an inconclusive result names it. Can be repeated.
    #[arg(long, value_name = "KIND,...", value_delimiter = ',', value_parser = allowed)]
    pub allow: Vec<ReservationKind>,
    /// Report folder, created if needed. [default: trial-report/bench, then bench-2 and so on]
    #[arg(long, value_name = "DIR")]
    pub report: Option<PathBuf>,
    /// Print one JSON object (schema trial.bench/1, or trial.queue/1) instead of the summary. Writes a report only with --report.
    #[arg(long)]
    pub json: bool,
    /// Seed for the simulated cluster, and for the jobs of --queue.
    #[arg(long, default_value_t = 1, value_name = "N")]
    pub seed: u64,

    #[command(flatten)]
    pub perf_test: super::perf_test::PerfTestFlags,
    /// The source of the values, which a sweep or Kafka's tool has chosen.
    #[arg(skip)]
    pub values: ValueStyle,
    /// In a sweep, the setting that these flags stand for.
    #[arg(skip)]
    pub setting: Option<super::grid::Setting>,
}

impl Bench {
    /// Returns true if several runs are compared or repeated.
    pub fn is_sweep(&self) -> bool {
        !self.sweep.is_empty() || self.codecs || self.repeat.is_some_and(|times| times > 1)
    }

    /// Returns the gaps that the user accepts.
    pub fn tolerance(&self) -> Tolerance {
        Tolerance { allowed: self.allow.clone(), strict: false }
    }

    /// Returns true if `--sweep` gives each run its rate.
    pub(super) fn sweeps_rate(&self) -> bool {
        self.sweep.iter().any(|(name, _)| ["rate", "throughput"].contains(&name.trim_start_matches('-')))
    }

    /// Returns true if other machines run parts of the load.
    pub fn is_on_several_machines(&self) -> bool {
        self.share.is_some() || self.kubernetes.on.is_some() || self.kubernetes.manifests
    }

    /// Returns true if the cluster is simulated.
    pub fn is_simulated(&self) -> bool {
        !self.serve && !self.is_real() && self.rabbitmq.is_none()
    }

    /// Returns the share of a part that has no leader.
    pub fn lone_share(&self) -> Option<(u32, u32)> {
        self.share.filter(|_| self.leader.is_none()).map(|shard| (shard.number.into(), shard.count.into()))
    }

    /// Returns the number of parts among which a leader may deal out the clients.
    pub fn led_parts(&self) -> Option<u32> {
        match self.parts {
            Some(PartCount::Exactly(count)) => Some(count),
            Some(PartCount::PerCore) => {
                Some(std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32))
            }
            None => self.share.filter(|_| self.leader.is_some()).map(|shard| shard.count.into()),
        }
    }

    /// Returns true if the target is an external cluster.
    pub fn is_real(&self) -> bool {
        self.remote.is_given() || (self.rabbitmq.is_some() && !self.jobs.queue)
    }
}

/// Parses `NAME=VALUE` as a config.
pub fn setting(text: &str) -> Result<(String, String), String> {
    let (name, value) = name_and_value(text)?;
    let value = plain_value(&name, &value);
    Ok((name, value))
}

/// Splits `NAME=VALUE`, and keeps the value's unit.
pub fn name_and_value(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected a name and a value, as in linger.ms=10")?;
    if name.trim().is_empty() {
        return Err("expected a name before =, as in linger.ms=10".to_owned());
    }
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

/// Parses `NAME=VALUE,VALUE,...`.
pub fn sweep(text: &str) -> Result<(String, Vec<String>), String> {
    let (name, values) = text.split_once('=').ok_or("expected a name and values, as in linger.ms=0,5,50")?;
    let name = name.trim().to_owned();
    let values: Vec<String> = values.split(',').map(|value| plain_value(&name, value.trim())).collect();
    if values.len() < 2 || values.iter().any(String::is_empty) {
        return Err("expected two or more comma-separated values, as in linger.ms=0,5,50".to_owned());
    }
    Ok((name, values))
}

fn allowed(text: &str) -> Result<ReservationKind, &'static str> {
    let name = text.trim().to_lowercase().replace('_', "-");
    let kind = ReservationKind::allowable().find(|kind| kind.name() == name);
    kind.ok_or("expected the kind that an inconclusive result names, such as too-short")
}

/// A value is sent as it is, with its spaces, and may be empty.
fn header(text: &str) -> Result<(String, String), String> {
    let (name, value) =
        text.split_once('=').filter(|(name, _)| !name.is_empty()).ok_or("expected NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

fn ramp(text: &str) -> Result<(Rate, Rate), String> {
    let (from, to) = text.split_once("..").ok_or("expected two rates, as in 10k/s..100k/s")?;
    Ok((amounts::pace(from)?, amounts::pace(to.trim_start_matches('='))?))
}

fn share(text: &str) -> Result<Shard, String> {
    let shard = Some(crate::flags::shard(text)?).filter(|shard| u32::from(shard.count) <= PARTS_MAX);
    shard.ok_or_else(|| format!("expected at most {PARTS_MAX} parts"))
}

fn parts(text: &str) -> Result<PartCount, String> {
    match text.trim().parse() {
        Ok(count @ 1..=PARTS_MAX) => Ok(PartCount::Exactly(count)),
        _ if text.trim().eq_ignore_ascii_case("auto") => Ok(PartCount::PerCore),
        _ => Err(format!("expected auto, or a number from 1 to {PARTS_MAX}")),
    }
}

fn leader(text: &str) -> Result<String, &'static str> {
    match text.trim().rsplit_once(':') {
        Some((host, port))
            if !host.is_empty() && !host.contains('/') && port.parse::<NonZeroU16>().is_ok() =>
        {
            Ok(text.trim().to_owned())
        }
        _ => Err("expected a host and a port, as in load-1:7654"),
    }
}
