//! Decodes text files as editors and shells save them.

/// Decodes UTF-8 or UTF-16, with or without a byte order mark. Bytes that are not UTF-8 count as Latin-1.
/// Marks at the start of later lines, left by joining files, are dropped too.
pub fn decode_text(bytes: &[u8]) -> String {
    let utf16 = |unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes.as_chunks().0.iter().copied().map(unit).collect();
        String::from_utf16_lossy(&units)
    };
    let text = match bytes {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => utf16(u16::from_le_bytes),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => utf16(u16::from_be_bytes),
        _ => bytes.utf8_chunks().fold(String::new(), |mut text, chunk| {
            text.push_str(chunk.valid());
            text.extend(chunk.invalid().iter().copied().map(char::from));
            text
        }),
    };
    text.trim_start_matches('\u{feff}').replace("\n\u{feff}", "\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_encoding_gives_the_same_text() {
        for text in ["a\nö", "\u{feff}a\nö", "\u{feff}a\n\u{feff}ö"] {
            assert_eq!(decode_text(text.as_bytes()), "a\nö");
            for order in [u16::to_le_bytes, u16::to_be_bytes] {
                assert_eq!(decode_text(&text.encode_utf16().flat_map(order).collect::<Vec<_>>()), "a\nö");
            }
        }
        assert_eq!(decode_text(b"a\n\xf6"), "a\nö");
    }
}
