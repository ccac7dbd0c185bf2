//! Reasons for refusing a schema, and the limits among them.

use std::fmt;

use trial_java::json::{DEPTH_MAX, JsonError, JsonProblem};

use crate::SchemaType;

/// Reason for refusing a schema.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SchemaError {
    /// The text is not well formed.
    #[error("line {line}, column {column}: {reason}")]
    Syntax {
        /// Starts at 1.
        line: usize,
        /// Starts at 1, and counts characters.
        column: usize,
        /// For people.
        reason: String,
    },
    /// The text is well formed, but breaks a rule of its format.
    #[error("{}{reason}", place(path))]
    Invalid {
        /// The type, field or keyword at fault; empty for the schema as a whole.
        path: String,
        /// For people.
        reason: String,
    },
    /// The schema uses a type, an import or a `$ref` that nothing defines.
    #[error("`{name}` is defined neither in the schema nor in its references")]
    Unresolved {
        /// As the schema writes it.
        name: String,
    },
    /// A reference is in another format than the schema.
    #[error("the reference `{name}` is {found}, not {expected}")]
    ReferenceType {
        /// The name of the reference.
        name: String,
        /// The format of the schema.
        expected: SchemaType,
        /// The format of the reference.
        found: SchemaType,
    },
    /// The schema is past one of Trial's limits.
    #[error("the schema {0}")]
    Limit(Limit),
}

impl SchemaError {
    pub(crate) fn invalid(path: impl ToString, reason: impl ToString) -> SchemaError {
        SchemaError::Invalid { path: path.to_string(), reason: reason.to_string() }
    }

    /// Creates a syntax error at byte `offset` of `text`.
    pub(crate) fn syntax(text: &str, offset: usize, reason: impl ToString) -> SchemaError {
        let before = &text[..text.floor_char_boundary(offset)];
        let line = before.matches('\n').count() + 1;
        let column = before.chars().rev().take_while(|&c| c != '\n').count() + 1;
        SchemaError::Syntax { line, column, reason: reason.to_string() }
    }
}

impl From<JsonError<'_>> for SchemaError {
    fn from(JsonError { text, at, problem }: JsonError<'_>) -> SchemaError {
        match problem {
            JsonProblem::TooDeep => SchemaError::Limit(Limit::Depth),
            JsonProblem::TrailingText => SchemaError::syntax(text, at, "expected the end of the schema"),
            _ => SchemaError::syntax(text, at, problem),
        }
    }
}

/// Checks a name by the rule that Avro and Protobuf share.
pub(crate) fn check_identifier(name: &str) -> Result<(), String> {
    let starts_well = name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_');
    if starts_well && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
        return Ok(());
    }
    Err(format!("`{name}` is not a valid name; use A to Z, digits and `_`, and no digit first"))
}

pub(crate) fn place(path: &str) -> String {
    if path.is_empty() { String::new() } else { format!("`{path}`: ") }
}

/// A bound on the time, memory and stack that one schema can cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// Bytes of a schema together with all its references.
    Bytes,
    /// Levels of brackets.
    Depth,
    /// Direct and indirect references.
    References,
    /// Bytes of a name or namespace.
    Name,
    /// Fields and enum values of a Protobuf file, and also its `extend` blocks.
    Fields,
    /// `reserved` and `extensions` ranges of a Protobuf message or enum.
    Ranges,
}

impl Limit {
    /// Returns the greatest value that is allowed.
    pub const fn max(self) -> usize {
        match self {
            Limit::Bytes => 4 << 20,
            Limit::Depth => DEPTH_MAX,
            Limit::References => 500,
            Limit::Name => 512,
            Limit::Fields => 50_000,
            Limit::Ranges => 500,
        }
    }

    pub(crate) fn check(self, value: usize) -> Result<(), SchemaError> {
        if value > self.max() { Err(SchemaError::Limit(self)) } else { Ok(()) }
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let max = self.max();
        match self {
            Limit::Bytes => write!(f, "is larger than {} MiB, counting its references", max >> 20),
            Limit::Depth => write!(f, "is nested more than {max} levels deep"),
            Limit::References => write!(f, "has more than {max} references, counting indirect ones"),
            Limit::Name => write!(f, "has a name of more than {max} bytes"),
            Limit::Fields => write!(f, "has more than {max} fields and enum values, or `extend` blocks"),
            Limit::Ranges => write!(f, "has a type with more than {max} reserved or extension ranges"),
        }
    }
}
