//! Statements in, text out, on a simulated cluster.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::{AfterScript, OutputFormat, PromptError, PromptOptions, SqlSession, Terminal, is_complete};
use expect_test::expect;
use trial_node::Span;
use trial_runner::ReadScenario;
use trial_scenarios::{BARE, Scenario};

const NOTES: &str = "CREATE STREAM notes (who STRING KEY, text STRING) WITH (KAFKA_TOPIC='notes', VALUE_FORMAT='JSON', PARTITIONS=3);";

/// Collects results, and notes with `! ` before them.
#[derive(Clone, Default)]
struct Screen(Rc<RefCell<String>>);

impl Terminal for Screen {
    fn print(&mut self, line: &str) {
        *self.0.borrow_mut() += &format!("{line}\n");
    }

    fn note(&mut self, line: &str) {
        self.print(&format!("! {line}"));
    }
}

struct Prompt {
    session: SqlSession,
    screen: Screen,
    interrupt: Arc<AtomicBool>,
}

impl Prompt {
    fn new(format: OutputFormat) -> Prompt {
        trial_parts::install();
        let screen = Screen::default();
        let options = PromptOptions {
            terminal: Box::new(screen.clone()),
            format,
            read_script: |file| match file {
                "loop.sql" => Ok("RUN SCRIPT 'loop.sql';".to_owned()),
                "exit.sql" => Ok("DEFINE a='1'; EXIT; DEFINE b='2';".to_owned()),
                _ => Err("no such file".to_owned()),
            },
            interrupt: Default::default(),
            is_attended: false,
            idle: None,
            duration: None,
            seed: 1,
        };
        let interrupt = options.interrupt.clone();

        let scenario = Scenario::to_serve("serve.toml", BARE).unwrap();
        Prompt { session: super::simulate(scenario, None, options).unwrap(), screen, interrupt }
    }

    /// Runs statements that must succeed, and forgets what they print.
    #[track_caller]
    fn given(&mut self, script: &str) {
        self.session.run(script, 0).unwrap();
        self.screen.0.take();
    }

    /// Returns what a script prints, followed by its error.
    fn enter(&mut self, script: &str) -> String {
        let error = self.session.run(script, 0).err().map(|error| format!("error: {error}\n"));
        self.screen.0.take() + &error.unwrap_or_default()
    }
}

#[test]
fn a_select_sees_every_earlier_insert() {
    let script = "CREATE TABLE tally AS SELECT who, COUNT(*) AS n FROM notes GROUP BY who;
        INSERT INTO notes VALUES ('ida', 'a'); INSERT INTO notes VALUES ('jo', 'b'); INSERT INTO notes VALUES ('ida', 'c');
        SELECT * FROM tally; SELECT text FROM notes EMIT CHANGES LIMIT 2;";
    expect![[r#"
        Created STREAM NOTES on the topic notes
        Started query CTAS_TALLY_0, which writes to TALLY
         WHO | N
        -----+---
         ida | 2
         jo  | 1
        (2 rows)

         TEXT
        ------
         a
         b
        (2 rows)

    "#]]
    .assert_eq(&Prompt::new(OutputFormat::Table).enter(&[NOTES, script].concat()));
}

#[test]
fn programs_get_rows_apart_from_prose() {
    let script = "INSERT INTO notes VALUES ('=ida', 'a,b'); INSERT INTO notes (who) VALUES ('jo'); SELECT * FROM notes;";
    let printed = |format| Prompt::new(format).enter(&[NOTES, script].concat());

    expect![[r#"
        ! Created STREAM NOTES on the topic notes
        WHO,TEXT
        '=ida,"a,b"
        jo,
    "#]]
    .assert_eq(&printed(OutputFormat::Csv));
    expect![[r#"
        ! Created STREAM NOTES on the topic notes
        {"WHO":"=ida","TEXT":"a,b"}
        {"WHO":"jo","TEXT":null}
    "#]]
    .assert_eq(&printed(OutputFormat::Json));
}

#[test]
fn drop_deletes_what_a_query_created() {
    let mut prompt = Prompt::new(OutputFormat::Csv);
    prompt.given(NOTES);
    prompt.given("CREATE TABLE tally AS SELECT who, COUNT(*) AS n FROM notes GROUP BY who;");
    assert!(prompt.enter("SHOW ALL TOPICS;").contains("-changelog"));

    expect![[r#"
        ! Terminated query CTAS_TALLY_0
        ! Dropped TALLY and deleted the topic TALLY
        Kafka Topic,Partitions
        __consumer_offsets,50
        notes,3
        Query ID,Sink Name,Sink Kafka Topic,Query String
    "#]]
    .assert_eq(&prompt.enter("DROP TABLE tally DELETE TOPIC; SHOW ALL TOPICS; SHOW QUERIES;"));
}

#[test]
fn a_refused_statement_leaves_no_trace() {
    let mut prompt = Prompt::new(OutputFormat::Csv);
    let refused = prompt.enter(&NOTES.replace("PARTITIONS=3", "PARTITIONS=3, REPLICAS=9"));
    assert!(refused.starts_with("error: line 1: cannot create the topic `notes`"), "{refused}");

    assert_eq!(prompt.enter(NOTES), "! Created STREAM NOTES on the topic notes\n");
}

#[test]
fn directives_steer_the_session() {
    let mut prompt = Prompt::new(OutputFormat::Table);
    let start = prompt.session.simulated_time().unwrap();
    prompt.given("WAIT 250ms;");
    assert_eq!(prompt.session.simulated_time().unwrap().since(start), Span::from_millis(250));

    assert_eq!(prompt.session.run("RUN SCRIPT 'exit.sql'; DEFINE c='3';", 0).unwrap(), AfterScript::Exit);
    assert_eq!(prompt.screen.0.take(), "Defined A\n");
    assert!(prompt.enter("RUN SCRIPT 'loop.sql';").ends_with("scripts nest at most 8 deep\n"));

    prompt.interrupt.store(true, Ordering::Relaxed);
    assert!(matches!(prompt.session.run("WAIT 1h;", 0), Err(PromptError::Interrupted)));
    assert!(is_complete("exit") && !is_complete("SELECT ';'"));
}

#[test]
fn a_wrong_topic_setting_is_refused_at_once() {
    let mut prompt = Prompt::new(OutputFormat::Csv);
    let statements = [
        "SET 'topic.retenton.ms' = '5';",
        "SET 'ksql.streams.topic.x' = '5';",
        "SET 'topic.retention.ms' = 'soon';",
        "UNSET 'topic.retenton.ms';",
        "SET 'topic.min.insync.replicas' = '2'; SHOW PROPERTIES; UNSET 'topic.min.insync.replicas';",
    ];
    expect![[r#"
        error: line 1: config topic.retenton.ms: topics have no such config; did you mean topic.retention.ms?
        error: line 1: config topic.x: topics have no such config; remove it
        error: line 1: config topic.retention.ms: invalid value "soon": must be a 64-bit number of at least -1
        error: line 1: config topic.retenton.ms: topics have no such config; did you mean topic.retention.ms?
        ! Set topic.min.insync.replicas to 2
        Property,Value
        topic.min.insync.replicas,2
        ! Unset topic.min.insync.replicas
    "#]]
    .assert_eq(&statements.map(|statement| prompt.enter(statement)).concat());
}

#[test]
fn a_ranking_of_final_results_has_no_row_until_every_partition_closes_the_window() {
    let mut prompt = Prompt::new(OutputFormat::Csv);
    prompt.given(
        "CREATE STREAM uses (tag STRING) WITH (KAFKA_TOPIC='uses', VALUE_FORMAT='JSON', PARTITIONS=3);
        CREATE TABLE counts AS SELECT tag, COUNT(*) AS n FROM uses
          WINDOW TUMBLING (SIZE 30 SECONDS, GRACE PERIOD 5 SECONDS) GROUP BY tag EMIT FINAL;
        CREATE STREAM closed (tag STRING KEY, n BIGINT)
          WITH (KAFKA_TOPIC='COUNTS', VALUE_FORMAT='JSON', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='30 SECONDS');
        CREATE TABLE top AS SELECT WINDOWSTART AS since, TOPK(n, tag, 5) AS tags FROM closed GROUP BY WINDOWSTART;",
    );
    let mut top_after = |uses: &[(u32, &str)]| {
        for (time, tag) in uses {
            prompt.given(&format!("INSERT INTO uses (ROWTIME, tag) VALUES ({time}, '{tag}');"));
        }
        prompt.enter("SELECT tags FROM top;")
    };

    // `oak` is in one partition, `elm` and `fir` in another. The window closes at 35 s.
    let first_window = ["oak", "elm", "fir", "oak", "elm", "oak"].map(|tag| (1_000, tag));
    assert_eq!(top_after(&first_window), "TAGS\n");
    expect![[r#"
        ! warning: left out 1 row that would be incomplete: COUNTS has EMIT FINAL, and the window is still open in a partition that no later record has reached; for current rows, remove EMIT FINAL and aggregate the table itself, as in SELECT WINDOWSTART AS since, TOPK(..., 5) FROM COUNTS GROUP BY WINDOWSTART
        TAGS
    "#]].assert_eq(&top_after(&[(60_000, "fir"), (34_999, "oak")]));
    expect![[r#"
        TAGS
        "[{""sort_col"":3,""col0"":""oak""},{""sort_col"":2,""col0"":""elm""},{""sort_col"":1,""col0"":""fir""}]"
    "#]].assert_eq(&top_after(&[(35_000, "oak")]));
}

#[test]
fn the_hints_lead_to_the_right_ranking_on_three_partitions() {
    let mut prompt = Prompt::new(OutputFormat::Csv);
    prompt.given(NOTES);
    prompt.given(
        "CREATE TABLE tally AS SELECT who, COUNT(*) AS n FROM notes WINDOW TUMBLING (SIZE 30 SECONDS) GROUP BY who;",
    );
    for who in ["ida", "ida", "ida", "jo"] {
        prompt.given(&format!("INSERT INTO notes (ROWTIME, who, text) VALUES (1000, '{who}', 'a');"));
    }
    let ranking = "SELECT WINDOWSTART AS since, TOPK(..., 5) FROM TALLY GROUP BY WINDOWSTART";

    for (attempt, hint) in [
        ("SELECT * FROM tally ORDER BY n DESC LIMIT 3", "TOPK over a table"),
        ("SELECT TOPK(n, who, 3) FROM tally", "WINDOWSTART AS since and GROUP BY WINDOWSTART"),
        ("SELECT who, n FROM tally", ranking),
    ] {
        let answer = prompt.enter(&format!("CREATE TABLE best AS {attempt};"));
        assert!(answer.starts_with("error") && answer.contains(hint), "{answer}");
    }

    // Whoever ranks the updates all the same gets the hint again with the rows.
    prompt.given(
        "CREATE STREAM log (who STRING KEY, n BIGINT)
          WITH (KAFKA_TOPIC='TALLY', VALUE_FORMAT='JSON', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='30 SECONDS');
        CREATE TABLE updates AS SELECT WINDOWSTART AS since, TOPK(n, who, 3) FROM log GROUP BY WINDOWSTART;",
    );
    assert!(prompt.enter("SELECT * FROM updates;").contains(ranking));

    prompt.given(&format!("CREATE TABLE best AS {};", ranking.replace("...", "n, who")));
    expect![[r#"
        SINCE,KSQL_COL_0
        0,"[{""sort_col"":3,""col0"":""ida""},{""sort_col"":1,""col0"":""jo""}]"
        WHO,N
        ida,3
        jo,1
    "#]]
    .assert_eq(&prompt.enter("SELECT * FROM best; SELECT who, n FROM tally ORDER BY n DESC LIMIT 5;"));
}

#[test]
fn a_registry_starts_when_a_statement_needs_it() {
    let mut prompt = Prompt::new(OutputFormat::Csv);
    prompt.given(&format!("{NOTES} INSERT INTO notes VALUES ('ida', 'a'); PRINT notes FROM BEGINNING;"));
    assert!(!prompt.enter("SHOW TOPICS;").contains("_schemas"));

    prompt.given(
        "CREATE STREAM sales (who STRING KEY, n INT) WITH (KAFKA_TOPIC='sales', FORMAT='AVRO', PARTITIONS=3);
        CREATE TABLE sums WITH (VALUE_FORMAT='PROTOBUF') AS SELECT who, SUM(n) AS n FROM sales GROUP BY who;
        CREATE STREAM raw (bytes BYTES) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='KAFKA');
        INSERT INTO sales VALUES ('ida', 1); INSERT INTO sales VALUES ('jo', 2);
        INSERT INTO raw VALUES (TO_BYTES('000000006302', 'hex'));
        CREATE STREAM wider (who STRING KEY, colour STRING, n INT) WITH (KAFKA_TOPIC='sales', FORMAT='AVRO');
        INSERT INTO wider VALUES ('ida', 'red', 4); INSERT INTO wider VALUES ('kim', 'red', 8);
        CREATE TABLE inferred WITH (KAFKA_TOPIC='SUMS', KEY_FORMAT='AVRO', VALUE_FORMAT='PROTOBUF');",
    );
    expect![[r#"
        WHO,N
        ida,5
        jo,2
        kim,8
        ROWKEY,N
        ida,5
        jo,2
        kim,8
    "#]]
    .assert_eq(
        &prompt.enter("SELECT * FROM sums WHERE who IN ('ida', 'jo', 'kim'); SELECT * FROM inferred;"),
    );

    let printed = prompt.enter("PRINT sales FROM BEGINNING;");
    assert!(printed.contains(r#"kim,"{""COLOUR"":""red"",""N"":8}""#), "{printed}");
    assert!(printed.contains("the registry has no schema with the id 99"), "{printed}");

    let refusal =
        prompt.enter("CREATE STREAM clash WITH (KAFKA_TOPIC='sales') AS SELECT who, 'text' AS n FROM wider;");
    assert!(
        refusal.contains("cannot register a schema for `sales-value`") && refusal.contains("BACKWARD"),
        "{refusal}"
    );

    // A deleted subject takes any schema.
    prompt.given("DROP TABLE inferred; DROP TABLE sums DELETE TOPIC; CREATE STREAM sums AS SELECT who, 'text' AS n FROM sales;");
}
