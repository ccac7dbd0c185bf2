//! Finds a lighter form of a run in which a harm still happens: with fewer records, without the calm end of its load,
//! and with a shorter wait for recovery.
//!
//! A run costs what its records cost, and most harms need only a few. One that never recovers also idles for minutes.
//! So the runs with other seeds are light ones. Each cause and fix is still tried at full size, in the run's own
//! seed, and a change that passed there but fails in light runs is tested again at full size. A short answer does
//! that only if it has found no setting to blame.

use std::rc::Rc;

use trial_node::Span;
use trial_run_record::{CutShort, RunEdit, RunRecord};
use trial_scenarios::Scenario;
use trial_text::quantity::format_span;
use trial_workloads::Rate;

use super::harm::Harm;
use super::lab::{Draw, Lab};
use super::luck::FIRST_DRAWS;
use super::suspect::edited_file;
use crate::describe::list;

/// The least that all workloads together still send, in records per 1,000 s. An idle cluster costs about as much.
const TOTAL_RATE_MIN: u64 = 20_000;
/// The rate below which no workload is slowed, in the same unit.
const RATE_MIN: u64 = 1_000;
/// The numbers by which rates are divided, the largest first.
const DIVISORS: [u64; 10] = [2_000, 1_000, 500, 200, 100, 50, 20, 10, 5, 2];
/// The `settle` of a light run, if the full one waits more than twice as long.
const SHORT_SETTLE: Span = Span::from_secs(30);
/// The least time for which the load goes on after the last trouble.
const AFTERMATH: Span = Span::from_secs(10);

/// A change that makes a run light.
#[derive(Clone)]
pub(super) struct Lightening {
    pub(super) edit: RunEdit,
    /// A phrase such as `with 1/20 of the load`.
    pub(super) phrase: String,
}

impl Lightening {
    /// Returns a sentence to append to one about runs in other seeds.
    pub(super) fn remark(&self) -> String {
        format!(" To save time, all those runs were made {}.", self.phrase)
    }

    /// Returns true if `change` sets a key that this sets too, and so would mean something else in a light run.
    pub(super) fn collides_with(&self, change: &RunEdit) -> bool {
        change.set.iter().any(|it| self.edit.sets(&it.key))
    }
}

/// A lightening with which the harm shows in the run's own seed and in the first other ones.
pub(super) struct LightRun {
    pub(super) lightening: Lightening,
    /// The light run in its own seed.
    pub(super) baseline: Rc<RunRecord>,
    /// True if it has at most half the events of the full run.
    pub(super) is_much_lighter: bool,
}

impl LightRun {
    /// Takes the first lightening that keeps the harm and saves a quarter of the events. `full` is the run with `base`.
    pub(super) fn find(
        lab: &mut Lab<'_>,
        harm: &Harm<'_>,
        (base, full): (&RunEdit, &RunRecord),
        began_ns: Option<u64>,
    ) -> Result<Option<LightRun>, CutShort> {
        let Some(harm) = harm.in_light_runs() else { return Ok(None) };
        // Finding a light run and testing one change in it take that many.
        if lab.left() <= 2 * FIRST_DRAWS {
            return Ok(None);
        }

        let end = early_end(lab.scenario, &harm, began_ns);
        for lightening in lightenings(lab.scenario, &harm, full, end) {
            let edit = lightening.edit.and(base);
            lab.add_trunk(&edit);
            let Some(baseline) = lab.run_one(Draw::Own, &edit)? else { break };
            if baseline.events * 4 > full.events * 3 {
                break;
            }

            if harm.shows_in(&baseline) && shows_in_other_seeds(lab, &harm, &edit)? {
                let is_much_lighter = baseline.events * 2 <= full.events;
                return Ok(Some(LightRun { lightening, baseline, is_much_lighter }));
            }
        }
        Ok(None)
    }
}

/// Stops at the first pair of seeds of which one lacks the harm.
fn shows_in_other_seeds(lab: &mut Lab<'_>, harm: &Harm<'_>, edit: &RunEdit) -> Result<bool, CutShort> {
    for draws in Vec::from_iter((1..=FIRST_DRAWS as u32).map(Draw::Seed)).chunks(2) {
        if !lab.run_in(draws, edit)?.iter().all(|run| run.as_ref().is_some_and(|run| harm.shows_in(run))) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns a time at which the load can end, because all faults and steps and their effects are well over.
fn early_end(scenario: &Scenario, harm: &Harm<'_>, began_ns: Option<u64>) -> Option<Span> {
    // With a change, the request that a fault waits for may come later.
    let is_targeted = scenario.faults.iter().any(|it| it.get_ref().when.is_some());
    if is_targeted || scenario.has_several_clusters() || harm.needs_whole_load() {
        return None;
    }

    let run = harm.original;
    let steps = scenario.admin.iter().map(|it| it.get_ref().at.0);
    let faults =
        run.timeline.faults.iter().map(|it| if it.to_ns < run.simulated_ns { it.to_ns } else { it.from_ns });
    let last_event = steps.chain(faults).max()?;
    let outages = run.outages.iter().map(|it| it.to_ns.unwrap_or(it.from_ns));
    let findings =
        run.violations.iter().map(|it| it.at_ns).chain(began_ns).filter(|at| *at < scenario.duration.0);

    let calm = Span(outages.chain(findings).fold(last_event, u64::max));
    let end = Span::from_secs((calm + AFTERMATH).as_millis().div_ceil(1_000));
    Some(end).filter(|end| {
        end.times(4) <= scenario.duration.times(3) && edited_file(scenario, &ending_at(*end)).is_some()
    })
}

fn ending_at(end: Span) -> RunEdit {
    RunEdit::setting("duration", format_span(end))
}

/// Lists the lightest load, one about five times as heavy, and the full load if only time can be saved.
fn lightenings(scenario: &Scenario, harm: &Harm<'_>, full: &RunRecord, end: Option<Span>) -> Vec<Lightening> {
    let rates = rates(scenario);
    let total: u64 = rates.iter().map(|(_, rate)| rate).sum();
    let divisors = DIVISORS.into_iter().filter(|divisor| total / divisor >= TOTAL_RATE_MIN);
    let divisors = divisors.step_by(2).take(2).map(Some);

    let waits_long = full.simulated_ns > (scenario.planned_end() + SHORT_SETTLE.times(2)).0;
    let shortens_settle = waits_long && harm.is_over_before_recovery();

    let lighten = |divisor: Option<u64>| {
        let mut edit = divisor.map(|divisor| divided(&rates, divisor)).unwrap_or_default();
        let mut parts = Vec::from_iter(divisor.map(|divisor| format!("1/{divisor} of the load")));
        if let Some(end) = end {
            edit = edit.and(&ending_at(end));
            parts.push(format!("no load after {} s", end.as_millis() / 1_000));
        }
        if shortens_settle {
            edit = edit.and(&RunEdit::setting("settle", format_span(SHORT_SETTLE)));
            parts.push(format!("a wait of at most {} s for recovery", SHORT_SETTLE.as_millis() / 1_000));
        }
        Lightening { edit, phrase: format!("with {}", list(parts)) }
    };
    divisors.chain((shortens_settle || end.is_some()).then_some(None)).map(lighten).collect()
}

/// Lists the numbers of the workloads that have a rate, each with its records per 1,000 s.
fn rates(scenario: &Scenario) -> Vec<(usize, u64)> {
    let mut rates = Vec::new();
    for cluster in scenario.split() {
        for (index, workload) in cluster.workloads.iter().map(|it| it.get_ref()).enumerate() {
            let rate =
                workload.rate().filter(|_| workload.is_enabled()).and_then(|it| it.parse::<Rate>().ok());
            rates.extend(cluster.workload_number(index).zip(rate.map(|rate| rate.records_per_1000_s())));
        }
    }
    rates
}

fn divided(rates: &[(usize, u64)], divisor: u64) -> RunEdit {
    let mut edit = RunEdit::default();
    for (number, rate) in rates.iter().filter(|(_, rate)| *rate > RATE_MIN) {
        let per_s = (rate / divisor).max(RATE_MIN) as f64 / 1e3;
        edit = edit.and(&RunEdit::setting(&format!("workload.{number}.rate"), format!("{per_s}/s")));
    }
    edit
}
