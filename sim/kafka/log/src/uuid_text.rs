//! Converts UUIDs to and from Kafka's text format: 22 characters of URL-safe base64 without padding.

use base64::Engine;
use base64::alphabet::URL_SAFE;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};
use trial_wire::Uuid;

/// Like Java's decoder, it ignores the four spare bits of the last character.
const BASE64: GeneralPurpose = GeneralPurpose::new(&URL_SAFE, NO_PAD.with_decode_allow_trailing_bits(true));

/// Writes an id as Kafka does, in URL-safe Base64.
pub fn encode(id: Uuid) -> String {
    BASE64.encode(id.as_bytes())
}

/// Reads an id as Kafka's files have it.
pub fn decode(text: &str) -> Option<Uuid> {
    Uuid::from_slice(&BASE64.decode(text).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses Kafka's own constants: `Uuid.METADATA_TOPIC_ID` is `AAAAAAAAAAAAAAAAAAAAAQ`.
    #[test]
    fn text_matches_kafkas_format() {
        for (id, text) in [
            (0, "AAAAAAAAAAAAAAAAAAAAAA"),
            (1, "AAAAAAAAAAAAAAAAAAAAAQ"),
            (u128::MAX, "_____________________w"),
            (0x0123_4567_89ab_cdef_0123_4567_89ab_cdef, "ASNFZ4mrze8BI0VniavN7w"),
        ] {
            assert_eq!(encode(Uuid::from_u128(id)), text);
            assert_eq!(decode(text), Some(Uuid::from_u128(id)));
        }
        assert_eq!(decode("AAAAAAAAAAAAAAAAAAAAA"), None);
        assert_eq!(decode("AAAAAAAAAAAAAAAAAAAA=="), None);
    }
}
