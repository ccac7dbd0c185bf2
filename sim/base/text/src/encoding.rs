//! Decodes text files as editors and shells save them.
//!
//! UTF-16 needs its byte order mark, which Notepad and PowerShell write.

use std::io::Read;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs_io::DecodeReaderBytesBuilder;

/// Decodes a file by its byte order mark, or else as UTF-8 or the likeliest older encoding.
///
/// Each line is decoded alone, because files are joined, and appended to by other programs. A stray byte then cannot
/// garble the other lines.
pub fn decode_text(bytes: &[u8]) -> String {
    let mut narrow = Vec::with_capacity(bytes.len());
    utf8_stream(bytes).read_to_end(&mut narrow).expect("memory can be read");

    let mut text = String::with_capacity(narrow.len());
    for line in narrow.split_inclusive(|byte| *byte == b'\n') {
        let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
        detector.feed(line, true);
        // A Western domain decides close calls for Latin-1, which Java assumes for properties.
        let (decoded, ..) = detector.guess(Some(b"de"), Utf8Detection::Allow).decode(line);
        text += &decoded;
    }
    text
}

/// Turns a stream with a byte order mark into UTF-8 without it, so that it can be cut at line breaks. Any other stream
/// passes unchanged.
pub fn utf8_stream(source: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(source)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marked_forms(text: &str) -> [Vec<u8>; 3] {
        let marked = format!("\u{feff}{text}");
        let wide = |order: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(order).collect();
        [wide(u16::to_le_bytes), wide(u16::to_be_bytes), marked.clone().into_bytes()]
    }

    #[test]
    fn a_byte_order_mark_decides() {
        for bytes in marked_forms("a\n\u{feff}ö🚲") {
            assert_eq!(decode_text(&bytes), "a\nö🚲");
        }
    }

    #[test]
    fn a_stray_byte_leaves_the_other_lines_alone() {
        let bytes = [b"# caf\xe9\n", "city=Zürich\n障害\n".as_bytes(), &"µs".as_bytes()[..1]].concat();
        assert!(decode_text(&bytes).starts_with("# café\ncity=Zürich\n障害\n"));
    }

    #[test]
    fn short_texts_in_latin_1_keep_their_letters() {
        for text in [
            "a\nö",
            "café",
            "password=Zürich",
            "# Größe\nacks=all",
            "año;señal",
            "5 µs",
            "25 °C",
            "pw=§£x",
            "Malmö,Århus",
        ] {
            let bytes = Vec::from_iter(text.chars().map(|letter| letter as u8));
            assert_eq!(decode_text(&bytes), text);
        }
    }

    #[test]
    fn a_stream_changes_only_after_a_mark() {
        let read = |bytes: &[u8]| {
            let mut all = Vec::new();
            utf8_stream(bytes).read_to_end(&mut all).unwrap();
            all
        };
        let text = "{\"city\":\"Malmö\",\"note\":\"x🚲🚲\"}\r\n".repeat(2_000);
        for bytes in marked_forms(&text) {
            assert!(read(&bytes) == text.as_bytes());
        }
        assert_eq!(read(b"a\0\xf6\xff"), b"a\0\xf6\xff");
        assert_eq!(read(b"\xff\xfe"), b"");
    }
}
