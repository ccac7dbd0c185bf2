//! Errors that point at a place in the text.

use crate::SchemaRequest;

/// A mistake in a statement. It displays as the place, the message, and the line with a caret under it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column}: {message}\n{}", self.excerpt())]
pub struct SqlError {
    /// The cause and the fix.
    pub message: String,
    /// The line of the script, from 1.
    pub line: usize,
    /// The character in that line, from 1.
    pub column: usize,
    /// The same place, in bytes from the start of the script.
    pub offset: usize,
    /// The text of that line.
    pub source_line: String,
    /// True if the parser met a token that it did not expect. It also refuses unknown types and unsupported features.
    pub is_about_tokens: bool,
    /// A question for the schema registry. If there is one, the statement need not be wrong: give the catalog the
    /// [`answer`](crate::Catalog::answer) and execute it again.
    pub request: Option<Box<SchemaRequest>>,
}

impl SqlError {
    pub(crate) fn new(script: &str, offset: usize, message: String) -> SqlError {
        let offset = script.floor_char_boundary(offset);
        let start = script[..offset].rfind('\n').map_or(0, |newline| newline + 1);
        let source_line =
            script[start..].lines().next().unwrap_or_default().trim_start_matches('\u{feff}').into();
        let line = script[..start].matches('\n').count() + 1;
        let column = script[start..offset].trim_start_matches('\u{feff}').chars().count() + 1;
        SqlError { message, line, column, offset, source_line, is_about_tokens: false, request: None }
    }

    /// Returns the line, cut to a readable length, and a second line with the caret.
    pub fn excerpt(&self) -> String {
        let skipped = self.column.saturating_sub(100);
        let shown: String = self.source_line.chars().skip(skipped).take(160).collect();
        format!("  {}\n  {:>2$}", shown.replace(char::is_control, " "), "^", self.column - skipped)
    }
}

/// An error whose place is still a byte offset into its statement.
#[derive(Debug)]
pub(crate) struct Mistake {
    pub at: usize,
    pub is_about_tokens: bool,
    pub message: String,
    pub request: Option<Box<SchemaRequest>>,
}

pub(crate) type Result<T> = std::result::Result<T, Mistake>;

impl Mistake {
    pub fn new(at: usize, message: String) -> Mistake {
        Mistake { at, message, is_about_tokens: false, request: None }
    }

    /// Reports a token that the parser did not expect.
    pub fn of_token(at: usize, message: String) -> Mistake {
        Mistake { is_about_tokens: true, ..Mistake::new(at, message) }
    }

    /// Reports an unknown name, with the nearest known one or else a list.
    pub fn unknown(at: usize, what: &str, name: &str, known: &[&str]) -> Mistake {
        let fix = match (suggestion(name, known), known.len()) {
            (Some(near), _) if near.eq_ignore_ascii_case(name) && near != near.to_uppercase() => {
                format!("; did you mean `{near}`? Write it with the backquotes, which keep its case")
            }
            (Some(near), _) => format!("; did you mean `{near}`?"),
            (None, 0) => "; none is defined".into(),
            (None, 1..=24) => format!("; use one of {}", known.join(", ")),
            (None, _) => String::new(),
        };
        Mistake::new(at, format!("unknown {what} `{name}`{fix}"))
    }
}

/// Finds the known name that `name` is a misspelling of.
pub(crate) fn suggestion<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    let mut known = known.iter().copied().filter(|known| known.len().max(name.len()) < 256);
    known
        .clone()
        .find(|known| known.eq_ignore_ascii_case(name))
        .or_else(|| trial_text::nearest(name, &mut known))
}

/// Returns a [`Mistake`] at an offset.
macro_rules! bail {
    ($at:expr, $($message:tt)+) => {
        return Err($crate::error::Mistake::new($at, format!($($message)+)))
    };
}

/// Returns a [`Mistake`] unless a condition holds.
macro_rules! ensure {
    ($condition:expr, $($mistake:tt)+) => {
        if !$condition {
            $crate::error::bail!($($mistake)+);
        }
    };
}

pub(crate) use {bail, ensure};
