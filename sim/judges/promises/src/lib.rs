//! Judges promises of delivery, for `trial test` and for scenarios. [`HarmKind::breaks`] decides for both.
//!
//! [`Expected::learn`] takes two runs without faults, and [`Expected::judge`] holds a later run to them. An
//! application that reads no topic is held to what it has accepted, by a [`Spread`]. In a scenario, each stage counts
//! the harm that it did, and [`Flow`] follows that harm to the ends at which a promise holds.
//!
//! Architecture invariant: only records decide a verdict. Settings are only passed on, as suspects.

mod accepted;
mod contents;
mod entry;
mod expected;
mod flow;
mod harm;
mod order;
mod recovery;
#[cfg(test)]
mod tests;
mod unmatched;

pub use accepted::{Offer, Spread};
pub use entry::{Delivered, Entry, IdSource, Place, shown};
pub use expected::{Expected, Shape, Unlearnable};
pub use flow::{Flow, Judgement, PlacedStage, breach_in_words};
pub use harm::Harm;
pub use order::judge_order;
pub use recovery::Disturbances;
pub use trial_node::{Comparison, Promise};
pub use trial_run_record::promise::HarmKind;
