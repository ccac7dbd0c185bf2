//! Tests what Trial counts, judges and explains in sessions with external clients.

mod ending;
mod live;
mod losses;
mod script;

use std::path::{Path, PathBuf};

use expect_test::expect;
use serde_json::{Value, json};
use trial_node::Span;
use trial_reports::{LaneState, RunRecord, Verdict};
use trial_runner::OutsideHost::{App, Shared};
use trial_serve::ControlCommand;

pub use self::script::produce_request;
use self::script::{FILE, Script, records};
use crate::harness::{folder, text, trial_in};

const CLUSTER: &str = r#"
name = "session"
duration = "8s"
warmup = "3s"
settle = "12s"

[cluster]
nodes = 1

[cluster.config]
"group.initial.rebalance.delay.ms" = 0
"offsets.topic.num.partitions" = 1
"offsets.topic.replication.factor" = 1
"transaction.state.log.num.partitions" = 1
"transaction.state.log.replication.factor" = 1
"transaction.state.log.min.isr" = 1

[[topic]]
name = "out"
partitions = 1
replication_factor = 1

[[topic]]
name = "in"
partitions = 1
replication_factor = 1
"#;

/// Makes the broker change the checksum of every batch in `in`.
const REWRITING: &str =
    r#"config = { "message.timestamp.type" = "LogAppendTime", "compression.type" = "gzip" }"#;

#[track_caller]
fn printed(folder: &Path, command: &str, arguments: &[&str]) -> String {
    let output = trial_in(folder).args([command, FILE]).args(arguments).output().unwrap();
    assert_eq!(
        (output.status.code(), text(&output.stderr)),
        (Some(0), String::new()),
        "{}",
        text(&output.stdout)
    );
    text(&output.stdout)
}

#[test]
fn ids_that_external_clients_copy_mean_nothing() {
    for (topic, idempotent) in [("", true), ("", false), (REWRITING, true), (REWRITING, false)] {
        let workloads = format!(
            "[[workload]]\nkind = 'produce'\ntopic = 'in'\nrate = '10/s'\n\
             config = {{ 'enable.idempotence' = {idempotent} }}\n\
             [[workload]]\nkind = 'consume'\ntopic = 'in'\n"
        );
        let mut script = Script::start(&folder("sessions-copied"), &format!("{CLUSTER}{topic}\n{workloads}"));
        script.wait(Span::from_secs(1));

        let mut copies = script.fetch(Shared, "in", 0);
        assert!(copies.len() > 5 && !copies[0].headers.is_empty());
        copies.reverse();

        let mut producer = script.producer(Shared, false);
        for topic in ["out", "in", "in"] {
            script.write(Shared, topic, &copies);
            script.write(Shared, topic, &copies[..1]);
            script.produce(&mut producer, topic, &copies[2..]);
            script.write_and_leave(Shared, topic, &copies[1..3]);
            script.wait(Span::from_millis(300));
        }

        // The workload's own records would count as lost if they had no ids either.
        let record = script.end();
        assert_eq!(
            (&record.violations[..], record.verdict),
            (&[][..], Verdict::Pass),
            "{topic} {idempotent}"
        );
        assert_eq!((record.lost_records, record.duplicated_records, record.out_of_order_records), (0, 0, 0));
        assert_eq!((record.acked_records, record.latency_ns.end_to_end.count), (50, 50));
    }
}

#[test]
fn ids_mean_nothing_without_a_workload() {
    let mut script = Script::start(&folder("sessions-foreign"), CLUSTER);
    let mut foreign = records(&["from another run"]);
    foreign[0].headers.push(("trial-id".into(), Some(vec![0; 12].into())));

    script.write(Shared, "in", &foreign);
    assert_eq!(script.end().violations, []);
}

/// Records an application whose first instance is killed in a transaction. The second repeats that work, begins
/// another transaction and exits for good, long after the scenario's end.
fn killed_pipeline(test: &str) -> (PathBuf, RunRecord) {
    let folder = folder(&format!("sessions-{test}"));
    let app = "[[app]]\ncommand = ['(not recorded)']\ninstances = 2";
    let mut script = Script::start(&folder, &format!("{CLUSTER}{REWRITING}\n{app}"));
    script.write(Shared, "in", &records(&["a", "b", "c"]));

    script.join(App(0));
    let mut first = script.producer(App(0), true);
    let input = script.fetch(App(0), "in", 0);
    script.produce(&mut first, "out", &input[..2]);
    script.send_offset(&first, 2);
    script.order(ControlCommand::Fault(r#"{"kill": "app-0", "for": "2s"}"#.to_owned()));

    let mut second = script.producer(App(1), true);
    script.join(App(1));
    script.fetch(App(1), "in", 0);
    script.produce(&mut second, "out", &input[..2]);
    script.send_offset(&second, 2);
    script.commit_transaction(&second);
    assert_ne!(script.commit(App(0), 3), 0, "the group has a member");

    script.wait(Span::from_secs(20));
    assert_eq!(script.commit(App(0), 3), 0);
    script.fetch(App(1), "in", 2);
    script.fetch(Shared, "out", 0);
    script.produce(&mut second, "out", &input[2..]);
    script.write_and_leave(Shared, "in", &records(&["d", "e"]));
    script.order(ControlCommand::AppExited(1));
    (folder, script.end())
}

#[test]
fn a_session_counts_its_clients_work_and_says_what_it_did_not_judge() {
    let (folder, record) = killed_pipeline("counts");
    assert_eq!((&record.violations[..], &record.outages[..]), (&[][..], &[][..]));

    let lanes = record.timeline.lanes.iter().filter(|lane| lane.host.starts_with("app-"));
    let states = Vec::from_iter(lanes.map(|lane| Vec::from_iter(lane.states.iter().map(|span| span.state))));
    assert_eq!(
        states,
        [&[LaneState::Up, LaneState::Down, LaneState::Up][..], &[LaneState::Up, LaneState::Down]]
    );

    let replayed: Value = serde_json::from_str(&printed(&folder, "replay", &["--json"])).unwrap();
    let outside = &replayed["outside"];
    assert_eq!(replayed["trace_hash"], record.trace_hash);
    assert_eq!(outside["transactions"], json!({ "committed": 1, "aborted": 1, "open": 1 }));
    assert_eq!(outside["offset_commits"], json!({ "plain": 1, "transactional": 2, "refused": 1 }));
    assert_eq!(outside["unanswered_records"], 2);

    let summary = printed(&folder, "replay", &["--report", "report"]);
    let page = std::fs::read_to_string(folder.join("report/report.html")).unwrap();
    for phrase in [
        "1 committed, 1 aborted, 1 left open",
        "1 plain, 2 transactional, 1 refused",
        "whether your application lost, repeated or invented records",
        "trial test",
    ] {
        assert!(summary.contains(phrase) && page.contains(phrase), "{phrase}\n{summary}");
    }
}

#[test]
fn why_follows_a_record_through_external_clients() {
    let (folder, _) = killed_pipeline("why");
    let why = |record| printed(&folder, "why", &["--record", record]);

    expect![[r#"
        The cluster kept its guarantees: no check failed, but clients got errors.
          - Not judged here: whether your application lost, repeated or invented records; `trial test` judges that.
          - At 4.147 s, app-0 was killed (fault 1, until 6.147 s).
          - To see who wrote, fetched and committed a record, add --record PARTITION@OFFSET, as in --record out-0@6.

        Error: in group billing, the coordinator removed member script-dc9a058a-385f-dede-b9bf-4f0431780e9b, which sent no heartbeat for 6 s (session.timeout.ms) (2 times from 9.055 s to 15.061 s).
        Error: OffsetCommit of client `script` in group billing failed with UNKNOWN_MEMBER_ID: the commit comes from a client that has not joined the group, while the group has 1 member (once, at 9.068 s).
        Error: the coordinator aborted the transaction of billing-tx, which was open for more than 20 s (transaction.timeout.ms) (once, at 50 s).
    "#]].assert_eq(&printed(&folder, "why", &[]));
    expect![[r#"
        The record at in-0 offset 1 was written by outside (client script) at 3 s, outside any transaction. It was fetched 2 times, by app-0 and app-1, and group billing committed past it.
          - At 3 s, outside (client script) asked to write 3 records to in-0; the request succeeded.
          - At 3 s, broker-1 appended offsets 0 to 2 to in-0.
          - At 3 s, in-0 on broker-1 ends at 3, high watermark 3.
          - At 3.142 s, app-0 (client script) fetched in-0 offsets 0 to 2 with read_committed.
          - At 3.146 s, app-0 (client script) asked to commit in-0 offset 2 for group billing, in a transaction of billing-tx; the request succeeded.
          - At 4.147 s, app-0 was killed (fault 1, until 6.147 s).
          - At 5.148 s, app-1 (client script) asked to take over the transactional id billing-tx; the request was answered with CONCURRENT_TRANSACTIONS.
          - At 5.148 s, the coordinator on broker-1 aborted the transaction of billing-tx that began at 3.143 s.
          - At 6.147 s, app-0 started.
          - At 9.062 s, app-1 (client script) fetched in-0 offsets 0 to 2 with read_committed.
          - At 9.066 s, app-1 (client script) asked to commit in-0 offset 2 for group billing, in a transaction of billing-tx; the request succeeded.
          - At 9.067 s, app-1 (client script) asked to commit the transaction of billing-tx; the request succeeded.
          - At 9.067 s, the coordinator on broker-1 committed the transaction of billing-tx that began at 9.063 s.
          - At 9.067 s, group billing committed in-0 offset 2.
          - At 50.08 s, auditor read in-0 offsets 0 to 4.

        Error: in group billing, the coordinator removed member script-dc9a058a-385f-dede-b9bf-4f0431780e9b, which sent no heartbeat for 6 s (session.timeout.ms) (2 times from 9.055 s to 15.061 s).
        Error: OffsetCommit of client `script` in group billing failed with UNKNOWN_MEMBER_ID: the commit comes from a client that has not joined the group, while the group has 1 member (once, at 9.068 s).
        Error: the coordinator aborted the transaction of billing-tx, which was open for more than 20 s (transaction.timeout.ms) (once, at 50 s).
    "#]].assert_eq(&why("in-0@1"));
    expect![[r#"
        The record at out-0 offset 0 was written by app-0 (client script) at 3.144 s, in a transaction of billing-tx that was aborted. It was fetched once, by outside (read_committed hides it from the application), and no group has a committed offset past it.
          - At 3.144 s, app-0 (client script) asked to write 2 records to out-0; the request succeeded.
          - At 3.144 s, broker-1 appended offsets 0 to 1 to out-0.
          - At 3.144 s, out-0 on broker-1 ends at 2, high watermark 2.
          - At 4.147 s, app-0 was killed (fault 1, until 6.147 s).
          - At 5.148 s, app-1 (client script) asked to take over the transactional id billing-tx; the request was answered with CONCURRENT_TRANSACTIONS.
          - At 5.148 s, the coordinator on broker-1 aborted the transaction of billing-tx that began at 3.143 s.
          - At 6.147 s, app-0 started.
          - At 29.076 s, outside (client script) fetched out-0 offsets 0 to 5 with read_committed.

        Error: in group billing, the coordinator removed member script-dc9a058a-385f-dede-b9bf-4f0431780e9b, which sent no heartbeat for 6 s (session.timeout.ms) (2 times from 9.055 s to 15.061 s).
        Error: OffsetCommit of client `script` in group billing failed with UNKNOWN_MEMBER_ID: the commit comes from a client that has not joined the group, while the group has 1 member (once, at 9.068 s).
        Error: the coordinator aborted the transaction of billing-tx, which was open for more than 20 s (transaction.timeout.ms) (once, at 50 s).
    "#]].assert_eq(&why("out-0@0"));
    expect![[r#"
        out-0 offset 5 holds no record, but the marker of a transaction of billing-tx that was committed.
          - At 9.067 s, app-1 (client script) asked to commit the transaction of billing-tx; the request succeeded.
          - At 9.067 s, the coordinator on broker-1 committed the transaction of billing-tx that began at 9.063 s.
          - At 9.067 s, broker-1 appended offset 5 to out-0.

        Error: in group billing, the coordinator removed member script-dc9a058a-385f-dede-b9bf-4f0431780e9b, which sent no heartbeat for 6 s (session.timeout.ms) (2 times from 9.055 s to 15.061 s).
        Error: OffsetCommit of client `script` in group billing failed with UNKNOWN_MEMBER_ID: the commit comes from a client that has not joined the group, while the group has 1 member (once, at 9.068 s).
        Error: the coordinator aborted the transaction of billing-tx, which was open for more than 20 s (transaction.timeout.ms) (once, at 50 s).
    "#]].assert_eq(&why("out-0@5"));
    expect![[r#"
        The record at out-0 offset 6 was written by app-1 (client script) at 29.078 s, in a transaction of billing-tx that was aborted. No external client fetched it, and no group has a committed offset past it.
          - At 29.078 s, app-1 (client script) asked to write 1 record to out-0; the request succeeded.
          - At 29.078 s, broker-1 appended offset 6 to out-0.
          - At 29.078 s, out-0 on broker-1 ends at 7, high watermark 7.
          - At 30.079 s, app-1 shut down.
          - At 50 s, the coordinator on broker-1 aborted the transaction of billing-tx that began at 29.077 s, past its transaction.timeout.ms=20000.
          - No fault hit any of broker-1 and app-1 from 29.078 s to 50 s.

        Error: in group billing, the coordinator removed member script-dc9a058a-385f-dede-b9bf-4f0431780e9b, which sent no heartbeat for 6 s (session.timeout.ms) (2 times from 9.055 s to 15.061 s).
        Error: OffsetCommit of client `script` in group billing failed with UNKNOWN_MEMBER_ID: the commit comes from a client that has not joined the group, while the group has 1 member (once, at 9.068 s).
        Error: the coordinator aborted the transaction of billing-tx, which was open for more than 20 s (transaction.timeout.ms) (once, at 50 s).
    "#]].assert_eq(&why("out-0@6"));
}

#[test]
fn inspect_and_debug_name_the_hosts_of_external_clients() {
    let (folder, _) = killed_pipeline("inspect");
    let at = |time| {
        serde_json::from_str::<Value>(&printed(&folder, "inspect", &["--at", time, "--json"])).unwrap()
    };

    let working = at("4s");
    assert_eq!(working["groups"][0]["external_hosts"], json!(["app-0"]));
    assert_eq!(working["group_offsets"][0]["owners"], json!(["app-0"]));
    assert_eq!(working["open_transactions"][0]["external_host"], "app-0");
    assert_eq!(at("5s")["groups"][0]["external_hosts"], json!([]), "its only member was killed");

    let later = at("12s");
    assert_eq!(later["group_offsets"][0]["owners"], json!(["app-1"]));
    assert_eq!(later["group_offsets"][0]["committed"], 2);

    std::fs::write(folder.join("commands"), "step app-1 billing-tx end-txn").unwrap();
    let commands = std::fs::File::open(folder.join("commands")).unwrap();
    let stepped = text(&trial_in(&folder).args(["debug", FILE]).stdin(commands).output().unwrap().stdout);
    assert!(
        stepped.contains("app-1 (client script) asked to commit the transaction of billing-tx"),
        "{stepped}"
    );
}
