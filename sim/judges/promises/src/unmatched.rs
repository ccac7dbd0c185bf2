//! Counts tombstones, which have no id, by topic and key.
//!
//! Other outputs without an id are not counted. They may be heartbeats or summaries of batches, whose number a fault
//! rightly changes.

use bytes::Bytes;
use trial_sorted::SortedMap;

use crate::entry::excerpt;
use crate::expected::twice;
use crate::{Entry, Harm, HarmKind};

/// The tombstones that are counted together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    topic: String,
    key: Option<Bytes>,
}

/// The numbers of tombstones that two runs agree on.
#[derive(Clone, Debug, Default)]
pub(crate) struct Unmatched {
    counts: SortedMap<Group, usize>,
    /// True if the runs disagree on the tombstones of a topic.
    pub has_unstable_tombstones: bool,
}

impl Unmatched {
    pub fn learn(first: &[Entry], second: &[Entry]) -> Unmatched {
        let [first, second] = [first, second].map(groups);
        let differs = |group: &&Group| first.get(*group).map(Vec::len) != second.get(*group).map(Vec::len);
        let unstable = Vec::from_iter(first.keys().chain(second.keys()).filter(differs));

        let mut counts = SortedMap::new();
        for (group, outputs) in &first {
            // If one key's number depends on timing, the others may agree only by chance.
            if unstable.iter().all(|other| other.topic != group.topic) {
                counts.insert(group.clone(), outputs.len());
            }
        }
        Unmatched { counts, has_unstable_tombstones: !unstable.is_empty() }
    }

    /// Returns true if both the loss and a copy of this output would show.
    pub fn covers(&self, output: &Entry) -> bool {
        group(output).is_some_and(|group| self.counts.contains_key(&group))
    }

    pub fn judge(&self, outputs: &[Entry]) -> Vec<Harm> {
        let groups = groups(outputs);
        let mut harms = Vec::new();
        for (group, &expected) in &self.counts {
            let found = groups.get(group).map_or(&[][..], Vec::as_slice);
            let key = excerpt(group.key.as_deref());

            for number in found.len() + 1..=expected {
                let what = format!(
                    "key {key} lacks number {number} of its {expected} tombstones in `{}`",
                    group.topic
                );
                harms.push(Harm::new(HarmKind::Lost, what, None, &[]));
            }
            if found.len() > expected {
                harms.push(twice(
                    &format!("key {key}, which should have {expected} tombstones,"),
                    None,
                    found,
                ));
            }
        }
        harms
    }
}

fn groups(outputs: &[Entry]) -> SortedMap<Group, Vec<&Entry>> {
    let mut groups: SortedMap<Group, Vec<&Entry>> = SortedMap::new();
    for output in outputs {
        if let Some(group) = group(output) {
            groups.entry(group).or_default().push(output);
        }
    }
    groups
}

fn group(output: &Entry) -> Option<Group> {
    let (None, None, Some(topic)) = (&output.id, &output.value, output.topic()) else { return None };
    Some(Group { topic: topic.to_owned(), key: output.key.clone() })
}
