//! The facts that are kept of the evidence. Times are milliseconds since 1970.

use std::ops::Range;

use trial_scenarios::server_properties::Configs;
use trial_sorted::{Sort, SortedMap, SortedSet};

use super::complaints::Complaints;
use super::skew::Skew;
use super::unplaced::Unplaced;
use crate::description::Topic;

/// The time of a fact that has none, such as a line of `kafka-topics --describe`.
pub(super) const UNDATED: i64 = i64::MAX / 2;
/// The facts that repeat without bound are thinned out to this many.
const DETAILS_MAX: usize = 100_000;

#[derive(Clone, PartialEq)]
pub(super) struct Fact {
    pub at: i64,
    pub origin: Origin,
    /// True if it tells how things stood, as a snapshot does, and not what changed at that time.
    pub is_standing: bool,
    pub event: Event,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Origin {
    Metadata {
        offset: i64,
        epoch: i64,
    },
    Log {
        writer: Option<i32>,
        has_zone: bool,
        /// True if a controller logged it as it applied a record.
        is_replayed: bool,
    },
    Tool,
}

#[derive(Clone, PartialEq)]
pub(super) enum Event {
    Node(i32, Sign),
    /// A node leads the quorum, or has become ZooKeeper's controller. The epoch is 0 if the evidence lacks it.
    Elected {
        node: i32,
        epoch: i64,
    },
    /// A server starts in the cluster whose id has this hash.
    Cluster(u64),
    /// The metadata log goes on after a gap, or in a new epoch.
    Resumed {
        since: i64,
        is_new_epoch: bool,
    },
    Partition(Box<PartitionFact>),
    Created(String),
    Deleted(String),
    Config {
        owner: Owner,
        name: String,
        value: Option<String>,
    },
}

/// Something that a node did, or that others saw of it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sign {
    /// It wrote a line.
    Alive,
    Started(Stage),
    /// It found a clean shutdown file, or did not.
    Loaded {
        is_clean: bool,
    },
    /// It started without any partition on its disks.
    Empty,
    Stopping,
    Stopped,
    Fatal,
    Fenced,
    Unfenced,
    Unregistered,
    /// The log directory at this place of `log.dirs` went offline.
    DirFailed(Option<usize>),
    DiskFull,
    /// It follows a leader of the quorum.
    Following,
    /// It has replayed the metadata log, and is now the active controller.
    Active,
    /// Another node lost its connection to it.
    Missed,
    /// The same, for a connection of the quorum. Unlike a fetch, such a request fails within seconds.
    MissedByRaft,
    /// One of its own requests timed out.
    Waiting,
    /// ZooKeeper told it that its session was over.
    Expired,
}

/// A step that each process takes at most once. A registration has a hash of its incarnation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    Process,
    Controller,
    Broker,
    ControllerRegistration(u64),
    BrokerRegistration(u64),
    Serving,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Owner {
    Cluster,
    Broker(i32),
    Topic(String),
}

/// The part of a partition's state that one line or record shows.
#[derive(Clone, Default, PartialEq)]
pub(super) struct PartitionFact {
    /// The name. Until all evidence is read, it can be `#` and the id.
    pub topic: String,
    pub index: u32,
    /// A hash of the topic's id, if a line of a log has it beside the name.
    pub topic_id: Option<u64>,
    /// The partition epoch.
    pub epoch: Option<i32>,
    /// -1 if there is none.
    pub leader: Option<i32>,
    pub isr: Option<Vec<i32>>,
    /// The ISR before, if a leader logged that it shrinks it.
    pub shrunk_from: Option<Vec<i32>>,
    pub replicas: Option<Vec<i32>>,
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
    pub is_new: bool,
    pub is_unclean: bool,
    /// True if the controller called a change unclean that also replaced replicas.
    pub is_unclean_move: bool,
    /// True if the new leader was in the ELR or the last known one. Its election needs no setting (KIP-966).
    pub was_eligible: bool,
}

/// The facts about a node that are no events.
#[derive(Clone, Default)]
pub(super) struct NodeFacts {
    pub is_broker: bool,
    pub is_voter: bool,
    pub rack: Option<String>,
    pub log_dirs: usize,
    /// The blocks that it logged, with their times.
    pub configs: Vec<(i64, Configs)>,
    /// The distance of its log's clock from UTC, if a line shows both.
    pub zone_ms: Option<i64>,
}

/// A record of the metadata log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Mark {
    pub offset: i64,
    pub at: i64,
}

/// A row of `kafka-consumer-groups --describe`.
#[derive(Clone)]
pub(super) struct OffsetSample {
    pub at: Option<i64>,
    /// True if `at` is only the time of the file.
    pub is_file_time: bool,
    pub committed: Option<i64>,
    pub end: Option<i64>,
    pub member: Option<u64>,
}

/// The facts of all files.
#[derive(Clone, Default)]
pub(crate) struct Evidence {
    pub(super) facts: Vec<Fact>,
    pub(super) nodes: SortedMap<i32, NodeFacts>,
    pub(super) topic_names: SortedMap<String, String>,
    /// The names that lines give beside an id. Unlike `topic_names`, they do not mean that the whole topic is known.
    pub(super) mentioned_names: SortedMap<String, String>,
    /// The topics of `kafka-topics --describe`, with their counts.
    pub(super) described: SortedMap<String, Topic>,
    /// The first and the last row for each group, topic and partition.
    pub(super) offsets: SortedMap<(String, String), SortedMap<i64, [OffsetSample; 2]>>,
    /// The members without partitions, by group and time of the sample.
    pub(super) idle_members: SortedMap<(String, Option<i64>), Vec<u64>>,
    /// The first time of each sign of a failed disk in a log that had not named its node.
    pub(super) unowned: SortedMap<Sign, i64>,
    /// The files that gave a fact.
    pub files: Vec<String>,
    /// The files that look like logs, but gave none.
    pub quiet_logs: Vec<String>,
    /// The size of each group, by the coordinator's log, with its time.
    pub(super) members: SortedMap<String, (i64, u32)>,
    /// The newest level of each feature, with its time.
    pub(super) features: SortedMap<String, (i64, i16)>,
    /// The newest version that a server logged, with its time.
    pub(super) release: Option<(i64, (u32, u32))>,
    /// The highest `metadata.version` that a broker supports.
    pub(super) supported_level: Option<i16>,
    pub(super) has_zookeeper: bool,
    /// The end of the cluster's first start, or 0 if the evidence begins later.
    pub(super) formed: i64,
    /// The static configs that other files give.
    pub(super) declared: Configs,
    /// The first offset that was seen of each epoch of the metadata log.
    pub(super) epochs: SortedMap<i64, i64>,
    /// The times of the first and the last record of the metadata log.
    pub(super) covered: Option<(i64, i64)>,
    /// The first and the last record of each unbroken part of it.
    pub(super) parts: Vec<[Mark; 2]>,
    /// The times between those parts.
    pub(super) holes: Vec<Range<i64>>,
    /// The starts at which two clocks are too far apart.
    pub(super) skews: Vec<Skew>,
    /// The time around which details are kept. By default, the newest are.
    pub(super) focus: Option<i64>,
    pub(super) complaints: Complaints,
    pub(super) unplaced: Unplaced,
    pub(super) notes: SortedSet<String>,
    /// The lines that gave a fact.
    pub(super) lines: u64,
    /// The number of facts after they were last thinned out.
    kept: usize,
}

impl Mark {
    /// Returns true if records are missing before `next`. A dump may omit the offsets within a batch.
    pub fn is_far_from(self, next: Mark) -> bool {
        next.offset.saturating_sub(self.offset) > 10 && next.at - self.at > 4_000
    }
}

impl Fact {
    pub fn writer(&self) -> Option<i32> {
        if let Origin::Log { writer, .. } = self.origin { writer } else { None }
    }

    pub fn partition(&self) -> Option<&PartitionFact> {
        if let Event::Partition(it) = &self.event { Some(it) } else { None }
    }

    pub fn is_metadata(&self) -> bool {
        matches!(self.origin, Origin::Metadata { .. })
    }

    pub fn is_replayed(&self) -> bool {
        matches!(self.origin, Origin::Log { is_replayed: true, .. })
    }

    /// Returns the subject of a fact that a later one of its kind can stand for.
    fn detail(&self) -> Option<(&str, i64, [bool; 3])> {
        match &self.event {
            Event::Node(
                id,
                sign @ (Sign::Alive | Sign::Missed | Sign::MissedByRaft | Sign::Waiting | Sign::DiskFull),
            ) => Some(("", (*id).into(), [Sign::Alive, Sign::Missed, Sign::Waiting].map(|it| it == *sign))),
            Event::Partition(it) => Some((
                &it.topic,
                it.index.into(),
                [it.leader.is_some(), it.isr.is_some(), it.replicas.is_some()],
            )),
            _ => None,
        }
    }
}

impl Evidence {
    pub fn is_empty(&self) -> bool {
        self.lines == 0
    }

    pub fn take_notes(&mut self) -> SortedSet<String> {
        self.notes.extend(std::mem::take(&mut self.unplaced).note());
        std::mem::take(&mut self.notes)
    }

    pub(super) fn node(&mut self, id: i32) -> &mut NodeFacts {
        self.nodes.entry(id).or_default()
    }

    /// Returns true if the metadata log has all records of this time.
    pub(super) fn is_recorded(&self, from: i64, until: i64) -> bool {
        let next_hole = self.holes.get(self.holes.partition_point(|hole| hole.end <= from));
        self.covered.is_some_and(|(first, last)| first <= from && until <= last)
            && next_hole.is_none_or(|hole| hole.start >= until)
    }

    pub(super) fn add(&mut self, fact: Fact) {
        self.facts.push(fact);
        if self.facts.len() > 2 * self.kept.max(DETAILS_MAX) {
            self.sort();
            self.thin_out();
            self.kept = self.facts.len();
        }
    }

    /// Orders the facts by time, and drops the copies that replicas of the metadata log have.
    pub(super) fn sort(&mut self) {
        self.facts.stable_sort_by(|a, b| a.at.cmp(&b.at).then_with(|| a.origin.cmp(&b.origin)));
        self.facts.dedup();
    }

    /// Keeps the details around the focus, and of the earlier ones only the last on each subject.
    fn thin_out(&mut self) {
        let focus = self.facts.partition_point(|fact| fact.at < self.focus.unwrap_or(UNDATED));
        let end = (focus + DETAILS_MAX / 2).max(DETAILS_MAX).min(self.facts.len());
        let start = end.saturating_sub(DETAILS_MAX);

        let mut seen = SortedSet::new();
        let mut keeps = Vec::from_iter(self.facts.iter().enumerate().rev().map(|(index, fact)| {
            (start..end).contains(&index) || fact.detail().is_none_or(|it| seen.insert((index < start, it)))
        }));
        drop(seen);
        if keeps.contains(&false) {
            self.notes.insert(format!(
                "kept only the {DETAILS_MAX} changes of partitions that are nearest to --from, or to the end"
            ));
        }
        self.facts.retain(|_| keeps.pop() == Some(true));
    }
}

/// Returns a number that tells an id from others, so that the id need not be kept.
pub(super) fn fingerprint(id: &str) -> u64 {
    id.bytes().fold(0, |hash, byte| hash.wrapping_mul(1_099_511_628_211) ^ u64::from(byte))
}

/// Returns the value that occurs most often, and the highest of several.
pub(super) fn commonest(values: &mut dyn Iterator<Item = i64>) -> Option<i64> {
    let mut counts = SortedMap::<i64, i64>::new();
    for value in values {
        *counts.entry(value).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(value, _)| value)
}
