use super::*;

const FILE: &str = r#"
name = "changing"
about = "A scenario to change."
duration = "20s"
cluster = { nodes = 3, config = { "min.insync.replicas" = 2 } }
topic = [
  { name = "in.v1", partitions = 1, replication_factor = 3, config = { "min.insync.replicas" = 2 } },
  { name = "out", partitions = 2, replication_factor = 3, config = { "flush.messages" = 9 } },
]
workload = [
  { kind = "produce", topic = "in.v1", rate = "10/s", config = { acks = -1 } },
  { kind = "pipeline", from = "in.v1", to = "out", group = "g", semantics = "at-least-once", producer = { acks = -1 } },
]
fault = [{ at = "6s", kill = "broker-1" }, { at = "7s", kill = "broker-2" }, { at = "8s", kill = "broker-3" }]
"#;

fn read(text: &str) -> Scenario {
    Scenario::from_toml("changing.toml", text).unwrap()
}

#[test]
fn a_setting_is_the_same_as_an_edit() {
    for (setting, old, new) in [
        ("min.insync.replicas=1", "replicas\" = 2", "replicas\" = 1"),
        (" acks = 1", "acks = -1", "acks = 1"),
        ("workload.produce.acks=0", "config = { acks = -1", "config = { acks = 0"),
        ("max.poll.records=7", "group = \"g\"", "group = \"g\", consumer = { \"max.poll.records\" = 7 }"),
        ("workload.1.producer.acks=0", "config = { acks = -1", "config = { acks = 0"),
        ("workload.2.config.acks=0", "producer = { acks = -1", "producer = { acks = 0"),
        (
            "workload.2.max.poll.records=7",
            "group = \"g\"",
            "group = \"g\", consumer = { \"max.poll.records\" = 7 }",
        ),
        ("topic.in.v1.partitions=4", "partitions = 1", "partitions = 4"),
        ("topic.out.flush.messages=1", "= 9", "= 1"),
        ("replication.factor=2", "factor = 3", "factor = 2"),
        ("cluster.nodes=5", "nodes = 3", "nodes = 5"),
        ("fault.2.at=9s", "7s", "9s"),
        ("duration=30s", "20s", "30s"),
    ] {
        let changed = read(FILE).with_settings(&[setting.parse().unwrap()]).unwrap();
        assert_eq!(changed.file(), read(&FILE.replace(old, new)).file(), "{setting}");
    }
}

#[test]
fn a_setting_that_fits_nowhere_is_refused() {
    for (setting, message) in [
        ("min.insync.replica=1", "did you mean min.insync.replicas?"),
        ("topic.other.partitions=1", "no such topic"),
        ("acks=7", "acks"),
    ] {
        let error = read(FILE).with_settings(&[setting.parse().unwrap()]).unwrap_err().to_string();
        assert!(error.contains(message), "{setting}: {error}");
    }
}

#[test]
fn the_remaining_faults_keep_their_numbers() {
    let scenario = read(FILE).without_faults(&[1]).unwrap().without_faults(&[3, 5]).unwrap();
    assert_eq!(scenario.plan().entries, read(FILE).plan().entries[1..2]);
    let mut removed = scenario.removed_faults;
    assert_eq!((removed.number(0), removed.unmatched()), (2, Some(5)));
    assert_eq!([removed.take(1), removed.take(2), removed.take(2)], [false, true, false]);
    assert_eq!([4, 5, 6].map(|number| removed.index(number)), [Some(1), None, Some(2)]);
}

#[test]
fn a_setting_without_effect_gets_a_note() {
    let notes = |settings: &[&str]| {
        read(FILE).notes_on(&Vec::from_iter(settings.iter().map(|it| it.parse().unwrap()))).join("\n")
    };
    assert_eq!(notes(&["acks=1", "cluster.nodes=3", "acks=1", "workload.produce.acks=0"]), "");
    assert_eq!(notes(&["acks=1", "acks=0"]), "acks has no effect, because a later --set overrides it");
    assert!(notes(&["num.partitions=4"]).ends_with("set topic.partitions"));
    assert!(notes(&["nodes=4", "cluster.nodes=5"]).starts_with("nodes has no effect"));
    assert!(notes(&["producer.ssl.key.password=x"]).ends_with("no effect here: ssl.key.password"));
    assert!(notes(&["cluster.config.num.io.threads=2"]).ends_with("without a machine.type"));
    assert!(notes(&["cluster.config.queued.max.requests=9"]).contains("no effect on a simulated run"));
}

fn set(scenario: &Scenario, settings: &[&str]) -> Result<Scenario, ChangeError> {
    scenario.with_settings(&Vec::from_iter(settings.iter().map(|it| it.parse().unwrap())))
}

#[test]
fn a_topic_config_becomes_the_default_of_the_brokers_too() {
    let changed = set(&read(FILE), &["message.timestamp.after.max.ms=5"]).unwrap();
    assert_eq!(changed.cluster.config["log.message.timestamp.after.max.ms"].text(), "5");
    assert_eq!(changed.topics[1].get_ref().config["message.timestamp.after.max.ms"].text(), "5");
}

#[test]
fn assignments_follow_the_replication_factor() {
    let assigned =
        r#"2, replication_factor = 2, assignments = [["broker-3", "broker-1"], ["broker-2", "broker-3"]]"#;
    let scenario = read(&FILE.replace("2, replication_factor = 3", assigned));
    let rows = |setting| {
        let changed = set(&scenario, &[setting]).unwrap();
        Vec::from_iter(
            changed.topics[1].get_ref().assignments.iter().map(|row| row.concat().replace("broker-", "")),
        )
    };

    assert_eq!(rows("topic.out.replication_factor=3"), ["312", "231"]);
    assert_eq!(rows("topic.out.replication_factor=1"), ["3", "2"]);
    assert_eq!(rows("topic.out.partitions=3"), ["31", "23", "31"]);
}

#[test]
fn skipped_records_add_up() {
    let scheduled = crate::plan::scheduled_records;
    let one = read(FILE);
    assert_eq!(one.skipping(0, 7).unwrap().to_string(), "workload.1.skip_records=[7]");
    assert_eq!([one.skipping(1, 7), one.skipping(0, 150), one.skipping(0, u64::MAX)], [None, None, None]);

    let two = set(&one, &["workload.1.clients=2", r#"workload.1.skip_records=["1:9","0:75"]"#]).unwrap();
    let setting = two.skipping(0, 7).unwrap();
    assert_eq!(setting.to_string(), r#"workload.1.skip_records=["0:7","0:75","1:9"]"#);
    assert_eq!([scheduled(&one), scheduled(&two.with_settings(&[setting]).unwrap())], [150, 148]);

    for (list, message) in [
        ("[7]", r#"has producers 0 to 1; write "0:7""#),
        (r#"["2:7"]"#, "has producers 0 to 1"),
        ("[-1]", "names no record"),
    ] {
        let error = set(&two, &[&format!("workload.1.skip_records={list}")]).unwrap_err().to_string();
        assert!(error.contains(message), "{list}: {error}");
    }
}

#[test]
fn a_disabled_workload_keeps_its_hosts() {
    let scenario = set(&read(FILE), &["workload.1.clients=2", "workload.1.enabled=false"]).unwrap();
    let numbers = ["produce-1", "pipeline-0", "broker-1"].map(|host| scenario.workload_of_host(host));
    assert_eq!(numbers, [Some(1), Some(2), None]);
    assert_eq!(crate::plan::scheduled_records(&scenario), 0);
}

#[test]
fn a_disabled_admin_step_is_left_out() {
    let steps = r#"admin = [{ at = "8s", delete_topics = ["out"] }, { at = "9s", create_topics = ["out"] }]"#;
    let scenario = set(&read(&format!("{FILE}{steps}")), &["admin.1.enabled=false"]).unwrap();
    let times = Vec::from_iter(crate::admin::calls(&scenario).iter().map(|call| call.at.0));
    assert_eq!(times, [9_000_000_000]);
    assert_eq!(scenario.initial_topics().count(), 2);
}

#[test]
fn an_id_can_be_unset_like_any_config() {
    let changed = set(&read(FILE), &["group.instance.id=first"]).unwrap();
    let unset = set(&changed, &["group.instance.id=unset"]).unwrap();
    assert!(changed.file().to_string().contains("group.instance.id"));
    assert!(!unset.file().to_string().contains("group.instance.id"));
}
