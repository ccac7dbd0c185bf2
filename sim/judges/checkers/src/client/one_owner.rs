//! Checks that a partition has at most one owner per group epoch.

use trial_node::{ClientEvent, GroupEvent, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::StrBytes;

use crate::cause::Scope;
use crate::client::{Event, EventKinds, History, ObservedEvent, SELF_ASSIGNED};
use crate::links::Part;
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::OneOwner,
    about: "A partition is assigned to at most one group member per generation (classic protocol) or member \
            epoch (KIP-848). A member that has not yet noticed its removal belongs to an earlier epoch. Consumers \
            with one group.instance.id are one member, and one that assigns partitions to itself is none. In a \
            streams group, a task moves only after its owner has given it up or was removed.",
    source: "Kafka documentation, Consumer groups; KIP-848; KIP-1071",
};

#[derive(Clone, Default)]
pub(crate) struct OneOwner {
    /// For each group and partition, the consumers that claim it.
    owners: SortedMap<(StrBytes, TopicPartition), SortedMap<u32, Claim>>,
    /// The keys of `owners` that each consumer claims, so that its events need no look at the others.
    claimed: SortedMap<u32, SortedSet<(StrBytes, TopicPartition)>>,
    /// The epoch and time of each consumer's latest assignment.
    epochs: SortedMap<u32, (i32, Time)>,
    /// The time of each consumer's assignment before that. The latest may have been under way since then.
    earlier: SortedMap<u32, Time>,
}

#[derive(Clone)]
struct Claim {
    epoch: i32,
    since: Time,
    /// True once the group is known to have left this epoch. A group that is deleted, or recreated under the
    /// other protocol, starts counting again, so the number may come up a second time.
    superseded: bool,
}

impl ClientProperty for OneOwner {
    fn concerns(&self) -> EventKinds {
        EventKinds::OTHER
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, .. }: &ObservedEvent<'_>,
        history: &History,
        out: &mut Findings,
    ) {
        match event {
            Event::Single(ClientEvent::Group(GroupEvent::Assigned { epoch: SELF_ASSIGNED, .. })) => {}
            Event::Single(ClientEvent::Group(GroupEvent::Assigned {
                consumer,
                group,
                epoch,
                partitions,
            })) => {
                self.earlier.extend(self.epochs.get(consumer).map(|(_, then)| (*consumer, *then)));
                // A consumer's own epoch only falls if the group has started counting again.
                if let Some((before, then)) = self.epochs.insert(*consumer, (*epoch, at))
                    && before > *epoch
                {
                    let of_group = self.owners.iter_mut().filter(|((of, _), _)| of == group);
                    for claim in of_group.flat_map(|(_, owners)| owners.values_mut()) {
                        claim.superseded |= claim.epoch > *epoch || claim.since < then;
                    }
                }

                // The consumer keeps its existing partitions in the new epoch.
                let claimed = self.claimed.get(consumer).into_iter().flatten();
                let kept = Vec::from_iter(claimed.filter(|(of, _)| of == group).map(|(_, tp)| tp.clone()));

                // A deleted topic and its successor have separate owners.
                for tp in kept.iter().chain(partitions).filter(|tp| !history.was_deleted(&tp.topic)) {
                    self.owns(at, (group, tp), (*consumer, *epoch), history, out);
                }
            }
            // Committing an offset claims the partition for that epoch.
            Event::Single(ClientEvent::Group(GroupEvent::CommitInvoked {
                consumer,
                group,
                epoch,
                offsets,
                ..
            })) => {
                for (tp, _) in offsets.iter().filter(|(tp, _)| !history.was_deleted(&tp.topic)) {
                    let owners = self.owners.get(&(group.clone(), tp.clone()));
                    if owners
                        .is_some_and(|owners| owners.get(consumer).is_some_and(|known| known.epoch < *epoch))
                    {
                        self.owns(at, (group, tp), (*consumer, *epoch), history, out);
                    }
                }
            }
            Event::Single(ClientEvent::Group(
                GroupEvent::Revoked { consumer, partitions } | GroupEvent::Lost { consumer, partitions },
            )) => {
                let gone = SortedSet::from_iter(partitions);
                self.release(*consumer, |tp| gone.contains(tp));
            }
            Event::Single(ClientEvent::ClientStarted { consumers: true, first, count }) => {
                (*first..first + count).for_each(|consumer| self.release(consumer, |_| true));
            }
            _ => {}
        }
    }
}

impl OneOwner {
    /// Records a consumer's claim to a partition in an epoch and reports any conflict.
    fn owns(
        &mut self,
        at: Time,
        (group, tp): (&StrBytes, &TopicPartition),
        (consumer, epoch): (u32, i32),
        history: &History,
        out: &mut Findings,
    ) {
        let may_be_old = |member: u32| {
            history.group_epochs.may_be_old(
                group,
                epoch,
                self.earlier.get(&member).copied().unwrap_or(Time::ZERO),
            )
        };

        // A static member's successor gets the same partitions in the same generation, before the old one is told.
        let is_rival = |other: u32| other != consumer && !history.load().share_instance_id(consumer, other);

        let owners = self.owners.entry((group.clone(), tp.clone())).or_default();
        if let Some((other, _)) = owners
            .iter()
            .find(|(other, claim)| is_rival(**other) && claim.epoch == epoch && !claim.superseded)
            && !(may_be_old(*other) || may_be_old(consumer))
        {
            out.about(tp, None).report_in(Scope::Work(&[Part::Commits(group.to_string())]),
                at,
                vec![format!(
                    "{tp} was assigned to consumer {consumer} in epoch {epoch} of group {}; consumer {other} has it in the \
                     same epoch",
                    group.as_str()
                )],
            );
        }

        for claim in owners.values_mut() {
            claim.superseded |= claim.epoch < epoch;
        }
        if owners.insert(consumer, Claim { epoch, since: at, superseded: false }).is_none() {
            self.claimed.entry(consumer).or_default().insert((group.clone(), tp.clone()));
        }
    }

    /// Ends the consumer's claims to the partitions that are `gone`.
    fn release(&mut self, consumer: u32, gone: impl Fn(&TopicPartition) -> bool) {
        let Some(claimed) = self.claimed.get_mut(&consumer) else { return };
        for key in claimed.extract_if(.., |(_, tp)| gone(tp)) {
            self.owners.get_mut(&key).expect("a claim is in both maps").remove(&consumer);
        }
    }
}
