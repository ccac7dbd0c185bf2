//! Definitions and queries under faults.

use trial_reports::Verdict;

use super::*;

const KILL: &str = "[[fault]]\nat = '15s'\nkill = 'ksql-0'\nfor = '1s'\n";
const COMMANDS: &str = "_confluent-ksql-default__command_topic-0";

#[test]
fn after_a_crash_queries_go_on_with_their_state_and_their_columns() {
    let mut port = Port::open(&format!("[registry]\n{KILL}"));
    port.execute(&format!("{} {TOTALS} INSERT INTO orders VALUES (1, 'a');", ORDERS.replace("JSON", "AVRO")));
    port.execute("CREATE STREAM inferred WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO');");
    // This registers a second version, which the replay must not take for the columns of `inferred`.
    port.execute(
        "CREATE STREAM wider (shop STRING, extra INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO');
         INSERT INTO wider VALUES ('b', 7);",
    );
    assert_eq!(port.rows("SELECT * FROM totals;"), json!([["a", 1], ["b", 1]]));

    port.wait_until(17);
    port.execute("INSERT INTO orders VALUES (2, 'a'); INSERT INTO orders VALUES (3, 'a');");
    assert_eq!(port.rows("SELECT * FROM totals;"), json!([["a", 3], ["b", 1]]));
    assert!(port.http.run.now() < Time::ZERO + Span::from_secs(20), "it has waited for the old session");
    assert_eq!(port.rows("SELECT * FROM inferred WHERE shop = 'b';"), json!([["b"]]));
    assert_eq!(port.finish().verdict, Verdict::Pass);
}

#[test]
fn definitions_are_lost_with_their_records() {
    let violated = |rest: &str| {
        let mut port = Port::open(&format!("{KILL}{rest}"));
        port.execute(ORDERS);
        port.wait_until(20);
        Vec::from_iter(port.finish().violations.into_iter().map(|violation| violation.property))
    };
    assert_eq!(violated(""), [""; 0]);
    assert_eq!(
        violated(&format!("[[admin]]\nat = '10s'\ndelete_records = {{ '{COMMANDS}' = -1 }}")),
        ["lost-definition"]
    );
}

#[test]
fn without_kafka_it_lists_from_memory_and_fails_the_rest() {
    let mut port = Port::open("[[fault]]\nat = '10s'\npause = 'all_brokers'\nfor = '45s'\n");
    port.execute(ORDERS);
    port.wait_until(11);

    assert_eq!(port.names("streams"), ["ORDERS"]);
    assert_eq!(port.get("/healthcheck")["details"]["kafka"]["isHealthy"], false);
    assert_eq!(port.attempt(TOTALS)["error_code"], 50000);
    port.wait_until(70);
    assert_eq!(port.execute(TOTALS)[0]["commandSequenceNumber"], 1);
}
