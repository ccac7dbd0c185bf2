//! Parses Java properties files.

use std::str::Chars;

/// A key-value pair.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Property {
    /// The line where the property starts, 1-based.
    pub line: usize,
    /// The key.
    pub key: String,
    /// The value, trimmed.
    pub value: String,
}

/// A malformed property.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {what}")]
pub struct PropertyError {
    /// The 1-based line.
    pub line: usize,
    /// The problem and how to fix it.
    pub what: String,
}

/// White space within a line.
const BLANK: [char; 3] = [' ', '\t', '\x0c'];

/// Parses properties like `java.util.Properties`, keeping their order. Each line is `key=value`, `key: value`
/// or `key value`. `#` and `!` start comments, and a trailing backslash continues the line.
///
/// # Errors
/// [`PropertyError`] for `\u` without four hexadecimal digits.
pub fn properties(text: &str) -> Result<Vec<Property>, PropertyError> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let mut lines = text.split('\n').map(|line| line.trim_start_matches(BLANK)).zip(1..);
    let mut properties = Vec::new();
    while let Some((first, line)) = lines.next() {
        if first.is_empty() || first.starts_with(['#', '!']) {
            continue;
        }
        let mut whole = first.to_owned();
        while is_continued(&whole) {
            whole.pop();
            let Some((next, _)) = lines.next() else { break };
            whole += next;
        }
        let mut rest = whole.chars();
        let unreadable = || PropertyError {
            line,
            what: "\\u must be followed by four hexadecimal digits; write \\\\ for a backslash".to_owned(),
        };
        let key = unescaped(&mut rest, true).ok_or_else(unreadable)?;
        let value = unescaped(&mut value_of(rest.as_str()).chars(), false).ok_or_else(unreadable)?;
        properties.push(Property { line, key, value: value.trim().to_owned() });
    }
    Ok(properties)
}

/// Returns true if the line ends in an unescaped backslash.
fn is_continued(line: &str) -> bool {
    let backslashes = line.len() - line.trim_end_matches('\\').len();
    backslashes % 2 == 1
}

/// Skips the whitespace and the single `=` or `:` that follow a key.
fn value_of(rest: &str) -> &str {
    let rest = rest.trim_start_matches(BLANK);
    rest.strip_prefix(['=', ':']).unwrap_or(rest)
}

/// Unescapes up to the end of the text, or of the key if `is_key`. Returns `None` for an invalid escape.
fn unescaped(rest: &mut Chars<'_>, is_key: bool) -> Option<String> {
    // Collect UTF-16 code units, because an escape can be half of a surrogate pair.
    let mut units: Vec<u16> = Vec::new();
    loop {
        let here = rest.clone();
        let Some(c) = rest.next() else { break };
        if is_key && (c == '=' || c == ':' || BLANK.contains(&c)) {
            *rest = here;
            break;
        }
        let escaped = if c == '\\' { rest.next() } else { None };
        let c = match escaped {
            Some('u') => {
                let digits = rest.as_str().get(..4).filter(|digits| !digits.starts_with('+'))?;
                units.push(u16::from_str_radix(digits, 16).ok()?);
                *rest = rest.as_str()[4..].chars();
                continue;
            }
            Some('t') => '\t',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('f') => '\x0c',
            Some(other) => other,
            None => c,
        };
        units.extend(c.encode_utf16(&mut [0; 2]).iter());
    }
    Some(String::from_utf16_lossy(&units))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn pairs(text: &str) -> Vec<(usize, String, String)> {
        properties(text).expect("valid scenario").into_iter().map(|p| (p.line, p.key, p.value)).collect()
    }

    #[test]
    fn properties_are_read_as_java_does() {
        let text = "# a comment \\\n  acks=all  \nlinger.ms = 5\r\nbatch.size:16384\n! another\n\n retries 3\r\
                    a\\ b\\=c = d = e\nlong = one, \\\n    two\\\\\nempty\n\\u00e4=\\ud83d\\udeb2\\t.\nlast=\\";
        let expected = [
            (2, "acks", "all"),
            (3, "linger.ms", "5"),
            (4, "batch.size", "16384"),
            (7, "retries", "3"),
            (8, "a b=c", "d = e"),
            (9, "long", "one, two\\"),
            (11, "empty", ""),
            (12, "ä", "🚲\t."),
            (13, "last", ""),
        ];
        let expected = expected.map(|(line, key, value)| (line, key.to_owned(), value.to_owned()));
        assert_eq!(pairs(text), expected);
    }

    #[test]
    fn a_broken_escape_is_refused_with_its_line() {
        let error = properties("a=1\npath=C:\\users").expect_err("\\users");
        let expected = "line 2: \\u must be followed by four hexadecimal digits; write \\\\ for a backslash";
        assert_eq!(error.to_string(), expected);
    }

    proptest! {
        #[test]
        fn parsing_never_panics(text in "(?s)[\\\\u0-9a=: #\r\n\\PC]{0,60}") {
            if let Ok(properties) = properties(&text) {
                prop_assert!(properties.is_sorted_by_key(|property| property.line));
            }
        }

        #[test]
        fn escapes_round_trip(key in "\\PC{1,10}", value in "\\PC{0,10}") {
            let escaped = |text: &str| text.chars().flat_map(|c| ['\\', c]).collect::<String>();
            prop_assume!(!key.contains(['u', 't', 'n', 'r', 'f']) && !value.contains(['u', 't', 'n', 'r', 'f']));
            let text = format!("{}={}", escaped(&key), escaped(&value));
            prop_assert_eq!(pairs(&text), [(1, key, value.trim().to_owned())]);
        }
    }
}
