//! Pairs a real cluster's changes to one broker, leader, ISR or quorum with those of a run.
//!
//! The best kind of pair is made first, so that one missing change does not shift all later ones. Pairs never cross.

use std::ops::Range;

use trial_run_record::MetadataChange::{Controller, Fenced, Isr, Leader};
use trial_run_record::{Agreement, ComparedChange, TimedChange};

/// The rules for one pair of histories.
pub(crate) struct Pairing {
    /// The most that two times may differ by chance.
    pub tolerance_ns: u64,
    /// A shorter state needs no partner: when two brokers leave or return together, chance decides which is first.
    pub brief_ns: u64,
    /// The time in which the evidence would have shown a change.
    pub covered_ns: Range<u64>,
    /// The end of the run.
    pub end_ns: u64,
}

/// For each change of the cluster, the index of the run's.
type Partners = Vec<Option<(usize, Agreement)>>;

impl Pairing {
    /// Compares two histories that are sorted by time.
    pub fn compare(&self, mut cluster: Vec<TimedChange>, mut run: Vec<TimedChange>) -> Vec<ComparedChange> {
        // Kafka fences a broker again after its shutdown, and an entry may repeat the leader beside a new ISR.
        for history in [&mut cluster, &mut run] {
            history
                .dedup_by(|next, kept| next.change == kept.change && !matches!(next.change, Controller(_)));
        }
        let partners = self.partners(&cluster, &run);

        let mut compared = Vec::new();
        for (index, (change, partner)) in cluster.iter().zip(&partners).enumerate() {
            let agreement = match partner {
                Some((_, agreement)) => *agreement,
                None if change.at_ns > self.end_ns => Agreement::AfterEnd,
                None if self.is_brief(&cluster, index) => continue,
                None => Agreement::Missing,
            };
            let run = partner.map(|(index, _)| run[index].clone());
            compared.push(ComparedChange { agreement, cluster: Some(change.clone()), run });
        }

        for (index, change) in run.iter().enumerate() {
            // An unfencing or a new ISR follows from another change, and a partition's first leader is no change.
            let is_news =
                matches!((&change.change, index), (Fenced(_), _) | (Controller(_) | Leader { .. }, 1..));
            let is_paired = partners.iter().flatten().any(|(partner, _)| *partner == index);
            if is_news && !is_paired && self.covered_ns.contains(&change.at_ns) && !self.is_brief(&run, index)
            {
                compared.push(ComparedChange {
                    agreement: Agreement::Extra,
                    cluster: None,
                    run: Some(change.clone()),
                });
            }
        }
        compared
    }

    fn partners(&self, cluster: &[TimedChange], run: &[TimedChange]) -> Partners {
        let mut partners: Partners = vec![None; cluster.len()];
        for agreement in [Agreement::Alike, Agreement::OtherTime, Agreement::OtherResult] {
            let counts = |history, index| agreement == Agreement::Alike || !self.is_brief(history, index);
            for (index, change) in cluster.iter().enumerate() {
                if partners[index].is_some() || !counts(cluster, index) {
                    continue;
                }
                let from = partners[..index].iter().flatten().next_back().map_or(0, |(before, _)| before + 1);
                let to = partners[index..].iter().flatten().next().map_or(run.len(), |(after, _)| *after);
                let mut free = (from..to).filter(|it| counts(run, *it));
                let partner = free.find(|it| self.agreement(change, &run[*it]) == Some(agreement));
                partners[index] = partner.map(|partner| (partner, agreement));
            }
        }
        partners
    }

    fn agreement(&self, cluster: &TimedChange, run: &TimedChange) -> Option<Agreement> {
        let is_forming = |it: &TimedChange| it.at_ns < self.covered_ns.start;
        // Chance decides which controller wins.
        let is_same = cluster.change == run.change || matches!(run.change, Controller(_));
        let is_near = cluster.at_ns.abs_diff(run.at_ns) <= self.tolerance_ns;
        match (is_same, is_near) {
            _ if is_forming(run) && !is_forming(cluster) => None,
            (true, true) => Some(Agreement::Alike),
            (true, false) => Some(Agreement::OtherTime),
            (false, true) if matches!(run.change, Leader { .. } | Isr { .. }) => Some(Agreement::OtherResult),
            (false, _) => None,
        }
    }

    fn is_brief(&self, history: &[TimedChange], index: usize) -> bool {
        history.get(index + 1).is_some_and(|next| next.at_ns - history[index].at_ns < self.brief_ns)
    }
}

#[cfg(test)]
mod tests {
    use trial_run_record::Agreement::{self, AfterEnd, Alike, Extra, Missing, OtherResult, OtherTime};
    use trial_run_record::{MetadataChange, TimedChange};

    use super::Pairing;

    type History<'a> = &'a [(u64, &'a str)];

    fn compare(
        change: fn(String) -> MetadataChange,
        cluster: History<'_>,
        run: History<'_>,
    ) -> Vec<Agreement> {
        let timed = |&(at_ns, host): &(u64, &str)| TimedChange { at_ns, change: change(host.to_owned()) };
        let pairing = Pairing { tolerance_ns: 5, brief_ns: 3, covered_ns: 5..80, end_ns: 100 };
        let compared = pairing.compare(cluster.iter().map(timed).collect(), run.iter().map(timed).collect());
        compared.iter().map(|it| it.agreement).collect()
    }

    fn leader(broker: String) -> MetadataChange {
        MetadataChange::Leader { partition: "orders-0".to_owned(), broker: Some(broker) }
    }

    #[test]
    fn each_difference_has_its_name() {
        let run = [(1, "a"), (20, "b"), (90, "a")];
        assert_eq!(compare(leader, &[(10, "a"), (25, "b"), (40, "b")], &run), [Missing, Alike]);
        assert_eq!(compare(leader, &[(26, "b")], &run), [OtherTime]);
        assert_eq!(compare(leader, &[(20, "c")], &run), [OtherResult]);
        assert_eq!(compare(leader, &[(50, "c"), (101, "d")], &run), [Missing, AfterEnd, Extra]);
    }

    #[test]
    fn a_missing_change_does_not_take_the_partner_of_a_later_one() {
        let cluster = [(20, "b"), (40, "a"), (60, "b")];
        assert_eq!(compare(leader, &cluster, &[(1, "a"), (61, "b")]), [Missing, Missing, Alike]);
    }

    #[test]
    fn chance_is_no_difference() {
        assert_eq!(compare(leader, &[(20, "b"), (21, "d")], &[(1, "a"), (19, "c"), (20, "d")]), [Alike]);
        assert_eq!(compare(MetadataChange::Controller, &[(20, "b")], &[(1, "a"), (21, "c")]), [Alike]);
        assert_eq!(compare(MetadataChange::Controller, &[(6, "a")], &[(2, "a")]), [Missing]);
    }
}
