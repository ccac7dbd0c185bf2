//! Soft and hard deletion.

use super::*;

#[test]
fn a_version_is_deleted_softly_first_and_keeps_its_id_until_then() {
    let mut registry = Registry::new();
    registry.register("a", order("x"));
    registry.register("a", order("x y?"));

    assert_eq!(registry.ask("DELETE /subjects/a/versions/2?permanent=true")["error_code"], 40407);
    assert_eq!(registry.ask("DELETE /subjects/a/versions/2"), 2);
    assert_eq!(registry.ask("DELETE /subjects/a/versions/2")["error_code"], 40406);
    assert_eq!(registry.ask("GET /subjects/a/versions"), json!([1]));
    assert_eq!(registry.ask("GET /subjects/a/versions?deleted=true"), json!([1, 2]));
    assert_eq!(registry.ask("GET /subjects/a/versions?deletedOnly=true"), json!([2]));
    assert_eq!(registry.ask("GET /schemas/ids/2")["schema"], order("x y?")["schema"]);

    assert_eq!(registry.ask("DELETE /subjects/a/versions/2?permanent=true"), 2);
    assert_eq!(registry.ask("GET /schemas/ids/2")["error_code"], 40403);
    assert_eq!(registry.register("a", order("x y?")), 3, "an id is not used again");
}

#[test]
fn a_soft_deleted_subject_keeps_its_config_and_goes_on_counting_versions() {
    let mut registry = Registry::new();
    registry.register("a", order("x"));
    registry.send("PUT /config/a", json!({ "compatibility": "FULL" }));

    assert_eq!(registry.ask("DELETE /subjects/a?permanent=true")["error_code"], 40405);
    assert_eq!(registry.ask("DELETE /subjects/a"), json!([1]));
    assert_eq!(registry.ask("DELETE /subjects/a")["error_code"], 40404);
    assert_eq!(registry.ask("GET /subjects"), json!([]));
    assert_eq!(registry.ask("GET /subjects?deleted=true"), json!(["a"]));
    assert_eq!(registry.ask("GET /config/a")["compatibilityLevel"], "FULL");

    assert_eq!(registry.register("a", order("x")), 1);
    assert_eq!(registry.ask("GET /subjects/a/versions?deleted=true"), json!([2]));

    registry.ask("DELETE /subjects/a");
    assert_eq!(registry.ask("DELETE /subjects/a?permanent=true"), json!([2]));
    assert_eq!(registry.ask("DELETE /subjects/a")["error_code"], 40401);
    assert_eq!(registry.ask("GET /config/a")["error_code"], 40408);
}

#[test]
fn settings_go_only_when_the_last_version_is_gone_for_good() {
    let mut registry = Registry::new();
    registry.register("a", order("x"));
    registry.register("a", order("x y?"));
    registry.send("PUT /mode/a", json!({ "mode": "READWRITE" }));

    for deletion in ["1", "latest", "1?permanent=true"] {
        registry.ask(&format!("DELETE /subjects/a/versions/{deletion}"));
        assert_eq!(registry.ask("GET /mode/a")["mode"], "READWRITE", "{deletion}");
    }
    assert_eq!(registry.ask("DELETE /subjects/a/versions/latest?permanent=true")["error_code"], 40402);
    assert_eq!(registry.ask("DELETE /subjects/a/versions/2?permanent=true"), 2);
    assert_eq!(registry.ask("GET /mode/a")["error_code"], 40409);
}

#[test]
fn an_id_stays_known_at_each_step_while_its_schema_comes_back() {
    let mut registry = Registry::new();
    registry.register("a", order("x"));
    registry.ask("DELETE /subjects/a");

    let records = api::decide(&registry.state, &request("POST /subjects/a/versions", order("x"))).records;
    assert_eq!(records.len(), 2);
    for record in records {
        registry.state.replay(record);
        assert_eq!(registry.ask("GET /schemas/ids/1")["schema"], order("x")["schema"]);
    }
}

#[test]
fn a_version_stays_while_another_refers_to_it() {
    let mut registry = Registry::new();
    registry.register("orders", order("x"));
    registry.register("invoices", invoice("orders", 1));
    assert_eq!(registry.ask("DELETE /subjects/orders")["error_code"], 42206);
    assert_eq!(registry.ask("DELETE /subjects/orders/versions/1")["error_code"], 42206);

    registry.ask("DELETE /subjects/invoices");
    assert_eq!(registry.ask("DELETE /subjects/orders"), json!([1]));
    assert_eq!(registry.register("invoices", invoice("orders", 1)), 42201);
}
