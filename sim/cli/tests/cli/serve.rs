//! Tests how `trial serve` is reached and how it ends.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use bytes::{Bytes, BytesMut};
use trial_sorted::Sort;
use trial_wire::frame::{decode_response_frame, encode_request_frame};
use trial_wire::message::request_api;
use trial_wire::messages::{
    FindCoordinatorRequest, InitProducerIdRequest, MetadataRequest, ShareGroupHeartbeatRequest,
};
use trial_wire::{BatchBuilder, Compression, ErrorCode, RequestKind, ResponseKind};

use crate::harness::{folder, text, trial_in};

/// A `trial serve` process, killed on drop.
pub struct Served {
    pub process: Child,
    printed: BufReader<ChildStdout>,
}

impl Served {
    fn start(folder: &Path, arguments: &[&str]) -> Served {
        let mut command = trial_in(folder);
        command.args(["serve", "--listen", "127.0.0.1:0", "--report", "report"]).args(arguments);
        Served::of(&mut command)
    }

    pub fn of(command: &mut Command) -> Served {
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let printed = BufReader::new(process.stdout.take().unwrap());
        Served { process, printed }
    }

    /// Reads up to the line `name=...`, and returns its addresses.
    pub fn addresses(&mut self, name: &str) -> Vec<String> {
        let mut lines = self.printed.by_ref().lines().map(Result::unwrap);
        let found = lines.find_map(|line| Some(line.strip_prefix(name)?.strip_prefix('=')?.to_owned()));
        found.unwrap().split(',').map(str::to_owned).collect()
    }

    /// Waits for the session to pass, and returns the rest of the output.
    #[track_caller]
    pub fn passed(mut self) -> String {
        let mut rest = String::new();
        self.printed.read_to_string(&mut rest).unwrap();
        assert_eq!(self.process.wait().unwrap().code(), Some(0), "{rest}");
        assert!(rest.contains(": pass (seed 1"), "{rest}");
        rest
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        self.process.kill().ok();
        self.process.wait().ok();
    }
}

pub fn ask(socket: &mut TcpStream, version: i16, request: &RequestKind) -> ResponseKind {
    let mut frame = BytesMut::new();
    encode_request_frame(1, version, "test", request, &mut frame).unwrap();
    socket.write_all(&frame).unwrap();

    let mut length = [0; 4];
    socket.read_exact(&mut length).unwrap();
    let mut body = vec![0; u32::from_be_bytes(length) as usize];
    socket.read_exact(&mut body).unwrap();
    decode_response_frame(request_api(request), version, Bytes::from(body)).unwrap().1
}

fn brokers(socket: &mut TcpStream) -> Vec<String> {
    let response = ask(socket, 12, &RequestKind::Metadata(MetadataRequest::default()));
    let ResponseKind::Metadata(metadata) = response else { panic!("{response:?}") };
    let mut brokers: Vec<_> =
        metadata.brokers.iter().map(|broker| format!("{}:{}", broker.host, broker.port)).collect();
    brokers.stable_sort();
    brokers
}

#[test]
fn brokers_advertise_the_given_address_and_the_session_ends_with_stdin() {
    let folder = folder("serve-advertise");
    let mut served = Served::start(&folder, &["--advertise", "kafka.test:19092", "--exit-with-stdin"]);
    let expected = ["kafka.test:19092", "kafka.test:19093", "kafka.test:19094"];
    assert_eq!(served.addresses("bootstrap.servers"), expected);

    let mut socket = TcpStream::connect(&served.addresses("listeners")[0]).unwrap();
    assert_eq!(brokers(&mut socket), expected);

    drop(served.process.stdin.take());
    served.passed();
    assert!(folder.join("report/report.html").exists());
}

#[test]
fn a_request_of_a_later_kafka_closes_the_connection_and_earns_a_hint() {
    let mut command = trial_in(&folder("serve-hint"));
    command.args(["serve", "--listen", "127.0.0.1:0", "--report", "report", "--exit-with-stdin"]);
    let mut served = Served::of(command.stderr(Stdio::piped()));
    let mut complaints = served.process.stderr.take().unwrap();

    let mut socket = TcpStream::connect(&served.addresses("bootstrap.servers")[0]).unwrap();
    let mut frame = BytesMut::new();
    encode_request_frame(1, 1, "worker", &ShareGroupHeartbeatRequest::default().into(), &mut frame).unwrap();
    socket.write_all(&frame).unwrap();
    assert_eq!(socket.read(&mut [0]).unwrap(), 0);

    drop(served.process.stdin.take());
    served.passed();
    let mut printed = String::new();
    complaints.read_to_string(&mut printed).unwrap();
    let hint = "hint: client `worker` sent ShareGroupHeartbeat v1, which Kafka 4.1 lacks; use --kafka 4.2 or later\n";
    assert_eq!(printed.matches(hint).count(), 1, "{printed}");
}

#[test]
fn a_session_ends_after_its_time() {
    Served::start(&folder("serve-after"), &["--exit-after", "100ms"]).passed();
}

#[test]
fn the_demo_ends_with_its_session() {
    let folder = folder("serve-demo");
    Served::start(&folder, &["demo", "--all", "--control", "127.0.0.1:0", "--exit-after", "100ms"]).passed();

    let record: serde_json::Value =
        serde_json::from_slice(&std::fs::read(folder.join("report/record.json")).unwrap()).unwrap();
    assert!(record["sent_records"].as_u64().unwrap() < 36_000, "an hour has 71,900");
}

#[test]
fn a_recording_keeps_what_the_session_allowed() {
    let folder = folder("serve-allow");
    let scenario = format!("fault = [{{ at = '5m', restart = 'broker-1' }}]\n{}", trial_scenarios::BARE);
    std::fs::write(folder.join("s.toml"), scenario.replace("\"6s\"", "\"6m\"")).unwrap();

    for (allow, code) in [(&[][..], 2), (&["--allow", "ended-early"], 0)] {
        let mut served =
            Served::start(&folder, &[&["s.toml", "--record", "s", "--exit-with-stdin"][..], allow].concat());
        brokers(&mut TcpStream::connect(&served.addresses("bootstrap.servers")[0]).unwrap());
        drop(served.process.stdin.take());
        assert_eq!(served.process.wait().unwrap().code(), Some(code));

        let replay = trial_in(&folder).args(["replay", "s"]).output().unwrap();
        assert_eq!(replay.status.code(), Some(code), "{replay:?}");
    }
}

/// Sends a request to the control API, and returns the whole response.
fn control(url: &str, route: &str, body: &str) -> String {
    let address = url.trim_start_matches("http://");
    let mut socket = TcpStream::connect(address).unwrap();
    let head = format!("Host: {address}\r\nConnection: close\r\nContent-Length: {}", body.len());
    write!(socket, "{route} HTTP/1.1\r\n{head}\r\n\r\n{body}").unwrap();
    std::io::read_to_string(socket).unwrap()
}

#[test]
fn a_stand_in_tells_of_a_loss_and_exits_with_0() {
    let mut command = trial_in(&folder("serve-stand-in"));
    let mut served = Served::of(command.args(["serve", "--stand-in"]).stderr(Stdio::piped()));
    let broker =
        r#"{"original": "Test", "topics": {"in": 1}, "config": {"broker.session.timeout.ms": "3000"}}"#;
    writeln!(served.process.stdin.as_mut().unwrap(), "{broker}").unwrap();
    let mut socket = TcpStream::connect(&served.addresses("bootstrap.servers")[0]).unwrap();
    let url = served.addresses("control").remove(0);

    let mut batch = BatchBuilder::new(Compression::None);
    batch.push(1, None, Some(&b"a"[..]), &[]);
    ask(&mut socket, 9, &RequestKind::Produce(crate::sessions::produce_request("in", &batch).with_acks(1)));
    control(&url, "POST /fault", r#"{"power_off": "broker-1", "for": "1s"}"#);
    let has_lost = |_| control(&url, "GET /live", "").contains("lost 1 acknowledged record");
    assert!((0..100_000).any(has_lost));

    drop(served.process.stdin.take());
    let said = std::io::read_to_string(served.process.stderr.take().unwrap()).unwrap();
    assert!(said.contains("FAIL: ") && said.contains("the broker lost 1 acknowledged record"), "{said}");
    assert_eq!(served.process.wait().unwrap().code(), Some(0));
}

#[test]
fn a_session_ends_once_its_clients_have_left() {
    let mut served = Served::start(&folder("serve-idle"), &["--exit-when-idle", "1ms"]);
    let mut socket = TcpStream::connect(&served.addresses("bootstrap.servers")[0]).unwrap();
    for _ in 0..20 {
        assert_eq!(brokers(&mut socket).len(), 3);
    }

    drop(socket);
    served.passed();
}

#[test]
fn an_application_and_impossible_addresses_are_refused() {
    let folder = folder("serve-refused");
    let scenario = format!("{}\n[[app]]\ncommand = [\"true\"]\n", trial_scenarios::BARE);
    std::fs::write(folder.join("app.toml"), scenario).unwrap();

    for (arguments, why) in [
        (&["app.toml"][..], "run the scenario with `trial test`"),
        (&["--advertise", "kafka:65534"], "--advertise: kafka:65534: 3 brokers would advertise ports above"),
        (&["--advertise", "http://kafka"], "expected a port"),
        (&["--exit-when-idle", "0s"], "longer than zero"),
    ] {
        let mut command = trial_in(&folder);
        command.args(["serve", "--listen", "127.0.0.1:0", "--exit-with-stdin"]).args(arguments);
        let output = command.output().unwrap();
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert!(text(&output.stderr).contains(why), "{}", text(&output.stderr));
    }
}

#[test]
fn flags_describe_a_cluster_without_a_file() {
    let folder = folder("serve-flags");
    for brokers in [1, 2, 5] {
        let flags = format!("--brokers {brokers} --topic orders:6 --topic audit --set num.partitions=2");
        let served = crate::harness::Cluster::serve(&folder, &Vec::from_iter(flags.split(' ')));
        assert_eq!(served.bootstrap.split(',').count(), brokers);

        let imported = trial_in(&folder).args(["import", "--bootstrap", &served.bootstrap]).output().unwrap();
        let imported: toml::Table = text(&imported.stdout).parse().unwrap();
        let shape = |topic: &toml::Value| {
            format!("{} {} {}", topic["name"], topic["partitions"], topic["replication_factor"])
        };
        let mut topics = Vec::from_iter(imported["topic"].as_array().unwrap().iter().map(shape));
        topics.stable_sort();
        let replicas = brokers.min(3);
        assert_eq!(topics, [format!("\"audit\" 2 {replicas}"), format!("\"orders\" 6 {replicas}")]);

        // Groups and transactions need Kafka's own topics to fit.
        let load = "--rate 20/s --duration 1s --warmup 1s --producers 1 --partitions 1 --transactions 100ms";
        let output = trial_in(&folder)
            .args(["bench", "--bootstrap", &served.bootstrap])
            .args(load.split(' '))
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}

/// Returns the errors of a first client's requests: for a producer id at each broker, and for each kind of coordinator.
fn first_errors(name: &str, flags: &[&str]) -> (Vec<i16>, [i16; 3]) {
    let folder = folder(name);
    let recording = ["--kafka", "4.2", "--exit-with-stdin", "--record", "s.trial"];
    let mut served = Served::start(&folder, &[&recording[..], flags].concat());
    let addresses = served.addresses("bootstrap.servers");
    let mut sockets = Vec::from_iter(addresses.iter().map(|address| TcpStream::connect(address).unwrap()));

    let of_ids = Vec::from_iter(sockets.iter_mut().map(|socket| {
        let request = InitProducerIdRequest::default().with_transactional_id(None);
        let ResponseKind::InitProducerId(answer) = ask(socket, 5, &request.into()) else { panic!() };
        answer.error_code
    }));
    let of_coordinators = [0, 1, 2].map(|key_type| {
        let keys = vec!["g:AAAAAAAAAAAAAAAAAAAAAg:0".into()];
        let request = FindCoordinatorRequest::default().with_key_type(key_type).with_coordinator_keys(keys);
        let ResponseKind::FindCoordinator(answer) = ask(&mut sockets[0], 6, &request.into()) else {
            panic!()
        };
        answer.coordinators[0].error_code
    });

    drop(served.process.stdin.take());
    served.passed();
    let replay = trial_in(&folder).args(["replay", "s.trial"]).output().unwrap();
    assert_eq!(replay.status.code(), Some(0), "{}", text(&replay.stdout));
    (of_ids, of_coordinators)
}

#[test]
fn the_first_client_meets_a_cold_start_only_on_request() {
    let [loading, unavailable] =
        [ErrorCode::CoordinatorLoadInProgress, ErrorCode::CoordinatorNotAvailable].map(|it| it.code());
    assert_eq!(first_errors("serve-warm", &[]), (vec![0; 3], [0; 3]));
    assert_eq!(
        first_errors("serve-cold", &["--set", "cluster.warm=false"]),
        (vec![loading; 3], [unavailable; 3])
    );

    let too_many = ["--set", "transaction.state.log.replication.factor=4"];
    assert_eq!(first_errors("serve-too-few", &too_many), (vec![0; 3], [0, unavailable, 0]));
}
