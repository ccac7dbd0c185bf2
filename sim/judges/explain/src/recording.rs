//! A recording, and the hosts, partitions and faults that its events refer to.

use serde::{Deserialize, Serialize};
use trial_faults::FaultKind;
use trial_node::{Span, Time};
use trial_sorted::{Sort, SortedMap};
use trial_text::{nearest, quantity};

use crate::{Event, Fact};

/// Everything that was seen in one run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recording {
    /// The names behind the events' indexes.
    pub roster: Roster,
    /// The events, oldest first.
    pub events: Vec<Event>,
}

/// The hosts, partitions and faults of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Roster {
    /// The hosts, by [`HostIndex`].
    pub hosts: Vec<Host>,
    /// The partitions, by [`PartitionIndex`].
    pub partitions: Vec<Partition>,
    /// The faults, in the order of their injection.
    pub faults: Vec<Injection>,
    /// The scenario's own settings that explanations cite, by their key for `--set`.
    pub settings: SortedMap<String, String>,
    /// The settings of the run's variant.
    pub variant: SortedMap<String, String>,
    /// The time at which producers stop.
    pub load_end: Time,
    /// The end of the run.
    pub end: Time,
    /// True if the cluster was only sampled now and then, without its requests and clients.
    pub sampled: bool,
}

/// An index into [`Roster::hosts`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HostIndex(pub u32);

/// An index into [`Roster::partitions`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PartitionIndex(pub u32);

/// A host and its part in the scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Host {
    /// The host's name.
    pub name: String,
    /// True for a broker or controller.
    pub is_server: bool,
    /// True if it votes in the metadata quorum.
    pub is_voter: bool,
    /// True if its clients are external.
    pub is_outside: bool,
    /// True for a probe, whose requests are meant to be refused.
    pub is_probe: bool,
    /// The group of a workload's consumer.
    pub group: Option<String>,
    /// The `start` of its workload.
    pub start: Option<Time>,
    /// The `stop` of its workload.
    pub stop: Option<Time>,
    /// The client settings that explanations cite.
    pub settings: SortedMap<String, String>,
}

/// A partition. A topic that is created again keeps its entries.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Partition {
    /// True for the coordinators' topics.
    pub internal: bool,
    /// The topic's name.
    pub topic: String,
    /// The partition's number.
    pub index: i32,
}

/// One injection of a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Injection {
    /// The fault's number for `--without-fault`. The repetitions of a fault share it. A stop by a roll or a probe has none.
    pub number: Option<usize>,
    /// Its index among the faults on the report's timeline.
    pub span: usize,
    /// The time of the injection.
    pub from: Time,
    /// The time of the healing, if there was one.
    pub to: Option<Time>,
    /// A clause in the past tense, such as `broker-1 lost power`.
    pub what: String,
    /// The kind of fault that it is, or acts like.
    pub kind: FaultKind,
    /// Its effect.
    pub effect: FaultEffect,
    /// The most that it adds to the time of one message, if it only delays messages.
    pub delay: Option<Span>,
    /// True if it deletes files that hold records.
    pub erases: bool,
    /// The hosts whose process, disk or clock it affects.
    pub hosts: Vec<HostIndex>,
    /// The directed links that it affects.
    pub links: Vec<(HostIndex, HostIndex)>,
}

/// The effect of a fault, most severe first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FaultEffect {
    /// A process or link does nothing.
    Stops,
    /// A disk fails or loses data.
    Damages,
    /// A disk or link is slower.
    Slows,
    /// A clock is wrong, or leadership moves.
    Disturbs,
}

/// A question that the recording cannot answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LookupError {
    /// A name does not occur in the run.
    #[error("there is no {kind} {name:?} in this run{hint}")]
    Unknown {
        /// The kind of name that was expected.
        kind: &'static str,
        /// The name.
        name: String,
        /// The closest or the valid names, as the end of the message.
        hint: String,
    },
    /// A time is malformed.
    #[error("{0:?} is not a time; write it like 45s, 1.5m, 20100ms or end")]
    NotATime(String),
    /// A time lies after the run.
    #[error("the run ends at {0}; give an earlier time, or `end`")]
    AfterEnd(Time),
    /// A debugger command is malformed.
    #[error("cannot read {0:?}; `help` lists the commands")]
    Command(String),
}

impl LookupError {
    pub(crate) fn unknown(kind: &'static str, name: &str, known: &[String]) -> LookupError {
        const LISTED_MAX: usize = 8;
        let hint = match nearest(name, known.iter().map(String::as_str)) {
            Some(near) => format!("; did you mean {near:?}?"),
            None if known.is_empty() => String::new(),
            None => format!("; try {}", known[..known.len().min(LISTED_MAX)].join(", ")),
        };
        LookupError::Unknown { kind, name: name.to_owned(), hint }
    }
}

impl HostIndex {
    /// No host in particular.
    pub const NONE: HostIndex = HostIndex(u32::MAX);
}

impl Injection {
    /// Returns false for a stop by a roll or a probe.
    pub(crate) fn is_fault(&self) -> bool {
        self.number.is_some()
    }

    /// Returns ` (fault 2)` with `more` after the number, or nothing unless it is a fault.
    pub(crate) fn tag(&self, more: &str) -> String {
        self.number.map(|number| format!(" (fault {number}{more})")).unwrap_or_default()
    }

    pub(crate) fn overlaps(&self, from: Time, to: Time) -> bool {
        self.from <= to && self.to.is_none_or(|healed| healed >= from)
    }

    /// Returns how much of a period the fault lasted.
    pub(crate) fn time_within(&self, from: Time, to: Time) -> Span {
        let begin = self.from.max(from);
        self.to.map_or(to, |healed| healed.min(to)).max(begin).since(begin)
    }

    /// Returns true if the fault affects `host`, or its link with `peer`.
    pub(crate) fn hits(&self, host: HostIndex, peer: HostIndex) -> bool {
        self.hosts.contains(&host) || self.links.contains(&(host, peer)) || self.links.contains(&(peer, host))
    }
}

impl Roster {
    /// Parses a time within the run: a duration since its start, a number of seconds, or `end`.
    ///
    /// # Errors
    /// [`LookupError::NotATime`], [`LookupError::AfterEnd`].
    pub fn time(&self, text: &str) -> Result<Time, LookupError> {
        let at =
            if text.trim().eq_ignore_ascii_case("end") { self.end } else { Time::ZERO + duration(text)? };
        if at > self.end { Err(LookupError::AfterEnd(self.end)) } else { Ok(at) }
    }

    pub(crate) fn host(&self, host: HostIndex) -> &str {
        self.hosts.get(host.0 as usize).map_or("an unknown host", |host| &host.name)
    }

    pub(crate) fn is_outside(&self, host: HostIndex) -> bool {
        self.hosts.get(host.0 as usize).is_some_and(|host| host.is_outside)
    }

    /// Returns true if the run was open to external clients, and their requests are recorded.
    pub(crate) fn follows_outside_clients(&self) -> bool {
        !self.sampled && self.hosts.iter().any(|host| host.is_outside)
    }

    pub(crate) fn group_of(&self, host: HostIndex) -> Option<&str> {
        self.hosts.get(host.0 as usize)?.group.as_deref()
    }

    pub(crate) fn servers(&self) -> impl Iterator<Item = HostIndex> {
        (0..).zip(&self.hosts).filter(|(_, host)| host.is_server).map(|(index, _)| HostIndex(index))
    }

    pub(crate) fn entry(&self, partition: PartitionIndex) -> &Partition {
        &self.partitions[partition.0 as usize]
    }

    pub(crate) fn partition(&self, partition: PartitionIndex) -> String {
        let Partition { topic, index, .. } = self.entry(partition);
        format!("{topic}-{index}")
    }

    /// All partitions by name, with internal ones last.
    pub(crate) fn all_partitions(&self) -> Vec<PartitionIndex> {
        let mut all: Vec<_> = (0..self.partitions.len() as u32).map(PartitionIndex).collect();
        all.stable_sort_by_key(|partition| self.entry(*partition));
        all
    }

    pub(crate) fn find_partition(&self, name: &str) -> Result<PartitionIndex, LookupError> {
        let all = self.all_partitions();
        let names: Vec<String> = all.iter().map(|partition| self.partition(*partition)).collect();
        let found = names.iter().position(|known| known == name.trim());
        found.map(|place| all[place]).ok_or_else(|| LookupError::unknown("partition", name, &names))
    }

    /// Returns true for the events that tell a run's story: no traffic, configs or internal partitions.
    pub(crate) fn is_milestone(&self, event: &Event) -> bool {
        match &event.fact {
            Fact::Violated(..) | Fact::KafkaFault(..) => true,
            Fact::Configured(_) => false,
            fact => !fact.is_traffic() && fact.partition().is_none_or(|p| !self.entry(p).internal),
        }
    }
}

/// Parses a duration as scenarios write it or reports print it. A bare number counts seconds.
pub(crate) fn duration(text: &str) -> Result<Span, LookupError> {
    let plain = text.replace(' ', "").to_lowercase();
    let parsed = quantity::parse_span(&plain).or_else(|_| quantity::parse_span(&format!("{plain}s")));
    parsed.map_err(|_| LookupError::NotATime(text.to_owned()))
}
