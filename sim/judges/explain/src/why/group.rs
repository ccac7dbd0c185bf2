//! Explains records that a consumer group read twice, and inputs that a pipeline repeated or dropped.

use trial_node::{Offset, Time};
use trial_run_record::Trouble;
use trial_sorted::Sort;

use super::facts::{Facts, pick};
use super::finding::Damage;
use super::inquiry::Inquiry;
use super::schedule::stopped;
use crate::describe::when;
use crate::{Event, Fact, HostIndex, Offsets, Ownership, PartitionIndex};

/// A group's work on one partition.
#[derive(Clone, Copy)]
pub(super) struct GroupInput<'a> {
    pub(super) group: &'a str,
    pub(super) partition: PartitionIndex,
}

impl<'a> Facts<'a> {
    fn of_members(&self, input: GroupInput<'a>) -> impl Iterator<Item = &'a Event> {
        let roster = self.roster;
        self.of(input.partition, Time::MAX)
            .filter(move |event| roster.group_of(event.host) == Some(input.group))
    }

    fn reads(&self, input: GroupInput<'a>) -> impl Iterator<Item = (&'a Event, Offsets)> {
        pick!(self.of_members(input), Fact::Read(_, offsets) => *offsets)
    }

    fn copies(&self, input: GroupInput<'a>) -> impl Iterator<Item = (&'a Event, Offsets)> {
        pick!(self.of_members(input), Fact::Copied(_, offsets, ..) => *offsets)
    }

    /// Lists the changes of the committed offset. `None` means that it is gone.
    pub(super) fn commits(
        &self,
        input: GroupInput<'a>,
        until: Time,
    ) -> impl DoubleEndedIterator<Item = (&'a Event, Option<Offset>)> {
        self.of(input.partition, until).filter_map(move |event| match &event.fact {
            Fact::Committed(_, group, offset) if group == input.group => Some((event, Some(*offset))),
            Fact::OffsetGone(_, group) if group == input.group => Some((event, None)),
            _ => None,
        })
    }

    /// The first offset for which the group wrote two outputs or, if there is none, that it read twice.
    pub(super) fn first_repeated(&self, input: GroupInput<'a>) -> Option<Offset> {
        let overlap = |ranges: Vec<Offsets>| {
            ranges.array_windows().find(|[a, b]| b.first < a.end).map(|[_, b]| b.first)
        };
        overlap(sorted(&mut self.copies(input))).or_else(|| overlap(sorted(&mut self.reads(input))))
    }

    /// The first offset that a pipeline read without getting an output acknowledged.
    pub(super) fn first_dropped(&self, input: GroupInput<'a>) -> Option<Offset> {
        let mut copies = sorted(&mut self.copies(input)).into_iter().peekable();
        let mut next = Offset::ZERO;
        sorted(&mut self.reads(input)).into_iter().find_map(|read| {
            next = next.max(read.first);
            while let Some(copy) = copies.next_if(|copy| copy.first <= next) {
                next = next.max(copy.end);
            }
            read.contains(next).then_some(next)
        })
    }

    /// The places of the acknowledged outputs for an input record.
    pub(super) fn outputs(&self, partition: PartitionIndex, offset: Offset) -> Vec<(PartitionIndex, Offset)> {
        let events = self.of(partition, Time::MAX);
        let outputs = pick!(events, Fact::Copied(_, inputs, to, first) if inputs.contains(offset) => (*to, *first + (offset - inputs.first)));
        outputs.map(|(_, place)| place).collect()
    }

    /// Finds the event with which a member lost a partition between a read and `until`.
    fn end_of_work(&self, input: GroupInput<'a>, read: &Event, until: Time) -> Option<&'a Event> {
        let mut own = self.rare(until).filter(|event| event.host == read.host && event.at >= read.at);
        own.find(|event| match &event.fact {
            Fact::Process(process) => process.is_down(),
            Fact::Ownership(change, partitions) => {
                *change != Ownership::Assigned && partitions.contains(&input.partition)
            }
            _ => false,
        })
    }

    /// The host of a group's coordinator.
    pub(super) fn coordinator(&self, group: &str, at: Time) -> HostIndex {
        let latest = pick!(self.rare(at), Fact::Group(it) if it.name == group => ()).next_back();
        latest.map_or(HostIndex::NONE, |(event, ())| event.host)
    }
}

impl<'a> Inquiry<'a> {
    /// Explains why a group read an offset twice, if it did.
    pub(super) fn read_again(&mut self, input: GroupInput<'a>, offset: Offset) -> Option<String> {
        let facts = self.facts;
        let roster = self.roster;
        let group = input.group;
        let mut reads = facts.reads(input).filter(|(_, it)| it.contains(offset));
        let (first, _) = reads.next()?;
        let (again, _) = reads.next()?;
        let copies: Vec<_> = facts.copies(input).filter(|(_, it)| it.contains(offset)).take(2).collect();
        self.is_about(if copies.len() > 1 { Trouble::Duplicated } else { Trouble::ReadAgain });

        // The output of a transaction counts only once that commits, which can be long after the second read.
        let is_atomic = facts.client_setting(again.host, "semantics") == Some("exactly-once");
        if !is_atomic || copies.len() < 2 {
            self.began_by(again.at);
        }

        let record = format!("{} offset {offset}", roster.partition(input.partition));
        self.say(first.at, format!("{} read {record} at {}", roster.host(first.host), when(first.at)));
        let rewind = facts.rewind(input, offset, again.at).filter(|it| it.at >= first.at);
        self.interruption(input, first, again.at, rewind.is_some());
        let is_explained = rewind.is_some_and(|event| self.tell_rewind(group, event));

        let committed = facts.commits(input, again.at).next_back().and_then(|(_, offset)| offset);
        let state =
            committed.map_or("had no committed offset".to_owned(), |it| format!("had committed offset {it}"));
        self.say(
            again.at,
            format!(
                "{} read it again at {}, when the group {state}",
                roster.host(again.host),
                when(again.at)
            ),
        );

        for (copy, _) in &copies {
            self.tell(copy);
        }

        match facts.client_setting(first.host, "semantics") {
            _ if is_explained || self.blames_kafka() => {}
            _ if committed > Some(offset) => {
                self.dead_end(again.at, "the second read was below the committed offset")
            }
            Some("at-least-once") => {
                self.blame(
                    "semantics=at-least-once".to_owned(),
                    "commits an offset only after the output is written",
                );
            }
            _ if rewind.is_some() => self.reason("the commit of the first read was undone".to_owned()),
            _ if first.host == again.host && facts.end_of_work(input, first, again.at).is_none() => {
                self.reason(format!("{} went back to an earlier offset", roster.host(first.host)));
            }
            _ if facts.client_setting(first.host, "enable.auto.commit") == Some("true") => {
                self.blame("enable.auto.commit=true".to_owned(), "had not committed the first read yet");
            }
            _ => self.reason("the first read was not committed in time".to_owned()),
        }
        self.explains(Damage::ReadTwice {
            group: input.group.to_owned(),
            partition: input.partition,
            offset,
        });
        Some(format!("group {group} {} {record} twice", if copies.len() > 1 { "processed" } else { "read" }))
    }

    /// Explains why a pipeline has no output for an offset that it committed, if that is so.
    pub(super) fn no_output(&mut self, input: GroupInput<'a>, offset: Offset) -> Option<String> {
        let facts = self.facts;
        let roster = self.roster;
        let (read, _) = facts.reads(input).filter(|(_, it)| it.contains(offset)).last()?;
        let semantics = facts.client_setting(read.host, "semantics")?;
        let (commit, _) = facts.commits(input, Time::MAX).find(|(_, committed)| *committed > Some(offset))?;
        if facts.copies(input).any(|(_, it)| it.contains(offset)) {
            return None;
        }

        self.is_about(Trouble::Lost);
        let member = roster.host(read.host);
        let record = format!("{} offset {offset}", roster.partition(input.partition));
        self.say(read.at, format!("{member} read {record} at {}", when(read.at)));
        self.say(
            commit.at,
            format!("at {}, {}, so nobody read it again", when(commit.at), roster.describe(commit)),
        );

        let later = facts.during(read.at, Time::MAX).filter(|event| event.host == read.host);
        let mut while_running =
            later.take_while(|event| !matches!(&event.fact, Fact::Process(it) if it.is_down()));
        match while_running.find(|event| matches!(event.fact, Fact::Failed(..))) {
            Some(event @ Event { fact: Fact::Failed(_, failure), .. }) => _ = self.failure(event, failure),
            _ => {
                let ended = self.interruption(input, read, roster.end, false);
                self.began_by(ended.max(commit.at));
            }
        }

        if semantics == "at-most-once" {
            self.blame("semantics=at-most-once".to_owned(), "commits an offset before the output is written");
        }
        self.explains(Damage::NoOutput { group: input.group.to_owned(), partition: input.partition, offset });
        Some(format!("group {} had no output acknowledged for {record}", input.group))
    }

    /// Explains why a group read a record of an aborted transaction, if its isolation level allows that.
    pub(super) fn dirty_read(&mut self, input: GroupInput<'a>, offset: Offset) -> Option<String> {
        let facts = self.facts;
        let roster = self.roster;
        let partition = input.partition;
        let (read, _) = facts.reads(input).find(|(_, it)| it.contains(offset))?;
        let level =
            facts.client_setting(read.host, "isolation.level").filter(|it| *it == "read_uncommitted")?;

        let (appended, append) = facts
            .appends(partition)
            .rfind(|(event, it)| event.at <= read.at && it.offsets.contains(offset))?;
        let later = facts.during(appended.at, Time::MAX);
        let mut states = pick!(later, Fact::Transaction(it) if it.producer.0 == append.producer => it);
        let (abort, transaction) = states.find(|(_, it)| it.is_committed().is_some())?;
        if transaction.is_committed()? {
            return None;
        }

        let (sent, _) = facts.attempts(partition).find(|(_, it)| it.batch == append.batch)?;
        self.began_by(abort.at.max(read.at));
        let copy = facts.copies(input).find(|(_, it)| it.contains(offset)).map(|(copy, _)| copy);
        for event in [appended, read].into_iter().chain(copy) {
            self.tell(event);
        }

        let aborted =
            format!("at {}, the transaction of {} that wrote it was aborted", when(abort.at), transaction.id);
        let peers = [abort.host, appended.host].into_iter();
        // An application may also abort on purpose.
        match peers
            .chain(roster.servers())
            .find_map(|peer| self.obstacle_between(sent.host, peer, appended.at, abort.at))
        {
            Some(cause) => self.say(abort.at, format!("{aborted}, after {cause}")),
            None => self.say(abort.at, aborted),
        }

        self.blame(format!("isolation.level={level}"), "does not hide aborted transactions");
        self.explains(Damage::AbortedRead {
            group: input.group.to_owned(),
            partition: input.partition,
            offset,
        });
        Some(format!(
            "group {} read the aborted record at {} offset {offset}",
            input.group,
            roster.partition(partition)
        ))
    }

    /// Blames a member that left its group because the records of `read` took it too long, if they did.
    fn late_poll(&mut self, group: &str, read: &Event) -> bool {
        let facts = self.facts;
        let member = self.roster.host(read.host);
        let Some(limit) = facts.client_setting(read.host, "max.poll.interval.ms") else { return false };
        let own = facts.record.groups.iter().filter(|it| it.group.as_deref() == Some(group));
        let busy = own.flat_map(|it| &it.busy).find(|it| it.host == member && it.from_ns == read.at.0);
        let left = busy.map(|it| Time(it.to_ns));
        let Some(left) =
            left.filter(|left| limit.parse().is_ok_and(|ms: u64| left.since(read.at).as_millis() >= ms))
        else {
            return false;
        };

        self.say(
            left,
            format!("{member} had not polled again by {}, and so lost its partitions", when(left)),
        );
        self.blame_client(read.host, format!("{member} was too slow with the records of one poll"));
        self.blame(format!("max.poll.interval.ms={limit}"), "had run out");
        true
    }

    /// Explains what ended a member's work on a partition between a read and `until`, and returns when.
    fn interruption(&mut self, input: GroupInput<'a>, read: &Event, until: Time, was_done: bool) -> Time {
        let facts = self.facts;
        let member = read.host;
        let end = facts.end_of_work(input, read, until);

        let at = end.map_or(until, |end| end.at);
        let cause = self.obstacle_between(member, facts.coordinator(input.group, read.at), read.at, at);
        let stop = stopped(&self.roster.hosts[member.0 as usize]).filter(|(stop, _)| *stop <= at);
        match (end, cause) {
            (Some(Event { fact: Fact::Process(_), .. }) | None, Some(cause)) => {
                let lead = if was_done { "" } else { "before it was done with the record, " };
                self.say(at, format!("{lead}{cause}"))
            }
            (None, None) if self.late_poll(input.group, read) => {}
            (_, None) if let Some((stop, clause)) = stop => self.say(stop, clause),
            (Some(end), cause) => {
                let cause = cause.or_else(|| facts.scheduled_change(input.group, at));
                self.because(at, &format!("at {}, {}", when(at), self.roster.describe(end)), cause)
            }
            (None, None) => {
                self.dead_end(at, &format!("no recorded fault interrupted {}", self.roster.host(member)))
            }
        }
        at
    }
}

fn sorted(ranges: &mut dyn Iterator<Item = (&Event, Offsets)>) -> Vec<Offsets> {
    let mut ranges: Vec<Offsets> = ranges.map(|(_, offsets)| offsets).collect();
    ranges.stable_sort_by_key(|offsets| offsets.first);
    ranges
}
