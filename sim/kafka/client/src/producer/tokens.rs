//! Compact storage for record tokens, the caller-chosen ids returned in delivery reports.

/// The tokens of a batch's records, in order, stored as evenly spaced runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tokens {
    runs: Vec<TokenRun>,
    len: usize,
}

/// A run of evenly spaced tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TokenRun {
    /// The first token.
    pub first: u64,
    /// The difference between consecutive tokens.
    pub step: u64,
    /// The number of tokens, at least 1.
    pub count: u32,
}

impl Tokens {
    /// Returns the number of tokens.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns true if there are no tokens.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the underlying runs.
    pub fn runs(&self) -> &[TokenRun] {
        &self.runs
    }

    /// Iterates over the tokens.
    pub fn iter(&self) -> impl Iterator<Item = u64> + '_ {
        self.runs.iter().flat_map(|run| (0..u64::from(run.count)).map(|n| run.first + n * run.step))
    }

    /// Collects the tokens into a `Vec`.
    pub fn to_vec(&self) -> Vec<u64> {
        let mut all = Vec::with_capacity(self.len);
        all.extend(self.iter());
        all
    }

    /// Appends a token.
    pub fn push(&mut self, token: u64) {
        self.extend(TokenRun { first: token, step: 0, count: 1 });
    }

    /// Appends a run, merging it into the last one if possible.
    pub(super) fn extend(&mut self, run: TokenRun) {
        self.len += run.count as usize;
        if let Some(last) = self.runs.last_mut() {
            let alone = |run: &TokenRun| run.count == 1;
            let step = if !alone(last) {
                Some(last.step)
            } else if !alone(&run) {
                Some(run.step)
            } else {
                run.first.checked_sub(last.first)
            };
            let fits = |step: u64| {
                (alone(&run) || run.step == step) && run.first == last.first + u64::from(last.count) * step
            };
            if let Some(step) = step.filter(|step| fits(*step)) {
                last.step = step;
                last.count += run.count;
                return;
            }
        }
        self.runs.push(run);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn evenly_spaced_tokens_form_one_run() {
        let mut tokens = Tokens::default();
        [5, 8, 11, 14, 14, 14].into_iter().for_each(|token| tokens.push(token));
        tokens.extend(TokenRun { first: 14, step: 0, count: 3 });
        let runs = [TokenRun { first: 5, step: 3, count: 4 }, TokenRun { first: 14, step: 0, count: 5 }];
        assert_eq!((tokens.runs(), tokens.len()), (&runs[..], 9));
    }

    proptest! {
        #[test]
        fn runs_hold_the_tokens_that_were_added(
            runs in prop::collection::vec((0u64..10, 0u64..3, 1u32..4), 0..20),
        ) {
            let mut tokens = Tokens::default();
            let mut plain = Vec::new();
            for (first, step, count) in runs {
                tokens.extend(TokenRun { first, step, count });
                plain.extend((0..u64::from(count)).map(|n| first + n * step));
            }
            prop_assert_eq!(tokens.len(), plain.len());
            prop_assert_eq!(tokens.to_vec(), plain);
        }
    }
}
