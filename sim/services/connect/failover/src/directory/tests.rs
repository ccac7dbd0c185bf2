//! A planned move from A to B, in which the test plays the clients and the mirror.

use serde_json::{from_value, json};
use trial_unit_test_rig::{BROKER as SOURCE, Rig};

use super::*;
use crate::plan::{MovedGroup, Plan, Route, Stay, Step, Topology};

const TARGET: &str = "target";
const DIRECTORY: &str = "directory";

const WRITING: Query = Query { route: 0, cluster: 0, client: 0, stopped_for: None };
const STOPPED: Query = Query { stopped_for: Some(0), ..WRITING };
const READING: Query = Query { route: 1, ..WRITING };

fn plan() -> Plan {
    let route = |workload, host: &str| Route {
        workload: from_value(workload).unwrap(),
        index: 0,
        hosts: [(0, vec![host.to_owned()])].into(),
        stays: [(None, 0), (Some(0), 1)]
            .map(|(step, cluster)| Stay { step, cluster, topics: Vec::new() })
            .into(),
    };
    let routes = vec![
        route(json!({ "produce": { "topic": "orders", "rate": "1/s" } }), "shop"),
        route(json!({ "consume": { "topic": "orders", "group": "billing" } }), "biller"),
    ];

    let group = MovedGroup { topics_before: vec!["orders".into()], ..MovedGroup::default() };
    let step = Step {
        entry: from_value(json!({ "at": "0s", "planned": true })).unwrap(),
        from: 0,
        to: 1,
        producers: [("orders".into(), Vec::new())].into(),
        groups: [("billing".into(), group)].into(),
        left_behind: Vec::new(),
    };
    Plan { topology: Topology::with_copy("orders"), steps: vec![step], routes }
}

/// Begins the move. The source has the records `a` and `b`, and an empty partition.
fn moving() -> Rig {
    let mut rig = Rig::new();
    rig.create_topic("orders", 2, &[]);
    rig.produce("orders", &["a", "b"]);
    rig.add_cluster(TARGET, &[]);
    rig.create_topic("A.orders", 2, &[]);

    let clusters = [SOURCE, TARGET].map(|broker| Access::to(rig.on(broker))).into();
    rig.start::<DirectoryNode>(DIRECTORY, &[PORT], DirectoryConfig { plan: Arc::new(plan()), clusters });
    rig
}

fn catch_up(rig: &mut Rig) {
    rig.on(TARGET).produce("A.orders", &["a", "b"]);
    rig.on(SOURCE).commit("billing", "orders", 2);
}

fn look_up(rig: &mut Rig, query: Query) -> Listing {
    Listing::from_response(&rig.http(DIRECTORY, query.to_request())).unwrap()
}

fn waits_for(rig: &mut Rig) -> String {
    rig.advance(Span::from_secs(2));
    rig.node::<DirectoryNode>(DIRECTORY).obstacle().map_or("nothing".to_owned(), |(_, obstacle)| obstacle)
}

fn moved_to(offset: i64) -> Listing {
    Listing {
        stay: 1,
        frozen_by: None,
        offsets: vec![StartOffset { topic: "A.orders".into(), partition: 0, offset }],
    }
}

#[test]
fn a_move_waits_for_the_writers_then_the_mirror_and_then_the_group() {
    let mut rig = moving();
    assert_eq!(look_up(&mut rig, WRITING).frozen_by, Some(0));
    // The standby's word does not count for the producer in A.
    look_up(&mut rig, Query { cluster: 1, ..STOPPED });
    assert_eq!(waits_for(&mut rig), "shop to stop writing");

    look_up(&mut rig, STOPPED);
    // The duplicate makes the offsets of the copy differ.
    rig.on(TARGET).produce("A.orders", &["a", "a"]);
    assert_eq!(waits_for(&mut rig), "the mirror to copy the last record of orders-0");

    rig.produce("A.orders", &["b"]);
    rig.on(SOURCE).commit("billing", "orders", 1);
    assert_eq!(waits_for(&mut rig), "the group billing to read and commit the last records");
    assert_eq!(look_up(&mut rig, READING), Listing::default());

    rig.commit("billing", "orders", 2);
    assert_eq!(waits_for(&mut rig), "nothing");
    assert_eq!(look_up(&mut rig, READING), moved_to(3));
}

#[test]
fn a_commit_past_the_known_end_makes_it_look_for_the_end_again() {
    let mut rig = moving();
    rig.produce("A.orders", &["a", "b"]);
    look_up(&mut rig, STOPPED);
    waits_for(&mut rig);

    rig.on(SOURCE).produce("orders", &["c"]);
    rig.commit("billing", "orders", 3);
    assert_eq!(waits_for(&mut rig), "the mirror to copy the last record of orders-0");

    rig.on(TARGET).produce("A.orders", &["c"]);
    waits_for(&mut rig);
    assert_eq!(look_up(&mut rig, READING), moved_to(3));
}

#[test]
fn a_move_outlasts_a_long_outage_of_the_source() {
    let mut rig = moving();
    catch_up(&mut rig);
    rig.crash(SOURCE);
    look_up(&mut rig, STOPPED);
    rig.advance(Span::from_secs(70));
    assert_eq!(waits_for(&mut rig), "an answer from A");

    rig.restart(SOURCE);
    rig.until("the move", |rig| rig.node::<DirectoryNode>(DIRECTORY).obstacle().is_none());
    assert_eq!(look_up(&mut rig, READING), moved_to(2));
}

#[test]
fn a_restart_begins_an_open_move_again_and_keeps_a_finished_one() {
    let mut rig = moving();
    look_up(&mut rig, STOPPED);
    rig.restart(DIRECTORY);
    catch_up(&mut rig);
    assert_eq!(waits_for(&mut rig), "shop to stop writing");

    look_up(&mut rig, STOPPED);
    rig.until("the move", |rig| look_up(rig, READING).stay == 1);
    rig.power_off(DIRECTORY);
    rig.restart(DIRECTORY);
    assert_eq!(look_up(&mut rig, READING), moved_to(2));
}
