//! Tests that a known cause excuses only the harm that it did.

use crate::harness::{folder, text, trial_in};

/// Only `debug` loses records when broker-4 loses power.
const CLUSTER: &str = r#"
duration = "45s"
settle = "20s"
cluster = { nodes = 4, controllers = 1, config = { "offsets.topic.num.partitions" = 1, "transaction.state.log.num.partitions" = 1 } }
topic = [
  { name = "orders", partitions = 1, replication_factor = 3, assignments = [["broker-1", "broker-2", "broker-3"]] },
  { name = "invoices", partitions = 1, replication_factor = 3, assignments = [["broker-1", "broker-2", "broker-3"]] },
  { name = "debug", partitions = 4, replication_factor = 1, assignments = [["broker-4"], ["broker-4"], ["broker-4"], ["broker-4"]] },
]
[[workload]]
kind = "produce"
topic = "orders"
rate = "5/s"
[[workload]]
kind = "produce"
topic = "debug"
rate = "10/s"
keys = 50
"#;
const PIPELINE: &str =
    "[[workload]]\nkind = 'pipeline'\nfrom = 'orders'\nto = 'invoices'\ngroup = 'billing'\n";
const CANNOT_WRITE: &str = "semantics = 'at-least-once'\nproducer = { 'max.request.size' = 100 }\n";
const READER: &str = "[[workload]]\nkind = 'consume'\ntopic = 'orders'\ngroup = 'mailer'\n";
const QUERY: &str = r#"
[[query]]
sql = """
CREATE STREAM input (customer VARCHAR KEY, amount INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
CREATE TABLE totals AS SELECT customer, SUM(amount) AS total FROM input GROUP BY customer EMIT CHANGES;
"""
"#;
const ALLOW: &[&str] = &["--allow", "power-loss"];

/// Returns the exit code and the output.
fn run(test: &str, scenario: &str, flags: &[&str]) -> (i32, String) {
    let folder = folder(&format!("blame-{test}"));
    std::fs::write(folder.join("s.toml"), scenario).unwrap();
    let output = trial_in(&folder).args(["run", "s.toml", "--no-reruns"]).args(flags).output().unwrap();
    (output.status.code().unwrap(), text(&output.stdout) + &text(&output.stderr))
}

/// Returns a scenario of the catalog without its expectations.
fn from_catalog(name: &str) -> String {
    let output = trial_in(&folder(&format!("blame-{name}"))).args(["list", name]).output().unwrap();
    text(&output.stdout).split("[expect]").next().unwrap().to_owned()
}

fn power_cut(host: &str, at_ms: u64) -> String {
    format!("[[fault]]\nat = '{at_ms}ms'\npower_off = '{host}'\nfor = '2s'\n")
}

fn violation<'a>(output: &'a str, property: &str) -> Option<&'a str> {
    output.lines().find(|line| line.contains("VIOLATION") && line.contains(property))
}

#[test]
fn an_allowed_loss_in_an_unrelated_topic_turns_no_red_run_green() {
    let designs = [
        ("dead pipeline", format!("{PIPELINE}{CANNOT_WRITE}")),
        ("killed reader", format!("{READER}[[fault]]\nat = '20s'\nkill = 'consume-0'\n")),
        ("paused pipeline", format!("{PIPELINE}[[fault]]\nat = '20s'\npause = 'pipeline-0'\n")),
        ("idle query", QUERY.replace("'orders'", "'invoices'")),
        ("failed query", format!("{QUERY}config = {{ 'ksql.fail.on.deserialization.error' = true }}\n")),
        (
            "no commit",
            "[[workload]]\nkind = 'lists'\ntopic = 'invoices'\nrate = '1/s'\nabort_percent = 100\n"
                .to_owned(),
        ),
    ];

    let mut random = 1_u64;
    let mut green = Vec::new();
    for (name, design) in designs {
        for earliest_ms in [6_000, 21_000] {
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            let at_ms = earliest_ms + (random >> 33) % 8_000;
            let scenario = format!("{CLUSTER}{design}{}", power_cut("broker-4", at_ms));
            let (code, output) =
                run("unrelated", &scenario, &[ALLOW, &["--seed", &at_ms.to_string()]].concat());

            assert!(output.contains("leads debug-"), "{name}: nothing was lost\n{output}");
            green.extend((code != 1).then_some((name, at_ms)));
        }
    }
    assert_eq!(green, []);
}

#[test]
fn a_later_loss_in_its_own_input_does_not_excuse_a_dead_pipeline() {
    let pipeline = PIPELINE.replace("orders", "debug");
    let scenario = format!("{CLUSTER}{pipeline}{CANNOT_WRITE}{}", power_cut("broker-4", 42_000));
    let (code, output) = run("own-input", &scenario, ALLOW);
    assert!(code == 1 && output.contains("leads debug-"), "{output}");
    assert!(violation(&output, "liveness").is_some_and(|line| !line.contains("power-loss")), "{output}");
}

#[test]
fn an_excuse_is_withdrawn_if_the_harm_stays_without_its_cause() {
    let pipeline = PIPELINE.replace("orders", "debug");
    let scenario = format!("{CLUSTER}{pipeline}{CANNOT_WRITE}{}", power_cut("broker-4", 9_000));
    let (code, output) = run("rerun", &scenario, ALLOW);
    assert!(code == 1 && output.contains("it also fails in a rerun"), "{output}");
}

#[test]
fn a_later_loss_in_the_same_topics_is_not_blamed_for_duplicates() {
    let zombie = from_catalog("kafka-zombie-rejoins")
        .replace("duration = \"8s\"", "duration = '70s'")
        .replace("kind = \"produce\"", "kind = 'produce'\nstop = '8s'");
    let late_load =
        "[[workload]]\nkind = 'produce'\ntopic = 'orders'\nrate = '2/s'\nkeys = 50\nstart = '65s'\n";
    let scenario = zombie + late_load + &power_cut("broker-1", 68_000);
    let (_, output) = run("later", &scenario, &[]);

    let line = violation(&output, "exactly-once").expect(&output);
    assert!(line.contains("zombie-rejoins") && output.contains("power-loss"), "{output}");
}

#[test]
fn an_allowed_loss_is_a_reservation_only_if_one_power_cut_caused_it() {
    let strict = [ALLOW, &["--strict"]].concat();
    let (code, output) = run("one-cut", &format!("{CLUSTER}{}", power_cut("broker-4", 9_000)), &strict);
    assert!(code == 2 && output.contains("lost committed records when only one"), "{output}");

    let cuts = ["broker-1", "broker-2", "broker-3"].map(|host| power_cut(host, 9_000)).concat();
    let (code, output) = run("three-cuts", &format!("{CLUSTER}{cuts}"), &strict);
    assert!(code == 0 && output.contains("leads orders-0"), "{output}");
}

#[test]
fn a_balance_that_cannot_be_read_is_a_reservation() {
    let scenario = from_catalog("kafka-last-epoch");
    let (code, output) = run("unchecked", &scenario, &["--allow", "last-epoch", "--strict"]);
    assert!(code == 2 && output.contains("its balance cannot be checked"), "{output}");
    assert!(!output.contains("conservation"), "{output}");
}

#[test]
fn a_query_that_decodes_nothing_is_no_plain_pass() {
    let scenario = CLUSTER.replace("5/s", "20/s") + QUERY;
    let (code, output) = run("undecodable", &scenario, &["--strict"]);
    assert!(code != 0 && output.contains("could not decode"), "{output}");
}

#[test]
fn the_summary_counts_the_aborted_records_that_a_group_has_read() {
    let writer = "[[workload]]\nkind = 'lists'\ntopic = 'invoices'\nrate = '1/s'\nabort_percent = 50\n";
    let reader = READER.replace("orders", "invoices");
    for (level, is_named) in [("read_uncommitted", true), ("read_committed", false)] {
        let scenario = format!("{CLUSTER}{writer}{reader}config = {{ 'isolation.level' = '{level}' }}");
        let (code, output) = run("aborted", &scenario, &[]);
        assert_eq!(
            (code, output.contains("reached group mailer (isolation.level")),
            (0, is_named),
            "{output}"
        );
    }
}
