//! Java's regular expressions, date patterns and JSON.
//!
//! The services around Kafka are written in Java, so the patterns in people's configs and the JSON in their records
//! mean what Java's libraries make of them. [`answers`] holds this crate to those libraries.
//!
//! Two kinds of pattern are not Java's, and do not come here: the broker's subscriptions (RE2J), and the `pattern` of
//! a JSON Schema (ECMAScript).

pub mod answers;
pub mod calendar;
pub mod json;
mod pattern;

pub use pattern::{Match, MatchError, Pattern, PatternError, WholePattern};
