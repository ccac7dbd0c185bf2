//! Notes on the settings that decided a branch or a wait. They propose causes, which repeated runs then test.
//!
//! A note is not hashed and changes nothing. It allocates nothing, and is never made per record: a site that
//! is reached all the time asks a [`DecisionPace`] first.
//!
//! To add a config of a broker or a client as a possible cause, call `io.decided` where it decides, for example with
//! `Decision::gave_up("log.dir.failure.timeout.ms", timeout, now.mono)`. The note names a value of the config that
//! would have changed the outcome. Trial tries that value when it looks for a cause, so the config needs no rule of its
//! own. `step decided` in `trial debug` shows the notes. A config that decides nothing goes into `SILENT` in
//! `sim/runner/tests/runner/decisions.rs`, with the reason.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::id::TopicPartition;
use crate::time::{Span, Time};

/// The factor between a value and the other one that is proposed.
const FACTOR: i64 = 4;
/// The other value of a limit that is 0.
const ABOVE_ZERO: i64 = 1_000;

/// A setting decided what a node did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// Kafka's name, as `--set` takes it. A topic config has the name that it has on a topic.
    pub setting: &'static str,
    /// The value in force.
    pub value: SettingValue,
    /// A value with which it would have gone the other way.
    pub other: SettingValue,
    /// The way it went.
    pub effect: DecisionEffect,
    /// The partition, if it was about one.
    pub partition: Option<TopicPartition>,
    /// The beginning of the wait, or the time of the branch.
    pub since: Time,
}

/// The value of a setting. It displays as `--set` takes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingValue {
    /// A count, a size or a time in the setting's unit.
    Number(i64),
    /// A choice, including `true` and `false`.
    Word(&'static str),
}

/// The kind of decision that a setting made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub enum DecisionEffect {
    /// Things stood still until a timer ran out. A lower value would have been quicker.
    Waited,
    /// A limit on time or retries ended an attempt or expelled someone. A higher value would have given it longer.
    GaveUp,
    /// A limit or rule turned something down, or blocked it.
    Refused,
    /// Retention, compaction or expiry deleted something.
    Removed,
    /// Something risky was let through, such as an unclean election.
    Allowed,
}

/// Limits the notes of a busy site to one a second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DecisionPace {
    next: Time,
}

impl Decision {
    /// The shortest backoff or delay that is worth a note.
    pub const LONG_WAIT: Span = Span::from_secs(1);

    /// Things stood still for the `timeout` that has just run out.
    pub fn waited(setting: &'static str, timeout: Span, now: Time) -> Decision {
        Decision::new(DecisionEffect::Waited, setting, timeout.into(), now).after(timeout)
    }

    /// The `timeout` that has just run out ended an attempt.
    pub fn gave_up(setting: &'static str, timeout: Span, now: Time) -> Decision {
        Decision::new(DecisionEffect::GaveUp, setting, timeout.into(), now).after(timeout)
    }

    /// Returns both readings of a timeout, for a site that cannot tell a dead peer from a slow one.
    pub fn timed_out(setting: &'static str, timeout: Span, now: Time) -> [Decision; 2] {
        [Decision::waited(setting, timeout, now), Decision::gave_up(setting, timeout, now)]
    }

    /// A limit or rule turned something down.
    pub fn refused(setting: &'static str, value: impl Into<SettingValue>, now: Time) -> Decision {
        Decision::new(DecisionEffect::Refused, setting, value.into(), now)
    }

    /// Something was deleted.
    pub fn removed(setting: &'static str, value: impl Into<SettingValue>, now: Time) -> Decision {
        Decision::new(DecisionEffect::Removed, setting, value.into(), now)
    }

    /// Something risky was let through.
    pub fn allowed(setting: &'static str, value: impl Into<SettingValue>, now: Time) -> Decision {
        Decision::new(DecisionEffect::Allowed, setting, value.into(), now)
    }

    /// Creates a note whose other value is the opposite of a flag, less of a number that made things wait or
    /// let them through, and more of any other number. Any other word needs [`Decision::instead`].
    pub fn new(effect: DecisionEffect, setting: &'static str, value: SettingValue, now: Time) -> Decision {
        let wants_less = matches!(effect, DecisionEffect::Waited | DecisionEffect::Allowed);
        let other = match value {
            SettingValue::Number(number) if wants_less => (number / FACTOR).max(number.min(1)).into(),
            SettingValue::Number(0) => ABOVE_ZERO.into(),
            SettingValue::Number(number) => within_type(number, number.saturating_mul(FACTOR)).into(),
            SettingValue::Word(word) => (word == "false").into(),
        };
        Decision { setting, value, other, effect, partition: None, since: now }
    }

    /// Sets the other value.
    #[must_use]
    pub fn instead(self, other: impl Into<SettingValue>) -> Decision {
        Decision { other: other.into(), ..self }
    }

    /// Raises the other number to at least `low`.
    #[must_use]
    pub fn at_least(self, low: impl Into<SettingValue>) -> Decision {
        self.bounded(low.into(), i64::max)
    }

    /// Lowers the other number to at most `high`.
    #[must_use]
    pub fn at_most(self, high: impl Into<SettingValue>) -> Decision {
        self.bounded(high.into(), i64::min)
    }

    /// Names the partition.
    #[must_use]
    pub fn of(self, partition: TopicPartition) -> Decision {
        Decision { partition: Some(partition), ..self }
    }

    /// Sets the beginning of the wait.
    #[must_use]
    pub fn since(self, since: Time) -> Decision {
        Decision { since, ..self }
    }

    fn after(self, wait: Span) -> Decision {
        Decision { since: Time(self.since.0.saturating_sub(wait.0)), ..self }
    }

    fn bounded(self, bound: SettingValue, choose: fn(i64, i64) -> i64) -> Decision {
        match (self.other, bound) {
            (SettingValue::Number(other), SettingValue::Number(bound)) => self.instead(choose(other, bound)),
            _ => self,
        }
    }
}

/// Keeps `raised` within 32 bits if `value` is, because most of Kafka's configs have no more.
fn within_type(value: i64, raised: i64) -> i64 {
    let int_max = i64::from(i32::MAX);
    if value <= int_max { raised.min(int_max) } else { raised }
}

impl DecisionPace {
    /// Returns true at most once a second.
    #[inline]
    pub fn is_due(&mut self, now: Time) -> bool {
        let is_due = self.next <= now;
        if is_due {
            self.next = now + Span::from_secs(1);
        }
        is_due
    }
}

macro_rules! from_numbers {
    ($($number:ty),*) => {$(
        impl From<$number> for SettingValue {
            fn from(number: $number) -> SettingValue {
                SettingValue::Number((number as i128).min(i64::MAX.into()) as i64)
            }
        }
    )*};
}

from_numbers!(i32, u32, i64, u64, usize);

/// Converts to milliseconds.
impl From<Span> for SettingValue {
    fn from(span: Span) -> SettingValue {
        span.as_millis().into()
    }
}

impl From<bool> for SettingValue {
    fn from(flag: bool) -> SettingValue {
        SettingValue::Word(if flag { "true" } else { "false" })
    }
}

impl From<&'static str> for SettingValue {
    fn from(word: &'static str) -> SettingValue {
        SettingValue::Word(word)
    }
}

impl fmt::Display for SettingValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SettingValue::Number(number) => number.fmt(f),
            SettingValue::Word(word) => f.write_str(word),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_other_value_goes_the_other_way() {
        let now = Time::ZERO + Span::from_secs(10);
        let [waited, gave_up] = Decision::timed_out("a.ms", Span::from_secs(8), now);
        assert_eq!(waited.since, Time::ZERO + Span::from_secs(2));

        for (decision, other) in [
            (waited.clone(), "2000"),
            (waited.at_least(6_000), "6000"),
            (gave_up.clone(), "32000"),
            (gave_up.at_most(9_000), "9000"),
            (Decision::waited("a.ms", Span::from_millis(2), now), "1"),
            (Decision::refused("a.bytes", 1 << 30, now), "2147483647"),
            (Decision::removed("a.ms", 1_i64 << 32, now), "17179869184"),
            (Decision::removed("a.ms", 0, now), "1000"),
            (Decision::refused("a.enable", false, now), "true"),
            (Decision::allowed("a.enable", true, now), "false"),
        ] {
            assert_eq!(decision.other.to_string(), other, "{decision:?}");
        }
    }

    #[test]
    fn notes_do_not_make_effects_larger() {
        assert!(size_of::<Decision>() < size_of::<crate::TraceEvent>());
    }
}
