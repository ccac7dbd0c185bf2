//! The one way to write results. Trial replaces or removes only a file that it has recorded as its own, or the very file
//! that a flag names, and never an input.
//!
//! - [`input`] reads a user's file, and remembers it for as long as the process lives.
//! - [`named`] writes the file that a flag names.
//! - [`fresh`] writes new files for the user to keep.
//! - [`OutputFolder`] writes the files whose names Trial chooses. It records each with its digest, so a file that the
//!   user has edited is the user's. Only an empty record, as a redirect leaves it, is replaced whoever made it.
//!
//! Temporary folders, the cache of jars and `--data-dir` hold no files of the user's, and do not pass through here.

mod folder;
pub mod fresh;
pub mod input;
mod ledger;
pub mod named;
mod pattern;
mod recognize;
#[cfg(test)]
mod tests;

pub use folder::{OutputError, OutputFolder};
