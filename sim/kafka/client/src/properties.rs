//! Parses Kafka-style client properties and rejects unknown keys.

mod listing;
mod names;
mod translate;

use std::str::FromStr;

use trial_node::{Endpoint, OpenError, Span};
use trial_sorted::SortedMap;
use trial_text::quantity::parse_span;

pub use listing::ReadSetting;
pub use names::{is_foreign_to_java, unobeyed};
pub use translate::{ClientKind, Translation, advice_if_unknown, jaas_config};
pub(crate) use translate::{not_implemented, simple_name};

/// A reader for a map of properties. Every key that is looked up counts as known; [`Properties::finish`]
/// rejects the rest.
#[derive(Debug)]
pub struct Properties<'a> {
    given: &'a SortedMap<String, String>,
    known: Vec<&'static str>,
    /// The values that were read, if anyone wants them.
    list: Option<Vec<ReadSetting>>,
}

impl<'a> Properties<'a> {
    /// Creates a reader for `given`.
    pub fn new(given: &'a SortedMap<String, String>) -> Properties<'a> {
        Properties { given, known: Vec::new(), list: None }
    }

    /// Creates a reader that also lists each number, flag and choice.
    pub fn listing(given: &'a SortedMap<String, String>) -> Properties<'a> {
        Properties { list: Some(Vec::new()), ..Properties::new(given) }
    }

    /// Returns all that a [`Properties::listing`] has read.
    pub fn into_list(self) -> Vec<ReadSetting> {
        self.list.unwrap_or_default()
    }

    pub(crate) fn given(&self) -> &'a SortedMap<String, String> {
        self.given
    }

    /// Like [`Properties::text`], and lists the value or else the default.
    fn listed(&mut self, name: &'static str, default: &dyn ToString) -> Option<&'a str> {
        let text = self.text(name);
        if let Some(list) = &mut self.list {
            list.push(ReadSetting::new(name, text.as_ref().map_or(default, |text| text)));
        }
        text
    }

    /// Returns the value of `name`, if set.
    pub fn text(&mut self, name: &'static str) -> Option<&'a str> {
        self.known.push(name);
        self.given.get(name).map(String::as_str)
    }

    /// Parses `name` into `value`, if set.
    ///
    /// # Errors
    /// [`OpenError::Config`] unless it is a number in `low..=high`.
    pub fn number<T>(&mut self, name: &'static str, low: T, high: T, value: &mut T) -> Result<(), OpenError>
    where
        T: FromStr + PartialOrd + std::fmt::Display,
    {
        let Some(text) = self.listed(name, value) else { return Ok(()) };
        match text.parse::<T>() {
            Ok(number) if low <= number && number <= high => *value = number,
            _ => return Err(invalid(name, format!("{text:?} is not a whole number from {low} to {high}"))),
        }
        Ok(())
    }

    /// Parses `name` into `span` as non-negative milliseconds, if set.
    ///
    /// # Errors
    /// See [`Properties::number`].
    pub fn millis(&mut self, name: &'static str, span: &mut Span) -> Result<(), OpenError> {
        let mut millis = span.as_millis();
        self.number(name, 0, i32::MAX as u64, &mut millis)?;
        *span = Span::from_millis(millis);
        Ok(())
    }

    /// Like [`Properties::millis`], but also accepts `0.5` and `500us`.
    pub(crate) fn fractional_millis(&mut self, name: &'static str, span: &mut Span) -> Result<(), OpenError> {
        self.millis(name, span).or_else(|error| {
            let text = &self.given[name];
            let exact = parse_span(text).or_else(|_| parse_span(&format!("{text}ms"))).ok();
            let is_fraction = |exact: &Span| Span::from_millis(exact.as_millis()) != *exact;
            *span = exact
                .filter(|exact| is_fraction(exact) && exact.as_millis() < i32::MAX as u64)
                .ok_or(error)?;
            Ok(())
        })
    }

    /// Parses `name` into `flag`, if set.
    ///
    /// # Errors
    /// [`OpenError::Config`] unless it is `true` or `false`.
    pub fn flag(&mut self, name: &'static str, flag: &mut bool) -> Result<(), OpenError> {
        match self.listed(name, flag) {
            None => {}
            Some("true") => *flag = true,
            Some("false") => *flag = false,
            Some(other) => return Err(invalid(name, format!("{other:?} is neither true nor false"))),
        }
        Ok(())
    }

    /// Parses `name` as one of `choices`, if set.
    ///
    /// # Errors
    /// [`OpenError::Config`] listing the valid choices.
    pub fn choice<T: Copy + PartialEq>(
        &mut self,
        name: &'static str,
        choices: &[(&'static str, T)],
        choice: &mut T,
    ) -> Result<(), OpenError> {
        if let Some(text) = self.text(name) {
            let Some((_, value)) = choices.iter().find(|(word, _)| *word == text) else {
                let words = Vec::from_iter(choices.iter().map(|(word, _)| *word));
                return Err(invalid(name, format!("{text:?} is not one of {}", words.join(", "))));
            };
            *choice = *value;
        }

        if let Some(list) = &mut self.list
            && let Some((word, _)) = choices.iter().find(|(_, value)| value == choice)
        {
            let others = choices.iter().filter(|(_, value)| value != choice).map(|(word, _)| *word).collect();
            list.push(ReadSetting { others, ..ReadSetting::new(name, word) });
        }
        Ok(())
    }

    /// Rejects keys that were never looked up.
    ///
    /// # Errors
    /// [`OpenError::UnknownConfig`] suggesting the closest valid key, or listing them all.
    pub fn finish(&self) -> Result<(), OpenError> {
        match self.given.keys().find(|name| !self.known.contains(&name.as_str())) {
            None => Ok(()),
            Some(name) => {
                let near = match trial_text::nearest(name, self.known.iter().copied()) {
                    Some(near) => format!("; did you mean {near}?"),
                    None => format!("; valid configs are {}", self.known.join(", ")),
                };
                let what = format!("this client has no such config{near}");
                Err(OpenError::UnknownConfig { key: name.clone(), what })
            }
        }
    }
}

/// Builds the error for an invalid config.
pub fn invalid(key: &str, what: String) -> OpenError {
    OpenError::Config { key: key.to_owned(), what }
}

pub(crate) fn check_bootstrap(bootstrap: &[Endpoint]) -> Result<(), OpenError> {
    if bootstrap.is_empty() {
        return Err(invalid("bootstrap.servers", "must list at least one broker".to_owned()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(entries: &[(&str, &str)]) -> SortedMap<String, String> {
        entries.iter().map(|(k, v)| (k.to_string(), v.to_string())).collect()
    }

    #[test]
    fn unknown_key_suggests_the_closest_match() {
        let given = map(&[("linger.msec", "5")]);
        let mut properties = Properties::new(&given);
        let (mut linger, mut size) = (Span::ZERO, 0u64);
        properties.millis("linger.ms", &mut linger).unwrap();
        properties.number("batch.size", 0, 10, &mut size).unwrap();
        let error = properties.finish().unwrap_err();
        assert_eq!(
            error.to_string(),
            "config linger.msec: this client has no such config; did you mean linger.ms?"
        );
    }

    #[test]
    fn unknown_key_without_a_match_lists_valid_keys() {
        let given = map(&[("interceptor.classes", "x")]);
        let mut properties = Properties::new(&given);
        let mut span = Span::ZERO;
        properties.millis("linger.ms", &mut span).unwrap();
        properties.millis("retry.backoff.ms", &mut span).unwrap();
        let error = properties.finish().unwrap_err().to_string();
        assert!(
            error.ends_with("this client has no such config; valid configs are linger.ms, retry.backoff.ms"),
            "{error}"
        );
    }

    #[test]
    fn values_out_of_range_are_refused() {
        let given = map(&[("retries", "-1"), ("acks", "2"), ("check.crcs", "yes")]);
        let mut properties = Properties::new(&given);
        let mut retries = 3;
        let error = properties.number("retries", 0, 9, &mut retries).unwrap_err();
        assert_eq!(error.to_string(), r#"config retries: "-1" is not a whole number from 0 to 9"#);
        assert_eq!(retries, 3);
        let mut acks = -1;
        let error = properties.choice("acks", &[("all", -1), ("0", 0)], &mut acks).unwrap_err();
        assert_eq!(error.to_string(), r#"config acks: "2" is not one of all, 0"#);
        let mut check = true;
        let error = properties.flag("check.crcs", &mut check).unwrap_err();
        assert_eq!(error.to_string(), r#"config check.crcs: "yes" is neither true nor false"#);
    }
}
