//! Bounds on lag, times per record that change, and the causes of a group that falls behind.

use trial_reports::{Explanation, RunRecord, Verdict};

use crate::harness::{folder, text, trial_in};

const BASE: &str = r#"
duration = "16s"
cluster = { nodes = 3, kafka = "4.4", config = { "offsets.topic.num.partitions" = 1, "transaction.state.log.num.partitions" = 1, "share.coordinator.state.topic.num.partitions" = 1, "group.initial.rebalance.delay.ms" = 500 } }
topic = [{ name = "jobs", partitions = 4, replication_factor = 1 }, { name = "done", partitions = 1, replication_factor = 1 }]
expect.lag_max = 60
"#;
const CONSUME: &str = "kind = 'consume', topic = 'jobs', group = 'g'";
const SLOWDOWN: &str = "processing_time_changes = [{ at = '8s', processing_time = '150ms' }]";
const SINK: &str = r#"
table = [{ name = "rows", key = "id", inserts = "20/s" }, { name = "copy", key = "id", row_time_changes = [{ at = "8s", row_time = "150ms" }] }]
connect = { workers = 1, config = { "offset.flush.interval.ms" = 2000, "offset.storage.partitions" = 1, "status.storage.partitions" = 1 } }
connector = [
  { name = "in", config = { "connector.class" = "io.confluent.connect.jdbc.JdbcSourceConnector", "connection.url" = "jdbc:postgresql://database/shop", "mode" = "incrementing", "incrementing.column.name" = "id", "table.whitelist" = "rows", "topic.prefix" = "db-", "poll.interval.ms" = 500 } },
  { name = "out", config = { "connector.class" = "io.confluent.connect.jdbc.JdbcSinkConnector", "connection.url" = "jdbc:postgresql://database/shop", "topics" = "db-rows", "table.name.format" = "copy", "insert.mode" = "upsert", "pk.mode" = "record_value", "pk.fields" = "id" } },
]
"#;

fn with_reader(reader: &str) -> String {
    format!("workload = [{{ kind = 'produce', topic = 'jobs', rate = '20/s', keys = 1000 }}, {{ {reader} }}]")
}

/// Returns the output of a command, or its complaint.
fn trial(test: &str, command: &[&str], rest: &str, settings: &[&str]) -> String {
    let folder = folder(&format!("lag-{test}"));
    std::fs::write(folder.join("s.toml"), format!("{BASE}{rest}")).unwrap();
    let settings = settings.iter().flat_map(|setting| ["--set", setting]);
    let output = trial_in(&folder).args(command).args(["s.toml", "--json"]).args(settings).output().unwrap();
    text(if output.stdout.is_empty() { &output.stderr } else { &output.stdout })
}

fn run(test: &str, rest: &str, settings: &[&str]) -> RunRecord {
    let output = trial(test, &["run", "--no-reruns"], rest, settings);
    serde_json::from_str(&output).expect(&output)
}

#[test]
fn every_kind_of_reader_falls_behind_once_its_records_take_longer() {
    let pipeline = "kind = 'pipeline', from = 'jobs', to = 'done', group = 'g'";
    for reader in
        [CONSUME, "kind = 'consume', topic = 'jobs'", pipeline, "kind = 'share', topic = 'jobs', group = 'g'"]
    {
        assert_eq!(run("kinds", &with_reader(reader), &[]).verdict, Verdict::Pass, "{reader}");

        // In 8 s, 160 records come and 53 are processed. A worker acknowledges only whole polls.
        let slow = run("kinds", &with_reader(&format!("{reader}, {SLOWDOWN}")), &[]);
        let expected = if reader.contains("share") { 104..160 } else { 104..112 };
        assert!(expected.contains(&slow.lags[0].records_max()), "{:?}", slow.lags);
        assert_eq!(slow.verdict, Verdict::Fail);
    }
}

#[test]
fn a_dead_group_that_never_committed_lags_by_the_time_that_it_is_away() {
    let rest = with_reader(CONSUME) + "\nfault = [{ at = '0s', kill = 'consume-0', for = '14s' }]";
    let verdicts = ["expect.lag_max=8s", "expect.lag_max={g='12s','*'=0}"]
        .map(|bound| run("dead", &rest, &[bound]).verdict);
    assert_eq!(verdicts, [Verdict::Fail, Verdict::Pass]);
}

#[test]
fn a_bound_that_judges_nothing_says_so() {
    let idle = run("nothing", &with_reader(CONSUME), &["workload.2.topic=done"]);
    assert!(idle.lags.is_empty() && idle.reservations[0].what.contains("got no records"));
    let alone = run("nothing", &with_reader(CONSUME), &["workload.2.enabled=false"]);
    assert!(alone.reservations[0].what.contains("did not judge anything"));
    assert!(run("nothing", &with_reader(CONSUME), &[]).reservations.is_empty());

    for (setting, complaint) in [
        ("expect.lag_max={h=5}", "there is no group"),
        ("expect.lag_max=200ms", "once a second"),
        ("expect.lag_max=-1", "a number of records"),
        ("workload.2.processing_time_changes=[{at='1h',processing_time='1s'}]", "must ascend"),
    ] {
        let said = trial("nothing", &["run"], &with_reader(CONSUME), &[setting]);
        assert!(said.contains(complaint), "{said}");
    }
}

#[test]
fn a_group_without_records_does_not_fall_behind() {
    let rest = with_reader(&format!("{CONSUME}, {SLOWDOWN}")) + "\nexpect.falls_behind = ['g']";
    assert_eq!(run("expected", &rest, &[]).verdict, Verdict::Pass);
    let idle = run("expected", &rest, &["workload.2.topic=done"]);
    assert!(idle.expectations.iter().any(|it| !it.met && it.found == "its topics got no records"));
}

#[test]
fn records_that_a_reset_by_duration_skips_are_no_lag() {
    for (age, verdict) in [("PT1S", Verdict::Pass), ("PT1H", Verdict::Fail)] {
        let reset = format!("auto.offset.reset = 'by_duration:{age}'");
        let consumer = with_reader(&format!("{CONSUME}, start = '13s', config.{reset}"));
        let worker = with_reader("kind = 'share', topic = 'jobs', group = 'g', start = '13s'")
            + &format!("\nshare_group = [{{ name = 'g', config.share.{reset} }}]");
        for rest in [consumer, worker] {
            assert_eq!(run("reset", &rest, &["expect.lag_max=100"]).verdict, verdict, "{rest}");
        }
    }
}

#[test]
fn members_that_have_not_joined_are_not_called_slow() {
    for (setting, reason) in [
        ("group.initial.rebalance.delay.ms=10000", "before its members had joined"),
        ("workload.2.processing_time=120ms", "faster than its members processed"),
    ] {
        let why = run("joining", &with_reader(CONSUME), &[setting]).why.unwrap();
        assert!(why.chains[0].headline.contains(reason), "{why:?}");
    }
}

#[test]
fn a_slow_table_holds_its_sink_back() {
    let slow = run("sink", SINK, &[]);
    assert!(
        slow.violations.is_empty() && slow.lags[0].group == "connect-out" && slow.verdict == Verdict::Fail
    );
    assert_eq!(run("sink", SINK, &["table.copy.row_time_changes=[]"]).verdict, Verdict::Pass);
}

#[test]
fn a_sink_whose_batch_outlasts_the_poll_interval_never_catches_up() {
    let is_stuck = [500, 10].map(|records| {
        let batch = format!("connector.out.config.consumer.override.max.poll.records={records}");
        let interval = "connector.out.config.consumer.override.max.poll.interval.ms=4000";
        run("polls", SINK, &[&batch, interval, "settle=40s"])
            .violations
            .iter()
            .any(|it| it.property == "liveness")
    });
    assert_eq!(is_stuck, [true, false]);
}

#[test]
fn capacity_is_the_cause_only_if_the_steady_load_is_too_much() {
    for (reader, setting, cause) in [
        (SLOWDOWN, "workload.2.processing_time=5ms", "workload.2.processing_time_changes"),
        (
            "processing_time = '30ms'",
            "workload.1.rate_changes=[{at='10s',rate='60/s'}]",
            "workload.1.rate_changes",
        ),
        ("processing_time = '120ms', clients = 4", "workload.1.keys=1", "workload.1.keys=1"),
        ("processing_time = '120ms', clients = 4", "topic.jobs.partitions=1", "topic.jobs.partitions=1"),
        ("processing_time = '120ms'", "workload.2.clients=1", "workload.2.clients=1"),
    ] {
        let said = trial("causes", &["why"], &with_reader(&format!("{CONSUME}, {reader}")), &[setting]);
        let why: Explanation = serde_json::from_str(&said).expect(&said);
        let causes = &why.chains[0].proof.as_ref().unwrap().causes;
        assert_eq!(Vec::from_iter(causes.iter().map(|it| &*it.name)), [cause], "{said}");
        assert!(!why.fixes.unwrap().is_empty(), "{said}");
    }
}

#[test]
fn a_transactions_last_marker_is_no_lag_of_a_share_group() {
    let rest = "workload = [{ kind = 'produce', topic = 'jobs', rate = '2/s', stop = '11s' }, \
                { kind = 'pipeline', from = 'jobs', to = 'done', group = 'p' }, \
                { kind = 'share', topic = 'done', group = 's' }]";
    let record = run("markers", rest, &["duration=30s", "expect.lag_max=10s"]);
    assert!(record.verdict == Verdict::Pass && record.reservations.is_empty(), "{:?}", record.lags);
}

#[test]
fn only_a_group_lags_after_its_consumers_have_stopped() {
    let verdicts = ["kind = 'consume', topic = 'jobs'", CONSUME].map(|reader| {
        let rest = format!(
            "workload = [{{ kind = 'produce', topic = 'jobs', rate = '20/s' }}, {{ {reader}, stop = '8s' }}, \
             {{ kind = 'consume', topic = 'jobs', group = 'other' }}]"
        );
        run("stopped", &rest, &[]).verdict
    });
    assert_eq!(verdicts, [Verdict::Pass, Verdict::Fail]);
}

#[test]
fn a_query_that_loses_its_tasks_says_so_and_reads_again() {
    let rest = r#"
        workload = [{ kind = "produce", topic = "jobs", rate = "1/s", rate_changes = [{ at = "8s", rate = "0/s" }, { at = "15s", rate = "1/s" }], records.fields = [{ name = "n", sequence = 1 }] }]
        [[query]]
        config.processing.guarantee = "exactly_once_v2"
        sql = "CREATE STREAM a (n INT) WITH (kafka_topic = 'jobs', value_format = 'JSON'); CREATE STREAM b AS SELECT * FROM a;"
    "#;
    let expiry = [
        "transactional.id.expiration.ms=3000",
        "transaction.remove.expired.transaction.cleanup.interval.ms=1000",
    ];
    let record = run("idle", rest, &["expect.read_again_max=0", expiry[0], expiry[1]]);
    assert!(record.remarks.iter().any(|it| it.contains("lost its tasks at 15")), "{:?}", record.remarks);
    assert!(record.expectations.iter().any(|it| !it.met && it.found.ends_with("by queries)")));
}
