//! `trial inspect`: shows a run's cluster at one instant.

use anyhow::{Context, Result};
use clap::Args;
use trial_explain::{Roster, Selection, Snapshot};
use trial_node::Time;

use crate::flags::PastRunArgs;
use crate::out::say;
use crate::past_run::PastRun;

/// `trial inspect`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial inspect --at 45s                           the run that wrote the newest report
  trial inspect leader-crash --seed 7 --at 25s     a scenario
  trial inspect session.trial --at 12s --json      a recorded session

The first look repeats the run and saves its recording in trial-report/.recordings. Later looks only read that.")]
pub struct InspectArgs {
    #[command(flatten)]
    pub source: PastRunArgs,
    /// The time since the start of the run, or `end`. Can be repeated.
    #[arg(long, value_name = "TIME", default_value = "end", allow_hyphen_values = true)]
    pub at: Vec<String>,
    /// Show only this partition or topic.
    #[arg(long, value_name = "NAME", visible_alias = "topic")]
    pub partition: Option<String>,
    /// Show every row, and internal topics.
    #[arg(long)]
    pub all: bool,
    /// Print one JSON object (schema trial.inspect/1) per time, with every row.
    #[arg(long)]
    pub json: bool,
}

/// Shows the cluster at the given times.
pub fn inspect(args: &InspectArgs) -> Result<bool> {
    let run = PastRun::find(&args.source)?;
    run.note_cluster(&args.source)?;
    for time in &args.at {
        let snapshot = run.read(&|archive| match view(args, archive.roster(), time) {
            Ok((at, selection)) => {
                let state = archive.state_at(at)?;
                Ok(Ok(Snapshot::new(archive.roster(), &state, at, &selection)))
            }
            Err(refusal) => Ok(Err(refusal)),
        })??;
        if args.json { say!("{}", snapshot.to_json()) } else { say!("{snapshot}") }
    }
    Ok(true)
}

fn view(args: &InspectArgs, roster: &Roster, time: &str) -> Result<(Time, Selection)> {
    let selection = match &args.partition {
        Some(name) => Selection::of(roster, name).context("--partition")?,
        None if args.all || args.json => Selection::all(roster),
        None => Selection::brief(roster),
    };
    Ok((roster.time(time).context("--at")?, selection))
}
