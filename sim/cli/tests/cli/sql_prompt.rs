//! `trial sql` on a simulated cluster and on `trial serve`.

use std::io::Write;
use std::path::Path;
use std::process::Stdio;

use expect_test::expect;

use crate::harness::{Cluster, folder, text, trial_in};

const EXAMPLE: &str = include_str!("../../../../scenarios/sql/top-tags.sql");
const SOURCES: &str = "\
CREATE STREAM orders (who STRING KEY, n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=2);
CREATE TABLE users (who STRING PRIMARY KEY, city STRING) WITH (KAFKA_TOPIC='users', VALUE_FORMAT='JSON', PARTITIONS=2);
";

/// Pipes a script in. Returns the exit code, the results, and the notes, warnings and errors.
fn sql(arguments: &[&str], script: impl AsRef<[u8]>) -> String {
    let mut command = trial_in(Path::new(env!("CARGO_TARGET_TMPDIR")));
    command.arg("sql").args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut process = command.spawn().unwrap();
    process.stdin.take().unwrap().write_all(script.as_ref()).unwrap();
    let output = process.wait_with_output().unwrap();
    let notes = text(&output.stderr);
    let problems = notes
        .split_inclusive('\n')
        .filter(|line| ["error", "warning", "note"].iter().any(|it| line.starts_with(it)));
    format!("exit {}\n{}{}", output.status.code().unwrap(), text(&output.stdout), String::from_iter(problems))
}

#[test]
fn the_example_has_one_answer_simulated_and_served() {
    let answer = r#"exit 0
{"SINCE":"00:00:00","TOP_FIVE":["kafka: 6","rust: 5","sql: 4","cats: 3","jazz: 2"]}
{"SINCE":"00:00:30","TOP_FIVE":["rain: 3","bread: 2","kafka: 1"]}
"#;
    assert_eq!(sql(&["--json"], EXAMPLE), answer);
    let cluster = Cluster::serve(&folder("sql-example"), &[]);
    assert_eq!(sql(&["--json", "--bootstrap", &cluster.bootstrap], EXAMPLE), answer);
    cluster.assert_empty("");
}

#[test]
fn a_session_leaves_its_output_and_nothing_internal() {
    let cluster = Cluster::serve(&folder("sql-cleanup"), &[]);
    let flags = ["--format", "csv", "--idle", "0s", "--bootstrap", &cluster.bootstrap];
    let script = "DROP TABLE users; CREATE TABLE sizes AS SELECT n, COUNT(*) AS c FROM orders GROUP BY n;
        INSERT INTO orders VALUES ('a', 7); INSERT INTO orders VALUES ('b', 7);";
    assert_eq!(sql(&flags, [SOURCES, script].concat()), "exit 0\n");
    assert_eq!(cluster.topics(""), ["SIZES", "orders", "users"]);
    assert!(cluster.admin("").groups().unwrap().is_empty());
    let script = "CREATE TABLE t (n INT PRIMARY KEY, c INT) WITH (KAFKA_TOPIC='SIZES', VALUE_FORMAT='JSON');
        SELECT * FROM t EMIT CHANGES; SELECT * FROM t";
    assert_eq!(sql(&flags, script), "exit 0\nN,C\n7,1\n7,2\nN,C\n7,2\n");
}

#[test]
fn the_top_rows_come_from_all_partitions() {
    let script = "CREATE TABLE totals AS SELECT who, SUM(n) AS total FROM orders GROUP BY who;
        INSERT INTO orders VALUES ('a', 2); INSERT INTO orders VALUES ('d', 3); INSERT INTO orders VALUES ('b', 1);
        INSERT INTO orders VALUES ('a', 2);
        SELECT who FROM totals ORDER BY total DESC LIMIT 2; SELECT n FROM orders ORDER BY n DESC LIMIT 1";
    assert_eq!(sql(&["--format", "csv"], [SOURCES, script].concat()), "exit 0\nWHO\na\nd\nN\n3\n");
}

#[test]
fn queries_read_the_clock_and_warn_of_what_they_cannot_do() {
    let script = "SET 'ksql.timestamp.throw.on.invalid' = 'true'; INSERT INTO orders VALUES ('a', 0); WAIT 2s;
        CREATE STREAM ages AS SELECT who, UNIX_TIMESTAMP() - ROWTIME AS age, 1 / n AS share FROM orders;
        SELECT age >= 2000 AS was_old, UNIX_TIMESTAMP() - ROWTIME >= age AS is_older, CAST(who AS INT) AS id FROM ages;
        SET 'ksql.no.such.thing' = '1'";
    expect![[r#"
        exit 2
        WAS_OLD,IS_OLDER,ID
        true,true,
        warning: ksql.timestamp.throw.on.invalid has no effect in Trial
        warning: query CSAS_AGES_0 cannot compute 1 / 0: division by zero; such results are null, or their rows are missing
        warning: the SELECT cannot compute CAST('a' AS INTEGER): the value does not fit the type; such results are null, or their rows are missing
        error: line 6: config ksql.no.such.thing: queries have no such config; remove it
    "#]].assert_eq(&sql(&["--format", "csv"], [SOURCES, script].concat()));
}

#[test]
#[cfg(target_os = "linux")]
fn a_full_disk_is_an_error() {
    let mut command = trial_in(Path::new(env!("CARGO_TARGET_TMPDIR")));
    let full = std::fs::File::create("/dev/full").unwrap();
    let output = command.args(["sql", "-e", "SHOW STREAMS"]).stdout(full).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(text(&output.stderr).contains("No space left on device"));
}

#[test]
fn programs_get_every_column_and_character() {
    let script = |select| format!("{SOURCES} INSERT INTO orders VALUES ('a' + CHR(13), 1); {select}");
    assert_eq!(sql(&["--format", "csv"], script("SELECT who FROM orders")), "exit 0\nWHO\n\"a\r\"\n");
    assert_eq!(
        sql(&["--json"], script("SELECT n, n + 1 AS n, 3 AS n_2 FROM orders")),
        "exit 0\n{\"N\":1,\"N_3\":2,\"N_2\":3}\n"
    );
}

#[test]
fn a_select_does_not_wait_forever_for_a_commit() {
    let script =
        "SET 'commit.interval.ms' = '9223372036854775807'; CREATE STREAM copy AS SELECT * FROM orders;
        INSERT INTO orders VALUES ('a', 1); SELECT * FROM copy";
    let printed = sql(&["--json"], [SOURCES, script].concat());
    assert!(printed.starts_with("exit 2") && printed.contains("lower its commit.interval.ms"), "{printed}");
}

#[test]
fn queries_see_rows_in_the_order_typed() {
    let script =
        "CREATE STREAM placed AS SELECT o.who, n, city FROM orders o LEFT JOIN users u ON o.who = u.who;
        INSERT INTO orders VALUES ('a', 1); INSERT INTO users VALUES ('a', 'Oslo');
        INSERT INTO orders VALUES ('a', 2); INSERT INTO users VALUES ('a', 'Rome');
        WAIT 2 SECONDS; INSERT INTO orders VALUES ('a', 3);
        SELECT * FROM placed;
        SELECT n, city FROM orders o JOIN users u ON o.who = u.who EMIT CHANGES LIMIT 1;
        SELECT * FROM users WHERE city = 'Oslo' EMIT CHANGES;
        TERMINATE ALL;\nexit\nnonsense;";
    expect![[r#"
        exit 0
        Created STREAM ORDERS on the topic orders
        Created TABLE USERS on the topic users
        Started query CSAS_PLACED_0, which writes to PLACED
         O_WHO | N | CITY
        -------+---+------
         a     | 1 | null
         a     | 2 | Oslo
         a     | 3 | Rome
        (3 rows)

         N | CITY
        ---+------
         2 | Oslo
        (1 row)

         WHO              | CITY
        ------------------+-------------
         a                | Oslo
         <TOMBSTONE of a> | <TOMBSTONE>
        (2 rows)

        Terminated query CSAS_PLACED_0
    "#]]
    .assert_eq(&sql(&[], [SOURCES, script].concat()));
}

#[test]
fn text_survives_encodings_and_stays_text() {
    let script = "INSERT INTO users (ROWTIME, who, city) VALUES (1735689600000, '=1', 'Köln; \"a\"');\r\nPRINT users FROM BEGINNING";
    let script = ["\u{feff}", SOURCES, script].concat();
    let printed = sql(&["--format", "CSV"], &script);
    assert_eq!(
        sql(&["--format", "csv"], Vec::from_iter(script.encode_utf16().flat_map(u16::to_le_bytes))),
        printed
    );
    expect![[r#"
        exit 0
        ROWTIME,PARTITION,OFFSET,KEY,VALUE
        2025-01-01T00:00:00.000,1,0,'=1,"{""CITY"":""Köln; \""a\""""}"
    "#]]
    .assert_eq(&printed);
}

#[test]
fn each_mistake_gets_one_message() {
    let garbled = "CREATE STREAM raw (v STRING) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='KAFKA');
        INSERT INTO raw VALUES ('oops'); INSERT INTO raw VALUES ('oops'); INSERT INTO orders VALUES ('a', 1);";
    let scripts = [
        "SELECT cty FROM users;",
        "CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='odrers', VALUE_FORMAT='JSON');",
        "CREATE TABLE few (who STRING PRIMARY KEY, m INT) WITH (KAFKA_TOPIC='few', VALUE_FORMAT='JSON', PARTITIONS=1);
         SELECT * FROM orders o JOIN few f ON o.who = f.who EMIT CHANGES;",
        &format!("{garbled} SELECT n FROM orders;"),
        &format!("{garbled} SET 'ksql.fail.on.deserialization.error'='true'; SELECT n FROM orders;"),
        &format!("{garbled} CREATE STREAM copy WITH (KAFKA_TOPIC='orders') AS SELECT * FROM raw WHERE false;"),
        "SET 'comit.interval.ms'='5';",
    ];
    expect![[r#"
        exit 2
        error: line 3, column 8: unknown column `CTY`; did you mean `CITY`?
        exit 2
        error: line 3, column 43: the topic `odrers` does not exist; did you mean `orders`? If not, add PARTITIONS=1 to WITH (...) to create it
        exit 2
        error: line 4, column 38: the two sides of a join need the same number of partitions, but the topic `orders` has 2 and `few` has 1; join a copy instead: CREATE TABLE FEW_2 WITH (PARTITIONS=2) AS SELECT * FROM FEW;
        exit 0
        {"N":1}
        warning: cannot read the record at offset 0 of `orders`, partition 1: invalid JSON at byte 0 of "oops"; the query skips such records
        exit 1
        error: line 4: query SELECT has failed: cannot read the record at offset 0 of `orders`, partition 1: invalid JSON at byte 0 of "oops"
        exit 0
        warning: the topic `orders` has been written before; the query adds its output to that
        exit 2
        error: line 3: config comit.interval.ms: queries have no such config; did you mean commit.interval.ms?
    "#]].assert_eq(&scripts.map(|script| sql(&["--json"], [SOURCES, script].concat())).concat());
}
