//! Checks `[[query]]` and its expectations. The SQL has been compiled by now.

use trial_node::Span;
use trial_node::config::Value;
use trial_service_api::{Problem, ScenarioView};
use trial_text::nearest;

use super::{QueryDeployment, QueryEntry};
use crate::{Settings, VersionNeed};

const NAME_BYTES_MAX: usize = 60;

pub(super) fn problems(queries: &QueryDeployment, scenario: &dyn ScenarioView) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (index, entry) in queries.entries.iter().enumerate() {
        let query = entry.get_ref();
        let add = &mut |key: &str, what: String| problems.push(Problem::new(entry.span().start, key, what));

        let is_last_of_name = queries.entries().skip(index + 1).all(|later| later.name != query.name);
        if let Some(rule) = wrong_name(query, is_last_of_name, scenario) {
            add("name", format!("name {:?}: {rule}", query.name));
        }
        check_fields(query, scenario, add);

        let logs_in = query.config.contains_key("security.protocol");
        if let Some((key, what)) = scenario.wrong_login(query.user.as_deref(), logs_in) {
            add(key, what);
        }
        for application in &query.program.applications {
            check_settings(&application.settings, scenario, add);
        }
    }

    check_expected(queries, &mut |key, what| problems.push(Problem::new(0, key, what)));
    problems
}

fn check_expected(queries: &QueryDeployment, add: &mut dyn FnMut(&str, String)) {
    let names = || queries.entries().map(|query| query.name.as_str());
    for expected in &queries.expected {
        for name in
            expected.same_as.iter().chain([&expected.name]).filter(|name| names().all(|it| it != *name))
        {
            let meant = nearest(name, names()).map(|near| format!("; did you mean {near:?}?"));
            add("queries", format!("there is no query {name:?}{}", meant.unwrap_or_default()));
        }

        let query = queries.entries().find(|query| query.name == expected.name);
        if let Some(Err((key, what))) = query.map(|query| expected.expected_rows(query)) {
            add(key, format!("{key}: {what}"));
        }

        let has_no_pull = |query: &QueryEntry| query.name == expected.name && query.program.pulls.is_empty();
        if expected.unanswered_max.is_some() && queries.entries().any(has_no_pull) {
            add("unanswered_max", "unanswered_max: add a pull query such as SELECT * FROM counts".to_owned());
        }
    }
}

/// Of several entries with one name, only the last is blamed.
fn wrong_name(query: &QueryEntry, is_last_of_name: bool, scenario: &dyn ScenarioView) -> Option<String> {
    // The name becomes a part of the names of internal topics.
    let name = &query.name;
    let is_legal = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-' | b'_');
    let is_reserved = name == "." || name == ".." || name.starts_with("__");
    if !(1..=NAME_BYTES_MAX).contains(&name.len()) || !name.bytes().all(is_legal) || is_reserved {
        return Some(format!(
            "use up to {NAME_BYTES_MAX} lower-case letters, digits, dots, dashes or underscores"
        ));
    }

    let hosts = scenario.host_names().filter(|_| is_last_of_name)?;
    let taken = query.host_names().find(|own| hosts.iter().filter(|host| *host == own).count() > 1)?;
    Some(format!("there is another host {taken}; give each [[query]] a name of its own"))
}

fn check_fields(query: &QueryEntry, scenario: &dyn ScenarioView, add: &mut dyn FnMut(&str, String)) {
    let most = QueryEntry::INSTANCES_MAX;
    if !(1..=most).contains(&query.instances) {
        add("instances", format!("instances = {}: must be from 1 to {most}", query.instances));
    }

    let start = query.start.unwrap_or(scenario.warmup());
    let duration = scenario.duration();
    if query.start >= Some(duration) {
        add("start", format!("start: must be before the load ends (duration {duration})"));
    }
    if query.stop.is_some_and(|stop| stop <= start || stop > duration) {
        add("stop", format!("stop: must be after {start}, when the query starts, and at most {duration}"));
    }
    if query.pull_every.is_some_and(|every| every < Span::from_millis(10)) {
        add("pull_every", "pull_every: must be at least 10ms".to_owned());
    }
}

fn check_settings(settings: &Settings, scenario: &dyn ScenarioView, add: &mut dyn FnMut(&str, String)) {
    if let Some(VersionNeed { key, since, why }) = settings.unmet_in(scenario.behavior().kafka()) {
        add(key, format!("config {key}: {why}; {}, or remove it", scenario.version_fix(since)));
    }

    let mut within = |key: &str, value: Option<u64>, least: u64, most: u64| {
        if let Some(value) = value.filter(|value| !(least..=most).contains(value)) {
            add(key, format!("config {key}: this cluster allows {least} to {most}, not {value}"));
        }
    };
    let limit = |name| scenario.broker_limit(name);

    let replicas = settings.replication_factor.try_into().ok();
    within("replication.factor", replicas, 1, scenario.broker_count().max(1).into());
    let session = settings
        .consumer
        .group
        .as_ref()
        .filter(|_| !settings.streams_group)
        .map(|group| group.session_timeout.as_millis());
    within(
        "session.timeout.ms",
        session,
        limit("group.min.session.timeout.ms"),
        limit("group.max.session.timeout.ms"),
    );
    let transaction = settings.exactly_once.then_some(settings.producer.transaction_timeout.as_millis());
    within("transaction.timeout.ms", transaction, 1, limit("transaction.max.timeout.ms"));

    let topic = settings.topic.iter().map(|(name, value)| (name.clone(), Value::Text(value.clone())));
    for (name, what) in scenario.wrong_topic_configs(&topic.collect()) {
        add(&name, format!("config: {what}"));
    }
}
