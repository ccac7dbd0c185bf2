//! Each transform on records with and without schemas.

use trial_connect_api::{Data, Record, Settings, Transforms};
use trial_java::answers::{self, PatternCase};
use trial_node::Offset;
use trial_wire::TopicName;

use crate::{decode, encoded_text, properties};

const PLAIN: &str = "Json schemas.enable=false";

/// Spells out a chain in which `|` starts the next transform: `TYPE NAME=VALUE | TYPE`.
pub fn chain(text: &str) -> String {
    let steps: Vec<_> = text.split(" | ").collect();
    let aliases: Vec<_> = (0..steps.len()).map(|index| format!("t{index}")).collect();
    let spelled = steps.iter().zip(&aliases).map(|(step, alias)| {
        format!(" transforms.{alias}.type={}", step.replace(' ', &format!(" transforms.{alias}.")))
    });
    format!("transforms={}{}", aliases.join(","), spelled.collect::<String>())
}

fn apply(config: &str, value: Data) -> Result<Option<Record>, String> {
    let transforms = Settings::parse(&properties(config), Transforms::read).unwrap();
    let mut record = Record::new(TopicName("shop.orders".into()), Data::Null, value);
    (record.partition, record.timestamp) = (Some(2), Some(1_700_000_000_123));
    let is_kept = transforms.apply(&mut record, Some(Offset(9))).map_err(|(_, error)| error.message)?;
    Ok(is_kept.then_some(record))
}

fn plain(json: &str) -> Data {
    decode(PLAIN, json.as_bytes()).unwrap()
}

fn typed(fields: &str, name: &str, payload: &str) -> Data {
    let json = format!(
        r#"{{"schema":{{"type":"struct","name":"{name}","fields":[{fields}]}},"payload":{payload}}}"#
    );
    decode("Json", json.as_bytes()).unwrap()
}

const ORDER: &str = r#"{"id":300,"note":"12","to":{"city":"Oslo"}}"#;

fn order() -> Data {
    let fields = r#"{"field":"id","type":"int64"},{"field":"note","type":"string","optional":true},
        {"field":"to","type":"struct","optional":true,"fields":[{"field":"city","type":"string"}]}"#;
    typed(fields, "order", ORDER)
}

#[test]
fn values_change_alike_with_and_without_a_schema() {
    let cases = [
        ("ReplaceField$Value exclude=to renames=note:text", r#"{"id":300,"text":"12"}"#),
        (
            "ReplaceField$Value include=id | InsertField$Value topic.field=t offset.field=o!",
            r#"{"id":300,"t":"shop.orders","o":9}"#,
        ),
        (
            "ExtractField$Value field=to | InsertField$Value timestamp.field=at static.field=s static.value=x",
            r#"{"city":"Oslo","at":1700000000123,"s":"x"}"#,
        ),
        ("MaskField$Value fields=id,note", r#"{"id":0,"note":"","to":{"city":"Oslo"}}"#),
        ("MaskField$Value fields=note replacement=***", r#"{"id":300,"note":"***","to":{"city":"Oslo"}}"#),
        (
            "ExtractField$Value field=to.city field.syntax.version=V2 | HoistField$Value field=c",
            r#"{"c":"Oslo"}"#,
        ),
        ("Flatten$Value delimiter=_", r#"{"id":300,"note":"12","to_city":"Oslo"}"#),
        ("Cast$Value spec=id:int8,note:float64", r#"{"id":44,"note":12.0,"to":{"city":"Oslo"}}"#),
        ("ExtractField$Value field=id | Cast$Value spec=string", r#""300""#),
        (
            "ExtractField$Value field=id | TimestampConverter$Value target.type=string unix.precision=seconds format=yyyy-MM-dd'T'HH:mm:ssX",
            r#""1970-01-01T00:05:00Z""#,
        ),
        ("HeaderFrom$Value fields=id,to headers=a,b operation=move", r#"{"note":"12"}"#),
    ];

    for (steps, expected) in cases {
        for value in [plain(ORDER), order()] {
            let has_schema = value.shape().is_some();
            let changed = apply(&chain(steps), value).unwrap().unwrap().value;
            assert_eq!(
                (encoded_text(PLAIN, &changed).as_str(), changed.shape().is_some()),
                (expected, has_schema),
                "{steps}"
            );

            // The new schema describes the new value.
            assert_eq!(
                decode("Json", encoded_text("Json", &changed).as_bytes()).unwrap(),
                changed,
                "{steps}"
            );
        }
    }
}

#[test]
fn keys_topics_and_headers_change() {
    let steps = "ValueToKey fields=id | ExtractField$Key field=id | RegexRouter regex=shop\\.(.*) replacement=$1_copy \
        | TimestampRouter | InsertHeader header=a value.literal=1 | HeaderFrom$Value fields=note headers=b operation=copy \
        | DropHeaders headers=a";
    let record = apply(&chain(steps), order()).unwrap().unwrap();

    assert_eq!((record.key.to_string().as_str(), &*record.topic.0), ("300", "orders_copy-20231114"));
    let headers: Vec<_> =
        record.headers.iter().map(|header| (&header.name[..], header.value.to_string())).collect();
    assert_eq!(headers, [(&b"b"[..], "12".to_owned())]);
    assert_eq!(record.value, order());
}

#[test]
fn times_are_read_in_their_zone() {
    let steps = "TimestampConverter$Value field=at target.type=unix format=ddMMMyyyy_hh:mm:ss.SSSaXXX";
    let record = apply(&chain(steps), plain(r#"{"at":"14Nov2023_11:13:20.123PM+01:00"}"#)).unwrap().unwrap();
    assert_eq!(encoded_text(PLAIN, &record.value), r#"{"at":1700000000123}"#);
}

#[test]
fn a_predicate_decides_where_a_transform_applies() {
    let is_kept = |predicate: &str, negate: bool, value| {
        let filter = chain(&format!("Filter predicate=p negate={negate}"));
        apply(&format!("{filter} predicates=p predicates.p.type={predicate}"), value).unwrap().is_some()
    };
    assert!(!is_kept("RecordIsTombstone", false, Data::Null) && is_kept("RecordIsTombstone", false, order()));
    assert!(is_kept("TopicNameMatches predicates.p.pattern=shop.*", true, order()));
    assert!(!is_kept("TopicNameMatches predicates.p.pattern=shop", true, order()));
    assert!(is_kept("HasHeaderKey predicates.p.name=x", false, order()));
}

#[test]
fn a_tombstone_passes_and_a_wrong_record_fails() {
    let steps = "InsertField$Value topic.field=t | Flatten$Value | Cast$Value spec=a:int8 | ExtractField$Value field=a";
    assert_eq!(apply(&chain(steps), Data::Null).unwrap().unwrap().value, Data::Null);

    let error = |steps, value| apply(&chain(steps), value).unwrap_err();
    assert_eq!(
        error("Flatten$Value", Data::text("x")),
        "Only Struct objects supported for [flattening], found: STRING"
    );
    assert_eq!(
        error("ValueToKey fields=id", Data::Null),
        "Only Map objects supported in absence of schema for [copying fields from value to key], found: null"
    );
    assert_eq!(error("ExtractField$Value field=nope", order()), "Unknown field: nope");
    assert!(error("Cast$Value spec=a:int8", plain(r#"{"a":"300"}"#)).contains("this STRING to Int8"));
}

#[test]
fn change_events_become_rows() {
    let row = r#""type":"struct","optional":true,"fields":[{"field":"id","type":"int32"}]"#;
    let fields = format!(
        r#"{{"field":"before",{row}}},{{"field":"after",{row}}},{{"field":"op","type":"string"}},
        {{"field":"source","type":"struct","fields":[{{"field":"table","type":"string"}}]}}"#
    );
    let event = |rows: &str| {
        typed(&fields, "shop.orders.Envelope", &format!(r#"{{{rows},"source":{{"table":"orders"}}}}"#))
    };
    let results = |settings: &str| {
        let events =
            [event(r#""after":{"id":1},"op":"c""#), event(r#""before":{"id":1},"op":"d""#), Data::Null];
        let config = chain(&format!("io.debezium.transforms.ExtractNewRecordState{settings}"));
        let kept = events.into_iter().filter_map(|event| apply(&config, event).unwrap());
        kept.map(|record| encoded_text(PLAIN, &record.value)).collect::<Vec<_>>().join(" ")
    };

    assert_eq!(results(""), r#"{"id":1} tombstone"#);
    assert_eq!(results(" delete.handling.mode=rewrite drop.tombstones=false"), r#"{"id":1} tombstone"#);
    assert_eq!(
        results(" delete.tombstone.handling.mode=drop add.fields=op,table:t"),
        r#"{"id":1,"__op":"c","__t":"orders"}"#
    );
    assert_eq!(
        results(" delete.tombstone.handling.mode=rewrite-with-tombstone"),
        r#"{"id":1,"__deleted":"false"} {"id":1,"__deleted":"true"} tombstone"#
    );
}

#[test]
fn another_vendors_transform_is_skipped_with_those_that_need_it() {
    let needy = "ExtractField$Value field=added | ExtractField$Value field=to";
    assert!(apply(&chain(needy), order()).is_err());

    let config = chain(&format!("io.debezium.transforms.Filter | {needy}"));
    let record = apply(&config, order()).unwrap().unwrap();
    assert_eq!(encoded_text(PLAIN, &record.value), r#"{"city":"Oslo"}"#);

    let gaps = Settings::validate(&properties(&config), Transforms::read).gaps;
    assert!(gaps[0].starts_with("Trial has no transform io.debezium.transforms.Filter"), "{gaps:?}");
}

#[test]
fn each_mistake_is_reported_at_its_setting() {
    let cases = [
        ("Encrypt", "type", "Class Encrypt could not be found. Trial has ByLogicalTableRouter, Cast,"),
        ("org.apache.kafka.connect.transforms.RegexRuoter", "type", "transforms.RegexRouter?"),
        (
            "io.debezium.transforms.EventRouter",
            "type",
            "Did you mean io.debezium.transforms.outbox.EventRouter?",
        ),
        ("org.apache.kafka.connect.transforms.Filter$Value", "type", "Filter$Value could not be found"),
        ("Cast", "type", "Did you mean Cast$Key or Cast$Value?"),
        ("Cast$Key spec=a:int9", "spec", "Invalid type found in casting spec: int9"),
        ("MaskField$Key fields=,", "fields", "Empty list"),
        ("ReplaceField$Key renames=a", "renames", "Invalid rename mapping: a"),
        ("RegexRouter regex=( replacement=x", "regex", "Invalid regex"),
        ("TimestampRouter timestamp.format=ww", "timestamp.format", "no pattern letter 'w'"),
        ("TimestampConverter$Key target.type=string", "format", "requires format option"),
        ("Filter predicate=p", "predicate", "`predicates` does not list it"),
        ("HoistField$Key", "field", "Missing required configuration \"transforms.t0.field\""),
    ];
    for (steps, setting, expected) in cases {
        let errors = Settings::validate(&properties(&chain(steps)), Transforms::read).errors;
        assert!(errors[&format!("transforms.t0.{setting}")][0].contains(expected), "{errors:?}");
    }
}

#[test]
fn a_routers_pattern_has_javas_answers() {
    for PatternCase { pattern, topic, matches, marked } in answers::patterns_in_configs() {
        let mut config = properties(&chain("RegexRouter replacement=<$0>"));
        config.insert("transforms.t0.regex".to_owned(), pattern.to_owned());
        let routed = Settings::parse(&config, Transforms::read).ok().map(|transforms| {
            let mut record = Record::new(TopicName(topic.into()), Data::Null, Data::Null);
            assert!(transforms.apply(&mut record, None).is_ok());
            record.topic.to_string()
        });

        // Only a name that matches as a whole is changed, and then only its first match.
        let expected = marked.map(|marked| match marked.split_once('>') {
            Some((first, rest)) if matches == Some(true) => {
                format!("{first}>{}", rest.replace(['<', '>'], ""))
            }
            _ => topic.to_owned(),
        });
        assert_eq!(routed, expected, "{pattern}");
    }
}
