//! `trial why` on streams groups.

use trial_explain::{Debugger, Recording, WhyQuestion, answer};
use trial_reports::RunRecord;
use trial_runner::{Detail, ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

const STREAMS: &str = r#"
duration = "12s"
topic = [{ name = "pay", partitions = 2, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "pay", rate = "10/s", records = { fields = [{ name = "shop", choice = ["a"] }] } }]
fault = [{ at = "9s", kill = "query-0", for = "1s" }]

[cluster]
nodes = 3
kafka = "4.4"

[cluster.config]
"offsets.topic.num.partitions" = 1
"group.streams.min.heartbeat.interval.ms" = 500
"group.streams.heartbeat.interval.ms" = 500
"group.streams.min.session.timeout.ms" = 8000
"group.streams.session.timeout.ms" = 8000

[[query]]
config = { "group.protocol" = "streams", "commit.interval.ms" = 200 }
sql = """
CREATE STREAM pay (shop STRING) WITH (KAFKA_TOPIC='pay', VALUE_FORMAT='JSON');
CREATE STREAM copy AS SELECT shop FROM pay;
"""
"#;

struct Case(Recording, RunRecord);

impl Case {
    fn of(file: &str, settings: &[&str]) -> Case {
        trial_parts::install();
        let settings = Vec::from_iter(settings.iter().map(|setting| setting.parse().unwrap()));
        let scenario = Scenario::from_toml("s.toml", file).unwrap().with_settings(&settings).unwrap();
        let options = RunOptions { detail: Detail::Full, seed: 1, ..RunOptions::default() };
        let finished = Run::new(scenario, options).unwrap().finish(&mut |_| {}).unwrap();
        Case(finished.recording.unwrap(), finished.record)
    }

    #[track_caller]
    fn says(&self, question: WhyQuestion, phrases: &[&str]) {
        let said = answer(&self.0, &self.1, &question).unwrap().to_string();
        assert!(phrases.iter().all(|phrase| said.contains(phrase)), "{said}");
    }

    /// Returns the snapshot with single spaces between its words.
    fn shown_at(&self, time: &str) -> String {
        let mut debugger = Debugger::new(&self.0, &self.1);
        debugger.goto(time).unwrap();
        Vec::from_iter(debugger.execute("show").unwrap().unwrap().split_whitespace()).join(" ")
    }
}

#[test]
fn a_streams_group_stands_still_until_the_session_of_a_dead_member_ends() {
    let case = Case::of(STREAMS, &[]);
    let phrases =
        ["committed no new offset of pay-", "query-0 was killed", "group.streams.session.timeout.ms=8000"];
    case.says(WhyQuestion::Stall(None), &phrases);
    case.says(WhyQuestion::ReadAgain, &["are not counted here"]);

    let shown = case.shown_at("8s");
    assert!(shown.contains(" streams ") && shown.contains("are not recorded"), "{shown}");
}

#[test]
fn a_failed_query_comes_before_the_rebalance_that_waits_for_it() {
    let security = r#"
        nodes = 3
        users = { app = "x" }"#;
    let configs = r#"[cluster.config]
        "sasl.enabled.mechanisms" = "PLAIN"
        "authorizer.class.name" = "org.apache.kafka.metadata.authorizer.StandardAuthorizer""#;
    let acls = r#"
        acl = [
            { allow = "app", operations = ["Read", "Write", "Describe", "DescribeConfigs"], topic = "*" },
            { allow = "app", operations = ["Read"], group = "*" },
        ]"#;
    let file = STREAMS
        .replace("nodes = 3", security)
        .replace(r#"fault = [{ at = "9s", kill = "query-0", for = "1s" }]"#, acls)
        .replace("topic = [", r#"topic = [{ name = "COPY", partitions = 2, replication_factor = 1 }, "#)
        .replace("[cluster.config]", configs)
        .replace("rate = ", "user = 'app', rate = ")
        .replace("[[query]]", "[[query]]\nuser = 'app'")
        .replace(
            "STREAM copy AS SELECT shop FROM pay",
            "TABLE copy AS SELECT shop, COUNT(*) AS n FROM pay GROUP BY shop",
        );
    let case = Case::of(&file, &["settle=5s"]);

    let first = &case.1.violations[0].evidence[0];
    assert!(first.contains("Unauthorized to CREATE"), "{:?}", case.1.violations);
}
