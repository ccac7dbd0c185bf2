//! The seven levels.

use super::*;

/// Registers `history` without checks, and returns the levels that then accept `new`.
fn accepting(history: &[&str], new: &str) -> String {
    let levels =
        "NONE BACKWARD BACKWARD_TRANSITIVE FORWARD FORWARD_TRANSITIVE FULL FULL_TRANSITIVE".split(' ');
    let accepts = |level: &&str| {
        let mut registry = Registry::new();
        registry.send("PUT /config", json!({ "compatibility": "none" }));
        history.iter().for_each(|fields| _ = registry.register("a", order(fields)));
        registry.send("PUT /config/a", json!({ "compatibility": level }));

        let tested = registry.send("POST /compatibility/subjects/a/versions", order(new));
        let is_accepted = registry.register("a", order(new)) != 40901;
        assert_eq!(tested, json!({ "is_compatible": is_accepted }));
        is_accepted
    };
    Vec::from_iter(levels.filter(accepts)).join(" ")
}

#[test]
fn each_level_looks_in_its_direction_and_as_far_back_as_it_says() {
    assert_eq!(accepting(&["x"], "y"), "NONE");
    assert_eq!(accepting(&["x y"], "x"), "NONE BACKWARD BACKWARD_TRANSITIVE");
    assert_eq!(accepting(&["x"], "x y"), "NONE FORWARD FORWARD_TRANSITIVE");
    assert_eq!(accepting(&["x", "x y?"], "x y"), "NONE BACKWARD FORWARD FORWARD_TRANSITIVE FULL");
    assert_eq!(accepting(&["x y", "x y?"], "x"), "NONE BACKWARD BACKWARD_TRANSITIVE FORWARD FULL");
    assert_eq!(accepting(&["x", "x y?"], "x z?").split(' ').count(), 7);
}

#[test]
fn a_refusal_names_the_version_and_the_field() {
    let mut registry = Registry::new();
    registry.register("a", order("x"));

    let refusal = registry.send("POST /subjects/a/versions", order("x amount"));
    let message = refusal["message"].as_str().unwrap();
    assert!(message.contains("cannot read records of version 1") && message.contains("amount"), "{message}");
    for words in [
        "Schema being registered is incompatible with an earlier schema",
        "READER_FIELD_MISSING_DEFAULT_VALUE",
    ] {
        assert!(message.contains(words), "{message}");
    }

    let tested = registry.send("POST /compatibility/subjects/a/versions/1?verbose=true", order("x amount"));
    assert!(message.ends_with(tested["messages"][0].as_str().unwrap()), "{tested}");
    assert_eq!(registry.send("POST /compatibility/subjects/a/versions/2", order("x"))["error_code"], 40402);
    assert_eq!(
        registry.send("POST /compatibility/subjects/b/versions/latest", order("x"))["is_compatible"],
        true
    );
}

#[test]
fn deleted_versions_do_not_count() {
    let mut registry = Registry::new();
    registry.register("a", order("x"));
    registry.register("a", order(""));
    assert_eq!(registry.register("a", order("x y?")), 40901);

    registry.ask("DELETE /subjects/a/versions/latest");
    assert_eq!(registry.register("a", order("x y?")), 3);
}
