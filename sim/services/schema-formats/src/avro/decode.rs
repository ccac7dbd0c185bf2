//! Reads Avro's binary encoding, and resolves the writer's types against the reader's on the way.

use indexmap::IndexMap;

use super::encode::Encoder;
use super::{AvroProblem, AvroSchema, Field, Kind, Node, NodeId, Primitive};
use crate::comparison::{Effort, MAX_STEPS};
use crate::record::{Input, Style};
use crate::{Datum, RecordError};

impl AvroSchema {
    /// Reads bytes that were written with this schema.
    pub fn decode(&self, bytes: &[u8], reader: &AvroSchema, style: Style) -> Result<Datum, RecordError> {
        let input = &mut Input { rest: bytes };
        let effort = &mut Effort::default();
        let datum = Decoder { writer: self, reader, style, input, effort }.value(self.root, reader.root)?;

        match input.rest.len() {
            0 => Ok(datum),
            1 => Err(RecordError::damaged("1 byte is left after the value")),
            left => Err(RecordError::damaged(format!("{left} bytes are left after the value"))),
        }
    }

    /// Returns the typed value of a field's default.
    pub(super) fn default_datum(&self, field: &Field, effort: &mut Effort) -> Result<Datum, RecordError> {
        let mut bytes = Vec::new();
        Encoder { schema: self, out: &mut bytes, effort }.default(field)?;

        let input = &mut Input { rest: &bytes };
        Decoder { writer: self, reader: self, style: Style::Typed, input, effort }
            .value(field.node, field.node)
    }
}

struct Decoder<'a, 'b> {
    writer: &'a AvroSchema,
    reader: &'a AvroSchema,
    style: Style,
    input: &'a mut Input<'b>,
    effort: &'a mut Effort,
}

impl<'b> Decoder<'_, 'b> {
    fn value(&mut self, written: NodeId, wanted: NodeId) -> Result<Datum, RecordError> {
        self.effort.descend()?;
        let datum = self.branch(written, wanted);
        self.effort.ascend();
        datum
    }

    /// Chooses the branches of the unions on either side.
    fn branch(&mut self, mut written: NodeId, wanted: NodeId) -> Result<Datum, RecordError> {
        let (writer, reader) = (self.writer, self.reader);
        if let Kind::Union(branches) = &writer[written].kind {
            let index = self.input.size()?;
            let no_branch = || RecordError::damaged(format!("the union has no branch {index}"));
            written = *branches.get(index).ok_or_else(no_branch)?;
        }
        let Kind::Union(branches) = &reader[wanted].kind else { return self.single(written, wanted) };

        let chosen = if std::ptr::eq(writer, reader) {
            written
        } else {
            self.effort.spend(branches.len() / 8)?;
            reader.branch_for(branches, &writer[written])?
        };
        let datum = self.single(written, chosen)?;

        if reader[chosen].is_null() || (self.style == Style::Typed && !reader.is_choice(branches)) {
            return Ok(datum);
        }
        let name = reader[chosen].branch_name();
        self.effort.spend(name.len() / 32)?;
        Ok(match self.style {
            Style::Typed => Datum::Union(name.into(), Box::new(datum)),
            Style::Native => Datum::record([(name.as_str(), datum)]),
        })
    }

    fn single(&mut self, written: NodeId, wanted: NodeId) -> Result<Datum, RecordError> {
        let (writer, reader) = (&self.writer[written], &self.reader[wanted]);
        if writer.naming.is_some() && reader.naming.is_some() && !reader.answers_to(writer) {
            let (reader, writer) = (reader.branch_name(), writer.branch_name());
            return Err(RecordError::mismatch(AvroProblem::NameMismatch { reader, writer }));
        }

        match (&writer.kind, &reader.kind) {
            (Kind::Record { fields: theirs, .. }, Kind::Record { fields: ours, .. }) => {
                self.record(theirs, ours)
            }
            (&Kind::Array(theirs), &Kind::Array(ours)) => {
                let items = self.blocks(|decoder| decoder.value(theirs, ours))?;
                let is_map = self.style == Style::Typed && self.reader.is_map_entry(ours);
                Ok(if is_map { Datum::from_entries(items) } else { Datum::List(items) })
            }
            (&Kind::Map(theirs), &Kind::Map(ours)) => {
                let entries = self.blocks(|decoder| {
                    let key = String::from_utf8_lossy(decoder.sized()?).into_owned();
                    let value = decoder.value(theirs, ours).map_err(|error| error.inside(&key))?;
                    Ok((Datum::Text(key), value))
                });
                entries.map(Datum::Map)
            }
            _ => match (self.scalar(writer, reader)?, self.style, reader.logical()) {
                (Datum::Bytes(bytes), Style::Native, _) => {
                    Ok(Datum::Text(bytes.into_iter().map(char::from).collect()))
                }
                (stored, Style::Typed, Some(logical)) => logical.lift(stored),
                (stored, ..) => Ok(stored),
            },
        }
    }

    fn scalar(&mut self, writer: &Node, reader: &Node) -> Result<Datum, RecordError> {
        match (&writer.kind, &reader.kind) {
            (&Kind::Primitive(theirs), &Kind::Primitive(ours)) if ours.reads(theirs) => {
                self.primitive(theirs, ours)
            }
            (&Kind::Fixed(theirs), &Kind::Fixed(ours)) if ours == theirs => {
                Ok(Datum::Bytes(self.input.take(ours)?.to_vec()))
            }
            (&Kind::Fixed(writer), &Kind::Fixed(reader)) => {
                Err(RecordError::mismatch(AvroProblem::FixedSizeMismatch { reader, writer }))
            }
            (Kind::Enum { symbols: theirs, .. }, Kind::Enum { symbols: ours, default }) => {
                let index = self.input.size()?;
                let no_symbol = || RecordError::damaged(format!("the enum has no symbol {index}"));
                let symbol = theirs.get_index(index).ok_or_else(no_symbol)?;

                let missing = || {
                    RecordError::mismatch(AvroProblem::MissingEnumSymbols { symbols: vec![symbol.clone()] })
                };
                let known = ours.get(symbol).or(default.as_ref()).ok_or_else(missing)?;
                self.effort.spend(known.len() / 32)?;
                Ok(Datum::Text(known.clone()))
            }
            _ => {
                let (reader, writer) = (reader.branch_name(), writer.branch_name());
                Err(RecordError::mismatch(AvroProblem::TypeMismatch { reader, writer }))
            }
        }
    }

    fn primitive(&mut self, written: Primitive, wanted: Primitive) -> Result<Datum, RecordError> {
        Ok(match written {
            Primitive::Null => Datum::Null,
            Primitive::Boolean => match self.input.array()? {
                [flag @ (0 | 1)] => Datum::Bool(flag == 1),
                [other] => return Err(RecordError::damaged(format!("{other} is no boolean"))),
            },
            Primitive::Int | Primitive::Long => match (self.input.zigzag()?, wanted) {
                (number, _) if written == Primitive::Int && i32::try_from(number).is_err() => {
                    return Err(RecordError::damaged(format!("{number} is too large for an `int`")));
                }
                (number, Primitive::Float) => Datum::Float(number as f32),
                (number, Primitive::Double) => Datum::Double(number as f64),
                (number, _) => Datum::Int(number),
            },
            Primitive::Float => match (f32::from_le_bytes(self.input.array()?), wanted) {
                (number, Primitive::Double) => Datum::Double(number.into()),
                (number, _) => Datum::Float(number),
            },
            Primitive::Double => Datum::Double(f64::from_le_bytes(self.input.array()?)),
            Primitive::Bytes | Primitive::String => match (self.sized()?, wanted) {
                // Java replaces invalid UTF-8 too.
                (bytes, Primitive::String) => Datum::Text(String::from_utf8_lossy(bytes).into_owned()),
                (bytes, _) => Datum::Bytes(bytes.to_vec()),
            },
        })
    }

    fn record(
        &mut self,
        theirs: &IndexMap<String, Field>,
        ours: &IndexMap<String, Field>,
    ) -> Result<Datum, RecordError> {
        self.effort.spend(ours.len())?;
        let mut values = vec![None; ours.len()];
        for (position, (name, field)) in theirs.iter().enumerate() {
            let mut index = if std::ptr::eq(theirs, ours) { Some(position) } else { ours.get_index_of(name) };
            if index.is_none() {
                self.effort.spend(ours.len() / 64)?;
                index = ours.values().position(|own| own.aliases.contains(name));
            }

            let read = match index {
                Some(index) if values[index].is_some() => {
                    Err(RecordError::mismatch(AvroProblem::AmbiguousField))
                }
                Some(index) => {
                    self.value(field.node, ours[index].node).map(|value| values[index] = Some(value))
                }
                None => self.skip(field.node),
            };
            read.map_err(|error| error.inside(index.map_or(&field.name, |index| &ours[index].name)))?;
        }

        let fields = ours.values().zip(values).map(|(field, value)| {
            let value = match value {
                Some(value) => Ok(value),
                None if field.default.is_some() => self.reader.default_datum(field, self.effort),
                None => Err(RecordError::mismatch(AvroProblem::MissingDefault)),
            };
            Ok((field.name.clone(), value.map_err(|error| error.inside(&field.name))?))
        });
        fields.collect::<Result<_, _>>().map(Datum::Record)
    }

    fn skip(&mut self, id: NodeId) -> Result<(), RecordError> {
        let writer = self.writer;
        let mut own =
            Decoder { writer, reader: writer, style: Style::Native, input: self.input, effort: self.effort };
        own.value(id, id).map(drop)
    }

    fn blocks<T>(
        &mut self,
        mut read: impl FnMut(&mut Self) -> Result<T, RecordError>,
    ) -> Result<Vec<T>, RecordError> {
        let mut items = Vec::new();
        loop {
            let count = self.input.zigzag()?;
            if count == 0 {
                return Ok(items);
            }
            // A negative count is followed by the block's size in bytes.
            if count < 0 {
                self.input.size()?;
            }

            // Items can take no bytes at all, so the record's length does not bound their number.
            let count = count.unsigned_abs().min(MAX_STEPS as u64 + 1) as usize;
            self.effort.spend(count)?;
            for _ in 0..count {
                items.push(read(self)?);
            }
        }
    }

    fn sized(&mut self) -> Result<&'b [u8], RecordError> {
        let length = self.input.size()?;
        self.input.take(length)
    }
}

impl AvroSchema {
    /// Finds the branch of the writer's own type, or else the first one that it can be promoted to.
    fn branch_for(&self, branches: &[NodeId], writer: &Node) -> Result<NodeId, RecordError> {
        let find = |fits: &dyn Fn(&Node) -> bool| branches.iter().copied().find(|&id| fits(&self[id]));
        let is_same_kind = |own: &Node| own.kind.keyword() == writer.kind.keyword();
        let promotes = |own: &Node| match (&own.kind, &writer.kind) {
            (Kind::Primitive(ours), Kind::Primitive(theirs)) => ours.reads(*theirs),
            _ => false,
        };

        find(&|own| is_same_kind(own) && own.name() == writer.name())
            .or_else(|| find(&|own| is_same_kind(own) && own.answers_to(writer)))
            .or_else(|| find(&promotes))
            .ok_or_else(|| {
                RecordError::mismatch(AvroProblem::MissingUnionBranch { writer: writer.branch_name() })
            })
    }
}
