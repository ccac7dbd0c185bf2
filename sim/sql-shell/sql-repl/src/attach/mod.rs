//! Attaches a session of `trial sql` to a simulated or a real cluster.

#[cfg(not(target_family = "wasm"))]
mod real;
mod simulated;
#[cfg(test)]
mod tests;

use crate::PromptError;

#[cfg(not(target_family = "wasm"))]
pub use real::connect;
pub use simulated::{Simulated, simulate, simulate_judged};

fn check_memory() -> Result<(), PromptError> {
    trial_memory_budget::spent().map_or(Ok(()), |reason| Err(PromptError::OutOfMemory(reason.into())))
}
