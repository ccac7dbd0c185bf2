//! Hides the secret configs in requests to the REST proxy and to ksqlDB's API.

use serde::de::IgnoredAny;
use serde_json::{Deserializer, Value};
use trial_scenarios::secret::Mask;
use trial_service::http::without_byte_order_mark;
use trial_wire::http::HttpRequest;

/// Masks a request. A body without a secret keeps its bytes, and so do all records.
pub(super) fn mask_http(request: &mut HttpRequest) {
    let path = request.target.split('?').next().unwrap_or_default();
    let segments = Vec::from_iter(path.split('/').filter(|segment| !segment.is_empty()));
    let masked = match segments[..] {
        ["inserts-stream"] => inserts(&request.body),
        ["ksql" | "query" | "query-stream"] => changed(&request.body, statements),
        ["v3", .., "configs" | "broker-configs", name] => {
            changed(&request.body, |body| config(name, body.get_mut("value")))
        }
        ["v3", .., "configs:alter" | "broker-configs:alter"] => {
            changed(&request.body, |body| configs(body.get_mut("data")))
        }
        ["v3", "clusters", _, "topics"] => changed(&request.body, |body| configs(body.get_mut("configs"))),
        _ => None,
    };
    if let Some(masked) = masked {
        request.body = masked.into();
    }
}

/// Returns a JSON body after `mask`, unless that leaves it as it is.
fn changed(body: &[u8], mask: impl FnOnce(&mut Value)) -> Option<Vec<u8>> {
    let sent: Value = serde_json::from_slice(without_byte_order_mark(body)).ok()?;
    let mut masked = sent.clone();
    mask(&mut masked);
    (masked != sent).then(|| masked.to_string().into_bytes())
}

/// Masks the object that comes before the rows.
fn inserts(body: &[u8]) -> Option<Vec<u8>> {
    let body = without_byte_order_mark(body);
    let mut values = Deserializer::from_slice(body).into_iter::<IgnoredAny>();
    values.next()?.ok()?;
    let (first, rows) = body.split_at(values.byte_offset());

    let mut masked = changed(first, |first| {
        // A later piece of the body starts with a row.
        if first.get("target").is_some() {
            settings(first);
        }
    })?;
    masked.extend_from_slice(rows);
    Some(masked)
}

fn statements(body: &mut Value) {
    for field in ["ksql", "sql"] {
        if let Some(Value::String(script)) = body.get_mut(field) {
            *script = Mask::default().sql(script);
        }
    }
    settings(body);
}

fn settings(body: &mut Value) {
    for field in ["streamsProperties", "properties", "sessionVariables"] {
        if let Some(Value::Object(properties)) = body.get_mut(field) {
            for (name, value) in properties {
                config(name, Some(value));
            }
        }
    }
}

/// Masks a list of objects that have a `name` and a `value`.
fn configs(list: Option<&mut Value>) {
    for entry in list.and_then(Value::as_array_mut).into_iter().flatten() {
        let name = entry["name"].as_str().unwrap_or_default().to_owned();
        config(&name, entry.get_mut("value"));
    }
}

fn config(name: &str, value: Option<&mut Value>) {
    if let Some(Value::String(text)) = value {
        *text = Mask::default().config(name, text);
    }
}
