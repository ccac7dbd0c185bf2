//! Checks the flags that split a load into parts.

use anyhow::{Result, ensure};
use trial_bench::load::Load;
use trial_bench::plan::BenchPlan;
use trial_text::format::counted;

use super::args::{Bench, PartCount};

/// Refuses a load that cannot be split as the flags ask.
pub fn check(bench: &Bench, plan: &BenchPlan) -> Result<()> {
    ensure!(
        bench.lone_share().is_none() || bench.topic.is_some(),
        "--shard: give all parts an existing --topic, or --leader so that part 1 makes the topics"
    );
    let Some(parts) = bench.led_parts() else { return Ok(()) };

    let is_per_core = bench.parts == Some(PartCount::PerCore);
    if bench.kubernetes.on.is_some() {
        ensure!(bench.is_real(), "--on needs a cluster that the pods can reach; add --bootstrap");
        ensure!(!is_per_core, "--parts: give the number of pods; `auto` counts the cores of this machine");
    }
    ensure!(bench.is_real() || bench.serve, "a simulated load cannot be split; add --bootstrap");
    ensure!(
        is_per_core || parts <= producers(plan),
        "the load has {} for {parts} parts, and each part needs one; add producers, or use fewer parts",
        counted(producers(plan).into(), "producer")
    );
    Ok(())
}

/// Returns this part's index if another process leads it.
pub fn follower_index(bench: &Bench) -> Option<u32> {
    bench
        .share
        .filter(|shard| bench.leader.is_some() && shard.number > 1)
        .map(|shard| u32::from(shard.number) - 1)
}

/// Returns the number of producers, which is the most parts that the load can have.
pub fn producers(plan: &BenchPlan) -> u32 {
    plan.loads.iter().map(Load::all_producers).sum()
}
