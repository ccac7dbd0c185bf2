//! Configs and modes.

use super::*;

#[test]
fn a_subject_inherits_from_its_context_or_the_registry() {
    let mut registry = Registry::new();
    assert_eq!(
        registry.send("PUT /config", json!({ "compatibility": "full" })),
        json!({ "compatibility": "FULL" })
    );
    registry.send("PUT /config/:.test:", json!({ "compatibility": "NONE" }));
    registry.send("PUT /config/own", json!({ "compatibility": "FORWARD" }));
    registry.send("PUT /config/own", json!({ "normalize": true }));

    for (subject, level) in
        [("own", "FORWARD"), ("a", "FULL"), (":.test:a", "NONE"), (":.other:a", "BACKWARD")]
    {
        let config = registry.ask(&format!("GET /config/{subject}?defaultToGlobal=true"));
        assert_eq!(config["compatibilityLevel"], level, "{subject}");
    }
    assert_eq!(registry.ask("GET /config/a")["error_code"], 40408);
    assert_eq!(registry.ask("DELETE /config/a")["error_code"], 40401);
    assert_eq!(registry.ask("DELETE /config"), json!({ "compatibilityLevel": "FULL" }));
    assert_eq!(registry.ask("GET /config"), json!({ "compatibilityLevel": "BACKWARD" }));
}

#[test]
fn an_alias_stands_for_another_subject() {
    let mut registry = Registry::new();
    registry.send("PUT /config/old", json!({ "alias": "new" }));
    registry.register("old", order("x"));
    assert_eq!(registry.ask("GET /subjects"), json!(["new"]));
}

#[test]
fn read_only_refuses_changes_unless_a_subject_has_its_own_mode() {
    let mut registry = Registry::new();
    registry.register("a", order("x"));
    registry.send("PUT /mode", json!({ "mode": "READONLY" }));
    registry.send("PUT /mode/b", json!({ "mode": "READWRITE" }));

    assert_eq!(registry.register("a", order("x")), 1);
    assert_eq!(registry.register("a", order("x y?")), 42205);
    assert_eq!(registry.ask("DELETE /subjects/a")["error_code"], 42205);
    assert_eq!(registry.ask("GET /mode/a")["error_code"], 40409);
    assert_eq!(registry.register("b", order("y")), 2);
}

#[test]
fn an_update_is_answered_with_the_whole_config_and_null_removes_a_field() {
    let mut registry = Registry::new();
    registry.send("PUT /config/a", json!({ "compatibility": "FULL", "alias": "b" }));
    assert_eq!(
        registry.send("PUT /config/a", json!({ "normalize": true, "alias": null })),
        json!({ "normalize": true, "compatibility": "FULL" })
    );

    registry.send("PUT /mode/a", json!({ "mode": "readonly" }));
    registry.send("PUT /mode/a", json!({ "mode": null }));
    assert_eq!(registry.ask("GET /mode/a")["error_code"], 40409);
}

#[test]
fn the_global_context_applies_where_nothing_else_is_set() {
    let mut registry = Registry::new();
    assert_eq!(registry.ask("GET /config/:.__GLOBAL:")["compatibilityLevel"], "BACKWARD");
    registry.send("PUT /config/:.__GLOBAL:", json!({ "compatibility": "NONE" }));
    assert_eq!(registry.ask("GET /config/:.test:a?defaultToGlobal=true")["compatibilityLevel"], "NONE");
    assert_eq!(registry.ask("GET /config")["compatibilityLevel"], "BACKWARD");

    assert_eq!(registry.send("PUT /mode", json!({ "mode": "FORWARD" }))["error_code"], 42204);
    registry.send("PUT /mode/:.__GLOBAL:", json!({ "mode": "FORWARD" }));
    assert_eq!(registry.register("a", with(order("x"), "id", 7)), 7);
}

#[test]
fn a_recursive_deletion_takes_the_modes_of_one_context() {
    let mut registry = Registry::new();
    for subject in ["a", ":.test:a", ":.other:a"] {
        registry.send(&format!("PUT /mode/{subject}"), json!({ "mode": "READONLY" }));
    }
    registry.ask("DELETE /mode/:.test:?recursive=true");
    registry.ask("DELETE /mode?recursive=true");

    assert_eq!(registry.ask("GET /mode/a")["error_code"], 40409);
    assert_eq!(registry.ask("GET /mode/:.test:a")["error_code"], 40409);
    assert_eq!(registry.ask("GET /mode/:.other:a")["mode"], "READONLY");
}

#[test]
fn an_import_brings_its_ids_and_versions_and_is_not_checked() {
    let mut registry = Registry::new();
    let import = json!({ "mode": "IMPORT" });
    registry.register("a", order("old"));
    assert_eq!(registry.send("PUT /mode", import.clone())["error_code"], 42205);
    registry.ask("DELETE /subjects/a");
    assert_eq!(registry.send("PUT /mode", import.clone()), import);

    assert_eq!(registry.register("a", order("x")), 42205);
    assert_eq!(registry.register("a", with(with(order("x"), "id", 40), "version", 5)), 40);
    assert_eq!(registry.register("a", with(order("y"), "id", 1)), 1);
    assert_eq!(registry.register("b", with(order("z"), "id", 40)), 42205);
    assert_eq!(registry.ask("GET /subjects/a/versions?deleted=true"), json!([5, 6]));

    registry.send("PUT /mode", json!({ "mode": "READWRITE" }));
    assert_eq!(registry.register("b", order("z")), 41);
}
