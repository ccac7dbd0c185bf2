//! Loads a scenario for real clients, as `serve`, `test` and `sql` do.

use anyhow::{Result, bail};
use trial_commands::input::Named;
use trial_commands::out::complain;
use trial_import::ImportOptions;
use trial_scenarios::Scenario;
use trial_scenarios::ports::PortPlan;
use trial_schema_registry::RegistryVersion;

use crate::importer;

/// Returns a copy of a small cluster in which real share consumers can work, if they cannot in `scenario`.
pub fn fit_share_state(file: &str, scenario: &Scenario) -> Result<Option<Scenario>> {
    let Some(setting) = scenario.fitting_share_state() else { return Ok(None) };
    complain!(
        "note: {file}: using {setting}; a real cluster of this size needs that too, or its share groups get no records"
    );
    Ok(Some(scenario.with_settings(&[setting.parse()?])?))
}

/// Reads a scenario with `read`. If there is a `version`, its registries follow that, and it gets one if it has none.
pub fn with_registry_version(
    version: Option<&RegistryVersion>,
    text: &str,
    read: &dyn Fn(&str) -> Result<Scenario>,
) -> Result<Scenario> {
    let Some(version) = version else { return read(text) };
    if text.parse::<toml::Table>().is_ok_and(|file| !file.contains_key("registry")) {
        return read(&format!("{text}\n[[registry]]\nversion = \"{version}\"\n"));
    }
    Ok(read(text)?.with_settings(&[format!("registry.version=\"{version}\"").parse()?])?)
}

/// A scenario for real clients.
pub struct ServedText {
    pub file: String,
    pub text: String,
    /// Set for a Compose project. The text then has the real passwords of its users.
    pub ports: Option<PortPlan>,
}

/// Reads the text. A file that is imported gets no load.
pub fn served_text(named: &Named, options: ImportOptions) -> Result<ServedText> {
    let has_choice =
        options.cluster.is_some() || !options.profiles.is_empty() || !options.env_files.is_empty();
    match importer::in_place_of_scenario(named, ImportOptions { no_load: true, ..options })? {
        Some(imported) => {
            Ok(ServedText { file: named.to_string(), text: imported.toml, ports: imported.ports })
        }
        None if has_choice => {
            bail!("--env-file, --profile and --cluster choose in a Compose file, and {named} is a scenario")
        }
        None => Ok(ServedText { file: named.file_name(), text: named.text()?, ports: None }),
    }
}
