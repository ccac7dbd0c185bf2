//! Finds the longest wait of the groups for which the run's record lists no stalls: share groups by their deliveries,
//! and those of services and external clients by their commits.

use std::collections::VecDeque;

use trial_node::{DecisionEffect, Offset, Span, Time};
use trial_sorted::{SortedMap, SortedSet};

use super::MOMENT;
use super::facts::{Facts, before, pick};
use super::finding::Finding;
use super::inquiry::Inquiry;
use crate::describe::{between, when};
use crate::{BatchKind, Fact, PartitionIndex, ShareDeed};

const LENGTH_MIN: Span = Span::from_secs(1);
/// The most changes of the group that a chain lists.
const CHANGES_MAX: usize = 6;

/// A period in which a group did not move on in a partition that had newer records.
#[derive(Clone, Copy)]
pub(super) struct Standstill<'a> {
    pub(super) group: &'a str,
    is_of_share_group: bool,
    partition: PartitionIndex,
    pub(super) from: Time,
    pub(super) to: Time,
}

/// The place of a group in a partition.
struct Position {
    is_of_share_group: bool,
    next: Offset,
    behind_since: Option<Time>,
}

/// The ends of the last records below the high watermark.
#[derive(Default)]
struct Available {
    any: Offset,
    outside_transactions: Offset,
}

impl Available {
    fn add(&mut self, end: Offset, kind: BatchKind) {
        match kind {
            BatchKind::Plain => (self.any, self.outside_transactions) = (end, end),
            BatchKind::Transactional => self.any = end,
            BatchKind::Marker => {}
        }
    }

    /// A consumer commits past aborted records. A share group may never get them, so they prove no wait.
    fn end(&self, is_of_share_group: bool) -> Offset {
        if is_of_share_group { self.outside_transactions } else { self.any }
    }
}

impl Standstill<'_> {
    pub(super) fn length(&self) -> Span {
        self.to.since(self.from)
    }
}

impl<'a> Facts<'a> {
    /// Lists the groups that are not those of the scenario's consumers, whose reads the record follows.
    pub(super) fn other_groups(&self) -> SortedSet<&'a str> {
        let all = pick!(self.rare(Time::MAX), Fact::Group(it) => it.name.as_str()).map(|(_, name)| name);
        all.filter(|name| self.record.groups.iter().all(|it| it.group.as_deref() != Some(*name))).collect()
    }

    pub(super) fn longest_standstill(&self, groups: &SortedSet<&str>) -> Option<Standstill<'a>> {
        let all = self.roster.all_partitions().into_iter().flat_map(|it| self.standstills(it, groups));
        all.max_by_key(Standstill::length)
    }

    /// Lists the waits in a partition, from each group's first delivery or commit there.
    fn standstills(&self, partition: PartitionIndex, groups: &SortedSet<&str>) -> Vec<Standstill<'a>> {
        let mut found = Vec::new();
        let mut end_wait = |group, position: &Position, to: Time| {
            let from = position.behind_since.filter(|from| to.since(*from) > LENGTH_MIN);
            let is_of_share_group = position.is_of_share_group;
            found.extend(from.map(|from| Standstill { group, is_of_share_group, partition, from, to }));
        };

        let mut positions: SortedMap<&'a str, Position> = SortedMap::new();
        // The ends and kinds of the batches above the high watermark.
        let mut uncommitted: VecDeque<(Offset, BatchKind)> = VecDeque::new();
        let mut available = Available::default();
        for event in self.of(partition, Time::MAX) {
            let (group, next, is_of_share_group) = match &event.fact {
                Fact::Appended(_, append) => {
                    uncommitted
                        .truncate(uncommitted.partition_point(|(end, _)| *end <= append.offsets.first));
                    uncommitted.push_back((append.offsets.end, append.kind));
                    continue;
                }
                Fact::Log(_, log) => {
                    while let Some((end, kind)) =
                        uncommitted.pop_front_if(|(end, _)| *end <= log.high_watermark)
                    {
                        available.add(end, kind);
                    }
                    for position in
                        positions.values_mut().filter(|it| it.next < available.end(it.is_of_share_group))
                    {
                        position.behind_since.get_or_insert(event.at);
                    }
                    continue;
                }
                Fact::Deleted(_) => {
                    std::mem::take(&mut positions)
                        .iter()
                        .for_each(|(group, it)| end_wait(*group, it, event.at));
                    (uncommitted, available) = (VecDeque::new(), Available::default());
                    continue;
                }
                Fact::Committed(_, group, next) => (group.as_str(), *next, false),
                Fact::Shared(_, it) if matches!(it.deed, ShareDeed::Delivered(_)) => {
                    (it.group.as_str(), it.offsets.end, true)
                }
                _ => continue,
            };

            let is_repeat = is_of_share_group && positions.get(group).is_some_and(|it| next <= it.next);
            if groups.contains(group) && !is_repeat {
                let now = Position {
                    is_of_share_group,
                    next,
                    behind_since: (next < available.end(is_of_share_group)).then_some(event.at),
                };
                if let Some(earlier) = positions.insert(group, now) {
                    end_wait(group, &earlier, event.at);
                }
            }
        }
        positions.iter().for_each(|(group, it)| end_wait(*group, it, self.roster.end));
        found
    }

    /// Tells what happened to the group meanwhile. No rerun measures such a wait, so it blames nothing.
    pub(super) fn standstill_chain(&'a self, wait: Standstill<'a>) -> Finding {
        let Standstill { group, from, to, .. } = wait;
        let mut inquiry = Inquiry::new(self);
        inquiry.tell_faults(&|it| it.overlaps(before(from, LENGTH_MIN), to));

        let changes = pick!(self.during(from, to), Fact::Group(it) if it.name == group => ());
        for (change, ()) in changes.take(CHANGES_MAX) {
            let nearby =
                self.during(before(change.at, MOMENT), change.at).filter(|it| it.host == change.host);
            let mut timeouts =
                pick!(nearby, Fact::Decided(_, it) if it.effect == DecisionEffect::GaveUp => it);
            if let Some((event, it)) = timeouts.find(|(_, it)| it.setting.ends_with("session.timeout.ms")) {
                let what = format!("a member's session ran out ({}={})", it.setting, it.value);
                inquiry.say(event.at, format!("at {}, {what}", when(event.at)));
            }
            inquiry.tell(change);
        }

        let tp = self.roster.partition(wait.partition);
        let (stood, caveat) = match wait.is_of_share_group {
            true => (
                format!("share group {group} got no new record of {tp}"),
                "most of this wait is not listed as an outage; busy workers and absent external ones make none",
            ),
            false => (
                format!("group {group} committed no new offset of {tp}"),
                "only this group's commits are followed, not its reads, so the wait includes its commit interval",
            ),
        };
        inquiry.say(to, caveat);
        inquiry.report(&format!(
            "{stood} for {} from {}, although records waited",
            between(from, to),
            when(from)
        ))
    }
}
