//! Checks that the links of 0.3.0 to 0.6.0, and the data of their services, still open.

use std::fs::read_to_string;

use super::{Release, V0_3, V0_4, V0_5, V0_6, answer};
use crate::data_dir::{ask, numbers_in, records, stop};
use crate::harness::Cluster;

const RELEASES: [Release; 4] = [V0_3, V0_4, V0_5, V0_6];

#[test]
fn a_link_gives_the_run_that_its_author_saw() {
    for release in RELEASES {
        let folder = release.unpack("link");
        let link = read_to_string(folder.join("services/link.txt")).unwrap();
        let record = answer(&folder, &format!("run {}", link.trim()));
        assert_eq!(record["trace_hash"], "ce13584cbbeafb6c601b58d8df9b7611");
    }
}

#[test]
fn a_data_directory_keeps_schemas_streams_connectors_and_tiered_topics() {
    for release in RELEASES {
        let folder = release.unpack("services").join("services");
        // The records are older than Kafka's default retention of a week.
        let arguments = ["served.toml", "--all", "--data-dir", "data", "--set", "log.retention.ms=-1"];
        let mut cluster = Cluster::serve(&folder, &arguments);

        assert_eq!(ask(&cluster.registry, "GET /subjects/notes-value/versions", "").to_string(), "[1,2]");
        assert_eq!(ask(&cluster.connect, "GET /connectors", "").to_string(), r#"["ticks"]"#);
        assert_eq!(
            ask(&cluster.ksql, "POST /ksql", r#"{"ksql": "SHOW STREAMS;"}"#)[0]["streams"][0]["name"],
            "NOTES"
        );

        let ends = cluster.admin("").end_offsets(&["cold".to_owned()]).unwrap();
        assert_eq!(ends.values().map(|end| end.0).collect::<Vec<_>>(), [500; 3]);

        // 0.3.0 gave the same ids to segments of different partitions.
        let rows = records(&cluster, "cold", 1500);
        for partition in 0..3 {
            assert_eq!(numbers_in(&rows, partition), Vec::from_iter(1..=500));
        }
        stop(&mut cluster);
    }
}
