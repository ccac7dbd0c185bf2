//! Tests that the findings and the unfinished work of a service reach the verdict.

use trial_node::Property;
use trial_reports::{ReservationKind, RunRecord, Verdict};
use trial_runner::spec::EngineKind;
use trial_runner::{ReadScenario, Run, RunOptions, built_in};
use trial_scenarios::Scenario;
use trial_service_api::{CauseScope, Findings, RunView, ServiceViolation, Watcher};

use crate::small::finish;

const ONE: &str = r#"
duration = "12s"
settle = "20s"
cluster = { nodes = 1, config = { "offsets.topic.replication.factor" = 1, "offsets.topic.num.partitions" = 1, "group.initial.rebalance.delay.ms" = 0 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
"#;
const TWO: &str = r#"
duration = "12s"
settle = "20s"
cluster = [
  { name = "a", nodes = 1, config = { "offsets.topic.replication.factor" = 1, "offsets.topic.num.partitions" = 1 } },
  { name = "b", nodes = 1, config = { "offsets.topic.replication.factor" = 1, "offsets.topic.num.partitions" = 1 } },
]
topic = [{ cluster = "a", name = "orders", partitions = 1, replication_factor = 1 }]
"#;
const LOAD: &str = r#"
[[workload]]
kind = "produce"
topic = "orders"
rate = "5/s"
records = { key = "id", fields = [{ name = "id", range = [1, 3], prefix = "c" }, { name = "n", sequence = 1 }] }
"#;

const MIRROR: &str = "[[mirror]]\nfrom = 'a'\nto = 'b'\n";
const PROXY: &str = "[rest]\nclients = 1\ntopic = 'orders'\n";
const QUERY: &str = r#"
[[query]]
name = "q"
config = { "commit.interval.ms" = 500 }
sql = """
CREATE STREAM orders (id STRING KEY, n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
CREATE TABLE kinds AS SELECT id, COUNT_DISTINCT(n * 0) AS kinds FROM orders GROUP BY id;
"""
"#;
const GROUPS: &str = "[[workload]]\nkind = 'consume'\ntopic = 'orders'\ngroup = 'one'\n\
                      [[workload]]\nkind = 'consume'\ntopic = 'orders'\ngroup = 'two'\n";
const PIPELINE: &str = r#"
[connect]
workers = 1
config = { "offset.flush.interval.ms" = 1000 }
[[table]]
name = "rows"
key = "id"
inserts = "5/s"
[[table]]
name = "db-rows"
key = "id"
database = "warehouse"
[[connector]]
name = "poll"
config = { "connector.class" = "io.confluent.connect.jdbc.JdbcSourceConnector", "connection.url" = "jdbc:postgresql://database/shop", mode = "incrementing", "incrementing.column.name" = "id", "topic.prefix" = "db-" }
[[connector]]
name = "copy"
config = { "connector.class" = "io.confluent.connect.jdbc.JdbcSinkConnector", "connection.url" = "jdbc:postgresql://warehouse/shop", topics = "db-rows", "connection.attempts" = 100 }
"#;

fn read(clusters: &str, rest: &str) -> Scenario {
    trial_parts::install();
    Scenario::from_toml("v.toml", &format!("{clusters}{LOAD}{rest}")).unwrap()
}

fn run(clusters: &str, rest: &str) -> RunRecord {
    finish(EngineKind::World, read(clusters, rest)).record
}

fn violated(record: &RunRecord) -> Vec<&str> {
    record.violations.iter().map(|it| it.property.as_str()).collect()
}

fn reserved(record: &RunRecord) -> Vec<ReservationKind> {
    record.reservations.iter().map(|it| it.kind).collect()
}

/// Takes the place of a service's watcher, because only a bug could violate some properties.
#[derive(Clone)]
struct Raises(Property);

impl Watcher for Raises {
    fn violations(&mut self, run: &dyn RunView, _: bool) -> Vec<ServiceViolation> {
        let evidence = vec!["planted".to_owned()];
        vec![ServiceViolation { property: self.0, at: run.now(), evidence, causes: CauseScope::Nowhere }]
    }

    fn findings(&mut self, _: &dyn RunView) -> Findings {
        Findings::default()
    }
}

fn raising(scenario: &Scenario, table: &str, property: Property) -> RunRecord {
    let index = scenario.services.iter().position(|it| it.manifest.table == table).unwrap();
    let mut run = Run::new(scenario.clone(), RunOptions::default()).unwrap();
    run.watch.first_mut().services[index] = Box::new(Raises(property));
    run.finish(&mut |_| {}).unwrap().record
}

#[test]
fn each_property_turns_a_run_red_in_every_service_that_raises_it() {
    trial_parts::install();
    for service in built_in::services().manifests().filter(|it| !it.properties.is_empty()) {
        let scenario = match service.table {
            "query" => read(ONE, QUERY),
            "table" => read(ONE, "[[table]]\nname = 'rows'\nkey = 'id'\nrows = 1"),
            "mirror" => read(TWO, MIRROR),
            "failover" => read(
                TWO,
                &format!("{GROUPS}{MIRROR}[[failover]]\nat = '8s'\nfrom = 'a'\nto = 'b'\ngroups = ['one']"),
            ),
            table => read(ONE, &format!("[{table}]")),
        };

        let own = service.properties.iter().map(|info| info.property);
        for property in own.chain(service.shared_properties.iter().copied()) {
            let record = raising(&scenario, service.table, property);
            assert_eq!((record.verdict, violated(&record)), (Verdict::Fail, vec![property.name()]));
            assert!(record.expectations.iter().all(|it| it.met), "{property} is not the only reason");
            assert!(record.checkers.contains(&property.to_string()), "{property} is not listed");
        }
    }
}

#[test]
fn only_the_user_can_drop_a_violation() {
    let verdict = |rest| raising(&read(ONE, rest), "rest", trial_connect_worker::FAILED_TASK).verdict;
    assert_eq!(verdict("[rest]"), Verdict::Fail);
    assert_eq!(verdict("[rest]\n[expect]\ncheckers = ['lost-write']"), Verdict::Pass);
}

#[test]
fn a_failed_mirror_is_red_even_under_a_lasting_fault() {
    let mirror = format!("{MIRROR}config = {{ 'producer.override.max.request.size' = 20 }}\n");
    for fault in ["", "[[fault]]\nat = '6s'\nlink_delay = { on = { around = 'b-mirror-a-0' }, add = '1ms' }"]
    {
        let record = run(TWO, &format!("{mirror}{fault}"));
        assert!(violated(&record).contains(&"failed-task"), "{fault}: {:?}", record.violations);
    }
}

#[test]
fn work_that_nobody_is_left_to_do_is_red() {
    let tiered =
        ONE.replace("config = {", "config = { 'remote.log.manager.task.interval.ms' = 500,").replace(
            "factor = 1 }]",
            "factor = 1, config = { 'remote.storage.enable' = true, 'segment.ms' = 500 } }]",
        );
    for (clusters, service, fault, evidence) in [
        (TWO, MIRROR, "kill = 'b-mirror-a-0'", "has not copied"),
        (TWO, MIRROR, "pause = 'b-mirror-a-0'", "has not copied"),
        (ONE, PROXY, "partition = { around = 'rest-0' }", "have not read orders-0"),
        (ONE, QUERY, "kill = 'q-0'", "has no active task for orders-0"),
        (&tiered, "", "kill = 'object-store'", "the object store is behind"),
        (ONE, PIPELINE, "kill = 'warehouse'", "the connector copy has not committed"),
    ] {
        let record = run(clusters, &format!("{service}[[fault]]\nat = '10s'\n{fault}"));
        let found = record.violations.iter().any(|it| it.evidence[0].contains(evidence));
        assert!(found && record.verdict == Verdict::Fail, "{fault}: {:?}", record.violations);
    }
}

#[test]
fn a_bound_allows_unfinished_work() {
    let rest = format!(
        "{MIRROR}[[fault]]\nat = '10s'\nkill = 'b-mirror-a-0'\n[[expect.mirrors]]\nlag_records_max = 100"
    );
    let record = run(TWO, &rest);
    assert_eq!(record.verdict, Verdict::Inconclusive);
    assert_eq!(reserved(&record), [ReservationKind::NotJudged, ReservationKind::KnownDifference]);
}

#[test]
fn a_known_difference_counts_only_beside_an_expectation_that_it_can_change() {
    let expecting = |what| reserved(&run(ONE, &format!("{QUERY}[[expect.queries]]\nname = 'q'\n{what}")));
    assert_eq!(expecting("rows_include = [{ id = 'c1', kinds = 1 }]"), [ReservationKind::KnownDifference]);
    assert_eq!(expecting("late_max = 0"), []);
}

#[test]
fn a_mirror_without_topics_is_a_reservation() {
    let mirror = |topics| reserved(&run(TWO, &format!("{MIRROR}config = {{ topics = '{topics}' }}")));
    assert_eq!((mirror("odrers"), mirror("orders")), (vec![ReservationKind::NotJudged], vec![]));
}

#[test]
fn a_coordinator_loads_its_whole_log_through_a_small_buffer() {
    let cluster = ONE.replace("config = {", "config = { 'offsets.load.buffer.size' = 1,");
    let record = run(&cluster, &format!("{GROUPS}[[fault]]\nat = '11s'\nrestart = 'broker-1'"));
    assert_eq!((violated(&record), record.verdict), (vec![], Verdict::Pass));
}
