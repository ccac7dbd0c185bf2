//! Shapes from schemas, and schemas from shapes.

use trial_schema_formats::SchemaType::{self, Avro, Json, Protobuf};
use trial_schema_formats::{Codec, Datum, Field, Nullable, Schema, Shape, TimeUnit};

use crate::decoding::frame;
use crate::parsed;

fn record(name: &str, fields: Vec<(&str, Shape)>) -> Shape {
    Shape::Record {
        name: name.into(),
        fields: fields.into_iter().map(|(name, shape)| Field::new(name, shape)).collect(),
    }
}

fn field_shapes(schema: &Schema) -> Vec<Shape> {
    let Ok(Shape::Record { fields, .. }) = schema.shape(None) else { panic!("{schema:?}") };
    fields.into_iter().map(|field| field.shape).collect()
}

fn round_trip(schema: &Schema, datum: &Datum) -> Datum {
    let mut bytes = Vec::new();
    Codec::new(schema, 1, None).unwrap().encode_datum(datum, &mut bytes).unwrap();
    frame(&bytes).decode(schema).unwrap()
}

#[test]
fn a_row_of_sql_keeps_its_values_in_every_format() {
    let text = |text: &str| Datum::Text(text.into());
    let map = |values: Shape| Shape::Map(Box::new(Shape::Text.optional()), Box::new(values.optional()));
    let price = Shape::Decimal { precision: Some(4), scale: Some(2) };
    let columns = [
        ("PRICE", price.clone(), Datum::Decimal { unscaled: (-150).into(), scale: 2 }),
        ("SMALL", Shape::Int8, Datum::Int(-3)),
        ("AT", Shape::Timestamp(TimeUnit::Millis), Datum::Timestamp(-1_000_000)),
        ("DAY", Shape::Date, Datum::Date(20_000)),
        ("TIME", Shape::Time(TimeUnit::Millis), Datum::Time(3_661_001_000_000)),
        ("RAW", Shape::Bytes, Datum::Bytes(vec![0, 255])),
        ("LIST", Shape::List(Box::new(Shape::Double.optional())), Datum::List(vec![Datum::Double(0.5)])),
        (
            "MAPS",
            map(map(Shape::Int64)),
            Datum::Map(vec![(text("a"), Datum::Map(vec![(text("b"), Datum::Int(1))]))]),
        ),
        (
            "INNER",
            record("", vec![("X", Shape::Bool.optional())]),
            Datum::Record(vec![("X".into(), Datum::Bool(true))]),
        ),
        ("NOTHING", Shape::Date, Datum::Null),
    ];
    let shape =
        record("a.b.Row", columns.iter().map(|(name, shape, _)| (*name, shape.clone().optional())).collect());
    let row = Datum::Record(columns.iter().map(|(name, _, value)| ((*name).into(), value.clone())).collect());

    for schema_type in SchemaType::ALL {
        let schema = Schema::from_shape(schema_type, &shape).unwrap();
        assert_eq!(round_trip(&schema, &row), row, "{schema:?}");
        let shapes = field_shapes(&schema);
        assert_eq!([shapes[0].required(), shapes[1].required()], [&price, &Shape::Int8], "{schema:?}");
        assert!(matches!(shapes[7].required(), Shape::Map(..)), "{schema:?}");
    }
}

#[test]
fn schemas_look_like_those_of_connect() {
    let shape = record("", vec![("ID", Shape::Int64.optional())]);
    let text = |schema_type, shape| {
        Schema::from_shape(schema_type, shape).map(|schema| schema.canonical().to_owned())
    };
    assert!(text(Avro, &shape).unwrap().contains(r#"[{"name":"ID","type":["null","long"],"default":null}]"#));
    assert!(text(Json, &shape).unwrap().contains(
        r#"{"oneOf":[{"type":"null"},{"type":"integer","connect.type":"int64"}],"connect.index":0}"#
    ));
    assert!(text(Protobuf, &shape).unwrap().contains("message ConnectDefault1 {\n  int64 ID = 1;\n}"));

    assert_eq!(text(Avro, &Shape::Text).unwrap(), r#""string""#);
    assert!(text(Protobuf, &Shape::Text).unwrap_err().to_string().contains("needs a record"));
    let odd = record("", vec![("A = 1; int32 B", Shape::Int32)]);
    assert!(text(Protobuf, &odd).unwrap_err().to_string().contains("not a valid name"));

    let null = Datum::Record(vec![("ID".into(), Datum::Null)]);
    let stored =
        |nullable| round_trip(&Schema::protobuf_from_shape(&shape, nullable).unwrap(), &null).to_json();
    assert_eq!(
        [Nullable::Zero, Nullable::Optional, Nullable::Wrapper].map(stored),
        [r#"{"ID":0}"#, r#"{"ID":null}"#, r#"{"ID":null}"#]
    );
}

#[test]
fn recursion_is_named_and_an_explosion_is_refused() {
    for (schema_type, text) in [
        (Avro, r#"{"type":"record","name":"A","fields":[{"name":"a","type":["null","A"]}]}"#),
        (Json, r##"{"title":"A","properties":{"a":{"$ref":"#"}}}"##),
        (Protobuf, "message A { optional A a = 1; }"),
    ] {
        assert_eq!(field_shapes(&parsed(schema_type, text)), [Shape::Recursive("A".into()).optional()]);
    }

    let doubling: String = (0..40)
        .map(|i| format!("message M{i} {{ optional M{0} a = 1; optional M{0} b = 2; }}", i + 1))
        .collect();
    let error = parsed(Protobuf, &format!("{doubling} message M40 {{}}")).shape(None).unwrap_err();
    assert_eq!(error.to_string(), "the schema expands to more than 100,000 types or 250 levels");
}

#[test]
fn json_schema_merges_all_of_and_orders_by_index() {
    let schema = parsed(
        Json,
        r#"{"allOf":[{"properties":{"c":{"type":["null","integer"]},"b":{"enum":["x"],"connect.index":1}}},
            {"properties":{"a":{"oneOf":[{"type":"boolean"},{"type":"string"}],"connect.index":0}},"required":["a","b"]}]}"#,
    );
    let branches =
        vec![("connect_union_field_0".into(), Shape::Bool), ("connect_union_field_1".into(), Shape::Text)];
    assert_eq!(
        field_shapes(&schema),
        [Shape::Union(branches), Shape::Enum(vec!["x".into()]), Shape::Int64.optional()]
    );
}
