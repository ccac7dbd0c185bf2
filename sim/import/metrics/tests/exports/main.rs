//! Imports of saved metrics.

mod cloudwatch;
mod prometheus;
mod prometheus_brokers;

/// Checks that `text` has all of `wanted`, except those that start with `!`.
#[track_caller]
fn assert_has(text: &str, wanted: &[&str]) {
    for part in wanted {
        let fits = part.strip_prefix('!').map_or(text.contains(part), |absent| !text.contains(absent));
        assert!(fits, "expected {part:?} in:\n{text}");
    }
}
