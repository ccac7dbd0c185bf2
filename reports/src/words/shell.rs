//! Quotes the words of commands that people paste into a shell.

/// Returns `word` as one argument for this platform's shell, quoted only if it has to be.
pub fn shell_word(word: &str) -> String {
    if cfg!(windows) { windows(word) } else { posix(word) }
}

fn is_plain(word: &str, punctuation: &str) -> bool {
    // zsh expands a word that starts with `=`.
    !word.is_empty()
        && !word.starts_with('=')
        && word.chars().all(|c| c.is_alphanumeric() || punctuation.contains(c))
}

fn posix(word: &str) -> String {
    if is_plain(word, "-_./:,+@=") { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

/// Double quotes suit both cmd and PowerShell. What either would expand in them is quoted for PowerShell.
fn windows(word: &str) -> String {
    if is_plain(word, r"-_./\:+=") {
        word.to_owned()
    } else if word.contains(['$', '`', '"', '%']) {
        format!("'{}'", word.replace('\'', "''"))
    } else {
        format!("\"{word}\"")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_only_when_needed() {
        for (word, on_posix, on_windows) in [
            ("/tmp/障害.toml", "/tmp/障害.toml", "/tmp/障害.toml"),
            ("", "''", r#""""#),
            (r"C:\my runs", r"'C:\my runs'", r#""C:\my runs""#),
            ("it's $5", r"'it'\''s $5'", "'it''s $5'"),
            ("~a*", "'~a*'", r#""~a*""#),
        ] {
            assert_eq!(posix(word), on_posix);
            assert_eq!(windows(word), on_windows);
        }
    }
}
