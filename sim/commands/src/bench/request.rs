//! Hands the flags and files of `trial bench` to the planner.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use trial_bench::load::Properties;
use trial_bench::plan::{BenchPlan, BenchRequest, LoadOverrides};
use trial_bench::question::{BenchQuestion, Count};
use trial_bench::topics;
use trial_node::Span;
use trial_workloads::Keys;

use super::args::Bench;
use super::grid::{Grid, variant};
use crate::input::{self, Named};

/// The longest that Trial's own brokers count records for, unless `--duration` says otherwise.
const COUNTED_MAX: Span = Span::from_secs(10);

/// Builds and validates the plan.
pub fn plan(bench: &Bench) -> Result<BenchPlan> {
    let mut request = request(bench);
    if bench.is_sweep() && bench.setting.is_none() {
        request.sweep = Some(Grid::of(bench)?.question_of_parts(bench)?);
    }
    let of_records = [("--size", bench.size.is_some()), ("--payload", bench.payload.is_some())];
    let mut plan = match &bench.files[..] {
        [] => BenchPlan::of_flags(&request)?,
        [file] if topics::is_table(file) => {
            reject_load_flags(bench, &of_records)?;
            ensure!(!bench.codecs, "--codecs needs real records; use --payload without a list of topics");
            BenchPlan::of_topics(&request, &file.display().to_string(), &topics::read(file)?)?
        }
        [file] if !is_yaml(file) => {
            reject_load_flags(bench, &[("--size", bench.payload.is_none() && bench.size.is_some())])?;
            let named = file.to_str().context("the scenario path is not valid UTF-8")?;
            let scenario = input::scenario(&Named::new(named), bench.kafka)?;
            if scenario.has_several_clusters() {
                return Err(trial_runner::spec::SpecError::SeveralClusters("a benchmark").into());
            }
            BenchPlan::of_scenario(&request, named, &scenario)?
        }
        [workload, driver @ ..] if driver.len() <= 1 && bench.files.iter().all(|file| is_yaml(file)) => {
            reject_load_flags(bench, &of_records)?;
            BenchPlan::of_openmessaging(&request, workload, driver.first().map(PathBuf::as_path))?
        }
        _ => bail!(
            "expected a scenario (.toml), a list of topics (.csv), or an OpenMessaging workload (.yaml) with an optional driver file"
        ),
    };

    let has_readers = plan.loads.iter().any(|load| !load.groups.is_empty());
    ensure!(
        has_readers || !matches!(plan.question, BenchQuestion::Backlog { .. }),
        "a backlog needs consumers that catch up with it, and the load has none"
    );

    if bench.tiered {
        plan.tier(bench.local_retention, bench.is_real());
    }
    plan.apply(&overrides(bench)?)?;
    Ok(plan)
}

/// Collects the settings that apply however the load was described.
pub(super) fn overrides(bench: &Bench) -> Result<LoadOverrides> {
    let swept = variant(bench);
    let mut producer =
        producer_properties(bench.acks.as_deref(), bench.codec.as_deref(), &bench.producer_config)?;
    producer.extend(swept.producer);
    let mut consumer = properties(&bench.consumer_config);
    consumer.extend(swept.consumer);
    Ok(LoadOverrides {
        replication_factor: bench.replication_factor,
        headers: bench.headers.clone(),
        topic: properties(&bench.topic_config),
        producer,
        consumer,
    })
}

/// Returns true for the name of an OpenMessaging file.
pub fn is_yaml(file: &Path) -> bool {
    file.extension()
        .is_some_and(|ending| ["yaml", "yml"].iter().any(|known| ending.eq_ignore_ascii_case(known)))
}

fn properties(given: &[(String, String)]) -> Properties {
    given.iter().cloned().collect()
}

pub(super) fn request(bench: &Bench) -> BenchRequest {
    let reads = bench.producers == Some(0);
    let most = bench.duration.or((!bench.is_real()).then_some(COUNTED_MAX));
    let count = Count { records: bench.records, reads, patience: bench.perf_test.patience(), most };

    // At a given rate, the p99 of a sweep is a goal. Otherwise it asks for a search.
    let is_swept = !variant(bench).varied.is_empty();
    let has_rate = bench.rate.is_some() || bench.ramp.is_some() || (is_swept && !bench.files.is_empty());
    BenchRequest {
        is_real: bench.is_real(),
        brokers: bench.brokers,
        parts: bench.led_parts().unwrap_or(1),
        broker_config: properties(&bench.broker_config),
        kafka: bench.kafka,
        rate: bench.rate,
        ramp: bench.ramp,
        burst: bench.burst,
        size: bench.size.clone(),
        payload: bench.payload.clone(),
        random: bench.random,
        keys: bench.perf_test.keys().or(bench.keys.map(Keys::Uniform)),
        topics: bench.topics,
        partitions: bench.partitions,
        producers: bench.producers,
        consumers: bench.consumers,
        groups: bench.groups,
        transactions: bench.transactions,
        max: bench.max,
        p99: if has_rate && !bench.max { None } else { bench.p99 },
        sweep: None,
        is_swept,
        count: (reads || bench.records.is_some()).then_some(count),
        has_topic: bench.topic.is_some(),
        values: bench.values.clone(),
        backlog: bench.backlog,
        duration: bench.duration,
    }
}

/// Rejects flags that conflict with the load file. `more` lists conflicts specific to the file type.
fn reject_load_flags(bench: &Bench, more: &[(&str, bool)]) -> Result<()> {
    let flags = [
        ("--ramp", bench.ramp.is_some()),
        ("--burst", bench.burst.is_some()),
        ("--random", bench.random.is_some()),
        ("--keys", bench.keys.is_some()),
        ("--key-distribution", bench.perf_test.keys().is_some()),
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
