//! Prices a broker's traffic with the model's own costs, in cores.

use trial_world::costs::{ASK, Cost, HANDLE, LOOK_UP, READ, REPLICATE, WRITE};

use super::{Column, HistoryRow};

/// Stands in where nothing counts batches. It only decides how the measured CPU time is split among the kinds of work.
const BATCH_RECORDS_ASSUMED: f64 = 100.0;
const RECORD_BYTES_ASSUMED: f64 = 1_000.0;

/// The traffic of one broker as a leader, per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct BrokerTraffic {
    /// Records from producers.
    pub records: f64,
    /// Batches from producers.
    pub batches: f64,
    /// Produce requests.
    pub produce_requests: f64,
    /// Bytes from producers.
    pub bytes_in: f64,
    /// Bytes to consumers.
    pub bytes_out: f64,
}

/// The cores that the model charges for some traffic, with its replication but without fetch requests.
#[derive(Clone, Copy, Debug)]
pub(super) struct Work {
    /// For Produce requests and their batches.
    pub requests: f64,
    pub records: f64,
    pub bytes: f64,
}

impl Work {
    pub fn total(&self) -> f64 {
        self.requests + self.records + self.bytes
    }
}

/// One row of a history, in cores.
#[derive(Clone, Copy)]
pub(super) struct Observation {
    pub seconds: f64,
    pub work: Work,
    /// The model's charge for the fetch requests that were counted.
    pub fetches: f64,
    pub measured: f64,
}

/// Turns traffic into work. A figure that the history lacks is replaced in predictions too, because the fit has
/// charged its cost to the others.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Pricing {
    counted: Vec<Column>,
    followers: f64,
}

impl Pricing {
    pub fn of(rows: &[&HistoryRow]) -> Pricing {
        let mut counted = vec![Column::Batches, Column::ProduceRequests, Column::BytesIn, Column::BytesOut];
        counted.retain(|column| 2 * rows.iter().filter(|row| row[*column].is_some()).count() >= rows.len());
        let replicas = rows.iter().rev().find_map(|row| row[Column::Replicas]).unwrap_or(3.0);
        Pricing { counted, followers: (replicas - 1.0).max(0.0) }
    }

    /// Returns `None` for a row with gaps.
    pub fn observe(&self, row: &HistoryRow) -> Option<Observation> {
        let traffic = BrokerTraffic {
            records: row[Column::Records]?,
            batches: row.or_zero(Column::Batches),
            produce_requests: row.or_zero(Column::ProduceRequests),
            bytes_in: row.or_zero(Column::BytesIn),
            bytes_out: row.or_zero(Column::BytesOut),
        };
        let of_one_partition = |stage: Cost| stage.message + stage.partition;
        let answer = READ.message + HANDLE.message + of_one_partition(LOOK_UP) + of_one_partition(WRITE);
        let fetches = row.or_zero(Column::ConsumerFetches) * seconds(answer)
            + row.or_zero(Column::FollowerFetches)
                * seconds(answer + ASK.message + of_one_partition(REPLICATE));

        let is_whole = self.counted.iter().all(|column| row[*column].is_some());
        let measured = row[Column::Cpu].filter(|cores| is_whole && *cores > 1e-6)?;
        Some(Observation {
            seconds: row.or_zero(Column::Seconds),
            work: self.work(&traffic),
            fetches,
            measured,
        })
    }

    pub fn work(&self, traffic: &BrokerTraffic) -> Work {
        let known = |column, rate: f64| self.counted.contains(&column).then_some(rate);
        let requests = known(Column::ProduceRequests, traffic.produce_requests);
        let batches = known(Column::Batches, traffic.batches)
            .or(requests)
            .unwrap_or(traffic.records / BATCH_RECORDS_ASSUMED);
        let bytes_in =
            known(Column::BytesIn, traffic.bytes_in).unwrap_or(traffic.records * RECORD_BYTES_ASSUMED);
        let bytes_out = known(Column::BytesOut, traffic.bytes_out).unwrap_or(bytes_in);

        let per_request = seconds(READ.message + HANDLE.message + WRITE.message);
        let per_batch = seconds(HANDLE.partition) + self.followers * seconds(REPLICATE.batch);
        let per_kib = seconds(READ.kib + HANDLE.kib) + self.followers * seconds(WRITE.kib + REPLICATE.kib);
        Work {
            requests: requests.unwrap_or(batches) * per_request + batches * per_batch,
            records: traffic.records * seconds(HANDLE.record),
            bytes: (bytes_in * per_kib + bytes_out * seconds(WRITE.kib)) / 1024.0,
        }
    }
}

/// The work of fetches as a power of the work of Produce requests. Each append wakes the fetchers of a quiet broker,
/// whereas those of a busy one just get more records at a time.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct FetchCurve {
    requests_max: f64,
    fetches_max: f64,
    exponent: f64,
}

impl FetchCurve {
    pub fn of(seen: &[Observation]) -> FetchCurve {
        let requests_max = seen.iter().map(|it| it.work.requests).fold(0.0, f64::max);
        // Idle hours show only the fetchers' timeouts.
        let active = seen.iter().filter(|it| it.fetches > 0.0 && it.work.requests > requests_max / 30.0);
        let points =
            Vec::from_iter(active.map(|it| ((it.work.requests / requests_max).ln(), it.fetches.ln())));
        if points.is_empty() {
            return FetchCurve::default();
        }

        let mean = |of: &dyn Fn(&(f64, f64)) -> f64| points.iter().map(of).sum::<f64>() / points.len() as f64;
        let mean_x = mean(&|(x, _)| *x);
        let mean_y = mean(&|(_, y)| *y);
        // Unless the load has varied by clearly more than 5 %, fetches are taken to grow in proportion.
        let pull = 0.05 * 0.05;
        let slope = (mean(&|(x, y)| (x - mean_x) * (y - mean_y)) + pull)
            / (mean(&|(x, _)| (x - mean_x).powi(2)) + pull);
        let exponent = slope.clamp(0.0, 1.0);
        FetchCurve { requests_max, fetches_max: (mean_y - exponent * mean_x).exp(), exponent }
    }

    /// Goes on in a straight line beyond the highest rate, since nothing shows that the curve flattens further.
    pub fn at(&self, work: &Work) -> f64 {
        let share = if self.requests_max > 0.0 { work.requests / self.requests_max } else { 0.0 };
        self.fetches_max
            * if share > 1.0 { 1.0 + self.exponent * (share - 1.0) } else { share.powf(self.exponent) }
    }
}

fn seconds(nanos: u64) -> f64 {
    nanos as f64 / 1e9
}
