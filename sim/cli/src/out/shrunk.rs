//! Prints a shrunk case, for `shrink` and `campaign`.

use std::path::Path;

use trial_campaign::shrink::Saved;
use trial_text::format::counted;

use super::say;

/// Prints the reasons, the size and the command of a shrunk case.
pub fn print(saved: &Saved, folder: &Path) {
    for (index, sentence) in saved.why.iter().enumerate() {
        say!("  {:<14}{sentence}", if index == 0 { "why" } else { "" });
    }
    let limit = if saved.exhausted { "; a higher --shrink-runs may get further" } else { "" };
    say!("  shrunk from   {}", saved.before);
    say!("  to            {} (in {}{limit})", saved.after, counted(saved.runs.into(), "run"));
    say!("  folder        {}", folder.display());
    say!("  repeat        {}", saved.repeat);
    match &saved.repeat_without_session {
        Some(command) => say!("  or            {command}"),
        None if saved.before.inputs > 0 => {
            say!("                the scenario alone does not fail; it needs the recorded requests")
        }
        None => {}
    }
}
