//! Reads the command lines of `kafka-producer-perf-test` and `kafka-consumer-perf-test`, from Kafka 2.x to 4.4.
//!
//! Their flags are hidden flags of `trial bench`, which [`translate`] turns into its own. So Trial's flags can be added
//! to such a line, and without a bootstrap server it runs on a simulated cluster.

#![allow(missing_docs, reason = "clap would print the comments as help")]

use std::path::PathBuf;

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::{Args, ValueEnum};
use trial_bench::amounts;
use trial_bench::plan::{ValueStyle, is_consumer_config, is_producer_config};
use trial_node::Span;
use trial_workloads::Keys;

use super::args::{Bench, setting};
use crate::input::files;
use crate::out::complain;

/// The length of a transaction if only its id is given.
const TRANSACTION: Span = Span::from_secs(3);
/// The consumer tool's own defaults.
const FETCH_BYTES: u64 = 1 << 20;
const TIMEOUT_MS: u64 = 10_000;
/// The properties that only a member of a group can have.
const OF_GROUP: [&str; 3] = ["group.", "enable.auto.", "auto.commit."];
/// The properties that describe a connection.
const OF_CONNECTION: [&str; 3] = ["security.", "ssl.", "sasl."];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tool {
    Producer,
    Consumer,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum KeyDistribution {
    None,
    Range,
    Random,
}

#[derive(Clone, Debug, Default, PartialEq, Args)]
pub struct PerfTestFlags {
    #[arg(long, hide = true, value_parser = clap::value_parser!(u64).range(1..))]
    num_records: Option<u64>,
    #[arg(long, hide = true, num_args = 1.., value_name = "NAME=VALUE", value_parser = setting)]
    command_property: Vec<(String, String)>,

    #[arg(long, hide = true, num_args = 1.., value_name = "NAME=VALUE", value_parser = setting)]
    producer_props: Vec<(String, String)>,
    #[arg(long = "producer.config", hide = true, value_name = "FILE", conflicts_with = "command_config")]
    producer_file: Option<PathBuf>,
    #[arg(long, hide = true, allow_negative_numbers = true, conflicts_with = "rate")]
    throughput: Option<f64>,
    #[arg(long, hide = true, conflicts_with_all = ["payload", "size"])]
    payload_file: Option<PathBuf>,
    #[arg(long, hide = true)]
    payload_delimiter: Option<String>,
    #[arg(long, hide = true, conflicts_with_all = ["payload", "payload_file", "size"])]
    payload_monotonic: bool,
    #[arg(long, hide = true)]
    transactional_id: Option<String>,
    #[arg(long, hide = true, value_parser = clap::value_parser!(u64).range(1..=3_600_000))]
    transaction_duration_ms: Option<u64>,
    #[arg(long, hide = true)]
    warmup_records: Option<u64>,
    #[arg(long, hide = true, ignore_case = true, conflicts_with = "keys")]
    key_distribution: Option<KeyDistribution>,
    #[arg(long, hide = true, value_parser = clap::value_parser!(u64).range(1..))]
    record_key_range: Option<u64>,
    #[arg(long, hide = true, allow_negative_numbers = true)]
    random_seed: Option<i64>,

    #[arg(long = "consumer.config", hide = true, value_name = "FILE", conflicts_with = "command_config")]
    consumer_file: Option<PathBuf>,
    #[arg(long, hide = true, conflicts_with = "num_records", value_parser = clap::value_parser!(u64).range(1..))]
    messages: Option<u64>,
    #[arg(long, hide = true, conflicts_with = "bootstrap")]
    broker_list: Option<String>,
    #[arg(long, hide = true)]
    group: Option<String>,
    #[arg(long, hide = true)]
    include: Option<String>,
    #[arg(long, hide = true)]
    fetch_size: Option<u64>,
    #[arg(long, hide = true, allow_negative_numbers = true)]
    socket_buffer_size: Option<i64>,
    #[arg(long, hide = true)]
    from_latest: bool,
    #[arg(long, hide = true, num_args = 0..=1, value_parser = clap::value_parser!(u64).range(1..=86_400_000))]
    timeout: Option<u64>,
    #[arg(long, hide = true)]
    zookeeper: Option<String>,

    // Kafka ignores the first two as well, and the others only shape its output.
    #[arg(long, hide = true)]
    threads: Option<u32>,
    #[arg(long, hide = true)]
    num_fetch_threads: Option<u32>,
    #[arg(long, hide = true)]
    reporting_interval: Option<u64>,
    #[arg(long, hide = true)]
    date_format: Option<String>,
    #[arg(long, hide = true)]
    print_metrics: bool,
    #[arg(long, hide = true)]
    show_detailed_stats: bool,
    #[arg(long, hide = true)]
    hide_header: bool,

    /// The tool whose line was translated.
    #[arg(skip)]
    pub tool: Option<Tool>,
}

impl PerfTestFlags {
    /// Returns the time after which consumers alone give up.
    pub fn patience(&self) -> Span {
        Span::from_millis(self.timeout.unwrap_or(TIMEOUT_MS))
    }

    /// Returns the keys that the line asks for.
    pub fn keys(&self) -> Option<Keys> {
        let seed = match self.key_distribution? {
            KeyDistribution::None => return None,
            KeyDistribution::Range => None,
            KeyDistribution::Random => Some(self.seed()),
        };
        Some(Keys::Digits { keys: self.record_key_range?, seed })
    }

    fn seed(&self) -> u64 {
        self.random_seed.unwrap_or(0).cast_unsigned()
    }

    /// Returns a given flag that only the producer's tool has.
    fn producer_flag(&self) -> Option<&'static str> {
        first_given(&[
            ("--throughput", self.throughput.is_some()),
            ("--producer-props", !self.producer_props.is_empty()),
            ("--producer.config", self.producer_file.is_some()),
            ("--payload-file", self.payload_file.is_some()),
            ("--payload-delimiter", self.payload_delimiter.is_some()),
            ("--payload-monotonic", self.payload_monotonic),
            ("--transactional-id", self.transactional_id.is_some()),
            ("--transaction-duration-ms", self.transaction_duration_ms.is_some()),
            ("--warmup-records", self.warmup_records.is_some()),
            ("--key-distribution", self.key_distribution.is_some()),
            ("--record-key-range", self.record_key_range.is_some()),
            ("--random-seed", self.random_seed.is_some()),
        ])
    }

    /// Returns a given flag that only the consumer's tool has.
    fn consumer_flag(&self) -> Option<&'static str> {
        first_given(&[
            ("--messages", self.messages.is_some()),
            ("--consumer.config", self.consumer_file.is_some()),
            ("--fetch-size", self.fetch_size.is_some()),
            ("--group", self.group.is_some()),
            ("--from-latest", self.from_latest),
        ])
    }
}

fn first_given(flags: &[(&'static str, bool)]) -> Option<&'static str> {
    flags.iter().find(|(_, given)| *given).map(|(flag, _)| *flag)
}

/// Returns the benchmark that a line of Kafka's tools stands for, or else the same one.
pub(super) fn translate(given: &Bench) -> Result<Bench> {
    let mut bench = given.clone();
    let flags = &given.perf_test;
    let Some(tool) = named_tool(&mut bench.files).or_else(|| implied_tool(given)) else { return Ok(bench) };
    bench.perf_test.tool = Some(tool);

    ensure!(flags.zookeeper.is_none(), "--zookeeper: name the brokers with --bootstrap-server instead");
    ensure!(flags.include.is_none(), "--include: Trial reads one topic; name it with --topic");
    bench.records = flags.num_records.or(flags.messages).or(bench.records);
    ensure!(
        bench.records.is_some(),
        "a command line of Kafka's tools needs --num-records; without one, give Trial's own flags, such as --rate"
    );

    bench.remote.bootstrap = bench.remote.bootstrap.or(flags.broker_list.clone());
    let file = flags.producer_file.clone().or(flags.consumer_file.clone());
    bench.remote.command_config = bench.remote.command_config.or(file);
    match tool {
        Tool::Producer => produce(&mut bench, flags)?,
        Tool::Consumer => consume(&mut bench, flags)?,
    }

    if !bench.is_real() {
        bench.topic = None;
    }
    ensure!(
        !bench.is_real() || (!bench.serve && bench.hardware.machine.is_none()),
        "--serve and --machine ask for Trial's own brokers; leave out the bootstrap servers"
    );
    Ok(bench)
}

/// Takes the tool's name from the words before the flags. It may be a path, or a class after `kafka-run-class.sh`.
fn named_tool(words: &mut Vec<PathBuf>) -> Option<Tool> {
    let tool_of = |word: &PathBuf| {
        let name = word.to_str()?.rsplit(['/', '\\']).next()?;
        match name.trim_end_matches(".sh").trim_end_matches(".bat").rsplit('.').next()? {
            "kafka-producer-perf-test" | "ProducerPerformance" => Some(Tool::Producer),
            "kafka-consumer-perf-test" | "ConsumerPerformance" => Some(Tool::Consumer),
            _ => None,
        }
    };
    let (place, tool) = words.iter().enumerate().find_map(|(place, word)| Some((place, tool_of(word)?)))?;
    words.drain(..=place);
    Some(tool)
}

/// Tells the tool from its own flags, or else from any flag or property that only a producer can use.
fn implied_tool(bench: &Bench) -> Option<Tool> {
    let flags = &bench.perf_test;
    let describes_records = bench.size.is_some() || bench.payload.is_some() || bench.rate.is_some();
    let only_produces = |(name, _): &(String, String)| is_producer_config(name) && !is_consumer_config(name);
    let describes_producer = bench.acks.is_some()
        || bench.codec.is_some()
        || bench.transactions.is_some()
        || !bench.producer_config.is_empty()
        || flags.command_property.iter().any(only_produces);

    let produces = flags.producer_flag().is_some()
        || ((describes_records || describes_producer) && flags.consumer_flag().is_none());
    (*flags != PerfTestFlags::default()).then_some(if produces { Tool::Producer } else { Tool::Consumer })
}

fn produce(bench: &mut Bench, flags: &PerfTestFlags) -> Result<()> {
    if let Some(flag) = flags.consumer_flag() {
        bail!("{flag} belongs to kafka-consumer-perf-test, and the rest of this line is the producer's");
    }
    ensure!(
        flags.key_distribution.is_some_and(|it| it != KeyDistribution::None)
            == flags.record_key_range.is_some(),
        "--record-key-range and --key-distribution range or random need each other"
    );

    bench.producers.get_or_insert(1);
    bench.consumers.get_or_insert(0);
    match flags.throughput {
        Some(per_s) if per_s < 0.0 => {}
        Some(per_s) => {
            let rate = amounts::pace(&format!("{per_s}/s"));
            bench.rate =
                Some(rate.map_err(|why| anyhow!("--throughput: {why}; -1 sends as fast as possible"))?);
        }
        None => {}
    }

    bench.payload = bench.payload.take().or(flags.payload_file.clone());
    let delimiter = flags.payload_delimiter.as_deref().map(plain_delimiter).transpose()?;
    bench.values = match delimiter {
        _ if flags.payload_monotonic => ValueStyle::Counter,
        _ if flags.payload_file.is_some() => ValueStyle::Delimited(delimiter.unwrap_or("\n".to_owned())),
        _ => ValueStyle::Letters(flags.seed()),
    };

    let mut configs = decisive_in_file(bench);
    let of_line = client_configs(bench, flags, is_producer_config);
    configs.retain(|(name, _)| of_line.iter().all(|(given, _)| given != name));
    configs.extend(of_line);
    configs.extend(flags.transactional_id.clone().map(|id| ("transactional.id".to_owned(), id)));
    let has_id = configs.iter().any(|(name, _)| name == "transactional.id");
    let length = flags.transaction_duration_ms.map(Span::from_millis).or(has_id.then_some(TRANSACTION));
    bench.transactions = bench.transactions.or(length);

    for (name, value) in &mut configs {
        if name == "acks" && value == "0" && bench.rate.is_none() && !bench.sweeps_rate() {
            complain!(
                "note: this run uses acks=1, because with acks=0 nothing shows when the cluster is full"
            );
            "1".clone_into(value);
        }
    }
    if flags.warmup_records.is_some_and(|records| records > 0) {
        complain!(
            "note: --warmup-records has no effect: all records count; Trial's own --duration and --rate warm up first"
        );
    }
    bench.producer_config.splice(..0, configs);
    Ok(())
}

/// Returns the properties of the producer's file that change the plan, which is made before Trial connects.
fn decisive_in_file(bench: &Bench) -> Vec<(String, String)> {
    // Connecting reads the file again, and reports what is wrong with it.
    let text = bench.remote.command_config.as_deref().and_then(|file| files::any_text(file).ok());
    let entries =
        text.and_then(|text| trial_text::properties::parse(text.as_bytes()).ok()).unwrap_or_default();

    let has_own_acks = bench.acks.is_some() || bench.producer_config.iter().any(|(name, _)| name == "acks");
    let last = |name: &str| {
        let entry = entries.iter().rfind(|entry| entry.key == name)?;
        Some((name.to_owned(), entry.value.trim().to_owned()))
    };
    let no_acks = last("acks").filter(|(_, value)| value == "0" && !has_own_acks);
    no_acks.into_iter().chain(last("transactional.id")).collect()
}

fn consume(bench: &mut Bench, flags: &PerfTestFlags) -> Result<()> {
    if let Some(flag) = flags.producer_flag() {
        bail!("{flag} belongs to kafka-producer-perf-test, and the rest of this line is the consumer's");
    }
    bench.producers = Some(0);
    bench.consumers.get_or_insert(1);
    if flags.group.is_some() {
        complain!(
            "note: --group has no effect: Trial reads without a group, so that no committed offset changes"
        );
    }

    if flags.socket_buffer_size.is_some() {
        complain!("note: --socket-buffer-size has no effect: Trial's clients leave that to the system");
    }

    let mut configs = client_configs(bench, flags, is_consumer_config);
    let own = [
        ("max.partition.fetch.bytes", flags.fetch_size.unwrap_or(FETCH_BYTES).to_string()),
        ("auto.offset.reset", if flags.from_latest { "latest" } else { "earliest" }.to_owned()),
    ];
    // As in Kafka's tool, its flags win over the properties.
    configs.retain(|(name, _)| {
        !OF_GROUP.iter().any(|start| name.starts_with(start)) && own.iter().all(|(own, _)| own != name)
    });
    let is_given = |name: &str| bench.consumer_config.iter().any(|(given, _)| given == name);
    configs.extend(
        own.into_iter().filter(|(name, _)| !is_given(name)).map(|(name, value)| (name.to_owned(), value)),
    );
    bench.consumer_config.splice(..0, configs);
    Ok(())
}

/// Hands the properties of the connection to `bench`, and returns the client's own. Like Kafka, it only warns of others.
fn client_configs(
    bench: &mut Bench,
    flags: &PerfTestFlags,
    is_known: fn(&str) -> bool,
) -> Vec<(String, String)> {
    let mut configs = Vec::new();
    let mut unknown = Vec::new();
    for (name, value) in flags.command_property.iter().chain(&flags.producer_props).cloned() {
        if name == "bootstrap.servers" {
            bench.remote.bootstrap.get_or_insert(value);
        } else if OF_CONNECTION.iter().any(|prefix| name.starts_with(prefix)) {
            bench.remote.inline.push((name, value));
        } else if is_known(&name) {
            configs.push((name, value));
        } else if !name.ends_with("serializer") {
            unknown.push(name);
        }
    }

    if !unknown.is_empty() {
        complain!("note: ignoring unsupported configs: {}", unknown.join(", "));
    }
    configs
}

/// Kafka takes a regular expression. This reads one that stands for a single text.
fn plain_delimiter(pattern: &str) -> Result<String> {
    let mut plain = String::new();
    let mut letters = pattern.chars();
    while let Some(letter) = letters.next() {
        plain.push(match letter {
            '\\' => match letters.next().context("--payload-delimiter ends with a backslash")? {
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                other if other.is_alphanumeric() => bail!("--payload-delimiter: \\{other} is not supported; give the text itself"),
                other => other,
            },
            _ if "[]()|*+?.^$".contains(letter) => {
                bail!("--payload-delimiter: patterns are not supported; write \\{letter} for the character itself")
            }
            _ => letter,
        });
    }
    ensure!(!plain.is_empty(), "--payload-delimiter is empty");
    Ok(plain)
}
