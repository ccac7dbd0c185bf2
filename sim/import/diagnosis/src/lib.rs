//! Searches for the causes of an error that someone has only seen in a log.
//!
//! ```text
//! incident: the errors and settings that the user has
//!    -> rank: the mechanisms that can give these errors, the likeliest first
//!    -> setup: the user's settings, with a mechanism's assumptions where they leave room
//!    -> stage: a short scenario
//!    -> search: a run that must give the error, and one with the fix that must not
//!    -> Diagnosis, and its words
//! ```
//!
//! Architecture invariant: the code knows no cause. Each is an entry in the folder `mechanisms`, whose README has the keys.
//!
//! Architecture invariant: a cause is only a candidate. A run shows that it can give the error on these settings, and
//! never that it did so in the user's cluster.

mod diagnosis;
mod formula;
pub mod incident;
mod mechanism;
mod rank;
mod scenario;
mod search;
mod setup;
mod stage;
mod words;

pub use diagnosis::{Cause, Diagnosis, LoggedError, Replay, RuledOut};
pub use mechanism::{Mechanism, clues, mechanisms};
pub use scenario::incident_of;
pub use search::{Misfit, Search, try_mechanism};
