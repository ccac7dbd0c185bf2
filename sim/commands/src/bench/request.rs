//! Hands the flags and files of `trial bench` to the planner.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use trial_bench::load::Properties;
use trial_bench::plan::{BenchPlan, BenchRequest, LoadOverrides};
use trial_bench::topics;

use super::args::Bench;
use crate::input::{self, Named};

/// Builds and validates the plan.
pub fn plan(bench: &Bench) -> Result<BenchPlan> {
    let request = request(bench);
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

    if bench.tiered {
        plan.tier(bench.local_retention, bench.is_real());
    }
    plan.apply(&overrides(bench)?)?;
    Ok(plan)
}

/// Collects the settings that apply however the load was described.
pub(super) fn overrides(bench: &Bench) -> Result<LoadOverrides> {
    Ok(LoadOverrides {
        replication_factor: bench.replication_factor,
        topic: properties(&bench.topic_config),
        producer: producer_properties(bench.acks.as_deref(), bench.codec.as_deref(), &bench.producer_config)?,
        consumer: properties(&bench.consumer_config),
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
    BenchRequest {
        is_real: bench.is_real(),
        brokers: bench.brokers,
        parts: bench.led_parts().unwrap_or(1),
        broker_config: properties(&bench.broker_config),
        kafka: bench.kafka,
        rate: bench.rate,
        ramp: bench.ramp,
        burst: bench.burst,
        size: bench.size,
        payload: bench.payload.clone(),
        random: bench.random,
        keys: bench.keys,
        topics: bench.topics,
        partitions: bench.partitions,
        producers: bench.producers,
        consumers: bench.consumers,
        groups: bench.groups,
        transactions: bench.transactions,
        max: bench.max,
        p99: bench.p99,
        sweep: bench.sweep.clone(),
        codecs: bench.codecs,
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
