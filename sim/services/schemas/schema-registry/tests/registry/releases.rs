//! The differences between the releases. Each pair of results is that of 7.9, and then that of 8.3.

use super::*;

fn in_each(test: impl Fn(&mut Registry) -> Value) -> Value {
    Release::ALL.map(|release| test(&mut Registry::of(release))).into_iter().collect()
}

/// Returns a body whose schema is written with single quotes.
fn body(schema_type: &str, text: &str) -> Value {
    json!({ "schemaType": schema_type, "schema": text.replace('\'', "\"") })
}

fn record(fields: &str) -> Value {
    body("AVRO", &format!("{{'type':'record','name':'R','fields':[{fields}]}}"))
}

#[test]
fn guids_and_longer_answers_came_with_8() {
    let keys = |line: &str| {
        in_each(|registry| {
            registry.register("a", order("x"));
            let mut answer = registry.send(line, order("x"));
            answer.sort_all_objects();
            Vec::from_iter(answer.as_object().unwrap().keys().cloned()).join(" ").into()
        })
    };
    assert_eq!(keys("POST /subjects/b/versions"), json!(["id", "guid id schema schemaType subject version"]));
    assert_eq!(keys("GET /schemas/ids/1"), json!(["schema", "guid schema schemaType"]));
    assert_eq!(in_each(|it| it.ask("GET /schemas/guids/00")["error_code"].take()), json!([404, 40403]));
    assert_eq!(in_each(|it| it.ask("GET /v1/metadata/version")["version"].take()), json!(["7.9.9", "8.3.1"]));
}

#[test]
fn each_release_has_the_checks_of_its_avro() {
    let inner = "{'type':'record','name':'I','fields':[{'name':'n','type':['null','int']}]}";
    let other = inner.replace("int", "long");
    for (query, fields, expected) in [
        ("", "{'name':'a','type':'string','default':null}".to_owned(), [1, 42201]),
        ("?normalize=true", "{'name':'a','type':'string','default':null}".to_owned(), [42201, 42201]),
        ("?normalize=true", "{'name':'a','type':['string','null'],'default':null}".to_owned(), [42201, 1]),
        ("", "{'name':'größe','type':'int'}".to_owned(), [1, 42201]),
        ("", "{'name':'a-b','type':'int'}".to_owned(), [42201, 42201]),
        ("", "{'name':'a','type':{'type':'fixed','name':'my-db.F','size':1}}".to_owned(), [1, 42201]),
        (
            "",
            "{'name':'a','type':{'type':'fixed','name':'F','aliases':['a-b'],'size':1}}".to_owned(),
            [42201, 42201],
        ),
        ("", format!("{{'name':'a','type':'I'}},{{'name':'b','type':{inner}}}"), [42201, 1]),
        ("", format!("{{'name':'a','type':{inner}}},{{'name':'b','type':{inner}}}"), [42201, 1]),
        ("", format!("{{'name':'a','type':{inner}}},{{'name':'b','type':{other}}}"), [42201, 42201]),
    ] {
        let results = in_each(|registry| {
            let response = registry.send(&format!("POST /subjects/a/versions{query}"), record(&fields));
            response.get("error_code").unwrap_or(&response["id"]).clone()
        });
        assert_eq!(results, json!(expected), "{query} {fields}");
    }
}

#[test]
fn a_schema_that_only_7_9_accepts_stays_usable_after_an_upgrade() {
    let lax = record("{'name':'größe','type':'string','default':null}");
    let mut registry = Registry::of(Release::V7_9);
    assert_eq!(registry.register("a", lax.clone()), 1);

    registry.state = registry.state.following(Release::V8_3);
    assert_eq!(registry.register("a", lax.clone()), 1);
    assert_eq!(registry.register("a", record("")), 2);
    assert_eq!(registry.register("b", lax.clone()), 42201);

    registry.send("PUT /config/b", json!({ "validateNewSchemas": false }));
    assert_eq!(registry.register("b", lax), 1);
}

#[test]
fn an_unchecked_default_that_contains_itself_does_not_block_its_subject() {
    let mut registry = Registry::of(Release::V7_9);
    assert_eq!(registry.register("a", record("{'name':'next','type':['null','R'],'default':{}}")), 1);
    assert_eq!(registry.register("a", record("")), 2);
}

#[test]
fn json_schema_has_more_keywords_and_a_lenient_policy_in_8() {
    let modern = "'$schema':'https://json-schema.org/draft/2020-12/schema'";
    let a = "'properties':{'a':{'type':'string'}}";
    for (policy, old, new, expected) in [
        ("STRICT", String::new(), ",'unevaluatedProperties':false".to_owned(), [2, 40901]),
        (
            "STRICT",
            format!(",{a},'unevaluatedProperties':false"),
            ",'unevaluatedProperties':false".to_owned(),
            [2, 40901],
        ),
        ("STRICT", ",'contains':{}".to_owned(), ",'contains':{},'maxContains':2".to_owned(), [2, 40901]),
        ("STRICT", String::new(), format!(",{a}"), [40901, 40901]),
        ("LENIENT", String::new(), format!(",{a}"), [40901, 2]),
        ("LENIENT", format!(",{a}"), ",'additionalProperties':false".to_owned(), [40901, 2]),
        ("LENIENT", String::new(), format!(",{a},'required':['a']"), [40901, 40901]),
        ("LENIENT", format!(",{a}"), format!(",{}", a.replace("string", "number")), [40901, 40901]),
    ] {
        let results = in_each(|registry| {
            let object = |rest| body("JSON", &format!("{{{modern},'type':'object'{rest}}}"));
            registry.send("PUT /config", json!({ "compatibilityPolicy": policy }));
            registry.register("a", object(&old));
            registry.register("a", object(&new))
        });
        assert_eq!(results, json!(expected), "{policy}: {old} to {new}");
    }
}

#[test]
fn a_soft_deleted_version_protects_its_references_in_8() {
    let after = |step: fn(&mut Registry) -> Value| {
        in_each(|registry| {
            registry.register("orders", order("x"));
            registry.register("invoices", invoice("orders", 1));
            registry.ask("DELETE /subjects/invoices");
            registry.ask("DELETE /subjects/orders");
            step(registry)
        })
    };
    assert_eq!(
        after(|it| it.ask("GET /subjects/orders/versions/1/referencedby?deleted=true")),
        json!([[], [2]])
    );

    let deleted = after(|it| it.ask("DELETE /subjects/orders?permanent=true"));
    assert_eq!((&deleted[0], &deleted[1]["error_code"]), (&json!([1]), &json!(42206)));

    let versions = after(|registry| {
        registry.register("orders", order("x"));
        registry.ask("GET /subjects/orders/versions?deleted=true&deletedAsNegative=true")
    });
    assert_eq!(versions, json!([[2], [-1, 2]]));
}

#[test]
fn a_subject_that_refers_to_itself_can_be_deleted_in_8() {
    let deleted = in_each(|registry| {
        registry.send("PUT /config", json!({ "compatibility": "NONE" }));
        registry.register("a", order("x"));
        registry.register("a", invoice("a", 1));
        registry.ask("DELETE /subjects/a")
    });
    assert_eq!((&deleted[0]["error_code"], &deleted[1]), (&json!(42206), &json!([1, 2])));
}

#[test]
fn a_version_is_deleted_for_good_before_the_one_that_it_refers_to() {
    let mut registry = Registry::of(Release::V8_3);
    registry.send("PUT /config", json!({ "compatibility": "NONE" }));
    registry.register("a", order("x"));
    registry.register("a", invoice("a", 1));
    registry.ask("DELETE /subjects/a");

    let outcome = api::decide(&registry.state, &request("DELETE /subjects/a?permanent=true", Value::Null));
    _ = registry.state.replay(outcome.records[0].clone());
    assert_eq!(registry.ask("GET /subjects/a/versions?deleted=true"), json!([1]));
}

#[test]
fn read_only_overrides_the_modes_of_subjects_only_in_7_9() {
    let results = in_each(|registry| {
        registry.send("PUT /mode/a", json!({ "mode": "READWRITE" }));
        registry.send("PUT /mode", json!({ "mode": "READONLY_OVERRIDE" }));
        json!([registry.register("a", order("x")), registry.register("b", order("x"))])
    });
    assert_eq!(results, json!([[42205, 42205], [1, 42205]]));
}

#[test]
fn an_empty_context_can_be_deleted_in_8() {
    let results = in_each(|registry| {
        registry.register(":.test:a", order("x"));
        let refusal = registry.ask("DELETE /contexts/.test")["error_code"].take();
        registry.ask("DELETE /subjects/:.test:a");
        registry.ask("DELETE /subjects/:.test:a?permanent=true");

        let status = registry.respond(&request("DELETE /contexts/.test", Value::Null)).status;
        json!([refusal, status.as_u16(), registry.ask("GET /contexts?contextPrefix=.t")])
    });
    assert_eq!(results, json!([[404, 404, [".test"]], [42211, 204, []]]));
}
