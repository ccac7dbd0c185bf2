//! Makes plain JSON of the settings of a .NET application, which may have comments.

use std::path::Path;

/// Returns true for the settings of a .NET application, in any of its environments.
pub fn is_appsettings(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    name.starts_with("appsettings") && name.ends_with(".json")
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
