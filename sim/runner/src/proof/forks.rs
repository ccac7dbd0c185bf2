//! Foresees which runs of a proof later ones will go on from. A wrong guess only costs time.

use std::collections::BTreeSet;

use trial_explain::Repetition;

use crate::Forks;

/// The seeds and settings that a proof has run so far.
#[derive(Default)]
pub struct ProofForks(BTreeSet<Repetition>);

impl ProofForks {
    /// Returns the points at which the next run should leave clones.
    pub fn next(&mut self, run: &Repetition) -> Forks {
        let mut setup = run.clone();
        setup.edit.without_faults.clear();
        if !self.0.insert(setup) {
            return Forks::None;
        }

        // An unchanged run is repeated without each suspected fault. A changed one comes back only as a cure, with
        // the late faults that the search for causes leaves out.
        match (run.changes_setup(), run.edit.without_faults.is_empty()) {
            (false, _) => Forks::Each,
            (true, false) => Forks::Last,
            (true, true) => Forks::None,
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_reports::RunEdit;

    use super::*;

    #[test]
    fn only_the_first_run_of_a_setup_leaves_clones() {
        let mut forks = ProofForks::default();
        for (seed, set, without, expected) in [
            (1, None, Some(7), Forks::Each),
            (1, None, Some(3), Forks::None),
            (2, None, Some(7), Forks::Each),
            (1, Some("network.jitter=1ms"), None, Forks::Each),
            (1, Some("acks=all"), Some(7), Forks::Last),
            (2, Some("acks=all"), None, Forks::None),
        ] {
            let mut edit = RunEdit::default();
            edit.set.extend(set.map(str::to_owned));
            edit.without_faults.extend(without);
            assert_eq!(forks.next(&Repetition { seed, edit }), expected, "{seed} {set:?} {without:?}");
        }
    }
}
