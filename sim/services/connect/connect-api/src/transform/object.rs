//! One view of structs and of maps without a schema, so that a transform is written once for both.

use std::sync::Arc;

use trial_schema_formats::{Datum, Field, Shape};

use crate::{ConnectError, Data};

/// A struct or a schemaless map, taken apart.
#[derive(Clone, Debug)]
pub(super) struct Object {
    /// The name of the struct's schema, which may be empty; `None` without a schema.
    pub name: Option<String>,
    pub is_optional: bool,
    pub members: Vec<Member>,
}

/// A field with its value. Without a schema, its shape is [`Shape::Any`].
#[derive(Clone, Debug)]
pub(super) struct Member {
    pub field: Field,
    pub value: Datum,
}

impl Member {
    pub fn new(name: &str, shape: Shape, value: Datum) -> Member {
        Member { field: Field::new(name, shape), value }
    }

    /// Returns its value, or its default in place of null.
    pub fn into_data(self) -> Data {
        let value = self.field.default.filter(|_| self.value == Datum::Null).unwrap_or(self.value);
        Data::new((self.field.shape != Shape::Any).then(|| Arc::new(self.field.shape)), value)
    }

    /// Gives it another type, which is optional if its own was. A field without a schema stays so.
    pub fn set_shape(&mut self, shape: Shape) {
        match self.field.shape {
            Shape::Any => {}
            Shape::Optional(_) => self.field.shape = shape.optional(),
            _ => self.field.shape = shape,
        }
    }
}

impl Object {
    /// Takes `data` apart. `purpose` goes into the error for anything but a struct or a map. A null struct has nulls.
    pub fn open(data: Data, purpose: &str) -> Result<Object, ConnectError> {
        let found = data.type_name();
        let (shape, datum) = data.into_parts();
        let is_optional = matches!(shape.as_deref(), Some(Shape::Optional(_)));
        let refusal = |what| Err(ConnectError::data(format!("Only {what} for [{purpose}], found: {found}")));

        let (name, fields, values) = match (shape.as_deref().map(Shape::required), datum) {
            (Some(Shape::Record { name, fields }), Datum::Record(values)) => {
                (Some(name.clone()), &fields[..], values)
            }
            (Some(Shape::Record { name, fields }), Datum::Null) => {
                let nulls = fields.iter().map(|field| (field.name.clone(), Datum::Null));
                (Some(name.clone()), &fields[..], nulls.collect())
            }
            (None | Some(Shape::Any), Datum::Record(values)) => (None, &[][..], values),
            (None, _) => return refusal("Map objects supported in absence of schema"),
            (Some(_), _) => return refusal("Struct objects supported"),
        };

        let member = |(index, (name, value)): (usize, (Arc<str>, Datum))| {
            let known = fields.get(index).into_iter().chain(fields).find(|field| field.name == name);
            let unknown = || Field { name, shape: Shape::Any, default: None, oneof: None };
            Member { field: known.cloned().unwrap_or_else(unknown), value }
        };
        Ok(Object { name, is_optional, members: values.into_iter().enumerate().map(member).collect() })
    }

    /// Puts it together again.
    pub fn close(self) -> Data {
        let member = |Member { field, value }| ((field.name.clone(), value), field);
        let (values, fields) = self.members.into_iter().map(member).unzip();
        let shape = self.name.map(|name| Shape::Record { name, fields });
        let shape = shape.map(|shape| Arc::new(if self.is_optional { shape.optional() } else { shape }));
        Data::new(shape, Datum::Record(values))
    }

    pub fn has_schema(&self) -> bool {
        self.name.is_some()
    }

    pub fn get(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| *member.field.name == *name)
    }

    pub fn remove(&mut self, name: &str) -> Option<Member> {
        let index = self.members.iter().position(|member| *member.field.name == *name)?;
        Some(self.members.remove(index))
    }

    /// Adds a member. One of the same name is replaced in a map, and is an error in a struct.
    pub fn insert(&mut self, member: Member) -> Result<(), ConnectError> {
        let has_schema = self.has_schema();
        match self.members.iter_mut().find(|other| other.field.name == member.field.name) {
            Some(other) if has_schema => {
                let class = "org.apache.kafka.connect.errors.SchemaBuilderException";
                let message =
                    format!("Cannot create field because of field name duplication {}", other.field.name);
                return Err(ConnectError::of_class(class, message));
            }
            Some(other) => *other = member,
            None => self.members.push(member),
        }
        Ok(())
    }
}
