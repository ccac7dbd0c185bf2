//! Undoes the records that the state has dropped, since compaction would keep them in place of the valid ones.

use crate::record::Record;
use crate::state::State;
use crate::subject::SubjectVersion;

/// The keys of the dropped records.
#[derive(Clone, Debug, Default)]
pub(super) struct Repairs {
    keys: Vec<SubjectVersion>,
}

impl Repairs {
    /// Applies `record` to `state`, and notes it if it is dropped.
    pub fn replay(&mut self, state: &mut State, record: Record) {
        if let Some(Record::Schema(key, _)) = state.replay(record) {
            self.keys.push(key);
        }
    }

    pub fn clear(&mut self) {
        self.keys.clear();
    }

    /// Returns the records to write. They hold the state as it is now, since a write that was in progress may have
    /// changed a version after its rival was dropped.
    pub fn take(&mut self, state: &State) -> Vec<Record> {
        let restate = |key| {
            let version = state.version(&key).cloned();
            Record::Schema(key, version)
        };
        self.keys.drain(..).map(restate).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::settings::Level;

    fn schema(subject: &str, id: i32, text: &str) -> Record {
        let key = json!({ "keytype": "SCHEMA", "subject": subject, "version": 1 }).to_string();
        let value = json!({ "id": id, "schema": text }).to_string();
        Record::decode(key.as_bytes(), Some(value.as_bytes())).unwrap()
    }

    #[test]
    fn a_repair_keeps_the_version_that_was_written_after_the_dropped_one() {
        let mut state = State::new(Level::Backward);
        let mut repairs = Repairs::default();
        let by_old_leader = schema("b", 1, "long");
        let acknowledged = schema("b", 2, "string");

        for record in [schema("a", 1, "int"), by_old_leader, acknowledged.clone()] {
            repairs.replay(&mut state, record);
        }
        assert_eq!(repairs.take(&state), [acknowledged]);
        assert_eq!(repairs.take(&state), []);
    }
}
