//! Tells when a stage has warmed up: its figures are steady, and its consumers have joined their groups and read what
//! piled up meanwhile.

use serde::{Deserialize, Serialize};
use trial_node::Span;
use trial_reports::BenchInterval;
use trial_sorted::SortedMap;
use trial_workloads::{ConsumerView, Pace};

use super::{BenchStage, has_caught_up, is_silent};
use crate::load::Load;
use crate::steady;

/// A join that takes longer is no longer a start-up cost, so the measurement may show it.
pub const JOIN_MAX: Span = Span::from_secs(60);

/// The progress of the running consumers' first join.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Join {
    /// Some partitions have no reader yet.
    Assigning,
    /// Every partition has its reader, but records from before that are still unread.
    CatchingUp,
    /// The consumers keep up, or there are none.
    Over,
}

/// A stage's warm-up. After each interval, call [`WarmUp::follow`] and then [`WarmUp::outlast`].
pub struct WarmUp {
    interval: Span,
    elapsed: Span,
    longest: Span,
    is_steady: bool,
    is_silent: bool,
}

impl WarmUp {
    /// Begins a warm-up that ends after `longest`, even if the figures are not steady.
    pub fn new(longest: Span, interval: Span) -> WarmUp {
        WarmUp { interval, elapsed: Span::ZERO, longest, is_steady: longest == Span::ZERO, is_silent: true }
    }

    /// Returns true if the latest figures were steady.
    pub fn is_steady(&self) -> bool {
        self.is_steady
    }

    /// Even the shortest warm-up lasts until the first acknowledgement.
    pub fn is_over(&self) -> bool {
        self.is_steady || (!self.is_silent && self.elapsed >= self.longest)
    }

    /// Looks at the figures so far. `reads` is false if no consumer is expected to read.
    pub fn follow(&mut self, elapsed: Span, series: &[Vec<BenchInterval>], loads: &[Load], reads: bool) {
        let mut telling = series.iter().zip(loads).filter(|(one, _)| !steady::is_trickle(one, series));
        self.is_steady =
            telling.all(|(series, load)| steady::is_steady(series, reads && !load.groups.is_empty()));
        self.is_silent = is_silent(series);
        self.elapsed = elapsed;
    }

    /// Extends the warm-up past the join, by enough intervals to see steady figures. Returns the join's new state.
    pub fn outlast(
        &mut self,
        join: Join,
        stage: &BenchStage,
        series: &[Vec<BenchInterval>],
        is_assigned: &dyn Fn() -> bool,
    ) -> Join {
        if join == Join::Over || self.elapsed >= JOIN_MAX {
            return join;
        }

        // Without a rate, consumers may never catch up.
        let mut paced = series.iter().zip(&stage.paces).filter(|(_, pace)| **pace != Pace::Unlimited);
        let join = match join {
            Join::Assigning if is_assigned() => Join::CatchingUp,
            Join::CatchingUp if !paced.any(|(series, _)| is_catching_up(series)) => Join::Over,
            unchanged => unchanged,
        };

        self.is_steady &= join == Join::Over;
        self.longest = self.longest.max(self.elapsed + self.interval.times(steady::COMPARED as u64));
        join
    }
}

/// The partitions that some consumers have been given.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Assignment {
    epochs: SortedMap<String, i32>,
    /// True unless each group's members agree on the epoch and know where to read their partitions.
    is_changing: bool,
    partitions: u64,
}

impl Assignment {
    /// Adds up the partitions of these consumers.
    pub fn of(consumers: &[ConsumerView]) -> Assignment {
        let mut all = Assignment::default();
        for consumer in consumers {
            match (&consumer.group, consumer.epoch) {
                (Some(group), Some(epoch)) if !consumer.revoking => all.note_epoch(group.as_str(), epoch),
                (Some(_), _) => all.is_changing = true,
                (None, _) => {}
            }
            all.is_changing |= consumer.partitions.iter().any(|partition| partition.position.is_none());
            all.partitions += consumer.partitions.len() as u64;
        }
        all
    }

    /// Adds the consumers of another part.
    pub fn add(&mut self, other: &Assignment) {
        for (group, epoch) in &other.epochs {
            self.note_epoch(group, *epoch);
        }
        self.is_changing |= other.is_changing;
        self.partitions += other.partitions;
    }

    /// Returns true if every partition of `loads` has its readers.
    pub fn covers(&self, loads: &[Load]) -> bool {
        let wanted = loads.iter().map(|load| {
            let partitions: u64 = load.topics.iter().map(|topic| u64::from(topic.partitions)).sum();
            partitions * load.groups.iter().filter(|group| group.consumers > 0).count() as u64
        });
        !self.is_changing && self.partitions >= wanted.sum()
    }

    /// Returns true if the consumers have joined, and got nothing.
    pub fn is_idle(&self) -> bool {
        !self.is_changing && self.partitions == 0
    }

    fn note_epoch(&mut self, group: &str, epoch: i32) {
        self.is_changing |= *self.epochs.entry(group.to_owned()).or_insert(epoch) != epoch;
    }
}

fn is_catching_up(series: &[BenchInterval]) -> bool {
    matches!(series, [.., before, latest] if latest.lag < before.lag) && !has_caught_up(series)
}
