//! Adds the names that an editor can suggest: Kafka's configs, its bugs, and the checkers.
//!
//! They are only suggestions. Which of them exist depends on the version of Kafka, and `trial check` decides that.

use schemars::Schema;
use schemars::transform::transform_subschemas;
use serde_json::{Map, Value, json};
use trial_metadata::config::{ConfigDef, TOPIC_CONFIGS, broker_configs};
use trial_node::KafkaFault;
use trial_runner::built_in;

use crate::part;

pub(crate) fn suggest(schema: &mut Schema) {
    open_configs(schema);
    part(schema, "/definitions/Cluster/properties/config")["properties"] = configs(broker_configs());
    part(schema, "/definitions/Topic/properties/config")["properties"] = configs(TOPIC_CONFIGS);

    let bugs = Value::from_iter(KafkaFault::ALL.iter().map(|bug| bug.name()));
    let checkers = Value::from_iter(built_in::services().properties().iter().map(|checker| checker.name()));
    for (pointer, names) in [
        ("Cluster/properties/fix_bugs/items", bugs.clone()),
        ("Expect/properties/shows/items", bugs),
        ("Expect/properties/violations/items", checkers),
        ("Terms", json!(["exactly-once", "at-least-once", "at-most-once"])),
        ("Survive", json!(["broker", "2 brokers", "zone", "none"])),
    ] {
        part(schema, &format!("/definitions/{pointer}"))["examples"] = names;
    }
}

/// A table of configs may have names without quotes, of which TOML makes tables, or be the text of a properties file.
fn open_configs(schema: &mut Schema) {
    if schema.pointer("/additionalProperties/$ref").is_some_and(|values| values == "#/definitions/Value") {
        // Tombi takes a table without this keyword as closed.
        schema.insert("additionalProperties".to_owned(), true.into());
        schema.insert("type".to_owned(), json!(["object", "string"]));
        schema.insert("title".to_owned(), "configs".into());
    }
    transform_subschemas(&mut open_configs, schema);
}

fn configs(table: &[ConfigDef]) -> Value {
    let described = table.iter().map(|config| {
        (config.name.to_owned(), json!({ "description": config.doc, "default": config.default }))
    });
    Map::from_iter(described).into()
}
