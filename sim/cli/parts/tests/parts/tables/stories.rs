//! The catalog's stories, with their fixes.

use trial_runner::{ReadScenario, RunOptions};
use trial_scenarios::Scenario;

use super::Outcome;

const LATE_COMMIT: &str = include_str!("../../../../../../scenarios/catalog/connect-late-commit.toml");
const WORKERS: &str = include_str!("../../../../../../scenarios/catalog/connect-workers-come-and-go.toml");

fn run(story: &str, settings: &[&str]) -> Outcome {
    trial_parts::install();
    let settings = Vec::from_iter(settings.iter().map(|it| it.parse().unwrap()));
    let story = Scenario::from_toml("story.toml", story).unwrap().with_settings(&settings).unwrap();
    Outcome::of(story, RunOptions::default())
}

#[test]
fn a_delay_fixes_late_commits() {
    run(LATE_COMMIT, &[]).has(&["missed-row"], &[], &["table.late"]);
    let fix = "connector.orders.config.timestamp.delay.interval.ms=3000";
    run(LATE_COMMIT, &[fix]).has(&[], &["source.missed"], &["table.late", "source.delivered"]);
}

#[test]
fn a_slot_that_stays_brings_every_row_through_the_restarts() {
    run(WORKERS, &[]).has(&["missed-row"], &[], &["copy.extra"]).says("found its replication slot gone");

    let fixed = run(WORKERS, &["connector.capture.config.slot.drop.on.stop=false"]);
    let fixed = fixed.has(&[], &["source.missed", "source.duplicates", "copy.extra"], &["table.deletes"]);
    assert_eq!(fixed.figure("copy.equal"), fixed.figure("table.rows"));
}
