//! Divides the brokers' totals among the topics, so that no load is counted twice and none is lost.
//!
//! An export often has metrics of only some topics, or only some metrics of each. The part of a total that they do not
//! explain goes to the topics that lack the metric, by their records. [`OTHER_TOPICS`] is always one of those.

use super::{CPU_USER, METRICS, RECORDS, Rates, note_once};
use crate::series::Sample;

/// The topic that stands for all, if none has its own metrics.
pub(super) const ALL_TOPICS: &str = "all-topics";

/// The topic that stands for those without their own metrics.
const OTHER_TOPICS: &str = "other-topics";

/// A rest below this share of each total is rounding.
const REST_MIN: f64 = 0.005;

/// The topics of a broker may add up to this many times its total, since their periods can differ.
const EXCESS_MAX: f64 = 1.1;

/// Replaces each total of traffic by series of topics, unless no topic has its own records.
pub(super) fn divide(rates: &mut Rates, notes: &mut Vec<String>) -> Result<(), String> {
    fold_uncounted(rates, notes);
    if !rates.keys().any(|(metric, _, topic)| *metric == RECORDS && topic.is_some()) {
        notes.push(format!(
            "the export has no records of single topics, so {ALL_TOPICS} stands for all of them"
        ));
        return Ok(());
    }

    // The records come first in this order, so the bytes can follow them.
    let totals = rates.keys().filter(|(metric, _, topic)| *metric < CPU_USER && topic.is_none());
    let mut sums = [[0.0; 2]; CPU_USER];
    for key in Vec::from_iter(totals.cloned()) {
        let total = rates.remove(&key).unwrap_or_default();
        let (metric, broker, _) = key;
        let rest = unexplained(rates, metric, &broker, &total)?;
        share_out(rates, metric, &broker, &rest, notes);

        let others = rates.get(&(metric, broker, Some(OTHER_TOPICS.to_owned())));
        sums[metric][0] += others.map_or(0.0, |samples| sum(samples));
        sums[metric][1] += sum(&total);
    }

    if sums.iter().any(|[others, total]| *others > total * REST_MIN) {
        notes.push(format!(
            "the brokers' totals are higher than their topics' metrics, so {OTHER_TOPICS} stands for the rest"
        ));
    } else {
        rates.retain(|(_, _, topic), _| topic.as_deref() != Some(OTHER_TOPICS));
    }
    Ok(())
}

/// Leaves the bytes of a topic without records to the total, since the size of its records is unknown.
fn fold_uncounted(rates: &mut Rates, notes: &mut Vec<String>) {
    let uncounted = rates.keys().filter(|(metric, broker, topic)| {
        topic.is_some()
            && !rates.contains_key(&(RECORDS, broker.clone(), topic.clone()))
            && rates.contains_key(&(*metric, broker.clone(), None))
    });
    for key in Vec::from_iter(uncounted.cloned()) {
        rates.remove(&key);
        note_once(notes, "topics without MessagesInPerSec count only as a part of the brokers' totals");
    }
}

/// The series of one metric for each topic of a broker.
fn of_topics<'a>(rates: &'a Rates, metric: usize, broker: &str) -> Vec<(&'a str, &'a [Sample])> {
    let own = rates.iter().filter(|(key, _)| key.0 == metric && key.1 == broker);
    own.filter_map(|(key, samples)| Some((key.2.as_deref()?, samples.as_slice()))).collect()
}

/// A total less its topics.
fn unexplained(rates: &Rates, metric: usize, broker: &str, total: &[Sample]) -> Result<Vec<Sample>, String> {
    let topics = of_topics(rates, metric, broker);
    let explained = |at: f64| topics.iter().map(|(_, samples)| rate_at(samples, at)).sum::<f64>();
    if total.iter().map(|it| explained(it.at)).sum::<f64>() > sum(total) * EXCESS_MAX {
        return Err(format!(
            "the topics of broker {broker} have more {} than its total; export each series as Average, with its broker in the label",
            METRICS[metric].0
        ));
    }
    Ok(total.iter().map(|it| Sample { value: (it.value - explained(it.at)).max(0.0), ..*it }).collect())
}

/// Gives the `rest` of a metric to the broker's topics that lack it.
fn share_out(rates: &mut Rates, metric: usize, broker: &str, rest: &[Sample], notes: &mut Vec<String>) {
    let key = |topic: &str| (metric, broker.to_owned(), Some(topic.to_owned()));
    let mut takers = of_topics(rates, RECORDS, broker);
    takers.retain(|(topic, _)| !rates.contains_key(&key(topic)));
    if takers.iter().all(|(topic, _)| *topic == OTHER_TOPICS) {
        rates.insert(key(OTHER_TOPICS), rest.to_vec());
        return;
    }

    let name = METRICS[metric].0;
    note_once(notes, &format!("some topics lack {name}, so they share the brokers' total by their records"));
    let all_records =
        Vec::from_iter(rest.iter().map(|it| takers.iter().map(|(_, of)| rate_at(of, it.at)).sum::<f64>()));
    let part = |records: &[Sample]| {
        Vec::from_iter(rest.iter().zip(&all_records).map(|(it, all)| {
            let share =
                if *all > 0.0 { rate_at(records, it.at) / all } else { (takers.len() as f64).recip() };
            Sample { value: it.value * share, ..*it }
        }))
    };
    let parts = Vec::from_iter(takers.iter().map(|(topic, records)| (key(topic), part(records))));
    rates.extend(parts);
}

/// The rate at a time: that of the sample before it in a gap, and none outside the series.
fn rate_at(samples: &[Sample], at: f64) -> f64 {
    let (before, after) = samples.split_at(samples.partition_point(|it| it.at <= at));
    before.last().filter(|last| last.at == at || !after.is_empty()).map_or(0.0, |last| last.value)
}

fn sum(samples: &[Sample]) -> f64 {
    samples.iter().map(|it| it.value).sum()
}
