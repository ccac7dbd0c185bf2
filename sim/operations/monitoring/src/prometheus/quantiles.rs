//! Request times in whole milliseconds, biased towards the last minutes like Kafka's histograms.

use trial_node::Span;

/// The percentiles that Kafka publishes, as the JMX exporter labels them.
pub(super) const QUANTILES: [(&str, f64); 6] =
    [("0.50", 0.5), ("0.75", 0.75), ("0.95", 0.95), ("0.98", 0.98), ("0.99", 0.99), ("0.999", 0.999)];
/// The time between calls of [`Quantiles::decay`].
pub(super) const DECAY_STEP: Span = Span::from_secs(5);
/// The weight that a sample keeps per step: e^(-0.015 * 5).
const DECAY: f64 = 0.927_743;
/// A value with less weight is forgotten.
const WEIGHT_MIN: f64 = 1e-4;

/// The weight of each observed time.
#[derive(Clone, Debug, Default)]
pub(super) struct Quantiles {
    /// The weight of 0 ms, by far the most common value.
    zero: f64,
    /// The other values in order, with three significant digits.
    weights: Vec<(u64, f64)>,
}

impl Quantiles {
    #[inline]
    pub fn record(&mut self, time: Span) {
        const HALF_MS: Span = Span::from_micros(500);
        if time < HALF_MS { self.zero += 1.0 } else { self.insert((time + HALF_MS).as_millis(), 1.0) }
    }

    fn insert(&mut self, ms: u64, weight: f64) {
        let ms = if ms < 1000 { ms } else { ms - ms % 10u64.pow(ms.ilog10() - 2) };
        match self.weights.binary_search_by_key(&ms, |(ms, _)| *ms) {
            Ok(place) => self.weights[place].1 += weight,
            Err(place) => self.weights.insert(place, (ms, weight)),
        }
    }

    pub fn add(&mut self, other: &Quantiles) {
        self.zero += other.zero;
        for &(ms, weight) in &other.weights {
            self.insert(ms, weight);
        }
    }

    /// Adds a time of 0 for each time in `other`.
    pub fn add_zeros(&mut self, other: &Quantiles) {
        self.zero += other.total();
    }

    fn total(&self) -> f64 {
        self.weights.iter().fold(self.zero, |sum, (_, weight)| sum + weight)
    }

    pub fn decay(&mut self) {
        self.zero *= DECAY;
        self.weights.retain_mut(|(_, weight)| {
            *weight *= DECAY;
            *weight >= WEIGHT_MIN
        });
    }

    /// Returns the time in ms at each of [`QUANTILES`].
    pub fn values(&self) -> [f64; QUANTILES.len()] {
        let total = self.total();
        let mut rest = self.weights.iter();
        let mut below = self.zero;
        let mut ms = 0;
        QUANTILES.map(|(_, quantile)| {
            while below < total * quantile
                && let Some((next, weight)) = rest.next()
            {
                (ms, below) = (*next, below + weight);
            }
            ms as f64
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_requests_fade_within_minutes() {
        let mut times = Quantiles::default();
        (0..97).for_each(|_| times.record(Span::from_micros(1600)));
        (0..3).for_each(|_| times.record(Span::from_millis(9_876)));
        assert_eq!(times.values(), [2.0, 2.0, 2.0, 9870.0, 9870.0, 9870.0]);
        (0..60).for_each(|_| times.decay());
        (0..100).for_each(|_| times.record(Span::ZERO));
        assert_eq!(times.values(), [0.0, 0.0, 0.0, 0.0, 2.0, 2.0]);
    }
}
