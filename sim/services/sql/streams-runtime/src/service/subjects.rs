//! Stands in for the registry while a scenario is read, since the registry does not run yet.

use trial_serdes::ParsedSchema;
use trial_service_api::ScenarioView;
use trial_sorted::SortedMap;
use trial_sql_compiler::{SchemaAnswer, SchemaRequest, StoredSchema};

/// The subjects that the statements so far will have registered. Others have the schema that a workload starts with.
#[derive(Default)]
pub(super) struct PlannedSubjects(SortedMap<String, StoredSchema>);

impl PlannedSubjects {
    pub fn answer(&mut self, request: &SchemaRequest, scenario: &dyn ScenarioView) -> SchemaAnswer {
        if scenario.schema_registry().is_empty() {
            return SchemaAnswer::NoRegistry("add [registry] to the scenario".into());
        }

        match request {
            SchemaRequest::Latest { subject } => {
                let of_workload = || Some(StoredSchema(scenario.first_schema(subject)?.schema().clone()));
                let schema = self.0.get(subject).cloned().or_else(of_workload);
                schema.map_or(SchemaAnswer::Missing, |schema| SchemaAnswer::Found { id: None, schema })
            }
            SchemaRequest::ById { .. } => SchemaAnswer::Refused(
                "a scenario's schemas get their ids only while it runs; remove the id, and list the columns"
                    .into(),
            ),
            SchemaRequest::Register { schema, .. } if !schema.0.references().is_empty() => SchemaAnswer::Refused(
                "the workload's schema has references, which a statement cannot register; insert into another topic".into(),
            ),
            SchemaRequest::Register { subject, schema } => {
                self.0.insert(subject.clone(), schema.clone());
                SchemaAnswer::Later
            }
            SchemaRequest::LookUp { .. } => unreachable!("only ASSERT SCHEMA asks this"),
            SchemaRequest::Delete { .. } => SchemaAnswer::Deleted,
        }
    }
}
