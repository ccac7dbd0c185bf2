//! `trial compare`: compares benchmark reports and checks `--fail-if` conditions.

use anyhow::{Context, Result, bail, ensure};
use serde::Serialize;
use trial_reports::{Checked, Comparison, Side, check, compare_html, compare_text};

use crate::args::Compare;
use crate::input;
use crate::out::{complain, say};

/// The `--json` output.
#[derive(Serialize)]
struct JsonOutput<'a> {
    #[serde(flatten)]
    comparison: &'a Comparison,
    failed: &'a [String],
    undecided: &'a [String],
}

/// Compares the reports. Returns true if no `--fail-if` condition is met.
pub fn compare(arguments: &Compare) -> Result<bool> {
    ensure!(
        arguments.reports.len() > 1 || !arguments.fail_if.is_empty(),
        "nothing to compare; pass a second report, or a condition such as --fail-if 'p99 > 20ms'"
    );
    if let Some(file) = &arguments.html {
        input::writable("--html", file)?;
    }
    let side = |path: &std::path::PathBuf| {
        let records = trial_reports::read_bench(path)?;
        Ok(Side { name: path.display().to_string(), records })
    };
    let sides = arguments.reports.iter().map(side).collect::<Result<Vec<Side>>>()?;
    let comparison = trial_reports::compare(&sides)?;
    let Checked { holds, undecided } = check(&sides, &arguments.fail_if)?;
    if let Some(file) = &arguments.html {
        input::write("--html", file, &compare_html(&comparison))?;
    }
    if arguments.json {
        let printed = JsonOutput { comparison: &comparison, failed: &holds, undecided: &undecided };
        say!("{}", serde_json::to_string(&printed).context("cannot serialize the comparison")?);
    } else {
        say!("{}", compare_text(&comparison).trim_end());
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
