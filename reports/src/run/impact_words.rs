//! Puts outages, groups and record counts into words, so that the terminal and the page say the same.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::{Anomaly, AnomalyKind, Fencing, GroupFigures, Outage, OutageKind, Reason, RunRecord};
use trial_text::format::{count, counted, listed, seconds, span};

/// One of the four counts of records that went wrong. Every output words them from here.
#[derive(Clone, Copy, Debug)]
pub struct RecordCount {
    /// A short name, such as `lost`.
    pub name: &'static str,
    /// The matching entries of [`RunRecord::anomalies`], if it has any for this count.
    pub kind: Option<AnomalyKind>,
    /// The number of records.
    pub count: u64,
    /// The words that follow the number.
    pub meaning: &'static str,
}

impl Outage {
    /// Returns the length in ns, up to `end_ns` if the outage never ended.
    pub fn length_ns(&self, end_ns: u64) -> u64 {
        self.to_ns.unwrap_or(end_ns).saturating_sub(self.from_ns)
    }

    /// Names what was out, with at most `max` partitions.
    pub fn subject(&self, max: usize) -> String {
        match self.kind {
            OutageKind::Topic | OutageKind::InternalTopic => listed(&self.partitions, max),
            OutageKind::Group | OutageKind::Quorum => self.name.clone(),
        }
    }

    /// Returns the words of the reason that applied longest.
    pub fn main_reason(&self) -> &str {
        let longest = self.reasons.iter().min_by_key(|r| Reverse(r.to_ns.saturating_sub(r.from_ns)));
        longest.map_or("", |reason| &reason.what)
    }

    /// Describes the start and the end.
    pub fn when(&self) -> String {
        match self.to_ns {
            Some(to) => format!("from {} s to {} s", seconds(self.from_ns), seconds(to)),
            None => format!("from {} s, never ended", seconds(self.from_ns)),
        }
    }

    /// Describes each reason, with its times unless it applied throughout.
    pub fn reasons_in_words(&self, end_ns: u64) -> impl Iterator<Item = String> {
        let length = self.length_ns(end_ns);
        self.reasons.iter().map(move |Reason { what, from_ns, to_ns, .. }| {
            if to_ns.saturating_sub(*from_ns) >= length - length / 16 {
                what.clone()
            } else {
                format!("{} s to {} s: {what}", seconds(*from_ns), seconds(*to_ns))
            }
        })
    }
}

impl Fencing {
    /// Describes the fencing in a sentence.
    pub fn in_words(&self) -> String {
        let hosts = listed(&self.hosts, 4);
        let times = counted(self.count, "time");
        let id = &self.transactional_id;
        match self.hosts.len() {
            1 => format!("{hosts} was fenced {times} (transactional.id={id})"),
            _ => format!("{hosts} share transactional.id={id} and were fenced {times}"),
        }
    }
}

impl GroupFigures {
    /// Says that members were too slow to stay in the group, if they were.
    pub fn slow_polls(&self) -> Option<String> {
        let times = counted(self.poll_timeouts, "time");
        (self.poll_timeouts > 0).then(|| {
            format!(
                "members left {times} because the time between two polls was longer than max.poll.interval.ms; raise it or \
                 lower max.poll.records"
            )
        })
    }

    /// Describes the group: first its joins and lag, then anything that went wrong.
    pub fn in_words(&self) -> Vec<String> {
        let rebalances = counted(self.rebalances.len().saturating_sub(1) as u64, "later rebalance");
        let joined = match (&self.group, self.join_ns) {
            (None, _) => String::new(),
            (_, None) => "never got partitions, ".to_owned(),
            (_, Some(ns)) => format!("joined in {}, {rebalances}, ", span(ns)),
        };
        let left = self.lag.last().map_or(0, |(_, lag)| *lag);
        let mut lines =
            vec![format!("{joined}lag {} at most and {} at the end", count(self.lag_max), count(left))];
        if let Some((from, to)) = self.stalls.iter().max_by_key(|(from, to)| to.saturating_sub(*from)) {
            let length = span(to.saturating_sub(*from));
            lines.push(format!("read nothing for {length}, from {} s to {} s", seconds(*from), seconds(*to)));
        }
        lines.extend(self.slow_polls());
        if self.read_again_records > 0 {
            lines.push(format!("read {} again", counted(self.read_again_records, "record")));
        }
        lines
    }
}

impl RunRecord {
    /// Returns the counts of records that were lost, duplicated, out of order and read again.
    pub fn record_counts(&self) -> [RecordCount; 4] {
        use AnomalyKind::{Duplicated, Lost, OutOfOrder};
        [
            ("lost", Some(Lost), self.lost_records, "acknowledged records are not in the log at the end"),
            (
                "duplicated",
                Some(Duplicated),
                self.duplicated_records,
                "in the log more than once, counting each extra copy",
            ),
            (
                "out of order",
                Some(OutOfOrder),
                self.out_of_order_records,
                "in the log behind a record that the producer sent later",
            ),
            ("read again", None, self.read_again_records, "delivered to the same group another time"),
        ]
        .map(|(name, kind, count, meaning)| RecordCount { name, kind, count, meaning })
    }

    /// Returns the longest outage, counting those that never ended up to the end of the run.
    pub fn longest_outage(&self) -> Option<&Outage> {
        self.outages.iter().min_by_key(|outage| (Reverse(outage.length_ns(self.simulated_ns)), outage.kind))
    }

    /// Returns true if an outage lasted until the run ended.
    pub fn has_ongoing_outage(&self) -> bool {
        self.outages.iter().any(|outage| outage.to_ns.is_none())
    }

    /// Returns at most `max` outages: the worst of each kind, then the others. Those that never ended are worst,
    /// then the longest.
    pub fn worst_outages(&self, max: usize) -> Vec<&Outage> {
        let mut outages: Vec<&Outage> = self.outages.iter().collect();
        outages.sort_by_key(|o| (o.to_ns.is_some(), Reverse(o.length_ns(self.simulated_ns)), o.kind));
        let mut kinds = BTreeSet::new();
        let (mut outages, others): (Vec<_>, Vec<_>) = outages.into_iter().partition(|o| kinds.insert(o.kind));
        outages.extend(others);
        outages.truncate(max);
        outages
    }

    /// Returns at most `max` groups, highest lag first.
    pub fn worst_groups(&self, max: usize) -> Vec<&GroupFigures> {
        let mut groups: Vec<&GroupFigures> = self.groups.iter().collect();
        groups.sort_by_key(|group| Reverse(group.lag_max));
        groups.truncate(max);
        groups
    }

    /// Names the first few of these faults as the timeline does: `F2 (kill the process of broker-1)`.
    pub fn faults_in_words(&self, faults: &[usize]) -> String {
        let name = |index: &usize| {
            Some(format!("F{} ({})", index.checked_add(1)?, self.timeline.faults.get(*index)?.what))
        };
        listed(&faults.iter().filter_map(name).collect::<Vec<_>>(), 3)
    }

    /// Describes where, when and why records went wrong.
    pub fn anomaly_in_words(&self, anomaly: &Anomaly) -> String {
        let Anomaly { partition, count, from_ns, to_ns, faults, .. } = anomaly;
        let place =
            format!("{count} in {partition}, written from {} s to {} s", seconds(*from_ns), seconds(*to_ns));
        if faults.is_empty() { place } else { format!("{place}, caused by {}", self.faults_in_words(faults)) }
    }

    /// Describes the failed records by error, each with the errors that the broker had given.
    pub fn failures_in_words(&self) -> impl Iterator<Item = String> {
        self.failures.iter().map(|(error, count)| {
            let behind = self.broker_errors.iter().filter(|behind| behind.producer_error == *error);
            let answers: Vec<String> = behind
                .map(|behind| match behind.count {
                    all if all == *count => behind.broker_error.clone(),
                    some => format!("{} for {some}", behind.broker_error),
                })
                .collect();
            let lead = if answers.is_empty() { "" } else { "; the broker had answered " };
            format!("{count} with {error}{lead}{}", answers.join(", "))
        })
    }
}
