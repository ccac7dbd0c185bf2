//! The doings of a herder, for watchers and metrics.

use std::sync::Arc;

use trial_node::{Span, Time};

use crate::store::{Job, State};
use crate::task::TaskFigures;

/// Something that a herder did in its last step.
#[derive(Clone, Debug)]
pub enum HerderEvent {
    /// It got an assignment.
    Assigned {
        /// True if it made the assignments.
        is_leader: bool,
        /// The time until the next rebalance, or zero.
        delay: Span,
    },
    /// It gave up its jobs because it could not reach the coordinator.
    LostCoordinator,
    /// A connector or task changed its state.
    Reported {
        /// The connector or task.
        job: Job,
        /// The new state.
        state: State,
        /// The error, if it has failed.
        trace: Option<String>,
    },
    /// A task of this connector got on with its records.
    Moved(Arc<str>, Counts),
}

/// Numbers of records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Written to Kafka by a source, or handed to a sink.
    pub records: u64,
    /// Skipped because of an error.
    pub skipped: u64,
}

impl Counts {
    pub(super) fn of(figures: &TaskFigures) -> Counts {
        Counts { records: figures.records_written + figures.records_sent, skipped: figures.records_skipped }
    }

    pub(super) fn since(self, earlier: Counts) -> Counts {
        Counts { records: self.records - earlier.records, skipped: self.skipped - earlier.skipped }
    }
}

/// A worker's rebalances since its start. Each lasts from the assignment until the worker may start its jobs.
#[derive(Clone, Copy, Debug, Default)]
pub struct RebalanceFigures {
    /// The number that have ended.
    pub completed: u64,
    /// The start of the one in progress.
    pub since: Option<Time>,
    /// The end of the last.
    pub last_completed_at: Option<Time>,
}

impl RebalanceFigures {
    /// Ends the rebalance in progress. Returns false if there is none.
    pub(super) fn complete(&mut self, now: Time) -> bool {
        if self.since.take().is_none() {
            return false;
        }

        self.completed += 1;
        self.last_completed_at = Some(now);
        true
    }
}
