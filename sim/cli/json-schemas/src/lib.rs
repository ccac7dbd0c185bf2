//! Derives the JSON Schemas in `docs/schemas` from the types that read scenarios and write results.
//!
//! This crate switches on the feature `schemars` of the crates that have those types. The binary does not depend on it,
//! and prints the committed files. So only the build of the tests pays for the derives. A test compares the files with
//! the types, and `UPDATE_EXPECT=1` rewrites them.
//!
//! A field's doc comment is its description in editors and in the manual, so write it for users.

mod forms;
mod names;
mod outputs;
mod prose;
mod scenario;

use schemars::Schema;

/// Returns each schema with the stem of its file.
pub fn all() -> Vec<(&'static str, Schema)> {
    trial_parts::install();
    let mut schemas = outputs::all();
    schemas.push(("scenario", scenario::schema()));

    for (_, schema) in &mut schemas {
        prose::tidy(schema);
    }
    schemas
}

/// Returns the part of a schema at a JSON pointer.
///
/// # Panics
/// If there is none, so that a renamed type or key cannot silently lose what this crate adds to it.
fn part<'a>(schema: &'a mut Schema, pointer: &str) -> &'a mut serde_json::Value {
    schema.pointer_mut(pointer).unwrap_or_else(|| panic!("the schema has no {pointer}"))
}
