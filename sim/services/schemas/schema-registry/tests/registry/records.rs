//! The records of `_schemas`.

use super::*;

#[test]
fn keys_and_values_have_confluents_fields() {
    let mut registry = Registry::new();
    registry.register(":.c:a", json!({ "schema": "\"int\"" }));
    registry.send("PUT /config", json!({ "compatibility": "FULL" }));
    registry.send("PUT /mode/:.c:a", json!({ "mode": "READWRITE" }));
    registry.ask("DELETE /subjects/:.c:a");
    registry.ask("DELETE /subjects/:.c:a?permanent=true");

    let lines =
        registry.topic.iter().map(|(key, value)| format!("{key} {}", value.as_deref().unwrap_or("-")));
    assert_eq!(
        Vec::from_iter(lines),
        [
            r#"{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0} {"tenant":"default","context":".c"}"#,
            r#"{"keytype":"SCHEMA","subject":":.c:a","version":1,"magic":1} {"subject":":.c:a","version":1,"id":1,"schemaType":"AVRO","schema":"\"int\"","deleted":false}"#,
            r#"{"keytype":"CONFIG","magic":0} {"compatibilityLevel":"FULL"}"#,
            r#"{"keytype":"MODE","subject":":.c:a","magic":0} {"subject":":.c:a","mode":"READWRITE"}"#,
            r#"{"keytype":"DELETE_SUBJECT","subject":":.c:a","magic":0} {"subject":":.c:a","version":1}"#,
            r#"{"keytype":"SCHEMA","subject":":.c:a","version":1,"magic":1} -"#,
            r#"{"keytype":"MODE","subject":":.c:a","magic":0} -"#,
        ]
    );
    assert_eq!(Record::Noop.encode(), (r#"{"keytype":"NOOP","magic":0}"#.to_owned(), None));
}

#[test]
fn older_forms_are_read_and_strange_records_are_skipped() {
    let mut registry = Registry::new();
    registry
        .append(r#"{"subject":null,"magic":0,"keytype":"CONFIG"}"#, Some(r#"{"compatibilityLevel":"NONE"}"#));
    let key = r#"{"subject":"a","version":3,"magic":0,"keytype":"SCHEMA"}"#;
    registry.append(key, Some(r#"{"subject":"a","version":3,"id":21,"schema":"\"int\""}"#));
    registry.append(key, Some("{"));
    registry.append(r#"{"keytype":"ASSOCIATION","magic":0}"#, Some("{}"));

    assert_eq!(registry.register("a", json!({ "schema": "\"string\"" })), 22);
    assert_eq!(registry.ask("GET /subjects/a/versions"), json!([3, 4]));
}

#[test]
fn a_second_schema_with_one_id_is_dropped_and_undone() {
    let mut registry = Registry::new();
    registry.register("a", order("x"));
    let before = registry.state.clone();

    let (key, value) = registry.topic[0].clone();
    let undoing = registry.append(&key, Some(&with(order("y"), "id", 1).to_string()));
    assert_eq!(registry.state, before);
    assert_eq!(undoing.unwrap().encode(), (key, value));
}
