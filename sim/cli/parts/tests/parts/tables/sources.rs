//! From a table to its topic.

use super::{DEBEZIUM, POLLING, fault, run};

const LATE: [&str; 2] = ["table.orders.late_by=2s", "table.orders.late_percent=30"];
const EXACTLY_ONCE: &str = "exactly.once.source.support=enabled";

#[test]
fn polling_misses_late_commits_unless_it_waits_for_them() {
    run(&[POLLING], &LATE)
        .has(&["missed-row"], &[], &["source.missed"])
        .says("a transaction began that wrote row");
    run(&[POLLING], &[LATE[0], LATE[1], "in.mode=incrementing"])
        .has(&["missed-row"], &[], &[])
        .says("a higher id");

    let waiting = run(&[POLLING], &[LATE[0], LATE[1], "in.timestamp.delay.interval.ms=2000"]);
    let waiting = waiting.has(&[], &["source.missed", "source.duplicates"], &["table.late", "source.unseen"]);
    assert_eq!(waiting.figure("table.inserts"), 120);
    waiting.says("polling sees no deletions");
}

#[test]
fn coarse_timestamps_and_a_clock_that_jumps_hide_rows() {
    let coarse = run(&[POLLING], &["in.mode=timestamp", "table.orders.resolution=1s"]);
    coarse.has(&["missed-row"], &[], &[]).says("the same timestamp");

    let jump = fault("8s", "clock_skew = { on = 'database', offset = '-3s' }", "2s");
    run(&[POLLING, &jump], &[]).has(&["missed-row"], &[], &[]);
    run(&[POLLING, &jump], &["table.orders.steady_clock=true"]).has(&[], &["source.missed"], &[]);
}

#[test]
fn a_task_that_dies_between_rows_with_one_timestamp_skips_the_rest_only_with_aivens_offsets() {
    // The first transaction has 5 of the 20 rows that the table starts with.
    let kill = "[[fault]]\nwhen = { after = 'Produce', topic = 'db.public.orders', nth = 2 }\nkill = 'sender'\nfor = '1s'\n";
    let settings = [EXACTLY_ONCE, "in.mode=timestamp", "in.batch.max.rows=5"];
    run(&[POLLING, kill], &settings).has(&[], &["source.missed"], &["source.delivered"]);

    let aiven = POLLING.replace("io.confluent", "io.aiven");
    run(&[&aiven, kill], &settings).has(&["missed-row"], &["source.duplicates"], &[]);
}

#[test]
fn bulk_mode_repeats_the_table_and_misses_nothing() {
    let bulk = run(&[POLLING], &[LATE[0], "in.mode=bulk", "in.poll.interval.ms=4000"]);
    bulk.has(&[], &["source.missed", "source.waiting"], &["source.duplicates"]);
}

#[test]
fn debezium_delivers_every_change_of_a_database_that_loses_power() {
    let outage = fault("8s", "power_off = 'database'", "2s");
    let outcome = run(&[DEBEZIUM, &outage], &[LATE[0], "in.snapshot.mode=initial"]);
    let outcome = outcome.has(&[], &["source.missed", "source.unseen"], &["table.deletes"]);

    // The snapshot leaves out only the few versions that were replaced before it.
    let changes: u64 =
        ["table.inserts", "table.updates", "table.deletes"].map(|it| outcome.figure(it)).iter().sum();
    assert!((changes - 10..=changes).contains(&outcome.figure("source.delivered")));
    assert!((85..=100).contains(&outcome.figure("table.inserts")), "{}", outcome.summary());
}

#[test]
fn a_kill_repeats_changes_unless_the_source_runs_exactly_once() {
    let kill = fault("9900ms", "kill = 'connect-0'", "1s");
    let slow_commits = "offset.flush.interval.ms=4000";
    run(&[DEBEZIUM, &kill], &[slow_commits]).has(&[], &["source.missed"], &["source.duplicates"]);
    run(&[DEBEZIUM, &kill], &[slow_commits, EXACTLY_ONCE]).has(
        &[],
        &["source.missed", "source.duplicates"],
        &[],
    );
}

#[test]
fn an_exactly_once_source_whose_offsets_are_lost_writes_rows_twice() {
    let kill = fault("7s", "kill = 'connect-0'", "3s");
    let deletion = "[[admin]]\nat = '8s'\ndelete_topics = ['connect-offsets']\n";
    let outcome = run(&[POLLING, &kill, deletion], &[EXACTLY_ONCE, "in.mode=incrementing"]);
    outcome.has(&["duplicate-row"], &["source.missed"], &["source.duplicates"]);
}

#[test]
fn a_lost_position_fails_debezium_or_makes_it_miss_changes() {
    let restart = fault("7s", "restart = 'connect-0'", "3s");
    let dropping = "in.slot.drop.on.stop=true";
    run(&[DEBEZIUM, &restart], &[dropping]).has(&["failed-task"], &["source.missed"], &["source.waiting"]);
    run(&[DEBEZIUM, &restart], &["table.orders.log_retention=2s"]).has(&["failed-task"], &[], &[]);

    let trusting = run(&[DEBEZIUM, &restart], &[dropping, "in.offset.mismatch.strategy=trust_slot"]);
    trusting
        .has(&["missed-row"], &[], &[])
        .says("found its replication slot gone, and went to the end of the log");
}

#[test]
fn rows_are_followed_through_transforms_that_keep_their_revision() {
    let routed = [
        "in.transforms=a",
        "in.transforms.a.type=org.apache.kafka.connect.transforms.RegexRouter",
        "in.transforms.a.regex=db.public.(.*)",
        "in.transforms.a.replacement=moved-$1",
        "in.value.converter=org.apache.kafka.connect.storage.StringConverter",
    ];
    run(&[POLLING], &routed).has(&[], &["source.missed"], &["source.delivered"]).says("moved-orders");

    let stripped = [
        "in.transforms=a",
        "in.transforms.a.type=org.apache.kafka.connect.transforms.ReplaceField$Value",
        "in.transforms.a.exclude=revision",
        LATE[0],
    ];
    let outcome = run(&[POLLING, "[expect]\ntables = { missed_max = 0 }"], &stripped).has(&[], &[], &[]);
    outcome.says("its transforms remove the column revision");
    assert!(outcome.record().expectations.iter().any(|it| !it.met && it.found == "not counted"));
}
