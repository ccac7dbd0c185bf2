//! A scenario's queries in the report, in a campaign and at the prompt.

use std::path::{Path, PathBuf};

use serde_json::Value;
use trial_reports::RunRecord;
use trial_streams_runtime::QueryRecord;

use crate::harness::{folder, text, trial_in};

/// Two producers race, so the order of the ids depends on timing. Their count does not.
const SCENARIO: &str = r#"
duration = "8s"
cluster = { nodes = 1, config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1, "group.initial.rebalance.delay.ms" = 0 } }
network = { jitter = "20ms" }
topic = [{ name = "clicks", partitions = 1, replication_factor = 1 }]

[[workload]]
kind = "produce"
topic = "clicks"
clients = 2
rate = "100/s"
records = { key = "who", count = 40, fields = [{ name = "who", value = "<i>a" }, { name = "id", sequence = 1 }] }

[[query]]
config = { "commit.interval.ms" = 100, "group.instance.id" = "static" }
keep_state = false
sql = """
CREATE STREAM clicks (who STRING KEY, id INT) WITH (KAFKA_TOPIC='clicks', VALUE_FORMAT='JSON');
CREATE TABLE totals AS SELECT who, COUNT(*) AS n FROM clicks GROUP BY who;
CREATE TABLE trails AS SELECT who, COLLECT_LIST(id) AS ids FROM clicks GROUP BY who;
"""
"#;

fn scenario(test: &str, faults: &str) -> PathBuf {
    let folder = folder(test);
    std::fs::write(folder.join("race.toml"), [SCENARIO, faults].concat()).unwrap();
    folder
}

fn trial(folder: &Path, arguments: &str) -> String {
    let output = trial_in(folder).args(arguments.split(' ')).output().unwrap();
    assert!(output.status.success(), "{}{}", text(&output.stdout), text(&output.stderr));
    text(&output.stdout)
}

#[test]
fn the_report_and_the_prompt_show_a_restored_table() {
    let folder = scenario("query-report", "[[fault]]\nat = '7s'\nkill = 'query-0'\nfor = '500ms'");
    let record: RunRecord =
        serde_json::from_str(&trial(&folder, "run race.toml --json --report out")).unwrap();
    let queries: Vec<QueryRecord> = record.services.get("queries").unwrap().figures().unwrap();
    let totals = &queries[0];
    let task = &totals.tasks[0];
    assert_eq!((task.processed, task.stores[0].entries), (40, 1));
    assert_eq!(Vec::from_iter(task.restorations.iter().map(|it| it.records > 0)), [false, true]);
    assert_eq!(totals.result.rows[0].value.as_deref(), Some(r#"{"N":40}"#));
    let page = std::fs::read_to_string(folder.join("out/report.html")).unwrap();
    assert!(page.contains("Sub-topology 0") && page.contains("&lt;i&gt;a") && !page.contains("<i>a"));
    std::fs::write(folder.join("ask.sql"), "SELECT n FROM totals").unwrap();
    assert_eq!(trial(&folder, "sql race.toml --json -f ask.sql"), "{\"N\":40}\n");
}

#[test]
fn a_campaign_tells_which_result_depends_on_timing() {
    let folder = scenario("query-campaign", "[nemesis]\nkinds = ['pause']\nlasts_max = '100ms'\nvary = []");
    let queries = |arguments: &str| {
        let printed = trial(&folder, &format!("campaign {arguments} --json --report all"));
        std::fs::remove_dir_all(folder.join("all")).unwrap();
        serde_json::from_str::<Value>(&printed).unwrap()["queries"].take()
    };
    let printed = trial(&folder, "campaign race.toml --seeds 2 --report all");
    assert!(printed.contains("TOTALS_0 had the same result in 2 seeds"), "{printed}");
    assert!(printed.contains("TRAILS_1 had 2 different results in 2 seeds"), "{printed}");
    let continued = queries("race.toml --seeds 3");
    let first = &continued[1]["parting"]["first"];
    assert_eq!(continued[1]["results"], 3);
    assert!(first[0]["key"] == first[1]["key"] && first[0]["value"] != first[1]["value"]);
    trial(&folder, "campaign race.toml --seeds 3 --shard 1/2 --report one");
    trial(&folder, "campaign race.toml --seeds 3 --shard 2/2 --report two");
    assert_eq!(queries("merge one two"), continued);
}

#[test]
fn the_cache_is_suspected_only_of_a_query_that_writes_updates() {
    let folder = scenario("query-cache", "[expect]\nqueries = [{ name = 'query', outputs_min = 1000 }]");
    let blames_cache = |scenario: &str| {
        let output =
            trial_in(&folder).args(["run", "--no-reruns"]).args(scenario.split(' ')).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{}", text(&output.stderr));
        text(&output.stdout).contains("statestore.cache.max.bytes")
    };

    assert!(blames_cache("race.toml"));
    assert!(!blames_cache("streams-top-tags --set workload.1.stop=25s"), "no window has closed");
}
