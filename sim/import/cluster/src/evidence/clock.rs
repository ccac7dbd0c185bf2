//! Puts all facts on one clock: the metadata log's, in the time zone of the text logs.
//!
//! Each log is aligned with the metadata log by the events that both show, or by the `startTimeMs` that a server logs.
//! That corrects time zones, and clocks that are up to two minutes off if two events match.
//!
//! A change to or from summer time within a log is not followed.

use trial_java::calendar::{self, Zone};
use trial_sorted::{Sort, SortedMap};
use trial_text::format::span;

use super::facts::{Event, Evidence, Fact, Origin, Sign, Stage, UNDATED, commonest};

/// Time zones differ by multiples of this.
const QUARTER_MS: i64 = 15 * 60_000;
const ZONE_MS_MAX: i64 = 14 * 3_600_000;
/// Two logs show the same event within this time.
const DELAY_MS: i64 = 1_500;
const SKEW_MS_MAX: i64 = 120_000;
const ANCHORS_MAX: usize = 200;

/// Rounds a distance between clocks to that between two time zones.
pub(super) fn whole_zone(ms: i64) -> i64 {
    (ms + QUARTER_MS / 2).div_euclid(QUARTER_MS) * QUARTER_MS
}

pub(super) fn date_time(at: i64) -> String {
    calendar::format(at, "yyyy-MM-dd'T'HH:mm:ss", &Zone::UTC).unwrap_or_default()
}

pub(super) fn time_of_day(at: i64) -> String {
    calendar::format(at, "HH:mm:ss", &Zone::UTC).unwrap_or_default()
}

pub(super) fn length(ms: i64) -> String {
    span((ms.unsigned_abs() / 100).saturating_mul(100_000_000))
}

/// The clock of one server's log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct LogClock {
    writer: Option<i32>,
    has_zone: bool,
}

/// An event that several logs can show.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Anchor<'a> {
    Node(i32, Sign),
    Elected(i32),
    Isr(&'a str, u32, &'a [i32]),
}

fn anchor(fact: &Fact) -> Option<Anchor<'_>> {
    match &fact.event {
        _ if fact.is_standing => None,
        Event::Node(
            id,
            sign @ (Sign::Stopping
            | Sign::Fenced
            | Sign::Unfenced
            | Sign::Started(Stage::BrokerRegistration(_))),
        ) => Some(Anchor::Node(*id, *sign)),
        Event::Elected { node, .. } => Some(Anchor::Elected(*node)),
        Event::Partition(it) => Some(Anchor::Isr(&it.topic, it.index, it.isr.as_ref()?)),
        _ => None,
    }
}

/// Moves the facts. Returns the distance of their clock from UTC, if it is known.
pub(super) fn align(evidence: &mut Evidence) -> Option<i64> {
    let ahead = offsets(evidence);
    let local = Vec::from_iter(ahead.iter().filter(|(clock, _)| !clock.has_zone).map(|(_, ahead)| *ahead));
    let zone = commonest(&mut local.iter().flatten().copied().map(whole_zone));
    let shown = zone.unwrap_or(0);
    let shift = |clock: LogClock| match ahead.get(&clock).copied().flatten() {
        Some(ahead) => shown - ahead,
        None if clock.has_zone => shown,
        None => 0,
    };

    for fact in evidence.facts.iter_mut().filter(|fact| fact.at != UNDATED) {
        fact.at += match fact.origin {
            Origin::Log { writer, has_zone, .. } => shift(LogClock { writer, has_zone }),
            _ => shown,
        };
        if let Event::Resumed { since, .. } = &mut fact.event {
            *since += shown;
        }
    }
    evidence.covered = evidence.covered.map(|(first, last)| (first + shown, last + shown));

    for (id, node) in evidence.nodes.iter_mut() {
        let has_zone = !ahead.contains_key(&LogClock { writer: Some(*id), has_zone: false });
        let by = shift(LogClock { writer: Some(*id), has_zone });
        for (at, _) in &mut node.configs {
            *at += by;
        }
        node.configs.stable_sort_by_key(|(at, _)| *at);

        let by = if has_zone { by - shown } else { by };
        if by != 0 {
            let way = if by < 0 { "back" } else { "forward" };
            evidence.notes.insert(format!(
                "moved the times in the log of node {id} {way} by {}, to fit the other evidence",
                time_of_day(by.abs() + 500)
            ));
        }
    }
    if zone.is_none() && !local.is_empty() && evidence.covered.is_some() {
        evidence.notes.insert(
            "assumed that the logs are in UTC, since too few of their events match the metadata log"
                .to_owned(),
        );
    }
    zone.or(local.is_empty().then_some(0))
}

/// Finds how far each log is ahead of UTC. Without a metadata log, those that have a time zone count as right.
fn offsets(evidence: &Evidence) -> SortedMap<LogClock, Option<i64>> {
    let mut reference: SortedMap<Anchor<'_>, Vec<i64>> = SortedMap::new();
    let mut logs: SortedMap<LogClock, Vec<(i64, Anchor<'_>)>> = SortedMap::new();
    for fact in evidence.facts.iter().rev() {
        if let Origin::Log { writer, has_zone, .. } = fact.origin
            && (!has_zone || evidence.covered.is_some())
        {
            // A burst of changes is one witness, not many.
            let own = logs.entry(LogClock { writer, has_zone }).or_default();
            if own.len() < ANCHORS_MAX && own.last().is_none_or(|(at, _)| at - fact.at > DELAY_MS) {
                own.extend(anchor(fact).map(|anchor| (fact.at, anchor)));
            }
        } else if let Some(anchor) = anchor(fact) {
            reference.entry(anchor).or_default().push(fact.at);
        }
    }

    let offset = |(clock, own): (LogClock, Vec<(i64, Anchor<'_>)>)| {
        let stated = clock.has_zone.then_some(0).or_else(|| evidence.nodes.get(&clock.writer?)?.zone_ms);
        let mut distances = Vec::new();
        for (at, anchor) in &own {
            let all = reference.get(anchor).into_iter().flatten().map(|other| at - other);
            distances.extend(all.filter(|ms| {
                ms.abs() <= ZONE_MS_MAX && (ms - stated.unwrap_or(whole_zone(*ms))).abs() < SKEW_MS_MAX
            }));
        }
        (clock, agreed(distances, own.len()).or(stated))
    };
    logs.into_iter().map(offset).collect()
}

/// Picks the distance that most events agree on. One that no time zone explains needs a majority of the `events`.
fn agreed(mut distances: Vec<i64>, events: usize) -> Option<i64> {
    distances.stable_sort();
    let votes = |ms: i64| {
        distances.partition_point(|it| *it <= ms + DELAY_MS)
            - distances.partition_point(|it| *it < ms - DELAY_MS)
    };
    let candidates = distances.iter().filter_map(|ms| match whole_zone(*ms) {
        zone if (ms - zone).abs() <= DELAY_MS => Some(zone),
        _ => Some(*ms).filter(|ms| votes(*ms) > (events / 2).max(1)),
    });
    candidates.max_by_key(|ms| (votes(*ms), ms % QUARTER_MS == 0, -ms.abs()))
}
