//! `[[mirror]]` between simulated clusters.

use trial_mirror_maker::{MirrorRecord, MirrorRecords};
use trial_reports::{RunRecord, Verdict};
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

const SMALL: &str = r#"nodes = 1, config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1, "transaction.state.log.num.partitions" = 1, "transaction.state.log.replication.factor" = 1, "transaction.state.log.min.isr" = 1, "group.initial.rebalance.delay.ms" = 0, "log.retention.check.interval.ms" = 500 }"#;

const ORDERS: &str = r#"
[[topic]]
name = "orders"
partitions = 2
replication_factor = 1

[[workload]]
kind = "produce"
topic = "orders"
rate = "20/s"
"#;

const CRASH: &str = "[[fault]]\ncluster = 'B'\nat = '8s'\nkill = 'b-mirror-a-0'\nfor = '1s'\n";

/// Writes a scenario with one broker in each of the clusters, and 200 orders in the first.
fn file(clusters: &str, rest: &[&str]) -> String {
    let clusters = Vec::from_iter(clusters.chars().map(|name| format!("{{ name = '{name}', {SMALL} }}")));
    format!(
        "warmup = '3s'\nduration = '13s'\ncluster = [{}]\n{ORDERS}\n{}",
        clusters.join(", "),
        rest.join("\n")
    )
}

/// Writes a mirror whose workers are quick and cheap. `more` has fields, and configs as `config."NAME" = VALUE`.
fn mirror(from: char, to: char, more: &str) -> String {
    format!(
        r#"[[mirror]]
from = '{from}'
to = '{to}'
config."offset.storage.partitions" = 1
config."status.storage.partitions" = 1
config."scheduled.rebalance.max.delay.ms" = 0
config."refresh.topics.interval.seconds" = 2
config."refresh.groups.interval.seconds" = 2
config."emit.checkpoints.interval.seconds" = 1
{more}
"#
    )
}

fn run(text: &str, settings: &[&str]) -> RunRecord {
    trial_parts::install();
    let settings = Vec::from_iter(settings.iter().map(|it| it.parse().unwrap()));
    let scenario = Scenario::from_toml("test.toml", text).unwrap().with_settings(&settings).unwrap();
    Run::new(scenario, RunOptions::default()).unwrap().finish(&mut |_| {}).unwrap().record
}

fn flows(record: &RunRecord) -> Vec<MirrorRecord> {
    record.services.get("mirrors").unwrap().figures::<MirrorRecords>().unwrap().0
}

fn green(text: &str, settings: &[&str]) -> Vec<MirrorRecord> {
    let record = run(text, settings);
    assert_eq!(record.verdict, Verdict::Pass, "{}", trial_reports::run_summary(&record, None));
    flows(&record)
}

fn violated(record: &RunRecord) -> Vec<&str> {
    record.violations.iter().map(|violation| violation.property.as_str()).collect()
}

fn copies(flows: &[MirrorRecord]) -> Vec<String> {
    let topics = flows.iter().flat_map(|flow| flow.topics.iter().map(move |topic| (flow, topic)));
    topics.map(|(flow, topic)| format!("{} {} {}", flow.to, topic.copy, topic.figures.copied)).collect()
}

#[test]
fn a_consumer_of_the_target_reads_every_record() {
    let reader = "[[workload]]\ncluster = 'B'\nkind = 'consume'\ntopic = 'A.orders'\ngroup = 'far'\n\
                  config = { 'auto.offset.reset' = 'earliest' }";
    let bounds = "[expect]\nmirrors = [{ copied_min = 200, duplicated_max = 0, lag_max = '1ms' }]";
    let record = run(&file("AB", &[&mirror('A', 'B', ""), reader, bounds]), &[]);

    let unmet = Vec::from_iter(record.expectations.iter().filter(|it| !it.met).map(|it| it.what.as_str()));
    assert_eq!((violated(&record), unmet), (vec![], vec!["the mirror from A to B lags by at most 1 ms"]));
    assert_eq!(record.clusters[1].record.read_records, 200);
    assert!((1..5).contains(&flows(&record)[0].lag_records_max));
    assert!(trial_reports::to_html(&record).contains("Records that wait for their copies"));
}

#[test]
fn a_bound_on_checkpoints_is_missed_if_there_are_none() {
    let bounds = "[expect]\nmirrors = [{ read_again_max = 1000 }]";
    let record = run(&file("AB", &[&mirror('A', 'B', ""), bounds]), &[]);
    assert!(record.expectations.iter().any(|it| !it.met && it.found.contains("wrote no checkpoint")));
}

#[test]
fn a_crash_makes_duplicates_unless_the_mirror_is_exactly_once() {
    let text = file("AB", &[&mirror('A', 'B', ""), CRASH]);
    let total = green(&text, &[])[0].total;
    assert!(total.copied == 200 && total.duplicates >= 90 && total.lag_max_ns > 1_000_000_000, "{total:?}");

    let total = green(&text, &["exactly.once.source.support=enabled"])[0].total;
    assert_eq!((total.copied, total.duplicates), (200, 0));
}

#[test]
fn an_exactly_once_mirror_without_its_offsets_copies_twice() {
    let deletion = "[[admin]]\ncluster = 'B'\nat = '8s'\ndelete_topics = ['mm2-offsets.A.internal']";
    let text = file("AB", &[&mirror('A', 'B', ""), deletion, CRASH]);
    assert_eq!(violated(&run(&text, &["exactly.once.source.support=enabled"])), ["mirror-duplicate"]);
}

#[test]
fn a_retried_batch_is_overtaken_if_several_are_in_flight() {
    let refusal = "[[fault]]\ncluster = 'B'\nat = '8s'\nwhen = { before = 'Produce', topic = 'A.orders' }\n\
                   answer_error = 'NOT_ENOUGH_REPLICAS'";
    for (in_flight, expected) in [(5, vec!["mirror-order"]), (1, vec![])] {
        let config = format!("config.'target.producer.max.in.flight.requests.per.connection' = {in_flight}");
        let text = file("AB", &[&mirror('A', 'B', &config), refusal]);
        assert_eq!(violated(&run(&text, &["network.latency=100ms"])), expected);
    }
}

#[test]
fn workers_share_the_tasks_only_if_they_can_call_their_leader() {
    let text = file("AB", &[&mirror('A', 'B', "workers = 3\nconfig.'tasks.max' = 2")]);
    assert_eq!(green(&text, &[])[0].total.copied, 200);
    let record = run(&text, &["dedicated.mode.enable.internal.rest=false", "settle=10s"]);
    assert_eq!(violated(&record), ["liveness"; 2]);
    assert!(trial_reports::run_summary(&record, None).to_string().contains("cannot call its leader"));
}

#[test]
fn retention_overtakes_a_stopped_mirror() {
    let long_crash = CRASH.replace("'1s'", "'10s'");
    let text = file("AB", &[&mirror('A', 'B', ""), &long_crash]);
    let record = run(&text, &["cluster.A.config.log.retention.ms=2000", "topic.orders.segment.ms=1000"]);
    assert_eq!(violated(&record), ["mirror-gap"]);
    let blamed = Vec::from_iter(record.accounts[0].settings.iter().map(|it| it.setting.as_str()));
    assert_eq!(blamed, ["topic.orders.retention.ms=2000"]);

    let total = flows(&record)[0].total;
    assert!(total.missing >= 90 && total.missing + total.copied == 200, "{total:?}");
}

#[test]
fn aborted_records_are_copied_unless_the_mirror_reads_committed() {
    let bank = "[[topic]]\nname = 'accounts'\npartitions = 2\nreplication_factor = 1\n\
                [[workload]]\nkind = 'bank'\ntopic = 'accounts'\nrate = '5/s'\nabort_percent = 30";
    let text = file("AB", &[&mirror('A', 'B', ""), bank]);
    assert_eq!(violated(&run(&text, &[])), ["mirror-aborted"]);
    assert_eq!(green(&text, &["mirror.consumer.isolation.level=read_committed"])[0].total.aborted, 0);
}

#[test]
fn a_group_reads_less_again_with_more_syncs() {
    let group = "[[workload]]\nkind = 'consume'\ntopic = 'orders'\ngroup = 'billing'\n\
                 config = { 'auto.commit.interval.ms' = 500, 'auto.offset.reset' = 'earliest' }";
    let text = file("AB", &[&mirror('A', 'B', ""), group]);
    let read_again = |settings| green(&text, settings)[0].groups[0].read_again_max;
    let (close, far) = (read_again(&["offset.lag.max=0"]), read_again(&[]));
    // A checkpoint is up to a second old, and by default the second sync is that of offset 101.
    assert!(close <= 30 && far > 100, "{close} and {far}");

    let record = run(&text, &["emit.checkpoints.interval.seconds=60"]);
    assert!(
        trial_reports::run_summary(&record, None).to_string().contains("wrote no checkpoint for billing")
    );
}

#[test]
fn a_ring_of_mirrors_stops_before_a_topic_returns() {
    let ring = [mirror('A', 'B', ""), mirror('B', 'C', ""), mirror('C', 'A', "")].join("");
    // The last mirror has nothing to copy.
    let flows = green(&file("ABC", &[&ring]), &["expect.allow=not-judged"]);
    assert_eq!(copies(&flows), ["B A.orders 200", "C B.A.orders 200"]);
}

#[test]
fn two_regions_feed_one_topic_of_an_aggregate() {
    let identity =
        "config.'replication.policy.class' = 'org.apache.kafka.connect.mirror.IdentityReplicationPolicy'";
    let in_b = ORDERS.replace("]]\n", "]]\ncluster = 'B'\n");
    let flows = green(&file("ABC", &[&in_b, &mirror('A', 'C', identity), &mirror('B', 'C', identity)]), &[]);
    assert_eq!(copies(&flows), ["C orders 200", "C orders 200"]);
    assert!(flows.iter().all(|flow| flow.total.duplicates == 0));
}

#[test]
fn the_records_that_a_lost_source_takes_with_it_are_lost() {
    let faults = "[[fault]]\nat = '8s'\npartition = { between = ['a-broker-1', 'b-mirror-a-0'] }\n\
                  [[fault]]\nat = '10s'\npower_off = { cluster = 'A' }";
    let text = file("AB", &[&mirror('A', 'B', ""), faults]);

    let total = green(&text, &["expect.lost_max=42"])[0].total;
    assert!((38..=42).contains(&total.waiting) && total.missing == 0, "{total:?}");
    assert_eq!(run(&text, &[]).verdict, Verdict::Fail);

    // A guarantee gives the mirror's topics Kafka's three replicas.
    let replicas = [
        "",
        "checkpoints.topic.",
        "heartbeats.topic.",
        "offset-syncs.topic.",
        "config.storage.",
        "offset.storage.",
        "status.storage.",
    ]
    .map(|prefix| format!("config.'{prefix}replication.factor' = 1\n"));
    let text = file("AB", &[&mirror('A', 'B', &replicas.concat()), faults]);
    let summary = trial_reports::run_summary(&run(&format!("promise = 'at-least-once'\n{text}"), &[]), None)
        .to_string();
    assert!(summary.contains("records behind"), "{summary}");
}

#[test]
fn a_mirror_does_not_see_what_its_lost_source_never_committed() {
    let text = file("AB", &[&mirror('A', 'B', ""), "[[fault]]\nat = '12s'\npower_off = { cluster = 'A' }"]);
    let verdict = |acks| run(&text, &["expect.lost_max=5", acks]).verdict;
    assert_eq!([verdict("acks=all"), verdict("acks=1")], [Verdict::Pass, Verdict::Inconclusive]);
}

#[test]
fn a_move_that_was_undone_does_not_account_for_a_lost_source() {
    let rest = "[[topic]]\ncluster = 'B'\nname = 'orders'\npartitions = 2\nreplication_factor = 1\n\
                [[failover]]\nat = '5s'\nfrom = 'A'\nto = 'B'\nnotice = '0s'\n\
                [[failover]]\nat = '7s'\nfrom = 'B'\nto = 'A'\nnotice = '0s'\n\
                [[fault]]\nat = '10s'\npartition = { between = ['a-broker-1', 'b-mirror-a-0'] }\n\
                [[fault]]\nat = '12s'\npower_off = { cluster = 'A' }";
    let record = run(&file("AB", &[&mirror('A', 'B', ""), &mirror('B', 'A', ""), rest]), &[]);
    let is_of_mirror = |what: &str| what.starts_with("the mirror from A to B loses");
    assert!(
        record.expectations.iter().any(|it| !it.met && is_of_mirror(&it.what)),
        "{:?}",
        record.expectations
    );
}

#[test]
fn bounds_on_a_mirror_without_records_are_not_judged() {
    let idle = "[[topic]]\nname = 'idle'\npartitions = 1\nreplication_factor = 1";
    let bound = "[[expect.mirrors]]\nduplicated_max = 0";
    let record = run(&file("AB", &[idle, &mirror('A', 'B', "config.topics = 'idle'"), bound]), &[]);
    assert!(
        record.obstacles().any(|it| it.what.contains("had no record to copy")),
        "{:?}",
        record.reservations
    );
}

#[test]
fn a_mirror_does_not_wait_for_a_deleted_topic() {
    let deletion = "[[admin]]\nat = '10s'\ndelete_topics = ['orders']";
    let stop = "kind = \"produce\"\nstop = '9s'";
    let text = file("AB", &[&mirror('A', 'B', ""), &CRASH.replace("'1s'", "'4s'"), deletion]);
    let total = green(&text.replace("kind = \"produce\"", stop), &[])[0].total;
    assert!((18..=22).contains(&total.waiting) && total.missing == 0, "{total:?}");
}

#[test]
fn mistakes_get_one_message() {
    trial_parts::install();
    let identity = "both_ways = true\nconfig.'replication.policy.class' = 'IdentityReplicationPolicy'";
    let cases = [
        (mirror('A', 'B', identity), "circle without end: orders on A, then orders on B, then orders on A"),
        (
            mirror('A', 'B', "") + &mirror('B', 'A', "config.'replication.policy.separator' = '_'"),
            "circle without end",
        ),
        (mirror('A', 'A', ""), "cannot copy a cluster to itself"),
        (mirror('A', 'Z', ""), "there is no cluster \"Z\""),
        (mirror('A', 'B', "both_ways = true") + &mirror('B', 'A', ""), "from B to A is there twice"),
        (mirror('A', 'B', "config.topcis = 'orders'"), "did you mean topics?"),
        (mirror('A', 'B', "config.topics = '*'"), ".* matches any name"),
        (mirror('A', 'B', "config.'replication.factor' = 2"), "replication.factor is 2, but B has 1 broker"),
        (mirror('A', 'B', "config.'consumer.isolation.level' = 'some'"), "read_uncommitted, read_committed"),
        (mirror('A', 'B', "workers = 0"), "workers must be from 1 to 20"),
    ];
    for (entries, message) in cases {
        let error = Scenario::from_toml("test.toml", &file("AB", &[&entries])).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
}

#[test]
fn the_checkpoint_connector_can_have_topics_of_its_own() {
    let reader = "[[workload]]\nkind = 'consume'\ntopic = 'orders'\ngroup = 'near'";
    let text = file("AB", &[&mirror('A', 'B', ""), reader]);
    for (topics, has_checkpoints) in [("checkpoints.topics=ord.*", true), ("checkpoints.topics=other", false)]
    {
        let flow = green(&text, &[topics]).remove(0);
        assert_eq!(
            (flow.total.copied, flow.groups.iter().any(|it| it.checkpoints > 0)),
            (200, has_checkpoints)
        );
    }
}
