//! Finds the moments at which a crash would lose a record or write it twice.
//!
//! A kill at a random moment rarely meets a race, and each costs a start. But Trial sees both the commits and the outputs. So it
//! can check every commit for free, and kill only when the two disagree. The verdict still comes from the records.

use trial_promises::{Comparison, Entry, Promise};
use trial_sorted::{SortedMap, SortedSet};

use super::Repertoire;
use crate::conduct::Offsets;
use crate::plan::Drive;
use crate::reading::is_committed;

/// What a crash would do to a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Hazard {
    /// Its offset is committed, and an output is missing.
    Loss,
    /// It has an output, and its offset is not committed.
    Repeat,
}

/// Compares the commits of one application with its outputs.
pub(super) struct Risk<'a> {
    promise: Promise,
    /// The number of outputs to which each id leads.
    owed: SortedMap<&'a str, usize>,
    /// The number of those so far.
    written: SortedMap<String, usize>,
    /// The inputs that lack their commit or their output.
    open: Vec<Entry>,
    /// The ids that were at risk at the last look.
    suspects: Vec<(Hazard, String)>,
}

impl<'a> Risk<'a> {
    /// Returns true if each output names one input, whose offset the application commits.
    pub fn is_visible(Repertoire { plan, baseline, .. }: Repertoire<'_>) -> bool {
        let mut ids = SortedSet::new();
        plan.drive() == Drive::Streams
            && plan.apps.len() == 1
            && plan.sink.command.is_none()
            && matches!(plan.comparison, Comparison::Values | Comparison::Ids)
            && baseline.commits(plan)
            && !baseline.commits_one_short
            && baseline.inputs.iter().flat_map(|input| &input.id).all(|id| ids.insert(id))
    }

    /// `outputs` are those of a run without faults.
    pub fn new(promise: Promise, outputs: &'a [Entry]) -> Risk<'a> {
        let mut owed = SortedMap::new();
        for id in outputs.iter().filter_map(|output| output.id.as_deref()) {
            *owed.entry(id).or_default() += 1;
        }
        Risk { promise, owed, written: SortedMap::new(), open: Vec::new(), suspects: Vec::new() }
    }

    pub fn add_input(&mut self, input: Entry) {
        if input.id.as_deref().is_some_and(|id| self.owed.contains_key(&id)) {
            self.open.push(input);
        }
    }

    pub fn add_output(&mut self, output: Entry) {
        if let Some(id) = output.id {
            *self.written.entry(id).or_default() += 1;
        }
    }

    pub fn has_open_inputs(&self) -> bool {
        !self.open.is_empty()
    }

    /// Returns true if the next look may find a record at risk.
    pub fn has_suspects(&self) -> bool {
        !self.suspects.is_empty()
    }

    /// Returns the gravest hazard that a record has for the second look in a row. One look proves nothing, since Trial reads an
    /// output a moment after it is written.
    pub fn look(&mut self, committed: &Offsets) -> Option<Hazard> {
        let before = std::mem::take(&mut self.suspects);
        self.open.retain(|input| {
            let (Some(id), Some(place)) = (&input.id, &input.place) else { return false };
            let written = self.written.get(id).copied().unwrap_or_default();
            let (has_commit, is_whole) = (is_committed(committed, place), written >= self.owed[&id.as_str()]);

            if has_commit && !is_whole && self.promise != Promise::AtMostOnce {
                self.suspects.push((Hazard::Loss, id.clone()));
            }
            if !has_commit && written > 0 && self.promise != Promise::AtLeastOnce {
                self.suspects.push((Hazard::Repeat, id.clone()));
            }
            !(has_commit && is_whole)
        });
        self.suspects.iter().filter(|it| before.contains(it)).map(|(hazard, _)| *hazard).min()
    }
}

#[cfg(test)]
mod tests {
    use trial_promises::Place;

    use super::*;

    fn entry(id: &str, topic: &str, offset: i64) -> Entry {
        let place = Place { topic: topic.to_owned(), partition: 0, offset };
        Entry { id: Some(id.to_owned()), place: Some(place), ..Entry::default() }
    }

    /// The inputs are `a`, `filtered` and `b`, which has two outputs. Returns the answers of two looks.
    fn looks(promise: Promise, committed: i64, written: &[&str]) -> [Option<Hazard>; 2] {
        let usual = [entry("a", "out", 0), entry("b", "out", 1), entry("b", "audit", 0)];
        let mut risk = Risk::new(promise, &usual);
        (0..).zip(["a", "filtered", "b"]).for_each(|(offset, id)| risk.add_input(entry(id, "in", offset)));
        written.iter().for_each(|id| risk.add_output(entry(id, "out", 0)));

        let committed = Offsets::from_iter([(("in".to_owned(), 0), committed)]);
        [risk.look(&committed), risk.look(&committed)]
    }

    #[test]
    fn a_commit_without_its_output_is_a_risk_at_the_second_look() {
        assert_eq!(looks(Promise::AtLeastOnce, 3, &["b", "b"]), [None, Some(Hazard::Loss)]);
        assert_eq!(
            looks(Promise::AtLeastOnce, 3, &["a", "b"]),
            [None, Some(Hazard::Loss)],
            "the second output is owed"
        );
        assert_eq!(looks(Promise::AtLeastOnce, 3, &["a", "b", "b"]), [None, None]);
        assert_eq!(looks(Promise::AtMostOnce, 3, &[]), [None, None]);
        assert_eq!(looks(Promise::AtLeastOnce, 2, &["a"]), [None, None], "a filtered input needs no output");
    }

    #[test]
    fn an_output_without_its_commit_is_a_risk_unless_duplicates_are_allowed() {
        assert_eq!(looks(Promise::AtMostOnce, 0, &["a"]), [None, Some(Hazard::Repeat)]);
        assert_eq!(looks(Promise::ExactlyOnce, 0, &["a"]), [None, Some(Hazard::Repeat)]);
        assert_eq!(looks(Promise::AtLeastOnce, 0, &["a"]), [None, None]);
        assert_eq!(looks(Promise::ExactlyOnce, 1, &["a"]), [None, None]);
    }

    #[test]
    fn a_loss_is_graver_than_a_repeat() {
        assert_eq!(looks(Promise::ExactlyOnce, 1, &["b"]), [None, Some(Hazard::Loss)]);
    }
}
