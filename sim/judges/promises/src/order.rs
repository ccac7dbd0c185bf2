//! Checks that the outputs of one input key keep the order of their inputs.

use trial_sorted::{SortedMap, SortedSet};

use crate::entry::excerpt;
use crate::{Delivered, Harm, HarmKind};

/// Finds the outputs that come after those of a later input with the same key. Only the first output of an id
/// counts, since a repeat may go back. Kafka orders nothing across topics or partitions, so each is checked alone.
pub fn judge_order(run: &Delivered) -> Vec<Harm> {
    let mut inputs = SortedMap::new();
    for (position, input) in run.inputs.iter().enumerate() {
        if let (Some(id), Some(key)) = (&input.id, &input.key) {
            inputs.entry(id).or_insert(((input.topic(), key), position));
        }
    }

    let mut seen = SortedSet::new();
    let mut latest = SortedMap::new();
    let mut harms = Vec::new();
    for output in &run.outputs {
        let Some((id, (key, position))) = output.id.as_ref().and_then(|id| inputs.get_key_value(id)) else {
            continue;
        };
        let partition = output.place.as_ref().map(|place| (&place.topic, place.partition));
        if !seen.insert((id, partition)) {
            continue;
        }

        let (last, last_id) = latest.entry((key, partition)).or_insert((position, id));
        if position < *last {
            let what =
                format!("id {id} comes after id {last_id}, a later input of key {}", excerpt(Some(key.1)));
            harms.push(Harm::new(HarmKind::OutOfOrder, what, Some(&run.inputs[*position]), &[output]));
        } else {
            (*last, *last_id) = (position, id);
        }
    }
    harms
}
