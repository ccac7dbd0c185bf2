//! Takes part in rebalances, and opens, closes and converts tasks as they demand.

use trial_client::consumer::{ConsumerEvent, ResetPolicy};
use trial_client::network::TopicSlot;
use trial_node::{Io, Now, Offset, TraceEvent};
use trial_streams_operators::{TopicId, TopicKind};

use super::{Instance, Interruption};
use crate::assignor::{self, Placement, Subscription};
use crate::encoding::{decode, encode};
use crate::inputs::InputQueue;
use crate::journal::TenureId;
use crate::task::{LocalTask, TaskStage, Tenure};
use crate::{TaskId, topics};

/// A member's user data in SyncGroup: its index, all placements, and the leader's partition counts.
type Assignment = (usize, Vec<Placement>, Vec<u32>);

pub(super) fn list<'a>(tasks: impl IntoIterator<Item = &'a TaskId>) -> String {
    Vec::from_iter(tasks.into_iter().map(TaskId::to_string)).join(",")
}

pub(super) fn partitions_changed() -> Interruption {
    Interruption::Migrated("the number of partitions changed".to_owned())
}

impl Instance {
    pub(super) fn all_tasks(&self) -> impl Iterator<Item = TaskId> {
        let counts = self.counts.tasks.iter().enumerate();
        counts.flat_map(|(sub_topology, count)| {
            (0..*count as i32).map(move |partition| TaskId { sub_topology, partition })
        })
    }

    fn sources(&self, task: TaskId) -> impl Iterator<Item = TopicId> {
        let sources = self.config.plan.sub_topologies()[task.sub_topology].sources.iter().copied();
        sources.filter(move |topic| task.partition < self.counts.topics[topic.0] as i32)
    }

    pub(super) fn handle_events(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), Interruption> {
        for event in Vec::from_iter(self.consumer.events()) {
            let topic = |index| {
                let (slot, _) = self.consumer.partition(index);
                TopicId(slot.0)
            };

            match event {
                ConsumerEvent::Assigned { .. } => self.adopt_assignment(now, io)?,
                ConsumerEvent::Revoking { partitions } => self.session.revoking = partitions,
                ConsumerEvent::Lost { .. } => {
                    return Err(Interruption::Migrated("removed from the group".to_owned()));
                }
                ConsumerEvent::GroupFailed { error } => return Err(self.group_failed(error)),
                ConsumerEvent::Refused { index, error } => {
                    return Err(Interruption::Refused(Some(topic(index)), error));
                }
                ConsumerEvent::Committed { .. } => self.committed(now, io),
                ConsumerEvent::CommitFailed { error, .. } => self.commit_failed(error)?,
                ConsumerEvent::NoPosition { index } if self.skipped_own_records(index) => self.rewind(index),
                ConsumerEvent::NoPosition { index } => {
                    let name = &self.config.plan.topic(topic(index)).name;
                    let reason = format!("no valid offset in topic {name}; set auto.offset.reset");
                    return Err(Interruption::Fatal(reason));
                }
                ConsumerEvent::PositionReset { index, from: Offset::UNKNOWN, .. }
                    if self.skipped_own_records(index) =>
                {
                    self.rewind(index)
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns true if `auto.offset.reset` was applied to a repartition topic, which must be read in full.
    fn skipped_own_records(&self, index: usize) -> bool {
        self.config.settings.consumer.reset_policy != ResetPolicy::Earliest
            && self.consumer.committed(index).is_none()
            && self.config.plan.topic(TopicId(self.consumer.partition(index).0.0)).kind
                == TopicKind::Repartition
    }

    fn rewind(&mut self, index: usize) {
        // The seek is reported as one more reset.
        if !self.session.rewound.remove(&index) {
            self.session.rewound.insert(index);
            self.consumer.seek_to_beginning(index);
        }
    }

    /// Supplies what the consumer needs for JoinGroup and SyncGroup.
    pub(super) fn rebalance(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), Interruption> {
        let known = |slot| self.consumer.metadata().partition_count(TopicSlot(slot));
        if self.counts.topics.iter().enumerate().any(|(slot, count)| known(slot) > Some(*count as usize)) {
            return Err(partitions_changed());
        }
        if self.config.settings.streams_group {
            return self.follow_streams_group();
        }
        if self.consumer.needs_subscription_data() {
            self.session.stable = false;
            self.directory.clean(now.mono, io, self.config.settings.cleanup_delay, &self.tasks);
            let open = self.tasks.values().map(|local| (local.id, local.offset_sum()));
            self.consumer.set_subscription_data(encode(&Subscription {
                name: self.config.name.clone(),
                active: self.session.inputs.values().map(|(task, _)| *task).collect(),
                offsets: self.directory.offset_sums().chain(open).collect(),
            }));
        }
        if let Some(members) = self.consumer.members_to_assign() {
            self.assign(&Vec::from_iter(members.iter().map(|data| decode(data).unwrap_or_default())));
        }
        Ok(())
    }

    fn assign(&mut self, members: &[Subscription]) {
        if members.is_empty() {
            return self.consumer.assign_members(Vec::new());
        }
        let plan = &self.config.plan;
        let (stateful, stateless): (Vec<_>, Vec<_>) =
            self.all_tasks().partition(|task| task.logged_stores(plan).next().is_some());
        let placements = assignor::assign(members, &stateful, &stateless, &self.config.settings);
        let assignments = placements.iter().enumerate().map(|(index, placement)| {
            let inputs = |task: TaskId| {
                self.sources(task).map(move |topic| topics::partition(plan, topic, task.partition))
            };
            (
                placement.active.iter().copied().flat_map(inputs).collect(),
                encode(&(index, &placements, &self.counts.topics)),
            )
        });
        let assignments = assignments.collect();
        self.consumer.assign_members(assignments);
    }

    /// Returns this member's part of the last assignment.
    fn read_assignment(&mut self) -> Result<Placement, Interruption> {
        if let Some(own) = self.assigned_tasks() {
            return own;
        }
        let assignment = decode::<Assignment>(&self.consumer.assignment_data());
        let (index, placements, counts) = assignment.unwrap_or_default();
        let Some(own) = placements.get(index).cloned() else {
            return Err(Interruption::Migrated("the leader sent no assignment".to_owned()));
        };
        if counts.len() != self.counts.topics.len() {
            return Err(Interruption::Fatal(
                "another plan runs under this application id; choose another".to_owned(),
            ));
        }
        if counts.iter().zip(&self.counts.topics).any(|(theirs, ours)| theirs > ours) {
            return Err(partitions_changed());
        }
        self.placements = placements;
        Ok(own)
    }

    fn adopt_assignment(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), Interruption> {
        let Placement { active, standby, rejoin_after, .. } = self.read_assignment()?;
        self.session.stable = true;
        self.session.rejoin_at = rejoin_after.map(|delay| now.mono + delay);
        let application = self.config.plan.application_id();
        let what = format!("{application} active=[{}] standby=[{}]", list(&active), list(&standby));
        io.trace(TraceEvent::TasksAssigned { what });
        for (id, local) in self.tasks.extract_if(.., |id, _| !active.contains(id) && !standby.contains(id)) {
            self.reader.unfollow(id);
            self.directory.save(now.mono, io, &local);
        }
        let cache_bytes = self.config.settings.cache_bytes.div_ceil(self.all_tasks().count().max(1));
        for id in active.union(&standby) {
            self.tasks.entry(*id).or_insert_with(|| {
                let mut local = LocalTask::new(&self.config.plan, *id, cache_bytes);
                self.directory.load(io.disk, &mut local);
                self.reader.follow(&local);
                local
            });
        }
        self.report_offsets(now, io);
        active.into_iter().try_for_each(|task| self.activate(now, io, task))
    }

    fn activate(&mut self, now: Now, io: &mut Io<'_>, task: TaskId) -> Result<(), Interruption> {
        let inputs = Vec::from_iter(self.sources(task).filter_map(|topic| {
            let wanted = (TopicSlot(topic.0), task.partition);
            Some(InputQueue::new(
                topic,
                self.consumer.owned().find(|index| self.consumer.partition(*index) == wanted)?,
                self.config.plan.framing(topic),
            ))
        }));
        let local = self.tasks.get_mut(&task).expect("assigned tasks are open");
        if local.tenure.is_some() {
            return if local.inputs().len() == inputs.len() { Ok(()) } else { Err(partitions_changed()) };
        }
        self.session
            .inputs
            .extend(inputs.iter().enumerate().map(|(number, input)| (input.index, (task, number))));
        local.tenure = Some(Tenure {
            id: TenureId(io.rng.next_u64()),
            since: now.mono,
            stage: TaskStage::AwaitOffsets,
            inputs,
            restored: 0,
            commits: 0,
            uncommitted: false,
        });
        Ok(())
    }

    /// Turns the revoked tasks, which have committed, into standbys. The assignment that follows may close them.
    pub(super) fn finish_revocation(&mut self, now: Now) {
        for index in std::mem::take(&mut self.session.revoking) {
            self.session.rewound.remove(&index);
            if let Some(local) =
                self.session.inputs.get(&index).and_then(|(task, _)| self.tasks.get_mut(task))
            {
                local.tenure = None;
                self.reader.follow(local);
                self.session.inputs.retain(|_, (task, _)| *task != local.id);
                self.session.end_lookups.retain(|lookup| lookup.task != local.id);
            }
        }
        self.consumer.revoked(now);
    }
}
