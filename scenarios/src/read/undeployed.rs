//! Checks the rest of a file in which a service could not be deployed, such as a query whose SQL is wrong.
//!
//! The service's hosts, topics and groups are then unknown. A complaint about a name that may be one of them is left out.

use trial_sorted::SortedSet;

use super::tree::Node;
use crate::Scenario;
use crate::check::{Basis, CheckError, Mistake};
use crate::services::DeployError;

/// Returns the services' own errors, and those that cannot follow from them.
pub(super) fn check(clusters: &mut [Scenario], failed: Vec<DeployError>, root: &Node) -> Vec<CheckError> {
    let tables = failed.iter().filter_map(|it| root.child(it.table));
    let texts =
        tables.flat_map(Node::descendants).map(|node| node.text().unwrap_or_else(|| node.key.clone()));
    let mentioned = SortedSet::from_iter(texts.flat_map(|text| words(&text)));

    let mut errors = Vec::new();
    for scenario in clusters {
        if let Some(variant) = scenario.variants.all().into_iter().next() {
            scenario.variant = variant;
        }
        errors.extend(scenario.check_brokers());
        errors.extend(scenario.check_without_service(&failed));
    }

    errors.retain(|error| !may_follow(&error.mistake, &mentioned));
    errors.extend(failed.into_iter().map(|it| CheckError::from(it.problem)));
    errors
}

/// A service names its topics after words in its entries, and has no brokers.
fn may_follow(mistake: &Mistake, mentioned: &SortedSet<String>) -> bool {
    match mistake.basis {
        Some(Basis::Topics) => words(&mistake.needle).iter().any(|word| mentioned.contains(word)),
        Some(Basis::Clients) => !["broker-", "controller-"].iter().any(|it| mistake.needle.starts_with(it)),
        Some(Basis::Groups) => true,
        _ => false,
    }
}

fn words(text: &str) -> Vec<String> {
    text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
}
