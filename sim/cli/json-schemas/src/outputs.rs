//! The schemas of what Trial prints and saves as JSON.

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::Value;
use trial_reports::printed::{Compared, Confirmation, TryList};
use trial_service_api::Service;

use crate::part;

pub(crate) fn all() -> Vec<(&'static str, Schema)> {
    let mut schemas = vec![
        ("run", with_services::<trial_run_record::RunRecord>("")),
        ("confirm", with_services::<Confirmation<'_>>("/$defs/RunRecord")),
        ("why", of::<trial_run_record::Explanation>()),
        ("causes", of::<trial_diagnosis::Diagnosis>()),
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

    part(&mut schema, "/properties")[trial_streams_runtime::Queries::MANIFEST.plural] = results;
    schema
}

/// A run's record holds the figures of services as plain JSON, so their fields are added to the record at `pointer`.
fn with_services<T: JsonSchema>(pointer: &str) -> Schema {
    let mut generator = generator();
    let fields = [
        field::<trial_streams_runtime::Queries, Vec<trial_streams_runtime::QueryRecord>>,
        field::<trial_schema_registry::Registry, trial_schema_registry::RegistryRecord>,
        field::<trial_rest_proxy::RestProxy, trial_rest_proxy::RestRecord>,
        field::<trial_ksql_server::Ksql, trial_ksql_server::KsqlRecord>,
        field::<trial_connect_worker::Connect, trial_connect_worker::ConnectRecord>,
        field::<trial_database_connectors::Tables, trial_database_connectors::TablesRecord>,
        field::<trial_mirror_maker::Mirrors, Vec<trial_mirror_maker::MirrorRecord>>,
        field::<trial_failover::Failovers, trial_failover::FailoverRecord>,
        field::<trial_object_store::ObjectStore, trial_object_store::StoreRecord>,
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
