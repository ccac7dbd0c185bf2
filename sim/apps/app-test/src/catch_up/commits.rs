//! Follows the commits of the applications, and finds the topics that they will never be done with.

use trial_sorted::SortedSet;

use super::observation::Observation;
use super::{IN_A_TOPIC, Watched};
use crate::conduct::Offsets;
use crate::rig::Mark;

/// The commits that count as progress. Those of a heartbeat, or of a record that circles for ever, must not.
pub(super) struct Commits {
    /// By application.
    last: Vec<Offsets>,
    /// The progress that cannot go on for ever: in the streams, and in the outputs.
    finite: Watched<(i64, usize)>,
    /// The topics in which commits went on long after all finite progress.
    pub endless: SortedSet<String>,
}

impl Commits {
    pub fn new(began: Mark) -> Commits {
        Commits { last: Vec::new(), finite: Watched::new((0, 0), began), endless: SortedSet::new() }
    }

    /// Returns the offsets of each application. `done` measures the outputs, and has a limit.
    pub fn look(&mut self, now: &Observation<'_>, done: usize) -> Vec<Offsets> {
        let mut all = now.reading.commits.clone();
        for offsets in &mut all {
            offsets.retain(|(topic, _), _| !now.reading.given_up.contains(topic));
        }

        // An application may write a record back into its stream.
        let fed = now.reading.last_fed;
        let in_streams =
            all.iter().flatten().filter_map(|(partition, offset)| Some(*offset.min(fed.get(partition)?)));
        self.finite.set((in_streams.sum(), done), now.clock.mark);

        if now.clock.is_over(now.delay(IN_A_TOPIC), self.finite.since) {
            for (latest, before) in all.iter().zip(&self.last) {
                let moved =
                    latest.iter().filter(|(partition, offset)| before.get(*partition) != Some(offset));
                self.endless.extend(moved.map(|((topic, _), _)| topic.clone()));
            }
        }
        self.last.clone_from(&all);
        all
    }
}
