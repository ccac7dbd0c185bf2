//! The known errors of the logs, and the symptoms that follow from them.
//!
//! A complaint tells of harm to a client, and becomes a bound. Any other error is a setback. Beside faults a setback
//! is only counted, since whether a client meets it in a run depends on timing.
//!
//! - `failed-sends` means that a send expires, is too large, finds no metadata or no room in the buffer, or is refused
//!   after its retries. `expelled` means that a consumer's session times out, that it loses its partitions, or that it
//!   cannot commit because it is no longer a member. These two and `poll-timeout` get a bound of 0 s.
//! - `refused-writes` is `NOT_ENOUGH_REPLICAS` that may be retried. Its length is the longest time for which it repeats
//!   within 10 s. Its bound is half of that, and at least 5 s.
//! - An error that every failover has, such as `NOT_LEADER_OR_FOLLOWER`, is a symptom only if the evidence shows
//!   nothing else. One that healthy clients log too, such as a rebalance, must also come four times from one client or
//!   group.
//! - Any other error is a symptom if the evidence shows no fault. With `INVALID_SESSION_TIMEOUT` or
//!   `INVALID_TRANSACTION_TIMEOUT`, the scenario may have a timeout that its brokers refuse.
//!
//! Beside an incident in the servers' evidence, an error counts from 10 s before it to five minutes after it, or if its
//! line has no date. A time without a zone is taken to be on the servers' clock. Without such an incident every error
//! counts, whatever `--from` and `--until` say.

use trial_import_logs::names::Entry;
use trial_import_logs::table::{Match, TABLE};
use trial_import_logs::tally::Tally;
use trial_node::Span;
use trial_run_record::{IncidentSymptom, SymptomKind};
use trial_sorted::{SortedMap, SortedSet};

use super::read::stamp::Stamp;
use super::symptoms::Symptoms;
use super::unplaced::Unplaced;
use super::window::Window;
use crate::description::{Description, Topic};
use crate::write::Outline;

/// Errors that follow each other within this time belong to one outage.
const PAUSE_MS: i64 = 10_000;
/// A client reports harm up to librdkafka's default `message.timeout.ms` after its cause.
const DELAY_MS: i64 = 300_000;
const STREAKS_MAX: usize = 100_000;
/// The length of a run that lacks faults. It leaves room for one that outlasts the default `delivery.timeout.ms`.
const ROOM: Span = Span::from_secs(180);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Complaint {
    pub kind: SymptomKind,
    /// Kafka's name of a producer's error, or words for a consumer's.
    pub name: &'static str,
    pub topic: Option<String>,
    pub group: Option<String>,
}

/// A complaint that is repeated without a pause.
#[derive(Clone)]
struct Streak {
    first: Option<Stamp>,
    length_ms: i64,
    times: u64,
}

#[derive(Clone, Default)]
pub(super) struct Complaints {
    streaks: SortedMap<Complaint, Vec<Streak>>,
    kept: usize,
    setbacks: Tally,
    /// The names under which the entries of each setback are among the unplaced errors.
    counted: SortedMap<usize, Unplaced>,
    pub has_librdkafka: bool,
}

impl Complaints {
    /// Returns false if there is no room for it.
    pub fn add(&mut self, complaint: Complaint, stamp: Option<Stamp>) -> bool {
        if self.kept == STREAKS_MAX {
            return false;
        }

        let streaks = self.streaks.entry(complaint).or_default();
        let at = |stamp: Option<Stamp>| stamp.map_or(0, |it| it.at);
        match streaks.last_mut().map(|last| (at(stamp) - at(last.first), last)) {
            Some((ms, last)) if (0..=last.length_ms + PAUSE_MS).contains(&ms) => {
                last.length_ms = last.length_ms.max(ms);
                last.times += 1;
            }
            _ => {
                streaks.push(Streak { first: stamp, length_ms: 0, times: 1 });
                self.kept += 1;
            }
        }
        true
    }

    /// Returns false as long as the error is routine.
    pub fn add_setback(&mut self, found: Match, entry: Entry<'_>, counted_as: Option<&str>) -> bool {
        if let Some(name) = counted_as {
            self.counted.entry(found.error).or_default().add(name, 1);
        }
        self.setbacks.add(found, entry, false).is_trouble
    }

    /// Leaves the complaints at other times than the incident's to `unplaced`.
    pub fn keep_within(&mut self, window: Window, zone: Option<i64>, unplaced: &mut Unplaced) {
        let is_outside = |streak: &mut Streak| {
            let from = streak.first.map(|it| it.at + zone.filter(|_| it.has_zone).unwrap_or(0));
            from.is_some_and(|from| {
                from > window.until + DELAY_MS || from + streak.length_ms < window.from - PAUSE_MS
            })
        };
        for (complaint, streaks) in self.streaks.iter_mut() {
            for streak in streaks.extract_if(.., is_outside) {
                unplaced.add(complaint.name, streak.times);
            }
        }
        self.streaks.retain(|_, streaks| !streaks.is_empty());
    }

    /// Puts the load on the topics that suffered.
    pub fn describe(&self, cluster: &mut Description) {
        let mut known = SortedSet::from_iter(cluster.topics.iter().map(|it| it.name.clone()));
        let count = Some(cluster.nodes.iter().filter(|node| node.is_broker).count().clamp(1, 3) as u32);
        for name in self.streaks.keys().filter_map(|it| it.topic.as_ref()) {
            cluster.struck.insert(name.clone());
            if known.insert(name.clone()) {
                cluster.topics.push(Topic {
                    name: name.clone(),
                    partitions: count,
                    replicas: count,
                    ..Topic::default()
                });
                cluster.notes.harmless().push("guessed the partitions and replicas of topics that only an error names; add `kafka-topics --describe`".to_owned());
            }
        }
    }

    /// Makes symptoms of the complaints whose topic or group the scenario has.
    pub fn place(
        &self,
        has_faults: bool,
        outline: &mut Outline,
        symptoms: &mut Symptoms<'_>,
        unplaced: &mut Unplaced,
    ) {
        for (Complaint { kind, name, topic, group }, streaks) in &self.streaks {
            // If no group is known, the run's own stand in for it.
            let group = group.as_ref().filter(|_| !outline.groups.is_empty());
            let has_topic =
                symptoms.loaded.iter().any(|it| topic.as_ref().is_none_or(|topic| *topic == it.name));
            if !has_topic || group.is_some_and(|it| !outline.groups.contains(it)) {
                unplaced.add(name, streaks.iter().map(|it| it.times).sum());
                continue;
            }

            if !has_faults {
                outline.duration = outline.duration.max(ROOM);
            }
            let symptom = IncidentSymptom {
                error: trial_client::errors::names().find(|known| known == name).map(str::to_owned),
                ..IncidentSymptom::new(*kind, topic.as_ref().or(group).cloned())
            };
            // The run must be long enough to show it.
            let longest_ms = streaks.iter().map(|it| it.length_ms).max().unwrap_or(0);
            symptoms.add(symptom, longest_ms.min(outline.duration.as_millis() as i64));
        }
    }

    /// Makes symptoms of the setbacks of evidence without faults. Minor ones count only if `has_facts` is false and
    /// there is no other symptom.
    pub fn place_setbacks(
        &self,
        has_facts: bool,
        outline: &mut Outline,
        symptoms: &mut Symptoms<'_>,
        unplaced: &mut Unplaced,
    ) {
        let is_minor = |error: usize| TABLE.rules[error].is_minor;
        let errors = Vec::from_iter(self.setbacks.troubles().map(|it| it.error));
        let has_more = has_facts || !symptoms.is_empty() || !errors.iter().all(|error| is_minor(*error));

        for error in errors.into_iter().filter(|error| !(has_more && is_minor(*error))) {
            let Some(symptom) = TABLE.known[error].symptoms.first().and_then(symptom_of) else { continue };
            symptoms.add(symptom, 0);
            outline.duration = outline.duration.max(ROOM);
            if let Some(counted) = self.counted.get(&error) {
                unplaced.remove(counted);
            }
        }
    }
}

/// Reads the keys of a `[[symptom]]` entry that the table of errors uses. Returns `None` if no run can report it.
fn symptom_of(keys: &toml::Table) -> Option<IncidentSymptom> {
    let text = |key: &str| Some(keys.get(key)?.as_str()?.to_owned());
    let kind: SymptomKind = keys.get("kind")?.clone().try_into().ok()?;
    if text("error").is_some_and(|error| !trial_client::errors::names().any(|name| name == error)) {
        return None;
    }

    Some(IncidentSymptom {
        error: text("error"),
        request: text("request"),
        reason: text("reason"),
        event: text("event"),
        times: keys.get("times").and_then(|times| times.as_integer()?.try_into().ok()),
        ..IncidentSymptom::new(kind, kind.place_key().and_then(text))
    })
}

pub(super) fn is_of_producer(kind: SymptomKind) -> bool {
    matches!(kind, SymptomKind::FailedSends | SymptomKind::RefusedWrites)
}
