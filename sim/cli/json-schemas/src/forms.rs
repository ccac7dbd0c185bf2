//! Fits a derived schema to TOML, and to the short forms that the reader of scenarios takes.
//!
//! The reader also takes other spellings of a key. The schema has only the documented one, so that an editor offers one.

use schemars::Schema;
use schemars::transform::transform_subschemas;
use serde_json::{Value, json};

use crate::part;

/// Removes `null`, which TOML lacks, and the defaults that are empty or that a table's own keys state.
pub(crate) fn for_toml(schema: &mut Schema) {
    if let Some(Value::Array(types)) = schema.get_mut("type") {
        types.retain(|name| name != "null");
        if let [only] = &types.clone()[..] {
            schema.insert("type".to_owned(), only.clone());
        }
    }

    if let Some(Value::Array(choices)) = schema.get("anyOf").cloned()
        && let [Value::Object(some), none] = &choices[..]
        && none["type"] == "null"
    {
        schema.remove("anyOf");
        for (keyword, value) in some {
            schema.ensure_object().entry(keyword).or_insert(value.clone());
        }
    }

    if schema
        .get("default")
        .is_some_and(|default| default.is_object() || [json!(null), json!(""), json!([])].contains(default))
    {
        schema.remove("default");
    }
    transform_subschemas(&mut for_toml, schema);
}

pub(crate) fn add_short_forms(schema: &mut Schema) {
    one_item_for_a_list(schema);

    let cluster = json!({ "$ref": "#/definitions/Cluster" });
    let clusters = part(schema, "/properties/cluster");
    *clusters = json!({ "description": clusters["description"], "anyOf": [cluster, { "type": "array", "items": cluster }] });

    part(schema, "/definitions/Cluster/properties")["region"] =
        json!({ "type": "string", "description": "Short for `regions` with one region." });
    part(schema, "/definitions/CheckerSelection")["type"] = json!(["string", "array"]);

    // The reader takes a number for text, which people write for these.
    part(schema, "/definitions/AppEntry/properties/env/additionalProperties")["type"] =
        json!(["string", "number", "boolean"]);
    let kinds = part(schema, "/definitions/Workload/oneOf").as_array_mut().expect("the kinds are a list");
    for rate in kinds.iter_mut().filter_map(|kind| kind.pointer_mut("/properties/rate")) {
        rate["type"] = json!(["string", "number"]);
    }

    // These take any value, and Tombi takes a table without this keyword as closed.
    for key in ["Field/properties/value", "LiteralRow/properties/key", "LiteralRow/properties/value"] {
        part(schema, &format!("/definitions/{key}"))["additionalProperties"] = json!(true);
    }

    // A string stands for the main key of these tables, and the reader fills in the `text` of a `path`.
    for table in ["AppInput", "NamedFile", "UserSchema"] {
        let table = part(schema, &format!("/definitions/{table}"));
        table["type"] = json!(["string", "object"]);
        table["required"].as_array_mut().expect("the main key is required").retain(|key| key != "text");
    }
}

fn one_item_for_a_list(schema: &mut Schema) {
    transform_subschemas(&mut one_item_for_a_list, schema);

    let Some(Value::Object(keys)) = schema.get_mut("properties") else { return };
    for list in keys.values_mut().filter(|key| key["type"] == "array" && key["items"].is_object()) {
        let list = list.as_object_mut().expect("it has a type");
        let item = list.remove("items");
        list.remove("type");
        list.insert("anyOf".to_owned(), json!([{ "type": "array", "items": item }, item]));
    }
}
