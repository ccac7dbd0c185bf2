//! JSON as Jackson reads it, with keys in their order and numbers as they are spelled.
//!
//! A schema's identity, a key's partition and a decimal's digits depend on both. `serde_json` keeps them only with
//! features that would change every other crate of the workspace.
//!
//! [`JsonReader`] goes through a text without copying it. [`Json`] is a tree that it has read.

mod reader;
mod tree;

pub use reader::{JsonError, JsonProblem, JsonReader};
pub use tree::{Json, Object, Quoted};

/// The deepest nesting, which bounds the stack of all code that walks a value.
pub const DEPTH_MAX: usize = 200;
