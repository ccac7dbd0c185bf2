//! Runs a scenario in the simulator and then on real brokers, and compares the results.
//!
//! ```text
//! Scenario -> fit: refuses what real brokers cannot do, and writes down the faults that a nemesis draws
//!    -> Experiment: a rehearsal and some more seeds in the simulator
//!    -> launch: the same cluster as processes, with the rehearsal's placement and first controller
//!    -> verdict: the real record, judged with what the simulator knows of its causes
//!       (excuse: which violations count; likeness and Failure: whether two runs went alike)
//! ```
//!
//! Architecture invariant: nothing is downloaded or started before the scenario has been found fit.

mod excerpt;
mod excuse;
mod experiment;
mod failure;
mod find;
mod job;
mod launch;
mod likeness;
mod real_bugs;
mod roll;
#[cfg(test)]
mod tests;
mod verdict;

pub use excuse::TOO_SLOW;
pub use experiment::{Experiment, Progress};
pub use failure::Failure;
pub use find::find_kafka;
pub use job::worker;
pub use launch::{Chain, Started, start_for_application};
pub use roll::rolling;
pub use trial_checkers::Insight;
pub use trial_real_brokers::{Kafka, Keeper, Launcher, OtherBroker, Parts, Software, Trail};
pub use trial_runner::real::{CLIENT_FAULTS, Fitting, KafkaChoice, Unfit, fit, insight, simulated_version};

// The runner decides which scenarios fit without seeing the library.
const _: () = assert!(trial_runner::real::CAN_PRELOAD == trial_real_brokers::CAN_PRELOAD);

/// The reason why a scenario has no result on real brokers.
#[derive(Debug, thiserror::Error)]
pub enum RealError {
    /// It has parts that cannot be carried over.
    #[error(transparent)]
    Unfit(#[from] Unfit),
    /// The brokers would not fit into memory.
    #[error(transparent)]
    TooLarge(#[from] trial_memory_budget::TooLarge),
    /// They did not start.
    #[error(transparent)]
    Brokers(#[from] trial_real_brokers::BrokersError),
    /// A run could not be finished.
    #[error(transparent)]
    Run(#[from] trial_runner::RunError),
    /// The real cluster refused the scenario's topics.
    #[error("the brokers refused the scenario's set-up: {0}")]
    Setup(String),
}
