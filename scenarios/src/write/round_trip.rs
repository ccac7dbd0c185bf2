//! Tests that a printed scenario is accepted again, and that nothing in it changes.

use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::server_properties::Configs;
use crate::{Scenario, catalog};

const SAMPLE: &str = r#"
about = "a"
duration = "9s"
topic = { name = "t", partitions = 1, replication_factor = 3, config = { "min.cleanable.dirty.ratio" = 0.5 } }
cluster = { nodes = 3, racks = ["a", "b", "c"], recovery.clean = "1s", config."num.partitions" = 1 }
workload = { kind = "consume", topic = "t", group = "g", config."client.rack" = "a" }
admin = [{ at = "6s", client_quota.app.producer_byte_rate = 1000 }, { at = "7s", roll.pause = "1s" }]
fault = [
    { at = "6s", for = "1s", exec = "stop", heal = "start" },
    { at = "6s", for = "1s", kill = "broker-1", every = "2s", times = 2 },
    { when = { before = "Heartbeat", group = "g" }, for = "1s", pause = "broker-2" },
]
"#;

const AWKWARD: &str = r#"values = [
    {}, [], 0, 1, -1, 9223372036854775807, 0.1, 1e-7, 1e21, true, 1979-05-27, "", " ", "007", "+1", "-0", "1e3", "true",
    "1.000000001s", "a.b", "\"'''\\", "\n[cluster.config]\r\na=b # c", "\u0000\u007f\u0085ü", "password=x y", "${A}",
]"#;

fn awkward() -> Vec<Value> {
    AWKWARD.parse::<Table>().unwrap()["values"].as_array().unwrap().clone()
}

fn text() -> impl Strategy<Value = String> {
    let known = Vec::from_iter(awkward().iter().filter_map(Value::as_str).map(str::to_owned));
    prop_oneof![select(known), "[-+0]?[0-9]{1,20}", "(?s).{0,8}"]
}

/// Returns a copy of `value` for each of its parts, with `new` in place of that part.
fn mutants(value: &Value, new: &Value) -> Vec<Value> {
    let mut all = vec![new.clone()];
    let mut descend = |index: &dyn toml::value::Index| {
        for part in mutants(&value[index], new) {
            let mut copy = value.clone();
            copy[index] = part;
            all.push(copy);
        }
    };
    match value {
        Value::Table(table) => table.keys().for_each(|key| descend(key)),
        Value::Array(items) => (0..items.len()).for_each(|index| descend(&index)),
        _ => {}
    }
    all
}

fn read(text: &str) -> Scenario {
    Scenario::from_toml("s.toml", text).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

/// Describes what was read, without its places in the file.
fn meaning(scenario: &Scenario) -> String {
    let Scenario { about, duration, cluster, topics, workloads, machine, expect, .. } = scenario;
    let steps = (scenario.plan(), crate::admin::calls(scenario));
    let all = format!("{:?}", (about, duration, cluster, topics, workloads, machine, expect, steps));
    all.split("span: ").map(|rest| rest.trim_start_matches(|c| matches!(c, '0'..='9' | '.'))).collect()
}

/// Prints a scenario as sessions, campaigns, shrinking and reports do.
fn check(scenario: &Scenario) {
    let rendered = render(&scenario.file(), &FaultPlan::default());
    let mut without_faults = scenario.file();
    without_faults.remove("fault");
    for text in [scenario.current_text(), rendered, render(&without_faults, &scenario.plan())] {
        assert_eq!(meaning(&read(&text)), meaning(scenario), "{text}");
    }

    let text = scenario.masked_text(&scenario.mask());
    let masked = read(&text);
    assert_eq!(masked.masked_text(&masked.mask()), text);
    assert_eq!(read(&masked.with_plan(&masked.plan())).plan(), masked.plan());
}

#[test]
fn the_catalog_and_its_variations_are_read_back() {
    // This crate knows no services and no schema formats. The runner tests their scenarios.
    let files = catalog::FILES.iter().filter(|(_, text)| !text.contains("[registry]"));
    let scenarios = files.filter_map(|(_, text)| Scenario::from_toml("s.toml", text).ok());
    for (scenario, seed) in scenarios.zip(1..) {
        check(&scenario);
        check(&scenario.under_nemesis().varied(seed, true));
    }
}

#[test]
fn every_awkward_value_that_is_accepted_is_read_back() {
    let sample = Value::Table(read(SAMPLE).file());
    let files = awkward().into_iter().flat_map(|new| mutants(&sample, &new));
    let accepted = files.filter_map(|file| Scenario::from_toml("s.toml", &file.as_table()?.to_string()).ok());
    let count = accepted.inspect(check).count();
    assert!(count > 100, "{count}");
}

proptest! {
    #[test]
    fn a_draft_keeps_any_key_and_text(pairs in prop::collection::vec((text(), text()), 1..30), note in text()) {
        let configs = Configs::from_iter(pairs);
        let mut draft = Draft::new(&note, &note, Span::ZERO);
        draft.notes.push(note.clone());
        draft.sections = vec![
            DraftSection::single("texts", configs.iter().map(|(key, text)| Entry::text(key, text)).collect()),
            DraftSection::single("values", configs.iter().map(|(key, text)| Entry::value(key, text.as_str())).collect()),
            DraftSection::topic(&note, 1, 1, &configs).commented(&note),
        ];

        let mut file: Table = draft.to_string().parse()?;
        for (_, value) in section(tables_mut(&mut file, "topic").next().unwrap(), "config") {
            *value = value.as_str().map_or_else(|| value.to_string(), str::to_owned).into();
        }
        prop_assert_eq!(file, draft.to_table());
    }
}
