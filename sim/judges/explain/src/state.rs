//! The cluster at one instant, as the sum of all events before it.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use trial_node::{LeaderEpoch, Offset, Time};
use trial_sorted::{SortedMap, SortedSet};

use crate::{
    Assignment, Event, Fact, Group, HostIndex, Intent, Log, Membership, Ownership, PartitionIndex,
    ProcessState, Recording, RequestOutcome, Roster, SentRequest, Transaction,
};

/// The number of milestones that a state remembers.
const RECENT: usize = 6;
/// The fewest events in a chapter. This bounds the work of one look.
const CHAPTER_EVENTS_MIN: usize = 16_384;

/// The cluster after some number of events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    pub(crate) faults: SortedSet<usize>,
    pub(crate) processes: SortedMap<HostIndex, (Time, ProcessState)>,
    /// The hosts that believe they lead the quorum.
    pub(crate) controllers: SortedMap<HostIndex, LeaderEpoch>,
    pub(crate) fenced: SortedSet<HostIndex>,
    pub(crate) assignments: SortedMap<PartitionIndex, Assignment>,
    pub(crate) logs: SortedMap<(PartitionIndex, HostIndex), Log>,
    /// The requests in flight and their senders, by number.
    pub(crate) calls: SortedMap<u32, (HostIndex, SentRequest)>,
    /// The groups and their coordinators.
    pub(crate) groups: SortedMap<String, (HostIndex, Group)>,
    pub(crate) committed: SortedMap<(String, PartitionIndex), Offset>,
    pub(crate) owned: SortedSet<(PartitionIndex, HostIndex)>,
    /// The open transactions, with their start and coordinator.
    pub(crate) transactions: SortedMap<String, (Time, HostIndex, Transaction)>,
    /// The external members of each group by member id, with their hosts and partitions.
    pub(crate) members: SortedMap<String, SortedMap<String, (HostIndex, Vec<PartitionIndex>)>>,
    /// The host of the external client that last took over each transactional id.
    pub(crate) transactors: SortedMap<String, HostIndex>,
    /// The tasks of each service's host, in its own words.
    #[serde(default)]
    pub(crate) tasks: SortedMap<HostIndex, String>,
    pub(crate) recent: VecDeque<Event>,
}

impl State {
    pub(crate) fn apply_all(&mut self, roster: &Roster, events: &[Event]) {
        let is_frequent = |fact: &Fact| matches!(fact, Fact::Log(..) | Fact::Sent(_) | Fact::Ended(..));
        for event in events.iter().filter(|event| !is_frequent(&event.fact)) {
            self.apply(event);
        }
        self.apply_traffic(roster, events);
        let latest: Vec<_> = events.iter().rev().filter(|e| roster.is_milestone(e)).take(RECENT).collect();
        self.recent.extend(latest.into_iter().rev().cloned());
        self.recent.drain(..self.recent.len().saturating_sub(RECENT));
    }

    /// Applies the requests and log offsets. They are most of the events, and nearly all are outdated by a later
    /// one, so this goes backwards and leaves those out.
    fn apply_traffic(&mut self, roster: &Roster, events: &[Event]) {
        let servers = roster.servers().last().map_or(0, |last| last.0 as usize + 1);
        let replicas =
            |partition: PartitionIndex| partition.0 as usize * servers..(partition.0 as usize + 1) * servers;
        let mut is_outdated = vec![false; roster.partitions.len() * servers];
        let mut ended = Vec::new();
        for &Event { host, ref fact, .. } in events.iter().rev() {
            match *fact {
                Fact::Log(partition, log) => {
                    let outdated = &mut is_outdated[replicas(partition)][host.0 as usize];
                    if !std::mem::replace(outdated, true) {
                        self.logs.insert((partition, host), log);
                    }
                }
                Fact::Deleted(partition) => is_outdated[replicas(partition)].fill(true),
                Fact::Ended(call, _) => ended.push(call.number),
                Fact::Sent(call) => match ended.iter().rposition(|number| *number == call.number) {
                    Some(place) => _ = ended.swap_remove(place),
                    None => _ = self.calls.insert(call.number, (host, call)),
                },
                _ => {}
            }
        }
        for number in ended {
            self.calls.remove(&number);
        }
    }

    fn apply(&mut self, &Event { at, host, ref fact }: &Event) {
        match fact {
            Fact::Injected(index) => _ = self.faults.insert(*index),
            Fact::Healed(index) => _ = self.faults.remove(index),
            Fact::Process(process) => {
                self.owned.retain(|(_, owner)| *owner != host || !process.is_down());
                for members in self.members.values_mut().filter(|_| process.is_down()) {
                    members.retain(|_, (member, _)| *member != host);
                }
                self.tasks.retain(|owner, _| *owner != host || !process.is_down());
                self.processes.insert(host, (at, process.clone()));
            }
            Fact::Controls(Some(epoch)) => _ = self.controllers.insert(host, *epoch),
            Fact::Controls(None) => _ = self.controllers.remove(&host),
            Fact::Tasks(Some(tasks), _) => _ = self.tasks.insert(host, tasks.clone()),
            Fact::Tasks(None, _) => _ = self.tasks.remove(&host),
            Fact::Fenced(broker) => _ = self.fenced.insert(*broker),
            Fact::Unfenced(broker) => _ = self.fenced.remove(broker),
            Fact::Assigned(partition, new) => _ = self.assignments.insert(*partition, (**new).clone()),
            Fact::Deleted(partition) => {
                self.assignments.remove(partition);
                self.logs.retain(|(other, _), _| other != partition);
                self.committed.retain(|(_, other), _| other != partition);
            }
            Fact::Group(group) => {
                if group.members == 0 && !group.rebalancing {
                    self.members.remove(&group.name);
                }
                self.groups.insert(group.name.clone(), (host, (**group).clone()));
            }
            Fact::Member(member) => self.apply_membership(host, member),
            Fact::Outside(call) => {
                if let (Intent::Init { id, .. }, RequestOutcome::Answered) = (&call.intent, call.outcome) {
                    self.transactors.insert(id.clone(), host);
                }
            }
            Fact::OffsetGone(partition, group) => _ = self.committed.remove(&(group.clone(), *partition)),
            Fact::Committed(partition, group, to) => {
                _ = self.committed.insert((group.clone(), *partition), *to)
            }
            Fact::Ownership(Ownership::Assigned, gained) => {
                self.owned.extend(gained.iter().map(|p| (*p, host)))
            }
            Fact::Ownership(_, gone) => self.owned.retain(|(p, owner)| *owner != host || !gone.contains(p)),
            Fact::Transaction(ended) if ended.partitions.is_empty() => {
                _ = self.transactions.remove(&ended.id)
            }
            Fact::Transaction(open) => {
                let since = self.transactions.get(&open.id).map_or(at, |(since, ..)| *since);
                self.transactions.insert(open.id.clone(), (since, host, (**open).clone()));
            }
            _ => {}
        }
    }

    fn apply_membership(&mut self, host: HostIndex, Membership { group, member, partitions }: &Membership) {
        let members = self.members.entry(group.clone()).or_default();
        members.remove(member);
        let Some(partitions) = partitions else { return };

        // A process on a shared host can die unnoticed, and leaves its partitions to another.
        for (_, owned) in members.values_mut().filter(|(other, _)| *other == host) {
            owned.retain(|partition| !partitions.contains(partition));
        }
        members.insert(member.clone(), (host, partitions.clone()));
    }
}

impl Recording {
    /// Splits the events into chapters, each with the state before it. Large states get long chapters, so
    /// that states never take more room than events.
    pub(crate) fn chapters(&self) -> impl Iterator<Item = (State, &[Event])> {
        let mut state = State::default();
        let mut rest = &self.events[..];
        std::iter::from_fn(move || {
            let length = CHAPTER_EVENTS_MIN.max(2 * state.logs.len()).min(rest.len());
            let events = rest.split_off(..length).filter(|events| !events.is_empty())?;
            let before = state.clone();
            state.apply_all(&self.roster, events);
            Some((before, events))
        })
    }
}

/// Returns the events up to and including `at`.
pub(crate) fn until(events: &[Event], at: Time) -> &[Event] {
    &events[..events.partition_point(|event| event.at <= at)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Host, Partition, RequestOutcome};

    #[test]
    fn a_state_does_not_depend_on_where_its_events_are_split() {
        let roster = Roster {
            hosts: vec![Host { is_server: true, ..Host::default() }],
            partitions: [0, 1].map(|index| Partition { internal: false, topic: "t".into(), index }).into(),
            ..Roster::default()
        };
        let host = HostIndex(0);
        let kept = PartitionIndex(0);
        let deleted = PartitionIndex(1);
        let log = |end| Log { end: Offset(end), ..Log::default() };
        let call = |number| SentRequest { number, to: host, api: 0, sent: Time::ZERO };
        let facts = [
            Fact::Sent(call(1)),
            Fact::Log(kept, log(1)),
            Fact::Log(deleted, log(1)),
            Fact::Sent(call(2)),
            Fact::Deleted(deleted),
            Fact::Ended(call(1), RequestOutcome::Answered),
            Fact::Log(kept, log(2)),
        ];
        let events = facts.map(|fact| Event { at: Time::ZERO, host, fact });
        for split in 0..events.len() {
            let mut state = State::default();
            state.apply_all(&roster, &events[..split]);
            state.apply_all(&roster, &events[split..]);
            assert_eq!(state.logs, [((kept, host), log(2))].into());
            assert_eq!(state.calls, [(2, (host, call(2)))].into());
        }
    }
}
