//! Parses and formats durations, sizes and bandwidths such as `"250ms"`, `"64MB"` and `"1Gbit/s"`. Values are
//! stored as integers.

mod fields;
mod parse;

pub use self::fields::*;

use crate::Span;

/// A quantity could not be parsed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not {wanted}")]
pub struct QuantityError {
    /// The invalid input.
    pub text: String,
    /// The expected format, with examples.
    pub wanted: &'static str,
}

const SPAN: &str = "a duration, such as \"250ms\", \"1.5s\" or \"2m\" (units: ns, us, ms, s, m, h)";
const SIGNED_SPAN: &str = "a signed duration, such as \"-5s\" or \"250ms\" (units: ns, us, ms, s, m, h)";
const BANDWIDTH: &str =
    "a bandwidth, such as \"10MB/s\" or \"1Gbit/s\" (units: B/s, kB/s, MB/s, GB/s, kbit/s, Mbit/s, Gbit/s)";

const BYTES: &str = "a number of bytes, such as \"64MB\" or \"1.5GB\" (units: B, kB, MB, GB, KiB, MiB, GiB)";
const RATE: &str = "a count per time unit, such as \"1000/s\" or \"3/10ms\"";

const BYTE_UNITS: [(&str, u64); 4] = [("GB", 1_000_000_000), ("MB", 1_000_000), ("kB", 1_000), ("B", 1)];

const SPAN_UNITS: [(&str, u64); 6] = [
    ("h", 3_600_000_000_000),
    ("m", 60_000_000_000),
    ("s", 1_000_000_000),
    ("ms", 1_000_000),
    ("us", 1_000),
    ("ns", 1),
];

/// Parses a whole number such as `12`, `10,000` or `1.5k`.
pub fn parse_count(text: &str) -> Option<u64> {
    parse::count(text)
}

/// Parses a rate into a count, which may be zero, and its period. A bare number means per second.
///
/// # Errors
/// [`QuantityError`] if the text is malformed or the period is zero.
pub fn parse_rate(text: &str) -> Result<(u64, Span), QuantityError> {
    let rate = parse::rate(text).map(|(count, per)| (count, Span(per)));
    rate.ok_or_else(|| QuantityError { text: text.to_owned(), wanted: RATE })
}

/// Parses a duration.
///
/// # Errors
/// [`QuantityError`] if the text is malformed, has no unit or is not a whole number of nanoseconds.
pub fn parse_span(text: &str) -> Result<Span, QuantityError> {
    parse::nanos(text).map(Span).ok_or_else(|| QuantityError { text: text.to_owned(), wanted: SPAN })
}

/// Formats a duration in the largest unit that divides it evenly. The inverse of [`parse_span`].
pub fn format_span(span: Span) -> String {
    if span.0 == 0 {
        return "0s".to_owned();
    }
    let (unit, factor) =
        SPAN_UNITS.iter().find(|(_, factor)| span.0.is_multiple_of(*factor)).expect("1 divides everything");
    format!("{}{unit}", span.0 / factor)
}

/// Parses an optionally signed duration into nanoseconds.
///
/// # Errors
/// Same as [`parse_span`].
pub fn parse_signed_span(text: &str) -> Result<i64, QuantityError> {
    let error = || QuantityError { text: text.to_owned(), wanted: SIGNED_SPAN };
    let (negative, magnitude) = match text.trim().strip_prefix('-') {
        Some(rest) => (true, rest),
        None => (false, text.trim().strip_prefix('+').unwrap_or(text)),
    };
    let nanos = parse::nanos(magnitude).and_then(|n| i64::try_from(n).ok()).ok_or_else(error)?;
    Ok(if negative { -nanos } else { nanos })
}

/// Formats a signed duration. The inverse of [`parse_signed_span`].
pub fn format_signed_span(nanos: i64) -> String {
    let sign = if nanos < 0 { "-" } else { "" };
    format!("{sign}{}", format_span(Span(nanos.unsigned_abs())))
}

/// Parses a bandwidth into bytes per second.
///
/// # Errors
/// [`QuantityError`] if the text is malformed, has no unit or is less than one byte per second.
pub fn parse_bandwidth(text: &str) -> Result<u64, QuantityError> {
    parse::bytes_per_second(text)
        .filter(|bytes| *bytes > 0)
        .ok_or_else(|| QuantityError { text: text.to_owned(), wanted: BANDWIDTH })
}

/// Formats a bandwidth. The inverse of [`parse_bandwidth`].
pub fn format_bandwidth(bytes_per_s: u64) -> String {
    format!("{}/s", format_bytes(bytes_per_s))
}

/// Parses a size into bytes.
///
/// # Errors
/// [`QuantityError`] if the text is malformed.
pub fn parse_bytes(text: &str) -> Result<u64, QuantityError> {
    parse::bytes(text).ok_or_else(|| QuantityError { text: text.to_owned(), wanted: BYTES })
}

/// Formats a size. The inverse of [`parse_bytes`].
pub fn format_bytes(bytes: u64) -> String {
    let whole = BYTE_UNITS.iter().find(|(_, factor)| bytes > 0 && bytes.is_multiple_of(*factor));
    let (unit, factor) = whole.unwrap_or(&("B", 1));
    format!("{}{unit}", bytes / factor)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn spans_are_read_with_their_units() {
        let cases = [
            ("250ms", 250_000_000),
            ("20s", 20_000_000_000),
            ("2m", 120_000_000_000),
            ("1h", 3_600_000_000_000),
            ("1.5s", 1_500_000_000),
            ("0.1us", 100),
            ("7 ns", 7),
            ("1m30s", 90_000_000_000),
            ("1 Min 30 SECONDS", 90_000_000_000),
            ("PT1M30S", 90_000_000_000),
            ("P7D", 604_800_000_000_000),
            ("P1DT1M", 86_460_000_000_000),
            ("1,500 µs", 1_500_000),
            (".5s", 500_000_000),
            ("1d", 86_400_000_000_000),
        ];
        for (text, nanos) in cases {
            assert_eq!(parse_span(text), Ok(Span(nanos)), "{text}");
        }
    }

    #[test]
    fn invalid_spans_show_the_expected_format() {
        for text in [
            "",
            "20",
            "s",
            "1.s",
            "0,500s",
            "1,5s",
            "1m30",
            "-1s",
            "0.5ns",
            "1.2.3s",
            "P1M",
            "P1M2D",
            "P1DT",
            "999999999999h",
        ] {
            let error = parse_span(text).unwrap_err();
            assert!(error.to_string().contains("such as \"250ms\""), "{text}: {error}");
        }
    }

    #[test]
    fn signs_and_bandwidths() {
        assert_eq!(parse_signed_span("-5s"), Ok(-5_000_000_000));
        assert_eq!(parse_signed_span("+5s"), Ok(5_000_000_000));
        assert!(parse_signed_span("--5s").is_err());
        assert_eq!(parse_bandwidth("1Gbit/s"), Ok(125_000_000));
        assert_eq!(parse_bandwidth("10MB/s"), Ok(10_000_000));
        assert!(parse_bandwidth("0MB/s").is_err());
        assert!(parse_bandwidth("10MB").is_err());
    }

    #[test]
    fn bits_and_bytes_are_told_apart() {
        for text in ["1Gbps", "1 gbps", "1Gb/s", "1GbE", "1 Gbit", "125MBps", "125 mb/sec", "7.5GB/min"] {
            assert_eq!(parse_bandwidth(text), Ok(125_000_000), "{text}");
        }
        assert_eq!(parse_bandwidth("1MiB/s"), Ok(1 << 20));
        assert_eq!(parse_bytes("64MiB"), Ok(64 << 20));
    }

    #[test]
    fn rates_are_exact() {
        for text in ["1500/sec", "1.5k/s", "1,500 msgs/s", "1 500 per second", "1500", "1500 TPS"] {
            assert_eq!(parse_rate(text), Ok((1_500, Span::from_secs(1))), "{text}");
        }
        assert_eq!(parse_rate("0.5/s"), Ok((5, Span::from_secs(10))));
        for text in ["10MB/s", "5s", "5ms", "1.000/s", "1/0s"] {
            assert!(parse_rate(text).is_err(), "{text}");
        }
    }

    proptest! {
        #[test]
        fn quantities_round_trip(n in any::<u64>(), signed in any::<i64>(), bandwidth in 1..u64::MAX / 8) {
            prop_assert_eq!(parse_span(&format_span(Span(n))), Ok(Span(n)));
            if signed != i64::MIN {
                prop_assert_eq!(parse_signed_span(&format_signed_span(signed)), Ok(signed));
            }
            prop_assert_eq!(parse_bytes(&format_bytes(n)), Ok(n));
            prop_assert_eq!(parse_bandwidth(&format_bandwidth(bandwidth)), Ok(bandwidth));
        }
    }
}
