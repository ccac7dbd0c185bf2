//! Runs the tests of `trial sql --test`: SQL files with inserts and `ASSERT` statements, as ksqlDB's test tool reads them.
//!
//! Each run of a test has a simulated cluster and a session of its own. The *reference* run has one partition and no
//! faults, and checks the assertions. The runs on several partitions and under faults compare their rows with the
//! reference's. A difference is blamed on partitions or faults only if the same run without them has none.

mod compare;
mod faults;
mod file;
mod reference;
mod stage;
mod syntax;
#[cfg(test)]
mod tests;
mod variation;
mod verdict;

pub use file::{FileError, ReadFile, Test, TestFile};
pub use variation::{Plan, run};
pub use verdict::{Failure, FailureKind, Outcome};
