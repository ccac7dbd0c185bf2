//! Ids, versions, lookups, references and contexts.

use super::*;

#[test]
fn equal_schemas_share_an_id_and_a_second_registration_writes_nothing() {
    let mut registry = Registry::new();
    assert_eq!(registry.register("a", order("x")), 1);
    assert_eq!(registry.register("a", order("x y?")), 2);
    assert_eq!(registry.register("b", order("x y?")), 2);

    let spaced = order("x")["schema"].as_str().unwrap().replace(',', " ,\n");
    assert_eq!(
        registry.register("a", json!({ "schema": spaced, "schemaType": null, "references": null, "id": -1 })),
        1
    );
    assert_eq!(registry.topic.len(), 3);

    assert_eq!(registry.ask("GET /subjects/"), json!(["a", "b"]));
    assert_eq!(registry.ask("GET /subjects?offset=1&limit=1"), json!(["b"]));
    assert_eq!(registry.ask("GET /subjects/a/versions"), json!([1, 2]));
    assert_eq!(registry.ask("GET /subjects/a/versions/latest")["id"], 2);
    assert_eq!(registry.ask("GET /subjects/a/versions/1/schema")["name"], "Order");
    assert_eq!(registry.ask("GET /schemas/ids/1")["schema"], order("x")["schema"]);
    assert_eq!(registry.ask("GET /schemas/ids/2/subjects"), json!(["a", "b"]));
    assert_eq!(registry.ask("GET /schemas/ids/2/versions")[0], json!({ "subject": "a", "version": 2 }));
    assert_eq!(registry.ask("GET /schemas?latestOnly=true").as_array().unwrap().len(), 2);
    assert_eq!(registry.send("POST /subjects/b", order("x y?"))["version"], 1);
}

#[test]
fn a_follower_answers_all_but_new_writes() {
    let mut registry = Registry::new();
    registry.register("a", order("x"));

    let is_answered = |line, body| api::answer(&registry.state, &request(line, body)).is_some();
    assert!(is_answered("POST /subjects/a/versions", order("x")));
    assert!(is_answered("POST /subjects/a", order("y")));
    assert!(!is_answered("POST /subjects/b/versions", order("x")));
    assert!(!is_answered("DELETE /subjects/a", Value::Null));
}

#[test]
fn each_mistake_has_its_code() {
    let mut registry = Registry::new();
    registry.register("a", order("x"));

    for (line, body, code) in [
        ("GET /nothing", Value::Null, 404),
        ("PUT /subjects", Value::Null, 405),
        ("GET /subjects/b/versions", Value::Null, 40401),
        ("GET /subjects/b/versions/1", Value::Null, 40401),
        ("GET /subjects/a/versions/2", Value::Null, 40402),
        ("GET /subjects/a/versions/0", Value::Null, 42202),
        ("GET /schemas/ids/2", Value::Null, 40403),
        ("GET /schemas/guids/zz", Value::Null, 40403),
        ("POST /subjects/a", order("y"), 40403),
        ("POST /subjects/b", order("x"), 40401),
        ("POST /subjects/a/versions", json!({ "schema": "{" }), 42201),
        ("POST /subjects/b/versions", json!({}), 42201),
        ("POST /subjects/a", json!({}), 40403),
        ("POST /subjects/a/versions", with(order("x"), "schemaType", "YAML"), 42201),
        ("POST /subjects/a/versions", with(order("x"), "schemaType", "avro"), 42201),
        ("POST /compatibility/subjects/a/versions", with(order("x"), "schemaType", "json"), 42201),
        ("GET /schemas/ids/abc/versions", Value::Null, 404),
        ("POST /subjects/__GLOBAL/versions", order("x"), 42208),
        ("POST /subjects/:.__GLOBAL:a/versions", order("x"), 42208),
        ("PUT /config/__EMPTY", json!({ "compatibility": "FULL" }), 42208),
        ("PUT /config", json!({ "compatibility": "full-transitive" }), 42203),
        ("PUT /mode", json!({}), 42204),
        ("POST /subjects/a/versions", json!({ "schema": 1 }), 422),
        ("POST /subjects/a/versions", with(order("x y?"), "version", 7), 42201),
        ("POST /subjects/a/versions", with(order("x y?"), "id", 7), 42205),
        ("POST /subjects/b/versions", invoice("a", 2), 42201),
        ("POST /subjects/a%0A/versions", order("x"), 42208),
        ("PUT /config", json!({ "compatibility": "sideways" }), 42203),
        ("PUT /config", json!({ "compatibilityGroup": "major" }), 42205),
        ("PUT /mode", json!({ "mode": "off" }), 42204),
    ] {
        assert_eq!(registry.send(line, body.clone())["error_code"], code, "{line} {body}");
    }
    assert_eq!(registry.topic.len(), 1);
}

#[test]
fn a_reference_to_the_latest_version_is_pinned() {
    let mut registry = Registry::new();
    registry.register("orders%2Fv1", order("x"));
    assert_eq!(registry.register("invoices", invoice("orders/v1", -1)), 2);

    assert_eq!(registry.ask("GET /schemas/ids/2")["references"], invoice("orders/v1", 1)["references"]);
    assert_eq!(registry.ask("GET /subjects/orders%2Fv1/versions/1/referencedby"), json!([2]));
}

#[test]
fn an_avro_schema_is_found_with_its_references_written_out() {
    let mut registry = Registry::new();
    registry.register("orders", order("x"));
    registry.register("invoices", invoice("orders", 1));
    let inlined = |fields| {
        let text = invoice("orders", 1)["schema"].as_str().unwrap().to_owned();
        json!({ "schema": text.replace(r#""Order""#, order(fields)["schema"].as_str().unwrap()) })
    };

    assert_eq!(registry.send("POST /subjects/invoices", inlined("x"))["id"], 2);
    assert_eq!(registry.send("POST /subjects/invoices", inlined("x y?"))["error_code"], 40403);
    assert_eq!(registry.register("invoices", inlined("x")), 2);
    assert_eq!(registry.register("invoices", inlined("x y?")), 3);
}

#[test]
fn a_circle_of_references_is_refused() {
    let mut registry = Registry::new();
    for (subject, id, other) in [("a", 1, "b"), ("b", 2, "a")] {
        let key = json!({ "keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1 });
        registry.append(&key.to_string(), Some(&with(invoice(other, 1), "id", id).to_string()));
    }

    let response = registry.send("POST /subjects/c/versions", invoice("a", 1));
    assert_eq!(response["error_code"], 42201);
    assert!(response["message"].as_str().unwrap().contains("circle"), "{response}");
}

#[test]
fn each_context_counts_its_own_ids() {
    let mut registry = Registry::new();
    assert_eq!(registry.register("a", order("x")), 1);
    assert_eq!(registry.register(":.test:b", order("y")), 1);
    assert_eq!(registry.send("POST /contexts/.test/subjects/c/versions", invoice("b", 1))["id"], 2);

    assert_eq!(registry.ask("GET /contexts"), json!([".", ".test"]));
    assert_eq!(registry.ask("GET /subjects"), json!(["a", ":.test:b", ":.test:c"]));
    assert_eq!(registry.ask("GET /subjects?subjectPrefix=:.:"), json!(["a"]));
    assert_eq!(registry.ask("GET /contexts/test/subjects"), json!([":.test:b", ":.test:c"]));
    for (query, fields) in
        [("", "x"), ("?subject=:.test:", "y"), ("?subject=b", "y"), ("?subject=unknown", "x")]
    {
        assert_eq!(
            registry.ask(&format!("GET /schemas/ids/1{query}"))["schema"],
            order(fields)["schema"],
            "{query}"
        );
    }
}

#[test]
fn normalized_schemas_ignore_the_order_of_properties() {
    let mut registry = Registry::new();
    let first = json!({ "schema": r#"{"type":"string","a":1,"b":2}"# });
    let second = json!({ "schema": r#"{"type":"string","b":2,"a":1}"# });
    assert_eq!(registry.register("a", first), 1);

    assert_eq!(registry.send("POST /subjects/a", second.clone())["error_code"], 40403);
    assert_eq!(registry.send("POST /subjects/a?normalize=true", second.clone())["id"], 1);
    registry.send("PUT /config", json!({ "normalize": true }));
    assert_eq!(registry.register("a", second), 1);
}

#[test]
fn a_schema_is_found_by_its_guid_and_its_metadata() {
    let mut registry = Registry::new();
    // The MD5 sum of `"string"` with its quotes.
    let guid = "095d71cf-1255-6b9d-5e33-0ad575b3df5d";
    assert_eq!(registry.send("POST /subjects/s/versions", json!({ "schema": "\"string\"" }))["guid"], guid);
    assert_eq!(registry.ask(&format!("GET /schemas/guids/{guid}"))["schema"], "\"string\"");

    registry.register("a", with(order("x"), "metadata", json!({ "properties": { "major": "1" } })));
    registry.register("a", order("x y?"));
    registry.register("a", with(order("x y?"), "metadata", json!({ "properties": { "major": "2" } })));
    assert_eq!(registry.ask("GET /subjects/a/metadata?key=major&value=1")["version"], 2);

    registry.register("a", json!({ "metadata": { "properties": { "major": "3" } } }));
    assert_eq!(registry.ask("GET /subjects/a/metadata?key=major&value=3")["schema"], order("x y?")["schema"]);
}
