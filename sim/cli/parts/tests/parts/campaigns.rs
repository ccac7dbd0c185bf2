//! The expectations about services that a campaign keeps under random faults.

use toml::{Table, Value};
use trial_campaign::campaign::with_random_faults;
use trial_runner::ReadScenario;
use trial_scenarios::{Scenario, Variant, catalog};

fn in_a_campaign(story: &str) -> (Table, String) {
    trial_parts::install();
    let (_, text) = catalog::FILES.iter().find(|(name, _)| name.starts_with(story)).unwrap();
    let (text, dropped) = with_random_faults(Scenario::from_toml(story, text).unwrap(), Variant::default());
    (Scenario::from_toml(story, &text).unwrap().file(), dropped.join(", "))
}

#[test]
fn upper_limits_stay() {
    let (file, dropped) = in_a_campaign("streams-three-items");
    let kept = |key| file["expect"]["queries"][0].get(key).and_then(Value::as_integer);
    assert_eq!(["different_max", "outputs_max", "outputs_min"].map(kept), [Some(0), Some(100), None]);
    assert_eq!(dropped, "`fault`, `expect.queries.outputs_min`, `expect.reached`");
    assert_eq!(file["nemesis"]["dropped"], Value::from(vec!["expect.queries.outputs_min"]));
}

#[test]
fn two_queries_are_compared_once_both_have_caught_up() {
    let (file, dropped) = in_a_campaign("streams-blue-green");
    assert_eq!(file["expect"]["queries"][0]["same_as"].as_str(), Some("blue"));
    assert!(file["query"].as_array().unwrap().iter().all(|query| query.get("stop").is_none()));
    assert!(dropped.ends_with("the `stop` of query blue"), "{dropped}");
}
