//! The form in which a report keeps its [`RunSpec`], so that the run can be repeated later.

use std::path::PathBuf;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use trial_campaign::command::absolute;
use trial_reports::RunRecord;
use trial_runner::RunSpec;
use trial_runner::spec::{EngineKind, ScenarioSource};
use trial_scenarios::{RemovedFaults, Scenario};

/// The main file of a run's report.
pub const RECORD: &str = "record.json";
/// The recipe's name in a report folder.
pub const FILE: &str = "recipe.json";

/// The contents of [`FILE`].
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Recipe {
    /// The scenario's text, after all changes and without secrets.
    scenario: String,
    variant: String,
    removed_faults: RemovedFaults,
    seed: u64,
    turmoil: bool,
    corpus: Option<PathBuf>,
    session: Option<PathBuf>,
}

/// Returns the run of `spec`, whose scenario is `scenario`, as a recipe can hold it.
pub fn stored(spec: &RunSpec, scenario: &Scenario) -> RunSpec {
    RunSpec {
        corpus: spec.corpus.as_deref().map(absolute),
        session: spec.session.as_deref().map(absolute),
        ..spec.stored(FILE, scenario)
    }
}

/// Writes the recipe of a spec that comes from [`stored`] or from a [`Recipe`].
pub fn to_json(spec: &RunSpec) -> Result<String> {
    let ScenarioSource::Stored { text, removed_faults, .. } = &spec.source else {
        panic!("a recipe has no place for changes, and must have no secrets")
    };
    let recipe = Recipe {
        scenario: text.clone(),
        variant: spec.variant.to_string(),
        removed_faults: removed_faults.clone(),
        seed: spec.seed,
        turmoil: spec.engine == EngineKind::Turmoil,
        corpus: spec.corpus.clone(),
        session: spec.session.clone(),
    };
    serde_json::to_string_pretty(&recipe).context("cannot serialize the recipe")
}

impl Recipe {
    /// Describes the run of a report that has no recipe, given its scenario's text.
    pub fn of_record(record: &RunRecord, scenario: String) -> Recipe {
        let turmoil = record.engine == EngineKind::Turmoil.name();
        Recipe { scenario, variant: record.variant.clone(), seed: record.seed, turmoil, ..Recipe::default() }
    }

    /// Describes the run. A variant that the scenario lacks stands for the default one.
    pub fn into_spec(self) -> Result<RunSpec> {
        let Recipe { scenario, variant, removed_faults, seed, turmoil, corpus, session } = self;
        let source = ScenarioSource::Stored { path: FILE.to_owned(), text: scenario, removed_faults };
        let variants = source.parse(None)?.all_variants();
        let variant = variants.iter().find(|known| known.to_string() == variant).unwrap_or(&variants[0]);

        let engine = if turmoil { EngineKind::Turmoil } else { EngineKind::World };
        Ok(RunSpec { variant: *variant, engine, corpus, session, ..RunSpec::new(source, seed) })
    }
}
