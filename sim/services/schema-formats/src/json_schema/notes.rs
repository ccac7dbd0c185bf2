//! Keywords that matter for records but not for compatibility.

use std::sync::LazyLock;

use trial_java::json::Json;

use super::place::Place;
use super::{Content, Node, Others};

/// Keywords beside which Trial cannot tell which properties or items have been evaluated.
const APPLICATORS: [&str; 9] =
    ["$ref", "$dynamicRef", "$recursiveRef", "allOf", "anyOf", "oneOf", "if", "contains", "dependentSchemas"];

#[derive(Default, PartialEq)]
pub(super) struct Notes {
    pub title: Option<String>,
    pub format: Option<String>,
    pub default: Option<Json>,
    pub connect_type: Option<String>,
    /// The position of a property among the fields of Connect's struct.
    pub connect_index: Option<usize>,
    pub precision: Option<u32>,
    pub scale: Option<u32>,
    /// Draft 4 has flags in `exclusiveMinimum` and `exclusiveMaximum`.
    pub excludes_minimum: bool,
    pub excludes_maximum: bool,
    pub skips_unevaluated: bool,
    /// `additionalItems` means nothing without a tuple.
    pub skips_additional_items: bool,
}

impl Notes {
    pub fn of(place: &Place<'_>) -> Option<Box<Notes>> {
        let object = place.json.as_object()?;
        let text = |keyword: &str| Some(object.get(keyword)?.as_str()?.to_owned());
        let is_true = |keyword: &str| object.get(keyword) == Some(&Json::Bool(true));
        let parameter =
            |key: &str| object.get("connect.parameters")?.as_object()?.get(key)?.as_str()?.parse().ok();

        let evaluates_all = is_true("additionalProperties")
            || is_true("items")
            || (is_true("additionalItems") && place.has("items"));

        let notes = Notes {
            title: text("title"),
            format: text("format"),
            default: object.get("default").cloned(),
            connect_type: text("connect.type"),
            connect_index: object.get("connect.index").and_then(Json::as_number),
            precision: parameter("connect.decimal.precision"),
            scale: parameter("scale"),
            excludes_minimum: is_true("exclusiveMinimum"),
            excludes_maximum: is_true("exclusiveMaximum"),
            skips_unevaluated: (place.has("unevaluatedProperties") || place.has("unevaluatedItems"))
                && (evaluates_all || APPLICATORS.iter().any(|keyword| place.has(keyword))),
            skips_additional_items: place.has("additionalItems") && !place.has("items"),
        };
        (notes != Notes::default()).then(|| Box::new(notes))
    }
}

impl Node {
    pub(super) fn notes(&self) -> &Notes {
        static NONE: LazyLock<Notes> = LazyLock::new(Notes::default);
        self.notes.as_deref().unwrap_or(&NONE)
    }

    /// Returns the rule for the properties or items that the schema does not list.
    pub(super) fn rule_for(&self, others: Others) -> Content {
        if self.notes().skips_unevaluated { others.additional } else { others.content() }
    }

    /// Lists the bounds of a number: the value, whether it is an upper bound, and whether it is excluded.
    pub(super) fn limits(&self) -> impl Iterator<Item = (f64, bool, bool)> {
        self.bounds.iter().map(|&(bound, value)| {
            let is_flagged =
                if bound.is_upper { self.notes().excludes_maximum } else { self.notes().excludes_minimum };
            (value, bound.is_upper, is_flagged || bound.keyword.starts_with("exclusive"))
        })
    }
}
