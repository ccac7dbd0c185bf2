//! A supervisor that restarts servers which exit.

use trial_reports::{RunRecord, Verdict};

use crate::small::{read, run};

const EACH_SECOND: &str = "cluster.supervisor.restart_after=1s";
/// Makes the broker exit, and keeps it from starting for a while.
const BAD_DISK: &str = r#"fault = [{ at = "7s", disk_error = { on = "broker-2" }, for = "5s" }]"#;

fn restart_times(record: &RunRecord) -> Vec<u64> {
    let events = record.timeline.events.iter();
    events.filter(|event| event.kind == "supervisor-restart").map(|event| event.at_ns).collect()
}

#[test]
fn a_broker_that_has_exited_comes_back_only_under_a_supervisor() {
    assert_eq!(run(BAD_DISK, &["settle=20s"]).verdict, Verdict::Fail);

    let record = run(BAD_DISK, &[EACH_SECOND]);
    assert_eq!((record.verdict, &record.violations[..]), (Verdict::Pass, &[][..]));
    assert_eq!((&record.restarts[0].host[..], record.restarts[0].count), ("broker-2", 5));
    assert!(
        record.remarks[0].starts_with("the supervisor restarted broker-2 5 times"),
        "{:?}",
        record.remarks
    );
}

#[test]
fn a_crash_loop_backs_off_and_is_red() {
    let faults = r#"fault = [{ at = "7s", disk_error = { on = "broker-2" } }]"#;
    let record = run(faults, &[EACH_SECOND, "cluster.supervisor.restart_after_max=5s", "settle=12s"]);

    let delays =
        Vec::from_iter(restart_times(&record).windows(2).map(|pair| (pair[1] - pair[0]) / 1_000_000));
    assert_eq!(delays[..4], [2_000, 4_000, 5_000, 5_000]);
    assert_eq!(record.verdict, Verdict::Fail);
    assert!(record.violations[0].evidence[0].contains("still in a crash loop"), "{:?}", record.violations);
}

#[test]
fn only_a_kill_of_servers_without_a_length_ends_early() {
    let faults = r#"fault = [
        { at = "6s", kill = "broker-2" },
        { at = "7s", kill = "broker-3", for = "5s" },
        { at = "8s", kill = "produce-0" },
        { at = "9s", power_off = "broker-1" },
    ]"#;
    let plan = read(faults, &[EACH_SECOND]).unwrap().plan();
    let lengths = Vec::from_iter(plan.entries.iter().map(|entry| entry.lasts.map(|lasts| lasts.as_millis())));
    assert_eq!(lengths, [Some(1_000), Some(5_000), None, None]);
}

#[test]
fn no_restart_happens_while_a_fault_keeps_the_server_down() {
    let faults = BAD_DISK.replace("}]", r#"}, { at = "9s", kill = "broker-2", for = "5s" }]"#);
    let record = run(&faults, &[EACH_SECOND]);
    assert_eq!((record.verdict, restart_times(&record).len()), (Verdict::Pass, 1));
}

#[test]
fn delays_must_be_in_range() {
    for (setting, message) in [
        ("cluster.supervisor.restart_after=0s", "restart_after = 0s: must be from 100ms to 1h"),
        ("cluster.supervisor.restart_after_max=500ms", "restart_after_max = 500ms: must be from 1s to 1h"),
        ("cluster.supervisor.restart_afte=1s", "restart_after"),
    ] {
        let error = read("", &[EACH_SECOND, setting]).unwrap_err().to_string();
        assert!(error.contains(message), "{setting}: {error}");
    }
}
