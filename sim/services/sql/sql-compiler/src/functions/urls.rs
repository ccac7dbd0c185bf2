//! Functions on URLs.

use trial_streams_operators::Value;

use super::Kind::*;
use super::uri::{Uri, cut};
use super::{Args, Function, function, of};

pub(super) static FUNCTIONS: &[Function] = &[
    function("URL_DECODE_PARAM", &[Str], Str, |a| of(decode(&a.str(0)?.replace('+', " "))?)),
    function("URL_ENCODE_PARAM", &[Str], Str, |a| of(a.str(0)?.bytes().map(encode).collect::<String>())),
    function("URL_EXTRACT_FRAGMENT", &[Str], Str, |a| of(parse(a)?.fragment.and_then(decode))),
    function("URL_EXTRACT_HOST", &[Str], Str, |a| of(parse(a)?.host)),
    function("URL_EXTRACT_PARAMETER", &[Str, Str], Str, parameter),
    function("URL_EXTRACT_PATH", &[Str], Str, |a| of(parse(a)?.path.and_then(decode))),
    function("URL_EXTRACT_PORT", &[Str], Int, |a| of(parse(a)?.port)),
    function("URL_EXTRACT_PROTOCOL", &[Str], Str, |a| of(parse(a)?.scheme)),
    function("URL_EXTRACT_QUERY", &[Str], Str, |a| of(parse(a)?.query.and_then(decode))),
];

fn parse<'a>(args: &'a Args) -> Option<Uri<'a>> {
    args.check(Uri::parse(args.str(0)?).ok_or("it is not a valid URL"))
}

fn parameter(args: &Args) -> Option<Value> {
    let query = parse(args)?.query.and_then(decode);
    let name = args.str(1)?;
    let mut pairs = query.iter().flat_map(|query| query.split('&')).map(|pair| cut(pair, '='));
    of(pairs.find(|(known, _)| *known == name).map(|(_, value)| value.unwrap_or_default()))
}

fn encode(byte: u8) -> String {
    match byte {
        b' ' => "+".into(),
        _ if byte.is_ascii_alphanumeric() || b"-_.*".contains(&byte) => char::from(byte).into(),
        _ => format!("%{byte:02X}"),
    }
}

fn decode(text: &str) -> Option<String> {
    let mut parts = text.split('%');
    let mut bytes = Vec::from(parts.next()?);
    for part in parts {
        let (hex, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(hex, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    Some(String::from_utf8_lossy(&bytes).into())
}
