//! Finds a project's files and variables as the command `docker compose` does.
//!
//! Unlike Compose, it does not search parent folders or check a file against Compose's schema, and a missing `env_file`
//! or `include` only gets a note. A note names an unset variable only if it has braces, because `$word` may be the end
//! of a password.

use std::path::{Path, PathBuf};

use trial_import_inputs::files;
use trial_scenarios::server_properties::Configs;

use super::variables::{Scope, Usage};
use crate::documents::Document;
use crate::{ImportError, ImportOptions};

/// The files that Compose looks for, in its order.
pub(super) const USUAL_NAMES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
pub(super) const OVERRIDE_NAMES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];
const PROJECT_NAME: &str = "COMPOSE_PROJECT_NAME";

/// The files that `docker compose` reads when it runs in `folder`.
pub(crate) fn default_files(folder: &Path, options: &ImportOptions) -> Result<Vec<PathBuf>, ImportError> {
    let variables = in_folder(folder, &options.variables, options, &mut Usage::default())?;
    if let Some(list) = given(&variables, "COMPOSE_FILE") {
        // A `.env` from Windows has semicolons.
        let names = match given(&variables, "COMPOSE_PATH_SEPARATOR") {
            Some(separator) => Vec::from_iter(list.split(separator)),
            None => Vec::from_iter(list.split([':', ';'])),
        };
        return Ok(names.into_iter().map(|name| folder.join(name)).collect());
    }

    let first =
        |names: [&str; 4]| names.iter().map(|name| folder.join(name)).find(|path| files::exists(path));
    Ok(first(USUAL_NAMES)
        .map_or(Vec::new(), |main| [main].into_iter().chain(first(OVERRIDE_NAMES)).collect()))
}

/// Returns the variables of a project. The shell's win, then those of the working folder, then those beside the
/// first file.
pub(super) fn of_project(
    files: &[Document],
    options: &ImportOptions,
    usage: &mut Usage,
) -> Result<Configs, ImportError> {
    let folder = files[0].beside(".");
    let mut variables = options.variables.clone();
    if let Some(working) = &options.working_folder
        && default_files(working, options)?.contains(&files[0].path)
    {
        variables = in_folder(working, &variables, options, usage)?;
    }
    variables = in_folder(&folder, &variables, options, usage)?;

    if given(&variables, PROJECT_NAME).is_none() {
        let written = files.iter().rev().find_map(|file| file.yaml.at(&["name"]).text());
        let written = written.map(|name| Scope { layers: &[&variables], usage }.substitute(&name));
        let of_folder = || {
            let named = folder.file_name().map(|_| folder.clone()).or_else(|| folder.canonicalize().ok())?;
            Some(named.file_name()?.to_string_lossy().into_owned())
        };
        let name = written.filter(|name| !name.is_empty()).or_else(of_folder);
        variables.extend(name.map(|name| (PROJECT_NAME.to_owned(), normalized(&name))));
    }
    Ok(variables)
}

/// Returns the `known` variables, and below them those of environment files.
pub(super) fn with_files(
    known: &Configs,
    env_files: &[PathBuf],
    usage: &mut Usage,
) -> Result<Configs, ImportError> {
    let mut variables = Configs::new();
    for path in env_files.iter().filter(|path| files::exists(path)) {
        Scope { layers: &[known], usage }.read_file(path, &mut variables)?;
    }

    variables.extend(known.clone());
    Ok(variables)
}

/// Adds the `.env` of a folder, or the files that the user has named in its place.
fn in_folder(
    folder: &Path,
    known: &Configs,
    options: &ImportOptions,
    usage: &mut Usage,
) -> Result<Configs, ImportError> {
    let mut named = options.env_files.clone();
    if let Some(list) = given(&options.variables, "COMPOSE_ENV_FILES").filter(|_| named.is_empty()) {
        let working = options.working_folder.clone().unwrap_or_default();
        named.extend(list.split(',').filter(|name| !name.is_empty()).map(|name| working.join(name)));
    }
    if let Some(path) = named.iter().find(|path| !files::exists(path) && *path != Path::new("/dev/null")) {
        return Err(ImportError::new(
            path.display(),
            "is not a file; check --env-file and COMPOSE_ENV_FILES",
        ));
    }

    if !named.is_empty() || is_dotenv_disabled(known) {
        return with_files(known, &named, usage);
    }

    // The file can switch itself off, except for Compose's own settings.
    let mut variables = with_files(known, &[folder.join(".env").components().collect()], usage)?;
    if is_dotenv_disabled(&variables) {
        variables.retain(|name, _| known.contains_key(name) || name.starts_with("COMPOSE_"));
    }
    Ok(variables)
}

fn is_dotenv_disabled(variables: &Configs) -> bool {
    given(variables, "COMPOSE_DISABLE_ENV_FILE")
        .is_some_and(|value| ["1", "t", "true"].iter().any(|yes| value.eq_ignore_ascii_case(yes)))
}

fn given<'a>(variables: &'a Configs, name: &str) -> Option<&'a str> {
    variables.get(name).map(String::as_str).filter(|value| !value.is_empty())
}

fn normalized(project: &str) -> String {
    let name = project.to_lowercase().replace(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c), "");
    name.trim_start_matches(['_', '-']).to_owned()
}
