//! Matches an application's committed outputs with its committed inputs.
//!
//! [`Expected::learn`] takes two runs without faults, and [`Expected::judge`] holds a later run to them. An
//! application without input is held to its own acknowledgements by [`judge_acknowledged`].
//!
//! Architecture invariant: only records decide a verdict. This crate sees no setting and no request.

mod contents;
mod entry;
mod expected;
mod harm;
mod order;
#[cfg(test)]
mod tests;

pub use entry::{Delivered, Entry, IdSource, Place};
pub use expected::{Comparison, Expected, Shape, Unlearnable, judge_acknowledged};
pub use harm::{Harm, HarmKind};
pub use order::judge_order;
pub use trial_checkers::Promise;
