//! Splits a script into statements. It accepts any text, so that a mistake spoils only its own statement.

use trial_sorted::SortedMap;

use crate::SqlError;
use crate::error::Mistake;

/// The longest statement.
pub(crate) const STATEMENT_BYTES_MAX: usize = 1 << 20;

/// One statement and its place in a script.
#[derive(Clone, Copy, Debug)]
pub struct StatementText<'a> {
    script: &'a str,
    start: usize,
    end: usize,
}

impl<'a> StatementText<'a> {
    /// Returns the text from the first word through the semicolon, if there is one.
    pub fn text(&self) -> &'a str {
        &self.script[self.start..self.end]
    }

    /// Returns the offset of the text in its script.
    pub fn start(&self) -> usize {
        self.start
    }

    /// Returns the line on which the statement starts, from 1.
    pub fn line(&self) -> usize {
        self.script[..self.start].matches('\n').count() + 1
    }

    /// Returns the text with each `${name}` replaced. It stops replacing once the text is too long.
    pub(crate) fn expand(&self, variables: &SortedMap<String, String>) -> String {
        let mut parts = self.text().split("${");
        let mut text = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let known = part
                .split_once('}')
                .and_then(|(name, rest)| Some([variables.get(&name.to_uppercase())?.as_str(), rest]));
            text.extend(known.filter(|_| text.len() <= STATEMENT_BYTES_MAX).unwrap_or(["${", part]));
        }
        text
    }

    /// Places a mistake in the expanded text.
    pub(crate) fn locate(&self, expanded: &str, mistake: Mistake) -> SqlError {
        let script = [&self.script[..self.start], expanded, &self.script[self.end..]].concat();
        let error = SqlError::new(&script, self.start + mistake.at, mistake.message);
        SqlError {
            offset: self.script.floor_char_boundary(error.offset.min(self.end)),
            is_about_tokens: mistake.is_about_tokens,
            request: mistake.request,
            ..error
        }
    }
}

/// Lists the statements of a script. The last one may lack its semicolon.
pub fn split(script: &str) -> Vec<StatementText<'_>> {
    let (mut statements, unfinished) = scan(script);
    statements.extend(unfinished);
    statements
}

/// Tells whether every statement, quote and comment in `text` has ended.
pub fn is_complete(text: &str) -> bool {
    scan(text).1.is_none()
}

fn scan(script: &str) -> (Vec<StatementText<'_>>, Option<StatementText<'_>>) {
    let mut statements = Vec::new();
    let mut current = None::<StatementText>;
    let mut at = 0;
    while let Some(first) = script[at..].chars().next() {
        let rest = &script[at..];
        let (length, blank) = match first {
            '-' if rest.starts_with("--") => (rest.find('\n').unwrap_or(rest.len()), true),
            '/' if rest.starts_with("/*") => {
                rest[2..].find("*/").map_or((rest.len(), false), |end| (end + 4, true))
            }
            '\'' | '"' | '`' => (rest[1..].find(first).map_or(rest.len(), |end| end + 2), false),
            ';' => (1, current.is_none()),
            _ => (first.len_utf8(), first.is_whitespace() || first == '\u{feff}'),
        };
        if !blank {
            current = Some(StatementText {
                script,
                start: current.map_or(at, |text| text.start),
                end: at + length,
            });
        }
        statements.extend(current.take_if(|_| first == ';'));
        at += length;
    }
    (statements, current)
}
