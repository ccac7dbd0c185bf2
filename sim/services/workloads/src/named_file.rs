//! Text that a scenario holds itself, or takes from a file.

use serde::Deserialize;

/// A field of a scenario that takes either text or the name of a file, as in `sql = "orders.sql"`.
///
/// The scenario's reader takes the file in, and rewrites the field to `{ path = "…", text = "…" }`. A scenario that
/// is saved therefore needs no other file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NamedFile {
    /// The file as the scenario names it, from the scenario's folder. Text that stands in the scenario has none.
    pub path: Option<String>,
    /// The text.
    pub text: String,
}
