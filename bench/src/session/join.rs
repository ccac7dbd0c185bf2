//! Tells when consumers have joined their groups and read what piled up meanwhile.

use trial_node::Span;
use trial_reports::BenchInterval;
use trial_runner::Member;
use trial_sorted::SortedMap;
use trial_workloads::Pace;
use trial_world::Engine;

use super::{BenchSession, BenchStage, SessionError, has_caught_up};

/// A join that takes longer is no longer a start-up cost, so the measurement may show it.
pub(super) const JOIN_MAX: Span = Span::from_secs(60);

/// The progress of the running consumers' first join.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Join {
    Assigning,
    /// Every partition has its reader, but records from before that are still unread.
    CatchingUp,
    Over,
}

impl<E: Engine<Member>> BenchSession<E> {
    /// Updates the progress of the join after an interval.
    pub(super) fn follow_join(&mut self, stage: &BenchStage, series: &[Vec<BenchInterval>]) {
        // Without a rate, consumers may never catch up.
        let mut paced = series.iter().zip(&stage.paces).filter(|(_, pace)| **pace != Pace::Unlimited);
        self.join = match self.join {
            Join::Assigning if self.is_assigned() => Join::CatchingUp,
            Join::CatchingUp if !paced.any(|(series, _)| is_catching_up(series)) => Join::Over,
            unchanged => unchanged,
        };
    }

    /// Waits, without load, until every partition has its reader.
    pub(crate) fn await_assignment(
        &mut self,
        progress: &dyn super::ProgressListener,
    ) -> Result<(), SessionError> {
        let deadline = self.engine.now() + JOIN_MAX;
        while !self.is_assigned() && self.engine.now() < deadline && !progress.is_interrupted() {
            self.wait(self.timing.interval)?;
        }
        Ok(())
    }

    /// Returns true if each group's members agree on the epoch and know where to read all partitions.
    fn is_assigned(&self) -> bool {
        let mut epochs = SortedMap::new();
        let mut owned = 0;
        for consumer in self.consumers.iter().flat_map(|client| self.view(client.host).consumers) {
            if let Some(group) = consumer.group {
                let epoch = *epochs.entry(group).or_insert(consumer.epoch);
                if epoch.is_none() || epoch != consumer.epoch || consumer.revoking {
                    return false;
                }
            }
            if consumer.partitions.iter().any(|partition| partition.position.is_none()) {
                return false;
            }
            owned += consumer.partitions.len() as u64;
        }

        let wanted = self.loads.iter().map(|load| {
            let partitions: u64 = load.topics.iter().map(|topic| u64::from(topic.partitions)).sum();
            partitions * load.groups.iter().filter(|group| group.consumers > 0).count() as u64
        });
        // The other parts of a split load own partitions too.
        self.parts > 1 || owned >= wanted.sum()
    }
}

fn is_catching_up(series: &[BenchInterval]) -> bool {
    matches!(series, [.., before, latest] if latest.lag < before.lag) && !has_caught_up(series)
}
