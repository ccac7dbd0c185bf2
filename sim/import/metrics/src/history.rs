//! Each topic's traffic by day and the state of its logs, and the way from raw samples to these.

use std::ops::Range;

use trial_bench_real::history::HistoryRow;
use trial_sorted::{SortedMap, SortedSet};

use super::dots::flattened;
use super::estimate::sum;
use super::labels::label;
use super::offsets::Rise;
use super::series::{Metric, Metrics, Sample, Scraping, Series, median};

pub(super) const DAY: f64 = 86_400.0;
pub(super) const LENGTH_MAX: f64 = 730.0 * DAY;

/// Traffic during one day.
#[derive(Clone, Copy, Default)]
pub(super) struct Day {
    /// The time for which there is data.
    pub seconds: f64,
    pub records: f64,
    pub bytes_in: f64,
    pub bytes_out: f64,
    /// The records of the time that `bytes_in` covers.
    pub records_beside_in: f64,
    /// The same for `bytes_out`.
    pub records_beside_out: f64,
    /// Records per second in the busiest window.
    pub peak: f64,
    /// The same for batches, whose busiest window may be another.
    pub peak_batches: f64,
}

impl Day {
    /// Adds what a metric shows of a time, in which the topic got `records`.
    pub fn add(&mut self, metric: Metric, own: Window, records: Window) {
        let (amount, beside) = match metric {
            Metric::BytesIn => (&mut self.bytes_in, &mut self.records_beside_in),
            Metric::BytesOut => (&mut self.bytes_out, &mut self.records_beside_out),
            _ => return self.records += own.amount,
        };
        *amount += own.amount;
        *beside += records.amount * (own.seconds / records.seconds).min(1.0);
    }

    pub fn cover(&mut self, seconds: f64, rate: f64) {
        self.seconds += seconds;
        self.peak = self.peak.max(rate);
    }
}

/// A topic's logs at one moment.
#[derive(Default)]
pub(super) struct Logs {
    pub partitions: Option<u32>,
    pub replicas: Option<u32>,
    /// The size of one replica of all partitions.
    pub bytes: Option<f64>,
    /// The size of each partition.
    pub sizes: Vec<f64>,
    pub has_deleted: bool,
    /// The groups that have offsets.
    pub groups: Option<f64>,
    /// The end offsets, by partition.
    pub ends: SortedMap<String, f64>,
}

/// Lists of days start with the 24 hours before the end of `time`.
#[derive(Default)]
pub(super) struct History {
    pub time: Range<f64>,
    /// The seconds over which peaks were measured.
    pub window: f64,
    pub topics: SortedMap<String, Vec<Day>>,
    /// The covered time and the peaks of all topics together.
    pub cluster: Vec<Day>,
    pub first_logs: SortedMap<String, Logs>,
    pub last_logs: SortedMap<String, Logs>,
    /// The flattened names of the topics whose records are counted up to the end.
    pub current: SortedSet<String>,
    /// The topics whose records come from offsets, unlike those of the others.
    pub uncounted: Vec<String>,
    /// By the flattened name of the topic.
    pub rises: SortedMap<String, Rise>,
    pub brokers: Vec<HistoryRow>,
    pub notes: Vec<String>,
}

impl History {
    /// Reads the gauges among `metrics`, and leaves the traffic empty.
    pub fn new(time: Range<f64>, metrics: &Metrics, scraping: &Scraping) -> History {
        History {
            window: scraping.window(),
            cluster: vec![Day::default(); ((time.end - time.start) / DAY) as usize + 1],
            first_logs: logs(metrics, scraping, time.start + scraping.interval),
            last_logs: logs(metrics, scraping, time.end),
            time,
            ..History::default()
        }
    }

    pub fn days(&mut self, topic: &str) -> &mut [Day] {
        self.topics.entry(topic.to_owned()).or_insert_with(|| vec![Day::default(); self.cluster.len()])
    }

    /// Adds the traffic that raw counters show.
    pub fn count(&mut self, metrics: &Metrics, scraping: &Scraping) {
        let window = self.window;
        let day_of = |index: usize| (index as f64 * window / DAY) as usize;
        let mut together = self.windows();

        let kinds = [scraping.records, Metric::BytesIn, Metric::BytesOut];
        let counters = kinds.map(|metric| by_topic(metrics, metric));
        for topic in SortedSet::from_iter(counters.iter().flat_map(|topics| topics.keys().copied())) {
            let life = counters[0].get(topic).map_or(0.0..0.0, |all| extent(all));
            self.current.extend((self.time.end - life.end <= scraping.lookback()).then(|| flattened(topic)));

            let mut records = self.windows();
            for (metric, topics) in kinds.into_iter().zip(&counters) {
                let Some(all) = topics.get(topic) else { continue };
                let sources = self.sources(all, metric, life.start, scraping);
                let days = self.days(topic);
                for (index, together) in together.iter_mut().enumerate() {
                    let sum = Window::total(&sources, index);
                    days[day_of(index)].add(metric, sum, records[index]);
                    if metric == scraping.records {
                        days[day_of(index)].cover(sum.seconds, sum.amount / window);
                        *together = together.beside(sum);
                        records[index] = sum;
                    }
                }
            }
        }
        self.complete_bytes();

        for (topic, all) in by_topic(metrics, Metric::Batches) {
            let sources = self.sources(&all, Metric::Batches, 0.0, scraping);
            let Some(days) = self.topics.get_mut(topic).filter(|_| scraping.records == Metric::Records)
            else {
                continue;
            };
            for index in 0..together.len() {
                let day = &mut days[day_of(index)];
                day.peak_batches = day.peak_batches.max(Window::total(&sources, index).amount / window);
            }
        }

        for (index, sum) in together.iter().enumerate() {
            self.cluster[day_of(index)].cover(sum.seconds, sum.amount / window);
        }
        if scraping.is_blurred(&self.time) {
            self.prefer_offsets(metrics, scraping);
        }
    }

    /// Estimates the bytes of the time in which only records were counted.
    pub fn complete_bytes(&mut self) {
        for days in self.topics.values_mut() {
            let covered = sum(days, |day| day.records_beside_in);
            if covered <= 0.0 || covered > 0.99 * sum(days, |day| day.records) {
                continue;
            }

            // Where only the counter of reads is missing, nobody has read the topic yet.
            let watched = |day: &Day| day.records_beside_in.max(day.records_beside_out);
            let written = sum(days, |day| day.bytes_in) / covered;
            let read = sum(days, |day| day.bytes_out) / sum(days, watched);
            for day in days {
                day.bytes_in += written * (day.records - day.records_beside_in);
                day.bytes_out += read * (day.records - watched(day));
            }
        }
    }

    /// Returns the windows of each broker or partition of a topic, with the increases after the time `from`.
    pub fn sources(
        &self,
        all: &[&Series],
        metric: Metric,
        from: f64,
        scraping: &Scraping,
    ) -> Vec<Vec<Window>> {
        let life = extent(all);
        let life = life.start.max(self.time.start).max(from)..life.end.min(self.time.end);
        let mut sources = SortedMap::new();
        for series in all {
            let known = sources.entry(scraping.key(series)).or_insert_with(|| self.windows());
            // The larger of two copies would count a burst twice, if they put it into different windows.
            for (known, copy) in known.iter_mut().zip(self.spread(series, metric, &life, scraping)) {
                if copy.seconds > known.seconds + 0.001 {
                    *known = copy;
                }
            }
        }
        sources.into_values().collect()
    }

    /// Takes rates from kafka_exporter, which sees all partitions at one moment. Offsets also count the markers of
    /// transactions, so they apply only where the timing of scrapes can explain the difference.
    fn prefer_offsets(&mut self, metrics: &Metrics, scraping: &Scraping) {
        if !metrics.get(&Metric::EndOffset).is_some_and(|all| all.iter().any(|it| it.samples.len() > 1)) {
            return self.notes.push("so few scrapes give only rough rates for slow topics".to_owned());
        }
        let offsets = self.of_offsets(metrics, scraping);

        let blur = 2.0 * scraping.interval / (self.time.end - self.time.start);
        for (topic, days) in &mut self.topics {
            for (day, exact) in days.iter_mut().zip(offsets.topics.get(topic).into_iter().flatten()) {
                let factor = exact.records / day.records;
                if (factor * day.seconds / exact.seconds).ln().abs() < blur {
                    *day = Day {
                        bytes_in: day.bytes_in * factor,
                        bytes_out: day.bytes_out * factor,
                        peak_batches: day.peak_batches * exact.peak / day.peak,
                        ..*exact
                    };
                }
            }
        }
    }

    /// Returns empty windows, newest first.
    fn windows(&self) -> Vec<Window> {
        vec![Window::default(); ((self.time.end - self.time.start) / self.window).ceil() as usize]
    }

    /// Spreads a counter's increases over the windows. `life` is the time in which its topic has samples.
    fn spread(&self, series: &Series, metric: Metric, life: &Range<f64>, scraping: &Scraping) -> Vec<Window> {
        let mut windows = self.windows();
        for (index, two) in series.samples.windows(2).enumerate() {
            let (before, after) = (two[0], two[1]);
            let seconds = after.at - before.at;
            let increase = match after.value - before.value {
                increase if increase >= 0.0 => increase,
                // An offset does not start again at 0, and a restart may lie anywhere in a gap.
                _ if metric == Metric::EndOffset || seconds > scraping.lookback() => continue,
                _ => after.value,
            };

            // Brokers are scraped in turn, so each misses up to an interval at either end.
            let slack = 1.1 * scraping.interval;
            let is_first = index == 0 && before.at - life.start < slack;
            let is_last = index + 2 == series.samples.len() && life.end - after.at < slack;
            let oldest = self.time.end - if is_first { life.start } else { before.at.max(life.start) };
            let newest = self.time.end - if is_last { life.end } else { after.at };

            let touched = (newest / self.window) as usize..(oldest / self.window).ceil() as usize;
            for (index, window) in windows.iter_mut().enumerate().take(touched.end).skip(touched.start) {
                let age = index as f64 * self.window;
                let overlap = (oldest.min(age + self.window) - newest.max(age)).max(0.0);
                window.seconds += overlap;
                window.amount += increase * overlap / seconds.max(0.001);
            }
        }
        windows
    }
}

#[derive(Clone, Copy, Default)]
pub(super) struct Window {
    pub seconds: f64,
    pub amount: f64,
}

impl Window {
    pub fn total(sources: &[Vec<Window>], index: usize) -> Window {
        sources.iter().map(|windows| windows[index]).fold(Window::default(), Window::beside)
    }

    fn beside(self, other: Window) -> Window {
        Window { seconds: self.seconds.max(other.seconds), amount: self.amount + other.amount }
    }
}

/// Returns the time from the first sample to the last.
pub(super) fn extent(all: &[&Series]) -> Range<f64> {
    let ends = all.iter().flat_map(|series| [series.samples.first(), series.samples.last()]).flatten();
    ends.fold(f64::MAX..0.0, |time, sample| time.start.min(sample.at)..time.end.max(sample.at))
}

pub(super) fn by_topic(metrics: &Metrics, metric: Metric) -> SortedMap<&str, Vec<&Series>> {
    let mut topics: SortedMap<&str, Vec<&Series>> = SortedMap::new();
    for series in metrics.get(&metric).into_iter().flatten() {
        topics.entry(label(&series.labels, "topic")).or_default().push(series);
    }
    topics
}

/// The age in seconds up to which the sizes of logs count as current.
const SIZES_AGE_MAX: f64 = 6.0 * 3_600.0;

fn logs(metrics: &Metrics, scraping: &Scraping, at: f64) -> SortedMap<String, Logs> {
    let mut topics: SortedMap<String, Logs> = SortedMap::new();
    for metric in Metric::GAUGES {
        // An export may have the many sizes of logs at longer steps than the counters.
        let sizes = metrics.get(&metric).filter(|_| metric == Metric::LogSize).into_iter().flatten();
        let newest = sizes.filter_map(|series| Some(series.samples.last()?.at)).reduce(f64::max);
        let at = newest.filter(|newest| (at - SIZES_AGE_MAX..at).contains(newest)).unwrap_or(at);
        let is_current = |sample: &&Sample| (sample.at - at).abs() <= scraping.lookback();

        let part = if metric == Metric::GroupOffset { "consumergroup" } else { "partition" };
        for (topic, all) in by_topic(metrics, metric) {
            let mut parts: SortedMap<&str, (f64, SortedSet<Vec<&str>>)> = SortedMap::new();
            for series in all.into_iter().filter(|series| series.labels.contains_key(part)) {
                let Some(sample) = series.samples.iter().rfind(is_current) else { continue };
                let (largest, brokers) = parts.entry(label(&series.labels, part)).or_default();
                *largest = largest.max(sample.value);
                brokers.insert(scraping.key(series));
            }
            if parts.is_empty() {
                continue;
            }

            let logs = topics.entry(topic.to_owned()).or_default();
            let mut values = parts.values().map(|(largest, _)| *largest);
            let usual = |counts| median(counts).map(|count| count as u32).filter(|count| *count > 0);
            match metric {
                Metric::GroupOffset => logs.groups = Some(parts.len() as f64),
                Metric::EndOffset => {
                    logs.ends = parts.keys().map(|it| (*it).to_owned()).zip(values).collect()
                }
                Metric::StartOffset => logs.has_deleted = values.any(|offset| offset > 0.0),
                Metric::Replicas => logs.replicas = usual(values.collect()).or(logs.replicas),
                Metric::LogSize => {
                    logs.sizes = values.collect();
                    logs.bytes = Some(logs.sizes.iter().sum());
                    logs.replicas = usual(parts.values().map(|(_, brokers)| brokers.len() as f64).collect());
                }
                _ => {}
            }
            if metric != Metric::GroupOffset {
                logs.partitions = logs.partitions.max(Some(parts.len() as u32));
            }
        }
    }
    topics
}
