//! Opens files of records that are packed with gzip or zstd, or have a byte order mark.

use std::io::{BufRead, BufReader, Cursor, Read, Result};

use trial_text::utf8_stream;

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

/// Converts text with a byte order mark to UTF-8 without it. Other data passes through unchanged.
pub(super) fn decoded(source: Source) -> Source {
    buffered(utf8_stream(source))
}

/// Like [`decoded`], for one record. It may be binary and only happen to start like a mark, and then stays as it is.
pub(super) fn text_in_utf8(contents: Vec<u8>) -> Vec<u8> {
    let mut text = String::new();
    let is_utf8 = utf8_stream(contents.as_slice()).read_to_string(&mut text).is_ok();
    if is_utf8 && !text.contains(['\0', char::REPLACEMENT_CHARACTER]) { text.into_bytes() } else { contents }
}

fn buffered(source: impl Read + 'static) -> Source {
    Box::new(BufReader::with_capacity(BUFFER, source))
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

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
