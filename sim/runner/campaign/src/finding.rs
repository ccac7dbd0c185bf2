//! The cause and the cure of a failure, as the lines that `shrink` and `campaign` print.

use serde::{Deserialize, Serialize};
use trial_reports::Explanation;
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
    pub cures: Vec<String>,
    /// The lines of the best of those changes. The JSON form leaves them out.
    #[serde(skip)]
    pub best_cure: Vec<String>,
}

impl Finding {
    /// Words the first chain of `why`. `repeat` is the command of its run.
    pub(crate) fn new(mut why: Explanation, repeat: &str) -> Finding {
        for cure in why.cures.iter_mut().flatten() {
            let options = options_of(&cure.edit).into_iter();
            let flags =
                Vec::from_iter(options.flat_map(|(option, value)| [option.flag.into(), value.into()]));
            cure.command = Some(format!("{repeat}{}", shell_words(&flags)));
        }

        let Some(chain) = why.chains.first() else { return Finding::default() };
        let steps = chain.steps.iter().map(|step| &step.what);
        Finding {
            why: [&chain.headline].into_iter().chain(steps).cloned().collect(),
            proof: chain.proof_lines(),
            cures: why.cure_lines(),
            best_cure: trial_reports::best_fix_lines(&why),
        }
    }
}
