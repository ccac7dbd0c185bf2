//! Condenses the requests around a fault to a few steps, such as `reads 12 records` and `commits offsets`.

use trial_promises::HarmKind;
use trial_reports::app::{RequestRecord, Step, TryEvent};
use trial_sorted::Sort;
use trial_text::format::counted;
use trial_wire::ApiKey;

use crate::catch_up::RESCUE;
use crate::diagnosis::Evidence;
use crate::script::Strike;
use crate::tries::{Moment, Script, Try};
use crate::words;

/// The most steps before the fault, and after it.
const STEPS: usize = 4;
/// A silence of this length ends a step.
const GAP_NS: u64 = 5_000_000_000;
/// The requests that move records or offsets.
const SHOWN: [&str; 7] =
    ["Fetch", "ShareFetch", "Produce", "TxnOffsetCommit", "EndTxn", "OffsetCommit", "ShareAcknowledge"];
/// The sender of the requests of `--http` and `--send`.
const CALLER: &str = "Trial";

pub(super) fn around(case: &Try, strike: &Strike, evidence: &Evidence<'_>) -> Vec<Step> {
    let Evidence { plan, seen, .. } = *evidence;
    let fault_ns = strike.at.0;
    let victim = words::who(plan, case.target, strike.instance);
    let app = plan.name_among_others(case.target).map(|name| format!("{name} (")).unwrap_or_default();
    let is_shown = |request: &&RequestRecord| {
        request.host == CALLER || request.host.starts_with(&app) && SHOWN.contains(&api(request))
    };
    let (mut before, mut after): (Vec<_>, Vec<_>) =
        seen.requests.iter().filter(is_shown).partition(|request| request.at_ns <= fault_ns);

    // A client fetches ahead, also while the application waits for another response.
    let last_own = before.iter().rposition(|request| !is_fetch(request));
    if let Some(last) = last_own.filter(|last| before[*last].response.is_none() && is_at(case, before[*last]))
    {
        before.truncate(last + 1);
    }
    // The request before which it is killed never reaches the broker.
    if matches!(&case.script, Script::Kill(Moment::Request(aim), _) if !aim.is_after) {
        before.retain(|request| !(request.at_ns == fault_ns && is_at(case, request)));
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
        batch.retain(|group| api(group[0]) != "Produce" || group[0].response.as_deref() != Some("ok"));
    }

    let mut steps = Vec::from_iter(batch.into_iter().map(step));
    steps.push(Step {
        at_ns: fault_ns,
        what: fault(case, strike, evidence),
        is_fault: true,
        ..Step::default()
    });

    let comeback = comeback(case, fault_ns, &victim, &seen.events);
    if let Some(back) = &comeback {
        // Responses that were on their way reach no process.
        after.retain(|request| request.at_ns >= back.at_ns || request.host != victim);
    }
    let mut later = Vec::from_iter(after.chunk_by(is_alike).take(STEPS).map(step).chain(comeback));
    if let Some(rescue) = seen.events.iter().find(|event| evidence.is_stuck() && event.what == RESCUE) {
        later.retain(|step| step.at_ns < rescue.at_ns);
        later.stable_sort_by_key(|step| step.at_ns);
        later.truncate(STEPS - 1);
        later.push(Step {
            at_ns: rescue.at_ns,
            what: "is stuck, so Trial restarts it".to_owned(),
            ..Step::default()
        });
    }
    later.stable_sort_by_key(|step| step.at_ns);
    steps.extend(later.into_iter().take(STEPS));
    steps
}

/// Finds the moment at which a process that the fault took away is back.
fn comeback(case: &Try, fault_ns: u64, victim: &str, events: &[TryEvent]) -> Option<Step> {
    if case.script.downtime().is_none() && !matches!(case.script, Script::Zombie(_)) {
        return None;
    }
    events.iter().filter(|event| event.at_ns > fault_ns).find_map(|event| {
        let what = match event.what.strip_prefix(victim)? {
            " started" => "starts again",
            " woke up" => "wakes up",
            _ => return None,
        };
        Some(Step { at_ns: event.at_ns, what: what.to_owned(), ..Step::default() })
    })
}

/// Returns true if a kill lost the records of these fetches. A write that succeeded after them was then one of earlier
/// records, unless a transaction took it back.
fn was_never_written(fetches: &[&RequestRecord], evidence: &Evidence<'_>) -> bool {
    let lost = evidence
        .findings
        .caught
        .harms
        .iter()
        .filter(|harm| harm.kind == HarmKind::Lost && harm.outputs.is_empty());
    let places = Vec::from_iter(lost.filter_map(|harm| Some(format!("Fetch {}", harm.place.as_ref()?))));
    matches!(evidence.script, Script::Kill(..))
        && !evidence.conduct.sends(ApiKey::EndTxn)
        && fetches.iter().all(|fetch| places.contains(&fetch.what))
}

/// Returns true if the case kills the application at this kind of request.
fn is_at(case: &Try, request: &RequestRecord) -> bool {
    matches!(&case.script, Script::Kill(Moment::Request(aim), _) if aim.api.name() == api(request))
}

fn is_fetch(request: &RequestRecord) -> bool {
    api(request).ends_with("Fetch")
}

fn is_alike(one: &&RequestRecord, next: &&RequestRecord) -> bool {
    api(one) == api(next) && one.host == next.host && one.at_ns.abs_diff(next.at_ns) < GAP_NS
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

fn api(request: &RequestRecord) -> &str {
    request.what.split(' ').next().unwrap_or_default()
}

/// Words consecutive requests of one kind.
fn step(group: &[&RequestRecord]) -> Step {
    let (first, last) = (group[0], group[group.len() - 1]);
    let name = api(first);
    if first.host == CALLER {
        let status = last.response.as_deref().map(|answer| answer.split(['{', '[']).next().unwrap_or(answer));
        let detail =
            status.map_or("no response".to_owned(), |status| format!("last response: {}", status.trim()));
        return Step {
            at_ns: first.at_ns,
            what: format!("gets {}", counted(group.len() as u64, "request")),
            detail,
            is_fault: false,
        };
    }

    let is_ok = |request: &RequestRecord| is_fetch(request) || request.response.as_deref() == Some("ok");
    let succeeded = group.iter().filter(|request| is_ok(request));
    let what = match name {
        "Fetch" | "ShareFetch" => {
            let records = succeeded.filter_map(|request| request.response.as_deref()).map(records_in).sum();
            format!("reads {}", counted(records, "record"))
        }
        "Produce" if group.iter().all(|request| is_ok(request)) => {
            format!("writes {}", counted(succeeded.map(|request| records_in(&request.what)).sum(), "record"))
        }
        "Produce" => "sends records".to_owned(),
        "TxnOffsetCommit" => "adds offsets to the transaction".to_owned(),
        "EndTxn" if first.what.ends_with("abort") => "aborts the transaction".to_owned(),
        "EndTxn" => "commits the transaction".to_owned(),
        "OffsetCommit" => "commits offsets".to_owned(),
        _ => "acknowledges records".to_owned(),
    };

    let mut detail = name.to_owned();
    if let Some(failed) = group.iter().find(|request| !is_ok(request)) {
        detail += &format!(", {}", failed.response.as_deref().unwrap_or("no response"));
    }
    // The same partition in each step lets the reader compare the offsets.
    let places = group
        .iter()
        .flat_map(|request| request.what.split([' ', ',']))
        .filter_map(|word| word.split_once('@'));
    if let Some((partition, offset)) = places.min_by_key(|(partition, _)| *partition) {
        detail += &format!(", {partition} offset {offset}");
    }
    Step { at_ns: first.at_ns, what, detail, is_fault: false }
}

/// Sums the counts in words such as `4 records to out-0 and 1 record to out-1`.
fn records_in(words: &str) -> u64 {
    let words = Vec::from_iter(words.split(' '));
    let counts = words.windows(2).filter(|pair| matches!(pair[1], "record" | "records"));
    counts.filter_map(|pair| pair[0].replace(',', "").parse::<u64>().ok()).sum()
}
