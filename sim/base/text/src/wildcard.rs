//! Patterns with wildcards.

use wildmatch::WildMatchPattern;

/// Matches a pattern in which `*` stands for any text.
pub fn matches(pattern: &str, name: &str) -> bool {
    // No pattern holds a NUL, so nothing stands for a single character.
    WildMatchPattern::<'*', '\0'>::new(pattern).matches(name)
}
