//! Conversions between bytes, text and numbers.

use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD, Engine};
use trial_streams_operators::Value;
use uuid::{Builder, Uuid};

use super::Kind::*;
use super::{Args, Function, function, of};

pub(super) static FUNCTIONS: &[Function] = &[
    function("BIGINT_FROM_BYTES", &[Bytes, Optional, Str], BigInt, |a| of(i64::from_be_bytes(ordered(a)?))),
    function("DOUBLE_FROM_BYTES", &[Bytes, Optional, Str], Double, |a| of(f64::from_be_bytes(ordered(a)?))),
    function("ENCODE", &[Str, Str, Str], Str, recode),
    function("FROM_BYTES", &[Bytes, Str], Str, |a| of(to_text(a.bytes(0)?, a.str(1)?)?)),
    function("INT_FROM_BYTES", &[Bytes, Optional, Str], Int, |a| of(i32::from_be_bytes(ordered(a)?))),
    function("TO_BYTES", &[Str, Str], Bytes, |a| of(to_bytes(a.str(0)?, a.str(1)?)?)),
    function("UUID", &[], Str, |a| {
        of(Builder::from_random_bytes(a.noise().to_be_bytes()).into_uuid().to_string())
    }),
    function("UUID", &[Bytes], Str, |a| of(Uuid::from_slice(a.bytes(0)?).ok()?.to_string())),
];

/// Returns the bytes of a number, the most significant first.
fn ordered<const N: usize>(args: &Args) -> Option<[u8; N]> {
    let mut bytes: [u8; N] = args.bytes(0)?.try_into().ok()?;
    match args.str_or(1, "BIG_ENDIAN")?.to_uppercase().as_str() {
        "BIG_ENDIAN" => {}
        "LITTLE_ENDIAN" => bytes.reverse(),
        _ => return None,
    }
    Some(bytes)
}

fn recode(args: &Args) -> Option<Value> {
    let text = to_text(&to_bytes(args.str(0)?, args.str(1)?)?, args.str(2)?)?;
    of(if args.str(2)?.eq_ignore_ascii_case("hex") { text.to_lowercase() } else { text })
}

fn to_bytes(text: &str, encoding: &str) -> Option<Vec<u8>> {
    match encoding.to_lowercase().as_str() {
        "utf8" => Some(text.into()),
        "ascii" => Some(text.chars().map(|c| if c.is_ascii() { c as u8 } else { b'?' }).collect()),
        "base64" => BASE64_STANDARD_NO_PAD.decode(text.replace(['=', '\r', '\n'], "")).ok(),
        "hex" => {
            let digits = match text.strip_prefix("0x") {
                Some(digits) => "0".repeat(digits.len() % 2) + digits,
                None if text.starts_with(['x', 'X']) => {
                    text[1..].strip_prefix('\'')?.strip_suffix('\'')?.into()
                }
                None => text.into(),
            };
            (0..digits.len())
                .step_by(2)
                .map(|at| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok())
                .collect()
        }
        _ => None,
    }
}

fn to_text(bytes: &[u8], encoding: &str) -> Option<String> {
    Some(match encoding.to_lowercase().as_str() {
        "utf8" => String::from_utf8_lossy(bytes).into(),
        "ascii" => bytes
            .iter()
            .map(|&byte| if byte.is_ascii() { byte.into() } else { char::REPLACEMENT_CHARACTER })
            .collect(),
        "base64" => BASE64_STANDARD.encode(bytes),
        "hex" => bytes.iter().map(|byte| format!("{byte:02X}")).collect(),
        _ => return None,
    })
}
