//! End-to-end tests of `trial import`, of `server.properties` in scenarios, and of dedicated controllers.

use std::fs::{File, read_to_string, write};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;
use std::process::Stdio;

use trial_runner::ReadScenario;
use trial_scenarios::{Scenario, properties};

use crate::harness::{Cluster, folder, text, trial_in};

const PROPERTIES: &str = "# A single node.
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://:9092,\\
  CONTROLLER://:9093
log.dirs=/var/lib/kafka/data
log.retention.hours=24
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
ssl.key.password=hunter2
";

/// A scenario that ends inside its `[cluster]`.
const SMALL: &str = r#"
name = "small"
about = "Two brokers."
duration = "12s"
settle = "20s"
topic = [{ name = "a", partitions = 2, replication_factor = 2 }]
workload = [{ kind = "produce", topic = "a", rate = "5/s" }]
[cluster]
nodes = 2
"#;

/// Runs `trial`, checks its exit code and returns all that it printed.
#[track_caller]
fn trial(folder: &Path, arguments: &str, code: i32) -> String {
    let output = trial_in(folder).args(arguments.split(' ')).output().unwrap();
    let printed = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{printed}");
    printed
}

#[test]
fn a_running_cluster_is_imported_and_loses_a_zone() {
    let folder = folder("import-live");
    let served = r#"
        name = "served"
        about = "A secured cluster with a group and a quota."
        duration = "1h"
        admin = [{ at = "4s", client_quota = { app = { producer_byte_rate = 5000 } } }]
        workload = [{ kind = "consume", topic = "a", group = "billing", clients = 2, user = "ann" }]
        [[topic]]
        name = "a"
        partitions = 1
        replication_factor = 2
        assignments = [["broker-2", "broker-1"]]
        config = { "retention.ms" = 7000000 }
        [cluster]
        nodes = 2
        combined = 1
        controllers = 2
        racks = ["x", "y"]
        users = { ann = "hunter2" }
        [cluster.config]
        "sasl.enabled.mechanisms" = "PLAIN"
        "group.initial.rebalance.delay.ms" = 0
        "offsets.topic.num.partitions" = 1
        "offsets.topic.replication.factor" = 2
    "#;
    write(folder.join("served.toml"), served).unwrap();
    let login =
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=ann\nsasl.password=hunter2";
    write(folder.join("login"), login).unwrap();
    let cluster = Cluster::serve(&folder, &["served.toml"]);
    let command =
        format!("import --bootstrap {} --command-config login --fail zone=y -o mine.toml", cluster.bootstrap);
    let import = |_| trial(&folder, &command, 0) + &read_to_string(folder.join("mine.toml")).unwrap();
    let imported = (0..2_000).map(import).find(|all| all.contains("clients = 2")).expect("the group forms");
    assert!(!imported.contains("hunter2"));
    expect_test::expect_file!["../golden/imported.txt"].assert_eq(&imported);
    write(
        folder.join("mine.toml"),
        read_to_string(folder.join("mine.toml")).unwrap().replace("200/s", "2/s"),
    )
    .unwrap();
    trial(&folder, "run mine.toml --report out", 0);
    let plan = read_to_string(folder.join("out/fault-plan.toml")).unwrap();
    assert!(plan.contains(r#"["broker-2", "controller-2"]"#), "{plan}");
}

#[test]
fn a_properties_file_is_run_served_and_piped() {
    let folder = folder("import-properties");
    write(folder.join("server.properties"), PROPERTIES).unwrap();
    assert!(trial(&folder, "run server.properties", 0).contains("imported 1 broker, 1 topic"));
    let cluster = Cluster::serve(&folder, &["server.properties"]);
    cluster.assert_empty("");
    assert_eq!(cluster.admin("").survey().broker_configs[&1]["log.retention.hours"], "24");
    let stdin = File::open(folder.join("server.properties")).unwrap();
    let piped = trial_in(&folder).args(["import", "-", "--brokers", "4"]).stdin(stdin).output().unwrap();
    assert!(text(&piped.stdout).contains("nodes = 4\ncombined = 1\n"));
    assert!(
        trial(&folder, "import server.properties -o ./server.properties", 2).contains("overwrite an input")
    );
}

#[test]
fn properties_are_pasted_into_a_scenario_or_named() {
    trial_parts::install();
    let folder = folder("import-pasted");
    write(folder.join("server.properties"), PROPERTIES).unwrap();
    let file = folder.join("small.toml").display().to_string();
    for form in [
        format!("[cluster.config]\n{PROPERTIES}"),
        format!("properties = '''\n{PROPERTIES}'''\n"),
        "properties = 'server.properties'\n".to_owned(),
    ] {
        let text = format!("{SMALL}{form}");
        let scenario = Scenario::from_toml(&file, &text).unwrap();
        let config = properties(&scenario.cluster.config);
        assert_eq!((&*config["log.retention.hours"], &*config["log.dirs"]), ("24", "/var-lib-kafka-data"));
        assert!(scenario.notes().concat().contains("listeners, node.id, process.roles"));
        let error = Scenario::from_toml(&file, &format!("{text}[nonsense]")).unwrap_err();
        assert_eq!(error.line, text.lines().count() + 1);
    }
    let named = format!("{SMALL}properties = 'server.properties'\nconfig = {{ 'log.retention.hours' = 1 }}");
    let saved = Scenario::from_toml(&file, &named).unwrap().with_plan(&Default::default());
    assert!(!saved.contains("hunter2"));
    let config = properties(&Scenario::from_toml("elsewhere.toml", &saved).unwrap().cluster.config);
    assert_eq!((&*config["log.retention.hours"], &*config["offsets.topic.num.partitions"]), ("1", "1"));
    assert!(Scenario::from_toml("elsewhere.toml", &named).unwrap_err().what.contains("cannot be read"));
}

#[test]
fn only_dedicated_controllers_vote() {
    let folder = folder("import-controllers");
    let run = |fault: &str, flags: &str, code| {
        let racks = "controllers = 3\ncontroller_racks = ['x', 'x', 'y']";
        write(folder.join("s.toml"), format!("{SMALL}{racks}\n[[fault]]\nat = '7s'\n{fault}")).unwrap();
        trial(&folder, &format!("run s.toml{flags}"), code)
    };
    run("kill = { rack = 'y' }", "", 0);
    assert!(run("kill = { zone = 'x' }", "", 1).contains("the metadata quorum has no leader"));
    assert!(run("kill = { rack = 'z' }", "", 2).contains("there is no rack \"z\""));
    run("restart = 'all_controllers'", " --engine turmoil", 0);
    run("restart = 'controller'", " --nemesis --allow power-loss,kafka-bugs,bound-dropped", 0);
}

#[test]
fn a_login_for_prometheus_is_neither_printed_nor_redirected() {
    let folder = folder("import-login");
    write(folder.join("token"), "hunter2\n").unwrap();
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/below/", server.local_addr().unwrap());
    let mut command = trial_in(&folder);
    command.args(["import", "--prometheus", &url, "--header", "X-Scope-OrgID: shop"]);
    let child = command.env("PROMETHEUS_TOKEN_FILE", "token").stderr(Stdio::piped()).spawn().unwrap();

    let (mut stream, _) = server.accept().unwrap();
    let lines = BufReader::new(&stream).lines().map(Result::unwrap);
    let request = Vec::from_iter(lines.take_while(|line| !line.is_empty())).join("\n");
    write!(stream, "HTTP/1.1 302 Found\r\nlocation: /next\r\n\r\n{{\"error\":\"not hunter2\"}}").unwrap();
    drop((stream, server));

    let printed = text(&child.wait_with_output().unwrap().stderr);
    assert!(printed.contains("302 Found (not ***); Trial follows no redirect"), "{printed}");
    for part in ["GET /below/api/v1/query?", "authorization: Bearer hunter2", "x-scope-orgid: shop"] {
        assert!(request.contains(part), "{request}");
    }
}

#[test]
fn a_history_goes_with_its_list_and_replaces_no_other_file() {
    let folder = folder("import-history");
    let series = r#"kafka_server_brokertopicmetrics_messagesin_total{topic="a",instance="1"}"#;
    write(folder.join("m.txt"), format!("{series} 0 1000\n{series} 60 1060\n")).unwrap();
    let history = folder.join("t.history.csv");

    assert!(trial(&folder, "import m.txt -o t.csv", 0).contains("trial size t.csv --machine"));
    assert!(history.exists());
    trial(&folder, "import m.txt --topic a -o t.csv", 0);
    assert!(!history.exists());

    write(&history, "mine").unwrap();
    assert!(trial(&folder, "import m.txt -o t.csv", 0).contains("t.history.csv is in the way"));
    assert_eq!(read_to_string(&history).unwrap(), "mine");
}
