//! Checks that a consumer group resumes from its committed offsets.

use std::ops::Range;

use trial_node::{ClientEvent, GroupEvent, Offset, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::StrBytes;

use crate::client::{Event, EventKinds, History, ObservedEvent, SELF_ASSIGNED};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::GroupPosition,
    about: "Once a group has an acknowledged commit that has not expired, a partition's new owner resumes neither below that \
            offset nor past a record that was neither read nor passed by a reset. A commit with an unknown outcome may take effect \
            late, so resuming from its offset onwards is also allowed. In a partition that a consumer has assigned \
            to itself, any commit may move the offset back.",
    source: "Kafka documentation, Consumer groups; KIP-447",
};

/// A group's offset commits for one partition.
#[derive(Clone, Copy, Default)]
struct Committed {
    /// The highest offset that was acknowledged.
    acked: Option<Offset>,
    /// The lowest offset among commits with an unknown outcome.
    doubtful: Option<Offset>,
}

/// An offset commit in flight.
#[derive(Clone)]
struct PendingCommit {
    group: StrBytes,
    offsets: Vec<(TopicPartition, Offset)>,
}

#[derive(Clone, Default)]
pub(crate) struct GroupPosition {
    committed: SortedMap<(StrBytes, TopicPartition), Committed>,
    /// Keyed by consumer and commit number.
    in_flight: SortedMap<(u32, u64), PendingCommit>,
    /// Assigned partitions for which the consumer has no position yet, with the group and its commits at the
    /// time of assignment.
    begins: SortedMap<(u32, TopicPartition), (StrBytes, Committed)>,
    /// The furthest position set by `auto.offset.reset`. A consumer may commit it without having read that far.
    reset_to: SortedMap<(StrBytes, TopicPartition), Offset>,
    /// The group of each consumer that has had an assignment.
    groups: SortedMap<u32, StrBytes>,
    /// The partitions that a consumer of a group has assigned to itself. Nothing orders their commits.
    unfenced: SortedSet<(StrBytes, TopicPartition)>,
    /// The highest offset that a member tried to commit.
    offered: SortedMap<(StrBytes, TopicPartition), Offset>,
    /// Offsets that a group committed past without reading them, by partition slot. They may only hold
    /// markers, aborted records and removed records, which is known at the end.
    gaps: Vec<(Time, StrBytes, u32, Range<Offset>)>,
}

impl ClientProperty for GroupPosition {
    fn concerns(&self) -> EventKinds {
        EventKinds::OTHER
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, slot, .. }: &ObservedEvent<'_>,
        history: &History,
        out: &mut Findings,
    ) {
        match event {
            Event::Single(ClientEvent::Group(event)) => self.group_event(event),
            Event::Single(ClientEvent::ClientStarted { consumers: true, first, count }) => {
                let consumers = *first..first + count;
                let lost: Vec<(u32, u64)> = self.in_flight.keys().copied().collect();
                for (consumer, commit) in lost.into_iter().filter(|(c, _)| consumers.contains(c)) {
                    self.doubt(consumer, commit);
                }
                self.begins.retain(|(consumer, _), _| !consumers.contains(consumer));
            }
            // Deleting a topic drops its offsets, and commits for the old topic may still follow.
            Event::Single(ClientEvent::PositionReset { consumer, tp, from, to })
                if !history.was_deleted(&tp.topic) =>
            {
                let mut begins = self.begins.remove(&(*consumer, tp.clone()));
                let by_policy = *to <= history.partition(slot).1.removable.below
                    || history.readers.reset_may_skip(*consumer);
                let expired = by_policy && history.readers.offset_may_have_expired(at, *consumer, slot);
                let by_operator = history.readers.was_reset_to(*consumer, slot, *to);
                if let Some((group, _)) = begins.take_if(|_| expired || by_operator) {
                    self.committed.remove(&(group, tp.clone()));
                }

                let Some((group, committed @ Committed { acked: Some(acked), .. })) =
                    begins.filter(|_| *from == Offset::UNKNOWN)
                else {
                    let Some(group) = self.groups.get(consumer) else { return };
                    let furthest = self.reset_to.entry((group.clone(), tp.clone())).or_insert(*to);
                    *furthest = (*furthest).max(*to);
                    return;
                };

                let least = committed.doubtful.map_or(acked, |doubtful| doubtful.min(acked));
                // Nobody can read what is deleted, and a committed offset down there is reset to the log's start.
                let partition = history.partition(slot).1;
                let read_to = partition.read_to.max(partition.removable.below);
                let why = if *to < least {
                    format!("a commit of offset {acked} had been acknowledged")
                } else if *to > read_to
                    && self.reset_to.get(&(group.clone(), tp.clone())).is_none_or(|reset| to > reset)
                {
                    if self.offered.get(&(group.clone(), tp.clone())).is_some_and(|offered| to <= offered) {
                        // The last owner may still be processing them. If it never finishes, consumer-skip says so.
                        if history.readers.stores_early(*consumer) {
                            return;
                        }
                        let reset = self
                            .reset_to
                            .get(&(group.clone(), tp.clone()))
                            .map_or(read_to, |reset| read_to.max(*reset));
                        return self.gaps.push((at, group, slot, reset..*to));
                    }
                    format!("no consumer has read past offset {read_to}")
                } else {
                    return;
                };

                let group = group.as_str();
                out.about(tp, Some(*to)).report_of_group(
                    (group, tp),
                    at,
                    vec![format!("consumer {consumer} resumed at {tp} offset {to} for group {group}"), why],
                );
            }
            _ => {}
        }
    }

    fn finish(&mut self, _: Time, history: &History, out: &mut Findings) {
        for (at, group, slot, gap) in &self.gaps {
            let (tp, partition) = history.partition(*slot);
            let mut kept =
                (gap.start.0..gap.end.0).map(Offset).filter(|offset| !partition.removable.has(*offset));
            if let Some(offset) = kept.find(|offset| history.visible_records(*slot, *offset..*offset + 1) > 0)
            {
                let what = format!(
                    "group {} resumed at {tp} offset {}, past the unread record at {offset}",
                    group.as_str(),
                    gap.end
                );
                out.done_by_jump(*at, tp, gap.end).report_of_group((group, tp), *at, vec![what]);
            }
        }
    }
}

impl GroupPosition {
    fn group_event(&mut self, event: &GroupEvent) {
        match event {
            GroupEvent::Assigned { consumer, group, epoch, partitions } => {
                if *epoch == SELF_ASSIGNED {
                    self.unfenced.extend(partitions.iter().map(|tp| (group.clone(), tp.clone())));
                }
                self.groups.insert(*consumer, group.clone());
                for tp in partitions {
                    let key = (group.clone(), tp.clone());
                    let committed = self.committed.get(&key).copied().unwrap_or_default();
                    self.begins.insert((*consumer, tp.clone()), (group.clone(), committed));
                }
            }
            GroupEvent::Revoked { consumer, partitions } | GroupEvent::Lost { consumer, partitions } => {
                for tp in partitions {
                    self.begins.remove(&(*consumer, tp.clone()));
                }
            }
            GroupEvent::CommitInvoked { consumer, group, commit, offsets, .. } => {
                for (tp, offset) in offsets {
                    let offered = self.offered.entry((group.clone(), tp.clone())).or_default();
                    *offered = (*offered).max(*offset);
                }

                let mut in_flight = PendingCommit { group: group.clone(), offsets: offsets.clone() };
                for (tp, offset) in &mut in_flight.offsets {
                    if self.unfenced.contains(&(group.clone(), tp.clone())) {
                        *offset = self.allow_moving_back(group, tp, *offset);
                    }
                }
                self.in_flight.insert((*consumer, *commit), in_flight);
            }
            GroupEvent::CommitAcked { consumer, commit } => {
                let Some(PendingCommit { group, offsets }) = self.in_flight.remove(&(*consumer, *commit))
                else {
                    return;
                };

                for (tp, offset) in offsets {
                    let committed = self.committed.entry((group.clone(), tp)).or_default();
                    committed.acked = committed.acked.max(Some(offset));
                }
            }
            GroupEvent::CommitFailed { consumer, commit, ambiguous: true, .. } => {
                self.doubt(*consumer, *commit);
            }
            GroupEvent::CommitFailed { consumer, commit, ambiguous: false, .. } => {
                self.in_flight.remove(&(*consumer, *commit));
            }
        }
    }

    /// Notes that a commit of `offset` may overwrite the earlier ones and those in flight. Returns the lowest offset
    /// that can stand once it is acknowledged, since those in flight may overwrite it too.
    fn allow_moving_back(&mut self, group: &StrBytes, tp: &TopicPartition, offset: Offset) -> Offset {
        let lower = |committed: &mut Committed| committed.acked = committed.acked.min(Some(offset));
        if let Some(committed) = self.committed.get_mut(&(group.clone(), tp.clone())) {
            lower(committed);
        }
        for ((_, own), (of, committed)) in self.begins.iter_mut() {
            if of == group && own == tp {
                lower(committed);
            }
        }

        let mut lowest = offset;
        for commit in self.in_flight.values_mut().filter(|commit| commit.group == *group) {
            for (_, other) in commit.offsets.iter_mut().filter(|(own, _)| own == tp) {
                lowest = lowest.min(*other);
                *other = offset.min(*other);
            }
        }
        lowest
    }

    /// Marks a commit's outcome as unknown: it may take effect now or later.
    fn doubt(&mut self, consumer: u32, commit: u64) {
        let Some(PendingCommit { group, offsets }) = self.in_flight.remove(&(consumer, commit)) else {
            return;
        };
        for (tp, offset) in offsets {
            let committed = self.committed.entry((group.clone(), tp)).or_default();
            committed.doubtful = Some(committed.doubtful.map_or(offset, |doubtful| doubtful.min(offset)));
        }
    }
}
