//! Estimates how a topic's records are spread over batches and partitions.
//!
//! - records in a batch: the peak of records over the peak of `TotalProduceRequestsPerSec`, which counts appends.
//!   Without it, the records in the cluster's mean Produce request.
//! - hot partition: the rise of its offsets, or else its `Size`. It needs 1.5 times the mean, and a lead of 10,000
//!   records or 10 MB; 1 GiB if the log may have lost segments.

use trial_bench::topics::TopicLoad;
use trial_bench_real::history::Column;

use super::history::{Day, History};

/// A partition is hot if it gets this many times the mean.
const HOT: f64 = 1.5;
/// Producers without keys stick to a partition for a while, so a smaller lead may be chance.
const LEAD_RECORDS_MIN: f64 = 10_000.0;
const LEAD_BYTES_MIN: f64 = 1e7;
/// Retention deletes whole segments, so even partitions can differ by the default `segment.bytes`.
const SEGMENT_BYTES: f64 = 1_073_741_824.0;

/// Divides the peak of records by that of batches, so that a cluster for this load carries both.
pub(super) fn batch_records(
    history: &History,
    days: &[Day],
    load: &TopicLoad,
    remark: &mut dyn FnMut(&'static str),
) -> Option<f64> {
    let counted = || days.iter().filter(|day| day.peak_batches > 0.0);
    let mut records = highest(counted().map(|day| day.peak)) / highest(counted().map(|day| day.peak_batches));
    if !records.is_finite() {
        let counted = || history.brokers.iter().filter(|row| row[Column::ProduceRequests].is_some());
        let peak = |column| highest(counted().filter_map(|row| row[column]));
        records = Some(peak(Column::Records) / peak(Column::ProduceRequests)).filter(|it| it.is_finite())?;
        remark(
            "batches taken to be the cluster's mean Produce request, since TotalProduceRequestsPerSec is missing",
        );
    }
    // By default, a request holds up to 1 MB.
    Some((records.min(1e6 / load.record_bytes as f64).max(1.0) * 100.0).round() / 100.0)
}

/// Returns the share of the busiest partition, if that is clearly above the others.
pub(super) fn hot_share(
    history: &History,
    load: &TopicLoad,
    remark: &mut dyn FnMut(&'static str),
) -> Option<f64> {
    let Some(last) =
        history.last_logs.get(&load.name).filter(|it| !it.ends.is_empty() || !it.sizes.is_empty())
    else {
        remark("partitions taken to be even, since the metrics lack their Size and offsets");
        return None;
    };
    let first = history.first_logs.get(&load.name);
    // Partitions that were added meanwhile are smaller without being colder.
    if first.is_some_and(|first| first.partitions != last.partitions) {
        return None;
    }

    let rise = |(partition, end): (&String, &f64)| Some((end - first?.ends.get(partition)?).max(0.0));
    let rises = Vec::from_iter(last.ends.iter().filter_map(rise));
    let (amounts, lead_min) = if rises.iter().sum::<f64>() > LEAD_RECORDS_MIN {
        (&rises, LEAD_RECORDS_MIN)
    } else {
        (
            &last.sizes,
            if last.has_deleted || load.retention.is_some() { SEGMENT_BYTES } else { LEAD_BYTES_MIN },
        )
    };

    let total: f64 = amounts.iter().sum();
    let mean = total / amounts.len() as f64;
    let most = highest(amounts.iter().copied());
    let is_hot = load.partitions == Some(amounts.len() as u32) && most > HOT * mean && most > mean + lead_min;
    is_hot.then(|| {
        remark("one partition gets far more than its share");
        most / total
    })
}

fn highest(values: impl Iterator<Item = f64>) -> f64 {
    values.fold(0.0, f64::max)
}
