//! Types, ranges and parsing of config values.

use std::fmt;

use trial_node::{KafkaVersion, Span};
use trial_text::nearest;

use super::double::parse_double;

/// The definition of one config.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConfigDef {
    /// Kafka's name.
    pub name: &'static str,
    /// The type and valid range.
    pub kind: ConfigKind,
    /// The default, as text. A few versions of Kafka differ: see [`ConfigDef::default_in`].
    pub default: &'static str,
    /// The broker synonym or update mode.
    pub link: ConfigLink,
    /// A one-line description.
    pub doc: &'static str,
}

/// A config's broker synonym or update mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigLink {
    /// A topic config whose default is this broker config.
    Broker(&'static str),
    /// A topic or client metrics config with no broker-level default.
    TopicOnly,
    /// A broker config that may be changed while the broker runs (KIP-226), cluster-wide or for one broker.
    Dynamic,
    /// A broker config that can only be set in the static properties.
    ReadOnly,
}

/// The type and range of a config's values. Ranges include both ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigKind {
    /// `true` or `false`.
    Bool,
    /// A 32-bit number.
    Int(i32, i32),
    /// A 64-bit number.
    Long(i64, i64),
    /// A decimal fraction from 0 to 1.
    Ratio,
    /// One of the given values.
    OneOf(&'static [&'static str]),
    /// A non-empty, comma-separated list of the given values.
    ListOf(&'static [&'static str]),
    /// A possibly empty, comma-separated list of the given values.
    SubsetOf(&'static [&'static str]),
    /// A list of `partition:broker` pairs such as `0:1,1:2`. `*` selects all replicas; `none` or an empty
    /// string selects none.
    Replicas,
    /// Any comma-separated list, possibly empty.
    Words,
    /// A possibly empty, comma-separated list of `key=regex` pairs with the given keys, such as
    /// `client_id=app-.*`.
    Selectors(&'static [&'static str]),
    /// Either `/` for the whole disk, or a comma-separated list of top-level directories such as `/a,/b`.
    LogDirs,
    /// A possibly empty, semicolon-separated list of principals, such as `User:alice;User:CN=bob,O=example`.
    Users,
    /// Any text.
    Text,
}

/// The value of a [`ConfigKind::Ratio`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Millionths(pub u32);

/// An invalid config name or value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    /// The config is unknown or unsupported.
    #[error("unknown config {name}{}", suggestion(*nearest))]
    Unknown {
        /// The name.
        name: String,
        /// The closest known name.
        nearest: Option<&'static str>,
    },
    /// The value has the wrong type or is out of range.
    #[error("config {name}: invalid value {value:?}: must be {expected}")]
    Invalid {
        /// The config.
        name: &'static str,
        /// The value.
        value: String,
        /// A description of the valid values.
        expected: String,
    },
    /// Kafka would refuse the value.
    #[error("{why}")]
    Refused {
        /// The config.
        name: &'static str,
        /// Kafka's sentence.
        why: String,
    },
    /// The config would have an effect in Kafka, but has none in Trial.
    #[error("Trial does not implement {name}, and ignoring it could change the result; remove it")]
    Unsupported {
        /// The config.
        name: &'static str,
    },
    /// The value exceeds a limit set by another config.
    #[error("config {name}: {value} must not exceed {limit} ({at_most}); change one of them")]
    TooLarge {
        /// The config.
        name: &'static str,
        /// The rejected value.
        value: u64,
        /// The config that limits it.
        limit: &'static str,
        /// That config's value.
        at_most: u64,
    },
}

impl ConfigDef {
    /// The default in a version of Kafka.
    pub fn default_in(&self, kafka: KafkaVersion) -> &'static str {
        use KafkaVersion::*;

        match (kafka, self.name) {
            (V3_9, "message.timestamp.after.max.ms" | "log.message.timestamp.after.max.ms") => {
                "9223372036854775807"
            }
            // The old group coordinator appends at once, whatever the config says.
            (V3_9, "group.coordinator.append.linger.ms") => "0",
            (
                V4_2 | V4_3 | V4_4,
                "group.coordinator.append.linger.ms" | "share.coordinator.append.linger.ms",
            ) => "-1",
            _ => self.default,
        }
    }

    /// Checks that `value` is of the config's type and in its range.
    ///
    /// # Errors
    /// [`ConfigError::Invalid`].
    pub fn validate(&self, value: &str) -> Result<(), ConfigError> {
        let text = value.trim();
        let valid = match self.kind {
            ConfigKind::Bool => text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false"),
            ConfigKind::Int(min, max) => text.parse().is_ok_and(|n: i32| (min..=max).contains(&n)),
            ConfigKind::Long(min, max) => text.parse().is_ok_and(|n: i64| (min..=max).contains(&n)),
            ConfigKind::Ratio => parse_ratio(text).is_some(),
            ConfigKind::OneOf(words) => words.contains(&text),
            ConfigKind::SubsetOf(_) if text.is_empty() => true,
            ConfigKind::ListOf(words) | ConfigKind::SubsetOf(words) => {
                text.split(',').all(|item| words.contains(&item.trim()))
            }
            ConfigKind::Replicas if matches!(text, "" | "*" | "none") => true,
            ConfigKind::Replicas => text.split(',').all(|pair| {
                let number = |text: &str| text.parse().is_ok_and(|number: i32| number >= 0);
                pair.trim().split_once(':').is_some_and(|(index, id)| number(index) && number(id))
            }),
            ConfigKind::Selectors(_) if text.is_empty() => true,
            ConfigKind::Selectors(words) => text.split(',').all(|pair| {
                let parts = pair.split_once('=').map(|(word, regex)| (word.trim(), regex.trim()));
                parts.is_some_and(|(word, regex)| words.contains(&word) && !regex.is_empty())
            }),
            ConfigKind::LogDirs => are_log_dirs(text),
            ConfigKind::Users => text
                .split(';')
                .map(str::trim)
                .all(|who| who.is_empty() || who.strip_prefix("User:").is_some_and(|name| !name.is_empty())),
            ConfigKind::Words | ConfigKind::Text => true,
        };

        if valid {
            return Ok(());
        }

        Err(ConfigError::Invalid {
            name: self.name,
            value: value.to_owned(),
            expected: self.kind.to_string(),
        })
    }

    /// Looks up a config in `table` by name.
    ///
    /// # Errors
    /// [`ConfigError::Unknown`], with the closest name in the table.
    pub fn find(table: &'static [ConfigDef], name: &str) -> Result<&'static ConfigDef, ConfigError> {
        table.iter().find(|def| def.name == name).ok_or_else(|| ConfigError::Unknown {
            name: name.to_owned(),
            nearest: nearest(name, table.iter().map(|def| def.name)),
        })
    }
}

/// Formats the "did you mean" suffix of an error message.
pub(crate) fn suggestion(nearest: Option<&str>) -> String {
    nearest.map_or_else(String::new, |name| format!("; did you mean {name}?"))
}

/// Returns true for `/` alone, or for a list of distinct top-level directories.
fn are_log_dirs(text: &str) -> bool {
    let dirs: Vec<&str> = text.split(',').map(str::trim).collect();
    let is_folder = |dir: &str| {
        dir.strip_prefix('/').is_some_and(|name| {
            let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
            !name.is_empty() && name.len() <= 255 && name.bytes().all(plain) && name != "." && name != ".."
        })
    };
    let differs = |(i, dir): (usize, &&str)| !dirs[..i].contains(dir);
    dirs == ["/"] || (dirs.iter().all(|dir| is_folder(dir)) && dirs.iter().enumerate().all(differs))
}

/// Parses a number from 0 to 1, such as `0.5`, into millionths, ignoring further digits. Returns `None` for
/// invalid input. Using integers keeps results identical across machines.
fn parse_ratio(text: &str) -> Option<u32> {
    const ONE: u32 = 1_000_000;
    let number = parse_double(text)?;
    // Kafka's check of the range lets NaN pass. No ratio exceeds it, just as none exceeds 1.
    if number.is_nan() {
        return Some(ONE);
    }

    // Multiplying would turn some decimals into the millionth below.
    let decimal = (number >= 0.0).then(|| number.abs().to_string())?;
    let (whole, fraction) = decimal.split_once('.').unwrap_or((&decimal, ""));
    let whole: u32 = whole.parse().ok()?;
    let millionths = fraction.bytes().chain(std::iter::repeat(b'0')).take(6);
    let fraction = millionths.fold(0, |sum, digit| sum * 10 + u32::from(digit - b'0'));
    whole.checked_mul(ONE)?.checked_add(fraction).filter(|ratio| *ratio <= ONE)
}

impl fmt::Display for ConfigKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConfigKind::Bool => f.write_str("true or false"),
            ConfigKind::Int(min, i32::MAX) => write!(f, "a 32-bit number of at least {min}"),
            ConfigKind::Int(min, max) => write!(f, "a number from {min} to {max}"),
            ConfigKind::Long(i64::MIN, i64::MAX) => f.write_str("a 64-bit number"),
            ConfigKind::Long(min, i64::MAX) => write!(f, "a 64-bit number of at least {min}"),
            ConfigKind::Long(min, max) => write!(f, "a number from {min} to {max}"),
            ConfigKind::Ratio => f.write_str("a decimal number from 0 to 1"),
            ConfigKind::OneOf(["", word]) => write!(f, "{word}, or nothing"),
            ConfigKind::OneOf(words) => write!(f, "one of {}", words.join(", ")),
            ConfigKind::ListOf(words) => write!(f, "a list of {}", words.join(", ")),
            ConfigKind::SubsetOf(words) => write!(f, "a list of {}, or nothing", words.join(", ")),
            ConfigKind::Replicas => {
                f.write_str("a list of replicas by partition and broker, as in 0:1,1:2, or *, or none")
            }
            ConfigKind::Words => f.write_str("a list"),
            ConfigKind::Selectors(words) => {
                write!(f, "a list of regular expressions, as in name=expression, of {}", words.join(", "))
            }
            ConfigKind::LogDirs => f.write_str(
                "/ for all of the disk, or a list of different folders directly in it, as in /a,/b",
            ),
            ConfigKind::Users => f.write_str(
                "users, separated by semicolons, as in User:alice;User:CN=bob,O=example, or nothing",
            ),
            ConfigKind::Text => f.write_str("text"),
        }
    }
}

/// Conversion from a validated config string.
pub(super) trait FromConfig {
    fn from_config(text: &str) -> Self;
}

const VALIDATED: &str = "config text is validated before it is stored";

impl FromConfig for bool {
    fn from_config(text: &str) -> bool {
        text.trim().eq_ignore_ascii_case("true")
    }
}
macro_rules! numbers_from_config {
    ($($type:ty),*) => {$(
        impl FromConfig for $type {
            fn from_config(text: &str) -> $type {
                let number: i64 = text.trim().parse().expect(VALIDATED);
                <$type>::try_from(number).expect("a config's range fits its field")
            }
        }
    )*};
}
numbers_from_config!(i32, i64, u32, usize);

impl FromConfig for Millionths {
    fn from_config(text: &str) -> Millionths {
        Millionths(parse_ratio(text.trim()).expect(VALIDATED))
    }
}
impl FromConfig for Vec<String> {
    fn from_config(text: &str) -> Vec<String> {
        text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect()
    }
}
impl FromConfig for String {
    fn from_config(text: &str) -> String {
        text.trim().to_owned()
    }
}
/// Parses a non-negative number of milliseconds.
impl FromConfig for Span {
    fn from_config(text: &str) -> Span {
        // A linger of -1 ends when the coordinator has no more work, which in a node is at once.
        let millis = i64::from_config(text).max(0);
        Span::from_millis(1).times(millis.unsigned_abs())
    }
}

#[cfg(test)]
mod tests {
    use super::super::{CLIENT_METRICS_CONFIGS, TOPIC_CONFIGS, broker_configs};
    use super::*;

    #[test]
    fn all_defaults_and_synonyms_are_valid() {
        let others = [CLIENT_METRICS_CONFIGS];
        for def in TOPIC_CONFIGS.iter().chain(broker_configs()).chain(others.into_iter().flatten()) {
            assert_eq!(def.validate(def.default), Ok(()));
            if let ConfigLink::Broker(name) = def.link {
                let broker = ConfigDef::find(broker_configs(), name).unwrap();
                assert_eq!((broker.kind, broker.default), (def.kind, def.default), "{name}");
                assert_eq!(broker.link, ConfigLink::Dynamic, "{name}");
            }
        }
        for table in [TOPIC_CONFIGS, broker_configs()].into_iter().chain(others) {
            assert!(table.is_sorted_by(|a, b| a.name < b.name));
        }
    }

    #[test]
    fn errors_name_key_value_and_remedy() {
        let message = |name, value| {
            let error = ConfigDef::find(TOPIC_CONFIGS, name).and_then(|def| def.validate(value)).unwrap_err();
            error.to_string()
        };
        assert_eq!(
            message("min.insync.replica", "2"),
            "unknown config min.insync.replica; did you mean min.insync.replicas?"
        );
        assert_eq!(message("colour", "red"), "unknown config colour");
        assert_eq!(
            message("min.insync.replicas", "0"),
            "config min.insync.replicas: invalid value \"0\": must be a 32-bit number of at least 1"
        );
        assert_eq!(
            message("cleanup.policy", "delete,shred"),
            "config cleanup.policy: invalid value \"delete,shred\": must be a list of compact, delete, or nothing"
        );
        assert_eq!(
            message("compression.type", "none"),
            "config compression.type: invalid value \"none\": must be one of gzip, lz4, producer, snappy, uncompressed, zstd"
        );
        assert_eq!(
            message("min.cleanable.dirty.ratio", "1.5"),
            "config min.cleanable.dirty.ratio: invalid value \"1.5\": must be a decimal number from 0 to 1"
        );
        assert_eq!(
            message("message.timestamp.type", "createtime"),
            "config message.timestamp.type: invalid value \"createtime\": must be one of CreateTime, LogAppendTime"
        );
        assert_eq!(
            message("unclean.leader.election.enable", "yes"),
            "config unclean.leader.election.enable: invalid value \"yes\": must be true or false"
        );
    }

    #[test]
    fn log_dirs_must_be_top_level_directories() {
        let def = ConfigDef::find(broker_configs(), "log.dirs").unwrap();
        for text in ["/", " /a ", "/a,/b", "/data-1, /data-2 ,/data.3"] {
            assert_eq!(def.validate(text), Ok(()), "{text}");
        }
        for text in ["", "a", "/a,", "/,/a", "/a,/a", "/a/b", "/..", "/a b"] {
            assert!(def.validate(text).is_err(), "{text}");
        }
    }

    #[test]
    fn super_users_need_the_user_prefix() {
        let check =
            |value| ConfigDef::find(broker_configs(), "super.users").and_then(|def| def.validate(value));
        for good in ["", "User:admin", " User:admin ; User:CN=root,O=example;"] {
            assert_eq!(check(good), Ok(()), "{good}");
        }
        for wrong in ["admin", "User:", "User:admin,admin;bob", "Group:ops"] {
            assert!(check(wrong).is_err(), "{wrong}");
        }
        let authorizer = ConfigDef::find(broker_configs(), "authorizer.class.name").unwrap();
        assert_eq!(
            authorizer.kind.to_string(),
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer, or nothing"
        );
    }

    #[test]
    fn ratios_are_read_in_millionths() {
        let read = ["0", "1", "0.5", ".25", "1.", "0.000001", "0.0000019", "1.000000"].map(parse_ratio);
        assert_eq!(read.map(Option::unwrap), [0, 1_000_000, 500_000, 250_000, 1_000_000, 1, 1, 1_000_000]);
        for text in ["", ".", "-0.5", "1.000001", "2", "0,5", "5e1", "4295.0", "Infinity"] {
            assert_eq!(parse_ratio(text), None, "{text}");
        }
    }
}
