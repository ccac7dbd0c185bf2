//! Follows the commits of the applications, and finds the topics that they will never be done with.

use super::{IN_A_TOPIC, Watched, delay};
use crate::conduct::Offsets;
use crate::reading::{committed_by, is_given_up};
use crate::rig::Rig;

/// The commits that count as progress. Those of a heartbeat, or of a record that circles for ever, must not.
pub(super) struct Commits {
    /// By application.
    last: Vec<Offsets>,
    /// The progress that cannot go on for ever: in the streams, and in the outputs.
    finite: Watched<(i64, usize)>,
}

impl Commits {
    pub fn new(rig: &Rig<'_>) -> Commits {
        Commits { last: Vec::new(), finite: Watched::new((0, 0), rig.mark()) }
    }

    /// Returns the offsets of each application. `done` measures the outputs, and has a limit.
    pub fn look(&mut self, rig: &mut Rig<'_>, done: usize) -> Vec<Offsets> {
        let mut all = Vec::from_iter(rig.conducts().iter().map(|conduct| committed_by(rig, conduct)));
        for offsets in &mut all {
            offsets.retain(|(topic, _), _| !is_given_up(rig, topic));
        }

        // An application may write a record back into its stream.
        let fed = &rig.clients.feeder.last_offsets;
        let in_streams =
            all.iter().flatten().filter_map(|(partition, offset)| Some(*offset.min(fed.get(partition)?)));
        self.finite.set((in_streams.sum(), done), rig.mark());

        if rig.is_over(delay(rig, IN_A_TOPIC), self.finite.since) {
            for (now, before) in all.iter().zip(&self.last) {
                let moved = now.iter().filter(|(partition, offset)| before.get(*partition) != Some(offset));
                rig.seen.endless.extend(moved.map(|((topic, _), _)| topic.clone()));
            }
        }
        self.last.clone_from(&all);
        all
    }
}
