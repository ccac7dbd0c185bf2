//! Prints the chains of causes of a red run.

use trial_reports::{Explanation, RunRecord};

use super::say;

/// The most chains that a summary mentions after the first.
const OTHER_CHAINS_MAX: usize = 3;

/// Prints the first lines of a red run's summary.
pub fn print_chains(record: &RunRecord) {
    let Some(Explanation { chains, .. }) = &record.why else { return };
    let Some((first, others)) = chains.split_first() else { return };
    say!("  WHY           {}", first.headline);
    first.steps.iter().for_each(|step| say!("                - {}", step.what));
    others.iter().take(OTHER_CHAINS_MAX).for_each(|chain| say!("  ALSO          {}", chain.headline));
    say!("");
}
