//! The verdicts and causes of runs in which disks are replaced.

use trial_reports::{RunRecord, Verdict};

use crate::small::run;

/// Takes hosts down, and destroys `files` on them meanwhile.
fn replace(stop: &str, hosts: &str, files: &str) -> String {
    format!(
        r#"fault = [{{ at = "8s", {stop} = {hosts}, for = "4s" }}, {{ at = "11s", file_lost = {{ on = {hosts}, {files} }} }}]"#
    )
}

fn causes(record: &RunRecord) -> Vec<&str> {
    record.causes.iter().map(|cause| cause.name.as_str()).collect()
}

#[test]
fn one_new_disk_is_no_violation() {
    for (stop, controllers) in [("power_off", 3), ("restart", 3), ("power_off", 0), ("restart", 0)] {
        let record =
            run(&replace(stop, "'broker-2'", "file = '*'"), &[&format!("cluster.controllers={controllers}")]);
        assert_eq!(
            (record.verdict, &record.violations[..]),
            (Verdict::Pass, &[][..]),
            "{stop}, {controllers}"
        );
    }
}

#[test]
fn the_loss_of_every_copy_is_a_cause_of_its_own() {
    for files in ["file = '*'", "file = '*', partition = 'orders-0'", "file = 'log', partition = 'orders-0'"]
    {
        let faults = replace("power_off", "'all_brokers'", files);
        let others = "expect.allow=['power-loss', 'unclean-election', 'kafka-bugs']";
        let record = run(&faults, &["cluster.controllers=1", others]);
        assert_eq!((record.verdict, causes(&record)), (Verdict::Fail, vec!["disks-destroyed"]), "{files}");
        assert!(
            record.causes[0].evidence[0].ends_with("destroyed on brokers 1, 2 and 3"),
            "{:?}",
            record.causes
        );

        let allowed = run(&faults, &["cluster.controllers=1", "expect.allow=disks-destroyed"]);
        assert_eq!(allowed.verdict, Verdict::Pass, "{files}: {:?}", allowed.violations);
    }
}

#[test]
fn a_quorum_that_loses_committed_metadata_is_still_red() {
    let faults = replace("kill", "'all_controllers'", "file = '*'");
    let record = run(&faults, &["cluster.controllers=3", "settle=10s"]);
    assert!(record.violations.iter().any(|violation| violation.property == "quorum-committed"));
    assert_eq!((record.verdict, causes(&record)), (Verdict::Fail, vec!["disks-destroyed"]));
}

#[test]
fn an_allowed_power_loss_does_not_excuse_a_later_loss() {
    let faults = r#"fault = [
        { at = "7s", power_off = "broker-1", for = "1s" },
        { at = "13s", kill = "broker-1", for = "2s" },
        { at = "14s", bit_rot = { on = "broker-1", partition = "orders-0", file = "log" } },
    ]"#;
    let settings = [
        "broker.session.timeout.ms=1000",
        "broker.heartbeat.interval.ms=200",
        "cluster.controllers=1",
        "topic.replication_factor=1",
        "expect.allow=power-loss",
    ];

    let record = run(faults, &settings);
    let mut lost = record.violations.iter().filter(|violation| violation.property == "lost-write");
    assert!(lost.any(|violation| !violation.expected), "{:?}", record.violations);
    assert!(causes(&record).contains(&"power-loss") && record.verdict == Verdict::Fail);
}

#[test]
fn a_corrupt_only_copy_is_no_unclean_election() {
    let faults = r#"fault = [
        { at = "12s", kill = "broker-1", for = "2s" },
        { at = "13s", bit_rot = { on = "broker-1", partition = "orders-0", file = "log" } },
    ]"#;
    let settings = [
        "cluster.controllers=1",
        "topic.replication_factor=1",
        "flush.messages=1",
        "expect.allow=unclean-election",
    ];

    let record = run(faults, &settings);
    assert_eq!((record.verdict, causes(&record)), (Verdict::Fail, vec!["disks-destroyed"]));
}
