//! Describes sources, queries and types in ksqlDB's JSON.

use serde_json::{Value as Json, json};
use trial_sorted::SortedMap;
use trial_sql_compiler::{Query, Source};
use trial_streams_operators::{Plan, RowColumn, Schema, Type, WindowKind};

use super::about::address;
use crate::node::{Engine, OpenPushQuery};

/// A persistent query, a push query, or one that is only explained.
#[derive(Default)]
pub(super) struct QueryFacts<'a> {
    pub id: &'a str,
    sql: &'a str,
    is_persistent: bool,
    sources: &'a [String],
    sink: Option<&'a Source>,
    schema: Option<&'a Schema>,
    plan: Option<&'a Plan>,
    properties: Option<&'a SortedMap<String, String>>,
    /// `None` if it does not run.
    state: Option<&'static str>,
    failure: Option<String>,
}

pub(super) fn all_queries(engine: &Engine) -> impl Iterator<Item = QueryFacts<'_>> {
    let persistent = engine.commands.catalog().queries().map(|query| QueryFacts::persistent(engine, query));
    persistent.chain(engine.push_queries.values().map(QueryFacts::push))
}

impl<'a> QueryFacts<'a> {
    fn persistent(engine: &'a Engine, query: &'a Query) -> QueryFacts<'a> {
        let failure = engine.failure(&query.id);
        QueryFacts {
            id: &query.id,
            sql: &query.sql,
            is_persistent: true,
            sources: &query.sources,
            sink: Some(&query.sink),
            schema: Some(&query.sink.schema),
            plan: Some(&query.plan),
            properties: engine.commands.origin(&query.id).map(|command| &command.properties),
            state: Some(if failure.is_some() { "ERROR" } else { "RUNNING" }),
            failure,
        }
    }

    fn push(query: &'a OpenPushQuery) -> QueryFacts<'a> {
        QueryFacts { id: &query.id, sql: &query.sql, state: Some("RUNNING"), ..QueryFacts::default() }
    }

    pub fn planned(sql: &'a str, schema: &'a Schema, plan: &'a Plan) -> QueryFacts<'a> {
        QueryFacts {
            sql,
            is_persistent: !plan.output_topics().contains(&trial_sql_compiler::PushQuery::TOPIC),
            schema: Some(schema),
            plan: Some(plan),
            ..QueryFacts::default()
        }
    }

    pub fn summary(&self) -> Json {
        json!({
            "id": self.id,
            "queryString": self.sql,
            "sinks": Vec::from_iter(self.sink.map(|sink| &sink.name)),
            "sinkKafkaTopics": Vec::from_iter(self.sink.map(|sink| &sink.topic)),
            "statusCount": Json::from_iter(self.state.map(|state| (state, 1))),
            "queryType": self.kind(),
            "state": self.state,
        })
    }

    pub fn description(&self, engine: &Engine) -> Json {
        let plan = self.plan.map(Plan::describe).unwrap_or_default();
        let error =
            |why| json!({ "timestamp": engine.now().wall_ms, "errorMessage": why, "type": "UNKNOWN" });
        json!({
            "id": self.id,
            "statementText": self.sql,
            "windowType": self.sink.and_then(window_type),
            "fields": self.schema.map(|schema| fields(schema, &|_| false)).unwrap_or_default(),
            "sources": self.sources,
            "sinks": Vec::from_iter(self.sink.map(|sink| &sink.name)),
            "topology": plan,
            "executionPlan": plan,
            "overriddenProperties": self.properties.cloned().unwrap_or_default(),
            "ksqlHostQueryStatus": Json::from_iter(self.state.map(|state| (address(engine), state))),
            "queryType": self.kind(),
            "queryErrors": Vec::from_iter(self.failure.as_ref().map(error)),
            "tasksMetadata": [],
            "consumerGroupId": self.sink.and(self.plan).map(Plan::application_id),
            "state": self.state,
        })
    }

    fn kind(&self) -> &'static str {
        if self.is_persistent { "PERSISTENT" } else { "PUSH" }
    }
}

pub(super) fn source(engine: &Engine, source: &Source, extended: bool) -> Json {
    let queries = || engine.commands.catalog().queries();
    let readers = || queries().filter(|query| query.sources.contains(&source.name));
    let writers = queries().filter(|query| query.sink.name == source.name);
    let summary = |query| QueryFacts::persistent(engine, query).summary();
    let replicas = engine.executor.cluster.replicas(&source.topic);
    let is_header = |column: &RowColumn| source.is_header(&column.name);

    json!({
        "name": source.name,
        "windowType": window_type(source),
        "readQueries": Json::from_iter(readers().map(summary)),
        "writeQueries": Json::from_iter(writers.map(summary)),
        "fields": fields(&source.schema, &is_header),
        "type": source.kind.to_string(),
        "timestamp": source.timestamp_column().unwrap_or_default(),
        "statistics": "",
        "errorStats": "",
        "extended": extended,
        "keyFormat": source.key_codec.format().to_string(),
        "valueFormat": source.value_codec.format().to_string(),
        "topic": source.topic,
        "partitions": replicas.len(),
        "replication": replicas.first().unwrap_or(&0),
        "statement": source.sql,
        "queryOffsetSummaries": [],
        "sourceConstraints": Vec::from_iter(readers().filter(|it| it.creates_sink).map(|it| &it.sink.name)),
        "clusterStatistics": [],
        "clusterErrorStats": [],
    })
}

fn window_type(source: &Source) -> Option<&'static str> {
    source.window.map(|window| if window == WindowKind::Session { "SESSION" } else { "TUMBLING" })
}

fn fields(schema: &Schema, is_header: &dyn Fn(&RowColumn) -> bool) -> Vec<Json> {
    let keys = schema.key.iter().map(|column| field(column, Some("KEY")));
    keys.chain(schema.value.iter().map(|column| field(column, is_header(column).then_some("HEADER"))))
        .collect()
}

fn field(column: &RowColumn, role: Option<&str>) -> Json {
    let mut field = json!({ "name": column.name, "schema": schema(&column.ty) });
    if let Some(role) = role {
        field["type"] = role.into();
    }
    field
}

pub(super) fn schema(ty: &Type) -> Json {
    let base = |name: &str| json!({ "type": name, "fields": null, "memberSchema": null });
    let with = |name: &str, member: &str, value: Json| {
        let mut schema = base(name);
        schema[member] = value;
        schema
    };
    match ty {
        Type::Array(item) => with("ARRAY", "memberSchema", schema(item)),
        Type::Map(_, item) => with("MAP", "memberSchema", schema(item)),
        Type::Struct(fields) => with("STRUCT", "fields", fields.iter().map(|it| field(it, None)).collect()),
        Type::Decimal { precision, scale } => {
            with("DECIMAL", "parameters", json!({ "precision": precision, "scale": scale }))
        }
        _ => base(&ty.to_string()),
    }
}
