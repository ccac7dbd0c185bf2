//! Reading what someone with an incident has.

mod settings;
mod words;

/// Checks that `text` has all of `wanted`, except those that start with `!`.
#[track_caller]
fn assert_has(text: &str, wanted: &[&str]) {
    for part in wanted {
        let fits = part.strip_prefix('!').map_or(text.contains(part), |absent| !text.contains(absent));
        assert!(fits, "expected {part:?} in:\n{text}");
    }
}

const NO_MARK: &str = "has UTF-16 without a byte order mark; save it as UTF-8";

fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}
