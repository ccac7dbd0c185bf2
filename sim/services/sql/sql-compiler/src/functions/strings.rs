//! Functions on strings. Positions count UTF-16 units from 1, as in ksqlDB.

use std::ops::Range;

use trial_streams_operators::{Type, Value};

use super::Kind::*;
use super::{Args, Function, Kind, LENGTH_MAX, TOO_LARGE, TOO_LONG, array_of, can_repeat, function, of};

const PARTIAL_MASK: &[Kind] = &[Str, Int, Optional, Str, Str, Str, Str];
pub(super) const STRING_MAP: Kind = Derived(|_| Type::String.map_to(Type::String));

pub(super) static FUNCTIONS: &[Function] = &[
    function("CHR", &[Int], Str, |a| of(char::from_u32(a.int(0)?.try_into().ok()?)?.to_string())),
    function("CHR", &[Str], Str, unescape),
    function("CONCAT", &[Text, More], Text, |a| concat(a, 0, &[])),
    function("CONCAT_WS", &[Text, Text, More], Text, |a| concat(a, 1, raw(a.get(0)?))),
    function("INITCAP", &[Str], Str, capitalize),
    function("INSTR", &[Str, Str, Optional, Int, Int], Int, |a| of(find(a).map_or(0, |at| at as i32 + 1))),
    function("LCASE", &[Str], Str, |a| of(a.str(0)?.to_lowercase())),
    function("LEN", &[Str], Int, |a| of(a.str(0)?.encode_utf16().count() as i32)),
    function("LEN", &[Bytes], Int, |a| of(a.bytes(0)?.len() as i32)),
    function("LIKE", &[Str, Str, Optional, Str], Boolean, like),
    function("LPAD", &[Text, Int, Text], Text, |a| pad(a, |text, padding| [padding, text])),
    function("MASK", &[Str, Optional, Str, Str, Str, Str], Str, |a| mask(a, 1, &|_, _| true)),
    function("MASK_KEEP_LEFT", PARTIAL_MASK, Str, |a| mask_part(a, |before, _, count| before >= count)),
    function("MASK_KEEP_RIGHT", PARTIAL_MASK, Str, |a| mask_part(a, |_, after, count| after >= count)),
    function("MASK_LEFT", PARTIAL_MASK, Str, |a| mask_part(a, |before, _, count| before < count)),
    function("MASK_RIGHT", PARTIAL_MASK, Str, |a| mask_part(a, |_, after, count| after < count)),
    function("REPLACE", &[Str, Str, Str], Str, replace),
    function("RPAD", &[Text, Int, Text], Text, |a| pad(a, |text, padding| [text, padding])),
    function("SPLIT", &[Str, Str], Strings, split),
    function("SPLIT", &[Bytes, Bytes], Derived(|_| Type::Bytes.array()), split_bytes),
    function("SPLIT_TO_MAP", &[Str, Str, Str], STRING_MAP, split_to_map),
    function("SUBSTRING", &[Text, Int, Optional, Int], Text, substring),
    function("TRIM", &[Str], Str, |a| of(a.str(0)?.trim_matches(|c| c <= ' '))),
    function("UCASE", &[Str], Str, |a| of(a.str(0)?.to_uppercase())),
];

fn raw(text: &Value) -> &[u8] {
    if let Value::Bytes(bytes) = text { bytes } else { text.as_str().unwrap_or_default().as_bytes() }
}

/// Lists the units that positions count in a string or in bytes.
fn units(text: &Value) -> Vec<u16> {
    text.as_str().map_or_else(
        || raw(text).iter().map(|byte| u16::from(*byte)).collect(),
        |text| text.encode_utf16().collect(),
    )
}

fn from_units(units: &[u16], ty: &Type) -> Option<Value> {
    match ty {
        Type::Bytes => of(units.iter().map(|unit| *unit as u8).collect::<Vec<_>>()),
        _ => of(String::from_utf16_lossy(units)),
    }
}

fn unescape(args: &Args) -> Option<Value> {
    let units = args
        .str(0)?
        .strip_prefix("\\u")?
        .split("\\u")
        .map(|hex| u16::from_str_radix(hex, 16).ok().filter(|_| hex.len() == 4));
    from_units(&units.collect::<Option<Vec<_>>>()?, &Type::String)
}

fn concat(args: &Args, first: usize, separator: &[u8]) -> Option<Value> {
    let joined = args.present().skip(first).map(raw).collect::<Vec<_>>().join(separator);
    if args.expr.ty == Type::Bytes { of(joined) } else { of(str::from_utf8(&joined).ok()) }
}

fn capitalize(args: &Args) -> Option<Value> {
    let mut out = String::new();
    for word in
        args.str(0)?.trim_ascii_start().to_lowercase().split_inclusive(|c: char| c.is_ascii_whitespace())
    {
        let mut letters = word.chars();
        out.extend(letters.next()?.to_uppercase().chain(letters));
    }
    of(out)
}

/// Finds an occurrence. A negative position counts from the end and searches backwards.
fn find(args: &Args) -> Option<usize> {
    let text = units(args.get(0)?);
    let part = units(args.get(1)?);
    let position = args.int_or(2, 1)?;
    let skipped = usize::try_from(position.abs() - 1).ok()?;
    let earlier = usize::try_from(args.int_or(3, 1)? - 1).ok()?;
    let starts = 0..=text.len().checked_sub(part.len())?;
    let occurs = |start: &usize| text[*start..].starts_with(&part);
    if position < 0 {
        starts.rev().skip(skipped).filter(occurs).nth(earlier)
    } else {
        starts.skip(skipped).filter(occurs).nth(earlier)
    }
}

/// Matches `%` and `_`. After a mismatch, only the last `%` needs to take one more character.
fn like(args: &Args) -> Option<Value> {
    let escape = args.str(2).and_then(|escape| escape.chars().next());
    let mut text = args.str(0)?.chars();
    let mut pattern = args.str(1)?.chars();
    let mut retry = None;
    loop {
        let matched = match pattern.next() {
            None if text.as_str().is_empty() => return of(true),
            None => false,
            next if next == escape => pattern.next() == text.next(),
            Some('%') => {
                retry = Some((text.clone(), pattern.clone()));
                true
            }
            Some(wanted) => text.next().is_some_and(|found| wanted == '_' || wanted == found),
        };
        if !matched {
            let again = retry
                .as_mut()
                .and_then(|(text, pattern)| text.next().map(|_| (text.clone(), pattern.clone())));
            let Some(again) = again else { return of(false) };
            (text, pattern) = again;
        }
    }
}

fn pad(args: &Args, order: fn(Vec<u16>, Vec<u16>) -> [Vec<u16>; 2]) -> Option<Value> {
    let text = units(args.get(0)?);
    let padding = units(args.get(2)?);
    let Some(length) = usize::try_from(args.int(1)?).ok().filter(|_| !padding.is_empty()) else {
        return of(Value::Null);
    };
    args.require(length <= LENGTH_MAX, TOO_LONG)?;

    let padding = padding.into_iter().cycle().take(length.saturating_sub(text.len())).collect();
    from_units(&order(text, padding).concat()[..length], args.ty(0))
}

fn mask_part(args: &Args, hides: fn(usize, usize, usize) -> bool) -> Option<Value> {
    let count = args.int(1)?.try_into().ok()?;
    mask(args, 2, &|before, after| hides(before, after, count))
}

/// Masks characters. `hides` gets the number of characters before and after each.
fn mask(args: &Args, first_mask: usize, hides: &dyn Fn(usize, usize) -> bool) -> Option<Value> {
    let text = args.str(0)?;
    let mut out = String::new();
    for ((before, c), after) in text.chars().enumerate().zip((0..text.chars().count()).rev()) {
        let class = [c.is_uppercase(), c.is_lowercase(), c.is_numeric(), true].iter().position(|is| *is)?;
        let mask =
            args.str_or(first_mask + class, ["X", "x", "n", "-"][class]).filter(|_| hides(before, after));
        out.push(mask.map_or(Ok(c), str::parse).ok()?);
    }
    of(out)
}

fn replace(args: &Args) -> Option<Value> {
    let text = args.str(0)?;
    let old = args.str(1)?;
    let new = args.str(2)?;
    args.require(can_repeat(new.as_bytes(), text.matches(old).count()), TOO_LARGE)?;
    of(text.replace(old, new))
}

fn split(args: &Args) -> Option<Value> {
    match (args.str(0)?, args.str(1)?) {
        ("", _) => array_of([""].into_iter()),
        (text, "") => array_of(text.matches(|_| true)),
        (text, delimiter) => array_of(text.split(delimiter)),
    }
}

fn split_bytes(args: &Args) -> Option<Value> {
    let mut rest = args.bytes(0)?;
    let delimiter = args.bytes(1)?;
    let mut parts = Vec::new();
    if delimiter.is_empty() && !rest.is_empty() {
        return array_of(rest.chunks(1));
    }
    while let Some(end) = (0..rest.len()).find(|at| rest[*at..].starts_with(delimiter)) {
        parts.push(&rest[..end]);
        rest = &rest[end + delimiter.len()..];
    }
    array_of(parts.into_iter().chain([rest]))
}

fn split_to_map(args: &Args) -> Option<Value> {
    let text = args.str(0)?;
    let between = args.str(1)?;
    let within = args.str(2)?;
    let entries = text
        .split(between)
        .map(|entry| entry.split(within).map(Value::from))
        .filter_map(|mut parts| parts.next().zip(parts.next()));
    (!between.is_empty() && !within.is_empty() && between != within).then(|| Value::map(entries.collect()))
}

fn substring(args: &Args) -> Option<Value> {
    if let Some(text) = args.str(0).filter(|text| text.is_ascii()) {
        return of(&text[substring_range(args, text.len())?]);
    }
    let text = units(args.get(0)?);
    from_units(&text[substring_range(args, text.len())?], args.ty(0))
}

fn substring_range(args: &Args, length: usize) -> Option<Range<usize>> {
    let position = args.int(1)?;
    let length = length as i64;
    let start = if position < 0 { length + position } else { position - 1 }.clamp(0, length);
    let end = (start + args.int_or(2, length)?).clamp(start, length);
    Some(start as usize..end as usize)
}
