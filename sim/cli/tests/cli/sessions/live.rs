//! Tests the figures and words on the live page.

use trial_node::Span;
use trial_runner::OutsideHost::Shared;

use super::CLUSTER;
use super::losses::inject;
use super::script::{Script, records};
use crate::harness::folder;

/// Each partition has one replica, and the third broker has none.
const TWO_PARTITIONS: &str = r#"
duration = "8s"
cluster = { nodes = 3, config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 3 } }
topic = [{ name = "in", partitions = 2, replication_factor = 1, assignments = [["broker-1"], ["broker-2"]] }]
workload = [{ kind = "produce", topic = "in", rate = "10/s", keys = 100 }]
"#;

#[track_caller]
fn shows(script: &mut Script, words: &str) {
    let page = script.page();
    assert!(page.contains(words), "{words}\n{}", page.split("<svg").next().unwrap());
}

#[test]
fn a_lag_covers_the_partitions_without_an_offset() {
    let one_broker = CLUSTER.replace("\"in\"\npartitions = 1", "\"in\"\npartitions = 2");
    let scenario =
        format!("{one_broker}[[workload]]\nkind = 'produce'\ntopic = 'in'\nrate = '10/s'\nkeys = 100");
    let mut script = Script::start(&folder("sessions-lag"), &scenario);
    script.wait(Span::from_secs(6));
    script.join(Shared);
    shows(&mut script, "nothing committed yet");

    script.wait(Span::from_secs(10));
    assert_eq!(script.commit(Shared, 4), 0);
    shows(&mut script, ">46 records, ");
}

#[test]
fn a_group_does_not_look_well_or_vanish_during_an_outage() {
    let mut has_seen = [false; 2];

    for broker in ["broker-1", "broker-2", "broker-3"] {
        let reader =
            "{ kind = 'consume', topic = 'in', group = 'g', config = { 'auto.commit.interval.ms' = 500 } }";
        let scenario = TWO_PARTITIONS.replace("keys = 100 }", &format!("keys = 100 }}, {reader}"));
        let mut script = Script::start(&folder("sessions-lag-outage"), &scenario);
        script.wait(Span::from_secs(15));
        shows(&mut script, ">0 records, ");

        inject(&mut script, &format!(r#"{{"power_off": "{broker}"}}"#));
        let page = script.page();
        let is_missing = page.contains("A coordinator is down");
        assert_eq!(is_missing, !page.contains(r#"<th class="text">g</th>"#));
        let is_unknown = page.contains("unknown while a leader is down");
        assert_eq!(is_unknown, !is_missing && broker != "broker-3");
        has_seen = [has_seen[0] || is_missing, has_seen[1] || is_unknown];
    }
    assert_eq!(has_seen, [true; 2]);
}

#[test]
fn a_split_of_the_network_is_on_the_cards_of_both_sides() {
    let mut script = Script::start(&folder("sessions-split"), TWO_PARTITIONS);
    script.wait(Span::from_secs(2));
    inject(&mut script, r#"{"partition": {"between": [["broker-1"], ["broker-2"]]}}"#);

    let page = script.page();
    let cards = page.split("<div class=\"card ").skip(1).map(|card| {
        let (_, note) = card.split_once("<p class=\"note\">").unwrap();
        (card.contains(">split<"), note.split_once('<').unwrap().0)
    });
    assert_eq!(
        Vec::from_iter(cards),
        [
            (true, "Cannot reach broker-2"),
            (true, "Cannot reach broker-1"),
            (false, "Leads 0 partitions, in the ISR of 0")
        ]
    );
}

#[test]
fn a_marker_is_no_record() {
    let mut script = Script::start(&folder("sessions-markers"), CLUSTER);
    script.join(Shared);
    let mut producer = script.producer(Shared, true);
    script.produce(&mut producer, "in", &records(&["x"; 10]));
    script.send_offset(&producer, 4);
    script.commit_transaction(&producer);
    script.wait(Span::from_secs(1));

    shows(&mut script, r#"<td>10</td>"#);
    shows(&mut script, ">6 records, ");
    script.fetch(Shared, "in", 0);
    assert_eq!(script.stop().outside.unwrap().fetched_records, 10);
}
