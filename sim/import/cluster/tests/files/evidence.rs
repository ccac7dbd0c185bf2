//! Imports of an incident's evidence. The files in `tests/evidence` were written by Apache Kafka 4.1.1.

use super::*;

const DEDICATED: &[u8] = include_bytes!("../evidence/dedicated-metadata.log.gz");
const COMBINED: &[u8] = include_bytes!("../evidence/combined-metadata.log.gz");

const FENCED: &str = "[QuorumController id=9] Fencing broker 1 because its session has timed out.";
const UNFENCED: &str = "[QuorumController id=9] The request from broker 1 to unfence has been granted";
const STOPS: &str = "[BrokerServer id=1] Transition from STARTED to SHUTTING_DOWN";
const STARTS: &str = "[SharedServer id=1] Starting SharedServer";
const WAITS: &str = "[RaftManager id=1] Disconnecting from node 9 due to request timeout.";
const SHRINKS: &str = "[Partition a-0 broker=2] Shrinking ISR from 2,1 to 2. Leader:";

fn log(lines: &[(&str, &str)]) -> String {
    lines.iter().map(|(time, message)| format!("[2026-01-05 03:{time},000] INFO {message}\n")).collect()
}

fn imported(contents: impl AsRef<[u8]>) -> String {
    import(&[("server.log", contents)], &ImportOptions::default())
}

/// The kind and the target of each fault.
fn faults(scenario: &str) -> String {
    assert!(scenario.contains("[cluster]"), "{scenario}");
    let tables = scenario.split("[[fault]]\n").skip(1);
    Vec::from_iter(tables.filter_map(|table| table.lines().nth(1))).join("; ").replace('"', "")
}

#[test]
fn the_metadata_log_alone_tells_the_faults_apart() {
    let scenario = import(&[("a/0.log.gz", DEDICATED), ("b/0.log.gz", DEDICATED)], &ImportOptions::default());
    assert_eq!(
        faults(&scenario),
        "restart = broker-3; kill = broker-3; pause = broker-3; kill = broker-2; kill = broker-1"
    );
    assert_has(
        &scenario,
        &[
            "reassign = { audit-0 = [\"broker-3\", \"broker-1\"] }",
            "topic_config",
            "!elect_unclean",
            "fenced = \"broker-2\"",
        ],
    );

    let scenario = imported(COMBINED);
    assert_eq!(faults(&scenario), "kill = broker-1; pause = broker-2; kill = broker-3");
    assert_has(
        &scenario,
        &[
            "# partition would look the same; evidence in the metadata log",
            "controller = \"broker-3\"",
            "![[admin]]",
        ],
    );

    let mixed = import(&[("a.gz", DEDICATED), ("b.gz", COMBINED)], &ImportOptions::default());
    assert_has(&mixed, &["several clusters"]);
}

#[test]
fn a_fault_needs_a_sign_that_nothing_else_explains() {
    let cases: [(&[(&str, &str)], &str); 9] = [
        (
            &[
                ("01:00", "[Controller id=2] Shutting down broker 1 (kafka.controller.KafkaController)"),
                ("01:30", "Newly added brokers: 1, deleted brokers: , all live brokers: 1,2"),
            ],
            "restart = broker-1",
        ),
        (
            &[("00:00", STARTS), ("00:05", UNFENCED), ("05:00", STOPS), ("05:09", FENCED)],
            "restart = broker-1",
        ),
        (&[("01:00", STOPS), ("01:09", FENCED), ("01:30", STARTS)], "restart = broker-1"),
        (&[("01:09", FENCED), ("01:30", STARTS)], "kill = broker-1"),
        (
            &[("00:00", UNFENCED), ("01:02", STARTS), ("01:09", FENCED), ("01:10", UNFENCED)],
            "kill = broker-1",
        ),
        (&[("01:09", FENCED), ("01:29", WAITS), ("01:30", UNFENCED)], "pause = broker-1"),
        (&[("01:04", WAITS), ("01:09", FENCED), ("01:30", UNFENCED)], "partition = { around = broker-1 }"),
        (&[("01:20", SHRINKS)], "partition = { between = [broker-1, [broker-2]] }"),
        (&[("01:09", FENCED), ("01:20", SHRINKS), ("01:30", UNFENCED)], "pause = broker-1"),
    ];
    for (lines, expected) in cases {
        assert_eq!(faults(&imported(log(lines))), expected, "{lines:?}");
    }
}

#[test]
fn every_layout_gives_the_same_fault() {
    let layouts = [
        "DAY TIME,000 INFO TEXT (a.Class) [a-thread]\r\n",
        "kafka-1  | 2026-02-02T09:00:00.1Z [DAY TIME,000] INFO TEXT\n",
        "Jan 05 TIME host kafka[7]: [DAY TIME,000] INFO TEXT\n",
        "{\"message\":\"TEXT\",\"@timestamp\":\"DAYTTIME.000Z\"}\n",
        "\"TEXT\",INFO,DAY TIME\n",
    ];
    for layout in layouts {
        let line =
            |time, text| layout.replace("DAY", "2026-01-05").replace("TIME", time).replace("TEXT", text);
        let text = line("03:01:00", STOPS) + &line("03:01:30", STARTS);
        let wide = utf16(&format!("\u{feff}{text}"));
        for bytes in [text.as_bytes(), &wide] {
            assert_has(&imported(bytes), &["restart = \"broker-1\"\nfor = \"30s\"", "2026-01-05T03:01:00"]);
        }
    }
}

#[test]
fn a_log_in_utf_16_without_a_mark_is_refused_for_that() {
    let text = log(&[("01:00", STOPS), ("01:30", STARTS)]);
    for named in [&[][..], &["server.log"]] {
        let refusal = import_named(&[("server.log", utf16(&text))], named, &ImportOptions::default());
        assert_has(&refusal, &["server.log", NO_MARK, "![cluster]"]);
    }

    // A log that was truncated under its writer starts with a hole.
    assert_eq!(faults(&imported("\0".repeat(300) + &text)), "restart = broker-1");
}

#[test]
fn a_log_in_another_time_zone_joins_the_metadata_log() {
    let text = "[2026-12-31 22:23:09,919] INFO [BrokerServer id=3] shutting down\n\
                [2026-12-31 22:23:14,919] INFO [SharedServer id=3] Starting SharedServer\n";
    let scenario =
        import(&[("0.log.gz", DEDICATED), ("server.log", text.as_bytes())], &ImportOptions::default());
    assert_has(&scenario, &["restart = \"broker-3\"\nfor = \"5s\"", "5 faults", "T22:23:09"]);
}

#[test]
fn the_last_incident_is_taken_unless_flags_choose() {
    let files =
        [("server.log", log(&[("01:09", FENCED), ("01:30", UNFENCED), ("40:00", STOPS), ("40:30", STARTS)]))];
    let from = |time: Option<&str>| {
        import(&files, &ImportOptions { from: time.map(str::to_owned), ..ImportOptions::default() })
    };
    assert_eq!(faults(&from(None)), "restart = broker-1");
    assert_eq!(faults(&from(Some("03:00"))), "pause = broker-1");
    assert_has(&from(Some("2026-01-06")), &["no fault or step begins in this time"]);
    assert_has(&from(Some("noon")), &["expected a time such as"]);
}

#[test]
fn a_paste_gives_configs_replicas_and_rates() {
    let paste = "\
[2026-01-05 03:00:00,000] INFO KafkaConfig values:
  broker.id = 1001
  log.retention.hours = 168
  log.roll.ms = null
  min.insync.replicas = 2
  my.plugin.login = hunter2
Topic:a PartitionCount:1 ReplicationFactor:2 Configs:cleanup.policy=compact,delete,retention.ms=5000
  Topic: a Partition: 0 Leader: 1003 Replicas: 1003,1002 Isr: 1003,1002
Mon Jan  5 03:00:00 UTC 2026
GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID
g a 0 10 100 90 m
Mon Jan  5 03:00:10 UTC 2026
GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID
g a 0 20 470 450 m
";
    let wanted = [
        "\"min.insync.replicas\" = 2",
        "!log.r",
        "\"compact,delete\"",
        "[\"broker-3\", \"broker-2\"]",
        "1001 is broker-1",
        "rate = \"37/s\"",
        "450 behind",
        "![[fault]]",
    ];
    assert_has(&imported(paste), &wanted);
}

/// A dump in which brokers 1 to 3 start, 1 and 2 get `a-0`, and these records follow, each at its second.
fn dump(records: &[(u32, &str, &str)]) -> String {
    let start = [
        (0, "UNFENCE_BROKER", "'id':1"),
        (0, "UNFENCE_BROKER", "'id':2"),
        (0, "UNFENCE_BROKER", "'id':3"),
        (2, "TOPIC", "'name':'a','topicId':'T'"),
        (2, "PARTITION", "'partitionId':0,'topicId':'T','replicas':[1,2],'isr':[1,2],'leader':1"),
    ];
    let lines = start.iter().chain(records).zip(1..).map(|((second, kind, data), offset)| {
        let at = 1_767_582_000 + second;
        format!(
            "| offset: {offset} CreateTime: {at}000 payload: {{'type':'{kind}_RECORD','data':{{{data}}}}}\n"
        )
    });
    lines.collect::<String>().replace('\'', "\"")
}

/// Imports the records, with a pause of broker 1 hours later.
fn before_a_pause(records: &[(u32, &str, &str)]) -> String {
    let pause = [(9_000, "FENCE_BROKER", "'id':1"), (9_020, "UNFENCE_BROKER", "'id':1")];
    imported(dump(&[records, &pause].concat()))
}

#[test]
fn a_shrink_ends_with_its_replica_or_either_process() {
    let shrink = (100, "PARTITION_CHANGE", "'partitionId':0,'topicId':'T','isr':[1]");
    assert_has(&faults(&before_a_pause(&[shrink])), &["between"]);
    for end in [
        (200, "PARTITION_CHANGE", "'partitionId':0,'topicId':'T','isr':[1,3],'replicas':[1,3]"),
        (200, "REMOVE_TOPIC", "'topicId':'T'"),
        (200, "REGISTER_BROKER", "'brokerId':1,'incarnationId':'x'"),
        (200, "REGISTER_BROKER", "'brokerId':2,'incarnationId':'x'"),
    ] {
        let scenario = before_a_pause(&[shrink, end, (201, "UNFENCE_BROKER", "'id':1")]);
        assert_eq!(faults(&scenario), "pause = broker-1", "{end:?}");
    }
}

#[test]
fn an_offline_partition_is_a_bound_but_a_failover_is_not() {
    let led_by = |leader| {
        let gone = format!("'partitionId':0,'topicId':'T','leader':{leader}");
        imported(dump(&[
            (100, "FENCE_BROKER", "'id':1"),
            (100, "PARTITION_CHANGE", &gone),
            (140, "UNFENCE_BROKER", "'id':1"),
            (140, "PARTITION_CHANGE", "'partitionId':0,'topicId':'T','leader':1"),
        ]))
    };
    assert_has(&led_by(-1), &["kind = \"offline\"", "for = \"40s\"\nmax = \"20s\""]);
    assert_has(&led_by(2), &["kind = \"failed-leader\"", "!\nmax = "]);
}

#[test]
fn only_a_second_registration_shows_a_new_controller() {
    let first = (500, "REGISTER_CONTROLLER", "'controllerId':1,'incarnationId':'x'");
    let second = (600, "REGISTER_CONTROLLER", "'controllerId':1,'incarnationId':'y'");
    assert_eq!(faults(&imported(dump(&[first]))), "");
    assert_eq!(faults(&imported(dump(&[first, second]))), "kill = broker-1");
}

#[test]
fn a_broker_that_has_left_is_not_killed() {
    let fenced = (100, "FENCE_BROKER", "'id':3");
    assert_eq!(faults(&before_a_pause(&[fenced])), "kill = broker-3; pause = broker-1");
    let scenario = before_a_pause(&[fenced, (110, "UNREGISTER_BROKER", "'brokerId':3")]);
    assert_eq!(faults(&scenario), "pause = broker-1");
    assert_has(&scenario, &["since offsets.topic.replication.factor defaults to 3", "!your node"]);
}

#[test]
fn one_stop_is_no_final_shutdown() {
    let serves = UNFENCED.replace("broker 1", "broker 2");
    let stops = STOPS.replace("id=1", "id=2");
    let lines = [("00:00", &*serves), ("05:00", STOPS), ("05:05", &*stops)];
    assert_has(&imported(log(&lines[..2])), &["restart = \"broker-1\"", "shows no end", "!final shutdown"]);
    assert_has(&imported(log(&lines)), &["![[fault]]", "final shutdown"]);
}

#[test]
fn a_step_outside_the_window_is_named_and_can_be_chosen() {
    let text = dump(&[
        (100, "FENCE_BROKER", "'id':1"),
        (120, "UNFENCE_BROKER", "'id':1"),
        (9_000, "CONFIG", "'resourceType':2,'resourceName':'a','name':'retention.ms','value':'1000'"),
    ]);
    assert_has(&imported(&text), &["also changed the configs of a at 2026-01-05T05:30:00", "![[admin]]"]);
    let later = ImportOptions { from: Some("05:29".to_owned()), ..ImportOptions::default() };
    assert_has(&import(&[("dump.txt", text)], &later), &["!also changed", "[[admin]]"]);
}

#[test]
fn stray_evidence_does_not_take_over_a_folder() {
    let options = ImportOptions::default();
    let restart = log(&[("01:00", STOPS), ("01:30", STARTS)]);
    let files = [
        ("server.properties", "node.id=1\nprocess.roles=broker,controller"),
        ("notes.txt", "Topic: demo Partition: 0 Leader: 5 Replicas: 5,6 Isr: 5,6"),
        ("server.log", &restart),
        (
            "mm2.properties",
            "clusters=a,b\na.bootstrap.servers=a:1\nb.bootstrap.servers=b:1\na->b.enabled=true",
        ),
    ];
    assert_has(&import(&files[..2], &options), &["!demo", "notes.txt"]);
    assert_has(&import(&files[..3], &options), &["demo", "[[fault]]", "took as evidence"]);
    assert_has(&import(&files, &options), &["\n[[mirror]]", "!demo", "notes.txt"]);
    assert_has(&import_named(&files, &["server.properties", "notes.txt"], &options), &["demo"]);
}

#[test]
fn a_node_keeps_the_config_in_which_it_differs() {
    let with = |name: &str, values: [&str; 3]| {
        let blocks = values
            .iter()
            .zip(1..)
            .map(|(value, id)| format!("KafkaConfig values:\n node.id = {id}\n {name} = {value}\n"));
        imported(blocks.collect::<String>())
    };
    let size = "message.max.bytes";
    assert_has(
        &with(size, ["1048588", "1000", "1048588"]),
        &["\"broker-2\" = { \"message.max.bytes\" = 1000 }", "!broker-1"],
    );
    assert_has(
        &with(size, ["1000", "1048588", "1000"]),
        &["\"broker-2\" = { \"message.max.bytes\" = 1048588 }"],
    );
    assert_has(&with(size, ["1000", "", "1000"]), &["\"message.max.bytes\" = 1000", "!node_config"]);
    assert_has(&with("offsets.topic.num.partitions", ["5", "6", "5"]), &["all get 5", "!node_config"]);
}

#[test]
fn each_member_counts_once_and_a_large_lag_gets_a_note() {
    let table =
        "GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID\ng a 0 1 2 1 m\ng b 0 1 2 1 m\n";
    let scenario = imported(table);
    assert_eq!(scenario.matches("\"consume\"").count(), 1);
    assert_has(&scenario, &["more_topics = [\"b\"]", "clients = 1", "!behind"]);
    assert_has(
        &imported(format!("{table}g a 1 0 90000 90000 m\ng - - - - - idle\n")),
        &["clients = 2", "records behind on a"],
    );
}

#[test]
fn a_short_excerpt_is_not_passed_over() {
    let cases = [
        ("[ReplicaManager broker=0] because they are in the failed log directory /a.", "disk_error = "),
        (
            "[LogDirFailureChannel] Error while appending to a-0 in dir /a: No space left on device",
            "disk_full = ",
        ),
        (
            "[KafkaServer id=2] Fatal error during KafkaServer startup\nNo space left on device",
            "disk_full = ",
        ),
        ("[KafkaServer id=2] Fatal error during KafkaServer startup", "kill = "),
        ("[ReplicaManager broker=1] No space left on device", "node 1 had no space left"),
        (
            "UNCLEAN partition change for a-0 with topic ID x: replicas: [1] -> [0], isr: [1] -> [0]",
            "UNCLEAN election in a-0",
        ),
        (
            "[ZooKeeperClient] Connected.\nTopic: a PartitionCount: 1 ReplicationFactor: 1",
            "replaced ZooKeeper",
        ),
        ("backup: No space left on device", "found log lines, but none"),
    ];
    for (line, wanted) in cases {
        assert_has(&imported(log(&[("01:00", line)])), &[wanted]);
    }
}

const DESCRIBED: &str = "Topic: a PartitionCount: 1 ReplicationFactor: 2 Configs: retention.ms=77000\n\
                         Topic: a Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,2\n";
const UNCLEAN: &str = "[QuorumController id=9] UNCLEAN partition change for a-0 with topic ID T: isr: [1] -> [2], leader: 1 -> 2";
const SERVES: &str = "[KafkaRaftServer nodeId=1] Kafka Server started";
const FAILS: &str = "[BrokerServer id=1] Fatal error during broker startup";

#[test]
fn an_unclean_line_alone_invents_no_step_or_setting() {
    let described = |lines: &[(&str, &str)]| imported(DESCRIBED.to_owned() + &log(lines));
    let starts = "[QuorumController id=9] Creating new QuorumController with clusterId c";
    assert_has(&described(&[("01:00", starts), ("01:02", UNCLEAN)]), &["!elect_unclean"]);
    assert_has(&described(&[("01:00", starts), ("05:00", UNCLEAN)]), &["elect_unclean"]);

    let setting = "\"unclean.leader.election.enable\" = true";
    let eligible = UNCLEAN.replace("[1]", "[]") + ", lastKnownElr: [2] -> []";
    assert!(described(&[("01:09", FENCED), ("01:09", UNCLEAN)]).contains(setting));
    assert!(!described(&[("01:09", FENCED), ("01:09", &eligible)]).contains(setting));

    let off = "KafkaConfig values:\n node.id = 9\n unclean.leader.election.enable = false";
    let scenario = described(&[("00:00", off), ("01:09", FENCED), ("01:09", UNCLEAN)]);
    assert!(!scenario.contains(setting) && scenario.contains("although unclean"), "{scenario}");
}

#[test]
fn a_standby_shows_a_fencing_unless_it_only_repeats_one() {
    let [fenced, unfenced] = [1, -1].map(|change| {
        format!(
            "[QuorumController id=8] Replayed BrokerRegistrationChangeRecord modifying the registration for broker 1: \
             BrokerRegistrationChangeRecord(brokerId=1, fenced={change}, inControlledShutdown=0, logDirs=[])"
        )
    });
    let lines = [("01:09", FENCED), ("01:30", UNFENCED), ("04:00", &*fenced), ("04:01", &*unfenced)];
    assert_eq!(faults(&imported(log(&lines[2..]))), "pause = broker-1");
    assert_eq!(faults(&imported(log(&lines))), "pause = broker-1");
}

#[test]
fn failed_starts_are_one_outage() {
    let scenario = imported(log(&[("01:00", STARTS), ("01:02", FAILS), ("02:00", STARTS), ("02:02", FAILS)]));
    assert_eq!(faults(&scenario), "kill = broker-1");
    assert_has(&scenario, &["node 1 failed to start", "!a new process"]);
}

#[test]
fn a_later_sign_of_life_ends_a_fault() {
    let leads = "[QuorumController id=1] Becoming the active controller at epoch 4";
    for first in [STOPS, FENCED] {
        let lines = log(&[
            ("00:00", UNFENCED),
            ("01:00", first),
            ("20:00", leads),
            ("40:00", STOPS),
            ("40:30", STARTS),
        ]);
        assert_has(&imported(&lines), &["1 fault.", "restart = \"broker-1\"\nfor = \"30s\""]);
        let early = ImportOptions { from: Some("03:00".to_owned()), ..ImportOptions::default() };
        assert_has(&import(&[("server.log", lines)], &early), &["the logs lack its return"]);
    }

    let stopped = "[BrokerServer id=1] shut down completed";
    let slow = log(&[("01:00", STOPS), ("04:00", WAITS), ("09:00", stopped), ("09:30", STARTS)]);
    assert_has(&imported(slow), &["1 fault.", "for = \"510s\""]);
}

#[test]
fn only_one_of_several_clusters_is_taken() {
    let life = |id: &str, minute: u32| {
        let created = format!("[QuorumController id=1] Creating new QuorumController with clusterId c{id}.");
        let lines = [STARTS, &created, STOPS, STARTS].map(|line| line.replace("id=1", &format!("id={id}")));
        let times = [0, 0, 1, 2].map(|later| format!("{}:00", minute + later));
        log(&[0, 1, 2, 3].map(|index| (&*times[index], &*lines[index])))
    };
    let text = life("5", 10) + &life("6", 15);
    assert_has(&imported(&text), &["2 clusters", "node 6 is", "!node 5", "1 fault."]);
    let first = ImportOptions { from: Some("2026-01-05T03:10:00".to_owned()), ..ImportOptions::default() };
    assert_has(&import(&[("server.log", &text)], &first), &["node 5 is", "!node 6"]);

    let goes_on = log(&[("20:00", &WAITS.replace("id=1", "id=5"))]);
    assert_has(&imported(text + &goes_on), &["another cluster id", "node 5 is", "node 6 is"]);
}

#[test]
fn a_broker_loses_its_files_only_once() {
    let leads = "[Broker id=1] Skipped the become-leader change PartitionState(topicName='a', partitionIndex=0, \
                 leader=1, isr=[1], replicas=[1])";
    let mut lines = vec![("00:00", leads)];
    for time in ["01:00", "03:00"] {
        lines.extend([STARTS, "Loaded 0 logs in 1ms", UNFENCED, SERVES].map(|line| (time, line)));
    }
    let text = log(&lines).replace(UNFENCED, "[BrokerLifecycleManager id=1] The broker has been unfenced");
    assert_eq!(faults(&imported(text)).matches("file_lost").count(), 1);
}

#[test]
fn a_clock_that_is_off_gives_no_second_restart() {
    let records = dump(&[
        (100, "BROKER_REGISTRATION_CHANGE", "'brokerId':1,'inControlledShutdown':1"),
        (110, "REGISTER_BROKER", "'brokerId':1,'incarnationId':'x'"),
        (111, "UNFENCE_BROKER", "'id':1"),
        (300, "NO_OP", ""),
    ]);
    let lines = [("02:10", STOPS), ("02:18", STARTS), ("02:22", SERVES), ("02:21", UNFENCED)];
    let own = log(&lines).replace(UNFENCED, "[BrokerLifecycleManager id=1] The broker has been unfenced");
    for (text, note) in [
        (own.replace(",000]", ",000Z]"), "back by 00:00:30"),
        (own, "back by 00:00:30"),
        (log(&lines[..3]), "restarts that the metadata log lacks"),
    ] {
        assert_has(&imported(records.clone() + &text), &["1 fault.", note]);
    }
}

#[test]
fn no_fault_reaches_across_a_gap_in_the_metadata_log() {
    let early = dump(&[(100, "FENCE_BROKER", "'id':3")]);
    let late = dump(&[(9_000, "FENCE_BROKER", "'id':1"), (9_020, "UNFENCE_BROKER", "'id':1")]);
    let late = Vec::from_iter(late.lines().skip(5)).join("\n").replace("offset: ", "offset: 900");
    let scenario = import(&[("a.txt", early), ("b.txt", late)], &ImportOptions::default());
    assert_eq!(faults(&scenario), "pause = broker-1");
    assert_has(&scenario, &["has a gap from 2026-01-05T03:01:40 to"]);
}

#[test]
fn a_snapshot_shows_a_broker_that_is_down() {
    let snapshot = r#"
| offset: 0 CreateTime: 1767582000000 SnapshotHeader {"lastContainedLogTimestamp":1767582000000}
| offset: 1 CreateTime: 1767582000000 payload: {"type":"REGISTER_BROKER_RECORD","data":{"brokerId":1,"incarnationId":"x","fenced":true}}"#;
    assert_has(&imported(snapshot), &["kill = \"broker-1\"", "fenced in a snapshot"]);
}

#[test]
fn the_run_starts_with_the_leaders_and_topics_of_the_evidence() {
    let moved = (100, "PARTITION_CHANGE", "'partitionId':0,'topicId':'T','leader':2");
    assert_has(&before_a_pause(&[moved]), &["[\"broker-2\", \"broker-1\"]", "to start with your leaders"]);

    let pause = [(100, "FENCE_BROKER", "'id':3"), (120, "UNFENCE_BROKER", "'id':3")];
    let topic = [
        (200, "TOPIC", "'name':'b','topicId':'U'"),
        (200, "PARTITION", "'partitionId':0,'topicId':'U','replicas':[1],'isr':[1],'leader':1"),
    ];
    let text = dump(&[pause, topic].concat());
    assert_has(&imported(&text), &["created after the incident): b", "3 dedicated controllers"]);
    assert_has(&imported(text.replace("\"a\"", "\"__a\"")), &["the run starts with b", "!sample"]);
}

#[test]
fn a_controller_can_follow_itself() {
    let leads =
        |epoch| format!("[QuorumController id=9] Becoming the active controller at epoch {epoch}, next");
    let won = "[RaftManager id=9] Completed transition to Leader(localId=9, epoch=3, x)";
    let lines = [("00:00", &*leads(2)), ("01:09", FENCED), ("01:15", won), ("01:16", &*leads(3))];
    assert_eq!(imported(log(&lines)).matches("controller = ").count(), 1);
}

#[test]
fn a_large_topic_is_created_in_one_step() {
    let mut text = log(&[("01:00", "Replayed TopicRecord for topic a with topic ID T.")]);
    for index in 0..9 {
        let line =
            format!("Replayed PartitionRecord for new partition a-{index} with replicas=[1], leader=1");
        text += &log(&[("01:00", &line)]).replace(",000", &format!(",{index}50"));
    }
    assert_has(&imported(text), &["partitions = 9", "!add_partitions"]);
}

#[test]
fn properties_count_beside_evidence_and_under_any_name() {
    let properties =
        "node.id=1\nprocess.roles=broker,controller\nmin.insync.replicas=2\nssl.key.password=hunter2\n";
    for (name, more) in [
        ("paste.txt", DESCRIBED.to_owned()),
        ("kafka.conf", format!("# {}", log(&[("01:09", FENCED)]))),
        ("kafka.out", String::new()),
    ] {
        let scenario =
            import_named(&[(name, format!("{properties}{more}"))], &[name], &ImportOptions::default());
        assert_has(&scenario, &["\"min.insync.replicas\" = 2", "![[fault]]"]);
    }
}

#[test]
fn wrapped_lines_are_joined_and_cut_ones_get_a_note() {
    let registers =
        "[QuorumController id=9] Registering a new incarnation of broker 1. The new incarnation ID is x.";
    let text = DESCRIBED.to_owned() + &log(&[("01:09", FENCED), ("01:30", registers)]);
    let folded = text.lines().flat_map(|line| line.as_bytes().chunks(72)).collect::<Vec<_>>().join(&b'\n');
    let wrapped =
        text.replace("9] F", "9]\nF").replace("a new ", "a new\n").replace("Configs: ", "Configs:\n");
    for bytes in [&folded, wrapped.as_bytes()] {
        assert_has(&imported(bytes), &["kill = \"broker-1\"", "a new process", "77000", "look wrapped"]);
    }
    assert_has(&imported(&text), &["!look wrapped", "!cut off"]);
    assert_has(&imported(&text[..text.len() - 12]), &["look cut off"]);
}

#[test]
fn lines_give_all_that_they_hold() {
    let state = |isr| {
        format!(
            "[Controller id=1] Changed partition a-0 from A to B with state LeaderAndIsr(leader=1, isr=List({isr}), v=1)"
        )
    };
    let zookeeper = log(&[("00:00", &state("1, 2")), ("01:09", FENCED), ("01:10", &state("1"))]);
    assert_has(&imported(zookeeper), &["isr = [\"broker-1\"]"]);

    let bars = "2026-01-05T03:00:00,000 | INFO | KafkaConfig values:\n node.id = 1\n min.insync.replicas = 2\n \
                group.consumer.assignors = [org.apache.kafka.coordinator.group.assignor.RangeAssignor]\n";
    assert_has(&imported(bars), &["\"min.insync.replicas\" = 2", "!assignors"]);

    let full = "\njava.io.IOException: No space left on device";
    let checkpoint = format!("Error while writing to checkpoint file /a/b (LogDirFailureChannel){full}");
    let after_start = |line| imported(log(&[("00:00", SERVES), ("05:00", line)]));
    assert_has(&after_start(&checkpoint), &["disk_full = ", "!for = "]);
    assert_has(&after_start(&format!("Uncaught exception{full}")), &["03:05:00, node 1 had no space"]);
}
