//! Reasons why a record cannot be written or read.

use crate::comparison::{MAX_DEPTH, TooComplex};
use crate::error::place;
use crate::{Datum, Limit};

/// Reason why a record cannot be written or read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// The value does not fit the schema, or the reader's schema cannot read it.
    #[error("{}{reason}", place(path))]
    Mismatch {
        /// The field at fault; empty for the value as a whole.
        path: String,
        /// For people.
        reason: String,
    },
    /// The bytes are not a value of the schema that they name.
    #[error("{}{reason}", place(path))]
    Damaged {
        /// The field that was being read; empty for the value as a whole.
        path: String,
        /// For people.
        reason: String,
    },
    /// The bytes do not name a schema.
    #[error(
        "the record does not start with the byte 0 and a schema id, so no registry's serializer wrote it"
    )]
    NotFramed,
    /// The record is past Trial's limits.
    #[error("the record is too complex; the limits are {MAX_DEPTH} levels and about a million values")]
    TooComplex,
}

impl RecordError {
    pub(crate) fn mismatch(reason: impl ToString) -> RecordError {
        RecordError::Mismatch { path: String::new(), reason: reason.to_string() }
    }

    pub(crate) fn damaged(reason: impl ToString) -> RecordError {
        RecordError::Damaged { path: String::new(), reason: reason.to_string() }
    }

    pub(crate) fn expected(type_name: &str, found: &Datum) -> RecordError {
        let found = match found.untagged() {
            Datum::List(_) => "an array".to_owned(),
            Datum::Map(_) | Datum::Record(_) => "an object".to_owned(),
            scalar => scalar.to_json().chars().take(40).collect(),
        };
        RecordError::mismatch(format!("expected `{type_name}`, found {found}"))
    }

    pub(crate) fn unknown_field(name: &str) -> RecordError {
        RecordError::mismatch("the schema has no such field").inside(name)
    }

    /// Puts the enclosing field in front of the path.
    pub(crate) fn inside(mut self, field: &str) -> RecordError {
        if let RecordError::Mismatch { path, .. } | RecordError::Damaged { path, .. } = &mut self {
            let field = &field[..field.floor_char_boundary(Limit::Name.max())];
            *path = if path.is_empty() { field.to_owned() } else { format!("{field}.{path}") };
        }
        self
    }
}

impl From<TooComplex> for RecordError {
    fn from(_: TooComplex) -> RecordError {
        RecordError::TooComplex
    }
}
