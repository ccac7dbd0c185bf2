//! Reads a workload's `messageSizeDistribution`.

use trial_scenarios::corpus::{Contents, SizeMix};
use trial_workloads::ValueSize;

use super::OpenmessagingError;
use super::fields::Fields;

pub(super) const FIELD: &str = "messageSizeDistribution";
pub(super) const NOTE: &str =
    "messageSizeDistribution: as in OpenMessaging, each record has the largest size of its range";
const EXAMPLE: &str = "`\"256-1KB\": 30`";
/// Kafka's default `socket.request.max.bytes`.
const BYTES_MAX: u32 = 100 << 20;

/// Returns the values, if the file has a distribution. They are zeros, apart from the `random_percent` of each.
pub(super) fn read(fields: &Fields<'_>, random_percent: u8) -> Result<Option<Contents>, OpenmessagingError> {
    let entries = fields.entries(FIELD, EXAMPLE)?;
    if entries.is_empty() {
        return Ok(None);
    }

    let mut ranges = Vec::new();
    for (range, weight) in entries {
        let Some((max, weight)) = largest(range).zip(weight.trim().parse().ok()) else {
            let what = format!(
                "expected a range of up to 100MB and a whole weight, such as {EXAMPLE}; found `{range}: {weight}`"
            );
            return Err(fields.wrong(FIELD, what));
        };
        ranges.push((ValueSize { min: max, max }, weight));
    }
    let mix = SizeMix::new(ranges).map_err(|what| fields.wrong(FIELD, what))?;
    Ok(Some(mix.of_repeated(random_percent)))
}

fn largest(range: &str) -> Option<u32> {
    let (min, max) = range.rsplit_once('-')?;
    let (min, max) = (bytes(min)?, bytes(max)?);
    (min..=BYTES_MAX).contains(&max).then_some(max)
}

/// OpenMessaging's KB and MB are powers of two.
fn bytes(text: &str) -> Option<u32> {
    let binary = text.to_ascii_uppercase().replace("KB", "KiB").replace("MB", "MiB");
    u32::try_from(trial_text::quantity::parse_bytes(&binary).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn sizes(lines: &str) -> Result<Option<[usize; 2]>, OpenmessagingError> {
        let contents = read(&Fields::parse(Path::new("w.yaml"), &format!("{FIELD}: {lines}"))?, 0)?;
        Ok(contents.map(|Contents { corpus, .. }| {
            let with = |bytes| (0..corpus.len() as u64).filter(|n| corpus.value(*n).len() == bytes).count();
            [256, 4_096].map(|bytes| (100 * with(bytes) + corpus.len() / 2) / corpus.len())
        }))
    }

    #[test]
    fn each_range_sends_its_upper_end_in_binary_units() {
        assert_eq!(sizes("\n  \"0-256\": 3\n  1kb - 4KB: 1\n  4KB-1MB: 0"), Ok(Some([75, 25])));
        assert_eq!([sizes(""), sizes("{}")], [Ok(None), Ok(None)]);
    }

    #[test]
    fn a_wrong_entry_is_refused() {
        for lines in
            ["{256: 1}", "{9-1: 1}", "{0-9: -1}", "{0-9: 0}", "{0-9: [1]}", "{0-200MB: 1}", "1KB", "[0-9]"]
        {
            assert!(sizes(lines).is_err(), "{lines}");
        }
    }
}
