//! Checks that the kinds of file which users could first write for 0.4.0 mean the same.

use std::fs::{read_to_string, write};
use std::net::TcpListener;
use std::path::PathBuf;

use serde_json::Value;

use super::{V0_4, answer, fields, printed};
use crate::data_dir::ask;
use crate::harness::{binary, text, trial_in, wait_until};
use crate::serve::Served;

/// Replaces the archive's application, which needs kcat. The last statement keeps it running.
const COPIER: &str = r#"
test "$GROUP" = copiers && exec trial sql --bootstrap "$1" --for 24h -e "
    SET 'auto.offset.reset' = 'earliest';
    CREATE STREAM orders (line STRING) WITH (kafka_topic = 'orders', value_format = 'KAFKA');
    CREATE STREAM invoices WITH (kafka_topic = 'invoices') AS SELECT * FROM orders;
    PRINT 'orders';"
"#;

const LOGIN: &str =
    "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=shop\nsasl.password=sample\n";

fn files(test: &str) -> PathBuf {
    V0_4.unpack(test).join("files")
}

#[test]
fn an_application_is_tested_with_the_settings_in_its_folder() {
    let folder = files("settings");
    write(folder.join("copy.sh"), COPIER).unwrap();
    printed(&folder, &["test", "--jobs", "1"]);

    let read = |file: &str| read_to_string(folder.join(file)).unwrap();
    assert!(read("results.xml").contains("restart-when-idle"));
    let record: Value = serde_json::from_str(&read("tested/test.json")).unwrap();
    assert_eq!(record["promise"], "at-least-once");
    assert_eq!(record["verdict"], "pass");
}

#[test]
fn a_list_of_topics_is_benchmarked_and_sized() {
    let folder = files("topics");
    let record = answer(&folder, "bench topics.csv --duration 1s");
    for (index, topic) in ["clicks", "orders", "customers"].into_iter().enumerate() {
        assert_eq!(record["runs"][0]["loads"][index]["name"], topic);
    }

    let sized =
        printed(&folder, &["size", "topics.csv", "--brokers", "3", "--machine", "m6i.large", "--jobs", "1"]);
    assert!(sized.contains("3.80 MB/s (2,313/s) in 3 topics"), "{sized}");
}

#[test]
fn a_broker_is_started_from_its_file() {
    let folder = files("broker");
    let mut command = trial_in(&folder);
    command.args(["run", "single.toml", "--real", "--broker", "broker.toml", "--jobs", "1"]);
    let output = command.env("TRIAL", binary()).env("SERVED", folder.join("served.toml")).output().unwrap();
    let stdout = text(&output.stdout);
    assert!(stdout.contains("pass on Stand-in"), "{stdout}{}", text(&output.stderr));
}

#[test]
fn an_incident_is_imported_and_repeated() {
    let folder = files("incident");
    let then = fields(&read_to_string(folder.join("incident.toml")).unwrap());
    let mut now = fields(&printed(&folder, &["import", "evidence.txt"]));
    // That release imported no symptoms.
    now.remove("symptom");
    assert_eq!(now, then);

    let summary = printed(&folder, &["run", "incident.toml", "--jobs", "1"]);
    assert!(summary.contains("repeated 2 of"), "{summary}");
}

#[test]
fn a_compose_file_is_served_with_its_data_and_without() {
    let folder = files("compose");
    // The file's ports lie between 24900 and 24906.
    let is_free =
        |tens: &u16| (0..=6).all(|digit| TcpListener::bind(format!("127.0.0.1:{tens}{digit}")).is_ok());
    let tens = (2490..2600).find(is_free).expect("some ports are free").to_string();
    let compose = read_to_string(folder.join("compose.yml")).unwrap();
    write(folder.join("compose.yml"), compose.replace("2490", &tens)).unwrap();
    write(folder.join("login.properties"), LOGIN).unwrap();

    let address = |digit: u8| format!("127.0.0.1:{tens}{digit}");
    let logged_in = |arguments: &[&str]| {
        let listener = address(1);
        let login = ["--bootstrap", listener.as_str(), "--command-config", "login.properties"];
        printed(&folder, &[arguments, login.as_slice()].concat())
    };

    for data in ["data", "fresh"] {
        let arguments = ["serve", "compose.yml", "--data-dir", data, "--exit-with-stdin"];
        // Its generator of records was not compared with the original.
        let mut served = Served::of(trial_in(&folder).args(arguments).args(["--allow", "not-judged"]));
        assert_eq!(served.addresses("bootstrap.servers"), [format!("localhost:{tens}0")]);

        wait_until("the connector's schema", || {
            ask(&Some(address(5)), "GET /subjects", "")[0] == "users-value"
        });
        assert_eq!(ask(&Some(address(6)), "GET /connectors", "").to_string(), r#"["users"]"#);

        let cluster = logged_in(&["import", "--no-load"]);
        assert!(cluster.contains("your ids [7]"), "{cluster}");
        assert!(cluster.contains("name = \"orders\"\npartitions = 4\n"), "{cluster}");
        if data == "data" {
            let statement = "PRINT 'orders' FROM BEGINNING LIMIT 1;";
            let row = logged_in(&["sql", "--json", "--idle", "60s", "-e", statement]);
            assert!(row.contains(r#""VALUE":"old""#), "{row}");
        }

        drop(served.process.stdin.take());
        served.passed();
    }
}
