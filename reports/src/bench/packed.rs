//! Stores histograms in encoded form. One second's histogram takes about 1 kB encoded, versus 250 kB as
//! counters.

use serde::{Deserialize, Serialize};

use super::{Histogram, HistogramError};

/// Latencies in ns, as a base64 string in HdrHistogram's compressed V2 format.
///
/// An encoded [`Histogram`], for records that hold many.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct PackedHistogram(String);

impl PackedHistogram {
    /// Decodes the histogram.
    pub fn unpack(&self) -> Histogram {
        Histogram::from_base64(&self.0).expect("validated on construction")
    }

    /// Returns the encoded form: V2, deflated, base64.
    pub fn as_base64(&self) -> &str {
        &self.0
    }
}

impl From<&Histogram> for PackedHistogram {
    fn from(histogram: &Histogram) -> PackedHistogram {
        PackedHistogram(histogram.to_base64())
    }
}

impl TryFrom<String> for PackedHistogram {
    type Error = HistogramError;

    fn try_from(text: String) -> Result<PackedHistogram, HistogramError> {
        Histogram::from_base64(&text).map(|_| PackedHistogram(text))
    }
}

impl<'de> Deserialize<'de> for PackedHistogram {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        PackedHistogram::try_from(text).map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_encodings() {
        let mut histogram = Histogram::default();
        histogram.record_n(4_210_000, 100);
        let packed = PackedHistogram::from(&histogram);
        assert_eq!(packed.unpack(), histogram);
        let json = serde_json::to_string(&packed).unwrap();
        assert_eq!(serde_json::from_str::<PackedHistogram>(&json).unwrap(), packed);
        let error = serde_json::from_str::<PackedHistogram>("\"aGVsbG8=\"").unwrap_err().to_string();
        assert!(error.starts_with("not an HdrHistogram"), "{error}");
    }
}
