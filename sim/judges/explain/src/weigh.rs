//! Finds out which faults mattered, by repeating the run without each of them.

use std::collections::BTreeSet;

use trial_reports::{Outage, RunRecord, Verdict, ViolationRecord};
use trial_text::format::{counted, span};

/// The most faults that are tested. Those that the chains of causes name come first.
const RERUNS_MAX: usize = 16;

/// Repeats a run without the faults that have these numbers, or says why it cannot.
pub type Rerun<'a> = dyn Fn(&[usize]) -> Result<RunRecord, String> + 'a;

/// Something that went wrong in a run.
enum Trouble<'a> {
    Violation(&'a ViolationRecord),
    Unmet(&'a str),
    Loss,
    Duplicates,
    Outage(&'a Outage),
}

impl Trouble<'_> {
    /// Returns true if another run goes wrong in the same way: for the same cause, or in the same place and time.
    fn shows_in(&self, other: &RunRecord) -> bool {
        match *self {
            Trouble::Violation(ours) => {
                other.violations.iter().any(|it| it.property == ours.property && it.cause == ours.cause)
            }
            Trouble::Unmet(what) => other.expectations.iter().any(|it| !it.met && it.what == what),
            Trouble::Loss => lost(other) > 0,
            Trouble::Duplicates => duplicated(other) > 0,
            Trouble::Outage(ours) => other.outages.iter().any(|it| {
                let end = |outage: &Outage| outage.to_ns.unwrap_or(u64::MAX);
                (it.kind, &it.name) == (ours.kind, &ours.name)
                    && it.from_ns < end(ours)
                    && ours.from_ns < end(it)
            }),
        }
    }
}

/// Fills in the table of faults in `record.why`. A fault mattered if the run's gravest trouble is gone without
/// it.
pub fn weigh_faults(record: &mut RunRecord, rerun: &Rerun<'_>) {
    let Some(mut why) = record.why.take() else { return };
    if let Some(trouble) = gravest_trouble(record) {
        let shows = |other: &RunRecord| trouble.shows_in(other);
        // A nemesis is replaced by the faults that it drew, which can shift events within one instant.
        let is_repeatable = record.drawn_scenario.is_none() || rerun(&[]).is_ok_and(|same| shows(&same));
        let mut faults: Vec<_> = why.faults.iter_mut().collect();
        faults.sort_by_key(|fault| !fault.in_chain);
        for fault in faults.into_iter().take(RERUNS_MAX) {
            let other = match is_repeatable {
                true => rerun(&[fault.number]),
                false => Err("the drawn faults do not show the failure when they are scheduled".to_owned()),
            };
            fault.mattered = other.as_ref().ok().map(|other| !shows(other));
            fault.without = Some(other.map_or_else(|error| format!("unknown: {error}"), |it| outcome(&it)));
        }
    }
    record.why = Some(why);
}

fn gravest_trouble(record: &RunRecord) -> Option<Trouble<'_>> {
    let violations = |expected| {
        let mut alike: Vec<_> = record.violations.iter().filter(|it| it.expected == expected).collect();
        alike.sort_by_key(|it| it.cause.is_some());
        alike.into_iter().map(Trouble::Violation)
    };
    violations(false)
        .chain(record.expectations.iter().filter(|it| !it.met).map(|it| Trouble::Unmet(&it.what)))
        .chain(violations(true))
        .chain((lost(record) > 0).then_some(Trouble::Loss))
        .chain((duplicated(record) > 0).then_some(Trouble::Duplicates))
        .chain(record.longest_outage().map(Trouble::Outage))
        .next()
}

fn lost(record: &RunRecord) -> u64 {
    record.pipelines.iter().map(|it| it.lost).sum::<u64>().max(record.lost_records)
}

fn duplicated(record: &RunRecord) -> u64 {
    record.pipelines.iter().map(|it| it.duplicated).sum::<u64>().max(record.duplicated_records)
}

/// Summarizes a run's result in a few words.
pub(crate) fn outcome(record: &RunRecord) -> String {
    let properties: BTreeSet<&str> = record.violations.iter().map(|it| &*it.property).collect();
    let mut parts = vec![match properties.len() {
        0 => "no violation".to_owned(),
        _ => format!("violates {}", Vec::from_iter(properties).join(", ")),
    }];
    let unmet = record.expectations.iter().find(|it| !it.met);
    parts.extend(unmet.map(|it| format!("misses \"{}\"", it.what)));
    for (count, how) in [(lost(record), "lost"), (duplicated(record), "duplicated")] {
        parts.extend((count > 0).then(|| format!("{} {how}", counted(count, "record"))));
    }
    let produce = &record.latency_ns.produce;
    parts.extend((produce.count > 0).then(|| format!("p99 {}", span(produce.p99))));
    format!("{}: {}", if record.verdict == Verdict::Pass { "pass" } else { "FAIL" }, parts.join("; "))
}
