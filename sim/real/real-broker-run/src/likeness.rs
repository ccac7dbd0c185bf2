//! Tells whether a real run went like the simulated ones.
//!
//! Two runs compare only if they had the same fault schedule: the same first controller, and each fault on the same
//! hosts, with a start and a length within 2 s. The figures of Connect and MirrorMaker are not part of the comparison,
//! because they depend on which worker had a task when the fault fired.

use trial_node::{Property, Span};
use trial_run_record::{ExpectationId, FaultSpan, Outcome, RunRecord};
use trial_sorted::SortedMap;
use trial_text::format::{moment, span};

/// A fault that waits for a request or a shutdown never keeps its times exactly. Elections vary by as much.
const LEEWAY: Span = Span::from_secs(2);

#[derive(PartialEq)]
enum Check<'a> {
    Property(&'a str),
    Expectation(&'a ExpectationId),
}

/// Counts the simulated runs that have the real one's verdict, its kinds of harm, and one of its failures if it has any.
/// Timing decides which failures follow from one harm, so it is enough that each of the others is in some run.
pub(crate) fn count_alike(simulated: &[&RunRecord], real: &RunRecord) -> usize {
    let judged = &real.checkers;
    let failed = failed_checks(real, judged);
    let fails = |run: &RunRecord, check: &Check<'_>| failed_checks(run, judged).contains(check);
    if !failed.iter().all(|check| simulated.iter().any(|run| fails(run, check))) {
        return 0;
    }

    let kinds = |run: &RunRecord| {
        let Outcome { verdict, lost, duplicated, stuck, failures, .. } = outcome(run, judged);
        (verdict, lost > 0, duplicated > 0, stuck, failures.is_empty())
    };
    let shares_one = |run: &RunRecord| failed.is_empty() || failed.iter().any(|check| fails(run, check));
    simulated.iter().filter(|run| kinds(run) == kinds(real) && shares_one(run)).count()
}

/// Sums a run up. Only violations of the `judged` properties count.
pub(crate) fn outcome(record: &RunRecord, judged: &[String]) -> Outcome {
    let violations = || record.violation_counts.iter().filter(|it| judged.contains(&it.property));
    let unmet = record.expectations.iter().filter(|it| !it.met).map(|it| it.what.clone());
    let outages =
        record.outages.iter().map(|it| it.to_ns.unwrap_or(record.simulated_ns).saturating_sub(it.from_ns));
    let mut services = SortedMap::new();
    for (name, count) in
        record.clusters.iter().map(|it| &it.record).chain([record]).flat_map(|it| it.services.compared())
    {
        *services.entry(name).or_default() += count;
    }

    Outcome {
        verdict: record.verdict,
        lost: record.lost_records + record.pipelines.iter().map(|it| it.lost).sum::<u64>(),
        duplicated: record.duplicated_records + record.pipelines.iter().map(|it| it.duplicated).sum::<u64>(),
        stuck: violations().any(|it| it.property == Property::Liveness.name()),
        violations: violations().map(|it| it.count).sum(),
        failures: violations().map(|it| it.property.clone()).chain(unmet).collect(),
        slowest_write_ns: record.latency_ns.produce.max,
        longest_outage_ns: outages.max().unwrap_or(0),
        services,
    }
}

fn failed_checks<'a>(record: &'a RunRecord, judged: &[String]) -> Vec<Check<'a>> {
    let violated = record.violation_counts.iter().filter(|it| judged.contains(&it.property));
    let unmet = record.expectations.iter().filter(|it| !it.met);
    violated
        .map(|it| Check::Property(&it.property))
        .chain(unmet.map(|it| Check::Expectation(&it.id)))
        .collect()
}

/// Describes the faults that struck other hosts, at another time or for another length, or in only one of two runs.
pub(crate) fn fault_differences(simulated: &RunRecord, real: &RunRecord) -> Vec<String> {
    let mut unmatched = Vec::from_iter(struck(simulated));
    let mut only_real = Vec::new();
    for fault in struck(real) {
        match unmatched.iter().position(|it| is_same_fault(it, &fault)) {
            Some(index) => _ = unmatched.remove(index),
            None => only_real.push(fault),
        }
    }

    let pair = |index| {
        format!("{}; in the simulator, {}", in_words(only_real.get(index)), in_words(unmatched.get(index)))
    };
    (0..only_real.len().max(unmatched.len())).map(pair).collect()
}

/// A fault that is never healed lasts as long as its run, so it gets no length.
fn struck(record: &RunRecord) -> impl Iterator<Item = FaultSpan> {
    let end = |it: &FaultSpan| if it.to_ns < record.simulated_ns { it.to_ns } else { it.from_ns };
    record
        .timeline
        .faults
        .iter()
        .filter(|it| !it.had_no_effect)
        .map(move |it| FaultSpan { to_ns: end(it), ..it.clone() })
}

fn is_same_fault(one: &FaultSpan, other: &FaultSpan) -> bool {
    let times = [(one.from_ns, other.from_ns), (length(one), length(other))];
    one.what == other.what && times.iter().all(|(one, other)| one.abs_diff(*other) <= LEEWAY.0)
}

fn length(fault: &FaultSpan) -> u64 {
    fault.to_ns.saturating_sub(fault.from_ns)
}

fn in_words(fault: Option<&FaultSpan>) -> String {
    let Some(fault) = fault else { return "no fault".to_owned() };
    let lasts = if length(fault) == 0 { String::new() } else { format!(" for {}", span(length(fault))) };
    format!("{} at {}{lasts}", fault.what, moment(fault.from_ns))
}
