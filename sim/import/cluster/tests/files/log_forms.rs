//! The forms in which the same logs arrive, the account of each file, and logs that contradict themselves.

use super::*;

const ID: &str = "AAAAAAAAAAAAAAAAAAAAQg";

/// A line of a log: the second of the minute, the node, and the message.
type Line = (u32, u32, String);

fn imported(text: &str) -> String {
    import_named(&[("export", text)], &["export"], &ImportOptions::default())
}

fn in_whole_seconds(lines: &[Line]) -> String {
    lines
        .iter()
        .map(|(second, _, text)| format!("2026-01-05 03:00:{second:02} INFO  [main] A:66 - {text}\n"))
        .collect()
}

/// Only the source of a line tells whose config it is, and whose disk fails.
fn two_nodes() -> Vec<Line> {
    let lines = [
        (1, 1, "KafkaConfig values:"),
        (1, 2, "KafkaConfig values:"),
        (1, 1, "\tmessage.max.bytes = 1001"),
        (1, 2, "\tmessage.max.bytes = 1002"),
        (1, 1, "\tnode.id = 1"),
        (1, 2, "\tnode.id = 2"),
        (5, 1, "[KafkaRaftServer nodeId=1] Kafka Server started"),
        (6, 2, "[KafkaRaftServer nodeId=2] Kafka Server started"),
        (30, 1, "Stopping serving logs in dir /a"),
    ];
    lines.map(|(second, node, text)| (second, node, text.to_owned())).into()
}

#[test]
fn json_of_any_shape_and_order_keeps_its_nodes_apart() {
    // Each has its envelope, if any, and one event.
    let shapes = [
        ("", "{'instant':{'epochSecond':$S,'nanoOfSecond':0},'message':$M,'host':'$N','source':{'line':$S}}"),
        ("", "{'@timestamp':'$T','log.level':'INFO','message':$M,'host.name':'$N'}"),
        ("", "{'__REALTIME_TIMESTAMP':'$S000000','MESSAGE':$M,'_HOSTNAME':'$N'}"),
        ("", "{'labels':{'pod':'$N'},'line':$M,'timestamp':'$T'}"),
        ("", "{'preview':false,'result':{'_raw':$M,'_time':'$T','host':'$N'}}"),
        ("", "$N  | {'log':$M,'stream':'stdout','time':'$T'}"),
        ("", "{'log':$J,'container_name':'$N'}"),
        ("[*]", "{'date':$S.0,'log':$M,'kubernetes':{'host':'h','pod_name':'$N'}}"),
        ("[*]", "{'jsonPayload':{'message':$M},'resource':{'labels':{'pod_name':'$N'}},'timestamp':'$T'}"),
        ("[*]", "{'when':'$T','what':$M,'node':'$N'}"),
        ("", "$N: [$S.0, {'log':$M}]"),
        ("{'fields':['_time','host','_raw'],'rows':[*]}", "['$T','$N',$M]"),
        ("{'data':{'result':[*]}}", "{'stream':{'pod':'$N'},'values':[['$S000000000',$M]]}"),
        ("{'hits':{'hits':[*]}}", "{'_source':{'@timestamp':'$T','message':$M,'host':{'name':'$N'}}}"),
        ("{'hits':{'hits':[*]}}", "{'fields':{'@timestamp':['$T'],'message':[$M],'host.name':['$N']}}"),
        (
            "{'events':[*]}",
            "{'ingestionTime':1800000000000,'timestamp':$S000,'message':$M,'logStreamName':'$N'}",
        ),
        (
            "{'results':[*]}",
            "[{'field':'@timestamp','value':'$T'},{'field':'@message','value':$M},{'field':'@logStream','value':'$N'}]",
        ),
        ("{'data':[*]}", "{'attributes':{'timestamp':'$T','message':$M,'host':'h','tags':['pod_name:$N']}}"),
    ];
    for (envelope, shape) in shapes {
        let event = |(second, node, text): &Line| {
            let inner = serde_json::json!({ "message": text, "timestamp": "$T" }).to_string();
            let event = shape.replace("$J", &format!("{inner:?}")).replace("$M", &format!("{text:?}"));
            let event = event.replace("$T", &format!("2026-01-05T03:00:{second:02}Z"));
            event.replace("$S", &(1_767_582_000 + second).to_string()).replace("$N", &format!("kafka-{node}"))
        };
        let mut events = Vec::from_iter(two_nodes().iter().map(event));
        for round in 0..3 {
            let text = if envelope.is_empty() {
                events.join("\r\n")
            } else {
                envelope.replace('*', &events.join(","))
            };
            let text = text.replace('\'', "\"");
            let pretty = text.parse().ok().map(|json: serde_json::Value| format!("{json:#}"));
            for text in pretty.into_iter().chain([text]) {
                let wanted =
                    ["= 1001", "= 1002", "disk_error = { on = \"broker-1\"", "T03:00:29", "!skipped"];
                assert_has(&(imported(&text) + shape), &wanted);
            }
            // The last round has the newest first, but the lines of one moment in their order.
            events[3 * round..].reverse();
        }
    }
}

#[test]
fn an_export_that_is_cut_off_gives_its_whole_events() {
    let event = r#"{"timestamp":1767582000000,"message":"[BrokerServer id=1] shutting down"}"#;
    let scenario = imported(&format!("{{\"events\":[{event},{}", &event[..40]));
    assert_has(&scenario, &["restart = \"broker-1\"", "invalid or cut off"]);
}

#[test]
fn the_newest_line_may_come_first() {
    let mut lines =
        Vec::from_iter(two_nodes().into_iter().filter(|(second, node, _)| *second > 1 && *node == 1));
    lines.insert(0, (1, 1, "KafkaConfig values: \n\tmessage.max.bytes = 1001\n\tnode.id = 1".to_owned()));
    let text = in_whole_seconds(&lines);
    assert_has(&imported(&text), &["= 1001", "disk_error"]);

    lines.reverse();
    assert_eq!(imported(&in_whole_seconds(&lines)), imported(&text));
    assert_eq!(imported(&Vec::from_iter(text.lines().rev()).join("\n")), imported(&text));
}

fn leads(second: u32, broker: u32, partition: &str, epoch: u32) -> Line {
    let text = format!(
        "[Broker id={broker}] Leader {partition} with topic id Some({ID}) starts at leader epoch {epoch} \
        from offset 0 with partition epoch {epoch}, high watermark 0, ISR [1,2]"
    );
    (second, broker, text)
}

fn controller(second: u32, text: &str) -> Line {
    (second, 9, format!("[QuorumController id=9] {text}"))
}

/// The topic `a` is created across the end of a second, and gets another partition at second 20.
fn growing_topic(more: &[Line]) -> String {
    let creates =
        |name| format!("Replayed PartitionRecord for new partition {name} with replicas=[1, 2], leader=1");
    let lines = [
        controller(0, "Becoming the active controller at epoch 1"),
        controller(1, &format!("Replayed TopicRecord for topic a with topic ID {ID}.")),
        controller(1, &creates("a-0")),
        controller(2, &creates("a-1")),
        controller(20, &creates("a-2")),
    ];
    imported(&in_whole_seconds(&[&lines, more].concat()))
}

#[test]
fn lines_of_one_second_follow_the_controller_and_the_epochs() {
    let scenario = growing_topic(&[leads(20, 1, "a-2", 0), leads(25, 1, "a-0", 2), leads(25, 2, "a-0", 1)]);
    assert_has(&scenario, &["partitions = 2", "add_partitions = { a = 3 }"]);
    let leaders = Vec::from_iter(scenario.lines().filter_map(|line| line.strip_prefix("leader = ")));
    assert_eq!(leaders, ["\"broker-2\"", "\"broker-1\""]);
}

#[test]
fn kubectl_supplies_the_fraction_of_a_second() {
    let text = "2026-01-05T02:00:01.1Z 2026-01-05 03:00:01 INFO [BrokerServer id=1] shutting down\n\
                2026-01-05T02:00:09.8Z 2026-01-05 03:00:09 INFO [SharedServer id=1] Starting SharedServer\n";
    assert_has(&imported(text), &["for = \"8.7s\"", "T03:00:01"]);
}

#[test]
fn a_move_is_read_in_the_words_of_kafka_4_4() {
    let state = "replicas=[3, 2, 1], removingReplicas=[1], addingReplicas=[3]";
    let moves = format!(
        "Replayed partition assignment change Record(partitionId=0, topicId={ID}, {state}) for topic a. (isr: [1, 2] -> [1, 2])"
    );
    let skips = format!(
        "[Broker id=1] Skipped the become-leader state change for a-0 with topic id Some({ID}), partition \
        registration PartitionRegistration({state}, isr=[1, 2], leader=1) and isNew=false"
    );
    for line in [controller(25, &moves), (25, 1, skips.clone())] {
        assert_has(
            &growing_topic(&[line]),
            &["reassign = { a-0 = [\"broker-3\", \"broker-2\"] }", "!\"a.\"", "!could not"],
        );
    }
    let reworded = growing_topic(&[(25, 1, skips.replace("PartitionRegistration", "Other"))]);
    assert_has(&reworded, &["could not read 1 line with \"Skipped the become-\""]);
}

#[test]
fn a_history_that_no_cluster_can_have_is_refused() {
    let of_other = (23, 1, leads(23, 1, "a-0", 1).2.replace("Qg", "Rg"));
    let cases = [
        (vec![leads(10, 1, "a-2", 0)], "a-2 has a leader before the controller adds it"),
        (vec![leads(22, 1, "a-0", 1), leads(23, 2, "a-0", 1)], "brokers 1 and 2 both lead a-0"),
        (vec![leads(22, 1, "a-0", 1), leads(23, 1, "b-0", 1)], "a and b have the same id"),
        (vec![leads(22, 1, "a-0", 1), of_other, leads(24, 1, "a-0", 2)], "two topics named a"),
        (vec![(22, 1, "\nTopic: a Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,7".to_owned())], "broker 7"),
    ];
    for (lines, wanted) in cases {
        assert_has(&growing_topic(&lines), &["contradicts itself", wanted]);
    }
}

#[test]
fn each_file_gets_an_account() {
    trial_parts::install();
    let log = in_whole_seconds(&[leads(1, 1, "a-0", 0), controller(2, "Hello.")]);
    let files = [
        ("a.log", &*log),
        ("b.json", "{\"time\":1767582000,\"log\":\"Hello.\"}\n{\"time\":1767582001,\"log\":\"Bye.\"}\n"),
        ("c.properties", "node.id=1\nnum.partitions=2\nmy.plugin=hunter2"),
        (
            "d.yaml",
            "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: { name: b }\n---\nkind: Secret",
        ),
        ("e.txt", "hello"),
    ];
    let files = files.into_iter().map(|(name, text)| (name.to_owned(), text.to_owned())).collect();
    let imported = trial_import::from_contents(files, &ImportOptions::default()).unwrap();
    expect![[r#"
        read a.log as a log: understood 1 of 2 lines
        read e.txt: understood 0 of 1 line
        read b.json as a log in JSON: understood 0 of 2 lines
        read d.yaml as an operator's resources: understood 1 of 2 documents
        read c.properties as a server's properties: understood 2 of 3 settings"#]]
    .assert_eq(&Vec::from_iter(imported.files.iter().map(ToString::to_string)).join("\n"));
}

const REGISTERS: &str = "Registering a new incarnation of broker 1. New incarnation ID is b.";
const UNFENCES: &str = "The request from broker 1 to unfence has been granted";

/// Broker 1 starts again at second 20, and serves from second 30 on.
fn restart(of_controller: &[(u32, &str)]) -> String {
    let own = [
        (5, "[BrokerServer id=1] shutting down"),
        (20, "[SharedServer id=1] Starting SharedServer"),
        (30, "[BrokerLifecycleManager id=1] The broker has been unfenced"),
        (30, "[KafkaRaftServer nodeId=1] Kafka Server started"),
    ];
    let mut lines = Vec::from(own.map(|(second, text)| (second, 1, text.to_owned())));
    lines.extend(of_controller.iter().map(|(second, text)| controller(*second, text)));
    imported(&in_whole_seconds(&lines))
}

#[test]
fn a_start_shows_that_the_clock_of_the_controller_is_off() {
    let elected = (0, "Becoming the active controller at epoch 1");
    for (registered, unfenced) in [(33, 33), (25, 34), (10, 20)] {
        assert_has(&restart(&[elected, (registered, REGISTERS), (unfenced, UNFENCES)]), &["clocks differ"]);
    }

    // These logs do not overlap, so they can show two starts.
    assert_has(&restart(&[(50, REGISTERS), (50, UNFENCES)]), &["restart = ", "starts at different times"]);
}

#[test]
fn a_clock_that_is_slightly_ahead_gives_no_kill() {
    for second in [29, 30, 31, 32] {
        let lines = ["Fencing broker 1 because its session has timed out", REGISTERS, UNFENCES];
        assert_has(&restart(&lines.map(|text| (second, text))), &["restart = ", "!kill = "]);
    }
}

#[test]
fn faults_that_rest_on_two_clocks_get_a_note() {
    assert_has(&restart(&[(25, REGISTERS), (29, UNFENCES)]), &["the hosts' clocks"]);
    assert_has(&restart(&[]), &["restart = ", "!the hosts' clocks"]);
}

#[test]
fn a_search_that_lacks_hits_gets_a_note() {
    let hit =
        "{'@timestamp':'2026-01-05T03:00:05Z','message':'[KafkaRaftServer nodeId=1] Kafka Server started'}";
    for (head, total, pages, wanted) in [
        ("", "{'value':1,'relation':'eq'}", 1, "!only some hits"),
        ("", "{'value':1,'relation':'gte'}", 1, "only some hits"),
        ("", "2", 1, "only some hits"),
        ("", "2", 2, "!only some hits"),
        ("'timed_out':true,", "1", 1, "only some hits"),
        ("'_shards':{'failed':1},", "1", 1, "only some hits"),
    ] {
        let page = format!("{{{head}'hits':{{'total':{total},'hits':[{{'_source':{hit}}}]}}}}\n");
        assert_has(&imported(&page.replace('\'', "\"").repeat(pages)), &[wanted]);
    }
}
