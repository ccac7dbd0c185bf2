//! Gathers the suspects of one harm from the modules that propose them.
//!
//! A kind of cause that fits no row of [`rules`] is a function of a [`Case`], with a line in [`SOURCES`].

use trial_run_record::{Chain, FaultWeight, RunRecord};
use trial_scenarios::Scenario;
use trial_sorted::Sort;

use super::harm::Harm;
use super::suspect::{Standing, Suspect, keep_usable};
use super::{
    addresses, application, clients, events, lag, machine, overload, placement, queries, remedies, rollout,
    rules, services, settings, space, tables, unfinished,
};

/// A harm, with all that is known of its run.
#[derive(Clone, Copy)]
pub(super) struct Case<'a> {
    pub(super) scenario: &'a Scenario,
    /// The scenario of each cluster.
    pub(super) clusters: &'a [Scenario],
    /// That of the cluster in which the harm came about.
    pub(super) cluster: &'a Scenario,
    pub(super) record: &'a RunRecord,
    pub(super) chain: &'a Chain,
    pub(super) harm: &'a Harm<'a>,
}

type Source = fn(&Case<'_>) -> Vec<Suspect>;

/// Suspects with the same standing are tested and told in this order.
const SOURCES: &[Source] = &[
    |case| rollout::suspects(case.scenario, case.record, case.harm),
    of_services,
    |case| addresses::suspects(case.cluster, case.record),
    |case| placement::suspects(case.cluster, case.record),
    |case| unfinished::suspects(case.cluster),
    rules::before_settings,
    of_settings,
    tables::few_replicas,
    |case| Vec::from_iter(tables::size_limits(case.clusters, case.chain)),
    |case| clients::suspects(case.cluster, case.chain, case.harm),
    |case| queries::suspects(case.scenario),
    |case| queries::late_tables(case.cluster, case.record, case.chain),
    overload::of_load,
    overload::of_limits,
    rules::of_machines,
    machine::suspects,
    |case| remedies::of_kafka(case.record, case.chain),
    rules::suspects,
    remedies::suspects,
];

/// Lists the suspects that the scenario can do without, the likeliest first.
pub(super) fn suspects(
    scenario: &Scenario,
    record: &RunRecord,
    faults: &[FaultWeight],
    chain: &Chain,
    harm: &Harm<'_>,
) -> Vec<Suspect> {
    let mut suspects = events::suspects(scenario, record, faults, chain);
    if super::damaged_file(chain).is_some() {
        // A setting can only move the data out of the way of this one fault.
        keep_usable(scenario, &mut suspects);
        return suspects;
    }

    let clusters = &scenario.split();
    let cluster = &clusters[scenario.cluster_index(chain.cluster.as_deref()).unwrap_or(0)];
    let case = Case { scenario, clusters, cluster, record, chain, harm };
    suspects.extend(SOURCES.iter().flat_map(|source| source(&case)));

    lag::revise(&mut suspects, cluster, chain, harm.lag(record));
    application::revise(&mut suspects, cluster, record);
    events::prefer_acl_steps(&mut suspects, cluster);
    suspects.extend(space::suspects(cluster, record, harm));

    // Of two suspects with the same change, the one with the better standing stays.
    suspects.stable_sort_by_key(|suspect| suspect.standing);
    keep_usable(scenario, &mut suspects);
    suspects
}

impl Case<'_> {
    pub(super) fn blames(&self, suspect: &str) -> bool {
        super::blame_of(self.chain, suspect).is_some()
    }

    pub(super) fn has_decided(&self, setting: &str) -> bool {
        self.chain.decided.iter().any(|decided| decided.name == setting)
    }

    /// Returns the standing of a machine's costs. They never explain a loss.
    pub(super) fn standing_of_machine(&self) -> Option<Standing> {
        if self.harm.is_loss() {
            return None;
        }
        Some(if self.blames(super::BUSY_MACHINE) { Standing::Linked } else { Standing::Present })
    }
}

fn of_services(case: &Case<'_>) -> Vec<Suspect> {
    [services::suspects(case.scenario, case.chain), services::weaknesses(case.record, case.chain)].concat()
}

fn of_settings(case: &Case<'_>) -> Vec<Suspect> {
    let offered = of_services(case);
    let mut settings = settings::suspects(case.cluster, case.chain, case.harm);

    // A service knows better which values of its own settings to try.
    settings.retain(|setting| !offered.iter().any(|own| own.is_same(setting)));
    // A longer session leaves a dead instance's work undone, which hides a service's harm without curing it.
    settings.retain(|setting| offered.is_empty() || setting.key() != "session.timeout.ms");
    settings.retain(|setting| !rollout::is_of_single_nodes(case.cluster, setting));
    settings
}
