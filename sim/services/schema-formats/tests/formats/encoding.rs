use proptest::prelude::*;
use serde_json::{Value, json};
use trial_schema_formats::SchemaType::{self, Avro, Json, Protobuf};
use trial_schema_formats::{Codec, Schema};

use crate::parsed;

pub fn codec(schema_type: SchemaType, text: &str) -> Codec {
    Codec::new(&parsed(schema_type, text), 7, None).unwrap()
}

pub fn encoded(codec: &Codec, value: &Value) -> Vec<u8> {
    let mut record = Vec::new();
    codec.encode(value, &mut record).unwrap_or_else(|error| panic!("{error}: {value}"));
    record
}

fn rejection(codec: &Codec, value: &Value) -> String {
    let mut out = vec![9];
    let error = codec.encode(value, &mut out).unwrap_err();
    assert_eq!(out, [9]);
    error.to_string()
}

#[test]
fn a_record_starts_with_the_id_and_the_indexes_of_its_message() {
    assert_eq!(encoded(&codec(Json, "{}"), &json!([1])), b"\0\0\0\0\x07[1]");

    let file = parsed(Protobuf, "package p; message A {} message B { message C {} message D {} }");
    let header = |message| encoded(&Codec::new(&file, 258, message).unwrap(), &json!({}));
    assert_eq!(header(None), [0, 0, 0, 1, 2, 0]);
    assert_eq!(header(Some("p.B"))[5..], [2, 2]);
    assert_eq!(header(Some("B.D"))[5..], [4, 2, 2]);
    assert_eq!(Codec::new(&file, 1, Some("E")).unwrap_err().to_string(), "`E`: the file has no such message");
}

#[test]
fn avro_picks_the_exact_branch_and_fills_in_defaults() {
    let codec = codec(
        Avro,
        r#"{"type":"record","name":"A","fields":[
            {"name":"n","type":["null","float","long"]},
            {"name":"tags","type":{"type":"array","items":"string"},"default":["é"]}]}"#,
    );
    assert_eq!(encoded(&codec, &json!({"n": -65}))[5..], [4, 0x81, 1, 2, 4, 0xc3, 0xa9, 0]);
    assert_eq!(encoded(&codec, &json!({"n": {"float": 2}, "tags": []}))[5..], [2, 0, 0, 0, 0x40, 0]);

    assert_eq!(
        rejection(&codec, &json!({"n": "a"})),
        r#"`n`: expected `null` or `float` or `long`, found "a""#
    );
    assert_eq!(rejection(&codec, &json!({})), "`n`: the field is missing, and has no default");
    assert_eq!(rejection(&codec, &json!({"n": 1, "tag": 1})), "`tag`: the schema has no such field");
}

#[test]
fn an_avro_default_takes_the_first_branch_that_allows_it() {
    let inner = json!({"type": "record", "name": "B", "fields": [{"name": "n", "type": "int"}]});
    for (own_type, default, bytes) in [
        (json!(["bytes", "string"]), json!("é"), &[0, 2, 0xe9][..]),
        (json!({"type": "array", "items": ["float", "int"]}), json!([2]), &[2, 0, 0, 0, 0, 0x40, 0]),
        (json!([{"type": "map", "values": "int"}, "int"]), json!({"int": 1}), b"\0\x02\x06int\x02\0"),
        (json!(["null", inner]), json!({"n": 1, "gone": 2}), &[2, 2]),
    ] {
        let field = json!({"name": "a", "type": own_type, "default": default});
        let codec = codec(Avro, &json!({"type": "record", "name": "A", "fields": [field]}).to_string());
        assert_eq!(encoded(&codec, &json!({}))[5..], *bytes, "{field}");
    }
}

#[test]
fn protobuf_sorts_maps_packs_numbers_and_leaves_out_zeros() {
    let codec = codec(
        Protobuf,
        "syntax = 'proto3'; message A { map<string, bool> m = 1; repeated sint32 r = 2; int32 zero_value = 3;
            oneof o { int32 x = 4; A y = 5; } }",
    );
    let value = json!({"m": {"b": true, "a": false}, "r": [-1, "64"], "zeroValue": 0, "x": 0});
    assert_eq!(
        encoded(&codec, &value)[6..],
        [10, 5, 10, 1, b'a', 16, 0, 10, 5, 10, 1, b'b', 16, 1, 18, 3, 1, 0x80, 1, 32, 0]
    );

    assert_eq!(rejection(&codec, &json!({"y": {"x": 1.5}})), "`y.x`: expected `int32`, found 1.5");
    assert_eq!(
        rejection(&codec, &json!({"x": 1, "y": {}})),
        "`o`: only one field of a oneof can have a value"
    );
}

#[test]
fn protobuf_refuses_a_number_that_is_too_large_for_a_float() {
    let codec = codec(Protobuf, "message A { optional float f = 1; }");
    assert_eq!(encoded(&codec, &json!({"f": 3.402_823_5e38}))[7..], f32::MAX.to_le_bytes());
    assert_eq!(encoded(&codec, &json!({"f": "Infinity"}))[7..], f32::INFINITY.to_le_bytes());
    assert_eq!(rejection(&codec, &json!({"f": 1e39})), "`f`: expected `float`, found 1e39");
}

#[test]
fn an_inferred_schema_has_optional_fields_and_valid_names() {
    let samples = [json!({"id": 1, "unit-price": 2}), json!({"id": -2, "unit-price": 2.5, "tags": ["a"]})];
    let inferred = |schema_type| Schema::infer(schema_type, &samples).unwrap();

    let avro = inferred(Avro);
    assert!(avro.canonical().contains(r#""type":["null",{"type":"array","items":"string"}],"default":null"#));
    assert!(avro.canonical().contains(r#"{"name":"unit_price","type":"double","aliases":["unit-price"]}"#));
    assert!(inferred(Protobuf).canonical().contains("sint64 id = 1"));
    assert!(inferred(Json).canonical().contains(r#""required":["id","unit-price"]"#));
}

#[test]
fn a_changed_name_is_not_the_key_of_another_field() {
    let sample = json!({"a-b": 1, "a_b": true});
    let schema = Schema::infer(Avro, std::slice::from_ref(&sample)).unwrap();
    assert_eq!(encoded(&Codec::new(&schema, 1, None).unwrap(), &sample)[5..], [2, 1]);
}

#[test]
fn ever_new_keys_make_a_map() {
    let samples: Vec<_> = (0..300).map(|n| json!({"by_user": {format!("user {n}"): n}})).collect();
    assert!(
        Schema::infer(Protobuf, &samples).unwrap().canonical().contains("map<string, int64> by_user = 1")
    );
}

fn any_object() -> impl Strategy<Value = Value> {
    fn object(values: impl Strategy<Value = Value>) -> impl Strategy<Value = Value> {
        prop::collection::vec(("[afA_é1-]{0,2}", values), 0..4).prop_map(Value::from_iter)
    }

    let scalar = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<f64>().prop_map(Value::from),
        ".{0,3}".prop_map(Value::from),
    ];
    object(scalar.prop_recursive(3, 12, 3, |inner| {
        prop_oneof![prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from), object(inner)]
    }))
}

proptest! {
    #[test]
    fn an_inferred_schema_fits_its_samples(samples in prop::collection::vec(any_object(), 1..4)) {
        for schema_type in SchemaType::ALL {
            match Schema::infer(schema_type, &samples) {
                Ok(schema) => {
                    let codec = Codec::new(&schema, 1, None).unwrap();
                    for sample in &samples {
                        prop_assert_eq!(codec.encode(sample, &mut Vec::new()), Ok(()), "{:?}", schema);
                    }
                }
                Err(error) => prop_assert!(error.to_string().contains("Protobuf has no form"), "{error}"),
            }
        }
    }
}
