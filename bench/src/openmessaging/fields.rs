//! Reads a flat YAML mapping, keeping each field's line number for error messages.

use std::path::Path;

use trial_node::Span;
use trial_text::nearest;
use trial_text::yaml::{Yaml, YamlValue};

use super::OpenmessagingError;

/// OpenMessaging uses Java `int`s.
pub(super) const INT_MAX: u64 = i32::MAX as u64;

/// A field's raw value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Value {
    /// The line where the value starts, 1-based.
    pub line: usize,
    /// The scalar's text, or "a list" or "a mapping" if it is not a scalar.
    text: Result<String, &'static str>,
    /// True for a literal block, whose lines match the file's lines after [`Value::line`].
    pub is_literal: bool,
    /// The keys and texts of a mapping. What is no scalar is empty.
    entries: Vec<(String, String)>,
}

/// The fields of one file.
#[derive(Debug)]
pub(super) struct Fields<'a> {
    file: &'a Path,
    given: Vec<(String, Value)>,
}

impl<'a> Fields<'a> {
    pub fn read(file: &'a Path) -> Result<Fields<'a>, OpenmessagingError> {
        let text = trial_scenarios::corpus::read_text(file);
        Fields::parse(file, &text.map_err(|error| OpenmessagingError::new(file, None, error.what))?)
    }

    /// Parses `text`; `file` is only used in errors.
    pub fn parse(file: &'a Path, text: &str) -> Result<Fields<'a>, OpenmessagingError> {
        const EXPECTED: &str = "expected fields like `topics: 1`";
        let wrong = |line, what: &str| OpenmessagingError::new(file, line, what);
        let documents = Yaml::documents(text)
            .map_err(|error| wrong(Some(error.line), &format!("{}; {EXPECTED}", error.what)))?;
        let root = match &documents[..] {
            [] => return Err(wrong(None, &format!("the file is empty; {EXPECTED}"))),
            [root] if matches!(root.content, YamlValue::Mapping(_)) => root,
            [root] => {
                return Err(wrong(
                    Some(root.line),
                    "expected `name: value`, with a regular space after the colon",
                ));
            }
            [_, second, ..] => {
                let what = "a second YAML document starts here; move it to a separate file";
                return Err(wrong(Some(second.line), what));
            }
        };

        let mut given: Vec<(String, Value)> = Vec::new();
        for (key, value) in root.fields() {
            if let Some((_, before)) = given.iter().find(|(given, _)| given == key) {
                let what = format!("`{key}` is already set on line {}; remove one", before.line);
                return Err(wrong(Some(value.line), &what));
            }
            let (text, is_literal) = match &value.content {
                YamlValue::Scalar { text, is_literal } => (Ok(text.to_string()), *is_literal),
                YamlValue::List(_) => (Err("a list"), false),
                YamlValue::Mapping(_) => (Err("a mapping"), false),
                // An empty field counts as absent, but its name is still checked.
                YamlValue::Nothing => (Err(""), false),
            };
            let entry = |(key, value): (&str, &Yaml)| match &value.content {
                YamlValue::Scalar { text, .. } => (key.to_owned(), text.to_string()),
                _ => (key.to_owned(), String::new()),
            };
            let entries = value.fields().map(entry).collect();
            given.push((key.to_owned(), Value { line: value.line, text, is_literal, entries }));
        }
        Ok(Fields { file, given })
    }

    pub fn has(&self, name: &str) -> bool {
        self.given.iter().any(|(given, _)| given == name)
    }

    /// Builds an error about a field, with its line number if the field is present.
    pub fn wrong(&self, name: &str, what: impl std::fmt::Display) -> OpenmessagingError {
        let line = self.given.iter().find(|(given, _)| given == name).map(|(_, value)| value.line);
        OpenmessagingError::new(self.file, line, format!("{name}: {what}"))
    }

    /// Returns the value of `name`, if set.
    pub fn value(&self, name: &str) -> Result<Option<(&Value, &str)>, OpenmessagingError> {
        match self.given.iter().find(|(given, _)| given == name) {
            None | Some((_, Value { text: Err(""), .. })) => Ok(None),
            Some((_, value)) => match &value.text {
                Ok(text) => Ok(Some((value, text))),
                Err(kind) if name.ends_with("Config") => {
                    Err(self.wrong(name, format!("expected text; found {kind}: put `|` after the colon")))
                }
                Err(kind) => Err(self.wrong(name, format!("expected one value; found {kind}"))),
            },
        }
    }

    /// Returns the entries of the mapping `name`; none if it is absent. `example` is one such entry.
    pub fn entries(&self, name: &str, example: &str) -> Result<&[(String, String)], OpenmessagingError> {
        match self.given.iter().find(|(given, _)| given == name) {
            None => Ok(&[]),
            Some((_, Value { text: Err("" | "a mapping"), entries, .. })) => Ok(entries),
            Some(_) => Err(self.wrong(name, format!("expected indented lines such as {example}"))),
        }
    }

    /// Returns the text of `name`, if set.
    pub fn text(&self, name: &str) -> Result<Option<String>, OpenmessagingError> {
        Ok(self.value(name)?.map(|(_, text)| text.to_owned()))
    }

    /// Parses `name` as an integer in `low..=high`. The field is required unless there is a `default`.
    pub fn number(
        &self,
        name: &str,
        (low, high): (u64, u64),
        default: Option<u64>,
    ) -> Result<u64, OpenmessagingError> {
        let expected = format!("a whole number from {low} to {high}");
        let Some(text) = self.text(name)? else {
            return default.ok_or_else(|| self.wrong(name, format!("missing; expected {expected}")));
        };
        let digits = text.trim().replace('_', "");
        // Accept integers written as 1e6 or 1000.0.
        let whole =
            |number: f64| (number.fract() == 0.0 && (0.0..9e15).contains(&number)).then_some(number as u64);
        let number = digits.parse::<u64>().ok().or_else(|| digits.parse().ok().and_then(whole));
        number
            .filter(|number| (low..=high).contains(number))
            .ok_or_else(|| self.wrong(name, format!("expected {expected}; found {text:?}")))
    }

    /// Parses `name` as a fraction from 0 to 1.
    pub fn share(&self, name: &str, default: f64) -> Result<f64, OpenmessagingError> {
        let Some(text) = self.text(name)? else { return Ok(default) };
        let share = text.trim().parse().ok().filter(|share| (0.0..=1.0).contains(share));
        share.ok_or_else(|| {
            self.wrong(name, format!("expected a number from 0 to 1, such as 0.5; found {text:?}"))
        })
    }

    /// Parses `name` as a number of minutes, which may be zero.
    pub fn minutes(&self, name: &str, default: Span) -> Result<Span, OpenmessagingError> {
        let Some(text) = self.text(name)? else { return Ok(default) };
        let minutes = text.trim().parse::<f64>().ok().filter(|minutes| (0.0..=1e6).contains(minutes));
        minutes
            .map(|minutes| Span::from_millis((minutes * 60_000.0).round() as u64))
            .ok_or_else(|| self.wrong(name, format!("expected minutes, such as 5 or 0.5; found {text:?}")))
    }

    /// Parses `name` as a boolean; false if absent.
    pub fn flag(&self, name: &str) -> Result<bool, OpenmessagingError> {
        let Some(text) = self.text(name)? else { return Ok(false) };
        match text.trim().to_ascii_lowercase().as_str() {
            "true" | "yes" | "on" => Ok(true),
            "false" | "no" | "off" => Ok(false),
            _ => Err(self.wrong(name, format!("expected true or false; found {text:?}"))),
        }
    }

    /// Returns the fields that are not in `known`, but rejects one that looks like a misspelling.
    pub fn others(&self, known: &[&str]) -> Result<Vec<&str>, OpenmessagingError> {
        let names = self.given.iter().map(|(name, _)| name.as_str()).filter(|name| !known.contains(name));
        let is_own = |name: &&str| suggestion(name, known).is_none_or(|near| self.has(near));
        let others: Vec<&str> = names.filter(is_own).collect();
        self.only(&[known, &others].concat())?;
        Ok(others)
    }

    /// Rejects any field that is not in `known`.
    pub fn only(&self, known: &[&str]) -> Result<(), OpenmessagingError> {
        let Some((name, value)) = self.given.iter().find(|(name, _)| !known.contains(&name.as_str())) else {
            return Ok(());
        };
        let suggestion = match suggestion(name, known) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("expected one of {}", known.join(", ")),
        };
        Err(OpenmessagingError::new(self.file, value.line, format!("unknown key `{name}`; {suggestion}")))
    }
}

/// Suggests a known name: one that differs only in case and separators (`producer_rate`), or else the
/// closest.
fn suggestion<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    let plain = |name: &str| name.replace(['_', '-', ' ', '.'], "").to_ascii_lowercase();
    let same = known.iter().copied().find(|known| plain(known) == plain(name));
    same.or_else(|| nearest(name, known.iter().copied()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn parse(text: &str) -> Result<Fields<'static>, OpenmessagingError> {
        Fields::parse(Path::new("file"), text)
    }

    #[test]
    fn parses_number_notations() {
        let fields =
            parse("a: 1_000\nb: 1e3\nc: '1000'\nd: 1000.0\ne: &x 1000\nf: *x\ng: !!int 1000\nh: ~\ni:\n");
        let fields = fields.expect("valid YAML");
        for name in ["a", "b", "c", "d", "e", "f", "g"] {
            assert_eq!(fields.number(name, (0, 1_000), None), Ok(1_000), "{name}");
            assert!(fields.number(name, (0, 999), None).is_err(), "{name}");
        }
        for name in ["h", "i", "j"] {
            assert_eq!(fields.number(name, (0, 9), Some(7)), Ok(7), "{name}");
            assert!(fields.number(name, (0, 9), None).is_err(), "{name}");
        }
    }

    #[test]
    fn minutes_can_be_fractional() {
        let fields = parse("a: 0.5\nb: 90\nc: -1\nd: NaN\n").expect("valid YAML");
        let minutes = |name| fields.minutes(name, Span::ZERO).ok();
        assert_eq!(
            ["a", "b", "c", "d"].map(minutes),
            [Some(Span::from_secs(30)), Some(Span::from_secs(5_400)), None, None]
        );
    }

    proptest! {
        #[test]
        fn parsing_never_panics(text in "(?s)([a-c]: |[-?:,\\[\\]{}#&*!|>'\"%@` \t\r\n0-9a-c]|\\PC){0,60}") {
            if let Ok(fields) = parse(&text) {
                for (name, _) in &fields.given {
                    drop((fields.number(name, (0, 9), None), fields.share(name, 0.0), fields.flag(name)));
                }
            }
        }
    }
}
