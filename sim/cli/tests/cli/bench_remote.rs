//! Tests that `trial bench --bootstrap` cleans up after itself and reports errors clearly.

use std::net::TcpListener;
use std::path::Path;

use rustix::process::{Pid, Signal, kill_process};
use trial_reports::{BenchRecord, ReservationKind, RunState};
use trial_wire::ResponseKind;

use crate::harness::{Cluster, bench, folder, text, trial_in, wait_until};
use crate::relay::relay;

/// A load small enough for a debug build to measure in seconds.
const SMALL: [&str; 14] = [
    "--rate",
    "500/s",
    "--size",
    "100B",
    "--partitions",
    "2",
    "--producers",
    "1",
    "--consumers",
    "1",
    "--duration",
    "1s",
    "--warmup",
    "15s",
];

const SECURE: &str = r#"
name = "secure"
about = "Clients log in, and alice may use topics whose names begin with trial-bench."
duration = "6s"
topic = []
[cluster]
nodes = 3
users = { admin = "admin-secret", alice = "alice-secret", bob = "bob-secret" }
[cluster.config]
"default.replication.factor" = 3
"sasl.enabled.mechanisms" = "PLAIN,SCRAM-SHA-256"
"authorizer.class.name" = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
"super.users" = "User:admin"
"#;

#[test]
fn bench_deletes_its_topics_and_groups() {
    let folder = folder("bench-guest");
    let served = Cluster::serve(&folder, &[]);
    let output = bench(&folder, &[&SMALL[..], &["--bootstrap", &served.bootstrap]].concat());
    let said = String::from_utf8_lossy(&output.stdout);
    // A busy machine may not sustain the load.
    assert!(matches!(output.status.code(), Some(0 | 1)), "{said}{}", String::from_utf8_lossy(&output.stderr));
    assert!(said.lines().next().is_some_and(|line| line.ends_with("all times are real")), "{said}");
    assert!(folder.join("trial-report/bench/bench.json").is_file(), "{said}");
    served.assert_empty("");
}

#[test]
fn setup_errors_fail_fast_and_leave_nothing_behind() {
    let folder = folder("bench-obstacles");
    std::fs::write(folder.join("secure.toml"), SECURE).expect("the write succeeds");
    let (open, secure) = (Cluster::serve(&folder, &[]), Cluster::serve(&folder, &["secure.toml"]));
    let login = |user: &str, password: &str| {
        format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.\
             PlainLoginModule required username=\"{user}\" password=\"{password}\";\n"
        )
    };
    for (name, text) in [
        ("tls", "security.protocol=SSL\n".to_owned()),
        ("wrong", login("alice", "guess")),
        ("bob", login("bob", "bob-secret")),
    ] {
        std::fs::write(folder.join(name), text).expect("the write succeeds");
    }
    let closed = TcpListener::bind("127.0.0.1:0").expect("a port is free").local_addr().expect("it has one");
    let closed = closed.to_string();
    let cases: [(&[&str], &str); 9] = [
        (&["--bootstrap", "no-such-host.invalid:9092"], "check its spelling"),
        (&["--bootstrap", &closed], "nothing is listening"),
        (&["--bootstrap", "127.0.0.1:ninety"], "--bootstrap"),
        (&["--bootstrap", &open.bootstrap, "--command-config", "tls"], "does not use TLS"),
        (&["--bootstrap", &secure.bootstrap, "--command-config", "wrong"], "password"),
        (&["--bootstrap", &secure.bootstrap, "--command-config", "bob"], "User:bob is not authorized; grant"),
        (&["--bootstrap", &secure.bootstrap], "requires authentication"),
        (&["--bootstrap", &open.bootstrap, "--replication-factor", "4"], "replication factor"),
        (&["--bootstrap", &open.bootstrap, "--topic", "missing"], "no such topic"),
    ];
    for (arguments, expected) in cases {
        assert_refused(&folder, arguments, expected);
    }
    open.assert_empty("");
    secure.assert_empty(&login("admin", "admin-secret"));
}

#[test]
fn plaintext_to_a_tls_port_is_named() {
    let folder = folder("bench-tls");
    let identity = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    std::fs::write(folder.join("cert.pem"), identity.cert.pem()).unwrap();
    std::fs::write(folder.join("key.pem"), identity.signing_key.serialize_pem()).unwrap();
    let cluster = Cluster::serve(&folder, &["--tls-cert", "cert.pem", "--tls-key", "key.pem"]);
    assert_refused(&folder, &["--bootstrap", &cluster.bootstrap], "set security.protocol to SSL");
    let trust = folder.join("cert.pem").display().to_string();
    cluster.assert_empty(&format!(
        "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={trust}"
    ));
}

#[test]
fn a_topic_that_takes_no_writes_is_named_and_removed() {
    let folder = folder("bench-silent");
    let cluster = Cluster::serve(&folder, &[]);
    // A compacted topic rejects records without keys.
    let arguments = ["--bootstrap", &cluster.bootstrap, "--topic-config", "cleanup.policy=compact"];
    assert_refused(&folder, &arguments, "INVALID_RECORD");
    cluster.assert_empty("");
}

#[test]
fn a_full_disk_is_named_before_anything_is_written() {
    let folder = folder("bench-full");
    let cluster = Cluster::single(&folder);
    let relay = relay(&cluster, |_, response| {
        if let ResponseKind::DescribeLogDirs(dirs) = response {
            dirs.results.iter_mut().for_each(|dir| (dir.total_bytes, dir.usable_bytes) = (1 << 30, 1_000));
        }
    });
    assert_refused(&folder, &["--bootstrap", &relay], "1.00 kB");
    cluster.assert_empty("");
}

#[test]
fn ctrl_c_reports_what_was_measured_and_cleans_up() {
    let folder = folder("bench-interrupted");
    let cluster = Cluster::serve(&folder, &[]);
    let mut command = trial_in(&folder);
    command.arg("bench").args(&SMALL[..10]).args([
        "--duration",
        "2m",
        "--warmup",
        "1ms",
        "--json",
        "--bootstrap",
        &cluster.bootstrap,
    ]);
    let mut process = command.stdout(std::process::Stdio::piped()).spawn().unwrap();
    let written = || {
        cluster
            .admin("")
            .end_offsets(&cluster.topics(""))
            .map_or(0, |ends| ends.values().map(|end| end.0).sum())
    };
    wait_until("records", || {
        assert_eq!(process.try_wait().unwrap(), None);
        written() >= 2_500
    });
    kill_process(Pid::from_child(&process), Signal::INT).unwrap();
    let output = process.wait_with_output().unwrap();
    let record: BenchRecord = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((output.status.code(), record.runs[0].state), (Some(2), RunState::Interrupted));
    assert!(record.runs[0].loads[0].acked_records > 0);
    cluster.assert_empty("");
}

#[test]
#[allow(clippy::disallowed_methods, reason = "the pause is real")]
fn a_load_generator_that_was_stopped_says_so() {
    let folder = folder("bench-paused");
    let cluster = Cluster::serve(&folder, &[]);
    let mut command = trial_in(&folder);
    command.arg("bench").args(&SMALL[..10]).args([
        "--records",
        "2000",
        "--json",
        "--bootstrap",
        &cluster.bootstrap,
    ]);
    let process = command.stdout(std::process::Stdio::piped()).spawn().unwrap();

    let ends = || cluster.admin("").end_offsets(&cluster.topics(""));
    wait_until("records", || ends().is_ok_and(|ends| ends.values().any(|end| end.0 > 0)));
    kill_process(Pid::from_child(&process), Signal::STOP).unwrap();
    std::thread::sleep(std::time::Duration::from_millis(500));
    kill_process(Pid::from_child(&process), Signal::CONT).unwrap();

    let record: BenchRecord = serde_json::from_slice(&process.wait_with_output().unwrap().stdout).unwrap();
    assert!(record.notes.iter().any(|note| note.kind == ReservationKind::PausedClient), "{:?}", record.notes);
}

#[track_caller]
fn assert_refused(folder: &Path, arguments: &[&str], expected: &str) {
    let output = bench(folder, &[&SMALL[..4], arguments].concat());
    let message = text(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{arguments:?}: {message}");
    assert!(message.to_lowercase().contains(&expected.to_lowercase()), "{arguments:?}: {message}");
    assert!(!folder.join("trial-report").exists(), "{arguments:?} left a report folder");
}
