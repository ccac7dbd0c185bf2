//! The files of a campaign, which may lie among the user's.
//!
//! People edit plans and small cases to try a fix. That must cost neither their edit nor a night's campaign, so a plan or
//! a case whose name is taken gets the next free one.

use std::path::{Path, PathBuf};

use trial_reports::MARKDOWN_FILE;
use trial_runner::spec::Build;
use trial_user_files::{OutputError, OutputFolder, named};

use super::journal::{JOURNAL, Journal, Reader};
use super::{BEFORE, CampaignSetup, EXAMPLE, JUNIT, PAGE, SETUP, SHRUNK, SUMMARY};
use crate::CampaignError;
use crate::error::at;
use crate::json::{get_json, put_json};
use crate::shrink::case_files;

const PLANS: &str = "plans/*";
const FAILURES: &str = "failures";

/// Chooses the names of plans and small cases.
pub(super) struct CampaignFolder {
    pub out: OutputFolder,
    /// The user's files among the plans.
    taken: Vec<String>,
}

impl CampaignFolder {
    pub fn open(path: &Path) -> Result<CampaignFolder, CampaignError> {
        let out = OutputFolder::at(path);
        let (_, taken) = out.list(&[PLANS])?;
        Ok(CampaignFolder { out, taken })
    }

    pub fn plan_name(&self, stem: &str) -> String {
        let mut names = numbered(stem).map(|stem| format!("plans/{stem}.toml"));
        names.find(|name| !self.taken.contains(name)).expect("the names have no end")
    }

    pub fn put_plan(&self, stem: &str, text: &str) -> Result<PathBuf, CampaignError> {
        Ok(self.out.put(&self.plan_name(stem), text.as_bytes())?)
    }

    pub fn of_failure(&self, name: &str) -> PathBuf {
        let files = [case_files(false), vec![SHRUNK, EXAMPLE]].concat();
        let is_taken = |path: &Path| {
            path.is_file()
                || matches!(
                    OutputFolder::at(path).check(&files),
                    Err(OutputError::Foreign(_) | OutputError::Input(_))
                )
        };
        let mut paths = numbered(name).map(|name| self.out.path().join(FAILURES).join(name));
        paths.find(|path| !is_taken(path)).expect("the names have no end")
    }
}

fn numbered(name: &str) -> impl Iterator<Item = String> {
    std::iter::once(name.to_owned()).chain((2_u64..).map(move |number| format!("{name}-v{number}")))
}

/// Checks that nothing is in a campaign's way. Returns true if `junit` names the folder's own JUnit file.
pub(super) fn check(folder: &Path, junit: Option<&Path>) -> Result<bool, CampaignError> {
    let out = OutputFolder::at(folder);
    let is_junit_named = junit.is_some_and(|file| named::is_same(file, &folder.join(JUNIT)));
    out.check(&[SETUP, JOURNAL, SUMMARY, MARKDOWN_FILE, PAGE])?;
    if !is_junit_named {
        out.check(&[JUNIT])?;
    }

    // The file may lie in a folder that is yet to be created.
    if let Some(file) = junit.filter(|file| file.exists() || folder.exists()) {
        named::check(file).map_err(at(file))?;
    }
    match junit.filter(|file| is_result(folder, file)) {
        Some(file) => Err(CampaignError::JunitOverResult(file.to_owned())),
        None => Ok(is_junit_named),
    }
}

/// Returns true if a campaign in `folder` may write something other than JUnit XML to `file`.
fn is_result(folder: &Path, file: &Path) -> bool {
    let is_among =
        |path: &Path, names: &[&str]| names.iter().any(|it| named::is_same(path, &folder.join(it)));
    let is_xml = file.extension().is_some_and(|it| it.eq_ignore_ascii_case("xml"));
    is_among(file, &[SETUP, JOURNAL, SUMMARY, MARKDOWN_FILE, PAGE])
        || (!is_xml && file.ancestors().any(|it| is_among(it, &["plans", FAILURES, BEFORE])))
}

/// Locks a folder for `setup`, and returns the build that began the campaign there.
pub(super) fn claim(
    folder: &Path,
    setup: &CampaignSetup,
    fresh: bool,
) -> Result<(Journal, Build), CampaignError> {
    let earlier: Option<CampaignSetup> = get_json(&folder.join(SETUP));
    let out = OutputFolder::at(folder);
    let mut journal = Journal::lock(folder)?;
    let has_runs = Reader::open(folder)?.read()?.is_some();
    if let Some(earlier) = earlier.filter(|_| !fresh) {
        // This comes first, because this build may take a later one's journal for an empty one.
        refuse_newer(folder, &earlier.build, &setup.build)?;
        if has_runs {
            return match earlier.cannot_continue(setup) {
                Some(difference) => Err(CampaignError::OtherCampaign(folder.to_owned(), difference)),
                None => Ok(out.reserve(SUMMARY).map(|_| (journal, earlier.build))?),
            };
        }
    }

    journal.truncate(0)?;
    remove_failures(&out)?;
    out.clear(&[SUMMARY, PAGE, MARKDOWN_FILE, JUNIT, PLANS])?;

    put_json(&out.reserve(SETUP)?, setup)?;
    out.reserve(SUMMARY)?;
    Ok((journal, setup.build.clone()))
}

pub(super) fn refuse_newer(folder: &Path, written_by: &Build, current: &Build) -> Result<(), CampaignError> {
    if written_by.is_newer_than(current) {
        return Err(CampaignError::NewerBuild(folder.to_owned(), written_by.clone()));
    }
    Ok(())
}

/// Removes the small cases of the earlier campaign. A copy under another name is the user's.
fn remove_failures(out: &OutputFolder) -> Result<(), CampaignError> {
    let json = |path: PathBuf| get_json::<serde_json::Value>(&path).unwrap_or_default();
    let summary = json(out.path().join(SUMMARY));
    let groups = Vec::from_iter(
        summary["groups"].as_array().into_iter().flatten().filter_map(|it| it["name"].as_str()),
    );

    for case in out.subfolders(&[&format!("{FAILURES}/*")]) {
        let is_where_written = json(case.path().join(SHRUNK))[0][2] == crate::command::path_word(case.path());
        if is_where_written || groups.iter().any(|name| case.path().ends_with(name)) {
            case.discard(&["*"])?;
            // This fails as long as it holds anything.
            std::fs::remove_dir(out.path().join(FAILURES)).ok();
        }
    }
    Ok(())
}
