//! Finds the rates that have the name of a counter.
//!
//! A counter is refused if one of its series falls at many scrapes or mostly has fractions, and no other name has the
//! metric for all its topics. It is then a rate, or several brokers share one address. Fractions give only a note if
//! the counter may have been averaged or computed: its samples are five minutes apart, it grows tenfold, or it exceeds
//! a million records or 1 GB. A rate that is rounded and never falls passes for a counter, unless offsets or bytes
//! contradict it.

use trial_import_inputs::ImportError;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::count;

use super::dots::flattened;
use super::labels::{label, quoted};
use super::series::{Metric, Metrics, Series, median};
use super::unusable;

/// A server that keeps samples this far apart may have averaged them.
const DOWNSAMPLED_SECONDS: f64 = 290.0;

/// Removes the gauges that have the name of a counter, and returns their names. Fails if a topic is left without one.
pub(super) fn drop_gauges(
    metrics: &mut Metrics,
    notes: &mut Vec<String>,
) -> Result<Vec<String>, ImportError> {
    let topics = |all: &[Series]| {
        SortedSet::from_iter(all.iter().map(|it| flattened(label(&it.labels, "topic")))).len()
    };
    let mut dropped = Vec::new();
    for metric in Metric::COUNTERS {
        let Some(all) = metrics.get_mut(&metric) else { continue };
        let mut names = SortedMap::<&str, Vec<&Series>>::new();
        for series in all.iter() {
            names.entry(label(&series.labels, "__name__")).or_default().push(series);
        }

        let mut gauges = Vec::new();
        for (name, own) in names {
            if let Some(sign) = sign_of_gauge(&own, metric) {
                gauges.push((name.to_owned(), format!("{name} is no counter: {sign}")));
            } else if own.into_iter().any(has_fractions) {
                let note = format!("{name} has fractions, unlike Kafka's counters; check that it is no rate");
                notes.extend((!notes.contains(&note)).then_some(note));
            }
        }

        for (name, what) in gauges {
            let before = topics(all);
            all.retain(|series| label(&series.labels, "__name__") != name);
            if topics(all) < before {
                return Err(unusable(format!(
                    "{what}. It may be a rate such as OneMinuteRate, or several brokers behind one address; \
                     export each broker's Count, and choose it with --metric or --match"
                )));
            }
            notes.push(format!("{what}; took the counter with another name"));
            dropped.push(name);
        }
    }

    // An import can do without batches.
    if let Some(all) = metrics.get_mut(&Metric::Batches) {
        let name = |series: &Series| label(&series.labels, "__name__").to_owned();
        let mut rates = SortedSet::from_iter(all.iter().map(name));
        rates.retain(|own| falls_like_gauge(&Vec::from_iter(all.iter().filter(|it| name(it) == *own))));
        all.retain(|series| !rates.contains(&name(series)));
    }
    Ok(dropped)
}

/// Returns true if series fall more often than restarts explain.
pub(super) fn falls_like_gauge(all: &[&Series]) -> bool {
    Steps::new(all).sign().is_some()
}

/// Judges the series of one name together, since each may be short, and then one by one.
fn sign_of_gauge(all: &[&Series], metric: Metric) -> Option<String> {
    let of_one = |series: &&Series| {
        // Among thousands of counters that seldom change, restarts make some look like gauges.
        let steps = Steps::new(&[series]);
        let is_lively = 2 * steps.changes >= series.samples.len() as u64 || has_fractions(series);
        let sign = steps.sign().filter(|_| is_lively);
        let sign =
            sign.or_else(|| is_smooth_rate(series, metric).then(|| "most values have fractions".to_owned()))?;
        Some(format!("for the topic {}, {sign}", quoted(label(&series.labels, "topic"))))
    };
    Steps::new(all).sign().or_else(|| all.iter().find_map(of_one))
}

fn has_fractions(series: &Series) -> bool {
    2 * series.samples.iter().filter(|sample| sample.value.fract() != 0.0).count() > series.samples.len()
}

/// Kafka's `Count` is a whole number. A counter that was averaged or computed is not, but it has few samples, grows
/// manifold, or is too high for one broker's rate.
fn is_smooth_rate(series: &Series, metric: Metric) -> bool {
    if !has_fractions(series) {
        return false;
    }
    let values = || series.samples.iter().map(|sample| sample.value);
    let highest = values().fold(0.0, f64::max);
    let rate_max = if metric == Metric::Records { 1e6 } else { 1e9 };
    let step = median(series.samples.windows(2).map(|two| two[1].at - two[0].at).collect());
    step.is_some_and(|step| step < DOWNSAMPLED_SECONDS)
        && highest < rate_max
        && values().all(|value| 10.0 * value > highest)
}

/// The changes from scrape to scrape.
#[derive(Default)]
struct Steps {
    changes: u64,
    falls: u64,
    /// The falls that keep most of the value, which a restart seldom does.
    dips: u64,
}

impl Steps {
    fn new(all: &[&Series]) -> Steps {
        let mut steps = Steps::default();
        for two in all.iter().flat_map(|it| it.samples.windows(2)).filter(|two| two[0].value != two[1].value)
        {
            let kept = two[1].value / two[0].value;
            steps.changes += 1;
            steps.falls += u64::from(kept < 1.0);
            steps.dips += u64::from((0.75..1.0).contains(&kept));
        }
        steps
    }

    fn sign(&self) -> Option<String> {
        let Steps { changes, falls, dips } = *self;
        ((falls >= 10 && 3 * falls > changes) || (dips >= 2 && 10 * dips > changes))
            .then(|| format!("{} of its {} changes are falls", count(falls), count(changes)))
    }
}
