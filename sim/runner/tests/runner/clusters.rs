//! Several clusters in one file, and regions. The clusters have the same node ids and topics.

use trial_reports::{LaneState, RunRecord, Verdict};
use trial_runner::{Detail, ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;
use trial_sorted::SortedSet;

const PAIR: &str = r#"
duration = "19s"
cluster = [
    { name = "A", region = "east", nodes = 3, config = { "min.insync.replicas" = 1 } },
    { name = "B", region = "west", nodes = 3, config = { "min.insync.replicas" = 1 } },
]
link = [{ between = ["east", "west"], latency = "35ms" }]
topic = [
    { name = "orders", partitions = 1, replication_factor = 3, assignments = [["a-broker-1", "a-broker-2", "a-broker-3"]] },
    { cluster = "B", name = "orders", partitions = 1, replication_factor = 3, assignments = [["b-broker-1", "b-broker-2", "b-broker-3"]] },
]
workload = [
    { kind = "produce", topic = "orders", rate = "10/s" },
    { cluster = "B", kind = "produce", topic = "orders", rate = "20/s" },
]
"#;

const STRETCHED: &str = r#"
duration = "25s"
cluster = { regions = ["x", "y", "z"], nodes = 3, config = { "min.insync.replicas" = 2, "offsets.topic.num.partitions" = 1 } }
link = [
    { between = ["x", "y"], latency = "10ms" },
    { between = ["x", "z"], latency = "10ms" },
    { between = ["y", "z"], latency = "10ms" },
]
topic = [{ name = "orders", partitions = 3, replication_factor = 3 }]
workload = [
    { kind = "produce", topic = "orders", rate = "10/s", region = "y" },
    { kind = "consume", topic = "orders", group = "g", region = "z" },
]
"#;

/// The leader of B and its producer are cut off from the others, which elect a new leader.
const CUT_IN_B: &str = r#"
[[fault]]
at = "7s"
cluster = "B"
partition = { between = [[{ leader_of = "orders-0" }, "b-produce-0"], ["b-broker-2", "b-broker-3"]] }
for = "11s"
"#;

fn scenario(text: &str, settings: &[&str]) -> Scenario {
    let settings = Vec::from_iter(settings.iter().map(|it| it.parse().unwrap()));
    Scenario::from_toml("test.toml", text).unwrap().with_settings(&settings).unwrap()
}

fn run_with(scenario: Scenario, options: RunOptions) -> RunRecord {
    Run::new(scenario, options).unwrap().finish(&mut |_| {}).unwrap().record
}

fn run(text: &str, settings: &[&str]) -> RunRecord {
    run_with(scenario(text, settings), RunOptions::default())
}

fn hosts_that_were_down(record: &RunRecord) -> Vec<&str> {
    let lanes = record.timeline.lanes.iter();
    let down = lanes.filter(|lane| lane.states.iter().any(|span| span.state == LaneState::Down));
    down.map(|lane| lane.host.as_str()).collect()
}

#[test]
fn a_loss_in_one_cluster_fails_the_run_and_is_explained_there() {
    let losing =
        scenario(&format!("{PAIR}{CUT_IN_B}"), &["acks=1", "expect.lost_max=0", "expect.acked_min=420"]);
    let record = run_with(losing, RunOptions { detail: Detail::Full, ..RunOptions::default() });

    let [a, b] = [0, 1].map(|index| &record.clusters[index].record);
    assert_eq!((a.verdict, a.acked_records, a.lost_records), (Verdict::Pass, 140, 0));
    assert_eq!((b.verdict, b.acked_records), (Verdict::Fail, 280));
    assert!(b.lost_records > 50 && b.lost[0].producer == 1, "{:?}", b.lost);

    assert_eq!((record.verdict, record.lost_records), (Verdict::Fail, b.lost_records));
    let met = Vec::from_iter(record.expectations.iter().map(|it| (it.what.as_str(), it.met)));
    assert_eq!(
        met,
        [("acknowledges at least 420 records", true), ("loses at most 0 acknowledged records", false)]
    );
    let chain = &record.why.as_ref().unwrap().chains[0];
    assert!(chain.harm.starts_with("In cluster B: ") && chain.faults == [1], "{chain:?}");

    let read: RunRecord = serde_json::from_str(&trial_reports::to_json(&record)).unwrap();
    assert_eq!(read.clusters[1].record.lost, b.lost);
    assert!(trial_reports::to_html(&record).contains("Cluster B: Load and latency"));
}

#[test]
fn roles_and_triggers_belong_to_the_cluster_of_their_fault() {
    let faults = "[[fault]]\nat = '7s'\ncluster = 'b'\nkill = { leader_of = 'orders-0' }\nfor = '11s'\n\
                  [[fault]]\ncluster = 'B'\nwhen = { before = 'Produce' }\nkill = 'sender'\nfor = '1s'";
    let record = run(&format!("{PAIR}{faults}"), &[]);

    assert_eq!(record.verdict, Verdict::Pass);
    assert_eq!(hosts_that_were_down(&record), ["b-broker-1", "b-produce-0"]);
    assert!(record.clusters[0].record.outages.is_empty());
    assert!(!record.clusters[1].record.outages.is_empty());
}

#[test]
fn a_lost_region_is_neither_waited_for_nor_blamed() {
    let record = run(&format!("{PAIR}[[fault]]\nat = '10s'\npower_off = {{ region = 'east' }}"), &[]);

    assert_eq!((record.verdict, &record.violations[..]), (Verdict::Pass, &[][..]));
    assert_eq!(Vec::from_iter(record.clusters.iter().map(|it| it.lost_at_ns)), [Some(10_000_000_000), None]);
    assert_eq!(hosts_that_were_down(&record), ["a-broker-1", "a-broker-2", "a-broker-3", "a-produce-0"]);
    assert!(record.simulated_ns < 21_000_000_000, "{}", record.simulated_ns);
    assert!(record.fault_plan.contains("power_off = { region = \"east\" }"), "{}", record.fault_plan);
    let summary = trial_reports::run_summary(&record, None).to_string();
    assert!(summary.contains("lost at 10 s, and not judged from then on"), "{summary}");
}

#[test]
fn a_cluster_that_keeps_a_broker_must_still_recover() {
    let fault = "[[fault]]\nat = '10s'\npower_off = ['a-broker-1', 'a-broker-2']";
    let record = run(&format!("{PAIR}{fault}"), &["settle=5s"]);

    assert_eq!((record.verdict, record.clusters[0].lost_at_ns), (Verdict::Fail, None));
    assert!(record.violations.iter().any(|it| it.property == "liveness"));
}

#[test]
fn clients_in_another_region_share_the_link() {
    let remote = ["workload.2.region=east", "workload.2.clients=4", "workload.2.value_bytes=1000"];
    let free = run(PAIR, &remote);
    let p50_ms = |record: &RunRecord, cluster: usize| {
        record.clusters[cluster].record.latency_ns.produce.p50 / 1_000_000
    };
    assert!(p50_ms(&free, 0) < 10 && (70..80).contains(&p50_ms(&free, 1)), "{:?}", free.latency_ns.produce);

    let link = &free.links[0];
    assert_eq!((link.from.as_str(), link.to.as_str()), ("east", "west"));
    assert!((280_000..350_000).contains(&link.bytes) && link.bytes_by_cluster["B"] == link.bytes, "{link:?}");

    // Each producer alone would fit into the limit.
    let narrow = run(PAIR, &[&remote[..], &["link.bandwidth=10kB/s"]].concat());
    let fault = "[[fault]]\nat = '1s'\nfor = '60s'\n\
                 link_bandwidth = { on = { between = [{ region = 'east' }, { region = 'west' }] }, limit = '10kB/s' }";
    let narrowed = run(&format!("{PAIR}{fault}"), &remote);
    assert!(p50_ms(&narrow, 1) > 3_000 && p50_ms(&narrowed, 1) > 3_000);
}

#[test]
fn a_stretched_cluster_outlives_one_site() {
    for fault in ["power_off = { region = 'x' }", "partition = { around = { region = 'x' } }"] {
        let record = run(&format!("{STRETCHED}[[fault]]\nat = '10s'\n{fault}"), &[]);

        assert_eq!((record.verdict, &record.violations[..]), (Verdict::Pass, &[][..]), "{fault}");
        assert_eq!((record.acked_records, record.links.len()), (200, 6), "{fault}");
        assert!(record.latency_ns.produce.min >= 20_000_000);
        assert!(record.simulated_ns < 60_000_000_000, "{fault}: {}", record.simulated_ns);
    }
}

#[test]
fn a_stretched_cluster_does_not_wait_for_the_clients_of_a_lost_site() {
    for fault in ["power_off = { region = 'z' }", "partition = { around = { region = 'z' } }"] {
        let record = run(&format!("{STRETCHED}[[fault]]\nat = '10s'\n{fault}"), &["settle=60s"]);
        assert!(record.has_held() && record.violations.is_empty(), "{fault}");
    }
}

#[test]
fn the_nemesis_hits_every_cluster_and_the_link() {
    let random = scenario(
        PAIR,
        &["nemesis.kinds=['kill', 'partition']", "nemesis.every=500ms", "nemesis.lasts_max=1s"],
    );
    let mut hit = SortedSet::new();
    for seed in 1..=3 {
        let record = run_with(random.clone(), RunOptions { seed, ..RunOptions::default() });
        assert_eq!(record.verdict, Verdict::Pass, "{:?}", record.violations);
        let faults = &record.timeline.faults;
        let places = ["of a-", "of b-", "region east and region west"].into_iter();
        hit.extend(places.filter(|place| faults.iter().any(|it| it.what.contains(place))));

        let drawn = Scenario::from_toml("drawn.toml", record.drawn_scenario.as_ref().unwrap()).unwrap();
        assert_eq!(
            run_with(drawn, RunOptions { seed, ..RunOptions::default() }).trace_hash,
            record.trace_hash
        );
    }
    assert_eq!(hit.len(), 3, "{hit:?}");
}

/// Returns the line and the message of each problem in `PAIR` with one replacement, or with more at its end.
fn problems(old: &str, new: &str) -> String {
    let text = if old.is_empty() { format!("{PAIR}{new}") } else { PAIR.replacen(old, new, 1) };
    Scenario::from_toml("f", &text).unwrap_err().to_string()
}

#[test]
fn mistakes_are_found_at_their_lines() {
    let cases = [
        ("name = \"B\", ", "", "f:5: cluster: each of several needs a name"),
        ("name = \"B\"", "name = \"a\"", "f:5: cluster: there is another cluster \"a\""),
        ("name = \"B\"", "name = \"B.1\"", "f:5: cluster: name \"B.1\": use 1 to 40 letters"),
        ("\"west\", nodes = 3", "\"west\", nodes = 0", "f:5: nodes = 0: must be from 1 to 99"),
        ("\"west\", nodes = 3", "\"west\", nodes = 3, nodse = 1", "f:5: unknown "),
        (
            "[\"east\", \"west\"]",
            "[\"east\", \"wets\"]",
            "f:7: link: there is no region \"wets\"; did you mean",
        ),
        ("[\"east\", \"west\"]", "[\"east\", \"EAST\"]", "f:7: link: both ends are the same region"),
        ("[\"east\", \"west\"]", "[\"east\"]", "f:7: link: between takes two regions"),
        ("\"B\", kind", "\"C\", kind", "f:14: workload: there is no cluster \"C\"; the file has A, B"),
        ("\"20/s\"", "\"20/s\", region = \"north\"", "f:14: workload: there is no region \"north\""),
        ("\"B\", name = \"orders\"", "\"B\", name = \"other\"", "f:14: "),
        (
            "",
            "[[fault]]\nat = '7s'\ncluster = 'C'\nkill = 'controller'",
            "f:18: fault: there is no cluster \"C\"",
        ),
        ("", "[[fault]]\nat = '7s'\nkill = { region = 'x' }", "f:18: fault: there is no region \"x\""),
        ("", "[[fault]]\nat = '7s'\nkill = 'broker-1'", "f:18: fault: there is no host \"broker-1\""),
    ];
    for (old, new, expected) in cases {
        let found = problems(old, new);
        assert!(found.starts_with(expected) && found.lines().count() == 1, "{new}: {found}");
    }
}

#[test]
fn a_setting_reaches_all_clusters_or_the_one_that_it_names() {
    let changed = |settings: &[&str], read: fn(&Scenario) -> String| {
        Vec::from_iter(scenario(PAIR, settings).each_cluster().map(read))
    };
    let min_isr = |it: &Scenario| it.cluster.config["min.insync.replicas"].text();
    let nodes = |it: &Scenario| it.cluster.nodes.to_string();
    let clients = |it: &Scenario| it.workloads[0].get_ref().clients().to_string();

    assert_eq!(changed(&["min.insync.replicas=2"], min_isr), ["2", "2"]);
    assert_eq!(changed(&["cluster.b.min.insync.replicas=2"], min_isr), ["1", "2"]);
    assert_eq!(changed(&["cluster.A.config.min.insync.replicas=2"], min_isr), ["2", "1"]);
    assert_eq!(changed(&["cluster.nodes=4", "cluster.B.nodes=5"], nodes), ["4", "5"]);
    assert_eq!(changed(&["workload.2.clients=3"], clients), ["1", "3"]);
    assert_eq!(changed(&["cluster.B.workload.produce.clients=3"], clients), ["1", "3"]);

    let unknown =
        Scenario::from_toml("f", PAIR).unwrap().with_settings(&["cluster.C.nodes=5".parse().unwrap()]);
    assert_eq!(unknown.unwrap_err().to_string(), "there is no cluster \"C\"; the file has A, B");
}

#[test]
fn an_acl_without_another_resource_is_about_the_cluster_that_it_names() {
    let acls = "acl = [{ cluster = 'B', allow = '*', operations = ['All'] }, \
                { cluster = 'B', topic = 'orders', allow = '*', operations = ['All'] }]";
    let text = format!("{}{acls}", PAIR.replace("\"west\", nodes = 3, config = {", AUTHORIZED));
    let is_about_cluster = |it: &Scenario| Vec::from_iter(it.acls.iter().map(|acl| acl.get_ref().cluster));
    assert_eq!(
        Vec::from_iter(scenario(&text, &[]).each_cluster().map(is_about_cluster)),
        [vec![], vec![true, false]]
    );
}

const AUTHORIZED: &str = "\"west\", nodes = 3, config = { \
    'authorizer.class.name' = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',";
