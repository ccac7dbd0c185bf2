//! The part of a link beyond a name and a seed, and the checks on its way to a run.

use std::fmt::Display;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use trial_faults::Fault;
use trial_runner::RunSpec;
use trial_runner::spec::{Changes, ScenarioSource, SpecError};
use trial_scenarios::{Scenario, Variant, without_files};

use crate::LinkError;
use crate::address::UNPACKED_BYTES_MAX;

/// The scenario is read several times for each setting.
pub(crate) const SETTINGS_MAX: usize = 50;

/// A scenario's text, and the flags of `trial run` that change it. Links keep the JSON form, so no name may change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Choices {
    /// The scenario, unless it is in the catalog.
    #[serde(skip_serializing_if = "is_default")]
    pub text: Option<String>,
    /// `--kafka`.
    #[serde(skip_serializing_if = "is_default")]
    pub kafka: Option<String>,
    /// `--group-protocol` and `--transaction-version`.
    #[serde(skip_serializing_if = "is_default")]
    pub variant: Variant,
    /// `--set`.
    #[serde(skip_serializing_if = "is_default")]
    pub set: Vec<String>,
    /// `--mend`.
    #[serde(skip_serializing_if = "is_default")]
    pub mend: Vec<String>,
    /// `--allow`.
    #[serde(skip_serializing_if = "is_default")]
    pub allow: Vec<String>,
    /// `--nemesis`.
    #[serde(skip_serializing_if = "is_default")]
    pub nemesis: bool,
    /// `--without-fault`.
    #[serde(skip_serializing_if = "is_default")]
    pub without_faults: Vec<usize>,
}

impl Choices {
    /// Takes them from a spec as they are, with any secrets.
    pub fn of(spec: &RunSpec) -> Choices {
        let Changes { kafka, nemesis, allow, mend, set, without_faults, .. } = spec.changes.clone();
        let is_built_in = matches!(spec.source, ScenarioSource::Catalog(_));
        Choices {
            text: spec.source.text().filter(|_| !is_built_in).map(str::to_owned),
            kafka: kafka.map(|kafka| kafka.name().to_owned()),
            variant: spec.variant,
            set: set.iter().map(ToString::to_string).collect(),
            mend,
            allow,
            nemesis,
            without_faults,
        }
    }

    /// Describes a run, and checks that it needs nothing from the machine. `name` is as in [`crate::Link`].
    ///
    /// # Errors
    /// [`LinkError`].
    pub fn spec(&self, name: &str, seed: u64) -> Result<RunSpec, LinkError> {
        let Choices { text, kafka, variant, set, mend, allow, nemesis, without_faults } = self.clone();
        if set.len() > SETTINGS_MAX || text.as_ref().is_some_and(|text| text.len() > UNPACKED_BYTES_MAX) {
            return Err(LinkError::TooLarge);
        }

        // Whoever reads the text again as a file must see what was checked here.
        let text = text.map(|text| text.replace("\r\n", "\n").replace('\r', "\n"));
        if text.as_deref().is_some_and(is_changed_by_decoding) {
            return Err(LinkError::HiddenCharacter);
        }

        let source = match text {
            Some(text) => ScenarioSource::File { path: format!("link/{name}.toml"), text },
            None => ScenarioSource::Catalog(name.to_owned()),
        };
        let kafka = kafka.as_deref().map(parsed).transpose()?;
        let set = set.iter().map(|setting| parsed(setting)).collect::<Result<_, _>>()?;
        let changes = Changes { kafka, nemesis, allow, mend, set, without_faults, ..Changes::default() };
        let spec = RunSpec { changes, variant, ..RunSpec::new(source, seed) };

        let (scenario, wanted) = without_files(|| read_every_way(&spec));
        let scenario = scenario?;
        if scenario.app().is_some() {
            return Err(LinkError::App);
        }
        if scenario.plan().entries.iter().any(|entry| matches!(entry.fault, Fault::Exec(_))) {
            return Err(LinkError::Exec);
        }
        wanted.map_or(Ok(spec), |file| Err(file.into()))
    }
}

fn is_changed_by_decoding(text: &str) -> bool {
    trial_text::decode_text(text.as_bytes()) != text
}

/// Reads the scenario as a run would. The notes on settings also read it with only some of them.
fn read_every_way(spec: &RunSpec) -> Result<Scenario, SpecError> {
    if !spec.changes.set.is_empty() {
        spec.unedited_scenario()?.notes_on(&spec.changes.set);
    }
    spec.scenario()
}

fn parsed<T: FromStr<Err: Display>>(text: &str) -> Result<T, LinkError> {
    text.parse()
        .map_err(|error: T::Err| LinkError::Malformed { given: text.to_owned(), what: error.to_string() })
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
