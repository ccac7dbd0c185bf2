//! Checks that a link of 0.3.0, and the data of its services, still open.

use std::fs::read_to_string;

use serde_json::Value;

use super::{V0_3, answer};
use crate::harness::{Cluster, wait_until};
use crate::registry::exchange;

#[test]
fn a_link_gives_the_run_that_its_author_saw() {
    let folder = V0_3.unpack("link");
    let link = read_to_string(folder.join("services/link.txt")).unwrap();
    let record = answer(&folder, &format!("run {}", link.trim()));
    assert_eq!(record["trace_hash"], "ce13584cbbeafb6c601b58d8df9b7611");
}

#[test]
fn a_data_directory_keeps_schemas_streams_connectors_and_tiered_topics() {
    let folder = V0_3.unpack("services").join("services");
    let cluster = Cluster::serve(&folder, &["served.toml", "--all", "--data-dir", "data"]);
    let ask = |url: &Option<String>, line: &str, body: &str| -> Value {
        let address = url.as_ref().map(|url| url.trim_start_matches("http://").to_owned());
        let mut reply = (0, String::new());
        // A service refuses requests until it has read its topics.
        wait_until(line, || {
            reply = exchange(&address, line, "Content-Type: application/json\r\n", body);
            reply.0 == 200
        });
        serde_json::from_str(&reply.1).unwrap()
    };

    assert_eq!(ask(&cluster.registry, "GET /subjects/notes-value/versions", "").to_string(), "[1,2]");
    assert_eq!(ask(&cluster.connect, "GET /connectors", "").to_string(), r#"["ticks"]"#);
    assert_eq!(
        ask(&cluster.ksql, "POST /ksql", r#"{"ksql": "SHOW STREAMS;"}"#)[0]["streams"][0]["name"],
        "NOTES"
    );

    let ends = cluster.admin("").end_offsets(&["cold".to_owned()]).unwrap();
    assert_eq!(ends.values().map(|end| end.0).collect::<Vec<_>>(), [500; 3]);
}
