//! Proposes the known faults of Kafka that struck, and the usual remedies of operators.
//!
//! These need no note in the recording, because what is missing from a setup decides nothing.

use trial_faults::Fault;
use trial_node::{CauseKind, Span};
use trial_run_record::{Chain, ReasonKind, RunEdit, RunRecord, SuspectKind};
use trial_scenarios::{Scenario, Topic};
use trial_sorted::Sort;
use trial_text::format::span;
use trial_text::quantity::format_span;

use super::sources::Case;
use super::suspect::{Change, Standing, Suspect};

/// The further time between two restarts that is tried.
const PAUSES: [Span; 2] = [Span::from_secs(30), Span::from_secs(180)];
/// The `request.timeout.ms` that is tried against dead connections.
const QUICK_REQUEST_MS: u64 = 3_000;

pub(super) fn suspects(&Case { cluster: scenario, record, chain, harm, .. }: &Case<'_>) -> Vec<Suspect> {
    let mut suspects = Vec::from_iter(super::throttle::too_low(scenario, chain));
    if harm.is_loss() {
        suspects.extend(lone_replicas(scenario));
    }
    // A client that cannot find one broker is stuck again as soon as that broker leads.
    if harm.is_loss() || (harm.is_about_availability() && record.address_problems.is_empty()) {
        suspects.extend([more_copies(scenario), slower_restarts(scenario)].into_iter().map(remedy));
    }
    if harm.is_about_availability() {
        suspects.extend(super::throttle::too_high(scenario));
        suspects.extend(against_dead_connections(scenario, record));
        suspects.extend(against_waits(scenario).into_iter().map(|change| remedy(vec![change])));
    }
    suspects
}

fn remedy(changes: Vec<Change>) -> Suspect {
    Suspect::setting("", String::new(), Standing::Remedy, changes)
}

pub(super) fn of_kafka(record: &RunRecord, chain: &Chain) -> Vec<Suspect> {
    let suspects = record.causes.iter().filter_map(|cause| {
        let name = &cause.name;
        let change = match CauseKind::named(name)? {
            CauseKind::Kafka(_) => {
                let edit = RunEdit { fix_bugs: vec![name.clone()], ..RunEdit::default() };
                Change::with(edit, format!("the bug {name} fixed"))
                    .costing("only a new release of Kafka can do that")
            }
            CauseKind::LateEndTxn => {
                let edit = RunEdit::setting("variants.transaction_version", "[2]");
                Change::set(edit, "transaction.version=2".to_owned())
            }
            _ => return None,
        };

        let blame = super::blame_of(chain, name);
        let standing = if blame.is_some() { Standing::Linked } else { Standing::Noted };
        let clause = blame.unwrap_or_else(|| format!("Kafka has the known bug {name}"));
        let suspect = Suspect::new(SuspectKind::Kafka, name, clause, standing, vec![change]);
        Some(Suspect { at_ns: Some(cause.at_ns), ..suspect })
    });
    suspects.collect()
}

/// Suspects the topics in which one of several replicas may acknowledge writes alone.
fn lone_replicas(scenario: &Scenario) -> Option<Suspect> {
    let topics = scenario.topics.iter().map(|topic| topic.get_ref());
    let mut lone =
        topics.filter(|topic| topic.replication_factor > 1 && min_isr(scenario, topic) == 1).peekable();
    lone.peek()?;

    let change = for_topics(scenario, "min.insync.replicas", lone.map(|topic| (topic, 2)));
    let clause = "min.insync.replicas=1 let one replica acknowledge writes alone".to_owned();
    Some(Suspect::setting("min.insync.replicas=1", clause, Standing::Present, vec![change]))
}

fn more_copies(scenario: &Scenario) -> Vec<Change> {
    let wanted = |topic: &Topic| (min_isr(scenario, topic) + 1).max(3);
    let topics = scenario.topics.iter().map(|topic| topic.get_ref());
    let scarce =
        Vec::from_iter(topics.filter(|it| it.replication_factor < wanted(it)).map(|it| (it, wanted(it))));
    let Some(most) = scarce.iter().map(|(_, copies)| *copies).max() else { return Vec::new() };

    let copies = for_topics(scenario, "replication_factor", scarce.into_iter());
    let brokers = (most > scenario.cluster.nodes).then(|| more_brokers(most));
    vec![
        Change::all(brokers.iter().chain([&copies]))
            .costing("each further copy takes disk space and traffic"),
    ]
}

pub(super) fn more_brokers(nodes: u32) -> Change {
    Change::with(RunEdit::setting("cluster.nodes", nodes), format!("{nodes} brokers"))
}

/// Moves each restart further from the one before it, as an operator does who waits for the ISR to be whole.
fn slower_restarts(scenario: &Scenario) -> Vec<Change> {
    let faults = scenario.faults.iter().map(|fault| fault.get_ref()).zip(1..);
    let mut restarts =
        Vec::from_iter(faults.filter(|(it, _)| matches!(it.fault, Fault::Restart(_)) && it.when.is_none()));
    restarts.stable_sort_by_key(|(fault, _)| fault.at);
    // `--set` and the report would number the faults differently.
    if restarts.len() < 2 || scenario.removed_faults != Default::default() {
        return Vec::new();
    }

    let with_pause = |pause: Span| {
        let longer = scenario.duration + pause.times(restarts.len() as u64 - 1);
        let mut edit = RunEdit::setting("duration", format_span(longer));
        for ((fault, number), earlier) in restarts[1..].iter().zip(1..) {
            edit = edit.and(&RunEdit::setting(
                &format!("fault.{number}.at"),
                format_span(fault.at + pause.times(earlier)),
            ));
        }
        Change::with(
            edit,
            format!("{} more between one restart and the next, for the replicas to catch up", span(pause.0)),
        )
    };
    PAUSES.map(with_pause).to_vec()
}

/// A timeout that never ran out leaves no note, and that of one workload does not help the others.
fn against_dead_connections(scenario: &Scenario, record: &RunRecord) -> Option<Suspect> {
    record.outages.iter().flat_map(|it| &it.reasons).find(|it| it.kind == ReasonKind::DeadConnection)?;
    let tables = (0..scenario.workloads.len()).flat_map(|index| super::tables::of_workload(scenario, index));
    let timeouts = tables.flat_map(|it| it.settings).filter(|it| it.name == "request.timeout.ms");
    let longest = timeouts.filter_map(|it| it.value.parse::<u64>().ok()).max();
    if longest.is_some_and(|ms| ms <= QUICK_REQUEST_MS) {
        return None;
    }

    let change = Change::setting("request.timeout.ms", QUICK_REQUEST_MS)
        .costing("requests to a broker that is only slow then time out sooner");
    Some(remedy(vec![change]))
}

fn against_waits(scenario: &Scenario) -> Vec<Change> {
    let cluster = &scenario.cluster;
    let mut changes = Vec::new();
    if let Some(voters) = [3, 5].into_iter().find(|voters| cluster.voters().count() < *voters) {
        let change = Change::with(
            RunEdit::setting("cluster.controllers", voters),
            format!("{voters} controllers of their own"),
        );
        changes.push(change.costing("it takes more machines"));
    }
    if cluster.nodes < 3 {
        changes.push(more_brokers(3).costing("it takes more machines"));
    }

    if scenario.workloads.iter().any(|it| it.get_ref().consumer().is_some_and(|role| role.group.is_some())) {
        let edit = RunEdit::setting("group.instance.id", "member");
        changes.push(Change::with(edit, "static members (group.instance.id)".to_owned()));
        changes.push(Change::setting("group.protocol", "consumer"));
    }
    changes
}

fn min_isr(scenario: &Scenario, topic: &Topic) -> u32 {
    let value =
        [&topic.config, &scenario.cluster.config].into_iter().find_map(|it| it.get("min.insync.replicas"));
    value.and_then(|value| value.text().trim().parse().ok()).unwrap_or(1)
}

/// Sets a number for some topics, with one flag if it is the same for all.
fn for_topics<'t>(scenario: &Scenario, name: &str, values: impl Iterator<Item = (&'t Topic, u32)>) -> Change {
    let values = Vec::from_iter(values);
    let first = values.first().map_or(0, |(_, value)| *value);
    if values.len() == scenario.topics.len() && values.iter().all(|(_, value)| *value == first) {
        return Change::set(RunEdit::setting(super::safety::key_of(name), first), format!("{name}={first}"));
    }

    let each = values.iter().map(|(Topic { name: topic, .. }, value)| {
        Change::set(
            RunEdit::setting(&format!("topic.{topic}.{name}"), value),
            format!("{name}={value} for {topic}"),
        )
    });
    Change::all(&Vec::from_iter(each))
}
