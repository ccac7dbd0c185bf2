//! The executor beside a broker. The test plays the caller.

use std::sync::{Arc, Mutex, MutexGuard};
use std::task::Poll;

use trial_client::admin::CallError;
use trial_kit::wait::{Calls, KafkaError};
use trial_node::{Endpoint, Input, Io, Node, Now, OpenError, Span, Time};
use trial_sql_compiler::{Catalog, SchemaRequest, Statement};
use trial_unit_test_rig::{BROKER, Rig};

use crate::*;

const PATIENCE: Span = Span::from_secs(6);
const NOTES: &str = "CREATE STREAM notes (k STRING KEY, n INT) WITH (KAFKA_TOPIC='notes', VALUE_FORMAT='JSON', PARTITIONS=2);";

/// A node whose executor the test can reach. It wakes often, to find the work that the test has left.
#[derive(Clone)]
struct Shared(Arc<Mutex<Executor>>);

impl Node for Shared {
    type Config = Shared;

    fn open(shared: Shared, _: &mut Io<'_>, _: Now) -> Result<Shared, OpenError> {
        Ok(shared)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.0.lock().unwrap().handle(now, input, io);
    }

    fn poll_timeout(&self) -> Option<Time> {
        let executor = self.0.lock().unwrap();
        Some(executor.poll_timeout().unwrap_or(Time::MAX).min(executor.now.mono + Span::from_millis(5)))
    }
}

struct Session {
    rig: Rig,
    shared: Shared,
    catalog: Catalog,
}

impl Session {
    /// Starts with the stream `notes`, and a registry that is down.
    fn new() -> Session {
        let mut rig = Rig::new();
        let registry = vec![Endpoint::new(BROKER, 8081)];
        let executor = Executor::new(ExecutorConfig {
            host: "sql".to_owned(),
            admin_id: "admin".to_owned(),
            writer_id: "writer".to_owned(),
            access: Access { bootstrap: rig.bootstrap(), registry, login: Default::default() },
            behavior: Default::default(),
            patience: PATIENCE,
        });
        let shared = Shared(Arc::new(Mutex::new(executor.unwrap())));
        rig.start::<Shared>("sql", &[], shared.clone());
        rig.advance(Span::from_millis(5));

        let mut session = Session { rig, shared, catalog: Catalog::default() };
        session.run(NOTES).unwrap();
        session
    }

    fn executor(&self) -> MutexGuard<'_, Executor> {
        self.shared.0.lock().unwrap()
    }

    fn wait<T, E: ToString>(
        &mut self,
        mut poll: impl FnMut(&mut Executor, &mut Calls) -> Poll<Result<T, E>>,
    ) -> Result<T, String> {
        let mut calls = Calls::default();
        let mut result = None;
        self.rig.until("the executor", |_| {
            poll(&mut self.shared.0.lock().unwrap(), &mut calls).map(|it| result = Some(it)).is_ready()
        });
        result.unwrap().map_err(|error| error.to_string())
    }

    fn compile(&mut self, sql: &str) -> Statement {
        self.catalog.execute(&trial_sql_compiler::split(sql)[0]).unwrap()
    }

    fn run(&mut self, script: &str) -> Result<(), String> {
        for text in trial_sql_compiler::split(script) {
            let statement = self.compile(text.text());
            if let Statement::CreateSource { create_topic: Some(topic), .. }
            | Statement::Persistent { create_topic: Some(topic), .. } = &statement
            {
                self.wait(|it, calls| it.cluster.create_topic(it.now, calls, topic))?;
            }

            if let Statement::Persistent { query, .. } = statement {
                let config = self.executor().config.clone();
                let settings = config.settings(self.catalog.properties().clone()).unwrap();
                self.executor()
                    .instances
                    .insert(query.id.clone(), config.instance(&query.plan, settings).unwrap());
            } else if let Statement::Insert(insert) = statement {
                let ticket = self.executor().writer.send(self.rig.now(), Caller::Process, insert.clone());
                self.wait(|it, _| it.writer.outcome(ticket, &insert.topic))?;
            }
        }
        Ok(())
    }

    fn writers_of(&self, topics: &[&str]) -> CatchUp {
        let all = Vec::from_iter(self.catalog.queries().map(|query| (query.id.as_str(), &*query.plan)));
        CatchUp::of_writers(&all, topics)
    }

    fn catch_up(&mut self, queries: &mut CatchUp) -> Result<(), String> {
        self.wait(|it, _| queries.poll(it, &[]))
    }

    /// Opens a scan in place of the last. A push query reads only new records.
    fn open(&mut self, sql: &str) -> Scan {
        self.executor().release(Caller::Process);
        let settings = self.executor().config.settings(self.catalog.properties().clone()).unwrap();
        let id = "Q".to_owned();
        let mut scan = match self.compile(sql) {
            Statement::Push(query) => {
                Scan::select(id, &self.executor().cluster, &query, &settings, &|_| LogEnd::Latest).unwrap()
            }
            Statement::Print(print) => Scan::print(id, &self.executor().cluster, &self.catalog, print, false),
            _ => panic!("{sql} is no scan"),
        };
        self.wait(|it, _| scan.open(it, Caller::Process)).unwrap();
        scan
    }

    /// Lists what a scan shows, and then the reason why it shows no more.
    fn read(&mut self, scan: &mut Scan) -> Vec<String> {
        let mut lines = Vec::new();
        let last = self.wait(|it, _| {
            let step = scan.step(it, Caller::Process, &mut |item| lines.push(in_words(item)))?;
            Poll::Ready(match step {
                ScanStep::Advanced | ScanStep::Fetching => return Poll::Pending,
                ScanStep::Stalled(error) => Err(error),
                ScanStep::HeldBack(partition) => Ok(format!("held back in {partition}")),
                other => Ok(format!("{other:?}")),
            })
        });

        lines.extend(scan.final_rows().iter().map(|row| in_words(ScanItem::Row(row))));
        lines.push(last.unwrap_or_else(|error| error));
        lines
    }

    fn select(&mut self, sql: &str) -> Vec<String> {
        let mut scan = self.open(sql);
        self.read(&mut scan)
    }

    /// Writes to the partitions of `notes` in turn, starting with the second.
    fn produce(&mut self, values: &[&str]) {
        self.rig.records("notes", 0);
        for (partition, value) in [1, 0].into_iter().cycle().zip(values) {
            self.rig.produce_record("notes", partition, None, Some(value.as_bytes()));
        }
    }
}

fn in_words(item: ScanItem<'_>) -> String {
    match item {
        ScanItem::Row(values) => Vec::from_iter(values.iter().map(ToString::to_string)).join(" "),
        ScanItem::Printed { value, .. } => value.unwrap(),
        ScanItem::Skipped(_) => "skipped".to_owned(),
        ScanItem::Uncomputable(failure) => failure.to_owned(),
        other => format!("{other:?}"),
    }
}

fn stuck(action: &str) -> String {
    ExecError::Stuck { action: action.to_owned(), patience: PATIENCE }.to_string()
}

#[test]
fn a_failed_call_keeps_its_cause() {
    let mut session = Session::new();
    let refusal = session.run(&NOTES.replace("notes", "wide").replace("=2", "=2, REPLICAS=9")).unwrap_err();
    assert!(refusal.ends_with("(INVALID_REPLICATION_FACTOR)"), "{refusal}");

    let unsupported = KafkaError::Call(CallError::UnsupportedVersion);
    let error = session.executor().cluster.failure("delete `a`".to_owned(), unsupported);
    assert_eq!(error.to_string(), "cannot delete `a`: the broker does not support the API");

    session.rig.pause(BROKER);
    assert_eq!(
        session.wait(|it, calls| it.cluster.list_topics(it.now, calls)),
        Err(stuck("list the topics"))
    );
}

#[test]
fn it_trusts_its_own_change_to_a_topic_only_for_a_while() {
    let mut session = Session::new();
    let names = ["notes", "missing"].map(str::to_owned);
    session.rig.records("notes", 0);
    session.wait(|it, calls| it.cluster.delete_topics(it.now, calls, &names)).unwrap();
    session.rig.create_topic("notes", 3, &[]);

    for expected in [None, Some(3)] {
        session.wait(|it, calls| it.cluster.list_topics(it.now, calls)).unwrap();
        assert_eq!(session.executor().cluster.partition_count("notes"), expected);
        session.rig.advance(Span::from_secs(2));
    }
}

#[test]
fn a_write_that_times_out_may_still_arrive_but_an_abandoned_one_is_not_sent() {
    let mut session = Session::new();
    session.rig.crash(BROKER);
    assert_eq!(
        session.run("INSERT INTO notes VALUES ('a', 1);").unwrap_err(),
        "cannot write to `notes`: the record may still arrive (REQUEST_TIMED_OUT)"
    );

    let mut session = Session::new();
    let Statement::Insert(insert) = session.compile("INSERT INTO notes VALUES ('a', 2);") else { panic!() };
    session.executor().writer.send(session.rig.now(), Caller::Process, insert);
    session.executor().writer.abandon();
    session.run("INSERT INTO notes VALUES ('a', 3);").unwrap();
    assert_eq!(session.select("SELECT n FROM notes;"), ["3", "Ended(Complete)"]);
}

#[test]
fn a_question_to_a_registry_that_is_down_ends_with_the_reason() {
    let mut session = Session::new();
    let request = SchemaRequest::Latest { subject: "notes-value".to_owned() };
    let deadline = session.rig.now().mono + Span::from_secs(1);

    let why = session.wait(|it, _| it.ask_registry(&request, deadline)).unwrap_err();
    assert_eq!(why, "cannot reach the schema registry: broker refused the connection");
    assert_eq!(session.executor().registry.trouble(), None, "the question is still open");
}

#[test]
fn print_merges_partitions_by_time_and_its_limit_counts_the_sample() {
    let mut session = Session::new();
    session.produce(&["1", "2", "3", "4", "5"]);
    assert_eq!(session.select("PRINT notes FROM BEGINNING;"), ["1", "2", "3", "4", "5", "Idle"]);
    assert_eq!(session.select("PRINT notes FROM BEGINNING INTERVAL 2 LIMIT 2;"), ["1", "3", "Ended(Limit)"]);
}

#[test]
fn opening_a_scan_fixes_its_start_and_its_end() {
    let mut session = Session::new();
    session.run("INSERT INTO notes VALUES ('a', 1);").unwrap();
    let mut scan = session.open("SELECT n FROM notes EMIT CHANGES;");

    session.run("INSERT INTO notes VALUES ('a', 2);").unwrap();
    scan.follows = false;
    session.wait(|it, _| scan.open(it, Caller::Process)).unwrap();

    session.run("INSERT INTO notes VALUES ('a', 3);").unwrap();
    assert_eq!(session.read(&mut scan), ["2", "Ended(Complete)"]);
}

#[test]
fn a_select_reports_what_it_cannot_read_or_compute() {
    let mut session = Session::new();
    session.produce(&["oops", r#"{"n": 0}"#, r#"{"n": 0}"#]);
    let sql = "SELECT 1 / n FROM notes;";
    assert_eq!(
        session.select(sql),
        ["skipped", "1 / 0: division by zero", "null", "null", "Ended(Complete)"]
    );

    session.compile("SET 'ksql.fail.on.deserialization.error' = 'true';");
    let why =
        r#"cannot read the record at offset 0 of `notes`, partition 1: invalid JSON at byte 0 of "oops""#;
    assert_eq!(session.select(sql), [format!("query Q has failed: {why}")]);
}

#[test]
fn a_scan_without_its_broker_stalls_and_can_go_on() {
    let mut session = Session::new();
    session.produce(&["1"]);
    let mut scan = session.open("PRINT notes FROM BEGINNING;");
    session.rig.pause(BROKER);
    assert_eq!(session.read(&mut scan), [stuck("read `notes`")]);

    session.rig.resume(BROKER);
    session.rig.advance(Span::from_secs(1));
    assert_eq!(session.read(&mut scan), ["1", "Idle"]);
}

#[test]
fn catching_up_takes_a_row_through_feeders_and_repartition_topics() {
    let mut session = Session::new();
    let script = "SET 'processing.guarantee' = 'exactly_once_v2';
        CREATE STREAM twice AS SELECT k, n * 2 AS n FROM notes;
        CREATE TABLE counts AS SELECT n, COUNT(*) AS c FROM twice GROUP BY n;
        INSERT INTO notes VALUES ('a', 1);";
    session.run(script).unwrap();
    session.catch_up(&mut session.writers_of(&["COUNTS"])).unwrap();

    session.run("INSERT INTO notes VALUES ('d', 1);").unwrap();
    session.catch_up(&mut session.writers_of(&["COUNTS"])).unwrap();
    assert_eq!(session.select("PRINT COUNTS FROM BEGINNING;"), [r#"{"C":1}"#, r#"{"C":2}"#, "Idle"]);
}

#[test]
fn catching_up_reports_a_failed_query_and_goes_on_with_the_next() {
    let mut session = Session::new();
    session.produce(&["oops", r#"{"n": 1}"#]);
    let script = "SET 'ksql.fail.on.deserialization.error' = 'true'; CREATE STREAM a AS SELECT * FROM notes;
        UNSET 'ksql.fail.on.deserialization.error'; CREATE STREAM b AS SELECT * FROM notes;";
    session.run(script).unwrap();

    let mut queries = session.writers_of(&["A", "B"]);
    let error = session.catch_up(&mut queries).unwrap_err();
    assert!(error.starts_with("query CSAS_A_0 has failed: "), "{error}");
    assert_eq!(session.catch_up(&mut queries), Ok(()));
    assert_eq!(session.select("SELECT n FROM b;"), ["1", "Ended(Complete)"]);
}

#[test]
fn a_long_transaction_holds_up_readers_of_the_topic_but_not_of_the_store() {
    let mut session = Session::new();
    let script = "SET 'processing.guarantee' = 'exactly_once_v2';
        SET 'commit.interval.ms' = '50000'; SET 'transaction.timeout.ms' = '60000';
        CREATE STREAM copy WITH (PARTITIONS=1) AS SELECT * FROM notes;";
    session.run(script).unwrap();
    session.catch_up(&mut session.writers_of(&["COPY"])).unwrap();
    session.run("INSERT INTO notes VALUES ('a', 1);").unwrap();

    assert_eq!(session.catch_up(&mut session.writers_of(&["COPY"]).for_store()), Ok(()));
    let rare = ExecError::RareCommits { id: "CSAS_COPY_0".to_owned(), patience: PATIENCE };
    assert_eq!(session.catch_up(&mut session.writers_of(&["COPY"])), Err(rare.to_string()));
    assert_eq!(session.select("SELECT n FROM copy;"), ["held back in COPY-0"]);
}
