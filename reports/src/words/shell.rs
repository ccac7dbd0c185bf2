//! Quotes the words of commands that people paste into a shell.

/// Returns `word` as one argument for a POSIX shell, quoted only if it has to be.
pub fn shell_word(word: &str) -> String {
    // zsh expands a word that starts with `=`.
    let is_plain = !word.is_empty()
        && !word.starts_with('=')
        && word.chars().all(|c| c.is_alphanumeric() || "-_./:,+@=".contains(c));

    if is_plain { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_only_when_needed() {
        for (word, quoted) in [
            ("/tmp/障害.toml", "/tmp/障害.toml"),
            ("", "''"),
            (r"C:\my runs", r"'C:\my runs'"),
            ("it's $5", r"'it'\''s $5'"),
            ("~a*", "'~a*'"),
        ] {
            assert_eq!(shell_word(word), quoted);
        }
    }
}
