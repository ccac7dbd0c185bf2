//! Tests `promise` and `survive`: a sound design is green, and each kind of mistake is red.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;

use crate::harness::{folder, text, trial_in};

const CLUSTER: &str = r#"
duration = "15s"
cluster = { nodes = 3, config = { "min.insync.replicas" = 2, "offsets.topic.num.partitions" = 1, "transaction.state.log.num.partitions" = 1 } }
topic = [{ name = "in", partitions = 1, replication_factor = 3 }, { name = "out", partitions = 1, replication_factor = 3 }]
[[workload]]
kind = "produce"
topic = "in"
rate = "10/s"
"#;
const PIPELINE: &str =
    "[[workload]]\nkind = 'pipeline'\nfrom = 'in'\nto = 'out'\ngroup = 'g'\nsemantics = 'exactly-once'\n";
const LATE_READER: &str = "[[workload]]\nkind = 'consume'\ntopic = 'in'\ngroup = 'late'\nstart = '8s'\n";
const CAMPAIGN: &str = "campaign s.toml --fresh --no-shrink --no-reruns --report c --seeds";

/// A folder with the scenario `s.toml`.
pub(crate) struct Design(PathBuf);

impl Design {
    pub(crate) fn new(test: &str, parts: &[&str]) -> Design {
        let folder = folder(&format!("promise-{test}"));
        fs::write(folder.join("s.toml"), parts.concat()).unwrap();
        Design(folder)
    }

    /// Runs a line of arguments, which must end with this exit code and print all of `phrases`.
    #[track_caller]
    pub(crate) fn expect(&self, line: &str, code: i32, phrases: &[&str]) -> String {
        let output = trial_in(&self.0).args(line.split(' ')).output().unwrap();
        let printed = text(&output.stdout) + &text(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{line}\n{printed}");
        for phrase in phrases {
            assert!(printed.contains(phrase), "{line} lacks {phrase:?}\n{printed}");
        }
        printed
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.join(file)).unwrap()
    }
}

#[test]
fn a_promise_of_order_is_weakened_by_removing_idempotence() {
    let design = Design::new("order", &["promise = 'at-least-once, ordered'", CLUSTER]);
    design.expect(
        &format!("{CAMPAIGN} 20"),
        0,
        &["with no idempotence, the same faults broke the guarantee"],
    );
}

#[test]
fn a_sound_design_passes_and_shows_why_that_counts() {
    let design = Design::new("sound", &["name = '<b>'\npromise = 'exactly-once'", CLUSTER, PIPELINE]);
    let margins = [
        "with acks=1, the same faults broke the guarantee",
        "with no idempotence, the same faults broke the guarantee",
        "with no transaction, the same faults broke the guarantee",
        "with one replica, the same faults broke the guarantee",
        "with 2 brokers down, the guarantee breaks",
    ];
    design.expect(&format!("{CAMPAIGN} 40 --strict --beyond"), 0, &margins);

    for line in design.read("c/runs.ndjson").lines() {
        let run: Value = serde_json::from_str(line).unwrap();
        assert_eq!(run["facts"]["evidence"]["lost_several"], false, "seed {}", run["seed"]);
    }
    let page = design.read("c/campaign.html");
    assert!(
        page.contains("a kill before EndTxn") && page.contains("at worst") && page.contains("<h1>&lt;b&gt;")
    );

    design.expect(&format!("{CAMPAIGN} 2"), 2, &["the settings of this design call for"]);
}

#[test]
fn aimed_faults_find_each_mistake() {
    let design = Design::new("mistakes", &["promise = 'exactly-once'", CLUSTER, PIPELINE]);
    for (flags, found) in [
        ("--set workload.1.acks=1", "after the acknowledgement, with acks=1"),
        ("--set workload.2.semantics=at-least-once", "twice, with semantics=at-least-once"),
        ("--set min.insync.replicas=3", "not met: writes continue"),
        ("--set topic.out.min.insync.replicas=3", "pipeline g could not write"),
        (
            "--set workload.1.acks=1 --set workload.1.keys=3 --set topic.in.cleanup.policy=compact",
            "after the acknowledgement",
        ),
        ("--set topic.in.retention.ms=600000", "with retention.ms=600000"),
        ("--set min.insync.replicas=1", "with min.insync.replicas=1"),
        ("--set topic.out.min.insync.replicas=1 --set cluster.controllers=3", "leads out-0 in epoch"),
        ("--set offsets.topic.replication.factor=2", "pipeline g could not write"),
        ("--survive zone --set cluster.nodes=6", "broker.rack is not set"),
        ("--set offsets.topic.replication.factor=1", "with offsets.topic.replication.factor=1"),
        ("--survive zone --set cluster.racks=['a','a','b']", "not met: writes continue"),
        ("--promise exactly-once,recover-in-2s", "not met: recovery takes at most 2 s"),
    ] {
        design.expect(&format!("{CAMPAIGN} 14 {flags}"), 1, &[found]);
    }
}

#[test]
fn the_writer_of_a_later_topic_goes_on_while_its_reader_outlasts_the_retention() {
    let reader = "[[workload]]\nkind = 'consume'\ntopic = 'out'\ngroup = 'last'\n\
        config = { auto.offset.reset = 'earliest', isolation.level = 'read_committed' }\n";
    let design = Design::new("later", &["promise = 'exactly-once'", CLUSTER, PIPELINE, reader]);

    for limit in ["retention.ms=60000", "retention.bytes=20000"] {
        design.expect(
            &format!("{CAMPAIGN} 15 --set topic.out.{limit}"),
            1,
            &["group last came too late", limit],
        );
    }
}

#[test]
fn a_backlog_that_outlasts_the_poll_interval_is_red() {
    let reader = "[[workload]]\nkind = 'consume'\ntopic = 'in'\ngroup = 'slow'\nprocessing_time = '40ms'\n\
        config = { auto.offset.reset = 'earliest', max.poll.interval.ms = 15000 }\n";
    let design = Design::new("backlog", &["promise = 'at-least-once'", CLUSTER, reader]);

    design.expect(&format!("{CAMPAIGN} 13"), 1, &["1 failed"]);
    design.expect(&format!("{CAMPAIGN} 13 --set max.poll.records=100"), 0, &[]);
}

#[test]
fn a_pass_lists_what_it_left_out_and_warns_only_of_what_the_design_calls_for() {
    let design = Design::new("scope", &["promise = 'at-least-once'", CLUSTER]);
    let left_out = ["more targeted faults; use more than", "retention.ms (7 days)"];
    design.expect(&format!("{CAMPAIGN} 12 --strict"), 0, &left_out);
    let too_few = design.expect(
        &format!("{CAMPAIGN} 2"),
        2,
        &["the campaign ended after 2 runs", "more targeted faults"],
    );
    assert_eq!(too_few.matches("seeds").count(), 1, "{too_few}");

    let short = "--set delivery.timeout.ms=4000 --set request.timeout.ms=2000";
    design.expect(&format!("{CAMPAIGN} 8 {short}"), 0, &["failed sends"]);
    assert!(!design.expect(&format!("{CAMPAIGN} 22"), 0, &[]).contains("failed sends"));
}

#[test]
fn tiering_is_brought_about_or_is_a_warning() {
    let design = Design::new("tiering", &["promise = 'at-least-once'", CLUSTER]);
    let metadata = "--set rlmm.config.remote.log.metadata.topic";
    let tiered = |topic| {
        format!(
            "{CAMPAIGN} 14 --strict --set topic.{topic}.remote.storage.enable=true {metadata}.num.partitions=1"
        )
    };

    design.expect(&tiered("in"), 0, &["also tested   tiering"]);
    design.expect(
        &format!("{} {metadata}.replication.factor=1", tiered("in")),
        1,
        &["__remote_log_metadata"],
    );
    design.expect(&tiered("out"), 2, &["tiering was not tested"]);
}

const POISONED: &str = "[[workload]]\nkind = 'consume'\ntopic = 'in'\ngroup = 'g'\nconfig.auto.offset.reset = 'earliest'\n\
    poison = { every = 20, handling = 'dead-letter', retries = 2, dead_letter_topic = 'out' }\n";

#[test]
fn a_lost_dead_letter_is_a_lost_record() {
    let fault = "[[fault]]\nat = '14s'\npower_off = { leader_of = 'out-0' }\nfor = '3s'\n\
        [[fault]]\nat = '14s'\nfile_lost = { on = { leader_of = 'out-0' }, partition = 'out-0', file = '*' }\n";
    let design = Design::new("letters", &["promise = 'at-least-once'", CLUSTER, POISONED, fault]);
    let alone =
        "run s.toml --no-reruns --set topic.out.replication_factor=1 --set topic.out.min.insync.replicas=1";

    design.expect("run s.toml --no-reruns", 0, &[]);
    design.expect(alone, 1, &["out-0"]);
    design.expect(&format!("{alone} --promise at-most-once"), 0, &[]);
}

#[test]
fn a_group_that_jumps_past_a_poison_record_is_not_stuck_there() {
    let fault = "[[fault]]\nat = '11s'\nkill = 'consume-0'\nfor = '9s'\n";
    let design = Design::new("jump", &[CLUSTER, POISONED, fault]);
    let settings = "--set auto.offset.reset=latest --set auto.commit.interval.ms=900000 --set workload.2.poison.retries=99";

    design.expect(&format!("run s.toml --no-reruns --allow unread-records {settings}"), 0, &[]);
}

#[test]
fn the_fix_is_what_kafka_recommends_and_makes_the_small_case_green() {
    let outage = "[[fault]]\nat = '7s'\nkill = 'broker-1'\nfor = '80s'\n";
    let design = Design::new("recommended", &["promise = 'at-least-once'", CLUSTER, outage]);
    let line = "run s.toml --set min.insync.replicas=3 --set duration=90s --set workload.1.rate=1/s";
    design.expect(line, 1, &["1. Set min.insync.replicas=2. With"]);

    let reader =
        "[[workload]]\nkind = 'consume'\ntopic = 'in'\ngroup = 'g'\nconfig.auto.offset.reset = 'earliest'\n";
    let design = Design::new("small", &["promise = 'at-least-once'", CLUSTER, reader]);
    let line = "campaign s.toml --fresh --seeds 6 --set offsets.topic.replication.factor=1";
    assert!(!design.expect(line, 1, &["offsets.topic.replication.factor=3"]).contains("delivered nothing"));
}

#[test]
fn services_account_for_their_records() {
    let sql = Design::new("sql", &[include_str!("../../../../scenarios/designs/sql.toml")]);
    sql.expect(
        &format!("{CAMPAIGN} 2 --allow fault-skipped"),
        0,
        &["with no transaction, the same faults broke the guarantee"],
    );
    sql.expect(
        &format!("{CAMPAIGN} 2 --set processing.guarantee=at_least_once"),
        1,
        &["no record is duplicated"],
    );

    let cdc = Design::new("cdc", &[include_str!("../../../../scenarios/designs/cdc.toml")]);
    cdc.expect("run s.toml --strict --survive none", 0, &["exactly-once for connector sink"]);
    cdc.expect(
        "run s.toml --no-reruns --set connector.sink.config.delete.enabled=false",
        1,
        &["missed the deletion"],
    );
}

#[test]
fn a_promise_brings_kafkas_defaults_and_a_reader_can_have_its_own() {
    let design = Design::new("defaults", &[CLUSTER, LATE_READER]);
    design.expect("run s.toml", 0, &["auto.offset.reset=latest, it would have skipped"]);

    Design::new("misplaced", &[CLUSTER, "survive = 'zone'"]).expect(
        "run s.toml",
        2,
        &["above the first table"],
    );

    let promised = "run s.toml --no-reruns --promise at-least-once --survive none";
    design.expect(promised, 1, &["group late never got", "auto.offset.reset=latest"]);
    design.expect(&format!("{promised} --set auto.offset.reset=earliest"), 0, &[]);
    design.expect(
        &format!("{promised} --set workload.2.promise=at-most-once"),
        0,
        &["at-most-once for group late"],
    );
}

#[test]
fn a_bug_of_kafka_fails_a_run_unless_it_is_allowed() {
    let with_bug = |name: &str| {
        let (_, story) = trial_scenarios::catalog::FILES.iter().find(|(own, _)| *own == name).unwrap();
        Design::new(name, &["promise = 'exactly-once'\n", story.split("[expect]").next().unwrap()])
    };

    let unavoidable = with_bug("kafka-sixth-batch");
    unavoidable.expect("run s.toml --no-reruns", 1, &["--allow sixth-batch"]);
    let printed = unavoidable.expect("run s.toml --no-reruns --allow sixth-batch", 0, &[]);
    assert!(
        printed.lines().next().unwrap().contains("a known bug of Kafka broke the guarantee (sixth-batch)")
    );
    unavoidable.expect("run s.toml --no-reruns --allow sixth-batch --fail-on-kafka-bugs", 1, &[]);
    unavoidable.expect("run s.toml --no-reruns --allow sixth-batch --set expect.acked_min=1000000", 1, &[]);
    with_bug("kafka-producer-forgotten").expect("run s.toml --no-reruns", 1, &["is no excuse"]);
}

#[test]
fn random_faults_keep_bounds_on_correctness_and_name_the_others() {
    let design = Design::new(
        "bounds",
        &[CLUSTER, "[expect]\nlost_max = 0\noutage_max = '1ms'\n[nemesis]\nkinds = ['pause']"],
    );
    design.expect("run s.toml --nemesis --strict --report r", 2, &["expect.outage_max was not judged"]);
    assert!(design.read("r/scenario.toml").contains("lost_max = 0"));
}

#[test]
fn a_campaign_that_is_red_only_after_a_blackout_shows_the_two_lines() {
    let blackout = "[nemesis]\nkinds = ['pause']\nlasts_max = '100ms'\nvary = []\n[[fault]]\nat = '9s'\npower_off = 'all_brokers'\nfor = '1s'";
    Design::new("hint", &[CLUSTER, blackout]).expect(&format!("{CAMPAIGN} 3"), 1, &["survive = \"broker\""]);
}

#[test]
fn a_time_limit_ends_an_endless_campaign_without_a_plain_pass() {
    let design = Design::new("limit", &["promise = 'at-least-once'", CLUSTER]);
    design.expect(
        &format!("{CAMPAIGN} 100000000 --time-limit 2s --strict"),
        2,
        &["--time-limit left time for"],
    );
}

#[test]
fn a_pass_says_that_a_plain_reader_may_repeat_its_work() {
    let design =
        Design::new("plain-reader", &[include_str!("../../../commands/src/init/templates/pipeline.toml")]);
    for line in ["run s.toml", &format!("{CAMPAIGN} 1 --allow fault-skipped")] {
        design.expect(line, 0, &["not checked   the code of group mailer, which reads some"]);
    }
}

#[test]
fn skipping_every_record_is_no_fix() {
    let unreadable = r#"
        promise = "at-least-once"
        duration = "15s"
        cluster = { nodes = 3 }
        topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
        workload = [{ kind = "produce", topic = "orders", rate = "2/s" }]
        table = [{ name = "orders", key = "id" }]
        [[connector]]
        name = "ledger"
        [connector.config]
        "connector.class" = "io.debezium.connector.jdbc.JdbcSinkConnector"
        "connection.url" = "jdbc:postgresql://warehouse/warehouse"
        topics = "orders"
    "#;
    Design::new("skipping", &[unreadable]).expect(
        "why s.toml",
        0,
        &["prevents it reliably and without other damage"],
    );
}

#[test]
fn a_second_stage_that_forgets_its_isolation_level_is_red() {
    let first = include_str!("../../../commands/src/init/templates/pipeline.toml");
    let second = r#"
        [[topic]]
        name = "ledger"
        partitions = 3
        replication_factor = 3
        [[workload]]
        kind = "pipeline"
        from = "invoices"
        to = "ledger"
        group = "booker"
    "#;
    let design = Design::new("two-stages", &[first, second]);
    design.expect(&format!("{CAMPAIGN} 5"), 1, &["has output in ledger"]);
    design.expect(
        &format!("{CAMPAIGN} 5 --allow fault-skipped --set isolation.level=read_committed"),
        0,
        &[],
    );
}

#[test]
fn a_repeated_input_changes_only_the_aggregates_that_count_it() {
    let scenario = r#"promise = "exactly-once"
        duration = "15s"
        cluster = { nodes = 3, config = { "offsets.topic.num.partitions" = 1, "transaction.state.log.num.partitions" = 1 } }
        topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
        fault = [{ at = "8s", close_connection = true, when = { after = "Produce", topic = "orders" } }]
        [[workload]]
        kind = "produce"
        topic = "orders"
        rate = "5/s"
        records = { key = "id", fields = [{ name = "id", range = [1, 3], prefix = "c" }, { name = "n", range = [1, 100] }] }
        config = { "enable.idempotence" = false }
        [[query]]
        config = { "processing.guarantee" = "exactly_once_v2" }
        sql = """
        CREATE STREAM orders (id VARCHAR KEY, n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
        CREATE TABLE totals AS SELECT id, AGGREGATE AS result FROM orders GROUP BY id;
        """"#;

    for (aggregate, is_changed) in
        [("SUM(n)", true), ("LATEST_BY_OFFSET(n, 3)", true), ("MAX(n + LEN('SUM('))", false)]
    {
        let design = Design::new("repeats", &[&scenario.replace("AGGREGATE", aggregate)]);
        let printed = design.expect("run s.toml --no-reruns --details", 1, &[]);
        assert_eq!(printed.contains("counted records twice"), is_changed, "{aggregate}\n{printed}");
    }
}
