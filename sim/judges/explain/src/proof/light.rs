//! Finds a lighter form of a run in which a harm still happens: with fewer records, and a shorter wait for recovery.
//!
//! A run costs what its records cost, and most harms need only a few. One that never recovers also idles for minutes.
//! So the runs with other seeds are light ones. Each cause and cure is still tried at full size, in the run's own
//! seed, and a change that passed there but fails in light runs is tested again in other seeds at full size.

use std::rc::Rc;

use trial_node::Span;
use trial_run_record::{CutShort, RunEdit, RunRecord};
use trial_scenarios::Scenario;
use trial_text::quantity::format_span;
use trial_workloads::Rate;

use super::harm::Harm;
use super::lab::{Draw, Lab};
use super::luck::{Family, Sample};
use crate::describe::list;

/// The least that all workloads together still send, in records per 1,000 s. An idle cluster costs about as much.
const TOTAL_RATE_MIN: u64 = 20_000;
/// The rate below which no workload is slowed, in the same unit.
const RATE_MIN: u64 = 1_000;
/// The numbers by which rates are divided, the largest first.
const DIVISORS: [u64; 9] = [2_000, 1_000, 500, 200, 100, 50, 20, 10, 5];
/// The `settle` of a light run, if the full one waits more than twice as long.
const SHORT_SETTLE: Span = Span::from_secs(30);

/// A change that makes a run light.
#[derive(Clone)]
pub(super) struct Lightening {
    pub(super) edit: RunEdit,
    /// A phrase such as `with 1/20 of the load`.
    pub(super) phrase: String,
}

impl Lightening {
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
}

impl LightRun {
    /// Takes the first lightening that keeps the harm and halves the events. `full` is the run with `base`.
    pub(super) fn find(
        lab: &mut Lab<'_>,
        harm: &Harm<'_>,
        (base, full): (&RunEdit, &RunRecord),
    ) -> Result<Option<LightRun>, CutShort> {
        let Some(harm) = harm.in_light_runs() else { return Ok(None) };
        for lightening in lightenings(lab.scenario, &harm, full) {
            let edit = lightening.edit.and(base);
            let Some(baseline) = lab.run_one(Draw::Own, &edit)? else { break };
            if baseline.events * 2 > full.events {
                break;
            }

            if harm.shows_in(&baseline) && Sample::begin(lab, &harm, edit, Family::Seeds)?.is_uniform() {
                return Ok(Some(LightRun { lightening, baseline }));
            }
        }
        Ok(None)
    }
}

/// Lists the lightest load, one about five times as heavy, and the full load if only the wait can be saved.
fn lightenings(scenario: &Scenario, harm: &Harm<'_>, full: &RunRecord) -> Vec<Lightening> {
    let rates = rates(scenario);
    let total: u64 = rates.iter().map(|(_, rate)| rate).sum();
    let divisors = DIVISORS.into_iter().filter(|divisor| total / divisor >= TOTAL_RATE_MIN);
    let divisors = divisors.step_by(2).take(2).map(Some);

    let waits_long = full.simulated_ns > (scenario.planned_end() + SHORT_SETTLE.times(2)).0;
    let shortens_settle = waits_long && harm.is_over_before_recovery();
    let lighten = |divisor: Option<u64>| {
        let mut edit = divisor.map(|divisor| divided(&rates, divisor)).unwrap_or_default();
        let mut parts = Vec::from_iter(divisor.map(|divisor| format!("1/{divisor} of the load")));
        if shortens_settle {
            edit = edit.and(&RunEdit::setting("settle", format_span(SHORT_SETTLE)));
            parts.push(format!("a wait of at most {} s for recovery", SHORT_SETTLE.as_millis() / 1_000));
        }
        Lightening { edit, phrase: format!("with {}", list(parts)) }
    };
    divisors.chain(shortens_settle.then_some(None)).map(lighten).collect()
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
