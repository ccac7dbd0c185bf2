//! Loads the scenarios and files named on the command line.

pub mod duration;
pub mod past_run;
pub mod recipe;

use std::io::Read;

use std::path::{Path, PathBuf};
use std::sync::Mutex;

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use trial_import::ImportOptions;
use trial_node::KafkaVersion;
use trial_runner::spec::ScenarioSource;
use trial_runner::{ReadScenario, RunError, RunSpec};
use trial_scenarios::ports::PortPlan;
use trial_scenarios::{Scenario, Setting, catalog};
use trial_schema_registry::RegistryVersion;
use trial_sorted::SortedMap;
use trial_text::decode_text;

use crate::import;
use crate::out::complain;

const STDIN: &str = ScenarioSource::STDIN;
/// The size limits of a scenario and of a corpus, in MiB.
const SCENARIO_MIB_MAX: u64 = 64;
const CORPUS_MIB_MAX: u64 = 1_024;

/// The contents of the pipes read so far.
static PIPED: Mutex<SortedMap<PathBuf, Bytes>> = Mutex::new(SortedMap::new());

/// Loads a scenario from the catalog, a file or standard input, and prints a file's notes. `kafka` replaces its
/// version, without which a file that needs a later one would be refused.
pub fn scenario(named: &str, kafka: Option<KafkaVersion>) -> Result<Scenario> {
    load(named, kafka, &[]).map(|(_, scenario)| scenario)
}

/// Like [`scenario`], but returns the source for a spec.
pub fn source(named: &str, kafka: Option<KafkaVersion>) -> Result<ScenarioSource> {
    source_to_change(named, kafka, &[])
}

/// Like [`source`], but leaves out the notes that no longer hold once `set` is applied.
pub fn source_to_change(named: &str, kafka: Option<KafkaVersion>, set: &[Setting]) -> Result<ScenarioSource> {
    let (source, scenario) = load(named, kafka, set)?;
    refuse_app(&scenario)?;
    Ok(source)
}

/// Refuses a scenario with an `[[app]]`, before anything is written or connected to.
pub fn refuse_app(scenario: &Scenario) -> Result<()> {
    ensure!(scenario.app().is_none(), RunError::NeedsApp { scenario: scenario.name.clone() });
    Ok(())
}

/// Returns true for a valid scenario with an `[[app]]`.
pub fn has_app(named: &str, kafka: Option<KafkaVersion>) -> bool {
    let read = text(named).ok().and_then(|(file, text)| Scenario::to_serve_as(kafka, &file, &text).ok());
    read.is_some_and(|scenario| scenario.app().is_some())
}

fn load(named: &str, kafka: Option<KafkaVersion>, set: &[Setting]) -> Result<(ScenarioSource, Scenario)> {
    ensure!(
        !is_link(named),
        "only `trial run` takes a link; its `repeat` line names a scenario for other commands"
    );
    ensure!(
        past_run::report_folder(Path::new(named)).is_none(),
        "{named} is a report; give its scenario instead, as the report's `repeat` command does"
    );

    let source = match import::in_place_of_scenario(named, ImportOptions::default())? {
        Some(imported) => ScenarioSource::File { path: named.to_owned(), text: imported.toml },
        None if is_file(named) => ScenarioSource::File { path: named.to_owned(), text: text(named)?.1 },
        None if is_built_in(named) => ScenarioSource::Catalog(named.to_owned()),
        None => return unknown(named),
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
    let scenario = source.parse(kafka, false)?;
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

/// Like [`text`], for real clients: a file that is imported gets no load.
pub fn served_text(named: &str, options: ImportOptions) -> Result<ServedText> {
    let has_choice =
        options.cluster.is_some() || !options.profiles.is_empty() || !options.env_files.is_empty();
    match import::in_place_of_scenario(named, ImportOptions { no_load: true, ..options })? {
        Some(imported) => {
            Ok(ServedText { file: named.to_owned(), text: imported.toml, ports: imported.ports })
        }
        None if has_choice => {
            bail!("--env-file, --profile and --cluster choose in a Compose file, and {named} is a scenario")
        }
        None => text(named).map(|(file, text)| ServedText { file, text, ports: None }),
    }
}

/// Returns a scenario's file name and source text.
pub fn text(named: &str) -> Result<(String, String)> {
    if is_file(named) {
        let file = if named == STDIN { "stdin" } else { named };
        let bytes =
            read(Path::new(named), SCENARIO_MIB_MAX).with_context(|| format!("{file}: cannot be read"))?;
        let text = decode_text(&bytes).replace("\r\n", "\n").replace('\r', "\n");
        ensure!(!text.contains('\0'), "{file}: is not a text file; expected a scenario in TOML");
        ensure!(!text.trim().is_empty(), "{file}: is empty; `trial list leader-crash` prints an example");
        return Ok((file.to_owned(), text));
    }
    match catalog::FILES.iter().find(|(name, _)| *name == named) {
        Some((name, text)) => Ok((format!("catalog/{name}.toml"), (*text).to_owned())),
        None => unknown(named),
    }
}

/// Returns the text of a SQL script.
pub fn script(file: &Path) -> Result<String> {
    let text = any_text(file)?;
    ensure!(!text.contains('\0'), "it is not text; expected SQL statements");
    Ok(text)
}

/// Returns the text of a file in any encoding, with Unix line ends.
pub fn any_text(file: &Path) -> Result<String> {
    Ok(decode_text(&read(file, SCENARIO_MIB_MAX)?).replace("\r\n", "\n").replace('\r', "\n"))
}

/// Returns the text of a file in any encoding that may be as large as a corpus.
pub fn long_text(file: &Path) -> Result<String> {
    Ok(decode_text(&read(file, CORPUS_MIB_MAX)?).to_string())
}

/// Reads a file, a pipe or standard input. A pipe gives the same bytes every time.
fn read(path: &Path, mib_max: u64) -> Result<Bytes> {
    if let Some(bytes) = piped(path) {
        return Ok(bytes);
    }
    let all = |source: &mut dyn Read| {
        let mut bytes = Vec::new();
        source.take((mib_max << 20) + 1).read_to_end(&mut bytes)?;
        ensure!(bytes.len() as u64 <= mib_max << 20, "it is larger than {mib_max} MiB");
        Ok(Bytes::from(bytes))
    };

    protect(path);
    let is_stdin = path == Path::new(STDIN);
    let bytes = if is_stdin { all(&mut std::io::stdin()) } else { all(&mut std::fs::File::open(path)?) }?;
    let is_descriptor = ["/dev/stdin", "/dev/fd", "/proc/self"].iter().any(|start| path.starts_with(start));
    if is_stdin || is_descriptor || !path.is_file() {
        hold(path, bytes.clone());
    }
    Ok(bytes)
}

/// Makes `bytes` the contents of `path` for this process, as if they had been piped in there.
pub fn hold(path: &Path, bytes: Bytes) {
    PIPED.lock().expect("no holder panics").insert(path.to_owned(), bytes);
}

/// Returns what was read from `path`, if another process could not read it there again.
pub fn piped(path: &Path) -> Option<Bytes> {
    PIPED.lock().expect("no holder panics").get(path).cloned()
}

/// Returns true if `named` is a path or `-`. A built-in scenario wins over a file of exactly its name.
pub fn is_file(named: &str) -> bool {
    let looks_like_one = named == STDIN || named.contains(['.', std::path::MAIN_SEPARATOR]);
    looks_like_one || (!is_built_in(named) && Path::new(named).is_file())
}

/// Returns true if `named` is a link to Trial's web page, and no file.
pub fn is_link(named: &str) -> bool {
    trial_share_link::is_link(named) && !Path::new(named).exists()
}

/// Returns true for the name of a scenario in the catalog.
pub fn is_built_in(named: &str) -> bool {
    catalog::FILES.iter().any(|(name, _)| *name == named)
}

/// Returns the base name for a scenario's reports. Files use their stem, since several may declare the same
/// scenario name.
pub fn report_name(named: &str, scenario: &str) -> String {
    let stem = (is_file(named) && named != STDIN).then(|| Path::new(named).file_stem()?.to_str()).flatten();
    folder_name(stem.unwrap_or(scenario))
}

/// Makes one short, visible path component of any text. Letters of every script are kept.
pub fn folder_name(text: &str) -> String {
    const BYTES_MAX: usize = 160;
    let name = text[..text.floor_char_boundary(BYTES_MAX)]
        .replace(|c: char| c.is_control() || "/\\:*?\"<>|".contains(c), "-");
    match name.trim_start_matches(['.', '-', ' ']) {
        "" => "scenario".to_owned(),
        name => name.to_owned(),
    }
}

fn unknown<T>(named: &str) -> Result<T> {
    let file = format!("{named}.toml");
    if !named.is_empty() && Path::new(&file).is_file() {
        bail!("there is no built-in scenario {named:?}; did you mean the file {file}?");
    }
    match catalog::nearest(named) {
        Some(near) => {
            bail!("there is no scenario {named:?}; did you mean {near:?}? `trial list` shows all of them")
        }
        None => bail!("there is no scenario {named:?}; pick one from `trial list` or pass a .toml file"),
    }
}

/// Reads the corpus that a spec names, if any.
pub fn corpus(spec: &RunSpec) -> Result<Option<Bytes>> {
    let Some(file) = &spec.corpus else { return Ok(None) };
    read(file, CORPUS_MIB_MAX)
        .map(Some)
        .with_context(|| format!("--payload {}: cannot be read", file.display()))
}

/// Writes a corpus to a temporary file, for workers that cannot read the pipe that it came from.
pub fn corpus_copy(text: &[u8]) -> Result<tempfile::NamedTempFile> {
    let copy = tempfile::NamedTempFile::new().and_then(|file| std::fs::write(&file, text).map(|()| file));
    copy.context("--payload: cannot write a temporary copy; check TMPDIR")
}

/// Keeps every output away from a file, or from the one behind standard input.
pub fn protect(path: &Path) {
    trial_user_files::input::protect(if path == Path::new(STDIN) { Path::new("/dev/stdin") } else { path });
}
