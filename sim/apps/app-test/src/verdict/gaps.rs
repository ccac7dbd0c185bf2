//! Finds what a test was asked to show, but did not. The kind of each gap says whether it may still pass.

use trial_process::WriteKind;
use trial_promises::Comparison;
use trial_reports::app::{TryOutcome, TryRecord};
use trial_reports::{Reservation, ReservationKind};
use trial_scenarios::secret::Mask;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::{counted, listed};

use super::{Coverage, NO_SEARCH, quoted, without_ids};
use crate::baseline::Baseline;
use crate::conduct::Conduct;
use crate::tries::{OUTAGE_MAX_SLOW, selects};
use crate::words::seconds;
use crate::{TestPlan, stall_limit};

/// The most doubts of a search that are told.
const UNCONFIRMED_MAX: usize = 3;
/// Parts of the usual names of topics for records that could not be processed.
const FAILURE_WORDS: [&str; 13] = [
    "dead",
    "dlq",
    "dlt",
    "error",
    "fail",
    "invalid",
    "parking",
    "poison",
    "quarantine",
    "reject",
    "retry",
    "skip",
    "unprocess",
];

pub(super) fn all(plan: &TestPlan, coverage: &Coverage<'_>, tries: &[TryRecord]) -> Vec<Reservation> {
    let baseline = coverage.baseline;
    let mut all: Vec<Reservation> = Vec::new();
    for reservation in tries.iter().flat_map(|it| &it.reservations) {
        // One exit stands for those of the other runs without faults.
        let is_exit = |it: &Reservation| it.kind == ReservationKind::UnaskedExit;
        if !all.iter().any(|known| known == reservation || (is_exit(known) && is_exit(reservation))) {
            all.push(reservation.clone());
        }
    }

    // Otherwise the test has a graver reason not to pass, which these would only repeat.
    if coverage.blocked.is_none() && tries.iter().any(|it| it.fault_ns.is_some()) {
        all.extend(missed_faults(plan, tries));
    }
    all.extend(escapes(plan, baseline).into_iter().map(|what| ReservationKind::NotHit.because(what)));

    let unjudged =
        [unjudged_inputs(plan, baseline), unjudged_outputs(plan, coverage), expectations(plan)].concat();
    all.extend(unjudged.into_iter().map(|what| ReservationKind::NotJudged.because(what)));

    if baseline.is_slow {
        all.push(ReservationKind::RealClock.because(format!(
            "the application ran in real time, so timeouts of more than {} were not checked",
            seconds(OUTAGE_MAX_SLOW)
        )));
    }
    if let Some(search) = &coverage.search {
        if search.tries == 0 {
            all.push(ReservationKind::FaultSkipped.because(NO_SEARCH.to_owned()));
        }
        let doubts = search.unconfirmed.iter().take(UNCONFIRMED_MAX);
        all.extend(doubts.map(|what| ReservationKind::NotRepeated.because(what.clone())));
    }
    all
}

/// Returns true if a try's fault never fired. Tries with one description differ only in timing or seed, so one is enough.
pub(crate) fn is_unfired<'a>(tried: &TryRecord, all: impl IntoIterator<Item = &'a TryRecord>) -> bool {
    let mut alike = all.into_iter().filter(|it| (&it.name, &it.about) == (&tried.name, &tried.about));
    alike.all(|it| it.outcome == TryOutcome::Missed)
}

/// Trial guesses its test cases from the runs without faults, so one that misses is only a warning. The question stays
/// open if a whole kind of fault missed, or all that a word of `--only` names, or most of the test.
fn missed_faults(plan: &TestPlan, tries: &[TryRecord]) -> Vec<Reservation> {
    let fired = Vec::from_iter(tries.iter().filter(|it| it.fault_ns.is_some()));
    let missed = Vec::from_iter(tries.iter().filter(|it| is_unfired(it, tries)));

    let is_needed = |tried: &&TryRecord| {
        let mut words =
            plan.selection.only.iter().map(String::as_str).filter(|word| selects(word, &tried.name));
        let has_fired = |word: &str| fired.iter().any(|it| selects(word, &it.name));
        missed.len() > fired.len() || !has_fired(kind_of_fault(&tried.name)) || !words.all(has_fired)
    };
    let (needed, others): (Vec<&TryRecord>, Vec<&TryRecord>) = missed.iter().copied().partition(is_needed);
    let never_fired = |cases: &[&TryRecord]| {
        let names = Vec::from_iter(SortedSet::from_iter(cases.iter().map(|it| it.name.clone())));
        format!("the fault never fired in test case {}", listed(&names, 6))
    };

    let mut all = Vec::new();
    for why in SortedSet::from_iter(needed.iter().flat_map(|it| &it.why)) {
        let cases = Vec::from_iter(needed.iter().copied().filter(|it| it.why.as_ref() == Some(why)));
        all.push(ReservationKind::NotHit.because(format!(
            "{}. {why} If such a fault cannot happen in production, leave it out with --skip",
            never_fired(&cases)
        )));
    }
    if !others.is_empty() {
        all.push(ReservationKind::CaseMissed.because(never_fired(&others)));
    }
    all
}

/// Cuts a name such as `billing/zombie-after:Fetch` to `billing/zombie`.
fn kind_of_fault(name: &str) -> &str {
    let start = name.rfind('/').map_or(0, |slash| slash + 1);
    name[start..].find([':', '-']).map_or(name, |end| &name[..start + end])
}

/// Lists the processes and connections that were out of the faults' reach.
fn escapes(plan: &TestPlan, baseline: &Baseline) -> Vec<String> {
    let mut all = Vec::new();
    if plan.shows_connections() && !baseline.has_own_connection {
        all.push(
            "the process that talks to Kafka is not the command or one of its children, so kills and pauses missed it; \
             start it directly, without `docker run`, `sudo` or a service manager"
                .to_owned(),
        );
    }

    if plan.database().is_some()
        && plan.sink.command.is_some()
        && !baseline.writes.iter().any(|it| it.has(WriteKind::Database))
    {
        all.push(
            "no commit failed, because the proxy of --database saw no statement that writes; let all writes take their \
             address from Trial, and make none inside a SELECT"
                .to_owned(),
        );
    }
    all.extend(baseline.bypassed.iter().map(|flag| {
        format!("some connections go around the proxy of {flag}, so they never failed; let each take its address from Trial")
    }));
    all
}

/// Lists the inputs on which the runs without faults teach too little.
fn unjudged_inputs(plan: &TestPlan, baseline: &Baseline) -> Vec<String> {
    let mut all = Vec::new();
    let inputs = baseline.inputs.len() + baseline.offers.iter().filter(|offer| offer.is_accepted).count();
    let of_all = |some: usize| format!("{some} of {}", counted(inputs as u64, "input"));

    let without_ids = without_ids(plan, baseline);
    if without_ids * 2 > inputs {
        all.push(format!(
            "{} have no id, so Trial could not follow them; name its field with --in-id, or use --compare outputs",
            of_all(without_ids)
        ));
    }

    let untouched = untouched(plan, baseline);
    if untouched > 0 {
        all.push(format!(
            "even without faults, the application wrote and committed nothing for the last {}; if it only delays them, set \
             --max-delay",
            of_all(untouched)
        ));
    }
    if !baseline.unfinished.is_empty() {
        all.push(format!(
            "the application never committed the last records of {}; if it only delays them, raise --max-delay",
            quoted(&baseline.unfinished)
        ));
    }

    let is_explained = plan.timing.max_stall.is_some()
        || baseline.commits_late
        || baseline.unexplained_stall <= stall_limit::of_timeouts(plan, &baseline.conducts);
    if !is_explained {
        all.push(format!(
            "even without faults, the application left input waiting for {}, so Trial cannot tell a stall from its usual \
             pace; if that is intended, set --max-stall",
            seconds(baseline.longest_stall)
        ));
    }
    all
}

/// Counts the inputs after the last one of their partition that has an output or is committed. A client fetches ahead, so
/// an application that hangs would otherwise pass for a filter.
///
/// A filter may commit only when it writes. So they count only if they are at least a fifth of every partition.
fn untouched(plan: &TestPlan, baseline: &Baseline) -> usize {
    if !matches!(plan.comparison, Comparison::Values | Comparison::Ids) {
        return 0;
    }
    let answered = SortedSet::from_iter(baseline.outputs.iter().filter_map(|output| output.id.as_ref()));
    let never_commits = !baseline.commits(plan) && baseline.conducts.iter().any(|it| it.join.is_some());

    let mut partitions: SortedMap<_, Vec<bool>> = SortedMap::new();
    for input in &baseline.inputs {
        let (Some(id), Some(place)) = (&input.id, &input.place) else { continue };
        let is_touched = answered.contains(&id) || !(never_commits || baseline.unsettled.contains(id));
        partitions.entry((&place.topic, place.partition)).or_default().push(is_touched);
    }

    let last = |touched: &Vec<bool>| touched.iter().rev().take_while(|is_touched| !**is_touched).count();
    if partitions.values().all(|touched| last(touched) * 5 >= touched.len()) {
        partitions.values().map(last).sum()
    } else {
        0
    }
}

/// Names the conditions of `[expect]`, which no try checks. In a file without `[[app]]`, they are meant for its workloads.
fn expectations(plan: &TestPlan) -> Vec<String> {
    let Some(scenario) = &plan.scenario else { return Vec::new() };
    let file = scenario.masked_file(&Mask::default());
    if !file.contains_key("app") {
        return Vec::new();
    }

    let expect = file.get("expect").and_then(toml::Value::as_table);
    let conditions = expect.into_iter().flat_map(toml::Table::keys).filter(|key| *key != "allow");
    conditions
        .map(|key| format!("the condition expect.{key} is not checked for an application; remove it"))
        .collect()
}

/// Lists the outputs that the user named, and that no comparison covers.
fn unjudged_outputs(plan: &TestPlan, coverage: &Coverage<'_>) -> Vec<String> {
    let baseline = coverage.baseline;
    let mut all = Vec::new();
    let is_dead_end = |topic: &&String| {
        !plan.topics.contains(topic)
            && !topic.ends_with("-changelog")
            && baseline.conducts.iter().all(|it| !it.fetches(topic))
    };
    let dead_ends = Vec::from_iter(baseline.conducts.iter().flat_map(Conduct::written).filter(is_dead_end));
    let is_unused = |topic: &&String| !coverage.written.contains(*topic) && !is_for_failures(topic);
    let unused = Vec::from_iter(baseline.empty_outputs.iter().filter(is_unused));
    if !baseline.empty_outputs.is_empty() && !dead_ends.is_empty() {
        all.push(format!(
            "it wrote nothing to {}, but to {}; check --out, or name the latter with --topic",
            quoted(&baseline.empty_outputs),
            quoted(dead_ends)
        ));
    } else if !unused.is_empty() {
        all.push(format!(
            "it wrote nothing to {} in any test case; give it records that lead there with --input, or remove that \
             from --out",
            quoted(unused)
        ));
    }

    let shape = baseline.expected.as_ref().and_then(trial_promises::Expected::shape);
    if shape.is_some_and(|shape| shape.has_unstable_tombstones) {
        all.push(
            "the runs without faults wrote different numbers of tombstones, so Trial would not see one lost; use \
             --compare table, or --compare ids to leave them out"
                .to_owned(),
        );
    }

    // The dead letters of inputs without an id cannot have one.
    let lacks_ids = |topic: &&String| {
        let outputs = Vec::from_iter(baseline.outputs.iter().filter(|it| it.topic() == Some(topic)));
        outputs.iter().all(|it| it.id.is_none()) && outputs.len() > without_ids(plan, baseline)
    };
    let anonymous = Vec::from_iter(plan.sink.topics.iter().filter(lacks_ids));
    if matches!(plan.comparison, Comparison::Values | Comparison::Ids) && !anonymous.is_empty() {
        all.push(format!(
            "the outputs in {} have no id, so Trial might not see them lost or written twice; use --compare outputs, or \
             name that topic with --topic in place of --out",
            quoted(anonymous)
        ));
    }
    all
}

/// Returns true for the name of a dead-letter topic, which a sound application may never need. Nothing else tells it from an
/// output that was forgotten.
fn is_for_failures(topic: &str) -> bool {
    let name = topic.to_lowercase();
    FAILURE_WORDS.iter().any(|word| name.contains(word))
}
