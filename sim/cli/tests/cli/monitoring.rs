//! Tests metrics and alerts. They need `promtool`, which `scripts/test --rest` installs.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;

use expect_test::expect;
use serde_json::Value;

use crate::harness::{Cluster, folder, text, trial_in};

const SCENARIO: &str = r#"
name = "away"
about = "A broker is away, and a consumer hangs."
duration = "70s"
cluster = { nodes = 3, controllers = 1, config = { "offsets.topic.num.partitions" = 1, "min.insync.replicas" = 2 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3, assignments = [["broker-1", "broker-2", "broker-3"]] }]
workload = [{ kind = "produce", topic = "orders", rate = "2/s" }, { kind = "consume", topic = "orders", group = 'a "b" <c>' }]
fault = [{ at = "16s", pause = "consume-0", for = "39s" }, { at = "17s", kill = "broker-3", for = "38s" }]
"#;

const RULES: &str = r#"
groups:
- name: kafka
  rules:
  - alert: Replicas
    expr: cluster:missing > 0
    for: 10s
    labels: &warning { severity: warning }
  - { alert: Replicas, expr: "cluster:missing > 0", for: 5m, labels: { severity: critical } }
  - { record: "cluster:missing", expr: sum(kafka_server_replicamanager_underreplicatedpartitions) }
  - { alert: Down, expr: 'up{env="prod"} == 0', labels: *warning }
  - { alert: Behind, expr: kafka_consumergroup_group_max_lag_seconds > 30 }
  - { alert: Controllers, expr: sum(kafka_controller_kafkacontroller_activecontrollercount) != 1 }
  - { alert: Shrinks, expr: kafka_server_replicamanager_isrshrinks_total > 0 }
  - { alert: Typo, expr: kafka_server_ReplicaManager_LeadersCount == 0 }
  - { alert: Heap, expr: jvm_memory_used_bytes > 1e9 }
  - { alert: OtherJob, expr: 'up{job="brokers"} == 0' }
  - { alert: Ambiguous, expr: up + on (job) up }
---
kind: Service
---
kind: PrometheusRule
spec:
  groups:
  - name: kafka
    rules:
    - alert: Restarted
      expr: |
        increase(kube_pod_container_status_restarts_total{namespace="kafka"}[1m]) > 0
          and on (pod) abs(time() - container_last_seen) < 20
"#;

fn prepared(test: &str, expect: &str, rules: &str) -> PathBuf {
    let folder = folder(test);
    std::fs::write(folder.join("s.toml"), format!("{SCENARIO}[expect]\n{expect}")).unwrap();
    std::fs::write(folder.join("r.yml"), rules).unwrap();
    folder
}

fn run(folder: &Path, flags: &str, code: i32) -> String {
    let output = trial_in(folder).args(["run", "s.toml"]).args(flags.split_whitespace()).output().unwrap();
    let said = text(&[output.stdout, output.stderr].concat());
    assert_eq!(output.status.code(), Some(code), "{said}");
    said
}

fn promtool(folder: &Path, arguments: &str) -> Command {
    let mut command = Command::new("promtool");
    command.args(arguments.split(' ')).current_dir(folder);
    command
}

/// Returns the values of the lines that start with `series`.
fn values(metrics: &str, series: &str) -> Vec<f64> {
    let lines = metrics.lines().filter(|line| line.starts_with(series));
    lines.map(|line| line.rsplit_once("} ").unwrap().1.split(' ').next().unwrap().parse().unwrap()).collect()
}

/// Returns the response's body, or `None` if there is no response.
fn http(address: &str, line: &str, body: &str) -> Option<String> {
    let mut socket = TcpStream::connect(address).unwrap();
    write!(socket, "{line} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
    let mut answer = String::new();
    socket.read_to_string(&mut answer).ok()?;
    answer.split_once("\r\n\r\n").map(|(_, body)| body.to_owned())
}

#[test]
fn alerts_fire_clear_stay_silent_or_are_blind() {
    let expected = "alerts = ['Down', 'Replicas', 'Typo']\nalerts_within = '20s'\nalerts_silent = ['Controllers', 'Behind']";
    let folder = prepared("alerts-outcomes", expected, &format!("\u{feff}{}", RULES.replace('\n', "\r\n")));
    let said = run(&folder, "--alerts r.yml --metrics-label env=prod --report out", 1);
    let unmet = said.lines().filter(|line| line.contains("EXPECTED"));
    let alerts = said
        .lines()
        .skip_while(|line| !line.starts_with("  alerts"))
        .take_while(|line| !line.starts_with("  simulated"));
    expect![[r#"
        EXPECTED      alert Replicas fires within 20s of a fault; found: fired at 50 s, 34 s after fault F1; cleared at 1 min 5 s; true at 35 s, but too briefly for `for: 5m`
        EXPECTED      alert Typo fires within 20s of a fault; found: silent; nobody here exports kafka_server_ReplicaManager_LeadersCount; did you mean kafka_server_replicamanager_leadercount?
        EXPECTED      alert Behind stays silent; found: fired at 50 s, 34 s after fault F1; cleared at 1 min 5 s
        alerts        4 of 11 rules fired; records were up to 39.1 s late (scraped every 15 s)
          FIRED       Down (warning): fired at 20 s, 4 s after fault F1; cleared at 1 min 5 s
                      for my-cluster-kafka-3
          FIRED       Replicas (warning): fired at 50 s, 34 s after fault F1; cleared at 1 min 5 s
          FIRED       Behind: fired at 50 s, 34 s after fault F1; cleared at 1 min 5 s
                      for a "b" <c>
          FIRED       Restarted: fired at 1 min 5 s, 49 s after fault F1; still firing at the end
                      for my-cluster-kafka-3
          pending     Replicas (critical): true at 35 s, but too briefly for `for: 5m`
          blind       Typo: nobody here exports kafka_server_ReplicaManager_LeadersCount; did you mean kafka_server_replicamanager_leadercount?
          blind       Heap: Trial does not simulate jvm_memory_used_bytes
          blind       OtherJob: no series of this run matches up{job="brokers"}
          blind       Ambiguous: promtool could not evaluate Ambiguous: many-to-many matching not allowed: matching labels must be unique on one side
          silent      Controllers, Shrinks
    "#]].assert_eq(&unmet.chain(alerts).map(|line| format!("{}\n", &line[2..])).collect::<String>());
    assert!(said.contains("r.yml --metrics-label env=prod"), "{said}");
    let report = std::fs::read_to_string(folder.join("out/report.html")).unwrap();
    assert!(report.contains("<rect class=\"firing\" x=") && report.contains("for a &quot;b&quot; &lt;c&gt;"));
}

#[test]
fn a_failed_rule_spares_its_namesake_and_does_not_count_as_silent() {
    let rules = "
groups:
- name: kafka
  rules:
  - { alert: Down, expr: up == 0 }
  - { alert: Down, expr: up + on (job) up }
  - { alert: Ambiguous, expr: up + on (job) up }
";
    let said = run(&prepared("alerts-failed", "alerts_silent = ['Ambiguous']", rules), "--alerts r.yml", 1);
    assert!(said.contains("Down: fired at") && said.contains("alert Ambiguous stays silent"), "{said}");
}

#[test]
fn an_expected_alert_passes_only_if_prometheus_would_meet_it() {
    let down = "alert: A, expr: up == 0";
    let within = "alerts = ['A']\nalerts_within = '40s'";
    for (expected, group, rule, code, message) in [
        (within, "interval: 30s,", "alert: A, expr: up == 0, for: 0m", 0, "A: fired at"),
        ("alerts = ['A']\nalerts_within = '5s'", "", down, 2, "may fire A too late"),
        ("alerts = ['A']\nalerts_within = '35s'", "", "alert: A, expr: up == 0, for: 10s", 0, "A: fired at"),
        ("alerts = ['A']", "interval: 14s,", "alert: A, expr: up == 0, for: 30s", 2, "may fire A too late"),
        (within, "interval: 14s,", "alert: A, expr: up == 0, for: 15s", 2, "may fire A too late"),
        (within, "query_offset: 1m,", down, 2, "may fire A too late"),
        ("alerts = ['A']", "interval: 1m30s,", down, 2, "may fire A too late"),
        (
            "alerts = ['A']",
            "",
            "alert: A, expr: '(sum(typo) or vector(0)) < 3'",
            1,
            "nobody here exports typo",
        ),
        ("alerts_silent = ['A']", "", "alert: A, expr: up == 1, for: 10m", 2, "A was still pending"),
    ] {
        let rules = format!("groups:\n- {{ name: g, {group} rules: [{{ {rule} }}] }}\n");
        let said = run(&prepared("alerts-doubts", expected, &rules), "--alerts r.yml --no-reruns", code);
        assert!(said.contains(message), "{said}");
    }
}

#[test]
fn an_absent_error_is_silent_but_an_absent_metric_is_not() {
    let rules = r#"
groups:
- name: kafka
  rules:
  - { alert: Heap, expr: jvm_memory_used_bytes > 1e9 }
  - { alert: Corrupt, expr: 'kafka_network_requestmetrics_errors_total{error="CORRUPT_MESSAGE"} > 0' }
"#;
    let said =
        run(&prepared("alerts-absent", "alerts_silent = ['Heap', 'Corrupt']", rules), "--alerts r.yml", 1);
    assert!(said.contains("alert Heap stays silent") && said.contains("silent      Corrupt"), "{said}");
}

#[test]
fn metrics_do_not_overwrite_inputs() {
    let folder = prepared("metrics-overwrite", "", RULES);
    for flags in ["--metrics ./s.toml", "--alerts r.yml --metrics r.yml", "--alerts . --metrics r.yml"] {
        assert!(run(&folder, flags, 2).contains("would overwrite"), "{flags}");
    }
}

#[test]
fn bad_rules_are_refused_with_their_line() {
    let rule = |fields| {
        format!("groups:\n- name: g\n  rules:\n  - {{ alert: Good, expr: up }}\n  - {{ {fields} }}\n")
    };
    for (expect, rules, message) in [
        ("", rule("alert: A, expr: up >"), "r.yml:5: A: could not parse expression"),
        ("", rule("alert: A, expr: up, for: soon"), "r.yml:5: A: "),
        ("", rule("alert: A, exrp: up"), "r.yml:5: unknown key `exrp`; did you mean `expr`?"),
        ("", rule("alert: A, expr: up, labels: [a]"), "r.yml:5: labels: expected"),
        ("", String::new(), "r.yml: no alerting rules"),
        ("alerts = ['Godo']", rule("alert: A, expr: up"), "did you mean \"Good\"?"),
    ] {
        let said = run(&prepared("alerts-bad", expect, &rules), "--alerts r.yml", 2);
        assert!(said.contains(message), "{said}");
    }
    let folder = prepared("alerts-bad", "alerts = ['Down']", RULES);
    assert!(run(&folder, "", 2).contains("add --alerts FILE"));
    let output =
        trial_in(&folder).args(["run", "s.toml", "--alerts", "r.yml"]).env("PATH", &folder).output().unwrap();
    assert!(output.status.code() == Some(2) && text(&output.stderr).contains("apt install prometheus"));
}

#[test]
fn exported_metrics_agree_with_the_run_and_do_not_change_it() {
    let folder = prepared("metrics-export", "", "");
    // After a longer pause, the consumer's fetch times out and it gets one batch twice.
    std::fs::write(folder.join("s.toml"), SCENARIO.replace("39s", "20s")).unwrap();
    let record = |flags| serde_json::from_str::<Value>(&run(&folder, flags, 0)).unwrap();
    let (plain, watched) = (record("--json"), record("--json --metrics m.om --kubernetes"));
    assert_eq!(plain["trace_hash"], watched["trace_hash"]);
    let metrics = std::fs::read_to_string(folder.join("m.om")).unwrap();
    let last = |name: &str| {
        values(&metrics, &format!("kafka_server_brokertopicmetrics_{name}_total{{topic=\"orders\"")).pop()
    };
    assert_eq!(last("messagesin"), plain["acked_records"].as_f64());
    assert_eq!([last("bytesin"), last("bytesout")], [plain["compression"]["batch_bytes"].as_f64(); 2]);
    assert_eq!(values(&metrics, "kafka_brokers{"), [3.0, 3.0, 2.0, 2.0, 3.0, 3.0]);
    let completed = |request| {
        values(&metrics, &format!("kafka_network_requestmetrics_totaltimems_count{{request=\"{request}\""))
            .iter()
            .sum::<f64>()
    };
    assert!(completed("FetchConsumer") > 0.0);
    assert_eq!(completed("Fetch"), completed("FetchConsumer") + completed("FetchFollower"));
    // Writes waited for the dead follower until it was fenced.
    let waits =
        values(&metrics, r#"kafka_network_requestmetrics_remotetimems{request="Produce",quantile="0.999""#);
    assert!(waits[1] < 5.0 && waits[2] > 5000.0, "{waits:?}");
    let imported = promtool(&folder, "tsdb create-blocks-from openmetrics m.om data")
        .output()
        .expect("promtool is installed");
    let samples = metrics.lines().filter(|line| !line.starts_with('#')).count();
    assert!(text(&imported.stdout).contains(&format!(" {samples} ")), "{imported:?}");
}

#[test]
fn each_served_broker_is_a_target_that_goes_down_with_it() {
    let folder = prepared("metrics-serve", "", "");
    let cluster = Cluster::serve(
        &folder,
        &[
            "s.toml",
            "--control",
            "127.0.0.1:0",
            "--metrics",
            "127.0.0.1:0",
            "--time-scale",
            "0.01",
            "--exporter",
            "kafka-kraft-3_0_0",
        ],
    );
    let targets: Value =
        serde_json::from_str(&http(cluster.metrics.as_ref().unwrap(), "GET /targets", "").unwrap()).unwrap();
    assert_eq!(targets[4]["labels"]["instance"], "controller-1:9404");
    let scrape = |target: usize| http(targets[target]["targets"][0].as_str().unwrap(), "GET /metrics", "");
    for (target, has, lacks) in [
        (0, "kafka_brokers 3\n", "kafka_server"),
        (1, "_leadercount ", "kafka_controller"),
        (1, "kafka_server_raft_metrics_current_leader ", "raftmetrics"),
        (4, "activecontrollercount 1\n", "replicamanager"),
    ] {
        let metrics = scrape(target).unwrap();
        assert!(metrics.contains(has) && !metrics.contains(lacks), "{metrics}");
        std::fs::write(folder.join("scraped"), metrics).unwrap();
        let file = std::fs::File::open(folder.join("scraped")).unwrap();
        let complaints = text(
            &promtool(&folder, "check metrics").stdin(file).output().expect("promtool is installed").stderr,
        );
        assert!(
            complaints.lines().all(|line| ["suffix", "camelCase", "\"quantile\" label"]
                .iter()
                .any(|known| line.contains(known))),
            "{complaints}"
        );
    }
    http(cluster.control.as_ref().unwrap(), "POST /fault", r#"{"kill": "broker-2"}"#);
    assert_eq!([1, 2].map(|target| scrape(target).is_some()), [true, false]);
}

#[test]
fn idle_time_does_not_fall_during_a_slow_fsync() {
    let scenario = r#"
name = "slow"
about = "An fsync takes three seconds."
duration = "25s"
cluster = { nodes = 3 }
machine = { fsync = "10ms" }
topic = [{ name = "orders", partitions = 1, replication_factor = 3, config = { "flush.messages" = 1 } }]
workload = [{ kind = "produce", topic = "orders", rate = "1/s" }]
fault = [{ at = "6s", slow_disk = { on = "broker-3", factor = 300 }, for = "12s" }]
"#;
    let folder = folder("metrics-idle");
    std::fs::write(folder.join("s.toml"), scenario).unwrap();
    run(&folder, "--json --metrics m.om --scrape-interval 1s", 0);
    let metrics = std::fs::read_to_string(folder.join("m.om")).unwrap();
    let name = "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_count";
    let idle = values(&metrics, &format!("{name}{{instance=\"broker-3"));
    assert!(idle.len() > 10 && idle.is_sorted(), "{idle:?}");
}

const EXPORTERS_RULES: &str = r#"
groups:
- name: kafka
  rules:
  - { alert: Lower, expr: kafka_server_replicamanager_underreplicatedpartitions > 0 }
  - { alert: Mixed, expr: kafka_server_ReplicaManager_UnderReplicatedPartitions > 0 }
  - { alert: NoRules, expr: 'kafka_server_ReplicaManager_Value{name="UnderReplicatedPartitions"} > 0' }
  - { alert: Rate, expr: 'kafka_server_BrokerTopicMetrics_OneMinuteRate{name="MessagesInPerSec",topic="orders"} > 1 < 3' }
  - { alert: Unclean, expr: kafka_controller_controllerstats_uncleanleaderelectionspersec > 0 }
  - { alert: Groups, expr: kafka_coordinator_group_groupmetadatamanager_numgroups > 9 }
  - { alert: Median, expr: 'kafka_network_requestmetrics_localtimems{quantile="0.5"} > 9' }
  - alert: Either
    expr: (kafka_server_replicamanager_isrshrinkspersec or kafka_server_replicamanager_isrshrinks_total) > 9
"#;

/// Returns a summary's lines on single rules, without their times.
fn verdicts(said: &str) -> String {
    let is_verdict = |line: &&str| ["FIRED", "blind", "silent"].iter().any(|word| line.starts_with(word));
    let lines = said.lines().map(str::trim).filter(is_verdict);
    lines.map(|line| format!("{}\n", line.split(": fired").next().unwrap())).collect()
}

#[test]
fn rules_for_any_exporter_work_until_one_is_named() {
    let folder = prepared("alerts-exporters", "", EXPORTERS_RULES);
    expect![[r#"
        FIRED       Rate
        FIRED       Lower
        FIRED       Mixed
        FIRED       NoRules
        silent      Unclean, Groups, Median, Either
    "#]]
    .assert_eq(&verdicts(&run(&folder, "--alerts r.yml", 0)));

    let folder =
        prepared("alerts-exporters", "exporter = 'strimzi'\nalerts_silent = ['Groups']", EXPORTERS_RULES);
    expect![[r#"
        FIRED       Lower
        blind       Mixed: the exporter strimzi has no kafka_server_ReplicaManager_UnderReplicatedPartitions; it calls that kafka_server_replicamanager_underreplicatedpartitions
        blind       NoRules: the exporter strimzi has no kafka_server_ReplicaManager_Value; it calls that kafka_server_replicamanager_underreplicatedpartitions
        blind       Rate: the exporter strimzi has no kafka_server_BrokerTopicMetrics_OneMinuteRate, under any name
        blind       Unclean: the exporter strimzi has no kafka_controller_controllerstats_uncleanleaderelectionspersec; it calls that kafka_controller_controllerstats_uncleanleaderelections_total
        blind       Groups: the exporter strimzi has no kafka_coordinator_group_groupmetadatamanager_numgroups, under any name
        blind       Median: no series of this run matches kafka_network_requestmetrics_localtimems{quantile="0.5"}
        silent      Either
    "#]].assert_eq(&verdicts(&run(&folder, "--alerts r.yml", 1)));
}

#[test]
fn an_exporters_config_reaches_workers_repeat_commands_and_files() {
    let folder = prepared("alerts-config", "exporter = 'strimzi'\nalerts = ['Lower']", EXPORTERS_RULES);
    std::fs::write(folder.join("jmx.yml"), "rules: [{ pattern: 'type=ReplicaManager' }]").unwrap();
    let said = run(&folder, "--alerts r.yml --exporter jmx.yml,0.20 --seeds 1-1", 1);
    assert!(said.contains("/jmx.yml,0.20"), "{said}");

    run(&folder, "--alerts r.yml --exporter jmx.yml --metrics m.om", 1);
    let metrics = std::fs::read_to_string(folder.join("m.om")).unwrap();
    assert!(
        values(&metrics, "kafka_server_ReplicaManager_Value{name=\"UnderReplicatedPartitions\"")
            .contains(&1.0)
    );
    assert!(metrics.contains("kafka_brokers{") && !metrics.contains("kafka_log"));
    assert!(
        run(&folder, "--alerts r.yml --exporter jmx.yml --metrics jmx.yml", 2).contains("would overwrite")
    );
}
