//! Gives the entries of a table their documented names and forms.

use toml::Value;
use trial_client::properties::ClientKind;
use trial_metadata::config::ConfigScope;
use trial_text::{dashed, folded};

use super::configs;
use super::findings::Findings;
use super::tree::{Content, Node};
use crate::text::{explain, meant_name};

/// Documented names, and other words that people use for them.
const SYNONYMS: &[(&str, &str)] = &[
    ("about", "description"),
    ("add_partitions", "create_partitions"),
    ("bootstrap", "bootstrap_servers"),
    ("clients", "instances producers consumers workers"),
    ("config", "properties settings"),
    ("consume", "consumer"),
    ("consumer", "consumer_config"),
    ("elect_unclean", "unclean_election"),
    ("for", "duration"),
    ("group", "group_id"),
    ("instances", "clients servers"),
    ("key_skew", "skew"),
    ("nodes", "brokers"),
    ("processing_time", "processing"),
    ("produce", "producer"),
    ("producer", "producer_config"),
    ("replication_factor", "replicas"),
    ("schema", "value_schema schema_file reader_schema"),
    ("share", "worker queue share_consumer"),
    ("sql", "ksql text statements script"),
    ("start", "start_at"),
    ("stop", "stop_at end end_at until"),
    ("to", "to_offset"),
    ("value_bytes", "value_size record_size record_bytes message_size size"),
];

/// Finds the name that `written` stands for: in another case, in the singular or plural, or as a synonym.
pub(crate) fn spelled(written: &str, known: &[&'static str]) -> Option<&'static str> {
    trial_text::spelled(written, known, SYNONYMS)
}

/// Words the error as serde does, which cannot take a list of fields that is made at run time.
fn unknown_field(written: &str, known: &[&str]) -> String {
    let expected = match known {
        [] => "there are no fields".to_owned(),
        [only] => format!("expected `{only}`"),
        [one, other] => format!("expected `{one}` or `{other}`"),
        _ => format!("expected one of `{}`", known.join("`, `")),
    };
    format!("unknown field `{written}`, {expected}")
}

/// Rewrites the entries of the struct `table`, whose fields are `known`. A second call changes nothing.
pub(super) fn standardize(
    table: &str,
    known: &[&'static str],
    entries: &mut Vec<Node>,
    findings: &mut Findings,
) {
    super::migrate::table(table, known, entries, findings);

    let mut seen = Vec::new();
    for entry in entries.iter_mut().filter(|entry| !entry.rejected) {
        match spelled(&entry.key, known) {
            Some(name) if seen.contains(&name) => {
                findings.reject(entry, format!("{name} is set twice; remove one of them"))
            }
            Some(name) => {
                seen.push(name);
                entry.key = name.to_owned();
                standardize_value(table, entry, findings);
            }
            None => {
                findings.reject(entry, explain(&unknown_field(&entry.key, known)));
                // The field that was meant is not reported as missing too.
                entry.key = meant_name(&entry.key, known).unwrap_or_default().to_owned();
            }
        }
    }
    if known.contains(&"group") {
        configs::lift_group_id(entries);
    }
}

fn standardize_value(table: &str, entry: &mut Node, findings: &mut Findings) {
    match (table, entry.key.as_str()) {
        ("ProduceEntry" | "BankEntry", "config") | (_, "producer") => {
            configs::client(ClientKind::Producer, entry, findings)
        }
        (_, "consumer") => configs::committing_consumer(entry, findings),
        ("ConsumeEntry", "config") => configs::client(ClientKind::Consumer, entry, findings),
        ("ShareEntry", "config") => configs::client(ClientKind::ShareConsumer, entry, findings),
        ("ShareGroup", "config") => configs::server(ConfigScope::Group, entry, findings),
        ("Cluster" | "RollEntry", "config") | (_, "broker_config") => {
            configs::server(ConfigScope::Broker, entry, findings)
        }
        (_, "config") if let Some(names) = findings.reading.and_then(|service| service.configs) => {
            configs::service(names, entry, findings)
        }
        ("Topic", "config") => configs::server(ConfigScope::Topic, entry, findings),
        (_, "topic_config") => {
            entries(entry).for_each(|topic| configs::server(ConfigScope::Topic, topic, findings))
        }
        (_, "node_config") => {
            entries(entry).for_each(|node| configs::server(ConfigScope::Broker, node, findings))
        }
        (_, "client_quota") => entries(entry).for_each(configs::quotas),
        (_, "features" | "add_partitions" | "delete_records" | "reassign") => {
            configs::join_dotted_keys(entry)
        }
        (_, "failed_min") => entries(entry).for_each(|error| error.key = error_name(&error.key)),
        (_, "checkers" | "violations" | "reached" | "assignments" | "via" | "unregister_broker") => {
            dash_names(entry)
        }
        (_, "value_bytes") => join_range(entry),
        (_, "reset_offsets") => expand_resets(entry),
        _ => {}
    }
}

fn entries(table: &mut Node) -> std::slice::IterMut<'_, Node> {
    match &mut table.content {
        Content::Table(entries) => entries.iter_mut(),
        Content::Scalar(_) | Content::List(_) => Default::default(),
    }
}

fn dash_names(node: &mut Node) {
    match &mut node.content {
        Content::Scalar(Value::String(name)) => *name = dashed(name),
        Content::List(items) => items.iter_mut().for_each(dash_names),
        Content::Scalar(_) | Content::Table(_) => {}
    }
}

/// Returns the protocol's name for an error, which may be given as a Java exception.
fn error_name(written: &str) -> String {
    let stem = |name: &str| {
        folded(name.rsplit('.').next().unwrap_or(name)).replace("exception", "").replace("failed", "")
    };
    let name = match stem(written).as_str() {
        "recordtoolarge" => "MESSAGE_TOO_LARGE",
        "timeout" => "REQUEST_TIMED_OUT",
        wanted => trial_client::errors::names().find(|name| stem(name) == wanted).unwrap_or(written),
    };
    name.to_owned()
}

/// Turns `[100, 900]` and `{ min = 100, max = 900 }` into `"100..900"`.
fn join_range(node: &mut Node) {
    let ends = match (&node.content, node.children()) {
        (Content::List(_), [min, max]) => Some((min, max)),
        (_, [_, _]) => node.child("min").zip(node.child("max")),
        _ => None,
    };
    if let Some((min, max)) = ends.and_then(|(min, max)| min.text().zip(max.text())) {
        node.content = Content::Scalar(format!("{min}..{max}").into());
    }
}

/// Turns `{ billing = "earliest" }` into `[{ group = "billing", to = "earliest" }]`.
fn expand_resets(node: &mut Node) {
    let Content::Table(groups) = &node.content else { return };
    if groups.iter().any(|entry| spelled(&entry.key, &["group", "to", "shift_by", "by_duration"]).is_some()) {
        return;
    }
    let resets = groups.iter().map(|group| {
        let fields = vec![
            Node::of_text("group", group.at, &group.key),
            Node::new("to", group.at, group.content.clone()),
        ];
        Node::new(&node.key, group.at, Content::Table(fields))
    });
    node.content = Content::List(resets.collect());
}
