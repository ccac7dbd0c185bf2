//! Counts the errors of many entries, and tells trouble from what healthy clients log too.

use trial_sorted::SortedMap;
use trial_text::sieve::around;

use super::names::Entry;
use super::table::{Match, TABLE, Wording};
use crate::lines::level;

/// The number of times that one client or group must log a routine line for it to be an error.
const REPEATS_MIN: u64 = 4;
const SUBJECTS_MAX: usize = 1_000;
/// Looking for names costs more than counting, and later entries rarely have one that earlier ones lack.
const SEARCHED_MAX: u64 = 200;

/// The errors so far, in the order in which each first came.
#[derive(Clone, Default)]
pub struct Tally(Vec<Counted>);

/// The entries that have one error.
#[derive(Clone, Default)]
pub struct Counted {
    /// The index in the table.
    pub error: usize,
    /// The number of entries.
    pub times: u64,
    /// The first group that they name.
    pub group: Option<String>,
    /// The first topic.
    pub topic: Option<String>,
    /// The first client id.
    pub client: Option<String>,
    /// False while all of its entries are routine.
    pub is_trouble: bool,
    /// The number of routine entries, by fragment and by client or group.
    repeats: SortedMap<(&'static str, String), u64>,
}

impl Tally {
    /// Counts an error of an entry. With `is_picked`, the user chose the entry, so its level does not matter.
    pub fn add(&mut self, found: Match, entry: Entry<'_>, is_picked: bool) -> &Counted {
        let index = self.0.iter().position(|it| it.error == found.error).unwrap_or_else(|| {
            self.0.push(Counted { error: found.error, ..Counted::default() });
            self.0.len() - 1
        });
        let counted = &mut self.0[index];
        counted.times += 1;
        if counted.times <= SEARCHED_MAX {
            counted.group = counted.group.take().or_else(|| entry.group().map(str::to_owned));
            counted.topic = counted.topic.take().or_else(|| entry.topic().map(str::to_owned));
            counted.client = counted.client.take().or_else(|| entry.client().map(str::to_owned));
        }

        if !counted.is_trouble {
            let is_routine = found.wording == Wording::Routine
                || (TABLE.rules[found.error].is_passing && !is_picked && is_quiet(entry));
            counted.is_trouble = !is_routine || counted.repeat(found, entry) >= REPEATS_MIN;
        }
        counted
    }

    /// Lists the errors that are more than routine.
    pub fn troubles(&self) -> impl Iterator<Item = &Counted> {
        self.0.iter().filter(|it| it.is_trouble)
    }
}

impl Counted {
    /// Returns the number of times that the entry's client has logged this fragment.
    fn repeat(&mut self, found: Match, entry: Entry<'_>) -> u64 {
        if self.repeats.len() == SUBJECTS_MAX {
            self.repeats.clear();
        }
        let subject = entry.client().or_else(|| entry.group()).unwrap_or_default();
        let times = self.repeats.entry((found.fragment, subject.to_owned())).or_default();
        *times += 1;
        *times
    }
}

/// Returns true for an entry at INFO or below.
fn is_quiet(entry: Entry<'_>) -> bool {
    let line = around(entry.text, "\n").map_or(entry.text, |(line, _)| line);
    match level(line) {
        Some(level) => ["TRACE", "DEBUG", "INFO"].contains(&level),
        None => ["%6|", "%7|", "\"info\"", "\"debug\"", "level=info", "level=debug"]
            .iter()
            .any(|mark| around(line, mark).is_some()),
    }
}
