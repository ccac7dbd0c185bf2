//! Describes an Avro schema as a [`Shape`].

use super::logical::Logical;
use super::{AvroSchema, Kind, Node, NodeId, Primitive};
use crate::comparison::{Effort, TooComplex};
use crate::shape::count_type;
use crate::{Field, Shape};

impl AvroSchema {
    pub fn shape(&self) -> Result<Shape, TooComplex> {
        Walk { schema: self, enclosing: Vec::new(), effort: Effort::default() }.shape(self.root)
    }
}

struct Walk<'a> {
    schema: &'a AvroSchema,
    enclosing: Vec<NodeId>,
    effort: Effort,
}

impl Walk<'_> {
    fn shape(&mut self, id: NodeId) -> Result<Shape, TooComplex> {
        let schema = self.schema;
        let node = &schema[id];
        count_type(&mut self.effort, 0)?;

        let shape = match &node.kind {
            Kind::Record { .. } if self.enclosing.contains(&id) => Shape::Recursive(node.branch_name()),
            Kind::Record { fields, .. } => {
                self.enclosing.push(id);
                let fields = fields.values().map(|field| self.field(field)).collect::<Result<_, _>>()?;
                self.enclosing.pop();
                Shape::Record { name: node.branch_name(), fields }
            }
            Kind::Array(items) if schema.is_map_entry(*items) => self.shape(*items)?.into_map(),
            Kind::Array(items) => Shape::List(Box::new(self.shape(*items)?)),
            Kind::Map(values) => Shape::Map(Box::new(Shape::Text), Box::new(self.shape(*values)?)),
            Kind::Union(branches) => self.union(branches)?,
            Kind::Enum { symbols, .. } => {
                self.effort.spend(symbols.iter().map(|symbol| 1 + symbol.len() / 16).sum())?;
                Shape::Enum(symbols.iter().cloned().collect())
            }
            _ => scalar(node),
        };

        self.effort.ascend();
        Ok(shape)
    }

    fn field(&mut self, field: &super::Field) -> Result<Field, TooComplex> {
        // Java accepts some defaults that fit no value.
        let default =
            field.default.as_ref().and_then(|_| self.schema.default_datum(field, &mut self.effort).ok());
        Ok(Field { name: field.name.clone(), shape: self.shape(field.node)?, default, oneof: None })
    }

    fn union(&mut self, branches: &[NodeId]) -> Result<Shape, TooComplex> {
        let schema = self.schema;
        let mut shapes = Vec::new();
        for &id in branches.iter().filter(|&&id| !schema[id].is_null()) {
            shapes.push((schema[id].branch_name().into(), self.shape(id)?));
        }

        let has_null = shapes.len() < branches.len();
        let shape = if shapes.len() > 1 {
            Shape::Union(shapes)
        } else {
            shapes.pop().map_or(Shape::Null, |(_, only)| only)
        };
        Ok(if has_null { shape.optional() } else { shape })
    }
}

fn scalar(node: &Node) -> Shape {
    match (node.logical(), &node.kind) {
        (Some(Logical::Decimal { precision, scale }), _) => {
            Shape::Decimal { precision: Some(precision), scale: Some(scale) }
        }
        (Some(Logical::Date), _) => Shape::Date,
        (Some(Logical::Time(unit)), _) => Shape::Time(unit),
        (Some(Logical::Timestamp(unit)), _) => Shape::Timestamp(unit),
        (_, Kind::Primitive(Primitive::Null)) => Shape::Null,
        (_, Kind::Primitive(Primitive::Boolean)) => Shape::Bool,
        (_, Kind::Primitive(Primitive::Int)) => Shape::Int32.narrowed(node.attribute("connect.type")),
        (_, Kind::Primitive(Primitive::Long)) => Shape::Int64,
        (_, Kind::Primitive(Primitive::Float)) => Shape::Float,
        (_, Kind::Primitive(Primitive::Double)) => Shape::Double,
        (_, Kind::Primitive(Primitive::String)) => Shape::Text,
        _ => Shape::Bytes,
    }
}
