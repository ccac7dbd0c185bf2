//! Combines optional deadlines.

use trial_node::Time;

/// Returns the earliest of `times`, ignoring `None`.
pub fn first<const N: usize>(times: [Option<Time>; N]) -> Option<Time> {
    times.into_iter().fold(None, |first, at| match (first, at) {
        (Some(first), Some(at)) => Some(at.min(first)),
        _ => first.or(at),
    })
}
