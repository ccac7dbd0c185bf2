//! Tells whether a cluster needs an object store. The core asks this too, to learn that it lacks one.

use crate::ScenarioView;

/// The broker config that switches tiered storage on.
pub const REMOTE_STORAGE_ENABLE: &str = "remote.log.storage.system.enable";

/// Returns true if the brokers or a topic have tiered storage switched on.
pub fn uses_tiered_storage(scenario: &dyn ScenarioView) -> bool {
    let is_true = |text: &str| text.trim().eq_ignore_ascii_case("true");
    let topics = scenario.topics();
    let mut switches = topics.iter().filter_map(|topic| topic.config.get("remote.storage.enable"));
    scenario.broker_config(REMOTE_STORAGE_ENABLE).is_some_and(|on| is_true(&on))
        || switches.any(|on| is_true(&on.text()))
}
