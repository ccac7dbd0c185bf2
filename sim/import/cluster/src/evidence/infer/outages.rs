//! Finds the faults that one node's lives show: stops, deaths, silences and failed disks.
//!
//! - A controlled shutdown is a `restart`. It could be a `kill` if the logs then needed recovery.
//! - A new process without a shutdown is a `kill`. It could be a `power_off`, or a `restart` if the node led no
//!   partition and its log is missing. A start that fails is a `kill` too, or a longer outage.
//! - A broker that is fenced and returns as the same process had a `pause`, or a `partition` if it logs timeouts
//!   meanwhile.
//! - A failed log directory, or an exit for lack of space, is a `disk_error`, or `disk_full` if a log says so.
//! - A broker that comes back without its partitions had `file_lost`.
//!
//! If the logs lack a broker's return, its next sign of life ends the fault. If that sign comes more than ten minutes
//! later, the fault gets a length of 60 s. A gap in the metadata log ends the faults that only that log shows. The
//! fault's comment marks such an end as a guess.

use super::Kind::{DiskError, DiskFull, FileLost, Kill, Partition, Pause, PowerOff, Restart};
use super::changes::Changes;
use super::downtime::Downtime;
use super::lives::Life;
use super::{
    Finding, HEARTBEAT_MS, History, LAUNCH_MS, LEAD_MS, REACTION_MS, SETTLED_MS, Source, Story, TICK_MS,
};
use crate::evidence::facts::{Event, Fact, Sign, Stage, UNDATED};
use crate::evidence::window::CALM_MS;

/// The length of an outage of which only the end shows.
const ASSUMED_MS: i64 = 5_000;
/// A server logs the cause of a failure within this time of the failure.
const CAUSE_MS: i64 = 5_000;
/// Peers retry a dead node more often than this, so a longer calm separates two outages.
const RETRY_MS: i64 = 7_000;
/// The smallest step of time in the scenario, which puts a wipe inside its outage.
const STEP_MS: i64 = 100;

const NEW_PROCESS: &str = "a new process";
const FAILED_START: &str = "a start that failed";

struct Outages<'a> {
    history: &'a History<'a>,
    node: i32,
}

/// Adds a node's faults.
pub(super) fn add(
    history: &History<'_>,
    node: i32,
    lives: &[Life<'_>],
    changes: &Changes,
    story: &mut Story,
) {
    let outages = Outages { history, node };
    if let Some((false, fact)) = lives.first().and_then(|life| life.loaded) {
        story.remark(
            fact.at,
            &format!("node {node} recovered from a crash that is before the evidence; add its earlier log"),
        );
    }

    for (index, life) in lives.iter().enumerate() {
        let next = lives.get(index + 1);
        let back = next.and_then(Life::start);
        let repaired = life.stopping.filter(|_| life.fatal.is_none()).or(back);
        let mut last_end = 0;
        for [fenced, ended] in &life.silences {
            story.faults.extend(outages.silence(fenced, ended, last_end));
            last_end = if ended.event == fenced.event { fenced.at } else { ended.at };
        }
        story.faults.extend(life.failed_dirs.iter().map(|(dir, fact)| outages.disk(*dir, fact, repaired)));

        let out_of_space = life.fatal.filter(|fatal| {
            life.failed_dirs.is_empty()
                && (index == 0 || !life.is_starting())
                && !history.between(node, Sign::DiskFull, fatal.at - CAUSE_MS, fatal.at + CAUSE_MS).is_empty()
        });
        story.faults.extend(out_of_space.map(|fatal| outages.disk(Some(0), fatal, back)));

        if out_of_space.is_some() || (life.fatal.is_some() && !life.failed_dirs.is_empty()) {
            story.faults.extend(back.map(|back| {
                let mut start = Finding::new(node, &[Restart], back.at, Some(back.at));
                start.cite(Some(back), "a start after it had exited over its disk");
                start
            }));
        } else if life.fatal.is_some() && life.is_starting() {
            let is_repeated = index > 0 && lives[index - 1].fatal.is_some() && lives[index - 1].is_starting();
            outages.failed_start(life, next, is_repeated, story);
        } else if let Some(start) = next.and_then(|next| outages.unregistered_start(next)) {
            story.unconfirmed.push((node, start.at));
        } else if index > 0
            || !life.is_starting()
            || !history.evidence.nodes.get(&node).is_some_and(|it| it.is_broker)
            || life.stopping.is_some()
        {
            let was_idle = life.fenced.is_some_and(|fact| changes.idle_fences.contains(&(node, fact.at)));
            story.faults.extend(outages.stop(life, next).or_else(|| outages.death(life, next, was_idle)));
        }
        let killed = story.faults.last().filter(|it| it.node == node && it.kinds[0] == Kill).map(|it| it.at);
        story.faults.extend(next.and_then(|next| outages.wipe(killed, next, changes)));
    }

    let full = Downtime::of(story.faults.iter().filter(|it| it.node == node && it.kinds[0] == DiskFull));
    for burst in history.between(node, Sign::DiskFull, 0, UNDATED).chunk_by(|a, b| b.at - a.at < CALM_MS) {
        let at = burst[0].at;
        if !full.overlaps(node, at, at + CALM_MS) {
            story
                .remark(at, &format!("node {node} had no space left on a disk; disk_full would repeat that"));
        }
    }
}

impl Outages<'_> {
    /// A start that fails makes an outage longer, or is the first sign of one.
    fn failed_start(&self, life: &Life<'_>, next: Option<&Life<'_>>, is_repeated: bool, story: &mut Story) {
        let Some(start) = life.start() else { return };
        if !is_repeated {
            story.remark(
                start.at,
                &format!("node {} failed to start; its log has the reason, which the run lacks", self.node),
            );
        }
        if story.faults.last().is_none_or(|fault| fault.node != self.node)
            && start.at > self.history.evidence.formed
        {
            let mut fault = Finding::new(self.node, &[Kill], start.at, None);
            fault.guesses.push("its start");
            story.faults.push(fault);
        }

        let Some(outage) = story.faults.last_mut().filter(|fault| fault.node == self.node) else { return };
        outage.until = None;
        outage.grounds.retain(|(_, sign)| ![NEW_PROCESS, FAILED_START].contains(sign));
        outage.guesses.retain(|guess| *guess != "its end");
        outage.cite(life.fatal, FAILED_START);
        end_at_start(outage, next);
        outage.until = outage.until.map(|until| until.max(start.at));
    }

    /// Returns the start of a broker that served without a new registration, although the metadata log would have it.
    fn unregistered_start<'a>(&self, life: &Life<'a>) -> Option<&'a Fact> {
        let evidence = self.history.evidence;
        let start = life.start()?;
        let (_, serving) = life.stages.iter().find(|(stage, _)| *stage == Stage::Serving)?;
        let is_registration = |stage: &Stage| matches!(stage, Stage::BrokerRegistration(_));
        let [first, last] = [0, u64::MAX].map(|it| (self.node, Sign::Started(Stage::BrokerRegistration(it))));
        let is_lacking = evidence.is_recorded(start.at, serving.at)
            && !life.stages.iter().any(|(stage, _)| is_registration(stage))
            && self.history.signs.range(first..=last).next().is_some();
        is_lacking.then_some(start)
    }

    fn stop(&self, life: &Life<'_>, next: Option<&Life<'_>>) -> Option<Finding> {
        let stopping = life.stopping.filter(|_| life.fatal.is_none())?;
        let mut fault = Finding::new(self.node, &[Restart], stopping.at, None);
        fault.cite(Some(stopping), "a controlled shutdown");
        end_at_start(&mut fault, next);

        if let Some((false, fact)) = next.and_then(|next| next.loaded).filter(|_| life.failed_dirs.is_empty())
        {
            fault.kinds.push(Kill);
            fault.cite(Some(fact), "logs to recover, so the shutdown was cut short");
        }
        Some(fault)
    }

    fn death(&self, life: &Life<'_>, next: Option<&Life<'_>>, was_idle: bool) -> Option<Finding> {
        let back = next.and_then(Life::start);
        let noticed = [life.fatal, life.fenced, back].into_iter().flatten().map(|fact| fact.at).min()?;
        let born = life.unfenced.or(life.start()).map_or(0, |fact| fact.at);

        let launch = next.and_then(|next| next.stages.first()).filter(|(stage, _)| *stage == Stage::Process);
        let last_line =
            launch.and_then(|_| self.history.between(self.node, Sign::Alive, born, noticed - LEAD_MS).last());
        let alive = last_line.map_or(born, |fact| fact.at);

        let (at, is_measured) = match (life.fatal, life.fenced, next.and_then(|next| next.stages.first())) {
            (Some(fatal), ..) => (fatal.at, true),
            // The controller refuses a new process until the old session is over.
            (_, Some(fact), _) | (_, _, Some(&(Stage::BrokerRegistration(_), fact))) => {
                self.onset(fact.at, alive, noticed)
            }
            _ => self.unfenced_onset(born, noticed),
        };
        let mut fault = Finding::new(self.node, &[Kill, PowerOff], at.min(noticed - LEAD_MS).max(born), None);
        fault.guesses.extend((!is_measured).then_some("its start"));
        fault.cite(life.fatal, "a fatal error");
        let is_standing = life.fenced.is_some_and(|fact| fact.is_standing);
        fault.cite(
            life.fenced,
            if is_standing { "fenced in a snapshot" } else { "fenced without a shutdown" },
        );
        end_at_start(&mut fault, next);

        let waited = life.fenced.filter(|fenced| fenced.at == noticed).and_then(|fenced| self.waited(fenced));
        let has_server_log = next.is_some_and(|next| {
            next.stages.iter().any(|(stage, _)| matches!(stage, Stage::Process | Stage::Serving))
        });
        let is_logged = has_server_log && self.history.has_own_log(self.node, noticed - LEAD_MS);
        let gaps = self.history.gaps_ending(at - TICK_MS, noticed - REACTION_MS - 1);
        let has_resigned = gaps.iter().any(|gap| gap.leader == self.node && gap.is_handover());
        match next.and_then(|next| next.loaded) {
            Some((true, fact)) => {
                fault.kinds = vec![Restart];
                fault.cite(Some(fact), "a clean shutdown file");
            }
            Some((false, fact)) => fault.cite(Some(fact), "logs to recover"),
            None if back.is_none() && waited.is_some() => fault.kinds = vec![Partition],
            None if life.fatal.is_some() => {}
            None if back.is_none()
                && !self.history.between(self.node, Sign::Expired, noticed, UNDATED).is_empty() =>
            {
                fault.kinds = vec![Pause, Partition]
            }
            None if has_resigned && !is_logged => {
                fault.kinds = vec![Restart, Kill];
                fault.grounds.push((Source::MetadataLog, "the lead of the quorum was handed over"));
            }
            None => {
                // Only a broker that leads a partition leaves a record of its shutdown.
                let may_be_clean = was_idle || is_standing || life.fenced.is_none();
                fault.kinds.extend((may_be_clean && !is_logged).then_some(Restart));
                fault.kinds.extend([Pause, Partition].into_iter().filter(|_| back.is_none()));
            }
        }
        fault.cite(waited, "its own requests timed out");
        Some(fault)
    }

    /// The silence began after `last_end`, even if the logs lack the unfencing that ended the one before.
    fn silence(&self, fenced: &Fact, ended: &Fact, last_end: i64) -> Option<Finding> {
        let history = self.history;
        let lasted = ended.at - fenced.at;
        let recent = history.gaps_ending(fenced.at - history.session_ms - HEARTBEAT_MS, fenced.at);
        // A controller that wakes up fences brokers that are well, and a new one those that still wait for the old.
        let is_misjudged =
            recent.iter().filter(|gap| gap.leader != self.node).any(|gap| match gap.successor {
                None => (0..HEARTBEAT_MS).contains(&(fenced.at - gap.at)) && lasted < history.session_ms,
                Some(_) => {
                    (0..HEARTBEAT_MS).contains(&(fenced.at - gap.at - history.session_ms))
                        && lasted < REACTION_MS
                }
            });
        // A snapshot also has a broker as fenced while it starts.
        if is_misjudged || (fenced.is_standing && lasted < SETTLED_MS) {
            return None;
        }

        let alive =
            history.between(self.node, Sign::Unfenced, 0, fenced.at - 1).last().map_or(0, |fact| fact.at);
        let (at, is_measured) = self.onset(fenced.at, alive.max(last_end), fenced.at);
        let mut fault = Finding::new(self.node, &[Pause, Partition], at, Some(ended.at));
        fault.guesses.extend((!is_measured).then_some("its start"));
        if ended.event != Event::Node(self.node, Sign::Unfenced)
            && !history.evidence.is_recorded(fenced.at, ended.at)
        {
            fault.cite(Some(fenced), "fenced");
            fault.kinds.extend((!history.has_own_log(self.node, fenced.at)).then_some(Kill));
            end_in_gap(&mut fault, ended);
        } else if history.evidence.has_zookeeper {
            fault.cite(Some(fenced), "its session with ZooKeeper ended, then it was back");
            let has_expired = !history.between(self.node, Sign::Expired, fenced.at, ended.at).is_empty();
            fault.kinds.extend((!has_expired && !history.has_own_log(self.node, fenced.at)).then_some(Kill));
        } else {
            fault.cite(Some(fenced), "fenced, then back without a new process");
        }

        if let Some(waited) = self.waited(fenced) {
            fault.kinds = vec![Partition];
            fault.cite(Some(waited), "its own requests timed out meanwhile");
            fault.guesses.push("that it was cut off from more than the controller");
        }
        Some(fault)
    }

    fn disk(&self, dir: Option<usize>, failed: &Fact, repaired: Option<&Fact>) -> Finding {
        let full = self.history.between(self.node, Sign::DiskFull, 0, failed.at + CAUSE_MS).last().copied();
        let healed = self.history.between(
            self.node,
            Sign::Started(Stage::Process),
            full.map_or(0, |it| it.at + 1),
            failed.at,
        );
        let full = full.filter(|_| healed.is_empty());

        let kinds: &[_] = if full.is_some() { &[DiskFull] } else { &[DiskError, DiskFull] };
        let until = repaired.map(|fact| (fact.at - LEAD_MS).max(failed.at));
        let mut fault = Finding { dir, ..Finding::new(self.node, kinds, failed.at - LEAD_MS, until) };
        let is_fatal = failed.event == Event::Node(self.node, Sign::Fatal);
        fault.cite(Some(failed), if is_fatal { "a fatal error" } else { "a log directory failed" });
        fault.cite(full, "no space left");
        fault.guesses.extend(until.map(|_| "its end"));
        fault
    }

    /// Finds a broker that held replicas, and came back with none.
    fn wipe(&self, killed: Option<i64>, next: &Life<'_>, changes: &Changes) -> Option<Finding> {
        let back = next.start()?.at;
        let empty = self.history.between(self.node, Sign::Empty, back, next.unfenced?.at).first()?;
        if !changes.emptied.contains(&(self.node, empty.at)) {
            return None;
        }

        let at = killed.map_or(back - STEP_MS, |at| at + STEP_MS);
        let mut fault = Finding::new(self.node, &[FileLost], at, Some(at));
        fault.guesses.push("its time");
        fault.cite(Some(empty), "it came back without its partitions");
        Some(fault)
    }

    /// Returns a line that shows the process awake while its session ran out.
    fn waited(&self, fenced: &Fact) -> Option<&Fact> {
        let from = fenced.at - self.history.session_ms + HEARTBEAT_MS;
        self.history.between(self.node, Sign::Waiting, from, fenced.at - HEARTBEAT_MS).first().copied()
    }

    /// Works out when a broker fell silent whose session was over at `expired`. True if a fact shows that time.
    fn onset(&self, expired: i64, alive: i64, noticed: i64) -> (i64, bool) {
        let history = self.history;
        let last_heard = expired - history.session_ms;
        // A new controller starts all sessions again.
        let mut elections = Vec::new();
        let mut reach = last_heard;
        for gap in history.gaps_ending(0, expired).iter().rev() {
            if gap.at <= (reach - HEARTBEAT_MS).max(alive) {
                break;
            }
            elections.push(gap);
            reach = gap.since - history.session_ms;
        }
        let election = elections.iter().find(|gap| gap.leader == self.node).or(elections.first());

        let is_voter = history.evidence.nodes.get(&self.node).is_some_and(|node| node.is_voter);
        let (earliest, likeliest) = match election {
            Some(gap) if gap.leader == self.node && gap.is_measured && alive < gap.since + REACTION_MS => {
                return (gap.since + LEAD_MS, true);
            }
            // It was missing while there was no controller, so it probably went with the quorum.
            Some(gap)
                if gap.is_measured && (noticed < gap.at + REACTION_MS || (is_voter && gap.is_long())) =>
            {
                (gap.since - history.session_ms, gap.since.max(alive))
            }
            Some(gap) if gap.leader == self.node => (gap.since - HEARTBEAT_MS, gap.since),
            Some(gap) => (gap.since - history.session_ms, last_heard),
            None => (last_heard - HEARTBEAT_MS, last_heard + HEARTBEAT_MS / 4),
        };

        let returned = history
            .between(self.node, Sign::Unfenced, 0, noticed - 1)
            .last()
            .map_or(0, |fact| fact.at + REACTION_MS)
            .max(alive);
        let missed = history.between(
            self.node,
            Sign::Missed,
            earliest.max(returned),
            (likeliest + HEARTBEAT_MS).min(noticed),
        );
        let is_reset = |fact: &&&Fact| {
            fact.writer().is_some_and(|peer| {
                history.between(peer, Sign::Waiting, fact.at - REACTION_MS, fact.at).is_empty()
            })
        };
        let Some(reset) = missed.iter().find(is_reset) else {
            return (likeliest.max(returned).min(noticed - TICK_MS), false);
        };

        // Without a controller, the session can have run out much later than it would have.
        let earlier = history.between(self.node, Sign::Missed, returned, reset.at);
        let burst = earlier
            .chunk_by(|a, b| b.at - a.at <= HEARTBEAT_MS)
            .next_back()
            .and_then(|burst| burst.iter().find(is_reset));
        (burst.unwrap_or(reset).at, true)
    }

    /// The same for a node that nobody fenced, such as a controller.
    fn unfenced_onset(&self, born: i64, back: i64) -> (i64, bool) {
        let history = self.history;
        let alive =
            history.between(self.node, Sign::Alive, born, back - LEAD_MS).last().map_or(born, |fact| fact.at);
        let deposed = history
            .gaps_during(alive - REACTION_MS, back)
            .iter()
            .rfind(|gap| gap.leader == self.node && (alive - REACTION_MS..back).contains(&gap.since));
        if let Some(gap) = deposed.filter(|gap| gap.is_measured) {
            return (gap.since + LEAD_MS, true);
        }

        let missed = history.between(self.node, Sign::Missed, alive, back);
        let burst =
            missed.chunk_by(|a, b| b.at - a.at < RETRY_MS).next_back().and_then(|burst| burst.first());
        let is_broker = history.evidence.nodes.get(&self.node).is_some_and(|node| node.is_broker);
        let longest = if is_broker && history.is_recorded(back) { 2 * history.session_ms } else { UNDATED };
        match (burst.filter(|fact| back - fact.at < longest && fact.at > born + LAUNCH_MS), deposed) {
            (Some(fact), _) if deposed.is_none_or(|gap| fact.at < gap.at) => (fact.at, true),
            (_, Some(gap)) => (gap.since, false),
            _ => {
                let headless = history
                    .gaps_during(back - REACTION_MS, back)
                    .iter()
                    .find(|gap| gap.is_measured && (gap.since..gap.at + REACTION_MS).contains(&back));
                (headless.map_or(back - ASSUMED_MS, |gap| gap.since).max(alive), false)
            }
        }
    }
}

fn end_at_start(fault: &mut Finding, next: Option<&Life<'_>>) {
    if let Some(sign) = next.and_then(|life| life.surfaced) {
        return end_in_gap(fault, sign);
    }
    let Some((stage, start)) = next.and_then(|life| life.stages.first()) else { return };
    fault.until = Some(start.at);
    fault.cite(Some(start), NEW_PROCESS);
    // A broker can register minutes after its start.
    fault.guesses.extend(matches!(stage, Stage::BrokerRegistration(_) | Stage::Serving).then_some("its end"));
}

/// Ends a fault whose end the evidence lacks. A sign that comes much later says nothing about its length.
fn end_in_gap(fault: &mut Finding, sign: &Fact) {
    fault.until = Some(if sign.at - fault.at < CALM_MS { sign.at } else { fault.at + SETTLED_MS });
    fault.cite(Some(sign), "a later sign of life");
    fault.guesses.push("its end, since the logs lack its return");
}
