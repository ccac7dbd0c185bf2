//! Refuses metrics that contradict themselves, each other or the cluster.
//!
//! The import stops with exit code 2 in these cases:
//!
//! - A topic has bytes but no records, less than a byte per record, or offsets that rise over ten times as fast as its
//!   records.
//! - Most of the last day's records are in topics that `--bootstrap` lacks, although their series go on to the end.
//!
//! If `kafka_brokers` reports more brokers than count records, a note says that the rates may be too low.

use trial_bench::topics::TopicLoad;
use trial_import_inputs::{ImportError, first_few};
use trial_sorted::SortedSet;
use trial_text::format::{bytes, count};

use super::dots::flattened;
use super::estimate::sum;
use super::history::History;
use super::offsets::Rise;
use super::unusable;

/// A lower count of bytes or records can differ from another through the timing of scrapes alone.
const SIGNIFICANT: f64 = 100_000.0;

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
    // The series of a deleted topic end with it.
    let present = || {
        history.topics.keys().filter(|name| kept.contains(name) || history.current.contains(&flattened(name)))
    };
    let lost = Vec::from_iter(present().filter(|name| !kept.contains(name) && today(name) > 0.0).cloned());
    let share = lost.iter().map(today).sum::<f64>() / present().map(today).sum::<f64>();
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
    if (records <= 0.0 && written > 100.0 * SIGNIFICANT)
        || (records > SIGNIFICANT && written > 0.0 && written < records)
    {
        return Some(format!("{topic} got {} records in {}", count(records as u64), bytes(written as u64)));
    }

    let Rise { records, offsets } = *history.rises.get(&flattened(topic))?;
    (offsets > SIGNIFICANT + 10.0 * records).then(|| {
        format!(
            "{topic} got {} records while its offsets rose by {}",
            count(records as u64),
            count(offsets as u64)
        )
    })
}

/// Returns a note on the `topics` whose offsets rise faster than transactions can explain.
pub(super) fn low_rates(history: &History, topics: &[TopicLoad]) -> Option<String> {
    let low = Vec::from_iter(topics.iter().filter_map(|topic| {
        let rise = history.rises.get(&flattened(&topic.name)).filter(|rise| rise.lacks_records())?;
        Some(format!("{} ({:.1} times)", topic.name, rise.offsets / rise.records.max(1.0)))
    }));
    (!low.is_empty()).then(|| {
        format!(
            "rates may be too low, since offsets rise faster (check that all brokers are scraped): {}",
            first_few(&low)
        )
    })
}
