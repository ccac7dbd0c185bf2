//! The parts of a run's record that its services bring.

use std::fmt;
use std::sync::Arc;

use serde::de::{DeserializeOwned, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::layout::{Section, Summary};
use crate::{Mishandling, Work};

/// Shows a service's figures to people.
pub trait Presentation: fmt::Debug + Send + Sync {
    /// Adds lines to the summary that a run prints.
    fn summarize(&self, summary: &mut Summary);

    /// Counts the records that went wrong in the service, by kind, each with words such as `skipped by mirrors`.
    fn record_counts(&self) -> Vec<(u64, Mishandling, &'static str)> {
        Vec::new()
    }

    /// Lists the work behind these figures. A changed run with less of it proves nothing.
    fn work(&self) -> Vec<Work> {
        Vec::new()
    }

    /// Returns the counts by which a run of the real program is compared with the model, each with its name.
    fn compared(&self) -> Vec<(String, u64)> {
        Vec::new()
    }

    /// Returns sections for the report's page.
    fn sections(&self) -> Vec<Section> {
        Vec::new()
    }
}

/// The place of a service's figures in the summary and on the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placement {
    /// Right below the verdict, because they answer the scenario's main question.
    Lead,
    /// Among the other figures of its cluster.
    WithCluster,
}

/// A figure of one run, of which less is better.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Cost {
    /// Its name, which is the same in every run.
    pub name: String,
    /// Its size; null if it could not be measured.
    pub size: Option<u64>,
    /// The size with its unit, or the reason why there is none.
    pub found: String,
}

/// The figures of one service. This crate knows no service, so it keeps them as JSON.
#[derive(Clone, Debug)]
pub struct ServiceRecord {
    pub(crate) key: String,
    json: Json,
    /// Travels in [`crate::TypedFacts`].
    pub(crate) work: Vec<Work>,
    /// Lost in the JSON form. Reports are written by the process that made the run.
    presentation: Option<(Placement, Arc<dyn Presentation>)>,
}

impl ServiceRecord {
    /// Puts `figures` under `key` in the run's JSON.
    ///
    /// # Panics
    /// If they have no JSON form, as a map with keys that are not text.
    pub fn new(key: &str, figures: impl Serialize + Presentation + 'static) -> ServiceRecord {
        let json = serde_json::to_string(&figures).and_then(|text| serde_json::from_str(&text));
        ServiceRecord {
            key: key.to_owned(),
            json: json.expect("figures are plain data"),
            work: figures.work(),
            presentation: Some((Placement::WithCluster, Arc::new(figures))),
        }
    }

    /// Shows the figures elsewhere than with their cluster.
    #[must_use]
    pub fn with_placement(self, placement: Placement) -> ServiceRecord {
        ServiceRecord { presentation: self.presentation.map(|(_, figures)| (placement, figures)), ..self }
    }

    /// Returns the figures, unless they are of another type.
    pub fn figures<T: DeserializeOwned>(&self) -> Option<T> {
        serde_json::to_value(&self.json).and_then(serde_json::from_value).ok()
    }
}

impl PartialEq for ServiceRecord {
    fn eq(&self, other: &ServiceRecord) -> bool {
        self.key == other.key && self.json == other.json
    }
}

/// The records of a run's services. In JSON, each is a field of the run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ServiceRecords(pub Vec<ServiceRecord>);

impl ServiceRecords {
    /// Returns the record under `key`.
    pub fn get(&self, key: &str) -> Option<&ServiceRecord> {
        self.0.iter().find(|record| record.key == key)
    }

    /// Lists the work of one cluster's services, each figure with its service's key.
    pub fn work(&self) -> impl Iterator<Item = (&str, &Work)> {
        self.0.iter().flat_map(|record| record.work.iter().map(|work| (&*record.key, work)))
    }

    /// Lists the counts of [`Presentation::compared`].
    pub fn compared(&self) -> impl Iterator<Item = (String, u64)> {
        self.0.iter().flat_map(|record| &record.presentation).flat_map(|(_, figures)| figures.compared())
    }

    /// Adds the figures of another cluster. Lists under the same key are joined; of other figures, the first stay.
    /// They bring no presentation, because each cluster shows its own.
    pub(crate) fn join(&mut self, other: &ServiceRecords) {
        for ServiceRecord { key, json, .. } in &other.0 {
            match (self.0.iter_mut().find(|own| own.key == *key).map(|own| &mut own.json), json) {
                (Some(Json::List(own)), Json::List(more)) => own.extend_from_slice(more),
                (Some(_), _) => {}
                (None, _) => self.0.push(ServiceRecord {
                    key: key.clone(),
                    json: json.clone(),
                    work: Vec::new(),
                    presentation: None,
                }),
            }
        }
    }

    /// Lists the presentations, which a record that was read from JSON lacks.
    pub fn presentations(&self) -> impl Iterator<Item = &dyn Presentation> {
        self.0.iter().filter_map(|record| record.presentation.as_ref()).map(|(_, figures)| &**figures)
    }

    /// Lists the presentations that belong in one place.
    pub fn placed(&self, placement: Placement) -> impl Iterator<Item = &dyn Presentation> {
        let all = self.0.iter().filter_map(|record| record.presentation.as_ref());
        all.filter(move |(own, _)| *own == placement).map(|(_, figures)| &**figures)
    }
}

impl Serialize for ServiceRecords {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|record| (&record.key, &record.json)))
    }
}

impl<'de> Deserialize<'de> for ServiceRecords {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ServiceRecords, D::Error> {
        let fields = Fields::deserialize(deserializer)?.0.into_iter();
        Ok(ServiceRecords(
            fields
                .map(|(key, json)| ServiceRecord { key, json, work: Vec::new(), presentation: None })
                .collect(),
        ))
    }
}

/// The rows that a service wrote: the committed records of a stream, or the last row of each key of a table.
/// Campaigns compare runs by the hashes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ResultSet {
    /// The sink topic.
    pub topic: String,
    /// True for a table.
    pub is_table: bool,
    /// The number of rows.
    pub row_count: u64,
    /// A hash of the rows' keys and values, regardless of their order.
    pub digest: String,
    /// A hash of the records that producers wrote upstream, with their timestamps.
    pub input_digest: String,
    /// Like `input_digest`, with the records' partitions.
    #[serde(default)]
    pub placement_digest: String,
    /// True if its writer, or one that feeds it, ended with unread input.
    #[serde(default)]
    pub is_partial: bool,
    /// The first ten rows by event time.
    pub rows: Vec<ResultRow>,
}

/// A record of a sink topic. Rows sort by event time.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ResultRow {
    /// Event time, in milliseconds since the epoch.
    pub timestamp_ms: i64,
    /// The key as text, with its window.
    pub key: Option<String>,
    /// The value as text.
    pub value: Option<String>,
    /// The partition.
    pub partition: i32,
    /// The offset.
    pub offset: i64,
}

/// A JSON value whose objects keep the order of their fields, which `serde_json::Value` would sort.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Json {
    Object(Fields),
    List(Vec<Json>),
    Scalar(serde_json::Value),
}

#[derive(Clone, Debug, PartialEq)]
struct Fields(Vec<(String, Json)>);

impl Serialize for Fields {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(key, value)| (key, value)))
    }
}

impl<'de> Deserialize<'de> for Fields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Fields, D::Error> {
        deserializer.deserialize_map(Fields(Vec::new()))
    }
}

impl<'de> Visitor<'de> for Fields {
    type Value = Fields;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Fields, A::Error> {
        while let Some(field) = map.next_entry()? {
            self.0.push(field);
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RunRecord;

    impl Presentation for ResultRow {
        fn summarize(&self, _: &mut Summary) {}
    }

    #[test]
    fn figures_are_a_field_of_the_run_and_keep_their_order() {
        let row = ResultRow { timestamp_ms: -1, key: Some("a".into()), ..ResultRow::default() };
        let services = ServiceRecords(vec![ServiceRecord::new("rows", row.clone())]);
        let record = RunRecord { services, ..RunRecord::default() };

        let json = serde_json::to_string(&record).unwrap();
        let field = r#""rows":{"timestamp_ms":-1,"key":"a","value":null,"partition":0,"offset":0}"#;
        assert!(json.contains(field), "{json}");

        let read: RunRecord = serde_json::from_str(&json).unwrap();
        assert_eq!(read, record);
        assert_eq!(read.services.get("rows").unwrap().figures(), Some(row));
    }
}
