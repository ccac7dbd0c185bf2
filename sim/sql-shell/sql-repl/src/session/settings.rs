//! `SET` and `UNSET`: a setting is checked at once, and not by the first query that uses it.

use trial_client::properties::invalid;
use trial_metadata::config::{ConfigError, ConfigScope};
use trial_node::Behavior;
use trial_streams_runtime::{Settings, VersionNeed};

use super::SqlSession;
use crate::PromptError;

/// The start of the settings that are configs of internal topics.
const TOPIC_PREFIX: &str = "topic.";
/// Topic configs that Kafka had before 4.0. They can look like misspellings of today's.
const REMOVED_TOPIC_CONFIGS: [&str; 3] =
    ["message.downconversion.enable", "message.format.version", "message.timestamp.difference.max.ms"];

/// The consequence of a setting that was not refused.
enum SettingEffect {
    Obeyed,
    Ignored,
    /// Only the real cluster knows, and it is asked when a query creates a topic.
    Unknown,
}

impl SqlSession {
    pub(super) fn settings(&self) -> Result<Settings, PromptError> {
        let settings = self.link.backend.executor().config.settings(self.catalog.properties().clone())?;
        if let Some(VersionNeed { key, since, why }) =
            self.link.backend.kafka().and_then(|it| settings.unmet_in(it))
        {
            let fix = format!("start the prompt with --kafka {since} or later, or remove the setting");
            return Err(invalid(key, format!("{why}; {fix}")).into());
        }
        Ok(settings)
    }

    /// Checks a setting that the catalog has taken.
    pub(super) fn set(&mut self, name: &str, value: Option<String>) -> Result<(), PromptError> {
        let settings = self.settings()?;
        let standard = Settings::standard_name(name);
        let effect = match standard.strip_prefix(TOPIC_PREFIX) {
            Some(config) => {
                topic_config_effect(config, settings.topic.get(config), self.link.backend.is_simulated())?
            }
            None if settings.ignored.contains(&standard) => SettingEffect::Ignored,
            None => SettingEffect::Obeyed,
        };

        match (value, effect) {
            (Some(value), SettingEffect::Obeyed) => self.output.say(&format!("Set {name} to {value}")),
            (Some(_), SettingEffect::Ignored) => self.output.warn(&format!("{name} has no effect in Trial")),
            (Some(_), SettingEffect::Unknown) => self.output.warn(&format!(
                "{name} is no topic config of Apache Kafka 4; unless this cluster has it, queries with internal topics will fail"
            )),
            (None, _) => {
                Settings::check_name(name)?;
                self.output.say(&format!("Unset {name}"));
            }
        }
        Ok(())
    }
}

/// Checks a config of internal topics. Without a value, only its name is checked.
fn topic_config_effect(
    config: &str,
    value: Option<&String>,
    is_simulated: bool,
) -> Result<SettingEffect, PromptError> {
    let refused = |why: String| Err(invalid(&format!("{TOPIC_PREFIX}{config}"), why).into());
    let Err(error) = ConfigScope::Topic.check(config, value.map_or("", String::as_str), Behavior::default())
    else {
        return Ok(SettingEffect::Obeyed);
    };

    match error {
        // A real cluster may be an older Kafka, or a vendor's with configs of its own.
        ConfigError::Unknown { nearest, .. }
            if !is_simulated && (nearest.is_none() || REMOVED_TOPIC_CONFIGS.contains(&config)) =>
        {
            Ok(SettingEffect::Unknown)
        }
        ConfigError::Unknown { nearest, .. } => {
            let fix =
                nearest.map_or("remove it".to_owned(), |near| format!("did you mean {TOPIC_PREFIX}{near}?"));
            refused(format!("topics have no such config; {fix}"))
        }
        _ if value.is_none() => Ok(SettingEffect::Obeyed),
        ConfigError::Invalid { value, expected, .. } => {
            refused(format!("invalid value {value:?}: must be {expected}"))
        }
        ConfigError::Refused { why, .. } => refused(why),
        // The others are about what Trial's brokers implement.
        _ if is_simulated => Ok(SettingEffect::Ignored),
        _ => Ok(SettingEffect::Obeyed),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_real_cluster_may_have_other_configs_but_no_misspelt_ones() {
        let effect = |config| topic_config_effect(config, Some(&"5".to_owned()), false);

        assert!(matches!(effect("retention.ms"), Ok(SettingEffect::Obeyed)));
        assert!(matches!(effect("retenton.ms"), Err(PromptError::Setting(_))));
        for config in ["confluent.placement.constraints", "message.timestamp.difference.max.ms"] {
            assert!(matches!(effect(config), Ok(SettingEffect::Unknown)), "{config}");
        }
    }
}
