//! Compares the clocks of brokers and controllers where no metadata log aligns them.
//!
//! The active controller registers and unfences a broker after its process starts, and before it serves. A start that
//! lacks such a decision, beside a decision that lacks a start, is one event on two clocks.
//!
//! A difference of 2 s to 15 min stops the import, or only gives a note if the two logs do not overlap there. A
//! controller's clock is seen to be off only if it admits a starting broker or adds a partition. So a note warns
//! whenever faults come from the logs of several nodes alone.

use std::ops::RangeInclusive;

use trial_sorted::{SortedMap, SortedSet};

use super::facts::{Event, Evidence, Fact, Sign, Stage, UNDATED};
use super::order::SPREAD_MS;

/// A start and a decision that are further apart are taken for two events, and gaps in the logs.
const SKEW_MS_MAX: i64 = 15 * 60_000;

/// A controller's decision on a start that lies outside of that start.
#[derive(Clone, Copy)]
pub(super) struct Skew {
    pub broker: i32,
    pub controller: i32,
    /// The nearest moment of the start, by the broker's clock.
    pub started: i64,
    pub decided: i64,
}

/// A start, as the broker's own log shows it. It is open at an end that the log lacks.
struct Start {
    from: i64,
    until: i64,
    /// The places of the facts that end it.
    ends: Vec<usize>,
    /// Without this line, a server that has started is only known to be registered.
    is_unfenced: bool,
}

struct Decision {
    at: i64,
    controller: i32,
}

#[derive(Default)]
struct Signs {
    starts: Vec<Start>,
    registrations: Vec<Decision>,
    /// Only the first after each registration.
    unfencings: Vec<Decision>,
}

impl Evidence {
    /// Warns if the history rests on several clocks, since a difference between them need not leave a trace.
    pub(super) fn clocks_note(&self) -> Option<String> {
        let writers = SortedSet::from_iter(self.facts.iter().filter_map(Fact::writer));
        (self.covered.is_none() && writers.len() > 1).then(|| {
            "the order of events rests on the hosts' clocks; if those disagree, faults may be false, so add the metadata log".to_owned()
        })
    }

    /// Moves the end of a start behind a decision that closely follows it, and records larger differences.
    pub(super) fn compare_clocks(&mut self) {
        let mut logs = SortedMap::<i32, RangeInclusive<i64>>::new();
        for (writer, at) in self.facts.iter().filter_map(|fact| Some((fact.writer()?, fact.at))) {
            let time = logs.entry(writer).or_insert(at..=at);
            *time = *time.start()..=at;
        }

        for (broker, signs) in signs(&self.facts) {
            for (start, &Decision { at, controller }) in signs.mismatches() {
                let started = at.clamp(start.from, start.until);
                if controller == broker || self.is_recorded(started, started) || self.is_recorded(at, at) {
                    continue;
                }
                if (at - started).abs() <= SPREAD_MS {
                    for &end in &start.ends {
                        self.facts[end].at = self.facts[end].at.max(at);
                    }
                } else if logs[&broker].contains(&at) || logs[&controller].contains(&started) {
                    self.skews.push(Skew { broker, controller, started, decided: at });
                } else {
                    self.notes.insert(format!(
                        "the log of controller {controller} and those of brokers show starts at different times; if \
                         their clocks differ, some faults are false, so add the metadata log"
                    ));
                }
            }
        }
    }
}

impl Signs {
    /// Pairs each decision that lies in no start with the nearest start, if that lacks one of its kind.
    fn mismatches(&self) -> Vec<(&Start, &Decision)> {
        let mut pairs = Vec::new();
        for (decisions, needs_unfencing) in [(&self.registrations, false), (&self.unfencings, true)] {
            let mut closest = SortedMap::<usize, (i64, &Decision)>::new();
            for decision in decisions {
                let next = self.starts.partition_point(|start| start.from <= decision.at);
                let distance =
                    |start: &Start| (decision.at - decision.at.clamp(start.from, start.until)).abs();
                let around = next.saturating_sub(1)..self.starts.len().min(next + 1);
                if let Some((ms, index)) = around.map(|it| (distance(&self.starts[it]), it)).min()
                    && closest.get(&index).is_none_or(|(known, _)| ms < *known)
                {
                    closest.insert(index, (ms, decision));
                }
            }

            for (index, (ms, decision)) in closest {
                let start = &self.starts[index];
                if (1..SKEW_MS_MAX).contains(&ms) && (start.is_unfenced || !needs_unfencing) {
                    pairs.push((start, decision));
                }
            }
        }
        pairs
    }

    fn begin(&mut self, from: i64) {
        if self.starts.last().is_none_or(|start| start.until != UNDATED) {
            self.starts.push(Start { from, until: UNDATED, ends: Vec::new(), is_unfenced: false });
        }
    }

    fn end(&mut self, place: usize, at: i64, is_unfenced: bool) {
        let before = self.starts.last().map_or(at.min(0), |start| start.until);
        if at - before > SPREAD_MS {
            self.begin(before + SPREAD_MS);
        }
        if let Some(start) = self.starts.last_mut() {
            start.until = start.until.min(at);
            start.ends.push(place);
            start.is_unfenced |= is_unfenced;
        }
    }
}

/// A replayed record is no decision, since a standby can replay it at any later time.
fn signs(facts: &[Fact]) -> SortedMap<i32, Signs> {
    let mut brokers = SortedMap::<i32, Signs>::new();
    let mut registered = SortedSet::new();
    for (place, fact) in facts.iter().enumerate().filter(|(_, fact)| !fact.is_standing) {
        let (&Event::Node(id, sign), Some(writer)) = (&fact.event, fact.writer()) else { continue };
        let signs = brokers.entry(id).or_default();
        let decision = (!fact.is_replayed()).then_some(Decision { at: fact.at, controller: writer });
        match sign {
            Sign::Started(Stage::Process | Stage::Broker) => signs.begin(fact.at),
            Sign::Started(Stage::BrokerRegistration(_)) => {
                registered.insert((writer, id));
                signs.registrations.extend(decision);
            }
            Sign::Started(Stage::Serving) | Sign::Unfenced if writer == id && !fact.is_replayed() => {
                signs.end(place, fact.at, sign == Sign::Unfenced)
            }
            Sign::Unfenced | Sign::Fenced => {
                let is_first = registered.remove(&(writer, id));
                signs.unfencings.extend(decision.filter(|_| is_first && sign == Sign::Unfenced));
            }
            _ => {}
        }
    }
    brokers
}
