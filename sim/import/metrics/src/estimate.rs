//! Turns a history into each topic's figures, and notes how far they can be trusted.
//!
//! The figures have these sources:
//!
//! - average: `MessagesInPerSec`, over the time for which there is data.
//! - peak: the most records in one minute. With slow scrapes, the window is one or two scrape intervals. A burst that
//!   fills no whole window counts in part.
//! - record size: `BytesInPerSec` per record, so compressed and with the batches' headers.
//! - groups: `BytesOutPerSec` over `BytesInPerSec`.
//! - partitions, replicas: the logs' `Size`, and `ReplicasCount`.
//! - retention: the time in which the logs' present size was written; empty if they show no sign of deletion.
//! - growth: the median change between days that lie whole weeks apart, compounded over a year. It needs two weeks, a
//!   trend in three of four such pairs, and a result above -75 %. A steeper trend counts as 300 %.
//!
//! The peaks of different topics may not coincide, so a note compares their sum with the peak of all together. An
//! estimated retention below a day depends on the hour of the import. Restarts, and gaps in all scrapes, are allowed
//! for. While a single running broker is not scraped, its traffic may be missed.

use std::ops::RangeInclusive;

use trial_bench::topics::{Retention, Shrinking, TopicLoad};
use trial_bench_real::history::{Column, HistoryRow};
use trial_import_inputs::{ImportError, first_few};
use trial_node::Span;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::rate;

use super::history::{DAY, Day, History};
use super::series::{TOO_FEW, median};
use super::{Workload, check, shape, unusable};

const RECORD_BYTES_ASSUMED: u64 = 1_000;
/// A steeper trend in a year is rather a launch or a migration, which will not go on.
const GROWTH: RangeInclusive<f64> = -0.75..=3.0;
/// The share of a time that needs data for it to count as whole.
const WHOLE: f64 = 0.98;

pub(super) fn workload(history: &History, cluster: Option<Vec<TopicLoad>>) -> Result<Workload, ImportError> {
    if sum(&history.cluster, |day| day.seconds) <= 0.0 {
        return Err(unusable(TOO_FEW));
    }
    let live: SortedMap<&String, &TopicLoad> =
        cluster.iter().flatten().map(|topic| (&topic.name, topic)).collect();
    if cluster.is_some() && !history.topics.keys().any(|name| live.contains_key(name)) {
        return Err(unusable("it has none of the topics at --bootstrap; check the URL and --match"));
    }

    let stored = history.last_logs.iter().filter(|(_, logs)| logs.bytes.is_some()).map(|(name, _)| name);
    let names: SortedSet<&String> = history.topics.keys().chain(stored).chain(live.keys().copied()).collect();
    let counts_reads = history.topics.values().flatten().any(|day| day.bytes_out > 0.0);
    let mut remarks: SortedMap<&str, Vec<String>> = SortedMap::new();
    let mut topics = Vec::new();
    for name in names.into_iter().filter(|name| trial_scenarios::is_topic_name(name)) {
        let mut remark = |what: &'static str| remarks.entry(what).or_default().push(name.clone());
        let topic = TopicHistory::new(history, name);
        match live.get(name).copied() {
            None if cluster.is_some() || topic.is_gone() => remark("left out (no longer in the cluster)"),
            Some(live) if topic.days.is_empty() => {
                remark("rates sampled from the cluster, since Prometheus has none");
                topics.push(live.clone());
            }
            live => topics.push(topic.load(live, counts_reads, &mut remark)),
        }
    }

    check::result(history, &topics)?;
    let mut notes = overview(history, &topics);
    notes.extend(check::low_rates(history, &topics));
    notes.extend(remarks.iter().map(|(what, names)| format!("{what}: {}", first_few(names))));
    Ok(Workload {
        brokers: with_replicas(history.brokers.clone(), &topics),
        topics,
        notes,
        files: Vec::new(),
    })
}

/// Adds the mean number of copies of a byte, which is known only for today.
fn with_replicas(mut rows: Vec<HistoryRow>, topics: &[TopicLoad]) -> Vec<HistoryRow> {
    let known = || {
        topics.iter().filter_map(|it| Some((it.average * it.record_bytes as f64, f64::from(it.replicas?))))
    };
    let written: f64 = known().map(|(bytes, _)| bytes).sum();
    let copied: f64 = known().map(|(bytes, replicas)| bytes * replicas).sum();
    for row in &mut rows {
        row[Column::Replicas] = (written > 0.0).then(|| copied / written);
    }
    rows
}

fn overview(history: &History, topics: &[TopicLoad]) -> Vec<String> {
    let length = history.time.end - history.time.start;
    let mut notes = vec![format!(
        "the metrics span {}; a peak is the highest average over {}",
        in_words(length),
        in_words(history.window.min(length))
    )];
    notes.extend(history.notes.iter().cloned());

    let missing = length - sum(&history.cluster, |day| day.seconds);
    if missing > (length * (1.0 - WHOLE)).max(2.0 * history.window) {
        notes.push(format!("the averages leave out gaps of {} in all", in_words(missing)));
    }
    if length < (13.0 + WHOLE) * DAY {
        notes
            .push("growth needs two weeks of metrics, and a shorter time may miss the real peaks".to_owned());
    }

    let apart: f64 = topics.iter().map(|topic| topic.peak).sum();
    let together = history.cluster.iter().map(|day| day.peak).fold(0.0, f64::max);
    let are_all_counted = history.uncounted.is_empty();
    if !are_all_counted {
        notes.push(format!(
            "rates taken from offsets, since no counter has their records: {}",
            first_few(&history.uncounted)
        ));
    }
    if together <= 0.0 && are_all_counted {
        notes.push(
            "no counter of records rises, so all topics are idle; if they are not, see --metric".to_owned(),
        );
    } else if apart < together / 2.0 {
        notes.push(format!("with the topics that are left out, the peak was {} records/s", rate(together)));
    } else if are_all_counted && topics.len() > 1 && length > 2.0 * history.window {
        notes.push(format!(
            "the topics' peaks add up to {} records/s, which is {:.2} times the {} that they reached together",
            rate(apart),
            apart / together,
            rate(together)
        ));
    }
    notes
}

struct TopicHistory<'a> {
    history: &'a History,
    name: &'a str,
    /// Back to the day on which the topic appeared.
    days: Vec<Day>,
}

impl<'a> TopicHistory<'a> {
    fn new(history: &'a History, name: &'a str) -> TopicHistory<'a> {
        let mut days = history.topics.get(name).cloned().unwrap_or_default();
        days.truncate(days.iter().rposition(|day| day.seconds > 0.0).map_or(0, |oldest| oldest + 1));
        // After a restart, a broker has no counters for a topic until it is used. That time is idle, and no gap.
        for (day, cluster) in days.iter_mut().zip(&history.cluster).rev().skip(1) {
            day.seconds = cluster.seconds;
        }
        TopicHistory { history, name, days }
    }

    fn is_gone(&self) -> bool {
        let History { topics, last_logs, .. } = self.history;
        let is_counted = topics.get(self.name).is_some_and(|days| days[0].seconds > 0.0);
        !is_counted && !last_logs.is_empty() && !last_logs.contains_key(self.name)
    }

    fn per_second(&self, of: fn(&Day) -> f64) -> f64 {
        if self.days.is_empty() { 0.0 } else { sum(&self.days, of) / sum(&self.days, |day| day.seconds) }
    }

    fn load(
        &self,
        live: Option<&TopicLoad>,
        counts_reads: bool,
        remark: &mut dyn FnMut(&'static str),
    ) -> TopicLoad {
        let logs = self.history.last_logs.get(self.name);
        let mut load = live.cloned().unwrap_or_else(|| TopicLoad {
            name: self.name.to_owned(),
            record_bytes: RECORD_BYTES_ASSUMED,
            partitions: logs.and_then(|logs| logs.partitions),
            replicas: logs.and_then(|logs| logs.replicas),
            groups: logs.and_then(|logs| logs.groups),
            retention: self.retention(remark),
            bytes_min: logs.and_then(|logs| logs.bytes).unwrap_or(0.0) as u64,
            ..TopicLoad::default()
        });
        load.average = self.per_second(|day| day.records);
        load.peak = self.days.iter().map(|day| day.peak).fold(load.average, f64::max);
        load.growth = self.growth(remark);
        if !self.days.is_empty() && self.days.len() + 2 < self.history.cluster.len() {
            remark("averaged over the time since they appeared");
        }

        let bytes_in = self.per_second(|day| day.bytes_in);
        if load.average > 0.0 && bytes_in > 0.0 {
            let size = bytes_in / load.average;
            if size > 1e6 {
                remark("records above 1 MB count as more records of 1 MB");
                load.average *= size / 1e6;
                load.peak *= size / 1e6;
            }
            load.record_bytes = size.clamp(1.0, 1e6).round() as u64;
            load.shrinking = Shrinking::AsStored;
            if counts_reads {
                load.groups = Some((self.per_second(|day| day.bytes_out) / bytes_in * 100.0).round() / 100.0);
            }
        } else if load.average > 0.0 && live.is_none() {
            remark("records of 1 kB assumed, since no metric counts bytes (--bootstrap reads their size)");
        }

        if load.average > 0.0 {
            load.batch_records = shape::batch_records(self.history, &self.days, &load, remark);
            load.hot_share = shape::hot_share(self.history, &load, remark).or(load.hot_share);
        }
        load
    }

    /// Estimates the age of the oldest record, if the log is known to lose records.
    fn retention(&self, remark: &mut dyn FnMut(&'static str)) -> Option<Retention> {
        let logs = self.history.last_logs.get(self.name);
        let written = sum(&self.days, |day| day.bytes_in);
        let is_idle = sum(&self.days, |day| day.records) <= 0.0;
        let Some(size) = logs.and_then(|logs| logs.bytes).filter(|_| is_idle || written > 0.0) else {
            remark("no retention, since the metrics lack sizes (--bootstrap reads it)");
            return None;
        };
        let first_size = self.history.first_logs.get(self.name).and_then(|logs| logs.bytes);
        if is_idle {
            remark(if first_size.is_some_and(|first| size > first) {
                "taken for idle although their logs grow, since no metric counts their records"
            } else {
                "idle, and taken to keep their present size"
            });
            return Some(Retention::Forever(size as u64));
        }

        // Sizes and counters are sampled at different moments, which only a long history makes up for.
        let is_long = sum(&self.days, |day| day.seconds) > 30.0 * self.history.window;
        let has_deleted = logs.is_some_and(|logs| logs.has_deleted)
            || (is_long && size - first_size.unwrap_or(0.0) < 0.8 * written);
        if !has_deleted {
            remark("no retention, since the logs are still growing (--bootstrap reads it)");
            return None;
        }

        let mut left = size;
        let mut age = 0.0;
        for day in self.days.iter().take_while(|day| day.seconds >= WHOLE * DAY) {
            let share = if left > 0.0 { (left / day.bytes_in).min(1.0) } else { 0.0 };
            age += share * DAY;
            left = (left - day.bytes_in).max(0.0);
        }
        age += left / self.per_second(|day| day.bytes_in);

        remark(
            "retention estimated from the size of the logs (--bootstrap reads the real setting, and compaction)",
        );
        let unit = if age < DAY / 2.0 { 60.0 } else { 3_600.0 };
        Some(Retention::For(Span::from_secs(((age / unit).round() * unit).clamp(unit, 3_650.0 * DAY) as u64)))
    }

    /// Takes the median slope between all days that lie whole weeks apart: a seasonal Theil-Sen estimate.
    fn growth(&self, remark: &mut dyn FnMut(&'static str)) -> Option<f64> {
        self.days.get(13)?;
        let level = |day: &Day| {
            (day.seconds >= WHOLE * DAY && day.records > 0.0).then(|| (day.records / day.seconds).ln())
        };
        let mut slopes = Vec::new();
        for (index, newer) in self.days.iter().enumerate() {
            for (apart, older) in self.days[index..].iter().enumerate().step_by(7).skip(1) {
                slopes.extend(
                    level(newer).zip(level(older)).map(|(newer, older)| (newer - older) / apart as f64),
                );
            }
        }

        // Three in four slopes must agree, and more of a few, which may agree by chance.
        let pairs = slopes.len() as f64;
        let lead: f64 = slopes.iter().map(|slope| slope.signum()).sum();
        let is_steady = lead.abs() >= (pairs / 2.0).max(2.5 * pairs.sqrt());
        let growth = (median(slopes)? * 365.0).exp_m1();
        if growth.abs() < 0.01 {
            return Some(0.0);
        }
        if is_steady && GROWTH.contains(&growth) {
            return Some((growth * 100.0).round() / 100.0);
        }
        if is_steady && growth > 0.0 {
            remark("the highest growth that Trial assumes, although the trend is steeper");
            return Some(*GROWTH.end());
        }
        remark(if is_steady {
            "no growth, since the trend is too steep to last a year"
        } else {
            "no growth, since the weeks show no steady trend"
        });
        None
    }
}

pub(super) fn sum(days: &[Day], of: fn(&Day) -> f64) -> f64 {
    days.iter().map(of).sum()
}

pub(super) fn in_words(seconds: f64) -> String {
    Span((seconds.round() * 1e9) as u64).in_words()
}
