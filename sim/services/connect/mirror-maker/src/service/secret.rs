//! Tells which settings of a mirror have an effect, so that the values of all others can be hidden.

use trial_connect_api::Properties;
use trial_connect_worker::secret::{is_read, reaches_reader, validate_common};
use trial_service_api::secret::{HIDDEN, Secrets, needed};

use crate::{ConfigUse, config_use, is_unobeyed};

pub(super) fn settings(config: &Properties, secrets: &dyn Secrets) -> Vec<String> {
    let validation = validate_common(config);
    needed(config, &|name, value| {
        // A mirror takes any name with these parts, and only the converter or transform knows its own.
        let is_of_plugin =
            [".converter.", "transforms.", "predicates."].iter().any(|part| name.contains(part));
        let has_effect = match config_use(name) {
            ConfigUse::NoEffect | ConfigUse::Unknown => false,
            _ if is_of_plugin => is_read(&validation, name, secrets),
            _ => reaches_reader(name, secrets),
        };

        // A mirror compares the alias with the name of its source.
        has_effect || name == "source.cluster.alias" || is_unobeyed(name, value) != is_unobeyed(name, HIDDEN)
    })
}
