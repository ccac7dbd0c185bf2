//! Time zones: fixed offsets, and the regions of the IANA database with their history.
//!
//! The database is bundled, because the machine's would make results depend on the machine.

use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, TimeZone, TimeZoneDatabase};

pub(super) const MINUTE_MS: i64 = 60_000;
pub(super) const HOUR_MS: i64 = 60 * MINUTE_MS;
pub(super) const DAY_MS: i64 = 24 * HOUR_MS;
/// The calendar repeats after 400 years.
const CYCLE_MS: i64 = 146_097 * DAY_MS;

/// The regions that abbreviations stand for in parsed text: standard time, summer time and the region.
const ABBREVIATIONS: [(&str, &str, &str); 21] = [
    ("PST", "PDT", "America/Los_Angeles"),
    ("MST", "MDT", "America/Denver"),
    ("CST", "CDT", "America/Chicago"),
    ("EST", "EDT", "America/New_York"),
    ("AKST", "AKDT", "America/Anchorage"),
    ("HST", "HDT", "Pacific/Honolulu"),
    ("BRT", "BRST", "America/Sao_Paulo"),
    ("", "BST", "Europe/London"),
    ("WET", "WEST", "Atlantic/Canary"),
    ("CET", "CEST", "Europe/Paris"),
    ("EET", "EEST", "Europe/Bucharest"),
    ("MSK", "MSD", "Europe/Moscow"),
    ("SAST", "", "Africa/Johannesburg"),
    ("IST", "", "Asia/Kolkata"),
    ("SGT", "", "Asia/Singapore"),
    ("HKT", "", "Asia/Hong_Kong"),
    ("JST", "", "Asia/Tokyo"),
    ("KST", "", "Asia/Seoul"),
    ("AWST", "", "Australia/Perth"),
    ("AEST", "AEDT", "Australia/Sydney"),
    ("NZST", "NZDT", "Pacific/Auckland"),
];

/// A time zone, like Java's `ZoneId`.
#[derive(Clone, Debug)]
pub enum Zone {
    /// An offset that never changes.
    Fixed {
        /// Positive east of Greenwich.
        offset_ms: i64,
        /// The `UTC`, `GMT` or `UT` before the offset in its name.
        prefix: &'static str,
    },
    /// A region of the IANA database.
    Region(TimeZone),
}

impl Zone {
    /// The default zone.
    pub const UTC: Zone = Zone::Fixed { offset_ms: 0, prefix: "UTC" };

    /// Parses a region, or an offset such as `+02:00`, `-0530` or `GMT+2`.
    pub fn parse(text: &str) -> Result<Zone, String> {
        let region = || TimeZoneDatabase::bundled().get(text).ok().filter(|zone| !zone.is_unknown());
        Zone::fixed(text).or_else(|| region().map(Zone::Region)).ok_or_else(|| {
            format!("unknown time zone `{text:.60}`; give a region such as 'Europe/Berlin' or an offset such as '+02:00'")
        })
    }

    fn fixed(text: &str) -> Option<Zone> {
        let prefix = ["UTC", "GMT", "UT", ""].into_iter().find(|prefix| text.starts_with(prefix))?;
        let offset = &text[prefix.len()..];
        if text == "Z" || (offset.is_empty() && !prefix.is_empty()) {
            return Some(Zone::Fixed { offset_ms: 0, prefix });
        }

        let size = offset.strip_prefix(['+', '-'])?;
        let shape = size.replace(|c: char| c.is_ascii_digit(), "0");
        if !["0", "00", "0:00", "0000", "00:00", "000000", "00:00:00"].contains(&shape.as_str()) {
            return None;
        }

        let digits = size.replace(':', "");
        let number: i64 = digits.parse().ok()?;
        let hhmmss = number * [10_000, 100, 1].get((digits.len() - 1) / 2)?;
        let offset_ms =
            offset_of([hhmmss / 10_000, hhmmss / 100 % 100, hhmmss % 100], offset.starts_with('-'))?;
        Some(Zone::Fixed { offset_ms, prefix })
    }

    /// Finds the region for an abbreviation such as `PST`, and tells whether that names standard time.
    pub(super) fn abbreviated(name: &str) -> Option<(Zone, bool)> {
        let is_name = |known: &str| !name.is_empty() && known.eq_ignore_ascii_case(name);
        let (standard, _, region) =
            ABBREVIATIONS.iter().find(|(standard, summer, _)| is_name(standard) || is_name(summer))?;
        Some((Zone::parse(region).ok()?, is_name(standard)))
    }

    /// Returns the name of a region.
    pub(super) fn region(&self) -> Option<&str> {
        if let Zone::Region(zone) = self { zone.iana_name() } else { None }
    }

    /// Returns a region's abbreviation at an instant. The database has only a number for many.
    pub(super) fn abbreviation(&self, ms: i64) -> Option<String> {
        let Zone::Region(zone) = self else { return None };
        let info = zone.to_offset_info(in_range(ms));
        if info.abbreviation().starts_with(char::is_alphabetic) {
            return Some(info.abbreviation().to_owned());
        }
        let (standard, summer, _) =
            ABBREVIATIONS.iter().find(|(_, _, region)| Some(*region) == self.region())?;
        Some(if info.dst().is_dst() { *summer } else { *standard }.to_owned()).filter(|name| !name.is_empty())
    }

    /// Returns the offset at an instant.
    pub fn offset_ms(&self, ms: i64) -> i64 {
        match self {
            Zone::Fixed { offset_ms, .. } => *offset_ms,
            Zone::Region(zone) => i64::from(zone.to_offset(in_range(ms)).seconds()) * 1000,
        }
    }

    /// Returns the instant of a local time. Around a change of the clocks, the earlier offset counts, unless
    /// `standard_time` picks the second pass of a repeated hour. Java 25 does the same; Java 17 ignores the name.
    pub(super) fn instant(&self, local_ms: i64, standard_time: bool) -> i64 {
        let Zone::Region(zone) = self else { return local_ms - self.offset_ms(local_ms) };
        let local = TimeZone::UTC.to_datetime(in_range(local_ms));
        let offset = match zone.to_ambiguous_timestamp(local).offset() {
            AmbiguousOffset::Unambiguous { offset } => offset,
            AmbiguousOffset::Fold { after, .. } if standard_time => after,
            AmbiguousOffset::Fold { before, .. } | AmbiguousOffset::Gap { before, .. } => before,
        };
        local_ms - i64::from(offset.seconds()) * 1000
    }
}

/// Converts hours, minutes and seconds to an offset, unless Java would refuse it.
pub(super) fn offset_of([hours, minutes, seconds]: [i64; 3], is_negative: bool) -> Option<i64> {
    let size_ms = hours * HOUR_MS + minutes * MINUTE_MS + seconds * 1000;
    (size_ms <= 18 * HOUR_MS && minutes < 60 && seconds < 60).then_some(if is_negative {
        -size_ms
    } else {
        size_ms
    })
}

/// Returns the second of an instant. One beyond the library's years moves by whole cycles, which keeps its offset.
fn in_range(ms: i64) -> Timestamp {
    let ms = if ms > 3 * CYCLE_MS { 2 * CYCLE_MS + ms % CYCLE_MS } else { ms.max(-3 * CYCLE_MS) };
    Timestamp::from_second(ms.div_euclid(1000)).expect("1,200 years from 1970 are in range")
}
