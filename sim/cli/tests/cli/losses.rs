//! A run that loses acknowledged records fails, unless the user has accepted that.

use std::fs;
use std::path::{Path, PathBuf};

use crate::harness::{folder, text, trial_in};

const CUT_OFF: &str = r#"
duration = "30s"
cluster = { nodes = 3, config = { "min.insync.replicas" = 2 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3 }, { name = "audit", partitions = 1, replication_factor = 3 }]
fault = [{ at = "10s", partition = { between = [{ leader_of = "orders-0" }, { followers_of = "orders-0" }] }, for = "15s" }]
[[workload]]
kind = "produce"
topic = "orders"
rate = "5/s"
config = { acks = "1" }
"#;

const SHORT_RETENTION: &str = r#"
duration = "40s"
cluster = { nodes = 3, config = { "log.retention.check.interval.ms" = 1000 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3, config = { "retention.ms" = 3000, "segment.ms" = 1000 } }]
[[workload]]
kind = "produce"
topic = "orders"
rate = "5/s"
[[workload]]
kind = "consume"
topic = "orders"
group = "billing"
"#;

fn scenario(test: &str, file: &str) -> PathBuf {
    let folder = folder(test);
    fs::write(folder.join("s.toml"), file).unwrap();
    folder
}

/// Returns the short answer, on one line.
#[track_caller]
fn trial(folder: &Path, line: &str, code: i32) -> String {
    let output = trial_in(folder).env_remove("TRIAL_DETAILS").args(line.split(' ')).output().unwrap();
    let answer = text(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{line}: {answer}{}", text(&output.stderr));
    Vec::from_iter(answer.split_whitespace()).join(" ")
}

#[test]
fn a_loss_with_weak_acks_fails_and_names_its_fix_and_the_ways_to_accept_it() {
    let folder = scenario("losses-acks", CUT_OFF);
    let answer = trial(&folder, "run s.toml --junit j.xml", 1);
    assert!(answer.contains("acknowledged records were lost from orders-0"), "{answer}");
    assert!(answer.contains("FIX Set acks=all") && answer.contains("--allow lost-records"), "{answer}");
    assert!(fs::read_to_string(folder.join("j.xml")).unwrap().contains("--allow lost-records"));

    for (flags, code) in [
        ("--set acks=all", 0),
        ("--set acks=0", 1),
        ("--allow lost-records", 0),
        ("--allow lost-records --strict", 0),
        ("--allow unread-records,power-loss,kafka-bugs", 1),
        ("--set expect.lost_max=1000", 0),
        ("--set expect.lost_max=1", 1),
        ("--set expect.checkers=['liveness']", 1),
        ("--promise at-most-once", 0),
        ("--promise at-least-once --allow lost-records", 1),
    ] {
        trial(&folder, &format!("run s.toml --no-reruns {flags}"), code);
    }
}

#[test]
fn the_weak_promise_of_one_part_accepts_only_the_losses_on_its_way() {
    for (topic, code) in [("orders", 0), ("audit", 1)] {
        let parts = format!(
            "[[workload]]\nkind = 'produce'\ntopic = 'audit'\nrate = '1/s'\n\
             [[workload]]\nkind = 'consume'\ntopic = '{topic}'\npromise = 'at-most-once'"
        );
        let folder = scenario(&format!("losses-part-{topic}"), &format!("{CUT_OFF}{parts}"));
        trial(&folder, "run s.toml --no-reruns", code);
    }
}

#[test]
fn the_promise_of_one_reader_does_not_speak_for_another() {
    let reader = "[[workload]]\nkind = 'consume'\ntopic = 'orders'\n";
    let both = format!("{CUT_OFF}{reader}{reader}promise = 'at-most-once'");
    trial(&scenario("losses-two-readers", &both), "run s.toml --no-reruns", 1);

    let outage = "[[fault]]\nat = '15s'\npause = 'consume-0'\nfor = '15s'";
    let both = format!("{SHORT_RETENTION}{reader}group = 'dash'\npromise = 'at-most-once'\n{outage}");
    trial(&scenario("losses-two-groups", &both), "run s.toml --no-reruns", 1);
}

#[test]
fn an_allowed_cause_hides_no_loss_from_weak_acks() {
    let faults = "fault = [{ at = '28s', power_off = ['broker-1', 'broker-2', 'broker-3'], for = '1s' }, {";
    let folder = scenario("losses-power", &CUT_OFF.replace("fault = [{", faults));
    trial(&folder, "run s.toml --no-reruns --allow power-loss", 1);
    trial(&folder, "run s.toml --no-reruns --allow power-loss,lost-records", 0);
    trial(&folder, "run s.toml --no-reruns --allow power-loss --set acks=all", 0);
}

#[test]
fn a_reader_misses_only_what_expires_after_it_has_begun() {
    let outage = "[[fault]]\nat = '15s'\nkill = 'consume-0'\nfor = '15s'";
    let folder = scenario("losses-expired", &format!("{SHORT_RETENTION}{outage}"));
    let answer = trial(&folder, "run s.toml", 1);
    assert!(answer.contains("Readers missed") && answer.contains("retention.ms=3000"), "{answer}");
    trial(&folder, "run s.toml --allow unread-records", 0);
    trial(&folder, "run s.toml --set expect.lost_max=1000", 0);

    let folder = scenario("losses-late-reader", &format!("{SHORT_RETENTION}start = '30s'"));
    assert!(trial(&folder, "run s.toml", 0).contains("expired before group billing read them"));
}

#[test]
fn a_campaign_without_a_guarantee_fails_on_a_loss() {
    let nemesis = "[nemesis]\nkinds = ['partition']\nvary = []";
    let folder = scenario("losses-campaign", &format!("{CUT_OFF}{nemesis}"));
    let answer = trial(&folder, "campaign s.toml --seeds 3 --no-shrink --no-reruns", 1);
    assert!(
        answer.contains("acknowledged records were lost") && answer.contains("--allow lost-records"),
        "{answer}"
    );
}
