//! Compiles regular expressions sent by clients.

use regex::{Regex, RegexBuilder};

/// Memory limit for a compiled regex, in bytes.
const SIZE_MAX: usize = 1 << 20;

/// Compiles a pattern that must match the whole name.
///
/// Kafka uses RE2, which the `regex` crate is modeled on. Matching takes linear time and bounded memory.
///
/// # Errors
/// Fails if the pattern is invalid or too large.
pub(crate) fn whole(pattern: &str) -> Result<Regex, regex::Error> {
    let build = |pattern: &str| RegexBuilder::new(pattern).size_limit(SIZE_MAX).build();
    // Check the bare pattern first, or wrapping it in a group would make `a)(b` valid.
    build(pattern)?;
    build(&format!(r"\A(?:{pattern})\z"))
}

/// Returns a one-line description of the error, without the pattern.
pub(crate) fn reason(error: &regex::Error) -> String {
    let text = error.to_string();
    let last = text.lines().last().unwrap_or_default();
    last.strip_prefix("error: ").unwrap_or(last).trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pattern_must_match_the_whole_name() {
        let pattern = whole("orders|refunds-.*").unwrap();
        assert!(pattern.is_match("orders") && pattern.is_match("refunds-eu"));
        assert!(!pattern.is_match("orders-eu") && !pattern.is_match("my-orders"));
    }

    #[test]
    fn invalid_pattern_gives_a_one_line_error() {
        let why = |pattern: &str| reason(&whole(pattern).unwrap_err());
        assert_eq!(why("(unclosed"), "unclosed group");
        assert_eq!(why("a)(b"), "unopened group");
        assert_eq!(why("(a)\\1"), "backreferences are not supported");
        assert_eq!(why(r"(\w{100}){100}"), "Compiled regex exceeds size limit of 1048576 bytes");
    }
}
