//! Lets other broker components wait for records to be committed.

use trial_node::{Offset, Span, TopicIdPartition};
use trial_wire::ErrorCode;

use super::directories::not_served;
use super::purgatory::WatchStatus;
use super::{ReplicaContext, ReplicaManager, ReplicaOutput};

/// A caller-chosen id that matches a [`ReplicaOutput`] to the operation waiting for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Waiter(pub u64);

/// A pending wait for the high watermark.
#[derive(Clone, Copy, Debug)]
pub(super) struct CommitWait {
    waiter: Waiter,
    required: Offset,
}

impl ReplicaManager {
    /// Waits up to `timeout` for all records below `offset` to be committed, then emits
    /// [`ReplicaOutput::Committed`], possibly immediately. Waiters on a partition complete in arrival order, as far
    /// as their offsets allow.
    pub fn await_committed(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        offset: Offset,
        waiter: Waiter,
        timeout: Span,
    ) {
        match self.committed(tp, offset) {
            Some(result) => self.after.outputs.push_back(ReplicaOutput::Committed { waiter, result }),
            None => {
                let wait = CommitWait { waiter, required: offset };
                self.commits.watch(wait, std::iter::once(tp), ctx.now.mono + timeout);
            }
        }
    }

    fn committed(&self, tp: TopicIdPartition, offset: Offset) -> Option<Result<(), ErrorCode>> {
        match self.partitions.get(&tp) {
            Some(partition) => partition.acknowledgement(offset),
            None => Some(Err(not_served(&self.offline, tp))),
        }
    }

    /// Completes the waits on `tp` that now have a result.
    pub(super) fn complete_commits(&mut self, tp: TopicIdPartition) {
        let outputs = &mut self.after.outputs;
        let try_complete = |wait: &mut CommitWait| {
            let result = match self.partitions.get(&tp) {
                Some(partition) => partition.acknowledgement(wait.required),
                None => Some(Err(not_served(&self.offline, tp))),
            };
            match result {
                None => WatchStatus::Waits,
                Some(result) => {
                    outputs.push_back(ReplicaOutput::Committed { waiter: wait.waiter, result });
                    WatchStatus::Complete
                }
            }
        };
        self.commits.check(tp, try_complete, drop);
    }

    /// Fails a wait that timed out.
    pub(super) fn expire_commit(&mut self, wait: CommitWait) {
        let result = Err(ErrorCode::RequestTimedOut);
        self.after.outputs.push_back(ReplicaOutput::Committed { waiter: wait.waiter, result });
    }
}
