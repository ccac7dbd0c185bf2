//! Condenses the requests around a fault to a few steps, such as `reads 12 records` and `commits offsets`.

use trial_promises::HarmKind;
use trial_reports::app::Step;
use trial_sorted::Sort;
use trial_text::format::counted;
use trial_wire::ApiKey;

use crate::diagnosis::Evidence;
use crate::rig::{Comeback, Exchange};
use crate::script::Strike;
use crate::tries::{Moment, Script, Try};
use crate::words;

/// The most steps before the fault, and after it.
const STEPS: usize = 4;
/// A silence of this length ends a step.
const GAP_NS: u64 = 5_000_000_000;
/// The requests that move records or offsets.
const SHOWN: [ApiKey; 7] = [
    ApiKey::Fetch,
    ApiKey::ShareFetch,
    ApiKey::Produce,
    ApiKey::TxnOffsetCommit,
    ApiKey::EndTxn,
    ApiKey::OffsetCommit,
    ApiKey::ShareAcknowledge,
];

pub(super) fn around(case: &Try, strike: &Strike, evidence: &Evidence<'_>) -> Vec<Step> {
    let Evidence { plan, seen, .. } = *evidence;
    let fault_ns = strike.at.0;
    let is_of_target = |instance| {
        plan.name_among_others(case.target).is_none() || plan.instances_of(case.target).contains(&instance)
    };
    let is_shown = |request: &&Exchange| {
        request.sent.is_none_or(|(instance, api)| is_of_target(instance) && SHOWN.contains(&api))
    };
    let (mut before, mut after): (Vec<_>, Vec<_>) =
        seen.requests.iter().filter(is_shown).partition(|request| request.line.at_ns <= fault_ns);

    // A client fetches ahead, also while the application waits for another response.
    let last_own = before.iter().rposition(|request| !is_fetch(request));
    if let Some(last) =
        last_own.filter(|last| before[*last].line.response.is_none() && is_at(case, before[*last]))
    {
        before.truncate(last + 1);
    }
    // The request before which it is killed never reaches the broker.
    if matches!(&case.script, Script::Kill(Moment::Request(aim), _) if !aim.is_after) {
        before.retain(|request| !(request.line.at_ns == fault_ns && is_at(case, request)));
    }

    // The batch that the fault met begins with its input.
    let mut batch = Vec::new();
    for group in before.chunk_by(is_alike).rev().take(STEPS) {
        batch.insert(0, group);
        if is_fetch(group[0]) {
            break;
        }
    }
    if batch.first().is_some_and(|input| was_never_written(input, evidence)) {
        batch.retain(|group| group[0].api() != Some(ApiKey::Produce) || !group[0].has_succeeded);
    }

    let mut steps = Vec::from_iter(batch.into_iter().map(step));
    steps.push(Step {
        at_ns: fault_ns,
        what: fault(case, strike, evidence),
        is_fault: true,
        ..Step::default()
    });

    let comeback = comeback(case, strike, &seen.comebacks);
    if let Some(back) = &comeback {
        // Responses that were on their way reach no process.
        after.retain(|request| {
            request.line.at_ns >= back.at_ns || request.instance() != Some(strike.instance)
        });
    }
    let mut later = Vec::from_iter(after.chunk_by(is_alike).take(STEPS).map(step).chain(comeback));
    if let Some(rescue_ns) = seen.rescue_ns
        && evidence.is_stuck()
    {
        later.retain(|step| step.at_ns < rescue_ns);
        later.stable_sort_by_key(|step| step.at_ns);
        later.truncate(STEPS - 1);
        later.push(Step {
            at_ns: rescue_ns,
            what: "is stuck, so Trial restarts it".to_owned(),
            ..Step::default()
        });
    }
    later.stable_sort_by_key(|step| step.at_ns);
    steps.extend(later.into_iter().take(STEPS));
    steps
}

/// Finds the moment at which a process that the fault took away is back.
fn comeback(case: &Try, strike: &Strike, comebacks: &[Comeback]) -> Option<Step> {
    if case.script.downtime().is_none() && !matches!(case.script, Script::Zombie(_)) {
        return None;
    }

    let back = comebacks.iter().find(|back| back.at_ns > strike.at.0 && back.instance == strike.instance)?;
    let what = if back.is_start { "starts again" } else { "wakes up" };
    Some(Step { at_ns: back.at_ns, what: what.to_owned(), ..Step::default() })
}

/// Returns true if a kill lost the records of these fetches. A write that succeeded after them was then one of earlier
/// records, unless a transaction took it back.
fn was_never_written(fetches: &[&Exchange], evidence: &Evidence<'_>) -> bool {
    let lost = evidence
        .findings
        .caught
        .harms
        .iter()
        .filter(|harm| harm.kind == HarmKind::Lost && harm.outputs.is_empty());
    let places = Vec::from_iter(lost.filter_map(|harm| harm.place.as_ref()));
    matches!(evidence.script, Script::Kill(..))
        && !evidence.conduct.sends(ApiKey::EndTxn)
        && fetches.iter().all(|fetch| {
            fetch.api() == Some(ApiKey::Fetch) && fetch.places.iter().all(|place| places.contains(&place))
        })
}

/// Returns true if the case kills the application at this kind of request.
fn is_at(case: &Try, request: &Exchange) -> bool {
    matches!(&case.script, Script::Kill(Moment::Request(aim), _) if request.api() == Some(aim.api))
}

fn is_fetch(request: &Exchange) -> bool {
    matches!(request.api(), Some(ApiKey::Fetch | ApiKey::ShareFetch))
}

fn is_alike(one: &&Exchange, next: &&Exchange) -> bool {
    one.sent == next.sent && one.line.at_ns.abs_diff(next.line.at_ns) < GAP_NS
}

fn fault(case: &Try, strike: &Strike, evidence: &Evidence<'_>) -> String {
    match &case.script {
        Script::Kill(Moment::Request(_), _)
        | Script::KillInFirstBatch(..)
        | Script::KillWhileProcessing(..)
        | Script::KillWhileRefused(..) => "is killed".to_owned(),
        Script::Restart(..) => "gets SIGTERM".to_owned(),
        Script::Pause(..) | Script::Zombie(_) => "is frozen".to_owned(),
        Script::Kill(Moment::Write(aim), _) => {
            format!("is killed {}", words::at_write(*aim, strike.place.as_deref()))
        }
        _ => words::fired(evidence.plan, case, strike, &super::victim(evidence.plan, case)),
    }
}

/// Words consecutive requests of one kind.
fn step(group: &[&Exchange]) -> Step {
    let (first, last) = (group[0], group[group.len() - 1]);
    let at_ns = first.line.at_ns;
    let Some(api) = first.api() else {
        // The application's JSON is too long for a step.
        let status =
            last.line.response.as_deref().map(|answer| answer.split(['{', '[']).next().unwrap_or(answer));
        let detail =
            status.map_or("no response".to_owned(), |status| format!("last response: {}", status.trim()));
        return Step {
            at_ns,
            what: format!("gets {}", counted(group.len() as u64, "request")),
            detail,
            is_fault: false,
        };
    };

    let failed = group.iter().find(|request| !request.has_succeeded);
    let records = counted(group.iter().map(|request| request.records).sum(), "record");
    let what = match api {
        ApiKey::Fetch | ApiKey::ShareFetch => format!("reads {records}"),
        ApiKey::Produce if failed.is_none() => format!("writes {records}"),
        ApiKey::Produce => "sends records".to_owned(),
        ApiKey::TxnOffsetCommit => "adds offsets to the transaction".to_owned(),
        ApiKey::EndTxn if first.is_abort => "aborts the transaction".to_owned(),
        ApiKey::EndTxn => "commits the transaction".to_owned(),
        ApiKey::OffsetCommit => "commits offsets".to_owned(),
        _ => "acknowledges records".to_owned(),
    };

    let mut detail = api.name().to_owned();
    if let Some(failed) = failed {
        detail += &format!(", {}", failed.line.response.as_deref().unwrap_or("no response"));
    }
    // The same partition in each step lets the reader compare the offsets.
    let places = group.iter().flat_map(|request| &request.places);
    if let Some(place) = places.min_by_key(|place| (&place.topic, place.partition)) {
        detail += &format!(", {}-{} offset {}", place.topic, place.partition, place.offset);
    }
    Step { at_ns, what, detail, is_fault: false }
}
