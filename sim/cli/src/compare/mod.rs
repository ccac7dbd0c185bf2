//! `trial compare`: compares benchmark reports and checks `--fail-if` conditions.

use anyhow::{Context, Result, bail, ensure};
use serde::Serialize;
use trial_explain::Parting;
use trial_reports::{Checked, Comparison, Side, check, compare_html, compare_text};

use crate::args::Compare;
use crate::explain::compare::{are_repeatable, needs_running, runs};
use crate::input;
use crate::out::{complain, say};

/// The `--json` output.
#[derive(Serialize)]
struct JsonOutput<'a> {
    #[serde(flatten)]
    comparison: &'a Comparison,
    failed: &'a [String],
    undecided: &'a [String],
    #[serde(skip_serializing_if = "Option::is_none")]
    parting: Option<Parting>,
}

/// Compares the reports. Returns true if no `--fail-if` condition is met.
pub fn compare(arguments: &Compare) -> Result<bool> {
    ensure!(
        arguments.reports.len() > 1 || !arguments.fail_if.is_empty() || needs_running(arguments),
        "nothing to compare; pass a second report, or a condition such as --fail-if 'p99 > 20ms'"
    );
    if let Some(file) = &arguments.html {
        input::writable("--html", file)?;
    }
    let (sides, parting) = sides(arguments)?;
    let comparison = match (trial_reports::compare(&sides), &parting) {
        // A session without workloads has no figures, but can still part from another.
        (Err(_), Some(parting)) if arguments.fail_if.is_empty() && arguments.html.is_none() => {
            let json = serde_json::json!({ "schema": "trial.compare/1", "parting": parting });
            say!("{}", if arguments.json { json.to_string() } else { parting.to_string() });
            return Ok(true);
        }
        (comparison, _) => comparison?,
    };
    let Checked { holds, undecided } = check(&sides, &arguments.fail_if)?;
    if let Some(file) = &arguments.html {
        input::write("--html", file, &compare_html(&comparison))?;
    }
    if arguments.json {
        let printed = JsonOutput { comparison: &comparison, failed: &holds, undecided: &undecided, parting };
        say!("{}", serde_json::to_string(&printed).context("cannot serialize the comparison")?);
    } else {
        say!("{}", compare_text(&comparison).trim_end());
        parting.iter().for_each(|parting| say!("\n{parting}"));
    }
    for line in &holds {
        complain!("failed: {line}");
    }
    match &undecided[..] {
        _ if !holds.is_empty() => Ok(false),
        [] => Ok(true),
        lines => bail!("--fail-if {}", lines.join("\n       --fail-if ")),
    }
}

/// Loads the figures to compare. For two runs, also finds where they part.
fn sides(arguments: &Compare) -> Result<(Vec<Side>, Option<Parting>)> {
    if needs_running(arguments) {
        return runs(arguments).map(|(sides, parting)| (sides, Some(parting)));
    }
    let side = |path: &std::path::PathBuf| {
        let records = trial_reports::read_bench(path)?;
        Ok(Side { name: path.display().to_string(), records })
    };
    let sides = arguments.reports.iter().map(side).collect::<Result<Vec<Side>>>()?;
    let repeated = are_repeatable(arguments).then(|| runs(arguments)).transpose();
    let repeated =
        repeated.inspect_err(|error| complain!("note: cannot show where the runs part: {error:#}"));
    Ok((sides, repeated.ok().flatten().map(|(_, parting)| parting)))
}
