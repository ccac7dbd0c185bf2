//! End-to-end tests of `--kafka` and `trial upgrade`.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::harness::{folder, text, trial_in};

const ORDERS: &str = r#"
duration = "8s"
[cluster]
nodes = 3
[[topic]]
name = "orders"
partitions = 2
replication_factor = 3
[[workload]]
kind = "produce"
topic = "orders"
rate = "20/s"
"#;
const CONSUMER: &str = "[[workload]]\nkind = \"consume\"\ntopic = \"orders\"\ngroup = \"readers\"\n";
const WORKER: &str = "[[workload]]\nkind = \"share\"\ntopic = \"orders\"\ngroup = \"workers\"\n";
const QUERY: &str = r#"records = { fields = [{ name = "shop", choice = ["a", "b"] }] }
[[query]]
sql = """
CREATE STREAM orders (shop STRING) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
CREATE TABLE n AS SELECT shop, COUNT(*) AS total FROM orders GROUP BY shop;
SELECT * FROM n WHERE shop = 'a';
"""
"#;

/// Creates a folder with `s.toml`: the orders, with more lines in `[cluster]` and at the end.
fn scenario(test: &str, cluster: &str, end: &str) -> PathBuf {
    let folder = folder(test);
    let text = ORDERS.replace("nodes = 3", &format!("nodes = 3\n{cluster}")) + end;
    std::fs::write(folder.join("s.toml"), text).unwrap();
    folder
}

/// Returns the standard output and the standard error of a command that must exit with `code`.
#[track_caller]
fn trial(folder: &Path, line: &str, code: i32) -> (String, String) {
    let output = trial_in(folder).args(line.split(' ')).output().unwrap();
    let printed = (text(&output.stdout), text(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "{line}: {printed:?}");
    printed
}

#[track_caller]
fn json(folder: &Path, line: &str) -> Value {
    serde_json::from_str(&trial(folder, &format!("{line} --json"), 0).0).unwrap()
}

#[test]
fn the_flag_and_the_field_give_the_same_run_and_the_default_is_4_1() {
    let plain = scenario("versions-plain", "", CONSUMER);
    let written = scenario("versions-written", "kafka = 3.9", CONSUMER);
    let hash = |folder, flags| json(folder, &format!("run s.toml{flags}"))["trace_hash"].to_string();

    assert_eq!(hash(&written, ""), hash(&plain, " --kafka 3.9"));
    assert_eq!(hash(&written, " --kafka 4.1"), hash(&plain, ""));
    assert_eq!(json(&written, "run s.toml")["kafka"], "3.9");
    assert_ne!(hash(&written, ""), hash(&plain, ""));
}

#[test]
fn workers_need_a_version_with_share_groups_which_the_flag_can_give() {
    let folder = scenario("versions-workers", "", WORKER);
    assert!(trial(&folder, "run s.toml", 2).1.contains("4.2"));

    trial(&folder, "run s.toml --kafka 4.4", 0);
    trial(&folder, "campaign s.toml --kafka 4.4 --seeds 1-2 --allow kafka-bugs,power-loss", 0);
    // The report keeps the version, or its scenario could not be read again.
    trial(&folder, "inspect trial-report/s-1-kafka4.4 --at 7s", 0);
}

#[test]
fn pasted_properties_are_judged_by_the_scenarios_version() {
    let pasted = "properties = '''\ngroup.share.delivery.count.limit=3\n'''";
    let folder = scenario("versions-properties", pasted, "");
    let is_left_out = |line| trial(&folder, line, 0).1.contains("group.share.delivery.count.limit");

    assert!(is_left_out("run s.toml"));
    assert!(!is_left_out("run s.toml --kafka 4.4"));
}

#[test]
fn an_upgrade_names_the_default_that_mattered_and_the_faults_that_come() {
    let folder = scenario("versions-upgrade", "", CONSUMER);
    let upgrade = json(&folder, "upgrade s.toml --from 3.9 --to 4.4 --seeds 1-1");
    let named = |list: &str, name: &str| {
        upgrade[list].as_array().unwrap().iter().find(|it| it["name"] == name).cloned()
    };
    let mattered = |name| !named("defaults", name).unwrap()["differences"].as_array().unwrap().is_empty();

    assert!(mattered("linger.ms"));
    assert!(!mattered("log.message.timestamp.after.max.ms"));
    assert!(named("faults_that_come", "elr-cleared").is_some());
    // It comes with 4.0 and goes with 4.2, so neither side has it.
    assert_eq!(named("faults_that_come", "background-revocation"), None);
}

#[test]
fn an_upgrade_counts_the_runs_of_a_fault_that_goes() {
    let upgrade = json(&folder("versions-fixed"), "upgrade kafka-late-marker --to 4.2 --seeds 1-1");
    let gone = upgrade["faults_that_go"].as_array().unwrap();

    assert_eq!(gone.iter().find(|it| it["name"] == "late-marker").unwrap()["runs"], 1);
    assert_eq!(upgrade["to"]["faults"]["late-marker"], Value::Null);
}

#[test]
fn both_versions_get_the_random_faults_that_the_older_drew() {
    // No run can meet the bound, so each version names the command that repeats its run.
    let folder = scenario("versions-random", "", "[nemesis]\n[expect]\nacked_min = 100000\n");
    let upgrade = trial(&folder, "upgrade s.toml --from 4.3 --seeds 2-2 --json", 1).0;
    let upgrade: Value = serde_json::from_str(&upgrade).unwrap();
    let command = |side: &str| upgrade[side]["first_failure"].as_str().unwrap().split_once(' ').unwrap().1;
    let [old, new] = ["from", "to"].map(|side| {
        serde_json::from_str::<Value>(&trial(&folder, &format!("{} --json", command(side)), 1).0).unwrap()
    });

    assert_eq!(upgrade["faults_drawn_under"], "4.3");
    assert!(command("to").contains("drawn-"), "{}", command("to"));
    assert_eq!((&old["kafka"], &new["kafka"]), (&"4.3".into(), &"4.4".into()));
    assert!(old["fault_plan"].as_str().unwrap().contains("[[fault]]"));
    assert_eq!(old["fault_plan"], new["fault_plan"]);
    assert_eq!(new["acked_records"], upgrade["to"]["acked_records"]);
}

#[test]
fn an_upgrade_under_random_faults_lets_them_miss_but_drops_no_bound_unnoticed() {
    let line = "upgrade s.toml --nemesis --from 4.3 --seeds 1-3";
    trial(&scenario("versions-misses", "", ""), line, 0);

    let said = trial(&scenario("versions-dropped", "", "[expect]\noutage_max = '1s'\n"), line, 2).0;
    assert!(said.contains("was not judged under random faults"), "{said}");
}

#[test]
fn an_upgrade_sets_apart_the_faults_of_unused_groups_and_has_rows_for_queries() {
    let upgrade = |name, end| trial(&scenario(name, "", end), "upgrade s.toml --from 4.3 --seeds 1-1", 0).0;
    let apart = "Only with a share group, which this scenario lacks: latest-reads-all";

    assert!(!upgrade("versions-used", WORKER).contains(apart));
    let of_query = upgrade("versions-unused", QUERY);
    assert!(of_query.contains(apart) && of_query.contains("pull queries unanswered"), "{of_query}");
}

#[test]
fn each_mistake_about_a_version_names_the_fix_that_works() {
    let group = |config| format!("{WORKER}[[share_group]]\nname = 'workers'\nconfig = {{ '{config}' = 3 }}");
    let streams = format!("{QUERY}config = {{ 'group.protocol' = 'streams' }}");
    for (cluster, end, line, fix) in [
        ("kafka = 4.10", "", "run s.toml", "cannot behave like Kafka 4.10"),
        ("kafka = 4.4.0", "", "run s.toml", "needs quotes"),
        ("", WORKER, "run s.toml", "set kafka = \"4.2\" or later under [cluster]"),
        ("kafka = 4.4", WORKER, "run s.toml --kafka 4.1", "give 4.2 or later on the command line"),
        ("kafka = 4.4", &streams, "upgrade s.toml --from 4.1", "give 4.2 or later on the command line"),
        (
            "kafka = 4.2",
            &group("share.delivery.count.limit"),
            "run s.toml",
            "set group.share.delivery.count.limit",
        ),
        ("kafka = 4.4", &group("share.max.delivery.count"), "run s.toml", "mean share.delivery.count.limit?"),
    ] {
        let errors = trial(&scenario("versions-mistakes", cluster, end), line, 2).1;
        assert!(errors.contains(fix), "{cluster}, {line}: {errors}");
    }

    let folder = folder("versions-misplaced");
    std::fs::write(folder.join("s.toml"), format!("kafka = '4.4'{ORDERS}")).unwrap();
    assert!(trial(&folder, "run s.toml", 2).1.contains("kafka belongs under [cluster]"));
}

#[test]
fn a_note_goes_with_the_setting_that_caused_it() {
    let config = "config = { 'group.protocol' = 'streams', 'num.standby.replicas' = 1 }";
    let folder = scenario("versions-notes", "kafka = 4.4", &format!("{QUERY}{config}"));
    // The notes come before this refusal, which saves the runs.
    let has_note = |set| {
        let line = format!("run s.toml --without-fault 1 --set {set}");
        trial(&folder, &line, 2).1.contains("a streams group ignores")
    };

    assert!(has_note("cluster.nodes=4"));
    assert!(!has_note("group.protocol=classic"));
}

#[test]
fn the_prompt_refuses_a_streams_group_unless_its_version_has_them() {
    let folder = folder("versions-prompt");
    let script = "SET 'group.protocol'='streams';
        CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);
        CREATE STREAM t AS SELECT * FROM s;
        INSERT INTO s VALUES (4711);
        SELECT * FROM t;";
    std::fs::write(folder.join("q.sql"), script).unwrap();

    assert!(trial(&folder, "sql q.sql", 2).1.contains("--kafka 4.2 or later"));
    assert!(trial(&folder, "sql q.sql --kafka 4.4", 0).0.contains("4711"));
}

#[test]
fn a_version_that_trial_lacks_is_refused_with_the_nearest() {
    let folder = scenario("versions-refused", "", "");
    for (line, hint) in [
        ("run s.toml --kafka 3.6", "is 3.9"),
        ("run s.toml --kafka 8.0", "Confluent Platform"),
        ("upgrade s.toml --to 4.1", "both versions are 4.1"),
    ] {
        let errors = trial(&folder, line, 2).1;
        assert!(errors.contains(hint), "{line}: {errors}");
    }
}
