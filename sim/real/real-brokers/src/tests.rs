//! Tests the parts that need no broker. `sim/cli/tests/cli/real_brokers.rs` runs a whole cluster.

use std::process::Command;

use tempfile::TempDir;
use trial_disk::{DiskFault, DiskPart};
use trial_faults::Fault;
use trial_node::{LeaderEpoch, NodeId};
use trial_process::Launch;
use trial_sorted::SortedMap;
use trial_wire::frame::{decode_request_frame, encode_request_frame};
use trial_wire::messages::create_topics_request::CreatableTopic;
use trial_wire::messages::{BrokerId, CreateTopicsRequest};
use trial_wire::{RequestKind, StrBytes, TopicName};
use trial_world::ServerRole;

use crate::disk::Disk;
use crate::kafka::{self, QuorumState};
use crate::ports::{Ports, loopback};
use crate::server::Site;
use crate::surveyor::{Awake, Surveyor};
use crate::throttle::Throttle;
use crate::trail::Mark;
use crate::{ClusterPlan, Placement, ServerPlan, Trail, placement, relay};

fn site() -> (TempDir, Site) {
    let home = tempfile::tempdir().unwrap();
    let role = ServerRole { node: NodeId(1), is_broker: true, is_voter: true };
    let plan = ServerPlan { host: "broker-1".to_owned(), role, rack: None, starts_late: false };
    let ports = Ports { replication_relay: 1, controller_relay: 2, client: 3, replication: 4, controller: 5 };
    let site = Site { plan, home: home.path().to_owned(), ports, is_seeded: false };
    std::fs::create_dir(site.disk()).unwrap();
    (home, site)
}

/// Runs a script on the disk, as a broker would, and returns its output.
fn run(site: &Site, disk: &Disk, script: &str) -> String {
    let mut launch = Launch::default();
    disk.controls.attach(&mut launch);
    let ended = Command::new("sh").args(["-c", script]).envs(launch.env).current_dir(site.disk()).output();
    String::from_utf8(ended.unwrap().stdout).unwrap()
}

#[test]
#[cfg(target_os = "linux")]
fn a_power_loss_keeps_what_was_synced_or_written_back() {
    use trial_node::{Span, Time};

    let (_home, site) = site();
    let mut disk = Disk::new(&site, 1).unwrap();
    run(&site, &disk, "printf old >b.log");
    disk.tend(Time::ZERO).unwrap();
    run(&site, &disk, "printf young >>b.log; printf synced >a.log; sync a.log; printf dirty >>a.log");
    // A truncation must not let new bytes pass for the synced ones.
    run(&site, &disk, "printf gone >c.log; sync c.log; truncate -s 0 c.log; printf new >>c.log");
    disk.tend(Time::ZERO + Span::from_secs(30)).unwrap();

    assert_eq!(disk.lose_power().unwrap(), 13);
    assert_eq!(run(&site, &disk, "cat a.log b.log c.log"), "syncedold");
}

#[test]
#[cfg(target_os = "linux")]
fn a_lost_fsync_acts_only_when_the_power_goes() {
    let (_home, site) = site();
    let mut disk = Disk::new(&site, 1).unwrap();
    let fault = Fault::Disk { on: (), part: DiskPart::Everything, what: DiskFault::LostFsync };
    disk.inject(&fault).unwrap();
    run(&site, &disk, "printf synced >a.log; sync a.log");
    assert!(!disk.has_acted(&fault));

    assert_eq!((disk.lose_power().unwrap(), disk.has_acted(&fault)), (6, true));
}

#[test]
fn a_replaced_directory_takes_no_other_with_it() {
    let (_home, site) = site();
    let mut disk = Disk::new(&site, 1).unwrap();
    run(&site, &disk, "mkdir -p disk/orders-0 disk-2; touch disk/orders-0/a.log disk-2/b.log");
    let what = DiskFault::FileLost { file: "*".to_owned() };
    let fault = Fault::Disk { on: (), part: DiskPart::LogDir("disk".to_owned()), what };

    assert!(disk.inject(&fault).unwrap());
    assert_eq!(run(&site, &disk, "find *"), "disk-2\ndisk-2/b.log\n");
    assert!(!disk.inject(&fault).unwrap());
}

#[test]
fn a_scenario_can_neither_leave_its_disk_nor_add_a_line() {
    let (_home, site) = site();
    let written =
        [("log.dirs", "/../../etc, /data/"), ("listeners", "A://0.0.0.0:1"), ("a", "1\nmetric.reporters=X")];
    let config = written.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let text =
        kafka::properties(&kafka::config(&ClusterPlan { config, ..ClusterPlan::default() }, &[], &site));

    assert!(text.contains(&format!("\nlog.dirs={0}/etc,{0}/data\n", site.disk().display())), "{text}");
    assert!(text.starts_with("a=1\\u000ametric.reporters=X\n") && !text.contains("0.0.0.0"), "{text}");
}

#[test]
fn a_block_with_a_taken_port_is_passed_over() {
    let (first, relays) = Ports::reserve().unwrap();
    let _stranger = std::net::TcpListener::bind(loopback(first.controller)).unwrap();
    drop(relays);

    assert_eq!(first.taken(), Some(first.controller));
    assert_ne!(Ports::reserve().unwrap().0.client, first.client);
}

#[test]
fn the_client_id_names_the_sender() {
    let sender =
        |id: &str| relay::sender(&[&[0; 9][..], &[id.len() as u8], id.as_bytes(), b"7"].concat()).ok();
    for id in ["12", "raft-client-12", "broker-12-fetcher-3", "broker-12-txn-marker-sender"] {
        assert_eq!(sender(id), Some(NodeId(12)), "{id}");
    }
    assert_eq!(sender("stranger"), None);
}

#[test]
fn a_survey_never_goes_back_to_a_broker_that_is_cut_off() {
    let broker = |node, epoch, leader: Option<i32>, end| Awake {
        node: NodeId(node),
        client_port: None,
        signs: None,
        quorum: QuorumState { epoch: LeaderEpoch(epoch), leader: leader.map(NodeId), log_end: end },
    };
    let mut surveyor = Surveyor::default();
    let mut choose = |ready: &[&Awake]| surveyor.choose_informant(ready).map(|node| node.0);
    let candidate = broker(1, 9, None, 10);

    assert_eq!(choose(&[&broker(1, 1, Some(2), 10), &broker(2, 1, Some(2), 5)]), Some(1));
    assert_eq!(choose(&[&candidate, &broker(2, 1, Some(2), 20)]), Some(1));
    assert_eq!(choose(&[&candidate, &broker(2, 1, Some(2), 20)]), Some(2));
    assert_eq!(choose(&[&candidate]), None);
}

#[test]
fn a_throttle_passes_a_burst_and_then_keeps_the_order() {
    let mut throttle = Throttle::default();
    throttle.waiting.extend((0..=255).map(|number| bytes::Bytes::from(vec![number])));
    assert_eq!(std::iter::from_fn(|| throttle.release()).count(), 200);

    throttle.refill();
    assert_eq!(Vec::from_iter(std::iter::from_fn(|| throttle.release()).flatten()), [200, 201]);
}

#[test]
fn an_internal_topic_gets_the_simulated_replicas_if_its_size_is_the_same() {
    let name = TopicName::from(StrBytes::from_static_str("__consumer_offsets"));
    let simulated = Placement::from([(name.clone(), vec![vec![NodeId(3), NodeId(1)]])]);
    let placed = |replicas| {
        let topic = CreatableTopic::default()
            .with_name(name.clone())
            .with_num_partitions(1)
            .with_replication_factor(replicas);
        let mut out = bytes::BytesMut::new();
        encode_request_frame(
            9,
            7,
            "1",
            &CreateTopicsRequest::default().with_topics(vec![topic]).into(),
            &mut out,
        )
        .unwrap();
        decode_request_frame(placement::place(&simulated, &out.freeze().slice(4..))?).ok()
    };

    let Some((header, RequestKind::CreateTopics(request))) = placed(2) else { panic!("it was not placed") };
    assert_eq!((header.correlation_id, request.topics[0].num_partitions), (9, -1));
    assert_eq!(request.topics[0].assignments[0].broker_ids, [BrokerId(3), BrokerId(1)]);
    assert!(placed(3).is_none());
}

#[test]
fn a_run_that_parts_names_the_tool_that_changed() {
    let trail = |[inputs, trial, java, trace_hash]: [&str; 4]| Trail {
        inputs: inputs.to_owned(),
        trace_hash: trace_hash.to_owned(),
        tools: SortedMap::from([
            ("Trial".to_owned(), trial.to_owned()),
            ("Java".to_owned(), java.to_owned()),
        ]),
        ..Trail::default()
    };
    let remark = |run| trail(run).remark_on(&trail(["orders", "1.0", "17", "a"]));

    assert_eq!(remark(["orders", "1.0", "21", "a"]), None);
    assert_eq!(remark(["other", "1.0", "17", "b"]), None);
    assert!(remark(["orders", "1.0", "17", "b"]).unwrap().ends_with("are the same"));
    assert!(remark(["orders", "1.0", "21", "b"]).unwrap().ends_with("differed; Java changed from 17 to 21"));
    assert!(remark(["other", "1.1", "17", "b"]).unwrap().ends_with("Trial changed from 1.0 to 1.1"));
}

#[test]
fn trails_tell_where_two_runs_parted() {
    let hashes = |hash| SortedMap::from([("broker-1".to_owned(), 0), ("broker-2".to_owned(), hash)]);
    let trail = |schedules: [u64; 3], segments, trace_hash: &str| Trail {
        inputs: String::new(),
        tools: SortedMap::new(),
        trace_hash: trace_hash.to_owned(),
        segments: hashes(segments),
        marks: (0..)
            .zip(schedules)
            .map(|(second, hash)| Mark { at_ns: second * 1_000_000_000, schedules: hashes(hash) })
            .collect(),
    };
    let parting =
        |other| String::from_iter(trail([1, 2, 3], 4, "a").parting(&other).map(|it| it.to_string()));

    assert_eq!(parting(trail([1, 2, 3], 4, "a")), "");
    assert_eq!(
        parting(trail([1, 2, 9], 9, "b")),
        "the threads of broker-2 first ran differently between 1 s and 2 s"
    );
    assert!(parting(trail([9, 9, 9], 9, "b")).ends_with("while the cluster formed"));
    assert!(parting(trail([1, 2, 3], 9, "b")).ends_with("the segments of broker-2 differ"));
    assert!(parting(trail([1, 2, 3], 4, "b")).ends_with("some message differed"));
}
