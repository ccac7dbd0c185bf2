//! Counts the logged errors that the scenario has no place for.

use trial_sorted::{Sort, SortedMap};
use trial_text::format::{count, counted, listed};

pub(super) const UNNAMED: &str = "unnamed";
const NAMES_MAX: usize = 1_000;
const SHOWN_MAX: usize = 8;

/// The number of errors, by name.
#[derive(Clone, Default)]
pub(super) struct Unplaced(SortedMap<String, u64>);

impl Unplaced {
    pub fn add(&mut self, name: &str, times: u64) {
        let has_room = self.0.len() < NAMES_MAX || self.0.contains_key(name);
        *self.0.entry(if has_room { name } else { UNNAMED }.to_owned()).or_default() += times;
    }

    /// Takes back errors that have found a place.
    pub fn remove(&mut self, placed: &Unplaced) {
        self.0.retain(|name, times| {
            *times = times.saturating_sub(placed.0.get(name).copied().unwrap_or(0));
            *times > 0
        });
    }

    /// Lists the commonest first.
    pub fn note(self) -> Option<String> {
        let total: u64 = self.0.values().sum();
        let mut names = Vec::from_iter(self.0);
        names.stable_sort_by(|(_, a), (_, b)| b.cmp(a));
        let names = Vec::from_iter(names.iter().map(|(name, times)| format!("{name} ({})", count(*times))));
        (total > 0).then(|| {
            format!(
                "could not place {} in the scenario: {}",
                counted(total, "logged error"),
                listed(&names, SHOWN_MAX)
            )
        })
    }
}
