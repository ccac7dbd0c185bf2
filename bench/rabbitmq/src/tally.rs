//! Counts the messages and latencies of one load on RabbitMQ.

use trial_node::Time;
use trial_reports::{BenchInterval, GroupResult, Histogram, LoadResult, PackedHistogram};
use trial_sorted::SortedMap;

/// A message that RabbitMQ has confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Confirmed {
    /// Intended send time.
    pub intended: Time,
    /// Actual send time.
    pub sent: Time,
    /// Arrival time of the confirm.
    pub at: Time,
    /// Size of key and value.
    pub bytes: u64,
}

/// Collects the figures of a load.
#[derive(Debug)]
pub struct Tally {
    measuring: bool,
    total: Totals,
    latest: Latest,
    /// Messages confirmed or rejected since the stage began.
    answered: u64,
    /// Messages confirmed since the session began.
    stored: u64,
    /// Messages read or purged since the session began, per group.
    gone: Vec<u64>,
}

#[derive(Debug, Default)]
struct Totals {
    acked_records: u64,
    acked_bytes: u64,
    failed: SortedMap<String, u64>,
    produce: Histogram,
    waiting: Histogram,
    /// Message count and end-to-end latency, per group.
    read: Vec<(u64, Histogram)>,
}

#[derive(Debug, Default)]
struct Latest {
    acked_records: u64,
    acked_bytes: u64,
    read_records: u64,
    produce: Histogram,
    end_to_end: Histogram,
}

impl Totals {
    fn new(groups: usize) -> Totals {
        Totals { read: vec![Default::default(); groups], ..Totals::default() }
    }
}

impl Tally {
    pub fn new(groups: usize) -> Tally {
        Tally {
            measuring: false,
            total: Totals::new(groups),
            latest: Latest::default(),
            answered: 0,
            stored: 0,
            gone: vec![0; groups],
        }
    }

    /// Records a confirmed message.
    pub fn confirmed(&mut self, message: &Confirmed) {
        let Confirmed { intended, sent, at, bytes } = *message;
        let took = at.since(intended).0;
        self.answered += 1;
        self.stored += 1;
        self.latest.acked_records += 1;
        self.latest.acked_bytes += bytes;
        self.latest.produce.record(took);
        if self.measuring {
            self.total.acked_records += 1;
            self.total.acked_bytes += bytes;
            self.total.produce.record(took);
            self.total.waiting.record(sent.since(intended).0);
        }
    }

    /// Records a message that RabbitMQ could not store.
    pub fn refused(&mut self) {
        self.answered += 1;
        if self.measuring {
            *self.total.failed.entry("basic.nack".to_owned()).or_default() += 1;
        }
    }

    /// Records a delivery to a consumer in `group`.
    pub fn read(&mut self, group: usize, intended: Time, at: Time) {
        let took = at.since(intended).0;
        self.gone[group] += 1;
        self.latest.read_records += 1;
        self.latest.end_to_end.record(took);
        if self.measuring {
            let (records, end_to_end) = &mut self.total.read[group];
            *records += 1;
            end_to_end.record(took);
        }
    }

    /// Records messages that were purged before `group` read them.
    pub fn purged(&mut self, group: usize, messages: u64) {
        self.gone[group] += messages;
    }

    /// Returns each group's number of unread messages.
    pub fn lags(&self) -> impl Iterator<Item = u64> {
        // A message can be read before its producer gets the confirm.
        self.gone.iter().map(|gone| self.stored.saturating_sub(*gone))
    }

    /// Returns how many of the `intended` messages are neither confirmed nor rejected yet.
    pub fn backlog(&self, intended: u64) -> u64 {
        intended.saturating_sub(self.answered)
    }

    /// Begins a stage and resets the backlog count.
    pub fn begin_stage(&mut self) {
        self.answered = 0;
    }

    /// Begins a measurement and resets the totals.
    pub fn begin(&mut self) {
        self.measuring = true;
        self.total = Totals::new(self.gone.len());
    }

    /// Ends an interval. `intended` is the number of messages due since the stage began.
    pub fn interval(&mut self, (from, now): (Time, Time), intended: u64) -> BenchInterval {
        let latest = std::mem::take(&mut self.latest);
        let at = |histogram: &Histogram, quantile| {
            (histogram.count() > 0).then(|| histogram.at_quantile(quantile))
        };
        let packed =
            |histogram: &Histogram| (histogram.count() > 0).then(|| PackedHistogram::from(histogram));
        BenchInterval {
            from_ns: from.0,
            length_ns: now.since(from).0,
            measured: self.measuring,
            acked_records: latest.acked_records,
            acked_bytes: latest.acked_bytes,
            read_records: latest.read_records,
            backlog: self.backlog(intended),
            lag: self.lags().sum(),
            produce_p50_ns: at(&latest.produce, 0.5),
            produce_p99_ns: at(&latest.produce, 0.99),
            end_to_end_p50_ns: at(&latest.end_to_end, 0.5),
            end_to_end_p99_ns: at(&latest.end_to_end, 0.99),
            client_cpu_permille: None,
            batch_bytes: 0,
            produce: packed(&latest.produce),
            end_to_end: packed(&latest.end_to_end),
        }
    }

    /// Ends the measurement. The batch counters are zero because RabbitMQ has no batches.
    pub fn end(&mut self, name: &str, groups: &[String], intended: u64) -> LoadResult {
        self.measuring = false;
        let lags: Vec<u64> = self.lags().collect();
        let total = std::mem::replace(&mut self.total, Totals::new(groups.len()));
        let group = |((name, (read_records, end_to_end)), lag): ((&String, (u64, Histogram)), u64)| {
            GroupResult { name: name.clone(), read_records, batch_bytes: 0, lag, end_to_end }
        };
        LoadResult {
            name: name.to_owned(),
            offered_per_1000_s: None,
            acked_records: total.acked_records,
            acked_bytes: total.acked_bytes,
            batches: 0,
            batch_bytes: 0,
            failed: total.failed,
            unread: 0,
            partitions: Vec::new(),
            backlog: self.backlog(intended),
            produce: total.produce,
            waiting: total.waiting,
            groups: groups.iter().zip(total.read).zip(lags).map(group).collect(),
            series: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    fn confirmed(intended: u64, sent: u64, at: u64) -> Confirmed {
        Confirmed { intended: Time(intended * MS), sent: Time(sent * MS), at: Time(at * MS), bytes: 100 }
    }

    fn near(ns: Option<u64>) -> Option<u64> {
        ns.map(|ns| (ns + MS / 2) / MS)
    }

    #[test]
    fn latency_counts_from_the_intended_time_to_the_confirm_and_to_each_group() {
        let mut tally = Tally::new(2);
        tally.confirmed(&confirmed(0, 1, 2));
        tally.begin();
        tally.confirmed(&confirmed(10, 13, 30));
        tally.read(0, Time(10 * MS), Time(25 * MS));
        tally.read(1, Time(10 * MS), Time(50 * MS));
        tally.refused();
        assert_eq!(tally.lags().collect::<Vec<_>>(), [1, 1]);
        let result = tally.end("orders", &["billing".to_owned(), "audit".to_owned()], 5);
        assert_eq!((result.acked_records, result.acked_bytes, result.backlog), (1, 100, 2));
        assert_eq!((near(result.produce.max()), near(result.waiting.max())), (Some(20), Some(3)));
        assert_eq!(result.failed, SortedMap::from([("basic.nack".to_owned(), 1)]));
        let groups: Vec<_> = result
            .groups
            .iter()
            .map(|group| (group.name.as_str(), group.read_records, group.lag, near(group.end_to_end.max())))
            .collect();
        assert_eq!(groups, [("billing", 1, 1, Some(15)), ("audit", 1, 1, Some(40))]);
    }

    #[test]
    fn counters_reset_each_interval() {
        let mut tally = Tally::new(1);
        tally.confirmed(&confirmed(0, 0, 4));
        let first = tally.interval((Time(0), Time(10 * MS)), 3);
        assert_eq!((first.acked_records, first.backlog, first.lag, first.measured), (1, 2, 1, false));
        assert_eq!((near(first.produce_p50_ns), first.end_to_end_p50_ns), (Some(4), None));
        tally.begin();
        tally.read(0, Time(0), Time(12 * MS));
        let second = tally.interval((Time(10 * MS), Time(20 * MS)), 3);
        assert_eq!((second.acked_records, second.read_records, second.lag), (0, 1, 0));
        assert!(second.measured && second.produce.is_none() && second.end_to_end.is_some());
    }

    #[test]
    fn a_new_stage_resets_backlog_but_keeps_lag() {
        let mut tally = Tally::new(1);
        tally.confirmed(&confirmed(0, 0, 1));
        tally.begin_stage();
        assert_eq!((tally.backlog(0), tally.backlog(4)), (0, 4));
        assert_eq!(tally.lags().sum::<u64>(), 1);
        tally.purged(0, 1);
        assert_eq!(tally.lags().sum::<u64>(), 0);
    }
}
