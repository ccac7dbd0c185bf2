//! `trial serve --all`: both versions of HTTP, and bodies that are streamed.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};

use crate::harness::{Cluster, folder, text, trial_in};

const HTTP_2: &str = "--http2-prior-knowledge";
const RECORD: &str = r#"{"value": {"type": "JSON", "data": {"n": 7}}}"#;

fn start_curl(arguments: &[&str], body: &str) -> Child {
    let mut curl = Command::new("curl");
    curl.args(["-sSN", "--noproxy", "*", "-m", "100", "-H", "Content-Type: application/json"])
        .args(arguments);
    if !body.is_empty() {
        curl.args(["--data-binary", "@-"]);
    }
    let mut curl = curl.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    curl.stdin.take().unwrap().write_all(body.as_bytes()).unwrap();
    curl
}

pub fn curl(arguments: &[&str], body: &str) -> String {
    text(&start_curl(arguments, body).wait_with_output().unwrap().stdout)
}

/// Creates the stream `s`, and returns the URL at which the proxy writes to its topic.
fn create_stream(cluster: &Cluster) -> String {
    let create =
        json!({"ksql": "CREATE STREAM s (n INT) WITH (kafka_topic='s', partitions=1, value_format='JSON');"});
    let created = curl(&[&format!("{}/ksql", cluster.ksql.as_ref().unwrap())], &create.to_string());
    assert!(created.contains("SUCCESS"), "{created}");

    let clusters = curl(&[&format!("{}/v3/clusters", cluster.rest.as_ref().unwrap())], "");
    let clusters: Value = serde_json::from_str(&clusters).unwrap();
    format!("{}/topics/s/records", clusters["data"][0]["metadata"]["self"].as_str().unwrap())
}

#[test]
fn a_streamed_record_reaches_a_push_query_while_both_are_open_and_a_recording_replays_them() {
    let folder = folder("ports-streams");
    let mut cluster = Cluster::serve(&folder, &["--all", "--record", "s.trial"]);
    let records = create_stream(&cluster);

    let query = json!({"sql": "SELECT n FROM s EMIT CHANGES LIMIT 2;", "properties": {"auto.offset.reset": "earliest"}});
    let url = format!("{}/query-stream", cluster.ksql.as_ref().unwrap());
    let mut query =
        start_curl(&[HTTP_2, "-H", "Accept: application/vnd.ksqlapi.delimited.v1", &url], &query.to_string());
    let mut rows = BufReader::new(query.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(rows.next().unwrap().contains("columnNames"));

    let (host, path) = records["http://".len()..].split_once('/').unwrap();
    let mut socket = TcpStream::connect(host).unwrap();
    let fields = "Content-Type: application/json\r\nTransfer-Encoding: chunked\r\nConnection: close";
    write!(socket, "POST /{path} HTTP/1.1\r\nHost: {host}\r\n{fields}\r\n\r\n").unwrap();
    let mut send = |chunk: &str| write!(socket, "{:x}\r\n{chunk}\r\n", chunk.len()).unwrap();
    // The first chunk ends inside the second record.
    send(&format!("{RECORD}{}", &RECORD[..20]));
    assert_eq!(rows.next().unwrap(), "[7]");
    send(&RECORD[20..]);
    send("");
    assert_eq!(Vec::from_iter(rows), ["[7]"]);
    assert!(query.wait().unwrap().success());

    let mut reports = String::new();
    socket.read_to_string(&mut reports).unwrap();
    assert_eq!(reports.matches("\"error_code\":200").count(), 2, "{reports}");

    curl(&["-X", "POST", &format!("{}/stop", cluster.control.as_ref().unwrap())], "");
    assert!(cluster.has_passed());
    let replayed = text(&trial_in(&folder).args(["replay", "s.trial"]).output().unwrap().stdout);
    assert!(replayed.contains("identical to the recording"), "{replayed}");
}

#[test]
fn a_stream_may_be_longer_than_a_body_but_its_values_may_not() {
    let cluster = Cluster::serve(&folder("ports-limits"), &["--all"]);
    let records = create_stream(&cluster);
    let padded = |bytes| RECORD.replace("7", &format!("7{}", " ".repeat(bytes)));

    for version in ["--http1.1", HTTP_2] {
        let reports = curl(&[version, &records], &padded(100_000).repeat(30));
        assert_eq!(reports.matches("\"error_code\":200").count(), 30, "{version}: {reports}");
        assert!(curl(&[version, &records], &padded(3 << 20)).contains("larger than 2 MiB"), "{version}");

        assert!(
            curl(&[version, "--head", "-w", "exit %{exitcode}", &records], "").ends_with("exit 0"),
            "{version}"
        );

        // Over HTTP/2, curl may drop an answer that comes before it has sent its body.
        let foreign = [version, "-H", "Host: other.example", "-A", "Mozilla/5.0", &records];
        assert!(curl(&foreign, "").contains("\"error_code\":403"), "{version}");
    }
}
