//! Random values, and the properties of the codecs on them.

use std::sync::LazyLock;

use proptest::prelude::*;
use trial_schema_formats::SchemaType::{Avro, Json, Protobuf};
use trial_schema_formats::{Codec, Datum, Frame, RecordError};
use trial_sorted::SortedSet;

use crate::decoding::frame;
use crate::encoding::{codec, encoded};

const AVRO: &str = r#"{"type":"record","name":"Node","namespace":"a","fields":[
    {"name":"id","type":{"type":"string","logicalType":"uuid"}},
    {"name":"any","type":["null","boolean","int","long","float","double","bytes","string"]},
    {"name":"price","type":{"type":"fixed","name":"Price","size":3,"logicalType":"decimal","precision":6,"scale":2}},
    {"name":"times","type":{"type":"array","items":[
        {"type":"int","logicalType":"time-millis"},{"type":"long","logicalType":"timestamp-micros"}]}},
    {"name":"kind","type":{"type":"enum","name":"Kind","symbols":["A","B"]}},
    {"name":"children","type":{"type":"map","values":"Node"}},
    {"name":"left","type":["Node",{"type":"record","name":"Leaf","fields":[]}]},
    {"name":"right","type":["Node","Leaf"]}]}"#;

const PROTO_3: &str = "syntax = 'proto3'; import 'google/protobuf/timestamp.proto'; import 'google/protobuf/struct.proto';
    import 'google/protobuf/wrappers.proto'; import 'google/protobuf/duration.proto'; import 'google/type/date.proto';
    import 'confluent/type/decimal.proto';
    message Node {
        enum Kind { A = 0; B = 1; }
        Kind kind = 9; repeated Node children = 1; map<sint32, Node> by_number = 2; optional fixed64 big_number = 3;
        oneof either { float f = 4; bytes b = 5; Node next = 6; } repeated double numbers = 7; map<bool, string> flags = 8;
        google.protobuf.Timestamp at = 10; google.protobuf.Struct extra = 11; google.protobuf.UInt64Value count = 12;
        google.protobuf.Duration took = 13; google.type.Date day = 14; confluent.type.Decimal price = 15;
    }";

const PROTO_2: &str =
    "message A { required sfixed32 n = 1; repeated group G = 2 { optional A a = 3; } repeated bool b = 4; }";

const JSON: &str = r##"{"type":"object","additionalProperties":false,"required":["code","n","tags","tree"],"properties":{
    "code":{"type":"string","pattern":"^[A-Z]{3}-\\d+(\\.x)?$","minLength":8,"maxLength":20},
    "mail":{"type":"string","format":"email"},
    "n":{"type":"integer","exclusiveMinimum":-50,"maximum":-10,"multipleOf":7},
    "share":{"type":["null","number"],"exclusiveMinimum":0,"exclusiveMaximum":0.001},
    "tags":{"type":"array","items":{"enum":["a","b","c"]},"minItems":2,"uniqueItems":true},
    "pair":{"type":"array","items":[{"const":1},{"type":"boolean"}],"additionalItems":false},
    "labels":{"type":"object","patternProperties":{"^x-[a-z]+$":{"type":"integer"}},"additionalProperties":false},
    "tree":{"$ref":"#/definitions/tree"}},
    "dependencies":{"mail":["pair"]},
    "definitions":{"tree":{"oneOf":[{"type":"integer"},{"type":"object","required":["l","r"],
        "properties":{"l":{"$ref":"#/definitions/tree"},"r":{"$ref":"#/definitions/tree"}}}]}}}"##;

static CODECS: LazyLock<[Codec; 4]> = LazyLock::new(|| {
    [codec(Avro, AVRO), codec(Protobuf, PROTO_3), codec(Protobuf, PROTO_2), codec(Json, JSON)]
});

fn random(codec: &Codec, seed: u64) -> Result<Datum, RecordError> {
    let mut state = seed;
    codec.random(&mut || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        state
    })
}

fn random_record(codec: &Codec, seed: u64) -> (Datum, Vec<u8>) {
    let datum = random(codec, seed).unwrap_or_else(|error| panic!("{error}: {codec:?}"));
    let mut record = Vec::new();
    codec.encode_datum(&datum, &mut record).unwrap_or_else(|error| panic!("{error}: {datum}"));
    (datum, record)
}

#[test]
fn values_differ_between_seeds_only() {
    for codec in &*CODECS {
        assert_eq!(random(codec, 1), random(codec, 1));
        assert_eq!(SortedSet::from_iter((0..10).map(|seed| random_record(codec, seed).1)).len(), 10);
    }
}

#[test]
fn a_schema_without_values_is_refused() {
    let endless = "no value fits, since the type always contains itself";
    for (schema_type, text, ending) in [
        (Avro, r#"{"type":"record","name":"A","fields":[{"name":"a","type":"A"}]}"#, endless),
        (Protobuf, "message A { required A a = 1; }", endless),
        (Json, r##"{"type":"object","required":["a"],"properties":{"a":{"$ref":"#"}}}"##, endless),
        (Json, r#"{"type":"integer","minimum":2,"maximum":1}"#, "expected a number at most 1, found 2"),
        (Json, r#"{"type":"string","minLength":1e18}"#, "about a million values"),
        (Avro, r#"{"type":"fixed","name":"A","size":2000000000}"#, "about a million values"),
    ] {
        let error = random(&codec(schema_type, text), 1).unwrap_err().to_string();
        assert!(error.ends_with(ending), "{error}");
    }
}

proptest! {
    #[test]
    fn a_value_survives_its_bytes_and_its_native_json(seed: u64) {
        for codec in &*CODECS {
            let (datum, record) = random_record(codec, seed);
            prop_assert!(record.len() < 20_000);
            prop_assert_eq!(&frame(&record).decode(codec.schema())?, &datum);

            // Another parse of the text takes the path on which two schemas are resolved.
            let twin = crate::encoding::codec(codec.schema().schema_type(), codec.schema().canonical());
            prop_assert_eq!(&frame(&record).decode_as(codec.schema(), &twin)?, &datum);

            // `serde_json` sorts the keys of maps.
            let native = |record| serde_json::from_str::<serde_json::Value>(&frame(record).to_native_json(codec.schema()).unwrap()).unwrap();
            let again = encoded(codec, &native(&record));
            prop_assert_eq!(native(&again), native(&record));
        }
    }

    #[test]
    fn a_cut_record_is_damaged(seed: u64, at: prop::sample::Index) {
        // Protobuf cannot tell a cut between two fields.
        for codec in [&CODECS[0], &CODECS[3]] {
            let (_, record) = random_record(codec, seed);
            let cut = Frame::read(&record[..at.index(record.len())], None).and_then(|frame| frame.decode(codec.schema()));
            prop_assert!(matches!(cut, Err(RecordError::Damaged { .. } | RecordError::NotFramed)), "{cut:?}");
        }
    }

    #[test]
    fn changed_bytes_give_an_error_or_valid_json(seed: u64, changes in prop::collection::vec(any::<(prop::sample::Index, u8)>(), 1..20)) {
        for codec in &*CODECS {
            let (_, mut record) = random_record(codec, seed);
            for (at, byte) in &changes {
                let at = 5 + at.index(record.len() - 5);
                record[at] = *byte;

                let plain = frame(&record).decode(codec.schema()).map(|datum| datum.to_json());
                for text in [plain, frame(&record).to_native_json(codec.schema())].into_iter().flatten() {
                    prop_assert!(serde_json::from_str::<serde_json::Value>(&text).is_ok(), "{text}");
                }
            }
        }
    }
}
