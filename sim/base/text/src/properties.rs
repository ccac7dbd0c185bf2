//! Parses `.properties` files with the syntax of `java.util.Properties`.
//!
//! Java assumes Latin-1, but editors save other encodings too, so the bytes are decoded like any text file's. The crate
//! `java-properties` cannot replace this parser: it refuses the escaped surrogate pairs that Java itself writes.

use crate::decode_text;

/// One property, which may span several continued lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The line it starts on, counting from 1.
    pub line: usize,
    /// The name.
    pub key: String,
    /// The value, with any trailing whitespace.
    pub value: String,
}

/// A parse error and its line number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Malformed {
    /// The line, counting from 1.
    pub line: usize,
    /// The problem and how to fix it.
    pub what: String,
}

/// Parses a file, keeping the order of its properties.
///
/// # Errors
/// [`Malformed`] for an invalid escape, or a file that is not text.
pub fn parse(bytes: &[u8]) -> Result<Vec<Entry>, Malformed> {
    let text = decode_text(bytes);
    // Such a file would parse, as settings that nobody knows.
    if let Some(index) = natural_lines(&text).position(|line| line.contains('\0')) {
        return Err(Malformed {
            line: index + 1,
            what: "the file contains NUL bytes; save it as UTF-8".to_owned(),
        });
    }

    let mut lines = natural_lines(&text).zip(1..);
    let mut entries = Vec::new();
    while let Some((first, line)) = lines.next() {
        let first = first.trim_start_matches(BLANKS);
        if first.is_empty() || first.starts_with(['#', '!']) {
            continue;
        }
        let mut logical = first.to_owned();
        while is_continued(&logical) {
            logical.pop();
            let Some((next, _)) = lines.next() else { break };
            logical.push_str(next.trim_start_matches(BLANKS));
        }
        let (key, value) = split(&logical);
        let unescaped = |text| unescape(text).map_err(|what| Malformed { line, what });
        entries.push(Entry { line, key: unescaped(key)?, value: unescaped(value)? });
    }
    Ok(entries)
}

/// The whitespace that Java skips around keys.
const BLANKS: [char; 3] = [' ', '\t', '\x0c'];

/// Splits on LF, CR or CRLF.
fn natural_lines(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let text = rest?;
        let Some(end) = text.find(['\n', '\r']) else {
            rest = None;
            return Some(text);
        };
        let after = if text[end..].starts_with("\r\n") { end + 2 } else { end + 1 };
        rest = Some(&text[after..]);
        Some(&text[..end])
    })
}

/// Returns true if the line ends with an unescaped backslash.
fn is_continued(line: &str) -> bool {
    let backslashes = line.bytes().rev().take_while(|byte| *byte == b'\\').count();
    backslashes % 2 == 1
}

/// Splits key from value. The separator is whitespace, or `=` or `:` with optional whitespace around it.
fn split(line: &str) -> (&str, &str) {
    let mut escaped = false;
    let end = line.find(|c: char| {
        let ends = !escaped && (BLANKS.contains(&c) || c == '=' || c == ':');
        escaped = c == '\\' && !escaped;
        ends
    });
    let (key, rest) = line.split_at(end.unwrap_or(line.len()));
    let rest = rest.trim_start_matches(BLANKS);
    (key, rest.strip_prefix(['=', ':']).unwrap_or(rest).trim_start_matches(BLANKS))
}

fn unescape(text: &str) -> Result<String, String> {
    let mut out = String::with_capacity(text.len());
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match c {
            '\\' => match chars.next() {
                Some('t') => out.push('\t'),
                Some('n') => out.push('\n'),
                Some('r') => out.push('\r'),
                Some('f') => out.push('\x0c'),
                Some('u') => out.push(unicode(&mut chars)?),
                Some(other) => out.push(other),
                None => {}
            },
            c => out.push(c),
        }
    }
    Ok(out)
}

/// Decodes a `\uXXXX` escape, or two of them for a surrogate pair.
fn unicode(chars: &mut std::str::Chars<'_>) -> Result<char, String> {
    let wrong = || {
        "\\u must be followed by four hexadecimal digits, as in \\u00fc; write \\\\u for a backslash and a u"
            .to_owned()
    };
    let unit = |chars: &mut std::str::Chars<'_>| {
        let digits = chars.as_str().get(..4).filter(|digits| digits.bytes().all(|b| b.is_ascii_hexdigit()));
        let unit = u16::from_str_radix(digits.ok_or_else(wrong)?, 16).map_err(|_| wrong())?;
        chars.nth(3);
        Ok::<_, String>(unit)
    };
    let first = unit(chars)?;
    let mut units = vec![first];
    if (0xd800..0xdc00).contains(&first) && chars.as_str().starts_with("\\u") {
        chars.nth(1);
        units.push(unit(chars)?);
    }
    char::decode_utf16(units).next().and_then(Result::ok).ok_or_else(|| {
        format!("\\u{first:04x} is an unpaired surrogate; a pair must end with \\udc00 to \\udfff")
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn pairs(text: impl AsRef<[u8]>) -> Vec<(usize, String, String)> {
        let entries = parse(text.as_ref()).expect("it is well formed");
        entries.into_iter().map(|Entry { line, key, value }| (line, key, value)).collect()
    }

    fn pair(line: usize, key: &str, value: &str) -> (usize, String, String) {
        (line, key.to_owned(), value.to_owned())
    }

    /// Examples from the `java.util.Properties.load` docs. Unspecified cases follow Java 21.
    #[test]
    fn keys_and_values_are_separated_as_in_java() {
        let text = "Truth = Beauty\n Truth:Beauty\nTruth\t\t\t:Beauty\n\n# no = 1\n ! no = 2\n\
                    fruits apple, banana, pear, \\\n    cantaloupe, \\\n  kiwi\r\ncheeses\r\
                    a\\:b\\=c\\ d= = x \nempty=\n=v\nwin=C\\:\\\\certs\nlast=1\\";
        let expected = [
            pair(1, "Truth", "Beauty"),
            pair(2, "Truth", "Beauty"),
            pair(3, "Truth", "Beauty"),
            pair(7, "fruits", "apple, banana, pear, cantaloupe, kiwi"),
            pair(10, "cheeses", ""),
            pair(11, "a:b=c d", "= x "),
            pair(12, "empty", ""),
            pair(13, "", "v"),
            pair(14, "win", "C:\\certs"),
            pair(15, "last", "1"),
        ];
        assert_eq!(pairs(text), expected);
    }

    #[test]
    fn escapes_are_characters() {
        assert_eq!(pairs(r"k=\u00fc\t\q\uD83D\uDE00"), [pair(1, "k", "ü\tq😀")]);
        let wrong = |text: &str| parse(text.as_bytes()).expect_err("it is malformed");
        assert_eq!(wrong("\n\nk=C:\\users\\x").line, 3);
        assert!(wrong("k=\\u12").what.starts_with("\\u must be followed by four hexadecimal digits"));
        assert!(wrong("k=\\u00é9").what.starts_with("\\u must be followed by four hexadecimal digits"));
        assert!(wrong("k=\\ud83d.").what.starts_with("\\ud83d is an unpaired surrogate"));
    }

    #[test]
    fn every_encoding_gives_the_same() {
        let text = "sasl.password=Zürich\r\n# ß\r\nacks = all\r\n";
        let expected = [pair(1, "sasl.password", "Zürich"), pair(3, "acks", "all")];
        let latin1: Vec<u8> = text.chars().map(|c| c as u8).collect();
        let marked = format!("\u{feff}{text}");
        let wide = |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
        let files: [Vec<u8>; 5] = [
            text.into(),
            latin1,
            marked.clone().into(),
            wide(&marked, u16::to_le_bytes),
            wide(&marked, u16::to_be_bytes),
        ];
        for file in files {
            assert_eq!(pairs(&file), expected, "{file:x?}");
        }
        assert_eq!(parse(b"a=1\nb=\0").unwrap_err().line, 2);
        let unmarked: Vec<u8> = wide(text, u16::to_le_bytes);
        assert_eq!(parse(&unmarked).unwrap_err().what, "the file contains NUL bytes; save it as UTF-8");
    }

    proptest! {
        #[test]
        fn escapes_round_trip(key in "[^\\x00]{1,9}", value in "[^\\x00]{0,20}") {
            let escape = |text: &str| -> String {
                text.encode_utf16().map(|unit| format!("\\u{unit:04x}")).collect()
            };
            let text = format!("{} {}", escape(&key), escape(&value));
            prop_assert_eq!(pairs(text), [pair(1, &key, &value)]);
        }

        #[test]
        fn arbitrary_bytes_do_not_panic(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            if let Ok(entries) = parse(&bytes) {
                prop_assert!(entries.iter().all(|entry| entry.line >= 1));
            }
        }
    }
}
