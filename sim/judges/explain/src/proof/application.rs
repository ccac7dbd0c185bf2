//! Proposes an application's handling of poison records and its rebalance callbacks as suspects, and works out how long
//! its polls take.

use trial_node::{Span, Time};
use trial_run_record::{PoisonRecords, RunEdit, RunRecord, SuspectKind};
use trial_scenarios::{Poison, PoisonHandling, RebalanceCallback, Scenario};
use trial_text::format::{counted, span};

use super::suspect::{Aspect, Change, Standing, Suspect};
use crate::describe::when;

const DROPS: &str = "the application has to change, and drops such records unless it has a dead-letter topic";

/// Adds the suspects. Workloads of one group are instances of one application, so they change together.
pub(super) fn revise(suspects: &mut Vec<Suspect>, scenario: &Scenario, record: &RunRecord) {
    let mut found: Vec<(&str, Suspect)> = Vec::new();
    for (index, workload) in scenario.workloads.iter().map(|it| it.get_ref()).enumerate() {
        let Some(number) = scenario.workload_number(index).filter(|_| workload.is_enabled()) else {
            continue;
        };
        let Some(group) = workload.consumer().and_then(|it| it.group) else { continue };
        let met = record.poison_records.iter().find(|it| it.group == group);
        let poison = workload.poison().zip(met).map(|(poison, met)| of_poison(number, poison, met));

        for suspect in poison.into_iter().chain(of_callback(number, group, workload.rebalance_callback())) {
            // Conduct says more than mere presence.
            let absent = RunEdit::setting(&format!("workload.{number}.enabled"), false);
            suspects.retain(|it| it.changes.iter().all(|change| change.edit != absent));

            match found.iter_mut().find(|(of, known)| *of == group && known.aspect == suspect.aspect) {
                Some((_, known)) => {
                    for (change, more) in known.changes.iter_mut().zip(&suspect.changes) {
                        change.edit = change.edit.and(&more.edit);
                    }
                }
                None => found.push((group, suspect)),
            }
        }
    }

    // A longer interval only outlasts what blocks the application.
    for suspect in
        suspects.iter_mut().filter(|it| !found.is_empty() && it.name.starts_with("max.poll.interval.ms="))
    {
        suspect.changes.iter_mut().for_each(|change| change.is_palliative = true);
    }
    if found.is_empty() {
        work_out_polls(suspects, scenario, record);
    }
    suspects.extend(found.into_iter().map(|(_, suspect)| suspect));
}

/// Adds the time that a full poll takes to the clauses on the two settings that it has to fit.
fn work_out_polls(suspects: &mut [Suspect], scenario: &Scenario, record: &RunRecord) {
    for (index, workload) in scenario.workloads.iter().map(|it| it.get_ref()).enumerate() {
        let group = workload.consumer().and_then(|it| it.group);
        if !record.groups.iter().any(|it| it.group.as_deref() == group && it.poll_timeouts > 0) {
            continue;
        }

        let tables = super::tables::of_workload(scenario, index);
        let number = |name: &str| {
            tables.iter().flat_map(|it| &it.settings).find(|it| it.name == name)?.value.parse::<u64>().ok()
        };
        let Some((records, limit_ms)) = number("max.poll.records").zip(number("max.poll.interval.ms")) else {
            continue;
        };
        let each = workload.processing_time().longest();
        let whole = Span(each.0.saturating_mul(records));
        if whole.as_millis() < limit_ms {
            continue;
        }

        let names = [format!("max.poll.records={records}"), format!("max.poll.interval.ms={limit_ms}")];
        let sum = format!("{} at {} each", counted(records, "record"), span(each.0));
        let clause =
            format!("a poll of {sum} ({}) takes {}, longer than {}", names[0], span(whole.0), names[1]);
        for suspect in suspects.iter_mut().filter(|it| names.contains(&it.name)) {
            suspect.aspect = Aspect::Poll;
            suspect.clause.clone_from(&clause);
            for change in &mut suspect.changes {
                change.clause = None;
            }
        }
    }
}

fn of_poison(number: usize, poison: &Poison, met: &PoisonRecords) -> Suspect {
    let PoisonRecords { group, first_partition, first_offset, .. } = met;
    let set = |key: &str, value: &str| RunEdit::setting(&format!("workload.{number}.poison.{key}"), value);
    let unpolled = if poison.polls_between_retries { "" } else { ", without polling" };
    let deed = match poison.handling {
        PoisonHandling::Crash => "crashed on it after each restart".to_owned(),
        PoisonHandling::Retry => format!("retried it for ever{unpolled}"),
        PoisonHandling::Skip | PoisonHandling::DeadLetter => format!(
            "retried it {}, {} apart{unpolled}",
            counted(poison.retries.into(), "time"),
            poison.backoff.in_words()
        ),
    };

    let (handling, phrase, price) = match &poison.dead_letter_topic {
        Some(topic) => ("dead-letter", format!("sent to {topic}"), "the application has to change"),
        None => ("skip", "skipped".to_owned(), DROPS),
    };
    let blocks = matches!(poison.handling, PoisonHandling::Crash | PoisonHandling::Retry);
    let mut edit = set("handling", handling);
    if poison.retries > 0 {
        edit = edit.and(&set("retries", "0"));
    }
    let change =
        Change::with(edit, format!("the poison records of group {group} {phrase} at once")).costing(price);

    let at = when(Time(met.first_at_ns));
    let clause = format!(
        "group {group} met a poison record at {at} ({first_partition}, offset {first_offset}) and {deed}"
    );
    let changes =
        Vec::from_iter((blocks || poison.retries > 0).then_some(Change { is_repair: true, ..change }));
    Suspect {
        aspect: Aspect::Poison,
        title: format!("the handling of poison records in group {group}"),
        ..Suspect::new(SuspectKind::Client, number, clause, Standing::Linked, changes)
    }
}

fn of_callback(number: usize, group: &str, callback: RebalanceCallback) -> Vec<Suspect> {
    let methods = [
        ("revoked", "onPartitionsRevoked", callback.revoked),
        ("assigned", "onPartitionsAssigned", callback.assigned),
        ("lost", "onPartitionsLost", callback.lost.unwrap_or_default()),
    ];
    // Each is a suspect of its own, since some may never have been called.
    let suspects = methods.into_iter().filter(|(.., time)| *time > Span::ZERO).map(|(key, method, time)| {
        let edit = RunEdit::setting(&format!("workload.{number}.rebalance_callback.{key}"), "0s");
        let change = Change::with(edit, format!("an {method} that returns at once in group {group}"))
            .costing("the application has to do that work on another thread");
        let clause =
            format!("the rebalance callback of group {group} blocked for {} in {method}", time.in_words());
        let changes = vec![Change { is_repair: true, ..change }];
        Suspect {
            aspect: Aspect::Callback(key),
            title: format!("{method} in group {group}"),
            ..Suspect::new(SuspectKind::Client, number, clause, Standing::Linked, changes)
        }
    });
    suspects.collect()
}
