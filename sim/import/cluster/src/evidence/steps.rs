//! Writes an operator's steps. Those of one moment share a table.

use toml::{Table, Value};
use trial_metadata::config::{ConfigLink, ConfigScope};
use trial_scenarios::server_properties::LeftOut;
use trial_scenarios::write::Entry;
use trial_sorted::SortedSet;
use trial_text::format::listed;

use super::clock::time_of_day;
use super::facts::Owner;
use super::infer::Step;
use super::script::{Script, single};
use crate::write::typed;

impl Script<'_> {
    pub fn steps(&mut self, steps: &[(i64, Step)], left_out: &mut LeftOut) {
        let inside = Vec::from_iter(
            steps.iter().filter(|(at, _)| (self.window.from..=self.window.until).contains(at)),
        );
        for moment in inside.chunk_by(|(a, _), (b, _)| b - a < 200) {
            let at = moment[0].0;
            let mut table = Table::new();
            let mut missing = SortedSet::new();
            for (_, step) in moment {
                match (step, self.operation(step, left_out)) {
                    (Step::ElectPreferred { .. }, Some((key, value))) => {
                        let why = "evidence in the metadata log: a preferred election that no timer explains";
                        self.lines.push((at, format!("{key} {value} ({why})")));
                        self.outline
                            .sections
                            .push(self.table("fault", at, vec![Entry::value(key, value)]).commented(why));
                    }
                    (_, Some((key, value))) => merge(&mut table, single(key, value)),
                    (_, None) => _ = missing.insert(subject(step)),
                }
            }

            if !missing.is_empty() {
                let subjects = listed(&Vec::from_iter(missing), 3);
                self.outline
                    .notes
                    .push(format!("left out an operator's change to {subjects} at {}", time_of_day(at)));
            }
            if !table.is_empty() {
                self.lines.extend(
                    table.iter().map(|(key, value)| (at, format!("operator: {key} {}", brief(value)))),
                );
                let entries = table.into_iter().map(|(key, value)| Entry::value(&key, value));
                self.outline.sections.push(self.table("admin", at, entries.collect()));
            }
        }
    }

    /// Returns the key and the value of a step, if the scenario can take it.
    fn operation(&self, step: &Step, left_out: &mut LeftOut) -> Option<(&'static str, Value)> {
        let known = |topic: &String| self.partition(topic, 0).map(|_| topic.clone());
        Some(match step {
            Step::Config { owner: Owner::Cluster, name, value } => {
                ("broker_config", self.config(ConfigScope::Broker, name, value.as_deref(), left_out)?.into())
            }
            Step::Config { owner: Owner::Topic(topic), name, value } => (
                "topic_config",
                single(&known(topic)?, self.config(ConfigScope::Topic, name, value.as_deref(), left_out)?)
                    .into(),
            ),
            Step::Config { owner: Owner::Broker(_), .. } => return None,
            Step::Reassign { topic, index, replicas } => {
                ("reassign", single(&self.partition(topic, *index)?, self.brokers(replicas)?).into())
            }
            Step::Grow { topic, total } if self.partition(topic, total - 1).is_some() => return None,
            Step::Grow { topic, total } => ("add_partitions", single(&known(topic)?, *total).into()),
            Step::ElectUnclean { topic, index } => {
                ("elect_unclean", vec![self.partition(topic, *index)?].into())
            }
            Step::ElectPreferred { topic, index } => {
                ("transfer_leadership", single("partition", self.partition(topic, *index)?).into())
            }
            Step::Delete(topic) => ("delete_topics", vec![known(topic)?].into()),
            Step::Recreate(topic) => ("create_topics", vec![known(topic)?].into()),
            Step::Unregister(id) => ("unregister_broker", self.layout.host(*id)?.into()),
        })
    }

    /// A step cannot remove a config, so it sets the value that then applies.
    fn config(
        &self,
        scope: ConfigScope,
        name: &str,
        value: Option<&str>,
        left_out: &mut LeftOut,
    ) -> Option<Table> {
        let kafka = left_out.kafka;
        let fallback = scope.def_in(name, kafka).map(|def| match def.link {
            ConfigLink::Broker(synonym) => {
                self.layout.config.get(synonym).map_or(def.default_in(kafka), String::as_str)
            }
            _ => def.default_in(kafka),
        });
        let (name, value) = left_out
            .sort(scope, [(name.to_owned(), value.or(fallback)?.to_owned())].into())
            .ok()?
            .pop_first()?;
        Some(single(&name, typed(&value)))
    }
}

pub(super) fn subject(step: &Step) -> String {
    match step {
        Step::Config { owner: Owner::Cluster, .. } => "the brokers' configs".to_owned(),
        Step::Config { owner: Owner::Broker(id), .. } => format!("the configs of node {id}"),
        Step::Config { owner: Owner::Topic(topic), .. } => format!("the configs of {topic}"),
        Step::Unregister(id) => format!("node {id}"),
        Step::Reassign { topic, .. }
        | Step::Grow { topic, .. }
        | Step::ElectUnclean { topic, .. }
        | Step::ElectPreferred { topic, .. }
        | Step::Delete(topic)
        | Step::Recreate(topic) => topic.clone(),
    }
}

/// Joins tables at any depth, and lists of names at the top.
fn merge(table: &mut Table, more: Table) {
    for (key, value) in more {
        match (table.get_mut(&key), value) {
            (Some(Value::Table(own)), Value::Table(more)) => {
                own.retain(|key, old| !old.is_array() || !more.contains_key(key));
                merge(own, more);
            }
            (Some(Value::Array(own)), Value::Array(more)) => own.extend(more),
            (_, value) => _ = table.insert(key, value),
        }
    }
}

fn brief(value: &Value) -> String {
    match value {
        Value::Table(table) if table.len() > 3 => listed(&Vec::from_iter(table.keys().cloned()), 3),
        _ => value.to_string().replace('"', ""),
    }
}
