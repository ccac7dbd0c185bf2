//! Prefixes a run's resource names so that it can share a cluster with other users.

use trial_node::config::Value;
use trial_sorted::{SortedMap, SortedSet};

/// Keeps a run's topics, groups and transactional ids separate from everyone else's.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Namespace {
    /// The prefix for all names the run uses.
    pub prefix: String,
    /// Existing topics, which keep their names. The run starts at their end offsets.
    pub existing: SortedSet<String>,
}

impl Namespace {
    /// A topic's name on the cluster.
    pub fn topic(&self, name: &str) -> String {
        if self.existing.contains(name) { name.to_owned() } else { self.id(name) }
    }

    /// The name of a group, or a transactional id, on the cluster.
    pub fn id(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    /// Rewrites a topic name in place.
    pub(super) fn move_topic(&self, name: &mut String) {
        *name = self.topic(name);
    }

    /// Prefixes the `transactional.id` in `config`, using `default` if it is unset.
    pub(super) fn move_transactional_id(&self, config: &mut SortedMap<String, Value>, default: &str) {
        let id = config.get("transactional.id").map_or(default.to_owned(), Value::text);
        config.insert("transactional.id".to_owned(), Value::Text(self.id(&id)));
    }

    /// Makes a standalone consumer skip the records already in an existing topic. Groups start from their
    /// committed offsets instead.
    pub(super) fn begin_at_the_end(&self, topic: &str, config: &mut SortedMap<String, Value>) {
        if self.existing.contains(topic) {
            let reset = "auto.offset.reset".to_owned();
            config.entry(reset).or_insert_with(|| Value::Text("latest".to_owned()));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use crate::Workload;

    use super::*;

    /// Returns a namespaced workload's topics, group, transactional id and reset policy.
    fn moved(workload: &str) -> String {
        let mut fields = toml::from_str::<toml::Table>(workload).expect("valid TOML");
        let kind = String::deserialize(fields.remove("kind").expect("it has a kind")).expect("a name");
        let table = toml::Value::Table([(kind, fields.into())].into_iter().collect());
        let mut workload = Workload::deserialize(table).expect("valid workload");
        let existing = ["theirs".to_owned()].into();
        workload.move_to(&Namespace { prefix: "trial-1-".to_owned(), existing });
        let consumer = workload.consumer();
        let group = consumer.and_then(|consumer| consumer.group).unwrap_or("-");
        let reset = consumer.and_then(|consumer| consumer.config.get("auto.offset.reset")).map(Value::text);
        let id = workload.producer().and_then(|producer| producer.transactional_id_prefix());
        let text = |text: Option<String>| text.unwrap_or("-".to_owned());
        format!("{} {group} {} {}", workload.topics().join("+"), text(id), text(reset))
    }

    #[test]
    fn every_kind_prefixes_all_its_names() {
        let cases = [
            ("kind = 'produce'\ntopic = 'orders'\nrate = '1/s'", "trial-1-orders - - -"),
            ("kind = 'consume'\ntopic = 'orders'", "trial-1-orders - - -"),
            ("kind = 'consume'\ntopic = 'theirs'", "theirs - - latest"),
            ("kind = 'consume'\ntopic = 'theirs'\ngroup = 'g'", "theirs trial-1-g - -"),
            (
                "kind = 'pipeline'\nfrom = 'theirs'\nto = 'b'\ngroup = 'g'",
                "theirs+trial-1-b trial-1-g trial-1-g -",
            ),
            (
                "kind = 'pipeline'\nfrom = 'a'\nto = 'b'\ngroup = 'g'\nproducer = { 'transactional.id' = 't' }",
                "trial-1-a+trial-1-b trial-1-g trial-1-t -",
            ),
            (
                "kind = 'pipeline'\nfrom = 'a'\nto = 'b'\ngroup = 'g'\nsemantics = 'at-least-once'",
                "trial-1-a+trial-1-b trial-1-g - -",
            ),
            ("kind = 'bank'\ntopic = 'a'\nrate = '1/s'", "trial-1-a - trial-1-bank -"),
            ("kind = 'lists'\ntopic = 'theirs'\nrate = '1/s'", "theirs - trial-1-lists latest"),
        ];
        for (workload, expected) in cases {
            assert_eq!(moved(workload), expected, "{workload}");
        }
    }
}
