//! Huge, deep and circular schemas get a verdict or a refusal.

use proptest::prelude::*;
use trial_schema_formats::SchemaType::{self, Avro, Json, Protobuf};
use trial_schema_formats::{Limit, Schema, SchemaError};

use crate::{codes, parsed, refusal};

fn joined(count: usize, separator: &str, item: impl Fn(usize) -> String) -> String {
    (1..=count).map(item).collect::<Vec<_>>().join(separator)
}

fn limit_of(schema_type: SchemaType, text: &str) -> Option<Limit> {
    match Schema::parse(schema_type, text, &[]) {
        Err(SchemaError::Limit(limit)) => Some(limit),
        _ => None,
    }
}

fn wide(schema_type: SchemaType, count: usize, kind: &str) -> String {
    match schema_type {
        Avro => {
            let fields = joined(count, ",", |i| format!(r#"{{"name":"f{i}","type":["null","{kind}"]}}"#));
            format!(r#"{{"type":"record","name":"A","fields":[{fields}]}}"#)
        }
        Json => format!(
            r#"{{"properties":{{{}}}}}"#,
            joined(count, ",", |i| format!(r#""f{i}":{{"type":"{kind}"}}"#))
        ),
        Protobuf => format!(
            "syntax='proto3'; message A {{ {} }}",
            joined(count, "", |i| format!("optional {kind} f{i}={i};"))
        ),
    }
}

#[test]
fn ten_thousand_fields_get_a_verdict() {
    for (schema_type, number) in [(Avro, "double"), (Json, "number"), (Protobuf, "double")] {
        let numbers = parsed(schema_type, &wide(schema_type, 10_000, number));
        let strings = parsed(schema_type, &wide(schema_type, 10_000, "string"));
        assert_eq!(numbers.can_read(&numbers), []);
        assert_eq!(numbers.can_read(&strings).len(), 100);
    }
}

#[test]
fn extend_blocks_are_bounded_before_they_are_parsed() {
    // The syntax error at the end shows that the parser has not run.
    let fields = joined(1000, "", |i| format!("optional bool f{i}={i};"));
    let long_name = format!("extend {} {{ {fields} }} ?", joined(600, " /* */ . ", |_| "a".into()));
    assert_eq!(limit_of(Protobuf, &long_name), Some(Limit::Name));
    assert_eq!(limit_of(Protobuf, &format!("{} ?", "extend A {}".repeat(50_001))), Some(Limit::Fields));

    let prose = "word ".repeat(200);
    parsed(Protobuf, &format!("// extend {prose}\noption java_package = 'extend {prose}'; message A {{}}"));
}

#[test]
fn each_limit_has_its_refusal() {
    for schema_type in SchemaType::ALL {
        assert_eq!(limit_of(schema_type, &" ".repeat(5 << 20)), Some(Limit::Bytes));
    }
    for schema_type in [Avro, Json] {
        assert_eq!(limit_of(schema_type, &"[".repeat(100_000)), Some(Limit::Depth));
    }
    assert!(refusal(Protobuf, &"message A {".repeat(10_000)).contains("nested messages"));

    let name = "a".repeat(600);
    assert_eq!(limit_of(Avro, &format!(r#"{{"type":"fixed","size":1,"name":"{name}"}}"#)), Some(Limit::Name));
    assert_eq!(limit_of(Protobuf, &format!("package {name};")), Some(Limit::Name));

    let ranges = joined(600, ",", |i| i.to_string());
    assert_eq!(limit_of(Protobuf, &format!("message A {{ reserved {ranges}; }}")), Some(Limit::Ranges));
    let values = joined(50_001, "", |i| format!("V{i}={i};"));
    assert_eq!(limit_of(Protobuf, &format!("enum A {{ {values} }}")), Some(Limit::Fields));
}

#[test]
fn a_chain_of_references_ends_at_the_limit() {
    let link = |earlier: Schema, index| Schema::parse(Avro, r#""int""#, &[(format!("r{index}"), earlier)]);
    let chain = (0..1_000).try_fold(parsed(Avro, r#""int""#), link);
    assert_eq!(chain.unwrap_err(), SchemaError::Limit(Limit::References));
}

#[test]
fn the_deepest_schemas_get_a_verdict() {
    let depth = Limit::Depth.max();
    let nested = |open: &str, inner: &str| format!("{}{inner}{}", open.repeat(depth), "}".repeat(depth));
    let avro = |inner| parsed(Avro, &nested(r#"{"type":"array","items":"#, inner));
    let json = |inner| parsed(Json, &nested(r#"{"items":"#, inner));

    assert_eq!(codes(&avro(r#""int""#).normalized(), &avro(r#""long""#)), "TYPE_MISMATCH");
    assert_eq!(codes(&json("false").normalized(), &json("true")), "TYPE_CHANGED");
}

#[test]
fn a_long_chain_of_names_cannot_exhaust_the_stack() {
    let links =
        joined(5_000, ",", |i| format!(r##""{i}":{{"properties":{{"a":{{"$ref":"#/$defs/{}"}}}}}}"##, i + 1));
    let json = parsed(Json, &format!(r##"{{"$ref":"#/$defs/1","$defs":{{{links},"5001":true}}}}"##));
    assert_eq!(codes(&json, &json), "TOO_COMPLEX");

    let link = |i| {
        format!(r#"{{"type":"record","name":"R{i}","fields":[{{"name":"a","type":"R{}"}}]}}"#, i % 5_000 + 1)
    };
    assert_eq!(limit_of(Avro, &format!("[{}]", joined(5_000, ",", link))), Some(Limit::Depth));

    let link = |i| format!("message M{i} {{ optional M{} a = 1; }}", i % 5_000 + 1);
    let protobuf = parsed(Protobuf, &joined(5_000, "", link));
    assert_eq!(codes(&protobuf, &protobuf), "");
}

#[test]
fn circles_are_refused_or_compared() {
    let circle = r##"{"$ref":"#/$defs/a","$defs":{"a":{"$ref":"#/$defs/b"},"b":{"$ref":"#/$defs/a"}}}"##;
    assert_eq!(refusal(Json, circle), "a `$ref` leads in a circle, and never to a schema");

    let endless = r#"{"type":"record","name":"A","fields":[{"name":"a","type":"A","default":{}}]}"#;
    assert!(refusal(Avro, endless).contains("the default contains itself"));

    let paradox = parsed(Json, r##"{"not":{"$ref":"#"}}"##);
    assert_eq!(codes(&paradox, &paradox), "TOO_COMPLEX");
}

#[test]
fn a_file_is_not_read_even_if_it_exists() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");
    let unresolved = |name: &str| Some(SchemaError::Unresolved { name: name.to_owned() });

    let uri = format!("file://{path}");
    assert_eq!(Schema::parse(Json, &format!(r#"{{"$ref":"{uri}"}}"#), &[]).err(), unresolved(&uri));
    assert_eq!(Schema::parse(Protobuf, "import 'Cargo.toml';", &[]).err(), unresolved("Cargo.toml"));
}

/// Valid schemas whose pieces, when shuffled, often make further valid ones.
fn originals() -> Vec<(SchemaType, String)> {
    let avro = r#"{ "type" : "record" , "name" : "a.B" , "aliases" : [ "C" , ".D" ] , "fields" : [ { "name" : "x" , "type" : [ "null" , "B" ,
        { "type" : "enum" , "name" : "E" , "namespace" : "" , "symbols" : [ "S" ] } , "E2" ] , "default" : null } , { "name" : "y" , "type" :
        { "type" : "fixed" , "name" : "E2" , "size" : 2 } , "doc" : "é\n" } , { "name" : "z" , "type" : "float" , "default" : 1e-9 } ] }"#;
    let json = r##"{ "$id" : "a/b" , "type" : [ "object" , "array" ] , "items" : [ true , { "$ref" : "#" } ] , "not" : { "enum" : [ 1 ] } ,
        "patternProperties" : { "^a" : { "oneOf" : [ { "minimum" : 0.5 } , { "$ref" : "#/items/0" } ] } } , "properties" : { "ab" : false } }"##;
    let protobuf = r#"syntax = "proto2" ; package p ; message A { option deprecated = true ; map < string , A > m = 1 ; oneof o { E e = 2 ;
        group G = 3 { optional bytes b = 4 [ default = "\xff" , (x).y = { a : -1.5 } ] ; } } extensions 5 to 9 ; reserved 10 , 12 ;
        enum E { Z = 0 ; N = -1 ; } } extend A { repeated int32 r = 5 [ packed = true ] ; }"#;
    vec![(Avro, avro.into()), (Json, json.into()), (Protobuf, protobuf.into())]
}

fn assert_is_stable(schema: &Schema) {
    let schema_type = schema.schema_type();
    assert_eq!(parsed(schema_type, schema.canonical()).canonical(), schema.canonical());

    let normalized = schema.normalized();
    assert_eq!(normalized.normalized().canonical(), normalized.canonical());
    for same in [normalized, parsed(schema_type, schema.serialized())] {
        assert!(["", "TOO_COMPLEX"].contains(&codes(&same, schema).as_str()), "{schema:?}");
    }
}

proptest! {
    #[test]
    fn an_edited_text_is_refused_or_stable(
        (schema_type, text) in prop::sample::select(originals()),
        edits in prop::collection::vec(any::<[prop::sample::Index; 2]>(), 0..3),
    ) {
        let mut words: Vec<&str> = text.split_whitespace().collect();
        for [from, to] in &edits {
            // A word of the same sort keeps more texts well formed.
            let sort = |word: &str| word.chars().next().map(|c| if c.is_alphabetic() { 'a' } else if c.is_numeric() { '0' } else { c });
            let to = to.index(words.len());
            let similar: Vec<&str> = words.iter().copied().filter(|word| sort(word) == sort(words[to])).collect();
            words[to] = similar[from.index(similar.len())];
        }

        match Schema::parse(schema_type, &words.join(" "), &[]) {
            Ok(schema) => assert_is_stable(&schema),
            Err(error) => prop_assert!(!edits.is_empty(), "{error}"),
        }
    }

    #[test]
    fn a_damaged_descriptor_is_refused_or_stable(at: prop::sample::Index, digit in "[A-Za-z0-9+/]") {
        let mut text = parsed(Protobuf, &originals()[2].1).serialized().to_owned();
        let at = at.index(text.len());
        text.replace_range(at..=at, &digit);

        if let Ok(schema) = Schema::parse(Protobuf, &text, &[]) {
            assert_is_stable(&schema);
        }
    }
}
