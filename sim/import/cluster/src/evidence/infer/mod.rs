//! Tells from a history what was done to the cluster, and what the cluster did in response.
//!
//! Architecture invariant: a fault needs a sign that nothing else explains. Anything that another fault, the
//! cluster's first start or its final shutdown can have caused is a result.
//!
//! Architecture invariant: no rule passes over all facts, faults or gaps for each event, since a log can span months.
//!
//! Stops count as the final shutdown if no broker is left, or if the metadata log ends within 20 s of the stop of a
//! controller or of several brokers. The log of a single broker shows a final shutdown only with
//! `offsets.topic.replication.factor=1`.

mod changes;
mod downtime;
mod lag;
mod lives;
mod outages;
mod quorum;

use trial_sorted::{Sort, SortedMap, SortedSet};

use super::clock::date_time;
use super::facts::{Event, Evidence, Fact, Owner, Sign, UNDATED};

/// A fault is put this far from the sign that bounds it, so that rounding to tenths keeps their order.
const LEAD_MS: i64 = 200;
/// An idle controller writes this often, so the metadata log dates nothing more exactly.
const TICK_MS: i64 = 500;
/// A healthy node answers an event, and logs it, within this time.
const REACTION_MS: i64 = 1_000;
/// The default time between two heartbeats, and so the doubt in a time that is worked out from a fencing.
const HEARTBEAT_MS: i64 = 2_000;
/// A new process logs its start and opens its ports within this time.
const LAUNCH_MS: i64 = 3_000;
/// A process that has run this long has taken all steps of its start.
const SETTLED_MS: i64 = 60_000;
/// If the metadata log ends this soon after a stop, the quorum may have been stopped too.
const LAST_STOP_MS: i64 = 20_000;
/// A script that stops all brokers gets to the next within this time: a grace period of 30 s, and some slack.
const NEXT_STOP_MS: i64 = 40_000;

/// A key of `[[fault]]`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Restart,
    Kill,
    PowerOff,
    Pause,
    Partition,
    LinkDelay,
    SlowDisk,
    DiskError,
    DiskFull,
    FileLost,
    ClockSkew,
}

/// The part of the evidence that shows a sign.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    MetadataLog,
    ServerLogs,
}

/// A fault, with its grounds.
#[derive(Clone)]
pub(super) struct Finding {
    pub node: i32,
    /// The kind to write, and then the others that leave the same evidence.
    pub kinds: Vec<Kind>,
    pub at: i64,
    /// `None` if the evidence shows no end.
    pub until: Option<i64>,
    /// The time at which the node left the cluster. From then on, nobody misses it.
    retired: Option<i64>,
    /// The nodes on the other side of a partition. Empty for all hosts.
    pub peers: Vec<i32>,
    /// The place of a failed directory in `log.dirs`.
    pub dir: Option<usize>,
    /// The signs, in words, each with its source.
    pub grounds: Vec<(Source, &'static str)>,
    pub guesses: Vec<&'static str>,
}

/// An operator's step.
#[derive(PartialEq)]
pub(super) enum Step {
    Config { owner: Owner, name: String, value: Option<String> },
    Reassign { topic: String, index: u32, replicas: Vec<i32> },
    Grow { topic: String, total: u32 },
    ElectUnclean { topic: String, index: u32 },
    ElectPreferred { topic: String, index: u32 },
    Delete(String),
    Recreate(String),
    Unregister(i32),
}

/// A response of the cluster.
pub(super) enum Outcome {
    Fenced(i32),
    Unfenced(i32),
    Controller(i32),
    Partition { topic: String, index: u32, leader: Option<i32>, isr: Option<Vec<i32>>, is_unclean: bool },
}

/// Everything that happened, each list by time.
#[derive(Default)]
pub(super) struct Story {
    pub faults: Vec<Finding>,
    pub steps: Vec<(i64, Step)>,
    pub outcomes: Vec<(i64, Outcome)>,
    /// Notes that matter only if the window holds their time.
    pub remarks: Vec<(i64, String)>,
    /// The restarts that only a server's log shows, against the metadata log, each with its node.
    pub unconfirmed: Vec<(i32, i64)>,
    /// The topics on which the controller elected an unclean leader by itself.
    pub unclean_topics: SortedSet<String>,
    /// The start of the final shutdown.
    pub shutdown: Option<i64>,
    /// The time of the last fact.
    pub end: i64,
}

/// The history, indexed for the rules.
struct History<'a> {
    evidence: &'a Evidence,
    signs: SortedMap<(i32, Sign), Vec<&'a Fact>>,
    gaps: Vec<quorum::Gap>,
    session_ms: i64,
}

impl Kind {
    pub fn key(self) -> &'static str {
        match self {
            Kind::Restart => "restart",
            Kind::Kill => "kill",
            Kind::PowerOff => "power_off",
            Kind::Pause => "pause",
            Kind::Partition => "partition",
            Kind::LinkDelay => "link_delay",
            Kind::SlowDisk => "slow_disk",
            Kind::DiskError => "disk_error",
            Kind::DiskFull => "disk_full",
            Kind::FileLost => "file_lost",
            Kind::ClockSkew => "clock_skew",
        }
    }
}

impl Finding {
    fn new(node: i32, kinds: &[Kind], at: i64, until: Option<i64>) -> Finding {
        Finding {
            node,
            kinds: kinds.to_vec(),
            at,
            until,
            retired: None,
            peers: Vec::new(),
            dir: None,
            grounds: Vec::new(),
            guesses: Vec::new(),
        }
    }

    /// Cites a fact, if there is one.
    fn cite(&mut self, fact: Option<&Fact>, words: &'static str) {
        let source = |fact: &Fact| if fact.is_metadata() { Source::MetadataLog } else { Source::ServerLogs };
        self.grounds.extend(fact.map(|fact| (source(fact), words)));
    }

    pub fn overlaps(&self, from: i64, until: i64) -> bool {
        self.at <= until && self.retired.or(self.until).is_none_or(|end| end >= from)
    }
}

impl<'a> History<'a> {
    /// Returns a node's signs of one kind in a span of time.
    fn between(&self, node: i32, sign: Sign, from: i64, until: i64) -> &[&'a Fact] {
        let all = self.signs.get(&(node, sign)).map_or(&[][..], Vec::as_slice);
        let later = &all[all.partition_point(|fact| fact.at < from)..];
        &later[..later.partition_point(|fact| fact.at <= until)]
    }

    /// Returns the gaps that end in a span of time.
    fn gaps_ending(&self, from: i64, until: i64) -> &[quorum::Gap] {
        let later = &self.gaps[self.gaps.partition_point(|gap| gap.at < from)..];
        &later[..later.partition_point(|gap| gap.at <= until)]
    }

    /// Returns the gaps that touch a span of time.
    fn gaps_during(&self, from: i64, until: i64) -> &[quorum::Gap] {
        let later = self.gaps_ending(from, UNDATED);
        &later[..later.partition_point(|gap| gap.since <= until)]
    }

    fn is_recorded(&self, at: i64) -> bool {
        self.evidence.is_recorded(at, at)
    }

    fn source(&self, at: i64) -> Source {
        if self.is_recorded(at) { Source::MetadataLog } else { Source::ServerLogs }
    }

    /// Returns true if a node's own log goes on across this time, so that it would show a restart.
    fn has_own_log(&self, node: i32, at: i64) -> bool {
        !self.between(node, Sign::Alive, 0, at).is_empty()
            && !self.between(node, Sign::Alive, at, UNDATED).is_empty()
    }
}

impl Evidence {
    /// Returns a static config, preferably a controller's.
    pub(super) fn setting(&self, name: &str) -> Option<&String> {
        let values =
            self.nodes.values().filter_map(|node| Some((node.is_voter, node.configs.last()?.1.get(name)?)));
        values.max_by_key(|(is_voter, _)| *is_voter).map(|(_, value)| value).or(self.declared.get(name))
    }

    fn number(&self, name: &str, default: u32) -> i64 {
        self.setting(name).and_then(|value| value.parse().ok()).unwrap_or(default).into()
    }

    pub(super) fn session_ms(&self) -> i64 {
        match self.has_zookeeper {
            true => self.number("zookeeper.session.timeout.ms", 18_000),
            false => self.number("broker.session.timeout.ms", 9_000),
        }
    }
}

pub(super) fn story(evidence: &Evidence) -> Story {
    let mut history = History {
        evidence,
        signs: SortedMap::new(),
        gaps: quorum::gaps(&evidence.facts),
        session_ms: evidence.session_ms(),
    };
    for fact in &evidence.facts {
        if let Event::Node(node, sign) = fact.event {
            history.signs.entry((node, sign)).or_default().push(fact);
        }
    }
    let last = evidence.facts.iter().rfind(|fact| fact.at != UNDATED).map(|fact| fact.at);
    let end = last.max(evidence.covered.map(|(_, last)| last)).unwrap_or(0);
    let mut story = Story { end, ..Story::default() };

    let changes = changes::follow(evidence, &mut story);
    for (node, lives) in lives::of_all(&history) {
        outages::add(&history, node, &lives, &changes, &mut story);
    }
    story.faults.stable_sort_by_key(|fault| fault.at);
    for fault in &mut story.faults {
        let next = changes.retired.range((fault.node, fault.at)..=(fault.node, UNDATED)).next();
        fault.retired = next.map(|(_, at)| *at).filter(|at| fault.overlaps(*at, *at));
    }
    end_at_holes(evidence, &mut story);
    story.shutdown = final_shutdown(evidence, &story);

    quorum::add(&history, &mut story);
    lag::add(&history, changes.shrinks, &mut story);
    end_at_holes(evidence, &mut story);
    story.faults.stable_sort_by_key(|fault| fault.at);

    if let Some(shutdown) = story.shutdown {
        story.end = shutdown;
        story.faults.retain(|fault| fault.at < shutdown - REACTION_MS);
        story.outcomes.retain(|(at, _)| *at < shutdown);
    }
    story
}

/// A fault that only the metadata log shows may have ended in a part of it that is missing.
fn end_at_holes(evidence: &Evidence, story: &mut Story) {
    let is_recorded =
        |fault: &&mut Finding| fault.grounds.iter().all(|(source, _)| *source == Source::MetadataLog);
    for fault in story.faults.iter_mut().filter(is_recorded) {
        let next = evidence.holes.get(evidence.holes.partition_point(|hole| hole.start < fault.at));
        if let Some(hole) = next.filter(|hole| fault.until.is_none_or(|end| end >= hole.end)) {
            fault.until = Some(hole.start + TICK_MS);
            fault.guesses.retain(|guess| *guess != "its end");
            fault.guesses.push("its end, since the metadata log has a gap");
        }
    }
}

/// Finds the first of the stops that run into the end of the evidence, and that no start follows.
fn final_shutdown(evidence: &Evidence, story: &Story) -> Option<i64> {
    let for_good = || story.faults.iter().filter(|fault| fault.until.is_none());
    let brokers = Vec::from_iter(evidence.nodes.iter().filter(|(_, node)| node.is_broker).map(|(id, _)| *id));
    // One broker's log does not show the others.
    let is_whole = brokers.len() > 1
        || evidence.covered.is_some()
        || evidence.number("offsets.topic.replication.factor", 3) == 1;
    let are_all_gone = is_whole && brokers.iter().all(|id| for_good().any(|fault| fault.node == *id));
    let last_return = story.faults.iter().filter_map(|fault| fault.until).max();

    let mut first = None;
    for stop in for_good().rev().filter(|it| it.kinds.contains(&Kind::Restart) && Some(it.at) > last_return) {
        let is_final = match first {
            None => are_all_gone || (evidence.covered.is_some() && story.end - stop.at < LAST_STOP_MS),
            Some(next) => next - stop.at < if are_all_gone { NEXT_STOP_MS } else { LAST_STOP_MS },
        };
        if !is_final {
            break;
        }
        first = Some(stop.at);
    }

    let first = first?;
    let stops = Vec::from_iter(for_good().filter(|it| it.at >= first));
    // The stops that follow the end of the quorum leave no record.
    let has_voter = stops.iter().any(|it| evidence.nodes.get(&it.node).is_some_and(|node| node.is_voter));
    let is_of_cluster = are_all_gone || has_voter || stops.len() > 1;
    (is_of_cluster && stops.iter().any(|it| it.kinds[0] == Kind::Restart)).then_some(first)
}

impl Story {
    fn remark(&mut self, at: i64, what: &str) {
        self.remarks.push((at, format!("at {}, {what}", date_time(at))));
    }
}
