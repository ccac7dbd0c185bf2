//! Writes what the incident did as `[[symptom]]` entries.
//!
//! Only harm that a sound cluster never has gets a bound, so a healthy failover is reproduced and passes. A bound is
//! half of what was seen, because the load and the start of a fault are often guesses.
//!
//! Only topics with a load count, each with its worst partition. A partition's state that lasts less than 2 s is left
//! out. The lengths of `offline`, `below-min-isr` and `short-isr` are sums over the incident. The bounds are these:
//!
//! - `offline` and `below-min-isr` get half of their length, and at least 5 s. They get none if they were shorter.
//! - `failed-leader` counts the longest time. Its bound is at least two broker sessions and 5 s, which is 23 s by
//!   default.
//! - `lag` means that a group is more than 10,000 records behind on a topic. If two samples give the rate, it must also
//!   be behind by twice the bound. The bound is `expect.lag_max`: 5 s, or 45 s if the incident has faults.
//! - `short-isr`, `fenced` and `new-controller` get none. The last is a symptom only if the servers show no other.
//! - `unclean-election` gets none, since lost records fail the run anyway. Its topic gets no bound on time either,
//!   because the fixes for its loss make the outage longer.
//!
//! `--nemesis` drops the bounds. A run on `--real` brokers skips `unclean-election`, and one against the user's own
//! cluster compares nothing.

use std::ops::Range;

use toml::{Table, Value};
use trial_node::Span;
use trial_run_record::{IncidentSymptom, SymptomKind};
use trial_scenarios::write::{DraftSection, Entry};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::{counted, listed};

use super::facts::{Evidence, Owner};
use super::groups::is_behind;
use super::infer::{Kind, Outcome, Step, Story};
use super::state::State;
use super::window::Window;
use crate::description::{Topic, number};
use crate::layout::Layout;
use crate::write::Outline;

/// A shorter state shows only by chance.
const NOTABLE_MS: i64 = 2_000;
/// Clients' retries hide a shorter outage.
const HARMLESS_MS: i64 = 5_000;
/// A run starts without lag, so it only has to show that the group falls behind.
const LAG_MAX: Span = Span::from_secs(5);
/// In a healthy failover, a consumer can wait for a whole `request.timeout.ms` and then for a new connection.
const LAG_MAX_WITH_FAULTS: Span = Span::from_secs(45);

/// The symptoms of the topics that have a load, and of their groups and brokers.
pub(super) struct Symptoms<'a> {
    pub loaded: &'a [Topic],
    layout: &'a Layout,
    /// The longest of each kind, place and error, with its length in ms and its partition.
    worst: SortedMap<IncidentSymptom, (i64, Option<u32>)>,
}

impl<'a> Symptoms<'a> {
    pub fn new(loaded: &'a [Topic], layout: &'a Layout) -> Symptoms<'a> {
        Symptoms { loaded, layout, worst: SortedMap::new() }
    }

    pub fn is_empty(&self) -> bool {
        self.worst.is_empty()
    }

    pub fn add(&mut self, mut symptom: IncidentSymptom, ms: i64) {
        let partition = symptom.partition.take();
        if self.worst.get(&symptom).is_none_or(|(worst, _)| ms > *worst) {
            self.worst.insert(symptom, (ms, partition));
        }
    }

    /// Follows the fencings, leaders and ISRs.
    pub fn of_cluster(&mut self, evidence: &Evidence, story: &Story, window: Window) {
        let mut changes = SortedMap::<_, Vec<_>>::new();
        let mut has_election = false;
        for (at, outcome) in
            story.outcomes.iter().filter(|(at, _)| (window.from..window.observed_until).contains(at))
        {
            match outcome {
                Outcome::Partition { topic, index, .. } => {
                    changes.entry((topic, *index)).or_default().push((*at, outcome))
                }
                Outcome::Fenced(id) => {
                    if let Some(host) = self.layout.host(*id) {
                        self.add(IncidentSymptom::new(SymptomKind::Fenced, Some(host)), 0);
                    }
                }
                Outcome::Controller(_) => has_election = true,
                Outcome::Unfenced(_) => {}
            }
        }

        let state = State::at(&evidence.facts, window.from, window.observed_until);
        for ((name, index), changes) in changes {
            let Some(topic) = self.loaded.iter().find(|it| it.name == *name && it.partitions > Some(index))
            else {
                continue;
            };
            let leader = state.topics.get(name).and_then(|it| it.get(&index)?.leader);
            for (kind, ms) in self.of_partition(topic, leader, &changes, story, window) {
                self.add(
                    IncidentSymptom {
                        partition: Some(index),
                        ..IncidentSymptom::new(kind, Some(name.clone()))
                    },
                    ms,
                );
            }
        }

        // The seed decides which node leads the quorum, so an election counts only if nothing else happened.
        if has_election && self.worst.is_empty() {
            self.add(IncidentSymptom::new(SymptomKind::NewController, None), 0);
        }
    }

    fn of_partition(
        &self,
        topic: &Topic,
        mut led_by: Option<i32>,
        changes: &[(i64, &Outcome)],
        story: &Story,
        window: Window,
    ) -> Vec<(SymptomKind, i64)> {
        let mut found = Vec::new();
        let mut leaders = Vec::new();
        let mut isr_sizes = Vec::new();
        for &(at, outcome) in changes {
            let Outcome::Partition { leader, isr, is_unclean, .. } = outcome else { continue };
            found.extend(is_unclean.then_some((SymptomKind::UncleanElection, 0)));
            leaders.extend(leader.map(|id| (at, i64::from(id))));
            isr_sizes.extend(isr.as_ref().map(|isr| (at, isr.len() as i64)));

            let since = leader.and_then(|new| failed_since(story, led_by.replace(new)?, at));
            found.extend(since.map(|since| (SymptomKind::FailedLeader, at - since.max(window.from))));
        }

        let replicas = topic.replicas.unwrap_or(1);
        let minima = self.isr_minima(topic, story, window);
        found.push((SymptomKind::Offline, time_below(&leaders, 0, window.from..i64::MAX, window)));
        // An empty ISR is an offline partition, and not every release of Kafka empties it.
        let strict = minima.iter().filter(|(_, min)| *min > 1);
        let below = strict.map(|(during, min)| time_below(&isr_sizes, *min, during.clone(), window));
        found.push((SymptomKind::BelowMinIsr, below.sum()));
        if minima.iter().any(|(_, min)| replicas > *min) {
            found.push((
                SymptomKind::ShortIsr,
                time_below(&isr_sizes, replicas, window.from..i64::MAX, window),
            ));
        }
        found.retain(|(kind, ms)| !kind.lasts() || *ms >= NOTABLE_MS);
        found
    }

    /// Lists the effective `min.insync.replicas` over time, since an operator may change it.
    fn isr_minima(&self, topic: &Topic, story: &Story, window: Window) -> Vec<(Range<i64>, u32)> {
        const NAME: &str = "min.insync.replicas";
        let effective = |min: Option<u32>| min.unwrap_or(1).min(topic.replicas.unwrap_or(1));
        let mut own = number(&topic.config, NAME);
        let mut default = number(&self.layout.config, NAME);
        let mut from = window.from;
        let mut minima = Vec::new();

        for (at, step) in story.steps.iter().filter(|(at, _)| (window.from..=window.until).contains(at)) {
            if let Step::Config { owner, name, value } = step
                && name == NAME
            {
                minima.push((from..*at, effective(own.or(default))));
                from = *at;
                let value = value.as_ref().and_then(|it| it.parse().ok());
                match owner {
                    Owner::Topic(name) if *name == topic.name => own = value,
                    Owner::Cluster => default = value,
                    _ => {}
                }
            }
        }
        minima.push((from..i64::MAX, effective(own.or(default))));
        minima
    }

    /// Adds the groups that were behind, and their `lag_max`.
    pub fn of_groups(&mut self, evidence: &Evidence, has_faults: bool, outline: &mut Outline) {
        let max = if has_faults { LAG_MAX_WITH_FAULTS } else { LAG_MAX };
        let mut behind = SortedSet::new();
        for ((group, topic), rows) in &evidence.offsets {
            if self.loaded.iter().any(|it| it.name == *topic)
                && outline.groups.contains(group)
                && is_behind(rows, max)
            {
                self.add(IncidentSymptom::new(SymptomKind::Lag, Some(group.clone())), 0);
                behind.insert(group.clone());
            }
        }

        if !behind.is_empty() {
            let bounds =
                Table::from_iter(behind.into_iter().map(|group| (group, super::script::seconds(max).into())));
            outline.sections.push(DraftSection::single("expect", vec![Entry::value("lag_max", bounds)]));
            outline.duration = outline.duration.max(max + Span::from_secs(60));
        }
    }

    pub fn write(self, has_faults: bool, has_librdkafka: bool, outline: &mut Outline) {
        let mut harms = Vec::new();
        for (symptom, &(ms, partition)) in &self.worst {
            let in_ns = |ms: i64| Span::from_secs(ms.unsigned_abs() / 1_000).0;
            let symptom = IncidentSymptom {
                partition,
                lasted_ns: (symptom.kind.lasts() && ms >= NOTABLE_MS).then(|| in_ns(ms)),
                max_ns: self.max_ms(symptom, ms).map(in_ns),
                ..symptom.clone()
            };
            if symptom.max_ns.is_some() || symptom.kind == SymptomKind::Lag {
                harms.push(symptom.in_words());
            }
            outline.sections.push(table(&symptom));
        }

        if !self.worst.is_empty() {
            let mut note = format!("a run is compared with {}", counted(self.worst.len() as u64, "symptom"));
            if !harms.is_empty() {
                note += &format!(", and fails if it has {}", listed(&harms, 4));
            }
            outline.notes.push(note);
            if !has_faults {
                let advice = "to reproduce the symptoms, add the servers' logs, or the [[fault]] or the setting that you suspect";
                outline.notes.push(advice.to_owned());
            }
        }
        if has_librdkafka || !self.worst.is_empty() {
            outline.notes.push(format!(
                "{}the run's clients behave like Java's; to run your own under the scenario's faults, use `trial test \
                 SCENARIO --only scenario --promise at-least-once --in TOPIC --out TOPIC -- COMMAND`",
                if has_librdkafka { "your client uses librdkafka, but " } else { "" }
            ));
        }
    }

    /// Returns the bound of a symptom that lasted `ms`, if it is a harm.
    fn max_ms(&self, symptom: &IncidentSymptom, ms: i64) -> Option<i64> {
        // The harm of an unclean election is a loss. Its fixes lengthen the outage, so a bound would reject them.
        let unclean = IncidentSymptom::new(SymptomKind::UncleanElection, symptom.place.clone());
        let beyond = |harmless: i64| (ms > harmless).then_some(harmless.max(ms / 2));
        match symptom.kind {
            SymptomKind::FailedSends | SymptomKind::PollTimeout | SymptomKind::Expelled => Some(0),
            _ if self.worst.contains_key(&unclean) => None,
            // A few lines may be an excerpt of many.
            SymptomKind::RefusedWrites => Some(HARMLESS_MS.max(ms / 2)),
            SymptomKind::Offline | SymptomKind::BelowMinIsr => beyond(HARMLESS_MS),
            SymptomKind::FailedLeader => {
                // A new controller starts every session anew.
                let session_ms = number(&self.layout.config, "broker.session.timeout.ms").unwrap_or(9_000);
                beyond(2 * i64::from(session_ms) + HARMLESS_MS)
            }
            _ => None,
        }
    }
}

fn table(symptom: &IncidentSymptom) -> DraftSection {
    let mut entries = Vec::from_iter(Value::try_from(symptom.kind).map(|kind| Entry::value("kind", kind)));
    entries.extend(
        symptom.kind.place_key().zip(symptom.place.as_ref()).map(|(key, name)| Entry::text(key, name)),
    );
    entries.extend(symptom.partition.map(|index| Entry::value("partition", index)));
    let details = [
        ("error", &symptom.error),
        ("request", &symptom.request),
        ("reason", &symptom.reason),
        ("event", &symptom.event),
    ];
    for (key, name) in details {
        entries.extend(name.as_ref().map(|name| Entry::text(key, name)));
    }
    entries.extend(symptom.times.map(|times| Entry::value("times", times as i64)));
    for (key, ns) in [("for", symptom.lasted_ns), ("max", symptom.max_ns)] {
        entries.extend(ns.map(|ns| Entry::text(key, &super::script::seconds(Span(ns)))));
    }
    DraftSection::item("symptom", entries)
}

/// Sums the time for which a figure was below `least`, given its value from each change on.
fn time_below(changes: &[(i64, i64)], least: u32, during: Range<i64>, window: Window) -> i64 {
    let ends = changes.iter().skip(1).map(|(at, _)| *at).chain([window.until]);
    let below = changes.iter().zip(ends).filter(|((_, figure), _)| *figure < least.into());
    below.map(|((from, _), until)| (until.min(during.end) - during.start.max(*from)).max(0)).sum()
}

/// Returns the start of a fault that keeps a broker from serving, without handing over its partitions.
fn failed_since(story: &Story, broker: i32, at: i64) -> Option<i64> {
    let mut faults =
        story.faults.iter().filter(|it| it.node == broker && it.peers.is_empty() && it.overlaps(at, at));
    let sudden = faults
        .find(|it| matches!(it.kinds[..], [Kind::Kill | Kind::PowerOff | Kind::Pause | Kind::Partition, ..]));
    sudden.map(|fault| fault.at)
}
