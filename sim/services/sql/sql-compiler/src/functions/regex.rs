//! Functions with Java's regular expressions.

use trial_java::{MatchError, PatternError};
use trial_streams_operators::Value;

use super::Kind::*;
use super::{Args, Function, array_of, function, of};

pub(super) static FUNCTIONS: &[Function] = &[
    function("REGEXP_EXTRACT", &[Pattern, Str, Optional, Int], Str, |a| of(extract(a, 1)?.field(0).clone())),
    function("REGEXP_EXTRACT_ALL", &[Pattern, Str, Optional, Int], Strings, |a| extract(a, usize::MAX)),
    function("REGEXP_REPLACE", &[Str, Pattern, Str], Str, replace),
    function("REGEXP_SPLIT_TO_ARRAY", &[Str, Pattern], Strings, split),
];

pub(super) fn compile(java: &str) -> Result<trial_java::Pattern, String> {
    trial_java::Pattern::new(java).map_err(|error| match error {
        PatternError::Syntax(why) => format!("invalid regular expression: {why}"),
        PatternError::Engine(_) => error.to_string(),
    })
}

fn extract(args: &Args, limit: usize) -> Option<Value> {
    let regex = args.regex(0)?;
    let text = args.str(1)?;
    let group = usize::try_from(args.int_or(2, 0)?).ok().filter(|group| *group <= regex.group_count());
    let group = args.check(group.ok_or("the pattern has no such group"))?;

    let parts = regex.find_all(text).take(limit).map(|found| Ok(found?.group(group).into()));
    args.check(parts.collect::<Result<_, MatchError>>()).map(Value::Array)
}

fn replace(args: &Args) -> Option<Value> {
    let text = args.str(0)?;
    let regex = args.regex(1)?;
    of(args.check(regex.replace(text, args.str(2)?, usize::MAX))?)
}

/// ksqlDB calls `Pattern.split` if the pattern matches the empty text, and Guava's `Splitter` otherwise.
fn split(args: &Args) -> Option<Value> {
    let text = args.str(0)?;
    let regex = args.regex(1)?;
    let drops_empty_end = regex.find_all("").next().is_some();

    let mut parts = Vec::new();
    let mut start = 0;
    for found in regex.find_all(text) {
        let separator = args.check(found)?.range();
        // Neither begins with an empty part for an empty separator. Guava skips that after any separator.
        if separator.end > if drops_empty_end { 0 } else { start } {
            parts.push(&text[start..separator.start]);
            start = separator.end;
        }
        if !drops_empty_end && separator.is_empty() && start == text.len() {
            return array_of(parts.into_iter());
        }
    }
    parts.push(&text[start..]);

    while drops_empty_end && !text.is_empty() && parts.pop_if(|part| part.is_empty()).is_some() {}
    array_of(parts.into_iter())
}
