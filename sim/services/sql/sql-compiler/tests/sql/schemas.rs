//! Formats with a schema, and header columns. The test plays the registry and the producers.

use expect_test::expect;
use trial_schema_formats::{Codec, Frame, Schema, SchemaType};
use trial_sorted::SortedMap;
use trial_sql_compiler::{Catalog, PushQuery, SchemaAnswer, SchemaRequest, Statement, StoredSchema};
use trial_streams_operators::{Header, KnownSchemas, TopologyDriver};

const ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "int"},
    {"name": "note", "type": ["null", "string"], "default": null},
    {"name": "paid", "type": ["boolean", "string"], "default": false},
    {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}, "default": 0},
    {"name": "next", "type": ["null", "Order"], "default": null}]}"#;
const LATER_ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [
    {"name": "extra", "type": "double"}, {"name": "note", "type": "string"}, {"name": "id", "type": "int"}]}"#;
const SHAPES: &str = r#"syntax = "proto3";
    message Dot { int32 x = 1; }
    message Figure { string name = 1; oneof size { double radius = 2; int64 side = 3; } map<int32, string> tags = 4; }"#;

#[derive(Default)]
struct Lab {
    catalog: Catalog,
    /// The id of each is its index plus 1.
    schemas: Vec<Schema>,
    subjects: SortedMap<String, u32>,
}

impl Lab {
    fn with(subject: &str, schema_type: SchemaType, text: &str) -> Lab {
        let mut lab = Lab::default();
        lab.catalog.set_topics([("t".to_owned(), 1)]);
        let schema = StoredSchema(Schema::parse(schema_type, text, &[]).unwrap());
        lab.answer(&SchemaRequest::Register { subject: subject.into(), schema });
        lab
    }

    fn answer(&mut self, request: &SchemaRequest) -> SchemaAnswer {
        let id = match request {
            SchemaRequest::Latest { subject } => self.subjects.get(subject).copied(),
            SchemaRequest::ById { id, .. } => Some(*id),
            SchemaRequest::LookUp { .. } => unreachable!("only ASSERT SCHEMA asks this"),
            SchemaRequest::Delete { subject } => {
                return self
                    .subjects
                    .remove(subject)
                    .map_or(SchemaAnswer::Missing, |_| SchemaAnswer::Deleted);
            }
            SchemaRequest::Register { subject, schema } => {
                self.schemas.push(schema.0.clone());
                self.subjects.insert(subject.clone(), self.schemas.len() as u32);
                return SchemaAnswer::Registered { id: self.schemas.len() as u32 };
            }
        };
        let schema = id.and_then(|id| self.schemas.get(id as usize - 1));
        schema.map_or(SchemaAnswer::Missing, |schema| SchemaAnswer::Found {
            id,
            schema: StoredSchema(schema.clone()),
        })
    }

    /// Returns the last statement, or the first error's message.
    fn run(&mut self, script: &str) -> Result<Statement, String> {
        let mut catalog = std::mem::take(&mut self.catalog);
        let texts = trial_sql_compiler::split(script);
        let all: Result<Vec<_>, _> =
            texts.iter().map(|text| catalog.execute_with(text, |it| self.answer(it))).collect();
        self.catalog = catalog;
        all.map(|mut all| all.pop().unwrap()).map_err(|error| error.message)
    }

    fn columns(&mut self, create: &str) -> String {
        match self.run(create) {
            Ok(Statement::CreateSource { source, .. }) => source.schema.to_string(),
            other => other.unwrap_err(),
        }
    }

    fn record(&self, id: u32, message: Option<&str>, json: &str) -> Vec<u8> {
        let mut bytes = Vec::new();
        let codec = Codec::new(&self.schemas[id as usize - 1], id, message).unwrap();
        codec.encode(&serde_json::from_str(json).unwrap(), &mut bytes).unwrap();
        bytes
    }

    /// Returns the id and the JSON of a record.
    fn decode(&self, bytes: &[u8]) -> String {
        let frame = Frame::read(bytes, None).unwrap();
        format!("{} {}", frame.id, frame.decode(self.known().schema(frame.id).unwrap()).unwrap())
    }

    fn known(&self) -> KnownSchemas {
        let mut known = KnownSchemas::default();
        (1..)
            .zip(&self.schemas)
            .for_each(|(id, schema): (u32, _)| known.insert(id.into(), Ok(schema.clone())));
        known
    }

    /// Returns the row of `SELECT * FROM s` for a value of the topic, or the reason for skipping it.
    fn select(&mut self, value: &[u8], headers: &[Header]) -> String {
        let Ok(Statement::Push(push)) = self.run("SELECT * FROM s EMIT CHANGES") else {
            panic!("a push query")
        };
        let mut driver = TopologyDriver::new(&push.plan);
        driver.set_schemas(&self.known());
        if let Err(error) = driver.pipe_with_headers("t", None, Some(value), 0, headers) {
            return error.to_string();
        }

        let row = trial_streams_operators::Codec::INTERNAL
            .decode(driver.read(PushQuery::TOPIC)[0].value.as_deref())
            .unwrap();
        Vec::from_iter(row.items().iter().zip(&push.columns).map(|(value, it)| value.to_text(&it.ty)))
            .join(" | ")
    }

    fn insert(&mut self, sql: &str) -> String {
        match self.run(sql) {
            Ok(Statement::Insert(insert)) => self.decode(&insert.value.unwrap()),
            other => other.unwrap_err(),
        }
    }
}

fn header(name: &str, value: &[u8]) -> Header {
    Header { name: name.into(), value: Some(value.into()) }
}

#[test]
fn columns_come_from_the_registry_and_any_later_schema_fills_them() {
    let mut lab = Lab::with("t-value", SchemaType::Avro, ORDER);
    let columns = lab.columns("CREATE STREAM s WITH (KAFKA_TOPIC='t', VALUE_FORMAT='AVRO')");
    lab.schemas.push(Schema::parse(SchemaType::Avro, LATER_ORDER, &[]).unwrap());
    lab.schemas.push(Schema::parse(SchemaType::Protobuf, SHAPES, &[]).unwrap());

    let first = lab.record(1, None, r#"{"id": 1, "paid": "later", "at": 1500}"#);
    let later = lab.record(2, None, r#"{"extra": 0.5, "note": "new", "id": 2}"#);
    let unknown = [&[0, 0, 0, 0, 9], &first[5..]].concat();
    let other = lab.record(3, None, "{}");
    let rows =
        [&first, &later, &unknown, &later[..later.len() - 2], &other, b"{}"].map(|it| lab.select(it, &[]));
    expect![[r#"
        ID INTEGER, NOTE STRING, PAID STRUCT<BOOLEAN BOOLEAN, STRING STRING>, AT BIGINT
        1 | null | {BOOLEAN=null, STRING=later} | 1500
        2 | new | null | null
        cannot read the record at offset 0 of `t`, partition 0: the registry has no schema with the id 9
        cannot read the record at offset 0 of `t`, partition 0: `note`: the record is cut short
        cannot read the record at offset 0 of `t`, partition 0: the schema with the id 3 is for PROTOBUF, not AVRO
        cannot read the record at offset 0 of `t`, partition 0: the record does not start with the byte 0 and a schema id, so no registry's serializer wrote it
    "#]].assert_eq(&format!("{columns}\n{}\n", rows.join("\n")));
    assert_eq!(lab.subjects.len(), 1);
}

#[test]
fn a_message_is_chosen_by_name_and_its_oneof_is_a_struct() {
    let mut lab = Lab::with("t-value", SchemaType::Protobuf, SHAPES);
    let create = |more: &str| format!("CREATE STREAM s WITH (KAFKA_TOPIC='t', {more})");
    let lines = [
        lab.columns(&create("VALUE_FORMAT='AVRO'")),
        lab.columns(&create("VALUE_FORMAT='PROTOBUF'")),
        lab.columns(&create("VALUE_FORMAT='PROTOBUF', VALUE_SCHEMA_FULL_NAME='Figure'")),
        lab.select(&lab.record(1, Some("Figure"), r#"{"side": 3, "tags": {"7": "x"}}"#), &[]),
        lab.insert("INSERT INTO s VALUES (STRUCT(radius := 1.5), 'disc', MAP('8' := 'y'))"),
    ];
    expect![[r#"
        the latest schema of `t-value` is not for AVRO; write VALUE_FORMAT='PROTOBUF'
        the latest schema of `t-value` has several messages; add VALUE_SCHEMA_FULL_NAME='...' with one of Dot, Figure
        SIZE_0 STRUCT<RADIUS DOUBLE, SIDE BIGINT>, NAME STRING, TAGS MAP<STRING, STRING>
        {RADIUS=null, SIDE=3} |  | {7=x}
        1 {"name":"disc","tags":{"8":"y"},"radius":1.5,"side":null}
    "#]].assert_eq(&(lines.join("\n") + "\n"));
}

#[test]
fn an_insert_uses_the_subjects_schema_if_its_columns_fit() {
    let mut lab = Lab::with("t-value", SchemaType::Avro, ORDER);
    lab.run(
        "CREATE STREAM s (id INT, note STRING) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='AVRO');
        CREATE STREAM wider (id INT, colour STRING) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='AVRO');",
    )
    .unwrap();
    let lines = ["s VALUES (1, 'a')", "s (note) VALUES ('no id')", "wider VALUES (2, 'red')"];
    expect![[r#"
        1 {"id":1,"note":"a","paid":false,"at":"1970-01-01T00:00:00Z","next":null}
        the row does not fit the schema of `t-value`: `id`: the field is missing, and has no default
        2 {"ID":2,"COLOUR":"red"}
    "#]]
    .assert_eq(&(lines.map(|it| lab.insert(&format!("INSERT INTO {it}"))).join("\n") + "\n"));
}

#[test]
fn every_type_survives_every_format() {
    let columns =
        "b BOOLEAN, n BIGINT, x DOUBLE, d DECIMAL(30, 2), y BYTES, t TIMESTAMP, day DATE, clock TIME,
        a ARRAY<STRUCT<i INT>>, m MAP<STRING, STRING>";
    let values = "true, -9007199254740993, 0.5, -12345678901234567890123.45, TO_BYTES('hi', 'utf8'),
        '1969-12-31T23:59:59.999', '2024-02-29', '10:11:12', ARRAY[STRUCT(i := 1)], MAP('k' := 'v')";
    let rows = ["JSON", "AVRO", "PROTOBUF", "PROTOBUF_NOSR", "JSON_SR"].map(|format| {
        let mut lab = Lab::with("other-value", SchemaType::Avro, ORDER);
        let script = format!("CREATE STREAM s ({columns}) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='{format}'); INSERT INTO s VALUES ({values})");
        let Statement::Insert(insert) = lab.run(&script).unwrap() else { panic!("an insert") };
        lab.select(&insert.value.unwrap(), &[])
    });
    assert!(rows[0].starts_with("true | -9007199254740993 | 0.5 | -12345678901234567890123.45"), "{rows:?}");
    assert!(rows.iter().all(|row| *row == rows[0]), "{rows:#?}");
}

#[test]
fn only_a_statement_that_succeeds_changes_the_registry() {
    let mut lab = Lab::with("t-value", SchemaType::Avro, ORDER);
    lab.run(
        "CREATE STREAM s WITH (KAFKA_TOPIC='t', VALUE_FORMAT='AVRO');
        EXPLAIN CREATE STREAM explained AS SELECT id FROM s;",
    )
    .unwrap();
    lab.run("CREATE TABLE broken AS SELECT id, COUNT(*) FROM s WINDOW TUMBLING (SIZE 0 SECONDS) GROUP BY id")
        .unwrap_err();
    lab.run("CREATE STREAM pinned WITH (VALUE_SCHEMA_ID=1) AS SELECT note FROM s").unwrap_err();
    assert_eq!(Vec::from_iter(lab.subjects.keys()), ["t-value"]);

    lab.run("CREATE TABLE n WITH (KEY_FORMAT='AVRO') AS SELECT id, COUNT(*) FROM s GROUP BY id").unwrap();
    assert_eq!(Vec::from_iter(lab.subjects.keys()), ["N-key", "N-value", "t-value"]);
    lab.run("DROP TABLE n DELETE TOPIC").unwrap();
    assert_eq!(Vec::from_iter(lab.subjects.keys()), ["t-value"]);
}

#[test]
fn a_statement_compiles_again_from_its_stored_answers() {
    let mut lab = Lab::with("t-value", SchemaType::Avro, ORDER);
    let mut replica = lab.catalog.clone();
    let text = trial_sql_compiler::split("CREATE STREAM s WITH (KAFKA_TOPIC='t', VALUE_FORMAT='AVRO')")[0];
    let request = *replica.execute(&text).unwrap_err().request.unwrap();
    let stored = serde_json::to_string(&(&request, lab.answer(&request))).unwrap();

    let (request, answer) = serde_json::from_str(&stored).unwrap();
    replica.answer(request, answer);
    replica.execute(&text).unwrap();
    assert_eq!(replica.source("S").unwrap().schema.to_string(), lab.columns(text.text()));
}

#[test]
fn a_join_repartitions_keys_whose_bytes_depend_on_a_schema() {
    let repartitions = |format: &str, on: &str| {
        let script = format!(
            "CREATE TABLE a (id INT PRIMARY KEY, other INT) WITH (KAFKA_TOPIC='a', FORMAT='{format}', PARTITIONS=2);
             CREATE TABLE b (id INT PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='b', FORMAT='{format}', PARTITIONS=2);
             CREATE TABLE c AS SELECT a.id, n FROM a JOIN b ON a.{on} = b.id"
        );
        let Ok(Statement::Persistent { query, .. }) = Lab::default().run(&script) else { panic!("a query") };
        query.plan.topics().iter().filter(|topic| topic.name.ends_with("-repartition")).count()
    };
    let cases = [("JSON", "id"), ("AVRO", "id"), ("JSON", "other"), ("PROTOBUF", "other")];
    assert_eq!(cases.map(|(format, on)| repartitions(format, on)), [0, 2, 0, 1]);
}

#[test]
fn header_columns_come_last_and_hold_the_last_value() {
    let mut lab = Lab::with("t-value", SchemaType::Avro, LATER_ORDER);
    let create =
        |columns: &str| format!("CREATE STREAM s ({columns}) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON')");
    let lines = [
        lab.columns(&create("h STRING HEADER('a'), n INT")),
        lab.columns(&create("h BYTES HEADER('a'), every ARRAY<STRUCT<key STRING, value BYTES>> HEADERS")),
        lab.columns(&create("h BYTES HEADER('a'), n INT, none BYTES HEADER('b')")),
        lab.run("ALTER STREAM s ADD COLUMN m INT; INSERT INTO s VALUES (1, 2, NULL, NULL)").unwrap_err(),
        lab.select(br#"{"n": 1, "m": 2}"#, &[header("a", b"old"), header("a", b"new")]),
    ];
    expect![[r#"
        the header column `H` must be BYTES
        `EVERY` holds a header that an earlier column holds; keep one HEADERS column, or one column per header
        N INTEGER, H BYTES, NONE BYTES
        INSERT cannot write the header column `H`; list only the other columns
        1 | 2 | bmV3 | null
    "#]]
    .assert_eq(&(lines.join("\n") + "\n"));
}

#[test]
fn a_field_for_any_json_is_a_string_with_that_json() {
    let file = r#"syntax = "proto3"; import "google/protobuf/struct.proto";
        message A { google.protobuf.Struct s = 1; }"#;
    let list = r#"{"type": "object", "properties": {"s": {"type": "array"}}}"#;
    for (schema_type, text, format, json) in [
        (SchemaType::Protobuf, file, "PROTOBUF", r#"{"s": {"a": "x"}}"#),
        (SchemaType::Json, list, "JSON_SR", r#"{"s": [1, {"a": "x"}]}"#),
    ] {
        let mut lab = Lab::with("t-value", schema_type, text);
        lab.columns(&format!("CREATE STREAM s WITH (KAFKA_TOPIC='t', VALUE_FORMAT='{format}')"));
        let row = lab.select(&lab.record(1, None, json), &[]);
        assert!(row.contains(r#"{"a":"x"}"#) && !row.contains("cannot"), "{row}");

        if schema_type == SchemaType::Protobuf {
            assert_eq!(lab.insert(r#"INSERT INTO s (s) VALUES ('{"a": "x"}')"#), r#"1 {"s":{"a":"x"}}"#);
        }
    }
}
