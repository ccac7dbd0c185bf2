//! Works out what a step cost a consumer group.

use trial_node::{Offset, Time};
use trial_sorted::{SortedMap, SortedSet};

use super::inquest::{Inquest, Served};
use super::ledger::{Advance, GroupHistory, LogIndex, Stored};
use crate::plan::MovedGroup;
use crate::record::{Figure, GroupCost};

/// A group's figures, and the facts that the properties need.
pub(super) struct GroupOutcome {
    pub cost: GroupCost,
    pub first_skip: Option<Skip>,
}

/// A record that a group went past.
#[derive(Clone, Copy)]
pub(super) struct Skip {
    pub offset: Offset,
    /// The move that took the group past it.
    pub by: Advance,
}

/// A group's relation to one record.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    /// The new cluster does not have it in a topic that the group reads.
    Absent,
    /// It lies ahead of the group there.
    Ahead,
    Skipped,
    /// It was read, or is not the step's concern.
    Settled,
}

impl Inquest<'_> {
    pub fn group(&self, name: &str, group: &MovedGroup) -> GroupOutcome {
        let history = &self.history(name);
        let until = self.until(|step| step.groups.contains_key(name));
        let mut fates = vec![Fate::Absent; self.ledger.records.len()];

        let mut read_again = 0;
        for advance in &history.moves {
            let Some(record) = advance.record else { continue };
            let was_read = std::mem::replace(&mut fates[record as usize], Fate::Settled) == Fate::Settled;
            read_again += u64::from(was_read && (self.lost_at()..until).contains(&advance.at));
        }
        self.excuse(&mut fates, history, until);
        let first_skip = self.place(&mut fates, group, history, until);

        let count = |fate| fates.iter().filter(|it| **it == fate).count() as u64;
        let origins = self.plan.topology.origins(self.step.from, &group.topics_before);
        let lost = self.acked().filter(|(index, _, ack)| {
            let log = self.ledger.log(ack.log);
            fates[*index] == Fate::Absent
                && ack.at < until
                && origins.iter().any(|it| it.is(log.cluster, log.topic()))
        });
        let unreadable = group.topics_before.iter().find_map(|topic| self.unreadable(topic));

        let consumers_away_ns = self.consumers_away(group, history, until, &fates);
        let has_read = self.reads_after(group, history, until).next().is_some() || count(Fate::Skipped) > 0;
        let measured = |value| match has_read {
            true => Figure::Measured(value),
            false => Figure::missing(self.nothing_read()),
        };
        let cost = GroupCost {
            group: name.to_owned(),
            read_again: measured(read_again),
            skipped: measured(count(Fate::Skipped)),
            lost_unread: unreadable.map_or_else(|| Figure::Measured(lost.count() as u64), Figure::missing),
            unread: if until == Time::MAX { count(Fate::Ahead) } else { 0 },
            consumers_away_ns,
            had_offsets: None,
        };
        GroupOutcome { cost, first_skip }
    }

    /// Settles the records of uncommitted transactions, and those that the group went past before the loss or in
    /// the cluster that it leaves.
    fn excuse(&self, fates: &mut [Fate], history: &GroupHistory, until: Time) {
        for (fate, _) in fates.iter_mut().zip(&self.ledger.records).filter(|(_, record)| record.is_tentative)
        {
            *fate = Fate::Settled;
        }

        let mut left = furthest(history, until);
        left.retain(|log, _| self.step.moves() && self.ledger.log(*log).cluster == self.step.from);
        for (log, position) in furthest(history, self.lost_at()).into_iter().chain(left) {
            for stored in self.ledger.log(log).entries.iter().take_while(|it| it.offset < position) {
                fates[stored.record as usize] = Fate::Settled;
            }
        }
    }

    /// Finds the unread records in the new cluster. Returns the first that the group went past.
    fn place(
        &self,
        fates: &mut [Fate],
        group: &MovedGroup,
        history: &GroupHistory,
        until: Time,
    ) -> Option<Skip> {
        let positions = furthest(history, until);
        let mut first: Option<Skip> = None;

        for (log, index) in self.ledger.logs.iter().zip(0..) {
            if log.cluster != self.step.to || !group.topics_after.iter().any(|topic| topic == log.topic()) {
                continue;
            }

            let mut skipped = None;
            for &Stored { offset, record, .. } in log.kept() {
                let fate = &mut fates[record as usize];
                *fate = match *fate {
                    Fate::Settled | Fate::Skipped => continue,
                    _ if self.target.may_be_removed(&log.partition, offset) => Fate::Settled,
                    _ if positions.get(&index) > Some(&offset) => Fate::Skipped,
                    _ => Fate::Ahead,
                };
                skipped = skipped.or((*fate == Fate::Skipped).then_some(offset));
            }

            let skip = skipped.and_then(|offset| {
                let by = *history.moves.iter().find(|it| it.log == index && it.to > offset)?;
                Some(Skip { offset, by })
            });
            first = first.into_iter().chain(skip).min_by_key(|skip| skip.by.at);
        }
        first
    }

    /// Lists the reads that show the step's consumers at work after the loss.
    fn reads_after<'s>(
        &'s self,
        group: &MovedGroup,
        history: &'s GroupHistory,
        until: Time,
    ) -> impl Iterator<Item = Served> + use<'s> {
        let consumers = history.hosts.iter().filter(|(_, host)| group.hosts.contains(host));
        let consumers = SortedSet::from_iter(consumers.map(|(number, _)| *number));
        let period = self.lost_at()..until;

        let own = history
            .moves
            .iter()
            .filter(move |it| consumers.contains(&it.consumer) && period.contains(&it.at));
        own.filter_map(|advance| {
            let record = &self.ledger.records[advance.record? as usize];
            let due = record.ack().map_or(record.intended, |ack| ack.at).max(self.lost_at());
            // In the same cluster, an older record may have been on its way when the loss came.
            let is_sign = self.step.moves() || record.intended >= self.lost_at();
            // A moved consumer is back with its first read, though it may work through one backlog after another.
            let unit = if self.step.moves() { advance.consumer } else { advance.log };
            is_sign.then_some(Served { log: advance.log, unit, due, at: advance.at })
        })
    }

    fn consumers_away(
        &self,
        group: &MovedGroup,
        history: &GroupHistory,
        until: Time,
        fates: &[Fate],
    ) -> Figure {
        let Some(back) = Inquest::back_at(self.reads_after(group, history, until)) else {
            return Figure::missing(self.nothing_read());
        };

        let read = SortedSet::from_iter(self.reads_after(group, history, until).map(|it| it.log));
        let mut unread = self
            .ledger
            .logs
            .iter()
            .zip(0..)
            .filter(|(it, index)| it.cluster == self.step.to && !read.contains(index));
        let is_waiting = |it: &Stored| fates[it.record as usize] == Fate::Ahead && it.at < until;
        if let Some((log, _)) = unread.find(|(log, _)| log.entries.iter().any(is_waiting)) {
            return Figure::missing(format!("they read nothing of {} afterwards", log.partition));
        }

        let before = history
            .moves
            .iter()
            .filter(|it| it.record.is_some() && self.ledger.log(it.log).cluster == self.step.from);
        Figure::Measured(self.away(back, before.map(|it| it.at)).0)
    }

    fn nothing_read(&self) -> String {
        format!("the group read nothing from {} afterwards", self.target_name())
    }
}

/// Returns the furthest position that a group had reached in each partition before a time.
fn furthest(history: &GroupHistory, before: Time) -> SortedMap<LogIndex, Offset> {
    let mut positions = SortedMap::new();
    for advance in history.moves.iter().take_while(|it| it.at < before) {
        let position = positions.entry(advance.log).or_insert(advance.to);
        *position = advance.to.max(*position);
    }
    positions
}
