//! Looks for secrets in everything that the commands write and print.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use trial_remote::{ClientProperties, ClusterAdmin, bootstrap};

use crate::harness::{folder, text, trial_in};

const PASTED: &str = r#"
# The keystore's password is S3CR3T.
duration = "2s"
warmup = "1s"
topic = { name = "a", partitions = 1, replication_factor = 1 }
[[workload]]
kind = "produce"
topic = "a"
rate = 5
config = "ssl.key.password=S3CR3T"
[cluster]
nodes = 1
config = { "ssl.keystore.password" = "S3CR3T" }
"#;

/// Creates a folder with the scenario `s.toml`, and an empty one below it to work in.
fn workplace(test: &str, scenario: &str) -> PathBuf {
    let folder = folder(&format!("secrets-{test}"));
    fs::write(folder.join("s.toml"), scenario).unwrap();
    fs::create_dir(folder.join("work")).unwrap();
    folder.join("work")
}

#[track_caller]
fn assert_clean(folder: &Path, output: &Output) {
    assert!(!format!("{output:?}").contains("S3CR3T"), "{output:?}");
    let found = Command::new("grep").args(["-rl", "S3CR3T"]).arg(folder).output().unwrap();
    assert_eq!((found.status.code(), text(&found.stdout)), (Some(1), String::new()));
}

#[test]
fn results_and_messages_have_no_secrets() {
    let folder = workplace("results", PASTED);
    for (line, code) in [
        ("run - --junit j.xml --set producer.ssl.truststore.password=S3CR3T --set expect.acked_min=99", 1),
        ("run ../s.toml --junit k.xml --set cluster.nodes=password=S3CR3T", 2),
        ("run ../s.toml ssl.key.password=S3CR3T", 2),
        ("campaign ../s.toml --seeds 1 --no-shrink", 0),
    ] {
        let scenario = File::open(folder.join("../s.toml")).unwrap();
        let output = trial_in(&folder).args(line.split(' ')).stdin(scenario).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        assert_clean(&folder, &output);
    }
}

#[test]
fn a_recording_has_no_logins_and_replays() {
    let scenario = "duration = '2s'\nwarmup = '1s'\n[cluster]\nnodes = 1\nusers = { ann = 'S3CR3T-right' }\n\
                    config = { sasl.enabled.mechanisms = 'PLAIN,SCRAM-SHA-256', ssl.key.password = 'S3CR3T' }";
    let folder = workplace("recording", scenario);
    let mut serve = trial_in(&folder);
    serve.args(["serve", "../s.toml", "--listen", "127.0.0.1:0", "--record", "a b.trial"]);
    let mut server = serve.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let line = BufReader::new(server.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
    let address = bootstrap(line.trim_start_matches("bootstrap.servers=")).unwrap();

    let logs_in = |mechanism: &str, password: &str| {
        let file = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.username=ann\nsasl.password={password}"
        );
        let properties = ClientProperties::parse(Path::new("client"), file.as_bytes()).unwrap();
        ClusterAdmin::connect(&address, &properties.security).is_ok()
    };
    let logins = ["PLAIN", "SCRAM-SHA-256"]
        .map(|mechanism| ["S3CR3T-right", "S3CR3T-wrong", "stand-in-1"].map(|it| logs_in(mechanism, it)));
    assert!(Command::new("kill").args(["-INT", &server.id().to_string()]).status().unwrap().success());
    let served = server.wait_with_output().unwrap();
    assert_eq!(logins, [[true, false, false]; 2]);
    assert!(text(&served.stdout).contains("trial replay 'a b.trial'"), "{served:?}");

    let replayed = trial_in(&folder).args(["replay", "a b.trial"]).output().unwrap();
    assert!(text(&replayed.stdout).contains("identical to the recording"), "{replayed:?}");
    assert_clean(&folder, &served);
}
