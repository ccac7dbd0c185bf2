//! Checks `[[admin]]`.

use trial_metadata::config::ConfigScope;
use trial_metadata::quota::QuotaKey;
use trial_node::Span;
use trial_sorted::SortedMap;
use trial_text::nearest;

use super::{AdminEntry, Subjects, wrong_replicas};
use crate::Scenario;
use crate::check::{Basis, Mistake, is_coordinator_topic};
use crate::plan::broker_names;
use crate::tables::cluster::wrong_configs;
use crate::text::meant;

const NO_OPERATION: &str = "no operation given; set delete_topics, create_topics, add_partitions, reassign, \
                            cancel_reassignment, broker_config, topic_config, client_quota, add_acls, \
                            remove_acls, delete_records, elect_unclean, unregister_broker, reset_offsets or roll";

impl AdminEntry {
    /// Returns the entry's validation errors.
    pub(crate) fn misfits(&self, subjects: &Subjects<'_>) -> Vec<Mistake> {
        let scenario = subjects.scenario;
        let mut errors =
            [self.unknown_names(subjects), self.wrong_settings(scenario), self.wrong_topic_changes(subjects)]
                .concat();
        errors.extend(self.reset_offsets.iter().filter_map(|reset| reset.request(subjects, self.at).err()));
        errors.extend(self.wrong_acls(subjects));
        errors.extend(self.roll.iter().flat_map(|roll| roll.misfits(self, scenario)));
        if errors.is_empty() && self.roll.is_none() && self.operations(subjects).is_empty() {
            errors.push(Mistake::based_on(Basis::OwnEntry, "at", NO_OPERATION.to_owned()));
        }
        errors.extend(scenario.too_late(self.at).map(Mistake::from));
        if self.timeout == Some(Span::ZERO) {
            errors.push(("timeout".to_owned(), "timeout must be greater than zero".to_owned()).into());
        }
        errors
    }

    fn unknown_names(&self, subjects: &Subjects<'_>) -> Vec<Mistake> {
        let brokers = broker_names(subjects.scenario);
        let topics = self.delete_topics.iter().chain(self.topic_config.keys());
        let partitions = self.reassign.keys().chain(&self.cancel_reassignment);
        let either = self.delete_records.keys().chain(&self.elect_unclean);
        let hosts = self.via.iter().chain(&self.unregister_broker).map(std::slice::from_ref);
        let hosts = hosts.chain(self.reassign.values().map(Vec::as_slice));
        topics
            .filter_map(|name| subjects.no_such_topic(name))
            .chain(partitions.filter_map(|name| subjects.unknown_partition(name)))
            .chain(either.filter_map(|name| subjects.unknown_topic_or_partition(name)))
            .chain(hosts.filter_map(|names| wrong_replicas(&brokers, names)))
            .collect()
    }

    fn wrong_settings(&self, scenario: &Scenario) -> Vec<Mistake> {
        let wrong = |scope, config| wrong_configs(scenario.behavior(), scope, config);
        let quotas = self.client_quota.values().flat_map(SortedMap::keys);
        quotas
            .filter_map(|key| Some((key.clone(), wrong_quota(key)?)))
            .chain(wrong(ConfigScope::Broker, &self.broker_config))
            .chain(self.topic_config.values().flat_map(|config| wrong(ConfigScope::Topic, config)))
            .map(Mistake::from)
            .collect()
    }

    /// Validates the operations that create, grow or trim topics.
    fn wrong_topic_changes(&self, subjects: &Subjects<'_>) -> Vec<Mistake> {
        let mut errors = Vec::new();
        for name in self.create_topics.iter().filter(|name| subjects.declared.get(name.as_str()).is_none()) {
            let what = match is_coordinator_topic(name) {
                true => format!("brokers create {name} when it is first needed; remove it"),
                false => format!("describe {name:?} in a [[topic]]; it will not exist before this step"),
            };
            errors.push(("create_topics", what).into());
        }

        for (name, total) in &self.add_partitions {
            let least =
                subjects.declared.get(name.as_str()).map_or(1, |topic| topic.partitions).saturating_add(1);
            if let Some(error) = subjects.no_such_topic(name) {
                errors.push(error);
            } else if *total < least || i32::try_from(*total).is_err() {
                let what = format!(
                    "add_partitions takes the new total for {name}: at least {least}, and below 2^31"
                );
                errors.push(Mistake::based_on(Basis::PartitionCount, "add_partitions", what));
            }
        }

        for name in self.delete_records.keys() {
            if subjects.partitions_at(name, self.at).iter().any(|tp| is_coordinator_topic(&tp.topic)) {
                let what = format!("Kafka refuses to delete records of an internal topic; remove {name}");
                errors.push((name, what).into());
            }
        }
        for (name, offset) in self.delete_records.iter().filter(|(_, offset)| **offset < -1) {
            errors.push(
                (
                    name.clone(),
                    format!("{offset} is not an offset; use -1 to delete up to the high watermark"),
                )
                    .into(),
            );
        }
        errors
    }
}

/// Validates a quota name. Scenarios may only set quotas that are enforced.
fn wrong_quota(key: &str) -> Option<String> {
    match QuotaKey::named(key) {
        Ok(QuotaKey::RequestPercentage) => {
            Some(format!("{key} is not supported: Trial's brokers do not measure thread time"))
        }
        Ok(_) => None,
        Err(_) => {
            let keys = QuotaKey::ALL.iter().filter(|key| **key != QuotaKey::RequestPercentage);
            let names: Vec<&str> = keys.map(|key| key.name()).collect();
            let near = meant(nearest(key, names.iter().copied()));
            Some(format!("there is no quota {key:?}, only {}{near}", names.join(", ")))
        }
    }
}
