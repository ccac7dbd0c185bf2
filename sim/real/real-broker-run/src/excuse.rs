//! Decides which failures of a real run count against the brokers.
//!
//! A real broker does not say which known fault it has met. So a violation counts as allowed if the simulator traced
//! violations in its topic to an allowed cause that can have this effect. A fault counts as shown if the real run has
//! one of the very violations that the simulator traced to it.

use trial_node::{CauseKind, Property};
use trial_real_brokers::ClusterStatus;
use trial_run_record::ReservationKind::{Explanation, KnownDifference};
use trial_run_record::{Demand, Expectation, RunRecord, ViolationRecord};
use trial_sorted::SortedSet;
use trial_text::format::listed;

use crate::{CLIENT_FAULTS, Failure};

/// The reason for giving no verdict on overloaded brokers.
pub const TOO_SLOW: &str = "this machine was too slow: a broker computed for seconds without rest; lower the load, or end other work";

/// A known cause to which the simulator has traced violations.
struct TracedCause<'a> {
    kind: CauseKind,
    is_allowed: bool,
    violations: Vec<&'a ViolationRecord>,
}

/// Allows the violations that the scenario allows in the simulator. Returns the faults of Kafka that were shown.
pub(crate) fn match_causes(simulated: &[&RunRecord], real: &mut RunRecord) -> Vec<String> {
    // Checkers that see the elections trace a loss to its cause themselves.
    let sees_elections = real.checkers.iter().any(|it| it == Property::LeaderCompleteness.name());
    let is_hidden = |it: &TracedCause<'_>| {
        !sees_elections || matches!(it.kind, CauseKind::Kafka(_) | CauseKind::LateEndTxn)
    };

    let mut shown = Vec::new();
    for cause in traced_causes(simulated).into_iter().filter(is_hidden) {
        let mut properties = SortedSet::new();
        for violation in real.violations.iter_mut().filter(|it| cause.fits(it)) {
            properties.insert(violation.property.clone());
            violation.expected |= cause.is_allowed && !fails_simulation(violation, simulated);
        }
        if properties.is_empty() {
            continue;
        }

        real.tell([Explanation.because(cause.remark(properties))]);
        real.expectations.retain(|it| !is_waived(it, simulated));
        excuse_promise(cause.kind, simulated, real);
        if cause.is_shown_in(real) {
            shown.push(cause.kind.name().to_owned());
        }
    }
    shown
}

/// Gives the verdict, after [`match_causes`]. A red run that says nothing about the brokers is marked as stopped.
pub(crate) fn decide(status: &ClusterStatus, real: &mut RunRecord) {
    real.decide();
    if real.has_held() {
        return;
    }

    if let Some(promise) = &mut real.promise {
        // They are not the only reason, then.
        promise.kafka_bugs.clear();
    }
    if let Some(why) = why_undecided(status, real) {
        real.stopped = Some(why);
        for violation in &mut real.violations {
            violation.expected = true;
        }
        real.decide();
    }
}

fn traced_causes<'a>(simulated: &[&'a RunRecord]) -> Vec<TracedCause<'a>> {
    let violations = || simulated.iter().flat_map(|it| &it.violations);
    let causes = || simulated.iter().flat_map(|it| &it.causes).filter(|it| it.violations > 0);

    let kinds = SortedSet::from_iter(causes().filter_map(|it| CauseKind::named(&it.name)));
    let traced = kinds.into_iter().map(|kind| TracedCause {
        kind,
        is_allowed: causes().any(|it| it.name == kind.name() && it.allowed),
        violations: violations().filter(|it| it.cause_kind() == Some(kind)).collect(),
    });
    traced.collect()
}

impl TracedCause<'_> {
    /// Returns true if it can account for a violation on real brokers.
    fn fits(&self, real: &ViolationRecord) -> bool {
        let is_same_place = |it: &&ViolationRecord| match Failure::of(real) {
            Failure::Violation { topic: Some(_), .. } => it.facts.topic == real.facts.topic,
            _ => it.property == real.property,
        };
        let can_break = real.kafka_property().is_some_and(|it| self.kind.can_break(it));
        can_break && self.violations.iter().any(is_same_place)
    }

    /// Only the brokers are real, so a run cannot show a fault of the client.
    fn is_shown_in(&self, real: &RunRecord) -> bool {
        let is_in_broker = matches!(self.kind, CauseKind::Kafka(_)) && !self.is_in_client();
        is_in_broker && self.violations.iter().any(|it| Failure::of(it).is_in(real))
    }

    fn is_in_client(&self) -> bool {
        matches!(self.kind, CauseKind::Kafka(fault) if CLIENT_FAULTS.contains(&fault))
    }

    fn remark(&self, properties: SortedSet<String>) -> String {
        let properties = listed(&Vec::from_iter(properties), 3);
        let name = self.kind.name();
        let mut remark =
            format!("the violations of {properties} fit {name}, which the simulator met in this scenario");
        if self.is_in_client() {
            remark += "; that fault is in the Java client, and Trial's model of it ran here";
        }
        remark
    }
}

/// A promise that only this bug has broken in the simulator is excused as it is there.
fn excuse_promise(bug: CauseKind, simulated: &[&RunRecord], real: &mut RunRecord) {
    let is_excused =
        |run: &&RunRecord| run.promise.iter().flat_map(|it| &it.kafka_bugs).any(|it| it == bug.name());
    for run in simulated.iter().copied().filter(is_excused).take(1) {
        real.expectations.retain(|it| it.met || !is_waived(it, &[run]));
        real.promise.iter_mut().for_each(|it| it.kafka_bugs.push(bug.name().to_owned()));
    }
}

/// Returns true if the same failure makes a simulated run red. It may then have a cause that is not allowed.
fn fails_simulation(real: &ViolationRecord, simulated: &[&RunRecord]) -> bool {
    let mut violations = simulated.iter().flat_map(|it| &it.violations);
    violations.any(|it| !it.expected && Failure::of(it) == Failure::of(real))
}

/// A run with a known cause need not have done any work, so the simulator leaves such expectations out.
fn is_waived(real: &Expectation, simulated: &[&RunRecord]) -> bool {
    // Only a run that was cut short has this one.
    let is_cut_short = real.id == Demand::FitsInMemory.id();
    !is_cut_short && simulated.iter().flat_map(|run| &run.expectations).all(|it| it.id != real.id)
}

/// A slow machine can cause outages, and the harm that settings allow an outage to do. It does not excuse a broken
/// promise, nor a cluster that stays stuck while the machine is idle.
fn why_undecided(status: &ClusterStatus, real: &RunRecord) -> Option<String> {
    let is_excused = |it: &ViolationRecord| it.expected || (status.is_overloaded && it.is_about_recovery());
    let is_refused = matches!(status.features, Some(Err(_)));
    if is_refused || !real.violations.iter().all(is_excused) {
        return None;
    }

    if status.was_overloaded {
        return Some(TOO_SLOW.to_owned());
    }
    real.reservations.iter().find(|it| it.kind == KnownDifference).map(|it| it.what.clone())
}
