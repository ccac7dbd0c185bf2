//! Chooses the encodings of keys and values.

use trial_streams_operators::{Codec, Format, RowColumn, Type};

use super::properties::With;
use crate::error::{Mistake, Result, bail, ensure};
use crate::syntax::Name;

const FORMATS: [&str; 8] =
    ["JSON", "DELIMITED", "KAFKA", "NONE", "AVRO", "PROTOBUF", "PROTOBUF_NOSR", "JSON_SR"];

impl With<'_> {
    /// Chooses the key's codec. A query passes the format of its source as `inherited`.
    pub fn key_codec(&self, columns: &[RowColumn], inherited: Option<Format>) -> Result<Codec> {
        let format = self
            .format("KEY", inherited.filter(|format| *format != Format::None || columns.is_empty()))?
            .unwrap_or(Format::Kafka);
        if columns.is_empty() {
            let is_pointless =
                inherited.is_some() && format != Format::None && self.get("KEY_FORMAT").is_some();
            ensure!(
                !is_pointless,
                self.place_of("KEY_FORMAT"),
                "the result has no key; remove KEY_FORMAT, or add PARTITION BY"
            );
        }
        self.check("KEY", format, columns).map(|()| key_codec(format, columns))
    }

    pub fn value_codec(&self, columns: &[RowColumn], inherited: Option<Format>) -> Result<Codec> {
        let format = self.value_format(inherited)?;
        self.check("VALUE", format, columns)?;

        let given = self.get("WRAP_SINGLE_VALUE");
        let wrap = given
            .cloned()
            .or(self.session("ksql.persistence.wrap.single.values"))
            .map(|wrap| wrap.text.to_lowercase().parse::<bool>());
        let Ok(wrap) = wrap.transpose() else {
            bail!(self.place_of("WRAP_SINGLE_VALUE"), "WRAP_SINGLE_VALUE must be true or false")
        };
        let can_unwrap = format == Format::Json || (format.has_schema() && format != Format::Protobuf);
        if let Some(given) = given {
            ensure!(
                columns.len() == 1,
                given.at,
                "WRAP_SINGLE_VALUE is for values with one column; remove it"
            );
            let is_always_wrapped = format == Format::Protobuf;
            ensure!(
                can_unwrap || wrap == Some(is_always_wrapped),
                given.at,
                "the {format} format cannot {} a value; remove WRAP_SINGLE_VALUE",
                if is_always_wrapped { "unwrap" } else { "wrap" }
            );
        }

        let row = Type::Struct(columns.into());
        let unwrap = format == Format::Kafka
            || (can_unwrap
                && wrap == Some(false)
                && columns.first().is_some_and(|only| can_stand_alone(format, only)));
        Ok(if unwrap { Codec::unwrapped(format, row) } else { Codec::new(format, row) })
    }

    pub fn value_format(&self, inherited: Option<Format>) -> Result<Format> {
        let Some(format) = self.format("VALUE", inherited)? else {
            bail!(self.at, "the format is missing; add VALUE_FORMAT='JSON', for example, to WITH (...)")
        };
        Ok(format)
    }

    pub fn format(&self, part: &str, inherited: Option<Format>) -> Result<Option<Format>> {
        let format = match (self.get(&format!("{part}_FORMAT")), self.get("FORMAT")) {
            (Some(name), Some(_)) => {
                bail!(name.at, "FORMAT sets both formats; use either it or {part}_FORMAT")
            }
            (Some(name), _) | (_, Some(name)) => match (parse_format(name)?, inherited) {
                (Format::Delimited(_), Some(Format::Delimited(_))) => inherited,
                (format, _) => Some(format),
            },
            _ if inherited.is_some() => inherited,
            _ => self
                .session(&format!("ksql.persistence.default.format.{}", part.to_lowercase()))
                .as_ref()
                .map(parse_format)
                .transpose()?,
        };
        let Some(Name { text, at }) = self.get(&format!("{part}_DELIMITER")) else { return Ok(format) };
        ensure!(
            matches!(format, Some(Format::Delimited(_))),
            *at,
            "{part}_DELIMITER needs {part}_FORMAT='DELIMITED'"
        );
        Ok(Some(Format::Delimited(match (text.to_uppercase().as_str(), text.parse::<char>()) {
            ("TAB", _) => '\t',
            ("SPACE", _) => ' ',
            (_, Ok(delimiter)) if !delimiter.is_whitespace() && delimiter != '"' => delimiter,
            _ => bail!(*at, "a delimiter is one visible character other than a quote, or 'TAB', or 'SPACE'"),
        })))
    }

    fn check(&self, part: &str, format: Format, columns: &[RowColumn]) -> Result<()> {
        let Some(obstacle) = obstacle(format, columns) else { return Ok(()) };
        let fix = if format == Format::Json || format.has_schema() {
            "give maps STRING keys".into()
        } else {
            format!("use WITH ({part}_FORMAT='JSON')")
        };
        bail!(
            self.place_of(&format!("{part}_FORMAT")),
            "a {} in the {format} format cannot hold {obstacle}; {fix}",
            part.to_lowercase()
        )
    }
}

pub(super) fn parse_format(name: &Name) -> Result<Format> {
    match name.text.trim().to_uppercase().as_str() {
        "JSON" => Ok(Format::Json),
        "DELIMITED" => Ok(Format::Delimited(',')),
        "KAFKA" => Ok(Format::Kafka),
        "NONE" => Ok(Format::None),
        "AVRO" => Ok(Format::Avro),
        "PROTOBUF" => Ok(Format::Protobuf),
        "PROTOBUF_NOSR" => Ok(Format::ProtobufNoSr),
        "JSON_SR" => Ok(Format::JsonSr),
        other => Err(Mistake::unknown(name.at, "format", other, &FORMATS)),
    }
}

/// Names what keeps a format from holding these columns.
fn obstacle(format: Format, columns: &[RowColumn]) -> Option<String> {
    if format == Format::Kafka && columns.len() > 1 {
        return Some(format!("{} columns", columns.len()));
    }
    let holds = |ty: &Type| match format {
        Format::Json | Format::JsonSr | Format::Avro | Format::Protobuf | Format::ProtobufNoSr => {
            !ty.contains(&mut |part| matches!(part, Type::Map(key, _) if **key != Type::String))
        }
        Format::Delimited(_) => !ty.is_nested(),
        Format::Kafka => matches!(ty, Type::Int | Type::BigInt | Type::Double | Type::String | Type::Bytes),
        Format::None => false,
        Format::Internal => true,
    };
    columns.iter().find(|column| !holds(&column.ty)).map(|column| format!("the column `{column}`"))
}

/// Tells whether a format can write a column without a record around it. Protobuf can only write messages.
fn can_stand_alone(format: Format, column: &RowColumn) -> bool {
    format != Format::Protobuf && (format != Format::ProtobufNoSr || matches!(column.ty, Type::Struct(_)))
}

fn key_codec(format: Format, columns: &[RowColumn]) -> Codec {
    match columns {
        [only] if !can_stand_alone(format, only) => Codec::wrapped(format, only),
        [only] => Codec::new(format, only.ty.clone()),
        [] => Codec::new(format, Type::Null),
        _ => Codec::new(format, Type::Struct(columns.into())),
    }
}

/// Chooses the codec of a repartition topic's keys. `DELIMITED` would turn an empty string into `NULL`.
pub fn internal_key_codec(preferred: Format, columns: &[RowColumn]) -> Codec {
    let fits = preferred == Format::Kafka && obstacle(preferred, columns).is_none();
    key_codec(if fits { preferred } else { Format::Json }, columns)
}
