//! Orders the facts that their times cannot order, as in Strimzi's layout, which has whole seconds.
//!
//! The controller decides before a broker acts, and a partition's epoch counts its changes.
//!
//! A user gets finer times from `kubectl logs --timestamps`, or from an export in JSON.

use trial_sorted::{Sort, SortedMap, SortedSet};

use super::facts::{Event, Evidence, Fact, Origin, PartitionFact, Sign, Stage, UNDATED};

const SECOND_MS: i64 = 1_000;
/// The lines of different nodes on one change lie within this time, if their clocks are right.
pub(super) const SPREAD_MS: i64 = 2_000;
/// The most lines on one partition at one time that are compared with each other.
const TIED_MAX: usize = 64;

/// Returns true if two times are less than `ms` apart, or may have been before a log cut off their fractions.
pub(super) fn are_close(a: i64, b: i64, ms: i64) -> bool {
    (a - b).abs() < ms || ((a - b).abs() == SECOND_MS && a % SECOND_MS == 0)
}

impl Evidence {
    /// Sorts the facts for good.
    pub(super) fn order(&mut self) {
        self.sort();
        self.compare_clocks();
        self.delay_effects();
        self.sort();

        for tied in self.facts.chunk_by_mut(|a, b| a.at == b.at && a.is_metadata() == b.is_metadata()) {
            if tied.len() > 1 && tied[0].at != UNDATED && !tied[0].is_metadata() {
                put_controller_first(tied);
                order_by_epoch(tied);
            }
        }
        self.drop_outdated();
    }

    /// Moves the lines that seem to come just before their cause.
    fn delay_effects(&mut self) {
        let mut exact_writers = SortedSet::new();
        let mut last_records = SortedMap::new();
        let mut creations = SortedMap::<_, Vec<i64>>::new();
        for fact in self.facts.iter().filter(|fact| !fact.is_standing) {
            exact_writers.extend(fact.writer().filter(|_| fact.at % SECOND_MS != 0));
            match &fact.event {
                Event::Node(id, _) if fact.is_metadata() => {
                    _ = last_records.insert((*id, fact.at / SECOND_MS), fact.at)
                }
                Event::Partition(it) if it.is_new => {
                    creations.entry((&it.topic, it.index)).or_default().push(fact.at)
                }
                _ => {}
            }
        }

        let cause = |fact: &Fact| match &fact.event {
            Event::Node(id, Sign::Started(Stage::Serving)) if !exact_writers.contains(id) => {
                last_records.get(&(*id, fact.at / SECOND_MS)).copied()
            }
            Event::Partition(it) if !it.is_new && !fact.is_metadata() => {
                let times = creations.get(&(&it.topic, it.index))?;
                let near = &times[times.partition_point(|at| *at < fact.at - SPREAD_MS)..];
                // A line that only tells how things stand can wait for every source of the creation.
                let mut near = near.iter().copied().take_while(|at| *at <= fact.at + SPREAD_MS);
                if fact.is_standing { near.last() } else { near.next() }
            }
            _ => None,
        };
        let times =
            Vec::from_iter(self.facts.iter().map(|fact| cause(fact).map_or(fact.at, |at| at.max(fact.at))));
        for (fact, at) in self.facts.iter_mut().zip(times) {
            fact.at = at;
        }
    }

    /// Drops the states of partitions that a node logs just after another node has logged a newer one.
    fn drop_outdated(&mut self) {
        let mut newest = SortedMap::new();
        self.facts.retain(|fact| {
            let Some(it) = fact.partition().filter(|_| fact.writer().is_some()) else { return true };
            let Some(epoch) = it.epoch else { return true };
            let key = (it.topic.clone(), it.index);
            let is_outdated = !fact.is_replayed()
                && newest.get(&key).is_some_and(|&(known, at, writer)| {
                    epoch < known && fact.at - at <= SPREAD_MS && writer != fact.writer()
                });
            if !is_outdated {
                newest.insert(key, (epoch, fact.at, fact.writer()));
            }
            !is_outdated
        });
    }
}

fn put_controller_first(tied: &mut [Fact]) {
    let is_decision = |fact: &&Fact| {
        matches!(fact.event, Event::Node(id, Sign::Fenced | Sign::Unfenced | Sign::Stopping | Sign::Started(_))
            if fact.writer() != Some(id) && !fact.is_replayed())
    };
    let active = tied.iter().find(is_decision).map(|fact| fact.origin);
    let has_deletion = tied.iter().any(|fact| matches!(fact.event, Event::Deleted(_)));

    tied.stable_sort_by_key(|fact| match fact.event {
        // An export may shuffle the lines of one moment, and a topic must come before its partitions.
        Event::Created(_) if !has_deletion => 0,
        Event::Node(..) | Event::Elected { .. } | Event::Cluster(_) if Some(fact.origin) == active => 1,
        Event::Node(..) | Event::Elected { .. } | Event::Cluster(_) => 2,
        _ if fact.is_replayed() => 3,
        _ => 4,
    });
}

/// Sorts the facts of each partition among the places that they have. Each log keeps its own order.
fn order_by_epoch(tied: &mut [Fact]) {
    let mut partitions = SortedMap::<_, Vec<usize>>::new();
    for (place, fact) in tied.iter().enumerate() {
        if let Some(it) = fact.partition() {
            partitions.entry((it.topic.clone(), it.index)).or_default().push(place);
        }
    }

    for places in partitions.values().filter(|places| (2..=TIED_MAX).contains(&places.len())) {
        let changes = Vec::from_iter(places.iter().filter_map(|place| tied[*place].partition()));
        let mut limits = SortedMap::<Origin, i32>::new();
        let mut ranked = Vec::new();
        for (&place, change) in places.iter().zip(&changes).rev() {
            let of_twin = || changes.iter().filter(|it| agree(change, it)).filter_map(|it| it.epoch).min();
            let epoch = change.epoch.or(change.is_new.then_some(0)).or_else(of_twin);
            let limit = limits.entry(tied[place].origin).or_insert(i32::MAX);
            *limit = epoch.unwrap_or(i32::MAX).min(*limit);
            ranked.push(((*limit, place), tied[place].clone()));
        }

        ranked.stable_sort_by_key(|(rank, _)| *rank);
        for (place, (_, fact)) in places.iter().zip(ranked) {
            tied[*place] = fact;
        }
    }
}

/// Returns true if two lines show the same state, as far as both show one.
fn agree(a: &PartitionFact, b: &PartitionFact) -> bool {
    let same = |a: &Option<Vec<i32>>, b: &Option<Vec<i32>>| {
        a.as_ref().zip(b.as_ref()).map(|(a, b)| a.len() == b.len() && a.iter().all(|id| b.contains(id)))
    };
    let parts =
        [a.leader.zip(b.leader).map(|(a, b)| a == b), same(&a.isr, &b.isr), same(&a.replicas, &b.replicas)];
    parts.contains(&Some(true)) && !parts.contains(&Some(false))
}
