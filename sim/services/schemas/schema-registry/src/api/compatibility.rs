//! Checks a new schema against earlier versions, and `/compatibility`.

use std::fmt;

use serde::Serialize;
use trial_schema_formats::{Incompatibility, Rules, Schema};

use super::call::{Call, Wanted};
use super::references::Parser;
use super::register::{Candidate, SchemaBody};
use super::{ApiError, Reply, reply};
use crate::settings::{Level, Policy};
use crate::state::State;
use crate::subject::Subject;

/// A reason why a new schema does not fit an earlier version.
#[derive(Debug)]
pub(crate) struct Conflict {
    version: i32,
    /// True if the new schema is the reader.
    is_backward: bool,
    incompatibility: Incompatibility,
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Conflict { version, is_backward, incompatibility } = self;
        let code = incompatibility.code();
        if *is_backward {
            write!(f, "the new schema cannot read records of version {version}: {incompatibility} ({code})")
        } else {
            write!(f, "version {version} cannot read records of the new schema: {incompatibility} ({code})")
        }
    }
}

pub(super) fn level(state: &State, subject: &Subject) -> Level {
    state.config(&Some(subject.clone())).level.unwrap_or_default()
}

/// Checks `new` against the versions that the subject's level names. Returns the conflicts with the newest version
/// that has any.
pub(super) fn conflicts(state: &State, subject: &Subject, new: &Schema) -> Result<Vec<Conflict>, ApiError> {
    let count = if level(state, subject).is_transitive() { usize::MAX } else { 1 };
    let versions = state.visible(subject, false).rev().take(count);
    conflicts_with(state, subject, new, versions.map(|(number, _)| number))
}

fn conflicts_with(
    state: &State,
    subject: &Subject,
    new: &Schema,
    versions: impl IntoIterator<Item = i32>,
) -> Result<Vec<Conflict>, ApiError> {
    let level = level(state, subject);
    let policy = state.config(&Some(subject.clone())).policy;
    let rules = Rules { release: state.release, is_lenient: policy == Some(Policy::Lenient) };
    let mut parser = Parser::new(state);
    let mut conflicts = Vec::new();

    for version in versions {
        if level == Level::None || !conflicts.is_empty() {
            break;
        }
        let old = parser.version(subject.at(version))?;
        let conflict =
            |is_backward| move |incompatibility| Conflict { version, is_backward, incompatibility };
        if level.is_backward() {
            conflicts.extend(new.can_read_under(rules, &old).into_iter().map(conflict(true)));
        }
        if level.is_forward() {
            conflicts.extend(old.can_read_under(rules, new).into_iter().map(conflict(false)));
        }
    }
    Ok(conflicts)
}

#[derive(Serialize)]
struct Verdict {
    is_compatible: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    messages: Option<Vec<String>>,
}

/// Tests a schema against one version, or against those that registering it would.
pub(super) fn test(call: &Call<'_>) -> Reply {
    let subject = call.subject();
    let is_verbose = call.flag("verbose");
    let body: SchemaBody = call.body()?;
    let only = call.segment("{version}").map(|_| only_version(call, &subject)).transpose()?;

    let found = Candidate::new(call, &subject, &body, true).and_then(|Candidate { schema, .. }| match only {
        Some(version) => conflicts_with(call.state, &subject, &schema, version),
        None => conflicts(call.state, &subject, &schema),
    });
    let messages = match found {
        Ok(conflicts) => conflicts.iter().map(Conflict::to_string).collect(),
        Err(invalid) if is_verbose => vec![invalid.to_string()],
        Err(invalid) => return Err(invalid),
    };
    reply(Verdict { is_compatible: messages.is_empty(), messages: is_verbose.then_some(messages) })
}

/// Returns `None` for `latest` in an empty subject, with which everything is compatible.
fn only_version(call: &Call<'_>, subject: &Subject) -> Result<Option<i32>, ApiError> {
    let wanted = call.wanted()?;
    match (wanted.find(call.state, subject, false), wanted) {
        (None, Wanted::Number(number)) => Err(ApiError::VersionNotFound(number.to_string())),
        (found, _) => Ok(found.map(|(number, _)| number)),
    }
}
