//! Hides the secrets in the connectors' configs that clients send to Connect's REST API.

use serde_json::Value;
use trial_scenarios::secret::{HIDDEN, Mask};
use trial_service::http::{Target, without_byte_order_mark};
use trial_wire::http::HttpRequest;

/// Masks a request, also one that a worker will refuse. A body without a secret keeps its bytes.
pub(super) fn mask_connectors(request: &mut HttpRequest, mask: &Mask) {
    let target = Target::new(&request.target);
    let body = without_byte_order_mark(&request.body);
    let is_for_connect =
        target.segments.first().is_some_and(|it| it == "connectors" || it == "connector-plugins");
    // A source's offset may be called `token`.
    if !is_for_connect || target.fits("connectors/{name}/offsets") || body.trim_ascii().is_empty() {
        return;
    }

    let Ok(sent) = serde_json::from_slice::<Value>(body) else {
        // Nothing in it can be told from a secret, and the stand-in is no JSON either.
        request.body = HIDDEN.into();
        return;
    };
    let mut masked = sent.clone();
    mask_value("", &mut masked, mask);
    if masked != sent {
        request.body = masked.to_string().into();
    }
}

fn mask_value(name: &str, value: &mut Value, mask: &Mask) {
    match value {
        Value::Object(members) => members.iter_mut().for_each(|(name, value)| mask_value(name, value, mask)),
        Value::Array(items) => items.iter_mut().for_each(|item| mask_value(name, item, mask)),
        Value::String(text) => *text = mask.config(name, text),
        Value::Number(number) => {
            let text = number.to_string();
            let masked = mask.config(name, &text);
            if masked != text {
                *value = masked.into();
            }
        }
        Value::Bool(_) | Value::Null => {}
    }
}

#[cfg(test)]
mod tests {

    use trial_sorted::SortedMap;
    use trial_wire::http::Method;

    use super::*;

    fn masked(target: &str, body: &'static str) -> String {
        let mask = Mask::standing_in(&SortedMap::from([("alice".to_owned(), "wonder".to_owned())]));
        let mut request = HttpRequest::new(Method::PUT, target, body);
        mask_connectors(&mut request, &mask);
        String::from_utf8(request.body.into()).unwrap()
    }

    #[test]
    fn no_form_of_a_request_keeps_a_password() {
        for (target, body) in [
            ("/connectors", r#"{"name": "a", "config": {"connection.password": "4711"}}"#),
            ("/connectors/", "\u{feff}{\"config\": {\"database.password\": 4711}}"),
            (
                "/connectors/a/config",
                r#"{"connection.url": "jdbc:postgresql://db/shop?user=a&password=4711"}"#,
            ),
            ("/connectors/a/config", r#"{"connection.url": "jdbc:oracle:thin:scott/4711@//db:1521/shop"}"#),
            ("/%63onnectors/a", r#"{"connection.uri": "mongodb://a:4711@db"}"#),
            ("/connectors/a/tasks", r#"[{"value.converter.basic.auth.user.info": "a:4711"}]"#),
            ("/connector-plugins/Jdbc/config/validate", r#"{"aws.secret.access.key": "4711"}"#),
            ("/connectors", r#"{"config": {"connection.password": "4711",}}"#),
        ] {
            let masked = masked(target, body);
            assert!(!masked.contains("4711") && masked.contains(HIDDEN), "{masked}");
        }
    }

    #[test]
    fn other_bodies_keep_their_bytes_and_users_their_login() {
        let offsets = r#"{"offsets": [{"partition": {}, "offset": {"token": "7"}}]}"#;
        assert_eq!(masked("/connectors/a/offsets", offsets), offsets);
        assert_eq!(masked("/connectors/a/config", r#"{"tasks.max": 2}"#), r#"{"tasks.max": 2}"#);

        let login =
            r#"{"producer.override.sasl.jaas.config": "PlainLoginModule required password='wonder';"}"#;
        assert!(masked("/connectors/a/config", login).contains("password='stand-in-1'"));
    }
}
