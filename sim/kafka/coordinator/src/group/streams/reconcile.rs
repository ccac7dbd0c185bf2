//! Moves one member a step towards its target (`CurrentAssignmentBuilder` in Kafka).
//!
//! A member first gives up what is not in its target. It then gets an active task once nobody holds it, and
//! any task once no other thread of its process holds it, because they share the task's folder.

use super::{Member, StreamsGroup};
use crate::group::record::{HeldTasks, StreamsAssignment, StreamsMemberState, TaskId, Tasks};

/// The inputs of one step.
pub(super) struct Step<'a> {
    /// The group as the log has it.
    pub group: &'a StreamsGroup,
    pub member: &'a Member,
    pub target_epoch: i32,
    pub target: &'a Tasks,
    /// The tasks that the member says it runs, if its heartbeat lists them.
    pub owned: Option<&'a Tasks>,
    /// A task changes its role without being closed first, as it does from Kafka 4.4 on.
    pub converts_in_place: bool,
}

impl HeldTasks {
    /// Returns the tasks without their epochs.
    pub(super) fn tasks(&self) -> Tasks {
        Tasks { active: self.active.keys().cloned().collect(), standby: self.standby.clone() }
    }
}

impl Step<'_> {
    pub fn next_assignment(&self) -> StreamsAssignment {
        let current = &self.member.assignment;
        match current.state {
            StreamsMemberState::Stable if current.epoch == self.target_epoch => current.clone(),
            StreamsMemberState::UnrevokedTasks if self.may_run_any(&current.revoking) => current.clone(),
            StreamsMemberState::UnrevokedTasks => self.advance(current.epoch + 1),
            StreamsMemberState::Stable | StreamsMemberState::UnreleasedTasks => self.advance(current.epoch),
        }
    }

    /// `epoch` is the one that the member has if it must give up more tasks.
    fn advance(&self, epoch: i32) -> StreamsAssignment {
        let Step { target, target_epoch, .. } = *self;
        let StreamsAssignment { assigned: held, epoch: previous_epoch, .. } = self.member.assignment.clone();
        let keeps_standby = |task: &TaskId| {
            target.standby.contains(task) || (self.converts_in_place && target.active.contains(task))
        };
        let (active, revoked_active) =
            held.active.into_iter().partition(|(task, _)| target.active.contains(task));
        let (standby, revoked_standby) = held.standby.into_iter().partition(keeps_standby);
        let mut assigned = HeldTasks { active, standby };
        let revoking = HeldTasks { active: revoked_active, standby: revoked_standby };

        let demoted =
            revoking.active.keys().filter(|task| self.converts_in_place && target.standby.contains(task));
        assigned.standby.extend(demoted.filter(|task| !self.is_standby_blocked(task)).cloned());
        if revoking != HeldTasks::default() && self.may_run_any(&revoking) {
            let state = StreamsMemberState::UnrevokedTasks;
            return StreamsAssignment { epoch, previous_epoch, state, assigned, revoking };
        }

        for task in &target.active {
            if !assigned.active.contains_key(task) && !self.is_active_blocked(task) {
                assigned.standby.remove(task);
                assigned.active.insert(task.clone(), target_epoch);
            }
        }
        assigned.standby.extend(target.standby.iter().filter(|task| !self.is_standby_blocked(task)).cloned());

        let is_complete = assigned.tasks() == *target;
        let state =
            if is_complete { StreamsMemberState::Stable } else { StreamsMemberState::UnreleasedTasks };
        StreamsAssignment {
            epoch: target_epoch,
            previous_epoch,
            state,
            assigned,
            revoking: HeldTasks::default(),
        }
    }

    /// Returns true unless the member has said that it runs none of the tasks.
    fn may_run_any(&self, tasks: &HeldTasks) -> bool {
        self.owned.is_none_or(|owned| {
            tasks.active.keys().any(|task| owned.active.contains(task))
                || !tasks.standby.is_disjoint(&owned.standby)
        })
    }

    fn is_active_blocked(&self, task: &TaskId) -> bool {
        let is_promotion = self.converts_in_place && self.member.assignment.assigned.standby.contains(task);
        self.holdings(false).any(|held| held.active.contains_key(task))
            || (!is_promotion && self.holdings(true).any(|held| held.standby.contains(task)))
    }

    fn is_standby_blocked(&self, task: &TaskId) -> bool {
        let is_demotion = self.converts_in_place && self.member.assignment.assigned.active.contains_key(task);
        self.holdings(true)
            .any(|held| held.standby.contains(task) || (!is_demotion && held.active.contains_key(task)))
    }

    /// The tasks that members have or are giving up, in the whole group or only in this member's process.
    fn holdings(&self, same_process: bool) -> impl Iterator<Item = &HeldTasks> {
        let process = &self.member.metadata.process_id;
        let members = self.group.members.values();
        members
            .filter(move |other| !same_process || other.metadata.process_id == *process)
            .flat_map(|other| [&other.assignment.assigned, &other.assignment.revoking])
    }
}
