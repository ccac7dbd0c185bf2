//! The settings of a subject, a context or the whole registry.

use std::fmt;

use serde::{Deserialize, Serialize};
use trial_schema_formats::Release;

/// The versions with which a new one must be compatible, and in which direction: `NONE`, `BACKWARD`,
/// `FORWARD` or `FULL`. The last three can end in `_TRANSITIVE`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "String"))]
#[serde(try_from = "String", into = "&str")]
pub enum Level {
    /// Any schema is accepted.
    None,
    /// It can read the records of the latest version.
    #[default]
    Backward,
    /// It can read the records of all versions.
    BackwardTransitive,
    /// The latest version can read its records.
    Forward,
    /// All versions can read its records.
    ForwardTransitive,
    /// Both directions, with the latest version.
    Full,
    /// Both directions, with all versions.
    FullTransitive,
}

impl Level {
    pub(crate) const ALL: [Level; 7] = [
        Level::None,
        Level::Backward,
        Level::BackwardTransitive,
        Level::Forward,
        Level::ForwardTransitive,
        Level::Full,
        Level::FullTransitive,
    ];

    pub(crate) fn is_backward(self) -> bool {
        !matches!(self, Level::None | Level::Forward | Level::ForwardTransitive)
    }

    pub(crate) fn is_forward(self) -> bool {
        !matches!(self, Level::None | Level::Backward | Level::BackwardTransitive)
    }

    pub(crate) fn is_transitive(self) -> bool {
        matches!(self, Level::BackwardTransitive | Level::ForwardTransitive | Level::FullTransitive)
    }
}

impl From<Level> for &str {
    fn from(level: Level) -> &'static str {
        match level {
            Level::None => "NONE",
            Level::Backward => "BACKWARD",
            Level::BackwardTransitive => "BACKWARD_TRANSITIVE",
            Level::Forward => "FORWARD",
            Level::ForwardTransitive => "FORWARD_TRANSITIVE",
            Level::Full => "FULL",
            Level::FullTransitive => "FULL_TRANSITIVE",
        }
    }
}

impl TryFrom<String> for Level {
    type Error = String;

    fn try_from(name: String) -> Result<Level, String> {
        // A scenario may also say `full-transitive`.
        named(&name.trim().replace(['-', ' '], "_"), &Level::ALL)
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str((*self).into())
    }
}

/// The writes that are allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "&str")]
pub enum Mode {
    ReadWrite,
    ReadOnly,
    /// In 7.9, it also overrides the modes of subjects if it is that of the whole registry.
    ReadOnlyOverride,
    /// Schemas bring their ids, and are not checked for compatibility.
    Import,
    /// Like `Import`, but only for the global context, and without clearing it.
    Forward,
}

impl Mode {
    pub(crate) const ALL: [Mode; 5] =
        [Mode::ReadWrite, Mode::ReadOnly, Mode::ReadOnlyOverride, Mode::Import, Mode::Forward];
}

impl From<Mode> for &str {
    fn from(mode: Mode) -> &'static str {
        match mode {
            Mode::ReadWrite => "READWRITE",
            Mode::ReadOnly => "READONLY",
            Mode::ReadOnlyOverride => "READONLY_OVERRIDE",
            Mode::Import => "IMPORT",
            Mode::Forward => "FORWARD",
        }
    }
}

impl TryFrom<String> for Mode {
    type Error = String;

    fn try_from(name: String) -> Result<Mode, String> {
        named(&name, &Mode::ALL)
    }
}

/// The changes of a JSON Schema's properties that count as compatible.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(crate) enum Policy {
    Strict,
    Lenient,
}

impl From<Policy> for &str {
    fn from(policy: Policy) -> &'static str {
        match policy {
            Policy::Strict => "STRICT",
            Policy::Lenient => "LENIENT",
        }
    }
}

/// Finds a choice by its name, in any letter case.
pub(crate) fn named<T: Copy + Into<&'static str>>(name: &str, all: &[T]) -> Result<T, String> {
    let found = all.iter().copied().find(|choice| (*choice).into().eq_ignore_ascii_case(name));
    found.ok_or_else(|| {
        let names = Vec::from_iter(all.iter().map(|choice| (*choice).into()));
        format!("{name:?} is not one of {}", names.join(", "))
    })
}

/// The value of a CONFIG record, and of `GET /config`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Config {
    /// Another subject that is meant wherever a request names this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) alias: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) normalize: Option<bool>,
    /// False to register Avro schemas with invalid names or defaults.
    #[serde(rename = "validateNewSchemas", skip_serializing_if = "Option::is_none")]
    pub(crate) validates: Option<bool>,
    #[serde(rename = "compatibilityLevel", skip_serializing_if = "Option::is_none")]
    pub(crate) level: Option<Level>,
    #[serde(rename = "compatibilityPolicy", skip_serializing_if = "Option::is_none")]
    pub(crate) policy: Option<Policy>,
}

impl Config {
    /// Drops the fields that a release does not have.
    pub(crate) fn known_to(self, release: Release) -> Config {
        match release {
            Release::V7_9 => Config { validates: None, policy: None, ..self },
            Release::V8_3 => self,
        }
    }
}
