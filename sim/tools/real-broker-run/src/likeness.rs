//! Tells whether a real run went like the simulated ones.

use trial_node::Property;
use trial_run_record::{ExpectationId, Outcome, RunRecord};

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
    Outcome {
        verdict: record.verdict,
        lost: record.lost_records + record.pipelines.iter().map(|it| it.lost).sum::<u64>(),
        duplicated: record.duplicated_records + record.pipelines.iter().map(|it| it.duplicated).sum::<u64>(),
        stuck: violations().any(|it| it.property == Property::Liveness.name()),
        violations: violations().map(|it| it.count).sum(),
        failures: violations().map(|it| it.property.clone()).chain(unmet).collect(),
        slowest_write_ns: record.latency_ns.produce.max,
        longest_outage_ns: outages.max().unwrap_or(0),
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
