//! Tries with several faults.
//!
//! A *chain* is a list of *rounds*, and a round is a list of steps that strike together. The application must catch up
//! between two rounds. So one start serves many faults, and no later restart hides a stall. A chain's name says all that it
//! does, so that `--only` can repeat one that the search has made up.

mod backlog;
mod play;
mod repertoire;
mod risk;
mod search;
mod step;
#[cfg(test)]
mod tests;

use std::fmt;
use std::str::FromStr;

use trial_text::format::listed;

pub(crate) use self::play::play;
pub(crate) use self::repertoire::Repertoire;
pub(crate) use self::risk::Hazard;
pub(crate) use self::search::Search;
pub(crate) use self::step::{Role, Step, Verb};

/// The start of a chain's name.
pub(crate) const PREFIX: &str = "chain:";

/// The most steps that a sentence describes.
const TOLD_MAX: usize = 6;

/// See the [module](self). No round is empty.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Chain {
    pub rounds: Vec<Vec<Step>>,
    /// The name of one of the default tries.
    pub title: Option<String>,
    /// A description to use in place of the steps.
    pub about: Option<&'static str>,
}

impl Chain {
    pub fn new(mut rounds: Vec<Vec<Step>>) -> Chain {
        rounds.retain(|round| !round.is_empty());
        Chain { rounds, title: None, about: None }
    }

    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.rounds.iter().flatten()
    }

    pub fn has(&self, verb: Verb) -> bool {
        self.steps().any(|step| step.verb == verb)
    }

    pub fn only_step(&self) -> Option<&Step> {
        self.steps().next().filter(|_| self.steps().count() == 1)
    }

    /// Describes it in the past tense.
    pub fn words(&self, who: &str) -> String {
        let round =
            |steps: &Vec<Step>| listed(&Vec::from_iter(steps.iter().map(|it| it.words(who))), TOLD_MAX);
        match (self.about, self.steps().count()) {
            (Some(about), _) => about.to_owned(),
            (None, ..=TOLD_MAX) => Vec::from_iter(self.rounds.iter().map(round)).join(", and later "),
            (None, count) => format!("the {count} steps of a fault schedule ran"),
        }
    }

    /// Returns true if its words have the process that it hits as their subject.
    pub fn opens_with_process(&self) -> bool {
        let is_told_by_step = self.about.is_none() && self.steps().count() <= TOLD_MAX;
        is_told_by_step
            && self.steps().next().is_some_and(|step| step.verb == Verb::Cold || step.verb.hits_process())
    }

    /// Lists the chains of its first rounds, the shortest first. If threads stall in the first, each begins exactly as this one does.
    pub fn beginnings(&self) -> impl Iterator<Item = Chain> {
        (1..self.rounds.len()).map(|count| Chain::new(self.rounds[..count].to_vec()))
    }

    /// Lists the chains that may fail for the same reason with fewer steps, the boldest first.
    pub fn smaller(&self) -> Vec<Chain> {
        let count = self.steps().count();
        let without = |from: usize, size: usize| {
            let mut is_kept = (0..).map(|index| !(from..from + size).contains(&index));
            let mut rounds = self.rounds.clone();
            rounds.iter_mut().for_each(|round| round.retain(|_| is_kept.next() == Some(true)));
            Chain::new(rounds)
        };
        let sizes =
            std::iter::successors(Some(count.div_ceil(2)), |size| (*size > 1).then(|| size.div_ceil(2)));
        let cuts = sizes.flat_map(|size| (0..count).step_by(size).rev().map(move |from| without(from, size)));

        let mut all = Vec::new();
        for chain in self.rounds.iter().rev().map(|round| Chain::new(vec![round.clone()])).chain(cuts) {
            if (1..count).contains(&chain.steps().count()) && !all.contains(&chain) {
                all.push(chain);
            }
        }
        all
    }
}

impl fmt::Display for Chain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let round = |steps: &Vec<Step>| Vec::from_iter(steps.iter().map(Step::to_string)).join("+");
        match &self.title {
            Some(title) => f.write_str(title),
            None => write!(f, "{PREFIX}{}", Vec::from_iter(self.rounds.iter().map(round)).join("+then+")),
        }
    }
}

/// Reads what follows [`PREFIX`].
impl FromStr for Chain {
    type Err = String;

    fn from_str(text: &str) -> Result<Chain, String> {
        let words = Vec::from_iter(text.split('+').map(str::trim));
        let rounds = words.split(|word| word.eq_ignore_ascii_case("then"));
        let rounds = rounds.map(|round| round.iter().map(|word| word.parse()).collect());
        let chain = Chain::new(rounds.collect::<Result<_, _>>()?);

        match chain.steps().skip(1).any(|step| step.verb == Verb::Cold) {
            true => Err("cold must be the first step".to_owned()),
            false if chain.rounds.is_empty() => Err("a chain needs a step, as in chain:kill:5s".to_owned()),
            false => Ok(chain.clone()),
        }
    }
}
