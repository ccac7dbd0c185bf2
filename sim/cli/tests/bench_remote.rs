//! Tests that `trial bench --bootstrap` cleans up after itself and reports errors clearly.

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Output, Stdio};

use trial_net::remote::{ClientProperties, ClusterAdmin, bootstrap};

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

struct Served {
    process: Child,
    /// Held open because the child exits on a broken pipe.
    _out: BufReader<ChildStdout>,
    at: String,
}

impl Drop for Served {
    fn drop(&mut self) {
        self.process.kill().expect("it runs");
        self.process.wait().expect("it has ended");
    }
}

fn folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    if folder.exists() {
        std::fs::remove_dir_all(&folder).expect("the folder is removable");
    }
    std::fs::create_dir_all(&folder).expect("creation succeeds");
    folder
}

fn serve(folder: &Path, arguments: &[&str]) -> Served {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    command.current_dir(folder).arg("serve").args(arguments).args([
        "--listen",
        "127.0.0.1:0",
        "--report",
        "served",
    ]);
    let mut process =
        command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("the binary starts");
    let mut first = String::new();
    let mut out = BufReader::new(process.stdout.take().expect("piped output"));
    out.read_line(&mut first).expect("it says where it listens");
    let at =
        first.trim().strip_prefix("bootstrap.servers=").expect("that is what clients call it").to_owned();
    Served { process, _out: out, at }
}

fn bench(folder: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    command.current_dir(folder).arg("bench").args(arguments).output().expect("the binary starts")
}

/// Lists the cluster's non-internal topics and its groups.
fn left(at: &str, properties: &str) -> (Vec<String>, Vec<String>) {
    let properties =
        ClientProperties::parse(Path::new("admin"), properties.as_bytes()).expect("valid properties");
    let addresses = bootstrap(at).expect("a list");
    let mut admin = ClusterAdmin::connect(&addresses, &properties.security).expect("it is served");
    let topics =
        admin.look().topics.iter().filter(|topic| !topic.internal).map(|topic| topic.name.clone()).collect();
    (topics, admin.groups().expect("they can be listed"))
}

#[test]
fn bench_deletes_its_topics_and_groups() {
    let folder = folder("bench-guest");
    let served = serve(&folder, &[]);
    let output = bench(&folder, &[&SMALL[..], &["--bootstrap", &served.at]].concat());
    let said = String::from_utf8_lossy(&output.stdout);
    // A busy machine may not sustain the load.
    assert!(matches!(output.status.code(), Some(0 | 1)), "{said}{}", String::from_utf8_lossy(&output.stderr));
    assert!(said.lines().next().is_some_and(|line| line.ends_with("all times are real")), "{said}");
    assert!(folder.join("trial-report/bench/bench.json").is_file(), "{said}");
    assert_eq!(left(&served.at, ""), (vec![], vec![]));
}

#[test]
fn setup_errors_fail_fast_and_leave_nothing_behind() {
    let folder = folder("bench-obstacles");
    std::fs::write(folder.join("secure.toml"), SECURE).expect("the write succeeds");
    let (open, secure) = (serve(&folder, &[]), serve(&folder, &["secure.toml"]));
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
        ("typo", "security.protocl=SSL\n".to_owned()),
    ] {
        std::fs::write(folder.join(name), text).expect("the write succeeds");
    }
    let closed = TcpListener::bind("127.0.0.1:0").expect("a port is free").local_addr().expect("it has one");
    let closed = closed.to_string();
    let cases: [(&[&str], &str); 9] = [
        (&["--bootstrap", "no-such-host.invalid:9092"], "check its spelling"),
        (&["--bootstrap", &closed], "nothing listens on this port"),
        (&["--bootstrap", "127.0.0.1:ninety"], "--bootstrap"),
        (&["--bootstrap", &open.at, "--command-config", "tls"], "does not speak TLS"),
        (&["--bootstrap", &secure.at, "--command-config", "wrong"], "password"),
        (
            &["--bootstrap", &secure.at, "--command-config", "bob"],
            "User:bob may not; allow it the operations",
        ),
        (&["--bootstrap", &secure.at], "wants a login"),
        (&["--bootstrap", &open.at, "--replication-factor", "4"], "replication factor"),
        (&["--bootstrap", &open.at, "--topic", "missing"], "no such topic"),
    ];
    for (arguments, expected) in cases {
        let output = bench(&folder, &[&SMALL[..4], arguments].concat());
        let said = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}: {said}");
        assert!(said.to_lowercase().contains(&expected.to_lowercase()), "{arguments:?}: {said}");
    }
    assert_eq!(left(&open.at, ""), (vec![], vec![]));
    assert_eq!(left(&secure.at, &login("admin", "admin-secret")), (vec![], vec![]));
    assert!(!folder.join("trial-report").exists(), "nothing was measured");
}
