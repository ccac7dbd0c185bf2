//! Repeats an application's committed work on tasks that never fail.

use trial_client::consumer::ResetPolicy;
use trial_coordinator::CONSUMER_OFFSETS;
use trial_coordinator::group::record::GroupRecord;
use trial_node::{Offset, Time};
use trial_sorted::SortedMap;
use trial_streams_operators::{Emitted, Task, TopicId, TopicKind};

use super::answers::Answers;
use super::logs::Logs;
use super::mishaps::{Processed, Sightings};
use super::{Account, Ending, Outcome, Property, TenureAccount};
use crate::commit_metadata::CommitMetadata;
use crate::journal::{Step, TenureId};
use crate::{TaskId, topics};

pub(super) struct Fold<'a> {
    pub account: &'a Account,
    pub logs: &'a Logs,
    pub ending: &'a Ending<'a>,
    pub tasks: SortedMap<TaskId, Task>,
    /// The output, apart from changelogs.
    pub emitted: Vec<Output>,
    /// The inputs that each task processed more than once.
    pub repeated: SortedMap<TaskId, Vec<(TopicId, Offset)>>,
    /// The start of each task's first tenure whose work was repeated.
    pub repeated_since: SortedMap<TaskId, Time>,
    pub sightings: Sightings<'a>,
    /// The next offset of each input.
    next: SortedMap<(TopicId, i32), Offset>,
    answers: Answers<'a>,
}

pub(super) struct Output {
    pub task: TaskId,
    pub record: Emitted,
    /// The real task must have written the same, at least once.
    pub is_promised: bool,
}

/// A commit of one input that took effect.
struct Commit {
    tenure: TenureId,
    number: u64,
    topic: TopicId,
    offset: Offset,
}

impl TenureAccount {
    /// Returns the steps of each commit, and last any that followed.
    fn batches(&self) -> impl Iterator<Item = &[Step]> {
        self.steps.split_inclusive(|step| matches!(step, Step::Flush))
    }
}

impl<'a> Fold<'a> {
    pub fn run(
        account: &'a Account,
        logs: &'a Logs,
        ending: &'a Ending<'a>,
        outcome: &mut Outcome,
    ) -> Fold<'a> {
        let mut fold = Fold {
            account,
            logs,
            ending,
            tasks: Default::default(),
            emitted: Default::default(),
            repeated: Default::default(),
            repeated_since: Default::default(),
            sightings: Sightings::default(),
            next: Default::default(),
            answers: Answers::new(&account.plan, &ending.pulls),
        };

        let commits = fold.commits(outcome);
        fold.count_abandoned_work(&commits, outcome);

        let mut batches = SortedMap::new();
        for commit in commits {
            let tenure = &account.tenures[&commit.tenure];
            let left = batches.entry(commit.tenure).or_insert_with(|| tenure.batches().zip(1..).peekable());
            while let Some((steps, _)) = left.next_if(|(_, number)| *number <= commit.number) {
                for step in steps.iter() {
                    fold.repeat(tenure, *step, outcome);
                }
            }
            fold.advance(tenure.task, commit.topic, commit.offset, outcome);
        }
        if ending.drained {
            fold.advance_to_ends(outcome);
        }
        outcome.is_behind = fold.has_unread_input();

        for (task, what) in fold.answers.finish(&fold.tasks, !outcome.is_behind) {
            if fold.is_exact(task, Time::MAX) {
                outcome.violations.push((Property::Result, what));
            }
        }

        outcome.tasks = fold.tasks.iter().map(|(id, task)| (*id, task.counts())).collect();
        for counts in outcome.tasks.values() {
            outcome.counts.processed += counts.processed;
            outcome.counts.late += counts.late;
            outcome.counts.undecodable += counts.undecodable;
            outcome.counts.unencodable += counts.unencodable;
            outcome.counts.skipped += counts.skipped;
            outcome.counts.failed += counts.failed;
        }
        outcome.first_failure = fold.tasks.values().find_map(Task::first_failure).map(str::to_owned);
        fold
    }

    /// Returns true if the settings promise the exact result for a task's work in tenures up to `until`.
    pub fn is_exact(&self, task: TaskId, until: Time) -> bool {
        let settings = &self.account.settings;
        settings.exactly_once
            || (settings.producer.idempotence
                && self.repeated_since.get(&task).is_none_or(|since| *since >= until))
    }

    /// Returns true if a task's output cannot be lost: without stores, repeating a record gives the same output.
    fn loses_nothing(&self, task: TaskId) -> bool {
        let Account { plan, settings, .. } = self.account;
        let part = &plan.sub_topologies()[task.sub_topology];
        settings.producer.acks == -1 && part.stores.is_empty()
    }

    fn has_unread_input(&self) -> bool {
        let plan = &self.account.plan;
        plan.sub_topologies().iter().flat_map(|part| &part.sources).any(|topic| {
            self.logs.committed(&plan.topic(*topic).name).any(|(partition, written)| {
                self.next.get(&(*topic, partition)).is_none_or(|next| *next <= written.record.offset)
            })
        })
    }

    fn commits(&self, outcome: &mut Outcome) -> Vec<Commit> {
        let commits = self.logs.committed(CONSUMER_OFFSETS).filter_map(|(_, written)| {
            let record = GroupRecord::decode(written.record.key.as_deref()?, written.record.value.as_deref());
            let GroupRecord::Offset { key, value: Some(value) } = record.ok()?? else { return None };
            let topic = self.account.plan.topic_id(key.topic).filter(|_| key.group == outcome.application)?;
            let metadata = CommitMetadata::parse(value.metadata)
                .filter(|it| self.account.tenures.contains_key(&it.tenure));
            if metadata.is_none() {
                outcome.unchecked = Some("another client moved its offsets");
            }
            metadata.map(|it| Commit { tenure: it.tenure, number: it.number, topic, offset: value.offset })
        });
        commits.collect()
    }

    fn count_abandoned_work(&mut self, commits: &[Commit], outcome: &mut Outcome) {
        for (id, tenure) in &self.account.tenures {
            let committed =
                commits.iter().filter(|commit| commit.tenure == *id).map(|commit| commit.number).max();
            let abandoned = tenure.batches().skip(committed.unwrap_or(0) as usize).flatten();
            for step in abandoned {
                if let Step::Input(topic, offset) = *step {
                    self.count_again(tenure.task, (topic, offset), tenure.since, outcome);
                }
            }
        }
    }

    fn count_again(&mut self, task: TaskId, input: (TopicId, Offset), since: Time, outcome: &mut Outcome) {
        self.repeated.entry(task).or_default().push(input);
        outcome.processed_again += 1;
        let first = self.repeated_since.entry(task).or_insert(since);
        *first = since.min(*first);
    }

    fn repeat(&mut self, tenure: &'a TenureAccount, step: Step, outcome: &mut Outcome) {
        let id = tenure.task;
        let Account { plan, settings, .. } = self.account;
        if let Step::Input(topic, offset) = step
            && !self.take_input(id, topic, offset, outcome)
        {
            return;
        }

        let task = self
            .tasks
            .entry(id)
            .or_insert_with(|| self.account.new_task(id.sub_topology, tenure.cache_bytes));
        match step {
            Step::Clock(wall_ms) => return task.set_clock(wall_ms),
            Step::Input(topic, offset) => self.answers.before_input(id, task, topic, offset),
            Step::Flush => {}
        }

        let mut emitted = Vec::new();
        let result = if let Step::Input(topic, offset) = step {
            let partition = id.partition;
            let name = &plan.topic(topic).name;
            let found = self.logs.range(name, partition, offset..offset + 1).first();
            let Some(written) = found.filter(|it| it.committed || !settings.consumer.read_committed) else {
                let what = format!(
                    "task {id} processed {name}-{partition} offset {offset}, which holds no committed record"
                );
                return outcome.violations.push((Property::Result, what));
            };
            let input = Processed { tenure, topic, partition, record: &written.record };
            self.sightings.process(task, input, &mut emitted)
        } else {
            task.flush(&mut emitted)
        };
        if let Err(error) = result {
            outcome.first_error.get_or_insert_with(|| error.to_string());
        }
        emitted.retain(|record| !matches!(plan.topic(record.topic).kind, TopicKind::Changelog(_)));
        let is_promised = self.is_exact(id, tenure.since) || self.loses_nothing(id);
        self.emitted.extend(emitted.into_iter().map(|record| Output { task: id, record, is_promised }));
    }

    /// Moves past an input record. Returns false if an earlier commit has covered it.
    fn take_input(&mut self, task: TaskId, topic: TopicId, offset: Offset, outcome: &mut Outcome) -> bool {
        if self.next.get(&(topic, task.partition)).is_none_or(|next| *next <= offset) {
            self.advance(task, topic, offset, outcome);
            self.next.insert((topic, task.partition), offset + 1);
            return true;
        }
        self.count_again(task, (topic, offset), Time::ZERO, outcome);
        if self.account.settings.exactly_once {
            let tp = topics::partition(&self.account.plan, topic, task.partition);
            outcome.violations.push((
                Property::Result,
                format!("task {task} committed its work on {tp} offset {offset} twice"),
            ));
        }
        false
    }

    /// Checks that the active tasks, which claim to have caught up, left nothing behind their last commit.
    fn advance_to_ends(&mut self, outcome: &mut Outcome) {
        let plan = &self.account.plan;
        let instances = self
            .ending
            .instances
            .iter()
            .filter(|it| it.config.plan.application_id() == plan.application_id());
        for local in
            instances.flat_map(|instance| instance.tasks.values()).filter(|local| local.tenure.is_some())
        {
            for topic in &plan.sub_topologies()[local.id.sub_topology].sources {
                self.advance(local.id, *topic, Offset(i64::MAX), outcome);
            }
        }
    }

    /// Moves an input forward to `to`, and checks that the task had no record to process on the way.
    fn advance(&mut self, task: TaskId, topic: TopicId, to: Offset, outcome: &mut Outcome) {
        let Account { plan, settings, .. } = self.account;
        let known = self.next.get(&(topic, task.partition)).copied();
        let from = known.unwrap_or(Offset::ZERO);
        self.next.insert((topic, task.partition), to.max(from));
        let passed = self.logs.range(&plan.topic(topic).name, task.partition, from..to);
        if passed.iter().all(|it| !it.committed) {
            return;
        }
        self.answers.forget(task);
        let tp = topics::partition(plan, topic, task.partition);
        let is_removed = |offset| (self.ending.may_be_removed)(&tp, offset);
        let was_reset =
            settings.consumer.reset_policy != ResetPolicy::Earliest && known.is_none_or(is_removed);
        let is_excused =
            |offset| plan.topic(topic).kind == TopicKind::External && (was_reset || is_removed(offset));
        if let Some(skipped) = passed.iter().find(|it| it.committed && !is_excused(it.record.offset)) {
            let what = format!("task {task} skipped {tp} offset {}", skipped.record.offset);
            outcome.violations.push((Property::Result, what));
        } else {
            outcome
                .passed_over
                .push((tp, passed.iter().filter(|it| it.committed).map(|it| it.record.offset).collect()));
        }
    }
}
