//! Avro's logical types, and Kafka Connect's way to write maps.

use num_bigint::Sign;
use trial_java::json::Json;

use super::{AvroSchema, Kind, Node, NodeId, Primitive};
use crate::{Datum, RecordError, TimeUnit, decimal};

#[derive(Clone, Copy)]
pub(super) enum Logical {
    Decimal { precision: u32, scale: u32 },
    Date,
    Time(TimeUnit),
    Timestamp(TimeUnit),
}

impl Node {
    pub(super) fn attribute(&self, key: &str) -> Option<&str> {
        self.attributes.get(key).and_then(Json::as_str)
    }

    /// Returns the logical type. An unknown or invalid one is ignored, as the specification says.
    pub(super) fn logical(&self) -> Option<Logical> {
        use Primitive::{Bytes, Int, Long};

        Some(match (self.attribute("logicalType")?, &self.kind) {
            ("decimal", Kind::Primitive(Bytes) | Kind::Fixed(_)) => {
                let precision: u32 = self.attributes.get("precision")?.as_number()?;
                let scale = self.attributes.get("scale").map_or(Some(0), Json::as_number)?;
                let is_valid = precision > 0 && scale <= precision.min(decimal::MAX_DIGITS);
                is_valid.then_some(Logical::Decimal { precision, scale })?
            }
            ("date", Kind::Primitive(Int)) => Logical::Date,
            ("time-millis", Kind::Primitive(Int)) => Logical::Time(TimeUnit::Millis),
            ("time-micros", Kind::Primitive(Long)) => Logical::Time(TimeUnit::Micros),
            (name, Kind::Primitive(Long)) => match name.strip_prefix("local-").unwrap_or(name) {
                "timestamp-millis" => Logical::Timestamp(TimeUnit::Millis),
                "timestamp-micros" => Logical::Timestamp(TimeUnit::Micros),
                "timestamp-nanos" => Logical::Timestamp(TimeUnit::Nanos),
                _ => return None,
            },
            _ => return None,
        })
    }

    pub(super) fn is_null(&self) -> bool {
        self.kind == Kind::Primitive(Primitive::Null)
    }
}

impl Logical {
    /// Gives meaning to a stored number or bytes.
    pub fn lift(self, stored: Datum) -> Result<Datum, RecordError> {
        Ok(match (self, stored) {
            (Logical::Decimal { scale, .. }, Datum::Bytes(bytes)) => {
                decimal::from_bytes(&bytes, scale.into())?
            }
            (Logical::Date, Datum::Int(days)) => Datum::Date(days as i32),
            (Logical::Time(unit), Datum::Int(count)) => {
                let nanos = count.checked_mul(unit.nanos());
                Datum::Time(nanos.ok_or_else(|| RecordError::damaged(format!("{count} is no time of day")))?)
            }
            (Logical::Timestamp(unit), Datum::Int(count)) => {
                Datum::Timestamp(i128::from(count) * i128::from(unit.nanos()))
            }
            (_, stored) => stored,
        })
    }

    /// Returns the number or the bytes to store for `datum`, if it is a value of this type.
    pub fn lower(self, kind: &Kind, datum: &Datum) -> Option<Datum> {
        match self {
            Logical::Date => Some(Datum::Int(datum.as_date()?.into())),
            Logical::Time(unit) => Some(Datum::Int(datum.as_time()?.div_euclid(unit.nanos()))),
            Logical::Timestamp(unit) => Datum::integer(datum.as_timestamp()?.div_euclid(unit.nanos().into())),
            // In Avro's JSON a string holds the bytes, not the digits.
            Logical::Decimal { .. } if datum.as_text().is_some() => None,
            Logical::Decimal { precision, scale } => {
                let (unscaled, _) = decimal::rescaled(datum, Some(scale))?;
                let digits = unscaled.to_signed_bytes_be();
                let size = if let Kind::Fixed(size) = *kind { size } else { digits.len() };
                if decimal::precision(&unscaled) > precision || size > decimal::MAX_DIGITS as usize {
                    return None;
                }

                let sign = if unscaled.sign() == Sign::Minus { 0xff } else { 0 };
                let mut bytes = vec![sign; size.checked_sub(digits.len())?];
                bytes.extend(digits);
                Some(Datum::Bytes(bytes))
            }
        }
    }
}

impl AvroSchema {
    /// Tells whether an array of this type is a map. Connect writes those so whose keys are not plain strings.
    pub(super) fn is_map_entry(&self, id: NodeId) -> bool {
        let node = &self[id];
        let Kind::Record { fields, .. } = &node.kind else { return false };
        let has_name = node
            .name()
            .is_some_and(|name| name.simple == "MapEntry" && *name.space == *"io.confluent.connect.avro");
        (has_name || node.attribute("connect.internal.type") == Some("MapEntry"))
            && fields.keys().eq(["key", "value"])
    }

    /// Tells whether a union has several branches besides null.
    pub(super) fn is_choice(&self, branches: &[NodeId]) -> bool {
        branches.iter().filter(|&&id| !self[id].is_null()).nth(1).is_some()
    }
}
