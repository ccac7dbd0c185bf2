//! Replaces values in JSON. Names and nesting stay, so that a server finds the same fault with a request.

use serde_json::Value;
use trial_scenarios::secret::HIDDEN;

/// Hides all texts and numbers.
pub(super) fn hide(value: &mut Value) {
    match value {
        Value::Object(members) => members.values_mut().for_each(hide),
        Value::Array(items) => items.iter_mut().for_each(hide),
        Value::String(text) if text.is_empty() => {}
        Value::String(_) | Value::Number(_) => *value = HIDDEN.into(),
        Value::Bool(_) | Value::Null => {}
    }
}

/// Masks the value of a setting as text. One that stays keeps its type.
pub(super) fn rewrite(value: &mut Value, mask: &dyn Fn(&str) -> String) {
    let Some(text) = text_of(value) else { return hide(value) };
    let masked = mask(&text);
    if masked != text {
        *value = masked.into();
    }
}

pub(super) fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

pub(super) fn members(object: &mut Value) -> impl Iterator<Item = (&String, &mut Value)> {
    if !object.is_object() {
        hide(object);
    }
    object.as_object_mut().into_iter().flatten()
}
