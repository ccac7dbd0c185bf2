//! Proposes the faults and the operator's steps of a run as suspects.

use std::cmp::Reverse;

use trial_node::Time;
use trial_run_record::{Chain, FaultWeight, RunEdit, RunRecord, SuspectKind};
use trial_scenarios::{AdminEntry, Scenario};
use trial_sorted::Sort;

use super::suspect::{Change, Standing, Suspect};
use crate::describe::{list, when};

/// The length from which the cause says how long a fault lasted, in ns.
const LONG_NS: u64 = 100_000_000_000;

/// Lists all events: those that the chain names, then the others, latest first.
pub(super) fn suspects(
    scenario: &Scenario,
    record: &RunRecord,
    faults: &[FaultWeight],
    chain: &Chain,
) -> Vec<Suspect> {
    let faults = faults.iter().filter_map(|fault| of_fault(scenario, fault, record, chain));
    let steps = scenario.locate("admin").into_iter().zip(1..);
    let steps = steps.map(|((cluster, index), number)| of_step(cluster.admin[index].get_ref(), number));

    let mut suspects = Vec::from_iter(faults.chain(steps));
    suspects.stable_sort_by_key(|suspect| (suspect.standing, Reverse(suspect.at_ns)));
    suspects
}

/// Keeps a user's rights for the case that no step explains the harm. A super user would only hide a change of ACLs.
pub(super) fn prefer_acl_steps(suspects: &mut [Suspect], scenario: &Scenario) {
    if scenario.admin_steps().all(|step| step.add_acls.is_empty() && step.remove_acls.is_empty()) {
        return;
    }
    let grants_all = |change: &Change| change.edit.set.iter().any(|it| it.key == "super.users");
    for suspect in suspects.iter_mut().filter(|it| it.changes.iter().any(grants_all)) {
        suspect.standing = Standing::Present;
    }
}

fn of_fault(scenario: &Scenario, fault: &FaultWeight, record: &RunRecord, chain: &Chain) -> Option<Suspect> {
    let FaultWeight { number, what, spans, .. } = fault;
    let standing = if chain.faults.contains(number) { Standing::Linked } else { Standing::Noted };
    let edit = RunEdit { without_faults: vec![*number], ..RunEdit::default() };
    let change = Change::without(edit, format!("fault {number}"));

    let mut injections = spans.iter().filter_map(|index| record.timeline.faults.get(*index));
    let first = injections.next()?;
    let last = injections.rfind(|it| chain.began_ns.is_some_and(|began| it.from_ns <= began));
    let repeats = match last {
        Some(last) => format!(", and again at {}", when(Time(last.from_ns))),
        None if spans.len() > 1 => ", repeated".to_owned(),
        None => String::new(),
    };
    let zones = super::placement::zones_struck(&scenario.cluster, first)
        .map_or(String::new(), |zones| format!(", {zones}"));

    // Such a fault does its harm by its length, as when it outlasts a retention or leaves a backlog.
    let length = Some(first.to_ns.saturating_sub(first.from_ns))
        .filter(|ns| *ns >= LONG_NS && first.to_ns < record.simulated_ns);
    let length = length.map_or(String::new(), |ns| format!(" for {}", trial_text::format::span(ns)));

    Some(Suspect {
        title: format!("fault {number}"),
        at_ns: Some(first.from_ns),
        deed: Some(format!("{what}{length}{zones}{repeats}")),
        ..Suspect::new(
            SuspectKind::Fault,
            number,
            format!("{what} (fault {number}{zones}{repeats})"),
            standing,
            vec![change],
        )
    })
}

fn of_step(step: &AdminEntry, number: usize) -> Suspect {
    let title = format!("step {number}");
    let deed = format!("the operator {} at {}", list(deeds(step)), when(Time::ZERO + step.at));
    let clause = format!("{deed} ({title})");
    let edit = RunEdit::setting(&format!("admin.{number}.enabled"), false);
    let change = Change::without(edit, format!("the operator's {title}"));

    Suspect {
        title,
        at_ns: Some(step.at.0),
        deed: Some(deed),
        ..Suspect::new(SuspectKind::Step, number, clause, Standing::Noted, vec![change])
    }
}

/// Tells the operations of a step in the past tense.
fn deeds(step: &AdminEntry) -> Vec<String> {
    let named = [
        ("deleted", step.delete_topics.clone()),
        ("created", step.create_topics.clone()),
        ("added partitions to", step.add_partitions.keys().cloned().collect()),
        ("reassigned", step.reassign.keys().cloned().collect()),
        ("cancelled the reassignment of", step.cancel_reassignment.clone()),
        ("deleted records of", step.delete_records.keys().cloned().collect()),
        ("forced an unclean election of", step.elect_unclean.clone()),
        ("began to roll", step.roll.iter().flat_map(|roll| roll.subjects()).collect()),
        ("added", step.add_acls.iter().map(|it| it.in_words()).collect()),
        ("removed", step.remove_acls.iter().map(|it| it.in_words()).collect()),
        ("unregistered", step.unregister_broker.iter().cloned().collect()),
        ("reset the offsets of", step.reset_offsets.iter().map(|it| it.group.clone()).collect()),
    ];
    let named = named.into_iter().filter(|(_, names)| !names.is_empty());
    let mut deeds = Vec::from_iter(
        named.map(|(deed, names)| format!("{deed} {}", trial_text::format::listed(&names, 3))),
    );

    let brokers = "the brokers".to_owned();
    for (place, configs) in [(&brokers, &step.broker_config)].into_iter().chain(&step.topic_config) {
        deeds.extend(configs.iter().map(|(name, value)| format!("set {name}={} on {place}", value.text())));
    }
    for (client, quotas) in &step.client_quota {
        deeds.extend(quotas.iter().map(|(name, value)| format!("set the quota {name}={value} for {client}")));
    }
    deeds
}
