//! Puts outages, groups and record counts into words, so that the terminal and the page say the same.

use std::cmp::Reverse;

use crate::{
    Anomaly, AnomalyKind, ExpectedHarm, FaultSpan, Fencing, GroupFigures, Mishandling, Outage, OutageKind,
    PipelineRecord, Reason, RunRecord, Transactions,
};
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_text::format::{count, counted, listed, moment, span};

/// The most faults that are named beside an outage or a loss.
const FAULTS_MAX: usize = 3;

/// A count of records that went wrong. Every output words it from here.
#[derive(Clone, Debug)]
pub struct RecordCount {
    /// A short name, such as `lost`.
    pub name: &'static str,
    /// The pipeline whose inputs it counts; `None` if it is about the log or about reads.
    pub pipeline: Option<String>,
    /// The matching entries of [`RunRecord::anomalies`], if it has any for this count.
    pub kind: Option<AnomalyKind>,
    /// The number of records.
    pub count: u64,
    /// The number, and what it counts.
    pub in_words: String,
    /// False for reads that are repeated, which every guarantee allows.
    pub is_harm: bool,
    /// The way in which a scenario can demand it.
    pub expected_as: Option<ExpectedHarm>,
}

impl RecordCount {
    /// Returns true if it counts records that the log or a pipeline lost.
    pub fn is_loss(&self) -> bool {
        self.kind == Some(AnomalyKind::Lost)
            || matches!(self.expected_as, Some(ExpectedHarm::PipelineLost { .. }))
    }

    /// Returns the words that follow the number in a short form: `lost`, or `lost by pipeline billing`.
    pub fn title(&self) -> String {
        match &self.pipeline {
            Some(group) => format!("{} by pipeline {group}", self.name),
            None => self.name.to_owned(),
        }
    }
}

impl PipelineRecord {
    /// Returns the counts of inputs that were lost and duplicated.
    fn record_counts(&self) -> [RecordCount; 2] {
        let group = &self.group;
        let figure = |name, inputs, outputs: &str, harm| RecordCount {
            name,
            pipeline: Some(group.clone()),
            kind: None,
            count: inputs,
            in_words: format!("{} of pipeline {group} with {outputs}", counted(inputs, "input")),
            is_harm: true,
            expected_as: Some(harm),
        };
        [
            figure("lost", self.lost, "no output", ExpectedHarm::PipelineLost { group: group.clone() }),
            figure(
                "duplicated",
                self.duplicated,
                "more than one output",
                ExpectedHarm::PipelineDuplicated { group: group.clone() },
            ),
        ]
    }
}

impl FaultSpan {
    /// Says how a period lies to the fault. That is all that a single run shows.
    fn preposition(&self, from_ns: u64, to_ns: u64) -> &'static str {
        if self.to_ns <= from_ns {
            "after"
        } else if self.from_ns >= to_ns {
            "before"
        } else if self.from_ns == self.to_ns {
            "around"
        } else {
            "during"
        }
    }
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
            Some(to) => format!("from {} to {}", moment(self.from_ns), moment(to)),
            None => format!("from {}, never ended", moment(self.from_ns)),
        }
    }

    /// Describes each reason, with its times unless it applied throughout.
    pub fn reasons_in_words(&self, end_ns: u64) -> impl Iterator<Item = String> {
        let length = self.length_ns(end_ns);
        self.reasons.iter().map(move |Reason { what, from_ns, to_ns, .. }| {
            if to_ns.saturating_sub(*from_ns) >= length - length / 16 {
                what.clone()
            } else {
                format!("{} to {}: {what}", moment(*from_ns), moment(*to_ns))
            }
        })
    }
}

impl Transactions {
    /// Lists the outcomes.
    pub fn in_words(&self) -> String {
        let [committed, aborted, unknown] = [self.committed, self.aborted, self.unknown].map(count);
        format!("{committed} committed, {aborted} aborted, {unknown} in doubt")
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

    /// Counts periods of [`GroupFigures::rebalances`] after the first. A static member joins again without a rebalance.
    pub fn later_joins_in_words(periods: usize) -> String {
        match periods {
            0 => "0 later rebalances".to_owned(),
            1 => "1 later join or rebalance".to_owned(),
            _ => format!("{} later joins or rebalances", count(periods as u64)),
        }
    }

    /// Describes the group: first its joins and lag, then anything that went wrong.
    pub fn in_words(&self) -> Vec<String> {
        let rebalances = GroupFigures::later_joins_in_words(self.rebalances.len().saturating_sub(1));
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
            lines.push(format!("read nothing for {length}, from {} to {}", moment(*from), moment(*to)));
        }
        lines.extend(self.slow_polls());
        if self.read_again_records > 0 {
            lines.push(format!("read {} again", counted(self.read_again_records, "record")));
        }
        lines
    }
}

impl RunRecord {
    /// Returns the counts of records that were lost, duplicated, out of order and read again. The log and each
    /// pipeline are counted apart, and a zero stands only where all of them have one.
    pub fn record_counts(&self) -> Vec<RecordCount> {
        use AnomalyKind::{Duplicated, Lost, OutOfOrder};
        let own = [
            ("lost", Some(Lost), self.lost_records, "acknowledged record", "missing from the log at the end"),
            ("duplicated", Some(Duplicated), self.duplicated_records, "record", "written to the log again"),
            (
                "out of order",
                Some(OutOfOrder),
                self.out_of_order_records,
                "record",
                "in the log behind one that the producer sent later",
            ),
            ("read again", None, self.read_again_records, "record", "delivered to the same group again"),
        ];

        let mut counts = Vec::new();
        for (name, kind, count, noun, meaning) in own {
            let of_pipelines = self.pipelines.iter().flat_map(PipelineRecord::record_counts);
            let of_pipelines = Vec::from_iter(of_pipelines.filter(|it| it.name == name && it.count > 0));
            if count > 0 || of_pipelines.is_empty() {
                let in_words = format!("{} {meaning}", counted(count, noun));
                let is_harm = kind.is_some();
                counts.push(RecordCount {
                    name,
                    pipeline: None,
                    kind,
                    count,
                    in_words,
                    is_harm,
                    expected_as: None,
                });
            }
            counts.extend(of_pipelines);
        }
        counts
    }

    /// Counts the records that went wrong in services, by their fate in words, each with its kind. It leaves out zeros.
    pub fn service_record_counts(&self) -> SortedMap<&'static str, (u64, Mishandling)> {
        let own = self
            .with_clusters()
            .flat_map(|it| it.services.presentations())
            .flat_map(|service| service.record_counts());
        let mishandled = self.mishandled.iter().filter_map(|it| match it.how {
            Mishandling::Late => Some((it.count, it.how, "dropped as late")),
            Mishandling::Failed => Some((it.count, it.how, "not processed")),
            _ => None,
        });

        let mut counts = SortedMap::new();
        for (records, how, fate) in own.chain(mishandled).filter(|(records, ..)| *records > 0) {
            let (sum, _) = counts.entry(fate).or_insert((0, how));
            *sum += records;
        }
        counts
    }

    /// Says what became of the records that Trial's clients sent. The parts add up to the whole.
    pub fn sends_in_words(&self) -> String {
        let mut words = format!("{} sent", count(self.sent_records));
        if self.scheduled_records > self.sent_records {
            words += &format!(" (of {} scheduled)", count(self.scheduled_records));
        }
        words +=
            &format!(", {} acknowledged, {} failed", count(self.acked_records), count(self.failed_records));

        let unsettled =
            self.sent_records.saturating_sub(self.acked_records).saturating_sub(self.failed_records);
        if unsettled > 0 {
            words += &format!(", {} without an outcome", count(unsettled));
        }
        words
    }

    /// Returns true if one of Trial's consumer workloads took part.
    pub fn has_readers(&self) -> bool {
        self.read_records > 0 || !self.groups.is_empty()
    }

    /// Lists the outages that clients had.
    pub fn noticed_outages(&self) -> impl Iterator<Item = &Outage> {
        self.outages.iter().filter(|outage| !outage.unnoticed)
    }

    /// Returns the longest outage that clients had, counting those that never ended up to the end of the run. One of
    /// the quorum or of an internal topic only counts if no topic or group had any, because clients feel it through those.
    pub fn longest_outage(&self) -> Option<&Outage> {
        self.noticed_outages().min_by_key(|outage| {
            (outage.kind > OutageKind::Group, Reverse(outage.length_ns(self.simulated_ns)), outage.kind)
        })
    }

    /// Returns the longest outage of any kind, noticed or not, which is the one that `outage_max` bounds.
    pub fn longest_of_all_outages(&self) -> Option<&Outage> {
        self.outages.iter().min_by_key(|outage| (Reverse(outage.length_ns(self.simulated_ns)), outage.kind))
    }

    /// Returns true if an outage that clients had lasted until the run ended.
    pub fn has_ongoing_outage(&self) -> bool {
        self.noticed_outages().any(|outage| outage.to_ns.is_none())
    }

    /// Returns at most `max` outages that clients had: the worst of each kind, then the others. Those that never ended are worst,
    /// then the longest.
    pub fn worst_outages(&self, max: usize) -> Vec<&Outage> {
        let mut outages: Vec<&Outage> = self.noticed_outages().collect();
        outages.stable_sort_by_key(|o| (o.to_ns.is_some(), Reverse(o.length_ns(self.simulated_ns)), o.kind));
        let mut kinds = SortedSet::new();
        let (mut outages, others): (Vec<_>, Vec<_>) = outages.into_iter().partition(|o| kinds.insert(o.kind));
        outages.extend(others);
        outages.truncate(max);
        outages
    }

    /// Returns at most `max` groups, highest lag first.
    pub fn worst_groups(&self, max: usize) -> Vec<&GroupFigures> {
        let mut groups: Vec<&GroupFigures> = self.groups.iter().collect();
        groups.stable_sort_by_key(|group| Reverse(group.lag_max));
        groups.truncate(max);
        groups
    }

    /// Places a period among the first few of these faults: `during F2 (kill the process of broker-1)`.
    fn among_faults(&self, faults: &[usize], from_ns: u64, to_ns: u64) -> Option<String> {
        let mut known = Vec::from_iter(
            faults.iter().filter_map(|index| Some((*index, self.timeline.faults.get(*index)?))),
        );
        known.stable_sort_by_key(|(index, fault)| (fault.from_ns, *index));

        let mut phrases = Vec::new();
        let mut previous = "";
        for (index, fault) in known {
            let preposition = fault.preposition(from_ns, to_ns);
            let lead = if preposition == previous { String::new() } else { format!("{preposition} ") };
            phrases.push(format!("{lead}F{} ({})", index + 1, fault.what));
            previous = preposition;
        }
        (!phrases.is_empty()).then(|| listed(&phrases, FAULTS_MAX))
    }

    /// Places an outage among the faults that touched what it waited for.
    pub fn faults_of(&self, outage: &Outage) -> Option<String> {
        self.among_faults(&outage.faults, outage.from_ns, outage.to_ns.unwrap_or(u64::MAX))
    }

    /// Describes where and when records went wrong.
    pub fn anomaly_in_words(&self, anomaly: &Anomaly) -> String {
        let Anomaly { partition, from_ns, to_ns, faults, .. } = anomaly;
        let faults = self.among_faults(faults, *from_ns, *to_ns).map(|faults| format!(", {faults}"));
        format!(
            "{} in {partition}, written from {} to {}{}",
            count(anomaly.count),
            moment(*from_ns),
            moment(*to_ns),
            faults.unwrap_or_default()
        )
    }

    /// Returns true if the report names faults or known causes that `trial why` could prove and has not.
    pub fn has_unproved_causes(&self) -> bool {
        let names_suspects = self.outages.iter().any(|outage| !outage.faults.is_empty())
            || self.anomalies.iter().any(|anomaly| !anomaly.faults.is_empty())
            || self.causes.iter().any(|cause| cause.violations > 0)
            || self.why.iter().flat_map(|why| &why.chains).any(|chain| !chain.cause.is_empty());
        names_suspects
            && self.why.as_ref().is_none_or(|why| self.has_held() && why.effort.is_none())
            && self.real.is_none()
            && !self.in_real_time()
            && self.outside.is_none()
    }

    /// Counts the records that their producers took for written, including those of external clients.
    pub fn all_acked_records(&self) -> u64 {
        self.acked_records + self.outside.as_ref().map_or(0, |it| it.acked_records + it.acks_0_records)
    }

    /// Describes the failed records by error, each with the errors that the broker had given.
    pub fn failures_in_words(&self) -> impl Iterator<Item = String> {
        self.failures.iter().map(|(error, count)| {
            let behind = self.broker_errors.iter().filter(|behind| behind.producer_error == *error);
            let answers: Vec<String> = behind
                .map(|behind| match behind.count {
                    all if all == *count => behind.broker_error.clone(),
                    some => format!("{} for {}", behind.broker_error, self::count(some)),
                })
                .collect();
            let lead = if answers.is_empty() { "" } else { "; the broker had answered " };
            format!("{} with {error}{lead}{}", self::count(*count), answers.join(", "))
        })
    }
}
