//! End-to-end tests of `trial run --bootstrap` against a `trial serve` child process.

use std::io::Write;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use crate::harness::{Cluster, binary, folder, text, wait_until};

/// A few seconds of orders flowing through a pipeline.
const SCENARIO: &str = r#"
name = "guest"
about = "A pipeline bills orders on somebody else's cluster."
duration = "7s"
warmup = "3s"
settle = "60s"
cluster = { nodes = 3, config = { "min.insync.replicas" = 2, "broker.session.timeout.ms" = 3000 } }
topic = [
    { name = "orders", partitions = 2, replication_factor = 3 },
    { name = "invoices", partitions = 2, replication_factor = 3 },
]
[[workload]]
kind = "produce"
topic = "orders"
rate = "50/s"
[[workload]]
kind = "pipeline"
from = "orders"
to = "invoices"
group = "billing"
[[workload]]
kind = "consume"
topic = "invoices"
config = { "isolation.level" = "read_committed" }
"#;

const COMMAND: &str = r#"
[[fault]]
at = "4s"
exec = "echo struck ${TRIAL_PREFIX}orders"
heal = "echo healed"
for = "1s"
"#;

fn command(folder: &Path, scenario: &str, arguments: &[&str]) -> Command {
    let file = folder.join("guest.toml");
    std::fs::write(&file, scenario).expect("the write succeeds");
    let mut command = Command::new(binary());
    command
        .args(["run", "--details"])
        .arg(file)
        .args(arguments)
        .arg("--report")
        .arg(folder.join("report"))
        .current_dir(folder);
    command
}

fn run(folder: &Path, scenario: &str, arguments: &[&str]) -> Output {
    command(folder, scenario, arguments).output().expect("the binary starts")
}

fn record(output: &Output) -> serde_json::Value {
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", text(&output.stderr)))
}

#[test]
fn checks_a_scenario_on_a_remote_cluster() {
    let folder = folder("judged");
    let cluster = Cluster::serve(&folder, &[]);
    let scenario = format!("{SCENARIO}{COMMAND}");
    let output = run(&folder, &scenario, &["--bootstrap", &cluster.bootstrap, "--json"]);
    let record = record(&output);
    assert_eq!((&record["verdict"], &record["engine"]), (&"pass".into(), &"remote".into()), "{record:#}");
    assert_eq!(output.status.code(), Some(0));
    let pipeline = &record["pipelines"][0];
    let counts = ["inputs", "committed", "outputs", "lost", "duplicated"].map(|name| pipeline[name].as_u64());
    let inputs = counts[0].expect("a number");
    assert_eq!(counts, [inputs, inputs, inputs, 0, 0].map(Some));
    assert!((100..=200).contains(&inputs), "a slow machine does not get through all: {inputs}");
    let prefix = record["guest"]["prefix"].as_str().expect("it has one");
    let events = record["timeline"]["events"].as_array().expect("a list");
    let of_commands = events.iter().filter(|event| event["kind"] == "command");
    let of_commands: Vec<&str> = of_commands.map(|event| event["what"].as_str().expect("text")).collect();
    assert!(of_commands[0].ends_with(&format!("exit status: 0: struck {prefix}orders")), "{of_commands:?}");
    assert!(of_commands[1].ends_with("exit status: 0: healed"), "{of_commands:?}");
    let skipped = record["guest"]["skipped"].to_string();
    assert!(skipped.contains("broker.session.timeout.ms: the real brokers' settings apply"), "{skipped}");
    assert!(record["guest"]["not_judged"].to_string().contains("log-matching"));
    assert!(record["checkers"].to_string().contains("exactly-once"));
    assert_eq!(cluster.topics(""), [""; 0], "nothing stays");
}

#[test]
fn an_existing_topic_is_used_on_request_and_kept() {
    let folder = folder("existing");
    let cluster = Cluster::serve(&folder, &[]);
    let at = trial_remote_cluster::bootstrap(&cluster.bootstrap).expect("an address");
    let mut admin = trial_remote_cluster::ClusterAdmin::connect(&at, &Default::default())
        .expect("the cluster is reachable");
    let new = trial_remote_cluster::TopicSpec {
        name: "orders".to_owned(),
        partitions: 3,
        replication_factor: 3,
        configs: Default::default(),
    };
    admin.create_topics(&[new]).expect("there is room");
    let arguments = ["--bootstrap", &cluster.bootstrap, "--json", "--topic", "orders"];
    for turn in ["first", "second"] {
        let output = run(&folder, SCENARIO, &arguments);
        let record = record(&output);
        assert_eq!(record["verdict"], "pass", "{turn}: {record:#}");
        let inputs = record["pipelines"][0]["inputs"].as_u64();
        assert!(
            inputs.is_some_and(|inputs| inputs <= 200),
            "{turn}: what was there before does not count: {inputs:?}"
        );
        assert_eq!(cluster.topics(""), ["orders"]);
    }
}

#[test]
fn an_interrupted_run_is_checked_and_cleaned_up() {
    let folder = folder("broken-off");
    let cluster = Cluster::serve(&folder, &[]);
    let long = SCENARIO.replace("duration = \"7s\"", "duration = \"10m\"");
    let fault =
        COMMAND.replace("for = \"1s\"", "for = \"5m\"").replace("echo struck", "touch struck; echo struck");
    let scenario = format!("{long}{fault}");
    let mut command = command(&folder, &scenario, &["--bootstrap", &cluster.bootstrap, "--json"]);
    let process = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary starts");
    wait_until("the fault", || folder.join("struck").exists());
    let kill = Command::new("kill").arg("-INT").arg(process.id().to_string()).status();
    assert!(kill.expect("there is such a command").success());
    let output = process.wait_with_output().expect("it ends");
    let record = record(&output);
    assert_eq!(
        (output.status.code(), &record["violations"]),
        (Some(1), &serde_json::json!([])),
        "{record:#}"
    );
    let unmet: Vec<&serde_json::Value> =
        record["expectations"].as_array().expect("a list").iter().filter(|e| e["met"] == false).collect();
    assert_eq!(unmet.len(), 1, "{unmet:?}");
    assert_eq!(unmet[0]["what"], "the run completes");
    assert!(record["timeline"]["events"].to_string().contains("exit status: 0: healed"), "{record:#}");
    assert_eq!(cluster.topics(""), [""; 0], "nothing stays");
}

/// Runs a scenario that must be rejected and returns the error.
fn refused(test: &str, scenario: &str, arguments: &[&str]) -> String {
    let folder = folder(test);
    let output = run(&folder, scenario, arguments);
    let error = text(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{error}");
    assert!(!folder.join("report").exists(), "there is nothing to report");
    error
}

#[test]
fn a_command_is_never_run_for_a_simulated_cluster() {
    let scenario =
        format!("{SCENARIO}{}", COMMAND.replace("echo struck ${TRIAL_PREFIX}orders", "touch struck"));
    for (engine, test) in [("world", "simulated"), ("turmoil", "turmoil"), ("tcp", "tcp")] {
        let error = refused(test, &scenario, &["--engine", engine]);
        let expected =
            format!("error: engine {engine}: fault at 4 s, run `touch struck`: a command cannot reach");
        assert!(error.starts_with(&expected), "{error}");
        assert!(!folder(test).join("struck").exists());
    }
}

#[test]
fn setup_errors_are_reported_quickly() {
    let closed = TcpListener::bind("127.0.0.1:0").expect("a port is free").local_addr().expect("it has one");
    let error = refused("closed", SCENARIO, &["--bootstrap", &closed.to_string()]);
    assert!(error.contains("connection refused: nothing is listening"), "{error}");
    let error = refused("no-address", SCENARIO, &["--bootstrap-server", "a:b"]);
    assert!(error.contains("--bootstrap: \"a:b\" is not a valid broker address"), "{error}");

    let folder = folder("unfit");
    let cluster = Cluster::serve(&folder, &[]);
    let at = ["--bootstrap", cluster.bootstrap.as_str()];
    let wide = SCENARIO
        .replace("nodes = 3", "nodes = 5")
        .replace("replication_factor = 3", "replication_factor = 5");
    let error = refused("few-brokers", &wide, &at);
    assert!(
        error.contains("topic orders: replication_factor = 5, but the cluster has 3 brokers; lower it"),
        "{error}"
    );
    let error = refused("no-topic", SCENARIO, &[&at[..], &["--topic", "invoices"]].concat());
    assert!(error.contains("topic invoices: the cluster has no such topic"), "{error}");
    let error = refused("other-topic", SCENARIO, &[&at[..], &["--topic", "order"]].concat());
    assert!(error.contains("the scenario has no such topic; did you mean orders?"), "{error}");
    let blind = format!("{SCENARIO}[expect]\ncheckers = [\"log-matching\"]");
    let error = refused("blind", &blind, &at);
    assert!(error.contains("log-matching can only run on a simulated cluster"), "{error}");
    let mut corpus = std::fs::File::create(folder.join("corpus")).expect("creation succeeds");
    corpus.write_all(b"\n").expect("the write succeeds");
    let corpus = folder.join("corpus").display().to_string();
    let error = refused("corpus", SCENARIO, &[&at[..], &["--corpus", &corpus]].concat());
    assert!(error.contains("is empty"), "{error}");
    assert_eq!(cluster.topics(""), [""; 0], "nothing was made");

    let mut admin = trial_remote_cluster::ClusterAdmin::connect(
        &trial_remote_cluster::bootstrap(&cluster.bootstrap).expect("an address"),
        &Default::default(),
    )
    .expect("the cluster is reachable");
    let compacted = trial_remote_cluster::TopicSpec {
        name: "orders".to_owned(),
        partitions: 3,
        replication_factor: 3,
        configs: [("cleanup.policy".to_owned(), "compact".to_owned())].into(),
    };
    admin.create_topics(&[compacted]).expect("there is room");
    let error = refused("compacted", SCENARIO, &[&at[..], &["--topic", "orders"]].concat());
    assert!(error.contains("topic orders: its cleanup.policy is compact"), "{error}");
}
