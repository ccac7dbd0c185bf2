//! Checks `[[query]]` and its expectations. The SQL has been compiled by now.

use trial_metadata::config::ConfigScope;
use trial_node::Span;
use trial_node::config::Value;
use trial_query::Settings;
use trial_text::nearest;

use super::{Problems, is_topic_name, wrong_configs};
use crate::model::Scenario;
use crate::plan::host_names;
use crate::query::QueryEntry;
use crate::text::meant;

const NAME_BYTES_MAX: usize = 60;

impl Scenario {
    pub(super) fn check_queries(&self, problems: &mut Problems) {
        problems.of_each(&self.queries, |index, query, problems| {
            problems.extend(
                self.wrong_name(index, query).map(|rule| ("name", format!("name {:?}: {rule}", query.name))),
            );
            self.check_query_fields(query, problems);
            problems.extend(
                self.wrong_login(query.user.as_deref(), query.config.contains_key("security.protocol")),
            );
            query
                .program
                .applications
                .iter()
                .for_each(|it| self.check_query_settings(&it.settings, problems));
        });
        let names = || self.query_entries().map(|query| query.name.as_str());
        for expected in &self.expect.queries {
            for name in
                expected.same_as.iter().chain([&expected.name]).filter(|name| names().all(|it| it != *name))
            {
                problems
                    .add("queries", format!("there is no query {name:?}{}", meant(nearest(name, names()))));
            }
            let has_no_pull =
                |query: &QueryEntry| query.name == expected.name && query.program.pulls.is_empty();
            if expected.unanswered_max.is_some() && self.query_entries().any(has_no_pull) {
                problems.add(
                    "unanswered_max",
                    "unanswered_max: add a pull query such as SELECT * FROM counts".to_owned(),
                );
            }
        }
    }

    fn wrong_name(&self, index: usize, query: &QueryEntry) -> Option<String> {
        let name = &query.name;
        if !is_topic_name(name) || name.len() > NAME_BYTES_MAX || name.contains(char::is_uppercase) {
            return Some(format!(
                "use up to {NAME_BYTES_MAX} lower-case letters, digits, dots, dashes or underscores"
            ));
        }
        let is_last_of_name = self.query_entries().skip(index + 1).all(|later| later.name != *name);
        let hosts = (is_last_of_name && self.hosts_are_known()).then(|| host_names(self))?;
        let taken = query.host_names().find(|own| hosts.iter().filter(|host| *host == own).count() > 1)?;
        Some(format!("there is another host {taken}; give each [[query]] a name of its own"))
    }

    fn check_query_fields(&self, query: &QueryEntry, problems: &mut Problems) {
        let (start, duration, most) =
            (query.start.unwrap_or(self.warmup), self.duration, QueryEntry::INSTANCES_MAX);
        if !(1..=most).contains(&query.instances) {
            problems.add("instances", format!("instances = {}: must be from 1 to {most}", query.instances));
        }
        if query.start >= Some(duration) {
            problems.add("start", format!("start: must be before the load ends (duration {duration})"));
        }
        if query.stop.is_some_and(|stop| stop <= start || stop > duration) {
            problems.add(
                "stop",
                format!("stop: must be after {start}, when the query starts, and at most {duration}"),
            );
        }
        if query.pull_every.is_some_and(|every| every < Span::from_millis(10)) {
            problems.add("pull_every", "pull_every: must be at least 10ms".to_owned());
        }
    }

    fn check_query_settings(&self, settings: &Settings, problems: &mut Problems) {
        let mut within = |key: &str, value: Option<u64>, least: u64, most: u64| {
            if let Some(value) = value.filter(|value| !(least..=most).contains(value)) {
                problems
                    .add(key, format!("config {key}: this cluster allows {least} to {most}, not {value}"));
            }
        };
        let session = settings.consumer.group.as_ref().map(|group| group.session_timeout.as_millis());
        let transaction = settings.exactly_once.then_some(settings.producer.transaction_timeout.as_millis());
        within(
            "replication.factor",
            settings.replication_factor.try_into().ok(),
            1,
            self.cluster.nodes.max(1).into(),
        );
        within(
            "session.timeout.ms",
            session,
            self.limit("group.min.session.timeout.ms"),
            self.limit("group.max.session.timeout.ms"),
        );
        within("transaction.timeout.ms", transaction, 1, self.limit("transaction.max.timeout.ms"));
        let topic =
            settings.topic.iter().map(|(name, value)| (name.clone(), Value::Text(value.clone()))).collect();
        problems.extend_about("config: ", wrong_configs(self.behavior(), ConfigScope::Topic, &topic));
    }
}
