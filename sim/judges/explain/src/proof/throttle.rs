//! Proposes the throttle of replication as a suspect. Leaders and followers each have one, so both change together.

use trial_run_record::{Chain, RunEdit};
use trial_scenarios::Scenario;
use trial_text::quantity::format_bandwidth;

use super::settings::{BOLD, MILD};
use super::suspect::{Change, Standing, Suspect};

const RATES: [&str; 2] = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
const REPLICAS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
const FACTORS: [u64; 3] = [MILD, BOLD, BOLD * BOLD];

/// Throttles reassignments to a part of the narrowest bandwidth.
pub(super) fn too_high(scenario: &Scenario) -> Option<Suspect> {
    scenario.admin.iter().find(|step| !step.get_ref().reassign.is_empty())?;
    let bandwidths = [scenario.machine.nic, scenario.machine.disk, scenario.network.bandwidth];
    let narrowest = bandwidths.into_iter().flatten().min()?;
    let given = RATES.iter().filter_map(|name| rate_of(scenario, name)).min();

    let throttled = |rate: u64| {
        let mut edit = at_rate(scenario, rate);
        for name in REPLICAS {
            edit = edit.and(&RunEdit::setting(name, "*"));
        }
        Change::with(edit, phrase(rate)).costing("the move takes longer")
    };
    // A higher rate would prove the opposite of the clause.
    let rates = [narrowest / 4, narrowest / 10].into_iter().filter(|it| given.is_none_or(|was| *it <= was));

    let clause = match given {
        Some(_) => "the replication throttle did not hold the reassignment back",
        None => "the reassignment had no replication throttle",
    };
    let changes = rates.map(throttled).collect();
    Some(Suspect::setting(RATES[0], clause.to_owned(), Standing::Noted, changes))
}

/// Raises a throttle that held a replica back.
pub(super) fn too_low(scenario: &Scenario, chain: &Chain) -> Option<Suspect> {
    let held = chain.decided.iter().filter(|it| is_rate(&it.name));
    let (rate, name) = held.filter_map(|it| Some((it.value.parse::<u64>().ok()?, &it.name))).min()?;
    let changes = FACTORS.map(|factor| {
        let higher = rate.saturating_mul(factor);
        Change::with(at_rate(scenario, higher), phrase(higher))
            .costing("replicas that catch up leave less bandwidth to clients")
    });

    let name = format!("{name}={rate}");
    let clause =
        format!("the replication throttle ({name}) let replicas copy only {}", format_bandwidth(rate));
    Some(Suspect::setting(name, clause, Standing::Noted, changes.into()))
}

/// Returns true for the rate of either side.
pub(super) fn is_rate(name: &str) -> bool {
    RATES.contains(&name)
}

fn phrase(rate: u64) -> String {
    format!("replication throttled to {}", format_bandwidth(rate))
}

/// Sets both rates where the scenario has them, since a rate that a step sets overrides that of the cluster.
fn at_rate(scenario: &Scenario, rate: u64) -> RunEdit {
    let mut edit = RunEdit::default();
    for name in RATES {
        let step = scenario.admin.iter().position(|step| step.get_ref().broker_config.contains_key(name));
        let key = step.map_or(name.to_owned(), |index| format!("admin.{}.broker_config.{name}", index + 1));
        edit = edit.and(&RunEdit::setting(&key, rate));
    }
    edit
}

fn rate_of(scenario: &Scenario, name: &str) -> Option<u64> {
    let of_step = scenario.admin.iter().find_map(|step| step.get_ref().broker_config.get(name));
    of_step.or(scenario.cluster.config.get(name))?.text().parse().ok()
}
