//! Computes throughput, latency and availability from the client history.

use hdrhistogram::Histogram;
use trial_checkers::ShareAcceptance;
use trial_node::{ClientEvent, RecordId, Span, Time, TopicPartition, TransactionEvent, TransactionOutcome};
use trial_run_record::{Distribution, Latencies, RecordPeriod, Series, Transactions};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::TopicName;
use trial_world::HostId;

/// The bucket width of the time series.
const INTERVAL: Span = Span::from_secs(1);
/// A longer gap between a partition's acknowledgements may be an outage.
pub(crate) const GAP_MIN: Span = Span::from_millis(200);

/// A record handed to a producer.
#[derive(Clone, Copy, Default)]
struct Sent {
    /// The scheduled send time. Latency is measured from here.
    intended: Time,
    /// The time from which the record waited, and later the time it was acknowledged or failed.
    updated: Time,
    bytes: u32,
    /// The host of the broker that acknowledged it, plus one; zero if it is not known. It fits into the padding.
    acked_by: u16,
    is_waiting: bool,
}

/// A partition's acknowledgements.
#[derive(Clone, Debug, Default)]
pub(crate) struct Acks {
    last: Time,
    /// Periods longer than [`GAP_MIN`] with no acknowledgement, oldest first.
    silences: Vec<Silence>,
    /// The earliest wait start among records that failed since the last acknowledgement.
    given_up: Option<Time>,
    /// The last time a record failed after waiting.
    pub(crate) last_failure: Time,
    /// The highest latency, in ns.
    slowest: u64,
    /// The number of acknowledged records.
    pub(crate) records: u64,
    /// The producers that ever waited longer than [`GAP_MIN`].
    pub(crate) kept_waiting: SortedSet<HostId>,
}

#[derive(Clone, Debug)]
struct Silence {
    from: Time,
    to: Time,
    /// The earliest time a record is known to have been waiting. Records that complete later can move it
    /// back.
    waited_from: Option<Time>,
}

/// Counts the scenario's records and their latencies during a run.
#[derive(Clone)]
pub struct LoadFigures {
    records: Vec<Vec<Sent>>,
    produce: Latency,
    end_to_end: Latency,
    interval: Interval,
    series: Series,
    acks: SortedMap<TopicPartition, Acks>,
    /// The time each paused host last resumed. Waiting before that is not the cluster's fault.
    resumed: SortedMap<HostId, Time>,
    /// For each producer, the periods in which records were overdue because its `send()` blocked.
    pub(crate) blocked: SortedMap<HostId, Vec<(Time, Time)>>,
    /// The topic of each producer's first record.
    pub(crate) topics: SortedMap<u32, TopicName>,
    /// For each topic, the waits of the records that failed before they had a partition.
    unplaced: SortedMap<TopicName, Vec<(Time, Option<Time>)>>,
    /// Records handed to a producer.
    pub sent: u64,
    /// Records that were acknowledged.
    pub acked: u64,
    /// Their size.
    pub acked_bytes: u64,
    /// The outcomes of transactions.
    pub transactions: Transactions,
    /// Failed record counts, by error.
    pub failed: SortedMap<&'static str, u64>,
    /// The same by topic.
    pub(crate) failed_by_topic: SortedMap<TopicName, u64>,
    /// The times at which records failed.
    pub(crate) failed_periods: Vec<RecordPeriod>,
    /// Records that consumers read.
    pub read: u64,
    /// The last time at which a record was sent, acknowledged or read.
    pub last_moved: Option<Time>,
}

#[derive(Clone, Default)]
struct Interval {
    sent: u64,
    acked: u64,
    acked_bytes: u64,
    read: u64,
    produce: Vec<u64>,
    end_to_end: Vec<u64>,
}

/// A latency histogram with an exact minimum and maximum, which HDR would round to three digits.
#[derive(Clone)]
pub(crate) struct Latency {
    histogram: Histogram<u64>,
    min: u64,
    max: u64,
}

impl Latency {
    pub(crate) fn new() -> Latency {
        let histogram = Histogram::new_with_max(3_600_000_000_000, 3);
        let histogram = histogram.expect("an hour in ns and three digits are within HDR's range");
        Latency { histogram, min: u64::MAX, max: 0 }
    }

    pub(crate) fn record(&mut self, ns: u64) {
        self.histogram.saturating_record(ns);
        self.min = self.min.min(ns);
        self.max = self.max.max(ns);
    }
}

impl Default for LoadFigures {
    fn default() -> LoadFigures {
        LoadFigures {
            records: Vec::new(),
            produce: Latency::new(),
            end_to_end: Latency::new(),
            interval: Interval::default(),
            series: Series { interval_ns: INTERVAL.0, ..Series::default() },
            acks: SortedMap::new(),
            resumed: SortedMap::new(),
            blocked: SortedMap::new(),
            topics: SortedMap::new(),
            unplaced: SortedMap::new(),
            sent: 0,
            acked: 0,
            transactions: Transactions::default(),
            acked_bytes: 0,
            failed: SortedMap::new(),
            failed_by_topic: SortedMap::new(),
            failed_periods: Vec::new(),
            read: 0,
            last_moved: None,
        }
    }
}

impl LoadFigures {
    /// Records that a paused host has resumed.
    pub fn resumed(&mut self, at: Time, host: HostId) {
        self.resumed.insert(host, at);
    }

    /// Records an event from a client on `host`.
    pub(crate) fn event(&mut self, at: Time, host: HostId, event: &ClientEvent) {
        self.advance(at);

        match event {
            ClientEvent::SendInvoked { id, topic, intended, bytes, .. } => {
                self.sent += 1;
                self.last_moved = Some(at);
                self.interval.sent += 1;

                let producer = id.producer as usize;
                if self.records.len() <= producer {
                    self.records.resize_with(producer + 1, Vec::new);
                }
                let records = &mut self.records[producer];
                if records.is_empty() {
                    self.topics.insert(id.producer, topic.clone());
                }
                let index = id.sequence as usize;
                if records.len() <= index {
                    records.resize(index + 1, Sent::default());
                }
                records[index] =
                    Sent { intended: *intended, updated: at, bytes: *bytes, acked_by: 0, is_waiting: true };
            }
            ClientEvent::SendAcked { producer, sequences, tp, .. } => {
                self.last_moved = Some(at);
                let mut earliest = Time::MAX;
                let mut slowest = 0;
                for &sequence in sequences {
                    let sent = self.complete(at, RecordId { producer: *producer, sequence });
                    earliest = earliest.min(sent.updated);
                    let latency = at.since(sent.intended).0;
                    slowest = slowest.max(latency);
                    self.produce.record(latency);
                    self.interval.produce.push(latency);
                    self.interval.acked_bytes += u64::from(sent.bytes);
                    self.acked_bytes += u64::from(sent.bytes);
                }
                self.interval.acked += sequences.len() as u64;
                self.acked += sequences.len() as u64;

                let earliest = self.awake(host, earliest);
                let acks = self.acks_of(tp);
                acks.records += sequences.len() as u64;
                acks.slowest = acks.slowest.max(slowest);
                acks.waited_by(host, at.since(earliest)).add(at, earliest);
            }
            ClientEvent::SendFailed { producer, sequences, tp, error, .. } => {
                let count = sequences.len() as u64;
                *self.failed.entry(error).or_default() += count;
                RecordPeriod { from_ns: at.0, to_ns: at.0, count }.add_to(&mut self.failed_periods);
                if let Some(topic) = tp.as_ref().map(|tp| &tp.topic).or(self.topics.get(producer)) {
                    *self.failed_by_topic.entry(topic.clone()).or_default() += count;
                }

                let ids = sequences.iter().map(|&sequence| RecordId { producer: *producer, sequence });
                let earliest = ids.map(|id| self.complete(at, id).updated).min();
                let Some(earliest) = earliest.map(|from| self.awake(host, from)) else { return };
                if let Some(tp) = tp {
                    self.acks_of(tp).waited_by(host, at.since(earliest)).give_up(at, earliest);
                } else if let Some(topic) = self.topics.get(producer).filter(|_| at.since(earliest) > GAP_MIN)
                {
                    self.unplaced.entry(topic.clone()).or_default().push((earliest, Some(at)));
                }
            }
            ClientEvent::Polled { records, .. } => {
                self.interval.read += records.len() as u64;
                self.read += records.len() as u64;
                if !records.is_empty() {
                    self.last_moved = Some(at);
                }
            }
            ClientEvent::PositionReset { .. } | ClientEvent::ClientStarted { .. } | ClientEvent::Group(_) => {
            }
            ClientEvent::Transaction(TransactionEvent::Ended { outcome, .. }) => match outcome {
                TransactionOutcome::Committed => self.transactions.committed += 1,
                TransactionOutcome::Aborted => self.transactions.aborted += 1,
                TransactionOutcome::Unknown { .. } => self.transactions.unknown += 1,
            },
            ClientEvent::Transaction(_) => {}
        }
    }

    /// Notes that the application could not hand over a record before `at`. It has waited since it was due.
    pub(crate) fn held_back(&mut self, at: Time, host: HostId, id: RecordId) {
        let Some(due) = self.intended(id).map(|intended| self.awake(host, intended)) else { return };
        if at.since(due) <= GAP_MIN {
            return;
        }
        self.records[id.producer as usize][id.sequence as usize].updated = due;

        let periods = self.blocked.entry(host).or_default();
        match periods.last_mut() {
            Some((_, to)) if due <= *to => *to = at,
            _ => periods.push((due, at)),
        }
    }

    /// Notes which broker acknowledged a batch.
    pub(crate) fn acknowledged(&mut self, producer: u32, sequences: &[u64], broker: HostId) {
        let Some(records) = self.records.get_mut(producer as usize) else { return };
        let acked_by = u16::try_from(broker.0 + 1).unwrap_or(0);
        for sequence in sequences {
            if let Some(sent) = records.get_mut(*sequence as usize) {
                sent.acked_by = acked_by;
            }
        }
    }

    /// Returns the broker that acknowledged a record, if that is known.
    pub(crate) fn acked_by(&self, id: RecordId) -> Option<HostId> {
        Some(HostId(self.sent(id)?.acked_by.checked_sub(1)?.into()))
    }

    /// Returns the periods in which these records were written, each from its send to its outcome.
    pub fn write_periods(&self, ids: impl IntoIterator<Item = RecordId>) -> Vec<RecordPeriod> {
        let writes = ids.into_iter().filter(|id| self.sent(*id).is_some()).map(|id| self.under_way(id));
        RecordPeriod::joined(
            writes.map(|(from, to)| RecordPeriod { from_ns: from.0, to_ns: to.0, count: 1 }).collect(),
        )
    }

    /// Returns the one of these records that got its outcome last.
    pub fn latest(&self, ids: &[RecordId]) -> Option<RecordId> {
        ids.iter().copied().max_by_key(|id| self.sent(*id).map(|sent| sent.updated))
    }

    /// Records the end-to-end latency of a read.
    pub(crate) fn delivered(&mut self, latency: Span) {
        self.end_to_end.record(latency.0);
        self.interval.end_to_end.push(latency.0);
    }

    /// Returns the scheduled send time of a record that this run sent.
    pub(crate) fn intended(&self, id: RecordId) -> Option<Time> {
        self.sent(id).map(|sent| sent.intended)
    }

    /// Returns a record's scheduled send time, and the time it was acknowledged or failed.
    pub(crate) fn under_way(&self, id: RecordId) -> (Time, Time) {
        let sent = self.sent(id).copied().unwrap_or_default();
        (sent.intended, sent.updated.max(sent.intended))
    }

    /// Lists for each topic the waits that belong to no known partition. A record shows its partition only with its
    /// outcome, and has none if `send()` gave up. A wait without an end is that of a record without an outcome.
    pub(crate) fn unplaced_waits(&self) -> SortedMap<TopicName, Vec<(Time, Option<Time>)>> {
        let mut waits = self.unplaced.clone();
        for (producer, topic) in &self.topics {
            if let Some(first) = self.records[*producer as usize].iter().find(|sent| sent.is_waiting) {
                waits.entry(topic.clone()).or_default().push((first.updated, None));
            }
        }
        waits
    }

    fn sent(&self, id: RecordId) -> Option<&Sent> {
        self.records.get(id.producer as usize)?.get(id.sequence as usize)
    }

    /// Notes that a send has its outcome. Returns the record as it was before.
    fn complete(&mut self, at: Time, id: RecordId) -> Sent {
        let sent = self.records.get_mut(id.producer as usize).and_then(|r| r.get_mut(id.sequence as usize));
        sent.map(|sent| std::mem::replace(sent, Sent { updated: at, is_waiting: false, ..*sent }))
            .unwrap_or_default()
    }

    /// Returns the later of `from` and the time `host` last resumed.
    fn awake(&self, host: HostId, from: Time) -> Time {
        self.resumed.get(&host).map_or(from, |&resumed| resumed.max(from))
    }

    fn acks_of(&mut self, tp: &TopicPartition) -> &mut Acks {
        if !self.acks.contains_key(tp) {
            self.acks.insert(tp.clone(), Acks::default());
        }
        self.acks.get_mut(tp).expect("inserted above")
    }

    /// Closes the intervals that have ended by `at`.
    pub(crate) fn advance(&mut self, at: Time) {
        while at.0 >= (self.series.sent.len() as u64 + 1) * INTERVAL.0 {
            let mut interval = std::mem::take(&mut self.interval);
            let series = &mut self.series;
            series.sent.push(interval.sent);
            series.acked.push(interval.acked);
            series.acked_bytes.push(interval.acked_bytes);
            series.read.push(interval.read);
            let [p50, p99, max] = quantiles(&mut interval.produce);
            series.produce_p50.push(p50);
            series.produce_p99.push(p99);
            series.produce_max.push(max);
            let [p50, p99, max] = quantiles(&mut interval.end_to_end);
            series.end_to_end_p50.push(p50);
            series.end_to_end_p99.push(p99);
            series.end_to_end_max.push(max);
            interval.produce.clear();
            interval.end_to_end.clear();
            self.interval = Interval {
                produce: interval.produce,
                end_to_end: interval.end_to_end,
                ..Interval::default()
            };
        }
    }

    /// Returns the series up to `end`, including the last partial interval.
    /// Returns the figures per second, up to `end`.
    pub fn series(&mut self, end: Time) -> Series {
        self.advance(Time(end.0.next_multiple_of(INTERVAL.0)));
        self.series.clone()
    }

    /// Returns the distributions of all latencies so far.
    pub fn latencies(&self) -> Latencies {
        Latencies { produce: distribution(&self.produce), end_to_end: distribution(&self.end_to_end) }
    }

    /// Returns the distribution of the times from send to acceptance. Like the end-to-end latency of consumers, it
    /// leaves out the records that were sent before the group had started on their partition.
    pub fn acceptance_latency(&self, acceptances: impl Iterator<Item = ShareAcceptance>) -> Distribution {
        let mut latency = Latency::new();
        for ShareAcceptance { id, at, started_at } in acceptances {
            if let Some(sent) = self.intended(id).filter(|sent| *sent >= started_at) {
                latency.record(at.since(sent).0);
            }
        }
        distribution(&latency)
    }

    /// Returns the highest produce latency of each partition, in ns.
    pub fn slowest_writes(&self) -> SortedMap<String, u64> {
        self.acks().iter().map(|(tp, acks)| (tp.to_string(), acks.slowest)).collect()
    }

    pub(crate) fn acks(&self) -> &SortedMap<TopicPartition, Acks> {
        &self.acks
    }
}

impl Acks {
    fn waited_by(&mut self, producer: HostId, wait: Span) -> &mut Acks {
        if wait > GAP_MIN {
            self.kept_waiting.insert(producer);
        }
        self
    }

    /// Notes acknowledged records, the oldest of which had waited since `earliest`.
    fn add(&mut self, at: Time, earliest: Time) {
        let given_up = self.given_up.take();
        if at.since(self.last) > GAP_MIN {
            self.silences.push(Silence { from: self.last, to: at, waited_from: given_up });
        }
        self.last = at;
        self.waited(earliest);
    }

    /// Notes failed records, the oldest of which had waited since `earliest`.
    fn give_up(&mut self, at: Time, earliest: Time) {
        let from = earliest.max(self.last);
        // An immediate rejection does not count as waiting.
        if at.since(from) > GAP_MIN {
            self.last_failure = at;
            self.given_up = Some(self.given_up.map_or(from, |known| known.min(from)));
        }
        self.waited(earliest);
    }

    /// Marks every silence since `earliest` as having a waiting record.
    fn waited(&mut self, earliest: Time) {
        for silence in self.silences.iter_mut().rev().take_while(|silence| silence.to > earliest) {
            let from = earliest.max(silence.from);
            silence.waited_from = Some(silence.waited_from.map_or(from, |known| known.min(from)));
        }
    }

    /// Returns the outages: periods longer than [`GAP_MIN`] in which a record waited and none was
    /// acknowledged. The last is open-ended if a record failed and no acknowledgement followed. An idle
    /// partition does not count as unavailable.
    pub(crate) fn gaps(&self) -> impl Iterator<Item = (Time, Option<Time>)> {
        let waited = self.silences.iter().filter_map(|silence| Some((silence.waited_from?, silence.to)));
        let over = waited.filter(|(from, to)| to.since(*from) > GAP_MIN);
        over.map(|(from, to)| (from, Some(to))).chain(self.given_up.map(|from| (from, None)))
    }
}

/// Returns p50, p99 and the maximum, or zeros if `values` is empty.
pub(crate) fn quantiles(values: &mut [u64]) -> [u64; 3] {
    if values.is_empty() {
        return [0; 3];
    }
    let count = values.len();
    let mut at =
        |per_mille: usize| *values.select_nth_unstable((count * per_mille).div_ceil(1000).max(1) - 1).1;
    [at(500), at(990), at(1000)]
}

pub(crate) fn distribution(latency: &Latency) -> Distribution {
    let histogram = &latency.histogram;
    if histogram.is_empty() {
        return Distribution::default();
    }
    let at = |quantile| histogram.value_at_quantile(quantile).clamp(latency.min, latency.max);
    let mut curve: Vec<(u32, u64)> = Vec::new();
    for value in histogram.iter_quantiles(5) {
        let millionths = (value.quantile_iterated_to() * 1e6).round() as u32;
        curve.push((millionths, value.value_iterated_to().clamp(latency.min, latency.max)));
        if millionths >= 1_000_000 {
            break;
        }
    }
    Distribution {
        count: histogram.len(),
        min: latency.min,
        p50: at(0.5),
        p90: at(0.9),
        p99: at(0.99),
        p99_9: at(0.999),
        p99_99: at(0.9999),
        max: latency.max,
        curve,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use trial_node::{Content, Offset};

    fn invoke(load: &mut LoadFigures, sequence: u64, intended: u64) {
        let id = RecordId { producer: 0, sequence };
        let topic = TopicName("t".into());
        let intended = Time(intended);
        let invoked = ClientEvent::SendInvoked {
            id,
            topic,
            intended,
            bytes: 7,
            idempotent: true,
            acks: -1,
            content: Content::Plain,
        };
        load.event(intended, HostId(0), &invoked);
    }

    fn send(load: &mut LoadFigures, sequence: u64, intended: u64, acked: u64) {
        invoke(load, sequence, intended);
        let tp = TopicPartition::new("t", 0);
        let base_offset = Offset(0);
        let acknowledged = ClientEvent::SendAcked { producer: 0, sequences: vec![sequence], tp, base_offset };
        load.event(Time(acked), HostId(0), &acknowledged);
    }

    #[test]
    fn latency_counts_from_the_intended_time() {
        let mut load = LoadFigures::default();
        send(&mut load, 0, 1_000, 4_000);
        send(&mut load, 1, 1_500_000_000, 1_500_000_500);
        let series = load.series(Time(1_600_000_000));
        assert_eq!((series.sent, series.acked), (vec![1, 1], vec![1, 1]));
        assert_eq!((series.produce_p50, series.produce_max), (vec![3_000, 500], vec![3_000, 500]));
        let produce = load.latencies().produce;
        // The histogram alone would round these up to three significant digits.
        assert_eq!((produce.count, produce.min, produce.max), (2, 500, 3_000));
    }

    #[test]
    fn a_stretch_without_acknowledgements_is_a_gap() {
        let mut load = LoadFigures::default();
        for (sequence, intended, at) in [
            (0, 1_000_000_000, 1_000_000_000),
            (1, 1_100_000_000, 1_100_000_000),
            (2, 2_000_000_000, 3_000_000_000),
            (3, 9_000_000_000, 9_000_000_500),
        ] {
            send(&mut load, sequence, intended, at);
        }
        assert_eq!(gaps(&load), [(2_000, Some(3_000))], "nobody wrote from 3 s to 9 s");
    }

    /// The gaps of the only partition, in ms.
    fn gaps(load: &LoadFigures) -> Vec<(u64, Option<u64>)> {
        let acks = &load.acks()[&TopicPartition::new("t", 0)];
        acks.gaps().map(|(from, to)| (from.0 / 1_000_000, to.map(|to| to.0 / 1_000_000))).collect()
    }

    /// Builds `Acks` from (acknowledged at, waiting since) pairs in ms.
    fn acks(list: &[(u64, u64)]) -> Acks {
        let mut acks = Acks::default();
        for (at, earliest) in list {
            acks.add(Time(at * 1_000_000), Time(earliest * 1_000_000));
        }
        acks
    }

    #[test]
    fn gap_length_does_not_depend_on_acknowledgement_order() {
        let acks = acks(&[(1_000, 999), (5_000, 4_900), (9_000, 8_900), (9_001, 500), (9_002, 8_000)]);
        let gaps: Vec<_> =
            acks.gaps().map(|(from, to)| (from.0 / 1_000_000, to.unwrap().0 / 1_000_000)).collect();
        assert_eq!(gaps, [(500, 1_000), (1_000, 5_000), (5_000, 9_000)]);
    }

    #[test]
    fn failed_records_count_as_waiting() {
        let fail = |load: &mut LoadFigures, sequence, at| {
            let (sequences, tp) = (vec![sequence], Some(TopicPartition::new("t", 0)));
            let error = "REQUEST_TIMED_OUT";
            let failed = ClientEvent::SendFailed { producer: 0, sequences, tp, error, ambiguous: true };
            load.event(Time(at), HostId(0), &failed);
        };
        let mut load = LoadFigures::default();
        send(&mut load, 0, 1_000_000_000, 1_000_000_000);
        invoke(&mut load, 1, 2_000_000_000);
        fail(&mut load, 1, 6_000_000_000);
        assert_eq!(gaps(&load), [(2_000, None)]);
        send(&mut load, 2, 7_000_000_000, 9_000_000_000);
        assert_eq!(gaps(&load), [(2_000, Some(9_000))]);
        invoke(&mut load, 3, 20_000_000_000);
        fail(&mut load, 3, 20_000_000_500);
        assert_eq!(gaps(&load), [(2_000, Some(9_000))], "refused at once");
    }

    #[test]
    fn a_record_does_not_wait_for_the_cluster_while_its_producer_is_paused() {
        let mut load = LoadFigures::default();
        send(&mut load, 0, 1_000_000_000, 1_000_000_000);
        load.resumed(Time(8_000_000_000), HostId(1));
        send(&mut load, 1, 2_000_000_000, 9_000_000_000);
        assert_eq!(gaps(&load), [(2_000, Some(9_000))], "another host was paused");
        load.resumed(Time(19_000_000_000), HostId(0));
        send(&mut load, 2, 10_000_000_000, 19_100_000_000);
        assert_eq!(gaps(&load), [(2_000, Some(9_000))], "nobody waited for long");
        load.resumed(Time(29_000_000_000), HostId(0));
        send(&mut load, 3, 20_000_000_000, 31_000_000_000);
        assert_eq!(gaps(&load), [(2_000, Some(9_000)), (29_000, Some(31_000))], "it was awake for 2 s");
    }

    #[test]
    fn quantiles_are_observed_values() {
        let mut values: Vec<u64> = (1..=200).rev().collect();
        assert_eq!(quantiles(&mut values), [100, 198, 200]);
        assert_eq!(quantiles(&mut []), [0, 0, 0]);
    }
}
