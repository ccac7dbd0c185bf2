//! Looks things up in a recording.

use trial_node::{Offset, Span, Time};
use trial_run_record::RunRecord;

use crate::{
    Append, Assignment, Attempt, Event, Fact, HostIndex, Log, PartitionIndex, RecordRange, Recording, Roster,
};

/// Keeps the events whose fact matches a pattern, each paired with a value taken from it.
macro_rules! pick {
    ($events:expr, $pattern:pat $(if $guard:expr)? => $value:expr) => {
        $events.filter_map(move |event| match &event.fact {
            $pattern $(if $guard)? => Some((event, $value)),
            _ => None,
        })
    };
}
pub(super) use pick;

/// An event, and the part of its fact that was asked for.
pub(super) type Found<'a, T> = (&'a Event, &'a T);

/// A recording with indexes.
pub(super) struct Facts<'a> {
    pub(super) roster: &'a Roster,
    pub(super) record: &'a RunRecord,
    events: &'a [Event],
    /// All events but traffic.
    rare: Vec<&'a Event>,
    by_partition: Vec<Vec<&'a Event>>,
}

impl<'a> Facts<'a> {
    pub(super) fn new(Recording { roster, events }: &'a Recording, record: &'a RunRecord) -> Facts<'a> {
        let mut rare = Vec::new();
        let mut by_partition = vec![Vec::new(); roster.partitions.len()];
        for event in events {
            if !event.fact.is_traffic() {
                rare.push(event);
            }
            if let Some(partition) = event.fact.partition() {
                by_partition[partition.0 as usize].push(event);
            }
        }
        Facts { roster, record, events, rare, by_partition }
    }

    /// All events from `from` to `to`, inclusive.
    pub(super) fn during(&self, from: Time, to: Time) -> std::slice::Iter<'a, Event> {
        let events = crate::state::until(self.events, to);
        events[events.partition_point(|event| event.at < from)..].iter()
    }

    /// The events other than traffic, up to and including `until`.
    pub(super) fn rare(&self, until: Time) -> impl DoubleEndedIterator<Item = &'a Event> {
        self.rare[..self.rare.partition_point(|event| event.at <= until)].iter().copied()
    }

    /// A partition's events, up to and including `until`.
    pub(super) fn of(
        &self,
        partition: PartitionIndex,
        until: Time,
    ) -> impl DoubleEndedIterator<Item = &'a Event> {
        let events = &self.by_partition[partition.0 as usize];
        events[..events.partition_point(|event| event.at <= until)].iter().copied()
    }

    pub(super) fn appends(
        &self,
        partition: PartitionIndex,
    ) -> impl DoubleEndedIterator<Item = Found<'a, Append>> {
        pick!(self.of(partition, Time::MAX), Fact::Appended(_, append) => append)
    }

    pub(super) fn attempts(&self, partition: PartitionIndex) -> impl Iterator<Item = Found<'a, Attempt>> {
        pick!(self.of(partition, Time::MAX), Fact::Produced(_, attempt) => attempt)
    }

    pub(super) fn assignments(&self, partition: PartitionIndex, until: Time) -> Vec<Found<'a, Assignment>> {
        pick!(self.of(partition, until), Fact::Assigned(_, assignment) => &**assignment).collect()
    }

    /// The first time from `from` on at which a replica's log meets a condition.
    pub(super) fn log_reaches(
        &self,
        (partition, host): (PartitionIndex, HostIndex),
        from: Time,
        condition: &dyn Fn(&Log) -> bool,
    ) -> Option<Time> {
        let later = self.of(partition, Time::MAX).filter(|event| event.at >= from && event.host == host);
        pick!(later, Fact::Log(_, log) if condition(log) => ()).next().map(|(event, ())| event.at)
    }

    /// The last change of a replica's log up to `at`.
    pub(super) fn log_at(
        &self,
        partition: PartitionIndex,
        host: HostIndex,
        at: Time,
    ) -> Option<Found<'a, Log>> {
        pick!(self.of(partition, at).rev().filter(|event| event.host == host), Fact::Log(_, log) => log)
            .next()
    }

    pub(super) fn host_named(&self, name: &str) -> Option<HostIndex> {
        self.roster.hosts.iter().position(|host| host.name == name).map(|index| HostIndex(index as u32))
    }

    pub(super) fn is_down(&self, host: HostIndex, at: Time) -> bool {
        let state = pick!(self.rare(at), Fact::Process(it) => it).rfind(|(event, _)| event.host == host);
        state.is_some_and(|(_, process)| process.is_down())
    }

    /// The controller's decision to fence a broker, if the broker is fenced at `at`.
    pub(super) fn fencing(&self, broker: HostIndex, at: Time) -> Option<&'a Event> {
        let latest =
            pick!(self.rare(at), Fact::Fenced(it) | Fact::Unfenced(it) if *it == broker => ()).next_back();
        latest.map(|(event, ())| event).filter(|event| matches!(event.fact, Fact::Fenced(_)))
    }

    /// A config's value at a time: that of the partition's topic, or else the brokers'.
    pub(super) fn config(&self, partition: PartitionIndex, name: &str, at: Time) -> Option<&'a str> {
        let topic = &self.roster.entry(partition).topic;
        let mut values = pick!(self.rare(at), Fact::Configured(it) if it.name == name => it);
        values
            .rfind(|(_, it)| it.topic.as_ref().is_none_or(|own| own == topic))
            .map(|(_, it)| it.value.trim())
    }

    pub(super) fn number(&self, partition: PartitionIndex, name: &str, at: Time) -> u64 {
        self.config(partition, name, at).and_then(|value| value.parse().ok()).unwrap_or_default()
    }

    pub(super) fn client_setting(&self, host: HostIndex, name: &str) -> Option<&'a str> {
        self.roster.hosts.get(host.0 as usize)?.settings.get(name).map(String::as_str)
    }

    /// Names the record at an offset of a batch, by its id if a workload sent it.
    pub(super) fn record_name(&self, partition: PartitionIndex, append: &Append, offset: Offset) -> String {
        let place = format!("{} offset {offset}", self.roster.partition(partition));
        let id = self.acknowledged_as(partition, append, offset);
        id.map_or(format!("the record at {place}"), |(_, id)| format!("{id} ({place})"))
    }

    /// Finds the host and the id of the record at an offset of a batch, if a workload sent it.
    pub(super) fn acknowledged_as(
        &self,
        partition: PartitionIndex,
        append: &Append,
        offset: Offset,
    ) -> Option<(HostIndex, RecordRange)> {
        let answered =
            self.attempts(partition).find(|(_, it)| it.batch == append.batch && it.offset != Offset::UNKNOWN);
        answered.and_then(|(answer, attempt)| {
            let offset = attempt.offset + (offset - append.offsets.first);
            let events = self.during(answer.at, answer.at).filter(|event| event.host == answer.host);
            let mut acks = pick!(events, Fact::Acked(p, records, first) if *p == partition => (records, offset - *first));
            let (_, (records, position)) = acks.find(|(_, (it, position))| (0..it.count.into()).contains(position))?;
            Some((answer.host, RecordRange { first: records.first + position as u64, count: 1, ..*records }))
        })
    }
}

/// Returns the time that lies `span` before `at`.
pub(super) fn before(at: Time, span: Span) -> Time {
    Time(at.0.saturating_sub(span.0))
}
