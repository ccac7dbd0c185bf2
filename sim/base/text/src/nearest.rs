//! Finds "did you mean" suggestions for misspelled names.

/// Returns the candidate with the smallest edit distance to `name`, breaking ties alphabetically. An edit
/// inserts, deletes or replaces a character, or swaps two adjacent ones. Returns `None` if the distance
/// exceeds a third of the longer string, since the suggestion would be a guess.
pub fn nearest<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let edits = candidates.into_iter().map(|candidate| (strsim::osa_distance(name, candidate), candidate));
    edits.min().filter(|(edits, near)| edits * 3 <= name.len().max(near.len())).map(|(_, near)| near)
}

/// Normalizes a name as people type it (`Late_Marker`) to lowercase words joined by dashes.
pub fn dashed(name: &str) -> String {
    name.trim().to_ascii_lowercase().replace(['_', ' '], "-")
}

/// Drops a name's case and separators, so that `linger.ms`, `LINGER_MS` and `lingerMs` compare equal.
pub fn folded(name: &str) -> String {
    let mut folded = name.trim().to_ascii_lowercase();
    folded.retain(|letter| !matches!(letter, '_' | ' ' | '-' | '.'));
    folded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_only_close_matches() {
        assert_eq!(nearest("durration", ["name", "duration"]), Some("duration"));
        assert_eq!(nearest("tpoic", ["topic"]), Some("topic"), "a swap is one edit");
        assert_eq!(nearest("linger", ["acks", "linger.ms"]), Some("linger.ms"));
        assert_eq!(nearest("group.id", ["check.crcs", "fetch.min.bytes"]), None);
    }
}
