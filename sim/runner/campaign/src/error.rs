//! The reasons why a campaign or a shrink cannot go on.

use std::io;
use std::path::{Path, PathBuf};

/// A problem with the input or the machine. A failing run is not an error.
#[derive(Debug, thiserror::Error)]
pub enum CampaignError {
    /// The pool's deadline has passed.
    #[error("the time limit has passed")]
    OutOfTime,
    /// A file cannot be read or written.
    #[error("{0}: {1}")]
    File(PathBuf, io::Error),
    /// The running program's file is unknown.
    #[error("cannot locate the trial binary: {0}")]
    NoProgram(io::Error),
    /// A process cannot be started.
    #[error("cannot start a worker process: {0}; try fewer with --jobs")]
    Spawn(io::Error),
    /// The scenario is invalid.
    #[error(transparent)]
    Scenario(#[from] trial_scenarios::ScenarioError),
    /// The runner refused the input, with this message.
    #[error("{0}")]
    Refused(String),
    /// Real brokers gave no verdict.
    #[error("{0}")]
    Undecided(String),
    /// Another process has locked the folder.
    #[error("{0}: another campaign is running here; wait for it, or choose another folder with --report")]
    Busy(PathBuf),
    /// The JUnit file has the name of another result.
    #[error("--report and --junit would both write {0}; choose another file")]
    JunitOverResult(PathBuf),
    /// A result cannot be written.
    #[error(transparent)]
    Output(#[from] trial_user_files::OutputError),
    /// The folder holds a campaign that differs in the named way.
    #[error("{0} holds a campaign with {1}; start over with --fresh, or choose another folder with --report")]
    OtherCampaign(PathBuf, &'static str),
    /// A folder to merge holds no campaign.
    #[error("{0} holds no campaign; pass the folders that `trial campaign` wrote, each with its setup.json")]
    NoCampaign(PathBuf),
    /// The second folder to merge differs from the first in the named way.
    #[error("{1} ran with {2} than {0}; merge only the parts of one campaign")]
    Unrelated(PathBuf, PathBuf, &'static str),
    /// The folder has runs of a later version, which this one may not understand.
    #[error("{0} was written by a newer trial, {1}; upgrade, or use that version")]
    NewerBuild(PathBuf, trial_runner::spec::Build),
    /// Other builds, the first of which is named, have already run all the seeds.
    #[error(
        "{0} holds a campaign in which trial {1} ran all these seeds; start over with --fresh, add seeds, or read it with `trial campaign merge`"
    )]
    AnsweredByOtherBuild(PathBuf, trial_runner::spec::Build),
    /// The merge would overwrite a campaign.
    #[error("{0} holds a campaign of its own; merge into another folder with --report")]
    MergeOverCampaign(PathBuf),
    /// The folder holds results that a campaign on other machines would replace.
    #[error(
        "{0} already holds a campaign, which pods cannot continue; collect its Job with `trial campaign attach`, start over with --fresh, or choose another folder with --report"
    )]
    NotContinued(PathBuf),
    /// The folder holds runs that were received from elsewhere.
    #[error("{0} holds runs that did not come from this Job; choose another folder with --report")]
    OtherJob(PathBuf),
    /// The folder holds a whole result, which the runs of a Job would replace.
    #[error(
        "{0} already holds a campaign's results; read them with `trial campaign merge`, or choose another folder with --report"
    )]
    Collected(PathBuf),
    /// Data from another machine is not a parcel of runs.
    #[error("these are not the results of a campaign; for those of a benchmark, use `trial bench merge`")]
    NoParcel,
    /// The run to shrink passes.
    #[error(
        "the run passes with seed {0}, so there is nothing to shrink; `trial campaign` looks for one that fails"
    )]
    NothingToShrink(u64),
    /// The run to shrink fails only in other ways.
    #[error("the run has no violation {wanted:?}; choose from {}", .found.join(", "))]
    NoSuchViolation {
        /// The requested property or cause.
        wanted: String,
        /// The properties that the run violates.
        found: Vec<String>,
    },
}

/// Returns a function that attributes an I/O error to `path`.
pub(crate) fn at(path: &Path) -> impl Fn(io::Error) -> CampaignError {
    move |error| CampaignError::File(path.to_owned(), error)
}
