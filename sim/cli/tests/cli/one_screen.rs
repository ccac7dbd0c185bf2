//! Checks the default output: it fits a screen, answers the question, and hides no finding.

use std::path::{Path, PathBuf};

use trial_reports::RunRecord;

use crate::harness::{folder, text, trial_in};

/// A leader is cut off together with its producer.
const ISOLATED: &str = r#"
duration = "14s"
promise = "at-least-once"
survive = "broker"
cluster = { nodes = 3, config = { "min.insync.replicas" = 2, "broker.session.timeout.ms" = 2000, "broker.heartbeat.interval.ms" = 500 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3, assignments = [["broker-1", "broker-2", "broker-3"]] }]
workload = [{ kind = "produce", topic = "orders", rate = "10/s" }]
fault = [{ at = "6s", partition = { between = [["broker-1", "produce-0"], ["broker-2", "broker-3"]] }, for = "7s" }]
"#;

fn prepared(test: &str) -> PathBuf {
    let folder = folder(&format!("one-screen-{test}"));
    std::fs::write(folder.join("s.toml"), ISOLATED).unwrap();
    folder
}

#[track_caller]
fn printed(folder: &Path, arguments: &str, code: i32) -> String {
    let output = trial_in(folder).env_remove("TRIAL_DETAILS").args(arguments.split(' ')).output().unwrap();
    assert_eq!(output.status.code(), Some(code), "{}{}", text(&output.stdout), text(&output.stderr));
    text(&output.stdout).replace(&format!("{}/", folder.display()), "")
}

/// Checks that the result fits 30 rows of 100 columns, and has the `phrases` in this order.
#[track_caller]
fn assert_screen(printed: &str, phrases: &[&str]) {
    let rows: usize = printed.lines().map(|line| line.chars().count().div_ceil(100).max(1)).sum();
    assert!(rows <= 30, "{rows} rows:\n{printed}");

    let words = Vec::from_iter(printed.split_whitespace()).join(" ");
    let mut rest = words.as_str();
    for phrase in phrases {
        rest = rest.split_once(phrase).unwrap_or_else(|| panic!("{phrase:?} is missing:\n{printed}")).1;
    }
}

#[test]
fn a_red_run_shows_the_loss_its_cause_and_a_fix_that_works() {
    let folder = prepared("red");
    let run = printed(&folder, "run s.toml --set acks=1", 1);
    expect_test::expect_file!["../golden/run-brief.txt"].assert_eq(&run);
    assert_screen(
        &run,
        &["s: FAIL (seed 1)", "lost", "WHY", "acks=1", "FIX", "acks=all", "repeat", "--details"],
    );

    let fix = run.lines().find_map(|line| line.strip_prefix("  try it        trial ")).unwrap();
    assert_eq!(fix, "run s.toml --seed 1 --set workload.1.producer.acks=all");
    printed(&folder, fix, 0);
}

#[test]
fn a_green_run_keeps_its_figures_behind_the_flag() {
    let folder = prepared("green");
    let brief = printed(&folder, "run s.toml", 0);
    assert_screen(
        &brief,
        &["s: pass", "None of the 90", "unavailable", "WHY", "p99", "report", "trace hash", "repeat"],
    );

    let full = printed(&folder, "run s.toml --details", 0);
    assert_eq!(brief.lines().next(), full.lines().next());
    assert!(full.contains("of wall time") && !brief.contains("of wall time"), "{brief}{full}");
}

#[test]
fn warnings_and_unmet_expectations_are_never_details() {
    let folder = prepared("reserved");
    let missing = r#"fault = [{ at = "5s", kill = "broker-3", for = "1s" }, { at = "5.5s", kill = "broker-3", for = "100ms" }]"#;
    let (start, _) = ISOLATED.split_once("fault =").unwrap();
    std::fs::write(folder.join("s.toml"), format!("{start}{missing}")).unwrap();

    assert_screen(&printed(&folder, "run s.toml", 2), &["INCONCLUSIVE", "NOT TESTED", "broker-3"]);
    let allowed = printed(&folder, "run s.toml --allow fault-missed", 0);
    assert_screen(&allowed, &["pass", "WARNING Not tested", "broker-3"]);
    let red = printed(&folder, "run s.toml --no-reruns --set expect.outage_max=1ms", 1);
    assert_screen(&red, &["FAIL", "allows at most 1", "WARNING"]);
}

#[test]
fn violations_are_told_by_their_damage_and_named_only_in_the_details() {
    let folder = prepared("violations");
    let run = printed(&folder, "run kafka-sixth-batch --report out", 0);
    let record: RunRecord =
        serde_json::from_slice(&std::fs::read(folder.join("out/record.json")).unwrap()).unwrap();

    assert_screen(&run, &["duplicated", "out of order", "WHY", "known bug", "FIX", "--fix-bugs sixth-batch"]);
    let full = printed(&folder, "run kafka-sixth-batch --report out --details", 0);
    assert!(record.violation_groups().len() > 1);
    for violation in &record.violations {
        assert!(full.contains(&format!("VIOLATION     {}", violation.property)), "{full}");
    }
    assert!(!run.contains("VIOLATION") && !run.contains("producer-order"), "{run}");
}

#[test]
fn services_keep_their_answers() {
    let folder = prepared("services");
    assert_screen(
        &printed(&folder, "run region-lost", 0),
        &["never read 72", "FAILOVER", "RPO", "WHY", "mirror"],
    );
    assert_screen(&printed(&folder, "run connect-late-commit", 0), &["missed rows", "WHY", "20 missed"]);
}

#[test]
fn why_gives_the_cause_the_best_fix_and_the_steps() {
    let why = printed(&prepared("why"), "why s.toml --set acks=1", 0);
    assert_screen(
        &why,
        &["lost 80", "WHY", "acks=1", "FIX", "acks=all", "step by step", "tested", "--details"],
    );
    assert!(!why.contains("the run without it"), "{why}");
}

#[test]
fn a_red_campaign_has_a_cause_and_a_fix() {
    let campaign = printed(&prepared("campaign"), "campaign s.toml --set acks=1 --seeds 3 --no-shrink", 1);
    assert_screen(&campaign, &["s: FAIL", "WHY", "acks=1", "FIX", "acks=all", "repeat", "--details"]);
    assert!(!campaign.contains("\n  proof"), "{campaign}");
}

#[test]
fn an_upgrade_folds_what_had_no_effect() {
    let upgrade = printed(&prepared("upgrade"), "upgrade s.toml --from 4.1 --seeds 1", 0);
    assert_screen(&upgrade, &["Kafka 4.1", "No clear difference", "Not modelled", "--details"]);
}
