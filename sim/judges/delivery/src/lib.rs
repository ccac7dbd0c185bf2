//! Matches an application's committed outputs with its committed inputs.
//!
//! [`Expected::learn`] takes two runs without faults, and [`Expected::judge`] holds a later run to them. An
//! application that reads no topic is held to what it has accepted, by a [`Spread`].
//!
//! Architecture invariant: only records decide a verdict. This crate sees no setting and no request.

mod accepted;
mod contents;
mod entry;
mod expected;
mod harm;
mod order;
#[cfg(test)]
mod tests;

pub use accepted::{Offer, Spread};
pub use entry::{Delivered, Entry, IdSource, Place, shown};
pub use expected::{Expected, Shape, Unlearnable};
pub use harm::{Harm, HarmKind};
pub use order::judge_order;
pub use trial_node::{Comparison, Promise};
