//! Debezium's routers against the answers of the real ones. `scripts/conformance/debezium/routers` renews those.

use serde_json::{Value, json};
use trial_connect_api::{Data, Record, Settings, Transforms};
use trial_schema_formats::Shape;
use trial_wire::TopicName;

use crate::transforms::chain;
use crate::{decode, encoded_text, properties};

#[test]
fn the_routers_answer_as_the_real_ones() {
    let lines = include_str!("routers.tsv").lines().filter(|line| !line.starts_with('#'));
    let rows = Vec::from_iter(lines.map(|line| Vec::from_iter(line.split('\t'))));
    let sample = |name: &str| rows.iter().find(|row| row[0] == name).map(|row| row[1]);

    for row in rows.iter().filter(|row| row.len() > 2) {
        let [transform, key, value, operation, payload, real] = row[..] else { panic!("{row:?}") };
        let [key, value] = [key, value].map(|name| {
            let Some(json) = sample(name) else { return Data::Null };
            let payload = if payload == "null" { Value::Null } else { payload.into() };
            decode(
                "Json",
                json.replace("$OP", operation).replace("$PAYLOAD", &payload.to_string()).as_bytes(),
            )
            .unwrap()
        });

        let record = Record::new(TopicName("db.shard1.outbox".into()), key, value);
        let ours = answer(transform, Record { partition: Some(3), timestamp: Some(5), ..record });
        assert_eq!(ours, serde_json::from_str::<Value>(real).unwrap(), "{transform} {operation} {payload}");
    }
}

fn answer(transform: &str, mut record: Record) -> Value {
    let Ok(transforms) = Settings::parse(&properties(&chain(transform)), Transforms::read) else {
        return "refused".into();
    };
    match transforms.apply(&mut record, None) {
        Ok(true) => {}
        Ok(false) => return "dropped".into(),
        Err(_) => return "failed".into(),
    }

    let headers =
        record.headers.iter().map(|it| json!([String::from_utf8_lossy(&it.name), described(&it.value)]));
    let Record { topic, partition, timestamp, key, value, .. } = &record;
    json!([topic.as_str(), partition, timestamp, described(key), described(value), Value::from_iter(headers)])
}

fn described(data: &Data) -> Value {
    let Some(shape) = data.shape().filter(|_| !data.is_null()) else { return Value::Null };
    let value: Value = serde_json::from_str(&encoded_text("Json schemas.enable=false", data)).unwrap();
    json!([outline(shape), value])
}

fn outline(shape: &Shape) -> String {
    match shape {
        Shape::Optional(inner) => outline(inner) + "?",
        Shape::List(items) => format!("[{}]", outline(items)),
        Shape::Record { name, fields } => {
            let fields = fields.iter().map(|field| format!("{}:{}", field.name, outline(&field.shape)));
            format!("{name}{{{}}}", Vec::from_iter(fields).join(","))
        }
        Shape::Text => "string".to_owned(),
        Shape::Bool => "boolean".to_owned(),
        Shape::Double => "float64".to_owned(),
        other => format!("{other:?}").to_lowercase(),
    }
}
