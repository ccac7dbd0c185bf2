use serde_json::Value as Json;
use trial_node::{Span, Time};
use trial_sorted::SortedSet;

use super::{RecordGenerator, StructuredRecords};

type Sent = (Option<String>, Option<String>, i64);

/// Generates the records with these numbers, as if one were due each second.
fn generate(text: &str, numbers: std::ops::Range<u64>) -> Vec<Sent> {
    let records: StructuredRecords = toml::from_str(text).unwrap();
    records.check().unwrap();
    let mut generator = RecordGenerator::new(records, "orders");
    let text = |bytes: Option<&[u8]>| bytes.map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    let sent = numbers.map_while(|number| {
        let timestamp = generator.generate(number, Time::ZERO + Span::from_secs(number));
        let (key, value) = generator.record();
        (!generator.ends_before(number)).then(|| (text(key), text(value), timestamp))
    });
    sent.collect()
}

fn sent(key: &str, value: &str, timestamp: i64) -> Sent {
    (Some(key.to_owned()), Some(value.to_owned()), timestamp)
}

#[test]
fn a_group_shares_its_fields_in_each_format() {
    let text = r#"key = "tx"
        group = 2
        fields = [{ name = "tx", sequence = 7, prefix = "t", shared = true }, { name = "item", cycle = ['a,"b', 2] },
                  { name = "at", event_time = true }]"#;
    let json = [
        sent("t7", r#"{"tx":"t7","item":2,"at":1000}"#, 1000),
        sent("t8", r#"{"tx":"t8","item":"a,\"b","at":2000}"#, 2000),
    ];
    assert_eq!(generate(text, 1..3), json);
    assert_eq!(generate(&format!("format = 'delimited'\n{text}"), 0..1), [sent("t7", r#""a,""b",0"#, 0)]);
}

#[test]
fn rows_are_sent_once_as_written() {
    let text = "key_format = 'int'\nrows = [{ key = 1, value = { x = 1 }, timestamp = 5 }, { key = 'a', value = '{' }, {}]";
    assert_eq!(
        generate(text, 0..9),
        [sent("\0\0\0\x01", r#"{"x":1}"#, 5), sent("a", "{", 1000), (None, None, 2000)]
    );
}

#[test]
fn draws_follow_their_odds_and_depend_on_the_number_alone() {
    let text = r#"tombstone_percent = 10
        late = { percent = "20%", by = "5s" }
        fields = [{ name = "user", choice = ["a", "never", "b"], weights = [3, 0, 1] },
                  { name = "home", range = [1, 9], decimals = 3, by = "user", outliers = { percent = 5, choice = [0] } },
                  { name = "tags", value = "x", list = [0, 2] }]"#;
    let all = generate(text, 0..2000);
    assert_eq!(generate(text, 500..510), all[500..510]);
    let values: Vec<Json> = all.iter().filter_map(|(_, value, _)| value.as_ref()?.parse().ok()).collect();
    let count = |name: &str, value: Json| values.iter().filter(|it| it[name] == value).count();
    let distinct = |name: &str| values.iter().map(|it| it[name].to_string()).collect::<SortedSet<_>>().len();
    assert!((1740..1860).contains(&values.len()));
    assert!((380..520).contains(&count("user", "b".into())));
    assert!((55..125).contains(&count("home", 0.into())));
    assert_eq!([distinct("user"), distinct("home"), distinct("tags")], [2, 3, 3]);
    let late = all.iter().zip(0..).filter(|((.., at), number)| (1..=5000).contains(&(number * 1000 - at)));
    assert!((330..470).contains(&late.count()));
}

#[test]
fn mistakes_name_the_field_and_the_fix() {
    for (field, what) in [
        ("choice = []", "exactly one of"),
        ("choice = [1], weights = [0]", "at least one above 0"),
        ("range = [1, 2], by = 'x'", "an earlier field"),
        ("range = [0.5, 2]", "needs `decimals`"),
        ("range = [0, 1e18]", "15 digits"),
        ("value = 1, outliers = { percent = 1 }", "either `range` or `choice`"),
    ] {
        let records: StructuredRecords =
            toml::from_str(&format!("fields = [{{ name = 'x', {field} }}]")).unwrap();
        let error = records.check().unwrap_err().what;
        assert!(error.starts_with("field \"x\": ") && error.contains(what), "{error}");
    }
}
