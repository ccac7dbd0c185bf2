//! Aims at timers: for each timeout, lock and retention of a design, a fault lasts just longer.
//!
//! They come from the tables of settings that clients, services and brokers read, defaults included. A name says whose
//! absence a timer measures, so a new setting is attacked without a rule of its own.
//!
//! - For a timer of consumers, groups, transactions or services, one instance of each reader pauses.
//! - For a timer of producers, and for `producer.id.expiration.ms`, writers are cut off just after a Produce has
//!   succeeded.
//! - For a retention or another expiration, the topic's readers are down while its writers go on. The outage is placed
//!   so that the brokers' next check falls into it.
//! - For a timer of brokers, the servers that may fail are cut off.
//!
//! The run beyond `delete.retention.ms` deletes keys itself, unless `tombstone_percent = 0`. A simulated hour takes
//! about a second, because producers pause in the middle of a long fault. `retention.bytes` counts as the time in which
//! your producers write as much, up to 50,000 records. The outage of 86 s and the 62 s without followers do not depend
//! on `longest_outage`.
//!
//! Two bounds would only measure the length that Trial chose. So `expect.failed_max` is not judged while clients
//! outlast a timer or a leader is alone, and the time to recover is not judged after a backlog.

use trial_explain::setting_tables::{millis, of_brokers, of_workload};
use trial_faults::{Fault, Links, Point};
use trial_node::Span;
use trial_scenarios::Scenario;
use trial_service_api::{Actor, ReadSetting, ScenarioView};
use trial_sorted::{Sort, SortedSet};
use trial_text::format::listed;
use trial_wire::ApiKey;
use trial_workloads::Workload;

use super::clients::{Clients, reads};
use super::copies::{Copies, Turn};
use super::deletions::Deletions;
use super::features::{Feature, Haste};
use super::load::{Inflow, Lull, workloads};
use super::{Aim, AimedAt, REBOOT, VICTIMS_MAX};

/// The parts of a name that make a setting a timer that can run out.
const TIMER_WORDS: [&str; 7] =
    ["timeout", "retention", "expiration", "lock.duration", "max.poll.interval", "max.block", "lag.time"];
/// The parts of a name that make it a limit on another timer, or the pace of a chore.
const OTHER_WORDS: [&str; 6] =
    [".min.", ".max.session", ".max.record", "max.timeout", "check.interval", "setup"];
/// Timers that brokers look at only now and then, each with the config that says how often.
const CHECKS: [(&str, &str); 5] = [
    ("retention.ms", "log.retention.check.interval.ms"),
    ("retention.bytes", "log.retention.check.interval.ms"),
    ("offsets.retention.minutes", "offsets.retention.check.interval.ms"),
    ("producer.id.expiration.ms", "producer.id.expiration.check.interval.ms"),
    ("transactional.id.expiration.ms", "transaction.remove.expired.transaction.cleanup.interval.ms"),
];
/// The longest wait for such a check. A timer whose check comes later is listed as too long.
const CHECK_MAX: Span = Span::from_secs(6 * 3_600);
/// The time for which a fault goes on after such a check is due. Brokers begin to count when they have started.
const CHECKED: Span = Span::from_secs(8);
/// Random faults outlast a shorter timer.
const SHORT: Span = Span::from_secs(5);
/// The load at the start of a long fault.
const LEAD: Span = Span::from_secs(3);
/// The time by which a fault outlasts its timer.
const MARGIN: Span = Span::from_secs(5);
/// Timers share a fault if the longest is at most this much of the shortest, in percent.
const NEAR_PERCENT: u64 = 135;
/// The most records that are sent to fill a backlog or a partition.
const RECORDS_MAX: u64 = 50_000;

/// A setting that ends something once someone has been away for too long.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Timer {
    absence: Absence,
    /// The time after which it runs out.
    pub length: Span,
    /// The setting.
    pub name: String,
    /// The time between two looks at it, if it is not watched.
    check: Option<Span>,
    /// The declared topic whose retention it is.
    topic: Option<String>,
}

/// The faults that can make a timer run out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Absence {
    /// Every reader is down.
    Readers,
    /// One instance of each reader stands still, and wakes up as a zombie.
    Instance,
    /// Writers hear nothing after a write that has succeeded.
    Answers,
    /// Servers are cut off from everyone.
    Servers,
}

/// Lists the timers of a design, each once.
fn of(scenario: &Scenario) -> SortedSet<Timer> {
    let mut timers = SortedSet::new();
    for cluster in scenario.each_cluster() {
        let of_services = cluster.services.iter().flat_map(|it| it.deployment.settings(cluster));
        let of_workloads = (0..cluster.workloads.len()).flat_map(|index| of_workload(cluster, index));
        for table in of_workloads.chain(of_services) {
            let is_producer = table.settings.iter().any(|it| it.name == "acks");
            let usual = if is_producer { Absence::Answers } else { Absence::Instance };
            timers.extend(table.settings.iter().filter_map(|it| Timer::of(cluster, it, usual)));
        }

        // A topic's value has the last word on the brokers' `log.*`.
        let own = of_brokers(cluster).settings.into_iter().filter(|it| is_in_use(cluster, &it.name));
        timers.extend(own.filter_map(|it| Timer::of(cluster, &it, Absence::Servers)));
        timers.extend(of_topics(cluster));
        timers.extend(cluster.topics.iter().filter_map(|topic| time_to_fill(cluster, &topic.get_ref().name)));
    }
    timers
}

/// Lists the timers that no fault of the scenario's longest outage makes run out, the shortest first.
pub fn too_long(scenario: &Scenario) -> Vec<Timer> {
    let mut timers = Vec::from_iter(of(scenario).into_iter().filter(|it| !it.is_in_reach(scenario)));
    timers.stable_sort_by_key(|it| it.length);

    let mut seen = SortedSet::new();
    timers.retain(|timer| seen.insert(timer.name.clone()));
    timers
}

/// Returns false for a broker's timer that belongs to something that the design does not use.
fn is_in_use(cluster: &Scenario, name: &str) -> bool {
    let has = |word: &str| name.contains(word);
    match name {
        _ if name.starts_with("log.") || name.starts_with("metadata.") => false,
        _ if has("share") => workloads(cluster).any(|it| it.worker().is_some()),
        _ if has("transaction") => cluster.actors().iter().any(|it| it.commit == Some(ApiKey::EndTxn)),
        _ if has("remote") || has("rsm.") => Feature::of(cluster).contains(&Feature::Tiering),
        _ if has("offsets") || has("group") => cluster.actors().iter().any(reads),
        _ => true,
    }
}

/// Lists the retentions of the declared topics, and of those that are made during the run.
fn of_topics(cluster: &Scenario) -> Vec<Timer> {
    let declared = cluster.topics.iter().map(|topic| Some(topic.get_ref().name.as_str()));
    let made = (cluster.topics.is_empty() || !cluster.services.is_empty()).then_some(None);

    let mut timers = Vec::new();
    for declared in declared.chain(made) {
        let topic = declared.unwrap_or("undeclared");
        let names = [
            deletes(cluster, topic).then_some("retention.ms"),
            Feature::Compaction.is_on(cluster, topic).then_some("delete.retention.ms"),
        ];
        for name in names.into_iter().flatten() {
            let values = cluster.topic_values(topic, name).into_iter();
            let own = values
                .filter_map(|value| Timer::of(cluster, &ReadSetting::new(name, &value), Absence::Readers));
            timers.extend(own.map(|timer| Timer { topic: declared.map(str::to_owned), ..timer }));
        }
    }
    timers
}

fn deletes(cluster: &Scenario, topic: &str) -> bool {
    cluster
        .topic_values(topic, "cleanup.policy")
        .iter()
        .any(|policy| policy.to_lowercase().contains("delete"))
}

/// Turns a topic's `retention.bytes` into the time in which its producers write as much.
fn time_to_fill(cluster: &Scenario, topic: &str) -> Option<Timer> {
    let limit: u64 =
        cluster.topic_values(topic, "retention.bytes").iter().filter_map(|it| it.parse().ok()).min()?;
    let partitions = cluster.topics.iter().find(|it| it.get_ref().name == topic)?.get_ref().partitions;
    let length = Inflow::of(cluster, &[topic]).time_for_bytes(limit.saturating_mul(partitions.into()))?;

    let timer = Timer::new(cluster, "retention.bytes", length, Absence::Readers);
    deletes(cluster, topic).then(|| Timer { topic: Some(topic.to_owned()), ..timer })
}

impl Timer {
    /// Returns `None` if the setting is no timer. `usual` is the absence that most timers of its owner measure.
    fn of(
        cluster: &Scenario,
        ReadSetting { name, value, .. }: &ReadSetting,
        usual: Absence,
    ) -> Option<Timer> {
        let has = |words: &[&str]| words.iter().any(|word| name.contains(word));
        if !has(&TIMER_WORDS) || has(&OTHER_WORDS) {
            return None;
        }
        // The largest numbers stand for no limit.
        let ms =
            millis(name, value).filter(|ms| *ms != u64::from(i32::MAX.unsigned_abs()) && *ms < 1 << 42)?;

        let absence = match usual {
            _ if has(&["producer.id"]) => Absence::Answers,
            _ if has(&["retention", "expiration"]) => Absence::Readers,
            _ if has(&["transaction", "group."]) => Absence::Instance,
            usual => usual,
        };
        let timer = Timer::new(cluster, name, Span::from_millis(ms), absence);
        (timer.length >= SHORT || absence == Absence::Readers).then_some(timer)
    }

    fn new(cluster: &Scenario, name: &str, length: Span, absence: Absence) -> Timer {
        let check = CHECKS.iter().find(|(timer, _)| *timer == name);
        let check =
            check.map(|(_, interval)| Span::from_millis(cluster.limit(interval).min(u32::MAX.into())));
        Timer { absence, length, name: name.to_owned(), check, topic: None }
    }

    fn is_in_reach(&self, scenario: &Scenario) -> bool {
        let affordable = Inflow::of(scenario, &[]).time_for_records(RECORDS_MAX);
        let is_checked = self.check.is_none_or(|check| check <= CHECK_MAX);
        is_checked
            && self.length < scenario.longest_outage()
            && (!self.needs_load() || Some(self.length) <= affordable)
    }

    /// Returns true if it runs out by the records that arrive, and not by time alone.
    fn needs_load(&self) -> bool {
        self.name == "retention.bytes"
    }

    fn is_of_tombstones(&self) -> bool {
        self.name == "delete.retention.ms"
    }

    /// Returns true if one fault serves this timer and a `longer` one.
    fn shares_fault_with(&self, longer: &Timer) -> bool {
        let is_plain = |timer: &Timer| timer.check.is_none() && timer.absence != Absence::Readers;
        let is_alike =
            (is_plain(self) && is_plain(longer)) || (self.name == longer.name && self.check == longer.check);
        is_alike && self.absence == longer.absence && longer.length.0 / NEAR_PERCENT <= self.length.0 / 100
    }

    /// Returns the start and the length of a fault that outlasts it.
    fn outlasting(&self, clients: &Clients<'_>) -> (Span, Span) {
        let scenario = clients.scenario;
        let lasts = match self.name.as_str() {
            // Partitions fill unevenly, and only whole segments go.
            "retention.bytes" => self.length.times(2) + CHECKED + MARGIN,
            "transaction.timeout.ms" => {
                let check = scenario.limit("transaction.abort.timed.out.transaction.cleanup.interval.ms");
                self.length + Span::from_millis(check).min(CHECK_MAX) + MARGIN
            }
            // A group is empty only once its members' sessions have ended.
            "offsets.retention.minutes" => self.length + longest_session(scenario) + CHECKED + MARGIN,
            // The last record of a segment must expire, and the scenario's own load does not pause.
            _ if self.absence == Absence::Readers => {
                let loaded = scenario.duration.max(clients.from + LEAD) - clients.from;
                let cleaning = if self.is_of_tombstones() { Deletions::CLEANING.times(2) } else { CHECKED };
                self.length + loaded + cleaning + MARGIN
            }
            _ => self.length + self.check.map_or(Span::ZERO, |_| CHECKED) + MARGIN,
        };

        // The fault is put off so that it ends just after a check.
        let Some(check) = self.check else { return (clients.from, lasts) };
        let checked = check.times((clients.from + lasts - CHECKED).0.div_ceil(check.0));
        (checked + CHECKED - lasts, lasts)
    }
}

fn longest_session(scenario: &Scenario) -> Span {
    let sessions = of(scenario).into_iter().filter(|it| it.name.ends_with("session.timeout.ms"));
    sessions.map(|it| it.length).max().unwrap_or_default()
}

/// Lists a run for each length of timers that the same fault outlasts, and one for the work on a backlog.
pub(super) fn aims(clients: &Clients<'_>, copies: &Copies<'_>) -> Vec<Option<Aim>> {
    let mut groups: Vec<Vec<Timer>> = Vec::new();
    for timer in of(clients.scenario).into_iter().filter(|it| it.is_in_reach(clients.scenario)) {
        match groups.iter_mut().find(|group| group[0].shares_fault_with(&timer)) {
            Some(group) => group.push(timer),
            None => groups.push(vec![timer]),
        }
    }
    groups.iter().map(|group| outlast(group, clients, copies)).chain([backlog(clients)]).collect()
}

fn outlast(timers: &[Timer], clients: &Clients<'_>, copies: &Copies<'_>) -> Option<Aim> {
    let longest = timers.iter().max_by_key(|it| it.outlasting(clients).1)?;
    let (from, lasts) = longest.outlasting(clients);
    let late = clients.starting_at(from);
    let cut_off = |on| Fault::Partition(Links::Around(on));

    let (what, at, faults) = match longest.absence {
        Absence::Readers => {
            let at = if longest.needs_load() { AimedAt::Backlog } else { AimedAt::ClientTimers };
            let spared = spared_by(timers, clients);
            let is_chosen = |actor: &Actor| reads(actor) && !actor.hosts.iter().any(|it| spared.contains(it));

            // A reader without offsets forgets its keys when it dies, so only standing still can make it keep one.
            let pauses = |actor: &Actor| longest.is_of_tombstones() && actor.commit.is_none();
            let faults = [
                late.strike(&|it| is_chosen(it) && !pauses(it), usize::MAX, None, &Fault::Kill, Some(lasts)),
                late.strike(&|it| is_chosen(it) && pauses(it), usize::MAX, None, &Fault::Pause, Some(lasts)),
            ];
            ("readers down".to_owned(), at, faults.concat())
        }
        Absence::Instance => {
            let pauses = late.strike(&reads, 1, None, &Fault::Pause, Some(lasts));
            ("one instance of each reader paused".to_owned(), AimedAt::ClientTimers, pauses)
        }
        Absence::Answers => {
            let (writes, request) = (|actor: &Actor| actor.writes, Some((Point::After, ApiKey::Produce)));
            let cuts = late.strike(&writes, VICTIMS_MAX, request, &cut_off, Some(lasts));
            ("writers cut off after a Produce".to_owned(), AimedAt::ClientTimers, cuts)
        }
        Absence::Servers => {
            let Turn { names, faults, .. } =
                copies.outages(&cut_off, copies.settled(), lasts).into_iter().next()?;
            (format!("{names} cut off"), AimedAt::ServerTimers, faults)
        }
    };

    let first = faults.iter().map(|fault| fault.at).min()?;
    let start = faults.iter().map(|fault| fault.at).max()?;
    let names = Vec::from_iter(SortedSet::from_iter(timers.iter().map(|it| it.name.clone())));
    let name = format!("{what} for {}, beyond {}", lasts.in_words(), listed(&names, 2));
    let mut aim = Aim::new(name, at, faults, lasts)?;

    // One lull lasts until the fault, and another through it. Only writes can show that a cluster does without its servers.
    aim.lulls.push(Lull { from: Span::ZERO, to: from.max(LEAD) - LEAD });
    if longest.is_of_tombstones() {
        let topics = timers.iter().filter_map(|it| it.topic.clone()).collect();
        let deletions = Deletions::new(topics, first, clients.scenario.duration.max(start + LEAD));
        aim.lulls.push(deletions.lull(first + lasts));
        aim.deletions = Some(deletions);
    } else if at == AimedAt::ClientTimers {
        aim.lulls.push(Lull { from: start + LEAD, to: start + lasts });
    }
    aim.haste = match longest.name.as_str() {
        "retention.bytes" => Some(Haste::default()),
        "delete.retention.ms" => Some(Haste::COMPACTING),
        _ => None,
    };

    // No retention is this short by default, and a session is the timer that most zombies outlast.
    let is_session = names.iter().any(|it| it == "session.timeout.ms");
    aim.is_routine = longest.absence != Absence::Readers && !is_session;
    Some(aim)
}

/// Lists the hosts that must go on while the readers of some topics are down, since they may write those topics.
fn spared_by(timers: &[Timer], clients: &Clients<'_>) -> Vec<String> {
    let Some(topics) = timers.iter().map(|it| it.topic.as_deref()).collect::<Option<Vec<_>>>() else {
        return Vec::new();
    };
    let hosted = clients.scenario.each_cluster().flat_map(ScenarioView::hosted_workloads);
    let (readers, others): (Vec<_>, Vec<_>) =
        hosted.partition(|(workload, _)| inputs(workload).iter().any(|it| topics.contains(it)));

    // Only a service itself knows what it reads, so all of them count as readers if no workload is one.
    let hosts =
        |all: Vec<(&Workload, Vec<String>)>| Vec::from_iter(all.into_iter().flat_map(|(_, hosts)| hosts));
    let readers = hosts(readers);
    if readers.is_empty() {
        return hosts(others);
    }
    clients.actors.iter().flat_map(|it| &it.hosts).filter(|host| !readers.contains(host)).cloned().collect()
}

/// Lists the topics that a workload reads.
pub(super) fn inputs(workload: &Workload) -> Vec<&str> {
    match workload.pipeline() {
        Some(pipeline) => vec![pipeline.from],
        None if workload.is_enabled() && workload.producer().is_none() => workload.topics(),
        None => Vec::new(),
    }
}

/// Keeps the readers down until each has a full poll waiting, which may take it longer than a timeout or a lock allows.
fn backlog(clients: &Clients<'_>) -> Option<Aim> {
    let scenario = clients.scenario;
    let mut lasts = REBOOT;
    let mut is_slow = false;
    for cluster in scenario.each_cluster() {
        for (index, workload) in cluster.workloads.iter().map(|it| it.get_ref()).enumerate() {
            let settings = of_workload(cluster, index).into_iter().flat_map(|table| table.settings);
            let polls = settings
                .filter(|it| it.name == "max.poll.records")
                .filter_map(|it| it.value.parse::<u64>().ok());
            let Some(poll) = polls.max() else { continue };

            // Members get unequal shares.
            let records = poll.saturating_mul(u64::from(workload.clients()) + 1).min(RECORDS_MAX);
            let topics = inputs(workload);
            lasts = lasts.max(Inflow::of(scenario, &topics).time_for_records(records).unwrap_or_default());
            is_slow |= workload.processing_time().longest() > Span::ZERO;
        }
    }

    let affordable = Inflow::of(scenario, &[]).time_for_records(RECORDS_MAX)?;
    let lasts = lasts.min(affordable).min(scenario.longest_outage());
    let kills = clients.strike(&reads, usize::MAX, None, &Fault::Kill, Some(lasts));
    let name = format!("all readers down for {}, and then a backlog", lasts.in_words());
    Some(Aim { is_routine: !is_slow, ..Aim::new(name, AimedAt::Backlog, kills, lasts)? })
}
