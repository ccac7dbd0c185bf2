use trial_schema_formats::Schema;
use trial_schema_formats::SchemaType::Avro;

use crate::{codes, parsed, problems, refusal};

fn record(name: &str, fields: &str) -> String {
    format!(r#"{{"type":"record","name":"{name}","fields":[{fields}]}}"#)
}

fn order(fields: &str) -> Schema {
    parsed(Avro, &record("Order", fields))
}

#[test]
fn the_canonical_text_has_javas_order_and_spelling() {
    let text = r#"{ "z": 1, "aliases": ["x.B", "shop.A"], "a": 2, "name": "shop.Order", "type": "record", // why
        "fields": [{"default": 1e9, "type": {"type": "double"}, "name": "price", "order": "ascending"}]}"#;
    let start = r#"{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"price","type":"double","default":1.0E9}]"#;

    let schema = parsed(Avro, text);
    assert_eq!(schema.canonical(), format!(r#"{start},"z":1,"a":2,"aliases":["x.B","A"]}}"#));
    assert_eq!(schema.normalized().canonical(), format!(r#"{start},"a":2,"z":1,"aliases":["A","x.B"]}}"#));
}

#[test]
fn a_refusal_names_the_place() {
    let twice = record("Order", r#"{"name":"id","type":["int","int"]}"#);
    assert_eq!(refusal(Avro, &twice), "`Order.id`: the union has `int` twice");
    assert_eq!(refusal(Avro, "{\n\"type\" 1}"), "line 2, column 8: expected `:`");
    assert_eq!(refusal(Avro, r#""Item""#), "`Item` is defined neither in the schema nor in its references");
}

#[test]
fn a_new_field_needs_a_default() {
    let old = order("");
    assert!(order(r#"{"name":"note","type":"string","default":""}"#).can_read(&old).is_empty());
    assert_eq!(
        problems(&order(r#"{"name":"note","type":"string"}"#), &old),
        ["`Order.note`: the writer lacks this field, and the reader has no default for it"]
    );
}

#[test]
fn a_problem_inside_a_union_names_its_field() {
    let with_price = |price: &str| {
        let item = record("Item", &format!(r#"{{"name":"price","type":"{price}"}}"#));
        order(&format!(r#"{{"name":"items","type":["null",{{"type":"array","items":{item}}}]}}"#))
    };

    assert!(with_price("long").can_read(&with_price("int")).is_empty());
    assert_eq!(
        problems(&with_price("int"), &with_price("long")),
        [
            "`Order.items`: no branch of the reader's union can read the writer's `array`",
            "`Order.items[].price`: the reader's `int` cannot read the writer's `long`"
        ]
    );
}

#[test]
fn references_stay_names_and_count_in_a_comparison() {
    let with_amount = |amount: &str| {
        let money = parsed(Avro, &record("Money", &format!(r#"{{"name":"amount","type":"{amount}"}}"#)));
        let item = record("Item", r#"{"name":"price","type":"Money"}"#);
        let item = Schema::parse(Avro, &item, &[("Money".into(), money)]).unwrap();
        Schema::parse(Avro, r#"["null", "Item", "Money"]"#, &[("Item".into(), item)]).unwrap()
    };

    assert_eq!(with_amount("int").canonical(), r#"["null","Item","Money"]"#);
    assert!(with_amount("long").can_read(&with_amount("int")).is_empty());
    assert_eq!(with_amount("int").can_read(&with_amount("long"))[1].path, "price.amount");
}

#[test]
fn a_default_must_fit_its_type() {
    let with_default = |default: &str| {
        record("Order", &format!(r#"{{"name":"id","type":["null","int"],"default":{default}}}"#))
    };
    assert!(parsed(Avro, &with_default("7")).canonical().contains(r#""default":7"#));
    assert_eq!(
        refusal(Avro, &with_default("3000000000")),
        "`Order.id`: the default 3000000000 does not fit the type `union`"
    );
}

#[test]
fn another_format_is_never_read() {
    let json = parsed(trial_schema_formats::SchemaType::Json, "{}");
    assert_eq!(problems(&json, &order("")), ["the reader uses JSON and the writer AVRO"]);

    let error = Schema::parse(Avro, r#""int""#, &[("a".into(), json)]).unwrap_err();
    assert_eq!(error.to_string(), "the reference `a` is JSON, not AVRO");
}

#[test]
fn the_null_namespace_has_javas_quirks() {
    let inner = |of: &str| {
        format!(
            r#"{{"name":"inner","type":{}}}"#,
            record("shop.Inner", &format!(r#"{{"name":"a","type":"{of}"}}"#))
        )
    };
    assert!(refusal(Avro, &record("Order", &inner("Order"))).starts_with("`shop.Order` is defined neither"));

    let after_its_end =
        order(&format!(r#"{{"name":"item","type":{}}},{}"#, record("Item", ""), inner("Item")));
    assert!(after_its_end.canonical().contains(r#"{"name":"a","type":"Item"}"#));

    let renamed = parsed(Avro, r#"{"type":"record","name":"shop.New","aliases":[".Order"],"fields":[]}"#);
    assert_eq!(codes(&renamed, &order("")), "NAME_MISMATCH");
}
