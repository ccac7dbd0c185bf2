//! `trial bench --rabbitmq`: runs the benchmark against RabbitMQ.

use std::time::SystemTime;

use anyhow::{Context, Result};
use trial_bench::plan::BenchPlan;
use trial_commands::bench::{Bench, REAL, TerminalProgress, measurement_notes, record, timing};
use trial_rabbitmq::Address;
use trial_reports::BenchRecord;

/// Measures the RabbitMQ server at `address`.
pub fn measure(bench: &Bench, plan: &BenchPlan, address: &str) -> Result<BenchRecord> {
    let address = Address::parse(address).context("--rabbitmq")?;
    let timing = timing(bench, plan, REAL);
    let started = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    let mut progress = TerminalProgress::new(bench.json, true)?;
    progress.say("creating queues");
    let outcome = trial_rabbitmq::measure(&address, &plan.loads, &plan.question, timing, &mut progress);
    progress.done();
    let outcome = outcome.context("--rabbitmq")?;
    let target = outcome.software.target(&address);
    let mut record = record(bench, plan, target, outcome.answer, measurement_notes(outcome.notes));
    record.started = Some(started);
    record.settings = outcome.settings;
    Ok(record)
}
