//! Reads JSON piece by piece, so that each caller builds its own values.
//!
//! Stream tasks read every record with this. The methods are `#[inline]` so that they are compiled with that crate,
//! which a release build optimizes, while it does not optimize this one.

use std::borrow::Cow;

use super::DEPTH_MAX;

type Result<'a, T> = std::result::Result<T, JsonError<'a>>;

/// A position in a JSON text. Like Jackson, it never looks at the text after the first value.
pub struct JsonReader<'a> {
    text: &'a str,
    at: usize,
    depth: usize,
    /// True right after an opening bracket, where no comma is due.
    is_at_first: bool,
    skips_comments: bool,
}

/// A mistake in a JSON text.
#[derive(Debug, thiserror::Error)]
#[error("{problem} at byte {at}")]
pub struct JsonError<'a> {
    /// The whole text.
    pub text: &'a str,
    /// The place of the mistake, in bytes.
    pub at: usize,
    /// The kind of mistake.
    pub problem: JsonProblem,
}

/// A kind of mistake in JSON.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum JsonProblem {
    #[error("expected a JSON value")]
    NoValue,
    #[error("expected a key in double quotes")]
    NoKey,
    #[error("expected `{0}`")]
    Missing(char),
    #[error("expected `,` or `{0}`")]
    Unclosed(char),
    #[error("this string is not closed on its line, or has an invalid escape")]
    InvalidString,
    #[error("expected the end of the text")]
    TrailingText,
    #[error("the JSON is nested more than {DEPTH_MAX} levels deep")]
    TooDeep,
}

impl<'a> JsonReader<'a> {
    /// Starts at the beginning, or after a byte order mark.
    #[inline]
    pub fn new(text: &'a str) -> Self {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        JsonReader { text, at: 0, depth: 0, is_at_first: false, skips_comments: false }
    }

    pub(super) fn with_comments(text: &'a str) -> Self {
        JsonReader { skips_comments: true, ..JsonReader::new(text) }
    }

    /// Skips white space, and returns the next byte.
    #[inline]
    pub fn peek(&mut self) -> Option<u8> {
        loop {
            match *self.text.as_bytes().get(self.at)? {
                b' ' | b'\t' | b'\r' | b'\n' => self.at += 1,
                b'/' if self.skips_comments && self.skip_comment() => {}
                byte => return Some(byte),
            }
        }
    }

    /// Enters an array or object. Call [`Self::next_item`] or [`Self::next_name`] before each of its values.
    #[inline]
    pub fn open(&mut self, bracket: u8) -> Result<'a, ()> {
        self.expect(bracket)?;
        self.depth += 1;
        self.is_at_first = true;
        if self.depth > DEPTH_MAX { Err(self.error(JsonProblem::TooDeep)) } else { Ok(()) }
    }

    /// Returns true if the array has another item, and otherwise leaves it.
    #[inline]
    pub fn next_item(&mut self) -> Result<'a, bool> {
        self.next_before(b']')
    }

    /// Returns the name of the object's next member, or else leaves the object.
    #[inline]
    pub fn next_name(&mut self) -> Result<'a, Option<Cow<'a, str>>> {
        if !self.next_before(b'}')? {
            return Ok(None);
        }
        if self.peek() != Some(b'"') {
            return Err(self.error(JsonProblem::NoKey));
        }

        let name = self.string()?;
        self.expect(b':')?;
        Ok(Some(name))
    }

    /// Reads a string. Only one with escapes is copied.
    #[inline]
    pub fn string(&mut self) -> Result<'a, Cow<'a, str>> {
        self.expect(b'"')?;
        let start = self.at;
        let is_special = |byte: &u8| matches!(byte, b'"' | b'\\' | ..b' ');

        let bytes = &self.text.as_bytes()[start..];
        match bytes.iter().position(is_special) {
            Some(length) if bytes[length] == b'"' => {
                self.at += length + 1;
                Ok(Cow::Borrowed(&self.text[start..start + length]))
            }
            _ => self.escaped_string(start - 1).map(Cow::Owned),
        }
    }

    /// Checks and skips any value, and returns its text.
    #[inline]
    pub fn raw(&mut self) -> Result<'a, &'a str> {
        let first = self.peek();
        let start = self.at;
        match first {
            Some(b'{') => {
                self.open(b'{')?;
                while self.next_name()?.is_some() {
                    self.raw()?;
                }
            }
            Some(b'[') => {
                self.open(b'[')?;
                while self.next_item()? {
                    self.raw()?;
                }
            }
            Some(b'"') => drop(self.string()?),
            _ => self.skip_word()?,
        }
        Ok(&self.text[start..self.at])
    }

    /// Like [`Self::raw`], but leaves out the white space.
    #[inline]
    pub fn compact(&mut self) -> Result<'a, String> {
        let mut value = JsonReader::new(self.raw()?);
        let mut out = String::new();
        while let Some(byte) = value.peek() {
            if byte == b'"' {
                out.push_str(value.raw()?);
            } else {
                out.push(byte.into());
                value.at += 1;
            }
        }
        Ok(out)
    }

    #[inline]
    pub(super) fn error(&self, problem: JsonProblem) -> JsonError<'a> {
        JsonError { text: self.text, at: self.at, problem }
    }

    #[inline]
    fn next_before(&mut self, closing: u8) -> Result<'a, bool> {
        let is_first = std::mem::take(&mut self.is_at_first);
        match self.peek() {
            Some(byte) if byte == closing => {
                self.at += 1;
                self.depth -= 1;
                return Ok(false);
            }
            _ if is_first => {}
            Some(b',') => self.at += 1,
            _ => return Err(self.error(JsonProblem::Unclosed(closing.into()))),
        }
        Ok(true)
    }

    #[inline]
    fn escaped_string(&mut self, quote: usize) -> Result<'a, String> {
        self.at = quote;
        let mut strings = serde_json::Deserializer::from_str(&self.text[quote..]).into_iter();
        let Some(Ok(text)) = strings.next() else { return Err(self.error(JsonProblem::InvalidString)) };
        self.at += strings.byte_offset();
        Ok(text)
    }

    #[inline]
    fn skip_word(&mut self) -> Result<'a, ()> {
        let after = match &self.text.as_bytes()[self.at..] {
            [b'n', b'u', b'l', b'l', after @ ..]
            | [b't', b'r', b'u', b'e', after @ ..]
            | [b'f', b'a', b'l', b's', b'e', after @ ..] => Some(after),
            // Jackson wants white space after a number that stands alone, so a line of CSV is no JSON.
            other => after_number(other)
                .filter(|after| self.depth > 0 || after.first().is_none_or(u8::is_ascii_whitespace)),
        };

        let after = after.filter(|after| !after.first().is_some_and(u8::is_ascii_alphanumeric));
        self.at = self.text.len() - after.ok_or_else(|| self.error(JsonProblem::NoValue))?.len();
        Ok(())
    }

    #[cold]
    fn skip_comment(&mut self) -> bool {
        let rest = &self.text[self.at..];
        self.at += match rest.as_bytes() {
            [b'/', b'/', ..] => rest.find('\n').unwrap_or(rest.len()),
            [b'/', b'*', ..] => rest[2..].find("*/").map_or(rest.len(), |length| length + 4),
            _ => return false,
        };
        true
    }

    #[inline]
    fn expect(&mut self, byte: u8) -> Result<'a, ()> {
        if self.peek() != Some(byte) {
            return Err(self.error(JsonProblem::Missing(byte.into())));
        }
        self.at += 1;
        Ok(())
    }
}

/// Returns the bytes after the number that `bytes` begin with.
#[inline]
fn after_number(bytes: &[u8]) -> Option<&[u8]> {
    let mut rest = match bytes {
        [b'0', rest @ ..] | [b'-', b'0', rest @ ..] => rest,
        [b'-', digits @ ..] | digits => after_digits(digits)?,
    };
    if let [b'.', digits @ ..] = rest {
        rest = after_digits(digits)?;
    }
    if let [b'e' | b'E', b'+' | b'-', digits @ ..] | [b'e' | b'E', digits @ ..] = rest {
        rest = after_digits(digits)?;
    }
    Some(rest)
}

#[inline]
fn after_digits(bytes: &[u8]) -> Option<&[u8]> {
    let count = bytes.iter().take_while(|byte| byte.is_ascii_digit()).count();
    (count > 0).then(|| &bytes[count..])
}
