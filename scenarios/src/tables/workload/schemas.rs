//! Fits the workloads that use schemas to each other and to the registry.

use trial_sorted::SortedMap;
use trial_text::quantity::format_span;
use trial_workloads::{KeyAndValue, Workload};

use crate::Scenario;

impl Scenario {
    /// Tells each consume workload which parts of its topic's records are written with a schema.
    pub(crate) fn introduce_writers(&mut self) {
        let mut written = SortedMap::<String, KeyAndValue<bool>>::new();
        for workload in self.enabled_workloads() {
            let Workload::Produce(entry) = workload else { continue };
            let has_schemas = written.entry(entry.topic.clone()).or_default();
            has_schemas.key |= entry.has_schemas().key;
            has_schemas.value |= entry.has_schemas().value;
        }

        for workload in &mut self.workloads {
            let Workload::Consume(reader) = workload.get_mut() else { continue };
            let Some(has_schemas) = written.get(&reader.topic) else { continue };
            reader.written_with_schemas.key |= has_schemas.key;
            reader.written_with_schemas.value |= has_schemas.value;
        }
    }

    /// Returns the key and the message of a mistake in a workload's use of schemas.
    pub(super) fn wrong_schemas(&self, workload: &Workload) -> Option<(&'static str, String)> {
        let (uses_schemas, changes) = match workload {
            Workload::Produce(entry) => {
                (entry.has_schemas() != KeyAndValue::default(), &entry.schema_changes[..])
            }
            Workload::Consume(entry) => {
                (entry.schema.is_some() || entry.key_schema.is_some() || entry.decode == Some(true), &[][..])
            }
            _ => return None,
        };
        if uses_schemas && self.registry_ports().is_empty() {
            return Some((
                "",
                "this workload uses schemas, which need a registry; add a line [registry]".to_owned(),
            ));
        }

        let lifetime = workload.lifetime();
        let start = lifetime.start.unwrap_or_default().max(self.warmup);
        let end = lifetime.stop.unwrap_or(self.duration);
        let times = [start].into_iter().chain(changes.iter().map(|change| change.at)).chain([end]);
        let [start, end] = [start, end].map(format_span);
        let what = format!("schema_changes: the times must ascend, and lie between {start} and {end}");
        (!changes.is_empty() && !times.is_sorted_by(|earlier, later| earlier < later))
            .then_some(("schema_changes", what))
    }
}
