//! Explains recordings that are built by hand. The cases of a table differ in one fact each.

mod checks;
mod groups;
mod losses;
mod outages;
mod outside;
mod retries;
mod run;
mod services;
mod slow;

pub use run::*;
