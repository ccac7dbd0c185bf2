//! `--verbose` shows the steps of real I/O, and no secret. Every secret here has `hush` in it.

use std::fs;
use std::path::Path;

use crate::harness::{Cluster, folder, text, trial_in};

/// Runs a command line, checks that the log has these steps, and returns its lines.
#[track_caller]
fn log(folder: &Path, line: &str, steps: &[&str]) -> Vec<String> {
    let output = trial_in(folder).args(line.split(' ')).env("API_KEY", "hush").output().unwrap();
    let said = text(&output.stderr);
    let log = Vec::from_iter(said.lines().filter(|line| line.starts_with('[')).map(str::to_owned));

    for step in steps {
        assert!(log.iter().any(|line| line.contains(step)), "{step}: {said}");
    }
    assert!(!log.concat().contains("hush"), "{said}");
    log
}

#[test]
fn a_login_is_logged_only_with_the_flag() {
    let folder = folder("verbose-login");
    let scenario = "duration = '6s'\n[cluster]\nnodes = 1\nusers.ann = 'hush'\nconfig.'sasl.enabled.mechanisms' = 'PLAIN'";
    let login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n\
        sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"ann\" password=\"hush\";";
    fs::write(folder.join("s.toml"), scenario).unwrap();
    fs::write(folder.join("login"), login).unwrap();
    let cluster = Cluster::serve(&folder, &["s.toml"]);

    let import = format!("import --bootstrap {} --command-config login", cluster.bootstrap);
    log(
        &folder,
        &format!("--verbose {import}"),
        &["connected to 127.0.0.1:", "logging in with PLAIN", "logged in"],
    );
    assert!(log(&folder, &import, &[]).is_empty());
}

#[test]
fn a_request_is_logged_without_its_login_and_path() {
    let folder = folder("verbose-http");
    let cluster = Cluster::serve(&folder, &["--all"]);
    let url = format!("http://ann:hush@{}/hush", cluster.registry.as_ref().unwrap());
    let sql = "CREATE STREAM a (n INT) WITH (kafka_topic='a', value_format='AVRO', partitions=1);";
    fs::write(folder.join("a.sql"), sql).unwrap();

    let line = format!("sql --verbose --bootstrap {} --registry {url} --file a.sql", cluster.bootstrap);
    log(&folder, &line, &["got 404"]);
}

#[test]
fn a_process_is_logged_without_its_arguments_and_variables() {
    let line = "test --verbose --in a --out b --env X=hush -- false hush --password hush";
    log(&folder("verbose-process"), line, &["started, with seed 1", "started: false", "exited with code 1"]);
}

#[test]
fn libraries_log_nothing() {
    let folder = folder("verbose-turmoil");
    let scenario = "warmup = '2s'\nduration = '3s'\ncluster.nodes = 1\ntopic = { name = 'a', partitions = 1, replicas = 1 }";
    fs::write(folder.join("s.toml"), scenario).unwrap();

    let lines = log(&folder, "run s.toml --engine turmoil --verbose --report report", &["] trial "]);
    assert!(lines.len() == 1 && folder.join("report/report.html").exists(), "{lines:?}");
}
