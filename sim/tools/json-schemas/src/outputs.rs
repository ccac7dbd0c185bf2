//! The schemas of what Trial prints and saves as JSON.

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::Value;
use trial_reports::printed::{Compared, Confirmation, TryList};
use trial_service::Service;

use crate::part;

pub(crate) fn all() -> Vec<(&'static str, Schema)> {
    let mut schemas = vec![
        ("run", with_services::<trial_records::RunRecord>("")),
        ("confirm", with_services::<Confirmation<'_>>("/$defs/RunRecord")),
        ("why", of::<trial_records::Explanation>()),
        ("inspect", of::<trial_explain::Inspection>()),
        ("history", of::<trial_reports::HistoryLine<'_>>()),
        ("campaign", campaign()),
        ("shrink", of::<trial_campaign::shrink::Saved>()),
        ("upgrade", of::<trial_upgrade::Upgrade>()),
        ("test", of::<trial_reports::app::TestRecord>()),
        ("tries", of::<TryList<'_>>()),
        ("bench", of::<trial_reports::BenchRecord>()),
        ("queue", of::<trial_bench::queue::QueueRecord>()),
        ("compare", of::<Compared<'_, trial_explain::Parting>>()),
        ("size", of::<trial_size_report::SizeRecord>()),
    ];

    for (name, schema) in &mut schemas {
        schema.insert("title".to_owned(), format!("Trial's JSON output: {name}").into());
    }
    schemas
}

fn generator() -> SchemaGenerator {
    SchemaSettings::draft2020_12().for_serialize().into_generator()
}

fn of<T: JsonSchema>() -> Schema {
    generator().into_root_schema_for::<T>()
}

/// A summary keeps the results of services in a map. Left so, the schema would take any later field for such a result.
fn campaign() -> Schema {
    let mut schema = of::<trial_campaign::campaign::CampaignSummary>();
    let mut results = schema.remove("additionalProperties").expect("the map is flattened");
    results["description"] = "For each query, whether its result was the same in all runs.".into();

    part(&mut schema, "/properties")[trial_query::Queries::MANIFEST.plural] = results;
    schema
}

/// A run's record holds the figures of services as plain JSON, so their fields are added to the record at `pointer`.
fn with_services<T: JsonSchema>(pointer: &str) -> Schema {
    let mut generator = generator();
    let fields = [
        field::<trial_query::Queries, Vec<trial_query::QueryRecord>>,
        field::<trial_registry::Registry, trial_registry::RegistryRecord>,
        field::<trial_rest::RestProxy, trial_rest::RestRecord>,
        field::<trial_ksql::Ksql, trial_ksql::KsqlRecord>,
        field::<trial_connect::Connect, trial_connect::ConnectRecord>,
        field::<trial_database::Tables, trial_database::TablesRecord>,
        field::<trial_mirror::Mirrors, Vec<trial_mirror::MirrorRecord>>,
        field::<trial_failover::Failovers, trial_failover::FailoverRecord>,
        field::<trial_store::ObjectStore, trial_store::StoreRecord>,
    ]
    .map(|field| field(&mut generator));

    let mut schema = generator.into_root_schema_for::<T>();
    for (key, field) in fields {
        part(&mut schema, &format!("{pointer}/properties"))[key] = field;
    }
    schema
}

fn field<S: Service, Figures: JsonSchema>(generator: &mut SchemaGenerator) -> (&'static str, Value) {
    let mut field = generator.subschema_for::<Figures>().to_value();
    field["description"] = format!("The figures of the scenario's `[[{}]]`.", S::MANIFEST.table).into();
    (S::MANIFEST.plural, field)
}
