//! Connect's tasks against simulated brokers, without the worker around them.

mod plugins;
mod rig;
mod sinks;
mod sources;
mod validation;

use std::ops::Range;

fn numbers<const N: usize>(ranges: [Range<i64>; N]) -> Vec<i64> {
    ranges.into_iter().flatten().collect()
}

fn up_to(end: i64) -> Vec<i64> {
    (0..end).collect()
}
