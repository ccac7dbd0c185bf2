//! Failovers and planned moves, with the figures checked against the load that the scenarios are known to have.

use serde_json::Value;
use trial_reports::{ReservationKind, RunRecord, Verdict, run_summary};
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

const REGION_LOST: &str = include_str!("../../../../../scenarios/catalog/region-lost.toml");
const TOPIC_MOVED: &str = include_str!("../../../../../scenarios/catalog/topic-moved.toml");
const COMPARISON: &str = include_str!("../../../../../scenarios/catalog/mirrored-or-stretched.toml");

const SECOND: u64 = 1_000_000_000;
const NO_VIOLATIONS: &str = "expect.violations=[]";

struct Outcome {
    record: RunRecord,
    steps: Vec<Value>,
}

fn run(text: &str, settings: &[&str]) -> Outcome {
    trial_parts::install();
    let scenario = Scenario::from_toml("story.toml", text).unwrap();
    let scenario =
        scenario.with_settings(&Vec::from_iter(settings.iter().map(|it| it.parse().unwrap()))).unwrap();
    let record = Run::new(scenario, RunOptions::default()).unwrap().finish(&mut |_| {}).unwrap().record;
    Outcome { steps: record.services.get("failovers").unwrap().figures().unwrap(), record }
}

impl Outcome {
    fn topic(&self, step: usize, figure: &str) -> u64 {
        self.steps[step]["topics"][0][figure].as_u64().unwrap()
    }

    fn group(&self, step: usize, figure: &str) -> u64 {
        self.steps[step]["groups"][0][figure].as_u64().unwrap()
    }

    fn violated(&self) -> Vec<&str> {
        self.record.violations.iter().map(|violation| violation.property.as_str()).collect()
    }

    fn unmet(&self) -> Vec<String> {
        let unmet = self.record.expectations.iter().filter(|it| !it.met);
        unmet.map(|it| format!("{}: {}", it.what, it.found)).collect()
    }

    /// Returns the records that the first mirror's own checker saw in the source and not in the copy.
    fn uncopied(&self) -> u64 {
        let mirrors: Vec<Value> = self.record.services.get("mirrors").unwrap().figures().unwrap();
        mirrors[0]["waiting"].as_u64().unwrap()
    }

    /// Checks the figures against the totals that the runner counts by itself.
    fn assert_books_balance(&self) {
        let sum = |figure| (0..self.steps.len()).map(|step| self.group(step, figure)).sum::<u64>();
        let distinct = self.record.read_records - sum("read_again");
        let due = self.record.acked_records - sum("skipped") - sum("lost_unread");
        // A record that is under way at the loss may be read without ever being acknowledged.
        assert!((due..=due + 1).contains(&distinct), "{distinct} read, {due} due");
    }
}

#[test]
fn a_failover_that_costs_too_much_fails_the_run_but_neither_cluster() {
    let record = run(&REGION_LOST.replace("rpo_max = \"1s\"", "rpo_max = \"1ms\""), &[NO_VIOLATIONS]).record;
    assert_eq!(record.verdict, Verdict::Fail);
    assert!(record.clusters.iter().all(|cluster| cluster.record.verdict == Verdict::Pass));

    let summary = run_summary(&record, None).lines().join("\n");
    assert!(summary.contains("never read") && summary.contains("RPO: at most 1 ms"), "{summary}");
    assert!(!summary.to_lowercase().contains("in cluster a"), "{summary}");
    assert!(summary.contains("cluster B: pass (region west)"), "{summary}");

    let page = trial_reports::to_html(&record);
    assert!(page.contains("</b> skipped in failover<") && !page.contains("<b>0</b> lost<"));
}

#[test]
fn a_group_without_offsets_skips_its_backlog_and_checkpoints_fix_that() {
    let skipping = run(REGION_LOST, &[]);
    assert_eq!(skipping.violated(), ["failover-skip"]);
    assert!(skipping.group(0, "skipped") > 50);
    assert_eq!(skipping.steps[0]["groups"][0]["had_offsets"], false);
    // Only the records that were crossing the link are lost.
    assert!((1..=6).contains(&skipping.topic(0, "lost")));
    assert_eq!(skipping.topic(0, "lost"), skipping.uncopied());
    assert_eq!(skipping.topic(0, "acked"), skipping.record.clusters[0].record.acked_records);
    assert!((SECOND / 100..SECOND / 5).contains(&skipping.topic(0, "rpo_ns")));
    for away in [skipping.topic(0, "producers_away_ns"), skipping.group(0, "consumers_away_ns")] {
        assert!((5 * SECOND..6 * SECOND).contains(&away), "somebody needs 5 s to notice");
    }
    assert!(run_summary(&skipping.record, None).lines()[1].contains("FAILOVER"));
    skipping.assert_books_balance();

    let translated = run(REGION_LOST, &["failover.offsets=checkpoints", NO_VIOLATIONS]);
    assert_eq!((translated.record.verdict, translated.group(0, "skipped")), (Verdict::Pass, 0));
    assert!((1..600).contains(&translated.group(0, "read_again")), "it goes on from the middle of the log");
    assert!(translated.group(0, "consumers_away_ns") < 6 * SECOND, "a backlog is no time away");
    translated.assert_books_balance();
}

#[test]
fn a_rewind_must_cover_the_backlog_and_a_bound_can_allow_a_skip() {
    let short = ["failover.offsets=timestamp", "failover.rewind=500ms", NO_VIOLATIONS];
    assert_eq!(run(REGION_LOST, &short).violated(), ["failover-skip"]);

    let bounds = "expect.failovers=[{ skipped_max = 1000, lost_max = 0, rto_max = '4s' }]";
    let bounded = run(REGION_LOST, &[&short[..], &[bounds]].concat());
    assert_eq!((bounded.violated().len(), bounded.unmet().len()), (0, 3), "{:?}", bounded.unmet());

    let long = run(REGION_LOST, &["failover.offsets=timestamp", "failover.rewind=5s", NO_VIOLATIONS]);
    assert_eq!((long.record.verdict, long.group(0, "skipped")), (Verdict::Pass, 0));
    assert!((100..250).contains(&long.group(0, "read_again")));
}

#[test]
fn clients_move_back_and_records_that_waited_in_the_old_cluster_are_not_lost() {
    let back = "[[failover]]\nat = '45s'\nfrom = 'B'\nto = 'A'\noffsets = 'checkpoints'\n[expect]";
    let text = REGION_LOST
        .replace("[expect]", back)
        .replace("duration = \"32s\"", "duration = '50s'")
        .replace("processing_time = \"22ms\"", "")
        .replace("\"max.poll.records\" = 10", "'session.timeout.ms' = 6000")
        .replace("[[mirror]]", "[[mirror]]\nboth_ways = true")
        .replace("power_off = { region = \"east\" }", "kill = { region = 'east' }\nfor = '8s'");
    let outcome = run(&text, &["failover.offsets=checkpoints", "expect.failovers=[]", NO_VIOLATIONS]);

    assert_eq!(outcome.record.verdict, Verdict::Pass);
    assert_eq!([outcome.topic(0, "lost"), outcome.topic(1, "lost")], [0, 0]);
    assert!(outcome.topic(0, "late") > 0);
    // The producers wrote to B from 27 s to 45 s, and moved back without a pause.
    assert!((895..=901).contains(&outcome.topic(1, "acked")));
    assert!(outcome.topic(1, "producers_away_ns") < SECOND);
    outcome.assert_books_balance();
}

#[test]
fn an_outage_counts_even_if_the_old_cluster_returns_before_the_move() {
    let text = REGION_LOST
        .replace("duration = \"32s\"", "duration = '55s'")
        .replace("notice = \"5s\"", "notice = '25s'")
        .replace("region = \"east\" }", "region = \"east\" }\nfor = '3s'");
    let outcome = run(&text, &[NO_VIOLATIONS]);
    assert!(outcome.topic(0, "producers_away_ns") > 2 * SECOND);
}

#[test]
fn nobody_moves_if_the_directory_is_lost_with_its_region() {
    let with_directory = |cluster: &str| {
        REGION_LOST.replace("[expect]", &format!("[directory]\ncluster = '{cluster}'\n[expect]"))
    };
    let settings = ["failover.offsets=checkpoints", "settle=20s", NO_VIOLATIONS];
    assert_eq!(run(&with_directory("B"), &settings).record.verdict, Verdict::Pass);

    let stuck = run(&with_directory("A"), &settings);
    assert_eq!(stuck.record.verdict, Verdict::Fail);
    assert!(stuck.steps[0]["groups"][0]["skipped"]["not_measured"].is_string());
    assert_eq!(
        stuck.unmet().iter().filter(|it| it.contains("away") && it.contains("not measured")).count(),
        2
    );
}

#[test]
fn a_planned_move_keeps_the_order_only_if_it_waits() {
    let hasty = run(TOPIC_MOVED, &[]);
    assert_eq!(hasty.violated(), ["move-order"]);
    assert!(hasty.topic(0, "late") >= 50, "the mirror stood still for a second before the move");

    // The directory forgets the move under way, but not the finished one.
    let crashes = "[[fault]]\nat = '17s'\npower_off = 'new-directory'\nfor = '1s'\n\
                   [[fault]]\nat = '23s'\npower_off = 'new-directory'\nfor = '200ms'\n\
                   [[fault]]\nat = '23500ms'\nkill = 'old-produce-0'\nfor = '200ms'\n[expect]";
    let careful = run(&TOPIC_MOVED.replace("[expect]", crashes), &["failover.catch_up=true", NO_VIOLATIONS]);
    assert_eq!(careful.record.verdict, Verdict::Pass);
    assert_eq!(
        [careful.topic(0, "late"), careful.group(0, "read_again"), careful.group(0, "skipped")],
        [0; 3]
    );
    assert_eq!(careful.record.read_records, careful.record.acked_records);
    assert!(careful.topic(0, "producers_away_ns") > 3 * SECOND, "it waited for the mirror");
}

#[test]
fn producers_can_move_to_a_copy_that_keeps_its_name() {
    let declared =
        "[[topic]]\ncluster = \"new\"\nname = \"orders\"\npartitions = 2\nreplication_factor = 3\n";
    assert!(TOPIC_MOVED.contains(declared));
    let outcome = run(&TOPIC_MOVED.replace(declared, ""), &["failover.catch_up=true", NO_VIOLATIONS]);

    assert_eq!(outcome.record.verdict, Verdict::Pass);
    assert!(outcome.record.clusters[1].record.acked_records > 200);
    outcome.assert_books_balance();
}

#[test]
fn a_stretched_cluster_loses_nothing_but_writes_more_slowly() {
    let outcome = run(COMPARISON, &[]);
    assert_eq!(outcome.record.verdict, Verdict::Pass);
    assert_eq!([outcome.topic(0, "lost"), outcome.topic(1, "lost")], [0, outcome.uncopied()]);
    // The two groups have the same name, and each has its own figures.
    let [a, b, stretched] = [0, 1, 2].map(|index| &outcome.record.clusters[index].record);
    let surplus =
        a.read_records + b.read_records + outcome.group(1, "lost_unread") - a.acked_records - b.acked_records;
    assert_eq!(
        [outcome.group(0, "read_again"), outcome.group(1, "read_again")],
        [stretched.read_again_records, surplus]
    );
    assert!(outcome.topic(0, "latency_p50_ns") > outcome.topic(1, "latency_p50_ns") + 30_000_000);
    // The controller fences the lost broker after 9 s.
    assert!((7 * SECOND..35 * SECOND).contains(&outcome.topic(0, "producers_away_ns")));
}

#[test]
fn the_consumers_of_an_aggregate_move_to_the_other_one() {
    let text = r#"
        duration = "30s"
        cluster = [
            { name = "east", region = "east", nodes = 1, config = SMALL },
            { name = "west", region = "west", nodes = 1, config = SMALL },
            { name = "all1", region = "east", nodes = 3, config = SMALL },
            { name = "all2", region = "west", nodes = 3, config = SMALL },
        ]
        link = [{ between = ["east", "west"], latency = "35ms" }]
        topic = [
            { cluster = "east", name = "trips", partitions = 1, replication_factor = 1 },
            { cluster = "west", name = "trips", partitions = 1, replication_factor = 1 },
        ]
        workload = [
            { cluster = "east", kind = "produce", topic = "trips", rate = "10/s" },
            { cluster = "west", kind = "produce", topic = "trips", rate = "10/s" },
            { cluster = "all1", kind = "consume", topic = "east.trips", more_topics = ["west.trips"], group = "fares", start = "12s" },
        ]
        mirror = [
            { from = "east", to = "all1", config = LEAN }, { from = "west", to = "all1", config = LEAN },
            { from = "east", to = "all2", config = LEAN }, { from = "west", to = "all2", config = LEAN },
        ]
        fault = [{ at = "20s", power_off = { cluster = "all1" } }]
        failover = [{ at = "20s", from = "all1", to = "all2", notice = "2s", offsets = "timestamp", rewind = "3s" }]
    "#;
    let small = r#"{ "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1, "group.initial.rebalance.delay.ms" = 0 }"#;
    let lean = r#"{ "offset-syncs.topic.replication.factor" = 1, "offset.storage.partitions" = 1, "status.storage.partitions" = 1 }"#;
    let outcome = run(&text.replace("SMALL", small).replace("LEAN", lean), &[]);

    assert_eq!(outcome.record.verdict, Verdict::Pass);
    assert!((56..=61).contains(&outcome.group(0, "read_again")), "three seconds of both regions");
    outcome.assert_books_balance();
}

#[test]
fn a_step_that_cannot_work_gets_one_message() {
    trial_parts::install();
    for (right, wrong, message) in [
        (
            "cluster = \"B\"\nname = \"orders\"",
            "cluster = \"B\"\nname = \"other\"",
            "B has no topic \"orders\" for the producers",
        ),
        ("to = \"B\"\nnotice", "to = \"C\"\nnotice", "there is no cluster \"C\"; the scenario has A and B"),
        ("to = \"B\"\nnotice", "to = \"a\"\nnotice", "from and to are both A"),
        ("to = \"B\"\nnotice", "notice", "it needs `to`"),
        ("notice = \"5s\"", "notice = \"10s\"", "it acts at 32 s"),
        ("notice = \"5s\"", "planned = true", "add a line [directory]"),
        ("notice = \"5s\"", "groups = [\"biling\"]", "no consume workload on A has the group \"biling\""),
        ("{ rpo_max", "{ topic = \"x\", rpo_max", "no such step concerns the topic \"x\""),
    ] {
        assert!(REGION_LOST.contains(right), "{right}");
        let error = Scenario::from_toml("s.toml", &REGION_LOST.replace(right, wrong)).unwrap_err();
        assert!(error.what.contains(message) && error.more.is_empty(), "{error}");
    }
}

#[test]
fn a_client_that_dies_with_its_region_is_not_judged() {
    let reader = "[[workload]]\ncluster = 'A'\nkind = 'consume'\ntopic = 'orders'\n";
    for chosen in ["failover.1.from='A'", "failover.1.topics=['orders']", "failover.1.groups=['billing']"] {
        let record = run(&format!("{REGION_LOST}\n{reader}"), &[chosen]).record;
        assert!(is_unjudged(&record, "a failover moves only"), "{chosen}: {:?}", record.reservations);
    }
}

#[test]
fn only_a_client_that_ends_up_elsewhere_is_saved() {
    let text = format!("promise = 'at-least-once'\n{REGION_LOST}");
    assert!(!is_unjudged(&run(&text, &[]).record, "out of a lost cluster"));

    let into_lost = text.replace("power_off = { region = \"east\" }", "power_off = { region = \"west\" }");
    assert!(is_unjudged(&run(&into_lost, &["failover.1.at=10s"]).record, "out of a lost cluster"));
}

fn is_unjudged(record: &RunRecord, words: &str) -> bool {
    record.reservations.iter().any(|it| it.kind == ReservationKind::NotJudged && it.what.contains(words))
}
