//! Finds the run that the command line names, and its saved recording.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, Result, bail};
use trial_explain::{Archive, Recording};
use trial_reports::RunRecord;
use trial_runner::Detail;
use trial_scenarios::Variant;

use super::args::Source;
use super::recipe::{self, Recipe};
use crate::input;
use crate::out::complain;

const REPORTS: &str = "trial-report";
const RECORDINGS: &str = "trial-report/.recordings";
/// The number of recordings that are kept.
const RECORDINGS_MAX: usize = 8;

/// A run to look into.
pub struct Subject {
    /// The run's inputs.
    pub recipe: Recipe,
    /// The record that the repeated run should match.
    original: Option<PathBuf>,
}

impl Subject {
    /// Resolves the flags that name a run.
    pub fn find(source: &Source) -> Result<Subject> {
        let named = source.run.clone().map_or_else(newest_report, Ok)?;
        let (path, folder) = (Path::new(&named), report_folder(Path::new(&named)));
        let mut recipe = match folder {
            Some(folder) => of_report(folder)?,
            None if is_session(path) => Recipe::of_session(path, &crate::worker::open_session(path)?.1)?,
            None => Recipe::new(&input::scenario(&named)?, 1),
        };
        let (seed, variant) = (source.seed.unwrap_or(recipe.seed), crate::run::wanted(source.variant));
        let is_adjusted = source.nemesis || !source.mend.is_empty() || variant != Variant::default();
        if is_adjusted {
            let scenario = recipe.scenario()?;
            let before = scenario.variant();
            let mut scenario = scenario.choose(Variant {
                group_protocol: variant.group_protocol.or(before.group_protocol),
                transaction_version: variant.transaction_version.or(before.transaction_version),
            })?;
            for name in &source.mend {
                scenario.cluster.mend.extend(trial_scenarios::kafka_faults(name).context("--mend")?);
            }
            recipe = recipe.with(&if source.nemesis { scenario.under_nemesis() } else { scenario });
        }
        let is_same = !is_adjusted && seed == recipe.seed && source.changes.is_empty();
        recipe.seed = seed;
        let original = folder.filter(|_| is_same).map(|folder| folder.join("record.json"));
        Ok(Subject { recipe: recipe.changed(&source.changes)?, original })
    }

    /// Returns the whole recording.
    pub fn load(&self) -> Result<(Recording, RunRecord)> {
        self.read(&Archive::load)
    }

    /// Reads from the saved recording. If there is none, or it is damaged, the run is recorded first.
    pub fn read<T>(&self, read: &dyn Fn(&mut Archive<File>) -> io::Result<T>) -> Result<T> {
        let path = self.archive_path()?;
        let mut read = |mut archive: Archive<File>| Ok((read(&mut archive)?, archive));
        let (value, archive) = match File::open(&path).and_then(Archive::open).and_then(&mut read) {
            Ok(found) => found,
            Err(_) => read(self.record(&path)?).context("cannot read the recording")?,
        };
        if let Some(record) = &self.original
            && fs::read_to_string(record).is_ok_and(|text| !text.contains(archive.trace_hash()))
        {
            complain!(
                "note: {}: repeating the run gives another trace hash; has Trial or an input changed?",
                record.display()
            );
        }
        Ok(value)
    }

    fn record(&self, path: &Path) -> Result<Archive<File>> {
        let finished = self.recipe.run(Detail::Full)?;
        let recording = finished.recording.expect("a whole run with all detail has a recording");
        let write = |file| Archive::create(file, &recording, &finished.record);
        let save = || {
            fs::create_dir_all(RECORDINGS)?;
            for old in newest_first(RECORDINGS, "").iter().skip(RECORDINGS_MAX - 1) {
                // Another process may have removed it already.
                fs::remove_file(old).ok();
            }
            let (file, temporary) = tempfile::NamedTempFile::new_in(RECORDINGS)?.into_parts();
            let archive = write(file)?;
            temporary.persist(path)?;
            Ok(archive)
        };
        save().or_else(|error: io::Error| {
            complain!("note: {RECORDINGS}: {error}; the next look will repeat the run again");
            tempfile::tempfile().and_then(write).context("cannot write the recording")
        })
    }

    /// Names the recording after all that determines it: the recipe, its files and this binary.
    fn archive_path(&self) -> Result<PathBuf> {
        let mut hasher = DefaultHasher::new();
        (serde_json::to_string(&self.recipe)?, env!("TRIAL_COMMIT")).hash(&mut hasher);
        for file in
            [&self.recipe.session, &self.recipe.corpus, &std::env::current_exe().ok()].into_iter().flatten()
        {
            (fs::metadata(file).map(|it| it.len()).ok(), modified(file)).hash(&mut hasher);
        }
        Ok(Path::new(RECORDINGS).join(format!("{:016x}", hasher.finish())))
    }
}

/// Returns the folder of a run's report, if `path` is one or names its page or record.
pub fn report_folder(path: &Path) -> Option<&Path> {
    let is_inside = ["report.html", "record.json", recipe::FILE].iter().any(|name| path.ends_with(name));
    Some(if is_inside { path.parent()? } else { path }).filter(|folder| folder.join("record.json").is_file())
}

/// Returns true if the file is, or is named like, a recorded session.
pub fn is_session(path: &Path) -> bool {
    path.extension().is_some_and(|it| it == "trial")
        || (path.is_file() && crate::worker::open_session(path).is_ok())
}

fn of_report(folder: &Path) -> Result<Recipe> {
    let read = |name| fs::read_to_string(folder.join(name));
    let damaged = |name| format!("{}: cannot be read; run the scenario again", folder.join(name).display());
    if let Ok(text) = read(recipe::FILE) {
        return serde_json::from_str(&text).with_context(|| damaged(recipe::FILE));
    }
    let record: RunRecord =
        serde_json::from_str(&read("record.json")?).with_context(|| damaged("record.json"))?;
    let folder = folder.display();
    match read("scenario.toml") {
        _ if record.in_real_time() => {
            bail!("{folder}: a run in real time cannot be repeated; pass its scenario instead")
        }
        _ if record.outside.is_some() => {
            bail!("{folder}: this needs the clients' input; pass a session from `trial serve --record`")
        }
        Ok(scenario) => Ok(Recipe::of_record(&record, scenario)),
        Err(_) => {
            bail!("{folder}: the report lacks its scenario; pass the scenario with --seed {}", record.seed)
        }
    }
}

fn newest_report() -> Result<String> {
    let newest = newest_first(REPORTS, "record.json").into_iter().next();
    let newest = newest.with_context(|| {
        format!("there is no report in {REPORTS}; name a scenario, a report folder or a session")
    })?;
    complain!("note: using {}", newest.display());
    Ok(newest.display().to_string())
}

/// Lists a folder's entries by the age of the file `inside` each, or by their own age if that is empty.
fn newest_first(folder: &str, inside: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let age = |path: &Path| if inside.is_empty() { modified(path) } else { modified(&path.join(inside)) };
    let mut dated: Vec<_> = entries.filter_map(|path| Some((age(&path)?, path))).collect();
    dated.sort();
    dated.into_iter().rev().map(|(_, path)| path).collect()
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).and_then(|it| it.modified()).ok()
}
