//! Describes a Protobuf message as a [`Shape`].

use prost_reflect::{Cardinality, FieldDescriptor, Kind, MessageDescriptor};

use super::messages::{declared_fields, is_map_like, parameter};
use super::well_known::WellKnown;
use crate::comparison::{Effort, TooComplex};
use crate::shape::count_type;
use crate::{Field, Shape, TimeUnit};

pub(crate) fn shape(message: &MessageDescriptor) -> Result<Shape, TooComplex> {
    Walk { enclosing: Vec::new(), effort: Effort::default() }.message(message, None)
}

struct Walk {
    enclosing: Vec<MessageDescriptor>,
    effort: Effort,
}

impl Walk {
    fn message(
        &mut self,
        message: &MessageDescriptor,
        holder: Option<&FieldDescriptor>,
    ) -> Result<Shape, TooComplex> {
        let number = |key| parameter(holder?, key)?.parse().ok();
        Ok(match (WellKnown::of(message), message.get_field(1)) {
            (Some(WellKnown::Timestamp), _) => Shape::Timestamp(TimeUnit::Nanos),
            (Some(WellKnown::Date), _) => Shape::Date,
            (Some(WellKnown::TimeOfDay), _) => Shape::Time(TimeUnit::Nanos),
            (Some(WellKnown::Decimal), _) => {
                Shape::Decimal { precision: number("precision"), scale: number("scale") }
            }
            (Some(WellKnown::Wrapper { .. }), Some(inner)) if inner.kind().as_message().is_none() => {
                self.single(&inner)?
            }
            (Some(known), _) if known.holds_json() => Shape::Any,
            _ if self.enclosing.contains(message) => Shape::Recursive(message.full_name().to_owned()),
            _ => {
                self.enclosing.push(message.clone());
                let fields =
                    declared_fields(message).map(|field| self.field(&field)).collect::<Result<_, _>>()?;
                self.enclosing.pop();
                Shape::Record { name: message.full_name().to_owned(), fields }
            }
        })
    }

    fn field(&mut self, field: &FieldDescriptor) -> Result<Field, TooComplex> {
        let oneof = field
            .containing_oneof()
            .filter(|oneof| !oneof.is_synthetic())
            .map(|oneof| oneof.name().to_owned());
        count_type(&mut self.effort, field.name().len() + oneof.as_ref().map_or(0, String::len))?;
        let single = self.single(field)?;
        self.effort.ascend();

        let shape = match field.cardinality() {
            Cardinality::Repeated if is_map_like(field) => single.into_map(),
            Cardinality::Repeated => Shape::List(Box::new(single)),
            Cardinality::Optional if field.supports_presence() && !field.parent_message().is_map_entry() => {
                single.optional()
            }
            _ => single,
        };
        Ok(Field { oneof, ..Field::new(field.name(), shape) })
    }

    fn single(&mut self, field: &FieldDescriptor) -> Result<Shape, TooComplex> {
        Ok(match field.kind() {
            Kind::Bool => Shape::Bool,
            Kind::Double => Shape::Double,
            Kind::Float => Shape::Float,
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => {
                Shape::Int32.narrowed(parameter(field, "connect.type").as_deref())
            }
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Shape::Int64,
            Kind::Uint32 | Kind::Fixed32 => Shape::UInt32,
            Kind::Uint64 | Kind::Fixed64 => Shape::UInt64,
            Kind::String => Shape::Text,
            Kind::Bytes => Shape::Bytes,
            Kind::Enum(enumeration) => {
                self.effort.spend(enumeration.values().map(|value| 1 + value.name().len() / 16).sum())?;
                Shape::Enum(enumeration.values().map(|value| value.name().to_owned()).collect())
            }
            Kind::Message(message) => self.message(&message, Some(field))?,
        })
    }
}
