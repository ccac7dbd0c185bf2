//! Puts proofs and fixes into lines, so that the terminal, the page and a campaign say the same.

use trial_text::format::{counted, listed};

use crate::{Chain, CutShort, Explanation, Fix, Proof, ProofEffort};

impl Chain {
    /// Returns the causes alone, or the headline of a chain that reports a fact and seeks no cause.
    pub fn cause_in_words(&self) -> &str {
        if self.cause.is_empty() { &self.headline } else { &self.cause }
    }

    /// Puts the error behind the harm, if there is one, before the sentences on its `causes`.
    pub fn with_error(&self, causes: &str) -> String {
        self.error.as_ref().map_or(causes.to_owned(), |error| format!("{error} {causes}"))
    }

    /// Lists the evidence for each cause, then the guesses, then the suspects that were ruled out.
    pub fn proof_lines(&self) -> Vec<String> {
        let Some(proof) = &self.proof else { return Vec::new() };
        let mut lines = Vec::from_iter(proof.causes.iter().map(|cause| cause.evidence.clone()));
        // Causes that are each enough share their sentence.
        lines.dedup();

        lines.extend(proof.guesses.iter().cloned());
        lines.extend(proof.ruled_out_in_words());
        if !lines.is_empty() && !proof.left_out.is_empty() {
            let later = listed(&proof.left_out, 3);
            lines.push(format!("These runs also left out {later}, which came too late to be a cause."));
        }
        lines
    }
}

impl Proof {
    fn ruled_out_in_words(&self) -> Option<String> {
        (!self.ruled_out.is_empty())
            .then(|| format!("Changing these did not help: {}.", self.ruled_out.join("; ")))
    }
}

impl Explanation {
    /// Returns the sentence that comes before the fixes if none of them is safe, or in their place.
    pub fn no_safe_fix(&self) -> Option<&'static str> {
        match self.fixes.as_deref()? {
            // A proof may name a change that ends the failure, such as skipping every record, and yet is no fix.
            [] => Some("No change that was tried prevents it reliably and without other damage."),
            [first, ..] if first.trades_safety => Some("No safe change that was tried prevents it."),
            _ => None,
        }
    }

    /// Returns the best fix, if any worked.
    pub fn best_fix(&self) -> Option<&Fix> {
        self.fixes.as_ref()?.first()
    }

    /// Describes the best fix, or says that none worked. Returns `None` if none was sought.
    pub fn best_fix_in_words(&self) -> Option<String> {
        let best = self.best_fix().map(|fix| fix.what.as_str());
        let mut sentences = Vec::from_iter(self.no_safe_fix().into_iter().chain(best).map(str::to_owned));
        if self.fixes.as_ref().is_some_and(Vec::is_empty) {
            let proof = self.chains.first().and_then(|chain| chain.proof.as_ref());
            sentences.extend(proof.and_then(Proof::ruled_out_in_words));
            sentences.push("To test an idea of your own, repeat the run with --set KEY=VALUE.".to_owned());
        }
        (!sentences.is_empty()).then(|| sentences.join(" "))
    }

    /// Lists the fixes, each with its command below it.
    pub fn fix_lines(&self) -> Vec<String> {
        let mut lines = Vec::from_iter(self.no_safe_fix().map(str::to_owned));
        for (Fix { what, command, trades_safety, .. }, number) in self.fixes.iter().flatten().zip(1..) {
            // A trade is no recommendation, so it gets no rank.
            lines.push(if *trades_safety { format!("!  {what}") } else { format!("{number}. {what}") });
            lines.extend(command.iter().map(|command| format!("   {command}")));
        }
        lines
    }
}

impl ProofEffort {
    /// Says how often the run was repeated, and how to get more if that was not enough.
    pub fn in_words(&self) -> String {
        let repeated = format!("The run was repeated {}", counted(self.reruns.into(), "time"));
        match self.cut_short {
            None => format!("{repeated}, of at most {}.", self.reruns_max),
            Some(CutShort::Limit) => {
                format!(
                    "{repeated}; the limit of {} left some things untried. Raise it with --reruns.",
                    self.reruns_max
                )
            }
            Some(CutShort::Interrupted) => format!("{repeated} before Ctrl-C; `trial why` tries the rest."),
            Some(CutShort::TooLarge) => {
                "The run is too large to repeat automatically; `trial why` proves causes and tries fixes."
                    .to_owned()
            }
            Some(CutShort::NotRepeatable) => {
                "Nothing could be proved: with its faults written out, the run does not go wrong in this way."
                    .to_owned()
            }
        }
    }
}
