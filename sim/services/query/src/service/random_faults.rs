//! Picks the parts of `expect.queries` that must hold under random faults.

use toml::{Table, Value};
use trial_scenarios::{QueryEntry, Scenario};

use crate::scenario_file::{section, tables, tables_mut};

/// The upper limits. `outputs_min` cannot stay, because a long outage keeps producers from sending.
const LIMITS: [&str; 2] = ["differences_max", "outputs_max"];

/// Copies those parts from `scenario` to `file`, which has lost them to its nemesis. Returns what `file` still lacks.
pub(in crate::campaign) fn keep_expectations(scenario: &Scenario, file: &mut Table) -> Vec<String> {
    let mut written = scenario.file();
    let (mut kept, mut dropped, mut compared) = (Vec::new(), Vec::new(), Vec::new());
    for (entry, expected) in tables(section(&mut written, "expect"), "queries").zip(&scenario.expect.queries)
    {
        let pair = expected.same_as.as_ref().map(|other| [&expected.name, other]).filter(|pair| {
            scenario.query_entries().filter(|query| pair.contains(&&query.name)).all(reads_in_one_order)
        });
        let stays =
            |key: &str| key == "name" || LIMITS.contains(&key) || (key == "same_as" && pair.is_some());
        dropped.extend(entry.keys().filter(|key| !stays(key)).map(|key| format!("`expect.queries.{key}`")));
        let mut entry = entry.clone();
        entry.retain(|key, _| stays(key));
        kept.extend(entry.keys().any(|key| key != "name").then_some(entry));
        compared.extend(pair.into_iter().flatten());
    }
    // Faults could keep a query from catching up before it stops.
    for (table, query) in tables_mut(file, "query").zip(scenario.query_entries()) {
        if compared.contains(&&query.name) && table.remove("stop").is_some() {
            dropped.push(format!("the `stop` of query {}", query.name));
        }
    }
    section(file, "expect").extend((!kept.is_empty()).then(|| ("queries".to_owned(), Value::from(kept))));
    dropped.sort();
    dropped.dedup();
    dropped
}

/// Returns true if each task has one input, which no query writes. Otherwise timing decides how records interleave.
fn reads_in_one_order(query: &QueryEntry) -> bool {
    let [only] = &query.program.applications[..] else { return false };
    matches!(only.plan.sub_topologies(), [part] if part.sources.len() + part.global_sources.len() == 1)
}

#[cfg(test)]
mod tests {
    use trial_scenarios::{Scenario, Variant, catalog};

    use crate::campaign::with_random_faults;

    fn in_a_campaign(story: &str) -> (Scenario, String) {
        let (_, text) = catalog::FILES.iter().find(|(name, _)| name.starts_with(story)).unwrap();
        let (text, dropped) =
            with_random_faults(Scenario::from_toml(story, text).unwrap(), Variant::default());
        (Scenario::from_toml(story, &text).unwrap(), dropped.join(", "))
    }

    #[test]
    fn upper_limits_stay() {
        let (scenario, dropped) = in_a_campaign("streams-three-items");
        let kept = &scenario.expect.queries[0];
        assert_eq!((kept.differences_max, kept.outputs_max, kept.outputs_min), (Some(0), Some(100), None));
        assert_eq!(dropped, "`fault`, `expect.reached`, `expect.queries.outputs_min`");
    }

    #[test]
    fn two_queries_are_compared_unless_timing_decides_their_results() {
        let (scenario, dropped) = in_a_campaign("streams-blue-green");
        assert_eq!(scenario.expect.queries[0].same_as.as_deref(), Some("blue"));
        assert!(scenario.query_entries().all(|query| query.stop.is_none()));
        assert!(dropped.ends_with("the `stop` of query blue"), "{dropped}");
        assert!(in_a_campaign("streams-join-replay").0.expect.queries.is_empty());
    }
}
