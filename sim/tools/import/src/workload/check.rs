//! Refuses metrics that contradict themselves, each other or the cluster.

use trial_bench::topics::TopicLoad;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::{bytes, count};

use super::estimate::sum;
use super::history::{History, Logs};
use super::labels::label;
use super::series::{Metric, Metrics, Series};
use super::unusable;
use crate::ImportError;
use crate::description::first_few;

/// A lower count of bytes or records can differ from another through the timing of scrapes alone.
const SIGNIFICANT: f64 = 100_000.0;

/// The changes from scrape to scrape of the series of one name.
#[derive(Default)]
struct Steps {
    changes: u64,
    falls: u64,
    /// The falls that keep most of the value, which a restart seldom does.
    dips: u64,
}

impl Steps {
    fn add(&mut self, series: &Series) {
        for two in series.samples.windows(2).filter(|two| two[0].value != two[1].value) {
            let kept = two[1].value / two[0].value;
            self.changes += 1;
            self.falls += u64::from(kept < 1.0);
            self.dips += u64::from((0.75..1.0).contains(&kept));
        }
    }

    fn are_of_gauge(&self) -> bool {
        (self.falls >= 10 && 3 * self.falls > self.changes)
            || (self.dips >= 2 && 10 * self.dips > self.changes)
    }
}

/// Removes the gauges that have the name of a counter, and returns their names. Fails if no true counter is left.
pub(super) fn drop_gauges(
    metrics: &mut Metrics,
    notes: &mut Vec<String>,
) -> Result<Vec<String>, ImportError> {
    let mut dropped = Vec::new();
    for metric in Metric::COUNTERS {
        let Some(all) = metrics.get_mut(&metric) else { continue };
        let mut names = SortedMap::<String, Steps>::new();
        for series in all.iter() {
            names.entry(label(&series.labels, "__name__").to_owned()).or_default().add(series);
        }

        for (name, steps) in names.into_iter().filter(|(_, steps)| steps.are_of_gauge()) {
            let what = format!(
                "{name} is no counter: {} of its {} changes are falls",
                count(steps.falls),
                count(steps.changes)
            );
            all.retain(|series| label(&series.labels, "__name__") != name);
            if all.is_empty() {
                return Err(unusable(format!(
                    "{what}. It may be a rate such as OneMinuteRate, or several brokers behind one address; \
                     export each broker's Count, and choose it with --metric or --match"
                )));
            }
            notes.push(format!("{what}; took the counter with another name"));
            dropped.push(name);
        }
    }
    Ok(dropped)
}

/// Compares the `topics` of a result with the history that they came from.
pub(super) fn result(history: &History, topics: &[TopicLoad]) -> Result<(), ImportError> {
    if let Some(what) = topics.iter().find_map(|topic| contradiction(history, &topic.name)) {
        return Err(unusable(format!(
            "the metrics contradict each other: {what}; name the right counters with --metric, or choose other \
             topics with --topic"
        )));
    }

    let kept = SortedSet::from_iter(topics.iter().map(|topic| &topic.name));
    let today = |name: &String| history.topics[name][0].records;
    let lost = Vec::from_iter(
        history.topics.keys().filter(|name| !kept.contains(name) && today(name) > 0.0).cloned(),
    );
    let share = lost.iter().map(today).sum::<f64>() / history.topics.keys().map(today).sum::<f64>();
    if share > 0.5 {
        return Err(unusable(format!(
            "{:.0} % of its last day's records are in topics that the cluster lacks: {}; check that --match \
             selects this cluster and that your login may describe them, or choose the others with --topic",
            100.0 * share,
            first_few(&lost)
        )));
    }
    Ok(())
}

fn contradiction(history: &History, topic: &str) -> Option<String> {
    let days = history.topics.get(topic)?;
    let records = sum(days, |day| day.records);
    let written = sum(days, |day| day.bytes_in);
    let counted = format!("{topic} got {} records", count(records as u64));
    if (records <= 0.0 && written > 100.0 * SIGNIFICANT)
        || (records > SIGNIFICANT && written > 0.0 && written < records)
    {
        return Some(format!("{counted} in {}", bytes(written as u64)));
    }

    // The markers of transactions can double the offsets, and a gap hides records.
    let [first, last]: [&Logs; 2] = [history.first_logs.get(topic)?, history.last_logs.get(topic)?];
    let rise: f64 =
        last.ends.iter().filter_map(|(partition, end)| Some(end - first.ends.get(partition)?)).sum();
    let is_covered = sum(days, |day| day.seconds) > 0.9 * (history.time.end - history.time.start);
    (is_covered && rise > SIGNIFICANT + 10.0 * records)
        .then(|| format!("{counted}, but its offsets rose by {}", count(rise as u64)))
}
