//! Files in, verdicts out.

use std::path::Path;

use expect_test::expect;

use crate::{FailureKind, FileError, Outcome, Plan, TestFile};

const SOURCE: &str = "CREATE STREAM visits (id INT KEY, who STRING, city STRING) WITH (KAFKA_TOPIC='visits', VALUE_FORMAT='JSON');";
const VISITS: &str = "INSERT INTO visits VALUES (1, 'ada', 'Oslo');
    INSERT INTO visits VALUES (2, 'ada', 'Rome');
    INSERT INTO visits VALUES (3, 'ada', 'Bern');";

fn file(text: &str) -> Result<TestFile, FileError> {
    trial_parts::install();
    TestFile::read(Path::new("t.sql"), &|path| match path.to_str() {
        Some("t.sql") => Ok(text.to_owned()),
        Some("source.sql") => Ok(SOURCE.to_owned()),
        Some("visits.sql") => Ok(VISITS.to_owned()),
        Some("loop.sql") => Ok("RUN SCRIPT 'loop.sql';".to_owned()),
        _ => Err("no such file".to_owned()),
    })
}

/// Runs the statements as a test that has the stream `visits`. They start on line 3.
fn run(statements: &str, plan: &Plan) -> Outcome {
    let file = file(&format!("--@test: one\nRUN SCRIPT 'source.sql';\n{statements}")).unwrap();
    crate::run(&file.tests[0], plan)
}

fn text(outcome: &Outcome) -> String {
    let failures = outcome.failures.iter().flat_map(|it| [&it.headline].into_iter().chain(&it.lines));
    failures.chain(&outcome.notes).map(|line| format!("{line}\n")).collect()
}

/// Returns the last line of evidence, or nothing if the test passes.
fn objection(statements: &str) -> String {
    run(statements, &Plan::default())
        .failures
        .first()
        .and_then(|it| it.lines.last())
        .cloned()
        .unwrap_or_default()
}

fn kinds(outcome: &Outcome) -> Vec<FailureKind> {
    outcome.failures.iter().map(|failure| failure.kind).collect()
}

fn partitions(seed: u64) -> Plan {
    Plan { partitions: Some(3), faults: false, seeds: seed..=seed }
}

fn faults() -> Plan {
    Plan { partitions: None, faults: true, seeds: 1..=1 }
}

#[test]
fn directives_are_read_between_statements_only() {
    let text = "\u{feff}--@TEST: a\r\n--@owner: me\n/*\n--@test: hidden\n*/ SET 'a' = '--@test: b';\n--@test: a\n\n  ASSERT x";
    let tests = file(text).unwrap().tests;
    let found = tests.iter().map(|test| (test.name.as_str(), test.steps[0].place.line));
    assert_eq!(Vec::from_iter(found), [("a", 5), ("a (2)", 8)]);
    assert!(file("SHOW TOPICS;").unwrap().tests.is_empty());
}

#[test]
fn mistakes_in_a_file_name_their_line() {
    let texts = [
        "SHOW TOPICS;\n--@test: a",
        "--@test: a\nSHOW TOPICS\n--@test: b\nSHOW TOPICS;",
        "--@test: a\n--@expected.eror: X",
        "--@test a",
        "--@test: a\n--@trial.skip: all",
        "--@test: a\nRUN SCRIPT 'none.sql';",
        "--@test: a\nRUN SCRIPT 'loop.sql';",
        "--@test: a\nEXIT;",
    ];
    expect![[r#"
        t.sql:1: this belongs to no test; put `--@test: NAME` before it. Tests share statements through RUN SCRIPT
        t.sql:2: this statement runs into a directive; end it with `;`, and close its quotes
        t.sql:2: unknown directive `--@expected.eror`; did you mean `--@expected.error`?
        t.sql:1: write `--@test: TEXT`
        t.sql:2: cannot skip `all`; write partitions, faults or assertions
        t.sql:2: cannot run none.sql: no such file
        loop.sql:1: scripts nest at most 8 deep
        t.sql:2: a test cannot end the session; remove this
    "#]].assert_eq(&String::from_iter(texts.map(|text| format!("{}\n", file(text).unwrap_err()))));
}

#[test]
fn a_wrong_row_is_wrong_everywhere() {
    let test = "RUN SCRIPT 'visits.sql';
        ASSERT VALUES visits VALUES (1, 'ada', 'Oslo');
        ASSERT VALUES visits (city, id) VALUES (NULL, 2);";
    let outcome = run(test, &partitions(1));
    assert_eq!((kinds(&outcome), outcome.partitioned_runs), (vec![FailureKind::Wrong], 0));
    expect![[r#"
        wrong even on one partition and without faults
        t.sql:5: the next row of VISITS is not the asserted one
          expected  CITY=null, ID=2
          found     CITY='Rome', ID=2
    "#]]
    .assert_eq(&text(&outcome));
}

#[test]
fn a_column_cannot_be_asserted_twice() {
    let test = "RUN SCRIPT 'visits.sql'; ASSERT VALUES visits (id, id) VALUES (2, 1);";
    assert_eq!(objection(test), "t.sql:3: the column `ID` is listed twice; remove one");
}

#[test]
fn a_query_sees_only_later_rows_and_a_tombstone_is_no_row() {
    let test = "CREATE TABLE t (id INT PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');
        INSERT INTO t VALUES (9, 9);
        CREATE TABLE big AS SELECT * FROM t WHERE n > 1;
        INSERT INTO t (ROWTIME, id, n) VALUES (7, 1, 2); INSERT INTO t VALUES (1, 0); INSERT INTO t VALUES (1, 2); INSERT INTO t VALUES (1, 0);
        ASSERT VALUES big (ROWTIME, id) VALUES (7, 1);
        ASSERT NULL VALUES big KEY (1);
        ASSERT VALUES big (id) VALUES (1);
        ASSERT VALUES big (id) VALUES (1);";
    expect![[r#"
        wrong even on one partition and without faults
        t.sql:10: the next row of BIG is not the asserted one
          expected  ID=1
          found     a tombstone, ID=1
    "#]]
    .assert_eq(&text(&run(test, &Plan::default())));
}

#[test]
fn definitions_and_topics_are_as_declared() {
    let test = "CREATE STREAM wide WITH (PARTITIONS=6, REPLICAS=5) AS SELECT * FROM visits;
        ASSERT STREAM wide (id INT KEY, who STRING, city STRING) WITH (KAFKA_TOPIC='WIDE', VALUE_FORMAT='JSON');
        ASSERT NOT EXISTS TOPIC wide;
        ASSERT TOPIC WIDE WITH (PARTITIONS=6, REPLICAS=5) TIMEOUT 2 SECONDS;
        ASSERT TOPIC visits WITH (PARTITIONS=6);";
    assert_eq!(objection(test), "t.sql:7: the topic `visits` has 1 partition, not 6");
    assert_eq!(
        objection("ASSERT STREAM visits WITH (VALUE_FORMAT='DELIMITED');"),
        "t.sql:3: the value format of VISITS is JSON, not DELIMITED by ','"
    );
}

#[test]
fn a_test_without_an_assertion_is_red() {
    assert_eq!(kinds(&run("", &Plan::default())), [FailureKind::NoAssertion]);
    assert_eq!(kinds(&run("--@trial.skip: assertions", &Plan::default())), []);
}

#[test]
fn an_error_in_other_words_counts_only_at_the_end() {
    let expecting = "--@expected.error: a.KsqlException\n--@expected.message: Source not found\n";
    let at_the_end = run(&format!("{expecting}DROP STREAM nothing;"), &Plan::default());
    assert!(at_the_end.failures.is_empty() && at_the_end.has_other_message);

    let objections = [
        "DROP STREAM nothing; SHOW TOPICS;",
        "--@trial.message: UNKNOWN stream\nDROP STREAM nothing; SHOW TOPICS;",
        "--@trial.message: is in use\nDROP STREAM nothing;",
        "ASSERT VALUES visits (id) VALUES (1);",
        "SHOW TOPICS;",
    ];
    expect![[r#"
        [
            "this may not be the error that the test expects, since statements follow; if it is, put some of its words after `--@trial.message:`",
            "",
            "the test expects an error that says: is in use",
            "the test expects a refused statement, not a wrong row",
            "t.sql:1: the test expects an error, but every statement succeeded",
        ]
    "#]].assert_debug_eq(&objections.map(|statements| objection(&format!("{expecting}{statements}"))));
}

#[test]
fn a_syntax_error_passes_only_if_one_is_expected() {
    let objection_to = |class: &str| objection(&format!("--@expected.error: a.{class}\nDORP STREAM visits;"));
    assert!(objection_to("KsqlException").starts_with("this is a syntax error"));
    assert_eq!(objection_to("ParseFailedException"), "");
}

#[test]
fn a_wrong_row_does_not_pass_for_any_expected_message() {
    let test = "--@expected.message: Cannot drop\nASSERT VALUES visits (id) VALUES (1);";
    assert_eq!(kinds(&run(test, &Plan::default())), [FailureKind::Wrong]);

    let meant = format!("--@expected.error: java.lang.AssertionError\n{test}");
    assert_eq!(kinds(&run(&meant, &Plan::default())), []);
}

#[test]
fn the_order_between_keys_is_no_failure() {
    let test = "CREATE STREAM copy AS SELECT * FROM visits; RUN SCRIPT 'visits.sql'; ASSERT VALUES copy (id) VALUES (1);";
    expect![[r#"
        COPY has 2 rows after the asserted ones
        on 3 partitions, only the order between the keys of COPY differs
    "#]]
    .assert_eq(&text(&run(test, &partitions(2))));
}

#[test]
fn the_latest_value_after_a_repartition_depends_on_the_partitions() {
    let test = "CREATE TABLE places AS SELECT who, LATEST_BY_OFFSET(city) AS city FROM visits GROUP BY who;
        RUN SCRIPT 'visits.sql'; ASSERT VALUES places VALUES ('ada', 'Oslo');";
    let outcome = run(test, &Plan { seeds: 1..=5, ..partitions(1) });
    assert_eq!(kinds(&outcome), [FailureKind::Partitions]);
    expect![[r#"
        depends on the partitions (seed 1, 3 partitions)
        t.sql:4: the table PLACES differs in 1 row
          expected  WHO='ada', CITY='Bern'
          found     WHO='ada', CITY='Rome'
        the same run on one partition has the right rows
        PLACES has 2 rows after the asserted ones
    "#]]
    .assert_eq(&text(&outcome));
    assert_eq!(text(&run(test, &outcome.failures[0].repeat)), text(&outcome));
}

#[test]
fn the_order_within_a_new_key_depends_on_the_partitions() {
    let test = "CREATE STREAM trips AS SELECT who, city FROM visits PARTITION BY who;
        RUN SCRIPT 'visits.sql'; ASSERT VALUES trips VALUES ('ada', 'Oslo');";
    expect![[r#"
        depends on the partitions (seed 2, 3 partitions)
        t.sql:4: TRIPS has the rows of one key in another order
          expected next  WHO='ada', CITY='Oslo'
          found          WHO='ada', CITY='Bern'
        the same run on one partition has the right rows
        TRIPS has 2 rows after the asserted ones
    "#]]
    .assert_eq(&text(&run(test, &partitions(2))));
}

#[test]
fn partitions_are_not_blamed_for_what_a_cache_does() {
    let test = "SET 'statestore.cache.max.bytes' = '1000000';
        CREATE TABLE counts AS SELECT id, COUNT(*) AS n FROM visits GROUP BY id;
        CREATE STREAM changes (id INT KEY, n BIGINT) WITH (KAFKA_TOPIC='COUNTS', VALUE_FORMAT='JSON');
        INSERT INTO visits (id) VALUES (1); INSERT INTO visits (id) VALUES (1); INSERT INTO visits (id) VALUES (1);
        ASSERT VALUES changes VALUES (1, 1);";
    assert_eq!(kinds(&run(test, &partitions(1))), [FailureKind::Timing]);
}

#[test]
fn a_count_depends_on_faults_unless_it_is_exactly_once() {
    let test = "CREATE TABLE counts AS SELECT id, COUNT(*) AS n FROM visits GROUP BY id;
        INSERT INTO visits (id) VALUES (1); ASSERT VALUES counts VALUES (1, 1);";
    let outcome = run(test, &faults());
    assert_eq!(kinds(&outcome), [FailureKind::Faults]);
    expect![[r#"
        depends on faults (seed 1, 1 partition)
        t.sql:4: the table COUNTS differs in 1 row
          expected  ID=1, N=1
          found     ID=1, N=2
        after the insert at t.sql:4, the queries' instance was killed just before its commit
        the same run without faults has the right rows
        the queries run at_least_once; with SET 'processing.guarantee' = 'exactly_once_v2', this seed passes
    "#]]
    .assert_eq(&text(&outcome));

    let cured = run(&format!("SET 'processing.guarantee' = 'exactly_once_v2'; {test}"), &faults());
    assert_eq!((kinds(&cured), cured.faults_struck), (vec![], 1));
    assert_eq!(text(&run(&format!("--@trial.skip: faults\n{test}"), &faults())), "it skips faults\n");
}

#[test]
fn a_repeated_update_harms_a_stream_but_no_table() {
    let test = |query: &str| {
        format!(
            "CREATE {query}; INSERT INTO visits VALUES (1, 'ada', 'Oslo'); ASSERT VALUES b (city) VALUES ('Oslo');"
        )
    };
    let stream = run(&test("STREAM b AS SELECT * FROM visits"), &faults());
    assert_eq!(stream.failures[0].lines[0], "t.sql:3: B has 1 repeated row");
    let table = run(&test("TABLE b AS SELECT id, MAX(city) AS city FROM visits GROUP BY id"), &faults());
    assert_eq!(text(&table), "under faults, the table B has other updates, but the same rows after them\n");
}

#[test]
fn the_formats_of_the_registry_work_in_every_kind_of_run() {
    let test = "SET 'processing.guarantee' = 'exactly_once_v2';
        CREATE STREAM a WITH (FORMAT='AVRO') AS SELECT * FROM visits;
        CREATE STREAM p WITH (VALUE_FORMAT='PROTOBUF') AS SELECT * FROM a;
        CREATE STREAM j WITH (VALUE_FORMAT='JSON_SR') AS SELECT * FROM p;
        INSERT INTO a VALUES (1, 'ada', 'Oslo');
        ASSERT VALUES a VALUES (1, 'ada', 'Oslo'); ASSERT VALUES p VALUES (1, 'ada', 'Oslo'); ASSERT VALUES j VALUES (1, 'ada', 'Oslo');
        ASSERT STREAM p WITH (KEY_FORMAT='AVRO', VALUE_FORMAT='PROTOBUF');
        ASSERT SCHEMA SUBJECT 'P-value'; ASSERT SCHEMA ID 1; ASSERT SCHEMA SUBJECT 'A-key' ID 1;
        ASSERT NOT EXISTS SCHEMA SUBJECT 'P-value' ID 1; ASSERT NOT EXISTS SCHEMA ID 99;";
    let outcome = run(test, &Plan { faults: true, ..partitions(1) });
    assert_eq!((text(&outcome).as_str(), outcome.faults_struck), ("", 1));
    assert_eq!(
        objection("ASSERT SCHEMA SUBJECT 'visits-value';"),
        "t.sql:3: there is no schema under the subject `visits-value`"
    );
}
