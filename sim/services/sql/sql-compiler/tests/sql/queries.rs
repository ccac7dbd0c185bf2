//! Whole queries. Each paragraph of `queries.txt` is a script and the rows that it prints.

use trial_sql_compiler::{Statement, is_complete, split};
use trial_streams_operators::{TopologyDriver, Value};

use crate::session::Session;

pub fn cases() -> impl Iterator<Item = (&'static str, &'static str)> {
    include_str!("queries.txt").trim_end().split("\n\n").map(|case| case.split_once("\n==> ").unwrap())
}

fn last(script: &str) -> Statement {
    Session::shop().catalog.execute_script(script).unwrap().pop().unwrap()
}

#[test]
fn queries_have_their_results() {
    for (script, rows) in cases() {
        assert_eq!(Session::shop().run(script).map(|rows| rows.join(" | ")), Ok(rows.into()), "{script}");
    }
}

#[test]
fn a_count_over_a_table_ignores_repeats_only_with_transactions() {
    let script = "CREATE TABLE t AS SELECT city, COUNT(*) FROM customers GROUP BY city;";
    let Statement::Persistent { query, .. } = last(script) else { panic!("no query") };
    assert!(query.counts_repeats(false) && !query.counts_repeats(true));
}

#[test]
fn a_pull_query_looks_up_only_keys_that_can_match() {
    let keys = |filter: &str| {
        let table = "CREATE TABLE t WITH (KEY_FORMAT='JSON') AS SELECT id, customer, COUNT(*) n FROM orders GROUP BY id, customer";
        let Statement::Pull(pull) = last(&format!("{table}; SELECT * FROM t WHERE {filter}")) else {
            panic!("not a pull query")
        };
        pull.keys.map(|keys| Value::array(keys).to_string())
    };
    assert_eq!(keys("(id = 2 OR 1 = id) AND n > 1 AND customer IN ('a')").unwrap(), "[{1, a}, {2, a}]");
    assert_eq!(keys("id = 1"), None);
    assert_eq!(keys("id = 1 AND customer = 'a' OR n = 1"), None);
}

#[test]
fn a_replacement_keeps_the_id_and_dropping_ends_the_query() {
    let create = |filter| {
        format!("CREATE OR REPLACE TABLE t AS SELECT id, COUNT(*) FROM orders {filter} GROUP BY id;")
    };
    let Statement::Persistent { create_topic: Some(topic), .. } = last(&create("")) else {
        panic!("no topic")
    };
    assert_eq!((&*topic.name, topic.partitions, &*topic.configs[0].1), ("T", 2, "compact"));
    let script = create("") + &create("WHERE id > 1");
    assert!(
        matches!(last(&script), Statement::Persistent { query, replaces: Some(id), create_topic: None } if id == query.id)
    );
    assert!(
        matches!(last(&(script + "DROP TABLE t DELETE TOPIC")), Statement::Drop { terminate, delete_topic: Some(_), .. } if terminate == ["CTAS_T_0"])
    );
}

#[test]
fn the_query_that_outgrows_a_decimal_reports_it() {
    let second_record = |select: &str| {
        let source = "CREATE STREAM s (k STRING KEY, d DECIMAL(4, 2)) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1)";
        let Statement::Persistent { query, .. } = last(&format!("{source}; CREATE {select}")) else {
            panic!("not a persistent query")
        };
        let mut driver = TopologyDriver::new(&query.plan);
        driver.pipe("s", Some(b"a"), Some(br#"{"d":60}"#), 0).unwrap();
        let error = driver.pipe("s", Some(b"a"), Some(br#"{"d":99.6}"#), 0).unwrap_err().to_string();
        assert_eq!(driver.read("T").len(), 1);
        error
    };
    let sum = second_record("TABLE t AS SELECT k, SUM(d) FROM s GROUP BY k");
    assert!(sum.contains("overflow: 159.60 does not fit DECIMAL(4, 2)"), "{sum}");
    let rounded = second_record("STREAM t AS SELECT k, ARRAY[ROUND(d)] FROM s");
    assert!(rounded.contains("overflow: 100 does not fit DECIMAL(2, 0)"), "{rounded}");
}

#[test]
fn scripts_split_outside_quotes_and_comments() {
    let statements = split("\u{feff}-- a;\r\nA ';''' `;`;; /* ; */\r\nB -- ;");
    assert_eq!(
        statements.iter().map(|text| (text.line(), text.text())).collect::<Vec<_>>(),
        [(2, "A ';''' `;`;"), (3, "B")]
    );
    assert_eq!(["", "A; -- b", "A", "A ';", "A; /* b"].map(is_complete), [true, true, false, false, false]);
}
