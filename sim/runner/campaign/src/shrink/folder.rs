//! Writes a shrunk case to a folder: its scenario or session, its report and the command that repeats it.

use std::path::Path;

use serde::{Deserialize, Serialize};
use trial_reports::{Explanation, RunRecord};
use trial_runner::RunSpec;
use trial_runner::spec::{AlertSpec, ScenarioSource};
use trial_scenarios::secret::Mask;
use trial_user_files::OutputFolder;

use super::{Case, CaseSize, RECORD, SCENARIO, SESSION, Shrunk};
use crate::command::{absolute, real_words, repeat_command, run_command};
use crate::json::get_json;
use crate::{CampaignError, Finding, Job, Pool, RealJob, RunFailure};

/// The smallest scenario so far, while shrinking is under way.
const UNFINISHED: &str = "unfinished.toml";
const COMMAND: &str = "command.txt";
const SUMMARY: &str = "summary.txt";

/// Lists the files that the folder of a shrunk case gets.
pub fn case_files(is_session: bool) -> Vec<&'static str> {
    let own = [SCENARIO, COMMAND, SUMMARY, "recipe.json"].into_iter().chain(is_session.then_some(SESSION));
    own.chain(trial_reports::RUN_FILES).collect()
}

/// A shrunk case, with the failure that it keeps.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Saved {
    /// The failure that was kept.
    pub failure: RunFailure,
    /// Its causes and fixes, as far as they are known.
    #[serde(flatten, deserialize_with = "crate::migrate::finding")]
    pub finding: Finding,
    /// The size of the original.
    pub before: CaseSize,
    /// The size of the result.
    pub after: CaseSize,
    /// The number of candidates tried.
    pub runs: u32,
    /// True if shrinking stopped at `--shrink-runs`.
    pub exhausted: bool,
    /// True if a time limit ended the shrinking or the proof.
    #[serde(skip)]
    pub out_of_time: bool,
    /// True if it ran on real brokers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub real: bool,
    /// The scenario's text.
    pub scenario: String,
    /// The seed that the scenario needs.
    pub seed: u64,
    /// The command that repeats the failure.
    pub repeat: String,
    /// For a session: the command that repeats the failure with Trial's own clients, if they can.
    pub repeat_without_session: Option<String>,
}

impl Shrunk {
    /// Fills `folder`. The report comes from the very command that the user is given.
    ///
    /// # Errors
    /// [`CampaignError`] if a file cannot be written.
    pub fn save(mut self, pool: &mut Pool, folder: &Path) -> Result<Saved, CampaignError> {
        for case in self.stand_in.iter_mut().chain([&mut self.case]) {
            case.file.insert("about".to_owned(), format!("A shrunk failure ({}).", self.failure).into());
        }

        let readable = self.stand_in.as_ref().unwrap_or(&self.case);
        let scenario = readable.text();
        let seed = readable.seed;
        let out = OutputFolder::at(folder);
        let save = |heading: &str| {
            out.put(SCENARIO, format!("{heading}# Run with --seed {seed}\n{scenario}").as_bytes())
        };
        let file = save("")?;

        let mut spec = self.case.spec();
        if spec.session.is_some() {
            let session = out.reserve(SESSION)?;
            record_session(&self.case, pool, &session)?;
            out.seal(&[SESSION])?;
            spec.session = Some(session);
        } else {
            spec.source = ScenarioSource::File { path: file.display().to_string(), text: scenario.clone() };
        }

        let repeat =
            repeat_command(&spec, &Mask::default(), &absolute) + &real_words(self.case.real.as_ref());
        out.put(COMMAND, format!("{repeat}\n").as_bytes())?;
        let why = if self.failure.has_verdict() && !pool.is_overdue() {
            report(&spec, self.case.real.as_ref(), pool, folder)?
        } else {
            // The report of an earlier case must not pass for this one's.
            out.clear(&trial_reports::RUN_FILES)?;
            None
        };

        // The report has proved its first chain, which is nearly always the one that is wanted.
        let why =
            match why.filter(|why| why.chains.first().is_some_and(|it| self.failure.is_explained_by(it))) {
                Some(why) => Some(why),
                None => match self.case.prove(&self.failure, pool) {
                    Err(CampaignError::OutOfTime) => None,
                    why => why?,
                },
            };
        let finding = why.map(|why| Finding::new(why, &repeat)).unwrap_or_default();
        if let Some(cause) = finding.why.first().filter(|_| self.stand_in.is_none()) {
            save(&format!("# {cause}\n"))?;
        }
        out.clear(&[UNFINISHED])?;

        let out_of_time = self.is_hurried || pool.is_overdue();
        let Shrunk { failure, before, after, runs, exhausted, stand_in, .. } = self;
        let repeat_without_session = stand_in.map(|_| run_command(&file, seed, &AlertSpec::default()));
        Ok(Saved {
            real: self.case.real.is_some(),
            failure,
            out_of_time,
            finding,
            before,
            after,
            runs,
            exhausted,
            scenario,
            seed,
            repeat,
            repeat_without_session,
        })
    }
}

/// Saves a case that may still get smaller. A session's scenario would not fail on its own.
pub(super) fn save_unfinished(case: &Case, folder: &Path) {
    if case.session.is_none() {
        let text = format!("# Run or shrink with --seed {}\n{}", case.seed, case.text());
        // `Shrunk::save` reports a folder that cannot be written.
        OutputFolder::at(folder).put(UNFINISHED, text.as_bytes()).ok();
    }
}

fn record_session(case: &Case, pool: &mut Pool, file: &Path) -> Result<(), CampaignError> {
    let mut job = Job { explain: false, ..case.job() };
    job.excerpt.record_to = Some(file.to_owned());
    match pool.run(job)? {
        Err(crate::Breakdown::Refused(why) | crate::Breakdown::OutOfMemory(why)) => {
            Err(CampaignError::Refused(why))
        }
        _ => Ok(()),
    }
}

/// Writes the report and the terminal summary. Returns the report's explanation.
fn report(
    spec: &RunSpec,
    real: Option<&RealJob>,
    pool: &Pool,
    folder: &Path,
) -> Result<Option<Explanation>, CampaignError> {
    let mut command = pool.program();
    command.args(spec.arguments(&Mask::default(), &Path::to_owned));
    command.args(real.into_iter().flat_map(RealJob::words));
    command.arg(format!("--jobs={}", pool.size()));
    // Only a proof on the pool keeps to its deadline.
    command.args(pool.deadline.map(|_| "--no-reruns"));
    let output = command.arg("--report").arg(folder).output().map_err(CampaignError::Spawn)?;
    OutputFolder::at(folder).put(SUMMARY, &[output.stdout, output.stderr].concat())?;
    Ok(get_json::<RunRecord>(&folder.join(RECORD))
        .and_then(|record| record.why)
        .filter(|_| pool.deadline.is_none()))
}
