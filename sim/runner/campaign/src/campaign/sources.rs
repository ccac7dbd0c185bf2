//! Relates a campaign to the files that its scenario was imported from, so that it answers in their lines.

use std::fmt;

use serde::{Deserialize, Serialize};
use trial_reports::{JunitCase, Reservation, SettingEdit};

use super::words::{Total, of_passes, total};
use super::{Campaign, FailureGroup};
use crate::CampaignError;

/// The most clients, and the most duplicates, that an answer shows.
const LINES_MAX: usize = 8;

/// Leads from a scenario's settings to the files.
pub trait Origins: fmt::Debug + Send + Sync {
    /// Turns a fix that was tried on `scenario` into changes of the files.
    fn changes(&self, scenario: &str, fix: &[SettingEdit]) -> Vec<FileAdvice>;
    /// Says where the settings come from that are given as `name=value`.
    fn sources(&self, settings: &[String]) -> Vec<FileAdvice>;
}

/// A sentence on one setting in the imported files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct FileAdvice {
    /// The file; null if no file has the part that it is about.
    pub file: Option<String>,
    /// The line of the setting, or the line beside which it belongs.
    pub line: Option<usize>,
    /// The change to make, or the source of a value.
    pub text: String,
}

/// A mistake that fails the campaign without a run, such as one with which a part of the design cannot start.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Defect {
    /// The mistake, in a sentence.
    pub what: String,
    /// The changes that mend it.
    pub changes: Vec<FileAdvice>,
    /// True if the runs were made without this mistake, which would have hidden all others.
    #[serde(default)]
    pub comes_last: bool,
}

/// The facts about an import that its verdict rests on.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ImportFacts {
    /// All that Trial had to make up.
    pub assumed: Vec<String>,
    /// All that Trial skipped or guessed, and that could decide the guarantee.
    #[serde(default)]
    pub unknown: Vec<Reservation>,
    /// The profiles that were taken, and the others.
    pub profiles: Vec<String>,
    /// The mistakes that no run can show.
    pub defects: Vec<Defect>,
    /// A line for each client, with the sources of the settings that decide.
    #[serde(default)]
    pub sources: Vec<String>,
    /// The duplicates that the project's tests have shown, and that the guarantee allows.
    #[serde(default)]
    pub duplicates: Vec<String>,
    /// The command that tests the application's code; null without clients.
    #[serde(default)]
    pub code_test: Option<String>,
    /// Advice on what else to ask.
    pub hint: Option<String>,
}

impl fmt::Display for FileAdvice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((file, line)) = self.file.as_ref().zip(self.line) {
            write!(f, "{file}:{line}: ")?;
        }
        f.write_str(&self.text)
    }
}

impl FileAdvice {
    fn is_at_the_line_of(&self, other: &FileAdvice) -> bool {
        self.line.is_some() && (&self.file, self.line) == (&other.file, other.line)
    }
}

impl Defect {
    /// Joins the mistake and its changes.
    pub fn in_one_line(&self) -> String {
        Vec::from_iter([self.what.clone()].into_iter().chain(self.changes.iter().map(FileAdvice::to_string)))
            .join(" ")
    }
}

impl ImportFacts {
    pub(super) fn totals(&self, has_failed: bool) -> Vec<Total<'_>> {
        let mut totals = Vec::from_iter(self.profiles.iter().map(|it| total("profile", it.clone(), None)));
        totals.extend(few_lines(&self.duplicates).into_iter().map(|line| total("duplicate", line, None)));
        totals.extend(few_lines(&self.sources).into_iter().map(|line| of_passes("settings", line, None)));
        totals.extend((!self.assumed.is_empty()).then(|| total("assumed", self.assumed.join("; "), None)));
        totals.extend(self.hint.iter().filter(|_| has_failed).map(|it| total("hint", it.clone(), None)));
        if let Some(command) = self.code_test.as_ref().filter(|_| !has_failed) {
            totals.push(total(
                "your code",
                "is not covered by this; to test it, run".to_owned(),
                Some(command),
            ));
        }
        totals
    }
}

fn few_lines(all: &[String]) -> Vec<String> {
    let mut lines = all[..all.len().min(LINES_MAX)].to_vec();
    if all.len() > LINES_MAX {
        lines.push(format!("and {} more, which campaign.json lists", all.len() - LINES_MAX));
    }
    lines
}

impl FailureGroup {
    /// Lists the lines on the user's files, by their labels.
    pub fn in_files(&self) -> [(&'static str, Vec<String>); 2] {
        let lines = |all: &[FileAdvice]| all.iter().map(FileAdvice::to_string).collect();
        [("setting", lines(&self.settings_in_files)), ("change", lines(&self.changes))]
    }
}

impl Campaign {
    /// Gives each failure its lines in the imported files. Call it before [`Campaign::conclude`].
    ///
    /// # Errors
    /// If a JUnit file cannot be written.
    pub fn relate_to_files(
        &mut self,
        facts: ImportFacts,
        origins: &dyn Origins,
    ) -> Result<(), CampaignError> {
        for group in &mut self.summary.groups {
            let scenario = group.shrunk.as_ref().map_or(&self.setup.scenario, |saved| &saved.scenario);
            let fix = group.finding().0.map(|it| it.fix_settings.clone()).unwrap_or_default();
            group.changes = if fix.is_empty() { Vec::new() } else { origins.changes(scenario, &fix) };

            // A change names its setting already.
            let mut suspects = Vec::from_iter(group.settings.iter().cloned());
            let is_changed = |name: &str| fix.iter().any(|edit| edit.key.ends_with(name));
            suspects.retain(|it| group.changes.is_empty() || !it.split('=').next().is_some_and(is_changed));
            group.settings_in_files = origins.sources(&suspects);
            // New brokers bring changes that the fix does not name.
            let has_change =
                |it: &FileAdvice| group.changes.iter().any(|change| change.is_at_the_line_of(it));
            group.settings_in_files.retain(|it| !has_change(it));
        }

        // A merge has taken them from its parts.
        if self.summary.import.is_some() {
            return Ok(());
        }
        self.take_facts(facts)
    }

    /// Makes the facts a part of the verdict. Call it once the runs are finished.
    pub(super) fn take_facts(&mut self, facts: ImportFacts) -> Result<(), CampaignError> {
        for Defect { what, changes, .. } in &facts.defects {
            let lines =
                Vec::from_iter([what.clone()].into_iter().chain(changes.iter().map(FileAdvice::to_string)));
            let case = JunitCase::aborted(what.clone(), &self.summary.scenario, "", &lines.join("\n"));
            self.each_junit(&|file| file.amend(&case))?;
        }

        // The runs bring only the first of each kind.
        for unknown in &facts.unknown {
            if !self.summary.reservations.contains(unknown) {
                self.summary.reservations.push(unknown.clone());
            }
        }
        self.summary.import = Some(facts);
        Ok(())
    }
}
