//! Parses the values of flags.

use std::num::NonZeroUsize;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};

/// The most worker processes.
const JOBS_MAX: usize = 1024;

/// An inclusive range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Range {
    /// The lower bound.
    pub first: u64,
    /// The upper bound.
    pub last: u64,
}

/// One of the values that a flag takes.
#[derive(Clone)]
pub struct Choice<T> {
    /// The value.
    pub value: T,
    /// Its name on the command line.
    pub name: &'static str,
    /// Its line in the help.
    pub help: &'static str,
}

/// Returns the parser for a flag that takes one of `choices`, in any letter case.
pub fn one_of<T: Clone + Send + Sync + 'static>(choices: Vec<Choice<T>>) -> impl TypedValueParser<Value = T> {
    let names = choices.iter().map(|choice| PossibleValue::new(choice.name).help(choice.help));
    PossibleValuesParser::new(names).map(move |given| {
        let chosen = choices.iter().find(|choice| choice.name.eq_ignore_ascii_case(&given));
        chosen.expect("clap admits only the listed names").value.clone()
    })
}

/// Parses a seed.
pub fn seed(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("expected a whole number from 0 to {}", u64::MAX))
}

/// Parses a range of seeds, or their number.
pub fn seeds(text: &str) -> Result<Range, &'static str> {
    match text.parse() {
        Ok(last @ 1..) => Ok(Range { first: 1, last }),
        _ => range(text).map_err(|_| "expected a count, as in 500, or an ascending range, as in 1000-1999"),
    }
}

/// Parses `A-B`.
pub fn range(text: &str) -> Result<Range, String> {
    let wrong = || "expected an ascending range, as in 1-50".to_owned();
    let (first, last) = text.split_once('-').ok_or_else(wrong)?;
    let range =
        Range { first: first.parse().map_err(|_| wrong())?, last: last.parse().map_err(|_| wrong())? };
    if range.first > range.last { Err(wrong()) } else { Ok(range) }
}

/// Parses a number of worker processes.
pub fn jobs(text: &str) -> Result<NonZeroUsize, String> {
    let jobs = text.parse().ok().filter(|jobs: &NonZeroUsize| jobs.get() <= JOBS_MAX);
    jobs.ok_or_else(|| format!("expected a whole number from 1 to {JOBS_MAX}"))
}

/// Parses a length of real time.
pub fn real_time(text: &str) -> Result<Duration, String> {
    match trial_text::quantity::parse_span(text).map_err(|error| error.to_string())?.0 {
        0 => Err("expected a time longer than zero, as in 10m".to_owned()),
        nanos => Ok(Duration::from_nanos(nanos)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_read_with_both_ends() {
        assert_eq!(range("1-50"), Ok(Range { first: 1, last: 50 }));
        assert_eq!(seeds("50"), Ok(Range { first: 1, last: 50 }));
        for wrong in ["5", "7-3", "a-b", "1..5", ""] {
            assert!(range(wrong).unwrap_err().contains("as in 1-50"), "{wrong}");
        }
    }
}
