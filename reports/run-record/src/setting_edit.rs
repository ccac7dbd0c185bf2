//! One setting that a change to a run makes.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A key of `--set` with its new value. It is shown and stored as `key=value`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct SettingEdit {
    /// The name of a Kafka config, or a path in the scenario file.
    pub key: String,
    /// The value, as `--set` takes it.
    pub value: String,
}

impl SettingEdit {
    /// Sets `key` to `value`.
    pub fn new(key: impl Into<String>, value: impl fmt::Display) -> SettingEdit {
        SettingEdit { key: key.into(), value: value.to_string() }
    }
}

impl fmt::Display for SettingEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.key, self.value)
    }
}

impl From<SettingEdit> for String {
    fn from(edit: SettingEdit) -> String {
        edit.to_string()
    }
}

impl TryFrom<String> for SettingEdit {
    type Error = &'static str;

    fn try_from(stored: String) -> Result<SettingEdit, Self::Error> {
        let (key, value) = stored.split_once('=').ok_or("expected a setting as key=value")?;
        Ok(SettingEdit::new(key, value))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use crate::RunEdit;

    #[test]
    fn an_edit_is_stored_as_the_values_of_its_flags() {
        let edit = RunEdit::setting("acks", "all").and(&RunEdit::setting("query.1.sql", "WHERE a = 1"));
        let stored = json!({ "set": ["acks=all", "query.1.sql=WHERE a = 1"] });

        assert_eq!(json!(edit), stored);
        assert_eq!(from_value::<RunEdit>(stored).unwrap(), edit);
        assert!(from_value::<RunEdit>(json!({ "set": ["acks"] })).is_err());
    }
}
