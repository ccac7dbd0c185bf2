//! Failures of functions, and queries that get a caveat.

use trial_sql_compiler::{Caveat, PushQuery, Statement};
use trial_streams_operators::{Context, Record, TopologyDriver, Value, Window};

use crate::session::Session;

fn driver_of(sql: &str) -> TopologyDriver {
    let Some(Statement::Push(query)) = Session::shop().catalog.execute_script(sql).unwrap().pop() else {
        panic!("{sql} reads no topic")
    };
    TopologyDriver::new(&query.plan)
}

/// Returns the failure that a `SELECT` list logs for one order.
fn failure(list: &str) -> Option<String> {
    let mut driver = driver_of(&format!("SELECT {list} FROM orders"));
    driver.pipe("orders", None, Some(br#"{"customer":"a(","amount":0}"#), 0).unwrap();
    driver.tasks()[0].first_failure().map(str::to_owned)
}

#[test]
fn a_failure_is_logged_with_its_arguments_and_reason() {
    let cases = [
        ("1 / amount", "1 / 0: division by zero"),
        ("1.0 / 3.0", "1.0 / 3.0: DECIMAL(8, 6) cannot hold the exact result"),
        ("CAST(customer AS INT)", "CAST('a(' AS INTEGER): the value does not fit"),
        ("CAST(100 AS DECIMAL(3, 1))", "CAST(100 AS DECIMAL(3, 1))"),
        ("FORMAT_TIMESTAMP('2024', 'HH', customer)", "unknown time zone `a(`"),
        ("PARSE_TIMESTAMP(customer, 'yyyy')", "PARSE_TIMESTAMP('a(', 'yyyy'): the text is no valid time"),
        ("REGEXP_EXTRACT(customer, 'a')", "a `(` has no `)`"),
        ("REGEXP_REPLACE(customer, 'a', '$1')", "names no group"),
        ("URL_EXTRACT_HOST('http://a/[')", "it is not a valid URL"),
        ("EXTRACTJSONFIELD(customer, '$.a')", "it is not JSON"),
        ("TO_BYTES(customer, 'hex')", "TO_BYTES('a(', 'hex'): an argument is not valid"),
        ("customer < FROM_DAYS(1)", "'a(' is no valid time"),
        ("LPAD('a', 2000000, 'b')", "longer than one million"),
    ];
    for (list, expected) in cases {
        let logged = failure(list).unwrap_or_default();
        assert!(logged.contains(expected), "{list}: {logged}");
    }
}

#[test]
fn a_record_has_only_the_rows_that_fit_or_that_a_limit_shows() {
    let run = |limit: &str| {
        let sql = format!("SELECT EXPLODE(GENERATE_SERIES(1, 300)), customer FROM orders {limit}");
        let mut driver = driver_of(&sql);
        let order = format!(r#"{{"customer":"{}"}}"#, "a".repeat(1 << 20));
        driver.pipe("orders", None, Some(order.as_bytes()), 0).unwrap();
        (driver.read(PushQuery::TOPIC).len(), driver.tasks()[0].counts().failed)
    };

    assert_eq!(run("LIMIT 1"), (1, 0));
    assert_eq!(run(""), (0, 1));
}

#[test]
fn a_proper_null_is_no_failure() {
    let list =
        "id + 1, UCASE(tags[1]), NULLIF(1, 1), REGEXP_EXTRACT('x', customer), URL_EXTRACT_PORT('http://a'),
        EXTRACTJSONFIELD('{}', '$.a'), JSON_KEYS('[]'), ELT(2, 'a'), ARRAY_MAX(ARRAY_REMOVE(ARRAY[1], 1))";
    assert_eq!(failure(list), None);
}

#[test]
fn a_ranking_that_can_mislead_has_a_caveat() {
    let caveat = |emit: &str, from: &str| {
        let script = format!(
            "CREATE TABLE t AS SELECT id, COUNT(*) AS n FROM orders WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY id {emit};
             CREATE STREAM log (id INT KEY, n BIGINT) WITH (KAFKA_TOPIC='T', VALUE_FORMAT='JSON');
             CREATE STREAM copy AS SELECT * FROM log;
             CREATE TABLE top AS SELECT 1 AS k, TOPK(n, 5) FROM {from} GROUP BY 1"
        );
        match Session::shop().catalog.execute_script(&script).unwrap().pop() {
            Some(Statement::Persistent { query, .. }) => query.caveat,
            _ => panic!("not a persistent query"),
        }
    };

    assert_eq!(caveat("", "t"), None);
    assert_eq!(
        caveat("", "copy"),
        Some(Caveat::RanksUpdates { stream: "COPY".into(), table: "T".into(), is_windowed: true })
    );
    assert_eq!(caveat("EMIT FINAL", "log"), Some(Caveat::OpenWindows { table: "T".into(), partitions: 2 }));
}

#[test]
fn a_window_that_other_partitions_have_dropped_has_a_caveat() {
    let has_caveat = |order: &str| {
        let script = format!(
            "CREATE TABLE t AS SELECT id, COUNT(*) AS n FROM orders WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY id EMIT FINAL;
             SELECT * FROM t ORDER BY {order} LIMIT 1"
        );
        let Some(Statement::Pull(pull)) = Session::shop().catalog.execute_script(&script).unwrap().pop()
        else {
            panic!("not a pull query")
        };

        let entries = [0, 5000].map(|start| Record {
            window: Some(Window { start, end: start + 1000 }),
            value: Value::row([1i64.into()]),
            ..Record::default()
        });
        pull.caveat(&entries, &Context::default()).is_some()
    };

    assert!(has_caveat("WINDOWSTART"));
    assert!(!has_caveat("WINDOWSTART DESC"));
}
