//! Parses rates, sizes and durations given on the command line.

use trial_node::Span;

const RATE: &str = "a rate such as 50000/s, 200k/s, 1.5M/s or 3000/min";
const SIZE: &str = "a size such as 100B, 1KiB, 64kB or 1.5MB (kB is 1,000 bytes, KiB is 1,024)";
const SPAN: &str = "a duration such as 250ms, 30s, 1m30s or 2h";

const TIMES: [(&str, u64); 18] = [
    ("ns", 1),
    ("us", 1_000),
    ("µs", 1_000),
    ("ms", 1_000_000),
    ("millis", 1_000_000),
    ("", 1_000_000_000),
    ("s", 1_000_000_000),
    ("sec", 1_000_000_000),
    ("secs", 1_000_000_000),
    ("second", 1_000_000_000),
    ("seconds", 1_000_000_000),
    ("m", 60_000_000_000),
    ("min", 60_000_000_000),
    ("mins", 60_000_000_000),
    ("minute", 60_000_000_000),
    ("minutes", 60_000_000_000),
    ("h", 3_600_000_000_000),
    ("hour", 3_600_000_000_000),
];

const SIZES: [(&str, u64); 14] = [
    ("", 1),
    ("b", 1),
    ("bytes", 1),
    ("k", 1_000),
    ("kb", 1_000),
    ("ki", 1_024),
    ("kib", 1_024),
    ("m", 1_000_000),
    ("mb", 1_000_000),
    ("mi", 1 << 20),
    ("mib", 1 << 20),
    ("gb", 1_000_000_000),
    ("gi", 1 << 30),
    ("gib", 1 << 30),
];

const COUNTS: [(&str, u64); 4] = [("", 1), ("k", 1_000), ("m", 1_000_000), ("g", 1_000_000_000)];

fn wrong(text: &str, wanted: &str) -> String {
    format!("{text:?} is not {wanted}")
}

/// Parses a leading number, which may have a decimal point and thousands separators. Returns the number times
/// `scale`, and the remaining text.
fn number(text: &str, scale: u64) -> Option<(u64, &str)> {
    let text = text.trim_start();
    let end = text.find(|c: char| !(c.is_ascii_digit() || ".,_'".contains(c))).unwrap_or(text.len());
    let (digits, rest) = text.split_at(end);
    // 1,000 is a thousand; 1,5 and 1,50 are ambiguous.
    let groups: Vec<&str> = digits.split([',', '_', '\'']).collect();
    let (first, others) = groups.split_first()?;
    let last = others.len().checked_sub(1);
    let whole = |(n, group): (usize, &&str)| {
        let group = if Some(n) == last { group.split('.').next().unwrap_or(group) } else { group };
        group.len() == 3
    };
    if first.is_empty() || !others.iter().enumerate().all(whole) {
        return None;
    }
    let plain: String = groups.concat();
    let (whole, fraction) = plain.split_once('.').unwrap_or((&plain, ""));
    if fraction.len() > 12 || fraction.contains('.') || whole.is_empty() {
        return None;
    }
    let tens = 10u128.pow(fraction.len() as u32);
    let digits: u128 = format!("{whole}{fraction}").parse().ok()?;
    let value = digits.checked_mul(u128::from(scale))? / tens;
    Some((u64::try_from(value).ok()?, rest.trim_start()))
}

/// Parses a leading unit, ignoring case. Returns its factor and the remaining text.
fn unit<'a>(text: &'a str, units: &[(&str, u64)]) -> Option<(u64, &'a str)> {
    let end = text.find(|c: char| !c.is_alphabetic()).unwrap_or(text.len());
    let (name, rest) = text.split_at(end);
    let name = name.to_lowercase();
    let (_, factor) = units.iter().find(|(unit, _)| *unit == name)?;
    Some((*factor, rest.trim_start()))
}

/// Parses a number with a unit. Returns the value and the remaining text.
fn amount<'a>(text: &'a str, units: &[(&str, u64)]) -> Option<(u64, &'a str)> {
    let (_, rest) = number(text, 1)?;
    let (factor, after) = unit(rest, units)?;
    Some((number(text, factor)?.0, after))
}

/// Parses a rate into records per 1,000 seconds, so that slow rates are integers too. A bare number means per
/// second.
///
/// # Errors
/// A message that shows the accepted format.
pub fn rate(text: &str) -> Result<u64, String> {
    let parse = || {
        let lower = text.to_lowercase();
        let text = lower.trim();
        let text = text.strip_suffix("rps").map_or(text.to_owned(), |records| format!("{records}/s"));
        let (records, per) = text.split_once('/').unwrap_or((&text, "s"));
        let records = records.replace("records", "").replace("msgs", "").replace("msg", "");
        let (_, rest) = number(&records, 1)?;
        let (factor, rest) = unit(rest, &COUNTS)?;
        let per = Some(per.trim()).filter(|per| !per.is_empty())?;
        let (per, left) = match number(per, 1) {
            Some(_) => amount(per, &TIMES)?,
            None => unit(per, &TIMES[..])?,
        };
        let thousand_seconds = 1_000_000_000_000u128;
        let (records, _) = number(&records, factor.checked_mul(1_000)?)?;
        let rate = u128::from(records) * thousand_seconds / 1_000 / u128::from(per).max(1);
        u64::try_from(rate).ok().filter(|rate| *rate > 0 && rest.is_empty() && left.is_empty() && per > 0)
    };
    parse().ok_or_else(|| wrong(text, RATE))
}

/// Parses a size into bytes.
///
/// # Errors
/// A message that shows the accepted format.
pub fn size(text: &str) -> Result<u64, String> {
    amount(text, &SIZES)
        .filter(|(_, rest)| rest.is_empty())
        .map(|(bytes, _)| bytes)
        .ok_or_else(|| wrong(text, SIZE))
}

/// Parses a duration, which may have several parts (`1m30s`).
///
/// # Errors
/// A message that shows the accepted format.
pub fn span(text: &str) -> Result<Span, String> {
    let parse = || {
        let (mut total, mut rest) = (0u64, text.trim());
        while !rest.is_empty() {
            let (part, after) = amount(rest, &TIMES)?;
            // A bare number means seconds, but is ambiguous next to other parts.
            let has_unit = rest[..rest.len() - after.len()].contains(char::is_alphabetic);
            if !has_unit && (rest != text.trim() || !after.is_empty()) {
                return None;
            }
            (total, rest) = (total.checked_add(part)?, after);
        }
        (total > 0).then_some(Span(total))
    };
    parse().ok_or_else(|| wrong(text, SPAN))
}

#[cfg(test)]
mod tests {
    use super::*;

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
            assert_eq!(rate(text), Ok(200_000_000), "{text}");
        }
        assert_eq!(rate("3/min"), Ok(50));
        assert_eq!(rate("5/10ms"), Ok(500_000));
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
    fn parses_durations() {
        for text in ["90s", "1m30s", "1m 30s", "1.5 min", "90", "90000ms", "90 Seconds"] {
            assert_eq!(span(text), Ok(Span::from_secs(90)), "{text}");
        }
        for text in ["", "0s", "soon", "1m30x", "1m30", "5 5"] {
            assert!(span(text).is_err(), "{text}");
        }
    }
}
