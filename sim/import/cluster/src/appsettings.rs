//! The rules of .NET's configuration, as far as they differ from plain JSON.

use std::path::Path;

/// The variables that choose a file such as `appsettings.Staging.json`. The first wins.
pub(crate) const ENVIRONMENT_VARIABLES: [&str; 2] = ["DOTNET_ENVIRONMENT", "ASPNETCORE_ENVIRONMENT"];
/// The enums of Confluent.Kafka, which a file may give by number, with librdkafka's words. `Acks` has Kafka's numbers.
const ENUMS: [(&str, &[&str]); 4] = [
    ("AutoOffsetReset", &["latest", "earliest", "error"]),
    ("CompressionType", &["none", "gzip", "snappy", "lz4", "zstd"]),
    ("IsolationLevel", &["read_uncommitted", "read_committed"]),
    ("PartitionAssignmentStrategy", &["range", "roundrobin", "cooperative-sticky"]),
];

/// Returns true for the settings of a .NET application, in any of its environments.
pub(crate) fn is_appsettings(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    name.starts_with("appsettings") && name.ends_with(".json")
}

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

/// Replaces each comment with spaces, so that the rest keeps its line and column.
pub(crate) fn without_comments(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let comment = comment_length(rest);
        let (part, after) =
            rest.split_at(comment.or_else(|| string_length(rest)).unwrap_or(first.len_utf8()));
        rest = after;

        match comment {
            Some(_) => plain.extend(part.chars().map(|it| if it == '\n' { it } else { ' ' })),
            None => plain.push_str(part),
        }
    }
    plain
}

/// A comment that never ends takes the rest of the text, so the parser misses the closing brace.
fn comment_length(text: &str) -> Option<usize> {
    match text.get(..2)? {
        "//" => Some(text.find(['\r', '\n']).unwrap_or(text.len())),
        "/*" => Some(text[2..].find("*/").map_or(text.len(), |at| at + 4)),
        _ => None,
    }
}

fn string_length(text: &str) -> Option<usize> {
    let mut bytes = text.strip_prefix('"')?.bytes();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => break,
            b'\\' => _ = bytes.next(),
            _ => {}
        }
    }
    Some(text.len() - bytes.len())
}
