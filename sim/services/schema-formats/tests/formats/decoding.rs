//! Reading records: the framing, typed values, another reader's schema, and damage.

use serde_json::json;
use trial_schema_formats::SchemaType::{Avro, Json, Protobuf};
use trial_schema_formats::{Codec, Datum, Frame, RecordError, SchemaId};

use crate::encoding::{codec, encoded};
use crate::parsed;

pub fn frame(record: &[u8]) -> Frame<'_> {
    Frame::read(record, None).unwrap()
}

fn shown(result: Result<Datum, RecordError>) -> String {
    result.map_or_else(|error| error.to_string(), |datum| datum.to_json())
}

/// Decodes the bytes that follow the id.
fn read(codec: &Codec, payload: &[u8]) -> String {
    shown(frame(&[&[0, 0, 0, 0, 7], payload].concat()).decode(codec.schema()))
}

fn avro_record(fields: &str) -> Codec {
    codec(Avro, &format!(r#"{{"type":"record","name":"A","fields":[{fields}]}}"#))
}

#[test]
fn the_id_comes_from_the_record_or_from_a_header() {
    assert_eq!(frame(&[0, 0, 0, 1, 2]).id, SchemaId::Number(258));
    assert_eq!(Frame::read(b"{\"a\":1}", None).unwrap_err(), RecordError::NotFramed);
    assert_eq!(Frame::read(&[0, 0, 1], None).unwrap_err(), RecordError::NotFramed);

    let file = parsed(Protobuf, "syntax='proto3'; message A { int32 a = 1; } message B { int32 b = 1; }");
    let header = [&[1], &[0xab; 16][..], &[2, 2]].concat();
    let framed = Frame::read(&[8, 5], Some(&header)).unwrap();
    assert_eq!(framed.id.to_string(), "abababab-abab-abab-abab-abababababab");
    assert_eq!(shown(framed.decode(&file)), r#"{"b":5}"#);
    assert_eq!(shown(Frame::read(&[8, 5], Some(&header[..17])).unwrap().decode(&file)), r#"{"a":5}"#);
    assert!(shown(frame(&[0, 0, 0, 0, 1, 2, 4]).decode(&file)).contains("names a message"));
}

#[test]
fn a_map_does_not_count_in_the_indexes_of_a_nested_message() {
    let file = parsed(
        Protobuf,
        "syntax='proto3'; message A { map<int32, int32> m = 1;
            message B { map<int32, int32> m = 1; message C { int32 c = 1; } } }",
    );
    let record = [0, 0, 0, 0, 7, 6, 0, 0, 0, 8, 5];

    for schema in [parsed(Protobuf, file.serialized()), file] {
        assert_eq!(shown(frame(&record).decode(&schema)), r#"{"c":5}"#);
        assert_eq!(encoded(&Codec::new(&schema, 7, Some("A.B.C")).unwrap(), &json!({"c": 5})), record);
    }
}

#[test]
fn avro_has_a_plain_and_a_native_form() {
    let codec = avro_record(
        r#"{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}},
        {"name":"at","type":["null",{"type":"long","logicalType":"timestamp-millis"}]},
        {"name":"day","type":{"type":"int","logicalType":"date"}},
        {"name":"either","type":["int","string"]}"#,
    );
    let mut value =
        json!({"price": -1.5, "at": "1970-01-01T01:00:01.5+01:00", "day": "1969-12-31", "either": "x"});
    let record = encoded(&codec, &value);
    assert_eq!(record[5..], [4, 0xff, 0x6a, 2, 0xb8, 0x17, 1, 2, 2, b'x']);

    let datum = frame(&record).decode(codec.schema()).unwrap();
    assert_eq!(
        datum.field("either"),
        Some(&Datum::Union("string".into(), Box::new(Datum::Text("x".into()))))
    );
    assert_eq!(
        datum.to_json(),
        r#"{"price":-1.50,"at":"1970-01-01T00:00:01.500Z","day":"1969-12-31","either":"x"}"#
    );
    assert_eq!(
        frame(&record).to_native_json(codec.schema()).unwrap(),
        r#"{"price":"ÿj","at":{"long":1500},"day":-1,"either":{"string":"x"}}"#
    );

    for price in [100.0, 1.234] {
        value["price"] = json!(price);
        let error = codec.schema().validate(&value).unwrap_err();
        assert_eq!(error.to_string(), format!("`price`: expected `decimal(4, 2)`, found {price:?}"));
    }
}

#[test]
fn an_avro_reader_skips_promotes_and_fills_in() {
    let writer = avro_record(
        r#"{"name":"gone","type":{"type":"map","values":"string"}}, {"name":"n","type":"int"},
        {"name":"e","type":{"type":"enum","name":"E","symbols":["X","Y"]}}"#,
    );
    let record = encoded(&writer, &json!({"gone": {"a": "b"}, "n": 3, "e": "Y"}));
    let read_as = |fields| shown(frame(&record).decode_as(writer.schema(), &avro_record(fields)));

    assert_eq!(
        read_as(
            r#"{"name":"e","type":{"type":"enum","name":"E","symbols":["X"],"default":"X"}},
            {"name":"new","type":{"type":"int","logicalType":"date"},"default":1},
            {"name":"m","aliases":["n"],"type":["null","double"]}"#
        ),
        r#"{"e":"X","new":"1970-01-02","m":3.0}"#
    );
    assert_eq!(
        read_as(r#"{"name":"n","type":"string"}"#),
        "`n`: the reader's `string` cannot read the writer's `int`"
    );
    assert!(read_as(r#"{"name":"new","type":"int"}"#).starts_with("`new`: the writer lacks this field"));
    assert!(
        read_as(r#"{"name":"e","type":{"type":"enum","name":"E","symbols":["X"]}}"#)
            .ends_with("lacks the writer's Y")
    );
}

#[test]
fn protobuf_merges_and_takes_the_last_value() {
    let codec = codec(
        Protobuf,
        "syntax='proto3'; message A { repeated int32 r = 2; B b = 1; oneof o { int32 x = 3; int32 y = 4; }
            map<int32, bool> m = 5; } message B { int32 p = 1; int32 q = 2; }",
    );
    let payload =
        [0, 10, 2, 8, 1, 16, 7, 18, 2, 8, 9, 10, 2, 16, 2, 32, 1, 24, 2, 42, 2, 16, 1, 42, 0, 72, 1];
    assert_eq!(read(&codec, &payload), r#"{"r":[7,8,9],"b":{"p":1,"q":2},"m":{"0":false},"x":2,"y":null}"#);
}

#[test]
fn protobuf_reads_and_prints_its_canonical_json() {
    let imports = ["timestamp", "duration", "wrappers", "struct", "field_mask"]
        .map(|name| format!("import 'google/protobuf/{name}.proto';"));
    let fields = "Timestamp made_at = 1; Duration took = 2; Int64Value big = 3; Struct any = 4; FieldMask mask = 5; BoolValue unset = 6;";
    let codec = codec(
        Protobuf,
        &format!(
            "syntax='proto3'; package google.protobuf; {} message A {{ {fields} uint64 n = 7; }}",
            imports.concat()
        ),
    );

    let text = r#"{"madeAt":"1969-12-31T23:59:59.250Z","took":"-1.500s","big":"0","any":{"a":[1.0,null],"b":null},"mask":"aB,c","n":"18446744073709551615"}"#;
    let record = encoded(&codec, &serde_json::from_str(text).unwrap());
    assert_eq!(frame(&record).to_native_json(codec.schema()).unwrap(), text);

    let datum = frame(&record).decode(codec.schema()).unwrap();
    assert_eq!(datum.field("made_at"), Some(&Datum::Timestamp(-750_000_000)));
    assert_eq!([datum.field("big"), datum.field("unset")], [Some(&Datum::Int(0)), Some(&Datum::Null)]);
    assert_eq!(datum.field("n"), Some(&Datum::UInt(u64::MAX)));
}

#[test]
fn protobuf_and_json_readers_follow_their_own_rules() {
    let writer = codec(Protobuf, "message A { optional bytes a = 1; }");
    let record = encoded(&writer, &json!({"a": "/w=="}));
    let read_as = |field| {
        frame(&record).decode_as(writer.schema(), &codec(Protobuf, &format!("message B {{ {field}; }}")))
    };
    assert_eq!(shown(read_as("optional int32 b = 1")), r#"{"b":null}"#);
    assert_eq!(shown(read_as("optional string b = 1")), "`b`: the string is not UTF-8");
    assert!(matches!(read_as("required bool c = 2"), Err(RecordError::Mismatch { path, .. }) if path == "c"));

    let open = codec(Json, r#"{"properties":{"b":{"type":"number"},"c":{"type":"string"}}}"#);
    let closed = codec(Json, r#"{"properties":{"b":{}},"additionalProperties":false}"#);
    let record = encoded(&open, &json!({"a": 1, "b": 2}));
    assert_eq!(shown(frame(&record).decode(open.schema())), r#"{"b":2.0,"c":null,"a":1}"#);
    assert_eq!(shown(frame(&record).decode_as(open.schema(), &closed)), "`a`: the schema has no such field");
    assert_eq!(
        shown(frame(&record).decode_as(open.schema(), &writer)),
        "the reader uses PROTOBUF and the writer JSON"
    );
}

#[test]
fn damage_gets_one_clear_error() {
    let too_complex = RecordError::TooComplex.to_string();
    let text = avro_record(r#"{"name":"s","type":"string"}"#);
    assert_eq!(read(&text, &[0xfe, 0xff, 0xff, 0xff, 0x0f, b'a']), "`s`: the record is cut short");
    assert_eq!(read(&text, &[0, 1, 2]), "2 bytes are left after the value");
    assert_eq!(
        read(&codec(Avro, r#"{"type":"array","items":"null"}"#), &[0xfe, 0xff, 0xff, 0xff, 0x0f]),
        too_complex
    );
    assert_eq!(read(&avro_record(r#"{"name":"next","type":["null","A"]}"#), &[2; 1000]), too_complex);

    let message = codec(Protobuf, "message A { optional A a = 1; }");
    assert_eq!(read(&message, &[0, 10, 2, 10, 9]), "`a`: the record is cut short");
    assert_eq!(read(&message, &[&[0], &[19; 1000][..]].concat()), too_complex);
    let nested = (0..1000).fold(Vec::new(), |inner, _| {
        [&[10, inner.len() as u8 | 0x80, (inner.len() >> 7) as u8], &inner[..]].concat()
    });
    assert_eq!(read(&message, &[&[0], &nested[..]].concat()), too_complex);

    let json = codec(Json, "{}");
    assert_eq!(read(&json, b"1 // one"), "line 1, column 3: expected the end of the record");
    assert_eq!(read(&json, &[b'['; 1000]), "the JSON is nested more than 200 levels deep");
}
