//! Finds where and when records were lost, repeated or late, as rows for the timeline.

use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_text::format::{counted, listed, span};

use crate::{
    AnomalyKind, GroupFigures, Mishandled, Mishandling, OutageKind, RecordPeriod, RunRecord, ShareGroupRecord,
};

/// A write that takes this long is late.
const LATE_NS: u64 = 1_000_000_000;
/// The most groups and services that get rows.
const READERS_MAX: usize = 4;

/// What a row shows, gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RowKind {
    Lost,
    Duplicated,
    Reordered,
    Failed,
    Late,
    Rebalance,
}

impl RowKind {
    fn of(how: Mishandling) -> RowKind {
        match how {
            Mishandling::Late | Mishandling::Dropped => RowKind::Lost,
            Mishandling::Surplus | Mishandling::Repeated => RowKind::Duplicated,
            Mishandling::Failed => RowKind::Failed,
        }
    }

    pub fn class(self) -> &'static str {
        match self {
            RowKind::Lost => "lost",
            RowKind::Duplicated => "duplicated",
            RowKind::Reordered => "reordered",
            RowKind::Failed => "failed",
            RowKind::Late => "late",
            RowKind::Rebalance => "rebalanced",
        }
    }
}

/// Bars of one kind that share a label.
pub(super) struct RecordRow {
    pub kind: RowKind,
    /// The bars, by their start.
    pub periods: Vec<(u64, u64)>,
    /// Ways to say it, the longest first. There is at least one.
    pub wordings: Vec<String>,
}

impl RecordRow {
    /// Returns `None` without periods.
    fn new(kind: RowKind, mut periods: Vec<(u64, u64)>, wordings: Vec<String>) -> Option<RecordRow> {
        periods.stable_sort();
        (!periods.is_empty()).then_some(RecordRow { kind, periods, wordings })
    }

    fn of_records(kind: RowKind, records: &[RecordPeriod], wordings: Vec<String>) -> Option<RecordRow> {
        RecordRow::new(kind, records.iter().map(|period| (period.from_ns, period.to_ns)).collect(), wordings)
    }
}

/// Writes that went wrong in one way on one broker.
#[derive(Default)]
struct Writes<'a> {
    records: u64,
    partitions: SortedSet<&'a str>,
    periods: Vec<(u64, u64)>,
}

/// The writes that went wrong, by broker. Those whose broker is not known have `None`.
pub(super) struct WriteRows<'a> {
    by_broker: SortedMap<Option<&'a str>, SortedMap<RowKind, Writes<'a>>>,
    end_ns: u64,
}

impl<'a> WriteRows<'a> {
    /// Puts a record that went wrong on the broker that acknowledged it, and a wait on the leader at its start.
    pub fn of(record: &'a RunRecord) -> WriteRows<'a> {
        let mut rows = WriteRows { by_broker: SortedMap::new(), end_ns: record.simulated_ns };
        for anomaly in &record.anomalies {
            let kind = match anomaly.kind {
                AnomalyKind::Lost => RowKind::Lost,
                AnomalyKind::Duplicated => RowKind::Duplicated,
                AnomalyKind::OutOfOrder => RowKind::Reordered,
            };
            let mut unplaced = anomaly.count;
            for (broker, periods) in &anomaly.by_broker {
                for period in periods {
                    rows.add(Some(broker), kind, &anomaly.partition, *period);
                    unplaced = unplaced.saturating_sub(period.count);
                }
            }
            if unplaced > 0 {
                let rest = RecordPeriod { from_ns: anomaly.from_ns, to_ns: anomaly.to_ns, count: unplaced };
                rows.add(None, kind, &anomaly.partition, rest);
            }
        }

        for wait in &record.unavailability {
            let to_ns = wait.to_ns.unwrap_or(record.simulated_ns);
            // A shorter wait matters only if it may be what failed the run.
            if to_ns.saturating_sub(wait.from_ns) < LATE_NS && record.has_held() {
                continue;
            }
            let so_far = record.timeline.partitions.iter();
            let so_far =
                so_far.filter(|span| span.partition == wait.partition && span.from_ns <= wait.from_ns);
            let leader = so_far.rev().find_map(|span| span.leader.as_deref());
            rows.add(
                leader,
                RowKind::Late,
                &wait.partition,
                RecordPeriod { from_ns: wait.from_ns, to_ns, count: 0 },
            );
        }
        rows
    }

    fn add(&mut self, broker: Option<&'a str>, kind: RowKind, partition: &'a str, period: RecordPeriod) {
        let writes = self.by_broker.entry(broker).or_default().entry(kind).or_default();
        writes.records = writes.records.saturating_add(period.count);
        writes.partitions.insert(partition);
        writes.periods.push((period.from_ns, period.to_ns));
    }

    pub fn has_other_than(&self, broker: &str, kind: RowKind) -> bool {
        self.by_broker.iter().any(|(own, kinds)| *own == Some(broker) && kinds.keys().any(|own| *own != kind))
    }

    /// Removes a broker's rows.
    pub fn take(&mut self, broker: &str) -> Vec<RecordRow> {
        let key = self.by_broker.keys().find(|own| **own == Some(broker)).copied();
        let kinds = key.and_then(|key| self.by_broker.remove(&key)).unwrap_or_default();
        kinds.into_iter().filter_map(|(kind, writes)| writes.into_row(kind, self.end_ns)).collect()
    }

    /// Joins the rows that no broker's lane has taken.
    pub fn rest(self) -> Vec<RecordRow> {
        let mut joined: SortedMap<RowKind, Writes<'_>> = SortedMap::new();
        for (kind, writes) in self.by_broker.into_iter().flat_map(|(_, kinds)| kinds) {
            let all = joined.entry(kind).or_default();
            all.records = all.records.saturating_add(writes.records);
            all.partitions.extend(writes.partitions);
            all.periods.extend(writes.periods);
        }
        joined.into_iter().filter_map(|(kind, writes)| writes.into_row(kind, self.end_ns)).collect()
    }
}

impl Writes<'_> {
    fn into_row(self, kind: RowKind, end_ns: u64) -> Option<RecordRow> {
        let place = named(&self.partitions);
        let records = counted(self.records, "record");
        let wordings = match kind {
            RowKind::Lost => vec![
                format!("{} of {place} lost", counted(self.records, "acknowledged record")),
                format!("{records} lost"),
            ],
            RowKind::Duplicated => {
                vec![format!("{records} of {place} duplicated"), format!("{records} duplicated")]
            }
            RowKind::Reordered => {
                vec![format!("{records} of {place} out of order"), format!("{records} out of order")]
            }
            _ => {
                let wait = longest(&self.periods, end_ns);
                vec![format!("writes to {place} stalled {wait}"), format!("writes stalled {wait}")]
            }
        };
        RecordRow::new(kind, self.periods, wordings)
    }
}

fn named(partitions: &SortedSet<&str>) -> String {
    match partitions.len() {
        1 | 2 => Vec::from_iter(partitions.iter().copied()).join(" and "),
        many => counted(many as u64, "partition"),
    }
}

/// Continues "stalled" with the length of the longest period.
fn longest(periods: &[(u64, u64)], end_ns: u64) -> String {
    let lengths = || periods.iter().map(|(from_ns, to_ns)| to_ns.saturating_sub(*from_ns));
    let most = span(lengths().max().unwrap_or(0));
    if periods.iter().any(|(_, to_ns)| *to_ns >= end_ns) {
        "until the end".to_owned()
    } else if lengths().all(|length| span(length) == most) {
        format!("for {most}")
    } else {
        format!("for up to {most}")
    }
}

/// Lists the rows of producers that belong to no broker: failed sends, and slow writes if none stalled.
pub(super) fn of_producers(record: &RunRecord) -> Vec<RecordRow> {
    let failed = format!("{} failed", counted(record.failed_records, "send"));
    let errors = listed(&Vec::from_iter(record.failures.keys().cloned()), 2);
    let wordings = vec![format!("{failed} with {errors}"), failed];
    let mut rows = Vec::from_iter(RecordRow::of_records(RowKind::Failed, &record.failed_periods, wordings));

    if record.unavailability.is_empty() {
        let series = &record.series;
        let start = |index: u64| series.interval_ns.saturating_mul(index);
        let slow = (0..).zip(&series.produce_max).filter(|(_, latency_ns)| **latency_ns >= LATE_NS);
        let periods = slow.map(|(index, _)| (start(index), start(index + 1))).collect();
        let words = format!("writes took up to {}", span(record.latency_ns.produce.max));
        rows.extend(RecordRow::new(RowKind::Late, periods, vec![words]));
    }
    rows
}

/// Lists the consumer groups and services to which something happened, the gravest first, each with its rows.
pub(super) fn of_consumers(record: &RunRecord) -> Vec<(String, Vec<RecordRow>)> {
    let mut readers: SortedMap<String, Vec<RecordRow>> = SortedMap::new();
    let mut add = |name: &str, row: Option<RecordRow>| {
        if let Some(row) = row {
            readers.entry(name.to_owned()).or_default().push(row);
        }
    };

    for pipeline in &record.pipelines {
        for (kind, records, periods) in [
            (RowKind::Lost, pipeline.lost, &pipeline.lost_periods),
            (RowKind::Duplicated, pipeline.duplicated, &pipeline.duplicated_periods),
        ] {
            let words = format!("{} {}", counted(records, "record"), kind.class());
            let wordings = vec![format!("{words} between {} and {}", pipeline.from, pipeline.to), words];
            add(&format!("group {}", pipeline.group), RecordRow::of_records(kind, periods, wordings));
        }
    }
    for mishandled in &record.mishandled {
        add(&mishandled.by, of_service(mishandled));
    }
    for group in &record.groups {
        // What a pipeline reads again does no damage unless it comes out twice.
        if record.pipelines.iter().all(|pipeline| group.group.as_ref() != Some(&pipeline.group)) {
            let words = format!("{} read again", counted(group.read_again_records, "record"));
            add(
                &group.name,
                RecordRow::of_records(RowKind::Duplicated, &group.read_again_periods, vec![words]),
            );
        }
        add(
            &group.name,
            outages(record, OutageKind::Group, &group.name).or_else(|| rebalances(record, group)),
        );
    }
    for group in &record.share_groups {
        let name = ShareGroupRecord::name_of(&group.group);
        add(&name, outages(record, OutageKind::Group, &name));
    }

    let mut readers = Vec::from_iter(readers);
    readers.stable_sort_by_key(|(_, rows)| rows.iter().map(|row| row.kind).min());
    readers.truncate(READERS_MAX);
    readers
}

/// Lists the records that services lost or repeated, at the first failed check. No other time is known for them.
pub(super) fn found_by_checks(record: &RunRecord) -> Vec<RecordRow> {
    let Some(check) = record.violations.first() else { return Vec::new() };
    let services = record.with_clusters().flat_map(|own| own.services.presentations());
    let counts = services.flat_map(|service| service.record_counts()).filter(|(records, ..)| *records > 0);
    let row = |(records, how, fate)| RecordRow {
        kind: RowKind::of(how),
        periods: vec![(check.at_ns, check.at_ns)],
        wordings: vec![format!("{} {fate}", counted(records, "record"))],
    };
    counts.map(row).collect()
}

/// Marks the first record that a service mishandled. The times of the others are not known.
fn of_service(mishandled: &Mishandled) -> Option<RecordRow> {
    let fate = match mishandled.how {
        Mishandling::Late => "dropped as late",
        Mishandling::Dropped => "dropped",
        Mishandling::Surplus => "duplicated",
        Mishandling::Repeated => "delivered again",
        Mishandling::Failed => "not processed",
    };
    let first = if mishandled.count > 1 { "the first of " } else { "" };
    let words = format!("{first}{} {fate}", counted(mishandled.count, "record"));
    RecordRow::new(RowKind::of(mishandled.how), vec![(mishandled.first_ns, mishandled.first_ns)], vec![words])
}

/// Returns the row of a group's rebalances, without those that formed it before the load began.
fn rebalances(record: &RunRecord, group: &GroupFigures) -> Option<RecordRow> {
    let idle = record.series.sent.iter().take_while(|sent| **sent == 0).count();
    let load_from_ns = record.series.interval_ns.saturating_mul(idle as u64);
    let later = group.rebalances.iter().skip(1).filter(|(from_ns, _)| *from_ns > load_from_ns);
    let periods = Vec::from_iter(later.copied());
    let words = GroupFigures::later_joins_in_words(periods.len());
    RecordRow::new(RowKind::Rebalance, periods, vec![words])
}

/// Returns the row of the outages that clients noticed in a group or in the metadata quorum.
pub(super) fn outages(record: &RunRecord, kind: OutageKind, name: &str) -> Option<RecordRow> {
    let end_ns = record.simulated_ns;
    let own =
        Vec::from_iter(record.noticed_outages().filter(|outage| outage.kind == kind && outage.name == name));
    let periods = Vec::from_iter(own.iter().map(|outage| (outage.from_ns, outage.to_ns.unwrap_or(end_ns))));
    let length = longest(&periods, end_ns);
    if kind == OutageKind::Quorum {
        return RecordRow::new(RowKind::Late, periods, vec![format!("no active controller {length}")]);
    }

    let partitions =
        SortedSet::from_iter(own.iter().flat_map(|outage| &outage.partitions).map(String::as_str));
    let mut wordings = vec![format!("reads stalled {length}")];
    if !partitions.is_empty() {
        wordings.insert(0, format!("reads of {} stalled {length}", named(&partitions)));
    }
    RecordRow::new(RowKind::Late, periods, wordings)
}
