//! The sticky task assignor.
//!
//! A task stays with its owner, or else goes to a member that has its state, as long as that member is below
//! its share. The rest goes to the processes with the fewest tasks per thread. No process gets a task twice.
//! Where Kafka breaks a tie by the order of a hash map, the order of the ids decides here.

use std::cmp::Reverse;

use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_wire::StrBytes;

use crate::group::record::{TaskId, Tasks};

/// A member, as the assignor sees it.
pub(super) struct Candidate<'a> {
    pub process_id: &'a StrBytes,
    /// The tasks that it had.
    pub previous: Tasks,
    /// The sum of the changelog offsets of each task that it has state for.
    pub offsets: Option<&'a SortedMap<TaskId, i64>>,
}

/// Returns the tasks of each member, in order. `stateful` is a part of `tasks`, and both are sorted.
pub(super) fn assign(
    members: &[Candidate<'_>],
    tasks: &[TaskId],
    stateful: &[TaskId],
    standbys: usize,
) -> Vec<Tasks> {
    if members.is_empty() {
        return Vec::new();
    }
    let all = tasks.len().saturating_add(stateful.len().saturating_mul(standbys));
    let mut draft = Draft::new(members, tasks.len(), all);
    draft.place_active(tasks);
    draft.place_standbys(stateful, standbys);
    draft.assigned
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Active,
    Standby,
}

/// The tasks and members that are left once the members with their full share are set aside.
struct Quota {
    tasks: usize,
    members: usize,
}

impl Quota {
    fn share(&self) -> usize {
        if self.members == 0 { 0 } else { self.tasks.div_ceil(self.members) }
    }

    /// Notes that a member now has `count` tasks.
    fn note(&mut self, count: usize) {
        if count == self.share() {
            self.members -= 1;
            self.tasks -= count;
        }
    }
}

#[derive(Default)]
struct Process<'a> {
    members: Vec<usize>,
    tasks: SortedSet<&'a TaskId>,
}

impl Process<'_> {
    /// Returns true if it has fewer tasks per thread.
    fn is_lighter_than(&self, other: &Process<'_>) -> bool {
        self.tasks.len() * other.members.len() < other.tasks.len() * self.members.len()
    }
}

/// An assignment in the making. Members are indexes.
struct Draft<'a> {
    members: &'a [Candidate<'a>],
    processes: SortedMap<&'a StrBytes, Process<'a>>,
    owners: SortedMap<&'a TaskId, usize>,
    /// The members with state of a task: standbys first, then by the amount of state.
    keepers: SortedMap<&'a TaskId, Vec<usize>>,
    active_quota: Quota,
    total_quota: Quota,
    assigned: Vec<Tasks>,
}

impl<'a> Draft<'a> {
    fn new(members: &'a [Candidate<'a>], active_tasks: usize, all_tasks: usize) -> Draft<'a> {
        let mut processes: SortedMap<_, Process<'_>> = SortedMap::new();
        let mut owners = SortedMap::new();
        let mut keepers: SortedMap<_, Vec<usize>> = SortedMap::new();
        for (index, member) in members.iter().enumerate() {
            processes.entry(member.process_id).or_default().members.push(index);
            owners.extend(member.previous.active.iter().map(|task| (task, index)));
            let on_disk = member.offsets.into_iter().flat_map(SortedMap::keys);
            for task in SortedSet::from_iter(member.previous.standby.iter().chain(on_disk)) {
                keepers.entry(task).or_default().push(index);
            }
        }
        for (task, keepers) in &mut keepers {
            keepers.stable_sort_by_key(|index| {
                let Candidate { previous, offsets, .. } = &members[*index];
                let state = offsets.and_then(|offsets| offsets.get(*task)).copied().unwrap_or(0);
                Reverse((previous.standby.contains(*task), state))
            });
        }

        Draft {
            members,
            processes,
            owners,
            keepers,
            active_quota: Quota { tasks: active_tasks, members: members.len() },
            total_quota: Quota { tasks: all_tasks, members: members.len() },
            assigned: vec![Tasks::default(); members.len()],
        }
    }

    fn place_active(&mut self, tasks: &'a [TaskId]) {
        // In this order, a member that keeps only some tasks keeps some of each subtopology.
        let mut left = Vec::from_iter(tasks);
        left.stable_sort_by_key(|task| task.partition);
        left.retain(|task| !self.offer(task, self.owners.get(task).copied(), Role::Active));
        left.retain(|task| !self.offer(task, self.lightest_keeper(task), Role::Active));

        left.stable_sort();
        for task in left {
            self.give_to_lightest(task, Role::Active);
        }
    }

    fn place_standbys(&mut self, stateful: &'a [TaskId], replicas: usize) {
        let mut tasks = Vec::from_iter(stateful);
        tasks.stable_sort_by_key(|task| task.partition);
        let mut left = SortedMap::new();
        for task in tasks.into_iter().rev() {
            let mut missing = replicas;
            while missing > 0
                && (self.offer(task, self.owners.get(task).copied(), Role::Standby)
                    || self.offer(task, self.lightest_keeper(task), Role::Standby))
            {
                missing -= 1;
            }
            left.insert(task, missing);
        }

        for (task, missing) in left.into_iter().rev() {
            for _ in 0..missing.min(self.processes.len()) {
                self.give_to_lightest(task, Role::Standby);
            }
        }
    }

    fn process(&self, member: usize) -> &Process<'a> {
        &self.processes[self.members[member].process_id]
    }

    fn count(&self, member: usize) -> usize {
        self.assigned[member].active.len() + self.assigned[member].standby.len()
    }

    /// Returns the best keeper, unless a later one has both a lighter process and fewer tasks.
    fn lightest_keeper(&self, task: &TaskId) -> Option<usize> {
        let free =
            self.keepers.get(task)?.iter().copied().filter(|it| !self.process(*it).tasks.contains(task));
        free.reduce(|best, next| {
            let is_lighter = self.process(next).is_lighter_than(self.process(best));
            if is_lighter && self.count(next) < self.count(best) { next } else { best }
        })
    }

    /// Gives a task to a member if that has room for it. Returns true if it had.
    fn offer(&mut self, task: &'a TaskId, member: Option<usize>, role: Role) -> bool {
        let quota = if role == Role::Active { &self.active_quota } else { &self.total_quota };
        let taker =
            member.filter(|it| self.count(*it) < quota.share() && !self.process(*it).tasks.contains(task));
        taker.map(|member| self.give(task, member, role)).is_some()
    }

    /// Does nothing if every process has the task.
    fn give_to_lightest(&mut self, task: &'a TaskId, role: Role) {
        let free = self.processes.values().filter(|process| !process.tasks.contains(task));
        let lightest = free.reduce(|best, next| if next.is_lighter_than(best) { next } else { best });
        if let Some(member) =
            lightest.and_then(|it| it.members.iter().copied().min_by_key(|it| self.count(*it)))
        {
            self.give(task, member, role);
        }
    }

    fn give(&mut self, task: &'a TaskId, member: usize, role: Role) {
        self.processes.entry(self.members[member].process_id).or_default().tasks.insert(task);
        let tasks = &mut self.assigned[member];
        let of_role = if role == Role::Active { &mut tasks.active } else { &mut tasks.standby };
        of_role.insert(task.clone());

        let count = self.count(member);
        if role == Role::Active {
            self.active_quota.note(count);
        }
        self.total_quota.note(count);
    }
}
