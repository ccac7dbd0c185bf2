//! Text that a scenario holds itself, or takes from a file.

use serde::Deserialize;

/// Either text or the name of a file, as in `sql = "orders.sql"`.
///
/// The scenario's reader takes the file in, and rewrites the field to `{ path = "…", text = "…" }`. A scenario that
/// is saved therefore needs no other file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NamedFile {
    /// The file's path from the scenario's folder; absent for text that is written in the scenario.
    pub path: Option<String>,
    /// The text.
    pub text: String,
}
