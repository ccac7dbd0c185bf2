//! Checks the figures of a run end to end: outages with their reasons and faults, record counts and groups.

use trial_reports::{AnomalyKind, Outage, OutageKind, ReasonKind, RunRecord, Verdict, timeline_csv, to_html};
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

use crate::harness::{binary, folder, text, trial_in};

const S: u64 = 1_000_000_000;
const ALL: &[u32] = &[1, 2, 3];

/// Three brokers that notice failures within 2 s, and a producer for `t-0`, which lives on `replicas`.
/// `rest` continues the producer's table.
fn scenario(replicas: &[u32], rest: &str) -> String {
    let names: Vec<String> = replicas.iter().map(|id| format!("broker-{id}")).collect();
    format!(
        r#"name = "figures"
about = "Three brokers."
warmup = "3s"
duration = "14s"
settle = "20s"
topic = [{{ name = "t", partitions = 1, replication_factor = {}, assignments = [{names:?}] }}]
[cluster]
nodes = 3
[cluster.config]
"min.insync.replicas" = 2
"broker.session.timeout.ms" = 2000
"broker.heartbeat.interval.ms" = 500
"offsets.topic.num.partitions" = 1
"offsets.topic.replication.factor" = 1
"transaction.state.log.num.partitions" = 1
[[workload]]
kind = "produce"
topic = "t"
rate = "20/s"
{rest}"#,
        names.len()
    )
}

fn fault(at_s: u32, what: &str, for_s: u32) -> String {
    format!("\n[[fault]]\nat = '{at_s}s'\n{what}\nfor = '{for_s}s'\n")
}

const GROUP: &str = "[[workload]]\nkind = 'consume'\ntopic = 't'\ngroup = 'g'\n";
const IMPATIENT: &str = "config = { 'request.timeout.ms' = 1000, 'delivery.timeout.ms' = 2000 }\n";

fn run(text: &str) -> RunRecord {
    trial_parts::install();
    let scenario = Scenario::from_toml("figures.toml", text).unwrap();
    let run = Run::new(scenario, RunOptions { seed: 1, ..RunOptions::default() }).unwrap();
    run.finish(&mut |_| ()).unwrap().record
}

/// Runs the binary. Returns the summary, the page and the record.
fn outputs(test: &str, scenario: &str) -> (String, String, RunRecord) {
    let folder = folder(test);
    std::fs::write(folder.join("s.toml"), scenario).unwrap();
    let output = trial_in(&folder).args(["run", "s.toml", "--report", "."]).output().unwrap();
    let read = |name| std::fs::read_to_string(folder.join(name)).unwrap_or_else(|_| panic!("{output:?}"));
    (text(&output.stdout), read("report.html"), serde_json::from_str(&read("record.json")).unwrap())
}

/// Returns the only outage of a kind, which must have all of `reasons`.
#[track_caller]
fn only<'a>(record: &'a RunRecord, kind: OutageKind, reasons: &[ReasonKind]) -> &'a Outage {
    let found: Vec<&Outage> = record.outages.iter().filter(|outage| outage.kind == kind).collect();
    assert_eq!(found.len(), 1, "{:#?}", record.outages);
    assert!(reasons.iter().all(|kind| found[0].reasons.iter().any(|r| r.kind == *kind)), "{found:#?}");
    found[0]
}

fn unmet(record: &RunRecord) -> Vec<&str> {
    record.expectations.iter().filter(|e| !e.met).map(|e| e.what.as_str()).collect()
}

#[test]
fn a_timeout_shows_the_brokers_error_and_the_outage_ends_with_the_recovery() {
    // The broker returns after the load, so no acknowledgement marks the end.
    let rest = format!("{IMPATIENT}{}", fault(5, "restart = 'broker-2'", 13));
    let (summary, page, record) = outputs("below-min-isr", &scenario(&[1, 2], &rest));
    for words in
        ["REQUEST_TIMED_OUT; the broker had answered NOT_ENOUGH_REPLICAS", "1 replica in sync, 2 needed"]
    {
        assert!(summary.contains(words) && page.contains(words), "{summary}");
    }
    let outage = only(&record, OutageKind::Topic, &[ReasonKind::BelowMinIsr]);
    assert!(outage.to_ns > Some(18 * S) && outage.faults == [0], "{outage:?}");
    let in_isr: Vec<u32> = record.timeline.lanes[1].in_isr.iter().map(|(_, count)| *count).collect();
    assert_eq!(in_isr, [0, 1, 0, 1]);
}

#[test]
fn an_outage_that_never_ends_counts_and_exceeds_every_bound() {
    let rest = format!(
        "{IMPATIENT}[[fault]]\nat = '5s'\nkill = 'broker-1'\n\
         [expect]\nviolations = ['liveness']\noutage_max = '1h'\nwrite_outage_max = '1h'\nleaderless_max = '1h'"
    );
    let (summary, _, record) = outputs("for-good", &scenario(&[1], &rest));
    assert!(summary.contains("unavailable   49 s or more (t-0)"), "{summary}");
    assert_eq!(only(&record, OutageKind::Topic, &[ReasonKind::NoLeader]).to_ns, None);
    assert_eq!((record.verdict, unmet(&record).len()), (Verdict::Fail, 3));
}

#[test]
fn an_outage_is_listed_once_and_only_with_its_own_faults() {
    let faults = [
        fault(4, "link_delay = { on = { around = 'broker-1' }, add = '5ms' }", 9),
        fault(5, "kill = 'broker-2'", 6),
        fault(6, "pause = 'broker-1'", 4),
        fault(7, "link_bandwidth = { on = { around = 'broker-3' }, limit = '1MB/s' }", 1),
    ];
    let record =
        run(&scenario(ALL, &(faults.concat() + "[expect]\noutage_max = '2s'\nleaderless_max = '9s'")));
    let reasons = [ReasonKind::FollowerGone, ReasonKind::NoLeader, ReasonKind::NoQuorum];
    assert_eq!(only(&record, OutageKind::Topic, &reasons).faults, [1, 2]);
    assert_eq!(record.unavailability.len(), 1);
    assert!(only(&record, OutageKind::Quorum, &[]).main_reason().contains("2 of 3 voters were gone"));
    assert_eq!(unmet(&record), ["the longest outage is at most 2.00 s"]);
}

#[test]
fn voters_that_take_turns_are_not_counted_as_gone_together() {
    let faults = [(4, 1, 8), (4, 2, 8), (4, 3, 8), (6, 4, 1), (9, 5, 1)]
        .map(|(at_s, id, for_s)| fault(at_s, &format!("kill = 'broker-{id}'"), for_s));
    let record = run(&scenario(ALL, &faults.concat()).replace("nodes = 3", "nodes = 5"));

    let reason = only(&record, OutageKind::Quorum, &[]).main_reason();
    assert!(reason.contains("no quorum: 3 to 4 of 5 voters were gone"), "{reason}");
}

#[test]
fn a_healthy_partition_queues_behind_its_neighbour() {
    let text = scenario(&[1, 2], &format!("keys = 20{}", fault(5, "pause = 'broker-2'", 1)));
    let record = run(&text
        .replace("partitions = 1,", "partitions = 2,")
        .replace("]] }", "], ['broker-1', 'broker-3']] }"));
    let outage = record.outages.iter().find(|outage| outage.partitions == ["t-1"]).unwrap();
    assert_eq!((outage.reasons[0].kind, &outage.faults[..]), (ReasonKind::Queued, &[0][..]));
}

#[test]
fn only_voters_count_for_the_quorum() {
    let rest = fault(4, "kill = ['broker-2', 'broker-3']", 2) + &fault(10, "kill = 'controller-1'", 1);
    let record = run(&scenario(&[1], &rest).replace("nodes = 3", "nodes = 3\ncontrollers = 1"));
    assert_eq!(only(&record, OutageKind::Quorum, &[ReasonKind::NoQuorum]).faults, [1]);
    assert!(to_html(&record).contains("cluster of 3 brokers"));
}

#[test]
fn a_client_waits_on_a_dead_connection_after_the_cluster_has_recovered() {
    let record = run(&scenario(ALL, &fault(5, "power_off = 'broker-1'", 9)));
    let outage = only(&record, OutageKind::Topic, &[ReasonKind::NoLeader, ReasonKind::DeadConnection]);
    assert!(record.leaderless.as_ref().unwrap().total_ns + S < outage.length_ns(record.simulated_ns));
}

#[test]
fn a_group_without_a_coordinator_names_the_internal_partition() {
    let faults = fault(7, "kill = { group_coordinator_of = 'g' }", 7) + &fault(12, "kill = 'consume-0'", 1);
    let rest =
        format!("{GROUP}config = {{ 'session.timeout.ms' = 6000 }}{faults}[expect]\nread_again_max = 0");
    let record = run(&scenario(ALL, &rest));
    let outage = only(&record, OutageKind::Group, &[ReasonKind::NoCoordinator, ReasonKind::Rebalance]);
    assert_eq!((outage.from_ns, &outage.faults[..]), (7 * S, &[0, 1][..]));
    assert_eq!(only(&record, OutageKind::InternalTopic, &[ReasonKind::NoLeader]).faults, [0]);
    assert!(timeline_csv(&record).contains("__consumer_offsets-0 has no leader"));
    assert!(record.groups[0].stalls.iter().any(|(from, to)| to - from > 6 * S), "{:?}", record.groups);
    assert_eq!(record.read_again_records, record.read_records - record.acked_records);
    assert_eq!(unmet(&record), ["reads again at most 0 records"]);
}

#[test]
fn joining_a_group_is_neither_latency_nor_an_outage() {
    for protocol in ["classic", "consumer"] {
        let rest = format!("keys = 20\n{GROUP}clients = 3\nconfig = {{ 'group.protocol' = '{protocol}' }}");
        let wide = scenario(&[1], &rest).replace(
            "partitions = 1, replication_factor = 1, assignments = [[\"broker-1\"]]",
            "partitions = 6, replication_factor = 1",
        );
        let record = run(&wide);
        let (group, latency) = (&record.groups[0], &record.latency_ns.end_to_end);
        assert!(group.join_ns.is_some() && group.lag_max > 5, "{protocol}: {group:?}");
        assert!(latency.p90 < S / 100 && latency.max < S, "{protocol}: {latency:?}");
        assert_eq!(latency.count + group.backlog_records, record.read_records);
        assert_eq!(record.outages, []);
    }
}

#[test]
fn consumers_that_poll_too_late_are_named() {
    for protocol in ["classic", "consumer"] {
        let config = format!("{{ 'group.protocol' = '{protocol}', 'max.poll.interval.ms' = 4000 }}");
        let record = run(&scenario(&[1], &format!("{GROUP}processing_time = '200ms'\nconfig = {config}")));
        let group = &record.groups[0];
        assert!(group.poll_timeouts > 0 && group.read_again_records > 0, "{protocol}: {group:?}");
        assert!(to_html(&record).contains("longer than max.poll.interval.ms"));
    }
}

#[test]
fn all_outputs_agree_on_duplicates_and_order() {
    let rest = format!(
        "config = {{ 'enable.idempotence' = false, 'request.timeout.ms' = 300 }}\n{GROUP}{}\
         [expect]\nduplicated_max = 0\nout_of_order_max = 0\nread_again_max = 0",
        fault(8, "pause = 'broker-3'", 1)
    );
    let (summary, page, record) = outputs("duplicates", &scenario(ALL, &rest));
    assert_eq!(record.duplicated_records, record.read_records - record.acked_records);
    for (name, count) in
        [("duplicated", record.duplicated_records), ("out of order", record.out_of_order_records)]
    {
        assert!(summary.contains(&format!("{name:<14}{count} ")), "{summary}");
        assert!(page.contains(&format!("<b>{count}</b> {name}")));
    }
    assert_eq!(unmet(&record), ["duplicates at most 0 records", "reorders at most 0 records"]);
    assert!(record.anomalies.iter().all(|anomaly| anomaly.faults == [0]), "{:?}", record.anomalies);
}

#[test]
fn lost_records_have_a_partition_a_time_and_a_fault() {
    let cut = "partition = { between = [['broker-1'], ['broker-2', 'broker-3']] }";
    let rest = format!("config = {{ acks = 1 }}{}{}", fault(3, "pause = 'broker-3'", 1), fault(6, cut, 7));
    let record = run(&scenario(ALL, &rest));
    let lost = record.anomalies.iter().find(|anomaly| anomaly.kind == AnomalyKind::Lost).unwrap();
    assert_eq!((lost.count, lost.from_ns / S, &lost.faults[..]), (record.lost_records, 6, &[1][..]));
    assert!(to_html(&record).contains(&format!("<li>{} in t-0, written from 6", lost.count)));
    only(&record, OutageKind::Topic, &[ReasonKind::LeaderCutOff]);
}

#[test]
fn a_lost_join_names_its_own_timeout() {
    let config = "config = { 'max.poll.interval.ms' = 4000, 'request.timeout.ms' = 2000 }";
    let record = run(&scenario(
        ALL,
        &format!("{GROUP}{config}{}", fault(4, "power_off = { group_coordinator_of = 'g' }", 1)),
    ));
    assert!(timeline_csv(&record).contains("no response to JoinGroup within 9 s"));
    only(&record, OutageKind::Group, &[ReasonKind::DeadConnection]);
}

#[test]
fn instances_that_share_a_transactional_id_are_named() {
    let bank =
        "[[workload]]\nkind = 'bank'\ntopic = 'b'\nrate = '5/s'\nconfig = { 'transactional.id' = 'app' }\n";
    let text = scenario(&[1], &bank.repeat(2))
        .replace("topic = [", "topic = [{ name = 'b', partitions = 2, replication_factor = 1 }, ");
    let fenced = run(&text).fenced;
    assert!(fenced[0].hosts == ["bank-0", "bank-1"] && fenced[0].count > 2, "{fenced:?}");
}

#[test]
fn compression_is_not_measured_on_a_trimmed_log() {
    let trim = "[[admin]]\nat = '9s'\ndelete_records = { 't-0' = 50 }";
    assert_eq!(["", trim].map(|rest| run(&scenario(&[1], rest)).compression.is_measured()), [true, false]);
}

#[test]
fn log_dump_takes_the_decoders_and_a_list_of_files() {
    let folder = folder("dump-decoders");
    let files = ["00000000000000000000.log", "00000000000000000007.log"];
    files.iter().for_each(|file| std::fs::write(folder.join(file), "").unwrap());
    for decoder in ["--offsets-decoder", "--transaction-log-decoder", "--cluster-metadata-decoder"] {
        let output =
            trial_in(&folder).args(["log", "dump", decoder, "--files", &files.join(",")]).output().unwrap();
        assert_eq!(text(&output.stdout).matches("Dumping ").count(), 2, "{output:?}");
    }
}

#[test]
fn the_commands_of_a_report_work_where_its_folder_is_moved() {
    let scenario = r#"
        promise = "at-least-once"
        duration = "8s"
        cluster = { nodes = 3, config = { "min.insync.replicas" = 2 } }
        topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
        workload = [{ kind = "produce", topic = "orders", rate = "5/s", config = { acks = "1" } }]

        [[fault]]
        at = "2s"
        partition = { between = [{ leader_of = "orders-0" }, { followers_of = "orders-0" }] }
        for = "15s"
    "#;
    let shell = |folder: &std::path::Path, command: &str| {
        let script = format!("trial() {{ \"$0\" \"$@\"; }}; {command}");
        std::process::Command::new("sh").args(["-c", &script, binary()]).current_dir(folder).output().unwrap()
    };
    let hash = |output: &std::process::Output| {
        let line =
            text(&output.stdout).lines().find(|line| line.starts_with("  trace hash")).map(str::to_owned);
        line.unwrap_or_else(|| panic!("{output:?}"))
    };

    for (source, report) in [("'my orders.toml'", "my orders-1"), ("- < 'my orders.toml'", "stdin-1")] {
        let (home, elsewhere) = (folder("moved/it's home"), folder("moved/elsewhere").join("report"));
        std::fs::write(home.join("my orders.toml"), scenario).unwrap();
        let first = shell(&home, &format!("trial run {source}"));
        std::fs::rename(home.join("trial-report").join(report), &elsewhere).unwrap();
        std::fs::remove_dir_all(&home).unwrap();

        let read = |name| std::fs::read_to_string(elsewhere.join(name)).unwrap();
        let (markdown, page) = (read("trial-summary.md"), read("report.html"));
        for shown in [&markdown, &page] {
            assert!(!shown.contains("moved/") && !shown.contains(binary()), "{shown}");
        }

        let commands = Vec::from_iter(markdown.lines().filter(|line| line.starts_with("trial run ")));
        let [fix, repeat] = commands[..] else { panic!("{markdown}") };
        assert!(page.replace("<span class=\"flag\">", "").replace("</span>", "").contains(repeat));
        assert_eq!(hash(&shell(&elsewhere, &format!("{repeat} --no-reruns"))), hash(&first));
        assert_eq!(shell(&elsewhere, fix).status.code(), Some(0), "{fix}");
    }
}

#[test]
fn the_repeat_command_works_from_another_folder() {
    let (home, elsewhere) = (folder("repeat/it's $HOME & 障害 `x`"), folder("repeat-elsewhere"));
    std::fs::write(
        home.join("-a b.toml"),
        scenario(&[1], "").replace("14s", "4s").replace("figures", "Сбой 1"),
    )
    .unwrap();
    std::fs::write(home.join("my words"), "some words\n".repeat(100)).unwrap();
    let shell = |folder, command: &str| {
        let mut shell = std::process::Command::new("sh");
        let output = shell
            .args(["-c", command, binary()])
            .env("PATH", "/usr/bin:/bin")
            .current_dir(folder)
            .output()
            .unwrap();
        let printed = text(&output.stdout);
        ["  trace hash", "  repeat", "  report"].map(|label| {
            let line = printed.lines().find_map(|line| line.strip_prefix(label));
            line.unwrap_or_else(|| panic!("{command}: {output:?}")).trim().to_owned()
        })
    };
    for source in ["'./-a b.toml'", "-", "/dev/stdin"] {
        let [hash, repeat, page] =
            shell(&home, &format!("cat ./-a* | \"$0\" run {source} --seed 3 --corpus 'my words'"));
        assert_eq!(shell(&elsewhere, &repeat)[0], hash, "{repeat}");
        let page = std::fs::read_to_string(home.join(page)).unwrap();
        let (_, command) = page.rsplit_once("<pre class=\"command\">trial run ").unwrap();
        let command = command.replace("<span class=\"flag\">", "").replace("</span>", "");
        assert!(command.contains("--seed 3") && command.contains("my words"), "{command}");
    }
}
