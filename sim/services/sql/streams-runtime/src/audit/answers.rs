//! Compares answers to pull queries with the fold, at the point of the input at which they were given.

use trial_node::Offset;
use trial_sorted::{SortedMap, SortedSet};
use trial_streams_operators::{Plan, Record, StoreId, Task, TopicId};

use crate::pull::{self, ActiveAnswer};
use crate::{PullStats, TaskId};

pub(super) struct Answers<'a> {
    plan: &'a Plan,
    /// The answers that the fold has not reached yet.
    pending: Vec<Pending<'a>>,
    wrong: Vec<(TaskId, String)>,
}

struct Pending<'a> {
    task: TaskId,
    store: StoreId,
    answer: &'a ActiveAnswer,
}

impl<'a> Answers<'a> {
    pub fn new(plan: &'a Plan, pulls: &[&'a PullStats]) -> Answers<'a> {
        let all = pulls.iter().flat_map(|stats| &stats.active_answers);
        let ours = all.filter(|(_, answer)| answer.application == plan.application_id());
        let pending = ours.filter_map(|(&partition, answer)| {
            let store = plan.store_id(&answer.store)?;
            let task = TaskId { sub_topology: plan.store(store).sub_topology, partition };
            Some(Pending { task, store, answer })
        });
        Answers { plan, pending: pending.collect(), wrong: Vec::new() }
    }

    /// Checks the answers that a task gave before it took this record.
    pub fn before_input(&mut self, id: TaskId, task: &Task, topic: TopicId, offset: Offset) {
        let is_due = |it: &mut Pending<'_>| {
            it.task == id
                && it.answer.positions.iter().any(|&(input, next)| input == topic.0 && next <= offset.0)
        };
        self.wrong.extend(self.pending.extract_if(.., is_due).filter_map(|it| it.mismatch(task)));
    }

    /// Drops a task's answers, which may include input that the fold has to pass over.
    pub fn forget(&mut self, task: TaskId) {
        self.pending.retain(|it| it.task != task);
    }

    /// Returns the wrong answers. The pending ones may rest on work that was never committed, unless the fold
    /// `is_complete`.
    pub fn finish(&mut self, tasks: &SortedMap<TaskId, Task>, is_complete: bool) -> Vec<(TaskId, String)> {
        for it in self.pending.drain(..).filter(|_| is_complete) {
            let unused = Task::new(self.plan, it.task.sub_topology, 0);
            self.wrong.extend(it.mismatch(tasks.get(&it.task).unwrap_or(&unused)));
        }
        std::mem::take(&mut self.wrong)
    }
}

impl Pending<'_> {
    fn mismatch(&self, task: &Task) -> Option<(TaskId, String)> {
        let ActiveAnswer { store, keys, rows, .. } = self.answer;
        let folded = pull::rows(task, self.store, keys.as_deref());
        let [answered, folded] = [rows, &folded].map(|rows| {
            SortedSet::from_iter(rows.iter().map(|Record { key, window, value, .. }| (key, window, value)))
        });
        let (key, ..) = answered.symmetric_difference(&folded).next()?;
        let key = super::shown(Some(key.to_string().as_bytes()));
        let what = format!(
            "task {} answered a pull query on {store} with other rows than the input gives, such as for key {key}",
            self.task
        );
        Some((self.task, what))
    }
}
