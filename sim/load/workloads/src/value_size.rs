//! The size of a workload's record values.

use serde::Deserialize;
use trial_text::quantity::parse_bytes;

/// The largest value. Kafka's default `socket.request.max.bytes` is well below it.
const BYTES_MAX: u32 = 256 << 20;

/// A range of sizes in bytes, written as `200`, `"2MiB"` or `"100..10kB"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "String", extend("type" = ["integer", "string"])))]
#[serde(try_from = "String")]
pub struct ValueSize {
    /// The smallest size.
    pub min: u32,
    /// The largest size, at least `min`.
    pub max: u32,
}

impl ValueSize {
    /// Returns the middle of the range.
    pub fn mean(self) -> u32 {
        self.min.midpoint(self.max)
    }
}

impl Default for ValueSize {
    fn default() -> ValueSize {
        ValueSize { min: 200, max: 200 }
    }
}

impl TryFrom<String> for ValueSize {
    type Error = String;

    fn try_from(text: String) -> Result<ValueSize, String> {
        let ends = ["..=", "..", "-", "–", " to "].iter().find_map(|separator| text.split_once(separator));
        let (min, max) = ends.unwrap_or((&text, &text));
        let bytes =
            |text: &str| u32::try_from(parse_bytes(text).ok()?).ok().filter(|bytes| *bytes <= BYTES_MAX);
        // In prose, as in "1-10kB", one unit serves both ends.
        let is_prose = !text.contains("..") && !min.contains(char::is_alphabetic);
        let unit = max.trim_start_matches(|c: char| !c.is_alphabetic());
        let with_unit = bytes(&format!("{min}{unit}")).filter(|least| is_prose && Some(*least) <= bytes(max));
        let size = with_unit.or(bytes(min)).zip(bytes(max)).filter(|(min, max)| min <= max);
        size.map(|(min, max)| ValueSize { min, max }).ok_or_else(|| {
            format!("{text:?} is not a size from 0 to 256MiB, or an ascending range such as \"100B..10kB\"")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_in_prose_shares_its_unit() {
        for (text, min) in
            [("1-10kB", 1_000), ("1 to 10 kB", 1_000), ("100-10kB", 100), ("1B-10kB", 1), ("1..10kB", 1)]
        {
            assert_eq!(ValueSize::try_from(text.to_owned()), Ok(ValueSize { min, max: 10_000 }), "{text}");
        }
    }
}
