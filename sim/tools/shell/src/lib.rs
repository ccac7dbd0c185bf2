//! Attaches a session of `trial sql` to a simulated or a real cluster.

mod real;
mod simulated;
#[cfg(test)]
mod tests;

use trial_prompt::PromptError;

pub use real::connect;
pub use simulated::{Simulated, simulate};

fn check_memory() -> Result<(), PromptError> {
    trial_memory::spent().map_or(Ok(()), |reason| Err(PromptError::OutOfMemory(reason.into())))
}
