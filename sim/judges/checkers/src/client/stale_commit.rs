//! Checks that a member cannot commit offsets for a partition it has lost.

use trial_node::{ClientEvent, GroupEvent, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::StrBytes;

use crate::client::{Event, EventKinds, History, ObservedEvent, SELF_ASSIGNED};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::StaleCommit,
    about: "The group coordinator rejects an offset commit sent after the partition was assigned to another \
            member. Only the current generation can commit, including in transactions. A consumer that assigns \
            partitions to itself is not judged.",
    source: "KIP-447; KIP-848; Kafka documentation, Consumer groups",
};

/// The member most recently assigned a partition.
#[derive(Clone)]
struct Owner {
    consumer: u32,
    since: Time,
    epoch: i32,
    /// The members that were assigned the partition earlier but may still own it, with their epochs. If its epoch
    /// is later, one is the true owner if this assignment arrived late, and not if the group began anew; either may
    /// commit. Any epoch will do if this assignment may come from a group that has been replaced. A process with the
    /// same instance id may be the true owner in the same epoch, if it was assigned after this one had started.
    rivals: SortedMap<u32, i32>,
}

/// A commit sent after the partition was reassigned.
#[derive(Clone)]
struct Stale {
    group: StrBytes,
    tp: TopicPartition,
    epoch: i32,
    owner: u32,
    since: Time,
    owner_epoch: i32,
}

#[derive(Clone, Default)]
pub(crate) struct StaleCommit {
    owners: SortedMap<(StrBytes, TopicPartition), Owner>,
    /// The time of each consumer's latest assignment.
    assigned: SortedMap<u32, Time>,
    /// The time at which each consumer last started.
    started: SortedMap<u32, Time>,
    /// The consumers that never join. They may commit whenever their group is empty, which no client sees.
    self_assigned: SortedSet<u32>,
    /// Keyed by consumer and commit number.
    pending: SortedMap<(u32, u64), Stale>,
}

impl ClientProperty for StaleCommit {
    fn concerns(&self) -> EventKinds {
        EventKinds::OTHER
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, .. }: &ObservedEvent<'_>,
        history: &History,
        out: &mut Findings,
    ) {
        if let Event::Single(ClientEvent::ClientStarted { consumers: true, first, count }) = event {
            // Commit numbers start over when a process restarts.
            self.pending.retain(|(consumer, _), _| !(*first..first + count).contains(consumer));
            self.started.extend((*first..first + count).map(|consumer| (consumer, at)));
        }

        let Event::Single(ClientEvent::Group(event)) = event else { return };
        match event {
            GroupEvent::Assigned { consumer, epoch: SELF_ASSIGNED, .. } => {
                self.self_assigned.insert(*consumer);
            }
            GroupEvent::CommitInvoked { consumer, .. } if self.self_assigned.contains(consumer) => {}
            GroupEvent::Assigned { consumer, group, epoch, partitions } => {
                let earlier = self.assigned.insert(*consumer, at).unwrap_or(Time::ZERO);
                let may_be_old = history.group_epochs.may_be_old(group, *epoch, earlier);
                let may_have_replaced = |rival: u32| {
                    history.load().share_instance_id(*consumer, rival)
                        && self.assigned.get(&rival) > self.started.get(consumer)
                };

                for tp in partitions {
                    let key = (group.clone(), tp.clone());
                    let mut rivals = SortedMap::new();
                    if let Some(before) = self.owners.remove(&key) {
                        rivals = before.rivals;
                        rivals.insert(before.consumer, before.epoch);
                    }
                    rivals
                        .retain(|rival, theirs| *theirs > *epoch || may_be_old || may_have_replaced(*rival));
                    self.owners.insert(key, Owner { consumer: *consumer, since: at, epoch: *epoch, rivals });
                }
            }
            GroupEvent::CommitInvoked { consumer, group, epoch, commit, offsets, .. } => {
                // A deleted topic and its successor have separate owners.
                let stale =
                    offsets.iter().filter(|(tp, _)| !history.was_deleted(&tp.topic)).find_map(|(tp, _)| {
                        let owner = self.owners.get(&(group.clone(), tp.clone()))?;
                        let is_rival = owner.rivals.get(consumer).is_some_and(|since| epoch >= since);
                        (owner.consumer != *consumer && !is_rival).then(|| Stale {
                            group: group.clone(),
                            tp: tp.clone(),
                            epoch: *epoch,
                            owner: owner.consumer,
                            since: owner.since,
                            owner_epoch: owner.epoch,
                        })
                    });

                if let Some(stale) = stale {
                    self.pending.insert((*consumer, *commit), stale);
                }
            }
            GroupEvent::CommitAcked { consumer, commit } => {
                let Some(stale) = self.pending.remove(&(*consumer, *commit)) else { return };
                let Stale { group, tp, epoch, owner, since, owner_epoch } = stale;
                out.report_of_group((&group, &tp),
                    at,
                    vec![
                        format!("a stale offset commit for {tp} by consumer {consumer} with epoch {epoch} was accepted"),
                        format!(
                            "consumer {owner} has had the partition since {}, in epoch {owner_epoch}", since.in_words()
                        ),
                    ],
                );
            }
            GroupEvent::CommitFailed { consumer, commit, .. } => {
                self.pending.remove(&(*consumer, *commit));
            }
            GroupEvent::Revoked { .. } | GroupEvent::Lost { .. } => {}
        }
    }
}
