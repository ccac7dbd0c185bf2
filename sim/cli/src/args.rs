//! Command-line arguments and help text.

#[path = "campaign/args.rs"]
mod campaign;
#[path = "flags/causes.rs"]
mod causes;
#[path = "compare/args.rs"]
mod compare;

use std::net::SocketAddr;
use std::path::PathBuf;

pub use campaign::{Campaign, Merge, Results, Shrink};
use causes::CauseArgs;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};
pub use compare::Compare;
use trial_server::TimeScale;

/// Puts a Kafka cluster on trial.
///
/// Trial runs a whole Kafka cluster (brokers, replication, KRaft quorum) in a deterministic simulator. It
/// cuts power, breaks the network and kills processes under load, and checks invariants at every step. The
/// same scenario and seed produce the same run, event for event, on any machine.
#[derive(Debug, Parser)]
#[command(name = "trial", version = concat!(env!("CARGO_PKG_VERSION"), " (", env!("TRIAL_COMMIT"), ")"), after_help = "\
Start here:
  trial run leader-crash              a leader loses power under load; writes a report
  trial list                          list the built-in scenarios
  trial bench                         find a simulated cluster's highest sustainable rate
  trial run my-scenario.toml --seed 7 run your own scenario

Exit codes:
  0  every invariant and expectation held
  1  a check failed; the output shows the evidence and the command to reproduce it
  2  bad input, or too little memory; the message says what is wrong and how to fix it")]
pub struct Arguments {
    /// The subcommand to run.
    #[command(subcommand)]
    pub command: Command,
    /// The most memory to use, such as 4GB; parallel runs share it. Defaults to what the machine or its container has
    /// available.
    #[arg(long, global = true, value_name = "SIZE", value_parser = crate::memory::parse, display_order = 900)]
    pub max_memory: Option<u64>,
}

/// The subcommands of `trial`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a scenario and write a report.
    Run(Run),
    /// Run a scenario under random faults with many seeds, then group and shrink the failures.
    Campaign(Campaign),
    /// Reduce a failing scenario or recorded session to a small one that fails in the same way.
    Shrink(Shrink),
    /// Run jobs for another trial process.
    #[command(hide = true)]
    Worker,
    /// Benchmark a simulated or real cluster.
    Bench(Box<crate::bench::Bench>),
    /// Find the cheapest cluster for a load, or the headroom of yours.
    Size(Box<crate::size::Size>),
    /// Compare benchmarks beyond their noise, or show where two runs part.
    Compare(Compare),
    /// Fit a simulated machine to the brokers of a real cluster.
    Calibrate(Box<crate::bench::Calibrate>),
    /// Write a scenario from your cluster, its server.properties, Strimzi resources or a compose file.
    Import(crate::import::Import),
    /// List the built-in scenarios, or print one.
    List(List),
    /// Run a simulated cluster in real time for real Kafka clients to connect to.
    Serve(Serve),
    /// Query a simulated or real cluster in ksqlDB's SQL.
    Sql(crate::sql::Sql),
    /// Replay a recorded `trial serve` session without its clients.
    Replay(Replay),
    /// Explain a failure, a record, a slow request or an outage.
    Why(crate::explain::args::Why),
    /// Show a run's cluster at one instant.
    Inspect(crate::explain::args::Inspect),
    /// Step through a run, forwards and backwards.
    Debug(crate::explain::args::Debug),
    /// Inspect Kafka log files.
    #[command(subcommand)]
    Log(Log),
    /// Check determinism: compare trace hashes from two processes and from a run with --wire bytes.
    Verify(Verify),
    /// Generate man pages, shell completions and reference tables.
    #[command(subcommand)]
    Manual(crate::manual::Manual),
}

/// `trial run`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial run leader-crash                         seed 1, report in trial-report/leader-crash-1
  trial run leader-crash --seed 7 --json         one JSON object on standard output (schema trial.run/1)
  trial run leader-crash --seeds 1-50            run fifty seeds; stop at the first failure
  trial run leader-crash --seeds 1-50 --junit out.xml   the same, for a CI server
  trial list leader-crash > mine.toml            copy a scenario to edit, then: trial run mine.toml
  trial run mine.toml --bootstrap broker:9092    run its clients against a real cluster

Exit codes: 0 passed, 1 an invariant or expectation failed, 2 bad input.")]
pub struct Run {
    /// The name of a built-in scenario (see `trial list`) or the path to a .toml scenario file.
    pub scenario: String,
    /// Seed for all randomness in the run.
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = seed, allow_negative_numbers = true)]
    pub seed: u64,
    /// Run seeds A to B and stop at the first failure. Prints one line per seed and writes no reports.
    #[arg(long, value_name = "A-B", value_parser = seeds, allow_hyphen_values = true, conflicts_with_all = ["seed", "report"])]
    pub seeds: Option<Seeds>,
    /// Report folder, created if needed. [default: trial-report/NAME-SEED, where NAME is the scenario or file
    /// name; a non-default variant or engine is appended]
    #[arg(long, value_name = "DIR")]
    pub report: Option<PathBuf>,
    /// The engine to run on. If it does not support the scenario, you get an error before the run starts.
    #[arg(long, value_enum, default_value_t = Engine::World)]
    pub engine: Engine,
    /// Message format between nodes on the world engine. Both formats give the same trace hash.
    #[arg(long, value_enum, default_value_t = Wire::Typed)]
    pub wire: Wire,
    #[command(flatten)]
    pub variant: VariantArgs,
    #[command(flatten)]
    pub causes: CauseArgs,
    /// Replace the scenario's faults with random ones, drawn from the seed.
    #[arg(long)]
    pub nemesis: bool,
    #[command(flatten)]
    pub changes: crate::explain::args::Changes,
    /// With --seeds: continue after a failure.
    #[arg(long, requires = "seeds")]
    pub keep_going: bool,
    /// With --seeds: the number of runs at once. Defaults to the number of cores, or 1 for long or real-time runs.
    #[arg(short, long, requires = "seeds", value_name = "N", value_parser = campaign::jobs)]
    pub jobs: Option<std::num::NonZeroUsize>,
    /// Behave like the first release, to find out why one of its sessions diverges.
    #[arg(long, hide = true)]
    pub legacy: bool,
    /// With --seeds: run every variant of the scenario with every seed.
    #[arg(long, requires = "seeds", conflicts_with_all = ["group_protocol", "transaction_version", "history"])]
    pub every_variant: bool,
    /// Also write the results as JUnit XML, with one suite per scenario variant and one test case per seed.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Also write the client history, as JSON lines (.ndjson) or in the format of Jepsen's Kafka workload
    /// (.edn).
    #[arg(long, value_name = "FILE", conflicts_with = "seeds")]
    pub history: Option<PathBuf>,
    /// Also write the cluster's metrics as OpenMetrics, for `promtool tsdb create-blocks-from openmetrics`.
    #[arg(long, value_name = "FILE", conflicts_with = "seeds")]
    pub metrics: Option<PathBuf>,
    /// Shift those metrics so that they end at this UTC time, or `now`. By default, they have the simulated
    /// clock, which starts on 2025-01-01.
    #[arg(long, value_name = "TIME", requires = "metrics", value_parser = crate::monitoring::end)]
    pub metrics_end: Option<i64>,
    #[command(flatten)]
    pub alerts: crate::monitoring::AlertArgs,
    /// Print one JSON object (schema trial.run/1) instead of the summary. Writes a report only with --report.
    #[arg(long)]
    pub json: bool,
    /// Take record values from this text file instead of the built-in text.
    #[arg(long, value_name = "FILE")]
    pub corpus: Option<PathBuf>,
    #[command(flatten)]
    pub guest: crate::guest::GuestArgs,
    /// Print hashed events A to B (numbered from 1) instead of the summary, to compare two runs.
    #[arg(long, value_name = "A-B", value_parser = seeds, hide = true)]
    pub events: Option<Seeds>,
}

/// `trial log`.
#[derive(Debug, Subcommand)]
pub enum Log {
    /// Print partition files written by Trial or Apache Kafka, like kafka-dump-log.
    Dump(Dump),
}

/// `trial log dump`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial log dump data/broker-1/orders-0/00000000000000000000.log   one line per batch
  trial log dump --print-data-log orders-0/*.log                   plus one per record, with key and value
  trial log dump --verify-index-only orders-0/*.index orders-0/*.timeindex

Exit codes: 0 no problems, 1 a file is corrupt, 2 a file is unreadable or not a Kafka log file.")]
pub struct Dump {
    /// Segments (.log), metadata snapshots (.checkpoint), indexes (.index, .timeindex, .txnindex), producer
    /// snapshots (.snapshot) or leader-epoch-checkpoint.
    #[arg(required_unless_present = "listed", value_name = "FILE")]
    pub files: Vec<String>,
    /// Files separated by commas, as for kafka-dump-log.
    #[arg(long = "files", value_name = "FILES", value_delimiter = ',')]
    pub listed: Vec<String>,
    /// Print the records of `__consumer_offsets` as JSON.
    #[arg(long, group = "decoder")]
    pub offsets_decoder: bool,
    /// Print the records of `__transaction_state` as JSON.
    #[arg(long, group = "decoder")]
    pub transaction_log_decoder: bool,
    /// Print the records of `__cluster_metadata` as JSON.
    #[arg(long, group = "decoder")]
    pub cluster_metadata_decoder: bool,
    /// Print the records of `__share_group_state` as JSON.
    #[arg(long, group = "decoder")]
    pub share_group_state_decoder: bool,
    /// Print every record with its key and value as text.
    #[arg(long)]
    pub print_data_log: bool,
    /// Print every record without its key and value.
    #[arg(long)]
    pub deep_iteration: bool,
    /// With --print-data-log or a decoder: print only each record's key and value.
    #[arg(long)]
    pub skip_record_metadata: bool,
    /// Verify indexes and print only the problems.
    #[arg(long)]
    pub verify_index_only: bool,
}

/// `trial list`.
#[derive(Debug, Args)]
pub struct List {
    /// Print this scenario's file.
    pub scenario: Option<String>,
    /// List the checkers instead.
    #[arg(long, conflicts_with = "scenario")]
    pub checkers: bool,
    /// List the supported broker and topic configs and their defaults instead.
    #[arg(long, conflicts_with_all = ["scenario", "checkers"])]
    pub configs: bool,
    /// List the known faults of Apache Kafka that Trial reproduces instead.
    #[arg(long, conflicts_with_all = ["scenario", "checkers", "configs"])]
    pub kafka_faults: bool,
    /// List the fixed bugs of Apache Kafka that a special build can put back instead.
    #[arg(long, conflicts_with_all = ["scenario", "checkers", "configs", "kafka_faults"])]
    pub bugs: bool,
}

/// Flags that select a scenario variant.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct VariantArgs {
    /// Run the variant with this consumer group protocol. Defaults to the first listed in the scenario's
    /// [variants].
    #[arg(long, value_enum, value_name = "PROTOCOL")]
    pub group_protocol: Option<GroupProtocol>,
    /// Run the variant with this transaction.version feature level (KIP-890).
    #[arg(long, value_name = "1|2", value_parser = clap::value_parser!(i16).range(1..=2))]
    pub transaction_version: Option<i16>,
}

/// `trial serve`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial serve                                    three brokers at 127.0.0.1:9092, 9093 and 9094; topics are auto-created
  kcat -b 127.0.0.1:9092 -L                      list their metadata
  trial serve leader-crash                       with the scenario's topics, load and faults, in real time
  trial serve --time-scale 0.1                   run ten times slower than real time
  trial serve --record session.trial             record all input, then: trial replay session.trial
  trial serve --control 127.0.0.1:8088           enable the control API:
  curl 127.0.0.1:8088/state                      show the cluster's state
  curl 127.0.0.1:8088/fault -d '{\"power_off\": {\"leader_of\": \"orders-0\"}, \"for\": \"10s\"}'

Ctrl-C disconnects clients, finishes the scenario, runs the checks and writes the report. Press it again to quit immediately.
Exit codes: 0 passed, 1 an invariant or expectation failed, 2 bad input.")]
pub struct Serve {
    /// The name of a built-in scenario or the path to a scenario file. Defaults to an empty three-broker
    /// cluster. `demo` has an hour of light load, for the live page.
    pub scenario: Option<String>,
    /// Address of the first broker; the others use the following ports. Port 0 picks a free port for each.
    #[arg(long, default_value = "127.0.0.1:9092", value_name = "ADDRESS:PORT", value_parser = address)]
    pub listen: SocketAddr,
    /// Serve the live page and the HTTP/JSON control API at this loopback address: GET /state, POST /fault,
    /// DELETE /fault/ID, POST /heal, POST /stop. Port 0 picks a free port.
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = address)]
    pub control: Option<SocketAddr>,
    /// Answer Prometheus: as kafka_exporter at this address, and as each broker's JMX exporter on the following
    /// ports. Port 0 picks a free port for each.
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = address)]
    pub metrics: Option<SocketAddr>,
    #[command(flatten)]
    pub labels: crate::monitoring::LabelArgs,
    /// Record all external input to this file as it arrives, for `trial replay`.
    #[arg(long, value_name = "FILE")]
    pub record: Option<PathBuf>,
    /// Keep broker data across sessions in this folder, created if needed. The scenario must have no
    /// workloads.
    #[arg(long, value_name = "DIR", conflicts_with = "record")]
    pub data_dir: Option<PathBuf>,
    /// Enable TLS on every broker port, using the certificate chain in this PEM file.
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    pub tls_cert: Option<PathBuf>,
    /// The certificate's private key, in a PEM file.
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    pub tls_key: Option<PathBuf>,
    /// Require client certificates signed by a CA in this PEM file. With an authorizer, the certificate's
    /// subject is the client's principal.
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    pub tls_client_ca: Option<PathBuf>,
    /// Virtual seconds per real second, from 0.001 to 1000.
    #[arg(long, default_value = "1", value_name = "X", value_parser = crate::serve::time_scale)]
    pub time_scale: TimeScale,
    /// Seed for all randomness in the cluster.
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = seed, allow_negative_numbers = true)]
    pub seed: u64,
    #[command(flatten)]
    pub variant: VariantArgs,
    /// Report folder, created if needed. [default: trial-report/SCENARIO-served-SEED]
    #[arg(long, value_name = "DIR")]
    pub report: Option<PathBuf>,
}

/// `trial replay`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial replay session.trial                     replay the session and write a report
  trial replay session.trial --json              one JSON object on standard output (schema trial.run/1)

All external input is replayed at its original virtual time. On the build that recorded it, the run is identical,
event for event. A truncated or corrupt file is replayed up to the damage.
Exit codes: 0 passed, 1 a check failed or the replay diverged, 2 bad input.")]
pub struct Replay {
    /// A session file written by `trial serve --record`.
    pub session: PathBuf,
    #[command(flatten)]
    pub changes: crate::explain::args::Changes,
    /// Report folder, created if needed. [default: trial-report/SCENARIO-replayed-SEED]
    #[arg(long, value_name = "DIR")]
    pub report: Option<PathBuf>,
    /// Print one JSON object (schema trial.run/1) instead of the summary. Writes a report only with --report.
    #[arg(long)]
    pub json: bool,
    /// Also write the history of the scenario's clients, as JSON lines (.ndjson) or in the format of Jepsen's
    /// Kafka workload (.edn).
    #[arg(long, value_name = "FILE", conflicts_with_all = ["set", "without_fault"])]
    pub history: Option<PathBuf>,
}

/// `trial verify`.
#[derive(Debug, Args)]
#[command(after_help = "\
Exit codes: 0 all runs match, 1 a run diverged (the output shows the first differing event), 2 bad input.")]
pub struct Verify {
    /// The name of a built-in scenario or the path to a scenario file. Defaults to all built-in scenarios.
    pub scenario: Option<String>,
    /// Seed for all three runs.
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = seed, allow_negative_numbers = true)]
    pub seed: u64,
}

/// The engine that runs the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Engine {
    /// Trial's deterministic simulator.
    World,
    /// Turmoil's simulated sockets, in virtual time.
    Turmoil,
    /// Loopback sockets, in real time.
    Tcp,
}

/// The format of messages between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Wire {
    /// Passed as typed values.
    Typed,
    /// Encoded and decoded, as on a socket.
    Bytes,
}

/// The consumer group protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum GroupProtocol {
    /// JoinGroup and SyncGroup.
    Classic,
    /// KIP-848.
    Consumer,
    /// Clients alternate between the two.
    Mixed,
}

/// An inclusive range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seeds {
    /// The lower bound.
    pub first: u64,
    /// The upper bound.
    pub last: u64,
}

impl Arguments {
    /// Parses the process's arguments.
    pub fn from_command_line() -> Result<Arguments, clap::Error> {
        Arguments::from_arg_matches(&ignoring_case(Arguments::command()).try_get_matches()?)
    }
}

/// Lets every flag with a fixed set of values accept them in any letter case.
fn ignoring_case(command: clap::Command) -> clap::Command {
    let relax = |arg: clap::Arg| if arg.get_action().takes_values() { arg.ignore_case(true) } else { arg };
    command.mut_args(relax).mut_subcommands(ignoring_case)
}

fn address(text: &str) -> Result<SocketAddr, String> {
    text.parse().map_err(|_| "expected an IP address and a port, as in 127.0.0.1:9092".to_owned())
}

/// Parses a seed.
pub fn seed(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("expected a whole number from 0 to {}", u64::MAX))
}

fn seeds(text: &str) -> Result<Seeds, String> {
    let wrong = || "expected an ascending range, as in 1-50".to_owned();
    let (first, last) = text.split_once('-').ok_or_else(wrong)?;
    let range =
        Seeds { first: first.parse().map_err(|_| wrong())?, last: last.parse().map_err(|_| wrong())? };
    if range.first > range.last { Err(wrong()) } else { Ok(range) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_consistent() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn ranges_are_read_with_both_ends() {
        assert_eq!(seeds("1-50"), Ok(Seeds { first: 1, last: 50 }));
        for wrong in ["5", "7-3", "a-b", "1..5", ""] {
            assert!(seeds(wrong).unwrap_err().contains("as in 1-50"), "{wrong}");
        }
    }
}
