//! Leads from the settings of an imported scenario back to the user's files.
//!
//! A fix is a list of `--set` changes, whose keys have many forms. So it is applied to the scenario that it was tried
//! on, and the tables before and after are compared. That scenario may have been shrunk to one client and one topic. The
//! others that have the same value have the same mistake, and get the change too.

mod part;
mod servers;
mod service;

use std::fmt;

use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use trial_client::properties::ClientKind;
use trial_run_record::SettingEdit;
use trial_runner::ReadScenario;
use trial_scenarios::write::tables;
use trial_scenarios::{ConfigLink, Scenario, TOPIC_CONFIGS};

use crate::clients::{Client, DeclaredTopic, Setting, load};
use crate::description::{Topic, number};

pub(crate) use servers::ServerFiles;
pub(crate) use service::{ConfigWay, ServiceStart};

/// The replicas that Kafka's documentation recommends.
const REPLICAS: usize = 3;
/// The brokers' configs that count copies, each with Kafka's default and the value that goes with [`REPLICAS`].
const COPIES: [(&str, u32, u32); 4] = [
    ("min.insync.replicas", 1, 2),
    ("offsets.topic.replication.factor", 3, 3),
    ("transaction.state.log.replication.factor", 3, 3),
    ("transaction.state.log.min.isr", 2, 2),
];

/// A line of a file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Place {
    /// The file's path.
    pub file: String,
    /// The line, from 1.
    pub line: usize,
}

impl Place {
    pub(crate) fn new(file: &str, line: usize) -> Place {
        let file = file.strip_prefix("./").unwrap_or(file).replace(char::is_control, " ");
        Place { file, line: line.max(1) }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

impl From<Place> for String {
    fn from(place: Place) -> String {
        place.to_string()
    }
}

impl TryFrom<String> for Place {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Place, Self::Error> {
        let place = text.rsplit_once(':').and_then(|(file, line)| Some(Place::new(file, line.parse().ok()?)));
        place.ok_or("expected FILE:LINE")
    }
}

/// A sentence on one setting: the change to make, or the source of its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advice {
    /// `None` if no file has the part that it is about.
    pub place: Option<Place>,
    /// The sentence.
    pub text: String,
}

impl Advice {
    pub(crate) fn at(place: &Place, text: String) -> Advice {
        Advice { place: Some(place.clone()), text }
    }

    pub(crate) fn change(setting: &Setting, value: &str) -> Advice {
        let text = match setting.is_known() {
            true => format!("change {} from {} to {value}", setting.key, setting.value),
            false => format!("see that {} gets the value {value}", setting.key),
        };
        Advice::at(&setting.place, text)
    }

    fn elsewhere(text: String) -> Advice {
        Advice { place: None, text }
    }
}

/// A mistake that needs no run, such as one with which a part of the design cannot start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Defect {
    /// The mistake, in a sentence.
    pub what: String,
    /// The changes that mend it.
    pub changes: Vec<Advice>,
    /// True if the part does start, and the mistake is told after those that the runs find.
    pub comes_last: bool,
}

/// The sources of an imported scenario's settings.
#[derive(Clone, Debug, Default)]
pub struct Origins {
    pub(crate) clients: Vec<Client>,
    pub(crate) declared: Vec<DeclaredTopic>,
    pub(crate) topics: Vec<Topic>,
    pub(crate) made_up_topics: Vec<String>,
    /// The topics whose replicas only the number of brokers holds back: those that ask for more, or that Trial made up.
    pub(crate) held_back: Vec<String>,
    pub(crate) servers: ServerFiles,
}

impl Origins {
    /// Returns true if the files have any producer or consumer.
    pub fn has_clients(&self) -> bool {
        !self.clients.is_empty()
    }

    /// Returns the mistake of a Compose file that has only one broker.
    pub(crate) fn lone_broker(&self) -> Option<Defect> {
        let place = self.servers.resize("nodes", "3").filter(|_| self.servers.is_lone_service())?.place;
        let text = "if that is only for development, add --clients-only; otherwise --survive none tests it as it is, and --brokers 3 a larger one";
        Some(Defect {
            what: "The Compose file has one broker, which cannot survive its own loss.".to_owned(),
            changes: vec![Advice { place, text: text.to_owned() }],
            comes_last: true,
        })
    }

    /// Returns true if each consumer's offsets are committed in a transaction.
    pub fn commits_only_in_transactions(&self) -> bool {
        self.clients.iter().all(|it| it.kind == ClientKind::Producer || it.is_transactional)
    }

    /// Returns the command that tests an application's code.
    pub fn code_test(&self) -> Option<String> {
        let first =
            self.clients.iter().find(|it| it.kind == ClientKind::Consumer).or(self.clients.first())?;
        let topic = |kind, flag: &str| {
            let own = self.clients.iter().filter(|it| it.kind == kind && it.owner == first.owner);
            let name =
                own.flat_map(|it| &it.topics).find(|it| kind == first.kind || !first.topics.contains(it));
            name.map_or_else(|| format!(" {flag} TOPIC"), |name| format!(" {flag} {name}"))
        };
        Some(format!(
            "trial test{}{} -- COMMAND",
            topic(ClientKind::Consumer, "--in"),
            topic(ClientKind::Producer, "--out")
        ))
    }

    /// Turns a fix that was tried on `scenario` into changes of the user's files.
    pub fn changes(&self, scenario: &str, fix: &[SettingEdit]) -> Vec<Advice> {
        let of_design = fix.iter().filter(|edit| !edit.key.starts_with("fault."));
        let settings = Vec::from_iter(of_design.filter_map(|edit| edit.try_into().ok()));
        let Ok(scenario) = Scenario::from_toml("", scenario) else { return Vec::new() };
        let Ok(fixed) = scenario.with_settings(&settings) else { return Vec::new() };
        let (before, after) = (scenario.file(), fixed.file());

        let mut changes = Vec::new();
        // Without a guarantee, a seed may have added brokers, and the fix then counts on them.
        if fixed.cluster.nodes as usize > self.servers.brokers {
            changes.extend(self.servers.resize("nodes", &fixed.cluster.nodes.to_string()));
        }
        for (before, after) in tables(&before, "cluster").zip(tables(&after, "cluster")) {
            changes
                .extend(differences(before, after).flat_map(|(key, value)| self.servers.resize(key, &value)));
            changes.extend(
                inner_differences(before, after, "config")
                    .flat_map(|(name, value)| self.servers.change(name, &value)),
            );
        }
        for (before, after) in tables(&before, "topic").zip(tables(&after, "topic")) {
            let name = text_of(before, "name").unwrap_or_default();
            for (key, value) in differences(before, after).chain(inner_differences(before, after, "config")) {
                changes.extend(self.of_topics_like(name, key, &value));
            }
        }
        for (before, after) in tables(&before, "workload").zip(tables(&after, "workload")) {
            changes.extend(self.of_workload(before, after));
        }
        if self.servers.brokers < REPLICAS && fixed.cluster.nodes as usize >= REPLICAS {
            changes.extend(self.spread_over_new_brokers());
        }
        distinct(changes)
    }

    /// Lists the counts that were chosen for too few brokers. New brokers help nothing while these stay.
    fn spread_over_new_brokers(&self) -> Vec<Advice> {
        let mut changes = Vec::new();
        for (name, default, sound) in COPIES {
            if number(&self.servers.config, name).unwrap_or(default) < sound {
                changes.extend(self.servers.change(name, &sound.to_string()));
            }
        }

        let scarce = self.topics.iter().filter(|it| !self.held_back.contains(&it.name));
        changes.extend(scarce.flat_map(|it| self.of_topic(it, "replication_factor", &REPLICAS.to_string())));
        changes
    }

    /// Says where the settings come from that are given as `name=value`.
    pub fn sources(&self, settings: &[String]) -> Vec<Advice> {
        let mut found = Vec::new();
        for (name, value) in settings.iter().filter_map(|it| it.split_once('=')) {
            found.extend(
                self.clients.iter().filter(|it| it.value(name) == Some(value)).map(|it| it.locate(name)),
            );

            let counts = self.declared.iter().filter_map(|it| it.replicas.as_ref());
            let counts = counts.filter(|it| name.ends_with("replication_factor") && it.value == value);
            found.extend(counts.map(|it| Advice::at(&it.place, format!("{} is {value}", it.key))));
            found.extend(self.servers.locate(name));
        }
        distinct(found)
    }

    fn of_workload(&self, before: &Table, after: &Table) -> Vec<Advice> {
        let is_consumer = text_of(before, "kind") == Some("consume");
        let own = if is_consumer { ClientKind::Consumer } else { ClientKind::Producer };
        let mut changes = Vec::new();
        for (table, kind, topic) in [
            ("config", own, "topic"),
            ("consumer", ClientKind::Consumer, "from"),
            ("producer", ClientKind::Producer, "to"),
        ] {
            let Some(topic) = text_of(before, topic) else { continue };
            let group = text_of(before, "group").filter(|_| kind == ClientKind::Consumer);
            let of_kind = || self.clients.iter().filter(|it| it.kind == kind);
            let is_meant = |it: &&Client| {
                it.topics.iter().any(|it| it == topic)
                    && group.is_none_or(|group| load::group_of(it) == group)
            };

            for (name, value) in inner_differences(before, after, table) {
                let wrong = Vec::from_iter(
                    of_kind().filter(is_meant).map(|it| it.value(name)).filter(|it| *it != Some(&value)),
                );
                let alike = of_kind().filter(|it| it.is_judged() && wrong.contains(&it.value(name)));
                changes.extend(alike.map(|it| it.change(name, &value)));
            }
        }

        if text_of(after, "semantics") == Some("exactly-once")
            && text_of(before, "semantics") != Some("exactly-once")
        {
            let topic = text_of(before, "to").unwrap_or_default();
            let writers = self
                .clients
                .iter()
                .filter(|it| it.kind == ClientKind::Producer && it.topics.iter().any(|it| it == topic));
            let text = format!("write to {topic} and commit the offsets in one transaction");
            changes.extend(writers.map(|it| Advice::at(&it.home, text.clone())));
        }
        changes
    }

    fn of_topics_like(&self, name: &str, key: &str, value: &str) -> Vec<Advice> {
        let value_in = |topic: &Topic| match key {
            "replication_factor" => topic.replicas.map(|it| it.to_string()),
            // Other topics may have as many for a good reason.
            "partitions" | "assignments" => Some(topic.name.clone()),
            _ => topic.config.get(key).cloned(),
        };
        let Some(wrong) = self.topics.iter().find(|it| it.name == name).map(value_in) else {
            return Vec::new();
        };
        let alike = self.topics.iter().filter(|it| value_in(it) == wrong && wrong.as_deref() != Some(value));
        let is_held_back =
            |topic: &Topic| key == "replication_factor" && self.held_back.contains(&topic.name);
        alike.filter(|it| !is_held_back(it)).flat_map(|topic| self.of_topic(topic, key, value)).collect()
    }

    /// Says how to give a topic's field or config this value.
    pub(crate) fn of_topic(&self, topic: &Topic, key: &str, value: &str) -> Vec<Advice> {
        let declared = Vec::from_iter(self.declared.iter().filter(|it| it.name == topic.name));
        let own = |declared: &&DeclaredTopic| match key {
            "replication_factor" => declared.replicas.clone(),
            "partitions" => declared.partitions.clone(),
            _ => declared.config.iter().rfind(|it| it.name == key).map(|it| it.setting.clone()),
        };
        let in_applications = declared
            .iter()
            .filter_map(own)
            .filter(|it| it.value != "-1")
            .map(|it| Advice::change(&it, value));
        let changes = Vec::from_iter(
            self.servers.change_topic(&topic.name, key, value).into_iter().chain(in_applications),
        );
        if !changes.is_empty() {
            return changes;
        }

        let default = match (key, TOPIC_CONFIGS.iter().find(|def| def.name == key).map(|def| def.link)) {
            _ if self.made_up_topics.contains(&topic.name) && !key.contains('.') => None,
            ("replication_factor", _) => Some("default.replication.factor"),
            ("partitions", _) => Some("num.partitions"),
            (_, Some(ConfigLink::Broker(name))) => Some(name),
            _ => None,
        };
        match default.filter(|_| !self.servers.is_assumed) {
            Some(name) => self.servers.change(name, value),
            None => {
                let place = declared.first().map(|it| it.place.clone());
                vec![Advice { place, text: format!("create the topic {} with {key}={value}", topic.name) }]
            }
        }
    }
}

fn text_of<'a>(table: &'a Table, key: &str) -> Option<&'a str> {
    table.get(key)?.as_str()
}

/// Lists the keys whose plain values are new in `after`.
fn differences<'a>(before: &'a Table, after: &'a Table) -> impl Iterator<Item = (&'a str, String)> {
    let plain = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let values = after
        .iter()
        .filter(|(_, value)| !value.is_table())
        .map(move |(key, value)| (key.as_str(), plain(value)));
    values.filter(move |(key, value)| before.get(*key).map(plain).as_ref() != Some(value))
}

fn inner_differences<'a>(
    before: &'a Table,
    after: &'a Table,
    key: &str,
) -> std::vec::IntoIter<(&'a str, String)> {
    static EMPTY: std::sync::LazyLock<Table> = std::sync::LazyLock::new(Table::new);
    let inner = |table: &'a Table| table.get(key).and_then(Value::as_table).unwrap_or(&EMPTY);
    Vec::from_iter(differences(inner(before), inner(after))).into_iter()
}

/// Drops repeats, as when several clients share a line.
fn distinct(all: Vec<Advice>) -> Vec<Advice> {
    let mut kept = Vec::new();
    for advice in all {
        if !kept.contains(&advice) {
            kept.push(advice);
        }
    }
    kept
}
