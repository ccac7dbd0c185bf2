//! Makes up numbers and strings within the bounds of several schemas.

use trial_java::json::Json;

use super::view::LOGICAL;
use super::{Kind, Node};
use crate::dice::Dice;
use crate::{RecordError, decimal};

/// Returns the least and the greatest count that the keywords `min{suffix}` and `max{suffix}` allow.
pub(super) fn counts(nodes: &[&Node], suffix: &str) -> (usize, usize) {
    let bounds =
        nodes.iter().flat_map(|node| &node.bounds).filter(|(bound, _)| bound.keyword.ends_with(suffix));
    bounds.fold((0, usize::MAX), |(least, most), &(bound, value)| {
        if bound.is_upper { (least, most.min(value as usize)) } else { (least.max(value as usize), most) }
    })
}

/// Picks a multiple of a step: the schema's, or 1 for an integer, or else a hundredth or less.
pub(super) fn number(nodes: &[&Node], dice: &mut Dice<'_>) -> Json {
    let notes = nodes[0].notes();
    let has_bounds = nodes.iter().any(|node| !node.bounds.is_empty());
    match notes.title.as_deref().and_then(|title| title.strip_prefix(LOGICAL)).filter(|_| !has_bounds) {
        Some("Decimal") => {
            return dice
                .decimal(notes.precision.unwrap_or(6), notes.scale.unwrap_or(2).min(decimal::MAX_DIGITS))
                .plain();
        }
        Some("Timestamp") => {
            return Json::number(dice.timestamp().as_timestamp().unwrap_or_default() / 1_000_000);
        }
        Some("Date") => return Json::number(dice.date().as_date().unwrap_or_default()),
        _ => {}
    }

    let limits = || nodes.iter().flat_map(|node| node.limits());
    let low = limits().filter(|(_, is_upper, _)| !is_upper).map(|(value, ..)| value).reduce(f64::max);
    let high = limits().filter(|(_, is_upper, _)| *is_upper).map(|(value, ..)| value).reduce(f64::min);
    let factor = nodes.iter().filter_map(|node| match node.kind {
        Kind::Number { multiple_of, .. } => multiple_of.filter(|factor| *factor > 0.0),
        _ => None,
    });
    let is_integer = nodes.iter().any(|node| matches!(node.kind, Kind::Number { is_integer: true, .. }))
        || notes.connect_type.as_deref().is_some_and(|name| name.starts_with("int"));

    let width = low.zip(high).map_or(f64::INFINITY, |(low, high)| high - low);
    let mut fine = 0.01;
    while fine * 10.0 > width && fine > 1e-15 {
        fine /= 10.0;
    }
    let step =
        factor.reduce(|product, factor| product * factor).unwrap_or(if is_integer { 1.0 } else { fine });
    let span =
        if notes.connect_type.as_deref() == Some("int8") { 127.0 } else { (1000.0 / step).clamp(100.0, 1e6) };

    // The steps that lie within the bounds. Wide bounds are narrowed to the part that is nearest to zero.
    let is_excluded = |value: f64| limits().any(|(limit, _, is_excluded)| is_excluded && limit == value);
    let first = low.map(|low| (low / step).ceil() + f64::from(is_excluded((low / step).ceil() * step)));
    let last = high.map(|high| (high / step).floor() - f64::from(is_excluded((high / step).floor() * step)));
    let start =
        first.map_or(0.0, |first| first.max(-span)).min(last.map_or(f64::INFINITY, |last| last - span));
    let start = start.max(first.unwrap_or(if last.is_some_and(|last| last >= 0.0) { 0.0 } else { start }));
    let end = last.map_or(start.max(0.0) + span, |last| last.min(start.max(0.0) + span));

    let value = if width == 0.0 {
        low.unwrap_or_default()
    } else {
        (start + dice.below((end - start + 1.0) as usize) as f64) * step
    };
    let places = [step, if width == 0.0 { value } else { 0.0 }]
        .map(|number| number.to_string().split_once('.').map_or(0, |(_, digits)| digits.len()));
    if value.is_finite() {
        Json::Number(format!("{:.*}", places[0].max(places[1]), value + 0.0))
    } else {
        Json::number(0)
    }
}

pub(super) fn string(nodes: &[&Node], dice: &mut Dice<'_>) -> Result<String, RecordError> {
    let (least, most) = counts(nodes, "Length");
    dice.effort.spend(least.min(usize::MAX / 2))?;

    let formatted = nodes.iter().find_map(|node| formatted(node, dice));
    if let Some(pattern) = nodes.iter().flat_map(|node| node.patterns()).next() {
        if let Some(text) = formatted.filter(|text| pattern.matches(text) == Ok(true)) {
            return Ok(text);
        }
        let extra = dice.below(least + 2);
        let example = pattern.example(dice, extra)?;
        let default =
            || nodes.iter().find_map(|node| node.notes().default.as_ref()?.as_str().map(str::to_owned));
        return Ok(example.or_else(default).unwrap_or_else(|| dice.word()));
    }
    if let Some(text) = formatted.filter(|text| (least..=most).contains(&text.len())) {
        return Ok(text);
    }

    let mut text = dice.word();
    while text.len() < least {
        text += &dice.word();
    }
    text.truncate(most);
    Ok(text)
}

/// Hosts and addresses are those that are reserved for examples.
fn formatted(node: &Node, dice: &mut Dice<'_>) -> Option<String> {
    let notes = node.notes();
    if notes.connect_type.as_deref() == Some("bytes") {
        return Some(crate::Datum::Bytes(dice.bytes(6)).as_key().into_owned());
    }

    Some(match notes.format.as_deref()? {
        "date-time" => dice.timestamp().as_key().into_owned(),
        "date" => dice.date().as_key().into_owned(),
        "time" => format!("{}Z", dice.time().as_key()),
        "duration" => format!("PT{}S", dice.below(3600)),
        "email" | "idn-email" => format!("{}@example.com", dice.word()),
        "hostname" | "idn-hostname" => format!("{}.example.com", dice.word()),
        "ipv4" => format!("192.0.2.{}", dice.below(256)),
        "ipv6" => format!("2001:db8::{:x}", dice.below(1 << 16)),
        "uri" | "uri-reference" | "uri-template" | "iri" | "iri-reference" => {
            format!("https://example.com/{}", dice.word())
        }
        "uuid" => dice.uuid(),
        "json-pointer" => format!("/{}", dice.word()),
        "relative-json-pointer" => format!("0/{}", dice.word()),
        _ => return None,
    })
}
