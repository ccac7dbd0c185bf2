//! Parses rates, sizes and durations given on the command line or in a list of topics.

use trial_node::Span;
use trial_scenarios::corpus::SizeMix;
use trial_text::quantity::{parse_bandwidth, parse_bytes, parse_rate, parse_span};
use trial_workloads::{Rate, ValueSize};

use crate::plan::VALUE_BYTES_MAX;

const RATE: &str = "a rate such as 50000/s, 200k/s, 1.5M/s or 3000/min";
const SIZE: &str = "a size such as 100B, 1KiB, 64kB or 1.5MB (kB is 1,000 bytes, KiB is 1,024)";
const SIZES: &str = "a size such as 100B, 1KiB, 64kB or 1.5MB (kB is 1,000 bytes, KiB is 1,024), a range such as \
    100B..10kB, or a mix such as 100B:9,10kB:1";
const SPAN: &str = "a duration such as 250ms, 30s, 1m30s or 2h";

/// The highest rate of a load. Producers keep no faster timetable.
pub const RATE_MAX: Rate = Rate::per_1000_s(1_000_000_000_000);
/// The message for a rate above [`RATE_MAX`].
pub const TOO_FAST: &str = "the limit is 1,000M/s; --max finds the highest rate";
/// The longest time that a benchmark plans with.
const SPAN_MAX: Span = Span::from_secs(365 * 24 * 60 * 60);

fn wrong(text: &str, wanted: &str) -> String {
    format!("{text:?} is not {wanted}")
}

/// Parses a rate, and rounds it down to whole records per 1,000 seconds. A bare number means per second.
///
/// # Errors
/// A message that shows the accepted format.
pub fn rate(text: &str) -> Result<Rate, String> {
    u64::try_from(any_rate(text)?).map(Rate::per_1000_s).map_err(|_| wrong(text, RATE))
}

/// Like [`rate`], for a rate that producers are to keep.
///
/// # Errors
/// A message that shows the accepted format or the limit.
pub fn pace(text: &str) -> Result<Rate, String> {
    let rate = u64::try_from(any_rate(text)?).ok().map(Rate::per_1000_s);
    rate.filter(|rate| !is_too_fast(*rate)).ok_or_else(|| TOO_FAST.to_owned())
}

pub(crate) fn is_too_fast(rate: Rate) -> bool {
    rate.records_per_1000_s() > RATE_MAX.records
}

/// Returns the records per 1,000 seconds.
fn any_rate(text: &str) -> Result<u128, String> {
    let (records, per) = parse_rate(text).map_err(|_| wrong(text, RATE))?;
    match u128::from(records) * u128::from(Span::from_secs(1_000).0) / u128::from(per.0) {
        0 if records > 0 => Err("the lowest rate is 0.001/s".to_owned()),
        0 => Err(wrong(text, RATE)),
        rate => Ok(rate),
    }
}

/// Parses a size into bytes.
///
/// # Errors
/// A message that shows the accepted format.
pub fn size(text: &str) -> Result<u64, String> {
    parse_bytes(text).map_err(|_| wrong(text, SIZE))
}

/// Parses one size, a range, or several of those with their weights: `100B:6,1kB..10kB:1`.
///
/// # Errors
/// A message that shows the accepted format.
pub fn sizes(text: &str) -> Result<SizeMix, String> {
    // A comma may also stand within one number, and there `1,000` must not become two sizes.
    let parts = if text.contains(':') { text.split([',', ';']).collect() } else { vec![text] };

    let mut ranges = Vec::new();
    for part in parts.iter().filter(|part| parts.len() == 1 || !part.trim().is_empty()) {
        let (range, weight) = match part.split_once(':') {
            Some((range, weight)) => (range, weight.trim().trim_end_matches('%').trim().parse().ok()),
            None => (*part, (parts.len() == 1).then_some(1)),
        };
        let weight =
            weight.ok_or_else(|| wrong(part, "a size with a whole number as its weight, such as 1kB:30"))?;
        // A single size past the limit is refused where that limit is known.
        let one = size(range).map(|bytes| u32::try_from(bytes).unwrap_or(u32::MAX));
        let one = one.map(|bytes| ValueSize { min: bytes, max: bytes });
        let range =
            one.or_else(|_| ValueSize::try_from(range.trim().to_owned()).map_err(|_| wrong(range, SIZES)))?;
        if range.max > VALUE_BYTES_MAX && text.contains(':') {
            return Err("each size must be from 1 byte to 1 MB".to_owned());
        }
        ranges.push((range, weight));
    }

    // A sweep splits its values at commas, and would run each part of a mix by itself.
    if ranges.len() == 1 && text.contains(':') {
        return Err("a weight needs a second size, and --sweep cannot take a mix".to_owned());
    }
    SizeMix::new(ranges)
}

/// Parses a duration, which must not be zero. A bare number means seconds.
///
/// # Errors
/// A message that shows the accepted format.
pub fn span(text: &str) -> Result<Span, String> {
    let unit = if text.contains(char::is_alphabetic) { "" } else { "s" };
    match parse_span(&format!("{text}{unit}")) {
        Ok(span) if span > SPAN_MAX => Err("the limit is 365d".to_owned()),
        Ok(Span::ZERO) => Err("it must be longer than zero".to_owned()),
        Ok(span) => Ok(span),
        Err(_) => Err(wrong(text, SPAN)),
    }
}

/// A rate per second.
#[derive(Clone, Copy, Debug)]
pub enum PerSecond {
    /// Of bytes.
    Bytes(f64),
    /// Of records.
    Records(f64),
}

/// Parses a rate of bytes or of records, which needs its unit.
///
/// # Errors
/// A message that shows the accepted format.
pub fn flow(text: &str) -> Result<PerSecond, &'static str> {
    if text.trim().parse::<f64>().is_ok() {
        return Err("add a unit: MB/s for bytes, or /s for records");
    }
    let bytes = parse_bandwidth(text).map(|bytes| PerSecond::Bytes(bytes as f64));
    let flow = bytes.or_else(|_| rate(text).map(|rate| PerSecond::Records(rate.records_per_s())));
    flow.map_err(|_| "expected bytes or records per time, above zero, such as 200MB/s, 5TB/day or 60k/s")
}

/// Parses a duration. It insists on a unit, because `--p99 50` and `--retention 7` hardly mean seconds.
///
/// # Errors
/// A message that shows the accepted format.
pub fn time(text: &str) -> Result<Span, &'static str> {
    let span = parse_span(text).ok().filter(|span| *span > Span::ZERO);
    span.ok_or("expected a time above zero with its unit, such as 50ms, 12h or 7d")
}

/// Like [`time`], but also takes months of 30 days, and years.
///
/// # Errors
/// A message that shows the accepted format.
pub fn retention(text: &str) -> Result<Span, &'static str> {
    let lower = text.to_lowercase();
    let days = [("mo", 30), ("month", 30), ("y", 365), ("year", 365)].into_iter().find_map(|(unit, days)| {
        let count: u16 = lower.trim_end_matches('s').strip_suffix(unit)?.trim().parse().ok()?;
        Some(format!("{}d", u32::from(count) * days))
    });
    time(days.as_deref().unwrap_or(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_of_zero_is_too_short_and_not_misspelt() {
        for text in ["0", "0s", "0ms"] {
            assert_eq!(span(text).unwrap_err(), "it must be longer than zero", "{text}");
        }
    }

    #[test]
    fn parses_rates() {
        for text in [
            "200k/s",
            "200000/s",
            "200,000/s",
            "200_000 / sec",
            "200K",
            "0.2M/s",
            "12M/min",
            "200k records/s",
            "200krps",
        ] {
            assert_eq!(rate(text), Ok(Rate::per_1000_s(200_000_000)), "{text}");
        }
        assert_eq!(rate("3/min"), Ok(Rate::per_1000_s(50)));
        assert_eq!(rate("5/10ms"), Ok(Rate::per_1000_s(500_000)));
        for text in [
            "",
            "fast",
            "0/s",
            "1,5/s",
            "10/",
            "10/0s",
            "10/parsec",
            "-5/s",
            "1e9999/s",
            "99999999999999999999/s",
        ] {
            assert!(rate(text).is_err(), "{text}: {:?}", rate(text));
        }
    }

    #[test]
    fn an_amount_out_of_range_gets_its_limit() {
        assert_eq!(pace("1000M/s"), Ok(RATE_MAX));
        for text in ["1001M/s", "1000000000000/s", "99999999999999999/s"] {
            assert_eq!(pace(text).unwrap_err(), TOO_FAST);
        }
        assert_eq!(pace("1/h").unwrap_err(), "the lowest rate is 0.001/s");
        assert_eq!(span("400d").unwrap_err(), "the limit is 365d");
    }

    #[test]
    fn parses_sizes() {
        let sizes = [
            ("1KiB", 1_024),
            ("1 kib", 1_024),
            ("1kB", 1_000),
            ("100", 100),
            ("100B", 100),
            ("1.5MB", 1_500_000),
        ];
        for (text, bytes) in sizes {
            assert_eq!(size(text), Ok(bytes), "{text}");
        }
        assert_eq!(size("1 stone").unwrap_err(), format!("\"1 stone\" is not {SIZE}"));
    }

    #[test]
    fn parses_ranges_and_mixes_of_sizes() {
        let mix = |ranges: &[(u32, u32, u32)]| {
            SizeMix::new(ranges.iter().map(|&(min, max, weight)| (ValueSize { min, max }, weight)).collect())
        };
        assert_eq!(sizes("1KiB"), mix(&[(1_024, 1_024, 1)]));
        assert_eq!(sizes("1-10kB"), mix(&[(1_000, 10_000, 1)]));
        for text in ["100:90,1kB..2kB:10", " 100 B : 90 %; 1kb - 2kb: 10%,"] {
            assert_eq!(sizes(text), mix(&[(100, 100, 90), (1_000, 2_000, 10)]), "{text}");
        }
        for text in ["", "100B:9", "100B,200B", "100:1,200", "100:0", "100:0.5", "9..1", "big:1"] {
            assert!(sizes(text).is_err(), "{text}");
        }
    }

    #[test]
    fn parses_durations() {
        for text in ["90s", "1m30s", "1m 30s", "1.5 min", "90", "90000ms", "90 Seconds"] {
            assert_eq!(span(text), Ok(Span::from_secs(90)), "{text}");
        }
        for text in ["", "soon", "1m30x", "1m30", "5 5"] {
            assert!(span(text).is_err(), "{text}");
        }
    }
}
