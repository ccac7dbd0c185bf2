//! The parts of `trial run` that stand beside the core.

pub mod guest;
pub mod metrics;
pub mod real;
