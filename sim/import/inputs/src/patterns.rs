//! Selects topics by the patterns of `--topic`, in which `*` stands for any text.

use trial_text::wildcard::matches;

use crate::ImportError;

/// Returns true if a pattern matches the name, or if there is no pattern.
pub fn is_selected(patterns: &[String], name: &str) -> bool {
    patterns.is_empty() || patterns.iter().any(|pattern| matches(pattern, name))
}

/// Refuses a pattern that matches none of the `names`.
pub fn check_patterns(patterns: &[String], names: &[&str]) -> Result<(), ImportError> {
    if let Some(pattern) = patterns.iter().find(|pattern| !names.iter().any(|name| matches(pattern, name))) {
        let near = trial_text::nearest(pattern, names.iter().copied());
        let hint = near.map_or("`*` stands for any text".to_owned(), |near| format!("did you mean {near}?"));
        return Err(ImportError::new(format!("--topic {pattern}"), format!("matches no topic; {hint}")));
    }
    Ok(())
}
