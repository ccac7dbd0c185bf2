//! The one description of what to run.
//!
//! Flags, a report's `recipe.json`, a session's header and a campaign's plans all become a [`RunSpec`]. From there,
//! [`PreparedRun`](crate::PreparedRun) leads to a finished run, and [`RunSpec::arguments`] to the command that
//! repeats it.
//!
//! Architecture invariant: a spec is plain data. It names files but opens none, so it can be compared, varied and
//! sent to another process.
//!
//! To add an option of a run, add a field to `RunSpec`, and its entry in `spec/options.rs`.

mod alerts;
mod arguments;
mod as_text;
mod build;
mod changes;
pub mod options;
#[cfg(test)]
mod tests;

use crate::ReadScenario;

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use trial_node::KafkaVersion;
use trial_scenarios::{ChangeError, NoSuchVariant, RemovedFaults, Scenario, ScenarioError, Variant, catalog};
use trial_world::Wire;

pub use alerts::{AlertSpec, Kubernetes};
pub use build::Build;
pub use changes::Changes;

/// Everything that determines a run. Equal specs give equal trace hashes on the simulated engines.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunSpec {
    /// The scenario before any change.
    pub source: ScenarioSource,
    /// The differences from that scenario.
    pub changes: Changes,
    /// The seed of all randomness.
    pub seed: u64,
    /// The variant. An unset field takes the scenario's default.
    pub variant: Variant,
    /// The engine that runs the nodes.
    pub engine: EngineKind,
    /// The format of messages on the world engine.
    #[serde(with = "StoredWire")]
    pub wire: Wire,
    /// The alert rules to evaluate.
    pub alerts: AlertSpec,
    /// The file with the text for record values, if it is not the built-in one.
    pub corpus: Option<PathBuf>,
    /// The recorded session that has the input of external clients.
    pub session: Option<PathBuf>,
    /// True if a pass with warnings is refused. Only the verdict depends on it.
    #[serde(default)]
    pub strict: bool,
    /// True for a run of a campaign, which passes if only a bug of Kafka that no setting avoids broke the guarantee.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub judges_design: bool,
}

/// The place where a scenario's text comes from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ScenarioSource {
    /// The built-in scenario of this name.
    Catalog(String),
    /// A text that must meet today's rules for scenario files.
    File {
        /// The file as a command names it; [`ScenarioSource::STDIN`] for standard input.
        path: String,
        /// Its text.
        text: String,
    },
    /// The text of a run that has been served or reported, perhaps by an earlier version. It is taken as it is.
    Stored {
        /// The file to name in errors.
        path: String,
        /// The text, whose secrets are already hidden.
        text: String,
        /// The faults that have been taken out of the text, so that the others keep their numbers.
        removed_faults: RemovedFaults,
    },
}

/// The engines that can run a scenario's nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum EngineKind {
    /// The simulated world.
    #[default]
    World,
    /// Turmoil's simulated sockets.
    Turmoil,
    /// Sockets on the loopback interface, in real time.
    Tcp,
    /// Only the clients, in real time, against someone else's cluster.
    Real(RealCluster),
}

/// A cluster that Trial does not run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RealCluster {
    /// Its addresses, as in `bootstrap.servers`.
    pub bootstrap: Option<String>,
    /// A properties file with connection settings.
    pub command_config: Option<PathBuf>,
    /// The URLs of its schema registry, with their logins hidden.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registry: Option<String>,
    /// The scenario's topics that it already has.
    pub existing_topics: Vec<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Wire")]
enum StoredWire {
    Typed,
    Bytes,
}

/// A spec that describes no valid run. Print it with its sources.
#[derive(Debug, thiserror::Error)]
pub enum SpecError {
    /// The catalog has no scenario of this name.
    #[error("there is no scenario {0:?}; pick one from `trial list`")]
    NotInCatalog(String),
    /// The scenario is invalid.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
    /// The scenario lacks the variant.
    #[error(transparent)]
    Variant(#[from] NoSuchVariant),
    /// The scenario is invalid without its secrets.
    #[error(transparent)]
    Secrets(ChangeError),
    /// A change or a setting for alerts is unusable.
    #[error("{name}")]
    Setting {
        /// The flag or the key that gives it.
        name: &'static str,
        /// The problem.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// The fault to leave out does not exist.
    #[error("--without-fault {number}: {}", match .faults {
        0 => "the run has no faults".to_owned(),
        last => format!("there is no such fault; give a number from 1 to {last}"),
    })]
    NoSuchFault {
        /// Its number.
        number: usize,
        /// The number of faults that the run has, including those left out.
        faults: usize,
    },
    /// A known bug was asked of a real cluster.
    #[error("a bug cannot be put back into a real cluster; remove --bug or cluster.bug")]
    BugInRealCluster,
    /// Another version of Kafka was asked of a recording, whose requests depend on the answers of its own.
    #[error(
        "a recorded session keeps the version of Kafka that its clients met; remove --kafka or --set kafka"
    )]
    SessionHasVersion,
    /// Something that works with one cluster only was asked of several.
    #[error("{0} works with one cluster, and this scenario has several; keep one [[cluster]]")]
    SeveralClusters(&'static str),
    /// A scenario with regions was given to a real cluster.
    #[error("regions and links exist only in the simulator; remove them, or run without --bootstrap")]
    RegionsInRealCluster,
    /// The scenario expects an alert that the rules lack.
    #[error(transparent)]
    ExpectedAlert(Box<dyn std::error::Error + Send + Sync>),
    /// There are settings for metrics, but nothing that reads them.
    #[error(
        "--scrape-interval, --exporter, --kubernetes and --metrics-label need --alerts FILE or --metrics FILE"
    )]
    UnusedMetrics,
    /// The run is too long for promtool.
    #[error(
        "--alerts: the run has {scrapes} scrapes, and the limit is {limit}; raise --scrape-interval or shorten the scenario"
    )]
    TooManyScrapes {
        /// The scrapes that the run would have.
        scrapes: u64,
        /// The most that are allowed.
        limit: u64,
    },
}

/// A spec with an empty scenario, in which [`options`] can be collected before the scenario is read.
impl Default for RunSpec {
    fn default() -> RunSpec {
        RunSpec::new(ScenarioSource::generated(String::new()), 1)
    }
}

impl RunSpec {
    /// Describes the default variant of an unchanged scenario in the simulated world.
    pub fn new(source: ScenarioSource, seed: u64) -> RunSpec {
        RunSpec {
            source,
            changes: Changes::default(),
            seed,
            variant: Variant::default(),
            engine: EngineKind::World,
            wire: Wire::Typed,
            alerts: AlertSpec::default(),
            corpus: None,
            session: None,
            strict: false,
            judges_design: false,
        }
    }

    /// Returns the run of another scenario and seed with the same options.
    #[must_use]
    pub fn applied_to(&self, source: ScenarioSource, seed: u64) -> RunSpec {
        RunSpec { source, seed, ..self.clone() }
    }

    /// Parses the scenario, selects its variant and applies the changes.
    ///
    /// # Errors
    /// [`SpecError`].
    pub fn scenario(&self) -> Result<Scenario, SpecError> {
        self.scenario_from(self.unedited_scenario()?)
    }

    /// Like [`RunSpec::scenario`], for a caller who has the result of [`RunSpec::unedited_scenario`].
    ///
    /// # Errors
    /// [`SpecError`].
    pub fn scenario_from(&self, unedited: Scenario) -> Result<Scenario, SpecError> {
        let mut scenario = self.edit(unedited)?;

        // Only a real cluster has a use for the secrets.
        if !self.engine.is_real() && !self.is_as_saved() {
            scenario = scenario.without_secrets().map_err(SpecError::Secrets)?;
        }
        scenario.strict = self.strict;
        scenario.judges_design = self.judges_design;
        Ok(scenario)
    }

    /// Returns true if all its values come from a recipe or a recording.
    fn is_as_saved(&self) -> bool {
        self.source.is_stored() && self.changes.set.is_empty()
    }

    /// Returns the same run with `scenario` in place of the source and the changes, as a report keeps it. `path`
    /// names it in errors. The result evaluates no alerts and sends typed messages; neither changes a trace.
    #[must_use]
    pub fn stored(&self, path: &str, scenario: &Scenario) -> RunSpec {
        let source = ScenarioSource::Stored {
            path: path.to_owned(),
            text: if self.is_as_saved() {
                scenario.text_as_saved()
            } else {
                scenario.masked_text(&scenario.mask())
            },
            removed_faults: scenario.removed_faults.clone(),
        };
        RunSpec {
            variant: scenario.variant(),
            engine: self.engine.clone(),
            corpus: self.corpus.clone(),
            session: self.session.clone(),
            strict: self.strict,
            ..RunSpec::new(source, self.seed)
        }
    }
}

impl ScenarioSource {
    /// The path that stands for standard input.
    pub const STDIN: &str = "-";

    /// Describes a scenario that a program has written and that has no file.
    pub fn generated(text: String) -> ScenarioSource {
        ScenarioSource::File { path: "scenario".to_owned(), text }
    }

    /// The text, unless the catalog lacks the name.
    pub fn text(&self) -> Option<&str> {
        match self {
            ScenarioSource::Catalog(wanted) => {
                catalog::FILES.iter().find(|(name, _)| name == wanted).map(|(_, text)| *text)
            }
            ScenarioSource::File { text, .. } | ScenarioSource::Stored { text, .. } => Some(text),
        }
    }

    /// The file that messages name. The scenario's relative paths start there.
    pub fn file_name(&self) -> String {
        match self {
            ScenarioSource::Catalog(name) => format!("catalog/{name}.toml"),
            ScenarioSource::File { path, .. } if path == Self::STDIN => "stdin".to_owned(),
            ScenarioSource::File { path, .. } | ScenarioSource::Stored { path, .. } => path.clone(),
        }
    }

    /// Returns true for [`ScenarioSource::Stored`].
    pub fn is_stored(&self) -> bool {
        matches!(self, ScenarioSource::Stored { .. })
    }

    /// Parses the text, for a version of `kafka` if one is given.
    ///
    /// # Errors
    /// [`SpecError::NotInCatalog`], [`SpecError::Scenario`].
    pub fn parse(&self, kafka: Option<KafkaVersion>) -> Result<Scenario, SpecError> {
        let file = self.file_name();
        match self {
            ScenarioSource::Catalog(name) => {
                let text = self.text().ok_or_else(|| SpecError::NotInCatalog(name.clone()))?;
                Ok(Scenario::from_toml_as(kafka, &file, text)?)
            }
            ScenarioSource::File { text, .. } => Ok(Scenario::from_toml_as(kafka, &file, text)?),
            ScenarioSource::Stored { text, removed_faults, .. } => {
                let mut scenario = Scenario::recorded_as(kafka, &file, text)?;
                scenario.removed_faults = removed_faults.clone();
                Ok(scenario)
            }
        }
    }
}

impl EngineKind {
    /// The name in flags and in the names of reports.
    pub fn name(&self) -> &'static str {
        match self {
            EngineKind::World => "world",
            EngineKind::Turmoil => "turmoil",
            EngineKind::Tcp => "tcp",
            EngineKind::Real(_) => "real",
        }
    }

    /// Returns true for [`EngineKind::Real`].
    pub fn is_real(&self) -> bool {
        matches!(self, EngineKind::Real(_))
    }

    /// Returns true if a run gives the same trace every time.
    pub fn is_repeatable(&self) -> bool {
        matches!(self, EngineKind::World | EngineKind::Turmoil)
    }
}

impl SpecError {
    /// Returns a function that blames an error on the flag or key `name`.
    pub fn of<E>(name: &'static str) -> impl Fn(E) -> SpecError
    where
        E: Into<Box<dyn std::error::Error + Send + Sync>>,
    {
        move |error| SpecError::Setting { name, source: error.into() }
    }
}

/// Maps a file that a spec names to the path that a command should give.
pub type Locate<'a> = &'a dyn Fn(&Path) -> PathBuf;
