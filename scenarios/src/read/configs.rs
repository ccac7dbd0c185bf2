//! Rewrites tables of Kafka configs to Kafka's own names and values.
//!
//! A config without an effect in Trial is treated in one of these ways:
//!
//! - Kafka's configs that cannot matter in Trial: threads, buffers, metrics, key stores (`num.io.threads`). In a
//!   scenario: Checked and ignored. Through the admin APIs: Checked, stored and described.
//! - Kafka's configs that Trial sets (`node.id`, `listeners`). In a scenario: Ignored, with a note. Through the admin
//!   APIs: Checked, stored and described, without effect.
//! - Broker configs that Kafka 4 removed (`zookeeper.connect`). In a scenario: Ignored, with a note. Through the admin
//!   APIs: Stored.
//! - Kafka's configs that would matter (`flush.ms`). In a scenario: Refused, except with Kafka's default. Through the
//!   admin APIs: Checked, stored and described, without effect.
//! - Unknown names. In a scenario: Refused. Through the admin APIs: Refused for topics and stored for brokers, as in
//!   Kafka.
//!
//! The admin APIs change only the broker configs that are dynamic in Kafka.
//!
//! The admin APIs refuse a `segment.bytes` or `log.segment.bytes` below 1 MiB, as Kafka 4.1 does. The topic config
//! `internal.segment.bytes` has no such limit. A scenario may set smaller segments under any of these names, so that a
//! short run reaches retention and compaction. Its cluster then accepts sizes down to the scenario's smallest. On a
//! real cluster of 4.1 or later, they are sent as `internal.segment.bytes`.

use toml::Value;
use trial_client::properties::{ClientKind, Translation, unobeyed};
use trial_metadata::config::{ConfigKind, ConfigScope};
use trial_node::config::plain_value;
use trial_service_api::ConfigNames;
use trial_sorted::SortedMap;
use trial_text::{folded, properties};

use super::findings::Findings;
use super::tree::{Content, Node};
use crate::secret::{HIDDEN, pem_blocks};
use crate::unobeyed::{BACKGROUND_COMMIT, STORE, is_only_librdkafkas};

/// Undoes TOML's reading of `linger.ms = 5` as a table `linger` with an entry `ms`.
pub(super) fn join_dotted_keys(table: &mut Node) {
    let Content::Table(entries) = &mut table.content else { return };
    for mut entry in std::mem::take(entries) {
        join_dotted_keys(&mut entry);
        match entry.content {
            Content::Table(parts) if !parts.is_empty() => {
                entries.extend(
                    parts.into_iter().map(|part| Node { key: format!("{}.{}", entry.key, part.key), ..part }),
                );
            }
            _ => entries.push(entry),
        }
    }
}

/// Takes the entries out of a config table or a pasted block of properties, each with its value as text.
fn take_entries(config: &mut Node, findings: &mut Findings) -> Vec<(Node, String)> {
    join_dotted_keys(config);
    let entries = match std::mem::replace(&mut config.content, Content::Table(Vec::new())) {
        Content::Table(entries) => entries,
        Content::Scalar(Value::String(text)) => pasted(&text, config.at, findings),
        Content::Scalar(_) | Content::List(_) => {
            findings.reject(
                config,
                format!("{}: expected a table of configs, or their lines in quotes", config.key),
            );
            Vec::new()
        }
    };
    let with_text = |mut entry: Node| {
        let text = match &entry.content {
            Content::List(items) => {
                items.iter().map(Node::text).collect::<Option<Vec<_>>>().map(|items| items.join(","))
            }
            Content::Scalar(_) | Content::Table(_) => entry.text(),
        };
        if text.is_none() {
            let what =
                format!("config {}: expected text, a number, true, false or a list of these", entry.key);
            findings.reject(&mut entry, what);
        }
        Some((entry, text?))
    };
    entries.into_iter().filter_map(with_text).collect()
}

/// Reads the lines of a properties file that stand in the string of the entry at offset `at`.
fn pasted(text: &str, mut at: usize, findings: &mut Findings) -> Vec<Node> {
    // Each line of a pasted key would be read as a property, and then be quoted as unknown.
    let mut text = text.to_owned();
    for block in pem_blocks(&text).into_iter().rev() {
        text.replace_range(block, HIDDEN);
    }
    let properties = properties::parse(text.as_bytes()).unwrap_or_else(|malformed| {
        findings.problems.push((at, malformed.what));
        Vec::new()
    });
    let lines: Vec<&str> = text.lines().collect();
    let mut entries = SortedMap::new();
    // Java clients log their settings below a line such as "ProducerConfig values:".
    for property in properties.iter().filter(|property| !property.value.trim_end().ends_with("values:")) {
        let line = lines.get(property.line - 1).zip(findings.source.get(at..));
        at += line.and_then(|(line, rest)| rest.find(line)).unwrap_or(0);
        let name = unquoted(&property.key);
        if !name.contains('.') && lines.get(property.line - 1).is_some_and(|line| line.trim() == name) {
            // The line is not quoted, since it may be the rest of a password.
            let what = "expected name=value; to continue the line above, end it with a backslash";
            findings.problems.push((at, what.to_owned()));
            continue;
        }

        // As in Java, the last line for a name wins.
        let entry = Node::of_text(name, at, unquoted(property.value.trim_end_matches(',')));
        let value = entry.text();
        if entries.insert(name, entry).is_some_and(|earlier| earlier.text() != value) {
            findings.notes.push((at, format!("{name} is set twice; as in Java, the last value counts")));
        }
    }
    entries.into_values().collect()
}

fn unquoted(text: &str) -> &str {
    let text = text.trim();
    ['"', '\''].iter().find_map(|quote| text.strip_prefix(*quote)?.strip_suffix(*quote)).unwrap_or(text)
}

/// Returns `entry` with this name and value. An integer or boolean that stays the same keeps its type.
fn rewritten(entry: &Node, name: &str, value: &str) -> Node {
    match &entry.content {
        Content::Scalar(old) if !old.is_float() && entry.text().as_deref() == Some(value) => {
            Node::new(name, entry.at, entry.content.clone())
        }
        _ => Node::of_text(name, entry.at, value),
    }
}

/// Rewrites the properties of a producer or consumer.
pub(super) fn client(kind: ClientKind, config: &mut Node, findings: &mut Findings) {
    let entries = take_entries(config, findings);
    let given: Vec<_> = entries.iter().map(|(entry, value)| (entry.key.clone(), value.clone())).collect();
    let entry = |index: usize| &entries[index].0;
    let Translation { properties, ignored, refused } = Translation::new(kind, &given);
    findings.ignored.extend(ignored.into_iter().map(|index| entry(index).key.clone()));
    let deciding = given.iter().filter_map(|(name, value)| unobeyed(kind, name, value));
    findings.not_obeyed.extend(deciding.map(str::to_owned));
    if kind == ClientKind::Consumer && given.iter().any(|(name, _)| is_only_librdkafkas(name)) {
        findings.not_obeyed.insert(BACKGROUND_COMMIT.to_owned());
    }
    for (index, why) in refused {
        findings.problems.push((entry(index).at, format!("config {}: {why}", entry(index).key)));
    }
    let properties = properties.iter().map(|(name, (index, value))| rewritten(entry(*index), name, value));
    config.content = Content::Table(properties.collect());
}

/// Rewrites the properties of a consumer whose application decides itself when to commit.
pub(super) fn committing_consumer(config: &mut Node, findings: &mut Findings) {
    client(ClientKind::Consumer, config, findings);

    let is = |name, value| config.child(name).and_then(Node::text).is_some_and(|text| text == value);
    if is(STORE, "true") && !is("enable.auto.commit", "false") {
        findings.not_obeyed.insert(STORE.to_owned());
    }
    if let Content::Table(entries) = &mut config.content {
        findings.ignored.extend(entries.extract_if(.., |entry| entry.key == STORE).map(|entry| entry.key));
    }
}

/// Rewrites the configs of brokers or of a topic. They are validated later.
pub(super) fn server(scope: ConfigScope, config: &mut Node, findings: &mut Findings) {
    let mut by_name = SortedMap::new();
    for (entry, value) in take_entries(config, findings) {
        let name = server_name(&entry.key);
        let value = match scope.implemented().iter().find(|def| def.name == name).map(|def| def.kind) {
            Some(ConfigKind::OneOf(words) | ConfigKind::ListOf(words) | ConfigKind::SubsetOf(words)) => {
                in_kafkas_case(&value, words)
            }
            _ => plain_value(&name, &value),
        };
        if by_name.insert(name.clone(), rewritten(&entry, &name, &value)).is_some() {
            findings.problems.push((entry.at, format!("config {name} is set twice; remove one of them")));
        }
    }
    config.content = Content::Table(by_name.into_values().collect());
}

/// Rewrites the configs of a service. They are validated later.
pub(super) fn service(names: ConfigNames, config: &mut Node, findings: &mut Findings) {
    let mut by_name = SortedMap::new();
    for (entry, value) in take_entries(config, findings) {
        let name = (names.standard)(&entry.key);
        if by_name.insert(name.clone(), rewritten(&entry, &name, &plain_value(&name, &value))).is_some() {
            findings.problems.push((entry.at, format!("config {name} is set twice; remove one of them")));
        }
    }
    config.content = Content::Table(by_name.into_values().collect());
}

/// Converts spellings such as `KAFKA_MIN_INSYNC_REPLICAS`. A name with dots keeps its underscores, which may be
/// part of a listener's name.
fn server_name(written: &str) -> String {
    let name = written.trim().to_ascii_lowercase();
    if name.contains('.') {
        return name;
    }
    name.trim_start_matches("kafka_").trim_start_matches("cfg_").replace(['_', '-'], ".")
}

fn in_kafkas_case(list: &str, words: &[&str]) -> String {
    let items = list.split(',').map(|item| match words.iter().find(|word| folded(word) == folded(item)) {
        Some(word) => item.replace(item.trim(), word),
        None => item.to_owned(),
    });
    items.collect::<Vec<_>>().join(",")
}

/// Rewrites one client's quotas.
pub(super) fn quotas(client: &mut Node) {
    let Content::Table(quotas) = &mut client.content else { return };
    for quota in quotas.iter_mut().filter(|quota| !quota.rejected) {
        if let Some(value) = quota.text() {
            let name = quota.key.to_ascii_lowercase().replace(['.', '-'], "_");
            *quota = rewritten(quota, &name, &plain_value(&name, &value));
        }
    }
}

/// Moves a consumer's `group.id` to its workload's `group`, unless that names another group.
pub(super) fn lift_group_id(workload: &mut Vec<Node>) {
    let group = workload.iter().find(|entry| entry.key == "group").map(Node::text);
    let agrees = |id: &Node| id.key == "group.id" && group.as_ref().is_none_or(|group| *group == id.text());
    let id = workload.iter_mut().find_map(|entry| match &mut entry.content {
        Content::Table(config) => config.iter().position(agrees).map(|index| config.remove(index)),
        Content::Scalar(_) | Content::List(_) => None,
    });
    workload.extend(id.filter(|_| group.is_none()).map(|id| Node::new("group", id.at, id.content)));
}
