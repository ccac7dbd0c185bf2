//! The other readers of a recording: the debugger, the tables of one instant, archives and comparisons.

use std::io::Cursor;

use expect_test::expect_file;
use trial_runner::ReadScenario;
use trial_scenarios::Scenario;

use crate::built::*;
use crate::simulated::simulate;

const PIPELINE: &str = r#"
duration = "8s"
topic = [{ name = "orders", partitions = 1, replication_factor = 2 }, { name = "invoices", partitions = 1, replication_factor = 2 }]
workload = [
  { kind = "produce", topic = "orders", rate = "4/s" },
  { kind = "pipeline", from = "orders", to = "invoices", group = "billing" },
]
fault = [{ at = "6500ms", restart = "broker-2", for = "500ms" }]

[cluster]
nodes = 3
config = { "offsets.topic.num.partitions" = 1, "transaction.state.log.num.partitions" = 1, "group.initial.rebalance.delay.ms" = 0 }
"#;

const COMMANDS: [&str; 21] = [
    "kinds",
    "next 3",
    "goto 6s",
    "list 2",
    "next orders-0",
    "next broker-2 fault",
    "show",
    "step 4 produce-0",
    "rstep 2 ack",
    "back",
    "step 2 billing",
    "step 3 transaction",
    "next 2 output",
    "goto -1s",
    "goto +100ms",
    "show invoices",
    "goto end",
    "next",
    "next brokr-1",
    "goto 1h",
    "jump",
];

#[test]
fn the_debugger_steps_through_a_run_and_an_archive_keeps_it() {
    let (recording, record) = simulate(Scenario::from_toml("pipeline.toml", PIPELINE).unwrap());
    let mut debugger = Debugger::new(&recording, &record);

    let mut transcript = String::new();
    for command in COMMANDS {
        let output = debugger.execute(command).map_or_else(|error| error.to_string(), Option::unwrap);
        transcript += &format!("> {command}\n{output}\n");
    }
    expect_file!["wording/debugger.txt"].assert_eq(&transcript);
    assert_eq!(debugger.execute("quit"), Ok(None));

    let mut archive = Archive::create(Cursor::new(Vec::new()), &recording, &record).unwrap();
    let state = archive.state_at(ms(6_700)).unwrap();
    let shown = Snapshot::new(archive.roster(), &state, ms(6_700), &Selection::all(archive.roster()));
    debugger.goto("6700ms").unwrap();
    assert_eq!(Ok(Some(shown.to_string())), debugger.execute("show all"));
    assert_eq!(archive.trace_hash(), record.trace_hash);
}

#[test]
fn an_archive_keeps_the_facts_that_json_leaves_out_and_notices_damage() {
    let pending = Pending::new(Symptom::ServiceFailed, "the registry gave up").because("no such topic");
    let violated =
        run().write(5_000, 1, 0).missing(Subject::Lost).violate(END, Property::Liveness, None, None);
    let run = violated.last_violation(|violation| violation.facts.pending = Some(pending));

    let mut file = Cursor::new(Vec::new());
    Archive::create(&mut file, &run.recording, &run.record).unwrap();
    assert_eq!(Archive::open(file.clone()).unwrap().load().unwrap(), (run.recording, run.record));

    file.get_mut()[40] ^= 1;
    assert!(Archive::open(file).unwrap().load().is_err());
}

#[test]
fn two_runs_part_at_their_first_different_event() {
    let common = || run().write(5_000, 1, 0);
    let killed =
        common().kill(B1, 10_000, 11_000).elect(12_000, &[B2, B3], 2).with(|run| run.record.lost_records = 2);
    let paused =
        common().config(1, None, "linger.ms", "5").pause(B1, 10_500, 11_000).elect(13_000, &[B2, B3], 2);
    let rehashed = common().with(|run| run.record.trace_hash = "other".to_owned());

    let mut text = String::new();
    for (a, b) in [(&killed, &paused), (&common(), &common()), (&common(), &rehashed)] {
        text += &format!("{}\n\n", parting([("a", &a.recording, &a.record), ("b", &b.recording, &b.record)]));
    }
    expect_file!["wording/parting.txt"].assert_eq(&text);
}

#[test]
fn runs_do_not_part_at_their_own_numbers_or_at_checksums() {
    let parted = |a: &BuiltRun, b: &BuiltRun| {
        let parting = parting([("a", &a.recording, &a.record), ("b", &b.recording, &b.record)]);
        serde_json::to_value(parting).unwrap()["at_ns"].as_u64()
    };
    let story = |producer, partition, batch| {
        run()
            .by(producer)
            .on(partition)
            .write(5_000, 1, 0)
            .append(6_000, batch, 2)
            .pause(producer, 7_000, 8_000)
    };
    let usual = story(PRODUCER, ORDERS_1, 2);
    let renumbered = story(PRODUCER, INVOICES, 9).last_fault(|fault| fault.number = Some(7)).with(|run| {
        let roster = &mut run.recording.roster;
        roster.partitions.swap(ORDERS_1.0 as usize, INVOICES.0 as usize);
        roster.hosts.swap(PRODUCER.0 as usize, APP.0 as usize);
        roster.faults[0].hosts = vec![APP];
        for event in run.recording.events.iter_mut().filter(|event| event.host == PRODUCER) {
            event.host = APP;
        }
    });

    assert_eq!(parted(&usual, &renumbered), None);
    assert_eq!(parted(&usual, &story(PRODUCER, INVOICES, 2)), Some(ns(5_000)));
    assert_eq!(parted(&usual, &story(OTHER_PRODUCER, ORDERS_1, 2)), Some(ns(5_004)));
    assert_eq!(parted(&usual, &usual.clone().last_fault(|fault| fault.hosts = vec![B1])), Some(ns(7_000)));
}
