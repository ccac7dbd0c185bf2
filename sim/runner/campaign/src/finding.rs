//! The cause and the fix of a failure, as the lines that `shrink` and `campaign` print.

use serde::{Deserialize, Serialize};
use trial_reports::{Explanation, SettingEdit};
use trial_runner::proof::options_of;

use crate::command::shell_words;

/// The sentences on one failure.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Finding {
    /// Its proved causes or else a guess, then what happened.
    pub why: Vec<String>,
    /// The evidence for the causes.
    pub proof: Vec<String>,
    /// The fixes, each followed by its command.
    #[serde(rename = "cures")]
    pub fixes: Vec<String>,
    /// What went wrong in this run, in a sentence.
    pub happened: String,
    /// Its causes alone.
    pub cause: String,
    /// The best fix, with its result and its cost.
    pub fix: Option<String>,
    /// The command that tries it.
    pub fix_command: Option<String>,
    /// Its changes, as `--set` takes them.
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<String>"))]
    pub fix_settings: Vec<SettingEdit>,
}

impl Finding {
    /// Words the first chain of `why`. `repeat` is the command of its run.
    pub(crate) fn new(mut why: Explanation, repeat: &str) -> Finding {
        for fix in why.fixes.iter_mut().flatten() {
            let options = options_of(&fix.edit).into_iter();
            let flags =
                Vec::from_iter(options.flat_map(|(option, value)| [option.flag.into(), value.into()]));
            fix.command = Some(format!("{repeat}{}", shell_words(&flags)));
        }

        let Some(chain) = why.chains.first() else { return Finding::default() };
        let steps = chain.steps.iter().map(|step| &step.what);
        Finding {
            why: [&chain.headline].into_iter().chain(steps).cloned().collect(),
            proof: chain.proof_lines(),
            fixes: why.fix_lines(),
            happened: if chain.harm.is_empty() { String::new() } else { format!("{}.", chain.harm) },
            cause: chain.cause.clone(),
            fix: why.best_fix_in_words(),
            fix_command: why.best_fix().and_then(|fix| fix.command.clone()),
            fix_settings: why.best_fix().map(|fix| fix.edit.set.clone()).unwrap_or_default(),
        }
    }

    /// Returns the causes in a few sentences, if they are known.
    pub fn cause(&self) -> Option<&str> {
        if self.cause.is_empty() { self.why.first().map(String::as_str) } else { Some(&self.cause) }
    }

    /// Returns the best fix and its command, if one was sought.
    pub fn fix(&self) -> Option<(&str, Option<&str>)> {
        Some((self.fix.as_deref()?, self.fix_command.as_deref()))
    }
}
