//! Tells what a word of the command line names. Every command asks here, and none looks at the word itself.
//!
//! To add a kind, give it a line in [`Kind::of`]. The compiler then asks each command what to do with it.

use std::convert::Infallible;
use std::fmt;
use std::path::{MAIN_SEPARATOR, Path, PathBuf};
use std::str::FromStr;
use std::sync::OnceLock;

use anyhow::{Context, Result, anyhow, bail, ensure};
use trial_runner::spec::ScenarioSource;
use trial_scenarios::catalog;

use super::recipe::{self, RECORD};
use super::{Outline, files};

/// The endings of the files that describe a deployment.
const DEPLOYMENTS: [&str; 7] = ["properties", "yaml", "yml", "tf", "ini", "conf", "config"];

/// The keys at the top of a scenario in YAML, none of which a deployment has there.
const YAML_SCENARIO_KEYS: [&str; 4] = ["duration:", "fault:", "faults:", "nemesis:"];

/// A word that stands in the place of a scenario. It prints as it was typed.
#[derive(Clone, Debug)]
pub struct Named {
    word: String,
    kind: Kind,
    /// The text of a file, once a command has asked for it.
    text: OnceLock<String>,
}

/// The things that a word can name. The first that fits wins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A link to Trial's web page.
    Link,
    /// The report of a past run, in this folder. The word may also name its page or its record.
    Report(PathBuf),
    /// A scenario of the catalog. It wins over a file of exactly its name.
    BuiltIn,
    /// Any other folder, such as a Compose project.
    Folder,
    /// A session of `trial serve`, or a file that is named like one and is no scenario.
    Session,
    /// A file to import, such as `server.properties`.
    Deployment,
    /// Any other path, or `-` for standard input. It should have a scenario, and need not exist.
    File,
    /// A plain word that is none of these.
    Unknown,
}

impl Kind {
    fn of(word: &str) -> Kind {
        let path = Path::new(word);
        let ending = path.extension().unwrap_or_default();

        if trial_share_link::is_link(word) && !path.exists() {
            Kind::Link
        } else if let Some(folder) = report_folder(path) {
            Kind::Report(folder.to_owned())
        } else if built_in_text(word).is_some() {
            Kind::BuiltIn
        } else if path.is_dir() {
            Kind::Folder
        } else if trial_runner::session::is_at(path)
            || (ending == "trial" && !(path.is_file() && is_scenario(path)))
        {
            Kind::Session
        } else if DEPLOYMENTS.iter().any(|known| ending.eq_ignore_ascii_case(known)) && !is_scenario(path) {
            Kind::Deployment
        } else if looks_like_path(word) || path.is_file() {
            Kind::File
        } else {
            Kind::Unknown
        }
    }
}

impl Named {
    /// Finds out what `word` names. It reads no pipe, unless that is named like a file to import.
    pub fn new(word: &str) -> Named {
        Named { word: word.to_owned(), kind: Kind::of(word), text: OnceLock::new() }
    }

    /// Names a scenario that came from elsewhere, whatever this machine has under its name.
    pub fn of_source(source: &ScenarioSource) -> Named {
        let (word, kind, text) = match source.clone() {
            ScenarioSource::Catalog(name) => (name, Kind::BuiltIn, OnceLock::new()),
            ScenarioSource::File { path, text } | ScenarioSource::Stored { path, text, .. } => {
                files::hold(Path::new(&path), text.clone().into());
                (path, Kind::File, text.into())
            }
        };
        Named { word, kind, text }
    }

    /// Names the scenario that was imported from it.
    #[must_use]
    pub fn imported_as(&self, text: String) -> Named {
        Named { word: self.word.clone(), kind: Kind::File, text: text.into() }
    }

    /// Returns what it names.
    pub fn kind(&self) -> &Kind {
        &self.kind
    }

    /// Returns the word as it was typed.
    pub fn as_str(&self) -> &str {
        &self.word
    }

    /// Returns the word as a path.
    pub fn path(&self) -> &Path {
        Path::new(&self.word)
    }

    /// Returns true if [`Named::text`] comes from a path or from standard input.
    pub fn is_file(&self) -> bool {
        match self.kind {
            Kind::Link | Kind::Session | Kind::Deployment | Kind::File => true,
            Kind::Report(_) | Kind::Folder => looks_like_path(&self.word),
            Kind::BuiltIn | Kind::Unknown => false,
        }
    }

    /// Returns true for a scenario with an `[[app]]`, which are the settings of `trial test`. It may have errors.
    pub fn is_application(&self) -> bool {
        self.kind == Kind::File && self.text().is_ok_and(|text| Outline::of(&text).has_entries("app"))
    }

    /// Returns true if the catalog has a scenario of this name, even if a report has it too.
    pub fn is_built_in(&self) -> bool {
        built_in_text(&self.word).is_some()
    }

    /// Returns the name that messages give its scenario.
    pub fn file_name(&self) -> String {
        match self.word.as_str() {
            ScenarioSource::STDIN => "stdin".to_owned(),
            word if self.is_file() => word.to_owned(),
            word => format!("catalog/{word}.toml"),
        }
    }

    /// Returns the text of its scenario, as it is written.
    pub fn text(&self) -> Result<String> {
        if !self.is_file() {
            return built_in_text(&self.word).map(str::to_owned).ok_or_else(|| self.unknown());
        }
        if let Some(text) = self.text.get() {
            return Ok(text.clone());
        }

        let file = self.file_name();
        let text = files::any_text(self.path()).with_context(|| format!("{file}: cannot be read"))?;
        ensure!(
            !text.contains('\0'),
            "{file}: is not a text file, or has UTF-16 without a byte order mark; expected a scenario in TOML, saved as UTF-8"
        );
        ensure!(!text.trim().is_empty(), "{file}: is empty; `trial list leader-crash` prints an example");
        if let Some(advice) = self.advice_on_other_file().filter(|_| text.parse::<toml::Table>().is_err()) {
            bail!("{file}: is not a scenario in TOML; {advice}");
        }
        Ok(self.text.get_or_init(|| text).clone())
    }

    /// Returns the base name for its reports. A file gives its stem, since several may declare the same `scenario`.
    pub fn report_name(&self, scenario: &str) -> String {
        match self.path().file_stem().and_then(|stem| stem.to_str()) {
            Some(stem) if self.is_file() && self.word != ScenarioSource::STDIN => folder_name(stem),
            _ => folder_name(scenario),
        }
    }

    /// Says what to do with a file whose ending is that of something else.
    fn advice_on_other_file(&self) -> Option<&'static str> {
        Some(match self.path().extension()?.to_str()?.to_lowercase().as_str() {
            "py" | "js" | "ts" | "rb" | "go" | "java" | "sh" => {
                "to test a program, use: trial test --in TOPIC --out TOPIC -- COMMAND"
            }
            "csv" | "tsv" => "`trial size`, `trial bench` and `trial import` take a list of topics",
            "log" => {
                "`trial why` finds the causes of a log's errors, and `trial import` makes a scenario from logs"
            }
            "html" => "open a report in a browser",
            _ => return None,
        })
    }

    fn unknown(&self) -> anyhow::Error {
        let word = &self.word;
        let file = format!("{word}.toml");
        if !word.is_empty() && Path::new(&file).is_file() {
            return anyhow!("there is no built-in scenario {word:?}; did you mean the file {file}?");
        }
        match catalog::nearest(word) {
            Some(near) => {
                anyhow!(
                    "there is no scenario {word:?}; did you mean {near:?}? `trial list` shows all of them"
                )
            }
            None => anyhow!("there is no scenario {word:?}; pick one from `trial list` or pass a .toml file"),
        }
    }
}

impl FromStr for Named {
    type Err = Infallible;

    fn from_str(word: &str) -> Result<Named, Infallible> {
        Ok(Named::new(word))
    }
}

impl fmt::Display for Named {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.word)
    }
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

fn looks_like_path(word: &str) -> bool {
    word == ScenarioSource::STDIN || word.contains(['.', MAIN_SEPARATOR])
}

fn built_in_text(word: &str) -> Option<&'static str> {
    catalog::FILES.iter().find(|(name, _)| *name == word).map(|(_, text)| *text)
}

fn is_scenario(path: &Path) -> bool {
    let Ok(text) = files::any_text(path) else { return false };
    match text.parse::<toml::Table>() {
        Ok(file) => file.contains_key("duration"),
        // The reader of scenarios then asks for TOML.
        Err(_) => text.lines().any(|line| YAML_SCENARIO_KEYS.iter().any(|key| line.starts_with(key))),
    }
}

/// Returns the folder of a run's report, if `path` is one or names its page or record.
fn report_folder(path: &Path) -> Option<&Path> {
    let is_inside = ["report.html", RECORD, recipe::FILE].iter().any(|name| path.ends_with(name));
    Some(if is_inside { path.parent()? } else { path }).filter(|folder| folder.join(RECORD).is_file())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn each_word_has_one_kind() {
        let folder = tempfile::tempdir().unwrap();
        let inside = |name: &str| folder.path().join(name);
        fs::create_dir(inside("report")).unwrap();
        fs::create_dir(inside("project.yaml")).unwrap();
        for (name, text) in [
            ("report/record.json", "{}"),
            ("compose.YML", "services: {}"),
            ("scenario.yaml", "duration = '1s'"),
            ("scenario.trial", "duration = '1s'"),
            ("no-app.toml", "app = []"),
            ("app.toml", "[[Apps]]\ncommand = 'x'\nbroken"),
        ] {
            fs::write(inside(name), text).unwrap();
        }

        let report = Kind::Report(inside("report"));
        for (name, kind) in [
            ("report", report.clone()),
            ("report/report.html", report),
            ("project.yaml", Kind::Folder),
            ("missing.trial", Kind::Session),
            ("compose.YML", Kind::Deployment),
            ("missing.tf", Kind::Deployment),
            ("scenario.yaml", Kind::File),
            ("scenario.trial", Kind::File),
            ("no-app.toml", Kind::File),
            ("app.toml", Kind::File),
            ("missing", Kind::File),
        ] {
            let named = Named::new(inside(name).to_str().unwrap());
            assert_eq!((named.kind(), named.is_application()), (&kind, name == "app.toml"), "{name}");
        }
        for (word, kind) in [
            ("https://example.org/trial/#leader-crash/seed-1", Kind::Link),
            ("leader-crash", Kind::BuiltIn),
            ("-", Kind::File),
            ("leader-crush", Kind::Unknown),
        ] {
            assert_eq!(Named::new(word).kind(), &kind, "{word}");
        }
    }

    #[test]
    fn a_file_is_read_once() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, "name = 'a'\r\n").unwrap();
        let named = Named::new(file.path().to_str().unwrap());

        assert_eq!(named.text().unwrap(), "name = 'a'\n");
        drop(file);
        assert_eq!(named.text().unwrap(), "name = 'a'\n");
    }
}
