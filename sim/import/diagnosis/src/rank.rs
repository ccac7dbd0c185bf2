//! Orders the mechanisms by how likely each is, before any is run.
//!
//! A mechanism gets its share of each logged error's weights, so an error with few causes counts for more than one that
//! accompanies every outage. The sum is multiplied by the number of errors that it explains, and by the clues.

use std::cmp::Reverse;

use trial_sorted::Sort;

use crate::formula::Values;
use crate::incident::{Incident, SeenError};
use crate::mechanism::{Mechanism, mechanisms};
use crate::setup::client_name;

/// The whole of an error's weights.
const WHOLE: u64 = 1_000;
/// The factor for each setting that points to a mechanism.
const LIKELY: u64 = 4;
/// The factors for no phrase of the input that points to it, for one, and for more.
const CLUES: [u64; 3] = [1, 3, 5];

/// Lists the mechanisms that can give any of the incident's errors, the likeliest first.
pub(crate) fn ranked(incident: &Incident, known: &Values) -> Vec<&'static Mechanism> {
    let mut scored = Vec::new();
    for mechanism in mechanisms().iter().filter(|it| concerns(it, incident)) {
        let shares =
            Vec::from_iter(explained(mechanism, incident).into_iter().map(|it| share(mechanism, it)));
        let likely = mechanism.likely.iter().filter(|condition| known.holds(condition) == Ok(true));
        let clues = mechanism.clues.iter().filter(|phrase| incident.phrases.contains(*phrase)).count();

        let factor = LIKELY.pow(likely.count() as u32) * CLUES[clues.min(CLUES.len() - 1)];
        if !shares.is_empty() {
            scored.push((mechanism, shares.iter().sum::<u64>() * shares.len() as u64 * factor));
        }
    }

    scored.stable_sort_by_key(|(_, score)| Reverse(*score));
    scored.into_iter().map(|(mechanism, _)| mechanism).collect()
}

/// Lists the incident's errors that a mechanism can give, from the one that points to it most.
pub(crate) fn explained<'a>(mechanism: &Mechanism, incident: &'a Incident) -> Vec<&'a SeenError> {
    let mut errors =
        Vec::from_iter(incident.errors.iter().filter(|it| mechanism.errors.contains_key(&it.known.id)));
    errors.stable_sort_by_key(|error| Reverse(share(mechanism, error)));
    errors
}

fn concerns(mechanism: &Mechanism, incident: &Incident) -> bool {
    mechanism.client.as_ref().is_none_or(|client| client == client_name(incident.family))
}

fn share(mechanism: &Mechanism, error: &SeenError) -> u64 {
    let weight =
        |mechanism: &Mechanism| u64::from(mechanism.errors.get(&error.known.id).copied().unwrap_or(0));
    WHOLE * weight(mechanism) / mechanisms().iter().map(weight).sum::<u64>().max(1)
}
