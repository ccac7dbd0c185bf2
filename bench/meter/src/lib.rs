//! Counts a benchmark's batches and latencies.
//!
//! This is the part of a benchmark that works per event, so it is optimized and the rest is not.

mod excess;
mod meter;

pub use excess::{Excess, Guarded};
pub use meter::{LoadNames, LoadStatus, Meter, OmittedBytes, PartitionOffsets};
