//! Tables of timelines. A row names the first second at which its wait ends, so it tests both sides of a limit.

mod accepted;
mod producing;
mod streams;

use trial_promises::HarmKind;

use super::Caught;
use super::observation::Observation;
use crate::timeline::{ALL, State};

fn observe(state: &State) -> Observation<'_> {
    Observation {
        clock: state.clock,
        baseline: state.baseline.as_ref(),
        seen: &state.seen,
        reading: state.reading(),
        written: ALL.len(),
        outputs: if state.is_result_failing { None } else { Some(state.outputs.clone()) },
        is_read: state.is_read,
        is_starting: state.is_starting,
    }
}

fn kinds(caught: &Caught) -> Vec<HarmKind> {
    caught.harms.iter().map(|harm| harm.kind).collect()
}
