//! The rules of .NET's configuration, as far as they differ from plain JSON.

/// The variables that choose a file such as `appsettings.Staging.json`. The first wins.
pub(crate) const ENVIRONMENT_VARIABLES: [&str; 2] = ["DOTNET_ENVIRONMENT", "ASPNETCORE_ENVIRONMENT"];
/// The enums of Confluent.Kafka, which a file may give by number, with librdkafka's words. `Acks` has Kafka's numbers.
const ENUMS: [(&str, &[&str]); 4] = [
    ("AutoOffsetReset", &["latest", "earliest", "error"]),
    ("CompressionType", &["none", "gzip", "snappy", "lz4", "zstd"]),
    ("IsolationLevel", &["read_uncommitted", "read_committed"]),
    ("PartitionAssignmentStrategy", &["range", "roundrobin", "cooperative-sticky"]),
];

/// Returns true for a variable that overrides a setting in a section, such as `Producer__Acks`.
pub(crate) fn is_variable(key: &str) -> bool {
    key.contains("__")
}

/// Returns true for such a variable if it is meant for Kafka. Those with the host's prefix rank below the files.
pub(crate) fn overrides_client(key: &str) -> bool {
    let key = key.to_lowercase();
    is_variable(&key)
        && ["kafka", "producer", "consumer"].iter().any(|word| key.contains(word))
        && !["dotnet_", "aspnetcore_"].iter().any(|prefix| key.starts_with(prefix))
}

/// Rewrites a variable, or a key such as `Producer:Acks`, as `Producer.Acks`.
pub(crate) fn dotted(key: &str) -> String {
    key.replace("__", ".").replace(':', ".")
}

/// Returns the word for an enum's number.
pub(crate) fn named_value(name: &str, value: &str) -> Option<&'static str> {
    let (_, words) = ENUMS.iter().find(|(known, _)| known.eq_ignore_ascii_case(name))?;
    words.get(value.parse::<usize>().ok()?).copied()
}
