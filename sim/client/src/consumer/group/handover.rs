//! Partition revocation. The consumer commits offsets (with `enable.auto.commit`), waits for the application
//! (`onPartitionsRevoked`), and only then notifies the group.

use std::collections::BTreeSet;

use trial_node::Now;

use crate::consumer::{Consumer, ConsumerEvent};
use crate::network::TopicSlot;

use super::commit::CommitId;
use super::{GroupProtocol, Membership};

/// A revocation in progress.
#[derive(Clone, Debug)]
pub(super) struct GivingUp {
    partitions: Vec<usize>,
    stage: Stage,
    then: Then,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Waits for a commit.
    Committing(CommitId),
    /// Waits for [`Consumer::revoked`].
    WithOwner,
}

/// The step that follows a revocation.
#[derive(Clone, Debug)]
pub(super) enum Then {
    /// Send JoinGroup.
    Join,
    /// Take ownership of the newly assigned partitions.
    Adopt(BTreeSet<(TopicSlot, i32)>),
    /// Leave the group.
    Leave,
}

impl GivingUp {
    pub fn is_with_owner(&self) -> bool {
        self.stage == Stage::WithOwner
    }
}

impl Consumer {
    /// Completes a revocation, like returning from `onPartitionsRevoked`.
    ///
    /// Call this once per [`ConsumerEvent::Revoking`], immediately or later. Until then the consumer keeps
    /// the partitions and returns no records.
    pub fn revoked(&mut self, now: Now) {
        let group = self.group_mut();
        // A fatal group error may have cancelled the revocation.
        let Some(giving_up) = group.giving_up.take_if(|giving_up| giving_up.is_with_owner()) else { return };
        group.nudge = true;
        self.given_up(now, giving_up);
        self.wake_at = Some(now.mono);
    }

    /// Starts revoking `partitions`, which may be empty, and stops fetching them.
    pub(super) fn give_up(&mut self, now: Now, partitions: Vec<usize>, commit: bool, then: Then) {
        // Like the Java consumer, mark them before committing so that no records are returned in between.
        for index in &partitions {
            self.partitions[*index].revoking = true;
            self.dirty.push(*index);
        }
        let commit = if commit { self.auto_commit(now) } else { None };
        match commit {
            Some(commit) => {
                let stage = Stage::Committing(commit);
                self.group_mut().giving_up = Some(GivingUp { partitions, stage, then });
            }
            None => self.ask_owner(now, partitions, then),
        }
    }

    /// Continues the revocation once its commit has succeeded or failed.
    pub(super) fn advance_giving_up(&mut self, now: Now) {
        let group = self.group_mut();
        let Some(GivingUp { stage: Stage::Committing(commit), .. }) = group.giving_up else { return };
        if group.commits.is_pending(commit) {
            return;
        }
        let GivingUp { partitions, then, .. } = group.giving_up.take().expect("checked above");
        self.ask_owner(now, partitions, then);
    }

    fn ask_owner(&mut self, now: Now, partitions: Vec<usize>, then: Then) {
        let is_member = self.group_mut().joined().is_some();
        if !is_member {
            // A member that was removed from the group loses all its partitions.
            self.lose_all();
        }
        let giving_up = GivingUp { partitions, stage: Stage::WithOwner, then };
        if is_member && !giving_up.partitions.is_empty() {
            self.events.push(ConsumerEvent::Revoking { partitions: giving_up.partitions.clone() });
            self.group_mut().giving_up = Some(giving_up);
        } else {
            self.given_up(now, giving_up);
        }
    }

    fn given_up(&mut self, now: Now, GivingUp { partitions, then, .. }: GivingUp) {
        for index in &partitions {
            if self.partitions[*index].owned {
                self.disown(*index);
            }
        }
        if self.group_mut().closing.is_some() {
            let rest: Vec<usize> = self.owned().collect();
            if !rest.is_empty() {
                self.give_up(now, rest, true, Then::Leave);
            }
            return;
        }
        let given_up = !partitions.is_empty();
        match then {
            // The member was removed during revocation. Report its partitions as lost before rejoining.
            Then::Join if self.group_mut().joined().is_none() && self.owned().next().is_some() => {}
            Then::Join => {
                if let Membership::Classic(classic) = &mut self.group_mut().membership {
                    classic.prepared();
                }
            }
            Then::Adopt(partitions) => match self.group_mut().config.protocol {
                GroupProtocol::Classic => self.adopt_classic(now, given_up, &partitions),
                GroupProtocol::Consumer => self.adopt_reconciled(now, &partitions),
            },
            Then::Leave => {}
        }
    }
}
