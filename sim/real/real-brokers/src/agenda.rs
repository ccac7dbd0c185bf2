//! Decides which questions a round of the survey must ask.
//!
//! A whole round costs the brokers more than a light load does, and far more than a stuck cluster does. But a shadow shows
//! whether an answer can have changed. So most rounds keep the last answers, and ask only about logs that have grown.

use trial_node::{NodeId, Offset, Span, Time, TopicPartition};
use trial_sorted::SortedMap;

/// The time for which a change is asked about. A broker applies it after its shadow does, and a round goes by the
/// leaders of the round before.
const LINGER: Span = Span::from_millis(500);
/// The longest time between two whole rounds. They find what no shadow shows, such as a stalled broker.
const REFRESH: Span = Span::from_secs(3);

/// The state of a server that takes turns, as far as its answers depend on it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Signs {
    /// The digest of its metadata, and the sum of the start offsets of the logs that it leads.
    pub layout: (u128, i64),
    /// The sum of the ends and high watermarks of its group coordinator's logs.
    pub commits: i64,
    /// The ends of the logs that it leads.
    pub ends: SortedMap<TopicPartition, Offset>,
}

#[derive(Default)]
pub(crate) struct Agenda {
    /// The brokers that could be asked in the last round.
    layouts: Vec<(NodeId, (u128, i64))>,
    is_whole_until: Time,
    refresh_at: Time,
    /// The last sign of each coordinator, and the time of its change.
    commits: SortedMap<NodeId, (i64, Time)>,
}

impl Agenda {
    /// Has the rounds from `now` on ask everything for a while.
    pub fn unsettle(&mut self, now: Time) {
        self.is_whole_until = now + LINGER;
    }

    /// Returns true if the round must ask everything. It always must on the real clock, where servers give no signs.
    pub fn is_whole(&mut self, now: Time, ready: &[(NodeId, Option<&Signs>)]) -> bool {
        let layouts = ready.iter().map(|(node, signs)| Some((*node, (*signs)?.layout)));
        let Some(layouts) = layouts.collect::<Option<Vec<_>>>() else { return true };
        if layouts != self.layouts {
            self.layouts = layouts;
            self.unsettle(now);
        }

        let is_whole = now < self.is_whole_until || now >= self.refresh_at;
        if is_whole {
            self.refresh_at = now + REFRESH;
        }
        is_whole
    }

    /// Returns true if a broker may have other committed offsets than it last told.
    pub fn has_new_commits(&mut self, now: Time, node: NodeId, signs: &Signs) -> bool {
        let (known, changed_at) = self.commits.entry(node).or_insert((signs.commits, now));
        if *known != signs.commits {
            (*known, *changed_at) = (signs.commits, now);
        }
        now < *changed_at + LINGER
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lists the rounds of five seconds for which `asks` is true, in milliseconds.
    fn rounds(mut asks: impl FnMut(&mut Agenda, Time, u64) -> bool) -> Vec<u64> {
        let mut agenda = Agenda::default();
        (0..5000)
            .step_by(200)
            .filter(|ms| asks(&mut agenda, Time::ZERO + Span::from_millis(*ms), *ms))
            .collect()
    }

    #[test]
    fn a_round_is_whole_after_a_change_or_a_long_rest() {
        let whole = |layout: fn(u64) -> Option<(u128, i64)>| {
            rounds(|agenda, now, ms| {
                let signs = layout(ms).map(|layout| Signs { layout, ..Signs::default() });
                let ready = Vec::from_iter(signs.iter().map(|signs| (NodeId(1), Some(signs))));
                agenda.is_whole(now, &ready)
            })
        };

        assert_eq!(whole(|_| Some((1, 0))), [0, 200, 400, 3400]);
        let after_change = [0, 200, 400, 1000, 1200, 1400, 4400];
        assert_eq!(whole(|ms| Some((u128::from(ms < 1000), 0))), after_change);
        assert_eq!(whole(|ms| Some((1, i64::from(ms < 1000)))), after_change);
        assert_eq!(whole(|ms| (ms < 1000).then_some((1, 0))), after_change);
        assert_eq!(rounds(|agenda, now, _| agenda.is_whole(now, &[(NodeId(1), None)])).len(), 25);
    }

    #[test]
    fn a_coordinator_is_asked_after_each_commit() {
        let asked = rounds(|agenda, now, ms| {
            agenda.has_new_commits(
                now,
                NodeId(1),
                &Signs { commits: i64::from(ms >= 2000), ..Signs::default() },
            )
        });
        assert_eq!(asked, [0, 200, 400, 2000, 2200, 2400]);
    }
}
