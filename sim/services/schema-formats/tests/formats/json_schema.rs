use trial_schema_formats::Schema;
use trial_schema_formats::SchemaType::Json;

use crate::{codes, parsed, problems, refusal};

/// Parses a schema that is written with single quotes.
fn schema(text: &str) -> Schema {
    parsed(Json, &text.replace('\'', "\""))
}

/// Checks rows of a reader, a writer and the codes of their problems.
fn check(rows: &[(&str, &str, &str)]) {
    for (reader, writer, expected) in rows {
        assert_eq!(codes(&schema(reader), &schema(writer)), *expected, "{reader} reads {writer}");
    }
}

#[test]
fn the_canonical_text_keeps_order_and_numbers() {
    let schema = schema("\u{feff}{ 'type': 'number',\r\n 'maximum': 99999999999999999999.50 }");
    assert_eq!(schema.canonical(), r#"{"type":"number","maximum":99999999999999999999.50}"#);
    assert_eq!(schema.normalized().canonical(), r#"{"maximum":99999999999999999999.50,"type":"number"}"#);
}

#[test]
fn a_refusal_names_the_keyword() {
    assert_eq!(
        refusal(Json, r#"{"properties":{"id":{"required":true}}}"#),
        "`#/properties/id/required`: expected an array"
    );
    assert!(refusal(Json, r#"{"type":"text"}"#).starts_with("`#/type`: `text` is no type"));
    assert!(refusal(Json, r#"{"pattern":"(a"}"#).contains("brackets are closed"));
    assert!(refusal(Json, "[]").contains("expected a schema"));
}

#[test]
fn the_content_model_decides_about_added_and_removed_properties() {
    let (open, open_with_id) =
        ("{'type':'object'}", "{'type':'object','properties':{'id':{'type':'integer'}}}");
    let closed = "{'additionalProperties':false}";
    let closed_with_id = "{'additionalProperties':false,'properties':{'id':{'type':'integer'}}}";
    let numbers = "{'additionalProperties':{'type':'number'}}";

    check(&[
        (open_with_id, open, "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"),
        (open, open_with_id, ""),
        (closed_with_id, closed, ""),
        (closed, closed_with_id, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"),
        (open_with_id, closed, ""),
        (closed, open, "ADDITIONAL_PROPERTIES_REMOVED"),
        (numbers, open, "ADDITIONAL_PROPERTIES_NARROWED"),
        (numbers, closed_with_id, ""),
        (open_with_id, numbers, "TYPE_NARROWED PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"),
        (open_with_id, "{'patternProperties':{'^i':{'type':'integer'}}}", ""),
        ("{'patternProperties':{'^x':true}}", open_with_id, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"),
    ]);
}

#[test]
fn a_newly_required_property_needs_a_default() {
    let optional = "{'properties':{'id':{}}}";
    let required = "{'properties':{'id':{}},'required':['id']}";
    check(&[
        (optional, required, ""),
        (required, optional, "REQUIRED_ATTRIBUTE_ADDED"),
        (required, "{'additionalProperties':false}", "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL"),
        ("{'properties':{'id':{'default':0}},'required':['id']}", optional, ""),
    ]);
}

#[test]
fn constraints_may_only_widen() {
    check(&[
        ("{'maxLength':9}", "{'maxLength':8}", ""),
        ("{'maxLength':7}", "{'maxLength':8}", "MAX_LENGTH_DECREASED"),
        ("{'type':'number','minimum':0}", "{'type':'integer'}", "MINIMUM_ADDED"),
        ("{'multipleOf':0.1}", "{'multipleOf':0.3}", ""),
        ("{'multipleOf':0.2}", "{'multipleOf':0.3}", "MULTIPLE_OF_CHANGED"),
        ("{'type':'string','enum':['a','b']}", "{'type':'string','enum':['a']}", ""),
        ("{'enum':['a']}", "{'enum':['a','b']}", "ENUM_ARRAY_NARROWED"),
        ("{'not':{'type':'integer'}}", "{'not':{'type':'number'}}", ""),
        ("{'not':{'type':'number'}}", "{'not':{'type':'integer'}}", "NOT_TYPE_EXTENDED"),
        ("{'items':[{},{'type':'null'}]}", "{'items':[{}]}", "ITEM_ADDED_TO_OPEN_CONTENT_MODEL"),
    ]);
}

#[test]
fn each_alternative_needs_a_partner_of_its_own() {
    check(&[
        ("{'type':['null','string']}", "{'type':'string'}", ""),
        ("{'type':'string'}", "{'type':['null','string']}", "TYPE_CHANGED"),
        ("{'type':['null','string']}", "{'type':['null','string','array']}", "SUM_TYPE_NARROWED"),
        (
            "{'oneOf':[{'type':'number'},{'type':'integer'}]}",
            "{'oneOf':[{'type':'integer'},{'type':'number'}]}",
            "",
        ),
        (
            "{'oneOf':[{'type':'null'},{'const':1}]}",
            "{'anyOf':[{'type':'null'},{'const':1}]}",
            "COMBINED_TYPE_CHANGED",
        ),
    ]);
}

#[test]
fn a_problem_inside_an_alternative_names_its_field() {
    let with_zip = |zip: &str| {
        schema(&format!(
            "{{'properties':{{'to':{{'type':['null','object'],'properties':{{'zip':{{'type':'{zip}'}}}}}}}}}}"
        ))
    };
    assert_eq!(
        problems(&with_zip("integer"), &with_zip("string"))[1],
        "`to.zip`: the reader's `integer` cannot read the writer's `string`"
    );
}

#[test]
fn an_assumption_about_a_recursive_type_does_not_outlive_its_failure() {
    let with_id = |id: &str, extra: &str| {
        schema(&format!(
            "{{'properties':{{'a':{{'anyOf':[{{'$ref':'#/$defs/tree'}}{extra}]}},'b':{{'$ref':'#/$defs/link'}}}},
              '$defs':{{'tree':{{'properties':{{'link':{{'$ref':'#/$defs/link'}},'id':{{'type':'{id}'}}}}}},
                        'link':{{'properties':{{'tree':{{'$ref':'#/$defs/tree'}}}}}}}}}}"
        ))
    };
    assert_eq!(codes(&with_id("number", ",true"), &with_id("integer", "")), "");
    assert_eq!(codes(&with_id("integer", ",true"), &with_id("number", "")), "TYPE_NARROWED");
}

#[test]
fn a_ref_finds_references_by_name_or_by_id() {
    let with_amount = |amount: &str, reference: &str| {
        let money = schema(&format!(
            "{{'$id':'urn:money','$defs':{{'a b':{{'$anchor':'amount','type':'{amount}'}}}},'$ref':'#/$defs/a%20b'}}"
        ));
        let text =
            format!(r#"{{"$id":"https://shop.example/v1/order.json","items":{{"$ref":"{reference}"}}}}"#);
        Schema::parse(Json, &text, &[("../money.json".into(), money)]).unwrap()
    };

    for reference in
        ["../money.json", "https://shop.example/money.json#/$defs/a%20b", "/money.json#amount", "urn:money"]
    {
        let (integer, number) = (with_amount("integer", reference), with_amount("number", reference));
        assert_eq!(codes(&number, &integer), "");
        assert_eq!(
            problems(&integer, &number),
            ["`[]`: the reader's `integer` cannot read the writer's `number`"]
        );
    }
}
