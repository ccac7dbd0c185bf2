//! Finds the cheapest change with which a given cluster meets the goal in every state.
//!
//! It tries up to four changes.

use trial_size_report::Fix;
use trial_sorted::Sort;

use crate::arithmetic::bounds::Bound;
use crate::arithmetic::candidate::Candidate;
use crate::choice::market::cost;
use crate::error::Result;
use crate::question::SizeQuestion;
use crate::runs::exam::Rigor;
use crate::runs::lab::Lab;
use crate::runs::search::Quest;
use crate::runs::{exam, search};
use crate::studies::limits::in_words;
use crate::studies::{purchase, resize};

/// The most changes that are run.
const TRIES_MAX: usize = 4;

/// A change, with the cluster that it leads to.
pub(crate) struct Change {
    pub words: String,
    pub cluster: Candidate,
}

/// Tries the `remedies` of its limits, more of the same machines and other machines, the cheapest first.
pub(crate) fn cheapest(lab: &Lab<'_>, given: &Candidate, remedies: Vec<Change>) -> Result<Option<Fix>> {
    let question = &lab.question;
    let mut options = Vec::from_iter(remedies.into_iter().map(|change| (change, question.clone())));

    let [same_type, any_type] = resize::searches(question, given, question.goal.headroom);
    let is_own = purchase::is_own_hardware(question, given);
    for other in [Some(same_type), (!is_own).then_some(any_type)].into_iter().flatten() {
        let found = search::aside(&lab.about(other.clone()), Quest::SURE, false)?;
        let found =
            found.filter(|cluster| cluster.hardware != given.hardware || cluster.brokers != given.brokers);
        options
            .extend(found.map(|cluster| (Change { words: with_threads(given, &cluster), cluster }, other)));
    }

    options.retain(|(change, question)| has_room(question, &change.cluster));
    options.stable_sort_by(|(a, of_a), (b, of_b)| cost(of_a, &a.cluster).total_cmp(&cost(of_b, &b.cluster)));
    for (Change { words, cluster }, question) in options.into_iter().take(TRIES_MAX) {
        let lab = lab.about(question);
        if exam::take(&lab, &cluster, Rigor::Brief)?.miss.is_none() {
            let question = &lab.question;
            let run = lab.run(&cluster.at(question.goal.survive, question.demand.rate))?.run;
            return Ok(Some(Fix { change: words, cluster: cluster.describe(question), run }));
        }
    }
    Ok(None)
}

/// Runs do not show disk space or the number of replicas.
fn has_room(question: &SizeQuestion, cluster: &Candidate) -> bool {
    let has_space =
        cluster.space_capacity(question).is_none() || !Bound::DiskSpace.is_broken(question, cluster);
    has_space && ![Bound::Replicas, Bound::Order].iter().any(|bound| bound.is_broken(question, cluster))
}

/// Names a cluster, and the threads that a search has added.
fn with_threads(given: &Candidate, cluster: &Candidate) -> String {
    let before = &given.tuning.configs.broker;
    let added =
        cluster.tuning.configs.broker.iter().filter(|(name, value)| before.get(*name) != Some(*value));
    added.fold(in_words(cluster), |words, (name, value)| format!("{words} and {name}={value}"))
}
