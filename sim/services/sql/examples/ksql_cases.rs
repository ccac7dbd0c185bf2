//! Runs ksqlDB's query validation tests, which are not part of this repository:
//!
//! `cargo run -p trial-sql --example ksql_cases -- KSQL/ksqldb-functional-tests/src/test/resources/query-validation-tests`
//!
//! It prints each case that fails, then the totals. It compares the records of sink topics and the schemas of
//! sources, and for `rest-query-validation-tests` the rows of queries, in any order.
//! It compares neither internal topics nor the wording of errors.
#![allow(clippy::print_stdout, reason = "this is a command")]

use std::collections::{BTreeMap, VecDeque};
use std::{env, fs, io};

use serde_json::Value as Tree;
use trial_sql::{Catalog, PushQuery, Source, SourceKind, Statement};
use trial_streams::format::json;
use trial_streams::{Codec, Format, RowColumn, TopicKind, TopologyDriver, Type, Value, Window, WindowKind};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    SameResult,
    BothRefuse,
    DifferentResult,
    OnlyTrialRefuses,
    OnlyKsqlRefuses,
    OtherFormat,
    UnreadableFile,
}

fn main() -> io::Result<()> {
    let directory = env::args().nth(1).ok_or_else(|| io::Error::other("give the directory of the cases"))?;
    let mut paths =
        fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    let comments =
        regex::Regex::new(r#"("(?:[^"\\]|\\.)*")|//.*|(?s:/\*.*?\*/)"#).map_err(io::Error::other)?;
    let mut totals = BTreeMap::<Outcome, usize>::new();
    for path in paths.iter().filter(|path| path.extension().is_some_and(|extension| extension == "json")) {
        let text = comments.replace_all(&fs::read_to_string(path)?, "$1").into_owned();
        let cases = Json(&text).list("tests");
        *totals.entry(Outcome::UnreadableFile).or_default() += usize::from(cases.is_empty());
        for case in cases.into_iter().flat_map(variants) {
            let (outcome, detail) = judge(Json(&case));
            *totals.entry(outcome).or_default() += 1;
            if let Some(detail) = detail {
                println!(
                    "{outcome:?} {}: {}: {detail}",
                    path.file_stem().unwrap_or_default().display(),
                    Json(&case).get("name").text()
                );
            }
        }
    }
    println!("{totals:?}");
    Ok(())
}

/// JSON as text, which keeps every digit of a number.
#[derive(Clone, Copy)]
struct Json<'a>(&'a str);

impl<'a> Json<'a> {
    fn get(self, name: &str) -> Json<'a> {
        Json(
            json::members(self.0)
                .unwrap_or_default()
                .iter()
                .find(|member| member.0 == name)
                .map_or("null", |member| member.1),
        )
    }

    fn list(self, name: &str) -> Vec<Json<'a>> {
        json::elements(self.get(name).0).unwrap_or_default().into_iter().map(Json).collect()
    }

    fn text(self) -> String {
        serde_json::from_str(self.0).unwrap_or_else(|_| self.0.into())
    }

    fn number(self, name: &str) -> Option<i64> {
        self.get(name).text().parse().ok()
    }

    fn is_null(self) -> bool {
        self.0 == "null"
    }
}

fn variants(case: Json) -> Vec<String> {
    let formats = case.list("format");
    if formats.is_empty() {
        vec![case.0.into()]
    } else {
        formats.iter().map(|format| case.0.replace("{FORMAT}", &format.text())).collect()
    }
}

fn judge(case: Json) -> (Outcome, Option<String>) {
    let properties = json::members(case.get("properties").0).unwrap_or_default();
    let settings = properties.iter().map(|(name, value)| format!("SET '{name}'='{}'", Json(value).text()));
    let script =
        settings.chain(case.list("statements").into_iter().map(Json::text)).collect::<Vec<_>>().join(";\n");
    if ["'AVRO'", "'PROTOBUF", "'JSON_SR'"].iter().any(|format| script.to_uppercase().contains(format)) {
        return (Outcome::OtherFormat, None);
    }
    let refusal =
        case.get(if case.get("expectedError").is_null() { "expectedException" } else { "expectedError" });
    match (compile(case, &script), refusal.is_null()) {
        (Err(_), false) => (Outcome::BothRefuse, None),
        (Err(message), true) => (Outcome::OnlyTrialRefuses, Some(message)),
        (Ok(_), false) => (Outcome::OnlyKsqlRefuses, Some(refusal.get("message").0.into())),
        (Ok((catalog, statements)), true) => {
            match compare_schemas(case, &catalog).and_then(|()| compare_records(case, &catalog, &statements))
            {
                Ok(()) => (Outcome::SameResult, None),
                Err(difference) => (Outcome::DifferentResult, Some(difference)),
            }
        }
    }
}

struct Message {
    topic: String,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    timestamp: i64,
}

impl Message {
    fn pipe_into(&self, driver: &mut TopologyDriver) {
        // ksqlDB also skips the records that it cannot read.
        driver.pipe(&self.topic, self.key.as_deref(), self.value.as_deref(), self.timestamp).ok();
    }
}

/// Executes the statements. Like ksqlDB's harness, it creates the topics that they miss.
fn compile(case: Json, script: &str) -> Result<(Catalog, Vec<Statement>), String> {
    let (mut catalog, mut statements) = (Catalog::default(), Vec::new());
    let declared = |topic: Json| (topic.get("name").text(), topic.number("partitions").unwrap_or(4) as u32);
    let mut topics: BTreeMap<_, _> = case.list("topics").into_iter().map(declared).collect();
    for statement in trial_sql::split(script) {
        topics.extend(catalog.sources().map(|source| (source.topic.clone(), source.partitions)));
        catalog.set_topics(topics.clone());
        let result = catalog.execute(&statement).or_else(|error| {
            let missing = error
                .message
                .strip_prefix("the topic `")
                .and_then(|rest| rest.split_once("` does not exist"));
            catalog.set_topics(topics.clone().into_iter().chain(missing.map(|(name, _)| (name.into(), 4))));
            catalog.execute(&statement)
        });
        statements.push(result.map_err(|error| error.message)?);
    }
    Ok((catalog, statements))
}

fn compare_schemas(case: Json, catalog: &Catalog) -> Result<(), String> {
    for expected in
        case.get("post").list("sources").into_iter().filter(|source| !source.get("schema").is_null())
    {
        let (mut scratch, columns) =
            (Catalog::default(), expected.get("schema").text().replace("PRIMARY KEY", "KEY"));
        let sql = format!("CREATE STREAM s ({columns}) WITH (KAFKA_TOPIC='s', FORMAT='JSON', PARTITIONS=1)");
        scratch.execute_script(&sql).map_err(|error| error.message)?;
        let [wanted, found] = [scratch.source("S"), catalog.source(&expected.get("name").text())]
            .map(|source| source.map(|source| source.schema.to_string()));
        if wanted != found {
            return Err(format!("expected the schema {wanted:?}, found {found:?}"));
        }
    }
    Ok(())
}

fn compare_records(case: Json, catalog: &Catalog, statements: &[Statement]) -> Result<(), String> {
    let mut inputs = Vec::new();
    for statement in statements {
        if let Statement::Insert(insert) = statement.clone() {
            let [key, value] = [insert.key, insert.value].map(|bytes| bytes.map(Vec::from));
            inputs.push(Message {
                topic: insert.topic,
                key,
                value,
                timestamp: insert.timestamp.unwrap_or(0),
            });
        }
    }
    let source_of =
        |record: Json| catalog.sources().find(|source| source.topic == record.get("topic").text());
    inputs.extend(
        case.list("inputs").into_iter().filter_map(|record| Some(encode(record, source_of(record)?))),
    );
    let (log, outputs) = (run(catalog, inputs), case.list("outputs"));
    let answers = statements.iter().filter_map(|statement| answer(statement, catalog, &log));
    let responses = case.list("responses").into_iter().filter(|response| !response.get("query").is_null());
    responses.zip(answers).try_for_each(|(response, rows)| compare_rows(response, rows))?;
    let mut written = BTreeMap::<_, VecDeque<_>>::new();
    log.into_iter().for_each(|message| written.entry(message.topic.clone()).or_default().push_back(message));
    for (index, &record) in outputs.iter().enumerate() {
        let Some(source) = source_of(record) else { continue };
        let wanted = encode(record, source);
        let found = written
            .get_mut(&source.topic)
            .and_then(VecDeque::pop_front)
            .ok_or(format!("output {index} is missing"))?;
        let on_time = record.number("timestamp").is_none_or(|ms| ms == found.timestamp);
        let (wanted, shown) = (to_tree(&wanted, source), to_tree(&found, source));
        if !on_time || !same(&wanted, &shown) {
            return Err(format!("output {index} is {shown} at {}, not {wanted}", found.timestamp));
        }
    }
    let is_checked = |source: &&Source| {
        (outputs.is_empty() && !case.get("outputs").is_null())
            || outputs.iter().any(|record| record.get("topic").text() == source.topic)
    };
    let mut sinks = catalog.queries().map(|query| &query.sink).filter(is_checked);
    sinks
        .find_map(|sink| Some(to_tree(written.get(&sink.topic)?.front()?, sink)))
        .map_or(Ok(()), |extra| Err(format!("extra output {extra}")))
}

fn compare_rows(response: Json, mut found: Vec<Tree>) -> Result<(), String> {
    for row in response.list("query").into_iter().map(|line| line.get("row")).filter(|row| !row.is_null()) {
        let wanted =
            serde_json::from_str(if row.get("tombstone").is_null() { row.get("columns").0 } else { "null" })
                .unwrap_or_default();
        let index = found
            .iter()
            .position(|row| same(&wanted, row))
            .ok_or_else(|| format!("{wanted} is not in {}", Tree::from(found.clone())))?;
        found.remove(index);
    }
    found.first().map_or(Ok(()), |extra| Err(format!("extra row {extra}")))
}

/// Computes the rows of a push or pull query.
fn answer(statement: &Statement, catalog: &Catalog, log: &[Message]) -> Option<Vec<Tree>> {
    let replay = |plan| {
        let mut driver = TopologyDriver::new(plan);
        log.iter().for_each(|message| message.pipe_into(&mut driver));
        driver
    };
    let (rows, columns, limit): (Vec<Value>, _, _) = match statement {
        Statement::Pull(pull) => {
            let mut entries =
                replay(&catalog.queries().find(|query| query.id == pull.query)?.plan).scan(&pull.store);
            entries.retain(|entry| pull.keys.as_ref().is_none_or(|keys| keys.contains(&entry.key)));
            (
                pull.rows(entries, &trial_streams::Context::default()).into_iter().map(Value::row).collect(),
                &pull.columns,
                None,
            )
        }
        Statement::Push(push) => {
            let records = replay(&push.plan).read(PushQuery::TOPIC);
            let is_snapshot = push.until_end && push.kind == SourceKind::Table;
            let is_last =
                |index: usize| records[index + 1..].iter().all(|later| later.key != records[index].key);
            let rows = (0..records.len()).filter(|index| !is_snapshot || is_last(*index));
            let rows = rows.filter_map(|index| Codec::INTERNAL.decode(records[index].value.as_deref()).ok());
            (rows.filter(|row| !(is_snapshot && row.is_null())).collect(), &push.columns, push.limit)
        }
        _ => return None,
    };
    let cell = |(value, column): (&Value, &RowColumn)| {
        serde_json::from_str::<Tree>(&value.to_json(&column.ty)).unwrap_or_default()
    };
    let to_tree = |row: &Value| {
        if row.is_null() { Tree::Null } else { row.items().iter().zip(columns).map(cell).collect() }
    };
    Some(rows.iter().take(limit.unwrap_or(u64::MAX) as usize).map(to_tree).collect())
}

/// Passes each input through all queries, and returns the records of all topics in order.
fn run(catalog: &Catalog, inputs: Vec<Message>) -> Vec<Message> {
    let mut drivers: Vec<_> =
        catalog.queries().map(|query| (&query.plan, TopologyDriver::new(&query.plan))).collect();
    let mut log = Vec::new();
    for input in inputs {
        let mut pending = VecDeque::from([input]);
        while let Some(message) = pending.pop_front() {
            for (plan, driver) in &mut drivers {
                message.pipe_into(driver);
                for out in driver
                    .take_output()
                    .into_iter()
                    .filter(|out| plan.topic(out.topic).kind == TopicKind::External)
                {
                    let [key, value] = [out.key, out.value].map(|bytes| bytes.map(Vec::from));
                    pending.push_back(Message {
                        topic: plan.topic(out.topic).name.clone(),
                        key,
                        value,
                        timestamp: out.timestamp,
                    });
                }
            }
            log.push(message);
        }
    }
    log
}

fn encode(record: Json, source: &Source) -> Message {
    let (mut key, window) = (encode_part(record.get("key"), &source.key_codec), record.get("window"));
    if let (Some(key), Some(start), Some(end)) = (&mut key, window.number("start"), window.number("end")) {
        source.window.unwrap_or(WindowKind::Session).encode(Window { start, end }, key);
    }
    let value = encode_part(record.get("value"), &source.value_codec);
    Message { topic: source.topic.clone(), key, value, timestamp: record.number("timestamp").unwrap_or(0) }
}

fn encode_part(part: Json, codec: &Codec) -> Option<Vec<u8>> {
    let ty = codec.ty().fields().first().map_or(codec.ty(), |only| &only.ty);
    match codec.format() {
        _ if part.is_null() => None,
        Format::Json => Some(part.0.into()),
        Format::Kafka => {
            let value = json::decode(part.0, ty).unwrap_or_else(|_| Value::from(part.text()));
            Codec::new(Format::Kafka, Type::Null).to_bytes(&value).map(Vec::from)
        }
        _ => Some(part.text().into()),
    }
}

fn to_tree(message: &Message, source: &Source) -> Tree {
    let part = |bytes: Option<&[u8]>, codec: &Codec| {
        let json = bytes
            .filter(|_| codec.format() == Format::Json)
            .and_then(|bytes| serde_json::from_slice(bytes).ok());
        json.unwrap_or_else(|| Tree::from(bytes.map(|bytes| bytes.escape_ascii().to_string())))
    };
    let (key, window) =
        source.window.zip(message.key.as_ref()).and_then(|(kind, key)| kind.split(key)).unzip();
    let window = window.map(|window| [window.start, window.end]);
    serde_json::json!([
        part(key.or(message.key.as_deref()), &source.key_codec),
        window,
        part(message.value.as_deref(), &source.value_codec)
    ])
}

fn same(wanted: &Tree, found: &Tree) -> bool {
    match (wanted, found) {
        (Tree::Array(a), Tree::Array(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| same(a, b)),
        // Like ksqlDB's harness, this accepts names in lower case, any name for a null, and a quoted decimal.
        (Tree::Object(a), Tree::Object(b)) => {
            a.len() == b.len()
                && a.iter().all(|(name, a)| same(a, b.get(name).unwrap_or(&found[name.to_uppercase()])))
        }
        (Tree::String(digits), Tree::Number(number)) if number.is_f64() => {
            digits.parse().ok() == number.as_f64()
        }
        _ if wanted.is_f64() || found.is_f64() => {
            wanted.as_f64().zip(found.as_f64()).is_some_and(|(a, b)| (a - b).abs() <= a.abs() * 1e-12)
        }
        _ => wanted == found,
    }
}
