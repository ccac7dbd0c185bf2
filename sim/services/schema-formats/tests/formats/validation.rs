//! Validation against a JSON Schema.

use serde_json::json;
use trial_schema_formats::RecordError;
use trial_schema_formats::SchemaType::Json;

use crate::parsed;

#[test]
fn each_keyword_passes_one_value_and_explains_another() {
    for (schema, good, bad, message) in [
        (json!({"type": "integer"}), json!(1.0), json!(1.5), "expected `integer`, found 1.5"),
        (json!({"type": ["null", "string"]}), json!(null), json!(1), "expected `null` or `string`, found 1"),
        (json!({"minLength": 2}), json!(7), json!("é"), "expected at least 2 characters, found 1"),
        (json!({"pattern": r"^\d+$"}), json!("12"), json!("١"), r"the string does not match `^\d+$`"),
        (json!({"multipleOf": 0.01}), json!(0.07), json!(0.075), "expected a multiple of 0.01, found 0.075"),
        (
            json!({"maximum": 3, "exclusiveMaximum": true}),
            json!(2),
            json!(3),
            "expected a number below 3, found 3",
        ),
        (json!({"enum": [1, "a"]}), json!(1.0), json!(true), r#"expected `1` or `"a"`, found true"#),
        (
            json!({"items": {"required": ["a"]}}),
            json!([]),
            json!([{"a": 1}, {}]),
            "`1.a`: the field is required",
        ),
        (
            json!({"additionalItems": false, "minItems": 2}),
            json!([1, 2]),
            json!([1]),
            "expected at least 2 items, found 1",
        ),
        (json!({"uniqueItems": true}), json!([1, "1"]), json!([1, 1.0]), "the items are not unique"),
        (json!({"contains": {"const": 1}}), json!([2, 1]), json!([2]), "no item fits `contains`"),
        (
            json!({"dependencies": {"a": ["b"]}}),
            json!({"b": 1}),
            json!({"a": 1}),
            "`b`: the field is required",
        ),
        (
            json!({"oneOf": [{"minimum": 1}, {"maximum": 3}]}),
            json!(4),
            json!(2),
            "the value fits 2 schemas of a `oneOf`",
        ),
        (
            json!({"if": {"type": "null"}, "else": false}),
            json!(null),
            json!(1),
            "the schema allows no value here",
        ),
    ] {
        let schema = parsed(Json, &schema.to_string());
        assert_eq!(schema.validate(&good), Ok(()), "{schema:?}");
        assert_eq!(schema.validate(&bad).unwrap_err().to_string(), message);
    }
}

#[test]
fn a_schema_that_applies_itself_ends() {
    let schema = parsed(Json, r##"{"anyOf":[{"$ref":"#"},{"$ref":"#"},{"type":"null"}]}"##);
    assert_eq!(schema.validate(&json!(1)), Err(RecordError::TooComplex));
}

#[test]
fn properties_that_another_schema_evaluates_count() {
    let schema = json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "allOf": [{"properties": {"a": true}}],
        "unevaluatedProperties": false,
    });
    let schema = parsed(Json, &schema.to_string());

    assert_eq!(schema.validate(&json!({"a": 1})), Ok(()));
    assert!(matches!(schema.validate(&json!({"b": 1})), Err(RecordError::Mismatch { .. })));
}

#[test]
fn schemas_that_all_apply_each_other_end_even_where_the_model_never_looks() {
    let all = Vec::from_iter((0..16).map(|n| json!({"$ref": format!("#/definitions/{n}")})));
    let definitions = serde_json::Map::from_iter((0..16).map(|n| (n.to_string(), json!({"allOf": all}))));
    let schema = json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "allOf": [true],
        "unevaluatedProperties": all[0],
        "definitions": definitions,
    });
    assert_eq!(parsed(Json, &schema.to_string()).validate(&json!({"a": 1})), Ok(()));
}
