//! The database as its connectors see it, through crashes and failing statements.

use serde_json::{Value, json};
use trial_unit_test_rig::{Rig, request};

use super::*;
use crate::protocol::{Action, Attach, Order, Origin, PORT, Refusal, Snapshot, Statement};

pub(crate) const HOST: &str = "database";
const SECOND: Span = Span::from_secs(1);

/// A database with `orders`, which has three rows unless a test says otherwise, and the empty table `copy`.
pub(crate) struct Database {
    pub rig: Rig,
    conn: ConnId,
}

impl Database {
    /// `orders` has more keys of its `[[table]]`. Its rates apply for one second, after `quiet`.
    pub fn start(mut orders: Value, quiet: Span) -> Database {
        orders["name"] = json!("orders");
        orders["key"] = json!("id");
        orders["rows"] = orders.get("rows").cloned().unwrap_or(json!(3));
        let tables = serde_json::from_value(json!([orders, { "name": "copy", "key": "id" }])).unwrap();

        let mut rig = Rig::new();
        let start = rig.now().mono + quiet;
        let catalog = Catalog::new(tables, str::to_owned);
        rig.start::<Server>(
            HOST,
            &[PORT],
            ServerConfig { catalog, database: 0, load: start..start + SECOND },
        );
        Database { conn: rig.connect(HOST), rig }
    }

    pub fn server(&self) -> &Server {
        self.rig.node(HOST)
    }

    /// Lists the rows of `copy`, each with its values in the order of their columns' names.
    pub fn copy(&self) -> Vec<&str> {
        self.server().store.targets.tables["copy"].rows.values().map(|row| row.values.as_str()).collect()
    }

    fn after_load(orders: Value) -> Database {
        let mut database = Database::start(orders, SECOND);
        database.rig.advance(SECOND.times(2));
        database
    }

    fn lose_power(&mut self) {
        self.rig.power_off(HOST);
        self.rig.restart(HOST);
        self.conn = self.rig.connect(HOST);
    }

    fn ask(&mut self, query: Query) -> Answer {
        let session = Session { connector: "c".to_owned(), task: 0 };
        self.rig.send(self.conn, request("POST /", json!(Request { session, query, has_timed_out: false })));
        serde_json::from_slice(&self.rig.receive(self.conn).unwrap().body).unwrap()
    }

    fn ids(&mut self, order: Order, after: Cursor) -> Vec<i64> {
        match self.ask(Query::Select { table: 0, order, after: Some(after) }) {
            Answer::Rows { rows, .. } => rows.iter().map(|row| row.id).collect(),
            other => panic!("{other:?}"),
        }
    }

    /// Returns the position, and the size of the snapshot.
    fn attach(&mut self, stored: Option<u64>, snapshot: Snapshot) -> Result<(u64, Option<usize>), Refusal> {
        let slot = Some("s".to_owned());
        match self.ask(Query::Attach(Attach { tables: vec![0], slot, stored, trusts_slot: false, snapshot }))
        {
            Answer::Attached { position, snapshot, .. } => Ok((position, snapshot.map(|rows| rows.len()))),
            other => Err(refusal(other)),
        }
    }

    /// Confirms `after`, and returns the ids of the next two changes with the position to go on from.
    fn follow(&mut self, after: u64) -> Result<(Vec<i64>, u64), Refusal> {
        let confirmed = Some(("s".to_owned(), after));
        match self.ask(Query::Follow { tables: vec![0], after, limit: 2, confirmed }) {
            Answer::Changes { position, changes } => {
                Ok((changes.iter().map(|it| it.row.id).collect(), position))
            }
            other => Err(refusal(other)),
        }
    }

    /// Begins a transaction. Each row has an id and a note.
    fn write(&mut self, table: &str, rows: &[(Action, &str, &str)]) -> &mut Database {
        let statements = rows.iter().map(|&(action, id, note)| Statement {
            action,
            table: table.to_owned(),
            key: vec!["id".to_owned()],
            values: SortedMap::from([("id".to_owned(), id.to_owned()), ("note".to_owned(), note.to_owned())]),
            origin: Origin { topic: "t".to_owned(), partition: 0, offset: 0 },
        });
        self.ask(Query::Write(Batch { statements: statements.collect(), creates_tables: false }));
        self
    }

    fn commit(&mut self) -> Result<(), Refusal> {
        match self.ask(Query::Commit) {
            Answer::Done => Ok(()),
            other => Err(refusal(other)),
        }
    }
}

fn refusal(answer: Answer) -> Refusal {
    let Answer::Refused(refusal) = answer else { panic!("{answer:?}") };
    refusal
}

fn sql_error(why: &str) -> Result<(), Refusal> {
    Err(Refusal::Sql(why.to_owned()))
}

#[test]
fn a_poll_starts_after_its_cursor_and_leaves_out_young_rows() {
    let mut database = Database::after_load(json!({ "inserts": "2/s" }));
    let first = Cursor { timestamp_ms: database.server().store.changes[0].row.timestamp_ms, id: 1 };

    assert_eq!(database.ids(Order::Id, first), [2, 3, 4, 5]);
    assert_eq!(database.ids(Order::Timestamp { delay_ms: 0 }, first), [2, 3, 4, 5]);
    assert_eq!(database.ids(Order::Timestamp { delay_ms: 750 }, first), [2, 3, 4]);
}

#[test]
fn a_power_failure_keeps_what_was_committed_and_nothing_else() {
    let mut database = Database::after_load(json!({ "inserts": "2/s" }));
    database.write("copy", &[(Action::Insert, "1", "kept")]).commit().unwrap();
    database.write("copy", &[(Action::Insert, "2", "open")]);
    let changes = database.server().store.changes.clone();

    database.lose_power();
    assert_eq!(database.commit(), sql_error("another session has ended the transaction"));
    assert_eq!(database.copy(), ["1,kept"]);
    assert_eq!(database.server().store.changes, changes);
}

#[test]
fn a_slot_only_moves_forward_and_outlives_the_process() {
    let mut database = Database::start(json!({ "inserts": "4/s" }), SECOND);
    assert_eq!(database.attach(None, Snapshot::Yes), Ok((3, Some(3))));
    database.rig.advance(SECOND.times(2));
    assert_eq!(database.follow(6), Ok((vec![7], 7)));
    assert_eq!(database.follow(3), Ok((vec![4, 5], 5)));

    database.lose_power();
    assert_eq!(database.attach(Some(4), Snapshot::IfLost), Ok((6, None)));
}

#[test]
fn an_offset_without_its_slot_needs_a_snapshot() {
    let mut database = Database::after_load(json!({}));
    database.attach(None, Snapshot::No).unwrap();
    database.ask(Query::DropSlot("s".to_owned()));

    assert_eq!(database.attach(Some(3), Snapshot::No), Err(Refusal::PositionLost));
    assert_eq!(database.attach(Some(3), Snapshot::IfLost), Ok((3, Some(3))));
}

#[test]
fn a_position_is_lost_once_the_change_after_it_has_expired() {
    let mut database = Database::after_load(json!({ "inserts": "2/s", "log_retention": "750ms" }));
    assert_eq!(database.follow(3), Err(Refusal::PositionLost));
    assert_eq!(database.follow(4), Ok((vec![5], 5)));
    assert_eq!(database.follow(6), Err(Refusal::PositionLost));
}

#[test]
fn each_statement_sees_the_earlier_ones_of_its_batch() {
    let mut database = Database::after_load(json!({}));
    let batch = [
        (Action::Insert, "1", "a"),
        (Action::Delete, "1", ""),
        (Action::Insert, "1", "b"),
        (Action::Upsert, "2", "c"),
        (Action::Update, "2", "d"),
        (Action::Update, "3", "e"),
    ];
    assert_eq!(database.write("public.COPY", &batch).commit(), Ok(()));
    assert_eq!(database.copy(), ["1,b", "2,d"]);
}

#[test]
fn one_failing_statement_fails_its_batch() {
    let mut database = Database::after_load(json!({}));
    let mut second =
        |table, id| database.write(table, &[(Action::Insert, "1", "a"), (Action::Insert, id, "b")]).commit();

    assert_eq!(second("copy", "1"), sql_error("duplicate key: the table copy already has the row id=1"));
    assert_eq!(second("copy", "null"), sql_error("the key column id of the table copy must not be null"));
    assert_eq!(second("orders", "2"), Err(Refusal::Table(taken("orders"))));
    assert_eq!(database.copy(), [""; 0]);
}

#[test]
fn a_connection_that_a_task_has_given_up_cannot_commit() {
    let mut database = Database::after_load(json!({}));
    let old = database.write("copy", &[(Action::Upsert, "1", "old")]).conn;
    let new = database.rig.connect(HOST);
    database.conn = new;
    database.write("copy", &[(Action::Upsert, "1", "new")]);

    database.conn = old;
    assert_eq!(database.commit(), sql_error("another session has ended the transaction"));
    database.conn = new;
    assert_eq!(database.commit(), Ok(()));
    assert_eq!(database.copy(), ["1,new"]);
}
