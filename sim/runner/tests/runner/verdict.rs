//! Everything that a run finds reaches its verdict.

use trial_reports::{ReservationKind, RunRecord, Verdict};
use trial_runner::spec::EngineKind;
use trial_runner::{PreparedRun, ReadScenario, RunOptions};
use trial_scenarios::Scenario;

use crate::small::{finish, run_file};

const ONE: &str = r#"
duration = "12s"
settle = "20s"
cluster = { nodes = 1, config = { "offsets.topic.replication.factor" = 1, "offsets.topic.num.partitions" = 1, "group.initial.rebalance.delay.ms" = 0 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
"#;
const LOAD: &str = r#"
[[workload]]
kind = "produce"
topic = "orders"
rate = "5/s"
records = { key = "id", fields = [{ name = "id", range = [1, 3], prefix = "c" }, { name = "n", sequence = 1 }] }
"#;

const GROUPS: &str = "[[workload]]\nkind = 'consume'\ntopic = 'orders'\ngroup = 'one'\n\
                      [[workload]]\nkind = 'consume'\ntopic = 'orders'\ngroup = 'two'\n";
const READER: &str = "[[workload]]\nkind = 'consume'\ntopic = 'orders'\n";
fn read(clusters: &str, rest: &str) -> Scenario {
    Scenario::from_toml("v.toml", &format!("{clusters}{LOAD}{rest}")).unwrap()
}

fn run(clusters: &str, rest: &str) -> RunRecord {
    finish(EngineKind::World, read(clusters, rest)).record
}

fn reserved(record: &RunRecord) -> Vec<ReservationKind> {
    record.reservations.iter().map(|it| it.kind).collect()
}

#[test]
fn records_that_nobody_is_left_to_read_are_red() {
    for (readers, host, evidence) in [
        (GROUPS, "consume-1", "group two has not finished orders-0"),
        (&format!("{GROUPS}{READER}"), "consume-2", "a consumer has not finished"),
        (&format!("{GROUPS}{READER}group = 'two'\nstop = '7s'\n"), "consume-1", "group two has not"),
    ] {
        let record = run(ONE, &format!("{readers}[[fault]]\nat = '10s'\nkill = '{host}'"));
        let found = record.violations.iter().any(|it| it.evidence[0].contains(evidence));
        assert!(found && record.verdict == Verdict::Fail, "{host}: {:?}", record.violations);
    }
}

#[test]
fn a_refused_admin_step_is_a_reservation() {
    let reset = "[[admin]]\nat = '10s'\nreset_offsets = [{ group = 'one', to = 'earliest' }]";
    assert_eq!(reserved(&run(ONE, &format!("{GROUPS}{reset}"))), [ReservationKind::FaultMissed]);
}

#[test]
fn a_dead_group_is_red_only_for_records_that_it_has_not_read() {
    let killed_at = |at| run(ONE, &format!("{GROUPS}[[fault]]\nat = '{at}'\nkill = 'consume-1'")).verdict;
    // The last record is sent at 11.8 s. A group that stays down shows nothing about a recovery.
    assert_eq!((killed_at("11700ms"), killed_at("11950ms")), (Verdict::Fail, Verdict::Inconclusive));
}

#[test]
fn a_load_that_ends_early_and_a_second_kill_are_reservations() {
    let kill = |at| format!("[[fault]]\nat = '{at}'\nkill = 'produce-0'\n");
    let record = run(ONE, &(kill("7s") + &kill("8s")));
    assert_eq!(reserved(&record), [ReservationKind::FaultMissed, ReservationKind::NotJudged]);
}

#[test]
fn commits_of_librdkafka_that_are_not_simulated_are_a_reservation() {
    for (config, count) in [
        ("'fetch.max.wait.ms' = 100", 0),
        ("'fetch.wait.max.ms' = 100", 1),
        ("'fetch.wait.max.ms' = 100, 'enable.auto.offset.store' = true", 0),
        ("'max.poll.interval.ms' = 1000, 'enable.auto.offset.store' = true", 1),
    ] {
        let rest = format!("{READER}group = 'g'\nprocessing_time = '2s'\nconfig = {{ {config} }}");
        assert_eq!(read(ONE, &rest).reservations().len(), count, "{config}");
    }
}

#[test]
fn one_reader_does_not_make_up_for_the_records_that_another_missed() {
    let late = format!("{READER}start = '9s'\nconfig = {{ 'auto.offset.reset' = 'latest' }}");
    let record = run(&format!("promise = 'at-least-once'{ONE}"), &format!("{READER}{late}"));

    let unmet = Vec::from_iter(record.expectations.iter().filter(|it| !it.met));
    assert!(matches!(unmet[..], [it] if it.found.contains("never got")), "{unmet:?}");
    assert_eq!(record.verdict, Verdict::Fail);
}

#[test]
fn only_a_group_that_starts_late_is_warned_of_kafkas_default() {
    let warnings = run(ONE, &format!("{GROUPS}start = '9s'")).kinder_defaults;
    assert!(matches!(&warnings[..], [it] if it.contains("group two at the earliest offset")), "{warnings:?}");
}

#[test]
fn an_allowed_loss_of_known_date_needs_no_rerun() {
    let rest = "[[fault]]\nat = '9s'\npower_off = 'broker-1'\nfor = '1s'\n[expect]\nallow = ['power-loss']";
    let scenario = read(&ONE.replace("12s", "25s"), rest);
    let options = RunOptions { seed: 1, ..RunOptions::default() };

    let mut times = Vec::new();
    let run = PreparedRun { scenario, engine: EngineKind::World, options };
    let record = run.run(&mut |now, _| times.push(now)).unwrap().record;
    assert!(record.verdict == Verdict::Pass && record.lost_records > 0);
    assert!(times.is_sorted(), "the clock started again");
}

#[test]
fn a_short_outage_under_random_faults_does_not_waive_the_need_to_commit() {
    let record = run_file(
        r#"duration = "14s"
topic = [{ name = "accounts", partitions = 2, replication_factor = 1 }]
workload = [{ kind = "bank", topic = "accounts", rate = "5/s" }]
fault = [{ at = "8s", pause = "broker-1", for = "3s" }]
nemesis.kinds = ["clock_skew"]

[cluster]
nodes = 1

[cluster.config]
"offsets.topic.replication.factor" = 1
"transaction.state.log.replication.factor" = 1
"transaction.state.log.min.isr" = 1
"transaction.state.log.num.partitions" = 1"#,
    );

    assert!(record.outages.iter().any(|it| it.name == "accounts"));
    assert!(record.expectations.iter().any(|it| it.what == "commits at least 1 transaction"));
}
