//! Turns serde's errors into plain messages.

use trial_text::nearest;

/// Finds the key that causes an error: the first one whose removal makes the error change or go away.
pub fn culprit<'a>(
    keys: impl IntoIterator<Item = &'a String>,
    error: &str,
    error_without: impl Fn(&str) -> Option<String>,
) -> Option<&'a str> {
    keys.into_iter().map(String::as_str).find(|key| error_without(key).is_none_or(|other| other != error))
}

/// Prefixes a message with the key it concerns.
pub fn of_key(key: Option<&str>, message: String) -> String {
    match key {
        Some(key) if !message.starts_with(key) => format!("{key}: {message}"),
        _ => message,
    }
}

/// Rewords a serde error, and suggests the closest name for an unknown field.
pub fn explain(message: &str) -> String {
    if message.starts_with("unknown ") {
        let quoted: Vec<&str> = message.split('`').skip(1).step_by(2).collect();
        let near = quoted.split_first().and_then(|(unknown, valid)| nearest(unknown, valid.iter().copied()));
        return format!("{message}{}", meant(near));
    }

    let mismatch = ["invalid type: ", "invalid value: "].iter().find_map(|kind| message.strip_prefix(kind));
    let Some((found, expected)) = mismatch.and_then(|mismatch| mismatch.split_once(", expected ")) else {
        return message.to_owned();
    };
    let found = match found.split_once(['`', '"']) {
        Some(("string ", text)) => format!("\"{text}"),
        Some((_, value)) => value.trim_end_matches('`').to_owned(),
        None => match found {
            "sequence" => "a list".to_owned(),
            "map" => "a table".to_owned(),
            other => other.to_owned(),
        },
    };

    let expected = match expected {
        "u8" => "a whole number from 0 to 255",
        "i16" => "a whole number from -32768 to 32767",
        "u32" => "a whole number from 0 to 4294967295",
        "u64" => "a whole number, 0 or more",
        "i32" | "i64" => "a whole number",
        "a string" => "text in quotes",
        "a boolean" => "true or false",
        "a sequence" if found == "a table" => "a list, as in [\"one\"], or of tables, as in [[topic]]",
        "a sequence" => "a list, as in [\"one\", \"two\"]",
        "a map" => "a table",
        other if other.starts_with("struct ") => "a table",
        other => other,
    };
    format!("expected {expected}; found {found}")
}

/// Formats the "did you mean" suffix of a message.
pub(crate) fn meant(nearest: Option<&str>) -> String {
    nearest.map_or(String::new(), |name| format!("; did you mean {name:?}?"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_serde_says_is_put_plainly() {
        let explained = [
            (
                "invalid type: string \"six\", expected u32",
                "expected a whole number from 0 to 4294967295; found \"six\"",
            ),
            ("invalid value: integer `-1`, expected u64", "expected a whole number, 0 or more; found -1"),
            ("invalid type: floating point `3.5`, expected a string", "expected text in quotes; found 3.5"),
            ("invalid type: map, expected a boolean", "expected true or false; found a table"),
            (
                "unknown field `kil`, expected `kill` or `at`",
                "unknown field `kil`, expected `kill` or `at`; did you mean \"kill\"?",
            ),
            ("missing field `at`", "missing field `at`"),
        ];
        for (message, plain) in explained {
            assert_eq!(explain(message), plain);
        }
    }
}
