//! Validates the description of structured records.

use super::field::{Field, Range, scale};
use super::{Format, StructuredRecords};
use crate::InvalidField;

const FIELDS_MAX: usize = 200;
const LIST_MAX: f64 = 1000.0;
const DECIMALS_MAX: u8 = 9;
/// Numbers of up to 15 digits survive the way through a double.
const UNITS_MAX: f64 = 1e15;

fn require(holds: bool, needle: &'static str, what: &str) -> Result<(), InvalidField> {
    if holds { Ok(()) } else { Err(InvalidField { needle, what: what.to_owned() }) }
}

/// Checks that the setting `needle` names one of `fields`, if it is set.
fn names_one_of(needle: &'static str, name: Option<&str>, fields: &[Field]) -> Result<(), InvalidField> {
    let Some(name) = name else { return Ok(()) };
    let names: Vec<_> = fields.iter().map(|field| field.name.as_str()).collect();
    let which = if needle == "by" { "an earlier field" } else { "one of the fields" };
    require(names.contains(&name), needle, &format!("{needle} = {name:?}: must name {which}: {names:?}"))
}

impl StructuredRecords {
    /// Checks the description.
    ///
    /// # Errors
    /// The first mistake.
    pub fn check(&self) -> Result<(), InvalidField> {
        let StructuredRecords { fields, rows, .. } = self;
        require(fields.is_empty() != rows.is_empty(), "records", "records: give either `fields` or `rows`")?;
        require(
            fields.len() <= FIELDS_MAX,
            "fields",
            &format!("fields: at most {FIELDS_MAX} are supported"),
        )?;
        require(self.group != Some(0), "group", "group = 0: must be at least 1")?;
        require(self.count != Some(0), "count", "count = 0: must be at least 1")?;
        let is_dated = rows.iter().filter_map(|row| row.timestamp).all(|at| at >= 0);
        require(is_dated, "timestamp", "timestamp: must be milliseconds since 1970, so 0 or more")?;
        names_one_of("key", self.key.as_deref(), fields)?;
        names_one_of("timestamp", self.timestamp.as_deref(), fields)?;
        let is_time = self.field(self.timestamp.as_deref()).is_none_or(Field::is_integer);
        require(is_time, "timestamp", "timestamp: the field must hold whole milliseconds since 1970")?;
        if matches!(self.format, Some(Format::Kafka | Format::Int)) && rows.is_empty() {
            let is_single = fields.len() == 1 + usize::from(self.key.is_some());
            require(is_single, "format", "format: holds one field besides the key; use \"json\" for more")?;
        }
        fields.iter().enumerate().try_for_each(|(index, field)| {
            self.check_field(field, &fields[..index]).map_err(|InvalidField { needle, what }| InvalidField {
                needle,
                what: format!("field {:?}: {what}", field.name),
            })
        })
    }

    fn check_field(&self, field: &Field, earlier: &[Field]) -> Result<(), InvalidField> {
        require(earlier.iter().all(|other| other.name != field.name), "fields", "is listed twice")?;
        names_one_of("by", field.by.as_deref(), earlier)?;
        require(
            !field.shared || self.group.is_some(),
            "shared",
            "`shared` needs a group size, such as group = 3",
        )?;
        if let Some(Range { low, high }) = field.list {
            require(low >= 0.0 && high <= LIST_MAX, "list", &format!("a list has 0 to {LIST_MAX} items"))?;
            require(
                self.format.is_none_or(|it| it.generated() == Format::Json),
                "list",
                "a list needs format = \"json\"",
            )?;
        }
        field.check_source()?;
        field.check_numbers()
    }
}

impl Field {
    pub(super) fn literals(&self) -> impl Iterator<Item = &serde_json::Value> {
        self.value.iter().chain(&self.choice).chain(&self.cycle)
    }

    fn is_integer(&self) -> bool {
        self.literals().all(|it| it.is_i64())
            && self.prefix.is_none()
            && self.decimals == 0
            && self.list.is_none()
    }

    fn check_source(&self) -> Result<(), InvalidField> {
        let random = [!self.choice.is_empty(), self.range.is_some()];
        let fixed = [self.value.is_some(), !self.cycle.is_empty(), self.sequence.is_some(), self.event_time];
        let sources = random.iter().chain(&fixed).filter(|is_set| **is_set).count();
        require(
            sources == 1,
            "fields",
            "give exactly one of value, choice, cycle, range, sequence and event_time",
        )?;
        require(self.by.is_none() || random.contains(&true), "by", "`by` needs `choice` or `range`")?;
        let weighs = self.weights.len() == self.choice.len() && self.weights.iter().any(|weight| *weight > 0);
        require(
            self.weights.is_empty() || weighs,
            "weights",
            "give one weight per choice, at least one above 0",
        )?;
        let has_one = self.outliers.iter().all(|rare| rare.range.is_some() == rare.choice.is_empty());
        require(has_one, "outliers", "outliers need either `range` or `choice`")
    }

    fn check_numbers(&self) -> Result<(), InvalidField> {
        let is_whole = self.literals().next().is_none() && self.decimals == 0;
        require(
            self.prefix.is_none() || is_whole,
            "prefix",
            "`prefix` needs a `range` or `sequence` of whole numbers",
        )?;
        let fits = self.decimals == 0 || (self.decimals <= DECIMALS_MAX && self.range.is_some());
        require(fits, "decimals", &format!("`decimals` needs `range`, and is at most {DECIMALS_MAX}"))?;
        let ranges = self.range.into_iter().chain(self.outliers.as_ref().and_then(|rare| rare.range));
        ranges.flat_map(|range| [range.low, range.high]).try_for_each(|end| {
            require(end.abs() * scale(self.decimals) < UNITS_MAX, "range", "a number has at most 15 digits")?;
            require(self.decimals > 0 || end.fract() == 0.0, "range", "a range of fractions needs `decimals`")
        })
    }
}
