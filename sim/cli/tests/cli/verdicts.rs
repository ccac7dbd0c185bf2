//! Checks the rule for red end to end: what settings allow is counted, and other losses name their cause.

use trial_node::{KafkaFault, Span};
use trial_reports::{RunRecord, Verdict};
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::{Scenario, catalog};

use crate::harness::{folder, text, trial_in};

/// One broker that cleans up every second, and a producer. `topic` is the config of both topics.
fn one_broker(duration: &str, topic: &str, rest: &str) -> String {
    format!(
        r#"name = "verdict"
about = "One broker."
duration = "{duration}"
topic = [
  {{ name = "in", partitions = 2, replication_factor = 1, config = {{ "segment.ms" = 1000 {topic} }} }},
  {{ name = "out", partitions = 2, replication_factor = 1, config = {{ "segment.ms" = 1000 {topic} }} }},
]
[cluster]
nodes = 1
[cluster.config]
"log.retention.check.interval.ms" = 1000
"log.cleaner.backoff.ms" = 1000
"group.initial.rebalance.delay.ms" = 0
"offsets.retention.minutes" = 1
"offsets.retention.check.interval.ms" = 1000
"offsets.topic.num.partitions" = 1
"offsets.topic.replication.factor" = 1
"transaction.state.log.num.partitions" = 1
"transaction.state.log.replication.factor" = 1
"transaction.state.log.min.isr" = 1
{rest}
[[workload]]
kind = "produce"
topic = "in"
rate = "5/s"
keys = 4
"#
    )
}

fn run_seed(scenario: Scenario, seed: u64) -> RunRecord {
    Run::new(scenario, RunOptions { seed, ..RunOptions::default() })
        .unwrap()
        .finish(&mut |_| ())
        .unwrap()
        .record
}

fn run(text: &str) -> RunRecord {
    trial_parts::install();
    run_seed(Scenario::from_toml("verdict.toml", text).unwrap(), 1)
}

/// Runs a scenario that must pass where losses are allowed, and returns its notes without their counts.
#[track_caller]
fn notes(text: &str) -> Vec<String> {
    let (scenario, expectations) = text.split_once("[expect]").unwrap_or((text, ""));
    let record = run(&format!("{scenario}\n[expect]\nallow = 'lost-records'\n{expectations}"));
    assert_eq!(record.verdict, Verdict::Pass, "{:#?} {:#?}", record.violations.first(), record.expectations);
    record.notes.iter().map(|note| note.what.splitn(3, ' ').last().unwrap().to_owned()).collect()
}

/// An exactly-once pipeline that stops at 10 s and stays away for `away`.
fn pipeline(away: &str) -> String {
    format!(
        "[[workload]]\nkind = 'pipeline'\nfrom = 'in'\nto = 'out'\ngroup = 'billing'\n\
         [[fault]]\nat = '10s'\nrestart = 'pipeline-0'\nfor = '{away}'"
    )
}

/// Like [`pipeline`], for a consumer with `auto.offset.reset=latest`.
fn latest(away: &str) -> String {
    format!(
        "[[workload]]\nkind = 'consume'\ntopic = 'in'\ngroup = 'billing'\n\
         config = {{ 'auto.offset.reset' = 'latest' }}\n\
         [[fault]]\nat = '10s'\nrestart = 'consume-0'\nfor = '{away}'"
    )
}

const SHORT_RETENTION: &str = ", 'retention.ms' = 5000";
const TO_LATEST: &str = "went unread, since group billing had no offset in range and jumped to the end (auto.offset.reset=latest)";

#[test]
fn records_that_expire_unread_are_counted() {
    let expired = "expired before group billing read them (retention.ms=5000)";
    assert_eq!(notes(&one_broker("30s", SHORT_RETENTION, &pipeline("15s"))), [expired]);
    assert_eq!(notes(&one_broker("30s", SHORT_RETENTION, &latest("15s"))), [expired, TO_LATEST]);
}

#[test]
fn a_group_whose_offsets_expired_may_start_over() {
    let again = "reached group billing again after its offsets had expired (offsets.retention.minutes=1)";
    assert_eq!(notes(&one_broker("85s", "", &pipeline("70s"))), [again]);
    assert_eq!(notes(&one_broker("85s", "", &latest("70s"))), [TO_LATEST]);
}

#[test]
fn settings_count_whoever_set_them_and_when() {
    for (step, event) in [
        ("topic_config = { in = { 'retention.ms' = 1000 } }", "log-start-advanced"),
        ("broker_config = { 'log.retention.bytes' = 1000 }", "log-start-advanced"),
        ("delete_records = { in-0 = 2, in-1 = 2 }", "log-start-advanced"),
        ("broker_config = { 'log.cleanup.policy' = 'compact' }", "log-compacted"),
    ] {
        let rest = format!("[[admin]]\nat = '10s'\n{step}\n[expect]\nreached = ['{event}']");
        assert_eq!(notes(&one_broker("15s", "", &rest)), [""; 0], "{step}");
    }
}

#[test]
fn the_default_retention_applies_to_old_timestamps() {
    let rest = "[[fault]]\nat = '0s'\nclock_skew = { on = 'produce-0', offset = '-192h' }\n\
                [expect]\nreached = ['log-start-advanced']";
    assert_eq!(notes(&one_broker("10s", "", rest)), [""; 0]);
}

#[test]
fn retention_may_take_half_a_transfer() {
    let rest = "[[workload]]\nkind = 'bank'\ntopic = 'out'\nrate = '5/s'\n\
                [[admin]]\nat = '9s'\ndelete_records = { out-0 = 6 }\n\
                [expect]\nreached = ['log-start-advanced']";
    assert_eq!(notes(&one_broker("10s", "", rest)), [""; 0]);
}

#[test]
fn duplicates_name_the_setting_that_allowed_them() {
    let no_responses = "[[fault]]\nat = '8s'\npartition = { into = 'produce-0' }\nfor = '35s'\n";
    let expiration =
        "'producer.id.expiration.ms' = 5000\n'producer.id.expiration.check.interval.ms' = 1000\n";
    assert_eq!(
        notes(&one_broker("45s", "", &format!("{expiration}{no_responses}"))),
        [
            "became duplicates on a retry, since producer.id.expiration.ms=5000 was shorter than delivery.timeout.ms"
        ]
    );
    let crash =
        "[[fault]]\nat = '30s'\nkill = 'broker-1'\nfor = '1s'\n[[workload]]\nkind = 'consume'\ntopic = 'in'";
    assert_eq!(
        notes(&one_broker("45s", SHORT_RETENTION, &format!("{no_responses}{crash}")))[0],
        "became duplicates on a retry, since retention (retention.ms=5000) was shorter than delivery.timeout.ms"
    );
    assert_eq!(
        notes(&(one_broker("45s", "", no_responses) + "config = { 'enable.idempotence' = false }")),
        ["reached the log again on a retry (enable.idempotence=false)"]
    );
}

#[test]
fn a_power_failure_names_the_unflushed_topic_and_the_setting() {
    let rest = "[[workload]]\nkind = 'consume'\ntopic = 'in'\ngroup = 'billing'\n\
                config = { 'auto.commit.interval.ms' = 200 }\n\
                [[fault]]\nat = '9s'\npower_off = 'broker-1'\nfor = '1s'\n";
    let scenario = |before: &str| one_broker("12s", ", 'flush.messages' = 1", &format!("{before}\n{rest}"));
    let record = run(&scenario(""));
    let cause = record.causes.iter().find(|cause| cause.violations > 0).unwrap();
    assert_eq!((record.verdict, cause.name.as_str()), (Verdict::Fail, "power-loss"));
    assert!(
        ["__consumer_offsets-0", "log.flush.interval.messages"]
            .iter()
            .all(|word| cause.evidence[0].contains(word)),
        "{cause:?}"
    );
    assert_eq!(run(&scenario("[expect]\nallow = 'Power_Loss'")).verdict, Verdict::Pass);
    assert_eq!(run(&scenario("[expect]\nallow = 'kafka-bugs'")).verdict, Verdict::Fail);
    assert_eq!(run(&scenario("'log.flush.interval.messages' = 1")).violations, []);
}

#[test]
fn the_default_settle_exceeds_the_longest_client_timeout() {
    trial_parts::install();
    let text = one_broker("10s", "", "") + "config = { 'delivery.timeout.ms' = 900000 }";
    assert_eq!(Scenario::from_toml("verdict.toml", &text).unwrap().settle(), Span::from_secs(900 + 180));
}

#[test]
fn a_known_fault_is_red_by_name_until_it_is_fixed_or_allowed() {
    let folder = folder("known-fault");
    let (_, source) = catalog::FILES.iter().find(|(name, _)| *name == "kafka-elr-cleared").unwrap();
    std::fs::write(folder.join("mine.toml"), source.replace("\nshows =", "\n# shows =")).unwrap();
    let outcome = |flags: &[&str]| {
        let output =
            trial_in(&folder).args(["run", "mine.toml", "--report", "."]).args(flags).output().unwrap();
        let page = std::fs::read_to_string(folder.join("report.html")).unwrap();
        let name = "known bug of Apache Kafka: elr-cleared";
        assert_eq!(page.contains(name), text(&output.stdout).contains(name));
        (output.status.code().unwrap(), page.contains(name))
    };
    assert_eq!(outcome(&["--allow", "late-registration"]), (1, true));
    assert_eq!(outcome(&["--allow", "elr-cleared"]), (0, true));
    assert_eq!(outcome(&["--fix-bugs", "ELR_Cleared"]), (0, false));
}

#[test]
fn configs_that_kafka_refuses_are_errors() {
    trial_parts::install();
    let six = "[[workload]]\nkind = 'produce'\ntopic = 'out'\nrate = '5/s'\n\
               config = { 'max.in.flight.requests.per.connection' = 6 }";
    for (topic, rest) in [
        ("", six),
        (", 'compression.type' = 'gzip'", "'compression.gzip.level' = 0"),
        (", 'compression.gzip.level' = 0", ""),
        (", 'min.compaction.lag.ms' = 5, 'max.compaction.lag.ms' = 4", ""),
        ("", "[[admin]]\nat = '6s'\nbroker_config = { 'compression.gzip.level' = 0 }"),
    ] {
        let text = one_broker("7s", topic, rest);
        assert!(Scenario::from_toml("s.toml", &text).is_err(), "{text}");
    }
}

#[test]
fn the_summary_names_refused_admin_steps_and_a_missing_reset_policy() {
    let rest = "[[workload]]\nkind = 'consume'\ntopic = 'in'\ngroup = 'g'\n\
                config = { 'auto.offset.reset' = 'none' }\n\
                [[admin]]\nat = '6s'\nbroker_config = { 'broker.session.timeout.ms' = 3000 }";
    let folder = folder("refused-step");
    let scenario = format!("settle = '5s'\n{}", one_broker("7s", "", rest));
    std::fs::write(folder.join("mine.toml"), scenario).unwrap();
    let output = trial_in(&folder).args(["run", "mine.toml"]).output().unwrap();
    let summary = text(&output.stdout);
    for parts in [["admin failed", "broker.session.timeout.ms"], ["is behind", "auto.offset.reset=none"]] {
        assert!(summary.lines().any(|line| parts.iter().all(|part| line.contains(part))), "{summary}");
    }
}

#[test]
fn a_fixed_clock_spares_group_offsets() {
    let plan = include_str!("../../../../scenarios/regressions/clock-expires-offsets.toml");
    let record = run(&plan.replace("[cluster]", "[cluster]\nmend = ['clock-ahead']"));
    assert_eq!((record.verdict, record.violations.len()), (Verdict::Pass, 0));
}

#[test]
fn a_transaction_that_stays_prepared_names_its_refused_marker() {
    let record = run(include_str!("../../../../scenarios/regressions/transactions-lose-all-power.toml"));
    let mut evidence = record.violations.iter().flat_map(|violation| &violation.evidence);
    let stuck = evidence.find(|line| line.contains("is in state PrepareCommit")).unwrap();
    assert!(stuck.contains("refused its marker with InvalidProducerEpoch"), "{stuck}");
}

#[test]
fn the_catalog_expects_every_known_fault() {
    trial_parts::install();
    for fault in KafkaFault::ALL {
        let scenario = Scenario::from_catalog(&format!("kafka-{}", fault.name()))
            .unwrap_or_else(|| panic!("{fault:?}"))
            .unwrap();
        assert!(scenario.expect.shows.contains(fault), "{fault:?}");
    }
}

#[test]
fn the_scenario_that_a_nemesis_drew_repeats_its_run() {
    trial_parts::install();
    let scenario =
        Scenario::from_toml("verdict.toml", &one_broker("15s", "", &pipeline("1s"))).unwrap().under_nemesis();
    for seed in 1..=3 {
        let random = run_seed(scenario.clone(), seed);
        let drawn = Scenario::from_toml("scenario.toml", &random.drawn_scenario.unwrap()).unwrap();
        assert!(drawn.nemesis.is_none() && !drawn.faults.is_empty());
        assert_ne!(drawn.cluster.config, scenario.cluster.config);
        assert_eq!(run_seed(drawn, seed).trace_hash, random.trace_hash, "seed {seed}");
    }
}

#[test]
fn records_lost_with_acks_0_are_counted() {
    let crash = "[[fault]]\nat = '8s'\npause = 'broker-1'\nfor = '3s'\n[[fault]]\nat = '10s'\nkill = 'broker-1'\nfor = '1s'";
    let text = one_broker("15s", "", crash) + "config = { acks = 0 }";
    assert_eq!(notes(&text), ["got lost, which Kafka permits with acks=0"]);
    assert_eq!(run(&(text + "\n[expect]\nlost_max = 0")).verdict, Verdict::Fail);
}
