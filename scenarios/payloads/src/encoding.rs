//! Decodes text files: handles gzip, zstd, byte order marks and UTF-16.

use std::io::{BufRead, BufReader, Cursor, Read, Result};

/// The number of leading bytes used to detect a file's format.
const HEAD: u64 = 8 << 10;
/// Read buffer size in bytes.
pub(super) const BUFFER: usize = 256 << 10;

pub(super) type Source = Box<dyn BufRead>;

/// Returns the first bytes of `source`, and a reader that still yields all of it.
pub(super) fn peek(mut source: Source) -> Result<(Vec<u8>, Source)> {
    let mut head = Vec::new();
    source.by_ref().take(HEAD).read_to_end(&mut head)?;
    Ok((head.clone(), Box::new(Cursor::new(head).chain(source))))
}

/// Decompresses gzip and zstd, detected by magic number. Other data passes through unchanged.
pub(super) fn decompressed(source: Source) -> Result<Source> {
    let (head, source) = peek(source)?;
    Ok(match head.as_slice() {
        [0x1f, 0x8b, ..] => buffered(flate2::bufread::MultiGzDecoder::new(source)),
        // The second pattern is a skippable frame, which parallel compressors write first.
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => {
            buffered(zstd::Decoder::with_buffer(source)?)
        }
        _ => source,
    })
}

/// Converts UTF-16 to UTF-8 and strips the byte order mark.
pub(super) fn decoded(source: Source) -> Result<Source> {
    let (head, mut source) = peek(source)?;
    let (big_endian, mark) = match head.as_slice() {
        [0xef, 0xbb, 0xbf, ..] => {
            source.consume(3);
            return Ok(source);
        }
        [0xff, 0xfe, ..] => (false, 2),
        [0xfe, 0xff, ..] => (true, 2),
        // No byte order mark: UTF-16 text almost always starts with two ASCII characters (RFC 4627, section
        // 3).
        [1..=255, 0, 1..=255, 0, ..] => (false, 0),
        [0, 1..=255, 0, 1..=255, ..] => (true, 0),
        _ => return Ok(source),
    };
    source.consume(mark);
    Ok(buffered(Utf16 { source, big_endian, held: None, text: Cursor::default() }))
}

/// Like [`decoded`], but for data that may be binary: decodes only if there is a byte order mark.
pub(super) fn decoded_if_marked(source: Source) -> Result<Source> {
    let (head, source) = peek(source)?;
    if is_marked(&head) { decoded(source) } else { Ok(source) }
}

fn is_marked(contents: &[u8]) -> bool {
    matches!(contents, [0xef, 0xbb, 0xbf, ..] | [0xff, 0xfe, ..] | [0xfe, 0xff, ..])
}

/// Converts text to UTF-8 without a byte order mark. Unmarked data that is not UTF-16 is returned unchanged.
pub(super) fn to_utf8(text: Vec<u8>) -> Vec<u8> {
    let mut utf8 = Vec::with_capacity(text.len());
    let decoded = decoded(Box::new(Cursor::new(text))).and_then(|mut source| source.read_to_end(&mut utf8));
    decoded.expect("in-memory reads cannot fail");
    utf8
}

/// Converts a file to UTF-8 if it has a byte order mark and is valid text. Otherwise returns it unchanged.
pub(super) fn text_in_utf8(contents: Vec<u8>) -> Vec<u8> {
    if !is_marked(&contents) {
        return contents;
    }
    let text = to_utf8(contents.clone());
    let is_text =
        std::str::from_utf8(&text).is_ok_and(|text| !text.contains(['\0', char::REPLACEMENT_CHARACTER]));
    if is_text { text } else { contents }
}

fn buffered(source: impl Read + 'static) -> Source {
    Box::new(BufReader::with_capacity(BUFFER, source))
}

/// Transcodes UTF-16 to UTF-8, replacing invalid sequences with U+FFFD.
struct Utf16 {
    source: Source,
    big_endian: bool,
    /// A high surrogate whose low surrogate is in the next chunk.
    held: Option<u16>,
    text: Cursor<String>,
}

impl Utf16 {
    /// Decodes the next chunk. Leaves `text` empty at the end of the input.
    fn refill(&mut self) -> Result<()> {
        let mut bytes = Vec::with_capacity(HEAD as usize);
        self.source.by_ref().take(HEAD).read_to_end(&mut bytes)?;
        let unit = |pair: &[u8]| match (pair, self.big_endian) {
            ([high, low], true) | ([low, high], false) => u16::from_be_bytes([*high, *low]),
            _ => u16::from(u8::MAX) << 8 | 0xfd,
        };
        let mut units: Vec<u16> = self.held.take().into_iter().chain(bytes.chunks(2).map(unit)).collect();
        if !bytes.is_empty() {
            self.held = units.pop_if(|unit| (0xd800..0xdc00).contains(unit));
        }
        let characters = char::decode_utf16(units).map(|c| c.unwrap_or(char::REPLACEMENT_CHARACTER));
        self.text = Cursor::new(characters.collect());
        Ok(())
    }
}

impl Read for Utf16 {
    fn read(&mut self, into: &mut [u8]) -> Result<usize> {
        if self.text.position() == self.text.get_ref().len() as u64 {
            self.refill()?;
            // The chunk may have held only a high surrogate.
            if self.text.get_ref().is_empty() && self.held.is_some() {
                self.refill()?;
            }
        }
        self.text.read(into)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    fn utf16(text: &str, big_endian: bool) -> Vec<u8> {
        let bytes = |unit: u16| if big_endian { unit.to_be_bytes() } else { unit.to_le_bytes() };
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn a_text_is_the_same_in_every_encoding() {
        // Spans several reads, with surrogate pairs at both odd and even offsets.
        let text = "{\"city\":\"Malmö\",\"note\":\"x🚲🚲\"}\r\n".repeat(2_000);
        let marked = format!("\u{feff}{text}");
        for (name, bytes) in [
            ("UTF-8", text.clone().into_bytes()),
            ("UTF-8 with a mark", marked.clone().into_bytes()),
            ("UTF-16LE", utf16(&marked, false)),
            ("UTF-16BE", utf16(&marked, true)),
            ("UTF-16LE without a mark", utf16(&text, false)),
            ("UTF-16BE without a mark", utf16(&text, true)),
        ] {
            assert!(to_utf8(bytes) == text.as_bytes(), "{name}");
        }
    }

    #[test]
    fn incomplete_characters_are_replaced() {
        let mut cut = utf16("\u{feff}ab🚲", false);
        cut.truncate(cut.len() - 2);
        assert_eq!(to_utf8(cut.clone()), "ab\u{fffd}".as_bytes());
        cut.truncate(cut.len() - 1);
        assert_eq!(to_utf8(cut), "ab\u{fffd}".as_bytes());
        assert_eq!(to_utf8(vec![0xff, 0xfe]), b"");
        assert_eq!(to_utf8(Vec::new()), b"");
    }

    #[test]
    fn decompresses_multi_frame_files() {
        let gzip = |text: &str| {
            let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            encoder.write_all(text.as_bytes()).expect("in-memory writes cannot fail");
            encoder.finish().expect("in-memory writes cannot fail")
        };
        let zstd =
            |text: &str| zstd::bulk::compress(text.as_bytes(), 1).expect("in-memory writes cannot fail");
        let skipped = [0x50, 0x2a, 0x4d, 0x18, 4, 0, 0, 0, 1, 2, 3, 4].to_vec();
        for packed in [[gzip("one,"), gzip("two")], [zstd("one,"), zstd("two")], [skipped, zstd("one,two")]]
            .map(|p| p.concat())
        {
            let mut text = String::new();
            let mut source = decompressed(Box::new(Cursor::new(packed))).expect("valid compressed data");
            source.read_to_string(&mut text).expect("valid compressed data");
            assert_eq!(text, "one,two");
        }
    }
}
