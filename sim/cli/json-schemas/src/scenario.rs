//! The schema of a scenario file. The settings of `trial test` are a scenario with an `[[app]]`.
//!
//! Services read their own tables, and the reader takes out the keys that place an entry in a cluster. So the type
//! [`Scenario`] lacks both, and they are added here.

use std::any::TypeId;

use schemars::generate::SchemaSettings;
use schemars::transform::{RemoveRefSiblings, Transform};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Value, json};
use trial_runner::built_in;
use trial_scenarios::{Scenario, own_lists};
use trial_service_api::{Manifest, Service};

use crate::{forms, names, part};

/// The lists that a service adds to a scenario.
struct ServiceLists {
    manifest: Manifest,
    entries: Value,
    expected: Option<Value>,
}

pub(crate) fn schema() -> Schema {
    // Draft 7 is the latest that both Taplo and Tombi follow.
    let mut generator = SchemaSettings::draft07().into_generator();
    let services = [
        lists::<trial_streams_runtime::Queries>,
        lists::<trial_schema_registry::Registry>,
        lists::<trial_rest_proxy::RestProxy>,
        lists::<trial_ksql_server::Ksql>,
        lists::<trial_connect_worker::ConnectorEntries>,
        lists::<trial_connect_worker::Connect>,
        lists::<trial_database_connectors::Tables>,
        lists::<trial_mirror_maker::Mirrors>,
        lists::<trial_failover::Directory>,
        lists::<trial_failover::Failovers>,
        lists::<trial_object_store::ObjectStore>,
    ]
    .map(|lists| lists(&mut generator));
    let mut schema = generator.into_root_schema_for::<Scenario>();
    schema.insert("title".to_owned(), "A scenario of Trial, or the settings of `trial test`".into());

    for ServiceLists { manifest, entries, expected } in services {
        part(&mut schema, "/properties")[manifest.table] = entries;
        if let Some(expected) = expected {
            if !manifest.in_every_cluster {
                add_place(&mut schema, &expected);
            }
            part(&mut schema, "/definitions/Expect/properties")[manifest.plural] = expected;
        }
    }
    for key in own_lists(built_in::services().manifests()) {
        // Only Trial itself writes this one.
        if key != trial_connect_worker::ConnectFiles::MANIFEST.table {
            let list = part(&mut schema, &format!("/properties/{key}")).clone();
            add_place(&mut schema, &list);
        }
    }

    // `trial test` has defaults for these keys. An `if` could express that, but Tombi then warns of every other key.
    let required = schema.remove("required").unwrap_or_default();
    for key in required.as_array().into_iter().flatten().filter_map(Value::as_str) {
        let about = part(&mut schema, &format!("/properties/{key}/description"));
        *about = format!("Required, except with `trial test`. {}", about.as_str().unwrap_or_default()).into();
    }

    forms::for_toml(&mut schema);
    names::suggest(&mut schema);
    forms::add_short_forms(&mut schema);
    RemoveRefSiblings::default().transform(&mut schema);
    schema
}

fn lists<S: Service<Entry: JsonSchema, Expected: JsonSchema>>(
    generator: &mut SchemaGenerator,
) -> ServiceLists {
    let has_expectations = TypeId::of::<S::Expected>() != TypeId::of::<()>();
    ServiceLists {
        manifest: S::MANIFEST,
        entries: generator.subschema_for::<Vec<S::Entry>>().into(),
        expected: has_expectations.then(|| generator.subschema_for::<Vec<S::Expected>>().into()),
    }
}

/// Lets the entries of a list name their cluster, and workloads their region too.
fn add_place(schema: &mut Schema, list: &Value) {
    let cluster =
        json!({ "type": "string", "description": "The name of its cluster, if the scenario has several." });
    let region = json!({ "type": "string", "description": "The region of its clients. By default they take the cluster's regions in turn." });
    let entry = part(schema, list["items"]["$ref"].as_str().expect("an entry is a struct"));

    if let Some(Value::Array(kinds)) = entry.get_mut("oneOf") {
        for workload in kinds {
            workload["properties"]["cluster"] = cluster.clone();
            workload["properties"]["region"] = region.clone();
        }
    } else if let Some(resource) = entry.pointer_mut("/properties/cluster") {
        // In an ACL, the same key also says that the resource is the cluster.
        resource["type"] = json!(["boolean", "string"]);
    } else {
        entry["properties"]["cluster"] = cluster;
    }
}
