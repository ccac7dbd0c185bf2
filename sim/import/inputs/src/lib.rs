//! Finds and reads the files that a user gives to an import, whatever their format.
//!
//! Architecture invariant: a file or folder that cannot be read never looks empty. It is an [`ImportError`], or a
//! [`walk::Skipped`] if the import goes on without it.

mod account;
mod appsettings;
pub mod dropped;
pub mod files;
pub mod patterns;
pub mod walk;

pub use account::FileAccount;
pub use appsettings::is_appsettings;

/// The reason why an import has no result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{place}: {what}")]
pub struct ImportError {
    /// The file and line, node, topic or flag at fault.
    pub place: String,
    /// The problem and how to fix it.
    pub what: String,
}

impl ImportError {
    /// Names a place and its problem.
    pub fn new(place: impl ToString, what: impl ToString) -> ImportError {
        ImportError { place: place.to_string(), what: what.to_string() }
    }
}

/// Joins the first few names and counts the rest.
pub fn first_few(names: &[String]) -> String {
    trial_text::format::listed(names, 8)
}
