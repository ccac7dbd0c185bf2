//! The versions of Apache Kafka that Trial can behave like.
//!
//! `--kafka` replaces the version of every cluster in a scenario, but a recorded session keeps its own. Besides APIs,
//! configs, feature levels and known bugs, the version decides these rules:
//!
//! - A broker of 3.9 that has stopped cleanly can register again at once. From 4.0 on, it waits for its old session.
//! - From 4.2 on, a fenced member of a group with `group.protocol=consumer` may join again at once, and keeps its
//!   place.
//! - From 4.3 on, such a group computes at most one assignment per `group.consumer.assignment.interval.ms`, which is 1
//!   s (KIP-1263). Its first epoch is 2.
//! - From 4.3 on, a commit with an old member epoch passes if the member has held each of its partitions since then
//!   (KIP-1251).
//!
//! The rack-aware producer needs a Java client of 4.4, but nothing new from brokers, so Trial's producers offer it
//! under every version.

use std::fmt;
use std::str::FromStr;

/// A minor release of Apache Kafka. It selects APIs, feature levels, defaults and known faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs, reason = "the names are the versions")]
pub enum KafkaVersion {
    V3_9,
    V4_0,
    #[default]
    V4_1,
    V4_2,
    V4_3,
    V4_4,
}

/// One value for each of [`KafkaVersion::ALL`]: a row of a table whose columns are the versions.
pub type PerVersion<T> = [T; KafkaVersion::ALL.len()];

impl KafkaVersion {
    /// All versions, oldest first.
    pub const ALL: [KafkaVersion; 6] = {
        use KafkaVersion::*;
        [V3_9, V4_0, V4_1, V4_2, V4_3, V4_4]
    };
    /// The oldest version.
    pub const OLDEST: KafkaVersion = KafkaVersion::ALL[0];
    /// The newest version.
    pub const NEWEST: KafkaVersion = KafkaVersion::ALL[KafkaVersion::ALL.len() - 1];

    /// Returns this version's column of a row.
    #[inline]
    pub const fn of<T: Copy>(self, row: &PerVersion<T>) -> T {
        row[self as usize]
    }

    /// The name in scenarios and reports, such as `4.1`.
    pub const fn name(self) -> &'static str {
        self.of(&["3.9", "4.0", "4.1", "4.2", "4.3", "4.4"])
    }

    /// The patch release from which Trial's facts about this version come.
    pub const fn release(self) -> &'static str {
        self.of(&["3.9.2", "4.0.2", "4.1.1", "4.2.2", "4.3.2", "4.4.0"])
    }

    /// The major and minor number.
    pub const fn numbers(self) -> (u32, u32) {
        self.of(&[(3, 9), (4, 0), (4, 1), (4, 2), (4, 3), (4, 4)])
    }

    /// Returns the newest version that is not newer than the given release, or else the oldest.
    pub fn nearest(numbers: (u32, u32)) -> KafkaVersion {
        let found = KafkaVersion::ALL.into_iter().rfind(|version| version.numbers() <= numbers);
        found.unwrap_or(KafkaVersion::OLDEST)
    }
}

impl fmt::Display for KafkaVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// A text that names none of [`KafkaVersion::ALL`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct UnknownKafkaVersion(String);

/// Accepts `4.4`, and also a patch release or a tag, such as `4.4.0` or `v4.4`.
impl FromStr for KafkaVersion {
    type Err = UnknownKafkaVersion;

    fn from_str(text: &str) -> Result<KafkaVersion, UnknownKafkaVersion> {
        let numbers = numbers_in(text);
        let found = KafkaVersion::ALL.into_iter().find(|version| Some(version.numbers()) == numbers);
        found.ok_or_else(|| UnknownKafkaVersion(text.trim().to_owned()))
    }
}

impl fmt::Display for UnknownKafkaVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = &self.0;
        let all = KafkaVersion::ALL.map(KafkaVersion::name).join(", ");
        let Some((major, minor)) = numbers_in(text) else {
            return write!(f, "{text:?} is not a Kafka version; use one of {all}");
        };

        // Confluent Platform's major number is Kafka's plus four.
        let numbers = if (6..=8).contains(&major) {
            write!(f, "{text} looks like Confluent Platform, which contains Kafka {}.{minor}", major - 4)?;
            (major - 4, minor)
        } else {
            write!(f, "Trial cannot behave like Kafka {text}")?;
            (major, minor)
        };

        match KafkaVersion::nearest(numbers) {
            same if same.numbers() == numbers => write!(f, "; use {same}"),
            nearest => write!(f, "; the nearest of {all} is {nearest}"),
        }
    }
}

/// Reads the major and minor number. A patch number, or an `x` in its place, may follow.
fn numbers_in(text: &str) -> Option<(u32, u32)> {
    let mut parts = text.trim().trim_start_matches(['v', 'V']).splitn(3, '.');
    let numbers = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
    let is_patch = |patch: &str| patch == "x" || patch.starts_with(|c: char| c.is_ascii_digit());
    parts.next().is_none_or(is_patch).then_some(numbers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_is_read_in_its_usual_spellings() {
        for text in ["4.4", "4.4.0", "v4.4", " 4.4.x", "4.4.1-rc2"] {
            assert_eq!(text.parse(), Ok(KafkaVersion::V4_4), "{text}");
        }
        for version in KafkaVersion::ALL {
            assert_eq!((version.name().parse(), version.release().parse()), (Ok(version), Ok(version)));
        }
    }

    #[test]
    fn a_refusal_names_the_version_to_use() {
        let all = "3.9, 4.0, 4.1, 4.2, 4.3, 4.4";
        for (text, refusal) in [
            ("7.9.1", "7.9.1 looks like Confluent Platform, which contains Kafka 3.9; use 3.9".to_owned()),
            (
                "7.6",
                format!(
                    "7.6 looks like Confluent Platform, which contains Kafka 3.6; the nearest of {all} is 3.9"
                ),
            ),
            ("2.8", format!("Trial cannot behave like Kafka 2.8; the nearest of {all} is 3.9")),
            ("4.10", format!("Trial cannot behave like Kafka 4.10; the nearest of {all} is 4.4")),
            ("4", format!("\"4\" is not a Kafka version; use one of {all}")),
        ] {
            assert_eq!(text.parse::<KafkaVersion>().unwrap_err().to_string(), refusal);
        }
    }
}
