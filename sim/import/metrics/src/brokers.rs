//! Collects each broker's CPU use and traffic over time, and makes the rows of a history from them.
//!
//! A broker without partitions is not counted, nor is one that is never scraped. An exporter that reports its own CPU
//! time instead of the broker's is noticed only if that time is below a tenth of the model's.

use trial_bench_real::history::{Column, HistoryRow};
use trial_sorted::{SortedMap, SortedSet};

use super::gauges::falls_like_gauge;
use super::history::{History, Window};
use super::labels::{Labels, label};
use super::series::{BROKER_LABELS, Metric, Metrics, Scraping, Series};

/// Four weeks get a row for every quarter of an hour.
const ROWS_MAX: f64 = 2_700.0;
/// The series of one broker that differ in these labels add up.
const PART_LABELS: [&str; 6] =
    ["request", "version", "listener", "networkProcessor", "networkprocessor", "network_processor"];
/// The values of the label `request`. A metric that the user names may have none.
pub(super) const REQUESTS: [(&str, Column); 4] = [
    ("Produce", Column::ProduceRequests),
    ("", Column::ProduceRequests),
    ("FetchConsumer", Column::ConsumerFetches),
    ("FetchFollower", Column::FollowerFetches),
];
pub(super) const READINGS: [(Metric, Column); 9] = [
    (Metric::Cpu, Column::Cpu),
    (Metric::Cpu, Column::Restarts),
    (Metric::Cores, Column::Cores),
    (Metric::Connections, Column::Connections),
    (Metric::Requests, Column::ProduceRequests),
    (Metric::Records, Column::Records),
    (Metric::Batches, Column::Batches),
    (Metric::BytesIn, Column::BytesIn),
    (Metric::BytesOut, Column::BytesOut),
];

/// A value for each row, newest first.
pub(super) type Timeline = Vec<Option<f64>>;

pub(super) struct Brokers {
    /// Has only the time and the length of the rows. They end at multiples of their length, as the steps of PromQL do.
    pub grid: History,
    /// Tells the parts of a broker's figure from copies.
    pub scraping: Scraping,
    /// The labels that tell brokers apart.
    pub names: Vec<&'static str>,
    /// By the values of those labels.
    pub all: SortedMap<Vec<String>, Broker>,
}

#[derive(Default)]
pub(super) struct Broker {
    has_logs: bool,
    readings: SortedMap<Column, Timeline>,
}

impl Broker {
    fn at(&self, column: Column, row: usize) -> Option<f64> {
        self.readings.get(&column)?[row]
    }

    fn is_up(&self, row: usize) -> bool {
        let signs = [Column::Cpu, Column::Records, Column::ProduceRequests];
        signs.into_iter().any(|column| self.at(column, row).is_some())
            || (self.has_logs && self.readings.is_empty())
    }
}

impl Brokers {
    /// Finds the processes that count `records` or hold logs, which leaves out controllers and exporters.
    pub fn find(
        history: &History,
        records: &[&Labels],
        gauges: &Metrics,
        scraping: &Scraping,
    ) -> Option<Brokers> {
        let mut names = scraping.identity.clone();
        names.retain(|name| !["topic", "partition", "consumergroup"].contains(name));
        names.iter().find(|name| is_broker_label(name))?;

        let key = |labels: &Labels| Vec::from_iter(names.iter().map(|name| label(labels, name).to_owned()));
        let mut all = SortedMap::from_iter(records.iter().map(|labels| (key(labels), Broker::default())));
        let is_current = |it: &&Series| {
            it.samples.last().is_some_and(|last| history.time.end - last.at <= scraping.lookback())
        };
        let logs = gauges.get(&Metric::LogSize).into_iter().flatten().filter(is_current);
        let holders = SortedSet::from_iter(logs.map(|it| key(&it.labels)));
        // Otherwise the sizes come from a separate exporter.
        if holders.iter().any(|holder| all.contains_key(holder)) {
            for holder in holders {
                all.entry(holder).or_default().has_logs = true;
            }
        }

        let shortest = (4.0 * scraping.interval).min(60.0).max(2.0 * scraping.interval);
        let window =
            shortest * ((history.time.end - history.time.start) / ROWS_MAX / shortest).ceil().max(1.0);
        let end = (history.time.end / window).floor() * window;
        let start = ((history.time.start + scraping.interval) / window).ceil() * window;
        Some(Brokers {
            grid: History { time: start.min(end)..end, window, ..History::default() },
            scraping: Scraping { identity: [&scraping.identity[..], &PART_LABELS].concat(), ..*scraping },
            names,
            all,
        })
    }

    pub fn row_count(&self) -> usize {
        ((self.grid.time.end - self.grid.time.start) / self.grid.window) as usize
    }

    /// Puts values into the rows of their times. The last one in a row stays.
    pub fn timeline(&self, values: impl Iterator<Item = (f64, f64)>) -> Timeline {
        let mut timeline = vec![None; self.row_count()];
        for (at, value) in values.filter(|(at, _)| *at <= self.grid.time.end) {
            if let Some(row) = timeline.get_mut(((self.grid.time.end - at) / self.grid.window) as usize) {
                *row = Some(value);
            }
        }
        timeline
    }

    /// Adds what the metric `name` shows of the process with these labels, if that is a broker.
    pub fn add(&mut self, mut column: Column, name: &str, labels: &Labels, mut timeline: Timeline) {
        if column == Column::ProduceRequests {
            let request = label(labels, "request");
            let Some((_, own)) = REQUESTS.iter().find(|(known, _)| known.eq_ignore_ascii_case(request))
            else {
                return;
            };
            column = *own;
        }
        // The JVM counts nanoseconds, and no broker has that many cores.
        for cores in timeline.iter_mut().flatten().filter(|cores| column == Column::Cpu && **cores > 1e4) {
            *cores /= 1e9;
        }

        // A label that the exporter's rules add is missing from the metrics of the process.
        if !self.names.iter().any(|name| is_broker_label(name) && labels.contains_key(*name)) {
            return;
        }
        let agrees = |key: &[String]| {
            self.names.iter().zip(key).all(|(name, own)| labels.get(*name).is_none_or(|it| it == own))
        };
        let mut owners = self.all.iter_mut().filter(|(key, _)| agrees(key));
        let (Some((_, broker)), None) = (owners.next(), owners.next()) else { return };

        // Two names are copies, unless they name a thread. The lower of two CPU times is that of a separate exporter.
        let is_part = name.to_lowercase().contains("networkprocessor");
        join(
            broker.readings.entry(column).or_default(),
            &timeline,
            if is_part { |a, b| a + b } else { f64::max },
        );
    }

    /// Adds raw samples.
    pub fn count(&mut self, metrics: &Metrics) {
        for (metric, column) in READINGS {
            let mut groups = SortedMap::<_, Vec<&Series>>::new();
            for series in metrics.get(&metric).into_iter().flatten() {
                let name = if metric.is_of_topic() { "" } else { label(&series.labels, "__name__") };
                let key =
                    Vec::from_iter(self.names.iter().chain(&["request"]).map(|it| label(&series.labels, it)));
                groups.entry((name, key)).or_default().push(series);
            }

            for ((name, _), all) in groups {
                let timeline = match column {
                    Column::Cores | Column::Connections => self.levels(&all),
                    _ if !metric.is_of_topic() && falls_like_gauge(&all) => continue,
                    Column::Restarts => {
                        let falls = all
                            .iter()
                            .flat_map(|it| it.samples.windows(2))
                            .filter(|two| two[1].value < two[0].value);
                        self.timeline(falls.flatten().map(|sample| (sample.at, 1.0)))
                    }
                    _ => self.rates(&all, metric),
                };
                self.add(column, name, &all[0].labels, timeline);
            }
        }
    }

    fn rates(&self, counters: &[&Series], metric: Metric) -> Timeline {
        let sources = self.grid.sources(counters, metric, 0.0, &self.scraping);
        let sums = (0..self.row_count()).map(|row| Window::total(&sources, row));
        sums.map(|sum| (sum.seconds > 0.0).then(|| sum.amount / sum.seconds)).collect()
    }

    fn levels(&self, gauges: &[&Series]) -> Timeline {
        let mut parts = SortedMap::<_, Timeline>::new();
        for series in gauges {
            let timeline = self.timeline(series.samples.iter().map(|it| (it.at, it.value)));
            join(parts.entry(self.scraping.key(series)).or_default(), &timeline, f64::max);
        }

        let mut sum = Timeline::new();
        for part in parts.values() {
            join(&mut sum, part, |a, b| a + b);
        }
        sum
    }

    /// Gives the `history` its rows.
    pub fn finish(self, history: &mut History) {
        history.brokers = (0..self.row_count()).rev().filter_map(|index| self.row(index)).collect();
        if history.brokers.is_empty() {
            history.notes.push(
                "the metrics span too few scrapes to show more of the brokers than their number".to_owned(),
            );
            return history.brokers.push(counted(history.time.end, 0.0, self.all.len() as f64));
        }

        let up = Vec::from_iter(self.all.values().filter(|broker| broker.is_up(0)));
        let measured = up.iter().filter(|broker| broker.at(Column::Cpu, 0).is_some()).count();
        if (1..up.len()).contains(&measured) {
            history.notes.push(format!(
                "only {measured} of {} brokers show their CPU time; the others are taken to be alike",
                up.len()
            ));
        }
    }

    fn row(&self, index: usize) -> Option<HistoryRow> {
        let older = (index + 1).min(self.row_count() - 1);
        let up = Vec::from_iter(self.all.values().filter(|broker| broker.is_up(index)));
        let started = up.iter().filter(|broker| !broker.is_up(older)).count();
        let stopped = up.iter().filter(|broker| !broker.is_up(index.saturating_sub(1))).count();
        // A pod that returns at another address is one broker.
        let count = (up.len() - started.min(stopped)) as f64;
        if count < 1.0 {
            return None;
        }

        let values = |column| up.iter().filter_map(move |broker| broker.at(column, index));
        let mut row = counted(self.grid.time.end - index as f64 * self.grid.window, self.grid.window, count);
        for column in READINGS
            .map(|(_, column)| column)
            .into_iter()
            .chain([Column::ConsumerFetches, Column::FollowerFetches])
        {
            // A broker has no counter of traffic until it gets some.
            let is_traffic = ![Column::Cpu, Column::Cores, Column::Connections].contains(&column);
            let among = if is_traffic { count } else { values(column).count() as f64 };
            row[column] = values(column).reduce(|a, b| a + b).map(|sum| sum / among);
        }
        row[Column::BusiestCpu] = values(Column::Cpu).reduce(f64::max);
        row[Column::Restarts] =
            Some(values(Column::Restarts).fold(started.max(stopped) as f64, |a, b| a + b));
        Some(row)
    }
}

/// Returns a row with the number of brokers that kafka_exporter reports, unless several clusters disagree on it.
pub(super) fn of_exporter(history: &History, gauges: &[Series]) -> Option<HistoryRow> {
    let mut counts = gauges.iter().filter_map(|it| Some(it.samples.last()?.value.round()));
    let first = counts.next().filter(|count| (1.0..1e4).contains(count))?;
    counts.all(|count| count == first).then(|| counted(history.time.end, 0.0, first))
}

/// Returns a note if kafka_exporter reports more brokers than show their own metrics. Offsets cannot tell, since the
/// markers of transactions may double them.
pub(super) fn unscraped(history: &History, gauges: &[Series]) -> Option<String> {
    let reported = of_exporter(history, gauges)?[Column::Brokers]?;
    // A broker may be restarting in the last row.
    let scraped =
        history.brokers.iter().rev().take(3).filter_map(|row| row[Column::Brokers]).reduce(f64::max)?;
    (scraped < reported).then(|| {
        format!(
            "kafka_brokers reports {reported} brokers, but only {scraped} count records; unless the others lead no partition, \
             the rates and the number of brokers are too low, so check that all are scraped"
        )
    })
}

fn counted(time: f64, seconds: f64, brokers: f64) -> HistoryRow {
    let mut row = HistoryRow::default();
    row[Column::Time] = Some(time);
    row[Column::Seconds] = Some(seconds);
    row[Column::Brokers] = Some(brokers);
    row
}

fn is_broker_label(name: &str) -> bool {
    BROKER_LABELS.split(' ').any(|known| known == name)
}

fn join(own: &mut Timeline, other: &Timeline, both: fn(f64, f64) -> f64) {
    own.resize(other.len(), None);
    for (own, other) in own.iter_mut().zip(other) {
        *own = own.zip(*other).map(|(a, b)| both(a, b)).or(*own).or(*other);
    }
}
