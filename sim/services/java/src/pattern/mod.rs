//! The regular expressions of `java.util.regex`, as of Java 17.
//!
//! Connectors, mirrors, the REST proxy and rules of the JMX exporter also take `(?P<name>...)`, `(?P=name)` and names
//! of groups such as `my_name`. Java refuses those, so they get a note: the real service needs `(?<name>...)` and
//! `\k<name>`.

mod translate;

use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use fancy_regex::{Captures, Regex, RegexBuilder};
use trial_sorted::SortedMap;

/// The most memory for the automaton of a pattern, unless its user sets less.
const AUTOMATON_BYTES_MAX: usize = 10 << 20;
/// The longest [`WholePattern`], in bytes.
const WHOLE_BYTES_MAX: usize = 100_000;
/// The longest text that replacements may make.
const REPLACED_BYTES_MAX: usize = 64 << 20;
/// The number of whole patterns that are remembered.
const RECENT_MAX: usize = 16;
const FOREIGN_GROUP: &str = "Java refuses (?P<name>...), (?P=name) and names of groups such as my_name; write \
    (?<name>...) and \\k<name>, with a letter and then letters and digits";

/// The whole patterns that were compiled last, oldest first. A proof reads the same configs hundreds of times, and
/// compiling them costs more than most runs. A pattern follows from its text alone, so no node can observe this.
static RECENT: Mutex<Vec<WholePattern>> = Mutex::new(Vec::new());

/// A pattern that is searched for in a text, as by `Matcher.find`.
#[derive(Clone, Debug)]
pub struct Pattern(Arc<Compiled>);

/// A pattern that must match all of a name, as in `Matcher.matches`.
///
/// It also takes the named groups of Python and Rust, as Trial 0.3.0 did; see [`WholePattern::note_on`].
#[derive(Clone, Debug)]
pub struct WholePattern(Pattern);

/// One match, with its groups.
pub struct Match<'a> {
    groups: Captures<'a, str>,
    names: &'a SortedMap<String, usize>,
}

/// The reason for refusing a pattern.
#[derive(Debug, thiserror::Error)]
pub enum PatternError {
    /// It has a mistake, or syntax that Trial does not translate.
    #[error("{0}")]
    Syntax(String),
    /// It is well formed, but beyond our engine.
    #[error("Trial cannot run this regular expression: {0}")]
    Engine(String),
}

/// The reason why a search or a replacement failed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum MatchError {
    #[error("the search backtracks too much; simplify the pattern")]
    Backtracking,
    #[error("the replacement ends in a backslash; double it")]
    TrailingBackslash,
    #[error("a `$` in the replacement names no group; write \\$ for the character itself")]
    NoSuchGroup,
    #[error("the result would be larger than {} MiB", REPLACED_BYTES_MAX >> 20)]
    TooLarge,
}

#[derive(Debug)]
struct Compiled {
    source: String,
    engine: Regex,
    names: SortedMap<String, usize>,
}

/// The part of a text that a match must cover.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Extent {
    #[default]
    Any,
    Whole,
}

impl Pattern {
    /// Compiles a pattern.
    pub fn new(java: &str) -> Result<Pattern, PatternError> {
        if has_foreign_group(java) {
            return Err(PatternError::Syntax(FOREIGN_GROUP.to_owned()));
        }
        Pattern::compile(java, Extent::Any, AUTOMATON_BYTES_MAX)
    }

    /// Returns the number of capturing groups.
    pub fn group_count(&self) -> usize {
        self.0.engine.captures_len() - 1
    }

    /// Lists the matches. Unlike in Rust, an empty one may directly follow another.
    pub fn find_all<'a>(&'a self, text: &'a str) -> impl Iterator<Item = Result<Match<'a>, MatchError>> {
        let mut next = Some(0);
        std::iter::from_fn(move || {
            let found = self.find(text, next.take()?).transpose()?;
            next = match found.as_ref().map(Match::range) {
                Ok(at) if at.is_empty() => text[at.end..].chars().next().map(|c| at.end + c.len_utf8()),
                Ok(at) => Some(at.end),
                Err(_) => None,
            };
            Some(found)
        })
    }

    /// Replaces the first `limit` matches; see [`Match::expand`].
    pub fn replace(&self, text: &str, replacement: &str, limit: usize) -> Result<String, MatchError> {
        let mut out = String::new();
        let mut copied = 0;
        for found in self.find_all(text).take(limit) {
            let found = found?;
            out.push_str(&text[copied..found.range().start]);
            found.expand(replacement, &mut out)?;
            copied = found.range().end;
        }
        Ok(out + &text[copied..])
    }

    fn find<'a>(&'a self, text: &'a str, from: usize) -> Result<Option<Match<'a>>, MatchError> {
        let found = self.0.engine.captures_from_pos(text, from).map_err(|_| MatchError::Backtracking)?;
        Ok(found.map(|groups| Match { groups, names: &self.0.names }))
    }

    fn compile(java: &str, extent: Extent, automaton_bytes_max: usize) -> Result<Pattern, PatternError> {
        let translation = translate::translate(java, extent).map_err(PatternError::Syntax)?;

        let mut builder = RegexBuilder::new(&translation.pattern);
        builder.delegate_size_limit(automaton_bytes_max);
        // This ends a search that would take exponential time. Names are short, and are matched again and again.
        builder.backtrack_limit(if extent == Extent::Whole { 1_000_000 } else { 10_000_000 });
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
            PatternError::Engine(why.to_lowercase())
        })?;
        Ok(Pattern(Arc::new(Compiled { source: java.to_owned(), engine, names: translation.names })))
    }
}

impl WholePattern {
    /// Compiles a pattern.
    pub fn new(java: &str) -> Result<WholePattern, PatternError> {
        let recent = || RECENT.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = recent().iter().find(|known| known.as_str() == java) {
            return Ok(known.clone());
        }

        let pattern = WholePattern::within(java, AUTOMATON_BYTES_MAX)?;
        let mut recent = recent();
        if recent.len() == RECENT_MAX {
            recent.remove(0);
        }
        recent.push(pattern.clone());
        Ok(pattern)
    }

    /// Compiles a pattern, unless it needs a larger automaton than this.
    pub fn within(java: &str, automaton_bytes_max: usize) -> Result<WholePattern, PatternError> {
        if java.len() > WHOLE_BYTES_MAX {
            return Err(PatternError::Engine(format!("it is longer than {WHOLE_BYTES_MAX} bytes")));
        }
        Pattern::compile(java, Extent::Whole, automaton_bytes_max).map(WholePattern)
    }

    /// Returns a note if `text` is a pattern that works here, but not in Java. The note does not quote it.
    pub fn note_on(text: &str) -> Option<String> {
        has_foreign_group(text).then(|| format!("Trial accepts this pattern, but {FOREIGN_GROUP}"))
    }

    /// Compiles the same pattern for a search.
    pub fn anywhere(&self) -> Result<Pattern, PatternError> {
        Pattern::compile(self.as_str(), Extent::Any, AUTOMATON_BYTES_MAX)
    }

    /// Returns the pattern as it was written.
    pub fn as_str(&self) -> &str {
        &self.compiled().source
    }

    /// Returns true if it matches all of `name`. A search that backtracks too much does not match.
    pub fn matches(&self, name: &str) -> bool {
        self.compiled().engine.is_match(name).unwrap_or(false)
    }

    /// Like [`WholePattern::matches`], but slower, and returns the groups.
    pub fn captures<'a>(&'a self, name: &'a str) -> Option<Match<'a>> {
        self.0.find(name, 0).ok()?
    }

    fn compiled(&self) -> &Compiled {
        let WholePattern(Pattern(compiled)) = self;
        compiled
    }
}

impl<'a> Match<'a> {
    /// Returns its place in the text, in bytes.
    pub fn range(&self) -> Range<usize> {
        self.groups.get(0).map_or(0..0, |whole| whole.range())
    }

    /// Returns the text of a group, if that took part in the match. Group 0 is the match itself.
    pub fn group(&self, number: usize) -> Option<&'a str> {
        self.groups.get(number).map(|group| group.as_str())
    }

    /// Appends a replacement, in which `$1` and `${name}` are groups and a backslash escapes.
    pub fn expand(&self, replacement: &str, out: &mut String) -> Result<(), MatchError> {
        let mut rest = replacement;
        while let Some(at) = rest.find(['\\', '$']).filter(|_| out.len() <= REPLACED_BYTES_MAX) {
            out.push_str(&rest[..at]);
            let after = &rest[at + 1..];
            if rest[at..].starts_with('\\') {
                let escaped = after.chars().next().ok_or(MatchError::TrailingBackslash)?;
                out.push(escaped);
                rest = &after[escaped.len_utf8()..];
            } else {
                let group;
                (group, rest) = self.reference(after).ok_or(MatchError::NoSuchGroup)?;
                out.push_str(self.group(group).unwrap_or_default());
            }
        }

        out.push_str(rest);
        if out.len() > REPLACED_BYTES_MAX { Err(MatchError::TooLarge) } else { Ok(()) }
    }

    /// Reads the number or name after a `$`.
    fn reference<'t>(&self, text: &'t str) -> Option<(usize, &'t str)> {
        if let Some((name, rest)) = text.strip_prefix('{').and_then(|text| text.split_once('}')) {
            return Some((*self.names.get(name)?, rest));
        }
        let last = self.groups.len() - 1;
        group_number(text, last).filter(|(group, _)| *group <= last)
    }
}

fn has_foreign_group(text: &str) -> bool {
    text.contains("(?") && translate::translate(text, Extent::Any).is_ok_and(|it| it.has_foreign_group)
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
