//! Reads counts and configs from YAML, as the Go programs that own these files do.

use std::ops::RangeInclusive;

use trial_scenarios::server_properties::Configs;
use trial_text::yaml::Yaml;

use crate::ImportError;
use crate::documents::Document;

/// A scalar's text. Without quotes, `0x10`, `010`, `1_000`, `1e3` and `1.0` are numbers.
pub(crate) fn scalar(value: &Yaml) -> Option<String> {
    let text = value.text()?;
    if value.is_plain() && matches!(&*text, "True" | "TRUE" | "False" | "FALSE") {
        return Some(text.to_ascii_lowercase());
    }

    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(&text);
    // Helm prints large numbers as in 6.048e+08, also in quotes.
    let is_number =
        unsigned.starts_with(|c: char| c.is_ascii_digit()) && (value.is_plain() || text.contains("e+"));
    if !is_number {
        return Some(text);
    }

    let digits = unsigned.replace('_', "");
    let radixes = [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)];
    let whole = radixes
        .iter()
        .find_map(|(prefix, radix)| u64::from_str_radix(digits.strip_prefix(prefix)?, *radix).ok());
    let fraction =
        || digits.parse::<f64>().ok().filter(|number| number.is_finite()).map(|number| number.to_string());
    let sign = if text.starts_with('-') { "-" } else { "" };
    Some(
        whole
            .map(|number| number.to_string())
            .or_else(fraction)
            .map_or(text, |number| format!("{sign}{number}")),
    )
}

/// A boolean of YAML 1.1, which Helm and Kubernetes read.
pub(crate) fn switch(value: &Yaml) -> Option<bool> {
    match value.text()?.to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "y" => Some(true),
        "false" | "no" | "off" | "n" => Some(false),
        _ => None,
    }
}

/// The value of a config. A list is joined with commas.
pub(crate) fn config_value(value: &Yaml) -> String {
    match switch(value).filter(|_| value.is_plain()) {
        Some(is_on) => is_on.to_string(),
        None => Vec::from_iter(value.items().iter().filter_map(scalar)).join(","),
    }
}

pub(crate) fn configs(mapping: &Yaml) -> Configs {
    let set = mapping.fields().filter(|(_, value)| value.is_set());
    set.map(|(name, value)| (name.to_owned(), config_value(value))).collect()
}

/// Reads `parent`'s field as a number, if it is set.
pub(crate) fn count(
    document: &Document,
    parent: &Yaml,
    field: &str,
    range: RangeInclusive<u32>,
) -> Result<Option<u32>, ImportError> {
    let value = parent.at(&[field]);
    let count =
        scalar(&value).and_then(|text| text.trim().parse().ok()).filter(|count| range.contains(count));
    if !value.is_set() || count.is_some() {
        return Ok(count);
    }

    let is_template = value.text().is_some_and(|text| text.contains("{{") || text.contains('$'));
    let hint = if is_template { "; fill in the template first" } else { "" };
    let what = format!("{field}: expected a whole number from {} to {}{hint}", range.start(), range.end());
    Err(ImportError::new(document.place(&value), what))
}
