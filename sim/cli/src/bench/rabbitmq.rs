//! `trial bench --rabbitmq`: runs the benchmark against RabbitMQ.

use std::time::SystemTime;

use anyhow::{Context, Result, bail};
use trial_bench::plan::BenchPlan;
use trial_rabbitmq::Address;
use trial_reports::BenchRecord;

use super::args::{BROKERS, Bench};
use super::progress::TerminalProgress;
use super::{REAL, record, timing};

/// Refuses the flags that describe a Kafka cluster, for a benchmark that has none.
pub fn reject_kafka_flags(bench: &Bench) -> Result<()> {
    let flags = [
        ("--bootstrap", bench.remote.bootstrap.is_some()),
        ("--command-config", bench.remote.command_config.is_some()),
        ("--serve", bench.serve),
        ("--machine", bench.hardware.machine.is_some()),
        ("--brokers", bench.brokers != BROKERS),
        ("--broker-config", !bench.broker_config.is_empty()),
        ("--kafka", bench.kafka.is_some()),
    ];
    if let Some((flag, _)) = flags.iter().find(|(_, given)| *given) {
        bail!(
            "--rabbitmq cannot be used with {flag}; measure each by itself, or add --queue to compare them on jobs"
        );
    }
    Ok(())
}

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
    let mut record = record(bench, plan, target, outcome.answer, outcome.notes);
    record.started = Some(started);
    record.settings = outcome.settings;
    Ok(record)
}
