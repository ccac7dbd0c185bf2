//! Assigns tasks to the instances that have their state, and balances through warm-up replicas (KIP-441).

use serde::{Deserialize, Serialize};
use trial_node::Span;
use trial_sorted::{Sort, SortedMap, SortedSet};

use crate::{Settings, TaskId};

/// An owner rejoins when it has given up a task. If it restarts as a static member instead, this timer steps in.
const HANDOVER_TIMEOUT: Span = Span::from_secs(10);

/// A member's user data in JoinGroup.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Subscription {
    pub name: String,
    pub active: SortedSet<TaskId>,
    /// The sum of the changelog offsets of each task that it has in memory or on disk.
    pub offsets: SortedMap<TaskId, i64>,
}

/// One member's tasks. All members learn all placements, so that they can route pull queries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Placement {
    pub name: String,
    pub active: SortedSet<TaskId>,
    pub standby: SortedSet<TaskId>,
    /// The time after which the member starts another rebalance.
    pub rejoin_after: Option<Span>,
}

/// Returns each member's placement, in order. There must be a member.
pub(crate) fn assign(
    members: &[Subscription],
    stateful: &[TaskId],
    stateless: &[TaskId],
    settings: &Settings,
) -> Vec<Placement> {
    let mut ends = SortedMap::new();
    for (task, offset) in members.iter().flat_map(|member| &member.offsets) {
        let end = ends.entry(*task).or_insert(0);
        *end = (*offset).max(*end);
    }
    let placements =
        members.iter().map(|member| Placement { name: member.name.clone(), ..Placement::default() });
    let mut draft = Draft { members, ends, placements: placements.collect() };
    draft.place(stateful);
    let warmups = draft.hold_back(settings.acceptable_recovery_lag);
    draft.place(stateless);
    draft.add_standbys(stateful, settings.standby_replicas);
    for (task, member) in warmups.into_iter().take(settings.warmup_replicas) {
        draft.placements[member].standby.insert(task);
        draft.placements[member].rejoin_after = Some(settings.probing_interval);
    }
    draft.withhold_moving_tasks(stateful);
    draft.placements
}

struct Draft<'a> {
    members: &'a [Subscription],
    /// The highest offset sum of each task among the members.
    ends: SortedMap<TaskId, i64>,
    placements: Vec<Placement>,
}

impl Draft<'_> {
    /// Returns −1 for the owner, so that it wins against a standby that has caught up.
    fn lag(&self, task: TaskId, member: usize) -> i64 {
        let Subscription { active, offsets, .. } = &self.members[member];
        let sum = |sums: &SortedMap<TaskId, i64>| sums.get(&task).copied().unwrap_or(0);
        if active.contains(&task) { -1 } else { sum(&self.ends).saturating_sub(sum(offsets)) }
    }

    fn load(&self, member: usize) -> usize {
        self.placements[member].active.len()
    }

    fn most_caught_up(&self, task: TaskId) -> usize {
        let rank =
            |member: &usize| (self.lag(task, *member), self.load(*member), &self.members[*member].name);
        (0..self.members.len()).min_by_key(rank).expect("the leader is a member")
    }

    /// Puts each of the sorted `tasks` where its state is, then makes the cheapest moves that even the load.
    fn place(&mut self, tasks: &[TaskId]) {
        for task in tasks {
            let member = self.most_caught_up(*task);
            self.placements[member].active.insert(*task);
        }
        while let Some((task, from, to)) = self.cheapest_move(tasks) {
            self.shift(task, from, to);
        }
    }

    fn cheapest_move(&self, tasks: &[TaskId]) -> Option<(TaskId, usize, usize)> {
        let members = 0..self.members.len();
        let movable = |member: usize| {
            self.placements[member].active.iter().filter(|task| tasks.binary_search(task).is_ok())
        };
        let from = members
            .clone()
            .filter(|from| movable(*from).next().is_some())
            .max_by_key(|from| self.load(*from))?;
        let targets = members.filter(|to| self.load(*to) + 1 < self.load(from));
        let moves = targets.flat_map(|to| movable(from).map(move |task| (*task, from, to)));
        moves.min_by_key(|&(task, _, to)| (self.load(to), self.lag(task, to), task.partition))
    }

    fn shift(&mut self, task: TaskId, from: usize, to: usize) {
        self.placements[from].active.remove(&task);
        self.placements[to].active.insert(task);
    }

    fn active(&self) -> Vec<(TaskId, usize)> {
        let placements = self.placements.iter().enumerate();
        placements
            .flat_map(|(member, placement)| placement.active.iter().map(move |task| (*task, member)))
            .collect()
    }

    /// Undoes the moves to members that lag too much, and returns them.
    fn hold_back(&mut self, acceptable_lag: i64) -> Vec<(TaskId, usize)> {
        let mut early = self.active();
        early.retain(|(task, member)| self.lag(*task, *member) > acceptable_lag);
        for (task, member) in &early {
            self.shift(*task, *member, self.most_caught_up(*task));
        }
        early
    }

    fn add_standbys(&mut self, tasks: &[TaskId], replicas: usize) {
        let replicas = replicas.min(self.members.len() - 1);
        let share = (tasks.len() * replicas).div_ceil(self.members.len());
        for task in tasks {
            let mut others: Vec<usize> = (0..self.members.len()).collect();
            others.retain(|member| !self.placements[*member].active.contains(task));
            others.stable_sort_by_key(|member| {
                let held = self.placements[*member].standby.len();
                (held >= share, self.lag(*task, *member), held + self.load(*member))
            });
            for member in &others[..replicas] {
                self.placements[*member].standby.insert(*task);
            }
        }
    }

    /// Leaves a task without an owner until its old one has given it up (KIP-429).
    fn withhold_moving_tasks(&mut self, stateful: &[TaskId]) {
        for (task, member) in self.active() {
            if self
                .members
                .iter()
                .enumerate()
                .any(|(other, claims)| other != member && claims.active.contains(&task))
            {
                let placement = &mut self.placements[member];
                placement.active.remove(&task);
                placement.standby.extend(stateful.contains(&task).then_some(task));
                placement.rejoin_after = Some(HANDOVER_TIMEOUT);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn task(partition: i32) -> TaskId {
        TaskId { sub_topology: 0, partition }
    }

    fn member(active: &[i32], offsets: &[(i32, i64)]) -> Subscription {
        Subscription {
            name: String::new(),
            active: active.iter().copied().map(task).collect(),
            offsets: offsets.iter().map(|&(partition, offset)| (task(partition), offset)).collect(),
        }
    }

    /// Assigns two stateful tasks, and writes each placement as `active/standby`.
    fn placed(members: &[Subscription], standbys: &str) -> Vec<String> {
        let settings = crate::settings::tests::read(&[("num.standby.replicas", standbys)]).unwrap();
        let list = |tasks: &SortedSet<TaskId>| {
            String::from_iter(tasks.iter().map(|task| task.partition.to_string()))
        };
        let placements = assign(members, &[task(0), task(1)], &[], &settings);
        placements.iter().map(|it| format!("{}/{}", list(&it.active), list(&it.standby))).collect()
    }

    #[test]
    fn an_orphan_goes_to_the_most_complete_copy() {
        let members = [member(&[], &[(1, 5)]), member(&[0], &[(0, 9)]), member(&[], &[(1, 8)])];
        assert_eq!(placed(&members, "0"), ["/", "0/", "1/"]);
    }

    #[test]
    fn a_large_task_moves_after_a_warmup_and_a_revocation() {
        let full = [(0, 50_000), (1, 50_000)];
        assert_eq!(placed(&[member(&[0, 1], &full), member(&[], &[])], "0"), ["01/", "/0"]);
        let warm = member(&[], &[(0, 49_000)]);
        assert_eq!(placed(&[member(&[0, 1], &full), warm.clone()], "0"), ["1/", "/0"]);
        assert_eq!(placed(&[member(&[1], &full), warm], "0"), ["1/", "0/"]);
    }

    #[test]
    fn a_standby_never_shares_its_actives_instance() {
        assert_eq!(placed(&[member(&[], &[]), member(&[], &[])], "5"), ["0/1", "1/0"]);
        assert_eq!(placed(&[member(&[], &[])], "1"), ["01/"]);
    }
}
