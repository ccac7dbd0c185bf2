//! The traffic of external clients per second, for the live charts.

use trial_node::{Span, Time};
use trial_run_record::Series;
use trial_sorted::SortedMap;

use crate::load::quantiles;

/// The seconds that had traffic, by number.
#[derive(Clone, Debug, Default)]
pub(crate) struct Seconds(SortedMap<usize, Second>);

#[derive(Clone, Debug, Default)]
pub(crate) struct Second {
    pub sent: u64,
    pub acked: u64,
    pub acked_bytes: u64,
    pub read: u64,
    /// The time of each Produce request, until the second is over.
    pub latencies_ns: Vec<u64>,
    /// Their median, p99 and maximum from then on.
    quantiles_ns: [u64; 3],
}

impl Seconds {
    pub fn at(&mut self, time: Time) -> &mut Second {
        let number = (time.0 / Span::from_secs(1).0) as usize;
        self.close_before(number);
        self.0.entry(number).or_default()
    }

    /// Adds the traffic to that of the scenario's own clients. Of two latencies, the higher one is kept.
    pub fn add_to(&mut self, series: &mut Series) {
        self.close_before(series.sent.len());
        for (&number, second) in self.0.range(..series.sent.len()) {
            series.sent[number] += second.sent;
            series.acked[number] += second.acked;
            series.acked_bytes[number] += second.acked_bytes;
            series.read[number] += second.read;
            let latencies = [&mut series.produce_p50, &mut series.produce_p99, &mut series.produce_max];
            for (latency, ns) in latencies.into_iter().zip(second.quantiles_ns) {
                latency[number] = latency[number].max(ns);
            }
        }
    }

    fn close_before(&mut self, number: usize) {
        if let Some((last, second)) = self.0.iter_mut().next_back()
            && *last < number
            && !second.latencies_ns.is_empty()
        {
            second.quantiles_ns = quantiles(&mut std::mem::take(&mut second.latencies_ns));
        }
    }
}
