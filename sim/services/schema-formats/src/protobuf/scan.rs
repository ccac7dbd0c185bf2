//! Bounds a text before the parser sees it.
//!
//! The parser copies the name after `extend` into each field of the block, so a long name with many fields takes
//! quadratic memory. Fields and blocks are counted here too, since the parser builds all of them before it returns.

use crate::{Limit, SchemaError};

pub(super) fn check(text: &str) -> Result<(), SchemaError> {
    let mut tokens = Tokens { rest: text }.peekable();
    let mut members = 0;
    let mut blocks = 0;
    let mut brackets = 0_usize;
    let mut is_option = false;

    while let Some(token) = tokens.next() {
        match token {
            "extend" => {
                let mut length = 0;
                while let Some(part) = tokens.next_if(|part| part.bytes().all(is_in_name)) {
                    length += part.len();
                }
                Limit::Name.check(length)?;
                blocks += usize::from(tokens.peek() == Some(&"{"));
            }
            "option" | "syntax" => is_option = true,
            ";" | "{" | "}" => is_option = false,
            "[" => brackets += 1,
            "]" => brackets = brackets.saturating_sub(1),
            "=" if brackets == 0 && !is_option => members += 1,
            _ => {}
        }
        Limit::Fields.check(members.max(blocks))?;
    }
    Ok(())
}

fn is_in_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || byte == b'.'
}

/// Splits a text into dotted words, strings and single characters, and skips comments.
struct Tokens<'a> {
    rest: &'a str,
}

impl<'a> Iterator for Tokens<'a> {
    type Item = &'a str;

    fn next(&mut self) -> Option<&'a str> {
        loop {
            let rest = self.rest.trim_start();
            let (length, is_comment) = match rest.as_bytes() {
                [] => return None,
                [b'/', b'/', ..] => (rest.find('\n').unwrap_or(rest.len()), true),
                [b'/', b'*', ..] => (rest[2..].find("*/").map_or(rest.len(), |length| length + 4), true),
                [quote @ (b'"' | b'\''), inside @ ..] => (1 + string_length(*quote, inside), false),
                bytes => (bytes.iter().take_while(|byte| is_in_name(**byte)).count().max(1), false),
            };

            let token;
            (token, self.rest) = rest.split_at(rest.ceil_char_boundary(length));
            if !is_comment {
                return Some(token);
            }
        }
    }
}

/// Counts the bytes up to and with the closing quote. A string also ends with its line.
fn string_length(quote: u8, inside: &[u8]) -> usize {
    let mut is_escaped = false;
    let end = inside.iter().position(|&byte| {
        let ends = byte == b'\n' || (byte == quote && !is_escaped);
        is_escaped = byte == b'\\' && !is_escaped;
        ends
    });
    end.map_or(inside.len(), |end| end + 1)
}
