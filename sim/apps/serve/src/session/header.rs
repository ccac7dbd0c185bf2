//! The first entry of a session file: the stored form of its [`RunSpec`].

use serde::{Deserialize, Serialize};
use trial_runner::RunSpec;
use trial_runner::spec::{Build, ScenarioSource};
use trial_scenarios::{ProtocolChoice, RemovedFaults, Variant};

use super::migrate;

/// The latest revision of the header that this version can follow. A correction does not raise it: a replay reports
/// where it changes a run.
const REVISION: u32 = 2;

/// The header of a recording. Together with the external input, it fully determines the session.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SessionHeader {
    version: String,
    commit: String,
    /// The scenario's file name, for error messages.
    file: String,
    scenario: String,
    group_protocol: Option<String>,
    transaction_version: Option<i16>,
    revision: Option<u32>,
    seed: u64,
    /// Wall-clock start time in ms since the Unix epoch.
    pub wall_start_ms: i64,
}

/// A header that this version cannot follow.
#[derive(Debug, thiserror::Error)]
pub enum HeaderError {
    /// The session has a behavior that only this later version knows.
    #[error("recorded by a newer trial ({0}); upgrade to replay it")]
    Newer(String),
    /// The variant is unknown.
    #[error("there is no group.protocol {0:?}")]
    GroupProtocol(String),
}

impl SessionHeader {
    /// Describes a session in which `build` serves `spec`.
    ///
    /// # Panics
    /// Unless the spec's scenario is a [`ScenarioSource::Stored`], which has no secrets.
    pub fn new(spec: &RunSpec, build: &Build, wall_start_ms: i64) -> SessionHeader {
        let ScenarioSource::Stored { path, text, .. } = &spec.source else {
            panic!("only a stored scenario can be recorded")
        };
        SessionHeader {
            version: build.version.clone(),
            commit: build.commit.clone(),
            file: path.clone(),
            scenario: text.clone(),
            group_protocol: spec.variant.group_protocol.map(|protocol| protocol.name().to_owned()),
            transaction_version: spec.variant.transaction_version,
            revision: Some(REVISION),
            seed: spec.seed,
            wall_start_ms,
        }
    }

    /// The build that recorded the session.
    pub fn build(&self) -> Build {
        migrate::build(&self.version, &self.commit, self.revision)
    }

    /// Returns the header as a file has it.
    ///
    /// # Panics
    /// Never: it is plain data.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a header is plain data")
    }

    /// Describes the run, apart from its external input.
    ///
    /// # Errors
    /// [`HeaderError`].
    pub fn spec(&self) -> Result<RunSpec, HeaderError> {
        if self.revision > Some(REVISION) {
            return Err(HeaderError::Newer(self.version.clone()));
        }
        let protocol = self.group_protocol.as_ref().map(|name| {
            let known = ProtocolChoice::ALL.into_iter().find(|protocol| protocol.name() == name);
            known.ok_or_else(|| HeaderError::GroupProtocol(name.clone()))
        });
        let variant =
            Variant { group_protocol: protocol.transpose()?, transaction_version: self.transaction_version };

        let source = ScenarioSource::Stored {
            path: self.file.clone(),
            text: self.scenario.clone(),
            removed_faults: RemovedFaults::default(),
        };
        Ok(RunSpec { variant, ..RunSpec::new(source, self.seed) })
    }
}
