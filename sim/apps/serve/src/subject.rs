//! Formats a certificate's subject like Java's `X500Principal.getName()`, so that Kafka's ACLs match it.

use x509_cert::attr::AttributeTypeAndValue;
use x509_cert::der::{self, Encode, Tag, Tagged};
use x509_cert::name::Name;

/// The attribute types that have a keyword in RFC 2253.
const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

pub(crate) fn rfc_2253(subject: &Name) -> der::Result<String> {
    let mut parts = Vec::new();
    for part in subject.iter_rdn() {
        parts.push(part.iter().map(attribute).collect::<der::Result<Vec<_>>>()?.join("+"));
    }
    parts.reverse();
    Ok(parts.join(","))
}

fn attribute(attribute: &AttributeTypeAndValue) -> der::Result<String> {
    let oid = attribute.oid.to_string();
    let keyword = KEYWORDS.iter().find_map(|(known, keyword)| (*known == oid).then_some(*keyword));
    if let (Some(keyword), Some(text)) = (keyword, text(attribute.value.tag(), attribute.value.value())) {
        return Ok(format!("{keyword}={}", escape(&text)));
    }
    let digits: Vec<String> = attribute.value.to_der()?.iter().map(|byte| format!("{byte:02x}")).collect();
    Ok(format!("{}=#{}", keyword.unwrap_or(&oid), digits.concat()))
}

fn text(tag: Tag, bytes: &[u8]) -> Option<String> {
    match tag {
        Tag::PrintableString | Tag::Utf8String | Tag::Ia5String | Tag::GeneralString => {
            String::from_utf8(bytes.to_vec()).ok()
        }
        Tag::TeletexString => Some(bytes.iter().copied().map(char::from).collect()),
        Tag::BmpString => {
            let (units, []) = bytes.as_chunks() else { return None };
            char::decode_utf16(units.iter().copied().map(u16::from_be_bytes)).map(Result::ok).collect()
        }
        _ => None,
    }
}

fn escape(text: &str) -> String {
    const BLANK: [char; 2] = [' ', '\r'];
    let inner = text.len() - text.trim_start_matches(BLANK).len()..text.trim_end_matches(BLANK).len();
    let mut escaped = String::new();
    for (index, c) in text.char_indices() {
        match c {
            '\0' => escaped.push_str("\\00"),
            _ if ",=+<>#;\"\\".contains(c) || !inner.contains(&index) => escaped.extend(['\\', c]),
            _ => escaped.push(c),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subjects_read_as_in_java() {
        for (subject, expected) in [
            ("CN=alice,OU=a+OU=b,DC=org", "CN=alice,OU=a+OU=b,DC=org"),
            ("emailAddress=a@b,CN=alice", "1.2.840.113549.1.9.1=#1603614062,CN=alice"),
            ("serialNumber=12", "2.5.4.5=#13023132"),
            (r"O=\ \ a\,b\=c#d\ ", r"O=\ \ a\,b\=c\#d\ "),
        ] {
            assert_eq!(rfc_2253(&subject.parse().unwrap()).unwrap(), expected);
        }
    }
}
