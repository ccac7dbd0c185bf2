//! The bytes of declared streams.

use trial_sql_compiler::Catalog;
use trial_streams_operators::Codec;

const COLUMNS: &str = "s STRING, d DECIMAL(30, 2), t TIMESTAMP, b BYTES";

fn codec(columns: &str, format: &str) -> Codec {
    let mut catalog = Catalog::default();
    catalog
        .execute_script(&format!(
            "CREATE STREAM s ({columns}) WITH (KAFKA_TOPIC='s', PARTITIONS=1, VALUE_FORMAT={format})"
        ))
        .unwrap();
    catalog.source("S").unwrap().value_codec.clone()
}

/// Reads a record, passes it through the internal encoding, and writes it again.
fn rewrite(codec: &Codec, text: &str) -> String {
    codec.decode(Some(text.as_bytes())).map_or_else(
        |error| error.to_string(),
        |value| {
            let stored = Codec::INTERNAL.decode(Codec::INTERNAL.to_bytes(&value).as_deref()).unwrap();
            String::from_utf8_lossy(&codec.to_bytes(&stored).unwrap()).into()
        },
    )
}

#[test]
fn json_keeps_digits_and_ignores_case_and_unknown_members() {
    let json = codec(COLUMNS, "'JSON'");
    let record =
        r#"{"x": [{}], "s": {"z": 1, "a": "é"}, "d": -12345678901234567890123.4, "T": "5", "b": "aGk="}"#;
    assert_eq!(
        rewrite(&json, record),
        r#"{"S":"{\"z\":1,\"a\":\"é\"}","D":-12345678901234567890123.40,"T":5,"B":"aGk="}"#
    );
    assert!((0..record.len()).all(|end| json.decode(Some(&record.as_bytes()[..end])).is_err()));
    assert_eq!(rewrite(&json, r#"{"d": 0.123}"#), "cannot read `0.123` as DECIMAL(30, 2) for `D`");
    assert_eq!(rewrite(&json, &"[".repeat(100_000)), "the JSON is nested more than 200 levels deep");
    assert_eq!(
        rewrite(&codec("m MAP<STRING, DOUBLE>", "'JSON', WRAP_SINGLE_VALUE=false"), r#"{"k": 1}"#),
        r#"{"k":1.0}"#
    );
}

#[test]
fn delimited_quotes_fields_and_counts_them() {
    let delimited = codec(COLUMNS, "'DELIMITED', VALUE_DELIMITER='|'");
    assert_eq!(rewrite(&delimited, "\"a|\"\"b\"|\"1\"||aGk=\r\n"), "\"a|\"\"b\"|1.00||aGk=");
    assert_eq!(rewrite(&delimited, "a|1"), "expected 4 delimited fields, found 2");
}

#[test]
fn kafka_numbers_have_a_fixed_size() {
    let kafka = codec("n INT", "'KAFKA'");
    assert_eq!(kafka.decode(Some(&[0, 0, 1, 2])).unwrap().field(0).as_i64(), Some(258));
    assert_eq!(rewrite(&kafka, "258"), "INTEGER in the KAFKA format has 4 bytes, not 3");
}
