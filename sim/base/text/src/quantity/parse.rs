//! Reads numbers and units as people write them, in integer arithmetic.

const SECOND: u64 = 1_000_000_000;

/// The spellings of each time unit, and its nanoseconds.
const TIME_UNITS: [(&str, u64); 8] = [
    ("ns nsec nanos nanosecond nanoseconds", 1),
    ("us µs μs usec micros microsecond microseconds", 1_000),
    ("ms msec msecs millis millisecond milliseconds", 1_000_000),
    ("s sec secs second seconds", SECOND),
    ("m min mins minute minutes", 60 * SECOND),
    ("h hr hrs hour hours", 3_600 * SECOND),
    ("d day days", 86_400 * SECOND),
    ("w week weeks", 604_800 * SECOND),
];

/// The things that a rate may say it counts.
const COUNTED: [&str; 9] = ["record", "rec", "message", "msg", "event", "transaction", "txn", "tx", "op"];

/// The number `digits ÷ scale`.
#[derive(Clone, Copy)]
struct Decimal {
    digits: u128,
    scale: u128,
}

impl Decimal {
    /// Splits a leading number from the rest of the text.
    fn leading(text: &str) -> Option<(Decimal, &str)> {
        let is_separator = |c: char| ",_'’".contains(c) || c.is_whitespace();
        let text = text.trim();
        let end = text.find(|c: char| !(c.is_ascii_digit() || c == '.' || is_separator(c)));
        let (number, rest) = text.split_at(end.unwrap_or(text.len()));
        let number = number.trim_end();
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        // 1,000 is a thousand, but 1,5 and 0,500 have a decimal comma.
        let groups: Vec<&str> = whole.split(is_separator).collect();
        let may_group = !groups[0].is_empty() && !groups[0].starts_with('0');
        if !groups[1..].iter().all(|group| may_group && group.len() == 3) || number.ends_with('.') {
            return None;
        }
        let digits = (groups.concat() + fraction).parse().ok()?;
        Some((Decimal { digits, scale: 10u128.checked_pow(fraction.len().try_into().ok()?)? }, rest))
    }

    fn times_rounded_down(self, factor: u64) -> Option<u64> {
        (self.digits.checked_mul(factor.into())? / self.scale).try_into().ok()
    }

    /// Returns the product if it is a whole number.
    fn times(self, factor: u64) -> Option<u64> {
        let is_whole = self.digits.checked_mul(factor.into())?.is_multiple_of(self.scale);
        self.times_rounded_down(factor).filter(|_| is_whole)
    }
}

/// Returns the factor of a lowercase prefix such as `k` or `mi`.
fn multiplier(prefix: &str) -> Option<u64> {
    Some(match prefix.trim() {
        "" => 1,
        "k" | "kilo" => 1_000,
        "m" | "mega" => 1_000_000,
        "g" | "giga" => 1_000_000_000,
        "t" | "tera" => 1_000_000_000_000,
        "ki" => 1 << 10,
        "mi" => 1 << 20,
        "gi" => 1 << 30,
        "ti" => 1 << 40,
        _ => return None,
    })
}

fn without_suffix<'a>(text: &'a str, suffixes: &[&str]) -> Option<&'a str> {
    suffixes.iter().find_map(|suffix| text.strip_suffix(suffix))
}

fn time_unit(name: &str) -> Option<u64> {
    TIME_UNITS.iter().find(|(names, _)| names.split(' ').any(|known| known == name)).map(|(_, nanos)| *nanos)
}

/// Reads the time after a slash: `s` or `10ms`.
fn period(text: &str) -> Option<u64> {
    time_unit(&text.trim().to_lowercase()).or_else(|| nanos(text)).filter(|nanos| *nanos > 0)
}

pub(super) fn count(text: &str) -> Option<u64> {
    let (number, prefix) = Decimal::leading(text)?;
    // In much of the world, 1.000 is a thousand.
    let is_ambiguous = number.scale == 1_000 && prefix.is_empty();
    number.times(multiplier(&prefix.to_lowercase())?).filter(|_| !is_ambiguous)
}

pub(super) fn nanos(text: &str) -> Option<u64> {
    let text = text.trim().to_lowercase();
    if text == "0" {
        return Some(0);
    }
    // Java writes durations as in ISO 8601. Before the T, an M would mean months.
    let Some(iso) = text.strip_prefix('p') else { return sum_of_times(&text) };
    let days = |date: &str| sum_of_times(date).filter(|_| date.ends_with(['d', 'w']) && !date.contains('m'));
    match iso.split_once('t') {
        Some(("", time)) => sum_of_times(time),
        Some((date, time)) => days(date)?.checked_add(sum_of_times(time)?),
        None => days(iso),
    }
}

/// Adds up numbers with lowercase time units, as in `1m30s`.
fn sum_of_times(text: &str) -> Option<u64> {
    let (mut total, mut rest) = (0u64, text);
    loop {
        let (number, after) = Decimal::leading(rest)?;
        let (unit, after) = after.split_at(after.find(|c: char| !c.is_alphabetic()).unwrap_or(after.len()));
        (total, rest) = (total.checked_add(number.times(time_unit(unit)?)?)?, after);
        if rest.is_empty() {
            return Some(total);
        }
    }
}

pub(super) fn bytes(text: &str) -> Option<u64> {
    let text = text.to_lowercase();
    let (number, unit) = Decimal::leading(&text)?;
    match multiplier(without_suffix(unit, &["bytes", "byte", "b"]).unwrap_or(unit))? {
        1 => number.times(1).filter(|_| number.scale != 1_000),
        factor => number.times_rounded_down(factor),
    }
}

pub(super) fn bytes_per_second(text: &str) -> Option<u64> {
    let (number, unit) = Decimal::leading(text)?;
    let split = unit.split_once('/').or_else(|| unit.split_once(" per "));
    let (unit, per) = split.map_or((unit, "s"), |(unit, per)| (unit.trim(), per));
    let lower = unit.to_lowercase();
    let (prefix, bits) = if let Some(prefix) = without_suffix(&lower, &["bits", "bit", "bps", "be"]) {
        (prefix, if unit.ends_with("Bps") { 8 } else { 1 })
    } else {
        // A small b means bits only where the writer tells the cases apart, as in Gb/s.
        let bits = if unit.ends_with('b') && unit != lower { 1 } else { 8 };
        (split.and(without_suffix(&lower, &["bytes", "byte", "b"]))?, bits)
    };
    let bits = u128::from(number.times_rounded_down(multiplier(prefix)? * bits)?);
    (bits * u128::from(SECOND) / u128::from(period(per)?) / 8).try_into().ok()
}

/// Returns a count and its period in nanoseconds.
pub(super) fn rate(text: &str) -> Option<(u64, u64)> {
    let text = text.to_lowercase();
    let (number, unit) = Decimal::leading(&text)?;
    let per_second = (without_suffix(unit, &["rps", "tps", "hz"]).unwrap_or(unit), "s");
    let (unit, per) = unit.split_once('/').or_else(|| unit.split_once("per ")).unwrap_or(per_second);
    let singular = unit.trim_end().trim_end_matches('s');
    let (factor, per) = (multiplier(without_suffix(singular, &COUNTED).unwrap_or(unit))?, period(per)?);
    if let Some(count) = number.times(factor) {
        return (number.scale != 1_000 || factor > 1).then_some((count, per));
    }
    let scale = u64::try_from(number.scale).ok()?;
    Some((number.times(factor.checked_mul(scale)?)?, per.checked_mul(scale)?))
}
