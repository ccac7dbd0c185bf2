//! Regular expressions that must match a whole name.

use std::sync::Arc;

use fancy_regex::Regex;

/// The longest pattern, in bytes.
const MAX_LENGTH: usize = 100_000;

/// A regular expression as Java's `Matcher.matches` uses it.
#[derive(Clone, Debug)]
pub struct Pattern(Arc<Regex>);

impl Pattern {
    /// Compiles a pattern, or says why it is invalid.
    pub fn new(text: &str) -> Result<Pattern, String> {
        if text.len() > MAX_LENGTH {
            return Err(format!("Invalid regex: it is longer than {MAX_LENGTH} bytes"));
        }

        // Alone first, since `a)(b` would be valid inside the parentheses.
        let whole = Regex::new(text).and_then(|_| Regex::new(&format!("^(?:{text})$")));
        whole.map(|regex| Pattern(Arc::new(regex))).map_err(|error| format!("Invalid regex: {error}"))
    }

    /// Returns true if it matches all of `name`. A search that backtracks too long does not match.
    pub fn matches(&self, name: &str) -> bool {
        self.0.is_match(name).unwrap_or(false)
    }
}
