//! The version of Confluent's registry that a user asks for.
//!
//! Even patch releases differ: 7.9.0 and 8.0.0 forget a subject's compatibility level when the subject is soft-deleted.
//! `--registry-version` overrides `version` under `[registry]`.
//!
//! 7.9.9 has Avro 1.11.5, and 8.3.1 has Avro 1.12.1. `docs/services/reference.md` says which schemas each accepts.
//! Their APIs differ in these points:
//!
//! - Only 8.3.1 answers with `guid`, `deleted`, and `schemaType` for Avro.
//! - Only 7.9.9 deletes a version permanently while a soft-deleted one refers to it. 8.3.1 answers 42206.
//! - Only 8.3.1 deletes a subject whose versions refer to each other. 7.9.9 answers 42206.
//! - In 7.9.9, `READONLY_OVERRIDE` on the whole registry overrides the modes of subjects. In 8.3.1 it is the same as
//!   `READONLY`.
//! - Only 8.3.1 serves `/schemas/guids` and `DELETE /contexts/NAME`.
//! - 7.9.9 ignores `deletedAsNegative`, `referenceFormat`, and `deleted` on `referencedby`.
//!
//! Both releases have the same compatibility rules for Avro and Protobuf. In both, a subject keeps its config and mode
//! until it is permanently deleted.
//!
//! A schema that is registered again, in any form in which the registry served it, gets the same version. With 7.9.9, a
//! resolved Avro schema must then come without its references. Unlike Trial, Confluent's registry may create a new
//! version for a serialized Protobuf schema.

use std::fmt;
use std::str::FromStr;

use serde::Deserialize;
use trial_schema_formats::Release;

/// A version as an image's tag has it, such as `7.9`, `8.1.1`, `7.6.1-1-ubi8` or `latest`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "String"))]
#[serde(try_from = "String")]
pub struct RegistryVersion {
    tag: String,
    /// The numbers at the start of the tag. `latest` has none.
    numbers: Vec<u32>,
}

impl RegistryVersion {
    /// Returns the nearest release. Most differences came with 8.0, so the major version decides.
    pub fn release(&self) -> Release {
        if self.numbers.first().is_some_and(|major| *major < 8) { Release::V7_9 } else { Release::V8_3 }
    }

    /// Returns a note unless it names the release that is followed.
    pub fn note(&self) -> Option<String> {
        let release = self.release();
        let is_modelled =
            leading_numbers(&release.to_string()).iter().zip(&self.numbers).all(|(a, b)| a == b);
        (!is_modelled).then(|| {
            format!("Trial does not model Schema Registry {self}, so its registry follows the nearest release, {release}")
        })
    }
}

fn leading_numbers(tag: &str) -> Vec<u32> {
    let version = tag.trim_start_matches('v').split('-').next().unwrap_or_default();
    version.split('.').map_while(|part| part.parse().ok()).collect()
}

impl FromStr for RegistryVersion {
    type Err = String;

    fn from_str(tag: &str) -> Result<RegistryVersion, String> {
        let numbers = leading_numbers(tag);
        let is_tag = tag.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
        let is_latest = tag.split(['-', '.']).next() == Some("latest");
        if is_tag && (is_latest || !numbers.is_empty()) {
            return Ok(RegistryVersion { tag: tag.to_owned(), numbers });
        }

        let [oldest, .., newest] = Release::ALL;
        Err(format!(
            "{tag:?} is no version of Schema Registry; use {oldest}, {newest}, or the tag of your image"
        ))
    }
}

impl TryFrom<String> for RegistryVersion {
    type Error = String;

    fn try_from(tag: String) -> Result<RegistryVersion, String> {
        tag.parse()
    }
}

impl fmt::Display for RegistryVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.tag)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_gets_the_nearest_release_and_a_note_unless_that_is_its_own() {
        for (tags, release, has_note) in [
            ("7.9 7.9.9 v7.9.9 7.9.9-1-ubi8 7.9.9.arm64 7.9.x", Release::V7_9, false),
            ("7.9.0 7.9.10 5.4.2 7.6.1.amd64", Release::V7_9, true),
            ("8 8.3 8.3.1 latest latest-ubi9", Release::V8_3, false),
            ("8.0.0 8.1.1 8.4 10.0", Release::V8_3, true),
        ] {
            for tag in tags.split(' ') {
                let version: RegistryVersion = tag.parse().unwrap();
                assert_eq!((version.release(), version.note().is_some()), (release, has_note), "{tag}");
            }
        }
        for wrong in ["", "newest", "7,9", "7.9\"", ".9"] {
            assert!(wrong.parse::<RegistryVersion>().is_err(), "{wrong}");
        }
    }
}
