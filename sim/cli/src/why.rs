//! `trial inspect`, `trial debug` and `trial why`, and the explanation in a red run's summary.

#[path = "flags/past_run.rs"]
pub mod args;
#[path = "compare/runs.rs"]
pub mod compare;
#[path = "input/recipe.rs"]
pub mod recipe;
#[path = "input/past_run.rs"]
mod source;

use std::io::{BufRead, IsTerminal, Write};

use anyhow::{Context, Result};
use trial_explain::{Debugger, Question, Roster, Selection, Snapshot};
use trial_node::Time;
use trial_reports::RunRecord;
use trial_runner::Detail;

use crate::input;
use crate::out::{complain, say};
use recipe::Recipe;
use source::Subject;

/// Shows the cluster at the given times.
pub fn inspect(arguments: &args::Inspect) -> Result<bool> {
    let subject = Subject::find(&arguments.source)?;
    for time in &arguments.at {
        let snapshot = subject.read(&|archive| match view(arguments, archive.roster(), time) {
            Ok((at, selection)) => {
                let state = archive.state_at(at)?;
                Ok(Ok(Snapshot::new(archive.roster(), &state, at, &selection)))
            }
            Err(refusal) => Ok(Err(refusal)),
        })??;
        if arguments.json { say!("{}", snapshot.to_json()) } else { say!("{snapshot}") }
    }
    Ok(true)
}

fn view(arguments: &args::Inspect, roster: &Roster, time: &str) -> Result<(Time, Selection)> {
    let selection = match &arguments.partition {
        Some(name) => Selection::of(roster, name).context("--partition")?,
        None if arguments.all || arguments.json => Selection::all(roster),
        None => Selection::brief(roster),
    };
    Ok((roster.time(time).context("--at")?, selection))
}

/// Steps through a run with commands from standard input.
pub fn debug(arguments: &args::Debug) -> Result<bool> {
    let (recording, record) = Subject::find(&arguments.source)?.load()?;
    let mut debugger = Debugger::new(&recording, &record);
    arguments.at.as_ref().map(|at| debugger.goto(at)).transpose().context("--at")?;
    let (mut input, mut last) = (std::io::stdin().lock(), String::new());
    let is_typed = input.is_terminal();
    if is_typed {
        say!(
            "{}, seed {}, ends at {}. Type `help` for the commands.",
            record.scenario,
            record.seed,
            recording.roster.end
        );
    }
    loop {
        if is_typed {
            write!(std::io::stderr(), "{}> ", debugger.now())?;
        }
        let mut bytes = Vec::new();
        if input.read_until(b'\n', &mut bytes).context("standard input")? == 0 {
            return Ok(true);
        }
        // This leaves the ASCII of a script with a byte order mark, or in UTF-16.
        let line = String::from_utf8_lossy(&bytes).replace(['\u{feff}', '\u{fffd}', '\0'], "");
        if !(is_typed && line.trim().is_empty()) {
            last = line;
        }
        let commands = last.split('#').next().unwrap_or_default().split(';');
        for command in commands.map(str::trim).filter(|command| !command.is_empty()) {
            match debugger.execute(command) {
                Ok(Some(output)) => say!("{output}"),
                Ok(None) => return Ok(true),
                Err(error) if is_typed => complain!("error: {error}"),
                Err(error) => return Err(error.into()),
            }
        }
    }
}

/// Prints chains of causes, and which faults mattered.
pub fn why(arguments: &args::Why) -> Result<bool> {
    let subject = Subject::find(&arguments.source)?;
    let (recording, mut record) = subject.load()?;
    let question = question(arguments, &recording.roster)?;
    if let Some(question) = &question {
        record.why = Some(trial_explain::answer(&recording, &record, question)?);
    }
    record.why.iter().filter(|_| !arguments.json).for_each(|why| say!("{why}"));
    if question.is_none() && !arguments.no_reruns {
        weigh(&subject.recipe, &mut record)?;
    }
    let why = record.why.clone().unwrap_or_default();
    if arguments.json {
        say!("{}", serde_json::to_string(&why)?);
    } else if why.faults.iter().any(|fault| fault.without.is_some()) {
        say!("\nWhich faults mattered:\n{}", trial_reports::aligned(&why.fault_table()));
    }
    if let Some(folder) = &arguments.report {
        let links = why.chains.iter().flat_map(|chain| &chain.steps);
        record.frames = trial_explain::frames(&recording, links.map(|step| Time(step.at_ns)));
        input::report_folder(folder)?;
        crate::stale::remove_report(folder, "record.json");
        recipe::attach(Some(&subject.recipe), &mut record, Some(folder))?;
        trial_reports::write(&record, folder).context("--report")?;
    }
    Ok(true)
}

fn question(arguments: &args::Why, roster: &Roster) -> Result<Option<Question>> {
    let at = arguments.at.as_ref().map(|at| roster.time(at)).transpose().context("--at")?;
    let questions = [
        arguments.violation.clone().map(Question::Violation),
        arguments.record.clone().map(Question::Record),
        arguments.slow.clone().map(|partition| Question::Slow { partition, at }),
        arguments.outage.clone().map(|partition| Question::Outage { partition, at }),
    ];
    Ok(questions.into_iter().flatten().next())
}

fn weigh(recipe: &Recipe, record: &mut RunRecord) -> Result<()> {
    let scenario = recipe.scenario()?.pinned(record.drawn_scenario.as_deref());
    let rerun = |without: &[usize]| recipe.with(&scenario.without_faults(without)?).run(Detail::Off);
    trial_explain::weigh_faults(record, &|without| {
        rerun(without).map(|it| it.record).map_err(|it| format!("{it:#}"))
    });
    Ok(())
}
