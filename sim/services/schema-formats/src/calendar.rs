//! Dates and times, to and from ISO 8601.

use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime, Timelike};

use crate::Datum;

/// Nanoseconds in a second.
pub(crate) const SECOND: i64 = 1_000_000_000;
const SECONDS_PER_DAY: i64 = 86_400;

pub(crate) fn date(days: i32) -> Option<NaiveDate> {
    Some(DateTime::from_timestamp(i64::from(days) * SECONDS_PER_DAY, 0)?.date_naive())
}

pub(crate) fn days(date: NaiveDate) -> i32 {
    (date.and_time(NaiveTime::MIN).and_utc().timestamp() / SECONDS_PER_DAY) as i32
}

/// Splits a timestamp into seconds and the nanoseconds after them.
pub(crate) fn split(nanos: i128) -> Option<(i64, u32)> {
    Some((nanos.div_euclid(SECOND.into()).try_into().ok()?, nanos.rem_euclid(SECOND.into()) as u32))
}

pub(crate) fn date_text(days: i32) -> Option<String> {
    Some(date(days)?.to_string())
}

pub(crate) fn time_text(nanos: i64) -> Option<String> {
    let (seconds, nanos) = split(nanos.into())?;
    Some(NaiveTime::from_num_seconds_from_midnight_opt(seconds.try_into().ok()?, nanos)?.to_string())
}

pub(crate) fn timestamp_text(nanos: i128) -> Option<String> {
    let (seconds, nanos) = split(nanos)?;
    let moment = DateTime::from_timestamp(seconds, nanos)?;
    Some(format!("{}T{}Z", moment.date_naive(), moment.time()))
}

impl Datum {
    /// Reads a date or its text.
    pub(crate) fn as_date(&self) -> Option<i32> {
        match self {
            Datum::Date(days) => Some(*days),
            _ => self.as_text()?.parse().ok().map(days),
        }
    }

    /// Reads a time or its text.
    pub(crate) fn as_time(&self) -> Option<i64> {
        if let Datum::Time(nanos) = self {
            return Some(*nanos);
        }
        let time: NaiveTime = self.as_text()?.parse().ok()?;
        Some(i64::from(time.num_seconds_from_midnight()) * SECOND + i64::from(time.nanosecond()))
    }

    /// Reads a timestamp or its text. A text without a zone is in UTC.
    pub(crate) fn as_timestamp(&self) -> Option<i128> {
        if let Datum::Timestamp(nanos) = self {
            return Some(*nanos);
        }
        let text = self.as_text()?;
        let zoned = DateTime::parse_from_rfc3339(text).map(|moment| moment.naive_utc());
        let bare = || text.trim_end_matches('Z').replacen(' ', "T", 1).parse::<NaiveDateTime>();
        let moment = zoned.or_else(|_| bare()).ok()?.and_utc();
        Some(i128::from(moment.timestamp()) * i128::from(SECOND) + i128::from(moment.nanosecond()))
    }
}
