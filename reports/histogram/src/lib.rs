//! A mergeable latency histogram. Percentiles are computed from the merged samples, never averaged.
//!
//! Most methods visit each of 30,000 buckets, so this crate is optimized, unlike the reports that use it.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use hdrhistogram::serialization::{Deserializer, Serializer as _, V2DeflateSerializer};
use serde::{Deserialize, Serialize};

/// Latencies are capped at one hour.
const LONGEST_NS: u64 = 3_600_000_000_000;
/// Minimum number of samples above a percentile for it to be reported.
const SAMPLES_ABOVE: u64 = 10;

/// Latencies in ns, to three significant digits, as a base64 string in HdrHistogram's compressed V2 format.
#[derive(Clone, Debug, PartialEq)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "String"))]
pub struct Histogram(hdrhistogram::Histogram<u64>);

/// An invalid encoded histogram.
#[derive(Debug, thiserror::Error)]
#[error("not an HdrHistogram in base64: {0}")]
pub struct HistogramError(String);

impl Default for Histogram {
    fn default() -> Histogram {
        let histogram = hdrhistogram::Histogram::new_with_max(LONGEST_NS, 3);
        Histogram(histogram.expect("an hour in ns and three digits are within HDR's range"))
    }
}

impl Histogram {
    /// Adds a latency.
    pub fn record(&mut self, ns: u64) {
        self.0.saturating_record(ns);
    }

    /// Adds the same latency several times.
    pub fn record_n(&mut self, ns: u64, times: u64) {
        self.0.saturating_record_n(ns, times);
    }

    /// Adds all samples of `other`.
    pub fn merge(&mut self, other: &Histogram) {
        self.0.add(&other.0).expect("all histograms have the same range");
    }

    /// Returns the number of samples.
    pub fn count(&self) -> u64 {
        self.0.len()
    }

    /// Returns the latency in ns at a quantile given in millionths. Returns `None` if fewer than ten samples
    /// lie above it, because the value would not be repeatable. The median needs only one sample.
    pub fn percentile(&self, ppm: u32) -> Option<u64> {
        let above = self.count() * u64::from(1_000_000 - ppm.min(1_000_000)) / 1_000_000;
        let enough = if ppm <= 500_000 { self.count() > 0 } else { above >= SAMPLES_ABOVE };
        enough.then(|| self.0.value_at_quantile(f64::from(ppm) / 1e6))
    }

    /// Returns the latency in ns at a quantile from 0 to 1, however few samples lie above it.
    pub fn at_quantile(&self, quantile: f64) -> u64 {
        self.0.value_at_quantile(quantile)
    }

    /// Returns the number of samples from `low_ns` to `high_ns`, both included.
    pub fn count_between(&self, low_ns: u64, high_ns: u64) -> u64 {
        self.0.count_between(low_ns, high_ns)
    }

    /// The mean in ns; `None` without samples.
    pub fn mean(&self) -> Option<u64> {
        (self.count() > 0).then(|| self.0.mean() as u64)
    }

    /// The longest latency in ns; `None` without samples.
    pub fn max(&self) -> Option<u64> {
        (self.count() > 0).then(|| self.0.max())
    }

    /// Returns the underlying HdrHistogram.
    pub fn hdr(&self) -> &hdrhistogram::Histogram<u64> {
        &self.0
    }

    /// Encodes the histogram for HdrHistogram's tools.
    pub fn to_base64(&self) -> String {
        let mut bytes = Vec::new();
        V2DeflateSerializer::new().serialize(&self.0, &mut bytes).expect("writing to a Vec cannot fail");
        BASE64_STANDARD.encode(bytes)
    }

    /// Decodes the output of [`Histogram::to_base64`].
    ///
    /// # Errors
    /// [`HistogramError`] if the text is not an encoded histogram.
    pub fn from_base64(text: &str) -> Result<Histogram, HistogramError> {
        let wrong = |what: &dyn std::fmt::Display| HistogramError(what.to_string());
        let bytes = BASE64_STANDARD.decode(text).map_err(|error| wrong(&error))?;
        let read: hdrhistogram::Histogram<u64> =
            Deserializer::new().deserialize(&mut bytes.as_slice()).map_err(|error| wrong(&error))?;
        // The source may have a different range; clamp its samples to ours.
        let mut histogram = Histogram::default();
        for value in read.iter_recorded() {
            histogram.record_n(value.value_iterated_to(), value.count_at_value());
        }
        Ok(histogram)
    }
}

impl Serialize for Histogram {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_base64())
    }
}

impl<'de> Deserialize<'de> for Histogram {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = std::borrow::Cow::<'de, str>::deserialize(deserializer)?;
        Histogram::from_base64(&text).map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_needs_samples_above_it() {
        let mut histogram = Histogram::default();
        (1..=1_000).for_each(|ms| histogram.record(ms * 1_000_000));
        let near = |ppm| histogram.percentile(ppm).map(|ns| (ns + 500_000) / 1_000_000);
        assert_eq!(near(500_000), Some(500));
        assert_eq!(near(990_000), Some(990));
        assert_eq!(near(999_000), None, "one sample is above it");
        assert_eq!(Histogram::default().percentile(500_000), None);
    }

    #[test]
    fn merged_histograms_have_the_percentiles_of_all_samples() {
        let (mut fast, mut slow) = (Histogram::default(), Histogram::default());
        fast.record_n(1_000, 900);
        slow.record_n(1_000_000, 100);
        fast.merge(&slow);
        assert_eq!(fast.percentile(890_000), Some(1_000));
        assert!(fast.percentile(950_000) >= Some(1_000_000));
    }

    #[test]
    fn encoding_round_trips() {
        let mut histogram = Histogram::default();
        for ns in [1, 1_000, 123_456_789, u64::MAX] {
            histogram.record(ns);
        }
        let back = Histogram::from_base64(&histogram.to_base64()).expect("it was just written");
        assert_eq!((back.count(), back.percentile(500_000)), (4, histogram.percentile(500_000)));
        assert!(Histogram::from_base64("????").is_err());
        assert!(Histogram::from_base64("aGVsbG8=").is_err());
    }
}
