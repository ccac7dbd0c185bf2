//! Replays the offsets topic.

use serde_json::Value;
use trial_connect_api::{SourceOffset, SourceOffsets, SourcePartition};
use trial_sorted::SortedMap;

/// The offsets topic, as far as one worker has read it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OffsetState {
    /// Values by key. An exactly-once task writes one per transaction, so they are parsed only when asked for.
    records: SortedMap<String, Vec<u8>>,
}

impl OffsetState {
    /// Returns a connector's offsets, without those that cannot be read.
    pub fn of(&self, connector: &str) -> SourceOffsets {
        let offsets = self.records.iter().filter_map(|(key, value)| {
            let (name, partition): (String, Value) = serde_json::from_str(key).ok()?;
            let offset = serde_json::from_slice(value).ok().filter(Value::is_object)?;
            (name == connector).then(|| (SourcePartition::new(&partition), SourceOffset::new(offset)))
        });
        offsets.collect()
    }

    pub(crate) fn replay(&mut self, key: &str, value: Option<&[u8]>) {
        match (value, self.records.get_mut(key)) {
            (Some(value), Some(known)) => value.clone_into(known),
            (Some(value), None) => drop(self.records.insert(key.to_owned(), value.to_vec())),
            (None, _) => drop(self.records.remove(key)),
        }
    }
}
