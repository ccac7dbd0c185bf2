//! The arguments of `trial test`.

use std::convert::Infallible;
use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::builder::{RangedU64ValueParser, TypedValueParser};
use clap::{Args, value_parser};
use trial_commands::flags::brokers::RealArgs;
use trial_commands::flags::{self, Choice, Range, SessionFlags};
use trial_commands::input::Named;
use trial_node::{Comparison, Promise, Span};
use trial_scenarios::AppEntry;
use trial_schema_registry::RegistryVersion;
use trial_text::quantity::parse_span;

/// The seed of a test that names none.
pub const SEED: u64 = 1;

/// `trial test`.
#[derive(Debug, Default, Args)]
#[command(after_help = "\
Examples:
  trial test --in in --out out -- python pipeline.py     report in trial-report/pipeline.py-test
  trial test --in in --out out --promise at-least-once -- java -jar app.jar
  trial test --in in --out out --for 10m -- ./relay      also search with combined faults
  trial test --in in --result ./ids.sh --reset ./empty.sh -- ./sink {bootstrap}
  trial test --in in --out out --template app.toml -- ./agent --config app.toml
  trial test --in in --out out --schema order.avsc -- python pipeline.py
  trial test --in orders --table users --input users=users.tsv --out out -- ./join
  trial test --http /orders --out out --result ./ids.sh -- ./shop --port {port}
  trial test                                             with the settings in trial.toml
  trial test mine.toml --junit out.xml                   the scenario's [[app]], for a CI server

The command finds the cluster in KAFKA_BOOTSTRAP_SERVERS and its own number in INSTANCE.
In its arguments, in --env and in a --template, {bootstrap}, {instance} and {dir} are replaced.
{bootstrap:list} is a list in brackets, {bootstrap:0} one broker, and {bootstrap:host} and {bootstrap:port} its parts.
Exit codes: 0 it kept its guarantee, 1 it broke it or got stuck, 2 inconclusive or bad input.
A stall fails the test unless a fault, a timeout, a refresh of metadata or a known bug of the client explains it.")]
pub struct TestArgs {
    /// A scenario with the cluster, more faults, or an [[app]] that these flags override; or a Compose file.
    /// [default: three brokers, or trial.toml if there is no command]
    pub scenario: Option<Named>,
    /// A topic that the application reads. Can be repeated. Leave it out if it only produces.
    #[arg(long = "in", visible_alias = "input-topic", value_name = "TOPIC", value_delimiter = ',')]
    pub streams: Vec<String>,
    /// A topic that it reads, and that is filled before it starts. Can be repeated.
    #[arg(long = "table", value_name = "TOPIC", value_delimiter = ',')]
    pub tables: Vec<String>,
    /// Another topic that must exist, such as one for retries. Can be repeated.
    #[arg(long = "topic", value_name = "TOPIC", value_delimiter = ',')]
    pub other_topics: Vec<String>,
    /// In place of --in: post each input to this path or local URL. A method may come first. With a path, the application
    /// finds its port in PORT and {port}. A status of 2xx means that the input is accepted.
    #[arg(long, value_name = "PATH")]
    pub http: Option<String>,
    /// A header for --http. Can be repeated.
    #[arg(long = "header", value_name = "NAME:VALUE", value_parser = header)]
    pub headers: Vec<(String, String)>,
    /// In place of --in: run this shell command for each input, which it gets on stdin. Exit code 0 means accepted.
    #[arg(long, value_name = "COMMAND")]
    pub send: Option<String>,
    /// A topic that it writes. Can be repeated.
    #[arg(long = "out", visible_alias = "output-topic", value_name = "TOPIC", value_delimiter = ',')]
    pub output_topics: Vec<String>,
    /// The guarantee that the application must keep. [default: exactly-once]
    #[arg(long, value_parser = promise())]
    pub promise: Option<Promise>,
    /// The number of processes. [default: 1]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=i64::from(AppEntry::INSTANCES_MAX)))]
    pub instances: Option<u32>,
    /// The number of partitions of the topics that Trial creates for it. [default: 3]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=i64::from(AppEntry::PARTITIONS_MAX)))]
    pub partitions: Option<u32>,
    /// Run a schema registry, as [registry] in a scenario does. Its address is in SCHEMA_REGISTRY_URL and {registry}.
    /// Outputs with a schema id are decoded.
    #[arg(long, visible_alias = "with-registry")]
    pub registry: bool,
    /// Follow this version of Confluent's registry, such as the tag of your image. Trial models 7.9.9 and 8.3.1, and
    /// takes the nearest for any other. Also runs a registry. [default: 8.3.1]
    #[arg(long, value_name = "VERSION")]
    pub registry_version: Option<RegistryVersion>,
    /// Run a REST proxy, as [rest] in a scenario does. Its address is in KAFKA_REST_URL.
    #[arg(long)]
    pub rest: bool,
    /// Serve ksqlDB's REST API, as [ksql] in a scenario does. Its address is in KSQL_URL.
    #[arg(long)]
    pub ksql: bool,
    /// Run a worker of Kafka Connect, as [connect] in a scenario does. Its address is in KAFKA_CONNECT_URL.
    #[arg(long)]
    pub connect: bool,
    #[command(flatten)]
    pub project: crate::project::ProjectArgs,
    /// Take the input from this file: one value or KEY<TAB>VALUE per line, or a JSON array. With several inputs, name the topic.
    #[arg(long, value_name = "[TOPIC=]FILE")]
    pub input: Vec<String>,
    /// The number of inputs to generate. [default: 120; with --for, 1,200 from topic to topic]
    #[arg(long, value_name = "N", value_parser = RangedU64ValueParser::<usize>::new().range(1..=trial_app_test::RECORDS_MAX as u64))]
    pub records: Option<usize>,
    /// Write the input's values in this Avro, Protobuf or JSON Schema. Generated inputs are random values of it.
    /// Implies --registry.
    #[arg(long, alias = "value-schema", value_name = "[TOPIC=]FILE")]
    pub schema: Vec<String>,
    /// The Protobuf message of --schema. [default: the file's first]
    #[arg(long, value_name = "[TOPIC=]NAME")]
    pub message: Vec<String>,
    /// Like --schema, for the input's keys.
    #[arg(long, value_name = "[TOPIC=]FILE")]
    pub key_schema: Vec<String>,
    /// The JSON field that identifies a record in inputs and outputs, such as order.id. [default: id]
    #[arg(long, value_name = "FIELD")]
    pub id: Option<String>,
    /// The field that holds the id in inputs, if outputs use a different one.
    #[arg(long, value_name = "[TOPIC=]FIELD")]
    pub in_id: Vec<String>,
    /// Identify records by their key.
    #[arg(long)]
    pub id_key: bool,
    /// Identify records by this header.
    #[arg(long, value_name = "NAME")]
    pub id_header: Option<String>,
    /// The part of the outputs that must equal a run without faults. [default: values]
    #[arg(long, value_parser = comparison())]
    pub compare: Option<Comparison>,
    /// Also demand that the records of each key stay in order.
    #[arg(long)]
    pub ordered: bool,
    /// Also test inputs that are sent twice, which must be written once.
    #[arg(long)]
    pub resend: bool,
    /// A shell command that prints one line for each output that is not in Kafka, with its id first.
    #[arg(long, value_name = "COMMAND")]
    pub result: Option<String>,
    /// A shell command to run before each test case, such as one that empties a database.
    #[arg(long, value_name = "COMMAND")]
    pub reset: Option<String>,
    /// A shell command to run after each test case, such as one that drops the database named {try}.
    #[arg(long, value_name = "COMMAND")]
    pub cleanup: Option<String>,
    /// Put a proxy before this PostgreSQL, MySQL or MariaDB database, and let it fail. The application finds the proxy in
    /// DATABASE_URL, SPRING_DATASOURCE_URL and {database}. {try} in the URL is a name that each test case has for itself.
    #[arg(long, value_name = "URL")]
    pub database: Option<String>,
    /// Like --database, for an HTTP service or a further database. The variable NAME gets the proxy's URL. Can be repeated.
    #[arg(long, value_name = "NAME=URL", value_parser = named_url)]
    pub proxy: Vec<(String, String)>,
    /// Set an environment variable for the application. Can be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = variable)]
    pub env: Vec<(String, String)>,
    /// A config file with placeholders such as {bootstrap} or {bootstrap:list}. Where the command or --env names the file, each
    /// instance gets a filled copy. Can be repeated.
    #[arg(long = "template", value_name = "FILE")]
    pub templates: Vec<PathBuf>,
    /// Run the application in a new folder for each test case, which is {dir}. It has links to the files that the command names.
    #[arg(long)]
    pub own_folder: bool,
    /// The real time for which the application may wait while it starts. Time in which it computes counts a tenth. [default: 2m]
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    pub start_timeout: Option<Span>,
    /// The longest time for which it holds a record back, as for a retry. [default: 65m in a topic, else 6m]
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    pub max_delay: Option<Span>,
    /// The time for which a killed instance stays down in the test cases with a quick restart. [default: 5s]
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    pub min_downtime: Option<Span>,
    /// The longest time for which an instance stays down or paused. [default: until its session and its
    /// transactions have timed out]
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    pub max_downtime: Option<Span>,
    /// Fail if the application leaves work waiting for longer than this while nothing hinders it. [default: as long as
    /// the fault, its timeouts and a refresh of its metadata explain]
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    pub max_stall: Option<Span>,
    /// After the default test cases, search with combined faults until the test has taken this long, and for at least
    /// half of it. Shrinking a late failure can take a minute or two more.
    #[arg(long = "for", value_name = "TIME", value_parser = parse_span, conflicts_with = "list")]
    pub search_for: Option<Span>,
    /// Run the application once without faults, and list the test cases instead of running them.
    #[arg(long, conflicts_with_all = ["junit", "report"])]
    pub list: bool,
    /// Stop at the first test case that fails.
    #[arg(long)]
    pub fail_fast: bool,
    /// Run only these test cases, besides the runs without faults. `kill` also selects kill-after:EndTxn.
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', value_parser = case_name)]
    pub only: Vec<String>,
    /// Leave out these test cases.
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', value_parser = case_name)]
    pub skip: Vec<String>,
    /// The number of test cases at once. By default it follows from the cores and the application.
    #[arg(short, long, value_name = "N", value_parser = flags::jobs)]
    pub jobs: Option<NonZeroUsize>,
    /// Let the application's threads run freely. By default the seed decides their order where that is possible, so that a test
    /// case repeats exactly.
    #[arg(long, conflicts_with = "real")]
    pub no_scheduler: bool,
    /// Run without the scheduler, and let the application's clock run at most this many times faster; 1 leaves it alone.
    /// [default: 100]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=i64::from(trial_app_test::SPEED_MAX)))]
    pub speed: Option<u32>,
    /// Seed for the cluster's randomness. [default: 1]
    #[arg(long, value_name = "N", value_parser = flags::seed, allow_negative_numbers = true)]
    pub seed: Option<u64>,
    /// Run the scenario's own faults with seeds 1 to N, or A to B. The other test cases use the first.
    #[arg(long, value_name = "N|A-B", value_parser = flags::seeds, allow_hyphen_values = true, conflicts_with = "seed")]
    pub seeds: Option<Range>,
    /// Run each test case under orders of threads 1 to N, or A to B. The later ones follow only if the first passes. [default: 1]
    #[arg(long, value_name = "N|A-B", value_parser = orders)]
    pub orders: Option<Range>,
    #[command(flatten)]
    pub options: SessionFlags,
    /// Report folder, created if needed. [default: trial-report/NAME-test]
    #[arg(long, value_name = "DIR")]
    pub report: Option<PathBuf>,
    /// Also write the results as JUnit XML, with one entry for each test case.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Print one JSON object (schema trial.test/1) instead of the summary. Writes a report only with --report.
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub real: RealArgs,
    /// The application and its arguments.
    #[arg(last = true)]
    pub command: Vec<String>,
    #[arg(skip)]
    pub caller: Caller,
}

/// The command that the user typed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Caller {
    #[default]
    Test,
    /// `trial run --allow-apps`.
    Run,
    /// `trial campaign --allow-apps`, which adds random faults.
    Campaign,
}

impl TestArgs {
    /// Describes a test with only the scenario's own faults.
    pub fn of_scenario(named: &Named, caller: Caller) -> TestArgs {
        TestArgs {
            scenario: Some(named.clone()),
            only: vec!["scenario".to_owned()],
            caller,
            ..TestArgs::default()
        }
    }

    /// Returns the seeds of the test case `scenario`.
    pub(super) fn seed_range(&self) -> Range {
        let seed = self.seed.unwrap_or(SEED);
        self.seeds.unwrap_or(Range { first: seed, last: seed })
    }
}

fn promise() -> impl TypedValueParser<Value = Promise> {
    let choice = |value: Promise, help| Choice { value, name: value.name(), help };
    flags::one_of(vec![
        choice(Promise::ExactlyOnce, "Nothing is lost or written twice"),
        choice(Promise::AtLeastOnce, "Nothing is lost"),
        choice(Promise::AtMostOnce, "Nothing is written twice"),
    ])
}

fn comparison() -> impl TypedValueParser<Value = Comparison> {
    let choice = |value: Comparison, help| Choice { value, name: value.name(), help };
    flags::one_of(vec![
        choice(Comparison::Values, "The number of outputs for each input id, and their values"),
        choice(Comparison::Ids, "Only the number of outputs for each input id"),
        choice(Comparison::Outputs, "All outputs, by key and value; needs no ids"),
        choice(Comparison::Table, "The last value of each output key, for aggregates"),
    ])
}

fn variable(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE, as in MODE=test")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// A header without a name is refused later, since an error here would quote the credential.
fn header(text: &str) -> Result<(String, String), Infallible> {
    let (name, value) =
        text.split_once([':', '=']).filter(|(name, _)| !name.trim().contains(' ')).unwrap_or(("", text));
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

/// Like a header, a URL without a name is refused later.
fn named_url(text: &str) -> Result<(String, String), Infallible> {
    let (name, url) = text.split_once('=').unwrap_or(("", text));
    Ok((name.trim().to_owned(), url.to_owned()))
}

fn orders(text: &str) -> Result<Range, String> {
    const COUNT_MAX: u64 = 10_000;
    let is_sound =
        |range: &Range| range.first > 0 && range.last - range.first < COUNT_MAX && range.last < u64::MAX / 2;
    let range = flags::seeds(text).ok().filter(is_sound);
    range.ok_or_else(|| {
        format!("expected a count, as in 20, or a range from 1 on, as in 41-60; at most {COUNT_MAX} orders")
    })
}

fn case_name(text: &str) -> Result<String, &'static str> {
    match text.trim() {
        "" => Err("expected the name of a test case, as in kill-after:EndTxn"),
        name => Ok(name.to_owned()),
    }
}
