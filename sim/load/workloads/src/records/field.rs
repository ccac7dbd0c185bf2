//! One field of a generated record, and how its values are drawn.

use serde::Deserialize;
use serde_json::Value as Json;
use trial_node::Rng;

use super::Percent;
use super::cell::Cell;

/// A field of a record. It has exactly one of `value`, `choice`, `cycle`, `range`, `sequence` and `event_time`.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Field {
    /// The field's name.
    pub(super) name: String,
    /// A constant: any TOML value, tables included.
    pub(super) value: Option<Json>,
    /// Values from which one is drawn at random.
    #[serde(default)]
    pub(super) choice: Vec<Json>,
    /// Values that are used in turn.
    #[serde(default)]
    pub(super) cycle: Vec<Json>,
    /// Evenly spread numbers of up to 15 digits, as in `[1, 100]`. Both ends are included.
    pub(super) range: Option<Range>,
    /// Numbers that count up from this one.
    pub(super) sequence: Option<i64>,
    /// True for the record's scheduled time less any lateness, in milliseconds since 1970.
    #[serde(default)]
    pub(super) event_time: bool,
    /// The weight of each value in `choice`. By default all are equally likely.
    #[serde(default)]
    pub(super) weights: Vec<u32>,
    /// The number of decimal places in the numbers of `range`.
    #[serde(default)]
    pub(super) decimals: u8,
    /// Turns a whole number into text that starts with this, such as `"user-"`.
    pub(super) prefix: Option<String>,
    /// Makes an array of such values with a length in this range, as in `[1, 3]`, and at most 1,000. Values may repeat.
    pub(super) list: Option<Range>,
    /// Draws or counts once for each `group` of records.
    #[serde(default)]
    pub(super) shared: bool,
    /// An earlier field. The same value is drawn whenever that field is the same, in every topic.
    pub(super) by: Option<String>,
    /// Replaces some values, as in `{ percent = 1, range = [900, 999] }`.
    pub(super) outliers: Option<Outliers>,
    /// The percentage of values that are null. Defaults to `0`.
    #[serde(default)]
    pub(super) null_percent: Percent,
}

/// Rare values that replace the usual ones.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(super) struct Outliers {
    /// The percentage of values that are replaced.
    percent: Percent,
    /// The range from which the replacements are drawn.
    pub range: Option<Range>,
    /// The values from which the replacements are drawn, instead of `range`.
    #[serde(default)]
    pub choice: Vec<Json>,
}

/// A range of numbers that includes both ends, as in `[1, 100]`.
#[derive(Clone, Copy, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "Vec<f64>"))]
#[serde(try_from = "Vec<f64>")]
pub(super) struct Range {
    pub low: f64,
    pub high: f64,
}

impl TryFrom<Vec<f64>> for Range {
    type Error = &'static str;

    fn try_from(ends: Vec<f64>) -> Result<Range, Self::Error> {
        match ends[..] {
            [low, high] | [low @ high] if low <= high => Ok(Range { low, high }),
            _ => Err("expected the lowest and the highest number, such as [1, 100]"),
        }
    }
}

impl Range {
    /// Draws a number in units of `10^-decimals`.
    pub fn draw(self, decimals: u8, rng: &mut Rng) -> i64 {
        let [low, high] = [self.low, self.high].map(|end| (end * scale(decimals)).round() as i64);
        low + rng.below(low.abs_diff(high) + 1).cast_signed()
    }
}

pub(super) fn scale(decimals: u8) -> f64 {
    10_u64.pow(decimals.into()) as f64
}

/// The inputs from which one record's field is drawn.
pub(super) struct Draw {
    /// The number of the record, or of its group.
    pub number: u64,
    pub event_time: i64,
    pub rng: Rng,
    /// The stream for the usual values of a field with `by`.
    pub tied: Option<Rng>,
}

impl Field {
    /// Draws one value, or one item of a list.
    pub(super) fn draw(&self, draw: &mut Draw) -> Cell<'_> {
        if let Some(outliers) = self.outliers.as_ref().filter(|rare| rare.percent.strikes(&mut draw.rng)) {
            return match outliers.range {
                Some(range) => self.number(range.draw(self.decimals, &mut draw.rng)),
                None => Cell::Literal(draw.rng.pick(&outliers.choice)),
            };
        }
        let rng = draw.tied.as_mut().unwrap_or(&mut draw.rng);
        match self {
            Field { value: Some(value), .. } => Cell::Literal(value),
            Field { range: Some(range), .. } => self.number(range.draw(self.decimals, rng)),
            Field { sequence: Some(first), .. } => self.number(first.wrapping_add_unsigned(draw.number)),
            Field { event_time: true, .. } => self.number(draw.event_time),
            Field { cycle, .. } if !cycle.is_empty() => {
                Cell::Literal(&cycle[(draw.number % cycle.len() as u64) as usize])
            }
            _ => Cell::Literal(self.choose(rng)),
        }
    }

    fn number(&self, units: i64) -> Cell<'_> {
        match (&self.prefix, self.decimals) {
            (Some(prefix), _) => Cell::Label(prefix, units),
            (None, 0) => Cell::Integer(units),
            (None, decimals) => Cell::Decimal(units as f64 / scale(decimals)),
        }
    }

    fn choose(&self, rng: &mut Rng) -> &Json {
        if self.weights.is_empty() {
            return rng.pick(&self.choice);
        }
        let weights = self.weights.iter().copied().map(u64::from);
        let ticket = rng.below(weights.clone().sum());
        let passed = weights.scan(ticket, |left, weight| left.checked_sub(weight).map(|rest| *left = rest));
        &self.choice[passed.count()]
    }
}
