//! Proposes the load, and the limits that it meets, as suspects. A lag has its own rules for the load, and a loss only
//! grows with it.
//!
//! A count of failed records falls with the load, whatever made them fail. So a steady rate is suspected only for a wait.

use trial_run_record::{RunEdit, RunRecord};
use trial_scenarios::Scenario;
use trial_text::quantity::format_bandwidth;
use trial_workloads::Rate;

use super::sources::Case;
use super::suspect::{Change, Standing, Suspect};
use crate::load::burst;

/// The most times that replicas, readers and overhead make a byte cross one link or disk.
const AMPLIFICATION: u64 = 10;
/// No machine is busy with fewer records a second.
const BUSY_RATE: u64 = 100;

pub(super) fn of_load(&Case { cluster, record, chain, harm, .. }: &Case<'_>) -> Vec<Suspect> {
    if harm.is_loss() || harm.lag(record).is_some() {
        return Vec::new();
    }

    // These limits cannot be compared with the load. But a wait that falls with the load was spent in a queue.
    let machine = &cluster.machine;
    let has_limit = machine.kind.is_some() || machine.cores.is_some() || machine.iops.is_some();
    let may_queue = has_limit && harm.is_wait() && peak_rate(record) >= BUSY_RATE;

    let mut suspects = Vec::new();
    for (index, workload) in cluster.workloads.iter().map(|it| it.get_ref()).enumerate() {
        let Some((number, rate)) = cluster.workload_number(index).zip(workload.rate()) else { continue };
        let surge =
            burst(number, workload).filter(|it| chain.began_ns.is_none_or(|began| it.change.at_ns <= began));
        match surge {
            Some(surge) => suspects.push(super::lag::of_surge(surge, Standing::Noted)),
            None if may_queue => suspects.extend(steady_rate(cluster, number, rate)),
            None => {}
        }
    }
    suspects
}

/// Suspects each bandwidth that the load comes near.
pub(super) fn of_limits(&Case { cluster, record, harm, .. }: &Case<'_>) -> Vec<Suspect> {
    if harm.is_loss() {
        return Vec::new();
    }

    let record_bytes = record.series.acked_bytes.iter().sum::<u64>() / record.acked_records.max(1);
    let demand = peak_rate(record).saturating_mul(record_bytes * AMPLIFICATION);
    let limits = [
        ("machine.nic", cluster.machine.nic, "the brokers' network cards"),
        ("machine.disk", cluster.machine.disk, "the brokers' disks"),
        ("network.bandwidth", cluster.network.bandwidth, "the links"),
    ];

    let suspects = limits.into_iter().filter_map(|(key, limit, what)| {
        let limit = limit.filter(|limit| demand >= *limit)?;
        let wider = Change::setting(key, format_bandwidth(limit.saturating_mul(AMPLIFICATION)));
        let name = format!("{key}={}", format_bandwidth(limit));
        let clause = format!("{what} could not carry the traffic ({name})");
        Some(Suspect::setting(name, clause, Standing::Linked, super::machine::bought(wider)))
    });
    suspects.collect()
}

/// Returns the most records that were sent in a second.
fn peak_rate(RunRecord { series, .. }: &RunRecord) -> u64 {
    series.sent.iter().max().unwrap_or(&0).saturating_mul(1_000_000_000) / series.interval_ns.max(1)
}

fn steady_rate(cluster: &Scenario, number: usize, rate: &str) -> Option<Suspect> {
    let hosts = super::clients::hosts(cluster, number);
    let per_1000_s = rate.parse::<Rate>().ok()?.records_per_1000_s();
    let changes = [2, 8].map(|parts| {
        let less = format!("{}/s", (per_1000_s / parts) as f64 / 1e3);
        let edit = RunEdit::setting(&format!("workload.{number}.rate"), &less);
        Change::with(edit, format!("{less} for {hosts}")).costing("the rest of the load needs more capacity")
    });

    let clause = format!("the {rate} of {hosts} were more than the machines could carry");
    let name = format!("workload.{number}.rate={rate}");
    Some(Suspect::setting(name, clause, Standing::Read, changes.into()))
}
