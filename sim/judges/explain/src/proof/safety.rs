//! Kafka's safeguards, and the costs of changing a setting that a run does not show.

use trial_scenarios::{Scenario, UNSET, broker_configs};
use trial_text::quantity::parse_span;

/// The settings whose values run from risky to safe, each with its default.
const GRADED: [(&str, &str, &[&str]); 10] = [
    ("acks", "all", &["0", "1", "all"]),
    ("unclean.leader.election.enable", "false", &["true", "false"]),
    ("enable.idempotence", "true", &["false", "true"]),
    ("enable.auto.commit", "true", &["true", "false"]),
    ("enable.auto.offset.store", "false", &["true", "false"]),
    ("isolation.level", "read_uncommitted", &["read_uncommitted", "read_committed"]),
    ("auto.offset.reset", "earliest", &["latest", "earliest"]),
    ("processing.guarantee", "at_least_once", &["at_least_once", "exactly_once_v2"]),
    ("semantics", "exactly-once", &["at-most-once", "at-least-once", "exactly-once"]),
    ("controlled.shutdown.enable", "true", &["false", "true"]),
];
/// The number of copies that is usual in production.
const COPIES: u64 = 3;

/// Returns true for a safeguard. Its values are not scaled like those of a timer or a size.
pub(super) fn is_graded(name: &str) -> bool {
    GRADED.iter().any(|(known, ..)| *known == name) || counts_copies(name) || limits_unflushed(name)
}

/// Lists the values to try for a safeguard, the safest first.
pub(super) fn other_grades(name: &str, value: &str) -> Option<Vec<String>> {
    if let Some((.., grades)) = GRADED.iter().find(|(known, ..)| *known == name) {
        return Some(grades.iter().rev().map(|grade| (*grade).to_owned()).collect());
    }
    if limits_unflushed(name) {
        return Some(vec!["1".to_owned()]);
    }

    let copies: u64 = value.parse().ok().filter(|_| counts_copies(name))?;
    let more = if name.contains("replication") { COPIES.max(copies + 1) } else { copies + 1 };
    Some([more, copies.saturating_sub(1).max(1), 1].iter().map(u64::to_string).collect())
}

/// Returns the value of a safeguard that is usual in production, as far as there are `brokers` for it.
pub(super) fn safest(name: &str, brokers: u32) -> Option<String> {
    let copies = COPIES.min(brokers.into());
    match GRADED.iter().find(|(known, ..)| *known == name) {
        Some((.., grades)) => grades.last().map(|grade| (*grade).to_owned()),
        None if name.contains("replication") => Some(copies.to_string()),
        None => counts_copies(name).then(|| (copies - 1).to_string()),
    }
}

/// Returns the length of a timer in ms, or `None` for any other setting.
pub fn millis(name: &str, value: &str) -> Option<u64> {
    let Ok(number) = value.parse::<u64>() else { return Some(parse_span(value).ok()?.as_millis()) };
    let units =
        [(".ms", 1), (".timeout", 1), (".seconds", 1_000), (".minutes", 60_000), (".hours", 3_600_000)];
    units.iter().find(|(end, _)| name.ends_with(end)).map(|(_, ms)| number.saturating_mul(*ms))
}

/// Returns true for a timer after which someone gives up waiting.
pub(super) fn is_timeout(name: &str) -> bool {
    name.contains("timeout") || name.starts_with("max.block.ms")
}

/// Returns true for a timer after which a silent or slow peer is taken for dead.
pub(super) fn detects_failures(name: &str) -> bool {
    let parts = ["session.timeout", "poll.interval", "lag.time", "request.timeout", "transaction.timeout"];
    parts.iter().any(|part| name.contains(part))
}

/// Returns true if going from one value to the other gives up safety.
pub(super) fn weakens(name: &str, from: &str, to: &str) -> bool {
    let number = |value: &str| value.parse::<i64>().ok();
    // Under a promise, a consumer without the setting has Kafka's default.
    let to = if name == "auto.offset.reset" && to == UNSET { "latest" } else { to };
    if let Some((_, default, grades)) = GRADED.iter().find(|(known, ..)| *known == name) {
        // Other spellings, such as acks=-1, and `none` for a reset, are as safe as it gets.
        let grade = |value: &str| {
            let value = if value == UNSET { default } else { value };
            grades.iter().position(|it| it.eq_ignore_ascii_case(value)).unwrap_or(grades.len() - 1)
        };
        grade(to) < grade(from)
    } else if counts_copies(name) {
        number(to) < number(from)
    } else if limits_unflushed(name) || name.contains("message.timestamp.") {
        number(to).unwrap_or(i64::MAX) > number(from).unwrap_or(i64::MAX)
    } else {
        false
    }
}

/// Returns true if a safeguard asks for every replica or broker that there is, or for more. It is then a mistake
/// of the setup, and may be called a cause.
pub(super) fn is_unattainable(scenario: &Scenario, name: &str, value: &str) -> bool {
    let Ok(wanted) = value.parse::<u32>() else { return false };
    match name {
        "min.insync.replicas" => {
            wanted > 1 && scenario.topics.iter().any(|topic| topic.get_ref().replication_factor <= wanted)
        }
        _ if let Some(topic) = name.strip_suffix("min.isr") => {
            let replicas = format!("{topic}replication.factor");
            let is_of_brokers = broker_configs().iter().any(|def| def.name == replicas);
            wanted > scenario.cluster.nodes
                || (wanted > 1 && is_of_brokers && scenario.limit(&replicas) <= wanted.into())
        }
        _ => counts_copies(name) && wanted > scenario.cluster.nodes,
    }
}

/// Returns true if a minimum ISR that asks for every replica is lowered, but still asks for a second copy. Kafka's
/// documentation recommends that, as 2 of 3.
pub(super) fn restores_margin(scenario: &Scenario, name: &str, from: &str, to: &str) -> bool {
    !name.contains("replication")
        && is_unattainable(scenario, name, from)
        && to.parse().is_ok_and(|copies: u64| copies >= COPIES - 1)
}

/// Returns the key for `--set` that changes a setting everywhere.
pub(super) fn key_of(name: &str) -> &str {
    if name == "replication_factor" { "topic.replication_factor" } else { name }
}

/// Describes the usual cost of a change, as a clause.
pub(super) fn price(name: &str, from: &str, to: &str) -> Option<&'static str> {
    let is_raised = to.parse::<u64>().ok()? > from.parse().unwrap_or(u64::MAX);
    let detects_failures = detects_failures(name);

    Some(match is_raised {
        false if limits_unflushed(name) => "every write waits for the disk",
        true if name.contains("replication") && counts_copies(name) => {
            "each further copy takes disk space and traffic"
        }
        true if name.contains("retention") => "it takes more disk space",
        false if name.contains("retention") => "records are deleted sooner",
        true if name.contains("memory") => "it takes more memory",
        true if detects_failures => "a process that really hangs or dies is then noticed later",
        false if detects_failures => "a broker or client that is only slow then times out sooner",
        _ => return None,
    })
}

fn counts_copies(name: &str) -> bool {
    ["min.insync.replicas", "min.isr", "replication.factor", "replication_factor"]
        .iter()
        .any(|end| name.ends_with(end))
}

fn limits_unflushed(name: &str) -> bool {
    (name.starts_with("flush.m") && !name.contains("retries")) || name.starts_with("log.flush.interval.")
}
