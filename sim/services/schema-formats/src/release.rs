//! The releases of Confluent's registry, and the choices that decide its verdicts on schemas.

use std::fmt;

/// A release of Confluent's registry whose rules Trial follows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Release {
    /// 7.9.9, with Apache Avro 1.11.5.
    V7_9,
    /// 8.3.1, with Apache Avro 1.12.1.
    #[default]
    V8_3,
}

impl Release {
    /// All releases, the oldest first.
    pub const ALL: [Release; 2] = [Release::V7_9, Release::V8_3];
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Release::V7_9 => "7.9.9",
            Release::V8_3 => "8.3.1",
        })
    }
}

/// The checks of a schema's text. They differ only for Avro.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checks {
    /// 7.9 always wants each type defined once and before its use, and takes any namespace and any letter.
    pub release: Release,
    /// True to check defaults, and in 8.3 also names.
    pub is_strict: bool,
}

impl Checks {
    /// The checks of a new schema in the newest release.
    pub const NEW: Checks = Checks { release: Release::V8_3, is_strict: true };
    /// The checks of a schema that a registry already has. They pass whatever any release accepts.
    pub const STORED: Checks = Checks { release: Release::V8_3, is_strict: false };
}

/// The rules of compatibility. They differ only for JSON Schema.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rules {
    /// 7.9 does not compare `unevaluatedProperties`, `unevaluatedItems`, `minContains` and `maxContains`.
    pub release: Release,
    /// True for the policy `LENIENT`, under which properties may come and go in any content model.
    pub is_lenient: bool,
}
