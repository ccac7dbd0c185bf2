//! Functions with Java's regular expressions.

mod translate;

use fancy_regex::{Captures, RegexBuilder};
use trial_sorted::SortedMap;
use trial_streams::Value;

use super::Kind::*;
use super::{Args, BYTES_MAX, Function, TOO_LARGE, array_of, function, of};

/// Ends a search that would take exponential time.
const BACKTRACKS_MAX: usize = 10_000_000;

pub(super) static FUNCTIONS: &[Function] = &[
    function("REGEXP_EXTRACT", &[Pattern, Str, Optional, Int], Str, |a| of(extract(a, 1)?.field(0).clone())),
    function("REGEXP_EXTRACT_ALL", &[Pattern, Str, Optional, Int], Strings, |a| extract(a, usize::MAX)),
    function("REGEXP_REPLACE", &[Str, Pattern, Str], Str, replace),
    function("REGEXP_SPLIT_TO_ARRAY", &[Str, Pattern], Strings, split),
];

/// A compiled pattern.
#[derive(Debug)]
pub(super) struct Regex {
    engine: fancy_regex::Regex,
    names: SortedMap<String, usize>,
}

type Found<'t> = Result<Captures<'t, str>, &'static str>;

impl Regex {
    pub fn new(java: &str) -> Result<Regex, String> {
        let invalid = |why: String| format!("invalid regular expression: {why}");
        let translation = translate::translate(java).map_err(invalid)?;

        let mut builder = RegexBuilder::new(&translation.pattern);
        builder.backtrack_limit(BACKTRACKS_MAX);
        if !translation.has_unicode_reference {
            builder.backref_fold(Some(|c| c.to_ascii_lowercase()));
        }
        let engine = builder.build().map_err(|error| {
            // Positions in the translation would mislead.
            let why = match error {
                fancy_regex::Error::ParseError(_, why) => why.to_string(),
                fancy_regex::Error::CompileError(why) => why.to_string(),
                other => other.to_string(),
            };
            format!("Trial cannot run this regular expression: {}", why.to_lowercase())
        })?;
        Ok(Regex { engine, names: translation.names })
    }

    fn groups(&self) -> usize {
        self.engine.captures_len() - 1
    }

    /// Lists the matches as `Matcher.find` does. Unlike in Rust, an empty one may directly follow another.
    fn matches<'t>(&self, text: &'t str) -> impl Iterator<Item = Found<'t>> {
        let mut next = Some(0);
        std::iter::from_fn(move || {
            let Ok(found) = self.engine.captures_from_pos(text, next.take()?) else {
                return Some(Err("the search backtracks too much; simplify the pattern"));
            };
            let whole = found.as_ref()?.get(0)?;
            next = match whole.as_str() {
                "" => text[whole.end()..].chars().next().map(|c| whole.end() + c.len_utf8()),
                _ => Some(whole.end()),
            };
            found.map(Ok)
        })
    }

    /// Appends a replacement, in which `$1` and `${name}` are groups and a backslash escapes.
    fn expand(
        &self,
        found: &Captures<'_, str>,
        mut rest: &str,
        out: &mut String,
    ) -> Result<(), &'static str> {
        while let Some(at) = rest.find(['\\', '$']) {
            out.push_str(&rest[..at]);
            let after = &rest[at + 1..];
            if rest[at..].starts_with('\\') {
                let escaped = after.chars().next().ok_or("the replacement ends in a backslash; double it")?;
                out.push(escaped);
                rest = &after[escaped.len_utf8()..];
                continue;
            }

            let named = || {
                let (name, rest) = after.strip_prefix('{')?.split_once('}')?;
                Some((*self.names.get(name)?, rest))
            };
            let group;
            (group, rest) = named()
                .or_else(|| group_number(after, self.groups()).filter(|(group, _)| *group <= self.groups()))
                .ok_or("a `$` in the replacement names no group; write \\$ for the character itself")?;
            out.push_str(found.get(group).map_or("", |part| part.as_str()));
            if out.len() > BYTES_MAX {
                return Err(TOO_LARGE);
            }
        }
        out.push_str(rest);
        if out.len() > BYTES_MAX { Err(TOO_LARGE) } else { Ok(()) }
    }
}

/// Reads one digit, and more as long as they name one of the `groups`.
fn group_number(text: &str, groups: usize) -> Option<(usize, &str)> {
    let digit = |at: usize| char::from(*text.as_bytes().get(at)?).to_digit(10).map(|digit| digit as usize);
    let mut number = digit(0)?;
    let mut length = 1;
    while let Some(longer) = digit(length).map(|next| number * 10 + next).filter(|longer| *longer <= groups) {
        number = longer;
        length += 1;
    }
    Some((number, &text[length..]))
}

fn extract(args: &Args, limit: usize) -> Option<Value> {
    let regex = args.regex(0)?;
    let text = args.str(1)?;
    let group = usize::try_from(args.int_or(2, 0)?).ok().filter(|group| *group <= regex.groups());
    let group = args.check(group.ok_or("the pattern has no such group"))?;

    let parts =
        regex.matches(text).take(limit).map(|found| Ok(found?.get(group).map(|it| it.as_str()).into()));
    args.check(parts.collect::<Result<_, &str>>()).map(Value::Array)
}

fn replace(args: &Args) -> Option<Value> {
    let text = args.str(0)?;
    let regex = args.regex(1)?;
    let replacement = args.str(2)?;
    let mut out = String::new();
    let mut copied = 0;
    for found in regex.matches(text) {
        let found = args.check(found)?;
        let whole = found.get(0)?;
        out.push_str(&text[copied..whole.start()]);
        args.check(regex.expand(&found, replacement, &mut out))?;
        copied = whole.end();
    }
    of(out + &text[copied..])
}

/// ksqlDB calls `Pattern.split` if the pattern matches the empty text, and Guava's `Splitter` otherwise.
fn split(args: &Args) -> Option<Value> {
    let text = args.str(0)?;
    let regex = args.regex(1)?;
    let drops_empty_end = regex.matches("").next().is_some();

    let mut parts = Vec::new();
    let mut start = 0;
    for found in regex.matches(text) {
        let separator = args.check(found)?.get(0)?.range();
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
