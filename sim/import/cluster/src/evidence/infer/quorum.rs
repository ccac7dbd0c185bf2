//! Finds the faults of controllers that did not end their process.
//!
//! A controller that loses the lead, or that its leader cannot reach, had a `pause` or a `partition`. It could be a
//! `kill` if nothing shows its return. A sole controller had such a fault if it writes nothing, or fences all brokers
//! at once. When a sole controller is cut off, the metadata log alone can blame the last live broker. A pause or cut of
//! a standby controller, or one while the quorum is down, is missed unless the servers' logs show it.

use trial_sorted::Sort;

use super::Kind::{ClockSkew, Kill, Partition, Pause, PowerOff, Restart};
use super::downtime::Downtime;
use super::{Finding, HEARTBEAT_MS, History, LEAD_MS, REACTION_MS, Source, Story, TICK_MS};
use crate::evidence::facts::{Event, Fact, Sign, UNDATED};

/// The time that the voters need by default to miss their leader and elect another.
const ELECTION_MS: i64 = 2_500;
/// A quicker election means that the leader resigned.
const HANDOVER_MS: i64 = 1_400;
/// The time after its fault in which a voter can still upset the quorum.
const AFTERMATH_MS: i64 = 5_000;
/// Requests to a frozen voter fail at least this often: a connection attempt takes about 10 s.
const FROZEN_RETRY_MS: i64 = 15_000;
/// A voter that is cut off logs at least this often, since its requests time out after 2 s.
const COMPLAINT_MS: i64 = 3_000;
/// Requests to such a voter fail at least this often: connection attempts back off to about 30 s.
const CUT_RETRY_MS: i64 = 40_000;

/// A time in which the quorum had no working leader.
pub(super) struct Gap {
    pub leader: i32,
    /// `None` if the leader went on in the same epoch.
    pub successor: Option<i32>,
    pub since: i64,
    pub at: i64,
    /// True if `since` is the time of the leader's last record.
    pub is_measured: bool,
}

impl Gap {
    pub fn is_long(&self) -> bool {
        self.at - self.since > 4 * ELECTION_MS
    }

    pub fn is_handover(&self) -> bool {
        self.is_measured && self.at - self.since < HANDOVER_MS
    }
}

pub(super) fn gaps(facts: &[Fact]) -> Vec<Gap> {
    let mut gaps: Vec<Gap> = Vec::new();
    let mut current = None;
    for fact in facts {
        let at = fact.at;
        let is_known = gaps.last().is_some_and(|gap| gap.at == at);
        match (&fact.event, current) {
            (Event::Resumed { since, is_new_epoch }, Some(leader)) if !is_known => gaps.push(Gap {
                leader,
                successor: is_new_epoch.then_some(leader),
                since: *since,
                at,
                is_measured: true,
            }),
            (Event::Elected { node, .. }, Some(leader)) if !is_known && *node != leader => {
                gaps.push(Gap { leader, successor: None, since: at - ELECTION_MS, at, is_measured: false })
            }
            _ => {}
        }
        if let Event::Elected { node: new, .. } = fact.event {
            current = Some(new);
            if let Some(gap) = gaps.last_mut() {
                gap.successor = Some(new);
            }
        }
    }
    gaps
}

pub(super) fn add(history: &History<'_>, story: &mut Story) {
    if history.evidence.has_zookeeper {
        return;
    }
    let voters =
        Vec::from_iter(history.evidence.nodes.iter().filter(|(_, node)| node.is_voter).map(|(id, _)| *id));

    let mut down = Downtime::of(&story.faults);
    for gap in history.gaps.iter().filter(|gap| gap.since > history.evidence.formed) {
        lost_leader(history, &voters, gap, &mut down, story);
    }
    if let [only] = voters[..] {
        unreachable_controller(history, only, story);
        down = Downtime::of(&story.faults);
    }
    for voter in &voters {
        lost_follower(history, &voters, *voter, &mut down, story);
    }

    for gap in history.gaps.iter().filter(|gap| gap.is_long() && gap.since > history.evidence.formed) {
        let is_down = |id: &&i32| down.overlaps(**id, gap.since, gap.at);
        if 2 * voters.iter().filter(is_down).count() < voters.len() {
            story.remark(
                gap.since,
                "the quorum seems to have lost its majority, so a controller's fault may be missing",
            );
        }
    }
}

fn lost_leader(history: &History<'_>, voters: &[i32], gap: &Gap, down: &mut Downtime, story: &mut Story) {
    let node = gap.leader;
    let is_down = |id: &&i32| down.overlaps(**id, gap.since - AFTERMATH_MS, gap.at + TICK_MS);
    if is_down(&&node)
        || 2 * voters.iter().filter(is_down).count() >= voters.len()
        || story.shutdown.is_some_and(|at| gap.at >= at)
    {
        return;
    }

    let follows = history.between(node, Sign::Following, gap.at - TICK_MS, UNDATED).first().copied();
    let was_there = follows.is_some_and(|fact| fact.at < gap.at + REACTION_MS) || gap.is_handover();
    let is_stall = gap.successor.is_none_or(|successor| successor == node);
    // With a majority at hand, an election is quick. Without one, a healthy leader resigns too.
    if gap.is_long() && voters.len() > 1 && (follows.is_none() || was_there) {
        return;
    }
    if (is_stall && voters.len() > 1) || (!is_stall && was_there) {
        return story
            .remark(gap.at, "the controllers held an election or stalled, but none is known to have failed");
    }

    let mut fault = Finding::new(node, &[Pause, Partition], gap.since + LEAD_MS, follows.map(|fact| fact.at));
    fault.guesses.extend((!gap.is_measured).then_some("its start"));
    if is_stall {
        // A sole voter begins a new epoch only when it starts.
        let kinds: &[_] =
            if gap.successor.is_some() { &[Kill, PowerOff, Restart] } else { &[Pause, ClockSkew] };
        fault = Finding::new(node, kinds, fault.at, Some(gap.at));
        fault.grounds.push((Source::MetadataLog, "the only controller wrote nothing"));
        down.add(&fault);
        return story.faults.push(fault);
    }

    fault.grounds.push((history.source(gap.at), "it lost the lead of the quorum"));
    fault.cite(follows, "it followed its successor only later");
    match follows {
        Some(follows) => tell_cut_from_pause(history, &mut fault, follows.at),
        None => {
            fault.kinds.extend([Kill, Restart].into_iter().take(if gap.is_measured { 1 } else { 2 }));
            fault.until = Some(gap.at + AFTERMATH_MS);
            fault.guesses.push("its end");
        }
    }
    down.add(&fault);
    story.faults.push(fault);
}

/// A process that logs timeouts throughout its fault is not frozen.
fn tell_cut_from_pause(history: &History<'_>, fault: &mut Finding, until: i64) {
    if let Some(waited) =
        history.between(fault.node, Sign::Waiting, fault.at + REACTION_MS, until - ELECTION_MS).first()
    {
        fault.kinds = vec![Partition];
        fault.cite(Some(waited), "its own requests timed out meanwhile");
    }
}

/// Blames a sole controller if all brokers fell silent together.
fn unreachable_controller(history: &History<'_>, controller: i32, story: &mut Story) {
    let brokers =
        history.evidence.nodes.iter().filter(|(id, node)| node.is_broker && **id != controller).count();
    let is_silence =
        |fault: &Finding| fault.node != controller && matches!(fault.kinds[0], Pause | Partition);
    let mut silences = Vec::from_iter(story.faults.extract_if(.., |fault| is_silence(fault)));
    silences.stable_sort_by_key(|fault| fault.at);

    let mut rest = &silences[..];
    while let [first, others @ ..] = rest {
        let (along, later) = rest.split_at(rest.partition_point(|it| it.at - first.at < 2 * HEARTBEAT_MS));
        if along.len() < brokers.max(2) {
            story.faults.push(first.clone());
            rest = others;
            continue;
        }

        rest = later;
        let until = along.iter().filter_map(|fault| fault.until).min();
        let mut fault = Finding::new(controller, &[Partition, Pause], first.at, until);
        fault.grounds.push((history.source(first.at), "it fenced all brokers at once, and none restarted"));
        fault.guesses.extend(["its start", "that the controller failed and not the brokers"]);
        story.faults.push(fault);
    }
}

/// Finds a voter that nobody fenced, by the failed requests that its leader logs.
fn lost_follower(history: &History<'_>, voters: &[i32], node: i32, down: &mut Downtime, story: &mut Story) {
    let is_headless = |at: i64| history.gaps_during(at + 1, at).iter().any(Gap::is_long);
    let is_well = |down: &Downtime, id, from: i64, until| !down.overlaps(id, from - AFTERMATH_MS, until);
    let elections = Vec::from_iter(
        history.evidence.facts.iter().filter(|fact| matches!(fact.event, Event::Elected { .. })),
    );
    let is_credible = |fact: &&Fact| {
        let election = elections[..elections.partition_point(|it| it.at <= fact.at)].last();
        fact.writer().is_some_and(|id| {
            let leads =
                election.is_some_and(|it| matches!(it.event, Event::Elected { node, .. } if node == id));
            (leads || (voters.contains(&id) && is_headless(fact.at))) && is_well(down, id, fact.at, fact.at)
        })
    };
    let Some(first_line) =
        history.between(node, Sign::Alive, 0, UNDATED).first().filter(|_| voters.len() > 1)
    else {
        return;
    };
    let missed = history.between(
        node,
        Sign::MissedByRaft,
        history.evidence.formed.max(first_line.at) + AFTERMATH_MS,
        UNDATED,
    );
    let missed = Vec::from_iter(
        missed.iter().copied().filter(is_credible).filter(|it| is_well(down, node, it.at, it.at + TICK_MS)),
    );

    // Over a longer gap, a frozen node stays silent and one that is cut off keeps complaining.
    let is_one_fault = |a: &&Fact, b: &&Fact| match (
        b.at - a.at,
        history.between(node, Sign::Alive, a.at, b.at).len() as i64,
    ) {
        (gap_ms, 0) => gap_ms < FROZEN_RETRY_MS,
        (gap_ms, lines) => gap_ms < AFTERMATH_MS.max(lines * COMPLAINT_MS).min(CUT_RETRY_MS),
    };

    for burst in missed.chunk_by(is_one_fault) {
        let [first, .., last] = burst else { continue };
        let has_timed_out = first
            .writer()
            .is_some_and(|leader| !history.between(leader, Sign::Waiting, first.at, last.at).is_empty());
        if (burst.len() < 3 && !has_timed_out)
            || last.at - first.at < ELECTION_MS
            || !is_well(down, node, first.at, last.at)
        {
            continue;
        }

        let back = history
            .between(node, Sign::Alive, last.at, UNDATED)
            .first()
            .map(|fact| fact.at.min(last.at + FROZEN_RETRY_MS));
        let waited = history.between(node, Sign::Waiting, last.at, last.at + AFTERMATH_MS).last();
        let back = waited.map(|fact| fact.at).or(back);
        let mut fault = Finding::new(node, &[Pause, Partition], first.at - ELECTION_MS, back);
        fault.cite(Some(first), "the quorum could not reach it");
        fault.guesses.push("its start");
        match back {
            Some(back) => tell_cut_from_pause(history, &mut fault, back),
            None => fault.kinds.insert(0, Kill),
        }
        if fault.kinds == [Partition] && is_headless(last.at) {
            fault.peers.extend(first.writer());
            fault.guesses.push("which of the two was cut off");
        }
        down.add(&fault);
        story.faults.push(fault);
    }
}
