//! Prints a shrunk case, for `shrink` and `campaign`.

use std::path::Path;

use trial_campaign::Finding;
use trial_campaign::shrink::Saved;
use trial_reports::Part;
use trial_reports::answer::{FIX, WHY};
use trial_reports::layout::{Length, Summary};
use trial_text::format::counted;

use crate::out::{length, say};

/// Prints the reasons, the size and the command of a shrunk case.
pub fn print(saved: &Saved, folder: &Path) {
    print_finding(&saved.finding);

    let limit = if saved.exhausted { "; a higher --shrink-runs may get further" } else { "" };
    say!("  shrunk from   {}", saved.before);
    say!("  to            {} (in {}{limit})", saved.after, counted(saved.runs.into(), "run"));
    if length() == Length::Full {
        say!("  folder        {}", folder.display());
    }
    say!("  repeat        {}", saved.repeat);
    match &saved.repeat_without_session {
        Some(command) => say!("  or            {command}"),
        None if saved.before.inputs > 0 => {
            say!("                the scenario alone does not fail; it needs the recorded requests")
        }
        None => {}
    }

    if saved.real {
        say!("  bug report    {}", folder.display());
    } else if saved.before.inputs == 0 {
        say!("  on real Kafka {}", super::repeat::confirm_command(folder));
    }
}

/// Prints the causes and the best fix of a failure. The steps, the evidence and the other fixes are details.
pub fn print_finding(finding: &Finding) {
    let mut out = Summary::default();
    if length() == Length::Brief {
        finding.answer().tell(&mut out, &[Part::Causes, Part::Fixes]);
        out.commands("try it", finding.fix().and_then(|(_, command)| command));
    } else {
        out.list(WHY, &finding.why);
        out.list("proof", &finding.proof);
        out.list(FIX, &finding.fixes);
    }
    print_all(&out);
}

/// Prints each line of a summary, and nothing if it is empty.
pub fn print_all(summary: &Summary) {
    summary.lines().iter().for_each(|line| say!("{line}"));
}

/// Prints sentences under one label, wrapped to the screen.
pub fn print_paragraph(label: &str, text: &str) {
    let mut out = Summary::default();
    out.paragraph(label, text);
    say!("{out}");
}

/// Prints lines under one label.
pub fn print_lines(label: &str, lines: &[String]) {
    let mut out = Summary::default();
    out.list(label, lines);
    print_all(&out);
}
