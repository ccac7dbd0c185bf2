//! Decides whether a stall is too long. `rig::stalls` measures it.
//!
//! `--max-stall` defaults to the time to recover in the scenario's `promise`. Without either, the part of a stall that
//! has no reason may last twice the sum of the long downtime, `--max-delay`, and the application's start and longest
//! stall without faults. The time for which a broker or a service failed is added, because a backoff may last that long
//! again.

use trial_node::Span;

use crate::TestPlan;
use crate::chain::Verb;
use crate::conduct::Conduct;
use crate::diagnosis::Evidence;
use crate::rig::Seen;
use crate::tries::Script;
use crate::words::seconds;

/// The advice for a stall that nothing explains.
pub(crate) const FIX: &str = "Find out what the application waits for; the report lists its requests and log lines. If \
    such a stall is acceptable, set a limit with --max-stall.";

/// The limit that a stall has exceeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StallLimit {
    /// That of `--max-stall`, which allows no excuse.
    Given(Span),
    /// The most that the fault, the application's timeouts and its refreshes of metadata explain.
    Explained(Span),
}

impl StallLimit {
    /// Returns the limit, if a stall of this try has exceeded it.
    pub fn exceeded(evidence: &Evidence<'_>) -> Option<StallLimit> {
        let Evidence { plan, script, findings, seen, baseline, .. } = *evidence;
        if let Some(given) = plan.timing.max_stall {
            return (seen.longest_stall > given).then_some(StallLimit::Given(given));
        }

        let usual = baseline?.longest_stall + baseline?.start_waited;
        let limit = of_timeouts(plan, &findings.conducts) + usual.times(2) + outage(plan, script);
        let seen_reasons = seen.longest_stall - seen.unexplained_stall;
        (seen.unexplained_stall > limit).then_some(StallLimit::Explained(limit + seen_reasons))
    }

    /// Describes the stall that has exceeded it.
    pub fn in_words(self, seen: &Seen, moment: &str) -> String {
        let limit = match self {
            StallLimit::Given(limit) => format!("--max-stall allows {}", seconds(limit)),
            StallLimit::Explained(limit) => {
                format!("Faults, timeouts and refreshes of its metadata explain at most {}", seconds(limit))
            }
        };
        let stall = seen.longest_stall.as_millis().div_ceil(1000);
        format!("The application stalled for {stall} s {moment}. {limit}.")
    }
}

/// Returns the stall that sessions, transactions and `--max-delay` explain. A recovery may run into each of them twice.
pub(crate) fn of_timeouts(plan: &TestPlan, conducts: &[Conduct]) -> Span {
    let timeouts = conducts.iter().map(Conduct::long_absence).max().unwrap_or_default();
    (timeouts + plan.timing.max_delay.unwrap_or_default()).times(2)
}

/// Returns the longest time for which a broker or a service failed. A lost broker counts as a stall, and after any
/// other outage, a backoff that doubles may last as long again.
fn outage(plan: &TestPlan, script: &Script) -> Span {
    match script {
        Script::RefuseWrites(_, lasts) | Script::LoseResponses(_, lasts) => *lasts,
        Script::Chain(chain) => {
            let is_outage = |verb: Verb| !verb.hits_process() && !matches!(verb, Verb::Wait | Verb::Steady);
            let outages = chain.steps().filter(|step| is_outage(step.verb));
            outages.filter_map(|step| step.time).max().unwrap_or_default()
        }
        Script::AsWritten => plan.scenario.as_ref().map_or(Span::ZERO, |scenario| scenario.duration),
        _ => Span::ZERO,
    }
}
