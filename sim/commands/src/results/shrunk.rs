//! Prints a shrunk case, for `shrink` and `campaign`.

use std::path::Path;

use trial_campaign::Finding;
use trial_campaign::shrink::Saved;
use trial_reports::layout::Length;
use trial_text::format::counted;

use crate::out::{length, say};

/// Prints the reasons, the size and the command of a shrunk case.
pub fn print(saved: &Saved, folder: &Path) {
    print_causes(&saved.finding);
    print_cures(&saved.finding);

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
        say!("  confirm       {}", super::repeat::confirm_command(folder));
    }
}

/// Prints the causes of a failure. The steps and the evidence are details.
pub fn print_causes(finding: &Finding) {
    if length() == Length::Brief {
        return finding.why.iter().take(1).for_each(|headline| say!("  why           {headline}"));
    }
    print_lines("why", &finding.why);
    print_lines("proof", &finding.proof);
}

/// Prints the changes that prevent a failure.
pub fn print_cures(finding: &Finding) {
    // A finding that was read from JSON has only the whole list.
    let is_brief = length() == Length::Brief && !finding.best_cure.is_empty();
    print_lines("fix", if is_brief { &finding.best_cure } else { &finding.cures });
}

/// Prints lines under one label.
pub fn print_lines(label: &str, lines: &[String]) {
    for (index, line) in lines.iter().enumerate() {
        say!("  {:<14}{line}", if index == 0 { label } else { "" });
    }
}
