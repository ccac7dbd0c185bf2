//! The part of a link beyond a name and a seed, and the checks on its way to a run.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use trial_faults::Fault;
use trial_runner::RunSpec;
use trial_runner::spec::options::{ALL, InLink, RunOption, Takes};
use trial_runner::spec::{ScenarioSource, SpecError};
use trial_scenarios::{Scenario, Variant, migrate_link_option, without_files};

use crate::LinkError;
use crate::address::UNPACKED_BYTES_MAX;

/// The scenario is read several times for each setting.
pub(crate) const SETTINGS_MAX: usize = 50;

/// A scenario's text, and the flags of `trial run` that change it. Links keep the JSON form, so no name may change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Choices {
    /// The scenario, unless it is in the catalog.
    #[serde(skip_serializing_if = "is_default")]
    pub text: Option<String>,
    /// The variant.
    #[serde(skip_serializing_if = "is_default")]
    pub variant: Variant,
    /// The values of the options that have an [`InLink::Key`]. They are not checked yet, so that an editor can
    /// show a mistake.
    #[serde(flatten)]
    pub options: Map<String, Value>,
}

impl Choices {
    /// Takes them from a spec as they are, with any secrets.
    pub fn of(spec: &RunSpec) -> Choices {
        let mut options = Map::new();
        for option in spec.given_options() {
            if let InLink::Key(key) = option.in_link {
                options.insert(key.to_owned(), to_json(option.takes, (option.values)(spec)));
            }
        }

        let is_built_in = matches!(spec.source, ScenarioSource::Catalog(_));
        let text = spec.source.text().filter(|_| !is_built_in).map(str::to_owned);
        Choices { text, variant: spec.variant, options }
    }

    /// Lists the options with their values. It fails on a key or a type that no link of this version has.
    pub(crate) fn values(&self) -> Result<Vec<(&'static RunOption, Vec<String>)>, LinkError> {
        let read = |(key, json): (&String, &Value)| {
            let option = ALL.iter().find(|it| matches!(it.in_link, InLink::Key(known) if known == key))?;
            let values = from_json(option.takes, json)?.into_iter();
            Some((option, values.map(|value| migrate_link_option(key, value)).collect()))
        };
        self.options.iter().map(read).collect::<Option<_>>().ok_or(LinkError::Damaged("scenario"))
    }

    /// Describes a run, and checks that it needs nothing from the machine. `name` is as in [`crate::Link`].
    ///
    /// # Errors
    /// [`LinkError`].
    pub fn spec(&self, name: &str, seed: u64) -> Result<RunSpec, LinkError> {
        if self.text.as_ref().is_some_and(|text| text.len() > UNPACKED_BYTES_MAX) {
            return Err(LinkError::TooLarge);
        }

        // Whoever reads the text again as a file must see what was checked here.
        let text = self.text.as_ref().map(|text| text.replace("\r\n", "\n").replace('\r', "\n"));
        if text.as_deref().is_some_and(is_changed_by_decoding) {
            return Err(LinkError::HiddenCharacter);
        }

        let source = match text {
            Some(text) => ScenarioSource::File { path: format!("link/{name}.toml"), text },
            None => ScenarioSource::Catalog(name.to_owned()),
        };
        let mut spec = RunSpec { variant: self.variant, ..RunSpec::new(source, seed) };
        for (option, values) in self.values()? {
            for given in values {
                (option.set)(&mut spec, &given).map_err(|what| LinkError::Malformed { given, what })?;
            }
        }
        if spec.changes.set.len() > SETTINGS_MAX {
            return Err(LinkError::TooLarge);
        }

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

fn to_json(takes: Takes, mut values: Vec<String>) -> Value {
    match takes {
        Takes::Nothing => true.into(),
        Takes::One(_) | Takes::OneOf(..) => values.pop().into(),
        Takes::Many(_) | Takes::List(_) => values.into(),
        Takes::Numbers(_) => values.iter().map(|number| number.parse::<u64>().ok()).collect(),
    }
}

fn from_json(takes: Takes, json: &Value) -> Option<Vec<String>> {
    match takes {
        Takes::Nothing => Some(vec![json.as_bool()?.to_string()]),
        Takes::One(_) | Takes::OneOf(..) => Option::<String>::deserialize(json).ok().map(Vec::from_iter),
        Takes::Many(_) | Takes::List(_) => Vec::deserialize(json).ok(),
        Takes::Numbers(_) => json.as_array()?.iter().map(|it| Some(it.as_u64()?.to_string())).collect(),
    }
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
