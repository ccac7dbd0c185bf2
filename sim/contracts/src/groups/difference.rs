//! Words for the facts in a violation.

use std::fmt::Debug;

const CHARACTERS_MAX: usize = 500;

pub(super) fn shortened(fact: &impl Debug) -> String {
    let text = format!("{fact:?}");
    match text.char_indices().nth(CHARACTERS_MAX) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}

/// Names the first field in which two values differ.
pub(super) fn first_difference<T: Debug>(found: &T, due: &T) -> String {
    let (found, due) = (format!("{found:#?}"), format!("{due:#?}"));
    let depth = |line: &str| line.len() - line.trim_start().len();
    let bare = |line: &str| {
        String::from_iter(line.trim().trim_end_matches([',', '{', '(', '[', ' ']).chars().take(80))
    };

    let mut path: Vec<&str> = Vec::new();
    for (found, due) in found.lines().zip(due.lines()) {
        path.retain(|outer| depth(outer) < depth(found).max(depth(due)));
        if found != due {
            let path = Vec::from_iter(path.into_iter().skip(1).map(bare)).join(" > ");
            return format!("{path} has `{}`, but `{}` was due", bare(found), bare(due));
        }
        path.push(found);
    }
    "nothing differs".to_owned()
}
