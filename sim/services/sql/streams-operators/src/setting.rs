//! The spelling of settings, which the compiler and the runtime must agree on.

/// Returns today's name for a setting as ksqlDB, an environment variable or an older release spells it.
pub fn standard_setting_name(written: &str) -> String {
    let name = written.trim().to_lowercase().replace(['_', '-'], ".").replace("ksql.ksql.", "ksql.");
    match name.trim_start_matches("ksql.streams.") {
        "cache.max.bytes.buffering" => "statestore.cache.max.bytes",
        "ksql.fail.on.deserialization.error" => "deserialization.exception.handler",
        "ksql.fail.on.production.error" => "production.exception.handler",
        name if name.ends_with(".handler") => name.trim_start_matches("default."),
        name => name,
    }
    .to_owned()
}

/// The settings that the SQL compiler obeys, by their standard names. They do not concern a running plan.
pub const COMPILER_SETTINGS: [&str; 6] = [
    "ksql.functions.collect.list.limit",
    "ksql.functions.collect.set.limit",
    "ksql.output.topic.name.prefix",
    "ksql.persistence.default.format.key",
    "ksql.persistence.default.format.value",
    "ksql.persistence.wrap.single.values",
];
