//! Windows of aggregates and joins. All times are in milliseconds.

use std::fmt;

use crate::PlanError;
use crate::serdes::leading_time;
use crate::value::DAY_MS;

/// The latest timestamp. Together with `DURATION_MS_MAX`, it keeps sums of times from overflowing.
pub(crate) const TIMESTAMP_MAX: i64 = 1 << 62;
const DURATION_MS_MAX: i64 = 1 << 59;
const WINDOWS_PER_RECORD_MAX: i64 = 100_000;

/// A span of event time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Window {
    /// The first millisecond.
    pub start: i64,
    /// The end: excluded from tumbling and hopping windows, included in sliding and session windows.
    pub end: i64,
}

/// The form in which a window follows a key's bytes, as in Kafka's `WindowedSerdes`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WindowKind {
    /// Only the start is written.
    Time {
        /// The distance from start to end.
        size_ms: i64,
    },
    /// The end is written, then the start.
    Session,
}

impl WindowKind {
    /// Splits an encoded key from its window. Returns `None` if it is too short.
    pub fn split(self, bytes: &[u8]) -> Option<(&[u8], Window)> {
        let (key, suffix) = bytes.split_at(bytes.len().checked_sub(self.suffix_bytes())?);
        let first = leading_time(suffix)?;
        let window = match self {
            Self::Time { size_ms } => Window { start: first, end: first.saturating_add(size_ms) },
            Self::Session => Window { start: leading_time(&suffix[8..])?, end: first },
        };
        Some((key, window))
    }

    /// Appends `window` to an encoded key.
    pub fn encode(self, window: Window, key: &mut Vec<u8>) {
        if self == Self::Session {
            key.extend(window.end.to_be_bytes());
        }
        key.extend(window.start.to_be_bytes());
    }

    pub(crate) fn suffix_bytes(self) -> usize {
        match self {
            Self::Time { .. } => 8,
            Self::Session => 16,
        }
    }
}

/// The windows of an aggregate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Windows {
    pub(crate) shape: Shape,
    pub(crate) grace_ms: i64,
    retention_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    Hopping { size_ms: i64, advance_ms: i64 },
    Sliding { size_ms: i64 },
    Session { gap_ms: i64 },
}

impl Windows {
    /// Windows that follow each other without gaps, aligned to the epoch.
    pub fn tumbling(size_ms: i64) -> Self {
        Self::hopping(size_ms, size_ms)
    }

    /// Overlapping windows, one starting every `advance_ms`.
    pub fn hopping(size_ms: i64, advance_ms: i64) -> Self {
        Self::of(Shape::Hopping { size_ms, advance_ms })
    }

    /// One window for each distinct set of records at most `size_ms` apart (KIP-450).
    pub fn sliding(size_ms: i64) -> Self {
        Self::of(Shape::Sliding { size_ms })
    }

    /// Windows that grow until their key is silent for more than `gap_ms`.
    pub fn session(gap_ms: i64) -> Self {
        Self::of(Shape::Session { gap_ms })
    }

    /// Accepts records for this long after a window's end. The default is 0.
    pub fn grace(self, grace_ms: i64) -> Self {
        Self { grace_ms, ..self }
    }

    /// Keeps windows in the store for this long. The default is as long as they can change.
    pub fn retention(self, retention_ms: i64) -> Self {
        Self { retention_ms: Some(retention_ms), ..self }
    }

    /// Returns the form of these windows in keys.
    pub fn kind(self) -> WindowKind {
        match self.shape {
            Shape::Hopping { size_ms, .. } | Shape::Sliding { size_ms } => WindowKind::Time { size_ms },
            Shape::Session { .. } => WindowKind::Session,
        }
    }

    fn of(shape: Shape) -> Self {
        Self { shape, grace_ms: 0, retention_ms: None }
    }

    /// Returns the time from a window's end until it closes.
    pub fn close_delay_ms(self) -> i64 {
        match self.shape {
            Shape::Session { gap_ms } => self.grace_ms.saturating_add(gap_ms),
            _ => self.grace_ms,
        }
    }

    /// Returns the time for which a store keeps a window.
    pub fn retention_ms(self) -> i64 {
        self.retention_ms.unwrap_or(self.retention_ms_min())
    }

    /// Returns the time for which a window is needed: to change it or, if it slides, to compute later ones.
    pub fn retention_ms_min(self) -> i64 {
        self.grace_ms.saturating_add(match self.shape {
            Shape::Hopping { size_ms, .. } => size_ms,
            Shape::Sliding { size_ms } => size_ms.saturating_mul(2),
            Shape::Session { gap_ms } => gap_ms,
        })
    }

    pub(crate) fn check(self) -> Result<(), PlanError> {
        match self.shape {
            Shape::Hopping { size_ms, advance_ms } => {
                check_duration("window size", size_ms, 1)?;
                check_duration("advance", advance_ms, (size_ms - 1) / WINDOWS_PER_RECORD_MAX + 1)?;
                if advance_ms > size_ms {
                    return Err(PlanError::TooLong { setting: "advance", ms: advance_ms, ms_max: size_ms });
                }
            }
            Shape::Sliding { size_ms } => check_duration("window size", size_ms, 1)?,
            Shape::Session { gap_ms } => check_duration("session gap", gap_ms, 1)?,
        }
        check_duration("grace period", self.grace_ms, 0)?;
        check_duration("retention", self.retention_ms(), self.retention_ms_min())
    }
}

impl fmt::Display for Windows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.shape {
            Shape::Hopping { size_ms, advance_ms } if size_ms == advance_ms => {
                write!(f, "tumbling {size_ms} ms")
            }
            Shape::Hopping { size_ms, advance_ms } => write!(f, "hopping {size_ms} ms by {advance_ms} ms"),
            Shape::Sliding { size_ms } => write!(f, "sliding {size_ms} ms"),
            Shape::Session { gap_ms } => write!(f, "session gap {gap_ms} ms"),
        }?;
        write!(f, ", grace {} ms", self.grace_ms)
    }
}

/// The distance within which records of two streams join.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JoinWindows {
    /// The right record may be this much older than the left one.
    pub before_ms: i64,
    /// The right record may be this much newer.
    pub after_ms: i64,
    /// The wait for out-of-order records. `None` is Kafka's deprecated `JoinWindows.of`: records are kept for
    /// a day, and one without a partner is emitted at once, even if a partner follows.
    pub grace_ms: Option<i64>,
}

impl JoinWindows {
    pub(crate) fn retention_ms(self) -> i64 {
        let size_ms = self.before_ms.saturating_add(self.after_ms);
        self.grace_ms.map_or(size_ms.max(DAY_MS), |grace_ms| size_ms.saturating_add(grace_ms))
    }

    pub(crate) fn check(self) -> Result<(), PlanError> {
        check_duration("join window", self.before_ms, -DURATION_MS_MAX)?;
        check_duration("join window", self.after_ms, -self.before_ms)?;
        check_duration("grace period", self.grace_ms.unwrap_or(0), 0)
    }
}

pub(crate) fn check_duration(setting: &'static str, ms: i64, ms_min: i64) -> Result<(), PlanError> {
    if ms < ms_min {
        Err(PlanError::TooShort { setting, ms, ms_min })
    } else if ms > DURATION_MS_MAX {
        Err(PlanError::TooLong { setting, ms, ms_max: DURATION_MS_MAX })
    } else {
        Ok(())
    }
}
