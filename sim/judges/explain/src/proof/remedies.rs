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

use super::harm::Harm;
use super::suspect::{Change, Standing, Suspect};

/// The further time between two restarts that is tried.
const PAUSES: [Span; 2] = [Span::from_secs(30), Span::from_secs(180)];
/// The `request.timeout.ms` that is tried against dead connections.
const QUICK_REQUEST_MS: u64 = 3_000;

pub(super) fn suspects(
    scenario: &Scenario,
    record: &RunRecord,
    chain: &Chain,
    harm: &Harm<'_>,
) -> Vec<Suspect> {
    let mut suspects = of_kafka(record, chain);
    suspects.extend(uncompressed(chain));
    suspects.extend(super::throttle::too_low(scenario, chain));
    if harm.is_loss() {
        suspects.extend(against_loss(scenario, record, chain));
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
    Suspect::new(SuspectKind::Setting, "", String::new(), Standing::Remedy, changes)
}

fn of_kafka(record: &RunRecord, chain: &Chain) -> Vec<Suspect> {
    let suspects = record.causes.iter().filter_map(|cause| {
        let name = &cause.name;
        let change = match CauseKind::named(name)? {
            CauseKind::Kafka(_) => {
                let edit = RunEdit { mend: vec![name.clone()], ..RunEdit::default() };
                Change::new(edit, format!("with the bug {name} fixed"))
                    .costing("only a new release of Kafka can do that")
            }
            CauseKind::LateEndTxn => {
                let edit = RunEdit::setting("variants.transaction_version", "[2]");
                Change::new(edit, "with transaction.version=2".to_owned())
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

/// Lists the safeguards against loss that the scenario lacks.
fn against_loss(scenario: &Scenario, record: &RunRecord, chain: &Chain) -> Vec<Suspect> {
    let topics = || scenario.topics.iter().map(|topic| topic.get_ref());
    let setting = |name: &str, clause: &str, standing, change| {
        Suspect::new(SuspectKind::Setting, name, clause.to_owned(), standing, vec![change])
    };
    let mut suspects = Vec::new();

    let is_alone = |topic: &&Topic| topic.replication_factor > 1 && min_isr(scenario, topic) == 1;
    if topics().any(|topic| is_alone(&topic)) {
        let change =
            for_topics(scenario, "min.insync.replicas", topics().filter(is_alone).map(|topic| (topic, 2)));
        let clause = "min.insync.replicas=1 let one replica acknowledge writes alone";
        suspects.push(setting("min.insync.replicas=1", clause, Standing::Present, change));
    }

    let had_power_loss = record.causes.iter().any(|it| it.name == CauseKind::PowerLoss.name());
    let is_named = chain.blames.iter().any(|blame| blame.suspect.as_deref() == Some(super::UNFLUSHED));
    let standing = if is_named || had_power_loss { Standing::Linked } else { Standing::Remedy };
    let clause = "the log was not flushed (flush.messages is not set)";
    let flushing = Change::setting("flush.messages", 1).costing("every write waits for the disk");
    suspects.push(setting(super::UNFLUSHED, clause, standing, flushing));
    suspects
}

/// Compresses batches that were too large. Brokers apply their limit to the compressed size.
fn uncompressed(chain: &Chain) -> Option<Suspect> {
    chain.decided.iter().find(|it| it.name == "max.message.bytes")?;
    let change = Change::setting("producer.compression.type", "gzip").costing("producers need more CPU");
    let clause = "a producer did not compress its batches".to_owned();
    Some(Suspect::new(SuspectKind::Setting, "compression.type=none", clause, Standing::Noted, vec![change]))
}

/// Lets retention count from the append. By default it counts from the timestamps that producers give.
pub(super) fn old_timestamps(chain: &Chain) -> Option<Suspect> {
    chain.decided.iter().find(|it| it.name == "retention.ms")?;
    let change = Change::setting("message.timestamp.type", "LogAppendTime")
        .costing("records lose their own timestamps");
    let clause = "retention counted from the records' own old timestamps (message.timestamp.type=CreateTime)"
        .to_owned();
    Some(Suspect::new(
        SuspectKind::Setting,
        "message.timestamp.type=CreateTime",
        clause,
        Standing::Noted,
        vec![change],
    ))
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
    Change::new(RunEdit::setting("cluster.nodes", nodes), format!("with {nodes} brokers"))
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
        Change::new(
            edit,
            format!(
                "with {} more between one restart and the next, for the replicas to catch up",
                span(pause.0)
            ),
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
        let change = Change::new(
            RunEdit::setting("cluster.controllers", voters),
            format!("with {voters} controllers of their own"),
        );
        changes.push(change.costing("it takes more machines"));
    }
    if cluster.nodes < 3 {
        changes.push(more_brokers(3).costing("it takes more machines"));
    }

    if scenario.workloads.iter().any(|it| it.get_ref().consumer().is_some_and(|role| role.group.is_some())) {
        let edit = RunEdit::setting("group.instance.id", "member");
        changes.push(Change::new(edit, "with static members (group.instance.id)".to_owned()));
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
        return Change::new(
            RunEdit::setting(super::safety::key_of(name), first),
            format!("with {name}={first}"),
        );
    }

    let each = values.iter().map(|(Topic { name: topic, .. }, value)| {
        Change::new(
            RunEdit::setting(&format!("topic.{topic}.{name}"), value),
            format!("with {name}={value} for {topic}"),
        )
    });
    Change::all(&Vec::from_iter(each))
}
