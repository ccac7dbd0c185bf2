//! Reads the config of a job, such as a connector, as JSON or as properties.

use serde_json::Value;
use trial_sorted::SortedMap;
use trial_text::properties;

/// The content of a job's file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfigFile {
    /// The config. It has `name` if the file names the job.
    pub config: SortedMap<String, String>,
    /// The `initial_state` of a request to create it.
    pub initial_state: Option<String>,
}

impl ConfigFile {
    /// Reads the body of a POST to `/connectors`, a bare JSON object of settings, or properties.
    ///
    /// # Errors
    /// A clause that says what is wrong. It quotes no value, since any may be a secret.
    pub fn parse(text: &str) -> Result<ConfigFile, String> {
        if !text.trim_start().starts_with(['{', '[']) {
            let entries =
                properties::parse(text.as_bytes()).map_err(|it| format!("line {}: {}", it.line, it.what))?;
            let config =
                entries.into_iter().map(|entry| (entry.key, entry.value.trim_end().to_owned())).collect();
            return Ok(ConfigFile { config, initial_state: None });
        }

        let body: Value = serde_json::from_str(text).map_err(|error| format!("invalid JSON: {error}"))?;
        let wrapped = body.get("config").filter(|config| config.is_object());
        let settings =
            wrapped.unwrap_or(&body).as_object().ok_or("expected one JSON object for one connector")?;

        let mut config = SortedMap::new();
        let name = body.as_object().and_then(|body| body.get_key_value("name"));
        for (key, value) in settings.iter().chain(name).filter(|(_, value)| !value.is_null()) {
            let text = scalar(value).ok_or_else(|| format!("{key} must be text, a number, true or false"))?;
            config.insert(key.clone(), text);
        }
        Ok(ConfigFile { config, initial_state: wrapped.and_then(|_| scalar(&body["initial_state"])) })
    }
}

fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::ConfigFile;

    #[test]
    fn all_three_forms_give_the_same_config() {
        let forms = [
            r#"{"name": "n", "config": {"tasks.max": 2, "a": true, "gone": null}}"#,
            "\n{\"name\": \"n\", \"tasks.max\": \"2\", \"a\": \"true\"}",
            "# comment\r\nname=n\r\n\r\ntasks.max : 2 \r\na true",
        ];
        for form in forms {
            let config = ConfigFile::parse(form).unwrap().config;
            assert_eq!(format!("{config:?}"), r#"{"a": "true", "name": "n", "tasks.max": "2"}"#);
        }
    }

    #[test]
    fn a_refusal_quotes_no_value() {
        for text in [r#"{"password": "hunter2" "a": 1}"#, r#"{"password": ["hunter2"]}"#, r#"["hunter2"]"#] {
            assert!(!ConfigFile::parse(text).unwrap_err().contains("hunter2"));
        }
    }
}
