//! `trial bench --queue` with a real cluster, or with RabbitMQ as a further contender.

use std::time::SystemTime;

use anyhow::{Context, Result};
use trial_bench::queue::QueuePlan;
use trial_bench::session::{LoadPart, ProgressListener};
use trial_commands::bench::queue::{Results, conclude, contend, on_simulated, plan, timing};
use trial_commands::bench::{Bench, TerminalProgress};
use trial_commands::flags::remote::RemoteArgs;
use trial_rabbitmq::Address;
use trial_reports::{TargetKind, Verdict};

use super::real;
use super::served::Served;

/// Runs the comparison.
pub fn compare(bench: &Bench) -> Result<Verdict> {
    let mut plan = plan(bench)?;

    // RabbitMQ comes last, so a wrong address would otherwise show only after minutes.
    let rabbitmq = bench.rabbitmq.as_deref().map(Address::parse).transpose().context("--rabbitmq")?;
    rabbitmq.iter().try_for_each(trial_rabbitmq::check).context("--rabbitmq")?;

    let is_real = bench.serve || bench.is_real();
    let started = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    let mut progress = TerminalProgress::new(bench.json, is_real)?;
    let mut results = if bench.serve {
        let served = Served::start(&plan.bench.cluster)?;
        on_real(bench, &mut plan, &served.remote(), TargetKind::Served, &mut progress)?
    } else if is_real {
        on_real(bench, &mut plan, &bench.remote, TargetKind::Real, &mut progress)?
    } else {
        on_simulated(bench, &plan, &mut progress)?
    };

    if let Some(address) = rabbitmq.as_ref().filter(|_| !progress.is_interrupted()) {
        results.contenders.extend(trial_rabbitmq::contend(address, &plan, &progress).context("--rabbitmq")?);
        results.settings.extend(trial_rabbitmq::job_settings(address, &plan.work));
    }
    progress.done();

    conclude(bench, &plan, results, Some(started))
}

fn on_real(
    bench: &Bench,
    plan: &mut QueuePlan,
    remote: &RemoteArgs,
    kind: TargetKind,
    progress: &mut TerminalProgress,
) -> Result<Results> {
    let mut cluster = real::cluster(remote)?;
    real::fit(bench, &mut plan.bench, &cluster, &trial_bench_real::prefix(trial_bench_real::STEM))?;
    progress.say("creating topics");
    cluster.prepare(&real::usage(bench), &mut plan.bench.loads, plan.work.duration)?;

    let contenders = cluster.measure(&plan.bench.loads, timing(plan), LoadPart::Whole, |session| {
        contend(session, plan, &cluster.target(kind), progress)
    })?;
    Ok(Results { contenders, notes: std::mem::take(&mut cluster.notes), ..Results::default() })
}
