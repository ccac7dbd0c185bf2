//! Proposes settings as suspects: those that the chain names, those that decided something, and those that the
//! scenario changes from their default.

use toml::Table;
use trial_node::{DecisionEffect, Span};
use trial_run_record::{Chain, DecidedSetting, RunEdit};
use trial_scenarios::secret::is_secret;
use trial_scenarios::write::tables;
use trial_scenarios::{ConfigKind, ConfigLink, Scenario, TOPIC_CONFIGS, UNSET, broker_configs};
use trial_sorted::{Sort, SortedSet};
use trial_text::quantity::{format_span, parse_span};

use super::harm::Harm;
use super::suspect::{Change, Phrase, Standing, Suspect, edited_file};
use super::{safety, throttle};

/// The factor of a bold change, for when the mild one that a node proposes is not enough.
pub(super) const BOLD: u64 = 32;
pub(super) const MILD: u64 = 4;

/// A setting with its value.
struct Lead {
    name: String,
    value: String,
    /// The key for `--set` that reaches it.
    key: String,
    /// The clients that have it, if others have their own.
    owners: Option<String>,
    standing: Standing,
    clause: String,
    /// The setting as the subject of a sentence, unless the chain has its own words for it.
    subject: Option<String>,
    /// The values to try.
    others: Vec<String>,
}

pub(super) fn suspects(scenario: &Scenario, chain: &Chain, harm: &Harm<'_>) -> Vec<Suspect> {
    let written = written(scenario);
    let is_written =
        |name: &str| written.iter().any(|lead| lead.name == name || is_synonym(name, &lead.name));
    // If the topic with one replica is a service's own, then the service's table has the setting.
    let has_single = scenario.topics.iter().any(|topic| topic.get_ref().replication_factor == 1);
    let named = chain.settings.iter().filter(|setting| has_single || *setting != "replication_factor=1");
    let named = named.filter_map(|setting| of_chain(setting, chain));

    // Trial's own auditor and operator have settings too.
    let hosts = trial_scenarios::plan::host_names(scenario);
    let decided = chain
        .decided
        .iter()
        .filter(|it| it.clients.is_empty() || it.clients.iter().any(|host| hosts.contains(host)));
    // The plain name of a service's setting would also undo a workload's own value. The service's table reaches it alone.
    let is_overreaching = |it: &DecidedSetting| {
        !it.clients.is_empty()
            && it.clients.iter().all(|host| scenario.workload_of_host(host).is_none())
            && written.iter().any(|lead| lead.name == it.name && lead.value != it.value)
    };
    let mut decided =
        Vec::from_iter(decided.filter(|it| !is_overreaching(it) && !throttle::is_rate(&it.name)));
    // A value that someone chose is a likelier cause than a default.
    decided.stable_sort_by_key(|it| !is_written(&it.name));
    let defaults = decided.iter().filter(|it| !is_written(&it.name) && it.effect == DecisionEffect::Waited);
    let defaults = Vec::from_iter(defaults.map(|it| format!("{}={}", it.name, it.value)));
    let decided =
        Vec::from_iter(decided.into_iter().map(|it| of_decision(scenario, it, harm, is_written(&it.name))));

    // A setting keeps its best standing, and gets the values of all its leads.
    let mut leads: Vec<Lead> = Vec::new();
    for lead in named.chain(decided).chain(written) {
        let is_same = |known: &&mut Lead| {
            (known.name == lead.name || is_synonym(&known.name, &lead.name))
                && known.value == lead.value
                && (known.owners == lead.owners || known.owners.is_none() || lead.owners.is_none())
        };
        match leads.iter_mut().find(is_same) {
            None => leads.push(lead),
            Some(known) => {
                // Only the chain's leads are linked, and their values are mere guesses.
                let place = if known.standing == Standing::Linked && !safety::is_graded(&known.name) {
                    0
                } else {
                    known.others.len()
                };
                known.others.splice(place..place, lead.others);
                known.standing = known.standing.min(lead.standing);
            }
        }
    }
    let mut suspects = Vec::from_iter(leads.into_iter().flat_map(|lead| lead.into_suspects(scenario, harm)));
    for suspect in suspects.iter_mut().filter(|it| it.standing != Standing::Linked) {
        suspect.is_mere_default = defaults.contains(&suspect.name);
    }
    suspects
}

impl Lead {
    /// Splits off the changes that weaken a safeguard. They may be fixes, but a safeguard is no cause.
    fn into_suspects(self, scenario: &Scenario, harm: &Harm<'_>) -> [Suspect; 2] {
        let mut seen = SortedSet::from([self.value.clone()]);
        let others = self.others.iter().filter(|other| seen.insert((*other).clone()));
        // An interval that members exceeded was not too long, even if evicting them sooner hands their work to others.
        let was_exceeded =
            self.name == "max.poll.interval.ms" && harm.original.groups.iter().any(|it| it.poll_timeouts > 0);
        let is_lower =
            |other: &str| other.parse::<u64>().is_ok_and(|other| Some(other) < self.value.parse().ok());
        let others = others.filter(|other| !(was_exceeded && is_lower(other)));
        // The prerequisites prevent losses and failures by themselves, which says nothing about this setting.
        let is_its_effect = !harm.is_loss() && !harm.is_about_availability();
        let changes = others
            .flat_map(|other| {
                [
                    Some(self.change(scenario, other)),
                    self.with_prerequisites(scenario, other).filter(|_| is_its_effect),
                    self.with_brokers(scenario, other),
                ]
            })
            .flatten();

        let is_unattainable = safety::is_unattainable(scenario, &self.name, &self.value);
        let (weakening, safe) = changes.partition(|change| change.trades_safety && !is_unattainable);
        let name = format!("{}={}", self.name, self.value);
        [(self.standing, safe), (Standing::Remedy, weakening)]
            .map(|(standing, changes)| Suspect::setting(&name, self.clause.clone(), standing, changes))
    }

    fn change(&self, scenario: &Scenario, other: &str) -> Change {
        let is_recommended = safety::restores_margin(scenario, &self.name, &self.value, other);
        let owners = self.owners.as_ref().map_or(String::new(), |owners| format!(" for {owners}"));
        let edit = companions(&self.name, &self.value, other).and(&RunEdit::setting(&self.key, other));
        let change = match other {
            UNSET => Change::with(edit, format!("the default {}{owners}", self.name)),
            _ => Change::set(edit, format!("{}={other}{owners}", self.name)),
        };
        Change {
            prices: Vec::from_iter(safety::price(&self.name, &self.value, other)),
            trades_safety: safety::weakens(&self.name, &self.value, other) && !is_recommended,
            clause: self.verdict_on_size(other),
            is_palliative: safety::is_timeout(&self.name)
                && other.parse::<u64>().ok() > self.value.parse().ok(),
            ..change
        }
    }

    /// Adds the brokers that further replicas need.
    fn with_brokers(&self, scenario: &Scenario, other: &str) -> Option<Change> {
        let copies = other.parse().ok().filter(|copies| *copies > scenario.cluster.nodes)?;
        let is_wanted = self.name == "replication_factor" && self.standing == Standing::Linked;
        is_wanted
            .then(|| Change::all([&super::remedies::more_brokers(copies), &self.change(scenario, other)]))
    }

    /// A producer refuses idempotence beside some other settings, so a second change takes those away too.
    fn with_prerequisites(&self, scenario: &Scenario, other: &str) -> Option<Change> {
        let conflicting = ["acks", "retries", "max.in.flight.requests.per.connection"];
        (self.name == "enable.idempotence" && other == "true").then(|| {
            let change = self.change(scenario, other);
            let edit = conflicting
                .iter()
                .fold(change.edit.clone(), |edit, name| edit.and(&RunEdit::setting(name, UNSET)));
            Change {
                edit,
                phrases: vec![Phrase::Set(
                    "enable.idempotence=true and the defaults that it needs".to_owned(),
                )],
                ..change
            }
        })
    }

    /// Says which way a number was off. A timer both waits and gives up, and only the proof tells which did harm.
    fn verdict_on_size(&self, other: &str) -> Option<String> {
        let subject = self.subject.as_ref()?;
        if other == UNSET {
            return Some(format!("{subject} differed from the default"));
        }

        let is_raised = other.parse::<u64>().ok()? > self.value.parse().ok()?;
        let is_timer = safety::millis(&self.name, &self.value).is_some();
        Some(format!("{subject} {}", too_far(is_timer, is_raised)))
    }
}

/// Says what was wrong with a number that had to be raised, or lowered.
pub(super) fn too_far(is_timer: bool, is_raised: bool) -> &'static str {
    match (is_timer, is_raised) {
        (true, true) => "was too short",
        (true, false) => "was too long",
        (false, true) => "was too low",
        (false, false) => "was too high",
    }
}

fn of_chain(setting: &str, chain: &Chain) -> Option<Lead> {
    let (name, value) = setting.split_once('=')?;
    let scaled = [(MILD, 1), (1, MILD), (BOLD, 1)]
        .into_iter()
        .filter_map(|(times, parts)| scaled(name, value, times, parts));
    let switched = match value {
        "false" => Some("true".to_owned()),
        _ => name.contains(".cache.").then(|| "0".to_owned()),
    };
    let others =
        safety::other_grades(name, value).unwrap_or_else(|| switched.into_iter().chain(scaled).collect());

    Some(Lead {
        name: name.to_owned(),
        value: value.to_owned(),
        key: safety::key_of(name).to_owned(),
        owners: None,
        standing: Standing::Linked,
        clause: super::blame_of(chain, setting)?,
        subject: None,
        others,
    })
}

fn of_decision(scenario: &Scenario, decided: &DecidedSetting, harm: &Harm<'_>, is_written: bool) -> Lead {
    let DecidedSetting { name, value, other, effect, clients } = decided;
    // A scenario's topics have this as a field.
    let is_field = name == "replication.factor" && clients.is_empty();
    let name = &if is_field { "replication_factor".to_owned() } else { name.clone() };

    let deed = match effect {
        DecisionEffect::Waited => "kept things waiting",
        DecisionEffect::GaveUp => "ran out",
        DecisionEffect::Refused => "stood in the way",
        DecisionEffect::Removed => "had data deleted",
        DecisionEffect::Allowed => "allowed it",
    };
    let is_lowered = other.parse::<u64>().ok() < value.parse().ok();
    let bold = if is_lowered { scaled(name, other, 1, MILD) } else { scaled(name, other, BOLD / MILD, 1) };

    let is_timer = matches!(effect, DecisionEffect::Waited | DecisionEffect::GaveUp);
    // A coordinator notes the timeouts that its clients have asked for.
    let is_of_brokers = clients.is_empty() && broker_configs().iter().any(|def| def.name == name);
    let is_incidental = is_timer && is_of_brokers && !harm.is_about_availability();

    let hosts = trial_scenarios::plan::host_names(scenario);
    let workloads = SortedSet::from_iter(
        clients.iter().filter(|host| hosts.contains(host)).map(|host| scenario.workload_of_host(host)),
    );
    let (key, owners) = match Vec::from_iter(workloads)[..] {
        [] if is_of_brokers && !is_topic_config(name) => {
            (plainest(scenario, name, &[format!("cluster.config.{name}")], other).0, None)
        }
        [Some(number)] => key_for_workload(scenario, number, name, other),
        _ => (safety::key_of(name).to_owned(), None),
    };

    let whose = owners.as_ref().map_or(String::new(), |owners| format!(" of {owners}"));
    let origin = if is_written || is_field { "" } else { " (the default)" };
    let subject = format!("{name}={value}{origin}{whose}");
    Lead {
        name: name.clone(),
        value: value.clone(),
        key,
        owners,
        standing: if is_incidental { Standing::Incidental } else { Standing::Noted },
        clause: format!("{subject} {deed}"),
        subject: Some(subject),
        others: [other.clone()].into_iter().chain(bold.filter(|_| !safety::is_graded(name))).collect(),
    }
}

/// Lists the configs that the scenario sets, each with the way back to its default.
fn written(scenario: &Scenario) -> Vec<Lead> {
    let file = scenario.file();
    let mut leads = Vec::new();
    for list in scenario.lists().chain(["cluster"]).filter(|list| !["admin", "fault"].contains(list)) {
        for (entry, number) in tables(&file, list).zip(1..) {
            let name = entry.get("name").map(super::text_of);
            let place = match (list, &name) {
                ("cluster", Some(name)) => format!("cluster.{name}"),
                ("cluster", None) => list.to_owned(),
                _ => format!("{list}.{number}"),
            };
            let owners = match list {
                "workload" => Some(super::clients::hosts(scenario, number)),
                "cluster" => name.map(|name| format!("cluster {name}")),
                _ => name,
            };
            leads.extend(written_in(scenario, entry, &place, owners.as_deref()));
        }
    }

    // Clients and topics differ from case to case more than brokers do.
    leads.stable_sort_by_key(|lead| broker_configs().iter().any(|def| def.name == lead.name));
    leads
}

fn written_in(scenario: &Scenario, entry: &Table, place: &str, owners: Option<&str>) -> Vec<Lead> {
    let mut leads = Vec::new();
    for table in ["config", "producer", "consumer"] {
        for (name, value) in tables(entry, table).flatten() {
            if is_secret(name) || name.starts_with("sasl.") || name.ends_with(".id") {
                continue;
            }

            let value = super::text_of(value);
            let defs =
                TOPIC_CONFIGS.iter().chain(broker_configs()).filter(|_| !place.starts_with("workload"));
            let default =
                defs.filter(|def| def.name == name).map(|def| def.default).find(|it| !it.is_empty());
            let other = default.unwrap_or(UNSET).to_owned();

            let (key, is_plain) = plainest(scenario, name, &[format!("{place}.{table}.{name}")], &other);
            let owners = owners.filter(|_| !is_plain).map(str::to_owned);
            let whose = owners.as_ref().map_or(String::new(), |owners| format!(" for {owners}"));
            let clause = format!("{name}={value} was set{whose}");
            let subject = Some(format!("{name}={value}{whose}"));
            leads.push(Lead {
                name: name.clone(),
                value,
                key,
                owners,
                standing: Standing::Present,
                clause,
                subject,
                others: vec![other],
            });
        }
    }
    leads
}

/// Finds the key that changes a config of one workload only, and names its hosts if others have the config too.
fn key_for_workload(scenario: &Scenario, number: usize, name: &str, value: &str) -> (String, Option<String>) {
    let keys = ["config", "consumer", "producer"].map(|table| format!("workload.{number}.{table}.{name}"));
    let (key, is_plain) = plainest(scenario, name, &keys, value);
    (key, (!is_plain).then(|| super::clients::hosts(scenario, number)))
}

/// Returns the first of the `exact` keys that works, or just `name` and true if that comes to the same.
fn plainest(scenario: &Scenario, name: &str, exact: &[String], value: &str) -> (String, bool) {
    let file = |key: &str| edited_file(scenario, &RunEdit::setting(key, value));
    match exact.iter().find_map(|key| Some((key, file(key)?))) {
        Some((key, changed)) if file(name).as_ref() != Some(&changed) => (key.clone(), false),
        _ => (name.to_owned(), true),
    }
}

/// Moves the limits that Kafka puts on a setting along with it.
fn companions(name: &str, value: &str, other: &str) -> RunEdit {
    let is_raised = other.parse::<u64>().ok() > value.parse().ok();
    match name {
        "group.consumer.session.timeout.ms" if other != UNSET => {
            let limit = if is_raised { "max" } else { "min" };
            RunEdit::setting(&format!("group.consumer.{limit}.session.timeout.ms"), other)
        }
        _ => RunEdit::default(),
    }
}

fn is_topic_config(name: &str) -> bool {
    TOPIC_CONFIGS.iter().any(|def| def.name == name)
}

/// Returns true if `of_broker` gives the topic config `of_topic` its default.
pub(super) fn is_synonym(of_topic: &str, of_broker: &str) -> bool {
    TOPIC_CONFIGS
        .iter()
        .any(|def| def.name == of_topic && matches!(def.link, ConfigLink::Broker(it) if it == of_broker))
}

/// Scales a positive number or duration. A number stays within 32 bits if `name` is a config that has no more.
pub(super) fn scaled(name: &str, value: &str, times: u64, parts: u64) -> Option<String> {
    let is_long = TOPIC_CONFIGS
        .iter()
        .chain(broker_configs())
        .any(|def| def.name == name && matches!(def.kind, ConfigKind::Long(..)));
    let most = if is_long { i64::MAX.unsigned_abs() } else { i32::MAX.unsigned_abs().into() };
    match value.parse::<u64>() {
        Ok(number) => Some((number.saturating_mul(times) / parts).clamp(1, most).to_string()),
        Err(_) => Some(format_span(Span(parse_span(value).ok()?.0.checked_mul(times)? / parts))),
    }
}
