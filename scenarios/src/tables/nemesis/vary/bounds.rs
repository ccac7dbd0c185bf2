//! Keeps a scenario's lower bounds under random faults.
//!
//! A producer that is killed drops its buffer, and skips the records that fall due while it is down. So the bounds
//! only hold in runs that spare the producers. The other runs attack them, and go without the bounds.

use toml::{Table, Value};
use trial_node::Promise;
use trial_workloads::Workload;

use crate::Scenario;
use crate::write::{section, tables, tables_mut};

pub(super) const SPARE_PRODUCERS: &str = "spare_producers";

/// Picks the bounds on work done from `expect`, as far as a sound cluster meets them under any faults that heal.
pub(super) fn that_outlast_faults(scenario: &Scenario, expect: &Table) -> Table {
    let workloads =
        || scenario.each_cluster().flat_map(|it| &it.workloads).map(|workload| workload.get_ref());
    let is_sound = |workload: &Workload| match workload {
        Workload::Pipeline(pipeline) => pipeline.semantics != Promise::AtMostOnce,
        // These skip the transactions that fall due while one is stuck.
        other => !other.transacts(),
    };
    let mut bounds = Table::new();
    if workloads().all(is_sound) {
        bounds.extend(expect.get("acked_min").map(|min| ("acked_min".to_owned(), min.clone())));
    }

    let mut pipelines = Vec::new();
    for expected in tables(expect, "pipelines").filter(|expected| expected.contains_key("outputs_min")) {
        let group = expected.get("group").and_then(Value::as_str);
        let matters =
            |workload: &&Workload| !matches!(workload, Workload::Pipeline(it) if Some(&*it.group) != group);
        if workloads().filter(matters).all(is_sound) {
            let mut kept = expected.clone();
            kept.retain(|key, _| key == "group" || key == "outputs_min");
            pipelines.push(kept);
        }
    }
    bounds.extend((!pipelines.is_empty()).then(|| ("pipelines".to_owned(), pipelines.into())));
    bounds
}

pub(super) fn drop_and_attack_producers(file: &mut Table) {
    section(file, "nemesis").remove(SPARE_PRODUCERS);

    let expect = section(file, "expect");
    expect.remove("acked_min");
    for pipeline in tables_mut(expect, "pipelines") {
        pipeline.remove("outputs_min");
    }
}

#[cfg(test)]
mod tests {

    use trial_sorted::SortedSet;

    use super::*;

    fn under_nemesis(workload: &str) -> Scenario {
        let text = format!(
            "duration = '9s'\ncluster.nodes = 3\nexpect.acked_min = 40\n\
             topic = [{{ name = 'a', partitions = 2, replication_factor = 3 }}]\n\
             workload = [{{ kind = '{workload}', topic = 'a', rate = '10/s' }}]"
        );
        Scenario::from_toml("s", &text).unwrap().under_nemesis()
    }

    #[test]
    fn a_seed_either_keeps_the_bound_or_attacks_the_producers() {
        let drawn = (1..=10).map(|seed| under_nemesis("produce").varied(seed, true));
        let kinds: SortedSet<_> =
            drawn.map(|it| (it.expect.acked_min, it.nemesis_config().unwrap().clients.len())).collect();

        assert_eq!(kinds, [(Some(40), 0), (None, 1)].into());
    }

    #[test]
    fn a_load_that_an_outage_slows_down_has_no_bound() {
        assert_eq!(under_nemesis("bank").expect.acked_min, None);
    }
}
