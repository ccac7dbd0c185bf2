//! Workloads that write and read with the schemas of a registry.

use trial_explain::{FixesWanted, ProofScope, Repeater, Repetition};
use trial_reports::{RunRecord, Verdict};
use trial_runner::{Detail, ReadScenario, Run, RunOptions};
use trial_scenarios::{Scenario, Setting};

const CLUSTER: &str = r#"
duration = "12s"
cluster = { nodes = 1, config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1, "group.initial.rebalance.delay.ms" = 0 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
"#;
const PRODUCE: &str = "[[workload]]\nkind = 'produce'\ntopic = 'orders'\nrate = '10/s'";
const CONSUME: &str = "[[workload]]\nkind = 'consume'\ntopic = 'orders'";

/// Returns an Avro record with required fields of these names, as a TOML string.
fn order(fields: &[&str]) -> String {
    let fields = Vec::from_iter(fields.iter().map(|name| format!(r#"{{"name": "{name}", "type": "long"}}"#)));
    format!(r#"'{{"type": "record", "name": "Order", "fields": [{}]}}'"#, fields.join(", "))
}

fn text(registry: &str, producer: &str, rest: &str) -> String {
    format!("{CLUSTER}[registry]\n{registry}\n{PRODUCE}\n{producer}\n{CONSUME}\n{rest}")
}

fn finish(scenario: Scenario, seed: u64) -> RunRecord {
    Run::new(scenario, RunOptions { seed, ..RunOptions::default() })
        .unwrap()
        .finish(&mut |_| {})
        .unwrap()
        .record
}

fn run(registry: &str, producer: &str, rest: &str) -> RunRecord {
    trial_parts::install();
    finish(Scenario::from_toml("s.toml", &text(registry, producer, rest)).unwrap(), 1)
}

/// Returns the numbers of encoded, decoded and unreadable records.
fn counts(record: &RunRecord) -> [u64; 3] {
    let figures: serde_json::Value = record.services.get("registry").unwrap().figures().unwrap();
    ["encoded", "decoded", "unreadable"].map(|name| figures[name].as_u64().unwrap())
}

#[track_caller]
fn assert_unreadable(record: &RunRecord, phrases: &[&str]) {
    let violations = record.violations.iter().filter(|it| it.property == "unreadable-record");
    let evidence = Vec::from_iter(violations.flat_map(|it| it.evidence.clone())).join("\n");
    assert!(phrases.iter().all(|phrase| evidence.contains(phrase)), "{evidence}");
}

#[test]
fn structured_records_are_written_in_each_format() {
    for format in ["avro", "protobuf", "json_sr"] {
        let fields = "{ name = 'id', sequence = 1 }, { name = 'city', choice = ['Oslo'], null_percent = 50 }, \
            { name = 'prices', range = [1, 9], decimals = 2, list = [0, 3] }";
        let records = format!(
            "records = {{ format = '{format}', key_format = '{format}', key = 'id', fields = [{fields}] }}"
        );
        let record = run("", &records, "[expect.registry]\nregistered_min = 2\ndecoded_min = 70");
        assert_eq!((record.verdict, counts(&record)), (Verdict::Pass, [70, 70, 0]), "{format}");
    }
}

#[test]
fn a_schema_brings_the_files_that_it_needs_and_a_saved_scenario_keeps_them() {
    trial_parts::install();
    let folder = tempfile::tempdir().unwrap();
    let files = [
        (
            "shop/order.proto",
            "syntax = 'proto3'; import 'shop/money.proto'; message A {} message Order { Money total = 1; }",
        ),
        ("shop/money.proto", "syntax = 'proto3'; message Money { int64 cents = 1; }"),
        (
            "shop/order.avsc",
            r#"{"type": "record", "name": "a.Order", "fields": [{"name": "total", "type": "Money"}]}"#,
        ),
        (
            "shop/cash.avsc",
            r#"{"type": "record", "name": "Money", "namespace": "a", "fields": [{"name": "cents", "type": "long"}]}"#,
        ),
        (
            "shop/order.json",
            r#"{"type": "object", "properties": {"total": {"$ref": "money.json#/$defs/cents"}}}"#,
        ),
        ("shop/money.json", r#"{"$defs": {"cents": {"type": "integer"}}}"#),
    ];
    std::fs::create_dir(folder.path().join("shop")).unwrap();
    files.iter().for_each(|(name, text)| std::fs::write(folder.path().join(name), text).unwrap());

    let schemas =
        ["{ path = 'shop/order.proto', message = 'Order' }", "'shop/order.avsc'", "'shop/order.json'"];
    let saved = schemas.map(|schema| {
        let schema = format!("schema = {schema}");
        let text = text("", &schema, &format!("{schema}\n[expect.registry]\nregistered_min = 2"));
        Scenario::from_toml(folder.path().join("s.toml").to_str().unwrap(), &text).unwrap().current_text()
    });

    folder.close().unwrap();
    for text in saved {
        let record = finish(Scenario::from_toml("saved.toml", &text).unwrap(), 1);
        assert_eq!((record.verdict, counts(&record)), (Verdict::Pass, [70, 70, 0]), "{text}");
    }
}

#[test]
fn a_change_that_breaks_an_old_reader_is_named_unless_the_level_refuses_it() {
    let (old, new) = (order(&["id", "total"]), order(&["id"]));
    let producer = format!("schema = {old}\nschema_changes = [{{ at = '8s', schema = {new} }}]");

    let broken = run("", &producer, &format!("schema = {old}"));
    assert_eq!(counts(&broken), [70, 30, 40]);
    let phrases = [
        "orders-0 offset 30",
        "total",
        "produce-0 registered",
        "version 2 of subject 'orders-value'",
        "BACKWARD does not",
    ];
    assert_unreadable(&broken, &phrases);

    let refused = run(
        "compatibility = 'FULL'",
        &producer,
        &format!("schema = {old}\n[expect.registry]\nrefused_min = 1\nrefused_max = 1"),
    );
    assert_eq!(
        (refused.verdict, counts(&refused), refused.failures["SCHEMA_REFUSED"]),
        (Verdict::Pass, [69, 69, 0], 1)
    );
}

#[test]
fn a_new_reader_can_fail_on_old_records_too() {
    let (old, new) = (order(&["id"]), order(&["id", "total"]));
    let producer = format!("schema = {old}\nschema_changes = [{{ at = '8s', schema = {new} }}]");
    let record = run("compatibility = 'FORWARD'", &producer, &format!("schema = {new}"));
    assert_unreadable(
        &record,
        &["offset 0", "the record has version 1", "FORWARD does not ask that new readers"],
    );

    let record = run("", &format!("schema = {old}"), &format!("schema = {new}"));
    assert_unreadable(&record, &["is no version of orders-value"]);
}

#[test]
fn a_producer_that_was_down_still_registers_its_versions_in_order() {
    let (old, new) = (order(&["id", "total"]), order(&["id"]));
    let producer = format!("schema = {old}\nschema_changes = [{{ at = '8s', schema = {new} }}]");
    let rest = format!(
        "schema = {old}\n[[fault]]\nat = '4s'\nkill = 'produce-0'\nfor = '5s'\n[expect.registry]\nrefused_min = 1"
    );
    assert_eq!(run("compatibility = 'FULL'", &producer, &rest).verdict, Verdict::Pass);
}

#[test]
fn a_record_whose_id_is_lost_or_given_again_is_unreadable() {
    let loss = "start = '11s'\n\
        [[admin]]\nat = '6s'\ntopic_config = { _schemas = { 'cleanup.policy' = 'delete' } }\n\
        [[admin]]\nat = '7s'\ndelete_records = { '_schemas-0' = -1 }\n\
        [[fault]]\nat = '8s'\nrestart = 'registry-0'\nfor = '500ms'\n";
    let producer = format!("schema = {}", order(&["id"]));
    assert_unreadable(&run("", &producer, loss), &["got no schema for the id 1", "produce-0 got that id"]);

    let rival = format!("{loss}{PRODUCE}\nstart = '10s'\nschema = {}", order(&["total"]));
    assert_unreadable(&run("", &producer, &rival), &["got another schema for the id 1"]);
}

#[test]
fn a_known_cause_is_blamed_only_if_it_took_something_from_the_registry() {
    trial_parts::install();
    let (old, new) = (order(&["id", "total"]), order(&["id"]));
    let producer = format!("schema = {old}\nschema_changes = [{{ at = '40s', schema = {new} }}]");
    let faults = "[[fault]]\nat = '6s'\npower_off = 'broker-1'\nfor = '500ms'\n\
        [[fault]]\nat = '6s'\nkill = 'registry-0'\nfor = '1s'";

    let cause = |level: &str, flush_every: u32| {
        let config = format!("{{ 'cleanup.policy' = 'compact', 'flush.messages' = {flush_every} }}");
        let topics = format!(
            "topic = [{{ name = '_schemas', partitions = 1, replication_factor = 1, config = {config} }}, "
        );
        let text =
            text(&format!("compatibility = '{level}'"), &producer, &format!("schema = {old}\n{faults}"));
        let text = text.replace("12s", "45s").replace("topic = [", &topics);

        let violations = finish(Scenario::from_toml("s.toml", &text).unwrap(), 1).violations;
        assert!(violations.iter().any(|it| it.cause.is_some()), "{violations:#?}");
        violations.into_iter().find(|it| it.property == "unreadable-record").unwrap().cause
    };
    assert_eq!(cause("BACKWARD", 1), None);
    assert_eq!(cause("FULL", 1_000).as_deref(), Some("power-loss"));
}

#[test]
fn clients_outlast_a_registry_that_is_away() {
    let outage = "[[fault]]\nat = '4s'\nkill = 'registry-0'\nfor = '2s'";
    let record = run(
        "session_timeout = '6s'",
        &format!("schema = {}", order(&["id"])),
        &format!("{outage}\n[expect.registry]"),
    );
    let [encoded, decoded, _] = counts(&record);
    assert_eq!((record.verdict, encoded), (Verdict::Pass, decoded));
    assert!(decoded > 0);
}

#[test]
fn a_query_takes_its_columns_from_a_workloads_schema() {
    let query = "[[query]]\nsql = \"CREATE STREAM orders WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO'); \
        CREATE STREAM late AS SELECT id FROM orders WHERE id > 60;\"\n\
        [[expect.queries]]\noutputs_min = 10\noutputs_max = 10";
    let producer =
        format!("schema = {}\nrecords.fields = [{{ name = 'id', sequence = 1 }}]", order(&["id", "total"]));
    let record = run("", &producer, query);
    assert_eq!(record.verdict, Verdict::Pass, "{:#?}", (&record.violations, &record.expectations));
}

#[test]
fn a_row_of_text_is_a_poison_pill() {
    let rows = "records = { format = 'avro', rows = [{ value = { id = 1 } }, { value = 'junk' }] }";
    let record = run("", rows, "");
    assert_eq!(counts(&record), [2, 1, 1]);
    assert_unreadable(&record, &["could not read the record at orders-0 offset 1"]);
}

#[test]
fn mistakes_are_found_before_the_run() {
    trial_parts::install();
    let schema = format!("schema = {}", order(&["id"]));
    let cases = [
        ("schema = 'none.avsc'".to_owned(), "none.avsc cannot be read"),
        ("schema = 'syntax = \"proto3\"; import \"none.proto\";'".to_owned(), "`none.proto` is not defined"),
        (format!("{schema}\nrecords.fields = [{{ name = 'ib', sequence = 1 }}]"), "has a field \"ib\""),
        (format!("{schema}\nrecords.fields = [{{ name = 'id', value = 'x' }}]"), "record 0 does not fit"),
        (format!("{schema}\nschema_changes = [{{ at = '12s', {schema} }}]"), "between 5s and 12s"),
        (
            "records = { format = 'avro', fields = [{ name = 'a', choice = [1, 'x'] }] }".to_owned(),
            "different types",
        ),
    ];
    for (producer, expected) in cases {
        let error = Scenario::from_toml("s.toml", &text("", &producer, "")).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }

    let error = Scenario::from_toml("s.toml", &format!("{CLUSTER}{PRODUCE}\n{schema}")).unwrap_err();
    assert!(error.what.contains("add a line [registry]"), "{error}");
}

#[test]
fn a_run_without_a_registry_does_not_list_its_checkers() {
    trial_parts::install();
    let lists = |text: &str| {
        let properties = Scenario::from_toml("s.toml", text).unwrap().checked_properties();
        properties.iter().any(|property| property.name() == "unreadable-record")
    };
    assert_eq!([lists(CLUSTER), lists(&format!("{CLUSTER}[registry]"))], [false, true]);
}

/// Repeats a story in this process.
struct Story(Scenario);

impl Repeater for Story {
    fn repeat(&mut self, runs: &[Repetition]) -> Option<Vec<Option<RunRecord>>> {
        let repeat = |Repetition { seed, edit, .. }: &Repetition| {
            let settings: Vec<Setting> = edit.set.iter().map(|it| it.try_into().unwrap()).collect();
            Some(finish(
                self.0.without_faults(&edit.without_faults).ok()?.with_settings(&settings).ok()?,
                *seed,
            ))
        };
        Some(runs.iter().map(repeat).collect())
    }
}

#[test]
#[ignore = "slow; scripts/soak runs it"]
fn each_story_has_its_cause_and_fix() {
    trial_parts::install();
    let stories = [
        ("schema-change-under-load", "registry.compatibility=BACKWARD", "registry.compatibility=FULL"),
        ("registry-leader-cut-off", "registry.eligible=2", "registry.eligible=1"),
    ];
    for (name, cause, fix) in stories {
        let story = Scenario::from_catalog(name).unwrap().unwrap();
        let options = RunOptions { seed: 1, detail: Detail::Full, ..RunOptions::default() };
        let mut finished = Run::new(story.clone(), options).unwrap().finish(&mut |_| {}).unwrap();
        let record = &mut finished.record;
        record.why = Some(trial_explain::explain(finished.recording.as_ref().unwrap(), record));

        let scope = ProofScope {
            reruns_max: 60,
            chains: 1,
            fixes: FixesWanted::Several,
            has_other_seeds: true,
            has_all_figures: false,
        };
        trial_explain::prove(record, &story, scope, &mut Story(story.clone()));
        let why = record.why.as_ref().unwrap();
        assert_eq!(why.chains[0].settings, [cause], "{why:#?}");
        let set = &why.fixes.as_ref().unwrap()[0].edit.set;
        assert_eq!(Vec::from_iter(set.iter().map(ToString::to_string)), [fix], "{why:#?}");
    }
}
