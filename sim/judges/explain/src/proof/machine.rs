//! Proposes the costs of the brokers' machines as suspects.

use trial_node::Span;
use trial_scenarios::Scenario;
use trial_text::quantity::{format_bandwidth, format_span};

use super::sources::Case;
use super::suspect::{Change, Standing, Suspect};

/// The factor by which a part is made faster.
const FASTER: u32 = 10;
/// The bandwidth, operations per second and latency of a disk that holds nothing up.
const FAST_DISK: [(&str, &str); 3] =
    [("machine.disk", "10GB/s"), ("machine.iops", "1000000"), ("machine.fsync", "50us")];
const BOUGHT: &str = "that capacity has to be bought";

/// Suspects each cost that the scenario states. If a broker was busy, it also suspects those of the machine's type.
pub(super) fn suspects(case: &Case<'_>) -> Vec<Suspect> {
    let Some(standing) = case.standing_of_machine() else { return Vec::new() };
    let scenario = case.cluster;
    let was_busy = standing == Standing::Linked;
    let mut suspects = capacities(scenario, standing, was_busy);

    if was_busy && let Some(kind) = &scenario.machine.kind {
        let percent = scenario.machine.cpu_percent.unwrap_or(100) / FASTER;
        let cpu = Change::setting("machine.cpu_percent", percent.max(1));
        let disk = Change::all(&FAST_DISK.map(|(key, value)| Change::setting(key, value)));
        for (part, change) in [("CPUs", cpu), ("disks", disk)] {
            let name = format!("the {part} of {kind}");
            let clause = format!("{name} were too slow for the load");
            suspects.push(Suspect::setting(name, clause, Standing::Present, bought(change)));
        }
    }
    suspects
}

/// Lists the speeds that the scenario states. That of the disk is otherwise suspected by the load that it has to carry.
fn capacities(scenario: &Scenario, standing: Standing, was_busy: bool) -> Vec<Suspect> {
    let machine = &scenario.machine;
    let time = |span: Span| [span, Span(span.0 / u64::from(FASTER))].map(format_span);
    let rate = |rate: u64| [rate, rate.saturating_mul(FASTER.into())].map(format_bandwidth);
    let count = |count: u32| [count, count.saturating_mul(FASTER)].map(|it| it.to_string());
    let disk = if was_busy { machine.disk } else { None };
    let stated = [
        ("fsync", machine.fsync.map(time), "each flush took long"),
        ("disk", disk.map(rate), "the brokers' disks could not carry the traffic"),
        ("iops", machine.iops.map(count), "the brokers' disks allowed too few operations"),
        ("page_cache", machine.page_cache.map(rate), "writes to the page cache were too slow"),
        ("cores", machine.cores.map(count), "the brokers had too few cores"),
        ("cpu_per_message", machine.cpu_per_message.map(time), "each message took much CPU time"),
    ];

    let mut suspects = Vec::new();
    for (field, values, effect) in stated {
        let Some([value, faster]) = values else { continue };
        let key = format!("machine.{field}");
        let name = format!("{key}={value}");
        let clause = format!("{effect} ({name})");
        let changes = bought(Change::setting(&key, faster));
        suspects.push(Suspect::setting(name, clause, standing, changes));
    }
    suspects
}

/// Marks a change as one that buys capacity.
pub(super) fn bought(change: Change) -> Vec<Change> {
    vec![Change { is_palliative: true, ..change.costing(BOUGHT) }]
}
