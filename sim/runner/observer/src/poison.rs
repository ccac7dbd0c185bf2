//! Remembers the poison records that consumers met, which their own processes forget when they die.

use trial_node::{Effect, Offset, Time, TopicPartition, TraceEvent};
use trial_sorted::SortedMap;
use trial_workloads::{ClientNode, PoisonFailure};
use trial_world::StepFacts;

/// The fate of one poison record.
#[derive(Clone, Copy)]
pub struct PoisonFate {
    /// The time of the first failure.
    pub met_at: Time,
    /// True once it was skipped or written as a dead letter.
    pub is_passed: bool,
    /// True if it was retried even after that, because the commit was lost.
    pub came_back: bool,
}

/// The poison records of a cluster.
#[derive(Clone, Default)]
pub struct PoisonLog {
    /// The records of each workload that has met any, by the workload's index.
    pub by_workload: SortedMap<usize, SortedMap<(TopicPartition, Offset), PoisonFate>>,
}

impl PoisonLog {
    pub(crate) fn client_stepped(&mut self, workload: usize, step: &StepFacts<'_>, client: &ClientNode) {
        // A view allocates, and each failure is traced.
        if !step.effects.iter().any(|it| matches!(it, Effect::Trace(TraceEvent::ClientError { .. }))) {
            return;
        }
        for PoisonFailure { tp, offset, is_passed } in client.view().poison {
            let records = self.by_workload.entry(workload).or_default();
            let fate = records.entry((tp, offset)).or_insert(PoisonFate {
                met_at: step.at,
                is_passed,
                came_back: false,
            });
            fate.came_back |= fate.is_passed && !is_passed;
            fate.is_passed |= is_passed;
        }
    }
}
