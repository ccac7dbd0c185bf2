//! Uses end offsets as a second witness: they stand in for a missing counter of records, and check the others.
//!
//! A few minutes of data blur slow topics, because brokers are scraped in turn. The offsets of `kafka_exporter` then
//! correct the rates. Brokers that are never scraped make rates too low, so a note names the topics whose offsets rise
//! over 2.2 times as fast as their records. Transactions explain up to twice. With `kafka_exporter` alone, every group
//! with offsets counts.

use trial_sorted::{Sort, SortedMap};

use super::dots::flattened;
use super::estimate::sum;
use super::history::{Day, History, Window, by_topic};
use super::series::{Metric, Metrics, Scraping, Series};

/// The markers of transactions can double the offsets, and the timing of scrapes adds a little.
const OFFSETS_PER_RECORD_MAX: f64 = 2.2;

/// The increases of a topic's counters and of its offsets in the same time.
#[derive(Clone, Copy, Default)]
pub(super) struct Rise {
    pub records: f64,
    pub offsets: f64,
}

impl Rise {
    pub fn lacks_records(self) -> bool {
        self.offsets > 1_000.0 + OFFSETS_PER_RECORD_MAX * self.records
    }
}

impl History {
    /// Returns the records of each topic that has a counter, by its flattened name.
    fn counted(&self) -> SortedMap<String, f64> {
        let mut counted = SortedMap::<String, f64>::new();
        for (topic, days) in self.topics.iter().filter(|(_, days)| sum(days, |day| day.seconds) > 0.0) {
            *counted.entry(flattened(topic)).or_default() += sum(days, |day| day.records);
        }
        counted
    }

    /// Judges by the first and the last offsets alone. Returns the topics that lack a counter, and those whose counter
    /// seems too low. The busiest come first.
    pub fn doubtful_topics(&self) -> [Vec<String>; 2] {
        let mut rises = Vec::from_iter(self.last_logs.iter().map(|(topic, last)| {
            let first = self.first_logs.get(topic).map_or(0.0, |first| first.ends.values().sum());
            (topic, last.ends.values().sum::<f64>() - first)
        }));
        rises.stable_sort_by(|(_, a), (_, b)| b.total_cmp(a));

        let counted = self.counted();
        let mut uncounted = Vec::new();
        let mut low = Vec::new();
        for (topic, offsets) in rises {
            match counted.get(&flattened(topic)) {
                None if offsets > 0.0 => uncounted.push(topic.clone()),
                Some(&records) if (Rise { records, offsets }).lacks_records() => low.push(topic.clone()),
                _ => {}
            }
        }
        [uncounted, low]
    }

    /// Returns the history that the raw offsets among `metrics` show.
    pub fn of_offsets(&self, metrics: &Metrics, scraping: &Scraping) -> History {
        let exporter = scraping.of_offsets();
        let mut offsets = History::new(self.time.clone(), &Metrics::new(), &exporter);
        offsets.count(metrics, &exporter);
        offsets
    }

    /// Takes the records of the topics without a counter from a history of `offsets`.
    pub fn adopt(&mut self, offsets: History) {
        let counted = self.counted();
        for (topic, days) in offsets.topics {
            if !counted.contains_key(&flattened(&topic)) && sum(&days, |day| day.records) > 0.0 {
                for (own, day) in self.days(&topic).iter_mut().zip(days) {
                    *own = Day { bytes_in: own.bytes_in, bytes_out: own.bytes_out, ..day };
                }
                self.uncounted.push(topic);
            }
        }
    }

    /// Compares raw counters with raw offsets, in the time that the counters cover.
    pub fn compare(&mut self, metrics: &Metrics, scraping: &Scraping) {
        let mut counters = SortedMap::<_, Vec<&Series>>::new();
        for (topic, all) in by_topic(metrics, Metric::Records) {
            counters.entry(flattened(topic)).or_default().extend(all);
        }

        for (topic, ends) in by_topic(metrics, Metric::EndOffset) {
            let Some(counters) = counters.get(&flattened(topic)) else { continue };
            let brokers = self.sources(counters, Metric::Records, 0.0, scraping);
            let partitions = self.sources(&ends, Metric::EndOffset, 0.0, &scraping.of_offsets());

            let mut rise = Rise::default();
            for index in 0..brokers[0].len() {
                let [records, offsets] = [&brokers, &partitions].map(|all| Window::total(all, index));
                if records.seconds.min(offsets.seconds) > 0.0
                    && brokers.iter().all(|it| self.is_steady(it, index))
                {
                    rise.records += records.amount;
                    rise.offsets += offsets.amount;
                }
            }
            self.rises.insert(flattened(topic), rise);
        }
    }

    /// Returns false near the start or the end of a counter. A broker creates it with the first record, so it shows no
    /// increase for all that comes before its first scrape.
    fn is_steady(&self, windows: &[Window], index: usize) -> bool {
        let length =
            |index: usize| self.window.min(self.time.end - self.time.start - index as f64 * self.window);
        let mut near = index.saturating_sub(2)..windows.len().min(index + 3);
        near.clone().all(|it| windows[it].seconds <= 0.0)
            || near.all(|it| windows[it].seconds > 0.99 * length(it))
    }
}
