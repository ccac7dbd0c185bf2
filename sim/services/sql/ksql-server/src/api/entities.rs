//! The results of statements at `/ksql`, which ksqlDB calls entities.

use serde_json::{Value as Json, json};
use trial_sorted::SortedMap;
use trial_sql_compiler::{Catalog, Listing, Outline, Source, SourceKind, Statement};

use super::descriptions::{self, QueryFacts};
use crate::node::Engine;

/// Writes an entity: `members` with the fields that all have.
pub(crate) fn entity(kind: &str, sql: &str, mut members: Json) -> String {
    members["@type"] = kind.into();
    members["statementText"] = sql.into();
    if members["warnings"].is_null() {
        members["warnings"] = json!([]);
    }
    members.to_string()
}

/// Writes the result of a statement that only shows something. Others have none.
pub(crate) fn shown(
    engine: &Engine,
    catalog: &Catalog,
    sql: &str,
    outline: &Outline,
    statement: &Statement,
) -> Option<String> {
    let sources = |kind: SourceKind| catalog.sources().filter(move |source| source.kind == kind);
    let queries = || descriptions::all_queries(engine);

    let (kind, members) = match (outline, statement) {
        (Outline::ShowSources(kind), _) => {
            let name = if *kind == SourceKind::Stream { "streams" } else { "tables" };
            (name, json!({ name: Json::from_iter(sources(*kind).map(source_info)) }))
        }
        (Outline::DescribeSources { kind, extended }, _) => {
            let all = sources(*kind).map(|source| descriptions::source(engine, source, *extended));
            ("source_descriptions", json!({ "sourceDescriptions": Json::from_iter(all) }))
        }
        (Outline::Describe { name, extended }, _) => {
            let description = descriptions::source(engine, catalog.source(name)?, *extended);
            ("sourceDescription", json!({ "sourceDescription": description }))
        }
        (Outline::ShowQueries { extended: false }, _) => {
            ("queries", json!({ "queries": Json::from_iter(queries().map(|query| query.summary())) }))
        }
        (Outline::ShowQueries { extended: true }, _) => {
            let all = queries().map(|query| query.description(engine));
            ("query_descriptions", json!({ "queryDescriptions": Json::from_iter(all) }))
        }
        (Outline::Explain(id), Statement::Explain { schema, plan, .. }) => {
            let running =
                id.as_ref().and_then(|id| queries().find(|query| query.id.eq_ignore_ascii_case(id)));
            let query = running.unwrap_or_else(|| QueryFacts::planned(sql, schema, plan));
            ("queryDescription", json!({ "queryDescription": query.description(engine) }))
        }
        (Outline::ShowTopics, Statement::Show(Listing { rows, .. })) => {
            let topic = |row: &Vec<String>| json!({ "name": row[0], "replicaInfo": engine.executor.cluster.replicas(&row[0]) });
            ("kafka_topics", json!({ "topics": Json::from_iter(rows.iter().map(topic)) }))
        }
        (Outline::ShowFunctions, Statement::Show(Listing { rows, .. })) => {
            let all = rows.iter().map(|row| json!({ "name": row[0], "type": row[1], "category": "" }));
            ("function_names", json!({ "functions": Json::from_iter(all) }))
        }
        (Outline::DescribeFunction(name), Statement::Show(Listing { rows, .. })) => {
            ("describe_function", function(name, rows)?)
        }
        (Outline::ShowProperties, _) => ("properties", properties(catalog.properties(), &engine.service_id)),
        (Outline::ShowTypes, _) => {
            let types = catalog.types().iter().map(|(name, ty)| (name.clone(), descriptions::schema(ty)));
            ("type_list", json!({ "types": Json::from_iter(types) }))
        }
        (Outline::ShowVariables, _) => {
            let all = catalog.variables().iter().map(|(name, value)| json!({ "name": name, "value": value }));
            ("variables", json!({ "variables": Json::from_iter(all) }))
        }
        _ => return None,
    };
    Some(entity(kind, sql, members))
}

fn source_info(source: &Source) -> Json {
    json!({
        "type": source.kind.to_string(),
        "name": source.name,
        "topic": source.topic,
        "keyFormat": source.key_codec.format().to_string(),
        "valueFormat": source.value_codec.format().to_string(),
        "isWindowed": source.window.is_some(),
    })
}

/// Each of the `forms` is a usage and a type.
fn function(name: &str, forms: &[Vec<String>]) -> Option<Json> {
    let all = forms.iter().map(|form| json!({ "arguments": [], "returnType": "", "description": form[0] }));
    Some(json!({
        "name": name.to_uppercase(),
        "description": "",
        "author": "",
        "version": "",
        "path": "internal",
        "functions": Json::from_iter(all),
        "type": forms.first()?[1],
    }))
}

fn properties(set: &SortedMap<String, String>, service_id: &str) -> Json {
    let property = |name: &str, value: &str, editable: bool| {
        let level = if editable { "QUERY" } else { "SERVER" };
        json!({ "name": name, "scope": "KSQL", "value": value, "editable": editable, "level": level })
    };
    let own = set.iter().map(|(name, value)| property(name, value, true));
    json!({
        "properties": Json::from_iter(own.chain([property("ksql.service.id", service_id, false)])),
        "overwrittenProperties": Vec::from_iter(set.keys()),
        "defaultProperties": ["ksql.service.id"],
    })
}
