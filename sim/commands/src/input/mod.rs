//! Loads the scenarios and files named on the command line.

pub mod duration;
pub mod files;
mod named;
mod outline;
pub mod recipe;
pub mod session;

use std::path::Path;

use anyhow::{Result, bail, ensure};
use trial_node::KafkaVersion;
use trial_runner::RunError;
use trial_runner::spec::ScenarioSource;
use trial_scenarios::{Scenario, Setting};
use trial_slot::Slot;

pub use self::named::{Kind, Named, folder_name};
pub use self::outline::Outline;
use crate::out::complain;

/// Returns the scenario for a file of [`Kind::Deployment`], and prints the notes of its import.
pub static IMPORTER: Slot<fn(&Path) -> Result<String>> = Slot::new("the importer");

/// Loads a scenario from the catalog, a file or standard input, and prints a file's notes. `kafka` replaces its
/// version, without which a file that needs a later one would be refused.
pub fn scenario(named: &Named, kafka: Option<KafkaVersion>) -> Result<Scenario> {
    load(named, kafka, &[]).map(|(_, scenario)| scenario)
}

/// Like [`scenario`], but returns the source for a spec.
pub fn source(named: &Named, kafka: Option<KafkaVersion>) -> Result<ScenarioSource> {
    source_to_change(named, kafka, &[])
}

/// Like [`source`], but leaves out the notes that no longer hold once `set` is applied.
pub fn source_to_change(
    named: &Named,
    kafka: Option<KafkaVersion>,
    set: &[Setting],
) -> Result<ScenarioSource> {
    let (source, scenario) = load(named, kafka, set)?;
    refuse_app(&scenario)?;
    Ok(source)
}

/// Refuses a scenario with an `[[app]]`, before anything is written or connected to.
pub fn refuse_app(scenario: &Scenario) -> Result<()> {
    ensure!(scenario.app().is_none(), RunError::NeedsApp { scenario: scenario.name.clone() });
    Ok(())
}

fn load(named: &Named, kafka: Option<KafkaVersion>, set: &[Setting]) -> Result<(ScenarioSource, Scenario)> {
    let file = |text| ScenarioSource::File { path: named.to_string(), text };
    let source = match named.kind() {
        Kind::Link => {
            bail!("only `trial run` takes a link; its `repeat` line names a scenario for other commands")
        }
        Kind::Report(_) => {
            bail!("{named} is a report; give its scenario instead, as the report's `repeat` command does")
        }
        Kind::Deployment => file(IMPORTER.get()(named.path())?),
        Kind::BuiltIn => ScenarioSource::Catalog(named.to_string()),
        Kind::File | Kind::Session | Kind::Folder | Kind::Unknown => file(named.text()?),
    };

    let scenario = parse_with_notes(&source, kafka, set)?;
    Ok((source, scenario))
}

/// Parses a scenario, and prints the notes on a user's own that still hold once `set` is applied.
pub fn parse_with_notes(
    source: &ScenarioSource,
    kafka: Option<KafkaVersion>,
    set: &[Setting],
) -> Result<Scenario> {
    let scenario = source.parse(kafka)?;
    if !matches!(source, ScenarioSource::Catalog(_)) {
        // A setting that does not fit is reported when it is applied, and so are the notes that it brings.
        let changed = (!set.is_empty()).then(|| scenario.with_settings(set).ok()).flatten();
        let lasting = changed.map(|changed| changed.notes());
        for note in scenario.notes().iter().filter(|note| lasting.as_ref().is_none_or(|it| it.contains(note)))
        {
            complain!("note: {}: {note}", source.file_name());
        }
    }
    Ok(scenario)
}

/// Prints a scenario's notes to standard error.
pub fn print_notes(file: &str, scenario: &Scenario) {
    for note in scenario.notes() {
        complain!("note: {file}: {note}");
    }
}
