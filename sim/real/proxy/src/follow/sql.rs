//! Finds what each statement of an SQL text does to its transaction.

use super::find;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) enum Effect {
    #[default]
    None,
    Write,
    /// A write whose rows follow in later messages.
    Upload,
    Begin,
    Commit,
    /// The second phase of a commit, which may come on any connection.
    CommitPrepared,
    Rollback,
    RollbackToSavepoint,
    Autocommit(bool),
}

#[derive(Clone, Copy)]
pub(super) struct Dialect {
    pub is_mysql: bool,
    pub has_backslash_escapes: bool,
}

/// A statement's verb and options are within this many tokens, unless it starts with WITH, SET or COPY.
const HEAD_TOKENS: usize = 6;

pub(super) fn effects(mut text: &[u8], dialect: Dialect) -> Vec<Effect> {
    let mut effects = Vec::new();
    while !text.is_empty() {
        let mut words: Vec<String> = Vec::new();
        while let Some(token) = next_token(&mut text, dialect).filter(|token| token != b";") {
            if words.len() < HEAD_TOKENS || matches!(&*words[0], "with" | "set" | "copy") {
                words.push(String::from_utf8_lossy(token).to_ascii_lowercase());
            }
        }

        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        if !words.is_empty() {
            effects.push(effect(&words, dialect.is_mysql));
        }
    }
    effects
}

fn effect(words: &[&str], is_mysql: bool) -> Effect {
    let has = |word| words.contains(&word);
    match words {
        [
            "insert" | "update" | "delete" | "merge" | "replace" | "upsert" | "truncate" | "call" | "execute",
            ..,
        ] => Effect::Write,
        ["do", ..] if !is_mysql => Effect::Write,
        ["with", ..] if words.windows(3).any(starts_inner_write) => Effect::Write,
        ["set", "statement", ..] => match words.iter().skip_while(|&&word| word != "for").nth(1) {
            Some(verb) => effect(&[verb], is_mysql),
            None => Effect::None,
        },
        ["copy", ..] if has("stdin") => Effect::Upload,
        ["copy", ..] if !has("to") => Effect::Write,
        ["load", "data" | "xml", ..] if has("local") => Effect::Upload,
        ["load", "data" | "xml", ..] => Effect::Write,

        ["begin", "not", "atomic", ..] => Effect::Write,
        ["begin", ..] | ["start", "transaction", ..] => Effect::Begin,
        ["commit", "prepared", ..] | ["xa", "commit", ..] => Effect::CommitPrepared,
        ["commit", ..] => Effect::Commit,
        ["end", ..] if !is_mysql => Effect::Commit,
        ["create" | "alter" | "drop" | "rename" | "lock", ..] if is_mysql && !has("temporary") => {
            Effect::Commit
        }
        ["rollback", ..] if has("to") => Effect::RollbackToSavepoint,
        ["rollback" | "abort", ..] | ["prepare", "transaction", ..] => Effect::Rollback,
        ["set", ..] if is_mysql && !has("global") => {
            let rest = words.iter().skip_while(|word| !matches!(**word, "autocommit" | "@@autocommit"));
            let value = rest.skip(1).find(|word| !matches!(**word, ":" | "="));
            value.map_or(Effect::None, |value| {
                Effect::Autocommit(!matches!(value.trim_matches('\''), "0" | "off" | "false"))
            })
        }
        _ => Effect::None,
    }
}

/// The parenthesis tells a verb from `FOR UPDATE`, and the last token tells it from a function or a column.
fn starts_inner_write(words: &[&str]) -> bool {
    matches!(words, ["(" | ")", "insert" | "update" | "delete" | "merge", next] if !matches!(*next, "(" | ")" | ","))
}

/// Takes a word, a quoted text or a sign. It skips spaces and comments.
fn next_token<'a>(text: &mut &'a [u8], dialect: Dialect) -> Option<&'a [u8]> {
    let Dialect { is_mysql, has_backslash_escapes } = dialect;
    loop {
        let line = || find(text, b"\n").unwrap_or(text.len());
        let (length, is_token) = match **text {
            [] => return None,
            [..=b' ', ..] => (1, false),
            [b'-', b'-', next, ..] if !is_mysql || next <= b' ' => (line(), false),
            [b'#', ..] if is_mysql => (line(), false),
            // MySQL runs the content of such a comment.
            [b'/', b'*', b'!', ref rest @ ..] if is_mysql => {
                (3 + rest.iter().take_while(|byte| byte.is_ascii_digit()).count(), false)
            }
            [b'/', b'*', ..] => (comment_length(text, !is_mysql), false),
            [b'\'', ..] => (quoted_length(text, has_backslash_escapes), true),
            [b'"', ..] => (quoted_length(text, is_mysql && has_backslash_escapes), true),
            [b'`', ..] if is_mysql => (quoted_length(text, false), true),
            [b'e' | b'E', b'\'', ..] if !is_mysql => (1 + quoted_length(&text[1..], true), true),
            [b'$', ..] if !is_mysql => (dollar_quoted_length(text).unwrap_or(1), true),
            _ => (
                text.iter()
                    .take_while(|&&byte| is_letter(byte) || byte == b'$' || byte == b'@')
                    .count()
                    .max(1),
                true,
            ),
        };

        let (token, rest) = text.split_at(length.min(text.len()));
        *text = rest;
        if is_token {
            return Some(token);
        }
    }
}

fn is_letter(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii()
}

fn comment_length(text: &[u8], can_nest: bool) -> usize {
    let mut depth = 1;
    let mut at = 2;
    while depth > 0 && at < text.len() {
        (depth, at) = match text[at..] {
            [b'*', b'/', ..] => (depth - 1, at + 2),
            [b'/', b'*', ..] if can_nest => (depth + 1, at + 2),
            _ => (depth, at + 1),
        };
    }
    at
}

fn quoted_length(text: &[u8], has_backslash_escapes: bool) -> usize {
    let quote = text[0];
    let mut at = 1;
    while let Some(&byte) = text.get(at) {
        let is_escape = (byte == b'\\' && has_backslash_escapes) || text[at..].starts_with(&[quote, quote]);
        at += if is_escape { 2 } else { 1 };
        if byte == quote && !is_escape {
            break;
        }
    }
    at
}

fn dollar_quoted_length(text: &[u8]) -> Option<usize> {
    let name = text[1..].iter().take_while(|&&byte| is_letter(byte)).count();
    let (tag, rest) = text.split_at_checked(name + 2).filter(|(tag, _)| tag.ends_with(b"$"))?;
    Some(find(rest, tag).map_or(text.len(), |at| at + 2 * tag.len()))
}
