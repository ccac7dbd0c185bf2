//! Reads versions, such as those of Kafka and Java.

/// Returns the leading numbers of a version. They compare as versions do.
pub fn numbers(version: &str) -> Vec<u32> {
    version.split(['.', '-', '+']).map_while(|part| part.parse().ok()).collect()
}
