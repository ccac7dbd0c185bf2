//! Builds a validated benchmark plan from flags, a scenario or OpenMessaging files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use trial_bench::amounts::{RATE_MAX, TOO_FAST};
use trial_bench::load::{Group, Load, Properties, Topic};
use trial_bench::openmessaging::Openmessaging;
use trial_bench::question::{Question, Side};
use trial_bench::scenario::{self, Cluster};
use trial_bench::simulated::short_retention;
use trial_node::{Span, Time};
use trial_scenarios::Machine;
use trial_scenarios::corpus::{self, Contents};
use trial_workloads::{
    DrainWorkload, Keys, Pace, Rate, Share, Stage, StreamWorkload, WorkloadConfig, topic_name,
};

use super::args::Bench;
use super::wishes::Wishes;
use crate::input;
use crate::out::complain;

/// The default value size.
const VALUE_BYTES: u32 = 1_024;
/// The period and length of bursts.
const BURSTS: (Span, Span) = (Span::from_secs(10), Span::from_secs(1));

/// A benchmark to run, independent of how it was specified.
#[derive(Debug)]
pub struct Plan {
    /// The loads. Topic and group names have no prefix until [`Plan::rename`] adds one.
    pub loads: Vec<Load>,
    /// The kind of measurement.
    pub question: Question,
    /// The record payloads.
    pub contents: Vec<Contents>,
    /// The brokers, if they are simulated.
    pub cluster: Cluster,
    /// A scenario's `[machine]` with its number of racks, if it names a type.
    pub machine: Option<(Machine, u32)>,
    /// Measurement time per run, if specified.
    pub measured: Option<Span>,
    /// The things that the load's file asks for, and that the benchmark may depart from.
    pub wishes: Wishes,
    /// Notes for the report.
    pub notes: Vec<String>,
    /// The OpenMessaging driver name, if any, for the result files written in that format.
    pub driver: Option<String>,
}

impl Plan {
    /// Builds and validates the plan.
    pub fn new(bench: &Bench) -> Result<Plan> {
        let is = |file: &Path, endings: [&str; 2]| {
            let ending = file.extension().and_then(|ending| ending.to_str()).unwrap_or_default();
            endings.iter().any(|known| ending.eq_ignore_ascii_case(known))
        };
        let mut plan = match &bench.files[..] {
            [] => Plan::of_flags(bench)?,
            [file] if !is(file, ["yaml", "yml"]) => {
                reject_load_flags(bench, &[("--size", bench.payload.is_none() && bench.size.is_some())])?;
                Plan::of_scenario(bench, file)?
            }
            [workload, driver @ ..]
                if driver.len() <= 1 && bench.files.iter().all(|file| is(file, ["yaml", "yml"])) =>
            {
                reject_load_flags(
                    bench,
                    &[("--size", bench.size.is_some()), ("--payload", bench.payload.is_some())],
                )?;
                Plan::of_openmessaging(bench, workload, driver.first().map(PathBuf::as_path))?
            }
            _ => bail!(
                "expected a scenario (.toml), or an OpenMessaging workload (.yaml) with an optional driver file"
            ),
        };
        // These flags apply however the load was described.
        for load in &mut plan.loads {
            load.producer.extend(producer_properties(
                bench.acks.as_deref(),
                bench.codec.as_deref(),
                &bench.producer_config,
            )?);
            for topic in &mut load.topics {
                topic.replication_factor = bench.replication_factor.unwrap_or(topic.replication_factor);
                topic.config.extend(bench.topic_config.iter().cloned());
            }
            for group in &mut load.groups {
                group.config.extend(bench.consumer_config.iter().cloned());
            }
            check(load)?;
        }
        plan.check_back_pressure()?;
        if let Question::Sweep { of: Side::Consumer, setting, .. } = &plan.question {
            let config = Properties::from([(setting.clone(), String::new())]);
            if !is_known(&drain(config.clone())) {
                stream(config, None).check().context("--sweep: not a producer or consumer config")?;
            }
        }
        Ok(plan)
    }

    fn of_flags(bench: &Bench) -> Result<Plan> {
        let contents = contents(bench)?;
        let cluster = Cluster::new(bench.brokers, bench.broker_config.iter().cloned().collect());
        Ok(Plan {
            loads: vec![load(bench, &contents)],
            question: question(bench, None),
            contents: vec![contents],
            cluster,
            machine: None,
            measured: bench.duration,
            wishes: Wishes::default(),
            notes: Vec::new(),
            driver: None,
        })
    }

    /// Takes the loads from a scenario and ignores its faults.
    fn of_scenario(bench: &Bench, file: &Path) -> Result<Plan> {
        let named = file.to_str().context("the scenario path is not valid UTF-8")?;
        let scenario = input::scenario(named)?;
        let values = |bytes: u32| match &bench.payload {
            Some(path) => corpus::read(path, bench.size.and_then(|size| u32::try_from(size).ok())),
            None => Ok(Contents::built_in(bytes)),
        };
        let (mut loads, contents) = scenario::loads(&scenario, values).with_context(|| named.to_owned())?;
        let count = loads.len() as u64;
        for load in &mut loads {
            if !bench.is_real() && bench.backlog.is_none() {
                for topic in &mut load.topics {
                    let given = std::mem::replace(&mut topic.config, short_retention());
                    topic.config.extend(given);
                }
            }
            if let Some(rate) = bench.rate {
                load.pace = Pace::Steady(per_1000_s((rate / count).max(1)));
            }
            let is_too_fast = matches!(load.pace, Pace::Steady(rate) if rate.records > RATE_MAX);
            ensure!(!is_too_fast, "{named}: the rate of {}: {TOO_FAST}", load.name);
        }
        let mut notes = Vec::new();
        if !scenario.faults.is_empty() {
            notes.push(format!(
                "The scenario's faults were ignored; use `trial run {}` to inject them.",
                trial_reports::words::shell_word(named)
            ));
        }
        let racks = scenario.cluster.racks.iter().collect::<BTreeSet<_>>().len() as u32;
        let mut config = trial_scenarios::properties(&scenario.cluster.config);
        config.extend(bench.broker_config.iter().cloned());
        Ok(Plan {
            loads,
            question: question(bench, Some(Question::Latency)),
            contents,
            cluster: Cluster {
                nodes: scenario.cluster.nodes,
                config,
                controllers: scenario.cluster.controllers,
                combined: scenario.cluster.combined,
            },
            machine: scenario.machine.kind.is_some().then(|| (scenario.machine.clone(), racks)),
            measured: bench.duration,
            wishes: Wishes { measured: Some(scenario.duration), ..Wishes::default() },
            notes,
            driver: None,
        })
    }

    fn of_openmessaging(bench: &Bench, workload: &Path, driver: Option<&Path>) -> Result<Plan> {
        let mut described = Openmessaging::read(workload, driver)?;
        if let Some(id) = &described.client_id {
            described.producer.insert("client.id".to_owned(), id.clone());
            described.consumer.insert("client.id".to_owned(), id.clone());
        }
        let real = bench.is_real();
        let backlog = described.backlog.filter(|_| bench.rate.is_none()).map(|backlog| backlog.bytes);
        let keeps = real || bench.backlog.is_some() || backlog.is_some();
        let topic = |(name, partitions): &(String, u32)| {
            let mut config = if keeps { Properties::new() } else { short_retention() };
            config.extend(described.topic_config.clone());
            config.extend(described.real_topic_config.clone().into_iter().filter(|_| real));
            let replicas = described.replication_factor.map_or(3.min(bench.brokers), u32::from);
            Topic { name: name.clone(), partitions: *partitions, replication_factor: replicas, config }
        };
        let groups = (0..described.subscriptions_per_topic).map(|n| Group {
            id: Some(format!("sub-{n:03}")),
            consumers: described.consumers_per_subscription,
            config: described.consumer.clone(),
        });
        let rate = bench.rate.map(per_1000_s).or(described.rate);
        let transaction = described.transaction_length(rate);
        let load = Load {
            name: described.name.clone(),
            topics: described.topics.iter().map(topic).collect(),
            producers: described.producers_per_topic,
            pace: rate.map_or(Pace::Unlimited, Pace::Steady),
            keys: described.keys,
            values: described.contents.corpus.clone(),
            producer: described.producer.clone(),
            transaction,
            groups: groups.collect(),
        };
        let asked = match (described.backlog, described.rate) {
            (Some(backlog), Some(rate)) => {
                let bytes_per_s = u128::from(rate.records) * 1_000_000_000 / u128::from(rate.per.0.max(1))
                    * u128::from(described.value_bytes);
                let seconds = u128::from(backlog.bytes).div_ceil(bytes_per_s.max(1));
                Question::Backlog { after: Span::from_secs(u64::try_from(seconds).unwrap_or(u64::MAX)) }
            }
            (_, Some(_)) => Question::Latency,
            (_, None) => Question::HighestRate { p99: None },
        };
        let wishes = Wishes {
            warmup: described.warmup,
            measured: described.measured,
            rate_is_ceiling: bench.rate.is_none(),
        };
        let notes = described.notes(real, transaction);
        Ok(Plan {
            loads: vec![load],
            question: question(bench, Some(asked)),
            contents: vec![described.contents],
            cluster: Cluster::new(bench.brokers, bench.broker_config.iter().cloned().collect()),
            machine: None,
            // Ignore the file's duration when simulating: a longer run costs real time and does not improve
            // steady results.
            measured: bench.duration.or(described.measured.filter(|_| real)),
            wishes,
            notes,
            driver: Some(described.driver),
        })
    }

    /// Gives topics and groups unique names. `prefix` is shared by all parts of a split load; `own` is unique
    /// to this part.
    pub fn rename(&mut self, prefix: &str, topic: Option<&str>, own: &str) {
        for load in &mut self.loads {
            if load.transaction.is_some() {
                load.producer
                    .entry("transactional.id".to_owned())
                    .or_insert_with(|| format!("{own}-{}", load.name));
            }
            for of_load in &mut load.topics {
                of_load.name = topic.map_or_else(|| format!("{prefix}-{}", of_load.name), str::to_owned);
            }
            load.groups
                .iter_mut()
                .filter_map(|group| group.id.as_mut())
                .for_each(|id| *id = format!("{prefix}-{id}"));
        }
    }

    /// Applies the login and client configs from a properties file. Client configs on the command line take
    /// precedence.
    pub fn connect(&mut self, properties: &Properties, login: &Properties) -> Result<()> {
        let mut unknown = Vec::new();
        for (name, value) in properties {
            let one = Properties::from([(name.clone(), value.clone())]);
            let (of_producers, of_consumers) =
                (is_known(&stream(one.clone(), None)), is_known(&drain(one.clone())));
            if of_producers {
                stream(one, None).check().with_context(|| format!("--command-config: {name}"))?;
                self.loads.iter_mut().for_each(|load| {
                    load.producer.entry(name.clone()).or_insert_with(|| value.clone());
                });
            }
            // The benchmark picks its own group ids.
            if of_consumers && name != "group.id" {
                self.loads.iter_mut().flat_map(|load| &mut load.groups).for_each(|group| {
                    group.config.entry(name.clone()).or_insert_with(|| value.clone());
                });
            }
            if !of_producers && (!of_consumers || name == "group.id") {
                unknown.push(name.as_str());
            }
        }
        if !unknown.is_empty() {
            complain!("note: --command-config: ignoring unsupported configs: {}", unknown.join(", "));
        }
        for load in &mut self.loads {
            load.producer.extend(login.clone());
            load.groups.iter_mut().for_each(|group| group.config.extend(login.clone()));
        }
        self.check_back_pressure()?;
        self.loads.iter().try_for_each(check)
    }

    /// Rejects unthrottled runs with `acks=0`. Only acknowledgements hold a producer back, so such a run would
    /// queue requests until memory runs out.
    fn check_back_pressure(&self) -> Result<()> {
        let swept = matches!(&self.question, Question::Sweep { setting, values, .. } if setting == "acks" && values.iter().any(|acks| acks == "0"));
        for load in &self.loads {
            let no_acks = swept || load.producer.get("acks").is_some_and(|acks| acks == "0");
            let unthrottled =
                load.pace == Pace::Unlimited || matches!(self.question, Question::HighestRate { .. });
            ensure!(
                !(no_acks && unthrottled),
                "acks=0 needs a fixed --rate, and no --max or --p99: without acknowledgements nothing shows when the cluster is full; use --acks 1 to find the highest rate"
            );
        }
        Ok(())
    }
}

/// Rejects flags that conflict with the load file. `more` lists conflicts specific to the file type.
fn reject_load_flags(bench: &Bench, more: &[(&str, bool)]) -> Result<()> {
    let flags = [
        ("--ramp", bench.ramp.is_some()),
        ("--burst", bench.burst.is_some()),
        ("--random", bench.random.is_some()),
        ("--keys", bench.keys.is_some()),
        ("--topics", bench.topics.is_some()),
        ("--partitions", bench.partitions.is_some()),
        ("--producers", bench.producers.is_some()),
        ("--consumers", bench.consumers.is_some()),
        ("--groups", bench.groups.is_some()),
        ("--transactions", bench.transactions.is_some()),
    ];
    match flags.iter().chain(more).find(|(_, given)| *given) {
        Some((flag, _)) => {
            bail!("{flag}: the file already defines the load; edit the file or use only flags")
        }
        None => Ok(()),
    }
}

fn per_1000_s(records: u64) -> Rate {
    Rate { records, per: Span::from_secs(1_000) }
}

/// Reads or generates the record payloads.
fn contents(bench: &Bench) -> Result<Contents> {
    let size = match bench.size {
        None => None,
        Some(size) => {
            let size = u32::try_from(size).ok().filter(|size| (1..=1_000_000).contains(size));
            Some(size.context("--size: must be from 1 byte to 1 MB")?)
        }
    };
    Ok(match (&bench.payload, bench.random) {
        (Some(path), _) => corpus::read(path, size).context("--payload")?,
        (None, Some(percent)) => corpus::random(size.unwrap_or(VALUE_BYTES), percent, None),
        (None, None) => Contents::built_in(size.unwrap_or(VALUE_BYTES)),
    })
}

/// Builds a load from the flags.
fn load(bench: &Bench, contents: &Contents) -> Load {
    const NAME: &str = "bench";
    let numbered = |count: u32, n: u32| if count == 1 { NAME.to_owned() } else { format!("{NAME}-{n}") };
    // Retention must not delete a backlog before it is read.
    let keeps = bench.is_real() || bench.backlog.is_some();
    let topic_config = if keeps { Properties::new() } else { short_retention() };
    let (topics, groups) = (bench.topics.unwrap_or(1), bench.groups.unwrap_or(1));
    let consumers = bench.consumers.unwrap_or(4);
    let topics = (0..topics).map(|n| Topic {
        name: numbered(topics, n),
        partitions: bench.partitions.unwrap_or(12),
        // Lowered after connecting if a real cluster has fewer brokers.
        replication_factor: 3.min(bench.brokers),
        config: topic_config.clone(),
    });
    let group = |n: u32| Group { id: Some(numbered(groups, n)), consumers, config: Properties::new() };
    Load {
        name: NAME.to_owned(),
        topics: topics.collect(),
        producers: bench.producers.unwrap_or(4),
        pace: pace(bench),
        keys: bench.keys.map_or(Keys::None, Keys::Uniform),
        values: contents.corpus.clone(),
        producer: Properties::new(),
        transaction: bench.transactions,
        groups: if consumers == 0 { Vec::new() } else { (0..groups).map(group).collect() },
    }
}

/// Picks the measurement from the flags, falling back to `described` and then to the highest rate.
fn question(bench: &Bench, described: Option<Question>) -> Question {
    if let Some((setting, values)) = &bench.sweep {
        let of = Properties::from([(setting.clone(), String::new())]);
        let of = if is_known(&stream(of, None)) { Side::Producer } else { Side::Consumer };
        return Question::Sweep { of, setting: setting.clone(), values: values.clone() };
    }
    match (bench.codecs, bench.backlog) {
        (true, _) => Question::Codecs,
        (false, Some(after)) => Question::Backlog { after },
        _ if bench.max || bench.p99.is_some() => Question::HighestRate { p99: bench.p99 },
        _ if bench.rate.is_some() || bench.ramp.is_some() => Question::Latency,
        _ => described.unwrap_or(Question::HighestRate { p99: None }),
    }
}

fn pace(bench: &Bench) -> Pace {
    match (bench.rate, bench.burst, bench.ramp) {
        (Some(rate), Some(peak), _) => {
            let (every, lasts) = BURSTS;
            let calm = Stage::steady(per_1000_s(rate), every - lasts);
            Pace::Cycle(vec![calm, Stage::steady(per_1000_s(peak), lasts)])
        }
        (Some(rate), None, _) => Pace::Steady(per_1000_s(rate)),
        (None, _, Some((from, to))) => {
            let length = bench.duration.unwrap_or(Span::from_secs(30));
            Pace::Stages(vec![Stage { from: per_1000_s(from), to: per_1000_s(to), length }])
        }
        (None, _, None) => Pace::Unlimited,
    }
}

/// Combines `--acks`, `--codec` and `--producer-config`.
pub fn producer_properties(
    acks: Option<&str>,
    codec: Option<&str>,
    others: &[(String, String)],
) -> Result<Properties> {
    let mut config = Properties::new();
    if let Some(acks) = acks {
        config.insert("acks".to_owned(), acks.trim().to_lowercase());
    }
    if let Some(codec) = codec {
        let (name, level) =
            codec.split_once([':', ' ', '-']).map_or((codec, None), |(name, level)| (name, Some(level)));
        let name = name.trim().to_lowercase();
        if let Some(level) = level {
            ensure!(
                ["gzip", "lz4", "zstd"].contains(&name.as_str()),
                "--codec {codec}: {name} has no levels"
            );
            config.insert(format!("compression.{name}.level"), level.trim().to_owned());
        }
        config.insert("compression.type".to_owned(), name);
    }
    config.extend(others.iter().cloned());
    Ok(config)
}

/// Returns true if the client recognizes all its config names, even if the values are invalid.
fn is_known(client: &dyn WorkloadConfig) -> bool {
    client.check().map_or_else(|error| !error.to_string().contains("has no such config"), |()| true)
}

/// Rejects configs that the clients would reject at startup.
fn check(load: &Load) -> Result<()> {
    stream(load.producer.clone(), load.transaction).check().context("producers")?;
    load.groups.iter().try_for_each(|group| {
        // Some configs, such as enable.auto.commit, are valid only in a group.
        let workload =
            DrainWorkload { group: group.id.clone().map(Into::into), ..drain(group.config.clone()) };
        workload.check().context("consumers")
    })
}

fn drain(config: Properties) -> DrainWorkload {
    DrainWorkload {
        topic: topic_name("bench"),
        share: Share::whole(0, 1),
        group: None,
        start_at: Time::ZERO,
        stop_at: None,
        decode: false,
        config,
    }
}

fn stream(config: Properties, transaction: Option<Span>) -> StreamWorkload {
    StreamWorkload {
        topic: topic_name("bench"),
        share: Share::whole(0, 1),
        pace: Pace::Unlimited,
        start_at: Time::ZERO,
        stop_at: None,
        keys: Keys::None,
        corpus: trial_workloads::Corpus::new(vec![bytes::Bytes::from_static(b"x")]),
        config,
        transaction,
        reuse: false,
    }
}
