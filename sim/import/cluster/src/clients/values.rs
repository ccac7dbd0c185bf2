//! Finds the lines that give a deciding setting a value. It looks at words alone, so it works in any format.
//!
//! A risky value that no client has taken is a *stray*, and makes a pass inconclusive. Strays do not count if their path
//! says `dev`, `local`, `test`, `qa`, `uat`, `staging` or `preprod`. A value in a log message or a quoted sentence is none.
//! Nor is one in the YAML document, Terraform block, settings file or script's paragraph that describes a connector or a mirror.

use std::ops::Range;
use std::path::{Path, PathBuf};

use trial_import_inputs::files::shown;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::folded;

use super::Clients;
use super::client::{RISKY, plain_value, risk};
use super::environments::is_before_production;
use super::tree::is_code;
use super::unread::is_comment;
use crate::Place;
use crate::notes::Gap;

/// The words that sentences have, and commands lack.
const OF_SENTENCES: &str = "are avoid because can cannot don't here is may means must never not please should the \
    use uses using was when will with without would";
/// The ends of the calls that take a message for people, in lower case.
const OF_MESSAGES: &str = "debug( error( exception( info( warn( warning(";
/// The parts of the names of such settings, as [`folded`] gives them.
const OF_DELIVERY: &str = "idempoten offsetreset autocommit offsetstore isolationlevel transactionalid messagetimeout deliverytimeout \
    frombeginning offsetsinitial startoffset";
/// The words that may stand between a name and its value.
const FILLERS: [&str; 8] = ["value", "str", "string", "String", "int", "bool", "Field", "default"];
/// The calls that turn a constant into text, as in `Boolean.TRUE.toString()`.
const CONVERSIONS: [&str; 2] = ["name", "toString"];
/// Stands between a variable's name and a value that Kubernetes takes from elsewhere.
const FROM_ELSEWHERE: &str = "valueFrom";

/// A line that gives a setting a value.
pub(super) struct Stated {
    pub name: &'static str,
    /// `None` if it comes from another resource.
    pub value: Option<&'static str>,
    /// The name as the line has it.
    pub key: String,
    /// The line of the value.
    pub place: Place,
    /// The line of the name.
    pub named_at: Place,
    /// True within a class for tests or developers, such as `TestingConfig`.
    pub is_for_tests: bool,
}

/// Lists the values in some texts.
pub(super) fn stated(texts: &[(PathBuf, String)]) -> Vec<Stated> {
    let texts = Vec::from_iter(texts.iter().map(|(path, text)| (shown(path), words(text))));
    let variables = SortedMap::from_iter(texts.iter().flat_map(|(_, words)| variables(words)));

    let mut all = Vec::new();
    for (file, words) in &texts {
        let mut is_for_tests = false;
        for (index, word) in words.iter().enumerate() {
            if let ("class", Some(class)) = (word.text, words.get(index + 1)) {
                is_for_tests = names_tests(class.text);
            }
            let Some(name) = setting_in(word.text).or(variables.get(word.text).copied()) else { continue };
            let rest = &words[index + 1..];
            let Some(at) = rest.iter().take(4).position(|it| !FILLERS.contains(&it.text)) else { continue };
            let next = &rest[at];
            let is_compared =
                ["==", "!=", "<", ">"].iter().any(|it| next.marks.replace("=>", "").contains(it));

            let last_part = next.text.rsplit('.').find(|it| !CONVERSIONS.contains(it));
            let value = plain_value(name, last_part.unwrap_or_default());
            // A safe value on one branch says nothing for the other.
            let is_safe = value.is_some_and(|it| risk(name, it).is_none());
            if is_safe && file.ends_with(".py") && is_condition(&rest[at + 1..]) {
                continue;
            }
            if !is_compared && (value.is_some() || next.text == FROM_ELSEWHERE) {
                let [named_at, place] = [word.line, next.line].map(|line| Place::new(file, line));
                all.push(Stated { name, value, key: word.text.to_owned(), place, named_at, is_for_tests });
            }
        }
    }
    all
}

/// Returns true if Python's words go on as in `if test else 0`. In a statement, a colon or the line's end follows `else`.
fn is_condition(words: &[Word<'_>]) -> bool {
    const WORDS_MAX: usize = 30;
    let is_inline_else =
        |pair: &[Word<'_>]| pair[1].line == pair[0].line && !pair[1].marks.trim_start().starts_with(':');
    let first_else = words.windows(2).take(WORDS_MAX).find(|pair| pair[0].text == "else");
    words.first().is_some_and(|it| it.text == "if") && first_else.is_some_and(is_inline_else)
}

fn names_tests(class: &str) -> bool {
    let parts = class.chars().flat_map(|it| it.is_uppercase().then_some(' ').into_iter().chain([it]));
    is_before_production(Path::new(&String::from_iter(parts)))
}

/// Returns true for a text that may give a client a setting which bears on delivery, in any library's words.
pub(super) fn may_set(text: &str) -> bool {
    let text = folded(text);
    OF_DELIVERY.split_whitespace().any(|it| text.contains(it))
        || text.replace("backs", "").replace("tacks", "").contains("acks")
}

/// Returns true if a text has the name of a deciding setting.
pub(super) fn names_setting(text: &str) -> bool {
    words(text).iter().any(|it| setting_in(it.text).is_some())
}

/// Finds the first line of code that has the name of this deciding setting.
pub(super) fn line_naming<'a>(
    name: &str,
    texts: impl Iterator<Item = &'a (PathBuf, String)>,
) -> Option<Place> {
    texts.filter(|(path, _)| is_code(path)).find_map(|(path, text)| {
        let line = words(text).iter().find(|it| setting_in(it.text) == Some(name))?.line;
        Some(Place::new(&shown(path), line))
    })
}

impl Clients {
    pub(super) fn note_stray_values(&mut self, stated: &[Stated]) {
        let mut seen = SortedSet::new();
        for Stated { name, value, place, named_at, .. } in stated.iter().filter(|it| !it.is_for_tests) {
            let what = match value {
                Some(value) if risk(name, value).is_none() => continue,
                Some(value) => format!("has {name}={value}"),
                None => format!("takes {name} from another resource"),
            };

            let is_taken = self.is_read_exactly(named_at)
                || [named_at, place].iter().any(|it| self.understood.contains(*it));
            if !is_taken && seen.insert((&place.file, name)) {
                let note = format!(
                    "{named_at} {what}, and Trial cannot tell which client gets it; if one does, give it that value \
                     in its own settings"
                );
                self.notes.add(Gap::Setting, note);
            }
        }
    }
}

/// A name or a value in any format.
struct Word<'a> {
    text: &'a str,
    line: usize,
    /// The marks between it and the word before it on its line.
    marks: &'a str,
}

fn words(text: &str) -> Vec<Word<'_>> {
    let is_letter = |it: char| it.is_alphanumeric() || "._-".contains(it);
    let is_of_tool = |line: &str| ["-perf-test", "kafka-console-"].iter().any(|it| line.contains(it));

    let mut words = Vec::new();
    let mut goes_on = false;
    for (line, mut rest) in (1..).zip(text.lines()) {
        let is_skipped = goes_on || is_of_tool(rest);
        goes_on = is_skipped && rest.trim_end().ends_with('\\');
        if is_skipped || is_comment(rest) {
            continue;
        }

        rest = [" #", " //"].iter().fold(rest, |rest, comment| rest.split(comment).next().unwrap_or(rest));
        let sentences = prose(rest);
        let whole = rest.len();
        while let Some(start) = rest.find(is_letter) {
            let end = rest[start..].find(|it| !is_letter(it)).map_or(rest.len(), |length| start + length);
            let at = whole - rest.len() + start;
            if !sentences.iter().any(|it| it.contains(&at)) {
                words.push(Word { text: &rest[start..end], line, marks: &rest[..start] });
            }
            rest = &rest[end..];
        }
    }
    words
}

/// Finds the strings of a line that speak to people, and so set nothing.
fn prose(line: &str) -> Vec<Range<usize>> {
    let mut spans = Vec::new();
    let mut at = 0;
    while let Some(offset) = line[at..].find(['"', '\'']) {
        let open = at + offset;
        let quote = &line[open..=open];
        let inner = &line[open + 1..];
        let close = inner.match_indices(quote).find(|(end, _)| !inner[..*end].ends_with('\\'));
        let Some((length, _)) = close else { break };

        at = open + length + 2;
        if is_prose(&line[..open], &inner[..length]) {
            spans.push(open..at);
        }
    }
    spans
}

/// Returns true for a string that is a message or a sentence. A command, JSON and SQL are neither.
fn is_prose(before: &str, text: &str) -> bool {
    let before = before.trim_end().to_lowercase();
    let text = text.to_lowercase();
    let words: Vec<&str> = text.split_whitespace().collect();

    let is_message = OF_MESSAGES.split_whitespace().any(|it| before.ends_with(it));
    let is_sentence = words.len() > 2 && OF_SENTENCES.split_whitespace().any(|it| words.contains(&it));
    let has_syntax = [" --", " -d", "\"", "'=", "' =", "&&"].iter().any(|it| text.contains(it));
    is_message || (is_sentence && !has_syntax)
}

/// Returns the setting whose name ends a word, as `acks` does in `KAFKA_ACKS` and `setAcks`, but not in `racks`.
fn setting_in(word: &str) -> Option<&'static str> {
    let word = word.trim_end_matches("_CONFIG");
    let ends = ["ks", "ce", "el", "it", "re", "et"];
    if !word
        .get(word.len().saturating_sub(2)..)
        .is_some_and(|end| ends.iter().any(|it| end.eq_ignore_ascii_case(it)))
    {
        return None;
    }
    // Brokers, Connect and ksqlDB have settings with such names too.
    let whole = folded(word);
    if ["connect", "ksql"].iter().any(|it| whole.starts_with(it)) || whole.contains("offsetscommit") {
        return None;
    }

    let starts_part = |at: usize| {
        let (before, after) = (word[..at].chars().next_back(), word[at..].chars().next());
        before.is_none_or(|it| {
            !it.is_alphanumeric() || (it.is_lowercase() && after.is_some_and(char::is_uppercase))
        })
    };
    let tails = Vec::from_iter(
        word.char_indices().filter(|(at, _)| starts_part(*at)).map(|(at, _)| folded(&word[at..])),
    );
    // Too much else has `retries`.
    RISKY.iter().map(|(name, _)| *name).find(|name| *name != "retries" && tails.contains(&folded(name)))
}

/// Lists the variables that a line takes a setting from, as `MODE` in `acks: ${MODE:all}`.
fn variables<'a>(words: &[Word<'a>]) -> Vec<(&'a str, &'static str)> {
    let mut variables = Vec::new();
    for (index, word) in words.iter().enumerate() {
        let Some(name) = setting_in(word.text) else { continue };
        let mut value = words[index + 1..].iter().take(2).take_while(|it| it.line == word.line);
        let is_variable = |it: &&Word<'_>| {
            it.marks.ends_with("${")
                || (it.marks.ends_with(['"', '\''])
                    && it.marks.contains(['(', '['])
                    && !it.text.contains(char::is_lowercase))
        };
        let variable = value.find(is_variable).filter(|it| it.text.starts_with(char::is_alphabetic));
        variables.extend(variable.map(|it| (it.text, name)));
    }
    variables
}
