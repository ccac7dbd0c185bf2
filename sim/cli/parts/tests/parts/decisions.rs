//! A query's guarantee says in the recording when it decides a branch.

use trial_explain::Fact;
use trial_node::DecisionEffect;
use trial_runner::{Detail, ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

#[test]
fn the_guarantee_notes_its_decision_with_another_value_that_can_be_set() {
    trial_parts::install();
    let story = Scenario::from_catalog("streams-top-tags").unwrap().unwrap();
    let with_guarantee =
        |value: &str| story.with_settings(&[format!("processing.guarantee={value}").parse().unwrap()]);
    let options = RunOptions { detail: Detail::Full, seed: 1, ..RunOptions::default() };
    let run = Run::new(with_guarantee("at_least_once").unwrap(), options).unwrap();

    let events = run.finish(&mut |_| {}).unwrap().recording.unwrap().events;
    let note = events.into_iter().find_map(|event| match event.fact {
        Fact::Decided(_, note)
            if note.setting == "processing.guarantee" && note.effect == DecisionEffect::Allowed =>
        {
            Some(note)
        }
        _ => None,
    });

    let note = note.expect("the guarantee has allowed something");
    assert_ne!(note.other, note.value);
    with_guarantee(&note.other).unwrap();
}
