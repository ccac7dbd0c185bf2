//! Tells apart the clusters that wrote to the same logs, one after the other, as happens on a laptop.
//!
//! The last cluster is taken, or the one that ran at `--from` if that has a date.

use trial_sorted::SortedSet;
use trial_text::format::listed;

use super::clock::date_time;
use super::facts::{Event, Evidence, Fact, Sign, Stage, UNDATED};

/// A server logs all steps of its start within this time.
const START_MS: i64 = 60_000;

impl Evidence {
    /// Keeps the facts of the cluster that ran at the focus, or else of the last one.
    pub(super) fn keep_one_cluster(&mut self) {
        let births = self.births();
        let Some(first) = self.facts.first().filter(|_| !births.is_empty()) else { return };
        let starts = Vec::from_iter([first.at].into_iter().chain(births));
        // The note gives the times in whole seconds.
        let chosen = starts.iter().rposition(|at| *at < self.focus.unwrap_or(UNDATED) + 1_000).unwrap_or(0);
        let range = starts[chosen]..starts.get(chosen + 1).copied().unwrap_or(UNDATED);

        let others = starts.iter().rev().filter(|at| **at != range.start).map(|at| date_time(*at));
        self.notes.insert(format!(
            "the logs are of {} clusters with different ids; took the one from {}; for another, give --from its start: {}",
            starts.len(),
            date_time(range.start),
            listed(&Vec::from_iter(others), 6)
        ));

        let named = |facts: &[Fact]| {
            SortedSet::from_iter(facts.iter().filter_map(|fact| match fact.event {
                Event::Node(id, _) => Some(id),
                _ => None,
            }))
        };
        let all = named(&self.facts);
        self.facts.retain(|fact| range.contains(&fact.at) || fact.at == UNDATED);
        let own = named(&self.facts);
        self.nodes.retain(|id, _| own.contains(id) || !all.contains(id));
        for node in self.nodes.values_mut() {
            node.configs.retain(|(at, _)| *at < range.end);
        }
        self.members.retain(|_, (at, _)| range.contains(at));
    }

    /// Returns the times at which a cluster took the place of another.
    fn births(&mut self) -> Vec<i64> {
        let lines = SortedSet::from_iter(self.facts.iter().filter_map(|fact| match fact.event {
            Event::Node(id, Sign::Alive) => Some((id, fact.at)),
            _ => None,
        }));
        let starts = SortedSet::from_iter(self.facts.iter().filter_map(|fact| match fact.event {
            Event::Node(id, Sign::Started(_)) => Some((id, fact.at)),
            _ => None,
        }));

        let mut births = Vec::new();
        let mut current = None;
        for (index, fact) in self.facts.iter().enumerate() {
            let Event::Cluster(id) = fact.event else { continue };
            if current.replace(id).is_none_or(|old| old == id) {
                continue;
            }

            let mut recent = self.facts[..index].iter().rev().take_while(|it| fact.at - it.at < START_MS);
            let launch = recent.find(|it| match it.event {
                Event::Node(id, Sign::Started(Stage::Process)) => {
                    fact.writer().is_none_or(|writer| writer == id)
                }
                _ => false,
            });
            let at = launch.unwrap_or(fact).at;
            if self.nodes.keys().any(|id| runs_across(&lines, &starts, *id, at)) {
                self.notes.insert(format!(
                    "a server started with another cluster id at {}, while others kept running; took all for one cluster",
                    date_time(at)
                ));
                return Vec::new();
            }
            births.push(at);
        }
        births
    }
}

/// Returns true if a node logs before and after a time, with no start in between.
fn runs_across(lines: &SortedSet<(i32, i64)>, starts: &SortedSet<(i32, i64)>, node: i32, at: i64) -> bool {
    let earlier = lines.range((node, i64::MIN)..(node, at)).next();
    let later = lines.range((node, at)..(node, i64::MAX)).next();
    earlier
        .and(later)
        .is_some_and(|(_, line)| starts.range((node, at)..(node, line + START_MS)).next().is_none())
}
