//! Imports the files that other commands get in place of a scenario.

use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow, ensure};
use trial_campaign::campaign::{Defect, FileAdvice, ImportFacts, Origins};
use trial_commands::campaign::files::{Asked, FileArgs, ImportedDesign};
use trial_commands::input::{Kind, Named};
use trial_import::{Advice, Design, ImportOptions, Imported, Question};
use trial_node::Promise;
use trial_reports::SettingEdit;
use trial_serve::Duplicate;
use trial_sorted::SortedMap;

use crate::import_notes::{print_import, print_notes};
use crate::observe::observe;

/// Returns the scenario for a file that describes a deployment.
pub fn scenario_of(file: &Path) -> Result<String> {
    let imported = import(&[file.to_owned()], &options_for(file, ImportOptions::default()))?;
    print_import(&Imported { files: Vec::new(), ..imported.clone() }, false);
    Ok(imported.toml)
}

/// Imports a repository or files for a campaign, after a run of its tests if the user has named their command.
pub fn design_of(paths: &[PathBuf], flags: &FileArgs, asked: Asked) -> Result<ImportedDesign> {
    let observation = if flags.command.is_empty() { None } else { Some(observe(&paths[0], &flags.command)?) };
    let options = ImportOptions {
        app_profiles: flags.app_profile.clone(),
        clients_only: flags.clients_only,
        brokers: flags.brokers,
        topics: flags.topic.clone(),
        cluster: flags.cluster.clone(),
        profiles: flags.profile.clone(),
        env_files: flags.env_file.clone(),
        failing_brokers: asked.failing_brokers,
        question: Some(Question { promise: asked.promise, chooses_reset: asked.chooses_reset }),
        observed: observation.as_ref().map(|it| it.clients.clone()),
        ..ImportOptions::default()
    };
    let imported = import(paths, &options_for(&paths[0], options))?;
    print_import(&imported, true);

    let Design { made_up, unknown, profiles, defects, sources, description, brokers, origins } =
        imported.design;
    let defect = |it: trial_import::Defect| Defect {
        what: it.what,
        changes: in_files(it.changes),
        comes_last: it.comes_last,
    };
    let mut facts = ImportFacts {
        assumed: made_up,
        unknown,
        profiles,
        defects: defects.into_iter().map(defect).collect(),
        sources,
        code_test: origins.code_test(),
        ..ImportFacts::default()
    };
    if let Some(observation) = observation {
        // The tests may have settings of their own. The runs judge production's retries, and its files show its transactions.
        let forbids_duplicates = matches!(asked.promise, Some(Promise::ExactlyOnce | Promise::AtMostOnce));
        for Duplicate { what, is_retry } in observation.duplicates {
            let is_possible = is_retry || !origins.commits_only_in_transactions();
            if observation.fails_on_duplicates || (forbids_duplicates && is_possible && !is_retry) {
                facts.defects.push(Defect { what, changes: Vec::new(), comes_last: false });
            } else if is_possible {
                facts.duplicates.push(what);
            }
        }
    }

    Ok(ImportedDesign {
        scenario: imported.toml,
        has_clients: origins.has_clients(),
        brokers,
        facts,
        description: description.map(|text| (trial_import::observed::FILE_NAME, text)),
        origins: Box::new(ImportOrigins(origins)),
    })
}

/// Joins the importer and a campaign, neither of which knows the other.
#[derive(Debug)]
struct ImportOrigins(trial_import::Origins);

impl Origins for ImportOrigins {
    fn changes(&self, scenario: &str, fix: &[SettingEdit]) -> Vec<FileAdvice> {
        in_files(self.0.changes(scenario, fix))
    }

    fn sources(&self, settings: &[String]) -> Vec<FileAdvice> {
        in_files(self.0.sources(settings))
    }
}

fn in_files(all: Vec<Advice>) -> Vec<FileAdvice> {
    let converted = |Advice { place, text }| {
        let (file, line) = place.map(|it| (it.file, it.line)).unzip();
        FileAdvice { file, line, text }
    };
    all.into_iter().map(converted).collect()
}

/// Imports a deployment, or the Compose project in a folder that is to be served. Returns `None` for anything else.
pub fn in_place_of_scenario(named: &Named, options: ImportOptions) -> Result<Option<Imported>> {
    let options = options_for(named.path(), options);
    let is_folder = named.path().is_dir() && !named.is_built_in();

    let files = if is_folder && options.serve.is_some() {
        trial_import::compose_files(named.path(), &options)?
    } else if *named.kind() == Kind::Deployment {
        vec![named.path().to_owned()]
    } else {
        return Ok(None);
    };
    ensure!(!files.is_empty(), "{named}: this folder has no compose.yaml or docker-compose.yml; name a file");
    let imported = import(&files, &options)?;
    print_notes(&imported.summary, &[], &imported.notes);
    Ok(Some(imported))
}

fn options_for(path: &Path, options: ImportOptions) -> ImportOptions {
    ImportOptions { prefers_plain_cluster: true, variables: shell_variables(), ..options }
        .for_paths(&[path.to_owned()])
}

fn import(files: &[PathBuf], options: &ImportOptions) -> Result<Imported> {
    trial_import::from_files(files, options).map_err(|error| {
        let error = anyhow::Error::from(error);
        let is_yaml = |file: &PathBuf| file.extension().is_some_and(|ending| ending == "yaml" || ending == "yml");
        match files {
            [file] if is_yaml(file) && file.is_file() => anyhow!(
                "{error:#}\n       YAML is read only as a deployment to import; write a scenario in TOML, as `trial init` does"
            ),
            _ => error,
        }
    })
}

pub fn shell_variables() -> SortedMap<String, String> {
    std::env::vars_os()
        .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()))
        .collect()
}
