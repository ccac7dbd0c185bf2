//! Runs ksqlDB's query validation tests, which are not part of this repository:
//!
//! `cargo run -p trial-sql-compiler --example ksql_cases -- KSQL/ksqldb-functional-tests/src/test/resources/query-validation-tests`
//!
//! It prints each case that fails, then the totals with and without schemas or headers. It compares the records of sink topics and the schemas of
//! sources, and for `rest-query-validation-tests` the rows of queries, in any order.
//! It compares neither internal topics nor the wording of errors.
//!
//! Cases run in memory and on one partition. Records with a schema go through real bytes, and a registry in memory that
//! accepts any change. A case agrees if both give the same result, or both refuse it. The compiler is tuned on these
//! cases, so their agreement is no blind test.
//!
//! The scoreboard's figures are from release 0.3.0 and a checkout of August 2026. Among the persistent queries without
//! schemas or headers, 53 are refused only by Trial. 52 of those call functions that Trial lacks, most of which exist
//! only for these tests. Of the 18 different results there, 9 are `EMIT FINAL`. Of the 10 for REST, 5 depend on which
//! rows a `LIMIT` picks, and 3 expect Protobuf's zeros in place of nulls.
//!
//! The SQL tests are run by `trial sql --test` on the folder `sql-tests` of the same resources, once the one
//! `RUN SCRIPT` there names a file. A test that expects an error counts as passed if Trial gives that error in its own
//! words, as 34 do. Two failures have no assertion, two expect ksqlDB to refuse a `CREATE OR REPLACE`, and one expects
//! an error in ksqlDB's words.
//!
//! Of ksqlDB's 21 tutorials with Avro (`confluentinc/kafka-tutorials`, October 2024), 14 run unchanged in `trial sql`.
//! Three of those show other rows in a `SELECT` that relies on ksqlDB's cache. Three more need Kafka Connect, two a
//! user-defined function and one a Java producer. One writes timestamps further in the future than a topic accepts.
#![allow(clippy::print_stdout, reason = "this is a command")]

mod case;
mod records;
mod registry;

use std::collections::VecDeque;
use std::{env, fs, io};

use serde_json::Value as Tree;
use trial_sorted::{Sort, SortedMap};
use trial_sql_compiler::{Catalog, PushQuery, Source, SourceKind, Statement};
use trial_streams_operators::format::json;
use trial_streams_operators::{Codec, Plan, RowColumn, TopicKind, TopologyDriver, Value};

use case::{Json, variants};
use records::{Message, encode, expected_tree, headers, same, to_tree};
use registry::Registry;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    SameResult,
    BothRefuse,
    DifferentResult,
    OnlyTrialRefuses,
    OnlyKsqlRefuses,
}

fn main() -> io::Result<()> {
    let directory = env::args().nth(1).ok_or_else(|| io::Error::other("give the directory of the cases"))?;
    let mut paths =
        fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.stable_sort();
    let comments =
        regex::Regex::new(r#"("(?:[^"\\]|\\.)*")|//.*|(?s:/\*.*?\*/)"#).map_err(io::Error::other)?;
    let mut totals = SortedMap::<&str, SortedMap<Outcome, usize>>::new();
    for path in paths.iter().filter(|path| path.extension().is_some_and(|extension| extension == "json")) {
        let text = comments.replace_all(&fs::read_to_string(path)?, "$1").into_owned();
        let cases = Json(&text).list("tests");
        if cases.is_empty() {
            println!("{} has no cases that can be read", path.display());
        }
        for case in cases.into_iter().flat_map(variants) {
            let (outcome, detail) = judge(Json(&case));
            let group = group(Json(&case));
            *totals.entry(group).or_default().entry(outcome).or_default() += 1;
            if let Some(detail) = detail {
                println!(
                    "{group} {outcome:?} {}: {}: {detail}",
                    path.file_stem().unwrap_or_default().display(),
                    Json(&case).get("name").text()
                );
            }
        }
    }
    for (group, outcomes) in totals {
        println!("{group}: {outcomes:?}");
    }
    Ok(())
}

fn group(case: Json) -> &'static str {
    let text = [case.get("statements").0, case.get("properties").0].concat().to_uppercase();
    if ["'AVRO'", "'PROTOBUF", "'JSON_SR'", "\"AVRO\""].iter().any(|format| text.contains(format)) {
        "schemas"
    } else if [" HEADERS,", " HEADERS)", " HEADER("].iter().any(|column| text.contains(column)) {
        "headers"
    } else {
        "plain"
    }
}

fn judge(case: Json) -> (Outcome, Option<String>) {
    let properties = json::members(case.get("properties").0).unwrap_or_default();
    let settings = properties.iter().map(|(name, value)| format!("SET '{name}'='{}'", Json(value).text()));
    let script =
        settings.chain(case.list("statements").into_iter().map(Json::text)).collect::<Vec<_>>().join(";\n");
    let refusal =
        case.get(if case.get("expectedError").is_null() { "expectedException" } else { "expectedError" });
    match (compile(case, &script), refusal.is_null()) {
        (Err(_), false) => (Outcome::BothRefuse, None),
        (Err(message), true) => (Outcome::OnlyTrialRefuses, Some(message)),
        (Ok(_), false) => (Outcome::OnlyKsqlRefuses, Some(refusal.get("message").0.into())),
        (Ok((catalog, statements, registry)), true) => {
            match compare_schemas(case, &catalog)
                .and_then(|()| compare_records(case, &catalog, &statements, &registry))
            {
                Ok(()) => (Outcome::SameResult, None),
                Err(difference) => (Outcome::DifferentResult, Some(difference)),
            }
        }
    }
}

/// Executes the statements. Like ksqlDB's harness, it creates the topics that they miss.
fn compile(case: Json, script: &str) -> Result<(Catalog, Vec<Statement>, Registry), String> {
    let mut registry = Registry::of(case)?;
    let (mut catalog, mut statements) = (Catalog::default(), Vec::new());
    let declared = |topic: Json| Some((topic.get("name").text(), topic.number("partitions")? as u32));
    let mut topics: SortedMap<_, _> = case.list("topics").into_iter().filter_map(declared).collect();
    for statement in trial_sql_compiler::split(script) {
        topics.extend(catalog.sources().map(|source| (source.topic.clone(), source.partitions)));
        catalog.set_topics(topics.clone());
        let result = catalog.execute_with(&statement, |request| registry.answer(request)).or_else(|error| {
            let missing = error
                .message
                .strip_prefix("the topic `")
                .and_then(|rest| rest.split_once("` does not exist"));
            catalog.set_topics(topics.clone().into_iter().chain(missing.map(|(name, _)| (name.into(), 4))));
            catalog.execute_with(&statement, |request| registry.answer(request))
        });
        statements.push(result.map_err(|error| error.message)?);
    }
    Ok((catalog, statements, registry))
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

fn compare_records(
    case: Json,
    catalog: &Catalog,
    statements: &[Statement],
    registry: &Registry,
) -> Result<(), String> {
    let mut inputs = Vec::new();
    for statement in statements {
        if let Statement::Insert(insert) = statement.clone() {
            let [key, value] = [insert.key, insert.value].map(|bytes| bytes.map(Vec::from));
            inputs.push(Message {
                topic: insert.topic,
                key,
                value,
                timestamp: insert.timestamp.unwrap_or(0),
                headers: Vec::new(),
            });
        }
    }
    let source_of =
        |record: Json| catalog.sources().find(|source| source.topic == record.get("topic").text());
    for input in case
        .list("inputs")
        .into_iter()
        .filter_map(|record| Some(encode(record, source_of(record)?, registry)))
    {
        inputs.push(input?);
    }
    let (log, outputs) = (run(catalog, inputs, registry), case.list("outputs"));
    let answers = statements.iter().filter_map(|statement| answer(statement, catalog, &log, registry));
    let responses = case.list("responses").into_iter().filter(|response| !response.get("query").is_null());
    responses.zip(answers).try_for_each(|(response, rows)| compare_rows(response, rows))?;
    let mut written = SortedMap::<_, VecDeque<_>>::new();
    log.into_iter().for_each(|message| written.entry(message.topic.clone()).or_default().push_back(message));
    for (index, &record) in outputs.iter().enumerate() {
        let Some(source) = source_of(record) else { continue };
        let found = written
            .get_mut(&source.topic)
            .and_then(VecDeque::pop_front)
            .ok_or(format!("output {index} is missing"))?;
        let on_time = record.number("timestamp").is_none_or(|ms| ms == found.timestamp);
        let (wanted, shown) = (expected_tree(record, source), to_tree(&found, source, registry));
        if !on_time || !same(&wanted, &shown) {
            return Err(format!("output {index} is {shown} at {}, not {wanted}", found.timestamp));
        }
        if !record.get("headers").is_null() && headers(record) != found.headers {
            return Err(format!("output {index} has the headers {:?}", found.headers));
        }
    }
    let is_checked = |source: &&Source| {
        (outputs.is_empty() && !case.get("outputs").is_null())
            || outputs.iter().any(|record| record.get("topic").text() == source.topic)
    };
    let mut sinks = catalog.queries().map(|query| &query.sink).filter(is_checked);
    sinks
        .find_map(|sink| Some(to_tree(written.get(&sink.topic)?.front()?, sink, registry)))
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
fn answer(
    statement: &Statement,
    catalog: &Catalog,
    log: &[Message],
    registry: &Registry,
) -> Option<Vec<Tree>> {
    let replay = |plan| {
        let mut driver = start(plan, registry);
        log.iter().for_each(|message| message.pipe_into(&mut driver));
        driver
    };
    let (rows, columns, limit): (Vec<Value>, _, _) = match statement {
        Statement::Pull(pull) => {
            let mut entries =
                replay(&catalog.queries().find(|query| query.id == pull.query)?.plan).scan(&pull.store);
            entries.retain(|entry| pull.keys.as_ref().is_none_or(|keys| keys.contains(&entry.key)));
            (
                pull.rows(entries, &trial_streams_operators::Context::default())
                    .into_iter()
                    .map(Value::row)
                    .collect(),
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

fn start(plan: &Plan, registry: &Registry) -> TopologyDriver {
    let mut driver = TopologyDriver::new(plan);
    driver.set_schemas(&registry.known);
    driver
}

/// Passes each input through all queries, and returns the records of all topics in order.
fn run(catalog: &Catalog, inputs: Vec<Message>, registry: &Registry) -> Vec<Message> {
    let mut drivers: Vec<_> =
        catalog.queries().map(|query| (&query.plan, start(&query.plan, registry))).collect();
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
                        headers: out.headers.as_deref().unwrap_or_default().into(),
                    });
                }
            }
            log.push(message);
        }
    }
    log
}
