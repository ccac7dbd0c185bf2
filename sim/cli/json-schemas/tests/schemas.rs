//! Holds the committed schemas to the types, and the catalog to the schema of scenarios.
//!
//! The tests of the binary validate its real outputs.

use std::sync::LazyLock;

use expect_test::expect_file;
use jsonschema::Validator;
use serde_json::Value;
use trial_runner::built_in;
use trial_scenarios::catalog;

static SCENARIO: LazyLock<Validator> = LazyLock::new(|| {
    let (_, schema) = trial_json_schemas::all().into_iter().find(|(name, _)| *name == "scenario").unwrap();
    jsonschema::validator_for(schema.as_value()).unwrap()
});

fn errors(scenario: &str) -> Vec<String> {
    let value: Value = toml::from_str(scenario).unwrap();
    SCENARIO.iter_errors(&value).map(|error| error.to_string()).collect()
}

#[test]
fn the_committed_schemas_are_those_of_the_types() {
    for (name, schema) in trial_json_schemas::all() {
        let text = serde_json::to_string_pretty(&schema).unwrap() + "\n";
        expect_file![format!("../../../../docs/schemas/{name}.json")].assert_eq(&text);
    }
}

#[test]
fn the_catalog_is_valid() {
    let results = catalog::FILES.iter().map(|(name, text)| (name, errors(text)));
    assert_eq!(Vec::from_iter(results.filter(|(_, errors)| !errors.is_empty())), []);
}

#[test]
fn the_schema_and_the_reader_refuse_the_same_mistakes() {
    trial_parts::install();
    let sound = r#"
        duration = "30s"
        cluster = { nodes = 3, fix_bugs = "all" }
        registry = { instances = 1 }
        topic = [{ name = "orders", partitions = 3, replication_factor = 3, config = { retention.ms = "7d" } }]
        workload = [{ kind = "produce", topic = "orders", rate = "5/s", clients = 2 }]
        fault = [{ at = "10s", kill = { leader_of = "orders-0" }, for = "5s" }]
        expect = { lost_max = 0 }
    "#;
    assert_eq!(errors(sound), [""; 0]);
    built_in::services().read("sound.toml", sound).unwrap();

    for (right, wrong) in [
        ("partitions = 3,", ""),
        ("\"30s\"", "30"),
        ("expect", "expcet"),
        ("nodes = 3", "nodes = true"),
        ("instances", "instnaces"),
        ("partitions", "partitons"),
        ("\"produce\"", "\"consume\""),
        ("clients", "cleints"),
        ("kill", "kil"),
        ("leader_of", "laeder_of"),
        ("lost_max = 0", "lost_max = -1"),
    ] {
        let mistaken = sound.replace(right, wrong);
        assert_ne!(errors(&mistaken), [""; 0], "{wrong}");
        assert!(built_in::services().read("mistaken.toml", &mistaken).is_err(), "{wrong}");
    }
}

#[test]
fn the_settings_of_a_test_need_no_cluster() {
    let settings = "[[app]]\ncommand = 'python app.py'\nin = 'orders'\nout = ['invoices']";
    assert_eq!(errors(settings), [""; 0]);
    assert_ne!(errors(&settings.replace("out", "ouput")), [""; 0]);
}
