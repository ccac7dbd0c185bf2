//! Rolls, the configs of single nodes, slow starts and probes.

use std::fs;

use trial_reports::{Explanation, RunRecord, Verdict};

use crate::harness::{folder, text, trial_in};

const BASE: &str = r#"
duration = "15s"
settle = "40s"
topic = [{ name = "orders", partitions = 3, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "orders", rate = "5/s", value_bytes = 2000 }]
cluster.nodes = 3
"#;

/// Runs a command on the base scenario with `more` lines, and returns all that it prints.
fn trial(test: &str, more: &str, line: &str) -> (String, String) {
    let folder = folder(&format!("rolls-{test}"));
    fs::write(folder.join("s.toml"), format!("{BASE}{more}")).unwrap();
    let output = trial_in(&folder).args(line.split_whitespace()).output().unwrap();
    (text(&output.stdout), text(&output.stderr))
}

fn run(test: &str, more: &str, flags: &str) -> RunRecord {
    let (json, errors) = trial(test, more, &format!("run s.toml --json --no-reruns {flags}"));
    serde_json::from_str(&json).expect(&errors)
}

fn hosts_with<'a>(record: &'a RunRecord, kind: &str) -> Vec<&'a str> {
    record.timeline.events.iter().filter(|it| it.kind == kind).map(|it| it.host.as_str()).collect()
}

#[test]
fn a_roll_keeps_its_order_and_waits_only_if_told_to() {
    let more = "cluster.controllers = 1\ncluster.recovery.clean = '20s'\nadmin = [{ at = '6s', roll.nodes = ['broker-3', 'broker-1', 'controller-1'] }]";
    let patient = run("order", more, "");
    assert_eq!(hosts_with(&patient, "roll-stop"), ["broker-3", "broker-1", "controller-1"]);
    assert_eq!(patient.verdict, Verdict::Inconclusive);
    assert!(patient.reservations[0].what.starts_with("the load had ended when the roll reached broker-1"));

    let hasty = run("order", more, "--set admin.1.roll.wait=started");
    assert_eq!(hosts_with(&hasty, "roll-stop-early"), ["broker-1", "controller-1"]);
    assert!(hasty.reservations.is_empty());

    let stuck = run("order", more, "--set admin.1.timeout=15s");
    assert_eq!(stuck.verdict, Verdict::Fail);
    assert!(
        stuck.expectations.iter().any(|it| !it.met && it.found.ends_with("broker-3 was loading its logs"))
    );
}

#[test]
fn a_config_of_one_node_acts_from_its_start_or_its_restart() {
    let more = "cluster.node_config.broker-2.message.max.bytes = 70";
    let one = run("config", more, "");
    assert!(one.failed_records > 0 && one.acked_records > 0);
    assert_eq!(
        run("config", more, "--set cluster.node_config.broker-2.message.max.bytes=unset").failed_records,
        0
    );

    let more = "admin = [{ at = '6s', roll.config.message.max.bytes = 70 }]";
    let all = run("config", more, "--set duration=30s");
    assert!(all.failed_records > 0 && all.acked_records > 0);
    assert_eq!(
        run("config", more, "--set duration=30s --set admin.1.roll.config.message.max.bytes=unset")
            .failed_records,
        0
    );
}

#[test]
fn a_config_that_the_load_never_met_is_a_reservation() {
    let more = "admin = [{ at = '6s', roll = { nodes = ['broker-1'], config.message.max.bytes = 70 } }]";
    for (setting, reason) in
        [("cluster.recovery.clean=40s", "finished too late"), ("duration=30s", "no rolled broker led")]
    {
        let record = run("unmet", more, &format!("--set {setting}"));
        assert!(record.failed_records == 0 && record.reservations[0].what.contains(reason), "{setting}");
    }

    let met = run("unmet", more, "--set duration=30s --set leader.imbalance.check.interval.seconds=2");
    assert!(met.failed_records > 0 && met.reservations.is_empty());
}

#[test]
fn recovery_threads_are_a_cause_only_up_to_the_default() {
    let more = "admin = [{ at = '6s', timeout = '20s', roll.nodes = ['broker-1'] }]";
    let is_blamed = [2, 16].map(|threads| {
        let setting = format!("num.recovery.threads.per.data.dir={threads}");
        let flags = format!("--set {setting} --set cluster.recovery.clean={}s", threads * 20);
        let (json, errors) = trial("threads", more, &format!("why s.toml --json {flags}"));
        assert!(!json.contains("data.dir=64"), "{json}");

        let why: Explanation = serde_json::from_str(&json).expect(&errors);
        why.chains[0].proof.as_ref().unwrap().causes.iter().any(|it| it.name == setting)
    });
    assert_eq!(is_blamed, [true, false]);
}

#[test]
fn a_short_grace_period_makes_the_next_start_unclean() {
    let more = "cluster.recovery = { shutdown = '10s', rate = '20KiB/s' }\nadmin = [{ at = '8s', roll = { nodes = ['broker-1'], grace_period = '4s' } }]";
    assert_eq!(hosts_with(&run("grace", more, ""), "recovering-logs"), ["broker-1"]);
    assert!(
        hosts_with(&run("grace", more, "--set admin.1.roll.grace_period=20s"), "recovering-logs").is_empty()
    );
}

#[test]
fn a_probe_that_is_shorter_than_the_recovery_is_a_crash_loop() {
    let more = "cluster.recovery.unclean = '40s'\ncluster.supervisor = { restart_after = '1s', liveness_probe = '15s' }\nfault = [{ at = '6s', kill = 'broker-2' }]";
    let looping = run("probe", more, "");
    assert!(looping.verdict == Verdict::Fail && hosts_with(&looping, "probe-kill-starting").len() > 1);
    for fix in ["cluster.supervisor.startup_probe=1m", "num.recovery.threads.per.data.dir=20"] {
        let fixed = run("probe", more, &format!("--set {fix}"));
        assert!(fixed.verdict == Verdict::Pass && fixed.restarts.is_empty(), "{fix}");
    }

    let (why, _) = trial("probe", more, "why s.toml");
    assert!(why.contains("--set cluster.supervisor.startup_probe="), "{why}");
}

#[test]
fn a_probe_kills_only_after_a_long_pause() {
    let more = "cluster.supervisor = { restart_after = '1s', liveness_probe = '3s', startup_probe = '1m' }\nfault = [{ at = '6s', pause = 'broker-2', for = '4s' }]";
    assert_eq!(hosts_with(&run("pause", more, ""), "probe-kill-paused"), ["broker-2"]);
    assert!(run("pause", more, "--set fault.1.for=2s").restarts.is_empty());
}

#[test]
fn mistakes_are_refused() {
    for (more, error) in [
        ("cluster.node_config.broker-4.num.partitions = 2", "there is no broker or controller"),
        ("cluster.node_config.broker-1.log.dirs = '/a'", "move it to cluster.config"),
        ("admin = [{ at = '6s', roll.config.replica.lag.time.max.ms = 100 }]", "roll: on broker-1"),
        ("admin = [{ at = '6s', roll.nodes = [] }]", "nodes is empty"),
    ] {
        let (_, errors) = trial("mistakes", more, "run s.toml");
        assert!(errors.contains(error), "{errors}");
    }
}

#[test]
fn a_roll_that_meets_no_records_is_a_reservation() {
    let roll = "admin = [{ at = '8s', roll = { nodes = ['broker-1'], config.message.max.bytes = 70 } }]";
    let stopped = run("no-records", roll, "--set duration=30s --set workload.1.stop=7s");
    assert!(stopped.reservations[0].what.contains("raise a producer's stop"), "{:?}", stopped.reservations);

    // Each broker leads one partition, and only one partition gets records.
    let flags = "--set duration=30s --set workload.1.keys=1 --set topic.orders.replication_factor=1";
    for acks in ["all", "0"] {
        let untested = (1..=3).filter(|broker| {
            let roll = format!("admin = [{{ at = '8s', roll = {{ nodes = ['broker-{broker}'], config.num.partitions = 2 }} }}]");
            let record = run("no-records", &roll, &format!("{flags} --set acks={acks}"));
            record.reservations.iter().any(|it| it.what.contains("never met the config"))
        });
        assert_eq!(untested.count(), 2, "acks={acks}");
    }
}

#[test]
fn a_static_config_that_another_hides_is_a_reservation() {
    let hidden = |more: &str, flags: &str| {
        let record = run("hidden", more, &format!("--set duration=45s {flags}"));
        String::from_iter(record.reservations.into_iter().map(|it| it.what))
    };

    let roll = "admin = [{ at = '6s', roll.config.min.insync.replicas = 3 }]";
    assert!(hidden(roll, "").contains("min.insync.replicas=1; change that with broker_config"));
    assert_eq!(hidden(roll, "--kafka 4.0"), "", "only ELR makes it dynamic");
    assert_eq!(hidden(roll, "--set admin.1.roll.config.min.insync.replicas=1"), "");

    let node = "cluster.node_config.broker-2.log.retention.hours = 1";
    assert!(hidden(node, "--set topic.orders.config.retention.ms=-1").contains("its own retention.ms"));
    let later = format!("{node}\nadmin = [{{ at = '12s', broker_config.log.retention.ms = -1 }}]");
    assert_eq!(hidden(&later, ""), "");
}

#[test]
fn a_cleanly_stopped_broker_waits_for_its_session_only_from_kafka_4() {
    let more = "cluster.controllers = 1\ncluster.supervisor = { restart_after = '1s', startup_probe = '6s' }\n\
                admin = [{ at = '8s', roll.nodes = ['broker-1'] }]";
    let is_killed =
        ["3.9", "4.0"].map(|kafka| !run("session", more, &format!("--kafka {kafka}")).restarts.is_empty());
    assert_eq!(is_killed, [false, true]);
}

#[test]
fn a_broker_without_a_cleaner_compacts_nothing() {
    let topic = ["cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0"];
    let flags = String::from_iter(topic.map(|it| format!("--set topic.orders.config.{it} ")));
    for (enable, hosts) in [(true, 3), (false, 0)] {
        let more = format!("cluster.config.log.cleaner = {{ enable = {enable}, backoff.ms = 1000 }}");
        let record = run("cleaner", &more, &format!("{flags} --set workload.1.keys=2 --set duration=30s"));
        assert_eq!(record.verdict, Verdict::Pass);
        assert_eq!(trial_sorted::SortedSet::from_iter(hosts_with(&record, "log-compacted")).len(), hosts);
    }
}

#[test]
fn a_fixed_story_says_that_its_harm_is_gone_and_how_to_pass() {
    for (story, fix, key) in [
        ("hasty-roll", "admin.1.roll.wait=in-sync", "violations"),
        ("stale-address", "workload.2.dns_ttl=30s", "violations"),
        ("consumer-falls-behind", "workload.2.clients=4", "falls_behind"),
    ] {
        let (red, _) = trial("cured", "", &format!("run {story} --set {fix}"));
        assert!(
            red.starts_with(&format!("{story}: FAIL (seed 1)\n  WHY           The run fails only"))
                && red.matches("WHY").count() == 1,
            "{red}"
        );
        assert!(red.contains(&format!("--set 'expect.{key}=[]'")), "{red}");

        let (green, _) = trial("cured", "", &format!("run {story} --set {fix} --set expect.{key}=[]"));
        assert!(green.starts_with(&format!("{story}: pass (seed 1)\n")), "{green}");
    }

    let flags = "--no-reruns --set admin.1.roll.wait=in-sync --set expect.acked_min=99999";
    assert!(!trial("cured", "", &format!("run hasty-roll {flags}")).0.contains("HARM GONE"));
}
