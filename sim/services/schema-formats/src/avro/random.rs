//! Makes up values for an Avro schema.

use trial_sorted::Sort;

use super::logical::Logical;
use super::{AvroSchema, Kind, Node, NodeId, Primitive};
use crate::dice::{Dice, Generator};
use crate::{Datum, RecordError};

impl AvroSchema {
    pub fn random(&self, dice: Dice<'_>) -> Result<Datum, RecordError> {
        Random { schema: self, dice }.value(self.root)
    }
}

struct Random<'s, 'a> {
    schema: &'s AvroSchema,
    dice: Dice<'a>,
}

impl<'a> Generator<'a> for Random<'_, 'a> {
    fn dice(&mut self) -> &mut Dice<'a> {
        &mut self.dice
    }
}

impl Random<'_, '_> {
    fn value(&mut self, id: NodeId) -> Result<Datum, RecordError> {
        let node = &self.schema[id];
        self.dice.count()?;

        match &node.kind {
            Kind::Record { fields, .. } => self.nested(id, |random| {
                let fields = fields.values().map(|field| {
                    Ok((
                        field.name.clone(),
                        random.value(field.node).map_err(|error| error.inside(&field.name))?,
                    ))
                });
                fields.collect::<Result<_, _>>().map(Datum::Record)
            }),
            Kind::Array(items) => self.items(id, *items).map(Datum::List),
            Kind::Map(values) => {
                let values = self.items(id, *values)?.into_iter().enumerate();
                Ok(Datum::Map(
                    values.map(|(index, value)| (Datum::Text(self.dice.key(index)), value)).collect(),
                ))
            }
            Kind::Union(branches) => self.union(branches),
            Kind::Enum { symbols, .. } => {
                let symbol = symbols.get_index(self.dice.below(symbols.len()));
                Ok(Datum::Text(
                    symbol.ok_or_else(|| RecordError::mismatch("the enum has no symbols"))?.clone(),
                ))
            }
            _ => self.scalar(node),
        }
    }

    /// An item that cannot be generated leaves the list shorter.
    fn items(&mut self, container: NodeId, id: NodeId) -> Result<Vec<Datum>, RecordError> {
        let mut items = Vec::new();
        for _ in 0..self.dice.length() {
            match self.nested(container, |random| random.value(id)) {
                Err(RecordError::Mismatch { .. }) => break,
                item => items.push(item?),
            }
        }
        Ok(items)
    }

    fn union(&mut self, branches: &[NodeId]) -> Result<Datum, RecordError> {
        let schema = self.schema;
        let has_null = branches.iter().any(|&id| schema[id].is_null());
        if has_null && !self.dice.includes() {
            return Ok(Datum::Null);
        }

        let mut others: Vec<_> = branches.iter().copied().filter(|&id| !schema[id].is_null()).collect();
        let first = self.dice.below(others.len());
        others.rotate_left(first);
        if self.dice.is_frugal() {
            others.stable_sort_by_key(|&id| matches!(schema[id].kind, Kind::Record { .. }));
        }

        let mut failure = RecordError::mismatch("the union has no branches");
        for id in others {
            match self.value(id) {
                Err(error @ RecordError::Mismatch { .. }) => failure = error,
                value => return Ok(Datum::Union(schema[id].branch_name().into(), Box::new(value?))),
            }
        }
        if has_null { Ok(Datum::Null) } else { Err(failure) }
    }

    fn scalar(&mut self, node: &Node) -> Result<Datum, RecordError> {
        let dice = &mut self.dice;
        Ok(match (node.logical(), &node.kind) {
            // Each byte holds at least two digits.
            (Some(Logical::Decimal { precision, scale }), &Kind::Fixed(size)) => {
                dice.decimal(precision.min(size as u32 * 2), scale)
            }
            (Some(Logical::Decimal { precision, scale }), _) => dice.decimal(precision, scale),
            (Some(Logical::Date), _) => dice.date(),
            (Some(Logical::Time(_)), _) => dice.time(),
            (Some(Logical::Timestamp(_)), _) => dice.timestamp(),
            (_, &Kind::Fixed(size)) => {
                dice.effort.spend(size)?;
                Datum::Bytes(dice.bytes(size))
            }
            (_, Kind::Primitive(Primitive::Boolean)) => Datum::Bool(dice.flag()),
            (_, Kind::Primitive(Primitive::Int)) if node.attribute("connect.type") == Some("int8") => {
                dice.integer(128)
            }
            (_, Kind::Primitive(Primitive::Int)) => dice.integer(1000),
            (_, Kind::Primitive(Primitive::Long)) => dice.integer(1_000_000),
            (_, Kind::Primitive(Primitive::Float | Primitive::Double)) => Datum::Double(dice.fraction()),
            (_, Kind::Primitive(Primitive::Bytes)) => Datum::Bytes(dice.bytes(8)),
            (_, Kind::Primitive(Primitive::String)) if node.attribute("logicalType") == Some("uuid") => {
                Datum::Text(dice.uuid())
            }
            (_, Kind::Primitive(Primitive::String)) => Datum::Text(dice.word()),
            _ => Datum::Null,
        })
    }
}
